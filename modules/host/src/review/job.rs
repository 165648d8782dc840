//! The review of an async job, which cannot reach the controller.
//!
//! The agent checks a job's changes by a dry run before it starts the job. Package lists may change
//! after that, so the job checks its package changes again.

use super::fingerprints::FingerprintCache;
use super::{digest, is_permitted};
use crate::Host;
use protocol::change::Change;
use protocol::wire::Permission;
use serde::{Deserialize, Serialize};

/// The changes that an async job may make to packages.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct JobPermit {
    permission: Permission,
    /// The digests of the changes that the controller approved in the dry run.
    approved: Vec<[u8; blake3::OUT_LEN]>,
}

impl JobPermit {
    pub(crate) fn permits(&self, change: &Change) -> bool {
        is_permitted(&self.permission, &FingerprintCache::default(), change)
            || digest(change).is_some_and(|digest| self.approved.contains(digest.as_bytes()))
    }
}

impl Host {
    /// Returns the permit for a job that the current request starts; `None` if it needs no review.
    pub(crate) fn permit_for_job(&self) -> Option<JobPermit> {
        let restriction = self.restriction.as_ref()?;
        matches!(restriction.permission, Permission::Reviewed { .. }).then(|| JobPermit {
            permission: restriction.permission.clone(),
            approved: restriction.approved.iter().map(|digest| *digest.as_bytes()).collect(),
        })
    }

    /// Returns the permit of the job that this process runs.
    pub(crate) fn job_permit(&self) -> Option<&JobPermit> {
        self.memory.agent.get()
    }
}

#[cfg(test)]
mod tests {
    use super::FingerprintCache;
    use crate::ModuleRun;
    use crate::test_support::TestHost;
    use protocol::change::{Action, Change};
    use protocol::kind::Kind;
    use protocol::model::task_permit::TaskPermit;
    use protocol::value::Value;
    use protocol::wire::Permission;
    use protocol::wire::frames::{decode, encode};

    fn install(name: &str, version: &str) -> Change {
        Change::new(Action::Create, Kind::Package, name).field("version", Value::Null, version)
    }

    #[test]
    fn a_job_may_make_only_the_reviewed_and_approved_changes() {
        let (mut agent, mut job) = (TestHost::new(), TestHost::new());
        let reviewed = FingerprintCache::default().with_fingerprints(&install("tool", "1"), "key");
        let permit = TaskPermit::new([reviewed]);
        agent.host.restrict(1, Permission::Reviewed { key: "key".into(), permit }, <_>::default());
        let approved = &mut agent.host.restriction.as_mut().unwrap().approved;
        approved.extend(super::digest(&install("extra", "3")));

        let frame = encode(&agent.host.permit_for_job().unwrap()).unwrap();
        job.host.memory.agent.set(decode::<super::JobPermit>(&frame[4..]).unwrap());
        job.host.begin_module_run(ModuleRun::new(true, Vec::new()));
        let permit = job.host.job_permit().unwrap();
        let changes = [("tool", "1"), ("extra", "3"), ("tool", "2"), ("more", "1")];
        let verdicts = changes.map(|(name, version)| permit.permits(&install(name, version)));
        assert_eq!(verdicts, [true, true, false, false]);
    }
}
