//! Names in tasks: the actions that the controller carries out itself, and which modules take free text.

use crate::playbook::controller_actions::{ACTIONS, Trait, has};
use crate::playbook::library;
use modules::registry;

/// Actions without a module on the host, or with a part of their work on the controller. Short names of `ansible.builtin`.
pub const CONTROLLER_ACTIONS: &[&str] = &{
    let mut names = [""; ACTIONS.len()];
    let mut number = 0;
    while number < names.len() {
        names[number] = ACTIONS[number].name;
        number += 1;
    }
    names
};

/// Modules whose text is a command line: only these options of theirs are taken out of it.
const COMMANDS: &[&str] = &["command", "shell", "raw", "script", "expect"];

/// What `key=value` words of a command line mean; every other word belongs to the command.
const COMMAND_OPTIONS: &[&str] = &["creates", "removes", "chdir", "executable", "warn", "stdin", "stdin_add_newline", "strip_empty_ends"];

/// A module's name without its collection: `copy` of `ansible.builtin.copy`.
pub fn short_name(name: &str) -> &str {
    // This runs dozens of times for each task and host, and names are too short for the set-up of `rsplit_once` to pay.
    let Some(dot) = name.bytes().rposition(|byte| byte == b'.') else { return name };
    let short = &name[dot + 1..];
    // A module of somebody else's collection is another one than this program's of the same name, and so is an action of a user's.
    let collection = |name: &str| registry::find(name).map(|module| module.collection);
    let own = collection(short);
    let other = own.is_some() && own != collection(name) || name.starts_with(library::REPLACED_BY_ACTION);
    if other { name } else { short }
}

/// The action that the controller carries out under this name, short or of `ansible.builtin` or `ansible.legacy`.
pub fn controller_action(name: &str) -> Option<&'static str> {
    let short = name.strip_prefix("ansible.builtin.").or_else(|| name.strip_prefix("ansible.legacy.")).unwrap_or(name);
    CONTROLLER_ACTIONS.iter().copied().find(|action| *action == short)
}

/// Returns true if a name is that of a built-in module or controller action.
pub fn known_module(name: &str) -> bool {
    controller_action(name).is_some() || registry::find(name).is_some()
}

/// Every name that [`known_module`] knows, for messages.
pub(in crate::playbook) fn known_names() -> impl Iterator<Item = &'static str> {
    let modules = registry::MODULES.iter().flat_map(|module| std::iter::once(&module.name).chain(module.aliases));
    CONTROLLER_ACTIONS.iter().chain(modules).copied()
}

/// Returns true if a key that is no keyword is meant as a module: known, or written with its collection.
pub(in crate::playbook) fn is_module(name: &str) -> bool {
    known_module(name) || name.split('.').count() > 2
}

/// Returns true if the text of this module is a command line.
pub(in crate::playbook) fn is_command(name: &str) -> bool {
    COMMANDS.contains(&short_name(name))
}

/// Returns true if a word's key is an option of the modules that run commands.
pub(in crate::playbook) fn is_command_option(key: &str) -> bool {
    COMMAND_OPTIONS.contains(&key)
}

/// Returns true if this module takes text that is no `key=value` word.
pub(crate) fn takes_text(name: &str) -> bool {
    is_command(name) || has(short_name(name), Trait::TakesFreeText)
}
