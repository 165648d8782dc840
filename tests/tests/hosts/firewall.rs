//! The `firewall` module on each real firewall, checked by connecting from two other machines.

use std::net::TcpStream;
use std::time::Duration;
use tests::{Hosts, Program, poll_for};

const PORT: u16 = 8545;

/// Shell commands for one firewall. It rejects connections, so that no check waits for a timeout.
struct Firewall {
    /// Starts it with only SSH allowed.
    start: &'static str,
    reload: &'static str,
    /// Opens the port to everyone in a range, as an administrator would.
    open_range: &'static str,
    /// How messages name that rule.
    range_rule: &'static str,
}

const NFTABLES: Firewall = Firewall {
    start: "printf 'flush ruleset\\ntable inet filter {\\nchain INPUT {\\ntype filter hook input priority 0\\n\
        ct state established,related accept\\niif lo accept\\ntcp dport 22 accept\\n\
        meta l4proto tcp reject with tcp reset\\n}\\n}\\n' >/etc/nftables.conf; nft -f /etc/nftables.conf; systemctl enable nftables",
    reload: "nft -f /etc/nftables.conf",
    open_range: "sed -i '/dport 22/a tcp dport 8000-9000 accept' /etc/nftables.conf; nft -f /etc/nftables.conf",
    range_rule: "in the nftables chain inet filter INPUT",
};

const IPTABLES: Firewall = Firewall {
    start: "mkdir -p /etc/iptables; printf '*filter\\n:INPUT ACCEPT [0:0]\\n\
        -A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT\\n-A INPUT -p tcp --dport 22 -j ACCEPT\\n\
        -A INPUT -p tcp -j REJECT --reject-with tcp-reset\\nCOMMIT\\n' >/etc/iptables/rules.v4; \
        iptables-restore /etc/iptables/rules.v4; \
        printf '[Service]\\nExecStart=iptables-restore /etc/iptables/rules.v4\\n[Install]\\nWantedBy=multi-user.target\\n' \
        >iptables.service; systemctl enable iptables",
    reload: "iptables-restore /etc/iptables/rules.v4",
    open_range: "sed -i '/dport 22/a -A INPUT -p tcp --dport 8000:9000 -j ACCEPT' /etc/iptables/rules.v4; \
        iptables-restore /etc/iptables/rules.v4",
    range_rule: "--dport 8000:9000 -j ACCEPT` of iptables",
};

const UFW: Firewall = Firewall {
    start: "ufw allow 22/tcp; ufw default reject; ufw --force enable",
    reload: "ufw reload",
    open_range: "ufw allow 8000:9000/tcp",
    range_rule: "the ufw rule `allow from any to any port 8000:9000 proto tcp`",
};

const FIREWALLD: Firewall = Firewall {
    start: "systemctl enable --now firewalld",
    reload: "firewall-cmd --reload",
    open_range: "firewall-cmd --permanent --add-port=8000-9000/tcp; firewall-cmd --reload",
    range_rule: "the port 8000-9000/tcp of the firewalld zone public",
};

/// A server whose firewalls are installed, but stopped. Its stock `nftables.service` flushes all tables.
const STOPPED: Firewall = Firewall {
    start: "true",
    reload: "systemctl restart nftables",
    open_range: "",
    range_rule: "",
};

/// The server `node-0`, which the machines "peer" (`node-1`) and "controller" connect to.
struct Site {
    hosts: Hosts,
    firewall: &'static Firewall,
    directory: tempfile::TempDir,
}

