//! Starts QEMU processes and controls them through QMP, QEMU's monitor protocol.
//!
//! Each process has its own working directory. It inherits a lock on a file there, so the lock
//! shows whether it is running, even after a reboot. No process ID is stored or signalled.

use crate::error::{io_error, log_tail, system_error};
use language::diagnostic::{Diagnostic, Result};
use rustix::net::{SendAncillaryBuffer, SendAncillaryMessage, SendFlags};
use serde_json::{Value, json};
use std::fs::{File, TryLockError};
use std::io::{self, BufRead, BufReader, ErrorKind, IoSlice, Write};
use std::mem::MaybeUninit;
use std::os::fd::BorrowedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command};
use std::time::{Duration, Instant};

pub(crate) const LOG_FILE: &str = "qemu.log";
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(50);
const LOCK_FILE: &str = "running.lock";
const MONITOR_SOCKET: &str = "qmp.sock";
/// macOS has the lowest limit: 104 bytes, including the terminator.
const MAX_SOCKET_PATH_BYTES: usize = 103;
const MONITOR_TIMEOUT: Duration = Duration::from_secs(30);
const LAUNCH_TIMEOUT: Duration = Duration::from_secs(60);
const QUIT_TIMEOUT: Duration = Duration::from_secs(60);

/// Returns true if a QEMU process holds the lock file in `directory`.
pub(crate) fn is_running(directory: &Path) -> Result<bool> {
    let path = directory.join(LOCK_FILE);
    let file = match File::open(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(false),
        file => file.map_err(io_error("open", &path))?,
    };
    match file.try_lock_shared() {
        // Unlock explicitly, because a child that another thread is starting may share the file.
        Ok(()) => file.unlock().map(|()| false).map_err(io_error("unlock", &path)),
        Err(TryLockError::WouldBlock) => Ok(true),
        Err(TryLockError::Error(error)) => Err(io_error("lock", &path)(error)),
    }
}

