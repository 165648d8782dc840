//! The TOML side of a key document.

use crate::json_numbers;
use serde_json::Value as Json;
use toml_edit::{Document, DocumentMut, InlineTable, Item, Table, Value};

fn parse(text: &str) -> Result<Document<&str>, String> {
    Document::parse(text).map_err(|error| {
        let start = error.span().map_or(0, |span| span.start);
        let line = text.bytes().take(start).filter(|byte| *byte == b'\n').count() + 1;
        format!("{} at line {line}", error.message().trim().replace('\n', ": "))
    })
}

pub(super) fn values(text: &str) -> Result<Json, String> {
    Ok(item_to_json(parse(text)?.as_item()))
}

fn item_to_json(item: &Item) -> Json {
    let table = |table: &Table| {
        table.iter().map(|(name, item)| (name, item_to_json(item))).collect::<Json>()
    };
    match item {
        Item::None => Json::Null,
        Item::Value(value) => value_to_json(value),
        Item::Table(entries) => table(entries),
        Item::ArrayOfTables(tables) => tables.iter().map(table).collect(),
    }
}

fn value_to_json(value: &Value) -> Json {
    match value {
        Value::String(text) => text.value().as_str().into(),
        Value::Integer(number) => (*number.value()).into(),
        Value::Float(number) => (*number.value()).into(),
        Value::Boolean(flag) => (*flag.value()).into(),
        Value::Datetime(time) => time.value().to_string().into(),
        Value::Array(items) => items.iter().map(value_to_json).collect(),
        Value::InlineTable(entries) => {
            entries.iter().map(|(name, value)| (name, value_to_json(value))).collect()
        }
    }
}

/// Converts a value. TOML has more types than JSON, so the `old` value decides between them.
fn to_value(json: &Json, old: Option<&Value>) -> Result<Value, String> {
    Ok(match (json, old) {
        (Json::Null, _) => {
            return Err("TOML has no null; to remove the key, list it in `remove`".to_owned());
        }
        (Json::Bool(flag), _) => (*flag).into(),
        (Json::Number(number), _) => match (number.as_i64(), number.as_f64(), old) {
            (_, Some(float), Some(Value::Float(_))) => float.into(),
            (Some(integer), ..) => integer.into(),
            (None, _, Some(Value::Integer(_))) => {
                return Err("it is an integer of 64 bits".to_owned());
            }
            (None, Some(float), _) if number.is_f64() => float.into(),
            _ => return Err("TOML cannot hold the number".to_owned()),
        },
        _ if json_numbers::number_text(json).is_some() => {
            return Err("TOML cannot hold the number".to_owned());
        }
        (Json::String(text), Some(Value::Datetime(_))) => {
            text.parse::<toml_edit::Datetime>().map_err(|_| "it is a date or a time")?.into()
        }
        (Json::String(text), _) => text.into(),
        (Json::Array(items), _) => {
            items.iter().map(|item| to_value(item, None)).collect::<Result<Value, _>>()?
        }
        (Json::Object(entries), _) => {
            let entries =
                entries.iter().map(|(name, item)| Ok((name.as_str(), to_value(item, None)?)));
            entries.collect::<Result<InlineTable, String>>()?.into()
        }
    })
}

/// Returns the number by which `name` selects an item, if `item` is a list.
fn index_in(item: &Item, name: &str) -> Option<usize> {
    name.parse().ok().filter(|_| item.is_array() || item.is_array_of_tables())
}

/// Returns an entry of a table, which is empty if it was missing, or an item of a list.
fn child_mut<'a>(item: &'a mut Item, name: &str) -> Result<&'a mut Item, String> {
    let child = match index_in(item, name) {
        Some(index) => item.get_mut(index),
        None => item.get_mut(name),
    };
    child.ok_or_else(|| format!("`{name}` cannot be reached"))
}

pub(super) fn set(
    text: &str,
    parents: &[String],
    name: &str,
    json: &Json,
) -> Result<String, String> {
    let mut document: DocumentMut = parse(text)?.into_mut();
    let mut item = document.as_item_mut();
    for parent in parents {
        let is_inline = item.is_value();
        let is_dotted = item.as_table().is_some_and(Table::is_dotted);
        item = child_mut(item, parent)?;
        if item.is_none() && is_inline {
            *item = Item::Value(InlineTable::new().into());
        } else if item.is_none() {
            let mut table = Table::new();
            table.set_implicit(true);
            table.set_dotted(is_dotted);
            *item = Item::Table(table);
        }
    }
    let item = child_mut(item, name)?;
    let mut value = to_value(json, item.as_value())?;
    if let Some(old) = item.as_value() {
        *value.decor_mut() = old.decor().clone();
    }
    let new = Item::Value(value);
    *item = match item {
        Item::Table(_) => new.into_table().map_or_else(|plain| plain, Item::Table),
        Item::ArrayOfTables(_) => {
            new.into_array_of_tables().map_or_else(|plain| plain, Item::ArrayOfTables)
        }
        _ => new,
    };
    Ok(document.to_string())
}

/// Removes a key that exists.
pub(super) fn remove(text: &str, parents: &[String], name: &str) -> Result<String, String> {
    let document = parse(text)?;
    let parent = parents.iter().try_fold(document.as_item(), |item, name| {
        index_in(item, name).map_or_else(|| item.get(name), |index| item.get(index))
    });
    let value = parent.and_then(Item::as_table).and_then(|table| table.get(name)?.as_value());
    if let Some(span) = value.and_then(Value::span) {
        // The library would also remove the comments above the key, which may describe its neighbours.
        let start = text[..span.start].rfind('\n').map_or(0, |newline| newline + 1);
        let end = text[span.end..].find('\n').map_or(text.len(), |newline| span.end + newline + 1);
        return Ok([&text[..start], &text[end..]].concat());
    }
    let mut document = document.into_mut();
    let parent =
        parents.iter().try_fold(document.as_item_mut(), |item, name| child_mut(item, name))?;
    parent.as_table_like_mut().and_then(|table| table.remove(name));
    Ok(document.to_string())
}
