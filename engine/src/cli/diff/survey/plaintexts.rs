//! Finds what one revision has in plain text although the other has it encrypted. No password is
//! available, so files and values are matched by their names.

mod masking;
mod version;

use super::{Revision, layout};
use crate::cli::diff::workspace::{BASE, HEAD};
use serde::{Deserialize, Serialize};
use std::cell::LazyCell;
use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};
use version::{Leaf, Version};

/// A file with secrets in plain text.
#[derive(Serialize, Deserialize)]
pub(in crate::cli::diff) struct Plaintext {
    /// The revision that has the plain text.
    pub(in crate::cli::diff) side: usize,
    pub(in crate::cli::diff) path: PathBuf,
    /// The name and line of each secret. Empty if the whole file is secret.
    pub(in crate::cli::diff) values: Vec<(String, u32)>,
    /// The content to evaluate instead, in which the secrets are encrypted with no known password.
    pub(in crate::cli::diff) masked: String,
}

/// The changed files of one revision.
type Versions<'a> = BTreeMap<&'a Path, Version>;

pub(super) fn find(revisions: &[Revision; 2], changed: &[PathBuf]) -> Vec<Plaintext> {
    let versions = revisions.each_ref().map(|revision| {
        let read = |path: &PathBuf| Version::read(&revision.root, path);
        let all = changed.iter().filter_map(|path| Some((path.as_path(), read(path)?)));
        all.collect::<Versions<'_>>()
    });
    let direction = |side: usize| Direction {
        side,
        plain: &versions[side],
        encrypted: &versions[HEAD - side],
        encrypted_revision: &revisions[HEAD - side],
    };
    [BASE, HEAD].into_iter().flat_map(|side| direction(side).find()).collect()
}

/// The search for the secrets of one revision in the other.
struct Direction<'a> {
    /// The revision that is searched.
    side: usize,
    plain: &'a Versions<'a>,
    encrypted: &'a Versions<'a>,
    encrypted_revision: &'a Revision,
}

