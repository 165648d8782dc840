//! Lists a controller directory for upload to hosts.

use super::content::Uploader;
use host::files::read_with_size;
use language::diagnostic::{Diagnostic, Result};
use language::files::file_read_error;
use protocol::listing::{Listing, ListingBuilder, ListingEntry, ListingEntryKind};
use protocol::value::Value;
use rustix::fs::{Mode, OFlags};
use std::fs::{File, Metadata};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// The maximum number of files and directories in a copied directory.
const MAX_ENTRIES: usize = 1_000_000;
/// The maximum total size of their names and digests, which are sent in a single message.
const MAX_LISTING_BYTES: usize = 120 << 20;

/// Hashing a file up to this size costs less than checking whether its cached hash is valid.
const MAX_SMALL_FILE_BYTES: u64 = 16 << 10;

/// The state of a recursive directory walk.
struct Walk<'a, 'b> {
    uploader: &'a mut Uploader<'b>,
    root: &'a Path,
    follow_symlinks: bool,
    /// The ancestors of the current directory. A symlink to one of them forms a cycle.
    ancestors: Vec<PathBuf>,
    listing: ListingBuilder,
}

/// Lists a directory's contents under `prefix`. Symlinks are followed if `follow_symlinks` is true,
/// and otherwise kept as links. Dangling and cyclic links are always kept.
pub(super) fn listing(
    uploader: &mut Uploader<'_>,
    directory: &Path,
    prefix: &Path,
    follow_symlinks: bool,
) -> Result<Listing> {
    let mut walk = Walk {
        uploader,
        root: directory,
        follow_symlinks,
        ancestors: Vec::new(),
        listing: ListingBuilder::default(),
    };
    walk.add_directory(directory, prefix)?;
    // The files' digests are inputs already, so this need only reveal an added file.
    language::files::pinned::record_listing(directory, format!("{:?}", walk.listing.size()));
    Ok(walk.listing.finish())
}

/// Makes the files under a directory available to hosts, and returns them as the list of `path` and
/// `blob` (content hash) that `assemble` expects.
pub(super) fn fragments(uploader: &mut Uploader<'_>, directory: &Path) -> Result<Value> {
    let listing = listing(uploader, directory, Path::new(""), true)?;
    let file = |entry: ListingEntry<'_>| match entry.kind {
        ListingEntryKind::File { hash, .. } => Some(Value::map([
            ("path", entry.path.display().to_string().into()),
            ("blob", Value::str(hash)),
        ])),
        _ => None,
    };
    Ok(Value::list(listing.entries().flatten().filter_map(file)))
}

impl Walk<'_, '_> {
    /// Adds a directory and its contents to the listing under the path `prefix`, files first.
    fn add_directory(&mut self, directory: &Path, prefix: &Path) -> Result<()> {
        let read_error = |e: std::io::Error| file_read_error(directory, &e);
        if !prefix.as_os_str().is_empty() {
            let mode =
                std::fs::metadata(directory).map_err(read_error)?.permissions().mode() & 0o7777;
            self.add(&ListingEntry {
                path: prefix.into(),
                mode,
                kind: ListingEntryKind::Directory,
            })?;
        }
        self.ancestors.push(directory.canonicalize().map_err(read_error)?);
        let mut entries = Vec::new();
        for entry in std::fs::read_dir(directory).map_err(read_error)?.flatten() {
            let kind = entry.file_type().map_err(read_error)?;
            let is_directory =
                if kind.is_symlink() { entry.path().is_dir() } else { kind.is_dir() };
            entries.push((is_directory, entry.file_name(), kind));
        }
        // As in Ansible, files come before directories.
        entries.sort_unstable_by(|a, b| (a.0, &a.1).cmp(&(b.0, &b.1)));
        let handle = File::open(directory).map_err(read_error)?;
        for (is_directory, name, kind) in entries {
            let (path, entry_path) = (directory.join(&name), prefix.join(&name));
            if kind.is_symlink()
                && let Some(target) = self.preserved_link_target(&path)
            {
                self.add(&ListingEntry {
                    path: entry_path,
                    mode: 0o777,
                    kind: ListingEntryKind::Link(target),
                })?;
                continue;
            }
            if is_directory {
                self.add_directory(&path, &entry_path)?;
                continue;
            }
            let (metadata, content) =
                match kind.is_file().then(|| examine_file(&handle, Path::new(&name))).flatten() {
                    Some(found) => found,
                    None => {
                        (std::fs::metadata(&path).map_err(|e| file_read_error(&path, &e))?, None)
                    }
                };
            if !metadata.is_file() {
                let error = Diagnostic::input(format!(
                    "cannot copy `{}`: it is neither a file nor a directory",
                    path.display()
                ));
                return Err(Box::new(error));
            }
            let (hash, size) =
                self.uploader.add_file_with_size(&path, metadata.len(), content.as_deref())?;
            self.add(&ListingEntry {
                path: entry_path,
                mode: metadata.permissions().mode() & 0o7777,
                kind: ListingEntryKind::File { hash: &hash, size },
            })?;
        }
        self.ancestors.pop();
        Ok(())
    }

    /// Returns a symbolic link's target if it is to be copied as a link: links are not followed, or
    /// this one dangles or forms a cycle.
    fn preserved_link_target(&self, path: &Path) -> Option<PathBuf> {
        let target = std::fs::read_link(path).ok()?;
        let is_preserved = !self.follow_symlinks
            || path.canonicalize().is_ok_and(|canonical| self.ancestors.contains(&canonical))
            || !path.exists();
        is_preserved.then_some(target)
    }

    /// Adds an entry to the listing, and fails if that exceeds `MAX_ENTRIES` entries or
    /// `MAX_LISTING_BYTES`.
    fn add(&mut self, entry: &ListingEntry<'_>) -> Result<()> {
        self.listing.add(entry);
        let (count, bytes) = self.listing.size();
        if count <= MAX_ENTRIES && bytes <= MAX_LISTING_BYTES {
            return Ok(());
        }
        let error = Diagnostic::input(format!(
            "the directory `{}` is too large to copy file by file",
            self.root.display()
        ));
        let limit_hint = format!(
            "the limit is {MAX_ENTRIES} files and directories, and {} MiB for their names and digests",
            MAX_LISTING_BYTES >> 20
        );
        Err(Box::new(
            error.note(limit_hint).hint("archive it and use `unarchive`, or use `synchronize`"),
        ))
    }
}

/// Returns the metadata of a regular file in a directory, and its content if it is small. Returns
/// `None` on an error, which opening the file by its path then reports.
fn examine_file(directory: &File, name: &Path) -> Option<(Metadata, Option<Vec<u8>>)> {
    let flags = OFlags::RDONLY | OFlags::CLOEXEC | OFlags::NONBLOCK;
    let file = File::from(rustix::fs::openat(directory, name, flags, Mode::empty()).ok()?);
    let metadata = file.metadata().ok()?;
    let is_small = metadata.is_file() && metadata.len() <= MAX_SMALL_FILE_BYTES;
    let content = is_small.then(|| read_with_size(&file, metadata.len())).flatten();
    Some((metadata, content))
}
