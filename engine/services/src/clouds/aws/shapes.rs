//! Schemas for XML responses: the documented name and type of each element.

use crate::xml::XmlResponse;
use formats::xml::tree::NodeId;
use protocol::value::{Map, Value};
use std::collections::HashMap;
use std::sync::LazyLock;

/// Shape tables, generated from the published service models. Each structure name is followed by
/// one line per member: its XML element, its name in Ansible and its type. A `*` marks a list.
static TABLES: LazyLock<HashMap<&'static str, HashMap<&'static str, Member>>> =
    LazyLock::new(|| {
        let mut tables: HashMap<&str, HashMap<&str, Member>> = HashMap::new();
        for text in [include_str!("shapes/ec2.txt"), include_str!("shapes/rds.txt")] {
            let mut structure = "";
            for line in text.lines().filter(|line| !line.starts_with('#')) {
                match *line.split_whitespace().collect::<Vec<_>>() {
                    [name] => structure = name,
                    [element, name, kind] => {
                        let member = Member {
                            name: Value::str(name),
                            kind: kind.trim_end_matches('*'),
                            is_list: kind.ends_with('*'),
                        };
                        tables.entry(structure).or_default().insert(element, member);
                    }
                    _ => {}
                }
            }
        }
        tables
    });

struct Member {
    name: Value,
    kind: &'static str,
    is_list: bool,
}

/// A structure in the shape tables, identified by its name in the service documentation.
#[derive(Debug, Clone, Copy)]
pub struct Shape(pub &'static str);

impl Shape {
    /// Converts an XML element of this shape to a dictionary with Ansible's key names. Elements
    /// that are not in the tables are left out.
    pub fn read(self, response: &XmlResponse, parent: NodeId) -> Map {
        let Some(members) = TABLES.get(self.0) else { return Map::default() };
        let mut data = Map::default();
        for (element, id) in response.children(parent) {
            if let Some(member) = members.get(element) {
                let value = match member.is_list {
                    true => Value::list(
                        response
                            .children(id)
                            .map(|(_, item)| typed_value(response, item, member.kind)),
                    ),
                    false => typed_value(response, id, member.kind),
                };
                data.insert(member.name.clone(), value);
            }
        }
        data
    }
}

/// Converts one XML element to a value of the type `kind`: a scalar, or the name of a shape.
fn typed_value(response: &XmlResponse, id: NodeId, kind: &'static str) -> Value {
    let text = || response.content(id);
    match kind {
        "text" => Value::from(text()),
        "integer" => text().trim().parse().map_or_else(|_| Value::from(text()), Value::Int),
        "number" => text().trim().parse().map_or_else(|_| Value::from(text()), Value::Float),
        "boolean" => Value::Bool(text().trim().eq_ignore_ascii_case("true")),
        "time" => Value::from(format_timestamp(text().trim())),
        structure => Value::from(Shape(structure).read(response, id)),
    }
}

/// Converts `2026-01-02T03:04:05.000Z` to Ansible's format, `2026-01-02T03:04:05+00:00`.
fn format_timestamp(text: &str) -> String {
    let Some(without_zone) = text.strip_suffix('Z') else { return text.to_owned() };
    match without_zone.split_once('.') {
        Some((seconds, fraction)) if fraction.trim_matches('0').is_empty() => {
            format!("{seconds}+00:00")
        }
        Some((seconds, fraction)) => format!("{seconds}.{fraction:0<6}+00:00"),
        None => format!("{without_zone}+00:00"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_as_ansible_prints_them() {
        assert_eq!(format_timestamp("2026-01-02T03:04:05.000Z"), "2026-01-02T03:04:05+00:00");
        assert_eq!(
            format_timestamp("2026-01-02T03:04:05.120Z"),
            "2026-01-02T03:04:05.120000+00:00"
        );
        assert_eq!(format_timestamp("2026-01-02T03:04:05Z"), "2026-01-02T03:04:05+00:00");
        assert_eq!(format_timestamp("never"), "never");
    }

    #[test]
    fn every_type_in_the_tables_is_known() {
        let simple = ["text", "integer", "number", "boolean", "time"];
        for (structure, members) in TABLES.iter() {
            for (element, member) in members {
                // A structure that is missing from the tables would be read as empty.
                assert!(
                    simple.contains(&member.kind) || TABLES.contains_key(member.kind),
                    "{structure}.{element}: {}",
                    member.kind
                );
            }
        }
    }
}
