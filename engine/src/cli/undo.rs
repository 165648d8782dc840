//! `engine undo`: reverts applies from the undo data on the hosts.

use super::apply::{Apply, attempts};
use super::confirm::ask_confirmation;
use super::confirm::confirm_plan;
use super::exit::{CommandResult, print_errors};
use super::plan::{run_exit_code, run_plan, saved_message, without_repeated_failures};
use super::rules::{self, EXIT_REJECTED, InventoryRules, unconfirmed_change_violation};
use super::saved;
use super::setup::options::{ConnectionOptions, InventoryOptions, PlaybookOptions, ProfileOptions};
use super::setup::session::{DEFAULT_LOCK_TIMEOUT_SECONDS, Session};
use language::diagnostic::{Diagnostic, EXIT_DONE, EXIT_FAILED, EXIT_INTERRUPTED, EXIT_PENDING};
use plan::document::{PlanDocument, UndoSummary};
use plan::fingerprint::Fingerprinter;
use plan::hidden_values::HiddenValues;
use report::plan::text::{self, Style};
use run::apply::UndoOptions;
use run::apply::{HostExit, Run, UndoScope as Scope, UndoTarget};
use std::path::PathBuf;
use std::sync::Arc;
use terminal::output::{eprint, print};
use terminal::paint::Paint;
use terminal::prompt::Terminal;
use terminal::{escape, wrap};

/// Examples that `--help` prints after the options.
const EXAMPLES: &str = "\
Examples:
  engine undo -i hosts.yaml                             Undo the last apply of site.yaml
  engine undo -i hosts.yaml --to 2026-03-01T09:30:00Z   Return to a run in `engine history`
  engine undo -i hosts.yaml --out undo.json             Save the plan for `engine apply undo.json`";

/// Undo the last apply, or return to an earlier run.
///
/// Shows a plan, asks for confirmation, and then restores files, services, accounts, cron jobs,
/// mounts, kernel parameters and firewall rules from the undo data on the hosts. Anything that has
/// changed since is left alone. A rolling update is reverted in waves, each followed by the playbook's
/// checks that only read. No other task or handler runs.
///
/// After failed applies, it returns to the last successful one. To restore files with secrets, pass
/// the vault password of the apply.
///
/// What cannot be undone, such as commands, is listed before and after, and the exit code is then 2.
///
/// Repeating this command continues an interrupted undo; it does not go further back. Unlike `engine
/// apply`, it changes nothing without a terminal, unless you pass `--yes`.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Undo {
    /// The project's playbooks, which only identify it [default: site.yaml]
    #[arg(value_name = "PLAYBOOK")]
    playbooks: Vec<PathBuf>,
    /// Project name, as shown by `engine history`; no playbook is then needed
    #[arg(long, value_name = "NAME", env = "ENGINE_PROJECT")]
    project: Option<String>,
    /// Undo everything after this run, including earlier undos; give its time or ID from `engine
    /// history`
    #[arg(long, value_name = "RUN")]
    to: Option<String>,
    /// Undo the apply that printed this ID, or nothing if it changed nothing. `--yes` needs this if
    /// another controller made the last apply
    #[arg(long, value_name = "ID", conflicts_with = "to")]
    run: Option<String>,
    /// Also restore revoked access, and secrets that no longer match a server's password (dangerous)
    #[arg(long)]
    restore_revoked: bool,
    /// Revert all waves, although the undo cannot repeat some of the playbook's checks
    #[arg(long = "continue")]
    continues_unchecked: bool,
    /// Also uninstall the packages that the runs installed
    #[arg(long)]
    remove_packages: bool,
    /// Show the plan without changing anything
    #[arg(short = 'C', long, alias = "dry-run")]
    check: bool,
    /// Only save the plan to a file; `engine apply FILE` then applies exactly this plan
    #[arg(short = 'o', long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Skip the confirmation prompt (required if there is no terminal)
    #[arg(short = 'y', long, alias = "auto-approve")]
    yes: bool,
    /// Set extra variables from `name=value` pairs, inline YAML or JSON, or `@FILE` (repeatable)
    #[arg(short = 'e', long = "extra-vars", value_name = "VARS")]
    extra_vars: Vec<String>,
    /// Seconds to wait for a host that is locked by another apply
    #[arg(long, value_name = "SECONDS", default_value_t = DEFAULT_LOCK_TIMEOUT_SECONDS)]
    lock_timeout: u64,
    #[command(flatten, next_help_heading = "Inventory and vault options")]
    hosts: InventoryOptions,
    #[command(flatten, next_help_heading = "Connection options")]
    connection: ConnectionOptions,
}

