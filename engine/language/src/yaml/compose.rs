//! Builds nodes from parser events. Handles anchors, merge keys, tags and duplicate keys, and
//! enforces limits against YAML bombs.

use super::diagnostics;
use super::scalars::resolve;
use crate::diagnostic::{Diagnostic, Result};
use crate::source::{Source, SourceLocation};
use crate::yaml::{Data, Documents, Node};
use indexmap::IndexMap;
use libyaml_safer::{Event, EventData, Mark, Parser, ScalarStyle};
use protocol::byte_text;
use std::borrow::Cow;
use std::collections::HashMap;

/// Maximum number of nodes in a file, with aliases expanded.
const NODE_LIMIT: u64 = 2_000_000;
/// Maximum nesting depth of lists and dictionaries, with aliases expanded.
pub(super) const DEPTH_LIMIT: usize = 200;

/// A node, with its size and height after aliases are expanded.
#[derive(Clone)]
struct SizedNode {
    node: Node,
    size: u64,
    height: usize,
}

/// The node that an anchor refers to.
enum AnchorState {
    /// A node still being read: an alias to it would make it contain itself.
    Open,
    Done(SizedNode),
}

struct Composer<'a, 'r, 'b> {
    source: &'a Source,
    parser: Parser<&'b mut &'r [u8]>,
    anchors: HashMap<String, AnchorState>,
    warnings: Vec<Diagnostic>,
    depth: usize,
    size: u64,
    /// The number of lines, if the last line has no newline.
    last_line: Option<u64>,
    is_json: bool,
}

/// Parses all documents in a source.
pub(super) fn compose(source: &Source) -> Result<Documents> {
    if source.text().starts_with("$ANSIBLE_VAULT;") {
        return Err(Box::new(diagnostics::encrypted_text_error(source)));
    }
    let text = super::json::join_surrogate_pairs(source.text());
    let ends_with_newline = text.is_empty() || text.ends_with('\n');
    // The parser panics if a file ends in a block scalar without a newline.
    let text = if ends_with_newline { text } else { Cow::Owned(format!("{text}\n")) };
    let mut bytes = text.as_bytes();
    super::tags::check(source, &text)?;
    let last_line = (!ends_with_newline).then(|| text.lines().count() as u64);
    let mut parser = Parser::new();
    parser.set_input_string(&mut bytes);
    let mut composer = Composer {
        source,
        parser,
        anchors: HashMap::new(),
        warnings: Vec::new(),
        depth: 0,
        size: 0,
        last_line,
        is_json: super::json::is_json(source.text()),
    };
    let mut nodes = Vec::new();
    loop {
        match composer.next()?.data {
            EventData::StreamEnd => break,
            EventData::DocumentStart { .. } => {
                composer.anchors.clear();
                let event = composer.next()?;
                nodes.push(composer.read_node(event)?.node);
            }
            _ => {}
        }
    }
    let mut warnings = composer.warnings;
    warnings.sort_by_key(|w| w.place.as_ref().map(|p| (p.line, p.column)));
    Ok(Documents { nodes, warnings })
}

