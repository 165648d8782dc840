//! Builds runs from options: configuration, inventory, variables, loader and connections.

use super::config::Config;
use super::inventory::{check_limit, inventory_sources, read_options, require_named_sources};
use super::options::PlanningOptions;
use super::options::{ConnectionOptions, InventoryOptions, PlaybookOptions};
use super::passwords::has_prompted;
use super::playbooks::{
    default_playbook, exists_and_is_not_directory, missing_playbook_error, resolve_playbooks,
};
use super::settings::resolve_run_options;
use super::unsupported;
use crate::cli::ansible::callbacks::{RunInfo, describe_variables, start_callbacks};
use inventory::Inventory;
use language::diagnostic::Diagnostic;
use language::files::project::Project;
use language::template::{Binding, Templates};
use language::vault::Vault;
use plan::calls::{CallLog, HostCalls};
use plan::event::Observer;
use plan::fingerprint::Fingerprinter;
use playbook::{DuplicateKeyPolicy, Loader};
use remote::{ContentStore, Remotes};
use report::listeners::JobEventEmitter;
use run::apply::{
    CommandLine, DestroyScope, PruneSettings, ReviewedPlan, Run, TargetFilter, UndoScope,
};
use run::declarations::{Collector, SnapshotRecorder};
use run::explain::Inspector;
use run::graph::compile::Compiler;
use run::graph::tags::Selection;
use run::unstable::{Mode, RunOptions, RunParts, new_run};
use run::vars::prediction::Prediction;
use run::vars::{Fleet, Login, Options, parse_extra_vars};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use terminal::output::eprint;
use terminal::paint::Paint;
use transport::bus::{Bus, BusAddress, BusDirectory};

