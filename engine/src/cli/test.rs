//! `engine test`: checks idempotence, drift repair and removal of playbooks on disposable hosts.

mod old_revision;
mod upgrade;

use super::apply;
use super::exit::CommandResult;
use super::machines::MachineScope;
use super::plan::{run_exit_code, run_plan};
use super::rules::{EXIT_REJECTED, InventoryRules, destructive_test_violation};
use super::setup::config::Config;
use super::setup::inventory::configured_sources;
use super::setup::options::{ConnectionOptions, InventoryOptions, PlaybookOptions, ProfileOptions};
use super::setup::passwords::enable_answer_cache;
use super::setup::runtime::runtime;
use super::setup::session::Session;
use language::diagnostic::{Diagnostic, EXIT_DONE, EXIT_FAILED, EXIT_INTERRUPTED};
use old_revision::OldRevision;
use plan::event::{Observer, Observers};
use plan::{Plan, Recorder};
use report::live::ProgressDisplay;
use report::plan::text;
use run::apply::{PruneSettings, Run, TaskInjection};
use std::sync::Arc;
use terminal::output::{eprint, print};
use terminal::paint::Paint;
use terminal::plural::pluralize;
use terminal::prompt::Terminal;
use terminal::wrap;

/// Test playbooks on disposable hosts (destructive).
///
/// Applies the playbooks and checks that a new plan is empty. Then modifies, stops and deletes
/// managed resources, and checks that `engine drift` reports them and that another apply repairs
/// them. Finally, removes the resources that the playbooks created. Exits with code 3 if any step
/// fails.
///
/// With `--from`, tests an upgrade instead: applies that revision, applies the work tree through a
/// saved plan, and checks that a new plan is empty and that no systemd unit has failed.
///
/// Declared virtual machines that do not exist are created for the test and removed afterwards.
///
/// This command deliberately breaks things. Never run it on hosts that are in use.
#[derive(Debug, clap::Args)]
pub(super) struct Test {
    /// Skip the confirmation prompt (required if there is no terminal)
    #[arg(short = 'y', long, alias = "auto-approve")]
    yes: bool,
    /// Skip the final removal step and keep the applied resources and any new virtual machines
    #[arg(long)]
    keep: bool,
    /// Test the upgrade from this git revision to the work tree
    #[arg(long, value_name = "REVISION")]
    from: Option<String>,
    /// Apply the copy of a revision that standard input describes (used by `--from`)
    #[arg(long, hide = true)]
    apply_old_revision: bool,
    #[command(flatten, next_help_heading = "Inventory and vault options")]
    hosts: InventoryOptions,
    #[command(flatten, next_help_heading = "Playbook options")]
    playbook: PlaybookOptions,
    #[command(flatten, next_help_heading = "Connection options")]
    connection: ConnectionOptions,
}

const IDEMPOTENCE_STEP: &str = "a plan has nothing more to do";

/// A step's result: `Ok` with extra detail if it passed, or `Err` with the reason if it failed.
type StepResult = Result<String, String>;

/// One step of the test.
type Step<'a> = fn(&mut TestRun<'a>) -> Result<StepResult, Vec<Diagnostic>>;

/// The state shared by the test's steps.
struct TestRun<'a> {
    test: &'a Test,
    connection: ConnectionOptions,
    session: Session,
    hosts: Vec<String>,
}

impl Test {
    pub(super) fn run(&self) -> CommandResult {
        if self.apply_old_revision {
            return old_revision::apply_in_this_process(self);
        }
        enable_answer_cache();
        let session = Session::open(&self.hosts, &self.playbook, &self.connection, true)?;
        let is_named =
            !self.hosts.inventory.is_empty() || !configured_sources(&Config::read()).is_empty();
        if let Some(found) = session.inventory_sources.first().filter(|_| self.yes && !is_named) {
            let error = Diagnostic::input(format!("the test would break the hosts of `{found}`"));
            return Err(vec![error.hint(format!("if they are disposable, pass `-i {found}`"))]);
        }
        let hosts = session.require_selected_hosts("all")?;
        if InventoryRules::for_session(&session)
            .report_first_violation(&hosts, destructive_test_violation)?
        {
            return Ok(EXIT_REJECTED);
        }
        let old =
            self.from.as_deref().map(|name| OldRevision::export(name, &session)).transpose()?;
        if !self.confirm_destructive_test(&hosts)? {
            eprint("Nothing was changed.\n");
            return Ok(EXIT_INTERRUPTED);
        }
        MachineScope::for_session(&session)?.with_test_machines(session, self.keep, |session| {
            match &old {
                Some(old) => upgrade::run(self, old, &session, &hosts),
                None => self.run_steps(session, hosts),
            }
        })
    }

