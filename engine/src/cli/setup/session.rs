//! The state that a command's runs share, and the options that commands set on it.

mod open;
mod runs;

use super::config::Config;
use super::options::{PlanningOptions, PlaybookOptions};
use super::passwords::has_prompted;
use crate::cli::ansible::callbacks::{RunInfo, describe_variables, start_callbacks};
use crate::cli::ansible::plugin_guard::CallbackGuard;
use inventory::Inventory;
use language::diagnostic::Diagnostic;
use language::template::Binding;
use language::vault::Vault;
use plan::calls::{CallLog, HostCalls};
use plan::causes::Cause;
use plan::document::PlanDocument;
use plan::fingerprint::Fingerprinter;
use playbook::DuplicateKeyPolicy;
use remote::Remotes;
use report::listeners::JobEventEmitter;
use run::apply::Observation;
use run::apply::{
    CommandLine, DestroyScope, PruneDecision, PruneSelection, PruneSettings, ReviewedPlan,
    RunOptions, TargetFilter, UndoScope,
};
use run::declarations::SnapshotRecorder;
use run::vars::{Options, parse_extra_vars};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};
use terminal::paint::Paint;

/// The default number of seconds to wait for a host that another run has locked.
pub(crate) const DEFAULT_LOCK_TIMEOUT_SECONDS: u64 = 60;
/// The minimum lock timeout for a run that takes over another run.
const TAKEOVER_LOCK_TIMEOUT: Duration = Duration::from_secs(120);

/// Everything that a run needs. Several runs, such as a plan and its apply, can share one session.
#[derive(Clone)]
pub(crate) struct Session {
    inventory: Inventory,
    /// The inventory sources.
    pub(crate) inventory_sources: Vec<String>,
    options: Options,
    run_options: RunOptions,
    playbook: PlaybookOptions,
    roles_path: Vec<PathBuf>,
    private_role_vars: Option<bool>,
    facts_modules: Vec<String>,
    vault: Arc<Vault>,
    duplicate_key_policy: DuplicateKeyPolicy,
    /// `show_custom_stats`.
    pub(crate) show_custom_stats: bool,
    /// The path and content of an in-memory playbook.
    inline_playbook: Option<(PathBuf, String)>,
    /// The playbooks to run.
    pub(crate) playbooks: Vec<PathBuf>,
    /// Connections, shared by the runs.
    pub(crate) remotes: Remotes,
    /// The number of `-v` flags.
    pub(crate) verbosity: u8,
    /// When the session was opened.
    pub(crate) opened_at: Instant,
}

impl Session {
    /// Returns the hosts that a pattern and `--limit` select.
    pub(crate) fn selected_hosts(&self, pattern: &str) -> Result<Vec<String>, Vec<Diagnostic>> {
        let mut hosts = self.inventory.select(pattern)?;
        if let Some(limit) = &self.run_options.limit {
            let allowed = self.inventory.select(limit)?;
            hosts.retain(|host| allowed.contains(host));
        }
        Ok(hosts)
    }

    /// Returns the hosts that a pattern and `--limit` select, and fails if there are none.
    ///
    /// # Errors
    /// Fails if the pattern is invalid or matches no host.
    pub(crate) fn require_selected_hosts(
        &self,
        pattern: &str,
    ) -> Result<Vec<String>, Vec<Diagnostic>> {
        let hosts = self.selected_hosts(pattern)?;
        if !hosts.is_empty() {
            return Ok(hosts);
        }
        let error = match self.inventory.hosts.is_empty() {
            true => Diagnostic::input("there is no host to query: the inventory is empty")
                .hint("name an inventory: `-i inventory.yaml`, or `-i host1,host2`"),
            false => Diagnostic::input(format!("no host matches `{pattern}`")),
        };
        Err(vec![error])
    }

    /// Returns the inventory, and the pattern to which `--limit` or `--target` restricts runs.
    pub(crate) fn inventory_and_limit(&self) -> (&Inventory, Option<&str>) {
        (&self.inventory, self.run_options.limit.as_deref())
    }

    /// Returns the inventory's group names.
    pub(crate) fn groups(&self) -> Vec<String> {
        self.inventory.groups.keys().cloned().collect()
    }

    /// Returns true if the host is in the inventory.
    pub(crate) fn has_host(&self, host: &str) -> bool {
        self.inventory.hosts.contains_key(host)
    }

    /// Discards the facts cached by earlier runs.
    pub(crate) fn flush_cache(&self) {
        if let Some(cache) = &self.options.cache {
            cache.flush(
                self.inventory.hosts.keys().map(String::as_str).chain(inventory::LOCALHOST_NAMES),
            );
        }
    }

