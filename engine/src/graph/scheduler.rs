//! Walks a graph in parallel: a node starts when all nodes that it waits for are over or have let it continue. This knows nothing of hosts
//! or tasks.

mod chains;

pub(crate) use chains::walk_in_chains;
use futures::future::BoxFuture;
use futures::stream::{FuturesUnordered, StreamExt};
use petgraph::Direction;
use petgraph::stable_graph::{NodeIndex, StableDiGraph};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::task::JoinSet;

// The earlier name of this type, for programs that use it.
pub use self::Continuation as Way;

/// The result of a node: a change of the graph after it, or nothing. Nodes that it adds must wait for this one, directly or not. Nodes that
/// wait for this one may be made to wait for the new ones.
pub type Growth<N, E> = Option<Box<dyn FnOnce(&mut StableDiGraph<N, E>, NodeIndex) + Send>>;

/// Lets the nodes after a node start while it still runs.
#[derive(Clone)]
pub struct Continuation {
    node: NodeIndex,
    free: UnboundedSender<NodeIndex>,
}

impl Continuation {
    pub(crate) fn node(&self) -> NodeIndex {
        self.node
    }

    /// Lets the successors of this node start while it still runs. The node cannot change the graph after that.
    pub fn make(&self) {
        // This fails when the walk is over, and then nothing waits.
        let _ = self.free.send(self.node);
    }
}

/// Runs every node once, and as many at a time as are ready. With `spread` they run on all cores, or else they start in the order of their
/// numbers. Returns when all nodes are over.
///
/// Plays on all cores go by `walk_in_chains` instead, which is faster, but has to own the graph and to share `run` among threads.
pub async fn walk<N, E, F>(dag: &mut StableDiGraph<N, E>, spread: bool, mut run: F)
where
    N: Clone + 'static,
    E: 'static,
    F: FnMut(N, Continuation) -> BoxFuture<'static, Growth<N, E>>,
{
    let (free, mut freed) = unbounded_channel();
    let mut running = if spread { Running::Spread(JoinSet::new()) } else { Running::InOrder(FuturesUnordered::new()) };
    let mut waiting = Waiting::default();
    let mut ready: Vec<NodeIndex> = dag.node_indices().filter(|node| waiting.look_at(dag, *node)).collect();
    loop {
        for node in ready.drain(..) {
            let work = run(dag[node].clone(), Continuation { node, free: free.clone() });
            running.push(async move { (node, work.await) });
        }
        let (node, growth) = tokio::select! {
            biased;
            Some(node) = freed.recv() => (node, None),
            ended = running.next() => match ended {
                Some(ended) => ended,
                None => break,
            },
        };
        ready = waiting.release(dag, node, growth);
    }
}

/// The nodes that are running.
enum Running<T> {
    Spread(JoinSet<T>),
    InOrder(FuturesUnordered<BoxFuture<'static, T>>),
}

impl<T: Send + 'static> Running<T> {
    fn push(&mut self, work: impl Future<Output = T> + Send + 'static) {
        match self {
            Running::Spread(all) => drop(all.spawn(work)),
            Running::InOrder(all) => all.push(Box::pin(work)),
        }
    }

    /// The result of the next node that ends, or `None` if none is left.
    async fn next(&mut self) -> Option<T> {
        match self {
            // Nodes are never aborted, so an error is a panic.
            Running::Spread(all) => Some(all.join_next().await?.unwrap_or_else(|broken| std::panic::resume_unwind(broken.into_panic()))),
            Running::InOrder(all) => all.next().await,
        }
    }
}

/// The state of the walk.
#[derive(Default)]
struct Waiting {
    /// How many nodes each node waits for, by its number; 0 once it has started.
    counts: Vec<u32>,
    /// The nodes that others no longer wait for, by their numbers.
    free: Vec<bool>,
}

impl Waiting {
    /// Takes note that a node has ended or lets its successors start, and returns the nodes that start now, in order.
    fn release<N, E>(&mut self, dag: &mut StableDiGraph<N, E>, node: NodeIndex, growth: Growth<N, E>) -> Vec<NodeIndex> {
        if self.made_way(node) {
            return Vec::new();
        }
        if let Some(grow) = growth {
            self.grow(dag, node, grow);
        }
        self.after(dag, node)
    }

