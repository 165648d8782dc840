//! Runs the integration targets of ansible-core and of Ansible's bundled collections, with engine
//! in place of `ansible-playbook`.

mod files;
mod list;

use ::tests::program::repository;
use ::tests::{Failure, Hosts};
use clap::Parser;
use files::{Layers, Sources};
use list::{Expected, Shard, Target, parse_list};
use std::path::Path;
use std::process::ExitCode;
use std::sync::Mutex;
use std::time::{Duration, Instant};

/// The source distributions on PyPI: ansible-core, and Ansible with its collections.
const CORE: &str = "ansible-core==2.21.5";
const COLLECTIONS: &str = "ansible==14.5.0";

/// The newest ansible-core that supports the hosts' Python. It is installed only for collection
/// targets. It is older than the one that `COLLECTIONS` ships with, but those collections support it.
const INSTALLED: &str = "ansible-core==2.19.14";

/// Packages that the targets use on their host, including Python for some of their checks. engine
/// itself needs none of them.
const PACKAGES: [&str; 21] = [
    "python3",
    "python3-apt",
    "python3-yaml",
    "python3-jinja2",
    "acl",
    "attr",
    "expect",
    "faketime",
    "file",
    "git",
    "gnupg",
    "less",
    "libcap2-bin",
    "libuser",
    "lsof",
    "openssl",
    "python-is-python3",
    "rsync",
    "socat",
    "zip",
    "zstd",
];

/// Extra packages for collection targets, including Ansible itself for the modules that engine
/// lacks.
const COLLECTION_PACKAGES: [&str; 19] = [
    "at",
    "iptables",
    "locales",
    "lvm2",
    "net-tools",
    "netcat-openbsd",
    "patch",
    "python3-cryptography",
    "python3-idna",
    "python3-lxml",
    "python3-packaging",
    "python3-paramiko",
    "python3-passlib",
    "python3-pip",
    "python3-resolvelib",
    "ufw",
    "xfsprogs",
    INSTALLED,
    COLLECTIONS,
];

/// The timeout for one target.
const TIMEOUT_SECONDS: u32 = 300;

/// Tasks with a known result: one must succeed and the others must fail.
const CANARIES: [(&str, &str, bool); 5] = [
    ("right", "assert: {that: 1 + 1 == 2}", true),
    ("wrong", "assert: {that: 1 + 1 == 3}", false),
    ("undefined", "debug: {msg: '{{ nowhere_defined }}'}", false),
    ("command", "command: 'false'", false),
    ("module", "no_such_module: {}", false),
];

/// Run Ansible's integration test targets with engine.
#[derive(Parser)]
struct Cli {
    /// Targets to run, in the syntax of the target list [default: the listed targets]
    ///
    /// Any target in the source distributions can be named. For a collection target, append the
    /// extra Debian packages that its host needs: `community.general.ufw+ufw+iptables`.
    targets: Vec<String>,
    /// Show the end of each failing target's output
    #[arg(long)]
    show: bool,
    /// Continue after failures and list every failed assertion
    #[arg(long)]
    all: bool,
    /// Run Ansible instead of engine, to find the parts of a collection target that cannot work on
    /// these hosts
    #[arg(long)]
    peer: bool,
    /// Treat hosts as remote machines: tasks are pipelined, so a task that reads a file just
    /// written on its host fails
    #[arg(long)]
    far: bool,
    /// Minimum percentage of targets that must have their listed result. Only unexpected passes are
    /// tolerated, because some machines allow targets to do more; an unexpected failure always
    /// fails the run
    #[arg(long, default_value_t = 100)]
    at_least: usize,
    /// Start no more targets after this many minutes, and report how many were skipped
    #[arg(long)]
    minutes: Option<u64>,
    /// Run one shard of the list; `2/4` runs every fourth target, starting with the second
    #[arg(long, value_name = "PART/PARTS", value_parser = Shard::read)]
    part: Option<Shard>,
}

fn main() -> ExitCode {
    ::tests::exit_code(run(&Cli::parse()))
}

