//! The lock file `requirements.lock`, which records what was installed so that every machine
//! installs the same versions.

use super::package::Package;
use super::python::Wheel;
use super::requirements::{Kind, Origin, Requirement};
use super::version::{self, Range};
use language::diagnostic::{Diagnostic, Result};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The version of the format.
const VERSION: u32 = 1;
/// The comment at the top of the file.
const HEADER: &str = "# What `engine install` installed: keep it beside the requirements, in version control.\n\
                    # `engine install --upgrade` looks for newer versions.\n";

/// The content of a lock file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lock {
    version: u32,
    /// Collections, sorted by name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub collections: Vec<Locked>,
    /// Roles, sorted by name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub roles: Vec<Locked>,
}

impl Default for Lock {
    fn default() -> Lock {
        Lock { version: VERSION, collections: Vec::new(), roles: Vec::new() }
    }
}

/// The Python packages in a lock file. Older versions of `engine` ignore this section.
#[derive(Serialize, Deserialize)]
struct PythonSection {
    #[serde(default)]
    python: Vec<Wheel>,
}

/// Reads the Python packages of a lock file. There are none if the file does not exist.
///
/// # Errors
/// Fails if the file cannot be read, or if an entry is malformed.
pub fn read_python_packages(path: &Path) -> Result<Vec<Wheel>> {
    let text = match formats::text::read(path) {
        Ok(text) => text,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(language::files::file_read_error(path, &error)),
    };
    let invalid = |why: String| {
        let summary = format!("the Python packages in `{}` cannot be read", path.display());
        Box::new(Diagnostic::input(summary).note(why))
    };
    let section: PythonSection =
        serde_yaml::from_str(&text).map_err(|error| invalid(error.to_string()))?;
    if let Some(wheel) = section.python.iter().find(|wheel| !wheel.has_safe_names()) {
        return Err(invalid(format!("`{}` is not a valid wheel of `{}`", wheel.file, wheel.name)));
    }
    Ok(section.python)
}

/// One locked role or collection.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Locked {
    /// Its name.
    pub name: String,
    /// Its version. For a role from a repository, this is the requested tag, branch or commit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// The source type, as in `requirements.yml`: `galaxy`, `git`, `hg`, `url`, `file`, `dir` or
    /// `subdirs`.
    #[serde(rename = "type")]
    pub how: String,
    /// The source: a Galaxy server, URL or path.
    pub source: String,
    /// The role's name on Galaxy, if it is installed under a different name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub src: Option<String>,
    /// The URL of a role's archive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// The requested tag, branch or commit of a collection's repository.
    #[serde(rename = "ref", default, skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
    /// The resolved commit, for a repository source.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commit: Option<String>,
    /// The digest of a collection's archive, as reported by its server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archive: Option<String>,
    /// The digest of all files. Directory sources have none, because they are part of the project.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub content: Option<String>,
    /// Its dependencies, with version ranges for collections.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub dependencies: BTreeMap<String, String>,
}

/// Returns a requirement's type and source as they appear in a lock file.
pub(crate) fn type_and_source(requirement: &Requirement) -> (&'static str, String) {
    let path = |path: &PathBuf| path.display().to_string();
    match &requirement.origin {
        Origin::Galaxy(server, _) => ("galaxy", server.clone().unwrap_or_default()),
        Origin::Git(url, None) => ("git", url.clone()),
        Origin::Git(url, Some(directory)) => ("git", format!("{url}#/{directory}")),
        Origin::Mercurial(url) => ("hg", url.clone()),
        Origin::Url(url) => ("url", url.clone()),
        Origin::File(file) => ("file", path(file)),
        Origin::Folder(directory) => ("dir", path(directory)),
        Origin::Subfolders(directory) => ("subdirs", path(directory)),
    }
}

impl Locked {
    /// Returns true if this entry satisfies a requirement: its type, source and version, and its
    /// name if the requirement has one.
    fn satisfies(&self, requirement: &Requirement, allow_prereleases: bool) -> bool {
        let (source_type, source) = type_and_source(requirement);
        if self.how != source_type
            || requirement.name.as_ref().is_some_and(|name| *name != self.name)
        {
            return false;
        }
        match &requirement.origin {
            Origin::Galaxy(_, name) if requirement.kind == Kind::Role => {
                self.src.as_ref().unwrap_or(&self.name) == name
                    && (requirement.version.is_none() || requirement.version == self.version)
            }
            Origin::Galaxy(..) => {
                requirement.range().is_ok_and(|range| self.is_in_range(&range, allow_prereleases))
            }
            _ => {
                let version =
                    if requirement.kind == Kind::Role { &self.version } else { &self.reference };
                self.source == host::clients::http::without_credentials(&source)
                    && requirement.version == *version
            }
        }
    }

