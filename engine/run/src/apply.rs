//! Runs playbooks: plays run in order, each as a graph of steps, against live hosts or, when
//! planning, against an overlay of them.
//!
//! The submodules are layered, and each imports only from those listed before it: `outcome`, `run`,
//! `context`, `module`, `action`, `loop_items`, `offline`, `task`, `play`, `maintenance`, `tolerant`, `explain`.

mod action;
mod context;
mod explain;
mod loop_items;
pub(crate) mod maintenance;
mod module;
mod offline;
mod outcome;
mod play;
pub(crate) mod run;
mod task;
mod tolerant;

use crate::graph::Context;
use crate::vars::HostScope;
use futures::future::BoxFuture;
use indexmap::IndexSet;
use language::diagnostic::{Cause, Diagnostic, Result};
use language::offline::{FileUse, locate_project_file, record_file, without_use};
use playbook::{Keywords, PlayItem, PlaybookImport, playbook_file};
use std::path::{Path, PathBuf};
use std::sync::Arc;

pub use maintenance::drift::{DriftCoverageGaps, UncheckedTask, UnknownDrift, UnknownDriftReason};
pub use maintenance::history::HostHistory;
pub use maintenance::inject_drift::TaskInjection;
pub use maintenance::pending_handlers::StoredHandlers;
pub use maintenance::projects::Adoptable;
pub use maintenance::test_hosts::TestHosts;
pub use maintenance::work_left::{WorkKind, WorkLeft};
pub use plan::event::{Counts, UnfinishedHost};
pub use run::allowed_hosts::AllowedHosts;
pub use run::batch::prompts::{PromptFn, Prompts};
pub use run::confirmation::StepConfirmation;
pub use run::destroy::DestroyScope;
pub use run::mode::Mode;
pub use run::options::{CommandLine, Observation, PruneSettings, ReviewedPlan, RunOptions};
pub use run::progress::{HostExit, Progress};
pub use run::pruning::{PruneDecision, PruneSelection};
pub use run::records::run_id::RunId;
pub use run::records::undo::{UndoOptions, UndoScope, UndoTarget};
pub use run::selection::{ROLE_TARGET, TargetFilter};
pub use run::{PlayListing, PlayOccurrence, Run, RunParts, has_abandoned_wave, new_run};

/// Playbooks are hardly ever imported more deeply than this, except in a cycle.
const MAX_TOLERANT_DEPTH: usize = 3;

