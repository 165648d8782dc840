//! The ledger: hosts write down the tasks that declare something, and how each run ended.

use crate::apply::run::progress::HostExit;
use crate::apply::run::settings::ReviewedPlan;
use crate::apply::run::{Run, tell};
use crate::error::{Diagnostic, Kind};
use crate::event::Counts;
use crate::playbook::short_name;
use crate::remote::{self, LockingRun};
use indexmap::IndexSet;
use modules::host::ledger::Query;
use modules::ledger;
use modules::ledger::HostRun;
use modules::wire::{PlanUse, RunIdentity};
use sha2::{Digest, Sha256};
use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// An ID of a task that is the same in every run and on every machine. It is made of the host, the name and the file, and of the line if
/// the task has no name.
pub(crate) fn declarer(host: &str, name: &str, module: &str, place: &str) -> String {
    let (file, line) = place.rsplit_once(':').unwrap_or((place, ""));
    let file = std::path::Path::new(file).file_name().unwrap_or_default().to_string_lossy();
    let own = name.rsplit(" : ").next().unwrap_or(name);
    let line = if short_name(own) == short_name(module) { line } else { "" };
    format!("{:.8x}", Sha256::digest([host, name, &file, line].join("\n")))
}

/// The ID and the start time of a run.
pub(crate) struct RunStart {
    id: String,
    began: String,
    instant: Instant,
}

impl RunStart {
    /// A run that starts now.
    pub(crate) fn now() -> RunStart {
        let began = crate::plan::saved::now();
        let digits = std::process::id() & 0xffff;
        RunStart { id: format!("{}-{digits:04x}", began.replace([':', '-'], "")), began, instant: Instant::now() }
    }
}

impl RunStart {
    /// The ID of the run.
    pub(crate) fn id(&self) -> &str {
        &self.id
    }

    pub(crate) fn elapsed(&self) -> Duration {
        self.instant.elapsed()
    }
}

impl ReviewedPlan {
    /// Returns the ID under which hosts record this plan: a hex digest of its key.
    fn name(&self) -> String {
        Sha256::digest(format!("plan {}", self.key)).iter().take(16).map(|byte| format!("{byte:02x}")).collect()
    }

    /// Returns the error for a plan that was applied already: of the kind `Applied` if `whole` (all of it was done, on every host that it
    /// is for), else `Stale`.
    pub(crate) fn applied_before(&self, when: &str, by: &str, whole: bool) -> Diagnostic {
        let plan = self.path.display();
        let by = if by.is_empty() { String::new() } else { format!(" by {by}") };
        if whole {
            return Diagnostic::new(Kind::Applied, format!("the plan `{plan}` was applied on {when}{by}, all of it"));
        }
        let error = Diagnostic::new(Kind::Stale, format!("the plan `{plan}` has been applied"));
        error.note(format!("on {when}{by}; a plan is applied once")).hint("plan again; `--resume` goes on where it broke off")
    }
}

impl Run {
    /// What this run tells others about itself when it locks a host.
    fn claim(&self, project: String) -> RunIdentity {
        RunIdentity { run: self.started.id.clone(), project, by: remote::somebody(), since: self.started.began.clone() }
    }

    /// Has the run lock each host against other runs. Plans, and runs without a project, lock nothing, as in Ansible.
    pub fn claim_hosts(&self) {
        let observer = self.observer.clone();
        let claimant = self.settings.project.clone().filter(|_| self.live).map(|project| LockingRun {
            claim: self.claim(project),
            patience: self.settings.lock_timeout,
            tell: Arc::new(move |warning| tell(&*observer, warning)),
        });
        self.remotes.claim(claimant);
    }