    /// Returns true if a collection's locked version is in a range. A locked pre-release is allowed
    /// even without `allow_prereleases`, because it was requested when it was locked.
    pub fn is_in_range(&self, range: &Range, allow_prereleases: bool) -> bool {
        let version = self.version.as_deref().and_then(version::parse);
        version.is_some_and(|version| {
            range.allows(&version, allow_prereleases || !version.pre.is_empty())
        })
    }
}

impl Lock {
    /// Reads a lock file, or returns `None` if it does not exist.
    ///
    /// # Errors
    /// Fails if the file cannot be read or uses a newer format version.
    pub fn read(path: &Path) -> Result<Option<Lock>> {
        let text = match formats::text::read(path) {
            Ok(text) => text,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(language::files::file_read_error(path, &error)),
        };
        let lock: Lock = serde_yaml::from_str(&text).map_err(|error| {
            let diagnostic =
                Diagnostic::input(format!("`{}` cannot be read as a lock file", path.display()))
                    .note(error.to_string());
            Box::new(diagnostic.hint(
                "restore it from version control, or delete it: `engine install` makes a new one",
            ))
        })?;
        if lock.version > VERSION {
            let error = Diagnostic::input(format!(
                "`{}` has version {}; this program reads up to {VERSION}",
                path.display(),
                lock.version
            ));
            return Err(Box::new(error.hint("use the `engine` that wrote it, or a later one")));
        }
        for (kind, entry) in [(Kind::Collection, &lock.collections), (Kind::Role, &lock.roles)]
            .iter()
            .flat_map(|(k, l)| l.iter().map(|e| (*k, e)))
        {
            let is_valid_name = if kind == Kind::Role {
                super::requirements::is_valid_role_name
            } else {
                super::requirements::is_collection_name
            };
            if !is_valid_name(&entry.name) {
                return Err(Box::new(Diagnostic::input(format!(
                    "`{}` contains the invalid {} name `{}`",
                    path.display(),
                    kind.as_str(),
                    entry.name
                ))));
            }
        }
        Ok(Some(lock))
    }

