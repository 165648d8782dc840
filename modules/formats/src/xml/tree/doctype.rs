//! Entities declared in a DOCTYPE's internal subset. External entities are never fetched.

use super::{ParseOptions, Tree, escape};
use std::cell::Cell;
use std::collections::HashMap;
use std::rc::Rc;

/// Limits on entity expansion: the total size per document, and the nesting depth.
const MAX_EXPANDED_BYTES: usize = 8 << 20;
const MAX_ENTITY_DEPTH: usize = 20;

/// The entities of a document.
#[derive(Debug, Clone, Default)]
pub(super) struct Entities {
    /// The replacement text of each entity, or `None` for an external entity.
    declared: Rc<HashMap<String, Option<String>>>,
    /// True if more entities may be declared externally, so that an unknown entity is not an error.
    allows_undeclared: bool,
    /// The total number of bytes expanded, including nested expansions.
    expanded_bytes: Rc<Cell<usize>>,
    /// The entity nesting depth of the text being parsed.
    depth: usize,
}

/// Text with its references expanded, plus its source spelling if it references one of the
/// document's entities.
pub(super) struct Resolved {
    pub(super) text: String,
    pub(super) source: Option<String>,
}

impl Entities {
    /// Parses the DOCTYPE that starts `text` and records its entities. Returns its length in bytes.
    pub(super) fn parse_doctype(&mut self, text: &str) -> Result<usize, String> {
        let unclosed = || "the document type is not closed".to_string();
        let (head, mut offset) = take_until_unquoted(text, &['[', '>']).ok_or_else(unclosed)?;
        self.allows_undeclared |= ["SYSTEM", "PUBLIC"]
            .iter()
            .any(|word| head.split_whitespace().any(|part| part == *word));
        if !text[..offset].ends_with('[') {
            return Ok(offset);
        }
        loop {
            let rest = &text[offset..];
            offset += rest.len() - rest.trim_start().len();
            let rest = &text[offset..];
            let length = if rest.starts_with(']') {
                let end = rest.find('>').ok_or_else(unclosed)?;
                return Ok(offset + end + 1);
            } else if let Some(comment) = rest.strip_prefix("<!--") {
                7 + comment.find("-->").ok_or_else(unclosed)?
            } else if rest.starts_with("<?") {
                2 + rest.find("?>").ok_or_else(unclosed)?
            } else if rest.starts_with('%') {
                self.allows_undeclared = true;
                1 + rest.find(';').ok_or_else(unclosed)?
            } else {
                let (inner, length) = take_until_unquoted(rest, &['>']).ok_or_else(unclosed)?;
                if let Some(entity) = inner.strip_prefix("<!ENTITY") {
                    self.declare(entity);
                }
                length
            };
            offset += length;
        }
    }

    /// Records an entity, given the text after `<!ENTITY`. Parameter entities and repeated
    /// declarations are ignored.
    fn declare(&mut self, declaration: &str) {
        let declaration = declaration.trim();
        let Some((name, value)) =
            declaration.split_once(char::is_whitespace).filter(|(name, _)| *name != "%")
        else {
            return;
        };
        let value = value.trim();
        let quote = value.chars().next().filter(|c| matches!(c, '"' | '\''));
        let value = quote.and_then(|quote| value[1..].split(quote).next()).map(|value| {
            // Character references are expanded at declaration, and entity references at use.
            let mut parts = value.split("&#");
            let first = parts.next().unwrap_or_default().to_string();
            parts.fold(first, |text, part| {
                match part
                    .split_once(';')
                    .and_then(|(digits, rest)| Some((decode_character_reference(digits)?, rest)))
                {
                    Some((character, rest)) => format!("{text}{character}{rest}"),
                    None => format!("{text}&#{part}"),
                }
            })
        });
        // The first declaration wins.
        Rc::make_mut(&mut self.declared).entry(name.to_string()).or_insert(value);
    }

