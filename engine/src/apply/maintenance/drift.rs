//! Drift: finds what is no longer as it was declared, from the ledger that each host keeps. Each task of the ledger is planned again.
//! Nothing changes, and no playbook is needed.

use crate::apply::outcome::action_result::performed;
use crate::apply::run::Run;
use crate::apply::run::progress::HostExit;
use crate::apply::run::records::former_names::recognised;
use crate::apply::run::records::ledger::declarer;
use crate::error::{Diagnostic, Kind, Result};
use crate::event::{Changed, Event, Status, TaskName, TaskResult};
use crate::remote::HostLedger;
use crate::transport::Become;
use modules::change::{Change, Named};
use modules::host::ONLY_ITS_PLAYBOOK;
use modules::ledger::{Ledger, Task};
use modules::value::Value;
use modules::wire::Request;
use std::sync::Arc;
use std::time::Instant;

/// A host of which nobody knows whether it has drifted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnknownDrift {
    /// The host.
    pub host: String,
    /// The reason.
    pub why: UnknownDriftReason,
}

/// Why it is not known whether a host has drifted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UnknownDriftReason {
    /// No ledger mentions the host.
    NothingApplied,
    /// The ledger of root was not read.
    Unread,
    /// The host could not be asked, or its ledger is damaged. This is also reported as a failure.
    Failed,
}

/// Returns true if a ledger mentions a host of the inventory.
fn knows(ledger: &Ledger, host: &str) -> bool {
    ledger.tasks.iter().any(|task| task.host == host) || ledger.runs.iter().any(|run| run.hosts.iter().any(|own| own.host == host))
}

/// A ledger, and the user to become for what it tells; nobody for that of the user who logs in.
pub(super) type UserLedger = (HostLedger, Option<Become>);

/// A task in the ledger of a host.
struct LedgerTask<'a> {
    ledger: &'a Ledger,
    task: &'a Task,
}

impl Run {
    /// The ledgers of hosts: that of the user who logs in, and that of the user to become. Or the reason why they cannot be read.
    pub async fn ledgers(&self, hosts: &[String]) -> Vec<(String, Result<Vec<HostLedger>>)> {
        let all = self.ledgers_with_users(hosts).await;
        all.into_iter().map(|(host, kept)| (host, kept.map(|kept| kept.into_iter().map(|(ledger, _)| ledger).collect()))).collect()
    }

    /// Reads the ledgers of hosts concurrently, each with the `become` user it was read as. Entries under a host's former name count as its
    /// own. Warns of those, and where root's ledger was not read.
    pub(super) async fn ledgers_with_users(&self, hosts: &[String]) -> Vec<(String, Result<Vec<UserLedger>>)> {
        let one = |host: &String| {
            let host = host.clone();
            async move {
                let _slot = self.forks.acquire().await;
                let ledgers = self.ledgers_of(&host).await;
                (host, ledgers)
            }
        };
        let mut all = futures::future::join_all(hosts.iter().map(one)).await;
        for (host, kept) in &mut all {
            let inventory = crate::vars::read(&self.fleet.inventory);
            let earlier = kept.as_mut().ok().and_then(|kept| {
                let mut ledgers: Vec<&mut Ledger> = kept.iter_mut().map(|(kept, _)| &mut kept.ledger).collect();
                recognised(&mut ledgers, host, &inventory)
            });
            drop(inventory);
            if let Some((name, last)) = earlier {
                let until = if last.is_empty() { last } else { format!(" until {last}") };
                self.warn(Diagnostic::input(format!("{host} was known as {name}{until}: what was applied under that name is its own")));
            }
        }
        let unread = all.iter().filter(|(_, kept)| kept.as_ref().is_ok_and(|kept| kept.iter().all(|(kept, _)| kept.roots)));
        let unread: Vec<&str> = unread.map(|(host, _)| host.as_str()).collect();
        if !unread.is_empty() {
            let warning = Diagnostic::input(format!("what was applied as root was not read on {}", unread.join(", ")));
            self.warn(warning.hint("add `-K` if becoming root takes a password"));
        }
        all
    }

