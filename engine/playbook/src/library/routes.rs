//! Follows collection redirects, which may route a module and an action of the same name to
//! different targets.

use super::super::actions::is_builtin_module;
use language::collections::redirects::{self, Route};
use language::plugins::{self, Kind, Plugin};
use std::path::{Path, PathBuf};

const ACTION: [&str; 1] = ["action"];
const MODULE: [&str; 1] = ["modules"];

/// The resolution of a fully qualified name in a task.
pub(crate) struct Resolution {
    /// The module to call, with any warnings from the collections.
    pub(crate) module: Route,
    /// The Python action plugin that the name is redirected to.
    action: Option<String>,
}

/// Resolves a fully qualified name through collection redirects. Tries action redirects first, then
/// module redirects.
///
/// # Errors
/// Returns a message if a redirect cannot be followed.
pub(crate) fn resolve_name(name: &str, search_from: &Path) -> Result<Resolution, String> {
    let search_from = [search_from.to_path_buf()];
    let action_route = redirects::follow(&ACTION, name, &search_from)?;
    if action_route.name != name && is_builtin_module(&action_route.name) {
        return Ok(Resolution { module: action_route, action: None });
    }
    if action_route.name != name && python_action(&action_route.name).is_some() {
        // The action calls the module by the task's original name, which may be redirected
        // elsewhere.
        return Ok(Resolution {
            module: Route { name: name.to_owned(), ..action_route.clone() },
            action: Some(action_route.name),
        });
    }
    Ok(Resolution { module: redirects::follow(&MODULE, name, &search_from)?, action: None })
}

/// Returns true if the `module_defaults` entry `name` applies to `module`: both resolve to the same
/// module or action after redirects.
pub fn resolves_to_same_module(name: &str, module: &str, search_from: &Path) -> bool {
    let resolve_target = |name: &str| {
        let is_external = name.split('.').count() > 2 && !is_builtin_module(name);
        let resolution = is_external.then(|| resolve_name(name, search_from).ok()).flatten();
        resolution.map_or_else(
            || name.to_owned(),
            |resolution| resolution.action.unwrap_or(resolution.module.name),
        )
    };
    let (left, right) = (resolve_target(name), resolve_target(module));
    left == right
        || is_builtin_module(&left)
            && is_builtin_module(&right)
            && super::super::short_name(&left) == super::super::short_name(&right)
}

/// Returns the Python action plugin that implements a fully qualified module name.
pub(super) fn find_action_plugin(name: &str) -> Option<Plugin> {
    let search_from: Vec<PathBuf> =
        plugins::base_dirs().iter().map(|base| base.join("site.yml")).collect();
    let declared_action = redirects::action_plugin(name, &search_from);
    python_action(
        &redirects::follow(&ACTION, declared_action.as_deref().unwrap_or(name), &search_from)
            .ok()?
            .name,
    )
}

/// Returns the Python action plugin of this name, if there is one.
fn python_action(name: &str) -> Option<Plugin> {
    plugins::find(Kind::Action, name, false).ok().flatten()
}
