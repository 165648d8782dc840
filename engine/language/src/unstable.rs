//! Items for this project's other crates. They may change in any release.

pub mod url_passwords {
    pub use crate::url_passwords::*;
}

pub use crate::template::scope::settings::user_name;

/// Returns the environment variables that templates have read, with their values.
pub fn read_environment_variables() -> Vec<(String, String)> {
    let names = crate::environment::read_names().into_iter();
    names.filter_map(|name| std::env::var(&name).ok().map(|value| (name, value))).collect()
}
