//! The only way to the system: reads answer from the host or from what this run wrote; writes are recorded as changes.
//!
//! A `Host` is *live* (writes happen) or an *overlay* (writes are remembered in memory). Modules cannot tell which:
//! `is_live` is for the kinds in this folder only.

pub mod accounts;
mod calls;
pub mod clients;
pub mod command;
pub mod facts;
pub mod files;
pub mod firewall;
pub mod formats;
pub mod large_content;
pub mod ledger;
mod memory;
pub mod overlay;
pub mod packages;
mod privileges;
pub mod processes;
mod record;
pub mod replacement;
pub mod review;
pub mod rollback;
mod secret_files;
pub mod services;
pub mod state;
mod state_files;
pub mod system;
pub mod test_support;

pub use accounts::lookup::Names;
pub use command::{Command, Output};
pub use files::Files;
pub use formats::calendar::Moment;
use large_content::LargeContent;
use memory::Memory;
use overlay::Overlay;
pub use overlay::guesses::Assumption;
use overlay::guesses::Guesses;
use protocol::change::Change;
use protocol::ledger::Resource;
use protocol::listing::Listing;
#[doc(hidden)]
pub use protocol::messages::Guarded;
use protocol::messages::{PackageFiles, PendingHandler};
use protocol::outcome::ModuleError;
pub use rollback::RollbackState;
pub use rollback::access::may_decide as may_decide_access;
pub use state::journal::own_key;
pub use state::store::take_notices;
use std::collections::{HashMap, HashSet};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

// The paths of release 0.1.0, which programs may use.
#[doc(hidden)]
pub use accounts::lookup as names;
#[doc(hidden)]
pub use clients::docker::build_context as context;
#[doc(hidden)]
pub use clients::{docker, http as web, zookeeper};
#[doc(hidden)]
pub use files::attributes::described as attributes;
#[doc(hidden)]
pub use files::edit::{crontabs, temporary, whole_file as edit};
#[doc(hidden)]
pub use formats::digest;
#[doc(hidden)]
pub use processes::{background as jobs, prompts as dialogue, shell_words as words, wait};
#[doc(hidden)]
pub use services::{init_scripts as init, systemd as units};
#[doc(hidden)]
pub use system::{kernel, mounts, settings};

/// Why the ledger alone does not tell whether a task still holds: it names content by its hash.
pub const ONLY_ITS_PLAYBOOK: &str = "content that only its playbook has";

/// Where file content comes from that travels by hash.
pub trait Blobs: Send {
    /// The content with this digest (hex), fetched from `engine` if this host lacks it.
    fn fetch(&mut self, hash: &str) -> Result<LargeContent, ModuleError>;

    /// Fetches the content with this digest if it has at most `most` bytes; otherwise the inner error is its size.
    fn fetch_at_most(&mut self, hash: &str, most: u64) -> Result<Result<LargeContent, u64>, ModuleError> {
        let content = self.fetch(hash)?;
        let size = content.len() as u64;
        Ok(if size > most { Err(size) } else { Ok(content) })
    }

    /// Writes the content as it arrives; the inner error is the writer's.
    fn fetch_into(&mut self, hash: &str, into: &mut dyn std::io::Write) -> Result<std::io::Result<()>, ModuleError> {
        Ok(into.write_all(&self.fetch(hash)?))
    }

    /// Announces the listing that the module iterates over and how much of it is left
    /// ([`Entries::left`](protocol::listing::Entries::left)), so that the content of the next entries can be prefetched. `None` ends that.
    fn read_along(&mut self, _along: Option<(&Listing, usize)>) {}

    /// Returns the files that these packages have on other hosts of the run.
    fn package_files(&mut self, _names: Vec<String>) -> Vec<PackageFiles> {
        Vec::new()
    }

    /// Returns the system packages that later tasks of the plan are likely to install on this host.
    fn later_packages(&mut self) -> Vec<String> {
        Vec::new()
    }

    /// Asks the controller whether a restricted request may make these changes, and waits for the answer.
    fn request_approval(&mut self, _request: u64, _changes: Vec<Change>) -> bool {
        false
    }
}

/// Returns an identifier of the file system that this process sees, to tell machines and containers apart: the boot id, and the device and
/// inode of `/`.
pub fn tree() -> String {
    let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
    let root = std::fs::metadata("/").map(|root| (root.dev(), root.ino())).unwrap_or_default();
    format!("{} {} {}", boot.trim_end(), root.0, root.1)
}

/// Normalises a path by dropping repeated and trailing slashes and inner `.` components.
fn tidy(path: &Path) -> String {
    path.components().collect::<PathBuf>().display().to_string()
}

