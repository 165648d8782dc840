//! The options of a run.

use super::batch::prompts::Prompts;
use super::confirmation::StepConfirmation;
use super::destroy::DestroyScope;
use super::pruning::{PruneDecision, PruneSelection};
use super::records::undo::UndoScope;
use super::selection::TargetFilter;
use crate::declarations::SnapshotRecorder;
use host::ledger::undo::UndoLimits;
use language::diagnostic::Diagnostic;
use plan::Plan;
use std::collections::HashSet;
use std::path::PathBuf;
use std::sync::Arc;

/// Checks the plugins that were found for these playbooks.
type PluginCheck = fn(&[PathBuf]) -> Result<(), Vec<Diagnostic>>;

/// What a plan runs in the sandbox.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Observation {
    /// `--no-observe`.
    Nothing,
    /// The registered commands with `changed_when: false`.
    Queries,
    /// `--observe`: other commands too. The plan also reads the packages that it would install.
    Everything,
}

impl RunOptions {
    /// Returns true if answers that may change decide a plan's conditions. The apply then needs the
    /// allowance to run a task that they have ruled out.
    pub fn expects_answers(&self) -> bool {
        self.observation != Observation::Nothing && self.expects_answers.unwrap_or(!self.is_strict)
    }
}

/// The options of a run and of its connections, from the command line and `ansible.cfg`. Variables
/// and keywords override them.
#[derive(Debug, Clone)]
pub struct RunOptions {
    /// `-c`.
    pub connection: Option<String>,
    /// `-u`.
    pub user: Option<String>,
    /// `--private-key`.
    pub key_file: Option<String>,
    /// `--ssh-common-args`, split into words.
    pub ssh_args: Vec<String>,
    /// `host_key_checking`.
    pub host_key_checking: bool,
    /// If set, connections to other hosts are refused.
    pub allowed_hosts: Option<super::allowed_hosts::AllowedHosts>,
    /// `-T`, in seconds.
    pub connect_timeout_seconds: u64,
    /// `[ssh_connection] retries`.
    pub ssh_retries: u32,
    /// True if a task finishes although its connection is lost. The process must then call
    /// `Remotes::abort` if it is interrupted.
    pub outlives_connections: bool,
    /// `-b`.
    pub becomes: bool,
    /// `--become-method`.
    pub become_method: Option<String>,
    /// `--become-user`.
    pub become_user: Option<String>,
    /// `-K`.
    pub become_password: Option<String>,
    /// `-k`.
    pub password: Option<String>,
    /// The default port for hosts that do not set one.
    pub port: Option<u16>,
    /// `-f`: the maximum number of hosts processed in parallel.
    pub forks: usize,
    /// `--force-handlers`.
    pub force_handlers: bool,
    /// The default `strategy` for plays.
    pub strategy: Option<String>,
    /// If true, notifying an unknown handler is an error instead of a warning.
    pub error_on_missing_handler: bool,
    /// `poll_interval`: the polling interval for background tasks, in seconds.
    pub poll_seconds: Option<f64>,
    /// `--start-at-task`: the tasks before this one are skipped.
    pub start_at: Option<String>,
    /// The default `no_log` for tasks.
    pub no_log: bool,
    /// The default `any_errors_fatal` for plays.
    pub any_errors_fatal: bool,
    /// `--limit`.
    pub limit: Option<String>,
    /// True if all hosts wait for each other before every task, as in Ansible's `linear` strategy.
    pub has_task_barriers: bool,
    /// True under an Ansible command name. Warnings are then limited to Ansible's, and tasks in
    /// check mode see the hosts' actual state, not the state that earlier tasks would produce.
    pub uses_ansible_behaviour: bool,
    /// If true, hosts record handlers that were notified but have not run.
    pub records_pending_handlers: bool,
    /// True if only the hosts that have a ledger already record the run.
    pub needs_ledger: bool,
    /// The project under which hosts record declared resources. Without one, they record nothing.
    pub project: Option<String>,
    /// `--target`: the hosts and resources that the run is limited to. Empty means no limit.
    pub targets: Vec<TargetFilter>,
    /// `--prune`: whether and how undeclared resources are removed.
    pub prune: Option<PruneSettings>,
    /// Which of them.
    pub prune_selection: PruneSelection,
    /// What the plan before this apply has decided about them.
    pub prune_decision: Option<Arc<PruneDecision>>,
    /// `--resume`: if true, resume the project's last interrupted run.
    pub resumes: bool,
    /// The hosts that a saved plan skips although they may be out of service. Each counts as failed
    /// in its wave of a rolling update.
    pub unhealthy_hosts: std::collections::HashSet<String>,
    /// How long the run waits for a host that another run has locked.
    pub lock_timeout: std::time::Duration,
    /// True if the run covers the whole project: no limit, no tags.
    pub is_whole_project: bool,
    /// True if the run has a limit, but all of the project's tasks.
    pub is_only_limited: bool,
    /// Provides the answers to `vars_prompt`.
    pub prompts: Prompts,
    /// Computes change fingerprints for a plan that is being saved or applied.
    pub fingerprinter: Option<Arc<plan::fingerprint::Fingerprinter>>,
    /// Receives the calls of a plan that is going to be applied.
    pub call_log: Option<Arc<plan::calls::CallLog>>,
    /// Receives the baselines of a plan that this process goes on to apply.
    pub baselines: Option<Arc<super::recheck::Baselines>>,
    /// `--strict`: an apply makes only the changes that its plan lists.
    pub is_strict: bool,
    /// The default `become_exe` for tasks.
    pub become_exe: Option<String>,
    /// The default `become_flags` for tasks.
    pub become_flags: Option<String>,
    /// `ssh_executable`: the SSH client program.
    pub ssh_program: Option<String>,
    /// `executable`: the default shell for `shell` tasks.
    pub shell: Option<String>,
    /// `interpreter_python`: the default interpreter for Python modules on hosts.
    pub python: Option<String>,
    /// `inject_invocation`: if true, results include their module's arguments.
    pub injects_invocation: bool,
    /// `task_timeout`: the default `timeout` for tasks.
    pub task_timeout: Option<std::time::Duration>,
    /// `--step`: prompts for confirmation before each task.
    pub step_confirmation: Option<Arc<StepConfirmation>>,
    /// Called once the playbooks and their roles are loaded. An error refuses the run.
    pub plugin_check: Option<PluginCheck>,
    /// True if the run fails unless a play has a host, because the user has named no playbook.
    pub requires_hosts: bool,
    /// Names under which earlier versions may have recorded the project.
    pub former_project_names: Vec<String>,
    /// Distinguishes this clone from others if the project is identified only by its directory
    /// name.
    pub clone_id: Option<String>,
    /// The first playbook, whose repository's commit is recorded.
    pub playbook: Option<PathBuf>,
    /// `--lockstep`: turns off speculation, batching and caching, and puts a barrier after every
    /// task.
    pub disables_optimizations: bool,
    /// What a plan looks at, instead of leaving it unknown.
    pub observation: Observation,
    /// Whether answers that may change decide a plan's conditions. By default, they do unless it is strict.
    pub expects_answers: Option<bool>,
    /// The saved plan being applied.
    pub saved_plan: Option<ReviewedPlan>,
    /// The ID that has been announced for the run, if any.
    pub run_id: Option<super::records::run_id::RunId>,
    /// The command that another controller would use to take over the run, if takeover is allowed.
    pub command_line: Option<CommandLine>,
    /// The ID of a run to take over from a controller that has died.
    pub taken_over_run: Option<String>,
    /// The scope of `engine destroy`. `prune` must also be set.
    pub destroy: Option<Arc<DestroyScope>>,
    /// The scope of `engine undo`, or `None` if this run is not an undo.
    pub undo_scope: Option<Arc<UndoScope>>,
    /// How much undo data hosts keep.
    pub undo_limits: UndoLimits,
    /// `--record`: receives the facts and the results of read-only tasks.
    pub snapshot_recorder: Option<Arc<SnapshotRecorder>>,
}

