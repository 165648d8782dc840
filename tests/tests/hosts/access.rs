//! Changes to login access do not lock anyone out, even without `revert_after`.

use tests::{Hosts, Program};

const SITE: &str = r#"
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - when: change == "firewall"
      block:
        - ufw: {state: enabled, policy: deny}
        - ufw: {rule: allow, port: http, proto: tcp}
    - when: change == "rule"
      ufw: {rule: deny, proto: tcp, insert: 1}
    - when: change == "sshd"
      copy: {dest: /etc/ssh/sshd_config.d/who.conf, content: "AllowUsers nobody\n"}
      notify: Again
    - when: change == "port"
      copy: {dest: /etc/ssh/sshd_config.d/port.conf, content: "Port 2222\n"}
      notify: Again
    - when: change == "keys"
      copy: {dest: ~ubuntu/.ssh/authorized_keys, content: "nobody\n"}
    - when: change == "shell"
      user: {name: ubuntu, shell: /usr/sbin/nologin}
    - when: change == "sudo"
      command: rm /etc/sudoers.d/ubuntu
    - when: change == "folder"
      file: {path: /etc/ssh, state: absent}
    - when: change == "folder"
      systemd: {name: ssh, state: restarted}
    - when: change == "script"
      script: harden.sh
    - when: change == "account"
      command: userdel -f ubuntu
    - when: change == "mode"
      shell: chmod 0777 ~ubuntu && chown nobody ~ubuntu
    - when: change == "raw"
      raw: rm /etc/sudoers.d/ubuntu
    - when: change == "cut"
      iptables: {chain: INPUT, policy: DROP}
    - when: change == "cut"
      command: sleep 45
    - when: change == "nothing"
      copy: {dest: /etc/motd, content: "hello\n"}
  handlers:
    - name: Again
      systemd: {name: ssh, state: restarted}
"#;

/// Returns a function that applies one change of [`SITE`], asserts the exit code and returns the output.
fn applier(hosts: &Hosts) -> impl Fn(i32, &str) -> String {
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(directory.path().join(name), text).unwrap();
    write("hosts.yaml", &hosts.inventory("ubuntu"));
    write("site.yaml", SITE);
    write(
        "harden.sh",
        "#!/bin/sh\nsed -i 's/^ubuntu:[^:]*:/ubuntu:!:/' /etc/shadow; rm -r ~ubuntu/.ssh\n",
    );
    move |code, change| {
        let change = format!("change={change}");
        let args = ["apply", "--yes", "-i", "hosts.yaml", "-T", "3", "-e", &change];
        Program::engine(args, directory.path(), directory.path()).run().expect_exit(code).printed()
    }
}

#[track_caller]
fn assert_rolled_back(output: &str, resource: &str) {
    assert!(
        output.contains("and they were rolled back")
            && output.contains(&format!("restored: {resource}")),
        "{resource}: {output}"
    );
}

#[test]
#[ignore = "needs test hosts"]
fn ssh_logins_stay_possible() {
    let hosts = Hosts::for_test(1, &["ufw", "iptables"]);
    let apply = applier(&hosts);

    assert!(!apply(0, "nothing").contains("open"));

    let output = apply(0, "firewall");
    assert!(output.contains("port 22/tcp of ufw was left open for ssh"), "{output}");
    let output = apply(0, "firewall");
    assert!(output.contains("no changes") || !output.contains("left open"), "{output}");
    assert_rolled_back(&apply(3, "rule"), "firewall rule");
    hosts.sh(0, "ufw disable");

    for (change, resource) in [
        ("sshd", "file /etc/ssh/sshd_config.d/who.conf"),
        ("keys", "file /home/ubuntu/.ssh"),
        ("shell", "user ubuntu"),
        ("folder", "directory /etc/ssh"),
        ("script", "directory /home/ubuntu/.ssh"),
        ("mode", "directory /home/ubuntu"),
    ] {
        assert_rolled_back(&apply(3, change), resource);
    }

    let output = apply(0, "port");
    assert!(output.contains("set `ansible_port: 2222`"), "{output}");
}

/// These changes would lock the controller out over any transport.
#[test]
#[ignore = "needs test hosts"]
fn the_login_user_keeps_its_account_privileges_and_network() {
    let hosts = Hosts::for_test(1, &["ufw", "iptables"]);
    let apply = applier(&hosts);
    let sh = |line: &str| hosts.sh(0, line);

    assert_rolled_back(&apply(3, "sudo"), "file /etc/sudoers.d/ubuntu");
    assert_rolled_back(&apply(3, "account"), "user ubuntu");

    // The host keeps no rollback data for `raw` tasks.
    let output = apply(0, "raw");
    assert!(output.contains("it is unknown whether this run caused a lockout"), "{output}");
    sh(
        "echo 'ubuntu ALL=(ALL) NOPASSWD:ALL' >/etc/sudoers.d/ubuntu; chmod 440 /etc/sudoers.d/ubuntu",
    );

    let output = apply(3, "cut");
    assert!(output.contains("restored: chain"), "{output}");
    assert!(sh("iptables -S INPUT").contains("-P INPUT ACCEPT"));
}
