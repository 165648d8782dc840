//! Mutable lists and dictionaries for templates, whose entries are rendered on first use.

use super::call_arguments::Call;
use super::convert::{python_type, text_of};
use super::errors::{
    NameSource, SearchedContainer, record_missing_entry, record_missing_variable, template_error,
};
use super::lazy_value::LazyValue;
use super::{comparison, limits, sequences};
use crate::diagnostic::Diagnostic;
use crate::locks::lock;
use indexmap::IndexMap;
use minijinja::value::{Enumerator, Kwargs, Object, ObjectRepr, Tuple, ValueKind, from_args};
use minijinja::{Error, ErrorKind, State, Value as JinjaValue};
use std::fmt;
use std::sync::{Arc, Mutex};

/// A mutable list.
#[derive(Debug, Default)]
pub(crate) struct List(Mutex<Vec<LazyValue>>);

/// A mutable dictionary.
#[derive(Debug, Default)]
pub(crate) struct Dict {
    entries: Mutex<IndexMap<JinjaValue, LazyValue>>,
    /// The dictionary's name in messages.
    name: Option<Arc<str>>,
}

/// Returns a list of values.
pub(crate) fn list(values: impl IntoIterator<Item = JinjaValue>) -> JinjaValue {
    JinjaValue::from_object(List::new(values.into_iter().map(LazyValue::Ready).collect()))
}

/// Returns a dictionary of values.
pub(crate) fn dict(pairs: impl IntoIterator<Item = (JinjaValue, JinjaValue)>) -> JinjaValue {
    let dict = Dict::default();
    pairs.into_iter().for_each(|(key, value)| dict.insert(key, value));
    JinjaValue::from_object(dict)
}

impl List {
    pub(crate) fn new(slots: Vec<LazyValue>) -> List {
        List(Mutex::new(slots))
    }
    /// Returns the items without rendering them.
    pub(crate) fn lazy_items(&self) -> Vec<LazyValue> {
        lock(&self.0).clone()
    }
    /// Returns the items, each rendered; unknown values and secrets among them taint the running
    /// template.
    pub(crate) fn items(&self) -> Vec<JinjaValue> {
        let length = lock(&self.0).len();
        (0..length).filter_map(|i| self.item(i)).collect()
    }
    /// Returns the item at an index, rendering it on first use.
    fn item(&self, index: usize) -> Option<JinjaValue> {
        let slot = lock(&self.0).get(index)?.clone();
        if slot.is_resolved() {
            return Some(slot.value());
        }
        let resolved = slot.resolve(None);
        if let Some(stored) = lock(&self.0).get_mut(index) {
            *stored = resolved.clone();
        }
        Some(resolved.value())
    }
    /// Returns an item as `item` does, but undefined instead of an error if its own template is
    /// undefined.
    pub(crate) fn item_or_undefined(&self, index: usize) -> Option<JinjaValue> {
        let item = self.item(index)?;
        if item.kind() == ValueKind::Invalid
            && let Some(LazyValue::Undefined(cause)) = lock(&self.0).get(index)
        {
            record_missing_variable(&index.to_string(), Some(cause.as_ref().clone()));
            return Some(JinjaValue::UNDEFINED);
        }
        Some(item)
    }
    pub(crate) fn has_undefined_item(&self) -> bool {
        lock(&self.0)
            .iter()
            .any(|slot| matches!(slot, LazyValue::Ready(item) if item.is_undefined()))
    }
    pub(crate) fn len(&self) -> usize {
        lock(&self.0).len()
    }
    fn edit<T>(&self, f: impl FnOnce(&mut Vec<LazyValue>) -> T) -> T {
        f(&mut lock(&self.0))
    }
    /// Converts a Python index, which counts from the end if negative, to a position; `None` if it
    /// is out of range.
    fn resolve_index(&self, index: i64) -> Option<usize> {
        let length = lock(&self.0).len() as i64;
        usize::try_from(if index < 0 { index + length } else { index })
            .ok()
            .filter(|i| (*i as i64) < length)
    }
}

