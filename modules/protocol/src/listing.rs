//! The listing of a directory on the controller, as sent to a host. It is a single string, because
//! a dictionary per file would take ten times the memory for hundreds of thousands of files.

use crate::arguments::{ArgumentType, FromValue};
use crate::value::Value;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use std::ffi::OsString;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// One entry of a listing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListingEntry<'a> {
    /// Its path relative to the directory.
    pub path: PathBuf,
    /// Its permissions, which are meaningless for a link.
    pub mode: u32,
    /// Its type.
    pub kind: ListingEntryKind<'a>,
}

/// The type of an entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ListingEntryKind<'a> {
    /// A directory.
    Directory,
    /// A file.
    File {
        /// The digest of its content in hex.
        hash: &'a str,
        /// Its size in bytes.
        size: u64,
    },
    /// A link to this target.
    Link(PathBuf),
}

/// The entries of a directory, with each subdirectory before its content.
///
/// An entry consists of a header (kind, mode, size and digest), its path and, for a link, its
/// target. Each field ends with NUL, which no path can contain. An uppercase kind letter means that
/// the names are not UTF-8 and are encoded in Base64.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Listing(Arc<str>);

/// Builds a listing.
#[derive(Debug, Default)]
pub struct ListingBuilder {
    text: String,
    count: usize,
}

impl ListingBuilder {
    /// Adds an entry.
    pub fn add(&mut self, entry: &ListingEntry<'_>) {
        let (letter, file_details, target) = match &entry.kind {
            ListingEntryKind::Directory => ('d', String::new(), None),
            ListingEntryKind::File { hash, size } => ('f', format!(" {size} {hash}"), None),
            ListingEntryKind::Link(target) => ('l', String::new(), Some(target.as_path())),
        };
        let names = || std::iter::once(entry.path.as_path()).chain(target);
        let is_text = names().all(|name| name.to_str().is_some());
        self.text.push(if is_text { letter } else { letter.to_ascii_uppercase() });
        self.text.push_str(&format!("{:o}{file_details}\0", entry.mode));
        for name in names() {
            match name.to_str().filter(|_| is_text) {
                Some(name) => self.text.push_str(name),
                None => BASE64.encode_string(name.as_os_str().as_bytes(), &mut self.text),
            }
            self.text.push('\0');
        }
        self.count += 1;
    }

    /// Returns the number of entries so far, and the size of their listing in bytes.
    pub fn size(&self) -> (usize, usize) {
        (self.count, self.text.len())
    }

    /// Returns the finished listing.
    pub fn finish(self) -> Listing {
        Listing(self.text.into())
    }
}

impl Listing {
    /// Returns all entries.
    pub fn entries(&self) -> Entries<'_> {
        Entries { remaining: &self.0 }
    }

    /// Returns the entries in the last `bytes_left` bytes of the listing, to resume at a position
    /// from [`Entries::bytes_left`].
    pub fn entries_in_tail(&self, bytes_left: usize) -> Entries<'_> {
        Entries {
            remaining: self.0.get(self.0.len().saturating_sub(bytes_left)..).unwrap_or_default(),
        }
    }
}

/// An iterator over a listing.
#[derive(Debug, Clone)]
pub struct Entries<'a> {
    remaining: &'a str,
}

impl<'a> Entries<'a> {
    /// Returns the number of bytes left in the listing.
    pub fn bytes_left(&self) -> usize {
        self.remaining.len()
    }

