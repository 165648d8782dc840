//! Walks a graph on all cores, keeping each chain of nodes in one runtime task.
//!
//! A host's steps form such a chain. In a single task they are prepared back to back, while their
//! data is still in the CPU caches, and their requests are sent in one write. As separate tasks
//! they would be interleaved with the steps of all other hosts.

use super::{GraphEdit, ReleaseHandle, WalkState};
use futures::future::BoxFuture;
use futures::stream::{FuturesUnordered, StreamExt};
use language::locks::lock;
use petgraph::stable_graph::{NodeIndex, StableDiGraph};
use std::future::poll_fn;
use std::sync::{Arc, Mutex};
use std::task::Poll;
use std::time::{Duration, Instant};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::task::JoinSet;

/// After running this long without waiting, a chain yields its thread to other hosts, incoming
/// responses and Ctrl-C handling.
const TIME_SLICE: Duration = Duration::from_millis(2);

/// The state shared by the chains of a walk.
struct Walk<N, E, F> {
    graph: Mutex<(StableDiGraph<N, E>, WalkState)>,
    run: F,
    /// Receives nodes that become ready together. Each starts a new chain.
    branches: UnboundedSender<Vec<NodeIndex>>,
}

/// Runs every node once, with as many running concurrently as are ready. Returns when all nodes
/// have finished.
pub(crate) async fn walk_in_chains<N, E, F>(dag: StableDiGraph<N, E>, run: F)
where
    N: Clone + Send + 'static,
    E: Send + 'static,
    F: Fn(N, ReleaseHandle) -> BoxFuture<'static, GraphEdit<N, E>> + Send + Sync + 'static,
{
    let mut waiting = WalkState::default();
    let mut ready: Vec<NodeIndex> =
        dag.node_indices().filter(|node| waiting.count_predecessors(&dag, *node)).collect();
    let (branches, mut branch_receiver) = unbounded_channel();
    let walk = Arc::new(Walk { graph: Mutex::new((dag, waiting)), run, branches });
    let mut chains = JoinSet::new();
    loop {
        for first in ready.drain(..) {
            chains.spawn(walk.clone().run_chain(first));
        }
        tokio::select! {
            biased;
            Some(nodes) = branch_receiver.recv() => ready = nodes,
            ended = chains.join_next() => match ended {
                Some(Ok(())) => {}
                // Chains are never aborted, so an error is a panic.
                Some(Err(join_error)) => std::panic::resume_unwind(join_error.into_panic()),
                // `recv` may be pending although nodes are queued, once this task has used up its
                // cooperative budget.
                None => match branch_receiver.try_recv() {
                    Ok(nodes) => ready = nodes,
                    Err(_) => return,
                },
            },
        }
    }
}

