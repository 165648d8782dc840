//! Filters on lists.

use super::{select, subelements};
use crate::diagnostic::{Diagnostic, Kind};
use crate::template::scope::omit::is_omitted;
use crate::template::values::call_arguments::{Call, ValueFilter, to_int};
use crate::template::values::containers::list;
use crate::template::values::convert::{
    list_of, python_type, text_of, to_jinja, to_partial_data, to_plain_data,
};
use crate::template::values::errors::{record_missing_variable, template_error};
use crate::template::values::sequences::{self, items, tuple};
use crate::template::values::{comparison, limits};
use minijinja::value::ValueKind;
use minijinja::{Error, Value as JinjaValue};
use protocol::value::Value;

pub(crate) const VALUE_FILTERS: &[(&str, ValueFilter)] = &[
    ("finalize", |_, c| to_plain_data(&c.value).map(to_jinja)),
    ("type_debug", |_, c| {
        to_plain_data(&c.value)?;
        Ok(JinjaValue::from(python_type(&c.value)))
    }),
    ("string", |_, c| {
        to_plain_data(&c.value)?;
        text_of(&c.value).map(JinjaValue::from)
    }),
    ("flatten", |_, c| flatten(c)),
    ("length", |_, c| length(c)),
    ("count", |_, c| length(c)),
    ("list", |_, c| items(&c.value).map(list)),
    ("first", |_, c| {
        Ok(items(&c.value)?
            .into_iter()
            .next()
            .unwrap_or_else(|| empty_list_undefined("first", "first")))
    }),
    ("last", |_, c| {
        Ok(items(&c.value)?.pop().unwrap_or_else(|| empty_list_undefined("last", "last")))
    }),
    ("reverse", |_, c| reverse(c)),
    ("join", |_, c| join(c)),
    ("batch", |_, c| batch(c)),
    ("slice", |_, c| slice(c)),
    ("zip", |_, c| zip(c, false)),
    ("zip_longest", |_, c| zip(c, true)),
    ("product", |_, c| product(c)),
    ("subelements", |_, c| subelements(c)),
    ("permutations", |_, c| permutations(c)),
    ("combinations", |_, c| combinations(c)),
];

/// Returns the undefined value that a filter such as `first` produces for an empty list, and
/// records the reason for a later error. `item` is the word in Jinja's "No … item" message.
pub(crate) fn empty_list_undefined(filter: &str, item: &str) -> JinjaValue {
    let error = Diagnostic::new(Kind::Undefined, format!("`{filter}` was given an empty list"));
    record_missing_variable(
        filter,
        Some(error.with_ansible_message(format!("No {item} item, sequence was empty."))),
    );
    JinjaValue::UNDEFINED
}

fn length(call: &Call) -> Result<JinjaValue, Error> {
    let length = match call.value.as_str() {
        Some(text) if call.value.kind() == ValueKind::String => Some(text.chars().count()),
        _ => call.value.as_bytes().map(<[u8]>::len).or_else(|| call.value.len()),
    };
    match length {
        Some(length) => Ok(JinjaValue::from(length)),
        None => Err(template_error(format!(
            "a value of type {} has no length",
            to_plain_data(&call.value)?.type_name()
        ))),
    }
}

fn flatten(call: &Call) -> Result<JinjaValue, Error> {
    fn flatten_into(
        value: &JinjaValue,
        levels: i64,
        skip_nulls: bool,
        out: &mut Vec<JinjaValue>,
    ) -> Result<(), Error> {
        for item in items(value)? {
            if levels > 0 && matches!(item.kind(), ValueKind::Seq | ValueKind::Iterable) {
                flatten_into(&item, levels - 1, skip_nulls, out)?;
            } else if !(skip_nulls
                && (item.is_none() || matches!(item.as_str(), Some("None" | "null"))))
            {
                out.push(item);
            }
        }
        limits::check_item_count(out.len())
    }
    // Reject values that are undefined, unknown, too large or not iterable.
    list_of(&to_partial_data(&call.value)?)?;
    let mut out = Vec::new();
    flatten_into(
        &call.value,
        call.int(0, "levels")?.unwrap_or(i64::MAX),
        call.flag_or_none(1, "skip_nulls")?.unwrap_or(true),
        &mut out,
    )?;
    Ok(list(out))
}

