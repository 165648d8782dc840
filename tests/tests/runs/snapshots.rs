//! What `engine plan --record` saves about a real host.

use tests::{Hosts, Program};

const PLAYBOOK: &str = "
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - service: {name: kmod, state: started}
    - service: {name: systemd-journald, state: started}
    - {command: ssh -V, check_mode: false, changed_when: false, register: version}
";

#[test]
#[ignore = "needs test hosts"]
fn a_snapshot_has_unit_aliases_and_versions() {
    let hosts = Hosts::for_test(1, &[]);
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("ubuntu")).unwrap();
    std::fs::write(directory.path().join("site.yaml"), PLAYBOOK).unwrap();
    let args = ["plan", "-i", "hosts.yaml", "--record", "snapshot.json"];
    Program::engine(args, directory.path(), directory.path()).run().expect_exit(0);
    let snapshot = std::fs::read_to_string(directory.path().join("snapshot.json")).unwrap();
    assert!(snapshot.contains(r#""kmod": "systemd-modules-load.service""#), "{snapshot}");
    assert!(snapshot.contains("OpenSSH_") && !snapshot.contains("journald"), "{snapshot}");
}
