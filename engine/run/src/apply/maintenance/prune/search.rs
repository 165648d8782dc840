//! Collects a host's orphans (resources that are no longer declared) from the ledgers of all users
//! that the project has used there.

use crate::apply::maintenance::record::{MachineRecord, Relation};
use crate::apply::maintenance::work_left::is_whole_success;
use crate::apply::run::Run;
use crate::apply::run::grouped_warnings::GroupedWarnings;
use crate::apply::run::progress::HostExit;
use crate::apply::run::records::queries::Login;
use crate::apply::run::redaction::Redactor;
use host::ledger::{Commit, Inspection, Orphan, Query, RunReport, TaskSummary};
use indexmap::IndexSet;
use language::diagnostic::{Kind, Result};
use protocol::ledger::TaskOwner;
use protocol::model::resource::ResourceId;
use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

/// The orphans in one user's ledger.
pub(super) struct LedgerOrphans {
    pub(super) login: Login,
    pub(super) orphans: Vec<Orphan>,
    /// How many resources the project has in this ledger.
    pub(super) managed_count: usize,
    /// True if the project still declares any access in this ledger.
    pub(super) declares_access: bool,
    /// The commit of the last successful apply on the host.
    pub(super) last_commit: Option<Commit>,
    /// Masks the secrets in names.
    pub(super) redactor: Arc<Redactor>,
    /// The other projects and host names that have resources in this ledger.
    pub(super) other_names: Vec<TaskOwner>,
    /// The project's roles that have resources in this ledger.
    pub(super) roles: BTreeSet<String>,
}

impl LedgerOrphans {
    /// Returns the secrets that the ledger has masked in the labels of these orphans. Other secrets
    /// are left out, because a resource that matched one by chance would get no undo data.
    pub(super) fn secrets_in<'a>(&'a self, orphans: &'a [Orphan]) -> impl Iterator<Item = &'a str> {
        self.redactor.secret_strings().filter(|secret| {
            orphans
                .iter()
                .any(|orphan| orphan.change_name.contains(secret) && !orphan.label.contains(secret))
        })
    }
}

impl Run {
    /// Returns a host's orphans. If the run was incomplete there, they are only the access
    /// whose play the host has finished. A ledger that cannot be read fails the host.
    pub(super) async fn find_orphans(
        &self,
        host: &str,
        warnings: &GroupedWarnings,
    ) -> Vec<LedgerOrphans> {
        if !self.records.ledger_usage.has_play(host) {
            let hint = "if the project used to manage it, its accounts and keys remain: see `engine destroy --check --limit HOST`";
            warnings.add_with_hints(
                host,
                "nothing is pruned, because no play selected the host".into(),
                vec![hint.into()],
            );
            return Vec::new();
        }
        let Some(mut report) = self.run_report(host) else { return Vec::new() };
        let is_complete = !self.is_stopped() && report.run.hosts.iter().all(|run| run.complete);
        let revocable = if is_complete { HashSet::new() } else { self.revocable_access(host) };
        if !is_complete {
            let (has_requested, skipped_count) = self
                .pruning
                .with_host(host, |state| (!state.requested.is_empty(), state.unknown_tasks));
            let counts = self.progress.counts_of(host).filter(|_| !self.mode.is_apply());
            let warning = if counts.is_some_and(|(counts, _)| counts.undecided > skipped_count) {
                "some tasks are known only after apply, so the plan cannot show what is no longer declared"
            } else if !revocable.is_empty() {
                "only access is pruned, because the run did not complete every task"
            } else if has_requested {
                "nothing more is pruned, because the run did not complete every task"
            } else {
                "nothing is pruned, because the run did not complete every task"
            };
            warnings.add(host, warning.into());
            // A plan still needs the ledgers, to judge its earlier removals.
            if revocable.is_empty() && (self.mode.is_apply() || !has_requested) {
                return Vec::new();
            }
            report.run.hosts.iter_mut().for_each(|run| run.complete = true);
        }
        let ledgers = self.orphans_in_ledgers(host, &report, warnings).await.map(|mut ledgers| {
            for ledger in ledgers.iter_mut().filter(|_| !is_complete) {
                ledger.orphans.retain(|orphan| revocable.contains(orphan.id()));
            }
            ledgers
        });
        ledgers.unwrap_or_else(|error| {
            let has_failed = error.kind == Kind::Failed;
            self.progress.remove_from_play(
                host,
                if has_failed { HostExit::Failed } else { HostExit::Unreachable },
            );
            self.progress.update_counts(host, |counts| {
                if has_failed { counts.failed += 1 } else { counts.unreachable += 1 }
            });
            warnings.add(host, format!("nothing is pruned: {}", error.summary));
            Vec::new()
        })
    }

