//! Template variables, which are looked up, rendered and converted on first use.

use super::errors::{
    NameSource, SearchedContainer, from_diagnostic, record_missing_entry, record_missing_variable,
    template_error,
};
use super::lazy_value::LazyValue;
use super::{taint, unreadable};
use crate::diagnostic::{Diagnostic, Kind, Result};
use crate::locks::lock;
use crate::plugins::Kind as PluginKind;
use crate::source::SourceLocation;
use crate::template::scope::{Binding, Scope, Scopes, cache};
use crate::template::syntax::delimiters::Syntax;
use crate::template::syntax::{FUNCTIONS, rewrite};
use crate::vault::Vault;
use crate::yaml::Node;
use indexmap::IndexMap;
use minijinja::value::{Enumerator, Object, ObjectRepr};
use minijinja::{Error, Value as JinjaValue};
use protocol::hash_map;
use std::cell::RefCell;
use std::fmt;
use std::sync::{Arc, Mutex, OnceLock, PoisonError, Weak};

/// Maximum depth of variables that refer to other variables. A cycle reaches it immediately; no
/// real playbook does.
const MAX_VARIABLE_DEPTH: usize = 40;

/// The interface through which values use the template engine. A higher layer assembles the engine
/// from filters, tests and lookups.
pub(crate) trait Engine: Send + Sync {
    /// Renders the template with this name (see `syntax/template_name.rs`), using a scope's
    /// variables.
    ///
    /// # Errors
    /// The template cannot be parsed or rendered.
    fn render(
        &self,
        syntax: &Syntax,
        name: &str,
        variables: JinjaValue,
    ) -> std::result::Result<String, Error>;
    /// Renders the string at `location` in the scope of `frame`.
    ///
    /// # Errors
    /// The same as `render`.
    fn evaluate(
        &self,
        text: &str,
        location: &SourceLocation,
        frame: &Arc<Frame>,
    ) -> Result<JinjaValue>;
    /// Returns the names of the built-in filters, tests or lookups.
    fn native_names(&self, kind: PluginKind) -> &'static [&'static str];
    /// Returns the vault that decrypts encrypted values.
    fn vault(&self) -> &Arc<Vault>;
    /// Records a warning for the run to report, unless it is recorded already.
    fn warn(&self, summary: String);
}

/// What all frames of one rendering share.
struct Rendering {
    engine: Arc<dyn Engine>,
    root_scope: Arc<dyn Scope>,
    nested_frames: Mutex<Vec<Weak<Frame>>>,
}

/// The outermost frame of a rendering. A cached list or dictionary refers back to its frame until all
/// its entries are read, so dropping this empties the caches to break those cycles.
pub(crate) struct RootFrame(Arc<Frame>);

impl RootFrame {
    pub(crate) fn new(scope: Arc<dyn Scope>, engine: Arc<dyn Engine>) -> RootFrame {
        let rendering = Arc::new(Rendering {
            engine,
            root_scope: scope.clone(),
            nested_frames: Mutex::default(),
        });
        RootFrame(Frame::new(rendering, scope, None))
    }
}

impl std::ops::Deref for RootFrame {
    type Target = Arc<Frame>;
    fn deref(&self) -> &Arc<Frame> {
        &self.0
    }
}

impl Drop for RootFrame {
    fn drop(&mut self) {
        lock(&self.0.cache).clear();
        for frame in lock(&self.0.rendering.nested_frames).iter().filter_map(Weak::upgrade) {
            lock(&frame.cache).clear();
        }
    }
}

/// A scope during one render, with a cache of the variables looked up in it.
pub(crate) struct Frame {
    scope: Arc<dyn Scope>,
    rendering: Arc<Rendering>,
    cache: Mutex<hash_map::IndexMap<String, LazyValue>>,
    /// The scope's unreadable sources. Finding them takes a lookup for each one in the project.
    unreadable: OnceLock<Vec<unreadable::UnreadableSource>>,
    /// The frame's name in messages. `None` for the template's own scope.
    label: Option<Arc<str>>,
}

