//! Finds the changes that somebody else makes to a host while an apply is not working on it: at the
//! confirmation prompt, while it waits for a lock, or during other hosts' waves and plays.
//!
//! The allowance lets a task repair its resources, and cannot tell a colleague's hotfix from the damage
//! of an installer. Planning again would not help either, because the other hosts are half updated by
//! then. Each task is therefore asked the same question twice: what would it change if nothing else were
//! planned? The first answer, its *baseline*, is from the plan, or from the moment when the apply left
//! the machine. The second is from just before the apply changes the machine. In between, only others
//! can have changed the answer.
//!
//! While the apply changes nothing, the baselines stay valid. If it returns to a machine, it therefore
//! asks only about the coming play, and about the later plays before the first task that may change
//! anything.

use super::Run;
use super::connection_options::Target;
use super::progress::HostExit;
use super::redaction::Redactor;
use futures::future::join_all;
use language::diagnostic::Result;
use language::locks::lock;
use plan::event::TaskInfo;
use protocol::change::{Action, Change, Field};
use protocol::hash_map::HashMap;
use protocol::kind::Kind;
use protocol::value::Map;
use protocol::wire::{
    Inspection, Mode, ObservedCommand, Operation, Permission, Planning, ProcessSettings,
    RESULT_KIND, Request, Resolution, Response, Secrecy, Status, Subject,
};
use std::collections::HashSet;
use std::sync::{Arc, Mutex};
use transport::ConnectionKind;

/// The baselines of a plan's tasks. The plan and its apply share them.
#[derive(Default)]
pub struct Baselines {
    state: Mutex<State>,
    /// Held while the partly checked machines are checked fully, which every change must wait for.
    completion: tokio::sync::Mutex<()>,
}

impl std::fmt::Debug for Baselines {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // The arguments are not redacted.
        formatter.write_str("Baselines")
    }
}

#[derive(Default)]
struct State {
    machines: HashMap<String, Arc<tokio::sync::Mutex<Vec<WatchedCall>>>>,
    /// The machines that the apply may change, with the `change_count` at their recheck.
    in_use: HashMap<String, usize>,
    /// The number of requests that were allowed to change a machine.
    change_count: usize,
    /// The machines that have been rechecked at least once.
    visited: HashSet<String>,
    /// The machines of the batch on which only the current play has been rechecked.
    partly_checked: HashSet<String>,
    /// The machines with a job that nobody waits for. It may change them at any time.
    with_jobs: HashSet<String>,
    /// The play that the apply is in, and the hosts that have finished it.
    play: usize,
    finished_hosts: HashSet<String>,
    /// The number of batches that have started.
    batch_count: usize,
    /// The hosts whose recheck has found a managed service down.
    unhealthy_hosts: HashSet<String>,
}

/// Which of a machine's upcoming calls a recheck covers.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Extent {
    CurrentPlay,
    LaterPlays,
    AllPlays,
}

/// A module call of the plan, with its baseline.
pub(crate) struct WatchedCall {
    pub(crate) task: Arc<TaskInfo>,
    pub(crate) host: String,
    pub(crate) play: usize,
    pub(crate) target: Target,
    pub(crate) module: String,
    pub(crate) args: Map,
    pub(crate) process: ProcessSettings,
    /// Set if the plan has used the answer of its command.
    pub(crate) observed_command: Option<Box<ObservedCommand>>,
    pub(crate) has_secrets: bool,
    pub(crate) is_hidden: bool,
    pub(crate) redactor: Arc<Redactor>,
    pub(crate) baseline: Vec<Change>,
    /// What its names stood for in the plan. The apply may change that, so only the first recheck has them.
    pub(crate) resolutions: Vec<(Subject, Resolution)>,
}

impl Baselines {
    fn calls_on(&self, machine: &str) -> Option<Arc<tokio::sync::Mutex<Vec<WatchedCall>>>> {
        lock(&self.state).machines.get(machine).cloned()
    }

    /// Returns how much of a machine must be rechecked when a batch starts.
    fn extent_on_entry(&self, machine: &str) -> Extent {
        let is_first_visit = !lock(&self.state).visited.contains(machine);
        if is_first_visit { Extent::AllPlays } else { Extent::CurrentPlay }
    }

    fn mark_in_use(&self, machine: &str) {
        let State { in_use, change_count, visited, .. } = &mut *lock(&self.state);
        in_use.entry(machine.to_owned()).or_insert(*change_count);
        visited.insert(machine.to_owned());
    }

    fn is_in_use(&self, machine: &str) -> bool {
        lock(&self.state).in_use.contains_key(machine)
    }
}

impl Run {
    /// In a plan, keeps a call for the recheck.
    pub(crate) async fn watch_call(&self, call: WatchedCall) {
        let Some(baselines) = &self.options.baselines else { return };
        let machine = self.machine_of(&call.target).to_owned();
        let calls = lock(&baselines.state).machines.entry(machine).or_default().clone();
        calls.lock().await.push(call);
    }

