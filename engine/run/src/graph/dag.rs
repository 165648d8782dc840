//! Builds a play's graph: a node for each step and host, and an edge for each ordering constraint.

use super::dependencies::ExternalReads;
use super::{Step, StepKind};
use contract::module::Effects;
use petgraph::stable_graph::{NodeIndex, StableDiGraph};
use petgraph::visit::EdgeRef;
use playbook::controller_actions::{self, Trait};
use protocol::hash_map::IndexMap;
use std::collections::BTreeSet;
use std::sync::Arc;

/// A play's graph. The target of an edge waits for its source.
pub type Dag = StableDiGraph<Vertex, Edge>;

/// Hosts that run the same steps.
pub type Hosts = Arc<[Arc<str>]>;

/// A node in a play's graph.
#[derive(Debug, Clone)]
pub enum Vertex {
    /// A step on one host. The host's later steps may start before it finishes, but finish after
    /// it.
    Run {
        /// The step.
        step: Arc<Step>,
        /// The host.
        host: Arc<str>,
        /// True if all hosts have reached this point, and wait until this step has read their
        /// variables.
        level: bool,
    },
    /// A step that one host runs on behalf of all these hosts (`run_once`).
    Once {
        /// The step.
        step: Arc<Step>,
        /// The hosts. The first one still in the play runs the step.
        hosts: Hosts,
    },
    /// An include or handler flush. More nodes are added here once all these hosts have reached it.
    Expand {
        /// The include or flush.
        step: Arc<Step>,
        /// The hosts that it applies to.
        hosts: Hosts,
    },
    /// Hosts wait here until all of them have finished the preceding steps.
    Barrier {
        /// The hosts that wait.
        hosts: Hosts,
    },
    /// Hosts continue together from here, so that no host changes what another host's earlier step
    /// is still reading.
    Gate,
    /// Hosts wait for each other here, because a failure of the step may end the play for all of
    /// them.
    Rendezvous {
        /// The preceding step.
        step: Arc<Step>,
        /// The hosts that wait.
        hosts: Hosts,
    },
}

/// Why one node waits for another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Edge {
    /// Both nodes belong to the same host.
    Order,
    /// The hosts wait for each other.
    Barrier,
}

/// How the hosts of a play wait for each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Strategy {
    /// A task that can observe other hosts starts only when all of them have finished the preceding
    /// tasks.
    Linear,
    /// Hosts do not wait for each other.
    Free,
}

/// The rules for where hosts wait for each other.
pub struct OrderingRules<'a> {
    /// The play's strategy.
    pub strategy: Strategy,
    /// Returns what a step reads other than its own host.
    pub needs: Box<dyn Fn(&Step) -> ExternalReads + 'a>,
    /// True if some hosts are the controller, so that their file changes are visible on it.
    pub here: bool,
    /// Returns true if one host runs a step for all.
    pub once: Box<dyn Fn(&Step) -> bool + 'a>,
    /// Returns true if hosts synchronize after a step, because its failure may end the play for
    /// other hosts.
    pub meets: Box<dyn Fn(&Step) -> bool + 'a>,
}

/// Each host's current last node. The next node added for that host waits for it.
pub type Tails = IndexMap<Arc<str>, NodeIndex>;

/// Steps and the hosts that run them together.
pub type Fragment = (Vec<Arc<Step>>, Hosts);

/// Adds steps for hosts, after `entry_node` if it is given. Returns the last node of each host.
pub fn append(
    dag: &mut Dag,
    fragments: &[Fragment],
    entry_node: Option<NodeIndex>,
    rules: &OrderingRules<'_>,
) -> Tails {
    let mut tails = Tails::default();
    for (steps, hosts) in fragments {
        if let Some(entry) = entry_node {
            for host in hosts.iter() {
                tails.entry(host.clone()).or_insert(entry);
            }
        }
        // Earlier steps may have changed files on the controller.
        let mut builder = GraphBuilder {
            dag,
            hosts,
            tails: &mut tails,
            rules,
            last_step_reads_other_hosts: false,
            controller_files_dirty: entry_node.is_some(),
        };
        steps.iter().for_each(|step| builder.add(step));
    }
    tails
}

