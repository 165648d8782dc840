//! `module_defaults`. Those of the module that does the work also hold for `package` and `service`, which stand for it.

use crate::apply::context::TaskContext;
use crate::error::Result;
use crate::playbook::library::plain_name;
use crate::playbook::library::routes::is_same;
use crate::playbook::{in_group_among, known_module, short_name};
use crate::template::{Binding, Scope};
use crate::vars::HostScope;
use indexmap::IndexMap;
use modules::value::{Map, Value};
use std::path::Path;

/// The shell of tasks unless a variable or the configuration names another.
const SHELL: &str = "/bin/sh";

/// Completes the arguments of `shell` with the shell, which a variable or the configuration may choose, and those of `package` and `service` with
/// the defaults of the module that does the work, which a variable may choose, too.
pub(crate) fn complete(ctx: &TaskContext<'_>, scope: &HostScope, module: &str, mut args: Map) -> Result<Map> {
    if module == "shell" && !args.contains_key("executable") {
        let shell = variable_value(ctx, scope, "ansible_shell_executable")?.filter(|shell| shell.as_str() != Some(SHELL));
        let shell = shell.or_else(|| ctx.run.more.shell.as_deref().map(Value::str));
        args.extend(shell.filter(|shell| shell.as_str() != Some(SHELL)).map(|shell| ("executable".into(), shell)));
    }
    let (variable, fact) = match module {
        "package" => (Some("ansible_package_use"), "ansible_pkg_mgr"),
        "service" => (None, "ansible_service_mgr"),
        _ => return Ok(args),
    };
    let own = args.get("use").filter(|v| !matches!(v, Value::Null) && v.as_str() != Some("auto")).cloned();
    let chosen = match (own, variable) {
        (Some(own), _) => Some(own),
        (None, Some(variable)) => variable_value(ctx, scope, variable)?,
        (None, None) => None,
    };
    if let Some(chosen) = &chosen {
        args.insert("use".into(), chosen.clone());
    }
    let Some(backing) = chosen.map_or_else(|| variable_value(ctx, scope, fact), |chosen| Ok(Some(chosen)))? else { return Ok(args) };
    let mut all = Map::default();
    for name in names(crate::playbook::short_name(&backing.to_string())) {
        all.extend(defaults(ctx, scope, name)?);
    }
    all.extend(args);
    Ok(all)
}

/// The names under which the defaults of a module may stand.
fn names(module: &str) -> Vec<&str> {
    match module {
        "systemd" | "systemd_service" => vec!["systemd", "systemd_service"],
        other => vec![other],
    }
}

/// Returns the rendered value of a variable, or `None` if it is not defined.
fn variable_value(ctx: &TaskContext<'_>, scope: &HostScope, name: &str) -> Result<Option<Value>> {
    match scope.lookup(name) {
        Some(Binding::Value(value)) => Ok(Some(value)),
        Some(Binding::Source(node)) => ctx.run.templates.value(&node, &scope.shared()).map(Some),
        _ => Ok(None),
    }
}

/// Returns true if `module_defaults` under this name are meant for a module.
fn are_meant(name: &str, called: &str, near: &Path) -> bool {
    let plain = plain_name(called);
    if plain != called {
        // A user's own stands for the short name, and `ansible.builtin` is what it does not replace.
        return name.strip_prefix("ansible.legacy.").unwrap_or(name) == plain;
    }
    let is_full = |name: &str| name.split('.').count() > 2;
    let are_apart = is_full(name) && is_full(called) && name != called && !known_module(name) && !known_module(called);
    short_name(name) == short_name(called) && !are_apart || is_same(name, called, near)
}

/// The `module_defaults` of a module. Those under its own name override those under the names of its groups, and inner ones outer ones; an
/// empty dictionary takes back what outer ones say.
pub(crate) fn defaults(ctx: &TaskContext<'_>, scope: &HostScope, called: &str) -> Result<Map> {
    let (mut of_groups, mut own) = (IndexMap::<&str, Map>::new(), Map::default());
    let collections = ctx.inherited.collections();
    let nodes = ctx.inherited.others.get("module_defaults").into_iter().flatten();
    let dictionaries = nodes.flat_map(|node| node.as_list().unwrap_or(std::slice::from_ref(node)));
    for (key, value) in dictionaries.flat_map(|dictionary| dictionary.as_map().unwrap_or_default()) {
        let Some(name) = key.as_str() else { continue };
        let defaults = match name.strip_prefix("group/") {
            Some(group) if in_group_among(plain_name(called), group, &ctx.task.path, &collections) => {
                of_groups.entry(group.strip_prefix("ansible.builtin.").unwrap_or(group)).or_default()
            }
            None if are_meant(name, called, &ctx.task.path) => &mut own,
            _ => continue,
        };
        let rendered = ctx.run.templates.value(value, &scope.shared())?;
        match rendered.as_map() {
            Some(map) if !map.is_empty() => defaults.extend(map.clone()),
            _ => defaults.clear(),
        }
    }
    Ok(of_groups.into_values().flatten().chain(own).collect())
}
