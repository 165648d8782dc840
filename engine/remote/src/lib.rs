//! Manages agents on hosts: one per user, started over a transport and driven by the wire protocol.

// All output must go through `terminal::output`, which escapes control characters.
#![warn(clippy::print_stdout, clippy::print_stderr)]

mod agent;
mod frames;
mod handler_records;
mod host;
mod hosts;
mod logins;
mod package_archives;
mod pending_handlers;
mod raw;
mod requests;
mod restart;
mod run_lock;
mod startup;
mod timings;
mod transfer;

use transfer::{compression, contents, shared_once};

pub use agent::output_receivers::OutputReceiver;
pub use agent::task_owners::TaskOwners;
pub use host::SentRequest;
pub use startup::escalation;
use startup::{bootstrap, program};

pub use agent::unreadable_ledger_error;
pub use contents::ContentStore;
pub use run_lock::{LockingRun, ResumedRun, user_at_machine};
pub use timings::{ConnectPhase, Timing};

use ::host::RollbackState;
use agent::approvals::Approver;
use agent::later_packages::LaterPackages;
use agent::{Agent, Callbacks};
use host::Host;
pub(crate) use host::current_user_name;
use hosts::Hosts;
use language::diagnostic::{Diagnostic, Result};
use logins::Logins;
use package_archives::SharedArchives;
use pending_handlers::PendingHandlers;
pub use program::AGENT_BUILD_ID;
use program::Program;
use protocol::hash_map::HashMap;
use protocol::ledger::{self, HostRun};
use protocol::wire;
use protocol::wire::ToAgent;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, Once, OnceLock, PoisonError};
use timings::Timings;
use tokio::sync::Semaphore;
use transport::bus::Bus;
use transport::{Become, Connection, Transport};

/// The maximum number of connections being opened concurrently.
const MAX_CONCURRENT_CONNECTS: usize = 32;
/// The additional number allowed if bus workers open the connections.
const EXTRA_CONNECTS_OVER_BUS: usize = 224;

/// All connections of a run. Clones share the same state.
#[derive(Clone)]
pub struct Remotes {
    shared: Arc<Shared>,
}

/// State shared by all connections.
pub(crate) struct Shared {
    contents: Arc<ContentStore>,
    program: Arc<Program>,
    /// Starts preparing the agents during the first SSH login.
    agent_preparation: Once,
    connecting: Arc<Semaphore>,
    pending_handlers: PendingHandlers,
    logins: Logins,
    timings: Timings,
    /// The run that locks and changes hosts; `None` if hosts are only read.
    locking_run: Mutex<Option<Arc<LockingRun>>>,
    /// The run that this one resumes, if any.
    resumed: Mutex<Option<Arc<ResumedRun>>>,
    /// Receives warnings about hosts.
    warning_listener: Mutex<Option<Listener>>,
    become_lookup: Mutex<Option<BecomeLookup>>,
    hosts: Mutex<Hosts>,
    /// By host: how often to connect again after a connection has failed.
    retries: Mutex<HashMap<String, u32>>,
    /// The message bus, if hosts are not reached directly.
    bus: OnceLock<Arc<Bus>>,
    packages: Arc<SharedArchives>,
    callbacks: Callbacks,
}

/// Returns a host's `become` settings, even if no task has used them yet.
type BecomeLookup = Arc<dyn Fn(&str) -> Option<Become> + Send + Sync>;

/// A callback for warnings.
type Listener = Arc<dyn Fn(Diagnostic) + Send + Sync>;

