//! Converts values in vSphere responses to the types declared in its API description.

use crate::xml::XmlResponse;
use formats::xml::tree::NodeId;
use protocol::value::{Map, Value};
use std::collections::HashMap;
use std::sync::LazyLock;

/// A type's base type and its own members.
type Members = (Option<&'static str>, Vec<(&'static str, &'static str)>);

static TYPES: LazyLock<HashMap<&'static str, Members>> = LazyLock::new(|| {
    let mut types: HashMap<&str, Members> = HashMap::new();
    let mut current = "";
    for line in include_str!("types.txt").lines().filter(|line| !line.starts_with('#')) {
        let mut words = line.split_whitespace();
        let Some(name) = words.next() else { continue };
        match line.strip_prefix(' ') {
            None => {
                current = name;
                types.insert(name, (words.next(), Vec::new()));
            }
            Some(_) => {
                let member = words.next().map(|kind| (name, kind));
                types.entry(current).or_default().1.extend(member);
            }
        }
    }
    types
});

/// Returns a type's members, inherited members first.
fn members(type_name: &str) -> Vec<(&'static str, &'static str)> {
    let Some((base, own_members)) = TYPES.get(type_name) else { return Vec::new() };
    let mut all_members = base.map(members).unwrap_or_default();
    all_members.extend(own_members);
    all_members
}

/// Reads a property's value, using the type stated on its element.
pub(super) fn parse_property(response: &XmlResponse, element: NodeId) -> Value {
    let kind = response.xsi_type(element).unwrap_or("string");
    match kind.strip_prefix("ArrayOf") {
        Some(kind) => Value::list(
            response.children(element).map(|(_, item)| parse_value(response, item, kind)),
        ),
        None => parse_value(response, element, kind),
    }
}

/// Reads a value of the `declared_type` type, unless its element states a subtype.
fn parse_value(response: &XmlResponse, element: NodeId, declared_type: &str) -> Value {
    let kind = response.xsi_type(element).unwrap_or(declared_type);
    let text = || response.content(element);
    match kind {
        "integer" | "int" | "Int" | "long" | "Long" | "short" | "Short" | "byte" | "Byte" => {
            text().trim().parse().map_or_else(|_| Value::from(text()), Value::Int)
        }
        "number" | "double" | "Double" | "float" | "Float" => {
            text().trim().parse().map_or_else(|_| Value::from(text()), Value::Float)
        }
        "boolean" | "Boolean" => Value::Bool(matches!(text().trim(), "true" | "1")),
        "time" | "dateTime" => Value::from(truncate_fraction(text().trim())),
        "object" | "ManagedObjectReference" => Value::from(format!(
            "vim.{}:{}",
            response.attribute(element, "type").unwrap_or("ManagedObject"),
            text()
        )),
        kind if TYPES.contains_key(kind) => Value::from(parse_data_object(response, element, kind)),
        // A type from a newer API version: read its members as strings.
        _ if response.children(element).next().is_some() => Value::map(
            response
                .children(element)
                .map(|(name, id)| (name.to_owned(), parse_value(response, id, "text"))),
        ),
        _ => Value::from(text()),
    }
}

/// Converts a data object to a dictionary with every member of its type; absent ones are null or an
/// empty list.
fn parse_data_object(response: &XmlResponse, element: NodeId, kind: &str) -> Map {
    let mut data = Map::default();
    let mut kinds = HashMap::new();
    for (name, kind) in members(kind) {
        let item_kind = kind.strip_suffix('*');
        data.insert(
            Value::str(name),
            if item_kind.is_some() { Value::list([]) } else { Value::Null },
        );
        kinds.insert(name, (item_kind.unwrap_or(kind), item_kind.is_some()));
    }
    let mut lists: HashMap<&str, Vec<Value>> = HashMap::new();
    for (name, id) in response.children(element) {
        match kinds.get(name) {
            Some((kind, true)) => {
                lists.entry(name).or_default().push(parse_value(response, id, kind))
            }
            Some((kind, false)) => {
                drop(data.insert(Value::str(name), parse_value(response, id, kind)))
            }
            None => drop(data.insert(Value::str(name), parse_value(response, id, "text"))),
        }
    }
    data.extend(lists.into_iter().map(|(name, items)| (Value::str(name), Value::list(items))));
    data
}

/// Truncates a timestamp's fraction of a second to six digits.
fn truncate_fraction(text: &str) -> String {
    let Some((seconds, rest)) = text.split_once('.') else { return text.to_owned() };
    let digits = rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len());
    let (fraction, zone) = rest.split_at(digits);
    format!("{seconds}.{}{zone}", &fraction[..fraction.len().min(6)])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_type_in_the_table_is_known() {
        let simple = ["text", "integer", "number", "boolean", "time", "object", "any"];
        for (name, (base, own)) in TYPES.iter() {
            assert!(base.is_none_or(|base| TYPES.contains_key(base)), "{name}");
            for (member, kind) in own {
                let kind = kind.trim_end_matches('*');
                assert!(
                    simple.contains(&kind) || TYPES.contains_key(kind),
                    "{name}.{member}: {kind}"
                );
            }
        }
    }

    #[test]
    fn values_have_their_types() {
        let text = r#"<val xmlns:x="http://www.w3.org/2001/XMLSchema-instance" x:type="ArrayOfGuestNicInfo">
            <GuestNicInfo><ipAddress>10.0.0.1</ipAddress><connected>true</connected><deviceConfigId>4000</deviceConfigId></GuestNicInfo></val>"#;
        let answer = XmlResponse::parse(text.as_bytes()).unwrap();
        let found = parse_property(&answer, answer.root()).to_json();
        assert_eq!(found[0]["ipAddress"], serde_json::json!(["10.0.0.1"]));
        assert_eq!(
            (&found[0]["connected"], &found[0]["deviceConfigId"]),
            (&true.into(), &4000.into())
        );
        assert!(found[0]["macAddress"].is_null());
        assert_eq!(
            truncate_fraction("2026-12-23T03:14:15.8671279Z"),
            "2026-12-23T03:14:15.867127Z"
        );
        assert_eq!(truncate_fraction("2026-12-23T03:14:15Z"), "2026-12-23T03:14:15Z");
    }
}
