//! A reference to a variable, or to a part of one: `nginx.sites[0]['example.org']`.

use language::source::SourceLocation;
use language::template::Binding;
use language::yaml::{Data, Node};
use protocol::value::Value;
use std::fmt;

/// A variable, with an optional path into its value.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Reference {
    /// The host, if the variable is read through `hostvars`.
    pub(super) host: Option<String>,
    pub(super) name: String,
    pub(super) keys: Vec<Key>,
}

/// One step of a path.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) enum Key {
    Name(String),
    Index(i64),
}

impl Reference {
    /// Parses a variable name followed by any number of `.key`, `['key']` and `[index]`. Returns
    /// `None` for anything else.
    pub fn parse(text: &str) -> Option<Reference> {
        let end_of_word = |text: &str| text.find(['.', '[']).unwrap_or(text.len());
        let (name, mut rest) = text.split_at(end_of_word(text));
        let mut keys = Vec::new();
        while !rest.is_empty() {
            let (key, after) = match rest.strip_prefix('.') {
                Some(inner) => {
                    let (word, after) = inner.split_at(end_of_word(inner));
                    if word.is_empty() || word.contains(char::is_whitespace) {
                        return None;
                    }
                    (word.parse().map_or_else(|_| Key::Name(word.to_owned()), Key::Index), after)
                }
                None => parse_subscript(rest.strip_prefix('[')?)?,
            };
            // `template` quotes keys without escaping them.
            if matches!(&key, Key::Name(key) if key.contains(['\'', '\\'])) {
                return None;
            }
            keys.push(key);
            rest = after;
        }
        is_identifier(name).then(|| Reference { host: None, name: name.to_owned(), keys })
    }

    /// Returns the template that reads this reference in the scope of its host.
    pub(super) fn template(&self) -> Node {
        let subscripts: String = self.keys.iter().map(Key::subscript).collect();
        // Inventories may define names that only the `vars` lookup can read.
        let variable = if is_identifier(&self.name) {
            self.name.clone()
        } else {
            format!("lookup('vars', '{}')", self.name)
        };
        let text = format!("{{{{ {variable}{subscripts} }}}}");
        Node::new(SourceLocation::synthetic("explain"), Data::Str(text.into()))
    }

    /// Returns the part of a definition that the path selects, or `None` if it has no such part.
    /// The path ends early at a value whose structure is not visible, such as a template.
    pub(super) fn select(&self, binding: &Binding) -> Option<Binding> {
        self.keys.iter().try_fold(binding.clone(), |binding, key| match &binding {
            Binding::Source(node) => select_node(node, key).map(Binding::Source),
            Binding::Value(Value::Map(map)) => map.get(&key.value()).cloned().map(Binding::Value),
            Binding::Value(Value::List(items)) => key.item(items).cloned().map(Binding::Value),
            Binding::Value(Value::Secret(_) | Value::Unknown(_))
            | Binding::Scope(_)
            | Binding::Scopes(_) => Some(binding.clone()),
            Binding::Value(_) => None,
        })
    }

    /// Returns the dictionary key that the selected value is written under.
    pub(super) fn last_key_name(&self) -> Option<&str> {
        match self.keys.last() {
            None => Some(&self.name),
            Some(Key::Name(name)) => Some(name),
            Some(Key::Index(_)) => None,
        }
    }
}

/// Parses what follows a `[`. Returns the key and the text after the `]`.
fn parse_subscript(text: &str) -> Option<(Key, &str)> {
    if let Some(quote) = text.chars().next().filter(|first| matches!(first, '\'' | '"')) {
        let (key, after) = text[1..].split_once(quote)?;
        return Some((Key::Name(key.to_owned()), after.strip_prefix(']')?));
    }
    let (index, after) = text.split_once(']')?;
    Some((Key::Index(index.parse().ok()?), after))
}

fn is_identifier(text: &str) -> bool {
    text.starts_with(|first: char| !first.is_ascii_digit())
        && text.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_')
}

/// Returns true if a string is rendered when it is used.
pub(super) fn is_template(text: &str) -> bool {
    text.contains("{{") || text.contains("{%")
}

fn select_node(node: &Node, key: &Key) -> Option<Node> {
    match node.data() {
        Data::Map(pairs) => {
            let key = key.value();
            pairs
                .iter()
                .rev()
                .find(|(other, _)| other.raw_value() == key)
                .map(|(_, value)| value.clone())
        }
        Data::List(items) => key.item(items).cloned(),
        Data::Unsafe(inner) => select_node(inner, key),
        Data::Str(text) if is_template(text) => Some(node.clone()),
        _ => None,
    }
}

impl Key {
    fn value(&self) -> Value {
        match self {
            Key::Name(name) => Value::str(name),
            Key::Index(index) => Value::Int(*index),
        }
    }

    /// Returns the list item at this index. A negative index counts from the end.
    fn item<'a, T>(&self, items: &'a [T]) -> Option<&'a T> {
        let Key::Index(index) = *self else { return None };
        let distance = usize::try_from(index.unsigned_abs()).ok()?;
        items.get(if index < 0 { items.len().checked_sub(distance)? } else { distance })
    }

    fn subscript(&self) -> String {
        match self {
            Key::Name(name) => format!("['{name}']"),
            Key::Index(index) => format!("[{index}]"),
        }
    }
}

impl fmt::Display for Reference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(host) = &self.host {
            write!(f, "hostvars['{host}'].")?;
        }
        f.write_str(&self.name)?;
        self.keys.iter().try_for_each(|key| match key {
            Key::Name(name) if is_identifier(name) => write!(f, ".{name}"),
            _ => f.write_str(&key.subscript()),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_parsed() {
        let parsed = |text: &str| Reference::parse(text).map(|reference| reference.to_string());
        assert_eq!(parsed("a.b.0.c-d").unwrap(), "a.b[0]['c-d']");
        assert_eq!(parsed("a[\"x.y]\"][-1]['0']").unwrap(), "a['x.y]'][-1]['0']");
        for text in ["", "1a", "a.", "a..b", "a[", "a[b]", "a['b'", "a[0]b", "a|b", "a.b'c", "/etc"]
        {
            assert_eq!(parsed(text), None, "{text}");
        }
    }
}
