//! Keeps the hosts of a batch in the order of Ansible's `linear` strategy, although each host
//! prepares its steps at its own pace.
//!
//! A step's *turn* opens when every host has finished all earlier steps. The invariant is:
//!
//! > A step may be prepared before its turn, but nothing that it does can be observed until then,
//! > and what it has read is only used if no earlier step has changed anything since.
//!
//! [`QueueSlot`](super::host_queue::QueueSlot) enforces this together with the order within each
//! host: a step can only commit through its slot. Before its turn, a step's requests are read-only
//! probes, which the agent refuses as soon as they would change something.
//!
//! A plan changes no host, so there only the steps that other hosts can observe through variables
//! wait for their turns.

use crate::graph::Step;
use crate::graph::dag::{Dag, Vertex};
use language::locks::lock;
use petgraph::stable_graph::NodeIndex;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use tokio::sync::Notify;

/// A step's position in the playbook's order. The steps of an include or a flush extend its
/// position, so they sort right after it.
type Position = Box<[usize]>;

/// What a step may do before its turn.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TurnRule {
    /// The step is not even prepared before its turn.
    StartInTurn,
    /// In a plan: the step may be prepared early, and commits in its turn.
    CommitInTurn,
    /// In an apply: the step may send probes early, and commits in its turn. Behind an unfinished
    /// `StartInTurn` step it starts in its turn too, because that step would invalidate any probe.
    Probe,
    /// Other hosts cannot observe the step, so it need not wait.
    Unobservable,
}

/// What the step behind a synchronization point could do if the hosts did not wait there.
pub(crate) enum NextTurn {
    /// Nothing before its turn.
    Waits,
    /// It could send probes.
    Probes,
    /// It could send probes, but reads other hosts' variables or the controller's files.
    ReadsShared(Arc<Step>),
}

/// The turns of one batch.
#[derive(Default)]
pub(crate) struct Turns {
    state: Mutex<State>,
    /// How many times a step may have changed something outside the controller's memory.
    change_count: AtomicU64,
}

#[derive(Default)]
struct State {
    /// The unfinished turns, of which the first is open.
    unfinished: BTreeMap<Position, Arc<Turn>>,
    /// The unfinished turns with the rule `StartInTurn`.
    blocking: BTreeSet<Position>,
    /// Each turn with the first of its nodes in the graph, in ascending order.
    by_first_node: Vec<(NodeIndex, Arc<Turn>)>,
}

impl State {
    fn may_probe(&self, turn: &Turn) -> bool {
        turn.rule == TurnRule::Probe
            && self.blocking.first().is_none_or(|first| *first > turn.position)
    }

    fn describe(&self, turn: Option<&Arc<Turn>>) -> NextTurn {
        match turn.filter(|turn| self.may_probe(turn)) {
            None => NextTurn::Waits,
            Some(turn) => {
                turn.synchronized_step.clone().map_or(NextTurn::Probes, NextTurn::ReadsShared)
            }
        }
    }
}

struct Turn {
    position: Position,
    rule: TurnRule,
    /// The step, if the graph makes the hosts wait for each other before it.
    synchronized_step: Option<Arc<Step>>,
    unfinished_nodes: AtomicUsize,
    /// The value of `Turns::change_count` when the turn opened.
    changes_when_opened: OnceLock<u64>,
    opened: Notify,
}

/// One node's share of a turn. The next turn opens when all tickets of this one are dropped.
pub(crate) struct Ticket {
    turns: Arc<Turns>,
    turn: Arc<Turn>,
    rule: TurnRule,
}

