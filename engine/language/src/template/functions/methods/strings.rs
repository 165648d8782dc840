//! The methods of `str`, except for `format`.

use crate::template::filters::text::{charset, strings};
use crate::template::scope::omit::is_omitted;
use crate::template::values::call_arguments::Call;
use crate::template::values::containers::{dict, list, pairs};
use crate::template::values::convert::{python_type, text_of, to_plain_data};
use crate::template::values::errors::template_error;
use crate::template::values::sequences::{self, tuple};
use crate::template::values::{limits, unicode};
use minijinja::{Error, ErrorKind, Value as JinjaValue};

/// Returns the maximum number of arguments of a method, and the names of its keyword arguments.
fn signature(method: &str) -> Option<(usize, &'static [&'static str])> {
    Some(match method {
        "lower" | "upper" | "title" | "capitalize" | "swapcase" | "casefold" => (0, &[]),
        _ if method.starts_with("is") => (0, &[]),
        "strip" | "lstrip" | "rstrip" | "zfill" | "join" | "partition" | "rpartition" => (1, &[]),
        "removeprefix" | "removesuffix" | "translate" => (1, &[]),
        "center" | "ljust" | "rjust" => (2, &[]),
        "find" | "rfind" | "index" | "rindex" | "count" | "startswith" | "endswith"
        | "maketrans" => (3, &[]),
        "replace" => (3, &["count"]),
        "split" | "rsplit" => (2, &["sep", "maxsplit"]),
        "splitlines" => (1, &["keepends"]),
        "expandtabs" => (1, &["tabsize"]),
        "encode" | "decode" => (2, &["encoding", "errors"]),
        _ => return None,
    })
}

pub(super) fn call(text: &str, method: &str, call: &Call) -> Result<JinjaValue, Error> {
    let (count, names) = signature(method).ok_or(ErrorKind::UnknownMethod)?;
    call.check_arity(count, names)?;
    let strings = |parts: Vec<&str>| list(parts.into_iter().map(JinjaValue::from));
    let consists_of =
        |class: fn(char) -> bool| JinjaValue::from(!text.is_empty() && text.chars().all(class));
    Ok(match method {
        "lower" => text.to_lowercase().into(),
        "upper" => text.to_uppercase().into(),
        "title" => unicode::title(text).into(),
        "capitalize" => unicode::capitalize(text).into(),
        "swapcase" => unicode::swap_case(text).into(),
        "casefold" => unicode::fold_case(text).into(),
        "isalnum" => consists_of(unicode::is_alphanumeric),
        "isalpha" => consists_of(unicode::is_letter),
        "isdecimal" => consists_of(unicode::is_decimal),
        "isdigit" => consists_of(unicode::is_digit),
        "isnumeric" => consists_of(unicode::is_numeric),
        "isspace" => consists_of(unicode::is_space),
        "isascii" => text.is_ascii().into(),
        "isprintable" => text.chars().all(unicode::is_printable).into(),
        "isidentifier" => unicode::is_identifier(text).into(),
        "islower" => unicode::is_lower(text).into(),
        "isupper" => unicode::is_upper(text).into(),
        "istitle" => unicode::is_title(text).into(),
        "strip" | "lstrip" | "rstrip" => {
            strip(text, method, call.text(0, "chars")?.as_deref()).into()
        }
        "center" | "ljust" | "rjust" | "zfill" => pad(text, method, call)?.into(),
        "expandtabs" => expand_tabs(text, call.size(0, "tabsize")?.unwrap_or(8))?.into(),
        "find" | "rfind" | "index" | "rindex" => find(text, method, call)?,
        "count" => {
            let substring = call.required_text(0, "sub")?;
            searched_part(text, call)?
                .map_or(0, |(_, part)| part.matches(&substring).count())
                .into()
        }
        "startswith" | "endswith" => has_affix(text, method, call)?.into(),
        "removeprefix" => {
            text.strip_prefix(&call.required_text(0, "prefix")?).unwrap_or(text).into()
        }
        "removesuffix" => {
            text.strip_suffix(&call.required_text(0, "suffix")?).unwrap_or(text).into()
        }
        "partition" | "rpartition" => partition(text, method, &call.required_text(0, "sep")?),
        "split" | "rsplit" => strings(strings::split(
            text,
            call.text(0, "sep")?.as_deref(),
            call.limit(1, "maxsplit")?,
            method == "rsplit",
        )?),
        "splitlines" => strings(unicode::split_lines(text, call.flag(0, "keepends")?)),
        "join" => {
            let items = sequences::items(call.required(0, "iterable")?)?;
            limits::checked_join(
                &items
                    .iter()
                    .filter(|item| !is_omitted(item))
                    .map(text_of)
                    .collect::<Result<Vec<_>, _>>()?,
                text,
            )?
            .into()
        }
        "replace" => limits::checked_replace(
            text,
            &call.required_text(0, "old")?,
            &call.required_text(1, "new")?,
            call.limit(2, "count")?,
        )?
        .into(),
        "maketrans" => translation_table(call)?,
        "translate" => translate(text, call.required(0, "table")?)?.into(),
        "encode" => JinjaValue::from_bytes(charset::encode(
            text,
            &call.text(0, "encoding")?.unwrap_or_default(),
            error_handler(call)?,
        )?),
        // Binary data from YAML and from modules is a string here.
        "decode" => text.into(),
        _ => return Err(ErrorKind::UnknownMethod.into()),
    })
}

