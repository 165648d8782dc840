//! Reads what the agents of a host have recorded about the project's runs.

use super::IMPLICIT_HOST;
use crate::apply::maintenance::record::{Relation, UnreadPart};
use crate::apply::run::Run;
use crate::apply::run::records::queries::Login;
use crate::apply::run::records::wave_checks::is_repeatable;
use host::ledger::journal::RecordKeys;
use host::ledger::undo::WaveChecks;
use host::ledger::undo::{LedgerRun, Rollout, StoredRun, UndoHistory};
use host::ledger::{Generation, Query, UnrecordedRun};
use language::diagnostic::{Diagnostic, Result};
use language::locks::read;
use protocol::ledger::TaskOwner;
use std::collections::BTreeSet;

/// A smaller difference between two clocks may be only the delay of the answer.
const MAX_LATENCY_MICROSECONDS: i64 = 2_000_000;

/// The records of all users on one host.
pub(super) struct HostHistory {
    pub(super) host: String,
    /// The host's name in the records, which differs after a rename.
    pub(super) recorded_name: String,
    /// Root is last.
    users: Vec<(Login, UndoHistory)>,
    /// The name and home of each user other than root. The home holds that user's undo data.
    pub(super) homes: Vec<(String, String)>,
    /// The users whose records cannot be read.
    unread_users: Vec<String>,
    /// The users that the project has run tasks as, and whose records were not found.
    pub(super) missing_users: BTreeSet<String>,
    /// The host's runs of all projects, oldest first.
    generations: Vec<(Generation, Relation)>,
    /// The IDs of the runs that changed this machine under a name that no host has now, with that name.
    stray_runs: BTreeSet<(String, String)>,
    /// The runs that the host could not record.
    unrecorded_runs: Vec<UnrecordedRun>,
    /// How far the host's clock is ahead of the controller's, in microseconds.
    clock_offset: i64,
}

impl Run {
    /// Reads the runs of this project and inventory from all parts of a host's record.
    pub(super) async fn read_undo_history(&self, host: &str) -> Result<HostHistory> {
        let record = self.read_record(host).await?;
        let project = self.options.project.clone().unwrap_or_default();
        let generations: Vec<(Generation, Relation)> = record
            .generations()
            .into_iter()
            .map(|run| (run.clone(), self.relation_to(&record, run)))
            .collect();
        let others = generations.iter().filter(|(_, relation)| *relation != Relation::Own);
        let foreign_ids: BTreeSet<String> = others.map(|(run, _)| run.id.clone()).collect();
        let owner = TaskOwner { project: project.clone(), host: record.recorded_name.clone() };
        let (query, scope) = (Query::UndoHistory(owner.clone()), self.scope_on(host));
        let (mut users, mut clock_offset) = (Vec::new(), 0);
        for part in &record.parts {
            let mut history: UndoHistory = self.query_ledger(&part.login, &query).await?;
            clock_offset = history.clock as i64 - host::ledger::clock() as i64;
            history.recorded.retain(|run| !foreign_ids.contains(&run.id));
            // A killed run is not in the ledger.
            history.stored.retain(|run| {
                match generations.iter().find(|(recorded, _)| recorded.id == run.id) {
                    Some((_, relation)) => *relation == Relation::Own,
                    None => scope.covers_inventory(&run.inventory),
                }
            });
            users.push((part.login.clone(), history));
        }
        let others = record.parts.iter().filter(|part| part.user != "root");
        let homes = others
            .filter_map(|part| Some((part.user.clone(), part.summary.home.clone()?)))
            .collect();
        let has_no_runs =
            users.iter().all(|(_, user)| user.stored.is_empty() && user.recorded.is_empty());
        let mut unread_users = Vec::new();
        for UnreadPart { user, error } in &record.unread {
            if user != "root" || record.has_used(Some(&project), user) {
                unread_users.push(user.clone());
            } else if has_no_runs {
                // Only root's records can show that there is nothing to undo.
                return Err(error.clone());
            } else {
                self.warn(
                    Diagnostic::input(format!("root's undo data could not be read on {host}"))
                        .hint("add `-K` if becoming root requires a password"),
                );
            }
        }
        if owner.host != host {
            self.warn_if_renamed(&record);
            self.records.former_names.take_over(host, owner);
        }
        let stray_runs = record
            .summaries()
            .flat_map(|summary| &summary.generations)
            .filter(|run| {
                run.has_changed
                    && run.host != IMPLICIT_HOST
                    && !read(&self.fleet.inventory).hosts.contains_key(&run.host)
            })
            .map(|run| (run.id.clone(), run.host.clone()))
            .collect();
        let missing_users = record
            .deployments(Some(&project))
            .flat_map(|used| used.users.union(&used.other_users))
            .filter(|user| record.parts.iter().all(|part| part.user != **user))
            .cloned()
            .collect();
        let gaps = record.summaries().flat_map(|summary| &summary.gaps);
        let unrecorded_runs = gaps
            .filter_map(|gap| gap.run.clone())
            .filter(|run| run.id_and_project.as_ref().is_none_or(|(_, other)| *other == project))
            .collect();
        let (host, recorded_name) = (record.host, record.recorded_name);
        Ok(HostHistory {
            homes,
            host,
            recorded_name,
            users,
            unread_users,
            missing_users,
            generations,
            stray_runs,
            unrecorded_runs,
            clock_offset: if clock_offset.abs() < MAX_LATENCY_MICROSECONDS {
                0
            } else {
                clock_offset
            },
        })
    }
}