impl fmt::Debug for Frame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("scope")
    }
}

thread_local! {
    /// The scopes of the running templates, innermost last.
    static RUNNING_FRAMES: RefCell<Vec<Arc<Frame>>> = const { RefCell::new(Vec::new()) };
    /// The variables that are being rendered, innermost last.
    static VARIABLE_STACK: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
}

impl Frame {
    /// Creates another frame of a rendering. `label` is the path through which templates reach it,
    /// such as `hostvars['a']`.
    fn nested(
        rendering: &Arc<Rendering>,
        scope: Arc<dyn Scope>,
        label: Option<Arc<str>>,
    ) -> Arc<Frame> {
        let frame = Frame::new(rendering.clone(), scope, label);
        lock(&rendering.nested_frames).push(Arc::downgrade(&frame));
        frame
    }

    fn new(
        rendering: Arc<Rendering>,
        scope: Arc<dyn Scope>,
        label: Option<Arc<str>>,
    ) -> Arc<Frame> {
        Arc::new(Frame {
            scope,
            rendering,
            cache: Mutex::default(),
            unreadable: OnceLock::new(),
            label,
        })
    }

    /// Returns true if this is the frame of a host in `hostvars`.
    fn is_host(&self) -> bool {
        self.label.as_ref().is_some_and(|label| label.starts_with("hostvars["))
    }

    /// Records that a name is undefined in this scope, for a later error message.
    fn record_undefined(&self, name: &str) {
        match &self.label {
            _ if rewrite::is_internal_name(name) => {}
            Some(label) => record_missing_entry(
                name,
                SearchedContainer {
                    name: Some(label.clone()),
                    entry_noun: "variable",
                    entry_names: NameSource::Scope(self.scope.clone()),
                },
                None,
            ),
            None if FUNCTIONS.contains(&name) => {}
            None => record_missing_variable(name, None),
        }
    }

    /// Returns the engine that renders this scope's templates.
    pub(crate) fn engine(&self) -> &dyn Engine {
        &*self.rendering.engine
    }

    /// Returns the frame of the template that this thread is rendering.
    pub(crate) fn current() -> Option<Arc<Frame>> {
        RUNNING_FRAMES.with_borrow(|r| r.last().cloned())
    }

    /// Runs `f` with this frame as the one that `current` returns.
    pub(crate) fn run_as_current<T>(self: &Arc<Self>, f: impl FnOnce() -> T) -> T {
        RUNNING_FRAMES.with_borrow_mut(|r| r.push(self.clone()));
        let result = f();
        RUNNING_FRAMES.with_borrow_mut(Vec::pop);
        result
    }

    /// Returns a new frame over the same scope, with an empty cache; never `None`.
    pub(crate) fn with_empty_cache(&self) -> Option<Arc<Frame>> {
        Some(Frame::nested(&self.rendering, self.scope.clone(), None))
    }

    /// Returns true if the user wrote this string, so that it is trusted as an expression.
    pub(crate) fn is_user_written(&self, text: &str) -> bool {
        cache::mark_uncacheable();
        self.scope.is_written(text)
    }

    /// Returns all variable names.
    pub(crate) fn names(&self) -> Vec<String> {
        cache::mark_uncacheable();
        self.scope.names()
    }

    /// Returns true if everything before the rendered task has finished. Also prevents caching of
    /// the current render.
    pub(crate) fn earlier_tasks_finished(&self) -> bool {
        cache::mark_uncacheable();
        self.scope.is_over()
    }

    /// Returns true in a plan that predicts a later apply.
    pub(crate) fn is_prediction(&self) -> bool {
        self.scope.is_prediction()
    }

    /// Returns true if an expression such as `result.status` names a predicted result or a part of one.
    pub(crate) fn is_in_predicted_result(&self, expression: &str) -> bool {
        let variable = expression.split(['.', '[']).next().unwrap_or_default();
        let Some(Binding::Value(value)) = self.binding(variable) else { return false };
        let items = value.get("results").and_then(|items| items.as_list());
        let items = items.filter(|_| variable != expression).into_iter().flatten();
        items.chain([&value]).any(|result| self.scope.is_predicted_result(result))
    }

