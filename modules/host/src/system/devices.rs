//! Block devices and image files: resolves their names, and checks their content before they are
//! overwritten.

use super::mount_table::{MountPoint, decode_octal_escapes, is_mount_of_device, mount_points};
use crate::calls::{device_number, device_parts};
use crate::overlay::creators::HostObject;
use crate::{Command, Host};
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use std::ffi::OsString;
use std::fs;
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::{FileTypeExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// The overlay's kind for the signatures that a plan expects on devices.
const KIND: &str = "device";
/// libblkid's names for partition table signatures.
const PARTITION_TABLE_SIGNATURES: [&str; 12] = [
    "dos",
    "gpt",
    "PMBR",
    "mac",
    "sun",
    "sgi",
    "bsd",
    "solaris_x86",
    "unixware",
    "ultrix",
    "atari",
    "aix",
];
/// The device tags in fstab(5), each with the directory of its udev links.
const TAGS: [(&str, &str); 4] = [
    ("UUID=", "by-uuid"),
    ("LABEL=", "by-label"),
    ("PARTUUID=", "by-partuuid"),
    ("PARTLABEL=", "by-partlabel"),
];

/// The identity of a device, independent of its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Device {
    /// A block device by its number.
    Block(u64),
    /// An image file, by its device and inode numbers. A loop device that covers the whole file has
    /// the same identity.
    Image(u64, u64),
}

impl Device {
    /// Returns the device at a path, following links; `None` if it is neither a block device nor a
    /// file.
    pub(crate) fn from_path(path: &Path) -> Option<Device> {
        let metadata = fs::metadata(path).ok()?;
        match metadata.file_type() {
            kind if kind.is_block_device() => Some(Device::from_number(metadata.rdev())),
            kind if kind.is_file() => Some(Device::Image(metadata.dev(), metadata.ino())),
            _ => None,
        }
    }

    /// Resolves a path, or an fstab tag such as `UUID=…` for which udev has created a link.
    pub(crate) fn from_name(name: &str) -> Option<Device> {
        match split_tag(name) {
            Some((_, links, value)) => {
                // Escape special characters as udev does.
                let link = value.replace('\\', "\\x5c").replace('/', "\\x2f").replace(' ', "\\x20");
                Device::from_path(&Path::new("/dev/disk").join(links).join(link))
            }
            None => Device::from_path(Path::new(name)),
        }
    }

    /// Returns the device with this device number; a loop device that covers a whole file counts as
    /// that file.
    pub(crate) fn from_number(number: u64) -> Device {
        let loop_attribute =
            |name: &str| fs::read(sysfs_directory(number).join("loop").join(name)).ok();
        let maps_whole_file = loop_attribute("offset")
            .is_some_and(|offset| offset.trim_ascii() == b"0")
            && loop_attribute("sizelimit").is_some_and(|limit| limit.trim_ascii() == b"0");
        let file = loop_attribute("backing_file").filter(|_| maps_whole_file);
        let file = file
            .and_then(|path| fs::metadata(OsString::from_vec(path.trim_ascii_end().to_vec())).ok());
        file.map_or(Device::Block(number), |file| Device::Image(file.dev(), file.ino()))
    }

    fn overlay_key(self) -> String {
        format!("{self:?}")
    }
}

/// Splits a name such as `UUID=…` into its tag, its directory in `/dev/disk` and its value; `None`
/// for a path.
fn split_tag(name: &str) -> Option<(&'static str, &'static str, &str)> {
    let (tag, links) = TAGS.into_iter().find(|(tag, _)| name.starts_with(tag))?;
    Some((tag, links, name[tag.len()..].trim_matches('"')))
}

/// Returns the sysfs directory of a block device.
fn sysfs_directory(number: u64) -> PathBuf {
    let (major, minor) = device_parts(number);
    PathBuf::from(format!("/sys/dev/block/{major}:{minor}"))
}

/// Returns true if a signature belongs to a partition table.
pub fn is_partition_table(signature: &str) -> bool {
    PARTITION_TABLE_SIGNATURES.contains(&signature)
}

