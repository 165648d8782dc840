//! Tracks which environment variables templates read, so that a run that is resumed on another
//! controller does not continue with different values.
//!
//! The state is process-wide, like the environment itself.

use crate::diagnostic::{Diagnostic, Kind, Result};
use crate::locks::lock;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

/// Receives the error for each read of a forbidden variable.
type Listener = Arc<dyn Fn(Diagnostic) + Send + Sync>;

struct State {
    read: BTreeSet<String>,
    forbidden: Option<(BTreeSet<String>, Listener)>,
}

static STATE: Mutex<State> = Mutex::new(State { read: BTreeSet::new(), forbidden: None });

/// Makes templates fail if they read one of these variables, whose values differ from those that
/// the run was started with. `on_read` also receives each such error, because a playbook can ignore
/// a failed task.
///
/// # Errors
/// Kind `Stale` if a template has already read one of the variables.
pub fn forbid(
    names: BTreeSet<String>,
    on_read: impl Fn(Diagnostic) + Send + Sync + 'static,
) -> Result<()> {
    let mut state = lock(&STATE);
    if let Some(name) = state.read.intersection(&names).next() {
        return Err(Box::new(changed_variable_error(name)));
    }
    state.forbidden = Some((names, Arc::new(on_read)));
    Ok(())
}

/// Returns the error for a variable that differs from the one that the run was started with.
pub fn changed_variable_error(name: &str) -> Diagnostic {
    let summary = format!("the run was started with a different environment variable `{name}`");
    Diagnostic::new(Kind::Stale, summary)
        .hint("to finish the run, use `engine apply --resume` with its original environment")
}

/// Records that a template reads a variable. Fails if the variable is forbidden.
pub(crate) fn record_read(name: &str) -> Result<()> {
    let listener = {
        let mut state = lock(&STATE);
        if !state.read.contains(name) {
            state.read.insert(name.to_owned());
        }
        match &state.forbidden {
            Some((names, listener)) if names.contains(name) => listener.clone(),
            _ => return Ok(()),
        }
    };
    listener(changed_variable_error(name));
    Err(Box::new(changed_variable_error(name)))
}

pub(crate) fn read_names() -> BTreeSet<String> {
    lock(&STATE).read.clone()
}

/// Calls [`record_read`] for each `$NAME` and `${NAME}` in a string.
pub(crate) fn record_references(text: &str) -> Result<()> {
    referenced_names(text).try_for_each(record_read)
}

fn referenced_names(text: &str) -> impl Iterator<Item = &str> {
    let names = text.split('$').skip(1).filter_map(|rest| {
        rest.trim_start_matches('{').split(|c: char| !c.is_ascii_alphanumeric() && c != '_').next()
    });
    names.filter(|name| !name.is_empty())
}

/// Returns the environment variables that templates have read, with their values.
pub fn read_variables() -> Vec<(String, String)> {
    let names = read_names().into_iter();
    names.filter_map(|name| std::env::var(&name).ok().map(|value| (name, value))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn references_are_found_in_shell_commands() {
        let names: Vec<&str> = referenced_names("echo $A_1/x ${B:-b} $(date) C $").collect();
        assert_eq!(names, ["A_1", "B"]);
    }
}
