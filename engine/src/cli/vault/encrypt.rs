//! `engine vault encrypt`.

use super::{EncryptOptions, files_or_stdin, output_path, read, write};
use crate::cli::exit::CommandResult;
use language::diagnostic::{Diagnostic, EXIT_DONE};
use language::vault::{encrypt, is_encrypted};
use std::path::PathBuf;

/// Arguments of `engine vault encrypt`.
#[derive(Debug, clap::Args)]
pub(super) struct Encrypt {
    #[command(flatten)]
    encryption: EncryptOptions,
    /// Files to encrypt; `-` or no argument reads stdin and writes to stdout
    files: Vec<PathBuf>,
    /// Write to this file instead of replacing the input; `-` is stdout. Accepts only one input
    /// file
    #[arg(long = "out", alias = "output", value_name = "FILE")]
    output: Option<PathBuf>,
}

impl Encrypt {
    pub(super) fn run(&self) -> CommandResult {
        let files = files_or_stdin(&self.files);
        let mut plaintexts = Vec::new();
        // Read all files before changing any.
        for file in &files {
            let bytes = read(file)?;
            if is_encrypted(&bytes) {
                let error = Diagnostic::input(format!("`{}` is already encrypted", file.display()));
                return Err(vec![error.hint("to change its password: `engine vault rekey`")]);
            }
            plaintexts.push((output_path(file, &files, self.output.as_ref())?, bytes));
        }
        let secret = self.encryption.secret()?;
        for (path, bytes) in plaintexts {
            write(&path, encrypt(&bytes, &secret)?.as_bytes())?;
        }
        Ok(EXIT_DONE)
    }
}
