//! Drift detection: each host compares itself with the state recorded in its ledgers. This changes
//! nothing and needs no playbook.

use super::record::{MachineRecord, RecordPart, Relation};
use super::work_left::{self, WorkKind, WorkLeft};
use crate::apply::run::Run;
use crate::apply::run::grouped_warnings::GroupedWarnings;
use crate::apply::run::progress::HostExit;
use crate::apply::run::redaction::Redactor;
use crate::apply::task::own_tasks::{recorded_task_info, report_result};
use futures::future::BoxFuture;
use host::ledger::{
    DriftReport, DriftScope, Generation, Leftover, Query, TaskDrift, matches_label,
};
use language::diagnostic::{Diagnostic, Kind, Result};
use plan::event::{Changed, Event, Status, TaskResult};
use protocol::change::{Action, Change, ResourcePattern};
use protocol::wire::PendingHandler;
use serde::Serialize;
use std::collections::{BTreeSet, HashSet};
use std::path::Path;
use std::sync::Arc;
use transport::ConnectionKind;

/// The change kind that represents a pending handler.
pub(crate) const PENDING_HANDLER: &str = protocol::kind::Kind::Handler.name();

const CHECK_ACCESS: &str = "check the accounts, keys and sudo rules";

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
    record: MachineRecord,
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
        Box::pin(async move { self.check_drift_and_work(hosts, project, ignored).await.0 })
    }

    /// Like `check_drift`, but also returns what earlier runs have left to do.
    pub fn check_drift_and_work<'a>(
        &'a self,
        hosts: &'a [String],
        project: Option<&'a str>,
        ignored: &'a [ResourcePattern],
    ) -> BoxFuture<'a, (DriftCoverageGaps, Vec<WorkLeft>)> {
        Box::pin(async move {
            let drifts = futures::future::join_all(
                hosts.iter().map(|host| self.read_host_drift(host, project)),
            )
            .await;
            let mut results: Vec<(String, Result<HostDrift>)> =
                hosts.iter().cloned().zip(drifts).collect();
            let drifts: Vec<&HostDrift> =
                results.iter().filter_map(|(_, drift)| drift.as_ref().ok()).collect();
            let warnings = GroupedWarnings::default();
            for drift in &drifts {
                drift.record.warn_about_unread_parts(&warnings);
                self.warn_if_renamed(&drift.record);
            }
            let mut work = self.find_work_left(&drifts, project, ignored);
            work.extend(self.find_unrecorded_hosts(&drifts, project, ignored));
            let checked_hosts: HashSet<&String> = hosts.iter().collect();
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
            for (host, result) in results {
                match result {
                    Ok(drift) => {
                        gaps.unchecked.extend(unchecked_delegated_tasks(&drift, &checked_hosts));
                        gaps.unchecked.extend(self.report_drift(&host, drift, ignored, &warnings))
                    }
                    Err(error) => self.report_unread_ledger(&host, &error),
                }
            }
            warnings.emit(self);
            (gaps, work)
        })
    }

    /// Says why a host may no longer have the end state of a plan that was applied to it.
    /// Returns `None` if it still has it.
    pub(crate) async fn change_since(
        &self,
        host: &str,
        applied: &protocol::wire::AppliedPlanRecord,
    ) -> Result<Option<&'static str>> {
        let HostDrift { record, reports, has_unread_ledger, .. } =
            self.read_host_drift(host, self.options.project.as_deref()).await?;
        let mut runs = record.generations();
        runs.retain(|run| self.relation_to(&record, run) == Relation::Own);
        // The plan may itself be an undo. A run without changes may have no entry.
        let own = runs.iter().position(|run| run.id == applied.run);
        let is_later =
            |position: usize| own.map_or(runs[position].began > applied.when, |own| position > own);
        let later = || (0..runs.len()).filter(|position| is_later(*position)).map(|it| runs[it]);
        Ok(if later().any(|run| run.is_undo || run.is_destroy) {
            Some("has had an undo or a destroy since")
        } else if later().any(|run| run.has_changed) {
            Some("was changed by a later apply")
        } else if has_unread_ledger {
            Some("has records that cannot be read")
        } else {
            let has_drift = reports.iter().any(|report| !report.tasks.is_empty());
            has_drift.then_some("differs from its recorded state, as `engine drift` shows")
        })
    }

    /// Asks the agent of each user to compare the host with that user's ledger.
    async fn read_host_drift(&self, host: &str, project: Option<&str>) -> Result<HostDrift> {
        let record = self.read_record(host).await?;
        let originals = self.cloned_deployments(&record).await;
        let query = Query::Drift(DriftScope {
            originals: originals.into_iter().map(|owner| owner.host).collect(),
            host: record.recorded_name.clone(),
            project: project.map(str::to_owned),
            inventory: self.inventory_id().clone(),
        });
        let users: BTreeSet<String> =
            record.deployments(project).flat_map(|used| used.users.clone()).collect();
        let mut drift = HostDrift::default();
        for user in record.unread.iter().map(|part| &part.user) {
            drift.has_unread_ledger |=
                project.is_none() || user == "root" || record.has_used(project, user);
            drift.unrecorded_users.extend(users.get(user).cloned());
        }
        let generations = record.generations();
        for part in &record.parts {
            let mut report: DriftReport = self.query_ledger(&part.login, &query).await?;
            if !report.has_records && users.contains(&part.user) {
                drift.unrecorded_users.push(part.user.clone());
            }
            // Each operator has a copy of what a task manages below `~`.
            let is_personal = |task: &TaskDrift| {
                !record.has_used(Some(&task.project), &part.user)
                    && task.changes.iter().any(|change| part.is_in_home(Path::new(&change.name)))
            };
            report.tasks.retain(|task| {
                is_personal(task) || !is_superseded(&record, &generations, part, &task.project)
            });
            drift.reports.push(report);
        }
        Ok(HostDrift { record, ..drift })
    }

    /// Describes the hosts without a record, which may have been wiped. Most inventories have the
    /// controller only as a delegate, so it needs none, unless a project's name matches nothing.
    fn find_unrecorded_hosts(
        &self,
        drifts: &[&HostDrift],
        project: Option<&str>,
        ignored: &[ResourcePattern],
    ) -> Vec<WorkLeft> {
        let has_records = |drift: &HostDrift| drift.reports.iter().any(|it| it.has_records);
        let is_unknown_project = project.is_some() && !drifts.iter().any(|it| has_records(it));
        let is_exempt = |host: &str| {
            let connection = self.connection_and_user(host);
            let is_controller = connection.is_ok_and(|(it, _)| it.kind == ConnectionKind::Local);
            is_controller && !is_unknown_project
                || ignored.iter().any(|rule| matches_label(rule, &format!("host {host}")))
        };
        let message = match project {
            Some(project) => {
                format!("has no record of the project {project}, so nothing was checked")
            }
            None => "has no record of an apply, so nothing was checked".to_owned(),
        };
        let hint = "apply the playbook, or if the host is not managed, pass `--ignore 'host NAME'`";
        let unrecorded = drifts.iter().filter(|it| !has_records(it) && !it.has_unread_ledger);
        let hosts = unrecorded.map(|drift| &drift.record.host).filter(|host| !is_exempt(host));
        let describe = |host: &String| WorkLeft {
            hints: vec![hint.to_owned()],
            ..WorkLeft::new(host, WorkKind::NoRecord, message.clone())
        };
        hosts.map(describe).collect()
    }

    fn find_work_left(
        &self,
        drifts: &[&HostDrift],
        project: Option<&str>,
        ignored: &[ResourcePattern],
    ) -> Vec<WorkLeft> {
        let mut work = Vec::new();
        let is_ignored = |label: &str| ignored.iter().any(|rule| matches_label(rule, label));
        let all_reports = drifts.iter().flat_map(|drift| &drift.reports);
        let revoked = all_reports.flat_map(|report| &report.revoked_access);
        let mut revocations =
            work_left::Revocations::new(revoked.filter(|(_, access)| !is_ignored(&access.label)));
        for HostDrift { record, reports, .. } in drifts {
            work.extend(work_left::unfinished_runs(record, project, self.inventory_id()));
            let drifted_projects = reports
                .iter()
                .flat_map(|report| &report.tasks)
                .filter(|task| !task.changes.is_empty())
                .map(|task| task.project.as_str())
                .collect();
            work.extend(work_left::undone_runs(record, &drifted_projects, self.inventory_id()));
            let declared: HashSet<_> =
                reports.iter().flat_map(|report| &report.declared_access).collect();
            let is_undeclared =
                |it: &&Leftover| !declared.contains(&it.id) && !declared.contains(&*it.id.whole());
            let due = reports.iter().flat_map(|report| &report.due_removals);
            let undecided = reports.iter().flat_map(|report| &report.undecided);
            let access = reports.iter().flat_map(|report| &report.undeclared_access);
            for (kind, mut leftovers) in [
                (WorkKind::Removal, due.collect::<Vec<_>>()),
                (WorkKind::Undecided, undecided.collect()),
                (WorkKind::Access, access.filter(is_undeclared).collect()),
            ] {
                leftovers.retain(|leftover| !is_ignored(&leftover.label));
                work.extend(self.describe_leftovers(&record.host, kind, &leftovers));
            }
            work.extend(revocations.missed_by(record, &declared, self.inventory_id()));
            for gap in record.summaries().flat_map(|part| &part.gaps) {
                let (cause, check) = if gap.is_in_handlers {
                    let cause =
                        "the record of pending handlers was damaged, so some may not have run";
                    (cause, "restart the services that may have old settings")
                } else if gap.run.is_some() {
                    (
                        "a run could not be recorded, so it is not known what it declared",
                        CHECK_ACCESS,
                    )
                } else {
                    ("the ledger was damaged, so it is not known what it declared", CHECK_ACCESS)
                };
                let message = format!("{cause} ({})", gap.path);
                let owner = record.deployments(project).next().map(|used| &*used.owner.project);
                let settle = self.settle_command(owner, &["record *".to_owned()]);
                work.extend((!is_ignored(&gap.label())).then(|| WorkLeft {
                    hints: vec![format!("{check}, then: `{settle} --keep`")],
                    ..WorkLeft::new(&record.host, WorkKind::RecordGap, message)
                }));
            }
        }
        let records: Vec<&MachineRecord> = drifts.iter().map(|drift| &drift.record).collect();
        work.extend(work_left::older_commits(&records, project, self.inventory_id()));
        work
    }

    /// Describes each resource. Many similar ones share their hints, and a line in a report.
    fn describe_leftovers(&self, host: &str, kind: WorkKind, all: &[&Leftover]) -> Vec<WorkLeft> {
        const MAX_SEPARATE_LINES: usize = 3;
        let (state, state_of_many) = match kind {
            WorkKind::Undecided => ("may no longer be declared", "may no longer be declared"),
            WorkKind::Access => (
                "is no longer declared, but still grants access",
                "are no longer declared, but still grant access",
            ),
            _ => (
                "is no longer declared, but still exists",
                "are no longer declared, but still exist",
            ),
        };
        let mut groups: indexmap::IndexMap<_, Vec<String>> = indexmap::IndexMap::new();
        for Leftover { label, project, is_created, is_adoptable, .. } in all {
            groups.entry((project, *is_created, *is_adoptable)).or_default().push(label.clone());
        }
        let mut work = Vec::new();
        for ((project, is_created, is_adoptable), labels) in groups {
            let is_many = labels.len() > MAX_SEPARATE_LINES;
            let summary = is_many.then(|| {
                let (first, rest) = labels.split_at(MAX_SEPARATE_LINES);
                format!("{} and {} more {state_of_many}", first.join(", "), rest.len())
            });
            for label in &labels {
                let named = if is_many { &labels[..] } else { std::slice::from_ref(label) };
                let can_drop = is_adoptable || kind != WorkKind::Removal;
                let mut hints = self.settle_hints(Some(project), named, can_drop);
                if is_created && kind != WorkKind::Undecided {
                    hints[0] = "to remove it, apply the playbook with `--prune`, which reports any reason to keep it".into();
                }
                let described = WorkLeft::new(host, kind, format!("{label} {state}"));
                work.push(WorkLeft { hints, summary: summary.clone(), ..described });
            }
        }
        work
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
                let change = Change::new(Action::Run, protocol::kind::Kind::Handler, &*handler);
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
            Kind::Unreachable => (HostExit::Unreachable, Status::Unreachable),
            _ => (HostExit::Failed, Status::Failed),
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

/// Returns a host's delegated tasks, unless the check covers the machines that have their records.
fn unchecked_delegated_tasks(
    drift: &HostDrift,
    checked_hosts: &HashSet<&String>,
) -> Vec<UncheckedTask> {
    drift
        .reports
        .iter()
        .flat_map(|report| &report.delegated)
        .filter(|(_, delegates)| {
            delegates.is_empty()
                || delegates.iter().any(|delegate| !checked_hosts.contains(delegate))
        })
        .flat_map(|(tasks, _)| tasks)
        .map(|task| UncheckedTask {
            host: drift.record.host.clone(),
            task: task.clone(),
            reason: "delegated to another host".into(),
        })
        .collect()
}

/// Returns true if the whole project has been applied since without this part's user. Another part
/// then has the current state.
fn is_superseded(
    record: &MachineRecord,
    generations: &[&Generation],
    part: &RecordPart,
    project: &str,
) -> bool {
    let has_run = |part: &RecordPart, run: &Generation| {
        part.summary.generations.iter().any(|own| own.id == run.id)
    };
    let runs = || generations.iter().filter(|run| run.project == project);
    let Some(own) = runs().rfind(|run| has_run(part, run)) else { return false };
    let is_later = |run: &Generation| !has_run(part, run) && run.number > own.number;
    runs()
        .rfind(|run| run.inventory == own.inventory && work_left::is_whole_success(run))
        .is_some_and(|run| {
            // A run without changes is recorded only in the parts whose tasks differ.
            let mut used = record
                .parts
                .iter()
                .filter(|other| has_run(other, run))
                .flat_map(|other| &other.summary.deployments);
            is_later(run)
                && run.has_changed
                && !used
                    .any(|used| used.owner.project == project && used.users.contains(&part.user))
        })
}
