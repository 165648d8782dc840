//! The keys with which hosts encrypt a run's journal and undo data.

use crate::apply::run::Run;
use host::ledger::journal::RecordKeys;
use language::locks::lock;
use protocol::hash_map::HashMap;
use std::sync::{Mutex, OnceLock};

/// The keys that have been derived, by run ID.
#[derive(Default)]
pub(super) struct KeyCache {
    team: Mutex<HashMap<String, RecordKeys>>,
    personal: Mutex<HashMap<String, RecordKeys>>,
    operator_key: OnceLock<Option<Vec<u8>>>,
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

    pub(super) fn operator_key(&self) -> Option<&[u8]> {
        self.records.keys.operator_key.get_or_init(host::load_or_create_key).as_deref()
    }

    /// Returns the key for the undo data of a run without a vault password. Almost every apply needs
    /// one, so it is quick to derive.
    pub(crate) fn personal_undo_key(&self, run: &str, host: &str) -> RecordKeys {
        let derive = |key| RecordKeys::from_random_key(key, run).for_host(host);
        self.operator_key().map(derive).unwrap_or_default()
    }

    /// Returns the key for journals that only this user on this controller has.
    pub(crate) fn personal_key(&self, run: &str, host: &str) -> RecordKeys {
        let derive = || RecordKeys::derive(self.operator_key().as_slice(), run);
        lock(&self.records.keys.personal)
            .entry(run.to_owned())
            .or_insert_with(derive)
            .for_host(host)
    }
}
