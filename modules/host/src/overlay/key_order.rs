//! Compares the keys of the overlay's maps. A plan looks up each path and its ancestors many times,
//! and `Path::cmp` parses both paths into components for every comparison.

use std::cmp::Ordering;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

/// A key of a `SharedMap`.
pub(crate) trait MapKey: Ord {
    /// Returns the same result as `cmp`.
    fn compare(&self, other: &Self) -> Ordering {
        self.cmp(other)
    }
}

impl MapKey for usize {}

impl MapKey for (u64, usize) {}

impl MapKey for PathBuf {
    fn compare(&self, other: &Self) -> Ordering {
        self.as_path().compare(other)
    }
}

impl MapKey for Path {
    fn compare(&self, other: &Self) -> Ordering {
        compare_first_difference(self.as_os_str().as_bytes(), other.as_os_str().as_bytes())
            .unwrap_or_else(|| self.cmp(other))
    }
}

/// What follows the common prefix of two paths, in the order of their components.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Continuation {
    End,
    NextComponent,
    NameByte(u8),
}

/// Returns `None` if the paths may differ in a part that has no meaning, such as `//` or `/./`, or
/// in a `..`.
fn compare_first_difference(left: &[u8], right: &[u8]) -> Option<Ordering> {
    let is_plain = |byte: u8| byte != b'/' && byte != b'.';
    let common = common_prefix_length(left, right);
    let is_in_name = is_plain(*left[..common].last()?);
    let continuation = |path: &[u8]| match path[common..] {
        [] => is_in_name.then_some(Continuation::End),
        [b'/', next, ..] if is_in_name && is_plain(next) => Some(Continuation::NextComponent),
        [b'/', ..] => None,
        [byte, ..] => (is_in_name || is_plain(byte)).then_some(Continuation::NameByte(byte)),
    };
    Some(continuation(left)?.cmp(&continuation(right)?))
}

fn common_prefix_length(left: &[u8], right: &[u8]) -> usize {
    const WORD_BYTES: usize = size_of::<u64>();
    let words = left.as_chunks::<WORD_BYTES>().0.iter().zip(right.as_chunks::<WORD_BYTES>().0);
    let start = words.take_while(|(left, right)| left == right).count() * WORD_BYTES;
    let bytes = left[start..].iter().zip(&right[start..]);
    start + bytes.take_while(|(left, right)| left == right).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_compare_as_in_the_standard_library() {
        // `-` and `.` sort before `/`, and `a` after it.
        let mut endings = vec![String::new()];
        for index in 0.. {
            if endings[index].len() == 4 {
                break;
            }
            endings.extend(['-', '.', '/', 'a'].map(|last| format!("{}{last}", endings[index])));
        }
        for prefix in ["", "/", "/srv/tree/", "/srv/one"] {
            let paths: Vec<PathBuf> =
                endings.iter().map(|ending| format!("{prefix}{ending}").into()).collect();
            for left in &paths {
                for right in &paths {
                    assert_eq!(left.compare(right), left.cmp(right), "{left:?} and {right:?}");
                }
            }
        }
    }

    #[test]
    fn ordinary_paths_need_no_parsing() {
        for other in ["/srv/tree", "/srv/tree/file-1.txt", "/srv/tree/file-10.txt", "/srv/trees"] {
            assert!(compare_first_difference(b"/srv/tree/file-1.txt", other.as_bytes()).is_some());
        }
    }
}
