//! Starts an observed command in its sandbox, captures its output and enforces its limits.

use super::paths::Reads;
use super::policy::{HARMLESS_DEVICES, Policy};
use super::tracee::Tracee;
use super::tracer::{Processes, Tracer};
use super::{check, rules, syscalls};
use crate::{Access, Hindrance, Observation, Options};
use landlock::{ABI, Access as _, AccessFs, Ruleset, RulesetAttr, RulesetError, Scope};
use libc::{c_long, c_uint, pid_t};
use std::collections::BTreeSet;
use std::io::{self, PipeReader, Read, Write};
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

/// How often the limits are checked.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// How long other processes may outlive the first one. Those of a pipeline may still be exiting.
const EXIT_GRACE: Duration = Duration::from_millis(250);
/// How long to wait for killed processes. They and the tracer may be blocked on a file system.
const KILL_TIMEOUT: Duration = Duration::from_secs(2);
const MAX_FILE_BYTES: u64 = 64 << 20;
/// The least that a file counts towards the memory limit.
const MIN_FILE_BYTES: u64 = 4096;

/// Runs a command so that it can change nothing outside `options.scratch`, and returns its output
/// and what it read. The command's streams are replaced, and it gets a session of its own.
///
/// # Errors
/// Fails without running the command if the kernel cannot enforce the sandbox. Kills the command
/// and fails if any of its processes attempts something forbidden or exceeds a limit.
pub fn observe(mut command: Command, options: &Options) -> Result<Observation, Hindrance> {
    let unavailable = |error: io::Error| Hindrance::Unavailable(error.to_string());
    let processes = Arc::new(Processes::default());
    restrict(&mut command, options).map_err(unavailable)?;
    let [stdout, stderr] =
        connect_streams(&mut command, options, &processes).map_err(unavailable)?;
    let (sender, receiver) = mpsc::channel();
    let (shared, settings) = (Arc::clone(&processes), options.clone());
    // A send fails only if the wait below has been abandoned.
    let trace = move || drop(sender.send(trace(command, &settings, &shared)));
    thread::Builder::new().spawn(trace).map_err(unavailable)?;

    let started_at = Instant::now();
    let reads = loop {
        match receiver.recv_timeout(CHECK_INTERVAL) {
            Ok(reads) => break Some(reads),
            Err(RecvTimeoutError::Disconnected) => break None,
            Err(RecvTimeoutError::Timeout) => {}
        }
        if let Some(hindrance) = exceeded_limit(&processes, options, started_at) {
            processes.stop(hindrance);
            break receiver.recv_timeout(KILL_TIMEOUT).ok();
        }
    };
    let hindrance = || processes.state().hindrance.clone().map_or(Ok(()), Err);
    hindrance()?;
    let (stdout, stderr) = (stdout.join(), stderr.join());
    hindrance()?;
    match (reads, processes.state().exit, stdout, stderr) {
        (Some(Reads(reads)), Some((code, _)), Ok(stdout), Ok(stderr)) => {
            Ok(Observation { code, stdout, stderr, reads })
        }
        _ => Err(Hindrance::Opaque),
    }
}

/// Starts the command and traces it to its end.
fn trace(mut command: Command, options: &Options, processes: &Processes) -> Reads {
    let mut policy = Policy {
        scratch: options.scratch.clone(),
        clock_offset: options.clock_offset,
        reads: Reads::default(),
    };
    let directory = command.get_current_dir().unwrap_or(Path::new(".")).to_path_buf();
    let child = command.spawn();
    // The command holds the write ends of the output pipes.
    drop(command);
    match child {
        Ok(child) => {
            let first = child.id().cast_signed();
            // The working directory was entered before tracing began.
            let this = Tracee(std::process::id().cast_signed());
            let name = directory.as_os_str().as_encoded_bytes();
            let entered = policy.reads.resolve(this, libc::AT_FDCWD, name, true);
            if let Err(why) = entered.and_then(|at| policy.reads.record(&at.path, Access::Metadata))
            {
                processes.stop(why);
            }
            let (policy, max_processes) = (&mut policy, options.max_processes);
            Tracer { processes, policy, first, max_processes, has_started: false }.run();
        }
        Err(_) if directory.join(".").metadata().is_err() => processes.stop(Hindrance::NotStarted),
        Err(error) => processes.stop(Hindrance::Unavailable(error.to_string())),
    }
    policy.reads
}