/// Returns rows as a list of tuples.
fn rows_to_tuples(rows: Vec<Vec<JinjaValue>>) -> JinjaValue {
    list(rows.into_iter().map(tuple))
}

fn subelements(call: &Call) -> Result<JinjaValue, Error> {
    let path = match call.required_data(0, "subelements")? {
        Value::Str(s) => s.split('.').map(Value::str).collect(),
        other @ Value::List(_) => list_of(&other)?,
        _ => return Err(template_error("subelements must be a list or a string")),
    };
    let mut value = to_partial_data(&call.value)?;
    if !subelements::has_known_lists(&value, &path) {
        value = to_plain_data(&call.value)?;
    }
    let pairs = subelements::subelements(&value, &path, call.flag(1, "skip_missing")?)?;
    Ok(rows_to_tuples(pairs.into_iter().map(|pair| Vec::from(pair.map(to_jinja))).collect()))
}

fn permutations(call: &Call) -> Result<JinjaValue, Error> {
    let items = items(&call.value)?;
    let size = call.int(0, "r")?.and_then(|n| usize::try_from(n).ok()).unwrap_or(items.len());
    // n!/(n-r)! rows.
    limits::check_item_count(
        (0..size)
            .fold(size, |rows, chosen| rows.saturating_mul(items.len().saturating_sub(chosen))),
    )?;
    if size > items.len() {
        return Ok(list([]));
    }
    let mut out = Vec::new();
    let mut chosen = Vec::new();
    /// Appends to `out` every permutation of `size` items that starts with the indices in `chosen`.
    fn extend_selection(
        items: &[JinjaValue],
        size: usize,
        chosen: &mut Vec<usize>,
        out: &mut Vec<Vec<JinjaValue>>,
    ) {
        if chosen.len() == size {
            out.push(chosen.iter().map(|i| items[*i].clone()).collect());
            return;
        }
        for i in 0..items.len() {
            if !chosen.contains(&i) {
                chosen.push(i);
                extend_selection(items, size, chosen, out);
                chosen.pop();
            }
        }
    }
    extend_selection(&items, size, &mut chosen, &mut out);
    Ok(rows_to_tuples(out))
}

fn combinations(call: &Call) -> Result<JinjaValue, Error> {
    let items = items(&call.value)?;
    let size = usize::try_from(to_int(&call.required_data(0, "r")?).unwrap_or(0)).unwrap_or(0);
    if size <= items.len() {
        // There are C(n, r) = C(n, n - r) rows. With the smaller of the two, no intermediate value
        // exceeds n times the result.
        let rows = (1..=size.min(items.len() - size))
            .fold(1_usize, |rows, i| rows.saturating_mul(items.len() + 1 - i) / i);
        limits::check_item_count(rows.saturating_mul(size.max(1)))?;
    }
    let mut out = Vec::new();
    /// Appends to `out` every combination of `size` items that extends `chosen` with items from
    /// index `from` on.
    fn extend_selection(
        items: &[JinjaValue],
        from: usize,
        size: usize,
        chosen: &mut Vec<JinjaValue>,
        out: &mut Vec<Vec<JinjaValue>>,
    ) {
        if chosen.len() == size {
            out.push(chosen.clone());
            return;
        }
        for i in from..items.len() {
            chosen.push(items[i].clone());
            extend_selection(items, i + 1, size, chosen, out);
            chosen.pop();
        }
    }
    extend_selection(&items, 0, size, &mut Vec::new(), &mut out);
    Ok(rows_to_tuples(out))
}

fn reverse(call: &Call) -> Result<JinjaValue, Error> {
    if let Some(text) = sequences::as_string(&call.value) {
        return Ok(JinjaValue::from(text.chars().rev().collect::<String>()));
    }
    let mut items = items(&call.value)?;
    items.reverse();
    Ok(list(items))
}

