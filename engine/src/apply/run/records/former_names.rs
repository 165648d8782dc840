//! Recognises hosts and projects in ledgers that know them by an earlier name, and finds what is declared no longer.

use crate::apply::run::Run;
use crate::apply::run::grouped_warnings::GroupedWarnings;
use crate::apply::run::progress::HostExit;
use crate::error::Diagnostic;
use crate::inventory::Inventory;
use crate::plan::Left;
use crate::remote::PendingUndeclared;
use crate::vars::lock;
use modules::fast::HashMap;
use modules::ledger;
use modules::ledger::{Known, Ledger, Name, Resource};
use modules::wire::Undeclared;
use std::sync::Mutex;

/// What the ledgers of hosts have told.
#[derive(Default)]
pub(crate) struct FormerNames {
    /// The earlier names under which a host has entries that are taken over.
    formerly: Mutex<HashMap<String, Vec<Name>>>,
    left: Mutex<Vec<Left>>,
    /// Names that may be earlier ones of the project.
    likely: GroupedWarnings,
}

impl FormerNames {
    /// The earlier names whose entries are taken over on a host.
    pub(crate) fn formerly(&self, host: &str) -> Vec<Name> {
        lock(&self.formerly).get(host).cloned().unwrap_or_default()
    }
}

/// Renames a host in these in-memory ledgers if the inventory has given it another name since. Returns the earlier name and when it was
/// last used.
pub(crate) fn recognised(ledgers: &mut [&mut Ledger], host: &str, inventory: &Inventory) -> Option<(String, String)> {
    let (name, last) = earlier_name(ledgers, host, inventory)?;
    for ledger in ledgers {
        let of_runs = ledger.runs.iter_mut().flat_map(|run| &mut run.hosts).map(|own| &mut own.host);
        let all = ledger.tasks.iter_mut().map(|task| &mut task.host).chain(of_runs);
        all.filter(|own| **own == name).for_each(|own| host.clone_into(own));
    }
    Some((name, last))
}

/// The earlier name of a host in its ledgers and when it was last used, or `None` if that is not clear.
fn earlier_name(ledgers: &[&mut Ledger], host: &str, inventory: &Inventory) -> Option<(String, String)> {
    let ledgers = || ledgers.iter();
    let of_runs =
        ledgers().flat_map(|ledger| &ledger.runs).flat_map(|run| run.hosts.iter().map(|own| (own.host.as_str(), run.began.as_str())));
    let of_tasks = ledgers().flat_map(|ledger| &ledger.tasks).map(|task| (task.host.as_str(), ""));
    let mut names: Vec<(&str, &str)> = of_runs.chain(of_tasks).collect();
    if names.iter().any(|(name, _)| *name == host) {
        return None;
    }
    names.retain(|(name, _)| !inventory.hosts.contains_key(*name));
    let last = names.iter().max_by_key(|(_, began)| *began)?;
    // A machine with several earlier names may be any of them.
    names.iter().all(|(name, _)| name == &last.0).then(|| (last.0.to_owned(), last.1.to_owned()))
}

/// The hosts that were asked what is no longer declared, and whose answers do not change what is written down there.
#[derive(Default)]
#[must_use]
pub(crate) struct PendingAnswers(Vec<(String, Vec<PendingUndeclared>)>);

impl Run {
    /// Asks the hosts of this run for earlier names of what is declared, and for what is declared no longer. Entries of the same project or
    /// host are taken over when the run is written down. Doubtful ones are reported.
    pub async fn recognise(&self) {
        self.finish_recognising(self.begin_recognising().await).await;
    }

    /// Does as much of `recognise` as has to be done before the run is written down. Mostly that is only to ask, so that the answers share
    /// a round trip with the writing.
    pub(crate) async fn begin_recognising(&self) -> PendingAnswers {
        if self.stopped() || !self.settings.whole || self.settings.project.is_none() {
            return PendingAnswers::default();
        }
        let hosts = self.progress.counts().into_iter().map(async |(host, ..)| self.recognise_on(&host).await.map(|asked| (host, asked)));
        PendingAnswers(futures::future::join_all(hosts).await.into_iter().flatten().collect())
    }

    /// Waits for the answers that `begin_recognising` has left, and reports doubtful names.
    pub(crate) async fn finish_recognising(&self, pending: PendingAnswers) {
        for (host, asked) in pending.0 {
            let said = answers(asked).await;
            said.iter().flat_map(|said| &said.names).for_each(|known| self.note_if_likely(&host, known));
            self.note_left(&host, &said);
        }
        self.former_names.likely.tell(self);
    }

    /// What is left on hosts although nothing declares it any more.
    pub fn left(&self) -> Vec<Left> {
        lock(&self.former_names.left).clone()
    }

