//! Merges dictionaries across precedence levels, for `hash_behaviour = merge`.

use crate::{Var, Vars};
use language::source::SourceLocation;
use language::template::Binding;
use language::yaml::{Data, Node};
use protocol::value::Value;

/// Merges `overlay` into `base`. Dictionaries are merged recursively, and other values are
/// replaced.
pub fn merge_nodes(base: &Node, overlay: &Node) -> Node {
    let (Some(base_value), Some(overlay_value)) = (base.as_map(), overlay.as_map()) else {
        return overlay.clone();
    };
    let mut pairs = base_value.to_vec();
    for (key, value) in overlay_value {
        let name = key.raw_value();
        match pairs.iter_mut().find(|(k, _)| k.raw_value() == name) {
            Some((_, old)) => *old = merge_nodes(old, value),
            None => pairs.push((key.clone(), value.clone())),
        }
    }
    Node::new(overlay.place().clone(), Data::Map(pairs))
}

/// Like [`merge_nodes`], for values.
pub(crate) fn merge_values(base: &Value, overlay: &Value) -> Value {
    let (Value::Map(base_value), Value::Map(overlay_value)) = (base, overlay) else {
        return overlay.clone();
    };
    let mut map = (**base_value).clone();
    for (key, value) in overlay_value.iter() {
        let merged = map.get(key).map_or_else(|| value.clone(), |old| merge_values(old, value));
        map.insert(key.clone(), merged);
    }
    map.into()
}

/// Like [`merge_nodes`], for bindings.
pub fn merge_bindings(base: &Binding, overlay: Binding) -> Binding {
    match (base, &overlay) {
        (Binding::Source(base_value), Binding::Source(overlay_value)) => {
            Binding::Source(merge_nodes(base_value, overlay_value))
        }
        (Binding::Value(base_value), Binding::Value(overlay_value)) => {
            Binding::Value(merge_values(base_value, overlay_value))
        }
        (Binding::Source(base_value), Binding::Value(overlay_value)) => {
            match value_to_node(overlay_value, base_value.place()) {
                Some(overlay_value) => Binding::Source(merge_nodes(base_value, &overlay_value)),
                None => overlay,
            }
        }
        (Binding::Value(base_value), Binding::Source(overlay_value)) => {
            match value_to_node(base_value, overlay_value.place()) {
                Some(base_value) => Binding::Source(merge_nodes(&base_value, overlay_value)),
                None => overlay,
            }
        }
        _ => overlay,
    }
}

/// Sets an inventory variable, merging dictionaries recursively into its current value.
pub(crate) fn insert(vars: &mut Vars, name: String, var: Var) {
    let merged = match (vars.get(&name), &var) {
        (Some(Var::Source(base_value)), Var::Source(overlay_value)) => {
            Some(Var::Source(merge_nodes(base_value, overlay_value)))
        }
        (Some(Var::Data(base_value)), Var::Data(overlay_value)) => {
            Some(Var::Data(merge_values(base_value, overlay_value)))
        }
        (Some(Var::Source(base_value)), Var::Data(overlay_value)) => {
            value_to_node(overlay_value, base_value.place())
                .map(|overlay_value| Var::Source(merge_nodes(base_value, &overlay_value)))
        }
        (Some(Var::Data(base_value)), Var::Source(overlay_value)) => {
            value_to_node(base_value, overlay_value.place())
                .map(|base_value| Var::Source(merge_nodes(&base_value, overlay_value)))
        }
        (None, _) => None,
    };
    vars.insert(name, merged.unwrap_or(var));
}

/// Returns true if merging ends at this binding: it is not a dictionary, so values of lower
/// precedence cannot affect it.
pub fn stops_merging(binding: &Binding) -> bool {
    match binding {
        Binding::Source(node) => node.as_map().is_none(),
        Binding::Value(value) => !matches!(value, Value::Map(_)),
        Binding::Scopes(_) | Binding::Scope(_) => true,
    }
}

/// Converts a value to a node that is never rendered, or returns `None` if a node cannot represent
/// it.
fn value_to_node(value: &Value, location: &SourceLocation) -> Option<Node> {
    let data = match value {
        Value::Null => Data::Null,
        Value::Bool(b) => Data::Bool(*b),
        Value::Int(i) => Data::Int(*i),
        Value::BigInt(_) | Value::Temporal(_) => Data::Exact(value.to_string().into()),
        Value::Float(f) => Data::Float(*f),
        Value::Str(s) => Data::Unsafe(Node::new(location.clone(), Data::Str(s.to_arc()))),
        Value::List(items) => {
            Data::List(items.iter().map(|v| value_to_node(v, location)).collect::<Option<_>>()?)
        }
        Value::Map(pairs) => {
            // Keys are strings and are never rendered.
            let pair = |(k, v): (&Value, &Value)| {
                Some((key_to_node(k, location)?, value_to_node(v, location)?))
            };
            Data::Map(pairs.iter().map(pair).collect::<Option<_>>()?)
        }
        Value::Unknown(_) | Value::Secret(_) => return None,
    };
    Some(Node::new(location.clone(), data))
}

/// Converts a dictionary key into a node that is never rendered: a plain string unless it contains
/// `{`.
fn key_to_node(value: &Value, location: &SourceLocation) -> Option<Node> {
    match value {
        Value::Str(text) if !text.contains('{') => {
            Some(Node::new(location.clone(), Data::Str(text.to_arc())))
        }
        other => value_to_node(other, location),
    }
}
