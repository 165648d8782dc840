//! Writes YAML as Ansible does: PyYAML's choice of tags and styles, laid out by libyaml's emitter.

use crate::python::datetime::Temporal;
use crate::python::order::compare_values;
use libyaml_safer::{
    Break, Emitter, Encoding, Event, MappingStyle, ScalarStyle, SequenceStyle, VersionDirective,
};
use protocol::byte_text;
use protocol::value::{Map, Value, python_float};
use std::collections::{HashMap, HashSet};
use std::sync::Arc;

/// The options of PyYAML's dumper.
pub(crate) struct DumpOptions {
    /// Spaces per level. Values outside 2 to 9 mean 2.
    pub(crate) indent: i32,
    /// Lines are folded at spaces after this column; never if it is negative.
    pub(crate) width: i32,
    pub(crate) sort_keys: bool,
    /// `None` means flow style for collections of plain scalars, and block style for the others.
    pub(crate) flow_style: Option<bool>,
    /// The style of all scalars: `"`, `'`, `|` or `>`. `None` means the plainest that is possible.
    pub(crate) scalar_style: Option<char>,
    /// Whether multi-line strings become literal blocks, even at the cost of their trailing spaces
    /// and tabs.
    pub(crate) literal_multiline: bool,
    pub(crate) explicit_start: bool,
    pub(crate) explicit_end: bool,
    pub(crate) canonical: bool,
    pub(crate) line_break: Break,
    pub(crate) version: Option<VersionDirective>,
    /// The collections, by [`address`], that are written once with an anchor and then as aliases.
    pub(crate) shared: HashSet<usize>,
}

impl Default for DumpOptions {
    fn default() -> DumpOptions {
        DumpOptions {
            indent: 2,
            width: 80,
            sort_keys: true,
            flow_style: Some(false),
            scalar_style: None,
            literal_multiline: false,
            explicit_start: false,
            explicit_end: false,
            canonical: false,
            line_break: Break::Ln,
            version: None,
            shared: HashSet::new(),
        }
    }
}

/// Serialises a value as YAML, as Ansible's commands print it: block style with sorted keys.
pub fn to_yaml(value: &Value) -> String {
    DumpOptions::default().dump(value)
}

/// Serialises a value as YAML with `indent` spaces per level, folding lines at spaces after column
/// `width`. If `literal_multiline` is true, multi-line strings become literal blocks.
pub fn to_folded_yaml(
    value: &Value,
    indent: usize,
    width: usize,
    literal_multiline: bool,
) -> String {
    let (indent, width) = (indent.try_into().unwrap_or(2), width.try_into().unwrap_or(-1));
    DumpOptions { indent, width, literal_multiline, ..DumpOptions::default() }.dump(value)
}

/// Returns the identity of a list or dictionary, which its clones share.
pub(crate) fn address(value: &Value) -> Option<usize> {
    match value {
        Value::List(items) => Some(Arc::as_ptr(items).addr()),
        Value::Map(map) => Some(Arc::as_ptr(map).addr()),
        _ => None,
    }
}

impl DumpOptions {
    /// Serialises a value as a YAML document.
    pub(crate) fn dump(&self, value: &Value) -> String {
        let mut out = Vec::new();
        let mut emitter = Emitter::new();
        emitter.set_output_string(&mut out);
        emitter.set_unicode(true);
        emitter.set_indent(self.indent);
        emitter.set_width(self.width);
        emitter.set_canonical(self.canonical);
        emitter.set_break(self.line_break);
        let mut anchors = HashMap::new();
        self.name_anchors(value, &mut HashSet::new(), &mut anchors);
        let mut writer = Writer {
            layout: self,
            emitter,
            anchors,
            written: HashSet::new(),
            astral: AstralEscapes::for_document(value),
        };
        writer
            .write_document(value)
            .expect("the events are well-formed and the output is in memory");
        let Writer { astral, .. } = writer;
        astral.restore(String::from_utf8_lossy(&out).into_owned())
    }

