//! Decides which runs an undo reverts. The decision holds for all hosts: a host that the last apply
//! did not change must not lose the changes of an earlier one.

use super::histories::HostHistory;
use crate::apply::run::Run;
use crate::apply::run::records::undo::UndoTarget;
use indexmap::IndexMap;
use language::diagnostic::Diagnostic;

/// The merged records of all hosts about a run.
#[derive(Default)]
struct MergedRun<'a> {
    /// In microseconds since 1970; 0 if the run is recorded only in ledgers.
    started: u64,
    is_undo: bool,
    is_unfinished_undo: bool,
    is_significant: bool,
    /// The IDs of the runs that have resumed it.
    resumed_by: Vec<&'a str>,
}

/// Returns the runs by ID, oldest first.
fn merge_histories<'a>(histories: &[&'a HostHistory]) -> IndexMap<&'a str, MergedRun<'a>> {
    let mut runs: IndexMap<&str, MergedRun<'_>> = IndexMap::new();
    for history in histories {
        for stored in history.runs_with_undo_data() {
            let run = runs.entry(&stored.id).or_default();
            run.started = run.started.max(stored.started);
            run.is_undo |= stored.is_undo;
            run.is_unfinished_undo |= stored.is_unfinished_undo();
            run.is_significant |= stored.is_significant();
            run.resumed_by.extend(stored.ends.iter().map(|end| end.run.as_str()));
        }
        for recorded in history.ledger_only_runs() {
            let run = runs.entry(&recorded.id).or_default();
            run.is_undo |= recorded.is_undo;
            run.is_significant |= recorded.has_changed;
        }
    }
    // A run ID starts with a timestamp in whole seconds. A run without a precise start time sorts
    // last within its second, so that it is reported instead of overlooked.
    runs.sort_by_cached_key(|id, run| {
        (id.split('-').next().map(str::to_owned), run.started == 0, run.started)
    });
    runs
}

/// Returns the IDs of the runs to revert, oldest first. All inventories share the implicit
/// `localhost`, so its runs are considered only if no other host has any.
///
/// # Errors
/// Fails if there is no such run, or if one of `unread_hosts` may have a later one.
pub(super) fn select_runs(
    run: &Run,
    target: &UndoTarget,
    histories: &[HostHistory],
    implicit_host: Option<&str>,
    unread_hosts: &[(&str, Diagnostic)],
) -> Result<Vec<String>, Vec<Diagnostic>> {
    let all_histories: Vec<&HostHistory> = histories.iter().collect();
    let inventory_histories: Vec<&HostHistory> =
        histories.iter().filter(|history| Some(history.host.as_str()) != implicit_host).collect();
    let runs = Some(merge_histories(&inventory_histories))
        .filter(|runs| !runs.is_empty())
        .unwrap_or_else(|| merge_histories(&all_histories));
    let project = run.options.project.as_deref().unwrap_or_default();
    let unread_errors = || -> Vec<Diagnostic> {
        let mut errors: Vec<Diagnostic> =
            unread_hosts.iter().map(|(_, error)| error.clone()).collect();
        if let Some(last) = errors.last_mut() {
            last.notes.push(
                "nothing was changed: each host may have recorded runs that the others have not"
                    .into(),
            );
            last.hints.push("to undo the other hosts, select them with `--limit`".into());
        }
        errors
    };
    match target {
        UndoTarget::Runs(runs) => Ok(runs.clone()),
        UndoTarget::LastApply if !unread_hosts.is_empty() => Err(unread_errors()),
        UndoTarget::LastApply => {
            let last = runs.values().rposition(|run| run.is_significant && !run.is_undo);
            let Some(last) = last else {
                let error = Diagnostic::input(format!(
                    "no apply of the project `{project}` has changed these hosts"
                ));
                return Err(vec![error.hint(
                    "`engine history` lists the projects; to select one, pass its playbook or `--project NAME`",
                )]);
            };
            // Reverting a finished undo is the job of `--to`.
            let runs_to_revert =
                runs.iter().skip(last).filter(|(_, run)| !run.is_undo || run.is_unfinished_undo);
            Ok(runs_to_revert.map(|(id, _)| (*id).to_owned()).collect())
        }
        UndoTarget::After(id_or_time) => match find_runs(&runs, id_or_time).as_slice() {
            [only] => Ok(runs.keys().skip(only + 1).map(|id| (*id).to_owned()).collect()),
            [] if !unread_hosts.is_empty() => Err(unread_errors()),
            [] => {
                let error = Diagnostic::input(format!(
                    "these hosts have no record of the run `{id_or_time}` of the project `{project}`"
                ));
                Err(vec![error.hint("pass a time that `engine history` shows")])
            }
            several => {
                let ids = several.iter().filter_map(|index| Some(*runs.get_index(*index)?.0));
                let error = Diagnostic::input(format!("several runs started at {id_or_time}"));
                let ids = ids.collect::<Vec<_>>().join(", ");
                Err(vec![error.hint(format!("pass one of their IDs (oldest first): {ids}"))])
            }
        },
    }
}

/// Returns the positions of the runs that have this ID or start time.
fn find_runs(runs: &IndexMap<&str, MergedRun<'_>>, id_or_time: &str) -> Vec<usize> {
    let time = id_or_time.replace([':', '-'], "");
    let matches_name = |id: &str| id == id_or_time || id.split('-').next() == Some(time.as_str());
    let matching = runs.iter().enumerate().filter(|(_, (id, run))| {
        matches_name(id) || run.resumed_by.iter().any(|alias| matches_name(alias))
    });
    matching.map(|(index, _)| index).collect()
}
