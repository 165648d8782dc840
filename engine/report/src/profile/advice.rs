//! Suggests playbook changes that would save time, such as passing a list to a module instead of
//! calling it repeatedly.

use super::{MAX_ROWS, Profile, Span, format_seconds, group_by_host};
use indexmap::{IndexMap, IndexSet};
use std::fmt::Write;
use std::time::Duration;
use terminal::escape::escape_single_line;
use terminal::paint::Paint;

/// Smaller savings do not justify changing a playbook.
const MIN_SAVING: Duration = Duration::from_millis(500);
/// The number of repeated calls that triggers advice.
const MIN_REPEATED_CALLS: usize = 5;

/// A way to save time.
#[derive(Debug, PartialEq)]
pub(super) struct Advice {
    /// The maximum saving on any one host.
    max_saving: Duration,
    suggestion: String,
}

impl Profile {
    /// Returns the possible savings, largest first.
    pub(super) fn advice(&self) -> Vec<Advice> {
        let mut suggestions: IndexMap<String, Advice> = IndexMap::new();
        let mut add = |key: String, max_saving: Duration, suggestion: String| {
            let previous_saving =
                suggestions.get(&key).map_or(Duration::ZERO, |advice| advice.max_saving);
            if max_saving >= MIN_SAVING && max_saving > previous_saving {
                suggestions.insert(key, Advice { max_saving, suggestion });
            }
        };
        for spans in group_by_host(&self.tasks).values() {
            let spans: Vec<&Span> = spans.iter().copied().filter(|span| !span.is_skipped).collect();
            let used_modules: IndexSet<&str> = spans.iter().map(|span| span.module()).collect();
            for module in used_modules {
                let traits = modules::registry::traits(module);
                // Loop items and adjacent tasks are already batched if the result is the same.
                let is_batched = traits.installs_packages;
                if !is_batched && !traits.name_accepts_list {
                    continue;
                }
                let module_spans: Vec<&Span> =
                    spans.iter().copied().filter(|span| span.module() == module).collect();
                let calls: usize = module_spans
                    .iter()
                    .map(|span| if is_batched { 1 } else { span.item_count.max(1) })
                    .sum();
                if calls >= MIN_REPEATED_CALLS {
                    let location = module_spans
                        .iter()
                        .max_by_key(|span| span.item_count)
                        .and_then(|span| span.location.as_deref())
                        .unwrap_or_default();
                    let suggestion = format!(
                        "`{module}` runs {calls} times, as in {location}: pass a list as its `name` to make a single call"
                    );
                    let max_saving = if is_batched {
                        total_without_longest(&module_spans)
                    } else {
                        total_without_one_call(&module_spans, calls)
                    };
                    add(module.to_owned(), max_saving, suggestion);
                }
            }
            let fact_spans: Vec<&Span> = spans
                .iter()
                .copied()
                .filter(|span| modules::registry::traits(span.module()).gathers_standard_facts)
                .collect();
            if let [_, repeats @ ..] = &fact_spans[..] {
                let suggestion = format!(
                    "facts are gathered {} times: `gathering = smart` gathers them once, and `gather_facts: false` skips them",
                    fact_spans.len()
                );
                add(
                    "facts".to_owned(),
                    repeats.iter().map(|span| span.duration()).sum(),
                    suggestion,
                );
            }
            for span in spans.iter().filter(|span| {
                span.item_count >= MIN_REPEATED_CALLS
                    && playbook::controller_actions::traits(span.module()).starts_process
            }) {
                let (module, items, location) =
                    (span.module(), span.item_count, span.location.as_deref().unwrap_or_default());
                let suggestion = format!(
                    "{location} runs `{module}` for each of {items} items: use one script, or a module that accepts a list"
                );
                add(location.to_owned(), total_without_one_call(&[span], items), suggestion);
            }
        }
        let mut suggestions: Vec<Advice> = suggestions.into_values().collect();
        suggestions.sort_by_key(|advice| std::cmp::Reverse(advice.max_saving));
        suggestions
    }

