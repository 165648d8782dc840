//! Collects the packages of queued tasks, so that a plan can resolve them in one package manager
//! query.

use host::Host;
use host::packages::PackageManager;
use protocol::value::{Map, Value};
use protocol::wire::{Operation, Request, ToAgent};
use std::collections::VecDeque;
use std::sync::mpsc::Receiver;
use std::time::{Duration, Instant};

/// Task arguments that do not affect how packages are installed.
const IRRELEVANT_ARGUMENTS: [&str; 6] = [
    "cache_valid_time",
    "lock_timeout",
    "update-cache",
    "update_cache",
    "update_cache_retries",
    "update_cache_retry_max_delay",
];
/// How long to wait for the next request before assuming that no more will arrive. Any package
/// manager call takes far longer.
const IDLE_TIMEOUT: Duration = Duration::from_millis(50);
/// The maximum total time to wait for further requests.
const MAX_WAIT: Duration = Duration::from_millis(500);

/// Returns the package manager that a module uses.
fn manager_for_module(module: &str) -> Option<PackageManager> {
    match module {
        "apt" => Some(PackageManager::Apt),
        "dnf" | "dnf5" | "yum" => Some(PackageManager::Dnf),
        "zypper" => Some(PackageManager::Zypper),
        "apk" => Some(PackageManager::Apk),
        "pacman" => Some(PackageManager::Pacman),
        "package" => PackageManager::detect(),
        _ => None,
    }
}

/// Returns the other arguments and the package names of a task that installs system packages;
/// `None` for any other task.
fn install_args(request: &Request) -> Option<(Map, Vec<String>)> {
    manager_for_module(&request.module).and_then(|_| split_install_args(request))
}

/// Splits a task's arguments into those that affect how it installs, and the package names. `None`
/// unless its state is `present` and it runs its module without a limit to targeted resources.
fn split_install_args(request: &Request) -> Option<(Map, Vec<String>)> {
    let is_ordinary_task =
        matches!(request.operation, Operation::RunModule) && request.targets.is_none();
    let (mut options, mut names) = (request.args.clone(), Vec::new());
    for key in ["name", "package", "pkg"] {
        match options.shift_remove(&Value::str(key)).as_ref().map(Value::reveal) {
            Some(Value::Str(text)) => names.extend(text.split(',').map(str::to_string)),
            Some(Value::List(all)) => names.extend(all.iter().map(ToString::to_string)),
            _ => {}
        }
    }
    let names: Vec<String> =
        names.iter().map(|name| name.trim().to_string()).filter(|name| !name.is_empty()).collect();
    let state = options.shift_remove(&Value::str("state")).map(|state| state.to_string());
    let is_install = state.is_none_or(|state| matches!(&*state, "present" | "installed"));
    options.retain(|name, value| {
        !IRRELEVANT_ARGUMENTS.contains(&name.as_str().unwrap_or_default()) && *value != Value::Null
    });
    (is_ordinary_task && is_install).then_some((options, names))
}

/// If a planned task installs new packages, waits for the requests in flight, so that all their
/// packages are resolved at once. Returns true if it waited.
pub fn wait_for_queued_installs(
    request: &Request,
    host: &mut Host,
    queue: &mut VecDeque<ToAgent>,
    jobs: &Receiver<ToAgent>,
) -> bool {
    let should_wait = benefits_from_waiting(request, host);
    if should_wait {
        receive_requests(queue, jobs, |job| matches!(job, ToAgent::Run(_)));
    }
    should_wait
}

/// Returns true if a queued task plans to install new packages, without a rollback timer.
pub(crate) fn benefits_from_waiting(request: &Request, host: &mut Host) -> bool {
    if request.is_live()
        || request.queue_position.is_none()
        || request.lockout.rollback_timer.is_some()
    {
        return false;
    }
    let Some((_, names)) =
        install_args(request).filter(|(_, names)| !host.packages().are_resolved_in_batch(names))
    else {
        return false;
    };
    // For the other managers, a plan only queries the installed packages, which is fast.
    let manager = manager_for_module(&request.module)
        .filter(|manager| matches!(manager, PackageManager::Apt | PackageManager::Dnf));
    manager.is_some_and(|manager| host.packages().may_need_install(manager, &names))
}

/// Adds the messages that arrive to `queue`, until there is a pause or one is not a request.
pub(crate) fn receive_requests<M>(
    queue: &mut VecDeque<M>,
    jobs: &Receiver<M>,
    is_request: fn(&M) -> bool,
) {
    let deadline = Instant::now() + MAX_WAIT;
    while Instant::now() < deadline && queue.back().is_none_or(is_request) {
        let Ok(job) = jobs.recv_timeout(IDLE_TIMEOUT) else { break };
        queue.push_back(job);
    }
}

/// Returns the packages that queued tasks install with the same options as this one.
pub fn queued_packages(request: &Request, queue: &VecDeque<ToAgent>) -> Vec<String> {
    let Some((options, _)) = install_args(request) else { return Vec::new() };
    let queued_installs = queue
        .iter()
        .filter_map(|job| if let ToAgent::Run(next) = job { install_args(next) } else { None });
    queued_installs.filter(|(other, _)| *other == options).flat_map(|(_, names)| names).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::wire::{Mode, Permission};
    use serde_json::json;

    fn task(module: &str, args: &serde_json::Value) -> Request {
        let args = Value::from_json(args).as_map().cloned().unwrap_or_default();
        Request::for_module(0, module, args, Mode::PLAN, Permission::ReadOnly)
    }

    #[test]
    fn only_packages_with_the_same_options_are_resolved_together() {
        let first = task("apt", &json!({"name": "a", "update_cache": true}));
        let later = |args| {
            queued_packages(&first, &VecDeque::from([ToAgent::Run(Box::new(task("apt", &args)))]))
        };
        assert_eq!(later(json!({"name": "b, c", "state": "present"})), ["b", "c"]);
        for args in [
            json!({"name": "b", "state": "latest"}),
            json!({"name": "b", "install_recommends": false}),
        ] {
            assert_eq!(later(args.clone()), Vec::<String>::new(), "{args}");
        }
    }
}
