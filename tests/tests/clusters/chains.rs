//! A running chain keeps its genesis and makes blocks while nodes join, are upgraded, lost and restored.
//!
//! The nodes are Loom's stand-in, unless `ENGINE_TENDERMINT` is the absolute path of Tendermint 0.32.

use super::cluster::{expect_refused, unreachable_inventory};
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tests::program::{binary_path, repository_root};
use tests::{Run, System, poll_for};

const CONFIG: &str = "/var/lib/loom/chaindata/config";
const TIMEOUT: Duration = Duration::from_secs(180);
const FOUNDERS: [usize; 4] = [0, 1, 2, 3];
const ALL: [usize; 5] = [0, 1, 2, 3, 4];
const LOST: usize = 1;
const SURVIVORS: [usize; 4] = [0, 2, 3, 4];

fn tendermint() -> Option<PathBuf> {
    std::env::var_os("ENGINE_TENDERMINT").map(PathBuf::from)
}

struct Chain {
    system: System,
    program: Vec<u8>,
}

impl Chain {
    fn new(program: &Path) -> Chain {
        let system = System::new("loom", ALL.len(), &[]);
        let chain = Chain { system, program: std::fs::read(program).unwrap() };
        chain.publish_build(1);
        chain
    }

    /// Writes the program, with a last line that names the build, to where the inventory expects it.
    fn publish_build(&self, build: u8) {
        let content = [&self.program, format!("\n# {build}\n").as_bytes()].concat();
        std::fs::write(self.system.checkout.path("loom"), content).unwrap();
    }

    fn write_inventory(&self, count: usize, variables: &str) {
        let head = self.system.sample_inventory_head() + variables;
        self.system.write_inventory(&head, count, |_| String::new());
    }

    fn apply(&self, more: &[&str]) -> Run {
        self.system.engine(&["apply", "--yes"], "site.yaml", more)
    }

    fn status(&self, index: usize) -> Option<Value> {
        let output = self.system.hosts.run(index, "curl -sS -m 5 http://127.0.0.1:46657/status");
        Some(serde_json::from_slice::<Value>(&output.unwrap().stdout).ok()?["result"].take())
    }

    fn height(&self, index: usize) -> Option<u64> {
        self.status(index)?["sync_info"]["latest_block_height"].as_str()?.parse().ok()
    }

    fn is_validator(&self, index: usize) -> bool {
        self.status(index).unwrap()["validator_info"]["voting_power"].as_str().unwrap() != "0"
    }

    fn genesis(&self, index: usize) -> String {
        self.system.hosts.sh(index, &format!("cat {CONFIG}/genesis.json"))
    }

    /// Asserts that the nodes have `genesis`, and that each passes the highest block so far.
    #[track_caller]
    fn expect_new_blocks(&self, step: &str, nodes: &[usize], genesis: &str) {
        let highest = nodes.iter().filter_map(|index| self.height(*index)).max().unwrap();
        for &index in nodes {
            assert_eq!(self.genesis(index), genesis, "{step}: node {index}");
            let height = poll_for(TIMEOUT, || self.height(index).filter(|it| *it > highest + 1));
            let log = || self.system.hosts.sh(index, "journalctl -u loom -n 30 -o cat");
            assert!(height.is_some(), "{step}: node {index} has no new blocks:\n{}", log());
        }
        println!("{step}: nodes {nodes:?} have passed height {}", highest + 1);
    }

    /// Asserts that `change` restarts the nodes with `build`.
    #[track_caller]
    fn expect_restart(&self, nodes: &[usize], build: u8, change: impl FnOnce() -> Run) {
        let hosts = &self.system.hosts;
        let invocation = |index: &usize| hosts.sh(*index, "systemctl show -P InvocationID loom");
        let before: Vec<String> = nodes.iter().map(invocation).collect();
        let run = change();
        for (index, before) in nodes.iter().zip(before) {
            assert_ne!(invocation(index), before, "node {index}:\n{}{}", run.out, run.err);
            assert_eq!(hosts.sh(*index, "tail -n 1 /usr/local/bin/loom"), format!("# {build}\n"));
        }
    }

    /// Creates a chain, adds a node and upgrades all of them. Returns the genesis.
    fn create_join_and_upgrade(&self, variables: &str) -> String {
        self.write_inventory(FOUNDERS.len(), variables);
        self.system.converge(&[]);
        let genesis = self.genesis(0);
        self.expect_new_blocks("create", &FOUNDERS, &genesis);

        self.write_inventory(ALL.len(), variables);
        self.system.converge(&[]);
        self.expect_new_blocks("join", &ALL, &genesis);
        assert_eq!(ALL.map(|index| self.is_validator(index)), [true, true, true, true, false]);

        self.publish_build(2);
        self.expect_restart(&ALL, 2, || self.apply(&[]).expect_exit(0));
        self.expect_new_blocks("rolling upgrade", &ALL, &genesis);
        genesis
    }

