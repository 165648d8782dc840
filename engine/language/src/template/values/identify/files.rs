//! Summarises files and directories that an unknown value may depend on.

use super::tokens::is_word_character;
use crate::confinement::{self, IdentityBuilder};
use crate::locks::lock;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

/// The depth at which a directory is assumed to contain itself through a symbolic link.
const MAX_DEPTH: usize = 12;

/// Every host needs the same summaries, and the files do not change while they are evaluated.
static SUMMARIES: Mutex<BTreeMap<PathBuf, Arc<Summary>>> = Mutex::new(BTreeMap::new());

/// The content of a file, or of all files in a directory.
pub(super) struct Summary {
    pub(super) digest: String,
    /// The words that may name variables.
    pub(super) words: BTreeSet<String>,
}

/// Returns the digest and the possible variable names of a file or directory, cached. A path that
/// cannot be read counts as empty.
pub(super) fn summary(path: &Path) -> Arc<Summary> {
    if let Some(cached) = lock(&SUMMARIES).get(path) {
        return cached.clone();
    }
    let (mut builder, mut words) = (IdentityBuilder::default(), BTreeSet::new());
    hash_path(path, 0, &mut builder, &mut words);
    let summary = Arc::new(Summary { digest: builder.finish().digest().to_owned(), words });
    lock(&SUMMARIES).insert(path.to_owned(), summary.clone());
    summary
}

/// Hashes a file or directory tree into `builder`, and collects possible variable names in `words`.
fn hash_path(
    path: &Path,
    depth: usize,
    builder: &mut IdentityBuilder,
    words: &mut BTreeSet<String>,
) {
    if depth > MAX_DEPTH || !confinement::may_read(path) {
        return;
    }
    if let Ok(entries) = std::fs::read_dir(path) {
        let names: BTreeSet<_> = entries.flatten().map(|entry| entry.file_name()).collect();
        for name in names {
            builder.add_text(&name.to_string_lossy());
            hash_path(&path.join(name), depth + 1, builder, words);
        }
    } else if let Ok(bytes) = crate::files::inputs::read(path) {
        builder.add_bytes(&bytes);
        // Conditions in task files have no delimiters.
        let is_yaml = path.extension().is_some_and(|ending| ending == "yml" || ending == "yaml");
        if let Ok(text) = std::str::from_utf8(&bytes)
            && (is_yaml || text.contains("{{") || text.contains("{%"))
        {
            words.extend(words_in(text).map(str::to_owned));
        }
    }
}

/// Returns the words of a text, except the keys that start YAML lines.
pub(super) fn words_in(text: &str) -> impl Iterator<Item = &str> {
    fn without_key(line: &str) -> &str {
        let start = line.trim_start_matches([' ', '-']);
        start.trim_start_matches(is_word_character).strip_prefix(':').unwrap_or(start)
    }
    let words = text.lines().flat_map(|line| without_key(line).split(|c| !is_word_character(c)));
    words.filter(|word| word.starts_with(|c: char| c.is_alphabetic() || c == '_'))
}
