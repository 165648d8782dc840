//! Reads `.gitignore` files, because a confined process cannot ask git.

use crate::confinement;
use crate::locks::lock;
use ignore::gitignore::{Gitignore, GitignoreBuilder};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

/// Returns the lines of one of git's optional files, without comments.
pub(super) fn lines_of(file: &Path) -> Arc<[String]> {
    static FILES: Mutex<BTreeMap<PathBuf, Arc<[String]>>> = Mutex::new(BTreeMap::new());
    let read = || {
        let is_readable = confinement::may_read(file) && file.is_file();
        let text =
            is_readable.then(|| formats::text::read(file).ok()).flatten().unwrap_or_default();
        let lines =
            text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
        lines.map(str::to_owned).collect()
    };
    lock(&FILES).entry(file.to_owned()).or_insert_with(read).clone()
}

/// Returns true if the `.gitignore` files below `root` exclude this path itself.
pub(super) fn is_ignored(root: &Path, path: &Path) -> bool {
    let mut directories =
        path.ancestors().skip(1).take_while(|directory| directory.starts_with(root));
    let verdict = directories.find_map(|directory| {
        static RULES: Mutex<BTreeMap<PathBuf, Gitignore>> = Mutex::new(BTreeMap::new());
        let mut cache = lock(&RULES);
        let rules = cache.entry(directory.to_owned()).or_insert_with(|| rules_in(directory));
        // The path is missing, so it may stand for a directory.
        let verdict = rules.matched(path, true);
        (!verdict.is_none()).then(|| verdict.is_ignore())
    });
    verdict.unwrap_or(false)
}

fn rules_in(directory: &Path) -> Gitignore {
    let mut builder = GitignoreBuilder::new(directory);
    for line in lines_of(&directory.join(".gitignore")).iter() {
        // As in git, an invalid rule matches nothing.
        let _ = builder.add_line(None, line);
    }
    builder.build().unwrap_or_else(|_| Gitignore::empty())
}

#[cfg(test)]
mod tests {
    use super::is_ignored;

    #[test]
    fn rules_have_the_meaning_that_git_gives_them() {
        let ignores = |rules: &str| {
            let root = tempfile::tempdir().unwrap();
            std::fs::write(root.path().join(".gitignore"), rules).unwrap();
            is_ignored(root.path(), &root.path().join("files/tls/shop.key"))
        };
        for rules in ["*.key", "/files/*/shop.key", "**/tls/*", "files/**", "[r-t]hop.*"] {
            assert!(ignores(rules), "{rules}");
        }
        for rules in ["/*.key", "tls/shop.key", "files/*.key", "shop", "*.key\n!shop.*", "?.key"] {
            assert!(!ignores(rules), "{rules}");
        }
    }
}
