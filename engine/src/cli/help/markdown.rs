//! Renders the command reference as Markdown, for the manual's site.

use super::{GROUPS, summary};
use crate::cli::markdown::escape_prose;
use clap::builder::StyledStr;
use clap::{Arg, Command};
use std::fmt::Write;
use std::path::Path;

/// Writes a page for each command, and an index named `README.md`.
pub(in crate::cli) fn write_pages(mut program: Command, directory: &Path) -> std::io::Result<()> {
    program.build();
    let mut index = "# Commands\n".to_owned();
    for (heading, names) in GROUPS {
        let _ = write!(index, "\n## {heading}\n\n| Command | Purpose |\n|---|---|\n");
        for name in names {
            let about = escape_prose(&summary(&program, name));
            let _ = writeln!(index, "| [{name}]({name}.md) | {about} |");
        }
    }
    write_verbatim(program.get_after_long_help(), &mut index);
    std::fs::write(directory.join("README.md"), index)?;
    for command in program.get_subcommands_mut().filter(|command| is_documented(command)) {
        let mut page = String::new();
        write_command(command, "#", &mut page);
        std::fs::write(directory.join(format!("{}.md", command.get_name())), page.trim_start())?;
    }
    Ok(())
}

fn is_documented(command: &Command) -> bool {
    !command.is_hide_set() && command.get_name() != "help"
}

/// Appends a command's section, followed by a section for each of its subcommands.
fn write_command(command: &mut Command, heading_mark: &str, out: &mut String) {
    let usage = command.render_usage();
    let about = command.get_long_about().or_else(|| command.get_about());
    let about = escape_prose(&as_sentences(about));
    let _ = write!(out, "\n{heading_mark} {}\n\n{about}\n", command.get_bin_name().unwrap_or(""));
    write_verbatim(Some(&usage), out);
    let examples = command.get_after_long_help().or_else(|| command.get_after_help());
    write_verbatim(examples, out);

    let is_shown = |argument: &&Arg| !argument.is_hide_set() && argument.get_id() != "help";
    let mut sections: Vec<(&str, Vec<&Arg>)> = Vec::new();
    for argument in command.get_positionals().chain(options(command)).filter(is_shown) {
        let fallback = if argument.is_positional() { "Arguments" } else { "Options" };
        let heading = argument.get_help_heading().unwrap_or(fallback);
        match sections.iter_mut().find(|(existing, _)| *existing == heading) {
            Some((_, arguments)) => arguments.push(argument),
            None => sections.push((heading, vec![argument])),
        }
    }
    for (heading, arguments) in sections {
        let _ = write!(out, "\n{heading_mark}# {heading}\n");
        arguments.into_iter().for_each(|argument| write_argument(argument, out));
    }
    for subcommand in command.get_subcommands_mut().filter(|command| is_documented(command)) {
        write_command(subcommand, "##", out);
    }
}

fn options(command: &Command) -> impl Iterator<Item = &Arg> {
    command.get_arguments().filter(|argument| !argument.is_positional())
}

/// Appends a list item with an argument's forms, description, values and default.
fn write_argument(argument: &Arg, out: &mut String) {
    // clap displays the long form if there is one.
    let short = argument.get_long().and(argument.get_short()).map(|short| format!("`-{short}`, "));
    let _ = write!(out, "\n- {}`{argument}`", short.unwrap_or_default());
    for alias in argument.get_visible_aliases().unwrap_or_default() {
        let _ = write!(out, ", `--{alias}`");
    }
    let mut text = escape_prose(&as_sentences(argument.get_long_help().or(argument.get_help())));
    if argument.get_action().takes_values() {
        let defaults = argument.get_default_values().iter().map(|value| value.to_string_lossy());
        let defaults = defaults.collect::<Vec<_>>().join(",");
        if !defaults.is_empty() && !argument.is_hide_default_value_set() {
            let _ = write!(text, " Default: `{defaults}`.");
        }
    }
    if let Some(variable) = argument.get_env() {
        let _ = write!(text, " Environment variable: `{}`.", variable.to_string_lossy());
    }
    if argument.get_action().takes_values() && !argument.is_hide_possible_values_set() {
        for value in argument.get_possible_values().iter().filter(|value| !value.is_hide_set()) {
            let help =
                value.get_help().map(|help| format!(": {}", escape_prose(&help.to_string())));
            let _ = write!(text, "\n- `{}`{}", value.get_name(), help.unwrap_or_default());
        }
    }
    let _ = writeln!(out, "\n\n  {}", text.replace('\n', "\n  "));
}

/// Restores the final full stop, which clap removes from a summary.
fn as_sentences(help: Option<&StyledStr>) -> String {
    let text = help.map(ToString::to_string).unwrap_or_default();
    if text.is_empty() || text.ends_with('.') { text } else { text + "." }
}

fn write_verbatim(text: Option<&StyledStr>, out: &mut String) {
    if let Some(text) = text {
        let _ = write!(out, "\n```text\n{text}\n```\n");
    }
}
