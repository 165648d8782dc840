//! The run journal: each host records the steps that it has finished. Here, a step is one
//! journalled module request, so a task may have several. A run that resumes an interrupted one
//! replays their results, up to the first unfinished step.

use super::queries::has_separate_state;
use crate::apply::run::Run;
use crate::apply::run::connection_options::Target;
use host::ledger::{PartSummary, Query};
use indexmap::IndexSet;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::locks::lock;
use protocol::hash_map::HashMap;
use protocol::value::Map;
use protocol::wire::call_digest;
use protocol::wire::{JournalStep, Response, Status};
use remote::ResumedRun;
use std::sync::{Mutex, OnceLock};
use transport::{Become, Connection};

/// The journals of all hosts.
#[derive(Default)]
pub(crate) struct Journal {
    /// The ID of the run being resumed, if any.
    pub(crate) resumed_run_id: OnceLock<String>,
    pub(crate) hosts: Mutex<HashMap<String, HostJournal>>,
}

/// The journal of one host.
#[derive(Default)]
pub(crate) struct HostJournal {
    /// How often each step has occurred so far, by its digest.
    pub(crate) occurrences: HashMap<String, u32>,
    /// True once the host has reached a step that was not finished in the resumed run.
    pub(crate) is_past_resume_point: bool,
    /// Set once such a step has had effects, so that later results may be out of date.
    divergence: Option<Divergence>,
    /// The `raw` commands that no agent has recorded yet, with their results.
    pub(crate) unsent_steps: Vec<(Target, Box<JournalStep>, Map)>,
    /// True if the resumed run is known to have reached the host.
    was_reached: bool,
    pub(crate) wave_marker: Option<WaveMarker>,
    /// True if this run or the resumed one has written the marker.
    pub(crate) has_abandoned_wave: bool,
    /// The finished steps of the current task.
    pub(crate) finished_steps: Vec<FinishedStep>,
}

/// The step with which a resumed run has last departed from the interrupted one.
struct Divergence {
    command: Option<String>,
}

impl HostJournal {
    /// Returns true if the next step may take its result from the interrupted run.
    pub(crate) fn may_replay(&self, command: Option<&str>, is_handler: bool) -> bool {
        // Handlers may then be notified at other flushes than before, so a result could answer the
        // wrong notification.
        if is_handler && self.is_past_resume_point {
            return false;
        }
        // The items of a loop do not depend on the one that is retried.
        self.divergence
            .as_ref()
            .is_none_or(|last| command.is_some() && last.command.as_deref() == command)
    }
}

/// The journal entry that would mark a host's current wave as abandoned, and where it belongs.
#[derive(Clone)]
pub(crate) struct WaveMarker {
    /// The start of the batch.
    pub(crate) batch: u64,
    pub(crate) target: Target,
    pub(crate) step: Box<JournalStep>,
}

/// A finished step, with the connection and user that it ran as.
#[derive(Clone)]
pub(crate) struct FinishedStep {
    connection: Connection,
    user: Option<Become>,
    step: Box<JournalStep>,
    failed: bool,
}

/// Reserves the occurrence number that distinguishes a journalled module request from identical
/// ones. Dropping it unfinished releases the number, because the request will be sent again.
pub(crate) struct StepReservation<'a> {
    journal: &'a Journal,
    step: Option<Box<JournalStep>>,
}

impl StepReservation<'_> {
    /// Returns a copy of the reserved step, if there is one.
    pub(crate) fn step(&self) -> Option<Box<JournalStep>> {
        self.step.clone()
    }

    /// Takes the step out, so that dropping the reservation does not release its number.
    pub(crate) fn take(&mut self) -> Option<Box<JournalStep>> {
        self.step.take()
    }
}

impl Drop for StepReservation<'_> {
    fn drop(&mut self) {
        self.step.iter().for_each(|step| self.journal.release_occurrence(step));
    }
}

