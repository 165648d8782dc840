//! Tests on real hosts and of the repository's documentation, one file per topic. They share one
//! test binary because linking takes longer than many of the tests, so declare each new file in its
//! directory's `mod.rs`.

mod bench;
mod clusters;
mod hosts;
mod plugin_options;
mod readme;
mod runs;
mod terminal;
mod turns;

use std::path::{Path, PathBuf};

/// A file that its parent module does not declare would never be compiled.
#[test]
fn every_test_file_is_declared() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests");
    assert_eq!(undeclared_files(&root, include_str!("main.rs")), Vec::<PathBuf>::new());
}

/// Lists the Rust files under `directory` that have no `mod` line. `parent` is the source of the
/// module that owns the directory.
fn undeclared_files(directory: &Path, parent: &str) -> Vec<PathBuf> {
    let mut undeclared = Vec::new();
    for entry in std::fs::read_dir(directory).expect("a test directory") {
        let path = entry.expect("a directory entry").path();
        let name = path.file_stem().expect("a file name").to_string_lossy();
        let file = if path.is_dir() { path.join("mod.rs") } else { path.clone() };
        let is_module = file.is_file()
            && file.extension().is_some_and(|extension| extension == "rs")
            && !["main", "mod"].contains(&&*name);
        let declaration = format!("mod {name};");
        let declares = |line: &str| line.trim_start_matches("pub(crate) ") == declaration;
        if is_module && !parent.lines().any(declares) {
            undeclared.push(file.clone());
        }
        if path.is_dir() {
            // A directory of fixtures has no module, so any Rust file in it is undeclared.
            let source = std::fs::read_to_string(&file)
                .or_else(|_| std::fs::read_to_string(path.with_extension("rs")))
                .unwrap_or_default();
            undeclared.extend(undeclared_files(&path, &source));
        }
    }
    undeclared
}
