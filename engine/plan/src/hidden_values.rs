//! Keeps two kinds of values out of reports: those from the controller's environment, in which CI
//! systems pass secrets, and the text that tasks have read from private files on hosts.
//!
//! A run treats these values as ordinary data, so hiding them cannot change what it does. They are
//! replaced in the finished plan, and an apply puts them back before it compares the plan.

mod sources;
mod texts;
mod traces;

use crate::document::PlanDocument;
use crate::fingerprint::Fingerprinter;
use crate::{Plan, PlannedField};
use host::ledger::is_credential_variable;
use host::review::fingerprint;
use indexmap::IndexSet;
use protocol::hash_map::HashMap;
use protocol::model::format1::is_unknown;
use protocol::value::Value;
use protocol::withheld::{NOT_SHOWN, is_metadata};
use serde::{Deserialize, Serialize};
pub use sources::{Source, record_private_file};
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;
use traces::MIN_VALUE_BYTES;

/// A text that a saved plan replaces with a placeholder.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct SealedTrace {
    #[serde(flatten)]
    source: Source,
    form: usize,
    seal: String,
}

/// A text that reveals a value.
#[derive(Clone)]
struct Trace {
    source: Source,
    value: Arc<str>,
    /// 0 for the source's first value. Other numbers distinguish its parts and encodings.
    form: usize,
    text: String,
}

impl Trace {
    fn of(source: &Source, includes_words: bool) -> Vec<Trace> {
        let mut all = Vec::new();
        for value in source.values().into_iter().map(Arc::<str>::from) {
            for text in traces::of(&value, includes_words) {
                all.push(Trace {
                    source: source.clone(),
                    value: value.clone(),
                    form: all.len(),
                    text,
                });
            }
        }
        all
    }

    fn placeholder(&self) -> String {
        match self.form {
            0 => format!("({})", self.source),
            form => format!("({} {form})", self.source),
        }
    }

    /// Returns a fingerprint that is slow to guess. The traces of one value share the slow step.
    fn seal(&self, fingerprinter: &Fingerprinter) -> String {
        let key = fingerprinter.fingerprint_secret(self.value.as_bytes().into());
        fingerprint(&key, &Value::str(&self.text))
    }
}

/// The values to hide.
#[derive(Default)]
pub struct HiddenValues {
    /// In the order in which they are replaced.
    traces: Vec<Trace>,
    /// The indexes of the traces by their first bytes. Many hosts give many traces.
    by_prefix: HashMap<Vec<u8>, Vec<usize>>,
}

impl HiddenValues {
    fn new(traces: Vec<Trace>) -> HiddenValues {
        let mut by_prefix: HashMap<Vec<u8>, Vec<usize>> = HashMap::default();
        for (index, trace) in traces.iter().enumerate() {
            by_prefix
                .entry(trace.text.as_bytes()[..MIN_VALUE_BYTES].into())
                .or_default()
                .push(index);
        }
        HiddenValues { traces, by_prefix }
    }

    /// Collects the values that this process has read so far.
    pub fn collect() -> HiddenValues {
        let files = sources::private_files().into_iter();
        let files = HiddenValues::new(
            files.flat_map(|path| Trace::of(&Source::File(path), true)).collect(),
        );
        // What the project contains too does not exist only on a host.
        let mut declared = BTreeSet::new();
        if !files.traces.is_empty() {
            declared.extend(sources::project_texts().flat_map(|text| files.find(&text)));
        }
        let files = files.traces.into_iter().enumerate().filter(|(at, _)| !declared.contains(at));
        let mut all = HiddenValues::of_environment().traces;
        all.extend(files.map(|(_, trace)| trace));
        // Placeholders show the names of the sources anyway, and must stay intact.
        let names: IndexSet<String> = all.iter().map(|trace| trace.source.to_string()).collect();
        all.retain(|trace| !names.iter().any(|name| name.contains(&trace.text)));
        all.sort_by_key(|trace| Reverse(trace.text.len()));
        HiddenValues::new(all)
    }

    /// Collects only the values from the environment, for `occur_in`.
    pub fn of_environment() -> HiddenValues {
        let variables = sources::secret_variables().into_iter();
        HiddenValues::new(
            variables
                .flat_map(|(name, is_read)| Trace::of(&Source::Variable(name), is_read))
                .collect(),
        )
    }

    /// Leaves out the variables that are not named like credentials. A terminal belongs to the user
    /// who has set them, but its text may end up in a job's log.
    #[must_use]
    pub fn for_terminal(&self) -> HiddenValues {
        let is_shown = |trace: &&Trace| matches!(&trace.source, Source::Variable(name) if !is_credential_variable(name));
        HiddenValues::new(self.traces.iter().filter(|trace| !is_shown(trace)).cloned().collect())
    }

    /// Finds the values that a saved plan hides, once its tasks have been planned again. Also returns
    /// the sources that have changed. Their placeholders stay, and so match no actual change.
    pub fn of_saved_plan(saved: &PlanDocument) -> (HiddenValues, IndexSet<Source>) {
        let fingerprinter = Fingerprinter::new(saved.key.as_str());
        let sources: IndexSet<&Source> = saved.hidden.iter().map(|it| &it.source).collect();
        let current = sources.into_iter().flat_map(|source| Trace::of(source, true));
        let current: HashMap<String, Trace> =
            current.map(|trace| (trace.seal(&fingerprinter), trace)).collect();
        let (mut found, mut changed) = (Vec::new(), IndexSet::new());
        for SealedTrace { source, form, seal } in saved.hidden.iter().cloned() {
            match current.get(&seal) {
                Some(trace) => found.push(Trace { source, form, ..trace.clone() }),
                None => _ = changed.insert(source),
            }
        }
        (HiddenValues::new(found), changed)
    }

