//! Ansible Vault: password-encrypted files and strings, in formats 1.1 and 1.2.

mod cipher;
mod envelope;
mod loaded_values;
mod masking;
mod outputs;
mod password;
mod placeholders;
mod redaction;
pub(crate) mod sops;

use crate::diagnostic::{Diagnostic, Kind, Result};
use crate::files::file_cache::FileCache;
use crate::locks::lock;
use crate::source::{Source, SourceLocation};
use envelope::Envelope;
pub use password::{PasswordPrompt, PasswordSource, read_passwords};
use protocol::byte_text;
use protocol::value::Value;
pub use redaction::{REDACTED, Redaction};
pub use sops::vars_plugin::SopsVars;
use std::collections::{BTreeSet, HashMap};
use std::fmt;
use std::path::Path;
use std::sync::{Arc, Mutex};

/// The vault ID of passwords that were given without one.
pub const DEFAULT_ID: &str = "default";

/// The prefix of all vault-encrypted text.
const VAULT_PREFIX: &str = "$ANSIBLE_VAULT;";

/// A password and its vault ID.
#[derive(Clone)]
pub struct VaultPassword {
    /// The vault ID.
    pub id: String,
    /// The password.
    pub password: Vec<u8>,
    /// Where it was read from, for messages.
    pub source: Option<password::PasswordSource>,
}

/// Omits the password, so that it cannot be printed by accident.
impl fmt::Debug for VaultPassword {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Secret({})", self.id)
    }
}

/// The vault passwords of a run, and a cache of what they have decrypted.
#[derive(Default)]
pub struct Vault {
    passwords: Vec<VaultPassword>,
    /// Whether ciphertext with a vault ID is decrypted only with that ID's passwords.
    match_vault_id: bool,
    plaintexts: Mutex<HashMap<String, Arc<[u8]>>>,
    source_cache: FileCache<Source>,
    secret_strings: Mutex<BTreeSet<Arc<str>>>,
    masking: Mutex<masking::Masking>,
    loaded_values: Mutex<loaded_values::LoadedValues>,
    outputs: Mutex<outputs::Outputs>,
    /// The passwords that were generated without a file to keep them in.
    unstored_passwords: Mutex<BTreeSet<Arc<str>>>,
    /// Ciphertexts, keyed by plaintext.
    ciphertexts: Mutex<HashMap<Arc<str>, Arc<str>>>,
}

impl fmt::Debug for Vault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Vault").field(&self.passwords).finish()
    }
}

/// Returns true if the bytes are vault-encrypted text.
pub fn is_encrypted(bytes: &[u8]) -> bool {
    bytes.starts_with(VAULT_PREFIX.as_bytes())
}

/// Encrypts with a random salt. Returns text in the Ansible Vault format, with a trailing newline.
///
/// # Errors
/// The system's random number source cannot be read.
pub fn encrypt(plain: &[u8], secret: &VaultPassword) -> Result<String> {
    encrypt_with(plain, secret, None)
}

/// Encrypts with `salt`, if given, which makes the result deterministic.
///
/// # Errors
/// The same as [`encrypt`].
pub(crate) fn encrypt_with(
    plain: &[u8],
    secret: &VaultPassword,
    salt: Option<&[u8]>,
) -> Result<String> {
    if let Some(salt) = salt {
        return Ok(encrypt_with_salt(plain, secret, salt));
    }
    let salt = cipher::random_salt().map_err(|e| {
        Box::new(Diagnostic::new(Kind::System, "cannot read random numbers").note(e.to_string()))
    })?;
    Ok(encrypt_with_salt(plain, secret, &salt))
}

/// Encrypts with this salt and formats the result as Ansible Vault text.
fn encrypt_with_salt(plain: &[u8], secret: &VaultPassword, salt: &[u8]) -> String {
    let (text, hmac) = cipher::encrypt(plain, &secret.password, salt);
    let id = Some(secret.id.clone()).filter(|id| id != DEFAULT_ID);
    Envelope { id, salt: salt.to_vec(), hmac, ciphertext: text }.to_string()
}

impl Vault {
    /// Creates a vault that tries these passwords in order.
    pub fn new(passwords: Vec<VaultPassword>) -> Vault {
        Vault { passwords, ..Vault::default() }
    }

    /// Sets `vault_id_match`. If true, ciphertext with a vault ID is decrypted only with that ID's
    /// passwords.
    #[must_use]
    pub fn with_vault_id_match(self, match_vault_id: bool) -> Vault {
        Vault { match_vault_id, ..self }
    }

    /// Returns the passwords.
    pub fn passwords(&self) -> &[VaultPassword] {
        &self.passwords
    }

    /// Decrypts the ciphertext at `location`. The password for its vault ID is tried first, then
    /// all others.
    ///
    /// # Errors
    /// The ciphertext is corrupt, or no password decrypts it.
    pub fn decrypt(&self, ciphertext: &str, location: &SourceLocation) -> Result<Arc<[u8]>> {
        if let Some(cached) = lock(&self.plaintexts).get(ciphertext) {
            return Ok(cached.clone());
        }
        let (plain, _) = self.decrypt_and_identify(ciphertext, location)?;
        lock(&self.plaintexts).insert(ciphertext.to_owned(), plain.clone());
        Ok(plain)
    }

