//! A Quorum Raft cluster on real hosts: planning, applying, repairing, growing, shrinking and
//! removing it.
//!
//! The nodes are stand-ins, unless `ENGINE_QUORUM_GETH` is the absolute path of GoQuorum's `geth`
//! (2.5 or later), with `bootnode` in the same directory.

mod membership;
mod mistakes;

use super::cluster::{expect_refused, unreachable_inventory};
use serde_json::{Value, json};
use stand_ins::release::copy_as;
use std::collections::BTreeMap;
use std::net::TcpListener;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use tests::checkout::Checkout;
use tests::http::{Request, serve};
use tests::links::lock;
use tests::program::{binary_path, repository_root};
use tests::{Hosts, Program, Run, poll_until};

const BACKENDS: &str = "/etc/quorum-backends.cfg";

/// Returns the path of `geth` or `bootnode`.
fn program(name: &str) -> PathBuf {
    match std::env::var_os("ENGINE_QUORUM_GETH").map(PathBuf::from) {
        Some(geth) if name == "geth" => geth,
        Some(geth) => geth.with_file_name(name),
        None => binary_path(name),
    }
}

/// Returns a free transfer of nothing on chain 10, which differs for each `number` from 1 to 127.
///
/// It needs no key: the signature (r = 1, s = `number`) is valid for some unused account.
fn transaction(number: u8) -> String {
    format!("0xdf808082520894{}80803701{number:02x}", "11".repeat(20))
}

/// The registrations, by node, in a mock Consul catalog.
type Entries = Arc<Mutex<BTreeMap<String, Value>>>;

fn handle_catalog_request(entries: &Entries, request: &Request) -> (u16, Value) {
    let body: Value = serde_json::from_slice(&request.body).unwrap_or_default();
    let node = body["Node"].as_str().unwrap_or_default().to_owned();
    let mut entries = lock(entries);
    match (request.method.as_str(), request.path.as_str()) {
        ("PUT", "/v1/catalog/register") => {
            let service = &body["Service"];
            let entry = json!({"Node": node, "Address": body["Address"], "ServiceID": service["ID"], "ServiceName": service["Service"],
                "ServiceAddress": service["Address"], "ServicePort": service["Port"]});
            entries.insert(node, entry);
            (200, true.into())
        }
        ("PUT", "/v1/catalog/deregister") => (200, entries.remove(&node).is_some().into()),
        ("GET", "/v1/catalog/service/quorum") => (200, entries.values().cloned().collect()),
        _ => (404, Value::Null),
    }
}

struct Cluster {
    hosts: Hosts,
    checkout: Checkout,
    catalog: String,
    entries: Entries,
}

impl Cluster {
    fn new(count: usize) -> Cluster {
        Cluster::with_packages(count, &[])
    }

    fn with_packages(count: usize, packages: &[&str]) -> Cluster {
        let hosts = Hosts::for_test(count, packages);
        let listener = TcpListener::bind((hosts.gateway(), 0)).unwrap();
        let (catalog_url, entries) =
            (format!("http://{}", listener.local_addr().unwrap()), Entries::default());
        let shared = Arc::clone(&entries);
        std::thread::spawn(move || {
            serve(&listener, move |request| handle_catalog_request(&shared, request))
        });
        Cluster { hosts, checkout: Checkout::new(), catalog: catalog_url, entries }
    }

    /// Asserts that the catalog and every load balancer's backend list name exactly these hosts.
    #[track_caller]
    fn expect_registered(&self, indexes: &[usize]) {
        let names: Vec<String> = indexes.iter().map(|index| format!("quorum-{index}")).collect();
        assert_eq!(lock(&self.entries).keys().cloned().collect::<Vec<_>>(), names);
        for index in indexes {
            assert_eq!(
                self.hosts
                    .sh(*index, &format!("awk '$1 == \"server\" {{print $2}}' {BACKENDS}"))
                    .lines()
                    .collect::<Vec<_>>(),
                names
            );
        }
    }

