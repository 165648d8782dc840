//! The job that applies a saved plan, and reports the result.

use super::deployment::Deployment;
use super::{JobOptions, git};
use crate::cli::exit::{CommandResult, exit_code_for_errors, print_errors};
use crate::cli::rules::EXIT_REJECTED;
use crate::cli::{Cli, Command};
use clap::Parser;
use language::diagnostic::{Diagnostic, EXIT_DONE, EXIT_FAILED, EXIT_STALE, EXIT_UNREACHABLE};
use plan::document::PlanDocument;
use terminal::escape::markdown::code;
use terminal::output;

/// The number of merges whose pull requests get the result.
const MAX_COMMITS: usize = 50;
const MAX_OUTPUT_BYTES: usize = 30_000;
/// The earlier lines are folded.
const VISIBLE_LINES: usize = 30;
/// A shorter value would hide ordinary words.
const MIN_MASKED_BYTES: usize = 6;
/// The environment variables that describe the job, unless their names have one of `SECRET_WORDS`.
const PUBLIC_PREFIXES: [&str; 4] = ["CI_", "GITHUB_", "GITLAB_", "RUNNER_"];
const PUBLIC_NAMES: [&str; 10] = [
    "ENGINE_DIRECTORY",
    "ENGINE_ENVIRONMENT",
    "ENGINE_INVENTORY",
    "ENGINE_PLAYBOOK",
    "HOME",
    "LANG",
    "LOGNAME",
    "PWD",
    "SHELL",
    "USER",
];
const SECRET_WORDS: [&str; 4] = ["KEY", "PASS", "SECRET", "TOKEN"];

pub(super) fn run(job: &JobOptions, deployment: &Deployment) -> CommandResult {
    let document = PlanDocument::load(&job.plan).ok();
    // One apply can deploy several merges: all those since the plan's base.
    if let Some(base) = document.as_ref().and_then(|document| document.base.as_ref()) {
        let (limit, range) =
            (format!("--max-count={MAX_COMMITS}"), format!("{}..HEAD", base.commit));
        let commits = git(&["rev-list", "--first-parent", &limit, "--end-of-options", &range]);
        job.output("commits", commits.trim_end().replace('\n', " "))?;
    }
    let (exit_code, printed) = output::with_copy(|| {
        apply(job, deployment).unwrap_or_else(|errors| {
            print_errors(&errors);
            exit_code_for_errors(&errors)
        })
    });
    let title = title(exit_code, document.as_ref());
    // The exit code must depend only on the hosts.
    if let Err(errors) = job.write_comment(&format!("### {title}\n\n{}", quote(&mask(&printed)))) {
        print_errors(&errors);
    }
    Ok(exit_code)
}

/// Applies the plan in this process, so that it gets each signal of a cancelled job exactly once. A
/// second SIGTERM would skip the check for a lockout.
fn apply(job: &JobOptions, deployment: &Deployment) -> CommandResult {
    // A saved plan stores all that is deployed, except for extra variables.
    let mut words = [vec!["engine", "apply", "--yes"], deployment.extra_vars()].concat();
    let plan = job.plan.to_string_lossy();
    words.extend(job.arguments.iter().map(String::as_str).chain([&*plan]));
    let cli = Cli::try_parse_from(words).map_err(|error| {
        vec![Diagnostic::input("invalid arguments for `engine apply`").note(error.to_string())]
    })?;
    let Command::Apply(command) = cli.command else { unreachable!("the words name this command") };
    command.run()
}

fn title(exit_code: u8, document: Option<&PlanDocument>) -> String {
    let cause = match (exit_code, document) {
        (EXIT_DONE, Some(PlanDocument { command, .. })) => {
            let playbooks = command.playbooks.iter().map(|path| code(&path.to_string_lossy()));
            let mut words = Vec::from_iter(playbooks);
            words.extend((!command.inventory.is_empty()).then(|| "to".to_owned()));
            words.extend(command.inventory.iter().map(|source| code(source)));
            return format!("Applied {}", words.join(" "));
        }
        (EXIT_FAILED, _) => "a task failed",
        (EXIT_UNREACHABLE, _) => "a host was unreachable or locked",
        (EXIT_STALE, _) => "the plan is stale",
        (EXIT_REJECTED, _) => "a rule refused a change",
        _ => return format!("The apply ended with exit code {exit_code}"),
    };
    format!("Not fully applied: {cause}")
}

/// Hides the values of environment variables. A forge masks the job's secrets in logs, but not in comments.
fn mask(text: &str) -> String {
    let mut is_hidden = vec![false; text.len()];
    for (name, value) in std::env::vars_os() {
        let (name, value) = (name.to_string_lossy(), value.to_string_lossy());
        let is_public = PUBLIC_NAMES.contains(&&*name)
            || PUBLIC_PREFIXES.iter().any(|prefix| name.starts_with(prefix));
        if is_public && !SECRET_WORDS.iter().any(|word| name.contains(word)) {
            continue;
        }
        for line in value.split(['\r', '\n']).filter(|line| line.len() >= MIN_MASKED_BYTES) {
            for (start, _) in text.match_indices(line) {
                is_hidden[start..start + line.len()].fill(true);
            }
        }
    }
    let mut masked = String::new();
    for (index, character) in text.char_indices() {
        if !is_hidden[index] {
            masked.push(character);
        } else if index == 0 || !is_hidden[index - 1] {
            masked.push_str("***");
        }
    }
    masked
}

/// Returns the end of a text as indented code, which no line can close.
fn quote(text: &str) -> String {
    let start = text.ceil_char_boundary(text.len().saturating_sub(MAX_OUTPUT_BYTES));
    let indent = |line: &str| format!("    {}\n", line.replace(['\0', '\r'], ""));
    let lines: Vec<String> = text[start..].lines().map(indent).collect();
    let (earlier, last) = lines.split_at(lines.len().saturating_sub(VISIBLE_LINES));
    if earlier.is_empty() {
        return last.concat();
    }
    let (earlier, last) = (earlier.concat(), last.concat());
    format!("<details><summary>Earlier output</summary>\n\n{earlier}\n</details>\n\n{last}")
}
