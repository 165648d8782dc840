//! Runs interactive programs on a pseudo-terminal and answers their prompts.

use crate::calls::new_terminal;
use crate::command::{CommandContext, io_error_message, spawn};
use crate::files::encoding;
use crate::overlay::footprint::Footprint;
use crate::{Command, Host, Output};
use formats::python_regex::Pattern;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::ModuleError;
use rustix::pty::{grantpt, ptsname, unlockpt};
use rustix::termios::{LocalModes, OptionalActions, Winsize, tcgetattr, tcsetattr, tcsetwinsize};
use std::fs::File;
use std::io::{Read, Write};
use std::os::fd::OwnedFd;
use std::os::unix::process::ExitStatusExt;
use std::process::Child;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant};

/// The number of most recent output bytes that are searched for a prompt.
const SEARCH_WINDOW_BYTES: usize = 2000;

/// A prompt that a program may show, with its responses.
#[derive(Debug)]
pub struct Prompt {
    /// The pattern that matches the prompt.
    pub pattern: Pattern,
    /// The responses, used once each in order unless `always` is true.
    pub answers: Vec<String>,
    /// If true, the first response is used every time.
    pub always: bool,
    /// The pattern as written in the task.
    pub shown: String,
}

/// The settings for an interactive session.
#[derive(Debug)]
pub struct InteractiveSettings {
    /// The expected prompts.
    pub questions: Vec<Prompt>,
    /// If true, the terminal echoes the responses.
    pub echo: bool,
    /// The timeout for the next prompt or the program's exit, or `None` for no timeout.
    pub reply_timeout: Option<Duration>,
}

/// The result of an interactive session.
#[derive(Debug)]
pub struct InteractiveResult {
    /// The program's output. A terminal merges stdout and stderr.
    pub output: Output,
    /// True if the program timed out and was killed.
    pub late: bool,
}

impl Host {
    /// Runs a program on a terminal and answers its prompts. Records a change as
    /// [`Host::run_and_record`] does. Returns `None` in a plan.
    ///
    /// # Errors
    /// Fails if the program cannot be started, or a prompt appears more often than it has
    /// responses.
    pub fn run_interactive(
        &mut self,
        command: &Command,
        settings: &InteractiveSettings,
    ) -> Result<Option<InteractiveResult>, ModuleError> {
        self.record_change(Change::new(Action::Run, Kind::Command, command.command_line()));
        if !self.is_live() {
            self.overlay().add_step(format!("`{}`", command.command_line()), Footprint::Anything);
            return Ok(None);
        }
        self.require_approval()?;
        let context = self.programs.command_context();
        let session = run_on_terminal(command, settings, &context).map(Some);
        self.drop_change_if_not_started(&session);
        session
    }
}

/// Starts a command on a new pseudo-terminal and answers its prompts until it exits or times out.
fn run_on_terminal(
    command: &Command,
    settings: &InteractiveSettings,
    context: &CommandContext<'_>,
) -> Result<InteractiveResult, ModuleError> {
    let (master, slave) = open_terminal(settings.echo)
        .map_err(|e| ModuleError::failed(format!("cannot open a terminal: {e}")))?;
    let mut child = spawn(command, context, Some(&slave))?;
    drop(slave);
    let session = answer_prompts(&mut child, settings, context, File::from(master));
    if session.is_err() {
        context.children.signal(rustix::process::Signal::KILL);
        // Only reap the child; the error is already in `session`.
        let _ = child.wait();
    }
    *context.children.running() = None;
    if context.children.is_shutting_down() {
        return Err(ModuleError::failed(format!(
            "`{}` was terminated because the connection to this host ended",
            command.command_line()
        )));
    }
    session
}

/// Opens a pseudo-terminal and returns its master and slave sides.
fn open_terminal(echo: bool) -> rustix::io::Result<(OwnedFd, OwnedFd)> {
    let master = new_terminal()?;
    grantpt(&master)?;
    unlockpt(&master)?;
    let name = ptsname(&master, Vec::new())?;
    let flags = rustix::fs::OFlags::RDWR | rustix::fs::OFlags::NOCTTY | rustix::fs::OFlags::CLOEXEC;
    let slave = rustix::fs::open(name, flags, rustix::fs::Mode::empty())?;
    tcsetwinsize(&master, Winsize { ws_row: 24, ws_col: 80, ws_xpixel: 0, ws_ypixel: 0 })?;
    let mut modes = tcgetattr(&slave)?;
    modes.local_modes.set(LocalModes::ECHO, echo);
    tcsetattr(&slave, OptionalActions::Now, &modes)?;
    Ok((master, slave))
}

