//! Collections that are installed or checked out, and the ansible-core of this machine.

use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, OnceLock, PoisonError};

/// How many folders above a file may hold the collections that it uses: a role's tasks lie four below the playbook.
const ABOVE: usize = 6;
/// Programs of ansible-core whose first line says which Python has it.
const SIBLINGS: [&str; 3] = ["ansible-config", "ansible-doc", "ansible-galaxy"];

/// Returns the home folder of the user.
pub fn home() -> Option<PathBuf> {
    std::env::var_os("HOME").map(PathBuf::from)
}

/// Returns where a collection (`namespace.name`) may lie: in the checkout around a file, then below the folders of collections.
pub fn collection_folders(collection: &str, near: &Path) -> Vec<PathBuf> {
    let below: PathBuf = collection.splitn(2, '.').collect();
    let installed = collection_roots(near).into_iter().map(|root| root.join("ansible_collections").join(&below));
    let checkout = absolute(near).ancestors().take(ABOVE).find(|folder| is_checkout(collection, folder)).map(Path::to_path_buf);
    checkout.into_iter().chain(installed).collect()
}

/// Returns the first folder `beneath` a collection that exists, in the order of `collection_folders` for each of the files `near`. The roles
/// of a playbook have most of the folders above them in common: each is looked at once.
pub(crate) fn folder_in_collection(collection: &str, near: &[PathBuf], beneath: &Path) -> Option<PathBuf> {
    let below: PathBuf = std::iter::once("ansible_collections").chain(collection.splitn(2, '.')).collect();
    let mut seen: HashSet<PathBuf> = HashSet::new();
    let mut usual = Some(usual_roots());
    near.iter().find_map(|near| {
        let near = absolute(near);
        let above: Vec<&Path> = near.ancestors().take(ABOVE).filter(|folder| seen.insert(folder.to_path_buf())).collect();
        let source = above.iter().find(|folder| is_checkout(collection, folder)).map(|folder| folder.to_path_buf());
        let roots = above.iter().map(|folder| folder.join("collections")).chain(own_root(&near)).chain(usual.take().into_iter().flatten());
        let folders = source.into_iter().chain(roots.map(|root| root.join(&below)));
        folders.map(|folder| if beneath.as_os_str().is_empty() { folder } else { folder.join(beneath) }).find(|folder| folder.is_dir())
    })
}

fn absolute(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.to_path_buf())
}

/// Whether a folder is the source of a collection, as its `galaxy.yml` says: there, its own modules and roles go by their full names before
/// it is installed anywhere.
fn is_checkout(collection: &str, folder: &Path) -> bool {
    #[derive(serde::Deserialize)]
    struct Galaxy {
        namespace: String,
        name: String,
    }
    /// The collection that each text names. It is asked several times for each task, and parsing takes longer than all else.
    static NAMED: Mutex<BTreeMap<String, Option<String>>> = Mutex::new(BTreeMap::new());
    let Ok(text) = std::fs::read_to_string(folder.join("galaxy.yml")) else { return false };
    let name = |text: &String| serde_yaml::from_str(text).ok().map(|Galaxy { namespace, name }| format!("{namespace}.{name}"));
    NAMED.lock().unwrap_or_else(PoisonError::into_inner).entry(text).or_insert_with_key(name).as_deref() == Some(collection)
}

/// Returns the folders that hold `ansible_collections`, with that of an installed ansible-core.
pub fn collections(near: &Path) -> Vec<PathBuf> {
    let mut roots = collection_roots(near);
    roots.extend(installed().and_then(|ansible| ansible.package.parent().map(Path::to_path_buf)));
    roots
}

/// The folders of collections that `ansible.cfg` names, for the whole process.
static CONFIGURED: Mutex<Vec<PathBuf>> = Mutex::new(Vec::new());

/// Sets the folders that `collections_path` names.
pub fn configure(folders: Vec<PathBuf>) {
    *CONFIGURED.lock().unwrap_or_else(PoisonError::into_inner) = folders;
}

/// Returns the search path for collections: `collections` folders above `near`, the tree that `near` lies in, then the usual ones.
fn collection_roots(near: &Path) -> Vec<PathBuf> {
    let near = absolute(near);
    near.ancestors().take(ABOVE).map(|above| above.join("collections")).chain(own_root(&near)).chain(usual_roots()).collect()
}

/// For a file of an installed collection, returns the folder that holds its `ansible_collections`.
fn own_root(near: &Path) -> Option<PathBuf> {
    near.ancestors().find(|above| above.ends_with("ansible_collections")).and_then(Path::parent).map(Path::to_path_buf)
}

/// Returns the configured folders of collections, then the user's and the system's.
fn usual_roots() -> Vec<PathBuf> {
    let environment = std::env::var_os("ANSIBLE_COLLECTIONS_PATH").unwrap_or_default();
    let mut configured: Vec<PathBuf> = std::env::split_paths(&environment).collect();
    configured.extend(CONFIGURED.lock().unwrap_or_else(PoisonError::into_inner).iter().cloned());
    // It may name the folder itself, too.
    let root = |path: PathBuf| if path.ends_with("ansible_collections") { path.parent().map(Path::to_path_buf) } else { Some(path) };
    let mut roots: Vec<PathBuf> = configured.into_iter().filter(|path| !path.as_os_str().is_empty()).filter_map(root).collect();
    roots.extend(home().map(|home| home.join(".ansible/collections")));
    roots.push("/usr/share/ansible/collections".into());
    roots
}

/// An ansible-core on this machine.
#[derive(Debug)]
pub struct Installed {
    /// The folder of its Python package `ansible`.
    pub package: PathBuf,
    /// The Python that has it.
    pub python: PathBuf,
}

/// Returns the ansible-core installed on this machine, cached: that of the `ansible-…` programs in PATH, else of `python3`.
pub fn installed() -> Option<&'static Installed> {
    static FOUND: OnceLock<Option<Installed>> = OnceLock::new();
    FOUND
        .get_or_init(|| {
            let path = std::env::var_os("PATH").unwrap_or_default();
            let programs = SIBLINGS.iter().flat_map(|name| std::env::split_paths(&path).map(move |folder| folder.join(name)));
            let mut pythons: Vec<PathBuf> = programs.filter_map(|program| python_of(&program)).collect();
            pythons.push("python3".into());
            pythons.dedup();
            pythons.into_iter().find_map(|python| package(&python).map(|package| Installed { package, python }))
        })
        .as_ref()
}

/// Returns the Python that a script's first line names.
fn python_of(program: &Path) -> Option<PathBuf> {
    let text = std::fs::read(program).ok()?;
    let line = String::from_utf8_lossy(text.strip_prefix(b"#!")?.split(|byte| *byte == b'\n').next()?).into_owned();
    let python = line.split_whitespace().next().filter(|word| word.rsplit('/').next().is_some_and(|name| name.starts_with("python")))?;
    Some(python.into())
}

/// Returns the folder of the `ansible` package that this Python imports, or `None` if it has none.
fn package(python: &Path) -> Option<PathBuf> {
    let print = "import ansible.module_utils.basic, ansible, os; print(os.path.dirname(ansible.__file__))";
    let output = crate::python::code(python, &[], print).stderr(std::process::Stdio::null()).output().ok()?;
    let folder = PathBuf::from(String::from_utf8_lossy(&output.stdout).trim());
    (output.status.success() && folder.join("module_utils").is_dir()).then_some(folder)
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
        std::fs::write(dir.path().join("galaxy.yml"), "namespace: my\nname: own\n").expect("written");
        assert_eq!(found(), Some(dir.path().join("plugins")), "its source comes before what is installed");
    }
}
