//! Modules report ok only for state that they have observed, with the real tools.

mod debian;
mod dnf;
mod firewalls;
mod rebuilds;

use serde_json::{Value, json};
use tests::{Hosts, Program};

/// A directory with an inventory of the hosts.
struct Site(tempfile::TempDir);

impl Site {
    fn new(hosts: &Hosts) -> Site {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("root")).unwrap();
        Site(directory)
    }

    /// Runs `engine` on a playbook of these tasks, and returns all its output.
    fn run(&self, tasks: &Value, arguments: &str, exit_code: i32) -> String {
        let path = self.0.path();
        let playbook = json!([{"hosts": "all", "gather_facts": false, "tasks": tasks}]);
        std::fs::write(path.join("site.yaml"), playbook.to_string()).unwrap();
        let output = Program::engine(arguments.split(' '), path, path).run().expect_exit(exit_code);
        format!("{}{}", output.out, output.err)
    }

    /// Returns the planned changes, one per line, each with its first field.
    fn changes(&self, tasks: &Value) -> String {
        let output = self.run(tasks, "plan -i hosts.yaml --format json", 0);
        // Warnings follow the document.
        let plan: Value =
            serde_json::Deserializer::from_str(&output).into_iter().next().unwrap().unwrap();
        let tasks = plan["plays"][0]["tasks"].as_array().unwrap().iter();
        let changes =
            tasks.filter_map(|task| task["hosts"]["node-0"]["changes"].as_array()).flatten();
        let line = |change: &Value| {
            let (before, after) = (&change["fields"][0]["before"], &change["fields"][0]["after"]);
            format!("{} {}: {before} -> {after}\n", change["action"], change["name"])
        };
        changes.map(line).collect()
    }

    fn apply_saved_plan(&self, tasks: &Value) {
        self.run(tasks, "plan -i hosts.yaml --detailed-exitcode --out saved.plan", 2);
        self.run(tasks, "apply saved.plan", 0);
    }

    /// Asserts that the tasks plan a change, that the plan applies, and that the next is empty.
    fn assert_converges(&self, tasks: Value) {
        self.apply_saved_plan(&tasks);
        self.run(&tasks, "plan -i hosts.yaml --detailed-exitcode", 0);
    }

    fn assert_fails(&self, task: Value, message: &str) {
        let output = self.run(&json!([task]), "apply --yes -i hosts.yaml", 3);
        assert!(output.contains(message), "{output}");
    }
}

#[test]
#[ignore = "needs test hosts"]
fn sysctl_restores_running_values() {
    let hosts = Hosts::for_test(1, &["procps", "nftables"]);
    let site = Site::new(&hosts);
    let task = |name: &str, value: u32, reload: bool| json!({"sysctl": {"name": format!("net.ipv4.{name}"), "value": value, "reload": reload, "sysctl_file": "/srv/net.conf"}});
    let running = || hosts.sh(0, "sysctl -n net.ipv4.tcp_syn_retries net.ipv4.tcp_fin_timeout");
    let before = running();
    site.assert_converges(json!([
        task("tcp_syn_retries", 3, false),
        task("tcp_fin_timeout", 33, false)
    ]));
    assert_eq!(running(), before);
    site.assert_converges(json!([task("tcp_syn_retries", 3, true)]));
    assert_eq!(running(), "3\n33\n");
    // This parameter cannot be read.
    site.assert_converges(json!([task("route.flush", 1, true)]));
}