    /// Reads the ledger of the login user and, if it is another one, that of the `become` user. Failing to read the latter is an error only
    /// if `become` was asked for.
    async fn ledgers_of(&self, host: &str) -> Result<Vec<UserLedger>> {
        let (connection, wanted) = self.way(host)?;
        let own = self.remotes.ledger(&connection, None).await?;
        // What plays did as root is read as root, too, also where the command line does not ask for it.
        let user = match &wanted {
            None if own.roots => self.becoming(host).ok(),
            wanted => wanted.clone(),
        };
        let Some(user) = user else { return Ok(vec![(own, None)]) };
        match self.remotes.ledger(&connection, Some(&user)).await {
            Ok(other) if other.user != own.user => Ok(vec![(own, None), (other, Some(user))]),
            Err(error) if wanted.is_some() => Err(error),
            _ => Ok(vec![(own, None)]),
        }
    }

    /// Reports as events of a plan what has drifted on each host, except for ignored resources. Returns how many tasks could not be
    /// compared, because the ledger does not hold all of them, and the hosts of which nothing is known.
    pub async fn drift(&self, hosts: &[String], project: Option<&str>, ignored: &[Named]) -> (usize, Vec<UnknownDrift>) {
        let ledgers = self.ledgers_with_users(hosts).await;
        let mut unanswered = Vec::new();
        let mut compared = Vec::new();
        for (host, kept) in ledgers {
            let known = kept.as_ref().map_or(true, |kept| kept.iter().any(|(kept, _)| knows(&kept.ledger, &host)));
            let why = match &kept {
                Err(_) => Some(UnknownDriftReason::Failed),
                Ok(kept) if kept.iter().all(|(kept, _)| kept.roots) => Some(UnknownDriftReason::Unread),
                Ok(_) => (!known).then_some(UnknownDriftReason::NothingApplied),
            };
            unanswered.extend(why.map(|why| UnknownDrift { host: host.clone(), why }));
            if known {
                compared.push((host, kept));
            }
        }
        let (play, hosts_of_play) = ("drift".into(), compared.iter().map(|(host, _)| host.clone()).collect());
        self.observer.observe(&Event::PlayStarted { play, hosts: hosts_of_play, free: false, checks: true, wave: None });
        let look = |(host, kept): &'_ (String, Result<Vec<UserLedger>>)| {
            let (host, kept) = (host.clone(), kept.clone());
            async move {
                match kept {
                    Ok(kept) => {
                        let unseen = futures::future::join_all(kept.iter().map(|kept| self.drift_of(&host, kept, project, ignored))).await;
                        unseen.into_iter().sum()
                    }
                    Err(error) => {
                        self.report_unread_ledger(&host, &error);
                        0
                    }
                }
            }
        };
        let unseen = futures::future::join_all(compared.iter().map(look)).await.into_iter().sum();
        (unseen, unanswered)
    }

    /// Reports that a host's ledger could not be read, and marks the host as failed or unreachable.
    fn report_unread_ledger(&self, host: &str, error: &Diagnostic) {
        let (name, module) = ("read the ledger".to_owned(), "ledger".to_owned());
        let name = TaskName {
            id: 0,
            name,
            module,
            place: host.into(),
            path: Arc::default(),
            at: None,
            handler: false,
            checks: true,
            register: None,
            task: None,
        };
        let problem = Some(Arc::new(error.clone()));
        let (gone, status) = match error.kind {
            Kind::Failed => (HostExit::Failed, Status::Failed),
            _ => (HostExit::Unreachable, Status::Unreachable),
        };
        self.progress.leave(host, gone);
        self.progress.count(host, |counts| if gone == HostExit::Failed { counts.failed += 1 } else { counts.unreachable += 1 });
        let hint = error.hints.first().cloned();
        self.report_result(Arc::new(name), host, TaskResult { problem, hint, ..TaskResult::plain(status, Some(error.summary.clone())) });
    }

    /// Plans each task of one ledger again and reports its lasting changes as drift. Returns how many tasks could not be compared.
    async fn drift_of(&self, host: &str, (kept, user): &UserLedger, project: Option<&str>, ignored: &[Named]) -> usize {
        let connection = match self.way(host) {
            Ok((connection, _)) => connection,
            Err(error) => {
                self.report_unread_ledger(host, &error);
                return 0;
            }
        };
        let mut unseen = 0;
        let ledger = &kept.ledger;
        let is_asked_for =
            |task: &&Task| task.host == host && task.dropped.is_none() && project.is_none_or(|project| task.project == project);
        for task in ledger.tasks.iter().filter(is_asked_for) {
            let told = LedgerTask { ledger, task };
            let Some(args) = task.args.as_ref().map(Value::from_json) else {
                unseen += 1;
                continue;
            };
            let began = Instant::now();
            let request = told.request(self.request_id(), &args);
            let done = match self.remotes.run(&connection, user.as_ref(), request).await {
                Ok(response) => performed(response, None),
                Err(error) => {
                    self.progress.leave(host, HostExit::Unreachable);
                    self.progress.count(host, |counts| counts.unreachable += 1);
                    self.report_result(told.name(), host, TaskResult::plain(Status::Unreachable, Some(error.summary.clone())));
                    return unseen;
                }
            };
            if done.status == Status::Unknown && done.message.as_deref() == Some(ONLY_ITS_PLAYBOOK) {
                unseen += 1;
                continue;
            }
            let changes: Vec<Change> =
                done.changes.into_iter().filter(|c| c.lasts() && !ignored.iter().any(|i| i.covers(&c.kind, &c.name))).collect();
            // What cannot be looked at may have drifted.
            let (status, message) = match done.status {
                Status::Failed => (Status::Failed, done.message),
                Status::Unknown => (Status::Failed, Some(format!("cannot be looked at: {}", done.message.unwrap_or_default()))),
                _ => (Status::Ok, done.message),
            };
            if status == Status::Failed {
                // The task cannot be fulfilled as declared. For instance, a file that it edits is gone.
                self.progress.leave(host, HostExit::Failed);
            }
            let changed = if changes.is_empty() { Changed::No } else { Changed::Yes };
            let result = TaskResult { changes, changed, elapsed: began.elapsed(), hint: done.hint, ..TaskResult::plain(status, message) };
            self.report_result(told.name(), host, result);
        }
        unseen
    }

    /// Emits the `TaskStarted` and `TaskDone` events for a result.
    fn report_result(&self, task: Arc<TaskName>, host: &str, result: TaskResult) {
        self.observer.observe(&Event::TaskStarted { task: task.clone(), host: host.to_owned() });
        self.observer.observe(&Event::TaskDone { task, host: host.to_owned(), result: Arc::new(result) });
    }
}

