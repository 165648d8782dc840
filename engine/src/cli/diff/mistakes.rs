//! Separates the mistakes that a revision introduces from those that its base has too.

use language::offline::Mistake;
use plan::review::Problem;
use std::collections::HashMap;
use std::path::Path;

/// Returns the new and the old mistakes of `head`. A mistake stays old if its line moves to another file
/// or is edited, but a second copy of it is new.
pub(super) fn partition<'a>(
    base: &'a [Mistake],
    head: &'a [Mistake],
) -> (Vec<&'a Mistake>, Vec<&'a Mistake>) {
    let (mut unmatched, mut new, mut old) =
        (Vec::from_iter(base), Vec::from_iter(head), Vec::new());
    for (compares_file, compares_text) in [(true, true), (false, true), (true, false)] {
        let key = |mistake: &'a Mistake| {
            (
                &mistake.summary,
                compares_file.then_some(&mistake.file),
                compares_text.then(|| mistake.source_line.trim()),
            )
        };
        let mut candidates: HashMap<_, Vec<&Mistake>> = HashMap::new();
        unmatched
            .into_iter()
            .for_each(|mistake| candidates.entry(key(mistake)).or_default().push(mistake));
        old.extend(new.extract_if(.., |mistake| {
            candidates.get_mut(&key(mistake)).and_then(Vec::pop).is_some()
        }));
        unmatched = candidates.into_values().flatten().collect();
    }
    (new, old)
}

pub(super) fn to_problem(mistake: &Mistake, checkout: &Path) -> Problem {
    let place = mistake.file.as_ref().map(|file| {
        let file = file.strip_prefix(checkout).unwrap_or(file).display();
        if mistake.line == 0 { file.to_string() } else { format!("{file}:{}", mistake.line) }
    });
    Problem {
        summary: mistake.summary.clone(),
        place: place.unwrap_or_default(),
        source_line: mistake.source_line.clone(),
        hints: mistake.hints.clone(),
    }
}
