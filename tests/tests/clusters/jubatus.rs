//! A ZooKeeper ensemble and a Jubatus cluster on real hosts: planning, applying, repairing,
//! growing, stopping and removing them.
//!
//! To test real Jubatus instead of the stand-in, set `ENGINE_JUBATUS` to a directory with its
//! programs. They may link to Debian 12's log4cxx and ZooKeeper client libraries.

use super::cluster::{expect_refused, unreachable_inventory};
use super::jubatus_client::Client;
use serde_json::json;
use stand_ins::release::copy_as;
use std::collections::BTreeSet;
use std::net::TcpStream;
use std::path::PathBuf;
use std::time::Duration;
use tests::checkout::Checkout;
use tests::program::{binary_path, repository_root};
use tests::{Hosts, Program, Run, poll_for, poll_until};

const PROGRAMS: [&str; 4] = ["jubavisor", "jubactl", "jubaclassifier", "jubaclassifier_proxy"];

/// Real servers share their training every 16 seconds, and a session expires within 20.
const TIMEOUT: Duration = Duration::from_secs(60);

fn real_programs() -> Option<PathBuf> {
    std::env::var_os("ENGINE_JUBATUS").map(PathBuf::from)
}

fn program(name: &str) -> PathBuf {
    real_programs().map_or_else(|| binary_path("jubatus"), |directory| directory.join(name))
}

struct Cluster {
    hosts: Hosts,
    checkout: Checkout,
}

impl Cluster {
    fn new(count: usize) -> Cluster {
        let mut packages = vec!["zookeeper"];
        if real_programs().is_some() {
            packages.extend(["liblog4cxx15", "libzookeeper-mt2"]);
        }
        let hosts = Hosts::for_test(count, &packages);
        let cluster = Cluster { hosts, checkout: Checkout::new() };
        std::fs::create_dir_all(cluster.programs()).unwrap();
        for name in PROGRAMS {
            std::fs::copy(program(name), cluster.programs().join(name)).unwrap();
        }
        cluster
    }

    fn programs(&self) -> PathBuf {
        self.checkout.path("programs")
    }

    /// Writes the sample inventory with `count` hosts and these variables.
    fn write_inventory(&self, count: usize, variables: &str) {
        let text =
            std::fs::read_to_string(repository_root().join("inventory/jubatus.yaml")).unwrap();
        let (head, rest) = text.split_once("  hosts:\n").unwrap();
        let (_, tail) = rest.split_once("jubatus:\n").unwrap();
        let mut text = format!("{head}  hosts:\n");
        for index in 0..count {
            text += &format!(
                "    juba-{index}:\n      ansible_host: {0}\n      private_ip: {0}\n",
                self.hosts.address(index)
            );
        }
        text += &format!(
            "jubatus:\n{}",
            tail.replace("{{ inventory_dir }}/..", &self.programs().to_string_lossy())
                .replace("10.0.0.0/24", &self.hosts.gateway())
        );
        text += &self.hosts.connection_variables();
        text += &format!("    zookeeper_tick: 1000\n{variables}");
        std::fs::write(self.checkout.path("inventory/jubatus.yaml"), text).unwrap();
    }

    fn engine(&self, command: &[&str], playbooks: &[&str], more: &[&str]) -> Run {
        let args = [command, &["-i", "inventory/jubatus.yaml"], playbooks, more].concat();
        Program::engine(args, &self.checkout.home(), &self.checkout.root()).run()
    }

    #[track_caller]
    fn plan(&self, more: &[&str], code: i32) -> Run {
        self.engine(&["plan", "--detailed-exitcode"], &["playbooks/jubatus/site.yaml"], more)
            .expect_exit(code)
    }

    /// Applies, then asserts that a plan has nothing left to do.
    #[track_caller]
    fn converge(&self, more: &[&str]) {
        self.engine(&["apply", "--yes"], &["playbooks/jubatus/site.yaml"], more).expect_exit(0);
        self.plan(more, 0);
    }

    #[track_caller]
    fn check(&self) -> Run {
        self.engine(&["apply", "--yes"], &["playbooks/jubatus/check.yaml"], &[]).expect_exit(0)
    }

    /// Returns a client of a host's proxy.
    fn client(&self, index: usize) -> Client {
        Client {
            proxy: format!("{}:9190", self.hosts.address(index)),
            is_real: real_programs().is_some(),
        }
    }