    /// Returns the machine that a task changes. With `connection: local`, a remote host's task changes
    /// the controller, which all such hosts share.
    pub(crate) fn machine_of<'t>(&self, target: &'t Target) -> &'t str {
        let host = &target.connection.host;
        let is_remote = || {
            let own = self.connection_and_user(host);
            own.is_ok_and(|(connection, _)| connection.kind != ConnectionKind::Local)
        };
        if target.connection.kind == ConnectionKind::Local && is_remote() {
            "localhost"
        } else {
            host
        }
    }

    fn baselines_of_apply(&self) -> Option<&Baselines> {
        self.options.baselines.as_deref().filter(|_| self.mode.is_apply())
    }

    /// Call this before a batch starts. Takes new baselines of the machines that the apply leaves, and
    /// rechecks the batch's hosts, so that a stale one is skipped like a host of a stale saved plan.
    pub(crate) async fn recheck_batch(&self, play: usize, hosts: &[String]) {
        let Some(baselines) = self.baselines_of_apply() else { return };
        let left: Vec<String> = {
            let mut state = lock(&baselines.state);
            if std::mem::replace(&mut state.play, play) != play {
                state.finished_hosts.clear();
            }
            state.batch_count += 1;
            let batch: HashSet<&String> = hosts.iter().collect();
            state.partly_checked.clear();
            let State { in_use, with_jobs, change_count, .. } = &mut *state;
            let left = in_use.extract_if(|it, _| !batch.contains(it) && !with_jobs.contains(it));
            // A task may affect other machines than its own, and a job may still be running.
            let may_differ = |count: &usize| count != change_count || !with_jobs.is_empty();
            left.filter(|(_, count)| may_differ(count)).map(|(machine, _)| machine).collect()
        };
        join_all(left.iter().map(|machine| self.renew_baselines(baselines, machine))).await;
        let has_jobs = !lock(&baselines.state).with_jobs.is_empty();
        let rechecks = hosts.iter().map(|host| {
            let extent = if has_jobs { Extent::AllPlays } else { baselines.extent_on_entry(host) };
            self.recheck(baselines, host, extent)
        });
        for result in join_all(rechecks).await {
            // The play may begin by waiting for the host. Its first change repeats the recheck.
            if let Err(error) = result {
                tracing::debug!(error = error.summary, "a host is rechecked later");
            }
        }
    }

    /// Records that these hosts have finished the current play.
    pub(crate) fn finish_recheck_batch(&self, hosts: &[String]) {
        if let Some(baselines) = self.baselines_of_apply() {
            lock(&baselines.state).finished_hosts.extend(hosts.iter().cloned());
        }
    }

    /// Call this before anything that may change a machine, which may be a delegate outside the batch.
    ///
    /// # Errors
    /// The machine cannot be examined, so it must not be changed.
    pub(crate) async fn recheck_before_change(&self, host: &str, target: &Target) -> Result<()> {
        let Some(baselines) = self.baselines_of_apply() else { return Ok(()) };
        Box::pin(self.complete_rechecks(baselines)).await;
        let machine = self.machine_of(target);
        let is_local =
            |connection: &transport::Connection| connection.kind == ConnectionKind::Local;
        // A local host's local delegate is the same machine, which the host's tasks may have changed.
        if machine != host
            && is_local(&target.connection)
            && baselines.is_in_use(host)
            && self.connection_and_user(host).is_ok_and(|(own, _)| is_local(&own))
        {
            baselines.mark_in_use(machine);
        }
        Box::pin(self.recheck(baselines, machine, Extent::AllPlays)).await?;
        lock(&baselines.state).change_count += 1;
        Ok(())
    }

    /// Like `recheck_before_change`, for a request whose changes the plan would refuse. If the operator
    /// approves one, it counts as somebody else's.
    pub(crate) async fn recheck_before_request(&self, host: &str, target: &Target) -> Result<()> {
        let Some(baselines) = self.baselines_of_apply() else { return Ok(()) };
        let machine = self.machine_of(target);
        if baselines.is_in_use(machine) || lock(&baselines.state).partly_checked.contains(machine) {
            return Ok(());
        }
        self.recheck_before_change(host, target).await
    }

    /// Rechecks the later plays of all partly checked machines, since a change may affect any of them.
    async fn complete_rechecks(&self, baselines: &Baselines) {
        let _completion = baselines.completion.lock().await;
        let machines = std::mem::take(&mut lock(&baselines.state).partly_checked);
        let rechecks = machines.iter().map(|it| self.recheck(baselines, it, Extent::LaterPlays));
        // The machine's own first change repeats a recheck that has failed.
        for error in join_all(rechecks).await.into_iter().filter_map(Result::err) {
            tracing::debug!(error = error.summary, "a host is rechecked later");
        }
    }

    /// Records that the apply has started a job on a machine, and does not wait for it.
    pub(crate) fn keep_in_use(&self, target: &Target) {
        if let Some(baselines) = self.baselines_of_apply() {
            let machine = self.machine_of(target).to_owned();
            lock(&baselines.state).with_jobs.insert(machine);
        }
    }

    /// Returns true if a host that no longer matches the plan may be out of service.
    pub(crate) fn is_stale_and_unhealthy(&self, host: &str) -> bool {
        self.options.unhealthy_hosts.contains(host)
            || self
                .baselines_of_apply()
                .is_some_and(|it| lock(&it.state).unhealthy_hosts.contains(host))
    }

    /// Stops the hosts whose resources on a machine have changed since their baselines.
    async fn recheck(&self, baselines: &Baselines, machine: &str, extent: Extent) -> Result<()> {
        let Some(calls) = baselines.calls_on(machine) else { return Ok(()) };
        // Other changes of the machine wait here until the recheck is complete.
        let mut calls = calls.lock().await;
        if baselines.is_in_use(machine) {
            return Ok(());
        }
        self.retain_upcoming(baselines, &mut calls);
        let play = lock(&baselines.state).play;
        // The plan has added the calls in the order of the plays.
        let later = calls.partition_point(|call| call.play == play);
        let calls = match extent {
            Extent::CurrentPlay => &mut calls[..later],
            Extent::LaterPlays => &mut calls[later..],
            Extent::AllPlays => &mut calls[..],
        };
        let answers = self.ask_present_changes(calls).await;
        let is_first_batch = lock(&baselines.state).batch_count <= 1;
        for (call, answer) in calls.iter_mut().zip(answers) {
            // A call that now fails will fail in its turn too, before it changes anything.
            let Some(answer) = answer? else { continue };
            let mut reviewed = std::mem::take(&mut call.resolutions);
            // All local hosts share the controller, so another's tasks may have changed its files.
            if call.target.connection.kind == ConnectionKind::Local
                && !(is_first_batch && call.host == machine)
            {
                reviewed.clear();
            }
            let mut foreign = foreign_changes(&call.baseline, answer.changes);
            foreign.extend(changed_resolutions(machine, &reviewed, &answer.resolutions));
            if foreign.is_empty() {
                continue;
            }
            tracing::debug!(
                host = call.host,
                task = call.task.place,
                "somebody else has changed the task's resources"
            );
            let Some(mut reviewer) = self.reviewer(&call.task, &call.host) else { continue };
            if modules::registry::is_read_only(&call.module)
                || foreign.iter().all(|change| *change.kind == *RESULT_KIND)
            {
                // A result may change all the time, which matters only if it enables a skipped task.
                reviewer.report_foreign_result();
                continue;
            }
            reviewer.hidden = call.is_hidden;
            reviewer.redactors.push(call.redactor.clone());
            if reviewer
                .reject_foreign_changes(foreign)
                .changes
                .iter()
                .any(plan::staleness::is_service_down)
            {
                lock(&baselines.state).unhealthy_hosts.insert(call.host.clone());
            }
        }
        if extent == Extent::CurrentPlay {
            lock(&baselines.state).partly_checked.insert(machine.to_owned());
        } else {
            baselines.mark_in_use(machine);
        }
        Ok(())
    }

    /// Takes the baselines of a machine again, so that they include what the apply has done to it.
    async fn renew_baselines(&self, baselines: &Baselines, machine: &str) {
        let Some(calls) = baselines.calls_on(machine) else { return };
        let mut calls = calls.lock().await;
        self.retain_upcoming(baselines, &mut calls);
        let mut answers = self.ask_present_changes(&calls).await.into_iter();
        // The apply may have closed a call's login, or removed what the call needs, until a later task
        // restores it. Such a call has no baseline.
        calls.retain_mut(|call| match answers.next() {
            Some(Ok(Some(answer))) => {
                call.baseline = answer.changes;
                call.resolutions.clear();
                true
            }
            _ => false,
        });
    }

    fn retain_upcoming(&self, baselines: &Baselines, calls: &mut Vec<WatchedCall>) {
        calls.retain(|call| {
            self.progress.exit_reason(&call.host).is_none_or(|exit| exit == HostExit::Ended)
        });
        let state = lock(&baselines.state);
        calls.retain(|call| {
            call.play > state.play
                || call.play == state.play && !state.finished_hosts.contains(&call.host)
        });
    }

    /// Asks about all calls at once. The answer is `None` for a call that fails.
    async fn ask_present_changes(&self, calls: &[WatchedCall]) -> Vec<Result<Option<Response>>> {
        let _permit = self.limits.forks.acquire().await;
        let mut sent = Vec::new();
        // Repeated failures to log in would take long, and look like an attack.
        let mut failed_logins: Vec<(&Target, Box<language::diagnostic::Diagnostic>)> = Vec::new();
        for call in calls {
            let Target { connection, user, .. } = &call.target;
            let is_same_login =
                |other: &Target| other.connection == *connection && other.user == *user;
            if let Some((_, error)) = failed_logins.iter().find(|(other, _)| is_same_login(other)) {
                sent.push(Err(error.clone()));
                continue;
            }
            let mode = Mode::Check { is_declared_read_only: false };
            let (id, args) = (self.new_request_id(), call.args.clone());
            let request = Box::new(Request {
                operation: Operation::Inspect(Inspection::PresentChanges),
                process: call.process.clone(),
                planning: Planning {
                    reports_resolutions: !call.resolutions.is_empty(),
                    observed_command: call.observed_command.clone(),
                    ..Planning::default()
                },
                secrecy: Secrecy { has_secrets: call.has_secrets, ..Secrecy::default() },
                ..Request::for_module(id, &call.module, args, mode, Permission::ReadOnly)
            });
            let result = self.remotes.send_request(connection, user.as_ref(), request).await;
            failed_logins.extend(result.as_ref().err().map(|error| (&call.target, error.clone())));
            sent.push(result);
        }
        let mut answers = Vec::new();
        for request in sent {
            let response = async { request?.wait().await }.await;
            answers.push(response.map(|it| matches!(it.status, Status::Done).then_some(it)));
        }
        answers
    }
}