/// Describes libblkid signatures in words, for messages and changes. Saved plans store the wording
/// as an attribute value.
pub fn describe_signatures(signatures: &[String]) -> String {
    let describe = |signature: &String| match signature.as_str() {
        table if is_partition_table(table) => format!("a table of partitions ({table})"),
        "LVM2_member" => "a physical volume of LVM (LVM2_member)".to_string(),
        member if member.ends_with("_member") => format!("a member of something else ({member})"),
        "crypto_LUKS" => "an encrypted volume (crypto_LUKS)".to_string(),
        other => other.to_string(),
    };
    // A `gpt` table always includes a protective MBR.
    let descriptions = signatures.iter().filter(|kind| *kind != "PMBR" || signatures.len() == 1);
    descriptions.map(describe).collect::<Vec<_>>().join(" and ")
}

/// Returns the distinct signatures in the output of `wipefs --parsable`, whose last column is the
/// type.
fn parse_signatures(text: &str) -> Vec<String> {
    let mut found: Vec<String> = Vec::new();
    for line in text.lines().filter(|line| !line.starts_with('#')) {
        let kind = line.rsplit(',').next().unwrap_or_default().trim().to_string();
        if !kind.is_empty() && !found.contains(&kind) {
            found.push(kind);
        }
    }
    found
}

impl Host {
    /// Resolves a path or an fstab tag such as `UUID=…`; `None` if there is no such device.
    pub(crate) fn resolve_device(&mut self, name: &str) -> Option<Device> {
        Device::from_name(name).or_else(|| {
            // Without udev, there are no links.
            let (tag, _, value) = split_tag(name)?;
            let output =
                self.query(&Command::new(["findfs".to_string(), format!("{tag}{value}")])).ok()?;
            Device::from_path(Path::new(output.stdout_text().trim())).filter(|_| output.success())
        })
    }

    /// Returns true if two names refer to the same device.
    pub(crate) fn is_same_device(&mut self, first: &str, second: &str) -> bool {
        first == second
            || self
                .resolve_device(first)
                .is_some_and(|device| self.resolve_device(second) == Some(device))
    }

    /// Returns the path with the kernel's name for a block device, if that path refers to the same
    /// device. Otherwise returns `path`.
    pub fn kernel_device_path(&self, path: &Path) -> PathBuf {
        let number = |path: &Path| {
            fs::metadata(path)
                .ok()
                .filter(|metadata| metadata.file_type().is_block_device())
                .map(|metadata| metadata.rdev())
        };
        let Some(found) = number(path) else { return path.to_path_buf() };
        let uevent = fs::read_to_string(sysfs_directory(found).join("uevent")).unwrap_or_default();
        let name = uevent
            .lines()
            .find_map(|line| line.strip_prefix("DEVNAME="))
            .map(|name| Path::new("/dev").join(name));
        name.filter(|name| number(name) == Some(found)).unwrap_or_else(|| path.to_path_buf())
    }

    /// Returns true if this plan creates the device: a logical volume or partition that does not
    /// exist yet.
    pub fn is_planned_device(&mut self, path: &str) -> bool {
        if self.is_live() || Path::new(path).exists() {
            return false;
        }
        let is_present = |state: &Value| !matches!(state, Value::Null);
        let overlay = self.overlay();
        let matches_volume = |name: &str| {
            let (group, volume) = name.strip_suffix(" size")?.split_once('/')?;
            // LVM doubles the hyphens in a name.
            let mapper_path =
                format!("/dev/mapper/{}-{}", group.replace('-', "--"), volume.replace('-', "--"));
            Some(path == format!("/dev/{group}/{volume}") || path == mapper_path)
        };
        let matches_partition = |name: &str| {
            let (disk, number) = name.strip_suffix(" state")?.rsplit_once(' ')?;
            let separator =
                if disk.ends_with(|last: char| last.is_ascii_digit()) { "p" } else { "" };
            Some(path == format!("{disk}{separator}{number}"))
        };
        // Any volume in a group that the plan creates is new, and is known only after apply.
        let is_in_volume_group = |name: &str| {
            let group = name.strip_suffix(" devices")?;
            Some(
                path.starts_with(&format!("/dev/{group}/"))
                    || path.starts_with(&format!("/dev/mapper/{}-", group.replace('-', "--"))),
            )
        };
        overlay
            .states_of("volume group")
            .any(|(name, state)| is_present(state) && is_in_volume_group(name) == Some(true))
            || overlay
                .states_of("logical volume")
                .any(|(name, state)| is_present(state) && matches_volume(name) == Some(true))
            || overlay
                .states_of("partition")
                .any(|(name, state)| is_present(state) && matches_partition(name) == Some(true))
    }

