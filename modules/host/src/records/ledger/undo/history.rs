//! Follows resources back through the logs of the runs to revert.

use super::home_owners::HomeOwners;
use super::model::Group;
use super::model::{
    CONTENT_FIELD, ContentOrigin, Fields, KeyEdit, OVER_LIMIT_REASON, Record, State,
    UnrecordedPath, fields,
};
use super::pack::PackIndex;
use super::resource::Resource;
use super::{store, xattr_fields};
use crate::calls::io_error_message;
use crate::records::ledger::journal::encryption::RecordKeys;
use indexmap::{IndexMap, IndexSet};
use protocol::kind::Kind;
use protocol::ledger::TaskOwner;
use std::collections::{HashMap, HashSet};
use std::path::PathBuf;
use std::sync::OnceLock;

/// What the runs to revert have recorded.
#[derive(Clone, Default)]
pub(super) struct History {
    /// In the order of their first change.
    pub(super) resources: IndexMap<Resource, ResourceHistory>,
    /// The services that were restarted, each with true if it was only reloaded.
    pub(super) restarts: IndexMap<Resource, bool>,
    /// The label and reason of each change that cannot be undone.
    pub(super) irreversible: Vec<(String, String)>,
    /// The directories that hold the runs' logs and saved contents.
    pub(super) run_directories: Vec<PathBuf>,
    packs: OnceLock<PackIndex>,
    /// The files in which only some keys are reverted, as they will be then, by their digests.
    pub(super) merged_contents: HashMap<String, Vec<u8>>,
    /// The paths that did not exist before the oldest run, including temporary ones.
    new_paths: HashSet<String>,
    /// The files that the runs have changed, and then returned to their previous content.
    unchanged_files: HashSet<String>,
    /// The paths that existed before the runs and were removed, even if they were created again.
    pub(super) removed_paths: HashSet<PathBuf>,
    pub(super) unrecorded_paths: Vec<UnrecordedPath>,
    /// True if a log is incomplete.
    pub(super) is_damaged: bool,
    pub(super) home_owners: HomeOwners,
    /// The indexes of the resources that notify no handler, since a task last restarted a service.
    awaiting_restart: Vec<usize>,
}

#[derive(Clone, Default)]
pub(super) struct ResourceHistory {
    /// One for each run that changed the resource, oldest first.
    transitions: Vec<Transition>,
    pub(super) is_secret: bool,
    pub(super) hides_diff: bool,
    /// Why a previous content was not kept.
    pub(super) unsaved_reason: Option<String>,
    pub(super) groups: IndexSet<Group>,
    pub(super) origin: ContentOrigin,
    /// For each write of its content, oldest first, the keys that it changed if that was all.
    pub(super) key_edits: Vec<Option<KeyEdit>>,
    /// True if it was a link to nothing before the runs.
    pub(super) was_dangling: bool,
}

/// The net change of a resource in one run.
#[derive(Clone)]
struct Transition {
    run_index: usize,
    before: State,
    /// `None` if the new state was never recorded.
    after: Option<State>,
    /// True once the resource has been absent. Later states then reveal nothing about `before`.
    was_absent: bool,
    is_unfinished_undo: bool,
}

/// The state to restore.
pub(super) struct RestoreTarget {
    pub(super) state: State,
    /// Why that is not the state before the oldest run.
    pub(super) obstacle: Option<&'static str>,
}

/// Returns true if a state has all fields of a recorded one.
fn matches_recorded(state: &State, recorded: &State) -> bool {
    match (state, recorded) {
        (Some(state), Some(recorded)) => {
            recorded.iter().all(|(name, value)| state.get(name) == Some(value))
        }
        (state, recorded) => state.is_none() && recorded.is_none(),
    }
}

/// Returns `state` overwritten with the fields of `recorded`, or `None` if the resource was
/// recorded as absent. If their kinds differ, only the recorded fields are kept.
fn merge_states(state: State, recorded: &State) -> State {
    let recorded = recorded.as_ref()?;
    let mut state =
        state.filter(|state| state.get("kind") == recorded.get("kind")).unwrap_or_default();
    state.extend(recorded.clone());
    Some(state)
}

