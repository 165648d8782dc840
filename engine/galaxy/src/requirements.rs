//! Parses `requirements.yml` in every form that Ansible documents.

mod addition;

use super::version::Range;
pub use addition::Addition;
use language::diagnostic::{Diagnostic, Result};
use language::files::file_read_error;
use language::source::{Source, SourceLocation};
use language::yaml::{self, Data, Node};
use protocol::home::expand_home;
use std::cell::RefCell;
use std::path::{Path, PathBuf};

/// The default requirements files, in search order.
pub const DEFAULT_FILES: [&str; 6] = [
    "requirements.yml",
    "requirements.yaml",
    "roles/requirements.yml",
    "roles/requirements.yaml",
    "collections/requirements.yml",
    "collections/requirements.yaml",
];
/// Keys of a role's entry.
const ROLE_KEYS: [&str; 6] = ["src", "scm", "version", "name", "role", "include"];
/// Keys of a collection's entry.
const COLLECTION_KEYS: [&str; 5] = ["name", "version", "source", "type", "signatures"];
/// The maximum number of parent directories to search for a project's requirements file.
const MAX_PARENT_DIRS: usize = 6;
/// The maximum nesting depth of `include` entries.
const MAX_INCLUDE_DEPTH: usize = 16;

/// The kind of an installable package.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    /// A collection.
    Collection,
    /// A role.
    Role,
}

impl Kind {
    /// Returns `collection` or `role`, for messages.
    pub fn as_str(self) -> &'static str {
        match self {
            Kind::Collection => "collection",
            Kind::Role => "role",
        }
    }
}

/// The source of a package.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Origin {
    /// A Galaxy server's name or URL (`None` for the configured servers), and the package's name on
    /// it.
    Galaxy(Option<String>, String),
    /// A git repository, and an optional subdirectory.
    Git(String, Option<String>),
    /// A Mercurial repository.
    Mercurial(String),
    /// An archive on a web server.
    Url(String),
    /// A local archive.
    File(PathBuf),
    /// A local directory.
    Folder(PathBuf),
    /// All collections in the subdirectories of a directory.
    Subfolders(PathBuf),
}

/// A required role or collection.
#[derive(Debug, Clone)]
pub struct Requirement {
    /// A role or a collection.
    pub kind: Kind,
    /// Its name. Collections that are not on Galaxy may omit it, because their metadata provides
    /// it.
    pub name: Option<String>,
    /// The version: a range for Galaxy collections, or a tag, branch or commit for repositories.
    pub version: Option<String>,
    /// Its source.
    pub origin: Origin,
    /// The URLs of additional signatures for a collection.
    pub signatures: Vec<String>,
    /// What requires it, for messages.
    pub asked_by: String,
    /// The location of the entry.
    pub place: SourceLocation,
}

impl Requirement {
    /// Returns the required version range of a collection.
    ///
    /// # Errors
    /// Fails if the version is not a valid range.
    pub fn range(&self) -> Result<Range> {
        let text = self.version.as_deref().unwrap_or("*");
        Range::parse(text).map_err(|why| {
            Box::new(
                Diagnostic::input(format!("`{text}` is not a valid version range: {why}"))
                    .at(&self.place),
            )
        })
    }

    /// Returns the requirement's name for messages, or else its path or its URL without the
    /// password.
    pub fn display_name(&self) -> String {
        let named = self.name.clone();
        named.unwrap_or_else(|| match &self.origin {
            Origin::Galaxy(_, name) => name.clone(),
            Origin::Git(url, _) | Origin::Mercurial(url) | Origin::Url(url) => {
                host::clients::http::without_credentials(url)
            }
            Origin::File(path) | Origin::Folder(path) | Origin::Subfolders(path) => {
                path.display().to_string()
            }
        })
    }
}

/// Returns the requirements files that exist at the default locations in a project directory.
pub fn default_files(directory: &Path) -> Vec<PathBuf> {
    DEFAULT_FILES.iter().map(|name| directory.join(name)).filter(|path| path.is_file()).collect()
}