/// The thread stack size. Only the pages that are used take up memory.
const THREAD_STACK_BYTES: usize = 64 << 20;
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
    /// Reads the inventory and finds the playbooks.
    pub(crate) fn open(
        hosts: &InventoryOptions,
        playbook: &PlaybookOptions,
        connection: &ConnectionOptions,
        diff: bool,
    ) -> Result<Session, Vec<Diagnostic>> {
        let config = Config::read();
        let sources = inventory_sources(hosts, &config);
        let playbooks = if playbook.playbooks.is_empty() {
            vec![default_playbook(&sources)?]
        } else {
            playbook.playbooks.clone()
        };
        let playbook =
            &PlaybookOptions { playbooks: resolve_playbooks(&playbooks), ..playbook.clone() };
        let default_project = Project::of(&playbook.playbooks);
        // A saved plan records the project name from the clone in which it was made, which may
        // equal this clone's own name.
        let project = playbook
            .project
            .as_ref()
            .filter(|name| **name != default_project.name)
            .map_or(default_project, |name| Project::named(name));
        if let Some(missing) =
            playbook.playbooks.iter().find(|p| !p.is_file() && !exists_and_is_not_directory(p))
        {
            return Err(vec![missing_playbook_error(missing)]);
        }
        playbook
            .playbooks
            .iter()
            .for_each(|path| playbook::library::add_enclosing_collection(path));
        let mut session = Session::build(hosts, playbook, connection, diff, &config)?;
        session.run_options.project = Some(project.name);
        // The project's former names and this clone's identity let hosts match it to their existing
        // records.
        session.run_options.former_project_names = project.formerly;
        session.run_options.clone_id = project.clone;
        session.run_options.playbook = playbook.playbooks.first().cloned();
        Ok(session)
    }

    /// Opens a session for an in-memory playbook, given its nominal path and its content.
    pub(crate) fn for_inline_playbook(
        hosts: &InventoryOptions,
        playbook: &PlaybookOptions,
        connection: &ConnectionOptions,
        diff: bool,
        (path, text): (PathBuf, String),
    ) -> Result<Session, Vec<Diagnostic>> {
        let playbook = PlaybookOptions { playbooks: vec![path.clone()], ..playbook.clone() };
        let session = Session::build(hosts, &playbook, connection, diff, &Config::read())?;
        Ok(Session { inline_playbook: Some((path, text)), ..session })
    }

    /// Opens a session with only the inventory and connection settings, for commands that run no
    /// playbook.
    pub(crate) fn without_playbook(
        hosts: &InventoryOptions,
        connection: &ConnectionOptions,
    ) -> Result<Session, Vec<Diagnostic>> {
        Session::build(hosts, &PlaybookOptions::default(), connection, false, &Config::read())
    }

    /// Opens a session without playbooks for the project that `--project` names, if any.
    pub(crate) fn for_project(
        hosts: &InventoryOptions,
        playbook: &PlaybookOptions,
        connection: &ConnectionOptions,
    ) -> Result<Session, Vec<Diagnostic>> {
        let mut session = Session::build(hosts, playbook, connection, true, &Config::read())?;
        session.run_options.project.clone_from(&playbook.project);
        Ok(session)
    }

    /// Opens a session for the project that the playbooks or `--project` identify. If nothing does,
    /// also returns the error about that.
    pub(crate) fn for_playbook_or_project(
        hosts: &InventoryOptions,
        playbook: &PlaybookOptions,
        connection: &ConnectionOptions,
    ) -> Result<(Session, Option<Vec<Diagnostic>>), Vec<Diagnostic>> {
        let mut missing_playbook = None;
        if playbook.playbooks.is_empty() && playbook.project.is_none() {
            let sources = inventory_sources(hosts, &Config::read());
            missing_playbook = default_playbook(&sources).err();
        }
        for error in missing_playbook.iter_mut().flatten() {
            error.hints = vec!["pass the project's playbook, or `--project NAME`".to_owned()];
        }
        // With only `--project`, a `site.yaml` may belong to another project.
        let has_playbook = !playbook.playbooks.is_empty()
            || playbook.project.is_none() && missing_playbook.is_none();
        let session = if has_playbook {
            Session::open(hosts, playbook, connection, true)?
        } else {
            Session::for_project(hosts, playbook, connection)?
        };
        Ok((session, missing_playbook))
    }

    /// Builds a session: reads the vault passwords, the inventory and the settings, and prints
    /// their warnings. No project is set yet.
    fn build(
        hosts: &InventoryOptions,
        playbook: &PlaybookOptions,
        connection: &ConnectionOptions,
        diff: bool,
        config: &Config,
    ) -> Result<Session, Vec<Diagnostic>> {
        let opened_at = Instant::now();
        let playbook = &with_configured_tags(playbook, config);
        let inventory_sources = inventory_sources(hosts, config);
        require_named_sources(hosts)?;
        let vault = hosts.vault.open(config)?;
        let inventory_options = read_options(hosts, &playbook.extra_vars, config, &vault)?;
        let inventory = if hosts.records_origins {
            Inventory::read_with_origins(&inventory_sources, &inventory_options)?
        } else {
            Inventory::read_deferring_var_errors(&inventory_sources, &inventory_options)?
        };
        let unmatched = check_limit(&inventory, hosts.limit.as_deref())?;
        for warning in inventory.warnings.iter().chain(&unmatched) {
            match hosts.lenient {
                // Use Ansible's warning format.
                true => eprint(&format!("[WARNING]: {}\n", warning.ansible_message())),
                false => eprint(&warning.render_warning(terminal::paint::Paint::stderr().colour)),
            }
        }
        if let Some(warning) = unsupported::unsupported_settings_warning(config) {
            eprint(&warning.render_warning(terminal::paint::Paint::stderr().colour));
        }
        super::config::warn_about_module_settings();
        let run_options = resolve_run_options(hosts, connection, playbook, config)?;
        let options = Options {
            check: false,
            diff: diff || config.flag("ANSIBLE_DIFF_ALWAYS", "diff", "always") == Some(true),
            forks: run_options.forks,
            connection: run_options.connection.clone(),
            timeout: run_options.connect_timeout_seconds,
            verbosity: connection.verbose,
            tags: playbook.tags.clone(),
            skip_tags: playbook.skip_tags.clone(),
            sensitive: playbook.sensitive.clone(),
            limit: hosts.limit.clone(),
            merge: config.merges_dictionaries(),
            gathering: config.gathering(),
            hides_facts: config.flag(
                "ANSIBLE_INJECT_FACT_VARS",
                "defaults",
                "inject_facts_as_vars",
            ) == Some(false),
            cache: config.fact_cache(),
        };
        let remotes = Remotes::new(Arc::new(ContentStore::default()));
        if let Some(servers) = &connection.bus {
            remotes.use_bus(Bus::new(BusAddress {
                servers: servers.clone(),
                folder: BusDirectory::new(connection.bus_folder.clone()),
            }));
        }
        Ok(Session {
            inventory,
            inventory_sources,
            options,
            run_options,
            playbook: playbook.clone(),
            roles_path: config.paths("ANSIBLE_ROLES_PATH", "defaults", "roles_path"),
            facts_modules: config.list("ANSIBLE_FACTS_MODULES", "defaults", "facts_modules"),
            private_role_vars: config.flag(
                "ANSIBLE_PRIVATE_ROLE_VARS",
                "defaults",
                "private_role_vars",
            ),
            vault,
            show_custom_stats: config
                .flag("ANSIBLE_SHOW_CUSTOM_STATS", "defaults", "show_custom_stats")
                .unwrap_or(false),
            duplicate_key_policy: match config
                .text("ANSIBLE_DUPLICATE_YAML_DICT_KEY", "defaults", "duplicate_dict_key")
                .as_deref()
            {
                Some("error") => DuplicateKeyPolicy::Refuse,
                Some("ignore") => DuplicateKeyPolicy::Ignore,
                _ => DuplicateKeyPolicy::Warn,
            },
            playbooks: playbook.playbooks.clone(),
            inline_playbook: None,
            remotes,
            verbosity: connection.verbose,
            opened_at,
        })
    }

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

    /// Turns off what an offline run cannot use.
    fn prepare_for_offline_run(&mut self) {
        self.options.cache = None;
        self.disable_ledger();
        self.disable_prompts();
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

    /// Makes a plan that is only displayed find out what its apply would be allowed.
    pub(crate) fn log_grants(&mut self) -> Arc<CallLog> {
        let call_log = Arc::new(CallLog::new(None, self.is_strict()));
        self.run_options.call_log.insert(call_log).clone()
    }

    /// Makes plans record no calls and trust every skipped include, as earlier releases did.
    pub(crate) fn discard_call_log(&mut self) {
        self.run_options.call_log = None;
    }

    /// Takes the calls of the last plan, or returns `None` if it cannot be applied.
    pub(crate) fn take_calls(&self) -> Option<Vec<HostCalls>> {
        self.run_options.call_log.as_ref().and_then(|log| log.take())
    }

    /// Enables the planning options that are set. Call this before `set_fingerprinter`.
    pub(crate) fn enable_planning_options(&mut self, options: &PlanningOptions) {
        self.run_options.observes |= options.observe;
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

    /// Makes runs prune only after the last play, as earlier releases did.
    pub(crate) fn prune_after_plays(&mut self) {
        self.run_options.prunes_after_plays = true;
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
        self.run_options.limit = Some(hosts.into_iter().collect::<Vec<_>>().join(","));
        self.options.limit.clone_from(&self.run_options.limit);
        self.run_options.is_whole_project = false;
        self.run_options.targets = filters;
        Ok(())
    }

    /// Returns true if plans observe commands and packages.
    pub(crate) fn observes(&self) -> bool {
        self.run_options.observes
    }

    /// Sets whether plans observe commands and packages.
    pub(crate) fn set_observes(&mut self, observes: bool) {
        self.run_options.observes = observes;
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

    /// Switches to Ansible's behaviour: hosts run tasks in lockstep, check mode does not simulate
    /// the changes of earlier tasks, and prompted values are not redacted (`covers`).
    /// Hosts keep no ledger unless `keeps_ledger` is true.
    pub(crate) fn use_ansible_behaviour(&mut self, keeps_ledger: bool) {
        self.run_options.has_task_barriers = true;
        self.run_options.uses_ansible_behaviour = true;
        if !keeps_ledger {
            self.disable_ledger();
        }
        // In Ansible, a prompted value is an ordinary variable.
        self.run_options.prompts.covers = false;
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
    /// output, or `None` if none are configured.
    pub(crate) fn callback_observer(&self) -> Option<JobEventEmitter> {
        let run_info = RunInfo {
            playbook: self.playbooks.first().cloned().unwrap_or_default(),
            verbosity: self.verbosity,
            colour: Paint::stdout().colour,
            arguments: serde_json::json!({
                "args": self.playbooks, "check": false, "tags": self.playbook.tags, "subset": self.options.limit,
                "inventory": self.inventory_sources, "extra_vars": self.playbook.extra_vars,
            }),
            may_replace_stdout: false,
        };
        start_callbacks(&Config::read(), &run_info, || self.callback_variables())
            .map(JobEventEmitter::new)
    }

    /// Describes the variables that Python callbacks can read.
    pub(crate) fn callback_variables(&self) -> serde_json::Value {
        // The run itself reports extra variables that cannot be read.
        describe_variables(&self.inventory, self.extra_var_definitions().unwrap_or_default())
    }

    /// Creates a run that reports to `observer`, without starting it: an apply if `is_apply`, or
    /// else a run in check mode.
    pub(crate) fn new_run(
        &self,
        is_apply: bool,
        observer: Arc<dyn Observer>,
    ) -> Result<Arc<Run>, Vec<Diagnostic>> {
        let mode = if is_apply { Mode::Apply } else { Mode::Check { will_be_applied: false } };
        self.create_run(mode, None, observer)
    }

    /// Creates a plan that predicts an apply, without starting it.
    pub(crate) fn new_plan_run(
        &self,
        observer: Arc<dyn Observer>,
    ) -> Result<Arc<Run>, Vec<Diagnostic>> {
        let mode = Mode::Plan { will_be_applied: self.run_options.fingerprinter.is_some() };
        self.create_run(mode, Some(Prediction::default()), observer)
    }

    /// Creates a plan that contacts no host, and passes what tasks declare to `collector`.
    pub(crate) fn new_offline_run(
        &mut self,
        collector: Arc<Collector>,
        observer: Arc<dyn Observer>,
    ) -> Result<Arc<Run>, Vec<Diagnostic>> {
        self.prepare_for_offline_run();
        let mode = Mode::Offline { collector, inspector: None };
        self.create_run(mode, Some(Prediction::default()), observer)
    }

    /// Creates an offline plan that executes nothing and reports only to `inspector`. `limit`
    /// replaces the pattern of `--limit`.
    pub(crate) fn new_inspection_run(
        &mut self,
        inspector: Arc<Inspector>,
        limit: Option<String>,
    ) -> Result<Arc<Run>, Vec<Diagnostic>> {
        let original_limit = self.run_options.limit.clone();
        if limit.is_some() {
            self.run_options.limit = limit;
        }
        let collector = Arc::new(Collector::new(Box::new(std::io::sink()), None));
        let mode = Mode::Offline { collector, inspector: Some(inspector) };
        let no_observers = Arc::new(plan::event::Observers(Vec::new()));
        let run = self.create_run(mode, Some(Prediction::without_execution()), no_observers);
        self.run_options.limit = original_limit;
        run
    }

    /// Creates an offline plan that executes nothing and reports only to `collector`.
    pub(crate) fn new_preflight_run(
        &self,
        collector: Arc<Collector>,
    ) -> Result<Arc<Run>, Vec<Diagnostic>> {
        let mut session = self.clone();
        session.prepare_for_offline_run();
        (session.run_options.resumes, session.run_options.prune) = (false, None);
        session.run_options.taken_over_run = None;
        // The apply must not reuse the default answers to prompts.
        session.run_options.prompts = run::apply::Prompts::new(None);
        session.disable_prompts();
        session.remotes = Remotes::new(Arc::new(ContentStore::default()));
        let no_observers = Arc::new(plan::event::Observers(Vec::new()));
        let mode = Mode::Offline { collector, inspector: None };
        session.create_run(mode, Some(Prediction::without_execution()), no_observers)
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

    /// Creates a run without starting it. A plan or an offline run needs a `prediction`.
    fn create_run(
        &self,
        mode: Mode,
        prediction: Option<Prediction>,
        observer: Arc<dyn Observer>,
    ) -> Result<Arc<Run>, Vec<Diagnostic>> {
        let mut extra = protocol::hash_map::IndexMap::default();
        for option in &self.playbook.extra_vars {
            extra.extend(parse_extra_vars(option, &self.vault).map_err(|e| vec![*e])?);
        }
        let options = Options { check: matches!(mode, Mode::Check { .. }), ..self.options.clone() };
        let selection =
            Selection { only: self.playbook.tags.clone(), skip: self.playbook.skip_tags.clone() };
        let loader = Arc::new(
            Loader::new(self.roles_path.clone())
                .with_read_options(self.vault.clone(), self.duplicate_key_policy),
        );
        if let Some((path, text)) = &self.inline_playbook {
            loader.add_virtual_file(path, text)?;
        }
        let mut compiler = Compiler::new(
            loader.clone(),
            Arc::new(Templates::with_vault(self.vault.clone())),
            selection,
        );
        compiler.private_roles = self.private_role_vars;
        compiler.facts_modules.clone_from(&self.facts_modules);
        let mut fleet = Fleet::new(self.inventory.clone(), extra, options, loader);
        fleet.prediction = prediction;
        fleet.caches_templates = !self.run_options.disables_optimizations;
        fleet.login = Login {
            user: self.run_options.user.clone(),
            key_file: self.run_options.key_file.clone(),
        };
        if Config::read().flag("ANSIBLE_DEPRECATION_WARNINGS", "defaults", "deprecation_warnings")
            == Some(true)
        {
            fleet.enable_vars_deprecation_warning();
        }
        Ok(new_run(RunParts {
            fleet: Arc::new(fleet),
            compiler,
            remotes: self.remotes.clone(),
            observer,
            mode,
            options: self.run_options.clone(),
            inventory_sources: self.inventory_sources.clone(),
        }))
    }
}

/// The maximum number of worker threads. More would not help, because a run mostly waits.
const MAX_WORKER_THREADS: usize = 8;

/// Builds the async runtime for a command.
pub(crate) fn runtime() -> Result<tokio::runtime::Runtime, Vec<Diagnostic>> {
    let cores = std::thread::available_parallelism().map_or(2, usize::from);
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(cores.clamp(2, MAX_WORKER_THREADS))
        // Templates can nest deeply, and the renderer is recursive.
        .thread_stack_size(THREAD_STACK_BYTES)
        .enable_all()
        .build()
        .map_err(|e| {
            vec![
                Diagnostic::new(
                    language::diagnostic::Kind::System,
                    "cannot start the async runtime",
                )
                .note(e.to_string()),
            ]
        })
}

/// Returns the directory to use as the playbook directory: the option, then the `playbook_dir`
/// setting, then the current directory.
pub(crate) fn playbook_directory(option: Option<&Path>) -> PathBuf {
    let config = Config::read();
    let configured =
        || config.paths("ANSIBLE_PLAYBOOK_DIR", "defaults", "playbook_dir").into_iter().next();
    option
        .map(Path::to_path_buf)
        .or_else(configured)
        .or_else(|| std::env::current_dir().ok())
        .unwrap_or_default()
}

/// Returns the options with the configured tags filled in if none were given on the command line.
fn with_configured_tags(playbook: &PlaybookOptions, config: &Config) -> PlaybookOptions {
    let or_configured = |cli_tags: &Vec<String>, variable: &str, key: &str| {
        let configured = || config.text(variable, "tags", key).unwrap_or_default();
        let split_tags = |text: String| {
            text.split(',')
                .map(str::trim)
                .filter(|tag| !tag.is_empty())
                .map(str::to_owned)
                .collect()
        };
        if cli_tags.is_empty() { split_tags(configured()) } else { cli_tags.clone() }
    };
    PlaybookOptions {
        tags: or_configured(&playbook.tags, "ANSIBLE_RUN_TAGS", "run"),
        skip_tags: or_configured(&playbook.skip_tags, "ANSIBLE_SKIP_TAGS", "skip"),
        ..playbook.clone()
    }
}
