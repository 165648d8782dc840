//! Turns help texts into Markdown. Their only markup is `code`.

/// Escapes whatever Markdown would take for HTML, emphasis or a link, except in code spans.
pub(super) fn escape_prose(text: &str) -> String {
    let (mut escaped, mut is_code) = (String::new(), false);
    for character in text.chars() {
        is_code ^= character == '`';
        if !is_code && matches!(character, '\\' | '<' | '*' | '_' | '[' | '&' | '~') {
            escaped.push('\\');
        }
        escaped.push(character);
    }
    escaped
}
