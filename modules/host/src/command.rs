//! Runs processes on the host and captures their results.

pub(crate) mod absent_variables;
mod follower;
pub(crate) mod fork_server;
pub(crate) mod gate;
mod streams;
pub mod systemd_scope;
mod uninterruptible;

use crate::calls;
pub(crate) use crate::calls::io_error_message;
use crate::state_files::run_lock;
pub use formats::shell::{quoted, split_words};
use protocol::outcome::{Failure, ModuleError};
use std::ffi::OsString;
use std::io::{self, Write};
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStringExt;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{Child, ExitStatus, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError, TryLockError};
use std::time::{Duration, Instant};
use streams::Streams;

/// The maximum number of bytes kept from each of stdout and stderr. Further output is read and
/// discarded.
pub const MAX_OUTPUT_BYTES: usize = protocol::wire::OUTPUT_LIMIT;
/// Directories that are searched for programs in addition to `PATH`, which often lacks the `sbin`
/// directories for unprivileged users.
const STANDARD_PROGRAM_DIRECTORIES: [&str; 6] =
    ["/usr/local/bin", "/usr/bin", "/bin", "/usr/local/sbin", "/usr/sbin", "/sbin"];
/// How long a program has to exit after `SIGTERM` before it is killed.
const TERMINATION_GRACE: Duration = Duration::from_secs(2);

/// A program to run. Arguments are passed verbatim, without a shell.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Command {
    /// The program and its arguments.
    pub argv: Vec<String>,
    /// The working directory.
    pub cwd: Option<PathBuf>,
    /// The data for stdin. By default, stdin is empty.
    pub stdin: Option<Vec<u8>>,
    /// Environment variables that are added to the task's.
    pub environment: Vec<(String, String)>,
    /// The time after which the whole process group is terminated.
    pub timeout: Option<Duration>,
    /// If true, the task itself names the program, so it is searched for only in the task's `PATH`.
    pub of_task: bool,
    /// If true, the command is uninterruptible, because a partial run is worse than a complete one
    /// or none, as with package managers. It then survives a lost connection, the exit of this
    /// process and the task's timeout.
    pub whole: bool,
}

impl Command {
    /// Creates a command from a program and its arguments.
    pub fn new<S: Into<String>>(argv: impl IntoIterator<Item = S>) -> Command {
        Command { argv: argv.into_iter().map(Into::into).collect(), ..Command::default() }
    }
    /// Marks the command as uninterruptible: it survives a timeout, a lost connection and the exit
    /// of this process.
    #[must_use]
    pub fn uninterruptible(self) -> Command {
        Command { whole: true, ..self }
    }
    /// Returns the shell-quoted command line, for display.
    pub fn command_line(&self) -> String {
        self.argv.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ")
    }
}

/// The exit code and output of a program.
#[derive(Debug, Clone, Default)]
pub struct Output {
    /// The exit code, or 128 plus the signal number if a signal killed the program.
    pub code: i32,
    /// The captured stdout.
    pub stdout: Vec<u8>,
    /// The captured stderr.
    pub stderr: Vec<u8>,
    /// True if stdout or stderr exceeded [`MAX_OUTPUT_BYTES`] bytes and was truncated.
    pub cut: bool,
}

impl Output {
    /// Returns the trimmed stdout, if the program succeeded and stdout is not empty.
    pub fn success_text(&self) -> Option<String> {
        self.success()
            .then(|| self.stdout_text().trim().to_string())
            .filter(|text| !text.is_empty())
    }

    /// Returns true if the exit code is 0.
    pub fn success(&self) -> bool {
        self.code == 0
    }
    /// Returns stdout as a string, replacing invalid UTF-8.
    pub fn stdout_text(&self) -> String {
        String::from_utf8_lossy(&self.stdout).into_owned()
    }
    /// Returns stderr as a string, replacing invalid UTF-8.
    pub fn stderr_text(&self) -> String {
        String::from_utf8_lossy(&self.stderr).into_owned()
    }
    /// Fails unless the exit code is 0. The error includes the last lines of output.
    pub fn require_success(self, error_context: &str) -> Result<Output, ModuleError> {
        if self.success() {
            return Ok(self);
        }
        let message = if self.stderr.is_empty() { self.stdout_text() } else { self.stderr_text() };
        let last_lines: Vec<&str> = message.trim_end().lines().rev().take(5).collect();
        let last_lines: Vec<&str> = last_lines.into_iter().rev().collect();
        Err(Failure::new(format!(
            "{error_context}: exit code {}: {}",
            self.code,
            last_lines.join("\n")
        ))
        .with("rc", self.code)
        .with("stdout", self.stdout_text())
        .with("stderr", self.stderr_text())
        .into())
    }
}

