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
pub mod facts;
pub mod files;
pub mod firewall;
pub mod large_content;
mod memory;
mod module_run;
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

pub use accounts::lookup::AccountResolver;
pub use calls::abstract_socket_address;
pub use command::{Command, Output};
pub use files::Files;
use large_content::LargeContent;
use memory::ScopedMemory;
pub use module_run::ModuleRun;
pub use notes::{read_note, write_note};
use overlay::Overlay;
pub use overlay::assumptions::Assumption;
use overlay::assumptions::AssumptionLog;
use program_context::ProgramContext;
use protocol::change::Change;
use protocol::listing::Listing;
use protocol::outcome::ModuleError;
use record::{ChangeLog, DeclaredResources};
use records::secret_files::SecretFiles;
pub use records::{ledger, rollback};
pub use rollback::RollbackState;
pub use state::journal::load_or_create_key;
pub use state::store::take_notices;
pub use state_files::chains::{AGREED_SUFFIX, NodeData};
pub use state_files::failed_attempts::{Attempt, AttemptKey};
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

    /// Returns the keys of the package archives that no other host of the run reads. The caller must
    /// pass each to `share_archive` before it calls `shared_archive`.
    fn claim_archives(&mut self, keys: Vec<String>) -> Vec<String> {
        keys
    }

    /// Passes the contents of a claimed archive to the other hosts; `None` if it cannot be read.
    fn share_archive(&mut self, _key: String, _contents: Option<protocol::wire::Encoded>) {}

    /// Waits for the contents of an archive that another host has claimed.
    fn shared_archive(&mut self, _key: String) -> Option<protocol::wire::Encoded> {
        None
    }

    /// Returns the system packages that later tasks of the plan are likely to install on this host.
    fn later_packages(&mut self) -> Vec<String> {
        Vec::new()
    }

    /// Called before a change to the host, which waits until this returns.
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
    /// The settings of the current module run.
    run: ModuleRun,
    /// The same as `run.is_live`, except during the dry run that precedes a live one.
    live: bool,
    overlay: Overlay,
    changes: ChangeLog,
    declared: DeclaredResources,
    /// True if everything that the module writes is secret: it has received a secret, or has copied one.
    writes_secret: bool,
    /// Set when a drift check needs content that only the controller has.
    has_missed_content: bool,
    secret_files: SecretFiles,
    task: TaskState,
    /// Set while a request may only make reviewed changes.
    restriction: Option<review::ReviewRestriction>,
    /// The package lists that this plan has fetched into a private directory. The inner value is
    /// `None` if fetching failed.
    fetched_package_lists: Option<Option<state::private_directory::PrivateDirectory>>,
    /// This module run's assumptions about uncertain paths, while in `with_assumption`.
    assumptions: Option<AssumptionLog>,
    memory: ScopedMemory,
    /// The packages requested by tasks that are queued behind this one.
    pub packages_later: Vec<String>,
    programs: ProgramContext,
    python: processes::python::PythonPool,
    blobs: Box<dyn BlobSource>,
    /// The function that sends HTTP requests.
    http_client: clients::http::Client,
}

/// What the current module run has found or done so far.
#[derive(Default)]
struct TaskState {
    /// True once the journal entry for the start of the task is written.
    has_journalled_start: bool,
    /// True once the task's pending handlers are written.
    has_recorded_handlers: bool,
    /// Why they could not be written.
    notification_failure: Option<String>,
    observed: processes::observe::Findings,
    warnings: Vec<String>,
    /// Maps resolved symlink targets to the paths that the module requested.
    requested_paths: HashMap<PathBuf, PathBuf>,
}

impl Host {
    /// Creates a host that gets file content from `blobs`. It starts in overlay mode: writes are
    /// simulated in memory, as in a plan, and do not affect the machine.
    pub fn new(blobs: Box<dyn BlobSource>) -> Host {
        Host { http_client: clients::http::Client::FULL, ..Host::without_http(blobs) }
    }

    /// Like `new`, but without an HTTP client.
    pub fn without_http(blobs: Box<dyn BlobSource>) -> Host {
        Host {
            run: ModuleRun::default(),
            live: false,
            overlay: Overlay::default(),
            changes: ChangeLog::default(),
            declared: DeclaredResources::default(),
            has_missed_content: false,
            writes_secret: false,
            secret_files: SecretFiles::default(),
            task: TaskState::default(),
            restriction: None,
            fetched_package_lists: None,
            assumptions: None,
            memory: ScopedMemory::default(),
            packages_later: Vec::new(),
            programs: ProgramContext::in_current_dir(),
            python: processes::python::PythonPool::default(),
            blobs,
            http_client: clients::http::Client::NONE,
        }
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
    pub fn without_plan<T>(&mut self, work: impl FnOnce(&mut Host) -> T) -> T {
        let (overlay, mut cache) = (std::mem::take(&mut self.overlay), ScopedMemory::default());
        self.memory.swap_plan_state(&mut cache);
        let result = work(self);
        self.overlay = overlay;
        self.memory.swap_plan_state(&mut cache);
        // The plan of the same task usually has the same queries.
        self.memory.query_outputs.splice(..0, cache.query_outputs);
        result
    }

    /// Restores the overlay that `suspend_plan` returned.
    pub fn restore_plan(&mut self, plan: Overlay) {
        self.overlay = plan;
    }

    /// Records a warning for the user, unless it is a duplicate. It is reported even if the module
    /// fails.
    pub fn warn(&mut self, text: String) {
        if !self.task.warnings.contains(&text) {
            self.task.warnings.push(text);
        }
    }

    /// Reports a `problem` that keeps a task from having its declared effect. Fails if the task would
    /// introduce it (`is_new`). A host that already matches only gets a warning.
    pub fn refuse_new_fault(
        &mut self,
        is_new: bool,
        problem: String,
        hint: &str,
    ) -> Result<(), ModuleError> {
        if is_new {
            return Err(protocol::outcome::Failure::new(problem).hint(hint).into());
        }
        self.warn(problem);
        Ok(())
    }

    /// Removes and returns the warnings of the current module run.
    pub fn take_warnings(&mut self) -> Vec<String> {
        std::mem::take(&mut self.task.warnings)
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
        if self.run.is_drift_check {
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
