//! The four guarantees of plans, for the sequences that need root.

use std::process::Command;
use tests::program::{binary_path, repository_root};
use tests::{Hosts, Program};

#[test]
#[ignore = "needs root and test hosts"]
fn generated_sequences_keep_them() {
    let output = Command::new("python3")
        .arg("-B")
        .arg(repository_root().join("tests/tools/plans/guarantees.py"))
        .args(["--system", "--seeds", "0-39", "--engine"])
        .arg(binary_path("engine"))
        .arg("--hosts-program")
        .arg(env!("CARGO_BIN_EXE_hosts"))
        .output()
        .expect("python3 starts");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.status.success(), "{text}");
}

#[test]
#[ignore = "needs test hosts"]
fn saved_plans_apply_whatever_earlier_tasks_grant_or_leave_missing() {
    let hosts = Hosts::for_test(1, &[]);
    hosts.sh(0, "useradd -m writer; install -d -g staff -m 775 /srv/pages; mkdir -m 700 /srv/own");
    let directory = tempfile::tempdir().expect("a directory");
    let directory = directory.path();
    let write = |name, text| std::fs::write(directory.join(name), text).expect("written");
    write("hosts.yaml", hosts.inventory("root"));
    let engine = |arguments: &[&str]| {
        Program::engine(arguments, directory, directory).run().expect_exit(0).out
    };
    let as_writer = "become: true, become_user: writer";
    for (tasks, check) in [
        (
            format!(
                "{{copy: {{dest: /etc/denied, content: x}}, {as_writer}, ignore_errors: true}}"
            ),
            "! test -e /etc/denied",
        ),
        (
            format!(
                "user: {{name: writer, groups: staff}}, \
                 {{copy: {{dest: /srv/pages/index, content: x}}, {as_writer}}}"
            ),
            "test -e /srv/pages/index",
        ),
        (
            format!(
                "file: {{path: /srv/own, owner: writer}}, \
                 {{copy: {{dest: /srv/own/index, content: x}}, {as_writer}}}"
            ),
            "test -e /srv/own/index",
        ),
        (
            "command: sh /dev/null, {systemd: {name: old, state: stopped}, failed_when: false}"
                .into(),
            "! systemctl is-active old",
        ),
    ] {
        write("site.yaml", format!("- {{hosts: all, gather_facts: false, tasks: [{tasks}]}}"));
        let plan = engine(&["plan", "-i", "hosts.yaml", "--out", "plan.json"]);
        assert!(!plan.contains("unit old"), "{plan}");
        engine(&["apply", "plan.json"]);
        hosts.sh(0, check);
    }
}
