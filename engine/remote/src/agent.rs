//! The controller's handle to an agent: sends requests, receives responses, and serves the content
//! that the agent requests.

pub(crate) mod approvals;
pub(super) mod interruption;
pub(super) mod later_packages;
pub(super) mod output_receivers;
pub(super) mod overlay_holders;
mod reader;
mod shared_facts;
mod suspension;
pub(super) mod task_owners;
mod upcoming_contents;

use super::bootstrap::AgentProcess;
use super::compression::{Compression, Link};
use super::contents::ContentStore;
use super::frames::{read_frame, write_frames};
use super::package_archives::SharedArchives;
use super::startup::sealing;
use approvals::Approvals;
use futures::future::BoxFuture;
use host::RollbackState;
use interruption::{Interruption, Retry};
use language::diagnostic::{Diagnostic, Kind, Result};
use language::locks::lock;
use later_packages::LaterPackages;
use protocol::change::Change;
use protocol::hash_map::HashMap;
use protocol::ledger::Run;
use protocol::wire::BootGuardStep;
use protocol::wire::{
    self, AppliedPlanRecord, FromAgent, HandlerQuery, Hello, JournalStep, LockResponse,
    Notification, OrphanedAgent, PendingHandler, Request, Response, RunIdentity, ToAgent,
};
use reader::{Reader, exit_error};
use std::collections::VecDeque;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;
use tokio::io::BufReader;
use tokio::sync::{mpsc, oneshot, watch};
use upcoming_contents::UpcomingContents;

/// Timeouts for an agent to start and to exit.
const START_TIMEOUT: Duration = Duration::from_secs(60);
const EXIT_TIMEOUT: Duration = Duration::from_secs(3);
/// The time allowed for ssh to read the last message to an agent.
const SSH_FLUSH_TIMEOUT: Duration = Duration::from_millis(20);

/// The buffer size for an agent's output. It fits a typical response, yet is small enough for
/// thousands of hosts.
const READ_BUFFER_BYTES: usize = 2048;

/// An empty frame, which closes the agent's stdin.
const CLOSE: Vec<u8> = Vec::new();

/// Handlers for the callbacks that an agent makes while running a request.
#[derive(Clone, Default)]
pub(crate) struct Callbacks {
    pub(crate) later_packages: Arc<LaterPackages>,
    pub(crate) approvals: Arc<Approvals>,
    pub(crate) output: Arc<output_receivers::OutputReceivers>,
    pub(crate) host: Option<Arc<dyn HostCallbacks>>,
}

/// The callbacks that involve other processes on the agent's host.
pub(crate) trait HostCallbacks: Send + Sync {
    /// Ends the agents that must not outlive a change by this one.
    fn prepare_change(&self) -> BoxFuture<'_, ()>;
    /// Describes the session that the agent would have if it started now.
    fn new_session(&self) -> BoxFuture<'_, Option<protocol::wire::Session>>;
    /// Reconnects, and completes the requests that the agent has not answered.
    fn recover(&self, interruption: Interruption);
}

/// A user on a host. Its state files outlive the agents that write them.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Account {
    pub(crate) host: String,
    pub(crate) user: String,
    /// A task with `connection: local` runs on the controller under its host's name.
    pub(crate) is_local: bool,
}

/// A running agent. Dropping it stops the agent.
pub(crate) struct Agent {
    host: String,
    /// Identifies the agent's file system, to distinguish it from those of other machines.
    pub(crate) file_system_id: String,
    /// The user that the agent runs as.
    pub(crate) user: String,
    pub(crate) pid: u32,
    /// The overlay that it had when it was suspended.
    final_overlay: OnceLock<Vec<u8>>,
    /// The `become` settings that started it.
    pub(crate) started_as: Option<transport::Become>,
    /// The handlers that were pending on the host when the agent started.
    pub(crate) pending_handlers: Vec<PendingHandler>,
    /// The result of the lock request that the agent was started with.
    pub(crate) lock_result: Option<LockResponse>,
    /// Set once the agent has the run's lock, or is known to need none.
    pub(crate) has_joined_run: tokio::sync::OnceCell<()>,
    /// True if the host had a ledger when the agent started.
    pub(crate) has_ledger: bool,
    /// True if the run must leave no record and take no lock through this agent.
    pub(crate) is_unrecorded: bool,
    /// Messages for the user about the state stored on the host.
    pub(crate) notices: Vec<String>,
    /// True once the agent's login is recorded, so that it can be restarted.
    pub(crate) is_login_recorded: AtomicBool,
    link: Arc<Link>,
    frames: mpsc::Sender<Vec<u8>>,
    pending: Arc<Mutex<PendingRequests>>,
    exited: watch::Receiver<bool>,
    /// The prefetched names in the agent's ledger, until they are taken.
    ledger_names: Mutex<Option<Reply>>,
    /// That reply, once it has been received.
    task_owners: tokio::sync::Mutex<Option<task_owners::TaskOwners>>,
}

