//! The scope of `engine undo`, what it leaves undone, and the recording of undo data in other runs.

use crate::apply::run::Run;
use crate::apply::run::grouped_warnings::GroupedWarnings;
use data_encoding::HEXLOWER;
use host::ledger::undo::{Rollout, UndoRecording, encode_undo_recording};
use language::locks::lock;
use plan::document::UndoSummary;
use protocol::ledger::TaskOwner;
use protocol::wire::Request;
use sha2::{Digest, Sha256};
use std::collections::{HashMap, HashSet};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

/// The runs that an undo reverts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum UndoTarget {
    /// The last apply that changed any of the hosts or failed, and the failed ones before it.
    LastApply,
    /// Like `LastApply`, provided that this is the ID of that apply. Nothing if it changed nothing.
    Apply(String),
    /// All runs after the one with this ID or start time.
    After(String),
    /// The runs with these IDs, oldest first.
    Runs(Vec<String>),
}

/// Undo data identifies such a task only by this text, so it cannot change.
pub(crate) const CHANGED_PASSWORD_REASON: &str = "the previous password cannot be restored";

/// The choices that the user has made for an undo.
#[derive(Debug, Clone, Copy, Default)]
pub struct UndoOptions {
    /// `--remove-packages`.
    pub removes_packages: bool,
    /// `--restore-revoked`.
    pub restores_revoked: bool,
    /// `--continue`.
    pub continues_unchecked: bool,
    /// True if nobody sees which run is selected, so that it must be this controller's own.
    pub requires_own_run: bool,
}

/// What an undo reverts. The runs that plan and apply it share one value.
#[derive(Debug)]
pub struct UndoScope {
    pub(crate) hosts: Vec<String>,
    /// Planning replaces this with the IDs of the runs that it selected, so that the apply reverts
    /// the same runs.
    pub(crate) target: Mutex<UndoTarget>,
    pub(crate) options: UndoOptions,
    /// The start of this controller's last apply, in microseconds since 1970, if it has failed.
    pub(crate) failed_attempt: Option<u64>,
    /// True if a host keeps the selected runs that had succeeded on it before its last change.
    pub(crate) keeps_successes: bool,
    /// True if nobody reviews the plan. A host that cannot be restored in full is then left alone.
    pub(crate) is_unattended: bool,
    /// For an unattended undo: the hosts on which a change has left no undo data.
    pub(crate) unrecorded_hosts: HashSet<String>,
    /// True if the runs have changed a password that the undo cannot restore, on any host.
    pub(crate) keeps_new_password: AtomicBool,
    /// True once the plan has found nothing to revert on the implicit `localhost`.
    pub(crate) spares_implicit_host: AtomicBool,
    /// The runs that each host had recorded when the undo was planned, with their numbers of ends.
    pub(crate) planned_histories: Mutex<HashMap<String, Vec<(String, usize)>>>,
    /// Why these runs were selected, and which were not.
    pub(crate) notes: Mutex<Vec<String>>,
    pub(crate) not_undone: GroupedWarnings,
    pub(crate) access_warnings: GroupedWarnings,
    /// What only `--restore-revoked` would restore.
    pub(crate) revoked: GroupedWarnings,
}

impl UndoScope {
    /// Creates the scope for reverting runs on these hosts.
    pub fn new(hosts: Vec<String>, target: UndoTarget, options: UndoOptions) -> UndoScope {
        UndoScope {
            hosts,
            keeps_successes: matches!(target, UndoTarget::LastApply | UndoTarget::Apply(_)),
            target: Mutex::new(target),
            options,
            is_unattended: false,
            failed_attempt: None,
            unrecorded_hosts: HashSet::new(),
            keeps_new_password: false.into(),
            spares_implicit_host: false.into(),
            planned_histories: Mutex::default(),
            notes: Mutex::default(),
            not_undone: GroupedWarnings::default(),
            access_warnings: GroupedWarnings::default(),
            revoked: GroupedWarnings::default(),
        }
    }

    /// Creates the scope that repeats the undo of a saved plan.
    pub fn from_summary(hosts: Vec<String>, summary: &UndoSummary) -> UndoScope {
        let UndoSummary { removes_packages, restores_revoked, continues_unchecked, .. } = *summary;
        let options = UndoOptions {
            removes_packages,
            restores_revoked,
            continues_unchecked,
            requires_own_run: false,
        };
        let scope = UndoScope::new(hosts, UndoTarget::Runs(summary.runs.clone()), options);
        UndoScope { keeps_successes: summary.keeps_successes, ..scope }
    }

    /// Sets the start of a failed apply that the hosts may not have recorded.
    #[must_use]
    pub fn after_failure(self, failed_attempt: Option<u64>) -> UndoScope {
        UndoScope { failed_attempt, ..self }
    }

    /// Makes the undo change nothing on a host that it cannot restore in full.
    #[must_use]
    pub fn unattended_after(self, run: &Run) -> UndoScope {
        let unrecorded_hosts = lock(&run.records.unrecorded_hosts).clone();
        let keeps_new_password = run.records.has_changed_password.load(Ordering::Relaxed).into();
        UndoScope { is_unattended: true, unrecorded_hosts, keeps_new_password, ..self }
    }

