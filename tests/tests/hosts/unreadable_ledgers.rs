//! A ledger that the login user cannot see is not an absent ledger.

use tests::{Hosts, Program};

const SITE: &str = "
- hosts: all
  gather_facts: false
  become: true
  tasks:
    - copy: {dest: /etc/shop.conf, content: green}
    - {copy: {dest: /home/deploy/own, content: x}, become_user: deploy}
    - shell: echo ran >>/srv/log
    - command: test -e /srv/ready
";

#[test]
#[ignore = "needs test hosts"]
fn records_in_a_private_state_directory_are_read_or_reported() {
    let hosts = Hosts::for_test(1, &[]);
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("ubuntu")).unwrap();
    std::fs::write(directory.path().join("site.yaml"), SITE).unwrap();
    let engine = |code: i32, command: &str| {
        let args = command.split(' ').chain(["-i", "hosts.yaml"]);
        let run = Program::engine(args, directory.path(), directory.path()).run().expect_exit(code);
        run.out + &run.err
    };
    hosts.sh(0, "useradd -m deploy; echo 'Defaults umask=0077' >/etc/sudoers.d/umask");
    engine(3, "apply --yes");
    assert_eq!(hosts.sh(0, "stat -c %a /var/lib/engine"), "755\n");

    hosts.sh(0, "chmod 700 /var/lib/engine; touch /srv/ready");
    engine(0, "apply --yes --resume");
    assert_eq!(hosts.sh(0, "cat /srv/log"), "ran\n");

    // Another operator has no records that point to root.
    hosts.sh(0, "rm -rf /home/ubuntu/.local/state");
    assert!(engine(0, "history").contains("site.yaml"));
    for command in ["destroy --check", "undo --check"] {
        let output = engine(0, command);
        assert!(
            output.contains("/etc/shop.conf") && output.contains("/home/deploy/own"),
            "{output}"
        );
    }
    hosts.sh(0, "echo damaged >/home/deploy/.local/state/engine/ledger.json");
    assert!(engine(3, "drift").contains("deploy's ledger could not be read"));
    hosts.sh(0, "echo red >/etc/shop.conf");
    assert!(engine(2, "drift").contains("/etc/shop.conf"));

    hosts.sh(0, "echo 'ubuntu ALL=(ALL) PASSWD: ALL' >>/etc/sudoers");
    for command in ["drift", "history", "destroy --yes", "undo --yes", "project forget shop"] {
        let output = engine(3, command);
        assert!(output.contains("password") && !output.contains("nothing was applied"), "{output}");
    }
}
