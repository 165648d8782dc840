//! The child process that evaluates one revision, or surveys both, in the sandbox.

use super::request::{EvaluationRequest, ProjectSummary};
use super::sandbox;
use super::workspace::write_summary;
use crate::cli::exit::CommandResult;
use crate::cli::rules::InventoryRules;
use crate::cli::setup::runtime::runtime;
use crate::cli::setup::session::Session;
use inventory::{PLACEHOLDER_SOURCE, SubstituteHosts};
use language::diagnostic::{Diagnostic, EXIT_DONE, Kind};
use language::locks::lock;
use language::offline;
use plan::event::{Event, Observer};
use protocol::value::Value;
use run::declarations::{Collector, Snapshot};
use std::collections::HashSet;
use std::fs::File;
use std::io;
use std::os::fd::AsFd;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use terminal::output::eprint;

/// Prints each warning once, and notes whether a play has started.
#[derive(Default)]
struct RunObserver {
    /// False for discovered playbooks, whose many warnings the user has not asked for.
    prints_warnings: bool,
    printed: Mutex<HashSet<String>>,
    has_plays: AtomicBool,
}

impl Observer for RunObserver {
    fn observe(&self, event: &Event) {
        if matches!(event, Event::PlayStarted { .. }) {
            self.has_plays.store(true, Ordering::Relaxed);
        }
        if let Event::Warning { text, problem: Some(problem) } = event {
            offline::record_warning(problem);
            if self.prints_warnings && lock(&self.printed).insert(text.clone()) {
                eprint(&problem.render_warning(false));
            }
        }
    }

    /// Returns false, because the return values of tasks are not needed.
    fn needs_return_values(&self) -> bool {
        false
    }
}

fn pipe_error(error: impl Into<io::Error>) -> Vec<Diagnostic> {
    let summary = "cannot exchange data with the process that compares the revisions";
    vec![Diagnostic::new(Kind::System, summary).note(error.into().to_string())]
}

/// Reads an [`EvaluationRequest`] from standard input, evaluates the project in the working
/// directory, and writes the declarations and a [`ProjectSummary`] to standard output.
pub(in crate::cli) fn evaluate() -> CommandResult {
    let mut request: EvaluationRequest =
        serde_json::from_reader(io::stdin().lock()).map_err(pipe_error)?;
    let mut out = File::from(io::stdout().as_fd().try_clone_to_owned().map_err(pipe_error)?);
    let declarations = out.try_clone().map_err(pipe_error)?;
    let mut snapshot = request.snapshot.as_deref().map(Snapshot::read).transpose()?;
    sandbox::enter(&request.readable, request.is_trusted)?;
    if let Some(survey) = &request.survey {
        write_summary(&mut out, &survey.survey()).map_err(pipe_error)?;
        return Ok(EXIT_DONE);
    }
    language::collections::bundled::set_bundled_collection_paths(
        request.bundled_collections.clone(),
    );
    offline::set_checkout(request.checkout.0.clone(), request.checkout.1.clone());

    let mut stand_ins = SubstituteHosts::default();
    stand_ins.groups.clone_from(&request.group_names);
    for (name, source, groups) in snapshot.iter().flat_map(Snapshot::hosts) {
        stand_ins.recorded.push((name.to_owned(), source.to_owned(), groups.to_vec()));
    }
    stand_ins.stand_for_role_callers = !request.own_roles.is_empty();
    stand_ins.install();
    offline::set_own_roles(std::mem::take(&mut request.own_roles));
    offline::set_idle_roles(std::mem::take(&mut request.idle_roles));
    if request.assumes_variables {
        offline::assume_project_variables();
    }
    let changed_variables = std::mem::take(&mut request.changed_variables);
    offline::set_changed_variables(changed_variables.names.iter().cloned().collect());
    let targets = std::mem::take(&mut request.targets);
    let typical_facts = request.typical_facts.as_ref().map(Value::from_json);
    let reads_only_inventory = request.reads_only_inventory;
    let (hosts, playbook, connection) = request.into_options();
    if reads_only_inventory {
        let mut summary = summarize(&Session::without_playbook(&hosts, &connection)?);
        // The variables beside the playbooks are missing from these.
        summary.protections.clear();
        summary.findings = offline::findings();
        write_summary(&mut out, &summary).map_err(pipe_error)?;
        return Ok(EXIT_DONE);
    }
    let session = Session::open(&hosts, &playbook, &connection, false)?;
    let mut summary = summarize(&session);
    if let Some(facts) = typical_facts.as_ref().and_then(Value::as_map) {
        let snapshot = snapshot.insert(Snapshot::empty());
        for host in session.inventory_and_limit().0.hosts.keys() {
            snapshot.import_facts(host.clone(), facts, u64::MAX, &|_| false);
        }
    }
    let collector =
        Arc::new(Collector::new(Box::new(declarations), snapshot).watching(changed_variables));
    let observer =
        Arc::new(RunObserver { prints_warnings: targets.is_empty(), ..RunObserver::default() });
    let runtime = runtime()?;
    let mut evaluate = |mut session: Session| -> Result<_, Vec<Diagnostic>> {
        let run = session.new_offline_run(collector.clone(), observer.clone())?;
        if let Err(errors) = runtime.block_on(run.run_playbooks(&session.playbooks)) {
            errors.into_iter().for_each(offline::record_mistake);
            summary.stopped.extend(session.playbooks);
        }
        Ok(run.unmatched_start_at_error())
    };
    for target in &targets {
        let mut session = session.clone();
        session.playbooks = vec![target.playbook.clone()];
        if let Some(affected) = target.hosts.as_ref().filter(|_| hosts.limit.is_none()) {
            session.limit_to(affected);
        }
        evaluate(session)?;
    }
    if targets.is_empty()
        && let Some(error) = evaluate(session)?
    {
        return Err(vec![error]);
    }
    collector.finish().map_err(pipe_error)?;
    summary.findings = offline::findings();
    summary.has_plays = observer.has_plays.load(Ordering::Relaxed);
    write_summary(&mut out, &summary).map_err(pipe_error)?;
    Ok(EXIT_DONE)
}

/// Returns a revision's inventory sources, playbooks, groups and protected resources.
fn summarize(session: &Session) -> ProjectSummary {
    let (inventory, _) = session.inventory_and_limit();
    inventory.warnings.iter().for_each(offline::record_warning);
    // Playbooks in the same directory have the same variable files.
    let (mut playbooks, mut directories) = (session.playbooks.clone(), HashSet::new());
    playbooks.retain(|path| directories.insert(path.with_file_name("")));
    let mut rules = InventoryRules::new(inventory, &playbooks);
    let protection = |host: &String| match rules.for_host(host) {
        Ok(host_rules) => Some((host.clone(), Ok(host_rules.protection))),
        Err(errors) => errors.into_iter().next().map(|error| (host.clone(), Err(error.summary))),
    };
    let groups = inventory.groups.keys().filter(|group| *group != "all");
    let is_placeholder =
        |name: &String| inventory.hosts[name].vars.contains_key(PLACEHOLDER_SOURCE);
    let (placeholders, hosts) = inventory.hosts.keys().cloned().partition(is_placeholder);
    ProjectSummary {
        placeholders,
        hosts: Some(hosts),
        sources: session.inventory_sources.clone(),
        playbooks: session.playbooks.clone(),
        groups: groups.map(|group| (group.clone(), inventory.hosts_of(group))).collect(),
        protections: inventory.hosts.keys().filter_map(protection).collect(),
        ..ProjectSummary::default()
    }
}
