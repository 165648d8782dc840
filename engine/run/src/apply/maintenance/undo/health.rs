//! Tracks the services that an undo restarts, so that it restarts none that is down elsewhere.

use super::histories::HostHistory;
use crate::apply::run::Run;
use crate::apply::run::grouped_warnings::format_host_list;
use futures::future::join_all;
use host::ledger::Query;
use host::ledger::undo::{ServiceHealth, ServiceId, StepAnswer, StepRequest, UndoStep};
use indexmap::{IndexMap, IndexSet};
use language::diagnostic::Result;
use protocol::ledger::TaskOwner;
use protocol::protection::Protection;

/// A host, and the runs that it reverts.
pub(super) type Member<'a> = (&'a HostHistory, &'a [String]);

/// The last known state of the hosts' services.
#[derive(Default)]
pub(super) struct Health<'a> {
    services: IndexSet<ServiceId>,
    to_restart: IndexMap<&'a str, Vec<ServiceId>>,
    /// Lists only the hosts on which a service is down.
    down: IndexMap<&'a str, Vec<ServiceId>>,
    /// The hosts that did not answer, each with the reason.
    unknown: IndexMap<&'a str, String>,
}

impl<'a> Health<'a> {
    /// Asks hosts about the services that they restart, and those found by earlier calls.
    pub(super) async fn refresh(&mut self, run: &Run, members: &[Member<'a>]) {
        let mut queries = Vec::new();
        for member in members {
            queries.push(self.query(run, *member));
        }
        for ((history, _), answer) in members.iter().zip(join_all(queries).await) {
            let host = history.host.as_str();
            self.down.swap_remove(host);
            self.unknown.swap_remove(host);
            match answer {
                Ok(ServiceHealth { to_restart, down }) => {
                    self.services.extend(to_restart.iter().chain(&down).cloned());
                    self.to_restart.insert(host, to_restart);
                    self.down.extend((!down.is_empty()).then_some((host, down)));
                }
                Err(error) => self.mark_unknown(host, error.summary),
            }
        }
    }

    pub(super) fn mark_unknown(&mut self, host: &'a str, reason: String) {
        self.unknown.insert(host, reason);
    }

    async fn query(&self, run: &Run, (history, runs): Member<'_>) -> Result<ServiceHealth> {
        let project = run.options.project.clone().unwrap_or_default();
        let owner = TaskOwner { project, host: history.recorded_name.clone() };
        let step = UndoStep::CheckServices(self.services.iter().cloned().collect());
        let query =
            Query::Undo(StepRequest::new(owner, runs.to_vec(), step, Protection::default()));
        // Any other user may have been removed by the undo.
        let Some(login) = history.logins().pop() else { return Ok(ServiceHealth::default()) };
        Ok(run.query_ledger::<StepAnswer>(login, &query).await?.services)
    }

    pub(super) fn has_services(&self) -> bool {
        !self.services.is_empty()
    }

    /// Returns the running services that the undo restarts on a host.
    pub(super) fn to_restart(&self, host: &str) -> &[ServiceId] {
        self.to_restart.get(host).map_or(&[], Vec::as_slice)
    }

    pub(super) fn down_count(&self, host: &str) -> usize {
        self.down.get(host).map_or(0, Vec::len)
    }

    /// Returns why it is unsafe to restart the services of these hosts now.
    pub(super) fn objection(&self, hosts: &[&str]) -> Option<String> {
        let services: IndexSet<&ServiceId> =
            hosts.iter().flat_map(|host| self.to_restart(host)).collect();
        services.into_iter().find_map(|service| {
            let name = service.name();
            let down = self.down.iter().filter(|(_, down)| down.contains(service));
            let down: Vec<String> = down.map(|(host, _)| (*host).to_owned()).collect();
            if !down.is_empty() {
                return Some(format!("{name} is not running on {}", format_host_list(&down)));
            }
            let (host, reason) = self.unknown.first()?;
            Some(format!("the state of {name} on {host} is unknown ({reason})"))
        })
    }
}
