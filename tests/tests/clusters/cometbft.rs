//! The CometBFT example lives through a chain's whole life, with saved plans.
//!
//! The nodes are Loom's stand-in, unless `ENGINE_TENDERMINT` is the absolute path of Tendermint 0.32.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use serde_json::Value;
use std::path::PathBuf;
use std::time::Duration;
use tests::program::{binary_path, repository_root};
use tests::{Program, Run, System, poll_for};

const CONFIG: &str = "/var/lib/cometbft/config";
const ALL: [usize; 5] = [0, 1, 2, 3, 4];
const LOST: usize = 1;
const SURVIVORS: [usize; 4] = [0, 2, 3, 4];

struct Network(System);

impl Network {
    /// Puts the node program and the releases on a host.
    fn publish(&self, index: usize) {
        let program =
            std::env::var_os("ENGINE_TENDERMINT").map_or(binary_path("loom"), PathBuf::from);
        let root = self.0.hosts.root(index);
        std::fs::copy(program, root.join("usr/bin/node-program")).unwrap();
        for release in 1..=4 {
            std::fs::write(root.join(format!("srv/cometbft-{release}")), release_text(release))
                .unwrap();
        }
    }

    fn write_inventory(&self, count: usize, release: u8, lost_host_variables: &str) {
        let digest = self.0.hosts.sh(0, &format!("sha256sum /srv/cometbft-{release} | cut -c -64"));
        let head = self.0.sample_inventory_head().replace("    ansible_user: admin\n", "")
            + &format!(
                "    cometbft_url: file:///srv/cometbft-{release}\n    cometbft_checksum: sha256:{digest}"
            )
            + "    cometbft_disk: tmpfs\n    cometbft_fstype: tmpfs\n";
        let own =
            |index| if index == LOST { lost_host_variables.to_owned() } else { String::new() };
        self.0.write_inventory(&head, count, own);
    }

    /// Saves a plan and applies it. Returns the plan.
    #[track_caller]
    fn deploy(&self, code: i32) -> Run {
        self.run_as_saved("plan", code)
    }

    /// Saves the plan of `command` and applies it. Returns the plan.
    #[track_caller]
    fn run_as_saved(&self, command: &str, code: i32) -> Run {
        let plan =
            self.0.engine(&[command, "--out", "plan.json"], "site.yaml", &[]).expect_exit(code);
        let checkout = &self.0.checkout;
        Program::engine(["apply", "--yes", "plan.json"], &checkout.home(), &checkout.root())
            .run()
            .expect_exit(code);
        plan
    }

    fn status(&self, index: usize) -> Option<Value> {
        let output = self.0.hosts.run(index, "curl -sS -m 5 http://127.0.0.1:26657/status");
        Some(serde_json::from_slice::<Value>(&output.unwrap().stdout).ok()?["result"].take())
    }

    fn height(&self, index: usize) -> Option<u64> {
        self.status(index)?["sync_info"]["latest_block_height"].as_str()?.parse().ok()
    }

    /// Asserts that the nodes run `release` with `genesis`, and that each passes the highest block so far.
    #[track_caller]
    fn expect_blocks(&self, step: &str, nodes: &[usize], release: u8, genesis: &str) {
        let highest = nodes.iter().filter_map(|index| self.height(*index)).max().unwrap();
        for &index in nodes {
            let sh = |line: &str| self.0.hosts.sh(index, line);
            assert_eq!(sh(&format!("cat {CONFIG}/genesis.json")), genesis, "{step}: node {index}");
            assert_eq!(sh("tail -n 1 /usr/local/bin/cometbft"), format!("# {release}\n"), "{step}");
            let is_higher = || self.height(index).filter(|height| *height > highest + 1);
            let height = poll_for(Duration::from_secs(180), is_higher);
            assert!(
                height.is_some(),
                "{step}: {index}\n{}",
                sh("journalctl -u cometbft -n 30 -o cat")
            );
        }
    }
}

fn release_text(release: u8) -> String {
    let adapter = repository_root().join("tests/hosts/stand-ins/cometbft-on-loom");
    format!("{}# {release}\n", std::fs::read_to_string(adapter).unwrap())
}

#[test]
#[ignore = "needs test hosts"]
fn the_example_survives_a_chains_life() {
    let network = Network(System::new("cometbft", ALL.len(), &[]));
    let System { hosts, .. } = &network.0;
    ALL.into_iter().for_each(|index| network.publish(index));
    network.write_inventory(4, 1, "");
    network.deploy(0);
    let genesis = hosts.sh(0, &format!("cat {CONFIG}/genesis.json"));
    assert_eq!(genesis.matches("pub_key\"").count(), 4, "{genesis}");
    network.expect_blocks("create", &ALL[..4], 1, &genesis);
    network.0.plan(&[], 0);

    network.write_inventory(5, 1, "");
    let plan = network.deploy(0);
    assert!(!plan.resources("cometbft-0").concat().contains("genesis"), "{}", plan.out);
    network.expect_blocks("join", &ALL, 1, &genesis);

    network.write_inventory(5, 2, "");
    let plan = network.deploy(0);
    assert!(plan.out.contains("restarted"), "{}", plan.out);
    network.expect_blocks("upgrade", &ALL, 2, &genesis);

    let key = hosts.sh(LOST, &format!("cat {CONFIG}/priv_validator_key.json"));
    hosts.sh(LOST, "systemctl stop cometbft");
    hosts.replace(LOST).unwrap();
    network.write_inventory(5, 3, "      ansible_user: no-such-user\n");
    network.deploy(4);
    network.expect_blocks("upgrade without a validator", &SURVIVORS, 3, &genesis);

    network.publish(LOST);
    let restored = format!("      cometbft_restored_key: {}\n", Value::from(key));
    network.write_inventory(5, 3, &restored);
    network.deploy(0);
    network.expect_blocks("restore", &ALL, 3, &genesis);
    assert_ne!(network.status(LOST).unwrap()["validator_info"]["voting_power"], "0");

    network.write_inventory(5, 4, &restored);
    network.deploy(0);
    network.run_as_saved("undo", 0);
    network.expect_blocks("undo", &ALL, 3, &genesis);

    // systemd takes a process that hangs for running.
    let drift = || network.0.engine(&["drift", "-b"], "", &[]).expect_exit(2).out;
    let before = drift();
    hosts.sh(4, "systemctl kill --signal STOP cometbft");
    let after = drift();
    assert!(!before.contains("not ready") && after.contains("not ready"), "{before}{after}");
    hosts.sh(4, "systemctl kill --signal CONT cometbft");

    let destroy = network.0.engine(&["destroy", "--yes"], "site.yaml", &[]);
    assert!([0, 2].contains(&destroy.code), "{}{}", destroy.out, destroy.err);
    assert!(ALL.iter().all(|index| network.status(*index).is_none()), "{}", destroy.err);
}
