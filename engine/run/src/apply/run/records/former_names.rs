//! Recognises hosts and projects that ledgers record under a former name, and finds resources that
//! are no longer declared.

use super::queries::inspections;
use crate::apply::run::Run;
use crate::apply::run::grouped_warnings::GroupedWarnings;
use crate::apply::run::progress::HostExit;
use crate::apply::run::redaction::Redactor;
use host::ledger::{Commit, Inspection, Orphan, Query, RunReport};
use indexmap::IndexSet;
use inventory::Inventory;
use language::diagnostic::Diagnostic;
use language::locks::lock;
use plan::UndeclaredResources;
use protocol::hash_map::HashMap;
use protocol::ledger::{Known, Ledger, Name};
use remote::PendingResponse;
use std::collections::HashSet;
use std::sync::Mutex;

/// The findings from the hosts' ledgers.
#[derive(Default)]
pub(crate) struct FormerNames {
    /// For each host, the former names whose entries are taken over.
    formerly: Mutex<HashMap<String, Vec<Name>>>,
    left: Mutex<Vec<UndeclaredResources>>,
    /// Warnings about possible former names of the project, and about resources that other projects
    /// declare differently.
    likely: GroupedWarnings,
    /// The commits of the project's last runs on the hosts.
    last_commits: Mutex<Vec<Commit>>,
}

impl FormerNames {
    /// Returns the former names whose entries are taken over on a host.
    pub(crate) fn formerly(&self, host: &str) -> Vec<Name> {
        lock(&self.formerly).get(host).cloned().unwrap_or_default()
    }
}

/// Renames a host in these in-memory ledgers if it has been renamed in the inventory. Returns the
/// former name and when it was last used.
pub(crate) fn recognised(
    ledgers: &mut [&mut Ledger],
    host: &str,
    inventory: &Inventory,
) -> Option<(String, String)> {
    let (name, last) = former_host_name(ledgers, host, inventory)?;
    for ledger in ledgers {
        let of_runs =
            ledger.runs.iter_mut().flat_map(|run| &mut run.hosts).map(|own| &mut own.host);
        let all = ledger.tasks.iter_mut().map(|task| &mut task.host).chain(of_runs);
        all.filter(|own| **own == name).for_each(|own| host.clone_into(own));
    }
    Some((name, last))
}

/// Returns a host's former name in its ledgers and when it was last used, or `None` if there is no
/// unambiguous one.
fn former_host_name(
    ledgers: &[&mut Ledger],
    host: &str,
    inventory: &Inventory,
) -> Option<(String, String)> {
    let ledgers = || ledgers.iter();
    let of_runs = ledgers()
        .flat_map(|ledger| &ledger.runs)
        .flat_map(|run| run.hosts.iter().map(|own| (own.host.as_str(), run.began.as_str())));
    let of_tasks = ledgers().flat_map(|ledger| &ledger.tasks).map(|task| (task.host.as_str(), ""));
    let mut names: Vec<(&str, &str)> = of_runs.chain(of_tasks).collect();
    if names.iter().any(|(name, _)| *name == host) {
        return None;
    }
    names.retain(|(name, _)| !inventory.hosts.contains_key(*name));
    let last = names.iter().max_by_key(|(_, started_at)| *started_at)?;
    // If there are several former names, the host could be any of them.
    names.iter().all(|(name, _)| name == &last.0).then(|| (last.0.to_owned(), last.1.to_owned()))
}

/// Outstanding queries for undeclared resources, whose answers do not affect what is recorded on
/// the hosts.
#[derive(Default)]
#[must_use]
pub struct PendingAnswers(Vec<(String, Vec<PendingResponse>)>);

impl Run {
    /// Queries this run's hosts for former names and for resources that are no longer declared.
    /// Entries of the same project or host are taken over when the run is recorded. Uncertain
    /// matches are reported.
    pub async fn recognise(&self) {
        self.finish_recognising(self.begin_recognising().await).await;
    }

    /// Does the part of `recognise` that must happen before the run is recorded. Usually that is
    /// only sending the queries, so that they share a round trip with the recording.
    pub async fn begin_recognising(&self) -> PendingAnswers {
        if self.stopped() || self.settings.project.is_none() {
            return PendingAnswers::default();
        }
        let hosts = self
            .progress
            .counts()
            .into_iter()
            .map(async |(host, ..)| self.recognise_on(&host).await.map(|asked| (host, asked)));
        PendingAnswers(futures::future::join_all(hosts).await.into_iter().flatten().collect())
    }

    /// Waits for the answers left pending by `begin_recognising`, and reports uncertain matches.
    pub async fn finish_recognising(&self, pending: PendingAnswers) {
        for (host, asked) in pending.0 {
            let found = inspections(&host, asked).await;
            self.note_inspections(&host, &found, self.live).await;
        }
        self.records.former_names.likely.emit(self);
    }

    /// Returns the resources that remain on hosts although they are no longer declared.
    pub fn undeclared_resources(&self) -> Vec<UndeclaredResources> {
        lock(&self.records.former_names.left).clone()
    }

    /// Returns the distinct commits that the project was last applied from.
    pub fn last_commits(&self) -> Vec<Commit> {
        let mut commits = lock(&self.records.former_names.last_commits).clone();
        commits.sort_by_key(ToString::to_string);
        commits
    }

