//! Lists the resources that unfinished applies have created.

use super::model::{CONTENT_FIELD, Record};
use super::store::{read_log, run_directory, stored_runs};
use crate::records::ledger::scope::RunScope;
use indexmap::IndexMap;
use protocol::kind::Kind;
use protocol::ledger::TaskOwner;
use protocol::model::resource::ResourceId;

/// A resource that did not exist before a run changed it.
pub(in crate::records::ledger) struct Creation {
    pub(in crate::records::ledger) id: ResourceId,
    pub(in crate::records::ledger) run: String,
    /// The digest of a file's content, if the task has supplied all of it.
    pub(in crate::records::ledger) content: Option<String>,
}

/// Returns what the applies since the last whole success or undo have created, except `current_run`.
pub(in crate::records::ledger) fn unfinished_creations(
    owner: &TaskOwner,
    current_run: &str,
    scope: &RunScope,
) -> Vec<Creation> {
    // Without undo data, the resources count as existing, and are kept.
    let mut runs = stored_runs(owner).unwrap_or_default();
    runs.retain(|run| run.id != current_run && scope.covers_inventory(&run.inventory));
    let last_settled = runs.iter().rposition(|run| {
        let mut earlier_ends = run.ends.iter().filter(|end| end.run != current_run);
        run.is_undo || earlier_ends.any(|end| end.has_succeeded && !end.omits_tasks)
    });
    // `None` for a resource that existed when it was first changed.
    let mut seen: IndexMap<ResourceId, Option<Creation>> = IndexMap::new();
    for run in runs.iter().skip(last_settled.map_or(0, |index| index + 1)) {
        let has_succeeded = run.ends.iter().any(|end| end.run == run.id && end.has_succeeded);
        let directory = run_directory(owner, &run.id).filter(|_| !has_succeeded);
        let Some(Ok((records, _))) = directory.map(|path| read_log(&path, run)) else { continue };
        let records = records.into_iter().flat_map(|record| match record {
            Record::NewFiles(files) => files.to_records().collect(),
            other => vec![other],
        });
        for record in records {
            match record {
                Record::Before { resource, state, .. } => {
                    let is_ownable = matches!(
                        resource.kind(),
                        Some(Kind::File | Kind::User | Kind::Group | Kind::Package)
                    );
                    let creation = (state.is_none() && is_ownable).then(|| Creation {
                        id: resource.id.clone(),
                        run: run.id.clone(),
                        content: None,
                    });
                    seen.entry(resource.id).or_insert(creation);
                }
                Record::After { resource, state, origin } => {
                    if let Some(Some(creation)) = seen.get_mut(&resource.id) {
                        let is_supplied =
                            origin.is_some_and(|it| it.is_declared && it.sources.is_empty());
                        let state = state.filter(|_| is_supplied);
                        creation.content = state.and_then(|mut state| state.remove(CONTENT_FIELD));
                    }
                }
                _ => {}
            }
        }
    }
    seen.into_values().flatten().collect()
}
