//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

pub(crate) mod module {
    pub use protocol::outcome::{Failure, ModuleError as Halt, ModuleError, Outcome, Refused};
}