impl HostHistory {
    /// Returns the positions and IDs of the project's runs, in the order in which the host saw them.
    pub(super) fn sequence(&self) -> Vec<(u64, &str)> {
        let stored = self.runs_with_undo_data().map(|run| (run.position(), run.id.as_str()));
        let ledger_only = self.ledger_only_runs().into_iter().map(|run| {
            let recorded = self.generations.iter().find(|(recorded, _)| recorded.id == run.id);
            // Earlier releases recorded whole seconds. Last is better than overlooked.
            let number = recorded.map_or(u64::MAX, |(recorded, _)| recorded.number);
            (
                if number % 1_000_000 < 100 { number.saturating_add(999_000) } else { number },
                run.id.as_str(),
            )
        });
        let mut sequence: Vec<(u64, &str)> = stored.chain(ledger_only).collect();
        sequence.sort_unstable();
        let mut seen = BTreeSet::new();
        sequence.retain(|(_, id)| seen.insert(*id));
        sequence
    }

    /// Converts a position on this host to the controller's clock, in which hosts can be compared.
    pub(super) fn to_controller_time(&self, position: u64) -> u64 {
        position.saturating_add_signed(-self.clock_offset)
    }

    /// Returns true if the host's last run has left no undo data and no record.
    pub(super) fn ends_with_unrecorded_run(&self) -> bool {
        let sequence = self.sequence();
        self.unrecorded_runs.iter().any(|run| {
            let id = run.id_and_project.as_ref().map(|(id, _)| id.as_str());
            sequence.iter().all(|(position, known)| *position < run.ended && Some(*known) != id)
        })
    }

