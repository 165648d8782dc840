//! Remembers the access that a project has revoked, so that it cannot return unnoticed.

use super::access::is_access;
use super::compare::PartIndexCache;
use super::model::{
    Commit, Deployment, Ledger, Origin, RecordedContent, ResourceRecord, Revocation, TaskRecord,
    TaskStatus,
};
use super::report::RunReport;
use super::tracker::Declaration;
use crate::Host;
use indexmap::IndexMap;
use protocol::kind::Kind;
use protocol::model::resource::ResourceId;
use serde::{Deserialize, Serialize};
use std::collections::HashSet;

/// How many revocations each deployment keeps.
const MAX_REVOCATIONS: usize = 1000;

/// Access that a known commit has revoked.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct RevokedAccess {
    /// Its identity.
    #[serde(with = "super::ids")]
    pub id: ResourceId,
    /// Its kind and name.
    pub label: String,
    /// The commit of the run that revoked it.
    pub commit: Commit,
}

impl RevokedAccess {
    /// The ways to continue after a refusal to grant it again.
    pub const HINT: &str =
        "update the checkout; to grant it on purpose, apply a saved or confirmed plan";

    pub(super) fn of(old: &Revocation) -> Option<RevokedAccess> {
        let label = format!("{} {}", old.entry.kind, old.entry.name);
        Some(RevokedAccess { id: old.id.clone(), label, commit: old.commit.clone()? })
    }

    /// Describes why a checkout without the commit must not grant it.
    pub fn describe(&self) -> String {
        format!("this checkout lacks commit {}, which revoked {}", self.commit, self.label)
    }

    pub(super) fn is_granted_by(&self, declaration: &Declaration) -> bool {
        let mut findings = declaration.findings.iter();
        findings.any(|finding| finding.claim.id == self.id && !finding.existed && !finding.absent)
    }
}

impl Deployment {
    fn tracks(&self, id: &ResourceId) -> bool {
        self.resources.get(id).is_some_and(|entry| !entry.absent)
    }

    /// Returns the record that each grant leaves if this run revokes it.
    pub(super) fn possible_revocations(&self, report: &RunReport) -> Vec<Revocation> {
        let mut by_id = IndexMap::new();
        for task in self.tasks.iter().filter(|task| !task.is_delegated()) {
            for claim in task.primary_claims() {
                let entry = self.resources.get(&claim.id);
                let Some(entry) =
                    entry.filter(|entry| !entry.absent && is_access(&claim.id, entry))
                else {
                    continue;
                };
                let container = claim.id.container().and_then(|id| self.resources.get(&id));
                // The ID would reveal a secret in the path.
                if container.unwrap_or(entry).secret_components.is_some() {
                    continue;
                }
                let revocation = Revocation {
                    id: claim.id.clone(),
                    // If it returns, somebody else has created it.
                    entry: ResourceRecord {
                        kind: entry.kind.clone(),
                        name: entry.name.clone(),
                        origin: Origin::Existing,
                        secret: entry.secret,
                        hides_diff: entry.hides_diff,
                        removal: entry.removal,
                        content: entry.content.clone().filter(|_| claim.id.is_path()),
                        ..ResourceRecord::default()
                    },
                    container_name: container.map(|file| file.name.clone()),
                    task: TaskRecord {
                        args: None,
                        environment: Vec::new(),
                        claims: vec![claim.clone()],
                        status: TaskStatus::Dropped(report.run.id.clone()),
                        is_undecided: false,
                        version1_resources: None,
                        ..task.clone()
                    },
                    commit: report.commit.clone(),
                };
                by_id.insert(&claim.id, revocation);
            }
        }
        by_id.into_values().collect()
    }

    /// Keeps those `possible_revocations` that the run has made, and forgets the earlier ones that it
    /// has granted again.
    pub(super) fn record_revocations(&mut self, host: &mut Host, possible: Vec<Revocation>) {
        let mut containers = PartIndexCache::default();
        let mut revoked = std::mem::take(&mut self.revoked);
        revoked.retain(|old| !self.tracks(&old.id) && possible.iter().all(|new| new.id != old.id));
        revoked.extend(possible.into_iter().filter(|new| {
            !self.tracks(&new.id) && !containers.may_exist(host, self, &new.id, &new.entry)
        }));
        revoked.drain(..revoked.len().saturating_sub(MAX_REVOCATIONS));
        self.revoked = revoked;
    }

    /// Records a returned grant as access that has outlived its task.
    fn track_again(&mut self, host: &mut Host, containers: &mut PartIndexCache, old: Revocation) {
        let Revocation { id, mut entry, container_name, task, .. } = old;
        if let Some((container, name)) = id.container().zip(container_name) {
            let kind = Kind::File.name().to_owned();
            let file = ResourceRecord { kind, name, ..ResourceRecord::default() };
            self.resources.entry(container).or_insert(file);
        }
        // A key may return with another comment. If it cannot be read, a prune treats it as edited.
        if let Ok(Some(found)) = containers.find(host, self, &id) {
            entry.content = found.text().map(|text| RecordedContent::of_text(&text, true));
        }
        self.resources.insert(id, entry);
        self.tasks.push(task);
    }
}

impl Ledger {
    /// Tracks the revoked access that exists again although no task names it.
    pub(super) fn track_returned_access(&mut self, host: &mut Host) {
        let mut containers = PartIndexCache::default();
        for index in 0..self.deployments.len() {
            for old in std::mem::take(&mut self.deployments[index].revoked) {
                let has_returned = self
                    .deployments
                    .iter()
                    .all(|any| !any.resources.contains_key(&old.id))
                    && containers.may_exist(host, &self.deployments[index], &old.id, &old.entry);
                if has_returned {
                    self.deployments[index].track_again(host, &mut containers, old);
                } else {
                    self.deployments[index].revoked.push(old);
                }
            }
        }
    }

    /// Returns what a run's project, or another with one of its playbooks, has revoked.
    pub(super) fn revoked_access(&self, report: &RunReport) -> Vec<RevokedAccess> {
        let own = self.deployments.iter().flat_map(|deployment| {
            deployment.revoked.iter().filter(move |old| {
                deployment.project == report.run.project
                    || old.task.is_in_any(&report.scope.playbooks)
            })
        });
        let mut seen = HashSet::new();
        own.filter(|old| seen.insert(old.id.clone())).filter_map(RevokedAccess::of).collect()
    }
}