    /// Returns the indexes of the traces that a text contains.
    fn find(&self, text: &str) -> BTreeSet<usize> {
        let mut found = BTreeSet::new();
        let bytes = text.as_bytes();
        for (at, prefix) in bytes.windows(MIN_VALUE_BYTES).enumerate() {
            let is_here =
                |index: &&usize| bytes[at..].starts_with(self.traces[**index].text.as_bytes());
            found.extend(self.by_prefix.get(prefix).into_iter().flatten().filter(is_here));
        }
        found
    }

    /// Returns true if a text reveals one of the values.
    pub fn occur_in(&self, text: &str) -> bool {
        !self.traces.is_empty() && !self.find(text).is_empty()
    }

    /// Replaces the values in a text.
    pub fn hide_in_text(&self, text: &mut String) {
        self.replace(text, |_| {});
    }

    /// Replaces the values in a plan that is only displayed.
    pub fn hide_in_plan(&self, plan: &mut Plan) {
        if !self.traces.is_empty() {
            self.hide_replaced_values(plan);
            texts::edit_plan(plan, &mut |text| self.hide_in_text(text));
            texts::edit_messages(plan, &mut |text| self.hide_in_text(text));
        }
    }

    /// Replaces the values in all parts of a plan file, and records how to recognise them again.
    pub fn hide_in_saved_plan(&self, saved: &mut PlanDocument) {
        if self.traces.is_empty() {
            return;
        }
        self.hide_replaced_values(&mut saved.plan);
        let values = self.with_unused_placeholders(saved);
        let mut is_used = vec![false; values.traces.len()];
        texts::edit_compared(saved, &mut |text| {
            values.replace(text, |index| is_used[index] = true)
        });
        // An apply does not compare messages, so it does not need their values.
        texts::edit_messages(&mut saved.plan, &mut |text| values.hide_in_text(text));
        texts::edit_document_messages(saved, &mut |text| values.hide_in_text(text));
        let fingerprinter = Fingerprinter::new(saved.key.as_str());
        for (trace, _) in values.traces.iter().zip(is_used).filter(|(_, is_used)| *is_used) {
            let (source, seal) = (trace.source.clone(), trace.seal(&fingerprinter));
            saved.hidden.push(SealedTrace { source, form: trace.form, seal });
        }
    }

    /// Renumbers each trace whose placeholder is also a part of the user's own text. Every placeholder that
    /// a plan lists then stands for its value, wherever it occurs.
    fn with_unused_placeholders(&self, saved: &mut PlanDocument) -> HiddenValues {
        let mut lookalikes = BTreeSet::new();
        texts::edit_compared(saved, &mut |text| {
            if may_have_placeholder(text) {
                lookalikes.insert(text.clone());
            }
        });
        let mut traces = self.traces.clone();
        let mut last_form = traces.iter().map(|trace| trace.form).max().unwrap_or_default();
        for trace in &mut traces {
            while lookalikes.iter().any(|text| text.contains(&trace.placeholder())) {
                last_form += 1;
                trace.form = last_form;
            }
        }
        HiddenValues::new(traces)
    }

    /// Withholds the old values that one of these values replaces. They are probably the previous
    /// secrets.
    pub fn hide_replaced_values(&self, plan: &mut Plan) {
        let fields = texts::changes(plan).flat_map(|change| &mut change.fields);
        for PlannedField { name, before, after, diff, .. } in
            fields.filter(|_| !self.traces.is_empty())
        {
            if let Some(diff) = diff {
                if diff
                    .lines()
                    .filter_map(|line| line.strip_prefix('+'))
                    .any(|line| self.occur_in(line))
                {
                    let hidden = format!("-{NOT_SHOWN}\n");
                    let lines = diff.split_inclusive('\n');
                    *diff = lines
                        .map(|line| if line.starts_with('-') { &hidden } else { line })
                        .collect();
                }
            } else if matches!(before, Value::Str(_) | Value::List(_) | Value::Map(_))
                && !is_unknown(before)
                && !is_metadata(name)
                && self.occur_in(&after.to_string())
            {
                *before = NOT_SHOWN.into();
            }
        }
    }

    /// Returns a saved plan with the values in place of their placeholders.
    pub fn reveal(&self, saved: &PlanDocument) -> PlanDocument {
        let mut revealed = saved.clone();
        if !self.traces.is_empty() {
            texts::edit_compared(&mut revealed, &mut |text| self.restore(text));
        }
        revealed
    }

    /// Calls `on_match` with the index of each trace that it replaces.
    fn replace(&self, text: &mut String, mut on_match: impl FnMut(usize)) {
        for index in self.find(text) {
            let trace = &self.traces[index];
            // A longer trace may have covered it.
            if text.contains(&trace.text) {
                *text = text.replace(&trace.text, &trace.placeholder());
                on_match(index);
            }
        }
    }

    fn restore(&self, text: &mut String) {
        if may_have_placeholder(text) {
            for trace in self.traces.iter().rev() {
                *text = text.replace(&trace.placeholder(), &trace.text);
            }
        }
    }
}

fn may_have_placeholder(text: &str) -> bool {
    text.contains("(env ") || text.contains("(from ")
}
