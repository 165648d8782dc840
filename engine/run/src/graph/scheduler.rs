//! Walks a graph in parallel. A node starts when all its predecessors have finished or released it.
//! The scheduler is independent of hosts and tasks.

mod chains;

pub(crate) use chains::walk_in_chains;
use futures::future::BoxFuture;
use futures::stream::{FuturesUnordered, StreamExt};
use petgraph::Direction;
use petgraph::stable_graph::{NodeIndex, StableDiGraph};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::task::JoinSet;

/// The result of a node: an optional modification of the graph after it. Added nodes must wait for
/// this node, directly or indirectly. Its existing successors may be made to wait for the new
/// nodes.
pub type GraphEdit<N, E> = Option<Box<dyn FnOnce(&mut StableDiGraph<N, E>, NodeIndex) + Send>>;

/// Lets a node's successors start while it is still running.
#[derive(Clone)]
pub struct ReleaseHandle {
    node: NodeIndex,
    release_sender: UnboundedSender<NodeIndex>,
}

impl ReleaseHandle {
    pub(crate) fn node(&self) -> NodeIndex {
        self.node
    }

    /// Lets the successors of this node start while it still runs. The node cannot change the graph
    /// after that.
    pub(crate) fn release_successors(&self) {
        // This fails only if the walk has ended, in which case nothing is waiting.
        let _ = self.release_sender.send(self.node);
    }
}

/// Runs every node once, with as many running concurrently as are ready. If `use_worker_threads` is true they
/// run on all cores. Otherwise they start in index order. Returns when all nodes have finished.
///
/// Plays that run on all cores use `walk_in_chains` instead. It is faster, but must own the graph
/// and share `run` between threads.
pub async fn walk<N, E, F>(dag: &mut StableDiGraph<N, E>, use_worker_threads: bool, mut run: F)
where
    N: Clone + 'static,
    E: 'static,
    F: FnMut(N, ReleaseHandle) -> BoxFuture<'static, GraphEdit<N, E>>,
{
    let (release_sender, mut release_receiver) = unbounded_channel();
    let mut running = if use_worker_threads {
        Running::Parallel(JoinSet::new())
    } else {
        Running::InOrder(FuturesUnordered::new())
    };
    let mut waiting = WalkState::default();
    let mut ready: Vec<NodeIndex> =
        dag.node_indices().filter(|node| waiting.count_predecessors(dag, *node)).collect();
    loop {
        for node in ready.drain(..) {
            let work = run(
                dag[node].clone(),
                ReleaseHandle { node, release_sender: release_sender.clone() },
            );
            running.push(async move { (node, work.await) });
        }
        let (node, edit) = tokio::select! {
            biased;
            Some(node) = release_receiver.recv() => (node, None),
            ended = running.next() => match ended {
                Some(ended) => ended,
                None => break,
            },
        };
        ready = waiting.release(dag, node, edit);
    }
}

/// The nodes that are running.
enum Running<T> {
    Parallel(JoinSet<T>),
    InOrder(FuturesUnordered<BoxFuture<'static, T>>),
}

impl<T: Send + 'static> Running<T> {
    fn push(&mut self, work: impl Future<Output = T> + Send + 'static) {
        match self {
            Running::Parallel(all) => drop(all.spawn(work)),
            Running::InOrder(all) => all.push(Box::pin(work)),
        }
    }

    /// Returns the result of the next node to finish, or `None` if none is left.
    async fn next(&mut self) -> Option<T> {
        match self {
            // Nodes are never aborted, so an error is a panic.
            Running::Parallel(all) => {
                Some(all.join_next().await?.unwrap_or_else(|join_error| {
                    std::panic::resume_unwind(join_error.into_panic())
                }))
            }
            Running::InOrder(all) => all.next().await,
        }
    }
}

/// The state of the walk.
#[derive(Default)]
struct WalkState {
    /// The number of predecessors that each node still waits for, by node index. 0 once the node
    /// has started.
    pending_predecessors: Vec<u32>,
    /// Whether each node has released its successors, by node index.
    released: Vec<bool>,
}

impl WalkState {
    /// Records that a node has finished or released its successors. Returns the nodes that can now
    /// start, in order.
    fn release<N, E>(
        &mut self,
        dag: &mut StableDiGraph<N, E>,
        node: NodeIndex,
        edit: GraphEdit<N, E>,
    ) -> Vec<NodeIndex> {
        if self.has_released(node) {
            return Vec::new();
        }
        if let Some(edit_graph) = edit {
            self.apply_edit(dag, node, edit_graph);
        }
        self.release_successors(dag, node)
    }

    /// Returns true if a node has finished or released its successors.
    fn has_released(&self, node: NodeIndex) -> bool {
        self.released.get(node.index()).copied().unwrap_or(false)
    }

    /// Counts and stores how many predecessors a node still waits for. Returns true if there are
    /// none.
    fn count_predecessors<N, E>(&mut self, dag: &StableDiGraph<N, E>, node: NodeIndex) -> bool {
        let count = dag
            .neighbors_directed(node, Direction::Incoming)
            .filter(|before| !self.has_released(*before))
            .count();
        if self.pending_predecessors.len() <= node.index() {
            self.pending_predecessors.resize(dag.node_count().max(node.index() + 1), 0);
        }
        self.pending_predecessors[node.index()] = u32::try_from(count).unwrap_or(u32::MAX);
        count == 0
    }

