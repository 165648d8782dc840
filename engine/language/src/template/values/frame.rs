//! Variables as templates see them: looked up, rendered and converted on first use.

use super::errors::{Known, Owner, from_diagnostic, missed_entry, missed_variable, refuse};
use super::lazy_value::LazyValue;
use super::taint;
use crate::diagnostic::{Diagnostic, Kind, Result};
use crate::plugins::Kind as PluginKind;
use crate::source::Place;
use crate::template::scope::{Binding, Scope, Scopes, cache};
use crate::template::syntax::delimiters::Syntax;
use crate::template::syntax::{FUNCTIONS, rewrite};
use crate::vault::Vault;
use crate::yaml::Node;
use indexmap::IndexMap;
use minijinja::value::{Enumerator, Object, ObjectRepr};
use minijinja::{Error, Value as JinjaValue};
use std::cell::RefCell;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

/// How deep variables may refer to variables. A cycle reaches it at once; no real playbook does.
const DEPTH: usize = 40;

/// The template engine as values see it. It is put together above them, out of filters, tests and lookups.
pub(crate) trait Engine: Send + Sync {
    /// Renders the template of this name (see `syntax/template_name.rs`) for the names of a scope.
    ///
    /// # Errors
    /// The template cannot be read or rendered.
    fn render(&self, syntax: &Syntax, name: &str, names: JinjaValue) -> std::result::Result<String, Error>;
    /// Renders a text that stands at `place` in the scope of `frame`.
    ///
    /// # Errors
    /// As of `render`.
    fn evaluate(&self, text: &str, place: &Place, frame: &Arc<Frame>) -> Result<JinjaValue>;
    /// Returns the names of this program's own filters, tests or lookups.
    fn native_names(&self, kind: PluginKind) -> &'static [&'static str];
    /// Returns what opens encrypted values.
    fn vault(&self) -> &Arc<Vault>;
    /// Records a warning for the run to report, unless it is recorded already.
    fn warn(&self, summary: String);
}

/// One scope during one rendering, with what has been looked up in it.
pub(crate) struct Frame {
    scope: Arc<dyn Scope>,
    engine: Arc<dyn Engine>,
    cache: Mutex<IndexMap<String, LazyValue>>,
    /// What messages call it; nothing for the scope a template runs in.
    label: Option<Arc<str>>,
}

impl fmt::Debug for Frame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("scope")
    }
}

thread_local! {
    /// The scopes of the running templates, innermost last.
    static RUNNING: RefCell<Vec<Arc<Frame>>> = const { RefCell::new(Vec::new()) };
    /// The variables that are being rendered, innermost last.
    static NAMES: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
}

impl Frame {
    pub(crate) fn new(scope: Arc<dyn Scope>, engine: Arc<dyn Engine>) -> Arc<Frame> {
        Arc::new(Frame { scope, engine, cache: Mutex::default(), label: None })
    }

    /// Returns a scope that templates reach by a path, e.g. `hostvars['a']`.
    fn labelled(label: impl Into<Arc<str>>, scope: Arc<dyn Scope>, engine: Arc<dyn Engine>) -> Arc<Frame> {
        Arc::new(Frame { scope, engine, cache: Mutex::default(), label: Some(label.into()) })
    }

    /// Returns true if this is the frame of a host in `hostvars`.
    fn is_host(&self) -> bool {
        self.label.as_ref().is_some_and(|label| label.starts_with("hostvars["))
    }

    /// Records that a name is undefined in this scope, for a later error message.
    fn missed(&self, name: &str) {
        match &self.label {
            _ if rewrite::is_own(name) => {}
            Some(label) => {
                missed_entry(name, Owner { name: Some(label.clone()), has: "variable", known: Known::Scope(self.scope.clone()) }, None)
            }
            None if FUNCTIONS.contains(&name) => {}
            None => missed_variable(name, None),
        }
    }

    /// Returns what renders the templates of this scope.
    pub(crate) fn engine(&self) -> &dyn Engine {
        &*self.engine
    }

    /// Returns the frame of the template that this thread is rendering.
    pub(crate) fn running() -> Option<Arc<Frame>> {
        RUNNING.with_borrow(|r| r.last().cloned())
    }

    /// Runs `f` with this frame as the one that `running` returns.
    pub(crate) fn run<T>(self: &Arc<Self>, f: impl FnOnce() -> T) -> T {
        RUNNING.with_borrow_mut(|r| r.push(self.clone()));
        let result = f();
        RUNNING.with_borrow_mut(Vec::pop);
        result
    }

    /// Returns a new frame over the same scope, with an empty cache; never `None`.
    pub(crate) fn shared(&self) -> Option<Arc<Frame>> {
        Some(Frame::new(self.scope.clone(), self.engine.clone()))
    }

    /// Returns true if the user wrote this text.
    pub(crate) fn is_written(&self, text: &str) -> bool {
        cache::do_not_store();
        self.scope.is_written(text)
    }

