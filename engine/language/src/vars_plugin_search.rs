//! Reads the settings that select vars plugins, and lists the plugins' files without running them.

use crate::configuration::OptionOrigin::{Env, Ini};
use crate::configuration::{expand_path, first_configured_value, resolve_config_path, split_list};
use std::path::{Path, PathBuf};

/// The directory of a playbook's or role's vars plugins.
pub(crate) const DIRECTORY_NAME: &str = "vars_plugins";

/// Returns the names in `vars_plugins_enabled`.
pub(crate) fn enabled_names() -> Vec<String> {
    let origins = [Env("ANSIBLE_VARS_ENABLED"), Ini("defaults", "vars_plugins_enabled")];
    split_list(first_configured_value(&origins).as_deref().unwrap_or("host_group_vars"))
}

/// Returns true for the plugins that read `group_vars/` and `host_vars/`, which `engine` implements.
pub(crate) fn is_built_in(name: &str) -> bool {
    let name = name.trim_start_matches("ansible.builtin.").trim_start_matches("ansible.legacy.");
    matches!(name, "host_group_vars" | "community.sops.sops")
}

/// Returns the directories in the setting `vars_plugins`, if it is set.
pub(crate) fn configured_directories() -> Option<Vec<PathBuf>> {
    if let Some(text) = first_configured_value(&[Env("ANSIBLE_VARS_PLUGINS")]) {
        return Some(text.split_terminator(':').map(expand_path).collect());
    }
    let text = first_configured_value(&[Ini("defaults", "vars_plugins")])?;
    Some(text.split_terminator(':').map(resolve_config_path).collect())
}

/// Returns the plugin files in a directory, sorted.
pub(crate) fn files_in(directory: &Path) -> Vec<PathBuf> {
    let entries = directory.read_dir().into_iter().flatten().flatten();
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    files.retain(|path| {
        path.extension().is_some_and(|extension| extension == "py")
            && !path.ends_with("__init__.py")
    });
    files.sort();
    files
}

/// Returns true if a vars plugin declares that it runs only if `vars_plugins_enabled` lists it.
pub(crate) fn must_be_enabled(plugin: &Path) -> bool {
    let is_declaration = |line: &str| {
        line.split_once('=').is_some_and(|(name, value)| {
            matches!(name.trim(), "REQUIRES_ENABLED" | "REQUIRES_WHITELIST")
                && value.trim().starts_with("True")
        })
    };
    std::fs::read_to_string(plugin).is_ok_and(|text| text.lines().any(is_declaration))
}
