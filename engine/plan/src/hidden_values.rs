//! Keeps values out of reports that may be secret and that the repository does not show: those from the
//! controller's environment, the text of private files on hosts, and any other value from outside the
//! repository that comes from a private file, goes into one, or has a name that suggests a secret.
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
use language::outside::{self, OutsideValue};
use protocol::caseless::is_whole_word;
use protocol::hash_map::HashMap;
use protocol::model::format1::is_unknown;
use protocol::value::Value;
use protocol::withheld::{NOT_SHOWN, is_metadata};
use serde::{Deserialize, Serialize};
pub use sources::{Source, record_private_file};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::Arc;
use texts::Place;
pub use texts::is_open_mode;
use traces::{MIN_SHORT_BYTES, MIN_VALUE_BYTES};

/// A text that a saved plan replaces with a placeholder.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct SealedTrace {
    #[serde(flatten)]
    source: Source,
    form: usize,
    seal: String,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_shown_in_open_files: bool,
}

/// A text that reveals a value.
#[derive(Clone)]
struct Trace {
    source: Source,
    value: Arc<str>,
    /// 0 for the source's first value. Other numbers distinguish its parts and encodings.
    form: usize,
    text: String,
    has_secret_name: bool,
    /// True if the value is hidden only because it goes into a private file.
    is_shown_in_open_files: bool,
}

impl Trace {
    fn of(source: &Source, value: &str, includes_words: bool) -> Vec<Trace> {
        let mut texts: IndexSet<String> = traces::of(value, includes_words).into_iter().collect();
        if matches!(source, Source::Outside(_)) {
            texts.extend(traces::short_lines(value));
        }
        let value = Arc::<str>::from(value);
        let has_secret_name =
            matches!(source, Source::Variable(name) if is_credential_variable(name));
        let trace = |text| Trace {
            source: source.clone(),
            value: value.clone(),
            form: 0,
            text,
            has_secret_name,
            is_shown_in_open_files: false,
        };
        texts.into_iter().map(trace).collect()
    }

    fn of_source(
        source: &Source,
        includes_words: bool,
        outside: &IndexSet<OutsideValue>,
    ) -> Vec<Trace> {
        source
            .values(outside)
            .iter()
            .flat_map(|value| Trace::of(source, value, includes_words))
            .collect()
    }

    /// Returns the traces of those `values` that may be secret. `private_text` goes into private files.
    fn of_outside_values(values: &IndexSet<OutsideValue>, private_text: &str) -> Vec<Trace> {
        let (mut secret, mut others) = (Vec::new(), Vec::new());
        for value in values.iter().filter(|value| !sources::is_public(value)) {
            let has_secret_name = sources::has_secret_name(value);
            let is_shown_in_open_files = !has_secret_name && !value.is_private;
            if !is_shown_in_open_files || !private_text.is_empty() {
                let traces = Trace::of(
                    &Source::Outside(value.label.clone()),
                    &value.text,
                    !value.is_document,
                );
                let traces = traces.into_iter().map(|it| Trace {
                    has_secret_name,
                    is_shown_in_open_files,
                    ..it
                });
                if is_shown_in_open_files { &mut others } else { &mut secret }.extend(traces);
            }
        }
        // The plain value is hidden too if the file has it in an encoding.
        let others = HiddenValues::new(others);
        let written = others.find(private_text);
        let whole: BTreeSet<&str> =
            written.iter().map(|at| others.traces[*at].value.trim()).collect();
        let is_written =
            |(at, trace): &(usize, &Trace)| written.contains(at) || whole.contains(&*trace.text);
        secret.sort_by_key(|trace| !trace.has_secret_name);
        secret
            .extend(others.traces.iter().enumerate().filter(is_written).map(|(_, it)| it.clone()));
        secret
    }