    /// Returns every name.
    pub(crate) fn names(&self) -> Vec<String> {
        cache::do_not_store();
        self.scope.names()
    }

    /// Returns true if everything before the rendered task has finished, and keeps the rendering from being cached.
    pub(crate) fn is_over(&self) -> bool {
        cache::do_not_store();
        self.scope.is_over()
    }

    /// Returns true in a plan that predicts a later apply.
    pub(crate) fn is_prediction(&self) -> bool {
        self.scope.is_prediction()
    }

    /// Returns false if lookups must not run programs or send requests.
    pub(crate) fn may_execute(&self) -> bool {
        self.scope.may_execute()
    }

    /// Returns the module of the task that asks, if there is one.
    pub(crate) fn module(&self) -> Option<&str> {
        self.scope.module()
    }

    /// Returns where files are looked for.
    pub(crate) fn search_path(&self, kind: &str) -> Vec<std::path::PathBuf> {
        cache::do_not_store();
        self.scope.search_path(kind)
    }

    /// Returns the same scope with more names, which hide its own.
    pub(crate) fn with(self: &Arc<Self>, names: IndexMap<String, modules::value::Value>) -> Arc<Frame> {
        Frame::new(Arc::new(Over { below: self.scope.clone(), names }), self.engine.clone())
    }

    /// Returns what a name means, ready for a template; nothing when it is undefined.
    pub(crate) fn lookup(self: &Arc<Self>, name: &str) -> Option<JinjaValue> {
        let slot = match self.cached(name) {
            Some(slot) => slot,
            None if self.is_host()
                && let Some(error) = self.scope.error() =>
            {
                cache::do_not_store();
                LazyValue::Failed(error.into())
            }
            None => {
                let Some(binding) = cache::lookup(&self.scope, self.is_host(), name) else {
                    let is_variable = !rewrite::is_own(name) && !FUNCTIONS.contains(&name);
                    if let Some(what) = self.scope.open(name).filter(|_| is_variable) {
                        // Not even whether it is defined is known.
                        return Some(taint::unknown_name(&format!("{name}, {what}")));
                    }
                    self.missed(name);
                    return None;
                };
                self.bind(name, binding)
            }
        };
        if !slot.is_resolved() {
            let settled = match entered(name, || slot.resolve(Some(name))) {
                Ok(settled) => self.covered(name, settled),
                Err(looping) => return Some(JinjaValue::from(from_diagnostic(*looping))),
            };
            self.cache.lock().unwrap_or_else(PoisonError::into_inner).insert(name.to_owned(), settled.clone());
            return value_or_miss(&settled, name);
        }
        value_or_miss(&slot, name)
    }

    /// Wraps a value as secret if the scope says that the variable `name` is one.
    fn covered(&self, name: &str, slot: LazyValue) -> LazyValue {
        match slot {
            slot @ (LazyValue::Data(_) | LazyValue::Ready(_)) if self.scope.is_secret(name) => LazyValue::Secret(Box::new(slot)),
            slot => slot,
        }
    }

    fn cached(&self, name: &str) -> Option<LazyValue> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner).get(name).cloned()
    }

    /// Converts a variable's binding to a lazy value and caches it.
    fn bind(self: &Arc<Self>, name: &str, binding: Binding) -> LazyValue {
        let slot = match binding {
            Binding::Value(v) => self.covered(name, LazyValue::Data(v)),
            Binding::Source(node) => LazyValue::Source(node, self.clone()),
            Binding::Scopes(scopes) => {
                LazyValue::Ready(JinjaValue::from_object(Frames { scopes, engine: self.engine.clone(), frames: Mutex::default() }))
            }
            Binding::Scope(scope) => LazyValue::Ready(JinjaValue::from_object(Names(Frame::labelled(name, scope, self.engine.clone())))),
        };
        self.cache.lock().unwrap_or_else(PoisonError::into_inner).insert(name.to_owned(), slot.clone());
        slot
    }
}

/// Returns a variable's value for a template; `None`, with the cause recorded, if its own template is undefined.
fn value_or_miss(slot: &LazyValue, name: &str) -> Option<JinjaValue> {
    if let LazyValue::Undefined(cause) = slot {
        missed_variable(name, Some(cause.as_ref().clone()));
        return None;
    }
    Some(slot.value())
}

/// Runs `f` with `name` on the stack of variables being rendered, to detect recursion.
///
/// # Errors
/// Variables that need each other.
fn entered<T>(name: &str, f: impl FnOnce() -> T) -> Result<T, Box<Diagnostic>> {
    let depth = NAMES.with_borrow_mut(|n| {
        n.push(name.to_owned());
        n.len()
    });
    let result = if depth > DEPTH { Err(Box::new(looping(name))) } else { Ok(f()) };
    NAMES.with_borrow_mut(Vec::pop);
    result
}

