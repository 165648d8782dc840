//! Drift detection: each host compares itself with the state recorded in its ledgers. This changes
//! nothing and needs no playbook.

use super::ledgers::HostLedgers;
use super::{recorded_task_info, report_result};
use crate::apply::run::Run;
use crate::apply::run::grouped_warnings::GroupedWarnings;
use crate::apply::run::progress::HostExit;
use crate::apply::run::redaction::Redactor;
use futures::future::BoxFuture;
use host::ledger::{DriftReport, Query, TaskDrift};
use language::diagnostic::{Diagnostic, Kind, Result};
use plan::event::{Changed, Event, Status, TaskResult};
use protocol::change::{Action, Change, ResourcePattern};
use protocol::messages::PendingHandler;
use serde::Serialize;
use std::sync::Arc;

/// The change kind that represents a pending handler.
pub const PENDING_HANDLER: &str = "handler";

/// A host whose drift status is unknown.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnknownDrift {
    /// The host.
    pub host: String,
    /// The reason.
    pub why: UnknownDriftReason,
}

/// Why a host's drift status is unknown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UnknownDriftReason {
    /// No ledger mentions the host.
    NothingApplied,
    /// The ledger of root or of another `become` user was not read.
    Unread,
    /// The host could not be queried, or its ledger is corrupt. This is also reported as a failure.
    Failed,
}

/// Something on a host that `drift` could not compare.
#[derive(Debug, Clone, Serialize)]
pub struct UncheckedTask {
    /// The host's name.
    pub host: String,
    /// The name of a task, or a description of several.
    pub task: String,
    /// Why it could not be compared.
    pub reason: String,
}

/// The tasks and hosts that a drift check could not cover.
#[derive(Default)]
pub struct DriftCoverageGaps {
    /// The tasks that could not be compared.
    pub unchecked: Vec<UncheckedTask>,
    /// The hosts whose drift status is unknown.
    pub unknown_hosts: Vec<UnknownDrift>,
}

/// The drift reports from one host's ledgers.
#[derive(Default)]
struct HostDrift {
    reports: Vec<DriftReport>,
    /// The `become` users of recorded tasks for whom no record was found.
    unrecorded_users: Vec<String>,
    has_unread_ledger: bool,
}

impl Run {
    /// Reports each host's drift as plan events, except for ignored resources. Returns the number
    /// of tasks that could not be compared, and the hosts whose drift status is unknown.
    pub async fn drift(
        &self,
        hosts: &[String],
        project: Option<&str>,
        ignored: &[ResourcePattern],
    ) -> (usize, Vec<UnknownDrift>) {
        let gaps = self.check_drift(hosts, project, ignored).await;
        (gaps.unchecked.len(), gaps.unknown_hosts)
    }