    /// Adds a word to the empty model, and waits until each of the `count` servers has it.
    #[track_caller]
    fn train(&self, count: usize, word: &str) {
        self.expect_model(count, &[]);
        self.client(0).train(word);
        self.expect_model(count, &[word]);
    }

    #[track_caller]
    fn expect_responding(&self, index: usize, nodes: &[String]) {
        let (client, wanted) = (self.client(index), BTreeSet::from_iter(nodes.iter().cloned()));
        let answered = poll_for(TIMEOUT, || client.servers().keys().eq(&wanted).then_some(()));
        assert!(answered.is_some(), "{:?} respond, expected {wanted:?}", client.servers());
    }

    /// Asserts that each of the `count` servers has a model with only these words.
    #[track_caller]
    fn expect_model(&self, count: usize, words: &[&str]) {
        let models =
            || Vec::from_iter(self.client(0).servers().into_values().map(|server| server.model));
        let agreed = poll_for(TIMEOUT, || (models() == vec![json!(words); count]).then_some(()));
        assert!(agreed.is_some(), "the models are {:?}, expected {words:?}", models());
    }

    /// Runs a command of ZooKeeper's client, and returns the last line of its output.
    fn zookeeper(&self, command: &str) -> String {
        self.hosts.sh(0, &format!("/usr/share/zookeeper/bin/zkCli.sh {command} | tail -n 1"))
    }

    /// Replaces the server program, and returns a command that counts the processes that run it.
    fn upgrade_servers(&self) -> &'static str {
        copy_as("new", &program("jubaclassifier"), &self.programs().join("jubaclassifier"))
            .unwrap();
        "for id in $(pgrep -x jubaclassifier); do tail -n 1 /proc/$id/exe; done | grep -c 'release new'"
    }

    /// Saves a plan and applies it, then asserts that a plan has nothing left to do.
    #[track_caller]
    fn converge_as_planned(&self) {
        self.plan(&["--out", "plan.json"], 2);
        Program::engine(["apply", "plan.json"], &self.checkout.home(), &self.checkout.root())
            .run()
            .expect_exit(0);
        self.plan(&[], 0);
    }

    fn nodes(&self, count: usize) -> Vec<String> {
        (0..count).map(|index| format!("{}_9199", self.hosts.address(index))).collect()
    }

    /// Returns which of the first `count` hosts reports itself as the leader.
    fn leader(&self, count: usize) -> Option<usize> {
        let leads = |index: &usize| {
            self.hosts
                .sh(*index, "curl -s --max-time 2 http://127.0.0.1:8080/commands/srvr || true")
                .contains("\"server_state\" : \"leader\"")
        };
        (0..count).find(leads)
    }

    #[track_caller]
    fn expect_removed(&self, count: usize) {
        for index in 0..count {
            let list_leftovers = "ls -d /var/lib/zookeeper /var/lib/jubatus /etc/zookeeper /usr/local/bin/juba* /etc/systemd/system/*.service 2>/dev/null \
                        | grep -E 'zookeeper|juba'; systemctl list-units --all --plain --no-legend 'juba*' 'zookeeper*'; dpkg-query -W -f '${db:Status-Status}' zookeeper 2>/dev/null | grep -v not-installed || true";
            assert_eq!(self.hosts.sh(index, list_leftovers).trim(), "");
        }
    }
}

