//! `engine vault view`.

use super::{encrypted, named, opening, write};
use crate::cli::exit::Done;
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
    pub(super) fn run(&self) -> Done {
        let vault = opening(&self.vault)?;
        for file in named(&self.files) {
            let (text, place) = encrypted(&file)?;
            write(Path::new("-"), &vault.open(&text, &place)?)?;
        }
        Ok(EXIT_DONE)
    }
}
