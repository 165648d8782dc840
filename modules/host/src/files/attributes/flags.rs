//! File attributes, as shown by `lsattr` and set by `chattr`.

use crate::calls;
use crate::files::metadata::context::SecurityContext;
use crate::files::metadata::xattrs;
use crate::files::{FileKind, Files, Stat, system};
use crate::overlay::OverlayEntry;
use protocol::arguments::{ArgumentType, FromValue};
use protocol::change::Change;
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::fs::File;
use std::io;
use std::path::Path;

/// Each attribute's letter, kernel bit and name in task results, in `lsattr` order.
const ATTRIBUTES: [(char, u32, &str); 21] = [
    ('s', 0x1, "zero"),
    ('u', 0x2, "undelete"),
    ('S', 0x8, "synchronous"),
    ('D', 0x1_0000, "dirsync"),
    ('i', 0x10, "immutable"),
    ('a', 0x20, "append"),
    ('d', 0x40, "nodump"),
    ('A', 0x80, "noatime"),
    ('c', 0x4, "compressed"),
    ('E', 0x800, "encrypted"),
    ('j', 0x4000, "journalled"),
    ('I', 0x1000, "indexed"),
    ('t', 0x8000, "notail"),
    ('T', 0x2_0000, "blockroot"),
    ('e', EXTENTS, "extents"),
    ('C', 0x80_0000, "nocow"),
    ('x', 0x200_0000, ""),
    ('F', 0x4000_0000, ""),
    ('N', 0x1000_0000, "inline"),
    ('P', 0x2000_0000, ""),
    ('m', 0x400, ""),
];

/// The extents flag, which describes how a file's blocks are mapped. As with `chattr`, setting an
/// exact list of attributes preserves it.
const EXTENTS: u32 = 0x8_0000;

/// Attributes that only the file system can set.
const READ_ONLY_LETTERS: &str = "EIN";

/// A task's `attributes` value: letters after `+`, `-` or `=`. Without an operator, `=` is implied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ChattrFlags {
    operator: char,
    bits: u32,
}

impl FromValue for ChattrFlags {
    const KIND: ArgumentType = ArgumentType::of("string");

    fn from_value(value: &Value) -> Result<Self, String> {
        let text = value.reveal().to_string();
        let (operator, letters) = match text.chars().next() {
            None => ('+', ""),
            Some(sign @ ('+' | '-' | '=')) => (sign, &text[1..]),
            Some(_) => ('=', text.as_str()),
        };
        let bit = |letter| {
            ATTRIBUTES
                .iter()
                .find(|(known, ..)| *known == letter && !READ_ONLY_LETTERS.contains(letter))
                .map(|(_, bit, _)| *bit)
        };
        let bits = letters.chars().map(bit).try_fold(0, |all, bit| Some(all | bit?));
        let bits = bits.ok_or_else(|| {
            format!("must be letters that `chattr` sets, such as \"+i\", not {text:?}")
        })?;
        Ok(ChattrFlags { operator, bits })
    }
    fn blank() -> Self {
        ChattrFlags { operator: '+', bits: 0 }
    }
}

impl ChattrFlags {
    /// Returns the attribute bits that result from applying these flags to `current`.
    pub fn apply(self, current: u32) -> u32 {
        match self.operator {
            '+' => current | self.bits,
            '-' => current & !self.bits,
            _ => {
                let preserved_bits = ATTRIBUTES
                    .iter()
                    .filter(|(letter, ..)| READ_ONLY_LETTERS.contains(*letter))
                    .fold(EXTENTS, |all, (_, bit, _)| all | bit);
                current & preserved_bits | self.bits
            }
        }
    }

    /// Applies these flags to a file or directory, as `chattr` does. Fails for anything else,
    /// symlinks included.
    pub(crate) fn apply_to_path(self, path: &Path) -> io::Result<()> {
        let file = open(path)?;
        let current = calls::flags(&file)?;
        let new_flags = self.apply(current);
        if new_flags != current {
            calls::set_flags(&file, new_flags)?;
        }
        Ok(())
    }
}

/// Opens only a regular file or directory, because opening a device can have side effects.
fn open(path: &Path) -> io::Result<File> {
    let kind = std::fs::symlink_metadata(path)?.file_type();
    if !kind.is_file() && !kind.is_dir() {
        return Err(io::ErrorKind::Unsupported.into());
    }
    system::open(path)
}

/// Converts attribute bits to letters.
fn bits_to_letters(bits: u32) -> String {
    ATTRIBUTES.iter().filter(|(_, bit, _)| bits & bit != 0).map(|(letter, ..)| *letter).collect()
}

