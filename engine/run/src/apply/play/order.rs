//! Extends a play's graph at runtime, and decides where its hosts wait for each other.

use crate::apply::context::pipelining::turn_rule;
use crate::apply::run::Run;
use crate::apply::run::batch::Batch;
use crate::apply::run::host_order::{NextTurn, Ticket};
use crate::graph::dag::{Dag, Edge, Fragment, Hosts, OrderingRules, Strategy, Vertex};
use crate::graph::dependencies::ExternalReads;
use crate::graph::scheduler::GraphEdit;
use crate::graph::{Step, dag};
use crate::vars::HostScope;
use language::diagnostic::Diagnostic;
use language::locks::lock;
use std::sync::Arc;

/// Returns the extension of the graph that inserts these steps after the current node, before the
/// nodes that wait for it.
pub(crate) fn insert_steps(
    run: &Arc<Run>,
    batch: &Arc<Batch>,
    fragments: Vec<Fragment>,
    all_hosts: Hosts,
) -> GraphEdit<Vertex, Edge> {
    fragments.iter().for_each(|(steps, _)| lock(&batch.dependency_index).index_variables(steps));
    let (run, batch) = (run.clone(), batch.clone());
    Some(Box::new(move |dag, current_node| {
        let rules = synchronization_rules(&run, &batch);
        let successors = dag::successors(dag, current_node);
        // If only some hosts get new steps, the others wait for them, unless those steps affect no
        // other host. `once` is `run_once`; `meets` is a failure check across all hosts.
        let needs_barrier = |step: &Arc<Step>| {
            step.is_include()
                || dag::observes_other_hosts(step, &rules)
                || (rules.once)(step)
                || (rules.meets)(step)
        };
        let has_fewer_hosts = |(_, hosts): &Fragment| hosts.len() < all_hosts.len();
        let needs_gate = batch.strategy == Strategy::Linear
            && fragments.iter().any(|f| has_fewer_hosts(f) && f.0.iter().any(needs_barrier));
        let entry =
            if needs_gate { dag::add_barrier(dag, current_node, &all_hosts) } else { current_node };
        let tails = dag::append(dag, &fragments, Some(entry), &rules);
        dag::insert_before(dag, &successors, tails, needs_gate);
    }))
}

/// Wraps the graph edit of an include or flush so that, across all hosts, the new steps are ordered
/// directly after the step that holds the ticket `parent`.
pub(crate) fn with_turns(
    run: Arc<Run>,
    batch: Arc<Batch>,
    parent: Option<Ticket>,
    edit: GraphEdit<Vertex, Edge>,
) -> GraphEdit<Vertex, Edge> {
    let edit_graph = edit?;
    Some(Box::new(move |dag, current_node| {
        let first = dag.node_count();
        edit_graph(dag, current_node);
        add_turns(&run, &batch, dag, first, parent.as_ref());
    }))
}

/// Assigns turns to the nodes from index `first` onwards. A turn makes a step's effects wait until
/// all hosts have finished the earlier steps.
pub(crate) fn add_turns(
    run: &Run,
    batch: &Batch,
    dag: &Dag,
    first: usize,
    parent: Option<&Ticket>,
) {
    if let Some(turns) = &batch.turns {
        turns.add(dag, first, parent, |step| turn_rule(run, step));
    }
}

/// Returns true if the hosts need not wait at a synchronization point, because the next step only
/// sends probes and reads nothing that the unfinished steps may write.
pub(crate) fn may_pass(run: &Arc<Run>, batch: &Arc<Batch>, next: NextTurn) -> bool {
    if !run.mode.is_apply() || run.options.disables_optimizations {
        return false;
    }
    match next {
        NextTurn::Waits => false,
        NextTurn::Probes => true,
        NextTurn::ReadsShared(step) => {
            !may_write_controller_files(run, batch)
                && !dag::observes_other_hosts(&step, &synchronization_rules(run, batch))
        }
    }
}

/// Returns true if an unfinished step of the batch may write files on the controller.
pub(crate) fn may_write_controller_files(run: &Run, batch: &Batch) -> bool {
    batch.instance.batch.iter().any(|host| {
        run.queues.may_write_controller_files(host) && run.progress.exit_reason(host).is_none()
    })
}

/// Returns true if steps of a batch may act on the controller.
pub(crate) fn may_run_on_controller(run: &Run, batch: &Batch) -> bool {
    lock(&batch.dependency_index).here || run.options.connection.as_deref() == Some("local")
}

/// Returns the rules that decide where the hosts of a batch wait for each other.
pub(crate) fn synchronization_rules<'a>(
    run: &'a Arc<Run>,
    batch: &'a Arc<Batch>,
) -> OrderingRules<'a> {
    let runs_once = |step: &Step| {
        if step.applies_to_whole_play() {
            return true;
        }
        let Some(node) = step.context.innermost_keyword("run_once") else { return false };
        let scope = HostScope::of_run(&run.fleet)
            .in_play(batch.instance.clone())
            .in_context(step.context.clone());
        let is_enabled = run.is_known_true(node, &scope.template_scope());
        if is_enabled && batch.strategy == Strategy::Free {
            run.warn(
                Diagnostic::input(
                    "`run_once` has no effect if hosts run independently: each host runs this task",
                )
                .at(node.place()),
            );
            return false;
        }
        is_enabled
    };
    let external_reads =
        |step: &Step| match run.options.has_task_barriers || run.options.disables_optimizations {
            true => ExternalReads { others: !step.is_end(), files: false },
            false => lock(&batch.dependency_index).external_reads(step, &batch.instance),
        };
    let on_controller = may_run_on_controller(run, batch);
    let is_fatal = |step: &Step| {
        run.options.any_errors_fatal || step.context.innermost_keyword("any_errors_fatal").is_some()
    };
    let needs_barrier = move |step: &Step| {
        batch.max_fail_percentage.is_some() || batch.instance.batch.len() > 1 && is_fatal(step)
    };
    OrderingRules {
        strategy: batch.strategy,
        needs: Box::new(external_reads),
        here: on_controller,
        once: Box::new(runs_once),
        meets: Box::new(needs_barrier),
    }
}
