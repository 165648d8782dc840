//! The agent: receives requests from the controller, runs modules one at a time, and sends the
//! responses.
//!
//! It has three threads. One reads, so that content arrives while a module runs and a dead
//! connection is noticed immediately. One runs the modules. The main thread writes. The connection
//! is stdin and stdout, which programs started by modules do not inherit.
//!
//! A host first receives the smaller core agent, which has only the most common modules. See
//! `handover.rs` for how the full agent takes over.

mod announcement;
mod contents;
mod core_modules;
mod forwarder;
mod handover;
pub(crate) mod inject_drift;
mod inspection;
mod link;
pub mod log;
mod output;
mod panics;
pub mod program;
mod removal_size;
mod resolutions;
mod runner;
mod session;
mod shutdown;
mod streams;
mod suspension;
pub(crate) mod work;

pub use streams::negotiate_encryption;

use crate::registry;
use contents::{ChunkData, ContentFetcher, Delivery, MAX_BUFFERED_CHUNKS};
use contract::module::Module;
use forwarder::Forwarder;
use handover::{Download, Handover, VerifiedFullAgent};
use host::files::sync_directories;
use host::processes::command::systemd_scope;
use host::state::{leftovers, pending_handlers, run_lock, store};
use host::{BlobSource, Host, rollback};
use link::Link;
use output::MessageWriter;
use protocol::wire::{FromAgent, Hello, LockResponse, RunIdentity, ToAgent};
use runner::{RunnerState, process_messages};
use std::fs::File;
use std::io::{self, Read, Write};
use std::os::fd::AsFd;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Sender, SyncSender, channel, sync_channel};
use std::thread;
use std::time::{Duration, Instant};

/// How long a module may overrun its timeout before the agent gives up on it and exits.
const OVERRUN_GRACE: Duration = Duration::from_secs(10);

/// Runs the full agent on stdin and stdout until the connection ends. `claim` is the encoded
/// identity of a run for which to lock this host against other runs.
pub fn main(claim: Option<&str>) -> ExitCode {
    systemd_scope::mark_as_agent();
    shutdown::install_signal_handlers();
    exit_code(serve(
        claim.and_then(RunIdentity::decode),
        streams::Input::new(io::stdin()),
        streams::Output,
    ))
}

/// Runs the core agent, which is [`main`] with only the most common modules. If another module is
/// requested, the full agent is fetched and takes over.
fn run_core_agent(claim: Option<&str>) -> ExitCode {
    systemd_scope::mark_as_agent();
    shutdown::install_signal_handlers();
    let start = StartMode::Core(claim.and_then(RunIdentity::decode));
    // Read without a buffer, because buffered input would be lost at the handover.
    let input = io::stdin().as_fd().try_clone_to_owned().map(File::from);
    exit_code(input.and_then(|input| {
        serve_modules(
            CORE,
            start,
            streams::Input::new(input),
            streams::Output,
            panics::ABORTS_PROCESS,
        )
    }))
}

/// Runs the full agent in a process that was the core agent, resuming from the state that it left
/// in the file descriptor `descriptor`.
pub(crate) fn resume_as_full_agent(descriptor: &str) -> ExitCode {
    systemd_scope::mark_as_agent();
    let handover = Handover::read(descriptor);
    shutdown::install_signal_handlers();
    let serve = |handover| {
        serve_modules(
            FULL,
            StartMode::AfterHandover(Box::new(handover)),
            streams::Input::new(io::stdin()),
            streams::Output,
            panics::ABORTS_PROCESS,
        )
    };
    exit_code(handover.and_then(serve))
}

/// Runs the async job passed on stdin, in the detached process started for it.
pub fn async_job_main() -> ExitCode {
    systemd_scope::mark_as_agent();
    exit_code(work::jobs::run(io::stdin()))
}

