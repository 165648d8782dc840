//! Records the variables that a template reads while it is rendered. Unlike an analysis of its
//! text, this follows `hostvars`, the `vars` lookup and included templates, and skips the branches
//! that are not taken.

use super::reference::{Key, Reference};
use indexmap::IndexSet;
use language::diagnostic::Diagnostic;
use language::locks::lock;
use language::template::{Binding, Scope, Scopes};
use protocol::value::Value;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

/// Variables in the order of their first use. A variable precedes those that it is built from.
pub(super) type Reads = IndexSet<Reference>;

/// Calls `render` with a scope that behaves like `scope`, and returns the variables that it read.
/// `host` names the scope's host if it is reached through `hostvars`.
pub(super) fn record<T>(
    scope: Arc<dyn Scope>,
    host: Option<String>,
    render: impl FnOnce(&Arc<dyn Scope>) -> T,
) -> (T, Reads) {
    let reads = Arc::new(Mutex::new(Reads::new()));
    let recording: Arc<dyn Scope> =
        Arc::new(RecordingScope { inner: scope, host, parent: None, reads: reads.clone() });
    let result = render(&recording);
    let found = std::mem::take(&mut *lock(&reads));
    (result, found)
}

struct RecordingScope {
    inner: Arc<dyn Scope>,
    host: Option<String>,
    /// The variable that this scope is the value of, such as `ansible_facts`.
    parent: Option<String>,
    reads: Arc<Mutex<Reads>>,
}

impl Scope for RecordingScope {
    fn lookup(&self, name: &str) -> Option<Binding> {
        let (host, reads) = (self.host.clone(), self.reads.clone());
        match self.inner.lookup(name) {
            Some(Binding::Scopes(inner)) => {
                Some(Binding::Scopes(Arc::new(RecordingHosts { inner, reads })))
            }
            Some(Binding::Scope(inner)) => {
                let parent = (name != "vars").then(|| name.to_owned());
                Some(Binding::Scope(Arc::new(RecordingScope { inner, host, parent, reads })))
            }
            binding if language::offline::is_marker(name) => binding,
            binding => {
                let (name, keys) = match &self.parent {
                    Some(parent) => (parent.clone(), vec![Key::Name(name.to_owned())]),
                    None => (name.to_owned(), Vec::new()),
                };
                lock(&reads).insert(Reference { host, name, keys });
                binding
            }
        }
    }

    /// A cached result would hide the reads.
    fn may_cache(&self) -> bool {
        false
    }

    fn names(&self) -> Vec<String> {
        self.inner.names()
    }

    fn search_path(&self, kind: &str) -> Vec<PathBuf> {
        self.inner.search_path(kind)
    }

    fn module(&self) -> Option<&str> {
        self.inner.module()
    }

    fn error(&self) -> Option<Box<Diagnostic>> {
        self.inner.error()
    }

    fn is_secret(&self, name: &str) -> bool {
        self.inner.is_secret(name)
    }

    fn is_written(&self, text: &str) -> bool {
        self.inner.is_written(text)
    }

    /// Records a secret that a template has used.
    fn hear(&self, secret: &Value) {
        self.inner.hear(secret);
    }

    /// Returns what may have set an otherwise undefined variable.
    fn open(&self, name: &str) -> Option<String> {
        self.inner.open(name)
    }

    /// Returns true if the host's earlier steps have finished.
    fn is_over(&self) -> bool {
        self.inner.is_over()
    }

    fn is_prediction(&self) -> bool {
        self.inner.is_prediction()
    }

    /// A program that a lookup runs could change a host.
    fn may_execute(&self) -> bool {
        false
    }
}

/// `hostvars`, with a recording scope for each host.
struct RecordingHosts {
    inner: Arc<dyn Scopes>,
    reads: Arc<Mutex<Reads>>,
}

impl Scopes for RecordingHosts {
    fn scope(&self, name: &str) -> Option<Arc<dyn Scope>> {
        let (inner, host) = (self.inner.scope(name)?, Some(name.to_owned()));
        Some(Arc::new(RecordingScope { inner, host, parent: None, reads: self.reads.clone() }))
    }

    fn names(&self) -> Vec<String> {
        self.inner.names()
    }
}
