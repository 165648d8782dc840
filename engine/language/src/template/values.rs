//! The runtime values of templates, and the state of a render in progress.

pub(crate) mod call_arguments;
pub(crate) mod comparison;
pub(crate) mod containers;
pub(crate) mod convert;
pub(crate) mod errors;
pub(crate) mod frame;
pub(crate) mod group;
pub(crate) mod identify;
pub(crate) mod integers;
pub(crate) mod keys;
pub(crate) mod lazy_value;
pub(crate) mod limits;
mod location;
pub(crate) mod node_values;
pub(crate) mod sequences;
pub(crate) mod taint;
pub(crate) mod undefined;
pub(crate) mod unicode;
pub(crate) mod unreadable;
