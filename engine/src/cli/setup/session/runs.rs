//! Creates a session's runs, one constructor for each mode.

use super::Session;
use crate::cli::ansible::plugin_guard::CallbackGuard;
use crate::cli::setup::config::Config;
use crate::cli::setup::guest_panics;
use language::diagnostic::Diagnostic;
use language::template::Templates;
use plan::event::Observer;
use playbook::Loader;
use remote::{ContentStore, Remotes};
use run::apply::{Mode, Run, RunOptions, RunParts, new_run};
use run::declarations::Collector;
use run::explain::Inspector;
use run::graph::compile::Compiler;
use run::graph::tags::Selection;
use run::vars::prediction::Prediction;
use run::vars::{Fleet, Login, Options, parse_extra_vars};
use std::sync::Arc;

impl Session {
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

    /// Like `new_run`, for a run that callbacks can stop. Fails if they have refused it already. Its tasks
    /// outlive their connections, so the caller must handle signals (see `apply::signals`).
    pub(crate) fn new_guarded_run(
        &self,
        is_apply: bool,
        observer: Arc<dyn Observer>,
        guard: &CallbackGuard,
    ) -> Result<Arc<Run>, Vec<Diagnostic>> {
        if guard.needs_lockstep {
            tracing::debug!("a callback may stop the run between tasks, so tasks run in lockstep");
        }
        let options = RunOptions {
            disables_optimizations: self.run_options.disables_optimizations || guard.needs_lockstep,
            outlives_connections: true,
            ..self.run_options.clone()
        };
        let mode = if is_apply { Mode::Apply } else { Mode::Check { will_be_applied: false } };
        let run = self.create_run_with(options, mode, None, observer)?;
        guard.attach_to(&run)?;
        Ok(run)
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

    /// Turns off what an offline run cannot use.
    fn prepare_for_offline_run(&mut self) {
        self.options.cache = None;
        self.disable_ledger();
        self.disable_prompts();
    }

    /// Creates a run without starting it. A plan or an offline run needs a `prediction`.
    fn create_run(
        &self,
        mode: Mode,
        prediction: Option<Prediction>,
        observer: Arc<dyn Observer>,
    ) -> Result<Arc<Run>, Vec<Diagnostic>> {
        self.create_run_with(self.run_options.clone(), mode, prediction, observer)
    }

    fn create_run_with(
        &self,
        run_options: RunOptions,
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
        fleet.caches_templates = !run_options.disables_optimizations;
        fleet.login = Login {
            user: self.run_options.user.clone(),
            key_file: self.run_options.key_file.clone(),
        };
        if Config::read().flag("ANSIBLE_DEPRECATION_WARNINGS", "defaults", "deprecation_warnings")
            == Some(true)
        {
            fleet.enable_vars_deprecation_warning();
        }
        let is_offline = matches!(mode, Mode::Offline { .. });
        let run = new_run(RunParts {
            fleet: Arc::new(fleet),
            compiler,
            remotes: self.remotes.clone(),
            observer,
            mode,
            options: run_options,
            inventory_sources: self.inventory_sources.clone(),
        });
        if !is_offline {
            guest_panics::watch(self.inventory.clusters(), &run)?;
        }
        Ok(run)
    }
}
