//! Decides a prune once. A plan simulates every removal and judges the result, and its apply removes
//! what was approved. What no plan could foresee is judged at the end of the apply, before it is removed.

use super::HostPruner;
use super::limits::{MAX_SHARED_LIMIT, Managed, Removals};
use super::search::LedgerOrphans;
use crate::apply::run::Run;
use crate::apply::run::pruning::PruneDecision;
use host::ledger::Orphan;
use indexmap::IndexMap;
use language::diagnostic::{Diagnostic, Kind};
use language::locks::lock;
use protocol::kind::Kind as ResourceKind;
use protocol::model::resource::ResourceId;

/// The judgement of one host's removals.
pub(super) struct Verdict {
    removals: Removals,
    managed: Managed,
    allows_access: bool,
    allows_others: bool,
    /// The last applied commit, if the checkout lacks it. Whatever that commit added would look as if it
    /// were no longer declared.
    lacked_commit: Option<String>,
}

impl Verdict {
    pub(super) fn allows(&self, orphan: &Orphan) -> bool {
        if orphan.is_access() { self.allows_access } else { self.allows_others }
    }

    fn exceeded_limit(&self) -> Option<String> {
        let Removals { access, others, other_count } = &self.removals;
        let mut lines = Vec::new();
        if !self.allows_others {
            let (count, managed) = (other_count, self.managed.count);
            lines.push(format!("{count} of {managed} resources are no longer declared:"));
            lines.extend(others.iter().cloned());
        }
        if !self.allows_access {
            lines.push(format!("{} accounts, keys or rules are no longer declared:", access.len()));
            lines.extend(access.iter().cloned());
        }
        (!lines.is_empty()).then(|| lines.join("\n"))
    }
}

const CHECKOUT_HINT: &str =
    "update the checkout; to go back on purpose, apply a saved or confirmed plan";

fn checkout_refusal(commit: &str) -> String {
    format!("refused to prune: this checkout lacks the last applied commit, {commit}")
}

/// Returns a hint that works for all hosts, because `--prune-max` applies to all of them.
fn limit_hint<'a>(verdicts: impl Iterator<Item = &'a Verdict> + Clone) -> String {
    let limit = verdicts.clone().map(|it| it.removals.required_limit()).max().unwrap_or(0);
    let refuses_access = verdicts.into_iter().any(|verdict| !verdict.allows_access);
    let selection =
        if limit > MAX_SHARED_LIMIT && refuses_access { " --prune-only '* *'" } else { "" };
    format!(
        "check the inventory and the playbook; to remove them, add `--prune-max {limit}{selection}`; to keep some, add `--prune-except 'KIND NAME'`"
    )
}

impl Run {
    /// Returns what this plan has decided, for the apply that follows it.
    pub fn take_prune_decision(&self) -> PruneDecision {
        let mut decision = std::mem::take(&mut *lock(&self.pruning.decision));
        decision.outdated_checkout =
            self.records.lacked_revocations.refusal().or(decision.outdated_checkout);
        decision
    }

    /// Returns true if the run may ask a host to remove an orphan without further judgement.
    pub(super) fn is_approved(&self, host: &str, orphan: &Orphan) -> bool {
        let is_unlimited =
            self.options.prune.as_ref().is_some_and(|options| options.most == Some(usize::MAX));
        !self.mode.is_apply()
            || is_unlimited
            || orphan.retention.is_some()
            || self.is_approved_by_plan(host, orphan.id())
    }

    pub(super) fn is_approved_by_plan(&self, host: &str, id: &ResourceId) -> bool {
        let decision = self.options.prune_decision.as_ref();
        decision
            .and_then(|decision| decision.approved.get(host))
            .is_some_and(|ids| ids.contains(id))
    }
}

