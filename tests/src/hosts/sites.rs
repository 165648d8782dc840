//! Partitions hosts into two networks with a packet filter that is invisible to the hosts
//! themselves.

use super::{Error, Hosts, call, io};

/// A network partition, removed on drop.
pub struct Partition<'a>(&'a Hosts);

impl Hosts {
    /// Puts the first `count` hosts in one network and the rest in another. Only `open_ports` are
    /// reachable between the two, and this machine cannot open new ssh connections to either.
    ///
    /// # Errors
    /// If the filter cannot be installed.
    pub fn partition(&self, count: usize, open: &str) -> Result<Partition<'_>, Error> {
        let list = |from: usize, to: usize| {
            (from..to).map(|index| self.address(index)).collect::<Vec<_>>().join(", ")
        };
        let (one, other) = (list(0, count), list(count, self.count()));
        let refuse = |from: &str, to: &str| {
            format!(
                "    ip saddr {{ {from} }} ip daddr {{ {to} }} tcp flags & (syn | ack) == syn tcp dport != {{ {open} }} drop\n"
            )
        };
        let rules = format!(
            "table bridge {} {{\n  chain between {{\n    type filter hook forward priority 0\n{}{}  }}\n  chain here {{\n    \
             type filter hook output priority 0\n    ip daddr {{ {one}, {other} }} tcp flags & (syn | ack) == syn tcp dport 22 drop\n  }}\n}}\n",
            self.table(),
            refuse(&one, &other),
            refuse(&other, &one)
        );
        // `nft` runs chrooted in the host's tree and finds the file there. Inside the running host,
        // the `/run` mount hides it.
        let file = self.root(0).join("run/parted");
        std::fs::write(&file, rules).map_err(io(&file))?;
        self.nft(&["-f", "/run/parted"])?;
        Ok(Partition(self))
    }

    /// Removes the partition.
    pub(super) fn remove_partition(&self) {
        // This usually fails because there is no partition.
        let _ = self.nft(&["delete", "table", "bridge", &self.table()]);
    }

    fn table(&self) -> String {
        format!("parted-{}", self.number.number)
    }

    /// Runs a host's `nft` binary in this machine's network namespace.
    fn nft(&self, args: &[&str]) -> Result<(), Error> {
        call("chroot", &[&[&*self.root(0).to_string_lossy(), "/usr/sbin/nft"], args].concat())
            .map(drop)
    }
}

impl Drop for Partition<'_> {
    fn drop(&mut self) {
        self.0.remove_partition();
    }
}
