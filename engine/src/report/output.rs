//! The only way to standard output and standard error: all text passes [`super::legible`] there, and what cannot be told never ends what is
//! being done. Whoever prints a result asks at the end whether it was [`lost`].

use super::legible::{json, screened};
use super::paint::Paint;
use std::io::{ErrorKind, IsTerminal, Write};
use std::os::fd::BorrowedFd;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

/// Why something did not get to standard output, if that was.
static LOST: OnceLock<String> = OnceLock::new();

/// Whether standard output was closed from the start. Rust puts `/dev/null` in its place before `main`, which would take everything.
static CLOSED: AtomicBool = AtomicBool::new(false);

extern "C" fn look() {
    // SAFETY: the number is only asked about, and nothing is done with what it may stand for.
    let stdout = unsafe { BorrowedFd::borrow_raw(1) };
    CLOSED.store(rustix::io::fcntl_getfd(stdout).is_err(), Ordering::Relaxed);
}

// SAFETY: what stands in this section is called once before `main`, with the C library ready; `look` only makes a system call.
#[cfg_attr(target_os = "linux", unsafe(link_section = ".init_array"))]
#[cfg_attr(target_os = "macos", unsafe(link_section = "__DATA,__mod_init_func"))]
#[used]
static LOOK: extern "C" fn() = look;

/// Prints a part of a result to standard output.
pub(crate) fn print(text: &str) {
    print_painted(text, Paint::stdout().colour);
}

/// Prints a result for programs, which JSON's own escapes keep harmless as well.
pub(crate) fn print_json(value: &impl serde::Serialize) {
    // What is printed so is plain data with text as keys.
    let text = serde_json::to_string_pretty(value).unwrap_or_default();
    print(&format!("{}\n", json(&text)));
}

/// Prints a result in YAML: to programs as it is, since YAML has no escapes within plain text.
pub(crate) fn print_yaml(text: &str) {
    if std::io::stdout().is_terminal() { print(text) } else { print_bytes(text.as_bytes()) }
}

/// Prints text to stdout with control characters escaped. With `colours`, this program's colour codes pass, even without a terminal.
pub(crate) fn print_painted(text: &str, colours: bool) {
    print_bytes(screened(text, colours).as_bytes());
}

/// Prints what is no text of this program's, such as a decrypted file, as it is.
pub(crate) fn print_bytes(bytes: &[u8]) {
    let mut out = std::io::stdout().lock();
    let written = match CLOSED.load(Ordering::Relaxed) {
        true => Err(rustix::io::Errno::BADF.into()),
        false => out.write_all(bytes).and_then(|()| out.flush()),
    };
    // A reader that is gone, as of `| head`, has seen enough.
    if let Err(error) = written
        && error.kind() != ErrorKind::BrokenPipe
    {
        LOST.get_or_init(|| error.to_string());
    }
}

/// Prints text to stderr with control characters escaped, ignoring write errors.
pub(crate) fn tell(text: &str) {
    tell_painted(text, Paint::stderr().colour);
}

/// Prints text to stderr with control characters escaped. With `colours`, this program's colour codes pass, even without a terminal.
pub(crate) fn tell_painted(text: &str, colours: bool) {
    let text = screened(text, colours);
    let mut err = std::io::stderr().lock();
    // There is nowhere else to say that this failed.
    let _ = err.write_all(text.as_bytes()).and_then(|()| err.flush());
}

/// Returns the first error in writing to stdout, if there was one. A broken pipe does not count.
pub(crate) fn lost() -> Option<&'static str> {
    LOST.get().map(String::as_str)
}
