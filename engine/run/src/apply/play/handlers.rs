//! Flushes handlers by adding the notified ones to the graph.

use super::order::insert_steps;
use super::steps::should_run_step;
use crate::apply::run::Run;
use crate::apply::run::batch::Batch;
use crate::apply::run::progress::HostExit;
use crate::apply::task;
use crate::apply::task::own_tasks::{fail_host, recorded_task_info};
use crate::graph::dag::{Edge, Hosts, Vertex};
use crate::graph::scheduler::GraphEdit;
use crate::graph::{Context, Step, StepKind};
use language::locks::lock;
use plan::event::{Status, TaskResult};
use std::sync::Arc;

impl Batch {
    /// Fails the hosts with a handler that has not run, and that no later apply will find.
    pub(crate) fn report_lost_handlers(&self, run: &Run) {
        for ((host, name), reason) in std::mem::take(&mut *lock(&self.unstored_handlers)) {
            if run.progress.is_pending(&host, &name) {
                let message = format!(
                    "the handler `{name}` has not run, and the next apply will not run it: {reason}"
                );
                let result = TaskResult {
                    hint: Some("restart or reload the affected service yourself".into()),
                    ..TaskResult::without_changes(Status::Failed, Some(message))
                };
                fail_host(
                    run,
                    recorded_task_info(&name, "handler", &self.instance.name, &name, false),
                    &host,
                    result,
                );
            }
        }
    }

    /// Returns the extension of the graph that runs the handlers on the hosts with notifications,
    /// or `None` if no host has any.
    pub(crate) async fn flush_handlers(
        self: &Arc<Batch>,
        run: &Arc<Run>,
        step: &Arc<Step>,
        all_hosts: &Hosts,
    ) -> GraphEdit<Vertex, Edge> {
        if let Some(forced) = &self.forced_handlers {
            let is_implicit = matches!(step.kind, StepKind::Flush(None));
            all_hosts.iter().for_each(|host| {
                forced.begin_flush(
                    host,
                    is_implicit,
                    run.progress.exit_reason(host) == Some(HostExit::Failed),
                )
            });
        }
        let mut notified_hosts = Vec::new();
        for host in all_hosts
            .iter()
            .filter(|h| self.runs_forced_handlers(run, h) || should_run_step(run, step, h))
        {
            if !matches!(step.kind, StepKind::Flush(Some(_)))
                || task::should_flush_handlers(run, self, step, host).await
            {
                notified_hosts.push(host.clone());
            }
        }

        for host in &notified_hosts {
            self.notify_pending(run, host, step).await;
        }
        super::prune_points::prune(run, self, Some(step), &notified_hosts).await;
        all_hosts.iter().for_each(|host| run.records.source.count_flush(host));
        let hosts: Vec<Arc<str>> =
            notified_hosts.into_iter().filter(|h| run.progress.any_notified(h)).collect();
        if hosts.is_empty() {
            return None;
        }
        // A failing handler is rescued by the blocks around the flush, not by those around the
        // handler's definition.
        let in_flush_context = |original: &Arc<Step>| match step.context.sections.is_empty() {
            true => original.clone(),
            false => {
                let context = |original: &Context| {
                    Arc::new(Context {
                        sections: step.context.sections.clone(),
                        ..original.clone()
                    })
                };
                Arc::new(Step {
                    context: context(&original.context),
                    outer: context(&original.outer),
                    ..(**original).clone()
                })
            }
        };
        let mut steps = Vec::new();
        for handler in lock(&self.handlers).steps().map(in_flush_context) {
            steps.push(handler.clone());
            if let (StepKind::Handler(_, number), true) = (&handler.kind, handler.is_include()) {
                let (id, kind) = (run.compiler.allocate_id(), StepKind::HandlerEnd(*number));
                let context = handler.outer.clone();
                steps.push(Arc::new(Step {
                    id,
                    path: Arc::default(),
                    kind,
                    context,
                    ..(*handler).clone()
                }));
            }
        }
        insert_steps(run, self, vec![(steps, hosts.into())], all_hosts.clone())
    }
}
