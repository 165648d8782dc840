//! Read-only commands that inspect playbooks, inventories and facts.

pub(super) mod check;
pub(super) mod explain;
pub(super) mod facts;
pub(super) mod graph;
pub(super) mod inventory;
pub(super) mod schema;