/// Returns a one-line hint on how to install a role or collection that the file `start_path` needs:
/// through a requirements file in a parent directory that lists it, or else by name.
pub fn install_hint(kind: Kind, name: &str, start_path: &Path) -> Option<String> {
    let start_path = std::path::absolute(start_path).unwrap_or_else(|_| start_path.to_path_buf());
    let current_dir = std::env::current_dir().unwrap_or_default();
    let lists_name = |file: &PathBuf| {
        read(file).is_ok_and(|(requirements, _)| {
            requirements.iter().any(|requirement| {
                requirement.kind == kind && requirement.name.as_deref() == Some(name)
            })
        })
    };
    for directory in start_path.ancestors().skip(1).take(MAX_PARENT_DIRS) {
        let Some(file) = default_files(directory).into_iter().find(lists_name) else { continue };
        let display_path = file.strip_prefix(&current_dir).unwrap_or(&file).display();
        let command = if directory == current_dir {
            "engine install".to_owned()
        } else {
            format!("engine install -r {display_path}")
        };
        return Some(format!(
            "`{command}` installs it: `{display_path}` lists the {} `{name}`",
            kind.as_str()
        ));
    }
    is_collection_name(name).then(|| {
        let option = if kind == Kind::Role { "--role " } else { "" };
        format!("`engine install {option}{name}` installs it from Galaxy")
    })
}

/// Reads a requirements file. Returns the requirements, and warnings about unknown keys.
///
/// # Errors
/// Fails if the file cannot be read or has an invalid entry.
pub fn read(path: &Path) -> Result<(Vec<Requirement>, Vec<Diagnostic>)> {
    let bytes = std::fs::read(path).map_err(|error| file_read_error(path, &error))?;
    let warnings = RefCell::default();
    let requirements = parse(path, bytes, 0, &warnings)?;
    Ok((requirements, warnings.into_inner()))
}

/// Parses a requirements file. `depth` is the number of `include` entries that led to it.
fn parse(
    path: &Path,
    bytes: Vec<u8>,
    depth: usize,
    warnings: &RefCell<Vec<Diagnostic>>,
) -> Result<Vec<Requirement>> {
    let documents = yaml::parse(&Source::decode(path, bytes)?)?;
    let Some(node) = documents.nodes.into_iter().next().filter(|node| !node.is_null()) else {
        return Ok(Vec::new());
    };
    let file = RequirementsParser { path, depth, warnings };
    // A top-level list is the legacy format, which contains only roles.
    if let Some(list) = node.as_list() {
        return file.parse_roles(list);
    }
    let Some(pairs) = node.as_map() else {
        return input_error(
            &node,
            "requirements must be a list of roles, or a dictionary with `roles` and `collections`",
        );
    };
    let mut requirements = Vec::new();
    for (key, value) in pairs {
        let list = value.as_list().unwrap_or_default();
        if !value.is_null() && value.as_list().is_none() {
            return input_error(
                value,
                format!("`{}` must be a list", key.as_str().unwrap_or_default()),
            );
        }
        match key.as_str() {
            Some("roles") => requirements.extend(file.parse_roles(list)?),
            Some("collections") => requirements.extend(
                list.iter()
                    .map(|entry| file.parse_collection(entry))
                    .collect::<Result<Vec<_>>>()?,
            ),
            other => {
                let name = other.unwrap_or_default();
                let error =
                    Diagnostic::input(format!("unknown key `{name}` in the requirements file"))
                        .at(key.place());
                return Err(Box::new(
                    error
                        .suggest_similar(name, ["roles", "collections"])
                        .hint("`roles` and `collections` are lists"),
                ));
            }
        }
    }
    Ok(requirements)
}

