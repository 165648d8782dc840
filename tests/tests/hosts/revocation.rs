//! Access that an apply has revoked stays revoked if the controller disappears. Only a real lockout
//! is rolled back.

use rustix::process::{Pid, Signal, kill_process};
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use tests::program::engine_command;
use tests::{Hosts, poll_until};

/// Longer than a host takes to detect a cut connection and roll back.
const ROLLBACK_DEADLINE: Duration = Duration::from_secs(45);

const KEEP_BUSY: &str = "sleep 300";

const REVOKE: &str = "
    - lineinfile: {path: /root/.ssh/authorized_keys, regexp: bob, state: absent}
    - file: {path: /etc/sudoers.d/carol, state: absent}
    - iptables: {chain: INPUT, source: 192.0.2.1, jump: DROP}";

/// An apply for one host that has made its changes and is busy with a long task.
struct Apply<'a> {
    hosts: &'a Hosts,
    index: usize,
    process: Child,
}

impl<'a> Apply<'a> {
    /// `last_command` is the long task.
    fn start(hosts: &'a Hosts, index: usize, tasks: &str, last_command: &str) -> Apply<'a> {
        let directory = hosts.directory().join(format!("controller-{index}"));
        std::fs::create_dir_all(&directory).unwrap();
        std::fs::write(directory.join("hosts.yaml"), hosts.inventory("root")).unwrap();
        // The pause lets the controller receive the earlier results.
        let long_task = format!("    - shell: sleep 1; touch /srv/busy; {last_command}");
        std::fs::write(
            directory.join("site.yaml"),
            format!("- hosts: node-{index}\n  gather_facts: false\n  tasks:{tasks}\n{long_task}"),
        )
        .unwrap();
        hosts.sh(index, "echo '# bob' >>/root/.ssh/authorized_keys");
        let mut command = engine_command(&directory, &directory);
        command.env("XDG_RUNTIME_DIR", &directory);
        command.args(["apply", "--yes", "-T", "3", "-i", "hosts.yaml"]).stdin(Stdio::null());
        let log = std::fs::File::create(directory.join("log")).unwrap();
        let process = command.stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap();
        let apply = Apply { hosts, index, process };
        assert!(
            poll_until(|| hosts.root(index).join("srv/busy").exists().then_some(())).is_some(),
            "{}",
            apply.log()
        );
        apply
    }

    /// Like [`Apply::start`], but kills the controller during the long task.
    fn start_and_kill(
        hosts: &'a Hosts,
        index: usize,
        tasks: &str,
        last_command: &str,
    ) -> Apply<'a> {
        let apply = Apply::start(hosts, index, tasks, last_command);
        std::thread::sleep(Duration::from_millis(500));
        apply.signal(Signal::KILL);
        apply
    }

    fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.process), signal).unwrap();
    }

    fn log(&self) -> String {
        std::fs::read_to_string(
            self.hosts.directory().join(format!("controller-{}/log", self.index)),
        )
        .unwrap()
    }

    /// Reads the host's tree from outside, since a login would cancel a scheduled rollback.
    #[track_caller]
    fn assert_credentials_revoked(&self) {
        let root = self.hosts.root(self.index);
        assert!(
            !std::fs::read_to_string(root.join("root/.ssh/authorized_keys"))
                .unwrap()
                .contains("bob"),
            "{}",
            self.log()
        );
        assert!(!root.join("etc/sudoers.d/carol").exists(), "{}", self.log());
    }

    fn wait_until_reachable(&self) {
        // A multiplexed connection outlives sshd's listener, so a successful command alone is not
        // enough.
        let is_reachable =
            || self.hosts.run(self.index, "systemctl is-active ssh").unwrap().status.success();
        assert!(poll_until(|| is_reachable().then_some(())).is_some(), "{}", self.log());
    }
}