impl History {
    /// Reads the logs of these runs, which are in chronological order. Skips runs in which this
    /// user made no changes, and expired runs, which the controller reports.
    pub(super) fn read(owner: &TaskOwner, runs: &[String]) -> History {
        let mut history = History::default();
        for (run_index, id) in runs.iter().enumerate() {
            let Some(directory) = store::run_directory(owner, id) else { continue };
            let run = store::read_run_metadata(&directory);
            if !run.has_changes || run.is_expired {
                continue;
            }
            let label = format!("some changes of the run {id}");
            match store::read_log(&directory, &run) {
                Ok((records, is_damaged)) => {
                    let damage = is_damaged.then(|| (label, "their record is damaged".to_owned()));
                    history.irreversible.extend(damage);
                    history.is_damaged |= is_damaged;
                    for record in records {
                        history.add_record(run_index, run.is_unfinished_undo(), record);
                    }
                }
                Err(error) => {
                    let reason =
                        format!("their record is unreadable: {}", io_error_message(&error));
                    history.irreversible.push((label, reason));
                    history.is_damaged = true;
                }
            }
            history.run_directories.push(directory);
        }
        history.treat_stop_start_as_restart();
        history.remove_unchanged();
        history
    }

    /// Returns the content with this digest, unless it is missing, damaged or encrypted with another key.
    pub(super) fn content(&self, hash: &str, keys: &RecordKeys) -> Option<Vec<u8>> {
        let packed =
            || self.packs.get_or_init(|| PackIndex::of_runs(&self.run_directories)).read(hash);
        let merged = self.merged_contents.get(hash).cloned();
        merged.or_else(|| store::read_content(&self.run_directories, hash, keys)).or_else(packed)
    }

    /// Returns true if the runs being undone created one of the directories above a path.
    pub(super) fn is_in_new_directory(&self, path: &str) -> bool {
        path.match_indices('/').any(|(end, _)| self.new_paths.contains(&path[..end]))
    }

    /// Returns true if whatever a path has held during the runs was made by them, or is still there.
    pub(super) fn is_scratch_path(&self, path: &str) -> bool {
        self.new_paths.contains(path)
            || self.unchanged_files.contains(path)
            || self.is_in_new_directory(path)
    }

    /// Rewrites the recorded states of the files whose ownership changes with an account.
    pub(super) fn set_home_owners(&mut self, owners: HomeOwners) {
        for (resource, changes) in &mut self.resources {
            for transition in &mut changes.transitions {
                owners.adjust(resource, &mut transition.before);
                transition.after.iter_mut().for_each(|state| owners.adjust(resource, state));
            }
        }
        self.home_owners = owners;
    }

    /// Adds where a file's content comes from. A copy of a copy has the sources of both.
    fn add_origin(&mut self, resource: &Resource, origin: &ContentOrigin) {
        let files = origin.sources.iter().map(|source| &source.path).chain([resource]);
        let inherited = files
            .filter_map(|file| self.resources.get(file))
            .flat_map(|changes| &changes.origin.sources);
        let sources: IndexSet<_> = inherited.chain(&origin.sources).cloned().collect();
        if let Some(changes) = self.resources.get_mut(resource) {
            changes.key_edits.push(origin.key_edit.clone());
            changes.origin.is_declared |= origin.is_declared;
            changes.origin.dependent_data.extend(origin.dependent_data.iter().cloned());
            changes.origin.sources = sources.into_iter().collect();
        }
    }