impl Site {
    fn new(firewall: &'static Firewall) -> Site {
        let hosts = Hosts::for_test(2, &["firewalld", "ufw"]);
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("root")).unwrap();
        hosts.sh(
            0,
            &format!(
                "set -e; systemctl disable --now firewalld; cd /etc/systemd/system
            printf '[Socket]\\nListenStream={PORT}\\nAccept=yes\\n' >greet.socket
            printf '[Service]\\nExecStart=/bin/true\\n' >greet@.service
            systemctl daemon-reload; systemctl start greet.socket; {}",
                firewall.start
            ),
        );
        Site { hosts, firewall, directory }
    }

    /// Writes the playbook of a project. `PEER` and `CONTROLLER` stand for their addresses.
    fn write(&self, project: &str, tasks: &str) {
        let tasks = tasks
            .replace("PORT", &PORT.to_string())
            .replace("PEER", &self.hosts.address(1))
            .replace("CONTROLLER", &self.hosts.gateway());
        let playbook = format!("- hosts: node-0\n  gather_facts: false\n  tasks:\n{tasks}");
        std::fs::write(self.directory.path().join(format!("{project}.yaml")), playbook).unwrap();
    }

    /// Runs `engine`, and returns all its output.
    #[track_caller]
    fn run(&self, arguments: &str, exit_code: i32) -> String {
        let path = self.directory.path();
        let run = Program::engine(arguments.split(' '), path, path).run().expect_exit(exit_code);
        format!("{}{}", run.out, run.err)
    }

    /// Applies tasks through a saved plan, checks that nothing is left to do, and returns the plan.
    #[track_caller]
    fn converge(&self, project: &str, tasks: &str) -> String {
        self.write(project, tasks);
        let plan = self.run(&format!("plan -i hosts.yaml {project}.yaml --out saved.plan"), 0);
        self.run("apply saved.plan", 0);
        self.assert_no_changes(project);
        plan
    }

    #[track_caller]
    fn assert_no_changes(&self, project: &str) {
        self.run(&format!("plan -i hosts.yaml {project}.yaml --detailed-exitcode"), 0);
    }

    #[track_caller]
    fn assert_no_port_filter(&self) {
        let traces = "nft list tables | grep engine; find /etc /run -name '*engine-firewall*' -o -name 'nftables-engine*'";
        assert_eq!(self.hosts.sh(0, traces), "");
    }

    fn machines_with_access(&self) -> Vec<&'static str> {
        let address = self.hosts.address(0);
        let connect =
            format!("timeout 4 bash -c '</dev/tcp/{address}/{PORT}' && echo open || true");
        let peer = self.hosts.sh(1, &connect).trim() == "open";
        let socket = format!("{address}:{PORT}").parse().unwrap();
        let controller = TcpStream::connect_timeout(&socket, Duration::from_secs(4)).is_ok();
        peer.then_some("peer").into_iter().chain(controller.then_some("controller")).collect()
    }

    #[track_caller]
    fn assert_open_to(&self, expected: &[&str]) {
        assert_eq!(self.machines_with_access(), expected, "before a reload");
        // A reload may cut the connection that started it.
        let reload = self.firewall.reload;
        self.hosts.sh(0, &format!(
            "rm -f /run/reloaded; setsid -f sh -c '{reload} && touch /run/reloaded' >/dev/null 2>&1"
        ));
        let is_reloaded = || self.hosts.run(0, "test -e /run/reloaded").unwrap().status.success();
        poll_for(Duration::from_secs(300), || is_reloaded().then_some(()))
            .expect("the reload ends");
        assert_eq!(self.machines_with_access(), expected, "after a reload");
    }
}

fn task(arguments: &str) -> String {
    format!("  - name: Open the port\n    firewall: {{ports: [PORT], {arguments}}}\n")
}

#[track_caller]
fn assert_contains(output: &str, text: &str) {
    assert!(output.contains(text), "`{text}` is not in:\n{output}");
}

fn check_sources(firewall: &'static Firewall) {
    let site = Site::new(firewall);
    site.converge("site", &task(""));
    site.assert_open_to(&["peer", "controller"]);

    let plan = site.converge("site", &task("sources: [PEER]"));
    assert_contains(&plan, &format!("- port {PORT}/tcp"));
    assert!(
        ["because of", "no longer declared", "port filter"].iter().all(|text| !plan.contains(text)),
        "{plan}"
    );
    site.assert_open_to(&["peer"]);

    site.run("undo --yes -i hosts.yaml site.yaml", 0);
    site.assert_open_to(&["peer", "controller"]);
    site.converge("site", &task("sources: [PEER]"));
    site.assert_open_to(&["peer"]);

    site.converge("site", &task("sources: [CONTROLLER]"));
    site.assert_open_to(&["controller"]);
    site.converge("site", &task("sources: []"));
    site.assert_open_to(&[]);

    site.hosts.sh(0, firewall.open_range);
    assert_contains(&site.run("drift -i hosts.yaml", 2), firewall.range_rule);
    site.write("site", &task("sources: [PEER]"));
    let refusal = site.run("apply --yes -i hosts.yaml site.yaml", 3);
    assert_contains(&refusal, &format!("{PORT}/tcp is still open to every address, because of"));
    assert_contains(&refusal, firewall.range_rule);
    site.run("destroy --yes -i hosts.yaml site.yaml", 0);
    site.assert_open_to(&["peer", "controller"]);
}

