//! Renders plans and runs for people and for programs.

#[doc(hidden)]
pub use crate::report::plan::{html, junit, markdown, text as plan_text};
#[doc(hidden)]
pub use crate::report::{ansible as familiar, resume_hint as undone};

/// Output in the style of `ansible-playbook`: task headings, one line per host, and the recap.
pub mod ansible {
    pub use ::report::ansible::{
        AnsibleOutput, Console, JobEvent, JobEvents, Listener, ResultLayout, Style, ansible_json,
        columns, error_block,
    };
    #[doc(hidden)]
    pub use ::report::ansible::{Familiar, complaint};
}

#[doc(hidden)]
/// Escapes text for safe display in each report format.
pub mod legible {
    pub use ::language::printable::markup::markdown;
    pub use ::terminal::escape::{
        escape_html, escape_json, escape_multiline, escape_single_line, escape_value, escape_xml,
        unescape,
    };
    #[doc(hidden)]
    pub use ::terminal::escape::{json, line, lines, original, value};
}

/// Ansible-compatible callbacks and end-of-run notifications.
pub mod listeners {
    pub use ::report::listeners::{
        Callback, JobEvent, JobEventEmitter, JsonOutput, Junit, JunitOptions, Listener, LogPlays,
        Login, Mail, MailDelivery, MailEnvelope, Notifier, NotifyWhen, ProfileTasks,
        PythonCallbacks, Slack, Timer,
    };
}

/// Live output of a run, task by task.
pub mod live {
    #[doc(hidden)]
    pub use ::report::live::Live;
    pub use ::report::live::ProgressDisplay;
}

/// Output in the style of ad hoc `ansible` commands: one line or one JSON result per host.
pub mod minimal {
    #[doc(hidden)]
    pub use ::report::minimal::Minimal;
    pub use ::report::minimal::MinimalOutput;
}

#[doc(hidden)]
/// Terminal colours.
pub mod paint {
    #[doc(hidden)]
    pub use ::terminal::paint::columns;
    pub use ::terminal::paint::{Paint, terminal_width};
}

/// Renders plans as text, Markdown, HTML and JUnit XML.
pub mod plan {

    /// Renders a plan or an apply result as a self-contained HTML page that fetches nothing.
    pub mod html {
        #[doc(hidden)]
        pub use ::report::plan::html::Timed;
        pub use ::report::plan::html::{Page, TaskTimings, Timeline};
    }

    /// Renders a plan as JUnit XML for CI systems: one suite per play, and one test case per task
    /// and host.
    pub mod junit {
        pub use ::report::plan::junit::{render, render_overview};
    }

    /// Summarises the resources that remain on hosts but are no longer declared.
    pub mod leftovers {
        pub use ::report::plan::leftovers::undeclared_message;
    }

    /// Renders a plan as Markdown for a pull request comment: a summary with the destructive
    /// changes, then the collapsed details.
    pub mod markdown {
        pub use ::report::plan::markdown::{MARKER, render, render_overview};
    }

    /// Reports which planned tasks turned out to have nothing to do during the apply.
    pub mod no_ops {
        pub use ::report::plan::no_ops::summary_line;
    }

    /// What a report says about a plan as a whole: its origin, and its counts per host group.
    pub mod overview {
        pub use ::report::plan::overview::Overview;
    }

    /// Renders a plan as text.
    pub mod text {
        pub use ::report::plan::text::{
            Style, format_hosts, render, render_changes_only, render_overview,
            render_reported_changes, render_verdicts, render_with_style, summary,
        };
        #[doc(hidden)]
        pub use ::report::plan::text::{changes, names, styled};
    }

    /// Lists what a plan's tasks do without reporting a change.
    pub mod unreported {
        pub use ::report::plan::unreported::{render_markdown, render_text};
    }
}

/// Profiles a run by phase, host, task and critical path, and suggests playbook changes that would
/// save time.
pub mod profile {
    pub use ::report::profile::{Profile, Profiler};
}

/// Lists the work that an interrupted run left unfinished.
pub mod resume_hint {
    pub use ::report::resume_hint::render;
}

/// `ansible --tree` and the `tree` callback: write each host's result to a file named after the
/// host.
pub mod tree {
    pub use ::report::tree::Tree;
}