impl Journal {
    /// Wraps a journalled module request in a reservation that releases its occurrence number on
    /// drop, unless it is taken.
    pub(crate) fn reserve(&self, step: Option<Box<JournalStep>>) -> StepReservation<'_> {
        StepReservation { journal: self, step }
    }

    pub(crate) fn with_host<T>(&self, host: &str, update: impl FnOnce(&mut HostJournal) -> T) -> T {
        let mut hosts = lock(&self.hosts);
        match hosts.get_mut(host) {
            Some(journal) => update(journal),
            None => update(hosts.entry(host.to_owned()).or_default()),
        }
    }

    /// Like `with_host`, but returns the default for a host that has no journal, as in most plans.
    fn with_existing_host<T: Default>(
        &self,
        host: &str,
        update: impl FnOnce(&mut HostJournal) -> T,
    ) -> T {
        lock(&self.hosts).get_mut(host).map(update).unwrap_or_default()
    }

    /// Returns true if the host has reached a step that was not finished in the resumed run.
    pub(crate) fn is_past_resume_point(&self, host: &str) -> bool {
        self.with_host(host, |journal| journal.is_past_resume_point)
    }

    /// Returns the number of journalled module requests that the current task has finished on a
    /// host.
    pub(crate) fn finished_step_count(&self, host: &str) -> usize {
        self.with_existing_host(host, |journal| journal.finished_steps.len())
    }

    /// Discards the steps of the last attempt, because the task is being retried.
    pub(crate) fn discard_attempt(&self, host: &str, keep: usize) {
        self.with_existing_host(host, |journal| journal.finished_steps.truncate(keep));
    }

    /// Discards all but the first `keep` finished steps of the current task and releases their
    /// occurrence numbers, because they will run again.
    pub(crate) fn discard_steps_after(&self, host: &str, keep: usize) {
        let discarded = self.with_host(host, |journal| {
            journal.finished_steps.split_off(keep.min(journal.finished_steps.len()))
        });
        discarded.iter().for_each(|finished| self.release_occurrence(&finished.step));
    }

    /// Decrements the occurrence count of a step, so that it gets the same ID when it runs again.
    fn release_occurrence(&self, step: &JournalStep) {
        let digest = call_digest(&step.id);
        self.with_host(&step.host, |journal| {
            journal.occurrences.get_mut(digest).into_iter().for_each(|count| *count -= 1)
        });
    }

    /// Records that a step has run anew and has had effects, which ends the replay on its host.
    pub(crate) fn record_divergence(&self, step: &JournalStep) {
        self.with_host(&step.host, |journal| {
            journal.is_past_resume_point = true;
            journal.divergence = Some(Divergence { command: step.command.clone() });
        });
    }

    /// Removes and returns the unsent steps whose target is selected.
    pub(crate) fn take_unsent_steps(
        &self,
        host: &str,
        is_selected: impl Fn(&Target) -> bool,
    ) -> Vec<(Target, Box<JournalStep>, Map)> {
        self.with_existing_host(host, |journal| {
            journal.unsent_steps.extract_if(.., |(target, ..)| is_selected(target)).collect()
        })
    }

    /// Records a journalled module request as finished in the current task.
    pub(crate) fn record_response(
        &self,
        step: Box<JournalStep>,
        target: &Target,
        module: &str,
        response: &Response,
    ) {
        let is_new = !response.interrupted_state.is_some_and(|earlier| earlier.finished);
        if is_new && step.has_effects(response) {
            self.record_divergence(&step);
        }
        let failed = matches!(response.status, Status::Failed(_));
        self.with_host(&step.host.clone(), |journal| {
            journal.is_past_resume_point |= is_new && !modules::registry::is_read_only(module);
            journal.was_reached |= response.interrupted_state.is_some();
            journal.finished_steps.push(FinishedStep {
                connection: target.connection.clone(),
                user: target.user.clone(),
                step,
                failed,
            });
        });
    }
}

impl Run {
    /// Returns the run ID under which hosts record steps: that of the resumed run if there is one,
    /// and otherwise this run's.
    pub(crate) fn journal_run_id(&self) -> &str {
        self.records
            .journal
            .resumed_run_id
            .get()
            .map_or_else(|| self.records.started.id(), String::as_str)
    }

    /// The ID of the run that this one resumes.
    pub(crate) fn resumed_run(&self) -> Option<&str> {
        self.records.journal.resumed_run_id.get().map(String::as_str)
    }

    pub(crate) fn is_resumed_apply(&self) -> bool {
        self.mode.is_apply() && self.resumed_run().is_some()
    }

    /// Returns true if this run resumes one that has left no journal on a host.
    pub(crate) fn is_new_to_resumed_run(&self, host: &str) -> bool {
        self.is_resumed_apply()
            && !self.records.journal.with_host(host, |journal| journal.was_reached)
    }

