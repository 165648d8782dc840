//! Lets hosts share an entry although it differs in their names, or in a number such as a port.

use super::{Reason, TaskSummary};
use crate::plan::order::Position;
use crate::plan::rendered::Sign;
use crate::similar_messages::{HOSTNAME_PLACEHOLDER, normalize_for_grouping, replace_host_name};
use indexmap::IndexMap;
use std::collections::HashMap;

/// A longer word with a digit is a key or a digest, which would be unreadable in a list.
const MAX_ALTERNATIVE_BYTES: usize = 40;
/// An entry in which more words differ is easier to read once for each host.
const MAX_DIFFERING_WORDS: usize = 8;

type HostEntries<'a> = (&'a str, Vec<(TaskSummary<'a>, Position)>);

impl<'a> TaskSummary<'a> {
    /// Returns a copy with `convert` applied to every string that may differ between hosts.
    fn map(&self, mut convert: impl FnMut(&str) -> String) -> TaskSummary<'a> {
        let unknown = (self.unknown.as_ref())
            .map(|reason| Reason { text: convert(&reason.text), cause: reason.cause });
        TaskSummary { unknown, rendered: self.rendered.map(convert), ..*self }
    }

    pub(crate) fn contains(&self, part: &str) -> bool {
        self.rendered.contains(part)
            || self.unknown.as_ref().is_some_and(|reason| reason.text.contains(part))
    }

    /// Returns a copy with a placeholder for the host's name, if that occurs.
    fn without_host_name(&self, host: &str) -> Option<TaskSummary<'a>> {
        // In failures, such as for unreachable hosts, IP addresses are normalised too.
        if self.failed {
            return Some(self.map(|text| normalize_for_grouping(text, host)));
        }
        if !self.contains(host) || self.contains(HOSTNAME_PLACEHOLDER) {
            return None;
        }
        Some(self.map(|text| replace_host_name(text, host).unwrap_or_else(|| text.to_owned())))
            .filter(|replaced| replaced != self)
    }

    /// Returns true for an entry of a text plan that neither fails nor destroys anything. Those
    /// that do always name their exact resource.
    fn may_list_alternatives(&self) -> bool {
        let mut signs = self.rendered.signs().peekable();
        signs.peek().is_some() && signs.all(|sign| matches!(sign, Sign::Change(_) | Sign::Task))
    }

    /// Replaces each word that has a digit, such as a port, an address or a version.
    fn map_numbers(&self, mut convert: impl FnMut(&str) -> String) -> TaskSummary<'a> {
        self.map(|text| map_numbers(text, &mut convert))
    }
}

fn map_numbers(text: &str, mut convert: impl FnMut(&str) -> String) -> String {
    let (mut out, mut rest) = (String::new(), text);
    while let Some(start) = rest.find(char::is_alphanumeric) {
        out.push_str(&rest[..start]);
        rest = &rest[start..];
        let end = rest.find(|c: char| !c.is_alphanumeric() && !matches!(c, '.' | '_' | '-'));
        let word = rest[..end.unwrap_or(rest.len())].trim_end_matches(['.', '_', '-']);
        if word.len() <= MAX_ALTERNATIVE_BYTES && word.contains(|c: char| c.is_ascii_digit()) {
            out.push_str(&convert(word));
        } else {
            out.push_str(word);
        }
        rest = &rest[word.len()..];
    }
    out + rest
}

/// Joins summaries that differ only in numbers, each of which becomes `‹a|b|c›`.
fn join_variants<'a>(variants: &[&TaskSummary<'a>]) -> Option<TaskSummary<'a>> {
    let numbers_of = |summary: &&TaskSummary<'a>| {
        let mut numbers = Vec::new();
        summary.map_numbers(|word| {
            numbers.push(word.to_owned());
            String::new()
        });
        numbers
    };
    let numbers: Vec<Vec<String>> = variants.iter().map(numbers_of).collect();
    let (mut index, mut differing_count) = (0, 0);
    let joined = variants.first()?.map_numbers(|word| {
        let values: Vec<&str> = numbers.iter().filter_map(|all| Some(&**all.get(index)?)).collect();
        index += 1;
        if values.iter().all(|value| *value == word) {
            return word.to_owned();
        }
        differing_count += 1;
        format!("‹{}›", values.join("|"))
    });
    let is_readable = (1..=MAX_DIFFERING_WORDS).contains(&differing_count);
    is_readable.then_some(TaskSummary { has_alternatives: true, ..joined })
}

