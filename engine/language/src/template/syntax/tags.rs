//! Adapts tags to Jinja's lexing rules: the line break after `{% raw %}` is kept, and any Unicode
//! whitespace separates tokens.

use super::literal::tag_length;
use std::borrow::Cow;

/// Rewrites a template so that raw blocks keep their leading line break and tags contain only ASCII
/// whitespace.
pub(crate) fn normalise_tags(template: &str) -> Cow<'_, str> {
    if !template.contains("raw") && !template.contains(is_non_ascii_whitespace) {
        return Cow::Borrowed(template);
    }
    let (mut out, mut rest) = (String::with_capacity(template.len() + 8), template);
    let mut raw = false;
    while let Some(at) =
        rest.find("{{").into_iter().chain(rest.find("{%")).chain(rest.find("{#")).min()
    {
        let (before, inside) = rest.split_at(at);
        let length = match &inside[..2] {
            _ if raw && tag_keyword(inside) != Some("endraw") => 2,
            "{#" => inside.find("#}").map_or(inside.len(), |i| i + 2),
            "{%" => block_tag_length(inside),
            _ => tag_length(inside, "}}"),
        };
        let (piece, after) = inside.split_at(length);
        out.push_str(before);
        match tag_keyword(piece) {
            // Inside a raw block, another `raw` tag is plain text.
            Some("raw") if !raw => {
                raw = true;
                let bare = piece
                    .strip_suffix("%}")
                    .filter(|bare| !bare.ends_with('-') && after.starts_with(['\n', '\r']));
                out.push_str(bare.unwrap_or(piece));
                out.push_str(if bare.is_some() { "+%}" } else { "" });
            }
            found => {
                let is_plain_text = raw || piece.starts_with("{#");
                raw = raw && found != Some("endraw");
                if is_plain_text {
                    out.push_str(piece);
                } else {
                    push_normalised_tag(piece, &mut out);
                }
            }
        }
        rest = after;
    }
    out.push_str(rest);
    Cow::Owned(out)
}

/// Returns the byte length of the `{% … %}` tag that starts the text.
fn block_tag_length(text: &str) -> usize {
    match tag_keyword(text) {
        Some("raw" | "endraw") => text.find("%}").map_or(text.len(), |i| i + 2),
        Some(_) => tag_length(text, "%}"),
        None => 2,
    }
}

/// Returns true for non-ASCII whitespace.
fn is_non_ascii_whitespace(c: char) -> bool {
    c.is_whitespace() && !c.is_ascii()
}

/// Appends a tag to `out`, replacing non-ASCII whitespace outside its string literals with spaces.
fn push_normalised_tag(tag: &str, out: &mut String) {
    let (mut quote, mut escaped) = (None, false);
    for c in tag.chars() {
        match quote {
            _ if escaped => escaped = false,
            Some(_) if c == '\\' => escaped = true,
            Some(q) if c == q => quote = None,
            None if matches!(c, '"' | '\'') => quote = Some(c),
            _ => {}
        }
        out.push(if quote.is_none() && is_non_ascii_whitespace(c) { ' ' } else { c });
    }
}

/// Returns the first word of a block tag.
fn tag_keyword(tag: &str) -> Option<&str> {
    let inside = tag.strip_prefix("{%")?.trim_start_matches(['-', '+']).trim_start();
    let end = inside.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(inside.len());
    Some(&inside[..end]).filter(|word| !word.is_empty())
}

#[cfg(test)]
mod tests {
    #[test]
    fn unicode_whitespace_is_whitespace() {
        for (template, wanted) in [
            (
                "a\u{a0}{{\u{a0}x\u{2003}~ '\u{a0}\\'\u{a0}' }}",
                "a\u{a0}{{ x ~ '\u{a0}\\'\u{a0}' }}",
            ),
            ("{%\u{a0}if x\u{a0}%}{#\u{a0}#}", "{% if x %}{#\u{a0}#}"),
            ("{% raw %}{{\u{a0}{% endraw %}", "{% raw %}{{\u{a0}{% endraw %}"),
        ] {
            assert_eq!(super::normalise_tags(template), wanted);
        }
    }

    #[test]
    fn raw_blocks_keep_the_line_break_they_begin_with() {
        for (template, wanted) in [
            ("{% raw %}\na{% endraw %}\n", "{% raw +%}\na{% endraw %}\n"),
            ("{%- raw%}\r\na{% endraw %}", "{%- raw+%}\r\na{% endraw %}"),
            (
                "{% raw -%}\na{% endraw %}{% raw %}b\n{% endraw %}",
                "{% raw -%}\na{% endraw %}{% raw %}b\n{% endraw %}",
            ),
            ("{% raw %}{% raw %}\n{% if %{% endraw %}", "{% raw %}{% raw %}\n{% if %{% endraw %}"),
            ("{# {% raw %}\n #}{{ '{% raw %}\n' }}", "{# {% raw %}\n #}{{ '{% raw %}\n' }}"),
            (
                "{% raw %}it's {{ \"{% endraw %}{% raw %}\n{% endraw %}",
                "{% raw %}it's {{ \"{% endraw %}{% raw +%}\n{% endraw %}",
            ),
            (
                "{% raw %}{% it's {% endraw %}{% raw %}\n'{% endraw %}",
                "{% raw %}{% it's {% endraw %}{% raw +%}\n'{% endraw %}",
            ),
            ("raw {{ unclosed", "raw {{ unclosed"),
        ] {
            assert_eq!(super::normalise_tags(template), wanted);
        }
    }
}
