//! Property tests on random playbooks: a plan changes nothing and predicts the apply, and a second
//! apply has nothing to do. A saved plan gives the same result, as does a run that is killed at any
//! moment and resumed.
//!
//! By default, the seeds are fixed. Set `ENGINE_SEEDS=N` to try N new seeds, or
//! `ENGINE_SEED=N` to rerun one.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod blocks;
mod operations;
mod playbook;
mod pruning;
mod tampering;
mod undoing;
mod work_left;

use crate::support::launcher;
use playbook::{Rng, generate};
use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::Instant;

/// How many playbooks are tested if `ENGINE_SEEDS` is not set.
const DEFAULT_SEED_COUNT: u64 = 18;
const HOSTS: [&str; 2] = ["a", "b"];

/// A directory with a playbook and a subdirectory for each host. It is kept if the test fails.
struct Site(tempfile::TempDir);

impl Drop for Site {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.0.disable_cleanup(true);
            eprintln!("see {}", self.0.path().display());
        }
    }
}

/// Maps every path under `directory` to its type, mode and content, and to its modification time if
/// `times` is set.
fn snapshot_tree(directory: &Path, times: bool) -> BTreeMap<PathBuf, String> {
    let mut found = BTreeMap::new();
    let mut directories = vec![directory.to_path_buf()];
    while let Some(next) = directories.pop() {
        for path in std::fs::read_dir(next).unwrap().map(|entry| entry.unwrap().path()) {
            let stat = std::fs::symlink_metadata(&path).unwrap();
            let content = match () {
                () if stat.is_dir() => String::new(),
                () if stat.is_symlink() => std::fs::read_link(&path).unwrap().display().to_string(),
                () => std::fs::read_to_string(&path).unwrap(),
            };
            let time = if times {
                format!(" {}.{}", stat.mtime(), stat.mtime_nsec())
            } else {
                String::new()
            };
            // The temporary directory's path differs between sites.
            let content = content.replace(&directory.parent().unwrap().display().to_string(), "");
            found.insert(
                path.strip_prefix(directory).unwrap().to_path_buf(),
                format!("{:o}{time} {content}", stat.permissions().mode()),
            );
            if stat.is_dir() {
                directories.push(path);
            }
        }
    }
    found
}

impl Site {
    fn new(seed: u64) -> Site {
        let generated = generate(seed, 12);
        let site = Site(tempfile::tempdir().unwrap());
        let write = |name: &str, text: &str| {
            let path = site.0.path().join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        };
        write("site.yaml", &serde_json::to_string_pretty(&generated.site).unwrap());
        write(
            "hosts",
            "[all:vars]\nansible_connection=local\nroot={{ playbook_dir }}/out/{{ inventory_hostname }}\n[all]\na\nb\n",
        );
        generated.support_files.iter().for_each(|(name, text)| write(name, text));
        for host in HOSTS {
            generated
                .initial_files
                .iter()
                .for_each(|(name, text)| write(&format!("out/{host}/{name}"), text));
            std::fs::create_dir(site.0.path().join(format!("out/{host}.log"))).unwrap();
        }
        site
    }

    fn command(&self, args: &[&str]) -> Command {
        let home = self.0.path();
        let mut command = launcher::isolated(home, home, home.join("state"));
        command.args(args).env("ANSIBLE_INVENTORY", "hosts").stdin(Stdio::null());
        command
    }

    fn engine(&self, code: i32, args: &[&str]) -> String {
        let Output { status, stdout, stderr } = self.command(args).output().unwrap();
        let (out, errors) = (
            String::from_utf8_lossy(&stdout).into_owned(),
            String::from_utf8_lossy(&stderr).into_owned(),
        );
        assert_eq!(status.code(), Some(code), "{args:?}\n{out}\n{errors}");
        out
    }

    fn snapshot_hosts(&self, times: bool) -> BTreeMap<PathBuf, String> {
        snapshot_tree(&self.0.path().join("out"), times)
    }
}