#[test]
#[ignore = "needs test hosts"]
fn three_hosts_become_an_ensemble_with_a_cluster_on_it() {
    let cluster = Cluster::new(4);
    cluster.write_inventory(3, "");
    cluster.plan(&[], 2);
    cluster.converge(&[]);
    let report = cluster.check().printed();
    for (line, count) in [
        ("jubatus-1.1.1, classifier demo, peers 2, servers with the model 1", 3),
        ("ZooKeeper 3.8.0, leader, clients ", 1),
        ("ZooKeeper 3.8.0, follower, clients ", 2),
    ] {
        assert_eq!(report.matches(line).count(), count, "{report}");
    }
    cluster.hosts.sh(0, "! systemctl cat jubavisor");
    (0..3).for_each(|index| cluster.expect_responding(index, &cluster.nodes(3)));
    let status = cluster.engine(&["apply"], &["playbooks/jubatus/status.yaml"], &[]).expect_exit(0);
    assert!(
        cluster.nodes(3).iter().all(|node| status.printed().contains(node)),
        "{}",
        status.printed()
    );

    // Repeating the guide's manual steps loses nothing.
    let create = "create /jubatus/config/classifier/demo other";
    let again =
        format!("/usr/share/zookeeper/bin/zkCli.sh -server 127.0.0.1:2181 {create} 2>&1 || true");
    assert!(cluster.hosts.sh(1, &again).contains("Node already exists"));
    let start = "$(systemctl show -P ExecStart jubaclassifier-demo-9199 | sed 's/.*argv\\[\\]=//; s/ ;.*//') 2>&1";
    let port_is_taken = if real_programs().is_some() { "using port" } else { "in use" };
    assert!(cluster.hosts.sh(1, &format!("! {start}")).contains(port_is_taken));
    cluster.plan(&[], 0);

    // A host that is excluded by --limit or unreachable stays in zoo.cfg and in the connection
    // string.
    let follower = (cluster.leader(3).unwrap() + 1) % 3;
    let follower_name = format!("juba-{follower}");
    cluster.hosts.sh(
        follower,
        "rm /etc/zookeeper/conf/zoo.cfg /etc/systemd/system/jubaclassifier_proxy.service",
    );
    cluster.converge(&["--limit", &follower_name]);
    cluster.plan(&[], 0);
    let unreachable = unreachable_inventory(&cluster.checkout, "juba-0");
    let plan = cluster.plan(&["-i", &unreachable], 4);
    assert!(
        plan.resources("juba-1").is_empty() && !plan.err.contains("failed:"),
        "{}{}",
        plan.out,
        plan.err
    );
    let from_facts =
        ["--limit", "juba-1", "-e", r#"{"zookeeper_address": "{{ ansible_facts.hostname }}"}"#];
    expect_refused(
        &cluster.plan(&from_facts, 3),
        "juba-1",
        "juba-0, juba-2 cannot be taken from the inventory",
    );

    // If the leader dies, another is elected and the cluster continues. The failure is reported and
    // repaired.
    let leader = cluster.leader(3).unwrap();
    cluster.hosts.sh(leader, "systemctl stop zookeeper");
    let other = poll_until(|| cluster.leader(3)).unwrap();
    assert_ne!(other, leader);
    cluster.expect_responding(other, &cluster.nodes(3));
    let drift = cluster.engine(&["drift", "-b"], &[], &[]).expect_exit(2);
    assert!(
        drift.resources(&format!("juba-{leader}")).join("\n").contains("zookeeper.service"),
        "{}",
        drift.out
    );
    cluster.converge(&[]);

    // A wiped host is restored, and ZooKeeper's data survives.
    let wiped = (other + 1) % 3;
    cluster.hosts.sh(
        wiped,
        "systemctl stop zookeeper 'juba*'; rm -rf /var/lib/zookeeper /var/lib/jubatus /usr/local/bin/juba* /etc/systemd/system/juba* \
         /etc/systemd/system/zookeeper.service; systemctl daemon-reload",
    );
    cluster.converge(&[]);
    cluster.check();
    cluster.expect_responding(wiped, &cluster.nodes(3));

    // A killed server restarts automatically. A stopped one is reported and repaired.
    cluster.hosts.sh(0, "systemctl kill -s KILL jubaclassifier-demo-9199");
    cluster.expect_responding(1, &cluster.nodes(3));
    cluster.hosts.sh(0, "systemctl stop jubaclassifier-demo-9199");
    let plan = cluster.plan(&[], 2);
    assert!(
        plan.resources("juba-0").join("\n").contains("jubaclassifier-demo-9199.service"),
        "{}",
        plan.out
    );
    cluster.converge(&[]);

    // A new configuration is written to ZooKeeper, and every server reads it.
    cluster.write_inventory(
        3,
        "    jubatus_config: {method: PA, converter: {num_rules: [{key: '*', type: num}]}}\n",
    );
    cluster.converge(&[]);
    cluster.expect_responding(0, &cluster.nodes(3));
    let methods = cluster.client(0).servers().into_values().map(|server| server.method);
    assert_eq!(Vec::from_iter(methods), ["PA"; 3]);

    // The cluster is stopped and started.
    cluster.converge(&["-e", "jubatus_state=stopped"]);
    cluster.expect_responding(0, &[]);
    cluster.hosts.sh(0, "systemctl is-active jubaclassifier_proxy");
    let status = cluster.engine(&["apply"], &["playbooks/jubatus/status.yaml"], &[]).expect_exit(0);
    assert!(
        !cluster.nodes(3).iter().any(|node| status.printed().contains(node)),
        "{}",
        status.printed()
    );
    cluster.converge(&[]);

    // A new host joins both the ensemble and the cluster. Every process restarts, and the model
    // survives. The leader is not the last host, and must nevertheless restart last.
    if cluster.leader(3) == Some(2) {
        cluster.hosts.sh(2, "systemctl stop zookeeper");
        poll_until(|| cluster.leader(2)).unwrap();
        cluster.converge(&[]);
    }
    let leader = cluster.leader(2).unwrap();
    cluster.expect_responding(0, &cluster.nodes(3));
    cluster.train(3, "kept");
    cluster.write_inventory(4, "");
    cluster.converge_as_planned();
    let start_time = |index: &usize| -> u64 {
        let show = "systemctl show -P ExecMainStartTimestampMonotonic zookeeper";
        cluster.hosts.sh(*index, show).trim().parse().unwrap()
    };
    assert_eq!((0..3).max_by_key(start_time), Some(leader));
    cluster.expect_model(4, &["kept"]);
    cluster.check();
    cluster.expect_responding(3, &cluster.nodes(4));

    let absent = ["-e", "jubatus_state=absent", "-e", "zookeeper_state=absent"];
    cluster.converge(&absent);
    cluster.expect_removed(4);
}

#[test]
#[ignore = "needs test hosts"]
fn only_members_connect_and_a_broken_change_reaches_one_host() {
    let cluster = Cluster::new(3);
    let hosts = &cluster.hosts;
    cluster.write_inventory(3, "");
    let undeclared = ["-e", r#"{"jubatus_clients": null}"#];
    let refused =
        cluster.engine(&["apply", "--yes"], &["playbooks/jubatus/site.yaml"], &undeclared);
    assert!(refused.expect_exit(3).err.contains("set jubatus_clients"));
    hosts.sh(0, "test ! -e /etc/systemd/system/zookeeper.service");
    cluster.converge(&[]);
    let accepts = |port: u16| {
        let address = format!("{}:{port}", hosts.address(0)).parse().unwrap();
        TcpStream::connect_timeout(&address, Duration::from_secs(2)).is_ok()
    };
    assert_eq!([2181, 3888, 9199, 9190].map(accepts), [false, false, false, true]);
    cluster.converge(&["-e", r#"{"jubatus_clients": []}"#]);
    assert!(!accepts(9190));
    cluster.converge(&[]);
    cluster.train(3, "kept");

    let apply = |variable: &str| {
        let options = ["-e", variable, "-e", "zookeeper_timeout=30 jubatus_timeout=15"];
        cluster.engine(&["apply", "--yes"], &["playbooks/jubatus/site.yaml"], &options)
    };
    let count_hosts = |line: &str| {
        (0..3).filter(|index| hosts.run(*index, line).unwrap().status.success()).count()
    };
    apply("zookeeper_heap=broken zookeeper_sync_limit=77").expect_exit(3);
    assert_eq!(count_hosts("grep Xmxbroken /etc/systemd/system/zookeeper.service"), 1);
    assert_eq!(count_hosts("grep syncLimit=77 /etc/zookeeper/conf/zoo.cfg"), 1);

    std::fs::copy("/bin/false", cluster.programs().join("jubaclassifier")).unwrap();
    apply(r#"{"jubatus_environment": {"RELEASE": "broken"}}"#).expect_exit(3);
    assert_eq!(count_hosts("! /usr/local/bin/jubaclassifier --version"), 1);
    assert_eq!(count_hosts("grep RELEASE=broken /etc/systemd/system/juba*.service"), 1);

    let count_upgraded = cluster.upgrade_servers();
    cluster.converge(&[]);
    assert_eq!(count_hosts(count_upgraded), 3);
    cluster.expect_model(3, &["kept"]);
}

#[test]
#[ignore = "needs test hosts"]
fn one_machine_runs_three_servers() {
    let cluster = Cluster::new(1);
    cluster.write_inventory(1, "    jubatus_ports: [9180, 9181, 9182]\n");
    cluster.converge(&[]);
    cluster.check();
    let nodes: Vec<String> = [9180, 9181, 9182]
        .iter()
        .map(|port| format!("{}_{port}", cluster.hosts.address(0)))
        .collect();
    cluster.expect_responding(0, &nodes);

    cluster.train(3, "kept");
    let count_upgraded = cluster.upgrade_servers();
    cluster.converge_as_planned();
    assert_eq!(cluster.hosts.sh(0, count_upgraded), "3\n");
    cluster.expect_model(3, &["kept"]);

    // A program that does not start takes down only one server, even if it is applied again.
    std::fs::copy("/bin/false", cluster.programs().join("jubaclassifier")).unwrap();
    // The timeout outlasts the session of the stopped server.
    let short_timeout = ["-e", "jubatus_timeout=12"];
    for _ in 0..2 {
        cluster
            .engine(&["apply", "--yes"], &["playbooks/jubatus/site.yaml"], &short_timeout)
            .expect_exit(3);
        assert_eq!(cluster.hosts.sh(0, count_upgraded), "2\n");
    }
    cluster.upgrade_servers();
    cluster.converge(&[]);
    cluster.expect_model(3, &["kept"]);

    cluster.converge(&["-e", "jubatus_state=absent", "-e", "zookeeper_state=absent"]);
    cluster.expect_removed(1);
}

#[test]
#[ignore = "needs test hosts"]
fn an_apply_fails_if_a_slow_zookeeper_restart_loses_the_model() {
    let cluster = Cluster::new(1);
    cluster.write_inventory(1, "");
    cluster.converge(&[]);
    cluster.train(1, "lost");

    let drop_in = "/run/systemd/system/zookeeper.service.d";
    cluster.hosts.sh(
        0,
        &format!(
            "mkdir -p {drop_in}; printf '[Service]\\nExecStartPre=/bin/sleep 12\\n' >{drop_in}/slow.conf; systemctl daemon-reload"
        ),
    );
    cluster.write_inventory(1, "    zookeeper_heap: 200m\n");
    let run =
        cluster.engine(&["apply", "--yes"], &["playbooks/jubatus/site.yaml"], &[]).expect_exit(3);
    assert!(
        run.printed().contains("the model of the Jubatus cluster demo is lost"),
        "{}",
        run.printed()
    );

    cluster.converge(&[]);
    cluster.expect_responding(0, &cluster.nodes(1));
    cluster.expect_model(1, &[]);
}

#[test]
#[ignore = "needs test hosts"]
fn jubactl_starts_servers_on_a_host_with_two_addresses() {
    let cluster = Cluster::new(1);
    // The supervisor registers under the first address, whereas the inventory names the second.
    cluster.hosts.sh(0, "ip address add 10.99.0.10/24 dev host0");
    cluster.write_inventory(
        1,
        "    jubatus_launcher: jubactl\n    jubatus_ports: [1, 2]\n    jubatus_address: 10.99.0.10\n",
    );
    let servers = || {
        cluster
            .hosts
            .sh(0, "pgrep -cx -P $(systemctl show -P MainPID jubavisor) jubaclassifier || true")
    };
    cluster.converge(&[]);
    cluster.check();
    assert_eq!(servers().trim(), "2");
    cluster.upgrade_servers();
    let refused = cluster.plan(&[], 3);
    assert!(refused.err.contains("only copy of the model"), "{}", refused.err);
    cluster.converge(&["-e", "jubatus_state=stopped"]);
    assert_eq!(servers().trim(), "0");
    cluster.converge(&[]);
    assert_eq!(servers().trim(), "2");
    cluster.converge(&["-e", "jubatus_state=absent", "-e", "zookeeper_state=absent"]);
    cluster.expect_removed(1);
}

#[test]
#[ignore = "needs test hosts"]
fn the_model_survives_an_upgrade_of_supervised_servers() {
    let cluster = Cluster::new(2);
    cluster.write_inventory(2, "    jubatus_launcher: jubactl\n");
    cluster.converge(&[]);
    cluster.train(2, "kept");
    let count_upgraded = cluster.upgrade_servers();
    cluster.converge_as_planned();
    (0..2).for_each(|index| assert_eq!(cluster.hosts.sh(index, count_upgraded), "1\n"));
    cluster.expect_model(2, &["kept"]);

    // An undo cannot repeat `jubactl`, so it is partial, and the next apply starts the servers.
    cluster.engine(&["undo", "--yes"], &["playbooks/jubatus/site.yaml"], &[]).expect_exit(2);
    std::fs::copy(program("jubaclassifier"), cluster.programs().join("jubaclassifier")).unwrap();
    cluster.converge(&[]);
    cluster.check();
}

#[test]
#[ignore = "needs test hosts"]
fn the_model_survives_the_undo_of_a_rolling_change() {
    let cluster = Cluster::new(3);
    cluster.write_inventory(3, "");
    cluster.converge(&[]);
    cluster.train(3, "kept");
    cluster
        .converge(&["-e", r#"{"zookeeper_heap": "200m", "jubatus_environment": {"TZ": "UTC"}}"#]);
    let site = ["playbooks/jubatus/site.yaml"];
    assert!(
        cluster
            .engine(&["undo", "--yes"], &site, &[])
            .expect_exit(2)
            .err
            .contains("copied the model")
    );
    let undo = || cluster.engine(&["undo", "--yes", "--continue"], &site, &[]);
    undo().expect_exit(0);
    cluster.expect_model(3, &["kept"]);
    cluster.check();
    cluster.plan(&[], 0);

    // An undo stops at a server that runs, but does not serve.
    cluster.converge(&["-e", "zookeeper_heap=200m"]);
    let drop_in = "/run/systemd/system/zookeeper.service.d";
    let hang = "[Service]\\nExecStart=\\nExecStart=/bin/sleep infinity\\n";
    let line =
        format!("mkdir {drop_in}; printf '{hang}' >{drop_in}/hang.conf; systemctl daemon-reload");
    cluster.hosts.sh(0, &line);
    let stopped = undo().expect_exit(3);
    assert!(stopped.err.contains("is not ready"), "{}{}", stopped.out, stopped.err);
}

#[test]
#[ignore = "needs test hosts"]
fn an_undo_of_zookeeper_stops_after_one_server() {
    let cluster = Cluster::new(3);
    cluster.write_inventory(3, "");
    let site = ["playbooks/jubatus/site.yaml"];
    cluster.engine(&["apply", "--yes"], &site, &[]).expect_exit(0);
    cluster.train(3, "kept");
    cluster.engine(&["apply", "--yes"], &site, &["-e", "zookeeper_heap=200m"]).expect_exit(0);
    let paused = cluster.engine(&["undo", "--yes"], &site, &[]).expect_exit(2);
    assert!(paused.err.contains("has kept its session"), "{}", paused.printed());
    let has_new_heap =
        |index: &usize| cluster.hosts.sh(*index, "ps -C java -o args").contains("200m");
    assert_eq!((0..3).filter(has_new_heap).count(), 2);
    cluster.expect_model(3, &["kept"]);
}

#[test]
#[ignore = "needs test hosts"]
fn a_supervisor_that_lost_its_registration_is_repaired() {
    let cluster = Cluster::new(1);
    cluster.write_inventory(1, "    jubatus_launcher: jubactl\n");
    cluster.converge(&[]);
    let name = format!("{}_9198", cluster.hosts.address(0));
    let sessions = || cluster.hosts.sh(0, "curl -sS http://127.0.0.1:8080/commands/dump");
    assert!(sessions().contains(&name), "a new supervisor keeps its own registration");

    // The new process finds its predecessor's registration, which expires later.
    cluster.hosts.sh(0, "systemctl kill -s KILL jubavisor");
    poll_for(TIMEOUT, || (!sessions().contains("/nodes/")).then_some(())).unwrap();
    cluster.converge(&[]);
    assert!(!sessions().contains(&name), "{}", sessions());
    cluster.check();

    // The repair keeps the only copy of the model, and drops the registration of a lost host.
    cluster.train(1, "kept");
    cluster.zookeeper(&format!("delete /jubatus/supervisors/{name}"));
    cluster.zookeeper("create /jubatus/supervisors/127.0.0.2_9198 'registered by the playbook'");
    cluster.converge_as_planned();
    assert_eq!(cluster.zookeeper("ls /jubatus/supervisors"), format!("[{name}]\n"));
    cluster.expect_model(1, &["kept"]);

    cluster.converge(&["-e", "jubatus_state=stopped"]);
    cluster.write_inventory(1, "");
    cluster.converge(&[]);
    cluster.hosts.sh(0, "! systemctl cat jubavisor && ! pgrep -x jubavisor");
    assert_eq!(cluster.zookeeper("ls /jubatus/supervisors"), "[]\n");
}
