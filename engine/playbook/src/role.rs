//! Finds roles and reads their directories.

pub(crate) mod dependency;

use super::files::{Files, sorted_entry_names};
use super::keywords::{Owner, describe_type};
use super::library::short_names::{bundled_collection_dir, listed_collection_dirs};
use super::reader::Reader;
use super::{Item, RoleUse, VarTable, Vars, library, substitute};
use galaxy::requirements::{Kind, install_hint};
use language::diagnostic::{Diagnostic, Result};
use language::offline::{self, Cause, CauseKind};
use language::source::SourceLocation;
use language::yaml::{Data, Node};
use protocol::home::expand_home;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

/// The default roles path of ansible-core.
pub const ROLES_PATH: &[&str] =
    &["~/.ansible/roles", "/usr/share/ansible/roles", "/etc/ansible/roles"];

/// The file extensions tried in a role's directories, in order.
const EXTENSIONS: &[&str] = &[".yml", ".yaml", ".json", ""];

/// The valid keys of `meta/main`. Other keys are ignored with a warning.
const META_KEYS: &[&str] =
    &["allow_duplicates", "dependencies", "galaxy_info", "argument_specs", "collections"];

/// A role's files. Task files other than `main` are read on demand with [`Role::tasks`].
#[derive(Debug, Clone)]
pub struct Role {
    /// The role's name: its directory name, or `namespace.collection.role`.
    pub name: String,
    /// The role's directory.
    pub path: PathBuf,
    /// `defaults/main`, which is a file or a directory of files.
    pub defaults: VarTable,
    /// `vars/main`.
    pub vars: VarTable,
    /// `meta/main`: dependencies.
    pub dependencies: Vec<RoleUse>,
    /// `meta/main`: `allow_duplicates`.
    pub allow_duplicates: bool,
    /// `meta/main`: `collections`, which the role's tasks search. They do not search those of the
    /// play.
    pub collections: Option<Node>,
    /// `meta/argument_specs` or `argument_specs` in `meta/main`, as written.
    pub argument_specs: Option<Node>,
    files: Arc<Files>,
    /// The only task of a role that is not installed.
    substitute: Option<Item>,
}

impl Role {
    fn empty(name: String, path: PathBuf, files: &Arc<Files>) -> Role {
        Role {
            name,
            path,
            defaults: VarTable::default(),
            vars: VarTable::default(),
            dependencies: Vec::new(),
            allow_duplicates: false,
            collections: None,
            argument_specs: None,
            files: Arc::clone(files),
            substitute: None,
        }
    }

    /// Returns a role with unknown tasks and defaults, in place of one that was not found.
    pub(super) fn substitute(
        name: &str,
        playbook_dir: &Path,
        location: &SourceLocation,
        files: &Arc<Files>,
    ) -> Role {
        let cause = Cause::new(CauseKind::Role, name);
        Role {
            defaults: vec![offline::marker(&cause)].into(),
            substitute: Some(substitute::task(&cause.record(), location)),
            ..Role::empty(name.to_owned(), playbook_dir.join("roles").join(name), files)
        }
    }

    /// Returns true if the role stands for one that was not found.
    pub fn is_substitute(&self) -> bool {
        self.substitute.is_some()
    }

    /// Parses `tasks/NAME.yml` (or `.yaml`, or no extension). Returns an empty list if `main` does
    /// not exist.
    ///
    /// # Errors
    /// If the file does not exist or is invalid.
    pub fn tasks(&self, from: &str) -> Result<Vec<Item>> {
        if let Some(task) = &self.substitute {
            return Ok(vec![task.clone()]);
        }
        if from == "main" && offline::is_idle_role(&self.path) {
            return Ok(Vec::new());
        }
        self.items("tasks", from, Owner::Task)
    }

    /// Parses `handlers/NAME.yml`. Returns an empty list if `main` does not exist.
    ///
    /// # Errors
    /// If the file does not exist or is invalid.
    pub fn handlers(&self, from: &str) -> Result<Vec<Item>> {
        self.items("handlers", from, Owner::Handler)
    }

