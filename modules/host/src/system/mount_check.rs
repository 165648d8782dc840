//! Whether what is mounted is what a line of fstab declares, whatever names both have; and the proof of what is to take its place.

use super::devices::Device;
use super::mount_table::{MountPoint, is_one, mount_points};
use super::mounts::{KIND, Line, Mounted, Mounts, is_type};
use crate::calls::device_parts;
use protocol::outcome::{Failure, ModuleError};
use std::path::{Path, PathBuf};

/// Types that are mounted from another machine, under the name that they were asked for by.
const REMOTE: [&str; 6] = ["nfs", "nfs4", "cifs", "smb3", "fuse.glusterfs", "fuse.sshfs"];

impl Mounts<'_> {
    /// Whether what is mounted is another thing than the line declares. `renamed`: the line has just changed, so a source that is not there
    /// is not taken for the one that is mounted.
    pub(super) fn is_other(&mut self, now: &Mounted, line: &Line, renamed: bool) -> bool {
        let path = Path::new(&line.path);
        if self.host.remembered(KIND, &line.path).is_some() {
            return now.source != line.source && !self.host.is_one_device(&now.source, &line.source);
        }
        let point = top(path);
        if line.bind() {
            // Both sides of a bind mount are one folder, or one file.
            return !is_one(path, Path::new(&line.source));
        }
        if !is_type(&now.fstype, &line.fstype) {
            return true;
        }
        let named = |text: &str| text.replace(":/", ":").trim_end_matches('/').to_string();
        if REMOTE.contains(&now.fstype.as_str()) {
            return named(&now.source) != named(&line.source);
        }
        let Some(point) = point.filter(|point| device_parts(point.device).0 != 0 || now.source.starts_with("/dev/")) else {
            return false;
        };
        let there = match device_parts(point.device).0 {
            0 => Device::at(Path::new(&point.source)),
            _ => Some(Device::numbered(point.device)),
        };
        match self.host.device(&line.source) {
            // A part of the file system is mounted where all of it is to be; btrfs shows its subvolumes in this way.
            Some(wanted) => there.is_some_and(|there| there != wanted) || point.root != Path::new("/") && now.fstype != "btrfs",
            None => renamed && now.source != line.source,
        }
    }

    /// Describes the source of a mount for messages; a bind mount of a subfolder reads `FOLDER of SOURCE`.
    pub(super) fn shown_source(&self, now: &Mounted) -> String {
        match top(Path::new(&now.path)).filter(|point| point.root != Path::new("/")) {
            Some(point) => format!("{} of {}", point.root.display(), now.source),
            None => now.source.clone(),
        }
    }

    /// Refuses to unmount what other file systems are mounted in.
    pub(super) fn require_nothing_below(&mut self, path: &Path) -> Result<(), ModuleError> {
        let at = std::fs::canonicalize(path).unwrap_or_else(|_| path.to_path_buf());
        let Some(below) = self.host.mounts_within(&at).into_iter().find(|other| *other != at) else { return Ok(()) };
        let failure = Failure::new(format!("cannot unmount {}: {} is mounted below it", path.display(), below.display()));
        Err(self.host.unless_prevented(failure.hint("unmount that first")))
    }

    /// Refuses a folder or device to mount that is not there.
    pub(super) fn require_source(&mut self, line: &Line) -> Result<(), ModuleError> {
        let source = &line.source;
        let is_path = line.bind() && source.starts_with('/') || source.starts_with("/dev/");
        if !is_path || self.host.is_planned_device(source) || self.host.files().stat_followed(Path::new(source))?.is_some() {
            return Ok(());
        }
        let failure = Failure::new(format!("cannot mount {source} at {}: it does not exist", line.path));
        Err(self.host.unless_prevented(failure.hint("is its name right, and is it made before?")))
    }

    /// Test-mounts a line at a temporary folder and unmounts it again, so that the mount that it is to replace stays if it fails. Does
    /// nothing in a plan or for a bind mount of a file.
    pub(super) fn prove(&mut self, line: &Line) -> Result<(), ModuleError> {
        if !self.host.is_live() {
            return Ok(());
        }
        let folder = Trial::new()?;
        let place = folder.0.display().to_string();
        let mut source = line.source.clone();
        if line.bind() && Path::new(&source).is_file() {
            // A file is mounted on a file: that it is there is all that can be told before.
            return Ok(());
        }
        if line.bind() {
            source = std::fs::canonicalize(&source).map_or(source, |real| real.display().to_string());
        }
        let doing = format!("{} stays as it is mounted: {} cannot take its place", line.path, line.source);
        self.act(&["mount", "-t", &line.fstype, "-o", &line.options, "--", &source, &place], &doing)?;
        self.act(&["umount", "--", &place], &format!("cannot unmount {place} again"))
    }
}

/// What is mounted last at a path.
fn top(path: &Path) -> Option<MountPoint> {
    let real = std::fs::canonicalize(path).unwrap_or_else(|_| path.to_path_buf());
    mount_points().into_iter().rev().find(|point| point.path == real)
}

/// An empty folder to mount something at. It is never removed with what it holds: that may be what is mounted.
struct Trial(PathBuf);

impl Trial {
    fn new() -> Result<Trial, ModuleError> {
        use std::os::unix::fs::DirBuilderExt;
        let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default().as_nanos();
        let base = ["/run", "/tmp"].into_iter().find(|base| Path::new(base).is_dir()).unwrap_or("/");
        let path = Path::new(base).join(format!("engine-mount-{}-{now}", std::process::id()));
        let made = std::fs::DirBuilder::new().mode(0o700).create(&path);
        made.map_err(|e| ModuleError::failed(format!("cannot make the folder {}: {e}", path.display())))?;
        Ok(Trial(path))
    }
}

impl Drop for Trial {
    fn drop(&mut self) {
        // It fails, and harms nothing, should something still be mounted there.
        let _ = std::fs::remove_dir(&self.0);
    }
}
