//! `engine vault encrypt-string`.

use super::{EncryptOptions, read, write};
use crate::cli::exit::CommandResult;
use crate::cli::setup::passwords::prompt_password;
use language::diagnostic::{Diagnostic, EXIT_DONE, Result};
use language::vault::{VaultPassword, encrypt};
use std::path::{Path, PathBuf};

/// Arguments of `engine vault encrypt-string`.
#[derive(Debug, clap::Args)]
pub(super) struct EncryptString {
    #[command(flatten)]
    encryption: EncryptOptions,
    /// Values to encrypt; `-` reads a value from stdin
    ///
    /// Arguments are visible in shell history and process lists, so prefer `--prompt` or stdin for
    /// real secrets.
    values: Vec<String>,
    /// Variable name to print with a value; repeat to name several values in order
    #[arg(short, long, value_name = "NAME")]
    name: Vec<String>,
    /// Read a value from stdin and print it with this variable name
    #[arg(long, value_name = "NAME")]
    stdin_name: Option<String>,
    /// Prompt for a value to encrypt
    #[arg(short, long)]
    prompt: bool,
    /// Write to this file instead of stdout
    #[arg(long = "out", alias = "output", value_name = "FILE")]
    output: Option<PathBuf>,
}

impl EncryptString {
    pub(super) fn run(&self) -> CommandResult {
        let values = self.values()?;
        if values.is_empty() {
            let error = Diagnostic::input("there is nothing to encrypt");
            return Err(vec![error.hint(
                "pass a value, `-` to read standard input, or `--prompt` to enter it interactively",
            )]);
        }
        let secret = self.encryption.secret()?;
        let texts: Vec<String> = values
            .iter()
            .map(|(name, value)| to_vault_block(name.as_deref(), value, &secret))
            .collect::<Result<_>>()?;
        write(self.output.as_deref().unwrap_or(Path::new("-")), texts.join("\n").as_bytes())?;
        Ok(EXIT_DONE)
    }

    /// Collects the values to encrypt, each with its variable name if it has one: from the prompt,
    /// then stdin, then the arguments.
    fn values(&self) -> Result<Vec<(Option<String>, Vec<u8>)>> {
        let mut values = Vec::new();
        let mut names = self.name.iter().cloned();
        if self.prompt {
            let value = prompt_password("Value to encrypt: ")?;
            values.push((names.next(), value.into_bytes()));
        }
        let piped = self.values.iter().any(|v| v == "-");
        if piped || self.stdin_name.is_some() {
            values.push((self.stdin_name.clone().or_else(|| names.next()), read(Path::new("-"))?));
        }
        values.extend(
            self.values
                .iter()
                .filter(|v| *v != "-")
                .map(|v| (names.next(), v.clone().into_bytes())),
        );
        Ok(values)
    }
}

/// Encrypts a value and formats it as a YAML `!vault |` block, after `name:` if it has a name.
fn to_vault_block(name: Option<&str>, value: &[u8], secret: &VaultPassword) -> Result<String> {
    let ciphertext = encrypt(value, secret)?;
    let name = name.map(|n| format!("{n}: ")).unwrap_or_default();
    let lines: String = ciphertext.lines().map(|line| format!("          {line}\n")).collect();
    Ok(format!("{name}!vault |\n{lines}"))
}
