//! The loader, through which the rest of the engine reads playbooks, task files, variables and
//! roles.

use super::files::{DuplicateKeyPolicy, Files};
use super::keywords::Owner;
use super::reader::Reader;
use super::role::{self, Role};
use super::{Item, PlayItem, Playbook, Vars};
use language::diagnostic::{Diagnostic, Result};
use language::offline;
use language::source::{Source, SourceLocation};
use language::vault::Vault;
use language::yaml::Node;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Reads playbooks, task files, variable files and roles. Caches them and collects warnings.
#[derive(Debug)]
pub struct Loader {
    files: Arc<Files>,
    roles_path: Vec<PathBuf>,
}

impl Loader {
    /// Creates a loader that searches `roles_path` for roles after the directories next to the
    /// playbook. If it is empty, ansible-core's default directories are used.
    pub fn new(roles_path: Vec<PathBuf>) -> Loader {
        Loader { files: Arc::default(), roles_path }
    }

    /// Returns a loader that decrypts files with the passwords of `vault`.
    #[must_use]
    pub fn with_vault(self, vault: Arc<Vault>) -> Loader {
        self.with_read_options(vault, DuplicateKeyPolicy::default())
    }

    /// Returns a loader that decrypts files with `vault` and handles duplicate dictionary keys
    /// according to `duplicates`.
    #[must_use]
    pub fn with_read_options(self, vault: Arc<Vault>, duplicates: DuplicateKeyPolicy) -> Loader {
        Loader { files: Arc::new(Files::new(vault, duplicates)), ..self }
    }

    /// Makes the plugins next to a playbook available to templates, and warns about unsupported
    /// plugin types.
    fn register_plugins(&self, playbook: &Path) {
        let directory = playbook.parent().unwrap_or(Path::new(""));
        language::plugins::add_base_dir(directory);
        offline::find_hidden_sources(directory);
        for (kind, description) in UNSUPPORTED_PLUGINS {
            let files = std::fs::read_dir(directory.join(kind))
                .into_iter()
                .flatten()
                .flatten()
                .map(|entry| entry.path());
            if let Some(file) = files
                .filter(|path| path.extension().is_some_and(|extension| extension == "py"))
                .min()
            {
                self.files.warn(Diagnostic::input(format!(
                    "`{}` is not used: {description} plugins are not supported",
                    file.display()
                )));
            }
        }
    }

    /// Reads a playbook.
    ///
    /// # Errors
    /// Returns all errors in the file.
    pub fn load_playbook(&self, path: &Path) -> Result<Playbook, Vec<Diagnostic>> {
        language::outside::record_playbook(path);
        self.register_plugins(path);
        let document = self.files.document(path).map_err(|error| vec![*error])?;
        let Some(document) = document else {
            let location =
                SourceLocation { source: Source::new(path, ""), line: 0, column: 0, length: 0 };
            return Err(vec![Diagnostic::input("the playbook is empty").at(&location)]);
        };
        let mut reader = Reader::new(path, &self.files);
        let plays = reader.parse_plays(&document);
        reader.finish(Playbook { path: path.to_path_buf(), plays })
    }

    /// Reads a task file for `import_tasks` or `include_tasks`. It may also contain handlers.
    ///
    /// # Errors
    /// Returns the first error in the file, with the others attached as notes.
    pub fn load_tasks(&self, path: &Path) -> Result<Vec<Item>> {
        role::read_task_file(&self.files, path, Owner::Handler)
    }

    /// Like `load_tasks`, for a look ahead. A task may rewrite the file before the run includes it, so
    /// it is not cached.
    pub fn preview_tasks(&self, path: &Path) -> Result<Vec<Item>> {
        self.files.without_caching(path, || self.load_tasks(path))
    }

    /// Returns a file's YAML document, or `None` if the file is empty.
    ///
    /// # Errors
    /// If the file cannot be read or is not valid YAML.
    pub fn document(&self, path: &Path) -> Result<Option<Node>> {
        self.files.document(path)
    }

    /// Parses as much of a playbook as possible, and returns it with all its errors.
    pub fn parse_playbook_lenient(&self, path: &Path) -> (Vec<PlayItem>, Vec<Diagnostic>) {
        self.register_plugins(path);
        let document = match self.files.document(path) {
            Ok(document) => document,
            Err(error) => return (Vec::new(), vec![*error]),
        };
        let Some(document) = document else { return (Vec::new(), Vec::new()) };
        let mut reader = Reader::new(path, &self.files);
        (reader.parse_plays(&document), reader.into_errors())
    }

