//! Keeps the orphans that something kept needs, such as the certificate of a site whose configuration
//! was edited, the account of a program, or the SSH rule of a firewall.

use super::compare;
use super::dependencies::{service_account_of, with_dependencies};
use super::model::{Deployment, RemovalPolicy};
use super::named_paths::PathScanner;
use super::orphan::{Orphan, Retention};
use super::removal_check::check_orphan;
use super::scope::RunScope;
use super::service_removal::ssh_rules_of;
use crate::Host;
use crate::overlay::{Node, NodeKind, OverlayEntry};
use crate::state_files::chains::StartedNodes;
use protocol::kind::Kind;
use protocol::listing::{ListingBuilder, ListingEntry, ListingEntryKind};
use protocol::model::resource::ResourceId;
use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};

/// A larger file is not a configuration file.
const MAX_FILE_BYTES: u64 = 1 << 20;

/// Gives a retention to each orphan that a declared file or part names, or that a kept orphan needs.
/// The `unread_files` need nothing.
pub(super) fn keep_needed(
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
    for task in deployment.declared_tasks().filter(|_| !scanner.is_empty()) {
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
    let removable_users: HashMap<String, usize> = (0..orphans.len())
        .filter(|index| orphans[*index].retention.is_none())
        .filter_map(|index| Some((orphans[index].user()?.to_owned(), index)))
        .collect();
    let account_of = |host: &mut Host, orphan: &Orphan| {
        let path = orphan.id.path().filter(|_| {
            !removable_users.is_empty()
                && orphan.entry.kind() == Kind::File
                && orphan.entry.account.is_none()
        })?;
        removable_users.get(&service_account_of(host, &path)?).copied()
    };
    // A root has no reason here, because its own removal reports why it is kept.
    let mut roots = Vec::new();
    for (index, orphan) in
        orphans.iter().enumerate().filter(|(_, it)| !unread_files.contains(&it.id))
    {
        let is_kept = orphan.retention.is_some()
            || !scanner.is_empty() && is_edited_text(host, orphan)
            || account_of(host, orphan).is_some() && is_kept_file(host, orphan);
        roots.extend(is_kept.then_some((index, None)));
    }
    let kept = with_dependencies(roots, |index, inherited: &Option<Retention>| {
        let orphan = &orphans[*index];
        // Once that file is settled, the ledger forgets it, and the next prune could not tell.
        let is_permanent =
            inherited.as_ref().or(orphan.retention.as_ref()).is_some_and(|it| it.is_permanent);
        let reason = |text: String| Some(Retention { is_permanent, ..Retention::temporary(text) });
        let text = orphan
            .id
            .path()
            .filter(|_| !scanner.is_empty() && is_small_text(orphan))
            .and_then(|path| Some((read_text(host, &path)?, path)));
        let named = text.iter().flat_map(|(text, path)| scanner.named_in(text, path));
        let mut needs: Vec<_> = named
            .map(|other| (other, reason(format!("{} is kept and refers to it", orphan.label))))
            .collect();
        let temporary = |text: String| Some(Retention::temporary(text));
        needs.extend(
            account_of(host, orphan)
                .map(|user| (user, temporary(format!("it owns {}, which is kept", orphan.label)))),
        );
        let rules = ssh_rules_of(orphan, orphans).into_iter();
        needs.extend(rules.map(|rule| {
            (rule, temporary("the firewall stays enabled, and SSH needs this rule".into()))
        }));
        needs
    });
    for (index, reason) in kept {
        let retention = &mut orphans[index].retention;
        *retention = retention.take().or(reason);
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

/// Returns true for a file that the project wrote, and that may be a configuration file.
fn is_small_text(orphan: &Orphan) -> bool {
    let is_written =
        orphan.entry.kind() == Kind::File && orphan.entry.removal == RemovalPolicy::IfUnchanged;
    let size = || Some(std::fs::metadata(orphan.id.path()?).ok()?.len());
    is_written && size().is_some_and(|size| size <= MAX_FILE_BYTES)
}

fn is_edited_text(host: &mut Host, orphan: &Orphan) -> bool {
    is_small_text(orphan) && is_edited(host, orphan)
}

/// The removal of a file that cannot be read reports that itself.
fn is_edited(host: &mut Host, orphan: &Orphan) -> bool {
    let Some(path) = orphan.id.path() else { return false };
    let Ok(Some(found)) = compare::stat(host, &path) else { return false };
    let mut contents = orphan.entry.content.iter().chain(&orphan.entry.restored_contents);
    !contents.any(|content| compare::has_content(host, &path, &found, content).unwrap_or(false))
}

/// Returns true if the removal of a file will find a reason to keep it.
fn is_kept_file(host: &mut Host, orphan: &Orphan) -> bool {
    let has_objection = |host: &mut Host| {
        StartedNodes::read()
            .and_then(|nodes| check_orphan(host, orphan, false, &nodes))
            .is_ok_and(|it| it.is_some())
    };
    orphan.entry.removal == RemovalPolicy::IfUnchanged && is_edited(host, orphan)
        || has_objection(host)
}