/// The pending reply to a query.
struct Reply(oneshot::Receiver<Result<FromAgent>>);

impl Reply {
    async fn receive(self) -> Result<FromAgent> {
        self.0.await.unwrap_or_else(|_| Err(agent_exited_error()))
    }
}

/// A request that is awaiting its response.
struct PendingRequest {
    /// The ID assigned by the caller.
    id: u64,
    reply: oneshot::Sender<Result<Response>>,
    /// Changes reported ahead of the response.
    partial_changes: Vec<Change>,
    /// The request's entry in `upcoming_contents`.
    content_hash: Option<String>,
    /// Set if the request may be sent again after a lost connection.
    retry: Option<Retry>,
}

/// The requests that are awaiting a response.
#[derive(Default)]
struct PendingRequests {
    requests: HashMap<u64, PendingRequest>,
    /// Queries that the agent answers in order.
    queries: VecDeque<oneshot::Sender<Result<FromAgent>>>,
    /// Queries that the agent answers immediately, even while it is busy.
    immediate_queries: VecDeque<oneshot::Sender<Result<FromAgent>>>,
    last_request_number: u64,
    upcoming_contents: UpcomingContents,
    /// Why no more responses will arrive.
    exit_error: Option<Box<Diagnostic>>,
    /// The name under which the agent keeps its results, until the controller stops it.
    results_token: Option<String>,
}

impl Agent {
    /// Waits for a started agent's handshake, then spawns the tasks that write to it and read from
    /// it.
    pub(crate) async fn wait_until_ready(
        host: &str,
        mut started: AgentProcess,
        contents: Arc<ContentStore>,
        packages: Arc<SharedArchives>,
        callbacks: Callbacks,
    ) -> Result<Agent> {
        let mut key = None;
        let handshake = async {
            if let Some(keys) = started.offered_keys.take() {
                key = sealing::negotiate(&mut started, keys).await?;
            }
            read_frame(&mut started.stdout).await
        };
        let hello = tokio::time::timeout(START_TIMEOUT, handshake).await;
        let AgentProcess { stdin, stdout, stderr_tail, exit_code, full_agent, .. } = started;
        let stdout = BufReader::with_capacity(READ_BUFFER_BYTES, stdout);
        let Hello {
            user,
            pid,
            has_ledger,
            pending_handlers,
            file_system_id,
            lock_response,
            notices,
            ..
        } = match hello {
            Ok(Ok(Some(FromAgent::Hello(hello)))) if hello.version == wire::VERSION => hello,
            Ok(Ok(Some(FromAgent::Hello(Hello { version, .. })))) => {
                let summary =
                    format!("the agent on {host} has version {version}, not {}", wire::VERSION);
                let error = Diagnostic::new(Kind::Unreachable, summary);
                return Err(Box::new(error.hint("remove ~/.cache/engine on the host to upload the agent again. Agents in this program's directory must match its version")));
            }
            Ok(Ok(Some(_))) => {
                return Err(Box::new(Diagnostic::new(
                    Kind::Unreachable,
                    format!("the agent on {host} did not start with a handshake"),
                )));
            }
            Ok(Ok(None)) => {
                return Err(Box::new(exit_error(host, &stderr_tail, exit_code, None).await));
            }
            Ok(Err(e)) => {
                return Err(Box::new(exit_error(host, &stderr_tail, exit_code, Some(&e)).await));
            }
            Err(_) => {
                let error = Diagnostic::new(
                    Kind::Unreachable,
                    format!(
                        "the agent on {host} did not respond for {} seconds",
                        START_TIMEOUT.as_secs()
                    ),
                );
                return Err(Box::new(
                    stderr_tail.last_lines().into_iter().fold(error, Diagnostic::note),
                ));
            }
        };
        tracing::debug!(host, user, "the agent is ready");
        let (frames, outgoing) = mpsc::channel(8);
        let pending = Arc::new(Mutex::new(PendingRequests::default()));
        let (exited_sender, exited) = watch::channel(false);
        let link = Arc::new(Link::new(is_local(&file_system_id)));
        tokio::spawn(write_frames(stdin, outgoing, link.clone(), key));
        let (weak_frames, host) = (frames.downgrade(), host.to_owned());
        let reader = Reader {
            host: host.clone(),
            link: link.clone(),
            frames: weak_frames,
            pending: pending.clone(),
            contents,
            packages,
            archive_claims: Default::default(),
            callbacks,
            full_agent,
        };
        tokio::spawn(async move {
            reader.read(stdout, stderr_tail, exit_code).await;
            let _ = exited_sender.send(true);
        });
        Ok(Agent {
            host,
            user,
            file_system_id,
            pending_handlers,
            lock_result: lock_response,
            has_joined_run: Default::default(),
            has_ledger,
            is_unrecorded: false,
            notices,
            link,
            frames,
            pending,
            exited,
            started_as: None,
            pid,
            final_overlay: OnceLock::new(),
            is_login_recorded: AtomicBool::new(false),
            ledger_names: Mutex::default(),
            task_owners: tokio::sync::Mutex::default(),
        })
    }

