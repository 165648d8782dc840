//! `engine destroy`: prunes a project, or one of its roles, as if none of its tasks were declared.
//!
//! No task runs. Nor does any handler, because it may depend on the results of tasks, or restart a
//! service that was just removed.

use super::HostPruner;
use super::handlers::Notifications;
use super::search::LedgerOrphans;
use crate::apply::maintenance::record::{MachineRecord, RecordPart};
use crate::apply::run::Run;
use crate::apply::run::destroy::DestroyScope;
use crate::apply::run::grouped_warnings::GroupedWarnings;
use crate::apply::run::options::PruneSettings;
use crate::vars::HostScope;
use futures::future::BoxFuture;
use host::ledger::{Inspection, SkippedTasks, covers_orphan};
use indexmap::IndexMap;
use language::diagnostic::{Diagnostic, Result};
use language::files::checkout::repository_root;
use language::files::project::Project;
use language::locks::read;
use plan::event::Event;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;

impl Run {
    /// Returns true if this run is for [`Run::destroy`].
    pub fn is_destroy(&self) -> bool {
        self.options.destroy.is_some()
    }

    /// Removes, or plans to remove, what the project has created. The playbooks supply only the
    /// order of the hosts and their variables.
    ///
    /// # Errors
    /// Fails, before any host is contacted, if a playbook or a host's variables cannot be read.
    pub fn destroy<'a>(
        self: &'a Arc<Run>,
        playbooks: &'a [PathBuf],
    ) -> BoxFuture<'a, Result<(), Vec<Diagnostic>>> {
        Box::pin(async move {
            let (Some(destroy), Some(options)) =
                (self.options.destroy.as_deref(), &self.options.prune)
            else {
                return Ok(());
            };
            let waves = self.waves_in_reverse(destroy, playbooks)?;
            self.note_playbooks(playbooks);
            if playbooks.is_empty() {
                self.enter_project_directory()?;
            }
            for host in waves.iter().flatten() {
                self.fleet.check_variable_files(host)?;
                if self.allows_lockout(&HostScope::of_host(&self.fleet, host))? {
                    self.access_changes.allow_lockout(host);
                }
            }
            let warnings = GroupedWarnings::default();
            let mut ledgers: Vec<LedgerOrphans> = Vec::new();
            for hosts in waves.iter().take_while(|_| !self.is_stopped()) {
                self.observer.observe(&Event::PlayStarted {
                    play: "destroy".into(),
                    hosts: hosts.clone(),
                    free: false,
                    checks: !self.mode.is_apply(),
                    wave: None,
                });
                let removals =
                    hosts.iter().map(|host| self.destroy_host(destroy, options, host, &warnings));
                ledgers.extend(futures::future::join_all(removals).await.into_iter().flatten());
            }
            warnings.emit(self);
            if !self.mode.is_apply() && !ledgers.is_empty() {
                self.warn_if_unrecorded(destroy, &ledgers);
            }
            Ok(())
        })
    }

    /// Loads the variables beside the playbook that the project is named after, which may protect
    /// resources. The playbook itself need not exist.
    pub(crate) fn enter_project_directory(&self) -> Result<()> {
        let (Some(project), Ok(current)) = (&self.options.project, std::env::current_dir()) else {
            return Ok(());
        };
        let root = repository_root(&current).unwrap_or(&current);
        let starts = project.match_indices('/').map(|(slash, _)| slash + 1).chain([0]);
        let mut candidates = starts.map(|start| root.join(&project[start..]));
        let playbook =
            candidates.find(|path| Project::of(std::slice::from_ref(path)).name == *project);
        match playbook.as_deref().and_then(|path| path.parent()) {
            Some(directory) => self.fleet.enter_playbook_dir(directory, self.templates.vault()),
            None => Ok(()),
        }
    }

    /// Lists the project's resources that this destroy cannot reach through one part of a record.
    pub(super) fn list_unreachable_resources(
        &self,
        record: &MachineRecord,
        part: &RecordPart,
        inspection: &Inspection,
    ) {
        let Some(destroy) = &self.options.destroy else { return };
        let (host, project) = (&record.host, self.options.project.as_deref());
        if !part.summary.keeps_records && record.has_used(project, &part.user) {
            destroy.is_incomplete.store(true, Ordering::Relaxed);
            destroy.leftovers.add(host, format!("anything that tasks created as {} is kept: that user has no home directory for a ledger", part.user));
        }
        let has_other_owners =
            !inspection.other_names.is_empty() || inspection.inventories.len() > 1;
        if !inspection.handed_over.is_empty() || has_other_owners && !inspection.orphans.is_empty()
        {
            destroy.has_shared_resources.store(true, Ordering::Relaxed);
        }
        for (playbook, other) in &inspection.handed_over {
            destroy.leftovers.add(
                host,
                format!(
                    "the resources of {playbook} are kept: the project {other} declares them too"
                ),
            );
        }
        let scope = self.scope_on(host);
        for (owner, inventory) in &inspection.inventories {
            if owner.host == *host
                && Some(&*owner.project) == project
                && !scope.covers_inventory(inventory)
            {
                destroy.leftovers.add(
                    host,
                    format!("the resources of the inventory {} are kept", inventory.join(", ")),
                );
            }
        }
    }

    /// Removes a host's resources, and returns what its ledgers listed before that.
    async fn destroy_host(
        &self,
        destroy: &DestroyScope,
        options: &PruneSettings,
        host: &str,
        warnings: &GroupedWarnings,
    ) -> Vec<LedgerOrphans> {
        self.progress.enter_play(host);
        let ledgers = match self.find_created_resources(destroy, host, warnings).await {
            Ok(ledgers) => ledgers,
            Err(error) => {
                self.report_unread_ledger(host, &error);
                return Vec::new();
            }
        };
        let notifications = &Notifications::of(self);
        let mut pruner = HostPruner::new(self, options, host, notifications, warnings);
        pruner.remove_all(&ledgers).await;
        pruner.report_planned_removals();
        for (reason, labels) in &pruner.kept {
            let (labels, count) = pruner.format_labels(labels);
            let verb = if count == 1 { "is kept" } else { "are kept" };
            destroy.leftovers.add(host, format!("{labels} {verb}: {reason}"));
        }
        ledgers
    }

    /// Groups the hosts by their last play, and returns the groups from the last play to the first.
    /// Hosts without a play come last.
    fn waves_in_reverse(
        self: &Arc<Run>,
        destroy: &DestroyScope,
        playbooks: &[PathBuf],
    ) -> Result<Vec<Vec<String>>, Vec<Diagnostic>> {
        let mut plays = Vec::new();
        for playbook in playbooks {
            plays.extend(self.listings(playbook).map_err(|errors| self.suggest_project(errors))?);
        }
        let mut last_plays: IndexMap<String, Option<usize>> =
            destroy.hosts.iter().map(|host| (host.clone(), None)).collect();
        let inventory = read(&self.fleet.inventory);
        for (number, play) in plays.into_iter().enumerate() {
            for host in play.hosts {
                // The implicit `localhost` has no entry in the inventory.
                if last_plays.contains_key(&host) || !inventory.hosts.contains_key(&host) {
                    last_plays.insert(host, Some(number));
                }
            }
        }
        let mut waves: BTreeMap<Option<usize>, Vec<String>> = BTreeMap::new();
        for (host, last_play) in last_plays {
            waves.entry(last_play).or_default().push(host);
        }
        Ok(waves.into_values().rev().collect())
    }

    /// Adds a hint to the last error that `--project` works without a playbook.
    fn suggest_project(&self, mut errors: Vec<Diagnostic>) -> Vec<Diagnostic> {
        if let Some((error, project)) = errors.last_mut().zip(self.options.project.as_deref()) {
            error.hints.push(format!(
                "to destroy the project without its playbook, pass only `--project {}`",
                transport::quote(project)
            ));
        }
        errors
    }

    /// Returns a host's resources within the scope, from the ledgers of all of the project's users.
    async fn find_created_resources(
        &self,
        destroy: &DestroyScope,
        host: &str,
        warnings: &GroupedWarnings,
    ) -> Result<Vec<LedgerOrphans>> {
        let Some(mut report) = self.run_report(host) else { return Ok(Vec::new()) };
        report.role.clone_from(&destroy.role);
        // Tags, such as `never`, protect no task from a destroy.
        report.skipped = SkippedTasks::default();
        report.run.hosts.iter_mut().for_each(|host_run| host_run.complete = true);
        let mut ledgers = self.orphans_in_ledgers(host, &report, warnings).await?;
        for ledger in &mut ledgers {
            // Another role may have orphans of its own.
            ledger.orphans.retain(|orphan| covers_orphan(&report, orphan));
            // Only an apply can confirm that the host was renamed, because it compares the tasks.
            for name in ledger.other_names.iter().filter(|name| {
                (name.host == host || name.host != "localhost")
                    && self.may_be_former_name(host, name)
            }) {
                let text = format!(
                    "resources that `{}` applied to the host name `{}` are kept: only an apply can take them over",
                    name.project, name.host
                );
                // The resources that both names declare are kept too.
                destroy.is_incomplete.fetch_or(ledger.managed_count > 0, Ordering::Relaxed);
                destroy.leftovers.add(host, text);
            }
        }
        Ok(ledgers)
    }

    /// Warns if the project or role has no resources on any host, because its name may be wrong.
    fn warn_if_unrecorded(&self, destroy: &DestroyScope, ledgers: &[LedgerOrphans]) {
        let list = |names: &BTreeSet<&str>| names.iter().copied().collect::<Vec<_>>().join(", ");
        let project = self.options.project.as_deref().unwrap_or_default();
        let roles: BTreeSet<&str> =
            ledgers.iter().flat_map(|ledger| &ledger.roles).map(String::as_str).collect();
        if ledgers.iter().all(|ledger| ledger.managed_count == 0) {
            let names = ledgers.iter().flat_map(|ledger| &ledger.other_names);
            let other_projects: BTreeSet<&str> =
                names.map(|name| name.project.as_str()).filter(|other| *other != project).collect();
            let mut warning =
                Diagnostic::input(format!("no host has resources of the project `{project}`"));
            if !other_projects.is_empty() {
                warning = warning
                    .note(format!("these projects have resources: {}", list(&other_projects)))
                    .hint("to select a project, pass its playbook or `--project NAME`");
            }
            self.warn(warning);
        } else if let Some(role) = destroy.role.as_deref().filter(|role| !roles.contains(role)) {
            let mut warning =
                Diagnostic::input(format!("no host has resources of the role `{role}`"));
            if !roles.is_empty() {
                warning = warning.note(format!("these roles have resources: {}", list(&roles)));
            }
            self.warn(warning);
        }
    }
}
