//! Reads the attributes of a device in sysfs, each of which is a file of one line.

use super::text_of;
use rustix::fs::{Dir, Mode, OFlags, open, openat};
use std::os::fd::OwnedFd;
use std::path::Path;

const READING: OFlags = OFlags::RDONLY.union(OFlags::CLOEXEC);

/// The folder of a device, which may be missing. It is held open, since the way there leads through links and many folders, and going it
/// for each attribute takes longer than reading them.
pub(super) struct Device(Option<OwnedFd>);

impl Device {
    /// Opens the folder of a device.
    pub(super) fn at(path: impl AsRef<Path>) -> Device {
        Device(open(path.as_ref(), READING | OFlags::DIRECTORY, Mode::empty()).ok())
    }

    fn open(&self, name: &str, flags: OFlags) -> Option<OwnedFd> {
        openat(self.0.as_ref()?, name, READING | flags, Mode::empty()).ok()
    }

    /// Opens a folder in this one, such as that of a partition.
    pub(super) fn below(&self, name: &str) -> Device {
        Device(self.open(name, OFlags::DIRECTORY))
    }

    /// Returns true if the folder is there.
    pub(super) fn exists(&self) -> bool {
        self.0.is_some()
    }

    /// Returns an attribute's trimmed text, or `None` if it is unreadable or empty.
    pub(super) fn line(&self, name: &str) -> Option<String> {
        let text = text_of(self.open(name, OFlags::empty())?.into())?;
        Some(text.trim().to_owned()).filter(|text| !text.is_empty())
    }

    /// Returns an attribute that is a decimal number.
    pub(super) fn number<T: std::str::FromStr>(&self, name: &str) -> Option<T> {
        self.line(name)?.parse().ok()
    }

    /// Returns the sorted names in a folder below this one; `.` is this one.
    pub(super) fn names_in(&self, folder: &str) -> Vec<String> {
        let entries = self.open(folder, OFlags::DIRECTORY).and_then(|folder| Dir::new(folder).ok()).into_iter().flatten();
        let names = entries.map_while(Result::ok).map(|entry| entry.file_name().to_string_lossy().into_owned());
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
        let folder = tempfile::tempdir().unwrap();
        std::fs::create_dir(folder.path().join("queue")).unwrap();
        for (name, text) in [("size", &b"42\n"[..]), ("empty", b"\n"), ("queue/model", b" A\xff \n")] {
            std::fs::write(folder.path().join(name), text).unwrap();
        }
        let device = Device::at(folder.path());
        assert_eq!((device.number("size"), device.line("empty"), device.line("queue"), device.line("none")), (Some(42), None, None, None));
        assert_eq!(device.below("queue").line("model").as_deref(), Some("A\u{fffd}"));
        assert_eq!(device.names_in("."), ["empty", "queue", "size"]);
        let missing = device.below("size");
        assert_eq!((missing.exists(), missing.line("size"), missing.names_in(".").len()), (false, None, 0));
    }
}
