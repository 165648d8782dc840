//! The global functions and names available in every template.

use super::methods;
use crate::template::filters::dates;
use crate::template::lookups;
use crate::template::scope::omit::OMIT;
use crate::template::values::call_arguments::Call;
use crate::template::values::containers::{dict, list, pairs};
use crate::template::values::errors::{self, template_error};
use minijinja::value::{Object, ObjectRepr, Rest, ValueKind, ValueOrKwargs};
use minijinja::{Environment, Error, ErrorKind, State, Value as JinjaValue};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

/// Maximum number of items that `range` produces.
const MAX_RANGE_ITEMS: i64 = 100_000;

/// Registers the global names and functions, such as `omit`, `range` and `lookup`, in a Jinja
/// environment.
pub(crate) fn register_globals(environment: &mut Environment<'static>) {
    environment.add_global("None", JinjaValue::from(()));
    environment.add_global("omit", OMIT);
    environment.add_function("range", range);
    environment.add_global("dict", JinjaValue::from_object(DictType));
    environment.add_function("cycler", |items: Rest<JinjaValue>| match items.is_empty() {
        true => Err(template_error("cycler() needs items")),
        false => {
            Ok(JinjaValue::from_object(Cycler { items: items.0, position: AtomicUsize::new(0) }))
        }
    });
    environment.add_function("joiner", |separator: Option<String>| {
        JinjaValue::from_object(Joiner {
            separator: separator.unwrap_or_else(|| ", ".into()),
            used: AtomicBool::new(false),
        })
    });
    environment.add_function("now", dates::now);
    environment.add_function("undef", |args: Rest<ValueOrKwargs>| -> Result<JinjaValue, Error> {
        let call = Call::function(args)?;
        let hint = call.text(0, "hint")?;
        let message = hint.unwrap_or_else(|| "Mandatory variable has not been overridden".into());
        errors::record_missing_variable(
            "undef",
            Some(crate::diagnostic::Diagnostic::new(crate::diagnostic::Kind::Undefined, message)),
        );
        Ok(JinjaValue::UNDEFINED)
    });
    environment.add_function("lookup", |args: Rest<ValueOrKwargs>| {
        lookups::lookup_function(Call::function(args)?, false)
    });
    for name in ["query", "q"] {
        environment.add_function(name, |args: Rest<ValueOrKwargs>| {
            lookups::lookup_function(Call::function(args)?, true)
        });
    }
}

fn range(args: Rest<i64>) -> Result<JinjaValue, Error> {
    let (start, stop, step) = match args.0.as_slice() {
        [stop] => (0, *stop, 1),
        [start, stop] => (*start, *stop, 1),
        [start, stop, step] if *step != 0 => (*start, *stop, *step),
        _ => {
            return Err(template_error(
                "range() takes one to three integers, and the step must not be zero",
            ));
        }
    };
    let mut items = Vec::new();
    let mut position = start;
    while (step > 0 && position < stop) || (step < 0 && position > stop) {
        if items.len() as i64 >= MAX_RANGE_ITEMS {
            return Err(template_error(format!(
                "range() can produce at most {MAX_RANGE_ITEMS} numbers"
            )));
        }
        items.push(JinjaValue::from(position));
        position = position.saturating_add(step);
    }
    Ok(list(items))
}

/// Python's `dict`, which is called to make a dictionary and has the methods of one.
#[derive(Debug)]
struct DictType;

impl Object for DictType {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }
    fn call(
        self: &Arc<Self>,
        _: &mut State<'_, '_>,
        args: &[JinjaValue],
    ) -> Result<JinjaValue, Error> {
        let call = Call::method(args)?;
        let mut entries = call.positional.first().map(pairs).transpose()?.unwrap_or_default();
        entries.extend(call.named.into_iter().map(|(k, v)| (JinjaValue::from(k), v)));
        Ok(dict(entries))
    }
    fn call_method(
        self: &Arc<Self>,
        state: &mut State<'_, '_>,
        method: &str,
        args: &[JinjaValue],
    ) -> Result<JinjaValue, Error> {
        match args {
            _ if method == "fromkeys" => methods::call(state, &dict([]), method, args),
            // `dict.items(d)` is `d.items()`.
            [mapping, rest @ ..] if mapping.kind() == ValueKind::Map => {
                mapping.call_method(state, method, rest)
            }
            _ => Err(Error::from(ErrorKind::UnknownMethod)),
        }
    }
}

/// Jinja's `cycler`: returns its items in rotation.
#[derive(Debug)]
struct Cycler {
    items: Vec<JinjaValue>,
    position: AtomicUsize,
}

impl Object for Cycler {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }
    fn get_value(self: &Arc<Self>, key: &JinjaValue) -> Option<JinjaValue> {
        match key.as_str()? {
            "current" => {
                self.items.get(self.position.load(Ordering::Relaxed) % self.items.len()).cloned()
            }
            _ => None,
        }
    }
    fn call_method(
        self: &Arc<Self>,
        _: &mut State<'_, '_>,
        method: &str,
        _: &[JinjaValue],
    ) -> Result<JinjaValue, Error> {
        match method {
            "next" => Ok(self.items
                [self.position.fetch_add(1, Ordering::Relaxed) % self.items.len()]
            .clone()),
            "reset" => {
                self.position.store(0, Ordering::Relaxed);
                Ok(JinjaValue::from(()))
            }
            _ => Err(Error::from(ErrorKind::UnknownMethod)),
        }
    }
}

/// Jinja's `joiner`: returns an empty string on the first call, and the separator after that.
#[derive(Debug)]
struct Joiner {
    separator: String,
    used: AtomicBool,
}

impl Object for Joiner {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }
    fn call(
        self: &Arc<Self>,
        _: &mut State<'_, '_>,
        _: &[JinjaValue],
    ) -> Result<JinjaValue, Error> {
        Ok(if self.used.swap(true, Ordering::Relaxed) {
            JinjaValue::from(self.separator.as_str())
        } else {
            JinjaValue::from("")
        })
    }
}
