//! The child process that evaluates one revision in the sandbox.

use super::request::{EvaluationRequest, ProjectSummary};
use super::sandbox;
use crate::cli::exit::CommandResult;
use crate::cli::rules::InventoryRules;
use crate::cli::setup::session::{Session, runtime};
use inventory::SubstituteHosts;
use language::diagnostic::{Diagnostic, EXIT_DONE, Kind};
use language::locks::lock;
use plan::event::{Event, Observer};
use run::declarations::{Collector, Snapshot};
use std::collections::HashSet;
use std::fs::File;
use std::io::{self, Write};
use std::os::fd::AsFd;
use std::sync::{Arc, Mutex};
use terminal::output::eprint;

/// Prints each warning once, and ignores all other events.
#[derive(Default)]
struct WarningPrinter(Mutex<HashSet<String>>);

impl Observer for WarningPrinter {
    fn observe(&self, event: &Event) {
        if let Event::Warning { text, problem: Some(problem) } = event
            && lock(&self.0).insert(text.clone())
        {
            eprint(&problem.render_warning(false));
        }
    }

    /// Returns false, because the return values of tasks are not needed.
    fn is_curious(&self) -> bool {
        false
    }
}

fn pipe_error(error: impl Into<io::Error>) -> Vec<Diagnostic> {
    let summary = "cannot exchange data with the process that compares the revisions";
    vec![Diagnostic::new(Kind::System, summary).note(error.into().to_string())]
}

/// Reads an [`EvaluationRequest`] from standard input, evaluates the project in the working
/// directory, and writes a [`ProjectSummary`] and the declarations to standard output.
pub(in crate::cli) fn evaluate() -> CommandResult {
    let request: EvaluationRequest =
        serde_json::from_reader(io::stdin().lock()).map_err(pipe_error)?;
    let mut out = File::from(io::stdout().as_fd().try_clone_to_owned().map_err(pipe_error)?);
    let snapshot = request.snapshot.as_deref().map(Snapshot::read).transpose()?;
    sandbox::enter(&request.readable)?;

    let mut stand_ins = SubstituteHosts::default();
    stand_ins.groups.clone_from(&request.group_names);
    for (name, source, groups) in snapshot.iter().flat_map(Snapshot::hosts) {
        stand_ins.recorded.push((name.to_owned(), source.to_owned(), groups.to_vec()));
    }
    stand_ins.install();
    let (hosts, playbook, connection) = request.into_options();
    let mut session = Session::open(&hosts, &playbook, &connection, false)?;
    let summary = serde_json::to_string(&summarize(&session)).map_err(pipe_error)?;
    out.write_all(format!("{summary}\n").as_bytes()).map_err(pipe_error)?;
    let collector = Arc::new(Collector::new(Box::new(out), snapshot));
    let run = session.new_offline_run(collector.clone(), Arc::new(WarningPrinter::default()))?;
    runtime()?.block_on(run.run_playbooks(&session.playbooks))?;
    if let Some(error) = run.unmatched_start_at_error() {
        return Err(vec![error]);
    }
    collector.finish().map_err(pipe_error)?;
    Ok(EXIT_DONE)
}

/// Returns a revision's inventory sources, playbooks, groups and protected resources.
fn summarize(session: &Session) -> ProjectSummary {
    let (inventory, _) = session.inventory_and_limit();
    let mut rules = InventoryRules::for_session(session);
    let protection = |host: &String| match rules.for_host(host) {
        Ok(host_rules) => {
            (!host_rules.protection.is_empty()).then(|| (host.clone(), Ok(host_rules.protection)))
        }
        Err(errors) => errors.into_iter().next().map(|error| (host.clone(), Err(error.summary))),
    };
    let groups = inventory.groups.keys().filter(|group| *group != "all");
    ProjectSummary {
        sources: session.inventory_sources.clone(),
        playbooks: session.playbooks.clone(),
        groups: groups.map(|group| (group.clone(), inventory.hosts_of(group))).collect(),
        protections: inventory.hosts.keys().filter_map(protection).collect(),
    }
}
