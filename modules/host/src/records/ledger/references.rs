//! Keeps the orphans that a kept file refers to, such as the certificate of a site whose
//! configuration was edited. Its service would no longer start without them.

use super::compare;
use super::model::RemovalPolicy;
use super::prune::{Orphan, Retention};
use crate::Host;
use protocol::model::kind::Kind;
use std::collections::HashMap;

/// A larger file is not a configuration file.
const MAX_FILE_BYTES: u64 = 1 << 20;

pub(super) fn keep_referenced(host: &mut Host, orphans: &mut [Orphan]) {
    let is_candidate = |orphan: &Orphan| {
        orphan.retention.is_none() && orphan.id.is_path() && orphan.entry.kind() != Kind::Directory
    };
    if !orphans.iter().any(is_candidate) {
        return;
    }
    let mut referrers: HashMap<String, usize> = HashMap::new();
    for (index, orphan) in orphans.iter().enumerate() {
        let Some(text) = kept_text(host, orphan) else { continue };
        let words = text.split(|c: char| c.is_whitespace() || "\"';,=<>()".contains(c));
        let Some(path) = orphan.id.path() else { continue };
        // A relative path may start at any directory above the file, as nginx's do.
        for word in words.filter(|word| word.contains(['/', '.'])) {
            referrers.extend(
                path.ancestors()
                    .skip(1)
                    .map(|directory| (directory.join(word).display().to_string(), index)),
            );
        }
    }
    for index in 0..orphans.len() {
        let orphan = &orphans[index];
        let referrer =
            referrers.get(&orphan.change_name).or_else(|| referrers.get(&orphan.id.name));
        if let Some(&referrer) =
            referrer.filter(|referrer| **referrer != index && is_candidate(orphan))
        {
            let Orphan { label, retention, .. } = &orphans[referrer];
            let reason = format!("{label} is kept and refers to it");
            // The ledger forgets a file that it keeps for good, so the next prune could not tell.
            let is_permanent = retention.as_ref().is_some_and(|kept| kept.is_permanent);
            orphans[index].retention = Some(Retention { reason, is_permanent });
        }
    }
}

/// Returns the text of a file that the project wrote and that prune keeps. The removal of a file
/// that cannot be read reports that itself.
fn kept_text(host: &mut Host, orphan: &Orphan) -> Option<String> {
    let entry = &orphan.entry;
    let path = orphan
        .id
        .path()
        .filter(|_| entry.kind() == Kind::File && entry.removal == RemovalPolicy::IfUnchanged)?;
    if std::fs::metadata(&path).ok()?.len() > MAX_FILE_BYTES {
        return None;
    }
    let found = compare::stat(host, &path).ok()??;
    let mut contents = entry.content.iter().chain(&entry.restored_contents);
    if orphan.retention.is_none()
        && contents
            .any(|content| compare::has_content(host, &path, &found, content).unwrap_or(false))
    {
        return None;
    }
    Some(String::from_utf8_lossy(&host.files().read_if_exists(&path).ok()??).into_owned())
}
