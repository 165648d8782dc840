//! Decrypts SOPS files. Each value is encrypted separately with a single data key, which is in turn
//! encrypted for each recipient.
//!
//! Sources: <https://github.com/getsops/sops#encryption-protocol> and
//! <https://github.com/getsops/sops#message-authentication-code>.

mod age;
mod data_key;
pub mod decrypted_file;

use crate::{Environment, Failure, Result};
use aes_gcm::aead::{Aead, KeyInit, Payload, consts::U32};
use aes_gcm::{AesGcm, aes::Aes256};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use data_key::decrypt_data_key;
use protocol::byte_text;
use protocol::value::{Map, Value};
use ring::digest::{Context, SHA256, SHA512, digest};

/// Returns a file's `sops` metadata section; `None` if it is not encrypted by SOPS.
pub fn metadata(file: &Value) -> Option<&Value> {
    file.get("sops").filter(|data| data.get("mac").is_some() || data.get("lastmodified").is_some())
}

/// Decrypts documents and verifies their MAC. Also returns the data key.
fn decrypt_with_key(
    documents: &[Value],
    environment: &Environment,
) -> Result<(Vec<Value>, Vec<u8>)> {
    let sops_metadata = documents
        .first()
        .and_then(metadata)
        .ok_or_else(|| Box::new(Failure::new("it is not encrypted by SOPS")))?;
    let key = decrypt_data_key(sops_metadata, environment)?;
    let text = |name: &str| sops_metadata.get(name).map(ToString::to_string).unwrap_or_default();
    let rules = EncryptionRules::of(sops_metadata)?;
    let mut decryptor = Decryptor { key: &key, mac: Context::new(&SHA512), rules };
    if decryptor.rules.mac_only_encrypted {
        // Keeps this MAC distinct from a MAC over all values.
        decryptor.mac.update(digest(&SHA256, b"sops").as_ref());
    }
    let mut decrypted = Vec::new();
    for document in documents {
        let mut data = document.as_map().cloned().unwrap_or_default();
        data.shift_remove("sops");
        decrypted.push(decryptor.decrypt_tree(&data.into(), &mut Vec::new())?);
    }
    let actual_mac: String =
        decryptor.mac.finish().as_ref().iter().map(|byte| format!("{byte:02X}")).collect();
    let expected_mac =
        decrypt_value(&text("mac"), &key, &text("lastmodified")).map(|value| value.to_string());
    match expected_mac {
        Ok(expected_mac) if expected_mac == actual_mac => Ok((decrypted, key)),
        _ => Err(Box::new(
            Failure::new("it was changed without SOPS: its MAC does not match")
                .hint("review the change; if it is legitimate, `sops --ignore-mac` opens it to be saved again"),
        )),
    }
}

/// The rules that select which values must be encrypted.
struct EncryptionRules {
    mac_only_encrypted: bool,
    /// `unencrypted_suffix` and `encrypted_suffix`, in that order.
    suffixes: [Option<String>; 2],
    /// `unencrypted_regex` and `encrypted_regex`, in that order.
    patterns: [Option<fancy_regex::Regex>; 2],
}

impl EncryptionRules {
    /// Reads from a file's SOPS metadata the rules for which values are encrypted.
    fn of(sops_metadata: &Value) -> Result<EncryptionRules> {
        let text = |name: &str| {
            sops_metadata.get(name).map(ToString::to_string).filter(|text| !text.is_empty())
        };
        let pattern = |name: &str| {
            let compiled = text(name).map(|pattern| fancy_regex::Regex::new(&pattern));
            compiled.transpose().map_err(|e| {
                Box::new(
                    Failure::new(format!("its `{name}` is not a valid regular expression"))
                        .note(e.to_string()),
                )
            })
        };
        let mac_only_encrypted = sops_metadata.get("mac_only_encrypted").is_some_and(Value::truthy);
        if mac_only_encrypted
            && (text("encrypted_comment_regex").is_some()
                || text("unencrypted_comment_regex").is_some())
        {
            return Err(Box::new(Failure::new(
                "it selects the values to encrypt by comments, and its MAC does not cover the unencrypted values",
            ).hint("install `sops`, which can verify such files")));
        }
        Ok(EncryptionRules {
            mac_only_encrypted,
            suffixes: [text("unencrypted_suffix"), text("encrypted_suffix")],
            patterns: [pattern("unencrypted_regex")?, pattern("encrypted_regex")?],
        })
    }

    /// Returns whether the value at `path` must be encrypted. The rules are `unencrypted_suffix`,
    /// `encrypted_suffix`, `unencrypted_regex` and `encrypted_regex`; later ones take precedence.
    fn requires_encryption(&self, path: &[String]) -> bool {
        let has_suffix = |suffix: &String| path.iter().any(|name| name.ends_with(suffix.as_str()));
        let matches_pattern = |pattern: &fancy_regex::Regex| {
            path.iter().any(|name| pattern.is_match(name).unwrap_or(false))
        };
        let mut is_required = !self.suffixes[0].as_ref().is_some_and(has_suffix);
        is_required = self.suffixes[1].as_ref().map_or(is_required, has_suffix);
        is_required = is_required && !self.patterns[0].as_ref().is_some_and(matches_pattern);
        self.patterns[1].as_ref().map_or(is_required, matches_pattern)
    }
}