    /// Returns what stays only for lack of `--restore-revoked`, each with its hosts.
    pub fn take_revoked(&self) -> Vec<String> {
        self.revoked.take().into_iter().map(|line| line.summary).collect()
    }

    /// Returns sentences that explain the selection of runs.
    pub fn take_notes(&self) -> Vec<String> {
        std::mem::take(&mut *lock(&self.notes))
    }

    /// Returns the runs selected for undo and what was not restored, and clears those lists.
    pub fn take_summary(&self) -> UndoSummary {
        let lines = |warnings: &GroupedWarnings| -> Vec<String> {
            warnings.take().into_iter().map(|warning| warning.summary).collect()
        };
        let mut summary = UndoSummary::default();
        if let UndoTarget::Runs(runs) = &*lock(&self.target) {
            summary.runs.clone_from(runs);
        }
        summary.keeps_successes = self.keeps_successes;
        summary.removes_packages = self.options.removes_packages;
        summary.restores_revoked = self.options.restores_revoked;
        summary.continues_unchecked = self.options.continues_unchecked;
        summary.unrestored = lines(&self.not_undone);
        summary.access_warnings = lines(&self.access_warnings);
        summary
    }
}

impl Run {
    /// Returns true if this run is for [`Run::undo`].
    pub fn is_undo(&self) -> bool {
        self.options.undo_scope.is_some()
    }

    /// Returns the ID under which hosts keep this run's undo data. A resumed run adds to the data of
    /// the interrupted one, so that both are undone together.
    pub fn undo_id(&self) -> &str {
        self.journal_run_id()
    }

    /// Adds to `hosts` the delegates on which this run has done nothing for any other host.
    pub fn with_delegates(&self, mut hosts: Vec<String>) -> Vec<String> {
        let mut delegates = self.records.ledger_usage.delegates();
        let selected: HashSet<&String> = hosts.iter().collect();
        for (host, ..) in self.progress.counts() {
            delegates.remove(&host);
            if !selected.contains(&host)
                && !delegates.is_empty()
                && let Some(report) = self.run_report(&host)
            {
                delegates.retain(|delegate| !report.scope.delegates.contains(delegate));
            }
        }
        if !hosts.is_empty() {
            hosts.extend(delegates);
        }
        hosts
    }

    /// Returns how a host records this run's changes; `None` if it does not.
    pub(crate) fn undo_recording(&self, host: &str, rollout: Rollout) -> Option<UndoRecording> {
        // A destroy is meant to leave nothing behind.
        let is_recorded = self.mode.is_apply() && self.options.destroy.is_none();
        let project = self.options.project.clone().filter(|_| is_recorded)?;
        let mut keys = self.team_keys(self.undo_id(), host);
        let key_owner = keys.0.is_empty().then(remote::user_at_machine);
        if key_owner.is_some() {
            keys = self.personal_undo_key(self.undo_id(), host);
        }
        let recording = UndoRecording::new(
            TaskOwner { project, host: host.to_owned() },
            self.undo_id().to_owned(),
            self.records.started.microseconds(),
            self.is_undo(),
            self.options.undo_limits,
        )
        .with_rollout(rollout)
        .with_controller(self.controller_id());
        let recording = recording.with_only_recorded_tasks(self.compiler.has_only_recorded_tasks());
        Some(recording.with_keys(keys, key_owner).with_inventory(self.inventory_id().clone()))
    }

    /// Returns what tells this controller from others with the same names, such as CI runners.
    pub(crate) fn controller_id(&self) -> Option<String> {
        let digest = |key| Sha256::new().chain_update("controller").chain_update(key).finalize();
        self.operator_key().map(|key| HEXLOWER.encode(&digest(key)[..6]))
    }

    /// Makes a host keep undo data for a request.
    pub(crate) fn keep_undo_data(&self, host: &str, rollout: Rollout, request: &mut Request) {
        request.recording.undo =
            self.undo_recording(host, rollout).as_ref().and_then(encode_undo_recording);
    }

    /// Marks a task as irreversible if the host could not keep undo data for it.
    pub(crate) fn check_undo_data(&self, host: &str, task: &str, failure: Option<String>) {
        if let Some(reason) = failure {
            lock(&self.records.unrecorded_hosts).insert(host.to_owned());
            self.record_irreversible(host, task, &format!("no undo data was kept: {reason}"));
        }
    }

    /// Records a task that has run a command. An undo cannot know that it changed nothing,
    /// even if the task reports that.
    pub(crate) fn record_command(&self, host: &str, task: &str) {
        if self.mode.is_apply() && self.options.project.is_some() {
            self.records.ledger_usage.record_command(host, format!("`{task}`"));
        }
    }

    /// Records a task whose effects an undo cannot revert.
    pub(crate) fn record_irreversible(&self, host: &str, task: &str, reason: &str) {
        if self.mode.is_apply() && self.options.project.is_some() {
            self.records.ledger_usage.record_irreversible(
                host,
                format!("`{task}`"),
                reason.to_owned(),
            );
        }
    }
}
