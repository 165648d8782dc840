//! Filters on text.

use super::{html, printf, wrap};
use crate::template::values::call_arguments::{self, Call, DataFilter};
use crate::template::values::convert::{repr, text_of};
use crate::template::values::errors::template_error;
use crate::template::values::{containers, limits, unicode};
use minijinja::Error;
use protocol::value::Value;

pub(crate) const FILTERS: &[(&str, DataFilter)] = &[
    ("lower", |v, _| Ok(Value::from(v.to_string().to_lowercase()))),
    ("upper", |v, _| Ok(Value::from(v.to_string().to_uppercase()))),
    ("capitalize", |v, _| Ok(Value::from(unicode::capitalize(&v.to_string())))),
    ("title", |v, _| Ok(Value::from(title(&v.to_string())))),
    ("trim", |v, c| {
        let text = v.to_string();
        Ok(Value::str(match c.text(0, "chars")? {
            Some(chars) => text.trim_matches(|x| chars.contains(x)),
            None => text.trim_matches(unicode::is_space),
        }))
    }),
    ("replace", replace),
    ("split", |v, c| {
        let text = v.to_string();
        let max_splits = c.limit(1, "maxsplit")?;
        Ok(Value::list(
            split(&text, c.text(0, "sep")?.as_deref(), max_splits, false)?
                .into_iter()
                .map(Value::str),
        ))
    }),
    ("lines", |v, _| Ok(Value::list(v.to_string().lines().map(Value::str)))),
    ("indent", indent),
    ("center", |v, c| {
        Ok(Value::from(center_text(&v.to_string(), c.size(0, "width")?.unwrap_or(80), " ")?))
    }),
    ("wordcount", |v, _| Ok(Value::from(count_words(&v.to_string())))),
    ("truncate", truncate),
    ("wordwrap", wrap::wordwrap),
    ("comment", comment),
    ("quote", |v, _| {
        Ok(Value::from(if matches!(v, Value::Null) {
            "''".to_owned()
        } else {
            shell_quote(&v.to_string())
        }))
    }),
    ("format", |v, c| format(v, c)),
    ("escape", |v, _| Ok(Value::from(html::escape(&v.to_string())))),
    ("e", |v, _| Ok(Value::from(html::escape(&v.to_string())))),
    ("forceescape", |v, _| Ok(Value::from(html::escape(&v.to_string())))),
    ("safe", |v, _| Ok(v.clone())),
    ("filesizeformat", |v, c| Ok(Value::from(format_file_size(v, c.flag(0, "binary")?)?))),
    ("striptags", |v, _| Ok(Value::from(html::strip_tags(&v.to_string())))),
    ("xmlattr", html::xmlattr),
    ("pprint", |_, c| repr(&c.value).map(Value::from)),
];

/// Implements Jinja's `title`, whose words differ from those of `str.title`.
fn title(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let is_separator = |c: char| unicode::is_space(c) || "-({[<".contains(c);
    for word in text.split_inclusive(is_separator) {
        let mut characters = word.chars();
        out.extend(characters.next().into_iter().flat_map(char::to_uppercase));
        out.push_str(&characters.as_str().to_lowercase());
    }
    out
}

fn replace(value: &Value, call: &Call) -> Result<Value, Error> {
    let (old, new) = (text_of(call.required(0, "old")?)?, text_of(call.required(1, "new")?)?);
    limits::checked_replace(&value.to_string(), &old, &new, call.limit(2, "count")?)
        .map(Value::from)
}

/// Splits a string as Python does, at whitespace or a separator, at most `max_splits` times.
pub(crate) fn split<'a>(
    text: &'a str,
    separator: Option<&str>,
    max_splits: Option<usize>,
    from_right: bool,
) -> Result<Vec<&'a str>, Error> {
    let count = max_splits.map_or(usize::MAX, |max_splits| max_splits.saturating_add(1));
    let mut parts: Vec<&str> = match separator {
        Some("") => return Err(template_error("the separator must not be empty")),
        Some(separator) if from_right => text.rsplitn(count, separator).collect(),
        Some(separator) => text.splitn(count, separator).collect(),
        None => split_whitespace(text, count, from_right),
    };
    if from_right {
        parts.reverse();
    }
    Ok(parts)
}

