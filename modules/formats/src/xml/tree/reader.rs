//! An XML parser that behaves like libxml2.

use super::doctype::{Entities, Resolved};
use super::*;

/// The parser state.
pub(super) struct Reader<'a> {
    text: &'a str,
    pub(super) position: usize,
    pub(super) tree: Tree,
    /// The stack of open elements, outermost first.
    open_elements: Vec<NodeId>,
    options: ParseOptions,
    entities: Entities,
    /// The whitespace since the last top-level node.
    pending_whitespace: String,
}

impl<'a> Reader<'a> {
    pub(super) fn of(
        text: &'a str,
        tree: Tree,
        options: ParseOptions,
        entities: Entities,
    ) -> Reader<'a> {
        Reader {
            text,
            position: 0,
            tree,
            open_elements: vec![0],
            options,
            entities,
            pending_whitespace: String::new(),
        }
    }

    fn rest(&self) -> &'a str {
        &self.text[self.position..]
    }

    /// Consumes the input up to and including `end`, and returns the text before it. `what` names
    /// the construct in the error.
    fn read_until(&mut self, end: &str, what: &str) -> Result<&'a str, String> {
        let length = self.rest().find(end).ok_or_else(|| format!("{what} is not closed"))?;
        let found = &self.rest()[..length];
        self.position += length + end.len();
        Ok(found)
    }

    /// Returns the innermost open element, or the document node if none is open.
    fn current_element(&self) -> NodeId {
        self.open_elements.last().copied().unwrap_or(0)
    }

    /// Appends a node to the innermost open element and returns its id.
    fn append_node(&mut self, kind: Kind) -> NodeId {
        let (parent, id) = (self.current_element(), self.tree.nodes.len());
        self.tree.nodes.push(Node { kind, parent: Some(parent), children: Vec::new() });
        self.tree.nodes[parent].children.push(id);
        if parent == 0 {
            self.tree.leading_whitespace.insert(id, std::mem::take(&mut self.pending_whitespace));
        }
        id
    }

    /// Parses the whole input into `self.tree`.
    pub(super) fn parse_document(&mut self) -> Result<(), String> {
        if self.rest().starts_with("<?xml") && self.rest()[5..].starts_with(char::is_whitespace) {
            let declaration = self.read_until("?>", "the declaration")?;
            // Output is always UTF-8, so keep the declaration only if it specifies UTF-8 or no
            // encoding.
            let encoding =
                declaration.split_once("encoding").map(|(_, name)| name.to_ascii_lowercase());
            if encoding.is_none_or(|name| name.contains("utf-8")) {
                self.tree.declaration = Some(format!("{declaration}?>"));
            }
        }
        while !self.rest().is_empty() {
            let rest = self.rest();
            if rest.starts_with("<!--") {
                self.position += 4;
                let text = self.read_until("-->", "a comment")?;
                self.append_node(Kind::Comment(text.to_string()));
            } else if rest.starts_with("<![CDATA[") && self.open_elements.len() > 1 {
                self.position += 9;
                let text = self.read_until("]]>", "a CDATA section")?.to_string();
                if self.options.no_cdata {
                    self.append_text(text, None);
                } else {
                    self.append_node(Kind::Cdata(text));
                }
            } else if rest.starts_with("<!DOCTYPE") && self.open_elements.len() == 1 {
                self.parse_doctype()?;
            } else if rest.starts_with("<?") {
                self.position += 2;
                let text = self.read_until("?>", "a processing instruction")?;
                self.append_node(Kind::Instruction(text.to_string()));
            } else if rest.starts_with("</") {
                self.position += 2;
                let name = self.read_until(">", "an end tag")?.trim_end();
                let id = self.current_element();
                let open = self.tree.name(id).map(Name::qualified_name).unwrap_or_default();
                if open != name || self.open_elements.len() == 1 {
                    return Err(format!("Opening and ending tag mismatch: {open} and {name}"));
                }
                self.open_elements.pop();
            } else if rest.starts_with('<') {
                self.parse_start_tag()?;
            } else {
                self.parse_character_data()?;
            }
        }
        match self.open_elements.len() {
            1 if self.tree.root() == 0 => Err("Document is empty".to_string()),
            1 => {
                self.tree.trailing_whitespace = std::mem::take(&mut self.pending_whitespace);
                Ok(())
            }
            _ => Err(format!(
                "the element {} is not closed",
                self.tree
                    .name(self.current_element())
                    .map(Name::qualified_name)
                    .unwrap_or_default()
            )),
        }
    }

    fn parse_doctype(&mut self) -> Result<(), String> {
        let length = self.entities.parse_doctype(self.rest())?;
        self.tree.doctype = Some(self.rest()[..length].to_string());
        self.position += length;
        self.pending_whitespace.clear();
        Ok(())
    }

    /// Parses the character data up to the next `<` into a text node. With `no_blanks`, drops
    /// whitespace between elements.
    fn parse_character_data(&mut self) -> Result<(), String> {
        let length = self.rest().find('<').unwrap_or(self.rest().len());
        let raw = &self.rest()[..length];
        if self.open_elements.len() == 1 {
            if !raw.trim().is_empty() {
                return Err("Start tag expected, '<' not found, or extra content at the end of the document".to_string());
            }
            self.position += length;
            self.pending_whitespace = raw.to_string();
            return Ok(());
        }
        let Resolved { text, source } = self.entities.resolve(raw, false)?;
        self.position += length;
        let children = &self.tree.nodes[self.current_element()].children;
        // Whitespace counts as formatting unless it is an element's only content or has sibling
        // text.
        let is_between_elements = match (children.first(), children.last()) {
            (Some(first), Some(last)) => !self.tree.is_text(*first) && !self.tree.is_text(*last),
            _ => !self.rest().starts_with("</"),
        };
        if !(self.options.no_blanks && is_between_elements && text.trim().is_empty()) {
            self.append_text(text, source);
        }
        Ok(())
    }

    /// Appends text to the open element, merging it with a preceding text node. `source` is the
    /// text with its entity references unexpanded, if it has any.
    fn append_text(&mut self, text: String, source: Option<String>) {
        let last = self.tree.nodes[self.current_element()].children.last().copied();
        let Some((id, before)) = last.and_then(|id| match &mut self.tree.nodes[id].kind {
            Kind::Text(before) => Some((id, before)),
            _ => None,
        }) else {
            let id = self.append_node(Kind::Text(text.clone()));
            self.tree
                .entity_sources
                .extend(source.map(|written| ((id, String::new()), (text, written))));
            return;
        };
        let existing =
            self.tree.entity_sources.remove(&(id, String::new())).map(|(_, written)| written);
        let joined = (existing.is_some() || source.is_some()).then(|| {
            existing.unwrap_or_else(|| escape(before, false))
                + &source.unwrap_or_else(|| escape(&text, false))
        });
        before.push_str(&text);
        self.tree
            .entity_sources
            .extend(joined.map(|written| ((id, String::new()), (before.clone(), written))));
    }

    /// Parses a start tag with its attributes and namespaces, and opens the element unless the tag
    /// is self-closing.
    fn parse_start_tag(&mut self) -> Result<(), String> {
        if self.open_elements.len() == 1 && self.tree.root() != 0 {
            return Err("Extra content at the end of the document".to_string());
        }
        if self.open_elements.len() > MAX_ELEMENT_DEPTH {
            return Err(format!("Excessive depth in document: {MAX_ELEMENT_DEPTH}"));
        }
        self.position += 1;
        let name = self.parse_name()?;
        let (mut namespaces, mut attributes) = (Vec::new(), Vec::<(Name, String)>::new());
        let id = self.append_node(Kind::Document);
        let is_self_closing = loop {
            let whitespace_length = self.rest().len() - self.rest().trim_start().len();
            self.position += whitespace_length;
            let rest = self.rest();
            if rest.starts_with("/>") {
                self.position += 2;
                break true;
            }
            if rest.starts_with('>') {
                self.position += 1;
                break false;
            }
            if whitespace_length == 0 {
                return Err(format!("attributes of {name} construct error"));
            }
            let attribute = self.parse_name()?;
            self.position += self.rest().len() - self.rest().trim_start().len();
            let Some(after) = self.rest().strip_prefix('=') else {
                return Err(format!("Specification mandates value for attribute {attribute}"));
            };
            self.position += 1 + after.len() - after.trim_start().len();
            let quote = self
                .rest()
                .chars()
                .next()
                .filter(|c| "\"'".contains(*c))
                .ok_or("AttValue: \" or ' expected")?;
            self.position += 1;
            let raw = self.read_until(&quote.to_string(), "an attribute's value")?;
            if raw.contains('<') {
                return Err("Unescaped '<' not allowed in attributes values".to_string());
            }
            let Resolved { text: value, source } =
                self.entities.resolve(&raw.replace(['\n', '\t'], " "), true)?;
            self.tree.entity_sources.extend(
                source.map(|written| ((id, attribute.to_string()), (value.clone(), written))),
            );
            match attribute.strip_prefix("xmlns") {
                Some("") => namespaces.push((String::new(), value)),
                Some(prefix) if prefix.starts_with(':') => {
                    namespaces.push((prefix[1..].to_string(), value))
                }
                _ if attributes
                    .iter()
                    .any(|(existing, _)| existing.qualified_name() == attribute) =>
                {
                    return Err(format!("Attribute {attribute} redefined"));
                }
                _ => {
                    let (prefix, local) = attribute.split_once(':').unwrap_or(("", attribute));
                    attributes.push((
                        Name { prefix: prefix.into(), local: local.into(), space: None },
                        value,
                    ));
                }
            }
        };
        let (prefix, local) = name.split_once(':').unwrap_or(("", name));
        let mut name = Name { prefix: prefix.into(), local: local.into(), space: None };
        self.tree.nodes[id].kind = Kind::Element {
            name: name.clone(),
            spaces: namespaces.clone(),
            attributes: Vec::new(),
        };
        name.space = self.tree.resolve_prefix(id, prefix);
        for (name, _) in attributes.iter_mut().filter(|(name, _)| !name.prefix.is_empty()) {
            name.space = self.tree.resolve_prefix(id, &name.prefix);
        }
        let unknown = std::iter::once(&name)
            .chain(attributes.iter().map(|(name, _)| name))
            .find(|n| !n.prefix.is_empty() && n.space.is_none());
        if let Some(unknown) = unknown {
            return Err(format!(
                "Namespace prefix {} on {} is not defined",
                unknown.prefix, unknown.local
            ));
        }
        self.tree.nodes[id].kind = Kind::Element { name, spaces: namespaces, attributes };
        if !is_self_closing {
            self.open_elements.push(id);
        }
        Ok(())
    }

    /// Consumes and returns an element or attribute name.
    fn parse_name(&mut self) -> Result<&'a str, String> {
        let rest = self.rest();
        let end =
            rest.find(|c: char| c.is_whitespace() || "=/><\"'".contains(c)).unwrap_or(rest.len());
        let name = &rest[..end];
        if !is_valid_name(name) {
            return Err(format!("invalid name {name:?}"));
        }
        self.position += end;
        Ok(name)
    }
}
