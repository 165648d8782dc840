//! A play as a graph of steps and hosts, whose edges preserve Ansible's execution order.

pub mod check;
pub mod compile;
pub mod dag;
pub mod dependencies;
pub(crate) mod dependents;
pub mod draw;
pub mod scheduler;
pub mod tags;

pub use crate::vars::{Context, Section, SectionKind};
use language::yaml::Node;
use plan::event::TaskInfo;
use playbook::Task;
use playbook::controller_actions::{self, Trait};
use std::sync::{Arc, OnceLock};

/// One step of a play, the same for all hosts.
#[derive(Debug, Clone)]
pub struct Step {
    /// Unique within the run. Events refer to it.
    pub id: u32,
    /// Identifies the step across runs of the same input, regardless of which hosts take part. It
    /// consists of the context's location, the line, and the step's index among the steps on that
    /// line.
    pub path: Arc<str>,
    /// What the step does.
    pub kind: StepKind,
    /// The inherited context, including the step's own keywords.
    pub context: Arc<Context>,
    /// The inherited context without the step's own keywords. An include passes this on.
    pub outer: Arc<Context>,
    /// The task name, cached if it is the same for all hosts.
    pub name: Cached<Arc<TaskInfo>>,
    /// True if nothing in the step itself prevents preparing it before earlier steps have finished.
    pub plain: Cached<bool>,
}

/// A value computed once for all hosts. Cloning resets it, because a copy of a step may differ.
#[derive(Debug)]
pub struct Cached<T>(OnceLock<T>);

impl<T> Cached<T> {
    /// Returns the cached value, calling `compute` the first time.
    pub fn get_or_init(&self, compute: impl FnOnce() -> T) -> &T {
        self.0.get_or_init(compute)
    }
}

impl<T> Default for Cached<T> {
    fn default() -> Cached<T> {
        Cached(OnceLock::new())
    }
}

impl<T> Clone for Cached<T> {
    fn clone(&self) -> Cached<T> {
        Cached::default()
    }
}

/// The kinds of step.
#[derive(Debug, Clone)]
pub enum StepKind {
    /// A task.
    Task(Arc<Task>),
    /// A handler and its number in the play. It runs on the hosts that notified it.
    Handler(Arc<Task>, usize),
    /// Runs the notified handlers. Holds the task that requested the flush, if any.
    Flush(Option<Arc<Task>>),
    /// The end of a block with `rescue` or `always`. An unrescued failure is propagated from here.
    BlockEnd(Section),
    /// Follows the tasks that the handler with this number has included.
    HandlerEnd(usize),
}

impl Step {
    /// Returns the step's task, if it has one.
    pub fn task(&self) -> Option<&Arc<Task>> {
        match &self.kind {
            StepKind::Task(task) | StepKind::Handler(task, _) => Some(task),
            StepKind::Flush(task) => task.as_ref(),
            StepKind::BlockEnd(_) | StepKind::HandlerEnd(_) => None,
        }
    }
    /// Returns the short name of the task's module; empty if the step has no task.
    pub fn module(&self) -> &str {
        self.task().map_or("", |t| playbook::short_name(&t.action.module))
    }
    /// Returns true if the step only marks the end of other steps.
    pub(crate) fn is_end(&self) -> bool {
        matches!(self.kind, StepKind::BlockEnd(_) | StepKind::HandlerEnd(_))
    }

    /// Returns true for a dynamic include, whose steps are known only when it is reached.
    pub fn is_include(&self) -> bool {
        matches!(self.module(), "include_tasks" | "include_role" | "include")
    }

    /// Returns true if the step acts on the whole play, so the first host runs it on behalf of all.
    pub(crate) fn applies_to_whole_play(&self) -> bool {
        let meta = || {
            self.task()
                .and_then(|t| t.action.free_form.as_ref())
                .and_then(Node::as_str)
                .unwrap_or_default()
        };
        match self.module() {
            name if controller_actions::has_trait(name, Trait::RunsOncePerPlay) => true,
            "meta" => matches!(
                meta(),
                "clear_facts"
                    | "clear_host_errors"
                    | "end_batch"
                    | "end_play"
                    | "refresh_inventory"
            ),
            _ => false,
        }
    }
}