    /// Returns false if lookups must not run programs or send requests.
    pub(crate) fn may_execute(&self) -> bool {
        self.scope.may_execute()
    }

    /// Returns the module of the current task, if any.
    pub(crate) fn module(&self) -> Option<&str> {
        self.scope.module()
    }

    /// Returns the search directories for this kind of file.
    pub(crate) fn search_path(&self, kind: &str) -> Vec<std::path::PathBuf> {
        cache::mark_uncacheable();
        self.scope.search_path(kind)
    }

    /// Returns a frame over the same scope with extra variables, which shadow the scope's own.
    pub(crate) fn with_variables(
        self: &Arc<Self>,
        variables: IndexMap<String, protocol::value::Value>,
    ) -> Arc<Frame> {
        let scope = Arc::new(ExtendedScope { base: self.scope.clone(), variables });
        Frame::nested(&self.rendering, scope, None)
    }

    /// Returns a variable's template value, or `None` if it is undefined. A variable that might be
    /// defined during apply (see `Scope::open`) is unknown instead.
    pub(crate) fn lookup(self: &Arc<Self>, name: &str) -> Option<JinjaValue> {
        let slot = match self.cached(name) {
            Some(slot) => slot,
            None if self.is_host()
                && let Some(error) = self.scope.error() =>
            {
                cache::mark_uncacheable();
                LazyValue::Failed(error.into())
            }
            None => {
                let Some(binding) = cache::lookup(&self.scope, self.is_host(), name) else {
                    // MiniJinja looks up `loop` when it describes an error in a loop's header.
                    let is_variable = !rewrite::is_internal_name(name)
                        && !FUNCTIONS.contains(&name)
                        && name != "loop";
                    if let Some(reason) = self.scope.open(name).filter(|_| is_variable) {
                        // The cache tracks such variables only in `hostvars`.
                        if !self.is_host() {
                            cache::mark_uncacheable();
                        }
                        // Even whether it is defined is unknown.
                        return Some(taint::possibly_undefined_value(&format!("{name}, {reason}")));
                    }
                    if is_variable
                        && let Some(label) =
                            unreadable::unknown_label(name, || self.unreadable_sources())
                    {
                        return Some(taint::possibly_undefined_value(&label));
                    }
                    self.record_undefined(name);
                    return None;
                };
                self.bind(name, binding)
            }
        };
        if !slot.is_resolved() {
            let resolved = match with_recursion_check(name, || slot.resolve(Some(name))) {
                Ok(resolved) => self.mark_if_secret(name, resolved),
                Err(cycle_error) => return Some(JinjaValue::from(from_diagnostic(*cycle_error))),
            };
            self.cache
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .insert(name.to_owned(), resolved.clone());
            return value_if_defined(&resolved, name);
        }
        value_if_defined(&slot, name)
    }

    fn unreadable_sources(&self) -> &[unreadable::UnreadableSource] {
        self.unreadable.get_or_init(|| unreadable::sources(&self.scope, self.is_host()))
    }

    /// Returns a variable's binding, without rendering it.
    pub(crate) fn binding(&self, name: &str) -> Option<Binding> {
        cache::lookup(&self.scope, self.is_host(), name)
    }

    /// Returns false if nothing suggests that a word is the name of a variable.
    pub(super) fn may_define(&self, word: &str) -> bool {
        self.binding(word).is_some()
            || self.scope.open(word).is_some()
            || unreadable::has_conventional_prefix(word)
    }

    /// Wraps a value as secret if the scope marks the variable `name` as secret.
    fn mark_if_secret(&self, name: &str, slot: LazyValue) -> LazyValue {
        match slot {
            slot @ (LazyValue::Data(_) | LazyValue::Ready(_)) if self.scope.is_secret(name) => {
                LazyValue::Secret(Box::new(slot))
            }
            slot => slot,
        }
    }

