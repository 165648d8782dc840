//! Collections that are installed or checked out, and the ansible-core of this machine.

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
    checkout(collection, near).into_iter().chain(installed).collect()
}

/// Returns the folder around a file that is the source of a collection, as its `galaxy.yml` says: there, its own modules and roles go by
/// their full names before it is installed anywhere.
fn checkout(collection: &str, near: &Path) -> Option<PathBuf> {
    #[derive(serde::Deserialize)]
    struct Galaxy {
        namespace: String,
        name: String,
    }
    let near = std::path::absolute(near).unwrap_or_else(|_| near.to_path_buf());
    let is = |folder: &&Path| {
        let text = std::fs::read_to_string(folder.join("galaxy.yml")).ok()?;
        let galaxy: Galaxy = serde_yaml::from_str(&text).ok()?;
        (format!("{}.{}", galaxy.namespace, galaxy.name) == collection).then_some(())
    };
    near.ancestors().take(ABOVE).find(|folder| is(folder).is_some()).map(Path::to_path_buf)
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

/// Returns the search path for collections: `collections` folders above `near`, the tree that `near` lies in, the configured paths, then
/// the user's and the system's.
fn collection_roots(near: &Path) -> Vec<PathBuf> {
    let near = std::path::absolute(near).unwrap_or_else(|_| near.to_path_buf());
    let mut roots: Vec<PathBuf> = near.ancestors().take(ABOVE).map(|above| above.join("collections")).collect();
    // A file of a collection itself.
    roots.extend(near.ancestors().find(|above| above.ends_with("ansible_collections")).and_then(Path::parent).map(Path::to_path_buf));
    let environment = std::env::var_os("ANSIBLE_COLLECTIONS_PATH").unwrap_or_default();
    let mut configured: Vec<PathBuf> = std::env::split_paths(&environment).collect();
    configured.extend(CONFIGURED.lock().unwrap_or_else(PoisonError::into_inner).iter().cloned());
    // It may name the folder itself, too.
    let root = |path: PathBuf| if path.ends_with("ansible_collections") { path.parent().map(Path::to_path_buf) } else { Some(path) };
    roots.extend(configured.into_iter().filter(|path| !path.as_os_str().is_empty()).filter_map(root));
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