/// Reads a role's dependencies from `meta/main.yml` or `meta/requirements.yml`.
///
/// # Errors
/// Fails on an invalid entry.
pub(crate) fn parse_role_dependencies(
    role: &str,
    file: &str,
    bytes: &[u8],
) -> Result<Vec<Requirement>> {
    let path = PathBuf::from(format!("{role}/{file}"));
    let documents = yaml::parse(&Source::decode(&path, bytes.to_vec())?)?;
    let Some(node) = documents.nodes.into_iter().next() else { return Ok(Vec::new()) };
    let list = if node.as_list().is_some() {
        Some(&node)
    } else {
        node.get("dependencies").or_else(|| node.get("roles"))
    };
    let (mut entries, ignored_warnings) = (Vec::new(), RefCell::default());
    for entry in list.and_then(Node::as_list).unwrap_or_default() {
        // Ignore warnings about unknown keys, which are role parameters and keywords here.
        let reader = RequirementsParser {
            path: &path,
            depth: MAX_INCLUDE_DEPTH,
            warnings: &ignored_warnings,
        };
        let dependency_name = entry
            .as_str()
            .map(str::to_owned)
            .or_else(|| string_field(entry, "role").or_else(|| string_field(entry, "name")));
        let has_src = entry.get("src").is_some();
        // A collection's role is installed with its collection, and a role without a namespace is
        // local to the project.
        let is_local_role = |name: &str| {
            name.contains("{{") || (name.matches('.').count() != 1 && !name.contains("://"))
        };
        if !has_src && dependency_name.as_deref().is_none_or(is_local_role) {
            continue;
        }
        let requirement = reader.parse_role(entry)?;
        if let Origin::File(path) | Origin::Folder(path) = &requirement.origin {
            // A role's author must not be able to make the installer read local files.
            return input_error(
                entry,
                format!("the role `{role}` depends on a local file: `{}`", path.display()),
            );
        }
        entries.push(requirement);
    }
    entries.iter_mut().for_each(|entry| entry.asked_by = format!("role `{role}`"));
    Ok(entries)
}

/// Parses a command-line argument into a requirement: a name with a version, a URL, a file or a
/// directory.
///
/// # Errors
/// Fails if the argument is none of these.
pub fn parse_argument(kind: Kind, argument: &str) -> Result<Requirement> {
    let node = Node::new(SourceLocation::synthetic("command line"), Data::Str(argument.into()));
    let warnings = RefCell::default();
    let file =
        RequirementsParser { path: Path::new(""), depth: MAX_INCLUDE_DEPTH, warnings: &warnings };
    let mut requirement =
        if kind == Kind::Role { file.parse_role(&node)? } else { file.parse_collection(&node)? };
    requirement.asked_by = "the command line".into();
    Ok(requirement)
}

/// Parses a dependency of the collection `parent` that is specified by URL or path, such as
/// `git+https://…`. For a repository, `version` is a branch, tag or commit. Returns `None` if
/// `location` is a Galaxy name.
///
/// # Errors
/// Fails if the location is invalid.
pub(crate) fn parse_location_dependency(
    parent: &str,
    location: &str,
    version: &str,
) -> Result<Option<Requirement>> {
    if is_collection_name(location) {
        return Ok(None);
    }
    let mut requirement = parse_argument(Kind::Collection, location)?;
    if matches!(requirement.origin, Origin::Git(..)) && !matches!(version, "" | "*") {
        requirement.version.get_or_insert_with(|| version.to_owned());
    }
    requirement.asked_by = format!("collection `{parent}`");
    Ok(Some(requirement).filter(|requirement| !matches!(requirement.origin, Origin::Galaxy(..))))
}

/// A requirements file being parsed. As in Ansible, its source paths are relative to the working
/// directory.
struct RequirementsParser<'a> {
    path: &'a Path,
    depth: usize,
    warnings: &'a RefCell<Vec<Diagnostic>>,
}

