//! Module and plugin redirects: `plugin_routing` in a collection's `meta/runtime.yml`.

use super::runtime::{load_runtime, split_qualified_name};
use crate::source::Source;
use crate::yaml::{self, Node};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::OnceLock;

/// The `plugin_routing` keys that apply to the module name in a task.
pub const MODULE_ROUTING_KEYS: [&str; 2] = ["action", "modules"];

/// The result of resolving a name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Route {
    /// The final name, unchanged if there is no redirect.
    pub name: String,
    /// Deprecation warnings collected while following redirects.
    pub warnings: Vec<String>,
}

/// Follows the `plugin_routing` redirects of a fully qualified name, under the first of `keys` that
/// has it, and collects deprecation warnings. Collections are searched for relative to the files in
/// `search_from`.
///
/// # Errors
/// The name was removed (a tombstone), or a redirect is circular or not fully qualified.
pub fn follow(keys: &[&str], name: &str, search_from: &[PathBuf]) -> Result<Route, String> {
    let mut route = Route { name: name.to_owned(), warnings: Vec::new() };
    let mut visited = Vec::new();
    while let Some(entry) = routing_entry(keys, &route.name, search_from) {
        if let Some(notice) = entry.get("tombstone") {
            return Err(format!(
                "`{}` was removed{}",
                route.name,
                removal_notice(notice, "in version", "on")
            ));
        }
        if let Some(notice) = entry.get("deprecation") {
            route.warnings.push(format!(
                "`{}` is deprecated{}",
                route.name,
                removal_notice(
                    notice,
                    "and will be removed in version",
                    "and will be removed after"
                )
            ));
        }
        let Some(redirect) = entry.get("redirect").and_then(Node::as_str) else { break };
        if split_qualified_name(redirect).is_none() {
            return Err(format!(
                "`{}` redirects to `{redirect}`, which is not a fully qualified collection name",
                route.name
            ));
        }
        visited.push(std::mem::replace(&mut route.name, redirect.to_owned()));
        if visited.contains(&route.name) {
            return Err(format!(
                "`{name}` has a redirect loop: {} and back to {}",
                visited.join(", "),
                route.name
            ));
        }
    }
    Ok(route)
}

/// Returns true if the name's collection has a `plugin_routing` entry for it under one of `keys`.
pub fn is_routed(keys: &[&str], name: &str, search_from: &[PathBuf]) -> bool {
    routing_entry(keys, name, search_from).is_some()
}

/// Returns the fully qualified name of the action plugin that implements a module, if its
/// collection declares one.
pub fn action_plugin(module: &str, search_from: &[PathBuf]) -> Option<String> {
    Some(
        routing_entry(&["modules"], module, search_from)?
            .get("action_plugin")?
            .as_str()?
            .to_owned(),
    )
}

/// Returns the `plugin_routing` entry of a fully qualified name, under the first of `keys` that has
/// it.
fn routing_entry(keys: &[&str], name: &str, search_from: &[PathBuf]) -> Option<Node> {
    let (collection, short_name) = split_qualified_name(name)?;
    let runtime = load_runtime(collection, search_from)?;
    let routing = runtime.get("plugin_routing")?;
    keys.iter()
        .find_map(|key| routing.get(key)?.get(short_name))
        .filter(|entry| entry.as_map().is_some())
        .cloned()
}

/// Returns the fully qualified name of a module that moved from Ansible into a collection,
/// according to the installed ansible-core.
pub fn moved_module_name(short_name: &str) -> Option<&'static str> {
    static MOVED: OnceLock<BTreeMap<String, String>> = OnceLock::new();
    let load_redirects = || {
        let core = super::installed::ansible_core_dir(std::path::Path::new("site.yml"))?;
        let file = core.join("config/ansible_builtin_runtime.yml");
        let node = yaml::parse(&Source::read(&file).ok()?).ok()?.nodes.into_iter().next()?;
        let modules = node.get("plugin_routing")?.get("modules")?.as_map()?;
        let route = |(name, entry): &(Node, Node)| {
            Some((name.as_str()?.to_owned(), entry.get("redirect")?.as_str()?.to_owned()))
        };
        Some(modules.iter().filter_map(route).collect())
    };
    MOVED.get_or_init(|| load_redirects().unwrap_or_default()).get(short_name).map(String::as_str)
}

/// Formats the end of a deprecation or tombstone message: the removal version or date, prefixed
/// with `version_prefix` or `date_prefix`, then the `warning_text`.
fn removal_notice(notice: &Node, version_prefix: &str, date_prefix: &str) -> String {
    let text = |key: &str| {
        notice.get(key).filter(|node| !node.is_null()).map(|node| node.raw_value().to_string())
    };
    let deadline = text("removal_version")
        .map(|n| format!(" {version_prefix} {n}"))
        .or_else(|| text("removal_date").map(|day| format!(" {date_prefix} {day}")));
    deadline.unwrap_or_default()
        + &text("warning_text").map_or_else(String::new, |warning_text| format!(": {warning_text}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn follows_collection_redirects() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let directory = dir.path().join("collections/ansible_collections/its/own/meta");
        std::fs::create_dir_all(&directory).expect("made");
        let text = "plugin_routing:\n  action:\n    a: {redirect: its.own.b}\n  modules:\n    a: {redirect: its.own.x}\n\
            \x20   b: {redirect: ansible.builtin.copy, deprecation: {removal_version: 3.0.0, warning_text: use copy}}\n\
            \x20   old: {tombstone: {removal_date: '2025-01-02', warning_text: Use new.}}\n    one: {redirect: its.own.two}\n\
            \x20   two: {redirect: its.own.one}\n    short: {redirect: ping}\n  filter:\n    a: {redirect: its.own.f}\n";
        std::fs::write(directory.join("runtime.yml"), text).expect("written");
        let search_from = [dir.path().join("site.yml")];
        let go = |name| follow(&MODULE_ROUTING_KEYS, name, &search_from);
        let found = go("its.own.a").expect("leads on");
        assert_eq!(found.name, "ansible.builtin.copy");
        assert_eq!(
            found.warnings,
            ["`its.own.b` is deprecated and will be removed in version 3.0.0: use copy"]
        );
        assert_eq!(
            follow(&["filter"], "its.own.a", &search_from).expect("leads on").name,
            "its.own.f"
        );
        for same in ["its.own.none", "no.such.one", "copy"] {
            assert_eq!(go(same), Ok(Route { name: same.into(), warnings: Vec::new() }));
        }
        assert_eq!(
            go("its.own.old").expect_err("gone"),
            "`its.own.old` was removed on 2025-01-02: Use new."
        );
        assert_eq!(
            go("its.own.one").expect_err("a circle"),
            "`its.own.one` has a redirect loop: its.own.one, its.own.two and back to its.own.one"
        );
        assert!(go("its.own.short").expect_err("no full name").contains("`ping`"));
    }
}
