//! The released form of injected drift, which is grouped by host instead of by task.

use crate::apply::Run;
use futures::future::BoxFuture;
use protocol::change::Change;

/// The deliberate changes made to one host.
#[derive(Debug, Clone)]
pub struct InjectedDrift {
    /// The host.
    pub host: String,
    /// The changes.
    pub changes: Vec<Change>,
    /// The resources that could not be changed, each with the reason.
    pub troubles: Vec<String>,
}

impl Run {
    /// Modifies, stops or removes a project's managed resources on hosts, limited to what its own
    /// tasks can repair.
    pub fn inject_drift<'a>(&'a self, hosts: &'a [String]) -> BoxFuture<'a, Vec<InjectedDrift>> {
        Box::pin(async move {
            let injections = self.inject_task_drift(hosts).await;
            let of_host = |host: &String| {
                let tasks = || injections.iter().filter(|task| task.host == *host);
                InjectedDrift {
                    host: host.clone(),
                    changes: tasks().flat_map(|task| task.changes.clone()).collect(),
                    troubles: tasks().filter_map(|task| task.failure.clone()).collect(),
                }
            };
            hosts.iter().map(of_host).collect()
        })
    }
}