    /// Returns true if a node has ended or has let its successors start.
    fn made_way(&self, node: NodeIndex) -> bool {
        self.free.get(node.index()).copied().unwrap_or(false)
    }

    /// Counts and stores how many predecessors a node still waits for. Returns true if there are none.
    fn look_at<N, E>(&mut self, dag: &StableDiGraph<N, E>, node: NodeIndex) -> bool {
        let count = dag.neighbors_directed(node, Direction::Incoming).filter(|before| !self.made_way(*before)).count();
        if self.counts.len() <= node.index() {
            self.counts.resize(dag.node_count().max(node.index() + 1), 0);
        }
        self.counts[node.index()] = u32::try_from(count).unwrap_or(u32::MAX);
        count == 0
    }

    /// Lets a node change the graph, and updates the counts.
    fn grow<N, E>(&mut self, dag: &mut StableDiGraph<N, E>, node: NodeIndex, grow: impl FnOnce(&mut StableDiGraph<N, E>, NodeIndex)) {
        // Nodes are never removed, so new ones have higher numbers.
        let first = dag.node_count();
        let mut touched: Vec<NodeIndex> = dag.neighbors(node).collect();
        grow(dag, node);
        touched.extend((first..dag.node_count()).map(NodeIndex::new));
        for node in touched {
            self.look_at(dag, node);
        }
    }

    /// Releases `node` and returns those of its successors that wait for nothing else, in order.
    fn after<N, E>(&mut self, dag: &StableDiGraph<N, E>, node: NodeIndex) -> Vec<NodeIndex> {
        if self.free.len() <= node.index() {
            self.free.resize(dag.node_count(), false);
        }
        self.free[node.index()] = true;
        let mut ready = Vec::new();
        for after in dag.neighbors(node) {
            // A node that has started waits for nothing.
            if let Some(count) = self.counts.get_mut(after.index()).filter(|count| **count > 0) {
                *count -= 1;
                if *count == 0 {
                    ready.push(after);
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

    /// In which order nodes begin (their name) and end (the same in capitals).
    fn trace(dag: &mut StableDiGraph<&'static str, ()>, grow_at: &'static str, makes_way: &'static str) -> Vec<String> {
        let seen = Arc::new(Mutex::new(Vec::new()));
        let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
        let log = seen.clone();
        runtime.block_on(walk(dag, true, move |name, way| {
            let log = log.clone();
            Box::pin(async move {
                let note = |text: String| log.lock().expect("not poisoned").push(text);
                note(name.to_string());
                if name == makes_way {
                    way.make();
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
                    let after: Vec<NodeIndex> = dag.neighbors(at).collect();
                    let (x, y) = (dag.add_node("x"), dag.add_node("y"));
                    dag.add_edge(at, x, ());
                    dag.add_edge(x, y, ());
                    for after in after {
                        dag.add_edge(y, after, ());
                    }
                };
                Some(Box::new(grow) as Box<dyn FnOnce(&mut StableDiGraph<&'static str, ()>, NodeIndex) + Send>)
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
        // The two in the middle wait only for the first.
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
    fn what_grows_stands_between_a_node_and_what_waits_for_it() {
        let mut dag = StableDiGraph::new();
        let [a, b, c] = ["a", "b", "c"].map(|n| dag.add_node(n));
        dag.add_edge(a, b, ());
        dag.add_edge(b, c, ());
        assert_eq!(trace(&mut dag, "b", ""), ["a", "A", "b", "B", "x", "X", "y", "Y", "c", "C"]);
    }

    #[test]
    fn a_node_that_makes_way_is_not_waited_for() {
        let mut dag = StableDiGraph::new();
        let [a, b] = ["a", "b"].map(|n| dag.add_node(n));
        dag.add_edge(a, b, ());
        assert_eq!(trace(&mut dag, "", "a"), ["a", "b", "B", "A"]);
    }
}