    /// Disables prompts, for runs that only list hosts, tasks or tags.
    pub(crate) fn disable_prompts(&mut self) {
        self.run_options.prompts.ask = None;
        self.run_options.prompts.warns = false;
    }

    /// Makes plans record facts and the results of read-only tasks, and returns their recorder.
    pub(crate) fn enable_snapshot_recording(&mut self) -> Arc<SnapshotRecorder> {
        self.run_options.snapshot_recorder.get_or_insert_default().clone()
    }

    /// Makes runs compute a keyed hash of each change, for saving a plan or applying a saved one.
    pub(crate) fn set_fingerprinter(&mut self, fingerprinter: Arc<Fingerprinter>) {
        let call_log = CallLog::new(Some(fingerprinter.clone()), self.is_strict());
        self.run_options.call_log = Some(Arc::new(call_log));
        self.run_options.fingerprinter = Some(fingerprinter);
    }

    /// Makes the apply recheck each host against the next plan, just before it changes that host.
    pub(crate) fn enable_rechecks(&mut self) {
        self.run_options.baselines = Some(Arc::default());
    }

    /// Makes a plan that is only displayed find out what its apply would be allowed.
    pub(crate) fn log_grants(&mut self) -> Arc<CallLog> {
        let call_log = Arc::new(CallLog::new(None, self.is_strict()));
        self.run_options.call_log.insert(call_log).clone()
    }

    /// Returns the log of the last plan's calls, if it has kept one.
    pub(crate) fn call_log(&self) -> Option<Arc<CallLog>> {
        self.run_options.call_log.clone()
    }

    /// Takes the calls of the last plan, or returns `None` if it cannot be applied.
    pub(crate) fn take_calls(&self) -> Option<Vec<HostCalls>> {
        self.run_options.call_log.as_ref().and_then(|log| log.take())
    }

    /// Takes what the unknown tasks of the last plan wait for.
    pub(crate) fn take_causes(&self, plan: &plan::Plan) -> std::collections::BTreeSet<Cause> {
        self.run_options.call_log.as_ref().map(|log| log.causes.take(plan)).unwrap_or_default()
    }

    /// Returns the paths of the planned tasks with `throttle`, if they were logged.
    pub(crate) fn throttled_tasks(&self) -> Option<std::collections::HashSet<Arc<str>>> {
        self.run_options.call_log.as_ref().map(|log| language::locks::lock(&log.throttled).clone())
    }

    /// Enables the planning options that are set. Call this before `set_fingerprinter`.
    pub(crate) fn enable_planning_options(&mut self, options: &PlanningOptions) {
        if options.observe {
            self.run_options.observation = Observation::Everything;
        } else if options.no_observe {
            self.run_options.observation = Observation::Nothing;
        }
        self.run_options.is_strict |= options.strict;
    }

    /// Returns true if an apply makes only the changes that its plan lists.
    pub(crate) fn is_strict(&self) -> bool {
        self.run_options.is_strict
    }

    /// Sets whether an apply makes only the changes that its plan lists.
    pub(crate) fn set_strict(&mut self, is_strict: bool) {
        self.run_options.is_strict = is_strict;
    }

    /// Sets whether runs remove resources that the project no longer declares.
    ///
    /// # Errors
    /// Fails for a partial run, in which skipped resources may still be declared.
    pub(crate) fn set_prune(
        &mut self,
        prune: Option<PruneSettings>,
    ) -> Result<(), Vec<Diagnostic>> {
        if prune.is_some() && !self.run_options.is_whole_project {
            let error = Diagnostic::input("`--prune` needs a run of the whole project");
            let error = error.note("with a limit, tags or a start task, skipped resources would look as if they were no longer declared");
            return Err(vec![error.hint(
                "leave out `--limit`, `--target`, `--tags`, `--skip-tags` and `--start-at-task`",
            )]);
        }
        self.run_options.prune = prune;
        Ok(())
    }

    pub(crate) fn set_prune_selection(&mut self, selection: PruneSelection) {
        self.run_options.prune_selection = selection;
    }

    pub(crate) fn prune_selection(&self) -> &PruneSelection {
        &self.run_options.prune_selection
    }

    /// Makes applies remove what a plan has approved.
    pub(crate) fn set_prune_decision(&mut self, decision: PruneDecision) {
        self.run_options.prune_decision = Some(Arc::new(decision));
    }

    /// Makes runs remove what the project has created, without a limit on the number of resources.
    /// Packages are uninstalled only if `packages` is true.
    pub(crate) fn set_destroy(&mut self, destroy: Arc<DestroyScope>, packages: bool) {
        // With `--limit`, the whole project is still removed from each selected host.
        self.run_options.is_whole_project = destroy.is_whole_project();
        self.run_options.prune =
            Some(PruneSettings { most: Some(usize::MAX), packages, reviewed: None });
        self.run_options.destroy = Some(destroy);
        self.disable_prompts();
    }