/// Makes the command enter the sandbox and stop for its tracer before it executes its program.
fn restrict(command: &mut Command, options: &Options) -> io::Result<()> {
    if Path::new("/proc/self").read_link().ok() != Some(std::process::id().to_string().into()) {
        return Err(io::Error::other("/proc is not mounted"));
    }
    let top_level = Path::new("/").read_dir()?.map(|entry| entry.map(|entry| entry.path()));
    let ruleset = ruleset(&top_level.collect::<io::Result<Vec<_>>>()?, options.scratch.as_deref())
        .map_err(io::Error::other)?
        .ok_or_else(|| io::Error::other("its kernel lacks Landlock"))?;
    let filter = syscalls::filter(!options.clock_offset.is_zero())?;
    let enter = move || {
        const NONE: c_long = 0;
        const ENABLE: c_long = 1;
        let file_size = libc::rlimit { rlim_cur: MAX_FILE_BYTES, rlim_max: MAX_FILE_BYTES };
        // SAFETY: the calls take integers, and a pointer to `file_size`. Nothing in this process
        // uses the closed descriptors, except to report that the program cannot be executed.
        unsafe {
            if libc::getsid(0) != libc::getpid() {
                check(libc::setsid())?;
            }
            check(libc::setrlimit(libc::RLIMIT_FSIZE, &raw const file_size))?;
            check(libc::prctl(libc::PR_SET_PDEATHSIG, c_long::from(libc::SIGKILL)))?;
            check(libc::prctl(libc::PR_SET_NO_NEW_PRIVS, ENABLE, NONE, NONE, NONE))?;
            let ruleset = c_long::from(ruleset.as_raw_fd());
            check(libc::syscall(libc::SYS_landlock_restrict_self, ruleset, NONE))?;
            check(libc::ptrace(libc::PTRACE_TRACEME, NONE, NONE, NONE))?;
            // An inherited descriptor could be writable. This also closes the channel on which
            // `spawn` waits, so that the tracer can start.
            let (first, last) = (3 as c_long, c_long::from(c_uint::MAX));
            check(libc::syscall(libc::SYS_close_range, first, last, NONE))?;
            check(libc::kill(libc::getpid(), libc::SIGSTOP))?;
        }
        seccompiler::apply_filter(&filter).map_err(|_| io::Error::last_os_error())
    };
    // SAFETY: the closure makes plain system calls, does not allocate and takes no locks.
    unsafe { command.pre_exec(enter) };
    Ok(())
}

/// Returns a Landlock rule set that allows reading anything but devices, and writing only in
/// `scratch`. Returns `None` if the kernel lacks Landlock.
fn ruleset(top_level: &[PathBuf], scratch: Option<&Path>) -> Result<Option<OwnedFd>, RulesetError> {
    let handled = AccessFs::from_write(ABI::V3) | AccessFs::ReadFile;
    let unscoped = || Ruleset::default().handle_access(handled);
    // RHEL 9 announces scopes but rejects them. The tracer refuses signals on every kernel.
    let mut ruleset =
        unscoped()?.scope(Scope::Signal)?.create().or_else(|_| unscoped()?.create())?;
    let directories = top_level.iter().filter(|path| !path.ends_with("dev") && !path.is_symlink());
    let devices = HARMLESS_DEVICES.into_iter().chain(["/dev/shm"]).map(Path::new);
    for path in directories.map(PathBuf::as_path).chain(devices) {
        ruleset = rules::grant(ruleset, path, AccessFs::ReadFile.into())?;
    }
    ruleset = rules::grant(ruleset, Path::new("/dev/null"), AccessFs::WriteFile.into())?;
    if let Some(scratch) = scratch {
        let special = AccessFs::MakeChar | AccessFs::MakeBlock | AccessFs::MakeSock;
        ruleset = rules::grant(ruleset, scratch, AccessFs::from_all(ABI::V3) & handled & !special)?;
    }
    Ok(ruleset.into())
}

