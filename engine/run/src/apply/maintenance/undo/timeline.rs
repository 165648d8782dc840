//! Decides which runs an undo reverts. The decision holds for all hosts: a host that the last apply
//! did not change must not lose the changes of an earlier one.

use super::histories::HostHistory;
use crate::apply::run::Run;
use crate::apply::run::grouped_warnings::GroupedWarnings;
use crate::apply::run::records::run_id;
use crate::apply::run::records::undo::UndoTarget;
use host::ledger::number_from_time;
use indexmap::IndexMap;
use language::diagnostic::Diagnostic;
use std::collections::{BTreeSet, HashMap};

/// The merged records of all hosts about a run.
#[derive(Default)]
struct MergedRun<'a> {
    /// Its position on each host.
    positions: HashMap<&'a str, u64>,
    /// The earliest of those, by the controller's clock.
    started: Option<u64>,
    /// The runs that directly precede it on any host.
    predecessors: BTreeSet<&'a str>,
    is_undo: bool,
    is_unfinished_undo: bool,
    is_significant: bool,
    /// True if an earlier release recorded it. That left no record of a success without changes.
    is_legacy: bool,
    /// False if tags or targets selected only some tasks.
    has_all_tasks: bool,
    hosts: BTreeSet<&'a str>,
    changed_hosts: BTreeSet<&'a str>,
    failed_hosts: BTreeSet<&'a str>,
    /// The hosts to which the failed ones have delegated tasks.
    failed_delegates: BTreeSet<&'a str>,
    /// The IDs of the runs that have resumed it.
    resumed_by: Vec<&'a str>,
    /// The hosts and positions at which those runs ended.
    resumptions: Vec<(&'a str, u64)>,
}

impl MergedRun<'_> {
    fn has_succeeded_on(&self, host: &str) -> bool {
        self.hosts.contains(host)
            && !self.failed_hosts.contains(host)
            && !self.failed_delegates.contains(host)
    }
}

/// Returns the runs by ID, oldest first.
fn merge_histories<'a>(histories: &[&'a HostHistory]) -> IndexMap<&'a str, MergedRun<'a>> {
    let mut runs: IndexMap<&str, MergedRun<'_>> = IndexMap::new();
    for history in histories {
        let (mut previous, mut repeats) = (None, BTreeSet::new());
        for (position, id) in history.sequence() {
            let run = runs.entry(id).or_default();
            let time = history.to_controller_time(position);
            run.started = Some(run.started.map_or(time, |started| started.min(time)));
            run.positions.insert(&history.host, position);
            run.predecessors.extend(previous);
            if previous
                .replace(id)
                .is_some_and(|previous| history.only_repeats_commands(previous, id))
            {
                repeats.insert(id);
            }
        }
        for stored in history.runs_with_undo_data() {
            let run = runs.entry(&stored.id).or_default();
            run.is_undo |= stored.is_undo;
            run.is_unfinished_undo |= stored.is_unfinished_undo();
            run.is_significant |= stored.is_significant() && !repeats.contains(&*stored.id);
            run.is_legacy |= stored.host.is_none();
            let host = history.host.as_str();
            run.hosts.insert(host);
            run.changed_hosts.extend(stored.has_changes.then_some(host));
            run.has_all_tasks |= stored.ends.iter().all(|end| !end.omits_tasks);
            if history.has_failed(&stored.id) {
                let delegates =
                    stored.ends.iter().flat_map(|end| &end.delegates).map(String::as_str);
                run.failed_delegates.extend(delegates);
                run.failed_hosts.insert(host);
            }
            run.resumed_by.extend(stored.ends.iter().map(|end| end.run.as_str()));
            let resumptions = stored.ends.iter().filter(|end| end.run != stored.id);
            run.resumptions.extend(
                resumptions
                    .map(|end| (host, end.number.unwrap_or_else(|| number_from_time(&end.run)))),
            );
        }
        for recorded in history.ledger_only_runs() {
            let run = runs.entry(&recorded.id).or_default();
            run.is_undo |= recorded.is_undo;
            run.is_significant |= recorded.has_changed;
        }
    }
    in_order(runs)
}

