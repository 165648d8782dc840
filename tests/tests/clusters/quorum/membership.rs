//! Membership changes that Raft may drop, or that could cost the cluster its majority.

use super::Cluster;
use crate::clusters::cluster::{expect_refused, unreachable_inventory};
use tests::Run;

const REDIRECT_RAFT_PORT: &str = "nft 'add table ip delay; \
    add chain ip delay prerouting { type nat hook prerouting priority -100; }; \
    add rule ip delay prerouting tcp dport 50400 redirect to 50401'";

impl Cluster {
    /// Gives Raft connections to every host a round trip of 150 ms.
    fn delay_raft(&self) {
        for index in 0..self.hosts.count() {
            std::fs::write(self.hosts.root(index).join("srv/delay.py"), include_str!("delay.py"))
                .unwrap();
            self.hosts.sh(index, "systemd-run --quiet --unit delay python3 /srv/delay.py");
            self.hosts.sh(index, REDIRECT_RAFT_PORT);
        }
    }

    /// Saves a plan and applies it. Both must exit with `code`.
    #[track_caller]
    pub(super) fn apply_saved(&self, more: &[&str], code: i32) {
        self.engine(&["plan", "--out", "plan.json"], "site.yaml", more).expect_exit(code);
        let variables = more.chunks(2).filter(|option| option[0] == "-e").flatten().copied();
        self.run(&["apply", "plan.json"].into_iter().chain(variables).collect::<Vec<_>>())
            .expect_exit(code);
    }

    pub(super) fn apply(&self, more: &[&str]) -> Run {
        self.engine(&["apply", "--yes"], "site.yaml", more)
    }

    fn has_key(&self, index: usize) -> bool {
        self.hosts.run(index, "test -e /var/lib/quorum/data/nodekey").unwrap().status.success()
    }
}

#[test]
#[ignore = "needs test hosts"]
fn several_nodes_leave_and_join_over_a_slow_network() {
    let cluster = Cluster::with_packages(4, &["python3"]);
    cluster.delay_raft();
    cluster.write_inventory(3, &[]);
    cluster.apply_saved(&[], 0);
    cluster.expect_blocks(1);

    cluster.write_inventory(3, &[1, 2]);
    cluster.apply_saved(&[], 0);
    assert_eq!(cluster.members(0), [1]);
    assert!(!cluster.has_key(1) && !cluster.has_key(2));
    cluster.expect_blocks(2);
    cluster.plan(0);

    // A single node can commit a second voter only once the first is running.
    cluster.write_inventory(3, &[]);
    cluster.apply_saved(&["-e", "quorum_learner_first=false"], 0);
    assert_eq!(cluster.members(0), [1, 4, 5]);
    cluster.expect_blocks(3);

    // In one run, a node that joined earlier gets a new ID for its lost log, a node joins, and the
    // founder leaves.
    cluster.hosts.sh(1, "systemctl stop quorum && cd /var/lib/quorum/data && rm -r geth *raft*");
    cluster.write_inventory(4, &[0]);
    cluster.apply_saved(&[], 0);
    assert_eq!(cluster.members(1), [5, 6, 7]);
    cluster.expect_blocks(4);
    cluster.expect_registered(&[1, 2, 3]);
    cluster.plan(0);
}

#[test]
#[ignore = "needs test hosts"]
fn dead_hosts_are_removed_and_the_majority_is_protected() {
    let cluster = Cluster::new(4);
    cluster.write_inventory(4, &[]);
    cluster.apply(&[]).expect_exit(0);

    // A running node is not removed only because the inventory lacks it.
    cluster.write_inventory(3, &[]);
    expect_refused(&cluster.plan_with(&[]), "quorum-0", "not in the group `quorum`");

    // A host that is marked as absent is removed although it is unreachable.
    cluster.hosts.sh(3, "systemctl stop quorum");
    cluster.wait_until_inactive(0, 4);
    cluster.write_inventory(4, &[3]);
    cluster.apply_saved(&["-i", &unreachable_inventory(&cluster.checkout, "quorum-3")], 4);
    assert_eq!(cluster.members(0), [1, 2, 3]);
    cluster.expect_registered(&[0, 1, 2]);
    cluster.write_inventory(4, &[]);
    expect_refused(&cluster.plan_with(&[]), "quorum-3", "has been removed from the cluster");

    // Without its second node, the cluster would have one running voter out of two.
    cluster.hosts.sh(2, "systemctl stop quorum");
    cluster.wait_until_inactive(0, 3);
    cluster.write_inventory(3, &[1]);
    let refused = cluster.apply(&["--limit", "quorum-1", "-e", "quorum_timeout=2"]).expect_exit(3);
    assert!(refused.err.contains("would keep an active majority"), "{}", refused.err);
    assert!(cluster.has_key(1));
    assert_eq!(cluster.members(0), [1, 2, 3]);

    // A stopped node that is deleted from the inventory is removed.
    cluster.write_inventory(2, &[]);
    cluster.apply_saved(&[], 0);
    assert_eq!(cluster.members(0), [1, 2]);
    cluster.expect_registered(&[0, 1]);
    cluster.expect_blocks(1);
    cluster.plan(0);
}

#[test]
#[ignore = "needs test hosts"]
fn an_interrupted_join_resumes_and_rpc_moves_to_the_private_address() {
    let cluster = Cluster::new(2);
    cluster.write_inventory(1, &[]);
    cluster.apply(&[]).expect_exit(0);

    // The new voter cannot start, so the cluster has no majority with which to remove it again.
    cluster.write_inventory(2, &[]);
    cluster.hosts.sh(1, "mkdir /etc/systemd/system/quorum.service");
    cluster.apply(&["-e", "quorum_learner_first=false"]).expect_exit(3);
    assert_eq!(cluster.members(0), [1, 2]);
    cluster.hosts.sh(1, "rmdir /etc/systemd/system/quorum.service");
    cluster.apply(&["-e", "quorum_learner_first=false"]).expect_exit(0);
    assert_eq!(cluster.members(1), [1, 2]);

    let settings = r#"{"quorum_rpc_address": "{{ private_ip }}", "quorum_rpc_port": "22001",
        "quorum_options": ["--nat", "none", "--bootnodes=", "--identity", "100% \"a\" $b"]}"#;
    let settings = ["-e", settings];
    cluster.apply_saved(&settings, 0);
    cluster.plan_with(&settings).expect_exit(0);
    cluster.hosts.sh(1, &format!("curl -fsS http://{}:22001/", cluster.hosts.address(0)));
    let last_option = "tr '\\0' '\\n' </proc/$(systemctl show -P MainPID quorum)/cmdline | tail -1";
    assert_eq!(cluster.hosts.sh(0, last_option), "100% \"a\" $b\n");

    let removal = ["--limit", "quorum-1", "-e", "quorum_state=absent"];
    cluster.apply(&[&settings[..], &removal].concat()).expect_exit(0);
    assert!(!cluster.has_key(1));
    cluster.write_inventory(1, &[]);
    cluster.converge();
    assert_eq!(cluster.members(0), [1]);
}
