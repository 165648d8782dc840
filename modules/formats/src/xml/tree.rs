//! XML document trees, parsed and serialised as libxml2 does.

mod doctype;
mod reader;

use doctype::Entities;
use reader::Reader;
use std::collections::HashMap;
use std::fmt::Write;

/// The maximum nesting depth of elements, as in libxml2.
const MAX_ELEMENT_DEPTH: usize = 256;
/// The namespace of the predeclared `xml` prefix.
const XML_NAMESPACE: &str = "http://www.w3.org/XML/1998/namespace";

/// A node's index in the tree's arena.
pub type NodeId = usize;

/// A qualified name with its resolved namespace.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Name {
    /// The prefix, or an empty string.
    pub prefix: String,
    /// The local part.
    pub local: String,
    /// The namespace URI.
    pub space: Option<String>,
}

impl Name {
    /// Returns the qualified name as it is written in XML: `prefix:local`, or `local` without a
    /// prefix.
    pub fn qualified_name(&self) -> String {
        if self.prefix.is_empty() {
            self.local.clone()
        } else {
            format!("{}:{}", self.prefix, self.local)
        }
    }
    /// Returns the name in Clark notation: `{namespace}local`, or `local` without a namespace.
    pub fn clark_notation(&self) -> String {
        self.space.as_ref().map_or_else(
            || self.local.clone(),
            |namespace| format!("{{{namespace}}}{}", self.local),
        )
    }
    /// Returns true if both names have the same local part and namespace, regardless of prefix.
    pub(crate) fn is_equivalent(&self, other: &Name) -> bool {
        self.local == other.local && self.space == other.space
    }
}

/// A node's type and content.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(missing_docs, reason = "these are standard XML terms")]
pub enum Kind {
    Document,
    Element {
        name: Name,
        /// The namespaces declared on this element, as pairs of prefix and URI.
        spaces: Vec<(String, String)>,
        attributes: Vec<(Name, String)>,
    },
    Text(String),
    Cdata(String),
    Comment(String),
    Instruction(String),
}

/// A node with links to its parent and children.
#[derive(Debug, Clone)]
pub struct Node {
    /// The node's type and content.
    pub kind: Kind,
    /// The parent node.
    pub parent: Option<NodeId>,
    /// The child nodes, in order.
    pub children: Vec<NodeId>,
}

/// An XML document. Node 0 is the document node. Removed nodes stay in the arena without a parent.
#[derive(Debug, Clone)]
pub struct Tree {
    /// All nodes, indexed by [`NodeId`].
    pub nodes: Vec<Node>,
    declaration: Option<String>,
    doctype: Option<String>,
    /// The expanded value and source spelling of each text or attribute that references the
    /// document's entities, keyed by node and attribute name.
    entity_sources: HashMap<(NodeId, String), (String, String)>,
    /// The whitespace before each top-level node.
    leading_whitespace: HashMap<NodeId, String>,
    /// The whitespace after the last top-level node.
    trailing_whitespace: String,
}

/// Parser options.
#[derive(Debug, Clone, Copy, Default)]
pub struct ParseOptions {
    /// If true, drops whitespace between elements.
    pub no_blanks: bool,
    /// If true, converts CDATA sections to plain text.
    pub no_cdata: bool,
}

impl Tree {
    /// Parses a document.
    ///
    /// # Errors
    /// Returns a description of the syntax error, with its line number.
    pub fn parse(text: &str, options: ParseOptions) -> Result<Tree, String> {
        Tree::parse_with(text, options, Entities::default())
    }

    fn parse_with(text: &str, options: ParseOptions, entities: Entities) -> Result<Tree, String> {
        let text =
            text.strip_prefix('\u{feff}').unwrap_or(text).replace("\r\n", "\n").replace('\r', "\n");
        let nodes = vec![Node { kind: Kind::Document, parent: None, children: Vec::new() }];
        let tree = Tree {
            nodes,
            declaration: None,
            doctype: None,
            entity_sources: HashMap::new(),
            leading_whitespace: HashMap::new(),
            trailing_whitespace: String::new(),
        };
        let mut reader = Reader::of(&text, tree, options, entities);
        reader.parse_document().map_err(|why| {
            let line = 1 + text[..reader.position.min(text.len())].matches('\n').count();
            format!("{why}, line {line}")
        })?;
        Ok(reader.tree)
    }

    /// Returns the root element.
    pub fn root(&self) -> NodeId {
        self.nodes[0].children.iter().copied().find(|id| self.name(*id).is_some()).unwrap_or(0)
    }

