//! The released options of a run, and their conversion to [`RunOptions`] and [`Mode`].

use crate::apply::{
    CommandLine, DestroyScope, Prompts, PruneSettings, ReviewedPlan, Run, StepConfirmation,
    TargetFilter, UndoScope,
};
use crate::declarations::{Collector, SnapshotRecorder};
use crate::explain::Inspector;
use crate::graph::compile::Compiler;
use crate::unstable::{Mode, RunOptions, RunParts, new_run};
use crate::vars::Fleet;
use host::ledger::undo::UndoLimits;
use plan::event::Observer;
use remote::Remotes;
use std::path::PathBuf;
use std::sync::Arc;

/// The options of a run and of its connections, from the command line and `ansible.cfg`. Variables
/// and keywords override them.
#[derive(Debug, Clone)]
pub struct Settings {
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
    /// `-T`, in seconds.
    pub timeout: u64,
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
    pub poll: Option<f64>,
    /// `--start-at-task`: the tasks before this one are skipped.
    pub start_at: Option<String>,
    /// The default `no_log` for tasks.
    pub no_log: bool,
    /// The default `any_errors_fatal` for plays.
    pub any_errors_fatal: bool,
    /// `--limit`.
    pub limit: Option<String>,
    /// True if all hosts wait for each other before every task.
    pub lockstep: bool,
    /// If true, tasks in check mode see the hosts' actual state, as in Ansible, instead of the
    /// state that earlier tasks would produce.
    pub forgetful: bool,
    /// If true, hosts record handlers that were notified but have not run.
    pub remembers: bool,
    /// The project under which hosts record declared resources. Without one, they record nothing.
    pub project: Option<String>,
    /// `--target`: the hosts and resources that the run is limited to. Empty means no limit.
    pub aims: Vec<TargetFilter>,
    /// `--prune`: whether and how undeclared resources are removed.
    pub prune: Option<PruneSettings>,
    /// `--resume`: if true, resume the project's last interrupted run.
    pub resumes: bool,
    /// How long the run waits for a host that another run has locked.
    pub lock_timeout: std::time::Duration,
    /// True if the run covers the whole project: no limit, no tags.
    pub whole: bool,
    /// Provides the answers to `vars_prompt`.
    pub prompts: Prompts,
    /// Computes change fingerprints for a plan that is being saved or applied.
    pub sealer: Option<Arc<plan::fingerprint::Fingerprinter>>,
}

/// Options added after release 0.1.0. Adding them to [`Settings`] would break programs that
/// construct that struct.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct MoreSettings {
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
    pub invocation: bool,
    /// `task_timeout`: the default `timeout` for tasks.
    pub task_timeout: Option<std::time::Duration>,
    /// `--step`: prompts for confirmation before each task.
    pub steps: Option<Arc<StepConfirmation>>,
    /// Names under which earlier versions may have recorded the project.
    pub formerly: Vec<String>,
    /// Distinguishes this clone from others if the project is identified only by its directory
    /// name.
    pub clone: Option<String>,
    /// The first playbook, whose repository's commit is recorded.
    pub playbook: Option<PathBuf>,
    /// `--lockstep`: turns off speculation, batching and caching, and puts a barrier after every
    /// task.
    pub lockstep: bool,
    /// The saved plan being applied.
    pub plan: Option<ReviewedPlan>,
    /// The command that another controller would use to take over the run, if takeover is allowed.
    pub command: Option<CommandLine>,
    /// The ID of a run to take over from a controller that has died.
    pub takes_over: Option<String>,
    /// The scope of `engine destroy`. [`Settings::prune`] must also be set.
    pub destroy: Option<Arc<DestroyScope>>,
    /// What to undo, and how much undo data to keep.
    pub undo: UndoSettings,
    /// Evaluation without contacting hosts.
    pub offline: OfflineSettings,
    /// `--record`: receives the facts and the results of read-only tasks.
    pub recorder: Option<Arc<SnapshotRecorder>>,
}

/// Options for undoing runs.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct UndoSettings {
    /// The scope of `engine undo`, or `None` if this run is not an undo.
    pub scope: Option<Arc<UndoScope>>,
    /// How much undo data hosts keep.
    pub limits: UndoLimits,
}

/// Options for offline evaluation, which `engine diff` and `engine explain` use.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct OfflineSettings {
    /// Makes a plan offline: it contacts no host, and passes what tasks declare to this collector.
    /// For an untrusted project, the process must be confined (see `language::confinement`).
    pub collector: Option<Arc<Collector>>,
    /// `engine explain`: inspects the variables and tasks of an offline run.
    pub inspector: Option<Arc<Inspector>>,
}

/// The components needed to create a run.
pub struct RunSetup {
    /// The inventory, and the variables of all hosts.
    pub fleet: Arc<Fleet>,
    /// Compiles plays into steps.
    pub compiler: Compiler,
    /// Connects to hosts.
    pub remotes: Remotes,
    /// Receives all events.
    pub observer: Arc<dyn Observer>,
    /// True for an apply, false for a plan.
    pub live: bool,
    /// Options.
    pub settings: Settings,
    /// The inventory sources.
    pub inventory_sources: Vec<String>,
}