/// Reads the child's output from the terminal master `master` and answers its prompts until it
/// exits. If the prompt timeout (`reply_timeout`) or the task's timeout expires, kills it and sets
/// `late` in the result. Fails if a prompt has no response left.
fn answer_prompts(
    child: &mut Child,
    settings: &InteractiveSettings,
    context: &CommandContext<'_>,
    mut master: File,
) -> Result<InteractiveResult, ModuleError> {
    let io_failure = |e: std::io::Error| {
        ModuleError::failed(format!(
            "cannot communicate with the program: {}",
            io_error_message(&e)
        ))
    };
    let output_chunks = spawn_reader(master.try_clone().map_err(io_failure)?);
    let mut prompt_counts = vec![0; settings.questions.len()];
    let (mut transcript, mut pending) = (Vec::new(), Vec::new());
    let next_deadline =
        || settings.reply_timeout.and_then(|timeout| Instant::now().checked_add(timeout));
    let (mut prompt_deadline, mut timed_out, mut exit_status) = (next_deadline(), false, None);
    loop {
        if let Some((index, remaining_output)) = find_prompt(settings, &pending) {
            pending = remaining_output;
            let prompt = &settings.questions[index];
            let response = if prompt.always {
                prompt.answers.first()
            } else {
                prompt.answers.get(prompt_counts[index])
            };
            prompt_counts[index] += 1;
            let Some(response) = response else {
                let output = String::from_utf8_lossy(&transcript).into_owned();
                return Err(ModuleError::failed(format!(
                    "No remaining responses for '{}', output was '{output}'",
                    prompt.shown
                )));
            };
            master
                .write_all(format!("{}\n", response.trim_end_matches('\n')).as_bytes())
                .map_err(io_failure)?;
            prompt_deadline = next_deadline();
            continue;
        }
        match output_chunks.recv_timeout(Duration::from_millis(50)) {
            Ok(bytes) => {
                pending.extend_from_slice(&bytes);
                let remaining_bytes =
                    super::command::MAX_OUTPUT_BYTES.saturating_sub(transcript.len());
                transcript.extend_from_slice(&bytes[..bytes.len().min(remaining_bytes)]);
                let excess = pending.len().saturating_sub(4 * SEARCH_WINDOW_BYTES);
                pending.drain(..excess);
                continue;
            }
            Err(RecvTimeoutError::Disconnected) => break,
            // The program has exited, but a leftover daemon may keep the terminal open.
            Err(RecvTimeoutError::Timeout) if exit_status.is_some() => break,
            Err(RecvTimeoutError::Timeout) => exit_status = child.try_wait().map_err(io_failure)?,
        }
        if [prompt_deadline, context.deadline]
            .into_iter()
            .flatten()
            .any(|end| Instant::now() >= end)
        {
            context.children.signal(rustix::process::Signal::KILL);
            timed_out = true;
            break;
        }
    }
    let status = wait_for_exit(child, if timed_out { None } else { prompt_deadline }, context)
        .map_err(io_failure)?;
    timed_out |= status.1;
    let code = status.0.code().unwrap_or_else(|| 128 + status.0.signal().unwrap_or(0));
    Ok(InteractiveResult {
        output: Output { code, stdout: transcript, ..Output::default() },
        late: timed_out,
    })
}

/// Waits for the child to exit, killing it at `prompt_deadline` or the task's deadline. Returns its
/// status and whether it timed out.
fn wait_for_exit(
    child: &mut Child,
    prompt_deadline: Option<Instant>,
    context: &CommandContext<'_>,
) -> std::io::Result<(std::process::ExitStatus, bool)> {
    let mut timed_out = false;
    loop {
        if let Some(status) = child.try_wait()? {
            return Ok((status, timed_out));
        }
        if !timed_out
            && [prompt_deadline, context.deadline]
                .into_iter()
                .flatten()
                .any(|end| Instant::now() >= end)
        {
            context.children.signal(rustix::process::Signal::KILL);
            timed_out = true;
        }
        std::thread::sleep(Duration::from_millis(10));
    }
}

/// Finds the earliest prompt in the pending output. Returns its index in `settings.questions` and
/// the output that follows it.
fn find_prompt(settings: &InteractiveSettings, pending: &[u8]) -> Option<(usize, Vec<u8>)> {
    let text =
        encoding::decode_lossless(&pending[pending.len().saturating_sub(SEARCH_WINDOW_BYTES)..]);
    let found = settings.questions.iter().enumerate().filter_map(|(index, prompt)| {
        let found = prompt.pattern.search(&text)?.get(0)?;
        Some((found.start(), index, found.end()))
    });
    let (_, index, end) = found.min()?;
    Some((index, encoding::to_raw_bytes(&text[end..])))
}

/// Starts a thread that sends the terminal's output to the returned channel until the last program
/// has closed it.
fn spawn_reader(mut master: File) -> Receiver<Vec<u8>> {
    let (sender, receiver) = channel();
    std::thread::spawn(move || {
        let mut buffer = vec![0; 8 << 10];
        // On Linux, the read fails with `EIO` once the last program has closed the slave side.
        while let Ok(length @ 1..) = master.read(&mut buffer) {
            if sender.send(buffer[..length].to_vec()).is_err() {
                return;
            }
        }
    });
    receiver
}
