//! Runs the integration targets of ansible-core and of Ansible's bundled collections, with engine
//! in place of `ansible-playbook`.

mod files;
mod list;

use ::tests::program::repository_root;
use ::tests::{Failure, Hosts, Shard};
use clap::Parser;
use files::{Layers, Sources};
use list::{Expected, Target, parse_list};
use std::path::Path;
use std::process::ExitCode;
use std::sync::Mutex;
use std::time::{Duration, Instant};

/// The source distributions on PyPI: ansible-core, and Ansible with its collections.
const CORE: &str = "ansible-core==2.21.5";
const COLLECTIONS: &str = "ansible==14.5.0";

/// The newest ansible-core that supports the hosts' Python. It is installed only for collection
/// targets. It is older than the one that `COLLECTIONS` ships with, but those collections support it.
const HOST_ANSIBLE_CORE: &str = "ansible-core==2.19.14";

/// Where pip installs packages on the hosts.
const HOST_PYTHON_PACKAGES: &str = "/usr/local/lib/python3.11/dist-packages";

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
    HOST_ANSIBLE_CORE,
    COLLECTIONS,
];

/// The timeout for one target. It only ends a hang: generating keys takes minutes on a busy machine.
const TIMEOUT_SECONDS: u32 = 900;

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
    /// Run one shard of the list; `2/4` runs every fourth target, starting with the second
    #[arg(long, value_name = "PART/PARTS", default_value = "1/1")]
    part: Shard,
}

fn main() -> ExitCode {
    ::tests::exit_code(run(&Cli::parse()))
}

