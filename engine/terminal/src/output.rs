//! The only path to stdout and stderr. Text is escaped by [`super::escape`], and a write error
//! never aborts the current operation. Callers that print a result check [`stdout_write_error`] at
//! the end.

use super::escape::{escape_controls, escape_json};
use super::paint::Paint;
use super::wrap;
use language::locks::lock;
use std::io::{ErrorKind, IsTerminal, Write};
use std::os::fd::BorrowedFd;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, OnceLock};

/// The first error in writing to stdout.
static STDOUT_ERROR: OnceLock<String> = OnceLock::new();

/// What has been printed during [`with_copy`].
static COPY: Mutex<Option<Vec<u8>>> = Mutex::new(None);

/// Whether stdout was closed at startup. Rust reopens it as `/dev/null` before `main`, which would
/// silently discard all output.
static STDOUT_WAS_CLOSED: AtomicBool = AtomicBool::new(false);

extern "C" fn record_whether_stdout_is_closed() {
    // SAFETY: the descriptor is only queried with `fcntl`; it is never read, written or closed.
    let stdout = unsafe { BorrowedFd::borrow_raw(1) };
    STDOUT_WAS_CLOSED.store(rustix::io::fcntl_getfd(stdout).is_err(), Ordering::Relaxed);
}

// SAFETY: functions in this section run once before `main`, after the C library is initialised, and
// `record_whether_stdout_is_closed` only makes a system call.
#[cfg_attr(target_os = "linux", unsafe(link_section = ".init_array"))]
#[cfg_attr(target_os = "macos", unsafe(link_section = "__DATA,__mod_init_func"))]
#[used]
static CHECK_STDOUT_AT_STARTUP: extern "C" fn() = record_whether_stdout_is_closed;

/// Runs `work`, and also returns all that is printed meanwhile, to either stream.
pub fn with_copy<T>(work: impl FnOnce() -> T) -> (T, String) {
    *lock(&COPY) = Some(Vec::new());
    let result = work();
    (result, String::from_utf8_lossy_owned(lock(&COPY).take().unwrap_or_default()))
}

fn add_to_copy(bytes: &[u8]) {
    if let Some(copy) = &mut *lock(&COPY) {
        copy.extend(bytes);
    }
}

/// Prints part of a result to stdout.
pub fn print(text: &str) {
    print_with_colours(text, Paint::stdout().colour);
}

/// Prints a result as JSON, using JSON escapes to keep it safe for terminals.
pub fn print_json(value: &impl serde::Serialize) {
    match serde_json::to_string_pretty(value) {
        Ok(text) => print(&format!("{}\n", escape_json(&text))),
        // A path may not be Unicode. The command then fails, as after a write error.
        Err(error) => drop(STDOUT_ERROR.set(error.to_string())),
    }
}

/// Prints a result as YAML. It is only escaped on a terminal, since plain YAML scalars have no
/// escapes.
pub fn print_yaml(text: &str) {
    if std::io::stdout().is_terminal() { print(text) } else { print_bytes(text.as_bytes()) }
}

/// Prints text to stdout with control characters escaped. With `colours`, this program's colour
/// codes are kept, even without a terminal.
pub fn print_with_colours(text: &str, colours: bool) {
    print_bytes(escape_controls(text, colours).as_bytes());
}

/// Prints bytes unchanged, for external content such as a decrypted file.
pub fn print_bytes(bytes: &[u8]) {
    add_to_copy(bytes);
    let mut out = std::io::stdout().lock();
    let written = match STDOUT_WAS_CLOSED.load(Ordering::Relaxed) {
        true => Err(rustix::io::Errno::BADF.into()),
        false => out.write_all(bytes).and_then(|()| out.flush()),
    };
    // A closed pipe, as with `| head`, is not an error.
    if let Err(error) = written
        && error.kind() != ErrorKind::BrokenPipe
    {
        STDOUT_ERROR.get_or_init(|| error.to_string());
    }
}

/// Prints a message to stderr with control characters escaped, ignoring write errors. On a
/// terminal, long lines are wrapped between words.
pub fn eprint(text: &str) {
    eprint_with_colours(&wrap::for_stderr(text), Paint::stderr().colour);
}

/// Prints text to stderr with control characters escaped, and without wrapping it. With `colours`,
/// this program's colour codes are kept, even without a terminal.
pub fn eprint_with_colours(text: &str, colours: bool) {
    let text = escape_controls(text, colours);
    add_to_copy(text.as_bytes());
    let mut err = std::io::stderr().lock();
    // There is nowhere left to report this error.
    let _ = err.write_all(text.as_bytes()).and_then(|()| err.flush());
}

/// Returns true if stdout and stderr are the same terminal, file or pipe, so that a reader sees both.
pub fn streams_are_merged() -> bool {
    match (rustix::fs::fstat(std::io::stdout()), rustix::fs::fstat(std::io::stderr())) {
        (Ok(out), Ok(err)) => (out.st_dev, out.st_ino) == (err.st_dev, err.st_ino),
        _ => false,
    }
}

/// Returns the first error in writing to stdout, if there was one. A broken pipe does not count.
pub fn stdout_write_error() -> Option<&'static str> {
    STDOUT_ERROR.get().map(String::as_str)
}
