//! Lockout protection: backs up everything that affects login access before it changes, so that it
//! can be restored if logins stop working.
//!
//! Unlike `revert_after`, this plans nothing in advance: each change is inspected as it happens.
//! The controller tests a new connection before its run ends. Without the controller, the host
//! rolls back only what `evidence.rs` justifies.

use super::evidence::{self, Lockout};
use super::login::{Login, bus_agent_pid, controller_login, ssh_connection, unidentified_login};
pub use super::login_changes::may_affect_logins;
use super::login_changes::{
    RealDirectories, classify_login_command, enabled_firewall, may_lock_out,
};
use super::login_state::{LoginState, LoginTarget};
use super::restore_commands::{self, RollbackPhase, RollbackStep};
use super::{
    FINISHED_MARKER, RollbackState, SCRIPT_FILE, STARTED_MARKER, STEPS_FILE, TIMERS_DIRECTORY,
    timer_directory,
};
use crate::command::quoted;
use crate::firewall::{Backend, OpenPorts};
use crate::state_files::run_lock::{ancestor_pids, boot_id, monotonic_secs, process_start_time};
use crate::state_files::store;
use crate::{Host, ModuleRun};
use protocol::change::Change;
use protocol::kind::Mechanism;
use protocol::model::resource::ResourceId;
use protocol::outcome::ModuleError;
use std::fs::{self, File};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::Duration;

/// Seconds of silence, well over one heartbeat, after which the connection is probed. The rollback
/// must happen before ssh times out at 60 seconds.
const PROBE_AFTER_SECS: u64 = 25;
const PROBE_INTERVAL: Duration = Duration::from_secs(5);
/// Seconds after a firewall change from which a message from the controller proves that the change
/// has not cut the connection.
const FIREWALL_SETTLE_SECS: u64 = 5;
/// When the last guarded change was made.
static LAST_CHANGE: AtomicU64 = AtomicU64::new(0);
/// The time of the controller's last sign of life; 0 if it sends no heartbeats.
static LAST_HEARTBEAT: AtomicU64 = AtomicU64::new(0);
/// True once the session has ended. The agent may still be finishing a command.
static HAS_SESSION_ENDED: AtomicBool = AtomicBool::new(false);

/// The marker file that distinguishes lockout backups from those of a task's `revert_after` guard.
/// They are all removed after a new login succeeds.
pub(super) const LOCKOUT_BACKUP_MARKER: &str = "access";
/// Holds the boot ID at the time of the latest change.
const BOOT_ID_FILE: &str = "boot";
/// Marks a rollback that a controller has been informed of.
pub(super) const REPORTED_MARKER: &str = "reported";
/// Exists while a rollback that was scheduled when the session ended can still be cancelled.
const SCHEDULED_TOKEN: &str = "left";
/// Seconds for which a new login can cancel a rollback that was scheduled when the session ended.
const CANCEL_WITHIN_SECS: u64 = 10;
/// The run whose changes this process backs up.
static GUARDED_RUN: OnceLock<String> = OnceLock::new();

/// The lockout tracking state of one module run.
#[derive(Debug, Clone)]
pub struct LockoutTracker {
    run_id: String,
    /// True if anything that affects logins has changed.
    pub changed: bool,
    /// The login state before the first command ran.
    before: Option<LoginState>,
}

impl LockoutTracker {
    /// Creates the lockout tracking state of one module run, under the ID of the playbook run.
    pub fn of(run_id: String) -> LockoutTracker {
        LockoutTracker { run_id, changed: false, before: None }
    }
}

/// The most recent snapshot of the login state.
static LAST_LOGIN_STATE: Mutex<Option<LoginState>> = Mutex::new(None);

impl Host {
    /// Enables lockout protection for the current module run: whatever affects logins is backed up
    /// under the ID `run` before it changes.
    pub(crate) fn enable_lockout_protection(&mut self, run: String) {
        self.memory.module_run.set(LockoutTracker::of(run));
    }

