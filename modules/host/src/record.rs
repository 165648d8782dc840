//! Records the changes that a module run makes and the resources that it manages.

use crate::overlay::footprint::Footprint;
use crate::state_files::pending_handlers;
use crate::{Host, normalize_path};
use protocol::change::{Action, Change};
use protocol::hash_map::HashMap;
use protocol::kind::Kind;
use protocol::ledger::Resource;
use protocol::wire::Notifications;
use std::collections::{BTreeSet, HashSet};
use std::hash::BuildHasher;
use std::path::Path;

/// The number of recorded changes at which they are streamed before the module run ends.
const STREAM_THRESHOLD: usize = 2000;

/// Receives streamed changes. The arguments are the request ID, the number of earlier changes that
/// are still valid, and the batch.
type ChangeSink = Box<dyn FnMut(u64, usize, Vec<Change>) + Send>;

/// The changes of the current module run. They can be streamed before the run ends, because
/// hundreds of thousands of them would use much of a small host's memory.
#[derive(Default)]
pub(crate) struct ChangeLog {
    /// The changes that have not been streamed.
    pub(crate) pending: Vec<Change>,
    sink: Option<ChangeSink>,
    /// The request whose changes may be streamed.
    request_id: Option<u64>,
    /// The number of its streamed changes that are still valid.
    streamed_count: usize,
    /// True if any changes were streamed, even if they were discarded later.
    has_streamed: bool,
}

impl ChangeLog {
    /// Prepares for a new module run. The sink is kept.
    pub(crate) fn reset(&mut self, request_id: Option<u64>) {
        self.discard();
        (self.request_id, self.has_streamed) = (request_id, false);
    }

    /// Discards all changes, including streamed ones.
    fn discard(&mut self) {
        self.pending.clear();
        self.streamed_count = 0;
    }

    /// Sends a batch of changes to the sink ahead of the response, if one is set and the request
    /// allows it.
    fn stream(&mut self, changes: Vec<Change>) {
        if let (Some(sink), Some(id)) = (&mut self.sink, self.request_id) {
            let count = changes.len();
            sink(id, self.streamed_count, changes);
            self.streamed_count += count;
            self.has_streamed = true;
        }
    }

    fn stream_if_many(&mut self) {
        if self.pending.len() >= STREAM_THRESHOLD
            && self.request_id.is_some()
            && self.sink.is_some()
        {
            let changes = std::mem::take(&mut self.pending);
            self.stream(changes);
        }
    }

    /// Removes and returns the changes that were not already sent while the module ran.
    fn finish(&mut self) -> Vec<Change> {
        if self.has_streamed {
            // Some streamed changes may have been discarded since.
            self.stream(Vec::new());
        }
        std::mem::take(&mut self.pending)
    }
}

/// The resources that the current module run manages, whether or not they changed.
#[derive(Clone, Default)]
pub(crate) struct DeclaredResources {
    resources: Vec<Resource>,
    /// The position of each resource, keyed by the hash of its kind and name. A task may manage
    /// hundreds of thousands.
    positions: HashMap<u64, usize>,
}

impl DeclaredResources {
    pub(crate) fn clear(&mut self) {
        self.resources.clear();
        self.positions.clear();
    }

    fn take(&mut self) -> Vec<Resource> {
        self.positions.clear();
        std::mem::take(&mut self.resources)
    }

    /// Adds a resource, merging it with an earlier entry of the same kind and name.
    fn add(&mut self, resource: Resource) {
        let hash = self.positions.hasher().hash_one((&resource.kind, &resource.name));
        let found = match self.positions.get(&hash) {
            Some(at)
                if self
                    .resources
                    .get(*at)
                    .is_some_and(|existing| existing.is_same_resource(&resource)) =>
            {
                Some(*at)
            }
            // Hash collision.
            Some(_) => {
                self.resources.iter().position(|existing| existing.is_same_resource(&resource))
            }
            None => None,
        };
        match found.and_then(|at| self.resources.get_mut(at)) {
            Some(existing) => {
                existing.absent = resource.absent;
                existing.made |= resource.made;
                existing.secret |= resource.secret;
            }
            None => {
                self.positions.entry(hash).or_insert(self.resources.len());
                self.resources.push(resource);
            }
        }
    }
}

/// The kind and name of each resource that a planned module run declares as absent.
#[derive(Default)]
struct DeclaredRemovals(BTreeSet<(String, String)>);