/// Returns the `errors` argument of `encode` and `decode`.
pub(super) fn error_handler(call: &Call) -> Result<charset::OnError, Error> {
    Ok(call
        .text(1, "errors")?
        .map_or(charset::OnError::Default, |name| charset::OnError::from_name(&name)))
}

fn strip<'t>(text: &'t str, method: &str, chars: Option<&str>) -> &'t str {
    let is_stripped =
        |c: char| chars.map_or_else(|| unicode::is_space(c), |chars| chars.contains(c));
    match method {
        "lstrip" => text.trim_start_matches(is_stripped),
        "rstrip" => text.trim_end_matches(is_stripped),
        _ => text.trim_matches(is_stripped),
    }
}

fn pad(text: &str, method: &str, call: &Call) -> Result<String, Error> {
    let width =
        call.size(0, "width")?.ok_or_else(|| template_error("the argument `width` is missing"))?;
    let fill = call
        .text(1, "fillchar")?
        .unwrap_or_else(|| if method == "zfill" { "0" } else { " " }.to_owned());
    let padding = limits::checked_repeat(&fill, width.saturating_sub(text.chars().count()))?;
    Ok(match method {
        "ljust" => format!("{text}{padding}"),
        "rjust" => format!("{padding}{text}"),
        "zfill" => {
            let (sign, digits) = text.split_at(usize::from(text.starts_with(['-', '+'])));
            format!("{sign}{padding}{digits}")
        }
        _ => strings::center_text(text, width, &fill)?,
    })
}

/// Replaces each tab with spaces up to the next multiple of `width`.
fn expand_tabs(text: &str, width: usize) -> Result<String, Error> {
    limits::check_text_length(text.matches('\t').count().saturating_mul(width))?;
    let (mut out, mut column) = (String::new(), 0);
    for c in text.chars() {
        if c == '\t' {
            let blanks = if width == 0 { 0 } else { width - column % width };
            out.push_str(&" ".repeat(blanks));
            column += blanks;
        } else {
            out.push(c);
            column = if matches!(c, '\n' | '\r') { 0 } else { column + 1 };
        }
    }
    Ok(out)
}

