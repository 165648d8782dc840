//! Processes on the host: what to run, how it ended.

pub(crate) mod gate;
pub mod scope;
mod streams;
mod unbreakable;

use crate::calls;
pub(crate) use crate::formats::shell::words_of;
pub use crate::formats::shell::{quoted, words};
use crate::state_files::run_lock;
use protocol::outcome::{Failure, ModuleError};
use std::ffi::OsString;
use std::io::{self, Write};
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStringExt;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError, TryLockError};
use std::time::{Duration, Instant};
use streams::Streams;

/// What is kept of each of a program's two streams; what it writes beyond is read and dropped.
pub const KEPT: usize = protocol::messages::OUTPUT_LIMIT;
/// Where programs are looked for besides what the environment says: a plain user's PATH often lacks the administrator's folders.
const FOLDERS: [&str; 6] = ["/usr/local/bin", "/usr/bin", "/bin", "/usr/local/sbin", "/usr/sbin", "/sbin"];
/// How long a program has to end after it was asked to, before it is killed.
const GRACE: Duration = Duration::from_secs(2);

/// A program to run: arguments as they are, never through a shell unless the program is one.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Command {
    /// Program and arguments.
    pub argv: Vec<String>,
    /// Working directory.
    pub cwd: Option<PathBuf>,
    /// What it reads on standard input; nothing unless given.
    pub stdin: Option<Vec<u8>>,
    /// Environment on top of the task's.
    pub environment: Vec<(String, String)>,
    /// When to end it with its whole process group.
    pub timeout: Option<Duration>,
    /// Whether it is a program of the task's own: then it is looked for nowhere but in the PATH that the task sets.
    pub of_task: bool,
    /// Whether half of what it does is worse than all or nothing of it, as with package managers: then neither the end of the connection,
    /// of this process or of the task's time ends it.
    pub whole: bool,
}

impl Command {
    /// A program with arguments.
    pub fn new<S: Into<String>>(argv: impl IntoIterator<Item = S>) -> Command {
        Command { argv: argv.into_iter().map(Into::into).collect(), ..Command::default() }
    }
    /// Marks the command as uninterruptible: neither a timeout nor the end of the connection or of this process kills it.
    #[must_use]
    pub fn whole(self) -> Command {
        Command { whole: true, ..self }
    }
    /// The command line for people, quoted as a shell would need it.
    pub fn line(&self) -> String {
        self.argv.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ")
    }
}

/// How a program ended.
#[derive(Debug, Clone, Default)]
pub struct Output {
    /// Exit code; 128 + signal when a signal ended it.
    pub code: i32,
    /// What it wrote on standard output.
    pub stdout: Vec<u8>,
    /// What it wrote on standard error.
    pub stderr: Vec<u8>,
    /// Whether it wrote more than [`KEPT`] bytes on one of the two, so that the end is missing.
    pub cut: bool,
}

impl Output {
    /// What it wrote, trimmed, if it exited with 0 and wrote something.
    pub fn success_text(&self) -> Option<String> {
        self.success().then(|| self.text().trim().to_string()).filter(|text| !text.is_empty())
    }

    /// Whether it exited with 0.
    pub fn success(&self) -> bool {
        self.code == 0
    }
    /// Standard output as text, invalid bytes replaced.
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.stdout).into_owned()
    }
    /// Standard error as text, invalid bytes replaced.
    pub fn errors(&self) -> String {
        String::from_utf8_lossy(&self.stderr).into_owned()
    }
    /// Fails unless it exited with 0, with the last lines it wrote.
    pub fn require(self, doing: &str) -> Result<Output, ModuleError> {
        if self.success() {
            return Ok(self);
        }
        let said = if self.stderr.is_empty() { self.text() } else { self.errors() };
        let last: Vec<&str> = said.trim_end().lines().rev().take(5).collect();
        let last: Vec<&str> = last.into_iter().rev().collect();
        Err(Failure::new(format!("{doing}: exit code {}: {}", self.code, last.join("\n")))
            .with("rc", self.code)
            .with("stdout", self.text())
            .with("stderr", self.errors())
            .into())
    }
}

