//! Parses YAML as Ansible does, into values with source locations.

pub(crate) mod ciphertexts;
mod compose;
mod diagnostics;
mod json;
mod scalars;
mod tags;
pub(crate) mod writer;

use crate::diagnostic::Result;
use crate::source::{Source, SourceLocation};
use protocol::value::Value;
use std::sync::Arc;
pub use writer::{to_folded_yaml, to_yaml};

/// A value and its source location. Cloning is cheap, and aliases share their anchor's node.
#[derive(Debug, Clone)]
pub struct Node(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    location: SourceLocation,
    data: Data,
}

/// The content of a node. Strings may contain templates, except those marked [`Data::Unsafe`].
#[derive(Debug, Clone)]
pub enum Data {
    /// `null`, `~` or an empty value.
    Null,
    /// `true`, `yes`, `on`, …
    Bool(bool),
    /// An integer. `0644` is octal.
    Int(i64),
    /// A float.
    Float(f64),
    /// A string.
    Str(Arc<str>),
    /// A date, timestamp or integer beyond 64 bits, kept as written. Templates convert it to its
    /// real type.
    Exact(Arc<str>),
    /// `!vault`: a string that is still encrypted.
    Vault(Arc<str>),
    /// `!unsafe`: never rendered.
    Unsafe(Node),
    /// A list.
    List(Vec<Node>),
    /// An ordered dictionary. For duplicate keys, the last value is kept.
    Map(Vec<(Node, Node)>),
}

impl Node {
    /// Creates a node.
    pub fn new(location: SourceLocation, data: Data) -> Node {
        Node(Arc::new(Inner { location, data }))
    }
    /// Returns the node's source location.
    pub fn place(&self) -> &SourceLocation {
        &self.0.location
    }
    /// Returns true if a string value anywhere in the node equals `text`, which is then trusted as
    /// an expression. Keys, `!unsafe` values and `!vault` values are ignored.
    pub fn contains_string(&self, text: &str) -> bool {
        match self.data() {
            Data::Str(string) | Data::Exact(string) => **string == *text,
            Data::List(items) => items.iter().any(|item| item.contains_string(text)),
            Data::Map(pairs) => pairs.iter().any(|(_, value)| value.contains_string(text)),
            _ => false,
        }
    }
    /// Returns true if both are clones of one node; equal content is not enough.
    pub fn ptr_eq(&self, other: &Node) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
    /// Returns the node's memory address. It identifies the node and its clones as long as any of
    /// them is alive.
    pub fn address(&self) -> usize {
        Arc::as_ptr(&self.0).addr()
    }
    /// Returns the node's content.
    pub fn data(&self) -> &Data {
        &self.0.data
    }
    /// Returns the string, if the node is a plain string.
    pub fn as_str(&self) -> Option<&str> {
        match self.data() {
            Data::Str(s) | Data::Exact(s) => Some(s),
            _ => None,
        }
    }
    /// Returns the items, if it is a list.
    pub fn as_list(&self) -> Option<&[Node]> {
        match self.data() {
            Data::List(l) => Some(l),
            _ => None,
        }
    }
    /// Returns the pairs, if it is a dictionary.
    pub fn as_map(&self) -> Option<&[(Node, Node)]> {
        match self.data() {
            Data::Map(m) => Some(m),
            _ => None,
        }
    }
    /// Returns the value for a string key.
    pub fn get(&self, key: &str) -> Option<&Node> {
        self.as_map()?.iter().rev().find(|(k, _)| k.as_str() == Some(key)).map(|(_, v)| v)
    }
    /// Returns true if it is null.
    pub fn is_null(&self) -> bool {
        matches!(self.data(), Data::Null)
    }
    /// Returns the value as written, without rendering templates or decrypting.
    pub fn raw_value(&self) -> Value {
        match self.data() {
            Data::Null => Value::Null,
            Data::Bool(b) => Value::Bool(*b),
            Data::Int(i) => Value::Int(*i),
            Data::Float(f) => Value::Float(*f),
            Data::Str(s) | Data::Exact(s) | Data::Vault(s) => Value::Str(s.clone().into()),
            Data::Unsafe(inner) => inner.raw_value(),
            Data::List(items) => Value::list(items.iter().map(Node::raw_value)),
            Data::Map(pairs) => Value::Map(Arc::new(
                pairs.iter().map(|(k, v)| (k.raw_value(), v.raw_value())).collect(),
            )),
        }
    }
    /// Returns the type name used in messages.
    pub fn type_name(&self) -> &'static str {
        match self.data() {
            Data::Null => "null",
            Data::Bool(_) => "boolean",
            Data::Int(_) => "integer",
            Data::Float(_) => "number",
            Data::Str(_) | Data::Exact(_) | Data::Vault(_) => "string",
            Data::Unsafe(n) => n.type_name(),
            Data::List(_) => "list",
            Data::Map(_) => "dictionary",
        }
    }
}

/// The documents of a file, and any warnings about duplicate keys.
#[derive(Debug, Clone)]
pub struct Documents {
    /// One node per document. An empty file has none.
    pub nodes: Vec<Node>,
    /// The warnings, with their source locations.
    pub warnings: Vec<crate::diagnostic::Diagnostic>,
}

/// Parses YAML. Empty text has no documents.
///
/// # Errors
/// The YAML is invalid. The error has the location and a hint.
pub fn parse(source: &Source) -> Result<Documents> {
    compose::compose(source).map_err(|mut error| {
        if source.is_secret() {
            // The label and hints quote the source line.
            (error.label, error.hints) = (None, Vec::new());
        }
        error
    })
}

#[cfg(test)]
mod tests;
