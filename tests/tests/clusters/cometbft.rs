//! The CometBFT example on the real program: a chain's life through saved plans, and an operator's slips.

use serde_json::Value;
use std::cell::RefCell;
use std::time::Duration;
use tests::program::installed_path;
use tests::{Program, Run, System, poll_for};

const KEY: &str = "/var/lib/cometbft/config/priv_validator_key.json";
const VALIDATORS: [usize; 4] = [0, 1, 2, 3];
const ALL: [usize; 5] = [0, 1, 2, 3, 4];

/// What the operator has written.
struct Inventory {
    nodes: Vec<usize>,
    /// How many of the first hosts the optional group lists.
    validators: usize,
    release: &'static str,
    restored_key: Option<(usize, String)>,
}

struct Network {
    system: System,
    inventory: RefCell<Inventory>,
    first_block: String,
}

impl Network {
    /// Starts a chain with one transaction, and boots one spare host.
    fn create(founders: usize, has_group: bool, release: &'static str) -> Network {
        let validators = if has_group { founders } else { 0 };
        let inventory =
            Inventory { nodes: (0..founders).collect(), validators, release, restored_key: None };
        let system = System::new("cometbft", founders + 1, &[]);
        let mut network =
            Network { system, inventory: inventory.into(), first_block: String::new() };
        network.deploy(|_| ());
        let result = network.rpc(0, "broadcast_tx_commit?tx=0x6b3d76").unwrap();
        assert_eq!(result["tx_result"]["code"], 0, "{result}");
        network.first_block = network.first_block_of(0).unwrap();
        network
    }

    fn edit(&self, edit: impl FnOnce(&mut Inventory)) {
        let (mut inventory, hosts) = (self.inventory.borrow_mut(), &self.system.hosts);
        edit(&mut inventory);
        let program = match inventory.release {
            "crashing" => self.system.checkout.path("crashing"),
            release => installed_path(&format!("cometbft-{release}")),
        };
        let mut text = self.system.sample_inventory_head().replace("    ansible_user: admin\n", "");
        text += &format!(
            "    cometbft_src: {}\n{}  hosts:\n",
            program.display(),
            hosts.connection_variables()
        );
        for &index in &inventory.nodes {
            let address = hosts.address(index);
            text += &format!(
                "    cometbft-{index}:\n      ansible_host: {address}\n      private_ip: {address}\n"
            );
            if let Some((_, key)) =
                inventory.restored_key.as_ref().filter(|(host, _)| *host == index)
            {
                text += &format!("      cometbft_restored_key: {}\n", Value::from(key.as_str()));
            }
        }
        if inventory.validators > 0 {
            text += &format!(
                "cometbft_validators:\n  hosts:\n    cometbft-[0:{}]:\n",
                inventory.validators - 1
            );
        }
        std::fs::write(self.system.checkout.path("inventory/cometbft.yaml"), text).unwrap();
    }

    /// Edits the inventory, and applies it through a saved plan.
    #[track_caller]
    fn deploy(&self, edit: impl FnOnce(&mut Inventory)) {
        self.edit(edit);
        self.run_as_saved("plan");
    }

    #[track_caller]
    fn run_as_saved(&self, command: &str) {
        self.system.engine(&[command, "--out", "plan.json"], "site.yaml", &[]).expect_exit(0);
        let checkout = &self.system.checkout;
        Program::engine(["apply", "--yes", "plan.json"], &checkout.home(), &checkout.root())
            .run()
            .expect_exit(0);
    }

    fn apply(&self, args: &[&str]) -> Run {
        self.system.engine(&["apply", "--yes"], "site.yaml", args)
    }

    /// Asserts that an apply fails with this message, and restarts none of these nodes.
    #[track_caller]
    fn expect_refusal(&self, args: &[&str], message: &str, nodes: &[usize]) {
        let before = self.processes(nodes);
        let run = self.apply(args);
        assert!(
            run.code != 0 && run.printed().contains(message),
            "expected `{message}`:\n{}",
            run.printed()
        );
        assert_eq!(self.processes(nodes), before);
    }

    /// Asserts that during the step, a validator stops only well after the previous one has started.
    #[track_caller]
    fn keeping_quorum(&self, step: impl FnOnce()) {
        let began: u64 = self.sh(0, "date +%s").trim().parse().unwrap();
        step();
        let time = |index: usize, event: &str| {
            let text = self.sh(
                index,
                &format!("systemctl show --timestamp=unix -P {event}Timestamp cometbft"),
            );
            text.trim().trim_start_matches('@').parse::<u64>().unwrap_or(0)
        };
        let mut downtimes = VALIDATORS
            .map(|index| (time(index, "ActiveExit"), time(index, "ActiveEnter")))
            .to_vec();
        downtimes.retain(|(_, started)| *started > began);
        downtimes.sort_unstable();
        assert!(
            !downtimes.is_empty() && downtimes.windows(2).all(|it| it[0].1 + 2 <= it[1].0),
            "{downtimes:?}"
        );
    }

