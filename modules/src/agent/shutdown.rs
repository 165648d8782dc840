//! Handles the signals that terminate an agent. sudo forwards them when the agent's login session
//! is ended.

use super::Event;
use super::link::Link;
use host::processes::command::ChildProcesses;
use std::io::{self, PipeReader, Read, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::Sender;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

/// The POSIX numbers of SIGHUP and SIGTERM.
const SIGHUP: u8 = 1;
const SIGTERM: u8 = 15;

/// How long to wait for a step's result to be journalled.
const JOURNAL_WAIT: Duration = Duration::from_secs(1);
static STEP_IN_PROGRESS: AtomicBool = AtomicBool::new(false);
static WAS_SIGNALLED: AtomicBool = AtomicBool::new(false);

static SIGNAL_PIPE: Mutex<Option<PipeReader>> = Mutex::new(None);

/// Installs handlers for SIGHUP and SIGTERM that write their number to the pipe that
/// `spawn_signal_watcher` reads.
pub(super) fn install_signal_handlers() {
    let Ok((reader, writer)) = io::pipe() else { return };
    *SIGNAL_PIPE.lock().unwrap_or_else(PoisonError::into_inner) = Some(reader);
    let writer = Arc::new(writer);
    for signal in [SIGHUP, SIGTERM] {
        let writer = Arc::clone(&writer);
        let notify = move || _ = (&*writer).write(&[signal]);
        // SAFETY: a signal handler may only make async-signal-safe calls, and this one makes a
        // single plain system call. If it cannot be installed, the signal terminates the process,
        // as it does by default.
        let _ = unsafe { signal_hook_registry::register(signal.into(), notify) };
    }
}

/// Starts a thread that, on SIGTERM, kills the running program and exits. If that program must not be
/// interrupted, it reports a lost connection instead, so that it can finish. SIGHUP is how a terminal
/// reports a lost connection.
pub(super) fn spawn_signal_watcher(
    children: &Arc<ChildProcesses>,
    link: &Arc<Link>,
    events: &Sender<Event>,
) {
    let Some(mut signal_pipe) = SIGNAL_PIPE.lock().unwrap_or_else(PoisonError::into_inner).take()
    else {
        return;
    };
    let (children, link, events) = (Arc::clone(children), Arc::clone(link), events.clone());
    std::thread::spawn(move || {
        let mut signal = [0];
        while signal_pipe.read_exact(&mut signal).is_ok() {
            WAS_SIGNALLED.store(true, Ordering::SeqCst);
            if signal == [SIGTERM] {
                link.close();
            }
            if !link.lose() && !children.shut_down() && link.kept_results().is_none() {
                wait_for_step();
                std::process::exit((128 + SIGTERM).into());
            }
            // If the connection was already lost, the receiver may be gone.
            let _ = events.send(Event::ConnectionLost(io::ErrorKind::UnexpectedEof.into()));
        }
    });
}

/// Returns true if SIGHUP or SIGTERM was received. The session was then ended deliberately, so the
/// lost connection is not a lockout.
pub(super) fn was_signalled() -> bool {
    WAS_SIGNALLED.load(Ordering::SeqCst)
}

/// Sets whether a step is running or being journalled, which `wait_for_step` waits on.
pub(super) fn set_step_in_progress(in_progress: bool) {
    STEP_IN_PROGRESS.store(in_progress, Ordering::SeqCst);
}

/// Waits up to `JOURNAL_WAIT` for the current step's result to be journalled, so that the next run
/// does not repeat a command that has just finished.
pub(super) fn wait_for_step() {
    let started_at = Instant::now();
    while STEP_IN_PROGRESS.load(Ordering::SeqCst) && started_at.elapsed() < JOURNAL_WAIT {
        std::thread::sleep(Duration::from_millis(2));
    }
}
