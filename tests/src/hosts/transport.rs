//! Runs a host test over a message bus instead of SSH, so that differences between the transports
//! show up in tests that were not written for the bus.
//!
//! `ENGINE_TRANSPORT` selects `ssh`, `worker` or `outbound` for every test. The nextest profile of
//! the same name leaves out the tests that cannot use that transport.

use super::Hosts;
use crate::bus::{Bus, RunningProcess};
use crate::poll_until;
use crate::program::{binary_path, set_shared_environment};
use std::sync::{Arc, Mutex};

/// The directory of bus keys, relative to a home directory.
const BUS_KEYS_DIR: &str = ".config/engine/bus";

/// The bus over which a test reaches its hosts.
pub(super) struct BusTransport {
    /// `None` if the hosts connect to the bus themselves.
    worker: Option<RunningProcess>,
    /// The first request for a tunnel, which proves that the test has used the bus.
    first_handshake: Arc<Mutex<Vec<u8>>>,
    bus: Bus,
}

/// Returns the name of the bus transport for the current test, or `None` if it uses SSH.
fn selected_transport() -> Option<String> {
    let transport = std::env::var("ENGINE_TRANSPORT").ok().filter(|name| name != "ssh")?;
    assert!(["worker", "outbound"].contains(&&*transport), "unknown transport `{transport}`");
    // The test harness names each thread after its test.
    let test = std::thread::current().name().unwrap().to_owned();
    assert!(
        std::env::args().any(|argument| argument == test),
        "ENGINE_TRANSPORT needs a separate process for each test: use cargo-nextest"
    );
    Some(transport)
}

impl Hosts {
    /// Returns true if the hosts connect to a bus in this test, so that `engine` does not use sshd.
    pub fn are_outbound(&self) -> bool {
        self.transport.as_ref().is_some_and(BusTransport::is_outbound)
    }

    /// Gives an outbound-only host a new connection to the message bus. Does nothing for other
    /// hosts.
    pub fn reconnect_if_outbound(&self, index: usize) {
        if self.are_outbound() {
            restart_bus_agent(self, index);
        }
    }

    /// Returns a shell command that kills the host's end of `engine`'s connections as `user`.
    pub fn disconnect_command(&self, user: &str) -> String {
        if self.are_outbound() {
            "systemctl kill --kill-whom=main --signal=KILL engine-agent".to_owned()
        } else {
            format!("pkill -KILL -f '^sshd: {user}'")
        }
    }
}

impl BusTransport {
    /// Starts a bus for these hosts if the environment selects one, and makes every program that
    /// the test starts use it.
    pub(super) fn start_if_selected(hosts: &Hosts) -> Option<BusTransport> {
        let name = selected_transport()?;
        eprintln!("this test runs with ENGINE_TRANSPORT={name}");
        let bus = Bus::cluster(&hosts.gateway(), 1);
        let worker = if name == "worker" {
            bus.trust(&["worker"]);
            Some(bus.start_worker("worker", &["worker"]))
        } else {
            // Tests rename hosts in their inventories, but keep `ansible_host`.
            let addresses: Vec<String> = (0..hosts.count()).map(|n| hosts.address(n)).collect();
            bus.trust(&addresses.iter().map(String::as_str).collect::<Vec<_>>());
            None
        };
        let transport =
            BusTransport { worker, first_handshake: bus.tap_first("engine.worker.*"), bus };
        (0..hosts.count()).for_each(|index| transport.prepare_host(hosts, index));
        set_shared_environment(vec![
            ("ENGINE_BUS".into(), transport.bus.url().into()),
            ("ENGINE_BUS_FOLDER".into(), transport.bus.path("desk").join(BUS_KEYS_DIR).into()),
        ]);
        Some(transport)
    }

    /// Returns true if the hosts connect to the bus themselves.
    fn is_outbound(&self) -> bool {
        self.worker.is_none()
    }

    /// Connects a freshly booted outbound host to the bus. `engine enroll` would leave records in
    /// its ledger, which tests inspect.
    pub(super) fn prepare_host(&self, hosts: &Hosts, index: usize) {
        if !self.is_outbound() {
            return;
        }
        let (name, root) = (hosts.address(index), hosts.root(index));
        let (keys, directory) =
            (self.bus.path(&name).join(BUS_KEYS_DIR), root.join("opt/engine-bus"));
        std::fs::create_dir_all(&directory).unwrap();
        std::fs::copy(binary_path("engine"), directory.join("engine")).unwrap();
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
        hosts.sh(index, "systemctl enable engine-agent");
        restart_bus_agent(hosts, index);
    }
}

/// Starts or restarts a host's connection to the message bus, and waits until it is ready.
fn restart_bus_agent(hosts: &Hosts, index: usize) {
    hosts.sh(index, "systemctl restart engine-agent");
    let log = "journalctl -q -o cat \
        _SYSTEMD_INVOCATION_ID=$(systemctl show -p InvocationID --value engine-agent)";
    poll_until(|| hosts.sh(index, log).contains("waits for controllers").then_some(()))
        .expect("a host on the bus");
}

impl Drop for BusTransport {
    fn drop(&mut self) {
        set_shared_environment(Vec::new());
        let was_used =
            String::from_utf8_lossy(&self.first_handshake.lock().unwrap()).contains("MSG ");
        assert!(
            was_used || std::thread::panicking(),
            "this test never used the bus; if it cannot, exclude it in .config/nextest.toml"
        );
    }
}
