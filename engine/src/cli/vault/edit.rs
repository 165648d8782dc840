//! `engine vault edit`.

use super::{decryption_secrets, editor, read_encrypted, select_secret, write};
use crate::cli::exit::CommandResult;
use crate::cli::setup::config::Config;
use crate::cli::setup::options::VaultOptions;
use language::diagnostic::EXIT_DONE;
use language::vault::{DEFAULT_ID, Vault, VaultPassword, encrypt};
use std::path::PathBuf;

/// Arguments of `engine vault edit`.
#[derive(Debug, clap::Args)]
pub(super) struct Edit {
    #[command(flatten)]
    vault: VaultOptions,
    /// Vault ID to re-encrypt with [default: the `vault_encrypt_identity` setting, or the file's
    /// current ID]
    #[arg(long, value_name = "ID")]
    encrypt_vault_id: Option<String>,
    /// Encrypted files to edit
    #[arg(required = true)]
    files: Vec<PathBuf>,
}

impl Edit {
    pub(super) fn run(&self) -> CommandResult {
        let vault = decryption_secrets(&self.vault)?;
        let configured = Config::read().text(
            "ANSIBLE_VAULT_ENCRYPT_IDENTITY",
            "defaults",
            "vault_encrypt_identity",
        );
        let id = self.encrypt_vault_id.clone().or(configured);
        for file in &self.files {
            let (text, location) = read_encrypted(file)?;
            let (before, matching_secret) = vault.decrypt_and_identify(&text, &location)?;
            let secret = match &id {
                Some(id) => select_secret(&vault, Some(id))?.clone(),
                None => VaultPassword {
                    source: None,
                    id: Vault::id_of(&text).unwrap_or_else(|| DEFAULT_ID.to_owned()),
                    password: matching_secret.password.clone(),
                },
            };
            let after = editor::edit_in_editor(file, &before)?;
            if after[..] != before[..] {
                write(file, encrypt(&after, &secret)?.as_bytes())?;
            }
        }
        Ok(EXIT_DONE)
    }
}
