//! Uses many aliases of a few real hosts to measure the connection cost of a large fleet, which
//! simulated hosts do not show, and how much of that cost a worker takes over.

use crate::Failure;
use crate::report::{Goal, Row, median};
use std::fmt::Write;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;
use tests::Hosts;
use tests::bus::Bus;
use tests::program::binary_path;

/// The goal for a plan's duration, relative to running `ssh host true` for each alias.
const MAX_TIME_RATIO: Goal = Goal::AtMost(1.5);
/// The controller's memory budget in MiB: a base amount and an amount per alias.
const MEMORY_BUDGET_MIB: (f64, f64) = (20.0, 0.5);
/// The fraction of its CPU time that the controller may still use when it has a worker.
const MAX_CONTROLLER_SHARE: Goal = Goal::AtMost(0.3);
/// The number of concurrent connections.
const FORKS: usize = 20;

/// Plans a few tasks for `alias_count` aliases of `count` hosts.
pub(crate) fn measure(
    count: usize,
    alias_count: usize,
    rounds: usize,
) -> Result<Vec<Row>, Failure> {
    let hosts = Hosts::start(count)?;
    let home = hosts.directory().join("home");
    std::fs::create_dir_all(&home)?;
    let (inventory, playbook) = (home.join("names.yaml"), home.join("site.yaml"));
    std::fs::write(&inventory, alias_inventory(&hosts, alias_count))?;
    let tasks = "    - file: {path: /srv, state: directory}\n    - copy: {content: \"1\\n\", dest: /srv/one}\n    - ping:\n";
    std::fs::write(&playbook, format!("- hosts: all\n  gather_facts: false\n  tasks:\n{tasks}"))?;
    // Install the agent and the file first, so that only the cost of subsequent plans is measured.
    run(
        Command::new(binary_path("engine"))
            .args(["apply", "--yes", "-i"])
            .arg(hosts.directory().join("inventory.yaml"))
            .arg(&playbook),
        &home,
    )?;
    let config = hosts.ssh_config();
    let ssh_script = format!(
        "seq {alias_count} | xargs -P {FORKS} -I N sh -c 'ssh -F {} -o ControlPath=none node-$((N % {count})) true'",
        config.display()
    );
    let [mut ssh, mut engine, mut memory] = [const { Vec::new() }; 3];
    for _ in 0..rounds {
        ssh.push(run(Command::new("sh").args(["-c", &ssh_script]), &home)?.0);
        // Remove the control sockets to force new connections.
        let _ = std::fs::remove_dir_all(home.join(".cache/engine/ssh"));
        let mut plan = Command::new("/usr/bin/time");
        plan.args(["-f", "%M KiB at most"]).arg(binary_path("engine")).args([
            "plan",
            "--forks",
            &FORKS.to_string(),
            "-i",
        ]);
        let (seconds, output) = run(plan.arg(&inventory).arg(&playbook), &home)?;
        let used = output
            .lines()
            .find_map(|line| line.strip_suffix(" KiB at most"))
            .and_then(|kib| kib.trim().parse::<f64>().ok());
        engine.push(seconds);
        memory.push(used.ok_or("`time` did not report memory usage")? / 1024.0);
    }
    let [ssh, engine, memory] = [ssh, engine, memory].map(median);
    let (over_ssh, with_worker) = controller_cpu_seconds(&hosts, &home, &inventory, &playbook)?;
    let ms_per_alias = |seconds: f64| seconds * 1000.0 / alias_count as f64;
    Ok(vec![
        Row::new(format!("controller CPU per alias, {alias_count} aliases"))
            .metric("over ssh", ms_per_alias(over_ssh), "ms", None)
            .metric("with a worker", ms_per_alias(with_worker), "ms", None)
            .metric("worker / ssh", with_worker / over_ssh, "x", Some(MAX_CONTROLLER_SHARE)),
        Row::new(format!("{alias_count} times `ssh host true`")).metric("time", ssh, "s", None),
        Row::new(format!("plan for {alias_count} aliases"))
            .metric("time", engine, "s", None)
            .metric("vs ssh", engine / ssh, "x", Some(MAX_TIME_RATIO))
            .metric(
                "memory",
                memory,
                "MiB",
                Some(Goal::AtMost(MEMORY_BUDGET_MIB.0 + MEMORY_BUDGET_MIB.1 * alias_count as f64)),
            ),
    ])
}

/// Returns the controller's CPU seconds for a plan over ssh, and for a plan through a worker on a
/// bus.
fn controller_cpu_seconds(
    hosts: &Hosts,
    home: &Path,
    inventory: &Path,
    playbook: &Path,
) -> Result<(f64, f64), Failure> {
    let bus = Bus::cluster("127.0.0.1", 1);
    bus.exchange_keys(&["desk"], &["worker"]);
    let _worker = bus.start_worker("worker", &["worker"]);
    let url = bus.url();
    let mut samples = Vec::new();
    for (home, transport_args) in [(home.to_owned(), &[][..]), (bus.path("desk"), &["--bus", &url])]
    {
        let _ = std::fs::remove_dir_all(home.join(".cache/engine/ssh"));
        let before = hosts.controller_cpu_time();
        let mut plan = hosts.metered_command(&binary_path("engine").display().to_string());
        run(
            plan.args(["plan", "--forks", &FORKS.to_string()])
                .args(transport_args)
                .arg("-i")
                .arg(inventory)
                .arg(playbook),
            &home,
        )?;
        samples.push((hosts.controller_cpu_time() - before).as_secs_f64());
    }
    Ok((samples[0], samples[1]))
}

/// Builds an inventory of `alias_count` aliases, assigned to the hosts round-robin.
fn alias_inventory(hosts: &Hosts, alias_count: usize) -> String {
    let real_inventory = hosts.inventory("root");
    let mut text =
        real_inventory.split_inclusive("  hosts:\n").next().unwrap_or_default().to_owned();
    for name in 0..alias_count {
        let _ = writeln!(
            text,
            "    name-{name}: {{ansible_host: {}}}",
            hosts.address(name % hosts.count())
        );
    }
    text
}

/// Runs a command and returns its duration in seconds and its output.
fn run(command: &mut Command, home: &Path) -> Result<(f64, String), Failure> {
    let start = Instant::now();
    let output =
        command.env("HOME", home).env_remove("XDG_RUNTIME_DIR").stdin(Stdio::null()).output()?;
    let printed = String::from_utf8_lossy(&output.stdout).into_owned()
        + &String::from_utf8_lossy(&output.stderr);
    match output.status.success() {
        true => Ok((start.elapsed().as_secs_f64(), printed)),
        false => Err(format!("{command:?} failed:\n{printed}").into()),
    }
}
