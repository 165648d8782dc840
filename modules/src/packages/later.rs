//! Packages that waiting tasks ask for, so that a package manager can be asked for all of them at once.

use host::Host;
use host::ledger::TaskSecrets;
use host::packages::{Manager, Waiting};
use host::state::journal::Steps;
use protocol::messages::{Request, ToAgent};
use protocol::review::{REVIEW_ARGUMENT, Review};
use protocol::value::{Map, Value};
use std::collections::VecDeque;
use std::sync::mpsc::Receiver;
use std::time::{Duration, Instant};

/// What a task says beside the packages that changes nothing in how they are installed.
const HARMLESS: [&str; 6] =
    ["cache_valid_time", "lock_timeout", "update-cache", "update_cache", "update_cache_retries", "update_cache_retry_max_delay"];
/// Those of them by which package lists are fetched first.
const FETCHES: [&str; 3] = ["cache_valid_time", "update-cache", "update_cache"];
/// How long nothing has to arrive until no more is expected: a package manager takes many times as long for anything.
const QUIET: Duration = Duration::from_millis(50);
/// How long further tasks are waited for at most.
const PATIENCE: Duration = Duration::from_millis(500);

/// The package manager that a module asks.
fn manager(module: &str) -> Option<Manager> {
    match module {
        "apt" => Some(Manager::Apt),
        "dnf" | "dnf5" | "yum" => Some(Manager::Dnf),
        "zypper" => Some(Manager::Zypper),
        "apk" => Some(Manager::Apk),
        "pacman" => Some(Manager::Pacman),
        "package" => Manager::detect(),
        _ => None,
    }
}

/// Returns the other arguments and the package names of a task that installs system packages; `None` for any other task.
fn asked(request: &Request) -> Option<(Map, Vec<String>)> {
    manager(&request.module).and_then(|_| split_install_args(request))
}

/// Returns the other arguments and the package names of a `pip` or `npm` install that can be batched; `None` for any other task.
fn libraries(request: &Request) -> Option<(Map, Vec<String>)> {
    let stands_alone = ["requirements", "editable", "version", "ci"].iter().any(|name| request.args.contains_key(&Value::str(name)));
    if matches!(&*request.module, "pip" | "npm") && !stands_alone { split_install_args(request) } else { None }
}

/// Splits a task's arguments into those that affect how it installs, and the package names. `None` unless its state is `present` and it has
/// neither `undo` nor `only`.
fn split_install_args(request: &Request) -> Option<(Map, Vec<String>)> {
    let is_plain = request.undo.is_none() && request.only.is_none();
    let (mut how, mut names) = (request.args.clone(), Vec::new());
    for key in ["name", "package", "pkg"] {
        match how.shift_remove(&Value::str(key)).as_ref().map(Value::reveal) {
            Some(Value::Str(text)) => names.extend(text.split(',').map(str::to_string)),
            Some(Value::List(all)) => names.extend(all.iter().map(ToString::to_string)),
            _ => {}
        }
    }
    let names: Vec<String> = names.iter().map(|name| name.trim().to_string()).filter(|name| !name.is_empty()).collect();
    how.shift_remove(REVIEW_ARGUMENT);
    how.shift_remove(TaskSecrets::ARGUMENT);
    let state = how.shift_remove(&Value::str("state")).map(|state| state.to_string());
    let installs = state.is_none_or(|state| matches!(&*state, "present" | "installed"));
    how.retain(|name, value| !HARMLESS.contains(&name.as_str().unwrap_or_default()) && *value != Value::Null);
    (is_plain && installs).then_some((how, names))
}

/// Where a task wants new packages, waits for further ones that are on their way: all are looked up, and may be installed, at once.
/// Returns true if it has waited.
pub(crate) fn await_others(request: &Request, host: &mut Host, waiting: &mut VecDeque<ToAgent>, jobs: &Receiver<ToAgent>) -> bool {
    if request.turn.is_none() || request.guard.is_some() || Review::is_probe(request) {
        return false;
    }
    // Only libraries right behind each other come together.
    let is_library = request.live && libraries(request).is_some();
    let mut is_worth = || {
        let Some((_, names)) = asked(request) else { return is_library };
        if !request.live && host.packages().are_resolved_ahead(&names) {
            return false;
        }
        // A plan asks the others only what is installed, which takes no time.
        let manager = manager(&request.module).filter(|manager| request.live || matches!(manager, Manager::Apt | Manager::Dnf));
        manager.is_some_and(|manager| host.packages().may_be_new(manager, &names))
    };
    let may_follow = |job: &ToAgent| matches!(job, ToAgent::Run(next) if !is_library || next.module == request.module);
    if !is_worth() {
        return false;
    }
    let end = Instant::now() + PATIENCE;
    while Instant::now() < end && waiting.back().is_none_or(may_follow) {
        let Ok(job) = jobs.recv_timeout(QUIET) else { break };
        waiting.push_back(job);
    }
    true
}

