//! `engine vault encrypt`.

use super::{Sealing, named, read, target, write};
use crate::cli::exit::Done;
use language::diagnostic::{Diagnostic, EXIT_DONE};
use language::vault::{is_encrypted, seal};
use std::path::PathBuf;

/// Arguments of `engine vault encrypt`.
#[derive(Debug, clap::Args)]
pub(super) struct Encrypt {
    #[command(flatten)]
    sealing: Sealing,
    /// Files to encrypt; `-` or no argument reads stdin and writes to stdout
    files: Vec<PathBuf>,
    /// Write to this file instead of replacing the input; `-` is stdout. Accepts only one input
    /// file
    #[arg(long, value_name = "FILE")]
    output: Option<PathBuf>,
}

impl Encrypt {
    pub(super) fn run(&self) -> Done {
        let files = named(&self.files);
        let mut plain = Vec::new();
        // Read all files before changing any.
        for file in &files {
            let bytes = read(file)?;
            if is_encrypted(&bytes) {
                let error = Diagnostic::input(format!("`{}` is encrypted already", file.display()));
                return Err(vec![error.hint("to change its password: `engine vault rekey`")]);
            }
            plain.push((target(file, &files, self.output.as_ref())?, bytes));
        }
        let secret = self.sealing.secret()?;
        for (path, bytes) in plain {
            write(&path, seal(&bytes, &secret)?.as_bytes())?;
        }
        Ok(EXIT_DONE)
    }
}
