//! Parses the tar archive of a package's files in bounded memory. The archive is untrusted, and its
//! paths are only ever used as keys.

use crate::files::content::desired::MAX_DISPLAYED_BYTES;
use crate::overlay::package_contents::PackagedKind;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::io::{self, Read};
use std::os::unix::ffi::OsStrExt;
use std::path::{Component, Path, PathBuf};
use tar::{EntryType, Header, PaxExtensions};

const MAX_UNPACKED_BYTES: u64 = 1 << 30;
/// The maximum size of a header that extends the next member, such as a long name.
const MAX_EXTENSION_BYTES: u64 = 64 << 10;
/// The maximum memory for the list of members, without their contents.
const MAX_LIST_BYTES: usize = 32 << 20;
/// The maximum size of all file contents that are kept.
const MAX_KEPT_BYTES: u64 = 2 << 20;

/// The directories of programs and their data. Tasks rarely edit those files, except for units.
const PROGRAM_DIRECTORIES: [&str; 6] = ["/bin", "/boot", "/lib", "/lib64", "/sbin", "/usr"];
const UNIT_DIRECTORIES: [&str; 2] = ["/lib/systemd/system", "/usr/lib/systemd/system"];

/// A file, directory or link in an archive. An account is a name, or an ID if the archive has none.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Member {
    pub(super) kind: PackagedKind,
    pub(super) mode: u32,
    pub(super) owner: String,
    pub(super) group: String,
}

/// The members of an archive by absolute path, with all their parent directories.
pub(super) type Members = BTreeMap<PathBuf, Member>;

/// The state of parsing one archive.
#[derive(Default)]
struct Parser {
    members: Members,
    list_bytes: usize,
    kept_bytes: u64,
    /// The path and link target of the next member, if extension headers gave them.
    long_path: Option<Vec<u8>>,
    long_target: Option<Vec<u8>>,
}

/// Reads a tar archive to its end. Devices and named pipes are left out.
pub(super) fn read_members(input: &mut dyn Read) -> io::Result<Members> {
    read_at_most(input, MAX_UNPACKED_BYTES)
}

fn read_at_most(input: &mut dyn Read, max_bytes: u64) -> io::Result<Members> {
    let mut input = input.take(max_bytes + 1);
    let mut parser = Parser::default();
    let result = parser.read_all(&mut input).and_then(|()| io::copy(&mut input, &mut io::sink()));
    if input.limit() == 0 {
        return Err(invalid(format!("it unpacks to more than {} MiB", max_bytes >> 20)));
    }
    result.map(|_| parser.members)
}

impl Parser {
    fn read_all(&mut self, input: &mut dyn Read) -> io::Result<()> {
        // Unless in raw mode, the `tar` crate reads extension headers of any size into memory.
        for entry in tar::Archive::new(input).entries()?.raw(true) {
            let mut entry = entry?;
            let header = entry.header().clone();
            match header.entry_type() {
                EntryType::GNULongName => self.long_path = Some(read_name(&mut entry)?),
                EntryType::GNULongLink => self.long_target = Some(read_name(&mut entry)?),
                EntryType::XHeader => self.apply_pax_header(&read_extension(&mut entry)?)?,
                _ => self.read_member(&header, &mut entry)?,
            }
        }
        Ok(())
    }

    fn apply_pax_header(&mut self, records: &[u8]) -> io::Result<()> {
        for record in PaxExtensions::new(records) {
            let record = record?;
            match record.key_bytes() {
                b"path" => self.long_path = Some(record.value_bytes().to_vec()),
                b"linkpath" => self.long_target = Some(record.value_bytes().to_vec()),
                _ => {}
            }
        }
        Ok(())
    }

