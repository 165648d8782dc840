//! Translates ssh's connection errors into diagnostics with a cause and hints.

use super::channel::last_lines;
use super::{Ssh, quote};
use language::diagnostic::{Diagnostic, Kind};
use protocol::home::expand_home;
use protocol::name_service::{self, Key};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// Appears in the error summary if a host rejects a login.
pub const LOGIN_REFUSED_MESSAGE: &str = " refused the login";

/// Each entry is an ssh error message, its summary and hints. `HOST`, `NAME` and `ADDRESS` (with
/// the port) are placeholders. The first match wins.
const KNOWN_ERRORS: &[(&str, &str, &[&str])] = &[
    (
        "REMOTE HOST IDENTIFICATION HAS CHANGED",
        "the host key of HOST has changed",
        &[
            "if the host was rebuilt, forget its old key: `ssh-keygen -R ADDRESS`; otherwise the connection may have been intercepted",
        ],
    ),
    (
        "Host key verification failed",
        "the host key of HOST is not known",
        &[
            "log in once with `ssh`, which shows the key's fingerprint, or accept the key unverified (insecure): `ssh-keyscan ADDRESS >> KNOWN`",
            "or set `ansible_host_key_checking: false` for short-lived hosts",
        ],
    ),
    (
        "Could not resolve hostname",
        "the address of HOST is not known: `NAME` does not resolve",
        &["set `ansible_host` to its address, or check the name in the inventory"],
    ),
    (
        "Connection refused",
        "HOST refused the connection at ADDRESS",
        &["is sshd running there, and is `ansible_port` right?"],
    ),
    (
        "timed out",
        "HOST did not answer at ADDRESS",
        &["is it up, and does a firewall let ssh through? `--timeout` increases the time limit"],
    ),
    (
        "No route to host",
        "there is no route to HOST at ADDRESS",
        &["is it up, and is `ansible_host` right?"],
    ),
    (
        "Network is unreachable",
        "the network of HOST cannot be reached",
        &["check this machine's network and `ansible_host`"],
    ),
    (
        "Too many authentication failures",
        "HOST refused the login: too many keys were tried",
        &[
            "name the key in `ansible_ssh_private_key_file` and add `-o IdentitiesOnly=yes` to `ansible_ssh_common_args`",
        ],
    ),
    (
        "not accessible: No such file",
        "HOST refused the login, and a private key configured for it does not exist",
        &["check `ansible_ssh_private_key_file`, `--private-key` and ~/.ssh/config"],
    ),
    (
        "Permission denied",
        "HOST refused the login",
        &["check `ansible_user` and `ansible_ssh_private_key_file`"],
    ),
    (
        "Bad owner or permissions",
        "ssh rejects its configuration file",
        &["`chmod 600 ~/.ssh/config`"],
    ),
    (
        "Bad configuration option",
        "ssh does not support an option given for HOST",
        &["look at `ansible_ssh_common_args` and ~/.ssh/config"],
    ),
    (
        "command-line",
        "ssh does not understand an option given for HOST",
        &["look at `ansible_ssh_common_args`"],
    ),
    (
        // sshd's message to penalised addresses (sshd_config(5), `PerSourcePenalties`).
        "Not allowed at this time",
        "HOST temporarily refuses this machine after failed logins",
        &[
            "wait a minute before trying again",
            "to exempt this machine, add its address to PerSourcePenaltyExemptList in the host's sshd_config",
        ],
    ),
    (
        "_exchange_identification",
        "HOST closed the connection before a login",
        &[
            "too many connections at once, or earlier failed logins (PerSourcePenalties)? Check its sshd log; wait a minute and try again",
        ],
    ),
    ("Connection closed by", "HOST closed the connection", &["check the host's sshd log"]),
    ("Connection reset by", "HOST closed the connection", &["check the host's sshd log"]),
];