    /// Returns true if a run has done nothing here but repeat commands of the run before it, as a
    /// scheduled apply does.
    pub(super) fn only_repeats_commands<'a>(&'a self, previous: &'a str, id: &'a str) -> bool {
        let parts = |id: &'a str| self.runs_with_undo_data().filter(move |run| run.id == id);
        let earlier: BTreeSet<&String> =
            parts(previous).flat_map(|run| &run.ends).flat_map(|end| &end.commands).collect();
        parts(id).all(|run| {
            !run.has_changes
                && run.has_succeeded()
                && run.ends.iter().all(|end| {
                    !end.commands.is_empty() && end.commands.iter().all(|it| earlier.contains(it))
                })
        })
    }

    /// Returns an apply of a playbook with shared plays that followed these runs and is not undone.
    pub(super) fn later_sibling(&self, runs: &[String]) -> Option<&Generation> {
        let last = self.generations.iter().rposition(|(run, _)| runs.contains(&run.id))?;
        let later = self.generations[last..].iter().rev();
        let mut projects = BTreeSet::new();
        later
            .filter(|(run, relation)| *relation == Relation::Sibling && run.has_changed)
            .map(|(run, _)| run)
            .find(|run| projects.insert(&run.project) && !run.is_undo && !run.is_destroy)
    }

    /// Returns the run with this ID, if it belongs to another project or inventory.
    pub(super) fn foreign_run(&self, id: &str) -> Option<&Generation> {
        let found = self
            .generations
            .iter()
            .find(|(run, relation)| run.id == id && *relation != Relation::Own);
        found.map(|(run, _)| run)
    }

    /// Returns the names outside the inventory under which these runs have changed this machine.
    pub(super) fn stray_names<'a>(
        &'a self,
        runs: &'a [String],
    ) -> impl Iterator<Item = &'a String> {
        self.stray_runs.iter().filter(|(id, _)| runs.contains(id)).map(|(_, name)| name)
    }

    /// Returns the hosts to which these runs have delegated tasks of this host.
    pub(super) fn delegates<'a>(&'a self, runs: &'a [String]) -> impl Iterator<Item = &'a String> {
        let stored = self.runs_with_undo_data().filter(|run| runs.contains(&run.id));
        stored.flat_map(|run| &run.ends).flat_map(|end| &end.delegates)
    }

    /// Returns the runs that have undo data, once for each user.
    pub(super) fn runs_with_undo_data(&self) -> impl Iterator<Item = &StoredRun> {
        self.users.iter().flat_map(|(_, user_history)| &user_history.stored)
    }

    /// Returns how these runs have paced their changes of this host.
    pub(super) fn rollout(&self, runs: &[String]) -> Rollout {
        let mut rollout = Rollout::default();
        for run in self.runs_with_undo_data().filter(|run| runs.contains(&run.id)) {
            rollout.merge(&run.rollout);
        }
        rollout
    }

    /// Returns the checks of the state before these runs, if they have changed this host in a wave.
    pub(super) fn checks_before(&self, runs: &[String]) -> WaveChecks {
        let (reverted, others): (Vec<_>, Vec<_>) =
            self.runs_with_undo_data().partition(|run| runs.contains(&run.id));
        if reverted.iter().all(|run| run.rollout.waves.is_empty()) {
            return WaveChecks::default();
        }
        let checks_of = |run: &StoredRun| {
            run.ends.iter().map(|end| &end.checks).rfind(|it| !it.is_empty()).cloned()
        };
        let start = reverted.iter().map(|run| run.position()).min();
        let mut earlier: Vec<_> = others
            .into_iter()
            .filter(|run| Some(run.position()) < start && run.has_succeeded())
            .collect();
        earlier.sort_by_key(|run| run.position());
        let mut checks = earlier.iter().rev().find_map(|run| checks_of(run)).unwrap_or_default();
        let (safe, altered) = checks.repeatable.into_iter().partition(is_repeatable);
        checks.repeatable = safe;
        checks.unrepeatable.extend(altered.into_iter().map(|check| check.name));
        for run in reverted {
            let own = checks_of(run).unwrap_or_default();
            checks.unrepeatable.extend(own.unrepeatable);
            checks.unrepeatable_ms =
                checks.unrepeatable_ms.max(own.unrepeatable_ms).max(run.rollout.wait_ms);
            if checks.repeatable.is_empty() {
                // These would test for the state that the undo reverts.
                checks.unrepeatable.extend(own.repeatable.into_iter().map(|check| check.name));
                // Earlier releases stored no checks, and nor does a run that is killed.
                let has_lost_checks =
                    run.rollout.wait_ms > 0 || run.ends.is_empty() && earlier.is_empty();
                checks
                    .unrepeatable
                    .extend(has_lost_checks.then(|| format!("the checks of the run {}", run.id)));
            }
        }
        checks
    }

    /// Returns the runs that are recorded only in a ledger.
    pub(super) fn ledger_only_runs(&self) -> Vec<&LedgerRun> {
        let finished_run_ids =
            self.runs_with_undo_data().flat_map(|run| &run.ends).map(|end| &end.run);
        let known_ids: BTreeSet<&String> =
            self.runs_with_undo_data().map(|run| &run.id).chain(finished_run_ids).collect();
        let recorded = self.users.iter().flat_map(|(_, user_history)| &user_history.recorded);
        recorded.filter(|run| !known_ids.contains(&run.id)).collect()
    }

    /// Returns the keys with which this host may have encrypted the data of these runs.
    pub(super) fn keys(&self, run: &Run, runs: &[String]) -> RecordKeys {
        let mut keys = RecordKeys::default();
        for stored in self.runs_with_undo_data().filter(|stored| runs.contains(&stored.id)) {
            let Some(host) = stored.host.as_ref().filter(|_| stored.has_changes) else { continue };
            keys.0.extend(run.team_keys(&stored.id, host).0);
            if !stored.key_owners.is_empty() {
                keys.0.extend(run.personal_undo_key(&stored.id, host).0);
            }
            if stored.has_stretched_key {
                keys.0.extend(run.personal_key(&stored.id, host).0);
            }
        }
        keys
    }

    /// Returns true if a run has failed on this host, or was refused, rolled back or killed.
    pub(super) fn has_failed(&self, id: &str) -> bool {
        let mut parts = self.runs_with_undo_data().filter(|run| run.id == id).peekable();
        parts.peek().is_some() && !parts.any(StoredRun::has_succeeded)
    }

    /// Returns true if some of the undo data of these runs is unreadable or missing.
    pub(super) fn lacks_data(&self, runs: &[String]) -> bool {
        !self.unread_users.is_empty()
            || self.runs_with_undo_data().any(|run| run.is_expired && runs.contains(&run.id))
    }

    /// Returns true if there is anything to revert or to report.
    pub(super) fn is_affected_by(&self, runs: &[String]) -> bool {
        !self.logins_with_changes(runs).is_empty() || !self.irreversible_changes(runs).is_empty()
    }

    /// Returns the logins of all users with records.
    pub(super) fn logins(&self) -> Vec<&Login> {
        self.users.iter().map(|(login, _)| login).collect()
    }

    pub(super) fn logins_with_changes(&self, runs: &[String]) -> Vec<(&str, &Login)> {
        let has_changes = |run: &StoredRun| run.has_changes && runs.contains(&run.id);
        let users = self
            .users
            .iter()
            .filter(|(_, user_history)| user_history.stored.iter().any(has_changes));
        users.map(|(login, user_history)| (user_history.user.as_str(), login)).collect()
    }

    /// Returns true if the latest run, ignoring applies that did nothing, is an unfinished undo.
    pub(super) fn ends_with_unfinished_undo(&self) -> bool {
        let significant =
            self.runs_with_undo_data().filter(|run| run.is_undo || run.is_significant());
        significant.max_by_key(|run| run.position()).is_some_and(StoredRun::is_unfinished_undo)
    }

    /// Returns what these runs have done without leaving undo data, each with the reason.
    pub(super) fn irreversible_changes(&self, runs: &[String]) -> Vec<(String, String)> {
        let mut irreversible_changes = Vec::new();
        for run in self.runs_with_undo_data().filter(|run| runs.contains(&run.id)) {
            irreversible_changes
                .extend(run.ends.iter().flat_map(|end| end.irreversible.iter().cloned()));
            for task in run.ends.iter().flat_map(|end| &end.unreported) {
                let reason = "these commands reported no change, but undo cannot verify that";
                irreversible_changes.push((task.clone(), reason.to_owned()));
            }
            let mut same_run = self.runs_with_undo_data().filter(|other| other.id == run.id);
            let has_ended = same_run
                .any(|part| part.began_on_resume || part.ends.iter().any(|end| end.run == run.id));
            if run.is_expired {
                let reason = "their undo data has expired (see `undo_runs` and `undo_megabytes`)";
                irreversible_changes
                    .push((format!("changes of the run {}", run.id), reason.to_owned()));
            } else if !has_ended && !run.is_undo && !run.has_only_recorded_tasks {
                let reason = "that run was interrupted before it could list them";
                irreversible_changes
                    .push((format!("any commands of the run {}", run.id), reason.to_owned()));
            }
        }
        for run in self.ledger_only_runs() {
            if run.has_changed && runs.contains(&run.id) {
                let reason = "this host has no undo data for them";
                irreversible_changes
                    .push((format!("changes of the run {}", run.id), reason.to_owned()));
            }
        }
        for user in &self.unread_users {
            let reason = "cannot become that user; add `-K` if that requires a password";
            irreversible_changes.push((format!("any changes made as {user}"), reason.to_owned()));
        }
        irreversible_changes
    }
}