    /// Returns an element's name, or `None` for other nodes.
    pub fn name(&self, id: NodeId) -> Option<&Name> {
        match &self.nodes[id].kind {
            Kind::Element { name, .. } => Some(name),
            _ => None,
        }
    }

    /// Returns an element's attributes.
    pub fn attributes(&self, id: NodeId) -> &[(Name, String)] {
        match &self.nodes[id].kind {
            Kind::Element { attributes, .. } => attributes,
            _ => &[],
        }
    }

    pub(crate) fn attributes_mut(&mut self, id: NodeId) -> Option<&mut Vec<(Name, String)>> {
        match &mut self.nodes[id].kind {
            Kind::Element { attributes, .. } => Some(attributes),
            _ => None,
        }
    }

    /// Sets an attribute. An existing attribute keeps its position.
    pub fn set_attribute(&mut self, id: NodeId, mut name: Name, value: &str) {
        if let Some(existing) = self.attributes_mut(id).and_then(|all| {
            all.iter_mut().find(|(existing_name, _)| existing_name.is_equivalent(&name))
        }) {
            existing.1 = value.to_string();
            return;
        }
        self.bind_prefix(id, &mut name, true);
        if let Some(all) = self.attributes_mut(id) {
            all.push((name, value.to_string()));
        }
    }

    fn is_text(&self, id: NodeId) -> bool {
        matches!(self.nodes[id].kind, Kind::Text(_) | Kind::Cdata(_))
    }

    /// Returns an element's leading text, which precedes its other children.
    pub fn text(&self, id: NodeId) -> Option<String> {
        let leading_texts: Vec<&str> = self.nodes[id]
            .children
            .iter()
            .map_while(|child| match &self.nodes[*child].kind {
                Kind::Text(text) | Kind::Cdata(text) => Some(text.as_str()),
                _ => None,
            })
            .collect();
        (!leading_texts.is_empty()).then(|| leading_texts.concat())
    }

    /// Sets an element's leading text, keeping its other children.
    pub fn set_text(&mut self, id: NodeId, text: &str) {
        let leading_text_count =
            self.nodes[id].children.iter().take_while(|child| self.is_text(**child)).count();
        self.nodes[id].children.drain(..leading_text_count);
        // Add a node even for empty text, so that the element is written as `<a></a>`.
        let child = self.add_node(Kind::Text(text.to_string()));
        self.insert(id, 0, child);
    }

    /// Returns the XPath string value of a node.
    pub fn string_value(&self, id: NodeId) -> String {
        match &self.nodes[id].kind {
            Kind::Text(text) | Kind::Cdata(text) | Kind::Comment(text) => text.clone(),
            Kind::Instruction(text) => {
                text.split_once(char::is_whitespace).map_or("", |(_, rest)| rest).to_string()
            }
            Kind::Document | Kind::Element { .. } => {
                let has_text = |child: &&NodeId| {
                    !matches!(self.nodes[**child].kind, Kind::Comment(_) | Kind::Instruction(_))
                };
                self.nodes[id]
                    .children
                    .iter()
                    .filter(has_text)
                    .map(|child| self.string_value(*child))
                    .collect()
            }
        }
    }

    /// Creates an unattached node.
    pub(crate) fn add_node(&mut self, kind: Kind) -> NodeId {
        self.nodes.push(Node { kind, parent: None, children: Vec::new() });
        self.nodes.len() - 1
    }

    /// Creates an unattached element.
    pub fn add_element(&mut self, name: Name) -> NodeId {
        self.add_node(Kind::Element { name, spaces: Vec::new(), attributes: Vec::new() })
    }

    /// Inserts `child` at index `at` among the children of `parent`.
    pub fn insert(&mut self, parent: NodeId, at: usize, child: NodeId) {
        self.nodes[child].parent = Some(parent);
        self.nodes[parent].children.insert(at, child);
        if let Some(mut name) = self.name(child).cloned() {
            self.bind_prefix(child, &mut name, false);
            if let Kind::Element { name: child_name, .. } = &mut self.nodes[child].kind {
                *child_name = name;
            }
        }
    }

    /// Appends `child` to the children of `parent`.
    pub(crate) fn append(&mut self, parent: NodeId, child: NodeId) {
        self.insert(parent, self.nodes[parent].children.len(), child);
    }

