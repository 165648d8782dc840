//! Implements `revert_after`: backs up what a change replaces, and has a detached shell restore it
//! after a delay, unless a new connection has shown by then that the host is still reachable. That
//! shell outlives both the agent and the connection.
//!
//! Each rollback timer has a directory under `guards` in the state directory. It contains the
//! backups, the script `put-back`, and a token file while the timer is armed. Whoever removes the
//! token first wins: the shell, or the process that disarms the timer.

mod abandoned;
pub mod access;
pub mod boot;
mod evidence;
mod firewalls;
mod login;
mod login_changes;
mod login_state;
mod restore_commands;

use crate::Host;
use crate::command::{io_error_message, quoted};
use crate::records::ledger::removal_check::SAVED_EXTENSION;
use crate::state_files::store;
use crate::state_files::store::LAST_ROLLBACK_FILE;
use data_encoding::HEXLOWER;
pub(super) use login::ssh_port;
pub(super) use login_changes::unit_affects_login;
use protocol::change::Change;
use protocol::outcome::{Failure, ModuleError};
pub use protocol::wire::RollbackState;
use protocol::wire::RollbackTimer;
use restore_commands::RollbackStep;
use sha2::{Digest, Sha256};
use std::fs::{self, File};
use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

// These names are stored on hosts and appear in the rollback's shell scripts, so they cannot change.
const TIMERS_DIRECTORY: &str = "guards";
const STEPS_FILE: &str = "puts.json";
const SCRIPT_FILE: &str = "put-back";
const STARTED_MARKER: &str = "begun";
const FINISHED_MARKER: &str = "over";

/// Extra seconds on the timer for making the change itself. The timer restarts once the change is
/// made.
const CHANGE_GRACE_SECS: u64 = 30;

/// How long to wait for a rollback in progress.
const ROLLBACK_WAIT_TIMEOUT: Duration = Duration::from_secs(30);

/// Returns the directory of the rollback timer `id`; `None` if there is no home directory.
fn timer_directory(id: &str) -> Option<PathBuf> {
    let name: String = HEXLOWER.encode(&Sha256::digest(id)[..8]);
    Some(store::state_file_path(TIMERS_DIRECTORY)?.join(name))
}

impl Host {
    /// Checks that `revert_after` can roll back all of a task's changes. If `timer.again` is true,
    /// the rollback reruns commands, so `command` and `shell` tasks are accepted too. The commands
    /// that other modules record are only descriptions, and cannot be rerun.
    ///
    /// # Errors
    /// Names the first change that cannot be rolled back.
    pub fn require_revertible(
        &mut self,
        timer: &RollbackTimer,
        module: &str,
        changes: &[Change],
    ) -> Result<(), ModuleError> {
        let reruns_command = timer.repeats_command && matches!(module, "command" | "shell");
        let irreversible =
            changes.iter().find(|change| !restore_commands::can_roll_back(change, reruns_command));
        let Some(Change { kind, name, .. }) = irreversible else { return Ok(()) };
        let message =
            format!("`revert_after` cannot guard `{module}`: the {kind} {name} cannot be restored");
        let hint = "it guards files, units, mounts, kernel parameters and firewalls: remove it from this task";
        Err(Failure::new(message).hint(hint).into())
    }