/// Runs the targets and returns whether enough of them had the expected result.
fn run(cli: &Cli) -> Result<bool, Failure> {
    let list =
        parse_list(&std::fs::read_to_string(repository_root().join("tests/conformance/targets"))?);
    let resolve_target = |name: &String| {
        let requested = Target::parse(name);
        let listed = list.iter().find(|target| target.name == requested.name);
        let mut target =
            listed.cloned().unwrap_or(Target { expected: Expected::Unlisted, ..requested.clone() });
        target.packages.extend(requested.packages);
        target
    };
    let (mut selected, excluded): (Vec<Target>, Vec<Target>) = match cli.targets.is_empty() {
        true => list
            .iter()
            .cloned()
            .partition(|target| !matches!(target.expected, Expected::Excluded(_))),
        false => (cli.targets.iter().map(resolve_target).collect(), Vec::new()),
    };
    selected = cli.part.select(selected);
    // Group targets with the same packages, so that they can share a host.
    selected.sort_by(|a, b| a.host_kind().cmp(&b.host_kind()));
    // Prepare the hosts and download the sources in parallel, because both are slow the first time.
    let sources = std::thread::scope(|scope| {
        // Any error is reported later, when a host is started.
        scope.spawn(|| drop(::tests::hosts::prepare()));
        Sources::fetch()
    })?;
    let layers = Layers::new(sources, cli.far)?;
    let start = Instant::now();
    let queue = Mutex::new(selected.iter());
    let results = Mutex::new(Vec::new());
    let worker = || -> Result<(), String> {
        let mut current_host: Option<(&Target, Hosts)> = None;
        loop {
            let Some(target) =
                queue.lock().unwrap_or_else(std::sync::PoisonError::into_inner).next()
            else {
                return Ok(());
            };
            let host = match current_host.take() {
                Some((last, host)) if last.host_kind() == target.host_kind() => {
                    host.reset().map_err(|e| e.to_string())?;
                    host
                }
                Some(other) => {
                    drop(other);
                    host_for(target, &layers)?
                }
                None => {
                    let host = host_for(target, &layers)?;
                    check_canaries(&host).map_err(|e| e.to_string())?;
                    host.reset().map_err(|e| e.to_string())?;
                    host
                }
            };
            let result =
                run_target(&host, target, cli).map_err(|e| format!("{}: {e}", target.name))?;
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
    for target in &excluded {
        if let Expected::Excluded(why) = &target.expected {
            println!("left out  {}: {why}", target.name);
        }
    }
    let results = results.into_inner().unwrap_or_default();
    let passed = results.iter().filter(|verdict| verdict.passed).count();
    let unexpected = results.iter().filter(|verdict| !verdict.as_listed).count();
    println!(
        "{passed} of {} targets pass, {} left out, {unexpected} with unexpected results; {} s",
        results.len(),
        excluded.len(),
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
    let collection_packages: &[&str] =
        if target.split_name().0.is_some() { &COLLECTION_PACKAGES } else { &[] };
    let target_packages: Vec<&str> = target.packages.iter().map(String::as_str).collect();
    let files = layers.for_collection(target.split_name().0).map_err(|e| e.to_string())?;
    Hosts::start_with_files(1, &[&PACKAGES, collection_packages, &target_packages], Some(&files))
        .map_err(|e| e.to_string())
}

/// Prints a target's result and returns whether it was the expected one.
fn report_result(target: &Target, result: &Outcome, show: bool) -> bool {
    let (status, is_expected) = match (result.passed, &target.expected) {
        (true, Expected::Passes) => ("passes".to_string(), true),
        (true, Expected::Unlisted | Expected::Excluded(_)) => {
            ("passes (not listed as run)".to_string(), true)
        }
        (true, Expected::Fails(_)) => {
            ("passes, but is listed as failing: update the list".to_string(), false)
        }
        (false, Expected::Fails(why)) => (format!("fails as expected: {why}"), true),
        (false, _) => (format!("FAILS: {}", result.failure_summary), false),
    };
    println!("{status:<9} {} ({:.1} s)", target.name, result.duration.as_secs_f64());
    result.failed_assertions.iter().for_each(|line| println!("    - {line}"));
    if show && !result.passed {
        result.excerpt.lines().for_each(|line| println!("    | {line}"));
    }
    is_expected
}

/// Checks that failing playbooks fail, because a program that always succeeds would pass every
/// target.
fn check_canaries(host: &Hosts) -> Result<(), Failure> {
    let conf = host.root(0).join("conf");
    for (name, task, should_succeed) in CANARIES {
        std::fs::write(
            conf.join("canary.yml"),
            format!("- hosts: testhost\n  gather_facts: false\n  tasks:\n    - {task}\n"),
        )?;
        let status = host.run(0, ". /conf/env; cd /conf/test/integration; ansible-playbook -i inventory /conf/canary.yml")?.status;
        if status.success() != should_succeed {
            return Err(format!("the canary `{name}` exited with {status}").into());
        }
    }
    Ok(())
}

/// The result of running a target.
struct Outcome {
    passed: bool,
    /// The task at which it stopped, and why.
    failure_summary: String,
    /// The failed assertions, collected only with `--all`.
    failed_assertions: Vec<String>,
    /// The output around the failure.
    excerpt: String,
    duration: Duration,
}

/// Links the installed collection's libraries into the directory that holds its targets, which hides
/// that collection from Python's imports. Its plugins stay out, because they would replace engine's.
fn link_plugin_libraries(host: &Hosts, collection: &Path) -> Result<(), Failure> {
    let plugins = host.root(0).join("conf").join(collection).join("plugins");
    std::fs::create_dir_all(&plugins)?;
    for library in ["module_utils", "plugin_utils"] {
        let installed = Path::new(HOST_PYTHON_PACKAGES).join(collection).join("plugins");
        std::os::unix::fs::symlink(installed.join(library), plugins.join(library))?;
    }
    Ok(())
}

fn run_target(host: &Hosts, target: &Target, cli: &Cli) -> Result<Outcome, Failure> {
    let ignore_errors = cli.all;
    let (collection, name) = target.split_name();
    let conf = host.root(0).join("conf");
    let directory = conf.join("test/integration/targets").join(name);
    if !directory.exists() {
        return Err("the distribution has no such target".into());
    }
    // Create this in the host's upper layer, because overlayfs cannot rename directories from lower
    // layers.
    std::fs::create_dir_all(conf.join("out"))?;
    if cli.peer {
        std::fs::remove_dir_all(conf.join("bin"))?;
    }
    let aliases = std::fs::read_to_string(directory.join("aliases")).unwrap_or_default();
    let script = if directory.join("runme.sh").exists() && name != "template" {
        format!(
            "cd /conf/test/integration/targets/{name} && export ANSIBLE_PLAYBOOK_DIR=$PWD && timeout {TIMEOUT_SECONDS} ./runme.sh && touch /conf/done"
        )
    } else {
        let facts = !aliases.lines().any(|line| line.trim() == "gather_facts/no");
        let collection_name = collection
            .map(|(namespace, collection)| format!("{namespace}.{collection}"))
            .unwrap_or_default();
        let play = format!(
            "- hosts: testhost\n  collections: [{collection_name}]\n  gather_facts: {facts}\n  ignore_errors: {ignore_errors}\n  vars: {{output_dir: /conf/out}}\n  roles: [{name}]\n  post_tasks:\n    - command: touch /conf/done\n"
        );
        std::fs::write(conf.join("test/integration/conformance.yml"), play)?;
        // As with ansible-test, the playbook is inside its collection, so roles can call the
        // collection's modules by short names.
        let playbook_dir = match collection {
            Some((namespace, collection)) => {
                let directory = Path::new("ansible_collections").join(namespace).join(collection);
                std::fs::create_dir_all(conf.join(&directory))?;
                std::os::unix::fs::symlink("/conf/test", conf.join(&directory).join("tests"))?;
                link_plugin_libraries(host, &directory)?;
                format!("/conf/{}/tests/integration", directory.display())
            }
            None => "/conf/test/integration".to_owned(),
        };
        format!(
            "cd {playbook_dir} && timeout {TIMEOUT_SECONDS} ansible-playbook -i inventory {playbook_dir}/conformance.yml"
        )
    };
    let started = Instant::now();
    // Hosts have no network, so `pip install` can only confirm the packages that the list has put
    // there.
    let has_pip = target.packages.iter().any(|package| package == "python3-pip");
    let pip = if has_pip { "export PIP_NO_INDEX=1 PIP_BREAK_SYSTEM_PACKAGES=1; " } else { "" };
    let output = host.run(0, &format!(". /conf/env; {pip}{{ {script}; }} 2>&1"))?;
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();
    let lines: Vec<&str> = printed.lines().collect();
    let failed_assertions = if ignore_errors { failed_assertions(&lines) } else { Vec::new() };
    let passed =
        output.status.success() && conf.join("done").exists() && failed_assertions.is_empty();
    let at = first_failure_line(&lines).unwrap_or(lines.len().saturating_sub(1));
    let task = lines[..at]
        .iter()
        .rev()
        .find(|line| line.starts_with("TASK [") || line.starts_with("RUNNING HANDLER ["));
    let failure_line: String = lines.get(at).unwrap_or(&"").chars().take(200).collect();
    Ok(Outcome {
        passed,
        failure_summary: format!(
            "{} {failure_line}",
            task.unwrap_or(&"").trim_end_matches([' ', '*'])
        ),
        failed_assertions,
        excerpt: lines[at.saturating_sub(20)..lines.len().min(at + 20)].join("\n"),
        duration: started.elapsed(),
    })
}

/// Lists the failed assertions with their location and expression.
fn failed_assertions(lines: &[&str]) -> Vec<String> {
    let mut origin = "";
    let mut assertions = Vec::new();
    for line in lines {
        if let Some(location) = line.strip_prefix("Origin: ") {
            origin = location;
        } else if let Some((_, assertion)) = line.split_once("\"assertion\": ") {
            let assertion = assertion
                .split("\", \"changed\"")
                .next()
                .unwrap_or_default()
                .trim_matches([',', '"']);
            assertions.push(format!(
                "{}: {assertion}",
                origin.trim_start_matches("/conf/test/integration/roles/")
            ));
        }
    }
    assertions
}

/// Returns the line of the first failure that, judging by the output, was not ignored or rescued.
fn first_failure_line(lines: &[&str]) -> Option<usize> {
    let is_failure = |line: &&str| {
        ["fatal:", "failed:", "error:", "ERROR"].iter().any(|start| line.starts_with(start))
    };
    let is_heading = |line: &&str| {
        line.starts_with("TASK [")
            || line.starts_with("RUNNING HANDLER [")
            || line.starts_with("PLAY ")
    };
    let ignored = |at: usize| {
        lines[at..]
            .iter()
            .take_while(|line| !is_heading(line))
            .any(|line| line.starts_with("...ignoring"))
    };
    (0..lines.len()).find(|at| is_failure(&lines[*at]) && !ignored(*at))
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
        assert_eq!(first_failure_line(&lines), Some(5));
        assert_eq!(first_failure_line(&lines[..5]), None);
    }
}
