//! The state that an agent leaves with the controller if it has to exit in the middle of a run.

use super::work::RunRecords;
use host::Host;
use host::replacement::HostHandover;
use protocol::wire::{Encoded, FromAgent};
use std::io;

/// Returns the response to `Suspend`. The journal is left out: the next agent reads it from the
/// user's home, which may have moved by then.
pub(super) fn suspend(mut host: Host, records: &RunRecords, lock_holder: Option<u32>) -> FromAgent {
    lock_holder.into_iter().for_each(host::state::run_lock::lend_to);
    let overlay = host.export_overlay();
    let state = (host.into_handover(), &records.ledger, records.journal.written_files());
    FromAgent::Suspended { state: Encoded::new(&state), overlay }
}

pub(super) fn resume(state: &Encoded, host: &mut Host, records: &mut RunRecords) -> io::Result<()> {
    let (handover, ledger, journals): (HostHandover, _, Vec<_>) =
        state.decode().map_err(io::Error::other)?;
    records.journal.expect_files(journals);
    records.ledger = ledger;
    host.restore_handover(handover)
}
