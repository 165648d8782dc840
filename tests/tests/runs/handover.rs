//! A host starts with the core agent, and the full agent takes over mid-run without losing anything
//! that the run has done or planned.

use std::process::Stdio;
use std::time::{Duration, Instant};
use tests::program::{binary_path, engine_command};
use tests::{Hosts, Program, Run};

/// A host, and a working directory that contains both agents.
struct Fixture {
    hosts: Hosts,
    directory: tempfile::TempDir,
}

impl Fixture {
    fn new() -> Fixture {
        let (hosts, directory) =
            (Hosts::for_test_without_agent(1, &[]), tempfile::tempdir().unwrap());
        std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("root")).unwrap();
        for agent in ["engine-agent", "engine-core-agent"] {
            std::fs::copy(
                binary_path(agent),
                directory.path().join(format!("{agent}-{}", std::env::consts::ARCH)),
            )
            .unwrap();
        }
        Fixture { hosts, directory }
    }

    /// Writes the playbook and removes all agents from the host.
    fn prepare(&self, tasks: &str) {
        std::fs::write(
            self.directory.path().join("site.yaml"),
            format!("- hosts: all\n  gather_facts: false\n  tasks:{tasks}"),
        )
        .unwrap();
        self.sh("rm -rf .cache/engine");
    }

    fn engine(&self, args: &[&str]) -> Run {
        let directory = self.directory.path();
        Program::engine(args.iter().chain(&["-i", "hosts.yaml"]), directory, directory)
            .with_env("ENGINE_AGENTS", directory)
            .run()
    }

    fn sh(&self, line: &str) -> String {
        self.hosts.sh(0, line)
    }

    /// Lists the agents that the host has.
    fn agents(&self) -> Vec<&'static str> {
        let sizes = self.sh("stat -c %s .cache/engine/agent-*");
        let has = |name: &&str| {
            sizes
                .lines()
                .any(|size| size == binary_path(name).metadata().unwrap().len().to_string())
        };
        ["engine-core-agent", "engine-agent"].into_iter().filter(has).collect()
    }

    fn wait_for(&self, line: &str) {
        let began = Instant::now();
        while !self.hosts.run(0, line).unwrap().status.success() {
            assert!(began.elapsed() < Duration::from_secs(90), "timed out waiting for: {line}");
            std::thread::sleep(Duration::from_millis(200));
        }
    }
}

const BOTH_AGENTS: [&str; 2] = ["engine-core-agent", "engine-agent"];

/// `ini_file` is not in the core agent.
const TASKS: &str = r#"
    - shell: echo $PPID >>/srv/process
      changed_when: false
    - file: {path: /srv/app, state: directory}
    - copy: {dest: /srv/app/key, content: "swordfish\n"}
      no_log: true
    - copy: {dest: /srv/app/ini, content: "[one]\na = 1\n"}
    - ini_file: {path: /srv/app/ini, section: one, option: b, value: 2}
    - lineinfile: {path: /srv/app/key, regexp: ^sword, line: changed}
    - shell: echo $PPID >>/srv/process
      changed_when: false
"#;

#[test]
#[ignore = "needs test hosts"]
fn full_agent_continues_plans_and_runs_of_the_core_agent() {
    let fixture = Fixture::new();
    fixture.prepare("\n    - stat: {path: /srv}");
    for _ in 0..2 {
        fixture.engine(&["plan"]).expect_exit(0);
        assert_eq!(fixture.agents(), ["engine-core-agent"]);
    }

    fixture.prepare(TASKS);
    let plan = fixture.engine(&["plan", "--diff"]).expect_exit(0).out;
    assert_eq!(fixture.agents(), BOTH_AGENTS);
    assert!(plan.contains("b = 2") && !plan.contains("swordfish"), "{plan}");
    let files = fixture.sh("ls -i .cache/engine/agent-*");
    assert_eq!(
        fixture.engine(&["plan", "--diff"]).expect_exit(0).out,
        plan,
        "the full agent plans the same by itself"
    );
    assert_eq!(fixture.sh("ls -i .cache/engine/agent-*"), files, "the agent is not sent again");

    fixture.prepare(TASKS);
    let run = fixture.engine(&["apply", "--yes", "--diff"]).expect_exit(0);
    assert!(!format!("{}{}", run.out, run.err).contains("swordfish"), "{}", run.err);
    assert_eq!(
        fixture.sh("wc -l </srv/process; uniq /srv/process | wc -l; cat /srv/app/ini"),
        "2\n1\n[one]\na = 1\nb = 2\n"
    );
    assert_eq!(
        fixture.sh("find /var/lib/engine/runs /run/engine -type f"),
        "",
        "no journal and no lock is left"
    );

    // The ledger has each task once, and a plan still declares those from before the handover.
    let modules =
        fixture.sh("grep -oE '\"module\": ?\"(file|copy|ini_file|lineinfile)\"' /var/lib/engine/ledger.json | cut -d'\"' -f4 | xargs");
    assert_eq!(modules, "file copy copy ini_file lineinfile\n");
    fixture.prepare(&TASKS.replace("/srv/app/ini", "/srv/app/other"));
    let plan = fixture.engine(&["plan", "--prune"]).expect_exit(0).out;
    assert!(plan.contains("/srv/app/ini") && !plan.contains("- file /srv/app/key"), "{plan}");
}

