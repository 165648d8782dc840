//! Counts a playbook's round trips by dividing the time that a delayed link adds by its latency.

use super::chunk_log::{ChunkLog, Direction};
use crate::Failure;
use crate::peers::mitogen_env;
use crate::report::{Goal, Row, log_duration, median};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc::channel;
use std::thread;
use std::time::{Duration, Instant};
use tests::Hosts;
use tests::program::{binary_path, repository_root};

/// The runs, in order, and the round trips that each may take per host: the first apply, a rerun
/// with new connections, a rerun with open connections, and a rerun by Mitogen, which always
/// connects.
///
/// On any connection, ssh needs three round trips for the first response: it opens a channel, the
/// command starts, and only then does sshd accept input, so sending input early gains nothing. Each
/// step that needs results from its own or another host adds one, and so does recording the outcome
/// of the run on all hosts.
const RUNS: [(&str, Option<f64>); 4] = [
    ("first apply", Some(46.0)),
    ("rerun, reconnecting", Some(18.0)),
    (CONNECTED_RUN, Some(12.0)),
    ("rerun, mitogen", None),
];
const CONNECTED_RUN: &str = "rerun, connected";

/// The goal for Mitogen's round trips, relative to engine's with open connections.
const MITOGEN_ROUND_TRIP_RATIO: Goal = Goal::AtLeast(3.0);

/// Applies the standard tasks over a link with this delay and over one without.
pub(crate) fn measure(
    host_count: usize,
    delay: Duration,
    rounds: usize,
    bin_dir: &Path,
) -> Result<Vec<Row>, Failure> {
    let hosts = Hosts::start_with(host_count, &["python3", "python3-apt"])?;
    let mitogen_vars = mitogen_env(bin_dir)?;
    let mut times: [[Vec<f64>; RUNS.len()]; 2] = Default::default();
    for _ in 0..rounds {
        for (delay, times) in [Duration::ZERO, delay].into_iter().zip(&mut times) {
            hosts.reset()?;
            let home = hosts.directory().join(format!("home-{}", delay.as_millis()));
            let inventory = delayed_inventory(&hosts, delay, None, &home)?;
            for (number, ((name, max_round_trips), times)) in RUNS.iter().zip(times).enumerate() {
                if number == 1 {
                    // Remove the control sockets to force new connections.
                    let _ = std::fs::remove_dir_all(home.join(".cache/engine/ssh"));
                }
                let mut command = Command::new(if max_round_trips.is_some() {
                    binary_path("engine")
                } else {
                    bin_dir.join("ansible-playbook")
                });
                match max_round_trips {
                    Some(_) => _ = command.args(["apply", "--yes"]),
                    None => {
                        _ = command
                            .env("ANSIBLE_PYTHON_INTERPRETER", "/usr/bin/python3")
                            .envs(mitogen_vars.iter().cloned())
                    }
                }
                command
                    .arg("-i")
                    .arg(&inventory)
                    .arg("site.yaml")
                    .current_dir(repository_root().join("tests/benchmark"));
                command.env("HOME", &home).env_remove("XDG_RUNTIME_DIR").stdin(Stdio::null());
                let started = Instant::now();
                let output = command.output()?;
                let seconds = started.elapsed().as_secs_f64();
                if !output.status.success() {
                    let printed = String::from_utf8_lossy(&output.stdout).into_owned()
                        + &String::from_utf8_lossy(&output.stderr);
                    return Err(format!("{name} failed:\n{printed}").into());
                }
                log_duration(&format!("{} ms", delay.as_millis()), name, seconds);
                times.push(seconds);
            }
        }
    }
    let [undelayed, delayed] = times.map(|runs| runs.map(median));
    let trips = |run: usize| (delayed[run] - undelayed[run]) / delay.as_secs_f64();
    let connected =
        RUNS.iter().position(|(name, _)| *name == CONNECTED_RUN).map_or(f64::NAN, trips);
    let row = |(run, (name, max_round_trips)): (usize, &(&str, Option<f64>))| {
        let row = Row::new(*name).metric("no delay", undelayed[run], "s", None);
        let row = row.metric(format!("{} ms", delay.as_millis()), delayed[run], "s", None);
        let row = row.metric("round trips", trips(run), "", max_round_trips.map(Goal::AtMost));
        if max_round_trips.is_some() {
            row
        } else {
            row.metric("vs engine", trips(run) / connected, "x", Some(MITOGEN_ROUND_TRIP_RATIO))
        }
    };
    Ok(RUNS.iter().enumerate().map(row).collect())
}

