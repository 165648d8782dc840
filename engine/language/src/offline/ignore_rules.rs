//! Reads `.gitignore` files, because a confined process cannot ask git. Character classes are not
//! supported, so a rule with one matches nothing.

use crate::confinement;
use crate::locks::lock;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

/// Returns the lines of one of git's optional files, without comments.
pub(super) fn lines_of(file: &Path) -> Arc<[String]> {
    static FILES: Mutex<BTreeMap<PathBuf, Arc<[String]>>> = Mutex::new(BTreeMap::new());
    let read = || {
        let is_readable = confinement::may_read(file) && file.is_file();
        let text =
            is_readable.then(|| std::fs::read_to_string(file).ok()).flatten().unwrap_or_default();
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
        let parts: Vec<&str> = path.strip_prefix(directory).ok()?.to_str()?.split('/').collect();
        let rules = lines_of(&directory.join(".gitignore"));
        let rule = rules.iter().rfind(|rule| rule_matches(rule.trim_start_matches('!'), &parts))?;
        Some(!rule.starts_with('!'))
    });
    verdict.unwrap_or(false)
}

fn rule_matches(rule: &str, parts: &[&str]) -> bool {
    let rule = rule.trim_end_matches('/');
    if !rule.contains('/') {
        return parts.last().is_some_and(|name| matches_wildcards(rule, name));
    }
    // The numbers of leading parts that the rule's patterns up to here can match, ascending.
    let mut lengths = vec![0];
    for pattern in rule.trim_start_matches('/').split('/') {
        let is_match =
            |at: &usize| parts.get(*at).is_some_and(|part| matches_wildcards(pattern, part));
        lengths = match lengths.first() {
            Some(&shortest) if pattern == "**" => (shortest..=parts.len()).collect(),
            _ => lengths.into_iter().filter(is_match).map(|at| at + 1).collect(),
        };
    }
    lengths.contains(&parts.len())
}

/// Returns true if `text` matches a pattern in which `*` and `?` stand for any text.
pub(crate) fn matches_wildcards(pattern: &str, text: &str) -> bool {
    let mut literals = pattern.split(['*', '?']);
    let (Some(first), Some(last)) = (literals.next(), literals.next_back()) else {
        return pattern == text;
    };
    let middle = text.strip_prefix(first).and_then(|rest| rest.strip_suffix(last));
    middle
        .and_then(|middle| {
            literals.try_fold(middle, |rest, literal| Some(rest.split_once(literal)?.1))
        })
        .is_some()
}

#[cfg(test)]
mod tests {
    use super::rule_matches;

    #[test]
    fn a_rule_with_a_slash_is_anchored() {
        let path = ["files", "tls", "shop.key"];
        for rule in ["*.key", "/files/*/shop.key", "**/tls/*", "files/**"] {
            assert!(rule_matches(rule, &path), "{rule}");
        }
        for rule in ["/*.key", "tls/shop.key", "files/*.key", "shop"] {
            assert!(!rule_matches(rule, &path), "{rule}");
        }
    }
}
