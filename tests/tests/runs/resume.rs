//! Applies on real hosts that are interrupted and resumed give the same result as an undisturbed
//! apply.

use std::process::Stdio;
use std::time::{Duration, Instant};
use tests::host_state::HostState;
use tests::program::engine_command;
use tests::{Hosts, Program};

/// Some changes last only until the next boot, and some values are known only to the run that
/// produced them. On the last host, the run outlasts the delay after which other hosts roll back
/// access changes.
const SITE: &str = r#"
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - name: Once
      shell: echo once >> /srv/log; tr -d - </proc/sys/kernel/random/uuid | tee /srv/id
      register: once
    - user: {name: app, system: true, home: /srv/app}
    - copy: {dest: /srv/app/conf, content: "{{ once.stdout }}\n", owner: app, mode: "0600"}
      notify: Reload
    - copy:
        dest: /etc/systemd/system/app.service
        content: |
          [Service]
          ExecStart=/bin/sleep infinity
          User=app
    - systemd: {name: app, state: started, daemon_reload: true}
    - iptables: {chain: INPUT, protocol: tcp, destination_port: "25", jump: DROP}
    - name: Long
      shell: touch /srv/begun; sleep {{ 20 if inventory_hostname == 'node-3' else 9 }}; echo long >> /srv/log
    - name: After
      shell: echo after >> /srv/log; cmp /srv/id /srv/app/conf
  handlers:
    - name: Reload
      shell: echo reloaded >> /srv/log
"#;

/// Prints the tasks' log, the service's state and the firewall rules.
const STATUS_SCRIPT: &str = "cat /srv/log; systemctl is-active app; iptables -S INPUT";

/// Creates a working directory with an inventory and a playbook.
fn directory(inventory: &str, playbook: &str) -> tempfile::TempDir {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts.yaml"), inventory).unwrap();
    std::fs::write(directory.path().join("site.yaml"), playbook).unwrap();
    directory
}

fn wait_until(what: &str, done: impl Fn() -> bool) {
    let began = Instant::now();
    while !done() {
        assert!(began.elapsed() < Duration::from_secs(90), "timed out waiting for: {what}");
        std::thread::sleep(Duration::from_millis(200));
    }
}

#[test]
#[ignore = "needs test hosts"]
fn reboots_and_lost_connections_leave_no_trace() {
    let hosts = Hosts::for_test(4, &[]);
    let keepalive = "ansible_ssh_common_args: -o ServerAliveInterval=2 -o ServerAliveCountMax=2";
    let directory =
        directory(&hosts.inventory("ubuntu").replace("ansible_ssh_common_args:", keepalive), SITE);
    let boot_id = || {
        hosts
            .run(0, "cat /proc/sys/kernel/random/boot_id")
            .ok()
            .filter(|output| output.status.success())
            .map(|o| o.stdout)
    };
    let first_boot = boot_id().unwrap();
    let mut apply = engine_command(directory.path(), directory.path());
    apply.args(["apply", "--yes", "-i", "hosts.yaml", "-T", "5"]);
    let apply =
        apply.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    wait_until("the long task begins", || {
        (0..3).all(|index| hosts.root(index).join("srv/begun").exists())
    });
    // One host reboots, one loses its session, and one drops off the network.
    let _ = hosts.run(0, "systemctl reboot");
    hosts.sh(1, &hosts.disconnect_command("ubuntu"));
    hosts.unplug(2).unwrap();
    let output = apply.wait_with_output().unwrap();
    let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert_eq!(output.status.code(), Some(4), "{printed}");
    assert!(
        printed.contains("`--resume` continues")
            && printed.contains("`After`; the handler `Reload`"),
        "{printed}"
    );
    hosts.plug(2).unwrap();
    wait_until("the host boots", || boot_id().is_some_and(|now| now != first_boot));

    let engine = |args: &[&str]| {
        Program::engine(
            args.iter().chain(&["-i", "hosts.yaml"]),
            directory.path(),
            directory.path(),
        )
        .run()
    };
    engine(&["apply", "--yes", "--resume"]).expect_exit(0);
    let ignored_paths = [
        "home/ubuntu/.cache",
        "home/ubuntu/.local",
        "root/.cache",
        "var/lib/engine",
        "etc/hostname",
        "etc/machine-id",
        "etc/systemd/network",
        "srv/id",
        "srv/app/conf",
    ];
    let undisturbed = (
        hosts.sh(3, STATUS_SCRIPT),
        HostState::capture(&hosts, 3, &ignored_paths).without_timestamps(),
    );
    assert!(
        undisturbed.0.starts_with("once\nlong\nafter\nreloaded\nactive\n"),
        "{}",
        undisturbed.0
    );
    for index in 0..3 {
        assert_eq!(hosts.sh(index, STATUS_SCRIPT), undisturbed.0, "node-{index}");
        let state = HostState::capture(&hosts, index, &ignored_paths).without_timestamps();
        assert_eq!(undisturbed.1.difference(&state), Vec::<String>::new(), "node-{index}");
    }
}