/// Builds the error for a failed connection from ssh's stderr, with the recognised cause as its
/// summary and hints on what to do.
pub(crate) fn unreachable_error(host: &str, ssh: &Ssh, stderr_text: &str) -> Diagnostic {
    if is_stopped_machine(ssh, stderr_text) {
        let summary = format!("machine `{host}` is not running");
        let hint = "start it with `engine machines up`";
        // Ansible's output formats have no place for hints.
        let message = format!("{summary}; {hint}");
        return Diagnostic::new(Kind::Unreachable, summary)
            .with_ansible_message(message)
            .hint(hint);
    }
    let address = match ssh.port {
        Some(port) => format!("{} port {port}", ssh.address),
        None => ssh.address.clone(),
    };
    let known_error = KNOWN_ERRORS.iter().find(|(pattern, ..)| stderr_text.contains(pattern));
    let mut error = match known_error {
        Some((_, summary, _)) => {
            // Omit the address if it equals the host's name.
            let summary = if address == host {
                summary.replace(" at ADDRESS", "")
            } else {
                (*summary).to_owned()
            };
            Diagnostic::new(
                Kind::Unreachable,
                fill_placeholders(
                    &summary,
                    &[("HOST", host), ("ADDRESS", &address), ("NAME", &ssh.address)],
                ),
            )
        }
        None => {
            Diagnostic::new(Kind::Unreachable, format!("cannot connect to {host} at {address}"))
        }
    };
    for line in last_lines(stderr_text) {
        error = error.note(line);
    }
    let keyscan = match ssh.port {
        Some(port) => format!("-p {port} {}", ssh.address),
        None => ssh.address.clone(),
    };
    let bracketed =
        ssh.port.map_or_else(|| ssh.address.clone(), |port| format!("'[{}]:{port}'", ssh.address));
    for hint in known_error.map_or(&[][..], |(_, _, hints)| hints) {
        let (keyscan_args, remove_args) = (format!("keyscan {keyscan}"), format!("-R {bracketed}"));
        let known_hosts_file = known_hosts_path(ssh);
        let hint = match hint.contains("KNOWN") && known_hosts_file == "/dev/null" {
            true => "ssh is configured with no known hosts: remove `UserKnownHostsFile=/dev/null` from `ansible_ssh_common_args`".to_owned(),
            false => fill_placeholders(hint, &[("keyscan ADDRESS", &keyscan_args), ("-R ADDRESS", &remove_args), ("KNOWN", &known_hosts_file), ("HOST", host)]),
        };
        error = error.hint(hint);
    }
    if known_error.is_some_and(|(pattern, ..)| {
        matches!(*pattern, "Permission denied" | "not accessible: No such file")
    }) && let Some((why, hint)) =
        reported_key_problem(stderr_text).or_else(|| unreported_key_problem(ssh))
    {
        error.summary = format!("{host}{LOGIN_REFUSED_MESSAGE}, as {why}");
        error.hints = vec![hint];
        return error;
    }
    if known_error.is_some_and(|(pattern, ..)| *pattern == "Permission denied") {
        if ssh.password.is_some() {
            error.hints = vec![
                "check `ansible_user` and `ansible_password`; sshd may also forbid passwords"
                    .to_owned(),
            ];
        } else if accepts_passwords(stderr_text) {
            let hint =
                "the host accepts passwords: pass `-k` to enter one, or set `ansible_password`";
            error = error.hint(hint);
        }
        if let Some(user) = &ssh.user {
            error.summary = format!("{host}{LOGIN_REFUSED_MESSAGE} of `{user}`");
        }
    }
    error
}

/// Reads the methods that ssh lists after a refused login, as in `Permission denied (publickey,password).`
fn accepts_passwords(stderr_text: &str) -> bool {
    let lists = stderr_text.split("Permission denied (").skip(1);
    let mut methods = lists.filter_map(|rest| rest.split(')').next()).flat_map(|it| it.split(','));
    methods.any(|method| matches!(method, "password" | "keyboard-interactive"))
}

