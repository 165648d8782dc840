//! Decides whether a recorded task that did not run was skipped, or has left the playbook.
//!
//! Two facts rule out a skipped task that resembles it. If the run that made the record also skipped
//! that task or item, the two existed side by side. And if a skipped item has nothing in common with
//! the recorded item that a running item lacks, the two cannot name the same resource.

use super::loop_item::LoopItem;
use super::model::Verdict;
use super::model::{TaskRecord, TaskStatus};
use super::skipped::{RecordedTask, Resemblance, Skip, SkipCounts, SkippedTasks, file_of};
use std::collections::HashMap;

/// What a run has executed and skipped.
pub(super) struct Evidence<'a> {
    skipped: &'a SkippedTasks,
    /// The items that have run, by the `task_keys` of their task.
    executed: HashMap<(&'a str, &'a str, bool), Vec<&'a LoopItem>>,
}

/// Returns what identifies a task within its file: its definition, and its name or else its line.
fn task_keys(task: &TaskRecord) -> impl Iterator<Item = (&str, &str, bool)> {
    // Earlier releases recorded the module as the name of such a task.
    let is_unnamed = task.source.is_unnamed || task.name == task.module;
    let label = if is_unnamed { &task.place } else { &task.name };
    // The original of a built-in module declares nothing, so its items replace no recorded ones.
    let is_external = task.module == "foreign";
    let keys = task.source.definition.iter().chain([label]);
    keys.map(move |key| (file_of(&task.place), key.as_str(), is_external))
}

impl<'a> Evidence<'a> {
    pub(super) fn new(skipped: &'a SkippedTasks, tasks: &'a [TaskRecord]) -> Evidence<'a> {
        let mut executed: HashMap<_, Vec<_>> = HashMap::new();
        for task in tasks.iter().filter(|task| task.status == TaskStatus::Declared) {
            for key in task_keys(task) {
                executed.entry(key).or_default().push(&task.source.loop_item);
            }
        }
        Evidence { skipped, executed }
    }

    /// Judges a task that has not run. `earlier` is what the run that recorded it has skipped.
    ///
    /// A task that a setting has switched off needs a decision. So does any skipped task that
    /// `grants_access`, because even a condition on a result may be meant to revoke it.
    pub(super) fn judge(
        &self,
        task: &TaskRecord,
        recorded: &RecordedTask<'_>,
        earlier: Option<&SkipCounts>,
        grants_access: bool,
    ) -> Verdict {
        let siblings = task_keys(task).find_map(|key| self.executed.get(&key));
        let siblings = siblings.map_or(&[][..], Vec::as_slice);
        // The task may have moved to a playbook that has not been applied yet.
        let mut verdict =
            if task.has_lost_playbook { Verdict::Undecided } else { Verdict::Dropped };
        for (definition, skip) in &self.skipped.by_definition {
            let is_own = task.source.definition.as_ref() == Some(definition)
                || task.source.includes.contains(definition);
            let resemblance = self.skipped.resemblance(skip, recorded);
            if is_own || resemblance != Resemblance::None {
                let comparison =
                    Comparison { task, siblings, earlier, definition, is_own, resemblance };
                let is_switched_off = skip.is_switched_off.unwrap_or(task.is_undecided);
                let most = if is_switched_off { Verdict::Undecided } else { Verdict::Skipped };
                verdict = verdict.max(comparison.judge(skip).min(most));
            }
            if verdict == Verdict::Skipped {
                break;
            }
        }
        if grants_access {
            verdict = verdict.min(Verdict::Undecided);
        }
        task.settlement.filter(|_| verdict == Verdict::Undecided).unwrap_or(verdict)
    }
}

/// Compares a recorded task with a skipped one.
struct Comparison<'a> {
    task: &'a TaskRecord,
    /// The items with which the recorded task has run this time.
    siblings: &'a [&'a LoopItem],
    earlier: Option<&'a SkipCounts>,
    /// The digest of the skipped task.
    definition: &'a String,
    /// True if that is the unedited recorded task, or an include that led to it.
    is_own: bool,
    resemblance: Resemblance,
}

impl Comparison<'_> {
    fn judge(&self, skip: &Skip) -> Verdict {
        if self.resemblance == Resemblance::SameResource {
            return Verdict::Skipped;
        }
        let mut verdict =
            if skip.may_run { self.skipped_if(self.siblings.is_empty()) } else { Verdict::Dropped };
        if self
            .task
            .skipped_items
            .as_ref()
            .is_some_and(|items| *items == skip.digest_of_item_texts())
        {
            return verdict;
        }
        // Starting with the same item usually avoids a search of the whole loop.
        let same_item = skip.items.get_key_value(&self.task.source.loop_item.key());
        for (key, (item, steps)) in same_item.into_iter().chain(&skip.items) {
            let earlier_count =
                self.earlier.and_then(|counts| counts.get(&format!("{}{key}", self.definition)));
            verdict = verdict
                .max(self.judge_item(item, earlier_count.is_none_or(|count| *count < steps.len())));
            if verdict == Verdict::Skipped {
                break;
            }
        }
        verdict
    }

    /// `is_new` is false if the run that recorded the task has skipped the item too.
    fn judge_item(&self, skipped: &LoopItem, is_new: bool) -> Verdict {
        let source = &self.task.source;
        let recorded = &source.loop_item;
        if !is_new {
            // A role that is used twice may now skip the task in its other use.
            return if self.is_own && skipped.encloses(recorded) {
                Verdict::Undecided
            } else {
                Verdict::Dropped
            };
        }
        // The item of a loop is not recorded until the loop has a condition.
        if skipped.is_empty() || recorded.depth() < skipped.depth() {
            return self.skipped_if(self.siblings.is_empty());
        }
        if skipped.encloses(recorded) {
            return self.skipped_if(self.siblings.is_empty() || !skipped.is_opaque());
        }
        // An inner include may have replaced the variable of an outer one.
        let may_be_shadowed =
            source.includes.iter().rev().skip(1).any(|outer| outer == self.definition);
        if !may_be_shadowed
            && self.siblings.iter().any(|sibling| recorded.shares_only_values_of(skipped, sibling))
        {
            Verdict::Dropped
        } else {
            Verdict::Undecided
        }
    }

    fn skipped_if(&self, is_same_use: bool) -> Verdict {
        let is_same_task = self.is_own || self.resemblance == Resemblance::SameName;
        if is_same_task && is_same_use { Verdict::Skipped } else { Verdict::Undecided }
    }
}
