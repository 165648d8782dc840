//! A plan's overlay for a machine lives in the memory of one of its agents, and moves between
//! agents as the plan proceeds.

use super::Agent;
use language::diagnostic::Result;
use protocol::hash_map::HashMap;
use protocol::wire::ToAgent;
use std::sync::Arc;
use tokio::sync::{Mutex, MutexGuard};

type ByFileSystem = HashMap<String, Arc<Agent>>;

/// The agents that hold the overlays of one inventory host, across connections and users. They are
/// keyed by file system, because some plays for a host run on the controller.
#[derive(Default)]
pub(crate) struct OverlayHolders {
    agents: Mutex<ByFileSystem>,
    /// Those of `localhost`, unless these are.
    of_controller: Option<Arc<OverlayHolders>>,
}

impl OverlayHolders {
    /// Creates the holders of a host whose tasks with `connection: local` start from what has been
    /// planned for `localhost`. They get a copy: if hosts shared it, the host that a plan lists for
    /// a common change would depend on timing.
    pub(crate) fn inheriting(of_controller: Arc<OverlayHolders>) -> OverlayHolders {
        OverlayHolders { agents: Mutex::default(), of_controller: Some(of_controller) }
    }

    /// Copies this host's overlay for the machine of `agent` to it, if there is one.
    async fn copy_overlay_to(&self, agent: &Agent) -> Result<()> {
        let holders = self.agents.lock().await;
        if let Some(holder) = holders.get(&agent.file_system_id).filter(|it| it.is_alive()) {
            let overlay = holder.take_overlay().await?;
            agent.put_overlay(overlay).await?;
        }
        Ok(())
    }

    /// Moves the plan's overlay for a machine to `agent`, from the agent that held it. No other
    /// agent can take it while the returned lock guard is held.
    pub(crate) async fn move_overlay_to(
        &self,
        agent: &Arc<Agent>,
    ) -> Result<MutexGuard<'_, ByFileSystem>> {
        let mut holders = self.agents.lock().await;
        if let Some(of_controller) = &self.of_controller
            && agent.is_local()
            && !holders.contains_key(&agent.file_system_id)
        {
            of_controller.copy_overlay_to(agent).await?;
        }
        if let Some(previous) =
            holders.get(&agent.file_system_id).filter(|previous| !Arc::ptr_eq(previous, agent))
        {
            match previous.is_alive() || previous.final_overlay.get().is_some() {
                true => agent.put_overlay(previous.take_overlay().await?).await?,
                // The previous agent's overlay was lost when it exited, so `MarkUnknown` marks
                // anything that is missing as unknown.
                false => {
                    agent
                        .send(&ToAgent::MarkUnknown {
                            path: None,
                            cause: "a task planned before the agent exited".into(),
                        })
                        .await?
                }
            }
        }
        holders.insert(agent.file_system_id.clone(), agent.clone());
        Ok(holders)
    }

    /// Returns the live agent that holds the overlay for the machine of any of `host_agents`, or
    /// else one for any machine but the controller.
    pub(crate) async fn overlay_holder_for(
        &self,
        host_agents: &[Arc<Agent>],
    ) -> Option<Arc<Agent>> {
        let holders = self.agents.lock().await;
        let mut live_holders = holders.values().filter(|planner| planner.is_alive());
        let same_machine = live_holders.clone().find(|planner| {
            host_agents.iter().any(|agent| agent.file_system_id == planner.file_system_id)
        });
        same_machine.or_else(|| live_holders.find(|planner| !planner.is_local())).cloned()
    }

    /// Removes agents that are about to be stopped.
    pub(crate) async fn forget(&self, stopping_agents: &[Arc<Agent>]) {
        self.agents
            .lock()
            .await
            .retain(|_, planner| !stopping_agents.iter().any(|agent| Arc::ptr_eq(agent, planner)));
    }
}