/// Converts the agent's result to an exit code, printing an error to stderr.
fn exit_code(result: io::Result<()>) -> ExitCode {
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("engine agent: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Serves one connection until the controller sends `Stop` or disconnects, then kills any running
/// program, unless the controller has asked for it to finish.
///
/// # Errors
/// The connection breaks, a message is malformed, or a module keeps running after its timeout.
fn serve(
    claim: Option<RunIdentity>,
    input: impl Read + Send + 'static,
    output: impl Write,
) -> io::Result<()> {
    serve_modules(FULL, StartMode::Full(claim), input, output, panics::ABORTS_PROCESS)
}

/// Looks up a module by name.
type ModuleLookup = fn(&str) -> Option<&'static Module>;

/// The capabilities of an agent. An executable links only the code for the set that it references.
struct Capabilities {
    find_module: ModuleLookup,
    new_host: fn(Box<dyn BlobSource>) -> Host,
}

const FULL: Capabilities = Capabilities { find_module: registry::find, new_host: Host::new };
const CORE: Capabilities =
    Capabilities { find_module: core_modules::find, new_host: Host::without_http };

/// How an agent starts.
enum StartMode {
    /// With all modules, and optionally the run to take the lock for.
    Full(Option<RunIdentity>),
    /// The same, with only the core modules.
    Core(Option<RunIdentity>),
    /// In the middle of a connection, taking over from the core agent.
    AfterHandover(Box<Handover>),
}

/// Serves one connection with the given modules: starts the reader and runner threads, writes their
/// responses, and releases the run lock at the end. `panics_abort` is true if panics cannot be
/// caught.
fn serve_modules(
    Capabilities { find_module, new_host }: Capabilities,
    start: StartMode,
    input: impl Read + Send + 'static,
    mut output: impl Write,
    panics_abort: bool,
) -> io::Result<()> {
    let (to_main, events) = channel();
    if panics_abort {
        let to_main = to_main.clone();
        panics::install_hook(move |panic_message| {
            drop(to_main.send(Event::Panicked(panic_message)))
        });
    }
    let (to_runner, jobs) = channel();
    let (to_blobs, chunks) = sync_channel(MAX_BUFFERED_CHUNKS);
    let link = Link::new(to_blobs.clone(), to_main.clone());
    let blobs = ContentFetcher::new(to_main.clone(), chunks, link.clone());
    let mut host = new_host(Box::new(blobs));
    let children = host.children();
    let user =
        host.account_lookup().user_name(rustix::process::geteuid().as_raw()).unwrap_or_default();
    let (mut download, full_agent) = handover::channel();
    let full_agent = matches!(start, StartMode::Core(_)).then_some(full_agent);
    let (runner_state, is_run_stopped) = match start {
        StartMode::Full(claim) | StartMode::Core(claim) => {
            (send_hello(&mut output, &user, claim)?, false)
        }
        StartMode::AfterHandover(handover) => handover.restore(&mut host, &link)?,
    };
    shutdown::spawn_signal_watcher(&children, &link, &to_main);
    let (reader_events, reader_children, run_stopped) =
        (to_main.clone(), Arc::clone(&children), Arc::new(AtomicBool::new(is_run_stopped)));
    let (reader_run_stopped, reader_link, runner_link) =
        (Arc::clone(&run_stopped), link.clone(), link.clone());
    thread::spawn(move || {
        let result = route_messages(
            input,
            (&to_runner, &to_blobs, &reader_events),
            &mut download,
            &reader_link,
            &reader_run_stopped,
        );
        if let Err(error) = result {
            if !reader_link.lose() {
                reader_children.shut_down();
            }
            // The main thread may already have returned for the same reason.
            let _ = reader_events.send(Event::ConnectionLost(error));
        }
    });
    let runner = thread::spawn(move || {
        process_messages(
            (find_module, full_agent),
            host,
            (&user, runner_state),
            (&jobs, &to_main),
            &runner_link,
            &run_stopped,
        )
    });
    let mut forwarder =
        Forwarder { events: &events, children: &children, link: &link, running: None };
    let result = forwarder.forward_events(&mut MessageWriter::new(output));
    forwarder.finish_request();
    if children.shut_down() {
        // Nothing forwards events any more, so a module that waits for one to be sent must fail.
        drop(events);
        // Interrupting this program would be worse than letting it finish. Its result is journalled
        // for the next run, which waits for it.
        run_lock::disable_heartbeat_timeout();
        let _ = runner.join();
    } else {
        shutdown::wait_for_step();
    }
    sync_directories();
    leftovers::remove_tracking_directory();
    run_lock::release();
    link.wait_for_successor();
    result
}

/// Takes the lock for the run `claim`, if there is one, and sends the first message. Without a
/// claim, the message itself lists the pending handlers.
fn send_hello(
    output: &mut impl Write,
    user: &str,
    claim: Option<RunIdentity>,
) -> io::Result<RunnerState> {
    let filesystem_id = host::root_filesystem_id();
    let lock_response = claim.as_ref().map(try_lock_host);
    if claim.is_some() {
        rollback::access::expect_heartbeats();
    }
    // Without the lock, these may change at any time.
    let pending = if claim.is_none() { pending_handlers::load(false) } else { Vec::new() };
    if claim.is_none() {
        rollback::access::report_rollbacks(false);
    }
    tracing::debug!(user, pid = std::process::id(), takes_lock = claim.is_some(), "started");
    let notices = store::take_notices();
    let hello = FromAgent::Hello(Hello {
        pending_handlers: pending,
        lock_response,
        notices,
        has_ledger: host::ledger::exists(),
        ..Hello::new(user.to_owned(), filesystem_id)
    });
    output.write_all(&hello.to_frame()?)?;
    output.flush()?;
    let mut runner_state = RunnerState::default();
    runner_state.records.journal.claim = claim;
    Ok(runner_state)
}

/// Tries to take the host's lock for a run. On success, also resolves pending lockout rollbacks,
/// removes leftover temporary files, and adds the pending handlers to the response.
fn try_lock_host(claim: &RunIdentity) -> LockResponse {
    let lock_answer = run_lock::acquire(claim);
    if lock_answer.holder.is_some() {
        tracing::debug!("another run holds the lock");
        return lock_answer;
    }
    rollback::access::resolve_pending_rollbacks();
    rollback::access::report_rollbacks(true);
    leftovers::remove_stale();
    LockResponse {
        pending_handlers: pending_handlers::load(true),
        has_lost_handlers: pending_handlers::were_lost(),
        notices: store::take_notices(),
        ..lock_answer
    }
}

/// An event for the main thread.
enum Event {
    /// A module has started.
    Started(RunningStep),
    /// A panic with this message has ended the running module, and therefore the agent.
    Panicked(String),
    /// A message to send to the controller.
    Send(Box<FromAgent>),
    /// A module's response, which may be delayed briefly to batch it with the next one.
    SendBatched(Box<FromAgent>),
    /// Like `Send`, but the sender waits until the message is written, so that queued messages do
    /// not use up memory.
    SendAndWait(Box<FromAgent>, SyncSender<()>),
    /// The full agent has been received, and is to replace this one.
    HandOver(VerifiedFullAgent, Box<Handover>),
    /// All requests before `Stop` are done.
    Stopped,
    /// The last request has finished after the connection was lost.
    FinishedWithoutConnection,
    /// The connection was lost.
    ConnectionLost(io::Error),
}

/// The running module.
struct RunningStep {
    /// The request ID.
    id: u64,
    module: String,
    /// Its timeout.
    timeout: Option<Duration>,
    started_at: Instant,
}

impl Event {
    fn send(message: FromAgent) -> Event {
        Event::Send(Box::new(message))
    }
}

/// The destinations of incoming messages: the runner thread, the module that is waiting for
/// content, and the main thread for responses that need no module.
type Senders<'a> = (&'a Sender<ToAgent>, &'a SyncSender<Delivery>, &'a Sender<Event>);

/// Reads messages from the controller and routes them to the runner or to the module that waits for
/// content, until `Stop`. Fails when the connection ends, or at `Abort`.
fn route_messages(
    mut input: impl Read,
    (jobs, blobs, events): Senders<'_>,
    download: &mut Download,
    link: &Arc<Link>,
    run_stopped: &AtomicBool,
) -> io::Result<()> {
    loop {
        let message = ToAgent::read_frame(&mut input)?
            .ok_or_else(|| io::Error::from(io::ErrorKind::UnexpectedEof))?;
        rollback::access::record_heartbeat();
        // Both receivers live as long as the runner, which only ends after `Stop` or with the
        // process.
        let _ = match message {
            ToAgent::FullAgent { hash, data, last } => download.add_chunk(hash, &data, last),
            ToAgent::NoFullAgent(why) => download.fail(why),
            ToAgent::Approval(is_approved) => blobs.send(Delivery::Approval(is_approved)).ok(),
            ToAgent::Proceed => blobs.send(Delivery::Proceed).ok(),
            ToAgent::LaterPackages(names) => blobs.send(Delivery::LaterPackages(names)).ok(),
            ToAgent::Blob { hash, data, last } => {
                blobs.send(Delivery::Chunk { hash, data: ChunkData::Bytes(data, last) }).ok()
            }
            ToAgent::LargeBlob { hash, size } => {
                blobs.send(Delivery::Chunk { hash, data: ChunkData::TooLarge(size) }).ok()
            }
            ToAgent::NoBlob { hash, why } => {
                blobs.send(Delivery::Chunk { hash, data: ChunkData::Unavailable(why) }).ok()
            }
            ToAgent::SmallBlobs(all) => blobs.send(Delivery::SmallBlobs(all)).ok(),
            ToAgent::ClaimedArchives(keys) => blobs.send(Delivery::ClaimedArchives(keys)).ok(),
            ToAgent::Archive(contents) => blobs.send(Delivery::Archive(contents)).ok(),
            // An interrupted run asks for a rollback while a task may still occupy the runner.
            ToAgent::RollBackAccess(id) => {
                let events = events.clone();
                thread::spawn(move || {
                    events
                        .send(Event::send(FromAgent::AccessRolledBack(
                            rollback::access::roll_back(&id),
                        )))
                        .is_ok()
                });
                continue;
            }
            ToAgent::HoldPipelinedRequests => {
                run_stopped.store(true, Ordering::Relaxed);
                continue;
            }
            ToAgent::Heartbeat => {
                run_lock::record_heartbeat();
                continue;
            }
            ToAgent::KeepResults { token, answered_below } => {
                link.keep_results(token, answered_below);
                continue;
            }
            ToAgent::Abort => {
                link.close();
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            last @ (ToAgent::Stop | ToAgent::Suspend { .. }) => {
                let _ = jobs.send(last);
                return Ok(());
            }
            job => jobs.send(job).ok(),
        };
    }
}

/// Restricts the C library's name service to plain files and DNS, because a static executable
/// crashes if it loads the host's NSS plugins. Call it first in `main`, before any thread or
/// lookup.
pub fn pin_name_service() {
    #[cfg(target_env = "gnu")]
    {
        unsafe extern "C" {
            fn __nss_configure_lookup(
                database: *const std::ffi::c_char,
                sources: *const std::ffi::c_char,
            ) -> std::ffi::c_int;
        }
        let files = [
            c"passwd",
            c"group",
            c"shadow",
            c"gshadow",
            c"initgroups",
            c"services",
            c"protocols",
            c"networks",
            c"ethers",
            c"rpc",
        ];
        for (database, sources) in
            files.into_iter().map(|database| (database, c"files")).chain([(c"hosts", c"files dns")])
        {
            // SAFETY: both arguments are NUL-terminated static literals, and glibc copies what it
            // keeps. No other thread is running yet, as this function's documentation requires.
            // glibc rejects an unknown database, which is harmless.
            unsafe {
                __nss_configure_lookup(database.as_ptr(), sources.as_ptr());
            }
        }
    }
}

#[cfg(test)]
mod tests;
