//! `engine history`: shows past applies on each host.

use super::options::{RecordOptions, new_reading_run};
use crate::cli::exit::CommandResult;
use crate::cli::setup::options::TextOrJson;
use crate::cli::setup::runtime::runtime;
use host::ledger::Commit;
use indexmap::IndexMap;
use language::diagnostic::{EXIT_DONE, EXIT_FAILED, EXIT_UNREACHABLE, Kind, render_all};
use protocol::ledger::{HostRun, Run};
use report::live::ProgressDisplay;
use report::plan::text;
use run::apply::UserLedger;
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
        let ledgers = runtime()?.block_on(async {
            let ledgers = run.read_ledgers(&hosts).await;
            run.remotes.close().await;
            ledgers
        });
        let (mut histories, mut errors) = (Vec::new(), Vec::new());
        let mut is_incomplete = false;
        for (host, user_ledgers) in ledgers {
            match user_ledgers {
                Ok(ledgers) => {
                    is_incomplete |= ledgers.is_incomplete();
                    // An empty history would claim that nothing was applied.
                    if !ledgers.is_incomplete() || !runs_on_host(&host, &ledgers.users).is_empty() {
                        histories.push((host, ledgers.users));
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

/// Returns the runs that targeted a host, in order. A
/// run can appear in several users' ledgers and is returned once.
fn runs_on_host<'a>(host: &str, user_ledgers: &'a [UserLedger]) -> Vec<(&'a Run, &'a HostRun)> {
    let all = user_ledgers.iter().flat_map(|user_ledgers| &user_ledgers.content.ledger.runs);
    let mut runs: Vec<_> = all
        .filter_map(|run| Some((run, run.hosts.iter().find(|host_run| host_run.host == host)?)))
        .collect();
    let generations = user_ledgers.iter().flat_map(|ledger| &ledger.summary.part.generations);
    let numbers: std::collections::HashMap<&String, u64> =
        generations.map(|generation| (&generation.id, generation.number)).collect();
    runs.sort_by_key(|(run, _)| numbers.get(&run.id));
    let mut seen = std::collections::HashSet::new();
    runs.retain(|(run, _)| seen.insert(&run.id));
    runs
}

/// Returns the git commit that a run applied, according to a host's records.
fn commit_of<'a>(run: &Run, ledgers: &'a [UserLedger]) -> Option<&'a Commit> {
    ledgers.iter().find_map(|ledger| ledger.summary.commits.get(&run.id))
}

/// Returns true if a host's records mark this run as an undo.
fn is_undo(run: &Run, ledgers: &[UserLedger]) -> bool {
    ledgers.iter().any(|ledger| ledger.summary.undos.contains(&run.id))
}

fn is_destroy(run: &Run, ledgers: &[UserLedger]) -> bool {
    let mut generations = ledgers.iter().flat_map(|ledger| &ledger.summary.part.generations);
    generations.any(|generation| generation.id == run.id && generation.is_destroy)
}

/// Formats the history of hosts as text, grouping hosts with the same runs. `lists_tasks` adds
/// what each run has changed.
fn format_history(
    histories: &[(String, Vec<UserLedger>)],
    paint: Paint,
    lists_tasks: bool,
) -> String {
    let mut groups: IndexMap<String, Vec<&str>> = IndexMap::new();
    for (host, user_ledgers) in histories {
        groups
            .entry(format_host_runs(host, user_ledgers, paint, lists_tasks))
            .or_default()
            .push(host);
    }
    groups.iter().fold(String::new(), |out, (runs, hosts)| {
        format!("{out}{}\n{runs}", paint.bold(&text::format_hosts(hosts)))
    })
}

/// Returns the tasks with which a run has changed one user's resources, and those resources.
fn changes_of(run: &Run, host: &str, ledger: &UserLedger) -> Vec<(String, String)> {
    let Some(changes) = ledger.summary.changes.get(&run.id) else {
        // An earlier release recorded only the last run that changed or first declared each task.
        let tasks = ledger.content.ledger.tasks.iter();
        let describe = |task: &protocol::ledger::Task| {
            let labels = task.resources.iter().map(|it| format!("{} {}", it.kind, it.name));
            (format!("{}, changed or adopted", task.name), labels.collect::<Vec<_>>().join(", "))
        };
        return tasks
            .filter(|task| task.set == run.id && task.host == host)
            .map(describe)
            .collect();
    };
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
fn format_host_runs(
    host: &str,
    user_ledgers: &[UserLedger],
    paint: Paint,
    lists_tasks: bool,
) -> String {
    let mut out = String::new();
    let rows = runs_on_host(host, user_ledgers);
    let width = rows.iter().map(|(run, _)| run.project.len()).max().unwrap_or(0);
    for (run, host_run) in &rows {
        let changed = if host_run.changed > 0 {
            format!(" ({})", paint.yellow(&format!("{} changed", host_run.changed)))
        } else {
            String::new()
        };
        let mut count_labels = vec![format!("{} ok{changed}", host_run.ok)];
        count_labels.extend(
            (host_run.failed > 0).then(|| paint.red(&format!("{} failed", host_run.failed))),
        );
        if is_undo(run, user_ledgers) {
            count_labels.push("undo".to_owned());
        } else if is_destroy(run, user_ledgers) {
            count_labels.push("destroy".to_owned());
        } else if !host_run.complete && host_run.failed == 0 {
            // A failure already implies that the run was incomplete.
            count_labels.push(paint.dim("partial"));
        }
        let commit = commit_of(run, user_ledgers)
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
        let changes = user_ledgers.iter().filter(|_| lists_tasks);
        for (task, resources) in changes.flat_map(|ledger| changes_of(run, host, ledger)) {
            let task = paint.dim(&format!("# {}", escape_single_line(&task)));
            let _ = writeln!(out, "      {}  {task}", escape_single_line(&resources));
        }
    }
    if rows.is_empty() {
        let _ = writeln!(out, "  {}", paint.dim("nothing was applied"));
    }
    out
}

fn history_json(
    histories: &[(String, Vec<UserLedger>)],
) -> serde_json::Map<String, serde_json::Value> {
    let host_json = |(host, user_ledgers): &(String, Vec<UserLedger>)| {
        let runs = runs_on_host(host, user_ledgers).into_iter().map(|(run, host_run)| {
            let commit = commit_of(run, user_ledgers);
            serde_json::json!({
                "id": run.id, "project": run.project, "by": run.by, "began": run.began, "ended": run.ended,
                "ok": host_run.ok, "changed": host_run.changed, "failed": host_run.failed, "complete": host_run.complete,
                "commit": commit.map(|commit| &commit.id), "dirty": commit.and_then(|commit| commit.dirty),
                "undo": is_undo(run, user_ledgers),
                "destroy": is_destroy(run, user_ledgers),
            })
        });
        (host.clone(), serde_json::Value::from(runs.collect::<Vec<_>>()))
    };
    histories.iter().map(host_json).collect()
}