    /// Numbers the shared collections in the order of their second occurrence, as PyYAML does.
    fn name_anchors(
        &self,
        value: &Value,
        seen: &mut HashSet<usize>,
        anchors: &mut HashMap<usize, String>,
    ) {
        if let Some(address) = address(value).filter(|address| self.shared.contains(address))
            && !seen.insert(address)
        {
            let name = format!("id{:03}", anchors.len() + 1);
            anchors.entry(address).or_insert(name);
        } else if !self.shared.is_empty() {
            self.children(value)
                .into_iter()
                .for_each(|child| self.name_anchors(child, seen, anchors));
        }
    }

    /// Returns the items of a list, or the alternating keys and values of a dictionary, in the
    /// order in which they are written.
    fn children<'v>(&self, value: &'v Value) -> Vec<&'v Value> {
        match value {
            Value::List(items) => items.iter().collect(),
            Value::Map(map) => {
                let mut pairs: Vec<_> = map.iter().collect();
                if self.sort_keys && has_comparable_keys(map) {
                    pairs.sort_by(|a, b| compare_values(a.0, b.0));
                }
                pairs.into_iter().flat_map(<[&Value; 2]>::from).collect()
            }
            _ => Vec::new(),
        }
    }
}

/// PyYAML leaves a dictionary unsorted if Python cannot compare its keys.
fn has_comparable_keys(map: &Map) -> bool {
    let mut kinds = map.keys().map(|key| match key.python_type() {
        "int" | "float" | "bool" => "number",
        other => Temporal::from_data(key).map_or(other, |temporal| temporal.type_name()),
    });
    kinds.next().is_none_or(|first| kinds.all(|kind| kind == first))
}

struct Writer<'a> {
    layout: &'a DumpOptions,
    emitter: Emitter<'a>,
    anchors: HashMap<usize, String>,
    /// The anchored collections that have been written.
    written: HashSet<usize>,
    astral: AstralEscapes,
}

impl Writer<'_> {
    fn write_document(&mut self, value: &Value) -> libyaml_safer::Result<()> {
        self.emitter.emit(Event::stream_start(Encoding::Utf8))?;
        self.emitter.emit(Event::document_start(
            self.layout.version,
            &[],
            !self.layout.explicit_start,
        ))?;
        self.write_node(value)?;
        self.emitter.emit(Event::document_end(!self.layout.explicit_end))?;
        self.emitter.emit(Event::stream_end())
    }

    fn write_node(&mut self, value: &Value) -> libyaml_safer::Result<()> {
        let Some(address) = address(value) else { return self.write_scalar(value) };
        let anchor = self.anchors.get(&address).map(String::as_str);
        if let Some(anchor) = anchor.filter(|_| !self.written.insert(address)) {
            return self.emitter.emit(Event::alias(anchor));
        }
        let children = self.layout.children(value);
        let is_plain = |child: &&Value| {
            self.layout.scalar_style.is_none()
                && !matches!(child, Value::List(_) | Value::Map(_) | Value::Secret(_))
        };
        let is_flow = self.layout.flow_style.unwrap_or_else(|| children.iter().all(is_plain));
        let (start, end) = if matches!(value, Value::List(_)) {
            let style = if is_flow { SequenceStyle::Flow } else { SequenceStyle::Block };
            (
                Event::sequence_start(anchor, Some("tag:yaml.org,2002:seq"), true, style),
                Event::sequence_end(),
            )
        } else {
            let style = if is_flow { MappingStyle::Flow } else { MappingStyle::Block };
            (
                Event::mapping_start(anchor, Some("tag:yaml.org,2002:map"), true, style),
                Event::mapping_end(),
            )
        };
        self.emitter.emit(start)?;
        children.into_iter().try_for_each(|child| self.write_node(child))?;
        self.emitter.emit(end)
    }

    fn write_scalar(&mut self, value: &Value) -> libyaml_safer::Result<()> {
        if let Value::Secret(secret) = value
            && let Some(ciphertext) = secret.ciphertext()
        {
            let text = format!("{}\n", ciphertext.trim_end());
            return self.emitter.emit(Event::scalar(
                None,
                Some("!vault"),
                &text,
                false,
                false,
                ScalarStyle::Literal,
            ));
        }
        let (tag, mut text) = tag_and_text(value);
        let style = match self.layout.scalar_style {
            Some('"') => ScalarStyle::DoubleQuoted,
            Some('\'') => ScalarStyle::SingleQuoted,
            Some('>') if folds_correctly(&text) => ScalarStyle::Folded,
            Some('|' | '>') => ScalarStyle::Literal,
            _ if self.layout.literal_multiline && text.contains('\n') => {
                text = text
                    .split('\n')
                    .map(|line| expand_tabs(line.trim_end()))
                    .collect::<Vec<_>>()
                    .join("\n");
                ScalarStyle::Literal
            }
            _ => ScalarStyle::Plain,
        };
        let (is_string, tag) = (tag == "str", format!("tag:yaml.org,2002:{tag}"));
        let may_be_plain = !is_string || !parses_as_non_string(&text);
        let text = if self.layout.literal_multiline { text } else { self.astral.hide(text) };
        self.emitter.emit(Event::scalar(None, Some(&tag), &text, may_be_plain, is_string, style))
    }
}

