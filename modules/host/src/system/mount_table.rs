//! The kernel's mount table for this process's mount namespace, with paths as raw bytes.

use crate::Host;
use crate::calls::{device_number, device_parts};
use protocol::value::Value;
use std::ffi::OsString;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};

/// One line of `/proc/self/mountinfo`; see proc_pid_mountinfo(5).
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MountPoint {
    /// The mount point.
    pub(crate) path: PathBuf,
    /// The device number. The major number is 0 for file systems without a device number of their
    /// own, such as tmpfs and btrfs.
    pub(crate) device: u64,
    /// The directory of the file system that is mounted: `/` unless only a subtree is.
    pub(crate) root: PathBuf,
    /// The source, such as a device or `host:/export`.
    pub(crate) source: OsString,
    /// The file system type.
    pub(crate) fstype: OsString,
}

/// Returns all mounts in the order in which they were mounted; empty if the table cannot be read.
pub(crate) fn mount_points() -> Vec<MountPoint> {
    parse(&read_mountinfo().unwrap_or_default())
}

/// Returns true if the file system at a mount point has another one, as with a bind mount.
pub(super) fn is_mounted_elsewhere(path: &Path) -> bool {
    let table = mount_points();
    let device = table.iter().rfind(|mount| mount.path == path).map(|mount| mount.device);
    table.iter().filter(|mount| Some(mount.device) == device).count() > 1
}

/// Reads the raw `mountinfo` of this thread, which may differ from its process's; falls back to the
/// process's.
pub(crate) fn read_mountinfo() -> std::io::Result<Vec<u8>> {
    std::fs::read("/proc/thread-self/mountinfo").or_else(|_| std::fs::read("/proc/self/mountinfo"))
}

fn parse(table: &[u8]) -> Vec<MountPoint> {
    let point = |line: &[u8]| {
        let fields: Vec<&[u8]> = line.split(|byte| *byte == b' ').collect();
        // There is a variable number of optional fields between the options and the type.
        let after = fields.iter().position(|field| *field == b"-")?;
        let (major, minor) = std::str::from_utf8(fields.get(2)?).ok()?.split_once(':')?;
        let text =
            |at: usize| fields.get(at).map(|field| OsString::from_vec(decode_octal_escapes(field)));
        Some(MountPoint {
            path: text(4)?.into(),
            device: device_number(major.parse().ok()?, minor.parse().ok()?),
            root: text(3)?.into(),
            source: text(after + 2)?,
            fstype: text(after + 1)?,
        })
    };
    table.split(|byte| *byte == b'\n').filter_map(point).collect()
}

/// Decodes the octal escapes, such as `\040` for a space, of the kernel's mount tables.
pub(crate) fn decode_octal_escapes(raw: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(raw.len());
    let mut at = 0;
    while let Some(byte) = raw.get(at) {
        let octal = (*byte == b'\\')
            .then(|| raw.get(at + 1..at + 4))
            .flatten()
            .and_then(|octal| std::str::from_utf8(octal).ok());
        let octal = octal.filter(|octal| octal.bytes().all(|digit| digit.is_ascii_digit()));
        match octal.and_then(|octal| u8::from_str_radix(octal, 8).ok()) {
            Some(other) => {
                bytes.push(other);
                at += 4;
            }
            None => {
                bytes.push(*byte);
                at += 1;
            }
        }
    }
    bytes
}

impl Host {
    /// Returns the mount points at or below `root`, which must contain no links, including those
    /// that this plan would mount.
    pub fn mounts_within(&mut self, root: &Path) -> Vec<PathBuf> {
        let mut uncached = None;
        let table = self.traversal_lookups::<Option<Vec<MountPoint>>>().unwrap_or(&mut uncached);
        let paths = table.get_or_insert_with(mount_points).iter().map(|point| &point.path);
        let prefix = crate::without_redundant_parts(root);
        // Comparing bytes first is much faster than comparing components.
        let is_within = |path: &&PathBuf| {
            path.as_os_str().as_bytes().starts_with(prefix.as_os_str().as_bytes())
                && path.starts_with(root)
        };
        let mut found: Vec<PathBuf> = paths.filter(is_within).cloned().collect();
        if !self.is_live() {
            let planned: Vec<(PathBuf, bool)> = self
                .overlay()
                .states_of("mount")
                .map(|(path, state)| (PathBuf::from(path), !matches!(state, Value::Null)))
                .collect();
            for (path, mounted) in planned {
                found.retain(|other| *other != path);
                if mounted && path.starts_with(root) {
                    found.push(path);
                }
            }
        }
        found.sort();
        found.dedup();
        found
    }
}

/// Returns true if two paths refer to the same file or directory, as both sides of a bind mount do.
pub fn is_same_file(first: &Path, second: &Path) -> bool {
    use std::os::unix::fs::MetadataExt;
    let file_id =
        |path: &Path| std::fs::metadata(path).map(|metadata| (metadata.dev(), metadata.ino())).ok();
    file_id(first).is_some_and(|found| Some(found) == file_id(second))
}

/// Returns true if a mount comes from the block device `number`: by its device number or, for file
/// systems without one such as btrfs, by its source path.
pub(crate) fn is_mount_of_device(point: &MountPoint, number: u64) -> bool {
    use std::os::unix::fs::{FileTypeExt, MetadataExt};
    let matches_source_path = || {
        let source = Path::new(&point.source);
        source.as_os_str().as_bytes().starts_with(b"/")
            && std::fs::metadata(source).is_ok_and(|metadata| {
                metadata.file_type().is_block_device() && metadata.rdev() == number
            })
    };
    point.device == number || device_parts(point.device).0 == 0 && matches_source_path()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mount_points_are_bytes() {
        let table =
            b"36 35 7:3 /old /mnt/caf\xe9\\040x rw,noatime master:1 - ext4 /dev/loop3 rw\n25 1 0:5 / /dev rw - devtmpfs udev rw\nx\n";
        let points = parse(table);
        assert_eq!(
            (points.len(), points[0].path.as_os_str().as_bytes()),
            (2, b"/mnt/caf\xe9 x".as_slice())
        );
        assert_eq!(
            (points[0].device, points[0].root.as_path()),
            (device_number(7, 3), Path::new("/old"))
        );
        assert_eq!(
            (points[1].fstype.as_bytes(), points[1].source.as_bytes()),
            (b"devtmpfs".as_slice(), b"udev".as_slice())
        );
    }
}
