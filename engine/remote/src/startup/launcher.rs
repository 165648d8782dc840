//! Starts every process on a host, whether it is an agent or a raw command. Handles sshd's
//! `MaxSessions`, `become` passwords and sudo's `requiretty`.

use super::escalation::{Escalation, NO_SUCH_USER};
use super::shell::{CaptureStderr, MARK, STARTED_MESSAGE, Shell};
use crate::Shared;
use language::diagnostic::{Diagnostic, Result};
use std::sync::atomic::{AtomicBool, Ordering};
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
}

impl LaunchState {
    /// Closes the extra connections.
    pub(crate) async fn disconnect(&self) {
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
            let mut shell =
                Shell::new(host, self.open_channel(&line).await?, escalation.clone(), capture);
            let message = tokio::select! {
                message = shell.read_message() => message,
                () = self.transport.wait_until_unresponsive() => {
                    return Err(Box::new(connection_lost_error(host).note("the host stopped responding")));
                }
            };
            match (message, &escalation) {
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
