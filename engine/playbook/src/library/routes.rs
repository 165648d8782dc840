//! Follows collection redirects, which may route a module and an action of the same name to
//! different targets.

use super::super::actions::known_module;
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
pub(crate) fn resolve_name(name: &str, near: &Path) -> Result<Resolution, String> {
    let near = [near.to_path_buf()];
    let sent = redirects::follow(&ACTION, name, &near)?;
    if sent.name != name && known_module(&sent.name) {
        return Ok(Resolution { module: sent, action: None });
    }
    if sent.name != name && python_action(&sent.name).is_some() {
        // The action calls the module by the task's original name, which may be redirected
        // elsewhere.
        return Ok(Resolution {
            module: Route { name: name.to_owned(), ..sent.clone() },
            action: Some(sent.name),
        });
    }
    Ok(Resolution { module: redirects::follow(&MODULE, name, &near)?, action: None })
}

/// Returns true if the `module_defaults` entry `name` applies to `module`: both resolve to the same
/// module or action after redirects.
pub fn is_same(name: &str, module: &str, near: &Path) -> bool {
    let end = |name: &str| {
        let full = name.split('.').count() > 2 && !known_module(name);
        let meaning = full.then(|| resolve_name(name, near).ok()).flatten();
        meaning.map_or_else(
            || name.to_owned(),
            |meaning| meaning.action.unwrap_or(meaning.module.name),
        )
    };
    let (one, other) = (end(name), end(module));
    one == other
        || known_module(&one)
            && known_module(&other)
            && super::super::short_name(&one) == super::super::short_name(&other)
}

/// Returns the Python action plugin that implements a fully qualified module name.
pub(super) fn action(name: &str) -> Option<Plugin> {
    let near: Vec<PathBuf> = plugins::bases().iter().map(|base| base.join("site.yml")).collect();
    let chosen = redirects::action_plugin(name, &near);
    python_action(&redirects::follow(&ACTION, chosen.as_deref().unwrap_or(name), &near).ok()?.name)
}

/// Returns the Python action plugin of this name, if there is one.
fn python_action(name: &str) -> Option<Plugin> {
    plugins::find(Kind::Action, name, false).ok().flatten()
}