    /// Returns true if a variable that has been looked up exists, but its template is undefined.
    pub(super) fn has_undefined_value(&self, name: &str) -> bool {
        matches!(self.cached(name), Some(LazyValue::Undefined(_)))
    }

    fn cached(&self, name: &str) -> Option<LazyValue> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner).get(name).cloned()
    }

    /// Converts a variable's binding to a lazy value and caches it.
    fn bind(self: &Arc<Self>, name: &str, binding: Binding) -> LazyValue {
        let slot = match binding {
            Binding::Value(v) => self.mark_if_secret(name, LazyValue::Data(v)),
            Binding::Source(node) => LazyValue::Source(node, self.clone()),
            Binding::Scopes(scopes) => LazyValue::Ready(JinjaValue::from_object(HostVars {
                scopes,
                rendering: self.rendering.clone(),
                frames: Mutex::default(),
            })),
            Binding::Scope(scope) => LazyValue::Ready(JinjaValue::from_object(ScopeDict(
                Frame::nested(&self.rendering, scope, Some(name.into())),
            ))),
        };
        self.cache
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .insert(name.to_owned(), slot.clone());
        slot
    }
}

/// Returns a variable's value for a template; `None`, with the cause recorded, if its own template
/// is undefined.
fn value_if_defined(slot: &LazyValue, name: &str) -> Option<JinjaValue> {
    if let LazyValue::Undefined(cause) = slot {
        record_missing_variable(name, Some(cause.as_ref().clone()));
        return None;
    }
    Some(slot.value())
}

/// Runs `f` with `name` on the stack of variables being rendered, to detect recursion.
///
/// # Errors
/// Variables refer to each other in a cycle.
fn with_recursion_check<T>(name: &str, f: impl FnOnce() -> T) -> Result<T, Box<Diagnostic>> {
    let depth = VARIABLE_STACK.with_borrow_mut(|n| {
        n.push(name.to_owned());
        n.len()
    });
    let result =
        if depth > MAX_VARIABLE_DEPTH { Err(Box::new(recursion_error(name))) } else { Ok(f()) };
    VARIABLE_STACK.with_borrow_mut(Vec::pop);
    result
}

/// Returns the names of the variables that are being rendered.
pub(crate) fn rendered_variables() -> String {
    VARIABLE_STACK.with_borrow(|names| names.join(" "))
}

/// Returns the error for a variable that refers to itself, with the cycle.
fn recursion_error(name: &str) -> Diagnostic {
    let names = VARIABLE_STACK.with_borrow(Clone::clone);
    let last = names.len() - 1;
    let cycle_start = names[..last].iter().rposition(|n| n == name).unwrap_or(0);
    Diagnostic::new(Kind::Template, format!("recursive loop in the variable `{name}`"))
        .note(format!("it refers to itself: {}", names[cycle_start..].join(" -> ")))
}

/// A scope's variables as a dictionary: `vars`, `hostvars[h]`, and every template's context.
#[derive(Debug)]
pub(crate) struct ScopeDict(pub(crate) Arc<Frame>);

impl Object for ScopeDict {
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
        // Self-referential entries are accessible by name but are not enumerated.
        let is_nested = self.0.label.is_some();
        let is_enumerable = |name: &String| {
            !(is_nested && (name == "vars" || self.0.is_host() && name == "hostvars"))
        };
        Enumerator::Values(
            self.0.names().into_iter().filter(is_enumerable).map(JinjaValue::from).collect(),
        )
    }
}

/// A dictionary of named scopes: `hostvars`.
struct HostVars {
    scopes: Arc<dyn Scopes>,
    rendering: Arc<Rendering>,
    frames: Mutex<IndexMap<String, JinjaValue>>,
}

impl fmt::Debug for HostVars {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("scopes")
    }
}

