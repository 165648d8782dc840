//! Compares this build with an earlier one. The difference is smaller than the machine's variation
//! from minute to minute, so each result is the median ratio over pairs of runs, and the builds
//! alternate in going first.

use crate::connections::scale;
use crate::fleet;
use crate::report::{Row, log_duration, median};
use crate::usual::{self, Contender};
use ::tests::program::built;
use ::tests::{Failure, Hosts, inventories};
use std::path::{Path, PathBuf};
use std::time::Duration;

const NAMES: [&str; 2] = ["earlier", "now"];
/// The number of hosts for the standard tasks, and for the large plan.
const HOSTS: usize = 4;
const FLEET: usize = 1500;
/// Agents exit after `engine` does. The pause keeps that cost out of the next run.
const PAUSE: Duration = Duration::from_millis(100);

/// Times the standard tasks and a plan for a fleet. Short runs vary the most, so they get the most
/// pairs.
pub(super) fn measure(earlier: &Path, rounds: usize) -> Result<Vec<Row>, Failure> {
    let earlier =
        earlier.canonicalize().map_err(|error| format!("{}: {error}", earlier.display()))?;
    let programs = [earlier, built("engine")];
    let mut rows = measure_applies(&programs, rounds)?;
    rows.push(measure_plans(&programs, rounds)?);
    Ok(rows)
}

fn measure_applies(programs: &[PathBuf; 2], rounds: usize) -> Result<Vec<Row>, Failure> {
    let hosts = Hosts::start_with(HOSTS, &usual::PYTHON)?;
    // Separate home directories give each build its own connections.
    let homes = NAMES.map(|name| hosts.folder().join(name));
    homes.iter().try_for_each(std::fs::create_dir_all)?;
    let variants = programs.each_ref().map(|program| usual::engines(&hosts, program));
    let (kept, reconnecting) = (
        variants.each_ref().map(|[kept, _]| kept),
        variants.each_ref().map(|[_, reconnecting]| reconnecting),
    );
    let apply = |contenders: [&Contender; 2], which: usize, again: bool| {
        std::thread::sleep(PAUSE);
        usual::time(contenders[which], &hosts, &homes[which], again)
            .map(|cost| [cost.seconds, cost.cpu_seconds])
    };
    let first = pairs("first apply", rounds * 2, |which| {
        hosts.reset()?;
        apply(kept, which, false)
    })?;
    // Install both builds' agents on the hosts.
    (0..2).try_for_each(|which| apply(kept, which, true).map(drop))?;
    let again = pairs("rerun", rounds * 30, |which| apply(kept, which, true))?;
    let connecting =
        pairs("rerun, reconnecting", rounds * 10, |which| apply(reconnecting, which, true))?;
    Ok([first, again, connecting].map(|pairs| pairs.row("CPU")).into())
}

fn measure_plans(programs: &[PathBuf; 2], rounds: usize) -> Result<Row, Failure> {
    let folder = tempfile::tempdir()?;
    scale::playbook(folder.path())?;
    inventories::write(folder.path(), FLEET)?;
    fleet::listen(&folder.path().join("fleet"))?;
    let plan = |which: usize| scale::plan(&programs[which], folder.path()).map(<[f64; 2]>::from);
    Ok(pairs(&format!("plan for {FLEET} hosts"), rounds * 2, plan)?.row("memory"))
}

/// Measurements of the earlier and the current build for each pair of runs: seconds and a second
/// metric.
struct Pairs {
    what: String,
    samples: Vec<[[f64; 2]; 2]>,
}

/// Runs `count` pairs. `run` receives 0 for the earlier build and 1 for the current one.
fn pairs(
    what: &str,
    count: usize,
    run: impl Fn(usize) -> Result<[f64; 2], Failure>,
) -> Result<Pairs, Failure> {
    let mut samples = vec![[[0.0; 2]; 2]; count];
    for (number, pair) in samples.iter_mut().enumerate() {
        for which in [number % 2, 1 - number % 2] {
            pair[which] = run(which)?;
            log_duration(what, NAMES[which], pair[which][0]);
        }
    }
    Ok(Pairs { what: what.to_owned(), samples })
}

impl Pairs {
    /// Builds the table row. `second_metric` names the metric that was measured besides time.
    fn row(self, other: &str) -> Row {
        let seconds =
            |which: usize| median(self.samples.iter().map(|pair| pair[which][0]).collect());
        let ratio = |metric: usize| {
            median(
                self.samples.iter().map(|[earlier, now]| now[metric] / earlier[metric]).collect(),
            )
        };
        let row = Row::new(&self.what).metric(NAMES[0], seconds(0), "s", None).metric(
            NAMES[1],
            seconds(1),
            "s",
            None,
        );
        row.metric("time vs earlier", ratio(0), "x", None).metric(
            format!("{other} vs earlier"),
            ratio(1),
            "x",
            None,
        )
    }
}