    /// Returns libblkid's names for all signatures on a device, or those that this plan would have
    /// written.
    ///
    /// # Errors
    /// The signatures cannot be read. The device must not be written to in that case.
    pub fn device_signatures(&mut self, device: &str) -> Result<Vec<String>, ModuleError> {
        let overlay_key = Device::from_path(Path::new(device))
            .map_or_else(|| device.to_string(), Device::overlay_key);
        if let Some(planned) = self.planned_state(KIND, &overlay_key) {
            return Ok(planned
                .as_list()
                .unwrap_or_default()
                .iter()
                .map(Value::to_string)
                .collect());
        }
        if self.is_planned_device(device) {
            return Ok(Vec::new());
        }
        if !self.has_program("wipefs") {
            return Err(self.missing_program_error(
                "wipefs",
                "it is needed to detect a device's contents: install the package `util-linux`, or `wipefs`",
            ));
        }
        let output = self.query(&Command::new(["wipefs", "--parsable", "--", device]))?;
        Ok(parse_signatures(
            &output
                .require_success(&format!("cannot detect the contents of {device}"))?
                .stdout_text(),
        ))
    }

    /// Returns true if this plan has rewritten the device's signatures, as by making a new file
    /// system on it.
    pub(super) fn has_planned_signatures(&mut self, device: &str) -> bool {
        let overlay_key = Device::from_path(Path::new(device))
            .map_or_else(|| device.to_string(), Device::overlay_key);
        self.planned_state(KIND, &overlay_key).is_some()
    }

    /// Returns true if this plan has made a device an LVM physical volume, so LVM does not list it
    /// yet.
    pub fn is_planned_physical_volume(&mut self, device: &str) -> bool {
        let overlay_key = Device::from_path(Path::new(device))
            .map_or_else(|| device.to_string(), Device::overlay_key);
        self.planned_state(KIND, &overlay_key)
            .is_some_and(|planned| planned == Value::list([Value::str("LVM2_member")]))
    }

    /// Records in a plan's overlay the signatures that a device will have.
    pub fn set_planned_signatures(&mut self, device: &str, signatures: &[&str]) {
        let overlay_key = Device::from_path(Path::new(device))
            .map_or_else(|| device.to_string(), Device::overlay_key);
        self.set_planned_state(
            KIND,
            &overlay_key,
            Value::list(signatures.iter().map(|name| Value::str(*name))),
        );
    }

    /// Checks that a device may be overwritten, and returns the signatures on it that would be
    /// lost.
    ///
    /// # Errors
    /// The device is in use, regardless of `force`; or it has signatures and `force` is false.
    pub fn require_overwritable_device(
        &mut self,
        device: &str,
        force: bool,
    ) -> Result<Vec<String>, ModuleError> {
        self.require_device_unused(device)?;
        let found = self.device_signatures(device)?;
        if found.is_empty() || force {
            return Ok(found);
        }
        let failure = Failure::new(format!(
            "{device} is not empty: it contains {}",
            describe_signatures(&found)
        ));
        Err(self.failure_or_unknown(
            failure.hint("is it the right device? `force: true` destroys its contents"),
        ))
    }

    /// Fails if a device or one of its partitions is mounted, used as swap or part of another
    /// device.
    ///
    /// # Errors
    /// The message describes how the device is used.
    pub fn require_device_unused(&mut self, device: &str) -> Result<(), ModuleError> {
        let Some(why) = self.describe_use(device) else { return Ok(()) };
        let failure = Failure::new(format!("{device} is in use: {why}"));
        Err(self.failure_or_unknown(failure.hint("stop using it first, if it is the right device")))
    }

