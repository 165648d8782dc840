//! Items for this project's other crates. They may change in any release.

pub mod core_version {
    pub use crate::core_version::*;
}

pub mod offline {
    pub use crate::collections::bundled::*;
    pub use crate::offline::*;
    pub use crate::template::values::identify::files::doubt_files_below;
    pub use crate::template::values::unreadable::{UnreadableSource, unreadable_sources_in};
}

pub mod pinned {
    pub use crate::files::pinned::*;
}

pub mod python_literal {
    pub use crate::python_literal::parse_or_string;
}

pub mod url_passwords {
    pub use crate::url_passwords::*;
}

pub mod vars_plugins {
    pub use crate::vars_plugins::*;
}

pub use crate::plugins::unknowns::blocking_unknown;
pub use crate::plugins::versioned::python_stand_ins;
pub use crate::salted_hashes::without_random_salts;
pub use crate::template::before_2_19::fact_value;
pub use crate::template::scope::settings::user_name;

/// Returns the environment variables that templates have read, with their values.
pub fn read_environment_variables() -> Vec<(String, String)> {
    let names = crate::environment::read_names().into_iter();
    names.filter_map(|name| std::env::var(&name).ok().map(|value| (name, value))).collect()
}

/// Returns a setting from its environment variable, or else from its section and key.
pub fn setting(variable: &str, section: &str, key: &str) -> Option<String> {
    use crate::configuration::{OptionOrigin, first_configured_value};
    first_configured_value(&[OptionOrigin::Env(variable)])
        .or_else(|| OptionOrigin::Ini(section, key).configured_value())
}

/// Like `setting`, for a comma-separated list.
pub fn setting_list(variable: &str, section: &str, key: &str) -> Vec<String> {
    let text = setting(variable, section, key).unwrap_or_default();
    crate::configuration::split_list(text.trim_matches(['[', ']']))
}
