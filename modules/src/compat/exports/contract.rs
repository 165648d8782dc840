//! The contract between a module and the agent: the macros that declare a module, its registry
//! entry, and the harness that tests it.

pub use crate::shared_arguments;
#[doc(hidden)]
pub use ::{host, protocol};
pub use ::contract::arguments;

// The macro shares its name with an internal module, which the module below shadows.
mod shadowed {
    pub use ::contract::module;
}
pub use shadowed::*;

pub mod module {
    pub use ::contract::module::{
        Effects, Foresight, Module, converge_with, converge_with_one_of, parse_arguments,
        parse_arguments_with_one_of,
    };
    #[doc(hidden)]
    pub use ::contract::module::{Failure, Halt, ModuleError, Outcome, Refused, read, read_one_of};
}

pub mod test_support {
    pub use ::contract::test_support::{
        ModuleHarness, ModuleRunResult, SeededRandom, Server, merge_arguments, result_mismatches,
        return_value_text, tarball,
    };
}
