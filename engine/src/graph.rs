//! A play as a graph of steps and hosts, whose edges keep Ansible's order.

pub(crate) mod check;
pub mod compile;
pub mod dag;
pub mod dependencies;
pub mod draw;
pub mod scheduler;
pub mod tags;

// The earlier name of this module, for programs that use it.
pub use self::dependencies as outlook;

use crate::event::TaskName;
use crate::playbook::Task;
use crate::playbook::controller_actions::{self, Trait};
pub use crate::vars::{Context, Part, Section};
use crate::yaml::Node;
use std::sync::{Arc, OnceLock};

/// One step of a play, the same for all hosts.
#[derive(Debug, Clone)]
pub struct Step {
    /// Unique in the run; events refer to it.
    pub id: u32,
    /// What identifies the step in every run of the same input, whichever hosts take part: the place of its context, its line, and its
    /// number among the steps of that line.
    pub path: Arc<str>,
    /// The value, computed when it is first needed.
    pub kind: StepKind,
    /// Everything that it inherits, with its own keywords.
    pub context: Arc<Context>,
    /// What it inherits without its own keywords. An include passes this on.
    pub outer: Arc<Context>,
    /// The name of its task, if that is the same for all hosts.
    pub name: Found<Arc<TaskName>>,
    /// True if the step may be prepared before earlier steps are over, as far as the step itself decides that.
    pub plain: Found<bool>,
}

/// A value that is computed once for all hosts. A copy of a step may differ, so it computes the value again.
#[derive(Debug)]
pub struct Found<T>(OnceLock<T>);

impl<T> Found<T> {
    /// Returns the cached value, computing it with `find` on the first call.
    pub fn of(&self, find: impl FnOnce() -> T) -> &T {
        self.0.get_or_init(find)
    }
}

impl<T> Default for Found<T> {
    fn default() -> Found<T> {
        Found(OnceLock::new())
    }
}

impl<T> Clone for Found<T> {
    fn clone(&self) -> Found<T> {
        Found::default()
    }
}

/// The kinds of step.
#[derive(Debug, Clone)]
pub enum StepKind {
    /// A task.
    Task(Arc<Task>),
    /// A handler with its number in the play. It runs on the hosts that it was notified for.
    Handler(Arc<Task>, usize),
    /// The notified handlers run here. With the task that flushes them, if there is one.
    Flush(Option<Arc<Task>>),
    /// The end of a block with `rescue` or `always`. A failure that was not rescued is passed on from here.
    BlockEnd(Section),
}

impl Step {
    /// The task, if it has one.
    pub fn task(&self) -> Option<&Arc<Task>> {
        match &self.kind {
            StepKind::Task(task) | StepKind::Handler(task, _) => Some(task),
            StepKind::Flush(task) => task.as_ref(),
            StepKind::BlockEnd(_) => None,
        }
    }
    /// Returns the short name of the task's module; empty if the step has no task.
    pub fn module(&self) -> &str {
        self.task().map_or("", |t| crate::playbook::short_name(&t.action.module))
    }
    /// Returns true if it stands for steps that are only known when it is reached.
    pub fn is_include(&self) -> bool {
        matches!(self.module(), "include_tasks" | "include_role" | "include")
    }

    /// Returns true if the step acts on the whole play, so that the first host runs it for all.
    pub(crate) fn is_for_all(&self) -> bool {
        let meta = || self.task().and_then(|t| t.action.free_form.as_ref()).and_then(Node::as_str).unwrap_or_default();
        match self.module() {
            name if controller_actions::has(name, Trait::RunsOncePerPlay) => true,
            "meta" => matches!(meta(), "clear_facts" | "clear_host_errors" | "end_batch" | "end_play" | "refresh_inventory"),
            _ => false,
        }
    }
}
