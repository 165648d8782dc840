//! What a module run of a plan takes for missing or there without knowing.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

/// How a module run takes a path where something may be by then.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Assumption {
    /// As if nothing were there: for what a task declares as a whole.
    Missing,
    /// As a file of which only the lines are known that the plan has written: for what a task changes in part.
    There,
}

/// What a module run has taken for missing or there, without knowing.
#[derive(Debug)]
pub struct Guesses {
    pub(crate) how: Assumption,
    /// Paths where the host has nothing and something may come, each with what may bring it.
    pub(crate) paths: BTreeMap<PathBuf, String>,
    /// Paths where the host has nothing, whether or not anything may come.
    pub(crate) asked: BTreeSet<PathBuf>,
    /// Paths that are to be directories, if anything is there.
    pub(crate) directories: BTreeSet<PathBuf>,
    /// Files of which only a part is known, each with what the rest depends on.
    pub(crate) parts: BTreeMap<PathBuf, String>,
    /// How often that was done.
    pub(crate) taken: usize,
    /// What is to come first, where nothing can be asked of it before.
    pub(crate) blank: Option<String>,
    /// What becomes of such a file, in words, where that depends on what it holds.
    pub(crate) told: Option<String>,
}

impl Guesses {
    pub(crate) fn new(how: Assumption) -> Guesses {
        Guesses {
            how,
            paths: BTreeMap::new(),
            asked: BTreeSet::new(),
            directories: BTreeSet::new(),
            parts: BTreeMap::new(),
            taken: 0,
            blank: None,
            told: None,
        }
    }

    /// Returns the description of the earlier planned action that may create the first path assumed missing, if any was.
    pub(crate) fn bringer(&self) -> Option<String> {
        self.paths.values().next().cloned()
    }
}
