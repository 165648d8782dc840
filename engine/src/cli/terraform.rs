//! Explains what to type instead of a Terraform command or option.
//!
//! `validate`, `--auto-approve` and `--dry-run` need no explanation where they are aliases.

use clap::error::{ContextKind, ContextValue};
use language::diagnostic::{Diagnostic, Kind};
use std::ffi::OsString;

/// The commands that Terraform has too.
const SHARED_COMMANDS: [&str; 3] = ["plan", "apply", "destroy"];

/// Returns an error for a long option with one dash, as Terraform writes them. It would otherwise
/// be parsed as a short option with a value: `-out=p.json` as `-o ut=p.json`.
pub(super) fn single_dash_error(
    mut arguments: impl Iterator<Item = OsString>,
) -> Option<Diagnostic> {
    arguments.next().filter(|command| SHARED_COMMANDS.iter().any(|shared| command == shared))?;
    arguments.take_while(|argument| argument != "--").find_map(|argument| {
        let argument = argument.to_string_lossy();
        let (option, value) = argument
            .split_once('=')
            .map_or((&*argument, None), |(option, value)| (option, Some(value)));
        let value_or =
            |placeholder: &str| value.map_or_else(|| placeholder.to_owned(), transport::quote);
        let replacement = match option {
            "-out" => format!("--out {}", value_or("FILE")),
            "-target" => format!("--target {}", value_or("HOST[:RESOURCE]")),
            "-parallelism" => format!("--forks {}", value_or("N")),
            "-var-file" => format!("-e @{}", value_or("FILE")),
            // The value may be a secret.
            "-var" => "-e NAME=VALUE".to_owned(),
            "-auto-approve" | "-detailed-exitcode" | "-dry-run" => format!("-{option}"),
            "-destroy" => "engine destroy".to_owned(),
            _ => return None,
        };
        let error = Diagnostic::new(Kind::Usage, format!("there is no option `{option}`"));
        Some(error.hint(format!("use `{replacement}`")))
    })
}

/// Returns a more helpful error than clap's, if there is one for the word that it rejected.
pub(super) fn improve_usage_error(error: &clap::Error) -> Option<Diagnostic> {
    let rejected =
        error.get(ContextKind::InvalidSubcommand).or_else(|| error.get(ContextKind::InvalidArg));
    let Some(ContextValue::String(word)) = rejected else { return None };
    let no_option = || Diagnostic::new(Kind::Usage, format!("this command has no option `{word}`"));
    match word.as_str() {
        "rollback" => Some(
            Diagnostic::new(Kind::Usage, format!("there is no command `{word}`"))
                .hint("to revert the last apply, run `engine undo`; with `--to RUN` it returns to an earlier run")
                .hint("to apply an earlier version of the playbook instead, check out its commit and run `engine apply --prune`; `engine history` lists the applied commits")
                .hint("to remove everything that the project created, run `engine destroy`"),
        ),
        "--dry-run" => Some(no_option().hint("for a dry run, use `engine plan`, or pass `--check` to `apply`, `undo`, `destroy` or `run`")),
        "--auto-approve" => {
            Some(no_option().hint("to apply without confirmation, run `engine apply --yes`"))
        }
        "--destroy" => Some(no_option().hint("use `engine destroy`")),
        _ => None,
    }
}
