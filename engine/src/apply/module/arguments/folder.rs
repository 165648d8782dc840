//! Lists a folder of the controller for the hosts that get it.

use super::content::Uploads;
use crate::error::{Diagnostic, Result};
use crate::source::unreadable;
use modules::protocol::listing::{Listed, ListedKind, Listing, ListingBuilder};
use modules::value::Value;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// How many files and folders a copied folder may hold.
const MOST: usize = 1_000_000;
/// How many bytes their names and digests may take: they travel in one message.
const MOST_BYTES: usize = 120 << 20;

/// Goes through a folder.
struct Walk<'a, 'b> {
    uploads: &'a mut Uploads<'b>,
    root: &'a Path,
    follow: bool,
    /// The folders around the current one: a link to one of them leads into a circle.
    above: Vec<PathBuf>,
    listing: ListingBuilder,
}

/// Lists what is in a folder, beneath `prefix`. Links are followed or kept as links. A link that leads nowhere or into a circle is always
/// kept.
pub(super) fn listing(uploads: &mut Uploads<'_>, folder: &Path, prefix: &Path, follow: bool) -> Result<Listing> {
    let mut walk = Walk { uploads, root: folder, follow, above: Vec::new(), listing: ListingBuilder::default() };
    walk.folder(folder, prefix)?;
    Ok(walk.listing.finish())
}

/// Makes the files below a folder available to hosts, and returns them as the list of `path` and `blob` (content hash) that `assemble`
/// takes.
pub(super) fn fragments(uploads: &mut Uploads<'_>, folder: &Path) -> Result<Value> {
    let listing = listing(uploads, folder, Path::new(""), true)?;
    let file = |listed: Listed<'_>| match listed.kind {
        ListedKind::File { hash, .. } => Some(Value::map([("path", listed.path.display().to_string().into()), ("blob", Value::str(hash))])),
        _ => None,
    };
    Ok(Value::list(listing.entries().flatten().filter_map(file)))
}

impl Walk<'_, '_> {
    /// Adds a folder and everything in it to the listing under the path `beneath`, files first.
    fn folder(&mut self, folder: &Path, beneath: &Path) -> Result<()> {
        let unread = |e: std::io::Error| unreadable(folder, &e);
        if !beneath.as_os_str().is_empty() {
            let mode = std::fs::metadata(folder).map_err(unread)?.permissions().mode() & 0o7777;
            self.add(&Listed { path: beneath.into(), mode, kind: ListedKind::Directory })?;
        }
        self.above.push(folder.canonicalize().map_err(unread)?);
        let mut all = Vec::new();
        for entry in std::fs::read_dir(folder).map_err(unread)?.flatten() {
            let (path, kind) = (entry.path(), entry.file_type().map_err(unread)?);
            let is_folder = if kind.is_symlink() { path.is_dir() } else { kind.is_dir() };
            all.push((is_folder, path, kind.is_symlink()));
        }
        // As in Ansible, files come before folders.
        all.sort();
        for (is_folder, path, is_link) in all {
            let inner = beneath.join(path.file_name().unwrap_or_default());
            if is_link && let Some(target) = self.kept_link(&path) {
                self.add(&Listed { path: inner, mode: 0o777, kind: ListedKind::Link(target) })?;
                continue;
            }
            if is_folder {
                self.folder(&path, &inner)?;
                continue;
            }
            let found = std::fs::metadata(&path).map_err(|e| unreadable(&path, &e))?;
            if !found.is_file() {
                let error = Diagnostic::input(format!("cannot copy `{}`: it is neither a file nor a folder", path.display()));
                return Err(Box::new(error));
            }
            let (hash, size) = self.uploads.sized(&path, found.len())?;
            self.add(&Listed { path: inner, mode: found.permissions().mode() & 0o7777, kind: ListedKind::File { hash: &hash, size } })?;
        }
        self.above.pop();
        Ok(())
    }

    /// Returns a symbolic link's target if it is to be copied as a link: links are not followed, or this one dangles or forms a cycle.
    fn kept_link(&self, path: &Path) -> Option<PathBuf> {
        let target = std::fs::read_link(path).ok()?;
        let is_kept = !self.follow || path.canonicalize().is_ok_and(|real| self.above.contains(&real)) || !path.exists();
        is_kept.then_some(target)
    }

    /// Adds an entry to the listing, and fails if that exceeds `MOST` entries or `MOST_BYTES`.
    fn add(&mut self, listed: &Listed<'_>) -> Result<()> {
        self.listing.add(listed);
        let (count, bytes) = self.listing.size();
        if count <= MOST && bytes <= MOST_BYTES {
            return Ok(());
        }
        let error = Diagnostic::input(format!("the folder `{}` holds too much to be copied file by file", self.root.display()));
        let most = format!("at most {MOST} files and folders, whose names and digests take no more than {} MiB", MOST_BYTES >> 20);
        Err(Box::new(error.note(most).hint("pack it and use `unarchive`, or use `synchronize`")))
    }
}
