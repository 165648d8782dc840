//! Applies `--target` to a task, so that only the targeted resources are changed.

use super::TaskContext;
use crate::apply::outcome::TaskOutcome;
use crate::apply::outcome::action_result::{ActionResult, result_from_response};
use crate::apply::run::connection_options::Target;
use crate::apply::run::selection::targeted_resources;
use crate::vars::RoleInstance;
use language::locks::{lock, read};
use plan::event::{Changed, Status};
use protocol::change::{Change, ResourcePattern};
use protocol::wire::Response;

impl TaskContext<'_> {
    /// Returns the resources of the task's host that `--target` limits the run to, or `None` if
    /// there is no limit, as for every handler.
    pub(crate) fn targeted_resources(&self) -> Option<Vec<ResourcePattern>> {
        // A handler reacts to a requested change, so it always runs.
        if self.task_info.handler {
            return None;
        }
        targeted_resources(self.run, self.host, |name| self.is_in_role(name))
    }

    /// Returns true if the task belongs to this role, to a role that it calls, or to a dependency of
    /// it. A shared dependency runs only once, perhaps for another role.
    fn is_in_role(&self, name: &str) -> bool {
        let is_named = |role: &RoleInstance| role.name == name || role.role.name == name;
        let used = read(&self.batch.instance.used);
        let is_dependency = |role: &RoleInstance| {
            let mut wanted = used.iter().filter(|other| is_named(&other.instance));
            wanted.any(|it| {
                read(&it.instance.dependencies).iter().any(|it| it.path == role.role.path)
            })
        };
        std::iter::successors(self.inherited.role.as_deref(), |role| role.parent.as_deref())
            .any(|role| is_named(role) || is_dependency(role))
    }

    /// Returns the resources that `--target` selects on the host that runs the task, which may be a
    /// delegate, or `None` if there is no limit.
    pub(crate) fn targeted_resources_on(&self, target: &Target) -> Option<Vec<ResourcePattern>> {
        let host_resources = self.targeted_resources()?;
        Some(target.delegate.as_ref().map_or(host_resources, |delegate| {
            targeted_resources(self.run, delegate, |_| false).unwrap_or_default()
        }))
    }

    /// Converts the response to a request limited by `--target`, and records which targets matched.
    /// If none did, the result has no changes.
    pub(crate) fn targeted_result(&self, response: Response, target: &Target) -> ActionResult {
        let matched_targets = response.matched_targets.clone();
        let result = result_from_response(response, target.delegate.clone());
        if matched_targets.is_empty() {
            return ActionResult { changed: Changed::No, changes: Vec::new(), ..result };
        }
        lock(&self.run.selection.matched_targets).extend(matched_targets);
        result
    }

    /// Strips the changes from a controller action's result if `--target` limits the host to
    /// certain resources.
    pub(crate) fn without_untargeted_changes(&self, result: ActionResult) -> ActionResult {
        if self.targeted_resources().is_some() {
            ActionResult { changed: Changed::No, changes: Vec::new(), ..result }
        } else {
            result
        }
    }

    /// Returns true if `--target` limits the host and none of these changes belongs to a selected
    /// resource, so that their being unknown does not matter. Records the targets that match.
    pub(crate) fn matches_no_target(&self, changes: &[Change]) -> bool {
        let Some(targeted) = self.targeted_resources() else { return false };
        let matched: Vec<ResourcePattern> = targeted
            .into_iter()
            .filter(|resource| changes.iter().any(|change| resource.matches_name(&change.name)))
            .collect();
        let is_unmatched = matched.is_empty();
        lock(&self.run.selection.matched_targets).extend(matched);
        is_unmatched
    }

    /// Turns the unknown outcome of a task selected by `--target` into a failure during apply: it
    /// depends on tasks that the run leaves out.
    pub(crate) fn fail_if_target_unknown(&self, outcome: TaskOutcome) -> TaskOutcome {
        let must_fail = self.run.mode.is_apply()
            && outcome.status == Status::Unknown
            && self.targeted_resources().is_some()
            && !self.matches_no_target(&outcome.changes);
        if !must_fail {
            return outcome;
        }
        let reason = outcome.message.unwrap_or_default();
        let hint = Some(format!("run all tasks on {}: `--target {0}`", self.host));
        let failed = ActionResult::failed(format!(
            "{reason}, which is known only after the earlier tasks have run"
        ));
        TaskOutcome::of(ActionResult { hint, ..failed }, "")
    }
}
