//! `revert_after` on real hosts: changes that block ssh are reverted, and others are kept.

use std::time::Duration;
use tests::program::engine_command;
use tests::{Hosts, Program, poll_until};

const SITE: &str = r#"
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - name: A rule
      iptables: {chain: INPUT, protocol: tcp, destination_port: "{{ port }}", ctstate: [NEW], jump: DROP}
      revert_after: "{{ time | default('8s') }}"
      when: port is defined
    - name: The door
      copy: {dest: /etc/ssh/sshd_config.d/door.conf, content: "Port {{ door }}\n"}
      notify: Open it
      revert_after: 8s
      when: door is defined
    - name: A package
      apt: {name: cron, state: absent}
      revert_after: 1m
      when: package is defined
  handlers:
    - name: Open it
      systemd: {name: ssh, state: restarted}
"#;

#[test]
#[ignore = "needs test hosts"]
fn changes_that_block_ssh_are_rolled_back() {
    let hosts = Hosts::for_test(1, &["iptables"]);
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(directory.path().join(name), text).unwrap();
    write("hosts.yaml", &hosts.inventory("ubuntu"));
    write("site.yaml", SITE);
    let program = |args: &[&str]| {
        Program::engine(
            args.iter().chain(&["-i", "hosts.yaml", "-T", "3"]),
            directory.path(),
            directory.path(),
        )
    };
    let apply = |extra_vars: &str| program(&["apply", "--yes", "-e", extra_vars]).run();
    let rules = || hosts.sh(0, "iptables -S INPUT");

    apply("port=23").expect_exit(0);
    assert!(rules().contains("--dport 23"), "{}", rules());
    let lockout = apply("port=22").expect_exit(3);
    assert!(
        lockout.err.contains("accepted no new connection within 8 s")
            && lockout.err.contains("restored: rule"),
        "{}",
        lockout.err
    );
    assert!(!rules().contains("--dport 22") && rules().contains("--dport 23"), "{}", rules());

    let lockout = apply("door=2222").expect_exit(3);
    assert!(
        lockout.err.contains("Open it")
            && lockout.err.contains("restored: file /etc/ssh/sshd_config.d/door.conf"),
        "{}",
        lockout.err
    );
    assert_eq!(
        hosts.sh(0, "ls /etc/ssh/sshd_config.d/door.conf 2>/dev/null; systemctl is-active ssh"),
        "active\n"
    );

    let refused = program(&["plan", "-e", "package=1"]).run().expect_exit(3);
    assert!(refused.out.contains("the package cron cannot be restored"), "{}", refused.out);

    // Kill the controller mid-run, so that it never confirms the change.
    let mut run = engine_command(directory.path(), directory.path());
    run.args(["apply", "--yes", "-i", "hosts.yaml", "-T", "3", "-e", "port=22", "-e", "time=6s"]);
    let mut run = run.stderr(std::process::Stdio::null()).spawn().unwrap();
    std::thread::sleep(Duration::from_secs(4));
    run.kill().unwrap();
    run.wait().unwrap();
    poll_until(|| Some(()).filter(|()| !rules().contains("--dport 22"))).expect("the rule stays");
    let saved_guard_count =
        || hosts.sh(0, "ls -A /var/lib/engine/guards 2>/dev/null | wc -l").trim().to_owned();
    assert_ne!(saved_guard_count(), "0", "rollback data is kept until a run succeeds");
    apply("port=24").expect_exit(0);
    assert_eq!(saved_guard_count(), "0");
}

