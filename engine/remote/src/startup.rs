//! Starts agents and other processes on hosts.

mod agent_log;
pub(super) mod bootstrap;
mod digest_cache;
pub mod escalation;
pub(super) mod executable;
pub(super) mod launcher;
mod platform;
pub(super) mod program;
pub(super) mod sealing;
pub(super) mod shell;
