//! A Loom cluster on real hosts: planning, applying, repairing and growing it.

use serde_json::Value;
use stand_ins::release::copy_as;
use std::path::{Path, PathBuf};
use tests::bus::Bus;
use tests::checkout::Checkout;
use tests::host_state::HostState;
use tests::program::{binary_path, repository_root};
use tests::readme::{commands, engine_arguments};
use tests::sandbox::Sandbox;
use tests::{Hosts, Program, Run, poll_until};

/// Paths excluded from snapshots: the agent cache, which is all that a plan leaves on a host, the
/// directory in which a run records its lock, and the blocks.
const IGNORED_PATHS: [&str; 4] =
    ["root/.cache", "home/ubuntu/.cache", "var/lib/engine", "var/lib/loom/chaindata/data"];

/// A typical strict packet filter, which allows only ssh.
const SSH_ONLY_FILTER: &str = "#!/usr/sbin/nft -f\nflush ruleset\ntable inet filter {\n  chain input {\n    type filter hook input priority filter; policy drop;\n    ct state established,related accept\n    iif lo accept\n    icmp type echo-request accept\n    tcp dport 22 accept\n  }\n}\n";

/// Writes an inventory that makes SSH to `host` fail at once, and returns its path for a second
/// `-i`.
pub(crate) fn unreachable_inventory(checkout: &Checkout, host: &str) -> String {
    let path = checkout.path(format!("unreachable-{host}.yaml"));
    std::fs::write(&path, format!("all:\n  hosts:\n    {host}: {{ansible_user: no-such-user}}\n"))
        .unwrap();
    path.display().to_string()
}

/// Asserts that a plan fails with `message` before it reaches a task that changes `host`.
#[track_caller]
pub(crate) fn expect_refused(plan: &Run, host: &str, message: &str) {
    let output = format!("{}{}", plan.out, plan.err);
    assert!(
        plan.code >= 3 && output.contains(message),
        "exit code {}, expected `{message}`:\n{output}",
        plan.code
    );
    assert!(
        plan.resources(host).iter().all(|line| line.starts_with("x ")),
        "{host} would change:\n{output}"
    );
}

/// Returns true if the host `from` can open a TCP connection to a port of the host `to`.
pub(crate) fn can_connect(hosts: &Hosts, from: usize, to: usize, port: u16) -> bool {
    let line = format!("timeout 3 bash -c '</dev/tcp/{}/{port}'", hosts.address(to));
    hosts.run(from, &line).unwrap().status.success()
}

struct Cluster {
    hosts: Hosts,
    checkout: Checkout,
}

impl Cluster {
    fn new(count: usize) -> Cluster {
        let hosts = Hosts::for_test(count, &[]);
        Cluster { hosts, checkout: Checkout::new() }
    }

    /// Writes the guide's inventory with the addresses of the first `count` hosts.
    fn write_inventory(&self, count: usize) {
        self.write_inventory_with(count, &binary_path("loom"), "", |index| {
            self.hosts.address(index)
        });
    }

    /// Like `write_inventory`, with a custom build, extra variables and private node addresses.
    fn write_inventory_with(
        &self,
        count: usize,
        build: &Path,
        variables: &str,
        private: impl Fn(usize) -> String,
    ) {
        let text = std::fs::read_to_string(repository_root().join("inventory/loom.yaml")).unwrap();
        let (head, _) = text.split_once("  hosts:\n").unwrap();
        let mut text =
            head.replace("{{ inventory_dir }}/../loom", &build.to_string_lossy()) + variables;
        text += &format!("{}  hosts:\n", self.hosts.connection_variables());
        for index in 0..count {
            text += &format!(
                "    loom-{index}:\n      ansible_host: {}\n      private_ip: {}\n",
                self.hosts.address(index),
                private(index)
            );
        }
        std::fs::write(self.inventory(), text).unwrap();
    }

    fn inventory(&self) -> PathBuf {
        self.checkout.path("inventory/loom.yaml")
    }

    fn engine(&self, args: &[&str]) -> Run {
        Program::engine(args, &self.checkout.home(), &self.checkout.root()).run()
    }

    fn plan(&self, code: i32) -> Run {
        self.engine(&["plan", "--detailed-exitcode", "-i", "inventory/loom.yaml"]).expect_exit(code)
    }

    fn plan_with(&self, more: &[&str]) -> Run {
        self.engine(&[&["plan", "--detailed-exitcode", "-i", "inventory/loom.yaml"], more].concat())
    }

