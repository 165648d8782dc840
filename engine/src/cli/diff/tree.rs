//! A copy of a revision's files in a temporary directory.

use formats::digest;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Component, Path, PathBuf};
use std::time::UNIX_EPOCH;

/// A file that may affect hosts in a way that evaluating the project does not show.
pub(super) struct OpaqueFile {
    /// What it is, as a noun.
    pub(super) kind: &'static str,
    pub(super) reason: &'static str,
    digest: String,
}

/// The copy of a revision.
pub(super) struct RevisionTree {
    pub(super) root: PathBuf,
    /// Links are created last, so that no file is written through one.
    links: Vec<(PathBuf, PathBuf)>,
    opaque: BTreeMap<PathBuf, OpaqueFile>,
    /// The names that the revision uses as groups.
    pub(super) group_names: BTreeSet<String>,
}

impl RevisionTree {
    pub(super) fn new(root: PathBuf) -> RevisionTree {
        RevisionTree {
            root,
            links: Vec::new(),
            opaque: BTreeMap::new(),
            group_names: BTreeSet::new(),
        }
    }

    /// Creates the directories above a path in the tree, and returns the whole path.
    fn create_parents(&self, path: &Path) -> io::Result<PathBuf> {
        let is_plain = path.components().all(|part| matches!(part, Component::Normal(_)));
        if !is_plain
            || path.ancestors().skip(1).any(|ancestor| self.root.join(ancestor).is_symlink())
        {
            return Err(io::Error::other(format!("the path `{}` is not valid", path.display())));
        }
        let full_path = self.root.join(path);
        fs::create_dir_all(full_path.parent().unwrap_or(&self.root))?;
        Ok(full_path)
    }

    /// Writes a file. Its mode and time do not depend on the revision, because templates can use them.
    pub(super) fn add_file(
        &mut self,
        path: &Path,
        content: &[u8],
        is_executable: bool,
    ) -> io::Result<()> {
        let mut file = File::create_new(self.create_parents(path)?)?;
        file.write_all(content)?;
        file.set_permissions(Permissions::from_mode(if is_executable { 0o755 } else { 0o644 }))?;
        file.set_modified(UNIX_EPOCH)?;
        let is_yaml =
            path.extension().is_some_and(|extension| extension == "yml" || extension == "yaml");
        let yaml = if is_yaml { String::from_utf8_lossy(content) } else { "".into() };
        self.group_names.extend(group_names(path, &yaml));
        if let Some((kind, why)) = classify_opaque_file(path, &yaml) {
            self.add_opaque(path, kind, why, content);
        }
        Ok(())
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
        self.links.push((path.to_owned(), target));
    }

    pub(super) fn add_missing_submodule(&mut self, path: &Path, commit: &str) {
        self.add_opaque(path, "submodule", "the clone lacks one of its commits", commit.as_bytes());
    }

    /// Creates the links, and links to the `shared` paths of the work tree at `repository` unless the
    /// revision has its own.
    pub(super) fn finish(&mut self, repository: &Path, shared: &[PathBuf]) -> io::Result<()> {
        fs::create_dir_all(&self.root)?;
        for (path, target) in std::mem::take(&mut self.links) {
            symlink(target, self.create_parents(&path)?)?;
        }
        for path in shared.iter().filter(|path| self.root.join(path).symlink_metadata().is_err()) {
            symlink(repository.join(path), self.create_parents(path)?)?;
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
