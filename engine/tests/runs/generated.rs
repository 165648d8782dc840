//! Runs a sample of the generated projects in `tests/comparisons/projects`.

use crate::support::launcher;
use std::path::Path;
use std::process::Command;

fn compare(arguments: &[&str]) {
    let script =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/comparisons/projects/compare.py");
    let output = Command::new("python3")
        .arg("-B")
        .arg(script)
        .args(["--engine", launcher::ENGINE])
        .args(arguments)
        .output()
        .unwrap();
    assert!(
        output.status.success(),
        "{}{}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    );
}

#[test]
fn applies_match_ansible() {
    compare(&["--modes", "apply"]);
}

#[test]
fn saved_plans_match_ansible() {
    compare(&["--modes", "saved-plan"]);
}

#[test]
fn recaps_and_exit_codes_match_ansible() {
    compare(&["--modes", "ansible-playbook"]);
}

#[test]
fn applies_match_lockstep() {
    compare(&["--modes", "apply", "--against", "lockstep", "--seeds", "1000-1029"]);
}
