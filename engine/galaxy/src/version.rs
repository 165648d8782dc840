//! Collection versions and version ranges.

use semver::{BuildMetadata, Prerelease, Version};
use std::fmt;

/// A version range in Ansible's syntax: comma-separated comparisons that must all hold.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Range {
    text: String,
    parts: Vec<(Comparison, Version)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Comparison {
    Equal,
    NotEqual,
    Less,
    AtMost,
    Greater,
    AtLeast,
}

/// The comparison operators, longest first.
const OPERATORS: [(&str, Comparison); 7] = [
    ("==", Comparison::Equal),
    ("!=", Comparison::NotEqual),
    ("<=", Comparison::AtMost),
    (">=", Comparison::AtLeast),
    ("<", Comparison::Less),
    (">", Comparison::Greater),
    ("=", Comparison::Equal),
];

impl Range {
    /// Parses a range. `*` and the empty string match every version, and a bare version matches
    /// only itself.
    ///
    /// # Errors
    /// Fails if a comparison contains an invalid version.
    pub fn parse(text: &str) -> Result<Range, String> {
        let mut parts = Vec::new();
        for part in text
            .split(',')
            .map(str::trim)
            .filter(|part| !part.is_empty() && *part != "*" && *part != "latest")
        {
            let operator = OPERATORS.iter().find_map(|(operator, comparison)| {
                Some((*comparison, part.strip_prefix(operator)?))
            });
            let (comparison, version) = operator.unwrap_or((Comparison::Equal, part));
            parts.push((
                comparison,
                parse(version.trim())
                    .ok_or_else(|| format!("`{part}` is not a version comparison"))?,
            ));
        }
        Ok(Range { text: text.trim().to_owned(), parts })
    }

    /// Returns true if a version is in the range. A pre-release matches only with
    /// `allow_prereleases`, or if the range mentions one.
    pub fn allows(&self, version: &Version, allow_prereleases: bool) -> bool {
        let precedence = |other: &Version| version.cmp_precedence(other);
        let is_satisfied = self.parts.iter().all(|(comparison, other)| match comparison {
            Comparison::Equal => precedence(other).is_eq(),
            Comparison::NotEqual => precedence(other).is_ne(),
            Comparison::Less => precedence(other).is_lt(),
            Comparison::AtMost => precedence(other).is_le(),
            Comparison::Greater => precedence(other).is_gt(),
            Comparison::AtLeast => precedence(other).is_ge(),
        });
        is_satisfied
            && (allow_prereleases
                || version.pre.is_empty()
                || self.parts.iter().any(|(_, other)| !other.pre.is_empty()))
    }

    /// Returns the only version that the range allows, if it names one.
    pub fn exact(&self) -> Option<&Version> {
        self.parts
            .iter()
            .find(|(comparison, _)| *comparison == Comparison::Equal)
            .map(|(_, version)| version)
    }
}

impl fmt::Display for Range {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.parts.is_empty() { "*" } else { &self.text })
    }
}

/// Returns true if a range allows any release of a major version.
pub fn allows_major(range: &Range, major: u64) -> bool {
    // The oldest such release is the major's first, a bound, or the release after a bound.
    let bounds = range.parts.iter().map(|(_, bound)| bound).filter(|bound| bound.major == major);
    bounds
        .flat_map(|bound| {
            [bound.clone(), Version::new(major, bound.minor, bound.patch.saturating_add(1))]
        })
        .chain([Version::new(major, 0, 0)])
        .any(|version| range.allows(&version, true))
}

/// Parses a version. Missing components are zero: `1.2` is `1.2.0`.
pub fn parse(text: &str) -> Option<Version> {
    let text = text.strip_prefix('v').unwrap_or(text);
    if let Ok(version) = Version::parse(text) {
        return Some(version);
    }
    let mut numbers = text.split('.').map(|number| number.parse::<u64>().ok());
    let version = Version {
        major: numbers.next()??,
        minor: numbers.next().unwrap_or(Some(0))?,
        patch: numbers.next().unwrap_or(Some(0))?,
        pre: Prerelease::EMPTY,
        build: BuildMetadata::EMPTY,
    };
    numbers.next().is_none().then_some(version)
}

/// Returns the reason if a collection's `requires_ansible` excludes the ansible-core version that
/// `engine` emulates. Returns `None` if it does not, or if it is not a valid range.
pub(crate) fn ansible_core_mismatch(requires_ansible: Option<&str>) -> Option<String> {
    let required = requires_ansible?;
    let supported = parse(&language::core_version::current().to_string())?;
    let range = Range::parse(required).ok()?;
    (!range.allows(&supported, true)).then(|| {
        format!(
            "it requires ansible-core {required}, but this program is compatible with {supported}"
        )
    })
}

/// Returns a sort key for role tags, which need not be valid versions. Numbers sort by value and
/// words sort below numbers, so that a release comes after its pre-releases.
pub(crate) fn tag_sort_key(tag: &str) -> Vec<(bool, u64, String)> {
    let tag = tag.strip_prefix(['v', 'V']).unwrap_or(tag);
    let mut parts: Vec<(bool, u64, String)> = Vec::new();
    for c in tag.chars() {
        let is_digit = c.is_ascii_digit();
        if !c.is_alphanumeric() {
            parts.push((true, 0, String::new()));
        } else if let Some(last) =
            parts.last_mut().filter(|last| last.0 == is_digit && (is_digit || !last.2.is_empty()))
        {
            last.2.push(c);
        } else {
            parts.push((is_digit, 0, c.to_string()));
        }
    }
    parts.retain(|part| !part.2.is_empty());
    for part in parts.iter_mut().filter(|part| part.0) {
        (part.1, part.2) = (part.2.parse().unwrap_or(u64::MAX), String::new());
    }
    // The end of a tag sorts between a word and a number: 1.0-rc1 < 1.0 < 1.0.1.
    parts.push((false, u64::MAX, String::new()));
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_match_as_in_ansible() {
        for (range, version, allowed) in [
            ("*", "1.0.0", true),
            ("", "1.0.0", true),
            ("1.0.0", "1.0.0", true),
            ("1.0.0", "1.0.1", false),
            ("==1.2", "1.2.0", true),
            (">=1.0.0,<2.0.0", "1.9.9", true),
            (">=1.0.0,<2.0.0", "2.0.0", false),
            (">= 1.0.0, != 1.5.0", "1.5.0", false),
            (">1.0", "1.0.0", false),
            ("<=1.0", "1.0.0", true),
            ("*", "2.0.0-beta.1", false),
            (">=2.0.0-alpha", "2.0.0-beta.1", true),
            ("2.0.0-beta.1", "2.0.0-beta.1", true),
            (">=1.0.0", "1.0.0+build.7", true),
        ] {
            let parsed = Range::parse(range).unwrap();
            assert_eq!(
                parsed.allows(&Version::parse(version).unwrap(), false),
                allowed,
                "{version} in {range}"
            );
        }
        assert!(Range::parse("*").unwrap().allows(&Version::parse("2.0.0-beta.1").unwrap(), true));
        assert!(Range::parse(">=x").is_err() && Range::parse("1.2.3.4").is_err());
    }

    #[test]
    fn role_tags_are_ordered() {
        let ordered =
            ["0.9", "1.0-beta", "1.0-rc1", "1.0-rc2", "v1.0", "1.0.1", "1.2", "v1.10.0", "2.0"];
        for pair in ordered.windows(2) {
            assert!(tag_sort_key(pair[0]) < tag_sort_key(pair[1]), "{} < {}", pair[0], pair[1]);
        }
    }
}
