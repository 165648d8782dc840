//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

pub(crate) mod module {
    pub use crate::module::{parse_arguments as read, parse_arguments_with_one_of as read_one_of};
    pub use protocol::outcome::{
        Failure, ModuleError as Halt, ModuleError, Outcome, RejectedValue as Refused,
    };
}
