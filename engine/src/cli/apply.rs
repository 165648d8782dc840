//! `engine apply`: plans, asks for confirmation and applies, or applies exactly what a saved plan
//! contains.

mod signals;

use super::confirm::{self, ask_confirmation, confirm_plan};
use super::exit::CommandResult;
use super::machines::{MachineScope, PendingMachineChanges};
use super::plan::{
    format_allowance, format_commit_line, run_exit_code, run_plan, without_repeated_failures,
};
use super::rules::{self, EXIT_REJECTED, RuleOptions};
use super::saved::{self, ValidatedPlan};
use super::setup::options::{
    ConnectionOptions, InventoryOptions, PlanningOptions, PlaybookOptions, ProfileOptions,
    PruneOptions, TargetOptions,
};
use super::setup::session::{Session, runtime};
use super::undo::{self, UndoOnFailure};
use indexmap::IndexMap;
use language::diagnostic::{
    Diagnostic, EXIT_DONE, EXIT_INTERRUPTED, EXIT_STALE, EXIT_UNREACHABLE, Kind,
};
use language::files::checkout;
use language::files::trust::distrust_reason;
use plan::Recorder;
use plan::annotations::Annotations;
use plan::calls::HostCalls;
use plan::compare::{AllowanceUse, Deviation, Guard};
use plan::event::{Observer, Observers};
use plan::fingerprint::Fingerprinter;
use plan::rules::ChangeClass;
use plan::saved::{Extras, SavedPlan, is_saved_plan};
use plan::unreported::Unreported;
use report::live::ProgressDisplay;
use report::plan::html::{TaskTimings, Timeline};
use report::plan::text::Style;
use report::plan::{html, no_ops, text};
use report::resume_hint;
use run::apply::{HostExit, PruneSettings, Run};
use run::unstable::options_of;
use signals::handle_signals;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use terminal::output::{eprint, print};
use terminal::paint::Paint;
use terminal::prompt::Terminal;

/// Examples that `--help` prints after the options.
const EXAMPLES: &str = "\
Examples:
  engine apply -i hosts.yaml            Plan site.yaml, ask for confirmation, then apply
  engine apply -i hosts.yaml --yes      Apply without confirmation, for scripts
  engine apply plan.json                Apply a plan saved by `engine plan --out plan.json`
  engine apply -i hosts.yaml --resume   Resume the last interrupted apply";

/// Plan changes, ask for confirmation, and apply them.
///
/// After you confirm, a change that was not in the plan is shown and needs its own confirmation. If
/// there is no terminal to prompt on, changes are applied without confirmation, as with `--yes`.
///
/// Virtual machines that the inventory declares are created and started first. Replacing or removing
/// one always needs confirmation or `--yes`.
///
/// To apply exactly what was reviewed, pass a saved plan (`engine plan --out FILE`) instead of
/// playbooks. If an input file has changed since the plan was saved, nothing is applied. A host
/// that no longer matches the plan is left unchanged, and a change that is not in the plan is
/// refused before it is made.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Apply {
    /// Show the plan without applying it, like `engine plan`; for a saved plan, only check that it
    /// is not stale
    #[arg(short = 'C', long, alias = "dry-run")]
    check: bool,
    /// Show diffs of the applied changes
    #[arg(short = 'D', long)]
    diff: bool,
    /// Write an HTML report of the run, including a timeline
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    /// Apply immediately, without showing a plan or asking for confirmation (implied if there is no
    /// terminal)
    #[arg(short = 'y', long, alias = "auto-approve", overrides_with = "yes")]
    yes: bool,
    /// Resume the last interrupted apply of these playbooks; completed tasks are checked but not
    /// repeated
    #[arg(long)]
    resume: bool,
    /// If the run fails, undo it without confirmation, as `engine undo` does
    #[arg(
        long,
        value_enum,
        value_name = "HOSTS",
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "failed"
    )]
    undo_on_failure: Option<UndoOnFailure>,
    /// Take over this run from a controller that has died (used by `engine serve`)
    #[arg(long, value_name = "RUN", hide = true, overrides_with = "take_over")]
    take_over: Option<String>,
    /// Leave a saved plan unused while one of its hosts is unreachable (used by `engine serve`)
    #[arg(long, hide = true)]
    require_all_hosts: bool,
    /// Seconds to wait for a host that is locked by another apply
    #[arg(long, value_name = "SECONDS", default_value_t = super::setup::session::DEFAULT_LOCK_TIMEOUT_SECONDS)]
    lock_timeout: u64,
    #[command(flatten)]
    planning: PlanningOptions,
    #[command(flatten, next_help_heading = "Inventory and vault options")]
    hosts: InventoryOptions,
    #[command(flatten, next_help_heading = "Targeting options")]
    target: TargetOptions,
    #[command(flatten, next_help_heading = "Playbook options")]
    playbook: PlaybookOptions,
    #[command(flatten, next_help_heading = "Connection options")]
    connection: ConnectionOptions,
    #[command(flatten, next_help_heading = "Rule options")]
    rules: RuleOptions,
    #[command(flatten, next_help_heading = "Pruning options")]
    prune: PruneOptions,
    #[command(flatten, next_help_heading = "Profiling options")]
    profile: ProfileOptions,
    /// True if the apply runs as part of another command.
    #[arg(skip)]
    is_nested: bool,
}

