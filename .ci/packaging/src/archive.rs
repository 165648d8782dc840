//! Reproducible tar archives.

use crate::Result;
use crate::contents::{Contents, PackageFile, gzip};
use std::collections::BTreeSet;
use std::path::Path;
use tar::{Builder, EntryType, Header};

/// Builds the archive for manual installation: one top-level directory, laid out like `/usr/local`.
pub(crate) fn build(name: &str, contents: &Contents) -> Result<Vec<u8>> {
    gzip(&build_tar(name, &contents.items, contents.date)?)
}

/// Builds a tar archive with `items` under the directory `prefix`. Each directory's entry precedes
/// its contents.
pub(crate) fn build_tar(prefix: &str, items: &[PackageFile], date: u32) -> Result<Vec<u8>> {
    let mut archive = Builder::new(Vec::new());
    let mut directories = BTreeSet::new();
    for item in items {
        let path = Path::new(prefix).join(&item.path);
        let mut ancestors: Vec<&Path> = path
            .ancestors()
            .skip(1)
            .filter(|above| !matches!(above.to_str(), Some("" | ".")))
            .collect();
        ancestors.reverse();
        for directory in ancestors {
            if directories.insert(directory.to_owned()) {
                append_entry(
                    &mut archive,
                    &format!("{}/", directory.display()),
                    EntryType::Directory,
                    0o755,
                    &[],
                    date,
                )?;
            }
        }
        append_entry(
            &mut archive,
            &path.to_string_lossy(),
            EntryType::Regular,
            item.mode,
            &item.bytes,
            date,
        )?;
    }
    Ok(archive.into_inner()?)
}

fn append_entry(
    archive: &mut Builder<Vec<u8>>,
    path: &str,
    kind: EntryType,
    mode: u32,
    bytes: &[u8],
    date: u32,
) -> Result<()> {
    let mut header = Header::new_gnu();
    header.set_entry_type(kind);
    header.set_mode(mode);
    header.set_mtime(date.into());
    header.set_size(bytes.len() as u64);
    header.set_uid(0);
    header.set_gid(0);
    Ok(archive.append_data(&mut header, path, bytes)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn directories_are_listed_once_before_their_files() {
        let item =
            |path: &str| PackageFile { path: path.into(), mode: 0o644, bytes: b"x".to_vec() };
        let packed = build_tar("usr", &[item("bin/a"), item("bin/b"), item("share/c")], 7).unwrap();
        let mut archive = tar::Archive::new(&packed[..]);
        let names = archive.entries().unwrap().map(|entry| {
            let entry = entry.unwrap();
            assert_eq!(entry.header().mtime().unwrap(), 7);
            String::from_utf8(entry.path_bytes().into_owned()).unwrap()
        });
        assert_eq!(
            names.collect::<Vec<_>>(),
            ["usr/", "usr/bin/", "usr/bin/a", "usr/bin/b", "usr/share/", "usr/share/c"]
        );
    }
}
