//! Keeps commands, service changes and unknown results in task order across sets of hosts.
//!
//! A report normally has one section for each set of hosts. That would list a cluster's "stop all,
//! bootstrap one, start all" as stop, start and bootstrap, so such a section is interrupted.

use super::outline::Section;
use plan::{PlannedChange, PlannedPlay, PlannedResult};
use protocol::change::Action;
use std::collections::{BTreeMap, HashSet, VecDeque};

/// The indexes of a play and of a task in it. All `serial` batches of a play have the same index.
type TaskIndex = (usize, usize);

/// Where an entry occurs in a run.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Position {
    task: TaskIndex,
    /// True for an unknown result, a command or a service, whose order a reviewer needs to see.
    is_ordered: bool,
}

impl Position {
    pub(crate) fn of(
        (play_index, play): (usize, &PlannedPlay),
        task_index: usize,
        row: &PlannedResult,
    ) -> Position {
        let earlier_batches = play.wave.as_ref().map_or(0, |batch| batch.number.saturating_sub(1));
        let is_ordered = |change: &PlannedChange| {
            change.action == Action::Run || change.resource_kind().is_service()
        };
        Position {
            task: (play_index.saturating_sub(earlier_batches), task_index),
            is_ordered: row.is_unknown() || row.changes.iter().any(is_ordered),
        }
    }
}

/// A section whose remaining entries are still to be listed.
struct Queue<'a> {
    section: Section<'a>,
    entries: VecDeque<(usize, Position)>,
    /// Other hosts' variants of these tasks do not interrupt the section.
    own_tasks: HashSet<TaskIndex>,
}

impl<'a> Queue<'a> {
    fn new(mut section: Section<'a>) -> Queue<'a> {
        let mut entries = VecDeque::from(std::mem::take(&mut section.entries));
        // With ascending positions, the earliest entry is never blocked, whatever a plan file says.
        let mut latest = TaskIndex::default();
        for (_, position) in &mut entries {
            latest = latest.max(position.task);
            position.task = latest;
        }
        let own_tasks = entries.iter().map(|(_, position)| position.task).collect();
        Queue { section, entries, own_tasks }
    }
}

/// Splits sections so that no two ordered entries change places.
pub(crate) fn interleave(sections: Vec<Section<'_>>) -> Vec<Section<'_>> {
    let mut queues: Vec<Queue<'_>> = sections.into_iter().map(Queue::new).collect();
    let mut unlisted: BTreeMap<TaskIndex, usize> = BTreeMap::new();
    for (_, at) in queues.iter().flat_map(|queue| &queue.entries).filter(|(_, at)| at.is_ordered) {
        *unlisted.entry(at.task).or_default() += 1;
    }
    let mut interleaved = Vec::new();
    while !queues.is_empty() {
        for Queue { section, entries, own_tasks } in &mut queues {
            let mut listed = Vec::new();
            while let Some(&(index, at)) = entries.front() {
                if at.is_ordered {
                    if unlisted.range(..at.task).any(|(task, _)| !own_tasks.contains(task)) {
                        break;
                    }
                    unlisted.entry(at.task).and_modify(|count| *count -= 1);
                    if unlisted.get(&at.task) == Some(&0) {
                        unlisted.remove(&at.task);
                    }
                }
                listed.push((index, at));
                entries.pop_front();
            }
            if !listed.is_empty() {
                interleaved.push(Section { entries: listed, ..section.clone() });
            }
        }
        queues.retain(|queue| !queue.entries.is_empty());
    }
    interleaved
}