    /// Backs up what `changes` are about to replace, writes the rollback script, and starts the
    /// rollback timer.
    ///
    /// # Errors
    /// The backup or the timer fails; the caller must then change nothing.
    pub fn arm_rollback_timer(
        &mut self,
        timer: &RollbackTimer,
        changes: &[Change],
    ) -> Result<(), ModuleError> {
        tracing::debug!(changes = changes.len(), "arming the rollback timer");
        let directory = timer_directory(&timer.id).ok_or_else(|| {
            ModuleError::failed("`revert_after` has no home directory to store rollback data in")
        })?;
        let backup_error = |e: io::Error| {
            ModuleError::failed(format!(
                "`revert_after` cannot back up the current state in {}: {}",
                directory.display(),
                io_error_message(&e)
            ))
        };
        store::create_directory(&directory).map_err(backup_error)?;
        let steps_file = directory.join(STEPS_FILE);
        let mut steps: Vec<RollbackStep> = store::read(&steps_file).map_err(|why| {
            ModuleError::failed(format!("`revert_after` cannot back up the current state: {why}"))
        })?;
        for change in changes {
            self.back_up_resource(change, &directory, &mut steps)?;
        }
        let write = || -> io::Result<PathBuf> {
            fs::write(&steps_file, serde_json::to_vec(&steps)?)?;
            fs::write(
                directory.join(SCRIPT_FILE),
                restore_commands::rollback_script(&steps, &directory),
            )?;
            let token = directory.join(format!("armed-{}", steps.len()));
            File::create(&token)?.sync_all()?;
            start_countdown(&directory, &token, timer.seconds + CHANGE_GRACE_SECS)?;
            Ok(token)
        };
        write().map(drop).map_err(backup_error)
    }
}

/// Restarts the rollback timer once the change is made, so that the controller has the full time to
/// reconnect: firewall tools that run once per rule may have used it up. Does nothing if the timer
/// has fired or is disarmed.
pub fn restart_timer(timer: &RollbackTimer) {
    let Some(directory) = timer_directory(&timer.id) else { return };
    let old_tokens = armed_tokens(&directory);
    let token = directory.join(format!("armed-made-{}", old_tokens.len()));
    // The timer has already fired, been disarmed or been restarted.
    if old_tokens.is_empty() || old_tokens.contains(&token) {
        return;
    }
    let is_started =
        File::create(&token).is_ok() && start_countdown(&directory, &token, timer.seconds).is_ok();
    // If the first countdown has expired, or the new one cannot start, the first one stays in
    // effect.
    if !is_started
        || old_tokens.iter().filter(|token| fs::remove_file(token).is_ok()).count()
            < old_tokens.len()
    {
        let _ = fs::remove_file(&token);
    }
}

/// Returns the token files in a rollback timer's directory, one for each countdown that is still
/// armed.
fn armed_tokens(directory: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path());
    paths
        .filter(|path| {
            path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("armed-"))
        })
        .collect()
}

/// Starts a detached shell that runs the rollback script after `seconds`, unless `token` has been
/// removed by then.
fn start_countdown(directory: &Path, token: &Path, seconds: u64) -> io::Result<()> {
    run_detached(None, &countdown_script(directory, token, seconds))
}

/// Returns shell commands that sleep for `seconds` and then run the rollback script `put-back`,
/// unless `token` has been removed. The files `begun` and `over` mark its start and end.
fn countdown_script(directory: &Path, token: &Path, seconds: u64) -> String {
    let path = |path: &Path| quoted(&path.display().to_string());
    let (timer_dir, token) = (path(directory), path(token));
    let record_rollback = store::state_file_path(LAST_ROLLBACK_FILE)
        .map(|record_rollback| format!(": >{}; ", path(&record_rollback)))
        .unwrap_or_default();
    format!(
        "sleep {seconds}; mv {token} {timer_dir}/begun 2>/dev/null || exit 0; {record_rollback}sh {timer_dir}/put-back >{timer_dir}/log 2>&1; : >{timer_dir}/over"
    )
}

fn quiet(program: &str) -> Command {
    let mut command = Command::new(program);
    command.current_dir("/").stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    command
}

fn can_start_units() -> bool {
    rustix::process::geteuid().is_root() && Path::new("/run/systemd/system").is_dir()
}

