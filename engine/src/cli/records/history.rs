//! `engine history`: shows past applies on each host.

use super::options::{RecordOptions, new_reading_run};
use crate::cli::exit::CommandResult;
use crate::cli::setup::options::TextOrJson;
use crate::cli::setup::runtime::runtime;
use host::ledger::{PastRun, RunChanges};
use indexmap::IndexMap;
use language::diagnostic::{EXIT_DONE, EXIT_FAILED, EXIT_UNREACHABLE, Kind, render_all};
use report::live::ProgressDisplay;
use report::plan::text;
use std::fmt::Write;
use std::sync::Arc;
use terminal::escape::escape_single_line;
use terminal::output::{eprint, print, print_json};
use terminal::paint::Paint;

/// Show past runs on each host, with their time and user.
///
/// For each project, a host records the last 100 runs that changed something, failed, or applied a
/// new commit. The history shows each run's project, its numbers of changed and failed tasks,
/// whether it applied the whole project (no limit, no tags and no failures), and its git commit.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct History {
    /// Host pattern, such as `web` or `web:&production`
    #[arg(value_name = "PATTERN", default_value = "all")]
    pattern: String,
    #[command(flatten)]
    format: TextOrJson,
    #[command(flatten)]
    records: RecordOptions,
}

impl History {
    pub(in crate::cli) fn run(&self) -> CommandResult {
        let session = self.records.open_session()?;
        let hosts = session.require_selected_hosts(&self.pattern)?;
        let run =
            new_reading_run(&session, Arc::new(ProgressDisplay::new(session.verbosity, true)))?;
        let results = runtime()?.block_on(async {
            let results = run.read_histories(&hosts).await;
            run.remotes.close().await;
            results
        });
        let (mut histories, mut errors) = (Vec::new(), Vec::new());
        let mut is_incomplete = false;
        for (host, result) in hosts.into_iter().zip(results) {
            match result {
                Ok(history) => {
                    is_incomplete |= history.is_incomplete;
                    // An empty history would claim that nothing was applied.
                    if !history.is_incomplete || !history.runs.is_empty() {
                        histories.push((host, history.runs));
                    }
                }
                Err(error) => errors.push(*error),
            }
        }
        if self.format.is_json() {
            print_json(&history_json(&histories))
        } else {
            print(&format_history(&histories, Paint::stdout(), session.verbosity > 0))
        }
        eprint(&render_all(&errors, Paint::stderr().colour));
        Ok(match errors.iter().map(|error| error.kind).collect::<Vec<_>>().as_slice() {
            [] if !is_incomplete => EXIT_DONE,
            kinds if kinds.contains(&Kind::Unreachable) => EXIT_UNREACHABLE,
            _ => EXIT_FAILED,
        })
    }
}

/// Formats the history of hosts as text, grouping hosts with the same runs. `lists_tasks` adds
/// what each run has changed.
fn format_history(histories: &[(String, Vec<PastRun>)], paint: Paint, lists_tasks: bool) -> String {
    let mut groups: IndexMap<String, Vec<&str>> = IndexMap::new();
    for (host, runs) in histories {
        groups.entry(format_host_runs(runs, paint, lists_tasks)).or_default().push(host);
    }
    groups.iter().fold(String::new(), |out, (runs, hosts)| {
        format!("{out}{}\n{runs}", paint.bold(&text::format_hosts(hosts)))
    })
}

/// Returns the tasks with which a run has changed resources, and those resources.
fn describe_changes(changes: &RunChanges) -> Vec<(String, String)> {
    let describe = |(task, labels, omitted): &(String, Vec<String>, usize)| {
        let listed =
            if labels.is_empty() { "no tracked resource".into() } else { labels.join(", ") };
        (task.clone(), if *omitted > 0 { format!("{listed} and {omitted} more") } else { listed })
    };
    let omitted = (changes.omitted_tasks > 0)
        .then(|| (format!("{} more tasks", changes.omitted_tasks), "…".to_owned()));
    changes.tasks.iter().map(describe).chain(omitted).collect()
}

/// Formats a host's runs, one line each. `lists_tasks` adds below each run what it has changed.
fn format_host_runs(runs: &[PastRun], paint: Paint, lists_tasks: bool) -> String {
    let mut out = String::new();
    let width = runs.iter().map(|past| past.run.project.len()).max().unwrap_or(0);
    for PastRun { run, result: host_run, commit, is_undo, is_destroy, changes } in runs {
        let changed = if host_run.changed > 0 {
            format!(" ({})", paint.yellow(&format!("{} changed", host_run.changed)))
        } else {
            String::new()
        };
        let mut count_labels = vec![format!("{} ok{changed}", host_run.ok)];
        count_labels.extend(
            (host_run.failed > 0).then(|| paint.red(&format!("{} failed", host_run.failed))),
        );
        if *is_undo {
            count_labels.push("undo".to_owned());
        } else if *is_destroy {
            count_labels.push("destroy".to_owned());
        } else if host_run.limited {
            count_labels.push(paint.dim("with --limit"));
        } else if !host_run.complete && host_run.failed == 0 {
            // A failure already implies that the run was incomplete.
            count_labels.push(paint.dim("partial"));
        }
        let commit = commit
            .as_ref()
            .map(|commit| format!("  commit {}", escape_single_line(&commit.to_string())))
            .unwrap_or_default();
        let _ = writeln!(
            out,
            "  {}  {:width$}  {}  {}{commit}",
            escape_single_line(&run.began),
            escape_single_line(&run.project),
            escape_single_line(&run.by),
            count_labels.join(", ")
        );
        for (task, resources) in describe_changes(changes).into_iter().filter(|_| lists_tasks) {
            let task = paint.dim(&format!("# {}", escape_single_line(&task)));
            let _ = writeln!(out, "      {}  {task}", escape_single_line(&resources));
        }
    }
    if runs.is_empty() {
        let _ = writeln!(out, "  {}", paint.dim("nothing was applied"));
    }
    out
}

fn history_json(
    histories: &[(String, Vec<PastRun>)],
) -> serde_json::Map<String, serde_json::Value> {
    let host_json = |(host, runs): &(String, Vec<PastRun>)| {
        let runs = runs.iter().map(|past| {
            let (run, host_run, commit) = (&past.run, &past.result, past.commit.as_ref());
            serde_json::json!({
                "id": run.id, "project": run.project, "by": run.by, "began": run.began, "ended": run.ended,
                "ok": host_run.ok, "changed": host_run.changed, "failed": host_run.failed, "complete": host_run.complete,
                "commit": commit.map(|commit| &commit.id), "dirty": commit.and_then(|commit| commit.dirty),
                "undo": past.is_undo,
                "destroy": past.is_destroy,
            })
        });
        (host.clone(), serde_json::Value::from(runs.collect::<Vec<_>>()))
    };
    histories.iter().map(host_json).collect()
}
