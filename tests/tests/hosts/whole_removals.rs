//! Prune removes a whole service or firewall, or keeps a working one, and undo keeps a repair.

use tests::tasks::HostFixture;

const APPLY: [&str; 2] = ["apply", "--yes"];
const PRUNE: [&str; 5] = ["apply", "--yes", "--prune", "--prune-max", "50"];
const OTHER: &str = "- copy: {dest: /srv/other, content: x}\n";
const INSTALL: &str = "- apt: {deb: /srv/package.deb}\n";
const CONFIGURE: &str = "- copy: {dest: /etc/shop/shop.conf, content: ours}\n";
const START: &str = "- service: {name: shop, state: started}\n";
/// Like Debian's packages, it starts its service, and has a default configuration.
const SHOP_FILES: &str = r"mkdir -p etc/shop lib/systemd/system; echo default >etc/shop/shop.conf
    printf '[Service]\nExecStart=/bin/sleep infinity\n' >lib/systemd/system/shop.service
    printf '#!/bin/sh\nsystemctl start shop\n' >DEBIAN/postinst; chmod +x DEBIAN/postinst";
/// The same service, with an init script instead of a unit.
const SCRIPT_FILES: &str = r"mkdir -p etc/shop etc/init.d; echo default >etc/shop/shop.conf
    printf '#!/bin/sh\n### BEGIN INIT INFO\n# Provides: shop\n# Default-Start: 2\n# Default-Stop: 0\n### END INIT INFO\n' >etc/init.d/shop
    printf '#!/bin/sh\nsystemctl daemon-reload; systemctl start shop\n' >DEBIAN/postinst; chmod +x DEBIAN/postinst etc/init.d/shop";
/// Takes the files of the installed ufw, and makes dpkg forget it.
const UFW_FILES: &str =
    "dpkg -L ufw | grep -vx /lib | tar --no-recursion -cf - -T - 2>/dev/null | tar -x
    rm /var/lib/dpkg/info/ufw.p*rm; dpkg --purge ufw";
const FIREWALL: &str = "- ufw: {rule: allow, port: '22', proto: tcp}\n- ufw: {state: enabled}\n";

/// Builds a package, because test hosts reach no mirror. `script` writes its files.
fn build_package(host: &HostFixture, name: &str, script: &str) {
    host.sh(&format!("set -e; mkdir -p /srv/package/DEBIAN; cd /srv/package; {script}
         printf 'Package: {name}\\nVersion: 1\\nArchitecture: all\\nMaintainer: none\\nDescription: none\\n' >DEBIAN/control
         dpkg-deb -Znone -b . ../package.deb"));
}

fn state_of(host: &HostFixture, unit: &str) -> String {
    host.sh(&format!("systemctl is-active {unit}; true"))
}

#[test]
#[ignore = "needs test hosts"]
fn a_service_stops_with_its_package_and_configuration() {
    for (files, start) in [(SHOP_FILES, START), (SHOP_FILES, ""), (SCRIPT_FILES, START)] {
        let host = HostFixture::new(&[]);
        build_package(&host, "shop", files);
        let tasks = [OTHER, INSTALL, CONFIGURE, start];
        host.engine(&APPLY, &tasks.concat()).expect_exit(0);
        host.engine(&PRUNE, &tasks[..3].concat()).expect_exit(0);
        assert_eq!(state_of(&host, "shop"), "active", "its package is still declared");
        for _ in 0..2 {
            host.engine(&PRUNE, OTHER).expect_exit(0);
            assert_eq!(state_of(&host, "shop"), "inactive");
        }
    }
}

#[test]
#[ignore = "needs test hosts"]
fn a_firewall_goes_with_its_package_or_keeps_its_ssh_rule() {
    let host = HostFixture::new(&["ufw"]);
    build_package(&host, "ufw", UFW_FILES);
    host.engine(&APPLY, &[OTHER, INSTALL, FIREWALL].concat()).expect_exit(0);
    host.engine(&PRUNE, OTHER).expect_exit(0);
    assert_eq!(host.sh("ufw status"), "Status: inactive");

    let host = HostFixture::new(&["ufw"]);
    host.engine(&APPLY, &[OTHER, FIREWALL].concat()).expect_exit(0);
    assert!(host.engine(&PRUNE, OTHER).expect_exit(2).printed().contains("SSH needs this rule"));
    assert!(host.sh("ufw status").contains("22/tcp"));
}

#[test]
#[ignore = "needs test hosts"]
fn only_a_service_that_the_project_started_first_is_stopped() {
    let host = HostFixture::new(&[]);
    let unit = "[Service]\\nExecStart=/bin/sleep infinity\\n";
    host.sh(&format!("for it in old new; do printf '{unit}' >/etc/systemd/system/$it.service; done; systemctl start old"));
    let tasks = "- systemd: {name: '{{ item }}', state: started}\n  loop: [old, new]\n";
    host.engine(&APPLY, &[OTHER, tasks].concat()).expect_exit(0);
    host.engine(&PRUNE, OTHER).expect_exit(2);
    assert_eq!([state_of(&host, "old"), state_of(&host, "new")], ["active", "inactive"]);
}

#[test]
#[ignore = "needs test hosts"]
fn a_service_stays_for_a_declared_unit_that_requires_it() {
    let host = HostFixture::new(&[]);
    build_package(&host, "shop", SHOP_FILES);
    let front =
        "- systemd_unit: {name: front, argv: [sleep, infinity], unit: {Requires: shop.service}}\n";
    host.engine(&APPLY, &[INSTALL, START, front].concat()).expect_exit(0);
    host.engine(&PRUNE, front).expect_exit(0);
    assert_eq!([state_of(&host, "shop"), state_of(&host, "front")], ["active"; 2]);
}

#[test]
#[ignore = "needs test hosts"]
fn a_service_account_stays_with_its_edited_program() {
    let host = HostFixture::new(&[]);
    let tasks = "- user: {name: agent, system: true, shell: /usr/sbin/nologin, create_home: false}\n\
                 - copy: {dest: /opt/agent, content: x, owner: agent}\n";
    host.engine(&APPLY, &[OTHER, tasks].concat()).expect_exit(0);
    host.sh("echo edited >>/opt/agent");
    host.engine(&["undo", "--yes"], OTHER).expect_exit(2);
    assert_eq!(host.sh("stat -c %U /opt/agent"), "agent");
    host.engine(&PRUNE, OTHER).expect_exit(2);
    assert_eq!(host.sh("stat -c %U /opt/agent; rm /opt/agent"), "agent");
    host.engine(&PRUNE, OTHER).expect_exit(0);
    assert_eq!(host.sh("getent passwd agent; true"), "");
}

#[test]
#[ignore = "needs test hosts"]
fn an_undo_keeps_a_repaired_service_running() {
    let host = HostFixture::new(&[]);
    let tasks = "- systemd_unit: {name: app, argv: [sleep, infinity], service: {Restart: 'no'}}\n";
    host.converge(tasks);
    for (outage, code) in [("kill -s KILL", 0), ("stop", 2)] {
        host.sh(&format!(
            "systemctl {outage} app; while systemctl -q is-active app; do sleep 0.1; done"
        ));
        host.engine(&APPLY, tasks).expect_exit(0);
        host.engine(&["undo", "--yes"], tasks).expect_exit(code);
        assert_eq!(state_of(&host, "app"), "active", "{outage}");
    }
}