    /// Describes how a device or image file is in use (mounted, swap, part of another device);
    /// `None` if it is unused.
    pub(crate) fn describe_use(&mut self, device: &str) -> Option<String> {
        let metadata = fs::metadata(device).ok()?;
        let mounts = mount_points();
        if metadata.file_type().is_block_device() {
            return self.describe_block_device_use(metadata.rdev(), &mounts, true);
        }
        if is_swap(&metadata) {
            return Some("it is used as swap".into());
        }
        // Check the loop devices backed by all or part of the file.
        let loops =
            fs::read_dir("/sys/block").into_iter().flatten().flatten().map(|entry| entry.path());
        let is_backed_by_image = |path: &PathBuf| {
            let file = fs::read(path.join("loop/backing_file")).ok();
            let file = file.and_then(|name| {
                fs::metadata(OsString::from_vec(name.trim_ascii_end().to_vec())).ok()
            });
            file.is_some_and(|file| (file.dev(), file.ino()) == (metadata.dev(), metadata.ino()))
        };
        let numbers: Vec<u64> =
            loops.filter(is_backed_by_image).filter_map(|path| read_device_number(&path)).collect();
        numbers.into_iter().find_map(|number| self.describe_block_device_use(number, &mounts, true))
    }

    /// Fails if a device that is to be removed, or a device built on it, is mounted or used as
    /// swap.
    ///
    /// # Errors
    /// The message names the mount point.
    pub fn require_unmounted(&mut self, device: &str) -> Result<(), ModuleError> {
        let mut pending: Vec<u64> = fs::metadata(device)
            .ok()
            .filter(|metadata| metadata.file_type().is_block_device())
            .map(|metadata| metadata.rdev())
            .into_iter()
            .collect();
        let mounts = mount_points();
        while let Some(number) = pending.pop() {
            if let Some(usage) = self.describe_direct_use(number, &mounts) {
                let failure = Failure::new(format!("cannot remove {device}: it is {usage}"));
                return Err(self.failure_or_unknown(
                    failure.hint("stop using it first, if it is the right device"),
                ));
            }
            let holders = fs::read_dir(sysfs_directory(number).join("holders"))
                .into_iter()
                .flatten()
                .flatten();
            pending.extend(holders.filter_map(|holder| read_device_number(&holder.path())));
        }
        Ok(())
    }

    /// Describes where a block device itself is mounted, or that it is used as swap.
    fn describe_direct_use(&mut self, number: u64, mounts: &[MountPoint]) -> Option<String> {
        for point in mounts.iter().filter(|point| is_mount_of_device(point, number)) {
            let planned = self.planned_state("mount", &point.path.display().to_string());
            if planned.is_none_or(|state| !matches!(state, Value::Null)) {
                return Some(format!("mounted at {}", point.path.display()));
            }
        }
        let name = fs::canonicalize(sysfs_directory(number)).ok()?;
        let metadata = fs::metadata(Path::new("/dev").join(name.file_name()?)).ok()?;
        is_swap(&metadata).then(|| "used as swap".to_string())
    }

    /// Describes how a block device or one of its partitions is in use. `is_whole_device` is false
    /// for a partition of the original device.
    fn describe_block_device_use(
        &mut self,
        number: u64,
        mounts: &[MountPoint],
        is_whole_device: bool,
    ) -> Option<String> {
        let directory = sysfs_directory(number);
        let path = fs::canonicalize(&directory).unwrap_or_else(|_| directory.clone());
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let subject =
            if is_whole_device { "it".to_string() } else { format!("its partition {name}") };
        if let Some(usage) = self.describe_direct_use(number, mounts) {
            return Some(format!("{subject} is {usage}"));
        }
        if let Some(holder) =
            fs::read_dir(directory.join("holders")).into_iter().flatten().flatten().next()
        {
            let holder = holder.file_name().to_string_lossy().into_owned();
            let mapper_name = fs::read_to_string(format!("/sys/class/block/{holder}/dm/name"));
            return Some(format!(
                "{subject} is part of {}",
                mapper_name.map_or(holder, |name| name.trim_end().to_string())
            ));
        }
        let partitions =
            fs::read_dir(&directory).into_iter().flatten().flatten().map(|entry| entry.path());
        let partitions: Vec<u64> = partitions
            .filter(|path| path.join("partition").exists())
            .filter_map(|path| read_device_number(&path))
            .collect();
        if let Some(found) = partitions
            .into_iter()
            .find_map(|part| self.describe_block_device_use(part, mounts, false))
        {
            return Some(found);
        }
        let is_unmounted = |state: &Value| matches!(state, Value::Null);
        let unmounts = !self.is_live()
            && self.overlay().states_of("mount").any(|(_, state)| is_unmounted(state));
        // An exclusive open fails if the device is in use, which reveals mounts that this process
        // cannot see.
        let exclusive_open = fs::OpenOptions::new()
            .read(true)
            .custom_flags(rustix::fs::OFlags::EXCL.bits() as i32)
            .open(Path::new("/dev").join(&name));
        let busy =
            exclusive_open.is_err_and(|error| error.kind() == std::io::ErrorKind::ResourceBusy);
        (is_whole_device && busy && !unmounts)
            .then(|| "the kernel reports it as busy; it may be mounted in a container".to_string())
    }