    /// Deep-copies a node of another document into this one, and returns the copy, which has no
    /// parent yet.
    pub(crate) fn import_node(&mut self, other: &Tree, id: NodeId) -> NodeId {
        let copy = self.add_node(other.nodes[id].kind.clone());
        for child in other.nodes[id].children.clone() {
            let child = self.import_node(other, child);
            self.nodes[child].parent = Some(copy);
            self.nodes[copy].children.push(child);
        }
        copy
    }

    /// Removes an element together with its tail text.
    pub(crate) fn remove(&mut self, id: NodeId) {
        let Some(parent) = self.nodes[id].parent.take() else { return };
        let siblings = &self.nodes[parent].children;
        let Some(at) = siblings.iter().position(|child| *child == id) else { return };
        let tail = siblings[at + 1..].iter().take_while(|child| self.is_text(**child)).count();
        self.nodes[parent].children.drain(at..=at + tail);
    }

    /// Gives an element and its descendants the default namespace in scope at `scope`, if they have
    /// no namespace, prefix or declaration of their own.
    pub(crate) fn inherit_default_namespace(&mut self, id: NodeId, scope: NodeId) {
        let default_namespace = self.resolve_prefix(scope, "");
        if let Kind::Element { name, spaces, .. } = &mut self.nodes[id].kind
            && name.prefix.is_empty()
            && name.space.is_none()
            && spaces.is_empty()
        {
            name.space = default_namespace;
        }
        self.nodes[id]
            .children
            .clone()
            .into_iter()
            .for_each(|child| self.inherit_default_namespace(child, scope));
    }

    /// Resolves a prefix to its namespace in the scope of an element.
    fn resolve_prefix(&self, id: NodeId, prefix: &str) -> Option<String> {
        if prefix == "xml" {
            return Some(XML_NAMESPACE.to_string());
        }
        let mut current = Some(id);
        while let Some(id) = current {
            if let Kind::Element { spaces, .. } = &self.nodes[id].kind
                && let Some((_, namespace)) =
                    spaces.iter().find(|(declared_prefix, _)| declared_prefix == prefix)
            {
                return Some(namespace.clone()).filter(|namespace| !namespace.is_empty());
            }
            current = self.nodes[id].parent;
        }
        None
    }

    /// Gives `name` a prefix that is bound to its namespace at the element `id`. If none is in
    /// scope, declares one (`ns0`, `ns1` …) there.
    fn bind_prefix(&mut self, id: NodeId, name: &mut Name, is_attribute: bool) {
        let is_bound = |tree: &Tree, prefix: &str| {
            tree.resolve_prefix(id, prefix) == name.space && (!is_attribute || !prefix.is_empty())
        };
        let needs_no_prefix = is_attribute && name.space.is_none();
        if needs_no_prefix || is_bound(self, &name.prefix) {
            return;
        }
        let mut prefixes_in_scope = Vec::new();
        let mut current = Some(id);
        while let Some(id) = current {
            if let Kind::Element { spaces, .. } = &self.nodes[id].kind {
                prefixes_in_scope.extend(spaces.iter().map(|(prefix, _)| prefix.clone()));
            }
            current = self.nodes[id].parent;
        }
        if let Some(prefix) = prefixes_in_scope.iter().find(|prefix| is_bound(self, prefix)) {
            name.prefix.clone_from(prefix);
            return;
        }
        name.prefix = match &name.space {
            None => String::new(),
            Some(_) => (0..)
                .map(|n| format!("ns{n}"))
                .find(|prefix| !prefixes_in_scope.contains(prefix))
                .unwrap_or_default(),
        };
        let declared = (name.prefix.clone(), name.space.clone().unwrap_or_default());
        if let Kind::Element { spaces, .. } = &mut self.nodes[id].kind {
            spaces.push(declared);
        }
    }

    /// Returns the absolute XPath of a node, such as `/a/b[2]`.
    pub fn xpath_of(&self, id: NodeId) -> String {
        let Some(parent) = self.nodes[id].parent else { return String::new() };
        let node_test = |id: NodeId| match &self.nodes[id].kind {
            Kind::Element { name, .. } if name.prefix.is_empty() && name.space.is_some() => {
                "*".to_string()
            }
            Kind::Element { name, .. } => name.qualified_name(),
            Kind::Comment(_) => "comment()".to_string(),
            Kind::Instruction(_) => "processing-instruction()".to_string(),
            _ => "text()".to_string(),
        };
        let step_name = node_test(id);
        let same_name_siblings: Vec<NodeId> = self.nodes[parent]
            .children
            .iter()
            .copied()
            .filter(|child| {
                step_name == "*" && self.name(*child).is_some() || node_test(*child) == step_name
            })
            .collect();
        let number = same_name_siblings
            .iter()
            .position(|child| *child == id)
            .filter(|_| same_name_siblings.len() > 1)
            .map(|at| format!("[{}]", at + 1));
        format!("{}/{step_name}{}", self.xpath_of(parent), number.unwrap_or_default())
    }