    /// Inspects a host's ledgers, and records the former names whose entries a complete run takes
    /// over. If no name can be taken over, only sends the queries and returns the pending
    /// responses.
    async fn recognise_on(&self, host: &str) -> Option<Vec<PendingResponse>> {
        let report = self
            .report_of(host)
            .filter(|_| matches!(self.progress.exit_reason(host), None | Some(HostExit::Ended)))?;
        let inspect = async |mut report: RunReport| {
            // `prune` looks for orphans itself.
            report
                .run
                .hosts
                .iter_mut()
                .for_each(|own| own.complete &= self.settings.prune.is_none());
            self.query_running_agents(host, &Query::Inspect(report)).await
        };
        let has_no_former_name = async || {
            self.remotes
                .take_ledger_names(host)
                .await
                .is_some_and(|names| !names.iter().any(|name| self.may_be_former_name(host, name)))
        };
        if !is_complete(&report) || has_no_former_name().await {
            return Some(inspect(report).await);
        }
        let slot = self.limits.forks.acquire().await;
        let mut found = inspections(host, inspect(report).await).await;
        let own =
            found.iter().flat_map(|found| &found.similar).filter(|known| self.is_own(host, known));
        let own: Vec<Name> = own.map(|known| known.name.clone()).collect();
        if !own.is_empty() {
            lock(&self.records.former_names.formerly).insert(host.to_owned(), own);
            found = inspections(host, inspect(self.report_of(host)?).await).await;
        }
        drop(slot);
        self.note_inspections(host, &found, false).await;
        None
    }

    /// Records the findings from a host's ledgers. `is_recorded` is true if the agents have already
    /// written this run to them.
    async fn note_inspections(&self, host: &str, found: &[Inspection], is_recorded: bool) {
        let Some(mut report) = self.report_of(host) else { return };
        let formerly = self.records.former_names.formerly(host);
        for inspection in found {
            let similar = inspection
                .similar
                .iter()
                .filter(|known| is_complete(&report) && !formerly.contains(&known.name));
            similar.for_each(|known| self.warn_if_likely_renamed(host, known));
            let redactor = Redactor::of_names(&inspection.secrets);
            inspection.conflicts.iter().for_each(|conflict| {
                self.records.former_names.likely.add(host, redactor.text(conflict))
            });
            let mut commits = lock(&self.records.former_names.last_commits);
            let new = inspection.last_commit.clone().filter(|commit| !commits.contains(commit));
            commits.extend(new);
        }
        let is_left = |orphan: &&Orphan| {
            orphan.is_created
                && !orphan.is_companion
                && orphan.retention.as_ref().is_none_or(|retention| retention.is_final)
        };
        let orphans: Vec<Orphan> =
            found.iter().flat_map(|found| &found.orphans).filter(is_left).cloned().collect();
        let mut needed: HashSet<usize> = HashSet::new();
        if found.len() > 1 && !orphans.is_empty() {
            // A task may now declare the resource through another agent. After `Close`, agents no
            // longer have the run's declarations to merge.
            report.run.hosts.iter_mut().for_each(|own| own.complete &= !is_recorded);
            for pending in
                self.query_running_agents(host, &Query::Needed(report, orphans.clone())).await
            {
                needed.extend(
                    pending.answer().await.iter().flat_map(Query::answer::<Vec<usize>>).flatten(),
                );
            }
        }
        let left = orphans.into_iter().enumerate().filter(|(index, _)| !needed.contains(index));
        let resources: IndexSet<String> = left.map(|(_, orphan)| orphan.label).collect();
        if !resources.is_empty() {
            lock(&self.records.former_names.left).push(UndeclaredResources {
                host: host.to_owned(),
                resources: resources.into_iter().collect(),
            });
        }
    }

    /// Returns true if `name` may be a former name of this project, or of this host because it is
    /// no longer in the inventory.
    pub(crate) fn may_be_former_name(&self, host: &str, name: &Name) -> bool {
        match (name.host == host, self.settings.project.as_ref() == Some(&name.project)) {
            (false, true) => {
                !language::locks::read(&self.fleet.inventory).hosts.contains_key(&name.host)
            }
            (true, false) => self.more.formerly.contains(&name.project),
            _ => false,
        }
    }

    /// Returns true if a name is definitely a former name of this project or host. A possible
    /// former host name is reported either way.
    fn is_own(&self, host: &str, known: &Known) -> bool {
        let Known { name, tasks, same, missing, last } = known;
        if !self.may_be_former_name(host, name) {
            return false;
        }
        // Both the declared and the recorded tasks would have to change at once for this to be
        // wrong.
        let fits = (*missing == 0 || same == tasks) && same * 2 >= *tasks;
        if name.host != host {
            let until = if last.is_empty() { String::new() } else { format!(" until {last}") };
            let what = if fits {
                "resources applied under that name are taken over"
            } else {
                "resources applied under that name are left in place"
            };
            self.warn(Diagnostic::input(format!(
                "{host} was known as {}{until}: {what}",
                name.host
            )));
        }
        fits
    }

    /// Adds a warning if another project, which is not taken over, is probably this one under a
    /// former name.
    fn warn_if_likely_renamed(&self, host: &str, known: &Known) {
        let Known { name, same, missing, .. } = known;
        let project = self.settings.project.as_deref().unwrap_or_default();
        let playbook = |project: &str| project.rsplit('/').next().map(str::to_owned);
        if name.host == host && same > missing && playbook(&name.project) == playbook(project) {
            let text = format!(
                "most of this playbook was applied there as the project `{}`, too",
                name.project
            );
            let hints = vec![
                format!(
                    "if the project was renamed or moved into a repository: `engine project rename '{}' '{project}'`, with your `-i`",
                    name.project
                ),
                format!(
                    "if it is a different project that no longer exists: `engine project forget '{}'`, with your `-i`",
                    name.project
                ),
            ];
            self.records.former_names.likely.add_with_hints(host, text, hints);
        }
    }
}

fn is_complete(report: &RunReport) -> bool {
    report.run.hosts.iter().any(|own| own.complete)
}
