//! `engine vault edit`.

use super::{chosen, encrypted, opening, private, write};
use crate::cli::exit::Done;
use crate::cli::setup::config::Config;
use crate::cli::setup::options::VaultOptions;
use language::diagnostic::EXIT_DONE;
use language::vault::{DEFAULT_ID, Secret, Vault, seal};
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
    pub(super) fn run(&self) -> Done {
        let vault = opening(&self.vault)?;
        let configured = Config::read().text(
            "ANSIBLE_VAULT_ENCRYPT_IDENTITY",
            "defaults",
            "vault_encrypt_identity",
        );
        let id = self.encrypt_vault_id.clone().or(configured);
        for file in &self.files {
            let (text, place) = encrypted(file)?;
            let (before, opener) = vault.opened_by(&text, &place)?;
            let secret = match &id {
                Some(id) => chosen(&vault, Some(id))?.clone(),
                None => Secret {
                    id: Vault::id_of(&text).unwrap_or_else(|| DEFAULT_ID.to_owned()),
                    password: opener.password.clone(),
                },
            };
            let after = private::edited(file, &before)?;
            if after[..] != before[..] {
                write(file, seal(&after, &secret)?.as_bytes())?;
            }
        }
        Ok(EXIT_DONE)
    }
}
