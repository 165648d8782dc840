//! Error reporting and exit codes for commands.

use language::diagnostic::{
    Diagnostic, EXIT_DONE, EXIT_FAILED, EXIT_INPUT, EXIT_STALE, EXIT_UNREACHABLE, Kind,
};
use std::process::ExitCode;
use terminal::output::{eprint, print};
use terminal::paint::Paint;

/// Prints errors to stderr.
pub(super) fn print_errors(errors: &[Diagnostic]) {
    eprint(&language::diagnostic::render_all(errors, Paint::stderr().colour));
}

/// Returns an error if writing to stdout has failed, so that the output is incomplete.
pub(super) fn stdout_error() -> Option<Diagnostic> {
    let why = terminal::output::stdout_write_error()?;
    Some(
        Diagnostic::new(
            Kind::System,
            "standard output cannot be written: the output is incomplete",
        )
        .note(why),
    )
}

/// Prints clap's help or usage error, and returns the exit code: `usage_exit_code` for an error,
/// and success for help unless it could not be printed.
pub(super) fn report_clap_error(error: &clap::Error, usage_exit_code: u8) -> ExitCode {
    let (is_usage_error, text) = (error.use_stderr(), error.render());
    let paint = if is_usage_error { Paint::stderr() } else { Paint::stdout() };
    let text = if paint.colour { text.ansi().to_string() } else { text.to_string() };
    if is_usage_error {
        eprint(&text)
    } else {
        print(&text)
    }
    let stdout_error = stdout_error().inspect(|error| print_errors(std::slice::from_ref(error)));
    ExitCode::from(if is_usage_error {
        usage_exit_code
    } else if stdout_error.is_some() {
        EXIT_INPUT
    } else {
        EXIT_DONE
    })
}

/// The exit code for errors.
pub(super) fn exit_code_for_errors(errors: &[Diagnostic]) -> u8 {
    match errors.first().map(|e| e.kind) {
        Some(Kind::Unreachable) => EXIT_UNREACHABLE,
        Some(Kind::Failed | Kind::NoUser) => EXIT_FAILED,
        Some(Kind::Stale) => EXIT_STALE,
        Some(Kind::Applied) => EXIT_DONE,
        _ => EXIT_INPUT,
    }
}

/// The result of a command: its exit code, or its errors.
pub(super) type CommandResult = Result<u8, Vec<Diagnostic>>;
