//! `--prune`: removes the resources that a project created on a host and no longer declares, then
//! runs the handlers that their tasks notified. The host's ledger decides what may be removed, and
//! in which order.

mod decision;
mod destroy;
mod handlers;
mod in_play;
mod limits;
mod search;

use super::undo::access::is_access_file;
use crate::apply::outcome::action_result::result_from_response;
use crate::apply::run::Run;
use crate::apply::run::connection_options::Target;
use crate::apply::run::grouped_warnings::GroupedWarnings;
use crate::apply::run::options::PruneSettings;
use crate::apply::run::progress::HostExit;
use crate::apply::run::redaction::Redactor;
use crate::apply::run::rules::missing_plan_error;
use crate::apply::task::own_tasks::{recorded_task_info, report_result};
use crate::apply::task::statistics;
use crate::rules::PROTECT;
use futures::future::BoxFuture;
use handlers::Notifications;
use host::ledger::{KeptResource, Orphan, Query, TaskSummary};
use indexmap::{IndexMap, IndexSet};
use language::diagnostic::Result;
use plan::event::{Changed, Event, Status, TaskInfo, TaskResult};
use protocol::change::Change;
use protocol::hash_map::HashMap;
use protocol::kind::Kind;
use protocol::ledger::TaskOwner;
use protocol::protection::Protection;
use protocol::wire::{Permission, Response, Secrets};
use search::LedgerOrphans;
use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

/// The number of resources that a warning lists, unless `-v` is given.
const MAX_LISTED_RESOURCES: usize = 10;

/// The state of pruning one host.
struct HostPruner<'a> {
    run: &'a Run,
    options: &'a PruneSettings,
    host: &'a str,
    notifications: &'a Notifications,
    warnings: &'a GroupedWarnings,
    /// The resources that stay without being work left, grouped by reason.
    kept: IndexMap<String, Vec<String>>,
    /// The resources that are work left, grouped by reason and by whether they can be adopted.
    leftovers: IndexMap<(String, bool), Vec<String>>,
    /// The judgement of the orphans that no plan has approved.
    verdict: Option<decision::Verdict>,
    is_in_play: bool,
}

/// The removals of one task, which may take several requests and are reported together.
struct TaskRemovals {
    name: Arc<TaskInfo>,
    requests_left: usize,
    changes: Vec<Change>,
    elapsed: Duration,
}

fn grants_access(orphan: &Orphan) -> bool {
    orphan.is_access()
        || Kind::of(orphan.kind()) == Kind::Port
        || is_access_file(&orphan.change_name)
}

impl Run {
    /// Returns true if a prune has kept resources that wait for the user's decision.
    pub fn has_undecided_resources(&self) -> bool {
        self.pruning.has_undecided.load(Ordering::Relaxed) || self.remotes.has_lost_handlers()
    }