impl HostPruner<'_> {
    /// Judges what the host has been asked to remove, together with the `upcoming` orphans.
    pub(super) fn judge(&self, ledgers: &[LedgerOrphans], upcoming: Vec<Orphan>) -> Verdict {
        let mut orphans = self.run.pruning.with_host(self.host, |state| state.requested.clone());
        // A directory is removed only once it is empty, so its content counts for it.
        orphans.extend(upcoming.into_iter().map(|orphan| {
            let is_removed = ResourceKind::of(orphan.kind()) != ResourceKind::Directory;
            (orphan, is_removed)
        }));
        let removals = Removals::of(&orphans);
        let managed = Managed {
            count: ledgers.iter().map(|ledger| ledger.managed_count).sum(),
            has_access: ledgers.iter().any(|ledger| ledger.declares_access),
        };
        let last_commit = ledgers.first().and_then(|ledger| ledger.last_commit.as_ref());
        let lacked_commit = last_commit
            .filter(|commit| removals.required_limit() > 0 && self.run.commit.lacks(commit));
        let is_selective = !self.run.options.prune_selection.only.is_empty();
        let access_limit = (self.options.most)
            .filter(|limit| *limit <= MAX_SHARED_LIMIT || *limit == usize::MAX || is_selective);
        Verdict {
            allows_access: removals.allows_access(managed, access_limit),
            allows_others: removals.allows_others(managed, self.options.most),
            lacked_commit: lacked_commit.map(ToString::to_string),
            removals,
            managed,
        }
    }
}

/// In an apply, judges the orphans that no plan has approved, and fails the hosts that keep some.
pub(super) fn judge_unforeseen(pruners: &mut [(HostPruner<'_>, Vec<LedgerOrphans>)]) {
    for (pruner, ledgers) in pruners.iter_mut() {
        let upcoming = pruner.removable(ledgers);
        if upcoming.iter().any(|orphan| !pruner.run.is_approved(pruner.host, orphan)) {
            pruner.verdict = Some(pruner.judge(ledgers, upcoming));
        }
    }
    let hint = limit_hint(pruners.iter().filter_map(|(pruner, _)| pruner.verdict.as_ref()));
    for (pruner, _) in pruners {
        let Some(verdict) = &pruner.verdict else { continue };
        let lacked_commit = verdict.lacked_commit.as_ref();
        if let Some(commit) = lacked_commit.filter(|_| !pruner.run.has_reviewed_plan()) {
            pruner.fail(checkout_refusal(commit), Some(CHECKOUT_HINT.to_owned()));
            pruner.verdict = None;
        } else if let Some(summary) = verdict.exceeded_limit() {
            pruner.fail(summary, Some(hint.clone()));
        }
    }
}

/// At the end of a plan, judges its removals, and fails the hosts that exceed a limit.
pub(super) fn judge_plan(run: &Run, pruners: &[(HostPruner<'_>, Vec<LedgerOrphans>)]) {
    let verdicts: Vec<Verdict> =
        pruners.iter().map(|(pruner, ledgers)| pruner.judge(ledgers, Vec::new())).collect();
    let (hint, mut decision) = (limit_hint(verdicts.iter()), PruneDecision::default());
    let mut refusals: IndexMap<String, Vec<&str>> = IndexMap::new();
    for ((pruner, _), verdict) in pruners.iter().zip(&verdicts) {
        let requested = run.pruning.with_host(pruner.host, |state| state.requested.clone());
        let approved =
            requested.iter().map(|(orphan, _)| orphan).filter(|orphan| verdict.allows(orphan));
        let approved = approved.map(|orphan| orphan.id().clone()).collect();
        decision.approved.insert(pruner.host.to_owned(), approved);
        decision.revokes_access |= verdict.allows_access && !verdict.removals.access.is_empty();
        if let Some(commit) = &verdict.lacked_commit {
            let error = Diagnostic::new(Kind::Failed, checkout_refusal(commit));
            decision.outdated_checkout = Some(error.hint(CHECKOUT_HINT));
        }
        if let Some(summary) = verdict.exceeded_limit() {
            refusals.entry(summary.clone()).or_default().push(pruner.host);
            pruner.fail(summary, Some(hint.clone()));
        }
    }
    for (summary, hosts) in refusals {
        let mut lines = summary.lines();
        let heading = format!("{}: {}", hosts.join(", "), lines.next().unwrap_or_default());
        let error = lines.fold(Diagnostic::new(Kind::Failed, heading), Diagnostic::note);
        decision.refusals.push(error.hint(hint.clone()));
    }
    *lock(&run.pruning.decision) = decision;
}
