//! Copies directories of many small files, to check that time and memory scale linearly.

mod rsync;

use super::Failure;
use super::report::{Goal, Row, log_duration};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;
use tests::Hosts;
use tests::program::binary_path;

/// Limits for planning the largest directory: seconds, and MiB on the host.
const PLAN_LIMITS: (f64, f64) = (60.0, 600.0);
/// How much the time per file may grow compared with the smallest directory.
const MAX_GROWTH: Goal = Goal::AtMost(1.5);
/// The number of files in the smallest directory.
const MIN_FILES: usize = 2000;
/// Larger directories are only planned, because the file system dominates their apply.
const MAX_APPLIED_FILES: usize = 20_000;

/// A script that repeatedly logs the peak memory of the agents on a host.
const MEMORY_WATCH_SCRIPT: &str = "echo $$ >/run/watch.pid; while sleep 0.1; do for one in /proc/[0-9]*; do case $(readlink $one/exe) in */agent-*) \
                     sed -n s/^VmHWM:[^0-9]*//p $one/status;; esac; done; done >/run/agent-memory 2>/dev/null";

/// Plans copying directories of up to `max_files` files to one host, and applies the smaller ones
/// twice. Also compares an apply with rsync.
pub(super) fn measure(max_files: usize) -> Result<Vec<Row>, Failure> {
    let hosts = Hosts::start_with(1, &["rsync"])?;
    let directory = tempfile::tempdir()?;
    let (mut rows, mut baseline) =
        (rsync::compare(&hosts, max_files.min(MAX_APPLIED_FILES))?, None);
    let counts = std::iter::successors(Some(MIN_FILES), |count| Some(count * 10))
        .take_while(|count| *count < max_files)
        .chain([max_files]);
    for count in counts {
        let tree = directory.path().join(count.to_string());
        for file in 0..count {
            let path = tree.join(format!("{}", file / 500)).join(format!("file-{file}.txt"));
            if file % 500 == 0 {
                std::fs::create_dir_all(path.parent().unwrap_or(&tree))?;
            }
            std::fs::write(path, format!("file {file}\n{}\n", "x".repeat(file % 200)))?;
        }
        let playbook = directory.path().join("site.yaml");
        let task = format!("    - copy: {{src: {}, dest: /srv/}}\n", tree.display());
        std::fs::write(
            &playbook,
            format!("- hosts: all\n  gather_facts: false\n  tasks:\n{task}"),
        )?;
        let mut row = Row::new(format!("{count} files"));
        let runs: [(&str, &[&str]); 3] =
            [("plan", &["plan"]), ("apply", &["apply", "--yes"]), ("rerun", &["apply", "--yes"])];
        let runs = if count > MAX_APPLIED_FILES { &runs[..1] } else { &runs };
        for (run_name, verb) in runs {
            let (seconds, cpu_seconds, controller_memory) =
                run(&hosts, verb, &playbook, directory.path())?;
            log_duration(&format!("{count} files"), run_name, seconds);
            let is_plan = *run_name == "plan";
            let time_goal = (is_plan && count == max_files).then_some(Goal::AtMost(PLAN_LIMITS.0));
            row = row.metric(*run_name, seconds, "s", time_goal);
            let host_memory = peak_agent_memory(&hosts)?;
            if is_plan {
                let baseline = baseline.get_or_insert(cpu_seconds / count as f64);
                row = row.metric(
                    "plan CPU per file vs smallest",
                    cpu_seconds / count as f64 / *baseline,
                    "x",
                    Some(MAX_GROWTH),
                );
                row = row.metric("controller memory", controller_memory, "MiB", None);
                row = row.metric(
                    "host memory",
                    host_memory,
                    "MiB",
                    (count == max_files).then_some(Goal::AtMost(PLAN_LIMITS.1)),
                );
            }
        }
        rows.push(row);
        std::fs::remove_dir_all(&tree)?;
    }
    Ok(rows)
}

/// Runs `engine` and returns the elapsed seconds, the CPU seconds of controller and host, and the
/// controller's peak memory in MiB.
fn run(
    hosts: &Hosts,
    verb: &[&str],
    playbook: &Path,
    home: &Path,
) -> Result<(f64, f64, f64), Failure> {
    hosts.sh(0, &format!("nohup sh -c '{MEMORY_WATCH_SCRIPT}' >/dev/null 2>&1 &"));
    let (start, before) = (Instant::now(), hosts.cpu_time());
    let mut command = Command::new("/usr/bin/time");
    command
        .args(["-f", "%U %S %M measured"])
        .arg(binary_path("engine"))
        .args(verb)
        .arg("-i")
        .arg(hosts.directory().join("inventory.yaml"));
    let output = command.arg(playbook).env("HOME", home).stdin(Stdio::null()).output()?;
    let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    if !output.status.success() {
        return Err(format!("{command:?} failed:\n{printed}").into());
    }
    let measured = printed
        .lines()
        .find_map(|line| line.strip_suffix(" measured"))
        .ok_or("`time` printed no measurements")?;
    let numbers: Vec<f64> = measured.split(' ').filter_map(|metric| metric.parse().ok()).collect();
    let [user, system, kib] = numbers[..] else {
        return Err(format!("unexpected output from `time`: {measured}").into());
    };
    Ok((
        start.elapsed().as_secs_f64(),
        user + system + (hosts.cpu_time() - before).as_secs_f64(),
        kib / 1024.0,
    ))
}

/// Returns the peak memory of any agent on the host during the last run, in MiB.
fn peak_agent_memory(hosts: &Hosts) -> Result<f64, Failure> {
    let kib = hosts
        .sh(0, "kill $(cat /run/watch.pid); sort -n /run/agent-memory | tail -n 1 | cut -d' ' -f1");
    Ok(kib.trim().parse::<f64>()? / 1024.0)
}
