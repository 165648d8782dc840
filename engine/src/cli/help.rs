//! Lists the commands by group in `engine --help`. clap can only list them in one block.

pub(super) mod markdown;

use clap::Command;
use std::fmt::Write;

/// The heading of each group, and its commands.
const GROUPS: [(&str, &[&str]); 6] = [
    ("Plan and apply", &["plan", "apply", "show", "run", "undo", "destroy"]),
    ("Review and test", &["diff", "snapshot", "check", "explain", "graph", "test"]),
    ("Hosts", &["inventory", "facts", "machines", "drift", "history", "handlers", "project"]),
    ("Dependencies and secrets", &["install", "galaxy", "vault"]),
    ("Scheduled runs and workers", &["serve", "worker", "enroll", "bus"]),
    ("Reference and other tools", &["modules", "schema", "completions", "links"]),
];

/// Returns the summary of a command.
fn summary(program: &Command, name: &str) -> String {
    let about = program.find_subcommand(name).and_then(Command::get_about);
    about.map(ToString::to_string).unwrap_or_default()
}

/// The groups of options that `-h` shows, besides each command's own.
const SHORT_HELP_HEADINGS: [&str; 2] = ["Inventory and vault options", "Targeting options"];
/// The options from other groups that it shows.
const COMMON_OPTIONS: [&str; 5] = ["playbooks", "extra_vars", "tags", "verbose", "prune"];

/// Keeps `-h` short, by leaving the shared groups of options to `--help`.
pub(super) fn with_short_help(command: Command) -> Command {
    let shorten = |option: clap::Arg| {
        let is_shown = option.get_help_heading().is_none_or(|it| SHORT_HELP_HEADINGS.contains(&it))
            || COMMON_OPTIONS.contains(&option.get_id().as_str());
        option.hide_short_help(!is_shown)
    };
    command.mut_args(shorten).mut_subcommands(with_short_help)
}

/// Replaces the list of commands in the program's help with one list per group.
pub(super) fn with_grouped_commands(program: Command) -> Command {
    let names = GROUPS.iter().flat_map(|(_, names)| *names);
    let width = names.map(|name| name.len()).max().unwrap_or_default();
    let (header, literal) = (program.get_styles().get_header(), program.get_styles().get_literal());
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for (heading, names) in GROUPS {
        let _ = writeln!(template, "\n{header}{heading}:{header:#}");
        for name in names {
            let about = summary(&program, name);
            let _ = writeln!(template, "  {literal}{name:width$}{literal:#}  {about}");
        }
    }
    template.push_str("\nFor a command's options, run `engine help COMMAND`.\n");
    let _ = write!(template, "\n{header}Options:{header:#}\n{{options}}{{after-help}}");
    program.help_template(template)
}
