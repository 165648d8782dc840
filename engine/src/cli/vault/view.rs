//! `engine vault view`.

use super::inline::Decrypted;
use super::{decryption_secrets, files_or_stdin, write};
use crate::cli::exit::CommandResult;
use crate::cli::setup::options::VaultOptions;
use language::diagnostic::EXIT_DONE;
use std::path::{Path, PathBuf};

/// Arguments of `engine vault view`.
#[derive(Debug, clap::Args)]
pub(super) struct View {
    #[command(flatten)]
    vault: VaultOptions,
    /// Encrypted files to print; `-` or no argument reads stdin
    files: Vec<PathBuf>,
}

impl View {
    pub(super) fn run(&self) -> CommandResult {
        let vault = decryption_secrets(&self.vault)?;
        for file in files_or_stdin(&self.files) {
            write(Path::new("-"), &Decrypted::read(&file, &vault)?.plaintext())?;
        }
        Ok(EXIT_DONE)
    }
}
