//! Reads and unpacks untrusted role and collection archives, and packs reproducible ones.
//!
//! An archive's author controls its names, links and sizes, so none of them are trusted. Paths
//! cannot escape the target directory, links are created last and must point inside it, devices are
//! rejected, and unpacking stops at [`MAX_UNPACKED_BYTES`] bytes.

use data_encoding::HEXLOWER;
use formats::compression::Compression;
use host::files::content::large_content::{LargeContent, LargeContentWriter};
use language::diagnostic::{Diagnostic, Result};
use sha2::{Digest, Sha256};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::fs::{File, Permissions};
use std::io::{self, Read};
use std::os::unix::fs::PermissionsExt;
use std::path::{Component, Path, PathBuf};

/// The maximum size of an archive, in bytes.
pub const MAX_ARCHIVE_BYTES: u64 = 1 << 30;
/// The maximum unpacked size of an archive, in bytes.
pub const MAX_UNPACKED_BYTES: u64 = 2 << 30;
/// The maximum number of files, directories and links in an archive.
const MAX_MEMBERS: usize = 500_000;
/// The maximum total size of the manifests and metadata files that are kept in memory.
const MAX_METADATA_BYTES: u64 = 32 << 20;
/// The maximum length of a member's path, in bytes.
const MAX_PATH_BYTES: usize = 4096;
/// The installation record that is written into a role's directory. It is not part of the role's
/// content.
pub(crate) const ROLE_INSTALL_INFO_PATH: &str = "meta/.galaxy_install_info";

/// A file or symlink in a tree.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Entry {
    /// A file: its SHA-256 in hex, and whether it is executable.
    File(String, bool),
    /// A symlink and its target.
    Link(String),
}

/// The content of an archive or directory, by path.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Tree {
    /// Files and links.
    pub entries: BTreeMap<String, Entry>,
    /// The archive directory that is the root of the tree, with a trailing slash. Empty for the
    /// whole archive.
    root: String,
    /// The content of the metadata files, by path.
    metadata_files: HashMap<String, Vec<u8>>,
}

/// One member of an archive.
enum Member<'a> {
    /// A file's content, and whether it is executable.
    File(&'a mut dyn Read, bool),
    Link(String),
    /// A hard link to an earlier member.
    HardLink(String),
}

impl Tree {
    /// Indexes a tar archive, compressed or not: the digests of its files, its links, and the
    /// content of its metadata files.
    ///
    /// # Errors
    /// Fails if the bytes are not an archive, or if it contains unsafe paths or devices or exceeds
    /// the size limits.
    pub fn read(bytes: &[u8]) -> Result<Tree, String> {
        let (mut tree, mut remaining_bytes) = (Tree::default(), MAX_METADATA_BYTES);
        walk(bytes, &mut |path, member| {
            let entry = match member {
                Member::Link(target) => Entry::Link(target),
                Member::HardLink(link_target) => tree
                    .entries
                    .get(&link_target)
                    .cloned()
                    .ok_or_else(|| entry_error(path, "is a link to a missing file"))?,
                Member::File(content, is_executable) if is_metadata(path) => {
                    let mut text = Vec::new();
                    content.take(remaining_bytes + 1).read_to_end(&mut text)?;
                    remaining_bytes = remaining_bytes
                        .checked_sub(text.len() as u64)
                        .ok_or_else(|| entry_error(path, "is too large for a metadata file"))?;
                    let digest = HEXLOWER.encode(&Sha256::digest(&text));
                    tree.metadata_files.insert(path.to_owned(), text);
                    Entry::File(digest, is_executable)
                }
                Member::File(content, is_executable) => {
                    Entry::File(digest_of(content)?, is_executable)
                }
            };
            tree.entries.insert(path.to_owned(), entry);
            Ok(())
        })
        .map_err(|error| error.to_string())?;
        Ok(tree)
    }

    /// Indexes a directory.
    ///
    /// # Errors
    /// Fails if a file or directory cannot be read.
    pub fn of_directory(directory: &Path) -> io::Result<Tree> {
        let mut tree = Tree::default();
        for (name, path) in files_below(directory, &|_| false)? {
            let entry = if path.is_symlink() {
                Entry::Link(std::fs::read_link(&path)?.to_string_lossy().into_owned())
            } else {
                Entry::File(
                    digest_of(&mut File::open(&path)?)?,
                    path.metadata()?.permissions().mode() & 0o111 != 0,
                )
            };
            tree.entries.insert(name, entry);
        }
        tree.entries.remove(ROLE_INSTALL_INFO_PATH);
        Ok(tree)
    }

