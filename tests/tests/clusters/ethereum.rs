//! A real Ethereum chain on real hosts: planning, applying, repairing, growing and removing it.

use super::cluster::{can_connect, expect_refused, unreachable_inventory};
use serde_json::{Value, json};
use std::path::PathBuf;
use std::time::Duration;
use tests::ethereum::client_archive;
use tests::{System, poll_for, poll_until};

/// A node that starts or catches up on a busy machine can be unresponsive for minutes.
const TIMEOUT: Duration = Duration::from_secs(480);

/// The key of the first host's account.
const ACCOUNT_KEY: &str = "4c0883a69102937d6231471b5dbb6204fe5129617082792ae468d01a3f362318";

struct Chain {
    system: System,
    client: PathBuf,
}

impl Chain {
    fn new(count: usize) -> Chain {
        Chain { system: System::new("ethereum", count, &["nodejs"]), client: client_archive() }
    }

    fn write_inventory(&self, count: usize) {
        let head = self
            .system
            .sample_inventory_head()
            .replace("{{ inventory_dir }}/../ethereumjs.tar.gz", &self.client.to_string_lossy());
        let account = |index| {
            if index == 0 {
                format!("      ethereum_account: {ACCOUNT_KEY}\n")
            } else {
                String::new()
            }
        };
        self.system.write_inventory(&head, count, account);
    }

    fn rpc(&self, index: usize, method: &str, params: &Value) -> Value {
        let body = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params});
        let line = format!(
            "curl -sS --max-time 8 -H 'Content-Type: application/json' -d '{body}' http://127.0.0.1:8545"
        );
        let response = poll_for(TIMEOUT, || {
            serde_json::from_slice::<Value>(&self.system.hosts.run(index, &line).unwrap().stdout)
                .ok()
        });
        response.unwrap_or_else(|| panic!("node {index} does not answer {method}"))["result"]
            .clone()
    }

    /// Asserts that `count` nodes are fully connected and agree on the genesis block and on the
    /// newest block that all of them have.
    #[track_caller]
    fn expect_one_chain(&self, count: usize) {
        let expected_peers = format!("{:#x}", count - 1);
        let query_all = |method: &str, params: &Value| {
            (0..count).map(|index| self.rpc(index, method, params)).collect::<Vec<Value>>()
        };
        // After a partition, nodes need time to reconnect and to agree on the latest block.
        let agree = || {
            let heights = query_all("eth_blockNumber", &json!([]));
            let common = heights
                .iter()
                .map(|height| u64::from_str_radix(&height.as_str().unwrap()[2..], 16).unwrap())
                .min()
                .unwrap();
            let agree_on_block = |number: u64| {
                let blocks =
                    query_all("eth_getBlockByNumber", &json!([format!("{number:#x}"), false]));
                blocks[0]["hash"].is_string()
                    && blocks.iter().all(|block| block["hash"] == blocks[0]["hash"])
            };
            let fully_connected =
                query_all("net_peerCount", &json!([])).iter().all(|peers| *peers == expected_peers);
            (common > 0 && agree_on_block(0) && agree_on_block(common) && fully_connected)
                .then_some(())
        };
        let agreed = poll_for(TIMEOUT, agree).is_some();
        assert!(
            agreed,
            "{:?} {:?}",
            query_all("eth_blockNumber", &json!([])),
            query_all("net_peerCount", &json!([]))
        );
        // The check compares blocks only once, so it would fail while a fork is being resolved.
        let report = self.system.check(&[]).printed();
        assert_eq!(report.matches("EthereumJS/").count(), count, "{report}");
        assert!(report.contains(&format!(", signer, peers {}, height ", count - 1)), "{report}");
    }
}