    /// Writes the sample inventory with `count` hosts, of which those in `absent` are marked for
    /// removal.
    fn write_inventory(&self, count: usize, absent: &[usize]) {
        let text =
            std::fs::read_to_string(repository_root().join("inventory/quorum.yaml")).unwrap();
        let (head, _) = text.split_once("  hosts:\n").unwrap();
        // A real node must contact nothing but the other test hosts.
        assert!(head.contains("quorum_options: [--nat, none]"));
        let mut text = head.replace("[--nat, none]", "[--nat, none, --bootnodes=]");
        for name in ["geth", "bootnode"] {
            text = text.replace(
                &format!("{{{{ inventory_dir }}}}/../{name}"),
                &program(name).to_string_lossy(),
            );
        }
        text += &format!("    quorum_catalog: {}\n    quorum_backends: {BACKENDS}\n", self.catalog);
        text += &format!("{}  hosts:\n", self.hosts.connection_variables());
        for index in 0..count {
            text += &format!(
                "    quorum-{index}:\n      ansible_host: {0}\n      private_ip: {0}\n",
                self.hosts.address(index)
            );
            // The fourth node votes immediately, whereas a returning node starts as a learner.
            if index == 3 {
                text += "      quorum_learner_first: false\n";
            }
            if absent.contains(&index) {
                text += "      quorum_state: absent\n";
            }
        }
        std::fs::write(self.checkout.path("inventory/quorum.yaml"), text).unwrap();
    }

    fn engine(&self, command: &[&str], playbook: &str, more: &[&str]) -> Run {
        let path = format!("playbooks/quorum/{playbook}");
        let playbooks: &[&str] = if playbook.is_empty() { &[] } else { &[&path] };
        self.run(&[command, &["-i", "inventory/quorum.yaml"], playbooks, more].concat())
    }

    fn run(&self, args: &[&str]) -> Run {
        Program::engine(args, &self.checkout.home(), &self.checkout.root()).run()
    }

    #[track_caller]
    fn plan(&self, code: i32) -> Run {
        self.engine(&["plan", "--detailed-exitcode"], "site.yaml", &[]).expect_exit(code)
    }

    fn plan_with(&self, more: &[&str]) -> Run {
        self.engine(&["plan", "--detailed-exitcode"], "site.yaml", more)
    }

    /// Applies a saved plan, then asserts that a new plan has nothing left to do.
    #[track_caller]
    fn converge(&self) {
        self.engine(&["plan", "--out", "plan.json"], "site.yaml", &[]).expect_exit(0);
        self.run(&["apply", "plan.json"]).expect_exit(0);
        self.plan(0);
    }

    fn rpc(&self, index: usize, method: &str, params: &Value) -> Value {
        let body = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params});
        serde_json::from_str(
            &self
                .hosts
                .sh(index, &format!("curl -sS --max-time 8 -H 'Content-Type: application/json' -d '{body}' http://127.0.0.1:22000")),
        )
        .unwrap()
    }

    /// Returns the member IDs according to this node.
    fn members(&self, index: usize) -> Vec<u64> {
        let answer = self.rpc(index, "raft_cluster", &json!([]));
        let members = answer["result"].as_array().unwrap();
        let mut ids: Vec<u64> = members.iter().map(|m| m["raftId"].as_u64().unwrap()).collect();
        ids.sort_unstable();
        ids
    }

    /// Waits until this node reports the member `raft_id` as down.
    #[track_caller]
    fn wait_until_inactive(&self, index: usize, raft_id: u64) {
        let is_down = |member: &Value| member["raftId"] == raft_id && member["nodeActive"] == false;
        let members = || self.rpc(index, "raft_cluster", &json!([]))["result"].take();
        assert!(poll_until(|| members().as_array()?.iter().any(is_down).then_some(())).is_some());
    }

    fn static_nodes(&self, index: usize) -> String {
        self.hosts.sh(index, "cat /var/lib/quorum/data/static-nodes.json")
    }

    /// Sends a transaction and asserts that all nodes have it in the same block.
    #[track_caller]
    fn expect_blocks(&self, number: u8) {
        self.engine(
            &["apply", "--yes"],
            "check.yaml",
            &["-e", &format!("quorum_transaction={}", transaction(number))],
        )
        .expect_exit(0);
    }
}