/// One host as one user sees it, for one module run after another.
pub struct Host {
    live: bool,
    overlay: Overlay,
    changes: Vec<Change>,
    early: record::Early,
    /// What this module run manages, whether or not it differed.
    declared: Vec<Resource>,
    /// Whether nobody asks what is managed.
    pub is_uncounted: bool,
    /// Where in `declared` a resource is, by the hash of its kind and name: a task may manage hundreds of thousands.
    noted: HashMap<u64, usize>,
    /// Whether what is declared is known from the ledger alone: content that it named by hash is not at hand.
    remembers: bool,
    /// Whether tasks before this one may change what it needs elsewhere.
    pub is_awaited: bool,
    /// What tells the task from others that declare the same things; empty where nothing does.
    pub declarer: String,
    /// Whether this module run was given a secret: what it writes is one.
    pub secret: bool,
    /// Whether nobody looks at what this module run returns.
    pub unseen: bool,
    /// The files that hold secrets, once they are asked for.
    secret_files: Option<HashSet<String>>,
    /// Whether it is not known which files hold secrets.
    hides_all: bool,
    warnings: Vec<String>,
    /// What links led to, each with the path that was asked for.
    led: HashMap<PathBuf, PathBuf>,
    looks_only: bool,
    /// What a reviewed plan has of packages for this module run; none where anything may come and go.
    pub reviewed: Option<protocol::messages::ReviewedPackages>,
    /// Set while a request may only make reviewed changes.
    restriction: Option<review::Restriction>,
    /// The package lists that this plan has fetched beside the host's own; the inner one is none where that failed.
    new_lists: Option<Option<state::private_folder::PrivateFolder>>,
    /// Handlers to write down before the first change.
    pub owes: Vec<PendingHandler>,
    /// What else is written down then.
    pub beginning: Option<state_files::journal_files::Beginning>,
    environment: Vec<(String, String)>,
    /// Where this process was when it began; tasks of this machine go elsewhere.
    start: PathBuf,
    deadline: Option<Instant>,
    /// What this module run takes for missing or there without knowing, where it does.
    guesses: Option<Guesses>,
    /// What parts of this crate remember from one module run to the next.
    kept: Memory,
    /// What they remember until a module run may change the host.
    of_plan: Memory,
    /// What they remember for this module run.
    current: Memory,
    /// Packages that tasks ask for which wait behind this one.
    pub packages_later: Vec<String>,
    /// What programs have told this plan.
    answers: Vec<command::Answer>,
    children: Arc<command::Children>,
    blobs: Box<dyn Blobs>,
    /// What sends requests over HTTP.
    http: clients::http::Client,
}

impl Host {
    /// A host whose content comes from `blobs`; starts as an overlay.
    pub fn new(blobs: Box<dyn Blobs>) -> Host {
        Host { http: clients::http::ask, ..Host::without_http(blobs) }
    }

    /// Creates a host as `new` does, but without an HTTP client. With TLS that client is a fifth of the core agent, and it is linked only
    /// where it is named.
    pub fn without_http(blobs: Box<dyn Blobs>) -> Host {
        Host {
            live: false,
            overlay: Overlay::default(),
            changes: Vec::new(),
            early: record::Early::default(),
            declared: Vec::new(),
            is_uncounted: false,
            noted: HashMap::new(),
            remembers: false,
            is_awaited: true,
            declarer: String::new(),
            secret: false,
            unseen: false,
            secret_files: None,
            hides_all: false,
            warnings: Vec::new(),
            led: HashMap::new(),
            looks_only: false,
            reviewed: None,
            restriction: None,
            new_lists: None,
            owes: Vec::new(),
            beginning: None,
            environment: Vec::new(),
            start: std::env::current_dir().unwrap_or_default(),
            deadline: None,
            guesses: None,
            kept: Memory::default(),
            of_plan: Memory::default(),
            current: Memory::default(),
            packages_later: Vec::new(),
            answers: Vec::new(),
            children: Arc::default(),
            blobs,
            http: |_| Err(clients::http::Trouble::Request("this agent has no client for HTTP".to_owned())),
        }
    }

    /// Prepares the next module run: whether writes happen, and the task's environment. A live run ends the plan before
    /// it: what that remembered may not be true any more.
    pub fn begin(&mut self, live: bool, environment: Vec<(String, String)>) {
        self.live = live;
        self.environment = environment;
        self.deadline = None;
        self.changes.clear();
        self.early.begin();
        self.blobs.read_along(None);
        self.declared.clear();
        self.is_uncounted = false;
        self.noted.clear();
        self.remembers = false;
        self.is_awaited = true;
        self.declarer.clear();
        self.secret = false;
        self.unseen = false;
        self.warnings.clear();
        self.led.clear();
        self.reviewed = None;
        self.owes.clear();
        self.current.clear();
        self.beginning = None;
        self.looks_only = false;
        if live {
            self.answers.clear();
            self.of_plan.clear();
            self.overlay = Overlay::default();
        }
    }

    /// Begins a dry run with the current environment and the timeout `time`, to check what the same module would still change.
    pub fn look_again(&mut self, time: Duration) {
        let environment = std::mem::take(&mut self.environment);
        self.begin(false, environment);
        self.limit(time);
    }

    /// Discards the overlay, that is, all changes that the plan has simulated.
    pub fn forget(&mut self) {
        self.overlay = Overlay::default();
    }

