//! A cache of the files that a run reads, with their digests and warnings. Each file is read once.

use super::keywords::describe_type;
use super::role::Role;
use super::{Vars, library};
use indexmap::IndexMap;
use language::diagnostic::{Diagnostic, Result};
use language::files::file_read_error;
use language::offline;
use language::source::Source;
use language::vault::Vault;
use language::yaml::{self, Node};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The files read so far. Shared by the loader and the roles that it returns.
#[derive(Default)]
pub(super) struct Files {
    vault: Arc<Vault>,
    duplicates: DuplicateKeyPolicy,
    state: Mutex<State>,
}

/// How to handle duplicate dictionary keys (`duplicate_dict_key`).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum DuplicateKeyPolicy {
    /// Warn and use the last value.
    #[default]
    Warn,
    /// Fail with an error.
    Refuse,
    /// Silently use the last value.
    Ignore,
}

#[derive(Default)]
struct State {
    documents: BTreeMap<PathBuf, (String, Result<Option<Node>>)>,
    roles: HashMap<PathBuf, Arc<Role>>,
    warnings: Vec<Diagnostic>,
    warned: HashSet<String>,
    /// The collections searched by plays, roles, blocks or tasks.
    collections: Vec<String>,
}

impl fmt::Debug for Files {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Files")
    }
}

impl Files {
    /// Creates an empty file cache that decrypts encrypted files with `vault`.
    pub(super) fn new(vault: Arc<Vault>, duplicates: DuplicateKeyPolicy) -> Files {
        Files { vault, duplicates, ..Files::default() }
    }

    // A poisoned lock is safe to use, because every update is a single insertion.
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns a file's single YAML document, or `None` if the file is empty.
    pub(super) fn document(&self, path: &Path) -> Result<Option<Node>> {
        let is_planned = matches!(language::files::planned::content(path), Ok(Some(_)));
        if let Some((_, document)) = self.state().documents.get(path).filter(|_| !is_planned) {
            offline::record_read(path);
            return document.clone();
        }
        let bytes = language::files::inputs::read(path).map_err(|e| file_read_error(path, &e))?;
        let digest = formats::digest::content_hash(&bytes);
        let document = self.parse_document(path, bytes);
        self.state().documents.insert(path.to_path_buf(), (digest, document.clone()));
        document
    }

    /// Runs `read`, and then forgets the file at `path` unless it was cached before.
    pub(super) fn without_caching<T>(&self, path: &Path, read: impl FnOnce() -> T) -> T {
        let was_cached = self.state().documents.contains_key(path);
        let result = read();
        if !was_cached {
            self.state().documents.remove(path);
        }
        result
    }

    /// Parses `text` and caches it as the content of `path`, without touching the disk.
    pub(super) fn insert_text(&self, path: &Path, text: &str) -> Result<()> {
        let document = self.parse_document(path, text.as_bytes().to_vec());
        self.state().documents.insert(path.to_path_buf(), (String::new(), document.clone()));
        document.map(|_| ())
    }

    /// Decrypts a file's bytes if needed and parses them as one YAML document; `None` if it is
    /// empty. Treats duplicate keys as configured.
    fn parse_document(&self, path: &Path, bytes: Vec<u8>) -> Result<Option<Node>> {
        // A role or include may be given by absolute path. Show paths relative to the working
        // directory in messages.
        let current_dir = std::env::current_dir().unwrap_or_default();
        let source = Source::decode(path.strip_prefix(current_dir).unwrap_or(path), bytes)?;
        let documents = yaml::parse(&self.vault.decrypt_source(source)?)?;
        for warning in documents.warnings {
            match self.duplicates {
                DuplicateKeyPolicy::Warn => self.warn(warning),
                DuplicateKeyPolicy::Refuse => return Err(Box::new(warning)),
                DuplicateKeyPolicy::Ignore => {}
            }
        }
        match documents.nodes.get(1) {
            Some(second) => Err(Box::new(
                Diagnostic::input("the file has more than one YAML document").at(second.place()),
            )),
            None => Ok(documents.nodes.into_iter().next().filter(|node| !node.is_null())),
        }
    }

