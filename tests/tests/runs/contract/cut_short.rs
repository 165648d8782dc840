//! Cuts every task of a contract playbook short, at several points of its work. A plain retry must then
//! reach the state of an uninterrupted run, or fail and say why.
//!
//! `strace` kills the agent at a system call that changes a file or waits for a program. Two other hosts
//! are not interrupted. What differs between those, such as a generated key, is not compared.

use super::{NOT_IDEMPOTENT_TAG, contract_dir, find_module, read_yaml};
use regex::Regex;
use serde_json::{Value, json};
use std::collections::HashSet;
use std::sync::LazyLock;
use std::time::Duration;
use tests::host_state::HostState;
use tests::{Hosts, Program, Run};

const SYSTEM_CALLS: &str = "/^(mkdir|rename|link|symlink|unlink|f?chmod|[fl]?chown|wait)";
/// The agent is killed when it has made any one of those calls this often.
const CUTS: [usize; 7] = [1, 2, 3, 5, 8, 13, 21];
const CUT_HOST: usize = 2;
/// This uninterrupted host takes each step before the others. A file that holds the time of its
/// creation then differs between the two, however fast they are.
const EARLY_HOST: &str = "node-1";
const LATER_HOSTS: &str = "node-0,node-2";
const HEAD_START: Duration = Duration::from_secs(1);
/// The records of `engine`, and the logs, stamps and backups that programs make of each state that they pass.
const IGNORED_PATHS: [&str; 22] = [
    // The three hosts join one GlusterFS cluster, in which they have different parts.
    "srv/brick/shared/.glusterfs",
    "var/lib/glusterd/peers",
    // The test builds these on each host, with the time in them.
    "root/wheels",
    "root/repo",
    "etc/lvm/archive",
    "home/ubuntu/.local/state/engine",
    "root/.npm/_logs",
    "var/lib/apt/periodic",
    "root/.ansible_async",
    "root/.cache",
    "var/lib/engine",
    "var/lib/postgresql/.local/state/engine",
    "var/lib/postgresql/15/main/global/pg_control",
    "var/lib/dpkg/status-old",
    "var/lib/mysql/mysqld-relay-bin.000001",
    "etc/passwd-",
    "etc/group-",
    "etc/shadow-",
    "etc/gshadow-",
    "etc/subuid-",
    "etc/subgid-",
    "etc/.pwd.lock",
];

/// Returns the tasks that make the agent die at a later system call.
fn cutting_tasks(cut: usize) -> Vec<Value> {
    let attach = format!(
        "sudo -n systemd-run -q --collect strace -f -b execve -o /dev/null -p $PPID -e 'trace={SYSTEM_CALLS}' \
         -e 'inject={SYSTEM_CALLS}:signal=KILL:when={cut}' || exit; \
         while grep -q 'TracerPid:.0' /proc/$PPID/task/*/status; do sleep 0.02; done"
    );
    // Only the full agent has `uri`. The handover to it would end the trace.
    vec![json!({"uri": {"url": "http://127.0.0.1:1/", "creates": "/"}}), json!({"shell": attach})]
}

/// Returns a line of a difference without its sign, and with a placeholder for the names that each host
/// generates for itself.
fn without_generated_names(line: &str) -> String {
    static GENERATED: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"[0-9a-f]{64}|/=[\w=+]+|node-\d").unwrap());
    GENERATED.replace_all(&line[2..], "*").into_owned()
}

/// Returns how two states differ, besides having things under different generated names.
fn difference(reference: &HostState, other: &HostState) -> Vec<String> {
    let mut remaining: Vec<String> = Vec::new();
    for line in reference.difference(other) {
        let is_counterpart = |old: &String| {
            old[..1] != line[..1] && without_generated_names(old) == without_generated_names(&line)
        };
        match remaining.iter().position(is_counterpart) {
            Some(index) => drop(remaining.remove(index)),
            None => remaining.push(line),
        }
    }
    remaining
}

