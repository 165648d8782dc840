//! Distinguishes the packages that a task requests from those installed as dependencies.

use protocol::change::{Action, Change, ResourcePattern};
use protocol::kind::Kind;
use protocol::value::{Map, Value};

/// Arguments that hold package names.
const ARGUMENTS: [&str; 4] = ["name", "pkg", "package", "deb"];

/// Returns the package names in a task's arguments.
pub(crate) fn requested_names(args: &Map) -> Vec<String> {
    let split_names = |value: &Value| -> Vec<String> {
        let parts = value.as_list().map_or_else(
            || vec![value.to_string()],
            |list| list.iter().map(Value::to_string).collect(),
        );
        parts
            .iter()
            .flat_map(|part| part.split(','))
            .map(|word| word.trim().rsplit('/').next().unwrap_or_default().to_owned())
            .collect()
    };
    ARGUMENTS.iter().filter_map(|name| args.get(*name)).flat_map(split_names).collect()
}

/// Sets `needed` on newly installed packages that `names` does not list, as they are dependencies.
/// If it lists none of them, the task may have named a virtual package, and none is marked.
pub(crate) fn mark_dependencies(changes: &mut [Change], names: &[String]) {
    let is_requested =
        |change: &Change| names.iter().any(|name| refers_to_package(name, &change.name));
    let is_package = |change: &Change| {
        change.resource_kind() == Kind::Package && change.action == Action::Create
    };
    if changes.iter().any(|change| is_package(change) && is_requested(change)) {
        changes
            .iter_mut()
            .filter(|change| is_package(change))
            .for_each(|change| change.needed = !is_requested(change));
    }
}

/// Returns true if `name` refers to `package`, possibly with a version or architecture, or as a
/// package file name.
fn refers_to_package(name: &str, package: &str) -> bool {
    let package = package.split(':').next().unwrap_or(package);
    let is_version = |rest: &str| {
        rest.strip_prefix('-').is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()))
    };
    let is_valid_suffix = |rest: &str| {
        rest.is_empty() || rest.starts_with([':', '=', '<', '>', ' ', '_', '.']) || is_version(rest)
    };
    // apt also accepts patterns.
    let is_pattern = name.contains('*')
        && ResourcePattern { kind: String::new(), name: name.to_owned() }.matches_name(package);
    is_pattern || name.strip_prefix(package).is_some_and(is_valid_suffix)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requested_package_names_are_extracted() {
        for (args, expected) in [
            (
                Value::map([(
                    "name",
                    Value::list([Value::str("nginx-light=1.2"), Value::str("curl")]),
                )]),
                "curl nginx-light",
            ),
            (Value::map([("pkg", Value::str("curl, nginx"))]), "curl nginx"),
            (Value::map([("deb", Value::str("/tmp/nginx-light_1.2_amd64.deb"))]), "nginx-light"),
            (Value::map([("name", Value::str("nginx*"))]), "nginx nginx-light"),
            (Value::map([("name", Value::str("httpd"))]), "curl libcurl nginx nginx-light"),
        ] {
            let mut changes: Vec<Change> = ["curl", "libcurl:amd64", "nginx", "nginx-light"]
                .map(|name| Change::new(Action::Create, Kind::Package, name))
                .into();
            mark_dependencies(
                &mut changes,
                &requested_names(args.as_map().unwrap_or(&Map::default())),
            );
            let asked: Vec<&str> = changes
                .iter()
                .filter(|change| !change.needed)
                .map(|change| change.name.split(':').next().unwrap_or_default())
                .collect();
            assert_eq!(asked.join(" "), expected, "{args}");
        }
    }
}
