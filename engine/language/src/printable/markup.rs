//! Shown text within markup: Markdown, HTML and XML.

use super::{line, lines};
use std::fmt::Write;

/// Escapes a text for HTML content and attributes.
pub fn html(text: &str) -> String {
    escape_entities(&lines(text))
}

/// Escapes a text for XML 1.0. Line breaks and tabs become character references, which attributes keep too.
pub fn xml(text: &str) -> String {
    escape_entities(&lines(text)).replace('\n', "&#10;").replace('\t', "&#9;")
}

/// Replaces `&`, `<`, `>` and `"` by their entities.
fn escape_entities(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

/// Text for Markdown as forges read it (<https://github.github.com/gfm/>).
pub mod markdown {
    use super::*;

    /// Escapes a text for one line of Markdown. If a forge would link part of it (mentions, issues, URLs, commits), all of it becomes
    /// inline code.
    pub fn words(text: &str) -> String {
        let text = line(text);
        if acts(&text) { code_of(&text) } else { referenced(&text) }
    }

    /// Escapes a text as `words` does, for use inside HTML, where inline code needs `<code>`.
    pub fn within_html(text: &str) -> String {
        let text = line(text);
        if acts(&text) { format!("<code>{}</code>", referenced(&text)) } else { referenced(&text) }
    }

    /// Returns the text escaped, as Markdown inline code on one line.
    pub fn code(text: &str) -> String {
        code_of(&line(text))
    }

    /// Returns a fenced code block, indented for a list item. Empty lines are indented too, since code that splits a report at empty lines
    /// would take one for the end of a resource.
    pub fn fenced(language: &str, text: &str) -> String {
        let text = lines(text);
        let around = "`".repeat(ticks(&text).max(2) + 1);
        let lines: String = text.split_terminator('\n').map(|line| format!("  {line}\n")).collect();
        format!("  {around}{language}\n{lines}  {around}\n")
    }

    /// Returns true if a forge might turn part of the text into a mention, reference, link or emoji.
    fn acts(text: &str) -> bool {
        let is_commit =
            |word: &str| word.len() >= 7 && word.bytes().all(|b| b.is_ascii_hexdigit()) && !word.bytes().all(|b| b.is_ascii_digit());
        text.contains(['@', '#', '!', '$', '%', '^']) || text.contains("www.") || text.contains("://") || {
            // `:tada:` is a picture.
            text.matches(':').count() > 1 || text.split(|c: char| !c.is_ascii_alphanumeric()).any(is_commit)
        }
    }

    /// Wraps a text in enough backticks to make it inline code; an empty text gives `(empty)`.
    fn code_of(text: &str) -> String {
        if text.is_empty() {
            // Two ticks would begin a code that ends somewhere further on.
            return "(empty)".into();
        }
        let around = "`".repeat(ticks(text) + 1);
        // One space at each end is taken away; it also keeps the text's own ticks apart from those around it.
        let outer = text.starts_with('`') || text.ends_with('`') || text.starts_with(' ') && text.ends_with(' ') && !text.trim().is_empty();
        let space = if outer { " " } else { "" };
        format!("{around}{space}{text}{space}{around}")
    }

    /// The longest run of backticks: what stands around a text must be longer.
    fn ticks(text: &str) -> usize {
        // Most texts have none, and some are long.
        if !text.contains('`') {
            return 0;
        }
        text.split(|c| c != '`').map(str::len).max().unwrap_or(0)
    }

    /// Replaces whatever Markdown or HTML would read as markup by character references.
    fn referenced(text: &str) -> String {
        let mut out = String::with_capacity(text.len());
        for (at, c) in text.char_indices() {
            match c {
                '&' => out.push_str("&amp;"),
                '<' => out.push_str("&lt;"),
                '>' => out.push_str("&gt;"),
                '*' | '_' | '`' | '[' | ']' | '|' | '~' | '#' | '@' | '\\' => drop(write!(out, "&#{};", u32::from(c))),
                // At its start a text could begin a list, a heading's line or code.
                '-' | '+' | '=' | '\t' | ' ' if at == 0 => drop(write!(out, "&#{};", u32::from(c))),
                // `1.` begins a list as well.
                '.' | ')' if text[..at].bytes().all(|b| b.is_ascii_digit()) => drop(write!(out, "&#{};", u32::from(c))),
                c => out.push(c),
            }
        }
        out
    }
}
