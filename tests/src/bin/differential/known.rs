//! Known differences from Ansible, each with its reason.

use crate::Failure;
use ::tests::program::repository_root;
use serde::Deserialize;

/// Rules out placeholders such as "The same".
const MIN_REASON_WORDS: usize = 3;
/// Only a pattern for a whole result, or for the whole final state, matches one of these. Check mode
/// is exempt, because many of Ansible's modules have none.
const ARBITRARY_KEYS: [&str; 3] = ["first.\0", "second.\0", "after.\0"];

/// One difference, or several of the same kind.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Difference {
    /// The module name; `*` is a wildcard.
    module: String,
    /// The table name. Defaults to the module's table if `case` is given, and to any table
    /// otherwise.
    table: Option<String>,
    /// The case's number in its table. Defaults to all cases.
    case: Option<usize>,
    /// Paths of values, such as `first.stat.atime`; `*` is a wildcard.
    keys: Vec<String>,
    /// If true, applies only to results in which both programs fail, and to the plans of those.
    #[serde(default)]
    failing: bool,
    /// Applies only to values that this program returns and the other does not.
    only: Option<OnlyIn>,
    /// Applies only to cases in which this program fails and the other does not.
    fails: Option<OnlyIn>,
    reason: String,
    #[serde(skip)]
    used: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum OnlyIn {
    Ansible,
    Engine,
}

/// The location of a difference between two results.
#[derive(Debug)]
pub(crate) struct Location<'a> {
    pub(crate) table: &'a str,
    pub(crate) module: &'a str,
    pub(crate) case: usize,
    /// The path of the value.
    pub(crate) key: &'a str,
    /// Whether both programs fail or, for a plan, will fail.
    pub(crate) failing: bool,
    /// Set if only one program returns the value.
    pub(crate) only: Option<OnlyIn>,
    /// Set if only one program fails in the case.
    pub(crate) fails: Option<OnlyIn>,
}

/// The contents of `differences.yaml`.
#[derive(Debug)]
pub(crate) struct KnownDifferences(Vec<Difference>);

impl KnownDifferences {
    pub(crate) fn read() -> Result<KnownDifferences, Failure> {
        let path = repository_root().join("tests/differential/differences.yaml");
        KnownDifferences::parse(&std::fs::read_to_string(path)?)
    }

    fn parse(text: &str) -> Result<KnownDifferences, Failure> {
        let differences: Vec<Difference> = serde_yaml::from_str(text)?;
        for Difference { module, keys, reason, .. } in &differences {
            let entry =
                format!("differences.yaml: the entry for `{module}` with the keys {keys:?}");
            if reason.split_whitespace().count() < MIN_REASON_WORDS {
                return Err(format!("{entry} needs a reason").into());
            }
            if keys
                .iter()
                .any(|pattern| ARBITRARY_KEYS.iter().any(|key| matches_wildcard(pattern, key)))
            {
                return Err(format!("{entry} covers all keys; list those that differ").into());
            }
        }
        Ok(KnownDifferences(differences))
    }

    /// Returns whether this difference is listed, and marks its entry as used.
    pub(crate) fn explains(&mut self, location: &Location<'_>) -> bool {
        let applies = |d: &&mut Difference| {
            (location.failing || !d.failing)
                && (d.only.is_none() || d.only == location.only)
                && (d.fails.is_none() || d.fails == location.fails)
                && d.case.is_none_or(|n| n == location.case)
                && d.table
                    .as_ref()
                    .or(d.case.and(Some(&d.module)))
                    .is_none_or(|table| matches_wildcard(table, location.table))
                && matches_wildcard(&d.module, location.module)
                && d.keys.iter().any(|pattern| matches_wildcard(pattern, location.key))
        };
        self.0.iter_mut().find(applies).is_some_and(|difference| {
            difference.used = true;
            true
        })
    }

    /// Lists the entries that matched no difference.
    pub(crate) fn unused(&self) -> impl Iterator<Item = String> {
        self.0
            .iter()
            .filter(|d| !d.used)
            .map(|d| format!("{} {}: {}", d.module, d.keys.join(" "), d.reason))
    }
}

/// Whether `text` matches `pattern`, in which `*` is a wildcard.
fn matches_wildcard(pattern: &str, text: &str) -> bool {
    match pattern.split_once('*') {
        None => pattern == text,
        Some((start, rest)) => {
            let Some(left) = text.strip_prefix(start) else { return false };
            (0..=left.len())
                .filter(|at| left.is_char_boundary(*at))
                .any(|at| matches_wildcard(rest, &left[at..]))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{KnownDifferences, matches_wildcard};

    #[test]
    fn entries_need_a_reason_and_specific_keys() {
        KnownDifferences::read().unwrap();
        let error = |key: &str, reason: &str| {
            let text = format!("- {{module: file, keys: ['{key}'], reason: '{reason}'}}");
            KnownDifferences::parse(&text).unwrap_err().to_string()
        };
        assert!(error("*.mode", "The same.").contains("needs a reason"));
        for key in ["*", "*.*", "first*", "second.*", "after.*"] {
            assert!(error(key, "Keys are random.").contains("covers all keys"), "{key}");
        }
    }

    #[test]
    fn patterns_match_parts() {
        let cases = [
            ("*.atime", "first.stat.atime", true),
            ("first.*", "first", false),
            ("a", "a", true),
            ("*", "", true),
            ("a*c*", "abcd", true),
        ];
        for (pattern, text, expected) in cases {
            assert_eq!(matches_wildcard(pattern, text), expected, "{pattern} {text}");
        }
    }
}
