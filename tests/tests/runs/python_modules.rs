//! Python modules on a real host, where each user has a warm interpreter and a library cache.

use tests::{Hosts, Program};

const MODULE: &str = "#!/usr/bin/python
import grp, os, pwd
from ansible.module_utils.basic import AnsibleModule
groups = [grp.getgrgid(id).gr_name for id in os.getgroups()]
AnsibleModule({}).exit_json(user=pwd.getpwuid(os.geteuid()).pw_name, groups=groups, parent=os.getppid())
";

const PLAYBOOK: &str = "
- hosts: all
  gather_facts: false
  tasks:
    - {identity: {}, register: login}
    - identity: {}
      become: true
      become_user: '{{ item }}'
      loop: [root, carol, nobody, root]
      register: others
    - {user: {name: ubuntu, groups: staff, append: true}, become: true}
    - meta: reset_connection
    - {identity: {}, register: later}
    - assert:
        that:
          - login.user == 'ubuntu' and 'staff' not in login.groups and 'staff' in later.groups
          - others.results | map(attribute='user') == ['root', 'carol', 'nobody', 'root']
          - others.results | map(attribute='parent') | unique | length == 3
";

#[test]
#[ignore = "needs test hosts"]
fn each_user_has_an_interpreter_that_ends_with_the_run() {
    let hosts = Hosts::for_test(1, &["python3-venv"]);
    let directory = tempfile::tempdir().unwrap();
    std::fs::create_dir(directory.path().join("library")).unwrap();
    for (name, text) in [
        ("hosts.yaml", hosts.inventory("ubuntu").as_str()),
        ("site.yaml", PLAYBOOK),
        ("library/identity.py", MODULE),
    ] {
        std::fs::write(directory.path().join(name), text).unwrap();
    }
    let arguments = ["apply", "--yes", "-i", "hosts.yaml", "site.yaml"];
    Program::engine(arguments, directory.path(), directory.path()).run().expect_exit(0);
    let owners = "stat -c '%U %a' /root/.cache/engine/python /home/carol/.cache/engine/python";
    assert_eq!(hosts.sh(0, owners).trim(), "root 700\ncarol 700");
    let list_leftovers = "pgrep -x python3 || ls -d /tmp/engine-*/*/library.zip 2>/dev/null";
    let wait =
        format!("for _ in $(seq 100); do ({list_leftovers}) >/dev/null || break; sleep 0.1; done");
    assert_eq!(hosts.sh(0, &format!("{wait}; {list_leftovers}; true")).trim(), "");
}
