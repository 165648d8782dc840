//! The `vault` and `unvault` filters, which use the Ansible Vault format with a password supplied
//! by the template.

use crate::source::SourceLocation;
use crate::template::scope::omit::without_omitted;
use crate::template::scope::volatile::are_volatile_values_constant;
use crate::template::values::call_arguments::{Call, DataFilter};
use crate::template::values::convert::{to_data, to_plain_data};
use crate::template::values::errors::template_error;
use crate::template::values::frame::{Frame, record_volatile_use};
use crate::template::values::taint;
use crate::vault::{self, DEFAULT_ID, Vault, VaultPassword};
use minijinja::{Error, Value as JinjaValue};
use protocol::byte_text;
use protocol::value::{Map, Value};

/// The default vault ID for these filters.
const DEFAULT_FILTER_VAULT_ID: &str = "filter_default";

pub(crate) const FILTERS: &[(&str, DataFilter)] =
    &[("vault", vault_filter), ("unvault", unvault_filter)];

/// The valid values of `vault_behavior`.
const VAULT_BEHAVIOURS: [&str; 4] = ["decrypt", "keep_encrypted", "redact", "fail"];

/// Prepares a value for `to_yaml` according to `vault_behavior`: secrets are decrypted (the
/// default), kept encrypted, redacted, or cause an error.
pub(crate) fn with_vault_behaviour(
    value: &JinjaValue,
    behaviour: Option<&str>,
) -> Result<Value, Error> {
    let behaviour = behaviour.unwrap_or(VAULT_BEHAVIOURS[0]);
    if !VAULT_BEHAVIOURS.contains(&behaviour) {
        return Err(template_error(format!(
            "The vault parameter must be one of {}",
            VAULT_BEHAVIOURS.join(", ")
        )));
    }
    if behaviour == "decrypt" {
        return to_plain_data(value).map(without_omitted);
    }
    let value = without_omitted(to_data(value)?);
    match value.first_unknown() {
        Some(label) => Err(taint::unknown_error(label)),
        None => apply_vault_behaviour(&value, behaviour, false),
    }
}

/// Returns true if a string contains a decrypted secret. Strings built by the template are not
/// marked secret themselves.
fn contains_decrypted_secret(value: &Value) -> bool {
    const MIN_SECRET_BYTES: usize = 4;
    let contains_secret = |text: &str| {
        let found_secrets = Frame::current()
            .map(|frame| frame.engine().vault().secrets_in(text))
            .unwrap_or_default();
        found_secrets
            .iter()
            .any(|secret| secret.len() >= MIN_SECRET_BYTES || secret.as_ref() == text)
    };
    taint::current().secret && value.as_str().is_some_and(contains_secret)
}

/// Applies `keep_encrypted`, `redact` or `fail` to each secret in a value; `secret` is true inside
/// a secret container.
fn apply_vault_behaviour(value: &Value, behaviour: &str, secret: bool) -> Result<Value, Error> {
    match value {
        Value::Secret(inner) => match (inner.ciphertext(), behaviour) {
            (Some(_), "keep_encrypted") => Ok(value.clone()),
            _ => apply_vault_behaviour(inner.reveal(), behaviour, true),
        },
        Value::List(items) => items
            .iter()
            .map(|item| apply_vault_behaviour(item, behaviour, secret))
            .collect::<Result<Vec<_>, _>>()
            .map(Value::list),
        Value::Map(map) => {
            let pairs = map.iter().map(|(key, item)| {
                Ok((
                    apply_vault_behaviour(key, behaviour, secret && key.has_secret())?,
                    apply_vault_behaviour(item, behaviour, secret)?,
                ))
            });
            pairs.collect::<Result<Map, Error>>().map(Value::from)
        }
        // Nulls and booleans reveal nothing worth redacting.
        Value::Null | Value::Bool(_) => Ok(value.clone()),
        _ if !secret && !contains_decrypted_secret(value) => Ok(value.clone()),
        _ if behaviour == "redact" => Ok("<redacted>".into()),
        _ if behaviour == "fail" => Err(template_error("Attempted to dump a vaulted value")),
        _ => {
            let text = Frame::current()
                .and_then(|frame| frame.engine().vault().ciphertext_of(value.as_str()?));
            let reason = "a secret cannot stay encrypted: it is not a separately encrypted string (`engine vault encrypt-string` makes one)";
            text.map(|text| value.clone().into_secret_with_ciphertext(text))
                .ok_or_else(|| template_error(reason))
        }
    }
}

