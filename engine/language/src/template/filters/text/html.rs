//! Filters on HTML and XML.

use crate::template::values::call_arguments::Call;
use crate::template::values::errors::template_error;
use crate::template::values::unicode::is_space;
use minijinja::Error;
use protocol::value::Value;

const ENTITIES: [(&str, char); 6] =
    [("amp", '&'), ("lt", '<'), ("gt", '>'), ("quot", '"'), ("apos", '\''), ("nbsp", '\u{a0}')];
/// The length of `#x10ffff;`, with some leading zeros.
const MAX_ENTITY_BYTES: usize = 12;

pub(super) fn escape(text: &str) -> String {
    text.replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;")
        .replace('"', "&#34;")
        .replace('\'', "&#39;")
}

/// Decodes the entity at the start of the text after a `&`, and returns the rest of the text too.
fn decode_entity(text: &str) -> Option<(char, &str)> {
    let end = text.bytes().take(MAX_ENTITY_BYTES).position(|byte| byte == b';')?;
    let character = match text[..end].strip_prefix('#') {
        Some(code) => char::from_u32(
            code.strip_prefix(['x', 'X'])
                .map_or_else(|| code.parse(), |hex| u32::from_str_radix(hex, 16))
                .ok()?,
        )?,
        None => ENTITIES.iter().find(|(name, _)| *name == &text[..end])?.1,
    };
    Some((character, &text[end + 1..]))
}

fn unescape(text: &str) -> String {
    let (mut out, mut rest) = (String::new(), text);
    while let Some((before, after)) = rest.split_once('&') {
        let (character, after) = decode_entity(after).unwrap_or(('&', after));
        out.push_str(before);
        out.push(character);
        rest = after;
    }
    out + rest
}

/// Removes each part from `open` to `close`. A part that is not closed stays.
fn remove_between(text: &str, open: &str, close: &str) -> String {
    let (mut out, mut rest) = (String::new(), text);
    while let Some(start) = rest.find(open)
        && let Some((_, after)) = rest[start..].split_once(close)
    {
        out.push_str(&rest[..start]);
        rest = after;
    }
    out + rest
}

pub(super) fn strip_tags(text: &str) -> String {
    let text = remove_between(&remove_between(text, "<!--", "-->"), "<", ">");
    unescape(&text.split(is_space).filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" "))
}

pub(super) fn xmlattr(value: &Value, call: &Call) -> Result<Value, Error> {
    let map = value.as_map().ok_or_else(|| template_error("xmlattr needs a dictionary"))?;
    let pairs = map.iter().filter(|(_, v)| !matches!(v, Value::Null));
    let text = pairs
        .map(|(k, v)| format!("{}=\"{}\"", escape(&k.to_string()), escape(&v.to_string())))
        .collect::<Vec<_>>()
        .join(" ");
    let space = call.flag_or_none(0, "autospace")?.unwrap_or(true) && !text.is_empty();
    Ok(Value::from(if space { format!(" {text}") } else { text }))
}
