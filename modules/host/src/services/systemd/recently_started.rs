//! Remembers the services that an apply has just started, so that a wait for one of them can end when
//! it dies.

use super::Scope;
use crate::Host;
use protocol::change::Change;
use protocol::kind::Kind;
use serde::{Deserialize, Serialize};
use std::net::IpAddr;
use ureq::http::Uri;

/// The units that were started since the last change that may have started something else.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct RecentlyStarted(Vec<StartedUnit>);

#[derive(Clone, PartialEq, Serialize, Deserialize)]
struct StartedUnit {
    name: String,
    is_user_unit: bool,
}

/// The recently started services that have failed, or that systemd keeps restarting.
pub struct DeadServices {
    /// Their names and last log lines.
    pub report: String,
    /// True if all have failed for good, so that waiting is of no use.
    pub is_final: bool,
}

impl Host {
    pub(super) fn remember_started_unit(&mut self, scope: Scope, name: &str) {
        let started = &mut self.memory.agent.get_or_default::<RecentlyStarted>().0;
        let unit = StartedUnit { name: name.to_owned(), is_user_unit: scope == Scope::User };
        started.retain(|other| *other != unit);
        started.push(unit);
    }

    /// Forgets the started services if a change may start another process that a task waits for.
    pub(crate) fn forget_started_units_after(&mut self, change: &Change) {
        let kind = change.kind.get();
        if kind.is_event()
            || kind.is_workload()
            || kind.is_service() && kind != Kind::Unit
            || kind == Kind::Package
        {
            self.memory.agent.take::<RecentlyStarted>();
        }
    }

    /// Like `dead_services_at`, for the host of a URL.
    pub fn dead_services_at_url(&mut self, url: &str) -> Option<DeadServices> {
        self.dead_services_at(url.parse::<Uri>().ok()?.host()?.trim_matches(['[', ']']))
    }

    /// Returns the recently started services that are down, if `address` is a loopback address.
    pub fn dead_services_at(&mut self, address: &str) -> Option<DeadServices> {
        let is_loopback = address == "localhost"
            || address.parse().is_ok_and(|ip: IpAddr| ip.is_loopback() || ip.is_unspecified());
        if !is_loopback {
            return None;
        }
        let started = self.memory.agent.get::<RecentlyStarted>()?.0.clone();
        let mut dead = DeadServices { report: String::new(), is_final: true };
        for StartedUnit { name, is_user_unit } in started {
            let mut units = self.units(if is_user_unit { Scope::User } else { Scope::System });
            let unit = units.systemctl_show(&name).ok()?;
            dead.is_final &= unit.has_failed();
            if unit.has_failed() || unit.is_auto_restarted() {
                let state = if unit.has_failed() { "has failed" } else { "keeps exiting" };
                let log = units.recent_log(&name);
                dead.report += &format!("\n{name} {state}:\n{}", log.trim_end());
            }
        }
        (!dead.report.is_empty()).then_some(dead)
    }
}
