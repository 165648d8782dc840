//! Prune, drift and the lockout guard, with real accounts, crontabs and sshd.

use tests::{Hosts, Program};

const PRUNE: &str = "apply --yes --prune --prune-max 99";

struct Site {
    hosts: Hosts,
    directory: tempfile::TempDir,
}

impl Site {
    fn new() -> Site {
        let site = Site { hosts: Hosts::for_test(1, &[]), directory: tempfile::tempdir().unwrap() };
        std::fs::write(site.directory.path().join("hosts.yaml"), site.hosts.inventory("root"))
            .unwrap();
        site
    }

    /// Writes the playbook, runs a command and returns all of its output.
    #[track_caller]
    fn engine(&self, code: i32, command: &str, tasks: &str) -> String {
        std::fs::write(
            self.directory.path().join("site.yaml"),
            format!("- hosts: all\n  gather_facts: false\n  tasks:{tasks}\n"),
        )
        .unwrap();
        let args = command.split(' ').chain(["-i", "hosts.yaml", "-T", "3"]);
        let run = Program::engine(args, self.directory.path(), self.directory.path())
            .run()
            .expect_exit(code);
        run.out + &run.err
    }

    fn sh(&self, line: &str) -> String {
        self.hosts.sh(0, line)
    }
}

#[test]
#[ignore = "needs test hosts"]
fn an_account_is_pruned_with_what_was_created_for_it() {
    let site = Site::new();
    let team = "
    - user: {name: '{{ item }}', password: '$6$salt$hash'}
      loop: [ann, bob, dora]
    - authorized_key: {user: '{{ item }}', key: 'ssh-ed25519 AAAA{{ item }}'}
      loop: [ann, bob]
    - cron: {name: backup, user: ann, job: /bin/true}";
    site.engine(0, "apply --yes", team);
    assert!(site.engine(0, "drift", team).contains("Drift: none"));
    site.sh("echo notes >/home/bob/notes; usermod -s /bin/dash dora");
    site.engine(0, "plan --prune --prune-max 99 --out plan.json", " []");
    let run = Program::engine(
        ["apply", "--yes", "plan.json"],
        site.directory.path(),
        site.directory.path(),
    )
    .run()
    .expect_exit(2);
    let left = site.sh("grep -oE '^(ann|bob|dora)' /etc/passwd; ls -A /home/bob /var/spool/cron/crontabs; ls /home | grep -x ann; true");
    assert_eq!(left, "dora\n/home/bob:\nnotes\n\n/var/spool/cron/crontabs:\n", "{}", run.err);
    let output = site.engine(2, PRUNE, " []");
    assert!(output.contains("dora is no longer declared but is kept: it was changed"), "{output}");
    assert!(!output.contains("directory /home/bob"), "it is reported once:\n{output}");
}

#[test]
#[ignore = "needs test hosts"]
fn a_saved_plan_resumes_after_a_password_with_a_random_salt() {
    let site = Site::new();
    let tasks = r#"
    - user: {name: console, password: "{{ 'example' | password_hash('sha512') }}"}
    - shell: "[ -e /root/tried ] || { touch /root/tried; exit 1; }""#;
    site.engine(0, "plan --out plan.json", tasks);
    let apply = |args: &[&str]| {
        let args = [&["apply", "--yes", "plan.json"], args].concat();
        Program::engine(args, site.directory.path(), site.directory.path()).run()
    };
    apply(&[]).expect_exit(3);
    let hash = site.sh("getent shadow console");
    apply(&["--resume"]).expect_exit(0);
    assert_eq!(site.sh("getent shadow console"), hash);
}

