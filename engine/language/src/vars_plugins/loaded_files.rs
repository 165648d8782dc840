//! Reads variable files for a vars plugin, and recognises their strings in the plugin's results, so
//! that decrypted values stay secret and `!unsafe` ones are not rendered.

use crate::diagnostic::Result;
use crate::source::{Source, SourceLocation};
use crate::vault::Vault;
use crate::yaml::{self, Data, Node};
use protocol::value::{Map, Value};
use std::collections::{HashMap, HashSet};
use std::path::Path;
use std::sync::Arc;

/// What one plugin has read.
#[derive(Default)]
pub(super) struct LoadedFiles {
    /// The strings that were not encrypted.
    plain_strings: HashMap<Arc<str>, SourceLocation>,
    unsafe_strings: HashSet<Arc<str>>,
    has_secrets: bool,
}

impl LoadedFiles {
    /// Returns the decrypted content of a YAML or JSON file.
    pub(super) fn load(&mut self, file: &Path, vault: &Vault) -> Result<Value> {
        let source = vault.read_source(file)?;
        self.has_secrets |= source.is_secret();
        let documents = yaml::parse(&source)?;
        documents.nodes.first().map_or(Ok(Value::Null), |root| self.read(root, false, vault))
    }

    fn read(&mut self, node: &Node, is_unsafe: bool, vault: &Vault) -> Result<Value> {
        Ok(match node.data() {
            Data::Unsafe(inner) => self.read(inner, true, vault)?,
            Data::Vault(ciphertext) => {
                let text = vault.decrypt_string(ciphertext, node.place())?;
                self.has_secrets = true;
                self.unsafe_strings.insert(text.clone());
                Value::Str(text.into())
            }
            Data::Str(text) => {
                if is_unsafe {
                    self.unsafe_strings.insert(text.clone());
                }
                if !node.place().source.is_secret() {
                    self.plain_strings.insert(text.clone(), node.place().clone());
                }
                node.raw_value()
            }
            Data::List(items) => {
                let items = items.iter().map(|item| self.read(item, is_unsafe, vault));
                Value::list(items.collect::<Result<Vec<Value>>>()?)
            }
            Data::Map(pairs) => {
                let mut map = Map::default();
                for (key, value) in pairs {
                    map.insert(key.raw_value(), self.read(value, is_unsafe, vault)?);
                }
                Value::from(map)
            }
            _ => node.raw_value(),
        })
    }

    /// Converts a plugin's result. Only the strings in `templates` will be rendered.
    pub(super) fn to_node(&self, value: &Value, templates: &[Value], plugin: &Path) -> Node {
        let public = SourceLocation::synthetic(&plugin.to_string_lossy());
        // The plugin may have computed any value of its own from a secret.
        let mut location = if self.has_secrets || matches!(value, Value::Secret(_)) {
            SourceLocation { source: Source::secret(plugin, ""), ..public.clone() }
        } else {
            public.clone()
        };
        let convert = |item: &Value| self.to_node(item, templates, plugin);
        let data = match value.reveal() {
            Value::List(items) => {
                return Node::new(public, Data::List(items.iter().map(convert).collect()));
            }
            Value::Map(map) => {
                let keys = LoadedFiles::default();
                let pairs =
                    map.iter().map(|(key, item)| (keys.to_node(key, &[], plugin), convert(item)));
                return Node::new(public, Data::Map(pairs.collect()));
            }
            Value::Str(text) => {
                if !matches!(value, Value::Secret(_)) {
                    location = self.plain_strings.get(&**text).cloned().unwrap_or(location);
                }
                let is_trusted =
                    templates.contains(value) && !self.unsafe_strings.contains(&**text);
                if is_trusted || !text.contains('{') {
                    Data::Str(text.to_arc())
                } else {
                    Data::Unsafe(Node::new(location.clone(), Data::Str(text.to_arc())))
                }
            }
            Value::Bool(flag) => Data::Bool(*flag),
            Value::Int(number) => Data::Int(*number),
            exact @ (Value::BigInt(_) | Value::Temporal(_)) => {
                Data::Exact(exact.to_string().into())
            }
            Value::Float(number) => Data::Float(*number),
            Value::Null | Value::Unknown(_) | Value::Secret(_) => Data::Null,
        };
        Node::new(location, data)
    }
}
