//! Finds documented modules and plugins: built in, next to a playbook, in collections, and in an
//! installed ansible-core.

use super::{built_in, fragments, python};
use crate::cli::modules::BuiltinModule;
use galaxy::install::all_installed;
use galaxy::requirements::Kind;
use language::source::Source;
use playbook::is_builtin_module;
use playbook::library::{self, all_collection_roots, ansible_installation};
use serde_json::{Map, Value as Json, json};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The values accepted by `--type`.
pub(super) const PLUGIN_TYPES: [&str; 17] = [
    "module",
    "become",
    "cache",
    "callback",
    "cliconf",
    "connection",
    "filter",
    "httpapi",
    "inventory",
    "lookup",
    "netconf",
    "role",
    "shell",
    "strategy",
    "test",
    "vars",
    "keyword",
];
/// The maximum directory depth at which modules are found below `plugins/modules`.
const MAX_DEPTH: usize = 4;

/// The locations to search in addition to collections.
pub(super) struct Catalog {
    /// Module directories.
    pub(super) module_dirs: Vec<PathBuf>,
    /// The playbook directory.
    pub(super) playbook_dir: PathBuf,
}

/// A documented module or plugin.
pub(super) enum Entry {
    /// A built-in module.
    Builtin(BuiltinModule),
    /// A plugin's fully qualified name, and the files that may contain its documentation.
    Files(String, Vec<PathBuf>),
}

impl Entry {
    /// Returns the path of the plugin's file, or of this executable for a built-in module.
    pub(super) fn file(&self) -> String {
        match self {
            Entry::Builtin(_) => built_in::executable_path(),
            Entry::Files(_, files) => {
                files.first().map(|path| path.display().to_string()).unwrap_or_default()
            }
        }
    }
}

/// Returns true if a name is in a namespace or collection.
pub(super) fn is_in_namespace(name: &str, namespace: &str) -> bool {
    name.strip_prefix(namespace).is_some_and(|rest| rest.starts_with('.'))
        && namespace.split('.').count() < 3
}

/// Parses YAML documentation, or returns `None` if it is invalid.
pub(super) fn parse_yaml(path: &Path, text: &str) -> Option<Json> {
    Some(language::yaml::parse(&Source::new(path, text)).ok()?.nodes.first()?.raw_value().to_json())
}

impl Catalog {
    /// Returns all plugins of a type by their fully qualified names.
    pub(super) fn all(&self, kind: &str) -> BTreeMap<String, Entry> {
        let mut all = BTreeMap::new();
        let mut add_directory = |prefix: &str, directory: &Path| {
            for (name, files) in plugin_files(directory, MAX_DEPTH) {
                let full_name = format!("{prefix}.{name}");
                all.entry(full_name.clone()).or_insert(Entry::Files(full_name, files));
            }
        };
        self.playbook_plugin_directories(kind)
            .iter()
            .for_each(|directory| add_directory("ansible.legacy", directory));
        for root in all_collection_roots(&self.playbook_dir.join("site.yml")) {
            for collection in all_installed(Kind::Collection, &root.join("ansible_collections")) {
                add_directory(
                    &collection.name,
                    &collection.path.join("plugins").join(plugin_subdirectory(kind)),
                );
            }
        }
        if let Some(ansible) = ansible_installation() {
            add_directory("ansible.builtin", &builtin_directory(&ansible.package, kind));
        }
        if kind == "module" {
            // Built-in modules take precedence over installed ones.
            all.extend(
                BuiltinModule::all()
                    .into_iter()
                    .map(|builtin| (built_in::full_name(builtin), Entry::Builtin(builtin))),
            );
        }
        all
    }