/// Returns at most `count` parts, in the order in which they are split off.
fn split_whitespace(text: &str, count: usize, from_right: bool) -> Vec<&str> {
    let (mut parts, mut rest) = (Vec::new(), text);
    loop {
        rest = if from_right {
            rest.trim_end_matches(unicode::is_space)
        } else {
            rest.trim_start_matches(unicode::is_space)
        };
        let split = if from_right {
            rest.rsplit_once(unicode::is_space).map(|(rest, word)| (word, rest))
        } else {
            rest.split_once(unicode::is_space)
        };
        let Some((word, remainder)) = split.filter(|_| parts.len() + 1 < count) else {
            parts.extend(Some(rest).filter(|rest| !rest.is_empty()));
            return parts;
        };
        parts.push(word);
        rest = remainder;
    }
}

fn indent(value: &Value, call: &Call) -> Result<Value, Error> {
    if *value == Value::Null {
        return Err(template_error("cannot indent None: a string is required"));
    }
    let pad = match call.data(0, "width")? {
        Some(Value::Str(s)) => s.to_string(),
        Some(v) => limits::checked_repeat(
            " ",
            usize::try_from(call_arguments::to_int(&v).unwrap_or(4)).unwrap_or(0),
        )?,
        None => "    ".into(),
    };
    let (first, blank) = (call.flag(1, "first")?, call.flag(2, "blank")?);
    let text = format!("{value}\n");
    let lines = unicode::split_lines(&text, false);
    limits::check_text_length(text.len().saturating_add(pad.len().saturating_mul(lines.len())))?;
    let lines = lines.into_iter().enumerate().map(|(i, line)| {
        let padded = if i == 0 { first } else { blank || !line.is_empty() };
        if padded { format!("{pad}{line}") } else { line.to_owned() }
    });
    Ok(Value::from(lines.collect::<Vec<_>>().join("\n")))
}

/// Centres a string within a width, as Python does.
pub(crate) fn center_text(text: &str, width: usize, fill: &str) -> Result<String, Error> {
    let length = text.chars().count();
    let missing = width.saturating_sub(length);
    let left = missing / 2 + (missing & width & 1);
    limits::check_text_length(fill.len().saturating_mul(missing))?;
    Ok(format!("{}{text}{}", fill.repeat(left), fill.repeat(missing - left)))
}

/// Counts the runs of letters, digits and underscores in a string.
fn count_words(text: &str) -> usize {
    text.split(|c| !unicode::is_word(c)).filter(|w| !w.is_empty()).count()
}

fn truncate(value: &Value, call: &Call) -> Result<Value, Error> {
    let length = usize::try_from(call.int(0, "length")?.unwrap_or(255)).unwrap_or(0);
    let kill_words = call.flag(1, "killwords")?;
    let end = call.text(2, "end")?.unwrap_or_else(|| "...".into());
    let leeway = usize::try_from(call.int(3, "leeway")?.unwrap_or(5)).unwrap_or(0);
    let text = value.to_string();
    let size = value.as_list().map(<[Value]>::len).or_else(|| value.as_map().map(|map| map.len()));
    if size.is_some_and(|size| size <= length + leeway) {
        return Ok(value.clone());
    }
    if text.chars().count() <= length + leeway {
        return Ok(Value::from(text));
    }
    let kept: String = text.chars().take(length.saturating_sub(end.chars().count())).collect();
    Ok(Value::from(match kept.rsplit_once(' ') {
        Some((words, _)) if !kill_words => format!("{words}{end}"),
        _ => format!("{kept}{end}"),
    }))
}