    /// Reads `defaults/NAME` or `vars/NAME`, according to `kind`, for `defaults_from` and
    /// `vars_from`.
    ///
    /// # Errors
    /// If the file does not exist or is invalid.
    pub fn variables(&self, kind: &str, from: &str) -> Result<Vars> {
        self.files.merge_variable_files(&self.variable_files(kind, from)?)
    }

    /// Returns every definition in `defaults/main` or `vars/main`, according to `kind`, including
    /// those that a later file of the directory overrides.
    ///
    /// # Errors
    /// If a file is invalid.
    pub fn main_definitions(&self, kind: &str) -> Result<Vars> {
        let mut definitions = Vars::new();
        for path in self.variable_files(kind, "main")? {
            definitions.extend(self.files.variables(&path)?);
        }
        Ok(definitions)
    }

    /// Parses the task file `from` in the role's `kind` directory. Returns an empty list if `main`
    /// does not exist.
    fn items(&self, kind: &str, from: &str, owner: Owner) -> Result<Vec<Item>> {
        match self.find_file(kind, from)? {
            Some(path) => read_task_file(&self.files, &path, owner),
            None => Ok(Vec::new()),
        }
    }

    /// Finds the file `from` in one of the role's directories (`tasks`, `handlers`, …). Only `main`
    /// may be missing.
    ///
    /// # Errors
    /// If the file does not exist or is outside the role.
    pub fn find_file(&self, kind: &str, from: &str) -> Result<Option<PathBuf>> {
        match existing_paths(&self.path.join(kind), from).into_iter().find(|path| path.is_file()) {
            None if from != "main" && !self.is_substitute() => {
                Err(self.missing_file_error(kind, from))
            }
            Some(path)
                if may_escape_directory(from)
                    && !path
                        .canonicalize()
                        .is_ok_and(|path| path.starts_with(canonical_or_original(&self.path))) =>
            {
                let error = Diagnostic::input(format!(
                    "role `{}` has no `{kind}/{from}`: the path is outside the role",
                    self.name
                ));
                let directory = self.path.join(kind);
                let reason = format!(
                    "as it is not inside the expected role path: '{}'",
                    directory.display()
                );
                Err(Box::new(error.with_ansible_message(format!(
                    "Failed to find '{from}' for role '{}' {reason}",
                    self.name
                ))))
            }
            found => Ok(found),
        }
    }

    /// Returns the file `from` in the role's `kind` directory, or all variable files under it if it
    /// is a directory. Only `main` may be missing.
    fn variable_files(&self, kind: &str, from: &str) -> Result<Vec<PathBuf>> {
        match existing_paths(&self.path.join(kind), from).into_iter().next() {
            None if from != "main" && !self.is_substitute() => {
                Err(self.missing_file_error(kind, from))
            }
            None => Ok(Vec::new()),
            Some(directory) if directory.is_dir() => Ok(variable_files_under(&directory)),
            Some(file) => Ok(vec![file]),
        }
    }

    /// Returns the error for a file `kind/from` that the role lacks, suggesting the closest name.
    fn missing_file_error(&self, kind: &str, from: &str) -> Box<Diagnostic> {
        let directory = self.path.join(kind);
        let names = sorted_entry_names(&directory);
        let stems = names.iter().map(|name| name.split('.').next().unwrap_or(name));
        let error = Diagnostic::input(format!("role `{}` has no `{kind}/{from}.yml`", self.name));
        Box::new(
            error.note(format!("searched in {}", directory.display())).suggest_similar(from, stems),
        )
    }

    /// Reads a role's directory.
    fn read(name: String, path: PathBuf, files: &Arc<Files>) -> Result<Role> {
        language::plugins::add_base_dir(&path);
        let mut role = Role::empty(name, path, files);
        role.defaults = role.variables("defaults", "main")?.into();
        role.vars = role.variables("vars", "main")?.into();
        if let Err(error) = role.read_meta() {
            let file = error
                .place
                .as_ref()
                .map_or(role.path.as_path(), |place| place.source.path())
                .to_owned();
            offline::tolerate(error, &file)?;
        }
        Ok(role)
    }

