//! Checks imports: no cycles between the top-level modules of a crate, and no deprecated aliases.

use petgraph::algo::tarjan_scc;
use petgraph::graphmap::DiGraphMap;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The crates that have several subjects. Cargo prevents cycles between the others.
const CRATES: [&str; 8] = [
    "engine/src",
    "engine/language/src",
    "engine/run/src",
    "engine/services/src",
    "modules/src",
    "modules/host/src",
    "modules/protocol/src",
    "modules/system/src",
];

/// Lists the source directories of all crates under `engine` and `modules`.
fn source_directories(root: &Path) -> Vec<PathBuf> {
    let mut crates = vec![root.join("engine"), root.join("modules")];
    for facade in crates.clone() {
        crates.extend(std::fs::read_dir(facade).unwrap().map(|entry| entry.unwrap().path()));
    }
    crates.iter().map(|path| path.join("src")).filter(|path| path.is_dir()).collect()
}

/// Lists a crate's source files, excluding tests.
fn source_files(directory: &Path) -> Vec<PathBuf> {
    let is_test = |path: &Path| {
        path.file_stem()
            .is_some_and(|name| name.to_string_lossy().ends_with("tests") || name == "test_support")
    };
    let paths = std::fs::read_dir(directory)
        .unwrap()
        .flatten()
        .map(|entry| entry.path())
        .filter(|path| !is_test(path));
    paths
        .flat_map(|path| if path.is_dir() { source_files(&path) } else { vec![path] })
        .filter(|path| path.extension().is_some_and(|end| end == "rs"))
        .collect()
}

/// Returns the names that follow the path prefix `from` in `code`, either singly or grouped in
/// braces.
fn names_after_prefix(code: &str, from: &str) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for (at, _) in code.match_indices(from) {
        let rest = &code[at + from.len()..];
        let (mut depth, mut is_start) = (0, true);
        for (at, letter) in rest.char_indices() {
            let is_word = letter.is_alphanumeric() || letter == '_';
            if is_word && is_start && depth <= 1 {
                found.insert(
                    rest[at..]
                        .split(|c: char| !c.is_alphanumeric() && c != '_')
                        .next()
                        .unwrap_or_default()
                        .to_owned(),
                );
            }
            is_start = matches!(letter, '{' | ',') || is_start && letter.is_whitespace();
            depth = match letter {
                '{' => depth + 1,
                '}' => depth - 1,
                _ => depth,
            };
            if depth == 0 {
                break;
            }
        }
    }
    found
}

#[test]
fn deprecated_paths_are_not_used() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let last_name = regex::Regex::new(r"(\w+)[,;}]").unwrap();
    let sources = source_directories(&root)
        .into_iter()
        .flat_map(|directory| source_files(&directory))
        .filter(|path| !path.to_string_lossy().contains("compat"));
    let sources: Vec<(PathBuf, String)> =
        sources.map(|path| (path.clone(), std::fs::read_to_string(path).unwrap())).collect();
    for (name, source_directory) in [("modules", "modules/src"), ("host", "modules/host/src")] {
        let compat =
            std::fs::read_to_string(root.join(source_directory).join("compat.rs")).unwrap();
        let top_level: String = compat
            .split("pub(crate) mod")
            .next()
            .unwrap()
            .lines()
            .filter(|line| !line.starts_with("//"))
            .collect();
        let deprecated: BTreeSet<String> =
            last_name.captures_iter(&top_level).map(|found| found[1].to_owned()).collect();
        assert!(deprecated.len() > 10, "{deprecated:?}");
        for (path, code) in &sources {
            let is_same_crate = path.starts_with(root.join(source_directory));
            let used = names_after_prefix(
                code,
                &if is_same_crate { "crate::".to_owned() } else { format!("use {name}::") },
            );
            let used: Vec<&String> =
                used.intersection(&deprecated).filter(|name| *name != "self").collect();
            assert!(used.is_empty(), "{} uses {used:?}", path.display());
        }
    }
}

/// Finds uses of an old item name by its path. Clippy finds uses of old method names.
#[test]
fn deprecated_item_names_are_not_used() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let reexport = regex::Regex::new(r"pub use (?:\w+::)+(\w+)::([^;]*);").unwrap();
    let alias = regex::Regex::new(r" as (\w+)").unwrap();
    let (compat_files, sources): (Vec<_>, Vec<_>) = source_directories(&root)
        .iter()
        .flat_map(|directory| source_files(directory))
        .map(|path| (std::fs::read_to_string(&path).unwrap(), path))
        .partition(|(_, path)| path.ends_with("compat.rs"));
    let (mut alias_count, mut uses) = (0, Vec::new());
    for (compat, _) in &compat_files {
        // The previous test covers the aliases at the crate root, which precede the submodules.
        let submodules = compat.split_once("pub(crate) mod").map_or("", |(_, rest)| rest);
        for (_, [module, items]) in reexport.captures_iter(submodules).map(|found| found.extract())
        {
            let old_names: BTreeSet<String> =
                alias.captures_iter(items).map(|found| found[1].to_owned()).collect();
            alias_count += old_names.len();
            let prefix = format!("::{module}::");
            for (code, path) in sources.iter().filter(|(code, _)| code.contains(&prefix)) {
                for name in names_after_prefix(code, &prefix).intersection(&old_names) {
                    uses.push(format!("{} uses {module}::{name}", path.display()));
                }
            }
        }
    }
    assert_eq!(uses, Vec::<String>::new());
    assert!(alias_count > 100, "{alias_count} aliases");
}

#[test]
fn modules_have_no_import_cycles() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let (tests, visibility) = (
        regex::Regex::new(r"(?s)#\[cfg\(test\)\]\s*mod tests \{.*").unwrap(),
        regex::Regex::new(r"pub\(in [^)]*\)").unwrap(),
    );
    let (mut count, mut cycles) = (0, Vec::new());
    for source_directory in CRATES {
        let source = root.join(source_directory);
        let mut imports = DiGraphMap::<&str, ()>::new();
        let found: Vec<(String, BTreeSet<String>)> = source_files(&source)
            .iter()
            .filter_map(|path| {
                let within = path.strip_prefix(&source).unwrap().with_extension("");
                let module: Vec<String> = within
                    .iter()
                    .map(|part| part.to_string_lossy().into_owned())
                    .filter(|part| part != "mod")
                    .collect();
                let code: String = std::fs::read_to_string(path)
                    .unwrap()
                    .lines()
                    .filter(|line| !line.trim_start().starts_with("//"))
                    .map(|line| format!("{line}\n"))
                    .collect();
                let code = visibility.replace_all(&tests.replace(&code, ""), "pub").into_owned();
                let mut names = names_after_prefix(&code, "crate::");
                names.extend(self::names_after_prefix(
                    &code,
                    &format!(" {}", "super::".repeat(module.len())),
                ));
                let importer = module
                    .first()
                    .filter(|name| !["compat", "lib", "main"].contains(&name.as_str()))?
                    .clone();
                Some((importer, names))
            })
            .collect();
        for (importer, names) in &found {
            for other in names.iter().filter(|other| {
                *other != importer && found.iter().any(|(known, _)| known == *other)
            }) {
                imports.add_edge(importer, other, ());
                count += 1;
            }
        }
        cycles.extend(
            tarjan_scc(&imports)
                .into_iter()
                .filter(|cycle| cycle.len() > 1)
                .map(|cycle| format!("{source_directory}: {}", cycle.join(", "))),
        );
    }
    assert_eq!(cycles, Vec::<String>::new());
    assert!(count > 400, "{count} imports");
}