/// Converts attribute letters to names, skipping letters that have none.
pub fn letters_to_names(letters: &str) -> Vec<&'static str> {
    let attributes =
        letters.chars().filter_map(|c| ATTRIBUTES.iter().find(|(letter, ..)| *letter == c));
    attributes.map(|(.., name)| *name).filter(|name| !name.is_empty()).collect()
}

impl Files<'_> {
    /// Returns the attributes of `path` as letters, or `None` if its file system does not support
    /// them.
    pub fn attribute_letters(&mut self, path: &Path, stat: &Stat) -> Option<String> {
        let resolved = self.resolve_symlinks(path).ok()?;
        self.attribute_bits(&resolved, stat).map(bits_to_letters)
    }

    /// Returns the SELinux user, role, type and level of `path`, or `None` on a host without
    /// SELinux.
    pub fn selinux_context(&mut self, path: &Path) -> Option<Vec<String>> {
        let resolved = self.resolve_symlinks(path).ok()?;
        let context = SecurityContext::parse(&xattrs::read_label(&resolved)?);
        Some(context.parts().map(str::to_owned).collect())
    }

    /// Returns the inode's generation number, or `None` if the file system has none.
    pub fn inode_generation(&mut self, path: &Path, stat: &Stat) -> Option<u32> {
        /// `FS_IOC_GETVERSION` from `linux/fs.h`.
        const GET_VERSION: rustix::ioctl::Opcode =
            rustix::ioctl::opcode::read::<std::ffi::c_long>(b'v', 1);
        if stat.inode == 0 {
            return None;
        }
        let file = open(&self.resolve_symlinks(path).ok()?).ok()?;
        // SAFETY: File systems write an `int`, regardless of the size encoded in the opcode.
        unsafe { rustix::ioctl::ioctl(file, rustix::ioctl::Getter::<GET_VERSION, u32>::new()).ok() }
    }

    /// Returns the `chattr` attribute bits of the entry that `stat` describes. `resolved` must
    /// contain no symlinks.
    pub(crate) fn attribute_bits(&self, resolved: &Path, stat: &Stat) -> Option<u32> {
        if !matches!(stat.kind, FileKind::File | FileKind::Directory) {
            return None;
        }
        if !self.host.live
            && let OverlayEntry::Present(node) = self.host.overlay.lookup(resolved)
            && (node.flags.is_some() || stat.inode == 0)
        {
            return node.flags;
        }
        calls::flags(&open(resolved).ok()?).ok()
    }

    /// Adds an `attributes` field to `change` if `wanted` would alter the path's `chattr`
    /// attributes. Fails if the file system does not support them.
    pub(crate) fn with_flags(
        &self,
        change: Change,
        resolved: &Path,
        before: Option<&Stat>,
        wanted: ChattrFlags,
    ) -> Result<Change, ModuleError> {
        let previous = before.and_then(|before| self.attribute_bits(resolved, before));
        if before.is_some_and(|before| before.inode != 0) && previous.is_none() {
            return Err(ModuleError::failed(format!(
                "cannot set attributes of {}: its file system does not support them",
                resolved.display()
            )));
        }
        let (old_flags, new_flags) =
            (previous.unwrap_or_default(), wanted.apply(previous.unwrap_or_default()));
        Ok(if new_flags == old_flags {
            change
        } else {
            change.field("attributes", previous.map(bits_to_letters), bits_to_letters(new_flags))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attribute_names() {
        assert_eq!(letters_to_names("iex"), ["immutable", "extents"]);
    }

    #[test]
    fn operators_add_remove_and_set() {
        for (given, before, after) in [
            ("+A", "de", "dAe"),
            ("-d", "de", "e"),
            ("A", "de", "Ae"),
            ("=dA", "ie", "dAe"),
            ("", "de", "de"),
            ("i", "Ie", "iIe"),
        ] {
            let bits = ATTRIBUTES
                .iter()
                .filter(|(letter, ..)| before.contains(*letter))
                .fold(0, |all, (_, bit, _)| all | bit);
            assert_eq!(
                bits_to_letters(ChattrFlags::from_value(&Value::str(given)).unwrap().apply(bits)),
                after,
                "{given} {before}"
            );
        }
        for wrong in ["+z", "I", "+A-d", "----e----"] {
            assert!(ChattrFlags::from_value(&Value::str(wrong)).is_err(), "{wrong}");
        }
    }
}