#[test]
#[ignore = "needs test hosts"]
fn three_hosts_seal_one_chain() {
    let chain = Chain::new(4);
    let hosts = &chain.system.hosts;
    chain.write_inventory(3);
    chain.system.plan(&[], 2);
    expect_refused(
        &chain.system.plan(&["--limit", "ethereum-1"], 3),
        "ethereum-1",
        "identity of ethereum-0, ethereum-2",
    );
    chain.system.converge(&[]);
    chain.expect_one_chain(3);
    assert!(can_connect(hosts, 1, 0, 30303) && !can_connect(hosts, 3, 0, 30303));
    let genesis = hosts.sh(1, "cat /var/lib/ethereum/genesis.json");
    let first = chain.rpc(0, "eth_getBlockByNumber", &json!(["0x1", false]))["hash"].clone();

    // Every node seals blocks in turn. If one is disconnected, the others continue, and it catches
    // up later.
    let sealed = |index| {
        hosts.sh(index, "journalctl -u ethereum -o cat | grep -c 'Sealed block' || true").trim()
            != "0"
    };
    let all_sealed = || (0..3).all(sealed).then_some(());
    assert!(poll_for(TIMEOUT, all_sealed).is_some(), "a node never seals");
    hosts.unplug(2).unwrap();
    let height = || {
        chain
            .rpc(0, "eth_blockNumber", &json!([]))
            .as_str()
            .map(|hex| u64::from_str_radix(&hex[2..], 16).unwrap())
            .unwrap()
    };
    let before = height();
    let chain_advanced = || (height() > before + 2).then_some(());
    assert!(
        poll_for(TIMEOUT, chain_advanced).is_some(),
        "the chain stalls if one of three nodes is down"
    );
    hosts.plug(2).unwrap();
    chain.expect_one_chain(3);

    // Running key generation again by hand keeps the existing keys.
    let keys = "cat /var/lib/ethereum/{account,nodekey,node.json}";
    let before = hosts.sh(0, &format!("bash -c '{keys}'"));
    hosts.sh(0, "runuser -u ethereum -- node /opt/ethereum/keys.js /var/lib/ethereum $(ls /var/lib/ethereum/data)");
    assert_eq!(hosts.sh(0, &format!("bash -c '{keys}'")), before);
    chain.system.plan(&[], 0);

    // With --limit, a node keeps its peers and gets the genesis of the others. If another node
    // cannot be read, nothing changes.
    chain.system.plan(&["--limit", "ethereum-1"], 0);
    hosts.sh(1, "mv /var/lib/ethereum/genesis.json /root/");
    let unreachable = unreachable_inventory(&chain.system.checkout, "ethereum-0");
    expect_refused(
        &chain.system.engine(&["plan"], "site.yaml", &["-i", &unreachable]),
        "ethereum-1",
        "identity of ethereum-0",
    );
    chain
        .system
        .engine(&["apply", "--yes"], "site.yaml", &["--limit", "ethereum-1"])
        .expect_exit(0);
    assert_eq!(hosts.sh(1, "cat /var/lib/ethereum/genesis.json"), genesis);

    // A client that does not start is installed on only one host.
    hosts.sh(0, "cd /srv && mkdir node_modules && tar -czf empty.tar.gz node_modules");
    let empty = format!("ethereum_client={}", hosts.root(0).join("srv/empty.tar.gz").display());
    let unpacked = hosts.sh(1, "cat /opt/ethereum/unpacked");
    let broken = ["-e", &empty, "-e", "ethereum_timeout=3"];
    chain.system.engine(&["apply", "--yes"], "site.yaml", &broken).expect_exit(3);
    assert_eq!(hosts.sh(1, "cat /opt/ethereum/unpacked"), unpacked);
    chain.system.converge(&[]);

    // A killed service restarts automatically. A stopped one is reported and repaired.
    hosts.sh(1, "systemctl kill -s KILL ethereum");
    assert!(
        poll_until(|| (hosts.sh(1, "systemctl is-active ethereum || true").trim() == "active")
            .then_some(()))
        .is_some()
    );
    hosts.sh(2, "systemctl kill -s KILL ethereum; systemctl stop ethereum");
    let drift = chain.system.engine(&["drift", "-b"], "", &[]).expect_exit(2);
    assert!(drift.resources("ethereum-2").join("\n").contains("ethereum.service"), "{}", drift.out);

    // A wiped host fetches the chain from the others and continues it. A fourth host joins.
    hosts.sh(
        0,
        "systemctl kill -s KILL ethereum; systemctl stop ethereum; rm -rf /var/lib/ethereum /opt/ethereum /etc/systemd/system/ethereum.service; \
         systemctl daemon-reload",
    );
    chain.write_inventory(4);
    chain.system.converge(&[]);
    chain.expect_one_chain(4);
    assert_eq!(
        chain.rpc(0, "eth_getBlockByNumber", &json!(["0x1", false]))["hash"],
        first,
        "the chain restarted from genesis"
    );
    assert!(
        (0..4).all(|index| hosts.sh(index, "cat /var/lib/ethereum/genesis.json") == genesis),
        "the genesis changed"
    );

    chain.system.converge(&["-e", "ethereum_state=absent"]);
    for index in 0..4 {
        let list_leftovers = "ls -d /var/lib/ethereum /opt/ethereum /etc/systemd/system/ethereum.service 2>/dev/null || true; getent passwd ethereum || true";
        assert_eq!(hosts.sh(index, list_leftovers), "");
    }
}
