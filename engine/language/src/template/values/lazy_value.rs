//! Entries of containers and scopes, which are rendered when they are first used.

use super::containers::{Dict, List};
use super::errors::from_diagnostic;
use super::frame::{self, Frame};
use super::identify::Template;
use super::{convert, node_values, taint};
use crate::diagnostic::{Diagnostic, Kind};
use crate::template::{datetime, syntax};
use crate::yaml::{Data, Node};
use indexmap::IndexMap;
use minijinja::{Error, Value as JinjaValue};
use protocol::value::Value;
use std::sync::Arc;

/// One entry of a container or scope.
#[derive(Debug, Clone)]
pub(crate) enum LazyValue {
    /// Unconverted data.
    Data(Value),
    /// A node as the user wrote it, and the frame to render it in.
    Source(Node, Arc<Frame>),
    /// A converted template value.
    Ready(JinjaValue),
    /// A converted value that is secret.
    Secret(Box<LazyValue>),
    /// A vaulted value: its ciphertext and its decrypted value.
    Encrypted(Arc<str>, Box<LazyValue>),
    /// The entry's own template is undefined. This is an error once the entry is used.
    Undefined(Arc<Diagnostic>),
    /// The entry's own template failed.
    Failed(Arc<Diagnostic>),
}

impl LazyValue {
    /// Returns the value if it is available without evaluation.
    pub(crate) fn known_data(&self) -> Option<Value> {
        match self {
            LazyValue::Data(value) => Some(value.clone()),
            LazyValue::Source(node, _) => node
                .as_str()
                .filter(|text| !text.contains("{{") && !text.contains("{%"))
                .map(Value::str),
            LazyValue::Ready(value) => value.as_str().map(Value::str),
            LazyValue::Secret(inner) | LazyValue::Encrypted(_, inner) => inner.known_data(),
            LazyValue::Undefined(_) | LazyValue::Failed(_) => None,
        }
    }

    /// Returns true if the value needs no further rendering or conversion.
    pub(crate) fn is_resolved(&self) -> bool {
        match self {
            LazyValue::Data(v) => !matches!(v, Value::List(_) | Value::Map(_) | Value::Secret(_)),
            LazyValue::Source(..) => false,
            _ => true,
        }
    }

    /// Renders the value's template and converts its top level to a template value. `name`
    /// identifies it in messages.
    pub(crate) fn resolve(&self, name: Option<&str>) -> LazyValue {
        match self {
            LazyValue::Data(Value::List(l)) => LazyValue::Ready(JinjaValue::from_object(
                List::new(l.iter().cloned().map(LazyValue::Data).collect()),
            )),
            LazyValue::Data(Value::Map(m)) => {
                let entries = m
                    .iter()
                    .map(|(k, v)| (convert::to_jinja(k.clone()), LazyValue::Data(v.clone())))
                    .collect();
                LazyValue::Ready(JinjaValue::from_object(Dict::new(entries, name)))
            }
            LazyValue::Data(Value::Secret(v)) => {
                let secret =
                    LazyValue::Secret(Box::new(LazyValue::Data(v.reveal().clone()).resolve(name)));
                v.ciphertext().map_or_else(
                    || secret.clone(),
                    |text| LazyValue::Encrypted(text.clone(), Box::new(secret.clone())),
                )
            }
            LazyValue::Source(node, frame) => resolve_node(node, frame, name),
            other => other.clone(),
        }
    }

    /// Returns the value for a template; an unknown value or a secret taints the running template.
    pub(crate) fn value(&self) -> JinjaValue {
        match self {
            LazyValue::Data(Value::Unknown(label)) => taint::unknown_value(label),
            LazyValue::Data(v) => convert::to_jinja(v.clone()),
            LazyValue::Ready(v) => v.clone(),
            LazyValue::Secret(inner) => {
                taint::record_secret(inner);
                inner.value()
            }
            LazyValue::Encrypted(text, _) if taint::keeps_encrypted() => {
                JinjaValue::from(text.as_ref())
            }
            LazyValue::Encrypted(_, inner) => inner.value(),
            LazyValue::Source(..) => self.resolve(None).value(),
            LazyValue::Undefined(cause) | LazyValue::Failed(cause) => {
                JinjaValue::from(from_diagnostic(cause.as_ref().clone()))
            }
        }
    }

