//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

// Only Clippy warns, so that other programs that deny warnings still build.
#[cfg_attr(clippy, deprecated)]
mod methods;

pub use crate::plan::{html, junit, markdown, text as plan_text};
pub use crate::{ansible as familiar, resume_hint as undone};
pub use terminal::{escape as legible, paint};

pub(crate) mod ansible {
    pub use crate::ansible::{AnsibleOutput as Familiar, error_block as complaint};
}

pub(crate) mod live {
    pub use crate::live::ProgressDisplay as Live;
}

pub(crate) mod minimal {
    pub use crate::minimal::MinimalOutput as Minimal;
}

pub(crate) mod plan_html {
    pub use crate::plan::html::TaskTimings as Timed;
}

pub(crate) mod text {
    pub use crate::plan::text::{
        format_hosts as names, render_changes_only as changes, render_with_style as styled,
    };
}
