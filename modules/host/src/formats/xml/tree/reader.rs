//! An XML parser that behaves like libxml2.

use super::doctype::{Entities, Resolved};
use super::*;

/// The parser state.
pub(super) struct Reader<'a> {
    text: &'a str,
    pub(super) at: usize,
    pub(super) tree: Tree,
    /// The stack of open elements, outermost first.
    open: Vec<Id>,
    options: ParseOptions,
    entities: Entities,
    /// The whitespace since the last top-level node.
    gap: String,
}

impl<'a> Reader<'a> {
    pub(super) fn of(
        text: &'a str,
        tree: Tree,
        options: ParseOptions,
        entities: Entities,
    ) -> Reader<'a> {
        Reader { text, at: 0, tree, open: vec![0], options, entities, gap: String::new() }
    }

    fn rest(&self) -> &'a str {
        &self.text[self.at..]
    }

    /// Consumes the input up to and including `end`, and returns the text before it. `what` names
    /// the construct in the error.
    fn read_until(&mut self, end: &str, what: &str) -> Result<&'a str, String> {
        let length = self.rest().find(end).ok_or_else(|| format!("{what} is not closed"))?;
        let found = &self.rest()[..length];
        self.at += length + end.len();
        Ok(found)
    }

    /// Returns the innermost open element, or the document node if none is open.
    fn top(&self) -> Id {
        self.open.last().copied().unwrap_or(0)
    }

    /// Appends a node to the innermost open element and returns its id.
    fn append_node(&mut self, kind: Kind) -> Id {
        let (parent, id) = (self.top(), self.tree.nodes.len());
        self.tree.nodes.push(Node { kind, parent: Some(parent), children: Vec::new() });
        self.tree.nodes[parent].children.push(id);
        if parent == 0 {
            self.tree.gaps.insert(id, std::mem::take(&mut self.gap));
        }
        id
    }

    /// Parses the whole input into `self.tree`.
    pub(super) fn document(&mut self) -> Result<(), String> {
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
                self.at += 4;
                let text = self.read_until("-->", "a comment")?;
                self.append_node(Kind::Comment(text.to_string()));
            } else if rest.starts_with("<![CDATA[") && self.open.len() > 1 {
                self.at += 9;
                let text = self.read_until("]]>", "a CDATA section")?.to_string();
                if self.options.no_cdata {
                    self.append_text(text, None);
                } else {
                    self.append_node(Kind::Cdata(text));
                }
            } else if rest.starts_with("<!DOCTYPE") && self.open.len() == 1 {
                self.doctype()?;
            } else if rest.starts_with("<?") {
                self.at += 2;
                let text = self.read_until("?>", "a processing instruction")?;
                self.append_node(Kind::Instruction(text.to_string()));
            } else if rest.starts_with("</") {
                self.at += 2;
                let name = self.read_until(">", "an end tag")?.trim_end();
                let id = self.top();
                let open = self.tree.name(id).map(Name::written).unwrap_or_default();
                if open != name || self.open.len() == 1 {
                    return Err(format!("Opening and ending tag mismatch: {open} and {name}"));
                }
                self.open.pop();
            } else if rest.starts_with('<') {
                self.element()?;
            } else {
                self.characters()?;
            }
        }
        match self.open.len() {
            1 if self.tree.root() == 0 => Err("Document is empty".to_string()),
            1 => {
                self.tree.tail = std::mem::take(&mut self.gap);
                Ok(())
            }
            _ => Err(format!(
                "the element {} is not closed",
                self.tree.name(self.top()).map(Name::written).unwrap_or_default()
            )),
        }
    }

    fn doctype(&mut self) -> Result<(), String> {
        let length = self.entities.read(self.rest())?;
        self.tree.doctype = Some(self.rest()[..length].to_string());
        self.at += length;
        self.gap.clear();
        Ok(())
    }

    /// Parses the character data up to the next `<` into a text node. With `no_blanks`, drops
    /// whitespace between elements.
    fn characters(&mut self) -> Result<(), String> {
        let length = self.rest().find('<').unwrap_or(self.rest().len());
        let raw = &self.rest()[..length];
        if self.open.len() == 1 {
            if !raw.trim().is_empty() {
                return Err("Start tag expected, '<' not found, or extra content at the end of the document".to_string());
            }
            self.at += length;
            self.gap = raw.to_string();
            return Ok(());
        }
        let Resolved { text, written } = self.entities.resolve(raw, false)?;
        self.at += length;
        let children = &self.tree.nodes[self.top()].children;
        // Whitespace counts as formatting unless it is an element's only content or has sibling
        // text.
        let is_between_elements = match (children.first(), children.last()) {
            (Some(first), Some(last)) => !self.tree.is_text(*first) && !self.tree.is_text(*last),
            _ => !self.rest().starts_with("</"),
        };
        if !(self.options.no_blanks && is_between_elements && text.trim().is_empty()) {
            self.append_text(text, written);
        }
        Ok(())
    }

    /// Appends text to the open element, merging it with a preceding text node. `source` is the
    /// text with its entity references unexpanded, if it has any.
    fn append_text(&mut self, text: String, written: Option<String>) {
        let last = self.tree.nodes[self.top()].children.last().copied();
        let Some((id, before)) = last.and_then(|id| match &mut self.tree.nodes[id].kind {
            Kind::Text(before) => Some((id, before)),
            _ => None,
        }) else {
            let id = self.append_node(Kind::Text(text.clone()));
            self.tree.written.extend(written.map(|written| ((id, String::new()), (text, written))));
            return;
        };
        let existing = self.tree.written.remove(&(id, String::new())).map(|(_, written)| written);
        let joined = (existing.is_some() || written.is_some()).then(|| {
            existing.unwrap_or_else(|| escaped(before, false))
                + &written.unwrap_or_else(|| escaped(&text, false))
        });
        before.push_str(&text);
        self.tree
            .written
            .extend(joined.map(|written| ((id, String::new()), (before.clone(), written))));
    }

    /// Parses a start tag with its attributes and namespaces, and opens the element unless the tag
    /// is self-closing.
    fn element(&mut self) -> Result<(), String> {
        if self.open.len() == 1 && self.tree.root() != 0 {
            return Err("Extra content at the end of the document".to_string());
        }
        if self.open.len() > MAX_ELEMENT_DEPTH {
            return Err(format!("Excessive depth in document: {MAX_ELEMENT_DEPTH}"));
        }
        self.at += 1;
        let name = self.name()?;
        let (mut namespaces, mut attributes) = (Vec::new(), Vec::<(Name, String)>::new());
        let id = self.append_node(Kind::Document);
        let closed = loop {
            let whitespace_length = self.rest().len() - self.rest().trim_start().len();
            self.at += whitespace_length;
            let rest = self.rest();
            if rest.starts_with("/>") {
                self.at += 2;
                break true;
            }
            if rest.starts_with('>') {
                self.at += 1;
                break false;
            }
            if whitespace_length == 0 {
                return Err(format!("attributes of {name} construct error"));
            }
            let attribute = self.name()?;
            self.at += self.rest().len() - self.rest().trim_start().len();
            let Some(after) = self.rest().strip_prefix('=') else {
                return Err(format!("Specification mandates value for attribute {attribute}"));
            };
            self.at += 1 + after.len() - after.trim_start().len();
            let quote = self
                .rest()
                .chars()
                .next()
                .filter(|c| "\"'".contains(*c))
                .ok_or("AttValue: \" or ' expected")?;
            self.at += 1;
            let raw = self.read_until(&quote.to_string(), "an attribute's value")?;
            if raw.contains('<') {
                return Err("Unescaped '<' not allowed in attributes values".to_string());
            }
            let Resolved { text: value, written } =
                self.entities.resolve(&raw.replace(['\n', '\t'], " "), true)?;
            self.tree.written.extend(
                written.map(|written| ((id, attribute.to_string()), (value.clone(), written))),
            );
            match attribute.strip_prefix("xmlns") {
                Some("") => namespaces.push((String::new(), value)),
                Some(prefix) if prefix.starts_with(':') => {
                    namespaces.push((prefix[1..].to_string(), value))
                }
                _ if attributes.iter().any(|(known, _)| known.written() == attribute) => {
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
        if !closed {
            self.open.push(id);
        }
        Ok(())
    }

    /// Consumes and returns an element or attribute name.
    fn name(&mut self) -> Result<&'a str, String> {
        let rest = self.rest();
        let end =
            rest.find(|c: char| c.is_whitespace() || "=/><\"'".contains(c)).unwrap_or(rest.len());
        let name = &rest[..end];
        if !is_name(name) {
            return Err(format!("invalid name {name:?}"));
        }
        self.at += end;
        Ok(name)
    }
}
