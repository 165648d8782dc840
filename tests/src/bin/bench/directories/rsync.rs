//! Copies one tree with `engine` and with `rsync -a --checksum`, and undoes the copy.

use crate::Failure;
use crate::report::{Goal, Row};
use std::path::Path;
use std::process::Stdio;
use std::time::Instant;
use tests::Hosts;
use tests::program::binary_path;

const FILES_PER_DIRECTORY: usize = 200;
/// The goals for the elapsed time, as multiples of rsync's. The disk makes single runs vary widely.
const FIRST_APPLY_GOAL: Goal = Goal::AtMost(4.5);
const LATER_APPLY_GOAL: Goal = Goal::AtMost(2.6);
/// The goal for the undo's CPU time, as a multiple of the apply's.
const UNDO_GOAL: Goal = Goal::AtMost(2.0);
const PLAYBOOK: &str =
    "- {hosts: all, gather_facts: false, tasks: [copy: {src: tree/, dest: /srv/by-engine/}]}";

struct Timing {
    seconds: f64,
    cpu_seconds: f64,
}

/// Measures a tree of `count` files of 1 KiB, and removes it and its records from the host.
pub(super) fn compare(hosts: &Hosts, count: usize) -> Result<Vec<Row>, Failure> {
    let project = tempfile::tempdir()?;
    let project = project.path();
    std::fs::write(project.join("site.yaml"), PLAYBOOK)?;
    std::fs::write(project.join("hosts.yaml"), hosts.inventory("root"))?;
    let program = binary_path("engine").display().to_string();
    let engine = |verb: &str| time(hosts, project, &program, &[verb, "--yes", "-i", "hosts.yaml"]);
    let shell = format!("ssh -F {} -o ControlPath=none", hosts.ssh_config().display());
    let rsync = || {
        time(
            hosts,
            project,
            "rsync",
            &["-a", "--checksum", "-e", &shell, "tree/", "node-0:/srv/by-rsync/"],
        )
    };
    let row = |name: &str, ours: &Timing, theirs: Timing, goal: Goal| {
        Row::new(format!("{count} files of 1 KiB, {name}"))
            .metric("engine", ours.seconds, "s", None)
            .metric("rsync", theirs.seconds, "s", None)
            .metric("vs rsync", ours.seconds / theirs.seconds, "x", Some(goal))
    };

    // This uploads both agents, as rsync is installed already.
    write_tree(project, 1)?;
    engine("apply")?;
    engine("undo")?;

    write_tree(project, count)?;
    let first = engine("apply")?;
    let mut rows = vec![
        row("first apply", &first, rsync()?, FIRST_APPLY_GOAL),
        row("unchanged", &engine("apply")?, rsync()?, LATER_APPLY_GOAL),
    ];
    let undo = engine("undo")?;
    hosts.sh(0, "test ! -e /srv/by-engine");
    engine("apply")?;
    std::fs::write(project.join("tree/0/file-0.txt"), "changed\n")?;
    rows.push(row("one changed", &engine("apply")?, rsync()?, LATER_APPLY_GOAL));
    rows.push(
        Row::new(format!("{count} files of 1 KiB, undo"))
            .metric("engine", undo.seconds, "s", None)
            .metric(
                "CPU vs first apply",
                undo.cpu_seconds / first.cpu_seconds,
                "x",
                Some(UNDO_GOAL),
            ),
    );
    hosts.sh(0, "rm -rf /srv/by-engine /srv/by-rsync /var/lib/engine");
    Ok(rows)
}

fn write_tree(project: &Path, count: usize) -> std::io::Result<()> {
    (0..count).try_for_each(|number| {
        let directory = project.join(format!("tree/{}", number / FILES_PER_DIRECTORY));
        std::fs::create_dir_all(&directory)?;
        std::fs::write(
            directory.join(format!("file-{number}.txt")),
            format!("{number:063}\n").repeat(16),
        )
    })
}

fn time(hosts: &Hosts, project: &Path, program: &str, args: &[&str]) -> Result<Timing, Failure> {
    // `engine` syncs its file system, and must not wait for what the previous command has written.
    hosts.sh(0, "sync -f /srv");
    let mut command = hosts.metered_command(program);
    command.args(args).current_dir(project).env("HOME", project).stdin(Stdio::null());
    let (start, cpu_before) = (Instant::now(), hosts.cpu_time());
    let output = command.output()?;
    if !output.status.success() {
        return Err(
            format!("{command:?} failed:\n{}", String::from_utf8_lossy(&output.stderr)).into()
        );
    }
    Ok(Timing {
        seconds: start.elapsed().as_secs_f64(),
        cpu_seconds: (hosts.cpu_time() - cpu_before).as_secs_f64(),
    })
}
