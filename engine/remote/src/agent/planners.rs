//! A plan's overlay for a machine lives in the memory of one of its agents, and moves between
//! agents as the plan proceeds.

use super::Agent;
use language::diagnostic::Result;
use protocol::hash_map::HashMap;
use protocol::messages::ToAgent;
use std::sync::Arc;
use tokio::sync::{Mutex, MutexGuard};

type ByTree = HashMap<String, Arc<Agent>>;

/// The agents that hold the overlays of one inventory host, across connections and users. They are
/// keyed by file system, because some plays for a host run on the controller.
#[derive(Default)]
pub(crate) struct Planners(Mutex<ByTree>);

impl Planners {
    /// Makes `agent` the one that plans for its machine, moving the overlay to it from the previous
    /// one. No other can take over while the returned lock guard is held.
    pub(crate) async fn make_planner(&self, agent: &Arc<Agent>) -> Result<MutexGuard<'_, ByTree>> {
        let mut planners = self.0.lock().await;
        if let Some(before) = planners.get(&agent.tree).filter(|before| !Arc::ptr_eq(before, agent))
        {
            match before.alive() {
                true => agent.put_overlay(before.take_overlay().await?).await?,
                // The previous agent's overlay was lost when it exited.
                false => {
                    agent
                        .send(&ToAgent::LeaveOpen {
                            path: None,
                            why: "what came before an error of the agent".into(),
                        })
                        .await?
                }
            }
        }
        planners.insert(agent.tree.clone(), agent.clone());
        Ok(planners)
    }

    /// Returns the live agent that holds the overlay for the machine of any of `own`, or else one
    /// for any machine but the controller.
    pub(crate) async fn overlay_holder_for(&self, own: &[Arc<Agent>]) -> Option<Arc<Agent>> {
        let planners = self.0.lock().await;
        let mut alive = planners.values().filter(|planner| planner.alive());
        let found =
            alive.clone().find(|planner| own.iter().any(|agent| agent.tree == planner.tree));
        found.or_else(|| alive.find(|planner| !planner.is_local())).cloned()
    }

    /// Removes agents that are about to be stopped.
    pub(crate) async fn forget(&self, stopping: &[Arc<Agent>]) {
        self.0
            .lock()
            .await
            .retain(|_, planner| !stopping.iter().any(|agent| Arc::ptr_eq(agent, planner)));
    }
}