impl Apply {
    /// Creates an apply of these playbooks with default options.
    pub(super) fn for_playbooks(
        playbook: PlaybookOptions,
        hosts: InventoryOptions,
        connection: ConnectionOptions,
        yes: bool,
    ) -> Apply {
        Apply {
            check: false,
            diff: false,
            report: None,
            yes,
            resume: false,
            undo_on_failure: None,
            take_over: None,
            require_all_hosts: false,
            lock_timeout: super::setup::session::DEFAULT_LOCK_TIMEOUT_SECONDS,
            planning: PlanningOptions::default(),
            hosts,
            target: TargetOptions::default(),
            playbook,
            connection,
            rules: RuleOptions::default(),
            prune: PruneOptions::default(),
            profile: ProfileOptions::default(),
            is_nested: true,
        }
    }

    /// Creates the apply of the undo that follows this apply's failure.
    pub(super) fn for_undo(&self) -> Apply {
        let (hosts, connection) = (self.hosts.clone(), self.connection.clone());
        Apply::for_playbooks(PlaybookOptions::default(), hosts, connection, true)
    }

    pub(super) fn run(&self) -> CommandResult {
        let outcome = match self.plan_file()? {
            Some(path) => self.apply_saved_plan(path),
            None => self.apply_playbooks(),
        };
        outcome.or_else(saved::succeed_if_already_applied)
    }