    /// Writes the lock file, unless it already has this content. Its Python packages are kept.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn write(&self, path: &Path) -> Result<()> {
        // A damaged file is replaced as a whole.
        self.write_with_python_packages(path, &read_python_packages(path).unwrap_or_default())
    }

    /// Like `write`, but replaces the file's Python packages.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn write_with_python_packages(&self, path: &Path, wheels: &[Wheel]) -> Result<()> {
        let not_yaml = |error: serde_yaml::Error| {
            Diagnostic::input(format!("cannot write `{}`", path.display())).note(error.to_string())
        };
        let mut text = format!("{HEADER}{}", serde_yaml::to_string(self).map_err(not_yaml)?);
        if !wheels.is_empty() {
            let section = PythonSection { python: wheels.to_vec() };
            text.push_str(&serde_yaml::to_string(&section).map_err(not_yaml)?);
        }
        if std::fs::read_to_string(path).is_ok_and(|old| old == text) {
            return Ok(());
        }
        language::files::write::write_public(path, text.as_bytes()).map_err(|error| {
            Box::new(Diagnostic::input(format!("`{}` cannot be written: {error}", path.display())))
        })
    }

    /// Builds the lock for these packages, sorted by name.
    pub fn of<'a>(packages: impl IntoIterator<Item = &'a Package>) -> Lock {
        let mut lock = Lock::default();
        for package in packages {
            let entries =
                if package.kind == Kind::Role { &mut lock.roles } else { &mut lock.collections };
            let dependencies = package.locked.dependencies.iter();
            // Lock files are shared, and a dependency's URL may contain a password or token.
            let dependencies = dependencies.map(|(name, version)| {
                let is_http = name.trim_start_matches("git+").starts_with("http");
                let name = if is_http {
                    host::clients::http::without_credentials(name)
                } else {
                    name.clone()
                };
                (name, version.clone())
            });
            entries.push(Locked { dependencies: dependencies.collect(), ..package.locked.clone() });
        }
        lock.collections.sort_by(|a, b| a.name.cmp(&b.name));
        lock.roles.sort_by(|a, b| a.name.cmp(&b.name));
        lock
    }

    /// Returns the entries of a kind.
    pub fn entries(&self, kind: Kind) -> &[Locked] {
        match kind {
            Kind::Collection => &self.collections,
            Kind::Role => &self.roles,
        }
    }

    /// Returns the entries that satisfy the requirements, with all their dependencies.
    ///
    /// # Errors
    /// Returns a description of the first requirement or dependency that is missing from the lock.
    pub fn entries_satisfying(
        &self,
        required: &[Requirement],
        allow_prereleases: bool,
    ) -> Result<Vec<(Kind, &Locked)>, String> {
        let mut found: Vec<(Kind, &Locked)> = Vec::new();
        for requirement in required {
            let matching: Vec<&Locked> = self
                .entries(requirement.kind)
                .iter()
                .filter(|entry| entry.satisfies(requirement, allow_prereleases))
                .collect();
            if matching.is_empty() {
                let version = requirement
                    .version
                    .as_ref()
                    .map(|version| format!(" {version}"))
                    .unwrap_or_default();
                return Err(format!(
                    "{} `{}`{version}, required by {}",
                    requirement.kind.as_str(),
                    requirement.display_name(),
                    requirement.asked_by
                ));
            }
            found.extend(matching.into_iter().map(|entry| (requirement.kind, entry)));
        }
        let mut seen: BTreeSet<(Kind, &str)> = BTreeSet::new();
        let mut next = 0;
        while let Some((kind, entry)) = found.get(next).copied() {
            next += 1;
            if !seen.insert((kind, &entry.name)) {
                continue;
            }
            for (name, range) in &entry.dependencies {
                if kind == Kind::Collection
                    && let Ok(Some(source)) =
                        super::requirements::parse_location_dependency(&entry.name, name, range)
                {
                    let previous_len = found.len();
                    let entries = self.collections.iter();
                    found.extend(
                        entries
                            .filter(|other| other.satisfies(&source, allow_prereleases))
                            .map(|other| (kind, other)),
                    );
                    if found.len() == previous_len {
                        return Err(format!(
                            "collection `{}`, which `{}` needs",
                            source.display_name(),
                            entry.name
                        ));
                    }
                    continue;
                }
                let range = if kind == Kind::Collection { Range::parse(range).ok() } else { None };
                let is_match = |other: &&Locked| {
                    other.name == *name
                        && range
                            .as_ref()
                            .is_none_or(|range| other.is_in_range(range, allow_prereleases))
                };
                let Some(other) = self.entries(kind).iter().find(is_match) else {
                    return Err(format!(
                        "{} `{name}`, which `{}` needs",
                        kind.as_str(),
                        entry.name
                    ));
                };
                found.push((kind, other));
            }
        }
        let mut unique = BTreeSet::new();
        found.retain(|(kind, entry)| unique.insert((*kind, entry.name.as_str())));
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::requirements::parse_argument;

    fn lock() -> Lock {
        let entry = |name: &str, version: &str| Locked {
            name: name.into(),
            version: Some(version.into()),
            how: "galaxy".into(),
            source: "https://galaxy.example.org".into(),
            ..Locked::default()
        };
        let needy = Locked {
            dependencies: [("acme.base".to_owned(), ">=1.0.0".to_owned())].into(),
            ..entry("acme.tools", "2.0.0")
        };
        Lock {
            collections: vec![entry("acme.base", "1.1.0"), needy, entry("acme.old", "1.0.0")],
            roles: vec![entry("acme.web", "v3")],
            ..Lock::default()
        }
    }

    #[test]
    fn lock_covers_its_entries_and_their_dependencies() {
        let lock = lock();
        let covered = |kind: Kind, word: &str| {
            let names = lock.entries_satisfying(&[parse_argument(kind, word).unwrap()], false);
            names.map(|all| {
                all.iter().map(|(_, entry)| entry.name.as_str()).collect::<Vec<_>>().join(" ")
            })
        };
        assert_eq!(covered(Kind::Collection, "acme.tools").as_deref(), Ok("acme.tools acme.base"));
        assert_eq!(
            covered(Kind::Collection, "acme.tools:>=2,<3").as_deref(),
            Ok("acme.tools acme.base")
        );
        assert!(covered(Kind::Collection, "acme.tools:>=3").unwrap_err().contains("acme.tools"));
        assert_eq!(covered(Kind::Role, "acme.web").as_deref(), Ok("acme.web"));
        assert!(
            covered(Kind::Role, "acme.web,v4").is_err()
                && covered(Kind::Role, "acme.none").is_err()
        );
        let mut without = lock.clone();
        without.collections.remove(0);
        assert!(
            without
                .entries_satisfying(
                    &[parse_argument(Kind::Collection, "acme.tools").unwrap()],
                    false
                )
                .unwrap_err()
                .contains("`acme.tools` needs")
        );
    }

    #[test]
    fn lock_file_round_trips() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("requirements.lock");
        assert_eq!(Lock::read(&path).unwrap(), None);
        lock().write(&path).unwrap();
        assert_eq!(Lock::read(&path).unwrap(), Some(lock()));
        std::fs::write(&path, "version: 2\n").unwrap();
        assert!(Lock::read(&path).unwrap_err().summary.contains("version 2"));
        std::fs::write(&path, "version: 1\nroles: [{name: ../../etc, type: git, source: x}]\n")
            .unwrap();
        assert!(Lock::read(&path).unwrap_err().summary.contains("../../etc"));
    }
}
