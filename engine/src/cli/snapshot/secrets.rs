//! Finds a project's encrypted values, which a snapshot must not reveal.
//!
//! A plan learns its secrets as tasks use them. No task runs here, so all files are searched.

use language::diagnostic::{Diagnostic, Result};
use language::files::file_read_error;
use language::source::Source;
use language::vault::{Vault, is_encrypted};
use language::yaml::{self, Data, Node};
use std::collections::HashSet;
use std::path::Path;
use terminal::plural::pluralize;

/// A shorter secret, such as `80`, occurs in many facts by chance, so it must match a whole value.
const MIN_SUBSTRING_BYTES: usize = 4;
/// Larger files are archives or images, not variables.
const MAX_FILE_BYTES: u64 = 16 << 20;
/// The start of a ciphertext of Ansible Vault, and of SOPS.
const CIPHERTEXT_MARKERS: [&str; 2] = ["$ANSIBLE_VAULT;", "ENC[AES256_GCM,"];

/// The decrypted strings of a project.
#[derive(Default)]
pub(super) struct ProjectSecrets {
    texts: HashSet<String>,
    errors: Vec<Diagnostic>,
}

impl ProjectSecrets {
    /// Searches the files below `root`, except the fact cache. Fails if any cannot be decrypted, because any
    /// fact may then be secret.
    pub(super) fn find(
        root: &Path,
        cache_directory: &Path,
        vault: &Vault,
    ) -> Result<ProjectSecrets> {
        let mut secrets = ProjectSecrets::default();
        let cache_directory = cache_directory.canonicalize().ok();
        // Links may lead to a directory twice, or in a circle.
        let mut visited: HashSet<_> = cache_directory.into_iter().collect();
        let mut pending = vec![root.to_owned()];
        while let Some(path) = pending.pop() {
            let is_foreign = path.ends_with(".git") || path.ends_with("ansible_collections");
            if is_foreign || !path.canonicalize().is_ok_and(|real| visited.insert(real)) {
                continue;
            }
            let result = if path.is_dir() {
                let entries = path.read_dir().map_err(|e| file_read_error(&path, &e));
                entries.map(|entries| pending.extend(entries.flatten().map(|entry| entry.path())))
            } else {
                secrets.add_file(&path, vault)
            };
            secrets.errors.extend(result.err().map(|error| *error));
        }
        if let Some(example) = secrets.errors.iter().map(|error| &error.summary).min() {
            let count = pluralize(secrets.errors.len(), "secret");
            let error =
                Diagnostic::input(format!("the facts may contain {count} that cannot be read"));
            return Err(Box::new(
                error.note(example.clone()).hint("pass `--vault-password-file FILE`"),
            ));
        }
        Ok(secrets)
    }

    pub(super) fn occur_in(&self, text: &str) -> bool {
        self.texts.contains(text)
            || self
                .texts
                .iter()
                .any(|secret| secret.len() >= MIN_SUBSTRING_BYTES && text.contains(secret.as_str()))
    }

    fn add_file(&mut self, path: &Path, vault: &Vault) -> Result<()> {
        if !path.metadata().is_ok_and(|file| file.is_file() && file.len() <= MAX_FILE_BYTES) {
            return Ok(());
        }
        let bytes = std::fs::read(path).map_err(|e| file_read_error(path, &e))?;
        let Ok(source) = Source::decode(path, bytes) else { return Ok(()) };
        if !CIPHERTEXT_MARKERS.iter().any(|marker| source.text().contains(marker)) {
            return Ok(());
        }
        let source = if is_encrypted(source.text().as_bytes()) {
            // It may be a key or a binary file instead of variables.
            let plain = vault.decrypt_if_encrypted(path, source.text().as_bytes())?;
            let text = String::from_utf8_lossy(plain.as_deref().unwrap_or_default());
            self.add_text(&text);
            Source::secret(path, text)
        } else {
            vault.decrypt_source(source)?
        };
        // A file that is not YAML defines no variables.
        if let Ok(documents) = yaml::parse(&source) {
            documents.nodes.iter().for_each(|node| self.add_node(node, vault));
        }
        Ok(())
    }

    fn add_node(&mut self, node: &Node, vault: &Vault) {
        match node.data() {
            Data::Str(text) if node.place().source.is_secret() => self.add_text(text),
            Data::Vault(ciphertext) => match vault.decrypt_string(ciphertext, node.place()) {
                Ok(text) => self.add_text(&text),
                Err(error) => self.errors.push(*error),
            },
            Data::Unsafe(inner) => self.add_node(inner, vault),
            Data::List(items) => items.iter().for_each(|item| self.add_node(item, vault)),
            Data::Map(entries) => entries.iter().for_each(|(_, item)| self.add_node(item, vault)),
            _ => {}
        }
    }

    fn add_text(&mut self, text: &str) {
        if !text.trim().is_empty() {
            self.texts.insert(text.trim().to_owned());
        }
    }
}
