//! Root's commands that alternate with another user's tasks, as in database roles. Each such command ends
//! the other user's agent, so the next task has to start one.

use super::latency::delayed_inventory;
use crate::report::{Goal, Row, log_duration, median};
use std::fs;
use std::time::{Duration, Instant};
use tests::{Failure, Hosts, Program};

const PAIRS: usize = 20;
const ROUND_TRIP: Duration = Duration::from_millis(50);
/// Guards against a regression. Every pair needs a new login, and sudo alone takes as long as root's whole pair.
const MAX_RATIO_TO_ROOT: Goal = Goal::AtMost(6.5);
const MAX_ROUND_TRIPS_PER_PAIR: Goal = Goal::AtMost(6.0);
const PAIR: &str = "
    - {command: /bin/true, changed_when: false}
    - {file: {path: '/tmp/data-{{ user }}', state: directory}, become: true, become_user: '{{ user }}'}";

/// Applies the tasks to a converged host with each user, with and without a delay.
pub(crate) fn measure(rounds: usize) -> Result<Vec<Row>, Failure> {
    let hosts = Hosts::start(1)?;
    let home = hosts.directory().join("home");
    let delayed = delayed_inventory(&hosts, ROUND_TRIP, None, &home)?;
    fs::write(
        home.join("site.yaml"),
        format!("- hosts: all\n  gather_facts: false\n  tasks:{}\n", PAIR.repeat(PAIRS)),
    )?;
    let inventories = [hosts.directory().join("inventory.yaml"), delayed];
    let mut samples: [[Vec<f64>; 2]; 2] = Default::default();
    // The first round converges the host and opens the connections.
    for round in 0..=rounds {
        for (user, samples) in ["root", "ubuntu"].into_iter().zip(&mut samples) {
            for (inventory, samples) in inventories.iter().zip(samples) {
                let arguments = [
                    "apply",
                    "--yes",
                    "-i",
                    &inventory.to_string_lossy(),
                    "-e",
                    &format!("user={user}"),
                ];
                let started = Instant::now();
                Program::engine(arguments, &home, &home).run().expect_exit(0);
                log_duration(user, "engine", started.elapsed().as_secs_f64());
                samples.extend((round > 0).then(|| started.elapsed().as_secs_f64()));
            }
        }
    }
    let [root, other] = samples.map(|both| both.map(median));
    let row = |name: &str, [direct, delayed]: [f64; 2], goal: Option<Goal>| {
        let trips = (delayed - direct) / ROUND_TRIP.as_secs_f64() / PAIRS as f64;
        Row::new(name)
            .metric("time", direct, "s", None)
            .metric("at 50 ms", delayed, "s", None)
            .metric("round trips per pair", trips, "", goal)
    };
    Ok(vec![
        row("all as root", root, None),
        row("alternating", other, Some(MAX_ROUND_TRIPS_PER_PAIR)).metric(
            "vs root",
            other[0] / root[0],
            "x",
            Some(MAX_RATIO_TO_ROOT),
        ),
    ])
}