#[test]
#[ignore = "needs test hosts"]
fn the_handover_survives_a_recreated_home() {
    let fixture = Fixture::new();
    fixture.prepare(
        "
    - {copy: {dest: ~/old, content: x}, become: true, become_user: carol}
    - shell: rm -rf ~carol && install -d -o carol ~carol
    - {ini_file: {path: ~/new, option: a, value: b}, become: true, become_user: carol}",
    );
    fixture.engine(&["apply", "--yes"]).expect_exit(0);
    assert_eq!(fixture.sh("ls ~carol"), "new\n");
}

#[test]
#[ignore = "needs test hosts"]
fn a_run_that_fails_before_and_after_a_handover_is_resumed() {
    let fixture = Fixture::new();
    let tasks = "
    - shell: echo once >>/srv/log
    - file: {path: /srv/first, state: file}
    - ini_file: {path: /srv/ini, section: one, option: a, value: 1}
    - file: {path: /srv/second, state: file}
    - shell: echo last >>/srv/log";
    fixture.prepare(tasks);
    fixture.engine(&["apply", "--yes"]).expect_exit(3);
    assert_eq!(fixture.agents(), ["engine-core-agent"], "pipelined tasks are not started");

    fixture.sh("touch /srv/first");
    fixture.engine(&["apply", "--yes", "--resume"]).expect_exit(3);
    assert_eq!(fixture.agents(), BOTH_AGENTS);
    fixture.sh("touch /srv/second");
    fixture.engine(&["apply", "--yes", "--resume"]).expect_exit(0);
    assert_eq!(fixture.sh("cat /srv/log; grep -c 'a = 1' /srv/ini"), "once\nlast\n1\n");
}

#[test]
#[ignore = "needs test hosts"]
fn damaged_agent_is_not_started_after_tasks_alter_its_directory() {
    let fixture = Fixture::new();
    for break_cache in [
        "rm -r .cache/engine",
        "mount -B -o ro .cache/engine .cache/engine",
        "mount -B -o noexec .cache/engine .cache/engine",
    ] {
        let job = "{ini_file: {path: /srv/ini, option: a, value: 1}, async: 60, poll: 1}";
        fixture.prepare(&format!(
            "\n    - shell: cd; {break_cache}\n    - find: {{paths: /srv}}\n    - {job}"
        ));
        fixture.engine(&["apply", "--yes"]).expect_exit(0);
        fixture.sh("umount -l .cache/engine; rm /srv/ini");
    }
    fixture.prepare("\n    - ping:\n    - {shell: 'echo more | tee -a engine-agent-*', delegate_to: localhost}\n    - find: {paths: /srv}");
    let output = fixture.engine(&["apply", "--yes"]).expect_exit(3).printed();
    assert!(
        output.contains("could not be transferred to the host: it arrived damaged"),
        "{output}"
    );
    assert_eq!(fixture.agents(), ["engine-core-agent"]);
}

#[test]
#[ignore = "needs test hosts"]
fn lock_and_lockout_rollback_survive_a_handover() {
    let fixture = Fixture::new();
    fixture.prepare(
        "
    - copy: {dest: /etc/ssh/sshd_config.d/who.conf, content: AllowUsers nobody}
    - systemd: {name: ssh, state: stopped}
    - find: {paths: /srv}
    - shell: touch /srv/begun; sleep 600",
    );
    let mut apply = engine_command(fixture.directory.path(), fixture.directory.path());
    apply.args(["apply", "--yes", "-i", "hosts.yaml"]).stdin(Stdio::null()).stderr(Stdio::null());
    let mut apply = apply.env("ENGINE_AGENTS", fixture.directory.path()).spawn().unwrap();
    fixture.wait_for("test -e /srv/begun");
    assert_eq!(fixture.agents(), BOTH_AGENTS);
    let second = fixture.engine(&["apply", "--yes", "--lock-timeout", "0"]);
    assert!(second.code != 0 && second.err.contains("is still being changed"), "{}", second.err);
    apply.kill().unwrap();
    apply.wait().unwrap();
    // The full agent finds sshd down, and undoes what the core agent changed.
    fixture.wait_for("test ! -e /etc/ssh/sshd_config.d/who.conf && systemctl is-active ssh");
}

#[test]
#[ignore = "needs test hosts"]
fn waits_end_when_the_started_service_has_died() {
    let fixture = Fixture::new();
    fixture.sh(r#"printf '[Service]\nExecStart=/bin/sh -c "until rm /run/crash; do sleep 0.2; done; echo no such table; sleep 0.2; exit 1"\n' >/etc/systemd/system/shop.service"#);
    for wait in [
        "wait_for: {port: 8123, timeout: 120}",
        "{uri: {url: 'http://localhost:8123'}, retries: 120, delay: 1}",
    ] {
        fixture.prepare(&format!(
            "
    - service: {{name: shop, state: started}}
    - copy: {{dest: /run/crash, content: now}}
    - {wait}"
        ));
        let started_at = Instant::now();
        let run = fixture.engine(&["apply", "--yes"]).expect_exit(3);
        let output = run.out + &run.err;
        assert!(output.contains("has failed") && output.contains("no such table"), "{output}");
        assert!(started_at.elapsed() < Duration::from_secs(120), "{output}");
        assert_eq!(fixture.agents(), BOTH_AGENTS);
    }
}

/// One reference to the module registry links all modules into the core agent.
#[test]
fn the_core_agent_is_much_smaller_than_the_full_one() {
    let [core, full] = BOTH_AGENTS.map(|name| binary_path(name).metadata().unwrap().len());
    assert!(core * 4 < full * 3, "{core} and {full} bytes");
}
