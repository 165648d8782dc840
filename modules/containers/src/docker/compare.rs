//! Compares a container's actual settings with those that a task requests.

use serde_json::Value as Json;

/// The data shape of an option, which determines how it is compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shape {
    /// A scalar.
    Value,
    /// An ordered list.
    List,
    /// An unordered list. A requested dictionary in it may omit keys.
    Set,
    /// A dictionary.
    Dict,
}

/// How strictly an option is compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Strictness {
    /// The actual value must equal the requested one.
    Strict,
    /// The option is not compared.
    Ignore,
    /// The actual value must contain the requested one, and may contain more.
    AllowMorePresent,
}

impl Shape {
    /// Returns the default strictness for options of this shape, used unless the task's
    /// `comparisons` names another.
    pub(crate) fn default_strictness(self) -> Strictness {
        match self {
            Shape::Value | Shape::List => Strictness::Strict,
            Shape::Set | Shape::Dict => Strictness::AllowMorePresent,
        }
    }
}

/// Returns true if the actual value `existing` satisfies `wanted`.
pub fn satisfies(shape: Shape, strictness: Strictness, wanted: &Json, existing: &Json) -> bool {
    let strict = match strictness {
        Strictness::Ignore => return true,
        Strictness::Strict => true,
        Strictness::AllowMorePresent => false,
    };
    let none = Vec::new();
    let list = |json: &Json| json.as_array().unwrap_or(&none).clone();
    match shape {
        Shape::Value => is_equivalent(wanted, existing),
        Shape::List if strict => list(wanted) == list(existing),
        Shape::List => {
            let existing = list(existing);
            let mut rest = existing.iter();
            list(wanted).iter().all(|item| rest.any(|other| other == item))
        }
        Shape::Set => {
            let (wanted, existing) = (list(wanted), list(existing));
            let contains_wanted =
                wanted.iter().all(|item| existing.iter().any(|other| item_matches(item, other)));
            contains_wanted
                && (!strict
                    || existing
                        .iter()
                        .all(|other| wanted.iter().any(|item| item_matches(item, other))))
        }
        Shape::Dict => {
            let empty = serde_json::Map::new();
            let (wanted, existing) =
                (wanted.as_object().unwrap_or(&empty), existing.as_object().unwrap_or(&empty));
            let contains_wanted = wanted.iter().all(|(key, value)| {
                existing.get(key).is_some_and(|other| is_equivalent(value, other))
            });
            contains_wanted && (!strict || existing.keys().all(|key| wanted.contains_key(key)))
        }
    }
}

/// Returns true if the wanted set item matches `other`. Dictionaries are compared only in the keys
/// that `item` has.
fn item_matches(item: &Json, other: &Json) -> bool {
    match (item, other) {
        (Json::Object(item), Json::Object(other)) => item.iter().all(|(key, value)| {
            other.get(key).map_or(is_zero_value(value), |existing| item_matches(value, existing))
        }),
        _ => is_equivalent(item, other),
    }
}

/// Returns true for null, false, zero and empty strings, lists and objects.
fn is_zero_value(json: &Json) -> bool {
    match json {
        Json::Null => true,
        Json::Bool(truth) => !truth,
        Json::Number(number) => number.as_f64() == Some(0.0),
        Json::String(text) => text.is_empty(),
        Json::Array(items) => items.is_empty(),
        Json::Object(fields) => fields.is_empty(),
    }
}

/// Returns true if the values are equal, or each is null, empty, zero or false, which Docker omits.
pub fn is_equivalent(a: &Json, b: &Json) -> bool {
    a == b || (is_zero_value(a) && is_zero_value(b))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn strict_and_allow_more_comparisons() {
        use Shape::*;
        use Strictness::*;
        for (shape, wanted, existing, strictly, loosely) in [
            (Value, json!(1), json!(1), true, true),
            (Value, json!(false), json!(null), true, true),
            (Value, json!("a"), json!("b"), false, false),
            (List, json!(["a", "c"]), json!(["a", "b", "c"]), false, true),
            (List, json!(["c", "a"]), json!(["a", "b", "c"]), false, false),
            (List, json!([]), json!(null), true, true),
            (Set, json!(["b", "a"]), json!(["a", "b"]), true, true),
            (Set, json!(["a"]), json!(["a", "b"]), false, true),
            (Set, json!([{"a": 1}]), json!([{"a": 1, "b": 2}]), true, true),
            (Set, json!([{"a": 1}]), json!([{"a": 2}]), false, false),
            (Dict, json!({"a": "1"}), json!({"a": "1", "b": "2"}), false, true),
            (Dict, json!({"a": "1"}), json!({"a": "2"}), false, false),
            (Dict, json!({}), json!(null), true, true),
        ] {
            assert_eq!(
                satisfies(shape, Strict, &wanted, &existing),
                strictly,
                "{shape:?} {wanted} {existing}"
            );
            assert_eq!(
                satisfies(shape, AllowMorePresent, &wanted, &existing),
                loosely,
                "{shape:?} {wanted} {existing}"
            );
            assert!(satisfies(shape, Ignore, &wanted, &existing));
        }
    }
}
