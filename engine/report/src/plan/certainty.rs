//! Measures how much of a plan is certain, and which tasks cause the unknowns.
//!
//! An unknown task may wait for the registered result of an earlier task on the host. If that task is
//! also unknown, both are attributed to its cause.

use super::outline::TaskLabel;
use indexmap::IndexMap;
use plan::causes::Cause;
use plan::{Plan, PlannedChange, PlannedField, PlannedResult, Totals};
use protocol::change::PartialContent;
use protocol::model::format1::has_unknown_part;
use std::collections::{BTreeSet, HashMap};

/// The maximum number of tasks listed as causes.
const MAX_LISTED_CAUSES: usize = 5;
/// The host chooses these values while it makes a change, so the change does not depend on them.
const HOST_CHOSEN_FIELDS: [&str; 6] = ["uid", "gid", "accessed", "modified", "time", "fetched"];

/// How much of a plan is certain. Package dependencies are not counted.
pub(crate) struct Certainty<'a> {
    /// The numbers of known and unknown entries.
    known: usize,
    unknown: usize,
    /// Edits of files whose content is unknown, which may match nothing.
    tentative: usize,
    /// The other entries that will happen, but with a value that is known only after apply.
    partly_known: usize,
    /// The tasks that cause unknown entries, with their counts, in descending order.
    causes: Vec<(TaskLabel<'a>, usize)>,
    /// The cause of each unknown row (a task's result on one host), keyed by its memory address.
    cause_by_row: HashMap<*const PlannedResult, TaskLabel<'a>>,
}

impl<'a> Certainty<'a> {
    /// Counts a plan's known and unknown entries, and traces each unknown one to the task that
    /// causes it. Task locations are relative to `directory`.
    pub(crate) fn of(plan: &'a Plan, causes: &BTreeSet<Cause>, directory: &str) -> Certainty<'a> {
        let mut variables: HashMap<&str, Vec<&str>> = HashMap::new();
        for Cause { path, variable } in causes {
            variables.entry(path).or_default().push(variable);
        }
        let mut counts: IndexMap<TaskLabel<'a>, usize> = IndexMap::new();
        let mut cause_by_row = HashMap::new();
        for host in plan.hosts() {
            let mut cause_by_result: HashMap<&str, TaskLabel<'a>> = HashMap::new();
            for (task, row) in plan.host_results(host) {
                let task_label = TaskLabel::of(task, directory);
                let awaited = variables.get(&*task.path).filter(|_| row.is_unknown());
                let mut awaited = awaited.into_iter().flatten();
                let cause = awaited.find_map(|name| cause_by_result.get(name).copied());
                let cause = cause.unwrap_or(task_label);
                if row.is_unknown() {
                    let mut totals = Totals::default();
                    totals.add_result(row);
                    *counts.entry(cause).or_default() += totals.unknown;
                    cause_by_row.insert(std::ptr::from_ref(row), cause);
                }
                cause_by_result.extend(task.register.as_deref().map(|name| (name, cause)));
            }
        }
        let mut causes: Vec<_> = counts.into_iter().collect();
        causes.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
        let rows =
            plan.plays.iter().flat_map(|play| &play.tasks).flat_map(|task| task.hosts.values());
        let (mut known, mut tentative, mut partly_known) = (0, 0, 0);
        for entry in rows.filter(|row| !row.is_unknown()).flat_map(PlannedResult::requested_entries)
        {
            if entry.iter().any(|change| change.uncertainty_note().is_some()) {
                tentative += 1;
            } else if entry.iter().any(has_unknown_value) {
                partly_known += 1;
            } else {
                known += 1;
            }
        }
        let unknown = plan.totals().unknown;
        Certainty { known, unknown, tentative, partly_known, causes, cause_by_row }
    }

    /// Returns the earlier task that makes this row unknown until apply, or `None` if the row is
    /// known or `task` itself is the cause.
    pub(crate) fn cause_of(
        &self,
        task: TaskLabel<'a>,
        row: &PlannedResult,
    ) -> Option<TaskLabel<'a>> {
        self.cause_by_row.get(&std::ptr::from_ref(row)).copied().filter(|cause| *cause != task)
    }