    /// Returns true if the agent sees the same file system as this process, that is, runs on the
    /// controller.
    pub(crate) fn is_local(&self) -> bool {
        self.link.is_local
    }

    pub(crate) fn account(&self) -> Account {
        Account { host: self.host.clone(), user: self.user.clone(), is_local: self.is_local() }
    }

    /// Returns true if the agent is still running.
    pub(crate) fn is_alive(&self) -> bool {
        !*self.exited.borrow() && lock(&self.pending).exit_error.is_none()
    }

    /// Sends a request. The response arrives on the returned channel.
    pub(crate) async fn send_request(
        &self,
        request: Box<Request>,
    ) -> Result<oneshot::Receiver<Result<Response>>> {
        self.send_with_retries(request, 0).await
    }

    /// Like `send_request`. If the connection is lost, up to `retries` new ones complete the request.
    pub(crate) async fn send_with_retries(
        &self,
        mut request: Box<Request>,
        retries: u32,
    ) -> Result<oneshot::Receiver<Result<Response>>> {
        let (reply, receiver) = oneshot::channel();
        let retry = (retries > 0).then(|| Retry { request: request.clone(), retries });
        if retry.is_some() {
            self.ask_to_keep_results().await?;
        }
        {
            let mut pending = lock(&self.pending);
            if let Some(end) = &pending.exit_error {
                return Err(end.clone());
            }
            let content_hash = upcoming_contents::content_of(&request);
            content_hash.iter().for_each(|hash| pending.upcoming_contents.add(hash));
            pending.last_request_number += 1;
            let number = pending.last_request_number;
            pending.requests.insert(
                number,
                PendingRequest {
                    id: std::mem::replace(&mut request.id, number),
                    reply,
                    partial_changes: Vec::new(),
                    content_hash,
                    retry,
                },
            );
        }
        let (number, module) = (request.id, request.module.clone());
        let speculative = request.queue_position.is_some_and(|turn| turn.ahead);
        tracing::debug!(
            host = self.host,
            user = self.user,
            request = number,
            module,
            live = request.is_live(),
            speculative,
            "sending a request"
        );
        match ToAgent::Run(request).to_frame() {
            // If this fails, the reader is about to report the cause to all pending requests.
            Ok(frame) => drop(
                self.frames.send(Compression::new(self.link.clone()).maybe_compress(frame)).await,
            ),
            Err(e) => {
                lock(&self.pending).requests.remove(&number);
                let error = Diagnostic::new(
                    Kind::Failed,
                    format!("the arguments of `{module}` cannot be sent"),
                )
                .note(e.to_string());
                return Err(Box::new(error.hint("pass large content as a file, with `src`")));
            }
        }
        Ok(receiver)
    }