/// The hosts that `engine apply --undo-on-failure` reverts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum UndoOnFailure {
    /// The hosts on which the run failed
    Failed,
    /// All hosts, including the earlier waves of a rolling update
    All,
}

/// The plan of an undo, which has been printed.
struct UndoPlan {
    document: PlanDocument,
    summary: UndoSummary,
    exit_code: u8,
}

impl Undo {
    pub(super) fn run(&self) -> CommandResult {
        let options = PlaybookOptions {
            playbooks: self.playbooks.clone(),
            extra_vars: self.extra_vars.clone(),
            project: self.project.clone(),
            ..PlaybookOptions::default()
        };
        let (mut session, missing_playbook) =
            Session::for_playbook_or_project(&self.hosts, &options, &self.connection)?;
        missing_playbook.map_or(Ok(()), Err)?;
        let hosts = selected_hosts(&session)?;
        if self.yes
            && self.may_change_hosts()
            && InventoryRules::for_session(&session)
                .report_first_violation(&hosts, unconfirmed_change_violation)?
        {
            return Ok(EXIT_REJECTED);
        }
        let target = self
            .to
            .clone()
            .map(UndoTarget::After)
            .or(self.run.clone().map(UndoTarget::Apply))
            .unwrap_or(UndoTarget::LastApply);
        let failure = attempts::key_of_session(&session)
            .filter(|_| target == UndoTarget::LastApply)
            .map_or(Ok(None), |key| key.last_failure())
            .map_err(|why| {
                vec![Diagnostic::input(why).hint("delete that file, or pass `--to RUN`")]
            })?;
        let new_scope = |restores_revoked| {
            let options = UndoOptions {
                removes_packages: self.remove_packages,
                restores_revoked,
                continues_unchecked: self.continues_unchecked,
                requires_own_run: self.yes && self.may_change_hosts(),
            };
            Arc::new(Scope::new(hosts.clone(), target.clone(), options).after_failure(failure))
        };
        let mut scope = new_scope(self.restore_revoked);
        session.set_undo(scope.clone());
        session.set_lock_timeout(self.lock_timeout);
        if let Some(path) = &self.out {
            let (key, fingerprinter) = saved::new_fingerprinter()?;
            session.set_fingerprinter(fingerprinter.clone());
            let UndoPlan { mut document, summary, exit_code } = plan_and_print(&session, &scope)?;
            let (hosts, connection) = (&self.hosts, &self.connection);
            let command = saved::recorded_command(
                &session,
                hosts,
                &options,
                connection,
                Some(&fingerprinter),
            )?;
            saved::warn_about_external_files(&command);
            // Every format of `engine show` has the warnings.
            document.plan.warnings.extend(summary.warnings());
            (document.command, document.key, document.undo) = (command, key, Some(summary));
            rules::annotate(&session, &mut document);
            HiddenValues::collect(&mut document.plan).hide_in_saved_plan(&mut document);
            document.save(path)?;
            eprint(&saved_message(path, &document));
            return Ok(exit_code);
        }
        session.set_fingerprinter(Arc::new(Fingerprinter::ephemeral(saved::random_key()?)));
        let mut undo_plan = plan_and_print(&session, &scope)?;
        if self.check {
            return Ok(undo_plan.exit_code);
        }
        if self.confirm_revoked(&scope.take_revoked()) {
            scope = new_scope(true);
            session.set_undo(scope.clone());
            undo_plan = plan_and_print(&session, &scope)?;
        }
        if !undo_plan.document.plan.totals().has_work() {
            return Ok(exit_code(undo_plan.exit_code, &undo_plan.summary));
        }
        if undo_plan.exit_code == EXIT_FAILED {
            eprint(
                "\nNothing was changed, since the plan failed. To leave out the failed hosts, use `--limit`.\n",
            );
            return Ok(EXIT_FAILED);
        }
        if !self.confirm(&undo_plan)? {
            eprint("Nothing was changed.\n");
            return Ok(EXIT_INTERRUPTED);
        }
        let (hosts, connection) = (self.hosts.clone(), self.connection.clone());
        let apply = Apply::for_playbooks(PlaybookOptions::default(), hosts, connection, self.yes);
        report_partial_undo(
            &scope,
            apply.apply_shown_plan(&session, undo_plan.document.plan, Vec::new()),
        )
    }