    /// Applies playbooks directly, without a saved plan.
    fn apply_playbooks(&self) -> CommandResult {
        let mut session = Session::open(
            &self.hosts,
            &self.playbook,
            &self.connection,
            self.diff || self.report.is_some(),
        )?;
        session.set_lock_timeout(self.lock_timeout);
        session.enable_planning_options(&self.planning);
        session.set_targets(&self.target.target)?;
        session.set_prune(self.prune.to_settings())?;
        if let Some(run) = &self.take_over {
            session.set_takeover(run);
        } else if self.resume {
            session.enable_resume();
        }
        // Rules cannot check changes to machines, so an apply with rules makes none.
        if self.check || !self.rules.is_empty() {
            let machines = MachineScope::for_session(&session)?;
            if machines.show_plan(self.rules.is_empty())? == PendingMachineChanges::Boot {
                return Ok(EXIT_DONE);
            }
        } else if !self.is_nested
            && let Some(code) = MachineScope::for_session(&session)?.bring_up(&session, self.yes)?
        {
            return Ok(code);
        }
        let mut reviewed = None;
        let should_confirm = !self.check && self.needs_confirmation();
        if self.check || should_confirm || !self.rules.is_empty() {
            // Only a plan with fingerprints lists the commands that report no change.
            if !self.check || !self.rules.is_empty() {
                session.set_fingerprinter(Arc::new(Fingerprinter::ephemeral(saved::random_key()?)));
            }
            let ((plan, unreported, annotations), run) =
                run_plan(&session, &self.profile.only_if(self.check), |plan, extras| {
                    let condensed_plan = without_repeated_failures(&plan);
                    let style = Style::stdout(session.verbosity > 0 || self.diff);
                    print(&text::render_with_style(
                        condensed_plan.as_ref().unwrap_or(&plan),
                        style,
                    ));
                    print(&format_commit_line(&extras));
                    let (plan, annotations) = self.check_rules(&session, plan, &extras)?;
                    if plan.totals().has_work() {
                        print(&format_allowance(&annotations));
                    }
                    Ok((plan, extras.unreported.unwrap_or_default(), annotations))
                })?;
            if annotations.is_rejected() || run.is_rejected_by_rule() {
                return Ok(self.report_rejection());
            }
            let code = run_exit_code(&run);
            if self.check || !plan.totals().has_work() {
                return Ok(code);
            }
            let question = match code {
                EXIT_DONE => "Apply these changes?",
                EXIT_UNREACHABLE => "Apply these changes to the hosts that can be reached?",
                _ => {
                    let hint = if self.rules.is_empty() {
                        " To run the tasks before the failure anyway, use `--yes`."
                    } else {
                        ""
                    };
                    eprint(&format!("\nNothing was changed, since the plan failed.{hint}\n"));
                    return Ok(code);
                }
            };
            if should_confirm && !confirm_plan(question, &plan, &unreported)? {
                eprint("Nothing was changed.\n");
                return Ok(EXIT_INTERRUPTED);
            }
            reviewed = Some(ApprovedPlan {
                plan,
                unreported: Some(unreported),
                approval: Approval::for_new_plan(should_confirm),
                calls: annotations.calls,
                fail_on: annotations.fail_on,
            });
        }
        self.warn_if_no_terminal();
        if !self.is_nested {
            session.record_command_for_takeover();
        }
        let mut outcome = self.apply_and_report(&session, reviewed.clone(), &[]);
        // Hosts record their progress, so resume in case another worker can reach them. Stop if the
        // same worker is lost twice, because a task may be killing it.
        let mut seen_workers = BTreeSet::new();
        while matches!(outcome, Ok(EXIT_UNREACHABLE)) && self.target.target.is_empty() {
            let lost_workers = session.take_lost_workers();
            if lost_workers.is_empty()
                || !lost_workers.iter().all(|worker| seen_workers.insert(worker.clone()))
            {
                break;
            }
            eprint(&format!(
                "\nLost the connection to {}. The run continues on hosts that other workers can reach.\n\n",
                lost_workers.join(", ")
            ));
            session.enable_resume();
            outcome = self.apply_and_report(&session, reviewed.clone(), &[]);
        }
        outcome
    }

    /// Checks a new plan against the rules and prints their verdicts. Returns the plan again.
    fn check_rules(
        &self,
        session: &Session,
        plan: plan::Plan,
        extras: &Extras,
    ) -> Result<(plan::Plan, Annotations), Vec<Diagnostic>> {
        let mut command =
            saved::recorded_command(session, &self.hosts, &self.playbook, &self.connection, None)?;
        self.prune.save_to(&mut command);
        command.target.clone_from(&self.target.target);
        // With the key, a policy could guess secrets from their fingerprints.
        let saved = saved::build_saved_plan(plan, command, "");
        let mut annotations = rules::annotations_for(session, &saved.plan);
        self.rules.check(session, &saved, extras, &mut annotations)?;
        print(&text::render_verdicts(&annotations.verdicts, Paint::stdout()));
        Ok((saved.plan, annotations))
    }

    /// Reports that a rule has rejected the plan, and returns the exit code.
    fn report_rejection(&self) -> u8 {
        if !self.check {
            eprint("\nNothing was changed, since a rule rejected the plan.\n");
        }
        EXIT_REJECTED
    }

    /// Applies only the changes of a plan that the caller has shown and, if necessary, had
    /// confirmed. `unreported` lists the actions that tasks take without reporting a change.
    pub(super) fn apply_shown_plan(
        &self,
        session: &Session,
        plan: plan::Plan,
        unreported: Vec<Unreported>,
    ) -> CommandResult {
        let reviewed = ApprovedPlan {
            plan,
            unreported: Some(unreported),
            approval: Approval::for_new_plan(!self.yes),
            calls: None,
            fail_on: Vec::new(),
        };
        self.apply_and_report(session, Some(reviewed), &[])
    }

    /// Returns true unless `--check` makes this only a plan.
    pub(super) fn may_change_hosts(&self) -> bool {
        !self.check
    }

