//! Measures the instructions and the memory of the controller and the agent. Both run on this
//! machine and communicate over a socket, so that each can have its own meter.

use super::Costs;
use super::workloads::{Step, WORKLOADS, run_to_success};
use crate::connections::scale;
use crate::{Failure, fleet};
use std::os::fd::OwnedFd;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::process::{Child, Command};
use std::time::Duration;
use std::{fs, io, thread};
use tests::program::{binary_path, repository_root};
use tests::{Program, inventories};

const CONTROLLER: &str = "controller";
const AGENT: &str = "agent";
const SOCKET: &str = "socket";
const FLEET_TASKS: usize = 40;
const ACCEPT_INTERVAL: Duration = Duration::from_millis(10);

#[derive(Clone, Copy)]
pub(super) enum Meter {
    Instructions,
    /// The peak resident memory.
    Memory,
}

impl Meter {
    fn unit(self) -> &'static str {
        match self {
            Meter::Instructions => "million instructions",
            Meter::Memory => "MiB",
        }
    }

    /// Callgrind is slow, whereas the memory of a few hosts would be hidden by the program's own.
    fn fleet_size(self) -> usize {
        match self {
            Meter::Instructions => 100,
            Meter::Memory => 1000,
        }
    }

    /// Returns the start of a command line that measures a program and writes the file `report`.
    fn wrapper(self, report: &Path) -> Vec<String> {
        let report = report.display();
        let meter = match self {
            Meter::Instructions => vec![
                repository_root().join("tests/benchmark/callgrind.py").display().to_string(),
                format!("--callgrind-out-file={report}"),
            ],
            Meter::Memory => {
                vec!["/usr/bin/time".into(), "--format=%M".into(), format!("--output={report}")]
            }
        };
        // With one core, the number of threads is the same on every machine.
        let core = rustix::thread::sched_getcpu().to_string();
        ["taskset", "-c", &core].into_iter().map(str::to_owned).chain(meter).collect()
    }

    /// Reads and removes a report. Returns its result in `unit`.
    fn take_result(self, report: &Path) -> Result<f64, Failure> {
        let text = fs::read_to_string(report)?;
        fs::remove_file(report)?;
        Ok(match self {
            Meter::Instructions => {
                let total = text.lines().find_map(|line| line.strip_prefix("totals: "));
                total.ok_or("callgrind reported no total")?.parse::<f64>()? / 1e6
            }
            Meter::Memory => text.trim().parse::<f64>()? / 1024.0,
        })
    }
}

pub(super) fn measure(meter: Meter) -> Result<Costs, Failure> {
    let (mut costs, unit) = (Costs::new(), meter.unit());
    ["engine", "engine-agent"].into_iter().try_for_each(evict_from_page_cache)?;
    for workload in &WORKLOADS {
        let (project, host) = (tempfile::tempdir()?, tempfile::tempdir()?);
        let (project, host) = (project.path(), host.path());
        (workload.write)(project)?;
        fs::create_dir(host.join("srv"))?;
        let inventory = format!("all: {{hosts: {{node: {{target: '{}/srv'}}}}}}", host.display());
        fs::write(project.join("hosts.yaml"), inventory)?;
        for step in workload.steps {
            let results = run_step(meter, step, project, host)?;
            for (process, result) in [CONTROLLER, AGENT].into_iter().zip(results) {
                let name = format!("{}, {}: {process}, {unit}", workload.name, step.name);
                costs.insert(name, result);
            }
        }
    }
    let name = format!("{} hosts, plan: {CONTROLLER}, {unit}", meter.fleet_size());
    costs.insert(name, plan_for_fleet(meter)?);
    Ok(costs.into_iter().map(|(name, cost)| (name, (cost * 10.0).round() / 10.0)).collect())
}

/// The page cache holds a file that was just written in large blocks, and maps each as a whole. That
/// would add a third to the program's resident memory.
fn evict_from_page_cache(program: &str) -> io::Result<()> {
    let file = fs::File::open(binary_path(program))?;
    file.sync_all()?;
    Ok(rustix::fs::fadvise(&file, 0, None, rustix::fs::Advice::DontNeed)?)
}

fn plan_for_fleet(meter: Meter) -> Result<f64, Failure> {
    let project = tempfile::tempdir()?;
    let project = project.path();
    scale::write_playbook(project, FLEET_TASKS)?;
    inventories::write(project, meter.fleet_size())?;
    fleet::listen(&project.join(SOCKET))?;
    run_to_success(&controller(meter, &["plan"], project))?;
    meter.take_result(&project.join(CONTROLLER))
}

fn controller(meter: Meter, arguments: &[&str], project: &Path) -> Program {
    let socket = format!("ansible_host={}", project.join(SOCKET).display());
    let arguments = [arguments, &["-c", "socket", "-i", "hosts.yaml", "-e", &socket]].concat();
    Program::engine(arguments, project, project)
        .with_env("XDG_STATE_HOME", project.join("state"))
        .wrapped_in(meter.wrapper(&project.join(CONTROLLER)))
}

/// Runs the controller in `project`, and agents that keep their records in `host`. Returns the
/// result of the controller, and that of all agents.
fn run_step(meter: Meter, step: &Step, project: &Path, host: &Path) -> Result<[f64; 2], Failure> {
    let socket = project.join(SOCKET);
    let listener = UnixListener::bind(&socket)?;
    listener.set_nonblocking(true)?;
    let mut agents = Vec::new();
    thread::scope(|scope| -> Result<(), Failure> {
        let program = controller(meter, step.arguments, project);
        let run = scope.spawn(move || step.run(&program).map_err(|error| error.to_string()));
        while !run.is_finished() {
            match listener.accept() {
                Ok((stream, _)) => {
                    let report = host.join(format!("{AGENT}-{}", agents.len()));
                    agents.push((start_agent(&meter.wrapper(&report), stream, host)?, report));
                }
                Err(e) if e.kind() == io::ErrorKind::WouldBlock => thread::sleep(ACCEPT_INTERVAL),
                Err(e) => return Err(e.into()),
            }
        }
        Ok(run.join().map_err(|_| "engine could not be started")??)
    })?;
    fs::remove_file(socket)?;
    let mut total: f64 = 0.0;
    for (mut agent, report) in agents {
        agent.wait()?;
        let result = meter.take_result(&report)?;
        total = match meter {
            Meter::Instructions => total + result,
            Meter::Memory => total.max(result),
        };
    }
    Ok([meter.take_result(&project.join(CONTROLLER))?, total])
}

fn start_agent(wrapper: &[String], stream: UnixStream, host: &Path) -> io::Result<Child> {
    let mut command = Command::new(&wrapper[0]);
    command.args(&wrapper[1..]).arg(binary_path("engine-agent")).arg("agent");
    command.current_dir(host).env("HOME", host).env("XDG_STATE_HOME", host.join("state"));
    command.stdin(OwnedFd::from(stream.try_clone()?)).stdout(OwnedFd::from(stream)).spawn()
}
