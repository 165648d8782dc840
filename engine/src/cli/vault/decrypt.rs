//! `engine vault decrypt`.

use super::{decryption_secrets, files_or_stdin, output_path, read_encrypted, write};
use crate::cli::exit::CommandResult;
use crate::cli::setup::options::VaultOptions;
use language::diagnostic::EXIT_DONE;
use std::path::PathBuf;

/// Arguments of `engine vault decrypt`.
#[derive(Debug, clap::Args)]
pub(super) struct Decrypt {
    #[command(flatten)]
    vault: VaultOptions,
    /// Files to decrypt; `-` or no argument reads stdin and writes to stdout
    files: Vec<PathBuf>,
    /// Write to this file instead of replacing the input; `-` is stdout. Accepts only one input
    /// file
    #[arg(long = "out", alias = "output", value_name = "FILE")]
    output: Option<PathBuf>,
}

impl Decrypt {
    pub(super) fn run(&self) -> CommandResult {
        let vault = decryption_secrets(&self.vault)?;
        let files = files_or_stdin(&self.files);
        for file in &files {
            let (text, location) = read_encrypted(file)?;
            write(
                &output_path(file, &files, self.output.as_ref())?,
                &vault.decrypt(&text, &location)?,
            )?;
        }
        Ok(EXIT_DONE)
    }
}
