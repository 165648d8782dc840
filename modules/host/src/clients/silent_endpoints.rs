//! Remembers the endpoints that a plan could not reach, so that it waits for each only once.

use crate::Host;
use protocol::outcome::ModuleError;
use std::collections::HashMap;

/// The reason for the unknown result of each endpoint.
#[derive(Default)]
struct SilentEndpoints(HashMap<String, String>);

impl Host {
    /// Returns the result of `connect`. If that is unknown, because an earlier task may start the
    /// server, it stays unknown for the rest of the plan.
    pub(super) fn connect_unless_silent<T>(
        &mut self,
        endpoint: &str,
        connect: impl FnOnce(&mut Host) -> Result<T, ModuleError>,
    ) -> Result<T, ModuleError> {
        let silent = self.memory.plan.get::<SilentEndpoints>().filter(|_| !self.live);
        if let Some(reason) = silent.and_then(|silent| silent.0.get(endpoint)) {
            return Err(ModuleError::Unknown(reason.clone()));
        }
        let result = connect(self);
        if let Err(ModuleError::Unknown(reason)) = &result {
            let silent = self.memory.plan.get_or_default::<SilentEndpoints>();
            silent.0.insert(endpoint.to_owned(), reason.clone());
        }
        result
    }
}
