//! Diagnostics for invalid YAML, with hints based on the offending line.

use crate::diagnostic::Diagnostic;
use crate::source::{Source, SourceLocation};
use crate::yaml::Node;
use libyaml_safer::{Error, Mark};

/// Returns the error for vault-encrypted text that is parsed as YAML without being decrypted.
pub(super) fn encrypted_text_error(source: &Source) -> Diagnostic {
    let location = SourceLocation { source: source.clone(), line: 1, column: 1, length: 14 };
    Diagnostic::input("vault-encrypted content cannot be parsed as YAML here")
        .at(&location)
        .hint("decrypt it first: `engine vault decrypt`")
}

/// Converts a YAML parser error to a located diagnostic, with a hint that fits the line.
pub(super) fn syntax_error(source: &Source, error: &Error) -> Diagnostic {
    let Some(problem) = error.problem_mark() else { return unpositioned_error(source, error) };
    let mark = construct_start(error).unwrap_or(problem);
    let location = mark_to_location(source, mark);
    let line = source.line(location.line).unwrap_or_default();
    let mut diagnostic = Diagnostic::input(reword_problem(error.problem())).at(&location);
    if let (Some(context), Some(start)) = (error.context(), error.context_mark())
        && start.line < mark.line
    {
        diagnostic = diagnostic.note(format!("{context} that starts at line {}", start.line + 1));
    }
    let previous_line =
        location.line.checked_sub(1).and_then(|n| source.line(n)).unwrap_or_default();
    match hint_for_error(error, line, previous_line) {
        Some(hint) => diagnostic.hint(hint),
        None => diagnostic,
    }
}

/// For an unterminated construct, returns its start, which is more useful than the end of the file.
fn construct_start(error: &Error) -> Option<Mark> {
    let is_unterminated =
        matches!(error.problem(), "could not find expected ':'" | "found unexpected end of stream")
            || error.context() == Some("while scanning an alias");
    error.context_mark().filter(|_| is_unterminated)
}

/// Converts a parser mark to a place; a mark past the end of the file becomes the end of its last
/// line.
fn mark_to_location(source: &Source, mark: Mark) -> SourceLocation {
    let clamp = |n: u64| u32::try_from(n + 1).unwrap_or(u32::MAX);
    let (mut line, mut column) = (clamp(mark.line), clamp(mark.column));
    // At the end of the file, the parser points at a line that does not exist.
    if source.line(line).is_none() {
        let last = source.text().lines().count();
        line = u32::try_from(last).unwrap_or(u32::MAX).max(1);
        column = u32::try_from(source.line(line).map_or(0, |l| l.chars().count())).unwrap_or(0) + 1;
    }
    SourceLocation { source: source.clone(), line, column, length: 0 }
}

/// Rewords common parser errors in plainer terms.
fn reword_problem(problem: &str) -> String {
    match problem {
        "mapping values are not allowed in this context" => {
            "a `key: value` pair cannot start here".into()
        }
        "did not find expected key" => "expected a key here".into(),
        "could not find expected ':'" => "this key has no `:`".into(),
        "found unexpected end of stream" => "a quoted string is never closed".into(),
        "found character that cannot start any token" => {
            "a value cannot start with this character".into()
        }
        "did not find expected '-' indicator" => "expected the next `-` of a list here".into(),
        "block sequence entries are not allowed in this context" => {
            "a list item cannot start here".into()
        }
        "did not find expected <document start>" => {
            "the document has ended before this line".into()
        }
        "did not find expected alphabetic or numeric character"
        | "did not find expected ',' or ']'"
        | "did not find expected ',' or '}'" => {
            problem.replace("did not find expected", "expected").replace('\'', "`")
        }
        other => other.to_owned(),
    }
}

/// Returns a hint for a parser error, judging by its line and the line above.
fn hint_for_error(error: &Error, line: &str, previous_line: &str) -> Option<String> {
    let indentation = &line[..line.len() - line.trim_start().len()];
    if indentation.contains('\t') || error.problem().contains("tab") {
        return Some("YAML is indented with spaces; replace the tab".into());
    }
    if let Some(hint) = template_hint(line).or_else(|| template_hint(previous_line)) {
        return Some(hint);
    }
    let value = line.split_once(": ").map_or("", |(_, v)| v.trim());
    Some(match error.problem() {
        "mapping values are not allowed in this context" if line.matches(": ").count() > 1 || value.ends_with(':') => {
            format!("quote the value, because it contains `: `: {}", quote_value(line, value)?)
        }
        "mapping values are not allowed in this context" => {
            "check the indentation of this line and whether the line above has its `:` or an open quote".into()
        }
        "could not find expected ':'" => "write `key: value`, with a space after the colon".into(),
        "found unexpected end of stream" => "close the quote".into(),
        "found character that cannot start any token" => format!("quote the value: {}", quote_value(line, value)?),
        "found unknown escape character" => "in double quotes write `\\\\` for a backslash, or use single quotes".into(),
        "did not find expected key" if value.starts_with(['"', '\'']) => {
            "the value continues after its closing quote; quote the whole value".into()
        }
        "did not find expected key" => "keys of one dictionary start in the same column; check the indentation".into(),
        "did not find expected '-' indicator" | "block sequence entries are not allowed in this context" => {
            "items of one list start in the same column; check the indentation".into()
        }
        "did not find expected ',' or ']'" => "close the `[`, or put a comma between the items".into(),
        "did not find expected ',' or '}'" => "close the `{`, or put a comma between the pairs".into(),
        "did not find expected alphabetic or numeric character" => {
            format!("a plain value cannot start with `*` or `&`; quote it: {}", quote_value(line, value)?)
        }
        "did not find expected <document start>" => "check the indentation: this line does not line up with the lines above".into(),
        _ => return None,
    })
}

