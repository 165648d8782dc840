//! What `~`, `~NAME` and `$NAME` stand for in the paths that a module is given.

use super::home_of;
use std::cell::RefCell;

thread_local! {
    static NAMES: RefCell<PathNames> = RefCell::default();
}

/// What paths may name beside the environment and the users of this process: a task has variables of its own, and a plan knows users who are
/// still to be made.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PathNames {
    /// Variables with their values. The last of a name counts.
    pub variables: Vec<(String, String)>,
    /// Users with their home folders.
    pub homes: Vec<(String, String)>,
}

/// Brings back what was known before, whatever becomes of the work.
struct Before(PathNames);

impl Drop for Before {
    fn drop(&mut self) {
        NAMES.set(std::mem::take(&mut self.0));
    }
}

impl PathNames {
    /// Runs `work` with these variables and home folders in effect for expanding path arguments on this thread.
    pub fn during<T>(self, work: impl FnOnce() -> T) -> T {
        let _before = Before(NAMES.replace(self));
        work()
    }
}

/// Returns the value of the last pair with this name.
fn last(pairs: &[(String, String)], name: &str) -> Option<String> {
    pairs.iter().rev().find(|(known, _)| known == name).map(|(_, value)| value.clone())
}

/// The value of a variable.
pub(super) fn variable(name: &str) -> Option<String> {
    NAMES.with_borrow(|names| last(&names.variables, name)).or_else(|| std::env::var(name).ok())
}

/// The home folder of a user.
pub(super) fn home(user: &str) -> Option<String> {
    NAMES.with_borrow(|names| last(&names.homes, user)).or_else(|| home_of(user))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::arguments::FromValue;
    use crate::value::Value;
    use std::path::{Path, PathBuf};

    #[test]
    fn paths_name_what_the_task_knows() {
        let pairs = |pairs: &[(&str, &str)]| pairs.iter().map(|(name, value)| ((*name).to_string(), (*value).to_string())).collect();
        let names = PathNames {
            variables: pairs(&[("HOME", "/none"), ("HOME", "/home/me"), ("STAGE", "test")]),
            homes: pairs(&[("planned", "/srv/planned")]),
        };
        let path = |text: &str| PathBuf::from_value(&Value::str(text)).expect("a path");
        names.during(|| {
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
