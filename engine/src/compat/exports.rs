//! The public paths of the internal crates' items. Each item is listed by name, so an item that is
//! added to an internal crate stays internal.
//!
//! If an item moves or is renamed, change its source here and keep its public path.

pub mod apply;
pub mod event;
pub mod graph;
pub mod install;
pub mod inventory;
pub mod plan;
pub mod playbook;
pub mod remote;
pub mod report;
pub mod transport;
pub mod vars;
