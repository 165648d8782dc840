//! Runs a host test over a message bus instead of SSH, so that differences between the transports
//! show up in tests that were not written for the bus.
//!
//! `ENGINE_TRANSPORT` selects `ssh`, `worker` or `outbound` for any test. `ENGINE_LISTED_TRANSPORT`
//! does so only if `tests/transports` lists the test with that transport. Each test needs its own
//! process, as under nextest.

#![expect(clippy::unwrap_used, reason = "what cannot be set up ends the test")]

use super::Hosts;
use crate::bus::{Bus, Running};
use crate::program::{built, repository, set_shared_environment};
use crate::soon;

/// The directory of bus keys, relative to a home directory.
const KEYS: &str = ".config/engine/bus";

/// The bus over which a test reaches its hosts.
pub(super) struct BusTransport {
    /// `None` if the hosts connect to the bus themselves.
    worker: Option<Running>,
    bus: Bus,
}

/// Returns the name of the transport that the environment selects for this process's test.
fn selected() -> Option<String> {
    let listed = || {
        let transport = std::env::var("ENGINE_LISTED_TRANSPORT").ok()?;
        let list = std::fs::read_to_string(repository().join("tests/transports")).unwrap();
        let is_listed = list.lines().any(|line| {
            let mut words = line.split_whitespace();
            words.next().is_some_and(|test| std::env::args().any(|argument| argument == test))
                && words.any(|word| word == transport)
        });
        is_listed.then_some(transport)
    };
    std::env::var("ENGINE_TRANSPORT").ok().or_else(listed)
}

impl BusTransport {
    /// Starts a bus for these hosts if the environment selects one, and makes every program that
    /// the test starts use it.
    pub(super) fn start_if_selected(hosts: &Hosts) -> Option<BusTransport> {
        let name = selected().filter(|name| name != "ssh")?;
        assert!(["worker", "outbound"].contains(&name.as_str()), "unknown transport `{name}`");
        eprintln!("this test runs with ENGINE_TRANSPORT={name}");
        let bus = Bus::at(&hosts.gateway(), 1).expect("a NATS server");
        let worker = if name == "worker" {
            bus.trust(&["worker"]);
            Some(bus.work("worker", &["worker"]))
        } else {
            // Tests rename hosts in their inventories, but keep `ansible_host`.
            let addresses: Vec<String> = (0..hosts.count()).map(|n| hosts.address(n)).collect();
            bus.trust(&addresses.iter().map(String::as_str).collect::<Vec<_>>());
            None
        };
        let transport = BusTransport { worker, bus };
        (0..hosts.count()).for_each(|index| transport.prepare_host(hosts, index));
        set_shared_environment(vec![
            ("ENGINE_BUS".into(), transport.bus.url().into()),
            ("ENGINE_BUS_FOLDER".into(), transport.bus.path("desk").join(KEYS).into()),
        ]);
        Some(transport)
    }

    /// Returns true if the hosts connect to the bus themselves.
    pub(super) fn is_outbound(&self) -> bool {
        self.worker.is_none()
    }

    /// Connects a freshly booted outbound host to the bus. `engine enroll` would leave records in
    /// its ledger, which tests inspect.
    pub(super) fn prepare_host(&self, hosts: &Hosts, index: usize) {
        if !self.is_outbound() {
            return;
        }
        let (name, root) = (hosts.address(index), hosts.root(index));
        let (keys, directory) = (self.bus.path(&name).join(KEYS), root.join("opt/engine-bus"));
        std::fs::create_dir_all(&directory).unwrap();
        std::fs::copy(built("engine"), directory.join("engine")).unwrap();
        for file in ["key", "controllers"] {
            std::fs::copy(keys.join(file), directory.join(file)).unwrap();
        }
        let unit = format!(
            "[Service]\n\
             ExecStart=/opt/engine-bus/engine agent --bus {} --bus-folder /opt/engine-bus --name {name}\n\
             Environment=HOME=/root\nRestart=always\nRestartSec=1\nKillMode=process\n\
             [Install]\nWantedBy=multi-user.target\n",
            self.bus.url()
        );
        std::fs::write(root.join("etc/systemd/system/engine-agent.service"), unit).unwrap();
        hosts.sh(index, "systemctl enable --now engine-agent");
        let log = || hosts.sh(index, "journalctl -q -o cat -u engine-agent");
        soon(|| log().contains("waits for controllers").then_some(())).expect("a host on the bus");
    }
}

impl Drop for BusTransport {
    fn drop(&mut self) {
        set_shared_environment(Vec::new());
    }
}
