//! Takes ownership from the undo log, which is written before each change. A task reports what it has
//! created only when it ends, so an interrupted one never does.

use super::file_groups::unfold_declarations;
use super::ids::named_id;
use super::model::{
    Claim, Ledger, ManagedProperties, Origin, RecordedContent, RemovalPolicy, ResourceRecord,
    RunOutcome, TaskRecord, TaskStatus,
};
use super::report::RunReport;
use super::tracker::Declaration;
use super::undo::{self, Creation};
use protocol::kind::Kind;
use protocol::ledger::TaskOwner;
use std::borrow::Cow;

/// What the unfinished applies since the last whole success have created.
pub(super) struct Creations(Vec<Creation>);

impl Creations {
    /// Reads the logs of the applies that precede a run on its host.
    pub(super) fn before(report: &RunReport) -> Creations {
        let run = &report.run;
        let Some(host_run) = run.hosts.first() else { return Creations(Vec::new()) };
        let owner = TaskOwner { project: run.project.clone(), host: host_run.host.clone() };
        Creations(undo::unfinished_creations(&owner, &run.id, &report.scope))
    }

    /// Gives each file of a tree its own entry, if there is anything to enter. Call it before a merge.
    pub(super) fn unfold(&self, ledger: &mut Ledger, declarations: &mut Cow<'_, [Declaration]>) {
        if !self.0.is_empty() {
            ledger.unfold();
            unfold_declarations(declarations, |_, _, _| true);
        }
    }

    /// Corrects the origins in the deployment at `index`, after a merge.
    ///
    /// If no task of a complete run declares a created file, its task may be one that is skipped now
    /// that the file exists. The file therefore becomes work left, and is not removed.
    pub(super) fn enter(&self, ledger: &mut Ledger, index: usize, report: &RunReport) {
        let is_complete = report.run.hosts.iter().any(|host_run| host_run.complete);
        let mut unclaimed = Vec::new();
        for Creation { id, run, content } in &self.0 {
            let id = if id.is_path() { id.clone() } else { named_id(id.kind_name(), &id.name) };
            // Every task of a failed run has reported. Its other files are those of handlers.
            let has_failed = || {
                let mut runs = ledger.runs.iter().filter(|past| past.run.id == *run);
                runs.any(|past| past.outcome == Some(RunOutcome::Failed))
            };
            let is_lost = is_complete && content.is_some() && !has_failed();
            let resources = &mut ledger.deployments[index].resources;
            if let Some(entry) = resources.get_mut(&id) {
                if entry.origin == Origin::Existing && !entry.is_reverted {
                    entry.origin = Origin::Created;
                }
            } else if is_lost && id.path().is_some_and(|path| path.is_file()) {
                let entry = ResourceRecord {
                    kind: Kind::File.name().into(),
                    name: id.name.clone(),
                    origin: Origin::Unknown,
                    removal: RemovalPolicy::IfUnchanged,
                    content: Some(RecordedContent {
                        digest: content.clone(),
                        ..Default::default()
                    }),
                    ..ResourceRecord::default()
                };
                resources.insert(id.clone(), entry);
                let managed_properties = ManagedProperties::default();
                unclaimed.push(Claim { id, incidental: false, managed_properties });
            }
        }
        if !unclaimed.is_empty() {
            let mut task = TaskRecord {
                name: "an interrupted task".into(),
                role: Some(String::new()),
                module: "copy".into(),
                status: TaskStatus::Dropped(report.run.id.clone()),
                clone_id: report.run.clone.clone(),
                claims: unclaimed,
                ..TaskRecord::default()
            };
            task.source.inventory.clone_from(&report.scope.inventory);
            ledger.deployments[index].tasks.push(task);
        }
    }
}
