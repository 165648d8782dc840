//! The settings of one module run.

use crate::state_files::journal_files::PendingJournalEntry;
use crate::{Host, Overlay, TaskState, processes};
use protocol::model::text::Text;
use protocol::wire::GuardedAttempt;
use protocol::wire::Notifications;
use std::path::PathBuf;
use std::time::Duration;

/// Everything that is decided before a module runs. It does not change while the module runs.
#[derive(Default)]
pub struct ModuleRun {
    /// True if writes are performed. Otherwise they are simulated in the overlay.
    pub is_live: bool,
    /// True if the run only reports what it would change, as in Ansible's check mode.
    pub is_check_only: bool,
    /// True if the task is replayed from the ledger, so that content referenced by hash is
    /// unavailable.
    pub is_drift_check: bool,
    /// Distinguishes the task from others that declare the same resources. May be empty.
    pub task_id: String,
    /// The task's environment variables.
    pub environment: Vec<(String, String)>,
    /// The Python interpreters to prefer to the discovered one.
    pub python_candidates: Vec<String>,
    /// Once it expires, the run's programs are killed, and the run fails at its next step.
    pub timeout: Option<Duration>,
    /// The handlers that are saved as pending before the first change, so that they are not lost if
    /// the run is interrupted.
    pub notifications: Notifications,
    /// The journal entry to write before the first change.
    pub start_entry: Option<PendingJournalEntry>,
    /// Set for a task with `creates` or `removes`.
    pub attempt: Option<Box<GuardedAttempt>>,
    /// The ID under which whatever affects logins is backed up before it changes.
    pub access_backup_id: Option<String>,
    /// True if the arguments contain a secret, so that everything the module writes is secret.
    pub has_secrets: bool,
    /// The text that the module writes, with its secrets redacted, to be shown in its diff.
    pub redacted_text: Option<Text>,
    /// True if placeholders replace some values in the arguments.
    pub has_gaps: bool,
    /// True if nothing reads the return values.
    pub is_result_unused: bool,
    /// True if no caller needs to know which resources the task manages.
    pub skips_resource_tracking: bool,
    /// True if no earlier task changes any host, so that a failure in a plan would recur in the apply.
    pub is_before_any_change: bool,
    /// True if the planned programs really run before this task, unlike with `--target`.
    pub follows_planned_programs: bool,
    /// True if each recursive change is planned as one change.
    pub summarises_trees: bool,
    /// True if only the changes are used, to compare them with those at another time.
    pub is_recheck: bool,
    /// The request under whose ID changes may be streamed before the response.
    pub streamed_request: Option<u64>,
    /// True in a plan with `--observe`.
    pub observes: bool,
    /// Set if the task's own command may run in the sandbox.
    pub observed_command: Option<Box<protocol::wire::ObservedCommand>>,
    /// Asks the ledger whether a project has been applied. That is slow, so only a doubtful answer does.
    pub was_applied: Option<fn(&protocol::ledger::TaskOwner) -> bool>,
    /// True for `changed_when: false`.
    pub is_declared_read_only: bool,
    /// The playbook's directory, if the task runs on the controller.
    pub project_directory: Option<PathBuf>,
}

impl ModuleRun {
    /// Returns the settings of a run that has nothing but an environment.
    pub fn new(is_live: bool, environment: Vec<(String, String)>) -> ModuleRun {
        ModuleRun { is_live, environment, ..ModuleRun::default() }
    }
}

impl Host {
    /// Starts the next module run. A live run discards any preceding plan, whose predictions may no
    /// longer be valid.
    pub fn begin_module_run(&mut self, run: ModuleRun) {
        self.live = run.is_live;
        self.programs.reset(processes::session::with_session_variables(run.environment.clone()));
        if let Some(timeout) = run.timeout {
            self.programs.set_timeout(timeout);
        }
        self.changes.reset(run.streamed_request);
        self.blobs.read_along(None);
        self.declared.clear();
        self.writes_secret = run.has_secrets;
        self.task = TaskState::default();
        self.memory.module_run.clear();
        if let Some(id) = &run.access_backup_id {
            self.enable_lockout_protection(id.clone());
        }
        if run.is_live {
            self.memory.clear_plan_state();
            self.overlay = Overlay::default();
        }
        self.run = run;
    }

    /// Begins a dry run with the current environment and this `timeout`, to check what the same
    /// module would still change.
    pub fn begin_recheck(&mut self, timeout: Duration) {
        let environment = std::mem::take(&mut self.programs.environment);
        self.begin_module_run(ModuleRun {
            timeout: Some(timeout),
            environment,
            ..ModuleRun::default()
        });
    }

    /// Returns an ID that distinguishes the task from others that declare the same resources.
    pub fn task_id(&self) -> &str {
        &self.run.task_id
    }

    /// Returns true if nothing reads the return values, so that expensive ones may be omitted.
    pub fn is_result_unused(&self) -> bool {
        self.run.is_result_unused
    }

    /// Returns true if everything that the module writes is secret.
    pub fn writes_secret(&self) -> bool {
        self.writes_secret
    }

    /// Returns true if earlier tasks may change another host first. They have all run by the time of
    /// a live run, and so of its dry run.
    fn may_follow_remote_change(&self) -> bool {
        !self.run.is_live && !self.run.is_before_any_change
    }

    /// Returns true if a part of this text from the arguments is known only after apply. If the
    /// request has no such gaps, all text is the user's own, even if it looks like a placeholder.
    pub fn has_gap(&self, text: &str) -> bool {
        self.run.has_gaps && protocol::model::format1::has_unknown_part(text)
    }

    /// Returns true if the current module run only reports what it would change, as in Ansible's
    /// check mode. Earlier tasks of the same kind have then created nothing that it needs.
    pub fn is_check_only(&self) -> bool {
        self.run.is_check_only
    }

    /// Returns true if the current module run belongs to a plan with `--observe`.
    pub fn observes(&self) -> bool {
        self.run.observes
    }

    /// Returns true if the current module run is a drift check replayed from the ledger.
    pub fn is_drift_check(&self) -> bool {
        self.run.is_drift_check
    }

    /// Returns true if this is a plan in which earlier tasks may yet prevent a failure of the
    /// current one, because they may change this host or another.
    pub(crate) fn earlier_tasks_may_fix(&self) -> bool {
        !self.live
            && !self.run.is_drift_check
            && (self.may_follow_remote_change() || self.overlay.is_begun)
    }
}
