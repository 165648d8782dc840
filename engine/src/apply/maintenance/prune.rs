//! `--prune`: removes what a project no longer declares on a host. The ledger of the host lists it, and it is undone task by task, the
//! newest first.

use super::drift::number;
use crate::apply::outcome::action_result::performed;
use crate::apply::run::Run;
use crate::apply::run::grouped_warnings::GroupedWarnings;
use crate::apply::run::progress::HostExit;
use crate::apply::run::settings::Prune;
use crate::apply::task::statistics;
use crate::error::{Kind, Result};
use crate::event::{Changed, Event, Status, TaskName, TaskResult};
use crate::transport::{Become, Connection};
use crate::vars::lock;
use indexmap::IndexMap;
use modules::ledger::{Resource, Task};
use modules::prune::RetainedResource;
use modules::value::{Map, Value};
use modules::wire::{Request, Undeclared, Undo};
use std::sync::Arc;
use std::time::Instant;

/// More resources than this are only removed with `--prune-max`, and so is more than a third of them if there are more than a few.
const MOST: usize = 10;
const SHARE: usize = 3;
const FEW: usize = 3;

/// The undeclared tasks in the ledger of one user of a host, and the connection to it.
struct UndeclaredTasks {
    host: String,
    connection: Connection,
    user: Option<Become>,
    said: Undeclared,
}

impl Run {
    /// Undoes, or plans to undo, what this project no longer declares on the hosts of the inventory. Does nothing for a host on which not
    /// everything was done that is declared.
    pub async fn prune(&self) {
        let Some(prune) = &self.settings.prune else { return };
        let notes = GroupedWarnings::default();
        let hosts: Vec<String> = crate::vars::read(&self.fleet.inventory).hosts.keys().cloned().collect();
        let all = futures::future::join_all(hosts.iter().map(|host| self.undeclared(host, &notes))).await;
        let found: Vec<UndeclaredTasks> = all.into_iter().flatten().filter(|found| !found.said.tasks.is_empty()).collect();
        if !found.is_empty() {
            let hosts: indexmap::IndexSet<String> = found.iter().map(|found| found.host.clone()).collect();
            self.observer.observe(&Event::PruneStarted { hosts: hosts.into_iter().collect() });
        }
        futures::future::join_all(found.iter().map(|found| self.prune_of(found, prune, &notes))).await;
        notes.tell(self);
    }

    /// Returns the tasks in a host's ledgers, per user, that are no longer declared. Returns none, with a warning, if the run was
    /// incomplete there or the query fails, which also fails the host.
    async fn undeclared(&self, host: &str, notes: &GroupedWarnings) -> Vec<UndeclaredTasks> {
        let Some(run) = self.ledger_run_of(host) else { return Vec::new() };
        let own = run.hosts.first();
        if self.stopped() || own.is_some_and(|own| !own.complete) {
            let unknown = !self.live && self.progress.counts_of(host).is_some_and(|(counts, _)| counts.undecided > 0);
            notes.add(
                host,
                match unknown {
                    true => "some tasks are known only after apply: what is no longer declared can be told only then".into(),
                    false => "nothing that is no longer declared is removed: not all that is declared was done".into(),
                },
            );
            return Vec::new();
        }
        let found = self.ask_undeclared(host, &run, notes).await;
        found.unwrap_or_else(|error| {
            match error.kind {
                Kind::Failed => {
                    self.progress.leave(host, HostExit::Failed);
                    self.progress.count(host, |counts| counts.failed += 1);
                }
                _ => {
                    self.progress.leave(host, HostExit::Unreachable);
                    self.progress.count(host, |counts| counts.unreachable += 1);
                }
            }
            notes.add(host, format!("what is no longer declared is not known: {}", error.summary));
            Vec::new()
        })
    }

