//! `engine vault rekey`.

use super::inline::Decrypted;
use super::{decryption_secrets, new_password, write_encrypted};
use crate::cli::exit::CommandResult;
use crate::cli::setup::options::VaultOptions;
use crate::cli::setup::passwords::prompt_password;
use language::diagnostic::{Diagnostic, EXIT_DONE};
use language::vault::{DEFAULT_ID, PasswordSource, VaultPassword, read_passwords};
use std::path::PathBuf;

/// Arguments of `engine vault rekey`.
#[derive(Debug, clap::Args)]
pub(super) struct Rekey {
    #[command(flatten)]
    vault: VaultOptions,
    /// New vault ID and the source of its password: a file, an executable or `prompt`
    #[arg(long, value_name = "[ID@]SOURCE")]
    new_vault_id: Option<String>,
    /// Read the new password from a file, or from its output if the file is executable
    #[arg(long, value_name = "FILE", conflicts_with = "new_vault_id")]
    new_vault_password_file: Option<String>,
    /// Encrypted files to re-encrypt
    #[arg(required = true)]
    files: Vec<PathBuf>,
}

impl Rekey {
    pub(super) fn run(&self) -> CommandResult {
        let vault = decryption_secrets(&self.vault)?;
        let mut plaintexts = Vec::new();
        // Decrypt all files before changing any.
        for file in &self.files {
            plaintexts.push((file, Decrypted::read(file, &vault)?));
        }
        let secret = self.new_secret()?;
        for (file, content) in plaintexts {
            write_encrypted(file, &content.encrypt(&secret)?)?;
        }
        Ok(EXIT_DONE)
    }

    /// Returns the new vault ID and password, from the source named in the options or else from a
    /// prompt.
    fn new_secret(&self) -> Result<VaultPassword, Vec<Diagnostic>> {
        let password_source = self.new_vault_id.as_deref().map(PasswordSource::parse);
        match password_source
            .or_else(|| self.new_vault_password_file.clone().map(PasswordSource::with_default_id))
        {
            Some(password_source) if !password_source.is_prompt() => {
                let (secrets, _) = read_passwords(&[password_source], &prompt_password)?;
                secrets
                    .into_iter()
                    .next()
                    .ok_or_else(|| vec![Diagnostic::input("no new password was provided")])
            }
            password_source => Ok(VaultPassword {
                source: None,
                id: password_source.map_or_else(|| DEFAULT_ID.to_owned(), |w| w.id),
                password: new_password()?,
            }),
        }
    }
}
