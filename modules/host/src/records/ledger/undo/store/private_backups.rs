//! Keeps the text that a task deletes from a private file out of all clear backups.
//!
//! Nobody knows what a task deletes before it has run. So a private file's backup starts encrypted, and
//! is decrypted after an edit that deleted nothing: undoing that must not need an operator's key.

use super::{
    Storage, UndoLogWriter, cannot_write, encrypted_path, entries, read_content, read_log,
};
use crate::records::ledger::undo::messages::StoredRun;
use crate::records::ledger::undo::model::{CONTENT_FIELD, Record};
use crate::records::ledger::undo::resource::Resource;
use crate::records::ledger::undo::secrecy::deletes_text;
use crate::state_files::store;
use std::collections::{HashMap, HashSet};
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

#[derive(Default)]
pub(super) struct State {
    /// The digests that must stay encrypted, even if another file has the same content.
    secret_digests: HashSet<String>,
    /// The clear backups of this user's runs in all projects, read at the first deletion.
    clear_backups: Option<HashMap<Resource, Vec<PathBuf>>>,
}

impl UndoLogWriter {
    /// Keeps the content with this digest from being decrypted.
    pub(in crate::records::ledger::undo) fn mark_secret(&mut self, hash: &str) {
        self.private.secret_digests.insert(hash.to_owned());
    }

    /// Decides about the backups of a private resource that now has `new_content`.
    pub(in crate::records::ledger::undo) fn settle_private_backup(
        &mut self,
        resource: &Resource,
        new_content: Option<&[u8]>,
    ) -> Result<(), String> {
        let hash = self.backed_up.get(resource).cloned().flatten();
        let edit = hash.as_ref().zip(new_content).and_then(|(hash, new)| {
            let old =
                read_content(std::slice::from_ref(&self.directory), hash, &self.recording.keys)?;
            (!deletes_text(&old, new)).then_some((hash, old))
        });
        if let Some((hash, old)) = edit {
            return self.decrypt_backup(hash, old);
        }
        if let Some(hash) = hash {
            self.mark_secret(&hash);
            self.encrypt_backup(&self.directory.join(hash))?;
        }
        // An undo may still need those backups if it is repeated.
        if self.recording.is_undo {
            return Ok(());
        }
        let backups = self.private.clear_backups.get_or_insert_with(clear_backups).remove(resource);
        backups.iter().flatten().try_for_each(|path| self.encrypt_backup(path))
    }

    /// Encrypts this run's backup of a resource if it turns out to be secret.
    pub(in crate::records::ledger::undo) fn protect_if_secret(
        &mut self,
        resource: &Resource,
        is_secret: impl Fn(&str) -> bool,
    ) -> Result<(), String> {
        let Some(hash) = self.backed_up.get(resource).cloned().flatten() else { return Ok(()) };
        let path = self.directory.join(&hash);
        if fs::read(&path).is_ok_and(|content| is_secret(&String::from_utf8_lossy(&content))) {
            self.mark_secret(&hash);
            self.encrypt_backup(&path)?;
        }
        Ok(())
    }

    fn decrypt_backup(&mut self, hash: &str, content: Vec<u8>) -> Result<(), String> {
        let path = encrypted_path(&self.directory, hash);
        // Every runner and colleague has the vault password.
        let stays =
            self.recording.key_owner.is_none() || self.private.secret_digests.contains(hash);
        let Some(encrypted) = path.metadata().ok().filter(|_| !stays) else { return Ok(()) };
        // Without room for a second copy, the encrypted one stays.
        if self.save(hash, content, Storage::Private).is_ok() {
            fs::remove_file(&path).map_err(|error| cannot_write(&path, &error))?;
            self.run_bytes = self.run_bytes.saturating_sub(encrypted.len());
        }
        Ok(())
    }

    /// Replaces a clear backup, if it exists, with an encrypted one. It is deleted even if that fails.
    fn encrypt_backup(&self, path: &Path) -> Result<(), String> {
        let Ok(content) = fs::read(path) else { return Ok(()) };
        let write = |encrypted: Vec<u8>| {
            let mut file = tempfile::NamedTempFile::new_in(&self.directory)?;
            file.write_all(&encrypted)?;
            Ok(file.persist(path.with_extension(super::ENCRYPTED_EXTENSION))?)
        };
        let written: std::io::Result<_> =
            self.recording.keys.encrypt(content).map(write).transpose();
        fs::remove_file(path).and(written).map(drop).map_err(|error| cannot_write(path, &error))
    }
}

fn clear_backups() -> HashMap<Resource, Vec<PathBuf>> {
    let mut backups: HashMap<Resource, Vec<PathBuf>> = HashMap::new();
    let owners = store::state_file_path("undo").into_iter().flat_map(|root| entries(&root));
    for run in owners.flat_map(|owner| entries(&owner.path())).map(|run| run.path()) {
        let names = entries(&run).filter_map(|entry| entry.file_name().into_string().ok());
        let hashes: HashSet<String> =
            names.filter(|name| name.bytes().all(|byte| byte.is_ascii_hexdigit())).collect();
        if hashes.is_empty() {
            continue;
        }
        let records = read_log(&run, &StoredRun::default()).map(|(records, _)| records);
        for record in records.unwrap_or_default() {
            if let Record::Before { resource, state: Some(state), .. } = record
                && let Some(hash) = state.get(CONTENT_FIELD).filter(|hash| hashes.contains(*hash))
            {
                backups.entry(resource).or_default().push(run.join(hash));
            }
        }
    }
    backups
}