impl Turns {
    /// Creates turns for the nodes from index `first` on, which `parent` has added to the graph.
    pub(crate) fn add(
        &self,
        dag: &Dag,
        first: usize,
        parent: Option<&Ticket>,
        rule: impl Fn(&Step) -> TurnRule,
    ) {
        let prefix = parent.map_or(&[][..], |parent| &parent.turn.position);
        let mut added: Vec<(NodeIndex, Arc<Turn>)> = Vec::new();
        let mut previous: Option<&Arc<Step>> = None;
        for node in (first..dag.node_count()).map(NodeIndex::new) {
            let step = match &dag[node] {
                Vertex::Barrier { .. } | Vertex::Gate => continue,
                Vertex::Run { step, .. } => Some(step),
                Vertex::Once { .. } | Vertex::Expand { .. } | Vertex::Rendezvous { .. } => None,
            };
            if !step.zip(previous).is_some_and(|(step, previous)| Arc::ptr_eq(step, previous)) {
                let is_synchronized = matches!(dag[node], Vertex::Run { level: true, .. });
                let turn = Turn {
                    position: [prefix, &[added.len()]].concat().into(),
                    rule: match &dag[node] {
                        Vertex::Run { step, .. } => rule(step),
                        // It invalidates later probes only after a failure.
                        Vertex::Rendezvous { .. } => TurnRule::Probe,
                        _ => TurnRule::StartInTurn,
                    },
                    synchronized_step: step.filter(|_| is_synchronized).cloned(),
                    unfinished_nodes: AtomicUsize::new(0),
                    changes_when_opened: OnceLock::new(),
                    opened: Notify::new(),
                };
                added.push((node, Arc::new(turn)));
            }
            added
                .last()
                .inspect(|(_, turn)| _ = turn.unfinished_nodes.fetch_add(1, Ordering::Relaxed));
            previous = step;
        }
        let mut state = lock(&self.state);
        state
            .unfinished
            .extend(added.iter().map(|(_, turn)| (turn.position.clone(), turn.clone())));
        let blocking = added.iter().filter(|(_, turn)| turn.rule == TurnRule::StartInTurn);
        state.blocking.extend(blocking.map(|(_, turn)| turn.position.clone()));
        state.by_first_node.extend(added);
        self.open_first(&state);
    }

    /// Returns the ticket of a node that is not a barrier. Must be called exactly once for each
    /// such node.
    pub(crate) fn ticket(self: &Arc<Turns>, node: NodeIndex) -> Option<Ticket> {
        let state = lock(&self.state);
        let index =
            state.by_first_node.partition_point(|(first, _)| *first <= node).checked_sub(1)?;
        let turn = state.by_first_node[index].1.clone();
        let rule = match turn.rule {
            TurnRule::Probe if !state.may_probe(&turn) => TurnRule::StartInTurn,
            rule => rule,
        };
        Some(Ticket { turns: self.clone(), turn, rule })
    }

    /// Describes the step for which a barrier node was added.
    pub(crate) fn turn_behind(&self, barrier: NodeIndex) -> NextTurn {
        let state = lock(&self.state);
        let index = state.by_first_node.partition_point(|(first, _)| *first <= barrier);
        state.describe(state.by_first_node.get(index).map(|(_, turn)| turn))
    }

    /// Lets the earliest unfinished step take effect, and wakes the hosts that wait for it.
    fn open_first(&self, state: &State) {
        if let Some((_, turn)) = state.unfinished.first_key_value()
            && turn.changes_when_opened.set(self.change_count.load(Ordering::SeqCst)).is_ok()
        {
            turn.opened.notify_waiters();
        }
    }
}

impl Ticket {
    pub(crate) fn rule(&self) -> TurnRule {
        self.rule
    }

    /// Describes the turn that follows this one.
    pub(crate) fn next_turn(&self) -> NextTurn {
        let state = lock(&self.turns.state);
        let later = (Bound::Excluded(&self.turn.position), Bound::Unbounded);
        state.describe(state.unfinished.range::<Position, _>(later).next().map(|(_, turn)| turn))
    }

    /// Returns true if every host has finished all earlier steps.
    pub(crate) fn is_open(&self) -> bool {
        self.turn.changes_when_opened.get().is_some()
    }

    /// Waits until every host has finished all earlier steps.
    pub(crate) async fn wait_until_open(&self) {
        // Created before the check, so that no notification is missed.
        let opened = self.turn.opened.notified();
        if !self.is_open() {
            opened.await;
        }
    }

    /// Returns a counter that increases whenever an earlier step changes something. It is final
    /// once the turn is open.
    pub(crate) fn earlier_change_count(&self) -> u64 {
        // Read first: if the turn is still closed afterwards, the value includes no change of this
        // step or a later one.
        let current = self.turns.change_count.load(Ordering::SeqCst);
        self.turn.changes_when_opened.get().copied().unwrap_or(current)
    }