/// Runs shell commands in a process that outlives the agent and its session. `unit` names its systemd
/// unit, if it gets one.
fn run_detached(unit: Option<&str>, line: &str) -> io::Result<()> {
    // If the host kills all of a session's processes at logout, only a separate unit survives.
    let mut in_unit = quiet("systemd-run");
    in_unit.args(unit.map(|name| format!("--unit={name}")));
    in_unit.args(["--quiet", "--collect", "--", "/bin/sh", "-c", line]);
    if can_start_units() && in_unit.status().is_ok_and(|status| status.success()) {
        return Ok(());
    }
    let mut command = quiet("/bin/sh");
    command.args(["-c", line]);
    let new_session = || rustix::process::setsid().map(drop).map_err(io::Error::from);
    // SAFETY: between fork and exec only async-signal-safe calls are allowed: the closure makes one
    // plain system call.
    unsafe {
        command.pre_exec(new_session);
    }
    let mut child = command.spawn()?;
    // Reap the child, or it remains a zombie for as long as the agent runs.
    std::thread::spawn(move || child.wait());
    Ok(())
}

/// Returns the state of the rollback timer `id`. `disarm` cancels the timer and keeps the changes,
/// unless it has fired. Waits up to `ROLLBACK_WAIT_TIMEOUT` for a rollback in progress.
pub fn check_timer(id: &str, disarm: bool) -> RollbackState {
    tracing::debug!(id, disarm, "checking the rollback timer");
    // Check the partial rollbacks (one for each kind of lockout) first: they restore from the full
    // rollback's backups, which disarming removes.
    let partial =
        evidence::Lockout::ALL.map(|lockout| timer_state(&lockout.rollback_id(id), disarm));
    let restored = partial.into_iter().flat_map(|state| {
        if let RollbackState::PutBack(names) = state { names } else { Vec::new() }
    });
    match (timer_state(id, disarm), restored.collect::<Vec<_>>()) {
        (RollbackState::Disarmed, restored) if !restored.is_empty() => {
            RollbackState::PutBack(restored)
        }
        (state, _) => state,
    }
}

/// Returns the state of one rollback timer, first cancelling it if `disarm` is true. If it has
/// fired, waits for the rollback and returns `PutBack` with the restored resources.
fn timer_state(id: &str, disarm: bool) -> RollbackState {
    let Some(directory) = timer_directory(id) else { return RollbackState::Disarmed };
    let tokens = armed_tokens(&directory);
    if !disarm && !tokens.is_empty() {
        return RollbackState::Armed;
    }
    // Only one process can remove a token, and that process decides the outcome.
    let removed_count = tokens.iter().filter(|token| fs::remove_file(token).is_ok()).count();
    if !directory.join(STARTED_MARKER).exists() && removed_count == tokens.len() {
        if directory.join(access::LOCKOUT_BACKUP_MARKER).exists() {
            // A login has just succeeded, so the backups are no longer needed.
            let _ = fs::remove_dir_all(&directory);
        }
        return RollbackState::Disarmed;
    }
    let started_at = std::time::Instant::now();
    while !directory.join(FINISHED_MARKER).exists() && started_at.elapsed() < ROLLBACK_WAIT_TIMEOUT
    {
        std::thread::sleep(Duration::from_millis(100));
    }
    // If this fails, the next run reports the rollback again.
    let _ = File::create(directory.join(access::REPORTED_MARKER));
    RollbackState::PutBack(restored_resources(&directory))
}

/// Lists the resources that the rollback in `directory` restores.
fn restored_resources(directory: &Path) -> Vec<String> {
    let steps: Result<Vec<RollbackStep>, String> = store::read(&directory.join(STEPS_FILE));
    let mut names: Vec<String> = match steps {
        Ok(steps) => steps.into_iter().map(|step| step.resource.label()).collect(),
        Err(why) => vec![format!(
            "everything that was backed up, though the list of backups is lost ({why})"
        )],
    };
    names.dedup();
    let saved = directory.with_extension(SAVED_EXTENSION);
    if let Some(name) = names.first_mut().filter(|_| saved.exists()) {
        *name = format!("{name} (discarded files are saved in {})", saved.display());
    }
    names
}

