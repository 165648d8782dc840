//! Escapes text for Markdown, HTML and XML.

use super::{escape_multiline, escape_single_line};
use std::fmt::Write;

/// Escapes a string for HTML content and attributes.
pub fn escape_html(text: &str) -> String {
    escape_entities(&escape_multiline(text))
}

/// Escapes a string for XML 1.0. Line breaks and tabs become character references, so that they
/// survive in attributes.
pub fn escape_xml(text: &str) -> String {
    escape_entities(&escape_multiline(text)).replace('\n', "&#10;").replace('\t', "&#9;")
}

/// Replaces `&`, `<`, `>` and `"` with their entities.
fn escape_entities(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

/// Escaping for the Markdown that code forges render (<https://github.github.com/gfm/>).
pub mod markdown {
    use super::*;

    /// Escapes a string for one line of Markdown. If a forge would autolink part of it (mentions,
    /// issues, URLs, commits), the whole string becomes inline code.
    pub fn escape_inline(text: &str) -> String {
        let text = escape_single_line(text);
        if may_autolink(&text) { inline_code(&text) } else { escape_markup(&text) }
    }

    /// Escapes a string as `escape_inline` does, for use inside HTML, where inline code needs
    /// `<code>`.
    pub fn escape_within_html(text: &str) -> String {
        let text = escape_single_line(text);
        if may_autolink(&text) {
            format!("<code>{}</code>", escape_markup(&text))
        } else {
            escape_markup(&text)
        }
    }

    /// Formats a string as escaped, single-line Markdown inline code.
    pub fn code(text: &str) -> String {
        inline_code(&escape_single_line(text))
    }

    /// Returns a fenced code block, indented for a list item. Blank lines are indented too, because
    /// the code that splits a report would otherwise treat one as the end of a resource.
    pub fn fenced_block(language: &str, text: &str) -> String {
        let text = escape_multiline(text);
        let fence = "`".repeat(longest_backtick_run(&text).max(2) + 1);
        let lines: String = text.split_terminator('\n').map(|line| format!("  {line}\n")).collect();
        format!("  {fence}{language}\n{lines}  {fence}\n")
    }

    /// Returns true if a forge might turn part of the text into a mention, reference, link or
    /// emoji.
    fn may_autolink(text: &str) -> bool {
        let is_commit = |word: &str| {
            word.len() >= 7
                && word.bytes().all(|b| b.is_ascii_hexdigit())
                && !word.bytes().all(|b| b.is_ascii_digit())
        };
        text.contains(['@', '#', '!', '$', '%', '^'])
            || text.contains("www.")
            || text.contains("://")
            || {
                // An emoji shortcode, such as `:tada:`.
                text.matches(':').count() > 1
                    || text.split(|c: char| !c.is_ascii_alphanumeric()).any(is_commit)
            }
    }

    /// Wraps a string in enough backticks to make it inline code. An empty string becomes
    /// `(empty)`.
    fn inline_code(text: &str) -> String {
        if text.is_empty() {
            // Two backticks would open a code span that ends somewhere later.
            return "(empty)".into();
        }
        let fence = "`".repeat(longest_backtick_run(text) + 1);
        // Markdown strips one space from each end. The padding also separates the text's own
        // backticks from the delimiters.
        let needs_padding = text.starts_with('`')
            || text.ends_with('`')
            || text.starts_with(' ') && text.ends_with(' ') && !text.trim().is_empty();
        let space = if needs_padding { " " } else { "" };
        format!("{fence}{space}{text}{space}{fence}")
    }

    /// Returns the length of the longest run of backticks. The delimiters must be longer.
    fn longest_backtick_run(text: &str) -> usize {
        // Fast path: most strings have no backticks, and some are long.
        if !text.contains('`') {
            return 0;
        }
        text.split(|c| c != '`').map(str::len).max().unwrap_or(0)
    }

    /// Replaces characters that Markdown or HTML would treat as markup with character references.
    fn escape_markup(text: &str) -> String {
        let mut out = String::with_capacity(text.len());
        for (offset, c) in text.char_indices() {
            match c {
                '&' => out.push_str("&amp;"),
                '<' => out.push_str("&lt;"),
                '>' => out.push_str("&gt;"),
                '*' | '_' | '`' | '[' | ']' | '|' | '~' | '#' | '@' | '\\' => {
                    _ = write!(out, "&#{};", u32::from(c));
                }
                // At the start of a line, these could begin a list, a heading underline or a code
                // block.
                '-' | '+' | '=' | '\t' | ' ' if offset == 0 => {
                    _ = write!(out, "&#{};", u32::from(c));
                }
                // `1.` also begins a list.
                '.' | ')' if text[..offset].bytes().all(|b| b.is_ascii_digit()) => {
                    _ = write!(out, "&#{};", u32::from(c));
                }
                c => out.push(c),
            }
        }
        out
    }
}