    /// Asks the host, as each user that may keep a ledger there, which recorded tasks `run` no longer declares.
    async fn ask_undeclared(&self, host: &str, run: &modules::ledger::Run, notes: &GroupedWarnings) -> Result<Vec<UndeclaredTasks>> {
        let (connection, user) = self.way(host)?;
        let mut ways = self.remotes.ways(host);
        // The user who logs in and the user to become may keep ledgers too, whoever the plays became.
        let connection = ways.first().map_or(connection, |(connection, _)| connection.clone());
        ways.extend([None, user].into_iter().map(|user| (connection.clone(), user)));
        let mut all: Vec<UndeclaredTasks> = Vec::new();
        for (connection, user) in ways {
            let _slot = self.forks.acquire().await;
            let said = self.remotes.undeclared(&connection, user.as_ref(), run).await?;
            if !all.iter().any(|found| found.said.user == said.user) {
                all.push(UndeclaredTasks { host: host.to_owned(), connection, user, said });
            }
        }
        let why = "another repository that is cloned to a folder of this name may declare it: name this project with `--project`";
        let doubtful = all.iter().flat_map(|found| &found.said.doubtful).cloned();
        let doubtful: Vec<RetainedResource> =
            doubtful.map(|resource| RetainedResource { resource, why: why.into(), given_up: false }).collect();
        told(&doubtful).into_iter().for_each(|text| notes.add(host, text));
        all.sort_by(|one, other| one.said.user.cmp(&other.said.user));
        if all.iter().all(|found| found.said.roots) {
            notes.add(host, "what was applied as root was not read: add `-K` if becoming root takes a password".into());
        }
        Ok(all)
    }

    /// Undoes the undeclared tasks of one ledger, newest first, except those that a condition or tag merely skipped. Fails the host instead
    /// if more resources would go than `--prune-max` or the default limit allows.
    async fn prune_of(&self, found: &UndeclaredTasks, prune: &Prune, notes: &GroupedWarnings) {
        let UndeclaredTasks { host, said, .. } = found;
        let is_made = |resource: &&Resource| resource.made && !resource.absent;
        let mut declared = self.progress.declared(host);
        for task in lock(&self.compiler.left_out).iter() {
            let name = task.name.as_ref().map_or_else(|| task.action.module.clone(), |name| name.raw().to_string());
            let place = format!("{}:{}", task.place.source.path().display(), task.place.line);
            declared.pass(task, &name, &place);
        }
        let (held, tasks): (Vec<&Task>, Vec<&Task>) = said.tasks.iter().partition(|task| declared.may_hold(&task.name, &task.place));
        for resource in held.into_iter().flat_map(|task| &task.resources).filter(is_made) {
            let why = "the task is still there, under a condition or a tag that keeps it from running".to_string();
            told(&[RetainedResource { resource: resource.clone(), why, given_up: false }])
                .into_iter()
                .for_each(|text| notes.add(host, text));
        }
        let goes: Vec<&Resource> = tasks.iter().flat_map(|task| &task.resources).filter(is_made).collect();
        let few = goes.len() <= MOST && (goes.len() <= FEW || goes.len() * SHARE <= said.managed);
        if prune.reviewed.is_none() && !prune.most.map_or(few, |most| goes.len() <= most) {
            let name = task_name("remove what is no longer declared", "prune", host, "");
            let names: Vec<String> = goes.iter().map(|resource| format!("{} {}", resource.kind, resource.name)).collect();
            let summary = format!("{} of {} resources are no longer declared:\n{}", goes.len(), said.managed, names.join("\n"));
            let hint = format!("they go only with `--prune-max {}`; is it the right inventory and playbook?", goes.len());
            self.progress.leave(host, HostExit::Failed);
            return self.report_undone(name, host, TaskResult { hint: Some(hint), ..TaskResult::plain(Status::Failed, Some(summary)) });
        }
        let files: Vec<String> = goes.iter().filter(|resource| resource.kind == "file").map(|resource| resource.name.clone()).collect();
        for task in tasks.into_iter().rev() {
            let planned = |resource: &Resource| {
                let key = (host.clone(), resource.kind.clone(), resource.name.clone());
                prune.reviewed.as_ref().is_none_or(|reviewed| reviewed.contains(&key))
            };
            if !task.resources.iter().any(planned) {
                continue;
            }
            let undo =
                Undo { task: task.clone(), files: files.clone(), packages: prune.packages, others: said.others.clone(), disturbs: false };
            if !self.undo(found, undo, notes).await {
                return;
            }
        }
    }

