//! The options of a run.

use super::batch::prompts::Prompts;
use super::confirmation::Confirmation;
use super::selection::TargetFilter;
use crate::plan::Plan;
use std::collections::HashSet;
use std::path::PathBuf;
use std::sync::Arc;

/// The options of a run and of its connections, from the command line and `ansible.cfg`. Variables and keywords override them.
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
    /// The port of hosts for which nothing else gives one.
    pub port: Option<u16>,
    /// `-f`: how many hosts work at a time.
    pub forks: usize,
    /// `--force-handlers`.
    pub force_handlers: bool,
    /// The `strategy` of plays that name none.
    pub strategy: Option<String>,
    /// True if notifying an unknown handler is an error, and not only a warning.
    pub error_on_missing_handler: bool,
    /// `poll_interval`: the seconds between two polls of a background task.
    pub poll: Option<f64>,
    /// `--start-at-task`: the tasks before this one are skipped.
    pub start_at: Option<String>,
    /// The `no_log` of tasks that do not set it.
    pub no_log: bool,
    /// The `any_errors_fatal` of plays that do not set it.
    pub any_errors_fatal: bool,
    /// `--limit`.
    pub limit: Option<String>,
    /// True if all hosts wait for each other before every task.
    pub lockstep: bool,
    /// True if tasks in check mode see hosts as they are, as in Ansible, and not as earlier tasks would leave them.
    pub forgetful: bool,
    /// True if hosts remember handlers that were notified and have not run.
    pub remembers: bool,
    /// The project under which hosts record what is declared. Without one, they record nothing.
    pub project: Option<String>,
    /// `--target`: what the run is limited to; empty for everything.
    pub aims: Vec<TargetFilter>,
    /// `--prune`: whether and how undeclared resources are removed.
    pub prune: Option<Prune>,
    /// `--resume`: whether to resume the last run of the project that broke off.
    pub resumes: bool,
    /// How long the run waits for a host that another run has locked.
    pub lock_timeout: std::time::Duration,
    /// True if the run covers the whole project: no limit, no tags.
    pub whole: bool,
    /// Who answers `vars_prompt`.
    pub prompts: Prompts,
    /// Makes fingerprints of changes, for a plan that is saved or applied.
    pub sealer: Option<Arc<crate::plan::fingerprint::Fingerprinter>>,
}

/// Options that came after release 0.1.0. They are not in [`Settings`], since programs that build one would no longer compile.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct MoreSettings {
    /// `become_exe`, of tasks that do not set it.
    pub become_exe: Option<String>,
    /// `become_flags`, of tasks that do not set them.
    pub become_flags: Option<String>,
    /// `ssh_executable`: the program that stands for ssh.
    pub ssh_program: Option<String>,
    /// `executable`: the shell of `shell` tasks that do not name one.
    pub shell: Option<String>,
    /// `interpreter_python`: what runs modules in Python on hosts that do not name an interpreter.
    pub python: Option<String>,
    /// `inject_invocation`: results name the arguments of their module.
    pub invocation: bool,
    /// `task_timeout`: the `timeout` of tasks that do not set it.
    pub task_timeout: Option<std::time::Duration>,
    /// `--step`: who asks before each task whether it is to run.
    pub steps: Option<Arc<Confirmation>>,
    /// Names under which earlier versions may have recorded the project.
    pub formerly: Vec<String>,
    /// What tells this clone from others, if only the name of its folder identifies the project.
    pub clone: Option<String>,
    /// The first playbook, whose repository's commit is recorded.
    pub(crate) playbook: Option<PathBuf>,
    /// `--lockstep`: turns off speculation, batching and caching, and puts a barrier after every task.
    pub lockstep: bool,
    /// The saved plan that is applied.
    pub plan: Option<ReviewedPlan>,
    /// The command by which another controller would take up the run, if one may.
    pub command: Option<CommandLine>,
    /// The ID of a run of a controller that is gone: this one takes it up.
    pub takes_over: Option<String>,
}

/// A command of this program, where it was given.
#[derive(Debug, Clone)]
pub struct CommandLine {
    /// The folder.
    pub folder: PathBuf,
    /// The arguments.
    pub arguments: Vec<String>,
    /// False if somebody typed passwords besides.
    pub is_whole: bool,
}

/// A saved plan that is applied.
#[derive(Debug, Clone)]
pub struct ReviewedPlan {
    /// Its file.
    pub path: PathBuf,
    /// A key that all copies of this plan share, and no other plan.
    pub key: String,
}

/// `--prune`: how much of what is no longer declared may be removed.
#[derive(Debug, Clone, Default)]
pub struct Prune {
    /// `--prune-max`: how many resources of a host may be removed, whatever share of them that is.
    pub most: Option<usize>,
    /// True if packages are removed too.
    pub packages: bool,
    /// The resources that a saved plan removes, as host, kind and name. Nothing else is removed then.
    pub reviewed: Option<Arc<HashSet<(String, String, String)>>>,
}

impl Prune {
    /// The resources that a plan removes.
    pub fn reviewed(plan: &Plan) -> HashSet<(String, String, String)> {
        let tasks = plan.plays.iter().filter(|play| play.undeclared).flat_map(|play| &play.tasks);
        let rows = tasks.flat_map(|task| &task.hosts);
        rows.flat_map(|(host, row)| row.changes.iter().map(|c| (host.clone(), c.kind.clone(), c.name.clone()))).collect()
    }
}