/// For how long a plan takes an answer for true. What changes by itself shows after that, also where a task looks again and again.
pub(crate) const TRUE_FOR: Duration = Duration::from_secs(10);

/// What a program said that several tasks ask.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) command: Command,
    /// The task's own variables.
    pub(crate) environment: Vec<(String, String)>,
    pub(crate) since: Instant,
    pub(crate) output: Output,
}

/// A program that runs: the group of its processes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Running {
    pub(crate) group: rustix::process::Pid,
    /// Whether it is left to come to its end.
    whole: bool,
}

/// The exit codes of programs that SIGHUP or SIGTERM has ended, as shells count them.
const HUNG_UP: i32 = 129;
const TERMINATED: i32 = 143;
/// How much later than its program the agent may get such a signal.
const SIGNAL_SPREAD: Duration = Duration::from_millis(500);

/// The program that runs at the moment, so that another thread can end it with all it started.
#[derive(Debug, Default)]
pub struct Children {
    running: Mutex<Option<Running>>,
    ended: AtomicBool,
    /// Held while a file is being written.
    writing: Mutex<()>,
}

impl Children {
    /// Kills the running program unless it is uninterruptible, blocks new ones, and waits briefly for a file that is being written. Returns
    /// true if an uninterruptible program still runs.
    pub fn end(&self) -> bool {
        self.ended.store(true, Ordering::SeqCst);
        let lasts = self.running().is_some_and(|running| running.whole);
        if !lasts {
            self.signal(rustix::process::Signal::KILL);
        }
        let began = Instant::now();
        while matches!(self.writing.try_lock(), Err(TryLockError::WouldBlock)) && began.elapsed() < GRACE {
            std::thread::sleep(Duration::from_millis(2));
        }
        lasts
    }

    /// Takes the lock that makes `end` wait while a file is written. Fails if `end` has been called.
    pub fn write(&self) -> Result<std::sync::MutexGuard<'_, ()>, ModuleError> {
        let writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        if self.are_ended() { Err(ModuleError::failed("the connection to this host has ended")) } else { Ok(writing) }
    }

    /// Whether nothing may run any more.
    pub fn are_ended(&self) -> bool {
        self.ended.load(Ordering::SeqCst)
    }

    /// Waits briefly to see whether `end` is called: a system that shuts down signals one process after another, maybe this one last.
    fn await_end(&self) {
        let began = Instant::now();
        while !self.are_ended() && began.elapsed() < SIGNAL_SPREAD {
            std::thread::sleep(Duration::from_millis(2));
        }
    }

    pub(crate) fn running(&self) -> std::sync::MutexGuard<'_, Option<Running>> {
        self.running.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sends a signal to the process group of the running program, if there is one.
    pub(crate) fn signal(&self, signal: rustix::process::Signal) {
        if let Some(running) = *self.running() {
            // It may be gone already, which is what was wanted.
            let _ = rustix::process::kill_process_group(running.group, signal);
        }
    }
}

/// What bounds a run: the task's environment, its deadline, and who may end it.
pub(crate) struct Surroundings<'a> {
    pub(crate) environment: &'a [(String, String)],
    pub(crate) deadline: Option<Instant>,
    pub(crate) children: &'a Children,
}

