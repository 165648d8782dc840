//! Placeholders for the encrypted files that the sandboxed `engine diff` cannot decrypt.

use super::{Vault, is_encrypted, sops};
use crate::confinement::{self, Identity};
use crate::source::Source;
use protocol::value::Value;
use std::path::Path;

impl Vault {
    /// In `engine diff` (a confined process), returns a digest of a file's content if it is
    /// encrypted with Ansible Vault and no password decrypts it.
    pub fn digest_if_undecryptable(&self, path: &Path, bytes: &[u8]) -> Option<Identity> {
        let description = || format!("the encrypted file {}", path.display());
        (confinement::is_active()
            && is_encrypted(bytes)
            && self.decrypt_if_encrypted(path, bytes).is_err())
        .then(|| Identity::of_input(&description(), bytes))
    }

    /// Returns a variables file that stands in for one that cannot be decrypted.
    pub(super) fn placeholder_for(&self, source: &Source) -> Option<Source> {
        let path = source.path();
        if let Some(identity) = self.digest_if_undecryptable(path, source.text().as_bytes()) {
            let marker =
                (confinement::unreadable_source_variable(path), Value::from(identity.label()));
            return Some(Source::new(path, Value::map([marker]).to_json().to_string()));
        }
        if !sops::may_be_encrypted(source.text()) {
            return None;
        }
        let file = crate::yaml::parse(source).ok()?.nodes.first()?.raw_value();
        services::sops::metadata(&file)?;
        let mut variables = file.as_map()?.clone();
        variables.shift_remove("sops");
        Some(Source::new(path, with_vault_tags(&variables.into())))
    }
}

/// Formats the data of a SOPS file as YAML in which each encrypted value is a `!vault` string, so
/// that it is unknown on its own. Each key starts a line, because messages take it from there.
fn with_vault_tags(value: &Value) -> String {
    match value {
        Value::Str(text) if text.starts_with("ENC[") => format!("!vault {}", value.to_json()),
        Value::List(items) => {
            format!("[{}]", items.iter().map(with_vault_tags).collect::<Vec<_>>().join(", "))
        }
        Value::Map(entries) => {
            let entry = |(key, item): (&Value, &Value)| {
                format!("\n  {}: {}", key.to_json(), with_vault_tags(item))
            };
            format!("{{{}}}", entries.iter().map(entry).collect::<Vec<_>>().join(","))
        }
        other => other.to_json().to_string(),
    }
}