    /// Marks a saved plan as applied on its hosts, so that no copy of it is applied again. Fails if it has that mark already.
    pub(crate) async fn use_up(&self, plan: &ReviewedPlan, hosts: &IndexSet<String>) -> Result<(), Vec<Diagnostic>> {
        let (name, claim) = (plan.name(), self.claim(String::new()));
        let use_up = async |host: &String| -> crate::error::Result<Option<String>> {
            let (connection, _) = self.way(host)?;
            let _slot = self.forks.acquire().await;
            self.remotes.use_plan(&connection, &name, &claim).await
        };
        let told = futures::future::join_all(hosts.iter().map(use_up)).await;
        if told.iter().any(|told| matches!(told, Ok(Some(_)))) {
            return self.refuse_again(plan, hosts.iter().map(String::as_str)).await;
        }
        // A host that cannot be reached has its say when its turn comes.
        told.into_iter().filter_map(Result::err).find(|error| error.kind == Kind::Failed).map_or(Ok(()), |error| Err(vec![*error]))
    }

    /// Fails if any of these hosts that can be reached has recorded that the saved plan was applied.
    ///
    /// # Errors
    /// When it was applied before: kind `Applied` if all of it was done then, else `Stale`.
    pub(crate) async fn refuse_again(&self, plan: &ReviewedPlan, hosts: impl Iterator<Item = &str>) -> Result<(), Vec<Diagnostic>> {
        let name = plan.name();
        let lost: Vec<String> =
            self.progress.counts().into_iter().filter(|(.., gone)| *gone == Some(HostExit::Unreachable)).map(|(host, ..)| host).collect();
        let find = async |host: &str| {
            // It was tried just now.
            let (connection, _) = self.way(host).ok().filter(|_| !lost.iter().any(|lost| lost == host))?;
            let _slot = self.forks.acquire().await;
            self.remotes.find_plan(&connection, &name).await.ok()
        };
        // Who cannot be asked says nothing of it, and a host that was made anew since has nothing of it.
        let found: Vec<Option<PlanUse>> = futures::future::join_all(hosts.map(find)).await.into_iter().flatten().collect();
        let whole = found.iter().all(|used| used.as_ref().is_some_and(|used| used.whole));
        let Some(PlanUse { when, by, .. }) = found.into_iter().flatten().next() else { return Ok(()) };
        Err(vec![plan.applied_before(&when, &by, whole)])
    }

    /// The ledger entry of this run if it ended now, or `None` if it is not written down.
    pub(crate) fn ledger_run(&self) -> Option<ledger::Run> {
        let mut run = self.ledger_head()?;
        run.hosts = self.progress.counts().into_iter().map(|(host, counts, gone)| self.host_run(host, counts, gone)).collect();
        if self.settings.prune.is_some() {
            // Nothing is declared for a host without a play.
            let own: HashSet<String> = run.hosts.iter().map(|own| own.host.clone()).collect();
            let all = crate::vars::read(&self.fleet.inventory);
            let more = all.hosts.keys().filter(|host| !own.contains(*host));
            run.hosts.extend(more.map(|host| self.host_run(host.clone(), Counts::default(), None)));
        }
        Some(run)
    }

    /// Returns the ledger entry of this run as `ledger_run` does, but with one host alone: if each were told of all others, memory would
    /// grow with the square of their number.
    pub(crate) fn ledger_run_of(&self, host: &str) -> Option<ledger::Run> {
        let mut run = self.ledger_head()?;
        let counts = self.progress.counts_of(host).or_else(|| self.settings.prune.as_ref().map(|_| (Counts::default(), None)));
        run.hosts = counts.into_iter().map(|(counts, gone)| self.host_run(host.to_owned(), counts, gone)).collect();
        Some(run)
    }

    /// Returns the ledger entry of this run without its hosts, or `None` if the run has no project.
    fn ledger_head(&self) -> Option<ledger::Run> {
        let project = self.settings.project.clone()?;
        let (RunStart { id, began, .. }, clone) = (&self.started, self.more.clone.clone());
        let (id, began, ended) = (id.clone(), began.clone(), crate::plan::saved::now());
        Some(ledger::Run { id, project, by: remote::somebody(), began, ended, hosts: Vec::new(), clone })
    }