    /// Backs up what a change is about to replace if it may lock users out; a failed backup is only
    /// a warning. A plan only records whether the change enables a firewall.
    pub(crate) fn back_up_if_lockout_risk(&mut self, change: &Change) {
        if !self.is_live() {
            // A plan reports this at its end, once all rules are known.
            self.memory
                .module_run
                .get_mut::<LockoutTracker>()
                .into_iter()
                .for_each(|tracker| tracker.changed |= enabled_firewall(change).is_some());
            return;
        }
        if self.memory.module_run.get::<LockoutTracker>().is_none() {
            return;
        }
        self.warn_once_if_login_is_unidentified();
        if !may_lock_out(
            change,
            self.traversal_lookups().unwrap_or(&mut RealDirectories::default()),
        ) {
            return;
        }
        // Take the state out, so that the backup's own commands are not tracked.
        let Some(mut tracker) = self.memory.module_run.take::<LockoutTracker>() else { return };
        tracker.changed = true;
        if let Err(ModuleError::Failed(failure)) = self.back_up_for_run(&tracker.run_id, change) {
            self.warn(format!(
                "if this change causes a lockout, it cannot be rolled back: {}",
                failure.message
            ));
        }
        self.memory.module_run.set(tracker);
    }

    fn warn_once_if_login_is_unidentified(&mut self) {
        static HAS_WARNED: AtomicBool = AtomicBool::new(false);
        if let Some(user) = unidentified_login()
            && !HAS_WARNED.swap(true, Ordering::Relaxed)
        {
            self.warn(format!(
                "the name service has no account for the login user {user}, so the lockout guard cannot roll back commands, or changes to that user's keys and home"
            ));
        }
    }

    /// Snapshots the login configuration before the first command of a module run, for
    /// `finish_lockout_tracking` to compare afterwards.
    pub(crate) fn snapshot_login_state_before_command(&mut self) {
        if self
            .memory
            .module_run
            .get::<LockoutTracker>()
            .is_none_or(|tracker| tracker.before.is_some())
        {
            return;
        }
        let Some(login) = controller_login() else { return };
        let before = self.login_state(login);
        self.memory
            .module_run
            .get_mut::<LockoutTracker>()
            .into_iter()
            .for_each(|tracker| tracker.before = Some(before.clone()));
    }

    /// Takes a snapshot of the login configuration, reusing the unchanged parts of the previous
    /// one.
    fn login_state(&mut self, login: &Login) -> LoginState {
        let last = LAST_LOGIN_STATE
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take()
            .unwrap_or_default();
        let target = LoginTarget {
            user: &login.user,
            home: Path::new(&login.home),
            shell: Path::new(&login.shell),
            ssh_port: login.ssh_port,
        };
        let now = LoginState::read(self, &target, &last);
        *LAST_LOGIN_STATE.lock().unwrap_or_else(PoisonError::into_inner) = Some(now.clone());
        now
    }

    /// Ends lockout tracking for the module run, and returns true if anything that affects logins
    /// has changed. Compares snapshots to find what commands changed, and saves the steps to roll
    /// that back.
    pub fn finish_lockout_tracking(&mut self) -> bool {
        let Some(tracker) = self.memory.module_run.take::<LockoutTracker>() else { return false };
        if tracker.changed {
            LAST_CHANGE.store(monotonic_secs(), Ordering::Relaxed);
        }
        let (Some(login), Some(before)) = (controller_login(), tracker.before) else {
            return tracker.changed;
        };
        let now = self.login_state(login);
        if !before.differs(&now) {
            return tracker.changed;
        }
        let saved = self.add_rollback_steps(&tracker.run_id, |_, directory, steps| {
            before.add_restore_steps(&now, directory, steps)
        });
        if let Err(ModuleError::Failed(failure)) = saved {
            self.warn(format!(
                "if this change causes a lockout, it cannot be rolled back: {}",
                failure.message
            ));
        }
        true
    }