    /// Makes `directory` the root of the tree and drops everything outside it. Repository archives
    /// usually wrap their content in one directory.
    pub(crate) fn set_root(&mut self, directory: &str) {
        let root = if directory.is_empty() { String::new() } else { format!("{directory}/") };
        let relative_path = |path: &String| path.strip_prefix(&root).map(str::to_owned);
        self.entries = std::mem::take(&mut self.entries)
            .into_iter()
            .filter_map(|(path, entry)| Some((relative_path(&path)?, entry)))
            .collect();
        self.metadata_files = std::mem::take(&mut self.metadata_files)
            .into_iter()
            .filter_map(|(path, text)| Some((relative_path(&path)?, text)))
            .collect();
        self.root.push_str(&root);
        self.entries.remove(ROLE_INSTALL_INFO_PATH);
    }

    /// Returns the content of a metadata file.
    pub(crate) fn metadata_file(&self, path: &str) -> Option<&[u8]> {
        self.metadata_files.get(path).map(Vec::as_slice)
    }

    /// Returns the digest of all content: the SHA-256 of one line for each file and link, sorted by
    /// path.
    pub fn digest(&self) -> String {
        let mut digest = Sha256::new();
        for (path, entry) in &self.entries {
            let line = match entry {
                Entry::File(hex, false) => format!("file {hex} {path}\n"),
                Entry::File(hex, true) => format!("program {hex} {path}\n"),
                Entry::Link(target) => format!("link {target} {path}\n"),
            };
            digest.update(line);
        }
        format!("sha256:{}", HEXLOWER.encode(&digest.finalize()))
    }

    /// Unpacks this tree's files into an empty directory. `bytes` must be the archive that the tree
    /// was read from.
    ///
    /// # Errors
    /// Fails if a file cannot be written or a link points outside the directory.
    pub fn unpack(&self, bytes: &[u8], directory: &Path) -> Result<(), String> {
        let mut hard_links = Vec::new();
        walk(bytes, &mut |path, member| {
            let Some(relative_path) = path
                .strip_prefix(&self.root)
                .filter(|relative_path| self.entries.contains_key(*relative_path))
            else {
                return Ok(());
            };
            match member {
                Member::File(content, is_executable) => {
                    let target = directory.join(relative_path);
                    std::fs::create_dir_all(target.parent().unwrap_or(directory))?;
                    // No symlinks exist yet, so this cannot write through one.
                    let mut file = File::create(&target)?;
                    io::copy(content, &mut file)?;
                    file.set_permissions(Permissions::from_mode(if is_executable {
                        0o755
                    } else {
                        0o644
                    }))?;
                }
                Member::HardLink(link_target) => {
                    hard_links.push((relative_path.to_owned(), link_target))
                }
                Member::Link(_) => {}
            }
            Ok(())
        })
        .map_err(|error| error.to_string())?;
        for (path, link_target) in hard_links {
            let from = link_target.strip_prefix(&self.root).ok_or_else(|| {
                format!("`{path}` is a link to a file outside the role or collection")
            })?;
            let target = directory.join(&path);
            let copy = || {
                std::fs::create_dir_all(target.parent().unwrap_or(directory))
                    .and_then(|()| std::fs::copy(directory.join(from), &target))
            };
            copy().map_err(|error| format!("`{path}` cannot be written: {error}"))?;
        }
        for (path, entry) in &self.entries {
            let Entry::Link(target) = entry else { continue };
            if !link_stays_inside_root(path, target) {
                return Err(format!(
                    "the link `{path}` points outside the installation directory, to `{target}`"
                ));
            }
            let link = directory.join(path);
            let link_result = std::fs::create_dir_all(link.parent().unwrap_or(directory))
                .and_then(|()| std::os::unix::fs::symlink(target, &link));
            link_result.map_err(|error| format!("the link `{path}` cannot be created: {error}"))?;
        }
        Ok(())
    }
}

/// Returns true for manifests and other metadata files.
fn is_metadata(path: &str) -> bool {
    let suffixes = [
        "MANIFEST.json",
        "FILES.json",
        "galaxy.yml",
        "galaxy.yaml",
        "meta/main.yml",
        "meta/main.yaml",
        "meta/requirements.yml",
        "meta/runtime.yml",
    ];
    suffixes.iter().any(|suffix| {
        path.strip_suffix(suffix).is_some_and(|before| before.is_empty() || before.ends_with('/'))
    })
}

