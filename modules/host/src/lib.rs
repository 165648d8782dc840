//! The only interface between modules and the system. Reads reflect the host and this run's earlier
//! writes, and writes are recorded as changes.
//!
//! A `Host` is either *live* (writes are performed) or an *overlay* (writes are simulated in
//! memory). Modules should not depend on which: `is_live` is only for the resource implementations
//! in this crate.

pub mod accounts;
mod calls;
pub mod clients;
pub mod command;
mod compat;
pub mod facts;
pub mod files;
pub mod firewall;
pub mod large_content;
mod memory;
mod notes;
pub mod overlay;
pub mod packages;
mod privileges;
pub mod processes;
mod program_context;
mod protection;
mod record;
mod records;
pub mod replacement;
pub mod review;
mod selinux;
pub mod services;
pub mod state;
mod state_files;
pub mod system;
pub mod test_support;
pub mod traits;
#[doc(hidden)]
pub mod unstable;

#[doc(hidden)]
pub use crate::compat::*;
pub use ::formats::calendar::CivilTime;
pub use accounts::lookup::AccountResolver;
pub use command::{Command, Output};
pub use files::Files;
use large_content::LargeContent;
use memory::ScopedMemory;
use overlay::Overlay;
pub use overlay::assumptions::Assumption;
use overlay::assumptions::AssumptionLog;
use program_context::ProgramContext;
use protocol::change::Change;
use protocol::listing::Listing;
use protocol::messages::{PackageFiles, PendingHandler};
use protocol::outcome::ModuleError;
use record::{ChangeLog, DeclaredResources};
use records::secret_files::SecretFiles;
pub use records::{ledger, rollback};
pub use rollback::RollbackState;
pub use rollback::access::may_affect_logins as may_decide_access;
pub use state::journal::load_or_create_key;
pub use state::store::take_notices;
use std::borrow::Cow;
use std::collections::HashMap;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// The reason why the ledger alone cannot check a task for drift: it stores only the hash of the
/// content.
pub const CONTENT_NOT_RECORDED: &str = "content that only its playbook has";

/// A source of file content that is referenced by hash.
pub trait BlobSource: Send {
    /// Returns the content with this hex digest, fetching it from the controller if this host does
    /// not have it.
    fn fetch(&mut self, hash: &str) -> Result<LargeContent, ModuleError>;

    /// Fetches the content with this digest if it has at most `max_bytes` bytes; otherwise the
    /// inner error is its size.
    fn fetch_at_most(
        &mut self,
        hash: &str,
        max_bytes: u64,
    ) -> Result<Result<LargeContent, u64>, ModuleError> {
        let content = self.fetch(hash)?;
        let size = content.len() as u64;
        Ok(if size > max_bytes { Err(size) } else { Ok(content) })
    }

    /// Streams the content into a writer as it arrives. The inner error is the writer's.
    fn fetch_into(
        &mut self,
        hash: &str,
        writer: &mut dyn std::io::Write,
    ) -> Result<std::io::Result<()>, ModuleError> {
        Ok(writer.write_all(&self.fetch(hash)?))
    }

    /// Announces the listing that the module iterates over and how much of it is left
    /// ([`Entries::bytes_left`](protocol::listing::Entries::bytes_left)), so that the content of
    /// the next entries can be prefetched. `None` stops prefetching.
    fn read_along(&mut self, _position: Option<(&Listing, usize)>) {}

    /// Never called. Released implementations override it.
    fn package_files(&mut self, _names: Vec<String>) -> Vec<PackageFiles> {
        Vec::new()
    }

    /// Returns the keys of the package archives that no other host of the run reads. The caller must
    /// pass each to `share_archive` before it calls `shared_archive`.
    #[doc(hidden)]
    fn claim_archives(&mut self, keys: Vec<String>) -> Vec<String> {
        keys
    }

    /// Passes the contents of a claimed archive to the other hosts; `None` if it cannot be read.
    #[doc(hidden)]
    fn share_archive(&mut self, _key: String, _contents: Option<protocol::wire::Encoded>) {}

    /// Waits for the contents of an archive that another host has claimed.
    #[doc(hidden)]
    fn shared_archive(&mut self, _key: String) -> Option<protocol::wire::Encoded> {
        None
    }

    /// Returns the system packages that later tasks of the plan are likely to install on this host.
    fn later_packages(&mut self) -> Vec<String> {
        Vec::new()
    }

    /// Called before a change to the host, which waits until this returns.
    #[doc(hidden)]
    fn announce_change(&mut self) {}

    /// Asks the controller whether a request that is limited to a reviewed plan may make these
    /// changes, and waits for the answer.
    fn request_approval(&mut self, _request: u64, _changes: Vec<Change>) -> bool {
        false
    }
}

