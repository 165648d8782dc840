//! Converts YAML nodes that need no rendering to data.

use super::frame::Frame;
use crate::confinement::Identity;
use crate::diagnostic::Result;
use crate::offline::{self, Cause, CauseKind};
use crate::python::datetime::Temporal;
use crate::template::datetime;
use crate::template::syntax::is_template;
use crate::yaml::{Data, Node};
use protocol::value::Value;
use std::sync::Arc;

/// Converts a node to data without rendering it.
pub(crate) fn unrendered_value(node: &Node) -> Value {
    match node.data() {
        Data::Null => Value::Null,
        Data::Bool(b) => Value::Bool(*b),
        Data::Int(i) => Value::Int(*i),
        Data::Float(f) => Value::Float(*f),
        Data::Str(s) | Data::Vault(s) => Value::Str(s.clone().into()),
        Data::Exact(s) => {
            let (exact, text) = (datetime::parse_exact_scalar(s), || Value::Str(s.clone().into()));
            datetime::as_temporal(&exact)
                .map(Temporal::to_data)
                .or_else(|| Value::parse_integer(&exact.to_string()))
                .unwrap_or_else(text)
        }
        Data::Unsafe(inner) => unrendered_value(inner),
        Data::List(items) => Value::list(items.iter().map(unrendered_value)),
        Data::Map(pairs) => Value::Map(Arc::new(
            pairs.iter().map(|(k, v)| (unrendered_value(k), unrendered_value(v))).collect(),
        )),
    }
}

/// Marks a value as secret if its node comes from an encrypted file, unless it is a boolean or
/// null. A string is also remembered for redaction.
pub(crate) fn with_secrecy(value: Value, node: &Node, frame: &Frame) -> Value {
    if !node.place().source.is_secret() || matches!(value, Value::Null | Value::Bool(_)) {
        return value;
    }
    if let Value::Str(text) = &value {
        frame.engine().vault().record_secret(text.to_arc());
    }
    value.into_secret()
}

/// Decrypts a `!vault` string to a secret value. It is data: templates in it are not rendered. In
/// a tolerant process, a string that cannot be decrypted is unknown.
pub(crate) fn decrypt_value(text: &str, node: &Node, frame: &Frame) -> Result<Value> {
    match frame.engine().vault().decrypt_string(text, node.place()) {
        Ok(plain) => Ok(Value::Str(plain.into()).into_secret_with_ciphertext(text.into())),
        Err(_) if offline::is_tolerant() => {
            let ciphertext: String = text.split_whitespace().collect();
            let identity = Identity::of_input(&describe_secret(node), ciphertext.as_bytes());
            Cause::of_file(CauseKind::Vault, node.place().source.path())
                .record_for(identity.digest());
            Ok(Value::unknown(identity.label()))
        }
        Err(error) => Err(error),
    }
}

/// Returns a noun phrase for a `!vault` string, with the key that it is written under.
fn describe_secret(node: &Node) -> String {
    let (location, file) = (node.place(), node.place().source.path().display());
    let line = location.source.line(location.line).filter(|_| !location.source.is_secret());
    match line.and_then(|line| line.split_once(':')) {
        Some((key, _)) => {
            format!("the secret `{}` in {file}", key.trim_matches([' ', '-', '"', '\'']))
        }
        None => format!("a secret in {file}"),
    }
}

/// Returns a scalar node's value if it needs no rendering; `None` for templates, containers and
/// anything encrypted.
pub(crate) fn constant_value(node: &Node) -> Option<Value> {
    let is_constant = match node.data() {
        Data::Str(text) => !is_template(text),
        Data::List(_) | Data::Map(_) | Data::Vault(_) => false,
        _ => true,
    };
    (is_constant && !node.place().source.is_secret()).then(|| unrendered_value(node))
}
