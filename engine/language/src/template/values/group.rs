//! The groups that the `groupby` filter returns.

use super::convert::text_of;
use minijinja::Value as JinjaValue;
use minijinja::value::Tuple;

/// A `groupby` group: a pair whose items are also available as `grouper` and `list`.
#[derive(Debug)]
pub(crate) struct Group(pub(crate) JinjaValue, pub(crate) JinjaValue);

impl minijinja::value::Object for Group {
    fn repr(self: &std::sync::Arc<Self>) -> minijinja::value::ObjectRepr {
        minijinja::value::ObjectRepr::Seq
    }
    fn get_value(self: &std::sync::Arc<Self>, key: &JinjaValue) -> Option<JinjaValue> {
        match (key.as_usize(), key.as_str()) {
            (Some(0), _) | (_, Some("grouper")) => Some(self.0.clone()),
            (Some(1), _) | (_, Some("list")) => Some(self.1.clone()),
            _ => None,
        }
    }
    fn enumerate(self: &std::sync::Arc<Self>) -> minijinja::value::Enumerator {
        minijinja::value::Enumerator::Seq(2)
    }
    fn render(self: &std::sync::Arc<Self>, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let pair = JinjaValue::from(Tuple::from([self.0.clone(), self.1.clone()]));
        f.write_str(&text_of(&pair).map_err(|_| std::fmt::Error)?)
    }
}

/// Returns true if a value is a group of `groupby`, which prints as a tuple.
pub(crate) fn is_group(value: &JinjaValue) -> bool {
    value.downcast_object_ref::<Group>().is_some()
}
