//! Deliberately changes a project's managed resources, so that `engine test` can check that an
//! apply repairs them.

use crate::apply::outcome::action_result::result_from_response;
use crate::apply::run::Run;
use crate::apply::run::records::queries::Login;
use futures::future::BoxFuture;
use host::ledger::{DeclaredTask, Query};
use plan::event::Status;
use protocol::change::Change;
use protocol::ledger::TaskOwner;
use protocol::value::Value;
use protocol::wire::{Mode, Operation, Permission, ProcessSettings, Request};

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
    pub fn inject_task_drift<'a>(
        &'a self,
        hosts: &'a [String],
    ) -> BoxFuture<'a, Vec<TaskInjection>> {
        Box::pin(async move {
            let mut results = Vec::new();
            let Some(project) = &self.options.project else { return results };
            for record in self.read_records(hosts).await.into_iter().flatten() {
                let owner =
                    TaskOwner { project: project.clone(), host: record.recorded_name.clone() };
                let query = Query::DeclaredTasks(owner);
                for part in &record.parts {
                    let tasks: Vec<DeclaredTask> =
                        match self.query_ledger(&part.login, &query).await {
                            Ok(tasks) => tasks,
                            Err(error) => {
                                self.report_unread_ledger(&record.host, &error);
                                continue;
                            }
                        };
                    // Process the newest task first, so that its dependencies still exist.
                    for task in tasks.into_iter().rev() {
                        let place = task.place.clone();
                        let (changes, failure) = self.inject_into_task(&part.login, task).await;
                        results.push(TaskInjection {
                            host: record.host.clone(),
                            place,
                            changes,
                            failure,
                        });
                    }
                }
            }
            results
        })
    }

    /// Returns the changes to one task's resources, and why one of them failed.
    async fn inject_into_task(
        &self,
        (connection, user): &Login,
        task: DeclaredTask,
    ) -> (Vec<Change>, Option<String>) {
        let DeclaredTask { name, module, args, environment, created, .. } = task;
        let Some(args) = args.and_then(|args| Value::from_json(&args).as_map().cloned()) else {
            return (Vec::new(), None);
        };
        let request = Request {
            operation: Operation::InjectDrift { created },
            process: ProcessSettings { environment, ..ProcessSettings::default() },
            ..Request::for_module(
                self.new_request_id(),
                &module,
                args,
                Mode::Apply,
                Permission::Any,
            )
        };
        match self.remotes.run_request(connection, user.as_ref(), request).await {
            Ok(response) => {
                let result = result_from_response(response, None);
                let reason = result.message.filter(|_| result.status == Status::Failed);
                (result.changes, reason.map(|reason| format!("{name}: {reason}")))
            }
            Err(error) => (Vec::new(), Some(error.summary)),
        }
    }
}
