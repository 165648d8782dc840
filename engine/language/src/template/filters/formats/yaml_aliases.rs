//! Finds the lists and dictionaries that a template value contains more than once. Ansible writes
//! these with anchors and aliases.

use crate::template::values::containers::{Dict, List};
use crate::template::values::convert::to_data;
use crate::template::values::lazy_value::LazyValue;
use crate::yaml::writer::address;
use minijinja::Value as JinjaValue;
use protocol::value::Value;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;

#[derive(Default)]
struct AliasFinder {
    /// The data of each template object that has been visited, by the object's address.
    visited: HashMap<usize, Value>,
    shared: HashSet<usize>,
}

/// Makes the parts of `converted` that come from the same object in `original` share one
/// allocation, and returns their addresses.
pub(super) fn share_repeated(original: &JinjaValue, converted: &mut Value) -> HashSet<usize> {
    let mut finder = AliasFinder::default();
    finder.visit(original, converted);
    finder.shared
}

impl AliasFinder {
    /// Walks a template value and its converted data together. If a list or dictionary was visited
    /// before, reuses its first conversion and records it as shared.
    fn visit(&mut self, original: &JinjaValue, converted: &mut Value) {
        let (list, dict) =
            (original.downcast_object_ref::<List>(), original.downcast_object_ref::<Dict>());
        let Some(identity) = list
            .map(|list| (&raw const *list).addr())
            .or(dict.map(|dict| (&raw const *dict).addr()))
        else {
            return;
        };
        if let Some(first) = self.visited.get(&identity).filter(|first| *first == converted) {
            *converted = first.clone();
            self.shared.extend(address(first));
            return;
        }
        // Ansible copies a literal each time it is read, so literals never get aliases. A literal
        // can be recognised because none of its entries is evaluated lazily.
        let slots = list
            .map(List::lazy_items)
            .or_else(|| Some(dict?.lazy_entries().into_iter().map(|(_, slot)| slot).collect()))
            .unwrap_or_default();
        let is_literal =
            !slots.is_empty() && slots.iter().all(|slot| matches!(slot, LazyValue::Ready(_)));
        match (dict, &mut *converted) {
            (None, Value::List(items)) if slots.len() == items.len() => {
                slots
                    .iter()
                    .zip(Arc::make_mut(items))
                    .for_each(|(slot, item)| self.visit_slot(slot, item));
            }
            (Some(dict), Value::Map(map)) => {
                for (key, slot) in dict.lazy_entries() {
                    if let Some(item) =
                        to_data(&key).ok().and_then(|key| Arc::make_mut(map).get_mut(&key))
                    {
                        self.visit_slot(&slot, item);
                    }
                }
            }
            _ => {}
        }
        if !is_literal {
            self.visited.insert(identity, converted.clone());
        }
    }

    fn visit_slot(&mut self, slot: &LazyValue, converted: &mut Value) {
        // An entry that the template has not read cannot occur elsewhere in the value.
        if let LazyValue::Ready(original) = slot {
            self.visit(original, converted);
        }
    }
}