/// How long a plan caches a query's output. It expires so that external changes become visible,
/// even to a task that polls.
pub(crate) const QUERY_CACHE_TTL: Duration = Duration::from_secs(10);

/// The cached output of a query that several tasks run.
#[derive(Debug)]
pub(crate) struct CachedQuery {
    pub(crate) command: Command,
    /// The task's environment variables.
    pub(crate) environment: Vec<(String, String)>,
    pub(crate) cached_at: Instant,
    pub(crate) output: Output,
}

/// A running program, identified by its process group.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RunningProgram {
    pub(crate) process_group: rustix::process::Pid,
    /// True if the program is uninterruptible.
    is_uninterruptible: bool,
}

/// The exit codes, by shell convention, of programs killed by `SIGHUP` and `SIGTERM`.
const SIGHUP_EXIT_CODE: i32 = 129;
const SIGTERM_EXIT_CODE: i32 = 143;
/// The longest expected delay between a program receiving `SIGHUP` or `SIGTERM` and the agent
/// receiving it too.
const MAX_SIGNAL_DELAY: Duration = Duration::from_millis(500);

/// Tracks the currently running program, so that another thread can kill its process group.
#[derive(Debug, Default)]
pub struct ChildProcesses {
    running: Mutex<Option<RunningProgram>>,
    is_shutting_down: AtomicBool,
    /// Held while a file is being written.
    file_write_lock: Mutex<()>,
    subscription: Mutex<Option<follower::Subscription>>,
}

impl ChildProcesses {
    /// Kills the running program unless it is uninterruptible, prevents new programs from starting,
    /// and waits briefly for any file write in progress. Returns true if an uninterruptible program
    /// is still running.
    pub fn shut_down(&self) -> bool {
        self.is_shutting_down.store(true, Ordering::SeqCst);
        let is_uninterruptible = self.running().is_some_and(|running| running.is_uninterruptible);
        if !is_uninterruptible {
            self.signal(rustix::process::Signal::KILL);
        }
        let started_at = Instant::now();
        while matches!(self.file_write_lock.try_lock(), Err(TryLockError::WouldBlock))
            && started_at.elapsed() < TERMINATION_GRACE
        {
            std::thread::sleep(Duration::from_millis(2));
        }
        is_uninterruptible
    }

    /// Takes the lock that makes `shut_down` wait while a file is written. Fails if `shut_down` has
    /// been called.
    pub(crate) fn begin_file_write(&self) -> Result<std::sync::MutexGuard<'_, ()>, ModuleError> {
        let guard = self.file_write_lock.lock().unwrap_or_else(PoisonError::into_inner);
        if self.is_shutting_down() {
            Err(ModuleError::failed("the connection to this host has ended"))
        } else {
            Ok(guard)
        }
    }

    /// Returns true if `shut_down` has been called, so that no more programs may start.
    pub fn is_shutting_down(&self) -> bool {
        self.is_shutting_down.load(Ordering::SeqCst)
    }

    /// Waits briefly to see whether `shut_down` is called. When the host shuts down, processes are
    /// signalled one at a time, and this one may be last.
    fn wait_for_shutdown(&self) {
        let started_at = Instant::now();
        while !self.is_shutting_down() && started_at.elapsed() < MAX_SIGNAL_DELAY {
            std::thread::sleep(Duration::from_millis(2));
        }
    }

    pub(crate) fn running(&self) -> std::sync::MutexGuard<'_, Option<RunningProgram>> {
        self.running.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sends a signal to the process group of the running program, if there is one.
    pub(crate) fn signal(&self, signal: rustix::process::Signal) {
        if let Some(running) = *self.running() {
            // An error is harmless if the group has already exited.
            let _ = rustix::process::kill_process_group(running.process_group, signal);
        }
    }
}