    /// Saves a plan and applies it, using the README's commands.
    fn apply_as_reviewed(&self) {
        let readme = commands();
        let lines: Vec<Vec<&str>> = readme
            .iter()
            .filter_map(|c| engine_arguments(c))
            .filter(|a| a.contains(&"plan.json"))
            .collect();
        assert!(
            lines.iter().any(|args| args[0] == "apply"),
            "the README applies a saved plan: {lines:?}"
        );
        for args in lines {
            self.engine(&args).expect_exit(0);
        }
    }

    fn states(&self) -> Vec<HostState> {
        (0..self.hosts.count())
            .map(|i| HostState::capture(&self.hosts, i, &IGNORED_PATHS))
            .collect()
    }

    #[track_caller]
    fn expect_unchanged(&self, before: &[HostState], why: &str) {
        for (index, (before, after)) in before.iter().zip(self.states()).enumerate() {
            assert_eq!(before.difference(&after), Vec::<String>::new(), "node-{index}: {why}");
        }
    }

    /// Fetches a node's status from another host, through the packet filter.
    fn status(&self, index: usize, from: usize) -> Value {
        let line =
            format!("curl -sS --max-time 5 http://{}:9999/status", self.hosts.address(index));
        serde_json::from_str(&self.hosts.sh(from, &line)).unwrap()
    }

    /// Asserts that every node has dialed all the others and that all have the same genesis.
    #[track_caller]
    fn expect_connected(&self, count: usize) {
        self.expect_connected_with(count, count);
    }

    /// Like `expect_connected`, if not all nodes are `validators`.
    #[track_caller]
    fn expect_connected_with(&self, count: usize, validators: usize) {
        let mut digests = Vec::new();
        for index in 0..count {
            // The playbook waits only until every pair is connected; dialing in both directions
            // takes a moment longer.
            let status = poll_until(|| {
                let status = self.status(index, (index + 1) % count);
                (status["peers"].as_array().unwrap().len() == count - 1).then_some(status)
            });
            let status =
                status.unwrap_or_else(|| panic!("node-{index}: {}", self.status(index, index)));
            assert_eq!(
                (&status["validators"], &status["contract_validators"]),
                (&validators.into(), &validators.into())
            );
            digests.push(status["genesis"].clone());
        }
        digests.dedup();
        assert_eq!(digests.len(), 1, "the nodes' genesis files differ");
    }

    fn close_ports(&self, index: usize) {
        std::fs::write(self.hosts.root(index).join("etc/nftables.conf"), SSH_ONLY_FILTER).unwrap();
        self.hosts.sh(index, "systemctl enable --now nftables 2>&1");
        // Connection tracking starts only now, and does not recognise an idle connection.
        self.hosts.reconnect_if_outbound(index);
    }
}