impl Composer<'_, '_, '_> {
    fn next(&mut self) -> Result<Event> {
        self.parser.parse().map_err(|e| Box::new(diagnostics::syntax_error(self.source, &e)))
    }

    fn place(&self, from: Mark, to: Mark) -> SourceLocation {
        let length = if from.line == to.line { to.column.saturating_sub(from.column) } else { 0 };
        SourceLocation {
            source: self.source.clone(),
            line: clamp(from.line + 1),
            column: clamp(from.column + 1),
            length: clamp(length),
        }
    }

    /// Builds the node that starts with this event, consuming the events of its contents.
    fn read_node(&mut self, event: Event) -> Result<SizedNode> {
        let location = self.place(event.start_mark, event.end_mark);
        match event.data {
            EventData::Alias { anchor } => self.resolve_alias(&anchor, location),
            EventData::Scalar { anchor, tag, mut value, style, .. } => {
                let block = matches!(style, ScalarStyle::Literal | ScalarStyle::Folded);
                if block
                    && self.last_line.is_some_and(|last| event.end_mark.line >= last)
                    && value.ends_with('\n')
                {
                    value.pop();
                }
                self.open_anchor(anchor.as_deref(), &location)?;
                self.count_nodes(1, &location)?;
                let has_exponent =
                    self.is_json && style == ScalarStyle::Plain && value.contains(['e', 'E']);
                let node = match has_exponent.then(|| value.parse()) {
                    Some(Ok(number)) => Node::new(location, Data::Float(number)),
                    _ => scalar(location, tag.as_deref(), value, style)?,
                };
                Ok(self.close_anchor(anchor, SizedNode { node, size: 1, height: 0 }))
            }
            EventData::SequenceStart { anchor, tag, .. } => {
                let location = SourceLocation { length: 0, ..location };
                self.read_container(anchor, &location, |composer| {
                    composer.read_list(location.clone(), tag.as_deref())
                })
            }
            EventData::MappingStart { anchor, tag, .. } => {
                let location = SourceLocation { length: 0, ..location };
                self.read_container(anchor, &location, |composer| {
                    composer.read_map(location.clone(), tag.as_deref())
                })
            }
            _ => Err(Box::new(
                Diagnostic::input("the YAML ends in the middle of a value").at(&location),
            )),
        }
    }

    /// Reads a list or dictionary with `read`, registering its anchor and enforcing the limits of
    /// depth and size.
    fn read_container(
        &mut self,
        anchor: Option<String>,
        location: &SourceLocation,
        read: impl FnOnce(&mut Self) -> Result<SizedNode>,
    ) -> Result<SizedNode> {
        self.open_anchor(anchor.as_deref(), location)?;
        self.count_nodes(1, location)?;
        self.depth += 1;
        if self.depth > DEPTH_LIMIT {
            return Err(Box::new(diagnostics::too_deep_error(location, DEPTH_LIMIT)));
        }
        let sized = read(self)?;
        self.depth -= 1;
        Ok(self.close_anchor(anchor, sized))
    }

    /// Registers an anchor whose node is still being read; fails if the name is used twice.
    fn open_anchor(&mut self, anchor: Option<&str>, location: &SourceLocation) -> Result<()> {
        let Some(anchor) = anchor else { return Ok(()) };
        match self.anchors.insert(anchor.to_owned(), AnchorState::Open) {
            None => Ok(()),
            Some(first) => {
                let mut error = Diagnostic::input(format!("the anchor `&{anchor}` is used twice"))
                    .at(location)
                    .label("second use of this name");
                if let AnchorState::Done(first) = first {
                    error = error.note(format!("first use: {}", first.node.place()));
                }
                Err(Box::new(error))
            }
        }
    }

    /// Stores a finished node under its anchor, if it has one, and returns it.
    fn close_anchor(&mut self, anchor: Option<String>, sized: SizedNode) -> SizedNode {
        if let Some(anchor) = anchor {
            self.anchors.insert(anchor, AnchorState::Done(sized.clone()));
        }
        sized
    }

    /// Adds `size` to the count of nodes, in which an alias counts at each use, and fails above
    /// `NODE_LIMIT`.
    fn count_nodes(&mut self, size: u64, location: &SourceLocation) -> Result<()> {
        self.size = self.size.saturating_add(size);
        if self.size > NODE_LIMIT {
            return Err(Box::new(diagnostics::too_big_error(location, NODE_LIMIT)));
        }
        Ok(())
    }

    fn resolve_alias(&mut self, anchor: &str, location: SourceLocation) -> Result<SizedNode> {
        match self.anchors.get(anchor) {
            Some(AnchorState::Done(sized)) => {
                let sized = sized.clone();
                if self.depth + sized.height > DEPTH_LIMIT {
                    return Err(Box::new(diagnostics::too_deep_error(&location, DEPTH_LIMIT)));
                }
                self.count_nodes(sized.size, &location)?;
                Ok(sized)
            }
            Some(AnchorState::Open) => Err(Box::new(
                Diagnostic::input(format!("`*{anchor}` is inside the value it refers to"))
                    .at(&location)
                    .label("would contain itself"),
            )),
            None => Err(Box::new(diagnostics::unknown_alias_error(
                anchor,
                self.anchors.keys().map(String::as_str),
                &location,
            ))),
        }
    }

    fn read_list(&mut self, location: SourceLocation, tag: Option<&str>) -> Result<SizedNode> {
        let (mut items, mut size, mut height) = (Vec::new(), 1, 0);
        loop {
            let event = self.next()?;
            if matches!(event.data, EventData::SequenceEnd) {
                break;
            }
            let item = self.read_node(event)?;
            size += item.size;
            height = height.max(item.height);
            items.push(item.node);
        }
        let node = Node::new(location.clone(), Data::List(items));
        Ok(SizedNode {
            node: apply_tag(node, tag, &["seq", "omap", "pairs"], &location)?,
            size,
            height: height + 1,
        })
    }

    fn read_map(&mut self, location: SourceLocation, tag: Option<&str>) -> Result<SizedNode> {
        let (mut explicit, mut merged, mut size, mut height) = (Vec::new(), Vec::new(), 1, 0);
        loop {
            let event = self.next()?;
            if matches!(event.data, EventData::MappingEnd) {
                break;
            }
            let is_merge_key = match &event.data {
                EventData::Scalar { tag: Some(tag), .. } => standard_tag_name(tag) == Some("merge"),
                EventData::Scalar { value, style: ScalarStyle::Plain, .. } => value == "<<",
                _ => false,
            };
            let key = self.read_node(event)?;
            let event = self.next()?;
            let value = self.read_node(event)?;
            size += key.size + value.size;
            height = height.max(key.height).max(value.height);
            if is_merge_key {
                merge_pairs(&value.node, &mut merged)?;
            } else {
                explicit.push((key.node, value.node));
            }
        }
        // Merged pairs are copied into this dictionary, so they count again.
        self.count_nodes(merged.len() as u64, &location)?;
        let node =
            Node::new(location.clone(), Data::Map(self.deduplicate_pairs(merged, explicit)?));
        if tag.and_then(standard_tag_name) == Some("set") {
            let keys = node.as_map().unwrap_or_default().iter().map(|(k, _)| k.clone()).collect();
            return Ok(SizedNode {
                node: Node::new(location, Data::List(keys)),
                size,
                height: height + 1,
            });
        }
        Ok(SizedNode { node: apply_tag(node, tag, &["map"], &location)?, size, height: height + 1 })
    }

    /// Puts merged pairs before the dictionary's own. For equal keys, the last value is kept at the
    /// position of the first.
    fn deduplicate_pairs(
        &mut self,
        merged: Vec<(Node, Node)>,
        explicit: Vec<(Node, Node)>,
    ) -> Result<Vec<(Node, Node)>> {
        let mut pairs: IndexMap<String, (Node, Node)> =
            IndexMap::with_capacity(merged.len() + explicit.len());
        for (key, value) in merged {
            pairs.insert(key_identity(&key)?, (key, value));
        }
        let inherited = pairs.len();
        let mut overridden = std::collections::HashSet::new();
        for (key, value) in explicit {
            let id = key_identity(&key)?;
            let (index, previous) = pairs.insert_full(id, (key.clone(), value));
            if let Some((first, _)) = previous
                && (index >= inherited || !overridden.insert(index))
            {
                self.warnings.push(diagnostics::duplicate_key_warning(&key, &first));
            }
        }
        Ok(pairs.into_values().collect())
    }
}