/// Runs a command and captures its output. Fails if it cannot start, times out or is killed with the connection, but not for its exit code.
pub(crate) fn run(command: &Command, around: &Surroundings<'_>) -> Result<Output, ModuleError> {
    let (started, own) = (Instant::now(), command.timeout);
    let deadline = own.and_then(|timeout| started.checked_add(timeout)).into_iter().chain(around.deadline).min();
    if command.whole {
        return unbreakable::run(command, around, deadline);
    }
    let mut child = spawn(command, around, None)?;
    if let Some(stdin) = child.stdin.take() {
        feed(stdin, command.stdin.clone().unwrap_or_default());
    }
    let ended = Streams::of(&mut child).and_then(|mut streams| Ok((streams.watch(&mut child, deadline, around.children)?, streams)));
    *around.children.running() = None;
    let ((status, late), streams) =
        ended.map_err(|e| ModuleError::failed(format!("cannot wait for `{}`: {}", command.line(), words_of(&e))))?;
    let Streams { out, err, .. } = streams;
    let code = status.code().unwrap_or_else(|| 128 + status.signal().unwrap_or(0));
    let output = Output { code, stdout: out.kept, stderr: err.kept, cut: out.cut || err.cut };
    if !late && matches!(code, HUNG_UP | TERMINATED) {
        around.children.await_end();
    }
    if around.children.ended.load(Ordering::SeqCst) {
        return Err(ModuleError::failed(format!("`{}` was ended because the connection to this host ended", command.line())));
    }
    if late {
        let after = started.elapsed().as_secs_f64();
        return Err(Failure::new(format!("`{}` was ended after {after:.0} s, its time limit", command.line()))
            .with("rc", output.code)
            .with("stdout", output.text())
            .with("stderr", output.errors())
            .into());
    }
    Ok(output)
}

/// Starts a command with pipes, or on `terminal`, the slave side of a pseudo-terminal.
pub(crate) fn spawn(command: &Command, around: &Surroundings<'_>, terminal: Option<&OwnedFd>) -> Result<Child, ModuleError> {
    start(command, around, terminal, None).map_err(ModuleError::before_anything)
}

/// What a program reads and writes that may outlive this process.
type Files = [Stdio; 3];

/// Starts a command in its own session and registers it as running. Its streams are `terminal`, else `files`, else pipes; with `files` it
/// may outlive this process.
fn start(command: &Command, around: &Surroundings<'_>, terminal: Option<&OwnedFd>, files: Option<Files>) -> Result<Child, ModuleError> {
    let Some((program, arguments)) = command.argv.split_first() else {
        return Err(ModuleError::failed("there is no program to run: the command is empty"));
    };
    let mut process = std::process::Command::new(program_path(command, around, program));
    process.arg0(program);
    let copy = |fd: &OwnedFd| fd.try_clone().map_err(|e| ModuleError::failed(format!("cannot open a terminal: {e}")));
    // Names of files that are no text are handed on as they are.
    process.args(arguments.iter().map(|word| OsString::from_vec(protocol::byte_text::restored(word))));
    let whole = files.is_some();
    if let Some(terminal) = terminal {
        process.stdin(copy(terminal)?).stdout(copy(terminal)?).stderr(copy(terminal)?);
    } else if let Some([stdin, stdout, stderr]) = files {
        process.stdin(stdin).stdout(stdout).stderr(stderr);
    } else {
        process.stdout(Stdio::piped()).stderr(Stdio::piped());
        // Standard input of the agent is the wire: a program must never read it.
        process.stdin(if command.stdin.is_some() { Stdio::piped() } else { Stdio::null() });
    }
    process.env("PATH", search_path(std::env::var_os("PATH").unwrap_or_default()));
    process.envs(run_lock::surroundings());
    process.envs(
        around.environment.iter().chain(&command.environment).map(|(k, v)| (k, OsString::from_vec(protocol::byte_text::restored(v)))),
    );
    if let Some(cwd) = &command.cwd {
        process.current_dir(cwd);
    }
    stand_alone(&mut process, terminal.map(copy).transpose()?, !whole);
    let children = around.children;
    // Held while starting, so that `Children::end` either sees the program or keeps it from starting.
    let mut running = children.running();
    if children.ended.load(Ordering::SeqCst) {
        return Err(ModuleError::failed(format!("`{}` was not run because the connection to this host ended", command.line())));
    }
    let mut tries = 0;
    let child = loop {
        match process.spawn() {
            // Another thread's program may hold a just written file open for the moment between its fork and exec.
            Err(e) if e.kind() == io::ErrorKind::ExecutableFileBusy && tries < 20 => {
                tries += 1;
                std::thread::sleep(Duration::from_millis(10));
            }
            other => break other.map_err(|e| cannot_start(command, around, program, &e))?,
        }
    };
    let group = i32::try_from(child.id()).ok().and_then(rustix::process::Pid::from_raw);
    *running = group.map(|group| Running { group, whole });
    Ok(child)
}

