//! Masks secrets in definitions. Rendering marks the secrets in a value, but definitions are shown
//! as written, and overridden ones are never rendered.

use super::reference::is_template;
use language::yaml::{Data, Node};
use protocol::value::{Map, Value};

/// Variables that hold a login or `become` password. They are masked even if they are not encrypted.
pub const PASSWORD_VARIABLES: [&str; 11] = [
    "ansible_password",
    "ansible_ssh_pass",
    "ansible_ssh_password",
    "ansible_become_password",
    "ansible_become_pass",
    "ansible_sudo_pass",
    "ansible_sudo_password",
    "ansible_su_pass",
    "ansible_doas_pass",
    "ansible_private_key",
    "ansible_private_key_passphrase",
];

/// Returns a node's unrendered value, with everything that is or was encrypted marked as secret.
pub(super) fn as_written(node: &Node) -> Value {
    if node.place().source.is_secret() {
        return node.raw_value().into_secret();
    }
    match node.data() {
        Data::Vault(_) => node.raw_value().into_secret(),
        Data::Unsafe(inner) => as_written(inner),
        Data::List(items) => Value::list(items.iter().map(as_written)),
        Data::Map(pairs) => {
            let pairs = pairs.iter().map(|(key, value)| (as_written(key), as_written(value)));
            pairs.collect::<Map>().into()
        }
        _ => node.raw_value(),
    }
}

/// Marks the literals in `written` as secret wherever `model` has a secret. A plain-text value that
/// a secret overrides is often the previous password.
pub(super) fn mask_like(written: &Value, model: &Value) -> Value {
    match (written, model) {
        (Value::Map(entries), Value::Map(models)) => {
            let masked = entries.iter().map(|(key, value)| {
                let model = models.get(key);
                (key.clone(), model.map_or_else(|| value.clone(), |model| mask_like(value, model)))
            });
            masked.collect::<Map>().into()
        }
        _ if model.has_secret() => mask_literals(written),
        _ => written.clone(),
    }
}

/// Marks every value as secret except templates, which show where a secret comes from.
pub(super) fn mask_literals(written: &Value) -> Value {
    match written {
        Value::Str(text) if is_template(text) => written.clone(),
        Value::Null | Value::Unknown(_) => written.clone(),
        Value::List(items) => Value::list(items.iter().map(mask_literals)),
        Value::Map(entries) => {
            let masked = entries.iter().map(|(key, value)| (key.clone(), mask_literals(value)));
            masked.collect::<Map>().into()
        }
        _ => written.clone().into_secret(),
    }
}
