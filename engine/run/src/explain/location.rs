//! Converts source locations to the file names and line numbers that explanations show.

use language::locks::lock;
use language::source::{Source, SourceLocation};
use language::yaml::{Data, Node};
use protocol::hash_map::HashMap;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

pub(super) struct Locations {
    working_directory: PathBuf,
    /// The offset of each line, by file. One inventory file may define a variable for every host.
    line_offsets: Mutex<HashMap<PathBuf, Vec<usize>>>,
}

impl Locations {
    pub(super) fn new() -> Locations {
        // Without a working directory, paths are shown in full.
        let working_directory = std::env::current_dir().unwrap_or_default();
        Locations { working_directory, line_offsets: Mutex::default() }
    }

    /// Returns a path relative to the working directory, if it is inside it.
    pub(super) fn relative_path(&self, path: &Path) -> String {
        let path = path.strip_prefix(&self.working_directory).unwrap_or(path);
        path.strip_prefix(".").unwrap_or(path).display().to_string()
    }

    /// Returns `file:line`.
    pub(super) fn file_and_line(&self, location: &SourceLocation) -> String {
        format!("{}:{}", self.relative_path(location.source.path()), location.line)
    }

    /// Returns the line on which `key` introduces a value. A dictionary or list in block style
    /// starts on a later line than its key.
    pub(super) fn line_of_key(&self, value: &Node, key: &str) -> u32 {
        let location = value.place();
        if !matches!(value.data(), Data::Map(_) | Data::List(_)) {
            return location.line;
        }
        let mut files = lock(&self.line_offsets);
        let offsets = files
            .entry(location.source.path().to_owned())
            .or_insert_with(|| line_offsets(&location.source));
        let line = |number: u32| {
            let offset = offsets.get((number as usize).checked_sub(1)?)?;
            Some(location.source.text().get(*offset..)?.lines().next()?.trim())
        };
        let is_key = |text: &str| {
            let written = text.split_once(':').map(|(written, _)| written);
            written.is_some_and(|written| written.trim_matches(['"', '\'', '-', ' ']) == key)
        };
        let is_content = |text: &str| !text.is_empty() && !text.starts_with('#');
        let previous =
            (1..location.line).rev().find(|number| line(*number).is_some_and(is_content));
        previous.filter(|number| line(*number).is_some_and(is_key)).unwrap_or(location.line)
    }
}

fn line_offsets(source: &Source) -> Vec<usize> {
    std::iter::once(0).chain(source.text().match_indices('\n').map(|(at, _)| at + 1)).collect()
}