impl RequirementsParser<'_> {
    /// Parses a list of role entries, following `include` entries into other files.
    fn parse_roles(&self, list: &[Node]) -> Result<Vec<Requirement>> {
        let mut requirements = Vec::new();
        for entry in list {
            let Some(include) = entry.get("include") else {
                requirements.push(self.parse_role(entry)?);
                continue;
            };
            let name = include.as_str().unwrap_or_default();
            let path = self.path.parent().unwrap_or(Path::new("")).join(name);
            if self.depth >= MAX_INCLUDE_DEPTH {
                return input_error(include, "requirements files include each other");
            }
            let bytes = std::fs::read(&path)
                .map_err(|error| Box::new(file_read_error(&path, &error).at(include.place())))?;
            requirements.extend(parse(&path, bytes, self.depth + 1, self.warnings)?);
        }
        Ok(requirements)
    }

    /// Warns about each key of an entry that is not in `keys`. Ansible ignores such keys silently.
    fn warn_unknown_keys(&self, entry: &Node, keys: &[&str], entry_kind: &str) {
        for (key, _) in entry.as_map().unwrap_or_default() {
            let name = key.as_str().unwrap_or_default();
            if !keys.contains(&name) {
                let warning = Diagnostic::input(format!(
                    "unknown key `{name}` in the requirement for {entry_kind}"
                ))
                .at(key.place());
                let warning = warning
                    .suggest_similar(name, keys.iter().copied())
                    .note(format!("the valid keys are {}", keys.join(", ")));
                self.warnings.borrow_mut().push(warning);
            }
        }
    }

    /// Returns a requirement with this origin and the entry's source position, without name or
    /// version.
    fn requirement(&self, kind: Kind, entry: &Node, origin: Origin) -> Requirement {
        let location = entry.place().clone();
        let asked_by = format!("{}:{}", self.path.display(), location.line);
        Requirement {
            kind,
            name: None,
            version: None,
            origin,
            signatures: Vec::new(),
            asked_by,
            place: location,
        }
    }

    /// Parses a role entry: a string `src,version,name`, or a dictionary.
    fn parse_role(&self, entry: &Node) -> Result<Requirement> {
        let (mut src, mut version, mut name, scm);
        if let Some(short_form) = entry.as_str() {
            // The short form: source, version, name.
            let mut parts = short_form
                .splitn(3, ',')
                .map(|part| part.trim().to_owned())
                .map(Some)
                .chain([None, None]);
            (src, version, name) =
                (parts.next().flatten(), parts.next().flatten(), parts.next().flatten());
            scm = None;
        } else if entry.as_map().is_some() {
            self.warn_unknown_keys(entry, &ROLE_KEYS, "a role");
            name = string_field(entry, "name").or_else(|| string_field(entry, "role"));
            (src, version, scm) = (
                string_field(entry, "src").or_else(|| name.clone()),
                string_field(entry, "version"),
                string_field(entry, "scm"),
            );
            if entry.get("src").is_none()
                && src.as_deref().is_some_and(|src| src.contains([',', '/', ':']))
            {
                // Without `src`, a `name` that looks like a source is not the role's name.
                name = None;
            }
        } else {
            return input_error(entry, "a role must be a name, or a dictionary with `src`");
        }
        version = version.filter(|version| !version.is_empty());
        let Some(source) = src.take().filter(|src| !src.is_empty()) else {
            return input_error(entry, "a role needs `src` or `name`");
        };
        let origin = role_origin(&source, scm.as_deref()).ok_or_else(|| {
            let error = Diagnostic::input(format!(
                "`{}` is not a supported `scm` for a role",
                scm.unwrap_or_default()
            ))
            .at(entry.place());
            Box::new(error.hint("`scm` must be `git` or `hg`"))
        })?;
        let on_galaxy = matches!(origin, Origin::Galaxy(..));
        if on_galaxy && source.split('.').count() != 2 {
            let error = Diagnostic::input(format!(
                "`{source}` is not a Galaxy role name, which has the form `namespace.name`"
            ))
            .at(entry.place());
            return Err(Box::new(error.hint("for another source, specify its URL: `src: https://…`, with `scm: git` for a repository")));
        }
        let name = name
            .filter(|name| !name.is_empty())
            .unwrap_or_else(|| if on_galaxy { source.clone() } else { name_from_source(&source) });
        if !is_valid_role_name(&name) {
            let error = Diagnostic::input(format!(
                "`{name}` is not a valid role name, because it cannot be used as a directory name"
            ))
            .at(entry.place());
            return Err(Box::new(
                error.hint("give it a `name` of letters, digits, `_`, `-` and `.`"),
            ));
        }
        Ok(Requirement { name: Some(name), version, ..self.requirement(Kind::Role, entry, origin) })
    }

    /// Parses a collection entry: a string, or a dictionary with `name` or `source`.
    fn parse_collection(&self, entry: &Node) -> Result<Requirement> {
        let (name, mut version, source, kind, signatures);
        if let Some(short_form) = entry.as_str() {
            (name, version, source, kind, signatures) =
                (short_form.to_owned(), None, None, None, Vec::new());
        } else if entry.as_map().is_some() {
            self.warn_unknown_keys(entry, &COLLECTION_KEYS, "a collection");
            let Some(name_or_source) =
                string_field(entry, "name").or_else(|| string_field(entry, "source"))
            else {
                return input_error(entry, "a collection needs a `name`");
            };
            name = name_or_source;
            (version, source, kind) = (
                string_field(entry, "version"),
                string_field(entry, "source"),
                string_field(entry, "type"),
            );
            signatures = entry.get("signatures").map(string_list).unwrap_or_default();
        } else {
            return input_error(entry, "a collection must be a name, or a dictionary with `name`");
        }
        // For a non-Galaxy type, `name` may be the collection's name and `source` its location.
        let source_is_location =
            kind.as_deref().is_some_and(|kind| kind != "galaxy") && is_collection_name(&name);
        let (mut collection_name, name) = match source.clone().filter(|_| source_is_location) {
            Some(location) => (Some(name), location),
            None => (None, name),
        };
        let kind = kind.as_deref().unwrap_or_else(|| guess_type(&name));
        let mut git = |location: &str| {
            let location = location.strip_prefix("git+").unwrap_or(location);
            let (location, inline_version) =
                location.split_once(',').map_or((location, None), |(location, inline_version)| {
                    (location, Some(inline_version.to_owned()))
                });
            let (url, directory) = location
                .split_once('#')
                .map_or((location, None), |(url, directory)| (url, Some(directory)));
            version = inline_version
                .or(version.take())
                .filter(|version| !matches!(version.as_str(), "" | "*"));
            Origin::Git(
                url.to_owned(),
                directory
                    .map(|directory| directory.trim_matches('/').to_owned())
                    .filter(|directory| !directory.is_empty()),
            )
        };
        let origin = match kind {
            "galaxy" => {
                let (fqcn, range) = name
                    .split_once(':')
                    .map_or((name.as_str(), None), |(fqcn, range)| (fqcn, Some(range.to_owned())));
                if !is_collection_name(fqcn) {
                    let error =
                        Diagnostic::input(format!("`{fqcn}` is not a valid name for a collection"))
                            .at(entry.place());
                    return Err(Box::new(error.hint(
                        "use the form `namespace.name`, with only letters, digits and `_`",
                    )));
                }
                collection_name = Some(fqcn.to_owned());
                version = range.or(version);
                Origin::Galaxy(source, fqcn.to_owned())
            }
            "git" => git(&name),
            "url" => Origin::Url(name),
            "file" => Origin::File(expand_home(&name)),
            "dir" => Origin::Folder(expand_home(&name)),
            "subdirs" => Origin::Subfolders(expand_home(&name)),
            other => {
                let error = Diagnostic::input(format!("`{other}` is not a valid collection type"))
                    .at(entry.place());
                return Err(Box::new(
                    error
                        .suggest_similar(other, ["galaxy", "git", "url", "file", "dir", "subdirs"]),
                ));
            }
        };
        let requirement = Requirement {
            name: collection_name,
            version,
            signatures,
            ..self.requirement(Kind::Collection, entry, origin)
        };
        if matches!(requirement.origin, Origin::Galaxy(..)) {
            requirement.range()?;
        }
        Ok(requirement)
    }
}

