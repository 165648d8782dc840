//! Plans, applies and checks a bundled playbook on test hosts, using its sample inventory.

use crate::checkout::Checkout;
use crate::program::repository_root;
use crate::{Hosts, Program, Run};
use std::fmt::Write;

/// A bundled system, with its playbook in `playbooks/NAME/` and its sample inventory in
/// `inventory/NAME.yaml`.
pub struct System {
    name: &'static str,
    /// The hosts that it runs on.
    pub hosts: Hosts,
    /// A copy of the project as users have it.
    pub checkout: Checkout,
}

impl System {
    /// Boots hosts with these packages.
    pub fn new(name: &'static str, count: usize, packages: &[&str]) -> System {
        System { name, hosts: Hosts::for_test(count, packages), checkout: Checkout::new() }
    }

    /// Returns the sample inventory up to its first list of hosts.
    ///
    /// # Panics
    /// If there is no sample inventory.
    pub fn sample_inventory_head(&self) -> String {
        let path = repository_root().join(format!("inventory/{}.yaml", self.name));
        let text =
            std::fs::read_to_string(&path).unwrap_or_else(|e| panic!("{}: {e}", path.display()));
        text.split_once("  hosts:\n").map_or(text.clone(), |(head, _)| head.to_owned())
    }

    /// Writes the inventory: `head`, the connection settings, and `count` hosts, each with the
    /// variables that `host_vars` returns.
    ///
    /// # Panics
    /// If the file cannot be written.
    pub fn write_inventory(&self, head: &str, count: usize, host_vars: impl Fn(usize) -> String) {
        let mut text = format!("{head}{}  hosts:\n", self.hosts.connection_variables());
        for index in 0..count {
            let (name, address) = (self.host_name(index), self.hosts.address(index));
            let _ = writeln!(
                text,
                "    {name}:\n      ansible_host: {address}\n      private_ip: {address}\n{}",
                host_vars(index)
            );
        }
        let path = self.checkout.path(format!("inventory/{}.yaml", self.name));
        std::fs::write(&path, text).unwrap_or_else(|e| panic!("{}: {e}", path.display()));
    }

    /// A host's name in the inventory.
    pub fn host_name(&self, index: usize) -> String {
        format!("{}-{index}", self.name)
    }

    /// Runs `engine` with the inventory and, unless `playbook` is empty, one of the system's
    /// playbooks.
    pub fn engine(&self, command: &[&str], playbook: &str, extra_args: &[&str]) -> Run {
        let (inventory, path) = (
            format!("inventory/{}.yaml", self.name),
            format!("playbooks/{}/{playbook}", self.name),
        );
        let playbooks: &[&str] = if playbook.is_empty() { &[] } else { &[&path] };
        let args = [command, &["-i", &inventory], playbooks, extra_args].concat();
        Program::engine(args, &self.checkout.home(), &self.checkout.root()).run()
    }

    /// Plans and asserts the detailed exit code, which indicates whether anything would change.
    #[track_caller]
    pub fn plan(&self, extra_args: &[&str], code: i32) -> Run {
        self.engine(&["plan", "--detailed-exitcode"], "site.yaml", extra_args).expect_exit(code)
    }

    /// Applies, then asserts that a plan has nothing left to do.
    #[track_caller]
    pub fn converge(&self, extra_args: &[&str]) {
        self.engine(&["apply", "--yes"], "site.yaml", extra_args).expect_exit(0);
        self.plan(extra_args, 0);
    }

    /// Runs the system's own `check.yaml`.
    #[track_caller]
    pub fn check(&self, extra_args: &[&str]) -> Run {
        self.engine(&["apply", "--yes"], "check.yaml", extra_args).expect_exit(0)
    }
}