/// Makes the nodes `after` wait for the newly added nodes `tails`. Each waits for its own host's
/// tail or, if `waits_for_all_hosts` is true, for the tails of all hosts.
pub(crate) fn insert_before(
    dag: &mut Dag,
    after: &[(NodeIndex, Edge)],
    mut tails: Tails,
    waits_for_all_hosts: bool,
) {
    if waits_for_all_hosts && after.len() > 1 {
        let gate = dag.add_node(Vertex::Gate);
        add_barrier_edges(dag, tails.values().copied(), gate);
        tails.values_mut().for_each(|end| *end = gate);
    }
    for (after, edge) in after {
        match &dag[*after] {
            Vertex::Run { host, .. } if !waits_for_all_hosts => {
                if let Some(host_tail) = tails.get(host) {
                    dag.add_edge(*host_tail, *after, *edge);
                }
            }
            _ => add_barrier_edges(dag, tails.values().copied(), *after),
        }
    }
}

/// The nodes that wait for a node.
pub fn successors(dag: &Dag, node: NodeIndex) -> Vec<(NodeIndex, Edge)> {
    dag.edges(node).map(|edge| (edge.target(), *edge.weight())).collect()
}

/// Adds a barrier for these hosts after a node.
pub(crate) fn add_barrier(dag: &mut Dag, after: NodeIndex, hosts: &Hosts) -> NodeIndex {
    let node = dag.add_node(Vertex::Barrier { hosts: hosts.clone() });
    dag.add_edge(after, node, Edge::Barrier);
    node
}

/// Makes a node wait for others, without duplicate edges.
fn add_barrier_edges(dag: &mut Dag, before: impl Iterator<Item = NodeIndex>, node: NodeIndex) {
    let before: BTreeSet<NodeIndex> = before.collect();
    for before in before {
        dag.add_edge(before, node, Edge::Barrier);
    }
}

/// The builder state while steps are added for a set of hosts.
struct GraphBuilder<'a> {
    dag: &'a mut Dag,
    hosts: &'a Hosts,
    tails: &'a mut Tails,
    rules: &'a OrderingRules<'a>,
    /// True if the last step reads other hosts, which must not continue until every host has
    /// started it.
    last_step_reads_other_hosts: bool,
    /// True if steps since the last barrier may have changed files on the controller.
    controller_files_dirty: bool,
}