    /// For a host on which the run was complete, records the former names whose ledger entries it takes over and, without `--prune`, the
    /// resources that are no longer declared. If no name can be taken over, it only asks, and returns the pending answers.
    async fn recognise_on(&self, host: &str) -> Option<Vec<PendingUndeclared>> {
        let own = |run: &ledger::Run| run.hosts.iter().any(|own| own.host == host && own.complete);
        let run = self.ledger_run_of(host).filter(own)?;
        if !matches!(self.progress.gone(host), None | Some(HostExit::Ended)) {
            return None;
        }
        if self.remotes.take_ledger_names(host).await.is_some_and(|names| !names.iter().any(|name| self.may_be_own(host, name))) {
            return Some(self.remotes.ask_undeclared(host, &run).await);
        }
        let mut said = self.undeclared_on(host, &run).await;
        let (own, others): (Vec<&Known>, Vec<&Known>) =
            said.iter().flat_map(|said| &said.names).partition(|known| self.is_own(host, known));
        others.into_iter().for_each(|known| self.note_if_likely(host, known));
        if !own.is_empty() {
            lock(&self.former_names.formerly).insert(host.to_owned(), own.into_iter().map(|known| known.name.clone()).collect());
            said = self.undeclared_on(host, &self.ledger_run_of(host)?).await;
        }
        self.note_left(host, &said);
        None
    }

    /// Returns what is no longer declared on a host, for every user that the run became there.
    async fn undeclared_on(&self, host: &str, run: &ledger::Run) -> Vec<Undeclared> {
        let _slot = self.forks.acquire().await;
        answers(self.remotes.ask_undeclared(host, run).await).await
    }

    /// Records the resources of a host that are no longer declared, unless `--prune` sees to them.
    fn note_left(&self, host: &str, said: &[Undeclared]) {
        if self.settings.prune.is_some() {
            return;
        }
        let declared = self.progress.declared(host);
        let gone = said.iter().flat_map(|said| said.tasks.iter().map(move |task| (said, task)));
        let gone = gone.filter(|(_, task)| !declared.may_hold(&task.name, &task.place));
        let stays = |said: &Undeclared, resource: &Resource| {
            said.left.iter().any(|left| left.is(resource)) && !said.others.iter().any(|(other, _)| other.is(resource))
        };
        let resources = gone.flat_map(|(said, task)| task.resources.iter().filter(move |resource| stays(said, resource)));
        let resources: Vec<String> = resources.map(|resource| format!("{} {}", resource.kind, resource.name)).collect();
        if !resources.is_empty() {
            lock(&self.former_names.left).push(Left { host: host.to_owned(), resources });
        }
    }

    /// Returns true if a name can be an earlier one: of this host, since the inventory has it no more, or of this project.
    fn may_be_own(&self, host: &str, name: &Name) -> bool {
        match (name.host == host, self.settings.project.as_ref() == Some(&name.project)) {
            (false, true) => !crate::vars::read(&self.fleet.inventory).hosts.contains_key(&name.host),
            (true, false) => self.more.formerly.contains(&name.project),
            _ => false,
        }
    }

    /// Returns true if a name is surely an earlier one of this project or host. One that may be of the host is reported in any case.
    fn is_own(&self, host: &str, known: &Known) -> bool {
        let Known { name, tasks, same, missing, last } = known;
        if !self.may_be_own(host, name) {
            return false;
        }
        // Both the declared and the recorded tasks would have to change at once for this to be wrong.
        let fits = (*missing == 0 || same == tasks) && same * 2 >= *tasks;
        if name.host != host {
            let until = if last.is_empty() { String::new() } else { format!(" until {last}") };
            let what =
                if fits { "what was applied there under that name is taken over" } else { "what was applied there under that name stays" };
            self.warn(Diagnostic::input(format!("{host} was known as {}{until}: {what}", name.host)));
        }
        fits
    }

    /// Notes a warning if another project, which is not taken over, is likely to be this one under an earlier name.
    fn note_if_likely(&self, host: &str, known: &Known) {
        let Known { name, same, missing, .. } = known;
        let project = self.settings.project.as_deref().unwrap_or_default();
        let playbook = |project: &str| project.rsplit('/').next().map(str::to_owned);
        if name.host == host && same > missing && playbook(&name.project) == playbook(project) {
            let text = format!("most of this playbook was applied there as the project `{}`, too", name.project);
            let hints = vec![
                format!("if it was renamed, or got a repository: `engine project rename '{}' '{project}'`, with your `-i`", name.project),
                format!("if it is another one that is gone: `engine project forget '{}'`, with your `-i`", name.project),
            ];
            self.former_names.likely.add_with_hints(host, text, hints);
        }
    }
}

/// Waits for what the agents of one host say, once for each user. A user who cannot be asked is left to the next run.
async fn answers(asked: Vec<PendingUndeclared>) -> Vec<Undeclared> {
    let mut all: Vec<Undeclared> = Vec::new();
    for pending in asked {
        if let Ok(said) = pending.answer().await
            && all.iter().all(|other| other.user != said.user)
        {
            all.push(said);
        }
    }
    all
}