    /// Returns a sentence on the share of certain entries, and a line for each task that causes the
    /// most unknowns, named by `format_task`. Returns `None` if the whole plan is certain.
    pub(crate) fn summarize(
        &self,
        format_task: impl Fn(TaskLabel<'a>) -> String,
    ) -> Option<(String, Vec<String>)> {
        let Certainty { known, unknown, tentative, partly_known, causes, .. } = self;
        let total = known + unknown + tentative + partly_known;
        let line = |(task, count): &(TaskLabel<'a>, usize)| {
            format!("{} causes {count} of {unknown} unknowns", format_task(*task))
        };
        let mut lines: Vec<String> = causes.iter().take(MAX_LISTED_CAUSES).map(line).collect();
        let omitted_causes = causes.get(MAX_LISTED_CAUSES..).unwrap_or_default();
        if !omitted_causes.is_empty() {
            let count: usize = omitted_causes.iter().map(|(_, count)| count).sum();
            lines.push(format!(
                "{} more task{} {count} of {unknown} unknowns",
                omitted_causes.len(),
                if omitted_causes.len() == 1 { " causes" } else { "s cause" }
            ));
        }
        let may_be_unnecessary = if *tentative > 0 {
            format!("; {tentative} may need no change")
        } else {
            String::new()
        };
        let incomplete = match partly_known {
            0 => String::new(),
            1 => "; 1 has an unknown value".to_owned(),
            count => format!("; {count} have unknown values"),
        };
        (*known < total).then(|| {
            (
                format!(
                    "{known} of {total} entries are certain ({} %){incomplete}{may_be_unnecessary}.",
                    known * 100 / total
                ),
                lines,
            )
        })
    }
}

/// Returns true if a part of a change's name or new values is known only after apply.
fn has_unknown_value(change: &PlannedChange) -> bool {
    let is_unknown = |field: &PlannedField| {
        field.partial == Some(PartialContent::Gaps)
            || !HOST_CHOSEN_FIELDS.contains(&field.name.as_str())
                && has_unknown_part(&field.after.to_json().to_string())
    };
    has_unknown_part(&change.name) || change.notable_fields().any(is_unknown)
}

#[cfg(test)]
mod tests {
    use super::*;
    use plan::event::{Changed, Status};
    use plan::{PlannedPlay, PlannedTask};
    use protocol::change::Action;

    fn task(
        name: &str,
        register: Option<&str>,
        status: Status,
        reason: &str,
        changes: &[(Action, &str, &str)],
    ) -> PlannedTask {
        let change = |(action, kind, name): &(Action, &str, &str)| PlannedChange {
            action: *action,
            kind: (*kind).into(),
            name: (*name).into(),
            fields: Vec::new(),
            needed: false,
            brought_by: None,
            is_private: false,
        };
        let row = PlannedResult {
            status,
            changed: Changed::Yes,
            failed: false,
            reason: Some(reason.to_owned()).filter(|reason| !reason.is_empty()),
            guess: None,
            delegate: None,
            changes: changes.iter().map(change).collect(),
        };
        PlannedTask {
            name: name.into(),
            role: None,
            module: "m".into(),
            place: format!("site.yaml:{}", name.len()),
            path: name.into(),
            handler: false,
            register: register.map(Into::into),
            hosts: ["a", "b"].map(|host| (host.to_owned(), row.clone())).into_iter().collect(),
        }
    }

    #[test]
    fn tasks_that_cause_unknowns_are_counted() {
        let unknown = |name, register, reason| task(name, register, Status::Unknown, reason, &[]);
        let tasks = vec![
            task("Ask", Some("answer"), Status::Ok, "", &[(Action::Run, "command", "curl `x`")]),
            unknown("Write it", Some("written"), "runs for items that depend on answer.stdout"),
            unknown(
                "Look at what was written",
                None,
                "may run: its condition depends on written.changed",
            ),
            unknown("Send", None, "the answer to POST http://example.org"),
        ];
        let play =
            PlannedPlay { hosts: vec!["a".into(), "b".into()], tasks, ..PlannedPlay::default() };
        let plan = Plan { plays: vec![play], ..Plan::default() };
        let causes = [("Write it", "answer"), ("Look at what was written", "written")]
            .map(|(path, variable)| Cause { path: path.into(), variable: variable.into() });
        let reported = Certainty::of(&plan, &causes.into(), "")
            .summarize(|task| format!("`{}` ({})", task.name, task.location));
        let (certain, causes) = reported.unwrap();
        assert_eq!(certain, "2 of 8 entries are certain (25 %).");
        assert_eq!(
            causes,
            [
                "`Ask` (site.yaml:3) causes 4 of 6 unknowns",
                "`Send` (site.yaml:4) causes 2 of 6 unknowns"
            ]
        );
    }
}
