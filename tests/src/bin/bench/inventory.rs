//! Times loading large inventories, compared with ansible-inventory.

use super::Failure;
use super::report::{Goal, Row, median};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;
use tests::inventories;
use tests::program::built;

/// The required speedup over ansible-inventory.
const MIN_SPEEDUP: Goal = Goal::AtLeast(20.0);
/// How much the time may grow with twice as many hosts.
const GROWTH: Goal = Goal::AtMost(2.6);

pub(super) fn measure(hosts: usize, peer: &Path, rounds: usize) -> Result<Vec<Row>, Failure> {
    let mut rows = Vec::new();
    let mut half = None;
    for hosts in [hosts / 2, hosts] {
        let folder = tempfile::tempdir()?;
        inventories::write(folder.path(), hosts)?;
        let path = folder.path().join("hosts.yaml").display().to_string();
        let own = seconds(&built("engine"), &["inventory", "-i", &path], rounds.max(3))?;
        let theirs = seconds(peer, &["--list", "-i", &path], rounds)?;
        let row = Row::new(format!("{hosts} hosts")).metric("engine", own, "s", None).metric(
            "ansible-inventory",
            theirs,
            "s",
            None,
        );
        let row = row.metric("speedup", theirs / own, "x", half.map(|_| MIN_SPEEDUP));
        rows.push(match half.replace(own) {
            Some(half) => row.metric("vs half the hosts", own / half, "x", Some(GROWTH)),
            None => row,
        });
    }
    Ok(rows)
}

/// Returns a program's median run time in seconds, discarding its output.
pub(super) fn seconds(program: &Path, args: &[&str], rounds: usize) -> Result<f64, Failure> {
    let mut times = Vec::new();
    for _ in 0..rounds {
        let started = Instant::now();
        let status = Command::new(program)
            .args(args)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .status()?;
        if !status.success() {
            return Err(format!("{} failed: {status}", program.display()).into());
        }
        times.push(started.elapsed().as_secs_f64());
    }
    Ok(median(times))
}
