//! Checks module declarations and imports: no cycles between the top-level modules of a crate, and no
//! forgotten test files.

use crate::support::source::{SourceModule, product_modules, read_crate};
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

fn repository_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().join(name)
}

/// Returns the modules of all crates under `engine` and `modules`.
fn all_modules() -> Vec<SourceModule> {
    let mut crates = vec![repository_path("engine"), repository_path("modules")];
    for parent in crates.clone() {
        crates.extend(std::fs::read_dir(parent).unwrap().map(|entry| entry.unwrap().path()));
    }
    crates.iter().flat_map(|directory| product_modules(&directory.join("src"))).collect()
}

#[test]
fn modules_have_no_import_cycles() {
    let mut count = 0;
    for directory in CRATES {
        let modules = product_modules(&repository_path(directory));
        let mut imports = DiGraphMap::<&str, ()>::new();
        for module in &modules {
            let Some(importer) = module.name.first() else {
                continue;
            };
            for path in module.paths.iter().map(|path| &path.segments) {
                let levels_up = path.iter().take_while(|segment| *segment == "super").count();
                if path[0] == "crate" {
                    imports.add_edge(importer, &path[1], ());
                } else if levels_up == module.name.len() && levels_up < path.len() {
                    imports.add_edge(importer, &path[levels_up], ());
                }
            }
        }
        count += imports.edge_count();
        let cycle = tarjan_scc(&imports).into_iter().find(|cycle| cycle.len() > 1);
        assert_eq!(cycle, None, "{directory}");
    }
    assert!(count > 200, "{count} imports");
}

/// Checks that each layer of a module imports only from the layers before it.
fn assert_layers(directory: &str, parent: &[&str], layers: &[&str]) {
    let position = |path: &[String]| {
        let (start, rest) = path.split_at_checked(parent.len())?;
        layers
            .iter()
            .position(|layer| start == parent && rest.first().is_some_and(|it| it == layer))
    };
    let (mut count, mut upward) = (0, BTreeSet::new());
    for module in product_modules(&repository_path(directory)) {
        let Some(own) = position(&module.name) else { continue };
        for path in module.paths.iter().map(|path| &path.segments) {
            let levels_up = path.iter().take_while(|segment| *segment == "super").count();
            let absolute = match levels_up {
                0 if path[0] == "crate" => path[1..].to_vec(),
                0 => continue,
                _ => [&module.name[..module.name.len() - levels_up], &path[levels_up..]].concat(),
            };
            let Some(imported) = position(&absolute) else { continue };
            count += 1;
            if imported > own {
                upward.insert(format!("{} -> {}", module.name.join("::"), absolute.join("::")));
            }
        }
    }
    assert!(count > 50 && upward.is_empty(), "{count} imports; upward: {upward:#?}");
}

#[test]
fn apply_is_layered() {
    let layers =
        "outcome run context module action loop_items offline task play maintenance explain";
    assert_layers("engine/run/src", &["apply"], &layers.split(' ').collect::<Vec<_>>());
}

#[test]
fn the_files_of_the_ledger_have_no_import_cycles() {
    let mut modules = product_modules(&repository_path("modules/host/src"));
    modules.retain(|module| module.name.len() > 2 && module.name[..2] == ["records", "ledger"]);
    let mut imports = DiGraphMap::<&[String], ()>::new();
    for module in &modules {
        for path in module.paths.iter().map(|path| &path.segments) {
            let levels_up = path.iter().take_while(|segment| *segment == "super").count();
            let absolute = match levels_up {
                0 if path[0] == "crate" => path[1..].to_vec(),
                0 => continue,
                _ => [&module.name[..module.name.len() - levels_up], &path[levels_up..]].concat(),
            };
            let candidates = modules.iter().filter(|other| absolute.starts_with(&other.name));
            let Some(imported) = candidates.max_by_key(|other| other.name.len()) else { continue };
            // A module and its submodules are one unit.
            if !module.name.starts_with(&imported.name) {
                imports.add_edge(&module.name, &imported.name, ());
            }
        }
    }
    assert!(imports.edge_count() > 150, "{} imports", imports.edge_count());
    assert_eq!(tarjan_scc(&imports).into_iter().find(|cycle| cycle.len() > 1), None);
}

/// A file that its parent module does not declare would never be compiled.
#[test]
fn every_test_file_is_declared() {
    for directory in ["engine/tests", "tests/tests"].map(repository_path) {
        let modules = read_crate(&directory.join("main.rs"));
        let mut pending = vec![directory];
        while let Some(path) = pending.pop() {
            if path.is_dir() {
                pending.extend(path.read_dir().unwrap().map(|entry| entry.unwrap().path()));
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                assert!(modules.iter().any(|module| module.file == path), "{}", path.display());
            }
        }
    }
}

/// The local files lack the accounts of a directory, and the C library's lookups lack NSS plugins.
#[test]
fn names_are_resolved_by_the_name_service() {
    for module in all_modules() {
        let text = std::fs::read_to_string(&module.file).unwrap();
        let bypass = text.lines().take_while(|line| *line != "#[cfg(test)]").find(|line| {
            line.contains("to_socket_addrs")
                || line.contains("read")
                    && ["\"/etc/passwd\"", "\"/etc/group\""].iter().any(|file| line.contains(file))
        });
        assert!(
            bypass.is_none() || module.file.ends_with("name_service.rs"),
            "{}: {bypass:?}",
            module.file.display()
        );
    }
}