impl Object for List {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Seq
    }
    fn get_value(self: &Arc<Self>, key: &JinjaValue) -> Option<JinjaValue> {
        self.item(self.resolve_index(key.as_i64()?)?)
    }
    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Values(self.items())
    }
    fn enumerator_len(self: &Arc<Self>) -> Option<usize> {
        Some(lock(&self.0).len())
    }
    fn render(self: &Arc<Self>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(
            &text_of(&JinjaValue::from_dyn_object(self.clone()))
                .unwrap_or_else(|e| format!("<{e}>")),
        )
    }
    fn call_method(
        self: &Arc<Self>,
        _: &mut State<'_, '_>,
        method: &str,
        args: &[JinjaValue],
    ) -> Result<JinjaValue, Error> {
        let none = JinjaValue::from(());
        Ok(match method {
            "append" => {
                let (v,): (JinjaValue,) = from_args(args)?;
                limits::check_item_count(lock(&self.0).len() + 1)?;
                self.edit(|l| l.push(LazyValue::Ready(v)));
                none
            }
            "extend" => {
                let (v,): (JinjaValue,) = from_args(args)?;
                let new_items = sequences::items(&v)?;
                limits::check_item_count(lock(&self.0).len() + new_items.len())?;
                self.edit(|l| l.extend(new_items.into_iter().map(LazyValue::Ready)));
                none
            }
            "insert" => {
                let (i, v): (i64, JinjaValue) = from_args(args)?;
                self.edit(|l| {
                    let n = l.len() as i64;
                    l.insert(
                        (if i < 0 { i + n } else { i }).clamp(0, n) as usize,
                        LazyValue::Ready(v),
                    );
                });
                none
            }
            "pop" => {
                let (i,): (Option<i64>,) = from_args(args)?;
                let i = self
                    .resolve_index(i.unwrap_or(-1))
                    .ok_or_else(|| template_error("pop index out of range"))?;
                let popped = self.item(i).unwrap_or_default();
                self.edit(|l| l.remove(i));
                popped
            }
            "remove" => {
                let (v,): (JinjaValue,) = from_args(args)?;
                let i = comparison::position(&self.items(), &v)?
                    .ok_or_else(|| template_error("the value to remove is not in the list"))?;
                self.edit(|l| l.remove(i));
                none
            }
            "clear" => {
                self.edit(Vec::clear);
                none
            }
            "reverse" => {
                self.edit(|l| l.reverse());
                none
            }
            "sort" => {
                let call = Call::method(args)?;
                call.check_arity(0, &["reverse"])?;
                let items =
                    comparison::sort(self.items(), call.flag(0, "reverse")?, &comparison::order)?;
                self.edit(|l| *l = items.into_iter().map(LazyValue::Ready).collect());
                none
            }
            "copy" => JinjaValue::from_object(List::new(self.lazy_items())),
            "__len__" => JinjaValue::from(lock(&self.0).len()),
            _ => return Err(Error::from(ErrorKind::UnknownMethod)),
        })
    }
}