/// Returns an identifier for this process's root file system, which distinguishes machines and
/// containers. It consists of the boot ID, and the device and inode of `/`.
pub fn root_filesystem_id() -> String {
    let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
    let root = std::fs::metadata("/").map(|root| (root.dev(), root.ino())).unwrap_or_default();
    format!("{} {} {}", boot.trim_end(), root.0, root.1)
}

/// Normalises a path by dropping repeated and trailing slashes and inner `.` components.
fn normalize_path(path: &Path) -> String {
    without_redundant_parts(path).to_string_lossy().into_owned()
}

/// Like `normalize_path`, but keeps bytes that are not UTF-8.
fn without_redundant_parts(path: &Path) -> Cow<'_, Path> {
    let mut names = path.as_os_str().as_encoded_bytes().split(|byte| *byte == b'/').skip(1);
    if names.any(|name| matches!(name, b"" | b".")) {
        Cow::Owned(path.components().collect())
    } else {
        Cow::Borrowed(path)
    }
}

/// One host as seen by one user, reused across consecutive module runs.
pub struct Host {
    live: bool,
    overlay: Overlay,
    changes: ChangeLog,
    declared: DeclaredResources,
    /// If true, managed resources are not tracked, because no caller needs them.
    pub is_uncounted: bool,
    /// True if earlier tasks may change something elsewhere, such as on another host, that this
    /// task depends on. A failure during a plan may then not recur in the apply.
    pub is_awaited: bool,
    /// Distinguishes this task from others that declare the same resources. May be empty.
    pub declarer: String,
    /// True if this module run received a secret, so that everything it writes is treated as
    /// secret.
    pub secret: bool,
    /// True if this module run's return values are unused.
    pub unseen: bool,
    /// Set when a drift check needs content that only the controller has.
    has_missed_content: bool,
    secret_files: SecretFiles,
    task: TaskState,
    /// The package changes that a reviewed plan allows for this module run, or `None` if they are
    /// unrestricted.
    pub reviewed: Option<protocol::messages::ReviewedPackages>,
    /// Set while a request may only make reviewed changes.
    restriction: Option<review::ReviewRestriction>,
    /// The package lists that this plan has fetched into a private directory. The inner value is
    /// `None` if fetching failed.
    fetched_package_lists: Option<Option<state::private_directory::PrivateDirectory>>,
    /// The handlers that this task notifies. They are saved as pending before its first change, so
    /// that they are not lost if the run is interrupted.
    pub owes: Vec<PendingHandler>,
    /// The journal entry to write before the first change.
    pub beginning: Option<state_files::journal_files::PendingJournalEntry>,
    /// This module run's assumptions about uncertain paths, while in `with_assumption`.
    assumptions: Option<AssumptionLog>,
    memory: ScopedMemory,
    /// The packages requested by tasks that are queued behind this one.
    pub packages_later: Vec<String>,
    programs: ProgramContext,
    python: processes::python::PythonPool,
    blobs: Box<dyn BlobSource>,
    /// The function that sends HTTP requests.
    http_client: clients::http::SendRequestFn,
}

/// The flags and notes of the current module run. Every module run starts with the defaults.
#[derive(Default)]
struct TaskState {
    /// True if the task is replayed from the ledger, so that content referenced by hash is
    /// unavailable.
    is_drift_check: bool,
    /// True if the task sees the real host, without the simulated changes of earlier tasks.
    is_check_only: bool,
    /// True in a plan with `--observe`.
    observes: bool,
    /// True if placeholders replace some values in the arguments.
    has_gaps: bool,
    observation: processes::observe::ObservationState,
    warnings: Vec<String>,
    /// Maps resolved symlink targets to the paths that the module requested.
    requested_paths: HashMap<PathBuf, PathBuf>,
}

impl Host {
    /// Creates a host that gets file content from `blobs`. It starts in overlay mode: writes are
    /// simulated in memory, as in a plan, and do not affect the machine.
    pub fn new(blobs: Box<dyn BlobSource>) -> Host {
        Host { http_client: clients::http::send_request, ..Host::without_http(blobs) }
    }

