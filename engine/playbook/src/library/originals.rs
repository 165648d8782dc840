//! Falls back to the Python original of a built-in module, if a task uses an argument or choice
//! that only the original has.

use super::find_among;
use crate::Task;
use crate::actions::{controller_action, short_name};
use language::collections::installed::ansible_core_dir;
use language::source::Source;
use language::yaml::{self, Node};
use modules::registry;
use protocol::arguments::{Argument, check_choices};
use protocol::value::{Map, Value};
use std::path::{Path, PathBuf};

/// The prefix of a module name that means the installed original. A fully qualified name follows.
pub(super) const PREFIX: &str = "original.";

/// Strips the `original.` prefix, which selects Ansible's Python module instead of the built-in
/// one.
pub fn without_prefix(name: &str) -> &str {
    strip_prefix(name).unwrap_or(name)
}

/// Returns the fully qualified name after the `original.` prefix, which selects Ansible's Python
/// module instead of the built-in one; `None` if there is no such prefix.
pub(super) fn strip_prefix(name: &str) -> Option<&str> {
    name.strip_prefix(PREFIX).filter(|rest| rest.matches('.').count() == 2)
}

/// Returns `original.FQCN`, which selects Ansible's Python module, if the built-in module would
/// reject some of the task's arguments and the installed Python module documents all of them.
pub(super) fn fallback_name(task: &Task) -> Option<String> {
    let action = &task.action;
    let module = registry::find(&action.module)?;
    let declared = (module.arguments)();
    let rejected: Vec<&(String, Node)> = action
        .args
        .iter()
        .filter(|(name, value)| is_rejected(module.name, declared, name, value))
        .collect();
    // These originals depend on an action plugin.
    let needs_action = registry::traits(module.name).runs_partly_on_controller
        || controller_action(short_name(&action.module)).is_some();
    if rejected.is_empty() || needs_action || action.free_form.is_some() {
        return None;
    }
    let short_module = action.module.rsplit('.').next()?;
    let name = format!("{}.{short_module}", module.collection);
    let documentation = documentation(&find(&name, &task.path)?)?;
    let options = documentation.get("options")?.as_map()?;
    let is_documented =
        rejected.iter().all(|(name, value)| documents_argument(options, name, value));
    is_documented.then(|| format!("{PREFIX}{name}"))
}

/// Finds the file of the installed Python module with this fully qualified name.
pub(super) fn find(name: &str, task_file: &Path) -> Option<PathBuf> {
    match name.strip_prefix("ansible.builtin.") {
        Some(short_module) => {
            Some(ansible_core_dir(task_file)?.join(format!("modules/{short_module}.py")))
                .filter(|file| file.is_file())
        }
        None => find_among(name, &[], task_file, &[]),
    }
}

/// Returns true if the built-in module certainly rejects this argument or its value.
fn is_rejected(module: &str, declared: &[Argument], name: &str, value: &Node) -> bool {
    let has_name = |argument: &&Argument| argument.name == name || argument.aliases.contains(&name);
    let template = value.as_str().filter(|text| text.contains("{{"));
    match declared.iter().find(has_name) {
        // The built-in module accepts any argument whose value is omitted.
        None => !name.contains("{{") && !template.is_some_and(|text| text.contains("omit")),
        Some(argument) if argument.choices.is_empty() || template.is_some() => false,
        Some(argument) => {
            let supplied: Map = [(Value::str(name), value.raw_value())].into_iter().collect();
            check_choices(module, &supplied, std::slice::from_ref(argument)).is_err()
        }
    }
}

/// Returns the parsed `DOCUMENTATION` of a Python module; `None` if the file has none, or has no
/// code because an action plugin implements the module.
fn documentation(path: &Path) -> Option<Node> {
    let file = Source::read(path).ok()?;
    let (_, assignment) = file.text().split_once("\nDOCUMENTATION")?;
    let start = assignment.find(['"', '\''])?;
    let quotes = assignment.get(start..start + 3)?;
    let (text, code) = assignment[start + 3..].split_once(quotes)?;
    if !file.text().contains("module_utils") || !code.contains("__main__") {
        return None;
    }
    yaml::parse(&Source::new(path, text)).ok()?.nodes.into_iter().next()
}

/// Returns true if the documented `options` have this argument and allow its value.
fn documents_argument(options: &[(Node, Node)], name: &str, value: &Node) -> bool {
    let is_template = value.as_str().is_some_and(|text| text.contains("{{"));
    options.iter().any(|(key, option)| {
        let aliases = option.get("aliases").and_then(Node::as_list).unwrap_or_default();
        let has_name = std::iter::once(key).chain(aliases).any(|key| key.as_str() == Some(name));
        let Some(choices) = option.get("choices") else { return has_name };
        // Choices are a list, or a dictionary with a description of each.
        let mapping_choices = choices.as_map().unwrap_or_default().iter().map(|(choice, _)| choice);
        let mut choices = choices.as_list().unwrap_or_default().iter().chain(mapping_choices);
        let supplied = value.raw_value().to_string();
        has_name
            && (is_template
                || value.as_list().is_some()
                || choices.any(|choice| choice.raw_value().to_string() == supplied))
    })
}