impl Run {
    /// Runs playbooks in order.
    ///
    /// # Errors
    /// Returns errors in the input. The first play with an error does not start. Failures on hosts
    /// are not errors: they are reported as events and counted by [`Progress`].
    pub fn run_playbooks<'a>(
        self: &'a Arc<Run>,
        paths: &'a [PathBuf],
    ) -> BoxFuture<'a, Result<(), Vec<Diagnostic>>> {
        Box::pin(self.run_playbooks_inner(paths))
    }

    /// Checks all plays, resumes or takes over an earlier run if requested, then runs each play.
    async fn run_playbooks_inner(
        self: &Arc<Run>,
        paths: &[PathBuf],
    ) -> Result<(), Vec<Diagnostic>> {
        if self.is_tolerant() {
            return self.evaluate_playbooks(paths).await;
        }
        // Load everything before running anything, so that all errors are reported at once.
        let graphs = self.build_graphs(paths);
        self.report_file_warnings();
        graphs?;
        if let Some(check) = self.options.plugin_check.filter(|_| !self.mode.is_offline()) {
            check(paths)?;
        }
        if self.options.project.is_some() {
            self.note_playbooks(paths);
        }
        self.enable_pruning_in_plays();
        // Under an Ansible command name, the output must match Ansible's.
        if !self.options.uses_ansible_behaviour {
            self.compiler.check_tags()?.into_iter().for_each(|warning| self.warn(warning));
        }
        if let Some(run) = &self.options.taken_over_run {
            self.take_over(run, &self.playbook_hosts(paths)?).await?;
        } else if let Some(plan) = self.options.saved_plan.as_ref().filter(|_| self.options.resumes)
        {
            self.resume_saved_plan(plan, &self.playbook_hosts(paths)?).await?;
        } else if self.options.resumes {
            self.resume(&self.playbook_hosts(paths)?).await?;
        } else if let Some(plan) = self.options.saved_plan.as_ref().filter(|_| self.mode.is_apply())
        {
            self.mark_plan_applied(plan, &self.playbook_hosts(paths)?).await?;
        }
        self.publish_takeover_data(paths).await;
        let mut number = 0;
        let mut entered_dirs = IndexSet::new();
        for path in paths {
            for occurrence in self.load_plays(path, &[], 0)? {
                self.records.source.begin_play(number);
                number += 1;
                let occurrence = PlayOccurrence { number, ..occurrence };
                let dir =
                    occurrence.play.path.parent().map_or_else(PathBuf::new, Path::to_path_buf);
                self.fleet.forget_changed_variable_files(&dir);
                self.fleet.enter_playbook_dir(&dir, self.templates.vault())?;
                if entered_dirs.insert(dir.clone()) {
                    self.fleet
                        .playbook_vars_warnings()
                        .into_iter()
                        .for_each(|warning| self.warn(warning));
                }
                language::locks::lock(&self.upcoming_plays).pop_front();
                play::run(self, &occurrence, &dir).await?;
                self.report_file_warnings();
                let errors = std::mem::take(&mut *language::locks::lock(&self.termination.errors));
                if !errors.is_empty() {
                    return Err(errors);
                }
                if self.is_stopped() {
                    return Ok(());
                }
            }
        }
        if self.options.requires_hosts
            && !self.mode.is_offline()
            && self.progress.counts().is_empty()
        {
            let playbook = language::files::format_path_list(paths);
            let error =
                Diagnostic::input(format!("no play of the default playbook {playbook} has a host"));
            return Err(vec![
                error.hint("name the playbook for these hosts, or another inventory with `-i`"),
            ]);
        }
        Ok(())
    }

    /// Identifies the playbooks whose records this run uses. A playbook that cannot be read has no
    /// plays here: the commands that need its plays report that.
    pub fn note_playbooks(&self, paths: &[PathBuf]) {
        let plays = paths.iter().flat_map(|path| self.load_plays(path, &[], 0)).flatten().collect();
        self.records.source.set_playbooks(self.options.project.as_deref(), paths, plays);
    }

    /// Returns an error if `--start-at-task` or `--target` matched nothing and the run was not
    /// stopped. Call it after all plays.
    pub fn unmatched_start_at_error(&self) -> Option<Diagnostic> {
        if self.is_stopped() {
            return None;
        }
        let Some(name) = language::locks::lock(&self.selection.start_at).clone() else {
            return self.unmatched_target_error();
        };
        let error = Diagnostic::input(format!("no task is called `{name}`, so nothing was run"));
        let error = error.hint("`--start-at-task` finds tasks by their `name`, also with `*`, but not tasks loaded by `include_…`");
        let message = format!(
            "No matching task \"{name}\" found. Note: --start-at-task can only follow static includes."
        );
        Some(error.with_ansible_message(message))
    }

    /// Returns the name and graph of each play, without running anything.
    pub fn build_graphs(
        self: &Arc<Run>,
        paths: &[PathBuf],
    ) -> Result<Vec<(String, crate::graph::dag::Dag)>, Vec<Diagnostic>> {
        language::locks::lock(&self.upcoming_plays).clear();
        let (mut graphs, mut problems) = (Vec::new(), Vec::new());
        for path in paths {
            for occurrence in self.load_plays(path, &[], 0)? {
                let dir =
                    occurrence.play.path.parent().map_or_else(PathBuf::new, Path::to_path_buf);
                self.fleet.enter_playbook_dir(&dir, self.templates.vault())?;
                match play::build_graph(self, &occurrence, &dir) {
                    Ok(graph) => graphs.extend(graph),
                    Err(errors) => problems.extend(errors),
                }
            }
        }
        if problems.is_empty() { Ok(graphs) } else { Err(problems) }
    }

    /// The hosts, tags and tasks of each play of a playbook, for `--list-tasks` and the like.
    pub fn listings(self: &Arc<Run>, path: &Path) -> Result<Vec<PlayListing>, Vec<Diagnostic>> {
        let mut listings = Vec::new();
        for occurrence in self.load_plays(path, &[], 0)? {
            let dir = occurrence.play.path.parent().map_or_else(PathBuf::new, Path::to_path_buf);
            self.fleet.enter_dir_to_list(&dir, self.templates.vault())?;
            listings.push(play::listing(self, &occurrence, &dir)?);
        }
        Ok(listings)
    }

    /// Returns the hosts matched by any play in these playbooks.
    fn playbook_hosts(
        self: &Arc<Run>,
        paths: &[PathBuf],
    ) -> Result<IndexSet<String>, Vec<Diagnostic>> {
        let mut hosts = IndexSet::new();
        for path in paths {
            hosts.extend(self.listings(path)?.into_iter().flat_map(|play| play.hosts));
        }
        Ok(hosts)
    }

    /// Returns the plays of a playbook, with `import_playbook` expanded.
    pub fn load_plays(
        &self,
        path: &Path,
        imports: &[Arc<Keywords>],
        depth: usize,
    ) -> Result<Vec<PlayOccurrence>, Vec<Diagnostic>> {
        if depth > 20 {
            let summary = format!("`{}` imports itself: more than 20 levels deep", path.display());
            return Err(vec![
                Diagnostic::input(summary).hint("break the cycle of `import_playbook`"),
            ]);
        }
        let playbook = match without_use(|| self.compiler.loader.load_playbook(path)) {
            Ok(playbook) => playbook,
            Err(errors) => return self.tolerate(errors, path).map(|()| Vec::new()),
        };
        let mut plays = Vec::new();
        for item in playbook.plays {
            match item {
                PlayItem::Play(play) => {
                    plays.push(PlayOccurrence { play, imports: imports.to_vec(), number: 0 })
                }
                PlayItem::Import(import) => {
                    record_file(path, FileUse::Used);
                    match self.load_import(path, &import, imports, depth) {
                        Ok(imported) => plays.extend(imported),
                        // Continuing inside a cycle would take exponential time.
                        Err(errors) if depth > MAX_TOLERANT_DEPTH => return Err(errors),
                        Err(errors) => self.tolerate(errors, path)?,
                    }
                }
            }
        }
        Ok(plays)
    }

    /// Returns the plays that an `import_playbook` in the playbook at `path` imports.
    fn load_import(
        &self,
        path: &Path,
        import: &PlaybookImport,
        imports: &[Arc<Keywords>],
        depth: usize,
    ) -> Result<Vec<PlayOccurrence>, Vec<Diagnostic>> {
        let vars = imports
            .iter()
            .chain([&import.keywords])
            .map(|import| Arc::new(import.vars.clone()))
            .collect();
        let scope = HostScope::of_run(&self.fleet)
            .in_context(Arc::new(Context { vars, ..Context::default() }));
        let name = self.templates.render_value(&import.file, &scope.template_scope())?.to_string();
        let file = normalize_path(&playbook_file(&name, path.parent().unwrap_or(Path::new(""))));
        let file = locate_project_file(file);
        if let Some(cause) = playbook::substitute::playbook_cause(&name, &file) {
            return Err(vec![Diagnostic::new(language::diagnostic::Kind::Unknown, cause.label())]);
        }
        if !file.is_file() {
            let missing = Diagnostic::input(format!("playbook `{name}` does not exist"))
                .caused_by(Cause::MissingFile)
                .with_ansible_message(format!(
                    "Could not find or access '{}' on the Ansible Controller.",
                    file.display()
                ));
            return Err(vec![
                missing.at(import.file.place()).note(format!("looked for {}", file.display())),
            ]);
        }
        let mut import_chain = imports.to_vec();
        import_chain.push(import.keywords.clone());
        let location = import.file.place();
        let imported = self.load_plays(&file, &import_chain, depth + 1);
        imported.map_err(|errors| errors.into_iter().map(|e| e.at(location)).collect())
    }
}

/// Removes `.` and `x/..` from a path. Keeps `x/..` if `x` is a symlink, because `..` would then
/// resolve relative to its target.
fn normalize_path(path: &Path) -> PathBuf {
    use std::path::Component;
    let mut normalized = PathBuf::new();
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir
                if matches!(normalized.components().next_back(), Some(Component::Normal(_)))
                    && !normalized.is_symlink() =>
            {
                normalized.pop();
            }
            part => normalized.push(part),
        }
    }
    normalized
}