/// Returns the part between the `start` and `end` arguments with the index at which it starts, or
/// `None` if it would start after its end.
fn searched_part<'t>(text: &'t str, call: &Call) -> Result<Option<(usize, &'t str)>, Error> {
    if call.positional.len() < 2 {
        return Ok(Some((0, text)));
    }
    let length = text.chars().count();
    let start = sequences::slice_bound(call.positional.get(1))?
        .map_or(0, |index| sequences::resolve_index(index, length));
    let end = sequences::slice_bound(call.positional.get(2))?
        .map_or(length, |index| sequences::resolve_index(index, length).min(length));
    let offset =
        |index: usize| text.char_indices().nth(index).map_or(text.len(), |(offset, _)| offset);
    Ok((start <= end).then(|| (start, &text[offset(start)..offset(end)])))
}

fn find(text: &str, method: &str, call: &Call) -> Result<JinjaValue, Error> {
    let substring = call.required_text(0, "sub")?;
    let found = searched_part(text, call)?.and_then(|(start, part)| {
        let offset =
            if method.starts_with('r') { part.rfind(&substring) } else { part.find(&substring) }?;
        Some(start + part[..offset].chars().count())
    });
    match found {
        Some(index) => Ok(index.into()),
        None if method.ends_with("find") => Ok((-1).into()),
        None => Err(template_error(format!("{substring:?} does not occur in the text"))),
    }
}

fn has_affix(text: &str, method: &str, call: &Call) -> Result<bool, Error> {
    let affix_argument = call.required(0, "prefix")?;
    let affixes = if matches!(python_type(affix_argument), "tuple" | "list") {
        sequences::items(affix_argument)?
    } else {
        vec![affix_argument.clone()]
    };
    let part = searched_part(text, call)?;
    for affix in &affixes {
        let Some(affix) = affix.as_str() else {
            to_plain_data(affix)?;
            return Err(template_error(format!(
                "{method}() takes a string or a tuple of strings, not '{}'",
                python_type(affix)
            )));
        };
        if part.is_some_and(|(_, part)| {
            if method == "startswith" { part.starts_with(affix) } else { part.ends_with(affix) }
        }) {
            return Ok(true);
        }
    }
    Ok(false)
}

fn partition(text: &str, method: &str, separator: &str) -> JinjaValue {
    let parts = match method {
        "partition" => text
            .split_once(separator)
            .map_or([text, "", ""], |(before, after)| [before, separator, after]),
        _ => text
            .rsplit_once(separator)
            .map_or(["", "", text], |(before, after)| [before, separator, after]),
    };
    tuple(parts.map(JinjaValue::from))
}

fn translation_table(call: &Call) -> Result<JinjaValue, Error> {
    let code = |c: char| JinjaValue::from(u32::from(c));
    if let [mapping] = call.positional.as_slice() {
        let key = |key: JinjaValue| {
            key.as_str().and_then(|text| text.parse().ok()).map_or(key.clone(), code)
        };
        return Ok(dict(pairs(mapping)?.into_iter().map(|(from, to)| (key(from), to))));
    }
    let (from, to) = (call.required_text(0, "x")?, call.required_text(1, "y")?);
    if from.chars().count() != to.chars().count() {
        return Err(template_error(
            "the first two arguments of maketrans() must have the same length",
        ));
    }
    let deleted = call.text(2, "z")?.unwrap_or_default();
    Ok(dict(
        from.chars()
            .map(code)
            .zip(to.chars().map(code))
            .chain(deleted.chars().map(|c| (code(c), JinjaValue::from(())))),
    ))
}

fn translate(text: &str, table: &JinjaValue) -> Result<String, Error> {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match table.get_item(&JinjaValue::from(u32::from(c)))? {
            kept if kept.is_undefined() => out.push(c),
            deleted if deleted.is_none() => {}
            code if code.is_integer() => out.push(
                char::from_u32(code.try_into()?)
                    .ok_or_else(|| template_error("invalid Unicode code point"))?,
            ),
            replacement => out.push_str(&text_of(&replacement)?),
        }
        limits::check_text_length(out.len())?;
    }
    Ok(out)
}
