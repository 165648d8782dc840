//! Copies a directory tree, entry by entry.

use super::{Args, directory_attributes, file_attributes, restricted_mode};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use host::Host;
use host::files::{Content, Creation, DesiredPath, Entry, FileKind, Mode, SecurityContext};
use host::ledger::MIN_TREE_FILES;
use protocol::arguments::FromValue;
use protocol::listing::{Entries, Listing, ListingEntry, ListingEntryKind, is_safe_relative_path};
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::collections::HashSet;
use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt;
use std::path::{Path, PathBuf};

/// Changes show the content of a copied directory's new files up to this many files and bytes.
/// Beyond that, they show only the digest.
const MAX_DIFF_FILES: usize = 1000;
const MAX_DIFF_BYTES: u64 = 8 << 20;

/// One entry of a tree, with its path relative to the destination.
pub(super) struct Item {
    path: PathBuf,
    kind: ItemKind,
    mode: Option<Mode>,
    /// The file's size, if a plan does not need its content.
    digest_only_size: Option<u64>,
}

enum ItemKind {
    /// A directory on the controller.
    Directory,
    /// A directory on the host.
    HostDirectory,
    Link(PathBuf),
    File(Content),
    /// A file with the same content as this other file on the host.
    CopyOf(PathBuf),
}

/// Returns the error for a path that escapes the copied tree.
fn path_escape_error(path: &Path) -> ModuleError {
    ModuleError::failed(format!(
        "the path {:?} escapes the directory being copied",
        path.display().to_string()
    ))
}

impl Item {
    /// Parses an entry of `_tree`, an older format than `Listing` that ledgers still contain.
    /// Refuses a path that escapes the tree.
    pub(super) fn from_legacy_entry(item: &Map) -> Result<Item, ModuleError> {
        let text = |key: &str| item.get(key).and_then(Value::as_str);
        // A name that is not UTF-8 is sent as Base64 in a separate key.
        let path_field = |key: &str| {
            let bytes =
                text(&format!("{key}_bytes")).and_then(|encoded| BASE64.decode(encoded).ok());
            bytes
                .map(|bytes| PathBuf::from(OsString::from_vec(bytes)))
                .or_else(|| text(key).map(PathBuf::from))
        };
        let path = path_field("path").unwrap_or_default();
        if !is_safe_relative_path(&path) {
            return Err(path_escape_error(&path));
        }
        let entry = match (text("kind"), text("blob"), path_field("target")) {
            (Some("directory"), ..) => ItemKind::Directory,
            (Some("link"), _, Some(target)) => ItemKind::Link(target),
            (_, Some(blob), _) => ItemKind::File(Content::Blob(blob.to_string())),
            _ => {
                return Err(ModuleError::failed(format!(
                    "the entry {} of a copied tree has no content",
                    path.display()
                )));
            }
        };
        let mode = item
            .get("mode")
            .filter(|v| !matches!(v, Value::Null))
            .map(Mode::from_value)
            .transpose();
        let mode = mode
            .map_err(|reason| ModuleError::failed(format!("`mode` in a copied tree {reason}")))?;
        Ok(Item { path, kind: entry, mode, digest_only_size: None })
    }

    /// Converts an entry of a `Listing`. Refuses a path that escapes the tree.
    fn from_listing_entry(listed: ListingEntry<'_>) -> Result<Item, ModuleError> {
        let ListingEntry { path, mode, kind } = listed;
        if !is_safe_relative_path(&path) {
            return Err(path_escape_error(&path));
        }
        let entry = match kind {
            ListingEntryKind::Directory => ItemKind::Directory,
            ListingEntryKind::Link(target) => ItemKind::Link(target),
            ListingEntryKind::File { hash, .. } => ItemKind::File(Content::Blob(hash.to_string())),
        };
        Ok(Item { path, kind: entry, mode: Some(Mode::Bits(mode)), digest_only_size: None })
    }
}

