//! Parses tar archives, plain or compressed, and zip archives into lists of members.

pub mod create;
#[cfg(test)]
mod names;
mod pack;
mod pax;
mod remove;

use formats::compression::{Compression, too_large};
use host::Host;
use host::files::FileKind;
use host::files::content::large_content::{LargeContent, LargeContentWriter};
use protocol::outcome::ModuleError;
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::io::{Cursor, Read};
use std::os::unix::ffi::OsStrExt;
use std::path::{Component, Path, PathBuf};

/// The maximum unpacked size of an archive. Anything larger is treated as a decompression bomb.
const MAX_UNPACKED_BYTES: u64 = 64 << 30;
/// The maximum length of a symlink target.
const MAX_LINK_TARGET_BYTES: u64 = 4096;

/// A parsed archive.
#[derive(Debug)]
pub struct Archive {
    /// The format, by Ansible's handler name: `TgzArchive`, `ZipArchive`, …
    pub handler: &'static str,
    /// The members, in archive order.
    pub members: Vec<Member>,
}

/// One member of an archive.
#[derive(Debug, Clone, PartialEq)]
pub struct Member {
    /// The path, without a leading slash and without `..`.
    pub path: PathBuf,
    /// The file type and content.
    pub kind: Kind,
    /// Permission bits.
    pub mode: u32,
    /// The owner, if the archive records it.
    pub owner: Option<Owner>,
    /// The modification time, if the archive records it with a known time zone.
    pub modified: Option<f64>,
}

/// The owner of a member.
#[derive(Debug, Clone, PartialEq)]
#[expect(missing_docs, reason = "the names are self-explanatory")]
pub struct Owner {
    pub user: String,
    pub uid: u64,
    pub group: String,
    pub gid: u64,
}

/// The type of a member.
#[derive(Debug, Clone, PartialEq)]
pub enum Kind {
    /// A file with this content.
    File(LargeContent),
    /// A directory.
    Directory,
    /// A symbolic link to this target.
    Link(PathBuf),
    /// A hard link to this member.
    Hard(PathBuf),
    /// A named pipe, or a device with these major and minor numbers.
    Special(FileKind, [u32; 2]),
}

/// The result of unpacking some data.
#[derive(Debug)]
pub enum Unpacked {
    /// An archive.
    Archive(Archive),
    /// A single file, decompressed if it was compressed.
    File(LargeContent),
}

/// Decompresses and parses an archive or a single file, detecting the format by magic bytes, not by
/// name. `archive_name` names it in errors.
///
/// # Errors
/// The data is damaged, a member's path escapes the destination, or the host lacks a needed
/// program.
pub fn unpack(
    bytes: LargeContent,
    archive_name: &str,
    host: &mut Host,
) -> Result<Unpacked, ModuleError> {
    unpack_with_names(bytes, archive_name, host, &mut Vec::new())
}

/// Like [`unpack`], and appends the name of each member to `stored_names`, exactly as the archive
/// has it.
pub(super) fn unpack_with_names(
    bytes: LargeContent,
    archive_name: &str,
    host: &mut Host,
    stored_names: &mut Vec<PathBuf>,
) -> Result<Unpacked, ModuleError> {
    if bytes.starts_with(b"PK\x03\x04") || bytes.starts_with(b"PK\x05\x06") {
        return parse_zip(bytes, archive_name, stored_names).map(Unpacked::Archive);
    }
    let compression = Compression::of(&bytes).filter(|_| !is_tar(&bytes));
    let decompressed = match (compression, &*bytes) {
        (Some(compression), data) => {
            let mut out = LargeContentWriter::default();
            compression.decompress(data, &mut out, MAX_UNPACKED_BYTES).and_then(|()| out.finish())
        }
        // These old formats have no maintained decoder in Rust.
        (None, [0x89, b'L', b'Z', b'O', 0, ..]) => {
            read_limited(host.filter(["lzop", "-dc"], &bytes)?)
        }
        (None, [0x1f, 0x9d, ..]) => read_limited(host.filter(["gzip", "-dc"], &bytes)?),
        _ => Ok(bytes),
    };
    let decompressed = decompressed.map_err(|error| read_error(archive_name, error))?;
    let handler = match compression {
        Some(Compression::Gzip) => "TgzArchive",
        Some(Compression::Bzip2) => "TarBzipArchive",
        Some(Compression::Xz) => "TarXzArchive",
        Some(Compression::Zstd) => "TarZstdArchive",
        _ => "TarArchive",
    };
    if is_tar(&decompressed) {
        return Ok(Unpacked::Archive(Archive {
            handler,
            members: parse_tar(&decompressed, archive_name, stored_names)?,
        }));
    }
    Ok(Unpacked::File(decompressed))
}

