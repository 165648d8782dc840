//! The values of `~`, `~NAME` and `$NAME` in a module's path arguments.

use super::home_of;
use std::cell::RefCell;

thread_local! {
    static NAMES: RefCell<PathExpansionContext> = RefCell::default();
}

/// Variables and users for path expansion, in addition to those of this process. A task has its own
/// environment, and a plan has users that do not exist yet.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PathExpansionContext {
    /// Variable names and values. If a name is repeated, the last value wins.
    pub variables: Vec<(String, String)>,
    /// User names and home directories.
    pub homes: Vec<(String, String)>,
}

/// Restores the previous context on drop, even after a panic.
struct RestoreGuard(PathExpansionContext);

impl Drop for RestoreGuard {
    fn drop(&mut self) {
        NAMES.set(std::mem::take(&mut self.0));
    }
}

impl PathExpansionContext {
    /// Runs `work` with these variables and home directories in effect for expanding path arguments
    /// on this thread.
    pub fn in_scope<T>(self, work: impl FnOnce() -> T) -> T {
        let _before = RestoreGuard(NAMES.replace(self));
        work()
    }
}

/// Returns the value of the last pair with this name.
fn last_value(pairs: &[(String, String)], name: &str) -> Option<String> {
    pairs.iter().rev().find(|(known, _)| known == name).map(|(_, value)| value.clone())
}

/// Returns the value of a variable.
pub(super) fn variable(name: &str) -> Option<String> {
    NAMES
        .with_borrow(|context| last_value(&context.variables, name))
        .or_else(|| std::env::var(name).ok())
}

/// Returns a user's home directory.
pub(super) fn home(user: &str) -> Option<String> {
    NAMES.with_borrow(|context| last_value(&context.homes, user)).or_else(|| home_of(user))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::arguments::FromValue;
    use crate::value::Value;
    use std::path::{Path, PathBuf};

    #[test]
    fn paths_expand_task_variables() {
        let pairs = |pairs: &[(&str, &str)]| {
            pairs.iter().map(|(name, value)| ((*name).to_string(), (*value).to_string())).collect()
        };
        let names = PathExpansionContext {
            variables: pairs(&[("HOME", "/none"), ("HOME", "/home/me"), ("STAGE", "test")]),
            homes: pairs(&[("planned", "/srv/planned")]),
        };
        let path = |text: &str| PathBuf::from_value(&Value::str(text)).expect("a path");
        names.in_scope(|| {
            for (text, expected) in [
                ("~/a", "/home/me/a"),
                ("~planned/$STAGE", "/srv/planned/test"),
                ("~root/a", "/root/a"),
                ("~nobody-knows", "~nobody-knows"),
            ] {
                assert_eq!(path(text), Path::new(expected));
            }
        });
        assert_eq!(path("~planned/$STAGE"), Path::new("~planned/$STAGE"));
    }
}