    /// Returns true unless `--check` or `--out` makes this only a plan.
    pub(super) fn may_change_hosts(&self) -> bool {
        !self.check && self.out.is_none()
    }

    /// Asks whether to restore these revocations and secrets too. Without a terminal, they stay.
    fn confirm_revoked(&self, revoked: &[String]) -> bool {
        if self.yes || revoked.is_empty() || Terminal::open().is_none() {
            return false;
        }
        let list =
            format_section("This revoked access and these old secrets are not restored:", revoked);
        ask_confirmation(&format!("{list}Add them to the plan?"))
    }

    /// Returns true if `--yes` is given or the user confirms the plan.
    ///
    /// # Errors
    /// Fails if there is no terminal. A script rarely knows which run was the last.
    fn confirm(&self, undo_plan: &UndoPlan) -> Result<bool, Vec<Diagnostic>> {
        if self.yes {
            return Ok(true);
        }
        if Terminal::open().is_none() {
            let error = Diagnostic::input("`engine undo` needs confirmation")
                .note("there is no terminal to prompt on; nothing was changed");
            return Err(vec![error.hint("to make the changes that the plan lists, add `--yes`")]);
        }
        let question = if undo_plan.summary.unrestored.is_empty() {
            "Undo these changes?"
        } else {
            "Undo these changes, although the undo will be partial?"
        };
        confirm_plan(question, &undo_plan.document.plan, &[])
    }
}

/// Returns the hosts that `--limit` selects.
fn selected_hosts(session: &Session) -> Result<Vec<String>, Vec<Diagnostic>> {
    let (inventory, limit) = session.inventory_and_limit();
    Ok(inventory.select(limit.unwrap_or("all"))?)
}

/// Makes a session repeat the undo of a saved plan.
pub(super) fn restore_scope(
    session: &mut Session,
    summary: &UndoSummary,
) -> Result<Arc<Scope>, Vec<Diagnostic>> {
    let scope = Arc::new(Scope::from_summary(selected_hosts(session)?, summary));
    session.set_undo(scope.clone());
    Ok(scope)
}

/// Plans an undo, and prints the plan and the changes that cannot be reverted.
fn plan_and_print(session: &Session, scope: &Scope) -> Result<UndoPlan, Vec<Diagnostic>> {
    let ((document, summary), run) = run_plan(session, &ProfileOptions::default(), |document| {
        let plan = &document.plan;
        let mut summary = scope.take_summary();
        summary.project = session.project().map(str::to_owned);
        print(&format_heading(&summary));
        for note in scope.take_notes() {
            print(&wrap::for_stdout(&format!("{}\n\n", escape::escape_single_line(&note))));
        }
        if plan.totals().has_work() || plan.totals().failed + plan.totals().unreachable > 0 {
            let condensed_plan = without_repeated_failures(plan);
            let style = Style::stdout(session.verbosity > 0);
            print(&text::render_with_style(condensed_plan.as_ref().unwrap_or(plan), style));
        } else if summary.unrestored.is_empty() {
            print("Nothing to undo.\n");
        } else {
            print("Nothing more can be undone.\n");
        }
        print(&format_summary(&summary));
        Ok((document, summary))
    })?;
    Ok(UndoPlan { document, summary, exit_code: run_exit_code(&run) })
}