    /// Returns true if the plan needs confirmation: there is a terminal and `--yes` was not given.
    fn needs_confirmation(&self) -> bool {
        !self.yes && Terminal::open().is_some()
    }

    /// Prints a notice if confirmation is skipped because there is no terminal.
    fn warn_if_no_terminal(&self) {
        if !self.yes && Terminal::open().is_none() {
            eprint(
                "There is no terminal to prompt on: applying without confirmation, as with `--yes`.\n",
            );
        }
    }

    /// Returns the saved plan, if one was passed instead of playbooks.
    fn plan_file(&self) -> Result<Option<&Path>, Vec<Diagnostic>> {
        let files: Vec<&PathBuf> =
            self.playbook.playbooks.iter().filter(|path| is_saved_plan(path)).collect();
        match (files.as_slice(), self.playbook.playbooks.len()) {
            ([], _) => Ok(None),
            ([only], 1) => Ok(Some(only.as_path())),
            ([first, ..], _) => {
                let error = Diagnostic::input(format!(
                    "the saved plan `{}` must be the only argument",
                    first.display()
                ));
                Err(vec![error.hint(
                    "apply one plan at a time, and create each plan after the previous one has been applied",
                )])
            }
        }
    }

    /// Applies exactly the saved plan at `path`: checks that it is not stale, asks for
    /// confirmation, marks the file as applied, and stops each host that deviates from the plan.
    fn apply_saved_plan(&self, path: &Path) -> CommandResult {
        for (option, is_given) in [
            ("--prune", self.prune.to_settings().is_some()),
            ("--observe", self.planning.observe),
            ("--target", !self.target.target.is_empty()),
        ] {
            if is_given {
                let error =
                    Diagnostic::input(format!("`{option}` cannot be given with a saved plan"));
                return Err(vec![error.hint(format!(
                    "set it when saving the plan: `engine plan {option} … --out FILE`"
                ))]);
            }
        }
        if let Some(trust_problem) = distrust_reason(path)
            && !ask_confirmation(&format!(
                "{trust_problem}, and it determines which changes are made. Trust it as the reviewed plan?"
            ))
        {
            let error = Diagnostic::input(format!(
                "{trust_problem}, and it determines which changes would be made"
            ))
            .note("nothing was changed");
            return Err(vec![error.hint(
                "review it with `engine show`, then copy it with `cp` and apply your copy",
            )]);
        }
        let annotations = Annotations::read(path)?;
        if annotations.is_rejected() {
            print(&text::render_verdicts(&annotations.verdicts, Paint::stdout()));
            return Ok(self.report_rejection());
        }
        let ValidatedPlan {
            saved,
            extras,
            plan,
            mut session,
            stale_hosts,
            unreachable_count,
            undo,
        } = saved::load_and_validate(
            path,
            self.resume || self.take_over.is_some(),
            self.require_all_hosts,
            &self.hosts,
            &self.playbook,
            &self.connection,
        )?;
        session.set_lock_timeout(self.lock_timeout);
        session.enable_planning_options(&self.planning);
        self.take_over.iter().for_each(|run| session.set_takeover(run));
        session.record_command_for_takeover();
        let prune = PruneOptions::from_saved(&saved.command).to_settings();
        session.set_prune(prune.map(|prune| PruneSettings {
            reviewed: Some(Arc::new(PruneSettings::planned_removals(&plan))),
            ..prune
        }))?;
        // A plan file must not choose programs to run, so only this command's policies apply.
        let mut rechecked_annotations = annotations.clone();
        rechecked_annotations.verdicts.clear();
        self.rules.check(&session, &saved, &extras, &mut rechecked_annotations)?;
        print(&text::render_verdicts(&rechecked_annotations.verdicts, Paint::stdout()));
        if rechecked_annotations.is_rejected() {
            return Ok(self.report_rejection());
        }
        let hosts = saved.plan.hosts().len();
        if self.check || stale_hosts.len() + unreachable_count == hosts {
            return Ok(match (stale_hosts.len(), unreachable_count) {
                (0, 0) => EXIT_DONE,
                (0, _) => EXIT_UNREACHABLE,
                _ => EXIT_STALE,
            });
        }
        if self.needs_confirmation() {
            let summary = undo.as_ref().map(|(_, summary)| summary);
            print(&summary.map(undo::format_heading).unwrap_or_default());
            print(&(text::render(&plan, Paint::stdout()) + &format_commit_line(&extras)));
            print(&summary.map(undo::format_summary).unwrap_or_default());
            if !session.is_strict() {
                print(&format_allowance(&annotations));
            }
            if !confirm_plan(
                "Apply these changes?",
                &plan,
                extras.unreported.as_deref().unwrap_or_default(),
            )? {
                eprint("Nothing was changed.\n");
                return Ok(EXIT_INTERRUPTED);
            }
        }
        // Mark the plan as applied before making any change, so that it cannot be reused whatever
        // the outcome.
        let applied_by = Some(remote::user_at_machine());
        let applied_plan =
            SavedPlan { applied: Some(plan::saved::now()), applied_by, digest: None, ..saved };
        saved::update_plan_file(path, &applied_plan, &extras, &annotations)?;
        let unreported = extras
            .unreported
            .as_deref()
            .map(|unreported| applied_plan.relocate_unreported(unreported));
        let outcome = self.apply_and_report(
            &session,
            Some(ApprovedPlan {
                plan,
                unreported,
                approval: Approval::Saved,
                calls: rechecked_annotations.calls,
                fail_on: rechecked_annotations.fail_on,
            }),
            &stale_hosts,
        );
        let fully_applied = match &outcome {
            Ok(code) => *code == EXIT_DONE,
            // Someone else has already applied this plan.
            Err(errors) => errors.iter().any(|error| error.kind == Kind::Applied),
        };
        if fully_applied {
            // `is_fully_applied` records that the plan was applied in full.
            let extras = Extras { is_fully_applied: true, ..extras };
            saved::update_plan_file(path, &applied_plan, &extras, &annotations)?;
        }
        match undo {
            Some((scope, _)) => undo::report_partial_undo(&scope, outcome),
            None => outcome,
        }
    }

