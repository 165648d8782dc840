//! Plans or performs one step of an undo.

mod accounts;
mod assess;
mod firewall;
mod keys;
mod other_owners;
mod owner_changes;
mod packages;
mod paths;
mod reused_trees;
mod services;
mod settings;
mod step_history;

use super::history::{History, ResourceHistory, RestoreTarget};
use super::messages::{StepAnswer, StepRequest, UndoStep};
use super::model::{CONTENT_FIELD, Fields, State, field};
use super::observe::{ObserveOptions, observe};
use super::resource::Resource;
use super::store;
use crate::Host;
use crate::files::private_text::TextSource;
use crate::records::ledger::replay::ModuleRegistry;
use crate::state_files::store::{LAST_ROLLBACK_FILE, state_file_path};
use packages::PackagePlan;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{ModuleError, Outcome};
use protocol::protection::Protection;
use std::sync::Arc;

/// Why a resource is not restored.
enum Obstacle {
    /// It is left alone on purpose, or its previous state is missing.
    Reason(String),
    Error(ModuleError),
}

impl From<ModuleError> for Obstacle {
    fn from(error: ModuleError) -> Obstacle {
        Obstacle::Error(error)
    }
}

impl From<&str> for Obstacle {
    fn from(reason: &str) -> Obstacle {
        Obstacle::Reason(reason.to_owned())
    }
}

type RestoreResult = Result<(), Obstacle>;

/// One step of an undo, with everything that has to be read before its module run starts.
pub(in crate::records::ledger) struct PreparedUndoStep<'a> {
    request: StepRequest,
    modules: ModuleRegistry<'a>,
    history: Arc<History>,
    packages: PackagePlan,
}

/// One execution of an undo step. If the step's changes need approval, it may run as a plan before
/// it runs live.
struct Restorer<'a> {
    host: &'a mut Host,
    history: &'a History,
    request: &'a StepRequest,
    answer: &'a mut StepAnswer,
    /// The first error. The other resources are still restored.
    error: Option<ModuleError>,
}

impl<'a> PreparedUndoStep<'a> {
    /// Reads the undo data. This may plan modules, so it must be called before the step's module
    /// run starts.
    pub(in crate::records::ledger) fn prepare(
        host: &mut Host,
        modules: ModuleRegistry<'a>,
        request: StepRequest,
    ) -> PreparedUndoStep<'a> {
        let history = step_history::for_step(host, &request);
        let packages = PackagePlan::for_step(host, modules, &history, &request);
        PreparedUndoStep { request, modules, history, packages }
    }

    /// Restores the step's resources, and lists in `answer` those that it does not restore.
    pub(in crate::records::ledger) fn perform(
        &self,
        host: &mut Host,
        answer: &mut StepAnswer,
    ) -> Result<Outcome, ModuleError> {
        *answer = StepAnswer::default();
        let (history, request) = (&*self.history, &self.request);
        let mut restorer = Restorer { host, history, request, answer, error: None };
        match &self.request.step {
            UndoStep::Assess => restorer.answer.assessment = restorer.traverse(Restorer::assess)?,
            UndoStep::FindOwners => restorer.answer.assessment = other_owners::objections(request)?,
            UndoStep::CheckServices(others) => restorer.check_services(others)?,
            UndoStep::StopServices => {
                restorer.record_rollback_time();
                restorer.list_irreversible();
                restorer.restore_each(&mut Restorer::stop_service)?;
            }
            UndoStep::RemovePaths => {
                restorer.restore_each(&mut Restorer::remove_crontab)?;
                restorer.traverse(Restorer::remove_paths)?;
                restorer.list_users_with_reused_ids()?;
            }
            UndoStep::RestoreAccounts => {
                restorer.remove_groups_with_reused_ids()?;
                restorer.restore_each(&mut Restorer::restore_group)?;
                restorer.restore_each(&mut Restorer::restore_user)?;
            }
            UndoStep::RestorePaths => restorer.traverse(Restorer::restore_paths)?,
            UndoStep::RestoreSettings => {
                restorer.restore_each(
                    &mut |restorer, resource, history| match resource.kind() {
                        // Mounts are restored before the paths in them.
                        Some(Kind::Mount) => Ok(()),
                        _ => restorer.restore_setting(resource, history),
                    },
                )?;
            }
            UndoStep::RestorePackages | UndoStep::RemovePackages(_) => {
                restorer.change_packages(self.modules, &self.packages)?;
            }
            UndoStep::StartServices(restarts) => restorer.start_services(*restarts)?,
            UndoStep::RestoreFirewall(reloads) => restorer.restore_firewall(*reloads)?,
            UndoStep::RemoveUser(name) => {
                let result = restorer.remove_user(name);
                restorer.report_result(&Resource::new(Kind::User, name.clone()).label(), result)?;
            }
            UndoStep::RemoveGroups => restorer.restore_each(&mut Restorer::remove_group)?,
        }
        restorer.error.map_or_else(|| Ok(Outcome::new()), Err)
    }
}