pub(super) fn check(group: &str, packages: &[&str]) {
    let hosts = Hosts::start_with_sets(CUT_HOST + 1, &[packages, &["strace"]]).unwrap();
    // A play may run as another user, whose agent is then the one to cut short.
    for index in 0..=CUT_HOST {
        hosts.sh(index, "echo 'ALL ALL=NOPASSWD: /usr/bin/systemd-run' >/etc/sudoers.d/cutting");
    }
    let home = tempfile::tempdir().unwrap();
    let copy =
        std::process::Command::new("cp").arg("-rT").args([&contract_dir(), home.path()]).status();
    assert!(copy.unwrap().success());
    std::fs::write(home.path().join("hosts.yaml"), hosts.inventory("root")).unwrap();
    let apply_file = |file: &str, limit: &str| {
        let args = ["apply", "--yes", "-i", "hosts.yaml", "--limit", limit, file];
        Program::engine(args, home.path(), home.path()).run()
    };
    let apply = |play: &Value, tasks: Vec<Value>, limit: &str| -> Run {
        let mut play = play.clone();
        play["tasks"] = tasks.into();
        std::fs::write(home.path().join("site.yaml"), json!([play]).to_string()).unwrap();
        apply_file("site.yaml", limit)
    };
    let setup = contract_dir().join(format!("setup/{group}.yaml"));
    if setup.exists() {
        apply_file(setup.to_str().unwrap(), EARLY_HOST).expect_exit(0);
        std::thread::sleep(HEAD_START);
        apply_file(setup.to_str().unwrap(), LATER_HOSTS).expect_exit(0);
    }
    let (cut_host, mut cut_count) = (format!("node-{CUT_HOST}"), 0);
    for play in read_yaml(&contract_dir().join(format!("{group}.yaml"))).as_array().unwrap() {
        let mut results = Vec::new();
        for task in play["tasks"].as_array().unwrap() {
            let module = task.as_object().unwrap().keys().find_map(|key| find_module(key)).unwrap();
            let is_repeatable = !task["tags"].to_string().contains(NOT_IDEMPOTENT_TAG);
            let is_change = module.foresight != super::Foresight::Reads;
            let tasks = [results.clone(), vec![task.clone()]].concat();
            apply(play, tasks.clone(), EARLY_HOST).expect_exit(0);
            std::thread::sleep(HEAD_START);
            for cut in CUTS.into_iter().filter(|_| is_change && is_repeatable) {
                let tasks = [results.clone(), cutting_tasks(cut), vec![task.clone()]].concat();
                if apply(play, tasks, &cut_host).code != 4 {
                    break;
                }
                cut_count += 1;
            }
            let retry = apply(play, tasks.clone(), LATER_HOSTS);
            if retry.code != 0 {
                let text = retry.printed();
                assert!(text.contains("did not succeed in an earlier apply"), "{task}\n{text}");
                let settle = "project settle -i hosts.yaml --keep --yes --resource".split(' ');
                Program::engine(settle.chain(["task *"]), home.path(), home.path())
                    .run()
                    .expect_exit(0);
                apply(play, tasks, LATER_HOSTS).expect_exit(0);
            }
            results.extend(task.get("register").map(|_| task.clone()));
        }
    }
    assert!(cut_count > 0, "no task was cut short");
    let state = |index| HostState::capture(&hosts, index, &IGNORED_PATHS).without_timestamps();
    let name_of = |line: &str| line[2..].split(": ").next().unwrap().to_owned();
    let reference = state(0);
    let noise: HashSet<String> =
        difference(&reference, &state(1)).iter().map(|it| name_of(it)).collect();
    let mut differences = difference(&reference, &state(CUT_HOST));
    // A task that finishes before its cut leaves the unit of `strace` running.
    differences.retain(|line| !noise.contains(&name_of(line)) && !line.starts_with("+ unit run-"));
    // Python's byte code holds the time at which its source was written.
    differences.retain(|line| !name_of(line).ends_with(".pyc"));
    // RabbitMQ's database creates and merges these logs on a timer.
    differences.retain(|line| !name_of(line).ends_with(".DCL"));
    assert!(differences.is_empty(), "after {cut_count} cuts:\n{}", differences.join("\n"));
}
