//! One host of a run: its transport and its agents, one for each user.

mod lifetime;
mod planned_users;
mod reconnection;
mod sessions;
mod shared_agent;

use super::agent::overlay_holders::OverlayHolders;
use super::agent::{Agent, Callbacks, await_response};
use super::shared_once::SharedOnce;
use super::startup::launcher::{LaunchState, Launcher};
use super::timings::ConnectPhase;
use super::{Shared, raw};
use futures::future::BoxFuture;
use host::{Output, RollbackState};
use language::diagnostic::{Diagnostic, Kind, Result};
use lifetime::{AgentOrigin, TransientAgents, is_other_user};
use protocol::hash_map::HashMap;
use protocol::name_service::{self, Key};
use protocol::wire::{AppliedPlanRecord, Mode, Request, Response, RunIdentity, ToAgent};
use protocol::{ledger, wire};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use tokio::sync::oneshot;
use transport::{
    Become, Connection, ConnectionKind, LOGIN_REFUSED_MESSAGE, StartError, Transport,
    connection_lost_error,
};

type Agents = HashMap<Option<Become>, Arc<SharedOnce<Arc<Agent>>>>;

/// When a new agent takes the run's lock on its host.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Locking {
    AtOnce,
    /// Before the first request that needs it.
    Later,
}

/// A host that is used in this run.
pub(crate) struct Host {
    connection: Connection,
    transport: SharedOnce<Transport>,
    launch_state: LaunchState,
    agents: Mutex<Agents>,
    transient: TransientAgents,
    /// The agents that hold the plan's overlay.
    overlay_holders: Arc<OverlayHolders>,
    /// True once a plan has found that this connection cannot log in until the plan is applied.
    login_needs_apply: AtomicBool,
    /// The `become` settings that a plan has found not to work until it is applied.
    future_becomes: Mutex<Vec<Become>>,
    latest_session: Mutex<Option<sessions::LatestSession>>,
    reconnections: reconnection::Reconnections,
}

impl Host {
    /// Creates a host that is not connected yet. `same_host` is the same host over another
    /// connection, with which it shares the plan's overlay.
    pub(crate) fn new(
        connection: Connection,
        same_host: Option<&Host>,
        controller_overlays: &Arc<OverlayHolders>,
    ) -> Host {
        let overlay_holders = match same_host {
            Some(host) => host.overlay_holders.clone(),
            None if connection.host == "localhost" => controller_overlays.clone(),
            None => Arc::new(OverlayHolders::inheriting(controller_overlays.clone())),
        };
        Host {
            connection,
            transport: SharedOnce::default(),
            launch_state: LaunchState::default(),
            agents: Mutex::default(),
            transient: TransientAgents::default(),
            overlay_holders,
            login_needs_apply: AtomicBool::new(false),
            future_becomes: Mutex::default(),
            latest_session: Mutex::default(),
            reconnections: reconnection::Reconnections::default(),
        }
    }

