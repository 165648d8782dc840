//! Classifies the module names in tasks: controller actions, and modules that accept free-form
//! text.

use crate::controller_actions::{ACTIONS, Trait, has_trait, traits};
use crate::library;
use modules::registry;

/// The short `ansible.builtin` names of actions that run wholly or partly on the controller.
pub(crate) const CONTROLLER_ACTIONS: &[&str] = &{
    let mut names = [""; ACTIONS.len()];
    let mut number = 0;
    while number < names.len() {
        names[number] = ACTIONS[number].name;
        number += 1;
    }
    names
};

/// The `key=value` words that are options in a command line. All other words belong to the command.
const COMMAND_OPTIONS: &[&str] = &[
    "creates",
    "removes",
    "chdir",
    "executable",
    "warn",
    "stdin",
    "stdin_add_newline",
    "strip_empty_ends",
];

/// An argument whose name contains one of these is secret, regardless of where its value comes
/// from.
pub const SECRET_NAME_PARTS: [&str; 5] = ["password", "passphrase", "secret", "token", "api_key"];

/// Returns true if the name of a module's argument, or the module's declaration, marks it as secret.
pub fn is_secret_argument(module: &str, name: &str) -> bool {
    SECRET_NAME_PARTS.iter().any(|part| name.contains(part))
        || modules::registry::traits(short_name(module)).secret_arguments.contains(&name)
}

/// Returns a module's name without its collection: `copy` for `ansible.builtin.copy`.
pub fn short_name(name: &str) -> &str {
    // This runs dozens of times per task and host, and names are too short to justify the setup
    // cost of `rsplit_once`.
    let Some(dot) = name.bytes().rposition(|byte| byte == b'.') else { return name };
    let short = &name[dot + 1..];
    // A module from another collection, or a user's action plugin, is distinct from the built-in
    // module of the same name.
    let collection = |name: &str| registry::find(name).map(|module| module.collection);
    let shares_builtin_name = match collection(short) {
        Some(builtin_collection) => collection(name) != Some(builtin_collection),
        None => CONTROLLER_ACTIONS.contains(&short) && controller_action(name).is_none(),
    };
    if shares_builtin_name || name.starts_with(library::ACTION_OVERRIDE_PREFIX) {
        name
    } else {
        short
    }
}

/// Returns the controller action with this name, which may be short or prefixed with
/// `ansible.builtin` or `ansible.legacy`.
pub(crate) fn controller_action(name: &str) -> Option<&'static str> {
    let short = name
        .strip_prefix("ansible.builtin.")
        .or_else(|| name.strip_prefix("ansible.legacy."))
        .unwrap_or(name);
    CONTROLLER_ACTIONS.iter().copied().find(|action| *action == short)
}

/// Returns true if a name is that of a built-in module or controller action.
pub fn is_builtin_module(name: &str) -> bool {
    controller_action(name).is_some() || registry::find(name).is_some()
}

/// Returns every name that [`is_builtin_module`] accepts, for messages.
pub(crate) fn builtin_module_names() -> impl Iterator<Item = &'static str> {
    let modules = registry::MODULES
        .iter()
        .flat_map(|module| std::iter::once(&module.name).chain(module.aliases));
    CONTROLLER_ACTIONS.iter().chain(modules).copied()
}

/// Returns true if a non-keyword key refers to a module: it is known or fully qualified.
pub(crate) fn is_module(name: &str) -> bool {
    is_builtin_module(name) || name.split('.').count() > 2
}

/// Returns true if this module's free-form text is a command line. Only `COMMAND_OPTIONS` are
/// extracted from it.
pub(crate) fn is_command(name: &str) -> bool {
    traits(short_name(name)).takes_command_line
}

/// Returns true if a word's key is an option of the modules that run commands.
pub(crate) fn is_command_option(key: &str) -> bool {
    COMMAND_OPTIONS.contains(&key)
}

/// Returns true if this module accepts free-form text other than `key=value` words.
pub fn accepts_free_form(name: &str) -> bool {
    is_command(name) || has_trait(short_name(name), Trait::TakesFreeText)
}
