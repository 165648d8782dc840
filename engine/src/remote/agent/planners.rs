//! What a plan has made of a machine so far lies in the memory of one of its agents, and goes along with the plan from one to the next.

use super::Agent;
use crate::error::Result;
use modules::fast::HashMap;
use modules::wire::ToAgent;
use std::sync::Arc;
use tokio::sync::{Mutex, MutexGuard};

type ByTree = HashMap<String, Arc<Agent>>;

/// The agents that hold it for a host of the inventory, whatever connection and user they came by. Each stands behind the files that it sees:
/// some plays for a host work on this machine.
#[derive(Default)]
pub(crate) struct Planners(Mutex<ByTree>);

impl Planners {
    /// Makes `agent` the one that plans for its machine, moving the overlay to it from the previous one. No other can take over while the
    /// returned lock guard is held.
    pub(crate) async fn hand_over(&self, agent: &Arc<Agent>) -> Result<MutexGuard<'_, ByTree>> {
        let mut planners = self.0.lock().await;
        if let Some(before) = planners.get(&agent.tree).filter(|before| !Arc::ptr_eq(before, agent)) {
            match before.alive() {
                true => agent.put_overlay(before.take_overlay().await?).await?,
                // It took along what it had planned.
                false => agent.send(&ToAgent::LeaveOpen { path: None, why: "what came before an error of the agent".into() }).await?,
            }
        }
        planners.insert(agent.tree.clone(), agent.clone());
        Ok(planners)
    }

    /// Returns the live agent that holds the overlay for the machine of any of `own`, or else one for any machine but the controller.
    pub(crate) async fn beside(&self, own: &[Arc<Agent>]) -> Option<Arc<Agent>> {
        let planners = self.0.lock().await;
        let mut alive = planners.values().filter(|planner| planner.alive());
        let found = alive.clone().find(|planner| own.iter().any(|agent| agent.tree == planner.tree));
        found.or_else(|| alive.find(|planner| !planner.is_here())).cloned()
    }

    /// Forgets agents that are to end.
    pub(crate) async fn forget(&self, gone: &[Arc<Agent>]) {
        self.0.lock().await.retain(|_, planner| !gone.iter().any(|agent| Arc::ptr_eq(agent, planner)));
    }
}