    fn read_meta(&mut self) -> Result<()> {
        if let Some(path) = self.find_file("meta", "main")?
            && let Some(meta) = self.files.document(&path)?
        {
            let mut reader = Reader::new(&path, &self.files);
            self.allow_duplicates = reader.parse_allow_duplicates(&meta);
            self.dependencies = reader.parse_dependencies(&meta);
            self.files.record_collections(&meta);
            self.collections = meta.get("collections").cloned();
            self.argument_specs = meta.get("argument_specs").cloned();
            reader.finish_with_first(())?;
        }
        let specs = existing_paths(&self.path.join("meta"), "argument_specs")
            .into_iter()
            .find(|path| path.is_file());
        if let Some(path) = specs
            && let Some(document) = self.files.document(&path)?
        {
            self.argument_specs =
                document.get("argument_specs").cloned().or(self.argument_specs.take());
        }
        Ok(())
    }
}

impl Reader<'_> {
    /// Parses the `dependencies` of a role's `meta/main`, and warns of unknown keys in that file.
    fn parse_dependencies(&mut self, meta: &Node) -> Vec<RoleUse> {
        let Some(pairs) = meta.as_map() else {
            self.error(
                Diagnostic::input(format!(
                    "a role's `meta/main` must be a dictionary, not {}",
                    describe_type(meta)
                ))
                .at(meta.place()),
            );
            return Vec::new();
        };
        for (key, _) in pairs {
            let name = key.as_str().unwrap_or_default();
            if !META_KEYS.contains(&name) {
                let warning =
                    Diagnostic::input(format!("a role's `meta/main` has no key `{name}`"))
                        .at(key.place());
                self.files.warn(warning.suggest_similar(name, META_KEYS.iter().copied()));
            }
        }
        let list = meta.get("dependencies").filter(|list| !list.is_null());
        if let Some(other) = list.filter(|list| list.as_list().is_none()) {
            self.error(
                Diagnostic::input(format!(
                    "`dependencies` must be a list, not {}",
                    describe_type(other)
                ))
                .at(other.place()),
            );
        }
        self.parse_role_uses(list)
    }

    fn parse_allow_duplicates(&mut self, meta: &Node) -> bool {
        let Some(flag) = meta.get("allow_duplicates").filter(|flag| !flag.is_null()) else {
            return false;
        };
        match flag.data() {
            Data::Bool(value) => *value,
            Data::Str(text) => matches!(
                text.trim().to_ascii_lowercase().as_str(),
                "yes" | "true" | "on" | "1" | "y" | "t"
            ),
            Data::Int(number) => *number == 1,
            _ => {
                self.error(
                    Diagnostic::input("`allow_duplicates` must be a boolean").at(flag.place()),
                );
                false
            }
        }
    }
}

/// Reads a task file. An empty file has no tasks.
pub(super) fn read_task_file(files: &Files, path: &Path, owner: Owner) -> Result<Vec<Item>> {
    parse_task_file(files, path, owner).or_else(|error| {
        let location = error
            .place
            .clone()
            .unwrap_or_else(|| SourceLocation::synthetic(&path.to_string_lossy()));
        let cause = offline::tolerate(error, path)?;
        Ok(vec![substitute::task(&cause.record(), &location)])
    })
}

fn parse_task_file(files: &Files, path: &Path, owner: Owner) -> Result<Vec<Item>> {
    let Some(document) = files.document(path)? else { return Ok(Vec::new()) };
    if let Some(identity) = substitute::encrypted_file(&document) {
        return Ok(vec![substitute::task(&identity, document.place())]);
    }
    if document.as_list().is_none() {
        let summary = format!("a task file must be a list, not {}", describe_type(&document));
        let error = Diagnostic::input(summary).at(document.place());
        return Err(Box::new(if document.as_map().is_some() {
            error.hint("start each task with `- `")
        } else {
            error
        }));
    }
    let mut reader = Reader::new(path, files);
    let items = reader.parse_items(Some(&document), owner);
    reader.finish_with_first(items)
}

/// Returns true if a file name is absolute or contains `..`, so it may escape the directory being
/// searched. Symlinks are allowed to escape.
fn may_escape_directory(name: &str) -> bool {
    Path::new(name).is_absolute() || name.split('/').any(|part| part == "..")
}

