//! Finds installed or checked-out collections, and the controller's ansible-core installation.

use std::collections::{BTreeMap, HashSet};
use std::io::Read;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, OnceLock, PoisonError};

/// How many ancestors of a file are searched for collections. A role's tasks are four levels below
/// the playbook.
const MAX_ANCESTORS: usize = 6;
const MAX_SHEBANG_BYTES: u64 = 4096;
/// ansible-core programs whose shebang line identifies its Python interpreter.
const ANSIBLE_PROGRAMS: [&str; 3] = ["ansible-config", "ansible-doc", "ansible-galaxy"];

/// Returns the user's home directory.
pub fn home_dir() -> Option<PathBuf> {
    std::env::var_os("HOME").map(PathBuf::from)
}

/// Returns the candidate directories for a collection (`namespace.name`): the checkout that
/// contains `search_from`, then each collection root.
pub fn collection_directories(collection: &str, search_from: &Path) -> Vec<PathBuf> {
    let collection_path: PathBuf = collection.splitn(2, '.').collect();
    let installed = collection_roots(search_from)
        .into_iter()
        .map(|root| root.join("ansible_collections").join(&collection_path));
    let checkout = absolute(search_from)
        .ancestors()
        .take(MAX_ANCESTORS)
        .find(|directory| is_checkout(collection, directory))
        .map(Path::to_path_buf);
    checkout.into_iter().chain(installed).collect()
}

/// Returns the first existing `subdirectory` of a collection, searching in the order of
/// `collection_directories` for each file in `search_from`. A playbook's roles share most of their
/// ancestors, so each ancestor is checked only once.
pub(crate) fn directory_in_collection(
    collection: &str,
    search_from: &[PathBuf],
    subdirectory: &Path,
) -> Option<PathBuf> {
    let collection_path: PathBuf =
        std::iter::once("ansible_collections").chain(collection.splitn(2, '.')).collect();
    let mut seen: HashSet<PathBuf> = HashSet::new();
    let mut defaults = Some(default_roots());
    search_from.iter().find_map(|search_from| {
        let search_from = absolute(search_from);
        let ancestor_dirs: Vec<&Path> = search_from
            .ancestors()
            .take(MAX_ANCESTORS)
            .filter(|directory| seen.insert(directory.to_path_buf()))
            .collect();
        let checkout = ancestor_dirs
            .iter()
            .find(|directory| is_checkout(collection, directory))
            .map(|directory| directory.to_path_buf());
        let roots = ancestor_dirs
            .iter()
            .map(|directory| directory.join("collections"))
            .chain(enclosing_root(&search_from))
            .chain(defaults.take().into_iter().flatten());
        let directories = checkout.into_iter().chain(roots.map(|root| root.join(&collection_path)));
        directories
            .map(|directory| {
                if subdirectory.as_os_str().is_empty() {
                    directory
                } else {
                    directory.join(subdirectory)
                }
            })
            .find(|directory| directory.is_dir())
    })
}

fn absolute(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.to_path_buf())
}

/// Returns true if the directory's `galaxy.yml` declares this collection. Inside a checkout, the
/// collection's modules and roles resolve by their fully qualified names even if it is not
/// installed.
fn is_checkout(collection: &str, directory: &Path) -> bool {
    #[derive(serde::Deserialize)]
    struct GalaxyManifest {
        namespace: String,
        name: String,
    }
    /// Collection names, keyed by `galaxy.yml` content. This function runs several times per task,
    /// and parsing dominates its cost.
    static NAME_CACHE: Mutex<BTreeMap<String, Option<String>>> = Mutex::new(BTreeMap::new());
    let Ok(text) = std::fs::read_to_string(directory.join("galaxy.yml")) else { return false };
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
pub fn all_collection_roots(search_from: &Path) -> Vec<PathBuf> {
    let mut roots = collection_roots(search_from);
    roots.extend(
        ansible_installation().and_then(|ansible| ansible.package.parent().map(Path::to_path_buf)),
    );
    roots
}

/// The process-wide collection paths from `ansible.cfg`.
static CONFIGURED_PATHS: Mutex<Vec<PathBuf>> = Mutex::new(Vec::new());

/// Sets the directories listed in `collections_path`.
pub fn set_collections_path(directories: Vec<PathBuf>) {
    *CONFIGURED_PATHS.lock().unwrap_or_else(PoisonError::into_inner) = directories;
}

/// Returns the collection search path: `collections` directories above `search_from`, the tree that
/// contains `search_from`, then the default roots.
pub(crate) fn collection_roots(search_from: &Path) -> Vec<PathBuf> {
    let search_from = absolute(search_from);
    search_from
        .ancestors()
        .take(MAX_ANCESTORS)
        .map(|ancestor| ancestor.join("collections"))
        .chain(enclosing_root(&search_from))
        .chain(default_roots())
        .collect()
}

/// For a file in an installed collection, returns the parent of its `ansible_collections`
/// directory.
fn enclosing_root(search_from: &Path) -> Option<PathBuf> {
    search_from
        .ancestors()
        .find(|ancestor| ancestor.ends_with("ansible_collections"))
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
        // Ansible's collection loader cannot import from a relative path.
        .map(|path| absolute(&path))
        .collect();
    roots.extend(home_dir().map(|home| home.join(".ansible/collections")));
    roots.push("/usr/share/ansible/collections".into());
    roots
}

/// An ansible-core installation on the controller.
#[derive(Debug)]
pub struct AnsibleInstallation {
    /// The directory of the `ansible` Python package.
    pub package: PathBuf,
    /// The Python interpreter that it is installed for.
    pub python: PathBuf,
}

pub(super) static INSTALLATION: OnceLock<Option<AnsibleInstallation>> = OnceLock::new();

/// Returns the ansible-core used by the `ansible-…` programs in `PATH`, or else by `python3`. The
/// result is cached.
pub fn ansible_installation() -> Option<&'static AnsibleInstallation> {
    INSTALLATION
        .get_or_init(|| {
            let path = std::env::var_os("PATH").unwrap_or_default();
            let programs = ANSIBLE_PROGRAMS.iter().flat_map(|name| {
                std::env::split_paths(&path).map(move |directory| directory.join(name))
            });
            let mut pythons: Vec<PathBuf> =
                programs.filter_map(|program| shebang_interpreter(&program)).collect();
            pythons.push("python3".into());
            pythons.dedup();
            pythons.into_iter().find_map(|python| {
                ansible_package_dir(&python).map(|package| AnsibleInstallation { package, python })
            })
        })
        .as_ref()
}

