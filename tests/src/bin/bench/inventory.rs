//! Times loading large inventories, compared with ansible-inventory.

use super::Failure;
use super::report::{Goal, Row, median};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;
use tests::inventories;
use tests::program::binary_path;

/// The required speedup over ansible-inventory.
const MIN_SPEEDUP: Goal = Goal::AtLeast(20.0);
/// How much the time may grow with twice as many hosts.
const MAX_GROWTH: Goal = Goal::AtMost(2.6);

pub(super) fn measure(hosts: usize, peer: &Path, rounds: usize) -> Result<Vec<Row>, Failure> {
    let mut rows = Vec::new();
    let mut half_size_seconds = None;
    for hosts in [hosts / 2, hosts] {
        let directory = tempfile::tempdir()?;
        inventories::write(directory.path(), hosts)?;
        let path = directory.path().join("hosts.yaml").display().to_string();
        let engine_seconds =
            median_seconds(&binary_path("engine"), &["inventory", "-i", &path], rounds.max(3))?;
        let ansible_seconds = median_seconds(peer, &["--list", "-i", &path], rounds)?;
        let row = Row::new(format!("{hosts} hosts"))
            .metric("engine", engine_seconds, "s", None)
            .metric("ansible-inventory", ansible_seconds, "s", None);
        let row = row.metric(
            "speedup",
            ansible_seconds / engine_seconds,
            "x",
            half_size_seconds.map(|_| MIN_SPEEDUP),
        );
        rows.push(match half_size_seconds.replace(engine_seconds) {
            Some(half) => {
                row.metric("vs half the hosts", engine_seconds / half, "x", Some(MAX_GROWTH))
            }
            None => row,
        });
    }
    Ok(rows)
}

/// Returns a program's median run time in seconds, discarding its output.
pub(super) fn median_seconds(program: &Path, args: &[&str], rounds: usize) -> Result<f64, Failure> {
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