/// Implements the `comment` filter: formats text as a comment block in the given style, with
/// optional custom decoration, prefix and postfix.
fn comment(value: &Value, call: &Call) -> Result<Value, Error> {
    let style = call.text(0, "style")?.unwrap_or_else(|| "plain".into());
    let (beginning, default, end) = match style.as_str() {
        "erlang" => ("", "% ", ""),
        "c" => ("", "// ", ""),
        "cblock" => ("/*", " * ", " */"),
        "xml" => ("<!--", " - ", "-->"),
        "plain" => ("", "# ", ""),
        other => {
            return Err(template_error(format!(
                "Invalid style '{other}': one of plain, decoration, erlang, c, cblock and xml is needed"
            )));
        }
    };
    let option_or = |name: &str, fallback: &str| -> Result<String, Error> {
        Ok(call.text(usize::MAX, name)?.unwrap_or_else(|| fallback.to_owned()))
    };
    let newline = option_or("newline", "\n")?;
    let decoration = option_or("decoration", default)?;
    let (beginning, end) = (option_or("beginning", beginning)?, option_or("end", end)?);
    let prefix = option_or("prefix", decoration.trim_end())?;
    let postfix = option_or("postfix", decoration.trim_end())?;
    let prefixes = call.int(usize::MAX, "prefix_count")?.unwrap_or(1);
    let postfixes = call.int(usize::MAX, "postfix_count")?.unwrap_or(1);
    let repeated =
        usize::try_from(prefixes.max(0).saturating_add(postfixes.max(0))).unwrap_or(usize::MAX);
    limits::check_text_length(
        repeated.saturating_mul(prefix.len().max(postfix.len()) + newline.len()),
    )?;
    let mut out = String::new();
    if !beginning.is_empty() {
        out += &format!("{beginning}{newline}");
    }
    for _ in 0..prefixes {
        match prefix.as_str() {
            "" => {}
            prefix if prefix == newline => out += &newline,
            prefix => out += &format!("{prefix}{newline}"),
        }
    }
    let text = value.to_string();
    let decorated = decoration.clone()
        + &limits::checked_replace(&text, &newline, &format!("{newline}{decoration}"), None)?;
    // Only the decoration of an empty line loses its trailing whitespace.
    out += &decorated
        .replace(&format!("{decoration}{newline}"), &format!("{}{newline}", decoration.trim_end()));
    for _ in 0..postfixes {
        out += &format!("{newline}{postfix}");
    }
    if !end.is_empty() {
        out += &format!("{newline}{end}");
    }
    Ok(Value::from(out))
}

/// Shell-quotes a string, as Python's `shlex.quote` does.
pub(crate) fn shell_quote(text: &str) -> String {
    if !formats::shell::needs_quotes(text) {
        return text.to_owned();
    }
    format!("'{}'", text.replace('\'', "'\"'\"'"))
}

fn format(value: &Value, call: &Call) -> Result<Value, Error> {
    let args: Vec<_> = match call.named.is_empty() {
        true => {
            call.positional_data()?;
            call.positional.clone()
        }
        false => vec![containers::dict(
            call.named.iter().map(|(k, v)| (minijinja::Value::from(k.as_str()), v.clone())),
        )],
    };
    printf::percent_format(&value.to_string(), &args).map(Value::from)
}

fn format_file_size(value: &Value, binary: bool) -> Result<String, Error> {
    let bytes = call_arguments::to_float(value)
        .ok_or_else(|| template_error(format!("{value} is not a number of bytes")))?;
    let base = if binary { 1024.0 } else { 1000.0 };
    if bytes == 1.0 {
        return Ok("1 Byte".into());
    }
    if bytes < base {
        return Ok(format!("{:.0} Bytes", bytes.trunc() + 0.0));
    }
    let units = ["k", "M", "G", "T", "P", "E", "Z", "Y"];
    let unit_size = |power: usize| (base as u128).pow(power as u32) as f64;
    let power = (1..units.len()).find(|p| bytes < unit_size(p + 1)).unwrap_or(units.len());
    let unit = match (units[power - 1], binary) {
        ("k", true) => "Ki".to_owned(),
        (unit, true) => format!("{unit}i"),
        (unit, false) => unit.to_owned(),
    };
    let amount = base * bytes / unit_size(power + 1);
    Ok(format!("{} {unit}B", format!("{amount:.1}").to_lowercase()))
}