#[test]
#[ignore = "needs test hosts"]
fn the_ledgers_of_all_users_count() {
    let site = Site::new();
    let as_user = |name: &str| {
        format!(
            "\n    - {{copy: {{dest: /home/ubuntu/{name}, content: x}}, become: true, become_user: ubuntu}}"
        )
    };
    let as_root = "\n    - copy: {dest: /home/ubuntu/moved, content: x, owner: ubuntu}";
    site.engine(0, "apply --yes", &(as_user("own") + as_root));
    site.sh("echo y >/home/ubuntu/own");
    assert!(site.engine(2, "drift", " []").contains("/home/ubuntu/own"));
    site.engine(0, PRUNE, &(as_user("own") + &as_user("moved")));
    assert_eq!(site.sh("ls /home/ubuntu"), "moved\nown\n");
    site.engine(0, PRUNE, " []");
    assert_eq!(site.sh("ls /home/ubuntu"), "");

    // Two connections lead to two agents of root, which share one ledger.
    let both = "
    - copy: {dest: /srv/first, content: x}
    - {copy: {dest: /srv/second, content: x}, become: true, vars: {ansible_user: ubuntu}}
    - copy: {dest: /srv/third, content: x}";
    for command in ["apply --yes", "plan --prune", PRUNE, "drift"] {
        let output = site.engine(0, command, both);
        assert!(
            !output.contains("no longer declared") && !output.contains("Not checked"),
            "{command}: {output}"
        );
    }
    site.sh("rm /srv/first /srv/second /srv/third");
    assert!(site.engine(2, "drift", both).contains("Drift: 3 resources"));
}

#[test]
#[ignore = "needs test hosts"]
fn a_service_that_a_later_task_stops_is_not_drift() {
    let site = Site::new();
    let tasks = "\n    - service: {name: cron, state: started, enabled: true}\n    - command: systemctl stop cron";
    site.engine(0, "apply --yes", tasks);
    site.engine(0, "drift", tasks);
    site.sh("systemctl disable -q cron 2>/dev/null");
    assert!(site.engine(2, "drift", tasks).contains("cron"));
}

#[test]
#[ignore = "needs test hosts"]
fn root_login_can_be_closed_for_an_administrator_or_on_request() {
    let site = Site::new();
    let close = "
    - copy: {dest: /etc/ssh/sshd_config.d/00-root.conf, content: \"PermitRootLogin no\\n\"}
    - service: {name: ssh, state: reloaded}";
    let user = "
    - user: {name: admin1, shell: /bin/bash, password: '*'}
    - file: {path: /home/admin1/.ssh, state: directory, owner: admin1}
    - copy: {src: /root/.ssh/authorized_keys, remote_src: true, dest: /home/admin1/.ssh/, owner: admin1}";
    let is_closed = || site.hosts.root(0).join("etc/ssh/sshd_config.d/00-root.conf").exists();
    let reopen =
        || site.engine(0, "run all -e ansible_user=ubuntu -b -m script -a reopen.sh", " []");
    std::fs::write(
        site.directory.path().join("reopen.sh"),
        "#!/bin/sh\nrm /etc/ssh/sshd_config.d/00-root.conf; systemctl reload ssh; sleep 1",
    )
    .unwrap();

    // The image's own account `ubuntu` could log in, and admin1 cannot become root yet.
    let output = site.engine(3, "apply --yes", &format!("{user}{close}"));
    assert!(output.contains("engine_allow_lockout") && !is_closed(), "{output}");

    site.engine(0, "apply --yes -e engine_allow_lockout=true", close);
    assert!(is_closed());
    reopen();

    let sudo = "\n    - copy: {dest: /etc/sudoers.d/admin1, content: \"admin1 ALL=(ALL) NOPASSWD: ALL\\n\", mode: '0440'}";
    let output = site.engine(0, "apply --yes", &format!("{user}{sudo}{close}"));
    assert!(output.contains("set `ansible_user: admin1`") && is_closed(), "{output}");
}

#[test]
#[ignore = "needs test hosts"]
fn a_busy_account_does_not_keep_handlers_from_running() {
    let site = Site::new();
    let deploy = "
    - {command: rm -f /srv/running, notify: Start}
  handlers:
    - {name: Start, command: touch /srv/running}";
    site.engine(0, "apply --yes", &format!("\n    - user: {{name: bob}}{deploy}"));
    site.sh("systemd-run -u job --uid bob -p Type=exec sleep 600");
    let output = site.engine(3, PRUNE, deploy);
    assert_eq!(output.matches("cannot remove the user bob").count(), 1, "{output}");
    assert!(output.contains("pkill"), "{output}");
    site.sh("test -e /srv/running && test -e /home/bob/.profile && systemctl stop job");
    site.engine(2, "drift", deploy);
    site.engine(0, PRUNE, deploy);
    site.sh("! id bob");
}