/// The directory, next to `ansible_collections`, into which `engine install` unpacks ansible-core
/// and the Python packages that it needs.
pub const PYTHON_PACKAGES_DIR: &str = "engine_python";

/// Returns the directory of the Python packages that `engine install` fetched, from the collection
/// search path of the file `search_from`.
pub(crate) fn find_python_packages_dir(search_from: &Path) -> Option<PathBuf> {
    // The search path includes directories above the project, such as `/tmp`, where anyone can
    // create files.
    let project_owner =
        absolute(search_from).parent().and_then(|ancestor| ancestor.metadata().ok());
    let trusted_uids =
        [0, rustix::process::geteuid().as_raw(), project_owner.map_or(0, |it| it.uid())];
    collection_roots(search_from).into_iter().map(|root| root.join(PYTHON_PACKAGES_DIR)).find(
        |packages| {
            packages.symlink_metadata().is_ok_and(|metadata| trusted_uids.contains(&metadata.uid()))
                && packages.join("ansible/release.py").is_file()
        },
    )
}

/// Returns the directory of the `ansible` Python package: the installed one, or else the one that
/// `engine install` fetched for the project of the file `search_from`.
pub fn ansible_core_dir(search_from: &Path) -> Option<PathBuf> {
    match ansible_installation() {
        Some(ansible) => Some(ansible.package.clone()),
        None => find_python_packages_dir(search_from).map(|packages| packages.join("ansible")),
    }
}

/// Returns the Python interpreter in a script's shebang line.
fn shebang_interpreter(program: &Path) -> Option<PathBuf> {
    // The program may be a link to `engine`, which is large.
    let mut text = Vec::new();
    std::fs::File::open(program).ok()?.take(MAX_SHEBANG_BYTES).read_to_end(&mut text).ok()?;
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
    // Importing the package, or even `importlib.util`, takes longer than starting Python.
    let script = "import os; \
        specs = (f.find_spec('ansible', None) for f in sys.meta_path if hasattr(f, 'find_spec')); \
        print(os.path.dirname(next(filter(None, specs)).origin))";
    let output = crate::python::code_command(python, &[], script)
        .stderr(std::process::Stdio::null())
        .output()
        .ok()?;
    let directory = PathBuf::from(String::from_utf8_lossy(&output.stdout).trim());
    let is_package = directory.is_absolute() && directory.join("module_utils/basic.py").is_file();
    (output.status.success() && is_package).then_some(directory)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_collection_is_found_near_any_role_and_the_nearest_to_the_first_wins() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let make = |path: &str| std::fs::create_dir_all(dir.path().join(path)).expect("made");
        let search_from =
            ["roles/a/site.yml", "roles/b/site.yml"].map(|path| dir.path().join(path));
        let found = || directory_in_collection("my.own", &search_from, Path::new("plugins"));
        assert_eq!(found(), None);
        for path in ["roles/b/collections", "collections", "roles/a/collections"] {
            let directory = format!("{path}/ansible_collections/my/own/plugins");
            make(&directory);
            assert_eq!(found(), Some(dir.path().join(directory)));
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