/// Returns the line that names the runs to revert, or an empty string.
pub(super) fn format_heading(summary: &UndoSummary) -> String {
    let runs = summary.runs.join(", ");
    let project = summary.project.as_ref().map(|name| format!(" of {name}")).unwrap_or_default();
    let heading = match summary.runs.len() {
        0 => return String::new(),
        1 => format!("Undo of the run {runs}{project}"),
        count => format!("Undo of {count} runs{project}: {runs}"),
    };
    wrap::for_stdout(&format!("{}\n\n", escape::escape_single_line(&heading))).to_string()
}

/// Returns the sections that follow the plan of an undo on stdout.
pub(super) fn format_summary(summary: &UndoSummary) -> String {
    let paint = Paint::stdout();
    let access = "These changes may restore access that was revoked:";
    let sections = format_section(&paint.yellow(access), &summary.access_warnings)
        + &format_section(&paint.bold("Cannot be undone:"), &summary.unrestored);
    wrap::for_stdout(&sections).to_string()
}

fn format_section(heading: &str, entries: &[String]) -> String {
    if entries.is_empty() {
        return String::new();
    }
    let lines: Vec<String> =
        entries.iter().map(|entry| format!("  {}\n", escape::escape_single_line(entry))).collect();
    format!("\n{heading}\n{}", lines.concat())
}

/// Prints the changes that a finished undo did not revert, and returns its result.
pub(super) fn report_partial_undo(scope: &Scope, outcome: CommandResult) -> CommandResult {
    let summary = scope.take_summary();
    let heading = Paint::stderr().yellow("The undo is partial. Not undone:");
    eprint(&format_section(&heading, &summary.unrestored));
    outcome.map(|code| exit_code(code, &summary))
}

/// Returns `code`, or `EXIT_PENDING` if a successful undo could not revert every change.
fn exit_code(code: u8, summary: &UndoSummary) -> u8 {
    if code == EXIT_DONE && !summary.unrestored.is_empty() { EXIT_PENDING } else { code }
}

impl UndoOnFailure {
    /// Reverts an apply that has just ended, if it has failed. `has_error` is true if an error ended
    /// the whole run. The apply's own failure remains the command's result.
    pub(super) fn revert(self, apply: &Apply, session: &Session, run: &Run, has_error: bool) {
        let mut hosts = run.progress.counts();
        let is_failure = |exit: Option<HostExit>| exit.is_some_and(|exit| exit != HostExit::Ended);
        let has_failed = has_error || hosts.iter().any(|(_, _, exit)| is_failure(*exit));
        hosts.retain(|(_, _, exit)| match self {
            UndoOnFailure::Failed => *exit == Some(HostExit::Failed),
            UndoOnFailure::All => has_failed,
        });
        let hosts = run.with_delegates(hosts.into_iter().map(|(host, ..)| host).collect());
        if hosts.is_empty() {
            return;
        }
        eprint("\nThe apply failed; undoing its changes (`--undo-on-failure`).\n");
        let mut session = session.clone();
        session.limit_to(&hosts);
        let target = UndoTarget::Runs(vec![run.undo_id().to_owned()]);
        let scope =
            Arc::new(Scope::new(hosts, target, UndoOptions::default()).unattended_after(run));
        session.set_undo(scope.clone());
        let outcome = saved::random_key().and_then(|key| {
            session.set_fingerprinter(Arc::new(Fingerprinter::ephemeral(key)));
            let undo_plan = plan_and_print(&session, &scope)?;
            if !undo_plan.document.plan.totals().has_work() {
                return Ok(undo_plan.exit_code);
            }
            let apply = apply.for_undo();
            report_partial_undo(
                &scope,
                apply.apply_shown_plan(&session, undo_plan.document.plan, Vec::new()),
            )
        });
        if let Err(errors) = outcome {
            print_errors(&errors);
            eprint("The apply was not undone. To try again, run `engine undo`.\n");
        }
    }
}