/// An `engine` command line and its working directory.
#[derive(Debug, Clone)]
pub struct CommandLine {
    /// The working directory.
    pub folder: PathBuf,
    /// The arguments.
    pub arguments: Vec<String>,
    /// True if the arguments are enough to repeat the run; false if the user also typed passwords.
    pub is_whole: bool,
}

/// A saved plan being applied.
#[derive(Debug, Clone)]
pub struct ReviewedPlan {
    /// The path of the plan file.
    pub path: PathBuf,
    /// A key that is unique to this plan and shared by all its copies.
    pub key: String,
}

/// `--prune`: limits on removing resources that are no longer declared.
#[derive(Debug, Clone, Default)]
pub struct PruneSettings {
    /// `--prune-max`: the maximum number of resources to remove from a host, regardless of their
    /// share of the total.
    pub most: Option<usize>,
    /// True if packages are removed too.
    pub packages: bool,
    /// The resources that a saved plan removes, as host, kind and name. If set, nothing else is
    /// removed.
    pub reviewed: Option<Arc<HashSet<(String, String, String)>>>,
}

impl PruneSettings {
    /// The resources that a plan removes. A host whose prune has failed in the plan has none, even if
    /// the cause no longer holds.
    pub fn planned_removals(plan: &Plan) -> HashSet<(String, String, String)> {
        let tasks = plan.plays.iter().filter(|play| play.undeclared).flat_map(|play| &play.tasks);
        let rows = tasks.flat_map(|task| &task.hosts);
        let refused: HashSet<&String> =
            rows.clone().filter(|(_, row)| row.failed).map(|(host, _)| host).collect();
        rows.filter(|(host, _)| !refused.contains(host))
            .flat_map(|(host, row)| {
                row.changes.iter().map(|c| (host.clone(), c.kind.clone(), c.name.clone()))
            })
            .collect()
    }
}