impl<N: Clone, E, F> Walk<N, E, F>
where
    F: Fn(N, ReleaseHandle) -> BoxFuture<'static, GraphEdit<N, E>>,
{
    /// Runs a node and its successors, for as long as they become ready one at a time.
    async fn run_chain(self: Arc<Self>, first: NodeIndex) {
        let (release_sender, mut release_receiver) = unbounded_channel();
        let mut running = FuturesUnordered::new();
        let mut next = Some((first, lock(&self.graph).0[first].clone()));
        poll_fn(|context| {
            let started_at = Instant::now();
            while started_at.elapsed() < TIME_SLICE {
                if let Some((node, weight)) = next.take() {
                    let work = (self.run)(
                        weight,
                        ReleaseHandle { node, release_sender: release_sender.clone() },
                    );
                    running.push(async move { (node, work.await) });
                }
                // A node releases its successors while it is polled here, so this task needs no
                // separate wake-up for that.
                next = match release_receiver.try_recv() {
                    Ok(node) => self.release(node, None),
                    Err(_) => match running.poll_next_unpin(context) {
                        Poll::Ready(Some((node, edit))) => self.release(node, edit),
                        Poll::Ready(None) => return Poll::Ready(()),
                        Poll::Pending if release_receiver.is_empty() => return Poll::Pending,
                        Poll::Pending => None,
                    },
                };
            }
            context.waker().wake_by_ref();
            Poll::Pending
        })
        .await;
    }

    /// Releases a node's successors. Returns the one that continues the chain, unless several are
    /// ready.
    fn release(&self, node: NodeIndex, edit: GraphEdit<N, E>) -> Option<(NodeIndex, N)> {
        let (dag, waiting) = &mut *lock(&self.graph);
        let ready = waiting.release(dag, node, edit);
        match ready[..] {
            [] => None,
            [only] => Some((only, dag[only].clone())),
            _ => {
                // This fails only if the walk was abandoned.
                let _ = self.branches.send(ready);
                None
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;
    use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

    type Graph = StableDiGraph<usize, ()>;

    /// Builds a graph whose node weights are their indices.
    fn graph(nodes: usize, edges: impl IntoIterator<Item = (usize, usize)>) -> Graph {
        let mut dag = Graph::new();
        let nodes: Vec<NodeIndex> = (0..nodes).map(|number| dag.add_node(number)).collect();
        dag.extend_with_edges(edges.into_iter().map(|(from, to)| (nodes[from], nodes[to])));
        dag
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 4)]
    async fn each_node_runs_once_after_those_that_it_waits_for() {
        const NODES: usize = 3000;
        // Chains that branch and join throughout. A third of the nodes release their successors
        // early.
        let before = |node: usize| {
            [
                node.checked_sub(7),
                node.checked_sub(1 + node % 31).filter(|_| node.is_multiple_of(5)),
            ]
        };
        let edges = (0..NODES)
            .flat_map(|node| before(node).into_iter().flatten().map(move |other| (other, node)));
        let released: Arc<Vec<AtomicUsize>> =
            Arc::new((0..NODES).map(|_| AtomicUsize::new(0)).collect());
        let (counts, ended) = (released.clone(), Arc::new(AtomicUsize::new(0)));
        let ends = ended.clone();
        walk_in_chains(graph(NODES, edges), move |node, continuation| {
            let (counts, ends) = (counts.clone(), ends.clone());
            Box::pin(async move {
                assert!(
                    before(node)
                        .into_iter()
                        .flatten()
                        .all(|other| counts[other].load(Ordering::SeqCst) == 1),
                    "{node}"
                );
                tokio::task::yield_now().await;
                counts[node].fetch_add(1, Ordering::SeqCst);
                if node.is_multiple_of(3) {
                    continuation.release_successors();
                    tokio::task::yield_now().await;
                }
                ends.fetch_add(1, Ordering::SeqCst);
                None
            })
        })
        .await;
        assert!(released.iter().all(|count| count.load(Ordering::SeqCst) == 1));
        assert_eq!(ended.load(Ordering::SeqCst), NODES);
    }

    #[tokio::test]
    async fn a_chain_stays_in_its_task_while_it_overlaps_and_grows() {
        let (seen, last_began) =
            (Arc::new(Mutex::new(Vec::new())), Arc::new(tokio::sync::Notify::new()));
        let log = seen.clone();
        walk_in_chains(graph(5, [(0, 1), (1, 2), (2, 3), (2, 4)]), move |node, continuation| {
            let (log, last_began) = (log.clone(), last_began.clone());
            Box::pin(async move {
                lock(&log).push((node, tokio::task::id()));
                let grow = |dag: &mut Graph, at| {
                    let new = dag.add_node(9);
                    dag.extend_with_edges([(at, new), (new, NodeIndex::new(2))]);
                };
                match node {
                    0 => {
                        continuation.release_successors();
                        last_began.notified().await;
                    }
                    1 => return Some(Box::new(grow) as Box<_>),
                    4 => last_began.notify_one(),
                    _ => {}
                }
                None
            })
        })
        .await;
        let (nodes, mut tasks): (Vec<_>, Vec<_>) = lock(&seen).iter().copied().unzip();
        assert_eq!(nodes, [0, 1, 9, 2, 3, 4]);
        tasks.dedup();
        assert_eq!(tasks.len(), 3, "the chain, and its two branches");
    }

    #[tokio::test]
    async fn a_chain_that_never_waits_lets_others_run() {
        let other_ran = Arc::new(AtomicBool::new(false));
        walk_in_chains(graph(4, [(0, 1), (1, 2)]), move |node, _| {
            match node {
                0 => std::thread::sleep(TIME_SLICE),
                2 => assert!(other_ran.load(Ordering::SeqCst)),
                3 => other_ran.store(true, Ordering::SeqCst),
                _ => {}
            }
            async { None }.boxed()
        })
        .await;
    }

    #[tokio::test]
    #[should_panic(expected = "at the seams")]
    async fn a_panic_reaches_the_caller() {
        walk_in_chains(graph(1, []), |_, _| async { panic!("at the seams") }.boxed()).await;
    }
}