/// Determines a role's origin from its `src` and `scm`. Returns `None` for an `scm` other than
/// `git` or `hg`.
fn role_origin(src: &str, scm: Option<&str>) -> Option<Origin> {
    let (scm, src) = match src.split_once('+') {
        Some((scm @ ("git" | "hg"), rest)) => (Some(scm), rest),
        _ => (scm.filter(|scm| !scm.is_empty()), src),
    };
    let is_archive =
        [".tar.gz", ".tgz", ".tar.bz2", ".tar.xz", ".tar"].iter().any(|end| src.ends_with(end));
    Some(match scm {
        Some("git") => Origin::Git(src.to_owned(), None),
        Some("hg") => Origin::Mercurial(src.to_owned()),
        Some(_) => return None,
        None if src.starts_with("git@")
            || src.starts_with("ssh://")
            || (src.contains("://") && src.ends_with(".git")) =>
        {
            Origin::Git(src.to_owned(), None)
        }
        // A GitHub URL that is not an archive is a repository.
        None if src.starts_with("https://github.com/") && !is_archive => {
            Origin::Git(src.to_owned(), None)
        }
        None if src.starts_with("file://") => {
            Origin::File(src.trim_start_matches("file://").into())
        }
        None if src.contains("://") => Origin::Url(src.to_owned()),
        None if is_archive || expand_home(src).is_file() => Origin::File(expand_home(src)),
        None if src.contains('/') && expand_home(src).is_dir() => Origin::Folder(expand_home(src)),
        None => Origin::Galaxy(None, src.to_owned()),
    })
}

