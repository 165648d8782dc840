//! Finds external modules: in `library` directories, in collections, and in an installed
//! ansible-core.

mod module_file;
pub mod originals;
pub mod routes;
pub mod search;
pub(crate) mod short_names;

use super::Task;
use super::actions::{controller_action, is_builtin_module};
use galaxy::requirements::{self, Kind};
pub use language::collections::installed::{
    AnsibleInstallation, all_collection_roots, ansible_installation, collection_directories,
};
use language::collections::installed::{ansible_core_dir, home_dir};
use language::collections::redirects;
use language::plugins::{self, Plugin};
use language::yaml::{Data, Node};
use module_file::find_module_file;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

/// The number of ancestor directories of a task file that are searched for `library`. A role's
/// tasks are four levels below the playbook.
const MAX_ANCESTOR_DIRS: usize = 6;

/// Finds the file of an external module. The directories in `priority_dirs` are searched before
/// those derived from the task file `task_file`.
pub fn find(name: &str, priority_dirs: &[PathBuf], task_file: &Path) -> Option<PathBuf> {
    find_among(name, priority_dirs, task_file, &global_collections())
}

/// Finds the file of an external module as `find` does, also searching `collections` for a short
/// name.
pub fn find_among(
    name: &str,
    priority_dirs: &[PathBuf],
    task_file: &Path,
    collections: &[String],
) -> Option<PathBuf> {
    let is_name_char = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '.' | '-');
    if name.is_empty() || name.starts_with('.') || !name.chars().all(is_name_char) {
        return None;
    }
    if let Some(short_name) = name.strip_prefix(LIBRARY_OVERRIDE_PREFIX) {
        return loaded_module_dirs()
            .iter()
            .find_map(|directory| find_module_file(directory, short_name));
    }
    if let Some(original) = originals::strip_prefix(name) {
        return originals::find(original, task_file);
    }
    let builtin =
        name.strip_prefix("ansible.builtin.").or_else(|| name.strip_prefix("ansible.legacy."));
    if builtin.is_none() && name.split('.').count() > 2 {
        return find_via_collection_redirects(name, task_file).or_else(|| {
            let bundled_file =
                ansible_installation()?.package.parent()?.join("ansible_collections/site.yml");
            find_in_collection(
                &redirects::follow(
                    &redirects::MODULE_ROUTING_KEYS,
                    name,
                    std::slice::from_ref(&bundled_file),
                )
                .ok()?
                .name,
                &bundled_file,
            )
        });
    }
    let name = builtin.unwrap_or(name);
    let find_in_searched_collections = || {
        collections.iter().find_map(|collection| {
            find_via_collection_redirects(&format!("{collection}.{name}"), task_file)
        })
    };
    module_dirs(priority_dirs, task_file)
        .iter()
        .find_map(|directory| find_module_file(directory, name))
        .or_else(find_in_searched_collections)
        .or_else(|| {
            let installed = ansible_core_dir(task_file)?.join("modules").join(format!("{name}.py"));
            if installed.is_file() {
                Some(installed)
            } else {
                find_among(
                    redirects::moved_module_name(name)?,
                    priority_dirs,
                    task_file,
                    collections,
                )
            }
        })
}

/// Returns installation instructions for the collection of a module or role
/// (`namespace.collection.name`), if that collection is missing.
pub(super) fn collection_install_hint(name: &str, search_from: &Path) -> Option<String> {
    let (end, _) = name.match_indices('.').nth(1)?;
    let collection = &name[..end];
    let is_installed =
        collection.starts_with("ansible.builtin") || collection.starts_with("ansible.legacy") || {
            collection_directories(collection, search_from)
                .iter()
                .any(|directory| directory.is_dir())
        };
    if is_installed {
        None
    } else {
        requirements::install_hint(Kind::Collection, collection, search_from)
    }
}

/// The name prefix for a built-in module that is overridden by a file in `library`.
const LIBRARY_OVERRIDE_PREFIX: &str = "library.";
/// The name prefix for a built-in module that is overridden by a Python action plugin.
pub(super) const ACTION_OVERRIDE_PREFIX: &str = "action.";
/// Actions that determine a play's tasks and cannot be overridden.
const NON_OVERRIDABLE_ACTIONS: [&str; 7] =
    ["import_role", "import_tasks", "include", "include_role", "include_tasks", "meta", "set_fact"];

/// Cached file names in the module directories, keyed by the number of playbooks and roles loaded.
static MODULE_FILE_NAMES: Mutex<BTreeMap<usize, Arc<BTreeSet<String>>>> =
    Mutex::new(BTreeMap::new());

