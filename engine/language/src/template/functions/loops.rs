//! Loops whose body changes what they iterate over, or what their `if` condition reads.

use crate::locks;
use crate::template::values::containers::{List, list};
use crate::template::values::errors::template_error;
use crate::template::values::sequences;
use minijinja::value::{Enumerator, Object, ObjectRepr};
use minijinja::{Error, ErrorKind, State, Value as JinjaValue};
use std::collections::VecDeque;
use std::sync::{Arc, Mutex};

/// Iterates over a list by index, as Python does, so that it sees the changes that the loop makes
/// to the list.
struct ListIterator {
    list: Arc<List>,
    index: usize,
}

impl Iterator for ListIterator {
    type Item = JinjaValue;

    fn next(&mut self) -> Option<JinjaValue> {
        let item = self.list.item_or_undefined(self.index)?;
        self.index += 1;
        Some(item)
    }

    /// MiniJinja takes `loop.length` from this.
    fn size_hint(&self) -> (usize, Option<usize>) {
        let remaining = self.list.len().saturating_sub(self.index);
        (remaining, Some(remaining))
    }
}

/// Returns what a loop iterates over.
pub(crate) fn iterable(value: JinjaValue) -> Result<JinjaValue, Error> {
    if let Some(list) = value.downcast_object::<List>() {
        return Ok(JinjaValue::make_iterable(move || ListIterator {
            list: list.clone(),
            index: 0,
        }));
    }
    if value.as_bytes().is_some() { sequences::items(&value).map(list) } else { Ok(value) }
}

/// The `loop` variable of a loop whose condition is evaluated item by item. See
/// `syntax/rewrite/loops.rs` for how a template uses it.
#[derive(Debug)]
struct FilteredLoop(Mutex<LoopState>);

#[derive(Debug, Default)]
struct LoopState {
    source: JinjaValue,
    /// How many items of `source` the condition has seen.
    tested: usize,
    /// A macro that takes an item and calls `accept` if the condition holds.
    condition: JinjaValue,
    /// Accepted items that the body has not seen.
    pending: VecDeque<JinjaValue>,
    previous: JinjaValue,
    current: JinjaValue,
    /// The value of `loop.index`.
    index: usize,
    /// The arguments of the last call of `loop.changed`.
    last_changed: Option<Vec<JinjaValue>>,
}

/// Creates the state of a `{% for … if … %}` loop whose condition is evaluated item by item.
pub(crate) fn new_filtered_loop(source: JinjaValue) -> Result<JinjaValue, Error> {
    if source.is_undefined() {
        return Err(ErrorKind::UndefinedError.into());
    }
    let source = if source.downcast_object_ref::<List>().is_some() {
        source
    } else {
        list(sequences::items(&source)?)
    };
    Ok(JinjaValue::from_object(FilteredLoop(Mutex::new(LoopState {
        source,
        ..LoopState::default()
    }))))
}

impl FilteredLoop {
    /// Tests items until `count` of them are accepted or none is left.
    fn look_ahead(&self, state: &mut State<'_, '_>, count: usize) -> Result<(), Error> {
        loop {
            let mut progress = locks::lock(&self.0);
            let source = progress
                .source
                .downcast_object::<List>()
                .filter(|_| progress.pending.len() < count);
            let Some(item) = source.and_then(|list| list.item_or_undefined(progress.tested)) else {
                return Ok(());
            };
            progress.tested += 1;
            let condition = progress.condition.clone();
            drop(progress);
            condition.call(state, &[item])?;
        }
    }
}

impl Object for FilteredLoop {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Iterable
    }

    /// The template leaves the loop when `advance` returns false.
    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Iter(Box::new(std::iter::repeat(JinjaValue::from(()))))
    }

    fn call_method(
        self: &Arc<Self>,
        state: &mut State<'_, '_>,
        method: &str,
        args: &[JinjaValue],
    ) -> Result<JinjaValue, Error> {
        let first_argument = || args.first().cloned().unwrap_or_default();
        if method == "advance" {
            locks::lock(&self.0).condition = first_argument();
        }
        match method {
            "advance" | "last" | "nextitem" => self.look_ahead(state, 1)?,
            "length" | "revindex" | "revindex0" => self.look_ahead(state, usize::MAX)?,
            _ => {}
        }
        let mut progress = locks::lock(&self.0);
        let index0 = progress.index.saturating_sub(1);
        Ok(match method {
            "accept" => {
                progress.pending.push_back(first_argument());
                JinjaValue::from(())
            }
            "advance" => {
                let Some(next) = progress.pending.pop_front() else {
                    return Ok(JinjaValue::from(false));
                };
                progress.previous = std::mem::replace(&mut progress.current, next);
                progress.index += 1;
                JinjaValue::from(true)
            }
            "item" => progress.current.clone(),
            "index" => JinjaValue::from(progress.index),
            "index0" => JinjaValue::from(index0),
            "first" => JinjaValue::from(index0 == 0),
            "last" => JinjaValue::from(progress.pending.is_empty()),
            "length" => JinjaValue::from(progress.index + progress.pending.len()),
            "revindex" => JinjaValue::from(progress.pending.len() + 1),
            "revindex0" => JinjaValue::from(progress.pending.len()),
            "previtem" => progress.previous.clone(),
            "nextitem" => progress.pending.front().cloned().unwrap_or_default(),
            "depth" => JinjaValue::from(1),
            "depth0" => JinjaValue::from(0),
            "cycle" => args[index0
                .checked_rem(args.len())
                .ok_or_else(|| template_error("loop.cycle() needs items"))?]
            .clone(),
            "changed" => JinjaValue::from(
                progress.last_changed.replace(args.to_vec()).as_deref() != Some(args),
            ),
            _ => JinjaValue::UNDEFINED,
        })
    }
}