    /// Fetches the agent's overlay, serialised: the changes that a plan has simulated in its
    /// memory.
    pub(crate) async fn take_overlay(&self) -> Result<Vec<u8>> {
        if let Some(overlay) = self.final_overlay.get() {
            return Ok(overlay.clone());
        }
        match self.query_agent(&ToAgent::TakeOverlay).await? {
            FromAgent::Overlay(overlay) => Ok(overlay),
            _ => Err(agent_exited_error()),
        }
    }

    /// Records the end of a run in the agent's ledger; `succeeded` means that it succeeded on all
    /// hosts. Returns an error message if it could not be recorded.
    pub(crate) async fn record_run_end(&self, run: Run, succeeded: bool) -> Result<Option<String>> {
        match self.query_agent(&ToAgent::RecordRunEnd { run, has_succeeded: succeeded }).await? {
            FromAgent::RunEndRecorded(close_error) => Ok(close_error),
            _ => Err(agent_exited_error()),
        }
    }

    /// Returns the ids of a project's runs that were interrupted on this host.
    pub(crate) async fn interrupted_runs(&self, project: &str) -> Result<Vec<String>> {
        match self.query_agent(&ToAgent::FindInterruptedRuns(project.to_owned())).await? {
            FromAgent::InterruptedRuns(runs) => Ok(runs),
            _ => Err(agent_exited_error()),
        }
    }

    /// Records on the host that a run applies a saved plan. If another run has applied it already,
    /// returns when and by whom.
    pub(crate) async fn record_plan_use(
        &self,
        plan: String,
        run: String,
        when: String,
        by: String,
    ) -> Result<Option<String>> {
        match self.query_agent(&ToAgent::RecordPlanUse { plan, run, when, by }).await? {
            FromAgent::PlanUseRecorded(Ok(previous_use)) => Ok(previous_use),
            FromAgent::PlanUseRecorded(Err(why)) => Err(Box::new(Diagnostic::new(
                Kind::Failed,
                format!("cannot record the use of the plan: {why}"),
            ))),
            _ => Err(agent_exited_error()),
        }
    }

    /// Returns the host's record of applying a saved plan; `None` if it was not applied there.
    pub(crate) async fn find_plan_use(&self, plan: String) -> Result<Option<AppliedPlanRecord>> {
        match self.query_agent(&ToAgent::FindPlanUse(plan)).await? {
            FromAgent::PlanUse(found) => {
                found.map_err(|why| Box::new(Diagnostic::new(Kind::Failed, why)))
            }
            _ => Err(agent_exited_error()),
        }
    }

    /// Returns the state of the timed rollback `id` on the host. `disarm` cancels it, so that the
    /// changes stay.
    pub(crate) async fn rollback_state(&self, id: &str, disarm: bool) -> Result<RollbackState> {
        match self.query_agent(&ToAgent::CheckRollbackTimer { id: id.to_owned(), disarm }).await? {
            FromAgent::RollbackTimerState(state) => Ok(state),
            _ => Err(agent_exited_error()),
        }
    }

    /// Opens the SSH port in a firewall that the run `run` has enabled. Returns the port and the
    /// firewall if it opened one.
    pub(crate) async fn open_ssh_port(&self, run: &str) -> Result<Option<String>> {
        match self.query_agent(&ToAgent::OpenSshPort(run.to_owned())).await? {
            FromAgent::SshPortOpened(opened_port) => Ok(opened_port),
            _ => Err(agent_exited_error()),
        }
    }

    /// Returns why the firewall would refuse new logins after the plan, if it would.
    pub(crate) async fn firewall_lockout_reason(&self) -> Result<Option<String>> {
        match self.query_agent(&ToAgent::PredictLockout).await? {
            FromAgent::PredictedLockout(reason) => Ok(reason),
            _ => Err(agent_exited_error()),
        }
    }

