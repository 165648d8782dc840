//! Finds a module's file in one directory.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::SystemTime;

/// Extensions of documentation and generated files, which are never modules.
const NON_MODULE_EXTENSIONS: [&str; 10] =
    ["md", "txt", "rst", "pyc", "yml", "yaml", "json", "ini", "bak", "swp"];

/// The files found, by directory and module name, with the directory's modification time. A
/// collection can have hundreds of modules, and every task looks one up for every host.
static MODULE_FILE_CACHE: Mutex<BTreeMap<PathBuf, (SystemTime, PathBuf)>> =
    Mutex::new(BTreeMap::new());

/// Finds the module `name` in a directory: a file with that name and any extension, or none.
pub(super) fn find_module_file(directory: &Path, name: &str) -> Option<PathBuf> {
    let lock_cache = || MODULE_FILE_CACHE.lock().unwrap_or_else(PoisonError::into_inner);
    let (modified, key) = (directory.metadata().ok()?.modified().ok()?, directory.join(name));
    let cached = lock_cache().get(&key).cloned();
    if let Some((_, file)) = cached.filter(|(time, file)| *time == modified && file.is_file()) {
        return Some(file);
    }
    let file = scan_directory(directory, name)?;
    lock_cache().insert(key, (modified, file.clone()));
    Some(file)
}

fn scan_directory(directory: &Path, name: &str) -> Option<PathBuf> {
    let mut candidates: Vec<PathBuf> = std::fs::read_dir(directory)
        .ok()?
        .flatten()
        .filter(|entry| entry.file_name().as_encoded_bytes().starts_with(name.as_bytes()))
        .map(|entry| entry.path())
        .collect();
    candidates.retain(|path| {
        let extension = path
            .extension()
            .map(|extension| extension.to_string_lossy().into_owned())
            .unwrap_or_default();
        let matches_name = path.file_name().is_some_and(|file| file == name);
        let matches_stem = path.file_stem().is_some_and(|stem| stem == name)
            && !NON_MODULE_EXTENSIONS.contains(&extension.as_str());
        (matches_name || matches_stem) && path.is_file()
    });
    candidates.sort();
    candidates.into_iter().next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_to_the_directory_are_noticed() {
        let directory = tempfile::tempdir().unwrap();
        let [python, shell] = ["greet.py", "greet.sh"].map(|name| directory.path().join(name));
        let find = || find_module_file(directory.path(), "greet");
        assert_eq!(find(), None);
        std::fs::write(&shell, "").unwrap();
        std::fs::File::open(&directory).unwrap().set_modified(SystemTime::UNIX_EPOCH).unwrap();
        assert_eq!(find().as_ref(), Some(&shell));
        std::fs::write(&python, "").unwrap();
        assert_eq!(find().as_ref(), Some(&python));
        std::fs::remove_file(&python).unwrap();
        assert_eq!(find(), Some(shell));
    }
}