#[test]
#[ignore = "needs test hosts"]
fn four_hosts_become_a_cluster_and_are_repaired() {
    let cluster = Cluster::new(5);
    cluster.write_inventory(4);
    (0..5).for_each(|index| cluster.close_ports(index));

    let before = cluster.states();
    cluster.plan(2);
    cluster.expect_unchanged(&before, "a plan changed it");

    let readme = commands();
    let apply = readme
        .iter()
        .filter_map(|c| engine_arguments(c))
        .find(|a| a[0] == "apply" && a.contains(&"inventory/loom.yaml"));
    cluster.engine(&apply.expect("the README applies inventory/loom.yaml")).expect_exit(0);
    cluster.expect_connected(4);
    cluster
        .engine(&["apply", "--yes", "-i", "inventory/loom.yaml", "playbooks/loom/check.yaml"])
        .expect_exit(0);

    assert!(can_connect(&cluster.hosts, 4, 0, 46657) && !can_connect(&cluster.hosts, 4, 0, 46656));

    let before = cluster.states();
    cluster.engine(&["apply", "--yes", "-i", "inventory/loom.yaml"]).expect_exit(0);
    cluster.expect_unchanged(&before, "the second apply changed it");
    for args in readme.iter().filter_map(|c| engine_arguments(c)).filter(|a| {
        ["plan", "check", "drift", "history"].contains(&a[0])
            && a.contains(&"inventory/loom.yaml")
            && !a.contains(&"plan.json")
    }) {
        cluster.engine(&args).expect_exit(0);
    }
    cluster.plan(0);
    let runs: Vec<Vec<&str>> =
        readme.iter().filter_map(|c| engine_arguments(c)).filter(|args| args[0] == "run").collect();
    let output: String =
        runs.iter().map(|args| cluster.engine(args).expect_exit(0).out.clone()).collect();
    assert!(
        output.contains("loom-3 | CHANGED | rc=0")
            && output.contains('%')
            && output.contains("\"state\": \"started\""),
        "{output}"
    );
    cluster.expect_connected(4);

    // With --limit, a node keeps all validators and peers, also if another node cannot be read.
    cluster.plan_with(&["--limit", "loom-2"]).expect_exit(0);
    let unreachable = unreachable_inventory(&cluster.checkout, "loom-0");
    cluster.plan_with(&["-i", &unreachable, "--limit", "loom-2"]).expect_exit(0);
    cluster.hosts.sh(2, "rm /var/lib/loom/loom.yml /usr/local/bin/loom");
    cluster.plan_with(&["--limit", "loom-2", "--out", "limited.json"]).expect_exit(2);
    cluster.engine(&["apply", "limited.json"]).expect_exit(0);
    cluster.plan(0);

    // Two of four validators make no blocks, so no node restarts while another is down.
    let apply_limits = |code, more: &[&str]| {
        let args = ["apply", "--yes", "-i", "inventory/loom.yaml", "-e", "loom_open_files=4096"];
        cluster.engine(&[&args, more].concat()).expect_exit(code)
    };
    let first_process = || cluster.hosts.sh(0, "systemctl show -P MainPID loom");
    let process = first_process();
    cluster.hosts.sh(3, "systemctl stop loom");
    poll_until(|| (cluster.status(0, 1)["peers"].as_array()?.len() == 2).then_some(())).unwrap();
    let refused = apply_limits(3, &["--limit", "!loom-3"]);
    assert!(refused.err.contains("would halt the chain"), "{}", refused.err);
    assert_eq!(first_process(), process);
    // A full run starts that node first.
    apply_limits(0, &[]);
    assert_ne!(first_process(), process);
    cluster.apply_as_reviewed();

    // A killed service restarts automatically. Manual changes are reported and repaired.
    cluster.hosts.sh(2, "systemctl kill -s KILL loom");
    cluster.expect_connected(4);
    cluster.hosts.sh(
        0,
        "systemctl stop loom && rm /etc/systemd/system/loom.service && systemctl daemon-reload",
    );
    cluster
        .hosts
        .sh(1, "sed -i 's/\"power\": \"10\"/\"power\": \"99\"/' /var/lib/loom/genesis.json");
    let close = "nft -a list chain inet filter input | sed -n 's/.*dport 9999 .*# handle //p' | xargs nft delete rule inet filter input handle";
    cluster.hosts.sh(2, close);
    cluster.hosts.sh(3, "systemctl stop loom");
    let drift = cluster.engine(&["drift", "-b", "-i", "inventory/loom.yaml"]).expect_exit(2);
    let drifted_resources = |index: usize| drift.resources(&format!("loom-{index}")).join("\n");
    for (index, what) in
        [(0, "loom.service"), (1, "/var/lib/loom/genesis.json"), (2, "9999"), (3, "loom.service")]
    {
        assert!(drifted_resources(index).contains(what), "loom-{index}: {}", drift.out);
    }
    let plan = cluster.plan(2);
    let planned_resources = |index: usize| plan.resources(&format!("loom-{index}")).join("\n");
    assert!(
        planned_resources(0).contains("loom.service")
            && !planned_resources(0).contains("genesis.json"),
        "{}",
        plan.out
    );
    assert!(
        planned_resources(1).contains("/var/lib/loom/genesis.json")
            && !planned_resources(1).contains("chaindata"),
        "{}",
        plan.out
    );
    assert!(
        planned_resources(2).contains("9999")
            && !planned_resources(2).contains("46656")
            && !planned_resources(2).contains("loom.service"),
        "{}",
        plan.out
    );
    assert!(
        planned_resources(3).contains("loom.service")
            && !planned_resources(3).contains("genesis.json"),
        "{}",
        plan.out
    );
    cluster.apply_as_reviewed();
    cluster.expect_connected(4);
    cluster.plan(0);

    // A wiped host gets its keys from a backup, and no other node changes.
    let genesis = cluster.status(0, 1)["genesis"].clone();
    let restore = "    loom_backup_password: open sesame\n    loom_restore: [loom-1]\n";
    cluster.write_inventory_with(4, &binary_path("loom"), restore, |index| {
        cluster.hosts.address(index)
    });
    cluster
        .engine(&["apply", "--yes", "-i", "inventory/loom.yaml", "playbooks/loom/backup.yaml"])
        .expect_exit(0);
    let identity = || {
        cluster.hosts.sh(1, "curl -sS http://127.0.0.1:46657/status | grep -o 'validator_info.*'")
    };
    let (validator, process) = (identity(), first_process());
    cluster.hosts.sh(1, "systemctl stop loom");
    cluster.hosts.replace(1).unwrap();
    cluster.close_ports(1);
    cluster.apply_as_reviewed();
    cluster.expect_connected(4);
    assert_eq!((identity(), first_process()), (validator, process));
    cluster.plan(0);

    cluster.write_inventory(5);
    let plan = cluster.plan(2);
    for index in 0..5 {
        assert!(
            !plan.resources(&format!("loom-{index}")).is_empty(),
            "loom-{index} has no changes:\n{}",
            plan.out
        );
    }
    assert!(!plan.resources("loom-0").concat().contains("genesis"), "{}", plan.out);
    cluster.apply_as_reviewed();
    cluster.expect_connected_with(5, 4);
    assert_eq!(cluster.status(4, 0)["genesis"], genesis);
    cluster.plan(0);
}