/// Returns true if the host is one of the inventory's virtual machines, and is not running. Such a
/// host's ssh configuration is `engine/machines/ID/NAME/ssh_config`, which exists once it has started.
fn is_stopped_machine(ssh: &Ssh, stderr_text: &str) -> bool {
    let is_machine_config = |argument: &String| {
        let store = Path::new(argument).ancestors().nth(3);
        store.is_some_and(|store| store.ends_with("engine/machines"))
    };
    ssh.args.iter().any(is_machine_config)
        && ["Can't open user config file", "Connection refused"]
            .iter()
            .any(|pattern| stderr_text.contains(pattern))
}

/// Replaces each placeholder in `text` with its value. Values are not rescanned, since a host may
/// be named `NAMESERVER`.
fn fill_placeholders(text: &str, values: &[(&str, &str)]) -> String {
    let Some(((placeholder, value), others)) = values.split_first() else { return text.to_owned() };
    text.split(placeholder)
        .map(|part| fill_placeholders(part, others))
        .collect::<Vec<_>>()
        .join(value)
}

/// Returns the path of ssh's known hosts file, quoted for a shell.
fn known_hosts_path(ssh: &Ssh) -> String {
    let option = |text: &str| {
        let (name, value) = text.trim().split_once(['=', ' '])?;
        name.eq_ignore_ascii_case("UserKnownHostsFile")
            .then(|| value.trim().split(' ').next().unwrap_or_default().to_owned())
    };
    let values =
        ssh.args.iter().enumerate().filter_map(|(index, word)| match word.strip_prefix("-o") {
            Some("") => option(ssh.args.get(index + 1)?),
            Some(rest) => option(rest),
            None => None,
        });
    // The first value wins, as in ssh_config(5).
    let configured_file = values.into_iter().next().filter(|file| !file.is_empty());
    configured_file.map_or_else(default_known_hosts_path, |file| {
        if file.starts_with("~/") { file } else { quote(&file) }
    })
}

/// Returns the path of the default `known_hosts`, quoted for a shell. ssh uses the account's home
/// directory, regardless of `HOME`.
fn default_known_hosts_path() -> String {
    let uid = rustix::process::getuid().as_raw();
    let account = name_service::user(Key::Id(uid));
    let account_with_other_home =
        account.filter(|user| std::env::var("HOME").is_ok_and(|home| home != user.home));
    account_with_other_home.map_or_else(
        || "~/.ssh/known_hosts".to_owned(),
        |user| quote(&format!("{}/.ssh/known_hosts", user.home)),
    )
}

/// Returns why ssh could not use a private key, and a hint, from the warnings that it prints before
/// the login is rejected.
fn reported_key_problem(stderr_text: &str) -> Option<(String, String)> {
    let too_open = stderr_text.lines().find_map(|line| {
        line.trim()
            .strip_prefix("Permissions ")?
            .strip_suffix(" are too open.")?
            .split_once(" for ")
    });
    if let Some((_, file)) = too_open {
        let file = file.trim_matches('\'');
        return Some((
            format!("ssh ignores the private key {file}: others may read it"),
            format!("`chmod 600 {}`", quote(file)),
        ));
    }
    let (file, why) = stderr_text
        .lines()
        .find_map(|line| line.trim().strip_prefix("Load key \"")?.split_once("\": "))?;
    let quoted_file = quote(file);
    Some(match why {
        why if why.contains("ermission denied") => (
            format!("the private key {file} cannot be read"),
            format!(
                "see `ls -l {quoted_file}`: it must be owned by the user who runs this program"
            ),
        ),
        why if why.contains("passphrase") => (
            format!(
                "the private key {file} is protected by a passphrase, which cannot be entered here"
            ),
            format!("`ssh-add {quoted_file}` adds it to the SSH agent"),
        ),
        why if why.contains("No such file") => (
            format!("the private key {file} does not exist"),
            "check `ansible_ssh_private_key_file`, `--private-key` and ~/.ssh/config".into(),
        ),
        why => (
            format!("ssh cannot use the private key {file}: {why}"),
            format!(
                "check that it is a complete private key in an OpenSSH format: `ssh-keygen -y -f {quoted_file}`"
            ),
        ),
    })
}