/// Sorts runs as their hosts saw them. Time decides only between runs that no host has ordered.
fn in_order<'a>(mut runs: IndexMap<&'a str, MergedRun<'a>>) -> IndexMap<&'a str, MergedRun<'a>> {
    runs.sort_by_cached_key(|id, run| (run.started, *id));
    let mut sorted = IndexMap::new();
    loop {
        let is_next =
            |run: &MergedRun<'_>| run.predecessors.iter().all(|id| sorted.contains_key(id));
        // Concurrent runs may have reached two hosts in opposite orders.
        let next = runs.values().position(is_next).unwrap_or(0);
        let Some((id, run)) = runs.shift_remove_index(next) else { return sorted };
        sorted.insert(id, run);
    }
}

/// Returns the position of the last apply that has changed something, or has failed and not been
/// followed by a success.
fn last_apply(runs: &IndexMap<&str, MergedRun<'_>>) -> Option<usize> {
    let mut recovered_hosts = BTreeSet::new();
    runs.values().rposition(|run| {
        let is_unresolved = !run.failed_hosts.is_subset(&recovered_hosts);
        if !run.is_undo {
            recovered_hosts.extend(run.hosts.difference(&run.failed_hosts).copied());
        }
        !run.is_undo && (run.is_significant || is_unresolved)
    })
}

/// Returns the failed applies that led up to the apply at position `last`, newest first.
fn earlier_attempts<'a>(runs: &IndexMap<&'a str, MergedRun<'a>>, last: usize) -> Vec<&'a str> {
    let (mut hosts, has_failed) = (runs[last].hosts.clone(), !runs[last].failed_hosts.is_empty());
    let (mut attempts, mut follows_partial_success) = (Vec::new(), false);
    for (id, run) in runs.iter().take(last).rev() {
        if run.hosts.is_empty() {
            break;
        }
        if run.hosts.is_disjoint(&hosts) {
            continue;
        }
        if has_failed && !run.is_undo && !run.has_all_tasks && run.failed_hosts.is_empty() {
            follows_partial_success = true;
            continue;
        }
        let may_be_resolved =
            run.is_legacy && !has_failed || follows_partial_success && !run.has_all_tasks;
        if run.failed_hosts.is_disjoint(&hosts) || may_be_resolved {
            break;
        }
        attempts.push(*id);
        hosts.extend(&run.failed_hosts);
    }
    attempts
}

/// Returns the number of `selected` runs up to the last one that was a deployment of its own: it
/// succeeded on a host that a later one has changed again.
fn count_superseded(runs: &IndexMap<&str, MergedRun<'_>>, selected: &[String]) -> usize {
    let mut changed_later = BTreeSet::new();
    let last = selected.iter().rposition(|id| {
        let Some(run) = runs.get(id.as_str()).filter(|run| !run.is_undo) else { return false };
        run.changed_hosts
            .iter()
            .any(|host| !changed_later.insert(*host) && run.has_succeeded_on(host))
    });
    last.map_or(0, |last| last + 1)
}

/// Returns the `selected` runs that each host reverts. With `keeps_successes`, a host that fails
/// every time does not make the others lose all of their deployments.
pub(super) fn runs_by_host(
    histories: &[HostHistory],
    selected: &[String],
    keeps_successes: bool,
) -> HashMap<String, Vec<String>> {
    let runs = merge_histories(&histories.iter().collect::<Vec<_>>());
    let superseded = if keeps_successes { count_superseded(&runs, selected) } else { 0 };
    let runs_of = |history: &HostHistory| {
        let last_success = selected[..superseded].iter().rposition(|id| {
            runs.get(id.as_str()).is_some_and(|run| run.has_succeeded_on(&history.host))
        });
        (history.host.clone(), selected[last_success.map_or(0, |last| last + 1)..].to_vec())
    };
    histories.iter().map(runs_of).collect()
}

/// Names the failed runs with changes that precede the `selected` ones.
pub(super) fn explain_earlier_attempts(
    histories: &[HostHistory],
    selected: &[String],
) -> Option<String> {
    let runs = merge_histories(&histories.iter().collect::<Vec<_>>());
    let mut attempts = earlier_attempts(&runs, runs.get_index_of(selected.first()?.as_str())?);
    attempts.retain(|id| !runs[id].changed_hosts.is_empty());
    let ids = attempts.join(", ");
    (!attempts.is_empty())
        .then(|| format!("Earlier failed runs stay: {ids}. To revert them too, run `engine undo`."))
}