    /// Lets `add` append rollback steps for the run `id`, rewrites the rollback script, and starts
    /// the watchdog that runs it if the connection is lost.
    fn add_rollback_steps(
        &mut self,
        id: &str,
        add: impl FnOnce(&mut Host, &Path, &mut Vec<RollbackStep>) -> Result<(), ModuleError>,
    ) -> Result<(), ModuleError> {
        let directory = timer_directory(id).ok_or_else(|| {
            ModuleError::failed("there is no home directory to store rollback data in")
        })?;
        let io_failure = |e: std::io::Error| {
            ModuleError::failed(format!("{}: {}", directory.display(), super::io_error_message(&e)))
        };
        mark_changed(&directory).map_err(io_failure)?;
        let mut steps: Vec<RollbackStep> =
            store::read(&directory.join(STEPS_FILE)).map_err(ModuleError::failed)?;
        let previous_count = steps.len();
        add(self, &directory, &mut steps)?;
        if steps.len() > previous_count {
            write_rollback(&directory, &steps, &directory).map_err(io_failure)?;
        }
        // Each kind of lockout gets a partial rollback, with only the changes that can cause it.
        for lockout in Lockout::ALL {
            let relevant_steps: Vec<RollbackStep> =
                steps.iter().filter(|step| lockout.may_be_caused_by(step)).cloned().collect();
            if let Some(partial_directory) = super::timer_directory(&lockout.rollback_id(id))
                .filter(|_| !relevant_steps.is_empty())
            {
                mark_changed(&partial_directory)
                    .and_then(|()| write_rollback(&partial_directory, &relevant_steps, &directory))
                    .map_err(io_failure)?;
            }
        }
        start_watchdog(id);
        Ok(())
    }

    /// Backs up what one change replaces, and adds its undo command to the lockout rollback of the
    /// run `id`.
    fn back_up_for_run(&mut self, id: &str, change: &Change) -> Result<(), ModuleError> {
        self.add_rollback_steps(id, |host, directory, steps| {
            host.back_up_change(change, directory, steps)
        })
    }

    /// Backs up what a change replaces in `directory`, and appends its undo command to `steps`. For
    /// a command, only the firewall that it touches is saved. Also records any firewall that the
    /// change enables.
    fn back_up_change(
        &mut self,
        change: &Change,
        directory: &Path,
        steps: &mut Vec<RollbackStep>,
    ) -> Result<(), ModuleError> {
        let resource = ResourceId::of_change(change);
        match resource.kind().mechanism() {
            // The command's other effects are unknown, and running it again would not undo them.
            Mechanism::Command => {
                if let Some(backend) = classify_login_command(&change.name).flatten()
                    && let Some(command) = self.back_up_firewall(backend, directory, steps)?
                {
                    steps.push(RollbackStep { phase: RollbackPhase::Firewall, command, resource });
                }
            }
            Mechanism::User => {
                steps.extend(self.account_restore_command(&change.name)?.map(|command| {
                    RollbackStep { phase: RollbackPhase::System, command, resource }
                }))
            }
            _ => self.back_up_resource(change, directory, steps)?,
        }
        if let Some(backend) = enabled_firewall(change) {
            let marker_file = directory.join("turned-on");
            fs::write(&marker_file, backend.name()).map_err(|e| {
                ModuleError::failed(format!(
                    "{}: {}",
                    marker_file.display(),
                    super::io_error_message(&e)
                ))
            })?;
        }
        Ok(())
    }

    /// Returns the shell command that restores a user account to its current state, recreating it
    /// if need be; `None` if there is no such user.
    pub(super) fn account_restore_command(
        &mut self,
        name: &str,
    ) -> Result<Option<String>, ModuleError> {
        let Some(user) = self.accounts().user(name)? else { return Ok(None) };
        let (uid, gid, quoted_name) = (user.entry.uid, user.entry.gid, quoted(name));
        // Only its local groups can change. Recreating it would hide the directory's account.
        if self.accounts().is_directory_user(name)? {
            return Ok(Some(format!(
                "usermod -G {} -- {quoted_name}",
                quoted(&user.groups.join(","))
            )));
        }
        let recreate = format!(
            "getent group {gid} >/dev/null || groupadd -g {gid} -- {quoted_name}; \
             getent passwd {quoted_name} >/dev/null || useradd -M -u {uid} -g {gid} -- {quoted_name}"
        );
        let mut argv = vec!["usermod".to_string()];
        let mut option =
            |option: &str, value: String| argv.extend([option.to_string(), quoted(&value)]);
        option("-s", user.entry.shell);
        option("-d", user.entry.home);
        option("-g", user.entry.gid.to_string());
        option("-G", user.groups.join(","));
        if let Some(shadow) = user.shadow {
            option("-p", shadow.hash);
            option("-e", shadow.expires.map_or_else(String::new, |day| day.to_string()));
        }
        argv.push(quoted_name);
        Ok(Some(format!("{recreate}; {}", argv.join(" "))))
    }
}

