//! Methods under the names that released versions had. Do not use them here.

use crate::transfer::contents::ContentStore;
use crate::{ConnectPhase, LockingRun, PendingResponse, Remotes};
use ::host::RollbackState;
use language::diagnostic::{Diagnostic, Result};
use protocol::messages::{PendingHandler, Request, Response, UndeclaredResources};
use protocol::{ledger, messages};
use std::path::Path;
use std::sync::Arc;
use transport::bus::Bus;
use transport::{Become, Connection};

#[doc(hidden)]
impl Remotes {
    /// Alias for `set_locking_run`.
    pub fn claim(&self, locking_run: Option<LockingRun>) {
        self.set_locking_run(locking_run);
    }

    /// Alias for `use_bus`.
    pub fn join(&self, bus: Bus) {
        self.use_bus(bus);
    }

    /// Alias for `send_request`.
    pub async fn ask(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        request: Box<Request>,
    ) -> Result<PendingResponse> {
        self.send_request(connection, user, request).await
    }

    /// Alias for `run_raw`.
    pub async fn raw(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        command_line: &str,
    ) -> Result<::host::Output> {
        self.run_raw(connection, user, command_line).await
    }

    /// Alias for `clear_finished_handlers`.
    pub async fn settle(
        &self,
        host: &str,
        play: &str,
        remaining: &[String],
        resumed: Option<&str>,
    ) {
        self.clear_finished_handlers(host, play, remaining, resumed).await;
    }

    /// Alias for `mark_handlers_run`.
    pub async fn handled(&self, host: &str, play: &str, names: &[String]) {
        self.mark_handlers_run(host, play, names).await;
    }

    /// Alias for `interrupted_runs`.
    pub async fn broken(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        project: &str,
    ) -> Result<Vec<String>> {
        self.interrupted_runs(connection, user, project).await
    }

    /// Alias for `record_plan_use`.
    pub async fn use_plan(
        &self,
        connection: &Connection,
        plan: &str,
        run: &messages::RunIdentity,
    ) -> Result<Option<String>> {
        self.record_plan_use(connection, plan, run).await
    }

    /// Alias for `find_plan_use`.
    pub async fn find_plan(
        &self,
        connection: &Connection,
        plan: &str,
    ) -> Result<Option<messages::AppliedPlanRecord>> {
        self.find_plan_use(connection, plan).await
    }

    /// Alias for `mark_plan_applied`.
    pub async fn finish_plan(&self, connection: &Connection, plan: &str) -> Result<()> {
        self.mark_plan_applied(connection, plan).await
    }

    /// Alias for `record_uncertain_task`.
    pub async fn may_run(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        request: Box<Request>,
        description: String,
    ) -> Result<()> {
        self.record_uncertain_task(connection, user, request, description).await
    }

    /// Alias for `find_undeclared`.
    pub async fn undeclared(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        run: &ledger::Run,
    ) -> Result<UndeclaredResources> {
        self.find_undeclared(connection, user, run).await
    }

    /// Alias for `hold_pipelined_requests`.
    pub async fn hold(&self) {
        self.hold_pipelined_requests().await;
    }

    /// Alias for `on_warning`.
    pub fn hear(&self, listener: impl Fn(Diagnostic) + Send + Sync + 'static) {
        self.on_warning(listener);
    }

    /// Alias for `take_pending_handlers`.
    pub fn take_owed(&self, host: &str, play: &str, but: Option<&str>) -> Vec<PendingHandler> {
        self.take_pending_handlers(host, play, but)
    }

    /// Alias for `record_run_end`.
    pub async fn write_down(&self, run: &ledger::Run, succeeded: bool) -> Vec<String> {
        self.record_run_end(run, succeeded).await
    }

    /// Alias for `mark_content_unknown`.
    pub async fn leave_open(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        path: Option<String>,
        why: String,
    ) -> Result<()> {
        self.mark_content_unknown(connection, user, path, why).await
    }

    /// Alias for `rollback_timer_state`.
    pub async fn look_at_guard(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        id: &str,
        disarm: bool,
    ) -> Result<RollbackState> {
        self.rollback_timer_state(connection, user, id, disarm).await
    }

    /// Alias for `open_ssh_port`.
    pub async fn let_in(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        run: &str,
    ) -> Result<Option<String>> {
        self.open_ssh_port(connection, user, run).await
    }

    /// Alias for `predicted_lockout`.
    pub async fn would_shut(
        &self,
        connection: &Connection,
        user: Option<&Become>,
    ) -> Result<Option<String>> {
        self.predicted_lockout(connection, user).await
    }

    /// Alias for `roll_back_access`.
    pub async fn put_back(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        run: &str,
    ) -> Result<RollbackState> {
        self.roll_back_access(connection, user, run).await
    }

    /// Alias for `mark_failure_final`.
    pub async fn stand(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        step: Box<messages::JournalStep>,
    ) {
        self.mark_failure_final(connection, user, step).await;
    }

    /// Alias for `agent_targets`.
    pub fn ways(&self, host: &str) -> Vec<(Connection, Option<Become>)> {
        self.agent_targets(host)
    }
}

#[doc(hidden)]
impl PendingResponse {
    /// Alias for `wait`.
    pub async fn answer(self) -> Result<Response> {
        self.wait().await
    }
}

#[doc(hidden)]
impl ConnectPhase {
    /// Alias for `label`.
    pub fn word(self) -> &'static str {
        self.label()
    }
}

#[doc(hidden)]
impl ContentStore {
    /// Alias for `store`.
    pub fn keep(&self, bytes: Vec<u8>) -> String {
        self.store(bytes)
    }

    /// Alias for `store_text`.
    pub fn keep_text(&self, text: &Arc<str>) -> String {
        self.store_text(text)
    }

    /// Alias for `store_file`.
    pub fn keep_file(&self, path: &Path) -> Result<String> {
        self.store_file(path)
    }
}
