//! A login session or service is killed, with all its processes, while a package manager is
//! running. The package manager still finishes, and the next run sees its result.

use std::process::Stdio;
use std::time::{Duration, Instant};
use tests::program::engine_command;
use tests::{Hosts, Program};

const SITE: &str = r"
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - apt: {deb: /var/cache/slow.deb}
      notify: Told
  handlers:
    - name: Told
      shell: dpkg-query -W slow >>/srv/told
";

/// Builds a package with a slow install script that records its cgroup.
const PACKAGE: &str = r#"cd "$(mktemp -d)" && mkdir -p slow/DEBIAN && printf 'Package: slow\nVersion: 1\nArchitecture: all\nMaintainer: a <a@example.org>\nDescription: for a test\n' >slow/DEBIAN/control
    printf '#!/bin/sh\ncat /proc/self/cgroup >/srv/begun; sleep 6; touch /srv/done\n' >slow/DEBIAN/postinst; chmod 755 slow/DEBIAN/postinst
    dpkg-deb -b slow /var/cache/slow.deb >/dev/null; rm -r "$PWD"; rm -f /srv/*; dpkg -P slow 2>/dev/null"#;

/// Configures logind to kill every user's leftover processes, including root's.
const STRICT_LOGIND_SETUP: &str = "mkdir -p /etc/systemd/logind.conf.d; \
    printf '[Login]\nKillUserProcesses=yes\nKillExcludeUsers=\n' >/etc/systemd/logind.conf.d/strict.conf; systemctl restart systemd-logind";

fn wait_for_file(hosts: &Hosts, file: &str) {
    let began = Instant::now();
    while !hosts.root(0).join(file).exists() {
        assert!(began.elapsed() < Duration::from_secs(40), "timed out waiting for /{file}");
        std::thread::sleep(Duration::from_millis(100));
    }
}

#[test]
#[ignore = "needs test hosts"]
fn package_managers_outlive_the_session_and_the_service_that_began_them() {
    let hosts = Hosts::for_test(1, &["libpam-systemd"]);
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(directory.path().join(name), text).unwrap();
    write("hosts.yaml", &hosts.inventory("ubuntu"));
    write("site.yaml", SITE);
    let assert_installed_once = |what: &str| {
        assert_eq!(hosts.sh(0, "cat /srv/told; dpkg --audit"), "slow\t1\n", "{what}");
        assert!(hosts.sh(0, "cat /srv/begun").contains("/system.slice/engine-"), "{what}");
    };
    hosts.sh(0, STRICT_LOGIND_SETUP);

    hosts.sh(0, PACKAGE);
    let mut apply = engine_command(directory.path(), directory.path());
    apply.args(["apply", "--yes", "-i", "hosts.yaml"]);
    let mut apply =
        apply.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    wait_for_file(&hosts, "srv/begun");
    hosts.sh(0, "loginctl terminate-user ubuntu");
    // A connection to the message bus is not part of the session, so that run lasts until its agent
    // exits.
    if !hosts.are_outbound() {
        apply.wait().unwrap();
    }
    assert!(!hosts.root(0).join("srv/done").exists(), "the package manager is still running");
    assert_eq!(apply.wait().unwrap().code(), Some(4));
    Program::engine(
        ["apply", "--yes", "--resume", "-i", "hosts.yaml"],
        directory.path(),
        directory.path(),
    )
    .run()
    .expect_exit(0);
    assert_installed_once("the end of the session");

    // Repeat with the host applying to itself from a service.
    hosts.sh(0, PACKAGE);
    std::fs::copy(
        tests::program::binary_path("engine"),
        hosts.root(0).join("usr/local/bin/engine"),
    )
    .unwrap();
    std::fs::write(hosts.root(0).join("srv/site.yaml"), SITE).unwrap();
    std::fs::write(hosts.root(0).join("srv/hosts"), "here ansible_connection=local\n").unwrap();
    let engine = "engine apply --yes -i /srv/hosts /srv/site.yaml";
    hosts.sh(0, &format!("systemd-run --unit=runner -- {engine}"));
    wait_for_file(&hosts, "srv/begun");
    hosts.sh(0, "systemctl stop runner");
    assert!(!hosts.root(0).join("srv/done").exists(), "the package manager is still running");
    hosts.sh(0, &format!("{engine} --resume"));
    assert_installed_once("the end of the service");
}

#[test]
#[ignore = "needs test hosts"]
fn a_terminated_agent_exits_after_the_package_manager_although_its_connection_stays_open() {
    let hosts = Hosts::for_test(1, &[]);
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("root")).unwrap();
    std::fs::write(directory.path().join("site.yaml"), SITE).unwrap();
    hosts.sh(0, PACKAGE);
    let apply = |options: &[&str]| {
        let args = ["apply", "--yes", "-i", "hosts.yaml"].iter().chain(options);
        Program::engine(args, directory.path(), directory.path())
            .wrapped_in(["timeout", "-s", "KILL", "90"])
            .run()
    };
    std::thread::scope(|scope| {
        let run = scope.spawn(|| apply(&[]));
        wait_for_file(&hosts, "srv/begun");
        hosts.sh(0, "pkill -TERM -f 'agent-[0-9a-f]{64} agent'");
        run.join().unwrap().expect_exit(4);
    });
    apply(&["--resume"]).expect_exit(0);
    assert_eq!(hosts.sh(0, "cat /srv/told; dpkg --audit"), "slow\t1\n");
}
