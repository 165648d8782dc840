//! Keeps the orphans that a kept file refers to, such as the certificate of a site whose
//! configuration was edited. Its service would no longer start without them.

use super::compare;
use super::model::{Deployment, RemovalPolicy};
use super::named_paths::PathScanner;
use super::orphan::{Orphan, Retention};
use super::scope::RunScope;
use crate::Host;
use crate::overlay::{Node, NodeKind, OverlayEntry};
use protocol::kind::Kind;
use protocol::listing::{ListingBuilder, ListingEntry, ListingEntryKind};
use protocol::model::resource::ResourceId;
use std::collections::HashSet;
use std::path::{Path, PathBuf};

/// A larger file is not a configuration file.
const MAX_FILE_BYTES: u64 = 1 << 20;

/// Gives a retention to each orphan that is named by a declared file or part, or by a kept orphan
/// other than the `unread_files`.
pub(super) fn keep_referenced(
    host: &mut Host,
    deployment: &Deployment,
    scope: &RunScope,
    unread_files: &HashSet<ResourceId>,
    orphans: &mut [Orphan],
) {
    let removable = orphans.iter().enumerate();
    let removable =
        removable.filter(|(_, orphan)| orphan.retention.is_none() && orphan.id.is_path());
    // A text may have the path as written or as resolved.
    let scanner = PathScanner::new(removable.flat_map(|(index, orphan)| {
        [(orphan.change_name.as_str(), index), (orphan.id.name.as_str(), index)]
    }));
    if scanner.is_empty() {
        return;
    }
    for task in deployment.declared_tasks() {
        let retention =
            Retention::temporary(format!("a file of the task `{}` refers to it", task.name));
        let mut keep_named = |path: &Path, text: &str| {
            for index in scanner.named_in(text, path) {
                orphans[index].retention = Some(retention.clone());
            }
        };
        let mut files = Vec::new();
        for claim in &task.claims {
            let Some(entry) = deployment.resources.get(&claim.id) else { continue };
            if claim.id.part.is_some() {
                // A crontab has no path, so only absolute paths count in it.
                let file = claim.id.whole().path().unwrap_or_default();
                let text = entry.content.as_ref().and_then(|content| content.text.as_ref());
                text.into_iter().filter(|_| !entry.absent).for_each(|text| keep_named(&file, text));
            } else if claim.managed_properties.content && entry.kind() == Kind::File {
                files.extend(claim.id.path());
            }
        }
        read_declared(host, scope, files.into_iter(), keep_named);
    }
    // A file that is kept because of a reference keeps the paths that it names in turn.
    let mut unread: Vec<usize> =
        (0..orphans.len()).filter(|at| !unread_files.contains(&orphans[*at].id)).collect();
    while let Some(index) = unread.pop() {
        let orphan = &orphans[index];
        let Some((path, text)) = orphan.id.path().zip(kept_text(host, orphan)) else { continue };
        // Once that file is settled, the ledger forgets it, and the next prune could not tell.
        let is_permanent = orphan.retention.as_ref().is_some_and(|kept| kept.is_permanent);
        let reason = format!("{} is kept and refers to it", orphan.label);
        for other in scanner.named_in(&text, &path) {
            if orphans[other].retention.is_none() {
                orphans[other].retention =
                    Some(Retention { is_permanent, ..Retention::temporary(&reason) });
                unread.push(other);
            }
        }
    }
}

/// Passes the text of each file to `visit`.
///
/// A plan has only the digests of most files in a large directory. Their content is uploaded in
/// batches, and only if the run prunes: any other run merely lists its orphans.
fn read_declared(
    host: &mut Host,
    scope: &RunScope,
    paths: impl Iterator<Item = PathBuf>,
    mut visit: impl FnMut(&Path, &str),
) {
    let mut read = |host: &mut Host, path: &Path| {
        if let Some(text) = read_text(host, path) {
            visit(path, &text);
        }
    };
    host.with_traversal_cache(|host| {
        let mut uploads = ListingBuilder::default();
        for path in paths {
            match host.overlay.lookup(&path) {
                OverlayEntry::Present(Node {
                    kind: NodeKind::Sent { hash, size }, mode, ..
                }) => {
                    if scope.is_pruning {
                        let kind = ListingEntryKind::File { hash, size: *size };
                        uploads.add(&ListingEntry { path, mode: *mode, kind });
                    }
                }
                _ => read(host, &path),
            }
        }
        let uploads = uploads.finish();
        let mut entries = uploads.entries();
        while let (bytes_left, Some(Ok(entry))) = (entries.bytes_left(), entries.next()) {
            host.announce_listing(&uploads, bytes_left);
            read(host, &entry.path);
        }
    });
}

/// Returns the text that a file has, or in a plan will have.
fn read_text(host: &mut Host, path: &Path) -> Option<String> {
    let resolved = host.files().resolve_recording_links(path, true, &mut Vec::new()).ok()?;
    if compare::stat(host, &resolved).ok()??.size > MAX_FILE_BYTES {
        return None;
    }
    Some(String::from_utf8_lossy(&host.files().read_if_exists(&resolved).ok()??).into_owned())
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
