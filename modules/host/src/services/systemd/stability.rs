//! Finds out whether a service stays up. `systemctl start` succeeds as soon as a simple service is
//! forked, and a service that systemd keeps restarting counts as running.

use super::{KIND, Unit, Units};
use protocol::change::{Action, Change};
use protocol::outcome::{Failure, ModuleError};
use std::time::{Duration, Instant};

/// How long a service must run after it was started.
const MIN_UPTIME: Duration = Duration::from_secs(3);
/// How long a service must run after systemd has restarted it.
const MIN_UPTIME_AFTER_EXIT: Duration = Duration::from_secs(10);
/// The longest wait for either.
const MAX_WAIT: Duration = Duration::from_secs(15);
/// A service that runs for longer between its exits gets a warning, after this many restarts and
/// until it has been up for `RECOVERED_UPTIME`.
const SUSPICIOUS_RESTARTS: u64 = 3;
const RECOVERED_UPTIME: Duration = Duration::from_secs(600);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The result of watching a service.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Stability {
    /// It stays up, or has finished successfully.
    Stable,
    /// It exits successfully and is started again, as a periodic job may.
    Repeating,
    /// It has failed, or keeps failing.
    Crashing,
}

impl Unit {
    /// Returns how often systemd has restarted the service since it was last started explicitly.
    fn restart_count(&self) -> u64 {
        // Only services have this property.
        self.property("NRestarts").parse().unwrap_or(0)
    }

    /// Returns true if a service that is meant to keep running has ended without an error.
    fn has_exited_unexpectedly(&self) -> bool {
        // systemd forgets the exit time when it unloads an inactive service.
        self.property("Id").ends_with(".service")
            && self.property("SubState") == "dead"
            && self.property("Type") != "oneshot"
    }

    pub(crate) fn is_awaiting_restart(&self) -> bool {
        self.property("SubState") == "auto-restart"
    }

    /// Returns true if the service has exited since it was started, and systemd restarts it.
    pub fn is_auto_restarted(&self) -> bool {
        self.is_running() && (self.restart_count() > 0 || self.is_awaiting_restart())
    }

    /// Returns a time since boot. It is zero if the event has not happened.
    fn timestamp(&self, property: &str) -> Duration {
        Duration::from_micros(self.property(property).parse().unwrap_or(0))
    }

    /// Returns true if the service has a history of restarts that is not over at `now`, a time since
    /// boot.
    fn restarts_often(&self, now: Duration) -> bool {
        let uptime = now.saturating_sub(self.timestamp("ExecMainStartTimestampMonotonic"));
        self.restart_count() >= SUSPICIOUS_RESTARTS && uptime < RECOVERED_UPTIME
    }

    /// Judges the service at `now`, a time since boot. `None` if it is too early to tell.
    fn stability(&self, now: Duration) -> Option<Stability> {
        let started = self.timestamp("ExecMainStartTimestampMonotonic");
        let has_restarted = self.restart_count() > 0;
        if self.has_failed() {
            return Some(Stability::Crashing);
        }
        if self.is_awaiting_restart() {
            if self.property("Result") == "success" {
                return Some(Stability::Repeating);
            }
            let uptime = self.timestamp("ExecMainExitTimestampMonotonic").saturating_sub(started);
            // A single crash is not a loop.
            return (has_restarted && uptime < MIN_UPTIME_AFTER_EXIT)
                .then_some(Stability::Crashing);
        }
        if matches!(self.property("ActiveState"), "activating" | "deactivating") {
            return None;
        }
        let required = if has_restarted { MIN_UPTIME_AFTER_EXIT } else { MIN_UPTIME };
        (self.property("SubState") != "running" || now.saturating_sub(started) >= required)
            .then_some(Stability::Stable)
    }
}

