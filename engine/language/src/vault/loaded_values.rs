//! Finds the values of all loaded vaults in what hosts print, including those that no task has used.
//!
//! A match is only masked where it is displayed. It may be an ordinary word, so it makes nothing secret.

use super::{REDACTED, Vault};
use crate::locks::lock;
use crate::source::{Source, SourceLocation};
use crate::yaml::{self, Data, Node};
use indexmap::IndexSet;
use protocol::caseless;
use protocol::hash_map::HashMap;
use std::ops::Range;
use std::sync::Arc;

/// A shorter value would match by chance.
const MIN_BYTES: usize = 4;
/// The short lines of a longer secret are mostly syntax.
const MIN_LINE_BYTES: usize = 8;
/// A value that hosts have printed in more lines is masked in all results.
const MAX_LINES: usize = 64;

#[derive(Default)]
pub(super) struct LoadedValues {
    /// The decrypted files, which are parsed when they are first needed.
    unread_sources: Vec<Source>,
    /// The number of `!vault` strings that have been tried.
    ciphertext_count: usize,
    by_prefix: HashMap<[u8; MIN_BYTES], IndexSet<Arc<str>>>,
    /// The lines in which hosts have printed each value.
    printed: HashMap<Arc<str>, IndexSet<String>>,
}

impl LoadedValues {
    pub(super) fn add_source(&mut self, source: Source) {
        self.unread_sources.push(source);
    }

    pub(super) fn add(&mut self, value: &str) {
        let is_whole = !value.trim().contains('\n');
        for line in value.lines().map(str::trim).filter(|it| is_whole || it.len() >= MIN_LINE_BYTES)
        {
            if let Some(prefix) = line.as_bytes().first_chunk() {
                self.by_prefix.entry(*prefix).or_default().insert(line.into());
            }
        }
    }

    fn add_node(&mut self, node: &Node) {
        match node.data() {
            Data::Str(text) | Data::Exact(text) => self.add(text),
            Data::Int(number) => self.add(&number.to_string()),
            Data::Unsafe(inner) => self.add_node(inner),
            Data::List(items) => items.iter().for_each(|item| self.add_node(item)),
            Data::Map(entries) => entries.iter().for_each(|(_, value)| self.add_node(value)),
            _ => {}
        }
    }

    /// Returns the values that occur in a text as whole words, in order.
    fn find<'s>(&'s self, text: &'s str) -> impl Iterator<Item = (Range<usize>, &'s Arc<str>)> {
        let prefixes = text.as_bytes().windows(MIN_BYTES).enumerate();
        prefixes.flat_map(move |(at, prefix)| {
            let values = self.by_prefix.get(prefix).into_iter().flatten();
            let matching =
                values.filter(move |value| text.as_bytes()[at..].starts_with(value.as_bytes()));
            let found = matching.map(move |value| (at..at + value.len(), value));
            found.filter(|(range, _)| caseless::is_whole_word(text, range))
        })
    }

    fn mask(&self, text: &str, is_wanted: impl Fn(&str) -> bool) -> String {
        let found = self.find(text).filter(|(_, value)| is_wanted(value));
        caseless::replace_words(text, found.map(|(range, _)| range).collect(), |_| REDACTED.into())
    }
}

impl Vault {
    fn with_loaded_values<T>(&self, read: impl FnOnce(&mut LoadedValues) -> T) -> T {
        let mut values = lock(&self.loaded_values);
        for source in std::mem::take(&mut values.unread_sources) {
            let nodes = yaml::parse(&source).map(|documents| documents.nodes).unwrap_or_default();
            nodes
                .iter()
                .filter(|node| node.as_map().is_some())
                .for_each(|node| values.add_node(node));
        }
        if !self.passwords.is_empty() {
            let new = yaml::ciphertexts::after(values.ciphertext_count);
            values.ciphertext_count += new.len();
            let location = SourceLocation::synthetic("a vault");
            // A value of another vault ID is not loaded.
            for plain in new.iter().filter_map(|text| self.decrypt(text, &location).ok()) {
                values.add(&String::from_utf8_lossy(&plain));
            }
        }
        read(&mut values)
    }

    /// Masks all loaded values in a line that a host has printed.
    pub fn mask_loaded_values(&self, line: &str) -> String {
        self.with_loaded_values(|values| values.mask(line, |_| true))
    }

    /// Remembers the loaded values in a host's output, except those that are public anyway.
    pub fn record_printed_values(&self, output: &str, is_public: &dyn Fn(&str) -> bool) {
        self.with_loaded_values(|values| {
            for line in output.lines().filter(|_| !values.by_prefix.is_empty()).collect::<Vec<_>>()
            {
                let found: IndexSet<_> =
                    values.find(line).map(|(_, value)| value.clone()).collect();
                for value in found.into_iter().filter(|value| !is_public(value)) {
                    let lines = values.printed.entry(value).or_default();
                    if lines.len() <= MAX_LINES {
                        lines.insert(line.trim().to_owned());
                    }
                }
            }
        });
    }

    /// Returns true if a host has printed a loaded value.
    pub fn has_printed_values(&self) -> bool {
        !lock(&self.loaded_values).printed.is_empty()
    }

    /// Masks the values that hosts have printed, if the text repeats such a line or `in_any_line` is true.
    pub fn mask_printed_values(&self, text: &str, in_any_line: bool) -> String {
        let values = lock(&self.loaded_values);
        let is_repeated = |lines: &&IndexSet<String>| {
            in_any_line || lines.len() > MAX_LINES || lines.iter().any(|line| text.contains(line))
        };
        let found: IndexSet<&str> = values.find(text).map(|(_, value)| &**value).collect();
        let printed: IndexSet<&str> = (found.into_iter())
            .filter(|value| values.printed.get(*value).filter(is_repeated).is_some())
            .collect();
        values.mask(text, |value| printed.contains(value))
    }
}