/// Creates `home` and writes an inventory there that reaches the hosts over a link with this delay
/// and `rate` in bits per second.
pub(super) fn delayed_inventory(
    hosts: &Hosts,
    delay: Duration,
    rate: Option<f64>,
    home: &Path,
) -> Result<PathBuf, Failure> {
    std::fs::create_dir_all(home)?;
    let rate = rate.map(|rate| format!(" {rate}")).unwrap_or_default();
    let relay = format!(
        "{} relay %h %p {}{rate}",
        std::env::current_exe()?.display(),
        delay.as_micros() / 2
    );
    let known_hosts_option = format!("-o UserKnownHostsFile={}", hosts.known_hosts().display());
    let text = hosts.inventory("root").replace(
        &known_hosts_option,
        &format!("'{known_hosts_option} -o \"ProxyCommand={relay}\"'"),
    );
    let inventory = home.join("inventory.yaml");
    std::fs::write(&inventory, text)?;
    Ok(inventory)
}

/// Returns the text of a `delayed_inventory` whose relays record their chunks in the file `log`.
pub(crate) fn logged_inventory(
    hosts: &Hosts,
    delay: Duration,
    home: &Path,
    log: &Path,
) -> Result<String, Failure> {
    let inventory = std::fs::read_to_string(delayed_inventory(hosts, delay, None, home)?)?;
    Ok(inventory.replace(" relay ", &format!(" relay --log {} ", log.display())))
}

/// Relays an ssh connection, delaying each chunk by `delay` in both directions. `rate` is in bits
/// per second.
pub(crate) fn relay(
    host: &str,
    port: u16,
    delay: Duration,
    rate: Option<f64>,
    log: Option<&Path>,
) -> Result<bool, Failure> {
    let open = |direction| log.map(|path| ChunkLog::open(path, host, direction, delay)).transpose();
    let (up_log, down_log) = (open(Direction::ToHost)?, open(Direction::ToController)?);
    let server = TcpStream::connect((host, port))?;
    server.set_nodelay(true)?;
    let (from, to) = (server.try_clone()?, server.try_clone()?);
    let downstream =
        thread::spawn(move || forward_delayed(from, std::io::stdout(), delay, rate, down_log));
    forward_delayed(std::io::stdin(), to, delay, rate, up_log);
    let _ = server.shutdown(std::net::Shutdown::Write);
    let _ = downstream.join();
    Ok(true)
}

pub(super) fn forward_delayed(
    mut from: impl Read + Send + 'static,
    mut to: impl Write,
    delay: Duration,
    rate: Option<f64>,
    mut log: Option<ChunkLog>,
) {
    let (sender, in_flight) = channel::<(Instant, Vec<u8>)>();
    thread::spawn(move || {
        let (mut buffer, mut link_free_at) = (vec![0; 64 << 10], Instant::now());
        while let Ok(length @ 1..) = from.read(&mut buffer) {
            if log.as_mut().is_some_and(|log| log.record().is_err()) {
                return;
            }
            // The link transmits one chunk at a time.
            link_free_at = link_free_at.max(Instant::now())
                + rate.map_or(Duration::ZERO, |rate| {
                    Duration::from_secs_f64(length as f64 * 8.0 / rate)
                });
            if sender.send((link_free_at + delay, buffer[..length].to_vec())).is_err() {
                return;
            }
        }
    });
    for (due, chunk) in in_flight {
        thread::sleep(due.saturating_duration_since(Instant::now()));
        if to.write_all(&chunk).and_then(|()| to.flush()).is_err() {
            return;
        }
    }
}
