//! Adapts the replacements for Ansible's Python library to the version that a project expects.

use super::stand_ins;

/// Returns the names and sources of the replacements, with the expected ansible-core version in
/// place of the default.
pub fn python_stand_ins() -> impl Iterator<Item = (&'static str, String)> {
    let [default, expected] =
        [crate::ANSIBLE_CORE_VERSION, &crate::core_version::current().to_string()]
            .map(|version| format!("'{version}'"));
    stand_ins::all().map(move |(name, source)| (*name, source.replace(&default, &expected)))
}
