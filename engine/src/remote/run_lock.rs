//! One run at a time changes a host: the claim of a run, and how it waits for others.

use super::agent::Agent;
use crate::error::{Diagnostic, Kind, Result};
use modules::wire::{LockAnswer, PendingHandler, RunIdentity};
use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How often a host is asked whether it is free.
const PAUSE: Duration = Duration::from_millis(500);
/// How long it waits at least for what a run that is gone left to come to its end: a package manager takes minutes, not hours.
const LEFTOVER: Duration = Duration::from_secs(600);

/// A run that changes hosts.
pub struct LockingRun {
    /// What it tells other runs of itself.
    pub claim: RunIdentity,
    /// How long it waits for a host that another run changes.
    pub patience: Duration,
    /// Whom it tells that it waits, and what else should be known.
    pub tell: Arc<dyn Fn(Diagnostic) + Send + Sync>,
}

/// A run that broke off and is resumed.
pub(crate) struct ResumedRun {
    /// Its project.
    pub(crate) project: String,
    /// Its ID.
    pub(crate) run: String,
    /// The hosts that know of it.
    pub(crate) hosts: HashSet<String>,
}

impl ResumedRun {
    /// Checks again that the resumed run is still interrupted on a host, once the host's lock is held. Before that, the login user's agent
    /// cannot see whether the run only goes on as another user.
    ///
    /// # Errors
    /// The run has finished meanwhile, so that there is nothing to resume.
    pub(super) async fn look_again(&self, host: &str, login: &Agent) -> Result<()> {
        if !self.hosts.contains(host) || login.broken(&self.project).await?.contains(&self.run) {
            return Ok(());
        }
        let error = Diagnostic::new(Kind::Unreachable, format!("the apply that was to be resumed on {host} has come to its end by itself"));
        Err(Box::new(error.note("nothing was changed for this one").hint("without `--resume`, all of it is done once more")))
    }
}

/// The user who runs this program and the machine: `user@machine`.
pub(crate) fn somebody() -> String {
    let user = ["USER", "LOGNAME"].iter().find_map(|name| std::env::var(name).ok()).filter(|user| !user.is_empty());
    let user = user.or_else(super::own_name).unwrap_or_else(|| rustix::process::geteuid().as_raw().to_string());
    format!("{user}@{}", rustix::system::uname().nodename().to_string_lossy())
}

impl LockingRun {
    /// Acquires the lock on a host through an agent, waiting for another run up to the timeout, and starts the heartbeat. Returns the
    /// handlers that earlier runs left pending.
    pub(super) async fn take(&self, host: &str, agent: &Agent) -> Result<Vec<PendingHandler>> {
        let began = Instant::now();
        let (mut told, mut claimed) = (None, agent.claimed.clone());
        loop {
            let LockAnswer { holder, trouble, doing, owed, notices } = match claimed.take() {
                Some(claimed) => claimed,
                None => agent.lock(self.claim.clone()).await?,
            };
            if let Some(why) = trouble {
                (self.tell)(Diagnostic::input(format!("{host}: other runs will not wait for this one: {why}")));
            }
            notices.into_iter().for_each(|notice| (self.tell)(Diagnostic::input(format!("{host}: {notice}"))));
            let Some(holder) = holder else {
                agent.beat();
                return Ok(owed);
            };
            let RunIdentity { project, by, since, .. } = &holder;
            // Who does not want to wait at all does not.
            let patience = self.patience.max(doing.as_ref().filter(|_| !self.patience.is_zero()).map_or(Duration::ZERO, |_| LEFTOVER));
            let left = patience.saturating_sub(began.elapsed());
            let what = doing.map(|program| format!(": `{program}` comes to its end, though that run is gone")).unwrap_or_default();
            if left.is_zero() {
                let waited = if patience.is_zero() { String::new() } else { format!(" after {} s", patience.as_secs()) };
                let error =
                    Diagnostic::new(Kind::Unreachable, format!("{host} is still being changed by {by}, since {since}{waited}{what}"));
                let error = error.note(format!("by a run of the project {project}; nothing was changed for this one"));
                return Err(Box::new(error.hint("`--lock-timeout SECONDS` waits longer; a run that was killed holds nothing")));
            }
            let now = Some((holder.clone(), what.clone()));
            if told != now {
                (self.tell)(Diagnostic::input(format!("waiting for {host}: {by} changes it since {since} (project {project}){what}")));
                told = now;
            }
            tokio::time::sleep(left.min(PAUSE)).await;
        }
    }
}