/// Creates a rollback's directory and records the time of its latest change.
pub(super) fn mark_changed(directory: &Path) -> std::io::Result<()> {
    store::create_directory(directory)?;
    fs::write(directory.join(BOOT_ID_FILE), boot_id())?;
    fs::write(directory.join(LOCKOUT_BACKUP_MARKER), uptime_ticks().unwrap_or(u64::MAX).to_string())
}

/// Writes a rollback's list of steps and its script, which restores from the copies in `backups`.
fn write_rollback(directory: &Path, steps: &[RollbackStep], backups: &Path) -> std::io::Result<()> {
    fs::write(directory.join(STEPS_FILE), serde_json::to_vec(steps)?)?;
    fs::write(directory.join(SCRIPT_FILE), restore_commands::rollback_script(steps, backups))
}

/// Queues a notice for each rollback that the host ran by itself and that no controller has been
/// informed of. With `once`, the notice is not repeated.
pub fn report_rollbacks(once: bool) {
    let Some(timers_directory) = store::state_file_path(TIMERS_DIRECTORY) else { return };
    for directory in
        fs::read_dir(&timers_directory).into_iter().flatten().flatten().map(|entry| entry.path())
    {
        if directory.join(LOCKOUT_BACKUP_MARKER).exists()
            && directory.join(FINISHED_MARKER).exists()
            && !directory.join(REPORTED_MARKER).exists()
        {
            store::queue_notice(format!(
                "the host detected a lockout after an apply and rolled back: {}",
                super::restored_resources(&directory).join(", ")
            ));
            if once {
                // If this fails, the notice is repeated.
                let _ = File::create(directory.join(REPORTED_MARKER));
            }
        }
    }
}

/// Records that the controller is alive, and will send heartbeats from now on.
pub fn expect_heartbeats() {
    LAST_HEARTBEAT.store(monotonic_secs().max(1), Ordering::Relaxed);
}

/// Returns the start time of the sshd process that serves this login, in clock ticks since boot
/// (proc(5)). On an outbound-only host, it is that of the process that connects to the message bus.
fn login_start_ticks() -> Option<u64> {
    let is_sshd = |id: &u32| {
        fs::read_to_string(format!("/proc/{id}/comm")).is_ok_and(|name| name.starts_with("sshd"))
    };
    bus_agent_pid()
        .or_else(|| ancestor_pids(std::process::id()).into_iter().find(is_sshd))
        .and_then(process_start_time)
}

/// Returns the uptime in hundredths of a second, the unit of `login_start_ticks`.
fn uptime_ticks() -> Option<u64> {
    let uptime = fs::read_to_string("/proc/uptime").ok()?;
    uptime.split_whitespace().next()?.replace('.', "").parse().ok()
}

/// Cancels or completes the lockout rollbacks that earlier runs left pending, once this run has
/// exclusive use of the host. If this login started after their last change, access works and they
/// are cancelled, even if their process is still waiting. An older connection proves nothing: in
/// that case an abandoned rollback runs immediately, or one in progress is awaited, so that none
/// happens during this run.
pub fn resolve_pending_rollbacks() {
    let (login_ticks, Some(timers_directory)) =
        (login_start_ticks(), store::state_file_path(TIMERS_DIRECTORY))
    else {
        return;
    };
    super::abandoned::cancel_deletion(&timers_directory);
    for directory in
        fs::read_dir(&timers_directory).into_iter().flatten().flatten().map(|entry| entry.path())
    {
        let changed_at = fs::read_to_string(directory.join(LOCKOUT_BACKUP_MARKER))
            .ok()
            .and_then(|changed| changed.parse::<u64>().ok());
        let Some(changed) = changed_at else { continue };
        // Ticks restart at every boot.
        let has_rebooted = fs::read_to_string(directory.join(BOOT_ID_FILE))
            .is_ok_and(|boot| !boot.is_empty() && boot != boot_id());
        // Whoever removes the token decides the outcome.
        if login_ticks.is_some_and(|login_ticks| has_rebooted || changed < login_ticks)
            && !directory.join(STARTED_MARKER).exists()
        {
            let _ = fs::remove_dir_all(&directory);
        } else if fs::rename(directory.join(SCHEDULED_TOKEN), directory.join(STARTED_MARKER))
            .is_ok()
        {
            run_rollback_script(&directory);
        } else {
            // Another process may be running the rollback.
            let is_recent = |metadata: fs::Metadata| {
                metadata
                    .modified()
                    .ok()?
                    .elapsed()
                    .ok()
                    .filter(|age| *age < super::ROLLBACK_WAIT_TIMEOUT)
            };
            let mut remaining = fs::metadata(directory.join(STARTED_MARKER))
                .ok()
                .and_then(is_recent)
                .map_or(Duration::ZERO, |age| super::ROLLBACK_WAIT_TIMEOUT - age);
            while !remaining.is_zero() && !directory.join(FINISHED_MARKER).exists() {
                std::thread::sleep(Duration::from_millis(100));
                remaining = remaining.saturating_sub(Duration::from_millis(100));
            }
        }
    }
}

