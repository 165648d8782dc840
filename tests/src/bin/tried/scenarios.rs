//! Finds the modules that the tables in `tests/differential/modules` test as a non-root user or
//! through a symlink.

use crate::{Module, strings};
use ::tests::Failure;
use regex::Regex;
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::LazyLock;

/// Tested as a non-root user, which must leave root's files unchanged.
pub(crate) const NON_ROOT_USER: &str = "as another user";
/// Tested with a symlink at a path argument or in one of its parent directories.
pub(crate) const THROUGH_SYMLINK: &str = "over a link";

/// Path arguments that the module does not manage: executables and TLS credentials.
const UNMANAGED_PATH_ARGUMENTS: [&str; 8] = [
    "ca_path",
    "ca_cert",
    "client_cert",
    "client_key",
    "executable",
    "composer_executable",
    "docker_cli",
    "binary_path",
];

/// Pairs of a module and a scenario in which it is tested.
pub(crate) type Scenarios = BTreeSet<(String, &'static str)>;

/// Returns the scenarios in which a module should be tested.
pub(crate) fn required_for(module: &Module) -> impl Iterator<Item = &'static str> {
    let has_path = module.arguments.iter().any(|argument| {
        argument.kind.contains("path") && !UNMANAGED_PATH_ARGUMENTS.contains(&&*argument.name)
    });
    [Some(NON_ROOT_USER), has_path.then_some(THROUGH_SYMLINK)].into_iter().flatten()
}

/// Records the scenarios in which a table tests modules. `name` is the default module for its
/// cases.
pub(crate) fn scan_table(
    name: &str,
    text: &str,
    tested_scenarios: &mut Scenarios,
) -> Result<(), Failure> {
    let table: Value = serde_yaml::from_str(text)?;
    let as_string = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let table_links = created_symlinks(&format!(
        "{}\n{}",
        as_string(&table["once"]),
        as_string(&table["before"])
    ));
    for case in table["cases"].as_array().into_iter().flatten() {
        let module = case["_module"].as_str().unwrap_or(name);
        let module = module.rsplit('.').next().unwrap_or_default().to_owned();
        let task = if case["_task"].is_object() { &case["_task"] } else { &table["task"] };
        if task["become_user"].as_str().is_some_and(|user| user != "root") {
            tested_scenarios.insert((module.clone(), NON_ROOT_USER));
        }
        let case_links = created_symlinks(&as_string(&case["_before"]));
        // A bare name may be relative to a directory given in another argument.
        let is_linked = |path: &str| {
            Path::new("/srv/m")
                .join(path)
                .ancestors()
                .filter_map(Path::to_str)
                .any(|at| table_links.contains(at) || case_links.contains(at))
        };
        let arguments =
            case.as_object().into_iter().flatten().filter(|(name, _)| !name.starts_with('_'));
        if arguments
            .flat_map(|(_, value)| strings(value).into_iter().chain([as_string(value)]))
            .any(|text| is_linked(&text))
        {
            tested_scenarios.insert((module, THROUGH_SYMLINK));
        }
    }
    Ok(())
}

/// Returns the symlinks that these shell commands create. Relative paths are resolved against
/// `/srv/m`.
fn created_symlinks(lines: &str) -> BTreeSet<String> {
    static SYMLINK: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r#"\bln -\w*s\w* [^\s;&|]+ ([^\s;&|"']+)"#).expect("a valid regex")
    });
    SYMLINK
        .captures_iter(lines)
        .map(|captures| Path::new("/srv/m").join(&captures[1]).display().to_string())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn how_tests_exercise_modules() {
        let text = "before: ln -s f l; ln -sfn d /ld\ncases:\n- {path: /srv/m/l}\n- {_module: a.b.copy, dest: /ld/x}\n- {_module: file, path: /srv/m/f}\n\
                    - {_module: find, paths: [/srv/m/own], _before: ln -s /ld own, _task: {become_user: carol}}\n- {_module: stat, _task: {become_user: root}}\n";
        let mut ways = Scenarios::new();
        scan_table("x.replace", text, &mut ways).unwrap();
        let reported: Vec<String> =
            ways.iter().map(|(module, scenario)| format!("{module} {scenario}")).collect();
        assert_eq!(
            reported,
            ["copy over a link", "find as another user", "find over a link", "replace over a link"]
        );
    }
}