/// Guesses the `type` of a collection entry from its name: `git`, `url`, `file`, `dir` or `galaxy`.
fn guess_type(name: &str) -> &'static str {
    let path = expand_home(name);
    match name {
        _ if name.starts_with("git+") || name.starts_with("git@") => "git",
        _ if name.starts_with("http://")
            || name.starts_with("https://")
            || name.starts_with("file://") =>
        {
            "url"
        }
        _ if path.is_file() || name.ends_with(".tar.gz") => "file",
        _ if name.contains('/') || (path.is_dir() && !is_collection_name(name)) => "dir",
        _ => "galaxy",
    }
}

/// Derives a role's name from the last component of its URL or path.
fn name_from_source(src: &str) -> String {
    let last = src.trim_end_matches('/').rsplit(['/', ':']).next().unwrap_or_default();
    let suffixes = [".git", ".tar.gz", ".tgz", ".tar.bz2", ".tar.xz", ".tar"];
    suffixes.iter().find_map(|end| last.strip_suffix(end)).unwrap_or(last).to_owned()
}

/// Returns true for `namespace.name`.
pub fn is_collection_name(name: &str) -> bool {
    let is_identifier = |part: &str| {
        part.starts_with(|first: char| first.is_ascii_alphabetic() || first == '_')
            && part.chars().all(|character| character.is_ascii_alphanumeric() || character == '_')
    };
    name.split('.').count() == 2 && name.split('.').all(is_identifier)
}

/// Returns true if `name` is safe as a role's directory name: it cannot escape the parent directory
/// or be parsed as an option.
pub fn is_valid_role_name(name: &str) -> bool {
    !name.starts_with(['.', '-'])
        && !name.is_empty()
        && name.chars().all(|character| character.is_alphanumeric() || "._- ".contains(character))
}

/// Returns a value as a string. YAML parses a version such as `1.10` as a number, so its source
/// spelling is used.
fn string_field(entry: &Node, key: &str) -> Option<String> {
    let node = entry.get(key)?;
    match node.data() {
        Data::Str(text) => Some(text.to_string()),
        Data::Int(number) => Some(number.to_string()),
        Data::Float(number) => Some(number_as_written(node).unwrap_or_else(|| number.to_string())),
        _ => None,
    }
}

/// Returns a number as it is spelt in the source at the node's position, so that `1.10` keeps its
/// zero.
fn number_as_written(node: &Node) -> Option<String> {
    let location = node.place();
    let line = location.source.line(location.line)?;
    let rest: String = line
        .chars()
        .skip(location.column.checked_sub(1)? as usize)
        .take_while(|character| character.is_ascii_digit() || *character == '.')
        .collect();
    rest.parse::<f64>().ok().map(|_| rest)
}

/// Returns the strings of a value that is one string or a list.
fn string_list(node: &Node) -> Vec<String> {
    let single = node.as_str().map(str::to_owned);
    single
        .into_iter()
        .chain(
            node.as_list().unwrap_or_default().iter().filter_map(Node::as_str).map(str::to_owned),
        )
        .collect()
}

/// Returns an input error with the message `message` at the node's position.
fn input_error<T>(node: &Node, message: impl Into<String>) -> Result<T> {
    Err(Box::new(Diagnostic::input(message).at(node.place())))
}
