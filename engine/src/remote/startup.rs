//! How an agent gets onto a host and starts there.

mod agent_log;
pub(super) mod bootstrap;
mod digest_cache;
pub(crate) mod escalation;
pub(super) mod executable;
mod machine;
pub(super) mod program;