/// Returns the task with its module name resolved: to a user's module that overrides a built-in one, or
/// to where a collection redirects it. Short names are searched in these collections.
pub fn resolve_task_among(task: &Arc<Task>, collections: &[String]) -> Arc<Task> {
    let module = &task.action.module;
    let find_redirect = || {
        let qualified_name = find_redirected_name(module, &task.path, collections)
            .filter(|_| !is_builtin_module(module) && find(module, &[], &task.path).is_none())?;
        Some(routes::resolve_name(&qualified_name, &task.path).ok()?.module.name)
    };
    let resolved = override_name(module, collections)
        .or_else(|| short_names::module_name(module, &task.path, collections))
        .or_else(find_redirect);
    let Some(module) = resolved else {
        return task.clone();
    };
    let mut resolved_task = Task::clone(task);
    resolved_task.name.get_or_insert_with(|| {
        Node::new(task.action.place.clone(), Data::Str(task.action.module.as_str().into()))
    });
    resolved_task.action.module = module;
    Arc::new(resolved_task)
}

/// Returns `action.NAME` or `library.NAME` if a user's action plugin or module overrides the
/// built-in module `name`.
fn override_name(name: &str, collections: &[String]) -> Option<String> {
    let short_name = name.strip_prefix("ansible.legacy.").unwrap_or(name);
    if !short_name.contains('.')
        && !NON_OVERRIDABLE_ACTIONS.contains(&short_name)
        && is_builtin_module(name)
        && find_action_plugin_among(short_name, collections).is_some()
    {
        return Some(format!("{ACTION_OVERRIDE_PREFIX}{short_name}"));
    }
    if short_name.contains('.')
        || modules::registry::traits(short_name).runs_partly_on_controller
        || controller_action(name).is_some()
        || !is_builtin_module(name)
    {
        return None;
    }
    let key = plugins::base_dirs().len();
    let cached =
        MODULE_FILE_NAMES.lock().unwrap_or_else(PoisonError::into_inner).get(&key).cloned();
    let names = cached.unwrap_or_else(|| {
        let files = loaded_module_dirs()
            .into_iter()
            .flat_map(|directory| std::fs::read_dir(directory).into_iter().flatten().flatten());
        let stems =
            files.filter_map(|file| Some(file.path().file_stem()?.to_string_lossy().into_owned()));
        let names = Arc::new(stems.collect::<BTreeSet<_>>());
        MODULE_FILE_NAMES.lock().unwrap_or_else(PoisonError::into_inner).insert(key, names.clone());
        names
    });
    (names.contains(short_name)
        && loaded_module_dirs()
            .iter()
            .any(|directory| find_module_file(directory, short_name).is_some()))
    .then(|| format!("{LIBRARY_OVERRIDE_PREFIX}{short_name}"))
}

/// Returns a module's name without the prefix that marks an override or a fallback.
pub fn unprefixed_name(name: &str) -> &str {
    name.strip_prefix(LIBRARY_OVERRIDE_PREFIX)
        .or_else(|| name.strip_prefix(ACTION_OVERRIDE_PREFIX))
        .unwrap_or_else(|| originals::without_prefix(name))
}

/// Collections that every play in the process searches.
static GLOBAL_COLLECTIONS: Mutex<Vec<String>> = Mutex::new(Vec::new());

