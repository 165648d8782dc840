//! The `_task` object, through which a task's conditions and `register` expressions read its
//! results.

use super::{last_definition, lock};
use language::template::{Binding, Scope};
use playbook::Vars;
use protocol::value::Value;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

/// The name of the object.
pub(crate) const NAME: &str = "_task";

/// The results of the running task so far.
#[derive(Clone, Default)]
pub struct TaskResults {
    /// The result being evaluated, or the result of a task without a loop.
    pub latest: Option<Value>,
    /// The results of the finished loop items, or `None` for a task without a loop.
    pub items: Option<Arc<Mutex<Vec<Value>>>>,
    /// The result of the whole loop, once it has finished.
    pub whole: Option<Value>,
    /// The expressions of `register`.
    pub projections: Arc<Vars>,
}

impl TaskResults {
    /// Resolves `name` in the task's expressions, if it is `_task` or a `register` variable.
    pub(super) fn binding(self: &Arc<Self>, name: &str) -> Option<Binding> {
        match name {
            NAME => Some(Binding::Scope(self.clone())),
            // The `register` variables cannot be computed before the first result.
            _ if self.result().is_none() => None,
            _ => last_definition(&self.projections, name).cloned().map(Binding::Source),
        }
    }

    /// The latest result.
    fn result(&self) -> Option<Value> {
        self.latest.clone().or_else(|| lock(self.items.as_ref()?).last().cloned())
    }

    /// The results of the items so far, as a loop registers them.
    fn loop_result(&self) -> Option<Value> {
        let items = self.items.as_ref()?;
        let previous_results = || {
            Value::map([("results", Value::list(lock(items).iter().chain(&self.latest).cloned()))])
        };
        Some(self.whole.clone().unwrap_or_else(previous_results))
    }
}

/// Adds empty `warnings` and `deprecations` lists to a result that lacks them.
fn with_warnings(result: Value) -> Value {
    let Some(map) = result.as_map().filter(|_| !matches!(result, Value::Secret(_))) else {
        return result;
    };
    let mut map = map.clone();
    for name in ["warnings", "deprecations"] {
        map.entry(name.into()).or_insert_with(|| Value::list([]));
    }
    map.into()
}

impl Scope for TaskResults {
    fn lookup(&self, name: &str) -> Option<Binding> {
        let found = match name {
            "result" => self.result().map(with_warnings),
            "loop_result" => self.loop_result(),
            "polymorphic_result" => self.whole.clone().or_else(|| self.result()),
            _ => None,
        };
        found.map(Binding::Value)
    }
    fn names(&self) -> Vec<String> {
        ["result", "loop_result", "polymorphic_result"].map(str::to_owned).to_vec()
    }
    fn search_path(&self, _kind: &str) -> Vec<PathBuf> {
        Vec::new()
    }
}