fn tag_and_text(value: &Value) -> (&'static str, String) {
    match value {
        Value::Null => ("null", "null".into()),
        Value::Bool(b) => ("bool", b.to_string()),
        Value::Float(f) if f.is_nan() => ("float", ".nan".into()),
        Value::Float(f) if f.is_infinite() => {
            ("float", if *f > 0.0 { ".inf" } else { "-.inf" }.into())
        }
        Value::Float(f) => {
            // YAML 1.1 requires a point in the mantissa.
            let text = python_float(*f);
            ("float", if text.contains('.') { text } else { text.replace('e', ".0e") })
        }
        _ if value.python_type() == "int" => ("int", value.to_string()),
        _ if matches!(
            Temporal::from_data(value),
            Some(Temporal::Date(_) | Temporal::DateTime(..))
        ) =>
        {
            ("timestamp", value.to_string())
        }
        _ => ("str", value.to_string()),
    }
}

/// Returns true if the emitter can write this string as a folded scalar. libyaml-safer 0.3 tests
/// the second character of a line instead of the first to decide whether the line is indented. It
/// then adds or loses a line break, unless both tests agree.
fn folds_correctly(text: &str) -> bool {
    let is_blank = |c: Option<char>| matches!(c, None | Some(' ' | '\t'));
    let tests_agree = |line: &str| is_blank(line.chars().next()) == is_blank(line.chars().nth(1));
    text.split(['\n', '\u{85}', '\u{2028}', '\u{2029}']).skip(1).all(tests_agree)
}

fn expand_tabs(line: &str) -> String {
    const TAB_STOP: usize = 8;
    let pad = |part: &str| {
        part.strip_suffix('\t')
            .map(|text| text.to_owned() + &" ".repeat(TAB_STOP - text.chars().count() % TAB_STOP))
    };
    line.split_inclusive('\t').map(|part| pad(part).unwrap_or_else(|| part.into())).collect()
}

/// Makes the emitter escape characters beyond U+FFFF, as the C library does and its Rust port does
/// not.
///
/// Each is replaced by two unprintable characters that have the same length, both in UTF-8 and
/// escaped, so the layout is the same.
struct AstralEscapes {
    /// False if the document itself could be mistaken for a placeholder. The characters then stay
    /// as they are, which is valid too.
    is_enabled: bool,
    hidden: Vec<char>,
}

impl AstralEscapes {
    const PLACEHOLDER: &str = "\u{fffe}\u{1}";
    const ESCAPED_PLACEHOLDER: &str = r"\uFFFE\x01";