#[test]
#[ignore = "needs test hosts"]
fn nftables_allows_exactly_the_sources() {
    check_sources(&NFTABLES);
}

#[test]
#[ignore = "needs test hosts"]
fn iptables_allows_exactly_the_sources() {
    check_sources(&IPTABLES);
}

#[test]
#[ignore = "needs test hosts"]
fn ufw_allows_exactly_the_sources() {
    check_sources(&UFW);
}

#[test]
#[ignore = "needs test hosts"]
fn firewalld_allows_exactly_the_sources() {
    check_sources(&FIREWALLD);
}

#[test]
#[ignore = "needs test hosts"]
fn tasks_and_projects_keep_each_others_access() {
    let site = Site::new(&NFTABLES);
    site.converge("site", &task(""));
    // After an undo and a return to the former playbook, the project still owns its wide rule.
    site.converge("site", &task("sources: [PEER]"));
    site.run("undo --yes -i hosts.yaml site.yaml", 0);
    site.write("site", &task(""));
    site.run("apply --yes -i hosts.yaml site.yaml", 0);
    site.converge("other", &task(""));
    let plan = site.converge("site", &task("sources: [PEER]"));
    assert_contains(&plan, "other.yaml:4) of the project");
    site.assert_open_to(&["peer", "controller"]);
    // The last project that needs the wide rule removes it.
    site.converge("other", &task("sources: [CONTROLLER]"));
    site.assert_no_changes("site");
    site.run("destroy --yes -i hosts.yaml other.yaml", 0);
    site.assert_open_to(&["peer"]);

    let unnamed =
        |sources: &str| format!("  - firewall: {{ports: [PORT], sources: [{sources}]}}\n");
    let each = |items: &str| format!("{}    loop: [{items}]\n", unnamed("'{{ item }}'"));
    for tasks in [unnamed("PEER") + &unnamed("CONTROLLER"), each("PEER, CONTROLLER")] {
        site.converge("site", &tasks);
        site.assert_open_to(&["peer", "controller"]);
    }
    let plan = site.converge("site", &each("192.0.2.1, CONTROLLER"));
    assert!(!plan.contains(&format!("- port {PORT}/tcp from {}", site.hosts.gateway())), "{plan}");
    site.run("plan -i hosts.yaml site.yaml --prune --out saved.plan", 0);
    site.run("apply saved.plan", 0);
    site.assert_open_to(&["controller"]);
}

#[test]
#[ignore = "needs test hosts"]
fn narrowing_ssh_to_another_source_is_rolled_back() {
    let site = Site::new(&NFTABLES);
    let ssh = |arguments: &str| task(arguments).replace("PORT", "22");
    let edit_ruleset = |script: &str| {
        site.hosts.sh(0, &format!("sed -i '{script}' /etc/nftables.conf; {}", NFTABLES.reload));
    };
    // A conditional rule allows the login, but does not replace the task's own rule.
    edit_ruleset("s/tcp dport 22/iifname != lo &/");
    site.converge("site", &ssh(""));
    edit_ruleset("/dport 22/d");
    site.write("site", &ssh("sources: [PEER]"));
    assert_contains(&site.run("apply --yes -i hosts.yaml -T 3 site.yaml", 3), "rolled back");
    // The task still owns the restored rule.
    let plan = site.converge("site", &ssh("sources: [CONTROLLER]"));
    assert_contains(&plan, "- port 22/tcp");
    let rules = site.hosts.sh(0, "nft -f /etc/nftables.conf; nft list ruleset | grep 'dport 22'");
    assert_eq!(rules.trim(), format!("ip saddr {} tcp dport 22 accept", site.hosts.gateway()));
}

