//! The host lock, which lets only one run change a host at a time.

use super::agent::Agent;
use language::diagnostic::{Diagnostic, Kind, Result};
use protocol::wire::{LockResponse, OrphanedAgent, RunIdentity};
use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How often to retry the lock on a busy host.
const LOCK_POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The minimum wait for a process left behind by a dead run. A package manager takes minutes, not
/// hours.
const LEFTOVER_PROCESS_TIMEOUT: Duration = Duration::from_secs(600);

/// A run that changes hosts.
pub struct LockingRun {
    /// Identifies this run to other runs.
    pub claim: RunIdentity,
    /// How long to wait for a host that another run has locked.
    pub lock_timeout: Duration,
    /// True if it locks and records only on hosts that have a ledger already.
    pub needs_ledger: bool,
    /// The warning callback. It is called, for example, when the run has to wait for a lock.
    pub tell: Arc<dyn Fn(Diagnostic) + Send + Sync>,
}

/// An interrupted run that is being resumed.
pub struct ResumedRun {
    /// The run's project.
    pub project: String,
    /// The run's ID.
    pub run: String,
    /// The hosts that have a record of the run.
    pub hosts: HashSet<String>,
}

impl ResumedRun {
    /// Rechecks that the resumed run is still interrupted on a host, now that the host's lock is
    /// held. Without the lock, the login user's agent cannot see whether the run is continuing as
    /// another user.
    ///
    /// # Errors
    /// The run has finished in the meantime, so there is nothing to resume.
    pub(super) async fn recheck_interrupted(&self, host: &str, login_agent: &Agent) -> Result<()> {
        if !self.hosts.contains(host)
            || login_agent.interrupted_runs(&self.project).await?.contains(&self.run)
        {
            return Ok(());
        }
        let error = Diagnostic::new(
            Kind::Unreachable,
            format!("the apply that was to be resumed on {host} has finished in the meantime"),
        );
        Err(Box::new(
            error
                .note("this run changed nothing on the host")
                .hint("omit `--resume` to run all tasks again"),
        ))
    }
}

/// Returns the current user and machine as `user@machine`.
pub fn user_at_machine() -> String {
    // Every request with undo data names it.
    static NAME: std::sync::LazyLock<String> = std::sync::LazyLock::new(find_user_at_machine);
    NAME.clone()
}

fn find_user_at_machine() -> String {
    let user = ["USER", "LOGNAME"]
        .iter()
        .find_map(|name| std::env::var(name).ok())
        .filter(|user| !user.is_empty());
    let user = user
        .or_else(super::current_user_name)
        .unwrap_or_else(|| rustix::process::geteuid().as_raw().to_string());
    format!("{user}@{}", rustix::system::uname().nodename().to_string_lossy())
}

impl LockingRun {
    /// Acquires the lock on a host through an agent, and starts the heartbeat. Waits for another
    /// run for up to the lock timeout (`lock_timeout`), and reports that through the warning callback
    /// (`tell`). The response has the handlers that earlier runs left pending.
    pub(super) async fn acquire_lock(&self, host: &str, agent: &Agent) -> Result<LockResponse> {
        let started_at = Instant::now();
        let (mut last_reported, mut initial_answer) = (None, agent.lock_result.clone());
        loop {
            // The handshake does not describe an orphaned agent.
            let (response, orphan) = match initial_answer.take().filter(|it| it.holder.is_none()) {
                Some(initial_answer) => (initial_answer, None),
                None => agent.lock(self.claim.clone()).await?,
            };
            let LockResponse {
                holder,
                write_error: lock_error,
                running_program: doing,
                notices,
                ..
            } = response.clone();
            let running_program = orphan.as_ref().map(|orphan| orphan.program.clone()).or(doing);
            let with_kill_hint = |message: Diagnostic| match &orphan {
                Some(OrphanedAgent { pid, .. }) => message.hint(format!(
                    "to end it and leave its work incomplete, run `kill {pid}` as {} on {host}",
                    agent.user
                )),
                None => message,
            };
            if let Some(why) = lock_error {
                (self.tell)(Diagnostic::input(format!(
                    "{host}: other runs will not wait for this one: {why}"
                )));
            }
            notices
                .into_iter()
                .for_each(|notice| (self.tell)(Diagnostic::input(format!("{host}: {notice}"))));
            let Some(holder) = holder else {
                agent.start_heartbeats();
                return Ok(response);
            };
            let RunIdentity { project, by, since, .. } = &holder;
            // A timeout of zero never waits, even for leftover processes.
            let timeout = self.lock_timeout.max(
                running_program
                    .as_ref()
                    .filter(|_| !self.lock_timeout.is_zero())
                    .map_or(Duration::ZERO, |_| LEFTOVER_PROCESS_TIMEOUT),
            );
            let remaining = timeout.saturating_sub(started_at.elapsed());
            let leftover_note = running_program
                .map(|program| {
                    format!(": `{program}` is still running, although that run has ended")
                })
                .unwrap_or_default();
            if remaining.is_zero() {
                let waited_note = if timeout.is_zero() {
                    String::new()
                } else {
                    format!(" after {} s", timeout.as_secs())
                };
                let error = Diagnostic::new(
                    Kind::Unreachable,
                    format!(
                        "{host} is still being changed by {by}, since {since}{waited_note}{leftover_note}"
                    ),
                );
                let error = error.note(format!(
                    "by a run of the project {project}; this run changed nothing on the host"
                ));
                return Err(Box::new(with_kill_hint(error).hint(
                    "`--lock-timeout SECONDS` waits longer; a killed run does not keep the lock",
                )));
            }
            let status = Some((holder.clone(), leftover_note.clone()));
            if last_reported != status {
                (self.tell)(with_kill_hint(Diagnostic::input(format!(
                    "waiting for {host}: {by} has been changing it since {since} (project {project}){leftover_note}"
                ))));
                last_reported = status;
            }
            tokio::time::sleep(remaining.min(LOCK_POLL_INTERVAL)).await;
        }
    }
}
