//! The results of a diff in which nothing known differs. A comment has one folded line for each cause.

use super::overview::Overview;
use super::review::{Item, List, Prominence, Span};
use indexmap::{IndexMap, IndexSet};
use plan::{HostResult, Plan};
use terminal::plural::pluralize;

/// The guesses that have one cause.
#[derive(Default)]
pub(crate) struct Guesses<'a> {
    /// As name and `file:line`.
    pub(crate) tasks: IndexSet<(&'a str, &'a str)>,
    pub(crate) hosts: IndexSet<&'a str>,
}

pub(crate) fn by_cause(plan: &Plan) -> IndexMap<&str, Guesses<'_>> {
    let mut causes: IndexMap<&str, Guesses<'_>> = IndexMap::new();
    for HostResult { task, host, row, .. } in plan.results() {
        if let Some(cause) = &row.guess {
            let guesses = causes.entry(cause.lines().next().unwrap_or_default()).or_default();
            guesses.tasks.insert((&task.name, &task.place));
            guesses.hosts.insert(host);
        }
    }
    causes
}

/// Returns a copy of the plan without its guesses, if it has any. Plays and tasks keep their indexes.
pub(crate) fn remove(plan: &Plan) -> Option<Plan> {
    let mut findings = (!by_cause(plan).is_empty()).then(|| plan.clone())?;
    let tasks = findings.plays.iter_mut().flat_map(|play| &mut play.tasks);
    tasks.for_each(|task| task.hosts.retain(|_, row| row.guess.is_none()));
    Some(findings)
}

/// Lists the causes of the guesses that `overview` leaves out.
pub(crate) fn list(overview: &Overview<'_>) -> Option<List> {
    let item = |(cause, Guesses { tasks, hosts }): (&str, Guesses<'_>)| {
        let hosts = overview.describe_hosts(Vec::from_iter(hosts), false);
        let subject = format!("{} on {hosts}", pluralize(tasks.len(), "task"));
        Item::of([Span::Message(subject), Span::Fixed(": "), Span::Message(cause.to_owned())])
    };
    let items: Vec<Item> = overview.folded_guesses().into_iter().map(item).collect();
    let title = "Unchanged tasks that may act differently";
    (!items.is_empty()).then_some(List {
        id: "guesses",
        title,
        prominence: Prominence::Footnote,
        items,
    })
}
