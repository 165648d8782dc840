//! Runs tasks on one real host.

use crate::hosts::Kind;
use crate::{Hosts, Program, Run};
use std::path::Path;

/// One host, and a working directory for its playbooks.
pub struct HostFixture {
    /// The host.
    pub hosts: Hosts,
    directory: tempfile::TempDir,
}

impl HostFixture {
    /// Boots a host with these Debian packages.
    pub fn new(packages: &[&str]) -> HostFixture {
        HostFixture::of(Hosts::for_test(1, packages))
    }

    /// Boots a host of a kind. Tasks run as that kind's login user.
    pub fn on(kind: Kind, packages: &[&str]) -> HostFixture {
        HostFixture::of(Hosts::for_test_on(kind, 1, packages))
    }

    /// Boots a host for tests of how the agent reaches it.
    pub fn without_agent() -> HostFixture {
        HostFixture::of(Hosts::for_test_without_agent(1, &[]))
    }

    fn of(hosts: Hosts) -> HostFixture {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory(hosts.kind().login()))
            .unwrap();
        HostFixture { hosts, directory }
    }

    /// The working directory.
    pub fn path(&self) -> &Path {
        self.directory.path()
    }

    /// Writes the tasks to a playbook and runs it with an `engine` subcommand, such as `["plan"]`.
    pub fn engine(&self, command: &[&str], tasks: &str) -> Run {
        let tasks: String =
            tasks.trim_matches('\n').lines().map(|line| format!("    {line}\n")).collect();
        std::fs::write(
            self.path().join("site.yaml"),
            format!("- hosts: all\n  gather_facts: false\n  tasks:\n{tasks}"),
        )
        .unwrap();
        let args = command.iter().copied().chain(["-i", "hosts.yaml", "site.yaml"]);
        Program::engine(args, self.path(), self.path()).run()
    }

    /// Plans and applies tasks, asserts that nothing is left to do, and returns the first plan.
    #[track_caller]
    pub fn converge(&self, tasks: &str) -> Run {
        let plan = self.engine(&["plan"], tasks).expect_exit(0);
        self.engine(&["apply", "--yes"], tasks).expect_exit(0);
        self.engine(&["plan", "--detailed-exitcode"], tasks).expect_exit(0);
        plan
    }

    /// Runs a shell command on the host as root and returns its trimmed stdout.
    pub fn sh(&self, command: &str) -> String {
        self.hosts.sh(0, command).trim().to_owned()
    }
}