/// Returns true if a symlink at `path` cannot escape the root directory. `..` is only allowed at
/// the start of the target, where it traverses real parent directories; after another component it
/// could be resolved relative to a different link's target.
fn link_stays_inside_root(path: &str, target: &str) -> bool {
    let depth = path.matches('/').count();
    let parts: Vec<Component<'_>> = Path::new(target).components().collect();
    let parent_steps = parts.iter().take_while(|part| matches!(part, Component::ParentDir)).count();
    parent_steps <= depth
        && !target.is_empty()
        && parts[parent_steps..]
            .iter()
            .all(|part| matches!(part, Component::Normal(_) | Component::CurDir))
}

/// Returns true for Python bytecode and git metadata.
fn is_bytecode_or_git_metadata(path: &str) -> bool {
    path.ends_with(".pyc") || path.split('/').any(|part| part == "__pycache__" || part == ".git")
}

fn digest_of(content: &mut dyn Read) -> io::Result<String> {
    let mut digest = Sha256::new();
    let mut buffer = vec![0; 1 << 16];
    loop {
        match content.read(&mut buffer)? {
            0 => return Ok(HEXLOWER.encode(&digest.finalize())),
            length => digest.update(&buffer[..length]),
        }
    }
}

/// Returns an I/O error that says why the entry at `path` is rejected.
fn entry_error(path: &str, why: &str) -> io::Error {
    io::Error::other(format!("`{path}` {why}"))
}

