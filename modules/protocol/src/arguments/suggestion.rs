//! Suggests corrections for mistyped names.

/// Returns the name in `candidates` that is closest to `misspelled`, if any is close enough.
pub fn closest_match<'a>(
    misspelled: &str,
    candidates: impl IntoIterator<Item = &'a str>,
) -> Option<&'a str> {
    let with_distance = |name: &'a str| {
        Some((distance_up_to(1 + name.len().max(misspelled.len()) / 4, misspelled, name)?, name))
    };
    candidates.into_iter().filter_map(with_distance).min_by_key(|(d, _)| *d).map(|(_, name)| name)
}

/// Returns true if `wrong` is a single typo away from `name`: one letter added, removed or
/// replaced, or two swapped.
pub fn is_single_typo(wrong: &str, name: &str) -> bool {
    wrong.len() > 2 && distance_up_to(1, wrong, name) == Some(1)
}

/// Returns the distance if it is at most `max_distance`. Each edit fixes at most one extra and one missing
/// letter, so counting letters cheaply rules out nearly all names. This matters because a playbook
/// may call hundreds of modules that are not installed.
fn distance_up_to(max_distance: usize, a: &str, b: &str) -> Option<usize> {
    let mut surplus = [0_isize; 32];
    for (text, sign) in [(a, 1), (b, -1)] {
        text.chars().for_each(|letter| surplus[letter as usize % 32] += sign);
    }
    let (more, fewer) = surplus
        .iter()
        .fold((0, 0), |(more, fewer), count| (more + count.max(&0), fewer - count.min(&0)));
    (more.max(fewer).unsigned_abs() <= max_distance)
        .then(|| edit_distance(a, b))
        .filter(|distance| *distance <= max_distance)
}

/// Damerau-Levenshtein distance (adjacent transpositions count once).
fn edit_distance(a: &str, b: &str) -> usize {
    let (a, b): (Vec<char>, Vec<char>) = (a.chars().collect(), b.chars().collect());
    let mut rows = vec![(0..=b.len()).collect::<Vec<_>>()];
    for i in 1..=a.len() {
        let mut row = vec![i];
        for j in 1..=b.len() {
            let replace = rows[i - 1][j - 1] + usize::from(a[i - 1] != b[j - 1]);
            let mut best = replace.min(rows[i - 1][j] + 1).min(row[j - 1] + 1);
            if i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1] {
                best = best.min(rows[i - 2][j - 2] + 1);
            }
            row.push(best);
        }
        rows.push(row);
    }
    rows[a.len()][b.len()]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn letter_count_filter_keeps_all_near_names() {
        let words = [
            "", "apt", "atp", "apk", "Apt", "äpt", "copy", "cpoy", "coppy", "template", "tempalte",
            "get_url", "geturl", "lru_teg",
        ];
        for (a, b) in words.iter().flat_map(|a| words.map(|b| (a, b))) {
            for most in 0..4 {
                assert_eq!(
                    distance_up_to(most, a, b),
                    Some(edit_distance(a, b)).filter(|found| *found <= most),
                    "{a} {b} {most}"
                );
            }
        }
    }
}
