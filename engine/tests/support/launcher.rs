//! Launches the `engine` binary under test.

use std::io::{ErrorKind, Read};
use std::path::Path;
use std::process::{Child, Command, Output};

/// The path of the binary, for tests that start it through another program.
pub(crate) const ENGINE: &str = env!("CARGO_BIN_EXE_engine");

/// Returns a command that inherits the test's environment and working directory.
pub(crate) fn engine() -> Command {
    Command::new(ENGINE)
}

/// Like `engine`, but runs the binary through the symlink `link`, whose name selects the Ansible
/// command to imitate. Creates the symlink if it does not exist.
pub(crate) fn engine_as(link: &Path) -> Command {
    if let Err(error) = std::os::unix::fs::symlink(ENGINE, link) {
        assert_eq!(error.kind(), ErrorKind::AlreadyExists, "{}: {error}", link.display());
    }
    Command::new(link)
}

/// Returns a command that runs in `directory`, isolated from this machine's configuration. Its
/// environment contains only `PATH`, `HOME` and `XDG_STATE_HOME`.
pub(crate) fn isolated(
    directory: impl AsRef<Path>,
    home: impl AsRef<Path>,
    state: impl AsRef<Path>,
) -> Command {
    isolate(engine(), directory, home, state)
}

/// Like `isolated`, for an existing command.
pub(crate) fn isolate(
    mut command: Command,
    directory: impl AsRef<Path>,
    home: impl AsRef<Path>,
    state: impl AsRef<Path>,
) -> Command {
    command
        .current_dir(directory)
        .env_clear()
        .env("PATH", std::env::var_os("PATH").unwrap())
        .env("HOME", home.as_ref())
        .env("XDG_STATE_HOME", state.as_ref());
    command
}

/// Runs a command to completion, asserts its exit code and returns its `output_text`.
#[track_caller]
pub(crate) fn run(command: &mut Command, code: i32) -> String {
    let output = command.output().unwrap();
    let text = output_text(&output);
    let arguments: Vec<_> = command.get_args().collect();
    assert_eq!(output.status.code(), Some(code), "{arguments:?}: {text}");
    text
}

/// Returns the standard output followed by the standard error.
pub(crate) fn output_text(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr)
}

/// Removes the line with which an apply prints its ID, which differs in every run.
pub(crate) fn without_run_id(text: &str) -> String {
    text.split_inclusive('\n').filter(|line| !line.starts_with("Run 20")).collect()
}

/// Reads a running process's standard error until it contains `text`, and returns what was read.
#[track_caller]
pub(crate) fn wait_for_stderr(child: &mut Child, text: &str) -> String {
    let (stderr, mut received) = (child.stderr.as_mut().unwrap(), Vec::new());
    // Reading single bytes leaves the rest for the caller.
    while !received.ends_with(text.as_bytes()) {
        let mut byte = [0];
        let count = stderr.read(&mut byte).unwrap();
        assert_eq!(count, 1, "no `{text}` in:\n{}", String::from_utf8_lossy(&received));
        received.extend(byte);
    }
    String::from_utf8_lossy(&received).into_owned()
}

/// Sends a signal, such as `-INT`. This uses the shell's builtin, since `kill` may not be installed.
pub(crate) fn send_signal(signal: &str, process: u32) {
    run(Command::new("sh").args(["-c", &format!("kill {signal} {process}")]), 0);
}