    /// Like `new`, but without an HTTP client. With TLS, that client makes up a fifth of the core
    /// agent's size, and it is linked only if referenced.
    pub fn without_http(blobs: Box<dyn BlobSource>) -> Host {
        Host {
            live: false,
            overlay: Overlay::default(),
            changes: ChangeLog::default(),
            declared: DeclaredResources::default(),
            has_missed_content: false,
            is_uncounted: false,
            is_awaited: true,
            declarer: String::new(),
            secret: false,
            unseen: false,
            secret_files: SecretFiles::default(),
            task: TaskState::default(),
            reviewed: None,
            restriction: None,
            fetched_package_lists: None,
            owes: Vec::new(),
            beginning: None,
            assumptions: None,
            memory: ScopedMemory::default(),
            packages_later: Vec::new(),
            programs: ProgramContext::in_current_dir(),
            python: processes::python::PythonPool::default(),
            blobs,
            http_client: |_| {
                Err(clients::http::HttpError::Request("this agent has no HTTP client".to_owned()))
            },
        }
    }

    /// Starts the next module run, with the task's environment. Writes are performed only if `live`
    /// is true. A live run discards any preceding plan, whose predictions may no longer be valid.
    pub fn begin_module_run(&mut self, live: bool, environment: Vec<(String, String)>) {
        self.live = live;
        self.programs.reset(processes::session::with_session_variables(environment));
        self.changes.reset();
        self.blobs.read_along(None);
        self.declared.clear();
        self.is_uncounted = false;
        self.is_awaited = true;
        self.declarer.clear();
        self.secret = false;
        self.unseen = false;
        self.task = TaskState::default();
        self.reviewed = None;
        self.owes.clear();
        self.memory.module_run.clear();
        self.beginning = None;
        if live {
            self.memory.clear_plan_state();
            self.overlay = Overlay::default();
        }
    }

    /// Begins a dry run with the current environment and this `timeout`, to check what the same
    /// module would still change.
    pub fn begin_recheck(&mut self, timeout: Duration) {
        let environment = std::mem::take(&mut self.programs.environment);
        self.begin_module_run(false, environment);
        self.set_timeout(timeout);
    }

    /// Sets whether placeholders replace some values in the current module run's arguments.
    #[doc(hidden)]
    pub fn set_has_gaps(&mut self, has_gaps: bool) {
        self.task.has_gaps = has_gaps;
    }

    /// Returns true if a part of this text from the arguments is known only after apply. If the
    /// request has no such gaps, all text is the user's own, even if it looks like a placeholder.
    #[doc(hidden)]
    pub fn has_gap(&self, text: &str) -> bool {
        self.task.has_gaps && protocol::model::format1::has_unknown_part(text)
    }

    /// Discards the overlay, that is, all changes that the plan has simulated.
    pub fn clear_overlay(&mut self) {
        self.overlay = Overlay::default();
    }

    /// Removes and returns the overlay, so that a task can run for real in the middle of a plan;
    /// `restore_plan` restores it.
    pub fn suspend_plan(&mut self) -> Overlay {
        self.clear_search_cache();
        std::mem::take(&mut self.overlay)
    }

    /// Runs `work` on the host as it is, without what a plan has simulated or cached, and then restores
    /// both.
    #[doc(hidden)]
    pub fn without_plan<T>(&mut self, work: impl FnOnce(&mut Host) -> T) -> T {
        let (overlay, mut cache) = (std::mem::take(&mut self.overlay), ScopedMemory::default());
        self.memory.swap_plan_state(&mut cache);
        let result = work(self);
        self.overlay = overlay;
        self.memory.swap_plan_state(&mut cache);
        result
    }

    /// Restores the overlay that `suspend_plan` returned.
    pub fn restore_plan(&mut self, plan: Overlay) {
        self.overlay = plan;
    }

    /// Marks the current module run as a check-mode task within an apply. This clears the overlay,
    /// so the task sees the real host without the simulated changes of earlier check-mode tasks.
    pub fn enter_check_mode(&mut self) {
        self.clear_overlay();
        self.task.is_check_only = true;
    }

    /// Like `enter_check_mode`, in a plan. The task sees the planned changes, as it will in the apply.
    #[doc(hidden)]
    pub fn predict_check_mode(&mut self) {
        self.task.is_check_only = true;
    }

    /// Returns true if the current module run only reports what it would change, as in Ansible's
    /// check mode. Earlier tasks of the same kind have then created nothing that it needs.
    #[doc(hidden)]
    pub fn is_check_only(&self) -> bool {
        self.task.is_check_only
    }

    /// Marks the current module run as a drift check replayed from the ledger, in which content
    /// named by hash is not available.
    pub fn mark_as_drift_check(&mut self) {
        self.task.is_drift_check = true;
    }

    /// Sets whether the current module run belongs to a plan with `--observe`.
    #[doc(hidden)]
    pub fn set_observes(&mut self, observes: bool) {
        self.task.observes = observes;
    }

    /// Returns true if the current module run belongs to a plan with `--observe`.
    #[doc(hidden)]
    pub fn observes(&self) -> bool {
        self.task.observes
    }

