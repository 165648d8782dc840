//! Finds passwords in URLs, which are secret wherever they come from.

use crate::value::{Map, SECRET_PLACEHOLDER, UNKNOWN_PLACEHOLDER, Value};
use std::borrow::Cow;
use std::collections::HashSet;
use std::ops::Range;

/// Distinguishes the two sides of a change in which only the password differs.
const PREVIOUS_PLACEHOLDER: &str = "(previous sensitive)";

/// Returns the positions of the passwords in a text's URLs, in order.
fn find(text: &str) -> Vec<Range<usize>> {
    let mut found: Vec<Range<usize>> = Vec::new();
    let mut start = 0;
    for (index, part) in text.split("://").enumerate() {
        if index > 0 {
            let url = &part[..url_length(part)];
            let login = login_password(url);
            let parameter = password_parameter(url, login.as_ref().map_or(0, |range| range.end));
            // A reviewer must see placeholders and shell expansions.
            let is_literal = |range: &Range<usize>| {
                let password = &url[range.clone()];
                !["", SECRET_PLACEHOLDER, PREVIOUS_PLACEHOLDER, UNKNOWN_PLACEHOLDER]
                    .contains(&password)
                    && !["${", "$(", "{{"].iter().any(|prefix| password.starts_with(prefix))
            };
            found.extend(
                login
                    .into_iter()
                    .chain(parameter)
                    .filter(is_literal)
                    .map(|range| start + range.start..start + range.end),
            );
        }
        start += part.len() + "://".len();
    }
    found
}

/// Returns the length of the URL at the start of a text. Placeholders may contain spaces.
fn url_length(text: &str) -> usize {
    let mut rest = text;
    loop {
        let after_placeholder = [UNKNOWN_PLACEHOLDER, PREVIOUS_PLACEHOLDER]
            .iter()
            .find_map(|placeholder| rest.strip_prefix(placeholder));
        match after_placeholder
            .or_else(|| rest.strip_prefix(|c: char| !c.is_whitespace() && c != '"'))
        {
            Some(tail) => rest = tail,
            None => return text.len() - rest.len(),
        }
    }
}

/// Finds the password in `user:password@host`. It need not be percent-encoded, because errors
/// about malformed URLs quote them too.
fn login_password(url: &str) -> Option<Range<usize>> {
    let (user, rest) = url.split_once(':')?;
    let first_at = rest.find('@')?;
    let after_digits = rest.trim_start_matches(|c: char| c.is_ascii_digit());
    let is_port = after_digits.len() < rest.len()
        && after_digits.starts_with(['/', '?', ',', ';', '\'', '<']);
    // As in `git@host:team/app@v1` and `host:$PORT/@team`.
    let is_path =
        rest[..first_at].contains('/') && (user.starts_with("git@") || rest.starts_with('$'));
    let is_image_tag = rest[first_at..].starts_with("@sha256:");
    if user.contains(['/', '?', '#', '[']) || is_port || is_path || is_image_tag {
        return None;
    }
    let length = first_at + rest[first_at..].split(['/', '?', ',', ';']).next()?.rfind('@')?;
    Some(user.len() + 1..user.len() + 1 + length)
}

/// Finds the value of a `password` parameter after the position `from`, as in JDBC and libpq URLs.
fn password_parameter(url: &str, from: usize) -> Option<Range<usize>> {
    let (_, rest) = ["?password=", "&password=", ";password="]
        .iter()
        .find_map(|name| url[from..].split_once(name))?;
    let start = url.len() - rest.len();
    Some(start..start + rest.find(['&', ';', '\'', '`', '<']).unwrap_or(rest.len()))
}

fn replace(text: &str, replacement: impl Fn(&str) -> String) -> Cow<'_, str> {
    let (mut out, mut end) = (String::new(), 0);
    for range in find(text) {
        out += &text[end..range.start];
        end = range.end;
        out += &replacement(&text[range]);
    }
    if end == 0 { text.into() } else { (out + &text[end..]).into() }
}

/// Returns true if a text has a URL with a password.
pub fn is_in(text: &str) -> bool {
    // Every string of every result gets here, and a single byte is much faster to search for.
    text.as_bytes().contains(&b':') && text.contains("://") && !find(text).is_empty()
}