#[test]
#[ignore = "needs test hosts"]
fn a_cluster_between_private_addresses_gets_another_build() {
    let cluster = Cluster::new(3);
    let private = |index: usize| format!("10.99.0.{}", 10 + index);
    for index in 0..3 {
        cluster.hosts.sh(index, &format!("ip address add {}/24 dev host0", private(index)));
    }
    // Builds from the first guide take their peers as a positional argument.
    let old = "    loom_peers_option: \"\"\n";
    cluster.write_inventory_with(3, &binary_path("loom"), old, private);
    let apply =
        |code| cluster.engine(&["apply", "--yes", "-i", "inventory/loom.yaml"]).expect_exit(code);
    apply(0);
    cluster.expect_connected(3);
    for index in 0..3 {
        let listening = cluster.hosts.sh(
            index,
            "ss -Htlnp | awk '/\"loom\"/ {sub(/.*:/, \"\", $4); print $4}' | sort -n | paste -sd,",
        );
        assert_eq!(listening.trim(), "9999,46656,46657,46658");
        let dialled_peers =
            cluster.hosts.sh(index, "ss -Htn state established dport = :46656 | awk '{print $4}'");
        assert!(
            dialled_peers.lines().count() == 2
                && dialled_peers.lines().all(|peer| peer.starts_with("10.99.0.")),
            "{dialled_peers}"
        );
        assert!(
            cluster
                .hosts
                .sh(index, "cat /proc/$(systemctl show -P MainPID loom)/cmdline | tr '\\0' ' '")
                .contains(" run tcp://")
        );
    }

    // Repeating the guide's manual steps loses nothing.
    assert!(
        !cluster
            .hosts
            .run(0, "cd /var/lib/loom && runuser -u loom -- loom init")
            .unwrap()
            .status
            .success()
    );
    cluster.hosts.sh(
        1,
        "cd /var/lib/loom && mv genesis.json.own /root && cp genesis.json genesis.json.own && chown loom: genesis.json.own",
    );
    cluster.plan(0);

    // Once all blocks are deleted and the genesis may be replaced, a node that is initialised again
    // replaces its validator and its peer ID on every node.
    for index in 0..3 {
        cluster.hosts.sh(index, "systemctl stop loom && cd /var/lib/loom && loom reset");
    }
    let old_key =
        "grep -m1 '\"value\"' /var/lib/loom/chaindata/config/genesis.json.own | cut -d'\"' -f4";
    let old_key = cluster.hosts.sh(2, old_key);
    cluster.hosts.sh(2, "cd /var/lib/loom && runuser -u loom -- loom init --force");
    let plan = cluster.plan(2);
    assert!(!plan.resources("loom-0").concat().contains("genesis"), "{}", plan.out);
    let replace = format!("{old}    loom_replace_genesis: true\n");
    cluster.write_inventory_with(3, &binary_path("loom"), &replace, private);
    // The merged genesis that node 1 has as its own still lists the old key.
    let refused = cluster.plan_with(&[]).expect_exit(3);
    assert!(refused.out.contains("a validator that loom-1 does not have"), "{}", refused.out);
    cluster.hosts.sh(1, "mv /root/genesis.json.own /var/lib/loom");
    for host in ["loom-0", "loom-2"] {
        let limited = cluster.plan_with(&["--limit", host]).expect_exit(3);
        assert!(limited.out.contains("a new chain needs every node"), "{}", limited.out);
    }
    cluster.apply_as_reviewed();
    cluster.expect_connected(3);
    for index in 0..3 {
        let files = "cd /var/lib/loom && cat genesis.json chaindata/config/genesis.json";
        assert!(!cluster.hosts.sh(index, files).contains(old_key.trim()), "node-{index}");
    }
    cluster.plan(0);

    // A build that does not start is installed on only one host.
    cluster.write_inventory_with(3, Path::new("/bin/false"), old, private);
    for _repetition in 0..2 {
        apply(3);
    }
    cluster.hosts.sh(1, "loom version");

    // A new build is rolled out one node at a time, while the others keep serving.
    let build = cluster.checkout.path("loom-2");
    std::fs::write(
        &build,
        [std::fs::read(binary_path("loom")).unwrap(), b"another build".to_vec()].concat(),
    )
    .unwrap();
    cluster.write_inventory_with(3, &build, old, private);
    let (min_listening, polls) = cluster.hosts.min_listening_during(3, 9999, || drop(apply(0)));
    assert!(
        min_listening >= 2 && polls > 10,
        "only {min_listening} nodes responded at a time, in {polls} polls"
    );
    for index in 0..3 {
        let line = "tail -c 13 /proc/$(systemctl show -P MainPID loom)/exe";
        assert_eq!(cluster.hosts.sh(index, line), "another build");
    }
    cluster.expect_connected(3);
    cluster.plan(0);

    // Remove everything, then create a single-host cluster.
    cluster
        .engine(&["apply", "--yes", "-i", "inventory/loom.yaml", "-e", "loom_state=absent"])
        .expect_exit(0);
    cluster
        .engine(&[
            "plan",
            "--detailed-exitcode",
            "-i",
            "inventory/loom.yaml",
            "-e",
            "loom_state=absent",
        ])
        .expect_exit(0);
    cluster.write_inventory(1);
    cluster.close_ports(0);
    let flags = ["-e", "loom_firewall=false", "-e", "loom_local=false"];
    cluster
        .engine(&[&["apply", "--yes", "-i", "inventory/loom.yaml"], &flags[..]].concat())
        .expect_exit(0);
    cluster.hosts.sh(0, "systemctl is-active loom");
    assert!(!cluster.hosts.sh(0, "nft list ruleset").contains("46656"));
    assert!(!cluster.hosts.sh(1, "nft list ruleset").contains("46656"));
    apply(0);
    let status = cluster.status(0, 1);
    assert_eq!((&status["peers"], &status["validators"]), (&serde_json::json!([]), &1.into()));
    cluster.plan(0);
}

