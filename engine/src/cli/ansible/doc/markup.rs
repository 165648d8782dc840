//! Converts Ansible documentation markup to plain text.

use fancy_regex::{Captures, Regex};
use std::sync::LazyLock;

/// Matches macros such as `C(text)`. Parentheses and commas inside are escaped with a backslash.
static MARKUP_PATTERN: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r"\b(RV|[BCEILMOPRUV])\(((?:\\.|[^)\\])*)\)").ok());

/// Returns `text` without markup.
pub(super) fn strip_markup(text: &str) -> String {
    let Some(markup_pattern) = MARKUP_PATTERN.as_ref() else { return text.to_owned() };
    let plain_text = markup_pattern.replace_all(text, |found: &Captures<'_, str>| {
        let part = |number: usize| found.get(number).map_or("", |part| part.as_str());
        let content = part(2).replace("\\)", ")").replace("\\,", ",").replace("\\\\", "\\");
        // Links have the form `text,target`.
        let (first, second) = content
            .rsplit_once(',')
            .map_or((content.as_str(), ""), |(first, second)| (first, second.trim()));
        match part(1) {
            "U" => content,
            "L" => format!("{first} <{second}>"),
            "R" => first.to_owned(),
            "B" => format!("*{content}*"),
            "M" => format!("[{content}]"),
            "P" => format!("[{}]", content.split('#').next().unwrap_or_default()),
            _ => format!("`{content}'"),
        }
    });
    plain_text.replace("HORIZONTALLINE", "-------------")
}

#[cfg(test)]
mod tests {
    use super::strip_markup;

    #[test]
    fn markup_becomes_plain_text() {
        let text = "Use C(a\\)b) or O(state=x), M(ansible.builtin.copy), P(a.b.c#lookup); L(the page,https://a/b), U(https://c), R(text,x), B(now), a(b).";
        let shown = "Use `a)b' or `state=x', [ansible.builtin.copy], [a.b.c]; the page <https://a/b>, https://c, text, *now*, a(b).";
        assert_eq!(strip_markup(text), shown);
    }
}
