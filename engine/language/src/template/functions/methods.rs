//! The methods of Python's text, lists and dictionaries that the engine's own set lacks.

use crate::template::filters::text::strings;
use crate::template::scope::omit::is_omitted;
use crate::template::values::call_arguments::Call;
use crate::template::values::containers::{fresh, list, pairs};
use crate::template::values::convert::text_of;
use crate::template::values::errors::refuse;
use crate::template::values::limits;
use minijinja::value::{Rest, Tuple, ValueKind, ValueOrKwargs, from_args};
use minijinja::{Error, ErrorKind, State, Value as JinjaValue};
use protocol::byte_text;

/// Calls a Python method of a string, list or dictionary; it is MiniJinja's callback for unknown methods.
pub(crate) fn call(state: &mut State<'_, '_>, value: &JinjaValue, method: &str, args: &[JinjaValue]) -> Result<JinjaValue, Error> {
    if let Some(text) = value.as_str()
        && let Some(result) = text_method(text, method, args)?
    {
        return Ok(result);
    }
    if value.kind() == ValueKind::Map {
        match method {
            "items" | "iteritems" => return Ok(list(pairs(value)?.into_iter().map(|(k, v)| JinjaValue::from(Tuple::from([k, v]))))),
            "values" => return Ok(list(pairs(value)?.into_iter().map(|(_, v)| v))),
            "get" => {
                let (key, other): (JinjaValue, Option<JinjaValue>) = from_args(args)?;
                let found = value.get_item(&key)?;
                return Ok(if found.is_undefined() { other.unwrap_or_else(|| JinjaValue::from(())) } else { found });
            }
            _ => {}
        }
    }
    if value.is_undefined() {
        return Err(value.get_attr(method).err().unwrap_or_else(|| Error::from(ErrorKind::UndefinedError)));
    }
    fresh(minijinja_contrib::pycompat::unknown_method_callback(state, value, method, args)?)
}

/// Implements `rjust` (`left`: pads on the left) and `ljust`.
fn padded(text: &str, args: &[JinjaValue], left: bool) -> Result<JinjaValue, Error> {
    let (width, fill): (usize, Option<String>) = from_args(args)?;
    let missing = width.saturating_sub(text.chars().count());
    let fill = limits::repeated(fill.as_deref().unwrap_or(" "), missing)?;
    Ok(JinjaValue::from(if left { format!("{fill}{text}") } else { format!("{text}{fill}") }))
}

/// Replaces each tab by spaces up to the next multiple of `width`, as Python's `expandtabs` does.
fn expand_tabs(text: &str, width: usize) -> Result<String, Error> {
    limits::text(text.matches('\t').count().saturating_mul(width))?;
    let (mut out, mut column) = (String::new(), 0);
    for c in text.chars() {
        match c {
            '\t' => {
                let blanks = if width == 0 { 0 } else { width - column % width };
                out.push_str(&" ".repeat(blanks));
                column += blanks;
            }
            '\n' | '\r' => {
                out.push(c);
                column = 0;
            }
            c => {
                out.push(c);
                column += 1;
            }
        }
    }
    Ok(out)
}

/// Calls a Python string method; `None` if it is not implemented here.
fn text_method(text: &str, method: &str, args: &[JinjaValue]) -> Result<Option<JinjaValue>, Error> {
    let pieces = |parts: Vec<&str>| list(parts.into_iter().map(JinjaValue::from));
    Ok(Some(match method {
        "zfill" => {
            let (width,): (usize,) = from_args(args)?;
            let (sign, digits) = match text.strip_prefix(['-', '+']) {
                Some(digits) => (&text[..1], digits),
                None => ("", text),
            };
            let missing = width.saturating_sub(text.chars().count());
            JinjaValue::from(format!("{sign}{}{digits}", limits::repeated("0", missing)?))
        }
        "ljust" => padded(text, args, false)?,
        "rjust" => padded(text, args, true)?,
        "center" => {
            let (width, fill): (usize, Option<String>) = from_args(args)?;
            JinjaValue::from(strings::centered(text, width, fill.as_deref().unwrap_or(" "))?)
        }
        "partition" | "rpartition" => {
            let (separator,): (String,) = from_args(args)?;
            let parts = match method {
                "partition" => text.split_once(&separator).map_or([text, "", ""], |(a, b)| [a, &separator, b]),
                _ => text.rsplit_once(&separator).map_or(["", "", text], |(a, b)| [a, &separator, b]),
            };
            JinjaValue::from(Tuple::from(parts.map(JinjaValue::from)))
        }
        "split" | "rsplit" => {
            let call = Call::function(from_args::<(Rest<ValueOrKwargs>,)>(args)?.0)?;
            let separator = call.text(0, "sep")?;
            let most = call.int(1, "maxsplit")?.and_then(|n| usize::try_from(n).ok());
            return Ok(Some(pieces(strings::split(text, separator.as_deref(), most, method == "rsplit")?)));
        }
        "removeprefix" => {
            let (prefix,): (String,) = from_args(args)?;
            JinjaValue::from(text.strip_prefix(prefix.as_str()).unwrap_or(text))
        }
        "removesuffix" => {
            let (suffix,): (String,) = from_args(args)?;
            JinjaValue::from(text.strip_suffix(suffix.as_str()).unwrap_or(text))
        }
        "encode" => JinjaValue::from_bytes(byte_text::restored(text)),
        "decode" => JinjaValue::from(text),
        "index" => {
            let (wanted,): (String,) = from_args(args)?;
            let at = text.find(&wanted).ok_or_else(|| refuse(format!("{wanted:?} does not occur in the text")))?;
            JinjaValue::from(text[..at].chars().count())
        }
        "swapcase" => {
            let swapped = text.chars().map(|c| if c.is_uppercase() { c.to_lowercase().to_string() } else { c.to_uppercase().to_string() });
            JinjaValue::from(swapped.collect::<String>())
        }
        "casefold" => JinjaValue::from(text.to_lowercase()),
        "expandtabs" => {
            let (width,): (Option<usize>,) = from_args(args)?;
            JinjaValue::from(expand_tabs(text, width.unwrap_or(8))?)
        }
        "join" => {
            let (items,): (JinjaValue,) = from_args(args)?;
            let items = items.try_iter()?.checked().filter(|item| !item.as_ref().is_ok_and(is_omitted));
            let items = items.map(|x| text_of(&x?)).collect::<Result<Vec<_>, _>>()?;
            JinjaValue::from(limits::joined(&items, text)?)
        }
        "replace" => {
            let (old, new, most): (String, String, Option<i64>) = from_args(args)?;
            JinjaValue::from(limits::replaced(text, &old, &new, most.and_then(|n| usize::try_from(n).ok()))?)
        }
        // The fields are filled in below; only their widths are looked at here.
        "format" => {
            limits::pattern(text)?;
            return Ok(None);
        }
        _ => return Ok(None),
    }))
}
