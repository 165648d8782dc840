//! Compares this build with an earlier one. The difference is smaller than the machine's variation
//! from minute to minute, so each result is the median ratio over pairs of runs, and the builds
//! alternate in going first.

use crate::connections::scale;
use crate::fleet;
use crate::report::{Row, log_duration, median};
use crate::standard::{self, Contender};
use ::tests::program::binary_path;
use ::tests::{Failure, Hosts, inventories};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

const BUILD_NAMES: [&str; 2] = ["earlier", "now"];
/// The number of hosts for the standard tasks, and for the large plan.
const HOSTS: usize = 4;
const FLEET_HOSTS: usize = 1500;
/// Agents exit after `engine` does. The pause keeps that cost out of the next run.
const PAUSE: Duration = Duration::from_millis(100);

/// Times the standard tasks and a plan for a fleet. Short runs vary the most, so they get the most
/// pairs.
pub(super) fn measure(earlier: &Path, rounds: usize) -> Result<Vec<Row>, Failure> {
    let earlier =
        earlier.canonicalize().map_err(|error| format!("{}: {error}", earlier.display()))?;
    let programs = [earlier, binary_path("engine")];
    let mut rows = measure_applies(&programs, rounds)?;
    rows.push(measure_plans(&programs, rounds)?);
    Ok(rows)
}

fn measure_applies(programs: &[PathBuf; 2], rounds: usize) -> Result<Vec<Row>, Failure> {
    let hosts = Hosts::start_with(HOSTS, &standard::PYTHON_PACKAGES)?;
    // Separate home directories give each build its own connections.
    let homes = BUILD_NAMES.map(|name| hosts.directory().join(name));
    homes.iter().try_for_each(std::fs::create_dir_all)?;
    let variants = programs.each_ref().map(|program| standard::engine_contenders(&hosts, program));
    let (connected, reconnecting) = (
        variants.each_ref().map(|[connected, _]| connected),
        variants.each_ref().map(|[_, reconnecting]| reconnecting),
    );
    let apply = |contenders: [&Contender; 2], build: usize, is_rerun: bool| {
        std::thread::sleep(PAUSE);
        standard::time_run(contenders[build], &hosts, &homes[build], is_rerun)
            .map(|cost| [cost.seconds, cost.cpu_seconds])
    };
    let first = run_pairs("first apply", rounds * 2, |which| {
        hosts.reset()?;
        apply(connected, which, false)
    })?;
    // Install both builds' agents on the hosts.
    (0..2).try_for_each(|which| apply(connected, which, true).map(drop))?;
    let rerun = run_pairs("rerun", rounds * 30, |which| apply(connected, which, true))?;
    let connecting =
        run_pairs("rerun, reconnecting", rounds * 10, |which| apply(reconnecting, which, true))?;
    Ok([first, rerun, connecting].map(|pairs| pairs.row("CPU")).into())
}

fn measure_plans(programs: &[PathBuf; 2], rounds: usize) -> Result<Row, Failure> {
    let directory = tempfile::tempdir()?;
    let projects = BUILD_NAMES.map(|name| directory.path().join(name));
    for (program, project) in programs.iter().zip(&projects) {
        std::fs::create_dir(project)?;
        scale::write_default_playbook(project)?;
        inventories::write(project, FLEET_HOSTS)?;
        fleet::listen_as(&project.join("fleet"), version_of(program)?)?;
    }
    let plan =
        |which: usize| scale::time_plan(&programs[which], &projects[which]).map(<[f64; 2]>::from);
    Ok(run_pairs(&format!("plan for {FLEET_HOSTS} hosts"), rounds * 2, plan)?.row("memory"))
}

fn version_of(program: &Path) -> Result<String, Failure> {
    let output = Command::new(program).arg("--version").output()?;
    let text = String::from_utf8_lossy(&output.stdout);
    let version = text.split_whitespace().nth(1).map(str::to_owned);
    Ok(version.ok_or_else(|| format!("{} prints no version", program.display()))?)
}

/// Measurements of the earlier and the current build for each pair of runs: seconds and a second
/// metric.
struct Pairs {
    scenario: String,
    samples: Vec<[[f64; 2]; 2]>,
}

/// Runs `count` pairs. `run` receives 0 for the earlier build and 1 for the current one.
fn run_pairs(
    scenario: &str,
    count: usize,
    run: impl Fn(usize) -> Result<[f64; 2], Failure>,
) -> Result<Pairs, Failure> {
    let mut samples = vec![[[0.0; 2]; 2]; count];
    for (number, pair) in samples.iter_mut().enumerate() {
        for which in [number % 2, 1 - number % 2] {
            pair[which] = run(which)?;
            log_duration(scenario, BUILD_NAMES[which], pair[which][0]);
        }
    }
    Ok(Pairs { scenario: scenario.to_owned(), samples })
}

impl Pairs {
    /// Builds the table row. `second_metric` names the metric that was measured besides time.
    fn row(self, second_metric: &str) -> Row {
        let seconds =
            |which: usize| median(self.samples.iter().map(|pair| pair[which][0]).collect());
        let ratio = |metric: usize| {
            median(
                self.samples.iter().map(|[earlier, now]| now[metric] / earlier[metric]).collect(),
            )
        };
        let row = Row::new(&self.scenario).metric(BUILD_NAMES[0], seconds(0), "s", None).metric(
            BUILD_NAMES[1],
            seconds(1),
            "s",
            None,
        );
        row.metric("time vs earlier", ratio(0), "x", None).metric(
            format!("{second_metric} vs earlier"),
            ratio(1),
            "x",
            None,
        )
    }
}
