//! Checks the lists of tests in `.config/nextest.toml`.

use regex::Regex;
use std::process::Command;

/// Lists the tests in this program, including the ignored ones.
pub(crate) fn test_names() -> Vec<String> {
    let program = std::env::current_exe().expect("the path of this program");
    let listing = Command::new(program).arg("--list").output().expect("a list of tests");
    let text = String::from_utf8_lossy(&listing.stdout);
    text.lines().filter_map(|line| line.strip_suffix(": test")).map(str::to_owned).collect()
}

/// nextest accepts a pattern that matches nothing, so a renamed test would silently leave CI.
#[test]
fn every_pattern_matches_a_test() {
    let names = test_names();
    let pattern = Regex::new(r"\btest\(([\w:]+)\)").unwrap();
    let patterns: Vec<&str> = include_str!("../../.config/nextest.toml")
        .lines()
        .filter(|line| !line.starts_with('#'))
        .flat_map(|line| pattern.captures_iter(line))
        .map(|found| found.extract::<1>().1[0])
        .collect();
    assert!(!patterns.is_empty());
    for pattern in patterns {
        assert!(names.iter().any(|name| name.contains(pattern)), "no test matches `{pattern}`");
    }
}
