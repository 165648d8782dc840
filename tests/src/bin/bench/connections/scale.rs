//! Plans for large fleets. The hosts are simulated, so only the controller is measured.

use crate::fleet;
use crate::report::{Goal, Row};
use ::tests::program::binary_path;
use ::tests::{Failure, inventories};
use std::fmt::Write;
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

const TASKS: usize = 100;

/// How much the time per host may grow with a hundred times as many hosts.
const MAX_GROWTH: Goal = Goal::AtMost(1.2);
/// Per-host limits: milliseconds, and KiB of memory including the program's base usage. The latter is
/// 1 GiB for 10,000 hosts.
const PER_HOST_GOALS: [Goal; 2] = [Goal::AtMost(11.0), Goal::AtMost(104.8)];

/// Task templates, used round-robin.
const TASK_TEMPLATES: [&str; 10] = [
    "file: {path: \"/srv/{{ region }}/folder-NUMBER\", state: directory, mode: '0755'}",
    "copy: {content: \"port {{ limits.files }} of {{ region }}\\n\", dest: \"/srv/{{ region }}/copy-NUMBER\"}",
    "template: {src: service.j2, dest: \"/srv/{{ region }}/service-NUMBER\", mode: '0644'}",
    "lineinfile: {path: \"/srv/{{ region }}/lines-NUMBER\", line: \"fleet={{ fleet }}\", create: true}",
    "debug: {msg: \"{{ packages | join(',') }}\"}\n      when: region == 'nowhere'",
    "stat: {path: \"/srv/{{ region }}\"}\n      register: seen",
    "file: {path: \"/srv/{{ region }}/link-NUMBER\", src: /etc/hosts, state: link}\n      when: seen.stat.exists",
    "set_fact: {threshold: \"{{ limits.files * 2 }}\"}",
    "blockinfile: {path: \"/srv/{{ region }}/block-NUMBER\", block: \"ntp {{ ntp | join(' ') }}\", create: true}",
    "assert: {that: [threshold | int > 1000, region is defined]}",
];

/// Gathers facts and plans a hundred tasks for `hosts` hosts, and for a tenth and a hundredth as many.
pub(crate) fn measure(hosts: usize) -> Result<Vec<Row>, Failure> {
    let directory = tempfile::tempdir()?;
    write_default_playbook(directory.path())?;
    let playbook = directory.path().join("site.yaml");
    fs::write(&playbook, fs::read_to_string(&playbook)?.replace("  gather_facts: false\n", ""))?;
    fleet::listen(&directory.path().join("fleet"))?;
    let (mut rows, mut baseline) = (Vec::new(), None);
    for count in [(hosts / 100).max(10), (hosts / 10).max(10), hosts] {
        inventories::write(directory.path(), count)?;
        let (seconds, memory) = time_plan(&binary_path("engine"), directory.path())?;
        let ms_per_host = seconds * 1000.0 / count as f64;
        let growth = ms_per_host / *baseline.get_or_insert(ms_per_host);
        // Goals apply only to the largest fleet, so that fixed startup costs do not dominate.
        let if_largest = |goal| (count == hosts).then_some(goal);
        rows.push(
            Row::new(format!("{count} hosts"))
                .metric("time", seconds, "s", None)
                .metric("time per host", ms_per_host, "ms", if_largest(PER_HOST_GOALS[0]))
                .metric("vs smallest", growth, "x", if_largest(MAX_GROWTH))
                .metric("memory", memory / 1024.0, "MiB", None)
                .metric(
                    "memory per host",
                    memory / count as f64,
                    "KiB",
                    if_largest(PER_HOST_GOALS[1]),
                ),
        );
    }
    Ok(rows)
}

/// Writes the playbook and its template.
pub(crate) fn write_default_playbook(directory: &Path) -> std::io::Result<()> {
    write_playbook(directory, TASKS)
}

/// Writes a playbook with this many tasks, and its template.
pub(crate) fn write_playbook(directory: &Path, tasks: usize) -> std::io::Result<()> {
    let mut text = String::from("- hosts: all\n  gather_facts: false\n  tasks:\n");
    for number in 0..tasks {
        let kind =
            TASK_TEMPLATES[number % TASK_TEMPLATES.len()].replace("NUMBER", &number.to_string());
        // Writing to a `String` cannot fail.
        let _ = writeln!(text, "    - name: Task {number}\n      {kind}");
    }
    fs::write(directory.join("site.yaml"), text)?;
    fs::write(
        directory.join("service.j2"),
        "[service]\nregion = {{ region }}\n{% for server in ntp %}\nntp = {{ server }}\n{% endfor %}\n",
    )
}

/// Runs a plan and returns its duration in seconds and its peak memory in KiB.
pub(crate) fn time_plan(engine: &Path, directory: &Path) -> Result<(f64, f64), Failure> {
    let socket = format!("ansible_host={}/fleet", directory.display());
    time_engine(
        engine,
        directory,
        &["plan", "-c", "socket", "-i", "hosts.yaml", "site.yaml", "-e", &socket],
    )
}

/// Runs `engine` and returns its duration in seconds and the peak memory of its largest process in KiB.
pub(crate) fn time_engine(
    engine: &Path,
    directory: &Path,
    arguments: &[&str],
) -> Result<(f64, f64), Failure> {
    let stats_file = directory.join("time");
    let mut command = Command::new("/usr/bin/time");
    command.args(["-f", "%M", "-o"]).arg(&stats_file).arg(engine);
    command.args(arguments).current_dir(directory).env("HOME", directory).stdin(Stdio::null());
    let started = Instant::now();
    let output = command.output()?;
    let seconds = started.elapsed().as_secs_f64();
    if !output.status.success() {
        return Err(format!("engine failed:\n{}", String::from_utf8_lossy(&output.stderr)).into());
    }
    Ok((
        seconds,
        fs::read_to_string(stats_file)?.lines().last().unwrap_or_default().trim().parse()?,
    ))
}
