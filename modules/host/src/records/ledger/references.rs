//! Keeps the orphans that a kept file refers to, such as the certificate of a site whose
//! configuration was edited. Its service would no longer start without them.

use super::compare;
use super::model::{Deployment, RemovalPolicy};
use super::prune::{Orphan, Retention};
use super::source::RunScope;
use crate::Host;
use crate::overlay::{Node, NodeKind, OverlayEntry};
use protocol::listing::{ListingBuilder, ListingEntry, ListingEntryKind};
use protocol::model::kind::Kind;
use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};

/// A larger file is not a configuration file.
const MAX_FILE_BYTES: u64 = 1 << 20;

/// The orphans that a reference would keep.
#[derive(Default)]
struct Candidates {
    /// The index of each orphan, by its path as written and as resolved.
    by_path: HashMap<String, usize>,
    /// The last components of those paths, which rule out most words cheaply.
    file_names: HashSet<String>,
}

impl Candidates {
    fn new(orphans: &[Orphan]) -> Candidates {
        let mut candidates = Candidates::default();
        for (index, orphan) in orphans.iter().enumerate() {
            if orphan.retention.is_none()
                && orphan.id.is_path()
                && orphan.entry.kind() != Kind::Directory
            {
                for path in [&orphan.change_name, &orphan.id.name] {
                    candidates.by_path.insert(path.clone(), index);
                    candidates.file_names.insert(last_component(path).to_owned());
                }
            }
        }
        candidates
    }

    /// Returns the candidates that the file at `path` names outside comments.
    fn referenced_by(&self, path: &Path, text: &str) -> impl Iterator<Item = usize> {
        text.lines()
            .filter(|line| !line.trim_start().starts_with('#'))
            .flat_map(|line| line.split(|c: char| c.is_whitespace() || "\"';,=<>()".contains(c)))
            .filter(|word| {
                word.contains(['/', '.']) && self.file_names.contains(last_component(word))
            })
            // A relative path may start at any directory above the file, as nginx's do.
            .filter_map(move |word| {
                path.ancestors()
                    .skip(1)
                    .find_map(|directory| self.by_path.get(directory.join(word).to_str()?).copied())
            })
    }
}

fn last_component(path: &str) -> &str {
    path.rsplit_once('/').map_or(path, |(_, name)| name)
}

pub(super) fn keep_referenced(
    host: &mut Host,
    deployment: &Deployment,
    scope: &RunScope,
    orphans: &mut [Orphan],
) {
    let candidates = Candidates::new(orphans);
    if candidates.by_path.is_empty() {
        return;
    }
    let mut retentions = HashMap::new();
    for (index, orphan) in orphans.iter().enumerate() {
        let Some((path, text)) = orphan.id.path().zip(kept_text(host, orphan)) else { continue };
        // The ledger forgets a file that it keeps for good, so the next prune could not tell.
        let is_permanent = orphan.retention.as_ref().is_some_and(|kept| kept.is_permanent);
        let retention = Retention {
            reason: format!("{} is kept and refers to it", orphan.label),
            is_permanent,
        };
        retentions.extend(
            candidates
                .referenced_by(&path, &text)
                .filter(|other| *other != index)
                .map(|other| (other, retention.clone())),
        );
    }
    for task in deployment.declared_tasks() {
        let files = task.claims.iter().filter(|claim| {
            claim.managed_properties.content
                && deployment
                    .resources
                    .get(&claim.id)
                    .is_some_and(|entry| entry.kind() == Kind::File)
        });
        let retention =
            Retention::temporary(format!("a file of the task `{}` refers to it", task.name));
        read_declared(host, scope, files.filter_map(|claim| claim.id.path()), |path, text| {
            let referenced = candidates.referenced_by(path, text);
            retentions.extend(referenced.map(|other| (other, retention.clone())));
        });
    }
    for (index, retention) in retentions {
        orphans[index].retention = Some(retention);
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