/// Returns the canonical path, or the path itself if it cannot be resolved.
fn canonical_or_original(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_path_buf())
}

/// Returns the existing paths for `name` with each extension, in order. If `name` already has an
/// extension, it comes first.
fn existing_paths(directory: &Path, name: &str) -> Vec<PathBuf> {
    let has_extension = EXTENSIONS[..3].iter().any(|extension| name.ends_with(extension));
    let first = has_extension.then(|| directory.join(name));
    let rest = EXTENSIONS.iter().map(|extension| directory.join(format!("{name}{extension}")));
    first.into_iter().chain(rest).filter(|path| path.exists()).collect()
}

/// Returns the variable files under a directory, sorted by path. Hidden files and backups are
/// skipped.
fn variable_files_under(directory: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for name in sorted_entry_names(directory)
        .into_iter()
        .filter(|name| !name.starts_with('.') && !name.ends_with('~'))
    {
        let path = directory.join(&name);
        if path.is_dir() {
            files.extend(variable_files_under(&path));
        } else if !name.contains('.')
            || EXTENSIONS[..3].iter().any(|extension| name.ends_with(extension))
        {
            files.push(path);
        }
    }
    files
}

/// Returns the fully qualified name of a role in the first of `collections` that has it.
pub(super) fn qualified_name(
    short_name: &str,
    playbook_dir: &Path,
    search_from: Option<&Path>,
    collections: &[String],
) -> Option<String> {
    if short_name.is_empty() || short_name.contains(['/', '.']) {
        return None;
    }
    let has_role = |collection: &&String| {
        let bases = search_from.into_iter().chain([playbook_dir]);
        let mut directories = bases.flat_map(|base| listed_collection_dirs(collection, base));
        directories.any(|directory| directory.join("roles").join(short_name).is_dir())
    };
    collections.iter().find(has_role).map(|collection| format!("{collection}.{short_name}"))
}

/// Finds and reads a role.
pub(super) fn find(
    files: &Arc<Files>,
    roles_path: &[PathBuf],
    name: &str,
    playbook_dir: &Path,
    search_from: Option<&Path>,
) -> Result<Arc<Role>> {
    let directories = role_search_dirs(roles_path, playbook_dir, search_from);
    let in_collection = collection_role_paths(name, playbook_dir, search_from);
    let on_search_path =
        directories.iter().map(|directory| join_role_path(directory, &expand_home(name)));
    let candidates = in_collection.iter().cloned().chain(on_search_path).chain([expand_home(name)]);
    // A submodule that is not checked out is an empty directory.
    let is_role = |path: &PathBuf| {
        path.is_dir() && language::confinement::may_read(path) && !offline::is_private(path)
    };
    let local_path = candidates.map(offline::relocate).find(is_role);
    let local_path = local_path.or_else(|| offline::assume_role(name, playbook_dir));
    offline::deployed_root().into_iter().for_each(language::plugins::add_base_dir);
    let is_bundled = local_path.is_none();
    let Some(path) = local_path.or_else(|| bundled_role_path(name)) else {
        let error = role_not_found_error(name, &directories);
        let playbook = playbook_dir.join("playbook");
        let install_hint = library::collection_install_hint(name, &playbook)
            .or_else(|| install_hint(Kind::Role, name, &playbook));
        return Err(Box::new(install_hint.into_iter().fold(error, Diagnostic::hint)));
    };
    if let Some(role) = files.cached_role(&path) {
        return Ok(role);
    }
    let directory_name = path.file_name().map(|name| name.to_string_lossy().into_owned());
    let role_name = if is_bundled || in_collection.contains(&path) {
        name.to_string()
    } else {
        directory_name.unwrap_or_else(|| name.to_string())
    };
    let role = Arc::new(Role::read(role_name, path, files)?);
    files.cache_role(Arc::clone(&role));
    Ok(role)
}