    fn read_member(&mut self, header: &Header, content: &mut dyn Read) -> io::Result<()> {
        let path = self.long_path.take().unwrap_or_else(|| header.path_bytes().into_owned());
        let path = absolute_path(&path)?;
        let target = self.long_target.take().or_else(|| header.link_name_bytes().map(Vec::from));
        let target = target.unwrap_or_default();
        let kind = match header.entry_type() {
            EntryType::Directory => PackagedKind::Directory,
            EntryType::Symlink => PackagedKind::Link(OsStr::from_bytes(&target).into()),
            EntryType::Link => match self.members.get(&absolute_path(&target)?) {
                Some(Member { kind: PackagedKind::File(content), .. }) => {
                    let content = content.clone().filter(|c| self.may_keep(&path, c.len() as u64));
                    self.kept_bytes += content.as_ref().map_or(0, |c| c.len() as u64);
                    PackagedKind::File(content)
                }
                _ => PackagedKind::File(None),
            },
            EntryType::Regular if self.may_keep(&path, header.entry_size()?) => {
                let mut bytes = Vec::new();
                self.kept_bytes += content.read_to_end(&mut bytes)? as u64;
                PackagedKind::File(Some(bytes.into()))
            }
            EntryType::Regular => PackagedKind::File(None),
            _ => return Ok(()),
        };
        let account = |name: Option<&[u8]>, id: io::Result<u64>| match name {
            Some(name) if !name.is_empty() => Ok(String::from_utf8_lossy(name).into_owned()),
            _ => id.map(|id| id.to_string()),
        };
        let member = Member {
            kind,
            mode: header.mode()? & 0o7777,
            owner: account(header.username_bytes(), header.uid())?,
            group: account(header.groupname_bytes(), header.gid())?,
        };
        // An RPM package need not list the directories that its files are in.
        for parent in path.ancestors().skip(1) {
            if self.members.contains_key(parent) {
                break;
            }
            let (kind, owner, group) = (PackagedKind::Directory, "0".into(), "0".into());
            self.insert(parent.to_owned(), Member { kind, mode: 0o755, owner, group })?;
        }
        self.list_bytes += target.len();
        self.insert(path, member)
    }

    /// Returns true if the content of a file of this size is worth its memory.
    fn may_keep(&self, path: &Path, size: u64) -> bool {
        let is_in = |directories: &[&str]| directories.iter().any(|d| path.starts_with(d));
        size <= MAX_DISPLAYED_BYTES
            && self.kept_bytes + size <= MAX_KEPT_BYTES
            && (!is_in(&PROGRAM_DIRECTORIES) || is_in(&UNIT_DIRECTORIES))
    }

    fn insert(&mut self, path: PathBuf, member: Member) -> io::Result<()> {
        self.list_bytes += path.as_os_str().len() + size_of::<(PathBuf, Member)>();
        if self.list_bytes > MAX_LIST_BYTES {
            return Err(invalid("it has too many files".into()));
        }
        self.members.insert(path, member);
        Ok(())
    }
}

fn read_extension(entry: &mut dyn Read) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if entry.take(MAX_EXTENSION_BYTES + 1).read_to_end(&mut bytes)? as u64 > MAX_EXTENSION_BYTES {
        return Err(invalid("it has an oversized header".into()));
    }
    Ok(bytes)
}

/// Reads a name that ends with a NUL byte.
fn read_name(entry: &mut dyn Read) -> io::Result<Vec<u8>> {
    Ok(read_extension(entry)?.into_iter().take_while(|byte| *byte != 0).collect())
}

/// Returns the path at which a member is installed. Rejects a name that contains `..` or NUL.
fn absolute_path(name: &[u8]) -> io::Result<PathBuf> {
    let path = Path::new(OsStr::from_bytes(name));
    if name.contains(&0) || path.components().any(|part| part == Component::ParentDir) {
        return Err(invalid("it has a file with an invalid path".into()));
    }
    let names = path.components().filter(|part| matches!(part, Component::Normal(_)));
    Ok([Component::RootDir].into_iter().chain(names).collect())
}

