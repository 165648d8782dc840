//! The desired content of a file, and how a change displays it.

use crate::files::encoding;
use crate::large_content::LargeContent;
use formats::digest;
use protocol::value::Value;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

/// The maximum size in bytes of content that a change displays as text.
pub(crate) const MAX_DISPLAYED_BYTES: u64 = 256 << 10;

/// The content to write to a file: either available locally, or too large to transfer until it is
/// written.
pub(crate) enum DesiredContent {
    /// The complete content.
    Here(LargeContent),
    /// The digest and size of content that has not been transferred yet.
    Sent { hash: String, size: u64 },
}

impl DesiredContent {
    /// Returns the size in bytes.
    pub(crate) fn size(&self) -> u64 {
        match self {
            DesiredContent::Here(bytes) => bytes.len() as u64,
            DesiredContent::Sent { size, .. } => *size,
        }
    }
}

/// Formats a path for display. Invalid UTF-8 bytes are escaped like `\xe9`, so that different names
/// look different.
pub fn display_path(path: &Path) -> String {
    let mut text = String::new();
    for chunk in path.as_os_str().as_bytes().utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend(chunk.invalid().iter().map(|byte| format!("\\x{byte:02x}")));
    }
    text
}

/// The placeholder that a change displays for declared content if only its digest is known, and not
/// its size.
pub const AS_DECLARED: &str = "(as declared)";

/// Formats content for display in a change: as text, or as a digest if it is binary, large or
/// secret.
pub(crate) fn display_content(bytes: &[u8], secret: bool) -> Value {
    let text = if secret || bytes.len() as u64 > MAX_DISPLAYED_BYTES {
        None
    } else {
        encoding::display_if_text(bytes)
    };
    text.map_or_else(|| describe_by_digest(bytes, secret), Value::str)
}

/// Hashes content and returns `<algorithm>:<hash> (<size> bytes)`, for a change to display instead
/// of the content.
pub fn describe_by_digest(bytes: &[u8], secret: bool) -> Value {
    display_digest(&digest::content_hash(bytes), bytes.len() as u64, secret)
}

/// Returns `<algorithm>:<hash> (<size> bytes)` as a change shows it, marked as secret if `secret`.
pub(crate) fn display_digest(hash: &str, size: u64, secret: bool) -> Value {
    let value = Value::from(format!("{}:{hash} ({size} bytes)", digest::CONTENT_ALGORITHM));
    if secret { value.into_secret() } else { value }
}

/// Returns true if a change's displayed content is a digest instead of text.
pub fn is_displayed_digest(text: &str) -> bool {
    parse_displayed_digest(text).is_some()
}

/// Parses the hash and size from a displayed digest. Returns `None` for ordinary text.
pub fn parse_displayed_digest(text: &str) -> Option<(&str, u64)> {
    let (hash, size) = text
        .strip_prefix(digest::CONTENT_ALGORITHM)?
        .strip_prefix(':')?
        .strip_suffix(" bytes)")?
        .split_once(" (")?;
    let is_digest = hash.len() == 64
        && hash.bytes().all(|byte| byte.is_ascii_hexdigit())
        && size.bytes().all(|byte| byte.is_ascii_digit());
    is_digest.then_some((hash, size.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digests_are_distinguished_from_text() {
        let shown = |bytes: &[u8]| describe_by_digest(bytes, false).to_string();
        assert!(is_displayed_digest(&shown(b"x")) && is_displayed_digest(&shown(b"")));
        for text in
            ["blake3: x", "blake3:ab (2 bytes)", "the file", "", &format!("{}\n", shown(b"x"))]
        {
            assert!(!is_displayed_digest(text), "{text}");
        }
    }

    #[test]
    fn non_utf8_names_are_distinguished() {
        let name = |bytes: &[u8]| display_path(Path::new(std::ffi::OsStr::from_bytes(bytes)));
        assert_eq!(
            (name(b"/a/caf\xe9.txt").as_str(), name("/a/café".as_bytes()).as_str()),
            ("/a/caf\\xe9.txt", "/a/café")
        );
        assert_ne!(name(b"\xfe"), name(b"\xff"));
    }
}
