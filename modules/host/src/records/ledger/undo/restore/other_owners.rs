//! Keeps an undo from removing what another project or inventory declares.

use super::{Obstacle, RestoreResult};
use crate::records::ledger::ids::named_id;
use crate::records::ledger::model::{Deployment, Ledger, ResourceRecord, TaskRecord, TaskStatus};
use crate::records::ledger::undo::messages::StepRequest;
use crate::records::ledger::undo::resource::Resource;
use protocol::model::resource::ResourceId;
use std::collections::HashMap;

/// Another owner's use of a resource, or of a part of it.
struct Use<'a> {
    deployment: &'a Deployment,
    entry: &'a ResourceRecord,
    is_part: bool,
    sets_content: bool,
}

/// What the other owners in a ledger declare, by whole resource.
pub(super) struct OtherOwners<'a> {
    project: &'a str,
    uses: HashMap<ResourceId, Vec<Use<'a>>>,
}

impl<'a> OtherOwners<'a> {
    pub(super) fn new(ledger: &'a Ledger, request: &'a StepRequest) -> OtherOwners<'a> {
        let mut uses: HashMap<ResourceId, Vec<Use<'a>>> = HashMap::new();
        for deployment in ledger.deployments.iter().filter(|other| !request.reverts(other)) {
            // One run may reach a machine under several host names.
            let is_current = |task: &&TaskRecord| {
                !matches!(task.status, TaskStatus::Dropped(_))
                    && !request.runs.contains(&task.first_run)
            };
            let is_same_project = deployment.project == request.owner.project;
            for claim in deployment.tasks.iter().filter(is_current).flat_map(|task| &task.claims) {
                let entry = deployment.resources.get(&claim.id).filter(|entry| !entry.absent);
                let Some(entry) = entry else { continue };
                uses.entry(claim.id.whole().into_owned()).or_default().push(Use {
                    deployment,
                    entry,
                    is_part: claim.id.part.is_some(),
                    sets_content: claim.managed_properties.content && !is_same_project,
                });
            }
        }
        OtherOwners { project: &request.owner.project, uses }
    }

    /// Fails if another owner declares a resource.
    pub(super) fn check_removal(&self, resource: &Resource) -> RestoreResult {
        self.check(resource, |_| true)
    }

    /// Fails if replacing the content that has the digest `current` removes another owner's text.
    pub(super) fn check_overwrite(
        &self,
        resource: &Resource,
        current: Option<&String>,
        restored: &[u8],
    ) -> RestoreResult {
        let restored = String::from_utf8_lossy(restored);
        self.check(resource, |usage| match &usage.entry.content {
            Some(part) if usage.is_part => {
                part.text.as_ref().is_some_and(|text| !restored.contains(text.trim_end()))
            }
            Some(file) => {
                usage.sets_content && current.is_some() && file.digest.as_ref() == current
            }
            None => false,
        })
    }

    fn check(&self, resource: &Resource, is_affected: impl Fn(&Use<'_>) -> bool) -> RestoreResult {
        let id = &resource.id;
        let id = if id.is_path() { id.clone() } else { named_id(id.kind_name(), &id.name) };
        let usage = self.uses.get(&id).into_iter().flatten().find(|usage| is_affected(usage));
        let Some(Use { deployment, .. }) = usage else { return Ok(()) };
        Err(Obstacle::Reason(if deployment.project == self.project {
            format!("the host {} declares it too", deployment.host)
        } else {
            format!("the project {} declares it too", deployment.project)
        }))
    }
}
