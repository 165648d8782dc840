//! A saved plan stops before its first change, or finishes.

use tests::tasks::HostFixture;
use tests::{Program, Run};

const PLAN: [&str; 3] = ["plan", "--out", "plan.json"];

fn apply_plan(host: &HostFixture) -> Run {
    Program::engine(["apply", "plan.json"], host.path(), host.path()).run()
}

#[test]
#[ignore = "needs test hosts"]
fn a_plan_is_stale_on_another_machine() {
    let host = HostFixture::new(&[]);
    let task = "- command: touch /srv/ran";
    for (change, reason) in [
        (
            "echo 0123456789abcdef0123456789abcdef >/srv/id; mount --bind /srv/id /etc/machine-id",
            "another machine ID",
        ),
        ("echo ssh-ed25519 other >/etc/ssh/ssh_host_ed25519_key.pub", "another SSH host key"),
        ("hostname production", "another host name"),
    ] {
        host.engine(&PLAN, task).expect_exit(0);
        host.sh(change);
        let printed = apply_plan(&host).expect_exit(5).printed();
        assert!(printed.contains(reason), "{printed}");
        assert_eq!(host.sh("ls /srv/ran 2>/dev/null; true"), "");
    }
    host.engine(&PLAN, task).expect_exit(0);
    apply_plan(&host).expect_exit(0);
}

#[test]
#[ignore = "needs test hosts"]
fn a_reinstallation_skips_an_unreviewed_autoremove() {
    let host = HostFixture::new(&[]);
    host.sh(r"set -e; cd /srv; for name in app orphan; do mkdir -p $name/DEBIAN
        printf 'Package: %s\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: none\n' $name >$name/DEBIAN/control
        dpkg-deb -b $name; dpkg -i $name.deb; done");
    let tasks = "- shell: dpkg --purge app; apt-mark auto orphan\n- apt: {deb: /srv/app.deb, autoremove: true}";
    host.engine(&PLAN, tasks).expect_exit(0);
    let printed = apply_plan(&host).expect_exit(0).printed();
    assert!(printed.contains("`autoremove` was skipped"), "{printed}");
    let states = "dpkg-query -W -f '${db:Status-Status} ' app orphan 2>/dev/null; true";
    assert_eq!(host.sh(states), "installed installed");

    host.engine(&PLAN, tasks).expect_exit(0);
    apply_plan(&host).expect_exit(0);
    assert_eq!(host.sh(states), "installed", "the second plan lists the removal");
}

#[test]
#[ignore = "needs test hosts"]
fn the_status_of_a_planned_unit_is_unknown() {
    let host = HostFixture::new(&[]);
    let tasks = r#"
- copy: {dest: /etc/systemd/system/new.service, content: "[Service]\nExecStart=/bin/true\n"}
- {systemd: {name: new, daemon_reload: true}, register: unit}
- copy: {dest: /srv/pid, content: "{{ unit.status.MainPID }}"}"#;
    host.engine(&PLAN, tasks).expect_exit(0);
    apply_plan(&host).expect_exit(0);
    assert_eq!(host.sh("cat /srv/pid"), "0");
}