/// Returns a change for each name that no longer stands for what was reviewed.
fn changed_resolutions(
    machine: &str,
    reviewed: &[(Subject, Resolution)],
    present: &[(Subject, Resolution)],
) -> Vec<Change> {
    let reviewed: HashMap<_, _> = reviewed.iter().map(|(subject, then)| (subject, then)).collect();
    let changed = present.iter().filter(|(subject, now)| {
        reviewed.get(subject).is_some_and(|then| !now.is_covered_by(then))
    });
    changed
        .map(|(subject, _)| match subject.path() {
            Some(path) => Change::new(Action::Update, "path", path),
            None => Change::new(Action::Update, "machine", machine),
        })
        .collect()
}

/// Returns the changes that start from another state than in the baseline. A change that is no longer
/// needed overwrites nothing, and new values are checked when the task runs.
fn foreign_changes(baseline: &[Change], mut present: Vec<Change>) -> Vec<Change> {
    let mut by_resource: HashMap<(&str, &str), Vec<&Change>> = HashMap::default();
    for change in baseline {
        by_resource.entry((&change.kind, &change.name)).or_default().push(change);
    }
    present.retain(|change| {
        let kind = change.resource_kind();
        let earlier = by_resource.get(&(&change.kind, &change.name)).into_iter().flatten();
        let earlier: Vec<_> = earlier.filter(|earlier| earlier.action == change.action).collect();
        // An external module's fields are whatever it prints, which may include the time.
        let varies = |field: &Field| {
            kind == Kind::External
                || field.before.first_unknown().is_some()
                || kind.is_passing(&field.name, field.before.as_str())
        };
        let is_as_before = |field: &Field| {
            let mut old_fields = earlier.iter().flat_map(|earlier| &earlier.fields);
            kind.is_informational(&field.name)
                || old_fields.any(|old| {
                    old.name == field.name
                        && (old.before == field.before || varies(old) || varies(field))
                })
        };
        // Package lists expire by themselves.
        kind != Kind::PackageLists
            && (earlier.is_empty() || !change.fields.iter().all(is_as_before))
    });
    present
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::change::Action::{Create, Update};
    use protocol::value::Value;

    #[test]
    fn only_a_new_old_state_is_a_foreign_change() {
        let file = |field: &str, before: &str| {
            Change::new(Update, Kind::File, "/a").field(field, before, Value::Null)
        };
        let unit = |before: &str| {
            Change::new(Update, Kind::Unit, "a.service").field("state", before, Value::Null)
        };
        let creation = Change::new(Create, Kind::File, "/a");
        for (baseline, present, is_foreign) in [
            (vec![], file("content", "hotfix"), true),
            (vec![file("content", "old")], file("content", "old"), false),
            (vec![file("content", "old")], file("content", "hotfix"), true),
            (vec![file("content", "old")], file("mode", "0600"), true),
            (vec![creation.clone()], creation.clone(), false),
            (vec![creation], file("content", "hotfix"), true),
            (vec![], unit("inactive"), true),
            (vec![unit("active")], unit("inactive"), true),
            (vec![unit("activating")], unit("active"), false),
        ] {
            let found = foreign_changes(&baseline, vec![present.clone()]);
            assert_eq!(!found.is_empty(), is_foreign, "{baseline:?} and then {present:?}");
        }
    }
}