struct Decryptor<'a> {
    key: &'a [u8],
    mac: Context,
    rules: EncryptionRules,
}

impl Decryptor<'_> {
    /// Decrypts a value recursively, adding its leaves to the MAC; `path` is the value's key path.
    fn decrypt_tree(&mut self, value: &Value, path: &mut Vec<String>) -> Result<Value> {
        match value {
            Value::Map(pairs) => {
                let mut data = Map::default();
                for (name, value) in pairs.iter() {
                    path.push(name.to_string());
                    data.insert(name.clone(), self.decrypt_tree(value, path)?);
                    path.pop();
                }
                Ok(data.into())
            }
            // List items share the path of the list. A comment between items is stored as an item,
            // but is neither data nor part of the MAC.
            Value::List(items) => items
                .iter()
                .filter(|item| !item.as_str().is_some_and(is_encrypted_comment))
                .map(|item| self.decrypt_tree(item, path))
                .collect::<Result<Vec<_>>>()
                .map(Value::list),
            Value::Null => Ok(Value::Null),
            leaf => self.decrypt_leaf(leaf, path),
        }
    }

    /// Decrypts a scalar if it is encrypted, and adds it to the MAC. With `mac_only_encrypted`,
    /// plain values are not added, and one that should be encrypted is an error.
    fn decrypt_leaf(&mut self, value: &Value, path: &[String]) -> Result<Value> {
        let text = value.as_str().unwrap_or_default();
        let is_encrypted = text.starts_with("ENC[AES256_GCM,");
        // The rules only need checking if the MAC omits plain values. Otherwise the MAC detects any
        // change.
        if self.rules.mac_only_encrypted
            && !is_encrypted
            && self.rules.requires_encryption(path)
            && !matches!(value.as_str(), Some(""))
        {
            return Err(Box::new(Failure::new(format!(
                "`{}` should be encrypted, and is not",
                path.join(".")
            ))));
        }
        let decrypted = match is_encrypted {
            true => decrypt_value(text, self.key, &format!("{}:", path.join(":")))
                .map_err(|failure| Box::new(failure.note(format!("at `{}`", path.join(".")))))?,
            false => value.clone(),
        };
        if is_encrypted || !self.rules.mac_only_encrypted {
            self.mac.update(
                match &decrypted {
                    Value::Bool(true) => b"True".to_vec(),
                    Value::Bool(false) => b"False".to_vec(),
                    Value::Float(number) => format!("{number}").into_bytes(),
                    other => byte_text::to_raw_bytes(&other.to_string()),
                }
                .as_slice(),
            );
        }
        Ok(if is_encrypted { decrypted.into_secret() } else { decrypted })
    }
}

fn is_encrypted_comment(text: &str) -> bool {
    text.starts_with("ENC[AES256_GCM,") && text.ends_with(",type:comment]")
}

/// Decrypts `ENC[AES256_GCM,data:…,iv:…,tag:…,type:str]` to a value of its type; `key_path` is the
/// additional authenticated data.
fn decrypt_value(text: &str, key: &[u8], key_path: &str) -> Result<Value> {
    let damaged_error =
        || Box::new(Failure::new("a value is damaged, or was moved after it was encrypted"));
    let inner = text
        .strip_prefix("ENC[AES256_GCM,")
        .and_then(|text| text.split(']').next())
        .ok_or_else(damaged_error)?;
    let part = |name: &str| {
        inner.split(',').find_map(|part| part.strip_prefix(name)).ok_or_else(damaged_error)
    };
    let bytes = |name: &str| {
        part(name).and_then(|text| BASE64_STANDARD.decode(text).map_err(|_| damaged_error()))
    };
    let (mut data, nonce, tag) = (bytes("data:")?, bytes("iv:")?, bytes("tag:")?);
    data.extend(tag);
    let nonce = nonce.as_slice().try_into().map_err(|_| damaged_error())?;
    let cipher = AesGcm::<Aes256, U32>::new_from_slice(key).map_err(|_| damaged_error())?;
    let plaintext = cipher
        .decrypt(nonce, Payload { msg: &data, aad: key_path.as_bytes() })
        .map_err(|_| damaged_error())?;
    let plaintext = byte_text::decode_lossless(&plaintext);
    Ok(match part("type:")? {
        "int" => plaintext.parse().map_or_else(|_| Value::str(&plaintext), Value::Int),
        // Every number in a JSON file has this type, and SOPS prints whole ones as integers.
        "float" => match (plaintext.parse(), plaintext.parse()) {
            (Ok(integer), _) if plaintext != "-0" => Value::Int(integer),
            (_, Ok(number)) => Value::Float(number),
            _ => Value::str(&plaintext),
        },
        "bool" => Value::Bool(plaintext.eq_ignore_ascii_case("true")),
        _ => Value::from(plaintext),
    })
}
