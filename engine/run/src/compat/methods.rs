//! Methods kept under their 0.1.0 names for external users.

use crate::apply::{Disturbed, UnfinishedHost};
use crate::apply::{HostExit, Progress, Run};
use crate::graph::dependencies::Dependencies;
use crate::graph::{Section, Step};
use crate::vars::{ExpectedEffects, Fleet, HostScope, PendingView, UncertainNames};
use language::diagnostic::Diagnostic;
use plan::UndeclaredResources;
use protocol::value::Map;
use std::sync::Arc;

#[doc(hidden)]
impl PendingView {
    /// Alias for `new`.
    pub fn behind(effects: Vec<Arc<ExpectedEffects>>, other_hosts_pending: bool) -> PendingView {
        PendingView::new(effects, other_hosts_pending)
    }

    /// Alias for `set_sent`.
    pub fn ask(&self) {
        self.set_sent();
    }

    /// Alias for `was_sent`.
    pub fn was_asked(&self) -> bool {
        self.was_sent()
    }

    /// Alias for `invalidate`.
    pub fn fall(&self) {
        self.invalidate();
    }

    /// Alias for `settle`.
    pub fn lift(&self) {
        self.settle();
    }

    /// Alias for `is_valid`.
    pub fn is_clear(&self) -> bool {
        self.is_valid()
    }

    /// Alias for `depends_on_pending_hosts`.
    pub fn is_astray(&self) -> bool {
        self.depends_on_pending_hosts()
    }

    /// Alias for `require_settled`.
    pub fn is_over(&self) -> bool {
        self.require_settled()
    }

    /// Alias for `with_one_more_step`.
    #[must_use]
    pub fn behind_one_more(
        view: Option<&PendingView>,
        effects: Arc<ExpectedEffects>,
    ) -> PendingView {
        Self::with_one_more_step(view, effects)
    }
}

#[doc(hidden)]
impl HostScope {
    /// Alias for `with_pending`.
    #[must_use]
    pub fn seeing(self, pending: Option<Arc<PendingView>>) -> HostScope {
        self.with_pending(pending)
    }

    /// Alias for `with_pending_step`.
    #[must_use]
    pub fn behind(self, effects: Arc<ExpectedEffects>) -> HostScope {
        self.with_pending_step(effects)
    }

    /// Alias for `for_other_host`.
    #[must_use]
    pub fn elsewhere(&self, host: &str) -> HostScope {
        self.for_other_host(host)
    }

    /// Alias for `for_connection`.
    #[must_use]
    pub fn as_told(&self) -> HostScope {
        self.for_connection()
    }

    /// Alias for `with_no_log`.
    #[must_use]
    pub fn hiding(&self, hidden: bool) -> HostScope {
        self.with_no_log(hidden)
    }

    /// Alias for `with_pending_step`.
    #[must_use]
    pub fn behind_step(self, effects: Arc<ExpectedEffects>) -> HostScope {
        self.with_pending_step(effects)
    }
}

#[doc(hidden)]
impl Fleet {
    /// Alias of [`Dependencies::of`].
    pub fn outlook(&self) -> Arc<Dependencies> {
        Arc::new(Dependencies::of(self))
    }

    /// In a plan, records that any of the host's variables may be set. Equivalent to
    /// `add_uncertain` with `UncertainNames::Any`.
    pub fn leave_open(&self, host: &str, origin: String) {
        self.add_uncertain(host, UncertainNames::Any, origin);
    }

    /// Alias for `add_facts`.
    pub fn learn(&self, host: &str, facts: &Map) {
        self.add_facts(host, facts);
    }

    /// Alias for `store_reported_facts`.
    pub fn hear(&self, host: &str, facts: &Map) {
        self.store_reported_facts(host, facts);
    }
}

#[doc(hidden)]
impl Run {
    /// Alias for `used_become`.
    pub fn became_somebody(&self) -> bool {
        self.used_become()
    }

    /// Alias for `verify_login_access`.
    pub async fn see_to_access(&self) -> Result<(), Vec<Diagnostic>> {
        self.verify_login_access().await
    }

    /// Alias for `warn_about_lockouts`.
    pub async fn foresee_access(&self) {
        self.warn_about_lockouts().await;
    }

    /// Alias for `undeclared_resources`.
    pub fn left(&self) -> Vec<UndeclaredResources> {
        self.undeclared_resources()
    }

    /// Alias for `completed_all_work`.
    pub fn ended_well(&self) -> bool {
        self.completed_all_work()
    }

    /// Alias for `record_run_end`.
    pub async fn write_down(&self, well: bool) {
        self.record_run_end(well).await;
    }

    /// Alias for `inject_drift`.
    pub async fn disturb(&self, hosts: &[String]) -> Vec<Disturbed> {
        self.inject_drift(hosts).await
    }
}

#[doc(hidden)]
impl Progress {
    /// Alias for `exit_reason`.
    pub fn gone(&self, host: &str) -> Option<HostExit> {
        self.exit_reason(host)
    }

    /// Alias for `mark_failure_uncertain`.
    pub fn doubt(&self, host: &str, sections: &[Section]) {
        self.mark_failure_uncertain(host, sections);
    }

    /// Alias for `take_uncertain_notification`.
    pub fn is_unsure(&self, host: &str, handler: usize) -> bool {
        self.take_uncertain_notification(host, handler)
    }

    /// Alias for `pending_notifications`.
    pub fn owed(&self, host: &str) -> Vec<String> {
        self.pending_notifications(host)
    }

    /// Alias for `mark_task_unreached`.
    pub fn leave_undone(&self, host: &str, name: impl FnOnce() -> String) {
        self.mark_task_unreached(host, name);
    }

    /// Alias for `unfinished_hosts`.
    pub fn undone(&self) -> Vec<UnfinishedHost> {
        self.unfinished_hosts()
    }

    /// Alias for `remove_from_play`.
    pub fn leave(&self, host: &str, exit: HostExit) {
        self.remove_from_play(host, exit)
    }
}

#[doc(hidden)]
impl Dependencies {
    /// Alias for `index_variables`.
    pub fn take_in(&mut self, steps: &[Arc<Step>]) {
        self.index_variables(steps);
    }
}
