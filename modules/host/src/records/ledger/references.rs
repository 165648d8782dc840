//! Keeps the orphans that a kept file refers to, such as the certificate of a site whose
//! configuration was edited. Its service would no longer start without them.

use super::compare;
use super::model::{Deployment, RemovalPolicy};
use super::prune::{Orphan, Retention};
use crate::Host;
use protocol::model::kind::Kind;
use std::collections::HashMap;
use std::path::Path;

/// A larger file is not a configuration file.
const MAX_FILE_BYTES: u64 = 1 << 20;

pub(super) fn keep_referenced(host: &mut Host, deployment: &Deployment, orphans: &mut [Orphan]) {
    let mut candidates: HashMap<String, usize> = HashMap::new();
    for (index, orphan) in orphans.iter().enumerate() {
        if orphan.retention.is_none()
            && orphan.id.is_path()
            && orphan.entry.kind() != Kind::Directory
        {
            candidates
                .extend([&orphan.change_name, &orphan.id.name].map(|name| (name.clone(), index)));
        }
    }
    if candidates.is_empty() {
        return;
    }
    let mut retentions = Vec::new();
    for (index, orphan) in orphans.iter().enumerate() {
        let Some((path, text)) = orphan.id.path().zip(kept_text(host, orphan)) else { continue };
        // The ledger forgets a file that it keeps for good, so the next prune could not tell.
        let is_permanent = orphan.retention.as_ref().is_some_and(|kept| kept.is_permanent);
        let retention = Retention {
            reason: format!("{} is kept and refers to it", orphan.label),
            is_permanent,
        };
        retentions.extend(
            referenced(&path, &text, &candidates)
                .filter(|other| *other != index)
                .map(|other| (other, retention.clone())),
        );
    }
    for task in deployment.declared_tasks() {
        for claim in task.claims.iter().filter(|claim| claim.managed_properties.content) {
            let is_file =
                deployment.resources.get(&claim.id).is_some_and(|entry| entry.kind() == Kind::File);
            let Some(path) = claim.id.path().filter(|_| is_file) else { continue };
            let Some(text) = read_text(host, &path) else { continue };
            let retention =
                Retention::temporary(format!("a file of the task `{}` refers to it", task.name));
            retentions.extend(
                referenced(&path, &text, &candidates).map(|other| (other, retention.clone())),
            );
        }
    }
    for (index, retention) in retentions {
        orphans[index].retention = Some(retention);
    }
}

/// Returns the candidates that the file at `path` names outside comments.
fn referenced(
    path: &Path,
    text: &str,
    candidates: &HashMap<String, usize>,
) -> impl Iterator<Item = usize> {
    text.lines()
        .filter(|line| !line.trim_start().starts_with('#'))
        .flat_map(|line| line.split(|c: char| c.is_whitespace() || "\"';,=<>()".contains(c)))
        .filter(|word| word.contains(['/', '.']))
        // A relative path may start at any directory above the file, as nginx's do.
        .filter_map(move |word| {
            path.ancestors()
                .skip(1)
                .find_map(|directory| candidates.get(directory.join(word).to_str()?).copied())
        })
}

fn read_text(host: &mut Host, path: &Path) -> Option<String> {
    if std::fs::metadata(path).is_ok_and(|stat| stat.len() > MAX_FILE_BYTES) {
        return None;
    }
    Some(String::from_utf8_lossy(&host.files().read_if_exists(path).ok()??).into_owned())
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
    read_text(host, &path)
}