    /// Manages the rollback that follows a reboot.
    pub(crate) async fn guard_boot(&self, run: &str, step: BootGuardStep) -> Result<RollbackState> {
        match self.query_agent(&ToAgent::GuardBoot(run.to_owned(), step)).await? {
            FromAgent::BootGuarded(result) => {
                result.map_err(|why| Box::new(Diagnostic::new(Kind::Failed, why)))
            }
            _ => Err(agent_exited_error()),
        }
    }

    /// Rolls back a run's changes to login access.
    pub(crate) async fn roll_back_access(&self, run: &str) -> Result<RollbackState> {
        match self.query_agent(&ToAgent::RollBackAccess(run.to_owned())).await? {
            FromAgent::AccessRolledBack(state) => Ok(state),
            _ => Err(agent_exited_error()),
        }
    }

    /// Notifies the agent that the run succeeded on all hosts, so that it deletes its resume data.
    pub(crate) async fn delete_resume_data(&self) {
        // If this message is lost, the next run cleans up.
        let _ = self.send(&ToAgent::DeleteJournal).await;
    }

    /// Marks a failed step's result as final, so that a resumed run does not repeat the step.
    pub(crate) async fn mark_failure_final(&self, step: Box<JournalStep>) {
        // If this message is lost, a resumed run repeats the step.
        let _ = self.send(&ToAgent::MarkFailureFinal(step)).await;
    }

    /// Renames a project in the ledger, or removes it if `new_name` is `None`. Returns how many
    /// tasks it had.
    pub(crate) async fn rename_project(
        &self,
        project: String,
        new_name: Option<String>,
    ) -> Result<usize> {
        match self.query_agent(&ToAgent::RenameProject { project, to: new_name }).await? {
            FromAgent::ProjectRenamed(Ok(count)) => Ok(count),
            FromAgent::ProjectRenamed(Err(why)) => Err(Box::new(Diagnostic::new(
                Kind::Failed,
                format!("the ledger cannot be changed: {why}"),
            ))),
            _ => Err(agent_exited_error()),
        }
    }

    /// Locks the host against other runs.
    pub(crate) async fn lock(
        &self,
        run_identity: RunIdentity,
    ) -> Result<(LockResponse, Option<OrphanedAgent>)> {
        match self.query_agent(&ToAgent::Lock(run_identity)).await? {
            FromAgent::Locked(lock_result, orphan) => Ok((lock_result, orphan)),
            _ => Err(agent_exited_error()),
        }
    }

    /// Starts sending heartbeats. The agent needs them to detect a lost connection, which cannot be
    /// reported to it.
    pub(crate) fn start_heartbeats(&self) {
        let frames = self.frames.downgrade();
        tokio::spawn(async move {
            loop {
                tokio::time::sleep(wire::LOCK_HEARTBEAT_INTERVAL).await;
                let (Some(frames), Ok(heartbeat)) =
                    (frames.upgrade(), ToAgent::Heartbeat.to_frame())
                else {
                    return;
                };
                if frames.send(heartbeat).await.is_err() {
                    return;
                }
            }
        });
    }

    /// Sends a message other than a module request, and waits for the agent's reply.
    async fn query_agent(&self, message: &ToAgent) -> Result<FromAgent> {
        self.send_query(message).await?.receive().await
    }

    /// Sends a message other than a module request. Replies are matched to queries by order.
    async fn send_query(&self, message: &ToAgent) -> Result<Reply> {
        let (reply, receiver) = oneshot::channel();
        let frame = encode_frame(message)?;
        // Queries must be queued in the same order as their frames.
        let permit = self.frames.reserve().await.map_err(|_| agent_exited_error())?;
        {
            let mut pending = lock(&self.pending);
            if let Some(end) = &pending.exit_error {
                return Err(end.clone());
            }
            let is_immediate = matches!(message, ToAgent::RollBackAccess(_));
            let queue =
                if is_immediate { &mut pending.immediate_queries } else { &mut pending.queries };
            queue.push_back(reply);
            permit.send(frame);
        }
        Ok(Reply(receiver))
    }

