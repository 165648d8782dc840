//! Finds the tasks that run only if an earlier one has changed something, as with
//! `when: result is changed`.

use super::Context;
use super::Step;
use playbook::Task;

/// The words with which a condition asks for a change: the attribute, and both names of the test.
const CHANGE_WORDS: [&str; 2] = ["changed", "change"];

/// Returns the words of an expression, which include the variables that it reads.
pub(crate) fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty())
}

fn asks_for_change(text: &str) -> bool {
    words(text).any(|word| CHANGE_WORDS.contains(&word))
}

/// Returns the variables whose `changed` decides whether a task runs, or for which items. The list may
/// have other words too.
pub(crate) fn awaited_changes(task: &Task, context: &Context) -> Vec<String> {
    let conditions = context.when.iter().filter_map(|node| node.as_str());
    // In `a.rc == 0 and b is changed`, only `b` counts.
    let terms = conditions.flat_map(|it| it.split(" and ")).flat_map(|it| it.split(" or "));
    let mut texts: Vec<&str> = terms.filter(|term| asks_for_change(term)).collect();
    let items = task.looped.as_ref().and_then(|looped| looped.items.as_str());
    let asks_for_items = !texts.is_empty();
    texts.extend(items.filter(|items| {
        asks_for_change(items) || asks_for_items && words(items).any(|word| word == "results")
    }));
    texts.into_iter().flat_map(words).map(str::to_owned).collect()
}

impl Step {
    /// Returns the `awaited_changes` of the step's task.
    pub(crate) fn awaited_changes(&self) -> Vec<String> {
        self.task().map(|task| awaited_changes(task, &self.context)).unwrap_or_default()
    }
}