    /// Invalidates what later steps have already read. Call it after the change has been made.
    pub(crate) fn record_change(&self) {
        self.turns.change_count.fetch_add(1, Ordering::SeqCst);
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        if self.turn.unfinished_nodes.fetch_sub(1, Ordering::SeqCst) == 1 {
            let mut state = lock(&self.turns.state);
            state.unfinished.remove(&self.turn.position);
            state.blocking.remove(&self.turn.position);
            self.turns.open_first(&state);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::graph::{Cached, StepKind};

    /// Adds one step for two hosts to the graph, and returns its nodes.
    fn add_step(dag: &mut Dag) -> [NodeIndex; 2] {
        let step = Arc::new(Step {
            id: 0,
            path: Arc::default(),
            kind: StepKind::Flush(None),
            context: Arc::default(),
            outer: Arc::default(),
            name: Cached::default(),
            plain: Cached::default(),
        });
        ["a", "b"].map(|host| {
            dag.add_node(Vertex::Run { step: step.clone(), host: host.into(), level: false })
        })
    }

    #[test]
    fn a_turn_opens_when_all_hosts_have_finished_the_earlier_steps() {
        let (turns, mut dag) = (Arc::new(Turns::default()), Dag::new());
        let nodes = [add_step(&mut dag), add_step(&mut dag), add_step(&mut dag)];
        turns.add(&dag, 0, None, |_| TurnRule::CommitInTurn);
        let [[a1, b1], second, [a3, _b3]] =
            nodes.map(|nodes| nodes.map(|node| turns.ticket(node).unwrap()));
        assert!(a1.is_open() && !second[0].is_open());
        // In a plan, a later step may end first.
        drop((second, a1));
        assert!(!a3.is_open());
        drop(b1);
        assert!(a3.is_open());
    }

    #[test]
    fn included_steps_come_before_the_next_step() {
        let (turns, mut dag) = (Arc::new(Turns::default()), Dag::new());
        let nodes = [add_step(&mut dag), add_step(&mut dag)];
        turns.add(&dag, 0, None, |_| TurnRule::CommitInTurn);
        let [include, next] = nodes.map(|nodes| nodes.map(|node| turns.ticket(node).unwrap()));
        let inner = add_step(&mut dag);
        turns.add(&dag, inner[0].index(), Some(&include[0]), |_| TurnRule::CommitInTurn);
        let inner = inner.map(|node| turns.ticket(node).unwrap());
        drop(include);
        assert!(inner[0].is_open() && !next[0].is_open());
        drop(inner);
        assert!(next[0].is_open());
    }

    #[test]
    fn no_probe_is_sent_behind_an_unfinished_step_that_may_change_anything() {
        let (turns, mut dag) = (Arc::new(Turns::default()), Dag::new());
        let nodes = [add_step(&mut dag), add_step(&mut dag), add_step(&mut dag)];
        let is_first = std::cell::Cell::new(true);
        turns.add(&dag, 0, None, |_| {
            if is_first.replace(false) { TurnRule::StartInTurn } else { TurnRule::Probe }
        });
        let ticket = |step: usize, host: usize| turns.ticket(nodes[step][host]).unwrap();
        let (command, second) = ([ticket(0, 0), ticket(0, 1)], ticket(1, 0));
        assert_eq!(ticket(2, 0).rule(), TurnRule::StartInTurn);
        assert!(matches!(second.next_turn(), NextTurn::Waits));
        drop(command);
        assert!(matches!(second.next_turn(), NextTurn::Probes));
        assert_eq!(ticket(2, 1).rule(), TurnRule::Probe);
    }

    #[test]
    fn only_changes_of_earlier_steps_count() {
        let (turns, mut dag) = (Arc::new(Turns::default()), Dag::new());
        let nodes = [add_step(&mut dag), add_step(&mut dag)];
        turns.add(&dag, 0, None, |_| TurnRule::CommitInTurn);
        let [first, [a, b]] = nodes.map(|nodes| nodes.map(|node| turns.ticket(node).unwrap()));
        first[0].record_change();
        assert_eq!(a.earlier_change_count(), 1);
        drop(first);
        b.record_change();
        assert_eq!(a.earlier_change_count(), 1);
    }
}
