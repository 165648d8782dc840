//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

pub(crate) mod escape {
    pub use crate::escape::{
        escape_json as json, escape_multiline as lines, escape_single_line as line,
        escape_value as value, unescape as original,
    };
}

pub(crate) mod paint {
    pub use crate::paint::terminal_width as columns;
}
