//! Why a command, such as the agent, did not start on a host.

use language::diagnostic::{Cause, Diagnostic};

/// A failure to start a command, classified by how the caller can recover from it.
#[derive(Debug)]
pub enum StartError {
    /// The host allows no more sessions on this connection (`MaxSessions`). Another connection may
    /// work.
    NoChannel(Box<Diagnostic>),
    /// The user has no directory from which the agent can run. A copy that root shares may work.
    NoDirectory(Box<Diagnostic>),
    /// Any other failure, for which the caller has no alternative to try.
    Other(Box<Diagnostic>),
}

impl From<Box<Diagnostic>> for StartError {
    fn from(error: Box<Diagnostic>) -> StartError {
        if error.cause == Some(Cause::NoSshChannel) {
            StartError::NoChannel(error)
        } else {
            StartError::Other(error)
        }
    }
}

impl From<StartError> for Box<Diagnostic> {
    fn from(error: StartError) -> Box<Diagnostic> {
        let (StartError::NoChannel(error)
        | StartError::NoDirectory(error)
        | StartError::Other(error)) = error;
        error
    }
}
