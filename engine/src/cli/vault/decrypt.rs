//! `engine vault decrypt`.

use super::{encrypted, named, opening, target, write};
use crate::cli::exit::Done;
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
    #[arg(long, value_name = "FILE")]
    output: Option<PathBuf>,
}

impl Decrypt {
    pub(super) fn run(&self) -> Done {
        let vault = opening(&self.vault)?;
        let files = named(&self.files);
        for file in &files {
            let (text, place) = encrypted(file)?;
            write(&target(file, &files, self.output.as_ref())?, &vault.open(&text, &place)?)?;
        }
        Ok(EXIT_DONE)
    }
}
