//! Scopes: the variables that a template can access.

pub(crate) mod cache;
pub(crate) mod omit;
pub(crate) mod settings;
pub(crate) mod speculation;
pub(crate) mod volatile;

use crate::yaml::Node;
use protocol::value::Value;
use std::path::PathBuf;
use std::sync::Arc;

/// The binding of a name in a scope.
#[derive(Clone)]
pub enum Binding {
    /// Plain data, which is never rendered again.
    Value(Value),
    /// A value as the user wrote it. Its templates are rendered on use, in the scope that it was
    /// looked up in.
    Source(Node),
    /// A dictionary of scopes, such as `hostvars`.
    Scopes(Arc<dyn Scopes>),
    /// A dictionary of all variables in a scope, such as `vars` or `hostvars[h]`.
    Scope(Arc<dyn Scope>),
}

/// A scope that has only these values, and finds no files.
pub struct FixedScope(pub Arc<protocol::value::Map>);

impl Scope for FixedScope {
    fn lookup(&self, name: &str) -> Option<Binding> {
        self.0.get(name).cloned().map(Binding::Value)
    }

    fn names(&self) -> Vec<String> {
        self.0.keys().map(Value::to_string).collect()
    }

    fn search_path(&self, _kind: &str) -> Vec<PathBuf> {
        Vec::new()
    }
}

/// The variables available to a template.
pub trait Scope: Send + Sync {
    /// Returns the binding of `name`.
    fn lookup(&self, name: &str) -> Option<Binding>;
    /// Returns all variable names, for messages and iteration.
    fn names(&self) -> Vec<String>;
    /// Returns the ordered search directories for files in `lookup('file', …)`, `include` and
    /// similar. `kind` is `files`, `templates`, `vars` or `tasks`.
    fn search_path(&self, kind: &str) -> Vec<PathBuf>;
    /// Returns the module of the current task, if any.
    fn module(&self) -> Option<&str> {
        None
    }
    /// Returns why this scope's variables are incomplete. Reading any of them through `hostvars`
    /// then fails with this error.
    fn error(&self) -> Option<Box<crate::diagnostic::Diagnostic>> {
        None
    }
    /// Returns true if the variable `name` is a secret.
    fn is_secret(&self, _name: &str) -> bool {
        false
    }
    /// Returns true if the user wrote this string, so that it is trusted as an expression.
    fn is_written(&self, _text: &str) -> bool {
        false
    }
    /// Receives each rendered value that contains a secret, so that it can be redacted in messages.
    fn hear(&self, _secret: &Value) {}
    /// Called if a template uses the time or a random value.
    fn record_volatile_use(&self) {}
    /// Returns why this undefined variable might be defined during apply, or `None` if it is
    /// definitely undefined.
    fn open(&self, _name: &str) -> Option<String> {
        None
    }
    /// Returns a version counter that changes whenever any host's variable of this name may have
    /// changed; `None` if that is not tracked.
    fn age(&self, _name: &str) -> Option<u64> {
        None
    }
    /// Returns false if rendered templates must not be reused.
    fn may_cache(&self) -> bool {
        true
    }
    /// Returns true if everything before the rendered task has finished, so that lookups may read
    /// or change the outside world. If not, the template is rendered again later.
    fn is_over(&self) -> bool {
        true
    }
    /// Returns true in a plan that predicts a later apply. Values that differ in every run, such as
    /// the time, are then unknown.
    fn is_prediction(&self) -> bool {
        false
    }
    /// Returns true if a value is a task's predicted result, which may have more keys in the apply.
    fn is_predicted_result(&self, _value: &Value) -> bool {
        false
    }
    /// Returns false if lookups must not run programs or send requests, because Ansible's check
    /// mode might not reach this template.
    fn may_execute(&self) -> bool {
        true
    }
}

/// A set of named scopes, such as one per host.
pub trait Scopes: Send + Sync {
    /// Returns the scope with this name.
    fn scope(&self, name: &str) -> Option<Arc<dyn Scope>>;
    /// Returns the names of all scopes.
    fn names(&self) -> Vec<String>;
}
