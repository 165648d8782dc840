//! Packs the Python libraries that external modules import, as reproducible ZIP archives.
//!
//! Ansible's module library and the `module_utils` of each collection are separate archives, so
//! that a host receives each only once, whichever modules use it.

mod no_log;

use host::processes::python::encode_cached_libraries;
use language::files::inputs;
use language::plugins::stand_ins;
use playbook::library;
use remote::ContentStore;
use std::collections::BTreeSet;
use std::collections::{BTreeMap, HashMap};
use std::io::{self, Cursor, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

/// The most collections whose libraries are sent with one module.
const MAX_COLLECTIONS: usize = 20;

/// The `__init__.py` of `ansible_collections` and its namespaces, which span several archives.
const NAMESPACE_PACKAGE: &str = r#"import sys
__path__ = [p + "/" + __name__.replace(".", "/") for p in sys.path if p.endswith(("/library.zip", "/support.zip"))]
"#;

/// The `ansible/__init__.py` of a fetched ansible-core. Its library requires Python 3.9, so older
/// hosts keep using the built-in replacements.
const VERSION_SWITCH: &str = r#"import sys
if sys.version_info < (3, 9):
    __path__ = [__path__[0] + "/_stand_ins"]
"#;

/// File contents, keyed by archive path.
type Files = BTreeMap<PathBuf, Vec<u8>>;

/// The source of Ansible's module library.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) enum CoreLibrary {
    /// The `ansible` package that the user installed on the controller.
    Installed(PathBuf),
    /// The `ansible` package that `engine install` fetched.
    Fetched(PathBuf),
    /// The built-in replacements for its most common parts.
    BuiltInShims,
}

impl CoreLibrary {
    /// Returns the library for a playbook's modules.
    pub(crate) fn of_playbook(playbook: &Path) -> CoreLibrary {
        if let Some(ansible) = library::ansible_installation() {
            return CoreLibrary::Installed(ansible.package.clone());
        }
        language::collections::installed::ansible_core_dir(playbook)
            .map_or(CoreLibrary::BuiltInShims, CoreLibrary::Fetched)
    }
}

/// A Python module whose libraries are needed.
pub(crate) struct PythonModule<'a> {
    pub(crate) path: &'a Path,
    pub(crate) source: &'a str,
    /// A file in the playbook's directory, from which collections are searched.
    pub(crate) playbook: &'a Path,
    pub(crate) core: &'a CoreLibrary,
}

/// The libraries of the modules that a run has used. As in Ansible, they are read when a module
/// first runs.
#[derive(Default)]
pub(crate) struct PythonLibraries {
    packed: Mutex<Packed>,
    /// Readable while another thread packs.
    has_packed_any: AtomicBool,
    /// The results of `no_log_options`, by a module's path.
    no_log_options: Mutex<HashMap<PathBuf, Option<Arc<BTreeSet<String>>>>>,
}

#[derive(Default)]
struct Packed {
    /// The `_support` argument, by a module's path, source and core library.
    modules: HashMap<(PathBuf, String, CoreLibrary), String>,
    /// The libraries with the digests of their archives. Most modules share the same few.
    archives: Vec<(Files, String)>,
}

impl Packed {
    /// Returns the digest of a library's archive, which is built only if its files are new.
    fn store(&mut self, files: Files, contents: &ContentStore) -> io::Result<String> {
        if let Some((_, digest)) = self.archives.iter().find(|(packed, _)| *packed == files) {
            return Ok(digest.clone());
        }
        let digest = contents.store(zip_archive(&files)?);
        self.archives.push((files, digest.clone()));
        Ok(digest)
    }
}

impl PythonLibraries {
    /// Returns true until the first module's libraries have been packed.
    pub(crate) fn is_empty(&self) -> bool {
        !self.has_packed_any.load(Ordering::Relaxed)
    }

    /// Returns the options that a module, or a library that it names, declares with `no_log`. Returns
    /// `None` if their source does not show that.
    pub(crate) fn no_log_options(
        &self,
        module: &PythonModule<'_>,
    ) -> Option<Arc<BTreeSet<String>>> {
        let find = || {
            let mut libraries: Files =
                collection_files(module).ok()?.into_iter().flatten().collect();
            if let Some(directory) = adjacent_utils(module) {
                add_python_files(&directory, Path::new(""), inputs::read, &mut libraries).ok()?;
            }
            let (mut sources, mut names) = (vec![module.source.to_owned()], BTreeSet::new());
            while let Some(source) = sources.pop() {
                names.extend(no_log::declared_names(&source)?);
                let imports = source.lines().filter(|line| {
                    line.contains("import") || line.starts_with(' ') && line.ends_with(',')
                });
                let words: BTreeSet<&str> =
                    imports.flat_map(|line| line.split([' ', '.', ','])).collect();
                let is_imported = |path: &PathBuf, _: &mut Vec<u8>| {
                    let file = path.with_extension("");
                    let name =
                        if file.ends_with("__init__") { file.parent() } else { Some(&*file) };
                    name.and_then(|it| it.file_name()?.to_str())
                        .is_some_and(|it| words.contains(it))
                };
                let imported = libraries.extract_if(.., is_imported);
                sources
                    .extend(imported.map(|(_, text)| String::from_utf8_lossy(&text).into_owned()));
            }
            Some(Arc::new(names))
        };
        let mut found = self.no_log_options.lock().unwrap_or_else(PoisonError::into_inner);
        found.entry(module.path.to_path_buf()).or_insert_with(find).clone()
    }