    /// Looks up a plugin of a type by its short or fully qualified name.
    pub(super) fn find(&self, kind: &str, name: &str) -> Option<Entry> {
        let local_files = self
            .playbook_plugin_directories(kind)
            .iter()
            .find_map(|directory| plugin_files(directory, 1).remove(name));
        if let Some(files) = local_files {
            return Some(Entry::Files(name.to_owned(), files));
        }
        if kind == "module" {
            if is_builtin_module(name) {
                return BuiltinModule::named(name).map(Entry::Builtin);
            }
            // `library::find` follows redirects.
            let playbook_path = self.playbook_dir.join("site.yml");
            if let Some(path) = library::find(name, &self.module_dirs, &playbook_path) {
                let full_name = qualified_module_name(&path).unwrap_or_else(|| name.to_owned());
                return Some(Entry::Files(full_name, with_sidecar_files(&path)));
            }
        }
        let mut all = self.all(kind);
        let full_name =
            if name.contains('.') { name.to_owned() } else { format!("ansible.builtin.{name}") };
        all.remove(&full_name)
    }

    /// Returns a plugin's `short_description`. If it has none, returns `UNDOCUMENTED`, or `None`
    /// for filter and test files, which may contain several plugins.
    pub(super) fn summary(&self, kind: &str, entry: &Entry) -> Option<String> {
        let files = match entry {
            Entry::Builtin(builtin) => return Some(built_in::summary(*builtin)),
            Entry::Files(_, files) => files,
        };
        let short_description = files.iter().find_map(|path| {
            let text = documentation_source(path)?;
            // Parse only this key, because parsing the full documentation of thousands of modules
            // is slow.
            let at = text
                .match_indices("short_description:")
                .find(|(at, _)| {
                    text[..*at].rsplit('\n').next().is_none_or(|line| line.trim().is_empty())
                })?
                .0;
            let indent = text[..at].rsplit('\n').next().unwrap_or_default().len();
            let mut lines = text[at..].split_inclusive('\n');
            let first = lines.next().unwrap_or_default();
            let continuation_lines = lines.take_while(|line| {
                line.trim().is_empty() || line.len() - line.trim_start().len() > indent
            });
            let value =
                parse_yaml(path, &format!("{first}{}", continuation_lines.collect::<String>()))?;
            Some(value["short_description"].as_str().unwrap_or("UNDOCUMENTED").trim().to_owned())
        });
        short_description
            .or_else(|| (!matches!(kind, "filter" | "test")).then(|| "UNDOCUMENTED".to_owned()))
    }

    /// Returns a plugin's documentation, examples and return values in the form of
    /// `ansible-doc --json`.
    pub(super) fn documentation(&self, kind: &str, entry: &Entry) -> Json {
        let (full_name, files) = match entry {
            Entry::Builtin(builtin) => return built_in::documentation(*builtin),
            Entry::Files(full_name, files) => (full_name, files),
        };
        let read = files.iter().find_map(|path| Some((path, read_doc_sections(path)?)));
        let (path, [doc, examples, returns]) = match read {
            Some((path, parts)) => (path.clone(), parts),
            None => {
                (files.first().cloned().unwrap_or_default(), [Json::Null, Json::Null, Json::Null])
            }
        };
        let mut doc = match doc {
            Json::Object(doc) => doc,
            _ => Map::from_iter([("short_description".to_owned(), json!("UNDOCUMENTED"))]),
        };
        fragments::merge_fragments(&mut doc, &path);
        let collection = full_name.splitn(3, '.').take(2).collect::<Vec<_>>().join(".");
        let collection = if full_name.contains('.') { collection.as_str() } else { "" };
        let short = full_name.rsplit('.').next().unwrap_or(full_name);
        doc.insert("collection".into(), collection.into());
        doc.insert("filename".into(), path.display().to_string().into());
        doc.insert("plugin_name".into(), full_name.as_str().into());
        doc.entry("options").or_insert_with(|| json!({}));
        doc.insert(if kind == "module" { "module" } else { "name" }.into(), short.into());
        if kind == "module" {
            doc.insert("has_action".into(), has_action(&path).into());
        }
        if doc.contains_key("version_added") && !collection.is_empty() {
            doc.insert("version_added_collection".into(), collection.into());
        }
        json!({"doc": doc, "examples": examples, "metadata": null, "return": returns})
    }

    /// Returns the module or plugin directories that belong to the playbook.
    fn playbook_plugin_directories(&self, kind: &str) -> Vec<PathBuf> {
        match kind {
            "module" => self
                .module_dirs
                .iter()
                .cloned()
                .chain([self.playbook_dir.join("library")])
                .collect(),
            kind => vec![self.playbook_dir.join(format!("{kind}_plugins"))],
        }
    }
}