impl Direction<'_> {
    fn find(&self) -> Vec<Plaintext> {
        let (lost_files, lost_values) = (self.lost_files(), self.lost_values());
        let has_changed_vault = self.encrypted.values().any(|version| version.is_opaque);
        if lost_files.is_empty() && lost_values.is_empty() && !has_changed_vault {
            return Vec::new();
        }
        let undefined = LazyCell::new(|| undefined_variables(self.encrypted_revision));
        // While a vault remains, an undefined variable may just be optional. That doubt must not fail
        // a check, but it is enough to hide an old value.
        let is_from_vault = |name: &str| {
            let is_likely =
                !lost_files.is_empty() || self.side == BASE || name.starts_with("vault_");
            has_changed_vault && is_likely && undefined.contains(name)
        };
        let known: HashSet<_> = leaves(self.encrypted).map(Leaf::identity).collect();
        let mut found = Vec::new();
        for (path, version) in self.plain.iter().filter(|(_, version)| !version.is_opaque) {
            let other = self.encrypted.get(path);
            let is_from_lost_file = version.is_plain()
                && match other {
                    Some(other) => other.is_encrypted() || version.may_hide_decrypted_value(other),
                    None => lost_files.iter().any(|lost| may_be_renamed(lost, path)),
                };
            let is_secret = |leaf: &&Leaf| {
                let same_key =
                    || other.iter().flat_map(|it| &it.leaves).filter(|it| it.keys == leaf.keys);
                leaf.is_literal()
                    && !known.contains(&leaf.identity())
                    && (lost_values.iter().any(|keys| leaf.keys.starts_with(keys))
                        || leaf.variable().is_some_and(is_from_vault)
                        || has_changed_vault
                            && same_key().filter_map(Leaf::reference).any(is_from_vault))
            };
            let secrets: Vec<&Leaf> = version.leaves.iter().filter(is_secret).collect();
            // The other values of a new file may come from the same vault.
            let is_whole = is_from_lost_file
                || !secrets.is_empty() && other.is_none() && !lost_files.is_empty();
            let (values, masked) = if is_whole {
                (Vec::new(), masking::WHOLE_FILE.to_owned())
            } else if secrets.is_empty() {
                continue;
            } else {
                let describe = |leaf: &&Leaf| (leaf.keys.join("."), leaf.node.place().line);
                (secrets.iter().map(describe).collect(), masking::mask(path, version, &secrets))
            };
            found.push(Plaintext { side: self.side, path: path.to_path_buf(), values, masked });
        }
        found
    }

    /// Returns the encrypted files that the searched revision lacks, unless they were only moved.
    fn lost_files(&self) -> Vec<&Path> {
        let is_lost = |(path, version): &(&&Path, &Version)| {
            let is_successor = |(new_path, new): (&&Path, &Version)| {
                new.is_encrypted()
                    && !self.encrypted.contains_key(new_path)
                    && (new.text == version.text || may_be_renamed(path, new_path))
            };
            version.is_encrypted()
                && !self.plain.contains_key(**path)
                && !self.plain.iter().any(is_successor)
        };
        self.encrypted.iter().filter(is_lost).map(|(path, _)| *path).collect()
    }

    /// Returns the keys that have fewer encrypted values in the searched revision, unless those were
    /// only moved.
    fn lost_values(&self) -> HashSet<&[String]> {
        let kept: HashSet<_> = leaves(self.plain).filter_map(Leaf::ciphertext).collect();
        let mut lost = HashSet::new();
        for (path, version) in self.encrypted {
            let mut balance: BTreeMap<&[String], isize> = BTreeMap::new();
            for (version, step) in [(Some(version), 1), (self.plain.get(path), -1)] {
                let leaves = version.into_iter().flat_map(|version| &version.leaves);
                for leaf in leaves.filter(|leaf| leaf.ciphertext().is_some()) {
                    *balance.entry(&leaf.keys).or_default() += step;
                }
            }
            let is_lost = |leaf: &&Leaf| {
                leaf.ciphertext().is_some_and(|text| !kept.contains(text))
                    && !leaf.keys.is_empty()
                    && balance[&leaf.keys[..]] > 0
            };
            lost.extend(version.leaves.iter().filter(is_lost).map(|leaf| &leaf.keys[..]));
        }
        lost
    }
}

fn leaves<'a>(versions: &'a Versions<'a>) -> impl Iterator<Item = &'a Leaf> {
    versions.values().flat_map(|version| &version.leaves)
}

/// Returns true if two paths differ only in their directory, their stem or their extensions.
fn may_be_renamed(old: &Path, new: &Path) -> bool {
    fn stem(path: &Path) -> Option<&str> {
        path.file_name()?.to_str()?.trim_start_matches('.').split('.').next()
    }
    if old.parent() == new.parent() {
        return old.extension() == new.extension() || stem(old) == stem(new);
    }
    // A role has several unrelated files that are named `main`.
    old.file_name() == new.file_name()
        && (stem(old) != Some("main")
            || layout::parent(old).file_name() == layout::parent(new).file_name())
}

/// Returns the words in a revision's templates that none of its readable files defines.
fn undefined_variables(revision: &Revision) -> HashSet<String> {
    let is_separator = |c: char| !c.is_alphanumeric() && c != '_';
    let (mut used, mut defined) = (HashSet::new(), HashSet::new());
    let files = revision.files.iter().filter(|path| !layout::is_auxiliary(path));
    for (path, text) in files.filter_map(|path| Some((path, revision.read(path)?))) {
        let expressions =
            text.split("{{").skip(1).filter_map(|rest| Some(rest.split_once("}}")?.0));
        used.extend(expressions.flat_map(|text| text.split(is_separator)).map(str::to_owned));
        // A template may have a setting with the name of the variable that fills it.
        if layout::is_yaml(path) {
            let keys = text.lines().filter_map(|line| line.split_once(':'));
            let keys = keys.filter(|(key, value)| !value.contains(key.trim()));
            defined.extend(keys.map(|(key, _)| key.trim().to_owned()));
        }
    }
    used.retain(|name| !defined.contains(name));
    used
}