    /// Lets a node change the graph, and updates the counts.
    fn apply_edit<N, E>(
        &mut self,
        dag: &mut StableDiGraph<N, E>,
        node: NodeIndex,
        edit_graph: impl FnOnce(&mut StableDiGraph<N, E>, NodeIndex),
    ) {
        // Nodes are never removed, so new ones have higher indices.
        let first = dag.node_count();
        let mut affected: Vec<NodeIndex> = dag.neighbors(node).collect();
        edit_graph(dag, node);
        affected.extend((first..dag.node_count()).map(NodeIndex::new));
        for node in affected {
            self.count_predecessors(dag, node);
        }
    }

    /// Releases `node` and returns those of its successors that wait for nothing else, in order.
    fn release_successors<N, E>(
        &mut self,
        dag: &StableDiGraph<N, E>,
        node: NodeIndex,
    ) -> Vec<NodeIndex> {
        if self.released.len() <= node.index() {
            self.released.resize(dag.node_count(), false);
        }
        self.released[node.index()] = true;
        let mut ready = Vec::new();
        for successor in dag.neighbors(node) {
            // A node that has started waits for nothing.
            if let Some(count) =
                self.pending_predecessors.get_mut(successor.index()).filter(|count| **count > 0)
            {
                *count -= 1;
                if *count == 0 {
                    ready.push(successor);
                }
            }
        }
        ready.sort_unstable();
        ready
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::{Arc, Mutex};

    /// Returns the order in which nodes start (their name) and finish (their name in upper case).
    fn trace(
        dag: &mut StableDiGraph<&'static str, ()>,
        grow_at: &'static str,
        releasing_node: &'static str,
    ) -> Vec<String> {
        let seen = Arc::new(Mutex::new(Vec::new()));
        let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
        let log = seen.clone();
        runtime.block_on(walk(dag, true, move |name, continuation| {
            let log = log.clone();
            Box::pin(async move {
                let note = |text: String| log.lock().expect("not poisoned").push(text);
                note(name.to_string());
                if name == releasing_node {
                    continuation.release_successors();
                    for _ in 0..9 {
                        tokio::task::yield_now().await;
                    }
                }
                tokio::task::yield_now().await;
                note(name.to_uppercase());
                if name != grow_at {
                    return None;
                }
                let grow = |dag: &mut StableDiGraph<&'static str, ()>, at| {
                    let successors: Vec<NodeIndex> = dag.neighbors(at).collect();
                    let (x, y) = (dag.add_node("x"), dag.add_node("y"));
                    dag.add_edge(at, x, ());
                    dag.add_edge(x, y, ());
                    for successor in successors {
                        dag.add_edge(y, successor, ());
                    }
                };
                Some(Box::new(grow)
                    as Box<dyn FnOnce(&mut StableDiGraph<&'static str, ()>, NodeIndex) + Send>)
            })
        }));
        std::mem::take(&mut *seen.lock().expect("not poisoned"))
    }

    #[test]
    fn runs_each_node_once_in_order() {
        let mut dag = StableDiGraph::new();
        let [a, b, c, d] = ["a", "b", "c", "d"].map(|n| dag.add_node(n));
        for (from, to) in [(a, b), (a, c), (b, d), (c, d)] {
            dag.add_edge(from, to, ());
        }
        let mut seen = trace(&mut dag, "", "");
        // The two middle nodes wait only for the first.
        seen[2..4].sort_unstable();
        seen[4..6].sort_unstable();
        assert_eq!(seen, ["a", "A", "b", "c", "B", "C", "d", "D"]);
    }

    #[tokio::test]
    async fn nodes_begin_in_order_unless_they_are_spread() {
        let (mut dag, seen) = (StableDiGraph::<usize, ()>::new(), Arc::new(Mutex::new(Vec::new())));
        for number in 0..100 {
            dag.add_node(number);
        }
        let log = seen.clone();
        walk(&mut dag, false, move |number, _| {
            let log = log.clone();
            Box::pin(async move {
                log.lock().expect("not poisoned").push(number);
                tokio::task::yield_now().await;
                None
            })
        })
        .await;
        assert!(seen.lock().expect("not poisoned").iter().copied().eq(0..100));
    }

    #[test]
    fn added_nodes_run_before_dependent_nodes() {
        let mut dag = StableDiGraph::new();
        let [a, b, c] = ["a", "b", "c"].map(|n| dag.add_node(n));
        dag.add_edge(a, b, ());
        dag.add_edge(b, c, ());
        assert_eq!(trace(&mut dag, "b", ""), ["a", "A", "b", "B", "x", "X", "y", "Y", "c", "C"]);
    }

    #[test]
    fn yielding_node_is_not_waited_for() {
        let mut dag = StableDiGraph::new();
        let [a, b] = ["a", "b"].map(|n| dag.add_node(n));
        dag.add_edge(a, b, ());
        assert_eq!(trace(&mut dag, "", "a"), ["a", "b", "B", "A"]);
    }
}