impl Units<'_> {
    /// Returns true if systemd keeps restarting a service that fails. This waits only if the service
    /// has exited in the last few seconds.
    ///
    /// # Errors
    /// The unit's state cannot be read.
    pub(crate) fn is_crash_looping(
        &mut self,
        name: &str,
        unit: &Unit,
    ) -> Result<bool, ModuleError> {
        if self.is_predicted(name) || !unit.is_auto_restarted() {
            return Ok(false);
        }
        if self.watch(name, &mut unit.clone())? == Stability::Crashing {
            return Ok(true);
        }
        if unit.restarts_often(time_since_boot()) {
            self.host.warn(format!(
                "systemd has restarted {name} {} times, and did so again in the last few minutes: see `journalctl -u {name}` on the host",
                unit.restart_count()
            ));
        }
        Ok(false)
    }

    /// Like `is_crash_looping`, but also warns, and reports it as drift.
    ///
    /// # Errors
    /// The unit's state cannot be read.
    pub fn report_crash_loop(&mut self, name: &str, unit: &Unit) -> Result<bool, ModuleError> {
        if !self.is_crash_looping(name, unit)? {
            return Ok(false);
        }
        self.host.warn(format!("{name} is crash-looping: see `journalctl -u {name}` on the host"));
        // A drift check ignores mere events, such as a restart.
        if self.host.is_drift_check() {
            let change = Change::new(Action::Update, KIND, name);
            self.host.record_change(change.field("state", "crash-looping", "started"));
        }
        Ok(true)
    }

    /// Restarts a service that has failed, or that systemd has been restarting. The latter
    /// alternates between `active` and `activating`, so the change names a fixed state, on which a
    /// plan and its apply agree.
    ///
    /// # Errors
    /// The service does not start.
    pub fn restart_afresh(&mut self, name: &str, unit: &mut Unit) -> Result<(), ModuleError> {
        let change = Change::new(Action::Update, KIND, name);
        let (before, after) =
            if unit.has_failed() { ("failed", "started") } else { ("active", "restarted") };
        self.host.record_change(change.field("state", before, after));
        // The earlier failures would count towards the unit's start limit.
        self.run_systemctl_checked(&["reset-failed", name], &format!("cannot reset {name}"))?;
        if let Some(output) = self.run_systemctl(&["restart", name])?.filter(|o| !o.success()) {
            return Err(self.action_error("restart", name, &output));
        }
        self.update_after_action(name, unit, &[("ActiveState", "active"), ("SubState", "running")])
    }

    /// In an apply, waits until a service that was just started has stayed up, and updates `unit`.
    ///
    /// # Errors
    /// The service fails.
    pub fn require_stable(&mut self, name: &str, unit: &mut Unit) -> Result<(), ModuleError> {
        if !self.host.is_live() {
            return Ok(());
        }
        match self.watch(name, unit)? {
            Stability::Stable if unit.has_exited_unexpectedly() => {
                let message =
                    format!("{name} ended right after it started\n{}", self.recent_log(name));
                let hint = "for a job that is meant to end, set `Type: oneshot`; if the program forks, set `Type: forking`";
                Err(Failure::new(message.trim_end()).hint(hint).into())
            }
            Stability::Stable => Ok(()),
            Stability::Repeating => {
                self.host.warn(format!(
                    "{name} exited with success right after it started, and systemd restarts it"
                ));
                Ok(())
            }
            Stability::Crashing => {
                // While a service runs again, systemd no longer reports how it last ended.
                let result = Some(unit.property("Result")).filter(|result| *result != "success");
                let result = result.map(|result| format!(" ({result})")).unwrap_or_default();
                let log = self.recent_log(name);
                let message = format!("{name} was started, but does not stay up{result}\n{log}");
                Err(Failure::new(message.trim_end())
                    .hint(format!("see `journalctl -u {name}` on the host"))
                    .into())
            }
        }
    }

    /// Polls a service until it can be judged, and updates `unit`.
    fn watch(&mut self, name: &str, unit: &mut Unit) -> Result<Stability, ModuleError> {
        let (began, restarts_before) = (Instant::now(), unit.restart_count());
        let stability = loop {
            if let Some(stability) = unit.stability(time_since_boot()) {
                break stability;
            }
            // With a short `RestartSec`, the exits fall between two polls.
            if unit.restart_count() >= restarts_before + 2 {
                break Stability::Crashing;
            }
            if began.elapsed() >= MAX_WAIT {
                let is_down = unit.is_awaiting_restart();
                break if is_down { Stability::Crashing } else { Stability::Stable };
            }
            self.host.sleep(POLL_INTERVAL)?;
            *unit = self.systemctl_show(name)?;
        };
        tracing::debug!(unit = name, ?stability, "watched a service");
        Ok(stability)
    }
}

fn time_since_boot() -> Duration {
    let now = rustix::time::clock_gettime(rustix::time::ClockId::Monotonic);
    Duration::from_secs_f64(now.tv_sec as f64 + now.tv_nsec as f64 / 1e9)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_is_judged_by_its_exits_and_uptime() {
        use Stability::{Crashing, Repeating, Stable};
        // The last process started at second 100.
        for (active, sub, result, restarts, now, expected) in [
            ("active", "running", "success", 0, 101, None),
            ("active", "running", "success", 0, 104, Some(Stable)),
            ("active", "running", "success", 7, 104, None),
            ("active", "running", "success", 7, 111, Some(Stable)),
            ("active", "exited", "success", 0, 100, Some(Stable)),
            ("inactive", "dead", "success", 0, 100, Some(Stable)),
            ("failed", "failed", "exit-code", 0, 100, Some(Crashing)),
            ("activating", "auto-restart", "signal", 0, 101, None),
            ("activating", "auto-restart", "exit-code", 1, 101, Some(Crashing)),
            ("activating", "auto-restart", "signal", 1, 900, None),
            ("activating", "auto-restart", "success", 5, 101, Some(Repeating)),
        ] {
            let unit = Unit::parse(&format!(
                "ActiveState={active}\nSubState={sub}\nResult={result}\nNRestarts={restarts}\n\
                 ExecMainStartTimestampMonotonic=100000000\nExecMainExitTimestampMonotonic={now}000000"
            ));
            assert_eq!(unit.stability(Duration::from_secs(now)), expected, "{unit:?}");
        }
    }

    #[test]
    fn old_or_few_restarts_are_not_suspicious() {
        let restarts_often = |count: u64, now: u64| {
            Unit::parse(&format!("NRestarts={count}\nExecMainStartTimestampMonotonic=100000000"))
                .restarts_often(Duration::from_secs(now))
        };
        assert!(restarts_often(3, 130) && !restarts_often(1, 130) && !restarts_often(3, 900));
    }
}
