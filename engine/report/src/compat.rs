//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

mod methods;

pub use crate::plan::{html, junit, markdown, text as plan_text};
pub use crate::{ansible as familiar, resume_hint as undone};
pub use terminal::{legible, paint};

pub(crate) mod ansible {
    pub use crate::ansible::AnsibleOutput as Familiar;
    pub use crate::ansible::error_block as complaint;
}
