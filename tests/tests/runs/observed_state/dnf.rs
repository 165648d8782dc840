//! dnf on a host with a history.

use super::Site;
use serde_json::json;
use tests::Hosts;
use tests::hosts::Kind;

const APPLY: &str = "apply --yes -i hosts.yaml";

fn start() -> (Hosts, Site) {
    let hosts = Hosts::for_test_on(Kind::Dnf, 1, &[]);
    hosts.sh(0, "dnf -q makecache");
    let site = Site::new(&hosts);
    (hosts, site)
}

fn installed(hosts: &Hosts, patterns: &str) -> String {
    let command = format!("rpm -qa --qf '%{{NAME}}-%{{VERSION}}\\n' {patterns} | sort | xargs");
    hosts.sh(0, &command).trim().to_owned()
}

#[test]
#[ignore = "needs test hosts"]
fn patching_rotates_kernels_and_replaces_obsolete_packages() {
    let (hosts, site) = start();
    let tasks = json!([
        {"dnf": {"name": ["*", "lib"], "state": "latest", "exclude": "ssl-*"}},
        {"dnf": {"name": ["kernel-1", "kernel-2", "db"], "state": "absent"}},
    ]);
    insta::assert_snapshot!(site.changes(&tasks));
    site.assert_converges(tasks);
    assert_eq!(
        installed(&hosts, "kernel db legacy lib modern"),
        "kernel-3 kernel-4 lib-1 modern-2"
    );

    site.run(&json!([{"dnf": {"name": "kernel-2"}}]), APPLY, 0);
    assert_eq!(installed(&hosts, "kernel"), "kernel-3 kernel-4");
    site.apply_saved_plan(&json!([{"dnf": {"name": "kernel-2", "allow_downgrade": true}}]));
    assert_eq!(installed(&hosts, "kernel"), "kernel-2 kernel-3 kernel-4");
}

#[test]
#[ignore = "needs test hosts"]
fn a_pin_downgrades_and_an_excluded_package_is_not_the_latest() {
    let (hosts, site) = start();
    for (pin, expected) in [("db-2", "db-3"), ("db-2*", "db-2"), ("db = 2", "db-2")] {
        hosts.sh(0, "dnf -qy upgrade db");
        site.run(&json!([{"dnf": {"name": pin}}]), APPLY, 0);
        assert_eq!(installed(&hosts, "db"), expected, "{pin}");
    }
    let task = json!({"dnf": {"name": ["db", "ssl-libs"], "state": "latest", "exclude": "db"}});
    site.assert_fails(task, "cannot upgrade db");
    site.run(&json!([{"dnf": {"name": "db", "state": "latest", "disablerepo": "*"}}]), APPLY, 0);
    assert_eq!(installed(&hosts, "db ssl-libs"), "db-2 ssl-libs-1");
}

#[test]
#[ignore = "needs test hosts"]
fn a_later_pin_does_not_change_the_planned_version() {
    let (hosts, site) = start();
    // With `best`, dnf refuses to resolve `db` and `db-2` together.
    hosts.sh(0, "rpm -e db; sed -i /^best=/d /etc/dnf/dnf.conf");
    let tasks =
        json!(["db", "app", "ssl-devel", "db-2"].map(|name| json!({"dnf": {"name": name}})));
    let changes = site.changes(&tasks);
    assert_eq!(changes.lines().next(), Some(r#""create" "db": null -> "3-1""#), "{changes}");
    site.assert_converges(tasks);
    assert_eq!(installed(&hosts, "db"), "db-3");
}

#[test]
#[ignore = "needs test hosts"]
fn names_mean_what_they_mean_to_dnf() {
    let (hosts, site) = start();
    site.assert_converges(json!([
        {"dnf": {"name": ["db >= 1", "database", "ssl-libs > 1"]}},
        {"dnf": {"name": "curl", "allowerasing": true, "enablerepo": "crb,corp"}},
    ]));
    assert_eq!(installed(&hosts, "db ssl-libs 'curl*'"), "curl-1 db-1 ssl-libs-2");
}

#[test]
#[ignore = "needs test hosts"]
fn a_removed_stream_makes_way_for_another() {
    let (hosts, site) = start();
    hosts.sh(0, "dnf -qy install @node:18");
    site.assert_converges(json!([
        {"dnf": {"name": "@node:18", "state": "absent"}},
        {"dnf": {"name": "@node:20"}},
    ]));
    assert_eq!(installed(&hosts, "node"), "node-20");
}

#[test]
#[ignore = "needs test hosts"]
fn a_stream_replaces_the_enabled_one() {
    let (hosts, site) = start();
    hosts.sh(0, "dnf -qy install @node:18");
    for (stream, state) in [(20, "present"), (18, "latest")] {
        site.assert_converges(
            json!([{"dnf": {"name": format!("@node:{stream}"), "state": state}}]),
        );
        assert_eq!(installed(&hosts, "node"), format!("node-{stream}"));
    }
}