/// The context that a command runs in: the task's environment, its deadline, and the handle for
/// killing it.
pub(crate) struct CommandContext<'a> {
    pub(crate) environment: &'a [(String, String)],
    pub(crate) deadline: Option<Instant>,
    pub(crate) children: &'a ChildProcesses,
}

/// Runs a command and captures its output. Fails if it cannot start, times out, or is killed
/// because the connection ended. A non-zero exit code is not an error. An uninterruptible (`whole`)
/// command is never killed.
pub(crate) fn run(command: &Command, context: &CommandContext<'_>) -> Result<Output, ModuleError> {
    let (started, command_timeout) = (Instant::now(), command.timeout);
    let deadline = command_timeout
        .and_then(|timeout| started.checked_add(timeout))
        .into_iter()
        .chain(context.deadline)
        .min();
    if command.whole {
        return uninterruptible::run(command, context, deadline);
    }
    let mut child = spawn(command, context, None)?;
    if let Some(stdin) = child.stdin.take() {
        feed_stdin(stdin, command.stdin.clone().unwrap_or_default());
    }
    let wait_result = Streams::of(&mut child).and_then(|mut streams| {
        streams.follower = context.children.follower_for(command);
        Ok((streams.capture_until_exit(&mut child, deadline, context.children)?, streams))
    });
    *context.children.running() = None;
    into_output(command, context, started, wait_result)
}

/// Returns the output of a program that has ended, given its exit status, whether it timed out, and
/// its streams. Fails if it timed out or was killed because the connection ended.
fn into_output(
    command: &Command,
    context: &CommandContext<'_>,
    started: Instant,
    wait_result: io::Result<((ExitStatus, bool), Streams)>,
) -> Result<Output, ModuleError> {
    let ((status, timed_out), streams) = wait_result.map_err(|e| {
        ModuleError::failed(format!(
            "cannot wait for `{}`: {}",
            command.command_line(),
            io_error_message(&e)
        ))
    })?;
    let Streams { out, err, .. } = streams;
    let code = status.code().unwrap_or_else(|| 128 + status.signal().unwrap_or(0));
    let output = Output {
        code,
        stdout: out.captured,
        stderr: err.captured,
        cut: out.is_truncated || err.is_truncated,
    };
    if !timed_out && matches!(code, SIGHUP_EXIT_CODE | SIGTERM_EXIT_CODE) {
        context.children.wait_for_shutdown();
    }
    if context.children.is_shutting_down.load(Ordering::SeqCst) {
        return Err(ModuleError::failed(format!(
            "`{}` was terminated because the connection to this host ended",
            command.command_line()
        )));
    }
    if timed_out {
        let elapsed_secs = started.elapsed().as_secs_f64();
        return Err(Failure::new(format!(
            "`{}` was terminated after {elapsed_secs:.0} s because it exceeded its time limit",
            command.command_line()
        ))
        .with("rc", output.code)
        .with("stdout", output.stdout_text())
        .with("stderr", output.stderr_text())
        .into());
    }
    Ok(output)
}

/// Starts a command with pipes, or on `terminal`, the slave side of a pseudo-terminal.
pub(crate) fn spawn(
    command: &Command,
    context: &CommandContext<'_>,
    terminal: Option<&OwnedFd>,
) -> Result<Child, ModuleError> {
    start(command, context, terminal, None).map_err(ModuleError::mark_not_started)
}

/// The stdin, stdout and stderr of a program that may outlive this process.
type StdioFiles = [Stdio; 3];