/// Suggests quoting `key: {{ x }}`, since YAML reads `{` as the start of a dictionary.
fn template_hint(line: &str) -> Option<String> {
    let (_, value) = line.split_once(": ").or_else(|| line.split_once("- "))?;
    let value = value.trim();
    value
        .starts_with("{{")
        .then(|| quote_value(line, value))
        .flatten()
        .map(|fixed| format!("quote it: {fixed}"))
}

/// Returns the line with `value` put in quotes, as a suggested fix; `None` if the value is empty.
fn quote_value(line: &str, value: &str) -> Option<String> {
    let quoted = match (value.contains('"'), value.contains('\'')) {
        (false, _) if !value.contains('\\') => format!("\"{value}\""),
        (_, false) => format!("'{value}'"),
        _ => format!("\"{}\"", value.replace('\\', "\\\\").replace('"', "\\\"")),
    };
    (!value.is_empty()).then(|| format!("`{}`", line.trim().replacen(value, &quoted, 1)))
}

/// Returns the error for a parser failure without a position, pointing at the first character that
/// YAML forbids if there is one.
fn unpositioned_error(source: &Source, error: &Error) -> Diagnostic {
    let allowed = |c: char| matches!(c, '\t' | '\n' | '\r' | ' '..='~' | '\u{85}' | '\u{a0}'..='\u{fefe}' | '\u{ff00}'..='\u{fffd}' | '\u{10000}'..);
    for (number, line) in source.text().lines().enumerate() {
        if let Some((column, character)) = line.chars().enumerate().find(|(_, c)| !allowed(*c)) {
            let clamp = |n: usize| u32::try_from(n + 1).unwrap_or(u32::MAX);
            let location = SourceLocation {
                source: source.clone(),
                line: clamp(number),
                column: clamp(column),
                length: 1,
            };
            return Diagnostic::input("YAML does not allow this character")
                .at(&location)
                .label(format!("U+{:04X}", u32::from(character)))
                .hint(format!(
                    "remove it, or write \"\\u{:04X}\" in a double-quoted string",
                    u32::from(character)
                ));
        }
    }
    Diagnostic::input(error.problem()).at(&SourceLocation {
        source: source.clone(),
        line: 0,
        column: 0,
        length: 0,
    })
}

/// Returns the error for `key: {{ x }}` without quotes, or for another container as a key.
pub(super) fn container_key_error(key: &Node) -> Diagnostic {
    let location = key.place();
    let line = location.source.line(location.line).unwrap_or_default();
    let before: String = line.chars().take(location.column as usize - 1).collect();
    match template_hint(line).filter(|_| before.ends_with('{')) {
        Some(hint) => Diagnostic::input("a value that starts with a template must be quoted")
            .at(&SourceLocation { column: location.column - 1, length: 2, ..location.clone() })
            .label("YAML reads `{` as the start of a dictionary")
            .hint(hint),
        None => Diagnostic::input(format!("a {} cannot be a key", key.type_name()))
            .at(location)
            .hint("quote the key to make it a string"),
    }
}

/// Returns the warning for a duplicate key, naming where it was first used.
pub(super) fn duplicate_key_warning(key: &Node, first: &Node) -> Diagnostic {
    let name = key.as_str().map_or_else(|| key.raw_value().to_string(), str::to_owned);
    Diagnostic::input(format!("duplicate key `{name}`"))
        .at(key.place())
        .label("this value is used")
        .note(format!("first use: {}", first.place()))
        .hint("the first is dropped: remove one of them, or put `- ` before a key that starts a new task")
        .with_ansible_message(format!("Found duplicate mapping key '{name}'."))
}

pub(super) fn unknown_tag_error(tag: &str, location: &SourceLocation) -> Diagnostic {
    let short_tag = tag
        .strip_prefix("tag:yaml.org,2002:")
        .map_or_else(|| tag.to_owned(), |name| format!("!!{name}"));
    let diagnostic = Diagnostic::input(format!("unknown YAML tag `{short_tag}`")).at(location);
    match protocol::arguments::closest_match(
        &short_tag,
        ["!vault", "!unsafe", "!!str", "!!int", "!!float", "!!bool", "!!binary"],
    ) {
        Some(name) => diagnostic.hint(format!("did you mean `{name}`?")),
        None => diagnostic.hint("quote the value if the `!` belongs to it"),
    }
}

pub(super) fn unknown_alias_error<'a>(
    name: &str,
    anchors: impl Iterator<Item = &'a str>,
    location: &SourceLocation,
) -> Diagnostic {
    let diagnostic = Diagnostic::input(format!("no anchor `&{name}` before this alias"))
        .at(location)
        .suggest_similar(name, anchors);
    diagnostic.hint("quote the value if the `*` belongs to it")
}

pub(super) fn too_deep_error(location: &SourceLocation, limit: usize) -> Diagnostic {
    Diagnostic::input(format!("lists and dictionaries nest more than {limit} deep")).at(location)
}

pub(super) fn too_big_error(location: &SourceLocation, limit: u64) -> Diagnostic {
    Diagnostic::input(format!(
        "this file has more than {limit} values after its aliases are expanded"
    ))
    .at(location)
}