#[test]
fn removing_one_local_node_keeps_the_keys_of_the_others() {
    let checkout = Checkout::new();
    let root = checkout.home().join(".local/share/loom");
    for node in ["loom-0", "loom-1"] {
        std::fs::create_dir_all(root.join(node)).unwrap();
        std::fs::write(root.join(node).join("nodekey"), node).unwrap();
    }
    let remove = |more: &[&str]| {
        let args =
            [&["apply", "--yes", "-i", "inventory/local.yaml", "-e", "loom_state=absent"], more]
                .concat();
        Program::engine(args, &checkout.home(), &checkout.root()).run().expect_exit(0);
    };
    remove(&["--limit", "loom-1"]);
    assert!(!root.join("loom-1").exists());
    assert!(root.join("loom-0/nodekey").exists(), "the key of a node outside --limit was removed");
    remove(&[]);
    assert!(!root.exists());
}

/// Runs `engine` as a user without root, in a network namespace, with the 2021 build of Loom.
fn engine_with_recent_build(sandbox: &Sandbox, checkout: &Checkout, args: &[&str]) -> Run {
    let build = checkout.path("loom-2021");
    copy_as("2021", &binary_path("loom"), &build).unwrap();
    let binary = format!("loom_binary={}", build.display());
    let args = [args, &["-e", binary.as_str()]].concat();
    sandbox.unprivileged(Program::engine(args, &checkout.home(), &checkout.root())).run()
}