/// Each summary once, with the number of its uses, since there may be thousands of hosts.
#[derive(Default)]
struct Summaries<'a>(IndexMap<TaskSummary<'a>, usize>);

/// A host's entry, as indexes into [`Summaries`].
struct Entry {
    shown: usize,
    /// The summary without the host's name.
    general: usize,
    position: Position,
}

impl<'a> Summaries<'a> {
    fn add(&mut self, summary: TaskSummary<'a>) -> usize {
        let entry = self.0.entry(summary);
        let index = entry.index();
        *entry.or_default() += 1;
        index
    }

    fn get(&self, index: usize) -> &TaskSummary<'a> {
        let Some((summary, _)) = self.0.get_index(index) else {
            unreachable!("indexes come from `add`")
        };
        summary
    }

    /// Joins the entries that no other host shares, if they differ only in numbers.
    fn join_unshared(&mut self, hosts: &mut [(&str, Vec<Entry>)]) {
        let mut by_pattern: IndexMap<(TaskSummary<'a>, usize), Vec<&mut Entry>> = IndexMap::new();
        for (_, entries) in hosts {
            // An included task may run several times on a host.
            let mut occurrences: HashMap<TaskSummary<'a>, usize> = HashMap::new();
            for entry in entries {
                let summary = self.get(entry.general);
                if self.0[entry.shown] == 1 && summary.may_list_alternatives() {
                    let pattern = summary.map_numbers(|_| "0".to_owned());
                    let occurrence = occurrences.entry(pattern.clone()).or_default();
                    *occurrence += 1;
                    by_pattern.entry((pattern, *occurrence)).or_default().push(entry);
                }
            }
        }
        for entries in by_pattern.into_values() {
            let variants: Vec<_> = entries.iter().map(|entry| self.get(entry.general)).collect();
            if let Some(joined) = join_variants(&variants) {
                let index = self.add(joined);
                entries.into_iter().for_each(|entry| entry.shown = index);
            }
        }
    }
}

/// Replaces a host's summaries with more general ones, if that lets more hosts share them.
pub(super) fn generalize<'a>(
    hosts: impl Iterator<Item = HostEntries<'a>>,
) -> impl Iterator<Item = HostEntries<'a>> {
    let mut summaries = Summaries::default();
    let mut add_entry = |host: &str, summary: TaskSummary<'a>, position| {
        let general = summary.without_host_name(host).map(|general| summaries.add(general));
        let shown = summaries.add(summary);
        Entry { shown, general: general.unwrap_or(shown), position }
    };
    let mut hosts: Vec<(&str, Vec<Entry>)> = hosts
        .map(|(host, entries)| {
            let entries = entries.into_iter();
            (host, entries.map(|(summary, at)| add_entry(host, summary, at)).collect())
        })
        .collect();
    for entry in hosts.iter_mut().flat_map(|(_, entries)| entries) {
        if summaries.0[entry.general] > summaries.0[entry.shown] {
            entry.shown = entry.general;
        }
    }
    if hosts.len() > 1 {
        summaries.join_unshared(&mut hosts);
    }
    hosts.into_iter().map(move |(host, entries)| {
        let resolve = |entry: Entry| (summaries.get(entry.shown).clone(), entry.position);
        (host, entries.into_iter().map(resolve).collect())
    })
}

#[cfg(test)]
mod tests {
    use super::map_numbers;

    #[test]
    fn a_number_is_a_whole_word_with_a_digit() {
        let marked =
            map_numbers("-port=80, tcp://10.0.0.1:99. eth0 née", |word| format!("<{word}>"));
        assert_eq!(marked, "-port=<80>, tcp://<10.0.0.1>:<99>. <eth0> née");
    }
}
