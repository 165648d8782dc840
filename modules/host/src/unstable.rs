//! Items that the other crates of this project need. They are not part of the public API.

pub use crate::files::content::staged_program::StagedProgram;
pub use crate::files::metadata::context::SecurityContext;
pub use crate::files::metadata::{Creation, DesiredMetadata};
pub use crate::files::private_text::TextSource;
pub use crate::files::system::{read_with_size, umask};
pub use crate::firewall::access::PortAccess;
pub use crate::firewall::simulation::firewalld::{ZoneConfig, ZoneEdit};
pub use crate::firewall::simulation::iptables::{
    IptablesEdit, IptablesTable, RulePresence, SimulatedTable,
};
pub use crate::firewall::simulation::ufw::UfwEdit;
pub use crate::firewall::unfiltered::declare_without_firewall;
pub use crate::notes::{read_note, write_note};
pub use crate::processes::effects::read_only::is_read_only_line;
pub use crate::processes::session::enter_session;
pub use crate::records::ledger::adoption::{Adoption, matches_label};
pub use crate::records::ledger::drift::{DriftScope, Leftover};
pub use crate::records::ledger::environment_values::{
    EnvironmentValues, SESSION_VARIABLES, is_credential_variable,
};
pub use crate::records::ledger::gaps::{RecordGap, UnrecordedRun};
pub use crate::records::ledger::generations::Generation;
pub use crate::records::ledger::handler_owners::handle_handler_query;
pub use crate::records::ledger::journal::encryption::RecordKeys;
pub use crate::records::ledger::loop_item::LoopItem;
pub use crate::records::ledger::model::CommitContent;
pub use crate::records::ledger::model::MIN_TREE_FILES;
pub use crate::records::ledger::model::RunChanges;
pub use crate::records::ledger::model::RunOutcome;
pub use crate::records::ledger::model::Verdict;
pub use crate::records::ledger::orphan::Tree;
pub use crate::records::ledger::precondition::Precondition;
pub use crate::records::ledger::queries::ledger_query;
pub use crate::records::ledger::report::covers_orphan;
pub use crate::records::ledger::revoked::RevokedAccess;
pub use crate::records::ledger::run_log::handle_ledger_request;
pub use crate::records::ledger::run_numbers::{clock, number_from_time};
pub use crate::records::ledger::scope::RunScope;
pub use crate::records::ledger::skipped::{Skip, SkipSubject};
pub use crate::records::ledger::source::{InventoryId, Stage, TaskSource};
pub use crate::records::ledger::storage::task_owners;
pub use crate::records::ledger::summary::{DeploymentSummary, PartSummary};
pub use crate::records::ledger::tracker::tracked_task;
pub use crate::records::ledger::undo::capture::{
    begin_undo_recording, end_undo_recording, record_task_context,
};
pub use crate::records::ledger::undo::holds::{Assessment, Holds};
pub use crate::records::ledger::undo::messages::{StepContext, encode_undo_recording};
pub use crate::records::ledger::undo::rollout::{Rollout, ServiceHealth, ServiceId, Wave};
pub use crate::records::ledger::undo::versions::note_version;
pub use crate::services::systemd::inputs::UnitInputs;
pub use crate::services::systemd::readiness::{Probe, Readiness};
pub use crate::state_files::failed_attempts::{Attempt, AttemptKey};
pub use crate::system::mount_options::warn_about_undeclared_restrictions;

/// Keeps this user's run lock held by the agent `pid` after this process has exited.
pub fn lend_run_lock(pid: u32) {
    crate::state_files::run_lock::lend_to(pid);
}

/// Keeps this user's run lock while this process finishes `program` without a controller.
pub fn hold_run_lock_as_orphan(program: &str) {
    crate::state_files::run_lock::hold_as_orphan(program);
}

/// Returns the agent that holds this user's run lock only to finish a program which may be terminated.
pub fn orphaned_lock_holder() -> Option<protocol::wire::OrphanedAgent> {
    crate::state_files::run_lock::orphaned_holder()
}

/// Returns the address of a socket that exists only while its process does.
///
/// # Errors
/// The name is too long, or the system is not Linux.
pub fn abstract_socket_address(name: String) -> std::io::Result<std::os::unix::net::SocketAddr> {
    crate::calls::abstract_socket_address(name)
}
