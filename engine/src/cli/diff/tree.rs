//! A copy of a revision's files in a temporary directory.

use formats::digest;
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::fs::{self, File, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt, symlink};
use std::path::{Component, Path, PathBuf};
use std::time::UNIX_EPOCH;

/// A file that may affect hosts in a way that evaluating the project does not show.
#[derive(Clone)]
pub(super) struct OpaqueFile {
    /// What it is, as a noun.
    pub(super) kind: &'static str,
    pub(super) reason: &'static str,
    digest: String,
}

/// The copy of a revision.
pub(super) struct RevisionTree {
    pub(super) root: PathBuf,
    /// A string that identifies each file's content and type.
    versions: BTreeMap<PathBuf, String>,
    /// The directories that have been created.
    directories: HashSet<PathBuf>,
    /// Links are created last, so that no file is written through one.
    links: Vec<(PathBuf, PathBuf)>,
    opaque: BTreeMap<PathBuf, OpaqueFile>,
    pub(super) missing_submodules: Vec<PathBuf>,
    /// The names that the revision uses as groups.
    pub(super) group_names: BTreeSet<String>,
}

impl RevisionTree {
    pub(super) fn new(root: PathBuf) -> RevisionTree {
        RevisionTree {
            root,
            versions: BTreeMap::new(),
            directories: HashSet::new(),
            links: Vec::new(),
            opaque: BTreeMap::new(),
            missing_submodules: Vec::new(),
            group_names: BTreeSet::new(),
        }
    }

    /// Creates the directories above a path in the tree, and returns the whole path.
    fn create_parents(&mut self, path: &Path) -> io::Result<PathBuf> {
        let is_plain = path.components().all(|part| matches!(part, Component::Normal(_)));
        let directory = path.parent().unwrap_or(path);
        if is_plain && self.directories.contains(directory) {
            return Ok(self.root.join(path));
        }
        if !is_plain
            || path.ancestors().skip(1).any(|ancestor| self.root.join(ancestor).is_symlink())
        {
            return Err(io::Error::other(format!("the path `{}` is not valid", path.display())));
        }
        let full_path = self.root.join(path);
        // Under a lax umask, `ansible.cfg` would be ignored for being in a world-writable directory.
        fs::DirBuilder::new()
            .recursive(true)
            .mode(0o755)
            .create(full_path.parent().unwrap_or(&self.root))?;
        self.directories.insert(directory.to_owned());
        Ok(full_path)
    }

    /// Writes a file. Its mode and time do not depend on the revision, because templates can use them.
    /// `object` is the git object ID of the content.
    pub(super) fn add_file(
        &mut self,
        path: &Path,
        content: &[u8],
        object: &str,
        is_executable: bool,
    ) -> io::Result<()> {
        let mut file = File::create_new(self.create_parents(path)?)?;
        file.write_all(content)?;
        file.set_permissions(Permissions::from_mode(if is_executable { 0o755 } else { 0o644 }))?;
        file.set_modified(UNIX_EPOCH)?;
        self.versions.insert(path.to_owned(), file_version(object, is_executable));
        let is_yaml =
            path.extension().is_some_and(|extension| extension == "yml" || extension == "yaml");
        let yaml = if is_yaml { String::from_utf8_lossy(content) } else { "".into() };
        self.group_names.extend(group_names(path, &yaml));
        if let Some((kind, why)) = classify_opaque_file(path, &yaml) {
            self.add_opaque(path, kind, why, content);
        }
        Ok(())
    }

    /// Replaces the content of a regular file. It still counts as the same version.
    pub(super) fn replace_content(&self, path: &Path, content: &str) -> io::Result<()> {
        let full_path = self.root.join(path);
        // A process that has read the revisions chose the path.
        if !self.versions.contains_key(path) || !full_path.symlink_metadata()?.is_file() {
            return Err(io::Error::other(format!("the path `{}` is not valid", path.display())));
        }
        let mut file = File::create(full_path)?;
        file.write_all(content.as_bytes())?;
        file.set_modified(UNIX_EPOCH)
    }

    /// Hard-links the file of another tree if it is this git object. Returns false if it is not.
    pub(super) fn share_file(
        &mut self,
        other: &RevisionTree,
        path: &Path,
        object: &str,
        is_executable: bool,
    ) -> io::Result<bool> {
        let version = file_version(object, is_executable);
        // Some file systems have no hard links.
        let is_shared = other.versions.get(path) == Some(&version)
            && fs::hard_link(other.root.join(path), self.create_parents(path)?).is_ok();
        if is_shared {
            self.versions.insert(path.to_owned(), version);
            self.opaque.extend(other.opaque.get(path).map(|file| (path.to_owned(), file.clone())));
        }
        Ok(is_shared)
    }

    /// Returns the paths of the files, with anything that is not UTF-8 replaced.
    pub(super) fn files(&self) -> Vec<PathBuf> {
        self.versions.keys().map(|path| path.to_string_lossy().into_owned().into()).collect()
    }

    /// Returns the files that have been added, changed or removed since `base`, as `files` names them.
    pub(super) fn changed_files(&self, base: &RevisionTree) -> Vec<PathBuf> {
        let paths = self.versions.keys().chain(base.versions.keys());
        let changed: BTreeSet<_> =
            paths.filter(|path| self.versions.get(*path) != base.versions.get(*path)).collect();
        changed.into_iter().map(|path| path.to_string_lossy().into_owned().into()).collect()
    }

    /// Records the digest of a file whose effect on hosts a diff cannot evaluate, such as a plugin.
    fn add_opaque(
        &mut self,
        path: &Path,
        kind: &'static str,
        reason: &'static str,
        content: &[u8],
    ) {
        self.opaque.insert(
            path.to_owned(),
            OpaqueFile { kind, reason, digest: digest::content_hash(content) },
        );
    }