#[test]
#[ignore = "needs test hosts"]
fn firewall_reads_the_saved_nftables_ruleset() {
    let hosts = Hosts::for_test(1, &["procps", "nftables"]);
    let site = Site::new(&hosts);
    let ruleset = "flush ruleset\ntable inet filter {\nchain input {\ntype filter hook input priority 0; policy drop\n\
        ct state established accept\niif lo accept\ntcp dport 22 accept\ntcp dport 81 accept\n}\n}";
    hosts.sh(0, &format!("echo '{ruleset}' >/etc/nftables.conf; nft -f /etc/nftables.conf"));
    // The ruleset drops packets for a connection that was open before the kernel tracked any.
    hosts.reconnect_if_outbound(0);
    let reloaded = || hosts.sh(0, "nft -f /etc/nftables.conf && nft list ruleset");
    site.assert_converges(json!([{"firewall": {"ports": [8080], "permanent": false}}, {"firewall": {"ports": [8080]}}]));
    assert!(reloaded().contains("8080"));
    site.assert_converges(json!([{"firewall": {"ports": [8080], "state": "absent"}}]));
    assert!(!reloaded().contains("8080"));
    site.assert_fails(
        json!({"firewall": {"ports": [81], "state": "absent"}}),
        "cannot close 81/tcp permanently",
    );
    site.assert_fails(
        json!({"firewall": {"ports": [82]}, "become": true, "become_user": "ubuntu"}),
        "cannot read the firewall's rules",
    );
}