fn clamp(number: u64) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

/// Returns the name of a standard YAML tag: `str` for `!!str`.
fn standard_tag_name(tag: &str) -> Option<&str> {
    tag.strip_prefix("tag:yaml.org,2002:").or_else(|| tag.strip_prefix("!!"))
}

/// Applies the tag of a list or dictionary.
fn apply_tag(
    node: Node,
    tag: Option<&str>,
    allowed: &[&str],
    location: &SourceLocation,
) -> Result<Node> {
    match tag {
        None | Some("!") => Ok(node),
        Some("!unsafe") => Ok(Node::new(location.clone(), Data::Unsafe(node))),
        Some(tag) if standard_tag_name(tag).is_some_and(|name| allowed.contains(&name)) => Ok(node),
        Some(tag) => Err(Box::new(diagnostics::unknown_tag_error(tag, location))),
    }
}

fn scalar(
    location: SourceLocation,
    tag: Option<&str>,
    text: String,
    style: ScalarStyle,
) -> Result<Node> {
    let text = byte_text::escape_private_use(text);
    let data = match tag {
        None if style == ScalarStyle::Plain => resolve(&text),
        None | Some("!") => Data::Str(text.into()),
        Some("!vault" | "!vault-encrypted") => {
            super::ciphertexts::record(&text);
            Data::Vault(text.into())
        }
        Some("!unsafe") => Data::Unsafe(Node::new(location.clone(), Data::Str(text.into()))),
        Some(tag) => match standard_tag_name(tag) {
            Some("str" | "merge") => Data::Str(text.into()),
            Some("binary") => Data::Str(decode_binary(&text, &location)?.into()),
            Some(kind @ ("int" | "float" | "bool" | "null" | "timestamp")) => {
                parse_tagged_scalar(kind, &text, &location)?
            }
            _ => return Err(Box::new(diagnostics::unknown_tag_error(tag, &location))),
        },
    };
    Ok(Node::new(location, data))
}