/// PATH with the usual folders that it lacks at its end.
fn search_path(own: OsString) -> OsString {
    let mut path = own;
    for folder in FOLDERS {
        if !std::env::split_paths(&path).any(|known| known == Path::new(folder)) {
            if !path.is_empty() {
                path.push(":");
            }
            path.push(folder);
        }
    }
    path
}

/// Makes the program start in a session of its own, so that it cannot prompt on the user's terminal, with `terminal` as its controlling
/// one. If `dies`, it is killed when this process ends.
fn stand_alone(process: &mut std::process::Command, terminal: Option<OwnedFd>, dies: bool) {
    let parent = rustix::process::getpid();
    let in_child = move || {
        rustix::process::setsid()?;
        if let Some(terminal) = &terminal {
            rustix::process::ioctl_tiocsctty(terminal)?;
        }
        if !dies {
            return Ok(());
        }
        calls::end_with_parent()?;
        match rustix::process::getppid() {
            Some(now) if now == parent => Ok(()),
            // The agent died before the line above could take effect.
            _ => Err(io::Error::from(io::ErrorKind::Interrupted)),
        }
    };
    // SAFETY: between fork and exec only async-signal-safe calls are allowed: the closure makes plain system calls,
    // allocates nothing and takes no lock. It is needed because a killed agent cannot end its programs any more.
    unsafe {
        process.pre_exec(in_child);
    }
}

/// Why a program could not be started.
pub(crate) fn cannot_start(command: &Command, around: &Surroundings<'_>, program: &str, error: &io::Error) -> ModuleError {
    let missing_cwd = command.cwd.as_ref().filter(|dir| !dir.is_dir());
    let kind = match error.kind() {
        // A folder of PATH that this user may not enter makes the system say so of every program it does not find.
        io::ErrorKind::PermissionDenied if !program.contains('/') && !is_in_path(command, around, program) => io::ErrorKind::NotFound,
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
            Failure::new(format!("cannot run `{program}`: {}", words_of(error))).hint("is the file executable, and may this user run it?")
        }
        _ => Failure::new(format!("cannot run `{program}`: {}", words_of(error))),
    };
    failure.with("rc", error.raw_os_error().unwrap_or(2)).into()
}

/// Returns the path to execute: `program` itself, or its location in the usual folders if PATH lacks it. A task's own program is looked for
/// in PATH alone.
fn program_path(command: &Command, around: &Surroundings<'_>, program: &str) -> PathBuf {
    let usual = || FOLDERS.iter().map(|folder| Path::new(folder).join(program)).find(|path| path.is_file());
    let missing = !command.of_task && !program.contains('/') && !is_in_path(command, around, program);
    missing.then(usual).flatten().unwrap_or_else(|| program.into())
}

fn is_in_path(command: &Command, around: &Surroundings<'_>, program: &str) -> bool {
    let given = around.environment.iter().chain(&command.environment).rev().find(|(name, _)| name == "PATH");
    let path = given.map_or_else(|| search_path(std::env::var_os("PATH").unwrap_or_default()), |(_, path)| path.into());
    std::env::split_paths(&path).any(|folder| folder.join(program).is_file())
}

/// Writes `bytes` to a program's stdin in a background thread and closes it, ignoring errors.
fn feed(mut stdin: std::process::ChildStdin, bytes: Vec<u8>) {
    // A program may end without reading its input: then writing fails, and that is all right.
    std::thread::spawn(move || drop(stdin.write_all(&bytes)));
}

#[cfg(test)]
mod tests;