    /// Runs the apply, prints its summary and returns the exit code. If there is a `reviewed` plan,
    /// only its changes are made. The `stale` hosts are skipped.
    fn apply_and_report(
        &self,
        session: &Session,
        reviewed: Option<ApprovedPlan>,
        stale: &[String],
    ) -> CommandResult {
        let recorder = Arc::new(Recorder::default());
        let progress = Arc::new(ProgressDisplay::new(session.verbosity, false));
        let approval_and_fail_on =
            reviewed.as_ref().map(|reviewed| (reviewed.approval, reviewed.fail_on.clone()));
        let guard = reviewed.map(|reviewed| {
            let ApprovedPlan { plan, unreported, calls, approval: consent, fail_on } = reviewed;
            // Hosts enforce the destructive classes. The others were only checked against the plan.
            let is_strict = session.is_strict()
                || fail_on.iter().any(|c| !matches!(c, ChangeClass::Remove | ChangeClass::Replace));
            let is_interactive = consent == Approval::Confirmed;
            if consent != Approval::Saved {
                // These warnings were already shown with the plan.
                progress.skip_warnings(&plan.warnings);
            }
            let confirm =
                is_interactive.then(|| confirm::unplanned_change_prompt(progress.clone()));
            Arc::new(Guard::enforcing(plan, unreported, confirm).with_calls(calls, is_strict))
        });
        let profiler = self.profile.profiler(session.opened_at);
        let mut observers: Vec<Arc<dyn Observer>> = vec![recorder.clone(), progress.clone()];
        observers.extend(guard.clone().map(|guard| guard as Arc<dyn Observer>));
        observers.extend(profiler.clone().map(|profiler| profiler as Arc<dyn Observer>));
        let timeline = self.report.as_ref().map(|_| Arc::new(Timeline::start()));
        observers.extend(timeline.clone().map(|timeline| timeline as Arc<dyn Observer>));
        let listeners = session.callback_observer().map(Arc::new);
        observers.extend(listeners.clone().map(|listeners| listeners as Arc<dyn Observer>));
        let run = session.new_run(true, Arc::new(Observers(observers)))?;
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
            eprint(&final_summary(&run, &progress));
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
        Ok(run_exit_code(&run))
    }
}