    fn sh(&self, index: usize, line: &str) -> String {
        self.system.hosts.sh(index, line)
    }

    fn processes(&self, nodes: &[usize]) -> Vec<String> {
        nodes
            .iter()
            .map(|index| self.sh(*index, "systemctl show -P InvocationID cometbft"))
            .collect()
    }

    fn rpc(&self, index: usize, path: &str) -> Option<Value> {
        let output = self
            .system
            .hosts
            .run(index, &format!("curl -fsS -m 15 'http://127.0.0.1:26657/{path}'"));
        Some(serde_json::from_slice::<Value>(&output.unwrap().stdout).ok()?["result"].take())
    }

    fn first_block_of(&self, index: usize) -> Option<String> {
        Some(self.rpc(index, "block?height=1")?["block_id"]["hash"].as_str()?.to_owned())
    }

    fn height(&self, index: usize) -> Option<u64> {
        self.rpc(index, "status")?["sync_info"]["latest_block_height"].as_str()?.parse().ok()
    }

    fn votes(&self, index: usize) -> bool {
        self.rpc(index, "status").unwrap()["validator_info"]["voting_power"] == "10"
    }

    /// Asserts that the nodes run `release`, and make blocks on the same chain, which has its transaction.
    #[track_caller]
    fn expect_chain(&self, nodes: &[usize], release: &str) {
        let size = std::fs::metadata(installed_path(&format!("cometbft-{release}"))).unwrap().len();
        let highest = nodes.iter().filter_map(|index| self.height(*index)).max().unwrap_or(0);
        for &index in nodes {
            let is_higher = || self.height(index).filter(|height| *height > highest + 1);
            let height = poll_for(Duration::from_secs(120), is_higher);
            assert!(
                height.is_some(),
                "{index}:\n{}",
                self.sh(index, "journalctl -u cometbft -n 30 -o cat")
            );
            let running =
                self.sh(index, "stat -Lc %s /proc/$(systemctl show -P MainPID cometbft)/exe");
            assert_eq!(running.trim(), size.to_string(), "node {index} runs another release");
            assert_eq!(self.first_block_of(index).as_ref(), Some(&self.first_block));
            assert_eq!(
                self.rpc(index, "abci_query?data=0x6b").unwrap()["response"]["value"],
                "dg=="
            );
        }
    }

    /// Wipes a validator's host, and returns its key.
    fn lose(&self, index: usize) -> String {
        let key = self.sh(index, &format!("cat {KEY}"));
        self.system.hosts.replace(index).unwrap();
        key
    }
}

#[test]
#[ignore = "needs test hosts"]
fn the_example_survives_a_chains_life() {
    let network = Network::create(4, true, "0.38");
    network.expect_chain(&VALIDATORS, "0.38");
    network.edit(|inventory| inventory.nodes.reverse());
    network.system.plan(&[], 0);

    let before = network.processes(&VALIDATORS);
    network.deploy(|inventory| inventory.nodes = ALL.to_vec());
    assert_eq!(network.processes(&VALIDATORS), before);
    network.expect_chain(&ALL, "0.38");

    network.keeping_quorum(|| network.deploy(|inventory| inventory.release = "0.40"));
    network.expect_chain(&ALL, "0.40");
    network.keeping_quorum(|| network.run_as_saved("undo"));
    network.expect_chain(&ALL, "0.38");

    let restored_key = Some((1, network.lose(1)));
    let restore = |inventory: &mut Inventory| {
        (inventory.release, inventory.restored_key) = ("0.38", restored_key)
    };
    network.keeping_quorum(|| network.deploy(restore));
    network.expect_chain(&ALL, "0.38");
    assert!(network.votes(1));
    network.system.plan(&[], 0);
}

#[test]
#[ignore = "needs test hosts"]
fn an_apply_repairs_a_chain() {
    let network = Network::create(4, false, "0.40");
    let drift = |code| network.system.engine(&["drift", "-b"], "", &[]).expect_exit(code).out;
    drift(0);

    network.sh(1, "systemctl stop cometbft");
    network.sh(2, "systemctl stop cometbft");
    assert!(drift(2).contains("not ready"));
    let survivors = network.processes(&[0, 3]);
    network.deploy(|_| ());
    assert_eq!(network.processes(&[0, 3]), survivors);
    network.expect_chain(&VALIDATORS, "0.40");

    network.sh(3, "systemctl kill --signal STOP cometbft");
    network.deploy(|_| ());
    network.expect_chain(&VALIDATORS, "0.40");

    // No single restart brings the quorum back.
    for index in VALIDATORS {
        network.sh(index, "systemctl kill --signal STOP cometbft");
    }
    network.deploy(|_| ());
    network.expect_chain(&VALIDATORS, "0.40");

    network.system.engine(&["run", "-b", "-m", "reboot", "cometbft"], "", &[]).expect_exit(0);
    network.expect_chain(&VALIDATORS, "0.40");
}