/// Runs the targets and returns whether enough of them had the expected result.
fn run(cli: &Cli) -> Result<bool, Failure> {
    let list =
        parse_list(&std::fs::read_to_string(repository().join("tests/conformance/targets"))?);
    let named = |name: &String| {
        let asked = Target::read(name);
        let listed = list.iter().find(|target| target.name == asked.name);
        let mut target =
            listed.cloned().unwrap_or(Target { expected: Expected::Unlisted, ..asked.clone() });
        target.packages.extend(asked.packages);
        target
    };
    let (mut run, left): (Vec<Target>, Vec<Target>) = match cli.targets.is_empty() {
        true => list
            .iter()
            .cloned()
            .partition(|target| !matches!(target.expected, Expected::LeftOut(_))),
        false => (cli.targets.iter().map(named).collect(), Vec::new()),
    };
    if let Some(part) = cli.part {
        run = run.into_iter().skip(part.first).step_by(part.every).collect();
    }
    // Group targets with the same packages, so that they can share a host.
    run.sort_by(|a, b| a.host_kind().cmp(&b.host_kind()));
    // Prepare the hosts and download the sources in parallel, because both are slow the first time.
    let sources = std::thread::scope(|scope| {
        // Any error is reported later, when a host is started.
        scope.spawn(|| drop(::tests::hosts::prepare()));
        Sources::fetch()
    })?;
    let Some(sources) = sources else {
        eprintln!(
            "not run: conformance, since {CORE} and {COLLECTIONS} cannot be downloaded from PyPI"
        );
        return Ok(true);
    };
    let layers = Layers::new(sources, cli.far)?;
    let start = Instant::now();
    let work = Mutex::new(run.iter());
    let results = Mutex::new(Vec::new());
    let worker = || -> Result<(), String> {
        let mut current_host: Option<(&Target, Hosts)> = None;
        loop {
            if cli
                .minutes
                .is_some_and(|minutes| start.elapsed() > Duration::from_secs(minutes * 60))
            {
                return Ok(());
            }
            let Some(target) =
                work.lock().unwrap_or_else(std::sync::PoisonError::into_inner).next()
            else {
                return Ok(());
            };
            let host = match current_host.take() {
                Some((last, host)) if last.host_kind() == target.host_kind() => {
                    reset_host(&host)?;
                    host
                }
                Some(other) => {
                    drop(other);
                    host_for(target, &layers)?
                }
                None => {
                    let host = host_for(target, &layers)?;
                    check_canaries(&host).map_err(|e| e.to_string())?;
                    reset_host(&host)?;
                    host
                }
            };
            let once =
                || run_target(&host, target, cli).map_err(|e| format!("{}: {e}", target.name));
            let mut result = once()?;
            if !result.passed && target.expected == Expected::Passes {
                // Some targets are inherently racy (short `async` limits, `wait_for` on ports), so
                // report the failure and retry once.
                println!("retrying  {}: {}", target.name, result.stopped);
                reset_host(&host)?;
                result = once()?;
            }
            let as_listed = report_result(target, &result, cli.show);
            results
                .lock()
                .unwrap_or_else(std::sync::PoisonError::into_inner)
                .push(Verdict { passed: result.passed, as_listed });
            current_host = Some((target, host));
        }
    };
    std::thread::scope(|scope| {
        let workers: Vec<_> = (0..2).map(|_| scope.spawn(worker)).collect();
        workers
            .into_iter()
            .try_for_each(|w| w.join().unwrap_or_else(|_| Err("a worker thread panicked".into())))
    })?;
    let not_started = work.into_inner().unwrap_or_default().count();
    if not_started > 0 {
        println!("not run   {not_started} targets, because the time limit was reached");
    }
    for target in &left {
        if let Expected::LeftOut(why) = &target.expected {
            println!("left out  {}: {why}", target.name);
        }
    }
    let results = results.into_inner().unwrap_or_default();
    let passed = results.iter().filter(|verdict| verdict.passed).count();
    let wrong = results.iter().filter(|verdict| !verdict.as_listed).count();
    println!(
        "{passed} of {} targets pass, {} left out, {wrong} with unexpected results; {} s",
        results.len(),
        left.len(),
        start.elapsed().as_secs()
    );
    Ok(is_success(&results, cli.at_least))
}

/// The result of a target, compared with the list.
struct Verdict {
    passed: bool,
    as_listed: bool,
}

/// Returns true if no target failed unexpectedly, and at least `minimum_percent` of them have their
/// listed result.
fn is_success(verdicts: &[Verdict], minimum_percent: usize) -> bool {
    let as_listed = verdicts.iter().filter(|verdict| verdict.as_listed).count();
    verdicts.iter().all(|verdict| verdict.passed || verdict.as_listed)
        && as_listed * 100 >= verdicts.len() * minimum_percent.min(100)
}