/// Implements the `vault` filter: encrypts a string with the given password. With `wrap_object`,
/// returns the plaintext marked as secret.
fn vault_filter(value: &Value, call: &Call) -> Result<Value, Error> {
    let secret = password_and_vault_id(call, [2, 4])?;
    let Value::Str(plaintext) = value else {
        return Err(template_error(format!(
            "Can only vault strings, instead we got <class '{}'>.",
            value.python_type()
        )));
    };
    if call.flag(3, "wrap_object")? {
        taint::mark_secret();
        return Ok(value.clone());
    }
    let salt = call.text(1, "salt")?;
    if salt.as_deref() == Some("") {
        return Err(template_error("Unable to encrypt: Empty or invalid salt passed to encrypt()"));
    }
    if salt.is_none() {
        record_volatile_use("a random salt");
    }
    let salt = salt.or_else(|| are_volatile_values_constant().then(|| "constant".to_owned()));
    let encrypted = vault::encrypt_with(
        &byte_text::to_raw_bytes(plaintext),
        &secret,
        salt.as_deref().map(str::as_bytes),
    );
    encrypted
        .map(Value::from)
        .map_err(|e| template_error(format!("Unable to encrypt: {}", e.summary)))
}

/// Implements the `unvault` filter: decrypts a string with the given password and marks it secret.
/// An unencrypted string is returned unchanged.
fn unvault_filter(value: &Value, call: &Call) -> Result<Value, Error> {
    let secret = password_and_vault_id(call, [1, 2])?;
    let Value::Str(text) = value else {
        return Err(template_error(format!(
            "Vault should be in the form of a string, instead we got <class '{}'>.",
            value.python_type()
        )));
    };
    if !vault::is_encrypted(text.as_bytes()) {
        return Ok(value.clone());
    }
    let plaintext = Vault::new(vec![secret])
        .decrypt_string(text, &SourceLocation::synthetic("unvault"))
        .map_err(|e| {
            let details =
                e.notes.iter().fold(e.summary.clone(), |all, note| format!("{all}: {note}"));
            template_error(format!("Unable to decrypt: {details}"))
        })?;
    if let Some(frame) = Frame::current() {
        frame.engine().vault().record_secret(plaintext.clone());
    }
    taint::mark_secret();
    Ok(Value::Str(plaintext.into()))
}

/// Returns the password and vault ID of a `vault` or `unvault` call. `vault_id_positions` are those
/// of the argument `vault_id` and its older name, `vaultid`.
fn password_and_vault_id(
    call: &Call,
    vault_id_positions: [usize; 2],
) -> Result<VaultPassword, Error> {
    let password = match call.required_data(0, "secret")? {
        Value::Str(password) => {
            Frame::current()
                .inspect(|frame| frame.engine().vault().record_secret(password.to_arc()));
            password.as_bytes().to_vec()
        }
        other => {
            return Err(template_error(format!(
                "Secret passed is required to be a string, instead we got <class '{}'>.",
                other.python_type()
            )));
        }
    };
    let id = call
        .text(vault_id_positions[0], "vault_id")?
        .or(call.text(vault_id_positions[1], "vaultid")?);
    let id = id.unwrap_or_else(|| DEFAULT_FILTER_VAULT_ID.into());
    Ok(VaultPassword {
        id: if id.is_empty() { DEFAULT_ID.into() } else { id },
        password,
        source: None,
    })
}