impl LedgerTask<'_> {
    /// Builds the request that plans this recorded task again, without changing the host.
    fn request(&self, id: u64, args: &Value) -> Request {
        Request {
            id,
            module: self.task.module.clone(),
            args: args.as_map().cloned().unwrap_or_default(),
            fresh: true,
            declarer: declarer(&self.task.host, &self.task.name, &self.task.module, &self.task.place),
            environment: self.task.environment.clone(),
            remembered: true,
            ..Request::default()
        }
    }

    /// Returns the task's name for events, with when and by whom it was last applied. The ID leaves the host out, so that equal tasks are
    /// shown together.
    fn name(&self) -> Arc<TaskName> {
        let Task { name, module, place, identity, set, project, .. } = self.task;
        let by = self.ledger.runs.iter().find(|run| run.id == *set).map(|run| format!("applied {} by {}, ", run.began, run.by));
        let name = format!("{name}: {}{project}", by.unwrap_or_default());
        let id = number(&(&name, module, place, identity));
        Arc::new(TaskName {
            id,
            name,
            module: module.clone(),
            place: place.clone(),
            path: Arc::default(),
            at: None,
            handler: false,
            checks: true,
            register: None,
            task: None,
        })
    }
}

/// Hashes a value to a 32-bit ID, for steps that stand in no playbook.
pub(crate) fn number(of: &impl std::hash::Hash) -> u32 {
    use std::hash::{DefaultHasher, Hasher};
    let mut hasher = DefaultHasher::new();
    of.hash(&mut hasher);
    (hasher.finish() >> 32) as u32
}