/// Reads a stream to its end. Fails if it is longer than `MAX_UNPACKED_BYTES`.
fn read_limited(reader: impl Read) -> std::io::Result<LargeContent> {
    let content = LargeContent::read(reader.take(MAX_UNPACKED_BYTES + 1))?;
    check_size(content.len() as u64).map(|()| content)
}

fn check_size(bytes: u64) -> std::io::Result<()> {
    if bytes > MAX_UNPACKED_BYTES { Err(too_large(MAX_UNPACKED_BYTES)) } else { Ok(()) }
}

fn read_error(archive_name: &str, error: std::io::Error) -> ModuleError {
    use std::io::ErrorKind::{FileTooLarge, StorageFull};
    let is_sound = matches!(error.kind(), FileTooLarge | StorageFull);
    let problem = if is_sound { "cannot be unpacked" } else { "is damaged" };
    ModuleError::failed(format!("{archive_name} {problem}: {error}"))
}

/// Returns true for a tar archive, detected by its magic string or, in the oldest format, by its
/// header checksum.
fn is_tar(bytes: &[u8]) -> bool {
    let Some(header) = bytes.get(..512) else { return false };
    if &header[257..262] == b"ustar" {
        return true;
    }
    let text = String::from_utf8_lossy(&header[148..156]);
    let stored_checksum = u32::from_str_radix(text.trim_matches(['\0', ' ']), 8).ok();
    let sum = header
        .iter()
        .enumerate()
        .map(|(at, byte)| if (148..156).contains(&at) { 32 } else { u32::from(*byte) })
        .sum::<u32>();
    header[0] != 0 && stored_checksum == Some(sum)
}

/// Makes a member's path relative by dropping a leading `/` and any `.`; fails if it contains `..`.
pub(super) fn safe_relative_path(path: &Path, archive_name: &str) -> Result<PathBuf, ModuleError> {
    let mut out = PathBuf::new();
    for part in path.components() {
        match part {
            Component::Normal(name) => out.push(name),
            Component::CurDir | Component::RootDir => {}
            Component::ParentDir | Component::Prefix(_) => {
                return Err(ModuleError::failed(format!(
                    "{archive_name} contains {}, which escapes the destination directory",
                    path.display()
                )));
            }
        }
    }
    Ok(out)
}

/// Parses an uncompressed tar archive into its members, refusing path traversal.
fn parse_tar(
    bytes: &LargeContent,
    archive_name: &str,
    stored_names: &mut Vec<PathBuf>,
) -> Result<Vec<Member>, ModuleError> {
    let damaged = |error| read_error(archive_name, error);
    let mut members = Vec::new();
    for entry in tar::Archive::new(Cursor::new(&**bytes)).entries().map_err(damaged)? {
        let mut entry = entry.map_err(damaged)?;
        let overrides = pax::Overrides::read(&mut entry).map_err(damaged)?;
        let stored_name = match overrides.sparse_name {
            Some(name) => name,
            None => entry.path().map_err(damaged)?.into_owned(),
        };
        let path = safe_relative_path(&stored_name, archive_name)?;
        let target = entry
            .link_name()
            .map_err(damaged)?
            .map(|target| target.into_owned())
            .unwrap_or_default();
        let header = entry.header();
        let text =
            |name: Result<Option<&str>, _>| name.ok().flatten().unwrap_or_default().to_string();
        let owner = Owner {
            user: overrides.user.unwrap_or_else(|| text(header.username().map_err(drop))),
            uid: header.uid().map_err(damaged)?,
            group: overrides.group.unwrap_or_else(|| text(header.groupname().map_err(drop))),
            gid: header.gid().map_err(damaged)?,
        };
        let mode = header.mode().map_err(damaged)? & 0o7777;
        let modified =
            overrides.modified.or_else(|| header.mtime().ok().map(|seconds| seconds as f64));
        let device = || {
            let numbers = [header.device_major().ok()??, header.device_minor().ok()??];
            Some(numbers)
        };
        let kind = match header.entry_type() {
            tar::EntryType::Fifo => Kind::Special(FileKind::Fifo, [0, 0]),
            tar::EntryType::Char => {
                Kind::Special(FileKind::CharDevice, device().unwrap_or_default())
            }
            tar::EntryType::Block => {
                Kind::Special(FileKind::BlockDevice, device().unwrap_or_default())
            }
            tar::EntryType::Directory => Kind::Directory,
            tar::EntryType::Symlink => Kind::Link(target),
            tar::EntryType::Link => Kind::Hard(safe_relative_path(&target, archive_name)?),
            tar::EntryType::Regular | tar::EntryType::Continuous => {
                let (start, size) = (entry.raw_file_position() as usize, entry.size() as usize);
                let end = start.checked_add(size).filter(|end| *end <= bytes.len());
                let stored = bytes.slice(
                    start..end.ok_or_else(|| damaged(std::io::ErrorKind::UnexpectedEof.into()))?,
                );
                Kind::File(match overrides.sparse_size {
                    Some(size) => {
                        pax::expand_sparse(&stored, size, overrides.sparse_map).map_err(damaged)?
                    }
                    None => stored,
                })
            }
            // A sparse file's holes take no space in the archive, but take time to read.
            tar::EntryType::GNUSparse => {
                check_size(entry.size()).map_err(damaged)?;
                Kind::File(LargeContent::read_sparse(&mut entry).map_err(damaged)?)
            }
            // Volume labels and global headers are no files.
            _ => continue,
        };
        stored_names.push(stored_name);
        members.push(Member { path, kind, mode, owner: Some(owner), modified });
    }
    check_symlinks(members, archive_name)
}

