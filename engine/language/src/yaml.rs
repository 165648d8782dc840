//! YAML as Ansible reads it: text to values, each with its place.

mod advice;
mod compose;
mod json;
mod scalars;
mod tags;
pub(crate) mod writer;

use crate::diagnostic::Result;
use crate::source::{Place, Source};
use modules::value::Value;
use std::sync::Arc;
pub use writer::{to_folded_yaml, to_indented_yaml, to_yaml};

/// A value with its place. Cloning is cheap; anchors and aliases share.
#[derive(Debug, Clone)]
pub struct Node(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    place: Place,
    data: Data,
}

/// What a node holds. Strings may hold templates, except those marked [`Data::Unsafe`].
#[derive(Debug, Clone)]
pub enum Data {
    /// `null`, `~`, nothing.
    Null,
    /// `true`, `yes`, `on`, …
    Bool(bool),
    /// A whole number; `0644` is octal.
    Int(i64),
    /// A number.
    Float(f64),
    /// Text.
    Str(Arc<str>),
    /// A date, a moment or a whole number beyond 64 bits, as written: templates compute with it.
    Exact(Arc<str>),
    /// `!vault`: text still encrypted.
    Vault(Arc<str>),
    /// `!unsafe`: never rendered.
    Unsafe(Node),
    /// A list.
    List(Vec<Node>),
    /// A dictionary in order; of duplicate keys the last is kept.
    Map(Vec<(Node, Node)>),
}

impl Node {
    /// Returns a node made by the program or by a parser.
    pub fn new(place: Place, data: Data) -> Node {
        Node(Arc::new(Inner { place, data }))
    }
    /// Returns where it stands.
    pub fn place(&self) -> &Place {
        &self.0.place
    }
    /// Returns true if a string value anywhere in the node equals `text`, which may then be taken as an expression. Keys, `!unsafe` and
    /// `!vault` values do not count.
    pub fn holds(&self, text: &str) -> bool {
        match self.data() {
            Data::Str(written) | Data::Exact(written) => **written == *text,
            Data::List(items) => items.iter().any(|item| item.holds(text)),
            Data::Map(pairs) => pairs.iter().any(|(_, value)| value.holds(text)),
            _ => false,
        }
    }
    /// Returns true if both are clones of one node; equal content is not enough.
    pub fn is(&self, other: &Node) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
    /// Returns the node's memory address, an identity that it shares with its clones while one of them lives.
    pub fn address(&self) -> usize {
        Arc::as_ptr(&self.0).addr()
    }
    /// Returns what it holds.
    pub fn data(&self) -> &Data {
        &self.0.data
    }
    /// Returns the text, if it is plain text.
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
    /// Returns the value under a text key.
    pub fn get(&self, key: &str) -> Option<&Node> {
        self.as_map()?.iter().rev().find(|(k, _)| k.as_str() == Some(key)).map(|(_, v)| v)
    }
    /// Returns true if it is null.
    pub fn is_null(&self) -> bool {
        matches!(self.data(), Data::Null)
    }
    /// Returns the value as written: templates stay text, encrypted text stays encrypted.
    pub fn raw(&self) -> Value {
        match self.data() {
            Data::Null => Value::Null,
            Data::Bool(b) => Value::Bool(*b),
            Data::Int(i) => Value::Int(*i),
            Data::Float(f) => Value::Float(*f),
            Data::Str(s) | Data::Exact(s) | Data::Vault(s) => Value::Str(s.clone()),
            Data::Unsafe(inner) => inner.raw(),
            Data::List(items) => Value::list(items.iter().map(Node::raw)),
            Data::Map(pairs) => Value::Map(Arc::new(pairs.iter().map(|(k, v)| (k.raw(), v.raw())).collect())),
        }
    }
    /// Returns the name of its type in messages.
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

/// The documents of a file, and warnings (duplicate keys) with their places.
#[derive(Debug, Clone)]
pub struct Documents {
    /// One node a document; an empty file has none.
    pub nodes: Vec<Node>,
    /// Warnings.
    pub warnings: Vec<crate::diagnostic::Diagnostic>,
}

/// Reads a text. An empty one has no documents.
///
/// # Errors
/// YAML that cannot be read, with the line and what to do about it.
pub fn parse(source: &Source) -> Result<Documents> {
    compose::compose(source).map_err(|mut error| {
        if source.is_secret() {
            // They quote the line.
            (error.label, error.hints) = (None, Vec::new());
        }
        error
    })
}

#[cfg(test)]
mod tests;