    /// Like `drift`, but lists the tasks that were not compared.
    pub fn check_drift<'a>(
        &'a self,
        hosts: &'a [String],
        project: Option<&'a str>,
        ignored: &'a [ResourcePattern],
    ) -> BoxFuture<'a, DriftCoverageGaps> {
        Box::pin(async move {
            let query_host = async |(host, ledgers): (String, Result<HostLedgers>)| match ledgers {
                Ok(ledgers) => (host, self.read_host_drift(ledgers, project).await),
                Err(error) => (host, Err(error)),
            };
            let mut results = futures::future::join_all(
                self.read_ledgers(hosts).await.into_iter().map(query_host),
            )
            .await;
            let mut gaps = DriftCoverageGaps::default();
            results.retain(|(host, result)| {
                let should_report = result
                    .as_ref()
                    .map_or(true, |drift| drift.reports.iter().any(|report| report.has_records));
                let reason = match result {
                    Err(_) => Some(UnknownDriftReason::Failed),
                    Ok(drift) if drift.has_unread_ledger => Some(UnknownDriftReason::Unread),
                    Ok(_) => (!should_report).then_some(UnknownDriftReason::NothingApplied),
                };
                gaps.unknown_hosts
                    .extend(reason.map(|reason| UnknownDrift { host: host.clone(), why: reason }));
                should_report
            });
            let hosts = results.iter().map(|(host, _)| host.clone()).collect();
            self.observer.observe(&Event::PlayStarted {
                play: "drift".into(),
                hosts,
                free: false,
                checks: true,
                wave: None,
            });
            let warnings = GroupedWarnings::default();
            for (host, result) in results {
                match result {
                    Ok(drift) => {
                        gaps.unchecked.extend(self.report_drift(&host, drift, ignored, &warnings))
                    }
                    Err(error) => self.report_unread_ledger(&host, &error),
                }
            }
            warnings.emit(self);
            gaps
        })
    }

    /// Asks the agent of each user to compare the host with that user's ledger.
    async fn read_host_drift(
        &self,
        ledgers: HostLedgers,
        project: Option<&str>,
    ) -> Result<HostDrift> {
        let query = Query::Drift(ledgers.recorded_name.clone(), project.map(str::to_owned));
        let users_by_project = ledgers.users.iter().flat_map(|user| &user.summary.users);
        let users: Vec<&String> = users_by_project
            .filter(|(recorded_project, _)| project.is_none_or(|name| name == *recorded_project))
            .flat_map(|(_, users)| users)
            .collect();
        let mut drift = HostDrift {
            has_unread_ledger: ledgers.is_root_ledger_unread()
                || ledgers.unread_users.iter().any(|user| users.contains(&user)),
            ..HostDrift::default()
        };
        drift
            .unrecorded_users
            .extend(ledgers.unread_users.iter().filter(|user| users.contains(user)).cloned());
        for user in &ledgers.users {
            let report: DriftReport = self.query_ledger(&user.login, &query).await?;
            if !report.has_records && users.contains(&&user.content.user) {
                drift.unrecorded_users.push(user.content.user.clone());
            }
            drift.reports.push(report);
        }
        Ok(drift)
    }

    /// Emits the events for one host and returns the tasks that were not checked.
    fn report_drift(
        &self,
        host: &str,
        drift: HostDrift,
        ignored: &[ResourcePattern],
        warnings: &GroupedWarnings,
    ) -> Vec<UncheckedTask> {
        let is_reported = |change: &Change| {
            !ignored.iter().any(|rule| rule.matches_resource(&change.kind, &change.name))
        };
        let unchecked =
            |task: String, reason: String| UncheckedTask { host: host.to_owned(), task, reason };
        let unchecked_for_user = |user: &String| {
            unchecked(
                format!("the tasks that ran as {user}"),
                "that user's ledger is missing or unreadable".into(),
            )
        };
        let mut unchecked_tasks: Vec<UncheckedTask> =
            drift.unrecorded_users.iter().map(unchecked_for_user).collect();
        for report in drift.reports {
            let redactor = Redactor::for_names(&report.secrets);
            for mut task in report.tasks {
                task.changes.iter_mut().for_each(|change| redactor.redact_change(change));
                task.changes.retain(is_reported);
                self.report_task_drift(host, task, &redactor);
            }
            for PendingHandler { handler, play, .. } in report.pending_handlers {
                let change = Change::new(Action::Run, PENDING_HANDLER, &*handler);
                if is_reported(&change) {
                    let name = recorded_task_info(
                        "notified by an apply that did not run it",
                        PENDING_HANDLER,
                        &play,
                        &handler,
                        true,
                    );
                    let result = TaskResult {
                        changes: vec![change],
                        changed: Changed::Yes,
                        ..TaskResult::without_changes(Status::Ok, None)
                    };
                    report_result(self, name, host, result);
                }
            }
            report
                .conflicts
                .iter()
                .for_each(|conflict| warnings.add(host, redactor.redact_text(conflict)));
            unchecked_tasks
                .extend(report.unchecked.into_iter().map(|task| unchecked(task.name, task.reason)));
        }
        unchecked_tasks
    }

    /// Reports the drift of one recorded task as a task result. A failed comparison fails the host.
    fn report_task_drift(&self, host: &str, drift: TaskDrift, redactor: &Redactor) {
        let TaskDrift { task, project, last_applied, changes, failure, .. } = drift;
        let applied = last_applied
            .map(|(applied_at, applied_by)| format!("applied {applied_at} by {applied_by}, "))
            .unwrap_or_default();
        let name = recorded_task_info(
            &format!("{}: {applied}{project}", task.name),
            &task.module,
            &task.place,
            &task.invocation_digest,
            true,
        );
        let changed = if changes.is_empty() { Changed::No } else { Changed::Yes };
        let result = match failure {
            Some(failure) => {
                self.progress.remove_from_play(host, HostExit::Failed);
                TaskResult {
                    hint: failure.hint.map(Into::into),
                    ..TaskResult::without_changes(
                        Status::Failed,
                        Some(redactor.redact_text(&failure.message)),
                    )
                }
            }
            None => TaskResult::without_changes(Status::Ok, None),
        };
        report_result(self, name, host, TaskResult { changes, changed, ..result });
    }

    /// Reports that a host's ledger could not be read, and marks the host as failed or unreachable.
    pub(super) fn report_unread_ledger(&self, host: &str, error: &Diagnostic) {
        let (exit, status) = match error.kind {
            Kind::Failed => (HostExit::Failed, Status::Failed),
            _ => (HostExit::Unreachable, Status::Unreachable),
        };
        self.progress.remove_from_play(host, exit);
        self.progress.update_counts(host, |counts| {
            if exit == HostExit::Failed { counts.failed += 1 } else { counts.unreachable += 1 }
        });
        let (problem, hint) = (Some(Arc::new(error.clone())), error.hints.first().cloned());
        let result = TaskResult {
            problem,
            hint,
            ..TaskResult::without_changes(status, Some(error.summary.clone()))
        };
        report_result(
            self,
            recorded_task_info("read the ledger", "ledger", host, "", true),
            host,
            result,
        );
    }
}