/// Starts a command in its own session and registers it as running. Its streams are `terminal`,
/// else `files`, else pipes; with `files` it may outlive this process.
fn start(
    command: &Command,
    context: &CommandContext<'_>,
    terminal: Option<&OwnedFd>,
    files: Option<StdioFiles>,
) -> Result<Child, ModuleError> {
    let mut process = process_for(command, context)?;
    let program = command.argv.first().map_or("", String::as_str);
    let duplicate_fd = |fd: &OwnedFd| {
        fd.try_clone().map_err(|e| ModuleError::failed(format!("cannot open a terminal: {e}")))
    };
    let is_uninterruptible = files.is_some();
    if let Some(terminal) = terminal {
        process
            .stdin(duplicate_fd(terminal)?)
            .stdout(duplicate_fd(terminal)?)
            .stderr(duplicate_fd(terminal)?);
    } else if let Some([stdin, stdout, stderr]) = files {
        process.stdin(stdin).stdout(stdout).stderr(stderr);
    } else {
        process.stdout(Stdio::piped()).stderr(Stdio::piped());
        // The agent's stdin carries the controller protocol, so a program must never inherit it.
        process.stdin(if command.stdin.is_some() { Stdio::piped() } else { Stdio::null() });
    }
    detach_session(&mut process, terminal.map(duplicate_fd).transpose()?, !is_uninterruptible);
    let children = context.children;
    // Hold the lock while spawning, so that `ChildProcesses::shut_down` either sees the program or
    // prevents it from starting.
    let mut running = children.running();
    if children.is_shutting_down.load(Ordering::SeqCst) {
        return Err(ModuleError::failed(format!(
            "`{}` was not run because the connection to this host ended",
            command.command_line()
        )));
    }
    let mut tries = 0;
    let child = loop {
        match process.spawn() {
            // A child of another thread may briefly hold a newly written file open between its fork
            // and exec.
            Err(e) if e.kind() == io::ErrorKind::ExecutableFileBusy && tries < 20 => {
                tries += 1;
                std::thread::sleep(Duration::from_millis(10));
            }
            other => break other.map_err(|e| start_error(command, context, program, &e))?,
        }
    };
    let group = i32::try_from(child.id()).ok().and_then(rustix::process::Pid::from_raw);
    *running = group.map(|process_group| RunningProgram { process_group, is_uninterruptible });
    Ok(child)
}

/// Returns a process with the command's program, arguments, environment and working directory.
pub(crate) fn process_for(
    command: &Command,
    context: &CommandContext<'_>,
) -> Result<std::process::Command, ModuleError> {
    let Some((program, arguments)) = command.argv.split_first() else {
        return Err(ModuleError::failed("there is no program to run: the command is empty"));
    };
    let mut process = std::process::Command::new(program_path(command, context, program));
    process.arg0(program);
    // Restore the original bytes of file names that are not valid UTF-8.
    process.args(
        arguments.iter().map(|word| OsString::from_vec(protocol::byte_text::to_raw_bytes(word))),
    );
    set_environment(&mut process, command, context);
    if let Some(cwd) = &command.cwd {
        process.current_dir(cwd);
    }
    Ok(process)
}

/// Adds the task's and the command's variables to the environment that a program inherits.
fn set_environment(
    process: &mut std::process::Command,
    command: &Command,
    context: &CommandContext<'_>,
) {
    for name in absent_variables::get() {
        process.env_remove(name);
    }
    process.env("PATH", with_standard_directories(std::env::var_os("PATH").unwrap_or_default()));
    process.envs(run_lock::ancestor_processes_variable());
    process.envs(
        context
            .environment
            .iter()
            .chain(&command.environment)
            .map(|(k, v)| (k, OsString::from_vec(protocol::byte_text::to_raw_bytes(v)))),
    );
}

/// Appends any missing standard directories to a `PATH` value.
fn with_standard_directories(inherited_path: OsString) -> OsString {
    let mut path = inherited_path;
    for directory in STANDARD_PROGRAM_DIRECTORIES {
        if !std::env::split_paths(&path).any(|entry| entry == Path::new(directory)) {
            if !path.is_empty() {
                path.push(":");
            }
            path.push(directory);
        }
    }
    path
}