/// Updates the time of the controller's last sign of life, if `expect_heartbeats` has announced
/// heartbeats.
pub fn record_heartbeat() {
    if LAST_HEARTBEAT.load(Ordering::Relaxed) != 0 {
        expect_heartbeats();
    }
}

/// Starts, once, a watchdog thread that rolls back the network changes of the run `id` if they cut
/// the connection. No thread starts if the controller sends no heartbeats.
pub(crate) fn start_watchdog(id: &str) {
    LAST_CHANGE.store(monotonic_secs(), Ordering::Relaxed);
    // Caches the ports while the session's processes still exist.
    ssh_connection();
    if GUARDED_RUN.set(id.to_owned()).is_err() || LAST_HEARTBEAT.load(Ordering::Relaxed) == 0 {
        return;
    }
    let id = Lockout::ConnectionCut.rollback_id(id);
    let is_silent = || {
        monotonic_secs().saturating_sub(LAST_HEARTBEAT.load(Ordering::Relaxed)) >= PROBE_AFTER_SECS
    };
    std::thread::spawn(move || {
        loop {
            std::thread::sleep(Duration::from_secs(1));
            // If the connection cannot be inspected, silence is the best evidence there is. A session
            // that has ended explains both.
            let is_connection_lost = is_silent()
                && may_have_cut_connection(&id)
                && evidence::is_connection_cut()
                    .unwrap_or_else(|| !HAS_SESSION_ENDED.load(Ordering::Relaxed))
                && is_silent();
            if let Some(directory) = pending_rollback(&id).filter(|_| is_connection_lost) {
                return run_rollback_once(&directory);
            }
            if is_silent() {
                std::thread::sleep(PROBE_INTERVAL);
            }
        }
    });
}

/// Returns the directory of the rollback `id` if it has anything to restore.
fn pending_rollback(id: &str) -> Option<std::path::PathBuf> {
    timer_directory(id).filter(|directory| directory.join(SCRIPT_FILE).exists())
}

/// Returns true if the changes that the partial rollback `id` undoes may be why the controller is
/// silent. Firewall rules take effect at once, so a later message from the controller rules them
/// out. Configuration files may be applied by any later command.
fn may_have_cut_connection(id: &str) -> bool {
    let Some(directory) = pending_rollback(id) else { return false };
    let has_later_heartbeat = LAST_HEARTBEAT.load(Ordering::Relaxed)
        > LAST_CHANGE.load(Ordering::Relaxed) + FIREWALL_SETTLE_SECS;
    let only_rules = store::read::<Vec<RollbackStep>>(&directory.join(STEPS_FILE))
        .is_ok_and(|steps| steps.iter().all(|step| step.phase == RollbackPhase::Firewall));
    !(has_later_heartbeat && only_rules)
}

/// Returns the id of the run whose login changes this process would roll back, if it has saved any.
pub(crate) fn guarded_run_id() -> Option<String> {
    GUARDED_RUN.get().cloned()
}