    /// Sends a module request to the agent of the `become` user, starting it if needed. In a plan,
    /// uses another agent if the plan has yet to create that user or login.
    pub(crate) async fn send_request(
        self: &Arc<Self>,
        shared: &Arc<Shared>,
        user: Option<&Become>,
        mut request: Box<Request>,
    ) -> Result<SentRequest> {
        let _in_use = if is_other_user(user) && self.become_user(user).is_some() {
            Some(self.transient.in_use.read().await)
        } else {
            None
        };
        // Retry the login only once the apply has begun, as it may have created the user. Repeated
        // failed logins would look like an attack.
        self.login_needs_apply.fetch_and(!request.is_live(), Ordering::Relaxed);
        let retries = self.retries(shared);
        let agent = if self.login_needs_apply.load(Ordering::Relaxed) {
            Err(Box::new(Diagnostic::new(
                Kind::Unreachable,
                format!("{}{LOGIN_REFUSED_MESSAGE}", self.connection.host),
            )))
        } else if request.needs_no_lock {
            self.start_if_needed(shared, self.become_user(user), Locking::Later).await
        } else if retries > 0 {
            Box::pin(self.reconnected_agent(shared, self.become_user(user), retries)).await
        } else {
            self.agent(shared, self.become_user(user)).await
        };
        let agent = match (agent, user) {
            (Err(error), Some(user)) if error.kind == Kind::NoUser && !request.is_live() => {
                let response = Box::pin(self.plan_for_future_user(&user.user, request))
                    .await
                    .unwrap_or(Err(error));
                return Ok(SentRequest::ready_response(response));
            }
            (Err(error), user)
                if error.kind == Kind::Unreachable
                    && !request.is_live()
                    && self.transport.get().is_none() =>
            {
                return Box::pin(self.plan_for_future_login(shared, user, request, &error))
                    .await
                    .unwrap_or(Err(error));
            }
            (agent, _) => agent?,
        };
        if agent.is_unrecorded {
            if matches!(request.operation, wire::Operation::JournalOnly) {
                return Ok(SentRequest::ready_response(Ok(Response {
                    id: request.id,
                    ..Response::default()
                })));
            }
            request.remove_records();
        }
        self.account_for_future_becomes(user, &mut request);
        if !request.is_for_ledger() {
            self.add_session(shared, &agent, self.become_user(user), &mut request).await?;
        }
        request.announces_change = request.is_live() && self.must_announce_change(shared, &agent);
        // These handlers become pending if the request changes something.
        shared.pending_handlers.record(&agent, &request.notifications.pending());
        if request.is_live()
            && (request.step.is_some()
                || request.recording.task.is_some()
                || !request.notifications.is_empty())
        {
            shared.logins.record(&agent, &self.connection, user);
        }
        // A task that runs during a plan needs the overlay too, to tell whether its result is stale.
        // Such a request is not retried, because the overlay is lost with the agent.
        let receiver = if request.mode == Mode::Apply {
            agent.send_with_retries(request, retries).await?
        } else {
            self.send_plan_request(&agent, request).await?
        };
        Ok(SentRequest { receiver, is_local: agent.is_local() })
    }

    /// Sends a request to every agent that still responds.
    pub(crate) async fn send_to_running_agents(&self, request: &Request) -> Vec<SentRequest> {
        let mut pending = Vec::new();
        let has_answer = |agent: &Arc<Agent>| !agent.is_unrecorded || !request.is_for_ledger();
        for agent in self.live_agents().into_iter().filter(has_answer) {
            let request = Box::new(request.clone());
            let sent = if request.is_live() {
                agent.send_request(request).await
            } else {
                self.send_plan_request(&agent, request).await
            };
            pending.push(sent.map_or_else(
                |error| SentRequest::ready_response(Err(error)),
                |receiver| SentRequest { receiver, is_local: agent.is_local() },
            ));
        }
        pending
    }

    /// Records the end of a run on all live agents; `succeeded` means that it succeeded on all
    /// hosts. Returns an error message for each agent that could not record it.
    pub(crate) async fn record_run_end(&self, run: ledger::Run, succeeded: bool) -> Vec<String> {
        let mut agents = self.live_agents();
        agents.retain(|agent| !agent.is_unrecorded);
        let results = futures::future::join_all(
            agents.iter().map(|agent| agent.record_run_end(run.clone(), succeeded)),
        )
        .await;
        let close_error = results
            .into_iter()
            .filter_map(|result| result.unwrap_or_else(|error| Some(error.summary.clone())));
        close_error.map(|why| format!("{}: {why}", self.connection.host)).collect()
    }

    /// Makes the agents delete their resume data, because no host has anything to resume.
    pub(crate) async fn delete_resume_data(&self) {
        let agents: Vec<Arc<Agent>> =
            self.agents().values().filter_map(|slot| slot.get()).collect();
        futures::future::join_all(agents.iter().map(|agent| agent.delete_resume_data())).await;
    }