/// Starts QEMU in `directory`, where none may be running, and returns when its monitor responds.
/// The process outlives this one. Relative paths in `arguments` keep socket paths short.
pub(crate) fn launch(program: &Path, arguments: &[String], directory: &Path) -> Result<Child> {
    let (lock_path, log_path) = (directory.join(LOCK_FILE), directory.join(LOG_FILE));
    let lock = File::options()
        .read(true)
        .append(true)
        .create(true)
        .open(&lock_path)
        .map_err(io_error("create", &lock_path))?;
    lock.lock().map_err(io_error("lock", &lock_path))?;
    let log = File::create(&log_path).map_err(io_error("create", &log_path))?;
    let mut command = Command::new(program);
    command
        .args(["-nodefaults", "-no-user-config", "-display", "none", "-qmp"])
        .arg(format!("unix:{MONITOR_SOCKET},server=on,wait=off"))
        .args(arguments)
        .current_dir(directory);
    tracing::debug!(program = ?command.get_program(), "starting QEMU");
    command.stdin(lock).stdout(log.try_clone().map_err(io_error("open", &log_path))?).stderr(log);
    // A new session detaches QEMU from the terminal. Its own `-daemonize` forks, which is not safe
    // with macOS's frameworks.
    // SAFETY: `setsid` is async-signal-safe, and the closure does not allocate.
    unsafe {
        command.pre_exec(|| rustix::process::setsid().map(drop).map_err(io::Error::from));
    }
    let mut child = command.spawn().map_err(io_error("run", program))?;
    // From here on, only QEMU holds the lock.
    drop(command);
    let deadline = Instant::now() + LAUNCH_TIMEOUT;
    while request(directory, "query-status", &json!({}), None).is_err() {
        if Instant::now() > deadline {
            child.kill().map_err(io_error("stop", program))?;
        }
        if let Some(status) = child.try_wait().map_err(io_error("wait for", program))? {
            let error = system_error(format!("QEMU failed to start ({status})"));
            return Err(Box::new(error.note(log_tail(&log_path, 10))));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(child)
}

/// Executes a QMP command in the process that runs in `directory`, and returns its result.
pub(crate) fn execute(directory: &Path, command: &str, arguments: &Value) -> Result<Value> {
    request(directory, command, arguments, None).map_err(command_error(directory, command))
}

/// Passes a file descriptor to the process in `directory`. Later commands refer to it by `name`.
pub(crate) fn send_descriptor(directory: &Path, name: &str, fd: BorrowedFd<'_>) -> Result<()> {
    let response = request(directory, "getfd", &json!({"fdname": name}), Some(fd));
    response.map(drop).map_err(command_error(directory, "getfd"))
}

fn command_error(directory: &Path, command: &str) -> impl FnOnce(io::Error) -> Box<Diagnostic> {
    move |error| {
        let summary = format!("QEMU in `{}` did not execute `{command}`", directory.display());
        Box::new(system_error(summary).note(error.to_string()))
    }
}

/// Ends the process in `directory` at once, if there is one. For a guest, this is a power cut.
pub(crate) fn quit(directory: &Path) -> Result<()> {
    if !is_running(directory)? {
        return Ok(());
    }
    // QEMU may exit before it responds, so the lock decides whether this succeeded.
    let response = request(directory, "quit", &json!({}), None);
    let deadline = Instant::now() + QUIT_TIMEOUT;
    while is_running(directory)? {
        if Instant::now() > deadline {
            let mut error = system_error(format!("QEMU in `{}` did not exit", directory.display()));
            error.notes.extend(response.err().map(|why| why.to_string()));
            let lock = directory.join(LOCK_FILE);
            return Err(Box::new(
                error.hint(format!("end the process that `lsof {}` lists", lock.display())),
            ));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

/// Connects to QEMU's monitor, sends one QMP command and returns its result.
fn request(
    directory: &Path,
    command: &str,
    arguments: &Value,
    fd: Option<BorrowedFd<'_>>,
) -> io::Result<Value> {
    let stream = connect(directory, MONITOR_SOCKET)?;
    stream.set_read_timeout(Some(MONITOR_TIMEOUT))?;
    let mut lines = BufReader::new(&stream).lines();
    let mut call = |message: Value, fd: Option<BorrowedFd<'_>>| -> io::Result<Value> {
        send(&stream, format!("{message}\n").as_bytes(), fd)?;
        // The greeting and events are skipped.
        for line in lines.by_ref() {
            let response: Value = serde_json::from_str(&line?)?;
            if let Some(error) = response.get("error") {
                return Err(io::Error::other(error["desc"].to_string()));
            }
            if let Some(result) = response.get("return") {
                return Ok(result.clone());
            }
        }
        Err(ErrorKind::UnexpectedEof.into())
    };
    call(json!({"execute": "qmp_capabilities"}), None)?;
    call(json!({"execute": command, "arguments": arguments}), fd)
}

/// Sends a message, and with its first bytes a file descriptor.
fn send(mut stream: &UnixStream, message: &[u8], fd: Option<BorrowedFd<'_>>) -> io::Result<()> {
    let Some(fd) = fd else { return stream.write_all(message) };
    let fds = [fd];
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    control.push(SendAncillaryMessage::ScmRights(&fds));
    let sent =
        rustix::net::sendmsg(stream, &[IoSlice::new(message)], &mut control, SendFlags::empty())?;
    stream.write_all(&message[sent..])
}

/// Connects to a socket in `directory`, through a temporary symlink if its path is too long.
pub(crate) fn connect(directory: &Path, name: &str) -> io::Result<UnixStream> {
    let socket = directory.join(name);
    if socket.as_os_str().len() <= MAX_SOCKET_PATH_BYTES {
        return UnixStream::connect(socket);
    }
    // `TMPDIR` can be too long as well.
    let short_dir = tempfile::tempdir_in("/tmp")?;
    let link = short_dir.path().join("machine");
    std::os::unix::fs::symlink(directory, &link)?;
    UnixStream::connect(link.join(name))
}