    /// Decrypts a ciphertext, and also returns the password that decrypted it.
    ///
    /// # Errors
    /// The same as [`Vault::decrypt`].
    pub fn decrypt_and_identify(
        &self,
        text: &str,
        location: &SourceLocation,
    ) -> Result<(Arc<[u8]>, &VaultPassword)> {
        if self.passwords.is_empty() {
            return Err(Box::new(self.password_error(Vault::id_of(text).as_deref()).at(location)));
        }
        let envelope: Envelope = text
            .parse()
            .map_err(|reason| Box::new(envelope::corrupt_error(reason).at(location)))?;
        let has_matching_id = |s: &&VaultPassword| envelope.id.as_deref() == Some(s.id.as_str());
        let fallback_passwords = self
            .passwords
            .iter()
            .filter(|s| !(has_matching_id(s) || self.match_vault_id && envelope.id.is_some()));
        for secret in self.passwords.iter().filter(has_matching_id).chain(fallback_passwords) {
            match cipher::decrypt(
                &envelope.ciphertext,
                &envelope.hmac,
                &secret.password,
                &envelope.salt,
            ) {
                Ok(plain) => return Ok((plain.into(), secret)),
                Err(cipher::DecryptError::Password) => {}
                Err(cipher::DecryptError::Padding) => {
                    return Err(Box::new(
                        envelope::corrupt_error(envelope::Malformed("its padding is wrong"))
                            .at(location),
                    ));
                }
            }
        }
        Err(Box::new(self.password_error(envelope.id.as_deref()).at(location)))
    }

    /// Returns the vault ID in a ciphertext's header.
    pub fn id_of(text: &str) -> Option<String> {
        text.parse::<Envelope>().ok()?.id
    }

    /// Decrypts to a string, which may contain binary data, and records the plaintext for
    /// redaction.
    ///
    /// # Errors
    /// The same as [`Vault::decrypt`].
    pub fn decrypt_string(&self, text: &str, location: &SourceLocation) -> Result<Arc<str>> {
        let plain: Arc<str> = byte_text::decode_lossless(&self.decrypt(text, location)?).into();
        self.record_secret(plain.clone());
        lock(&self.ciphertexts).entry(plain.clone()).or_insert_with(|| text.into());
        Ok(plain)
    }

    /// Returns the ciphertext that was decrypted to this plaintext earlier, if there is one.
    pub(crate) fn ciphertext_of(&self, plain: &str) -> Option<Arc<str>> {
        lock(&self.ciphertexts).get(plain).cloned()
    }

    /// Records a string from an encrypted file, so that it can be redacted in results.
    pub fn record_secret(&self, text: Arc<str>) {
        lock(&self.masking).add_known(text.clone());
        if lock(&self.secret_strings).insert(text.clone()) {
            lock(&self.loaded_values).add(&text);
        }
    }

    /// Remembers the strings of a secret value that a template has used. If only some members of a
    /// container are marked as secret, the others are not remembered: a directory listed next to a
    /// password must stay visible in other tasks.
    pub(crate) fn record_used_secret(&self, value: &Value) {
        // Every task with a secret searches these, and results under `no_log` can add any number of
        // them.
        const MAX_TEXTS: usize = 4096;
        const MAX_MEMBERS: usize = 64;
        const MIN_MEMBER_BYTES: usize = 8;
        let is_partly_secret = !matches!(value, Value::Secret(_)) && value.has_secret();
        let is_worth_remembering = |member: &&Value| {
            (!is_partly_secret || member.has_secret())
                && member.reveal().as_str().is_none_or(|text| text.len() >= MIN_MEMBER_BYTES)
        };
        match value.reveal() {
            _ if lock(&self.secret_strings).len() >= MAX_TEXTS => {}
            container if !is_partly_secret && container.has_secret() => {
                self.record_used_secret(&container.reveal_deep())
            }
            scalar if let Some(text) = scalar.scalar_text() => {
                _ = lock(&self.secret_strings).insert(text.into())
            }
            Value::List(items) => items
                .iter()
                .take(MAX_MEMBERS)
                .filter(is_worth_remembering)
                .for_each(|item| self.record_used_secret(item)),
            Value::Map(map) => map
                .values()
                .take(MAX_MEMBERS)
                .filter(is_worth_remembering)
                .for_each(|member| self.record_used_secret(member)),
            _ => {}
        }
    }

    pub(crate) fn record_unstored_password(&self, password: &str) {
        lock(&self.unstored_passwords).insert(password.into());
    }