/// Returns true for a zip archive with other data before it, such as a script that extracts it.
pub(super) fn ends_in_zip(bytes: &[u8]) -> bool {
    zip::ZipArchive::new(Cursor::new(bytes)).is_ok()
}

/// Extracts the members of a zip archive, refusing path traversal.
pub(super) fn parse_zip(
    bytes: LargeContent,
    archive_name: &str,
    stored_names: &mut Vec<PathBuf>,
) -> Result<Archive, ModuleError> {
    let damaged = |e: zip::result::ZipError| {
        ModuleError::failed(format!("{archive_name} cannot be unpacked: {e}"))
    };
    let mut archive = zip::ZipArchive::new(Cursor::new(&*bytes)).map_err(damaged)?;
    // All files share one buffer; `parts` has each member's byte range in it.
    let (mut file_contents, mut parts, mut members) =
        (LargeContentWriter::default(), Vec::new(), Vec::new());
    for index in 0..archive.len() {
        let file = archive.by_index(index).map_err(damaged)?;
        let stored_name = zip_member_name(&file, &bytes).map_err(damaged)?;
        let path = safe_relative_path(&stored_name, archive_name)?;
        stored_names.push(stored_name);
        let mode = file.unix_mode().filter(|mode| mode & 0o777 != 0).map(|mode| mode & 0o7777);
        let (is_dir, is_symlink, start) =
            (file.is_dir(), file.is_symlink(), file_contents.length());
        let damaged_error = |error| read_error(archive_name, error);
        let kind = match (is_dir, is_symlink) {
            (true, _) => Kind::Directory,
            // The kernel refuses a target of this length, so none is truncated unnoticed.
            (false, true) => Kind::Link(PathBuf::from(
                std::io::read_to_string(file.take(MAX_LINK_TARGET_BYTES)).map_err(damaged_error)?,
            )),
            (false, false) => {
                std::io::copy(&mut file.take(MAX_UNPACKED_BYTES + 1), &mut file_contents)
                    .and_then(check_size)
                    .map_err(damaged_error)?;
                Kind::File(LargeContent::default())
            }
        };
        parts.push(start..file_contents.length());
        let mode = mode.unwrap_or(if is_dir { 0o755 } else { 0o644 });
        members.push(Member { path, kind, mode, owner: None, modified: None });
    }
    let file_contents = file_contents
        .finish()
        .map_err(|e| ModuleError::failed(format!("{archive_name} cannot be unpacked: {e}")))?;
    for (member, part) in members.iter_mut().zip(parts) {
        if let Kind::File(content) = &mut member.kind {
            *content = file_contents.slice(part);
        }
    }
    Ok(Archive { handler: "ZipArchive", members: check_symlinks(members, archive_name)? })
}

