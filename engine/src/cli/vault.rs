//! `engine vault`: encrypts and decrypts files and values, like `ansible-vault`.

mod create;
mod decrypt;
mod edit;
mod editor;
mod encrypt;
mod encrypt_string;
mod inline;
mod rekey;
mod view;

use super::exit::CommandResult;
use super::setup::config::Config;
use super::setup::options::VaultOptions;
use super::setup::passwords::prompt_password;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::source::{Source, SourceLocation};
use language::vault::{DEFAULT_ID, Vault as Secrets, VaultPassword};
use std::io::{Read, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use terminal::output::print_bytes;

/// Encrypt and decrypt files and values in the Ansible Vault format.
#[derive(Debug, clap::Args)]
pub(super) struct Vault {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Encrypt files in place
    Encrypt(encrypt::Encrypt),
    /// Decrypt files in place, leaving the plaintext on disk
    Decrypt(decrypt::Decrypt),
    /// Write a new encrypted file in your editor (`$VISUAL`, `$EDITOR` or vi)
    Create(create::Create),
    /// Open encrypted files in your editor (`$VISUAL`, `$EDITOR` or vi)
    Edit(edit::Edit),
    /// Print files, with their content or their `!vault` values decrypted
    View(view::View),
    /// Re-encrypt files, or their `!vault` values, with a new password
    Rekey(rekey::Rekey),
    /// Encrypt individual values for pasting into YAML
    #[command(alias = "encrypt_string")]
    EncryptString(encrypt_string::EncryptString),
}

impl Vault {
    pub(super) fn run(&self) -> CommandResult {
        match &self.command {
            Command::Encrypt(command) => command.run(),
            Command::Decrypt(command) => command.run(),
            Command::Create(command) => command.run(),
            Command::Edit(command) => command.run(),
            Command::View(command) => command.run(),
            Command::Rekey(command) => command.run(),
            Command::EncryptString(command) => command.run(),
        }
    }
}

/// Vault passwords, and the vault ID to encrypt with.
#[derive(Debug, clap::Args)]
struct EncryptOptions {
    #[command(flatten)]
    vault: VaultOptions,
    /// Vault ID to encrypt with; required if several passwords are available
    #[arg(long, value_name = "ID")]
    encrypt_vault_id: Option<String>,
}

impl EncryptOptions {
    /// Returns the password to encrypt with. If none was given, prompts for a new one twice.
    fn secret(&self) -> Result<VaultPassword, Vec<Diagnostic>> {
        let config = Config::read();
        let vault = self.vault.open(&config)?;
        let configured =
            || config.text("ANSIBLE_VAULT_ENCRYPT_IDENTITY", "defaults", "vault_encrypt_identity");
        let id = self.encrypt_vault_id.clone().or_else(configured);
        if vault.passwords().is_empty() {
            let id = id.unwrap_or_else(|| DEFAULT_ID.to_owned());
            return Ok(VaultPassword { id, password: new_password()?, source: None });
        }
        Ok(select_secret(&vault, id.as_deref())?.clone())
    }
}

/// Returns the password for the vault ID `id`, or the only available password if `id` is `None`.
fn select_secret<'a>(vault: &'a Secrets, id: Option<&str>) -> Result<&'a VaultPassword> {
    let ids = || vault.passwords().iter().map(|s| s.id.as_str());
    let Some(id) = id.or_else(|| ids().next().filter(|_| vault.passwords().len() == 1)) else {
        let vault_ids = ids().map(|id| format!("`{id}`")).collect::<Vec<_>>().join(", ");
        let error = Diagnostic::new(Kind::Usage, "there are several passwords to encrypt with")
            .note(format!("their vault ids are {vault_ids}"));
        return Err(Box::new(error.hint("choose one with `--encrypt-vault-id ID`")));
    };
    let missing = || {
        Box::new(
            Diagnostic::input(format!("no password was given for the vault id `{id}`"))
                .suggest_similar(id, ids()),
        )
    };
    vault.passwords().iter().find(|s| s.id == id).ok_or_else(missing)
}

/// Returns the passwords to decrypt with, prompting if none was given.
fn decryption_secrets(options: &VaultOptions) -> Result<Arc<Secrets>, Vec<Diagnostic>> {
    let vault = options.open(&Config::read())?;
    if !vault.passwords().is_empty() {
        return Ok(vault);
    }
    VaultOptions { ask: true, ..options.clone() }.open(&Config::read())
}