/// Returns true if any string in a value has a URL with a password.
pub fn is_in_value(value: &Value) -> bool {
    match value.reveal() {
        Value::Str(text) => is_in(text),
        Value::List(items) => items.iter().any(is_in_value),
        Value::Map(map) => map.iter().any(|(key, value)| is_in_value(key) || is_in_value(value)),
        _ => false,
    }
}

/// Redacts the passwords in a text.
pub fn redact(text: &str) -> Cow<'_, str> {
    replace(text, |_| SECRET_PLACEHOLDER.into())
}

/// Like [`redact`], in place.
pub fn redact_in_place(text: &mut String) {
    if let Cow::Owned(redacted) = redact(text) {
        *text = redacted;
    }
}

/// Replaces each character of a password with `*`, so that columns keep their positions.
pub fn mask(text: &str) -> Cow<'_, str> {
    replace(text, |password| "*".repeat(password.chars().count()))
}

/// Returns a function that redacts the old side of a change to `after`. A line in which only the
/// password changes still differs afterwards.
pub fn previous_redactor(after: &str) -> impl Fn(&str) -> String {
    let lines: HashSet<&str> = after.lines().collect();
    let redacted_lines: HashSet<String> = after.lines().map(|line| redact(line).into()).collect();
    move |before| {
        let redact_line = |line: &str| {
            let text = line.lines().next().unwrap_or_default();
            let is_replaced = !lines.contains(text) && redacted_lines.contains(&*redact(text));
            replace(line, |_| {
                if is_replaced { PREVIOUS_PLACEHOLDER } else { SECRET_PLACEHOLDER }.into()
            })
            .into_owned()
        };
        before.split_inclusive('\n').map(redact_line).collect()
    }
}

/// Redacts the passwords in a value's strings.
pub fn redact_value(value: &mut Value) {
    if is_in_value(value) {
        *value = map_texts(value, &|text| redact(text).into());
    }
}

/// Redacts the passwords on both sides of a change.
pub fn redact_sides(before: &mut Value, after: &mut Value) {
    if is_in_value(before) || is_in_value(after) {
        let new_text = match &*after {
            Value::Secret(secret) => secret.redacted_form().map(|text| &**text),
            other => other.as_str(),
        };
        *before = map_texts(before, &previous_redactor(new_text.unwrap_or_default()));
        *after = map_texts(after, &|text| redact(text).into());
    }
}

/// Converts every text of a value that can be displayed.
fn map_texts(value: &Value, convert: &dyn Fn(&str) -> String) -> Value {
    match value {
        Value::Str(text) if is_in(text) => convert(text).into(),
        Value::List(items) => Value::list(items.iter().map(|item| map_texts(item, convert))),
        Value::Map(map) => map
            .iter()
            .map(|(key, item)| (map_texts(key, convert), map_texts(item, convert)))
            .collect::<Map>()
            .into(),
        // A diff compares the withheld texts, so that it lists a hidden line that changes.
        _ if value.is_withheld() => value.withheld(value.displayable_text().map(convert)),
        Value::Secret(secret) => match secret.redacted_form() {
            Some(shown) => value.clone().into_secret_shown_as(convert(shown)),
            None => value.clone().into_secret(),
        },
        other => other.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_passwords_are_redacted() {
        for template in [
            "svn+ssh://me:PW@host/a@1 and 'redis://:PW@[::1]:6379'",
            "http://me@example.org:PW@a,http://me:PW@b",
            "https://(known after apply):PW@host",
            "jdbc:mysql://db:3306/shop?user=me&password=PW&ssl=1",
        ] {
            for password in ["x", "1234", "p@ss:w#rd", "a/b+c=", "é%40"] {
                assert_eq!(
                    redact(&template.replace("PW", password)),
                    template.replace("PW", SECRET_PLACEHOLDER)
                );
            }
        }
        for text in [
            "ssh://git@host:22/app@v1",
            "git+ssh://git@host:team/app@v1",
            "http://host:80?to=me@example.org",
            "http://[::1]/@team",
            "docker://nginx:1.27@sha256:00",
            "https://me:$(cat<token)@host",
            "https://me:(known after apply)@host",
        ] {
            assert_eq!(redact(text), text);
        }
    }
}