impl Restorer<'_> {
    /// Runs `work` as [`Host::traverse`] does.
    fn traverse<T>(&mut self, work: impl FnOnce(&mut Self) -> T) -> T {
        self.host.begin_traversal();
        let result = work(self);
        self.host.end_traversal();
        result
    }

    /// Runs `work` in the middle of a traversal, without its caches.
    fn outside_traversal<T>(&mut self, work: impl FnOnce(&mut Self) -> T) -> T {
        self.host.end_traversal();
        let result = work(self);
        self.host.begin_traversal();
        result
    }

    /// Calls `restore` for each resource, from the last changed to the first.
    fn restore_each(
        &mut self,
        restore: &mut dyn FnMut(&mut Self, &Resource, &ResourceHistory) -> RestoreResult,
    ) -> Result<(), ModuleError> {
        let history = self.history;
        history.resources.iter().rev().try_for_each(|(resource, resource_history)| {
            match restore(self, resource, resource_history) {
                Ok(()) => self.host.require_not_refused(),
                failure => self.report_result(&resource.label(), failure),
            }
        })
    }

    /// Adds a resource to `answer.unrestored` if restoring it failed, and remembers the first
    /// error.
    ///
    /// # Errors
    /// A change was refused because the reviewed plan does not have it.
    fn report_result(&mut self, label: &str, result: RestoreResult) -> Result<(), ModuleError> {
        self.host.require_not_refused()?;
        let reason = match result {
            Ok(()) => return Ok(()),
            Err(Obstacle::Reason(reason)) => reason,
            Err(Obstacle::Error(ModuleError::Failed(failure))) => {
                let reason = failure.message.clone();
                // One resource that cannot be planned must not prevent the whole undo.
                if self.host.is_live() {
                    self.error.get_or_insert(ModuleError::Failed(failure));
                }
                reason
            }
            Err(Obstacle::Error(unknown)) => {
                self.error.get_or_insert(unknown);
                return Ok(());
            }
        };
        self.answer.unrestored.push((label.to_owned(), reason));
        Ok(())
    }

    fn list_irreversible(&mut self) {
        self.answer.unrestored.extend(self.history.irreversible.iter().cloned());
    }

    /// Makes `apply --resume` check the tasks that an interrupted run had finished.
    fn record_rollback_time(&mut self) {
        let marker_file = state_file_path(LAST_ROLLBACK_FILE).filter(|_| self.host.is_live());
        if let Some(Err(error)) = marker_file.map(std::fs::File::create) {
            tracing::debug!(%error, "cannot record the time of the undo");
        }
    }

    /// Returns a resource's current state, and the state to restore.
    fn current_and_target(
        &mut self,
        resource: &Resource,
        history: &ResourceHistory,
    ) -> Result<(State, RestoreTarget), ModuleError> {
        self.host.set_text_source(TextSource::Records, history.hides_diff);
        let options = ObserveOptions {
            content: history.has_field(CONTENT_FIELD),
            flags: history.has_field("flags"),
        };
        let mut current = observe(self.host, resource, options)?.state;
        self.history.home_owners.adjust(resource, &mut current);
        let target = history.restore_target(&current);
        Ok((current, target))
    }

    /// Returns the content of a state from the store.
    fn saved_content(
        &self,
        state: &Fields,
        history: &ResourceHistory,
    ) -> Result<Vec<u8>, Obstacle> {
        self.history.content(field(state, CONTENT_FIELD), &self.request.context.keys).ok_or_else(
            || {
                if let Some(key) = self.required_key(state) {
                    return Obstacle::Reason(format!(
                        "its previous content is encrypted with {key}"
                    ));
                }
                history
                    .unsaved_reason
                    .as_deref()
                    .unwrap_or("its saved content is missing or damaged, or was secret")
                    .into()
            },
        )
    }

    fn required_key(&self, state: &Fields) -> Option<String> {
        store::required_key(&self.history.run_directories, field(state, CONTENT_FIELD))
    }

    /// Fails if `engine_protect` forbids removing a resource.
    fn require_removable(&self, kind: &str, name: &str) -> RestoreResult {
        require_removable(&self.request.protection, kind, name)
    }
}

fn require_removable(protection: &Protection, kind: &str, name: &str) -> RestoreResult {
    match crate::protection::protection_failure(
        protection,
        &Change::new(Action::Delete, kind, name),
    ) {
        Some(_) => Err("`engine_protect` forbids removing it".into()),
        None => Ok(()),
    }
}

/// Fails with the reason if the target is not the state before the oldest run. Call it after
/// restoring as much as possible.
fn require_fully_restored(target: &RestoreTarget) -> RestoreResult {
    target.obstacle.map_or(Ok(()), |reason| Err(reason.into()))
}

/// Returns a boolean field, if it was recorded.
fn bool_field(fields: &Fields, name: &str) -> Option<bool> {
    fields.get(name).map(|value| value == "true")
}