/// The packages that waiting tasks want installed in the same way as this one.
pub(crate) fn wanted_later(request: &Request, waiting: &VecDeque<ToAgent>) -> Vec<String> {
    let Some((how, _)) = asked(request) else { return Vec::new() };
    let later = waiting.iter().filter_map(|job| if let ToAgent::Run(next) = job { asked(next) } else { None });
    later.filter(|(other, _)| *other == how).flat_map(|(_, names)| names).collect()
}

/// Adds the reviewed packages of the next `count` waiting tasks to those of a request, since they may share its transaction.
pub(crate) fn add_reviewed_packages(request: &mut Request, waiting: &VecDeque<ToAgent>, count: usize) {
    let Some(reviewed) = &mut request.packages else { return };
    let mut previous = None;
    for job in waiting.iter().take(count) {
        // The items of a loop all carry the packages of their task.
        if let ToAgent::Run(next) = job
            && let Some(more) = next.packages.as_ref().filter(|more| previous.replace(*more) != Some(more))
        {
            reviewed.come.extend(more.come.iter().cloned());
            reviewed.open |= more.open;
        }
    }
}

/// The tasks right behind this one that want packages in the same way, so that they may come in one transaction; `None` where this one wants
/// something else, or has to be alone with what it does.
pub(crate) fn right_behind(request: &Request, waiting: &VecDeque<ToAgent>, steps: &mut Steps) -> Option<Vec<Waiting>> {
    let may_share = |request: &Request| {
        let resumes = request.step.as_ref().is_some_and(|step| step.resumes);
        // Only apt can be stopped when it has told what comes, should a saved plan lack any of it.
        let may_be_held = request.packages.is_none() || manager(&request.module) == Some(Manager::Apt);
        let is_in_turn = request.turn.is_some() && !Review::is_probe(request);
        request.live && is_in_turn && !request.aside && request.guard.is_none() && may_be_held && request.timeout == 0 && !resumes
    };
    let fetches = |request: &Request| {
        let given = FETCHES
            .map(|name| request.args.get(&Value::str(name)).filter(|value| !matches!(value, Value::Null | Value::Bool(false))).cloned());
        Some(given).filter(|given| given.iter().any(Option::is_some))
    };
    let wanted = |request: &Request| asked(request).or_else(|| libraries(request));
    let (how, _) = wanted(request).filter(|_| may_share(request))?;
    let mut behind = Vec::new();
    for job in waiting {
        let ToAgent::Run(next) = job else { break };
        // Newer lists may have other versions.
        let has_same_lists = fetches(next).is_none_or(|given| fetches(request) == Some(given));
        let manager = (manager(&next.module), manager(&request.module));
        let is_alike = manager.0 == manager.1
            && (manager.0.is_some() || next.module == request.module)
            && may_share(next)
            && has_same_lists
            && next.packages.is_some() == request.packages.is_some()
            && next.environment == request.environment
            && next.folder == request.folder;
        let Some((_, names)) = wanted(next).filter(|(other, _)| is_alike && *other == how) else { break };
        let beginning = next.step.as_ref().and_then(|step| steps.beginning(step));
        behind.push(Waiting { names, owes: next.owes.clone(), beginning });
    }
    Some(behind)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn task(module: &str, args: serde_json::Value) -> Request {
        Request {
            module: module.into(),
            args: Value::from_json(&args).as_map().cloned().unwrap_or_default(),
            live: true,
            ..Request::default()
        }
    }

    #[test]
    fn only_tasks_that_want_packages_alike_share_a_transaction() {
        let first = task("apt", json!({"name": "a", "update_cache": true}));
        let behind = |next: Request| {
            let waiting = VecDeque::from([ToAgent::Run(Box::new(next)), ToAgent::Run(Box::new(task("apt", json!({"name": "z"}))))]);
            right_behind(&first, &waiting, &mut Steps::default()).map(|all| all.into_iter().flat_map(|task| task.names).collect::<Vec<_>>())
        };
        let names = |names: &[&str]| Some(names.iter().map(ToString::to_string).collect::<Vec<_>>());
        assert_eq!(behind(task("apt", json!({"name": "b, c", "state": "present"}))), names(&["b", "c", "z"]));
        assert_eq!(behind(task("apt", json!({"name": "b", "update_cache": true}))), names(&["b", "z"]));
        for other in [
            task("apt", json!({"name": "b", "state": "latest"})),
            task("apt", json!({"name": "b", "state": "absent"})),
            task("apt", json!({"name": "b", "update_cache": true, "cache_valid_time": 60})),
            task("apt", json!({"name": "b", "install_recommends": false})),
            task("apt_repository", json!({"repo": "deb https://example.org stable main"})),
            Request { timeout: 5, ..task("apt", json!({"name": "b"})) },
            Request { environment: vec![("A".into(), "b".into())], ..task("apt", json!({"name": "b"})) },
        ] {
            assert_eq!(behind(other.clone()), names(&[]), "{other:?}");
        }
        let removes = task("apt", json!({"name": "a", "state": "absent"}));
        assert_eq!(right_behind(&removes, &VecDeque::new(), &mut Steps::default()).map(|all| all.len()), None);
    }
}
