//! Runs `tests/comparisons/plugins`, which checks the native plugins against their originals' option lists.

use std::process::Command;
use tests::program::{binary_path, repository_root};
use tests::python::ensure_ansible_venv;

#[test]
#[ignore = "needs Ansible from PyPI"]
fn every_option_is_honoured_or_refused() {
    // Only `ansible-doc` is needed.
    let ansible = ensure_ansible_venv("ansible-core-2.21.5", &["ansible-core==2.21.5"]).unwrap();
    let output = Command::new("python3")
        .arg("-B")
        .arg(repository_root().join("tests/comparisons/plugins/run.py"))
        .arg("--engine")
        .arg(binary_path("engine"))
        .arg("--ansible")
        .arg(ansible.join("bin"))
        .output()
        .unwrap();
    let (stdout, stderr) =
        (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "{stdout}{stderr}");
}
