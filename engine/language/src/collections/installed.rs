//! Finds installed or checked-out collections, and the controller's ansible-core installation.

use std::collections::{BTreeMap, HashSet};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, OnceLock, PoisonError};

/// How many ancestors of a file are searched for collections. A role's tasks are four levels below
/// the playbook.
const MAX_ANCESTORS: usize = 6;
/// ansible-core programs whose shebang line identifies its Python interpreter.
const ANSIBLE_PROGRAMS: [&str; 3] = ["ansible-config", "ansible-doc", "ansible-galaxy"];

/// Returns the user's home directory.
pub fn home() -> Option<PathBuf> {
    std::env::var_os("HOME").map(PathBuf::from)
}

/// Returns the candidate directories for a collection (`namespace.name`): the checkout that
/// contains `near`, then each collection root.
pub fn collection_folders(collection: &str, near: &Path) -> Vec<PathBuf> {
    let below: PathBuf = collection.splitn(2, '.').collect();
    let installed = collection_roots(near)
        .into_iter()
        .map(|root| root.join("ansible_collections").join(&below));
    let checkout = absolute(near)
        .ancestors()
        .take(MAX_ANCESTORS)
        .find(|folder| is_checkout(collection, folder))
        .map(Path::to_path_buf);
    checkout.into_iter().chain(installed).collect()
}

/// Returns the first existing directory `beneath` a collection, searching in the order of
/// `collection_folders` for each file in `near`. A playbook's roles share most of their ancestors,
/// so each ancestor is checked only once.
pub(crate) fn folder_in_collection(
    collection: &str,
    near: &[PathBuf],
    beneath: &Path,
) -> Option<PathBuf> {
    let below: PathBuf =
        std::iter::once("ansible_collections").chain(collection.splitn(2, '.')).collect();
    let mut seen: HashSet<PathBuf> = HashSet::new();
    let mut defaults = Some(default_roots());
    near.iter().find_map(|near| {
        let near = absolute(near);
        let above: Vec<&Path> = near
            .ancestors()
            .take(MAX_ANCESTORS)
            .filter(|folder| seen.insert(folder.to_path_buf()))
            .collect();
        let source = above
            .iter()
            .find(|folder| is_checkout(collection, folder))
            .map(|folder| folder.to_path_buf());
        let roots = above
            .iter()
            .map(|folder| folder.join("collections"))
            .chain(enclosing_root(&near))
            .chain(defaults.take().into_iter().flatten());
        let folders = source.into_iter().chain(roots.map(|root| root.join(&below)));
        folders
            .map(
                |folder| if beneath.as_os_str().is_empty() { folder } else { folder.join(beneath) },
            )
            .find(|folder| folder.is_dir())
    })
}

fn absolute(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.to_path_buf())
}

/// Returns true if the directory's `galaxy.yml` declares this collection. Inside a checkout, the
/// collection's modules and roles resolve by their fully qualified names even if it is not
/// installed.
fn is_checkout(collection: &str, folder: &Path) -> bool {
    #[derive(serde::Deserialize)]
    struct GalaxyManifest {
        namespace: String,
        name: String,
    }
    /// Collection names, keyed by `galaxy.yml` content. This function runs several times per task,
    /// and parsing dominates its cost.
    static NAME_CACHE: Mutex<BTreeMap<String, Option<String>>> = Mutex::new(BTreeMap::new());
    let Ok(text) = std::fs::read_to_string(folder.join("galaxy.yml")) else { return false };
    let name = |text: &String| {
        serde_yaml::from_str(text)
            .ok()
            .map(|GalaxyManifest { namespace, name }| format!("{namespace}.{name}"))
    };
    NAME_CACHE
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .entry(text)
        .or_insert_with_key(name)
        .as_deref()
        == Some(collection)
}

/// Returns the directories that contain `ansible_collections`, including that of an installed
/// ansible-core.
pub fn collections(near: &Path) -> Vec<PathBuf> {
    let mut roots = collection_roots(near);
    roots.extend(installed().and_then(|ansible| ansible.package.parent().map(Path::to_path_buf)));
    roots
}

/// The process-wide collection paths from `ansible.cfg`.
static CONFIGURED_PATHS: Mutex<Vec<PathBuf>> = Mutex::new(Vec::new());

/// Sets the directories listed in `collections_path`.
pub fn configure(folders: Vec<PathBuf>) {
    *CONFIGURED_PATHS.lock().unwrap_or_else(PoisonError::into_inner) = folders;
}

/// Returns the collection search path: `collections` directories above `near`, the tree that
/// contains `near`, then the default roots.
pub(crate) fn collection_roots(near: &Path) -> Vec<PathBuf> {
    let near = absolute(near);
    near.ancestors()
        .take(MAX_ANCESTORS)
        .map(|above| above.join("collections"))
        .chain(enclosing_root(&near))
        .chain(default_roots())
        .collect()
}

/// For a file in an installed collection, returns the parent of its `ansible_collections`
/// directory.
fn enclosing_root(near: &Path) -> Option<PathBuf> {
    near.ancestors()
        .find(|above| above.ends_with("ansible_collections"))
        .and_then(Path::parent)
        .map(Path::to_path_buf)
}