    /// Removes, or plans to remove, what this project no longer declares on the hosts of its
    /// plays. On a host where the run was incomplete, it only revokes access.
    pub fn prune(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let Some(options) = &self.options.prune else { return };

            let warnings = GroupedWarnings::default();
            let mut hosts: Vec<String> =
                language::locks::read(&self.fleet.inventory).hosts.keys().cloned().collect();
            // All inventories share the implicit `localhost`, so only a run without one prunes it.
            if hosts.is_empty() {
                hosts.extend(self.progress.counts().into_iter().map(|(host, ..)| host));
            }
            for host in hosts.iter().filter(|host| !self.progress.has_failed(host)) {
                if self.pruning.with_host(host, |state| state.has_deferred_failure) {
                    self.progress.remove_from_play(host, HostExit::Failed);
                }
            }
            let orphans_by_host = futures::future::join_all(
                hosts.iter().map(|host| self.find_orphans(host, &warnings)),
            )
            .await;
            for (host, ledgers) in hosts.iter().zip(&orphans_by_host) {
                let removed = self.pruning.with_host(host, |state| state.unnotified.clone());
                let remaining = ledgers.iter().flat_map(|ledger| &ledger.orphans);
                handlers::prepare_former_plays(self, host, remaining.chain(&removed));
            }
            let orphans_by_host = hosts.iter().zip(orphans_by_host).filter(|(host, ledgers)| {
                ledgers.iter().any(|ledger| !ledger.orphans.is_empty())
                    || self.pruning.with_host(host, |state| !state.planned.is_empty())
            });
            let orphans_by_host: Vec<(&String, Vec<LedgerOrphans>)> = orphans_by_host.collect();
            if !orphans_by_host.is_empty() {
                self.observer.observe(&Event::PruneStarted {
                    hosts: orphans_by_host.iter().map(|(host, _)| (*host).clone()).collect(),
                });
            }
            let notifications = Notifications::of(self);
            for host in &hosts {
                let unnotified = self.pruning.with_host(host, |state| {
                    state.finished_play = self.records.source.stage(host).map(|stage| stage.play);
                    std::mem::take(&mut state.unnotified)
                });

                unnotified
                    .iter()
                    .for_each(|orphan| notifications.notify(self, host, orphan, &warnings));
            }
            let mut pruners: Vec<_> = orphans_by_host
                .into_iter()
                .map(|(host, ledgers)| {
                    (HostPruner::new(self, options, host, &notifications, &warnings), ledgers)
                })
                .collect();
            decision::judge_unforeseen(&mut pruners);
            let removals = pruners.iter_mut().map(|(pruner, ledgers)| pruner.remove_all(ledgers));
            futures::future::join_all(removals).await;
            if !self.mode.is_apply() {
                decision::judge_plan(self, &pruners);
            }
            for (pruner, _) in pruners {
                pruner.report_planned_removals();
                pruner.warn_about_kept_resources();
            }
            warnings.emit(self);
            notifications.run_handlers(self).await;
        })
    }
}

