//! A plan's overlay for a machine lives in the memory of one of its agents, and moves between
//! agents as the plan proceeds.

use super::Agent;
use language::diagnostic::Result;
use protocol::hash_map::HashMap;
use protocol::messages::ToAgent;
use std::sync::Arc;
use tokio::sync::{Mutex, MutexGuard};

type ByFileSystem = HashMap<String, Arc<Agent>>;

/// The agents that hold the overlays of one inventory host, across connections and users. They are
/// keyed by file system, because some plays for a host run on the controller.
#[derive(Default)]
pub(crate) struct Planners(Mutex<ByFileSystem>);

impl Planners {
    /// Moves the plan's overlay for a machine to `agent`, from the agent that held it. No other
    /// agent can take it while the returned lock guard is held.
    pub(crate) async fn make_planner(
        &self,
        agent: &Arc<Agent>,
    ) -> Result<MutexGuard<'_, ByFileSystem>> {
        let mut planners = self.0.lock().await;
        if let Some(previous) =
            planners.get(&agent.tree).filter(|previous| !Arc::ptr_eq(previous, agent))
        {
            match previous.alive() {
                true => agent.put_overlay(previous.take_overlay().await?).await?,
                // The previous agent's overlay was lost when it exited, so `LeaveOpen` marks
                // anything that is missing as unknown.
                false => {
                    agent
                        .send(&ToAgent::LeaveOpen {
                            path: None,
                            why: "a task planned before the agent exited".into(),
                        })
                        .await?
                }
            }
        }
        planners.insert(agent.tree.clone(), agent.clone());
        Ok(planners)
    }

    /// Returns the live agent that holds the overlay for the machine of any of `host_agents`, or
    /// else one for any machine but the controller.
    pub(crate) async fn overlay_holder_for(
        &self,
        host_agents: &[Arc<Agent>],
    ) -> Option<Arc<Agent>> {
        let planners = self.0.lock().await;
        let mut live_planners = planners.values().filter(|planner| planner.alive());
        let same_machine = live_planners
            .clone()
            .find(|planner| host_agents.iter().any(|agent| agent.tree == planner.tree));
        same_machine.or_else(|| live_planners.find(|planner| !planner.is_local())).cloned()
    }

    /// Removes agents that are about to be stopped.
    pub(crate) async fn forget(&self, stopping_agents: &[Arc<Agent>]) {
        self.0
            .lock()
            .await
            .retain(|_, planner| !stopping_agents.iter().any(|agent| Arc::ptr_eq(agent, planner)));
    }
}