/// For each firewall, a working configuration and a change that can block ssh. The variables `open`
/// and `shut` select the ports.
const FIREWALLS: &str = r#"
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - when: firewall == "ufw"
      block:
        - ufw: {rule: allow, port: "{{ open }}", proto: tcp}
        - ufw: {state: enabled, policy: deny}
          revert_after: 12s
    - when: firewall == "ufw rule"
      ufw: {rule: deny, port: "{{ shut }}", proto: tcp}
      revert_after: 10s
    - when: firewall == "firewalld"
      firewalld: {port: "{{ open }}/tcp", state: enabled, permanent: true, immediate: true}
      revert_after: 15s
    - when: firewall == "firewalld service"
      firewalld: {service: ssh, state: disabled, permanent: true, immediate: true}
      revert_after: 15s
    - when: firewall == "nftables"
      copy:
        dest: /etc/nftables.conf
        content: |
          #!/usr/sbin/nft -f
          flush ruleset
          table inet filter {
            chain input {
              type filter hook input priority filter; policy drop;
              ct state established,related accept
              tcp dport { {{ open }} } accept
            }
          }
      notify: Load the rules
      revert_after: 8s
    - when: firewall == "nftables alone"
      systemd: {name: nftables, state: restarted}
      revert_after: 8s
  handlers:
    - name: Load the rules
      systemd: {name: nftables, state: restarted, enabled: true}
"#;

#[test]
#[ignore = "needs test hosts"]
fn every_firewall_rolls_back_a_lockout() {
    let hosts = Hosts::for_test(1, &["firewalld", "ufw"]);
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(directory.path().join(name), text).unwrap();
    write("hosts.yaml", &hosts.inventory("ubuntu"));
    write("site.yaml", FIREWALLS);
    let apply = |code, firewall: &str, extra_vars: &str| {
        let firewall = format!("firewall='{firewall}' {extra_vars}");
        let args = ["apply", "--yes", "-i", "hosts.yaml", "-T", "3", "-e", &firewall];
        let run = Program::engine(args, directory.path(), directory.path()).run().expect_exit(code);
        assert_eq!(code == 3, run.printed().contains("and rolled it back"), "{}", run.printed());
        // Open a new connection, because an established one proves nothing about the firewall.
        let new = ["-F", &hosts.ssh_config().display().to_string(), "-S", "none", "node-0", "true"]
            .map(String::from);
        assert!(
            std::process::Command::new("ssh").args(new).status().unwrap().success(),
            "ssh is blocked: {firewall}"
        );
    };
    let sh = |line: &str| hosts.sh(0, line);

    sh("systemctl disable --now firewalld 2>&1");
    apply(3, "ufw", "open=23");
    assert_eq!(sh("ufw status"), "Status: inactive\n");
    apply(0, "ufw", "open=22");
    apply(0, "ufw rule", "shut=25");
    apply(3, "ufw rule", "shut=22");
    let status = sh("ufw status | tr -s ' '");
    assert!(
        status.contains("Status: active")
            && status.contains("25/tcp")
            && !status.contains("22/tcp DENY"),
        "{status}"
    );
    sh("ufw disable; systemctl enable --now firewalld 2>&1");

    // A runtime-only port survives the rollback too.
    sh("firewall-cmd --add-port=8081/tcp");
    apply(0, "firewalld", "open=8080");
    apply(3, "firewalld service", "");
    let open = "for kept in '' --permanent; do firewall-cmd $kept --list-services; firewall-cmd $kept --list-ports; done";
    assert_eq!(sh(open), "dhcpv6-client ssh\n8080/tcp 8081/tcp\ndhcpv6-client ssh\n8080/tcp\n");
    sh("systemctl disable --now firewalld 2>&1");

    let rules = || sh("nft list table inet filter | grep dport; grep dport /etc/nftables.conf");
    apply(0, "nftables", "open='22, 80'");
    let before = rules();
    apply(3, "nftables", "open=80");
    assert_eq!(rules(), before);
    // The rollback also works if the file was edited externally and another program has added its
    // own rules.
    sh(
        "sed -i 's/22, 80/80/' /etc/nftables.conf; iptables -A INPUT -m recent --name x --rcheck -j DROP",
    );
    apply(3, "nftables alone", "");
    assert_eq!(
        sh("nft list table inet filter | grep -c 22; iptables -S INPUT | grep -c recent"),
        "1\n1\n"
    );
}