    /// Prevents the agent from starting requests that were pipelined ahead of their turn.
    pub(crate) async fn hold_pipelined_requests(&self) {
        // An agent that has exited starts nothing anyway.
        let _ = self.send(&ToAgent::HoldPipelinedRequests).await;
    }

    /// Gives the agent the overlay of planned changes from the agent of another user.
    pub(crate) async fn put_overlay(&self, overlay: Vec<u8>) -> Result<()> {
        self.send(&ToAgent::PutOverlay(overlay)).await
    }

    /// Lists or removes pending handlers, and waits for the result.
    pub(crate) async fn query_handlers(&self, query: &HandlerQuery) -> Result<Vec<Notification>> {
        match self.query_agent(&ToAgent::QueryHandlers(query.clone())).await? {
            FromAgent::Handlers(handlers) => handlers.map_err(|why| {
                Box::new(Diagnostic::new(Kind::Failed, format!("{}: {why}", self.host)))
            }),
            _ => Err(agent_exited_error()),
        }
    }

    /// Queues a message for the agent without waiting for a reply. Fails only if it cannot be
    /// encoded.
    pub(super) async fn send(&self, message: &ToAgent) -> Result<()> {
        let _ = self.frames.send(encode_frame(message)?).await;
        Ok(())
    }

    /// Stops the agent and waits up to `EXIT_TIMEOUT` for it to exit. Anything it is still running
    /// is killed, because it would not notice that the run has ended.
    pub(crate) async fn stop(&self) {
        self.stop_with_timeout(EXIT_TIMEOUT).await;
    }

    /// Stops the agent at the end of the run. Waits only briefly for an idle remote agent, which
    /// saves a round trip.
    pub(crate) async fn stop_at_end_of_run(&self) {
        let is_idle = self.is_idle();
        self.stop_with_timeout(if is_idle && !self.is_local() {
            SSH_FLUSH_TIMEOUT
        } else {
            EXIT_TIMEOUT
        })
        .await;
    }

    /// Sends `Stop`, or closes the agent's stdin if requests are still running, and waits up to
    /// `timeout` for its exit.
    pub(crate) async fn stop_with_timeout(&self, timeout: Duration) {
        lock(&self.pending).results_token = None;
        let is_idle = self.is_idle();
        let final_frame =
            if is_idle { ToAgent::Stop.to_frame().unwrap_or_default() } else { CLOSE };
        let _ = self.frames.send(final_frame).await;
        let mut ended = self.exited.clone();
        let _ = tokio::time::timeout(timeout, ended.wait_for(|ended| *ended)).await;
    }
}

/// Returns the error for a ledger that exists but cannot be read.
pub fn unreadable_ledger_error(host: &str, why: &str) -> Box<Diagnostic> {
    let error = Diagnostic::new(
        Kind::Failed,
        format!("cannot determine what was applied to {host}: {why}"),
    );
    Box::new(error.hint("the next apply renames that file and starts a new ledger"))
}

/// Waits for the response to a request.
pub(crate) async fn await_response(
    receiver: oneshot::Receiver<Result<Response>>,
) -> Result<Response> {
    receiver.await.unwrap_or_else(|_| Err(agent_exited_error()))
}

/// Returns true if an agent sees the same file system as this process. In debug builds, tests can
/// override this with `ENGINE_ASSUME_FAR`.
fn is_local(file_system_id: &str) -> bool {
    file_system_id == host::root_filesystem_id()
        && !(cfg!(debug_assertions) && std::env::var_os("ENGINE_ASSUME_FAR").is_some())
}

/// Encodes a message as a frame of the wire protocol.
fn encode_frame(message: &ToAgent) -> Result<Vec<u8>> {
    message.to_frame().map_err(|e| {
        Box::new(
            Diagnostic::new(Kind::System, "a message to the agent cannot be sent")
                .note(e.to_string()),
        )
    })
}

/// Returns the error for an agent that has exited.
fn agent_exited_error() -> Box<Diagnostic> {
    Box::new(Diagnostic::new(Kind::Unreachable, "the agent has exited"))
}

#[cfg(test)]
mod tests;