    /// Returns the access to revoke on a host where the run was incomplete.
    fn revocable_access(&self, host: &str) -> HashSet<ResourceId> {
        let exit = self.progress.exit_reason(host);
        if self.is_aborted() || matches!(exit, Some(HostExit::Unreachable | HostExit::Stale)) {
            return HashSet::new();
        }
        let candidates = self.pruning.with_host(host, |state| {
            let requested: HashSet<_> =
                state.requested.iter().map(|(orphan, _)| orphan.id()).collect();
            state.revocable.retain(|id, _| !requested.contains(id));
            std::mem::take(&mut state.revocable)
        });
        // A plan has seen the tasks that this run has not reached.
        let is_revocable = |(id, is_certain): &(ResourceId, bool)| {
            *is_certain || self.is_approved_by_plan(host, id)
        };
        candidates.into_iter().filter(is_revocable).map(|(id, _)| id).collect()
    }

    /// Drops the orphans that `--prune-only` and `--prune-except` leave out. What was created along with
    /// a resource, such as a user's home, follows that resource.
    fn apply_selection(&self, orphans: &mut Vec<Orphan>) {
        let selection = &self.options.prune_selection;
        let primary = orphans.iter().filter(|orphan| !orphan.is_companion);
        let selected_tasks: HashSet<TaskSummary> = primary
            .filter(|orphan| selection.includes(orphan))
            .map(|orphan| orphan.task.clone())
            .collect();
        let is_whole = selection.only.is_empty() && selection.except.is_empty();
        orphans.retain(|orphan| {
            if orphan.is_companion && !is_whole {
                selected_tasks.contains(&orphan.task) && !selection.excludes(orphan)
            } else {
                selection.includes(orphan)
            }
        });
    }

    /// Returns the orphans (resources that are no longer declared) in each of a host's ledgers,
    /// except those that tasks of another user still need.
    pub(super) async fn orphans_in_ledgers(
        &self,
        host: &str,
        report: &RunReport,
        warnings: &GroupedWarnings,
    ) -> Result<Vec<LedgerOrphans>> {
        let record = self.read_record(host).await?;
        let report = &mut report.clone();
        let operators = record
            .parts
            .iter()
            .filter(|part| record.is_other_operator(self.options.project.as_deref(), part));
        let homes = operators.filter_map(|part| part.summary.home.clone());
        self.pruning.with_host(host, |state| state.operator_homes.extend(homes));
        self.take_over_renamed_host(host, &record.summaries().collect::<Vec<_>>());
        // A destroy on a clone must not depend on its original, and keeps what that has applied.
        if !self.is_destroy() {
            for original in self.cloned_deployments(&record).await {
                if self.options.project.as_ref() == Some(&original.project) {
                    self.records.former_names.take_over(host, original);
                }
            }
        }
        let ledgers = loop {
            // The record has revealed more about what the run is responsible for.
            *report.scope = self.scope_on(host);
            report.run.hosts.iter_mut().for_each(|run| run.formerly = self.former_names_of(host));
            let ledgers = self.inspect_ledgers(&record, report).await?;
            if self.is_destroy() {
                break ledgers;
            }
            if !ledgers.iter().any(|(_, found)| self.take_over_deleted_projects(host, found)) {
                ledgers.iter().for_each(|(_, found)| self.warn_about_handovers(found));
                break ledgers;
            }
        };
        record.warn_about_unread_parts(warnings);
        for (_, inspection) in ledgers.iter().filter(|_| !self.is_destroy()) {
            self.report_moved_repository(&record, inspection, warnings);
        }
        // In a plan, an agent sees only the tasks that it planned itself, even if it shares its
        // ledger with another agent.
        let inspected_logins: Vec<Login> = ledgers.iter().map(|(login, _)| login.clone()).collect();
        let is_available = |login: &Login| {
            inspected_logins.contains(login)
                || self
                    .remotes
                    .agent_targets(host)
                    .iter()
                    .any(|(connection, _)| *connection == login.0)
        };
        let logins: IndexSet<Login> = inspected_logins
            .iter()
            .cloned()
            .chain(self.records.ledger_usage.logins(host))
            .filter(is_available)
            .collect();
        let last_success = record.generations().into_iter().rfind(|run| {
            is_whole_success(run) && self.relation_to(&record, run) != Relation::Foreign
        });
        let mut results = Vec::new();
        for (
            login,
            Inspection {
                mut orphans,
                managed_count,
                declares_access,
                secrets,
                other_names,
                roles,
                ..
            },
        ) in ledgers
        {
            self.apply_selection(&mut orphans);
            for other in logins.iter().filter(|other| **other != login) {
                if !orphans.is_empty() {
                    let needed_indices: HashSet<usize> = self
                        .query_ledger(other, &Query::Needed(report.clone(), orphans.clone()))
                        .await?;
                    // An orphan that is kept for another reason is still reported.
                    let is_orphan = |(index, orphan): &(usize, Orphan)| {
                        !needed_indices.contains(index)
                            || !orphan.is_undecided
                                && orphan
                                    .retention
                                    .as_ref()
                                    .is_some_and(|retention| !retention.is_permanent)
                    };
                    orphans = orphans
                        .into_iter()
                        .enumerate()
                        .filter(is_orphan)
                        .map(|(_, orphan)| orphan)
                        .collect();
                }
            }
            let secret_names = orphans
                .iter()
                .filter(|orphan| orphan.has_secret_name())
                .map(|orphan| &orphan.change_name);
            let redactor = Redactor::for_names(secrets.iter().chain(secret_names));
            let redactor = Arc::new(redactor.with_known(self.host_secrets.sent_to(host)));
            results.push(LedgerOrphans {
                last_commit: last_success.and_then(|run| run.commit.clone()),
                login,
                orphans,
                managed_count,
                declares_access,
                redactor,
                other_names,
                roles,
            });
        }
        Ok(results)
    }

