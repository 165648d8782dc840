//! Which unknown values a plugin can be given.

use protocol::value::Value;

/// Returns the label of an unknown value that keeps `value` from being given to a plugin. Unknown
/// entries of dictionaries do not, because Python notices when they are read: the plugin's result
/// is then unknown. It cannot notice that for a key or a list item.
pub fn blocking_unknown(value: &Value) -> Option<&str> {
    match value.reveal() {
        Value::Unknown(label) => Some(label),
        Value::List(items) => items.iter().find_map(blocking_unknown),
        Value::Map(entries) => entries.keys().find_map(Value::first_unknown),
        _ => None,
    }
}
