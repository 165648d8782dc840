//! Lists a controller directory for upload to hosts.

use super::content::Uploads;
use language::diagnostic::{Diagnostic, Result};
use language::files::unreadable;
use protocol::listing::{Listed, ListedKind, Listing, ListingBuilder};
use protocol::value::Value;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// The maximum number of files and directories in a copied directory.
const MAX_ENTRIES: usize = 1_000_000;
/// The maximum total size of their names and digests, which are sent in a single message.
const MAX_LISTING_BYTES: usize = 120 << 20;

/// The state of a recursive directory walk.
struct Walk<'a, 'b> {
    uploads: &'a mut Uploads<'b>,
    root: &'a Path,
    follow: bool,
    /// The ancestors of the current directory. A symlink to one of them forms a cycle.
    above: Vec<PathBuf>,
    listing: ListingBuilder,
}

/// Lists a directory's contents under `prefix`. Symlinks are followed if `follow` is true, and
/// otherwise kept as links. Dangling and cyclic links are always kept.
pub(super) fn listing(
    uploads: &mut Uploads<'_>,
    folder: &Path,
    prefix: &Path,
    follow: bool,
) -> Result<Listing> {
    let mut walk = Walk {
        uploads,
        root: folder,
        follow,
        above: Vec::new(),
        listing: ListingBuilder::default(),
    };
    walk.add_directory(folder, prefix)?;
    Ok(walk.listing.finish())
}

/// Makes the files under a directory available to hosts, and returns them as the list of `path` and
/// `blob` (content hash) that `assemble` expects.
pub(super) fn fragments(uploads: &mut Uploads<'_>, folder: &Path) -> Result<Value> {
    let listing = listing(uploads, folder, Path::new(""), true)?;
    let file = |listed: Listed<'_>| match listed.kind {
        ListedKind::File { hash, .. } => Some(Value::map([
            ("path", listed.path.display().to_string().into()),
            ("blob", Value::str(hash)),
        ])),
        _ => None,
    };
    Ok(Value::list(listing.entries().flatten().filter_map(file)))
}

impl Walk<'_, '_> {
    /// Adds a directory and its contents to the listing under the path `prefix`, files first.
    fn add_directory(&mut self, folder: &Path, prefix: &Path) -> Result<()> {
        let unread = |e: std::io::Error| unreadable(folder, &e);
        if !prefix.as_os_str().is_empty() {
            let mode = std::fs::metadata(folder).map_err(unread)?.permissions().mode() & 0o7777;
            self.add(&Listed { path: prefix.into(), mode, kind: ListedKind::Directory })?;
        }
        self.above.push(folder.canonicalize().map_err(unread)?);
        let mut all = Vec::new();
        for entry in std::fs::read_dir(folder).map_err(unread)?.flatten() {
            let (path, kind) = (entry.path(), entry.file_type().map_err(unread)?);
            let is_folder = if kind.is_symlink() { path.is_dir() } else { kind.is_dir() };
            all.push((is_folder, path, kind.is_symlink()));
        }
        // As in Ansible, files come before directories.
        all.sort();
        for (is_folder, path, is_link) in all {
            let inner = prefix.join(path.file_name().unwrap_or_default());
            if is_link && let Some(target) = self.preserved_link_target(&path) {
                self.add(&Listed { path: inner, mode: 0o777, kind: ListedKind::Link(target) })?;
                continue;
            }
            if is_folder {
                self.add_directory(&path, &inner)?;
                continue;
            }
            let found = std::fs::metadata(&path).map_err(|e| unreadable(&path, &e))?;
            if !found.is_file() {
                let error = Diagnostic::input(format!(
                    "cannot copy `{}`: it is neither a file nor a folder",
                    path.display()
                ));
                return Err(Box::new(error));
            }
            let (hash, size) = self.uploads.file_with_size(&path, found.len())?;
            self.add(&Listed {
                path: inner,
                mode: found.permissions().mode() & 0o7777,
                kind: ListedKind::File { hash: &hash, size },
            })?;
        }
        self.above.pop();
        Ok(())
    }

    /// Returns a symbolic link's target if it is to be copied as a link: links are not followed, or
    /// this one dangles or forms a cycle.
    fn preserved_link_target(&self, path: &Path) -> Option<PathBuf> {
        let target = std::fs::read_link(path).ok()?;
        let is_kept = !self.follow
            || path.canonicalize().is_ok_and(|canonical| self.above.contains(&canonical))
            || !path.exists();
        is_kept.then_some(target)
    }

    /// Adds an entry to the listing, and fails if that exceeds `MAX_ENTRIES` entries or
    /// `MAX_LISTING_BYTES`.
    fn add(&mut self, listed: &Listed<'_>) -> Result<()> {
        self.listing.add(listed);
        let (count, bytes) = self.listing.size();
        if count <= MAX_ENTRIES && bytes <= MAX_LISTING_BYTES {
            return Ok(());
        }
        let error = Diagnostic::input(format!(
            "the directory `{}` is too large to copy file by file",
            self.root.display()
        ));
        let limit_hint = format!(
            "at most {MAX_ENTRIES} files and folders, whose names and digests take no more than {} MiB",
            MAX_LISTING_BYTES >> 20
        );
        Err(Box::new(
            error.note(limit_hint).hint("archive it and use `unarchive`, or use `synchronize`"),
        ))
    }
}
