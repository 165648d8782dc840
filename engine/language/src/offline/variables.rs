//! Sources of variables that cannot be read.
//!
//! Such a source defines one *marker* variable instead, whose value is the label of its identity.
//! The usual precedence rules then decide which hosts and tasks the source applies to.

use super::{Cause, CauseKind, checkout, ignore_rules, is_tolerant, tolerate};
use crate::confinement::{self, Identity};
use crate::diagnostic::{Diagnostic, Result};
use crate::locks::{read, write};
use crate::source::SourceLocation;
use crate::vars_plugin_search as search;
use crate::yaml::{Data, Node};
use protocol::arguments::is_single_typo;
use std::path::Path;
use std::sync::RwLock;

/// Shorter words often differ in one letter by design, as `db` and `lb` do.
const MIN_MISSPELT_WORD_BYTES: usize = 4;

static HIDDEN_SOURCES: RwLock<Vec<Identity>> = RwLock::new(Vec::new());

/// Records a source of variables that is missing, and returns the name and value of its marker.
pub fn marker(cause: &Cause) -> (String, Node) {
    let value =
        Node::new(SourceLocation::synthetic(&cause.name), Data::Str(cause.record().label().into()));
    (confinement::unreadable_source_variable(Path::new(&cause.name)), value)
}

/// Returns true if a variable stands for a source that cannot be read.
pub fn is_marker(name: &str) -> bool {
    is_tolerant() && name.starts_with(confinement::MARKER_PREFIX)
}

/// Returns the identity of the source that a variable stands for, if it is a marker.
pub fn marker_identity(name: &str, value: &Node) -> Option<Identity> {
    value.as_str().filter(|_| is_marker(name)).map(Identity::of_label)
}

/// Returns the marker for a variables file that has failed to load.
///
/// # Errors
/// Returns `error` unless the process is tolerant.
pub fn substitute_variables(
    error: impl Into<Box<Diagnostic>>,
    file: &Path,
) -> Result<(String, Node)> {
    if !confinement::may_read(file) || checkout::is_private(file) {
        return Ok(marker(&Cause::of_file(CauseKind::PrivateFile, file)));
    }
    tolerate(error, file).map(|cause| marker(&cause))
}

/// Returns the sources that may define variables for any host, although no file names them.
pub fn hidden_sources() -> Vec<Identity> {
    read(&HIDDEN_SOURCES).clone()
}

/// In a tolerant process, looks for the vars plugins and the git-ignored `group_vars` and
/// `host_vars` that apply to the playbooks or inventories in `directory`.
pub fn find_hidden_sources(directory: &Path) {
    if !is_tolerant() {
        return;
    }
    for cause in custom_vars_plugins(directory).into_iter().chain(ignored_variable_files(directory))
    {
        let (identity, mut sources) = (cause.record(), write(&HIDDEN_SOURCES));
        if !sources.contains(&identity) {
            sources.push(identity);
        }
    }
}

/// Returns the Python vars plugins that a run of the playbook or role in `directory` would use.
fn custom_vars_plugins(directory: &Path) -> Vec<Cause> {
    let configured = search::configured_directories().into_iter().flatten();
    let files = configured
        .chain([directory.join(search::DIRECTORY_NAME)])
        .filter(|directory| confinement::may_read(directory))
        .flat_map(|directory| search::files_in(&directory))
        .filter(|file| !search::must_be_enabled(file));
    let enabled = search::enabled_names().into_iter().filter(|name| !search::is_built_in(name));
    files
        .map(|file| Cause::of_file(CauseKind::VarsPlugin, &file))
        .chain(enabled.map(|name| Cause::new(CauseKind::VarsPlugin, name)))
        .collect()
}

fn ignored_variable_files(directory: &Path) -> Vec<Cause> {
    let (directory, mut causes) = (checkout::resolve(directory), Vec::new());
    for parent in directory.ancestors().take_while(|parent| parent.starts_with(checkout::root())) {
        for rule in ignore_rules::lines_of(&parent.join(".gitignore")).iter() {
            let path = parent.join(rule.trim_start_matches('/'));
            let has_variables =
                rule.split('/').any(|part| matches!(part, "group_vars" | "host_vars"));
            if has_variables && !rule.starts_with('!') && !path.exists() {
                causes.push(Cause::of_file(CauseKind::PrivateFile, &path));
            }
        }
    }
    causes
}

/// Returns the defined variable of which `name` is probably a misspelling. This tells a typo from a
/// variable that an unreadable source defines.
pub fn intended_name<'a>(
    name: &str,
    defined: impl IntoIterator<Item = &'a str>,
) -> Option<&'a str> {
    defined.into_iter().filter(|other| is_single_typo(name, other)).find(|other| {
        name.split('_').zip(other.split('_')).find(|(left, right)| left != right).is_some_and(
            |(left, right)| {
                let is_numbered = left.chars().chain(right.chars()).any(|c| c.is_ascii_digit());
                let is_plural =
                    left.strip_suffix('s') == Some(right) || right.strip_suffix('s') == Some(left);
                left.len().max(right.len()) >= MIN_MISSPELT_WORD_BYTES && !is_numbered && !is_plural
            },
        )
    })
}

#[cfg(test)]
mod tests {
    use super::intended_name;

    #[test]
    fn related_names_are_not_misspellings() {
        let defined = ["shop_port", "db_password", "node1_key", "admin_users"];
        assert_eq!(intended_name("shop_prot", defined), Some("shop_port"));
        for name in ["lb_password", "node2_key", "admin_user", "shop_token"] {
            assert_eq!(intended_name(name, defined), None, "{name}");
        }
    }
}
