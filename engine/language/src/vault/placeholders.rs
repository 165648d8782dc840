//! Placeholders for the encrypted files that a tolerant process cannot decrypt.

use super::{Vault, is_encrypted, sops};
use crate::confinement::{self, Identity};
use crate::files::encrypted;
use crate::offline::{self, CauseKind};
use crate::source::Source;
use protocol::value::Value;
use std::path::Path;

impl Vault {
    /// In `engine diff`, `engine check` and `engine explain`, returns a digest of a file's content if
    /// it is encrypted and no password decrypts it.
    pub fn digest_if_undecryptable(&self, path: &Path, bytes: &[u8]) -> Option<Identity> {
        if offline::is_tolerant()
            && is_encrypted(bytes)
            && self.decrypt_if_encrypted(path, bytes).is_err()
        {
            return Some(encrypted::identify(CauseKind::Vault, path, bytes));
        }
        encrypted::identify_git_crypt(path, bytes)
    }

    /// Returns a variables file that stands in for one that cannot be decrypted. A SOPS file
    /// that turns out to have a key is returned decrypted.
    pub(super) fn placeholder_for(&self, source: &Source) -> Option<Source> {
        let path = source.path();
        if let Some(identity) = self.digest_if_undecryptable(path, source.text().as_bytes()) {
            return Some(encrypted::substitute(path, &identity));
        }
        if !sops::may_be_encrypted(source.text()) {
            return None;
        }
        if !confinement::is_active()
            && let Ok(decrypted) = sops::decrypt_variables(source)
        {
            return decrypted;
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
