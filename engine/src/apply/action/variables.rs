//! Actions that change what later tasks know, and no host.

pub(crate) mod add_host;
pub(crate) mod facts;
pub(crate) mod include_vars;
pub(crate) mod set_stats;
mod volatile_facts;
