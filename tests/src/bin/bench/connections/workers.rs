//! Hosts behind workers: apply times compared with ssh, and the controller's per-host cost for a
//! very large fleet.

use crate::fleet::fake_ssh;
use crate::report::{Goal, Row, log_duration, median};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Instant;
use tests::bus::{Bus, RunningProcess};
use tests::program::{binary_path, repository_root};
use tests::{Failure, Hosts, inventories, poll_until};

/// The goal for an apply's duration, relative to an apply over open ssh connections.
const MAX_RATIO_TO_SSH: Goal = Goal::AtMost(1.5);
/// How much the controller's CPU time per host may grow with ten times as many hosts.
const MAX_GROWTH: Goal = Goal::AtMost(1.4);
/// The playbook for simulated fleets.
const PLAYBOOK: &str = "\
- hosts: all
  gather_facts: false
  tasks:
    - file: {path: \"/srv/{{ region }}\", state: directory, mode: '0755'}
    - copy: {content: \"port {{ limits.files }} of {{ region }}\\n\", dest: \"/srv/{{ region }}/port\"}
    - lineinfile: {path: \"/srv/{{ region }}/fleet\", line: \"fleet={{ fleet }}\", create: true}
    - stat: {path: \"/srv/{{ region }}\"}
      register: seen
    - assert: {that: seen.stat.exists}
";

/// Applies the standard tasks to four hosts over ssh and over the bus, then plans a few tasks for
/// up to `hosts` simulated hosts.
pub(crate) fn measure(hosts: usize, workers: usize, rounds: usize) -> Result<Vec<Row>, Failure> {
    let mut rows = vec![measure_applies(rounds)?];
    rows.extend(measure_fleets(hosts, workers)?);
    Ok(rows)
}

/// A separate process that simulates hosts.
struct SimulatedHosts(Child);

impl SimulatedHosts {
    /// Starts the hosts behind the worker with this home directory.
    fn new(home: &Path) -> Result<SimulatedHosts, Failure> {
        let socket = home.join(fake_ssh::MASTER_SOCKET);
        let child = Command::new(std::env::current_exe()?)
            .args(["fleet", "--logins"])
            .arg(&socket)
            .stdin(Stdio::null())
            .spawn();
        let simulated = SimulatedHosts(child?);
        poll_until(|| socket.exists().then_some(())).ok_or("the simulated hosts did not start")?;
        Ok(simulated)
    }
}

impl Drop for SimulatedHosts {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}

fn worker_name(worker: usize) -> String {
    format!("worker-{worker}")
}

/// Starts `workers` workers on the bus and authorises the controller, which is named `desk`, to use
/// them.
fn start_workers(bus: &Bus, workers: usize) -> Vec<RunningProcess> {
    let names: Vec<String> = (0..workers).map(worker_name).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    bus.exchange_keys(&["desk"], &names);
    names.iter().map(|name| bus.start_worker(name, &["worker"])).collect()
}

/// Applies the standard tasks alternately over ssh and over the bus, with a different port each
/// time. All connections stay open.
fn measure_applies(rounds: usize) -> Result<Row, Failure> {
    let hosts = Hosts::start(4)?;
    let bus = Bus::cluster("127.0.0.1", 1);
    let _worker = start_workers(&bus, 1);
    let (inventory, url) = (hosts.directory().join("inventory.yaml"), bus.url());
    let mut samples = [const { Vec::new() }; 2];
    // The first round opens the connections.
    for round in 0..=rounds {
        for (transport, (name, args)) in
            [("ssh", &[][..]), ("the bus", &["--bus", &url])].into_iter().enumerate()
        {
            let port = format!("port={}", 8000 + 2 * round + transport);
            let mut command = Command::new(binary_path("engine"));
            command
                .args(["apply", "--yes", "-i"])
                .arg(&inventory)
                .args(["site.yaml", "-e", &port])
                .args(args);
            let started = Instant::now();
            run(command.current_dir(repository_root().join("tests/benchmark")), &bus)?;
            if round > 0 {
                samples[transport].push(started.elapsed().as_secs_f64());
                log_duration("an apply on four hosts", name, started.elapsed().as_secs_f64());
            }
        }
    }
    let [ssh, over_bus] = samples.map(median);
    let row = Row::new("twenty tasks on four hosts").metric("over ssh", ssh, "s", None).metric(
        "over the bus",
        over_bus,
        "s",
        None,
    );
    Ok(row.metric("vs ssh", over_bus / ssh, "x", Some(MAX_RATIO_TO_SSH)))
}

/// Plans for a tenth of the simulated hosts, and for all of them.
fn measure_fleets(hosts: usize, workers: usize) -> Result<Vec<Row>, Failure> {
    let bus = Bus::cluster("127.0.0.1", 1);
    let ssh = fake_ssh::write_script(&bus.path(""))?;
    drop(start_workers(&bus, workers));
    let _simulated = (0..workers)
        .map(|number| SimulatedHosts::new(&bus.path(&worker_name(number))))
        .collect::<Result<Vec<_>, _>>()?;
    let controller_home = bus.path("desk");
    let (mut rows, mut baseline) = (Vec::new(), None);
    // The first run fills the caches. The second gives the fixed cost, which is subtracted from
    // the others.
    let mut fixed_cost = 0.0;
    for count in [1, 1, (hosts / 10).max(10), hosts] {
        // Start new workers, so that no connections are open.
        let _workers = start_workers(&bus, workers);
        inventories::write(&controller_home, count)?;
        std::fs::write(controller_home.join("site.yaml"), PLAYBOOK)?;
        let started = Instant::now();
        let (cpu_seconds, memory) = plan(&controller_home, &ssh, &bus)?;
        if count == 1 {
            fixed_cost = cpu_seconds;
            continue;
        }
        let (seconds, cpu_ms_per_host) =
            (started.elapsed().as_secs_f64(), (cpu_seconds - fixed_cost) * 1000.0 / count as f64);
        log_duration(&format!("a plan for {count} hosts"), "engine", seconds);
        let growth = cpu_ms_per_host / *baseline.get_or_insert(cpu_ms_per_host);
        rows.push(
            Row::new(format!("{count} hosts behind {workers} workers"))
                .metric("time", seconds, "s", None)
                .metric("CPU per host", cpu_ms_per_host, "ms", None)
                .metric("vs smallest", growth, "x", (count == hosts).then_some(MAX_GROWTH))
                .metric("memory", memory / 1024.0, "MiB", None),
        );
    }
    Ok(rows)
}

/// Runs a plan and returns the controller's CPU seconds and its peak memory in KiB.
fn plan(controller_home: &Path, ssh: &Path, bus: &Bus) -> Result<(f64, f64), Failure> {
    let output = controller_home.join("time");
    let mut command = Command::new("/usr/bin/time");
    command.args(["-f", "%U %S %M", "-o"]).arg(&output).arg(binary_path("engine"));
    command.args(["plan", "--bus", &bus.url(), "-i", "hosts.yaml", "site.yaml", "-e"]);
    run(
        command
            .arg(format!("ansible_ssh_executable={}", ssh.display()))
            .current_dir(controller_home),
        bus,
    )?;
    let output = std::fs::read_to_string(output)?;
    let numbers: Vec<f64> = output
        .lines()
        .last()
        .unwrap_or_default()
        .split(' ')
        .filter_map(|word| word.parse().ok())
        .collect();
    match numbers[..] {
        [user, system, memory] => Ok((user + system, memory)),
        _ => Err(format!("unexpected output from `time`: {output}").into()),
    }
}

/// Runs a command in the controller's environment.
fn run(command: &mut Command, bus: &Bus) -> Result<(), Failure> {
    let output = command
        .env("HOME", bus.path("desk"))
        .env_remove("XDG_RUNTIME_DIR")
        .env_remove("XDG_CONFIG_HOME")
        .stdin(Stdio::null())
        .output()?;
    match output.status.success() {
        true => Ok(()),
        false => Err(format!(
            "{command:?} failed:\n{}{}",
            String::from_utf8_lossy(&output.stdout),
            String::from_utf8_lossy(&output.stderr)
        )
        .into()),
    }
}