/// Inspects the private key for problems that ssh does not report (loose permissions, a passphrase
/// without an agent), and returns the cause and a hint. If the public key is next to it, ssh may
/// never read the private key, and it cannot prompt for a passphrase.
fn unreported_key_problem(ssh: &Ssh) -> Option<(String, String)> {
    let file = ssh.key_file.as_ref()?;
    let path = expand_home(file);
    let metadata = std::fs::metadata(&path).ok()?;
    if metadata.mode() & 0o077 != 0 && metadata.uid() == rustix::process::geteuid().as_raw() {
        return Some((
            format!("ssh ignores the private key {file}: others may read it"),
            format!("`chmod 600 {}`", quote(file)),
        ));
    }
    // An ssh-agent may hold the decrypted key.
    let needs_prompt = std::env::var_os("SSH_AUTH_SOCK").is_none()
        && is_encrypted(&std::fs::read_to_string(path).ok()?);
    needs_prompt.then(|| {
        let why = format!(
            "the private key {file} is protected by a passphrase, which cannot be entered here"
        );
        (why, format!("`ssh-add {}` adds it to the SSH agent", quote(file)))
    })
}

/// Returns true if a private key is encrypted. Older formats state this; the OpenSSH format names a
/// cipher after its magic string (PROTOCOL.key).
fn is_encrypted(key: &str) -> bool {
    let unencrypted_prefix = "b3BlbnNzaC1rZXktdjEAAAAABG5vbmU";
    let first_line =
        key.lines().skip_while(|line| *line != "-----BEGIN OPENSSH PRIVATE KEY-----").nth(1);
    first_line
        .map_or_else(|| key.contains("ENCRYPTED"), |line| !line.starts_with(unencrypted_prefix))
}

