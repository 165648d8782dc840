//! Macro calls. The result keeps its type, and `varargs` and `kwargs` collect undeclared arguments.

use crate::template::rendering::printed;
use crate::template::values::call_arguments::Call;
use crate::template::values::containers::{dict, list};
use minijinja::value::{Kwargs, Object, ObjectRepr};
use minijinja::{Error, State, Value as JinjaValue};
use std::fmt;
use std::sync::Arc;

#[derive(Debug)]
struct Macro {
    inner: JinjaValue,
    /// Whether the last two parameters are `varargs` and `kwargs`.
    is_variadic: bool,
}

/// Wraps one of MiniJinja's macros.
pub(crate) fn wrap(inner: JinjaValue, is_variadic: bool) -> JinjaValue {
    JinjaValue::from_object(Macro { inner, is_variadic })
}

impl Macro {
    /// Moves undeclared arguments into `varargs` and `kwargs`.
    fn gather_extra_arguments(&self, call: &mut Call) -> Result<(), Error> {
        let mut names: Vec<String> =
            self.inner.get_attr("arguments")?.try_iter()?.map(|name| name.to_string()).collect();
        names.truncate(names.len().saturating_sub(2));
        let varargs = list(call.positional.split_off(call.positional.len().min(names.len())));
        let extra =
            call.named.extract_if(.., |(name, _)| name != "caller" && !names.contains(name));
        let kwargs = dict(extra.map(|(name, value)| (JinjaValue::from(name), value)));
        call.named.extend([("varargs".to_owned(), varargs), ("kwargs".to_owned(), kwargs)]);
        Ok(())
    }
}

impl Object for Macro {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }
    fn get_value(self: &Arc<Self>, key: &JinjaValue) -> Option<JinjaValue> {
        self.inner.get_item(key).ok()
    }
    fn call(
        self: &Arc<Self>,
        state: &mut State<'_, '_>,
        args: &[JinjaValue],
    ) -> Result<JinjaValue, Error> {
        let mut call = Call::method(args)?;
        if self.is_variadic {
            self.gather_extra_arguments(&mut call)?;
        }
        if let Some((_, caller)) = call.named.iter_mut().find(|(name, _)| name == "caller")
            && caller.downcast_object_ref::<Macro>().is_none()
        {
            *caller = wrap(caller.clone(), false);
        }
        let Call { mut positional, named, .. } = call;
        if !named.is_empty() {
            positional.push(Kwargs::from_iter(named).into());
        }
        printed::begin_capture();
        self.inner.call(state, &positional).and_then(printed::end_capture)
    }
    fn render(self: &Arc<Self>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.inner)
    }
}