    /// Makes runs revert earlier runs instead of running tasks. The options of an apply that has used
    /// this session no longer apply.
    pub(crate) fn set_undo(&mut self, undo: Arc<UndoScope>) {
        self.run_options.undo_scope = Some(undo);
        // An undo declares nothing, so the ledger must not conclude that all tasks are gone.
        self.run_options.is_whole_project = false;
        (self.run_options.prune, self.run_options.start_at) = (None, None);
        (self.run_options.saved_plan, self.run_options.playbook) = (None, None);
        self.run_options.baselines = None;
        self.run_options.targets.clear();
        self.disable_prompts();
    }

    /// Limits runs to these hosts.
    pub(crate) fn limit_to(&mut self, hosts: &[String]) {
        self.run_options.limit = Some(hosts.join(","));
    }

    /// Returns the project's name in the hosts' ledgers.
    pub(crate) fn project(&self) -> Option<&str> {
        self.run_options.project.as_deref()
    }

    /// Sets the project under which hosts record tasks in their ledgers; with `None` they record
    /// nothing.
    pub(crate) fn set_project(&mut self, project: Option<String>) {
        self.run_options.project = project;
    }

    /// Limits runs to the hosts or resources named by these `--target` values, and stores the
    /// parsed targets in the run options.
    ///
    /// # Errors
    /// Fails if a target matches no host.
    pub(crate) fn set_targets(&mut self, targets: &[String]) -> Result<(), Vec<Diagnostic>> {
        if targets.is_empty() {
            return Ok(());
        }
        let filters = targets
            .iter()
            .map(|target| TargetFilter::parse(target, &self.inventory))
            .collect::<language::diagnostic::Result<Vec<TargetFilter>>>()?;
        let hosts: indexmap::IndexSet<&str> =
            filters.iter().flat_map(|filter| &filter.hosts).map(String::as_str).collect();
        // `--role` goes with any `--limit`.
        if self.run_options.limit.is_none() {
            self.run_options.limit = Some(hosts.into_iter().collect::<Vec<_>>().join(","));
            self.options.limit.clone_from(&self.run_options.limit);
        }
        (self.run_options.is_whole_project, self.run_options.is_only_limited) = (false, false);
        self.run_options.targets = filters;
        Ok(())
    }

    /// Returns what plans run in the sandbox.
    pub(crate) fn observation(&self) -> Observation {
        self.run_options.observation
    }

    /// Records in a new plan how it has observed its hosts.
    pub(crate) fn record_observation(&self, document: &mut PlanDocument) {
        document.is_observed = self.observation() == Observation::Everything;
        document.runs_queries = self.observation() == Observation::Queries;
        document.expects_answers = self.run_options.expects_answers();
    }

    /// Makes plans observe their hosts as a saved one has.
    pub(crate) fn restore_observation(&mut self, saved: &PlanDocument) {
        self.run_options.observation = match (saved.is_observed, saved.runs_queries) {
            (true, _) => Observation::Everything,
            (false, true) => Observation::Queries,
            (false, false) => Observation::Nothing,
        };
        self.run_options.expects_answers = Some(saved.expects_answers);
    }

    /// Makes the next run resume the project's last interrupted run.
    pub(crate) fn enable_resume(&mut self) {
        self.run_options.resumes = true;
    }

    /// Makes the next run resume the run with this ID, whose controller has died, and wait at least
    /// `TAKEOVER_LOCK_TIMEOUT` for locked hosts.
    pub(crate) fn set_takeover(&mut self, run: &str) {
        self.run_options.taken_over_run = Some(run.to_owned());
        // The dead controller's workers may keep its hosts locked for a while.
        self.run_options.lock_timeout = self.run_options.lock_timeout.max(TAKEOVER_LOCK_TIMEOUT);
    }

    /// Records this process's command line and working directory, so that another controller can
    /// take over the run if this machine fails. The command line is incomplete (not `is_whole`) if
    /// the user also entered something at a prompt.
    pub(crate) fn record_command_for_takeover(&mut self) {
        let arguments =
            std::env::args_os().skip(1).map(|argument| argument.into_string().ok()).collect();
        let directory = std::env::current_dir().ok();
        self.run_options.command_line = directory.zip(arguments).map(|(directory, arguments)| {
            CommandLine { folder: directory, arguments, is_whole: !has_prompted() }
        });
    }

    /// Returns and clears the list of workers that were lost during the last run while connected to
    /// hosts.
    pub(crate) fn take_lost_workers(&self) -> Vec<String> {
        self.remotes
            .bus()
            .map(|bus| bus.take_disconnected_workers().into_iter().collect())
            .unwrap_or_default()
    }

