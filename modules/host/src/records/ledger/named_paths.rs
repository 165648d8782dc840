//! Finds the paths that a text names, such as an included file or a log directory. Prune and undo
//! keep such paths, because a service may not start without them.

use indexmap::IndexSet;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::hash::Hash;
use std::path::{Path, PathBuf};

/// The paths to look for, each with a value that identifies it.
pub(super) struct PathScanner<T> {
    by_path: HashMap<PathBuf, T>,
    /// The last components of those paths, which rule out most words cheaply.
    file_names: HashSet<String>,
    /// For the paths that are more than one word, such as `/srv/My Site`: the lengths of what
    /// follows the first word, by that word's last component.
    tail_lengths: HashMap<String, BTreeSet<usize>>,
}

/// Every other character ends a word, so that no syntax of any file format hides a path.
fn is_word_character(character: char) -> bool {
    character.is_alphanumeric() || matches!(character, '/' | '.' | '_' | '-' | '+' | '@' | '~')
}

fn last_component(path: &str) -> &str {
    path.rsplit_once('/').map_or(path, |(_, name)| name)
}

/// An interpreter line and the includes of sudoers and C only look like comments.
fn is_comment(line: &str) -> bool {
    let rest = line.trim_start().strip_prefix('#');
    rest.is_some_and(|rest| !rest.starts_with('!') && !rest.starts_with("include"))
}

/// Joins two paths, and removes `.` and `..` without consulting the file system.
fn join(base: &Path, path: &str) -> PathBuf {
    formats::paths::normalize(&base.join(path))
}

impl<T: Copy + Eq + Hash> PathScanner<T> {
    pub(super) fn new<'a>(paths: impl Iterator<Item = (&'a str, T)>) -> PathScanner<T> {
        let mut scanner = PathScanner {
            by_path: HashMap::new(),
            file_names: HashSet::new(),
            tail_lengths: HashMap::new(),
        };
        for (path, value) in paths {
            scanner.by_path.insert(path.into(), value);
            scanner.file_names.insert(last_component(path).to_owned());
            if let Some(end) = path.find(|character| !is_word_character(character)) {
                let first_word = last_component(&path[..end]).to_owned();
                scanner.tail_lengths.entry(first_word).or_default().insert(path.len() - end);
            }
        }
        scanner
    }

    pub(super) fn is_empty(&self) -> bool {
        self.by_path.is_empty()
    }

    /// Returns, for each path in the text of `file`, the nearest known path at or above it. Comments
    /// are ignored, and so are `file` and the directories that contain it.
    pub(super) fn named_in(&self, text: &str, file: &Path) -> IndexSet<T> {
        let mut found = IndexSet::new();
        let may_have_path = |line: &&str| line.contains('/') || line.contains('.');
        for line in text.lines().filter(may_have_path).filter(|line| !is_comment(line)) {
            let mut rest = line;
            while let Some(start) = rest.find(is_word_character) {
                rest = &rest[start..];
                let end =
                    rest.find(|character| !is_word_character(character)).unwrap_or(rest.len());
                let tails = self.tail_lengths.get(last_component(&rest[..end]));
                for length in [0].iter().chain(tails.into_iter().flatten()) {
                    if let Some((path, after)) = rest.split_at_checked(end + length)
                        && !after.starts_with(|next| next != '/' && is_word_character(next))
                    {
                        found.extend(self.resolve(path, file));
                    }
                }
                rest = &rest[end..];
            }
        }
        found
    }

    /// Returns the known paths that one word may refer to.
    fn resolve(&self, word: &str, file: &Path) -> Vec<T> {
        if !word.contains(['/', '.']) || !word.split('/').any(|name| self.file_names.contains(name))
        {
            return Vec::new();
        }
        // An absolute path may have a prefix, as in `-I/opt/include` and `EnvironmentFile=-/etc/app`.
        let absolute = word.find('/').map(|slash| join(Path::new("/"), &word[slash..]));
        // A relative path may start at any directory above the file, as nginx's do.
        let relative = file.ancestors().skip(1).map(|directory| join(directory, word));
        let nearest = |path: PathBuf| {
            let mut candidates = path.ancestors().take_while(|path| !file.starts_with(path));
            candidates.find_map(|path| self.by_path.get(path).copied())
        };
        absolute.into_iter().chain(relative).filter_map(nearest).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KNOWN: [&str; 5] = [
        "/etc/app/rules.yml",
        "/etc/app",
        "/var/log/app",
        "/srv/My Site/a (1)",
        "/etc/app/a:b.pem",
    ];

    fn named_in(text: &str) -> Vec<&'static str> {
        let scanner = PathScanner::new(KNOWN.into_iter().map(|path| (path, path)));
        scanner.named_in(text, Path::new("/etc/app/conf.d/main.conf")).into_iter().collect()
    }

    #[test]
    fn finds_a_path_in_any_syntax() {
        for (path, pattern) in
            KNOWN.into_iter().filter(|path| *path != "/etc/app").flat_map(|path| {
                [
                    "%", "a: [%]", "[x,%]", "file:%", "file://%", "{a:%}", "`%`", "x|%&", "F=-%",
                    "-I%", "@%",
                ]
                .into_iter()
                .chain(["#!%", "#include %", "<a>%</a>", "\"%\";\r\n", "$(%)", "%:/mnt:ro", "%\\"])
                .map(move |pattern| (path, pattern))
            })
        {
            assert_eq!(named_in(&pattern.replace('%', path)), [path], "{pattern}");
        }
    }

    #[test]
    fn resolves_relative_paths_and_contents_of_directories() {
        for text in
            ["rules.yml", "./rules.yml", "../rules.yml", "app/rules.yml", "/etc//app/./rules.yml"]
        {
            assert_eq!(named_in(text), ["/etc/app/rules.yml"], "{text}");
        }
        assert_eq!(named_in("key a:b.pem"), ["/etc/app/a:b.pem"]);
        assert_eq!(named_in("log /var/log/app/error.log;"), ["/var/log/app"]);
    }

    #[test]
    fn ignores_comments_and_other_paths() {
        for text in [
            " #use /etc/app/rules.yml",
            "/etc/app/rules.yml.old",
            "/opt/rules.yml",
            "app",
            "/var/log/apple",
        ] {
            assert_eq!(named_in(text), [""; 0], "{text}");
        }
    }
}
