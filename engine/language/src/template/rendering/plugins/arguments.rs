//! Converts the values that Python plugins receive.

use crate::plugins::Argument;
use crate::plugins::unknowns::blocking_unknown;
use crate::template::before_2_19;
use crate::template::values::call_arguments::{is_missing_else, is_undefined};
use crate::template::values::containers::List;
use crate::template::values::convert::to_data;
use crate::template::values::frame::{self, Frame};
use crate::template::values::lazy_value::LazyValue;
use crate::template::values::taint;
use minijinja::tests::is_sameas;
use minijinja::{Error, Value as JinjaValue};
use protocol::value::Value;

/// Prepares data for a plugin. A secret part makes the result secret. An unknown part aborts the
/// plugin, unless Python can tell whether the plugin reads it.
pub(super) fn to_plugin_data(value: Value) -> Result<Value, Error> {
    if let Some(label) = blocking_unknown(&value) {
        return Err(taint::unknown_error(label));
    }
    if value.has_secret() {
        taint::record_secret(&LazyValue::Data(value.clone()));
        return Ok(value.reveal_deep());
    }
    Ok(value)
}

/// Converts an argument of a plugin. `hostvars`, its entries and `vars` become views, also as the
/// items of a list, because copying them would render every variable.
pub(super) fn to_argument(value: &JinjaValue) -> Result<Argument, Error> {
    if is_passed_as_undefined(value) {
        return Ok(Argument::Undefined);
    }
    if let Some(path) = view_path(value) {
        return Ok(Argument::View(path));
    }
    let items = value.downcast_object_ref::<List>().map(List::lazy_items).unwrap_or_default();
    if !items.iter().any(|item| matches!(item, LazyValue::Ready(item) if frame::is_scope(item))) {
        return to_plugin_data(to_data(value)?).map(Argument::Data);
    }
    let item_argument = |item: &LazyValue| match item {
        LazyValue::Ready(item) if let Some(path) = view_path(item) => Ok(Argument::View(path)),
        _ => to_plugin_data(item.data()?).map(Argument::Data),
    };
    items.iter().map(item_argument).collect::<Result<_, _>>().map(Argument::List)
}

/// Returns true for an undefined value that a plugin may check for.
pub(super) fn is_passed_as_undefined(value: &JinjaValue) -> bool {
    is_undefined(value) && !is_missing_else(value) && before_2_19::plugins_receive_undefined()
}

/// Returns the key path by which the current template reaches this very scope, if it does.
fn view_path(value: &JinjaValue) -> Option<Vec<Value>> {
    if !frame::is_scope(value) {
        return None;
    }
    let frame = Frame::current()?;
    let is_variable = |name| frame.lookup(name).is_some_and(|found| is_sameas(&found, value));
    if let Some(name) = ["hostvars", "vars"].into_iter().find(|name| is_variable(*name)) {
        return Some(vec![name.into()]);
    }
    let host = value.get_attr("inventory_hostname").ok()?;
    let entry = frame.lookup("hostvars")?.get_item(&host).ok()?;
    is_sameas(&entry, value).then_some(vec!["hostvars".into(), host.as_str()?.into()])
}
