//! Describes a play for Python callbacks.

use crate::apply::run::Run;
use language::template::{Binding, Scope};
use serde_json::{Map, Value as Json, json};

/// Returns the play's unrendered variables without secrets, and the files that have been loaded.
pub(super) fn describe(run: &Run, scope: &dyn Scope) -> Json {
    let mut variables = Map::new();
    // Reading `vars` would cause its deprecation warning.
    for name in scope.names().into_iter().filter(|name| name != "vars") {
        let (value, is_decrypted) = match scope.lookup(&name) {
            Some(Binding::Source(node)) => (node.raw_value(), node.place().source.is_secret()),
            Some(Binding::Value(value)) => (value, false),
            _ => continue,
        };
        let value =
            if is_decrypted || scope.is_secret(&name) { value.into_secret() } else { value };
        variables.insert(name, value.redacted().to_json());
    }
    let files = run.compiler.loader.file_digests().into_iter();
    let files: Vec<String> = files.map(|(path, _)| path.display().to_string()).collect();
    json!({"variables": variables, "files": files})
}