    /// Returns the passwords in `text` that the run has generated and stored nowhere.
    pub fn unstored_passwords_in(&self, text: &str) -> Vec<Arc<str>> {
        let passwords = lock(&self.unstored_passwords);
        passwords.iter().filter(|it| !it.is_empty() && text.contains(&***it)).cloned().collect()
    }

    /// Returns the recorded secrets that occur in `text`.
    pub fn secrets_in(&self, text: &str) -> Vec<Arc<str>> {
        lock(&self.secret_strings)
            .iter()
            .filter(|t| !t.is_empty() && text.contains(t.as_ref()))
            .cloned()
            .collect()
    }

    /// Reads a text file, decrypting it if necessary. A decrypted source is marked secret. The
    /// result is cached until the file changes.
    ///
    /// # Errors
    /// The same as [`Source::read`] and [`Vault::decrypt`].
    pub fn read_source(&self, path: impl AsRef<Path>) -> Result<Source> {
        let path = path.as_ref();
        self.source_cache.get_or_compute(path, || {
            let source = self.decrypt_source(Source::read(path)?)?;
            let holds_secret = !source.is_secret() && self.is_secret_output_file(path);
            Ok(if holds_secret { Source::secret(path, source.text()) } else { source })
        })
    }

    /// Decrypts a source that is encrypted with Ansible Vault or SOPS, and marks it secret. Any
    /// other source is returned unchanged.
    ///
    /// # Errors
    /// The same as [`Vault::decrypt`].
    pub fn decrypt_source(&self, source: Source) -> Result<Source> {
        let source = self.decrypted(source)?;
        if source.is_secret() {
            lock(&self.loaded_values).add_source(source.clone());
        }
        Ok(source)
    }

    fn decrypted(&self, source: Source) -> Result<Source> {
        if crate::offline::is_tolerant()
            && let Some(placeholder) = self.placeholder_for(&source)
        {
            return Ok(placeholder);
        }
        if !is_encrypted(source.text().as_bytes()) {
            let decrypted = if sops::may_be_encrypted(source.text()) {
                sops::decrypt_variables(&source)?
            } else {
                None
            };
            return Ok(decrypted.unwrap_or(source));
        }
        let plain = self
            .decrypt(source.text(), &header_place(&source))
            .map_err(|e| self.file_decryption_error(e, source.path()))?;
        let text = std::str::from_utf8(&plain).map_err(|_| {
            Box::new(Diagnostic::input(format!(
                "`{}` does not decrypt to UTF-8 text",
                source.path().display()
            )))
        })?;
        Ok(Source::secret(source.path(), text))
    }

    /// Decrypts a file's bytes; `None` if they are not encrypted with Ansible Vault.
    ///
    /// # Errors
    /// The same as [`Vault::decrypt`].
    pub fn decrypt_if_encrypted(&self, path: &Path, bytes: &[u8]) -> Result<Option<Arc<[u8]>>> {
        if !is_encrypted(bytes) {
            return Ok(None);
        }
        let source = Source::new(path, String::from_utf8_lossy(bytes));
        self.decrypt(source.text(), &header_place(&source))
            .map(Some)
            .map_err(|e| self.file_decryption_error(e, path))
    }

    /// Adds Ansible's wording to a file's decryption error if no vault password was given.
    fn file_decryption_error(&self, error: Box<Diagnostic>, path: &Path) -> Box<Diagnostic> {
        match self.passwords.is_empty() {
            true => Box::new(error.with_ansible_message(format!(
                "A vault password or secret must be specified to decrypt {}",
                path.display()
            ))),
            false => error,
        }
    }

    /// Returns the error for a ciphertext with this vault ID when no password was given or none
    /// decrypts it.
    fn password_error(&self, id: Option<&str>) -> Diagnostic {
        let hint = match id {
            Some(id) => {
                format!("give its password: `--vault-id {id}@FILE`, or `--vault-id {id}@prompt`")
            }
            None => {
                "give the password: `--vault-password-file FILE`, or `--ask-vault-pass`".to_owned()
            }
        };
        if self.passwords.is_empty() {
            let error =
                Diagnostic::input("this is encrypted, and no vault password was given").hint(hint);
            return error.with_ansible_message("Attempting to decrypt but no vault secrets found.");
        }
        let error = Diagnostic::input("none of the vault passwords can decrypt this");
        let tried: Vec<String> = self.passwords.iter().map(password::describe).collect();
        let error = error.note(format!("tried {}", tried.join(", ")));
        match id.filter(|id| self.passwords.iter().all(|s| s.id != *id)) {
            Some(id) => error
                .note(format!(
                    "it is encrypted for the vault id `{id}`, but no password was given for that id"
                ))
                .hint(hint),
            None => {
                error.hint("correct the password, or add another with `--vault-password-file FILE`")
            }
        }
    }
}

/// Returns the location of the `$ANSIBLE_VAULT` header at the start of a source.
fn header_place(source: &Source) -> SourceLocation {
    SourceLocation {
        source: source.clone(),
        line: 1,
        column: 1,
        length: u32::try_from(VAULT_PREFIX.len() - 1).unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests;
