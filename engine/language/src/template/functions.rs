//! What templates can use without a filter or test: operators, methods of values, macros and global functions.

pub(crate) mod globals;
pub(crate) mod loops;
pub(crate) mod macros;
pub(crate) mod methods;
pub(crate) mod operators;
