//! What a run remembers about its choices between built-in modules and their originals.

use std::collections::HashSet;
use std::sync::Mutex;

#[derive(Default)]
pub(crate) struct OriginalsState {
    /// The hosts and the client programs that they have. An apply looks for a missing program
    /// again, because any task may install it.
    pub(crate) found_programs: Mutex<HashSet<(String, &'static str)>>,
    /// Those that a plan has found to be missing. After an original's change, the host could no
    /// longer rule out any program.
    pub(crate) missing_programs: Mutex<HashSet<(String, &'static str)>>,
    /// The warnings that have been reported.
    pub(crate) warnings: Mutex<HashSet<String>>,
}
