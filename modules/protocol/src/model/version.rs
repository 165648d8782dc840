//! The order of package versions.

use std::cmp::Ordering;

/// Returns true if `version` is older than `other`. A plan does not record the package manager, and
/// dpkg and rpm order letters and separators differently, so both must agree.
pub fn is_older(version: &str, other: &str) -> bool {
    compare_debian_versions(version, other).is_lt() && rpm_key(version) <= rpm_key(other)
}

/// A part of a version, in rpm's order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Segment<'v> {
    Tilde,
    End,
    Letters(&'v [u8]),
    /// The number of significant digits, and those digits.
    Number(usize, &'v [u8]),
}

/// Returns the segments of the epoch, the version and the release.
fn rpm_key(version: &str) -> [Vec<Segment<'_>>; 3] {
    let (epoch, rest) = version.split_once(':').unwrap_or(("0", version));
    let (upstream, release) = rest.rsplit_once('-').unwrap_or((rest, ""));
    [epoch, upstream, release].map(|part| {
        let runs = part.as_bytes().chunk_by(|a, b| {
            a.is_ascii_digit() && b.is_ascii_digit()
                || a.is_ascii_alphabetic() && b.is_ascii_alphabetic()
        });
        let segments = runs.filter_map(|run| match run[0] {
            b'~' => Some(Segment::Tilde),
            b'0'..=b'9' => {
                let digits = &run[run.iter().take_while(|digit| **digit == b'0').count()..];
                Some(Segment::Number(digits.len(), digits))
            }
            first => first.is_ascii_alphabetic().then_some(Segment::Letters(run)),
        });
        segments.chain([Segment::End]).collect()
    })
}

/// Compares two versions of Debian packages (deb-version(7)).
pub fn compare_debian_versions(a: &str, b: &str) -> Ordering {
    let split_epoch = |v: &str| -> (u64, String) {
        v.split_once(':')
            .map_or((0, v.to_string()), |(e, rest)| (e.parse().unwrap_or(0), rest.to_string()))
    };
    let ((epoch_a, a), (epoch_b, b)) = (split_epoch(a), split_epoch(b));
    let split_revision = |v: &str| {
        v.rsplit_once('-')
            .map_or((v.to_string(), "0".to_string()), |(u, r)| (u.to_string(), r.to_string()))
    };
    let ((upstream_a, revision_a), (upstream_b, revision_b)) =
        (split_revision(&a), split_revision(&b));
    epoch_a
        .cmp(&epoch_b)
        .then_with(|| compare_part(&upstream_a, &upstream_b))
        .then_with(|| compare_part(&revision_a, &revision_b))
}

/// Compares two upstream versions or Debian revisions, by alternating runs of non-digits and
/// digits.
fn compare_part(a: &str, b: &str) -> Ordering {
    let (mut a, mut b) = (a.as_bytes(), b.as_bytes());
    // Letters sort before other characters, and a tilde before the end.
    let weight = |c: Option<&u8>| match c {
        Some(b'~') => -1,
        Some(c) if c.is_ascii_alphabetic() => i32::from(*c),
        Some(c) if c.is_ascii_digit() => 0,
        Some(c) => i32::from(*c) + 256,
        None => 0,
    };
    while !a.is_empty() || !b.is_empty() {
        while a.first().is_some_and(|c| !c.is_ascii_digit())
            || b.first().is_some_and(|c| !c.is_ascii_digit())
        {
            let order = weight(a.first()).cmp(&weight(b.first()));
            if order.is_ne() {
                return order;
            }
            (a, b) = (a.get(1..).unwrap_or_default(), b.get(1..).unwrap_or_default());
        }
        let digit_count = |v: &[u8]| v.iter().take_while(|c| c.is_ascii_digit()).count();
        let (na, nb) = (digit_count(a), digit_count(b));
        let digits = |v: &[u8], n: usize| {
            String::from_utf8_lossy(&v[..n]).trim_start_matches('0').to_string()
        };
        let (da, db) = (digits(a, na), digits(b, nb));
        let order = da.len().cmp(&db.len()).then_with(|| da.cmp(&db));
        if order.is_ne() {
            return order;
        }
        (a, b) = (&a[na..], &b[nb..]);
    }
    Ordering::Equal
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions() {
        for (a, b, order) in [
            ("1.22.1-9", "1.22", Ordering::Greater),
            ("1.9", "1.22", Ordering::Less),
            ("1.0~rc1", "1.0", Ordering::Less),
            ("1:0.1", "9.9", Ordering::Greater),
            ("1.0-1", "1.0-1", Ordering::Equal),
            ("1.0a", "1.0+", Ordering::Less),
            ("007", "7", Ordering::Equal),
        ] {
            assert_eq!(compare_debian_versions(a, b), order, "{a} {b}");
            assert_eq!(compare_debian_versions(b, a), order.reverse(), "{b} {a}");
        }
    }

    #[test]
    fn an_upgrade_is_never_older() {
        for (old, new) in [
            ("1.9", "1.10"),
            ("2~rc1", "2"),
            ("9", "1:1"),
            ("1-9+deb12u9", "1-9+deb12u10"),
            ("1-1.el9", "1-1.el9_2.1"),
        ] {
            assert!(
                is_older(old, new) && !is_older(new, old) && !is_older(new, new),
                "{old} {new}"
            );
        }
        assert!(!is_older("1-1.1.el9", "1-1.el9"), "only dpkg would call this older");
    }
}
