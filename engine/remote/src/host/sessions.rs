//! Gives a task the environment, directory and umask of its own `become` settings.
//!
//! A user has only one agent, because the agent collects that user's records of the run. If a task
//! becomes the user in another way, such as through a login shell, a short command is started that
//! way to see what the task would have got.

use super::Host;
use crate::Shared;
use crate::agent::Agent;
use crate::startup::bootstrap::SYSTEM_PATH;
use futures::future::BoxFuture;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::locks::lock;
use protocol::byte_text::decode_lossless;
use protocol::wire::{Mode, Request, Session};
use std::sync::Arc;
use transport::Become;

const DESCRIBE_SESSION: &str = r#"printf '%s\0' "$(id)" "$(umask)" "$(pwd)" "$(cat /proc/self/limits)"; cat /proc/self/environ"#;

/// Variables that hold the command which was started.
const COMMAND_VARIABLES: [&str; 3] = ["SUDO_COMMAND", "_", "b"];

/// The session of the latest request. It is read again after any other, which may edit a profile.
pub(super) struct LatestSession {
    user: Become,
    is_for_apply: bool,
    session: Session,
}

impl Host {
    /// Adds the session to a request, unless the agent's own is the right one.
    pub(super) async fn add_session(
        self: &Arc<Self>,
        shared: &Arc<Shared>,
        agent: &Agent,
        user: Option<&Become>,
        request: &mut Request,
    ) -> Result<()> {
        let latest = lock(&self.latest_session).take();
        // The login user's agent runs a task only if there is nobody else to become.
        let Some((started_as, user)) = agent.started_as.as_ref().zip(user) else { return Ok(()) };
        request.process.renews_session = agent.user == "root" && request.is_live();
        if is_same_way(started_as, user) && !starts_login_shell(user) {
            return Ok(());
        }
        let is_for_apply = request.mode == Mode::Apply;
        let session = match latest {
            Some(latest) if latest.user == *user && latest.is_for_apply == is_for_apply => {
                latest.session
            }
            _ => self.boxed_read_session(shared, started_as, user).await?,
        };
        request.process.session = Some(Box::new(session.clone()));
        *lock(&self.latest_session) =
            Some(LatestSession { user: user.clone(), is_for_apply, session });
        Ok(())
    }

    /// Returns the session that an agent would start with now. A task may have broken `become`, and
    /// the running agent must then still be able to repair it.
    pub(super) async fn renewed_session(
        self: &Arc<Self>,
        shared: &Arc<Shared>,
        user: &Become,
    ) -> Option<Session> {
        match self.describe_session(shared, user).await {
            Ok((_, mut session)) => {
                for (_, path) in session.variables.iter_mut().filter(|(name, _)| name == "PATH") {
                    *path = format!("{path}:{SYSTEM_PATH}");
                }
                Some(session)
            }
            Err(error) => {
                let (host, reason) = (self.name(), &error.summary);
                shared.emit_warning(format!(
                    "{host}: tasks keep root's earlier environment and limits: {reason}"
                ));
                None
            }
        }
    }

    /// Boxes `read_session`, so that it is compiled only in this crate.
    fn boxed_read_session<'a>(
        self: &'a Arc<Self>,
        shared: &'a Arc<Shared>,
        started_as: &'a Become,
        user: &'a Become,
    ) -> BoxFuture<'a, Result<Session>> {
        Box::pin(self.read_session(shared, started_as, user))
    }

    /// Fails if the settings give other credentials than the agent has, which it cannot take on.
    async fn read_session(
        self: &Arc<Self>,
        shared: &Arc<Shared>,
        started_as: &Become,
        user: &Become,
    ) -> Result<Session> {
        let (credentials, session) = self.describe_session(shared, user).await?;
        if !is_same_way(started_as, user) {
            let (of_agent, _) = self.describe_session(shared, started_as).await?;
            if credentials != of_agent {
                let summary = format!(
                    "the task's become settings give `{}` other credentials than those of an earlier task on {}",
                    user.user,
                    self.name()
                );
                let error = Diagnostic::new(Kind::Failed, summary)
                    .note(format!("this task: {credentials}"))
                    .note(format!("the earlier task: {of_agent}"));
                return Err(Box::new(
                    error.hint("use the same group and role for a user throughout a run"),
                ));
            }
        }
        Ok(session)
    }

    /// Returns the output of `id`, and the session.
    async fn describe_session(
        self: &Arc<Self>,
        shared: &Arc<Shared>,
        user: &Become,
    ) -> Result<(String, Session)> {
        tracing::debug!(host = self.name(), "reading the environment of a task's become settings");
        let output = self.run_raw(shared, Some(user), DESCRIBE_SESSION).await?;
        parse(&decode_lossless(&output.stdout)).filter(|_| output.success()).ok_or_else(|| {
            let summary = format!("cannot read the become user's environment on {}", self.name());
            Box::new(Diagnostic::new(Kind::Failed, summary).note(output.stderr_text()))
        })
    }
}

fn parse(description: &str) -> Option<(String, Session)> {
    let mut fields = description.split('\0');
    // A login script may print a greeting first.
    let credentials = fields.next()?.lines().last()?.to_owned();
    let umask = u32::from_str_radix(fields.next()?, 8).ok()?;
    let directory = fields.next()?.into();
    let limits = fields.next()?.to_owned();
    let variables = fields
        .filter_map(|field| field.split_once('='))
        .filter(|(name, _)| !COMMAND_VARIABLES.contains(name))
        .map(|(name, value)| (name.to_owned(), value.to_owned()));
    Some((credentials, Session { directory, umask, limits, variables: variables.collect() }))
}

fn is_same_way(a: &Become, b: &Become) -> bool {
    (&a.method, &a.exe, &a.flags) == (&b.method, &b.exe, &b.flags)
}

/// Returns true for settings such as `sudo -i` and `su -`.
fn starts_login_shell(user: &Become) -> bool {
    let mut words = user.exe.iter().chain(&user.flags).flat_map(|text| text.split_whitespace());
    words.any(|word| match word.strip_prefix('-') {
        Some("" | "-login") => true,
        Some(letters) => !letters.starts_with('-') && letters.contains(['i', 'l']),
        None => false,
    })
}
