//! Remembers what went into each password hash with a random salt. The hash differs in every run, but a
//! resumed run must recognise the task that has it.

use crate::locks::lock;
use std::collections::BTreeMap;
use std::sync::Mutex;

static INPUTS: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());

pub(crate) fn record(hash: &str, inputs: String) {
    lock(&INPUTS).insert(hash.to_owned(), inputs);
}

/// Replaces such hashes in a text with their inputs, if it has any. The result contains passwords.
pub fn without_random_salts(text: &str) -> Option<String> {
    let inputs = lock(&INPUTS);
    if inputs.is_empty() {
        return None;
    }
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && !"$./=".contains(c));
    let hashes = words.filter_map(|word| inputs.get_key_value(&word[word.find('$')?..]));
    hashes.fold(None, |replaced: Option<String>, (hash, inputs)| {
        Some(replaced.as_deref().unwrap_or(text).replace(hash, inputs))
    })
}