/// The only agent runs as root, so the login user can see its journal's name but not its content.
const SLOW_PLAYBOOK: &str = r#"
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - shell: echo first >> /srv/log
    - shell: touch /srv/begun; sleep 8
    - shell: echo last >> /srv/log
"#;

#[test]
#[ignore = "needs test hosts"]
fn live_run_is_not_resumed() {
    let hosts = Hosts::for_test(1, &[]);
    let directory = directory(&hosts.inventory("ubuntu"), SLOW_PLAYBOOK);
    let apply = |more: &[&str]| {
        let args = ["apply", "--yes", "-i", "hosts.yaml"].iter().chain(more);
        Program::engine(args, directory.path(), directory.path()).run()
    };
    std::thread::scope(|scope| {
        let first = scope.spawn(|| apply(&[]).expect_exit(0));
        wait_until("the long task begins", || hosts.root(0).join("srv/begun").exists());
        let output = apply(&["--resume"]).expect_exit(4);
        assert!(
            output.printed().contains(
                "the apply that was to be resumed on node-0 has finished in the meantime"
            ),
            "{}",
            output.err
        );
        first.join().unwrap();
    });
    assert_eq!(hosts.sh(0, "cat /srv/log"), "first\nlast\n");
}

/// A command with a secret, and one that is interrupted.
const SECRET_PLAYBOOK: &str = r#"
- hosts: all
  gather_facts: false
  tasks:
    - shell: echo once >> /srv/log
      no_log: true
    - shell: touch /srv/begun; sleep 5; echo last >> /srv/log
"#;

#[test]
#[ignore = "needs test hosts"]
fn a_machine_with_the_same_key_repeats_no_command_with_secrets() {
    let hosts = Hosts::for_test(1, &[]);
    let directory = directory(&hosts.inventory("root"), SECRET_PLAYBOOK);
    // Separate state directories simulate two controllers.
    let apply = |machine: &str| {
        let mut apply = engine_command(directory.path(), directory.path());
        apply
            .args(["apply", "--yes", "-i", "hosts.yaml"])
            .env("XDG_STATE_HOME", directory.path().join(machine))
            .stdin(Stdio::null())
            .stdout(Stdio::null());
        apply
    };
    let mut first = apply("first").spawn().unwrap();
    wait_until("the long task begins", || hosts.root(0).join("srv/begun").exists());
    first.kill().unwrap();
    first.wait().unwrap();
    let key = |machine: &str| directory.path().join(machine).join("engine/key");
    std::fs::create_dir_all(key("second").parent().unwrap()).unwrap();
    std::fs::copy(key("first"), key("second")).unwrap();
    assert!(apply("second").arg("--resume").status().unwrap().success());
    assert_eq!(hosts.sh(0, "cat /srv/log"), "once\nlast\n");
}

#[test]
#[ignore = "needs test hosts"]
fn a_reboot_in_a_resumed_run_loses_no_users_progress() {
    let hosts = Hosts::for_test(2, &[]);
    let playbook = "
- hosts: all
  tasks:
    - {copy: {dest: /home/ubuntu/kept, content: login}}
    - {copy: {dest: /srv/kept, content: root}, become: true}
    - {shell: echo login >>/home/ubuntu/log}
    - {shell: echo root >>/srv/log, become: true}
    - {assert: {that: stage | int > 0}}
    - {reboot: , become: true}
    - {command: 'test {{ stage }} = 2', when: inventory_hostname == 'node-1'}
";
    let directory = directory(&hosts.inventory("ubuntu"), playbook);
    for (code, options) in [(3, "stage=0"), (3, "stage=1 --resume"), (0, "stage=2 --resume")] {
        let line = format!("apply --yes --prune -i hosts.yaml -e {options}");
        Program::engine(line.split(' '), directory.path(), directory.path())
            .run()
            .expect_exit(code);
        for host in 0..2 {
            let files =
                hosts.sh(host, "grep -h . /home/ubuntu/kept /srv/kept /home/ubuntu/log /srv/log");
            assert_eq!(files.trim(), "login\nroot\nlogin\nroot", "{options}");
        }
    }
}