    fn run_steps(&self, session: Session, hosts: Vec<String>) -> CommandResult {
        let mut test_run =
            TestRun { test: self, connection: self.connection.clone(), session, hosts };
        let steps: [(&str, Step<'_>); 4] = [
            ("an apply succeeds", TestRun::check_apply),
            (IDEMPOTENCE_STEP, TestRun::check_idempotence),
            (
                "drift detects deliberate changes, and an apply repairs them",
                TestRun::check_drift_repair,
            ),
            ("created resources can be removed", TestRun::check_removal),
        ];
        for (description, step) in steps.into_iter().take(if self.keep { 3 } else { 4 }) {
            if !report_step(description, step(&mut test_run)?) {
                return Ok(EXIT_FAILED);
            }
        }
        Ok(EXIT_DONE)
    }

    /// Returns true if `--yes` is given or the user confirms the destructive test on these hosts.
    /// Fails if there is no terminal to prompt on.
    fn confirm_destructive_test(&self, hosts: &[String]) -> Result<bool, Vec<Diagnostic>> {
        if self.yes {
            return Ok(true);
        }
        let hosts_description = if hosts.len() == 1 {
            hosts[0].clone()
        } else {
            format!("{} hosts ({}, …)", hosts.len(), hosts[0])
        };
        let effect = if self.from.is_some() {
            "applies an older revision of these playbooks, and then the current one"
        } else {
            "changes, stops and finally removes the resources that these playbooks manage"
        };
        let warning = format!("this test is destructive on {hosts_description}: it {effect}");
        if Terminal::open().is_none() {
            return Err(vec![
                Diagnostic::input(warning)
                    .hint("to continue, pass `--yes`; use only disposable hosts"),
            ]);
        }
        eprint(&Diagnostic::input(warning).render_warning(Paint::stderr().colour));
        Ok(super::confirm::ask_confirmation("Continue?"))
    }
}

impl TestRun<'_> {
    /// Opens a new session for the same hosts and playbooks, with `become` if the first apply used
    /// it.
    fn new_session(&self) -> Result<Session, Vec<Diagnostic>> {
        Session::open(&self.test.hosts, &self.test.playbook, &self.connection, true)
    }

    /// Applies the playbooks. The result contains a summary of the changes, or the failures.
    fn check_apply(&mut self) -> Result<StepResult, Vec<Diagnostic>> {
        let (plan, run, failures) = apply_quietly(&self.session)?;
        // Each become user has a separate ledger, so later steps need `become` too.
        self.connection.becomes |= run.used_become();
        Ok(match run_exit_code(&run) {
            EXIT_DONE => Ok(summarize(&plan)),
            _ => Err(failures),
        })
    }

    /// Checks idempotence: a new plan must succeed and have no changes.
    fn check_idempotence(&mut self) -> Result<StepResult, Vec<Diagnostic>> {
        check_empty_plan(&self.new_session()?)
    }

    /// Tampers with managed resources on the hosts, then checks that drift reports all of them and
    /// that an apply repairs them.
    fn check_drift_repair(&mut self) -> Result<StepResult, Vec<Diagnostic>> {
        let session = self.new_session()?;
        let run = session.new_run(true, Arc::new(Observers(Vec::new())))?;
        run.enable_host_locking();
        let injected_drift = runtime()?.block_on(async {
            let injected_drift = run.inject_task_drift(&self.hosts).await;
            run.remotes.close().await;
            injected_drift
        });
        let drift = self.drift()?;
        let undetected: Vec<String> = injected_drift
            .iter()
            .flat_map(|injection| undetected_changes(injection, &drift))
            .collect();
        if !undetected.is_empty() {
            return Ok(Err(format!("drift did not detect:\n  {}", undetected.join("\n  "))));
        }
        let (_, run, failures) = apply_quietly(&self.new_session()?)?;
        if run_exit_code(&run) != EXIT_DONE {
            return Ok(Err(failures));
        }
        let remaining_drift = self.drift()?;
        if remaining_drift.totals().has_work() {
            return Ok(Err(format!(
                "still not as declared:\n{}",
                text::render_changes_only(&remaining_drift, Paint::stdout())
            )));
        }
        let count: usize = injected_drift.iter().map(|injection| injection.changes.len()).sum();
        let problems: Vec<&str> = injected_drift
            .iter()
            .flat_map(|injection| &injection.failure)
            .map(String::as_str)
            .collect();
        let problems = if problems.is_empty() {
            String::new()
        } else {
            format!("; could not be modified: {}", problems.join(", "))
        };
        Ok(Ok(format!(" ({}{problems})", pluralize(count, "resource"))))
    }