    /// Reports work left if a host has this playbook and its history under another repository's name.
    /// A prune sees nothing that was applied under that name. It may be a fork, so the user decides.
    fn report_moved_repository(
        &self,
        record: &MachineRecord,
        inspection: &Inspection,
        warnings: &GroupedWarnings,
    ) {
        let generations = record.generations();
        for other in inspection.similar_deployments.iter().map(|overlap| &overlap.name) {
            let last = generations.iter().rfind(|run| run.project == other.project);
            let is_moved = other.host == record.recorded_name
                && self.is_same_playbook_elsewhere(&other.project)
                && last.and_then(|run| run.commit.as_ref()).is_some_and(|it| self.commit.has(it));
            if is_moved {
                self.pruning.has_undecided.store(true, std::sync::atomic::Ordering::Relaxed);
                let text = format!(
                    "the prune is incomplete: this repository was applied there as `{}`",
                    other.project
                );
                warnings.add_with_hints(&record.host, text, self.rename_hints(&other.project));
            }
        }
    }

    /// Compares the run's report with each part of a host's record. Fails if a part that the project
    /// has used cannot be read.
    async fn inspect_ledgers(
        &self,
        record: &MachineRecord,
        report: &RunReport,
    ) -> Result<Vec<(Login, Inspection)>> {
        let (project, query) = (self.options.project.as_deref(), Query::Inspect(report.clone()));
        let mut ledgers: Vec<(Login, Inspection)> = Vec::new();
        for part in &record.parts {
            let mut inspection: Inspection = self.query_ledger(&part.login, &query).await?;
            self.pruning.with_host(&record.host, |state| {
                inspection.orphans.retain(|orphan| !state.removed.contains(orphan.id()))
            });
            if self.is_destroy() {
                self.list_unreachable_resources(record, part, &inspection);
            }
            ledgers.push((part.login.clone(), inspection));
        }
        // If no other part has the project, only an unread one can show that there is nothing to do.
        let needs_all = self.is_destroy()
            && ledgers.iter().all(|(_, inspection)| inspection.managed_count == 0);
        let needed = record.unread.iter().find(|part| {
            needs_all || record.has_used(project, &part.user) || report.users.contains(&part.user)
        });
        needed.map_or(Ok(ledgers), |part| Err(part.error.clone()))
    }
}