/// Prompts twice for a new vault password. Fails if it is empty or the two entries differ.
fn new_password() -> Result<Vec<u8>> {
    let password = prompt_password("New vault password: ")?;
    if password.is_empty() {
        return Err(Box::new(Diagnostic::input("the vault password is empty")));
    }
    if prompt_password("Confirm new vault password: ")? != password {
        return Err(Box::new(Diagnostic::input("the two passwords differ")));
    }
    Ok(password.into_bytes())
}

/// Returns the given files, or `-` for stdin if there are none.
fn files_or_stdin(files: &[PathBuf]) -> Vec<PathBuf> {
    if files.is_empty() { vec![PathBuf::from("-")] } else { files.to_vec() }
}

/// Reads a file, or stdin if the path is `-`.
fn read(path: &Path) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let read = if path == Path::new("-") {
        std::io::stdin().lock().read_to_end(&mut bytes).map(|_| bytes)
    } else {
        language::files::inputs::read(path)
    };
    read.map_err(|e| {
        Box::new(Diagnostic::input(format!("cannot read `{}`", path.display())).note(e.to_string()))
    })
}

/// Reads a vault-encrypted file without decrypting it. Returns its text and its start position for
/// error messages. Fails if the file is not encrypted.
fn read_encrypted(path: &Path) -> Result<(String, SourceLocation)> {
    let bytes = read(path)?;
    if !language::vault::is_encrypted(&bytes) {
        return Err(Box::new(Diagnostic::input(format!("`{}` is not encrypted", path.display()))));
    }
    let source = Source::new(path, String::from_utf8_lossy(&bytes));
    let text = source.text().to_owned();
    Ok((text, SourceLocation { source, line: 1, column: 1, length: 0 }))
}

/// Replaces a file atomically, or writes to stdout if the path is `-`. Decrypted content and new
/// files are readable only by their owner; other files keep their mode.
fn write(path: &Path, bytes: &[u8]) -> Result<()> {
    write_file(path, bytes, language::vault::is_encrypted(bytes))
}

/// Like [`write`], for text whose secrets are all encrypted.
fn write_encrypted(path: &Path, text: &str) -> Result<()> {
    write_file(path, text.as_bytes(), true)
}

fn write_file(path: &Path, bytes: &[u8], keeps_mode: bool) -> Result<()> {
    let written = match path == Path::new("-") {
        true => {
            print_bytes(bytes);
            Ok(())
        }
        false => replace_atomically(path, bytes, keeps_mode),
    };
    written.map_err(|e| {
        Box::new(
            Diagnostic::new(Kind::System, format!("cannot write `{}`", path.display()))
                .note(e.to_string()),
        )
    })
}

/// Replaces a file atomically through a temporary file, following symbolic links. Devices and pipes
/// are written to directly.
fn replace_atomically(path: &Path, bytes: &[u8], keeps_mode: bool) -> std::io::Result<()> {
    // Preserve a symlink and replace its target.
    let path = std::fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    // Devices and pipes (`/dev/null`, `/dev/stdout`) are written to, never replaced.
    if std::fs::metadata(&path).is_ok_and(|existing| !existing.is_file()) {
        return std::fs::OpenOptions::new().write(true).open(&path)?.write_all(bytes);
    }
    let directory = path.parent().filter(|p| !p.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let mut file = tempfile::NamedTempFile::new_in(directory)?;
    file.write_all(bytes)?;
    if let Ok(before) = std::fs::metadata(&path)
        && keeps_mode
    {
        file.as_file().set_permissions(std::fs::Permissions::from_mode(
            before.permissions().mode() & 0o7777,
        ))?;
    }
    file.as_file().sync_all()?;
    file.persist(&path).map_err(|e| e.error)?;
    Ok(())
}

/// Returns the output path: the input file itself, or `--out`, which allows only one input file.
fn output_path(file: &Path, files: &[PathBuf], output: Option<&PathBuf>) -> Result<PathBuf> {
    match output {
        Some(_) if files.len() > 1 => Err(Box::new(
            Diagnostic::input("`--out` takes one input file")
                .hint("without it, files are changed in place"),
        )),
        Some(output) => Ok(output.clone()),
        None => Ok(file.to_owned()),
    }
}