    /// Returns the failure as an error, or as unknown in a plan where an earlier action with
    /// unknown effects may prevent it.
    pub fn failure_or_unknown(&mut self, failure: Failure) -> ModuleError {
        match self.pending_creator(HostObject::Other) {
            Some(why) => {
                ModuleError::Unknown(format!("currently fails: {} ({why})", failure.message))
            }
            None => failure.into(),
        }
    }
}

/// Reads a block device's number from its sysfs directory.
fn read_device_number(path: &Path) -> Option<u64> {
    let text = fs::read_to_string(path.join("dev")).ok()?;
    let (major, minor) = text.trim().split_once(':')?;
    Some(device_number(major.parse().ok()?, minor.parse().ok()?))
}

/// Returns true if a file or device is in use as swap.
fn is_swap(metadata: &fs::Metadata) -> bool {
    let table = fs::read("/proc/swaps").unwrap_or_default();
    let names = table
        .split(|byte| *byte == b'\n')
        .skip(1)
        .filter_map(|line| line.split(|byte| byte.is_ascii_whitespace()).next());
    let mut swaps =
        names.filter_map(|name| fs::metadata(OsString::from_vec(decode_octal_escapes(name))).ok());
    swaps.any(|swap| match metadata.file_type().is_block_device() {
        true => swap.rdev() == metadata.rdev() && swap.file_type().is_block_device(),
        false => (swap.dev(), swap.ino()) == (metadata.dev(), metadata.ino()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ModuleRun;
    use crate::test_support::TestHost;

    #[test]
    fn parses_wipefs_output() {
        // The formats of util-linux 2.38 and 2.23.
        assert_eq!(
            parse_signatures("0x438,a66f,,ext4\n0x1fe,,,dos\n0x200,,,dos\n"),
            ["ext4", "dos"]
        );
        assert_eq!(parse_signatures("# offset,uuid,label,type\n0xff6,d804,,swap\n"), ["swap"]);
        assert_eq!(parse_signatures(""), [""; 0]);
        assert_eq!(
            describe_signatures(&["dos".into(), "ext4".into()]),
            "a table of partitions (dos) and ext4"
        );
    }

    #[test]
    fn a_file_is_one_device_by_all_its_names() {
        let mut harness = TestHost::new();
        harness.write("disk", [0; 4096]);
        harness.write("other", [0; 4096]);
        std::os::unix::fs::symlink("disk", harness.path("link")).expect("made");
        let name = |name: &str| harness.path(name).display().to_string();
        let (disk, link, other) = (name("disk"), name("link"), name("other"));
        assert!(
            harness.host.is_same_device(&disk, &link)
                && !harness.host.is_same_device(&disk, &other)
        );
        assert!(!harness.host.is_same_device("/nowhere/a", "/nowhere/b"));
    }

    #[test]
    fn planned_devices() {
        let mut harness = TestHost::new();
        harness.host.begin_module_run(ModuleRun::default());
        harness.host.set_planned_state("logical volume", "data/my-home size", Value::from(1_i64));
        harness.host.set_planned_state("partition", "/dev/nvme0n1 2 state", Value::str("present"));
        harness.host.set_planned_state("partition", "/dev/sdb 1 state", Value::Null);
        harness.host.set_planned_state(
            "volume group",
            "fresh devices",
            Value::list([Value::str("/dev/sdc")]),
        );
        for (path, planned) in [
            ("/dev/data/my-home", true),
            ("/dev/mapper/data-my--home", true),
            ("/dev/nvme0n1p2", true),
            ("/dev/sdb1", false),
            ("/dev/data/other", false),
            ("/dev/fresh/any", true),
        ] {
            assert_eq!(harness.host.is_planned_device(path), planned, "{path}");
        }
    }
}