    /// Returns true if the run records through any agent that it has started.
    pub(crate) fn keeps_records(&self) -> bool {
        self.started_agents().iter().any(|agent| !agent.is_unrecorded)
    }

    /// Returns true if every agent that was started is still running.
    pub(crate) fn all_agents_alive(&self) -> bool {
        self.agents().values().filter_map(|slot| slot.get()).all(|agent| agent.is_alive())
    }

    /// Returns the host's inventory name.
    pub(crate) fn name(&self) -> &str {
        &self.connection.host
    }

    /// Returns the host's connection settings.
    pub(crate) fn connection(&self) -> &Connection {
        &self.connection
    }

    /// Returns the ids of a project's runs that were interrupted on this host, as the agent of
    /// `user` sees them.
    pub(crate) async fn interrupted_runs(
        self: &Arc<Self>,
        shared: &Arc<Shared>,
        user: Option<&Become>,
        project: &str,
    ) -> Result<Vec<String>> {
        self.agent(shared, self.become_user(user)).await?.interrupted_runs(project).await
    }

    /// Records on the host that a run applies a saved plan. If another run has applied it already,
    /// returns when and by whom.
    pub(crate) async fn record_plan_use(
        self: &Arc<Self>,
        shared: &Arc<Shared>,
        plan: &str,
        run: &RunIdentity,
    ) -> Result<Option<String>> {
        self.agent(shared, None)
            .await?
            .record_plan_use(plan.into(), run.run.clone(), run.since.clone(), run.by.clone())
            .await
    }

    /// Returns the host's record of applying a saved plan; `None` if it was not applied there.
    pub(crate) async fn find_plan_use(
        self: &Arc<Self>,
        shared: &Arc<Shared>,
        plan: &str,
    ) -> Result<Option<AppliedPlanRecord>> {
        self.agent(shared, None).await?.find_plan_use(plan.into()).await
    }

    /// Records on the host that a saved plan was applied in full on all its hosts.
    pub(crate) async fn mark_plan_applied(
        self: &Arc<Self>,
        shared: &Arc<Shared>,
        plan: &str,
        run: &str,
    ) -> Result<()> {
        let message = ToAgent::MarkPlanApplied { plan: plan.into(), run: run.into() };
        self.agent(shared, None).await?.send(&message).await
    }

    /// Returns the state of the timed rollback `id` on the host. `disarm` cancels it, so that the
    /// changes stay.
    pub(crate) async fn rollback_state(
        self: &Arc<Self>,
        shared: &Arc<Shared>,
        user: Option<&Become>,
        id: &str,
        disarm: bool,
    ) -> Result<RollbackState> {
        self.agent(shared, self.become_user(user)).await?.rollback_state(id, disarm).await
    }

    /// Opens the SSH port in a firewall that the run `run` has enabled. Returns the port and the
    /// firewall if it opened one.
    pub(crate) async fn open_ssh_port(
        self: &Arc<Self>,
        shared: &Arc<Shared>,
        user: Option<&Become>,
        run: &str,
    ) -> Result<Option<String>> {
        self.agent(shared, self.become_user(user)).await?.open_ssh_port(run).await
    }

    /// Returns why the firewall would refuse new logins after the plan is applied, if it would.
    pub(crate) async fn firewall_lockout_reason(
        self: &Arc<Self>,
        shared: &Arc<Shared>,
        user: Option<&Become>,
    ) -> Result<Option<String>> {
        self.agent(shared, self.become_user(user)).await?.firewall_lockout_reason().await
    }

    /// Rolls back a run's changes to login access.
    pub(crate) async fn roll_back_access(
        self: &Arc<Self>,
        shared: &Arc<Shared>,
        user: Option<&Become>,
        run: &str,
    ) -> Result<RollbackState> {
        self.agent(shared, self.become_user(user)).await?.roll_back_access(run).await
    }