/// Returns the error for a variable that refers to itself, with the cycle.
fn looping(name: &str) -> Diagnostic {
    let names = NAMES.with_borrow(Clone::clone);
    let last = names.len() - 1;
    let before = names[..last].iter().rposition(|n| n == name).unwrap_or(0);
    Diagnostic::new(Kind::Template, format!("recursive loop in the variable `{name}`"))
        .note(format!("it needs itself: {}", names[before..].join(" -> ")))
}

/// The names of a scope as a dictionary: `vars`, `hostvars[h]`, and every template's context.
#[derive(Debug)]
pub(crate) struct Names(pub(crate) Arc<Frame>);

impl Object for Names {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Map
    }
    fn get_value(self: &Arc<Self>, key: &JinjaValue) -> Option<JinjaValue> {
        self.0.lookup(key.as_str()?)
    }
    fn get_value_by_str(self: &Arc<Self>, key: &str) -> Option<JinjaValue> {
        self.0.lookup(key)
    }
    fn enumerate(self: &Arc<Self>) -> Enumerator {
        // What holds itself is reached by name alone.
        let inside = self.0.label.is_some();
        let own = |name: &String| !(inside && (name == "vars" || self.0.is_host() && name == "hostvars"));
        Enumerator::Values(self.0.names().into_iter().filter(own).map(JinjaValue::from).collect())
    }
}

/// Scopes by name as a dictionary: `hostvars`.
struct Frames {
    scopes: Arc<dyn Scopes>,
    engine: Arc<dyn Engine>,
    frames: Mutex<IndexMap<String, JinjaValue>>,
}

impl fmt::Debug for Frames {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("scopes")
    }
}

impl Object for Frames {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Map
    }
    fn get_value(self: &Arc<Self>, key: &JinjaValue) -> Option<JinjaValue> {
        let name = key.as_str()?;
        if let Some(known) = self.frames.lock().unwrap_or_else(PoisonError::into_inner).get(name) {
            return Some(known.clone());
        }
        let Some(scope) = self.scopes.scope(name) else {
            missed_entry(name, Owner { name: Some(Arc::from("hostvars")), has: "host", known: Known::Scopes(self.scopes.clone()) }, None);
            return None;
        };
        let made = JinjaValue::from_object(Names(Frame::labelled(format!("hostvars['{name}']"), scope, self.engine.clone())));
        self.frames.lock().unwrap_or_else(PoisonError::into_inner).insert(name.to_owned(), made.clone());
        Some(made)
    }
    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Values(self.scopes.names().into_iter().map(JinjaValue::from).collect())
    }
}

/// Returns the name that Ansible has for the type of `hostvars` and of what it holds.
pub(crate) fn python_type(value: &JinjaValue) -> Option<&'static str> {
    let hosts = value.downcast_object_ref::<Frames>().map(|_| "HostVars");
    hosts.or_else(|| value.downcast_object_ref::<Names>().filter(|n| n.0.is_host()).map(|_| "HostVarsVars"))
}

/// Names over a scope, e.g. `template_vars` of the template lookup.
struct Over {
    below: Arc<dyn Scope>,
    names: IndexMap<String, modules::value::Value>,
}

impl Scope for Over {
    fn lookup(&self, name: &str) -> Option<Binding> {
        self.names.get(name).cloned().map(Binding::Value).or_else(|| self.below.lookup(name))
    }
    fn names(&self) -> Vec<String> {
        self.names.keys().cloned().chain(self.below.names()).collect()
    }
    fn search_path(&self, kind: &str) -> Vec<std::path::PathBuf> {
        self.below.search_path(kind)
    }
    fn module(&self) -> Option<&str> {
        self.below.module()
    }
    fn is_secret(&self, name: &str) -> bool {
        self.below.is_secret(name)
    }
    fn open(&self, name: &str) -> Option<String> {
        self.below.open(name)
    }
    fn is_over(&self) -> bool {
        self.below.is_over()
    }
    fn is_prediction(&self) -> bool {
        self.below.is_prediction()
    }
    fn may_execute(&self) -> bool {
        self.below.may_execute()
    }
}

/// Returns a node's value in a scope, not rendered yet.
pub(crate) fn pending(node: &Node, frame: &Arc<Frame>) -> LazyValue {
    LazyValue::Source(node.clone(), frame.clone())
}

/// Notes that the running template uses `what`, which differs in every run. Its result is not cached, and is unknown in a plan.
pub(crate) fn use_volatile(what: &str) {
    cache::do_not_store();
    if Frame::running().is_some_and(|frame| frame.is_prediction()) {
        taint::touch_unknown(what);
    }
}

/// Fails if anything before the rendered task has not finished, so that the outside world is not read or changed too early. Also keeps the
/// rendering from being cached.
pub(crate) fn in_time(frame: Option<&Frame>) -> std::result::Result<(), Error> {
    cache::do_not_store();
    if frame.is_none_or(Frame::is_over) { Ok(()) } else { Err(refuse("what comes before is not over")) }
}