/// Starts a host for a target.
fn host_for(target: &Target, layers: &Layers) -> Result<Hosts, String> {
    let others: &[&str] = if target.split_name().0.is_some() { &COLLECTION_PACKAGES } else { &[] };
    let own: Vec<&str> = target.packages.iter().map(String::as_str).collect();
    let files = layers.of(target.split_name().0).map_err(|e| e.to_string())?;
    Hosts::start_with_files(1, &[&PACKAGES, others, &own], Some(&files)).map_err(|e| e.to_string())
}

/// Resets the host's file system. Retries, because booting can fail while many other hosts are
/// running.
fn reset_host(host: &Hosts) -> Result<(), String> {
    let mut attempts = 0;
    loop {
        match host.reset() {
            Err(error) if attempts < 3 => {
                attempts += 1;
                eprintln!(
                    "retrying, because a host did not start: {}",
                    error.to_string().lines().next().unwrap_or_default()
                );
                std::thread::sleep(Duration::from_secs(20));
            }
            done => return done.map_err(|e| e.to_string()),
        }
    }
}

/// Prints a target's result and returns whether it was the expected one.
fn report_result(target: &Target, result: &Outcome, show: bool) -> bool {
    let (word, right) = match (result.passed, &target.expected) {
        (true, Expected::Passes) => ("passes".to_string(), true),
        (true, Expected::Unlisted | Expected::LeftOut(_)) => {
            ("passes (not listed as run)".to_string(), true)
        }
        (true, Expected::Fails(_)) => {
            ("passes, but is listed as failing: update the list".to_string(), false)
        }
        (false, Expected::Fails(why)) => (format!("fails as expected: {why}"), true),
        (false, _) => (format!("FAILS: {}", result.stopped), false),
    };
    println!("{word:<9} {} ({:.1} s)", target.name, result.duration.as_secs_f64());
    result.failed_assertions.iter().for_each(|line| println!("    - {line}"));
    if show && !result.passed {
        result.excerpt.lines().for_each(|line| println!("    | {line}"));
    }
    right
}

/// Checks that failing playbooks fail, because a program that always succeeds would pass every
/// target.
fn check_canaries(host: &Hosts) -> Result<(), Failure> {
    let conf = host.root(0).join("conf");
    for (name, task, good) in CANARIES {
        std::fs::write(
            conf.join("canary.yml"),
            format!("- hosts: testhost\n  gather_facts: false\n  tasks:\n    - {task}\n"),
        )?;
        let status = host.run(0, ". /conf/env; cd /conf/test/integration; ansible-playbook -i inventory /conf/canary.yml")?.status;
        if status.success() != good {
            return Err(format!("the canary `{name}` exited with {status}").into());
        }
    }
    Ok(())
}

/// The result of running a target.
struct Outcome {
    passed: bool,
    /// The task at which it stopped, and why.
    stopped: String,
    /// The failed assertions, collected only with `--all`.
    failed_assertions: Vec<String>,
    /// The output around the failure.
    excerpt: String,
    duration: Duration,
}