/// Makes the program start in a new session, so that it cannot prompt on the user's terminal.
/// `terminal` becomes its controlling terminal. If `dies_with_parent` is true, the program is
/// killed when this process exits.
fn detach_session(
    process: &mut std::process::Command,
    terminal: Option<OwnedFd>,
    dies_with_parent: bool,
) {
    let parent = rustix::process::getpid();
    let child_setup = move || {
        rustix::process::setsid()?;
        if let Some(terminal) = &terminal {
            rustix::process::ioctl_tiocsctty(terminal)?;
        }
        if !dies_with_parent {
            return Ok(());
        }
        calls::kill_on_parent_exit()?;
        match rustix::process::getppid() {
            Some(current_parent) if current_parent == parent => Ok(()),
            // The agent died before the parent-death signal was set.
            _ => Err(io::Error::from(io::ErrorKind::Interrupted)),
        }
    };
    // SAFETY: Only async-signal-safe calls are allowed between fork and exec. The closure makes
    // plain system calls, does not allocate and takes no locks. It is needed because a killed agent
    // cannot terminate its own children.
    unsafe {
        process.pre_exec(child_setup);
    }
}

/// Builds the error for a program that could not be started.
pub(crate) fn start_error(
    command: &Command,
    context: &CommandContext<'_>,
    program: &str,
    error: &io::Error,
) -> ModuleError {
    let missing_cwd = command.cwd.as_ref().filter(|dir| !dir.is_dir());
    let kind = match error.kind() {
        // If `PATH` contains a directory that this user cannot enter, every missing program is
        // reported as "permission denied".
        io::ErrorKind::PermissionDenied
            if !program.contains('/') && !is_in_path(command, context, program) =>
        {
            io::ErrorKind::NotFound
        }
        kind => kind,
    };
    let failure = match (kind, missing_cwd) {
        (_, Some(dir)) => Failure::new(format!("cannot run `{program}` in {}: there is no such directory", dir.display()))
            .with("msg", "Unable to change directory before execution."),
        (io::ErrorKind::NotFound, _) if program.contains('/') => {
            Failure::new(format!("cannot run `{program}`: not found: there is no such file, or its interpreter is missing"))
                .with("msg", format!("[Errno 2] No such file or directory: b'{program}'"))
        }
        (io::ErrorKind::NotFound, _) => Failure::new(format!("cannot run `{program}`: not found on this host"))
            .with("msg", format!("[Errno 2] No such file or directory: b'{program}'"))
            .hint("install it, or give its full path if it is outside PATH"),
        (io::ErrorKind::PermissionDenied, _) => {
            Failure::new(format!("cannot run `{program}`: {}", io_error_message(error))).hint("is the file executable, and may this user run it?")
        }
        _ => Failure::new(format!("cannot run `{program}`: {}", io_error_message(error))),
    };
    failure.with("rc", error.raw_os_error().unwrap_or(2)).into()
}

/// Returns the path to execute: `program` itself, or its location in the standard directories if it
/// is not in `PATH`. A program that the task itself names (`of_task`) is searched for only in
/// `PATH`.
fn program_path(command: &Command, context: &CommandContext<'_>, program: &str) -> PathBuf {
    let find_in_standard_directories = || {
        STANDARD_PROGRAM_DIRECTORIES
            .iter()
            .map(|directory| Path::new(directory).join(program))
            .find(|path| path.is_file())
    };
    let missing =
        !command.of_task && !program.contains('/') && !is_in_path(command, context, program);
    missing.then(find_in_standard_directories).flatten().unwrap_or_else(|| program.into())
}

fn is_in_path(command: &Command, context: &CommandContext<'_>, program: &str) -> bool {
    let path_variable = context
        .environment
        .iter()
        .chain(&command.environment)
        .rev()
        .find(|(name, _)| name == "PATH");
    let path = path_variable.map_or_else(
        || with_standard_directories(std::env::var_os("PATH").unwrap_or_default()),
        |(_, path)| path.into(),
    );
    std::env::split_paths(&path).any(|directory| directory.join(program).is_file())
}

/// Writes `bytes` to a program's stdin in a background thread and closes it, ignoring errors.
fn feed_stdin(mut stdin: std::process::ChildStdin, bytes: Vec<u8>) {
    // A write error is harmless: a program may exit without reading its input.
    std::thread::spawn(move || drop(stdin.write_all(&bytes)));
}

#[cfg(test)]
mod tests;
