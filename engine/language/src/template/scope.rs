//! What a template can see: the names of its scope, and what they mean.

pub(crate) mod cache;
pub(crate) mod configured;
pub(crate) mod guess;
pub(crate) mod omit;

use crate::yaml::Node;
use modules::value::Value;
use std::path::PathBuf;
use std::sync::Arc;

/// What a name means where a template is rendered.
#[derive(Clone)]
pub enum Binding {
    /// Data: never rendered again.
    Value(Value),
    /// As the user wrote it: its templates are rendered when it is used, in the scope that is asked.
    Source(Node),
    /// A dictionary of scopes, e.g. `hostvars`.
    Scopes(Arc<dyn Scopes>),
    /// A dictionary of everything a scope binds, e.g. `vars` or `hostvars[h]`.
    Scope(Arc<dyn Scope>),
}

/// The names that a template can use.
pub trait Scope: Send + Sync {
    /// Returns what `name` means here.
    fn lookup(&self, name: &str) -> Option<Binding>;
    /// Returns every name, for messages and iteration.
    fn names(&self) -> Vec<String>;
    /// Returns folders that files named in `lookup('file', …)`, `include` and the like are searched in, in order; `kind` is
    /// `files`, `templates`, `vars` or `tasks`.
    fn search_path(&self, kind: &str) -> Vec<PathBuf>;
    /// Returns the module of the task that asks, if there is one.
    fn module(&self) -> Option<&str> {
        None
    }
    /// Returns why this scope's variables are incomplete. Reading any of them through `hostvars` then fails with this error.
    fn error(&self) -> Option<Box<crate::diagnostic::Diagnostic>> {
        None
    }
    /// Returns true if what `name` means here is a secret.
    fn is_secret(&self, _name: &str) -> bool {
        false
    }
    /// Returns true if the user wrote this text, so that it may be taken as an expression.
    fn is_written(&self, _text: &str) -> bool {
        false
    }
    /// Is told of each rendered value that contains a secret, so that no message quotes it.
    fn hear(&self, _secret: &Value) {}
    /// Returns why only apply can tell whether this undefined name gets defined; `None` if it surely is undefined.
    fn open(&self, _name: &str) -> Option<String> {
        None
    }
    /// Returns a version counter that changes whenever any host's variable of this name may have changed; `None` if that is not tracked.
    fn age(&self, _name: &str) -> Option<u64> {
        None
    }
    /// Returns false if rendered templates must not be reused.
    fn may_cache(&self) -> bool {
        true
    }
    /// Returns true if everything before the rendered task has finished, so that lookups may read or change the outside world. If not, the
    /// template is rendered again later.
    fn is_over(&self) -> bool {
        true
    }
    /// Returns true in a plan that predicts a later apply. Values that differ in every run, such as the time, are then unknown.
    fn is_prediction(&self) -> bool {
        false
    }
    /// Returns false if lookups must not run programs or send requests, because Ansible's check mode might not reach this template.
    fn may_execute(&self) -> bool {
        true
    }
}

/// Scopes by name, e.g. by host.
pub trait Scopes: Send + Sync {
    /// Returns the scope under a name.
    fn scope(&self, name: &str) -> Option<Arc<dyn Scope>>;
    /// Returns every name.
    fn names(&self) -> Vec<String>;
}