impl GraphBuilder<'_> {
    /// Adds the nodes of one step for these hosts, with the barriers that it needs. An include or
    /// handler flush gets an `Expand` node, at which it is expanded during the run. If the step's
    /// failure may end the play for all hosts, they wait for each other at a `Rendezvous` node after it.
    fn add(&mut self, step: &Arc<Step>) {
        let linear = self.rules.strategy == Strategy::Linear;
        let all_hosts = || self.hosts.clone();
        match step.kind {
            StepKind::Flush(_) => self.add_expansion_node(step),
            StepKind::Task(_) | StepKind::Handler(..) if (self.rules.once)(step) => {
                self.add_join_node(Vertex::Once { step: step.clone(), hosts: all_hosts() });
                if step.is_include() {
                    self.add_join_node(Vertex::Expand { step: step.clone(), hosts: all_hosts() });
                }
            }
            _ => {
                let is_synchronized =
                    !linear || self.hosts.len() == 1 || self.synchronize_before(step);
                for host in self.hosts.iter() {
                    let node = self.dag.add_node(Vertex::Run {
                        step: step.clone(),
                        host: host.clone(),
                        level: is_synchronized,
                    });
                    if let Some(before) = self.tails.insert(host.clone(), node) {
                        self.dag.add_edge(before, node, Edge::Order);
                    }
                }
                if step.is_include() {
                    self.add_expansion_node(step);
                }
            }
        }
        if linear && step.task().is_some() && (self.rules.meets)(step) {
            self.add_join_node(Vertex::Rendezvous {
                step: step.clone(),
                hosts: self.hosts.clone(),
            });
        }
    }

    /// Adds a barrier if the step needs one, and returns true if the step may observe other hosts.
    fn synchronize_before(&mut self, step: &Step) -> bool {
        let (needs, affects_other_hosts) = ((self.rules.needs)(step), reaches_other_hosts(step));
        let reads_other_hosts =
            affects_other_hosts || needs.others || needs.files && self.controller_files_dirty;
        let last_step_reads_other_hosts =
            std::mem::replace(&mut self.last_step_reads_other_hosts, reads_other_hosts);
        // `here` means that a host may be the controller, so any step may change its files.
        self.controller_files_dirty = self.controller_files_dirty && !reads_other_hosts
            || affects_other_hosts
            || step.is_include()
            || self.rules.here;
        if !reads_other_hosts && !last_step_reads_other_hosts {
            return false;
        }
        let predecessors: BTreeSet<NodeIndex> =
            self.hosts.iter().filter_map(|host| self.tails.get(host).copied()).collect();
        // Hosts that come from one of these nodes have already synchronized.
        let is_sync_point = |node: &NodeIndex| {
            matches!(
                self.dag[*node],
                Vertex::Barrier { .. } | Vertex::Once { .. } | Vertex::Rendezvous { .. }
            )
        };
        if reads_other_hosts && !(predecessors.len() <= 1 && predecessors.iter().all(is_sync_point))
        {
            self.add_join_node(Vertex::Barrier { hosts: self.hosts.clone() });
        } else if last_step_reads_other_hosts && predecessors.len() > 1 {
            self.add_join_node(Vertex::Gate);
        }
        reads_other_hosts
    }

    /// Adds the node at which an include or a flush of handlers is expanded: one for all hosts
    /// under the linear strategy, else one per host.
    fn add_expansion_node(&mut self, step: &Arc<Step>) {
        if self.rules.strategy == Strategy::Linear {
            return self
                .add_join_node(Vertex::Expand { step: step.clone(), hosts: self.hosts.clone() });
        }
        for host in self.hosts.iter() {
            let node = self
                .dag
                .add_node(Vertex::Expand { step: step.clone(), hosts: [host.clone()].into() });
            if let Some(before) = self.tails.insert(host.clone(), node) {
                self.dag.add_edge(before, node, Edge::Order);
            }
        }
    }

    /// Adds one node that waits for the last node of every host and becomes the last node of each.
    fn add_join_node(&mut self, vertex: Vertex) {
        let node = self.dag.add_node(vertex);
        add_barrier_edges(
            self.dag,
            self.hosts.iter().filter_map(|host| self.tails.get(host).copied()),
            node,
        );
        self.tails.extend(self.hosts.iter().map(|host| (host.clone(), node)));
    }
}

/// Returns true if a step can observe other hosts, because of its module or its arguments.
pub(crate) fn observes_other_hosts(step: &Step, rules: &OrderingRules<'_>) -> bool {
    reaches_other_hosts(step) || (rules.needs)(step).others
}

/// Returns true if the step runs on a machine other than its host.
fn is_delegated(step: &Step) -> bool {
    step.context.innermost_keyword("delegate_to").is_some()
        || step.task().is_some_and(|task| task.action.local)
}

/// Returns true if a step may observe or change more than its own host.
pub(crate) fn reaches_other_hosts(step: &Step) -> bool {
    if step.is_end() {
        return false;
    }
    is_delegated(step)
        || match step.module() {
            name if controller_actions::has_trait(name, Trait::ObservesOwnHostOnly) => false,
            name => {
                modules::registry::find(name).is_none_or(|module| module.effects == Effects::World)
            }
        }
}
