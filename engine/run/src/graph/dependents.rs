//! Finds the tasks that run only if an earlier one has changed something, as with
//! `when: result is changed`.

use super::Step;
use crate::vars::references::words;
use language::yaml::Node;
use playbook::Task;

/// The words with which a condition asks for a change: the attribute, and both names of the test.
const CHANGE_WORDS: [&str; 2] = ["changed", "change"];

fn asks_for_change(text: &str) -> bool {
    words(text).any(|word| CHANGE_WORDS.contains(&word))
}

/// Returns the variables whose `changed` decides whether a task or block runs, or for which items. The list may
/// have other words too.
pub(crate) fn awaited_changes(task: Option<&Task>, when: &[Node]) -> Vec<String> {
    let conditions = when.iter().filter_map(|node| node.as_str());
    // In `a.rc == 0 and b is changed`, only `b` counts.
    let terms = conditions.flat_map(|it| it.split(" and ")).flat_map(|it| it.split(" or "));
    let mut texts: Vec<&str> = terms.filter(|term| asks_for_change(term)).collect();
    let items = task.and_then(|task| task.looped.as_ref()?.items.as_str());
    let asks_for_items = !texts.is_empty();
    texts.extend(items.filter(|items| {
        asks_for_change(items) || asks_for_items && words(items).any(|word| word == "results")
    }));
    texts.into_iter().flat_map(words).map(str::to_owned).collect()
}

impl Step {
    /// Returns the `awaited_changes` of the step's task.
    pub(crate) fn awaited_changes(&self) -> Vec<String> {
        self.task().map(|task| awaited_changes(Some(task), &self.context.when)).unwrap_or_default()
    }
}