#[test]
#[ignore = "needs test hosts"]
fn slips_in_an_upgrade_do_not_halt_the_chain() {
    let network = Network::create(4, false, "0.38");
    network.expect_refusal(&["-e", "cometbft_chain=shop-2"], "chain_id", &VALIDATORS);
    let checksum = format!("cometbft_checksum=sha256:{}", "0".repeat(64));
    network.expect_refusal(&["-e", &checksum], "checksum", &VALIDATORS);
    let disk = ["-e", "cometbft_disk=tmpfs", "-e", "cometbft_fstype=tmpfs"];
    network.expect_refusal(&disk, "would hide the genesis", &VALIDATORS);

    std::fs::write(network.system.checkout.path("crashing"), "#!/bin/sh\nexit 1\n").unwrap();
    network.edit(|inventory| inventory.release = "crashing");
    network.expect_refusal(&[], "cometbft.service", &[1, 2, 3]);
    network.sh(1, "systemctl restart cometbft");
    network.expect_chain(&[1, 2, 3], "0.38");

    network.edit(|inventory| inventory.release = "0.40");
    network.expect_refusal(
        &["--limit", "cometbft-1"],
        "while cometbft-0 is unavailable",
        &[1, 2, 3],
    );
    network.apply(&["--limit", "cometbft-0"]).expect_exit(0);
    network.keeping_quorum(|| drop(network.apply(&["--limit", "cometbft-1"]).expect_exit(0)));

    network.system.hosts.unplug(0).unwrap();
    network.expect_refusal(&["-T", "3"], "while cometbft-0 is unavailable", &[1, 2, 3]);
    network.system.hosts.plug(0).unwrap();
    network.expect_chain(&[0, 1], "0.40");

    network.sh(3, "systemctl stop cometbft");
    // A block now needs the vote of the node that was cut off. A plan made before it votes would
    // restart it, and soon be stale.
    network.expect_chain(&[0, 1], "0.40");
    network.keeping_quorum(|| network.deploy(|_| ()));
    network.expect_chain(&VALIDATORS, "0.40");
}

#[test]
#[ignore = "needs test hosts"]
fn slips_with_keys_lose_no_key_and_sign_nothing_twice() {
    let network = Network::create(4, false, "0.40");
    let keys = || VALIDATORS.map(|index| network.sh(index, &format!("cat {KEY}")));
    let before = keys();
    let for_all = serde_json::json!({"cometbft_restored_key": before[1]}).to_string();
    network.expect_refusal(&["-e", &for_all], "Another node has the key", &VALIDATORS);

    // The validator's former host has left the inventory, but still runs.
    network
        .edit(|it| (it.nodes, it.restored_key) = (vec![0, 2, 3, 4], Some((4, before[1].clone()))));
    network.apply(&["--limit", "cometbft-4"]).expect_exit(3);
    assert_ne!(network.sh(4, &format!("cat {KEY}")), before[1]);
    network.edit(|it| (it.nodes, it.restored_key) = (ALL.to_vec(), Some((4, before[1].clone()))));
    network.expect_refusal(&[], "Another node has the key", &VALIDATORS);
    assert_eq!(keys(), before);

    // The key is set one apply late.
    network.lose(1);
    let others = network.processes(&[0, 2, 3]);
    network.deploy(|it| (it.nodes, it.restored_key) = (VALIDATORS.to_vec(), None));
    assert_eq!(network.processes(&[0, 2, 3]), others);
    let height = network.height(0).unwrap();
    network.deploy(|inventory| inventory.restored_key = Some((1, before[1].clone())));
    assert!(network.votes(1));
    assert_eq!(network.sh(1, &format!("ls {KEY}.* | wc -l")).trim(), "1");

    network.system.engine(&["undo", "--yes"], "site.yaml", &[]);
    let json = |text: &str| serde_json::from_str::<Value>(text).unwrap();
    assert_eq!(json(&keys()[1]), json(&before[1]));
    let state = json(&network.sh(1, "cat /var/lib/cometbft/data/priv_validator_state.json"));
    assert!(state["height"].as_str().unwrap().parse::<u64>().unwrap() > height);

    network.sh(0, &format!("mv {KEY} /root; ! systemctl restart cometbft; test ! -e {KEY}"));
}

#[test]
#[ignore = "needs test hosts"]
fn a_single_validator_is_upgraded_and_an_isolated_node_fails() {
    let network = Network::create(1, true, "0.38");
    network.deploy(|inventory| inventory.release = "0.40");
    network.expect_chain(&[0], "0.40");

    network.sh(1, "iptables -A OUTPUT -p tcp --dport 26656 -j DROP");
    network.edit(|inventory| inventory.nodes = vec![0, 1]);
    network.expect_refusal(&[], "does not follow the chain", &[0]);

    let destroy = network.system.engine(&["destroy", "--yes"], "site.yaml", &[]);
    assert!([0, 2].contains(&destroy.code), "{}", destroy.printed());
    assert_eq!(network.height(0), None);
    network.sh(0, &format!("test -s {KEY}"));
}
