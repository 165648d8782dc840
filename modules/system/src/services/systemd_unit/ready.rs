//! The readiness check of a unit's task.

use super::Args;
use host::Host;
use host::services::systemd::{Health, Probe, Readiness};
use protocol::outcome::ModuleError;

/// Returns the check that the arguments describe, if any.
pub(super) fn declared_check(args: &Args) -> Result<Option<Readiness>, ModuleError> {
    let pattern = args.ready_pattern.as_deref();
    let probe = match (args.ready_port, &args.ready_url, &args.ready_command) {
        (_, None, None) if pattern.is_some() => {
            return Err(ModuleError::failed(
                "`ready_pattern` needs `ready_url` or `ready_command`",
            ));
        }
        (None, None, None) => return Ok(None),
        (Some(port), None, None) => Probe::Port(args.ready_host.clone(), port),
        (None, Some(url), None) => Probe::of_url(url, pattern)?,
        (None, None, Some(command)) => Probe::of_command(command, pattern)?,
        _ => {
            return Err(ModuleError::failed(
                "`ready_port`, `ready_url` and `ready_command` exclude each other",
            ));
        }
    };
    Ok(Some(Readiness { probe, timeout_seconds: args.ready_timeout }))
}

/// Reports a running service that fails its check. Returns true if the task must restart it.
pub(super) fn report(health: &Health, name: &str, host: &mut Host) -> bool {
    match health {
        Health::Ready | Health::Unchecked => {}
        _ if host.is_drift_check() => host.record_change(Readiness::drift(name)),
        Health::Hung(reason) => {
            host.warn(format!("{name} was ready and no longer is, so it is restarted: {reason}"));
            return true;
        }
        Health::NotReady(_) if host.is_live() => {}
        Health::NotReady(reason) => {
            host.warn(format!("{name} is not ready, so an apply waits for it: {reason}"))
        }
    }
    false
}
