//! The readiness check of a unit's task.

use super::Args;
use host::Host;
use host::services::systemd::{Probe, Readiness, Scope};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::ModuleError;

/// Returns the check that the arguments describe, if any.
pub(super) fn declared_check(args: &Args) -> Result<Option<Readiness>, ModuleError> {
    let probe = match (args.ready_port, &args.ready_url, &args.ready_pattern) {
        (None, None, None) => return Ok(None),
        (Some(port), None, None) => Probe::Port(args.ready_host.clone(), port),
        (None, Some(url), pattern) => Probe::of_url(url, pattern.as_deref())?,
        (Some(_), Some(_), _) => {
            return Err(ModuleError::failed("`ready_port` and `ready_url` exclude each other"));
        }
        (_, None, Some(_)) => return Err(ModuleError::failed("`ready_pattern` needs `ready_url`")),
    };
    Ok(Some(Readiness { probe, timeout_seconds: args.ready_timeout }))
}

/// An apply waits for the service. Otherwise a service that the task leaves alone is checked once.
pub(super) fn require(
    check: &Readiness,
    host: &mut Host,
    scope: Scope,
    name: &str,
) -> Result<(), ModuleError> {
    if host.is_live() {
        return check.wait(host, scope, name);
    }
    if host.has_changes() {
        return Ok(());
    }
    match check.check() {
        Ok(()) => {}
        Err(_) if host.is_drift_check() => {
            let change = Change::new(Action::Update, Kind::Unit, name);
            host.record_change(change.field("state", "not ready", "ready"));
        }
        Err(reason) => {
            host.warn(format!("{name} is not ready, so an apply waits for it: {reason}"))
        }
    }
    Ok(())
}
