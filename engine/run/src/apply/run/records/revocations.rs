//! Keeps an outdated checkout from granting access that a later commit has revoked.

use super::queries::parse_answer;
use crate::apply::run::Run;
use crate::apply::run::connection_options::Target;
use crate::apply::run::grouped_warnings::GroupedWarnings;
use futures::FutureExt;
use host::ledger::{Precondition, Query, RevokedAccess, RunReport};
use indexmap::IndexSet;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::locks::lock;
use protocol::wire::{Encoded, Permission, Request};
use std::collections::HashMap;
use std::sync::Mutex;

/// A host, and the user whose ledger is meant.
type LedgerKey = (String, Option<String>);

/// The revocations whose commits the checkout lacks.
#[derive(Default)]
pub(crate) struct LackedRevocations {
    by_ledger: Mutex<HashMap<LedgerKey, Vec<RevokedAccess>>>,
    /// Describes those that this run reverts.
    reverted: Mutex<IndexSet<String>>,
}

impl LackedRevocations {
    /// Returns the error for applying this plan without a review, if it reverts any.
    pub(crate) fn refusal(&self) -> Option<Diagnostic> {
        let reverted = lock(&self.reverted);
        let error =
            Diagnostic::new(Kind::Failed, "refused to grant access from an outdated checkout");
        let error = reverted.iter().cloned().fold(error, Diagnostic::note);
        (!reverted.is_empty()).then(|| error.hint(RevokedAccess::HINT))
    }
}

impl Run {
    /// Makes a request of an unreviewed apply fail if it would grant such access. The first request
    /// for each ledger waits for that ledger.
    ///
    /// # Errors
    /// The agent cannot be started.
    pub(crate) async fn guard_revocations(
        &self,
        target: &Target,
        request: &mut Request,
    ) -> Result<()> {
        let traits = modules::registry::traits(&request.module);
        let may_grant = request.is_live()
            && request.recording.task.is_some()
            && !modules::registry::is_read_only(&request.module)
            && !(traits.declares_nothing
                || traits.only_runs_program
                || traits.runs_external_module);
        if !may_grant
            || !self.mode.is_apply()
            || self.has_reviewed_plan()
            || !self.commit.is_in_repository()
        {
            return Ok(());
        }
        let by_ledger = &self.records.lacked_revocations.by_ledger;
        let key =
            (target.connection.host.clone(), target.user.as_ref().map(|user| user.user.clone()));
        let known = lock(by_ledger).get(&key).cloned();
        let lacked = match known {
            Some(lacked) => lacked,
            None => {
                let lacked = self.query_lacked_revocations(target).boxed().await?;
                lock(by_ledger).insert(key, lacked.clone());
                lacked
            }
        };
        if !lacked.is_empty() {
            request.precondition = Some(Encoded::new(&Precondition::GrantsNoneOf(lacked)));
        }
        Ok(())
    }

    async fn query_lacked_revocations(&self, target: &Target) -> Result<Vec<RevokedAccess>> {
        let host = &target.connection.host;
        let Some(run) = self.ledger_run_for_host(host) else { return Ok(Vec::new()) };
        let mut report = RunReport::of(run);
        *report.scope = self.scope_on(host);
        let request = self.ledger_request(&Query::Revoked(report), Permission::ReadOnly);
        let answer =
            self.remotes.run_request(&target.connection, target.user.as_ref(), request).await?;
        self.check_checkout_early(host).await;
        // A ledger that cannot be read is reported when the run is recorded.
        let mut revoked: Vec<RevokedAccess> = parse_answer(host, &answer).unwrap_or_default();
        revoked.retain(|access| self.commit.may_lack(&access.commit));
        Ok(revoked)
    }

    /// Warns about the access that this run grants again only because its checkout is outdated.
    pub(super) fn report_reverted_revocations(
        &self,
        host: &str,
        granted: &[RevokedAccess],
        warnings: &GroupedWarnings,
    ) {
        for access in granted.iter().filter(|access| self.commit.may_lack(&access.commit)) {
            warnings.add(host, format!("access is granted again: {}", access.describe()));
            lock(&self.records.lacked_revocations.reverted).insert(access.describe());
        }
    }
}