    /// Returns true if a string value in any file read so far equals `text`.
    pub(super) fn any_file_contains(&self, text: &str) -> bool {
        self.state().documents.values().any(|(_, document)| {
            document.as_ref().is_ok_and(|node| node.iter().any(|node| node.contains_string(text)))
        })
    }

    /// Returns a file's variables. The file must contain a dictionary or be empty.
    pub(super) fn variables(&self, path: &Path) -> Result<Vars> {
        self.parse_variables(path)
            .or_else(|error| Ok(vec![offline::substitute_variables(error, path)?]))
    }

    fn parse_variables(&self, path: &Path) -> Result<Vars> {
        let Some(node) = self.document(path)? else { return Ok(Vars::new()) };
        let Some(pairs) = node.as_map() else {
            let error = Diagnostic::input(format!(
                "a variables file must be a dictionary, not {}",
                describe_type(&node)
            ));
            return Err(Box::new(error.at(node.place())));
        };
        let mut vars = Vars::new();
        for (key, value) in pairs {
            match key.as_str() {
                Some(name) => vars.push((name.to_string(), value.clone())),
                None => self.warn(
                    Diagnostic::input("a variable name must be a string; this variable is ignored")
                        .at(key.place()),
                ),
            }
        }
        Ok(vars)
    }

    /// Merges the variables of several files. For duplicate names, the last one wins.
    pub(super) fn merge_variable_files(&self, paths: &[PathBuf]) -> Result<Vars> {
        let mut merged = IndexMap::new();
        for path in paths {
            merged.extend(self.variables(path)?);
        }
        Ok(merged.into_iter().collect())
    }

    /// Records the `collections` keyword of a play, role, block or task, for use by
    /// `may_have_external_module`.
    pub(super) fn record_collections(&self, owner: &Node) {
        if let Some(keyword) = owner.get("collections") {
            let mut state = self.state();
            for name in library::searched_collections(Some(keyword)) {
                if !state.collections.contains(&name) {
                    state.collections.push(name);
                }
            }
        }
    }

    /// Returns true if an external module or action with this name may exist. Searches the
    /// collections of everything read so far, because the task's own are known only when its play
    /// is expanded.
    pub(super) fn may_have_external_module(&self, name: &str, task_file: &Path) -> bool {
        let collections = self.state().collections.clone();
        library::module_exists_among(name, task_file, &collections)
    }

    /// Records a warning, unless it is a duplicate.
    pub(super) fn warn(&self, warning: Diagnostic) {
        let location = warning.place.as_ref().map(ToString::to_string).unwrap_or_default();
        let mut state = self.state();
        if state.warned.insert(format!("{location} {}", warning.summary)) {
            state.warnings.push(warning);
        }
    }

    /// Takes the warnings recorded since the last call.
    pub(super) fn take_warnings(&self) -> Vec<Diagnostic> {
        std::mem::take(&mut self.state().warnings)
    }

    /// Every file read, with its SHA-256.
    pub(super) fn digests(&self) -> Vec<(PathBuf, String)> {
        self.state()
            .documents
            .iter()
            .map(|(path, (digest, _))| (path.clone(), digest.clone()))
            .collect()
    }

    /// Returns the cached role for this directory, if any.
    pub(super) fn cached_role(&self, directory: &Path) -> Option<Arc<Role>> {
        self.state().roles.get(directory).cloned()
    }

    /// Caches a role by its directory.
    pub(super) fn cache_role(&self, role: Arc<Role>) {
        self.state().roles.insert(role.path.clone(), role);
    }
}

/// Returns the sorted names in a directory, or an empty list if it cannot be read.
pub(super) fn sorted_entry_names(directory: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
    let mut names: Vec<String> =
        entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
    names.sort();
    names
}