    /// Packs a module's libraries and makes them available to hosts. Returns the `_support`
    /// argument that names them. Unless `may_cache` is true, hosts get a single archive, which they
    /// do not keep.
    pub(crate) fn pack_for_upload(
        &self,
        module: &PythonModule<'_>,
        contents: &ContentStore,
        may_cache: bool,
    ) -> io::Result<String> {
        let key = (module.path.to_path_buf(), module.source.to_owned(), module.core.clone());
        let mut packed = self.packed.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(support) = packed.modules.get(&key) {
            return Ok(support.clone());
        }
        let mut libraries = vec![core_files(module)?];
        libraries.extend(collection_files(module)?);
        tracing::debug!(libraries = libraries.len(), may_cache, "packing Python libraries");
        let support = if may_cache {
            let digests = libraries.into_iter().map(|files| packed.store(files, contents));
            encode_cached_libraries(&digests.collect::<io::Result<Vec<_>>>()?)
        } else {
            let files: Files = libraries.into_iter().flatten().collect();
            contents.store(zip_archive(&files)?)
        };
        packed.modules.insert(key, support.clone());
        self.has_packed_any.store(true, Ordering::Relaxed);
        Ok(support)
    }
}

/// Returns the Python package of a module in a collection.
pub(crate) fn package_of(module: &Path) -> Option<String> {
    let (_, below_root) = split_at_collections_root(module)?;
    Some(below_root.parent()?.to_string_lossy().replace('/', "."))
}

/// Splits the path of a collection's file before `ansible_collections`.
fn split_at_collections_root(file: &Path) -> Option<(&Path, &Path)> {
    library::collection_of(file)?;
    let root =
        file.ancestors().find(|ancestor| ancestor.ends_with("ansible_collections"))?.parent()?;
    Some((root, file.strip_prefix(root).ok()?))
}

/// Reads Ansible's module library, overlaid with the `module_utils` of the module's role or
/// playbook. Those of a collection are importable only by the collection's name.
fn core_files(module: &PythonModule<'_>) -> io::Result<Files> {
    let mut files = Files::new();
    if let CoreLibrary::Installed(package) | CoreLibrary::Fetched(package) = module.core {
        let archive_path = Path::new("ansible/module_utils");
        // Like `engine` itself, this library may differ between the machines that plan and apply.
        add_python_files(
            &package.join("module_utils"),
            archive_path,
            |path| std::fs::read(path),
            &mut files,
        )?;
        files.insert("ansible/release.py".into(), std::fs::read(package.join("release.py"))?);
    }
    let packages: &[&str] = match module.core {
        CoreLibrary::Installed(_) => &["ansible"],
        CoreLibrary::Fetched(_) => {
            add_ansible_shims("ansible/_stand_ins", &mut files);
            files.insert("ansible/__init__.py".into(), VERSION_SWITCH.into());
            &["ansible", "ansible/_stand_ins"]
        }
        CoreLibrary::BuiltInShims => {
            add_ansible_shims("ansible", &mut files);
            &["ansible"]
        }
    };
    if let Some(adjacent_utils) = adjacent_utils(module) {
        for package in packages {
            add_python_files(
                &adjacent_utils,
                &Path::new(package).join("module_utils"),
                inputs::read,
                &mut files,
            )?;
        }
    }
    Ok(files)
}

/// Returns the `module_utils` of the role or playbook that a module belongs to.
fn adjacent_utils(module: &PythonModule<'_>) -> Option<PathBuf> {
    let directory = module.path.parent()?.parent()?.join("module_utils");
    let is_in_collection =
        package_of(module.path).is_some_and(|package| package.contains(".plugins.modules"));
    (!is_in_collection && directory.is_dir()).then_some(directory)
}

/// Adds the built-in replacements for the `ansible` package, under the archive path `package`.
fn add_ansible_shims(package: &str, files: &mut Files) {
    for (name, text) in language::plugins::python_stand_ins() {
        let Some(submodule) = name.strip_prefix("ansible") else { continue };
        let suffix = if stand_ins::is_package(name) { "/__init__.py" } else { ".py" };
        let path = format!("{package}{}{suffix}", submodule.replace('.', "/"));
        files.insert(path.into(), text.into_bytes());
    }
}

