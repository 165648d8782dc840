//! Gives commands on an outbound-only host the user, directory and variables of an SSH login.
//!
//! The controller wraps each script, so this works with every version of the host's agent.

use crate::quote;

/// The `PATH` that sshd gives to users other than root.
const USER_PATH: &str = "/usr/local/bin:/usr/bin:/bin";
const ROOT_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// The exit codes of [`probe_script`].
const MUST_SWITCH: i32 = 70;
const NOT_ROOT: i32 = 71;
const NO_SUCH_USER: i32 = 72;
const NO_SU: i32 = 73;

/// The user that a connection's commands run as.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum SessionUser {
    /// The user that a worker has logged in as.
    SshLogin,
    /// The user that the host's agent runs as, if it cannot open a session with `su`.
    Agent,
    /// A user for whom the agent opens a session, with the variables and limits that PAM sets.
    Other(String),
}

/// Returns a script whose exit code [`SessionUser::from_probe`] interprets.
pub(super) fn probe_script(user: &str) -> String {
    // `root` is also the default, so it selects an agent that runs without privileges too.
    if user == "root" {
        return format!(
            "PATH={ROOT_PATH}; [ \"$(id -u)\" = 0 ] && su -s /bin/sh root -c : </dev/null >/dev/null 2>&1 && exit {MUST_SWITCH}; exit 0"
        );
    }
    let user = quote(user);
    format!(
        "[ \"$(id -un)\" = {user} ] && exit 0; id -u {user} >/dev/null 2>&1 || exit {NO_SUCH_USER}; \
         [ \"$(id -u)\" = 0 ] || exit {NOT_ROOT}; \
         PATH={USER_PATH}; command -v su >/dev/null || exit {NO_SU}; exit {MUST_SWITCH}"
    )
}

impl SessionUser {
    /// Returns how commands can run as `user`, or why they cannot.
    pub(super) fn from_probe(user: &str, exit_code: i32) -> Result<SessionUser, String> {
        match exit_code {
            0 => Ok(SessionUser::Agent),
            MUST_SWITCH => Ok(SessionUser::Other(user.to_owned())),
            NOT_ROOT => {
                Err("its agent runs as another user, and only root can switch users".into())
            }
            NO_SUCH_USER => Err("the user does not exist".into()),
            NO_SU => Err("`su` is not installed".into()),
            code => Err(format!("looking up the user ended with exit code {code}")),
        }
    }

    /// Returns a script that runs `script` as this user, in the user's home directory.
    /// `ENGINE_BUS_AGENT` and `ENGINE_BUS_USER` let the lockout guard find the connection to the
    /// bus and the login user.
    pub(super) fn wrap(&self, script: &str) -> String {
        let in_home = format!("cd 2>/dev/null || cd /; {script}");
        match self {
            SessionUser::SshLogin => script.to_owned(),
            // systemd sets neither variable for a service without `User=`.
            SessionUser::Agent => format!(
                "USER=${{USER:-$(id -un)}}; LOGNAME=${{LOGNAME:-$USER}}; ENGINE_BUS_AGENT=$PPID; \
                 ENGINE_BUS_USER=$USER; export USER LOGNAME ENGINE_BUS_AGENT ENGINE_BUS_USER; \
                 {in_home}"
            ),
            // Root's environment may hold secrets, and paths that the user cannot write to.
            SessionUser::Other(user) => format!(
                "exec env -i PATH={path} ${{LANG:+\"LANG=$LANG\"}} ENGINE_BUS_AGENT=$PPID \
                 ENGINE_BUS_USER={user} su -s /bin/sh {user} -c {}",
                quote(&in_home),
                path = if user == "root" { ROOT_PATH } else { USER_PATH },
                user = quote(user)
            ),
        }
    }
}