/// A plan that restricts an apply to the changes that it lists.
#[derive(Clone)]
struct ApprovedPlan {
    plan: plan::Plan,
    /// `None` if the plan does not list unreported actions.
    unreported: Option<Vec<Unreported>>,
    /// `None` if the plan does not record calls.
    calls: Option<Vec<HostCalls>>,
    approval: Approval,
    /// `--fail-on`.
    fail_on: Vec<ChangeClass>,
}

/// How a plan was approved.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Approval {
    /// It was saved earlier.
    Saved,
    /// The user confirmed it at the terminal, and can be asked about further changes.
    Confirmed,
    /// It was just made, and nobody was asked.
    Unconfirmed,
}

impl Approval {
    /// Returns the approval of a plan that was just made, as opposed to a saved one.
    fn for_new_plan(is_confirmed: bool) -> Approval {
        if is_confirmed { Approval::Confirmed } else { Approval::Unconfirmed }
    }
}

/// Prints each change that the plan allowed without listing it.
fn report_allowance_uses(guard: &Guard) {
    let uses = guard.allowance_uses();
    if !uses.is_empty() {
        eprint(
            "Not in the plan, but needed after an earlier command, package, service or module:\n",
        );
    }
    for AllowanceUse { host, task, change } in uses {
        let line = format!("  {host}  {change}  # {task}");
        eprint(&format!("{}\n", terminal::escape::escape_single_line(&line)));
    }
}

/// Prints, for each host that was stopped, how it deviated from the plan.
fn report_deviations(guard: &Guard) {
    let mut by_host: IndexMap<String, Vec<Deviation>> = IndexMap::new();
    guard
        .deviations()
        .into_iter()
        .for_each(|deviation| by_host.entry(deviation.host.clone()).or_default().push(deviation));
    for (host, deviations) in by_host {
        saved::print_deviations(
            &host,
            &deviations,
            "was stopped before a change that is not in the plan",
        );
    }
}

/// Runs playbooks, prunes what is no longer declared, checks that hosts still accept logins, and
/// records the run in their ledgers.
///
/// # Errors
/// Returns input errors, or an error for the hosts on which the run caused or would have caused a
/// lockout.
pub(super) async fn run_apply(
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

/// Returns the final summary: what was done, what remains, and how to resume.
fn final_summary(run: &Run, progress: &ProgressDisplay) -> String {
    let counts: Vec<_> =
        run.progress.counts().into_iter().map(|(host, counts, _)| (host, counts)).collect();
    // With `--target`, the tasks that were not selected are not unfinished work.
    let unfinished = if options_of(run).targets.is_empty() {
        run.progress.unfinished_hosts()
    } else {
        Vec::new()
    };
    let unfinished = resume_hint::render(&unfinished, Paint::stderr());
    let hint_text = match counts.iter().any(|(_, counts)| counts.failed > 0) {
        _ if unfinished.is_empty() => "",
        true => {
            "The same command with `--resume` retries the failed tasks and continues from there.\n"
        }
        false => "The same command with `--resume` continues from there.\n",
    };
    let undeclared = report::plan::leftovers::undeclared_message(&run.undeclared_resources())
        .map(|undeclared| format!("{}\n", terminal::escape::escape_single_line(&undeclared)))
        .unwrap_or_default();
    format!("{}{undeclared}{unfinished}{hint_text}", progress.finish(&counts))
}

/// Writes the HTML report of an apply, readable only by its owner.
fn write_html_report(
    path: &Path,
    session: &Session,
    plan: &plan::Plan,
    timeline: TaskTimings,
) -> Result<(), Vec<Diagnostic>> {
    let playbooks: Vec<String> =
        session.playbooks.iter().map(|path| path.display().to_string()).collect();
    let subtitle = format!(
        "{} on {}; engine {}, {}",
        playbooks.join(", "),
        session.inventory_sources.join(", "),
        env!("CARGO_PKG_VERSION"),
        plan::saved::now()
    );
    let page = html::Page {
        plan,
        about: subtitle,
        graph: super::graph::svg_if_small(session),
        timeline: Some(timeline),
    }
    .render();
    language::files::write::write_private(&checkout::resolve_cli_path(path), page.as_bytes())
        .map_err(|e| {
            vec![
                Diagnostic::new(
                    Kind::System,
                    format!("cannot write the report `{}`", path.display()),
                )
                .note(e.to_string()),
            ]
        })
}