    /// Resumes this project's last interrupted run.
    pub(crate) async fn resume(&self, hosts: &IndexSet<String>) -> Result<(), Vec<Diagnostic>> {
        let project = self.options.project.clone().unwrap_or_default();
        let runs_by_host = futures::future::join_all(
            hosts.iter().map(|host| self.interrupted_runs(host, &project)),
        )
        .await;
        // If a host is unreachable, its first task reports that. Run IDs start with a timestamp, so
        // the maximum is the latest.
        let mut last = runs_by_host.iter().flatten().flatten().max().cloned();
        if last.is_none() {
            let runs = self.interrupted_runs_of_root(&project, hosts.iter().zip(&runs_by_host));
            last = runs.await.into_iter().max();
        }
        let Some(last) = last else {
            let query_errors: Vec<Diagnostic> =
                runs_by_host.into_iter().filter_map(Result::err).map(|error| *error).collect();
            if !query_errors.is_empty() {
                // A host that could not be queried may still have an interrupted run.
                return Err(query_errors);
            }
            let error = Diagnostic::new(
                Kind::Input,
                format!("no run of the project {project} was interrupted on these hosts"),
            );
            return Err(vec![error.hint("omit `--resume` to run all tasks")]);
        };
        self.resume_run(last, project, hosts.iter().zip(&runs_by_host));
        Ok(())
    }

    /// Makes this run resume the run with ID `run`. `runs_by_host` lists the hosts, each with the
    /// IDs of its interrupted runs.
    pub(crate) fn resume_run<'a>(
        &self,
        run: String,
        project: String,
        runs_by_host: impl Iterator<Item = (&'a String, &'a Result<Vec<String>>)>,
    ) {
        let has_run =
            |runs: &Result<Vec<String>>| runs.as_ref().is_ok_and(|runs| runs.contains(&run));
        let hosts =
            runs_by_host.filter(|(_, runs)| has_run(runs)).map(|(host, _)| host.clone()).collect();
        let resumed = ResumedRun { project, run: run.clone(), hosts };
        for host in &resumed.hosts {
            self.records.journal.with_host(host, |journal| journal.was_reached = true);
        }
        self.remotes.set_resumed_run(resumed);
        // This is only called once, so it cannot fail.
        let _ = self.records.journal.resumed_run_id.set(run);
    }

    /// Queries a host for the IDs of the project's interrupted runs.
    pub(crate) async fn interrupted_runs(&self, host: &str, project: &str) -> Result<Vec<String>> {
        let (connection, _) = self.connection_and_user(host)?;
        let _permit = self.limits.forks.acquire().await;
        self.remotes.interrupted_runs(&connection, None, project).await
    }

    /// Returns the project's interrupted runs that root has recorded on the hosts that answered.
    /// The login user cannot list them if root's state directory is private.
    pub(crate) async fn interrupted_runs_of_root<'a>(
        &self,
        project: &str,
        runs_by_host: impl Iterator<Item = (&'a String, &'a Result<Vec<String>>)>,
    ) -> Vec<String> {
        let mut queries = Vec::new();
        for (host, runs) in runs_by_host {
            if runs.is_ok() {
                queries.push(async move { (host, self.query_root_journal(host, project).await) });
            }
        }
        let mut runs = Vec::new();
        for (host, result) in futures::future::join_all(queries).await {
            match result {
                Ok(host_runs) => runs.extend(host_runs),
                Err(error) => self.warn(
                    Diagnostic::input(format!(
                        "root's interrupted runs could not be read on {host}"
                    ))
                    .note(error.summary),
                ),
            }
        }
        runs
    }

    /// Returns true if a task of the host has the keyword `become`.
    pub(crate) fn plays_may_become(&self, host: &str) -> bool {
        let plays = lock(&self.upcoming_plays);
        let mut steps = plays.iter().flat_map(|play| play.outline.steps_of(host));
        steps.any(|entry| entry.step.context.innermost_keyword("become").is_some())
    }

    async fn query_root_journal(&self, host: &str, project: &str) -> Result<Vec<String>> {
        let (connection, become_user) = self.connection_and_user(host)?;
        if has_separate_state(&connection) && become_user.is_none() && !self.plays_may_become(host)
        {
            return Ok(Vec::new());
        }
        let own: PartSummary =
            self.query_ledger(&(connection.clone(), None), &Query::Summary).await?;
        if !own.root_has_records {
            return Ok(Vec::new());
        }
        let _permit = self.limits.forks.acquire().await;
        let (_, root) = self.login_as(&connection, "root")?;
        self.remotes.interrupted_runs(&connection, root.as_ref(), project).await
    }

    /// Clears the list of a finished task's journalled module requests. If something failed, or
    /// `may_have_failed`, but the host `continues`, tells the host that their results are accepted.
    pub(crate) async fn finish_journal_steps(
        &self,
        host: &str,
        continues: bool,
        may_have_failed: bool,
    ) {
        let finished = self
            .records
            .journal
            .with_existing_host(host, |journal| std::mem::take(&mut journal.finished_steps));
        if self.mode.is_apply()
            && continues
            && (may_have_failed || finished.iter().any(|finished| finished.failed))
        {
            for FinishedStep { connection, user, step, .. } in finished {
                self.remotes.mark_failure_final(&connection, user.as_ref(), step).await;
            }
        }
    }
}