/// Parses a plan's text into its resources, each with its task, and the tasks whose effects are
/// uncertain.
fn parse_resources(text: &str) -> (BTreeSet<String>, BTreeSet<String>) {
    let (mut certain, mut uncertain_tasks) = (BTreeSet::new(), BTreeSet::new());
    let (mut hosts, mut task) = ("", "");
    let mut lines = text.lines().take_while(|line| !line.starts_with("Also runs"));
    while let Some(line) = lines.next() {
        let trimmed = line.trim_start();
        let indent = line.len() - trimmed.len();
        if indent == 0 && !line.is_empty() {
            hosts = line;
        }
        // File content is indented further.
        let signs = if indent == 4 { &["?"][..] } else { &["+", "~", "-", "!", "x", "?"] };
        let Some((sign, rest)) = trimmed
            .split_once(' ')
            .filter(|(sign, _)| matches!(indent, 2 | 4) && signs.contains(sign))
        else {
            continue;
        };
        // The task name follows its first change, or ends one of its continuation lines.
        let margin = " ".repeat(indent + 4);
        let mut continuation = lines.clone().take_while(|next| next.starts_with(&margin));
        let below = continuation.find_map(|next| Some(next.split_once("  # ")?.1));
        task = rest.split_once("  # ").map(|(_, task)| task).or(below).unwrap_or(task);
        if sign == "x" {
            continue;
        }
        if sign == "?" {
            uncertain_tasks.extend(hosts.split(", ").map(|host| format!("{host}: {task}")));
            continue;
        }
        // Ignore what follows the names, which may be known only after the apply.
        let (kind, names) =
            rest.split("  ").next().unwrap_or_default().split_once(' ').unwrap_or_default();
        let names: Vec<&str> = if sign == "!" { vec![names] } else { names.split(", ").collect() };
        for host in hosts.split(", ") {
            // An entry that differs only by host name is printed once for all hosts.
            certain.extend(names.iter().map(|name| {
                format!("{host}: {task}: {sign} {kind} {}", name.replace("‹host›", host))
            }));
        }
    }
    (certain, uncertain_tasks)
}

/// Returns the changed resources in `text`, except commands, which run every time.
fn changes_except_commands(text: &str) -> Vec<String> {
    parse_resources(text)
        .0
        .into_iter()
        .filter(|line| !line.contains(": ! "))
        .map(|line| line.split("  ").collect())
        .collect()
}

fn check_seed(seed: u64) {
    let site = Site::new(seed);
    let before = site.snapshot_hosts(true);
    let planned = site.engine(0, &["plan", "--diff", "--out", "plan.json"]);
    assert_eq!(site.snapshot_hosts(true), before, "a plan changed something");
    let (began, applied) = (Instant::now(), site.engine(0, &["apply", "--yes", "--diff"]));
    let took = began.elapsed();
    let ((certain, uncertain_tasks), (done, _)) =
        (parse_resources(&planned), parse_resources(&applied));
    let unfolded = site.engine(0, &["show", "-v", "plan.json"]);
    let rescues = unfolded.split_once("Runs as a rescue").unwrap_or_default().1;
    let is_uncertain = |line: &&String| {
        uncertain_tasks.iter().any(|task| line.starts_with(task))
            || line.split(": ").nth(1).is_some_and(|task| rescues.contains(&format!("# {task}")))
    };
    let unplanned: Vec<&String> =
        done.difference(&certain).filter(|line| !is_uncertain(line)).collect();
    // If two tasks make the same change, the first one performs it, even if the plan could not
    // predict whether it runs.
    let host_and_resource = |line: &str| {
        line.split_once(": ")
            .and_then(|(host, rest)| Some((host.to_owned(), rest.split_once(": ")?.1.to_owned())))
    };
    let done_by_uncertain_task = |line: &&String| {
        done.iter()
            .filter(is_uncertain)
            .any(|other| host_and_resource(other) == host_and_resource(line))
    };
    let not_done: Vec<&String> =
        certain.difference(&done).filter(|line| !done_by_uncertain_task(line)).collect();
    assert!(!certain.is_empty() && !done.is_empty(), "no resources in\n{planned}\n{applied}");
    assert!(
        unplanned.is_empty() && not_done.is_empty(),
        "not planned: {unplanned:#?}\nnot done: {not_done:#?}"
    );
    let final_state = site.snapshot_hosts(false);
    let again = site.engine(0, &["apply", "--yes", "--diff"]);
    assert_eq!(
        changes_except_commands(&again),
        Vec::<String>::new(),
        "a second apply changed something:\n{again}"
    );

    let reviewed = Site::new(seed);
    reviewed.engine(0, &["plan", "--out", "plan.json"]);
    reviewed.engine(0, &["apply", "plan.json"]);
    assert_eq!(reviewed.snapshot_hosts(false), final_state, "a saved plan gave a different result");

    let killed = Site::new(seed);
    let mut rng = Rng(seed ^ 0xdead);
    let mut run = killed
        .command(&["apply", "--yes"])
        .stderr(Stdio::null())
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    std::thread::sleep(took.mul_f64(rng.below(1000) as f64 / 1000.0));
    run.kill().unwrap();
    let finished = run.wait().unwrap().success();
    if !finished {
        let resumed = killed.command(&["apply", "--yes", "--resume"]).output().unwrap();
        let output = String::from_utf8_lossy(&resumed.stderr).into_owned();
        match resumed.status.code() {
            Some(0) => {}
            // The run was killed before it started or after it finished.
            _ if output.contains("was interrupted on these hosts")
                && killed.snapshot_hosts(false) == final_state => {}
            _ if output.contains("was interrupted on these hosts") => {
                drop(killed.engine(0, &["apply", "--yes"]))
            }
            _ => panic!("not resumed: {output}"),
        }
    }
    assert_same_after_resume(&killed.snapshot_hosts(false), &final_state);
}

