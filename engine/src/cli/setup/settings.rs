//! Resolves a run's settings from the command line, the environment and `ansible.cfg`.

use super::config::Config;
use super::options::{ConnectionOptions, InventoryOptions, PlaybookOptions};
use super::passwords::{Passwords, read_answer};
use super::session::DEFAULT_LOCK_TIMEOUT_SECONDS;
use host::ledger::undo::UndoLimits;
use language::diagnostic::Diagnostic;
use run::apply::{Prompts, RunOptions};
use std::io::IsTerminal;

/// The default number of hosts to work on in parallel.
const DEFAULT_FORKS: usize = 50;

/// Resolves the options of a run from the command line, the environment and `ansible.cfg`, in that
/// order of precedence. May prompt for passwords.
///
/// # Errors
/// Fails if a password cannot be read or the SSH arguments cannot be parsed.
pub(super) fn resolve_run_options(
    hosts: &InventoryOptions,
    connection: &ConnectionOptions,
    playbook_options: &PlaybookOptions,
    config: &Config,
) -> Result<RunOptions, Vec<Diagnostic>> {
    let number = |variable: &str, key: &str| {
        config.text(variable, "defaults", key).and_then(|t| t.parse::<u64>().ok())
    };
    let escalation = |variable: &str, key: &str| config.text(variable, "privilege_escalation", key);
    let ssh = |variable: &str, key: &str| config.text(variable, "ssh_connection", key);
    let common_args = connection
        .ssh_common_args
        .clone()
        .or_else(|| ssh("ANSIBLE_SSH_COMMON_ARGS", "ssh_common_args"));
    let extra = connection
        .ssh_extra_args
        .clone()
        .or_else(|| ssh("ANSIBLE_SSH_EXTRA_ARGS", "ssh_extra_args"));
    let mut ssh_args = Vec::new();
    for text in [ssh("ANSIBLE_SSH_ARGS", "ssh_args"), common_args, extra].into_iter().flatten() {
        ssh_args.extend(transport::split_args(&text).map_err(|e| vec![*e])?);
    }
    let passwords = Passwords::collect(connection, config)?;
    playbook::library::add_module_dirs(
        connection
            .module_path
            .iter()
            .flat_map(|text| std::env::split_paths(text).collect::<Vec<_>>()),
    );
    let has_all_tasks = playbook_options.tags.is_empty()
        && playbook_options.skip_tags.is_empty()
        && playbook_options.start_at_task.is_none();
    Ok(RunOptions {
        connection: connection.connection.clone().or_else(|| {
            config.text("ANSIBLE_TRANSPORT", "defaults", "transport").filter(|kind| kind != "smart")
        }),
        user: connection
            .user
            .clone()
            .or_else(|| config.text("ANSIBLE_REMOTE_USER", "defaults", "remote_user")),
        key_file: connection
            .private_key
            .clone()
            .or_else(|| config.text("ANSIBLE_PRIVATE_KEY_FILE", "defaults", "private_key_file")),
        ssh_args,
        port: config
            .text("ANSIBLE_REMOTE_PORT", "defaults", "remote_port")
            .and_then(|t| t.parse().ok()),
        password: passwords.login,
        host_key_checking: config
            .flag("ANSIBLE_HOST_KEY_CHECKING", "defaults", "host_key_checking")
            .unwrap_or(true),
        connect_timeout_seconds: connection
            .timeout
            .or_else(|| number("ANSIBLE_TIMEOUT", "timeout"))
            .unwrap_or(10),
        ssh_retries: ssh_retries(config)?,
        outlives_connections: false,
        becomes: connection.becomes
            || config.flag("ANSIBLE_BECOME", "privilege_escalation", "become").unwrap_or(false),
        become_method: connection
            .become_method
            .clone()
            .or_else(|| escalation("ANSIBLE_BECOME_METHOD", "become_method")),
        become_user: connection
            .become_user
            .clone()
            .or_else(|| escalation("ANSIBLE_BECOME_USER", "become_user")),
        become_password: passwords.escalation,
        forks: connection
            .forks
            .or_else(|| number("ANSIBLE_FORKS", "forks").map(|n| n as usize))
            .unwrap_or(DEFAULT_FORKS),
        force_handlers: playbook_options.force_handlers
            || config.flag("ANSIBLE_FORCE_HANDLERS", "defaults", "force_handlers").unwrap_or(false),
        strategy: config.text("ANSIBLE_STRATEGY", "defaults", "strategy"),
        error_on_missing_handler: config
            .flag("ANSIBLE_ERROR_ON_MISSING_HANDLER", "defaults", "error_on_missing_handler")
            .unwrap_or(true),
        poll_seconds: config
            .text("ANSIBLE_POLL_INTERVAL", "defaults", "poll_interval")
            .and_then(|t| t.parse().ok()),
        start_at: playbook_options.start_at_task.clone(),
        no_log: config.flag("ANSIBLE_NO_LOG", "defaults", "no_log").unwrap_or(false),
        any_errors_fatal: config
            .flag("ANSIBLE_ANY_ERRORS_FATAL", "defaults", "any_errors_fatal")
            .unwrap_or(false),
        limit: hosts.limit.clone(),
        allowed_hosts: hosts.allowed.clone(),
        has_task_barriers: false,
        uses_ansible_behaviour: false,
        records_pending_handlers: true,
        needs_ledger: false,
        project: None,
        targets: Vec::new(),
        prune: None,
        prune_selection: Default::default(),
        prune_decision: None,
        unhealthy_hosts: Default::default(),
        resumes: false,
        lock_timeout: std::time::Duration::from_secs(DEFAULT_LOCK_TIMEOUT_SECONDS),
        is_whole_project: has_all_tasks && hosts.limit.is_none(),
        is_only_limited: has_all_tasks && hosts.limit.is_some(),
        prompts: Prompts::new(std::io::stdin().is_terminal().then_some(read_answer)),
        fingerprinter: None,
        call_log: None,
        baselines: None,
        is_strict: config.flag("ENGINE_STRICT", "engine", "strict") == Some(true),
        become_exe: escalation("ANSIBLE_BECOME_EXE", "become_exe"),
        become_flags: escalation("ANSIBLE_BECOME_FLAGS", "become_flags"),
        ssh_program: ssh("ANSIBLE_SSH_EXECUTABLE", "ssh_executable"),
        shell: config.text("ANSIBLE_EXECUTABLE", "defaults", "executable"),
        python: config.text("ANSIBLE_PYTHON_INTERPRETER", "defaults", "interpreter_python"),
        injects_invocation: config.flag(
            "ANSIBLE_INJECT_INVOCATION",
            "defaults",
            "inject_invocation",
        ) == Some(true),
        task_timeout: number("ANSIBLE_TASK_TIMEOUT", "task_timeout")
            .filter(|seconds| *seconds > 0)
            .map(std::time::Duration::from_secs),
        disables_optimizations: connection.lockstep
            || config.flag("ENGINE_LOCKSTEP", "engine", "lockstep") == Some(true),
        observation: match config.flag("ENGINE_OBSERVE", "engine", "observe") {
            Some(true) => run::apply::Observation::Everything,
            Some(false) => run::apply::Observation::Nothing,
            None => run::apply::Observation::Queries,
        },
        expects_answers: None,
        undo_limits: undo_limits(config)?,
        former_project_names: Vec::new(),
        step_confirmation: None,
        plugin_check: None,
        requires_hosts: false,
        clone_id: None,
        playbook: None,
        saved_plan: None,
        run_id: None,
        command_line: None,
        taken_over_run: None,
        destroy: None,
        undo_scope: None,
        snapshot_recorder: None,
    })
}

fn ssh_retries(config: &Config) -> Result<u32, Vec<Diagnostic>> {
    let retries = |section| config.number("ANSIBLE_SSH_RETRIES", section, "retries");
    Ok(retries("ssh_connection")?.or(retries("connection")?).unwrap_or(0))
}

/// Reads how much undo data hosts keep.
///
/// # Errors
/// Fails if a limit is not a number. Ignoring it would keep data that the user does not want kept.
fn undo_limits(config: &Config) -> Result<UndoLimits, Vec<Diagnostic>> {
    let number = |variable: &str, key: &str| config.number(variable, "engine", key);
    let mut limits = UndoLimits::default();
    if let Some(runs) = number("ENGINE_UNDO_RUNS", "undo_runs")? {
        limits.runs = runs as usize;
    }
    if let Some(megabytes) = number("ENGINE_UNDO_MEGABYTES", "undo_megabytes")? {
        limits.bytes = u64::from(megabytes) << 20;
    }
    Ok(limits)
}