/// Returns the collections that every play in the process searches.
fn global_collections() -> Vec<String> {
    GLOBAL_COLLECTIONS.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

/// Adds a collection to those that every play in the process searches.
fn add_global_collection(name: String) {
    let mut global_names = GLOBAL_COLLECTIONS.lock().unwrap_or_else(PoisonError::into_inner);
    if !global_names.contains(&name) {
        global_names.push(name);
    }
}

/// Makes every play search the collection that contains a playbook, if any, so that the playbook
/// and its roles can call that collection's modules by short name.
pub fn add_enclosing_collection(playbook: &Path) {
    if let Some((namespace, name)) =
        std::path::absolute(playbook).ok().and_then(|path| collection_of(&path))
    {
        add_global_collection(format!("{namespace}.{name}"));
    }
}

/// Returns the namespace and name of the collection that contains a file.
pub fn collection_of(file: &Path) -> Option<(String, String)> {
    let parts: Vec<_> = file.components().map(|part| part.as_os_str()).collect();
    let index = parts.iter().rposition(|part| *part == "ansible_collections")?;
    let part = |number: usize| parts.get(number).map(|part| part.to_string_lossy().into_owned());
    // The file name itself cannot be the namespace or the collection name.
    (parts.len() > index + 3).then(|| part(index + 1).zip(part(index + 2))).flatten()
}

/// Returns the collections that short names of modules, actions and groups are looked up in, in
/// order: those of the nearest `collections` keyword, then those that every play searches.
/// `ansible.builtin` is listed only if it takes precedence over another collection.
pub fn searched_collections(keyword: Option<&Node>) -> Vec<String> {
    let mut names = valid_collection_names(keyword);
    names.extend(global_collections());
    while names.last().is_some_and(|last| last == "ansible.builtin") {
        names.pop();
    }
    names
}

/// Returns the valid names in a `collections` keyword. Of the `ansible` namespace, only
/// `ansible.builtin` is kept.
fn valid_collection_names(keyword: Option<&Node>) -> Vec<String> {
    let single_name = keyword.filter(|node| node.as_str().is_some());
    let names = keyword
        .and_then(Node::as_list)
        .unwrap_or_default()
        .iter()
        .chain(single_name)
        .filter_map(Node::as_str);
    names
        .filter(|name| name.split('.').count() == 2)
        .filter(|name| *name == "ansible.builtin" || !name.starts_with("ansible."))
        .map(str::to_owned)
        .collect()
}

/// Process-wide module directories added by options and configuration.
static EXTRA_MODULE_DIRS: Mutex<Vec<PathBuf>> = Mutex::new(Vec::new());

/// Adds directories to the process-wide module search path.
pub fn add_module_dirs(directories: impl IntoIterator<Item = PathBuf>) {
    EXTRA_MODULE_DIRS.lock().unwrap_or_else(PoisonError::into_inner).extend(directories);
}

/// Returns the module directories visible from a task file, nearest first.
fn module_dirs(priority_dirs: &[PathBuf], task_file: &Path) -> Vec<PathBuf> {
    let task_file = std::path::absolute(task_file).unwrap_or_else(|_| task_file.to_path_buf());
    let mut directories = priority_dirs.to_vec();
    for ancestor in task_file.ancestors().skip(1).take(MAX_ANCESTOR_DIRS) {
        directories.push(ancestor.join("library"));
        // A collection's roles call its modules by short name.
        if ancestor.join("roles").is_dir() {
            directories.push(ancestor.join("plugins/modules"));
        }
        // The modules of a role that the play uses are available to the play.
        let roles = std::fs::read_dir(ancestor.join("roles")).into_iter().flatten().flatten();
        directories.extend(roles.map(|role| role.path().join("library")));
    }
    directories.extend(loaded_module_dirs());
    directories
}

/// Returns the module directories of the loaded playbooks and roles in load order, followed by the
/// configured ones.
fn loaded_module_dirs() -> Vec<PathBuf> {
    let mut directories: Vec<PathBuf> =
        plugins::base_dirs().into_iter().map(|base| base.join("library")).collect();
    directories
        .extend(EXTRA_MODULE_DIRS.lock().unwrap_or_else(PoisonError::into_inner).iter().cloned());
    directories.extend(home_dir().map(|home| home.join(".ansible/plugins/modules")));
    directories.push("/usr/share/ansible/plugins/modules".into());
    directories
}

/// Finds the file of a module by its fully qualified name, following the redirects of collections.
fn find_via_collection_redirects(name: &str, task_file: &Path) -> Option<PathBuf> {
    let search_from = [task_file.to_path_buf()];
    [&["modules"][..], &redirects::MODULE_ROUTING_KEYS].iter().find_map(|keys| {
        find_in_collection(&redirects::follow(keys, name, &search_from).ok()?.name, task_file)
    })
}

/// Finds the file of a module by its fully qualified name in its collection's `plugins/modules`,
/// without following redirects.
fn find_in_collection(name: &str, task_file: &Path) -> Option<PathBuf> {
    let mut parts: Vec<&str> = name.split('.').collect();
    let module = parts.pop()?;
    let relative_path: PathBuf = ["plugins", "modules"].iter().chain(&parts[2..]).collect();
    let collection = parts[..2].join(".");
    let find = |directory: PathBuf| find_module_file(&directory.join(&relative_path), module);
    let found = collection_directories(&collection, task_file).into_iter().find_map(find);
    found.or_else(|| find(short_names::bundled_collection_dir(&collection)?))
}

/// Finds the Python action plugin for a task's module name as `find_action_plugin` does, also
/// searching `collections` for a short name.
pub fn find_action_plugin_among(name: &str, collections: &[String]) -> Option<Plugin> {
    if originals::strip_prefix(name).is_some() {
        return None;
    }
    let name = name.strip_prefix(ACTION_OVERRIDE_PREFIX).unwrap_or(name);
    // An installed Ansible never overrides a built-in action.
    let is_built_in = is_builtin_module(name);
    let is_qualified = |name: &str| name.split('.').count() > 2;
    let find = |name: &str| match !is_built_in && is_qualified(name) {
        true => routes::find_action_plugin(name),
        false => plugins::find(plugins::Kind::Action, name, is_built_in).ok().flatten(),
    };
    let find_in_searched_collections =
        || collections.iter().find_map(|collection| find(&format!("{collection}.{name}")));
    // The table of moved modules is slow to load, and has only short names.
    let find_moved = || {
        if is_built_in || is_qualified(name) {
            None
        } else {
            find(redirects::moved_module_name(name)?)
        }
    };
    find(name).or_else(find_in_searched_collections).or_else(find_moved)
}

/// Returns true if `name` resolves to a Python action plugin that declares `supports_raw_params`.
pub fn supports_raw_params(name: &str, collections: &[String]) -> bool {
    let declares_raw_params = |text: String| {
        text.lines().any(|line| line.trim().replace(' ', "") == "supports_raw_params=True")
    };
    find_action_plugin_among(name, collections)
        .is_some_and(|plugin| std::fs::read_to_string(plugin.path).is_ok_and(declares_raw_params))
}

/// Returns true if an external module, an action plugin or a redirect exists for this name, also
/// searching `collections` for a short name.
pub fn module_exists_among(name: &str, task_file: &Path, collections: &[String]) -> bool {
    find_among(name, &[], task_file, collections).is_some()
        || find_action_plugin_among(name, collections).is_some()
        || redirects::is_routed(&redirects::MODULE_ROUTING_KEYS, name, &[task_file.to_path_buf()])
        || find_redirected_name(name, task_file, collections).is_some()
}

/// Returns `collection.name` for the first of these collections that has a redirect for the short
/// module name.
fn find_redirected_name(name: &str, task_file: &Path, collections: &[String]) -> Option<String> {
    let qualified_names = collections
        .iter()
        .filter(|_| !name.contains('.'))
        .map(|collection| format!("{collection}.{name}"));
    qualified_names.into_iter().find(|qualified_name| {
        redirects::is_routed(
            &redirects::MODULE_ROUTING_KEYS,
            qualified_name,
            &[task_file.to_path_buf()],
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_attributed_to_their_collection() {
        for (path, expected) in [
            ("/x/ansible_collections/acme/tools/playbooks/site.yml", Some("acme.tools")),
            ("/x/ansible_collections/acme/tools/site.yml", Some("acme.tools")),
            ("/x/ansible_collections/acme/site.yml", None),
            ("/x/collections/acme/tools/site.yml", None),
        ] {
            let found = collection_of(Path::new(path))
                .map(|(namespace, name)| format!("{namespace}.{name}"));
            assert_eq!(found.as_deref(), expected, "{path}");
        }
    }

    #[test]
    fn finds_modules_near_tasks() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let put = |name: &str| {
            let path = dir.path().join(name);
            std::fs::create_dir_all(path.parent().expect("beneath")).expect("made");
            std::fs::write(&path, "").expect("written");
            path
        };
        let (own, shared) = (put("roles/r/library/greet.sh"), put("library/wave.py"));
        let collected = put("collections/ansible_collections/ns/col/plugins/modules/mod.py");
        put("library/wave.md");
        let own_module = put("src/plugins/modules/mine.py");
        std::fs::write(put("src/galaxy.yml"), "namespace: my\nname: own\nversion: 1.0.0\n")
            .expect("written");
        let tasks = dir.path().join("roles/r/tasks/main.yml");
        assert_eq!(find("greet", &[], &tasks), Some(own.clone()));
        assert_eq!(find("wave", &[], &tasks), Some(shared.clone()));
        assert_eq!(find("greet", &[], &dir.path().join("site.yml")), Some(own));
        assert_eq!(find("ns.col.mod", &[], &tasks), Some(collected));
        assert_eq!(find("wave.py", &[], &tasks), Some(shared));
        let inside = dir.path().join("src/roles/r/tasks/main.yml");
        assert_eq!(find("my.own.mine", &[], &inside), Some(own_module));
        assert_eq!(find("my.own.mine", &[], &tasks), None, "outside of its checkout");
        for none in ["ns.col.none", "no-such-module-here", "../wave", ""] {
            assert_eq!(find(none, &[], &tasks), None, "{none}");
        }
    }
}