    /// Wipes a validator, and returns an inventory in which it is unreachable.
    fn lose_validator(&self, genesis: &str) -> String {
        self.system.hosts.sh(LOST, "systemctl stop loom");
        self.system.hosts.replace(LOST).unwrap();
        self.expect_new_blocks("lose a validator", &SURVIVORS, genesis);
        unreachable_inventory(&self.system.checkout, &self.system.host_name(LOST))
    }

    /// Asserts that the restored validator votes: the chain needs it while another one is stopped.
    fn expect_restored(&self, genesis: &str) {
        self.expect_new_blocks("restore", &ALL, genesis);
        self.system.hosts.sh(0, "systemctl stop loom");
        self.expect_new_blocks("restored votes", &ALL[1..], genesis);
        self.system.hosts.sh(0, "systemctl start loom");
        self.expect_new_blocks("all validators", &ALL, genesis);
    }

    fn undo(&self, options: &[&str]) -> Run {
        self.system.engine(&["undo", "--yes"], "site.yaml", options)
    }
}

#[test]
#[ignore = "needs test hosts"]
fn a_playbook_of_five_modules_keeps_its_chain() {
    let chain = Chain::new(&tendermint().unwrap_or_else(|| binary_path("loom")));
    let System { hosts, checkout, .. } = &chain.system;
    let playbook = repository_root().join("tests/tests/clusters/chains/five_modules.yaml");
    std::fs::copy(playbook, checkout.path("playbooks/loom/site.yaml")).unwrap();
    let program = tendermint().map_or("loom", |_| "tendermint");
    let genesis = chain.create_join_and_upgrade(&format!("    program: {program}\n"));
    let key = checkout.path("key.json");
    std::fs::write(&key, hosts.sh(LOST, &format!("cat {CONFIG}/priv_validator*.json"))).unwrap();

    let unreachable = chain.lose_validator(&genesis);
    chain.publish_build(3);
    chain.expect_restart(&SURVIVORS, 3, || chain.apply(&["-i", &unreachable]).expect_exit(4));
    chain.expect_new_blocks("upgrade again", &SURVIVORS, &genesis);

    // Only a node that has no ID yet takes the key.
    chain.system.converge(&["-e", &format!("saved_key={}", key.display())]);
    chain.expect_restored(&genesis);

    // The undo is partial, because commands have created the restored node's keys. That node has no
    // earlier check.
    let undo = chain.undo(&["--continue"]).expect_exit(2);
    assert_eq!(chain.status(LOST), None, "{}", undo.printed());
    chain.expect_new_blocks("undo", &SURVIVORS, &genesis);

    chain.system.converge(&[]);
    chain.expect_new_blocks("apply again", &ALL, &genesis);
}

#[test]
#[ignore = "needs test hosts"]
fn the_loom_playbook_keeps_its_chain() {
    let adapter = repository_root().join("tests/hosts/stand-ins/loom-on-tendermint");
    let chain = Chain::new(&tendermint().map_or_else(|| binary_path("loom"), |_| adapter));
    let system = &chain.system;
    let install_tendermint = |index: usize| {
        if let Some(program) = tendermint() {
            std::fs::copy(program, system.hosts.root(index).join("usr/bin/tendermint")).unwrap();
        }
    };
    ALL.into_iter().for_each(install_tendermint);
    let genesis = chain.create_join_and_upgrade("    loom_backup_password: open sesame\n");
    system.engine(&["apply", "--yes"], "backup.yaml", &[]).expect_exit(0);

    // The loss itself changes no survivor. The fifth node does not count towards the quorum.
    let unreachable = chain.lose_validator(&genesis);
    system.plan(&["--limit", "!loom-1"], 0);
    chain.publish_build(3);
    let refused = chain.apply(&["-i", &unreachable]);
    assert!(refused.code != 0 && refused.err.contains("would halt the chain"), "{}", refused.err);
    let with_pause = ["-i", &unreachable, "-e", "loom_allow_pause=true"];
    chain.expect_restart(&SURVIVORS, 3, || {
        let run = chain.apply(&with_pause).expect_exit(4);
        assert!(run.printed().contains("non-validator, peers 3"), "{}", run.printed());
        run
    });
    chain.expect_new_blocks("upgrade again", &SURVIVORS, &genesis);

    install_tendermint(LOST);
    let restore = ["-e", "loom_restore=loom-1"];
    let unknown = unreachable_inventory(&system.checkout, "loom-4");
    let plan = system.engine(&["plan", "-i", &unknown], "site.yaml", &restore);
    expect_refused(&plan, "loom-1", "cannot read loom-4");
    system.converge(&restore);
    chain.expect_restored(&genesis);
    system.engine(&["drift", "-b"], "", &[]).expect_exit(0);

    chain.publish_build(4);
    chain.expect_restart(&ALL, 4, || chain.apply(&[]).expect_exit(0));
    chain.expect_restart(&ALL, 3, || {
        // The undo does not know how many peers a node had before its restart.
        let paused = chain.undo(&[]).expect_exit(2);
        assert!(paused.err.contains("reconnected to its peers"), "{}", paused.printed());
        chain.undo(&["--continue"]).expect_exit(0)
    });
    chain.expect_new_blocks("undo", &ALL, &genesis);
}
