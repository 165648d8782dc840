//! Undoes random playbooks, also with an undo that is killed at a random moment, and then undoes the
//! undo. Whatever differs from the expected state must be something that the undo has listed.

use super::playbook::Rng;
use super::{DEFAULT_SEED_COUNT, Site};
use crate::support::launcher::output_text;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Instant;

type Tree = BTreeMap<PathBuf, String>;

/// Runs an undo, and returns its output.
fn undo(site: &Site, more: &[&str]) -> String {
    let output = site.command(&[&["undo", "--yes", "-v"], more].concat()).output().unwrap();
    let text = output_text(&output);
    let code = if text.contains("Cannot be undone:") { 2 } else { 0 };
    assert_eq!(output.status.code(), Some(code), "{text}");
    text
}

/// Asserts that a site is as expected, except for the files that commands have made and the new
/// directories that hold them. `output` must list both.
fn assert_restored(site: &Site, expected: &Tree, command_files: &BTreeSet<PathBuf>, output: &str) {
    let found = site.snapshot_hosts(false);
    let listed = output.split_once("Cannot be undone:").map_or("", |(_, listed)| listed);
    assert!(command_files.is_empty() || listed.contains("commands"), "{output}");
    for path in found.keys().chain(expected.keys()).filter(|path| !command_files.contains(*path)) {
        if !expected.contains_key(path) && command_files.iter().any(|file| file.starts_with(path)) {
            assert!(listed.contains(&format!("out/{}", path.display())), "{output}");
        } else {
            assert_eq!(found.get(path), expected.get(path), "{}\n{output}", path.display());
        }
    }
}

/// Returns true for the files that the generated commands write.
fn is_made_by_command(path: &Path, playbook: &str) -> bool {
    let name = path.file_name().unwrap().to_string_lossy();
    path.parent().is_some_and(|parent| parent.extension().is_some_and(|end| end == "log"))
        || playbook.contains(&format!("/{name}.new && mv"))
}

fn check_seed(seed: u64) {
    let site = Site::new(seed);
    let original = site.snapshot_hosts(false);
    site.engine(0, &["apply", "--yes"]);
    let applied = site.snapshot_hosts(false);
    let history = site.engine(0, &["history", "--format=json"]);
    let history: serde_json::Value = serde_json::from_str(&history).unwrap();
    let run = history["a"][0]["id"].as_str().unwrap();
    let sources = std::fs::read_dir(site.0.path()).unwrap().map(|entry| entry.unwrap().path());
    let playbook: String = sources.filter_map(|path| std::fs::read_to_string(path).ok()).collect();
    let command_files: BTreeSet<PathBuf> =
        applied.keys().filter(|path| is_made_by_command(path, &playbook)).cloned().collect();

    let began = Instant::now();
    let output = undo(&site, &[]);
    let took = began.elapsed();
    assert_restored(&site, &original, &command_files, &output);
    undo(&site, &["--to", run]);
    assert_eq!(site.snapshot_hosts(false), applied, "undoing the undo did not restore the apply");

    // The changes are made in the second half, after the plan.
    let moment = took.mul_f64(0.4 + Rng(seed ^ 0xdead).below(600) as f64 / 1000.0);
    let mut command = site.command(&["undo", "--yes"]);
    let mut killed = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    std::thread::sleep(moment);
    killed.kill().unwrap();
    killed.wait().unwrap();
    let output = undo(&site, &[]);
    assert_restored(&site, &original, &command_files, &output);
    undo(&site, &["--to", run]);
    assert_eq!(
        site.snapshot_hosts(false),
        applied,
        "undoing an interrupted undo did not restore the apply"
    );
}

#[test]
fn random_playbooks_are_undone() {
    super::check_seeds(check_seed, DEFAULT_SEED_COUNT / 3);
}
