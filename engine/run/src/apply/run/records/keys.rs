//! The keys with which hosts encrypt a run's journal and undo data.

use crate::apply::run::Run;
use host::ledger::journal::RecordKeys;
use language::locks::lock;
use protocol::hash_map::HashMap;
use std::sync::Mutex;

/// The keys that have been derived, by run ID.
#[derive(Default)]
pub(super) struct KeyCache {
    team: Mutex<HashMap<String, RecordKeys>>,
    personal: Mutex<HashMap<String, RecordKeys>>,
}

impl Run {
    /// Returns a key for each vault password.
    pub(crate) fn team_keys(&self, run: &str, host: &str) -> RecordKeys {
        let passwords = self.templates.vault().passwords();
        if passwords.is_empty() {
            return RecordKeys::default();
        }
        let derive = || {
            let passwords: Vec<&[u8]> = passwords.iter().map(|secret| &*secret.password).collect();
            RecordKeys::derive(&passwords, run)
        };
        lock(&self.records.keys.team).entry(run.to_owned()).or_insert_with(derive).for_host(host)
    }

    /// Returns the key that only this user on this controller has.
    pub(crate) fn personal_key(&self, run: &str, host: &str) -> RecordKeys {
        let derive = || RecordKeys::derive(host::load_or_create_key().as_deref().as_slice(), run);
        lock(&self.records.keys.personal)
            .entry(run.to_owned())
            .or_insert_with(derive)
            .for_host(host)
    }
}