impl Drop for Apply<'_> {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[test]
#[ignore = "needs test hosts"]
fn losing_the_controller_restores_nothing() {
    let hosts = Hosts::for_test(4, &["ufw", "iptables"]);
    let signals =
        [&[Signal::TERM][..], &[Signal::INT, Signal::INT], &[Signal::KILL], &[Signal::STOP]];
    let interrupt = |(index, signals): (usize, &&[Signal])| {
        let apply = Apply::start(&hosts, index, REVOKE, KEEP_BUSY);
        for signal in *signals {
            apply.signal(*signal);
            std::thread::sleep(Duration::from_millis(500));
        }
        apply
    };
    let mut applies: Vec<Apply<'_>> = signals.iter().enumerate().map(interrupt).collect();
    std::thread::sleep(ROLLBACK_DEADLINE);
    for apply in &applies {
        apply.assert_credentials_revoked();
        assert!(
            hosts.sh(apply.index, "iptables -S INPUT").contains("192.0.2.1"),
            "{}",
            apply.log()
        );
    }
    for apply in &mut applies[..2] {
        assert_eq!(
            apply.process.try_wait().unwrap().and_then(|status| status.code()),
            Some(130),
            "{}",
            apply.log()
        );
    }
}

/// A cancelled job loses its `ssh` too, while the agent finishes the command.
#[test]
#[ignore = "needs test hosts"]
fn losing_the_controller_and_its_connection_restores_nothing() {
    let hosts = Hosts::for_test(1, &["ufw", "iptables"]);
    let apply = Apply::start_and_kill(&hosts, 0, REVOKE, KEEP_BUSY);
    let sockets = hosts.directory().join("controller-0/engine").read_dir().unwrap();
    let closed = sockets.filter(|socket| {
        let mut ssh = Command::new("ssh");
        ssh.arg("-S").arg(socket.as_ref().unwrap().path()).args(["-O", "exit", "node-0"]);
        ssh.output().unwrap().status.success()
    });
    assert_eq!(closed.count(), 1);
    std::thread::sleep(ROLLBACK_DEADLINE);
    assert!(hosts.sh(0, "iptables -S INPUT").contains("192.0.2.1"), "{}", apply.log());
}

/// The host detects this by itself, and undoes only the cause.
#[test]
#[ignore = "needs test hosts"]
fn a_firewall_lockout_is_rolled_back_when_the_controller_is_killed() {
    let hosts = Hosts::for_test(2, &["ufw", "iptables"]);
    // If only replies are blocked, the end of the session gets through. sshd then sends nothing that could
    // go unanswered, until the command has ended.
    let killed =
        [(0, "INPUT", KEEP_BUSY), (1, "OUTPUT", "sleep 10")].map(|(index, chain, rest)| {
            let tasks = format!(
                "{REVOKE}\n    - iptables: {{chain: {chain}, source: 192.0.2.2, jump: DROP}}"
            );
            Apply::start_and_kill(
                &hosts,
                index,
                &tasks,
                &format!("iptables -P {chain} DROP; {rest}"),
            )
        });
    for apply in &killed {
        apply.wait_until_reachable();
        apply.assert_credentials_revoked();
    }
}

#[test]
#[ignore = "needs test hosts"]
fn an_ssh_lockout_is_rolled_back_when_the_controller_is_stopped() {
    let hosts = Hosts::for_test(2, &["ufw", "iptables"]);

    // The host detects this by itself, and undoes only the cause.
    let broken_sshd = format!(
        "{REVOKE}\n    - copy: {{dest: /etc/ssh/sshd_config.d/typo.conf, content: Prot 22}}\n    - {{systemd: {{name: ssh, state: stopped}}}}"
    );
    let killed = Apply::start_and_kill(&hosts, 0, &broken_sshd, KEEP_BUSY);

    // Only the controller can detect that its own key no longer works.
    let mut terminated = Apply::start(
        &hosts,
        1,
        "\n    - copy: {dest: /root/.ssh/authorized_keys, content: ''}",
        KEEP_BUSY,
    );
    terminated.signal(Signal::TERM);
    assert_eq!(terminated.process.wait().unwrap().code(), Some(130));
    assert!(
        terminated.log().contains("restored: file /root/.ssh/authorized_keys"),
        "{}",
        terminated.log()
    );
    terminated.wait_until_reachable();

    killed.wait_until_reachable();
    killed.assert_credentials_revoked();
    let directory = hosts.directory().join("controller-0");
    let plan = || {
        tests::Program::engine(["plan", "-i", "hosts.yaml"], &directory, &directory)
            .run()
            .expect_exit(0)
            .printed()
    };
    let is_reported = poll_until(|| {
        plan().contains("rolled back: file /etc/ssh/sshd_config.d/typo.conf").then_some(())
    })
    .is_some();
    assert!(is_reported, "{}", plan());
}