#[test]
#[ignore = "needs test hosts"]
fn rules_stay_owned_while_only_saved_and_a_stopped_firewall_is_drift() {
    let site = Site::new(&NFTABLES);
    site.converge("site", &task(""));
    site.converge("site", &task("sources: [PEER], permanent: false"));
    assert_eq!(site.machines_with_access(), ["peer"]);
    site.hosts.sh(0, NFTABLES.reload);
    assert_eq!(site.machines_with_access(), ["peer", "controller"]);

    site.converge("site", &task("sources: [PEER]"));
    site.hosts.sh(0, "nft flush ruleset");
    site.run("drift -i hosts.yaml", 2);
    site.converge("site", &task("sources: [PEER]"));
    assert_eq!(site.machines_with_access(), ["peer"]);

    site.hosts.sh(0, NFTABLES.reload);
    site.converge("site", &task("sources: [CONTROLLER]"));
    site.assert_open_to(&["controller"]);
    site.assert_no_port_filter();
    site.converge("range", &task("").replace("PORT", "9000-9010"));
    site.write("close", &task("state: closed").replace("PORT", "9005"));
    let refused = site.run("apply --yes -i hosts.yaml close.yaml", 3);
    assert_contains(&refused, "the rule for 9000-9010/tcp that a `firewall` task saved");
}

#[test]
#[ignore = "needs test hosts"]
fn a_restriction_holds_without_a_firewall() {
    let site = Site::new(&STOPPED);
    site.hosts.sh(0, "rm /usr/bin/firewall-offline-cmd /usr/sbin/ufw");
    site.converge("site", &task(""));
    site.assert_no_port_filter();

    site.converge("site", &task("sources: [PEER]"));
    site.assert_open_to(&["peer"]);
    assert!(!site.run("plan --prune -i hosts.yaml site.yaml", 0).contains("is kept"));
    site.hosts.sh(0, &format!("bash -c '</dev/tcp/127.0.0.1/{PORT}'; nft flush ruleset"));
    assert_contains(&site.run("drift -i hosts.yaml", 2), "not in force");
    site.converge("site", &task("sources: [PEER]"));
    site.converge("other", &task("sources: [CONTROLLER], permanent: false"));
    site.assert_open_to(&["peer", "controller"]);
    site.run("destroy --yes -i hosts.yaml other.yaml", 0);
    site.assert_open_to(&["peer"]);

    site.converge("site", &task("state: closed"));
    site.assert_open_to(&[]);
    site.run("undo --yes -i hosts.yaml site.yaml", 0);
    site.assert_open_to(&["peer"]);

    for end in ["", "state: absent", "destroy", "undo"] {
        site.converge("site", &task("sources: [PEER]"));
        if end.is_empty() || end.contains(':') {
            site.converge("site", &task(end));
        } else {
            site.run(&format!("{end} --yes -i hosts.yaml site.yaml"), 0);
        }
        site.assert_no_port_filter();
    }

    site.write("site", &task("sources: [PEER]").replace("PORT", "22"));
    assert_contains(&site.run("apply --yes -i hosts.yaml -T 3 site.yaml", 3), "rolled back");
    site.assert_no_port_filter();
}

#[test]
#[ignore = "needs test hosts"]
fn a_stopped_firewall_gets_the_rules_and_takes_over_when_it_starts() {
    for start in
        ["ufw: {state: enabled}", "service: {name: firewalld, state: started, enabled: true}"]
    {
        let site = Site::new(&STOPPED);
        site.hosts.sh(0, "firewall-offline-cmd --zone=internal --add-interface=$(ip route show default | cut -d' ' -f5)");
        let tasks =
            format!("  - firewall: {{ports: [22]}}\n{}  - {start}\n", task("sources: [PEER]"));
        site.converge("site", &tasks);
        assert_eq!(site.machines_with_access(), ["peer"], "{start}");
        site.assert_no_port_filter();
    }
}
