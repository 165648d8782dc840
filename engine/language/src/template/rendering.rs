//! Evaluates templates in a host's scope.

pub(crate) mod allocator;
pub(crate) mod condition;
mod defined;
pub(crate) mod evaluate;
pub(crate) mod files;
pub(crate) mod partial;
mod partial_condition;
pub(crate) mod plugins;
pub(crate) mod printed;
pub(crate) mod variables;

pub(crate) use defined::{begin_defined_test, end_branch, end_defined_test, take_branch};