/// Joins a search directory and a role's path. As in Ansible, `..` also leaves a directory that does
/// not exist, such as a playbook's `roles`.
fn join_role_path(directory: &Path, role: &Path) -> PathBuf {
    let mut path = directory.to_path_buf();
    for part in role.components() {
        if part == Component::ParentDir && path.file_name().is_some() && !path.exists() {
            path.pop();
        } else {
            path.push(part);
        }
    }
    if path.as_os_str().is_empty() { PathBuf::from(".") } else { path }
}

/// Returns the directories searched for a role name, in ansible-core's order.
fn role_search_dirs(
    roles_path: &[PathBuf],
    playbook_dir: &Path,
    search_from: Option<&Path>,
) -> Vec<PathBuf> {
    let mut directories = vec![playbook_dir.join("roles")];
    if roles_path.is_empty() {
        directories.extend(ROLES_PATH.iter().map(expand_home));
    } else {
        directories.extend(roles_path.iter().cloned());
    }
    directories.extend(offline::deployed_root().map(|root| root.join("roles")));
    directories.extend(search_from.map(Path::to_path_buf));
    directories.push(playbook_dir.to_path_buf());
    // A collection's playbooks use its roles by short name.
    let absolute_dir = std::env::current_dir().unwrap_or_default().join(playbook_dir);
    let collection_dir = absolute_dir
        .ancestors()
        .find(|directory| directory.ends_with("playbooks"))
        .and_then(Path::parent);
    directories.extend(
        collection_dir
            .filter(|collection_dir| {
                ["galaxy.yml", "MANIFEST.json"].iter().any(|f| collection_dir.join(f).is_file())
            })
            .map(|a| a.join("roles")),
    );
    let mut unique = Vec::new();
    for directory in directories {
        if !unique.contains(&directory) {
            unique.push(directory);
        }
    }
    unique
}

/// Splits `namespace.collection.role` into the collection's name and the role's path within it.
fn split_role_name(name: &str) -> Option<(String, PathBuf)> {
    let mut parts = name.splitn(3, '.');
    let (namespace, collection, role) = (parts.next()?, parts.next()?, parts.next()?);
    if name.contains('/') || [namespace, collection, role].contains(&"") {
        return None;
    }
    Some((format!("{namespace}.{collection}"), Path::new("roles").join(role.replace('.', "/"))))
}

/// Returns the candidate paths for a collection's role (`namespace.collection.role`).
fn collection_role_paths(
    name: &str,
    playbook_dir: &Path,
    search_from: Option<&Path>,
) -> Vec<PathBuf> {
    let Some((collection, role)) = split_role_name(name) else { return Vec::new() };
    let collection_dirs =
        |search_from: &Path| library::collection_directories(&collection, search_from);
    let directories = search_from
        .map(collection_dirs)
        .unwrap_or_default()
        .into_iter()
        .chain(collection_dirs(playbook_dir));
    directories.map(|directory| directory.join(&role)).collect()
}

/// Returns the directory of a role in a collection that is installed with the `ansible` package.
fn bundled_role_path(name: &str) -> Option<PathBuf> {
    let (collection, role) = split_role_name(name)?;
    Some(bundled_collection_dir(&collection)?.join(role)).filter(|path| path.is_dir())
}

fn role_not_found_error(name: &str, directories: &[PathBuf]) -> Diagnostic {
    let candidates: Vec<String> = directories
        .iter()
        .rev()
        .skip(1)
        .rev()
        .flat_map(|directory| sorted_entry_names(directory))
        .collect();
    // The directory is empty if the playbook was given as a bare file name.
    let current_dir = std::env::current_dir().unwrap_or_default();
    let display_absolute = |directory: &PathBuf| {
        current_dir.join(directory).display().to_string().trim_end_matches('/').to_owned()
    };
    let searched: Vec<String> = directories.iter().map(display_absolute).collect();
    let error = Diagnostic::input(format!("role `{name}` was not found"));
    let error = error.caused_by(language::diagnostic::Cause::MissingFile).with_ansible_message(
        format!("The role '{name}' was not found in: {}", searched.join(":")),
    );
    error
        .note(format!("searched in: {}", language::files::format_path_list(directories)))
        .suggest_similar(name, candidates.iter().map(String::as_str))
}