    /// Undoes one task. Returns false if the host cannot go on.
    async fn undo(&self, found: &UndeclaredTasks, undo: Undo, notes: &GroupedWarnings) -> bool {
        let UndeclaredTasks { host, connection, user, .. } = found;
        let task = &undo.task;
        let name = task_name(&task.name, &task.module, &task.place, &task.identity);
        // The agents of an account have to end before it can be removed. They are found by this argument.
        let own = task.args.as_ref().map(Value::from_json).and_then(|args| args.as_map().cloned()).unwrap_or_default();
        let args: Map = own.into_iter().chain([("state".into(), "absent".into())]).collect();
        let (module, environment) = (task.module.clone(), task.environment.clone());
        let mut request = Request {
            id: self.request_id(),
            module,
            args,
            live: self.live,
            environment,
            undo: Some(Box::new(undo.clone())),
            ..Request::default()
        };
        let _slot = self.forks.acquire().await;
        let began = Instant::now();
        let response = match self.reviewer(&name, host) {
            Some(reviewer) => {
                reviewer.restrict(&mut request, None);
                reviewer.supervise(request.id, self.remotes.run(connection, user.as_ref(), request), || async { true }).await
            }
            None => self.remotes.run(connection, user.as_ref(), request).await,
        };
        let response = match response {
            Ok(response) => response,
            Err(error) => {
                self.progress.leave(host, HostExit::Unreachable);
                self.report_undone(name, host, TaskResult::plain(Status::Unreachable, Some(error.summary.clone())));
                return false;
            }
        };
        told(&response.kept).into_iter().for_each(|text| notes.add(host, text));
        let done = performed(response, None);
        let changed = if done.changes.is_empty() { done.changed } else { Changed::Yes };
        let done = TaskResult {
            changes: done.changes,
            changed,
            hint: done.hint,
            elapsed: began.elapsed(),
            ..TaskResult::plain(done.status, done.message)
        };
        let failed = done.status == Status::Failed;
        if failed && !self.has_deviated(host) {
            self.progress.leave(host, HostExit::Failed);
        }
        if failed || done.status == Status::Unknown || !done.changes.is_empty() {
            self.report_undone(name, host, done);
        }
        !failed
    }

    /// Counts the result of a pruning step and emits its events, with the seals of its changes if the run makes any.
    fn report_undone(&self, name: Arc<TaskName>, host: &str, mut done: TaskResult) {
        done.seals = self.settings.sealer.as_ref().map(|sealer| sealer.seals(&done.changes, false)).unwrap_or_default();
        statistics::count(self, host, &name.module, &done);
        self.observer.observe(&Event::TaskStarted { task: name.clone(), host: host.to_owned() });
        self.observer.observe(&Event::TaskDone { task: name, host: host.to_owned(), result: Arc::new(done) });
    }
}

/// Returns one warning per reason for the undeclared resources that are not removed.
fn told(kept: &[RetainedResource]) -> Vec<String> {
    let mut by_reason: IndexMap<&str, Vec<String>> = IndexMap::new();
    for RetainedResource { resource, why, .. } in kept {
        by_reason.entry(why).or_default().push(format!("{} {}", resource.kind, resource.name));
    }
    let told = |(why, names): (&str, Vec<String>)| match names.as_slice() {
        [one] => format!("{one} is no longer declared and stays: {why}"),
        [first, more @ ..] => format!("{first} and {} more are no longer declared and stay: {why}", more.len()),
        [] => String::new(),
    };
    by_reason.into_iter().map(told).collect()
}

/// Builds the name under which events show a pruning step.
fn task_name(name: &str, module: &str, place: &str, identity: &str) -> Arc<TaskName> {
    let id = number(&(name, module, place, identity));
    let (path, place) = (format!("undeclared/{module} {identity}").into(), place.into());
    Arc::new(TaskName {
        id,
        name: name.into(),
        module: module.into(),
        place,
        path,
        at: None,
        handler: false,
        checks: false,
        register: None,
        task: None,
    })
}