/// Reads the `module_utils` of the module's own collection, and of those that it imports directly
/// or indirectly.
fn collection_files(module: &PythonModule<'_>) -> io::Result<Vec<Files>> {
    let own_root = split_at_collections_root(module.path).map(|(root, _)| root.to_path_buf());
    let own_collection = library::collection_of(module.path)
        .map(|(namespace, name)| Path::new(&namespace).join(name));
    let roots = [
        library::all_collection_roots(module.playbook),
        library::all_collection_roots(module.path),
    ]
    .concat();
    let mut pending = imported_collections(module.source);
    pending.extend(own_collection.clone());
    let mut libraries: BTreeMap<PathBuf, Files> = BTreeMap::new();
    while let Some(collection) = pending.pop().filter(|_| libraries.len() < MAX_COLLECTIONS) {
        if libraries.contains_key(&collection) {
            continue;
        }
        let archive_path =
            Path::new("ansible_collections").join(&collection).join("plugins/module_utils");
        let mut candidates =
            own_root.iter().filter(|_| own_collection.as_ref() == Some(&collection)).chain(&roots);
        let Some(root) = candidates.find(|root| root.join(&archive_path).is_dir()) else {
            continue;
        };
        let mut files = Files::new();
        add_python_files(&root.join(&archive_path), &archive_path, inputs::read, &mut files)?;
        for text in files.values() {
            pending.extend(imported_collections(&String::from_utf8_lossy(text)));
        }
        libraries.insert(collection, files);
    }
    Ok(libraries.into_values().collect())
}

/// Returns the `namespace/name` of each collection that the source imports.
fn imported_collections(text: &str) -> Vec<PathBuf> {
    let names = text.split("ansible_collections.").skip(1).filter_map(|rest| {
        let mut parts = rest.split(|c: char| c != '_' && !c.is_ascii_alphanumeric());
        Some(Path::new(parts.next()?).join(parts.next()?))
    });
    names.collect()
}

/// Reads all `.py` files under `directory` into `files`, under `archive_path`.
fn add_python_files(
    directory: &Path,
    archive_path: &Path,
    read: fn(&Path) -> io::Result<Vec<u8>>,
    files: &mut Files,
) -> io::Result<()> {
    for entry in std::fs::read_dir(directory)? {
        let path = entry?.path();
        let name = archive_path.join(path.file_name().unwrap_or_default());
        if path.extension().is_some_and(|extension| extension == "py") {
            files.insert(name, read(&path)?);
        } else if !path.ends_with("__pycache__") && path.is_dir() {
            add_python_files(&path, &name, read, files)?;
        }
    }
    Ok(())
}

/// Returns a ZIP archive of the files, with an `__init__.py` in every directory that lacks one.
fn zip_archive(files: &Files) -> io::Result<Vec<u8>> {
    // The same files must produce the same bytes, because hosts cache archives by digest. The
    // transfer compresses them if that is faster.
    let options = zip::write::SimpleFileOptions::default()
        .compression_method(zip::CompressionMethod::Stored)
        .last_modified_time(zip::DateTime::default());
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let mut directories: Vec<&Path> =
        files.keys().flat_map(|name| name.ancestors().skip(1)).collect();
    directories.sort();
    directories.dedup();
    for directory in directories.into_iter().filter(|directory| !directory.as_os_str().is_empty()) {
        let init = directory.join("__init__.py");
        if !files.contains_key(&init) {
            zip.start_file(init.to_string_lossy(), options)?;
            if directory.starts_with("ansible_collections") && directory.components().count() <= 2 {
                zip.write_all(NAMESPACE_PACKAGE.as_bytes())?;
            }
        }
    }
    for (name, text) in files {
        zip.start_file(name.to_string_lossy(), options)?;
        zip.write_all(text)?;
    }
    Ok(zip.finish()?.into_inner())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_collections() {
        let text = "from ansible_collections.community.general.plugins.module_utils.x import y\nimport ansible_collections.a.b_c";
        assert_eq!(
            imported_collections(text),
            [Path::new("community/general"), Path::new("a/b_c")]
        );
        let package = |path: &str| package_of(Path::new(path));
        assert_eq!(
            package("/c/ansible_collections/ns/col/plugins/modules/m.py").as_deref(),
            Some("ansible_collections.ns.col.plugins.modules")
        );
        assert_eq!(
            package("/c/ansible_collections/ns/col/plugins/modules/net/m.py").as_deref(),
            Some("ansible_collections.ns.col.plugins.modules.net")
        );
        assert_eq!(package("/project/library/m.py"), None);
    }
}
