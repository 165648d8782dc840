//! Lists the files in a Debian package archive.

use crate::command::{ChildProcesses, Command, CommandContext, run};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// Returns the paths outside `/usr` in a `.deb`, or an empty set on failure. If `read_contents` is
/// true, reads the full contents. Otherwise reads only `conffiles` and `md5sums`, which omit links
/// and empty directories but are a hundred times faster.
pub(crate) fn files_of_archive(archive: &Path, read_contents: bool) -> BTreeSet<PathBuf> {
    let archive = archive.to_string_lossy();
    let argv = if read_contents {
        vec!["dpkg-deb", "--contents", &*archive]
    } else {
        vec!["dpkg-deb", "--info", &*archive, "conffiles", "md5sums"]
    };
    let context =
        CommandContext { environment: &[], deadline: None, children: &ChildProcesses::default() };
    let command =
        Command { environment: vec![("LC_ALL".into(), "C".into())], ..Command::new(argv) };
    // Without a file list, callers fall back to the package's name.
    let listed = run(&command, &context).map(|output| output.stdout_text()).unwrap_or_default();
    if read_contents { parse_contents(&listed) } else { parse_control_files(&listed) }
}

/// Parses lines such as `lrwxrwxrwx root/root 0 2026-01-31 12:00 ./etc/x -> y`. Skips `/usr`, where
/// any package is assumed to create anything. Every archive contains at least `/`.
fn parse_contents(text: &str) -> BTreeSet<PathBuf> {
    let path = |line: &str| {
        let path = line.split_once(" ./")?.1;
        let path = path
            .split_once(" -> ")
            .filter(|_| line.starts_with('l'))
            .map_or(path, |(path, _)| path)
            .trim_end_matches('/');
        (!path.starts_with("usr")).then(|| Path::new("/").join(path))
    };
    text.lines().filter_map(path).collect()
}

/// Parses `conffiles` lines (`/etc/x.conf`) and `md5sums` lines
/// (`d41d8cd98f00b204e9800998ecf8427e  etc/x`), and adds the parent directories.
fn parse_control_files(text: &str) -> BTreeSet<PathBuf> {
    let path = |line: &str| {
        let path = line.split_once("  ").map_or(line, |(_, path)| path).trim_start_matches('/');
        (!path.starts_with("usr/")).then(|| Path::new("/").join(path))
    };
    text.lines()
        .filter_map(path)
        .flat_map(|path| path.ancestors().map(Path::to_path_buf).collect::<Vec<_>>())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn contents_of_archives() {
        let listed = "drwxr-xr-x root/root 0 2026-01-31 12:00 ./\ndrwxr-xr-x root/root 0 2026-01-31 12:00 ./etc/my shop/\n\
                      lrwxrwxrwx root/root 0 2026-01-31 12:00 ./etc/shop -> my shop\n-rwxr-xr-x root/root 9 2026-01-31 12:00 ./usr/bin/shop\n";
        assert_eq!(
            parse_contents(listed),
            BTreeSet::from(["/", "/etc/my shop", "/etc/shop"].map(PathBuf::from))
        );
    }

    #[test]
    fn lists_of_archives() {
        let listed = "/etc/shop/shop.conf\nd41d8cd98f00b204e9800998ecf8427e  usr/bin/shop\nd41d8cd98f00b204e9800998ecf8427e  lib/udev/x y\n";
        let expected =
            ["/", "/etc", "/etc/shop", "/etc/shop/shop.conf", "/lib", "/lib/udev", "/lib/udev/x y"];
        assert_eq!(parse_control_files(listed), BTreeSet::from(expected.map(PathBuf::from)));
    }
}