/// Returns true if the `selected` runs end with a successful apply that started before `time`.
pub(super) fn has_succeeded_before(
    histories: &[HostHistory],
    selected: &[String],
    time: u64,
) -> bool {
    let runs = merge_histories(&histories.iter().collect::<Vec<_>>());
    selected.last().and_then(|id| runs.get(id.as_str())).is_some_and(|run| {
        !run.is_undo
            && run.failed_hosts.is_empty()
            && !run.hosts.is_empty()
            && run.started < Some(time)
    })
}

/// Fails unless this controller has made the last of the `selected` runs. A later apply may have failed
/// before it reached any host, and only its controller knows that.
pub(super) fn require_own_run(
    histories: &[HostHistory],
    selected: &[String],
    controller: Option<&str>,
) -> Result<(), Vec<Diagnostic>> {
    let stored = || histories.iter().flat_map(HostHistory::runs_with_undo_data);
    let Some(last) = selected.iter().rfind(|id| stored().any(|run| run.id == **id)) else {
        return Ok(());
    };
    let is_own = stored().any(|run| {
        run.id == *last && controller.is_some() && run.controller.as_deref() == controller
    });
    let Some(apply) =
        selected.iter().rfind(|id| stored().any(|run| run.id == **id && !run.is_undo))
    else {
        return Ok(());
    };
    if is_own {
        return Ok(());
    }
    let error = Diagnostic::input(format!(
        "the last recorded apply, {apply}, was not made from this controller"
    ))
    .note("a later one may have failed before it reached the hosts; nothing was changed");
    Err(vec![error.hint("pass the ID that the apply to undo has printed, with `--run ID`")])
}

/// Fails if the last apply of these plays was made through another playbook.
pub(super) fn require_no_later_sibling(
    histories: &[HostHistory],
    selected: &[String],
) -> Result<(), Vec<Diagnostic>> {
    let Some(later) = histories.iter().find_map(|history| history.later_sibling(selected)) else {
        return Ok(());
    };
    let error = Diagnostic::input(format!(
        "the project `{}` shares plays with this one, and was applied later",
        later.project
    ))
    .note(format!("its run {} changed {}; nothing was undone", later.id, later.host));
    Err(vec![error.hint("to undo that run, pass its playbook; to keep it, select a run of this playbook with `--to RUN`")])
}