    /// Records a symlink for `finish` to create. If it points outside the repository, its effect on
    /// hosts is unknown.
    pub(super) fn add_link(&mut self, path: &Path, target: PathBuf) {
        let levels_up = target.components().filter(|part| *part == Component::ParentDir).count();
        if target.is_absolute() || levels_up >= path.components().count() {
            let content = target.as_os_str().as_encoded_bytes();
            self.add_opaque(path, "link", "it points outside the repository", content);
        }
        self.versions.insert(path.to_owned(), format!("link {}", target.display()));
        self.links.push((path.to_owned(), target));
    }

    pub(super) fn add_missing_submodule(&mut self, path: &Path, commit: &str) {
        self.versions.insert(path.to_owned(), format!("submodule {commit}"));
        self.missing_submodules.push(path.to_string_lossy().into_owned().into());
        self.add_opaque(path, "submodule", "the clone lacks one of its commits", commit.as_bytes());
    }

    /// Creates the links, and links to the `shared` paths of the work tree at `repository` unless the
    /// revision has its own.
    pub(super) fn finish(&mut self, repository: &Path, shared: &[PathBuf]) -> io::Result<()> {
        fs::create_dir_all(&self.root)?;
        for (path, target) in std::mem::take(&mut self.links) {
            symlink(target, self.create_parents(&path)?)?;
        }
        for path in shared {
            if self.root.join(path).symlink_metadata().is_err() {
                symlink(repository.join(path), self.create_parents(path)?)?;
            }
        }
        Ok(())
    }

    /// Returns the files that a diff cannot evaluate, such as plugins, and that have been added,
    /// changed or removed since `base`. Files that have only been moved are left out.
    pub(super) fn changed_opaque_files<'a>(
        &'a self,
        base: &'a RevisionTree,
    ) -> BTreeMap<&'a Path, &'a OpaqueFile> {
        let only_in = |tree: &'a RevisionTree, other: &'a RevisionTree| {
            let other_files: BTreeSet<_> =
                other.opaque.iter().map(|(path, file)| (path.file_name(), &file.digest)).collect();
            let files = tree.opaque.iter().map(|(path, file)| (path.as_path(), file));
            files.filter(move |&(path, file)| {
                !other_files.contains(&(path.file_name(), &file.digest))
            })
        };
        only_in(base, self).chain(only_in(self, base)).collect()
    }
}

fn file_version(object: &str, is_executable: bool) -> String {
    format!("{} {object}", if is_executable { "program" } else { "file" })
}

/// If a diff cannot evaluate a file's effect on hosts, returns the kind of file and the reason.
/// `yaml` is its content if it is a YAML file.
fn classify_opaque_file(path: &Path, yaml: &str) -> Option<(&'static str, &'static str)> {
    let directories = || path.parent().into_iter().flatten().filter_map(|name| name.to_str());
    let is_plugin_directory = |name: &str| {
        matches!(name, "library" | "module_utils" | "plugins") || name.ends_with("_plugins")
    };
    let is_data = directories().any(|name| matches!(name, "files" | "templates" | "tests"));
    let is_text = path.extension().is_some_and(|extension| extension == "md" || extension == "rst");
    let is_dependency_list = matches!(
        path.file_name()?.to_str()?,
        "requirements.yml" | "requirements.yaml" | "requirements.lock"
    );
    if directories().any(is_plugin_directory) && !is_data && !is_text {
        Some(("plugin", "it is code, which a diff does not run"))
    } else if is_dependency_list && !directories().any(|name| matches!(name, "tasks" | "molecule"))
    {
        Some((
            "requirements",
            "both revisions were evaluated with the installed roles and collections",
        ))
    } else if yaml.lines().any(|line| line.trim_end() == "plugin: machines") {
        Some(("machines", "a diff does not compare virtual machines"))
    } else {
        None
    }
}

/// Returns the group that a file in `group_vars` belongs to, and the names after `hosts:` in a file.
fn group_names(path: &Path, yaml: &str) -> Vec<String> {
    let entry_name = path.iter().skip_while(|name| *name != "group_vars").nth(1);
    let group_name = entry_name.and_then(|name| name.to_str()?.split('.').next());
    let patterns =
        yaml.lines().filter_map(|line| line.trim_start_matches([' ', '-']).strip_prefix("hosts:"));
    let names = patterns.filter(|pattern| !pattern.contains("{{")).flat_map(|pattern| {
        let pattern = pattern.split('#').next().unwrap_or_default();
        pattern.split(|c: char| !c.is_alphanumeric() && !matches!(c, '_' | '-'))
    });
    let is_group = |name: &&str| !matches!(*name, "" | "all" | "localhost" | "ungrouped");
    names.chain(group_name).filter(is_group).map(str::to_owned).collect()
}

/// Returns true if an untracked directory contains installed roles or collections.
pub(super) fn contains_dependencies(directory: &Path) -> bool {
    let is_dependency = |path: &Path| {
        path.ends_with("ansible_collections")
            || ["tasks", "meta", "defaults"].iter().any(|part| {
                ["main.yml", "main.yaml"].iter().any(|name| path.join(part).join(name).is_file())
            })
    };
    let children = |path: &Path| {
        fs::read_dir(path)
            .into_iter()
            .flatten()
            .flatten()
            .map(|entry| entry.path())
            .collect::<Vec<_>>()
    };
    // `.ansible/roles/NAME` is two levels down.
    is_dependency(directory)
        || children(directory).iter().any(|child| {
            is_dependency(child) || children(child).iter().any(|inner| is_dependency(inner))
        })
}