impl Dict {
    /// Creates a dictionary. `name` identifies it in messages.
    pub(crate) fn new(entries: IndexMap<JinjaValue, LazyValue>, name: Option<&str>) -> Dict {
        Dict { entries: Mutex::new(entries), name: name.map(Arc::from) }
    }
    /// Returns the entries without rendering them.
    pub(crate) fn lazy_entries(&self) -> Vec<(JinjaValue, LazyValue)> {
        lock(&self.entries).iter().map(|(k, v)| (k.clone(), v.clone())).collect()
    }
    /// Returns the entries, each rendered; unknown values and secrets among them taint the running
    /// template.
    pub(crate) fn items(&self) -> Vec<(JinjaValue, JinjaValue)> {
        self.keys().into_iter().filter_map(|k| self.item(&k).map(|v| (k, v))).collect()
    }
    fn keys(&self) -> Vec<JinjaValue> {
        lock(&self.entries).keys().cloned().collect()
    }
    /// Returns the form in which a key is stored. `true` and `1` are the same key, but MiniJinja
    /// hashes them differently.
    fn stored_key(&self, key: &JinjaValue) -> JinjaValue {
        // Hashing a container locks it, and it may be this dictionary.
        if key.as_object().is_some() && !is_hashable(key) {
            return JinjaValue::from(key.to_string());
        }
        let equivalent_key = match key.kind() {
            ValueKind::Bool => Some(JinjaValue::from(i64::from(key.is_true()))),
            ValueKind::Number => key
                .as_i64()
                .filter(|number| matches!(number, 0 | 1))
                .map(|number| JinjaValue::from(number == 1)),
            _ => None,
        };
        equivalent_key
            .and_then(|equivalent_key| {
                Some(lock(&self.entries).get_key_value(&equivalent_key)?.0.clone())
            })
            .unwrap_or_else(|| key.clone())
    }
    fn insert(&self, key: JinjaValue, value: JinjaValue) {
        let key = self.stored_key(&key);
        lock(&self.entries).insert(key, LazyValue::Ready(value));
    }
    /// Returns the value under a key, rendering it on first use.
    fn item(&self, key: &JinjaValue) -> Option<JinjaValue> {
        let key = &self.stored_key(key);
        let slot = lock(&self.entries).get(key)?.clone();
        if slot.is_resolved() {
            return Some(slot.value());
        }
        let name = self.name.as_ref().map(|n| format!("{n}.{key}"));
        let resolved = slot.resolve(name.as_deref());
        if let Some(stored) = lock(&self.entries).get_mut(key) {
            *stored = resolved.clone();
        }
        Some(resolved.value())
    }
    /// Returns the error of an entry whose own template turned out to be undefined.
    pub(super) fn undefined_cause(&self, key: &JinjaValue) -> Option<Arc<Diagnostic>> {
        let key = self.stored_key(key);
        match lock(&self.entries).get(&key)? {
            LazyValue::Undefined(cause) => Some(cause.clone()),
            _ => None,
        }
    }
    fn update(&self, args: &[JinjaValue]) -> Result<(), Error> {
        let (other, named): (Option<JinjaValue>, Kwargs) = from_args(args)?;
        let mut new_items: Vec<(JinjaValue, JinjaValue)> = match other {
            Some(other) => pairs(&other)?,
            None => Vec::new(),
        };
        for key in named.args() {
            new_items.push((JinjaValue::from(key), named.get(key)?));
        }
        new_items.into_iter().for_each(|(key, value)| self.insert(key, value));
        Ok(())
    }
}

/// Returns false for lists and dictionaries, and for tuples that contain one.
pub(crate) fn is_hashable(value: &JinjaValue) -> bool {
    if value.is_tuple() {
        return value.try_iter().is_ok_and(|mut items| items.all(|item| is_hashable(&item)));
    }
    !matches!(python_type(value), "list" | "dict")
}

/// Returns the pairs of a dictionary, or of a list of pairs.
pub(crate) fn pairs(value: &JinjaValue) -> Result<Vec<(JinjaValue, JinjaValue)>, Error> {
    if let Some(dict) = value.downcast_object_ref::<Dict>() {
        return Ok(dict.items());
    }
    let is_map = value.kind() == ValueKind::Map;
    value
        .try_iter()?
        .checked()
        .map(|x| {
            let x = x?;
            match is_map {
                true => value.get_item(&x).map(|v| (x, v)),
                false => match <[JinjaValue; 2]>::try_from(sequences::items(&x)?) {
                    Ok([key, value]) => Ok((key, value)),
                    Err(items) => Err(template_error(format!(
                        "expected key-value pairs, but an item has length {}",
                        items.len()
                    ))),
                },
            }
        })
        .collect()
}