#[test]
#[ignore = "needs network namespaces, iproute2 and curl"]
fn a_recent_build_forms_a_cluster_whose_chain_is_protected() {
    let (sandbox, checkout) = (Sandbox::new(), Checkout::new());
    let engine = |command: &[&str], more: &[&str]| {
        let args = [command, &["-i", "inventory/local.yaml"], more].concat();
        engine_with_recent_build(&sandbox, &checkout, &args)
    };
    engine(&["apply", "--yes"], &[]).expect_exit(0);
    let listening = sandbox.sh("ss -Hltn");
    assert!(listening.contains(":26666 ") && !listening.contains(":9999 "), "{listening}");

    let root = checkout.home().join(".local/share/loom");
    let key = |node: &str| root.join(node).join("chaindata/config/priv_validator.json");
    let read = |path: PathBuf| std::fs::read_to_string(path).unwrap();
    let password = ["-e", "loom_backup_password=sesame-seed"];
    let back_up = || engine(&["apply", "--yes", "playbooks/loom/backup.yaml"], &password);
    back_up().expect_exit(0);
    let backup = || read(checkout.path("inventory/.loom-keys/loom-3.json"));
    let (saved, secret) = (backup(), serde_json::from_str::<Value>(&read(key("loom-3"))).unwrap());
    assert!(!saved.contains(secret["priv_key"]["value"].as_str().unwrap()));

    // The inventory names a new machine for a validator whose previous one still runs.
    let moved = serde_json::json!({"loom": {"hosts": {"loom-3": {
        "loom_number": 4, "loom_home": root.join("new"), "loom_restore": "loom-3"}}}});
    std::fs::write(checkout.path("moved.yaml"), moved.to_string()).unwrap();
    let plan = engine(&["plan"], &[["-i", "moved.yaml"], password].concat());
    expect_refused(&plan, "loom-3", "still connected");

    // A key that was copied by hand is neither run nor saved over the backup.
    std::fs::copy(key("loom-0"), key("loom-3")).unwrap();
    for limit in ["all", "loom-3"] {
        expect_refused(&engine(&["plan"], &["--limit", limit]), "loom-3", "same validator key");
    }
    assert!(back_up().expect_exit(3).err.contains("has other keys"));
    assert_eq!(backup(), saved);

    engine(&["destroy", "--yes"], &[]).expect_exit(2);
    poll_until(|| sandbox.sh("ss -Hltn").is_empty().then_some(())).expect("a node still runs");
    engine(&["apply", "--yes"], &["-e", "loom_state=absent"]).expect_exit(0);
}

#[test]
#[ignore = "needs network namespaces, iproute2 and curl"]
fn connected_nodes_without_new_blocks_fail_the_check() {
    let (sandbox, checkout) = (Sandbox::new(), Checkout::new());
    let apply = |more: &[&str]| {
        engine_with_recent_build(&sandbox, &checkout, &[&["apply", "--yes", "-i"], more].concat())
    };
    apply(&["inventory/local.yaml"]).expect_exit(0);
    // The two nodes that remain are connected to each other, but are only half of the validators.
    apply(&["inventory/local.yaml", "-e", "loom_state=absent", "--limit", "loom-2,loom-3"])
        .expect_exit(0);
    let inventory = std::fs::read_to_string(checkout.path("inventory/local.yaml")).unwrap();
    let (two_nodes, _) = inventory.split_once("    loom-2:").unwrap();
    std::fs::write(checkout.path("inventory/two.yaml"), two_nodes).unwrap();
    let stalled =
        apply(&["inventory/two.yaml", "playbooks/loom/check.yaml", "-e", "loom_timeout=5"]);
    let output = format!("{}{}", stalled.out, stalled.err);
    assert!(stalled.code != 0 && output.contains("latest_block_height"), "{output}");
    apply(&["inventory/local.yaml", "-e", "loom_state=absent"]).expect_exit(0);
}

