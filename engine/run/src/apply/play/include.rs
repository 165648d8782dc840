//! Expands includes: once all hosts have evaluated an include, its steps are added to the graph.

use super::order::insert_steps;
use crate::apply::run::Run;
use crate::apply::run::batch::Batch;
use crate::apply::run::batch::includes::{IncludeRequest, expand_include};
use crate::graph::Step;
use crate::graph::dag::{Edge, Fragment, Hosts, Vertex};
use crate::graph::scheduler::GraphEdit;
use language::locks::lock;
use std::sync::Arc;

/// Adds the steps that the hosts requested. Hosts with the same include run it together.
pub(crate) fn expand_includes(
    run: &Arc<Run>,
    batch: &Arc<Batch>,
    step: &Arc<Step>,
    hosts: &Hosts,
) -> GraphEdit<Vertex, Edge> {
    let mut requests = batch.take_include_requests(step.id, hosts);
    requests.retain(|host, _| {
        run.progress.is_active_in(host, &step.context.sections)
            || step.context.handler && batch.runs_forced_handlers(run, host)
    });
    let mut groups: Vec<(IncludeRequest, Vec<Arc<str>>)> = Vec::new();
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
    let mut fragments: Vec<Fragment> = Vec::new();
    for (request, members) in groups {
        match expand_include(run, batch, step, &request) {
            Ok(expansion) if expansion.problems.is_empty() => {
                lock(&batch.outline).add_included(
                    step,
                    request.item_index,
                    &expansion.steps,
                    &members,
                );
                fragments.push((expansion.steps, members.into()))
            }
            Ok(expansion) => {
                expansion.problems.into_iter().for_each(|p| run.stop_with_error(p));
                return None;
            }
            Err(error) => {
                run.stop_with_error(*error);
                return None;
            }
        }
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
    insert_steps(run, batch, fragments, active_hosts)
}

/// Returns true if two requests include the same file or role with the same local variables.
fn is_same_include(a: &IncludeRequest, b: &IncludeRequest) -> bool {
    a.key == b.key && a.context.locals == b.context.locals
}