    fn for_document(value: &Value) -> AstralEscapes {
        AstralEscapes { is_enabled: !Self::has_lookalike(value), hidden: Vec::new() }
    }

    /// Returns true if a string in the value could be mistaken for `PLACEHOLDER`.
    fn has_lookalike(value: &Value) -> bool {
        match value {
            Value::Str(text) => text.contains('\u{fffe}') || text.contains(r"\uFFFE"),
            Value::List(items) => items.iter().any(Self::has_lookalike),
            Value::Map(map) => map.keys().chain(map.values()).any(Self::has_lookalike),
            _ => false,
        }
    }

    /// Replaces each character beyond U+FFFF with `PLACEHOLDER`, and saves it for `restore`.
    fn hide(&mut self, text: String) -> String {
        // Characters that represent raw bytes must be written as those bytes.
        let is_astral = |c: char| c > '\u{ffff}' && byte_text::surrogate(c).is_none();
        if !self.is_enabled || text.is_ascii() {
            return text;
        }
        self.hidden.extend(text.chars().filter(|c| is_astral(*c)));
        text.replace(is_astral, Self::PLACEHOLDER)
    }

    /// Replaces the placeholders in emitted YAML with `\U…` escapes of the saved characters.
    fn restore(self, yaml: String) -> String {
        if self.hidden.is_empty() {
            return yaml;
        }
        let mut escapes = self.hidden.into_iter().map(|c| format!(r"\U{:08X}", u32::from(c)));
        yaml.split(Self::ESCAPED_PLACEHOLDER)
            .map(|part| part.to_owned() + &escapes.next().unwrap_or_default())
            .collect()
    }
}

/// Returns true if the string, written as a plain scalar, would be parsed as another type.
fn parses_as_non_string(text: &str) -> bool {
    use std::sync::LazyLock;
    static NON_STRING_SCALAR: LazyLock<Option<regex::Regex>> = LazyLock::new(|| {
        regex::Regex::new(
            r"(?x)^(?:|~|null|Null|NULL|<<|=|yes|Yes|YES|no|No|NO|true|True|TRUE|false|False|FALSE|on|On|ON|off|Off|OFF
            |[-+]?0b[0-1_]+|[-+]?0[0-7_]+|[-+]?(?:0|[1-9][0-9_]*)|[-+]?0x[0-9a-fA-F_]+|[-+]?[1-9][0-9_]*(?::[0-5]?[0-9])+
            |[-+]?(?:[0-9][0-9_]*)\.[0-9_]*(?:[eE][-+][0-9]+)?|\.[0-9][0-9_]*(?:[eE][-+][0-9]+)?
            |[-+]?[0-9][0-9_]*(?::[0-5]?[0-9])+\.[0-9_]*|[-+]?\.(?:inf|Inf|INF)|\.(?:nan|NaN|NAN)
            |[0-9]{4}-[0-9]{2}-[0-9]{2}
            |[0-9]{4}-[0-9]{1,2}-[0-9]{1,2}(?:[Tt]|[\ \t]+)[0-9]{1,2}:[0-9]{2}:[0-9]{2}(?:\.[0-9]*)?(?:[\ \t]*(?:Z|[-+][0-9]{1,2}(?::[0-9]{2})?))?)$",
        )
        .ok()
    });
    NON_STRING_SCALAR.as_ref().is_some_and(|r| r.is_match(text))
}

#[cfg(test)]
mod tests {
    use super::parses_as_non_string;

    #[test]
    fn ambiguous_strings_are_detected() {
        for text in [
            "no",
            "1_000",
            "1:30",
            ".5",
            "2020-01-01",
            "2020-1-1 2:03:04.5 +1",
            "2020-01-01T02:03:04Z",
        ] {
            assert!(parses_as_non_string(text), "{text}");
        }
        for text in ["nobody", "1.2.3", "2020-1-1", "2020-01-01T02:03", "٢٠٢٠-01-01"] {
            assert!(!parses_as_non_string(text), "{text}");
        }
    }
}
