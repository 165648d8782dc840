//! Vault password sources: files, scripts and prompts.

use super::{DEFAULT_ID, Vault, VaultPassword};
use crate::diagnostic::{Diagnostic, Kind, Result};
use protocol::home::expand_home;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Stdio};

/// Prompts the user for a password with this text.
pub type PasswordPrompt<'a> = &'a dyn Fn(&str) -> Result<String>;

/// A password to obtain: its vault ID and its source.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PasswordSource {
    /// The vault ID.
    pub id: String,
    /// `prompt`, or the path of a password file or of a script that prints the password.
    pub source: String,
}

impl PasswordSource {
    /// Parses `[ID@]SOURCE`.
    pub fn parse(spec: &str) -> PasswordSource {
        let (id, source) = spec.split_once('@').unwrap_or((DEFAULT_ID, spec));
        let id = if id.is_empty() { DEFAULT_ID } else { id };
        PasswordSource { id: id.to_owned(), source: source.to_owned() }
    }

    /// Returns a password source for the default vault ID.
    pub fn with_default_id(source: impl Into<String>) -> PasswordSource {
        PasswordSource { id: DEFAULT_ID.to_owned(), source: source.into() }
    }

    /// Returns true if the password comes from an interactive prompt.
    pub fn is_prompt(&self) -> bool {
        matches!(self.source.as_str(), "prompt" | "prompt_ask_vault_pass")
    }

    /// Obtains the password by prompt, file or script; the passwords in `known_secrets` decrypt an
    /// encrypted password file. An empty password is an error.
    fn read_password(
        &self,
        known_secrets: &[VaultPassword],
        ask: PasswordPrompt<'_>,
    ) -> Result<VaultPassword> {
        let password = match self.source.as_str() {
            _ if self.is_prompt() => {
                let prompt_text = if self.id == DEFAULT_ID {
                    "Vault password: ".to_owned()
                } else {
                    format!("Vault password ({}): ", self.id)
                };
                ask(&prompt_text)?.into_bytes()
            }
            path => from_file(&expand_home(path), &self.id, known_secrets)?,
        };
        if password.is_empty() {
            return Err(Box::new(
                Diagnostic::input(format!("the vault password for `{}` is empty", self.id))
                    .note(format!("from {}", self.source)),
            ));
        }
        Ok(VaultPassword { id: self.id.clone(), password, source: Some(self.clone()) })
    }
}

/// Names a password for an error message, without revealing it.
pub(super) fn describe(password: &VaultPassword) -> String {
    let id = &password.id;
    let origin = match &password.source {
        Some(source) if source.is_prompt() => "the typed password".to_owned(),
        Some(source) => format!("the password from `{}`", source.source),
        None => return format!("`{id}`"),
    };
    if id == DEFAULT_ID { origin } else { format!("{origin} (`{id}`)") }
}

/// Obtains each password, and returns them with warnings for those that failed. A single failure is
/// not fatal, because configurations often list IDs whose passwords not every user has.
///
/// # Errors
/// No password could be obtained.
pub fn read_passwords(
    sources: &[PasswordSource],
    ask: PasswordPrompt<'_>,
) -> Result<(Vec<VaultPassword>, Vec<Diagnostic>), Vec<Diagnostic>> {
    let (mut secrets, mut errors) = (Vec::new(), Vec::new());
    for password_source in sources {
        match password_source.read_password(&secrets, ask) {
            Ok(secret) => secrets.push(secret),
            Err(error) => errors.push(*error),
        }
    }
    if secrets.is_empty() && !errors.is_empty() { Err(errors) } else { Ok((secrets, errors)) }
}

/// Reads a password file, trimmed and decrypted with `known_secrets` if it is vaulted. An
/// executable file is run instead.
fn from_file(path: &Path, id: &str, known_secrets: &[VaultPassword]) -> Result<Vec<u8>> {
    let read_error = |e: std::io::Error| {
        Box::new(
            Diagnostic::input(format!("cannot read the vault password file `{}`", path.display()))
                .note(e.to_string()),
        )
    };
    let metadata = std::fs::metadata(path).map_err(read_error)?;
    if metadata.is_file() && metadata.permissions().mode() & 0o111 != 0 {
        return from_script(path, id);
    }
    let bytes = std::fs::read(path).map_err(read_error)?;
    let plaintext = Vault::new(known_secrets.to_vec()).decrypt_if_encrypted(path, &bytes)?;
    Ok(plaintext.as_deref().unwrap_or(&bytes).trim_ascii().to_vec())
}

/// Runs a password script and returns its stdout without trailing newlines. A script whose name
/// ends in `-client` is passed `--vault-id`.
fn from_script(path: &Path, id: &str) -> Result<Vec<u8>> {
    let is_client_script =
        path.file_stem().is_some_and(|name| name.to_string_lossy().ends_with("-client"));
    // A name without a slash would be searched for in `$PATH`.
    let program = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let mut command = Command::new(program);
    if is_client_script {
        command.args(["--vault-id", id]);
    }
    let system_error = |summary: String| Diagnostic::new(Kind::System, summary);
    let spawned =
        command.stdin(Stdio::inherit()).stdout(Stdio::piped()).stderr(Stdio::inherit()).spawn();
    let output = spawned
        .and_then(|child| {
            crate::files::output::wait_with_output(child, &path.display().to_string())
        })
        .map_err(|e| {
            let error =
                system_error(format!("cannot run the vault password script `{}`", path.display()))
                    .note(e.to_string());
            Box::new(
                error.hint(
                    "if it is a plain password file, remove its execute permission: chmod -x",
                ),
            )
        })?;
    if !output.status.success() {
        let error = system_error(format!("the vault password script `{}` failed", path.display()))
            .note(output.status.to_string());
        return Err(Box::new(match output.status.code() {
            Some(2) if is_client_script => {
                error.note(format!("it has no password for the vault id `{id}`"))
            }
            _ => error,
        }));
    }
    let end =
        output.stdout.iter().rposition(|b| !matches!(b, b'\r' | b'\n')).map_or(0, |last| last + 1);
    Ok(output.stdout[..end].to_vec())
}