impl Host {
    /// Returns the removals that the finished module run has declared but not planned in `changes`,
    /// because their targets are missing.
    pub fn take_idle_removals(&mut self, changes: &[Change]) -> Vec<Change> {
        let Some(DeclaredRemovals(declared)) = self.memory.module_run.take() else {
            return Vec::new();
        };
        let changed: HashSet<&str> = changes.iter().map(|change| change.name.as_str()).collect();
        let idle = declared.into_iter().filter(|(_, name)| !changed.contains(name.as_str()));
        idle.map(|(kind, name)| Change::new(Action::Delete, kind, name)).collect()
    }

    /// Ends a module run and returns the changes recorded since `begin_module_run`, except those
    /// that were streamed already.
    pub fn finish_module_run(&mut self) -> Vec<Change> {
        self.changes.finish()
    }

    /// Sets the callback that receives batches of changes before a module run ends. Its arguments
    /// are the request ID, the number of earlier changes that are still valid, and the batch.
    pub fn on_streamed_changes(
        &mut self,
        sink: impl FnMut(u64, usize, Vec<Change>) + Send + 'static,
    ) {
        self.changes.sink = Some(Box::new(sink));
    }

    /// Streams the recorded changes and frees them if there are at least `STREAM_THRESHOLD` and
    /// streaming is allowed. For modules that do not read their changes again.
    pub fn stream_changes(&mut self) {
        self.changes.stream_if_many();
    }

    /// Discards the recorded changes, because the module run is restarting.
    pub(crate) fn discard_changes(&mut self) {
        self.changes.discard();
    }

    /// Runs `work` and discards the changes that it records.
    pub(crate) fn with_changes_discarded<T>(&mut self, work: impl FnOnce(&mut Host) -> T) -> T {
        let (changes, request) =
            (std::mem::take(&mut self.changes.pending), self.changes.request_id.take());
        let result = work(self);
        (self.changes.pending, self.changes.request_id) = (changes, request);
        result
    }

    /// Removes and returns the resources that the module run manages. Call it after
    /// `finish_module_run`.
    pub fn take_declared_resources(&mut self) -> Vec<Resource> {
        self.declared.take()
    }

    /// Adds a program's versions to the change that has just replaced its content.
    pub fn show_versions(&mut self, before: Option<String>, after: &str) {
        let is_for_review = !self.is_drift_check();
        let has_content = |change: &Change| change.fields.iter().any(|it| it.name == "content");
        let change = self.changes.pending.iter_mut().rfind(|change| has_content(change));
        if let Some(change) = change.filter(|_| is_for_review) {
            let (before, after) = (before.into(), after.into());
            let field =
                protocol::change::Field { name: "version".into(), before, after, partial: None };
            change.fields.insert(0, field);
        }
    }

    /// Returns the changes recorded so far.
    pub fn changes(&self) -> &[Change] {
        &self.changes.pending
    }

    /// Returns the number of changes recorded so far, including streamed ones.
    pub fn count_changes(&self) -> usize {
        self.changes.streamed_count + self.changes.pending.len()
    }

    /// Returns true if the task has recorded a change.
    pub fn has_changes(&self) -> bool {
        self.count_changes() > 0
    }

    /// Records a resource that the task declares, whether or not it differs. A changed resource is
    /// recorded along with its change.
    pub fn declare_resource(&mut self, kind: &str, name: impl Into<String>, absent: bool) {
        let name = name.into();
        self.track_declared(kind, &name, absent);
        if absent && !self.live {
            let removals = &mut self.memory.module_run.get_or_default::<DeclaredRemovals>().0;
            removals.insert((kind.to_owned(), name.clone()));
        }
        self.add_managed_resource(Resource {
            kind: kind.to_owned(),
            name,
            absent,
            made: false,
            whole: false,
            mark: None,
            secret: false,
        });
    }

    /// Adds a resource to those that the task manages, merging it with an earlier entry of the same
    /// kind and name. Does nothing if resource tracking is off.
    pub(crate) fn add_managed_resource(&mut self, mut resource: Resource) {
        if self.run.skips_resource_tracking {
            return;
        }
        if Kind::of(&resource.kind).is_path() {
            // Paths that differ only in redundant slashes are the same resource.
            resource.name = normalize_path(Path::new(&resource.name));
        }
        self.declared.add(resource);
    }

    /// Writes the task's journal entry and pending handlers to disk before its first change, so that
    /// they survive an interrupted run. Writes nothing in a plan.
    pub fn persist_before_first_change(&mut self) {
        if !self.live {
            return;
        }
        self.blobs.announce_change();
        if !std::mem::replace(&mut self.task.has_journalled_start, true) {
            self.run.start_entry.iter().for_each(|entry| entry.write());
        }
        self.persist_guarded_task();
        self.persist_pending_handlers();
    }

