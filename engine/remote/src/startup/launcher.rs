//! Starts every process on a host, whether it is an agent or a raw command. Handles sshd's
//! `MaxSessions`, `become` passwords and sudo's `requiretty`.

use super::escalation::{Escalation, NO_SUCH_USER};
use super::shell::{CaptureStderr, MARK, STARTED_MESSAGE, Shell};
use crate::Shared;
use language::diagnostic::{Diagnostic, Result};
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::io::AsyncWriteExt;
use tokio::sync::Mutex;
use transport::{Become, Channel, Connection, StartError, Transport, connection_lost_error};

/// Masters outlive a run, so the sessions of a new one may all be in use by another run.
const MAX_NEW_CONNECTIONS_PER_PROCESS: usize = 3;
/// The lockout guard uses the first numbered master.
const FIRST_EXTRA_MASTER: usize = 2;

/// What starting processes on a host has required so far.
#[derive(Default)]
pub(crate) struct LaunchState {
    /// The connections that were opened because the others had no session left.
    extra_transports: Mutex<Vec<Transport>>,
    /// Remembered because sudo logs each refusal.
    needs_terminal: AtomicBool,
    /// A shell of the login user that waits for its command line.
    spare_shell: Mutex<Option<Channel>>,
}

impl LaunchState {
    /// Opens the SSH session for the next `sudo` in advance, which saves it two round trips. The shell does
    /// nothing until then, so sudo and PAM see the host as it is at that time.
    pub(crate) async fn prepare_spare_shell(&self, host: &str, transport: &Transport) {
        let mut spare = self.spare_shell.lock().await;
        if spare.is_none() && matches!(transport, Transport::Ssh(_)) {
            // Without it, the next start opens its own session, and reports any error.
            *spare = transport.start(host, r#"IFS= read -r line && eval "$line""#).await.ok();
        }
    }

    /// Closes the extra connections.
    pub(crate) async fn disconnect(&self) {
        self.spare_shell.lock().await.take();
        for transport in self.extra_transports.lock().await.drain(..) {
            transport.disconnect().await;
        }
    }
}

/// Starts processes on one host.
pub(crate) struct Launcher<'a> {
    pub(crate) shared: &'a Shared,
    pub(crate) connection: &'a Connection,
    pub(crate) transport: &'a Transport,
    pub(crate) state: &'a LaunchState,
}

impl<'a> Launcher<'a> {
    pub(crate) fn host(&self) -> &'a str {
        &self.connection.host
    }

    /// Starts a script as a user, and returns it with its first marked line. The script must print
    /// that line before it does anything that cannot be repeated.
    pub(crate) async fn launch(
        &self,
        user: Option<&Become>,
        script: &str,
        capture: CaptureStderr,
    ) -> Result<(Shell<'a>, String)> {
        let host = self.host();
        let mut escalation = user.map(|user| Escalation::new(host, user)).transpose()?;
        loop {
            if self.state.needs_terminal.load(Ordering::Relaxed) {
                escalation = escalation.as_ref().map(Escalation::with_terminal);
            }
            let wrapped =
                escalation.as_ref().map(|method| method.wrap_with_user_check(script, MARK));
            let line = format!(
                "echo; echo \"{MARK}{STARTED_MESSAGE}\"; {}",
                wrapped.as_deref().unwrap_or(script)
            );
            let spare = self.use_spare_shell(user, &line).await;
            let is_spare = spare.is_some();
            let channel = match spare {
                Some(channel) => channel,
                None => self.open_channel(&line).await?,
            };
            let mut shell = Shell::new(host, channel, escalation.clone(), capture);
            let message = tokio::select! {
                message = shell.read_message() => message,
                () = self.transport.wait_until_unresponsive() => {
                    return Err(Box::new(connection_lost_error(host).note("the host stopped responding")));
                }
            };
            match (message, &escalation) {
                // A task or a reboot may have ended it.
                (Err(_), _) if is_spare && !shell.has_started() => {}
                (Err(error), Some(_)) if !self.transport.is_alive().await => {
                    return Err(Box::new(
                        error
                            .notes
                            .iter()
                            .cloned()
                            .fold(connection_lost_error(host), Diagnostic::note),
                    ));
                }
                (Err(error), Some(method)) if method.wants_terminal(&error) => {
                    tracing::debug!(host, "sudo requires a terminal");
                    self.state.needs_terminal.store(true, Ordering::Relaxed);
                }
                (Ok(message), Some(method)) if message == NO_SUCH_USER => {
                    return Err(Box::new(method.unknown_user_error()));
                }
                (message, _) => return Ok((shell, message?)),
            }
        }
    }

    /// Hands a command line to the spare shell, if there is one. Methods other than sudo keep the login
    /// shell's environment, which may be out of date by now.
    async fn use_spare_shell(&self, user: Option<&Become>, line: &str) -> Option<Channel> {
        user.filter(|user| {
            user.method.ends_with("sudo")
                && user.exe.is_none()
                && user.flags.is_none()
                && !line.contains('\n')
        })?;
        let mut channel = self.state.spare_shell.lock().await.take()?;
        channel.stdin.write_all(format!("{line}\n").as_bytes()).await.ok()?;
        channel.stdin.flush().await.ok()?;
        Some(channel)
    }

    /// Starts a command line as the login user, on the first connection that has a session left.
    pub(crate) async fn open_channel(&self, line: &str) -> Result<Channel> {
        let refusal = match self.transport.start(self.host(), line).await {
            Err(StartError::NoChannel(refusal)) => refusal,
            result => return Ok(result?),
        };
        let mut extras = self.state.extra_transports.lock().await;
        for index in 0..extras.len() + MAX_NEW_CONNECTIONS_PER_PROCESS {
            if index == extras.len() {
                extras.push(self.connect_again(index).await?);
            } else if !extras[index].is_alive().await {
                extras[index] = self.connect_again(index).await?;
            }
            match extras[index].start(self.host(), line).await {
                Err(StartError::NoChannel(_)) => {}
                result => return Ok(result?),
            }
        }
        Err(refusal)
    }

    async fn connect_again(&self, index: usize) -> Result<Transport> {
        tracing::debug!(
            host = self.host(),
            "no session is left on the connection; opening another"
        );
        self.shared
            .open_transport(&self.connection.with_numbered_master(FIRST_EXTRA_MASTER + index))
            .await
    }
}
