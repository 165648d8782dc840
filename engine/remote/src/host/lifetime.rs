//! Decides when an agent ends before the run does.
//!
//! The agents of root and of the login user last for the run. Every other agent is *transient*: it
//! ends before one of those changes the host, and resumes in a new session when it is needed. No
//! such change therefore finds it in the way, or misses its later tasks.

use super::Host;
use crate::Shared;
use crate::agent::interruption::Interruption;
use crate::agent::{Agent, HostCallbacks};
use futures::future::{BoxFuture, join_all};
use language::diagnostic::{Kind, Result};
use protocol::hash_map::HashMap;
use protocol::wire::{Encoded, Session, ToAgent};
use std::sync::{Arc, Weak};
use tokio::sync::{Mutex, RwLock};
use transport::{Become, ConnectionKind};

#[derive(Default)]
pub(super) struct TransientAgents {
    /// Read-locked while a request is on its way to one of them.
    pub(super) in_use: RwLock<()>,
    /// By user name: how to start a suspended agent again, and its state.
    suspended: Mutex<HashMap<String, (Option<Become>, Encoded)>>,
}

/// Returns true if tasks with these settings run as neither root nor the login user.
pub(super) fn is_other_user(user: Option<&Become>) -> bool {
    user.is_some_and(|user| user.user != "root")
}

impl Host {
    fn is_transient(&self, agent: &Agent) -> bool {
        agent.started_as.is_some()
            && agent.user != "root"
            && self.login_agent().is_none_or(|login| login.user != agent.user)
    }

    /// Returns the connections of this inventory host that lead to the same machine as this one.
    fn connections_to_machine(&self, shared: &Shared) -> Vec<Arc<Host>> {
        let is_local = |host: &Host| host.connection.kind == ConnectionKind::Local;
        let mut hosts = shared.hosts().named(self.name()).to_vec();
        hosts.retain(|host| is_local(host) == is_local(self));
        hosts
    }

    /// Returns true if a change by `agent` would end other agents.
    pub(super) fn must_announce_change(&self, shared: &Shared, agent: &Agent) -> bool {
        let has_transient =
            |host: &Arc<Host>| host.agents().keys().any(|user| is_other_user(user.as_ref()));
        !self.is_transient(agent) && self.connections_to_machine(shared).iter().any(has_transient)
    }

    /// Ends the machine's transient agents, unless they are running a task for another host.
    pub(crate) async fn suspend_transient_agents(&self, shared: &Shared) {
        let lasting = self.live_agents().into_iter().find(|agent| !self.is_transient(agent));
        for host in self.connections_to_machine(shared) {
            host.suspend_idle_agents(lasting.as_ref().map(|agent| agent.pid)).await;
        }
    }

    async fn suspend_idle_agents(self: &Arc<Self>, lock_holder: Option<u32>) {
        // Held until the agents have exited, so that their successors wait for their state.
        let mut suspended = self.transient.suspended.lock().await;
        // The sender of a request may be waiting for the overlay of the agent that waits for this.
        let Ok(_unused) = self.transient.in_use.try_write() else { return };
        let mut agents = self.live_agents();
        agents.retain(|agent| self.is_transient(agent) && agent.is_idle());
        let is_ending = |agent: Arc<Agent>| agents.iter().any(|other| Arc::ptr_eq(other, &agent));
        self.agents().retain(|_, slot| !slot.get().is_some_and(is_ending));
        if let Some(transport) = self.transport.get().filter(|_| !agents.is_empty()) {
            let host = self.clone();
            tokio::spawn(async move {
                host.launch_state.prepare_spare_shell(host.name(), &transport).await
            });
        }
        let states = join_all(agents.iter().map(|agent| agent.suspend(lock_holder))).await;
        for (agent, state) in agents.iter().zip(states) {
            let (host, user) = (self.name(), agent.user.clone());
            tracing::debug!(
                host,
                user,
                has_state = state.is_ok(),
                "ended an agent before a change"
            );
            // Without the state, the next agent reads the journal, as it does after a reboot.
            suspended.extend(state.ok().map(|state| (user, (agent.started_as.clone(), state))));
        }
    }

    /// Gives a new agent the state of its user's suspended agent, if there is one.
    pub(super) async fn restore_state(&self, agent: &Agent) -> Result<()> {
        let suspended = self.transient.suspended.lock().await.remove(&agent.user);
        let Some((_, state)) = suspended else { return Ok(()) };
        agent.send(&ToAgent::Resume(state)).await
    }

    /// Starts the suspended agents again, for a question that all users must answer.
    pub(crate) async fn resume_agents(self: &Arc<Self>, shared: &Arc<Shared>) {
        let suspended = self.transient.suspended.lock().await;
        let users: Vec<_> = suspended.values().filter_map(|(user, _)| user.clone()).collect();
        drop(suspended);
        // A host that has lost its agents is probably down.
        if users.is_empty() || !self.all_agents_alive() {
            return;
        }
        let results = join_all(users.iter().map(|user| self.agent(shared, Some(user)))).await;
        for (Become { user, .. }, result) in users.iter().zip(results) {
            // The run may have removed the account, and its records with it.
            if let Some(error) = result.err().filter(|error| error.kind != Kind::NoUser) {
                let (host, reason) = (self.name(), &error.summary);
                shared.emit_warning(format!(
                    "{host}: the tasks that ran as {user} are not in its ledger yet: {reason}"
                ));
            }
        }
    }
}

/// Leads from an agent back to its host. The references are weak, because the host owns the agent.
pub(super) struct AgentOrigin {
    pub(super) host: Weak<Host>,
    pub(super) shared: Weak<Shared>,
    pub(super) user: Option<Become>,
}

impl HostCallbacks for AgentOrigin {
    fn prepare_change(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if let Some((host, shared)) = self.host.upgrade().zip(self.shared.upgrade()) {
                host.suspend_transient_agents(&shared).await;
            }
        })
    }

    fn recover(&self, interruption: Interruption) {
        match self.host.upgrade().zip(self.shared.upgrade()) {
            Some((host, shared)) => host.start_recovery(shared, self.user.clone(), interruption),
            None => interruption.fail(),
        }
    }

    fn new_session(&self) -> BoxFuture<'_, Option<Session>> {
        Box::pin(async move {
            self.host.upgrade()?.renewed_session(&self.shared.upgrade()?, self.user.as_ref()?).await
        })
    }
}
