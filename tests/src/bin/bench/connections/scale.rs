//! Plans for large fleets. The hosts are simulated, so only the controller is measured.

use crate::fleet;
use crate::report::{Goal, Row};
use ::tests::program::built;
use ::tests::{Failure, inventories};
use std::fmt::Write;
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

const TASKS: usize = 100;

/// How much the time per host may grow with a hundred times as many hosts.
const GROWTH: Goal = Goal::AtMost(1.2);
/// Per-host limits: milliseconds, and KiB of memory including the program's base usage.
const PER_HOST_GOALS: [Goal; 2] = [Goal::AtMost(6.0), Goal::AtMost(209.0)];

/// Task templates, used round-robin.
const KINDS: [&str; 10] = [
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

/// Plans a hundred tasks for `hosts` hosts, and for a tenth and a hundredth as many.
pub(crate) fn measure(hosts: usize) -> Result<Vec<Row>, Failure> {
    let folder = tempfile::tempdir()?;
    playbook(folder.path())?;
    fleet::listen(&folder.path().join("fleet"))?;
    let (mut rows, mut first) = (Vec::new(), None);
    for count in [(hosts / 100).max(10), (hosts / 10).max(10), hosts] {
        inventories::write(folder.path(), count)?;
        let (seconds, memory) = plan(&built("engine"), folder.path())?;
        let each = seconds * 1000.0 / count as f64;
        let growth = each / *first.get_or_insert(each);
        // Goals apply only to the largest fleet, so that fixed startup costs do not dominate.
        let wanted = |goal| (count == hosts).then_some(goal);
        rows.push(
            Row::new(format!("{count} hosts"))
                .metric("time", seconds, "s", None)
                .metric("time per host", each, "ms", wanted(PER_HOST_GOALS[0]))
                .metric("vs smallest", growth, "x", wanted(GROWTH))
                .metric("memory", memory / 1024.0, "MiB", None)
                .metric("memory per host", memory / count as f64, "KiB", wanted(PER_HOST_GOALS[1])),
        );
    }
    Ok(rows)
}

/// Writes the playbook and its template.
pub(crate) fn playbook(folder: &Path) -> std::io::Result<()> {
    write_playbook(folder, TASKS)
}

/// Writes a playbook with this many tasks, and its template.
pub(crate) fn write_playbook(folder: &Path, tasks: usize) -> std::io::Result<()> {
    let mut text = String::from("- hosts: all\n  gather_facts: false\n  tasks:\n");
    for number in 0..tasks {
        let kind = KINDS[number % KINDS.len()].replace("NUMBER", &number.to_string());
        // Writing to a `String` cannot fail.
        let _ = writeln!(text, "    - name: Task {number}\n      {kind}");
    }
    fs::write(folder.join("site.yaml"), text)?;
    fs::write(
        folder.join("service.j2"),
        "[service]\nregion = {{ region }}\n{% for server in ntp %}\nntp = {{ server }}\n{% endfor %}\n",
    )
}

/// Runs a plan and returns its duration in seconds and its peak memory in KiB.
pub(crate) fn plan(engine: &Path, folder: &Path) -> Result<(f64, f64), Failure> {
    let socket = format!("ansible_host={}/fleet", folder.display());
    time(engine, folder, &["plan", "-c", "socket", "-i", "hosts.yaml", "site.yaml", "-e", &socket])
}

/// Runs `engine` and returns its duration in seconds and the peak memory of its largest process in KiB.
pub(crate) fn time(
    engine: &Path,
    folder: &Path,
    arguments: &[&str],
) -> Result<(f64, f64), Failure> {
    let printed = folder.join("time");
    let mut command = Command::new("/usr/bin/time");
    command.args(["-f", "%M", "-o"]).arg(&printed).arg(engine);
    command.args(arguments).current_dir(folder).env("HOME", folder).stdin(Stdio::null());
    let started = Instant::now();
    let output = command.output()?;
    let seconds = started.elapsed().as_secs_f64();
    if !output.status.success() {
        return Err(format!("engine failed:\n{}", String::from_utf8_lossy(&output.stderr)).into());
    }
    Ok((seconds, fs::read_to_string(printed)?.lines().last().unwrap_or_default().trim().parse()?))
}
