//! Dispatches on `argv[0]`: if invoked under the name of an Ansible program, uses that program's
//! options, output and exit codes.

use super::{
    EXIT_OPTIONS_ERROR, EXIT_USAGE, adhoc, console, doc, inventory, playbook, pull, settings,
    version,
};
use crate::cli::setup::config::Config;
use crate::cli::{galaxy, vault};
use clap::Parser;
use language::diagnostic::{Diagnostic, EXIT_INPUT, Kind};
use std::path::PathBuf;
use std::process::ExitCode;
use terminal::output::eprint;

/// The names that [`main`] accepts.
pub(super) const NAMES: [&str; 9] = [
    "ansible",
    "ansible-config",
    "ansible-console",
    "ansible-doc",
    "ansible-galaxy",
    "ansible-inventory",
    "ansible-playbook",
    "ansible-pull",
    "ansible-vault",
];

/// Encrypt and decrypt files and values, with the options of `ansible-vault`.
#[derive(Debug, Parser)]
#[command(name = "ansible-vault", version = version(), max_term_width = 100)]
struct VaultProgram {
    #[command(flatten)]
    vault: vault::Vault,
    /// Accepted for compatibility with Ansible; has no effect
    #[arg(short = 'v', long = "verbose", action = clap::ArgAction::Count, global = true)]
    verbose: u8,
}

/// Manage roles and collections, with the options of `ansible-galaxy`.
///
/// Subcommands used without `role` or `collection` apply to roles, except that `install -r FILE`
/// installs both the roles and the collections in the file.
#[derive(Debug, Parser)]
#[command(name = "ansible-galaxy", version = version(), max_term_width = 100)]
struct GalaxyProgram {
    #[command(flatten)]
    galaxy: galaxy::Galaxy,
    /// Accepted for compatibility with Ansible; has no effect
    #[arg(short = 'v', long = "verbose", action = clap::ArgAction::Count, global = true)]
    verbose: u8,
}

/// Runs as the Ansible program that `argv[0]` names, and returns its exit code. Returns `None`
/// under any other name, or when started as the agent.
pub(crate) fn main() -> Option<ExitCode> {
    let mut arguments = std::env::args_os();
    let name = arguments.next().map(PathBuf::from)?;
    // The local agent is started through the same executable, whatever its name.
    if arguments.next().is_some_and(|word| word == "agent") {
        return None;
    }
    let name = name.file_name()?.to_str()?;
    // The version depends on the configuration, which is otherwise read after the options.
    if name.starts_with("ansible")
        && super::is_version_requested()
        && let Err(error) = Config::read().check_engine_section()
    {
        eprint(&format!("[ERROR]: {}\n", format_error(&error)));
        return Some(ExitCode::from(EXIT_INPUT));
    }
    Some(match name {
        "ansible-playbook" => playbook::main(),
        "ansible" => parse_and_run(|options: adhoc::AdHoc| options.run()),
        "ansible-config" => parse_and_run(|program: settings::ConfigProgram| program.run()),
        "ansible-console" => run_parsed(console::parse_args(), console::ConsoleProgram::run),
        "ansible-doc" => parse_and_run(|program: doc::DocProgram| program.run()),
        "ansible-inventory" => parse_and_run(|options: inventory::InventoryProgram| options.run()),
        "ansible-galaxy" => parse_and_run(|program: GalaxyProgram| program.galaxy.run()),
        "ansible-pull" => run_parsed(pull::parse_args(), pull::PullProgram::run),
        "ansible-vault" => parse_and_run(|program: VaultProgram| program.vault.run()),
        _ => return None,
    })
}

/// Parses the command line and calls `run` with it. Prints errors as Ansible does, and returns the
/// exit code.
fn parse_and_run<T: Parser>(run: impl FnOnce(T) -> Result<u8, Vec<Diagnostic>>) -> ExitCode {
    run_parsed(T::try_parse(), run)
}

/// Calls `run` with already parsed options, or prints clap's help or error. Prints errors as
/// Ansible does, and returns the exit code.
fn run_parsed<T>(
    options: Result<T, clap::Error>,
    run: impl FnOnce(T) -> Result<u8, Vec<Diagnostic>>,
) -> ExitCode {
    let options = match options {
        Ok(options) => options,
        Err(error) => return crate::cli::exit::report_clap_error(&error, EXIT_USAGE),
    };
    let outcome = run(options);
    if let Some(error) = crate::cli::exit::stdout_error() {
        crate::cli::exit::print_errors(&[error]);
        return ExitCode::from(EXIT_INPUT);
    }
    match outcome {
        Ok(code) => ExitCode::from(code),
        Err(errors) => {
            errors.iter().for_each(|error| eprint(&format!("[ERROR]: {}\n", format_error(error))));
            ExitCode::from(if errors.iter().any(|error| error.kind == Kind::Usage) {
                EXIT_OPTIONS_ERROR
            } else {
                EXIT_INPUT
            })
        }
    }
}

/// Formats an error as plain text, with its location, notes and hints but no source excerpt. Uses
/// Ansible's wording if the error has it.
pub(super) fn format_error(error: &Diagnostic) -> String {
    let mut text = error.ansible_message.clone().unwrap_or_else(|| error.summary.clone());
    if let Some(location) = &error.place {
        text.push_str(&format!("\nOrigin: {location}"));
    }
    error.notes.iter().chain(&error.hints).for_each(|note| text.push_str(&format!("\n{note}")));
    text
}