    pub(super) fn write_advice(&self, out: &mut String, paint: Paint) {
        let suggestions = self.advice();
        if !suggestions.is_empty() {
            let _ = writeln!(
                out,
                "{}",
                paint.dim("  at most  could be saved by changing the playbook")
            );
        }
        for Advice { max_saving, suggestion } in suggestions.iter().take(MAX_ROWS) {
            let _ = writeln!(
                out,
                "  {:>7}  {}",
                format_seconds(*max_saving),
                escape_single_line(suggestion)
            );
        }
    }
}

/// Returns the total time of the spans minus the longest, which may have done the others' work in
/// one batch.
fn total_without_longest(spans: &[&Span]) -> Duration {
    let lengths = || spans.iter().map(|span| span.duration());
    lengths().sum::<Duration>().saturating_sub(lengths().max().unwrap_or_default())
}

/// Returns the total time of the spans minus one average call: the saving if `calls` calls became
/// one.
fn total_without_one_call(spans: &[&Span], calls: usize) -> Duration {
    let total: Duration = spans.iter().map(|span| span.duration()).sum();
    total.mul_f64((calls.saturating_sub(1)) as f64 / calls.max(1) as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn span(host: &str, module: &str, item_count: usize, from: u64, to: u64) -> Span {
        let at = Duration::from_millis;
        Span {
            host: host.into(),
            name: String::new(),
            location: Some(format!("site.yaml:{from}")),
            module: module.into(),
            item_count,
            is_skipped: false,
            began: at(from),
            ended: at(to),
        }
    }

    fn advice_for(tasks: Vec<Span>) -> Vec<String> {
        let profile = Profile {
            total: Duration::ZERO,
            load_time: Duration::ZERO,
            tasks,
            connections: Vec::new(),
        };
        profile
            .advice()
            .iter()
            .map(|advice| format!("{} {}", format_seconds(advice.max_saving), advice.suggestion))
            .collect()
    }

    #[test]
    fn unbatched_calls_are_reported_by_cost() {
        let slow = |host: &str, each: u64| {
            (0..5)
                .map(|at| span(host, "ansible.builtin.apt", 0, at * each, (at + 1) * each))
                .collect::<Vec<_>>()
        };
        let mut tasks = [slow("a", 200), slow("b", 1000)].concat();
        tasks.push(span("a", "shell", 10, 0, 1000));
        tasks.extend([span("a", "gather_facts", 0, 0, 1000), span("a", "setup", 0, 1000, 2500)]);
        let advice_lines = advice_for(tasks);
        assert_eq!(advice_lines.len(), 3, "{advice_lines:#?}");
        assert!(advice_lines[0].starts_with("4.00s `apt` runs 5 times"), "{}", advice_lines[0]);
        assert!(
            advice_lines[1].starts_with("1.50s facts are gathered 2 times"),
            "{}",
            advice_lines[1]
        );
        assert!(
            advice_lines[2].starts_with("0.900s site.yaml:0 runs `shell` for each of 10 items"),
            "{}",
            advice_lines[2]
        );
    }

    #[test]
    fn small_savings_are_not_reported() {
        let quick = (0..20).map(|at| span("a", "apt", 0, at * 10, at * 10 + 10));
        assert!(
            advice_for(
                quick
                    .chain([span("a", "apt", 1, 0, 900), span("a", "command", 0, 0, 9000)])
                    .take(20)
                    .collect()
            )
            .is_empty()
        );
        let together =
            (0..20).map(|at| span("a", "apt", 0, at, if at == 0 { 9000 } else { at + 1 }));
        assert!(advice_for(together.collect()).is_empty(), "the first brought what all want");
        let mostly_skipped = (0..20).map(|at| Span {
            is_skipped: at > 1,
            ..span("a", "apt", 0, at * 1000, at * 1000 + 1000)
        });
        assert!(advice_for(mostly_skipped.collect()).is_empty());
        assert!(advice_for(vec![span("a", "apt", 20, 0, 9000)]).is_empty());
        assert!(
            advice_for(vec![
                span("a", "command", 0, 0, 9000),
                span("a", "template", 40, 0, 9000),
                span("a", "setup", 0, 0, 9000)
            ])
            .is_empty()
        );
    }
}
