//! Errors from a worker. The released messages of the bus carry only their text.

use crate::ssh::NO_CHANNEL_MESSAGE;
use crate::start_error::StartError;
use language::diagnostic::Diagnostic;

impl StartError {
    /// Classifies a worker's failure to start a command.
    pub(crate) fn from_worker(error: Box<Diagnostic>) -> StartError {
        if error.summary.ends_with(NO_CHANNEL_MESSAGE) {
            StartError::NoChannel(error)
        } else {
            StartError::Other(error)
        }
    }
}