/// Returns true if ssh reported that the server denied the login.
pub fn is_permission_denied(error: &Diagnostic) -> bool {
    error.notes.iter().any(|line| line.contains("Permission denied"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_names_are_not_altered() {
        let ssh = Ssh {
            address: "HOST-1".into(),
            port: None,
            user: None,
            key_file: None,
            password: None,
            args: vec![],
            host_key_checking: true,
            timeout: std::time::Duration::from_secs(10),
        };
        assert_eq!(
            unreachable_error("NAMESERVER", &ssh, "Connection refused").summary,
            "NAMESERVER refused the connection at HOST-1"
        );
        assert!(
            unreachable_error("web", &ssh, "Host key verification failed").hints[0]
                .contains("ssh-keyscan HOST-1 >>")
        );
    }

    #[test]
    fn a_password_is_suggested_only_if_the_host_accepts_one() {
        assert!(accepts_passwords("me@web: Permission denied (publickey,password).\r\n"));
        assert!(!accepts_passwords(
            "Your password is yours.\nme@web: Permission denied (publickey)."
        ));
    }

    #[test]
    fn key_readable_by_others_is_reported() {
        use std::os::unix::fs::PermissionsExt;
        let directory = tempfile::tempdir().unwrap();
        let key = directory.path().join("id");
        std::fs::write(&key, "key").unwrap();
        let reported = |mode| {
            std::fs::set_permissions(&key, std::fs::Permissions::from_mode(mode)).unwrap();
            let ssh = Ssh {
                address: "10.0.0.1".into(),
                port: None,
                user: None,
                key_file: Some(key.display().to_string()),
                password: None,
                args: vec![],
                host_key_checking: true,
                timeout: std::time::Duration::from_secs(10),
            };
            unreachable_error("web", &ssh, "Permission denied (publickey).").hints.join(" ")
        };
        assert_eq!(reported(0o644), format!("`chmod 600 {}`", key.display()));
        assert!(reported(0o600).contains("ansible_user"));
    }

    #[test]
    fn encrypted_keys_are_detected() {
        let key = |first: &str| {
            format!(
                "-----BEGIN OPENSSH PRIVATE KEY-----\n{first}AAAA\n-----END OPENSSH PRIVATE KEY-----\n"
            )
        };
        assert!(is_encrypted(&key("b3BlbnNzaC1rZXktdjEAAAAACmFlczI1Ni1jdHIAAAAGYmNyeXB0")));
        assert!(!is_encrypted(&key("b3BlbnNzaC1rZXktdjEAAAAABG5vbmUAAAAEbm9uZQ")));
        assert!(is_encrypted("-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n"));
        assert!(!is_encrypted("-----BEGIN RSA PRIVATE KEY-----\nMIIE\n"));
    }

    #[test]
    fn causes_are_reported() {
        let ssh = Ssh {
            address: "10.0.0.1".into(),
            port: Some(2222),
            user: Some("me".into()),
            key_file: None,
            password: None,
            args: vec![],
            host_key_checking: true,
            timeout: std::time::Duration::from_secs(10),
        };
        let table = [
            (
                "ssh: Could not resolve hostname nix: Name or service not known\r\n",
                "the address of web is not known: `10.0.0.1` does not resolve",
            ),
            (
                "ssh: connect to host 10.0.0.1 port 2222: Connection refused\r\n",
                "web refused the connection at 10.0.0.1 port 2222",
            ),
            (
                "ssh: connect to host 10.0.0.1 port 22: Connection timed out",
                "web did not answer at 10.0.0.1 port 2222",
            ),
            (
                "No ED25519 host key is known\r\nHost key verification failed.\r\n",
                "the host key of web is not known",
            ),
            (
                "@ WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED! @\nHost key verification failed.",
                "the host key of web has changed",
            ),
            ("me@10.0.0.1: Permission denied (publickey).", "web refused the login of `me`"),
            (
                "kex_exchange_identification: banner line 0: Not allowed at this time\r\nkex_exchange_identification: Connection closed by remote host\r\n",
                "web temporarily refuses this machine after failed logins",
            ),
            (
                "@ WARNING: UNPROTECTED PRIVATE KEY FILE! @\nPermissions 0644 for '/k/id' are too open.\nThis private key will be ignored.\n\
                 Load key \"/k/id\": bad permissions\r\nme@10.0.0.1: Permission denied (publickey).\r\n",
                "web refused the login, as ssh ignores the private key /k/id: others may read it",
            ),
            (
                "Load key \"/k/id\": Permission denied\r\nme@10.0.0.1: Permission denied (publickey).\r\n",
                "web refused the login, as the private key /k/id cannot be read",
            ),
            (
                "Load key \"/k/id\": error in libcrypto\r\nme@10.0.0.1: Permission denied (publickey).\r\n",
                "web refused the login, as ssh cannot use the private key /k/id: error in libcrypto",
            ),
            ("odd words", "cannot connect to web at 10.0.0.1 port 2222"),
        ];
        for (output, summary) in table {
            let error = unreachable_error("web", &ssh, output);
            assert_eq!(error.summary, summary);
            assert_eq!(error.kind, Kind::Unreachable);
            assert!(!error.notes.is_empty());
        }
        let open = "Permissions 0644 for '/k/id' are too open.\nPermission denied (publickey).";
        assert_eq!(unreachable_error("web", &ssh, open).hints, ["`chmod 600 /k/id`"]);
        let hints = unreachable_error("web", &ssh, "Host key verification failed.").hints;
        assert!(
            hints[0].contains("ssh-keyscan -p 2222 10.0.0.1 >> ~/.ssh/known_hosts"),
            "{hints:?}"
        );
        let args =
            ["-o", "LogLevel=ERROR", "-oUserKnownHostsFile=/a b"].map(str::to_owned).to_vec();
        assert_eq!(known_hosts_path(&Ssh { args, ..ssh.clone() }), "/a");
        let args = ["-o", "userknownhostsfile /k/h", "-oUserKnownHostsFile=/other"]
            .map(str::to_owned)
            .to_vec();
        assert_eq!(known_hosts_path(&Ssh { args, ..ssh }), "/k/h");
    }
}