/// Returns the configured collection roots, then the user's and the system's.
fn default_roots() -> Vec<PathBuf> {
    let environment = std::env::var_os("ANSIBLE_COLLECTIONS_PATH").unwrap_or_default();
    let mut configured: Vec<PathBuf> = std::env::split_paths(&environment).collect();
    configured
        .extend(CONFIGURED_PATHS.lock().unwrap_or_else(PoisonError::into_inner).iter().cloned());
    // A configured path may also point at `ansible_collections` itself.
    let root = |path: PathBuf| {
        if path.ends_with("ansible_collections") {
            path.parent().map(Path::to_path_buf)
        } else {
            Some(path)
        }
    };
    let mut roots: Vec<PathBuf> = configured
        .into_iter()
        .filter(|path| !path.as_os_str().is_empty())
        .filter_map(root)
        .collect();
    roots.extend(home().map(|home| home.join(".ansible/collections")));
    roots.push("/usr/share/ansible/collections".into());
    roots
}

/// An ansible-core installation on the controller.
#[derive(Debug)]
pub struct Installed {
    /// The directory of the `ansible` Python package.
    pub package: PathBuf,
    /// The Python interpreter that it is installed for.
    pub python: PathBuf,
}

/// Returns the ansible-core used by the `ansible-…` programs in `PATH`, or else by `python3`. The
/// result is cached.
pub fn installed() -> Option<&'static Installed> {
    static DEFAULT_ROOTS: OnceLock<Option<Installed>> = OnceLock::new();
    DEFAULT_ROOTS
        .get_or_init(|| {
            let path = std::env::var_os("PATH").unwrap_or_default();
            let programs = ANSIBLE_PROGRAMS
                .iter()
                .flat_map(|name| std::env::split_paths(&path).map(move |folder| folder.join(name)));
            let mut pythons: Vec<PathBuf> =
                programs.filter_map(|program| shebang_interpreter(&program)).collect();
            pythons.push("python3".into());
            pythons.dedup();
            pythons.into_iter().find_map(|python| {
                ansible_package_dir(&python).map(|package| Installed { package, python })
            })
        })
        .as_ref()
}

/// The directory, next to `ansible_collections`, into which `engine install` unpacks ansible-core
/// and the Python packages that it needs.
pub const FETCHED_PACKAGES: &str = "engine_python";

/// Returns the directory of the Python packages that `engine install` fetched, from the collection
/// search path of the file `near`.
pub(crate) fn fetched_packages(near: &Path) -> Option<PathBuf> {
    // The search path includes directories above the project, such as `/tmp`, where anyone can
    // create files.
    let project_owner = absolute(near).parent().and_then(|above| above.metadata().ok());
    let trusted = [0, rustix::process::geteuid().as_raw(), project_owner.map_or(0, |it| it.uid())];
    collection_roots(near).into_iter().map(|root| root.join(FETCHED_PACKAGES)).find(|packages| {
        packages.symlink_metadata().is_ok_and(|found| trusted.contains(&found.uid()))
            && packages.join("ansible/release.py").is_file()
    })
}

/// Returns the directory of the `ansible` Python package: the installed one, or else the one that
/// `engine install` fetched for the project of the file `near`.
pub fn core_package(near: &Path) -> Option<PathBuf> {
    match installed() {
        Some(ansible) => Some(ansible.package.clone()),
        None => fetched_packages(near).map(|packages| packages.join("ansible")),
    }
}

/// Returns the Python interpreter in a script's shebang line.
fn shebang_interpreter(program: &Path) -> Option<PathBuf> {
    let text = std::fs::read(program).ok()?;
    let line =
        String::from_utf8_lossy(text.strip_prefix(b"#!")?.split(|byte| *byte == b'\n').next()?)
            .into_owned();
    let python = line
        .split_whitespace()
        .next()
        .filter(|word| word.rsplit('/').next().is_some_and(|name| name.starts_with("python")))?;
    Some(python.into())
}

/// Returns the directory of the `ansible` package that this interpreter imports, or `None` if it is
/// not installed.
fn ansible_package_dir(python: &Path) -> Option<PathBuf> {
    // Importing the module library would take ten times as long as starting Python.
    let print = "import ansible, os; print(os.path.dirname(ansible.__file__))";
    let output = crate::python::code(python, &[], print)
        .stderr(std::process::Stdio::null())
        .output()
        .ok()?;
    let folder = PathBuf::from(String::from_utf8_lossy(&output.stdout).trim());
    (output.status.success() && folder.join("module_utils/basic.py").is_file()).then_some(folder)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_collection_is_found_near_any_role_and_the_nearest_to_the_first_wins() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let make = |path: &str| std::fs::create_dir_all(dir.path().join(path)).expect("made");
        let near = ["roles/a/site.yml", "roles/b/site.yml"].map(|path| dir.path().join(path));
        let found = || folder_in_collection("my.own", &near, Path::new("plugins"));
        assert_eq!(found(), None);
        for path in ["roles/b/collections", "collections", "roles/a/collections"] {
            let folder = format!("{path}/ansible_collections/my/own/plugins");
            make(&folder);
            assert_eq!(found(), Some(dir.path().join(folder)));
        }
        make("plugins");
        std::fs::write(dir.path().join("galaxy.yml"), "namespace: my\nname: own\n")
            .expect("written");
        assert_eq!(
            found(),
            Some(dir.path().join("plugins")),
            "its source comes before what is installed"
        );
    }
}