    /// Consumes and returns the next NUL-terminated field.
    fn next_field(&mut self) -> Option<&'a str> {
        let (part, left) = self.remaining.split_once('\0')?;
        self.remaining = left;
        Some(part)
    }

    /// Consumes the next field as a path, decoding Base64 unless `is_text`.
    fn next_path(&mut self, is_text: bool) -> Option<PathBuf> {
        let name = self.next_field()?;
        if is_text {
            Some(name.into())
        } else {
            BASE64.decode(name).ok().map(|bytes| OsString::from_vec(bytes).into())
        }
    }

    fn next_entry(&mut self) -> Option<ListingEntry<'a>> {
        let line = self.next_field()?;
        let letter = line.chars().next()?;
        let mut words = line.get(1..)?.split(' ');
        let mode = u32::from_str_radix(words.next()?, 8).ok()?;
        let path = self.next_path(letter.is_ascii_lowercase())?;
        let kind = match letter.to_ascii_lowercase() {
            'd' => ListingEntryKind::Directory,
            'f' => {
                let size = words.next()?.parse().ok()?;
                ListingEntryKind::File { hash: words.next()?, size }
            }
            'l' => ListingEntryKind::Link(self.next_path(letter.is_ascii_lowercase())?),
            _ => return None,
        };
        Some(ListingEntry { path, mode, kind })
    }
}

impl<'a> Iterator for Entries<'a> {
    /// An entry, or the reason why the rest of the listing cannot be read.
    type Item = Result<ListingEntry<'a>, &'static str>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.remaining.is_empty() {
            return None;
        }
        let entry = self.next_entry();
        if entry.is_none() {
            self.remaining = "";
        }
        Some(entry.ok_or("the listing of a copied directory is corrupt"))
    }
}

impl From<Listing> for Value {
    fn from(listing: Listing) -> Value {
        Value::Str(listing.0.into())
    }
}

impl FromValue for Listing {
    const KIND: ArgumentType = ArgumentType::of("string");

    fn from_value(value: &Value) -> Result<Listing, String> {
        match value.reveal() {
            Value::Str(text) => Ok(Listing(text.to_arc())),
            other => Err(format!("must be a listing, not {}", other.type_name())),
        }
    }

    fn blank() -> Listing {
        Listing::default()
    }
}

/// Returns true if a listed path stays inside the listed directory.
pub fn is_safe_relative_path(path: &Path) -> bool {
    !path.as_os_str().is_empty()
        && path.components().all(|part| matches!(part, std::path::Component::Normal(_)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::ffi::OsStr;

    #[test]
    fn names_of_any_bytes_arrive() {
        let odd = Path::new(OsStr::from_bytes(b"caf\xe9\n"));
        let all = [
            ListingEntry { path: "a b".into(), mode: 0o2755, kind: ListingEntryKind::Directory },
            ListingEntry {
                path: "a b/c\nd".into(),
                mode: 0o640,
                kind: ListingEntryKind::File { hash: "ab12", size: 7 },
            },
            ListingEntry {
                path: odd.into(),
                mode: 0o600,
                kind: ListingEntryKind::File { hash: "cd", size: 0 },
            },
            ListingEntry {
                path: "l".into(),
                mode: 0o777,
                kind: ListingEntryKind::Link(odd.into()),
            },
        ];
        let mut builder = ListingBuilder::default();
        all.iter().for_each(|listed| builder.add(listed));
        assert_eq!(builder.size().0, 4);
        let value = Value::from(builder.finish());
        let listing = Listing::from_value(&value).unwrap();
        assert_eq!(listing.entries().collect::<Result<Vec<_>, _>>().unwrap(), all);
        let mut entries = listing.entries();
        entries.next();
        assert_eq!(listing.entries_in_tail(entries.bytes_left()).next().unwrap().unwrap(), all[1]);
    }

    #[test]
    fn damaged_listing_terminates() {
        for text in ["x", "f644\0a\0", "q644\0a\0", "F644 1 ab\0%\0", "é\0a\0"] {
            let listing = Listing(text.into());
            let read: Vec<_> = listing.entries().collect();
            assert!(matches!(read[..], [Err(_)]), "{text:?}");
        }
        assert!(
            !is_safe_relative_path(Path::new("../a"))
                && !is_safe_relative_path(Path::new("/a"))
                && !is_safe_relative_path(Path::new(""))
        );
        assert!(is_safe_relative_path(Path::new("a/b")));
    }
}
