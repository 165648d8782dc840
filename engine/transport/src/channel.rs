//! A running command on a host: its standard streams and exit code.

use futures::future::BoxFuture;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::path::Path;
use std::process::Stdio;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite};
use tokio::sync::watch;

/// The number of trailing stderr bytes kept for error messages.
pub const STDERR_TAIL_BYTES: usize = 16 << 10;

/// The open files needed per host connection, and by the rest of this process.
const OPEN_FILE_BUDGET: (u64, u64) = (8, 512);

/// The original open file limit, which is restored for child processes.
static ORIGINAL_FILE_LIMIT: OnceLock<Rlimit> = OnceLock::new();

/// Raises this process's limit of open files to what connections to `hosts` hosts need, as far as
/// the hard limit allows.
pub fn raise_open_file_limit(hosts: usize) {
    let (original_limit, needed) =
        (getrlimit(Resource::Nofile), hosts as u64 * OPEN_FILE_BUDGET.0 + OPEN_FILE_BUDGET.1);
    if original_limit.current.is_some_and(|current| current < needed) {
        let current =
            Some(original_limit.maximum.map_or(needed, |hard_limit| hard_limit.min(needed)));
        // If this fails, the connection that exceeds the limit reports the error.
        let _ = setrlimit(Resource::Nofile, Rlimit { current, ..original_limit });
        let _ = ORIGINAL_FILE_LIMIT.set(original_limit);
    }
}

/// Sets another process's open file limit.
#[cfg(target_os = "linux")]
fn set_open_file_limit(process: u32, limit: Rlimit) {
    let pid = i32::try_from(process).ok().and_then(rustix::process::Pid::from_raw);
    // The process may have exited already.
    let _ = pid.map(|pid| rustix::process::prlimit(Some(pid), Resource::Nofile, limit));
}

/// Does nothing: outside Linux, a process cannot set another's limit of open files, so children
/// inherit this one's.
#[cfg(not(target_os = "linux"))]
fn set_open_file_limit(_process: u32, _limit: Rlimit) {}

/// A process's exit code: 128 + the signal number if it was killed, or 255 if the connection was
/// lost.
pub type ExitCodeFuture = BoxFuture<'static, i32>;

/// A running command on a host.
pub struct Channel {
    /// Its standard input.
    pub stdin: Box<dyn AsyncWrite + Send + Unpin>,
    /// Its standard output.
    pub stdout: Box<dyn AsyncRead + Send + Unpin>,
    /// Its standard error.
    pub stderr: Box<dyn AsyncRead + Send + Unpin>,
    /// Resolves to its exit code. Read `stdout` to its end first: over SSH, the code can arrive before
    /// the last output, and awaiting it closes the session.
    pub exit_code: ExitCodeFuture,
}

impl Channel {
    /// Starts a local program with `name` as `argv[0]`, in its own process group so that Ctrl-C
    /// reaches only `engine`.
    pub fn spawn_local(program: &Path, name: &Path, args: &[&str]) -> std::io::Result<Channel> {
        let mut command = tokio::process::Command::new(program);
        command
            .arg0(name)
            .args(args)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .process_group(0);
        let mut child = command.spawn()?;
        if let (Some(original_limit), Some(id)) = (ORIGINAL_FILE_LIMIT.get(), child.id()) {
            set_open_file_limit(id, *original_limit);
        }
        let missing_pipe_error = || std::io::Error::other("a pipe is missing");
        Ok(Channel {
            stdin: Box::new(child.stdin.take().ok_or_else(missing_pipe_error)?),
            stdout: Box::new(child.stdout.take().ok_or_else(missing_pipe_error)?),
            stderr: Box::new(child.stderr.take().ok_or_else(missing_pipe_error)?),
            exit_code: Box::pin(async move { child.wait().await.map_or(255, shell_exit_code) }),
        })
    }
}

/// Converts an exit status to an exit code, as a shell does.
fn shell_exit_code(status: std::process::ExitStatus) -> i32 {
    use std::os::unix::process::ExitStatusExt;
    status.code().or_else(|| status.signal().map(|signal| 128 + signal)).unwrap_or(255)
}

/// The tail of a stream, read in the background.
#[derive(Debug, Clone)]
pub struct Tail {
    text: Arc<Mutex<Vec<u8>>>,
    updates: watch::Receiver<u64>,
}

impl Tail {
    /// Reads a stream to its end and keeps its last `limit` bytes.
    pub fn follow(stream: impl AsyncRead + Send + Unpin + 'static, limit: usize) -> Tail {
        Tail::follow_filtered(stream, limit, |_| {})
    }

    /// Like [`Tail::follow`], but calls `filter` after each read, which may remove text from what
    /// is kept.
    pub fn follow_filtered(
        mut stream: impl AsyncRead + Send + Unpin + 'static,
        limit: usize,
        filter: impl Fn(&mut Vec<u8>) + Send + 'static,
    ) -> Tail {
        let text = Arc::new(Mutex::new(Vec::new()));
        let (notifier, updates) = watch::channel(0);
        let buffer = text.clone();
        tokio::spawn(async move {
            let mut chunk = [0; 4096];
            while let Ok(length @ 1..) = stream.read(&mut chunk).await {
                let mut buffer = buffer.lock().unwrap_or_else(PoisonError::into_inner);
                buffer.extend_from_slice(&chunk[..length]);
                filter(&mut buffer);
                let excess = buffer.len().saturating_sub(limit);
                buffer.drain(..excess);
                drop(buffer);
                notifier.send_modify(|n| *n += 1);
            }
        });
        Tail { text, updates }
    }

    /// Returns the buffered output as text.
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.text.lock().unwrap_or_else(PoisonError::into_inner))
            .into_owned()
    }

    /// Returns the last lines, for an error message.
    pub fn last_lines(&self) -> Vec<String> {
        last_lines(&self.text())
    }

    /// Waits until `needle` has appeared `occurrences` times in the stream. Never returns if the
    /// stream ends or outgrows `STDERR_TAIL_BYTES` first, because prompts appear early.
    pub async fn wait_for_text(&self, needle: &str, occurrences: usize) {
        let mut updates = self.updates.clone();
        loop {
            let text = self.text();
            if text.matches(needle).count() >= occurrences {
                return;
            }
            if text.len() > STDERR_TAIL_BYTES || updates.changed().await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    }

    /// Returns the buffered output as raw bytes.
    pub fn bytes(&self) -> Vec<u8> {
        self.text.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Waits for the stream to end, but only briefly, since a background process may hold it open.
    pub async fn wait_for_eof(&self) {
        let mut updates = self.updates.clone();
        let stream_closed = async { while updates.changed().await.is_ok() {} };
        let _ = tokio::time::timeout(std::time::Duration::from_millis(500), stream_closed).await;
    }
}

/// Returns the last five non-empty lines of a text.
pub fn last_lines(text: &str) -> Vec<String> {
    language::commands::last_lines(text)
}
