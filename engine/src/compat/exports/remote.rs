//! Manages agents on hosts: one per user, started over a transport and driven by the wire protocol.

pub use ::remote::{
    AGENT_BUILD_ID, ConnectPhase, ContentStore, HostLedger, LockingRun, PendingResponse, Remotes,
    ResumedRun, Timing, removes_user, unreadable_ledger_error, user_at_machine,
};
#[doc(hidden)]
pub use ::remote::{Asked, Claimant, Contents, Kept, Step};

/// Privilege escalation: builds the command of a `become` method, and handles its prompts and
/// errors.
pub mod escalation {
    pub use ::remote::escalation::Escalation;
}