    /// Marks the failure of a step (one module call) as final on the user's agent, if it is
    /// running, so that a resumed run does not repeat the call.
    pub(crate) async fn mark_failure_final(
        &self,
        user: Option<&Become>,
        step: Box<wire::JournalStep>,
    ) {
        let agent = self.agents().get(&self.become_user(user).cloned()).and_then(|slot| slot.get());
        if let Some(agent) = agent.filter(|agent| agent.is_alive() && !agent.is_unrecorded) {
            agent.mark_failure_final(step).await;
        }
    }

    /// Returns the `become` users whose agents are alive; `None` stands for the login user.
    pub(crate) fn users(&self) -> Vec<Option<Become>> {
        self.agents()
            .iter()
            .filter(|(_, slot)| slot.get().is_some_and(|agent| agent.is_alive()))
            .map(|(user, _)| user.clone())
            .collect()
    }

    /// Renames a project in a user's ledger, or removes it if `new_name` is `None`. Returns how
    /// many tasks it had.
    pub(crate) async fn rename_project(
        self: &Arc<Self>,
        shared: &Arc<Shared>,
        user: Option<&Become>,
        project: &str,
        new_name: Option<&str>,
    ) -> Result<usize> {
        self.agent(shared, self.become_user(user))
            .await?
            .rename_project(project.into(), new_name.map(str::to_owned))
            .await
    }

    /// Runs a command line without an agent.
    pub(crate) async fn run_raw(
        self: &Arc<Self>,
        shared: &Arc<Shared>,
        user: Option<&Become>,
        command_line: &str,
    ) -> Result<Output> {
        let transport = {
            let _permit = shared.connecting.acquire().await.map_err(semaphore_closed_error)?;
            self.transport(shared).await?
        };
        raw::run(self.launcher(shared, &transport), self.become_user(user), command_line).await
    }