impl Run {
    /// Creates a run without starting it.
    pub fn new(setup: RunSetup) -> Arc<Run> {
        Run::with_more_settings(setup, MoreSettings::default())
    }

    /// Like `new`, with additional options.
    pub fn with_more_settings(setup: RunSetup, more_settings: MoreSettings) -> Arc<Run> {
        let RunSetup { fleet, compiler, remotes, observer, live, settings, inventory_sources } =
            setup;
        let mode = mode(live, fleet.prediction.is_some(), &settings, &more_settings.offline);
        let options = options(settings, more_settings);
        new_run(RunParts { fleet, compiler, remotes, observer, mode, options, inventory_sources })
    }
}

fn mode(live: bool, has_prediction: bool, settings: &Settings, offline: &OfflineSettings) -> Mode {
    let will_be_applied = settings.sealer.is_some();
    match offline.collector.clone() {
        // Even with `live`, a run with a collector must not contact hosts.
        Some(collector) => Mode::Offline { collector, inspector: offline.inspector.clone() },
        None if live => Mode::Apply,
        None if has_prediction => Mode::Plan { will_be_applied },
        None => Mode::Check { will_be_applied },
    }
}

fn options(settings: Settings, more: MoreSettings) -> RunOptions {
    RunOptions {
        connection: settings.connection,
        user: settings.user,
        key_file: settings.key_file,
        ssh_args: settings.ssh_args,
        host_key_checking: settings.host_key_checking,
        connect_timeout_seconds: settings.timeout,
        becomes: settings.becomes,
        become_method: settings.become_method,
        become_user: settings.become_user,
        become_password: settings.become_password,
        password: settings.password,
        port: settings.port,
        forks: settings.forks,
        force_handlers: settings.force_handlers,
        strategy: settings.strategy,
        error_on_missing_handler: settings.error_on_missing_handler,
        poll_seconds: settings.poll,
        start_at: settings.start_at,
        no_log: settings.no_log,
        any_errors_fatal: settings.any_errors_fatal,
        limit: settings.limit,
        has_task_barriers: settings.lockstep,
        uses_ansible_behaviour: settings.forgetful,
        records_pending_handlers: settings.remembers,
        project: settings.project,
        targets: settings.aims,
        prune: settings.prune,
        prune_selection: Default::default(),
        prune_decision: None,
        ssh_retries: 0,
        outlives_connections: false,
        baselines: None,
        prunes_after_plays: false,
        allowed_hosts: None,
        lists_as_released: false,
        unhealthy_hosts: Default::default(),
        resumes: settings.resumes,
        lock_timeout: settings.lock_timeout,
        is_whole_project: settings.whole,
        prompts: settings.prompts,
        fingerprinter: settings.sealer,
        become_exe: more.become_exe,
        become_flags: more.become_flags,
        ssh_program: more.ssh_program,
        shell: more.shell,
        python: more.python,
        injects_invocation: more.invocation,
        task_timeout: more.task_timeout,
        step_confirmation: more.steps,
        plugin_check: None,
        requires_hosts: false,
        former_project_names: more.formerly,
        clone_id: more.clone,
        playbook: more.playbook,
        disables_optimizations: more.lockstep,
        observes: false,
        call_log: None,
        is_strict: true,
        saved_plan: more.plan,
        command_line: more.command,
        taken_over_run: more.takes_over,
        destroy: more.destroy,
        snapshot_recorder: more.recorder,
        undo_scope: more.undo.scope,
        undo_limits: more.undo.limits,
    }
}

/// Returns the value of the released field `Run::settings`.
pub(crate) fn released_settings(options: &RunOptions) -> Settings {
    Settings {
        connection: options.connection.clone(),
        user: options.user.clone(),
        key_file: options.key_file.clone(),
        ssh_args: options.ssh_args.clone(),
        host_key_checking: options.host_key_checking,
        timeout: options.connect_timeout_seconds,
        becomes: options.becomes,
        become_method: options.become_method.clone(),
        become_user: options.become_user.clone(),
        become_password: options.become_password.clone(),
        password: options.password.clone(),
        port: options.port,
        forks: options.forks,
        force_handlers: options.force_handlers,
        strategy: options.strategy.clone(),
        error_on_missing_handler: options.error_on_missing_handler,
        poll: options.poll_seconds,
        start_at: options.start_at.clone(),
        no_log: options.no_log,
        any_errors_fatal: options.any_errors_fatal,
        limit: options.limit.clone(),
        lockstep: options.has_task_barriers,
        forgetful: options.uses_ansible_behaviour,
        remembers: options.records_pending_handlers,
        project: options.project.clone(),
        aims: options.targets.clone(),
        prune: options.prune.clone(),
        resumes: options.resumes,
        lock_timeout: options.lock_timeout,
        whole: options.is_whole_project,
        prompts: options.prompts.clone(),
        sealer: options.fingerprinter.clone(),
    }
}