    /// Serialises the document, with an XML declaration. If `pretty` is true, elements without
    /// sibling text go on their own lines.
    pub fn to_xml(&self, pretty: bool) -> String {
        let mut out = format!(
            "{}\n",
            self.declaration.as_deref().unwrap_or("<?xml version='1.0' encoding='UTF-8'?>")
        );
        let newline = if pretty { "\n" } else { "" };
        if let Some(doctype) = &self.doctype {
            let _ = writeln!(out, "{doctype}");
        }
        let root = self.root();
        for (at, child) in self.nodes[0].children.iter().enumerate() {
            if !pretty {
                let gap = self.leading_whitespace.get(child).map_or("", String::as_str);
                // The first node is already at the start of a line.
                out.push_str(if at == 0 { gap.strip_prefix('\n').unwrap_or(gap) } else { gap });
            }
            let is_after_root = self.nodes[0].children[..at].contains(&root);
            if is_after_root {
                out.push_str(newline);
            }
            self.write_node(*child, pretty.then_some(0), &mut out);
            if !is_after_root && *child != root {
                out.push_str(newline);
            }
        }
        out + if pretty { newline } else { &self.trailing_whitespace }
    }

    /// Returns the XML for a text node (`attribute` is empty) or an attribute value: the source
    /// spelling with its entity references if the value is unchanged, else `text` escaped.
    fn serialise_text(&self, id: NodeId, attribute: &str, text: &str) -> String {
        let original = self
            .entity_sources
            .get(&(id, attribute.to_string()))
            .filter(|(original, _)| original == text);
        original.map_or_else(|| escape(text, !attribute.is_empty()), |(_, written)| written.clone())
    }

    fn write_node(&self, id: NodeId, indent: Option<usize>, out: &mut String) {
        let node = &self.nodes[id];
        match &node.kind {
            Kind::Document => {}
            Kind::Text(text) => out.push_str(&self.serialise_text(id, "", text)),
            Kind::Cdata(text) => {
                let _ = write!(out, "<![CDATA[{text}]]>");
            }
            Kind::Comment(text) => {
                let _ = write!(out, "<!--{text}-->");
            }
            Kind::Instruction(text) => {
                let _ = write!(out, "<?{text}?>");
            }
            Kind::Element { name, spaces, attributes } => {
                let name = name.qualified_name();
                let _ = write!(out, "<{name}");
                for (prefix, namespace) in spaces {
                    let colon = if prefix.is_empty() { "" } else { ":" };
                    let _ = write!(out, " xmlns{colon}{prefix}=\"{}\"", escape(namespace, true));
                }
                for (name, value) in attributes {
                    let name = name.qualified_name();
                    let _ = write!(out, " {name}=\"{}\"", self.serialise_text(id, &name, value));
                }
                if node.children.is_empty() {
                    out.push_str("/>");
                    return;
                }
                out.push('>');
                let child_indent =
                    indent.filter(|_| !node.children.iter().any(|child| self.is_text(*child)));
                for child in &node.children {
                    if let Some(depth) = child_indent {
                        let _ = write!(out, "\n{}", "  ".repeat(depth + 1));
                    }
                    self.write_node(*child, child_indent.map(|depth| depth + 1), out);
                }
                if let Some(depth) = child_indent {
                    let _ = write!(out, "\n{}", "  ".repeat(depth));
                }
                let _ = write!(out, "</{name}>");
            }
        }
    }
}

fn escape(text: &str, is_attribute: bool) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '\r' => out.push_str("&#13;"),
            '"' if is_attribute => out.push_str("&quot;"),
            '\n' if is_attribute => out.push_str("&#10;"),
            '\t' if is_attribute => out.push_str("&#9;"),
            c => out.push(c),
        }
    }
    out
}

/// Returns true if `word` is a valid XML name, with or without a prefix.
pub(crate) fn is_valid_name(word: &str) -> bool {
    let is_name_char = |c: char| c.is_alphanumeric() || "_-.·".contains(c);
    word.split(':').count() <= 2
        && word.split(':').all(|part| {
            part.starts_with(|c: char| c.is_alphabetic() || c == '_')
                && part.chars().all(is_name_char)
        })
}
