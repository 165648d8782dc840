//! A host's records survive reboots during an apply.

use std::path::Path;
use tests::{Hosts, Program, poll_until};

const BOOT_ID: &str = "cat /proc/sys/kernel/random/boot_id";

/// The login user and root each store a pending handler before the reboot.
const SITE: &str = "
- hosts: all
  gather_facts: false
  tasks:
    - {copy: {dest: /home/ubuntu/app.conf, content: '{{ method }}'}, notify: Migrate}
    - {copy: {dest: /etc/boot.conf, content: '{{ method }}'}, become: true, notify: '{{ method }}'}
  handlers:
    - {name: module, reboot: , become: true}
    - {name: Migrate, shell: echo migrated >>/var/log/migrations, become: true}
    - {name: command, shell: systemctl reboot; sleep 100, become: true, ignore_unreachable: true, ignore_errors: true}
";

fn project(hosts: &Hosts, user: &str, playbook: &str) -> tempfile::TempDir {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory(user)).unwrap();
    std::fs::write(directory.path().join("site.yaml"), playbook).unwrap();
    directory
}

#[track_caller]
fn engine(directory: &Path, command: &str) {
    let args = command.split(' ').chain(["-i", "hosts.yaml"]);
    Program::engine(args, directory, directory).run().expect_exit(0);
}

#[test]
#[ignore = "needs test hosts"]
fn handlers_at_and_after_a_reboot_run_once() {
    let hosts = Hosts::for_test(1, &[]);
    let directory = project(&hosts, "ubuntu", SITE);
    for method in ["module", "command"] {
        let boot = hosts.sh(0, BOOT_ID);
        engine(directory.path(), &format!("apply --yes -e method={method}"));
        // Only the module waits for the boot. After the command, the apply may end during the shutdown.
        let has_rebooted = || {
            let output = hosts.run(0, BOOT_ID).unwrap();
            (output.status.success() && output.stdout != boot.as_bytes()).then_some(())
        };
        let rebooted = if method == "module" { has_rebooted() } else { poll_until(has_rebooted) };
        assert!(rebooted.is_some(), "{method}");
        engine(directory.path(), &format!("plan --detailed-exitcode -e method={method}"));
        engine(directory.path(), "drift");
        assert_eq!(
            hosts.sh(0, "find /var/lib/engine/runs /home/ubuntu/.local/state/engine/runs -type f"),
            ""
        );
    }
    assert_eq!(hosts.sh(0, "cat /var/log/migrations"), "migrated\nmigrated\n");
    // The undo is partial, because commands have run.
    Program::engine(["undo", "--yes", "-i", "hosts.yaml"], directory.path(), directory.path())
        .run()
        .expect_exit(2);
    assert_eq!(hosts.sh(0, "cat /etc/boot.conf /home/ubuntu/app.conf"), "modulemodule");
}

#[test]
#[ignore = "needs test hosts"]
fn a_login_after_a_reboot_cancels_a_scheduled_rollback() {
    let hosts = Hosts::for_test(1, &[]);
    // The command simulates a long uptime, and a rollback that the shutdown has scheduled. The `reboot` module
    // would test a login first, so the host is rebooted by a command. sshd stops first, because a login during
    // the shutdown would predate the simulated uptime.
    let playbook = "
- hosts: all
  gather_facts: false
  tasks:
    - copy: {dest: /etc/ssh/sshd_config.d/alive.conf, content: ClientAliveInterval 300}
    - raw: for guard in /var/lib/engine/guards/*; do printf 99999999999 >$guard/access; touch $guard/left; done
    - {raw: systemctl stop ssh; systemctl reboot; sleep 100, ignore_unreachable: true, ignore_errors: true}
    - wait_for_connection: {delay: 5}
";
    engine(project(&hosts, "root", playbook).path(), "apply --yes");
    assert_eq!(hosts.sh(0, "cat /etc/ssh/sshd_config.d/alive.conf"), "ClientAliveInterval 300");
}
