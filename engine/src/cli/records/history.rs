//! `engine history`: shows past applies on each host.

use crate::cli::exit::Done;
use crate::cli::setup::options::{ConnectionOptions, InventoryOptions};
use crate::cli::setup::session::{Session, runtime};
use host::ledger::Commit;
use indexmap::IndexMap;
use language::diagnostic::{EXIT_DONE, EXIT_FAILED, EXIT_UNREACHABLE, Kind, render_all};
use protocol::ledger::{HostRun, Run};
use report::live::Live;
use report::plan::text;
use run::apply::UserLedger;
use std::fmt::Write;
use std::sync::Arc;
use terminal::legible::line;
use terminal::output::{print, print_json, tell};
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
    /// Print the output as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten, next_help_heading = "Inventory and vault options")]
    hosts: InventoryOptions,
    #[command(flatten, next_help_heading = "Connection options")]
    connection: ConnectionOptions,
}

impl History {
    pub(in crate::cli) fn run(&self) -> Done {
        let session = Session::without_playbook(&self.hosts, &self.connection)?;
        let hosts = session.some_selected(&self.pattern)?;
        let run = session.run(false, Arc::new(Live::new(session.verbosity, true)))?;
        let ledgers = runtime()?.block_on(async {
            let ledgers = run.read_ledgers(&hosts).await;
            run.remotes.close().await;
            ledgers
        });
        let (mut known, mut errors) = (Vec::new(), Vec::new());
        for (host, kept) in ledgers {
            match kept {
                Ok(kept) => known.push((host, kept.users)),
                Err(error) => errors.push(*error),
            }
        }
        if self.json {
            print_json(&json(&known))
        } else {
            print(&text(&known, Paint::stdout(), session.verbosity > 0))
        }
        tell(&render_all(&errors, Paint::stderr().colour));
        Ok(match errors.iter().map(|error| error.kind).collect::<Vec<_>>().as_slice() {
            [] => EXIT_DONE,
            kinds if kinds.iter().all(|kind| *kind == Kind::Failed) => EXIT_FAILED,
            _ => EXIT_UNREACHABLE,
        })
    }
}

/// Returns the runs that targeted a host, in order, excluding those that only delegated to it. A
/// run can appear in several users' ledgers and is returned once.
fn runs<'a>(host: &str, kept: &'a [UserLedger]) -> Vec<(&'a Run, &'a HostRun)> {
    let all = kept.iter().flat_map(|kept| &kept.content.ledger.runs);
    let mut runs: Vec<_> =
        all.filter_map(|run| Some((run, run.hosts.iter().find(|own| own.host == host)?))).collect();
    // The sort is stable, so runs in the same second keep their ledger order. IDs cannot break ties
    // because they end with a process ID.
    runs.sort_by_key(|(run, _)| &run.began);
    let mut seen = std::collections::HashSet::new();
    runs.retain(|(run, _)| seen.insert(&run.id));
    runs
}

fn commit_of<'a>(run: &Run, ledgers: &'a [UserLedger]) -> Option<&'a Commit> {
    ledgers.iter().find_map(|ledger| ledger.summary.commits.get(&run.id))
}

/// Formats the history of hosts as text, grouping hosts with the same runs. `all` adds the tasks
/// that each run last applied.
fn text(known: &[(String, Vec<UserLedger>)], paint: Paint, all: bool) -> String {
    let mut groups: IndexMap<String, Vec<&str>> = IndexMap::new();
    for (host, kept) in known {
        groups.entry(of_host(host, kept, paint, all)).or_default().push(host);
    }
    groups.iter().fold(String::new(), |out, (runs, hosts)| {
        format!("{out}{}\n{runs}", paint.bold(&text::names(hosts)))
    })
}

/// Formats a host's runs, one line each. `all` adds below each run the resources and tasks that it
/// was the last to apply.
fn of_host(host: &str, kept: &[UserLedger], paint: Paint, all: bool) -> String {
    let mut out = String::new();
    let rows = runs(host, kept);
    let width = rows.iter().map(|(run, _)| run.project.len()).max().unwrap_or(0);
    for (run, own) in &rows {
        let changed = if own.changed > 0 {
            format!(" ({})", paint.yellow(&format!("{} changed", own.changed)))
        } else {
            String::new()
        };
        let mut count_labels = vec![format!("{} ok{changed}", own.ok)];
        count_labels.extend((own.failed > 0).then(|| paint.red(&format!("{} failed", own.failed))));
        // A failure already implies that the run was incomplete.
        count_labels.extend((!own.complete && own.failed == 0).then(|| paint.dim("in part")));
        let commit = commit_of(run, kept)
            .map(|commit| format!("  commit {}", line(&commit.to_string())))
            .unwrap_or_default();
        let _ = writeln!(
            out,
            "  {}  {:width$}  {}  {}{commit}",
            line(&run.began),
            line(&run.project),
            line(&run.by),
            count_labels.join(", ")
        );
        let tasks = kept
            .iter()
            .flat_map(|kept| &kept.content.ledger.tasks)
            .filter(|task| all && task.set == run.id && task.host == host);
        for task in tasks {
            let resources: Vec<String> = task
                .resources
                .iter()
                .map(|resource| format!("{} {}", resource.kind, resource.name))
                .collect();
            let _ = writeln!(
                out,
                "      {}  {}",
                line(&resources.join(", ")),
                paint.dim(&format!("# {}", line(&task.name)))
            );
        }
    }
    if rows.is_empty() {
        let _ = writeln!(out, "  {}", paint.dim("nothing was applied"));
    }
    out
}

fn json(known: &[(String, Vec<UserLedger>)]) -> serde_json::Map<String, serde_json::Value> {
    let of_host = |(host, kept): &(String, Vec<UserLedger>)| {
        let runs = runs(host, kept).into_iter().map(|(run, own)| {
            let commit = commit_of(run, kept);
            serde_json::json!({
                "id": run.id, "project": run.project, "by": run.by, "began": run.began, "ended": run.ended,
                "ok": own.ok, "changed": own.changed, "failed": own.failed, "complete": own.complete,
                "commit": commit.map(|commit| &commit.id), "dirty": commit.and_then(|commit| commit.dirty),
            })
        });
        (host.clone(), serde_json::Value::from(runs.collect::<Vec<_>>()))
    };
    known.iter().map(of_host).collect()
}
