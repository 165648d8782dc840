//! Methods under the names that released versions had. Do not use them here.

use crate::apply::{
    HostExit, InjectedDrift, MoreSettings, PlayOccurrence, Progress, PruneSettings, Run, RunSetup,
    UnfinishedHost,
};
use crate::graph::compile::{Compiler, Expansion, Handler};
use crate::graph::dependencies::{Dependencies, ExternalReads};
use crate::graph::scheduler::ReleaseHandle;
use crate::graph::tags::Selection;
use crate::graph::{Cached, Section, Step};
use crate::vars::{
    Context, ExpectedEffects, Fleet, HostScope, HostVariables, PendingView, PlayHostLists,
    PlayInstance, RoleInstance, RoleRun, UncertainNames,
};
use futures::future::BoxFuture;
use language::diagnostic::Diagnostic;
use language::template::Scope;
use language::yaml::Node;
use plan::event::{Counts, TaskInfo};
use plan::{Plan, UndeclaredResources};
use playbook::{Item, Keywords, Role, Task};
use protocol::hash_map::IndexMap;
use protocol::messages::RollbackTimer;
use protocol::value::{Map, Value};
use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

#[doc(hidden)]
impl PendingView {
    /// Alias for `mark_earlier_steps_finished`.
    pub fn settle(&self) {
        self.mark_earlier_steps_finished();
    }

    /// Alias for `require_earlier_steps_finished`.
    pub fn require_settled(&self) -> bool {
        self.require_earlier_steps_finished()
    }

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

    /// Alias for `mark_earlier_steps_finished`.
    pub fn lift(&self) {
        self.mark_earlier_steps_finished();
    }

    /// Alias for `is_valid`.
    pub fn is_clear(&self) -> bool {
        self.is_valid()
    }

    /// Alias for `depends_on_pending_hosts`.
    pub fn is_astray(&self) -> bool {
        self.depends_on_pending_hosts()
    }

    /// Alias for `require_earlier_steps_finished`.
    pub fn is_over(&self) -> bool {
        self.require_earlier_steps_finished()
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
    /// Alias for `template_scope`.
    pub fn shared(&self) -> Arc<dyn Scope> {
        self.template_scope()
    }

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
    /// Alias for `host_variables`.
    pub fn memory(&self, host: &str) -> Arc<HostVariables> {
        self.host_variables(host)
    }

    /// Alias for `inventory_layers`.
    pub fn layers(&self, host: &HostVariables) -> Arc<Vec<Arc<inventory::Vars>>> {
        self.inventory_layers(host)
    }

    /// Alias for `is_user_written`.
    pub fn is_written(&self, text: &str, host: Option<&HostVariables>) -> bool {
        self.is_user_written(text, host)
    }

    /// Alias for `variable_version`.
    pub fn age(&self, name: &str) -> u64 {
        self.variable_version(name)
    }

    /// Alias for `clear_facts`.
    pub fn forget(&self, host: &str) {
        self.clear_facts(host);
    }

    /// Alias for `add_included_vars`.
    pub fn include(&self, host: &str, vars: IndexMap<String, Node>) {
        self.add_included_vars(host, vars);
    }

    /// Alias for `add_uncertain_variables`.
    pub fn add_uncertain(&self, host: &str, names: UncertainNames, origin: String) {
        self.add_uncertain_variables(host, names, origin);
    }

    /// Alias for `set_variable`.
    pub fn remember(&self, host: &str, name: &str, value: Value) {
        self.set_variable(host, name, value);
    }

    /// Alias of [`Dependencies::of`].
    pub fn outlook(&self) -> Arc<Dependencies> {
        Arc::new(Dependencies::of(self))
    }

    /// In a plan, records that any of the host's variables may be set. Equivalent to
    /// `add_uncertain` with `UncertainNames::Any`.
    pub fn leave_open(&self, host: &str, origin: String) {
        self.add_uncertain_variables(host, UncertainNames::Any, origin);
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
    /// Alias for `run_playbooks`.
    pub fn playbooks<'a>(
        self: &'a Arc<Run>,
        paths: &'a [PathBuf],
    ) -> BoxFuture<'a, language::diagnostic::Result<(), Vec<Diagnostic>>> {
        self.run_playbooks(paths)
    }

    /// Alias for `unmatched_start_at_error`.
    pub fn unmatched_start(&self) -> Option<Diagnostic> {
        self.unmatched_start_at_error()
    }

    /// Alias for `build_graphs`.
    pub fn graphs(
        self: &Arc<Run>,
        paths: &[PathBuf],
    ) -> language::diagnostic::Result<Vec<(String, crate::graph::dag::Dag)>, Vec<Diagnostic>> {
        self.build_graphs(paths)
    }

    /// Alias for `load_plays`.
    pub fn flatten(
        &self,
        path: &Path,
        imports: &[Arc<Keywords>],
        depth: usize,
    ) -> language::diagnostic::Result<Vec<PlayOccurrence>, Vec<Diagnostic>> {
        self.load_plays(path, imports, depth)
    }

    /// Alias for `with_more_settings`.
    pub fn with(setup: RunSetup, more_settings: MoreSettings) -> Arc<Run> {
        Self::with_more_settings(setup, more_settings)
    }

    /// Alias for `is_stopped`.
    pub fn stopped(&self) -> bool {
        self.is_stopped()
    }

    /// Alias for `reconcile_ledgers`.
    pub async fn recognise(&self) {
        self.reconcile_ledgers().await;
    }

    /// Alias for `enable_host_locking`.
    pub fn claim_hosts(&self) {
        self.enable_host_locking();
    }

    /// Alias for `remove_takeover_record`.
    pub async fn forget_on_bus(&self) {
        self.remove_takeover_record().await;
    }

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
    pub async fn disturb(&self, hosts: &[String]) -> Vec<InjectedDrift> {
        self.inject_drift(hosts).await
    }
}

