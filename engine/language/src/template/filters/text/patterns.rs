//! Regular expression filters, using Python's syntax.

use crate::template::values::call_arguments::{Call, DataFilter, ValueFilter};
use crate::template::values::convert::to_plain_data;
use crate::template::values::errors::template_error;
use crate::template::values::{containers, limits};
use formats::python_regex::{Flags, Pattern};
use minijinja::value::Tuple;
use minijinja::{Error, Value as JinjaValue};
use protocol::value::Value;

pub(crate) const FILTERS: &[(&str, DataFilter)] = &[
    ("regex_replace", regex_replace),
    ("regex_search", regex_search),
    ("regex_escape", |v, c| {
        let text = v.to_string();
        match c.text(0, "re_type")?.as_deref() {
            None | Some("python") => Ok(Value::from(escape(&text))),
            Some("posix_basic") => Ok(Value::from(escape_chars(&text, r"].[^$*\"))),
            Some("posix_extended") => Ok(Value::from(escape_chars(&text, r"].[^$*\+?{}()|"))),
            Some(other) => Err(template_error(format!("Invalid regex type ({other})"))),
        }
    }),
];

pub(crate) const VALUE_FILTERS: &[(&str, ValueFilter)] =
    &[("regex_findall", |_, c| regex_findall(c))];

/// Compiles a regular expression in Python's syntax.
pub(crate) fn compile_pattern(
    text: &str,
    ignorecase: bool,
    multiline: bool,
) -> Result<Pattern, Error> {
    Pattern::new(text, Flags { ignorecase, multiline, dotall: false }).map_err(template_error)
}

/// Implements the tests `match`, `search` and `regex`; `default` is the `match_type` if the call
/// gives none.
pub(crate) fn regex_test(call: &Call, default: &str) -> Result<bool, Error> {
    let compile = match call.text(3, "match_type")?.as_deref().unwrap_or(default) {
        "match" => Pattern::anchored_at_start,
        "fullmatch" => Pattern::full_match,
        "search" => Pattern::new,
        other => {
            return Err(template_error(format!(
                "Invalid match_type specified. Expected one of: match, fullmatch, search, not '{other}'."
            )));
        }
    };
    let flags = Flags {
        ignorecase: call.flag(1, "ignorecase")?,
        multiline: call.flag(2, "multiline")?,
        dotall: false,
    };
    let regex =
        compile(&call.text(0, "pattern")?.unwrap_or_default(), flags).map_err(template_error)?;
    regex.is_match(&to_plain_data(&call.value)?.to_string()).map_err(template_error)
}

/// Escapes a string as Python's `re.escape` does.
fn escape(text: &str) -> String {
    escape_chars(text, "()[]{}?*+-|^$\\.&~# \t\n\r\u{b}\u{c}")
}

/// Puts a backslash before each character that is in `special`.
fn escape_chars(text: &str, special: &str) -> String {
    text.chars().flat_map(|c| special.contains(c).then_some('\\').into_iter().chain([c])).collect()
}

/// Compiles a filter's regex argument (position `position` or keyword `name`);
/// `ignorecase_position` and `multiline_position` are the positions of `ignorecase` and
/// `multiline`.
fn compile_argument(
    call: &Call,
    position: usize,
    name: &str,
    ignorecase_position: usize,
    multiline_position: usize,
) -> Result<Pattern, Error> {
    let text = call.text(position, name)?.or(call.text(usize::MAX, "pattern")?).unwrap_or_default();
    compile_pattern(
        &text,
        call.flag(ignorecase_position, "ignorecase")?,
        call.flag(multiline_position, "multiline")?,
    )
}

fn regex_replace(value: &Value, call: &Call) -> Result<Value, Error> {
    let text = value.to_string();
    let regex = compile_argument(call, 0, "pattern", 2, 3)?;
    let template = call.text(1, "replacement")?.unwrap_or_default();
    let max_count = match call.int(4, "count")? {
        None | Some(0) => usize::MAX,
        Some(count) => usize::try_from(count).unwrap_or(0),
    };
    let (replaced, count) = regex
        .replace(&text, &template, max_count, limits::MAX_TEXT_BYTES)
        .map_err(template_error)?;
    limits::check_text_length(replaced.len())?;
    if let Some(expected) = call
        .int(5, "mandatory_count")?
        .filter(|expected| *expected != 0 && i64::try_from(count) != Ok(*expected))
    {
        let source = call.text(0, "pattern")?.unwrap_or_default();
        return Err(template_error(format!(
            "'{source}' should match {expected} times, but matches {count} times in '{text}'"
        )));
    }
    Ok(Value::from(replaced))
}

fn regex_search(value: &Value, call: &Call) -> Result<Value, Error> {
    let text = value.to_string();
    let regex = compile_argument(call, 0, "regex", usize::MAX, usize::MAX)?;
    let Some(found) = regex.matches(&text).next().transpose().map_err(template_error)? else {
        return Ok(Value::Null);
    };
    let mut groups = Vec::new();
    for arg in call.positional_data()?.iter().skip(1).map(ToString::to_string) {
        let name = arg
            .strip_prefix("\\g<")
            .and_then(|a| a.strip_suffix('>'))
            .or_else(|| arg.strip_prefix('\\'));
        let name = name.ok_or_else(|| {
            template_error(format!(
                "regex_search takes groups as '\\\\1' or '\\\\g<name>', not {arg}"
            ))
        })?;
        let group = match name.parse() {
            Ok(number) if number < found.len() => found.get(number),
            _ if regex.group_names().any(|group_name| group_name == name) => found.name(name),
            _ => return Err(template_error(format!("no such group: {arg}"))),
        };
        groups.push(group.map_or(Value::Null, |m| Value::str(m.as_str())));
    }
    Ok(if groups.is_empty() { Value::str(&found[0]) } else { Value::list(groups) })
}

/// Returns each match: its text, its only group, or a tuple of its groups.
fn regex_findall(call: &Call) -> Result<JinjaValue, Error> {
    let text = to_plain_data(&call.value)?.to_string();
    let regex = compile_argument(call, 0, "regex", 2, 1)?;
    let mut out = Vec::new();
    for found in regex.matches(&text) {
        let found = found.map_err(template_error)?;
        let group = |i: usize| JinjaValue::from(found.get(i).map_or("", |m| m.as_str()));
        limits::check_item_count(out.len() + 1)?;
        out.push(match found.len() {
            1 => group(0),
            2 => group(1),
            n => JinjaValue::from(Tuple::from((1..n).map(group).collect::<Vec<_>>())),
        });
    }
    Ok(containers::list(out))
}