fn join(call: &Call) -> Result<JinjaValue, Error> {
    let separator = call.arg(0, "d").map(text_of).transpose()?.unwrap_or_default();
    let path = call.arg(1, "attribute").filter(|p| !p.is_none());
    let parts =
        items(&call.value)?.into_iter().filter(|item| !is_omitted(item)).map(|item| match path {
            Some(path) => text_of(&select::attribute(&item, path)?),
            None => text_of(&item),
        });
    limits::checked_join(&parts.collect::<Result<Vec<_>, _>>()?, &separator).map(JinjaValue::from)
}

fn batch(call: &Call) -> Result<JinjaValue, Error> {
    // Jinja only compares a row's length with the size, so a size that is not a positive number
    // puts all items in one row.
    let size = call.required(0, "linecount")?;
    let (mut rows, mut row) = (Vec::new(), Vec::new());
    for item in items(&call.value)? {
        if comparison::equal(&JinjaValue::from(row.len()), size)? {
            rows.push(list(std::mem::take(&mut row)));
        }
        row.push(item);
    }
    if !row.is_empty() {
        if let Some(fill) = call.arg(1, "fill_with").filter(|fill| !fill.is_none()) {
            let size = call.size(0, "linecount")?.unwrap_or(0).max(row.len());
            limits::check_item_count(size)?;
            row.resize(size, fill.clone());
        }
        rows.push(list(row));
    }
    Ok(list(rows))
}

fn slice(call: &Call) -> Result<JinjaValue, Error> {
    let Ok(count) = usize::try_from(call.int(0, "slices")?.unwrap_or(1)) else {
        return Ok(list([]));
    };
    let count = count.max(1);
    let fill = call.arg(1, "fill_with").filter(|f| !f.is_none());
    limits::check_item_count(count)?;
    let items = items(&call.value)?;
    let (base_size, extra) = (items.len() / count, items.len() % count);
    let mut offset = 0;
    Ok(list((0..count).map(|i| {
        let size = base_size + usize::from(i < extra);
        let mut row = items[offset..offset + size].to_vec();
        offset += size;
        if let Some(fill) = fill
            && i >= extra
        {
            row.push(fill.clone());
        }
        list(row)
    })))
}

fn zip(call: &Call, longest: bool) -> Result<JinjaValue, Error> {
    let mut lists = vec![items(&call.value)?];
    for other in &call.positional {
        lists.push(items(other)?);
    }
    let lengths = lists.iter().map(Vec::len);
    let rows = if longest { lengths.max() } else { lengths.min() }.unwrap_or(0);
    let fill = call.keyword_arg("fillvalue").cloned().unwrap_or_else(|| JinjaValue::from(()));
    let row =
        |i: usize| tuple(lists.iter().map(|l| l.get(i).cloned().unwrap_or_else(|| fill.clone())));
    Ok(list((0..rows).map(row)))
}

fn product(call: &Call) -> Result<JinjaValue, Error> {
    let mut lists = vec![items(&call.value)?];
    for other in &call.positional {
        lists.push(items(other)?);
    }
    let repeat = call
        .keyword_arg("repeat")
        .map(to_plain_data)
        .transpose()?
        .as_ref()
        .and_then(to_int)
        .unwrap_or(1);
    let repeat = usize::try_from(repeat).unwrap_or(0);
    limits::check_item_count(repeat.saturating_mul(lists.len()))?;
    let factors: Vec<_> = (0..repeat).flat_map(|_| lists.clone()).collect();
    limits::check_item_count(
        factors.iter().fold(factors.len(), |rows, items| rows.saturating_mul(items.len())),
    )?;
    let mut rows: Vec<Vec<JinjaValue>> = vec![Vec::new()];
    for items in factors {
        rows = rows
            .iter()
            .flat_map(|row| items.iter().map(|x| row.iter().cloned().chain([x.clone()]).collect()))
            .collect();
    }
    Ok(rows_to_tuples(rows))
}