    fn launcher<'a>(&'a self, shared: &'a Shared, transport: &'a Transport) -> Launcher<'a> {
        Launcher { shared, connection: &self.connection, transport, state: &self.launch_state }
    }

    /// Prevents all agents from starting requests that were pipelined ahead of their turn.
    pub(crate) async fn hold_pipelined_requests(&self) {
        self.reconnections.holds_pipelined_requests.store(true, Ordering::Relaxed);
        let agents: Vec<Arc<Agent>> =
            self.agents().values().filter_map(|slot| slot.get()).collect();
        futures::future::join_all(agents.iter().map(|agent| agent.hold_pipelined_requests())).await;
    }

    /// Stops the agents.
    pub(crate) async fn stop(&self) {
        futures::future::join_all(self.take_agents().await.iter().map(|agent| agent.stop())).await;
    }

    /// Stops the agents at the end of the run, waiting only briefly for idle remote agents.
    pub(crate) async fn stop_at_end_of_run(&self) {
        futures::future::join_all(
            self.take_agents().await.iter().map(|agent| agent.stop_at_end_of_run()),
        )
        .await;
    }

    async fn take_agents(&self) -> Vec<Arc<Agent>> {
        let removed_agents: Vec<Arc<Agent>> =
            self.agents().drain().filter_map(|(_, slot)| slot.get()).collect();
        self.overlay_holders.forget(&removed_agents).await;
        removed_agents
    }

    /// Returns the agents that were started.
    fn started_agents(&self) -> Vec<Arc<Agent>> {
        self.agents().values().filter_map(|slot| slot.get()).collect()
    }

    /// Returns the running agents, without duplicates.
    pub(super) fn live_agents(&self) -> Vec<Arc<Agent>> {
        let mut agents: Vec<Arc<Agent>> =
            self.started_agents().into_iter().filter(|agent| agent.is_alive()).collect();
        // Different `become` settings for the same user share an agent.
        agents.sort_by(|a, b| (&a.user, Arc::as_ptr(a)).cmp(&(&b.user, Arc::as_ptr(b))));
        agents.dedup_by(|a, b| Arc::ptr_eq(a, b));
        agents
    }

    /// Closes the connections.
    pub(crate) async fn disconnect(&self) {
        self.launch_state.disconnect().await;
        if let Some(transport) = self.transport.get() {
            self.transport.clear();
            transport.disconnect().await;
        }
    }

    /// Sends a plan request to `agent` after moving the plan's overlay to it. The returned channel
    /// gives the response.
    async fn send_plan_request(
        &self,
        agent: &Arc<Agent>,
        request: Box<Request>,
    ) -> Result<oneshot::Receiver<Result<Response>>> {
        let _overlay_lock = self.overlay_holders.move_overlay_to(agent).await?;
        agent.send_request(request).await
    }

    /// Sends a message about the plan, such as that a path is unknown, to the agent of `user` after
    /// moving the plan's overlay to it.
    pub(crate) async fn send_to_overlay_holder(
        self: &Arc<Self>,
        shared: &Arc<Shared>,
        user: Option<&Become>,
        message: ToAgent,
    ) -> Result<()> {
        if let Some(other_connection) = self
            .other_live_connection(shared)
            .filter(|_| self.login_needs_apply.load(Ordering::Relaxed))
        {
            return Box::pin(other_connection.send_to_overlay_holder(shared, user, message)).await;
        }
        let agent = match self.agent(shared, self.become_user(user)).await {
            // The plan may create the user. The task itself reports it if nothing does.
            Err(error) if error.kind == Kind::NoUser => self
                .overlay_holders
                .overlay_holder_for(&self.started_agents())
                .await
                .ok_or(error)?,
            agent => agent?,
        };
        let _overlay_lock = self.overlay_holders.move_overlay_to(&agent).await?;
        agent.send(&message).await
    }

    /// Returns the `become` user, or `None` if it is the login user.
    pub(crate) fn become_user<'a>(&self, user: Option<&'a Become>) -> Option<&'a Become> {
        let login_user = match &self.connection.kind {
            ConnectionKind::Ssh(ssh) | ConnectionKind::SshClient(_, ssh) => ssh.user.clone(),
            ConnectionKind::Inside(container) => container.user.clone(),
            ConnectionKind::Socket(socket) => Some(socket.user.clone()),
            ConnectionKind::Bus(bus_host) => Some(bus_host.user.clone()),
            ConnectionKind::Local => current_user_name(),
        };
        user.filter(|user| login_user.as_ref() != Some(&user.user))
    }

    /// Returns the host's transport, opening it if needed and reopening it if it is dead. The
    /// caller must hold a permit of `connecting`.
    async fn transport(self: &Arc<Self>, shared: &Arc<Shared>) -> Result<Transport> {
        let open = || self.clone().boxed_open(shared.clone());
        let transport = self.transport.get_or_create(|_| true, open).await?;
        if transport.is_alive().await {
            return Ok(transport);
        }
        tracing::debug!(host = self.name(), "the connection is dead; reconnecting");
        self.transport.clear();
        self.transport.get_or_create(|_| true, open).await
    }

    /// Begins to open the transport, unless that has been tried or would have to wait its turn.
    pub(crate) fn begin_connecting(self: &Arc<Self>, shared: &Arc<Shared>) {
        let Ok(permit) = shared.connecting.clone().try_acquire_owned() else { return };
        self.transport.begin(|| {
            let open = self.clone().boxed_open(shared.clone());
            async move {
                let _permit = permit;
                open.await
            }
        });
    }

    /// Opens the transport. An async function is compiled in every crate that awaits it, unless it
    /// is boxed.
    fn boxed_open(self: Arc<Self>, shared: Arc<Shared>) -> BoxFuture<'static, Result<Transport>> {
        Box::pin(async move {
            let connect = shared.open_transport(&self.connection);
            shared.timings.measure(&self.connection.host, ConnectPhase::Connection, connect).await
        })
    }

    /// Returns the live agent of a `become` user, or of the login user for `None`, and starts one
    /// if there is none.
    pub(crate) async fn agent(
        self: &Arc<Self>,
        shared: &Arc<Shared>,
        user: Option<&Become>,
    ) -> Result<Arc<Agent>> {
        let agent = self.start_if_needed(shared, user, Locking::AtOnce).await?;
        if !agent.has_joined_run.initialized() {
            Box::pin(self.join_run(shared, &agent, user)).await?;
        }
        Ok(agent)
    }

    async fn start_if_needed(
        self: &Arc<Self>,
        shared: &Arc<Shared>,
        user: Option<&Become>,
        locking: Locking,
    ) -> Result<Arc<Agent>> {
        let slot = self.agents().entry(user.cloned()).or_default().clone();
        let start = || self.clone().boxed_start(shared.clone(), user.cloned(), locking);
        slot.get_or_create(|agent| agent.is_alive(), start).await
    }

    /// Boxes `start`, so that it is compiled only in this crate.
    fn boxed_start(
        self: Arc<Self>,
        shared: Arc<Shared>,
        user: Option<Become>,
        locking: Locking,
    ) -> BoxFuture<'static, Result<Arc<Agent>>> {
        Box::pin(async move { self.start(&shared, user.as_ref(), locking).await })
    }

    /// Starts an agent for a user, reconnecting if the transport turns out to be dead, and takes
    /// the run's lock on the host if it needs one. Returns an existing agent if one runs as that
    /// user.
    async fn start(
        self: &Arc<Self>,
        shared: &Arc<Shared>,
        user: Option<&Become>,
        locking: Locking,
    ) -> Result<Arc<Agent>> {
        // Hold one permit for both steps: ssh closes a connection that is idle for a minute, and
        // logging in to many hosts can take that long.
        let _permit = shared.connecting.acquire().await.map_err(semaphore_closed_error)?;
        let transport = self.transport(shared).await?;
        let mut started = match self.start_via(&transport, shared, user, locking).await {
            Err(StartError::NoDirectory(error)) => {
                self.install_shared_agent(&self.launcher(shared, &transport), user, *error).await?;
                self.start_via(&transport, shared, user, locking).await?
            }
            Err(_) if self.has_no_agents() && !transport.is_alive().await => {
                self.disconnect().await;
                let transport = self.transport(shared).await?;
                self.start_via(&transport, shared, user, locking).await?
            }
            Err(StartError::Other(error)) if error.kind == Kind::Failed => {
                let Some(user) = user else { return Err(error) };
                return self.agent_for_future_become(shared, user, &error).await.ok_or(error);
            }
            other => other?,
        };
        let existing = self
            .agents()
            .values()
            .filter_map(|slot| slot.get())
            .find(|agent| agent.user == started.user && agent.is_alive());
        if let Some(existing) = existing {
            // Anything the new agent reported has already been handled.
            return Ok(existing);
        }
        started.started_as = user.cloned();
        let has_ledger =
            started.has_ledger || self.started_agents().iter().any(|it| !it.is_unrecorded);
        started.is_unrecorded =
            !has_ledger && shared.locking_run().is_some_and(|run| run.needs_ledger);
        let agent = Arc::new(started);
        if locking == Locking::AtOnce {
            self.join_run(shared, &agent, user).await?;
        }
        Ok(agent)
    }

    /// Takes the run's lock through an agent if the run needs one, and then reads what earlier runs
    /// have left. Does nothing the second time.
    async fn join_run(
        self: &Arc<Self>,
        shared: &Arc<Shared>,
        agent: &Arc<Agent>,
        user: Option<&Become>,
    ) -> Result<()> {
        let host = &self.connection.host;
        let join = || async {
            let pending_handlers = match shared.locking_run().filter(|_| !agent.is_unrecorded) {
                Some(locking_run) => {
                    let lock = locking_run.acquire_lock(host, agent).await?;
                    agent.request_task_owners().await;
                    if lock.has_lost_handlers {
                        shared.pending_handlers.record_loss();
                        shared.emit_warning(format!(
                            "{host}: pending handlers may have been lost; `engine drift` shows how to settle that"
                        ));
                    }
                    lock.pending_handlers
                }
                None => agent.pending_handlers.clone(),
            };
            self.restore_state(agent).await?;
            if let Some((resumed, login)) = shared.resumed().zip(self.login_agent()) {
                resumed.recheck_interrupted(host, &login).await?;
            }
            agent
                .notices
                .iter()
                .for_each(|notice| shared.emit_warning(format!("{host}: {notice}")));
            if shared.pending_handlers.synchronize(agent, &pending_handlers).await? {
                shared.logins.record(agent, &self.connection, user);
            }
            Ok(())
        };
        agent.has_joined_run.get_or_try_init(join).await.copied()
    }

    /// Returns the login user's agent, if it is running.
    fn login_agent(&self) -> Option<Arc<Agent>> {
        self.agents().get(&None).and_then(|slot| slot.get()).filter(|agent| agent.is_alive())
    }

    /// Starts an agent over this transport and waits for its handshake.
    async fn start_via(
        self: &Arc<Self>,
        transport: &Transport,
        shared: &Arc<Shared>,
        user: Option<&Become>,
        locking: Locking,
    ) -> Result<Agent, StartError> {
        let host = &self.connection.host;
        let start_agent = async {
            let locking_run =
                shared.locking_run().filter(|run| locking == Locking::AtOnce && !run.needs_ledger);
            let claim = locking_run.as_deref().map(|locking_run| &locking_run.claim);
            let started =
                self.start_process(&self.launcher(shared, transport), user, claim).await?;
            let origin = AgentOrigin {
                host: Arc::downgrade(self),
                shared: Arc::downgrade(shared),
                user: user.cloned(),
            };
            let callbacks = Callbacks { host: Some(Arc::new(origin)), ..shared.callbacks.clone() };
            tokio::select! {
                greeted = Agent::wait_until_ready(host, started, shared.contents.clone(), shared.packages.clone(), callbacks) => Ok(greeted?),
                () = transport.wait_until_unresponsive() => Err(StartError::Other(Box::new(connection_lost_error(host).note("the host stopped responding")))),
            }
        };
        shared.timings.measure(host, ConnectPhase::Agent, start_agent).await
    }

    /// Returns true if no agent runs.
    fn has_no_agents(&self) -> bool {
        !self.agents().values().filter_map(|slot| slot.get()).any(|agent| agent.is_alive())
    }

    fn agents(&self) -> MutexGuard<'_, Agents> {
        self.agents.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A request whose result has yet to arrive.
pub struct SentRequest {
    receiver: oneshot::Receiver<Result<Response>>,
    /// True if the host is the controller.
    pub is_local: bool,
}

impl SentRequest {
    /// Returns a request that already has its result.
    fn ready_response(response: Result<Response>) -> SentRequest {
        let (reply, receiver) = oneshot::channel();
        // The receiver is still in scope, so this cannot fail.
        let _ = reply.send(response);
        SentRequest { receiver, is_local: true }
    }

    /// Waits for the result.
    ///
    /// # Errors
    /// Kind `Unreachable` when the connection died.
    pub async fn wait(self) -> Result<Response> {
        await_response(self.receiver).await
    }
}

/// Returns the error for a closed semaphore of connections.
fn semaphore_closed_error(_: tokio::sync::AcquireError) -> Box<Diagnostic> {
    Box::new(Diagnostic::new(Kind::System, "connections are closed"))
}

/// Returns the name of the user that this process runs as.
pub(crate) fn current_user_name() -> Option<String> {
    static NAME: OnceLock<Option<String>> = OnceLock::new();
    let find = || Some(name_service::user(Key::Id(rustix::process::geteuid().as_raw()))?.name);
    NAME.get_or_init(find).clone()
}