#[doc(hidden)]
impl Progress {
    /// Alias for `is_active_in`.
    pub fn active(&self, host: &str, sections: &[Section]) -> bool {
        self.is_active_in(host, sections)
    }

    /// Alias for `record_failure`.
    pub fn fail(&self, host: &str, sections: &[Section], failure: Map) -> bool {
        self.record_failure(host, sections, failure)
    }

    /// Alias for `failure_variables`.
    pub fn failure(&self, host: &str) -> Map {
        self.failure_variables(host)
    }

    /// Alias for `attach_rollback_timer`.
    pub fn guard(&self, host: &str, handlers: &[usize], guard: &RollbackTimer) {
        self.attach_rollback_timer(host, handlers, guard);
    }

    /// Alias for `rollback_timer_of`.
    pub fn guard_of(&self, host: &str, handler: usize) -> Option<RollbackTimer> {
        self.rollback_timer_of(host, handler)
    }

    /// Alias for `record_handler_finished`.
    pub fn settle(&self, host: &str, handler: usize) -> Vec<String> {
        self.record_handler_finished(host, handler)
    }

    /// Alias for `record_role_run`.
    pub fn ran_role(&self, host: &str, role: &Arc<RoleInstance>) {
        self.record_role_run(host, role);
    }

    /// Alias for `is_duplicate_role`.
    pub fn has_run(&self, host: &str, role: Option<&Arc<RoleInstance>>) -> bool {
        self.is_duplicate_role(host, role)
    }

    /// Alias for `has_role_ended`.
    pub fn has_ended(&self, host: &str, role: Option<&Arc<RoleInstance>>) -> bool {
        self.has_role_ended(host, role)
    }

    /// Alias for `begin_task`.
    pub fn begin(&self, host: &str, task: &Arc<TaskInfo>) {
        self.begin_task(host, task);
    }

    /// Alias for `end_task`.
    pub fn end(&self, host: &str) {
        self.end_task(host);
    }

    /// Alias for `record_skipped`.
    pub fn pass(&self, host: &str, task: &Task, name: &str, place: &str) {
        self.record_skipped(host, task, name, place);
    }

    /// Alias for `update_counts`.
    pub fn count(&self, host: &str, change: impl FnOnce(&mut Counts)) {
        self.update_counts(host, change);
    }

    /// Alias for `has_no_known_changes`.
    pub fn is_untouched(&self) -> bool {
        self.has_no_known_changes()
    }

    /// Alias for `has_no_possible_effects`.
    pub fn is_at_start(&self) -> bool {
        self.has_no_possible_effects()
    }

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
    /// Alias for `for_play`.
    pub fn over(shared: Arc<Dependencies>, play: &PlayInstance) -> Dependencies {
        Self::for_play(shared, play)
    }

    /// Alias for `external_reads`.
    pub fn needs(&mut self, step: &Step, play: &PlayInstance) -> ExternalReads {
        self.external_reads(step, play)
    }

    /// Alias for `index_variables`.
    pub fn take_in(&mut self, steps: &[Arc<Step>]) {
        self.index_variables(steps);
    }
}

#[doc(hidden)]
impl PruneSettings {
    /// Alias for `planned_removals`.
    pub fn reviewed(plan: &Plan) -> HashSet<(String, String, String)> {
        Self::planned_removals(plan)
    }
}

#[doc(hidden)]
impl<T> Cached<T> {
    /// Alias for `get_or_init`.
    pub fn of(&self, compute: impl FnOnce() -> T) -> &T {
        self.get_or_init(compute)
    }
}

#[doc(hidden)]
impl Compiler {
    /// Alias for `allocate_id`.
    pub fn number(&self) -> u32 {
        self.allocate_id()
    }

    /// Alias for `compile_play`.
    pub fn play(
        &self,
        fleet: &Arc<Fleet>,
        play: &Arc<PlayInstance>,
        base: &Context,
    ) -> language::diagnostic::Result<Expansion> {
        self.compile_play(fleet, play, base)
    }

    /// Alias for `compile_handlers`.
    pub fn handlers(
        &self,
        fleet: &Arc<Fleet>,
        play: &Arc<PlayInstance>,
        items: &[(Item, Context)],
        first: usize,
    ) -> language::diagnostic::Result<Vec<Handler>> {
        self.compile_handlers(fleet, play, items, first)
    }
}

#[doc(hidden)]
impl ReleaseHandle {
    /// Alias for `release_successors`.
    pub fn make(&self) {
        self.release_successors();
    }
}

#[doc(hidden)]
impl Selection {
    /// Alias for `selects`.
    pub fn takes(&self, tags: &[String]) -> bool {
        self.selects(tags)
    }
}

#[doc(hidden)]
impl Context {
    /// Alias for `innermost_keyword`.
    pub fn nearest(&self, name: &str) -> Option<&Node> {
        self.innermost_keyword(name)
    }
}

#[doc(hidden)]
impl RoleInstance {
    /// Alias for `add_dependency`.
    pub fn depends_on(&self, role: &Arc<Role>) {
        self.add_dependency(role);
    }
}

#[doc(hidden)]
impl RoleRun {
    /// Alias for `is_duplicated_by`.
    pub fn is_repeated_by(&self, other: &RoleInstance, keywords: &playbook::Keywords) -> bool {
        self.is_duplicated_by(other, keywords)
    }

    /// Alias for `first_instance`.
    pub fn root(&self) -> Arc<RoleInstance> {
        self.first_instance()
    }
}

#[doc(hidden)]
impl PlayInstance {
    /// Alias for `host_lists`.
    pub fn shown(&self) -> PlayHostLists {
        self.host_lists()
    }
}
