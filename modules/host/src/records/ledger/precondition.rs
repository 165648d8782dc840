//! Conditions on what a task would change, which the host checks by planning the task first.

use super::replay::ModuleRegistry;
use super::revoked::RevokedAccess;
use super::secret_names::TaskSecrets;
use super::tracker::tracked_task;
use crate::{Host, ModuleRun};
use protocol::outcome::{Failure, ModuleError};
use protocol::wire::{Request, Status};
use serde::{Deserialize, Serialize};

/// What must hold for a request to run.
#[derive(Debug, Serialize, Deserialize)]
pub enum Precondition {
    /// The task fails if it would grant any of this access.
    GrantsNoneOf(Vec<RevokedAccess>),
    /// The task is skipped if its service is stopped or gone.
    ServiceIsRunning,
}

impl Precondition {
    /// Returns the status to respond with, if the request must not run.
    pub fn check(
        host: &mut Host,
        modules: ModuleRegistry<'_>,
        request: &Request,
    ) -> Option<Status> {
        let precondition = match request.precondition.as_ref()?.decode() {
            Ok(precondition) => precondition,
            Err(why) => return Some(Status::Failed(Failure::new(why))),
        };
        let overlay = if request.is_live() { host.suspend_plan() } else { host.overlay.clone() };
        host.begin_module_run(ModuleRun::new(false, request.process.environment.clone()));
        let planned = Request { mode: request.mode.simulated(), ..request.clone() };
        let traits = (modules.traits)(&request.module);
        if let Some(task) = tracked_task(&planned, traits, TaskSecrets::default()) {
            host.track(task);
        }
        let result = (modules.run)(host, &request.module, &request.args);
        let changes = host.finish_module_run();
        let declaration =
            host.take_tracked().and_then(|task| task.finish(host, &request.args, false, false));
        host.restore_plan(overlay);
        if request.is_live() {
            host.memory.clear_plan_state();
        }
        match precondition {
            Precondition::GrantsNoneOf(revoked) => {
                let declaration = declaration?;
                let access = revoked.iter().find(|access| access.is_granted_by(&declaration))?;
                let failure =
                    Failure::new(format!("refused to grant access: {}", access.describe()));
                Some(Status::Failed(failure.hint(RevokedAccess::HINT)))
            }
            Precondition::ServiceIsRunning => {
                let mut fields = changes.iter().flat_map(|change| &change.fields);
                let would_start = fields.any(|field| {
                    field.name == "state"
                        && (field.after.as_str() == Some("started")
                            || field.before.as_str() == Some("stopped"))
                });
                let is_gone = matches!(result, Err(ModuleError::Failed(_)));
                (would_start || is_gone).then_some(Status::Skipped)
            }
        }
    }
}