fn run_target(host: &Hosts, target: &Target, cli: &Cli) -> Result<Outcome, Failure> {
    let all = cli.all;
    let (collection, name) = target.split_name();
    let conf = host.root(0).join("conf");
    let folder = conf.join("test/integration/targets").join(name);
    if !folder.exists() {
        return Err("the distribution has no such target".into());
    }
    // Create this in the host's upper layer, because overlayfs cannot rename directories from lower
    // layers.
    std::fs::create_dir_all(conf.join("out"))?;
    if cli.peer {
        std::fs::remove_dir_all(conf.join("bin"))?;
    }
    let aliases = std::fs::read_to_string(folder.join("aliases")).unwrap_or_default();
    let line = if folder.join("runme.sh").exists() && name != "template" {
        format!(
            "cd /conf/test/integration/targets/{name} && export ANSIBLE_PLAYBOOK_DIR=$PWD && timeout {TIMEOUT_SECONDS} ./runme.sh && touch /conf/done"
        )
    } else {
        let facts = !aliases.lines().any(|line| line.trim() == "gather_facts/no");
        let own = collection
            .map(|(namespace, collection)| format!("{namespace}.{collection}"))
            .unwrap_or_default();
        let play = format!(
            "- hosts: testhost\n  collections: [{own}]\n  gather_facts: {facts}\n  ignore_errors: {all}\n  vars: {{output_dir: /conf/out}}\n  roles: [{name}]\n  post_tasks:\n    - command: touch /conf/done\n"
        );
        std::fs::write(conf.join("test/integration/conformance.yml"), play)?;
        // As with ansible-test, the playbook is inside its collection, so roles can call the
        // collection's modules by short names.
        let place = match collection {
            Some((namespace, collection)) => {
                let folder = Path::new("ansible_collections").join(namespace).join(collection);
                std::fs::create_dir_all(conf.join(&folder))?;
                std::os::unix::fs::symlink("/conf/test", conf.join(&folder).join("tests"))?;
                format!("/conf/{}/tests/integration", folder.display())
            }
            None => "/conf/test/integration".to_owned(),
        };
        format!(
            "cd {place} && timeout {TIMEOUT_SECONDS} ansible-playbook -i inventory {place}/conformance.yml"
        )
    };
    let started = Instant::now();
    // Hosts have no network, so `pip install` can only confirm the packages that the list has put
    // there.
    let has_pip = target.packages.iter().any(|package| package == "python3-pip");
    let pip = if has_pip { "export PIP_NO_INDEX=1 PIP_BREAK_SYSTEM_PACKAGES=1; " } else { "" };
    let output = host.run(0, &format!(". /conf/env; {pip}{{ {line}; }} 2>&1"))?;
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();
    let lines: Vec<&str> = printed.lines().collect();
    let failed_assertions = if all { failed_assertions(&lines) } else { Vec::new() };
    let passed =
        output.status.success() && conf.join("done").exists() && failed_assertions.is_empty();
    let at = failed_at(&lines).unwrap_or(lines.len().saturating_sub(1));
    let task = lines[..at]
        .iter()
        .rev()
        .find(|line| line.starts_with("TASK [") || line.starts_with("RUNNING HANDLER ["));
    let cut: String = lines.get(at).unwrap_or(&"").chars().take(200).collect();
    Ok(Outcome {
        passed,
        stopped: format!("{} {cut}", task.unwrap_or(&"").trim_end_matches([' ', '*'])),
        failed_assertions,
        excerpt: lines[at.saturating_sub(20)..lines.len().min(at + 20)].join("\n"),
        duration: started.elapsed(),
    })
}

/// Lists the failed assertions with their location and expression.
fn failed_assertions(lines: &[&str]) -> Vec<String> {
    let mut origin = "";
    let mut all = Vec::new();
    for line in lines {
        if let Some(place) = line.strip_prefix("Origin: ") {
            origin = place;
        } else if let Some((_, assertion)) = line.split_once("\"assertion\": ") {
            let assertion = assertion
                .split("\", \"changed\"")
                .next()
                .unwrap_or_default()
                .trim_matches([',', '"']);
            all.push(format!(
                "{}: {assertion}",
                origin.trim_start_matches("/conf/test/integration/roles/")
            ));
        }
    }
    all
}

/// Returns the line of the first failure that, judging by the output, was not ignored or rescued.
fn failed_at(lines: &[&str]) -> Option<usize> {
    let fails = |line: &&str| {
        ["fatal:", "failed:", "error:", "ERROR"].iter().any(|start| line.starts_with(start))
    };
    let ends = |line: &&str| {
        line.starts_with("TASK [")
            || line.starts_with("RUNNING HANDLER [")
            || line.starts_with("PLAY ")
    };
    let ignored = |at: usize| {
        lines[at..]
            .iter()
            .take_while(|line| !ends(line))
            .any(|line| line.starts_with("...ignoring"))
    };
    (0..lines.len()).find(|at| fails(&lines[*at]) && !ignored(*at))
}

#[cfg(test)]
mod checks {
    use super::*;

    #[test]
    fn an_unexpected_failure_is_never_tolerated() {
        let with_one = |passed: bool| {
            let mut verdicts: Vec<Verdict> =
                (0..99).map(|_| Verdict { passed: true, as_listed: true }).collect();
            verdicts.push(Verdict { passed, as_listed: false });
            verdicts
        };
        assert!(!is_success(&with_one(false), 95));
        assert!(is_success(&with_one(true), 95));
        assert!(!is_success(&with_one(true), 100));
    }

    #[test]
    fn ignored_failures_do_not_count() {
        let lines = [
            "TASK [a] ***",
            "fatal: [h]: FAILED! => {",
            "}",
            "...ignoring",
            "TASK [b] ***",
            "failed: [h] (item=1)",
            "fatal: [h]: x",
        ];
        assert_eq!(failed_at(&lines), Some(5));
        assert_eq!(failed_at(&lines[..5]), None);
    }
}