    /// Returns the value as data without tainting the current template. Unknown and secret parts
    /// stay marked in place.
    pub(crate) fn data(&self) -> Result<Value, Error> {
        match self {
            LazyValue::Data(v) => Ok(v.clone()),
            LazyValue::Ready(v) => convert::to_data(v),
            LazyValue::Secret(inner) => Ok(inner.data()?.into_secret()),
            LazyValue::Encrypted(text, inner) => {
                Ok(inner.data()?.into_secret_with_ciphertext(text.clone()))
            }
            LazyValue::Source(..) => self.resolve(None).data(),
            LazyValue::Undefined(cause) | LazyValue::Failed(cause) => {
                Err(from_diagnostic(cause.as_ref().clone()))
            }
        }
    }
}

/// Resolves a YAML node by one level: renders a template, decrypts a vaulted value, or makes a
/// container whose entries stay lazy.
fn resolve_node(node: &Node, frame: &Arc<Frame>, name: Option<&str>) -> LazyValue {
    match node.data() {
        Data::Str(text) if syntax::is_template(text) => match render_variable(text, node, frame) {
            slot @ (LazyValue::Ready(_) | LazyValue::Data(_))
                if node.place().source.is_secret() =>
            {
                LazyValue::Secret(Box::new(slot))
            }
            // A definition such as `password: "{{ db_password }}"` is meant to have a value.
            slot @ LazyValue::Undefined(_) => {
                super::unreadable::with_all_defined(|| render_variable(text, node, frame))
                    .unwrap_or(slot)
            }
            slot => slot,
        },
        Data::List(items) => {
            let slots = items.iter().map(|n| frame::lazy_node(n, frame)).collect();
            LazyValue::Ready(JinjaValue::from_object(List::new(slots)))
        }
        Data::Map(pairs) => match lazy_entries(pairs, frame) {
            Ok(entries) => LazyValue::Ready(JinjaValue::from_object(Dict::new(entries, name))),
            Err(unknown_or_failed) => unknown_or_failed,
        },
        Data::Unsafe(inner) => LazyValue::Data(node_values::with_secrecy(
            node_values::unrendered_value(inner),
            node,
            frame,
        ))
        .resolve(name),
        Data::Exact(text) if !node.place().source.is_secret() => {
            LazyValue::Ready(datetime::parse_exact_scalar(text))
        }
        Data::Vault(text) => {
            let decrypted = match node_values::decrypt_value(text, node, frame) {
                Ok(value) => LazyValue::Data(value).resolve(name),
                Err(error) => LazyValue::Failed(Arc::from(error)),
            };
            LazyValue::Encrypted(text.clone(), Box::new(decrypted))
        }
        _ => LazyValue::Data(node_values::with_secrecy(
            node_values::unrendered_value(node),
            node,
            frame,
        ))
        .resolve(name),
    }
}

/// Renders a mapping's keys and pairs them with unrendered values. The error is the first key that
/// is unknown, secret, undefined or failed.
fn lazy_entries(
    pairs: &[(Node, Node)],
    frame: &Arc<Frame>,
) -> Result<IndexMap<JinjaValue, LazyValue>, LazyValue> {
    let mut entries = IndexMap::with_capacity(pairs.len());
    for (key, value) in pairs {
        let key = match key.data() {
            Data::Str(text) if syntax::is_template(text) => match render_variable(text, key, frame)
            {
                LazyValue::Ready(key) => key,
                other => return Err(other),
            },
            _ => convert::to_jinja(node_values::unrendered_value(key)),
        };
        entries.insert(key, frame::lazy_node(value, frame));
    }
    Ok(entries)
}

/// Renders a variable's template, and stores in the result whether it is unknown, secret, undefined
/// or failed.
fn render_variable(text: &str, node: &Node, frame: &Arc<Frame>) -> LazyValue {
    let (result, dependencies) =
        taint::run_isolated(|| frame.engine().evaluate(text, node.place(), frame));
    let result = dependencies.redact(result, frame.engine().vault());
    if !dependencies.unknown.is_empty() {
        let unknown = Value::unknown(dependencies.unknown_names());
        let unknown = Template::new(text, node.place()).label_if_unknown(unknown, frame);
        return LazyValue::Data(if dependencies.secret { unknown.into_secret() } else { unknown });
    }
    match result {
        Ok(v) if dependencies.secret => LazyValue::Secret(Box::new(LazyValue::Ready(v))),
        Ok(v) => LazyValue::Ready(v),
        Err(d) if d.kind == Kind::Undefined => LazyValue::Undefined(Arc::from(d)),
        Err(d) => LazyValue::Failed(Arc::from(d)),
    }
}
