//! Decides the removals of an apply that shows no plan, before its first change.

use crate::cli::setup::runtime::runtime;
use crate::cli::setup::session::Session;
use language::diagnostic::Diagnostic;
use plan::event::Observers;
use std::sync::Arc;

/// Plans the session silently, and makes its apply remove what that plan has approved.
///
/// # Errors
/// The checkout is outdated, or a host exceeds a limit. An apply that revokes access continues in the
/// latter case, and reports the refusal at its end.
pub(super) fn decide(session: &mut Session) -> Result<(), Vec<Diagnostic>> {
    let run = session.new_plan_run(Arc::new(Observers(Vec::new())))?;
    runtime()?.block_on(async {
        // The apply reports an error in its own words, after the tasks that precede it.
        if run.run_playbooks(&session.playbooks).await.is_ok() {
            run.reconcile_ledgers().await;
            run.prune().await;
        }
        run.remotes.close().await;
    });
    let decision = run.take_prune_decision();
    let mut refusals = Vec::from_iter(decision.outdated_checkout.clone());
    if !refusals.is_empty() || !decision.revokes_access {
        refusals.extend(decision.refusals.iter().cloned());
    }
    if let Some(last) = refusals.last_mut() {
        last.notes.push("nothing was changed".into());
        return Err(refusals);
    }
    session.set_prune_decision(decision);
    Ok(())
}
