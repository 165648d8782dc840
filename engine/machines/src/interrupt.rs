//! Defers Ctrl-C, SIGTERM and SIGHUP, so that an interrupted command can clean up its machines.

use crate::error::system_error;
use language::diagnostic::Result;
use std::sync::atomic::{AtomicBool, Ordering};

static RECEIVED: AtomicBool = AtomicBool::new(false);

extern "C" fn record_signal(_signal: libc::c_int) {
    RECEIVED.store(true, Ordering::Relaxed);
}

/// While this exists, the first signal only sets a flag. The same signal again ends the process.
///
/// The previous handlers are restored on drop. tokio and signal-hook cannot do that, and would leave
/// the prompts and plans that follow immune to Ctrl-C.
pub struct Interrupts(Vec<(libc::c_int, libc::sigaction)>);

impl Interrupts {
    /// Starts deferring the signals, except those that are ignored, as SIGHUP is under `nohup`.
    pub fn defer() -> Interrupts {
        let mut replaced = Vec::new();
        for signal in [libc::SIGINT, libc::SIGTERM, libc::SIGHUP] {
            // SAFETY: all zeros is a valid `sigaction`, the pointers refer to live values, and the
            // handler only stores to an atomic.
            unsafe {
                let mut previous: libc::sigaction = std::mem::zeroed();
                libc::sigaction(signal, std::ptr::null(), &raw mut previous);
                if previous.sa_sigaction == libc::SIG_IGN {
                    continue;
                }
                let mut action: libc::sigaction = std::mem::zeroed();
                action.sa_sigaction = record_signal as *const () as libc::sighandler_t;
                // A closing terminal can send SIGHUP twice.
                let reset_flag = if signal == libc::SIGHUP { 0 } else { libc::SA_RESETHAND };
                action.sa_flags = libc::SA_RESTART | reset_flag;
                libc::sigaction(signal, &raw const action, std::ptr::null_mut());
                replaced.push((signal, previous));
            }
        }
        Interrupts(replaced)
    }

    /// Returns true if this process has received a deferred signal.
    pub fn received() -> bool {
        RECEIVED.load(Ordering::Relaxed)
    }
}

impl Drop for Interrupts {
    fn drop(&mut self) {
        for (signal, previous) in &self.0 {
            // SAFETY: `previous` is the action that the system returned for this signal.
            unsafe { libc::sigaction(*signal, previous, std::ptr::null_mut()) };
        }
    }
}

/// Fails if a signal was received, to abandon the current step.
pub(crate) fn check() -> Result<()> {
    if Interrupts::received() { Err(Box::new(system_error("interrupted"))) } else { Ok(()) }
}
