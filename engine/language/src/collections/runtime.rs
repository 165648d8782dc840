//! Resolves playbooks in collections, and the action groups in `meta/runtime.yml` that
//! `module_defaults` uses.

use super::installed;
use crate::source::Source;
use crate::yaml::{self, Node};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

/// Maximum nesting depth of `extend_group`.
const MAX_GROUP_DEPTH: usize = 5;
/// Short group names that predate collections: the `action_groups` in ansible-core's own runtime
/// file.
const LEGACY_GROUPS: [(&str, &str); 12] = [
    ("acme", "community.crypto.acme"),
    ("aws", "amazon.aws.aws"),
    ("aws", "community.aws.aws"),
    ("azure", "azure.azcollection.azure"),
    ("cpm", "wti.remote.cpm"),
    ("docker", "community.docker.docker"),
    ("gcp", "google.cloud.gcp"),
    ("k8s", "kubernetes.core.k8s"),
    ("k8s", "community.okd.k8s"),
    ("os", "openstack.cloud.os"),
    ("ovirt", "ovirt.ovirt.ovirt"),
    ("vmware", "community.vmware.vmware"),
];

/// Parsed runtime files by path; `None` if the file is missing or unreadable.
static RUNTIME_CACHE: Mutex<BTreeMap<PathBuf, Option<Arc<Node>>>> = Mutex::new(BTreeMap::new());

/// Resolves a playbook name, first as a path relative to `directory`, then as
/// `namespace.collection.name`.
pub fn playbook_file(name: &str, directory: &Path) -> PathBuf {
    let file = directory.join(name);
    if file.is_file() { file } else { collection_playbook(name, directory).unwrap_or(file) }
}

/// Returns the file of the playbook `namespace.collection.name`, if that collection has it.
fn collection_playbook(name: &str, directory: &Path) -> Option<PathBuf> {
    let (collection, rest) = split_qualified_name(name).filter(|_| !name.contains('/'))?;
    let relative_path = rest.replace('.', "/");
    let search_from = std::env::current_dir().unwrap_or_default().join(directory).join("site.yaml");
    let directories = installed::collection_directories(collection, &search_from)
        .into_iter()
        .map(|directory| directory.join("playbooks"));
    let files = directories.flat_map(|directory| {
        ["yml", "yaml"].map(|extension| directory.join(format!("{relative_path}.{extension}")))
    });
    files.into_iter().find(|file| file.is_file())
}

/// Returns the parsed `meta/runtime.yml` of the collection `namespace.name`, cached; `None` if it
/// is missing or unreadable.
pub(super) fn load_runtime(collection: &str, search_from: &[PathBuf]) -> Option<Arc<Node>> {
    let directory = installed::directory_in_collection(collection, search_from, Path::new(""))?;
    let path = directory.join("meta/runtime.yml");
    let mut cache = RUNTIME_CACHE.lock().unwrap_or_else(PoisonError::into_inner);
    let parse_file = |path: &PathBuf| {
        Some(Arc::new(yaml::parse(&Source::read(path).ok()?).ok()?.nodes.into_iter().next()?))
    };
    cache.entry(path).or_insert_with_key(parse_file).clone()
}

/// Splits a fully qualified name into `namespace.collection` and the rest; `None` if it has fewer
/// than two dots.
pub(super) fn split_qualified_name(name: &str) -> Option<(&str, &str)> {
    let (dot, _) = name.match_indices('.').nth(1)?;
    Some((&name[..dot], &name[dot + 1..]))
}

/// Returns true if `group/NAME` in `module_defaults` applies to a module. Unqualified group and
/// module names are looked up in `collections`. A module that is named after the group is assumed
/// to be in the group's collection.
pub fn in_action_group(
    module: &str,
    group: &str,
    search_from: &Path,
    collections: &[String],
) -> bool {
    let (module_collection, name) = split_qualified_name(module).unzip();
    in_action_group_with(module, group, search_from, collections, |collection, prefix| {
        module_collection.is_none_or(|candidate| candidate == collection)
            && is_named_after(name.unwrap_or(module), prefix)
    })
}

