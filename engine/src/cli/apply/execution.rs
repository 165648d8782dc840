//! Runs an apply, a destroy or an undo that has been approved.

use super::signals::handle_signals;
use super::summary::{print_summary, report_allowance_uses, report_deviations, write_html_report};
use super::{Apply, Approval, ApprovedPlan};
use crate::cli::ansible::callbacks::host_patterns;
use crate::cli::exit::CommandResult;
use crate::cli::plan::run_exit_code;
use crate::cli::setup::runtime::runtime;
use crate::cli::setup::session::Session;
use crate::cli::{confirm, rules};
use language::diagnostic::{Diagnostic, EXIT_DONE, EXIT_INTERRUPTED, EXIT_PENDING, EXIT_STALE};
use plan::Recorder;
use plan::compare::Guard;
use plan::event::{Observer, Observers};
use plan::unreported::Rescue;
use report::live::ProgressDisplay;
use report::plan::html::Timeline;
use report::plan::{no_ops, text};
use run::apply::{HostExit, Run};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use terminal::output::{eprint, print};
use terminal::paint::Paint;

impl Apply {
    /// Runs the apply, prints its summary and returns the exit code. If there is a `reviewed` plan,
    /// only its changes are made. The `stale` hosts are skipped.
    pub(super) fn apply_and_report(
        &self,
        session: &Session,
        reviewed: Option<ApprovedPlan>,
        stale: &[String],
    ) -> CommandResult {
        let recorder = Arc::new(Recorder::default());
        let progress = Arc::new(ProgressDisplay::for_apply(session.verbosity));
        let approval_and_fail_on =
            reviewed.as_ref().map(|reviewed| (reviewed.approval, reviewed.fail_on.clone()));
        let guard = reviewed.map(|reviewed| {
            let ApprovedPlan { plan, mut unreported, calls, approval: consent, fail_on } = reviewed;
            let has_unenforced_rule = fail_on.iter().any(|class| !class.is_enforced_by_hosts());
            let is_strict = session.is_strict() || has_unenforced_rule;
            if has_unenforced_rule {
                unreported.retain(|entry| entry.action.rescue != Some(Rescue::OfIdleBlock));
            }
            let is_interactive = consent == Approval::Confirmed;
            if consent != Approval::Saved {
                // These warnings were already shown with the plan.
                progress.skip_warnings(&plan.warnings);
            }
            let confirm =
                is_interactive.then(|| confirm::unplanned_change_prompt(progress.clone()));
            Arc::new(Guard::new(plan, unreported, calls, is_strict, confirm))
        });
        let profiler = self.profile.profiler(session.opened_at);
        let mut observers: Vec<Arc<dyn Observer>> = vec![recorder.clone(), progress.clone()];
        observers.extend(guard.clone().map(|guard| guard as Arc<dyn Observer>));
        observers.extend(profiler.clone().map(|profiler| profiler as Arc<dyn Observer>));
        let timeline = self.report.as_ref().map(|_| Arc::new(Timeline::start()));
        observers.extend(timeline.clone().map(|timeline| timeline as Arc<dyn Observer>));
        let (listeners, callback_guard) = session.callback_observer();
        let listeners = listeners.map(Arc::new);
        observers.extend(listeners.clone().map(|listeners| listeners as Arc<dyn Observer>));
        if guard.is_some() {
            language::files::pinned::pin();
        }
        let mut announced = session.clone();
        announced.set_run_id(language::locks::lock(&self.run_id).take());
        let run =
            announced.new_guarded_run(true, Arc::new(Observers(observers)), &callback_guard)?;
        if let Some(listeners) = &listeners {
            listeners.set_host_patterns(host_patterns(&run, &session.playbooks));
        }
        run.enable_host_locking();
        if run.is_destroy() || run.is_undo() {
            // A task's name describes what it created, not its removal.
            progress.list_changes();
        }
        if let Some((guard, (approval, fail_on))) = guard.as_ref().zip(approval_and_fail_on) {
            guard.attach_to(&run);
            run.forbid_change_classes(&fail_on);
            if approval == Approval::Unconfirmed {
                run.restrict_to_unreviewed_plan(guard.clone());
            } else {
                run.restrict_to_plan(guard.clone());
            }
        }
        stale.iter().for_each(|host| run.progress.remove_from_play(host, HostExit::Stale));
        let interrupted = Arc::new(AtomicBool::new(false));
        let runtime = runtime()?;
        let outcome = runtime.block_on(async {
            // Registering a handler makes SIGHUP harmless, so closing the terminal does not leave
            // hosts half changed.
            let _hangup = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::hangup());
            let shutdown_lock = Arc::new(tokio::sync::Mutex::new(()));
            let signal_handler = tokio::spawn(handle_signals(
                run.clone(),
                progress.clone(),
                interrupted.clone(),
                shutdown_lock.clone(),
            ));
            let outcome = run_apply(&run, &session.playbooks).await;
            let _finishing = shutdown_lock.lock().await;
            signal_handler.abort();
            outcome
        });
        progress.flush_pending_lines();
        if self.diff {
            print(&text::render_changes_only(&recorder.plan(), Paint::stdout()));
        }
        if let Some(unnecessary_tasks) = guard
            .as_ref()
            .and_then(|guard| no_ops::summary_line(guard.saved_plan(), &recorder.plan()))
        {
            eprint(&format!("{unnecessary_tasks}\n"));
        }
        guard.iter().for_each(|guard| report_allowance_uses(guard));
        if outcome.is_ok() || !run.progress.counts().is_empty() {
            print_summary(&run, &progress);
        }
        guard.iter().for_each(|guard| report_deviations(guard));
        if let Some((path, timeline)) = self.report.as_deref().zip(timeline) {
            write_html_report(path, session, &recorder.plan(), timeline.snapshot())?;
        }
        if let Some(listeners) = listeners {
            listeners.finish(
                &run.progress
                    .counts()
                    .into_iter()
                    .map(|(host, counts, _)| (host, counts))
                    .collect::<Vec<_>>(),
            );
        }
        self.profile.print_profile(profiler.as_deref(), &run)?;
        // A callback ends the run as an interruption does, without an undo.
        callback_guard.check()?;
        let may_undo = !run.is_undo() && !interrupted.load(Ordering::Relaxed);
        if let Some(hosts) = self.undo_on_failure.filter(|_| may_undo) {
            hosts.revert(self, session, &run, outcome.is_err());
        }
        rules::report_if_rejected(&run, outcome)?;
        if let Some(error) = run.unmatched_start_at_error().filter(|_| !run.is_rejected_by_rule()) {
            return Err(vec![error]);
        }
        if interrupted.load(Ordering::Relaxed) {
            return Ok(EXIT_INTERRUPTED);
        }
        // Stopping the host would not revert such a change, and would leave it halfway.
        let has_unreviewed_change =
            guard.iter().flat_map(|guard| guard.allowance_uses()).any(|it| it.is_unreviewed);
        Ok(match run_exit_code(&run) {
            EXIT_DONE if has_unreviewed_change => EXIT_STALE,
            EXIT_DONE if run.has_undecided_resources() => EXIT_PENDING,
            code => code,
        })
    }
}

/// Runs playbooks, prunes what is no longer declared, checks that hosts still accept logins, and
/// records the run in their ledgers.
///
/// # Errors
/// Returns input errors, or an error for the hosts on which the run caused or would have caused a
/// lockout.
pub(in crate::cli) async fn run_apply(
    run: &Arc<Run>,
    playbooks: &[PathBuf],
) -> Result<(), Vec<Diagnostic>> {
    let outcome = if run.is_destroy() {
        run.destroy(playbooks).await
    } else if run.is_undo() {
        run.undo(playbooks).await
    } else {
        run.run_playbooks(playbooks).await
    };
    let mut pending = None;
    if outcome.is_ok() && !run.is_destroy() && !run.is_undo() {
        pending = Some(run.begin_reconciling_ledgers().await);
        run.prune().await;
    }
    // Check even if the run was interrupted: the task that restores login access may not have run.
    let access_check = run.verify_login_access().await;
    run.remove_takeover_record().await;
    run.record_run_end(outcome.is_ok() && access_check.is_ok() && run.completed_all_work()).await;
    run.finish_reconciling_ledgers(pending.unwrap_or_default()).await;
    run.close().await;
    outcome.and(access_check)
}
