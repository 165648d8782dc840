//! Outbound-only hosts: a copy over a slow uplink beside SSH, and the first contact with many hosts.

use super::shared_link::{Uplink, delayed_port_for};
use crate::report::{Goal, Row, log_duration, median};
use std::fs;
use std::io::Read;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use tests::bus::Bus;
use tests::program::binary_path;
use tests::{Failure, Hosts, Program, poll_until};

const COPY_HOSTS: usize = 10;
const COPY_BYTES: usize = 3_000_000;
const UPLINK_BITS_PER_SECOND: f64 = 5e6;
/// The goal for the bytes and for the time.
const MAX_RATIO_TO_SSH: Goal = Goal::AtMost(1.2);
const ROUND_TRIP: Duration = Duration::from_millis(50);
const MAX_CONTACT_SECONDS: Goal = Goal::AtMost(5.0);

/// The copy takes most of a minute, and only the link limits it, so it runs once.
pub(crate) fn measure(simulated_hosts: usize, rounds: usize) -> Result<Vec<Row>, Failure> {
    let mut rows = measure_copy()?;
    rows.push(measure_first_contact(simulated_hosts, rounds)?);
    Ok(rows)
}

/// Runs `engine` as the controller of a bus, and returns its duration in seconds.
fn time_controller(bus: &Bus, arguments: &[&str]) -> Result<f64, Failure> {
    let (desk, started) = (bus.path("desk"), Instant::now());
    let run = Program::engine(arguments.iter().copied(), &desk, &desk).run();
    if run.code != 0 {
        return Err(format!("engine exited with {}:\n{}{}", run.code, run.out, run.err).into());
    }
    Ok(started.elapsed().as_secs_f64())
}

fn write_play(bus: &Bus, task: &str) -> std::io::Result<()> {
    fs::write(
        bus.path("desk/site.yaml"),
        format!("- {{hosts: all, gather_facts: false, tasks: [{task}]}}"),
    )
}

fn server_address(bus: &Bus) -> String {
    bus.url().replace("nats://", "")
}

fn measure_copy() -> Result<Vec<Row>, Failure> {
    let hosts = Hosts::start(COPY_HOSTS)?;
    let (bus, link) = (Bus::cluster(&hosts.gateway(), 1), Uplink::new(UPLINK_BITS_PER_SECOND));
    bus.public_key_line("desk");
    let direct = hosts.inventory("root");
    let mut over_ssh = direct.clone();
    for address in (0..COPY_HOSTS).map(|index| hosts.address(index)) {
        let port = link.port_for(format!("{address}:22"))?;
        let relayed = format!(
            "ansible_host: 127.0.0.1\n      ansible_port: {port}\n      ansible_ssh_extra_args: -o HostKeyAlias={address}\n"
        );
        over_ssh = over_ssh.replace(&format!("ansible_host: {address}\n"), &relayed);
    }
    fs::write(bus.path("desk/direct.yaml"), direct)?;
    fs::write(bus.path("desk/relayed.yaml"), over_ssh)?;
    write_play(&bus, "copy: {src: release.bin, dest: /srv/release.bin}")?;
    time_controller(&bus, &["enroll", "--yes", "-i", "direct.yaml", "all", "--to", &bus.url()])?;
    let copy = |options: &[&str]| {
        let mut content = vec![0; COPY_BYTES];
        fs::File::open("/dev/urandom")?.read_exact(&mut content)?;
        fs::write(bus.path("desk/release.bin"), content)?;
        link.take_sent_bytes();
        let seconds = time_controller(&bus, &[&["apply", "--yes"], options].concat())?;
        Ok::<_, Failure>((seconds, link.take_sent_bytes() as f64 / 1e6))
    };
    let over_bus =
        |url: &str| copy(&["-i", "direct.yaml", "-e", "ansible_connection=bus", "--bus", url]);
    // This installs the agents.
    over_bus(&bus.url())?;
    let (ssh_seconds, ssh_megabytes) = copy(&["-i", "relayed.yaml"])?;
    let (seconds, megabytes) =
        over_bus(&format!("nats://127.0.0.1:{}", link.port_for(server_address(&bus))?))?;
    let row = |name: &str, seconds, megabytes| {
        Row::new(format!("copy over {name}"))
            .metric("time", seconds, "s", None)
            .metric("sent", megabytes, "MB", None)
    };
    Ok(vec![
        row("ssh", ssh_seconds, ssh_megabytes),
        row("the bus", seconds, megabytes)
            .metric("time vs ssh", seconds / ssh_seconds, "x", Some(MAX_RATIO_TO_SSH))
            .metric("sent vs ssh", megabytes / ssh_megabytes, "x", Some(MAX_RATIO_TO_SSH)),
    ])
}

/// A real `engine agent --bus`, for which this program is `/bin/sh`.
struct SimulatedHost(Child);

impl SimulatedHost {
    fn start(bus: &Bus, name: &str) -> Result<SimulatedHost, Failure> {
        let mut command = Command::new("unshare");
        command.args(["--mount", "bash", "-c", r#"mount --bind "$0" /bin/sh && exec "$@""#]);
        command.arg(std::env::current_exe()?).arg(binary_path("engine"));
        command.args(["agent", "--bus", &bus.url(), "--name", name, "--bus-folder"]);
        command.arg(bus.path(name).join(".config/engine/bus")).stdin(Stdio::null());
        Ok(SimulatedHost(
            command.stderr(fs::File::create(bus.path(&format!("{name}.log")))?).spawn()?,
        ))
    }
}

impl Drop for SimulatedHost {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}

/// Plans one task. Every run opens its own tunnels.
fn measure_first_contact(count: usize, rounds: usize) -> Result<Row, Failure> {
    let bus = Bus::new();
    let names: Vec<String> = (1..=count).map(|number| format!("edge-{number}")).collect();
    bus.trust(&names.iter().map(String::as_str).collect::<Vec<_>>());
    let _hosts =
        names.iter().map(|name| SimulatedHost::start(&bus, name)).collect::<Result<Vec<_>, _>>()?;
    for name in &names {
        poll_until(|| bus.output(name).contains("waits for controllers").then_some(()))
            .ok_or_else(|| format!("{name} did not start: {}", bus.output(name)))?;
    }
    fs::write(bus.path("desk/hosts.ini"), format!("edge-[1:{count}] ansible_connection=bus\n"))?;
    write_play(&bus, "file: {path: /srv/app, state: directory}")?;
    let url = format!("nats://127.0.0.1:{}", delayed_port_for(server_address(&bus), ROUND_TRIP)?);
    let (name, mut samples) = (format!("first contact with {count} hosts"), Vec::new());
    for _ in 0..rounds {
        let seconds = time_controller(&bus, &["plan", "-i", "hosts.ini", "--bus", &url])?;
        log_duration(&name, "engine", seconds);
        samples.push(seconds);
    }
    Ok(Row::new(name).metric("time", median(samples), "s", Some(MAX_CONTACT_SECONDS)))
}