/// Explains why a plain undo reverts the `selected` runs, and names the hosts of a canary run.
pub(super) fn explain_selection(histories: &[HostHistory], selected: &[String]) -> Vec<String> {
    let runs = merge_histories(&histories.iter().collect::<Vec<_>>());
    let Some(first) = selected.first().and_then(|id| runs.get_index_of(id.as_str())) else {
        return Vec::new();
    };
    let superseded = selected[..count_superseded(&runs, selected)].join(", ");
    let selected: Vec<_> =
        selected.iter().filter_map(|id| runs.get_key_value(id.as_str())).collect();
    let failed = selected.iter().filter(|(_, run)| !run.is_undo && !run.failed_hosts.is_empty());
    let failed: Vec<&str> = failed.map(|(id, _)| **id).collect();
    let mut notes = Vec::new();
    if !failed.is_empty() {
        notes.push(format!(
            "Failed or interrupted: {}. The undo returns to the state before that; to choose another, pass `--to RUN`.",
            failed.join(", ")
        ));
    }
    if !superseded.is_empty() {
        notes.push(format!("Reverted only on the hosts on which they failed: {superseded}."));
    }
    let previous = runs.iter().take(first).rfind(|(_, run)| run.is_significant);
    if let Some((id, previous)) = previous.filter(|(_, run)| !run.is_undo)
        && selected.iter().any(|(_, run)| !run.changed_hosts.is_empty())
        && selected.iter().all(|(_, run)| run.changed_hosts.is_disjoint(&previous.changed_hosts))
    {
        let canaries = GroupedWarnings::default();
        for host in &previous.changed_hosts {
            let text = format!(
                "the changes of the earlier run {id} stay; to revert them too, pass `--to RUN`."
            );
            canaries.add(host, text);
        }
        notes.extend(canaries.take().into_iter().map(|note| note.summary));
    }
    notes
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
    if let UndoTarget::Apply(id) = target
        && !runs.contains_key(id.as_str())
        && let Some(other) = histories.iter().find_map(|it| it.foreign_run(id))
    {
        let error = Diagnostic::input(format!(
            "the run {id} applied `{}` with another playbook or inventory",
            other.project
        ));
        return Err(vec![
            error
                .note("nothing was changed")
                .hint("pass the playbook and the inventory of that apply"),
        ]);
    }
    match target {
        UndoTarget::Runs(runs) => Ok(runs.clone()),
        UndoTarget::LastApply | UndoTarget::Apply(_) if !unread_hosts.is_empty() => {
            Err(unread_errors())
        }
        UndoTarget::LastApply | UndoTarget::Apply(_) => {
            if let Some(history) = histories.iter().find(|host| host.ends_with_unrecorded_run()) {
                let summary = format!("the last apply on {} could not be recorded", history.host);
                let error =
                    Diagnostic::input(summary).note("it cannot be undone; nothing was changed");
                return Err(vec![
                    error
                        .hint("apply the previous commit; to revert earlier runs, pass `--to RUN`"),
                ]);
            }
            let Some(last) = last_apply(&runs) else {
                let mut error = Diagnostic::input(format!(
                    "no apply of the project `{project}` has changed these hosts"
                ));
                if inventory_histories.is_empty() {
                    error = error.hint(
                        "no host of an inventory is selected; pass the inventory of the apply with `-i`",
                    );
                }
                return Err(vec![error.hint(
                    "`engine history` lists the projects; to select one, pass its playbook or `--project NAME`",
                )]);
            };
            let last = match target {
                UndoTarget::Apply(id) => find_named_apply(&runs, id)?,
                _ => Some(last),
            };
            let Some(last) = last else { return Ok(Vec::new()) };
            require_no_later_resumption(&runs, last)?;
            // Reverting a finished undo is the job of `--to`.
            let runs_to_revert =
                runs.iter().skip(last).filter(|(_, run)| !run.is_undo || run.is_unfinished_undo);
            let attempts = earlier_attempts(&runs, last).into_iter().rev();
            Ok(attempts.chain(runs_to_revert.map(|(id, _)| *id)).map(str::to_owned).collect())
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

/// Returns the position of the apply with this ID, or `None` if it has changed nothing.
fn find_named_apply(
    runs: &IndexMap<&str, MergedRun<'_>>,
    id: &str,
) -> Result<Option<usize>, Vec<Diagnostic>> {
    let refuse = |summary: String, hint: String| {
        Err(vec![Diagnostic::input(summary).note("nothing was changed").hint(hint)])
    };
    let is_named =
        |(known, run): (&&str, &MergedRun<'_>)| *known == id || run.resumed_by.contains(&id);
    let Some(position) = runs.iter().position(is_named) else {
        // A run that has changed nothing, or has reached no host, has left no record.
        if run_id::is_intact(id) {
            return Ok(None);
        }
        let error = Diagnostic::input(format!("`{id}` is not the ID of a run"))
            .note("nothing was changed")
            .suggest_similar(id, runs.keys().copied());
        return Err(vec![error.hint("pass the whole ID that `engine apply` prints first")]);
    };
    let is_changing_apply = |run: &MergedRun<'_>| !run.is_undo && run.is_significant;
    let to_hint = || "to return to the state after a run, pass that run to `--to`".to_owned();
    if runs[position].is_undo {
        return refuse(format!("the run {id} was an undo"), to_hint());
    }
    if !is_changing_apply(&runs[position]) {
        return Ok(None);
    }
    match runs.iter().skip(position + 1).find(|(_, run)| is_changing_apply(run)) {
        Some((later, _)) => {
            refuse(format!("the run {later} has changed the hosts after the run {id}"), to_hint())
        }
        None => Ok(Some(position)),
    }
}

/// Fails if an earlier run was resumed on the same hosts after the run at position `last`. That is
/// typically a repair, and reverting it alone would break its host again.
fn require_no_later_resumption(
    runs: &IndexMap<&str, MergedRun<'_>>,
    last: usize,
) -> Result<(), Vec<Diagnostic>> {
    let Some((last_id, last_run)) = runs.get_index(last) else { return Ok(()) };
    let is_later = |(host, end): &(&str, u64)| {
        last_run.positions.get(host).is_some_and(|position| end > position)
    };
    let resumed = runs.iter().take(last).find(|(_, run)| run.resumptions.iter().any(is_later));
    let Some((id, _)) = resumed else { return Ok(()) };
    let error = Diagnostic::input(format!("the run {id} was resumed after the run {last_id}"))
        .note("neither can be undone alone; nothing was changed");
    Err(vec![error.hint("to undo both, pass the run before them in `engine history` to `--to`")])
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
