//! Reads device attributes from sysfs, where each attribute is a one-line file.

use super::read_to_text;
use rustix::fs::{Dir, Mode, OFlags, open, openat};
use std::os::fd::OwnedFd;
use std::path::Path;

const READ_FLAGS: OFlags = OFlags::RDONLY.union(OFlags::CLOEXEC);

/// A device's sysfs directory, which may be missing. It is kept open because its path has many
/// components and symlinks, and resolving it for each attribute would take longer than the read.
pub(super) struct Device(Option<OwnedFd>);

impl Device {
    /// Opens a device's directory.
    pub(super) fn at(path: impl AsRef<Path>) -> Device {
        Device(open(path.as_ref(), READ_FLAGS | OFlags::DIRECTORY, Mode::empty()).ok())
    }

    fn open(&self, name: &str, flags: OFlags) -> Option<OwnedFd> {
        openat(self.0.as_ref()?, name, READ_FLAGS | flags, Mode::empty()).ok()
    }

    /// Opens a subdirectory, such as a partition's.
    pub(super) fn subdirectory(&self, name: &str) -> Device {
        Device(self.open(name, OFlags::DIRECTORY))
    }

    /// Returns true if the directory exists.
    pub(super) fn exists(&self) -> bool {
        self.0.is_some()
    }

    /// Returns an attribute's trimmed text, or `None` if it is unreadable or empty.
    pub(super) fn attribute(&self, name: &str) -> Option<String> {
        let text = read_to_text(self.open(name, OFlags::empty())?.into())?;
        Some(text.trim().to_owned()).filter(|text| !text.is_empty())
    }

    /// Parses an attribute as a decimal number.
    pub(super) fn numeric_attribute<T: std::str::FromStr>(&self, name: &str) -> Option<T> {
        self.attribute(name)?.parse().ok()
    }

    /// Returns the sorted entry names of a subdirectory, or of this directory for `.`.
    pub(super) fn list_directory(&self, directory: &str) -> Vec<String> {
        let entries = self
            .open(directory, OFlags::DIRECTORY)
            .and_then(|directory| Dir::new(directory).ok())
            .into_iter()
            .flatten();
        let names = entries
            .map_while(Result::ok)
            .map(|entry| entry.file_name().to_string_lossy().into_owned());
        let mut names: Vec<String> = names.filter(|name| name != "." && name != "..").collect();
        names.sort();
        names
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attributes_are_read_below_a_folder_that_may_be_missing() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::create_dir(directory.path().join("queue")).unwrap();
        for (name, text) in
            [("size", &b"42\n"[..]), ("empty", b"\n"), ("queue/model", b" A\xff \n")]
        {
            std::fs::write(directory.path().join(name), text).unwrap();
        }
        let device = Device::at(directory.path());
        assert_eq!(
            (
                device.numeric_attribute("size"),
                device.attribute("empty"),
                device.attribute("queue"),
                device.attribute("none")
            ),
            (Some(42), None, None, None)
        );
        assert_eq!(device.subdirectory("queue").attribute("model").as_deref(), Some("A\u{fffd}"));
        assert_eq!(device.list_directory("."), ["empty", "queue", "size"]);
        let missing = device.subdirectory("size");
        assert_eq!(
            (missing.exists(), missing.attribute("size"), missing.list_directory(".").len()),
            (false, None, 0)
        );
    }
}
