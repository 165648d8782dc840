//! What a reviewed plan permits one task to do on one host.

use super::decision::Impact;
use super::difference::{self, Difference};
use super::loader::{load_change, load_unreported};
use crate::calls::TaskCalls;
use crate::unreported::UnreportedAction;
use crate::{PlannedChange, PlannedResult};
use protocol::model::permit::{Mismatch, Reason, Verdict, is_below_minimum, is_set_recursively};
use protocol::model::planned::{Certainty, ResourceChange};
use protocol::model::resource::ResourceId;
use protocol::model::task_permit::TaskPermit;
use protocol::model::version::is_older;
use protocol::protection::Destruction;
use std::collections::{HashMap, HashSet};

/// The attribute of a planned change that holds the arguments of an external module.
pub const ARGUMENTS_FIELD: &str = protocol::kind::ARGUMENTS_FIELD;

/// The reviewed changes and allowances of one task on one host.
#[derive(Default)]
pub struct TaskReview {
    permit: TaskPermit,
    calls: TaskCalls,
    /// The resources that the plan shows as destroyed, and how.
    destructions: HashMap<ResourceId, Destruction>,
    /// The names of the resources that the task may remove, depending on an earlier step. A plan has
    /// not examined them, so it does not know their kinds.
    possible_removals: HashSet<String>,
}

impl TaskReview {
    /// Collects what a task's rows and unreported actions permit. `inherited` are changes of
    /// earlier tasks that failed and were ignored or rescued: this task may make them instead.
    pub(super) fn new<'a>(
        rows: impl Iterator<Item = &'a PlannedResult>,
        unreported: &[&UnreportedAction],
        inherited: &[PlannedChange],
        calls: TaskCalls,
    ) -> TaskReview {
        let mut changes: Vec<_> = inherited.iter().map(load_change).collect();
        let mut destructions = HashMap::new();
        for row in rows {
            changes.extend(row.changes.iter().map(load_change));
            destructions.extend(row.changes.iter().filter_map(destruction_of));
        }
        let mut possible_removals = HashSet::new();
        for action in unreported {
            if action.is_possible_removal {
                possible_removals.insert(action.name.clone());
            } else if !action.unknown {
                changes.push(load_unreported(action));
            }
        }
        let permit = TaskPermit::new(changes);
        TaskReview { permit, calls, destructions, possible_removals }
    }

    /// Returns the task's planned changes.
    pub fn permit(&self) -> &TaskPermit {
        &self.permit
    }

    /// Returns the task's reviewed calls.
    pub fn calls(&self) -> &TaskCalls {
        &self.calls
    }

    /// Returns how far an unlisted change goes beyond the destructions that the plan shows.
    pub(super) fn impact_of(&self, change: &PlannedChange) -> Impact {
        let unlisted = destruction_of(change)
            .filter(|(resource, how)| self.destructions.get(resource) != Some(how));
        match unlisted {
            Some((_, Destruction::Removal)) if self.possible_removals.contains(&change.name) => {
                Impact::Converges
            }
            Some(_) => Impact::Destroys,
            None => {
                let change = load_change(change);
                let is_unreviewed = self.is_downgrade(&change) || self.has_other_end_state(&change);
                if is_unreviewed { Impact::Destroys } else { Impact::Converges }
            }
        }
    }

    /// Returns true if a change starts from the planned state, but ends in another than the plan shows, as
    /// after a push to the branch of a `git` task. Nothing is broken then, so this is no repair.
    fn has_other_end_state(&self, change: &ResourceChange) -> bool {
        let verdicts: Vec<_> = self.permit.verdicts(change).map(|(_, verdict)| verdict).collect();
        // Undeclared permissions come from the directory and the umask, which a step may change.
        let has_other_value = |mismatch: &Mismatch<'_>| {
            matches!(mismatch.reason, Reason::NewValue(_))
                && !is_set_recursively(&mismatch.actual.name)
        };
        !verdicts.iter().any(Verdict::is_allowed)
            && verdicts.iter().any(|verdict| {
                matches!(verdict, Verdict::Differs(mismatches) if mismatches.iter().any(has_other_value))
            })
    }

    /// Returns true if a package gets an older version than it has, or than the plan promises.
    fn is_downgrade(&self, change: &ResourceChange) -> bool {
        let Some(version) = change.attribute("version").filter(|_| change.installs_package())
        else {
            return false;
        };
        let planned = self.permit.verdicts(change).map(|(planned, _)| planned);
        let mut planned = planned
            .filter(|planned| planned.resource == change.resource)
            .filter_map(|planned| planned.attribute("version"));
        let old_and_new = version.before.as_str().zip(version.after.as_str());
        old_and_new.is_some_and(|(old, new)| is_older(new, old))
            || planned.any(|planned| is_below_minimum(planned, version))
    }

    /// Returns true if the plan lists an external module with the arguments that `call` has in its
    /// field `ARGUMENTS_FIELD`. Arguments are compared by their fingerprint (`seal`).
    pub fn lists_external_module(&self, call: &PlannedChange) -> bool {
        let call = load_change(call);
        let arguments = |change: &ResourceChange| {
            change.attribute(ARGUMENTS_FIELD)?.after.fingerprint().cloned()
        };
        // The changes that a module reports have the module's name as their kind.
        let is_same_module = |planned: &&ResourceChange| {
            planned.resource.kind_name() == call.resource.name || planned.resource == call.resource
        };
        self.permit.changes().filter(is_same_module).any(|planned| {
            match arguments(planned).zip(arguments(&call)) {
                Some((planned, current)) => planned.matches(&current),
                None => planned.certainty == Certainty::Unreported,
            }
        })
    }

    /// Returns how a change differs from the closest one that was reviewed. The result is empty if
    /// the change is permitted.
    pub(super) fn differences(&self, found: &PlannedChange) -> Vec<Difference> {
        let actual = load_change(found);
        if actual.is_refresh() || self.permit.permits(&actual) {
            return Vec::new();
        }
        self.permit
            .verdicts(&actual)
            .filter(|(_, verdict)| !matches!(verdict, Verdict::Unrelated))
            .map(|(planned, verdict)| difference::of_verdict(planned, &actual, &verdict))
            .min_by_key(Vec::len)
            .unwrap_or_else(|| vec![difference::unplanned_change(&actual)])
    }
}

fn destruction_of(change: &PlannedChange) -> Option<(ResourceId, Destruction)> {
    Some((change.resource(), change.destruction()?))
}
