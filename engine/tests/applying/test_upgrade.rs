//! `engine test --from`, which tests the upgrade from an earlier revision.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::launcher;
use std::fs;
use std::path::PathBuf;
use std::process::{Command, Stdio};

const INSTALL: &str = "
  - copy: {dest: '{{ out }}/schema', content: '{{ version }}', force: false}
  - copy: {dest: '{{ out }}/program', content: '{{ version }}'}";
const HEALTH_CHECK: &str = "
  - {command: 'cmp {{ out }}/schema {{ out }}/program', changed_when: false}";

struct Repository(tempfile::TempDir);

impl Repository {
    /// Commits these tasks with version 1, and sets version 2 in the work tree.
    fn new(tasks: &str) -> Repository {
        let repository = Repository(tempfile::tempdir().unwrap());
        fs::create_dir_all(repository.path("site/inventory/group_vars")).unwrap();
        repository.write("inventory/hosts", "a ansible_connection=local\n");
        repository.write("inventory/group_vars/all.yaml", "version: '1'");
        repository.write_tasks(tasks);
        for line in ["init -q", "add .", "-c user.name=a -c user.email=a@b commit -qm old"] {
            let mut git = Command::new("git");
            git.current_dir(repository.path("site")).args(line.split(' '));
            assert!(git.status().unwrap().success());
        }
        repository.write("inventory/group_vars/all.yaml", "version: '2'");
        repository
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.path("site").join(name), text).unwrap();
    }

    fn write_tasks(&self, tasks: &str) {
        self.write("site.yaml", &format!("- hosts: all\n  gather_facts: false\n  tasks:{tasks}\n"));
    }

    /// Runs `engine` with an empty directory in the variable `out`.
    fn engine(&self, code: i32, line: &str) -> String {
        let out = tempfile::tempdir().unwrap();
        let mut command =
            launcher::isolated(self.0.path(), self.0.path(), out.path().join("state"));
        command.current_dir(self.path("site")).args(line.split(' ')).stdin(Stdio::null());
        command.args(["--yes", "-e", &format!("out={}", out.path().display())]);
        launcher::run(&mut command, code)
    }
}

#[test]
fn a_missing_migration_fails_only_the_upgrade() {
    let tasks = format!("{INSTALL}{HEALTH_CHECK}");
    let repository = Repository::new(&tasks);
    repository.engine(0, "apply -i inventory");
    for inventory in ["inventory", "inventory/hosts"] {
        let output = repository.engine(3, &format!("test --from HEAD -i {inventory}"));
        assert!(output.contains("passed  an apply of HEAD"), "{output}");
        assert!(output.contains("failed  a saved plan upgrades"), "{output}");
    }
    repository.write_tasks(&tasks.replace("force: false", "force: true"));
    let output = repository.engine(0, "test --from HEAD -i inventory");
    assert_eq!(output.matches("passed  ").count(), 4, "{output}");
    assert!(!output.contains("warning"), "{output}");

    repository.write_tasks(&format!("{INSTALL}\n  - command: 'true'"));
    let output = repository.engine(3, "test --from HEAD -i inventory");
    assert!(output.contains("failed  a plan has nothing more to do"), "{output}");
}

#[test]
fn neither_revision_reaches_other_hosts() {
    let socket = "vars: {ansible_connection: socket, ansible_host: '{{ out }}/socket'}";
    let delegated = format!("\n  - {{ping: {{}}, delegate_to: other, {socket}}}");
    let redirected = format!("\n  - {{ping: {{}}, {socket}}}");
    for (old, new, message) in [
        (delegated.as_str(), INSTALL, "not a host of this test"),
        (INSTALL, delegated.as_str(), "not a host of this test"),
        (redirected.as_str(), INSTALL, "at an address other than"),
    ] {
        let repository = Repository::new(old);
        repository.write_tasks(new);
        let output = repository.engine(3, "test --from HEAD -i inventory");
        assert!(output.contains(message), "{output}");
    }
}

#[test]
fn the_old_revision_has_its_own_playbook_and_the_current_hosts() {
    let repository = Repository::new("\n  - assert: {that: inventory_hostname == 'b'}");
    repository.write("inventory/hosts", "b ansible_connection=local\n");
    let output = repository.engine(0, "test --from HEAD -i inventory");
    assert!(output.contains("both revisions use the current"), "{output}");

    repository.write("new.yaml", "- hosts: all\n");
    let output = repository.engine(1, "test --from HEAD -i inventory new.yaml");
    assert!(output.contains("has no playbook `new.yaml`"), "{output}");
}
