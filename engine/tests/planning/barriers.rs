//! Barriers: points at which hosts wait for each other to preserve Ansible's task order.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::launcher;

/// Counts the barriers in a two-host play with these tasks.
fn count_barriers(tasks: &str) -> usize {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts"), "a\nb\n").unwrap();
    std::fs::write(
        directory.path().join("site.yaml"),
        format!("- hosts: all\n  gather_facts: false\n  tasks: [{tasks}]\n"),
    )
    .unwrap();
    let mut engine = launcher::engine();
    let output = engine
        .args(["graph", "-i", "hosts", "site.yaml"])
        .current_dir(directory.path())
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).matches("shape=point").count()
}

#[test]
fn libraries_wait_for_the_server_that_has_them() {
    let copy = "{copy: {dest: /srv/x, content: x}}";
    assert_eq!(count_barriers(&format!("{copy}, {copy}")), 0);
    // One barrier precedes the first install, because another host may be starting the package
    // server. Tasks after the last install wait until all hosts have started it.
    assert_eq!(count_barriers(&format!("{copy}, {{pip: {{name: one}}}}, {copy}")), 2);
    assert_eq!(
        count_barriers(&format!(
            "{copy}, {{pip: {{name: one}}}}, {{pip: {{name: two}}}}, {{npm: {{name: three, global: true}}}}, {copy}"
        )),
        4
    );
    assert_eq!(
        count_barriers(&format!(
            "{copy}, {{pip: {{name: one}}}}, {{command: 'true'}}, {{pip: {{name: two}}}}"
        )),
        3
    );
}