/// Like [`in_action_group`], but `is_native_member` decides whether the module is a built-in member
/// of a group, given the group's collection and short name.
pub fn in_action_group_with(
    module: &str,
    group: &str,
    search_from: &Path,
    collections: &[String],
    is_native_member: impl Fn(&str, &str) -> bool,
) -> bool {
    let unprefixed = group.strip_prefix("ansible.builtin.").unwrap_or(group);
    let mut groups: Vec<String> = LEGACY_GROUPS
        .iter()
        .filter(|(short_name, _)| *short_name == unprefixed)
        .map(|(_, qualified_name)| (*qualified_name).to_owned())
        .collect();
    if groups.is_empty() {
        groups = match split_qualified_name(group) {
            Some(_) => vec![group.to_owned()],
            None => collections.iter().map(|collection| format!("{collection}.{group}")).collect(),
        };
    }
    groups.iter().any(|group| {
        split_qualified_name(group)
            .is_some_and(|(collection, name)| is_native_member(collection, name))
            || group_contains(group, module, search_from, collections, MAX_GROUP_DEPTH)
    })
}

/// Returns true if a module's short name is `GROUP` or `GROUP_…`.
pub fn is_named_after(module: &str, group: &str) -> bool {
    module.strip_prefix(group).is_some_and(|rest| rest.is_empty() || rest.starts_with('_'))
}

/// Returns true if an action group in `meta/runtime.yml` lists the module, following `extend_group`
/// at most `max_depth` levels deep.
fn group_contains(
    group: &str,
    module: &str,
    search_from: &Path,
    collections: &[String],
    max_depth: usize,
) -> bool {
    let Some((collection, short_name)) = split_qualified_name(group).filter(|_| max_depth > 0)
    else {
        return false;
    };
    let Some(runtime) = load_runtime(collection, &[search_from.to_path_buf()]) else {
        return false;
    };
    let members = runtime
        .get("action_groups")
        .and_then(|groups| groups.get(short_name))
        .and_then(Node::as_list)
        .unwrap_or_default();
    let qualify = |name: &str| {
        if split_qualified_name(name).is_some() {
            name.to_owned()
        } else {
            format!("{collection}.{name}")
        }
    };
    let is_module = |name: &str| {
        let name = qualify(name);
        name == module
            || split_qualified_name(module).is_none()
                && collections
                    .iter()
                    .any(|searched_collection| name == format!("{searched_collection}.{module}"))
    };
    members.iter().any(|member| match member.as_str() {
        Some(name) => is_module(name),
        None => {
            let extended_groups =
                member.get("metadata").and_then(|metadata| metadata.get("extend_group"));
            let extended_groups = extended_groups
                .map(|node| node.as_list().map_or_else(|| vec![node.clone()], <[Node]>::to_vec))
                .unwrap_or_default();
            extended_groups.iter().filter_map(Node::as_str).any(|extended_group| {
                group_contains(
                    &qualify(extended_group),
                    module,
                    search_from,
                    collections,
                    max_depth - 1,
                )
            })
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_groups_and_playbooks() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let directory = dir.path().join("collections/ansible_collections/my/own");
        std::fs::create_dir_all(directory.join("meta")).expect("made");
        std::fs::create_dir_all(directory.join("playbooks")).expect("made");
        std::fs::write(directory.join("playbooks/all.yml"), "").expect("written");
        let search_from = dir.path().join("site.yml");
        std::fs::write(dir.path().join("a.b.yml"), "").expect("written");
        let found = |name| playbook_file(name, dir.path());
        assert_eq!(found("my.own.all"), directory.join("playbooks/all.yml"));
        assert_eq!(
            [found("my.own.none"), found("a.b.yml")],
            ["my.own.none", "a.b.yml"].map(|name| dir.path().join(name))
        );
        let text = "action_groups:\n  all:\n    - new\n    - a.b.c\n\
            \x20   - metadata: {extend_group: [more]}\n  more:\n    - other\n    - metadata: {extend_group: all}\n";
        std::fs::write(directory.join("meta/runtime.yml"), text).expect("written");
        for (module, group, held) in [
            ("my.own.new", "my.own.all", true),
            ("a.b.c", "my.own.all", true),
            ("my.own.other", "my.own.all", true),
            ("my.own.last", "my.own.all", false),
            ("my.own.new", "no.such.all", false),
            ("docker_container", "docker", true),
            ("community.docker.docker_image", "community.docker.docker", true),
            ("docker_container", "ansible.builtin.docker", true),
            ("file", "docker", false),
        ] {
            assert_eq!(
                in_action_group(module, group, &search_from, &[]),
                held,
                "{module} in {group}"
            );
        }
    }
}