/// Returns a member's name: the raw bytes if it was packed on Unix or is valid UTF-8, otherwise the
/// decoded text.
fn zip_member_name<R: Read>(
    file: &zip::read::ZipFile<'_, R>,
    archive: &[u8],
) -> zip::result::ZipResult<PathBuf> {
    // The upper byte of "version made by" in the central header identifies the system; 3 is Unix
    // (APPNOTE.TXT, 4.4.2).
    let header = usize::try_from(file.central_header_start())
        .ok()
        .and_then(|start| archive.get(start..)?.strip_prefix(b"PK\x01\x02"));
    let system = header.and_then(|header| header.get(1));
    let raw = file.name_raw();
    match system == Some(&3) || std::str::from_utf8(raw).is_ok() {
        true => Ok(PathBuf::from(OsStr::from_bytes(raw))),
        false => Ok(PathBuf::from(file.name()?.as_ref())),
    }
}

/// Refuses an archive whose members reach through one of its own symlinks. Returns the members,
/// with hard links to symlinks turned into symlinks.
pub(super) fn check_symlinks(
    mut members: Vec<Member>,
    archive_name: &str,
) -> Result<Vec<Member>, ModuleError> {
    let path_and_target = |member: &Member| {
        if let Kind::Link(target) = &member.kind {
            Some((member.path.clone(), target.clone()))
        } else {
            None
        }
    };
    let links: BTreeMap<PathBuf, PathBuf> = members.iter().filter_map(path_and_target).collect();
    for member in &mut members {
        let path = member.path.display();
        let refuse = |link_path: &Path| {
            ModuleError::failed(format!(
                "{archive_name} contains {path} beneath {}, which is a symlink",
                link_path.display()
            ))
        };
        let is_link = |path: &&Path| links.contains_key(*path);
        if let Some(link) = member.path.ancestors().skip(1).find(is_link) {
            return Err(refuse(link));
        }
        // The directory's owner and mode would be applied to the symlink's target.
        if member.kind == Kind::Directory && links.contains_key(&member.path) {
            return Err(ModuleError::failed(format!(
                "{archive_name} contains {path} both as a directory and as a symlink"
            )));
        }
        if let Kind::Hard(other) = &member.kind {
            if let Some(link) = other.ancestors().skip(1).find(is_link) {
                return Err(refuse(link));
            }
            // A hard link to a symlink is another name for the symlink, not for its target.
            if let Some(target) = links.get(other) {
                member.kind = Kind::Link(target.clone());
            }
        }
    }
    Ok(members)
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, tarball};

    #[test]
    fn detects_formats_by_magic_bytes() {
        let mut harness = ModuleHarness::new();
        let tar = tarball(&[("d/", "", 0o755), ("d/f", "text", 0o600)]);
        let packed = |level: &[u8]| zstd::stream::encode_all(level, 1).unwrap();
        for (bytes, handler) in [(tar.clone(), "TarArchive"), (packed(&tar), "TarZstdArchive")] {
            let Unpacked::Archive(archive) = unpack(bytes.into(), "x", &mut harness.host).unwrap()
            else {
                panic!("an archive")
            };
            assert_eq!((archive.handler, archive.members.len()), (handler, 2));
            assert_eq!(archive.members[1].kind, Kind::File("text".into()));
        }
        assert!(
            matches!(unpack(packed(b"plain").into(), "x", &mut harness.host).unwrap(), Unpacked::File(plain) if *plain == *b"plain")
        );
        assert!(unpack(b"\x1f\x8bbroken".to_vec().into(), "x", &mut harness.host).is_err());
    }

    #[test]
    fn entries_cannot_escape() {
        for path in ["../x", "a/../../x"] {
            assert!(safe_relative_path(Path::new(path), "x").is_err());
        }
        assert_eq!(safe_relative_path(Path::new("/./a/b"), "x").unwrap(), Path::new("a/b"));
        let member = |path: &str, kind| Member {
            path: path.into(),
            kind,
            mode: 0o644,
            owner: None,
            modified: None,
        };
        let after_link = |path: &str, kind| {
            check_symlinks(vec![member("l", Kind::Link("/etc".into())), member(path, kind)], "x")
        };
        for (path, kind) in
            [("l/x", Kind::Directory), ("l", Kind::Directory), ("h", Kind::Hard("l/shadow".into()))]
        {
            assert!(after_link(path, kind).is_err(), "{path}");
        }
        assert_eq!(
            after_link("h", Kind::Hard("l".into())).unwrap()[1].kind,
            Kind::Link("/etc".into())
        );
    }
}
