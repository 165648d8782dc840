//! A script that runs on a host, possibly as another user, and reports its progress in marked lines.

use super::escalation::{self, Escalation};
use language::diagnostic::{Diagnostic, Kind, Result};
use std::pin::pin;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, BufReader};
use transport::{Channel, ExitCodeFuture, Tail, connection_lost_error};

/// Only the startup lines need this buffer, but each host keeps it for as long as its agent runs.
const LINE_BUFFER_BYTES: usize = 512;

/// Marks the output lines meant for the controller. Anything else that a login shell prints is
/// ignored.
pub(crate) const MARK: &str = "ENGINE-AGENT ";
/// The timeout for the login shell, `sudo` and its PAM modules.
const START_TIMEOUT: Duration = Duration::from_secs(120);
/// The timeout for a login shell to start running the script. It never does if its profile waits
/// for input.
const LOGIN_SHELL_TIMEOUT: Duration = Duration::from_secs(20);
/// The script's first message.
pub(super) const STARTED_MESSAGE: &str = "begun";

/// Starts reading the stderr of a process on the named host.
pub(crate) type CaptureStderr = fn(&str, Box<dyn AsyncRead + Send + Unpin>) -> Tail;

/// A running script.
pub(crate) struct Shell<'a> {
    pub(crate) host: &'a str,
    pub(crate) stdin: Box<dyn AsyncWrite + Send + Unpin>,
    pub(crate) stdout: BufReader<Box<dyn AsyncRead + Send + Unpin>>,
    pub(crate) stderr_tail: Tail,
    pub(crate) exit_code: ExitCodeFuture,
    pub(crate) escalation: Option<Escalation>,
    unexpected_lines: Vec<String>,
    /// True once the login shell has started running the script.
    shell_started: bool,
}

impl<'a> Shell<'a> {
    pub(crate) fn new(
        host: &'a str,
        channel: Channel,
        escalation: Option<Escalation>,
        capture: CaptureStderr,
    ) -> Shell<'a> {
        let Channel { stdin, stdout, stderr, exit_code } = channel;
        Shell {
            host,
            stdin,
            stdout: BufReader::with_capacity(LINE_BUFFER_BYTES, stdout),
            stderr_tail: capture(host, stderr),
            exit_code,
            escalation,
            unexpected_lines: Vec::new(),
            shell_started: false,
        }
    }

    pub(super) fn has_started(&self) -> bool {
        self.shell_started
    }

    /// Returns the error for a login shell that never started running the script.
    fn shell_not_started_error(&mut self) -> Diagnostic {
        let error = Diagnostic::new(
            Kind::Unreachable,
            format!("the login shell on {} never starts running commands", self.host),
        );
        let error = self
            .stderr_tail
            .last_lines()
            .into_iter()
            .chain(self.unexpected_lines.drain(..))
            .fold(error, Diagnostic::note);
        error.note(format!("waited for {} seconds", LOGIN_SHELL_TIMEOUT.as_secs())).hint(
            "something in ~/.bashrc, ~/.profile, ~/.ssh/rc or another startup file of the user waits for input or never finishes: \
             run it only in interactive shells",
        )
    }

    /// Reads the script's next message, answering any password prompts.
    pub(super) async fn read_message(&mut self) -> Result<String> {
        loop {
            match self.next_marked_line().await? {
                Some(answer) if answer == STARTED_MESSAGE => self.shell_started = true,
                Some(answer) => return Ok(answer),
                None => return Err(Box::new(self.early_exit_error().await)),
            }
        }
    }

    /// Reads the script's next marked line, answering password prompts; `None` at the end of its
    /// output. Fails on a timeout.
    async fn next_marked_line(&mut self) -> Result<Option<String>> {
        let stderr_tail = self.stderr_tail.clone();
        let timeout = if self.shell_started { START_TIMEOUT } else { LOGIN_SHELL_TIMEOUT };
        {
            let mut marked = pin!(read_marked_line(&mut self.stdout, &mut self.unexpected_lines));
            let mut deadline = pin!(tokio::time::sleep(timeout));
            loop {
                tokio::select! {
                    marked_line = &mut marked => return Ok(marked_line),
                    prompted = escalation::wait_for_prompt(self.escalation.as_mut(), &stderr_tail) => prompted?.write_password(&mut self.stdin).await,
                    () = &mut deadline => break,
                }
            }
        }
        if !self.shell_started {
            return Err(Box::new(self.shell_not_started_error()));
        }
        let error = Diagnostic::new(
            Kind::Unreachable,
            format!(
                "{} did not start the agent or command within {} seconds",
                self.host,
                START_TIMEOUT.as_secs()
            ),
        );
        Err(Box::new(stderr_tail.last_lines().into_iter().fold(error, Diagnostic::note)))
    }

    /// Returns the error that explains why the script ended without a message, from its exit code
    /// and stderr.
    async fn early_exit_error(&mut self) -> Diagnostic {
        self.stderr_tail.wait_for_eof().await;
        let code =
            tokio::time::timeout(Duration::from_secs(2), &mut self.exit_code).await.unwrap_or(255);
        let text = self.stderr_tail.text();
        if let Some(escalation) = &self.escalation {
            return escalation.escalation_error(
                &text,
                std::mem::take(&mut self.unexpected_lines),
                code,
            );
        }
        let mut error = if code == 255 {
            connection_lost_error(self.host)
        } else {
            Diagnostic::new(Kind::Unreachable, format!("{} does not run shell commands", self.host))
                .note(format!("`sh` ended with exit code {code}"))
                .hint("check that the user has a real login shell, and that its startup files do not interfere with `ssh host sh`")
        };
        for line in self.stderr_tail.last_lines().into_iter().chain(self.unexpected_lines.drain(..))
        {
            error = error.note(line);
        }
        error
    }
}

/// Returns the next line that starts with `MARK`, without that prefix; `None` at end of input.
/// Collects up to five other lines in `unexpected_lines`.
async fn read_marked_line(
    reader: &mut BufReader<impl AsyncRead + Unpin>,
    unexpected_lines: &mut Vec<String>,
) -> Option<String> {
    loop {
        let mut line = Vec::new();
        // Limit the line length, so that a host cannot exhaust the controller's memory.
        let length = reader.take(64 << 10).read_until(b'\n', &mut line).await.ok()?;
        if length == 0 {
            return None;
        }
        let line = String::from_utf8_lossy(&line);
        match line.strip_prefix(MARK) {
            Some(rest) => return Some(rest.trim().to_owned()),
            None if unexpected_lines.len() < 5 && !line.trim().is_empty() => {
                unexpected_lines.push(line.trim().to_owned())
            }
            None => {}
        }
    }
}
