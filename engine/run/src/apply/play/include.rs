//! Expands includes: once all hosts have evaluated an include, its steps are added to the graph.

use super::order::{insert_steps, may_write_controller_files};
use crate::apply::run::Run;
use crate::apply::run::batch::Batch;
use crate::apply::run::batch::includes::{IncludeRequest, IncludeRequests, expand_include};
use crate::apply::run::host_order::Ticket;
use crate::graph::Step;
use crate::graph::dag::{Edge, Fragment, Hosts, Vertex};
use crate::graph::scheduler::GraphEdit;
use language::diagnostic::Diagnostic;
use language::locks::lock;
use std::sync::Arc;

/// A request, and the hosts that have made it.
type Group = (IncludeRequest, Vec<Arc<str>>);

/// Adds the steps that the hosts requested. Hosts with the same include run it together.
pub(crate) fn expand_includes(
    run: &Arc<Run>,
    batch: &Arc<Batch>,
    step: &Arc<Step>,
    hosts: &Hosts,
) -> GraphEdit<Vertex, Edge> {
    let requests = batch.take_include_requests(step.id, hosts);
    let groups = group_requests(run, batch, step, hosts, requests);
    add_groups(run, batch, step, hosts, &groups).unwrap_or_else(|problems| {
        problems.into_iter().for_each(|problem| run.stop_with_error(problem));
        None
    })
}

/// Like `expand_includes`, but before the include's turn. Returns `None` if it has to wait.
///
/// Steps cannot be removed from the graph again, so the unfinished steps must be unable to change
/// what is included, other than by removing hosts from the play.
pub(crate) fn expand_before_turn(
    run: &Arc<Run>,
    batch: &Arc<Batch>,
    step: &Arc<Step>,
    hosts: &Hosts,
    ticket: &Ticket,
) -> GraphEdit<Vertex, Edge> {
    let requests = lock(&batch.include_requests).get(&step.id).cloned().unwrap_or_default();
    let settled = lock(&batch.settled_includes).remove(&step.id)?;
    if step.context.handler
        || batch.continues_after_failure(&step.context)
        || may_write_controller_files(run, batch)
    {
        return None;
    }
    // Read after the check above, so that it includes any step that has finished before.
    let change_count = ticket.earlier_change_count();
    let is_settled = |host: &Arc<str>| {
        settled.get(host) == Some(&change_count) || run.progress.exit_reason(host).is_some()
    };
    if !hosts.iter().all(is_settled) {
        return None;
    }
    let groups = group_requests(run, batch, step, hosts, requests);
    // The order of different groups depends on which hosts are left in the include's turn.
    if groups.windows(2).any(|pair| pair[0].1 != pair[1].1) {
        return None;
    }
    // Problems are reported in the include's turn.
    let edit = add_groups(run, batch, step, hosts, &groups).ok()?;
    tracing::debug!(step = %step.path, "expanded an include before its turn");
    batch.take_include_requests(step.id, hosts);
    edit
}

/// Groups the requests of the hosts that are still running, in the order in which they run.
fn group_requests(
    run: &Run,
    batch: &Batch,
    step: &Step,
    hosts: &Hosts,
    mut requests: IncludeRequests,
) -> Vec<Group> {
    requests.retain(|host, _| {
        run.progress.is_active_in(host, &step.context.sections)
            || step.context.handler && batch.runs_forced_handlers(run, host)
    });
    let mut groups: Vec<Group> = Vec::new();
    let item_count =
        requests.values().flatten().map(|request| request.item_index + 1).max().unwrap_or(0);
    // Item by item, so that each host keeps its order, and hosts with the same item stay together.
    for number in 0..item_count {
        let first_group = groups.len();
        for host in hosts.iter() {
            let Some(request) = requests.get(host).and_then(|host_requests| {
                host_requests.iter().find(|request| request.item_index == number)
            }) else {
                continue;
            };
            match groups[first_group..]
                .iter_mut()
                .find(|(other, _)| is_same_include(other, request))
            {
                Some((_, members)) => members.push(host.clone()),
                None => groups.push((request.clone(), vec![host.clone()])),
            }
        }
    }
    groups
}

/// Compiles the steps of each group, and returns the edit that adds them to the graph.
fn add_groups(
    run: &Arc<Run>,
    batch: &Arc<Batch>,
    step: &Arc<Step>,
    hosts: &Hosts,
    groups: &[Group],
) -> Result<GraphEdit<Vertex, Edge>, Vec<Diagnostic>> {
    let mut fragments: Vec<Fragment> = Vec::new();
    for (request, members) in groups {
        let expansion = expand_include(run, batch, step, request).map_err(|error| vec![*error])?;
        if !expansion.problems.is_empty() {
            return Err(expansion.problems);
        }
        fragments.push((expansion.steps, members.as_slice().into()));
    }
    run.fleet.run_new_vars_plugins();
    for ((request, members), (steps, _)) in groups.iter().zip(&fragments) {
        lock(&batch.outline).add_included(step, request.item_index, steps, members);
    }
    if !run.mode.is_apply() {
        run.package_tasks.add_included(
            &batch.instance,
            fragments.iter().map(|(steps, hosts)| (&steps[..], &hosts[..])),
        );
    }
    // Hosts that have left the play take no part in synchronization.
    let active_hosts =
        hosts.iter().filter(|host| run.progress.exit_reason(host).is_none()).cloned().collect();
    Ok(insert_steps(run, batch, fragments, active_hosts))
}

/// Returns true if two requests include the same file or role with the same local variables.
fn is_same_include(a: &IncludeRequest, b: &IncludeRequest) -> bool {
    a.key == b.key && a.context.locals == b.context.locals
}
