//! Actions that set variables or update the inventory without changing any host.

pub(crate) mod add_host;
pub(crate) mod facts;
pub(crate) mod include_vars;
pub(crate) mod set_stats;
mod volatile_facts;
