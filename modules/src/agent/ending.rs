//! Signals that ask an agent to end. sudo hands them on when the login session is ended in which it runs.

use super::Event;
use host::processes::command::Children;
use std::io::{self, PipeReader, Read, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::Sender;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

/// SIGHUP and SIGTERM, by their numbers of POSIX.
const SIGNALS: [i32; 2] = [1, 15];

/// What writing down the end of a step may take.
const NOTING: Duration = Duration::from_secs(1);
static AT_WORK: AtomicBool = AtomicBool::new(false);
static TOLD: AtomicBool = AtomicBool::new(false);

static ASKED: Mutex<Option<PipeReader>> = Mutex::new(None);

/// Installs handlers for SIGHUP and SIGTERM that write a byte to the pipe that `watch` reads.
pub(super) fn listen() {
    let Ok((reader, writer)) = io::pipe() else { return };
    *ASKED.lock().unwrap_or_else(PoisonError::into_inner) = Some(reader);
    let writer = Arc::new(writer);
    for signal in SIGNALS {
        let writer = Arc::clone(&writer);
        let tell = move || _ = (&*writer).write(&[0]);
        // SAFETY: a signal's handler may only do what is async-signal-safe: this one makes one plain system call.
        // Where it cannot be set, the signal ends the process, as it does by default.
        let _ = unsafe { signal_hook_registry::register(signal, tell) };
    }
}

/// Starts a thread that, on SIGHUP or SIGTERM, kills the running program and exits. If that program must not be interrupted, it reports a
/// lost connection instead, so that it can finish.
pub(super) fn watch(children: &Arc<Children>, events: &Sender<Event>) {
    let Some(mut asked) = ASKED.lock().unwrap_or_else(PoisonError::into_inner).take() else { return };
    let (children, events) = (Arc::clone(children), events.clone());
    std::thread::spawn(move || {
        if asked.read_exact(&mut [0]).is_err() {
            return;
        }
        TOLD.store(true, Ordering::SeqCst);
        if !children.end() {
            wait_for_step();
            std::process::exit(128 + SIGNALS[1]);
        }
        // Nobody listens any more where the connection was lost before.
        let _ = events.send(Event::Lost(io::ErrorKind::UnexpectedEof.into()));
    });
}

/// Returns true if SIGHUP or SIGTERM has arrived; then the session was ended, and the lost connection is no lock-out.
pub(super) fn is_told() -> bool {
    TOLD.load(Ordering::SeqCst)
}

/// Sets whether a step is running or being journalled, which `wait_for_step` waits on.
pub(super) fn is_at_work(works: bool) {
    AT_WORK.store(works, Ordering::SeqCst);
}

/// Waits up to `NOTING` for the current step's result to be journalled, so that the next run does not repeat a command that has just
/// finished.
pub(super) fn wait_for_step() {
    let began = Instant::now();
    while AT_WORK.load(Ordering::SeqCst) && began.elapsed() < NOTING {
        std::thread::sleep(Duration::from_millis(2));
    }
}
