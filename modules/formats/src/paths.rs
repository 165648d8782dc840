//! Works on paths without consulting the file system.

use std::path::{Component, Path, PathBuf};

/// Removes `.` and `..`, without following symlinks. A `..` at the start is dropped.
pub fn normalize(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir => _ = normal.pop(),
            part => normal.push(part),
        }
    }
    normal
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dots_are_removed() {
        for (path, expected) in [("/a/./b/../c/", "/a/c"), ("/../a", "/a"), ("./../a//b", "a/b")] {
            assert_eq!(normalize(Path::new(path)), Path::new(expected));
        }
    }
}
