//! Logs the files of a new directory with one record, instead of two for each file.
//!
//! The first file is logged as usual, and shows which attributes the others will get. They are then
//! logged ahead of their creation, so a killed run still leaves no file unrecorded. A file that turns
//! out differently gets an ordinary record of its new state, which replaces the expected one.

use super::Recorder;
use crate::records::ledger::undo::model::{CONTENT_FIELD, Fields, NewFiles, Record, State, field};
use crate::records::ledger::undo::resource::Resource;
use crate::records::ledger::undo::xattr_fields;
use protocol::kind::Kind;
use std::collections::HashMap;
use std::path::Path;

/// The files that a task is about to write into a directory which it has created.
#[derive(Default)]
pub(in super::super) struct NewDirectory {
    /// The resolved directory, with a trailing slash.
    path: String,
    /// The names and content digests of the files, until they are logged.
    unlogged: Vec<(String, String)>,
    /// The content digests of the logged files that have not been written yet, by name.
    logged: HashMap<String, String>,
    /// The other fields of their logged state.
    state: Fields,
}

impl NewDirectory {
    fn name_of<'r>(&self, resource: &'r Resource) -> Option<&'r str> {
        resource.name_of(Kind::File)?.strip_prefix(&self.path)
    }

    /// Returns true if the log already says that a file did not exist.
    pub(super) fn is_logged(&self, resource: &Resource) -> bool {
        self.name_of(resource).is_some_and(|name| self.logged.contains_key(name))
    }

    /// Notes that a file has been written. Returns true if the log already has its new state.
    pub(super) fn confirm(&mut self, resource: &Resource, state: &State) -> bool {
        let digest = self.name_of(resource).and_then(|name| self.logged.remove(name));
        digest.zip(state.as_ref()).is_some_and(|(digest, state)| {
            field(state, CONTENT_FIELD) == digest
                && self.state.iter().all(|(name, value)| state.get(name) == Some(value))
        })
    }

    pub(in super::super) fn has_unwritten_files(&self) -> bool {
        !self.logged.is_empty()
    }
}

impl Recorder<'_> {
    pub(in super::super) fn begin_new_directory(
        &mut self,
        directory: &Path,
        files: &[(&Path, &str)],
    ) {
        self.end_new_directory();
        let Some(resolved) = self.resolve(directory).filter(|_| !self.host.writes_secret) else {
            return;
        };
        let path = Resource::of_path(&resolved).id.name + "/";
        let unlogged = files
            .iter()
            .map(|(name, digest)| (Resource::of_path(name).id.name, (*digest).to_owned()))
            .filter(|(name, _)| {
                let label = Resource::new(Kind::File, [path.as_str(), name].concat()).label();
                self.capture.secrets.mask_name(&label) == label
            })
            .collect();
        self.capture.new_directory = NewDirectory { path, unlogged, ..NewDirectory::default() };
    }

    /// If `created` is the first file of the new directory, logs the others.
    pub(super) fn log_following_files(&mut self, created: &Resource, state: &Fields) {
        let directory = &mut self.capture.new_directory;
        let [(first, _), _, ..] = &directory.unlogged[..] else { return };
        if directory.name_of(created) != Some(first) {
            return;
        }
        let files = std::mem::take(&mut directory.unlogged).split_off(1);
        directory.logged = files.iter().cloned().collect();
        directory.state.clone_from(state);
        directory.state.remove(CONTENT_FIELD);
        // An undo ignores the extended attributes of a new file.
        xattr_fields::remove_all(&mut directory.state);
        let record = Record::NewFiles(NewFiles {
            directory: directory.path.clone(),
            state: directory.state.clone(),
            files,
            hides_diff: self.host.hides_diff(),
            handlers: self.capture.handlers.clone(),
        });
        self.append(&record);
    }

    /// Corrects the log for the files that the task has not written after all.
    pub(in super::super) fn end_new_directory(&mut self) {
        let NewDirectory { path, logged, .. } = std::mem::take(&mut self.capture.new_directory);
        for name in logged.into_keys() {
            let resource = Resource::new(Kind::File, [path.as_str(), &name].concat());
            self.append(&Record::After { resource, state: None, origin: None });
        }
    }
}
