//! Detects a file's MIME type and character set from its first bytes, like `file`.

use crate::files::system::io_failure;
use crate::files::{FileKind, Files, Stat};
use protocol::outcome::ModuleError;
use std::path::Path;

/// The number of leading bytes to examine.
const SAMPLE_BYTES: u64 = 64 << 10;

/// Magic bytes and the MIME types that they identify.
const MAGIC: [(&[u8], &str); 26] = [
    (b"\x7fELF", "application/x-executable"),
    (b"\x1f\x8b", "application/gzip"),
    (b"BZh", "application/x-bzip2"),
    (b"\xfd7zXZ\0", "application/x-xz"),
    (b"\x28\xb5\x2f\xfd", "application/zstd"),
    (b"PK\x03\x04", "application/zip"),
    (b"PK\x05\x06", "application/zip"),
    (b"7z\xbc\xaf\x27\x1c", "application/x-7z-compressed"),
    (b"%PDF-", "application/pdf"),
    (b"\x89PNG\r\n\x1a\n", "image/png"),
    (b"\xff\xd8\xff", "image/jpeg"),
    (b"GIF8", "image/gif"),
    (b"\xed\xab\xee\xdb", "application/x-rpm"),
    (b"!<arch>\ndebian", "application/vnd.debian.binary-package"),
    (b"!<arch>\n", "application/x-archive"),
    (b"SQLite format 3\0", "application/vnd.sqlite3"),
    (b"\xca\xfe\xba\xbe", "application/x-java-applet"),
    (b"<?xml", "text/xml"),
    (b"<!DOCTYPE html", "text/html"),
    (b"<!doctype html", "text/html"),
    (b"<html", "text/html"),
    (b"#!/usr/bin/python", "text/x-script.python"),
    (b"#!/usr/bin/env python", "text/x-script.python"),
    (b"#!/usr/bin/perl", "text/x-perl"),
    (b"#!/usr/bin/env bash", "text/x-shellscript"),
    (b"-----BEGIN ", "text/plain"),
];

impl Files<'_> {
    /// Returns the MIME type and character set of the entry at `path`, or `None` if this user
    /// cannot read it.
    ///
    /// # Errors
    /// Fails on any other I/O error.
    pub fn mime_type_and_charset(
        &mut self,
        path: &Path,
        stat: &Stat,
    ) -> Result<Option<(&'static str, &'static str)>, ModuleError> {
        let as_binary = |mimetype| Ok(Some((mimetype, "binary")));
        match stat.kind {
            FileKind::File => {}
            FileKind::Directory => return as_binary("inode/directory"),
            FileKind::Link => return as_binary("inode/symlink"),
            FileKind::CharDevice => return as_binary("inode/chardevice"),
            FileKind::BlockDevice => return as_binary("inode/blockdevice"),
            FileKind::Fifo => return as_binary("inode/fifo"),
            FileKind::Socket => return as_binary("inode/socket"),
        }
        if stat.inode == 0 {
            return Ok(self.read(path)?.map(|bytes| detect_mime_type(&bytes)));
        }
        let resolved = self.resolve_symlinks(path)?;
        match self
            .host
            .memory
            .agent
            .get_or_default::<crate::files::ReadCache>()
            .read_prefix(&resolved, SAMPLE_BYTES)
        {
            Ok(bytes) => Ok(Some(detect_mime_type(&bytes))),
            Err(error) if error.kind() == std::io::ErrorKind::PermissionDenied => Ok(None),
            Err(error) => Err(io_failure("read", path, &error)),
        }
    }
}

/// Detects the MIME type and character set from the first bytes of a file.
fn detect_mime_type(bytes: &[u8]) -> (&'static str, &'static str) {
    let charset = detect_charset(bytes);
    if bytes.is_empty() {
        return ("inode/x-empty", charset);
    }
    if bytes.get(257..262) == Some(b"ustar") {
        return ("application/x-tar", charset);
    }
    if let Some((_, mimetype)) = MAGIC.iter().find(|(start, _)| bytes.starts_with(start)) {
        return (mimetype, charset);
    }
    let first_line = bytes.split(|byte| *byte == b'\n').next().unwrap_or_default();
    let is_script = first_line.starts_with(b"#!")
        && (first_line.ends_with(b"sh") || first_line.windows(3).any(|w| w == b"sh "));
    let trimmed = bytes.trim_ascii();
    let is_json = trimmed.first().is_some_and(|c| b"{[".contains(c))
        && serde_json::from_slice::<serde::de::IgnoredAny>(trimmed).is_ok();
    match charset {
        "binary" => ("application/octet-stream", charset),
        _ if is_script => ("text/x-shellscript", charset),
        _ if is_json => ("application/json", charset),
        _ => ("text/plain", charset),
    }
}

fn detect_charset(bytes: &[u8]) -> &'static str {
    let is_text = |byte: &u8| matches!(byte, 7..=13 | 27 | 32..=126 | 128..=255);
    // The sample may end in the middle of a character.
    let utf8 = std::str::from_utf8(bytes)
        .map_or_else(|e| e.error_len().is_none() && e.valid_up_to() + 4 > bytes.len(), |_| true);
    match bytes {
        [] => "binary",
        [0xff, 0xfe, ..] => "utf-16le",
        [0xfe, 0xff, ..] => "utf-16be",
        _ if !bytes.iter().all(is_text) => "binary",
        _ if bytes.is_ascii() => "us-ascii",
        _ if utf8 => "utf-8",
        _ if bytes.iter().any(|byte| (0x80..0xa0).contains(byte)) => "unknown-8bit",
        _ => "iso-8859-1",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_type_from_leading_bytes() {
        for (bytes, mimetype, charset) in [
            (&b"hello world"[..], "text/plain", "us-ascii"),
            ("caf\u{e9}\n".as_bytes(), "text/plain", "utf-8"),
            (b"caf\xe9\n", "text/plain", "iso-8859-1"),
            (b"", "inode/x-empty", "binary"),
            (b"\0\x01", "application/octet-stream", "binary"),
            (b"#!/bin/sh\necho\n", "text/x-shellscript", "us-ascii"),
            (b"{\"a\": 1}\n", "application/json", "us-ascii"),
            (b"\x1f\x8b\x08\0", "application/gzip", "binary"),
        ] {
            assert_eq!(
                detect_mime_type(bytes),
                (mimetype, charset),
                "{:?}",
                String::from_utf8_lossy(bytes)
            );
        }
    }
}
