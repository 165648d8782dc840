//! `engine apply`: plans, asks for confirmation and applies, or applies exactly what a saved plan
//! contains.

pub(super) mod attempts;
pub(super) mod execution;
mod prune_first;
mod saved_plan;
pub(super) mod signals;
mod summary;

use super::exit::CommandResult;
use super::machines::{MachineScope, PendingMachineChanges};
use super::plan::{run_exit_code, run_plan, without_repeated_failures};
use super::rules::{self, EXIT_REJECTED, RuleOptions};
use super::saved;
use super::setup::options::{
    ConnectionOptions, InventoryOptions, PlanningOptions, PlaybookOptions, ProfileOptions,
    PruneOptions, TargetOptions,
};
use super::setup::session::Session;
use super::undo::UndoOnFailure;
use language::diagnostic::Kind;
use language::diagnostic::{Diagnostic, EXIT_DONE, EXIT_INTERRUPTED, EXIT_UNREACHABLE};
use plan::calls::HostCalls;
use plan::document::PlanDocument;
use plan::fingerprint::Fingerprinter;
use plan::rules::ChangeClass;
use plan::unreported::Unreported;
use report::plan::overview::Overview;
use report::plan::text;
use report::plan::text::Style;
use run::apply::RunId;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use terminal::output::{eprint, print};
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
/// To apply a plan that was reviewed earlier, pass its file (`engine plan --out FILE`) instead of
/// playbooks.
///
/// The apply of a saved or confirmed plan does only what was reviewed. If an input file has changed,
/// nothing is applied. A host that somebody changes before its first task is left unchanged. If the
/// apply's own commands or packages alter a resource, its task may restore the reviewed state and
/// run its handlers; `--strict` refuses that. Any other change, such as a command that the plan does
/// not list, is refused before it is made.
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
    /// The ID that has been printed, until a run uses it.
    #[arg(skip)]
    run_id: std::sync::Mutex<Option<RunId>>,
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
            run_id: Default::default(),
        }
    }

    /// Creates the apply of the undo that follows this apply's failure.
    pub(super) fn for_undo(&self) -> Apply {
        let (hosts, connection) = (self.hosts.clone(), self.connection.clone());
        Apply::for_playbooks(PlaybookOptions::default(), hosts, connection, true)
    }

    pub(super) fn run(&self) -> CommandResult {
        let started = std::time::SystemTime::now();
        if !self.check && !self.is_nested {
            // A rollback job needs the ID even if the apply fails before its first task.
            let id = RunId::generate();
            eprint(&format!("Run {}\n", id.as_str()));
            *language::locks::lock(&self.run_id) = Some(id);
        }
        let (key, outcome) = match self.plan_file()? {
            Some(path) => {
                // Applying the plan enters the directory to which its inventory paths are relative.
                let absolute = std::path::absolute(path);
                let outcome = self.apply_saved_plan(path);
                (absolute.ok().and_then(|path| attempts::key_of_plan(&path)), outcome)
            }
            None => {
                let session = Session::open(
                    &self.hosts,
                    &self.playbook,
                    &self.connection,
                    self.diff || self.report.is_some(),
                )?;
                (attempts::key_of_session(&session), self.apply_playbooks(session))
            }
        };
        let outcome = match outcome.as_ref().map_err(Vec::as_slice) {
            Err([finding]) if finding.kind == Kind::Applied => {
                eprint(&format!("Nothing to do: {}.\n", finding.summary));
                Ok(EXIT_DONE)
            }
            _ => outcome,
        };
        if let Some(key) = key.filter(|_| !self.check) {
            attempts::record(key, started, &outcome);
        }
        outcome
    }

    /// Applies playbooks directly, without a saved plan.
    fn apply_playbooks(&self, mut session: Session) -> CommandResult {
        session.set_lock_timeout(self.lock_timeout);
        session.enable_planning_options(&self.planning);
        session.set_targets(&self.target.to_targets())?;
        session.set_prune(self.prune.to_settings())?;
        session.set_prune_selection(self.prune.selection());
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
            if !self.check {
                session.enable_rechecks();
            }
            let (document, run) =
                run_plan(&session, &self.profile.only_if(self.check), |mut document| {
                    self.check_rules(&session, &mut document)?;
                    let condensed_plan = without_repeated_failures(&document.plan);
                    let shown = condensed_plan.as_ref().unwrap_or(&document.plan);
                    let style = Style::stdout(session.verbosity > 0 || self.diff);
                    print(&text::render_overview(&Overview::before_apply(shown, &document), style));
                    print(&text::render_verdicts(&document.verdicts, style.paint));
                    Ok(document)
                })?;
            if document.is_rejected() || run.is_rejected_by_rule() {
                return Ok(self.report_rejection());
            }
            let PlanDocument { plan, unreported, calls, fail_on, .. } = document;
            let code = run_exit_code(&run);
            // Only an apply records the resources that a prune cannot decide.
            if self.check || !plan.totals().has_work() && !run.has_undecided_resources() {
                return Ok(code);
            }
            let decision = run.take_prune_decision();
            if let Some(error) = decision.outdated_checkout.clone().filter(|_| !should_confirm) {
                return Err(vec![error.note("nothing was changed")]);
            }
            session.set_prune_decision(decision);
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
            if should_confirm && !saved::confirm_with_unchanged_inputs(question, &plan)? {
                eprint("Nothing was changed.\n");
                return Ok(EXIT_INTERRUPTED);
            }
            reviewed = Some(ApprovedPlan {
                plan,
                unreported: unreported.unwrap_or_default(),
                approval: Approval::for_new_plan(should_confirm),
                calls: calls.unwrap_or_default(),
                fail_on,
            });
        } else if self.prune.to_settings().is_some() {
            prune_first::decide(&mut session)?;
        }
        self.warn_if_no_terminal();
        if !self.is_nested {
            session.record_command_for_takeover();
        }
        let mut outcome = self.apply_and_report(&session, reviewed.clone(), &[]);
        // Hosts record their progress, so resume in case another worker can reach them. Stop if the
        // same worker is lost twice, because a task may be killing it.
        let mut seen_workers = BTreeSet::new();
        while matches!(outcome, Ok(EXIT_UNREACHABLE)) && self.target.to_targets().is_empty() {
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

    /// Checks a new plan against the rules, and adds their verdicts to it.
    fn check_rules(
        &self,
        session: &Session,
        document: &mut PlanDocument,
    ) -> Result<(), Vec<Diagnostic>> {
        let mut command =
            saved::recorded_command(session, &self.hosts, &self.playbook, &self.connection, None)?;
        self.prune.save_to(&mut command);
        command.target = self.target.to_targets();
        // The key is left out, because a policy could guess secrets from their fingerprints with it.
        document.command = command;
        rules::annotate(session, document);
        self.rules.check(session, document)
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
            unreported,
            approval: Approval::for_new_plan(!self.yes),
            calls: session.take_calls().unwrap_or_default(),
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
}

/// A plan that restricts an apply to the changes that it lists.
#[derive(Clone)]
struct ApprovedPlan {
    plan: plan::Plan,
    unreported: Vec<Unreported>,
    calls: Vec<HostCalls>,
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