fn invalid(cause: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, cause)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds an archive from types, names, and contents or link targets, without any validation.
    fn archive(entries: &[(EntryType, &str, &[u8])]) -> Vec<u8> {
        let mut builder = tar::Builder::new(Vec::new());
        for &(kind, name, data) in entries {
            let is_link = matches!(kind, EntryType::Symlink | EntryType::Link);
            let (target, content) = if is_link { (data, &b""[..]) } else { (&b""[..], data) };
            let mut header = Header::new_gnu();
            header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
            header.as_old_mut().linkname[..target.len()].copy_from_slice(target);
            header.set_entry_type(kind);
            header.set_size(content.len() as u64);
            header.set_mode(0o100_640);
            header.set_username("shop").unwrap();
            header.set_uid(5);
            header.set_gid(7);
            header.set_cksum();
            builder.append(&header, content).unwrap();
        }
        builder.into_inner().unwrap()
    }

    fn parse(entries: &[(EntryType, &str, &[u8])]) -> Result<Members, String> {
        read_members(&mut archive(entries).as_slice()).map_err(|error| error.to_string())
    }

    fn text(content: &str) -> PackagedKind {
        PackagedKind::File(Some(content.into()))
    }

    #[test]
    fn members_have_absolute_paths_and_parents() {
        let members = parse(&[
            (EntryType::Regular, "./etc//shop/a", b"one\n"),
            (EntryType::Link, "/etc/b", b"./etc/shop/a"),
            (EntryType::Symlink, "etc/c", b"../shop/a"),
            (EntryType::Fifo, "etc/pipe", b""),
            (EntryType::Regular, "usr/tool", b"code"),
        ])
        .unwrap();
        let kinds: Vec<_> =
            members.iter().map(|(path, m)| (path.to_str().unwrap(), m.kind.clone())).collect();
        let expected = [
            ("/", PackagedKind::Directory),
            ("/etc", PackagedKind::Directory),
            ("/etc/b", text("one\n")),
            ("/etc/c", PackagedKind::Link("../shop/a".into())),
            ("/etc/shop", PackagedKind::Directory),
            ("/etc/shop/a", text("one\n")),
            ("/usr", PackagedKind::Directory),
            ("/usr/tool", PackagedKind::File(None)),
        ];
        assert_eq!(kinds, expected);
        let file = &members[Path::new("/etc/shop/a")];
        assert_eq!((file.mode, &*file.owner, &*file.group), (0o640, "shop", "7"));
    }

    #[test]
    fn extension_headers_apply_to_one_member() {
        let members = parse(&[
            (EntryType::GNULongName, "@", b"./gnu\0"),
            (EntryType::GNULongLink, "@", b"target\0"),
            (EntryType::Symlink, "cut", b"cut"),
            (EntryType::XHeader, "@", b"14 path=./pax\n"),
            (EntryType::Regular, "cut", b"1"),
            (EntryType::Regular, "plain", b"2"),
        ])
        .unwrap();
        let kinds = ["/gnu", "/pax", "/plain"].map(|path| members[Path::new(path)].kind.clone());
        assert_eq!(kinds, [PackagedKind::Link("target".into()), text("1"), text("2")]);
    }

    #[test]
    fn invalid_archives_are_rejected() {
        let error = |entry| parse(&[entry]).unwrap_err();
        assert!(error((EntryType::Regular, "./etc/../../x", b"")).contains("invalid path"));
        assert!(error((EntryType::Link, "x", b"../y")).contains("invalid path"));
        let long = vec![b'a'; MAX_EXTENSION_BYTES as usize + 1];
        assert!(error((EntryType::GNULongName, "@", &long)).contains("oversized header"));
        let deep = "a/".repeat(30_000);
        let entries =
            [(EntryType::GNULongName, "@", deep.as_bytes()), (EntryType::Regular, "x", &b""[..])];
        assert!(parse(&entries).unwrap_err().contains("too many files"));
        let whole = archive(&[(EntryType::Regular, "x", &[1; 2000])]);
        assert!(read_members(&mut &whole[..1000]).is_err(), "it is truncated");
        let error = read_at_most(&mut whole.as_slice(), 1000).unwrap_err();
        assert!(error.to_string().contains("unpacks to more than"));
    }

    #[test]
    fn kept_content_is_bounded() {
        let content = vec![b'x'; MAX_DISPLAYED_BYTES as usize + 1];
        let names: Vec<String> = (0..10).map(|number| format!("etc/{number}")).collect();
        let mut entries = vec![(EntryType::Regular, "etc/large", &content[..])];
        entries.extend(names.iter().map(|name| (EntryType::Regular, &**name, &content[1..])));
        entries.push((EntryType::Link, "etc/copy", b"etc/0"));
        let members = parse(&entries).unwrap();
        let is_kept = |member: &&Member| matches!(member.kind, PackagedKind::File(Some(_)));
        assert_eq!(members.values().filter(is_kept).count(), 8);
        assert_eq!(members[Path::new("/etc/large")].kind, PackagedKind::File(None));
    }
}