/// Copies a directory from the controller, described by `listing`, to `dest` and returns the task's
/// result.
pub(super) fn copy_listing(
    args: &Args,
    host: &mut Host,
    listing: &Listing,
) -> Result<Outcome, ModuleError> {
    let announces_files = host.is_live() && listing.entries().nth(MIN_TREE_FILES).is_some();
    let is_new_directory = announces_files && host.files().stat_followed(&args.dest)?.is_none();
    create_missing_directory(args, host, &args.dest)?;
    if is_new_directory {
        announce_new_files(args, host, Path::new(""), listing.entries());
    }
    host.traverse(|host| copy_listing_entries(args, host, listing, announces_files))?;
    // For a directory with a single file, Ansible returns that file's attributes if it was written.
    let mut files = listing
        .entries()
        .flatten()
        .filter(|listed| matches!(listed.kind, ListingEntryKind::File { .. }));
    let single_file =
        files.next().filter(|_| files.next().is_none()).map(|file| args.dest.join(&file.path));
    let reported_dest =
        single_file.filter(|_| host.has_changes()).unwrap_or_else(|| args.dest.clone());
    copy_outcome(args, host, &reported_dest)
}

/// Announces the files of a new directory, which are the `following` entries of the listing.
fn announce_new_files(args: &Args, host: &mut Host, directory: &Path, following: Entries<'_>) {
    let own: Vec<ListingEntry<'_>> =
        following.flatten().take_while(|entry| entry.path.parent() == Some(directory)).collect();
    let files: Vec<(&Path, &str)> = own
        .iter()
        .filter_map(|entry| match entry.kind {
            ListingEntryKind::File { hash, .. } => Some((entry.path.file_name()?.as_ref(), hash)),
            _ => None,
        })
        .collect();
    host.announce_new_files(&args.dest.join(directory), &files);
}

/// Copies every entry of the listing. Beyond `MAX_DIFF_FILES` or `MAX_DIFF_BYTES`, changes may show
/// a digest instead of the content.
fn copy_listing_entries(
    args: &Args,
    host: &mut Host,
    listing: &Listing,
    announces_files: bool,
) -> Result<(), ModuleError> {
    let parents = parent_directories(
        listing
            .entries()
            .flatten()
            .filter(|listed| matches!(listed.kind, ListingEntryKind::File { .. }))
            .map(|listed| listed.path),
    );
    let (mut entries, mut files, mut bytes) = (listing.entries(), 0, 0);
    loop {
        let remaining = entries.bytes_left();
        let Some(listed) = entries.next() else { break };
        let listed = listed.map_err(ModuleError::failed)?;
        let size =
            if let ListingEntryKind::File { size, .. } = listed.kind { Some(size) } else { None };
        let mut item = Item::from_listing_entry(listed)?;
        if let Some(size) = size {
            let over_limit = files >= MAX_DIFF_FILES || bytes + size > MAX_DIFF_BYTES;
            (files, bytes) = (files + 1, bytes + size);
            // Diffs of existing files matter most, so show them unless there are very many changes.
            let has_few_changes = || host.count_changes() < MAX_DIFF_FILES;
            let show_digest_only = over_limit
                && (!has_few_changes()
                    || host.files().stat(&args.dest.join(&item.path))?.is_none());
            item.digest_only_size = show_digest_only.then_some(size);
            host.announce_listing(listing, remaining);
        }
        let is_new_directory = announces_files
            && matches!(item.kind, ItemKind::Directory)
            && host.files().stat_followed(&args.dest.join(&item.path))?.is_none();
        let new_directory = is_new_directory.then(|| item.path.clone());
        copy_item(args, host, &args.dest, item, &parents)?;
        if let Some(directory) = new_directory {
            announce_new_files(args, host, &directory, entries.clone());
        }
        host.stream_changes();
    }
    Ok(())
}