/// Handles a session that ended without the controller's stop message. The run's changes stay,
/// unless there is evidence that they have locked the host. Their rollback is then scheduled, and a
/// new login can still cancel it.
pub fn handle_lost_session() {
    HAS_SESSION_ENDED.store(true, Ordering::Relaxed);
    super::abandoned::schedule_deletion();
    let Some(id) = GUARDED_RUN.get() else { return };
    for lockout in Lockout::ALL {
        let id = lockout.rollback_id(id);
        let Some(directory) =
            pending_rollback(&id).filter(|directory| !directory.join(STARTED_MARKER).exists())
        else {
            continue;
        };
        let check = match lockout {
            // A session can end although it is cut: only replies may be blocked, or sshd may have
            // timed it out.
            Lockout::ConnectionCut => {
                evidence::connection_cut_check_script().filter(|_| may_have_cut_connection(&id))
            }
            Lockout::SshServerDown => evidence::is_ssh_server_down().then(String::new),
        };
        let Some(check) = check else { continue };
        // The token must not exist before there is evidence: a run over an older connection would
        // act on it at once.
        let token = directory.join(SCHEDULED_TOKEN);
        let arm = format!("{check}: >{} || exit 0; ", quoted(&token.display().to_string()));
        // There is no controller left to report a failure to.
        let _ = super::run_detached(
            None,
            &(arm + &super::countdown_script(&directory, &token, CANCEL_WITHIN_SECS)),
        );
    }
}

/// Rolls back, at most once, the changes of the run `id` that affect logins, and returns what was
/// restored.
pub fn roll_back(id: &str) -> RollbackState {
    let Some(directory) = pending_rollback(id) else { return RollbackState::PutBack(Vec::new()) };
    run_rollback_once(&directory);
    super::check_timer(id, true)
}

/// Runs a rollback unless another process has started it.
fn run_rollback_once(directory: &Path) {
    if File::create_new(directory.join(STARTED_MARKER)).is_ok() {
        tracing::debug!("rolling back changes to login access");
        run_rollback_script(directory);
    }
}

/// Runs the script `put-back` in `directory` with its output in `log`, and marks the rollback as
/// finished (the file `over`) even if it fails.
fn run_rollback_script(directory: &Path) {
    // Makes a resumed run check its finished tasks again.
    let _ = store::state_file_path(store::LAST_ROLLBACK_FILE).map(File::create);
    let log = || {
        File::options()
            .create(true)
            .append(true)
            .open(directory.join("log"))
            .map_or_else(|_| Stdio::null(), Stdio::from)
    };
    let mut command = Command::new("/bin/sh");
    command
        .arg(directory.join(SCRIPT_FILE))
        .current_dir("/")
        .stdin(Stdio::null())
        .stdout(log())
        .stderr(log());
    // Failures are in the log. The login is tested again regardless.
    let _ = command.status();
    let _ = File::create(directory.join(FINISHED_MARKER));
}

/// Opens the SSH port in the firewall that the run `id` enabled. Returns a description of the port
/// and firewall, or `None` if there is no such firewall or opening fails.
pub fn open_ssh_port(host: &mut Host, id: &str) -> Option<String> {
    let enabled_backend = fs::read_to_string(timer_directory(id)?.join("turned-on")).ok()?;
    // An nftables ruleset is maintained by its author, so it is rolled back rather than amended.
    let backend = [Backend::Ufw, Backend::Firewalld, Backend::Iptables]
        .into_iter()
        .find(|backend| backend.name() == enabled_backend)?;
    let port = controller_login().and_then(|login| login.ssh_port).unwrap_or(22);
    host.begin_module_run(ModuleRun::new(true, Vec::new()));
    let ports = OpenPorts::parse(&port.to_string(), None).ok()?;
    let opened = host.firewall().open(backend, &[ports]);
    host.finish_module_run();
    opened.ok().map(|()| format!("port {port}/tcp of {}", backend.name()))
}

/// Returns a message that names the firewall and the port, if applying the plan would block the SSH
/// port of this connection.
pub fn predicted_lockout(host: &mut Host) -> Option<String> {
    let port = controller_login()?.ssh_port?;
    host.begin_module_run(ModuleRun::default());
    let backend = host.firewall().would_block_port(port).ok().flatten()?;
    Some(format!("{} would refuse port {port}", backend.name()))
}