/// Calls `visit` for every file and link in an archive, with its normalised path. Fails on paths
/// that escape the archive, on devices, and if a size limit is exceeded.
fn walk(bytes: &[u8], visit: &mut dyn FnMut(&str, Member<'_>) -> io::Result<()>) -> io::Result<()> {
    let mut decompressed = LargeContentWriter::default();
    let compression = Compression::of(bytes);
    compression
        .map(|it| it.decompress(bytes, &mut decompressed, MAX_UNPACKED_BYTES))
        .transpose()?;
    let decompressed = decompressed.finish()?;
    let mut archive = tar::Archive::new(if compression.is_some() { &decompressed } else { bytes });
    let mut links: HashSet<String> = HashSet::new();
    for (number, member) in archive.entries()?.enumerate() {
        let mut member = member.map_err(|error| match number {
            0 => io::Error::other("it is not a tar archive"),
            _ => error,
        })?;
        if number >= MAX_MEMBERS {
            return Err(io::Error::other(format!("it contains more than {MAX_MEMBERS} files")));
        }
        let kind = member.header().entry_type();
        if kind.is_pax_global_extensions() || kind.is_pax_local_extensions() {
            continue;
        }
        let path = normalize_member_path(&member.path_bytes())?;
        if kind.is_dir() || path.is_empty() || is_bytecode_or_git_metadata(&path) {
            continue;
        }
        let mut ancestors =
            path.match_indices('/').map(|(offset, _)| &path[..offset]).chain([path.as_str()]);
        if !links.is_empty() && ancestors.any(|directory| links.contains(directory)) {
            return Err(entry_error(&path, "is inside a symlinked directory"));
        }
        let target = match member.link_name_bytes() {
            Some(target) => String::from_utf8(target.into_owned())
                .map_err(|_| entry_error(&path, "links to a name that is not valid UTF-8"))?,
            None => String::new(),
        };
        if kind.is_file() || kind.is_contiguous() || kind.is_gnu_sparse() {
            let is_executable = member.header().mode()? & 0o111 != 0;
            visit(&path, Member::File(&mut member, is_executable))?;
        } else if kind.is_symlink() {
            links.insert(path.clone());
            visit(&path, Member::Link(target))?;
        } else if kind.is_hard_link() {
            visit(&path, Member::HardLink(normalize_member_path(target.as_bytes())?))?;
        } else {
            return Err(entry_error(
                &path,
                "is a device or a pipe, which no role or collection needs",
            ));
        }
    }
    Ok(())
}

/// Returns the normalised path of an archive member. Fails if it is absolute, too long or not
/// UTF-8, or contains `..`, a line break or NUL.
fn normalize_member_path(path: &[u8]) -> io::Result<String> {
    let text = std::str::from_utf8(path).map_err(|_| {
        entry_error(&String::from_utf8_lossy(path), "has a name that is not valid UTF-8")
    })?;
    let mut parts = Vec::new();
    for part in Path::new(text).components() {
        match part {
            Component::Normal(part) => parts.push(part.to_string_lossy()),
            Component::CurDir => {}
            _ => return Err(entry_error(text, "points outside the archive")),
        }
    }
    if text.len() > MAX_PATH_BYTES {
        return Err(entry_error(
            &text.chars().take(60).collect::<String>(),
            "has a name that is too long",
        ));
    }
    if text.contains(['\n', '\0']) {
        return Err(entry_error(text, "has a name with a line break"));
    }
    Ok(parts.join("/"))
}

/// Returns the files and links below a directory by relative path, skipping git metadata, Python
/// bytecode and `is_ignored` paths.
pub fn files_below(
    directory: &Path,
    is_ignored: &dyn Fn(&str) -> bool,
) -> io::Result<BTreeMap<String, PathBuf>> {
    let (mut files, mut directories) = (BTreeMap::new(), vec![String::new()]);
    while let Some(relative_dir) = directories.pop() {
        for entry in std::fs::read_dir(directory.join(&relative_dir))? {
            let entry = entry?;
            let name = entry.file_name().into_string().map_err(|name| {
                entry_error(&name.to_string_lossy(), "has a name that is not valid UTF-8")
            })?;
            let path = if relative_dir.is_empty() {
                name.clone()
            } else {
                format!("{relative_dir}/{name}")
            };
            if is_bytecode_or_git_metadata(&path) || is_ignored(&path) {
                continue;
            }
            let kind = entry.file_type()?;
            if kind.is_dir() {
                directories.push(path);
            } else if kind.is_file() || kind.is_symlink() {
                files.insert(path, entry.path());
            }
        }
    }
    Ok(files)
}

/// Builds a reproducible `.tar.gz` from the on-disk `files` and the in-memory `generated_files`,
/// both keyed by their names in the archive.
///
/// # Errors
/// Fails if a file, or the target of a link that points outside the archive, cannot be read.
pub fn pack(
    files: &BTreeMap<String, PathBuf>,
    generated_files: &[(&str, &[u8])],
) -> Result<Vec<u8>> {
    let pack = || -> io::Result<Vec<u8>> {
        let mut archive = tar::Builder::new(flate2::write::GzEncoder::new(
            Vec::new(),
            flate2::Compression::default(),
        ));
        let header = |size: u64, mode: u32| {
            let mut header = tar::Header::new_gnu();
            header.set_size(size);
            header.set_mode(mode);
            header
        };
        for (name, text) in generated_files {
            archive.append_data(&mut header(text.len() as u64, 0o644), name, *text)?;
        }
        let mut directories = HashSet::new();
        for (name, path) in files {
            // `ansible-galaxy` expects an entry for every directory that the manifest lists.
            for (offset, _) in
                name.match_indices('/').filter(|(offset, _)| directories.insert(&name[..*offset]))
            {
                let mut header = header(0, 0o755);
                header.set_entry_type(tar::EntryType::Directory);
                archive.append_data(&mut header, &name[..offset], io::empty())?;
            }
            let target = std::fs::read_link(path)
                .ok()
                .and_then(|target| target.into_os_string().into_string().ok());
            if let Some(target) = target.filter(|target| link_stays_inside_root(name, target)) {
                let mut header = header(0, 0o777);
                header.set_entry_type(tar::EntryType::Symlink);
                archive.append_link(&mut header, name, target)?;
                continue;
            }
            // A link that points outside the archive is replaced by its target's content.
            let file = File::open(path)
                .map_err(|error| entry_error(name, &format!("cannot be read: {error}")))?;
            let metadata = file.metadata()?;
            if metadata.is_file() {
                let mode = if metadata.permissions().mode() & 0o111 != 0 { 0o755 } else { 0o644 };
                archive.append_data(
                    &mut header(metadata.len(), mode),
                    name,
                    file.take(metadata.len()),
                )?;
            }
        }
        archive.into_inner()?.finish()
    };
    pack().map_err(|error| {
        Box::new(Diagnostic::input(format!("the archive cannot be created: {error}")))
    })
}

/// Returns the SHA-256 of an archive's bytes, in hex.
pub fn sha256(bytes: &LargeContent) -> String {
    HEXLOWER.encode(&Sha256::digest(&**bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds an archive of files (text), symlinks (`-> target`) and hard links (`== file`),
    /// without validating their names.
    fn archive(members: &[(&str, &str)]) -> Vec<u8> {
        let mut builder = tar::Builder::new(Vec::new());
        for (name, text) in members {
            let mut header = tar::Header::new_gnu();
            header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
            header.set_mode(0o644);
            let (kind, target) = match (text.strip_prefix("-> "), text.strip_prefix("== ")) {
                (Some(target), _) => (tar::EntryType::Symlink, target),
                (_, Some(target)) => (tar::EntryType::Link, target),
                _ if *text == "device" => (tar::EntryType::Char, ""),
                _ => (tar::EntryType::Regular, ""),
            };
            header.set_entry_type(kind);
            header.as_old_mut().linkname[..target.len()].copy_from_slice(target.as_bytes());
            let content = if kind.is_file() { text.as_bytes() } else { b"" };
            header.set_size(content.len() as u64);
            header.set_cksum();
            builder.append(&header, content).unwrap();
        }
        builder.into_inner().unwrap()
    }

    fn unpacked(members: &[(&str, &str)]) -> Result<tempfile::TempDir, String> {
        let (bytes, directory) = (archive(members), tempfile::tempdir().unwrap());
        Tree::read(&bytes)?.unpack(&bytes, directory.path())?;
        Ok(directory)
    }

    #[test]
    fn entries_cannot_escape_the_directory() {
        for (members, why) in [
            (&[("../x", "")][..], "points outside the archive"),
            (&[("/etc/x", "")], "points outside the archive"),
            (&[("a/../../x", "")], "points outside the archive"),
            (&[("l", "-> /etc"), ("l/x", "")], "is inside a symlinked directory"),
            (&[("l", "-> a"), ("l", "text")], "is inside a symlinked directory"),
            (&[("l", "-> /etc/passwd")], "points outside the installation directory"),
            (&[("l", "-> ../x")], "points outside the installation directory"),
            (&[("a/b/l", "-> ../../../x")], "points outside the installation directory"),
            // `deep` points to a directory near the root, from which `../..` escapes.
            (
                &[("a/b/deep", "-> ../../top"), ("top/x", ""), ("evil", "-> a/b/deep/../..")],
                "points outside the installation directory",
            ),
            (&[("h", "== /etc/passwd")], "points outside the archive"),
            (&[("h", "== none")], "is a link to a missing file"),
            (&[("d", "device")], "is a device or a pipe"),
        ] {
            let error = unpacked(members).expect_err(why);
            assert!(error.contains(why), "{members:?}: {error}");
        }
    }

    #[test]
    fn entries_inside_the_directory_are_unpacked() {
        let directory = unpacked(&[
            ("./a/x", "one"),
            ("a/l", "-> x"),
            ("b/up", "-> ../a/x"),
            ("h", "== a/x"),
            ("a/x.pyc", ""),
        ])
        .unwrap();
        let read = |name: &str| std::fs::read_to_string(directory.path().join(name)).unwrap();
        assert_eq!([read("a/x"), read("a/l"), read("b/up"), read("h")], ["one"; 4]);
        assert!(!directory.path().join("a/x.pyc").exists());
    }

    #[test]
    fn archive_has_the_digest_of_its_directory() {
        let directory = unpacked(&[("a/x", "one"), ("a/l", "-> x"), ("y", "two")]).unwrap();
        let files = files_below(directory.path(), &|_| false).unwrap();
        let packed = pack(&files, &[]).unwrap();
        let (tree, mut inner) = (Tree::read(&packed).unwrap(), Tree::read(&packed).unwrap());
        assert_eq!(tree.digest(), Tree::of_directory(directory.path()).unwrap().digest());
        assert_eq!(packed, pack(&files, &[]).unwrap());
        inner.set_root("a");
        assert_eq!(inner.entries.keys().collect::<Vec<_>>(), ["l", "x"]);
        assert_ne!(inner.digest(), tree.digest());
        let (packed, elsewhere) = (pack(&files, &[]).unwrap(), tempfile::tempdir().unwrap());
        inner.unpack(&packed, elsewhere.path()).unwrap();
        assert_eq!(std::fs::read_to_string(elsewhere.path().join("l")).unwrap(), "one");
    }

    #[test]
    fn too_much_metadata_is_refused() {
        let half = "x".repeat(MAX_METADATA_BYTES as usize / 2 + 1);
        let error =
            Tree::read(&archive(&[("a/galaxy.yml", &half), ("b/galaxy.yml", &half)])).unwrap_err();
        assert!(error.contains("`b/galaxy.yml` is too large"), "{error}");
        assert!(Tree::read(b"no archive at all").unwrap_err().contains("not a tar archive"));
    }
}
