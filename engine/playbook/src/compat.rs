//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

mod methods;

pub use language::collections::redirects as routing;

pub(crate) mod library {
    pub use crate::library::resolve_task as meant;
    pub use crate::library::resolve_task_among as meant_among;
}