impl<'a> HostPruner<'a> {
    fn new(
        run: &'a Run,
        options: &'a PruneSettings,
        host: &'a str,
        notifications: &'a Notifications,
        warnings: &'a GroupedWarnings,
    ) -> HostPruner<'a> {
        HostPruner {
            run,
            options,
            host,
            notifications,
            warnings,
            kept: IndexMap::new(),
            leftovers: IndexMap::new(),
            verdict: None,
            is_in_play: false,
        }
    }

    /// Returns true if the options and the host's rules let an orphan go.
    fn may_remove(&self, orphan: &Orphan, protection: &Protection) -> bool {
        protection.pattern_for(orphan.kind(), &orphan.change_name).is_none()
            && (self.options.packages || !orphan.is_package())
    }

    /// Returns the orphans that go unless the host finds a reason to keep them.
    fn removable(&self, ledgers: &[LedgerOrphans]) -> Vec<Orphan> {
        // `remove_all` reports invalid rules.
        let Ok(protection) = self.run.protection(self.host, None) else { return Vec::new() };
        let orphans = ledgers.iter().flat_map(|ledger| &ledger.orphans);
        let removable = orphans
            .filter(|orphan| orphan.retention.is_none() && self.may_remove(orphan, &protection));
        removable.cloned().collect()
    }

    /// Removes the host's orphans (resources that are no longer declared), if its rules allow that and
    /// they are approved.
    async fn remove_all(&mut self, ledgers: &[LedgerOrphans]) {
        let protection = match self.check_rules() {
            Ok(protection) => protection,
            Err(error) => return self.fail(error.summary.clone(), error.hints.first().cloned()),
        };
        let orphans = ledgers.iter().flat_map(|ledger| &ledger.orphans);
        let unprotected = orphans.filter(|orphan| self.may_remove(orphan, &protection));
        self.warn_about_undecided(unprotected.clone().filter(|orphan| orphan.is_undecided));
        // The last owner of a resource removes it if its creator was to.
        let due = unprotected.filter(|orphan| {
            orphan.is_created
                || orphan.is_undecided
                || orphan.retention.as_ref().is_some_and(|kept| !kept.is_claimed)
        });
        self.run.pruning.with_host(self.host, |state| state.due.extend(due.cloned()));
        let mut only_revokes = false;
        for ledger in ledgers {
            if !self.remove_from(ledger, &protection, &mut only_revokes).await {
                return;
            }
        }
    }

    /// Returns the host's protected resources, or an error if this run must not change the host.
    fn check_rules(&self) -> Result<Protection> {
        if self.run.lacks_plan_for(self.host)? {
            self.run.rules.record_refusal(self.host);
            return Err(Box::new(missing_plan_error(&[self.host])));
        }
        self.run.protection(self.host, None)
    }

    /// Fails the host, with the reason why something is not removed.
    fn fail(&self, summary: String, hint: Option<String>) {
        self.run.progress.remove_from_play(self.host, HostExit::Failed);
        let name =
            recorded_task_info("remove what is no longer declared", "prune", self.host, "", false);
        self.report(
            name,
            TaskResult { hint, ..TaskResult::without_changes(Status::Failed, Some(summary)) },
        );
    }

    /// Returns the orphans (resources that are no longer declared) to ask the agent to remove, and
    /// records why others are kept. A saved plan removes only what it lists.
    fn orphans_to_remove(
        &mut self,
        ledger: &LedgerOrphans,
        protection: &Protection,
    ) -> Vec<Orphan> {
        let reviewed = self.options.reviewed.as_ref().map(|reviewed_removals| {
            reviewed_removals.iter().filter(|(host, ..)| host == self.host).map(|(.., name)| name)
        });
        let reviewed: Option<HashSet<&String>> = reviewed.map(Iterator::collect);
        let pattern_for =
            |orphan: &Orphan| protection.pattern_for(orphan.kind(), &orphan.change_name);
        // What was created along with a protected resource, such as a user's home, stays too.
        let protected_tasks: HashMap<&TaskSummary, &str> = ledger
            .orphans
            .iter()
            .filter(|orphan| !orphan.is_companion)
            .filter_map(|orphan| Some((&orphan.task, pattern_for(orphan)?)))
            .collect();
        let mut orphans_to_remove = Vec::new();
        for orphan in &ledger.orphans {
            let task_pattern =
                || protected_tasks.get(&orphan.task).copied().filter(|_| orphan.is_companion);
            if let Some(pattern) = pattern_for(orphan)
                .or_else(task_pattern)
                .filter(|_| orphan.retention.is_none() || !self.run.is_destroy())
            {
                self.record_kept(
                    &ledger.redactor,
                    orphan,
                    &format!("`{PROTECT}` lists `{pattern}`"),
                );
                continue;
            }
            match &orphan.retention {
                _ if orphan.is_undecided => {}
                Some(retention) if retention.is_claimed => {
                    self.record_kept(&ledger.redactor, orphan, &retention.reason)
                }
                Some(retention) if !retention.is_permanent => {
                    self.record_leftover(&ledger.redactor, orphan, &retention.reason)
                }
                None if reviewed.as_ref().is_some_and(|names| {
                    !names.contains(&ledger.redactor.redact_text(&orphan.change_name))
                }) =>
                {
                    let is_left_over = !orphan.is_companion && self.may_remove(orphan, protection);
                    if is_left_over {
                        self.record_leftover(
                            &ledger.redactor,
                            orphan,
                            "the saved plan does not remove it",
                        );
                    }
                }
                _ if self.run.is_approved(self.host, orphan)
                    || self.verdict.as_ref().is_some_and(|verdict| verdict.allows(orphan)) =>
                {
                    orphans_to_remove.push(orphan.clone());
                }
                _ => {}
            }
        }
        orphans_to_remove
    }

    /// Removes the orphans of one ledger. Returns false if the host cannot continue.
    ///
    /// A failure must not leave anybody's access in place. But a service or container that stays still
    /// needs its files, so after any failure but a user's, `only_revokes` is set and the rest waits.
    async fn remove_from(
        &mut self,
        ledger: &LedgerOrphans,
        protection: &Protection,
        only_revokes: &mut bool,
    ) -> bool {
        let orphans = self.orphans_to_remove(ledger, protection);
        // Each user has its own request, so that a busy account does not keep the others.
        let batches: Vec<&[Orphan]> = orphans
            .chunk_by(|a, b| a.task == b.task && a.user().is_none() && b.user().is_none())
            .collect();
        let mut tasks: HashMap<&TaskSummary, TaskRemovals> = HashMap::default();
        for task in batches.iter().map(|batch| &batch[0].task) {
            let name = || {
                recorded_task_info(
                    &task.name,
                    &task.module,
                    &task.place,
                    &task.invocation_digest,
                    false,
                )
            };
            let new_removals = || TaskRemovals {
                name: name(),
                requests_left: 0,
                changes: Vec::new(),
                elapsed: Duration::ZERO,
            };
            tasks.entry(task).or_insert_with(new_removals).requests_left += 1;
        }
        let mut can_continue = true;
        for batch in batches {
            let refusal = self.run.pruning.with_host(self.host, |state| state.wave_refusal.clone());
            if let Some(error) =
                refusal.filter(|_| !*only_revokes && !batch.iter().any(grants_access))
            {
                self.fail(error.summary.clone(), error.hints.first().cloned());
                *only_revokes = true;
            }
            if *only_revokes && !batch.iter().any(grants_access) {
                continue;
            }
            let Some(task) =
                tasks.get_mut(&batch[0].task).filter(|_| can_continue && !self.run.is_aborted())
            else {
                break;
            };
            let started_at = Instant::now();
            let mut result = match self.send_removal(ledger, &task.name, batch).await {
                Ok(response) => self.build_task_result(ledger, batch, response),
                Err(error) => {
                    TaskResult::without_changes(Status::Unreachable, Some(error.summary.clone()))
                }
            };
            task.changes.append(&mut result.changes);
            (task.requests_left, task.elapsed) =
                (task.requests_left - 1, task.elapsed + started_at.elapsed());
            let has_failed = matches!(result.status, Status::Failed | Status::Unreachable);
            *only_revokes |= has_failed && batch[0].user().is_none();
            can_continue = result.status != Status::Unreachable
                && !self.run.has_deviated(self.host)
                && (self.run.mode.is_apply() || !has_failed);
            if has_failed && can_continue && self.is_in_play && !*only_revokes {
                // No handler depends on this removal, and one may have to start a stopped service.
                self.run.pruning.with_host(self.host, |state| state.has_deferred_failure = true);
            } else if has_failed && !self.run.has_deviated(self.host) {
                self.run.progress.remove_from_play(
                    self.host,
                    if result.status == Status::Failed {
                        HostExit::Failed
                    } else {
                        HostExit::Unreachable
                    },
                );
            }
            if task.requests_left == 0 || result.status != Status::Ok {
                self.report_task(task, result);
            }
        }
        for task in tasks.values_mut() {
            self.report_task(task, TaskResult::without_changes(Status::Ok, None));
        }
        can_continue
    }

    /// Asks the agent to remove these undeclared resources, subject to the reviewed plan, if any.
    async fn send_removal(
        &self,
        ledger: &LedgerOrphans,
        name: &TaskInfo,
        orphans: &[Orphan],
    ) -> Result<Response> {
        let (run, (connection, user)) = (self.run, &ledger.login);
        let owner = TaskOwner {
            project: run.options.project.clone().unwrap_or_default(),
            host: self.host.to_owned(),
        };
        let query = Query::Remove {
            owner,
            orphans: orphans.to_vec(),
            removes_packages: self.options.packages,
        };
        let target = Target { connection: connection.clone(), user: user.clone(), delegate: None };
        run.recheck_before_change(self.host, &target).await?;
        let mut request = run.ledger_request(&query, Permission::Any);
        request.module.clone_from(&name.module);
        request.notifications.handlers =
            self.notifications.handlers_to_record(run, self.host, orphans);
        // The handlers may be in any play of the project.
        request.notifications.owner = run.handler_owner().map(|mut owner| {
            owner.playbook = None;
            owner
        });
        request.lockout.access_backup_id = run.lockout_rollback_id(connection);
        request.secrecy.secrets = Secrets::new(ledger.secrets_in(orphans), false);
        run.keep_undo_data(self.host, Default::default(), &mut request);
        let _permit = run.limits.forks.acquire().await;
        let Some(mut reviewer) = run.reviewer(name, self.host) else {
            return run.remotes.run_request(connection, user.as_ref(), request).await;
        };
        reviewer.redactors.push(ledger.redactor.clone());
        reviewer.restrict(&mut request, None);
        reviewer
            .await_with_review(
                request.id,
                run.remotes.run_request(connection, user.as_ref(), request),
                || async { true },
            )
            .await
    }

    /// Converts the response to a removal into a redacted result. Also records the resources that
    /// the host kept, and notifies the handlers of those that it removed.
    fn build_task_result(
        &mut self,
        ledger: &LedgerOrphans,
        orphans: &[Orphan],
        mut response: Response,
    ) -> TaskResult {
        // If the request failed, the response reports the failure instead.
        let retained: Vec<KeptResource> = response.ledger_answer().unwrap_or_default();
        let undo_failure = response.undo_failure.take();
        retained.iter().for_each(|retained| {
            self.record_leftover(&ledger.redactor, &orphans[retained.index], &retained.reason)
        });
        // The removal changed login access, which the lockout guard must verify.
        if response.affects_access {
            self.run.access_changes.record(&ledger.login.0, ledger.login.1.as_ref());
        }
        for unreported in retained.iter().filter(|retained| retained.reason.is_empty()) {
            self.run.pruning.with_host(self.host, |state| {
                state.removed.insert(orphans[unreported.index].id().clone())
            });
        }
        let retained: HashSet<usize> = retained.iter().map(|retained| retained.index).collect();
        for (index, orphan) in orphans.iter().enumerate() {
            let is_removed = !response.changes.is_empty() && !retained.contains(&index);
            self.run.pruning.with_host(self.host, |state| {
                state.removed.extend(is_removed.then(|| orphan.id().clone()));
                state.requested.push((orphan.clone(), is_removed));
            });
            if is_removed {
                self.notifications.notify(self.run, self.host, orphan, self.warnings);
            }
        }
        self.run.check_undo_data(self.host, &orphans[0].task.name, undo_failure);
        ledger.redactor.redact_response(&mut response);
        std::mem::take(&mut response.warnings)
            .into_iter()
            .for_each(|warning| self.warnings.add(self.host, warning));
        let result = result_from_response(response, None);
        TaskResult {
            changes: result.changes,
            changed: result.changed,
            hint: result.hint,
            ..TaskResult::without_changes(result.status, result.message)
        }
    }

    /// Records why a resource stays that is no work left. An empty reason is not reported.
    fn record_kept(&mut self, redactor: &Redactor, orphan: &Orphan, reason: &str) {
        if !reason.is_empty() {
            self.kept.entry(redactor.redact_text(reason)).or_default().push(orphan.label.clone());
        }
    }

    /// Records why a resource stays that nothing declares.
    fn record_leftover(&mut self, redactor: &Redactor, orphan: &Orphan, reason: &str) {
        let is_requested = self.options.packages || !orphan.is_package();
        let is_work_left = orphan.is_work_left(reason) && is_requested;
        if let Some(destroy) = &self.run.options.destroy {
            destroy.is_incomplete.fetch_or(is_work_left, Ordering::Relaxed);
        }
        if is_work_left && !self.run.is_destroy() {
            let group = (redactor.redact_text(reason), orphan.is_adoptable());
            self.leftovers.entry(group).or_default().push(orphan.label.clone());
        } else {
            self.record_kept(redactor, orphan, reason);
        }
    }

    /// Reports the removals collected for a task, unless it succeeded without changes.
    fn report_task(&self, task: &mut TaskRemovals, result: TaskResult) {
        let changes = std::mem::take(&mut task.changes);
        if !changes.is_empty() || result.status != Status::Ok {
            let changed = if changes.is_empty() { result.changed } else { Changed::Yes };
            self.report(
                task.name.clone(),
                TaskResult { changes, changed, elapsed: task.elapsed, ..result },
            );
        }
    }

    /// Counts a result and emits its events, including change fingerprints if the run computes
    /// them.
    fn report(&self, name: Arc<TaskInfo>, mut result: TaskResult) {
        result.seals = self
            .run
            .options
            .fingerprinter
            .as_ref()
            .map(|fingerprinter| fingerprinter.fingerprint_changes(&result.changes, false))
            .unwrap_or_default();
        statistics::count_result(self.run, self.host, &name.module, &result);
        if self.run.mode.is_apply() {
            return report_result(self.run, name, self.host, result);
        }
        // A plan has one result for each task, even if its resources are removed at several points.
        self.run.pruning.with_host(self.host, |state| match state.planned.get_mut(&name.id) {
            Some((_, earlier)) => {
                result.changes.splice(..0, std::mem::take(&mut earlier.changes));
                result.seals.splice(..0, std::mem::take(&mut earlier.seals));
                *earlier = result;
            }
            None => {
                state.planned.insert(name.id, (name, result));
            }
        });
    }

    /// Emits the events for the removals that a plan has collected.
    fn report_planned_removals(&self) {
        let planned =
            self.run.pruning.with_host(self.host, |state| std::mem::take(&mut state.planned));
        planned
            .into_values()
            .for_each(|(task, result)| report_result(self.run, task, self.host, result));
    }

    fn warn_about_undecided<'o>(&self, orphans: impl Iterator<Item = &'o Orphan>) {
        let labels: Vec<String> = orphans.map(|orphan| orphan.label.clone()).collect();
        // The apply knows the tasks that a plan does not.
        let is_known = self.run.pruning.with_host(self.host, |state| state.unknown_tasks == 0);
        if is_known && !labels.is_empty() {
            let (listed, _) = self.format_labels(&labels);
            let text = format!("a skipped or moved task may still declare {listed}");
            self.warn_about_work_left(&text, &labels, true);
        }
    }

    /// Every warning about a resource is work left, until the resource is removed or settled.
    fn warn_about_work_left(&self, text: &str, labels: &[String], can_drop: bool) {
        self.run.pruning.has_undecided.store(true, Ordering::Relaxed);
        let hints = self.run.settle_hints(self.run.options.project.as_deref(), labels, can_drop);
        self.warnings.add_with_hints(self.host, format!("the prune is incomplete: {text}"), hints);
    }

    fn warn_about_kept_resources(&self) {
        let describe = |labels: &[String], reason: &str| match self.format_labels(labels) {
            (labels, 1) => format!("{labels} is no longer declared but is kept: {reason}"),
            (labels, _) => format!("{labels} are no longer declared but are kept: {reason}"),
        };
        // One user's ledger may keep what that of its creator has removed.
        let removed: HashSet<String> = self.run.pruning.with_host(self.host, |state| {
            let removed = state.requested.iter().filter(|(_, is_removed)| *is_removed);
            removed.map(|(orphan, _)| orphan.label.clone()).collect()
        });
        for ((reason, is_adoptable), labels) in &self.leftovers {
            let left = Vec::from_iter(labels.iter().filter(|it| !removed.contains(*it)).cloned());
            if !left.is_empty() {
                self.warn_about_work_left(&describe(&left, reason), &left, *is_adoptable);
            }
        }
        if self.run.is_destroy() || self.run.fleet.options.verbosity > 0 {
            for (reason, labels) in &self.kept {
                self.warnings.add(self.host, describe(labels, reason));
            }
        }
    }

    /// Returns the distinct labels as a list for a message, and their number.
    fn format_labels(&self, labels: &[String]) -> (String, usize) {
        let limit =
            if self.run.fleet.options.verbosity > 0 { usize::MAX } else { MAX_LISTED_RESOURCES };
        let labels: IndexSet<&str> = labels.iter().map(String::as_str).collect();
        let listed = labels.iter().copied().take(limit).collect::<Vec<_>>().join(", ");
        match labels.len().saturating_sub(limit) {
            0 => (listed, labels.len()),
            omitted => (format!("{listed} and {omitted} more (listed with `-v`)"), labels.len()),
        }
    }
}
