//! Reads files as this run sees them: the real file system, with a plan's in-memory overlay on top.

use super::system::{self, io_failure};
use super::{FileKind, Files, ReadCache, Stat};
use crate::large_content::{LargeContent, MAX_IN_MEMORY_BYTES, MAX_READ_BYTES, require_size};
use crate::overlay::assumptions::Assumption;
use crate::overlay::footprint::Read;
use crate::overlay::package_contents::is_packaged_location;
use crate::overlay::{Node, NodeKind, OverlayEntry};
use formats::digest;
use protocol::outcome::ModuleError;
use std::ffi::OsString;
use std::io::{Read as _, Seek, SeekFrom};
use std::path::{Component, Path, PathBuf};

/// The maximum number of symlinks to follow in resolving a path, as in Linux.
const MAX_SYMLINKS: usize = 40;

impl Files<'_> {
    /// Returns true if this user cannot stat a path, for lack of permission on one of its parent
    /// directories.
    pub fn is_inaccessible(&self, path: &Path) -> bool {
        system::stat(path).is_err_and(|error| error.kind() == std::io::ErrorKind::PermissionDenied)
    }

    /// Returns the metadata of `path` without following a final symlink, or `None` if it does not
    /// exist.
    ///
    /// # Errors
    /// Fails on an I/O error. In a plan, returns `ModuleError::Unknown` if the path is missing but
    /// an earlier task may create it.
    pub fn stat(&mut self, path: &Path) -> Result<Option<Stat>, ModuleError> {
        self.read_packages_for(path);
        let resolved = self.resolve(path, false)?;
        self.stat_resolved_or_unknown(&resolved)
    }

    /// Returns the metadata of `path`, following symlinks. Returns `None` if it does not exist, or
    /// is a dangling or untrusted symlink.
    pub fn stat_followed(&mut self, path: &Path) -> Result<Option<Stat>, ModuleError> {
        self.read_packages_for(path);
        match self.resolve(path, true) {
            Err(_) if self.is_untrusted_symlink(path)? => Ok(None),
            resolved => self.stat_resolved_or_unknown(&resolved?),
        }
    }

    /// Resolves all symlinks in `path`, whether or not its target exists.
    pub fn resolve_symlinks(&mut self, path: &Path) -> Result<PathBuf, ModuleError> {
        self.read_packages_for(path);
        self.resolve(path, true)
    }

    /// Reads a file, following symlinks. Returns `None` if it does not exist.
    pub fn read(&mut self, path: &Path) -> Result<Option<Vec<u8>>, ModuleError> {
        if let Some(stat) = self.stat_followed(path)? {
            require_size(&path.to_string_lossy(), stat.size, MAX_READ_BYTES)?;
        }
        Ok(self.read_large(path)?.map(LargeContent::into_vec))
    }

    /// Like `read`, but for a file that may be large.
    pub fn read_large(&mut self, path: &Path) -> Result<Option<LargeContent>, ModuleError> {
        match self.stat_followed(path)? {
            Some(stat) => self.read_content(path, &stat).map(Some),
            // Report an untrusted symlink as an error instead of a missing file.
            None => self.resolve(path, true).map(|_| None),
        }
    }

    /// Reads at most `max_bytes` bytes of a file, starting at `offset`. Follows symlinks.
    pub fn read_range(
        &mut self,
        path: &Path,
        offset: u64,
        max_bytes: u64,
    ) -> Result<Vec<u8>, ModuleError> {
        let resolved = self.resolve(path, true)?;
        self.copy_up_packaged(&resolved);
        if let Some(known) = self.known_partial_content(&resolved)? {
            let start = known.len().min(offset as usize);
            return Ok(
                known[start..known.len().min(start.saturating_add(max_bytes as usize))].to_vec()
            );
        }
        if self.planned_node_kind(&resolved).is_some_and(|kind| !matches!(kind, NodeKind::Kept)) {
            let content = self.read_large(path)?.unwrap_or_default();
            let start = content.len().min(offset as usize);
            return Ok(content[start..content.len().min(start.saturating_add(max_bytes as usize))]
                .to_vec());
        }
        let mut bytes = Vec::new();
        let read = system::open(&resolved).and_then(|mut file| {
            file.seek(SeekFrom::Start(offset))?;
            file.take(max_bytes).read_to_end(&mut bytes)
        });
        read.map_err(|e| self.read_failure("read", path, &e))?;
        Ok(bytes)
    }

    /// Like `read`, but returns `None` for a missing file even in a plan in which an earlier task
    /// may create it.
    pub(crate) fn read_if_exists(&mut self, path: &Path) -> Result<Option<Vec<u8>>, ModuleError> {
        let resolved = self.resolve(path, true)?;
        self.copy_up_packaged(&resolved);
        match self.stat_resolved(&resolved)? {
            Some(stat) => {
                require_size(&path.to_string_lossy(), stat.size, MAX_READ_BYTES)?;
                self.read_resolved(path, &resolved, &stat).map(|content| Some(content.into_vec()))
            }
            None => Ok(None),
        }
    }

    fn read_content(&mut self, path: &Path, stat: &Stat) -> Result<LargeContent, ModuleError> {
        self.read_resolved(path, &self.resolve(path, true)?, stat)
    }

    /// Reads the file at `resolved`, which is `path` with its symlinks resolved.
    fn read_resolved(
        &mut self,
        path: &Path,
        resolved: &Path,
        stat: &Stat,
    ) -> Result<LargeContent, ModuleError> {
        require_file(path, stat)?;
        self.host.track_read(resolved);
        if let Some(known) = self.known_partial_content(resolved)? {
            return Ok(known);
        }
        match self.planned_node_kind(resolved) {
            Some(NodeKind::File(bytes)) => return Ok(bytes.clone()),
            Some(NodeKind::Sent { hash, size }) => {
                let (hash, size) = (hash.clone(), *size);
                return self
                    .host
                    .fetch_content_at_most(&hash, MAX_IN_MEMORY_BYTES as u64)?
                    .map_err(|_| too_large_for_plan(path, size));
            }
            _ => {}
        }
        let content = match stat.size <= MAX_IN_MEMORY_BYTES as u64 {
            true => self
                .host
                .memory
                .agent
                .get_or_default::<ReadCache>()
                .read(resolved)
                .map(LargeContent::from),
            false => system::open(resolved).and_then(LargeContent::read),
        };
        content.map_err(|e| self.read_failure("read", path, &e))
    }

    /// Returns true if earlier tasks of a plan write or remove a file, so that a program which reads
    /// the real file gives an outdated answer.
    ///
    /// # Errors
    /// Fails if the path cannot be resolved.
    pub fn is_replaced_in_plan(&mut self, path: &Path) -> Result<bool, ModuleError> {
        let resolved = self.resolve(path, true)?;
        Ok(!self.host.live
            && match self.host.overlay.lookup(&resolved) {
                OverlayEntry::Present(node) => !matches!(node.kind, NodeKind::Kept),
                OverlayEntry::Missing => resolved.exists(),
                OverlayEntry::Untracked => false,
            })
    }

    /// Returns the plan's overlay entry for a resolved path.
    fn planned_node_kind(&self, resolved: &Path) -> Option<&NodeKind> {
        match self.host.overlay.lookup(resolved) {
            OverlayEntry::Present(node) if !self.host.live => Some(&node.kind),
            _ => None,
        }
    }

    /// Returns a file's hex digest, following symlinks. `algorithm` is a name such as `md5`, `sha1`
    /// or `sha256`.
    pub fn digest(&mut self, path: &Path, algorithm: &str) -> Result<Option<String>, ModuleError> {
        Ok(self.digests(path, &[algorithm])?.and_then(|mut digests| digests.pop()))
    }

    /// Returns the content hash of a regular file that `stat_resolved` has just found.
    pub(crate) fn content_hash(&mut self, resolved: &Path) -> Result<Option<String>, ModuleError> {
        let is_as_on_disk = self.host.live
            || self.planned_node_kind(resolved).is_none()
                && self.known_partial_content(resolved)?.is_none();
        match is_as_on_disk.then(|| self.recent_content(resolved)).flatten() {
            Some(content) => Ok(Some(content.hash)),
            None => self.digest(resolved, digest::CONTENT_ALGORITHM),
        }
    }

    /// Returns a file's hex digests for several algorithms, following symlinks and reading it once.
    /// Returns `None` if it does not exist.
    pub fn digests(
        &mut self,
        path: &Path,
        algorithms: &[&str],
    ) -> Result<Option<Vec<String>>, ModuleError> {
        let Some(stat) = self.stat_followed(path)? else { return Ok(None) };
        require_file(path, &stat)?;
        let resolved = self.resolve(path, true)?;
        if self.known_partial_content(&resolved)?.is_some() {
            return Err(ModuleError::Unknown(format!(
                "the content of {} is only partly known",
                resolved.display()
            )));
        }
        let digests = match self.planned_node_kind(&resolved) {
            Some(NodeKind::Sent { hash, .. })
                if algorithms.iter().all(|name| *name == digest::CONTENT_ALGORITHM) =>
            {
                Ok(algorithms.iter().map(|_| hash.clone()).collect())
            }
            Some(NodeKind::Sent { .. }) => {
                digest::compute(&*self.read_content(path, &stat)?, algorithms)
            }
            Some(NodeKind::File(bytes)) => digest::compute(&**bytes, algorithms),
            _ => {
                self.host.memory.agent.get_or_default::<ReadCache>().digests(&resolved, algorithms)
            }
        };
        digests.map_err(|e| self.read_failure("read", path, &e)).map(Some)
    }

    /// Returns a directory's sorted entry names as strings, or `None` if it does not exist. Names
    /// that are not UTF-8 are converted lossily and cannot be opened; see [`Files::entry_names`].
    pub fn list(&mut self, path: &Path) -> Result<Option<Vec<String>>, ModuleError> {
        let names = self.entry_names(path)?;
        Ok(names.map(|names| {
            names.into_iter().map(|name| name.to_string_lossy().into_owned()).collect()
        }))
    }

    /// Names a directory's first entries for a message. Returns `None` if it is empty or missing.
    pub(crate) fn summarise_entries(&mut self, path: &Path) -> Result<Option<String>, ModuleError> {
        const MAX_NAMED_ENTRIES: usize = 3;
        let mut names = self.list(path)?.unwrap_or_default();
        let ellipsis = if names.len() > MAX_NAMED_ENTRIES { ", …" } else { "" };
        names.truncate(MAX_NAMED_ENTRIES);
        Ok((!names.is_empty()).then(|| format!("{}{ellipsis}", names.join(", "))))
    }

    /// Returns a directory's sorted raw entry names, or `None` if it does not exist.
    pub fn entry_names(&mut self, path: &Path) -> Result<Option<Vec<OsString>>, ModuleError> {
        let Some(stat) = self.stat_followed(path)? else { return Ok(None) };
        if stat.kind != FileKind::Directory {
            return Err(ModuleError::failed(format!(
                "cannot list {}: it is a {}, not a directory",
                path.display(),
                stat.kind.as_str()
            )));
        }
        let resolved = self.resolve(path, true)?;
        let list_on_disk = |files: &Files<'_>| {
            system::list(&resolved).map_err(|e| files.read_failure("list", path, &e))
        };
        if self.host.live {
            let mut names = list_on_disk(self)?;
            names.sort();
            return Ok(Some(names));
        }
        if is_packaged_location(&resolved) && self.host.packages().has_unread() {
            self.host.packages().read_planned();
        }
        let disk_names = match self.host.overlay.lookup(&resolved) {
            OverlayEntry::Present(Node { kind: NodeKind::Directory, .. }) => Vec::new(),
            // The directory is only assumed to exist, and may have more entries than the plan put
            // in it.
            _ if self.host.assumptions.is_some() && matches!(system::stat(&resolved), Ok(None)) => {
                Vec::new()
            }
            _ => list_on_disk(self)?,
        };
        let mut names = self.host.overlay.names_in(&resolved, disk_names);
        names.extend(self.host.overlay.packaged_names_in(&resolved));
        Ok(Some(names.into_iter().collect()))
    }

    /// Like `stat_resolved`, but in a plan a missing path is unknown if an earlier task may create
    /// it.
    pub(super) fn stat_resolved_or_unknown(
        &mut self,
        resolved: &Path,
    ) -> Result<Option<Stat>, ModuleError> {
        self.copy_up_packaged(resolved);
        let found = self.stat_resolved(resolved)?;
        if found.is_some() || self.host.live {
            return Ok(found);
        }
        if let Some(assumptions) = &mut self.host.assumptions {
            assumptions.missing_lookups.insert(resolved.to_path_buf());
        }
        if let Some(why) = self.host.overlay.unknown_content.get(resolved).cloned() {
            return match &self.host.assumptions {
                Some(_) => self.assumed_stat(resolved, &why),
                None => Err(ModuleError::Unknown(format!(
                    "the content of {} depends on {why}",
                    resolved.display()
                ))),
            };
        }
        // An earlier task has taken this directory for granted.
        if self.has_planned_entries(resolved) {
            let cause = self.host.overlay.may_affect(Read::Target(resolved));
            let creator = cause.map_or("an earlier task", |cause| cause.description).to_owned();
            return self.assumed_stat(resolved, &creator);
        }
        let assumption = self.host.assumptions.as_ref().map(|assumptions| assumptions.assumption);
        let read = if self.host.edits_files() || assumption == Some(Assumption::There) {
            Read::Target(resolved)
        } else {
            Read::NewPath(resolved)
        };
        let Some(cause) = self.host.overlay.may_affect(read) else { return Ok(None) };
        // The plan then still notices a file that somebody creates before the apply.
        let has_directory = |parent: &Path| matches!(self.stat_resolved(parent), Ok(Some(_)));
        if assumption == Some(Assumption::Missing)
            && cause.is_opaque
            && resolved.parent().is_some_and(has_directory)
        {
            return Ok(None);
        }
        let creator = cause.description.to_owned();
        self.assumed_stat(resolved, &creator)
    }

    /// Returns the metadata of a path already resolved by `resolve`, with the plan's overlay
    /// applied. Returns `None` if it does not exist.
    pub(crate) fn stat_resolved(&self, resolved: &Path) -> Result<Option<Stat>, ModuleError> {
        let stat_on_disk = || {
            self.metadata_on_disk(resolved)
                .and_then(|found| found.map(|meta| system::to_stat(resolved, &meta)).transpose())
                .map_err(|e| self.read_failure("stat", resolved, &e))
        };
        if self.host.live {
            return stat_on_disk();
        }
        let packaged;
        let node = match self.host.overlay.lookup(resolved) {
            OverlayEntry::Present(node) => node,
            OverlayEntry::Untracked if let Some(stat) = stat_on_disk()? => return Ok(Some(stat)),
            OverlayEntry::Untracked | OverlayEntry::Missing => {
                let Some((file, package)) = self.host.overlay.packaged_file(resolved) else {
                    return Ok(None);
                };
                packaged = file.to_node(package);
                &packaged
            }
        };
        let (mode, uid, gid, times) =
            (node.mode, node.uid, node.gid, (node.times.0, node.times.1, node.times.1));
        let build_stat = |kind, size: u64, target| {
            let blocks = (size.div_ceil(512), 4096);
            Stat {
                kind,
                mode,
                uid,
                gid,
                size,
                inode: 0,
                device: 0,
                device_type: 0,
                blocks,
                links: 1,
                times,
                target,
            }
        };
        Ok(match &node.kind {
            NodeKind::Kept => stat_on_disk()?.map(|real| Stat { mode, uid, gid, times, ..real }),
            NodeKind::File(bytes) => Some(build_stat(FileKind::File, bytes.len() as u64, None)),
            NodeKind::Sent { size, .. } => Some(build_stat(FileKind::File, *size, None)),
            NodeKind::Directory => Some(build_stat(FileKind::Directory, 0, None)),
            NodeKind::Link(target) => Some(build_stat(
                FileKind::Link,
                target.as_os_str().len() as u64,
                Some(target.clone()),
            )),
        })
    }

    /// Returns the absolute path with symlinks resolved, including a final one if `follow` is true.
    /// Components that do not exist are kept as written.
    pub(super) fn resolve(&self, path: &Path, follow: bool) -> Result<PathBuf, ModuleError> {
        self.resolve_recording_links(path, follow, &mut Vec::new())
    }

    /// Like `resolve`, but also adds each symlink that it follows to `followed_links`, with its
    /// owner.
    pub(crate) fn resolve_recording_links(
        &self,
        path: &Path,
        follow: bool,
        followed_links: &mut Vec<(PathBuf, u32)>,
    ) -> Result<PathBuf, ModuleError> {
        match self.resolve_in_traversal(path, follow, followed_links) {
            Some(resolved) => Ok(resolved),
            None => self.resolve_components(path, follow, followed_links),
        }
    }

    /// Does the work of `resolve_recording_links`, one component after another.
    pub(super) fn resolve_components(
        &self,
        path: &Path,
        follow: bool,
        followed_links: &mut Vec<(PathBuf, u32)>,
    ) -> Result<PathBuf, ModuleError> {
        let mut pending: Vec<OsString> = Vec::new();
        let push = |pending: &mut Vec<OsString>, path: &Path| {
            let parts = path
                .components()
                .filter(|c| matches!(c, Component::Normal(_) | Component::ParentDir));
            pending.extend(
                parts.map(|c| c.as_os_str().to_os_string()).collect::<Vec<_>>().into_iter().rev(),
            );
        };
        push(&mut pending, path);
        if path.is_relative() {
            let working_directory = std::env::current_dir()
                .map_err(|e| io_failure("find the directory of", path, &e))?;
            push(&mut pending, &working_directory);
        }
        let mut resolved = PathBuf::from("/");
        while let Some(part) = pending.pop() {
            if part == ".." {
                resolved.pop();
                continue;
            }
            resolved.push(part);
            if pending.is_empty() && !follow {
                break;
            }
            let Some(Stat { target: Some(target), uid, .. }) = self.stat_resolved(&resolved)?
            else {
                continue;
            };
            if followed_links.len() == MAX_SYMLINKS {
                return Err(ModuleError::failed(format!(
                    "cannot follow {}: too many links, or a symlink loop",
                    path.display()
                )));
            }
            self.require_trusted_symlink(&resolved, uid)?;
            followed_links.push((resolved.clone(), uid));
            push(&mut pending, &target);
            if target.is_absolute() {
                resolved = PathBuf::from("/");
            } else {
                resolved.pop();
            }
        }
        Ok(resolved)
    }
}

/// Rejects anything but a regular file: other types have no content, or could block forever waiting
/// for a writer.
fn require_file(path: &Path, stat: &Stat) -> Result<(), ModuleError> {
    match stat.kind {
        FileKind::File => Ok(()),
        other => Err(ModuleError::failed(format!(
            "cannot read {}: it is a {}",
            path.display(),
            other.as_str()
        ))),
    }
}

/// Returns the `Unknown` error for content that is too large to be sent to the host in a plan.
fn too_large_for_plan(path: &Path, size: u64) -> ModuleError {
    ModuleError::Unknown(format!(
        "the content of {} ({} MiB, too large to upload in a plan)",
        path.display(),
        size >> 20
    ))
}