    /// Expands the character and entity references in text content, or in an attribute value if
    /// `attribute` is true. Entities in attribute values must not contain markup.
    pub(super) fn resolve(&self, raw: &str, attribute: bool) -> Result<Resolved, String> {
        self.resolve_at_depth(raw, attribute, self.depth)
    }

    /// Expands the character and entity references in `raw`, which is nested in `depth` entities.
    fn resolve_at_depth(
        &self,
        raw: &str,
        attribute: bool,
        depth: usize,
    ) -> Result<Resolved, String> {
        let (mut text, mut source, mut uses_custom_entity) =
            (String::with_capacity(raw.len()), String::new(), false);
        let mut rest = raw;
        while let Some(at) = rest.find('&') {
            let (name, after) = rest[at + 1..].split_once(';').ok_or("EntityRef: expecting ';'")?;
            text.push_str(&rest[..at]);
            source.push_str(&escape(&rest[..at], attribute));
            rest = after;
            let character = match name {
                "amp" => Some('&'),
                "lt" => Some('<'),
                "gt" => Some('>'),
                "quot" => Some('"'),
                "apos" => Some('\''),
                _ => match name.strip_prefix('#') {
                    Some(digits) => Some(
                        decode_character_reference(digits)
                            .ok_or("xmlParseCharRef: invalid value")?,
                    ),
                    None => None,
                },
            };
            if let Some(character) = character {
                text.push(character);
                source.push_str(&escape(character.encode_utf8(&mut [0; 4]), attribute));
                continue;
            }
            text.push_str(&self.expand_entity(name, attribute, depth)?);
            source.push_str(&format!("&{name};"));
            uses_custom_entity = true;
        }
        text.push_str(rest);
        source.push_str(&escape(rest, attribute));
        Ok(Resolved { text, source: uses_custom_entity.then_some(source) })
    }

    /// Returns the expanded text of an entity; empty if it is external or may be declared
    /// externally. Fails if it is undefined or exceeds the size or depth limit.
    fn expand_entity(&self, name: &str, attribute: bool, depth: usize) -> Result<String, String> {
        let value = match self.declared.get(name) {
            Some(Some(value)) => value.clone(),
            Some(None) => return Ok(String::new()),
            None if self.allows_undeclared => return Ok(String::new()),
            None => return Err(format!("Entity '{name}' not defined")),
        };
        self.expanded_bytes.set(self.expanded_bytes.get() + value.len());
        if depth >= MAX_ENTITY_DEPTH || self.expanded_bytes.get() > MAX_EXPANDED_BYTES {
            return Err(format!("Entity '{name}' exceeds the expansion limit"));
        }
        let markup = value.contains('<');
        if markup && attribute {
            return Err("Unescaped '<' not allowed in attributes values".to_string());
        }
        if !markup {
            return Ok(self.resolve_at_depth(&value, attribute, depth + 1)?.text);
        }
        // Elements inside an entity cannot be edited, so only their text is used.
        let inner = Entities { depth: depth + 1, ..self.clone() };
        let tree = Tree::parse_with(&format!("<x>{value}</x>"), ParseOptions::default(), inner)?;
        Ok(tree.string_value(tree.root()))
    }
}

/// Decodes the digits of a numeric character reference (`233` or `xe9`). Returns `None` if they are
/// invalid or mean NUL.
fn decode_character_reference(digits: &str) -> Option<char> {
    let number = match digits.strip_prefix('x') {
        Some(hex) => u32::from_str_radix(hex, 16).ok(),
        None => digits.parse().ok(),
    };
    number.and_then(char::from_u32).filter(|character| *character != '\0')
}

/// Returns the text before the first unquoted character of `terminators`, and the byte offset after
/// that character.
fn take_until_unquoted<'a>(text: &'a str, terminators: &[char]) -> Option<(&'a str, usize)> {
    let mut quote = None;
    for (at, character) in text.char_indices() {
        match quote {
            Some(open) if open == character => quote = None,
            Some(_) => {}
            None if matches!(character, '"' | '\'') => quote = Some(character),
            None if terminators.contains(&character) => return Some((&text[..at], at + 1)),
            None => {}
        }
    }
    None
}