/// Returns the top of a tree and all directories that contain one of `files`, at any depth.
fn parent_directories(files: impl Iterator<Item = impl AsRef<Path>>) -> HashSet<PathBuf> {
    let mut parents = HashSet::from([PathBuf::new()]);
    for file in files {
        for parent in file.as_ref().ancestors().skip(1) {
            if parents.contains(parent) {
                break;
            }
            parents.insert(parent.to_owned());
        }
    }
    parents
}

/// Creates a directory with the task's attributes. An existing directory, such as `/etc`, keeps its
/// own, but is still declared so that it is not pruned.
fn create_missing_directory(args: &Args, host: &mut Host, path: &Path) -> Result<(), ModuleError> {
    let mut desired = directory_attributes(args);
    if host.files().stat_followed(path)?.is_some() {
        (desired.owner, desired.group, desired.mode) = (None, None, None);
        return host
            .without_declared_context(|host| host.files().converge(path, &desired))
            .map(drop);
    }
    host.files().converge(path, &desired).map(|_| ())
}

/// Returns the attributes for the copy of a directory on the host. Only a new directory gets a
/// mode, which defaults to the source's.
fn host_directory_attributes(
    args: &Args,
    host: &mut Host,
    path: &Path,
    source_mode: Option<&Mode>,
) -> Result<DesiredPath, ModuleError> {
    let mut desired = directory_attributes(args);
    if host.files().stat_followed(path)?.is_some() {
        desired.mode = None;
    } else if let Some(Mode::Bits(bits)) = source_mode {
        // The owner must be able to fill it.
        desired.mode.get_or_insert(Mode::Bits(bits | 0o700));
    }
    Ok(desired)
}

/// Makes `dest` a copy of the host's directory `source`, and returns the task's result.
pub(super) fn copy_host_directory(
    args: &Args,
    host: &mut Host,
    source: &Path,
    source_mode: &Mode,
    dest: &Path,
) -> Result<Outcome, ModuleError> {
    host.desired_metadata().is_tree = true;
    let mut items = Vec::new();
    walk(host, source, Path::new(""), args.local_follow.unwrap_or(false), &mut items)?;
    // Missing parents must not get the source's mode.
    if let Some(parent) = dest.parent().filter(|parent| !parent.as_os_str().is_empty())
        && host.files().stat_followed(parent)?.is_none()
    {
        host.files().converge(parent, &directory_attributes(args))?;
    }
    let mut desired = host_directory_attributes(args, host, dest, Some(source_mode))?;
    // As in Ansible, the top directory gets `directory_mode` even if it exists.
    desired.mode = args.directory_mode.clone().or(desired.mode);
    host.files().converge(dest, &desired)?;
    // Likewise, only the top directory gets the declared context. New entries inherit it.
    host.with_metadata(
        |metadata| {
            metadata.context = SecurityContext::default();
            metadata.creation = Creation::Inherited;
        },
        |host| copy_items(args, host, dest, items),
    )
}

/// Copies the entries of `_tree` to `dest` and returns the task's result.
pub(super) fn copy_legacy_items(
    args: &Args,
    host: &mut Host,
    items: Vec<Item>,
) -> Result<Outcome, ModuleError> {
    create_missing_directory(args, host, &args.dest)?;
    copy_items(args, host, &args.dest, items)
}

/// Copies all `items` into the directory `dest` and returns the task's result.
fn copy_items(
    args: &Args,
    host: &mut Host,
    dest: &Path,
    items: Vec<Item>,
) -> Result<Outcome, ModuleError> {
    let files = items.iter().filter(|item| matches!(item.kind, ItemKind::File(_)));
    let parents = parent_directories(files.map(|item| &item.path));
    host.traverse(|host| {
        items.into_iter().try_for_each(|item| {
            copy_item(args, host, dest, item, &parents)?;
            host.stream_changes();
            Ok::<_, ModuleError>(())
        })
    })?;
    copy_outcome(args, host, dest)
}