/// Returns the subdirectory of a collection's `plugins` directory for a plugin type.
fn plugin_subdirectory(kind: &str) -> &str {
    if kind == "module" { "modules" } else { kind }
}

/// Returns the directory for this plugin type in the ansible-core `package`.
fn builtin_directory(package: &Path, kind: &str) -> PathBuf {
    if kind == "module" { package.join("modules") } else { package.join("plugins").join(kind) }
}

/// Returns the fully qualified name of a module file, if the file is in a collection.
fn qualified_module_name(path: &Path) -> Option<String> {
    let (namespace, collection) = library::collection_of(path)?;
    let relative_path = path.to_str()?.rsplit_once("/plugins/modules/")?.1;
    Some(format!(
        "{namespace}.{collection}.{}",
        relative_path.rsplit_once('.').map_or(relative_path, |(name, _)| name).replace('/', ".")
    ))
}

/// Returns a file and the sibling files that may document it. Windows modules keep their
/// documentation in a separate file.
fn with_sidecar_files(path: &Path) -> Vec<PathBuf> {
    let sidecars = ["py", "yml", "yaml"].map(|extension_name| path.with_extension(extension_name));
    std::iter::once(path.to_path_buf())
        .chain(sidecars.into_iter().filter(|other| other != path && other.is_file()))
        .collect()
}

/// Returns true if the module has an action plugin of the same name.
fn has_action(path: &Path) -> bool {
    let directory = path.parent().and_then(Path::parent).map(|plugins| plugins.join("action"));
    directory
        .zip(path.file_stem())
        .is_some_and(|(directory, stem)| directory.join(stem).with_extension("py").is_file())
}

/// Returns the candidate plugin files in a directory, keyed by plugin name.
fn plugin_files(directory: &Path, depth: usize) -> BTreeMap<String, Vec<PathBuf>> {
    let mut found: BTreeMap<String, Vec<PathBuf>> = BTreeMap::new();
    let mut entries: Vec<PathBuf> = std::fs::read_dir(directory)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path())
        .collect();
    entries.sort();
    for path in entries {
        let Some(stem) = path
            .file_stem()
            .and_then(|stem| stem.to_str())
            .filter(|stem| !stem.starts_with(['_', '.']))
        else {
            continue;
        };
        if path.is_dir() {
            if depth > 1 {
                found.extend(
                    plugin_files(&path, depth - 1)
                        .into_iter()
                        .map(|(name, files)| (format!("{stem}.{name}"), files)),
                );
            }
        } else if path.extension().is_some_and(|extension_name| {
            ["py", "yml", "yaml", "ps1"].iter().any(|known| extension_name == *known)
        }) {
            found.entry(stem.to_owned()).or_default().push(path);
        }
    }
    found
}

/// Returns the `DOCUMENTATION` string of a Python file, or the whole text of any other file.
fn documentation_source(path: &Path) -> Option<String> {
    let text = std::fs::read_to_string(path).ok()?;
    if path.extension().is_some_and(|extension_name| extension_name == "py") {
        python::string_constant(&text, "DOCUMENTATION")
    } else {
        Some(text)
    }
}

/// Reads the `DOCUMENTATION`, `EXAMPLES` and `RETURN` sections of a Python or YAML file, in that
/// order.
fn read_doc_sections(path: &Path) -> Option<[Json; 3]> {
    let text = std::fs::read_to_string(path).ok()?;
    if path.extension().is_some_and(|extension_name| extension_name == "py") {
        let part = |name: &str| python::string_constant(&text, name);
        let returns = part("RETURN").and_then(|text| parse_yaml(path, &text)).unwrap_or_default();
        return Some([
            parse_yaml(path, &part("DOCUMENTATION")?)?,
            part("EXAMPLES").map_or(Json::Null, Json::String),
            returns,
        ]);
    }
    let Json::Object(mut all) = parse_yaml(path, &text)? else { return None };
    let mut part = |name: &str| all.remove(name).unwrap_or_default();
    Some([part("DOCUMENTATION"), part("EXAMPLES"), part("RETURN")])
}