impl Object for Dict {
    fn get_value(self: &Arc<Self>, key: &JinjaValue) -> Option<JinjaValue> {
        let found = self.item(key);
        let cause = found.as_ref().and_then(|_| self.undefined_cause(key));
        if found.is_none() || cause.is_some() {
            let entry_names =
                NameSource::Names(self.keys().iter().map(ToString::to_string).collect());
            let owner =
                SearchedContainer { name: self.name.clone(), entry_noun: "attribute", entry_names };
            record_missing_entry(&key.to_string(), owner, cause.map(|c| c.as_ref().clone()));
            return None;
        }
        found
    }
    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Values(self.keys())
    }
    fn enumerator_len(self: &Arc<Self>) -> Option<usize> {
        Some(lock(&self.entries).len())
    }
    fn render(self: &Arc<Self>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(
            &text_of(&JinjaValue::from_dyn_object(self.clone()))
                .unwrap_or_else(|e| format!("<{e}>")),
        )
    }
    fn call_method(
        self: &Arc<Self>,
        _: &mut State<'_, '_>,
        method: &str,
        args: &[JinjaValue],
    ) -> Result<JinjaValue, Error> {
        let none = JinjaValue::from(());
        Ok(match method {
            "update" => {
                self.update(args)?;
                none
            }
            "get" => {
                let (key, fallback): (JinjaValue, Option<JinjaValue>) = from_args(args)?;
                self.item(&key).or(fallback).unwrap_or(none)
            }
            "setdefault" => {
                let (key, fallback): (JinjaValue, Option<JinjaValue>) = from_args(args)?;
                if let Some(found) = self.item(&key) {
                    return Ok(found);
                }
                let fallback = fallback.unwrap_or(none);
                self.insert(key, fallback.clone());
                fallback
            }
            "__setitem__" => {
                let (key, value): (JinjaValue, JinjaValue) = from_args(args)?;
                self.insert(key, value);
                none
            }
            "pop" => {
                // An `Option` parameter would not distinguish a default of `None` from no default.
                let (key, _): (JinjaValue, Option<JinjaValue>) = from_args(args)?;
                let key = self.stored_key(&key);
                let found = self.item(&key).or_else(|| args.get(1).cloned()).ok_or_else(|| {
                    template_error(format!("the dictionary has no key {key:?} to pop"))
                })?;
                lock(&self.entries).shift_remove(&key);
                found
            }
            "popitem" => {
                let last = self
                    .items()
                    .pop()
                    .ok_or_else(|| template_error("the dictionary to pop from is empty"))?;
                lock(&self.entries).pop();
                JinjaValue::from(Tuple::from([last.0, last.1]))
            }
            "clear" => {
                lock(&self.entries).clear();
                none
            }
            "copy" => JinjaValue::from_object(Dict {
                entries: Mutex::new(self.lazy_entries().into_iter().collect()),
                name: self.name.clone(),
            }),
            "keys" => list(self.keys()),
            "values" => list(self.items().into_iter().map(|(_, v)| v)),
            "items" | "iteritems" => {
                list(self.items().into_iter().map(|(k, v)| JinjaValue::from(Tuple::from([k, v]))))
            }
            "has_key" => {
                let (key,): (JinjaValue,) = from_args(args)?;
                let key = self.stored_key(&key);
                JinjaValue::from(lock(&self.entries).contains_key(&key))
            }
            _ => return Err(Error::from(ErrorKind::UnknownMethod)),
        })
    }
}

/// Converts a list or dictionary created by MiniJinja to a mutable `List` or `Dict`. Other values
/// are unchanged.
pub(crate) fn into_mutable(value: JinjaValue) -> Result<JinjaValue, Error> {
    if value.is_tuple() || value.is_kwargs() {
        return Ok(value);
    }
    let Some(object) = value.as_object() else { return Ok(value) };
    if object.downcast_ref::<List>().is_some() || object.downcast_ref::<Dict>().is_some() {
        return Ok(value);
    }
    match object.repr() {
        ObjectRepr::Seq => Ok(list(value.try_iter()?.checked().collect::<Result<Vec<_>, _>>()?)),
        ObjectRepr::Iterable if object.enumerator_len().is_some() => {
            Ok(list(value.try_iter()?.checked().collect::<Result<Vec<_>, _>>()?))
        }
        ObjectRepr::Map if object.downcast_ref::<IndexMap<JinjaValue, JinjaValue>>().is_some() => {
            Ok(dict(pairs(&value)?))
        }
        _ => Ok(value),
    }
}
