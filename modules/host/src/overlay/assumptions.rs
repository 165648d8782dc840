//! The assumptions that a planned module run makes about paths whose existence is uncertain.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

/// How a module run treats a missing path that an earlier task may create.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Assumption {
    /// Assume that it does not exist. For tasks that declare the whole content.
    Missing,
    /// Assume that the file exists, and that only the lines written by the plan are known. For
    /// tasks that edit part of a file.
    There,
}

/// The assumptions that a module run has made.
#[derive(Debug)]
pub(crate) struct AssumptionLog {
    pub(crate) assumption: Assumption,
    /// Missing paths that an earlier action may create, each with that action's description.
    pub(crate) uncertain_paths: BTreeMap<PathBuf, String>,
    /// All missing paths that were looked up, whether or not anything may create them.
    pub(crate) missing_lookups: BTreeSet<PathBuf>,
    /// Paths that are assumed to be directories, if they exist.
    pub(crate) directories: BTreeSet<PathBuf>,
    /// Partly known files, each with a description of what the rest depends on.
    pub(crate) partly_known_files: BTreeMap<PathBuf, String>,
    /// The number of assumptions made.
    pub(crate) assumption_count: usize,
    /// The earlier action that must run first, if the program or server to query is not available
    /// yet.
    pub(crate) prerequisite: Option<String>,
    /// A description of the edit to a partly known file, for when the result depends on its
    /// content.
    pub(crate) edit_description: Option<String>,
}

impl AssumptionLog {
    pub(crate) fn new(assumption: Assumption) -> AssumptionLog {
        AssumptionLog {
            assumption,
            uncertain_paths: BTreeMap::new(),
            missing_lookups: BTreeSet::new(),
            directories: BTreeSet::new(),
            partly_known_files: BTreeMap::new(),
            assumption_count: 0,
            prerequisite: None,
            edit_description: None,
        }
    }

    /// Returns the description of the earlier planned action that may create the first path assumed
    /// missing, if any was.
    pub(crate) fn possible_creator(&self) -> Option<String> {
        self.uncertain_paths.values().next().cloned()
    }
}
