//! TOML inventories. They have the same structure as YAML inventories, except that `children` is a
//! list of names.

use language::diagnostic::{Diagnostic, Result};
use language::source::{Source, SourceLocation};
use language::yaml::{Data, Node};
use std::ops::Range;
use toml::de::{DeTable, DeValue};

/// Parses a TOML inventory into the equivalent YAML node.
///
/// # Errors
/// Returns the syntax error and its location if the source is not valid TOML.
pub(crate) fn parse(source: &Source) -> Result<Node> {
    let text = source.text();
    let document = DeTable::parse(text).map_err(|error| {
        let location = span_location(source, &error.span().unwrap_or_default());
        Box::new(
            Diagnostic::input(format!("this is not valid TOML: {}", error.message())).at(&location),
        )
    })?;
    let groups = table_to_pairs(source, document.get_ref());
    let groups = groups.into_iter().map(|(name, body)| (name, convert_group(&body)));
    Ok(Node::new(span_location(source, &(0..0)), Data::Map(groups.collect())))
}

/// Converts a group's `children` list to the dictionary that YAML inventories use.
fn convert_group(body: &Node) -> Node {
    let Some(pairs) = body.as_map() else { return body.clone() };
    let child = |name: &Node| (name.clone(), Node::new(name.place().clone(), Data::Null));
    let sections = pairs.iter().map(|(key, value)| match (key.as_str(), value.as_list()) {
        (Some("children"), Some(names)) => (
            key.clone(),
            Node::new(value.place().clone(), Data::Map(names.iter().map(child).collect())),
        ),
        _ => (key.clone(), value.clone()),
    });
    Node::new(body.place().clone(), Data::Map(sections.collect()))
}

/// Converts a TOML table into key and value nodes with their source positions.
fn table_to_pairs(source: &Source, table: &DeTable<'_>) -> Vec<(Node, Node)> {
    let pair = |(key, value): (&toml::Spanned<_>, &toml::Spanned<DeValue<'_>>)| {
        let key: &toml::Spanned<std::borrow::Cow<'_, str>> = key;
        let name =
            Node::new(span_location(source, &key.span()), Data::Str(key.get_ref().as_ref().into()));
        (name, value_to_node(source, value))
    };
    table.iter().map(pair).collect()
}

/// Converts a TOML value into a YAML node with its source position.
fn value_to_node(source: &Source, value: &toml::Spanned<DeValue<'_>>) -> Node {
    let data = match value.get_ref() {
        DeValue::String(text) => Data::Str(text.as_ref().into()),
        DeValue::Integer(number) => match i64::from_str_radix(number.as_str(), number.radix()) {
            Ok(number) => Data::Int(number),
            Err(_) => Data::Str(number.as_str().into()),
        },
        DeValue::Float(number) => {
            number.as_str().parse().map_or_else(|_| Data::Str(number.as_str().into()), Data::Float)
        }
        DeValue::Boolean(flag) => Data::Bool(*flag),
        DeValue::Datetime(time) => Data::Str(time.to_string().into()),
        DeValue::Array(items) => {
            Data::List(items.iter().map(|item| value_to_node(source, item)).collect())
        }
        DeValue::Table(table) => Data::Map(table_to_pairs(source, table)),
    };
    Node::new(span_location(source, &value.span()), data)
}

/// Converts a byte range to a source position.
fn span_location(source: &Source, range: &Range<usize>) -> SourceLocation {
    let before = source.text().get(..range.start).unwrap_or_default();
    let line = before.bytes().filter(|byte| *byte == b'\n').count() + 1;
    let column = before.rsplit('\n').next().unwrap_or_default().chars().count() + 1;
    let span_chars = source
        .text()
        .get(range.clone())
        .unwrap_or_default()
        .lines()
        .next()
        .unwrap_or_default()
        .chars()
        .count();
    let number = |n: usize| u32::try_from(n).unwrap_or(u32::MAX);
    SourceLocation {
        source: source.clone(),
        line: number(line),
        column: number(column),
        length: number(span_chars),
    }
}
