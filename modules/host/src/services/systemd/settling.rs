//! Gives a service that has just started the time that it has under Ansible, whose tasks are about a second
//! apart. A simple service counts as started before it has opened its sockets or can handle a reload.

use super::Unit;
use crate::Host;
use std::time::{Duration, Instant};

const SETTLING_TIME: Duration = Duration::from_millis(1500);
const POLL_INTERVAL: Duration = Duration::from_millis(15);
/// A service has finished starting if it is idle in this many samples in a row.
const IDLE_SAMPLES: usize = 3;

/// The main processes of the services that were started, and when the last one was.
struct StartingServices(Vec<String>, Instant);

/// Waits until a unit has been active for the whole settling time, as Apache needs before a reload.
pub(super) fn wait_until_settled(unit: &Unit) {
    let Ok(micros) = unit.property("ActiveEnterTimestampMonotonic").parse() else { return };
    let now = rustix::time::clock_gettime(rustix::time::ClockId::Monotonic);
    let age =
        Duration::try_from(now).unwrap_or_default().saturating_sub(Duration::from_micros(micros));
    std::thread::sleep(SETTLING_TIME.saturating_sub(age));
}

impl Host {
    pub(super) fn note_starting_service(&mut self, unit: &Unit) {
        let mut processes =
            self.memory.agent.take::<StartingServices>().map(|it| it.0).unwrap_or_default();
        processes.extend(
            Some(unit.property("MainPID")).filter(|id| !matches!(*id, "" | "0")).map(str::to_owned),
        );
        self.memory.agent.set(StartingServices(processes, Instant::now()));
    }

    /// Before a task that may use them, waits while the services that were just started are busy.
    pub fn wait_for_starting_services(&mut self) {
        let Some(StartingServices(processes, since)) = self.memory.agent.take() else { return };
        let mut idle_samples = 0;
        while !processes.is_empty() && since.elapsed() < SETTLING_TIME {
            idle_samples =
                if processes.iter().any(|id| is_busy(id)) { 0 } else { idle_samples + 1 };
            if idle_samples == IDLE_SAMPLES {
                break;
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}

/// Returns true if a process or one of its descendants is computing or waiting for the disk.
fn is_busy(process: &str) -> bool {
    // A process that has ended is not busy.
    let mut threads =
        std::fs::read_dir(format!("/proc/{process}/task")).into_iter().flatten().flatten();
    threads.any(|thread| {
        let read =
            |name: &str| std::fs::read_to_string(thread.path().join(name)).unwrap_or_default();
        read("stat").rsplit_once(") ").is_some_and(|(_, rest)| rest.starts_with(['R', 'D']))
            || read("children").split_whitespace().any(is_busy)
    })
}
