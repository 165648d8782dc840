//! Finds and summarises the files that an unknown value may depend on.

use super::tokens::{Token, is_word_character, tokenize};
use crate::confinement::{self, Identity};
use crate::locks::lock;
use crate::offline::{self, Cause, FileUse};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

// Every host needs the same results, and the files do not change while they are evaluated.
static SUMMARIES: Mutex<BTreeMap<PathBuf, Arc<Summary>>> = Mutex::new(BTreeMap::new());
static LISTINGS: Mutex<BTreeMap<PathBuf, Arc<[PathBuf]>>> = Mutex::new(BTreeMap::new());

/// The content of a file.
pub(super) struct Summary {
    pub(super) digest: String,
    /// The text, if it has Jinja syntax.
    pub(super) template: Option<String>,
    /// The words in Jinja expressions and statements.
    pub(super) words: BTreeSet<String>,
}

/// Returns the summary of a file. One that cannot be read counts as empty.
pub(super) fn summary(path: &Path) -> Arc<Summary> {
    let read = || {
        let bytes = offline::without_use(|| crate::files::inputs::read(path)).unwrap_or_default();
        let digest = Identity::of_input("", &bytes).digest().to_owned();
        let is_template =
            |text: &String| ["{{", "{%", "#jinja2"].iter().any(|start| text.contains(start));
        let template = String::from_utf8(bytes).ok().filter(is_template);
        let tokens = template.iter().flat_map(|text| tokenize(text));
        let words = tokens
            .filter_map(
                |token| if let Token::Word(word) = token { Some(word.to_owned()) } else { None },
            )
            .collect();
        Arc::new(Summary { digest, template, words })
    };
    lock(&SUMMARIES).entry(path.to_owned()).or_insert_with(read).clone()
}

/// Returns the readable files below a directory in order, or a file itself.
pub(super) fn files_below(path: &Path) -> Arc<[PathBuf]> {
    let list = || {
        let (mut files, mut pending, mut visited) =
            (BTreeSet::new(), BTreeSet::from([path.to_owned()]), BTreeSet::new());
        while let Some(path) = pending.pop_first() {
            if !confinement::may_read(&path) {
                continue;
            }
            if path.is_file() {
                files.insert(path);
            } else if path.canonicalize().is_ok_and(|directory| visited.insert(directory)) {
                pending.extend(
                    path.read_dir().into_iter().flatten().flatten().map(|entry| entry.path()),
                );
            }
        }
        files.into_iter().collect()
    };
    lock(&LISTINGS).entry(path.to_owned()).or_insert_with(list).clone()
}

/// Records that any file below a directory may be used in a way that is not evaluated.
pub fn doubt_files_below(directory: &Path, cause: &Cause) {
    for file in files_below(directory).iter() {
        offline::record_file(file, FileUse::Partial(cause.clone()));
    }
}

/// Returns the files that match a pattern in the first directory of the search path that has any.
pub(super) fn matching(search_path: &[PathBuf], kind: &str, pattern: &str) -> Vec<PathBuf> {
    let (directory, name) = split_pattern(pattern);
    let bases = search_path.iter().filter(|base| !directory.is_empty() || base.ends_with(kind));
    let mut matches = bases.map(|base| {
        let base = offline::relocate(base.join(directory));
        let is_match = |file: &&PathBuf| {
            file.strip_prefix(&base).is_ok_and(|rest| {
                protocol::wildcard::matches_stars(&name.replace('?', "*"), &rest.to_string_lossy())
            })
        };
        files_below(&base).iter().filter(is_match).cloned().collect::<Vec<_>>()
    });
    matches.find(|files| !files.is_empty()).unwrap_or_default()
}

/// Returns true if a pattern says more about a file than its extension and its `kind`.
pub(super) fn is_specific(kind: &str, pattern: &str) -> bool {
    let (directory, name) = split_pattern(pattern);
    let stem = name.split('.').next().unwrap_or(name);
    let is_dedicated = || {
        !directory.is_empty()
            && !Path::new(directory).ends_with(kind)
            && !Path::new(directory).join(kind).is_dir()
    };
    stem.contains(char::is_alphanumeric) || is_dedicated()
}

/// Splits a pattern after its last directory without wildcards.
fn split_pattern(pattern: &str) -> (&str, &str) {
    let literal = pattern.split(['*', '?']).next().unwrap_or_default();
    pattern.split_at(literal.rfind('/').map_or(0, |at| at + 1))
}

/// Returns the words of a text that may name variables.
pub(super) fn words_in(text: &str) -> BTreeSet<&str> {
    let words = text.split(|c| !is_word_character(c));
    words.filter(|word| word.starts_with(|c: char| c.is_alphabetic() || c == '_')).collect()
}
