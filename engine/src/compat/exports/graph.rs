//! A play as a graph of steps and hosts, whose edges preserve Ansible's execution order.

#[doc(hidden)]
pub use crate::graph::dependencies as outlook;
pub use ::run::graph::{Cached, Context, Section, SectionKind, Step, StepKind};
#[doc(hidden)]
pub use ::run::graph::{Found, Part};

/// Static checks of a task that need no host: template syntax, argument names and literal values.
pub mod check {
    pub use ::run::graph::check::{
        has_template, may_have_defaults, omittable_unknown_argument_error, static_errors,
        variable_syntax_error,
    };
}

/// Compiles plays into steps: expands static imports and roles, propagates keywords, and filters by
/// tags.
pub mod compile {
    pub use ::run::graph::compile::{
        Compiler, Expansion, Handler, RoleCall, find_task_file, missing_file_error,
    };
    #[doc(hidden)]
    pub use ::run::graph::compile::{Unfolded, missing_file, task_file};
}

/// Builds a play's graph: a node for each step and host, and an edge for each ordering constraint.
pub mod dag {
    pub use ::run::graph::dag::{
        Dag, Edge, Fragment, Hosts, OrderingRules, Strategy, Tails, Vertex, add_barrier, append,
        copy_predecessors, insert_before, observes_other_hosts, successors,
    };
    #[doc(hidden)]
    pub use ::run::graph::dag::{Order, barrier, insert, observes, wait_as};
}

/// Determines which steps read other hosts' variables, and which read controller files that other
/// hosts may have changed.
pub mod dependencies {
    pub use ::run::graph::dependencies::{Dependencies, ExternalReads};
    #[doc(hidden)]
    pub use ::run::graph::dependencies::{Needs, Outlook};
}

/// Draws graphs as DOT, Mermaid and SVG.
pub mod draw {
    pub use ::run::graph::draw::{Play, dot, mermaid, svg};
}

/// Walks a graph in parallel.
pub mod scheduler {
    #[doc(hidden)]
    pub use ::run::graph::scheduler::{Continuation, Growth, Way};
    pub use ::run::graph::scheduler::{GraphEdit, ReleaseHandle, walk};
}

/// `--tags` and `--skip-tags`: selects the steps to run.
pub mod tags {
    pub use ::run::graph::tags::Selection;
}
