//! A lost connection neither kills a command nor makes it run twice, and a step that gives up the
//! connection does not escape the lockout guard.

use tests::{Hosts, Program, Run, poll_until};

/// The command ends when the test creates `/run/continue`.
const SITE: &str = "
- hosts: all
  gather_facts: false
  become: true
  tasks:
    - shell: echo began >>/srv/log; until [ -e /run/continue ]; do sleep 0.1; done; echo ended >>/srv/log; echo result
      register: long
    - shell: echo {{ long.stdout }} >>/srv/log
";

struct Site(Hosts, tempfile::TempDir);

impl Site {
    fn new(playbook: &str) -> Site {
        let site = Site(Hosts::for_test(1, &[]), tempfile::tempdir().unwrap());
        std::fs::write(site.1.path().join("hosts.yaml"), site.0.inventory("ubuntu")).unwrap();
        std::fs::write(site.1.path().join("site.yaml"), playbook).unwrap();
        site
    }

    fn apply(&self, options: &[&str]) -> Run {
        let args = [&["apply", "--yes", "-i", "hosts.yaml"], options].concat();
        Program::engine(args, self.1.path(), self.1.path()).run()
    }

    fn log(&self) -> String {
        self.0.sh(0, "touch /srv/log; xargs </srv/log").trim().to_owned()
    }

    /// Applies the playbook, cuts the connection during its first command, and then runs `next` on the host.
    fn apply_and_disconnect(&self, options: &[&str], next: &str) -> Run {
        std::thread::scope(|scope| {
            let apply = scope.spawn(|| self.apply(options));
            poll_until(|| (self.log() == "began").then_some(())).expect("the command starts");
            self.0.sh(0, &format!("{}; {next}", self.0.disconnect_command("ubuntu")));
            apply.join().unwrap()
        })
    }
}

#[test]
#[ignore = "needs test hosts"]
fn the_command_finishes_and_a_resumed_run_has_its_result() {
    let site = Site::new(SITE);
    site.apply_and_disconnect(&[], "true").expect_exit(4);
    site.0.sh(0, "touch /run/continue");
    poll_until(|| (site.log() == "began ended").then_some(())).expect("the command finishes");
    site.apply(&["--resume"]).expect_exit(0);
    assert_eq!(site.log(), "began ended result");
}

#[test]
#[ignore = "needs test hosts"]
fn the_next_apply_names_the_command_and_how_to_end_it() {
    let site = Site::new(SITE);
    site.apply_and_disconnect(&[], "true").expect_exit(4);
    let names_command = |run: &Run| run.printed().contains("echo began >>/srv/log");
    // The agent may not have noticed the loss yet.
    let refused = poll_until(|| {
        Some(site.apply(&["--lock-timeout", "0"]).expect_exit(4)).filter(names_command)
    });
    let refused = refused.expect("a message with the command").printed();
    let kill = refused.split('`').find(|part| part.starts_with("kill ")).expect(&refused);
    site.0.sh(0, kill);
    let has_ended = || !site.0.run(0, "pgrep -f 'echo [b]egan'").unwrap().status.success();
    poll_until(|| has_ended().then_some(())).expect("the command ends");
    site.0.sh(0, "touch /run/continue");
    site.apply(&[]).expect_exit(0);
    assert_eq!(site.log(), "began began ended result");
}

#[test]
#[ignore = "needs test hosts"]
fn retries_reconnect_without_repeating_the_command() {
    let site = Site::new(SITE);
    site.apply_and_disconnect(&["-e", "ansible_ssh_retries=3"], "sleep 2; touch /run/continue")
        .expect_exit(0);
    assert_eq!(site.log(), "began ended result");
}

#[test]
#[ignore = "needs test hosts"]
fn a_timeout_still_ends_the_command() {
    let site = Site::new(&SITE.replace("register: long", "timeout: 5"));
    site.apply_and_disconnect(&[], "true").expect_exit(4);
    let has_ended = || !site.0.run(0, "pgrep -f 'echo [b]egan'").unwrap().status.success();
    poll_until(|| has_ended().then_some(())).expect("the command ends");
    assert_eq!(site.log(), "began");
}

#[test]
#[ignore = "needs test hosts"]
fn a_login_is_tested_before_each_step_that_gives_up_the_connection() {
    let site = Site::new("");
    let boot = site.0.sh(0, "cat /proc/sys/kernel/random/boot_id");
    for step in [
        "reboot: {reboot_timeout: 20}",
        "meta: reset_connection",
        "wait_for_connection: {timeout: 20}",
        "{shell: sleep 1; systemctl reboot, async: 20, poll: 0}",
    ] {
        let playbook = format!(
            "- hosts: all\n  gather_facts: false\n  become: true\n  tasks:
    - copy: {{dest: /etc/ssh/sshd_config.d/admins.conf, content: AllowGroups admins}}
    - service: {{name: ssh, state: restarted}}
    - {step}"
        );
        std::fs::write(site.1.path().join("site.yaml"), playbook).unwrap();
        let run = site.apply(&[]).expect_exit(3);
        assert!(run.err.contains("rolled back"), "{step}: {}", run.err);
        assert_eq!(
            site.0.sh(0, "systemctl reset-failed; cat /proc/sys/kernel/random/boot_id"),
            boot,
            "{step}"
        );
    }
}