    /// Writes the task's pending handlers to disk, once. Writes nothing in a plan.
    pub(crate) fn persist_pending_handlers(&mut self) {
        let notifications = &self.run.notifications;
        let Notifications { notifier, owner, are_recorded, .. } = notifications;
        if !self.live
            || notifications.is_empty()
            || *are_recorded
            || self.task.has_recorded_handlers
        {
            return;
        }
        self.task.has_recorded_handlers = true;
        let written = pending_handlers::file_path().map(|file| {
            pending_handlers::add(
                &file,
                &notifications.pending(),
                notifier.as_ref(),
                owner.as_deref(),
            )
        });
        if let Some(Err(why)) = written {
            self.warn(format!(
                "if this run is interrupted, the next run will not run the pending handlers: {why}"
            ));
            self.task.notification_failure = Some(why);
        }
    }

    /// Returns why the task's pending handlers could not be written, if that has failed.
    pub fn take_notification_failure(&mut self) -> Option<String> {
        self.task.notification_failure.take()
    }

    /// Records a change that is about to be made. If the reviewed plan does not permit it, every
    /// later attempt of the module run to change the system fails.
    pub fn record_change(&mut self, change: Change) {
        if self.check_changes([&change]).is_ok() {
            self.track_external_path_change(&change);
            self.before_external_path_change(&change);
            self.record_unchecked(change);
        }
    }

    /// Records a change that was checked against the reviewed plan earlier. In a plan, `brought_by`
    /// is set to any earlier action that may make the change unnecessary.
    pub(crate) fn record_unchecked(&mut self, mut change: Change) {
        if self.live {
            self.forget_started_units_after(&change);
        }
        if let Some(cause) =
            self.assumptions.as_ref().and_then(|assumptions| assumptions.prerequisite.as_ref())
        {
            for field in &mut change.fields {
                field.before = protocol::value::Value::unknown(format!("{cause} is still pending"));
            }
            change.brought_by = Some(cause.clone());
        }
        if change.action == Action::Run && change.brought_by.is_none() {
            // The command runs unless its `creates` path exists by then.
            change.brought_by =
                self.assumptions.as_ref().and_then(|assumptions| assumptions.possible_creator());
        }
        if matches!(change.kind.get(), Kind::User | Kind::Group | Kind::Hostname | Kind::Mount) {
            self.record_root_required(|| format!("change the {} {}", change.kind, change.name));
        }
        self.track_change(&change);
        self.persist_before_first_change();
        self.before_change(&change);
        self.invalidate_traversal_cache(&change);
        self.clear_search_cache();
        // Files are backed up separately, before they are written.
        if !change.kind.get().is_path() {
            self.back_up_if_lockout_risk(&change);
        }
        if let Some(resource) = Resource::of(&change) {
            self.add_managed_resource(resource);
        }
        if !self.live {
            self.overlay.pending.add_change(&change);
            self.overlay.reads.stop();
        }
        if !self.live && change.starts_service() {
            self.overlay
                .add_step(format!("the {} {}", change.kind, change.name), Footprint::SERVICE);
        }
        self.changes.pending.push(change);
    }

    /// Discards the last recorded change, which did not happen after all.
    pub fn discard_last_change(&mut self) {
        // A refused change was never recorded.
        if self.require_not_refused().is_ok() {
            self.changes.pending.pop();
        }
    }

    /// In a plan, marks a time attribute that the recorded changes set to the current time as
    /// unknown. Its old value is unknown too, because ordinary use of a file changes it.
    pub fn mark_time_unknown(&mut self, name: &str) {
        let fields = self.changes.pending.iter_mut().flat_map(|change| &mut change.fields);
        for field in fields.filter(|field| !self.live && field.name == name) {
            field.after = protocol::value::Value::unknown("the current time");
            if field.before != protocol::value::Value::Null {
                field.before = field.after.clone();
            }
        }
    }

    /// Redacts the `content` field of all changes from the index `from` on, showing `placeholder`
    /// instead. For content that is secret or differs each time it is generated.
    pub(crate) fn redact_content_from(&mut self, from: usize, placeholder: &str) {
        self.changes
            .pending
            .iter_mut()
            .skip(from)
            .for_each(|change| *change = with_content_placeholder(change, placeholder));
    }
}

/// Returns a change with `placeholder` in place of its new content, and without its old content.
pub(crate) fn with_content_placeholder(change: &Change, placeholder: &str) -> Change {
    let mut change = change.clone();
    for field in change.fields.iter_mut().filter(|field| field.name == "content") {
        if !matches!(
            field.before,
            protocol::value::Value::Null | protocol::value::Value::Unknown(_)
        ) {
            field.before = protocol::value::Value::str("(as it is)");
        }
        field.after = protocol::value::Value::str(placeholder);
    }
    change
}
