//! Separates the mistakes that a revision introduces from those that its base has too.

use super::request::ProjectSummary;
use super::survey::Survey;
use language::offline::{CauseKind, FileUse, Mistake};
use plan::review::Problem;
use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};

/// The playbooks that one revision loads only in part, because of mistakes that the other lacks.
pub(super) struct Broken {
    playbooks: HashSet<PathBuf>,
    /// True for a broken inventory, whose hosts may be missing from any play.
    pub(super) is_everything: bool,
}

impl Broken {
    /// `stopped` has the playbooks whose evaluation has ended early. `resolve` makes a path relative to
    /// the repository.
    pub(super) fn of(
        revision: &ProjectSummary,
        mistakes: &[&Mistake],
        stopped: impl Iterator<Item = PathBuf>,
        survey: &Survey,
        resolve: &impl Fn(&Path) -> PathBuf,
    ) -> Broken {
        let is_unloaded = |file: &&PathBuf| {
            let usage = revision.findings.files.get(*file);
            matches!(usage, Some(FileUse::Partial(cause)) if cause.kind == CauseKind::Mistake)
        };
        let files = mistakes.iter().filter_map(|mistake| mistake.file.as_ref()).filter(is_unloaded);
        let notes: Vec<_> = files.filter_map(|file| survey.files.get(&resolve(file))).collect();
        Broken {
            playbooks: notes.iter().flat_map(|it| &it.playbooks).cloned().chain(stopped).collect(),
            is_everything: notes.iter().any(|note| note.is_inventory),
        }
    }

    pub(super) fn is_anything(&self) -> bool {
        self.is_everything || !self.playbooks.is_empty()
    }

    /// `playbook` is called only if its result matters, because resolving a path is slow.
    pub(super) fn contains(&self, playbook: impl FnOnce() -> PathBuf) -> bool {
        self.is_everything || self.is_anything() && self.playbooks.contains(&playbook())
    }
}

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