    /// Returns true if the current module run is a drift check replayed from the ledger.
    pub fn is_drift_check(&self) -> bool {
        self.task.is_drift_check
    }

    /// Returns true if this is a plan in which earlier tasks may yet prevent a failure of the
    /// current one, because they may change another host (`is_awaited`) or this one (`is_begun`).
    pub(crate) fn earlier_tasks_may_fix(&self) -> bool {
        !self.live && !self.task.is_drift_check && (self.is_awaited || self.overlay.is_begun)
    }

    /// Records a warning for the user, unless it is a duplicate. It is reported even if the module
    /// fails.
    pub fn warn(&mut self, text: String) {
        if !self.task.warnings.contains(&text) {
            self.task.warnings.push(text);
        }
    }

    /// Removes and returns the warnings of the current module run.
    pub fn take_warnings(&mut self) -> Vec<String> {
        std::mem::take(&mut self.task.warnings)
    }

    /// Sets the timeout of the current module run. Once it expires, the run's programs are killed
    /// and it fails at its next step.
    pub fn set_timeout(&mut self, timeout: Duration) {
        self.programs.set_timeout(timeout);
    }

    /// Returns the time until this module run's timeout, or `None` if it has no timeout.
    pub fn time_left(&self) -> Option<Duration> {
        self.programs.time_left()
    }

    /// Sleeps for `duration`, or until the task's timeout if that comes first. Intended for modules
    /// that poll.
    ///
    /// # Errors
    /// Fails if the task's timeout has expired.
    pub fn sleep(&mut self, duration: Duration) -> Result<(), ModuleError> {
        std::thread::sleep(self.time_left().map_or(duration, |left| left.min(duration)));
        match self.time_left() {
            Some(Duration::ZERO) => Err(ModuleError::failed("the task exceeded its time limit")),
            _ => Ok(()),
        }
    }

    /// Returns a shared handle on the running child process, with which another thread can kill it.
    pub fn children(&self) -> Arc<crate::command::ChildProcesses> {
        Arc::clone(&self.programs.children)
    }

    /// Returns a resolver for user and group names and IDs.
    pub fn account_lookup(&mut self) -> AccountResolver<'_> {
        AccountResolver::of(self)
    }

    /// Returns a handle for working with files, directories and links.
    pub fn files(&mut self) -> Files<'_> {
        Files::of(self)
    }

    /// Returns the content with this digest, fetching it from the controller if necessary.
    pub fn fetch_content(&mut self, hash: &str) -> Result<LargeContent, ModuleError> {
        if self.task.is_drift_check {
            self.has_missed_content = true;
            return Err(ModuleError::Unknown(CONTENT_NOT_RECORDED.into()));
        }
        self.blobs.fetch(hash)
    }

    /// Announces that the module iterates over `listing`, of which `bytes_left` bytes remain, so
    /// that later entries' content is prefetched with each fetch.
    pub fn announce_listing(&mut self, listing: &Listing, bytes_left: usize) {
        self.blobs.read_along(Some((listing, bytes_left)));
    }

    /// Fetches the content with this digest if it has at most `max_bytes` bytes; otherwise the
    /// inner error is its size.
    pub(crate) fn fetch_content_at_most(
        &mut self,
        hash: &str,
        max_bytes: u64,
    ) -> Result<Result<LargeContent, u64>, ModuleError> {
        self.blobs.fetch_at_most(hash, max_bytes)
    }

    /// Streams the content with this digest into a writer. Used for content that is too large to
    /// hold in a plan. The inner error is the writer's.
    pub(crate) fn fetch_content_into(
        &mut self,
        hash: &str,
        writer: &mut dyn std::io::Write,
    ) -> Result<std::io::Result<()>, ModuleError> {
        self.blobs.fetch_into(hash, writer)
    }

    /// Returns true if writes are performed. Only for resource implementations.
    pub fn is_live(&self) -> bool {
        self.live
    }

    /// Returns the plan's simulated writes. Only for resource implementations.
    pub fn overlay(&mut self) -> &mut Overlay {
        &mut self.overlay
    }

    /// Serialises the overlay for another user's agent on the same host. The overlay itself is
    /// kept.
    pub fn export_overlay(&mut self) -> Vec<u8> {
        // Serialising derived types to memory cannot fail. If it did, the reader would reject the
        // empty result.
        rmp_serde::to_vec_named(&self.overlay).unwrap_or_default()
    }

    /// Replaces the overlay with one that another agent serialised with `export_overlay`.
    pub fn import_overlay(&mut self, bytes: &[u8]) -> Result<(), ModuleError> {
        self.overlay = Overlay::parse(bytes)?;
        Ok(())
    }
}