/// Removes the backups of all rollback timers that are neither armed nor rolling back.
pub fn remove_finished_timers() {
    // Only interrupted runs that may be resumed need the time of the last rollback.
    if let Some(last_rollback_file) = store::state_file_path(LAST_ROLLBACK_FILE)
        .filter(|_| !crate::state_files::journal_files::has_interrupted_run())
    {
        let _ = fs::remove_file(last_rollback_file);
    }
    let Some(timers_directory) = store::state_file_path(TIMERS_DIRECTORY) else { return };
    for directory in
        fs::read_dir(&timers_directory).into_iter().flatten().flatten().map(|entry| entry.path())
    {
        let names =
            fs::read_dir(&directory).into_iter().flatten().flatten().map(|entry| entry.file_name());
        let names: Vec<String> = names.map(|name| name.to_string_lossy().into_owned()).collect();
        let busy = names.iter().any(|name| {
            name.starts_with("armed-")
                || name == STARTED_MARKER && !names.iter().any(|name| name == FINISHED_MARKER)
        });
        if !busy && directory.extension().is_none_or(|extension| extension != SAVED_EXTENSION) {
            // Leftovers are removed after the next run.
            let _ = fs::remove_dir_all(&directory);
        }
    }
    let _ = fs::remove_dir(&timers_directory);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_support::TestHost;
    use protocol::change::Action;
    use protocol::kind::Kind;

    fn put_back(directory: &Path, steps: &[RollbackStep]) {
        let script = directory.join("script");
        fs::write(&script, restore_commands::rollback_script(steps, directory)).unwrap();
        assert!(Command::new("sh").arg(&script).status().unwrap().success());
    }

    #[test]
    fn paths_are_restored() {
        let mut harness = TestHost::new();
        harness.write("a file", "before\n");
        harness.write("gone/deep/x", "x");
        let path = |name: &str| harness.path(name).display().to_string();
        let changes = [
            Change::new(Action::Update, Kind::File, path("a file")),
            Change::new(Action::Create, Kind::Directory, path("new")),
            Change::new(Action::Create, Kind::File, path("new/it's")),
            Change::new(Action::Delete, Kind::Directory, path("gone")),
        ];
        let before = harness.tree();
        let kept = tempfile::tempdir().unwrap();
        let mut steps = Vec::new();
        for change in &changes {
            harness.host.back_up_resource(change, kept.path(), &mut steps).unwrap();
        }
        harness.write("a file", "after\n");
        harness.write("new/it's", "new");
        fs::remove_dir_all(harness.path("gone")).unwrap();
        put_back(kept.path(), &steps);
        assert_eq!(harness.tree(), before);
    }

    #[test]
    fn user_supplied_names_and_commands_are_not_altered() {
        let mut harness = TestHost::new();
        harness.write("it's {folder}", "before\n");
        let (kept, mut steps) = (tempfile::tempdir().unwrap(), Vec::new());
        let command = format!("folder=again; echo ${{folder}} >{}", harness.path("said").display());
        let file = Change::new(
            Action::Update,
            Kind::File,
            harness.path("it's {folder}").display().to_string(),
        );
        for change in [file, Change::new(Action::Run, Kind::Command, command)] {
            harness.host.back_up_resource(&change, kept.path(), &mut steps).unwrap();
        }
        harness.write("it's {folder}", "after\n");
        put_back(kept.path(), &steps);
        assert_eq!(
            ["it's {folder}", "said"].map(|name| fs::read_to_string(harness.path(name)).unwrap()),
            ["before\n", "again\n"]
        );
    }

    #[test]
    fn irreversible_changes_are_refused() {
        let mut harness = TestHost::new();
        let guard = RollbackTimer { id: "x".into(), seconds: 9, repeats_command: false };
        let mut reported = |module: &str, kind: &str, again| {
            let changes = [Change::new(
                if kind == "command" { Action::Run } else { Action::Create },
                kind,
                "nginx",
            )];
            harness
                .host
                .require_revertible(
                    &RollbackTimer { repeats_command: again, ..guard.clone() },
                    module,
                    &changes,
                )
                .is_ok()
        };
        assert!(!reported("apt", "package", false) && reported("iptables", "rule", false));
        assert!(
            !reported("command", "command", false)
                && reported("command", "command", true)
                && !reported("docker_image", "command", true)
        );
    }
}