/// Connects the command's streams to threads, and returns those that capture stdout and stderr.
fn connect_streams(
    command: &mut Command,
    options: &Options,
    processes: &Arc<Processes>,
) -> io::Result<[JoinHandle<Vec<u8>>; 2]> {
    command.stdin(Stdio::null());
    if let Some(input) = options.stdin.clone() {
        let (reader, mut writer) = io::pipe()?;
        command.stdin(reader);
        // A write error is harmless: a program may exit without reading its input.
        thread::Builder::new().spawn(move || drop(writer.write_all(&input)))?;
    }
    let capture = |pipe: PipeReader| {
        let (processes, limit) = (Arc::clone(processes), options.max_output_bytes);
        thread::Builder::new().spawn(move || {
            let mut output = Vec::new();
            match (&pipe).take(limit as u64 + 1).read_to_end(&mut output) {
                Ok(length) if length > limit => processes.stop(Hindrance::Limit("output")),
                Ok(_) => {}
                Err(_) => processes.stop(Hindrance::Opaque),
            }
            output
        })
    };
    let ((stdout, stdout_writer), (stderr, stderr_writer)) = (io::pipe()?, io::pipe()?);
    command.stdout(stdout_writer).stderr(stderr_writer);
    Ok([capture(stdout)?, capture(stderr)?])
}

fn exceeded_limit(
    processes: &Processes,
    options: &Options,
    started_at: Instant,
) -> Option<Hindrance> {
    let state = processes.state();
    let (threads, exit, hindrance) = (state.threads.clone(), state.exit, state.hindrance.clone());
    drop(state);
    let used_bytes = || memory_bytes(&threads) + options.scratch.as_deref().map_or(0, file_bytes);
    if hindrance.is_some() {
        hindrance
    } else if !threads.is_empty() && exit.is_some_and(|(_, at)| at.elapsed() > EXIT_GRACE) {
        Some(Hindrance::LeftProcess)
    } else if started_at.elapsed() > options.timeout {
        Some(Hindrance::Limit("time"))
    } else {
        (used_bytes() > options.max_memory_bytes).then_some(Hindrance::Limit("memory"))
    }
}

/// Returns the memory that these threads' processes use, apart from mapped files. It includes open
/// files that have no name.
fn memory_bytes(threads: &BTreeSet<pid_t>) -> u64 {
    // A thread that has just ended uses nothing.
    let number = |tracee: Tracee, field| tracee.status(field).ok()?.parse::<u64>().ok();
    let of_process = |tracee: Tracee| {
        let resident =
            ["RssAnon", "RssShmem"].into_iter().filter_map(|field| number(tracee, field));
        let descriptors = tracee.entry("fd").read_dir().into_iter().flatten().flatten();
        let files = descriptors.filter_map(|entry| entry.path().metadata().ok());
        let unnamed = files.filter(|file| file.nlink() == 0).map(|file| file.blocks() * 512);
        resident.sum::<u64>() * 1024 + unnamed.sum::<u64>()
    };
    let is_leader = |tracee: &Tracee| number(*tracee, "Tgid") == Some(tracee.0 as u64);
    threads.iter().map(|id| Tracee(*id)).filter(is_leader).map(of_process).sum()
}

/// Returns the size of the files below a directory.
fn file_bytes(directory: &Path) -> u64 {
    let size = |entry: std::fs::DirEntry| match entry.metadata() {
        Ok(found) if found.is_dir() => MIN_FILE_BYTES + file_bytes(&entry.path()),
        found => found.map_or(0, |found| found.len().max(MIN_FILE_BYTES)),
    };
    directory.read_dir().into_iter().flatten().flatten().map(size).sum()
}
