//! Mistakes that leave a GoQuorum node running without an error, but no longer part of its chain.

use super::Cluster;
use crate::clusters::cluster::{can_connect, expect_refused};
use serde_json::json;
use tests::poll_until;

const DATA: &str = "/var/lib/quorum/data";

impl Cluster {
    fn running(hosts: usize, nodes: usize) -> Cluster {
        let cluster = Cluster::new(hosts);
        cluster.write_inventory(nodes, &[]);
        cluster.apply(&[]).expect_exit(0);
        cluster.expect_blocks(1);
        cluster
    }

    /// Asserts that `check.yaml` fails in the task with this name.
    #[track_caller]
    fn expect_unhealthy(&self, task: &str) {
        let check = self.engine(&["apply", "--yes"], "check.yaml", &["-e", "quorum_timeout=5"]);
        let printed = check.expect_exit(3).printed();
        assert!(printed.contains(task), "{printed}");
    }

    /// Drops the traffic to and from a port, including that of open connections.
    fn block_port(&self, index: usize, port: u16) {
        let chain = |hook: &str| {
            format!(
                "add chain ip cut {hook} {{ type filter hook {hook} priority -10; }}; \
                 add rule ip cut {hook} tcp dport {port} drop; add rule ip cut {hook} tcp sport {port} drop"
            )
        };
        self.hosts
            .sh(index, &format!("nft 'add table ip cut; {}; {}'", chain("input"), chain("output")));
    }
}

#[test]
#[ignore = "needs test hosts"]
fn a_node_that_lacks_its_chain_or_key_rejoins_and_keeps_its_identity() {
    let cluster = Cluster::running(3, 3);
    let init = format!("runuser -u quorum -- geth --datadir {DATA} init {DATA}/../genesis.json");
    cluster
        .hosts
        .sh(1, &format!("systemctl stop quorum && rm -r {DATA}/geth && ! systemctl start quorum"));
    cluster.hosts.sh(1, &format!("{init} && systemctl start quorum"));
    cluster.expect_unhealthy("has the highest block");

    for (index, part, members) in [(1, "geth/chaindata", [1, 3, 4]), (2, "nodekey", [1, 4, 5])] {
        cluster.hosts.sh(index, &format!("systemctl stop quorum && rm -r {DATA}/{part}"));
        cluster.apply_saved(&[], 0);
        assert_eq!(cluster.members(0), members);
    }
    cluster.expect_blocks(2);

    let undo = cluster.engine(&["undo", "--yes"], "site.yaml", &[]).expect_exit(3).printed();
    assert!(undo.contains("set `quorum_state: absent`"), "{undo}");
    cluster.plan(0);

    cluster.engine(&["destroy", "--yes"], "site.yaml", &[]);
    cluster.hosts.sh(2, "! systemctl is-active quorum && ! test -e /usr/local/bin/geth");
    expect_refused(&cluster.plan_with(&["-e", "quorum_raft_port=50401"]), "quorum-0", "must stay");
    cluster.converge();
    assert_eq!(cluster.members(2), [1, 4, 5]);
    assert_eq!(cluster.rpc(2, "eth_blockNumber", &json!([]))["result"], "0x2");

    cluster.hosts.sh(2, "rm /var/lib/quorum/raft-id");
    expect_refused(&cluster.plan_with(&[]), "quorum-2", "Write 5 to /var/lib/quorum/raft-id");
}

#[test]
#[ignore = "needs test hosts"]
fn bad_settings_reach_at_most_one_node() {
    let cluster = Cluster::running(3, 3);
    for (setting, message) in [
        ("quorum_p2p_port=21001", "must stay"),
        ("quorum_raft_port=50401", "must stay"),
        ("quorum_network_id=11", "changes `config.chainId`"),
        ("quorum_gas_limit=0xE0000001", "changes `gasLimit`"),
    ] {
        expect_refused(&cluster.plan_with(&["-e", setting]), "quorum-1", message);
    }

    let files = || {
        let digest = "cat /etc/systemd/system/quorum.service /usr/local/bin/geth | cksum";
        [1, 2].map(|index| cluster.hosts.sh(index, digest))
    };
    let before = files();
    let bad = ["-e", "quorum_binary=/bin/false", "-e", "quorum_block_time=60"];
    cluster.apply(&bad).expect_exit(3);
    let again = cluster.apply(&bad).expect_exit(3).printed();
    assert!(again.contains("quorum-0 failed with the new settings"), "{again}");
    assert_eq!(files(), before);
    cluster.converge();

    cluster.block_port(2, 21000);
    cluster.hosts.sh(2, "systemctl restart quorum");
    cluster.expect_unhealthy("every active member is a peer");
}

#[test]
#[ignore = "needs test hosts"]
fn a_node_joins_while_the_former_leader_is_cut_off() {
    let cluster = Cluster::running(4, 3);
    for port in [21000, 50400] {
        assert!(
            can_connect(&cluster.hosts, 1, 0, port) && !can_connect(&cluster.hosts, 3, 0, port)
        );
    }

    // Among equals, the playbook prefers the first host.
    let leads = |index: &usize| cluster.rpc(*index, "raft_role", &json!([]))["result"] == "minter";
    while let leader @ 1.. = poll_until(|| (0..3).find(leads)).unwrap() {
        cluster.hosts.sh(leader, "systemctl stop quorum");
        poll_until(|| (0..3).filter(|index| *index != leader).find(leads)).unwrap();
        cluster.apply(&[]).expect_exit(0);
    }
    cluster.block_port(0, 50400);
    for raft_id in [2, 3] {
        cluster.wait_until_inactive(0, raft_id);
    }
    cluster.wait_until_inactive(1, 1);
    poll_until(|| (1..3).find(leads)).unwrap();
    assert!(leads(&0));

    cluster.write_inventory(4, &[]);
    cluster.apply(&["--limit", "!quorum-0"]).expect_exit(0);
    assert_eq!(cluster.members(3), [1, 2, 3, 4]);
}
