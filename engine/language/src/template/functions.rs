//! Template features other than filters and tests: operators, methods, loops, macros and global
//! functions.

pub(crate) mod globals;
pub(crate) mod loops;
pub(crate) mod macros;
pub(crate) mod methods;
pub(crate) mod operators;