    /// Sets the saved plan that runs apply, so that hosts can record it as used.
    pub(crate) fn set_saved_plan(&mut self, plan: ReviewedPlan) {
        self.run_options.saved_plan = Some(plan);
    }

    /// Makes a host that the saved plan skips count as failed in its wave.
    pub(crate) fn add_unhealthy_host(&mut self, host: &str) {
        self.run_options.unhealthy_hosts.insert(host.to_owned());
    }

    /// Sets how many seconds a run waits for a host that another run has locked.
    pub(crate) fn set_lock_timeout(&mut self, seconds: u64) {
        self.run_options.lock_timeout = std::time::Duration::from_secs(seconds);
    }

    /// For one-off runs: stops hosts from updating their ledgers and from persisting pending
    /// handlers.
    pub(crate) fn disable_ledger(&mut self) {
        self.run_options.records_pending_handlers = false;
        self.run_options.project = None;
    }

    /// Makes only the hosts that have a ledger already lock and record the run.
    pub(crate) fn record_only_with_ledger(&mut self) {
        self.run_options.needs_ledger = true;
    }

    /// Switches to Ansible's behaviour: hosts run tasks in lockstep, check mode does not simulate
    /// the changes of earlier tasks, and prompted values are not redacted (`covers`).
    pub(crate) fn use_ansible_behaviour(&mut self) {
        self.run_options.has_task_barriers = true;
        self.run_options.uses_ansible_behaviour = true;

        // In Ansible, a prompted value is an ordinary variable.
        self.run_options.prompts.covers = false;
    }

    /// Sets the ID of the one run that this session makes next.
    pub(crate) fn set_run_id(&mut self, id: Option<run::apply::RunId>) {
        self.run_options.run_id = id;
    }

    /// Includes the tasks tagged `never`, unless the user has selected tags.
    pub(crate) fn select_all_tags_by_default(&mut self) {
        if self.playbook.tags.is_empty() {
            self.playbook.tags = vec!["all".into(), "never".into()];
        }
    }

    /// Enables a confirmation prompt before each task.
    pub(crate) fn enable_step_prompts(&mut self) {
        self.run_options.step_confirmation = Some(Arc::default());
    }

    /// Returns the observer for the callbacks and notifications that run alongside an apply's own
    /// output, if any are configured, and the guard through which they can stop the run.
    pub(crate) fn callback_observer(&self) -> (Option<JobEventEmitter>, CallbackGuard) {
        let run_info = RunInfo {
            playbook: self.playbooks.first().cloned().unwrap_or_default(),
            verbosity: self.verbosity,
            colour: Paint::stdout().colour,
            arguments: serde_json::json!({
                "args": self.playbooks, "check": false, "tags": self.playbook.tags, "subset": self.options.limit,
                "inventory": self.inventory_sources, "extra_vars": self.playbook.extra_vars,
                "skip_tags": self.playbook.skip_tags, "start_at_task": self.playbook.start_at_task, "diff": self.options.diff,
                "verbosity": self.verbosity, "forks": self.options.forks, "remote_user": self.run_options.user,
            }),
            may_replace_stdout: false,
        };
        let (events, guard) =
            start_callbacks(&Config::read(), &run_info, || self.callback_variables());
        (events.map(JobEventEmitter::new), guard)
    }

    /// Describes the variables that Python callbacks can read.
    pub(crate) fn callback_variables(&self) -> serde_json::Value {
        // The run itself reports extra variables that cannot be read.
        describe_variables(&self.inventory, self.extra_var_definitions().unwrap_or_default())
    }

    /// Returns true if runs start with the facts that earlier runs have cached.
    pub(crate) fn has_fact_cache(&self) -> bool {
        self.options.cache.is_some()
    }

    /// Makes later runs treat these variables as secrets. Returns true if any of them is new.
    pub(crate) fn add_secret_names(&mut self, names: impl IntoIterator<Item = String>) -> bool {
        let sensitive = &mut self.options.sensitive;
        let new: Vec<String> = names.into_iter().filter(|name| !sensitive.contains(name)).collect();
        sensitive.extend_from_slice(&new);
        !new.is_empty()
    }

    /// Returns the variables of all `-e` options in order, including overridden ones.
    pub(crate) fn extra_var_definitions(&self) -> Result<playbook::Vars, Vec<Diagnostic>> {
        let mut all = playbook::Vars::new();
        for option in &self.playbook.extra_vars {
            for (name, binding) in parse_extra_vars(option, &self.vault)? {
                if let Binding::Source(node) = binding {
                    all.push((name, node));
                }
            }
        }
        Ok(all)
    }

    /// Returns true if the session's playbook exists only in memory.
    pub(crate) fn has_inline_playbook(&self) -> bool {
        self.inline_playbook.is_some()
    }
}
