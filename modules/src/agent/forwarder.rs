//! The agent's main thread, which writes to the controller and watches the running module's timeout.

use super::link::Link;
use super::output::MessageWriter;
use super::work::failure_response;
use super::{Event, OVERRUN_GRACE, RunningStep, panics, shutdown};
use host::processes::command::ChildProcesses;
use host::rollback;
use protocol::outcome::Failure;
use protocol::wire::FromAgent;
use std::io::{self, Write};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Instant;

pub(super) struct Forwarder<'a> {
    pub(super) events: &'a Receiver<Event>,
    pub(super) children: &'a ChildProcesses,
    pub(super) link: &'a Link,
    pub(super) running: Option<RunningStep>,
}

impl Forwarder<'_> {
    /// Writes the other threads' messages to the controller until the agent stops, loses the connection
    /// or hands over. Fails if a module panics or overruns its timeout by `OVERRUN_GRACE`.
    pub(super) fn forward_events(
        &mut self,
        output: &mut MessageWriter<impl Write>,
    ) -> io::Result<()> {
        let Forwarder { events, children, link, running } = self;
        loop {
            let flush_in = output
                .flush_deadline()
                .map(|deadline| deadline.saturating_duration_since(Instant::now()));
            let time_until_overrun = || {
                running.as_ref().and_then(|step| {
                    Some((step.timeout? + OVERRUN_GRACE).saturating_sub(step.started_at.elapsed()))
                })
            };
            let event = match flush_in.or_else(time_until_overrun) {
                Some(timeout) => events.recv_timeout(timeout),
                None => events.recv().map_err(|_| RecvTimeoutError::Disconnected),
            };
            match event {
                Ok(Event::Started(step)) => *running = Some(step),
                Ok(Event::Send(message)) => {
                    if matches!(*message, FromAgent::Done(_)) {
                        *running = None;
                    }
                    output.send(*message)?;
                }
                Ok(Event::SendBatched(response)) => {
                    *running = None;
                    output.send_batched(*response)?;
                }
                Err(RecvTimeoutError::Timeout) if flush_in.is_some() => output.flush()?,
                Ok(Event::SendAndWait(message, written)) => {
                    output.send(*message)?;
                    // If the module has ended, nothing is waiting any more.
                    let _ = written.send(());
                }
                Ok(Event::HandOver(successor, handover)) => {
                    output.flush()?;
                    let error = successor.exec(&handover);
                    link.close();
                    return Err(error);
                }
                Ok(Event::Stopped) => {
                    link.close();
                    return output.flush();
                }
                Ok(Event::FinishedWithoutConnection) => return Ok(()),
                Ok(Event::ConnectionLost(error)) => {
                    if !shutdown::was_signalled() {
                        rollback::access::handle_lost_session();
                    }
                    return if error.kind() == io::ErrorKind::UnexpectedEof {
                        Ok(())
                    } else {
                        Err(error)
                    };
                }
                Ok(Event::Panicked(panic_message)) => {
                    link.close();
                    shutdown::set_step_in_progress(false);
                    if let Some(RunningStep { id, module, .. }) = running.take() {
                        report_abort(output, id, panics::failure(&module, &panic_message))?;
                    }
                    return Err(io::Error::other(panic_message));
                }
                Err(RecvTimeoutError::Disconnected) => {
                    link.close();
                    return Err(io::Error::other("the thread that runs modules ended"));
                }
                Err(RecvTimeoutError::Timeout) => {
                    link.close();
                    children.shut_down();
                    if let Some(RunningStep { id, timeout: Some(limit), .. }) = running.take() {
                        let why = format!(
                            "the module did not finish within its time limit of {} s",
                            limit.as_secs()
                        );
                        report_abort(output, id, Failure::new(why))?;
                    }
                    return Err(io::Error::from(io::ErrorKind::TimedOut));
                }
            }
        }
    }

    /// After the connection has ended, waits for the request that must finish, if there is one.
    pub(super) fn finish_request(&mut self) {
        self.link.lose();
        while let Some(description) = self.link.unfinished_request() {
            tracing::debug!("the connection is lost; the running request continues");
            host::state::run_lock::hold_as_orphan(&description);
            // Another thread may report the same loss again. Nobody is left to receive any other error.
            let _ = self.forward_events(&mut MessageWriter::new(io::sink()));
        }
    }
}

/// Notifies the controller that the agent is exiting (`Aborting`) and that the request `id` has
/// failed. Used for a module that cannot be stopped otherwise.
fn report_abort(
    output: &mut MessageWriter<impl Write>,
    id: u64,
    failure: Failure,
) -> io::Result<()> {
    // Send this first, so that the controller sends no further requests to this agent.
    output.send(FromAgent::Aborting)?;
    output.send(FromAgent::Done(failure_response(id, failure, Vec::new())))
}