    /// Merges one log record into the history. `run` is the index of its run, oldest first.
    fn add_record(&mut self, run: usize, is_unfinished_undo: bool, record: Record) {
        match record {
            Record::Before {
                resource,
                mut state,
                is_secret,
                hides_diff,
                unsaved_reason,
                handlers,
                is_dangling,
            } => {
                // Only a running service is restarted. If a retry finds it down, that restart broke it.
                if self.restarts.contains_key(&resource)
                    && let Some(running) = state.as_mut().and_then(|state| state.get_mut("running"))
                {
                    *running = true.to_string();
                }
                let entry = self.resources.entry(resource);
                self.awaiting_restart.extend(handlers.is_empty().then_some(entry.index()));
                let resource_history = entry.or_default();
                resource_history.groups.extend(handlers.into_iter().map(Group::Handler));
                resource_history.was_dangling |= is_dangling;
                resource_history.is_secret |= is_secret;
                resource_history.hides_diff |= hides_diff;
                resource_history.unsaved_reason =
                    resource_history.unsaved_reason.take().or(unsaved_reason);
                match resource_history.transitions.last_mut().filter(|last| last.run_index == run) {
                    Some(last) => last.add_earlier_fields(state),
                    None => resource_history.transitions.push(Transition {
                        run_index: run,
                        was_absent: state.is_none(),
                        before: state,
                        after: None,
                        is_unfinished_undo,
                    }),
                }
            }
            Record::After { resource, state, origin } => {
                origin.iter().for_each(|origin| self.add_origin(&resource, origin));
                let resource_history = self.resources.get_mut(&resource);
                if let Some(last) = resource_history
                    .and_then(|resource_history| resource_history.transitions.last_mut())
                {
                    last.was_absent |= state.is_none();
                    // Every record lists all extended attributes.
                    last.after.iter_mut().flatten().for_each(xattr_fields::remove_all);
                    last.after = Some(merge_states(last.after.take().flatten(), &state));
                }
            }
            Record::NewFiles(files) => {
                for record in files.to_records() {
                    self.add_record(run, is_unfinished_undo, record);
                }
            }
            Record::Restart { resource, is_reload, is_task } => {
                if is_task && resource.as_service().is_some() {
                    for index in std::mem::take(&mut self.awaiting_restart) {
                        self.resources[index].groups.insert(Group::Restart(resource.label()));
                    }
                }
                *self.restarts.entry(resource).or_insert(true) &= is_reload;
            }
            Record::UnrecordedPath(path) => self.unrecorded_paths.push(path),
            Record::Irreversible { label, reason } if reason == OVER_LIMIT_REASON => {
                self.unrecorded_paths.push(UnrecordedPath { label, reason, handlers: Vec::new() });
            }
            Record::Irreversible { label, reason } => self.irreversible.push((label, reason)),
        }
    }

    /// Treats a service that a run has stopped and started again as restarted.
    fn treat_stop_start_as_restart(&mut self) {
        let running = Some(fields([("running", true.to_string())]));
        for (resource, resource_history) in &self.resources {
            if resource_history.transitions.iter().any(|transition| {
                matches_recorded(&transition.before, &running)
                    && transition
                        .after
                        .as_ref()
                        .is_some_and(|after| matches_recorded(after, &running))
            }) {
                self.restarts.insert(resource.clone(), false);
            }
        }
    }

    /// Drops the changes that had no net effect, after noting which paths were new.
    fn remove_unchanged(&mut self) {
        self.resources.retain(|resource, resource_history| {
            if let Some(path) = resource.name_of(Kind::File)
                && resource_history.original_state().is_none()
            {
                self.new_paths.insert(path.to_owned());
            }
            if resource_history.transitions.iter().any(|transition| transition.was_absent)
                && resource_history.original_state().is_some()
            {
                self.removed_paths.extend(resource.id.path());
            }
            let has_content = resource_history.has_field(CONTENT_FIELD);
            resource_history.transitions.retain_mut(|transition| {
                if let (Some(Kind::User), Some(before), Some(Some(after))) =
                    (resource.kind(), &mut transition.before, &mut transition.after)
                {
                    // A new password must not prevent restoring the shell.
                    before.retain(|name, value| after.get(name) != Some(&*value));
                    after.retain(|name, _| before.contains_key(name));
                }
                match &mut transition.after {
                    Some(after) => xattr_fields::keep_changed(
                        &mut transition.before,
                        after,
                        transition.was_absent,
                    ),
                    None => transition.before.iter_mut().for_each(xattr_fields::remove_all),
                }
                transition.after.as_ref() != Some(&transition.before)
            });
            if has_content && resource_history.transitions.is_empty() {
                self.unchanged_files.insert(resource.id.name.clone());
            }
            !resource_history.transitions.is_empty()
        });
    }
}

impl Transition {
    /// Adds what a later change in the same run reveals about the original state. For example, the
    /// first change may have recorded only the mode, and the second one the content.
    fn add_earlier_fields(&mut self, state: State) {
        self.was_absent |= state.is_none();
        let before = self.before.as_mut().filter(|_| !self.was_absent);
        if let Some((before, state)) = before.zip(state)
            && before.get("kind") == state.get("kind")
        {
            for (name, value) in state {
                before.entry(name).or_insert(value);
            }
        }
    }
}

impl ResourceHistory {
    /// Returns true if any recorded state has this field.
    pub(super) fn has_field(&self, name: &str) -> bool {
        self.values(name).next().is_some()
    }