    /// Returns the drift of the project on the hosts, as a plan.
    fn drift(&self) -> Result<Plan, Vec<Diagnostic>> {
        let recorder = Arc::new(Recorder::default());
        let session = self.new_session()?;
        let run = session.new_run(false, recorder.clone())?;
        runtime()?.block_on(async {
            run.note_playbooks(&session.playbooks);
            run.drift(&self.hosts, session.project(), &[]).await;
            run.remotes.close().await;
        });
        Ok(recorder.plan())
    }

    /// Checks that the created resources can be removed, by applying an empty playbook for the same
    /// project with pruning.
    fn check_removal(&mut self) -> Result<StepResult, Vec<Diagnostic>> {
        // The playbook's directory is a part of the inventory's identity.
        let playbook = self.session.playbooks.first().and_then(|path| path.canonicalize().ok());
        let empty_playbook = (
            playbook.unwrap_or_default().with_file_name("nothing.yaml"),
            "- hosts: all\n  gather_facts: false\n  tasks: []\n".to_owned(),
        );
        let project = self.session.project().map(str::to_owned);
        let mut session = Session::for_inline_playbook(
            &self.test.hosts,
            &PlaybookOptions::default(),
            &self.connection,
            true,
            empty_playbook,
        )?;
        session.set_project(project);
        session.set_prune(Some(PruneSettings {
            most: Some(usize::MAX),
            packages: false,
            reviewed: None,
        }))?;
        let (plan, run, failures) = apply_quietly(&session)?;
        if run_exit_code(&run) != EXIT_DONE {
            return Ok(Err(failures));
        }
        // Resources that are kept are reported as warnings.
        Ok(Ok(format!(" ({})", pluralize(plan.totals().delete + plan.totals().update, "resource"))))
    }
}

/// Prints a step's result, and returns true if it has passed.
fn report_step(description: &str, result: StepResult) -> bool {
    let paint = Paint::stdout();
    match &result {
        Ok(details) => {
            let line = format!("{}  {description}{details}\n", paint.green("passed"));
            print(&wrap::for_stdout(&line));
        }
        Err(reason) => print(&format!("{}  {description}\n{reason}\n", paint.red("failed"))),
    }
    result.is_ok()
}

/// Returns the totals of a plan, as the details of a step.
fn summarize(plan: &Plan) -> String {
    format!(" ({})", text::summary(plan).trim_start_matches("Plan: ").trim_end_matches('.'))
}

fn check_empty_plan(session: &Session) -> Result<StepResult, Vec<Diagnostic>> {
    let (plan, run) = run_plan(session, &ProfileOptions::default(), |document| Ok(document.plan))?;
    let is_empty = run_exit_code(&run) == EXIT_DONE && !plan.totals().has_work();
    Ok(if is_empty { Ok(String::new()) } else { Err(text::render(&plan, Paint::stdout())) })
}

/// Applies a session's playbooks quietly. Returns the recorded changes, the run, and the text of
/// its failures.
fn apply_quietly(session: &Session) -> Result<(Plan, Arc<Run>, String), Vec<Diagnostic>> {
    let (recorder, progress) = (
        Arc::new(Recorder::default()),
        Arc::new(ProgressDisplay::for_quiet_apply(session.verbosity)),
    );
    let observers: Vec<Arc<dyn Observer>> = vec![recorder.clone(), progress.clone()];
    let run = session.new_run(true, Arc::new(Observers(observers)))?;
    run.enable_host_locking();
    runtime()?.block_on(apply::execution::run_apply(&run, &session.playbooks))?;
    Ok((recorder.plan(), run, progress.failure_report()))
}

/// Returns the tampered resources of a task that drift did not report. A failed check of that task
/// counts as a report.
fn undetected_changes(injection: &TaskInjection, drift: &Plan) -> Vec<String> {
    let is_reported = |name: &str| {
        drift.host_results(&injection.host).any(|(task, row)| {
            row.changes.iter().any(|change| change.name == name)
                || row.failed && task.place == injection.place
        })
    };
    let undetected = injection.changes.iter().filter(|change| !is_reported(&change.name));
    undetected
        .map(|change| format!("{}: {} {}", injection.host, change.kind, change.name))
        .collect()
}