    /// Removes and returns the overlay, so that a task can run for real in the middle of a plan; `go_on_with_plan` restores it.
    pub fn set_plan_aside(&mut self) -> Overlay {
        self.forget_searches();
        std::mem::take(&mut self.overlay)
    }

    /// Restores the overlay that `set_plan_aside` returned.
    pub fn go_on_with_plan(&mut self, plan: Overlay) {
        self.overlay = plan;
    }

    /// Marks the current module run as a check-mode task within an apply. It clears the overlay, so the task sees the real host without
    /// what earlier check-mode tasks would have made.
    pub fn only_look(&mut self) {
        self.forget();
        self.looks_only = true;
    }

    /// Marks the current module run as a drift check replayed from the ledger, in which content named by hash is not available.
    pub fn remember(&mut self) {
        self.remembers = true;
    }

    /// Returns true if the current module run is a drift check replayed from the ledger.
    pub fn is_remembering(&self) -> bool {
        self.remembers
    }

    /// Returns true if this is a plan in which earlier tasks, on this host or possibly another, may yet prevent a failure of the current
    /// one.
    pub(crate) fn may_be_helped(&self) -> bool {
        !self.live && !self.remembers && (self.is_awaited || self.overlay.is_begun)
    }

    /// Records a warning for the user, unless it is a duplicate. It is reported even if the module fails.
    pub fn warn(&mut self, text: String) {
        if !self.warnings.contains(&text) {
            self.warnings.push(text);
        }
    }

    /// Removes and returns the warnings of the current module run.
    pub fn take_warnings(&mut self) -> Vec<String> {
        std::mem::take(&mut self.warnings)
    }

    /// Sets the timeout of the current module run. Once it expires, the run's programs are killed and it fails at its next step.
    pub fn limit(&mut self, time: Duration) {
        self.deadline = Instant::now().checked_add(time);
    }

    /// What is left of the time of this module run; `None` when it has no limit.
    pub fn time_left(&self) -> Option<Duration> {
        self.deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()))
    }

    /// Sleeps for `time`, or until the task's timeout if that comes first; for modules that poll.
    ///
    /// # Errors
    /// The task's timeout has expired.
    pub fn pause(&mut self, time: Duration) -> Result<(), ModuleError> {
        std::thread::sleep(self.time_left().map_or(time, |left| left.min(time)));
        match self.time_left() {
            Some(Duration::ZERO) => Err(ModuleError::failed("the time limit of the task is over")),
            _ => Ok(()),
        }
    }

    /// Returns a shared handle on the running child process, with which another thread can kill it.
    pub fn children(&self) -> Arc<crate::command::Children> {
        Arc::clone(&self.children)
    }

    /// Users and groups by name and number.
    pub fn names(&mut self) -> Names<'_> {
        Names::of(self)
    }

    /// Files, directories and links.
    pub fn files(&mut self) -> Files<'_> {
        Files::of(self)
    }

    /// The content with this digest, from the controller if need be.
    pub fn content(&mut self, hash: &str) -> Result<LargeContent, ModuleError> {
        if self.remembers {
            return Err(ModuleError::Unknown(ONLY_ITS_PLAYBOOK.into()));
        }
        self.blobs.fetch(hash)
    }

    /// Announces that the module iterates over `listing`, of which `left` remains, so that later entries' content is prefetched with each
    /// fetch.
    pub fn read_along(&mut self, listing: &Listing, left: usize) {
        self.blobs.read_along(Some((listing, left)));
    }

    /// Fetches the content with this digest if it has at most `most` bytes; otherwise the inner error is its size.
    pub(crate) fn content_at_most(&mut self, hash: &str, most: u64) -> Result<Result<LargeContent, u64>, ModuleError> {
        self.blobs.fetch_at_most(hash, most)
    }

    /// Streams the content with this digest into a writer; for content of which a plan knew only the size. The inner error is the writer's.
    pub(crate) fn content_into(&mut self, hash: &str, into: &mut dyn std::io::Write) -> Result<std::io::Result<()>, ModuleError> {
        self.blobs.fetch_into(hash, into)
    }

    /// Whether writes happen. For kinds only.
    pub fn is_live(&self) -> bool {
        self.live
    }

    /// What this plan has written in memory. For kinds only.
    pub fn overlay(&mut self) -> &mut Overlay {
        &mut self.overlay
    }

    /// Serialises the overlay for another user's agent on the same host. The overlay itself is kept.
    pub fn take_overlay(&mut self) -> Vec<u8> {
        // Writing to memory what serde derived cannot fail; were it to, the reader would refuse the empty bytes.
        rmp_serde::to_vec_named(&self.overlay).unwrap_or_default()
    }

    /// Replaces the overlay with one that another agent serialised with `take_overlay`.
    pub fn put_overlay(&mut self, bytes: &[u8]) -> Result<(), ModuleError> {
        self.overlay = Overlay::parse(bytes)?;
        Ok(())
    }
}
