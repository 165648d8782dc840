//! Uploads and starts agents on hosts.

mod agent_log;
pub(super) mod bootstrap;
mod digest_cache;
pub mod escalation;
pub(super) mod executable;
mod platform;
pub(super) mod program;