    /// Builds a host's part of the run's ledger entry: its counts, its former names, and whether the whole project was applied to it.
    fn host_run(&self, host: String, counts: Counts, gone: Option<HostExit>) -> HostRun {
        let undone = counts.failed + counts.unreachable + counts.undecided + counts.rescued;
        let complete = self.settings.whole && !self.stopped() && matches!(gone, None | Some(HostExit::Ended)) && undone == 0;
        let formerly = self.former_names.formerly(&host);
        HostRun { host, ok: counts.ok, changed: counts.changed, failed: counts.failed + counts.unreachable, complete, formerly }
    }

    /// Returns true if everything was done that was asked for.
    pub fn ended_well(&self) -> bool {
        !self.stopped() && self.progress.counts().iter().all(|(_, _, gone)| matches!(gone, None | Some(HostExit::Ended)))
    }

    /// Renames a project in the ledgers of hosts, or removes it if `to` is `None`. Returns how many of its tasks each host had, for the
    /// login user and the `become` user together.
    pub async fn rename_project(&self, hosts: &[String], project: &str, to: Option<&str>) -> Vec<(String, crate::error::Result<usize>)> {
        let one = async |host: &String| {
            let rename = async {
                let (connection, user) = self.way(host)?;
                let _slot = self.forks.acquire().await;
                let count = self.remotes.rename_project(&connection, None, project, to).await?;
                // What plays did as root is renamed, too, also where the command line does not ask for root.
                let Some(other) = user.clone().or_else(|| self.becoming(host).ok()) else { return Ok(count) };
                match self.remotes.rename_project(&connection, Some(&other), project, to).await {
                    Ok(more) => Ok(count + more),
                    Err(error) if user.is_some() => Err(error),
                    Err(_) => Ok(count),
                }
            };
            (host.clone(), rename.await)
        };
        futures::future::join_all(hosts.iter().map(one)).await
    }

    /// Sends a host's agents what they need to record the run.
    async fn send_report(&self, host: &str) {
        let Some(mut report) = self.report_of(host) else { return };
        report.commit = self.commit.get();
        let (query, running) = (Query::Finish(report), self.remotes.ways(host));
        // A reboot or `reset_connection` has ended these agents. Their declarations are in the journal.
        let mut ended = self.ledger_use.logins(host);
        ended.retain(|(_, user)| !running.iter().any(|(_, other)| other == user));
        for (connection, user) in ended.into_iter().filter(|_| !self.stopped() && self.progress.gone(host) != Some(HostExit::Unreachable)) {
            let connection = running.first().map_or(connection, |(connection, _)| connection.clone());
            if let Err(error) = self.query::<()>(&(connection, user), &query).await {
                tracing::debug!(host, error = error.summary, "the next run will record this one from its journal");
            }
        }
        // Agents answer in order, so the reply to `Close` covers these too.
        drop(self.query_running_agents(host, &query).await);
    }

    /// Records the end of this run in the ledgers of its hosts. `well` says that nothing is left to do; then a saved plan is marked as
    /// wholly applied.
    pub async fn write_down(&self, well: bool) {
        let Some(run) = self.ledger_run() else { return };
        futures::future::join_all(run.hosts.iter().map(|own| self.send_report(&own.host))).await;
        for trouble in self.remotes.write_down(&run, well).await {
            self.warn(crate::error::Diagnostic::input(trouble));
        }
        let Some(plan) = self.more.plan.as_ref().filter(|_| well) else { return };
        let (name, hosts) = (plan.name(), self.progress.counts());
        let finish = async |host: &str| {
            let (connection, _) = self.way(host).ok()?;
            // Where it does not get there, the plan is refused when it is applied again.
            self.remotes.finish_plan(&connection, &name).await.ok()
        };
        futures::future::join_all(hosts.iter().map(|(host, ..)| finish(host))).await;
    }
}
