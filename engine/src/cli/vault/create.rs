//! `engine vault create`.

use super::{EncryptOptions, editor, write};
use crate::cli::exit::CommandResult;
use language::diagnostic::{Diagnostic, EXIT_DONE};
use language::vault::encrypt;
use std::path::PathBuf;

/// Arguments of `engine vault create`.
#[derive(Debug, clap::Args)]
pub(super) struct Create {
    #[command(flatten)]
    encryption: EncryptOptions,
    /// File to create; it must not already exist
    file: PathBuf,
}

impl Create {
    pub(super) fn run(&self) -> CommandResult {
        if self.file.exists() {
            let error = Diagnostic::input(format!("`{}` already exists", self.file.display()));
            return Err(vec![error.hint(
                "to change it: `engine vault edit`; to encrypt it: `engine vault encrypt`",
            )]);
        }
        let secret = self.encryption.secret()?;
        let plaintext = editor::edit_in_editor(&self.file, b"")?;
        write(&self.file, encrypt(&plaintext, &secret)?.as_bytes())?;
        Ok(EXIT_DONE)
    }
}
