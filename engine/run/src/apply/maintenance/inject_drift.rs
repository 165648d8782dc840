//! Deliberately changes a project's managed resources, so that `engine test` can check that an
//! apply repairs them.

use super::ledgers::UserLedger;
use crate::apply::outcome::action_result::result_from_response;
use crate::apply::run::Run;
use futures::future::BoxFuture;
use plan::event::Status;
use protocol::change::Change;
use protocol::value::{Map, Value};
use protocol::wire::{Mode, Operation, Permission, ProcessSettings, Request};
use remote::unstable::run_request;

/// The deliberate changes to the resources of one recorded task.
#[derive(Debug, Clone)]
pub struct TaskInjection {
    /// The host.
    pub host: String,
    /// The task's `file:line`.
    pub place: String,
    /// The changes.
    pub changes: Vec<Change>,
    /// Why a resource could not be changed.
    pub failure: Option<String>,
}

impl Run {
    /// Modifies, stops or removes a project's managed resources on hosts, limited to what its own
    /// tasks can repair.
    #[doc(hidden)]
    pub fn inject_task_drift<'a>(
        &'a self,
        hosts: &'a [String],
    ) -> BoxFuture<'a, Vec<TaskInjection>> {
        Box::pin(async move {
            let ledgers = self.read_ledgers(hosts).await;
            let mut results = Vec::new();
            for (host, host_ledgers) in ledgers {
                for UserLedger { content: stored, login: (connection, user), .. } in
                    host_ledgers.into_iter().flat_map(|ledgers| ledgers.users)
                {
                    let is_project_task = |task: &&protocol::ledger::Task| {
                        task.host == host
                            && task.dropped.is_none()
                            && self.options.project.as_ref() == Some(&task.project)
                    };
                    // Process the newest task first, so that its dependencies still exist.
                    for task in stored.ledger.tasks.iter().filter(is_project_task).rev() {
                        let args: Map = task
                            .args
                            .as_ref()
                            .map(Value::from_json)
                            .and_then(|args| args.as_map().cloned())
                            .unwrap_or_default();
                        let operation = Operation::InjectDrift(Box::new(task.clone()));
                        let request = Request {
                            module: task.module.clone(),
                            args,
                            process: ProcessSettings {
                                environment: task.environment.clone(),
                                ..ProcessSettings::default()
                            },
                            ..Request::new(
                                self.new_request_id(),
                                operation,
                                Mode::Apply,
                                Permission::Any,
                            )
                        };
                        let completion =
                            run_request(&self.remotes, &connection, user.as_ref(), request).await;
                        let (changes, failure) = match completion {
                            Ok(completion) => {
                                let result = result_from_response(completion.response, None);
                                let reason =
                                    result.message.filter(|_| result.status == Status::Failed);
                                (
                                    result.changes,
                                    reason.map(|reason| format!("{}: {reason}", task.name)),
                                )
                            }
                            Err(error) => (Vec::new(), Some(error.summary.clone())),
                        };
                        let (host, place) = (host.clone(), task.place.clone());
                        results.push(TaskInjection { host, place, changes, failure });
                    }
                }
            }
            results
        })
    }
}
