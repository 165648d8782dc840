//! Where hosts wait for each other, as Ansible's order of tasks has them do.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::process::Command;

/// How often two hosts wait for each other in a play of these tasks.
fn waits(tasks: &str) -> usize {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("hosts"), "a\nb\n").unwrap();
    std::fs::write(folder.path().join("site.yaml"), format!("- hosts: all\n  gather_facts: false\n  tasks: [{tasks}]\n")).unwrap();
    let mut engine = Command::new(env!("CARGO_BIN_EXE_engine"));
    let output = engine.args(["graph", "-i", "hosts", "site.yaml"]).current_dir(folder.path()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).matches("shape=point").count()
}

#[test]
fn libraries_wait_for_the_server_that_has_them() {
    let copy = "{copy: {dest: /srv/x, content: x}}";
    assert_eq!(waits(&format!("{copy}, {copy}")), 0);
    // Before the first of them another host may have started the server; what comes after the last waits until all have begun.
    assert_eq!(waits(&format!("{copy}, {{pip: {{name: one}}}}, {copy}")), 2);
    assert_eq!(
        waits(&format!("{copy}, {{pip: {{name: one}}}}, {{pip: {{name: two}}}}, {{npm: {{name: three, global: true}}}}, {copy}")),
        4
    );
    assert_eq!(waits(&format!("{copy}, {{pip: {{name: one}}}}, {{command: 'true'}}, {{pip: {{name: two}}}}")), 3);
}