    /// Parses as much of a task file as possible, and returns it with all its errors.
    pub fn parse_tasks_lenient(&self, path: &Path) -> (Vec<Item>, Vec<Diagnostic>) {
        match self.files.document(path) {
            Ok(Some(document)) if document.as_list().is_some() => {
                let mut reader = Reader::new(path, &self.files);
                (reader.parse_items(Some(&document), Owner::Handler), reader.into_errors())
            }
            // Not a list. The normal parser reports why.
            _ => {
                (Vec::new(), self.load_tasks(path).err().map(|error| *error).into_iter().collect())
            }
        }
    }

    /// Reads a variables file.
    ///
    /// # Errors
    /// If the file cannot be read or is not a dictionary.
    pub fn load_variables(&self, path: &Path) -> Result<Vars> {
        self.files.variables(path)
    }

    /// Finds and reads a role. Searches collections if the name is fully qualified, then
    /// `playbook_dir/roles`, the roles path, `calling_role_parent` (the parent directory of the
    /// calling role), and `playbook_dir`.
    ///
    /// # Errors
    /// If the role is not found, listing the directories searched, or if its files have errors.
    pub fn load_role(
        &self,
        name: &str,
        playbook_dir: &Path,
        calling_role_parent: Option<&Path>,
    ) -> Result<Arc<Role>> {
        role::find(&self.files, &self.roles_path, name, playbook_dir, calling_role_parent)
    }

    /// Finds and reads a role as [`Loader::load_role`] does, first searching `collections` for a
    /// short name.
    ///
    /// # Errors
    /// If the role is not found, or if its files have errors.
    pub fn load_role_among(
        &self,
        name: &str,
        playbook_dir: &Path,
        calling_role_parent: Option<&Path>,
        collections: &[String],
    ) -> Result<Arc<Role>> {
        let qualified = role::qualified_name(name, playbook_dir, calling_role_parent, collections);
        self.load_role(qualified.as_deref().unwrap_or(name), playbook_dir, calling_role_parent)
    }

    /// Like [`Loader::load_role_among`], but a tolerant process gets a substitute for a role that is
    /// not found. `location` is where the role is named.
    ///
    /// # Errors
    /// The same as [`Loader::load_role_among`].
    pub fn load_role_or_substitute(
        &self,
        name: &str,
        playbook_dir: &Path,
        calling_role_parent: Option<&Path>,
        collections: &[String],
        location: &SourceLocation,
    ) -> Result<Arc<Role>> {
        let error = match self.load_role_among(name, playbook_dir, calling_role_parent, collections)
        {
            Ok(role) => return Ok(role),
            Err(error) => error.at(location),
        };
        if !offline::is_tolerant() {
            return Err(Box::new(error));
        }
        if !self.is_dependency(name, playbook_dir, collections) {
            offline::record_mistake(error);
        }
        Ok(Arc::new(Role::substitute(name, playbook_dir, location, &self.files)))
    }

    /// In a tolerant process, returns true if a role that was not found is one that users install,
    /// as opposed to a mistake.
    pub fn is_dependency(&self, name: &str, playbook_dir: &Path, collections: &[String]) -> bool {
        offline::is_tolerant()
            && role::dependency::is_dependency(name, &self.roles_path, playbook_dir, collections)
    }

    /// Returns true if a string value in any file read so far equals `text`.
    pub fn any_file_contains(&self, text: &str) -> bool {
        self.files.any_file_contains(text)
    }

    /// Warns about a variable that shadows a keyword or function.
    pub fn warn_if_reserved(&self, name: &str, location: &SourceLocation) {
        if super::keywords::is_reserved(name) {
            self.files.warn(
                Diagnostic::input(format!("Found variable using reserved name '{name}'"))
                    .at(location),
            );
        }
    }

    /// Records a warning, which is reported once.
    pub fn warn(&self, warning: Diagnostic) {
        self.files.warn(warning);
    }

    /// Parses `text` and caches it as the content of `path`, which need not exist on disk.
    ///
    /// # Errors
    /// If `text` is not valid YAML.
    pub fn add_virtual_file(&self, path: &Path, text: &str) -> Result<()> {
        self.files.insert_text(path, text)
    }

    /// Returns the warnings since the last call. Each is returned only once.
    pub fn take_warnings(&self) -> Vec<Diagnostic> {
        self.files.take_warnings()
    }

    /// Every file read so far, with its SHA-256 in hexadecimal, sorted by path.
    pub fn file_digests(&self) -> Vec<(PathBuf, String)> {
        self.files.digests()
    }
}

/// Unsupported plugin types, each with a description of what they provide.
const UNSUPPORTED_PLUGINS: [(&str, &str); 4] = [
    ("become_plugins", "become"),
    ("cache_plugins", "cache"),
    ("connection_plugins", "connection"),
    ("strategy_plugins", "strategy"),
];
