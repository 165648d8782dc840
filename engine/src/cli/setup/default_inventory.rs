//! Finds the inventory of a project that names none.

use language::files::trust::{check_discovered_file, is_world_writable};
use language::source::Source;
use language::yaml;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

/// Directories are left out, because one may hold several environments.
const NAMES: [&str; 8] = [
    "hosts.yaml",
    "hosts.yml",
    "hosts.ini",
    "hosts",
    "inventory.yaml",
    "inventory.yml",
    "inventory.ini",
    "inventory",
];

/// Returns the inventories with a usual name in the current directory. Scripts run only if they are named.
pub(super) fn find() -> Vec<&'static str> {
    // That file is ignored here, but may name another inventory.
    if Path::new("ansible.cfg").exists()
        && is_world_writable(Path::new("."))
        && std::env::var_os("ANSIBLE_CONFIG").is_none()
    {
        return Vec::new();
    }
    let is_inventory = |name: &&str| {
        let path = Path::new(name);
        let is_script = |text: &str| {
            text.starts_with("#!")
                && path.metadata().is_ok_and(|it| it.permissions().mode() & 0o111 != 0)
        };
        path.is_file()
            && check_discovered_file(path).is_ok()
            // An inventory with a mistake must be reported. Without an extension, `hosts` may be a copy of `/etc/hosts`.
            && formats::text::read(path).is_ok_and(|text| {
                !is_script(&text) && (name.contains('.') || looks_like_inventory(path, &text, true))
            })
    };
    NAMES.into_iter().filter(is_inventory).collect()
}

/// Returns true if a file has the form of an inventory. `is_named` is true if its path says so too.
pub(crate) fn looks_like_inventory(path: &Path, text: &str, is_named: bool) -> bool {
    if text.starts_with("#!") {
        return is_named && text.contains("--list");
    }
    let root =
        yaml::parse(&Source::new(path, text)).ok().and_then(|it| it.nodes.into_iter().next());
    if let Some((root, groups)) = root.as_ref().and_then(|root| Some((root, root.as_map()?))) {
        let keys = || {
            let entries = groups.iter().flat_map(|(_, group)| group.as_map().unwrap_or_default());
            entries.filter_map(|(key, _)| key.as_str())
        };
        return root.get("plugin").is_some_and(|plugin| plugin.as_str().is_some())
            || keys().any(|key| key != "vars")
                && keys().all(|key| matches!(key, "hosts" | "children" | "vars"));
    }
    let (mut has_groups, mut has_hosts, mut is_in_vars) = (false, false, false);
    for line in
        text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with(['#', ';']))
    {
        if line.starts_with('[') {
            (has_groups, is_in_vars) = (true, line.contains(":vars]"));
        } else if !is_in_vars {
            let mut words = line.split_whitespace();
            let is_name =
                |word: &str| word.chars().all(|c| c.is_alphanumeric() || "._-[]:@".contains(c));
            let is_variable = |word: &str| word.starts_with(['#', ';']) || word.find('=') > Some(0);
            if !words.next().is_some_and(is_name) || !words.next().is_none_or(is_variable) {
                return false;
            }
            has_hosts = true;
        }
    }
    has_hosts
        && (has_groups || is_named && path.extension().is_none_or(|extension| extension == "ini"))
}