impl Object for HostVars {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Map
    }
    fn get_value(self: &Arc<Self>, key: &JinjaValue) -> Option<JinjaValue> {
        let name = key.as_str()?;
        if let Some(cached) = self.frames.lock().unwrap_or_else(PoisonError::into_inner).get(name) {
            return Some(cached.clone());
        }
        let Some(scope) = self.scopes.scope(name) else {
            record_missing_entry(
                name,
                SearchedContainer {
                    name: Some(Arc::from("hostvars")),
                    entry_noun: "host",
                    entry_names: NameSource::Scopes(self.scopes.clone()),
                },
                None,
            );
            return None;
        };
        let host_vars = JinjaValue::from_object(ScopeDict(Frame::nested(
            &self.rendering,
            scope,
            Some(format!("hostvars['{name}']").into()),
        )));
        self.frames
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .insert(name.to_owned(), host_vars.clone());
        Some(host_vars)
    }
    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Values(self.scopes.names().into_iter().map(JinjaValue::from).collect())
    }
}

/// Returns true for `hostvars`, its entries and `vars`.
pub(crate) fn is_scope(value: &JinjaValue) -> bool {
    value.downcast_object_ref::<HostVars>().is_some()
        || value.downcast_object_ref::<ScopeDict>().is_some()
}

/// Returns Ansible's type name for `hostvars` and its entries.
pub(crate) fn python_type(value: &JinjaValue) -> Option<&'static str> {
    let hosts = value.downcast_object_ref::<HostVars>().map(|_| "HostVars");
    hosts.or_else(|| {
        value.downcast_object_ref::<ScopeDict>().filter(|n| n.0.is_host()).map(|_| "HostVarsVars")
    })
}

/// Extra variables layered over a scope, such as the template lookup's `template_vars`.
struct ExtendedScope {
    base: Arc<dyn Scope>,
    variables: IndexMap<String, protocol::value::Value>,
}

impl Scope for ExtendedScope {
    fn lookup(&self, name: &str) -> Option<Binding> {
        self.variables.get(name).cloned().map(Binding::Value).or_else(|| self.base.lookup(name))
    }
    fn names(&self) -> Vec<String> {
        self.variables.keys().cloned().chain(self.base.names()).collect()
    }
    fn search_path(&self, kind: &str) -> Vec<std::path::PathBuf> {
        self.base.search_path(kind)
    }
    fn module(&self) -> Option<&str> {
        self.base.module()
    }
    fn is_secret(&self, name: &str) -> bool {
        self.base.is_secret(name)
    }
    fn open(&self, name: &str) -> Option<String> {
        self.base.open(name)
    }
    fn is_over(&self) -> bool {
        self.base.is_over()
    }
    fn is_prediction(&self) -> bool {
        self.base.is_prediction()
    }
    fn may_execute(&self) -> bool {
        self.base.may_execute()
    }
}

/// Returns a node as a lazy value, to be rendered in this frame.
pub(crate) fn lazy_node(node: &Node, frame: &Arc<Frame>) -> LazyValue {
    LazyValue::Source(node.clone(), frame.clone())
}

/// Records that the current template uses `description`, which differs in every run. The result is
/// not cached, and is unknown in a plan. A task that was rendered in advance is rendered again.
pub(crate) fn record_volatile_use(description: &str) {
    cache::mark_uncacheable();
    match Frame::current() {
        Some(frame) if frame.is_prediction() => taint::mark_unknown(description),
        Some(frame) => {
            frame.rendering.root_scope.record_volatile_use();
            _ = frame.earlier_tasks_finished();
        }
        None => {}
    }
}

/// Fails if anything before the rendered task has not finished, so that external state is not read
/// or changed too early. Also prevents caching of the current render.
pub(crate) fn require_task_started(frame: Option<&Frame>) -> std::result::Result<(), Error> {
    cache::mark_uncacheable();
    if frame.is_none_or(Frame::earlier_tasks_finished) {
        Ok(())
    } else {
        Err(template_error("this template cannot be rendered until earlier tasks have finished"))
    }
}