#[test]
#[ignore = "needs test hosts"]
fn three_hosts_become_a_cluster_that_grows_and_shrinks() {
    let cluster = Cluster::new(4);
    cluster.write_inventory(3, &[]);
    cluster.plan(2);
    expect_refused(
        &cluster.plan_with(&["--limit", "quorum-1"]),
        "quorum-1",
        "a new cluster needs every node",
    );
    assert!(lock(&cluster.entries).is_empty(), "a plan registered something");
    cluster.converge();
    cluster.expect_registered(&[0, 1, 2]);
    cluster.expect_blocks(1);
    assert_eq!(cluster.members(0), [1, 2, 3]);
    let list = cluster.static_nodes(0);
    assert!((1..3).all(|index| cluster.static_nodes(index) == list), "the lists differ");

    // The mistakes that the guide warns about: steps that are repeated or done too early.
    let key = cluster.hosts.sh(1, "cat /var/lib/quorum/data/nodekey");
    cluster.hosts.sh(1, "systemctl stop quorum && runuser -u quorum -- geth --datadir /var/lib/quorum/data init /var/lib/quorum/genesis.json");
    let other = "sed s/0xE0000000/0xE0000001/ /var/lib/quorum/genesis.json >/tmp/other && ! runuser -u quorum -- geth --datadir /var/lib/quorum/data init /tmp/other 2>&1";
    assert!(cluster.hosts.sh(1, other).contains("incompatible genesis"));
    cluster.hosts.sh(1, "systemctl start quorum");
    let report = cluster.engine(&["apply", "--yes"], "check.yaml", &[]).expect_exit(0).printed();
    assert_eq!(report.matches(", height ").count(), 3, "{report}");
    assert!(report.contains(", verifier, peers "), "{report}");
    let enodes: Vec<String> = serde_json::from_str(&list).unwrap();
    assert!(
        cluster.rpc(0, "raft_addPeer", &json!([enodes[1]]))["error"]["message"]
            .as_str()
            .unwrap()
            .contains("already been added")
    );
    cluster.plan(0);
    assert_eq!(
        (cluster.members(2), cluster.hosts.sh(1, "cat /var/lib/quorum/data/nodekey")),
        (vec![1, 2, 3], key)
    );

    // With --limit or an unreachable member, a node gets the same files as in a full run.
    let unreachable = unreachable_inventory(&cluster.checkout, "quorum-0");
    let plan = cluster.plan_with(&["-i", &unreachable]).expect_exit(4);
    assert!(
        plan.resources("quorum-1").is_empty() && !plan.err.contains("failed:"),
        "{}{}",
        plan.out,
        plan.err
    );
    cluster.hosts.sh(2, "sed -i s/0xE0000000/0xE0000001/ /var/lib/quorum/genesis.json");
    let plan = cluster.plan_with(&["--limit", "quorum-2"]).expect_exit(2);
    assert!(plan.resources("quorum-2").concat().contains("genesis.json"), "{}", plan.out);
    cluster.hosts.sh(
        2,
        &format!("cd /var/lib/quorum; echo >>data/static-nodes.json; rm genesis.json {BACKENDS}"),
    );
    expect_refused(
        &cluster.plan_with(&["-i", &unreachable]),
        "quorum-2",
        "differs between members",
    );
    cluster.engine(&["apply", "--yes"], "site.yaml", &["--limit", "quorum-2"]).expect_exit(0);
    cluster.plan(0);

    // A killed service restarts automatically. A stopped one is reported and repaired.
    cluster.hosts.sh(2, "systemctl kill -s KILL quorum");
    assert!(
        poll_until(|| (cluster.hosts.sh(2, "systemctl is-active quorum || true").trim()
            == "active")
            .then_some(()))
        .is_some()
    );
    cluster.hosts.sh(2, "systemctl stop quorum");
    let drift = cluster.engine(&["drift", "-b"], "", &[]).expect_exit(2);
    assert!(drift.resources("quorum-2").join("\n").contains("quorum.service"), "{}", drift.out);
    assert!(cluster.plan(2).resources("quorum-2").join("\n").contains("quorum.service"));
    cluster.converge();

    // A new binary is rolled out one node at a time, so a majority keeps running.
    let upgrade = cluster.checkout.path("geth-2");
    copy_as("24.4.1", &program("geth"), &upgrade).unwrap();
    let binary = format!("quorum_binary={}", upgrade.display());
    // The test polls the Raft port, so the nodes must admit the whole test network.
    let sources = format!(
        "quorum_peer_sources={}0/24",
        cluster.hosts.gateway().trim_end_matches(char::is_numeric)
    );
    cluster.apply(&["-e", &sources]).expect_exit(0);
    let (min_listening, polls) = cluster.hosts.min_listening_during(3, 50400, || {
        cluster.apply(&["-e", &binary, "-e", &sources]).expect_exit(0);
    });
    assert!(
        min_listening >= 2 && polls > 10,
        "only {min_listening} nodes ran at a time, in {polls} polls"
    );
    for index in 0..3 {
        let running = "tail -n 1 /proc/$(systemctl show -P MainPID quorum)/exe";
        assert_eq!(cluster.hosts.sh(index, running), "imitates release 24.4.1\n");
    }

    // A binary that does not start takes down only one node, even if it is applied again.
    let broken = ["-e", "quorum_binary=/bin/false", "-e", "quorum_timeout=3"];
    for _ in 0..2 {
        cluster.engine(&["apply", "--yes"], "site.yaml", &broken).expect_exit(3);
        assert!((1..3).all(|index| cluster.members(index) == [1, 2, 3]));
    }
    cluster.converge();

    // A wiped node rejoins with a new ID, also through members that --limit excludes.
    cluster.hosts.sh(1, "systemctl stop quorum && rm -rf /var/lib/quorum /etc/systemd/system/quorum.service && systemctl daemon-reload");
    let plan = cluster.plan(2);
    let planned = plan.resources("quorum-0 (delegated from quorum-1)");
    let planned_steps: Vec<&str> = ["Take out", "Add the node", "Promote it"]
        .into_iter()
        .filter(|name| planned.iter().any(|p| p.contains(name)))
        .collect();
    assert_eq!(
        planned_steps.len(),
        3,
        "the plan shows only that it will {planned_steps:?}: {}",
        plan.out
    );
    assert!(plan.resources("quorum-0").is_empty(), "{}", plan.out);
    cluster.engine(&["apply", "--yes"], "site.yaml", &["--limit", "quorum-1"]).expect_exit(0);
    cluster.plan(0);
    assert_eq!(cluster.members(0), [1, 3, 4]);
    cluster.expect_blocks(2);

    // A new address joins only in a run that lets it through the members' firewalls.
    cluster.write_inventory(4, &[]);
    expect_refused(&cluster.plan_with(&["--limit", "quorum-3"]), "quorum-3", "run on all hosts");
    cluster.converge();
    assert_eq!(cluster.members(0), [1, 3, 4, 5]);
    assert_eq!(cluster.static_nodes(0), list, "the initial member list changed");
    let own: Vec<String> = serde_json::from_str(&cluster.static_nodes(3)).unwrap();
    assert!(own.len() == 1 && own[0].contains(&cluster.hosts.address(3)), "{own:?}");
    cluster.expect_registered(&[0, 1, 2, 3]);
    cluster.expect_blocks(3);

    // `-e quorum_state=absent` with --limit removes one node from a cluster that continues.
    let plan =
        cluster.plan_with(&["--limit", "quorum-3", "-e", "quorum_state=absent"]).expect_exit(2);
    assert!(
        plan.resources("quorum-0 (delegated from quorum-3)")
            .iter()
            .any(|line| line.contains("Take the node out of the cluster")),
        "{}",
        plan.out
    );

    // A node leaves.
    cluster.write_inventory(4, &[3]);
    cluster.converge();
    assert!(poll_until(|| (cluster.members(0) == [1, 3, 4]).then_some(())).is_some());
    cluster.expect_registered(&[0, 1, 2]);
    assert_eq!(
        cluster.hosts.sh(3, "ls -d /var/lib/quorum /usr/local/bin/geth 2>/dev/null || true"),
        ""
    );
    cluster
        .engine(&["apply", "--yes"], "site.yaml", &["-e", "quorum_balancer=nginx"])
        .expect_exit(0);
    let servers: String =
        (0..3).map(|index| format!("  server {}:22000;\n", cluster.hosts.address(index))).collect();
    assert_eq!(
        cluster.hosts.sh(1, &format!("cat {BACKENDS}")),
        format!("upstream quorum {{\n{servers}}}\n")
    );

    cluster.engine(&["apply", "--yes"], "site.yaml", &["-e", "quorum_state=absent"]).expect_exit(0);
    cluster
        .engine(&["plan", "--detailed-exitcode"], "site.yaml", &["-e", "quorum_state=absent"])
        .expect_exit(0);
    assert!(lock(&cluster.entries).is_empty());
    for index in 0..4 {
        let list_leftovers = format!(
            "ls -d /var/lib/quorum /usr/local/bin/geth /etc/systemd/system/quorum.service {BACKENDS} 2>/dev/null || true"
        );
        assert_eq!(cluster.hosts.sh(index, &list_leftovers), "");
    }
}

#[test]
#[ignore = "needs test hosts"]
fn version_2_2_5_forms_a_cluster_that_grows_and_shrinks() {
    let cluster = Cluster::new(3);
    let geth = cluster.checkout.path("geth-2.2.5");
    copy_as("2.2.5", &binary_path("geth"), &geth).unwrap();
    let binary = format!("quorum_binary={}", geth.display());
    let options = ["-e", binary.as_str(), "-e", "quorum_learner_first=false"];
    let converge = |count: usize, absent: &[usize], members: &[u64]| {
        cluster.write_inventory(count, absent);
        cluster.engine(&["apply", "--yes"], "site.yaml", &options).expect_exit(0);
        cluster.plan_with(&options).expect_exit(0);
        assert_eq!(cluster.members(0), members);
    };
    converge(2, &[], &[1, 2]);
    assert!(cluster.hosts.sh(0, "! geth --http 2>&1").contains("not defined: --http"));
    cluster.write_inventory(3, &[]);
    expect_refused(&cluster.plan_with(&options[..2]), "quorum-2", "has no learners");
    converge(3, &[], &[1, 2, 3]);
    converge(3, &[2], &[1, 2]);
}