    /// Returns all recorded values of a field.
    pub(super) fn values<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        let states = self.transitions.iter().flat_map(|transition| {
            transition.before.iter().chain(transition.after.iter().flatten())
        });
        states.filter_map(move |state| state.get(name)).map(String::as_str)
    }

    /// Returns the recorded state before the oldest run.
    pub(super) fn original_state(&self) -> State {
        let newest_first = self.transitions.iter().rev();
        newest_first.fold(None, |state, transition| merge_states(state, &transition.before))
    }

    /// Computes the state to restore by reverting the runs from newest to oldest, starting from
    /// `current`. Stops at a state that no run produced, so that an outside change is not
    /// overwritten.
    pub(super) fn restore_target(&self, current: &State) -> RestoreTarget {
        let mut state = current.clone();
        if matches_recorded(current, &self.original_state()) {
            return RestoreTarget { state, obstacle: None };
        }
        for transition in self.transitions.iter().rev() {
            if transition.after.as_ref().is_some_and(|after| matches_recorded(&state, after)) {
                state = merge_states(state, &transition.before);
            } else if !matches_recorded(&state, &transition.before) {
                let obstacle = match transition.after {
                    None => "the run did not record its final state",
                    Some(_) if state == *current => "it was changed since the run",
                    Some(_) => "it was changed between the runs",
                };
                return RestoreTarget { state, obstacle: Some(obstacle) };
            }
        }
        RestoreTarget { state, obstacle: None }
    }

    /// Replaces the history by one change, which leads from the content with this digest to the `current`
    /// state. Attributes that somebody has changed since the runs stay as they are.
    pub(super) fn rebase(&mut self, current: Fields, content_digest: String) {
        let last = self
            .transitions
            .iter()
            .fold(None, |state, it| merge_states(state, &it.after.clone().flatten()));
        let mut before = current.clone();
        for (name, value) in self.original_state().into_iter().flatten() {
            if last.as_ref().and_then(|last| last.get(&name)) == current.get(&name) {
                before.insert(name, value);
            }
        }
        before.insert(CONTENT_FIELD.to_owned(), content_digest);
        self.transitions.truncate(1);
        for transition in &mut self.transitions {
            (transition.before, transition.after) =
                (Some(before.clone()), Some(Some(current.clone())));
        }
    }

    /// For a resource whose fields are all booleans: returns the original values of those that the
    /// runs have left changed. If one was changed since, it already has its original value.
    pub(super) fn flags_to_restore(&self) -> Fields {
        let mut original = self.original_state().unwrap_or_default();
        original.retain(|name, value| {
            let last = self.transitions.iter().rev().find_map(|transition| {
                Some((transition, transition.after.as_ref()?.as_ref()?.get(name)?))
            });
            // A change is recorded before it is made, so an unfinished undo may not have made it.
            last.is_none_or(|(transition, last)| last != value || transition.is_unfinished_undo)
        });
        original
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(content: &str, mode: &str) -> State {
        let mut state = fields([("content", content.to_owned()), ("mode", mode.to_owned())]);
        state.retain(|_, value| !value.is_empty());
        Some(state)
    }

    /// Returns the target for changes that are given as a run, an old state and a new state.
    fn target(changes: &[(usize, State, State)], current: State) -> (State, bool) {
        let (mut history, resource) = (History::default(), Resource::new(Kind::File, "/a"));
        for (run, state, after) in changes.iter().cloned() {
            let (is_secret, unsaved_reason) = (false, None);
            let before = Record::Before {
                resource: resource.clone(),
                state,
                is_secret,
                hides_diff: false,
                handlers: Vec::new(),
                is_dangling: false,
                unsaved_reason,
            };
            history.add_record(run, false, before);
            history.add_record(
                run,
                false,
                Record::After { resource: resource.clone(), state: after, origin: None },
            );
        }
        let target = history.resources[&resource].restore_target(&current);
        (target.state, target.obstacle.is_some())
    }

    #[test]
    fn a_later_change_of_mode_does_not_hide_an_edit() {
        let changes = [(0, None, file("a", "644")), (0, file("", "644"), file("", "600"))];
        assert_eq!(target(&changes, file("a", "600")), (None, false));
        assert_eq!(target(&changes, file("edited", "600")), (file("edited", "600"), true));
        assert_eq!(target(&changes, None), (None, false));
    }

    #[test]
    fn the_original_content_is_found_after_a_change_of_mode() {
        let changes = [(0, file("", "644"), file("", "600")), (0, file("a", "600"), None)];
        assert_eq!(target(&changes, None), (file("a", "644"), false));
    }

    #[test]
    fn an_edit_between_two_runs_is_kept() {
        let changes =
            [(0, file("a", "644"), file("b", "644")), (1, file("edited", "644"), file("c", "644"))];
        assert_eq!(target(&changes, file("c", "644")), (file("edited", "644"), true));
    }
}