#[test]
#[ignore = "needs network namespaces, iproute2 and curl"]
fn an_inventory_for_loom_playbooks_keeps_its_working_directory() {
    let (sandbox, checkout) = (Sandbox::new(), Checkout::new());
    let home = checkout.home();
    let variables = serde_json::json!({
        "loom_build": "latest", "working_directory": home, "user": "nobody", "ansible_connection": "local",
        "ansible_become": false, "loom_local": true, "loom_path": home.join("loom"),
    });
    let inventory = serde_json::json!({"all": {"vars": variables, "hosts": {"loom-0": {}}}});
    std::fs::write(checkout.path("upstream.yaml"), inventory.to_string()).unwrap();
    std::fs::write(home.join("notes"), "").unwrap();
    for (state, has_keys) in [("loom_state=present", true), ("loom_state=absent", false)] {
        let args =
            ["apply", "--yes", "-i", "upstream.yaml", "playbooks/loom/site.yaml", "-e", state];
        engine_with_recent_build(&sandbox, &checkout, &args).expect_exit(0);
        assert_eq!(home.join("chaindata").exists(), has_keys, "{state}");
        assert!(home.join("notes").exists(), "{state}");
    }
}

/// The hosts that run workers, with their bus names and sites. Each site is a network of four
/// hosts.
const WORKERS: [(usize, &str, &str); 4] =
    [(0, "west-1", "west"), (1, "west-2", "west"), (4, "east-1", "east"), (5, "east-2", "east")];

#[test]
#[ignore = "needs test hosts"]
fn a_cluster_that_only_workers_reach_is_applied_as_by_ssh() {
    let cluster = Cluster::new(8);
    let hosts = &cluster.hosts;
    let bus = Bus::cluster(&hosts.gateway(), 3);
    bus.exchange_keys(&["desk"], &WORKERS.map(|(_, name, _)| name));
    cluster.write_inventory(8);
    let mut inventory = std::fs::read_to_string(cluster.inventory()).unwrap();
    for index in 0..8 {
        let (name, site) = (
            format!("    loom-{index}:\n"),
            WORKERS.iter().find(|(at, ..)| at / 4 == index / 4).unwrap().2,
        );
        inventory = inventory.replace(&name, &format!("{name}      engine_site: {site}\n"));
    }
    std::fs::write(cluster.inventory(), inventory).unwrap();
    for (at, name, site) in WORKERS {
        // The inventory refers to the key and the known hosts by their paths on this machine.
        for file in [hosts.key(), hosts.known_hosts(), binary_path("engine")] {
            let copy = hosts.root(at).join(file.strip_prefix("/").unwrap());
            std::fs::create_dir_all(copy.parent().unwrap()).unwrap();
            std::fs::copy(&file, copy).unwrap();
        }
        // The copies may be under `/tmp`, where the host's own mount would hide them.
        hosts.sh(at, "! mountpoint -q /tmp || umount -l /tmp");
        let directory = hosts.root(at).join("srv/bus");
        std::fs::create_dir(&directory).unwrap();
        for file in ["key", "controllers"] {
            std::fs::copy(
                bus.path(name).join(".config/engine/bus").join(file),
                directory.join(file),
            )
            .unwrap();
        }
        let line = format!(
            "{} worker --bus {} --bus-folder /srv/bus --name {name}",
            binary_path("engine").display(),
            bus.url()
        );
        hosts.sh(at, &format!("systemd-run --quiet --unit=worker {line}"));
        let desk = bus.path("desk/.config/engine/bus");
        let folder = desk.to_str().unwrap();
        cluster
            .engine(&["bus", "trust", name, "--site", site, "--bus-folder", folder])
            .expect_exit(0);
    }

    // Leave open the ports for status queries and for peer connections between the two networks.
    let sites = hosts.partition(4, "9999, 46656").unwrap();
    let direct = cluster.engine(&["plan", "-i", "inventory/loom.yaml"]).expect_exit(4);
    assert!(direct.printed().contains("loom-7"), "{}", direct.printed());
    let (url, directory) = (bus.url(), bus.path("desk/.config/engine/bus"));
    let bus_options =
        ["--bus", &url, "--bus-folder", directory.to_str().unwrap(), "-i", "inventory/loom.yaml"];
    let tasks = repository_root().join("tests/benchmark/site.yaml");
    let tasks = ["-b", tasks.to_str().unwrap()];
    cluster.engine(&[&["apply", "--yes"], &bus_options[..]].concat()).expect_exit(0);
    cluster.expect_connected(8);
    cluster.engine(&[&["apply", "--yes"], &bus_options[..], &tasks].concat()).expect_exit(0);

    // A plan over ssh finds nothing left to do.
    drop(sites);
    cluster.plan(0);
    cluster
        .engine(
            &[&["plan", "--detailed-exitcode", "-i", "inventory/loom.yaml"], &tasks[..]].concat(),
        )
        .expect_exit(0);
}