/// Asserts that the results are equal, except that each host may repeat the command that was
/// running when the run was killed.
fn assert_same_after_resume(
    found: &BTreeMap<PathBuf, String>,
    expected: &BTreeMap<PathBuf, String>,
) {
    let is_log = |path: &Path| {
        path.components()
            .next()
            .is_some_and(|first| first.as_os_str().to_string_lossy().ends_with(".log"))
    };
    let part = |all: &BTreeMap<PathBuf, String>, logs: bool| -> BTreeMap<PathBuf, String> {
        all.iter()
            .filter(|(path, _)| is_log(path) == logs)
            .map(|(path, text)| (path.clone(), text.clone()))
            .collect()
    };
    assert_eq!(part(found, false), part(expected, false), "a resumed run gave a different result");
    for host in HOSTS {
        let host_logs = |all: &BTreeMap<PathBuf, String>| -> BTreeMap<PathBuf, String> {
            part(all, true)
                .into_iter()
                .filter(|(path, _)| path.starts_with(format!("{host}.log")))
                .collect()
        };
        let (found, expected) = (host_logs(found), host_logs(expected));
        assert_eq!(
            found.keys().collect::<Vec<_>>(),
            expected.keys().collect::<Vec<_>>(),
            "other commands ran"
        );
        let differ: Vec<_> =
            found.iter().filter(|(path, text)| expected[*path] != **text).collect();
        assert!(differ.len() <= 1, "{host} repeated these commands: {differ:#?}");
    }
}

#[test]
fn random_playbooks_keep_all_guarantees() {
    check_seeds(check_seed, DEFAULT_SEED_COUNT);
}

/// Checks the seeds that the environment selects, or else `default_count` fixed seeds.
fn check_seeds(check_seed: fn(u64), default_count: u64) {
    let number = |name: &str| std::env::var(name).ok().map(|text| text.parse::<u64>().unwrap());
    if let Some(seed) = number("ENGINE_SEED") {
        return check_seed(seed);
    }
    let seed_count = number("ENGINE_SEEDS");
    let first = seed_count.map_or(0, |_| std::time::UNIX_EPOCH.elapsed().unwrap().as_secs() * 1000);
    for seed in first..first + seed_count.unwrap_or(default_count) {
        if let Err(why) = std::panic::catch_unwind(|| check_seed(seed)) {
            eprintln!("again with ENGINE_SEED={seed}");
            std::panic::resume_unwind(why);
        }
    }
}
