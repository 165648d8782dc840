//! Partitions hosts into two networks with a packet filter that is invisible to the hosts
//! themselves.

use super::{Error, Hosts, io_error, run_program};

/// The DSCP class that marks the harness's own SSH connections, so that a partition can let them
/// through. OpenSSH never uses this class by default.
pub(super) const HARNESS_DSCP: &str = "af11";

/// A network partition, removed on drop.
pub struct Partition<'a>(&'a Hosts);

impl Hosts {
    /// Puts the first `count` hosts in one network and the rest in another. Only `open_ports` are
    /// reachable between the two, and this machine cannot open new ssh connections to either,
    /// except with [`Hosts::run`] and [`Hosts::sh`].
    ///
    /// # Errors
    /// If the filter cannot be installed.
    pub fn partition(&self, count: usize, open_ports: &str) -> Result<Partition<'_>, Error> {
        let list = |from: usize, to: usize| {
            (from..to).map(|index| self.address(index)).collect::<Vec<_>>().join(", ")
        };
        let (first_network, second_network) = (list(0, count), list(count, self.count()));
        let drop_rule = |from: &str, to: &str| {
            format!(
                "    ip saddr {{ {from} }} ip daddr {{ {to} }} tcp flags & (syn | ack) == syn tcp dport != {{ {open_ports} }} drop\n"
            )
        };
        let rules = format!(
            "table bridge {} {{\n  chain between {{\n    type filter hook forward priority 0\n{}{}  }}\n  chain here {{\n    \
             type filter hook output priority 0\n    ip daddr {{ {first_network}, {second_network} }} ip dscp != {HARNESS_DSCP} tcp flags & (syn | ack) == syn tcp dport 22 drop\n  }}\n}}\n",
            self.nft_table_name(),
            drop_rule(&first_network, &second_network),
            drop_rule(&second_network, &first_network)
        );
        // `nft` runs chrooted in the host's tree and finds the file there. Inside the running host,
        // the `/run` mount hides it.
        let file = self.root(0).join("run/parted");
        std::fs::write(&file, rules).map_err(io_error(&file))?;
        self.nft(&["-f", "/run/parted"])?;
        Ok(Partition(self))
    }

    /// Removes the partition.
    pub(super) fn remove_partition(&self) {
        // This usually fails because there is no partition.
        let _ = self.nft(&["delete", "table", "bridge", &self.nft_table_name()]);
    }

    fn nft_table_name(&self) -> String {
        format!("parted-{}", self.number.number)
    }

    /// Runs a host's `nft` binary in this machine's network namespace.
    fn nft(&self, args: &[&str]) -> Result<(), Error> {
        run_program(
            "chroot",
            &[&[&*self.root(0).to_string_lossy(), "/usr/sbin/nft"], args].concat(),
        )
        .map(drop)
    }
}

impl Drop for Partition<'_> {
    fn drop(&mut self) {
        self.0.remove_partition();
    }
}
