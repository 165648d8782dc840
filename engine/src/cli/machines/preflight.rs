//! Finds the errors of an apply that need no running machine, before images are fetched and
//! machines are changed.

use crate::cli::setup::runtime::runtime;
use crate::cli::setup::session::Session;
use language::diagnostic::{Diagnostic, Kind};
use machines::Plan;
use run::declarations::Collector;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Fails if the session's playbooks cannot succeed on the machines that these plans boot.
pub(super) fn check(session: &Session, plans: &[Plan<'_>]) -> Result<(), Vec<Diagnostic>> {
    if !plans.iter().any(Plan::boots_machines) {
        return Ok(());
    }
    let collector = Arc::new(Collector::for_preflight());
    let run = session.new_preflight_run(collector.clone())?;
    let outcome = runtime()?.block_on(run.run_playbooks(&session.playbooks));
    let found = collector.take_preflight();
    let mut errors = found.failures();
    if session.has_fact_cache() {
        // An offline run does not read the cache.
        errors.retain(|error| error.kind != Kind::Undefined);
    }
    match outcome {
        Err(unsure) if found.has_barrier() => {
            tracing::debug!(count = unsure.len(), "an earlier task may resolve these errors");
        }
        outcome => errors.extend(outcome.err().unwrap_or_default()),
    }
    let mut architectures = BTreeSet::new();
    for machine in plans.iter().flat_map(Plan::booted_machines) {
        if found.needs_agent(&machine.name) && architectures.insert(machine.arch()) {
            let uname = format!("Linux {}", machine.arch());
            errors.extend(session.remotes.require_agent(&machine.name, &uname).err().map(|e| *e));
        }
    }
    let Some(last) = errors.last_mut() else { return Ok(()) };
    last.notes.push("no machine was changed".to_owned());
    last.hints.push("to start the machines anyway, run `engine machines up`".to_owned());
    Err(errors)
}