    /// Returns true if the trace starts at this offset of a text.
    fn is_at(&self, text: &str, at: usize) -> bool {
        text.as_bytes()[at..].starts_with(self.text.as_bytes())
            && (self.text.len() >= MIN_VALUE_BYTES
                || is_whole_word(text, &(at..at + self.text.len())))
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
                .entry(trace.text.as_bytes()[..MIN_SHORT_BYTES].into())
                .or_default()
                .push(index);
        }
        HiddenValues { traces, by_prefix }
    }

    /// Collects the values that this process has read so far, and that `plan` must not show.
    pub fn collect(plan: &mut Plan) -> HiddenValues {
        HiddenValues::collect_with_urls(plan, Vec::new())
    }

    /// Like `collect`, for a plan that also lists the requests that report no change.
    pub fn collect_for_document(document: &mut PlanDocument) -> HiddenValues {
        let names = document.unreported.iter().flatten().map(|entry| &entry.action.name);
        let urls = names.filter_map(|name| request_url(name)).map(str::to_owned).collect();
        HiddenValues::collect_with_urls(&mut document.plan, urls)
    }

    fn collect_with_urls(plan: &mut Plan, mut urls: Vec<String>) -> HiddenValues {
        let (mut private_text, mut shown_lines) = (IndexSet::new(), HashSet::new());
        texts::edit_plan(plan, &mut |text, place| {
            if place == Place::Private {
                private_text.insert(text.clone());
            }
            urls.extend(request_url(text).map(str::to_owned));
        });
        for field in texts::changes(plan).flat_map(|change| &change.fields) {
            let diff =
                field.diff.iter().flat_map(|diff| diff.lines()).filter_map(|line| line.get(1..));
            shown_lines.extend(
                diff.chain(field.after.as_str().unwrap_or_default().lines()).map(str::to_owned),
            );
        }
        let is_shown = |_: &str, text: &str| {
            text.lines().any(|line| !line.is_empty() && shown_lines.contains(line))
        };
        let texts = outside::texts(&is_shown);
        // The path of a webhook is its only credential, and may look like any other.
        let has_path = |url: &&str| url.splitn(4, '/').nth(3).is_some_and(|path| !path.is_empty());
        let values = texts.outside.iter().map(|value| value.text.trim()).filter(has_path);
        let webhooks = values.filter(|value| urls.iter().any(|url| url.starts_with(value)));
        private_text.extend(webhooks.map(str::to_owned));
        HiddenValues::collect_from(texts, &Vec::from_iter(private_text).join("\n"))
    }

    /// Collects the values that may be secret wherever they go.
    pub fn collect_without_plan() -> HiddenValues {
        HiddenValues::collect_from(outside::texts(&|_, _| false), "")
    }

    fn collect_from(texts: outside::Texts, private_text: &str) -> HiddenValues {
        let outside = &texts.outside;
        let files = sources::private_files().into_iter().map(Source::File);
        let mut others: Vec<Trace> =
            files.flat_map(|it| Trace::of_source(&it, true, outside)).collect();
        others.extend(Trace::of_outside_values(outside, private_text));
        let others = HiddenValues::new(others);
        // What the repository shows needs no hiding.
        let mut declared = BTreeSet::new();
        if !others.traces.is_empty() {
            declared.extend(texts.repository().flat_map(|text| others.find(&text)));
        }
        let mut all: Vec<Trace> = (sources::secret_variables().into_iter())
            .flat_map(|(name, is_read)| Trace::of_source(&Source::Variable(name), is_read, outside))
            .collect();
        let others = others.traces.into_iter().enumerate();
        all.extend(others.filter(|(at, _)| !declared.contains(at)).map(|(_, trace)| trace));
        let mut counts: HashMap<Source, usize> = HashMap::default();
        for trace in &mut all {
            let count = counts.entry(trace.source.clone()).or_default();
            (trace.form, *count) = (*count, *count + 1);
        }
        // Placeholders show the names of the sources anyway, and must stay intact.
        let names: Vec<String> = counts.keys().map(ToString::to_string).collect();
        all.retain(|trace| !names.iter().any(|name| name.contains(&trace.text)));
        all.sort_by_key(|trace| Reverse(trace.text.len()));
        HiddenValues::new(all)
    }

    /// Leaves out the controller's values that are not named like secrets. A terminal belongs to the user
    /// who has supplied them.
    #[must_use]
    pub fn for_terminal(&self) -> HiddenValues {
        let is_hidden =
            |trace: &&Trace| trace.has_secret_name || matches!(trace.source, Source::File(_));
        HiddenValues::new(self.traces.iter().filter(is_hidden).cloned().collect())
    }

    /// Finds the values that a saved plan hides, once its tasks have been planned again. Also returns
    /// the sources that have changed. Their placeholders stay, and so match no actual change.
    pub fn of_saved_plan(saved: &PlanDocument) -> (HiddenValues, IndexSet<Source>) {
        let fingerprinter = Fingerprinter::new(saved.key.as_str());
        let sources: IndexSet<&Source> = saved.hidden.iter().map(|it| &it.source).collect();
        let needs_outside = sources.iter().any(|source| matches!(source, Source::Outside(_)));
        let is_listed =
            |label: &str, _: &str| sources.contains(&&Source::Outside(label.to_owned()));
        let outside =
            if needs_outside { outside::texts(&is_listed).outside } else { IndexSet::new() };
        let current =
            sources.into_iter().flat_map(|source| Trace::of_source(source, true, &outside));
        let current: HashMap<String, Trace> =
            current.map(|trace| (trace.seal(&fingerprinter), trace)).collect();
        let (mut found, mut changed) = (Vec::new(), IndexSet::new());
        for SealedTrace { source, form, seal, is_shown_in_open_files } in
            saved.hidden.iter().cloned()
        {
            match current.get(&seal) {
                Some(trace) => {
                    found.push(Trace { source, form, is_shown_in_open_files, ..trace.clone() })
                }
                None => _ = changed.insert(source),
            }
        }
        (HiddenValues::new(found), changed)
    }

    /// Returns the indexes of the traces that a text contains.
    fn find(&self, text: &str) -> BTreeSet<usize> {
        let mut found = BTreeSet::new();
        for (at, prefix) in text.as_bytes().windows(MIN_SHORT_BYTES).enumerate() {
            let is_here = |index: &&usize| self.traces[**index].is_at(text, at);
            found.extend(self.by_prefix.get(prefix).into_iter().flatten().filter(is_here));
        }
        found
    }

    /// Returns true if a text reveals one of the values that are hidden everywhere.
    pub fn occur_in(&self, text: &str) -> bool {
        !self.traces.is_empty()
            && self.find(text).iter().any(|at| !self.traces[*at].is_shown_in_open_files)
    }

    /// Replaces the values in a text.
    pub fn hide_in_text(&self, text: &mut String) {
        self.replace(text, Place::Other, |_| {});
    }

    /// Replaces the values in a plan that is only displayed.
    pub fn hide_in_plan(&self, plan: &mut Plan) {
        if !self.traces.is_empty() {
            self.hide_replaced_values(plan);
            texts::edit_plan(plan, &mut |text, place| self.replace(text, place, |_| {}));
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
        texts::edit_compared(saved, &mut |text, place| {
            values.replace(text, place, |index| is_used[index] = true)
        });
        // An apply does not compare messages, so it does not need their values.
        texts::edit_messages(&mut saved.plan, &mut |text| values.hide_in_text(text));
        texts::edit_document_messages(saved, &mut |text| values.hide_in_text(text));
        let fingerprinter = Fingerprinter::new(saved.key.as_str());
        for (trace, _) in values.traces.iter().zip(is_used).filter(|(_, is_used)| *is_used) {
            let (source, seal) = (trace.source.clone(), trace.seal(&fingerprinter));
            saved.hidden.push(SealedTrace {
                source,
                form: trace.form,
                seal,
                is_shown_in_open_files: trace.is_shown_in_open_files,
            });
        }
    }

    /// Renumbers each trace whose placeholder is also a part of the user's own text. Every placeholder that
    /// a plan lists then stands for its value, wherever it occurs.
    fn with_unused_placeholders(&self, saved: &mut PlanDocument) -> HiddenValues {
        let mut lookalikes = BTreeSet::new();
        texts::edit_compared(saved, &mut |text, _| {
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
            } else if matches!(
                before,
                Value::Str(_) | Value::Int(_) | Value::List(_) | Value::Map(_)
            ) && !is_unknown(before)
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
            texts::edit_compared(&mut revealed, &mut |text, _| self.restore(text));
        }
        revealed
    }

    /// Calls `on_match` with the index of each trace that it replaces.
    fn replace(&self, text: &mut String, place: Place, mut on_match: impl FnMut(usize)) {
        // The ends and traces of the matches, by their starts. No match may lie in another, or in its placeholder.
        let mut matches: BTreeMap<usize, (usize, usize)> = BTreeMap::new();
        for index in self.find(text) {
            let trace = &self.traces[index];
            if trace.is_shown_in_open_files && place == Place::Open {
                continue;
            }
            for (at, found) in
                text.match_indices(&trace.text).filter(|(at, _)| trace.is_at(text, *at))
            {
                let end = at + found.len();
                if matches
                    .range(..end)
                    .next_back()
                    .is_none_or(|(_, (other_end, _))| *other_end <= at)
                {
                    matches.insert(at, (end, index));
                }
            }
        }
        for (start, (end, index)) in matches.into_iter().rev() {
            text.replace_range(start..end, &self.traces[index].placeholder());
            on_match(index);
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

/// Returns the URL in the name of a request, such as `POST https://example.org/deploy`.
fn request_url(name: &str) -> Option<&str> {
    let (method, url) = name.split_once(' ')?;
    (method.bytes().all(|byte| byte.is_ascii_uppercase()) && url.starts_with("http")).then_some(url)
}

fn may_have_placeholder(text: &str) -> bool {
    text.contains("(env ") || text.contains("(from ")
}
