//! Decides whether a line continues the value above it.
//!
//! INI dialects disagree. For Python's configparser, a line that is indented further continues a
//! value. For Samba, Kerberos, MySQL and git, indentation means nothing, and Ansible leaves such
//! files with some options indented and others not. For systemd, only a backslash continues a value.

/// How a line relates to the option above it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Relation {
    Continues,
    Separate,
    /// The answer depends on the program that reads the file.
    Unclear,
}

/// What a line looks like by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Shape {
    /// `name = value` or `name: value`.
    Assignment,
    /// A single word, which may be an option without a value or an item of a list.
    Word,
    /// A closing brace, or a directive such as `!includedir`.
    Structure,
    /// Text that cannot be an option, such as a URL or a version constraint.
    Fragment,
}

impl Shape {
    fn of(line: &str) -> Shape {
        let text = line.trim();
        let is_word = |text: &str| {
            text.starts_with(char::is_alphabetic)
                && text.chars().all(|c| c.is_alphanumeric() || "._-".contains(c))
        };
        let has_equals_sign = text.split_once('=').is_some_and(|(name, value)| {
            !name.starts_with('-')
                && !name.contains("://")
                && !name.ends_with(['<', '>', '!', '~'])
                && !value.starts_with('=')
        });
        if has_equals_sign || text.split_once(": ").is_some_and(|(name, _)| is_word(name.trim())) {
            Shape::Assignment
        } else if text.starts_with(['}', '!']) {
            Shape::Structure
        } else if is_word(text.split(['#', ';']).next().unwrap_or(text).trim_end()) {
            Shape::Word
        } else {
            Shape::Fragment
        }
    }
}

/// Returns the whitespace at the start of a line.
pub(super) fn indentation(line: &str) -> &str {
    &line[..line.len() - line.trim_start_matches([' ', '\t']).len()]
}

/// Relates `next` to the line `last` above it, if that ends with a backslash.
pub(super) fn after_backslash(last: &str, next: &str) -> Option<Relation> {
    let text = last.trim_end().strip_suffix('\\')?;
    // A Windows directory path can also end with a backslash.
    let is_detached = text.ends_with([' ', '\t', ',', '=']);
    Some(match Shape::of(next) {
        _ if is_detached => Relation::Continues,
        Shape::Assignment | Shape::Structure => Relation::Separate,
        Shape::Fragment if indentation(next).len() > indentation(last).len() => Relation::Continues,
        Shape::Fragment | Shape::Word => Relation::Unclear,
    })
}

/// Relates the lines that are indented below an option to it. `value` is the part of the value on
/// the option's own line.
pub(super) fn of_indented_lines(value: Option<&str>, lines: &[&str]) -> Relation {
    let (Some(value), Some(first)) = (value, lines.first()) else { return Relation::Separate };
    let has = |shape: Shape| lines.iter().any(|line| Shape::of(line) == shape);
    let has_options = has(Shape::Assignment) || has(Shape::Structure);
    if value.ends_with(['{', '[', '(']) {
        // The closing bracket need not be among the indented lines.
        return Relation::Unclear;
    }
    if value.is_empty() || value.ends_with(',') {
        return if has_options { Relation::Unclear } else { Relation::Continues };
    }
    match Shape::of(first) {
        Shape::Assignment | Shape::Structure => Relation::Separate,
        Shape::Word if has_options => Relation::Separate,
        Shape::Fragment if !has_options && !has(Shape::Word) => Relation::Continues,
        Shape::Fragment | Shape::Word => Relation::Unclear,
    }
}
