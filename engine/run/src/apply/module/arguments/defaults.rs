//! `module_defaults`. `package` and `service` also receive the defaults of the backend module that
//! they delegate to.

use crate::apply::context::TaskContext;
use crate::vars::HostScope;
use indexmap::IndexMap;
use language::diagnostic::Result;
use language::template::{Binding, Scope};
use playbook::in_group_among;
use playbook::library::originals::unmarked_name;
use playbook::library::plain_name;
use playbook::library::routes::is_same;
use playbook::{known_module, short_name};
use protocol::value::{Map, Value};
use std::path::Path;

/// The shell for tasks, unless a variable or the configuration overrides it.
const DEFAULT_SHELL: &str = "/bin/sh";

/// Completes a module's arguments. For `shell`, adds the shell selected by a variable or the
/// configuration. For `package` and `service`, adds the defaults of the backend module, which a
/// variable may also select.
pub(crate) fn complete_arguments(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &str,
    mut args: Map,
) -> Result<Map> {
    if module == "shell" && !args.contains_key("executable") {
        let shell = variable_value(ctx, scope, "ansible_shell_executable")?
            .filter(|shell| shell.as_str() != Some(DEFAULT_SHELL));
        let shell = shell.or_else(|| ctx.run.more.shell.as_deref().map(Value::str));
        args.extend(
            shell
                .filter(|shell| shell.as_str() != Some(DEFAULT_SHELL))
                .map(|shell| ("executable".into(), shell)),
        );
    }
    let (variable, fact) = match module {
        "package" => (Some("ansible_package_use"), "ansible_pkg_mgr"),
        "service" => (None, "ansible_service_mgr"),
        _ => return Ok(args),
    };
    let own = args
        .get("use")
        .filter(|v| !matches!(v, Value::Null) && v.as_str() != Some("auto"))
        .cloned();
    let chosen = match (own, variable) {
        (Some(own), _) => Some(own),
        (None, Some(variable)) => variable_value(ctx, scope, variable)?,
        (None, None) => None,
    };
    if let Some(chosen) = &chosen {
        args.insert("use".into(), chosen.clone());
    }
    let Some(backing) =
        chosen.map_or_else(|| variable_value(ctx, scope, fact), |chosen| Ok(Some(chosen)))?
    else {
        return Ok(args);
    };
    let mut all = Map::default();
    for name in defaults_keys(playbook::short_name(&backing.to_string())) {
        all.extend(defaults(ctx, scope, name)?);
    }
    all.extend(args);
    Ok(all)
}

/// Returns the names under which a module's defaults may be listed.
fn defaults_keys(module: &str) -> Vec<&str> {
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

/// Returns true if the `module_defaults` entry `name` applies to the module `called`.
fn defaults_apply_to(name: &str, called: &str, near: &Path) -> bool {
    let plain = plain_name(called);
    if plain != called {
        // A user's own module overrides the short name, but not the `ansible.builtin` name.
        return name.strip_prefix("ansible.legacy.").unwrap_or(name) == plain;
    }
    let is_full = |name: &str| name.split('.').count() > 2;
    let are_different_modules = is_full(name)
        && is_full(called)
        && name != called
        && !known_module(name)
        && !known_module(called);
    short_name(name) == short_name(called) && !are_different_modules || is_same(name, called, near)
}

/// Returns a module's `module_defaults`. Entries under its own name override those under its
/// groups, and inner entries override outer ones. An empty dictionary clears the outer entries.
pub(crate) fn defaults(ctx: &TaskContext<'_>, scope: &HostScope, called: &str) -> Result<Map> {
    let called = unmarked_name(called);
    let (mut of_groups, mut own) = (IndexMap::<&str, Map>::new(), Map::default());
    let collections = ctx.inherited.collections();
    let nodes = ctx.inherited.others.get("module_defaults").into_iter().flatten();
    let dictionaries = nodes.flat_map(|node| node.as_list().unwrap_or(std::slice::from_ref(node)));
    for (key, value) in dictionaries.flat_map(|dictionary| dictionary.as_map().unwrap_or_default())
    {
        let Some(name) = key.as_str() else { continue };
        let defaults = match name.strip_prefix("group/") {
            Some(group)
                if in_group_among(plain_name(called), group, &ctx.task.path, &collections) =>
            {
                of_groups
                    .entry(group.strip_prefix("ansible.builtin.").unwrap_or(group))
                    .or_default()
            }
            None if defaults_apply_to(name, called, &ctx.task.path) => &mut own,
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
