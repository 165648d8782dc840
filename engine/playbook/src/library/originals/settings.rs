//! The settings `original_modules` and `builtin_modules`, which list modules and collections.

use super::upstream;
use contract::module::Module;
use language::diagnostic::Diagnostic;
use language::locks::{read, write};
use modules::registry::{self, MODULES};
use std::sync::RwLock;

/// The setting that lists a module. If both do, the later variant applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Preference {
    Original,
    BuiltIn,
}

static ENTRIES: RwLock<Vec<(String, Preference)>> = RwLock::new(Vec::new());

/// Sets both lists for the whole process.
pub fn configure(original_modules: &[String], builtin_modules: &[String]) {
    let mut entries = Vec::new();
    for (list, preference) in
        [(original_modules, Preference::Original), (builtin_modules, Preference::BuiltIn)]
    {
        let names = list.iter().flat_map(|item| item.split_whitespace());
        let names = names.map(|name| name.trim_matches(['"', '\'']).trim_end_matches(".*"));
        entries.extend(names.map(|name| (name.to_owned(), preference)));
    }
    *write(&ENTRIES) = entries;
}

/// Returns the setting for a module. Its own entry overrides its collection's.
pub(super) fn preference(module: &Module) -> Option<Preference> {
    let entries = read(&ENTRIES);
    [names_module, names_collection].into_iter().find_map(|names| {
        entries
            .iter()
            .filter(|(entry, _)| names(entry, module))
            .map(|(_, preference)| *preference)
            .max()
    })
}

fn names_module(entry: &str, module: &Module) -> bool {
    registry::find(entry)
        .is_some_and(|found| (found.collection, found.name) == (module.collection, module.name))
}

fn names_collection(entry: &str, module: &Module) -> bool {
    upstream::collections(module).any(|collection| collection == entry)
}

/// Returns a warning for each entry that selects nothing.
pub fn unknown_entry_warnings() -> Vec<Diagnostic> {
    let modules = || MODULES.iter().filter(|module| !upstream::versions(module).is_empty());
    let mut warnings = Vec::new();
    for (entry, preference) in read(&ENTRIES).iter() {
        if modules().any(|module| names_module(entry, module) || names_collection(entry, module)) {
            continue;
        }
        let setting = match preference {
            Preference::Original => "original_modules",
            Preference::BuiltIn => "builtin_modules",
        };
        let summary = format!(
            "`{entry}` in `{setting}` matches no built-in module that an original can replace"
        );
        let names = modules().flat_map(|module| [module.name, module.collection]);
        warnings.push(Diagnostic::input(summary).suggest_similar(entry, names));
    }
    warnings
}
