//! Compares a mount with an fstab line, regardless of how each names its source, and tests a
//! replacement mount in advance.

use super::devices::Device;
use super::mount_table::{MountPoint, is_same_file, mount_points};
use super::mounts::{ActiveMount, FstabEntry, KIND, Mounts, matches_fs_type};
use crate::calls::device_parts;
use protocol::outcome::{Failure, ModuleError};
use std::path::{Path, PathBuf};

/// Network file system types, which report their source as it was requested.
const NETWORK_FS_TYPES: [&str; 6] = ["nfs", "nfs4", "cifs", "smb3", "fuse.glusterfs", "fuse.sshfs"];

impl Mounts<'_> {
    /// Returns true if the mounted source differs from the one that the line declares.
    /// `line_changed` means that the line has just changed, so a missing source is not assumed to
    /// be the mounted one.
    pub(super) fn has_different_source(
        &mut self,
        mounted: &ActiveMount,
        line: &FstabEntry,
        line_changed: bool,
    ) -> bool {
        let path = Path::new(&line.path);
        if self.host.planned_state(KIND, &line.path).is_some() {
            return mounted.source != line.source
                && !self.host.is_same_device(&mounted.source, &line.source);
        }
        let point = topmost_mount(path);
        if line.is_bind() {
            // Both sides of a bind mount are the same directory or file.
            return !is_same_file(path, Path::new(&line.source));
        }
        if !matches_fs_type(&mounted.fstype, &line.fstype) {
            return true;
        }
        let normalize = |text: &str| text.replace(":/", ":").trim_end_matches('/').to_string();
        if NETWORK_FS_TYPES.contains(&mounted.fstype.as_str()) {
            return normalize(&mounted.source) != normalize(&line.source);
        }
        let Some(point) = point.filter(|point| {
            device_parts(point.device).0 != 0 || mounted.source.starts_with("/dev/")
        }) else {
            return false;
        };
        let mounted_device = match device_parts(point.device).0 {
            0 => Device::from_path(Path::new(&point.source)),
            _ => Some(Device::from_number(point.device)),
        };
        match self.host.resolve_device(&line.source) {
            // Only a subdirectory is mounted instead of the whole file system. This is normal for
            // btrfs subvolumes.
            Some(wanted) => {
                mounted_device.is_some_and(|mounted_device| mounted_device != wanted)
                    || point.root != Path::new("/") && mounted.fstype != "btrfs"
            }
            None => line_changed && mounted.source != line.source,
        }
    }

    /// Describes the source of a mount for messages; a bind mount of a subdirectory reads
    /// `DIRECTORY of SOURCE`.
    pub(super) fn describe_source(&self, mounted: &ActiveMount) -> String {
        match topmost_mount(Path::new(&mounted.path)).filter(|point| point.root != Path::new("/")) {
            Some(point) => format!("{} of {}", point.root.display(), mounted.source),
            None => mounted.source.clone(),
        }
    }

    /// Returns true if the mount is known not to be the one that the line declares. A bind mount
    /// outlives its source directory, and cannot be compared once that is gone.
    pub(crate) fn is_other_mount(&mut self, mounted: &ActiveMount, line: &FstabEntry) -> bool {
        (!line.is_bind() || Path::new(&line.source).exists())
            && self.has_different_source(mounted, line, false)
    }

    /// Returns a mount point below `path`, if there is one.
    pub(crate) fn first_submount(&mut self, path: &Path) -> Option<PathBuf> {
        let real_path = std::fs::canonicalize(path).unwrap_or_else(|_| path.to_path_buf());
        self.host.mounts_within(&real_path).into_iter().find(|other| *other != real_path)
    }

    /// Fails if other file systems are mounted below `path`.
    pub(super) fn require_no_submounts(&mut self, path: &Path) -> Result<(), ModuleError> {
        let Some(submount) = self.first_submount(path) else { return Ok(()) };
        let failure = Failure::new(format!(
            "cannot unmount {}: {} is mounted below it",
            path.display(),
            submount.display()
        ));
        Err(self.host.failure_or_unknown(failure.hint("unmount that first")))
    }

    /// Fails if the directory or device to mount does not exist.
    pub(super) fn require_source(&mut self, line: &FstabEntry) -> Result<(), ModuleError> {
        let source = &line.source;
        let is_path = line.is_bind() && source.starts_with('/') || source.starts_with("/dev/");
        if !is_path
            || self.host.is_planned_device(source)
            || self.host.files().stat_followed(Path::new(source))?.is_some()
        {
            return Ok(());
        }
        let failure =
            Failure::new(format!("cannot mount {source} at {}: it does not exist", line.path));
        Err(self.host.failure_or_unknown(
            failure.hint("is the name correct, and is it created before this task?"),
        ))
    }

    /// Test-mounts an fstab entry at a temporary directory and unmounts it again, so that the
    /// existing mount is kept if the new one fails. Does nothing in a plan or for a bind mount of a
    /// file.
    pub(super) fn test_mount(&mut self, line: &FstabEntry) -> Result<(), ModuleError> {
        if !self.host.is_live() {
            return Ok(());
        }
        let directory = TestMountPoint::new()?;
        let mount_path = directory.0.display().to_string();
        let mut source = line.source.clone();
        if line.is_bind() && Path::new(&source).is_file() {
            // A file can only be mounted on a file, so only its existence can be checked in
            // advance.
            return Ok(());
        }
        if line.is_bind() {
            source =
                std::fs::canonicalize(&source).map_or(source, |real| real.display().to_string());
        }
        let error_context = format!(
            "the mount at {} is unchanged: {} cannot be mounted in its place",
            line.path, line.source
        );
        self.run_mount_command(
            &["mount", "-t", &line.fstype, "-o", &line.options, "--", &source, &mount_path],
            &error_context,
        )?;
        self.run_mount_command(
            &["umount", "--", &mount_path],
            &format!("cannot unmount {mount_path} again"),
        )
    }
}

/// Returns the topmost mount at a path.
fn topmost_mount(path: &Path) -> Option<MountPoint> {
    let real = std::fs::canonicalize(path).unwrap_or_else(|_| path.to_path_buf());
    mount_points().into_iter().rev().find(|point| point.path == real)
}

/// An empty directory for a test mount. It is never removed recursively, because the file system
/// may still be mounted.
struct TestMountPoint(PathBuf);

impl TestMountPoint {
    fn new() -> Result<TestMountPoint, ModuleError> {
        use std::os::unix::fs::DirBuilderExt;
        let timestamp = std::time::SystemTime::now()
            .duration_since(std::time::UNIX_EPOCH)
            .unwrap_or_default()
            .as_nanos();
        let base =
            ["/run", "/tmp"].into_iter().find(|base| Path::new(base).is_dir()).unwrap_or("/");
        let path = Path::new(base).join(format!("engine-mount-{}-{timestamp}", std::process::id()));
        let created = std::fs::DirBuilder::new().mode(0o700).create(&path);
        created.map_err(|e| {
            ModuleError::failed(format!("cannot create the directory {}: {e}", path.display()))
        })?;
        Ok(TestMountPoint(path))
    }
}

impl Drop for TestMountPoint {
    fn drop(&mut self) {
        // This fails harmlessly if something is still mounted there.
        let _ = std::fs::remove_dir(&self.0);
    }
}
