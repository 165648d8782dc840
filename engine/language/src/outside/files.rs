//! Tells the files of the repository from the others that a run has read.

use super::{MAX_TEXT_BYTES, OutsideValue, Texts};
use crate::files::{checkout, inputs};
use crate::locks::lock;
use crate::source::Source;
use crate::yaml;
use protocol::value::Value;
use std::collections::{BTreeSet, HashSet};
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Mutex;

/// Files that mark their directory as a role or a collection.
const PACKAGE_MARKERS: [&str; 5] =
    ["meta/main.yml", "meta/main.yaml", "tasks/main.yml", "tasks/main.yaml", "MANIFEST.json"];
const EVERYONE_READS: u32 = 0o044;
const EVERYONE_SEARCHES: u32 = 0o011;

static PLAYBOOKS: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());

/// Records that a playbook's repository, or else its directory, belongs to the project.
pub fn record_playbook(path: &Path) {
    lock(&PLAYBOOKS).extend(path.canonicalize());
}

struct Project {
    playbooks: BTreeSet<PathBuf>,
    roots: BTreeSet<PathBuf>,
    tracked: HashSet<PathBuf>,
    roots_without_git: Vec<PathBuf>,
}

fn lacks(path: &Path, permission: u32) -> bool {
    !path.metadata().is_ok_and(|file| file.permissions().mode() & permission == permission)
}

fn tracked_files(root: &Path) -> Option<Vec<PathBuf>> {
    checkout::repository_root(root)?;
    let output = Command::new("git")
        .args(["-c", "core.fsmonitor=false", "ls-files", "--recurse-submodules", "-z"])
        .current_dir(root)
        .stdin(Stdio::null())
        .output()
        .ok()
        .filter(|output| output.status.success())?;
    Some(
        output
            .stdout
            .split(|byte| *byte == 0)
            .map(|name| root.join(OsStr::from_bytes(name)))
            .collect(),
    )
}

impl Project {
    fn read() -> Project {
        let playbooks = lock(&PLAYBOOKS).clone();
        let directories = playbooks.iter().filter_map(|path| path.parent());
        let mut roots: BTreeSet<PathBuf> = directories
            .map(|directory| checkout::repository_root(directory).unwrap_or(directory).to_owned())
            .collect();
        roots.insert(checkout::root());
        let (mut tracked, mut roots_without_git) = (HashSet::new(), Vec::new());
        for root in &roots {
            match tracked_files(root) {
                Some(files) => tracked.extend(files),
                None => roots_without_git.push(root.clone()),
            }
        }
        Project { playbooks, roots, tracked, roots_without_git }
    }

    /// Returns true if a file or a directory below `top` keeps some user out. The directories that lead to
    /// the project say nothing about one file.
    fn is_private(&self, path: &Path, top: Option<&Path>) -> bool {
        let is_shared =
            |above: &Path| Some(above) == top || self.roots.iter().any(|it| it.starts_with(above));
        let mut directories = path.ancestors().skip(1).take_while(|above| !is_shared(above));
        lacks(path, EVERYONE_READS) || directories.any(|above| lacks(above, EVERYONE_SEARCHES))
    }

    /// Returns true for a file that git tracks. Git knows nothing about installed roles and collections, or a
    /// project without a repository. All their files count, unless one is more private than the others.
    fn contains(&self, path: &Path) -> bool {
        if self.tracked.contains(path) || self.playbooks.contains(path) {
            return true;
        }
        let is_like =
            |other: &Path, top| !self.is_private(path, top) || lacks(other, EVERYONE_READS);
        let mut packages =
            path.ancestors().skip(1).take_while(|above| !self.roots.contains(*above));
        let is_installed = packages.any(|package| {
            let mut markers = PACKAGE_MARKERS.iter().map(|marker| package.join(marker));
            markers.any(|it| {
                it.is_file() && !self.tracked.contains(&it) && is_like(&it, Some(package))
            })
        });
        is_installed
            || self.roots_without_git.iter().any(|root| path.starts_with(root))
                && self.playbooks.iter().any(|playbook| is_like(playbook, None))
    }
}

/// Returns a path as another controller would spell it.
fn label_of(path: &Path) -> String {
    let home = std::env::home_dir().unwrap_or_default();
    let in_home = path.strip_prefix(home).ok().filter(|_| path.is_absolute());
    in_home.map_or_else(|| path.display().to_string(), |rest| format!("~/{}", rest.display()))
}

/// Returns the variables of a YAML or JSON file.
fn variables_in(path: &Path, text: &str) -> Option<Value> {
    let documents = yaml::parse(&Source::new(path, text)).ok()?;
    documents.nodes.first().filter(|node| node.as_map().is_some()).map(yaml::Node::raw_value)
}

/// Returns the `NAME=VALUE` pairs of an environment file, an INI file or an inventory.
fn settings_in(text: &str) -> impl Iterator<Item = (&str, &str)> {
    let words = text.split_whitespace().filter_map(|word| word.split_once('='));
    let pairs = text.lines().filter_map(|line| line.split_once('=')).chain(words);
    pairs.filter_map(|(name, value)| {
        Some((name.split_whitespace().next_back()?, value.trim().trim_matches(['"', '\''])))
    })
}

pub(super) fn read_text(path: &Path) -> Option<String> {
    path.metadata().ok().filter(|file| file.len() <= MAX_TEXT_BYTES as u64)?;
    Some(String::from_utf8_lossy(&std::fs::read(path).ok()?).into_owned())
}

pub(super) fn add_texts(texts: &mut Texts, includes_copy: &dyn Fn(&str, &str) -> bool) {
    let (project, evaluated) = (Project::read(), inputs::evaluated_files());
    for path in inputs::recorded_digests().into_keys() {
        let Ok(resolved) = path.canonicalize() else { continue };
        if project.contains(&resolved) {
            texts.repository.push(resolved);
            continue;
        }
        let (label, is_copy) = (label_of(&path), !evaluated.contains(&resolved));
        let Some(text) =
            read_text(&resolved).filter(|text| !is_copy || includes_copy(&label, text))
        else {
            continue;
        };
        let file = OutsideValue {
            label,
            names: path.file_name().unwrap_or_default().to_string_lossy().into_owned(),
            text: String::new(),
            is_private: project.is_private(&resolved, None),
            is_document: false,
        };
        let variables = variables_in(&path, &text);
        texts.outside.insert(OutsideValue {
            text: text.clone(),
            is_document: variables.is_some(),
            ..file.clone()
        });
        match variables {
            Some(variables) => texts.add_members(&file, &variables),
            None => settings_in(&text).for_each(|(name, value)| {
                texts.add_members(&file, &Value::map([(name, Value::str(value))]));
            }),
        }
    }
}