/// Builds the task's result: `dest`, `src` and the file attributes of `dest`.
fn copy_outcome(args: &Args, host: &mut Host, dest: &Path) -> Result<Outcome, ModuleError> {
    host.with_path_info(
        dest,
        Outcome::new().with("dest", dest.display().to_string()).with("src", args.src.clone()),
    )
}

/// Creates or updates one directory, symlink or file beneath `dest`. Without `force`, an existing
/// one is left alone. `parents` are the tree's directories that contain files.
fn copy_item(
    args: &Args,
    host: &mut Host,
    dest: &Path,
    item: Item,
    parents: &HashSet<PathBuf>,
) -> Result<(), ModuleError> {
    let path = dest.join(&item.path);
    if !args.force && host.files().stat(&path)?.is_some() {
        return host.declare_path(&path);
    }
    let mut default_mode = None;
    let content = match item.kind {
        ItemKind::HostDirectory => {
            let desired = host_directory_attributes(args, host, &path, item.mode.as_ref())?;
            return host.files().converge(&path, &desired).map(|_| ());
        }
        ItemKind::Directory if parents.contains(&item.path) => {
            return create_missing_directory(args, host, &path);
        }
        // As in Ansible, a directory without files is managed like a file.
        ItemKind::Directory => {
            return host.files().converge(&path, &directory_attributes(args)).map(|_| ());
        }
        // For a tree on the host, set the owner of the symlinks themselves, wherever they point.
        ItemKind::Link(target) => {
            let attributes = file_attributes(args, None);
            let entry = Some(Entry::Link(target));
            let desired = DesiredPath {
                entry,
                mode: None,
                follow: attributes.follow && !args.remote_src,
                ..attributes
            };
            return host.files().converge(&path, &desired).map(|_| ());
        }
        ItemKind::File(content) => content,
        ItemKind::CopyOf(source) => {
            host.inherit_secrecy(&source);
            host.desired_metadata().source = Some(source.clone());
            let content = Content::of(host.files().read_large(&source)?.unwrap_or_default());
            let existing = if args.follow {
                host.files().stat_followed(&path)?
            } else {
                host.files().stat(&path)?
            };
            let exists = existing.is_some_and(|stat| stat.kind == FileKind::File);
            default_mode = match &item.mode {
                // The copy may have another owner, so setuid and setgid are dropped.
                Some(Mode::Bits(bits)) if !exists => Some(Mode::Bits(bits & 0o777)),
                mode => restricted_mode(args, host, &path, &content, mode.as_ref())?,
            };
            content
        }
    };
    let mut desired =
        DesiredPath { brief: item.digest_only_size, ..file_attributes(args, item.mode) };
    desired.mode = desired.mode.or(default_mode);
    host.write_file(&path, content, desired, args.backup, args.validate.as_deref()).map(|_| ())
}

/// Appends all directories, symlinks and files under `base/subdir` to `items`, recursively, with
/// paths relative to `base`.
fn walk(
    host: &mut Host,
    base: &Path,
    subdir: &Path,
    follow: bool,
    items: &mut Vec<Item>,
) -> Result<(), ModuleError> {
    for name in host.files().entry_names(&base.join(subdir))?.unwrap_or_default() {
        let relative = subdir.join(name);
        let path = base.join(&relative);
        let stat = if follow { host.files().stat_followed(&path)? } else { None };
        let Some(stat) = stat.map_or_else(|| host.files().stat(&path), |stat| Ok(Some(stat)))?
        else {
            continue;
        };
        let mode = Some(Mode::Bits(host.files().mode_without_acl(&path, &stat)?));
        let kind = match stat.kind {
            FileKind::Directory => ItemKind::HostDirectory,
            FileKind::Link => ItemKind::Link(stat.target.unwrap_or_default()),
            FileKind::File => ItemKind::CopyOf(path),
            _ => continue,
        };
        let descend = matches!(kind, ItemKind::HostDirectory);
        items.push(Item { path: relative.clone(), kind, mode, digest_only_size: None });
        if descend {
            walk(host, base, &relative, follow, items)?;
        }
    }
    Ok(())
}
