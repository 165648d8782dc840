//! Explains what has changed since a plan was created: which lines of a file, and why a host
//! differs.

use super::{Plan, PlannedChange, PlannedPlay, PlannedResult, Totals};
use crate::event::Status;
use crate::unified_diff::diff_lines;
use protocol::kind::Kind;
use protocol::value::UNKNOWN_PLACEHOLDER;
use similar::ChangeTag;
use std::collections::BTreeMap;

/// The maximum number of changed lines to show.
const MAX_SHOWN_LINES: usize = 20;

/// Which side two diffs have in common.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum CommonSide {
    /// The old text.
    Before,
    /// The new text.
    After,
}

/// A diff indexed by the line numbers of one of its two texts.
#[derive(Default)]
struct IndexedDiff<'d> {
    /// The lines of this text that the diff shows, and whether each is only in this text.
    lines: BTreeMap<usize, (&'d str, bool)>,
    /// The lines that only the other text has, keyed by the line that they precede.
    other_side_lines: BTreeMap<usize, Vec<&'d str>>,
}

impl<'d> IndexedDiff<'d> {
    /// Parses a unified diff, numbering the lines by its old or new text according to
    /// `common_side`.
    fn of(diff: &'d str, common_side: CommonSide) -> IndexedDiff<'d> {
        let mut indexed = IndexedDiff::default();
        let (own_sign, other_sign) =
            if common_side == CommonSide::After { ('+', '-') } else { ('-', '+') };
        let mut number = 1;
        for line in diff.split_terminator('\n') {
            if let Some(ranges) = line.strip_prefix("@@ ") {
                let range = ranges
                    .split(' ')
                    .find_map(|range| range.strip_prefix(own_sign))
                    .unwrap_or_default();
                let (start, count) = range.split_once(',').unwrap_or((range, "1"));
                number = start.parse().unwrap_or(0) + usize::from(count == "0");
            } else if let Some(text) = line.strip_prefix(other_sign) {
                indexed.other_side_lines.entry(number).or_default().push(text);
            } else if let Some(text) = line.strip_prefix([own_sign, ' ']) {
                indexed.lines.insert(number, (text, line.starts_with(own_sign)));
                number += 1;
            }
        }
        indexed
    }

    /// Rebuilds the text on the other side of this diff, up to line `last` of the shared text,
    /// using context from `context_diff`. A line that neither diff shows is represented by its
    /// number.
    fn rebuild_other_side(&self, context_diff: &IndexedDiff<'d>, last: usize) -> Vec<String> {
        let mut text = Vec::new();
        for number in 1..=last {
            text.extend(
                self.other_side_lines
                    .get(&number)
                    .into_iter()
                    .flatten()
                    .map(|line| format!("{line}\n")),
            );
            match self.lines.get(&number) {
                Some((_, true)) => {}
                entry => text.push(
                    entry
                        .or_else(|| context_diff.lines.get(&number))
                        .map_or_else(|| number.to_string(), |(line, _)| format!("{line}\n")),
                ),
            }
        }
        text
    }
}

/// Returns the `+` and `-` lines between two texts, given the diff of each against the same
/// `common_side` text.
fn changed_lines(planned: &str, current: &str, common_side: CommonSide) -> Vec<String> {
    let (planned, current) =
        (IndexedDiff::of(planned, common_side), IndexedDiff::of(current, common_side));
    let numbers = [&planned, &current]
        .into_iter()
        .flat_map(|indexed| indexed.lines.keys().chain(indexed.other_side_lines.keys()));
    let last = numbers.max().copied().unwrap_or(0);
    let (old, new) =
        (planned.rebuild_other_side(&current, last), current.rebuild_other_side(&planned, last));
    let (old, new): (Vec<&str>, Vec<&str>) =
        (old.iter().map(String::as_str).collect(), new.iter().map(String::as_str).collect());
    let sign = |tag: ChangeTag| match tag {
        ChangeTag::Delete => Some('-'),
        ChangeTag::Insert => Some('+'),
        ChangeTag::Equal => None,
    };
    diff_lines(&old, &new)
        .iter()
        .flat_map(|edit| edit.iter_changes(&old, &new))
        .filter_map(|change| {
            Some(format!("{}{}", sign(change.tag())?, change.value().trim_end_matches('\n')))
        })
        .collect()
}

/// Returns a message with up to `MAX_SHOWN_LINES` lines that have changed since the plan was
/// created. Returns `None` if no line differs.
pub(super) fn describe_changed_lines(
    planned_diff: &str,
    current_diff: &str,
    common_side: CommonSide,
) -> Option<String> {
    let mut lines = changed_lines(planned_diff, current_diff, common_side);
    let omitted_count = lines.len().saturating_sub(MAX_SHOWN_LINES);
    lines.truncate(MAX_SHOWN_LINES);
    if omitted_count > 0 {
        lines.push(format!("… and {omitted_count} more lines"));
    }
    (!lines.is_empty()).then(|| format!("changed since the plan was made:\n{}", lines.join("\n")))
}

/// Returns true if a plan could not reach the host.
pub fn is_unreachable(plan: &Plan, host: &str) -> bool {
    plan.host_results(host).any(|(_, row)| row.failed && row.status == Status::Unreachable)
}

/// Returns why a host as a whole differs from the saved plan, if it joined or left the plays or its
/// reachability changed. `is_listed` is true if the inventory has it.
pub fn host_mismatch_reason(
    saved: &Plan,
    new: &Plan,
    host: &str,
    is_listed: bool,
) -> Option<String> {
    let includes_host = |plan: &Plan| {
        plan.plays.iter().any(|play| play.hosts.iter().any(|play_host| play_host == host))
    };
    let has_reportable_rows =
        |plan: &Plan| plan.host_results(host).any(|(_, row)| row.is_reportable());
    let has_failure = |plan: &Plan| {
        let last_hosts = plan.plays.last().into_iter().flat_map(|play| &play.hosts);
        last_hosts.flat_map(|host| plan.host_results(host)).any(|(_, row)| row.failed)
    };
    let unreachable_row = |plan: &Plan| {
        plan.host_results(host)
            .map(|(_, row)| row)
            .find(|row| row.failed && row.status == Status::Unreachable)
            .cloned()
    };
    let reason_suffix = |row: PlannedResult| {
        row.reason
            .map(|reason| format!(": {}", reason.lines().next().unwrap_or_default()))
            .unwrap_or_default()
    };
    match (includes_host(saved), includes_host(new), unreachable_row(saved), unreachable_row(new)) {
        // A failed wave ends the new plan before it lists the later waves and plays.
        (true, false, ..) if has_reportable_rows(saved) && is_listed && has_failure(new) => {
            Some("is not reached, because a task now fails on another host".to_owned())
        }
        (true, false, ..) if has_reportable_rows(saved) => Some(
            if is_listed { "is no longer in any play" } else { "is no longer in the inventory" }
                .to_owned(),
        ),
        (false, true, ..) if has_reportable_rows(new) => Some(
            "was not in the inventory when the plan was made, or was not in any of its plays"
                .to_owned(),
        ),
        (_, _, None, Some(row)) => Some(format!("cannot be reached now{}", reason_suffix(row))),
        (_, _, Some(_), None) => Some("could not be reached when the plan was made".to_owned()),
        _ => None,
    }
}

/// Returns the waves of each play that has changes but no host left, if a later play has changes on a
/// remaining host. Those may rely on the skipped ones, as a deployment relies on its migration.
pub fn skipped_prerequisites(
    plan: &Plan,
    is_lost: impl Fn(&str) -> bool,
) -> impl Iterator<Item = &[PlannedPlay]> {
    let has_work = |wave: &PlannedPlay, includes: &dyn Fn(&str) -> bool| {
        let mut totals = Totals::default();
        let rows = wave.tasks.iter().flat_map(|task| &task.hosts);
        rows.filter(|(host, _)| includes(host)).for_each(|(_, row)| totals.add_result(row));
        totals.has_work()
    };
    let last_with_work = plan.plays.iter().rposition(|it| has_work(it, &|host| !is_lost(host)));
    let earlier = &plan.plays[..last_with_work.map_or(0, |index| index + 1)];
    earlier.chunk_by(|_, next| next.wave.as_ref().is_some_and(|wave| wave.number > 1)).filter(
        move |waves| {
            waves.iter().flat_map(|wave| &wave.hosts).all(|host| is_lost(host))
                && waves.iter().any(|wave| has_work(wave, &|_| true))
        },
    )
}

/// Returns the message for a play that [`skipped_prerequisites`] has found.
pub fn describe_skipped_play(name: &str) -> String {
    format!("no host is left for the play `{name}`, and later plays may rely on its changes")
}

/// Returns true if a plan has found a host unreachable, failing, or with a service that is down.
pub fn is_unhealthy(plan: &Plan, host: &str) -> bool {
    plan.host_results(host).any(|(_, row)| row.failed || row.changes.iter().any(is_service_down))
}

/// Returns true if a change starts from a service or container that is not running.
pub fn is_service_down(change: &PlannedChange) -> bool {
    let state = change.fields.iter().find(|field| field.name == "state");
    matches!(
        change.resource_kind(),
        Kind::Unit | Kind::Service | Kind::Container | Kind::PodmanContainer
    ) && state.and_then(|state| state.before.as_str()).is_some_and(|state| {
        !matches!(state, "active" | "running" | "started" | UNKNOWN_PLACEHOLDER)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::unified_diff::unified;

    #[test]
    fn only_later_changes_are_reported() {
        let text =
            |lines: &[&str]| lines.iter().map(|line| format!("{line}\n")).collect::<String>();
        let long: Vec<String> = (0..40).map(|n| format!("line {n}")).collect();
        let long: Vec<&str> = long.iter().map(String::as_str).collect();
        let with = |at: usize, line: &'static str| [&long[..at], &[line], &long[at..]].concat();
        for (then, now, goal, expected) in [
            (
                vec!["port: 80", "name"],
                vec!["port: 80", "name", "note"],
                vec!["port: 8080", "name"],
                vec!["+note"],
            ),
            (vec!["a", "b"], vec!["b"], vec!["a", "c"], vec!["-a"]),
            (vec![], vec!["x"], vec!["y"], vec!["+x"]),
            (long.clone(), with(20, "theirs"), with(3, "ours"), vec!["+theirs"]),
            (with(30, "old"), long.clone(), with(3, "ours"), vec!["-old"]),
        ] {
            let (then, now, goal) = (text(&then), text(&now), text(&goal));
            assert_eq!(
                changed_lines(&unified(&then, &goal), &unified(&now, &goal), CommonSide::After),
                expected
            );
            assert_eq!(
                changed_lines(&unified(&goal, &then), &unified(&goal, &now), CommonSide::Before),
                expected
            );
        }
    }
}
