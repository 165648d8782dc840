//! Decides whether a project needs ansible-core.

use std::path::{Path, PathBuf};

/// The directories of a project, role or collection that contain modules and plugins.
const CODE_DIRECTORIES: [&str; 7] = [
    "plugins",
    "library",
    "action_plugins",
    "callback_plugins",
    "filter_plugins",
    "lookup_plugins",
    "test_plugins",
];
/// How many levels of a code directory are searched. The limit also ends symlink loops.
const MAX_DEPTH: usize = 3;

/// Returns true if a project, role or collection has a module or plugin that imports Ansible's
/// Python library. The roles and collections inside it are searched too.
pub fn imports_ansible(directory: &Path) -> bool {
    let namespaces = entries(&directory.join("collections/ansible_collections"));
    std::iter::once(directory.to_path_buf())
        .chain(entries(&directory.join("roles")))
        .chain(namespaces.iter().flat_map(|namespace| entries(namespace)))
        .any(|base| CODE_DIRECTORIES.iter().any(|name| has_import(&base.join(name), MAX_DEPTH)))
}

/// Returns true if a Python file within `depth` levels of a directory imports `ansible`.
fn has_import(directory: &Path, depth: usize) -> bool {
    let imports = |text: String| text.contains("from ansible") || text.contains("import ansible");
    entries(directory).iter().any(|path| {
        if path.extension().is_some_and(|extension| extension == "py") {
            path.is_file() && std::fs::read_to_string(path).is_ok_and(imports)
        } else {
            depth > 1 && has_import(path, depth - 1)
        }
    })
}

/// Lists a directory. Errors give an empty list, because most candidate directories do not exist.
fn entries(directory: &Path) -> Vec<PathBuf> {
    std::fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
}