impl Shared {
    /// Passes a warning to the listener, if one is set.
    fn emit_warning(&self, text: String) {
        let listener = self.warning_listener.lock().unwrap_or_else(PoisonError::into_inner).clone();
        listener.iter().for_each(|listener| listener(Diagnostic::input(text.clone())));
    }
    /// Opens the transport to a host, over the bus if that carries this connection, or reuses an
    /// open one.
    async fn open_transport(&self, connection: &Connection) -> Result<Transport> {
        if connection.kind.ssh().is_some() {
            self.agent_preparation.call_once(|| {
                let program = self.program.clone();
                tokio::spawn(async move { program.prepare_agents().await });
            });
        }
        match self.bus.get().filter(|_| Bus::supports_connection(connection)) {
            Some(bus) => {
                let transport = bus.open(connection).await?;
                if matches!(&transport, Transport::Bus(route) if route.is_reconnect_untested()) {
                    self.emit_warning(format!(
                        "{} may be unable to reconnect to the message bus: its agent is too old to test that; run `engine enroll` again",
                        connection.host
                    ));
                }
                Ok(transport)
            }
            None => Transport::open(connection, &self.program.path).await,
        }
    }
    /// Returns the run that locks the hosts it changes; `None` if hosts are only read.
    fn locking_run(&self) -> Option<Arc<LockingRun>> {
        self.locking_run.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
    fn resumed(&self) -> Option<Arc<ResumedRun>> {
        self.resumed.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
    fn hosts(&self) -> MutexGuard<'_, Hosts> {
        self.hosts.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Remotes {
    /// Creates an empty pool of connections that serves files from `contents` and uses this program
    /// as the agent.
    pub fn new(contents: Arc<ContentStore>) -> Remotes {
        Remotes::build(contents, Program::current())
    }
    /// Creates a pool of connections as `new` does, with the `engine` executable `program` as the
    /// agent.
    pub fn with_program(contents: Arc<ContentStore>, program: &Path) -> Remotes {
        Remotes::build(contents, Program::at(program))
    }
    /// Fails unless there is an agent for a host whose `uname -sm` prints `uname`.
    pub fn require_agent(&self, host: &str, uname: &str) -> Result<()> {
        self.shared.program.require_agent(host, uname)
    }
    fn build(contents: Arc<ContentStore>, program: Program) -> Remotes {
        Remotes {
            shared: Arc::new(Shared {
                contents,
                program: Arc::new(program),
                agent_preparation: Once::new(),
                connecting: Arc::new(Semaphore::new(MAX_CONCURRENT_CONNECTS)),
                pending_handlers: PendingHandlers::default(),
                logins: Logins::default(),
                timings: Timings::default(),
                locking_run: Mutex::default(),
                resumed: Mutex::default(),
                warning_listener: Mutex::default(),
                become_lookup: Mutex::default(),
                hosts: Mutex::default(),
                retries: Mutex::default(),
                bus: OnceLock::new(),
                packages: Arc::default(),
                callbacks: Callbacks::default(),
            }),
        }
    }
    /// Sets the directory in which a host stores its agent if the user's home cannot hold it.
    pub fn set_agent_fallback_dir(&self, host: &str, directory: &str) {
        self.shared.program.set_fallback_dir(host, directory);
    }
    /// Sets the run for which agents started from now on lock their hosts against other runs; with
    /// `None` they take no lock. Also forgets pending handlers and the resumed run.
    pub fn set_locking_run(&self, locking_run: Option<LockingRun>) {
        // Handlers that were pending during the plan may have run since.
        self.shared.pending_handlers.clear();
        *self.shared.resumed.lock().unwrap_or_else(PoisonError::into_inner) = None;
        *self.shared.locking_run.lock().unwrap_or_else(PoisonError::into_inner) =
            locking_run.map(Arc::new);
    }
    /// Sets the run that is being resumed, so that agents started from now on check that it is
    /// still unfinished.
    pub fn set_resumed_run(&self, resumed: ResumedRun) {
        *self.shared.resumed.lock().unwrap_or_else(PoisonError::into_inner) =
            Some(Arc::new(resumed));
    }
    /// Sets the callback that receives warnings about hosts.
    pub fn on_warning(&self, listener: impl Fn(Diagnostic) + Send + Sync + 'static) {
        *self.shared.warning_listener.lock().unwrap_or_else(PoisonError::into_inner) =
            Some(Arc::new(listener));
    }
    /// Reaches hosts over this bus from now on. Only the first call has an effect.
    pub fn use_bus(&self, bus: Bus) {
        if self.shared.bus.set(Arc::new(bus)).is_ok() {
            // The workers perform the logins, so more can run concurrently.
            self.shared.connecting.add_permits(EXTRA_CONNECTS_OVER_BUS);
        }
    }
    /// Returns the bus, if hosts are reached over one.
    pub fn bus(&self) -> Option<&Arc<Bus>> {
        self.shared.bus.get()
    }
    /// Returns the callbacks that provide agents with the packages that later tasks will install.
    pub fn later_packages(&self) -> &Arc<LaterPackages> {
        &self.shared.callbacks.later_packages
    }

    /// Calls `receive` with the output of the programs that request `id` runs.
    pub fn receive_output(
        &self,
        id: u64,
        receive: impl Fn(protocol::wire::OutputLines) + Send + Sync + 'static,
    ) -> OutputReceiver {
        self.shared.callbacks.output.register(id, Arc::new(receive))
    }

    /// Makes the caller the approver for the changes of request `id`.
    pub fn register_approver(&self, id: u64) -> Approver {
        self.shared.callbacks.approvals.register(id)
    }
    /// The content store.
    pub fn contents(&self) -> &Arc<ContentStore> {
        &self.shared.contents
    }
    /// Runs a command line over the bare transport, without an agent: for `raw`.
    ///
    /// # Errors
    /// Kind `Unreachable`, as for [`Remotes::run_request`].
    pub async fn run_raw(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        command_line: &str,
    ) -> Result<::host::Output> {
        let host = self.host(connection);
        Box::pin(host.suspend_transient_agents(&self.shared)).await;
        host.run_raw(&self.shared, user, command_line).await
    }
    /// Drops the agents of a host, for `meta: reset_connection` and after a reboot.
    pub async fn reset(&self, connection: &Connection) {
        let host = self.hosts().remove(connection);
        if let Some(host) = host {
            host.stop().await;
            host.disconnect().await;
        }
    }
    /// Returns true if a connection to this host is open, or has been tried.
    pub fn has_contacted(&self, host: &str) -> bool {
        !self.hosts().named(host).is_empty()
    }
    /// Returns the connection timings recorded so far.
    pub fn timings(&self) -> Vec<Timing> {
        self.shared.timings.all()
    }
    /// Clears on a host the pending handlers of a play that this run notified or took over, and
    /// those of the run `resumed`, except those named in `remaining`.
    pub async fn clear_finished_handlers(
        &self,
        host: &str,
        play: &str,
        remaining: &[String],
        resumed: Option<&str>,
    ) {
        let finished = self.shared.pending_handlers.remove_finished(host, play, remaining, resumed);
        self.clear_unneeded_handlers(finished).await;
    }
    /// Clears on a host the pending handlers with these names that this run has recorded.
    pub async fn cancel_notifications(&self, host: &str, play: &str, names: &[String]) {
        let cancelled = self.shared.pending_handlers.remove_own(host, play, names, None);
        self.clear_unneeded_handlers(cancelled).await;
    }
    /// Records the end of a run on every agent; `succeeded` means that it succeeded on all hosts.
    /// Returns an error message for each agent that could not record it. If everything succeeded,
    /// the resume data is deleted.
    pub async fn record_run_end(&self, run: &ledger::Run, succeeded: bool) -> Vec<String> {
        let hosts = self.hosts().all();
        let mut runs_by_host: HashMap<&str, Vec<HostRun>> = HashMap::default();
        run.hosts
            .iter()
            .for_each(|host| runs_by_host.entry(&host.host).or_default().push(host.clone()));
        let close = |host: &Arc<Host>| {
            let (host, run) = (
                host.clone(),
                with_hosts(run, runs_by_host.get(host.name()).cloned().unwrap_or_default()),
            );
            async move { host.record_run_end(run, succeeded).await }
        };
        let results = futures::future::join_all(hosts.iter().map(close)).await;
        let close_errors: Vec<String> = results.into_iter().flatten().collect();
        if succeeded && close_errors.is_empty() && hosts.iter().all(|host| host.all_agents_alive())
        {
            futures::future::join_all(hosts.iter().map(|host| host.delete_resume_data())).await;
        }
        close_errors
    }
    /// Returns the ids of a project's runs that were interrupted on a host, as the agent of `user`
    /// sees them.
    ///
    /// # Errors
    /// As for [`Remotes::run_request`].
    pub async fn interrupted_runs(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        project: &str,
    ) -> Result<Vec<String>> {
        self.host(connection).interrupted_runs(&self.shared, user, project).await
    }
    /// Records on a host that a run applies a saved plan. If another run has applied it already,
    /// returns when and by whom.
    ///
    /// # Errors
    /// As for [`Remotes::run_request`], and kind `Failed` if earlier use cannot be determined.
    pub async fn record_plan_use(
        &self,
        connection: &Connection,
        plan: &str,
        run: &wire::RunIdentity,
    ) -> Result<Option<String>> {
        self.host(connection).record_plan_use(&self.shared, plan, run).await
    }
    /// Returns a host's record of applying a saved plan, if any.
    ///
    /// # Errors
    /// As for [`Remotes::run_request`], and kind `Failed` if the record cannot be read.
    pub async fn find_plan_use(
        &self,
        connection: &Connection,
        plan: &str,
    ) -> Result<Option<wire::AppliedPlanRecord>> {
        self.host(connection).find_plan_use(&self.shared, plan).await
    }
    /// Records on a host that a saved plan was fully applied on all its hosts.
    ///
    /// # Errors
    /// As for [`Remotes::run_request`].
    pub async fn mark_plan_applied(
        &self,
        connection: &Connection,
        plan: &str,
        run: &str,
    ) -> Result<()> {
        self.host(connection).mark_plan_applied(&self.shared, plan, run).await
    }
    /// Marks the content of `path` as unknown for the rest of a host's plan. Without a path,
    /// anything that is missing becomes unknown. `why` names the cause.
    ///
    /// # Errors
    /// As for [`Remotes::run_request`].
    pub async fn mark_content_unknown(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        path: Option<String>,
        why: String,
    ) -> Result<()> {
        self.host(connection)
            .send_to_overlay_holder(&self.shared, user, ToAgent::MarkUnknown { path, cause: why })
            .await
    }
    /// Returns the state of the timed rollback `id` on a host. `disarm` cancels it, so that the
    /// changes stay.
    ///
    /// # Errors
    /// As for [`Remotes::run_request`].
    pub async fn rollback_timer_state(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        id: &str,
        disarm: bool,
    ) -> Result<RollbackState> {
        self.host(connection).rollback_state(&self.shared, user, id, disarm).await
    }
    /// Opens the SSH port in a firewall that the run `run` has enabled. Returns the port and the
    /// firewall if it opened one.
    ///
    /// # Errors
    /// As for [`Remotes::run_request`].
    pub async fn open_ssh_port(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        run: &str,
    ) -> Result<Option<String>> {
        self.host(connection).open_ssh_port(&self.shared, user, run).await
    }
    /// Returns why a host's firewall would refuse new logins after the plan is applied, if it
    /// would.
    ///
    /// # Errors
    /// As for [`Remotes::run_request`].
    pub async fn predicted_lockout(
        &self,
        connection: &Connection,
        user: Option<&Become>,
    ) -> Result<Option<String>> {
        self.host(connection).firewall_lockout_reason(&self.shared, user).await
    }
    /// Rolls back a run's changes to login access on a host.
    ///
    /// # Errors
    /// As for [`Remotes::run_request`].
    pub async fn roll_back_access(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        run: &str,
    ) -> Result<RollbackState> {
        self.host(connection).roll_back_access(&self.shared, user, run).await
    }

    /// Manages the rollback that follows a reboot of a host.
    ///
    /// # Errors
    /// As for [`Remotes::run_request`], and kind `Failed` if the boot cannot be guarded.
    pub async fn guard_boot(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        run: &str,
        step: wire::BootGuardStep,
    ) -> Result<RollbackState> {
        let host = self.host(connection);
        host.agent(&self.shared, host.become_user(user)).await?.guard_boot(run, step).await
    }
    /// Records on a host that the result of a failed step is final, so that a resumed run does not
    /// repeat it.
    pub async fn mark_failure_final(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        step: Box<wire::JournalStep>,
    ) {
        self.host(connection).mark_failure_final(user, step).await;
    }
    /// Returns each pair of connection and `become` user that has a live agent on a host; `None`
    /// stands for the login user.
    pub fn agent_targets(&self, host: &str) -> Vec<(Connection, Option<Become>)> {
        let hosts = self.hosts().named(host).to_vec();
        hosts
            .iter()
            .flat_map(|host| host.users().into_iter().map(|user| (host.connection().clone(), user)))
            .collect()
    }
    /// Returns true if the run records through any agent that it has started on a host.
    pub fn keeps_records(&self, host: &str) -> bool {
        self.hosts().named(host).iter().any(|host| host.keeps_records())
    }

    /// Renames a project in a user's ledger on a host, or removes it if `new_name` is `None`.
    /// Returns how many tasks it had.
    ///
    /// # Errors
    /// As for [`Remotes::run_request`], and kind `Failed` if the ledger cannot be written.
    pub async fn rename_project(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        project: &str,
        new_name: Option<&str>,
    ) -> Result<usize> {
        self.host(connection).rename_project(&self.shared, user, project, new_name).await
    }
    /// Prevents the agents of all hosts from starting requests that were pipelined ahead of their
    /// turn.
    pub async fn hold_pipelined_requests(&self) {
        let hosts = self.hosts().all();
        futures::future::join_all(hosts.iter().map(|host| host.hold_pipelined_requests())).await;
    }
    /// Stops all agents. Connections stay open for the next run for as long as ssh keeps them.
    pub async fn close(&self) {
        let hosts = std::mem::take(&mut *self.hosts()).all();
        futures::future::join_all(hosts.iter().map(|host| host.stop_at_end_of_run())).await;
        if let Some(bus) = self.bus() {
            bus.disconnect().await;
        }
    }
    fn live_agents(&self, host: &str) -> Vec<Arc<Agent>> {
        let hosts = self.hosts().named(host).to_vec();
        hosts.iter().flat_map(|host| host.live_agents()).collect()
    }
    fn host(&self, connection: &Connection) -> Arc<Host> {
        self.hosts().get_or_create(connection)
    }
    fn hosts(&self) -> MutexGuard<'_, Hosts> {
        self.shared.hosts()
    }
}

/// Returns a copy of `run` with only these hosts.
fn with_hosts(run: &ledger::Run, hosts: Vec<HostRun>) -> ledger::Run {
    let ledger::Run { id, project, by, began, ended, hosts: _, clone } = run;
    let (id, project, by, began, ended) =
        (id.clone(), project.clone(), by.clone(), began.clone(), ended.clone());
    ledger::Run { id, project, by, began, ended, hosts, clone: clone.clone() }
}
