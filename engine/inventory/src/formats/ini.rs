//! INI inventories: host lines, `[group]`, `[group:vars]` and `[group:children]`.

use crate::Var;
use crate::builder::InventoryBuilder;
use language::diagnostic::Diagnostic;
use language::python_literal;
use language::source::{Source, SourceLocation};
use language::yaml::{Data, Node};
use std::collections::HashSet;

enum Section {
    Hosts(String),
    Vars(String),
    Children(String),
}

/// Tracks which groups the file declares and which it refers to.
#[derive(Default)]
struct GroupDeclarations {
    groups: HashSet<String>,
    /// Each reference to a group that did not exist yet: the name, the location, and the start of
    /// the error message to use if the group is never declared.
    references: Vec<(String, SourceLocation, &'static str)>,
}

/// Parses an INI inventory into `builder`, where it also records errors.
pub(crate) fn read(source: &Source, builder: &mut InventoryBuilder) {
    let mut section = Section::Hosts("ungrouped".into());
    let mut declared = GroupDeclarations::default();
    for (number, line) in (1..).zip(source.text().lines()) {
        let text = line.trim();
        if text.is_empty() || text.starts_with(['#', ';']) {
            continue;
        }
        let indentation = line.chars().take_while(|c| c.is_whitespace()).count();
        let column = u32::try_from(indentation + 1).unwrap_or(u32::MAX);
        let length = u32::try_from(text.chars().count()).unwrap_or(u32::MAX);
        let location = SourceLocation { source: source.clone(), line: number, column, length };
        if text.starts_with('[')
            && let Some(header) = parse_header(text, &location, builder, &mut declared)
        {
            section = header;
            continue;
        }
        match &section {
            Section::Hosts(group) => parse_host_line(text, group, &location, builder),
            Section::Vars(group) => parse_variable_line(text, group, &location, builder),
            Section::Children(parent) => {
                parse_child_line(text, parent, &location, builder, &mut declared)
            }
        }
    }
    let known_groups: Vec<String> =
        builder.inventory.groups.keys().filter(|g| !is_undeclared(g, &declared)).cloned().collect();
    for (name, location, usage) in &declared.references {
        if !declared.groups.contains(name) && !known_groups.contains(name) {
            let error =
                Diagnostic::input(format!("{usage} the group `{name}`, which is not declared"))
                    .at(location);
            builder.errors.push(
                error
                    .suggest_similar(name, known_groups.iter().map(String::as_str))
                    .hint(format!("declare it with a line `[{name}]`")),
            );
        }
    }
}

/// Returns true for a group that this file mentions but does not declare.
fn is_undeclared(name: &str, declared: &GroupDeclarations) -> bool {
    !declared.groups.contains(name) && declared.references.iter().any(|(used, _, _)| used == name)
}

/// Parses a section header, `[name]` or `[name:kind]`, and declares its group. Returns `None` for a
/// host line that starts with `[`: an IPv6 address or a range.
fn parse_header(
    text: &str,
    location: &SourceLocation,
    builder: &mut InventoryBuilder,
    declared: &mut GroupDeclarations,
) -> Option<Section> {
    let (header, after) = text[1..].split_once(']')?;
    let after = after.trim();
    let is_ipv6_address = header.parse::<std::net::Ipv6Addr>().is_ok();
    if is_ipv6_address || !(after.is_empty() || after.starts_with('#')) {
        return None;
    }
    let (name, kind) = header.split_once(':').map_or((header, "hosts"), |(n, k)| (n, k));
    let name = name.to_owned();
    if name.is_empty() || name.contains(char::is_whitespace) {
        builder.record_error(
            location,
            "a section is `[group]`, `[group:vars]` or `[group:children]`, without spaces",
        );
    }
    let exists = builder.inventory.groups.contains_key(&name);
    Some(match kind {
        "hosts" | "children" => {
            declared.groups.insert(name.clone());
            builder.ensure_group(&name);
            if kind == "hosts" { Section::Hosts(name) } else { Section::Children(name) }
        }
        "vars" => {
            if !exists {
                declared.references.push((name.clone(), location.clone(), "variables are set for"));
            }
            Section::Vars(name)
        }
        _ => {
            let error = Diagnostic::input(format!("unknown kind of section `{kind}`")).at(location);
            builder.errors.push(error.suggest_similar(kind, ["vars", "children", "hosts"]));
            Section::Hosts(name)
        }
    })
}

/// Parses a line of a `[parent:children]` section and adds that group to `parent`.
fn parse_child_line(
    text: &str,
    parent: &str,
    location: &SourceLocation,
    builder: &mut InventoryBuilder,
    declared: &mut GroupDeclarations,
) {
    let name = text.split('#').next().unwrap_or_default().trim();
    if name.contains(char::is_whitespace) {
        return builder
            .record_error(location, "each line in a `children` section must be one group name");
    }
    if !builder.inventory.groups.contains_key(name) {
        declared.references.push((name.to_owned(), location.clone(), "`children` lists"));
    }
    builder.add_child(parent, name, location);
}

/// Parses a `name=value` line of a `[group:vars]` section and sets the group's variable.
fn parse_variable_line(
    text: &str,
    group: &str,
    location: &SourceLocation,
    builder: &mut InventoryBuilder,
) {
    match text.split_once('=') {
        Some((name, value)) => {
            if has_unclear_comment(value.trim(), location) {
                return builder.errors.push(unclear_comment_error(name.trim(), location));
            }
            let value = python_literal::parse_or_string(value.trim(), location);
            builder.set_group_var(group, name.trim(), Var::Source(value));
        }
        None => builder.record_error(location, "expected `name=value`"),
    }
}

/// Returns the position of each `#` outside of quotes and templates.
fn bare_hashes(value: &str) -> Vec<usize> {
    const ENCLOSURES: [(&str, &str); 5] =
        [("'", "'"), ("\"", "\""), ("{{", "}}"), ("{%", "%}"), ("{#", "#}")];
    let (mut positions, mut rest) = (Vec::new(), value);
    while let Some(character) = rest.chars().next() {
        if character == '#' {
            positions.push(value.len() - rest.len());
        }
        let after_enclosure = ENCLOSURES
            .iter()
            .find_map(|(open, close)| Some(rest.strip_prefix(open)?.split_once(close)?.1));
        rest = after_enclosure.unwrap_or(&rest[character.len_utf8()..]);
    }
    positions
}

/// Returns true if a `#` in the value of a group's variable may be misread. Ansible takes it for a
/// comment after a Python literal, as in `123#456`, and for text otherwise, as in `app # the user`.
fn has_unclear_comment(value: &str, location: &SourceLocation) -> bool {
    if !value.contains('#') {
        return false;
    }
    let is_literal = python_literal::parse_or_string(value, location).as_str() != Some(value);
    let mut parts = bare_hashes(value).into_iter().map(|at| (&value[..at], &value[at + 1..]));
    if is_literal {
        return parts.next().is_some_and(|(before, after)| {
            before.ends_with(char::is_alphanumeric) && !after.starts_with(char::is_whitespace)
        });
    }
    // `room #5` and `#fff` are text.
    parts.any(|(before, after)| {
        before.ends_with(char::is_whitespace) && !after.starts_with(|c: char| c.is_ascii_digit())
            || before.is_empty() && after.starts_with(char::is_whitespace)
    })
}

fn unclear_comment_error(name: &str, location: &SourceLocation) -> Diagnostic {
    Diagnostic::input(format!("the `#` may be part of the value of `{name}`, or start a comment"))
        .at(location)
        .hint("quote the value, or move the comment to a line of its own")
}

/// Parses a host line, and adds its hosts to `group` with their `name=value` variables.
fn parse_host_line(
    text: &str,
    group: &str,
    location: &SourceLocation,
    builder: &mut InventoryBuilder,
) {
    let words = match split_shell_words(text) {
        Ok(words) => words,
        Err(why) => {
            return builder
                .errors
                .push(Diagnostic::input("cannot read this host line").at(location).label(why));
        }
    };
    let Some((name, assignments)) = words.split_first() else { return };
    let names = builder.add_host_range(&name.text, group, &name.location_in(location));
    for word in assignments {
        let location = word.location_in(location);
        let Some((key, value)) = word.text.split_once('=') else {
            let error = Diagnostic::input("expected `name=value`").at(&location);
            builder
                .errors
                .push(error.hint("write one host per line, and quote values that contain spaces"));
            continue;
        };
        if word.has_unclear_end {
            builder.errors.push(unclear_comment_error(key, &location));
            continue;
        }
        // This `#` was quoted or escaped, so it starts no comment.
        let value = if bare_hashes(value).is_empty() {
            python_literal::parse_or_string(value, &location)
        } else {
            Node::new(location.clone(), Data::Str(value.into()))
        };
        for name in &names {
            builder.set_host_var(name, key, Var::Source(value.clone()));
        }
    }
}

/// A word with its quotes removed, and its position in the line.
struct Word {
    text: String,
    start: usize,
    length: usize,
    /// True if the word ends at a `#` that may be part of it, as in `password=123#456`.
    has_unclear_end: bool,
}

impl Word {
    /// Returns the source position of this word, given that of its line.
    fn location_in(&self, line: &SourceLocation) -> SourceLocation {
        let number = |n: usize| u32::try_from(n).unwrap_or(u32::MAX);
        SourceLocation {
            column: line.column.saturating_add(number(self.start)),
            length: number(self.length),
            ..line.clone()
        }
    }
}

/// Splits a line like a shell, honouring quotes, backslashes and `#` comments.
fn split_shell_words(line: &str) -> Result<Vec<Word>, String> {
    let mut words: Vec<Word> = Vec::new();
    let mut current_word: Option<Word> = None;
    let mut quote: Option<char> = None;
    let mut chars = line.chars().enumerate().peekable();
    while let Some((index, c)) = chars.next() {
        if quote.is_none() && c.is_whitespace() {
            words.extend(current_word.take());
            continue;
        }
        if quote.is_none() && c == '#' {
            if let Some(word) = &mut current_word {
                let rest: String = chars.by_ref().map(|(_, c)| c).collect();
                let is_prose = rest.starts_with(char::is_whitespace)
                    && rest.split_whitespace().next().is_some_and(|next| !next.contains('='));
                let follows_quote = matches!(line.chars().nth(index - 1), Some('"' | '\''));
                word.has_unclear_end = !is_prose && !follows_quote;
            }
            break;
        }
        let word = current_word.get_or_insert_with(|| Word {
            text: String::new(),
            start: index,
            length: 0,
            has_unclear_end: false,
        });
        match (quote, c) {
            (Some(q), c) if c == q => quote = None,
            (None, '\'' | '"') => quote = Some(c),
            (None, '\\') => word.text.push(chars.next().ok_or("a backslash ends the line")?.1),
            (Some('"'), '\\') if matches!(chars.peek(), Some((_, '"' | '\\'))) => {
                word.text.extend(chars.next().map(|(_, c)| c))
            }
            _ => word.text.push(c),
        }
        word.length = chars.peek().map_or(line.chars().count(), |(next, _)| *next) - word.start;
    }
    if let Some(q) = quote {
        return Err(format!("the quote `{q}` is never closed"));
    }
    words.extend(current_word);
    Ok(words)
}