/// Parses a scalar as the type that its tag names (`!!int`, `!!float`, `!!bool`, `!!null`,
/// `!!timestamp`); fails if it is not one.
fn parse_tagged_scalar(kind: &str, text: &str, location: &SourceLocation) -> Result<Data> {
    match (kind, resolve(text)) {
        ("int", data @ Data::Int(_))
        | ("float", data @ Data::Float(_))
        | ("bool", data @ Data::Bool(_))
        | ("null", data @ Data::Null) => Ok(data),
        ("float", Data::Int(number)) => Ok(Data::Float(number as f64)),
        ("int", Data::Str(digits)) if digits.bytes().all(|b| b.is_ascii_digit()) => {
            Ok(Data::Str(digits))
        }
        ("float", Data::Str(digits)) if digits.parse::<f64>().is_ok() => {
            Ok(Data::Float(digits.parse().unwrap_or(f64::NAN)))
        }
        ("int", Data::Exact(digits)) if !digits.trim_start_matches('-').contains('-') => {
            Ok(Data::Exact(digits))
        }
        ("timestamp", date @ (Data::Exact(_) | Data::Str(_))) => Ok(date),
        _ => Err(Box::new(
            Diagnostic::input(format!("`{text}` is not a YAML {kind}"))
                .at(location)
                .label(format!("tagged `!!{kind}`")),
        )),
    }
}

/// Decodes a `!!binary` scalar from base64.
fn decode_binary(text: &str, location: &SourceLocation) -> Result<String> {
    use base64::Engine;
    let compact: String = text.split_whitespace().collect();
    let invalid = |reason: String| {
        Box::new(Diagnostic::input("cannot read this `!!binary` value").at(location).label(reason))
    };
    let bytes = base64::engine::general_purpose::STANDARD
        .decode(compact)
        .map_err(|e| invalid(e.to_string()))?;
    Ok(byte_text::decode_lossless(&bytes))
}

/// Prepends the pairs from `<<: value`. Later pairs take precedence, so the first merged dictionary
/// wins.
fn merge_pairs(value: &Node, target: &mut Vec<(Node, Node)>) -> Result<()> {
    let invalid = |node: &Node| {
        Box::new(
            Diagnostic::input("`<<` merges dictionaries only")
                .at(node.place())
                .label(format!("this is {}", crate::diagnostic::with_article(node.type_name()))),
        )
    };
    let mut added = Vec::new();
    match value.data() {
        Data::Map(pairs) => added.extend(pairs.iter().cloned()),
        Data::List(items) => {
            for item in items.iter().rev() {
                added.extend(item.as_map().ok_or_else(|| invalid(item))?.iter().cloned());
            }
        }
        _ => return Err(invalid(value)),
    }
    target.splice(0..0, added);
    Ok(())
}

/// Returns the identity used to compare keys. As in Python, `1`, `1.0` and `true` are the same key.
fn key_identity(key: &Node) -> Result<String> {
    Ok(match key.data() {
        Data::Null => "null".into(),
        Data::Bool(b) => format!("n{}", u8::from(*b)),
        Data::Int(i) => format!("n{i}"),
        Data::Float(f) => format!("n{f}"),
        Data::Str(s) | Data::Exact(s) | Data::Vault(s) => format!("s{s}"),
        Data::Unsafe(inner) => return key_identity(inner),
        Data::List(_) | Data::Map(_) => {
            return Err(Box::new(diagnostics::container_key_error(key)));
        }
    })
}
