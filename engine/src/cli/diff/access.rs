//! Decides which files and environment variables the sandboxed processes get.

use super::comparison::Revisions;
use super::request::EvaluationRequest;
use super::tree::contains_dependencies;
use formats::paths::normalize;
use protocol::home::expand_home;
use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};

/// The environment variables that the evaluation receives. The others may contain secrets.
const SETTING_VARIABLES: [&str; 14] = [
    "ANSIBLE_ALLOW_BROKEN_CONDITIONALS",
    "ANSIBLE_BECOME",
    "ANSIBLE_BECOME_USER",
    "ANSIBLE_GATHERING",
    "ANSIBLE_HASH_BEHAVIOUR",
    "ANSIBLE_INJECT_FACT_VARS",
    "ANSIBLE_JINJA2_NATIVE",
    "ANSIBLE_PRIVATE_ROLE_VARS",
    "ANSIBLE_RUN_TAGS",
    "ANSIBLE_SKIP_TAGS",
    "ENGINE_ANSIBLE_CORE_VERSION",
    "ENGINE_LOG",
    "HOME",
    "TZ",
];

/// The environment variables that list paths, with their separator. Those paths may be read.
const PATH_VARIABLES: [(&str, &str); 6] = [
    ("ANSIBLE_COLLECTIONS_PATH", ":"),
    ("ANSIBLE_COLLECTIONS_PATHS", ":"),
    ("ANSIBLE_CONFIG", ":"),
    ("ANSIBLE_INVENTORY", ","),
    ("ANSIBLE_LIBRARY", ":"),
    ("ANSIBLE_ROLES_PATH", ":"),
];

/// Where roles, collections and plugins are installed by default.
const INSTALLED_DIRECTORIES: [&str; 5] = [
    "~/.ansible/roles",
    "~/.ansible/collections",
    "~/.ansible/plugins",
    "/usr/share/ansible",
    "/etc/ansible/roles",
];

/// What the user has made available to both revisions, besides their own files.
pub(super) struct SandboxAccess<'a> {
    revisions: &'a Revisions,
    /// The directory in which a revision is evaluated.
    project: &'a Path,
    untracked: Vec<PathBuf>,
    /// The untracked paths that both revisions get, relative to the repository.
    pub(super) shared_untracked: Vec<PathBuf>,
    external_paths: Vec<PathBuf>,
}

impl<'a> SandboxAccess<'a> {
    /// Starts with the installed roles and collections.
    pub(super) fn new(
        revisions: &'a Revisions,
        project: &'a Path,
    ) -> io::Result<SandboxAccess<'a>> {
        let untracked = revisions.repository.untracked(true)?;
        let is_installed = |path: &&PathBuf| contains_dependencies(&revisions.root().join(path));
        let shared_untracked = untracked.iter().filter(is_installed).cloned().collect();
        let external_paths = INSTALLED_DIRECTORIES.iter().map(expand_home).collect();
        Ok(SandboxAccess { revisions, project, untracked, shared_untracked, external_paths })
    }

    /// Makes the files specified in the options and the environment readable, and rewrites their
    /// paths for the sandbox. Returns the environment variables for the evaluation.
    pub(super) fn grant_named_paths(
        &mut self,
        request: &mut EvaluationRequest,
    ) -> Vec<(&'static str, OsString)> {
        let directory = self.project.join(&self.revisions.directory);
        self.external_paths.extend_from_slice(&request.bundled_collections);
        for source in request.inventory.iter_mut().filter(|source| !inventory::is_host_list(source))
        {
            *source = self.grant_with_variables(source);
        }
        for playbook in &mut request.playbooks {
            *playbook = self.grant(playbook);
        }
        for option in request.extra_vars.iter_mut().chain(&mut request.limit) {
            if let Some(file) = option.strip_prefix('@') {
                // The project may be in another directory than the user.
                let path = directory.join(self.grant(Path::new(file)));
                *option = format!("@{}", path.display());
            }
        }
        let settings =
            SETTING_VARIABLES.iter().filter_map(|name| Some((*name, std::env::var_os(name)?)));
        let mut environment: Vec<(&str, OsString)> = settings.collect();
        for (name, separator) in PATH_VARIABLES {
            let Ok(value) = std::env::var(name) else { continue };
            let paths = value.split(separator).filter(|path| !path.is_empty());
            let paths: Vec<String> = paths
                .map(|path| directory.join(self.grant_with_variables(path)).display().to_string())
                .collect();
            environment.push((name, paths.join(separator).into()));
        }
        environment
    }

    /// Like `grant`, but also makes the adjacent `group_vars` and `host_vars` readable.
    fn grant_with_variables(&mut self, path: &str) -> String {
        for name in ["group_vars", "host_vars"] {
            self.grant(&Path::new(path).with_file_name(name));
        }
        self.grant(Path::new(path)).display().to_string()
    }

    /// Makes a path readable, and returns the path by which the evaluation reaches it.
    fn grant(&mut self, raw_path: &Path) -> PathBuf {
        let (root, expanded) = (self.revisions.root(), expand_home(raw_path));
        let absolute = normalize(&root.join(&self.revisions.directory).join(&expanded));
        let Ok(relative) = absolute.strip_prefix(root) else {
            self.external_paths.push(absolute.clone());
            return absolute;
        };
        let is_untracked = self.untracked.iter().any(|path| relative.starts_with(path));
        let is_shared = self.shared_untracked.iter().any(|path| relative.starts_with(path));
        if is_untracked && !is_shared && absolute.exists() {
            self.shared_untracked.push(relative.to_owned());
        }
        if expanded.is_relative() && !expanded.starts_with("..") {
            expanded
        } else {
            self.project.join(relative)
        }
    }

    /// Returns all paths that the sandboxed evaluation may read.
    pub(super) fn into_readable(self) -> Vec<PathBuf> {
        let root = self.revisions.root();
        let shared = self.shared_untracked.iter().map(|path| root.join(path));
        // A directory above the repository would expose `.git`, which may contain the job's token.
        let outside = self.external_paths.iter().filter(|path| !root.starts_with(path)).cloned();
        shared.chain(outside).chain([self.project.to_owned()]).collect()
    }
}
