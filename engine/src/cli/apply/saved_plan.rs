//! Applies exactly what a saved plan contains.

use super::{Apply, Approval, ApprovedPlan};
use crate::cli::confirm::ask_confirmation;
use crate::cli::exit::CommandResult;
use crate::cli::saved::{self, ValidatedPlan};
use crate::cli::setup::options::PruneOptions;
use crate::cli::undo;
use language::diagnostic::{
    Diagnostic, EXIT_DONE, EXIT_INTERRUPTED, EXIT_PENDING, EXIT_STALE, EXIT_UNREACHABLE, Kind,
};
use language::files::trust::distrust_reason;
use plan::document::is_saved_plan;
use plan::staleness::{describe_skipped_play, skipped_prerequisites};
use report::plan::overview::Overview;
use report::plan::text;
use run::apply::PruneSettings;
use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use terminal::output::{eprint, print};
use terminal::paint::Paint;

impl Apply {
    /// Returns the saved plan, if one was passed instead of playbooks.
    pub(super) fn plan_file(&self) -> Result<Option<&Path>, Vec<Diagnostic>> {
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
    pub(super) fn apply_saved_plan(&self, path: &Path) -> CommandResult {
        for (option, is_given) in [
            ("--prune", self.prune.to_settings().is_some()),
            ("--observe", self.planning.observe),
            ("--no-observe", self.planning.no_observe),
            ("--target", !self.target.to_targets().is_empty()),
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
        let document = saved::read_unedited(path)?;
        if document.is_rejected() {
            print(&text::render_verdicts(&document.verdicts, Paint::stdout()));
            return Ok(self.report_rejection());
        }
        let ValidatedPlan {
            mut saved,
            mut revealed,
            plan,
            mut session,
            stale_hosts,
            unreachable_count,
            undo,
        } = saved::validate(
            path,
            document,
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
        revealed.verdicts.clear();
        self.rules.check(&session, &mut revealed)?;
        let unreported = revealed.relocate_unreported();
        print(&text::render_verdicts(&revealed.verdicts, Paint::stdout()));
        if revealed.is_rejected() {
            return Ok(self.report_rejection());
        }
        let hosts = saved.plan.hosts().len();
        if self.check && stale_hosts.is_empty() && unreachable_count == 0 {
            eprint("The plan is still valid. To apply it, leave out `--check`.\n");
        }
        if self.check || stale_hosts.len() + unreachable_count == hosts {
            return Ok(match (stale_hosts.len(), unreachable_count) {
                (0, 0) => EXIT_DONE,
                (0, _) => EXIT_UNREACHABLE,
                _ => EXIT_STALE,
            });
        }
        // The saved plan has the play's name without the values that it hides.
        require_prerequisites(&saved.plan, &stale_hosts)?;
        if self.needs_confirmation() {
            let summary = undo.as_ref().map(|(_, summary)| summary);
            print(&summary.map(undo::format_heading).unwrap_or_default());
            let overview = Overview::before_apply(&plan, &saved);
            print(&text::render_unfolded(&overview, session.verbosity > 0));
            print(&summary.map(undo::format_summary).unwrap_or_default());
            if !saved::confirm_with_unchanged_inputs("Apply these changes?", &plan)? {
                eprint("Nothing was changed.\n");
                return Ok(EXIT_INTERRUPTED);
            }
        }
        // Mark the plan as applied before making any change, so that it cannot be reused whatever
        // the outcome.
        (saved.applied, saved.applied_by) =
            (Some(plan::document::now()), Some(remote::user_at_machine()));
        saved::update_plan_file(path, &saved)?;
        let outcome = self.apply_and_report(
            &session,
            Some(ApprovedPlan {
                plan,
                unreported,
                approval: Approval::Saved,
                calls: revealed.calls.unwrap_or_default(),
                fail_on: revealed.fail_on,
            }),
            &stale_hosts,
        );
        let fully_applied = match &outcome {
            Ok(code) => matches!(*code, EXIT_DONE | EXIT_PENDING),
            // Someone else has already applied this plan.
            Err(errors) => errors.iter().any(|error| error.kind == Kind::Applied),
        };
        if fully_applied {
            saved.is_fully_applied = true;
            saved::update_plan_file(path, &saved)?;
        }
        match undo {
            Some((scope, _)) => undo::report_partial_undo(&scope, outcome),
            None => outcome,
        }
    }
}

/// Fails if the stale hosts would leave out a whole play that later plays may rely on.
fn require_prerequisites(plan: &plan::Plan, stale_hosts: &[String]) -> Result<(), Vec<Diagnostic>> {
    let stale_hosts: HashSet<&str> = stale_hosts.iter().map(String::as_str).collect();
    match skipped_prerequisites(plan, |host| stale_hosts.contains(host)).next() {
        None => Ok(()),
        Some(waves) => Err(vec![
            Diagnostic::new(Kind::Stale, describe_skipped_play(&waves[0].name))
                .note("nothing was changed")
                .hint("plan again, and have it reviewed"),
        ]),
    }
}
