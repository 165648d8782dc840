//! Recognises secret content that the current task and this user's marked paths do not reveal.

use crate::Host;
use crate::records::ledger::model::Ledger;
use crate::records::ledger::storage;
use crate::records::secret_files::original_of_backup;
use rustix::fs::{Mode, OFlags};
use std::collections::{HashMap, HashSet};
use std::io::Read;
use std::path::Path;

/// The end of the first line of a private key in PEM, OpenSSH or OpenPGP format.
const PRIVATE_KEY_MARKERS: [&str; 2] = ["PRIVATE KEY-----", "PRIVATE KEY BLOCK-----"];
const USER_LEDGER: &str = ".local/state/engine/ledger.json";
const MAX_LEDGER_BYTES: u64 = 64 << 20;

pub(super) fn has_private_key(content: &[u8]) -> bool {
    let text = String::from_utf8_lossy(content);
    PRIVATE_KEY_MARKERS.iter().any(|marker| text.contains(marker))
}

/// Returns true if an edit removes text instead of only adding or replacing some: between two lines that
/// it keeps, there are fewer lines or fewer words than before.
pub(super) fn deletes_text(old: &[u8], new: &[u8]) -> bool {
    let (old, new) = (String::from_utf8_lossy(old), String::from_utf8_lossy(new));
    let added = unshared_text(&new, &old);
    unshared_text(&old, &new).iter().any(|(after_line, (lines, words))| {
        added.get(after_line).is_none_or(|added| added.0 < *lines || added.1 < *words)
    })
}

/// Counts the lines and words of `text` that `other` lacks, by the shared line that they follow.
fn unshared_text<'t>(text: &'t str, other: &str) -> HashMap<&'t str, (usize, usize)> {
    let shared: HashSet<&str> = other.lines().collect();
    let (mut counts, mut last_shared) = (HashMap::<_, (usize, usize)>::new(), "");
    for line in text.lines().filter(|line| !line.trim().is_empty()) {
        if shared.contains(line) {
            last_shared = line;
        } else {
            let words = line.split(|c: char| c.is_whitespace() || "=:,;\"'".contains(c));
            let count = counts.entry(last_shared).or_default();
            *count = (count.0 + 1, count.1 + words.filter(|word| !word.is_empty()).count());
        }
    }
    counts
}

/// The secret files in the ledgers that have been read.
#[derive(Default)]
pub(super) struct KnownSecrets {
    users: HashSet<u32>,
    paths: HashSet<String>,
    digests: HashSet<String>,
}

impl KnownSecrets {
    /// Returns true if a file is a copy of a secret file, or its owner's ledger marks it as secret.
    pub(super) fn contains(
        &mut self,
        host: &mut Host,
        path: &Path,
        uid: u32,
        digest: &str,
    ) -> bool {
        if self.users.insert(rustix::process::geteuid().as_raw()) {
            // If the ledger is unreadable, `holds_secret` treats every file as secret.
            storage::read_folded().iter().for_each(|ledger| self.add(ledger));
        }
        if self.users.insert(uid) {
            read_ledger_of(host, uid).iter().for_each(|ledger| self.add(ledger));
        }
        let original = original_of_backup(path);
        self.digests.contains(digest)
            || self.paths.contains(&crate::normalize_path(original.as_deref().unwrap_or(path)))
    }

    /// Remembers content that the current run has found or written.
    pub(super) fn add_digest(&mut self, digest: &str) {
        self.digests.insert(digest.to_owned());
    }

    fn add(&mut self, ledger: &Ledger) {
        self.paths.extend(ledger.secret_files());
        let entries =
            ledger.deployments.iter().flat_map(|deployment| deployment.resources.values());
        let secret = entries.filter(|entry| entry.secret);
        self.digests.extend(secret.filter_map(|entry| entry.content.as_ref()?.digest.clone()));
    }
}

/// Reads another user's ledger, if there is one. That user controls the file, so it may be a pipe
/// or endless.
fn read_ledger_of(host: &mut Host, uid: u32) -> Option<Ledger> {
    let name = host.account_lookup().user_name(uid).ok()?;
    let path = host.account_lookup().home(&name).ok()??.join(USER_LEDGER);
    let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    let file = std::fs::File::from(rustix::fs::open(&path, flags, Mode::empty()).ok()?);
    let mut bytes = Vec::new();
    file.take(MAX_LEDGER_BYTES).read_to_end(&mut bytes).ok()?;
    serde_json::from_slice(&bytes).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_edit_that_loses_text_is_a_deletion() {
        let old = "user = me\ntoken = abc\nport = 1\n";
        for (new, expected) in [
            ("", true),
            ("user = me\nport = 1\n", true),
            ("user = me\ntoken =\nport = 1\n", true),
            ("user = me\ntoken = ''\nport = 1\n", true),
            ("user = me\nport = 1\nlog = on\n", true),
            ("user = me\nport = 2 # the one that is free\n", true),
            ("user = me\ntoken = abc\nport = 2\n", false),
            ("# new\nport = 1\nuser = me\ntoken = abc\n", false),
            ("user = you\ntoken = def\nport = 2\n", false),
        ] {
            assert_eq!(deletes_text(old.as_bytes(), new.as_bytes()), expected, "{new}");
        }
    }
}