/// Builds three versions of `shop`, which needs `shelf`, and `till` for its extra `cash`.
/// `/srv/old-pip` has no dry run, like pip before 22.2.
const WHEELS: &str = r#"set -e; mkdir /srv/wheels; python3 -m venv /srv/venv; python3 - <<'END'
import zipfile
for name, version in [("shop", 1), ("shop", 2), ("shop", 3), ("till", 1), ("shelf", 1)]:
    info = f"{name}-{version}.dist-info"
    needs = 'Requires-Dist: shelf\nProvides-Extra: cash\nRequires-Dist: till; extra == "cash"\n' * (name == "shop")
    with zipfile.ZipFile(f"/srv/wheels/{name}-{version}-py3-none-any.whl", "w") as wheel:
        wheel.writestr(f"{info}/METADATA", f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n{needs}")
        wheel.writestr(f"{info}/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
        wheel.writestr(f"{info}/RECORD", f"{info}/METADATA,,\n{info}/WHEEL,,\n{info}/RECORD,,\n")
END
printf '#!/bin/sh\ncase "$*" in *--dry-run*) exit 2;; esac\nexec /srv/venv/bin/pip "$@"\n' >/srv/old-pip; chmod 755 /srv/old-pip
cd /srv; echo shop==1 >pins; echo shop >base; printf -- '--requirement base\n--constraint pins\n' >all"#;

#[test]
#[ignore = "needs test hosts"]
fn pip_does_everything_that_the_task_requests() {
    let hosts = Hosts::for_test(1, &["python3-venv"]);
    let site = Site::new(&hosts);
    hosts.sh(0, WHEELS);
    let task = |mut args: Value, options: &str| {
        args["extra_args"] = json!(format!("--no-index -f /srv/wheels {options}"));
        if args["executable"].is_null() {
            args["virtualenv"] = json!("/srv/venv");
        }
        json!({"pip": args})
    };
    let in_packages =
        |command: &str| hosts.sh(0, &format!("cd /srv/venv/lib/*/site-packages && {command}"));
    let installed = || in_packages("echo sh* till*").trim().replace(".dist-info", "");
    site.assert_converges(json!([
        task(json!({"name": "/srv/wheels/shop-1-py3-none-any.whl"}), ""),
        task(json!({"name": "shop[cash]"}), "")
    ]));
    assert_eq!(installed(), "shelf-1 shop-1 till-1");
    site.assert_converges(json!([task(json!({"name": "shop<3"}), "--upgrade")]));
    assert_eq!(installed(), "shelf-1 shop-2 till-1");
    for (damage, args) in [
        (":", json!({"requirements": "/srv/all"})),
        ("rm -r shelf*", json!({"name": "shop"})),
        ("rm -r till*", json!({"name": "shop[cash]", "executable": "/srv/old-pip"})),
    ] {
        in_packages(damage);
        site.assert_converges(json!([task(args, "")]));
        assert_eq!(installed(), "shelf-1 shop-1 till-1", "{damage}");
    }
    // pip has to run, but changes nothing.
    let mut uncertain = task(json!({"name": "shop", "executable": "/srv/old-pip"}), "-c /srv/pins");
    uncertain["register"] = json!("result");
    let report =
        json!({"copy": {"dest": "/srv/report", "content": "changed: {{ result.changed }}"}});
    site.run(
        &json!([uncertain, report, task(json!({"name": "till"}), "--target /srv/lib")]),
        "apply --yes -i hosts.yaml",
        0,
    );
    assert_eq!(hosts.sh(0, "ls /srv/lib; cat /srv/report"), "till-1.dist-info\nchanged: False");
    site.assert_converges(json!([{"pip": {"name": "git+file:///srv/till#egg=till", "virtualenv": "/srv/venv", "state": "absent"}}]));
}

#[test]
#[ignore = "needs test hosts"]
fn apt_checks_for_upgrades_and_unused_packages() {
    let hosts = Hosts::for_test(1, &[]);
    let site = Site::new(&hosts);
    site.assert_fails(
        json!({"apt": {"name": "bash", "state": "latest", "default_release": "misspelt"}}),
        "cannot list the available versions",
    );
    hosts.sh(0, r"set -e; cd /srv; mkdir -p unused/DEBIAN
        printf 'Package: unused\nVersion: 1\nArchitecture: all\nMaintainer: x\nDescription: x\n' >unused/DEBIAN/control
        dpkg -b unused; dpkg -i unused.deb; apt-mark auto unused");
    site.assert_converges(json!([{"apt": {"autoremove": true, "state": "absent"}}]));
    hosts.sh(0, "! dpkg -s unused");
}

const RPMS: &str = r#"set -e; mkdir -p /srv/rpms /etc/yum.repos.d; cd /srv
for name in ssl-lib ssl-docs db; do for version in 1 2; do
  printf 'Name: %s\nVersion: %s\nRelease: 1\nSummary: x\nLicense: x\nBuildArch: noarch\n%%description\nx\n%%files\n' $name $version >spec
  rpmbuild -bb --quiet --define "_rpmdir /srv/rpms" spec
done; done
createrepo_c -q /srv/rpms
printf '[own]\nname=own\nbaseurl=file:///srv/rpms\ngpgcheck=0\n' >/etc/yum.repos.d/own.repo
dnf -qy install ssl-lib-1 db-1"#;

#[test]
#[ignore = "needs test hosts"]
fn dnf_upgrades_the_packages_that_a_pattern_selects() {
    let hosts = Hosts::for_test(1, &["dnf", "rpm", "createrepo-c", "zypper"]);
    hosts.sh(0, RPMS);
    Site::new(&hosts).assert_converges(json!([{"dnf": {"name": ["ssl-*", "db >= 1", "none-*"], "state": "latest", "update_only": true, "disable_gpg_check": true}}]));
    assert_eq!(hosts.sh(0, "rpm -qa | sort"), "db-2-1.noarch\nssl-lib-2-1.noarch\n");
}

#[test]
#[ignore = "needs test hosts"]
fn a_saved_plan_may_remove_what_a_new_service_leaves_in_a_new_directory() {
    let hosts = Hosts::for_test(1, &[]);
    let unit = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=touch /data/shop/backup /data/shop/kept\n";
    Site::new(&hosts).assert_converges(json!([
        {"file": {"path": "/data/shop", "state": "directory"}},
        {"copy": {"dest": "/etc/systemd/system/filler.service", "content": unit}},
        {"systemd": {"name": "filler", "state": "started", "daemon_reload": true}},
        {"file": {"path": "/data/shop/backup", "state": "absent"}},
    ]));
    assert_eq!(hosts.sh(0, "ls /data/shop"), "kept\n");
}
