//! Follows all processes of a command until the last one has ended.

use super::policy::{Policy, Verdict};
use super::tracee::Tracee;
use crate::Hindrance;
use libc::{c_int, pid_t};
use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

/// The signals that dump core by default, which writes a file or starts a program.
const DUMPING_SIGNALS: [c_int; 8] = [
    libc::SIGABRT,
    libc::SIGBUS,
    libc::SIGFPE,
    libc::SIGILL,
    libc::SIGQUIT,
    libc::SIGSEGV,
    libc::SIGTRAP,
    libc::SIGXCPU,
];

/// The signals that stop a process, or that the sandbox's own limits raise.
const HINDERING_SIGNALS: [c_int; 6] =
    [libc::SIGSTOP, libc::SIGTSTP, libc::SIGTTIN, libc::SIGTTOU, libc::SIGSYS, libc::SIGXFSZ];

/// The state that the tracer shares with the thread that enforces the limits.
#[derive(Default)]
pub(super) struct Processes(Mutex<State>);

#[derive(Default)]
pub(super) struct State {
    /// The threads that have been seen and have not ended.
    pub(super) threads: BTreeSet<pid_t>,
    /// The first reason for which the command was stopped.
    pub(super) hindrance: Option<Hindrance>,
    /// The exit code of the command's first process, and when it ended.
    pub(super) exit: Option<(i32, Instant)>,
}

impl Processes {
    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Kills all processes. The tracer kills those that it has not seen yet when they first stop.
    pub(super) fn stop(&self, hindrance: Hindrance) {
        let mut state = self.state();
        state.hindrance.get_or_insert(hindrance);
        state.threads.iter().for_each(|id| Tracee(*id).kill());
    }
}

/// Traces one command. It must run on the thread that started the command.
pub(super) struct Tracer<'a> {
    pub(super) processes: &'a Processes,
    pub(super) policy: &'a mut Policy,
    pub(super) first: pid_t,
    pub(super) max_processes: usize,
    /// True once the first process has executed the command's program.
    pub(super) has_started: bool,
}

impl Tracer<'_> {
    pub(super) fn run(mut self) {
        while let Some((tracee, status)) = next_event() {
            let result = if libc::WIFSTOPPED(status) {
                self.handle_stop(tracee, status)
            } else {
                self.handle_exit(tracee, status)
            };
            if let Err(hindrance) = result {
                let is_reported =
                    self.has_started || matches!(hindrance, Hindrance::Unavailable(_));
                self.processes.stop(if is_reported { hindrance } else { Hindrance::NotStarted });
            }
        }
    }

    fn handle_exit(&self, tracee: Tracee, status: c_int) -> Result<(), Hindrance> {
        let signal = libc::WIFSIGNALED(status).then(|| libc::WTERMSIG(status));
        let mut state = self.processes.state();
        state.threads.remove(&tracee.0);
        if tracee.0 == self.first && state.exit.is_none() {
            let code = signal.map_or(libc::WEXITSTATUS(status), |signal| 128 + signal);
            state.exit = Some((code, Instant::now()));
        }
        match signal {
            // These bypass the tracer. They may come from the filter or a lack of memory.
            Some(signal @ (libc::SIGKILL | libc::SIGSYS)) => Err(Hindrance::Signal(signal)),
            _ if !self.has_started => Err(Hindrance::NotStarted),
            _ => Ok(()),
        }
    }

    fn handle_stop(&mut self, tracee: Tracee, status: c_int) -> Result<(), Hindrance> {
        let mut state = self.processes.state();
        let is_new = state.threads.insert(tracee.0);
        if state.hindrance.is_some() {
            tracee.kill();
            return Ok(());
        }
        if state.threads.len() > self.max_processes {
            return Err(Hindrance::Limit("process"));
        }
        drop(state);
        let result = self.inspect(tracee, status, is_new);
        match result.and_then(|signal| tracee.resume(signal).or(Err(Hindrance::Opaque))) {
            // Another thread has ended the process in the meantime.
            Err(Hindrance::Opaque) if is_gone(tracee) => Ok(()),
            result => result,
        }
    }

    /// Handles the reason for a stop, and returns the signal to deliver, or 0.
    fn inspect(&mut self, tracee: Tracee, status: c_int, is_new: bool) -> Result<c_int, Hindrance> {
        match (status >> 16, libc::WSTOPSIG(status)) {
            (libc::PTRACE_EVENT_SECCOMP, _) => {
                let call = tracee.system_call().or(Err(Hindrance::Opaque))?;
                if let Verdict::Return(result) = self.policy.decide(tracee, &call)? {
                    tracee.skip_call(result).or(Err(Hindrance::Opaque))?;
                }
            }
            (libc::PTRACE_EVENT_EXEC, _) => {
                self.has_started = true;
                let former_id = tracee.former_id().or(Err(Hindrance::Opaque))?;
                if former_id != tracee.0 {
                    self.processes.state().threads.remove(&former_id);
                }
                self.policy.check_program(tracee)?;
            }
            // Every thread starts with this signal. Descendants inherit the options.
            (0, libc::SIGSTOP) if is_new && !self.has_started => {
                tracee.follow_descendants().map_err(|e| Hindrance::Unavailable(e.to_string()))?;
            }
            (0, libc::SIGSTOP) if is_new => {}
            (0, signal) if HINDERING_SIGNALS.contains(&signal) || would_dump(tracee, signal) => {
                return Err(Hindrance::Signal(signal));
            }
            (0, signal) => return Ok(signal),
            // A new thread or process, which reports its own first stop.
            _ => {}
        }
        Ok(0)
    }
}

/// Waits until a thread that the calling thread traces stops or ends. Returns `None` if none is
/// left. The children of this process's other threads are not affected.
fn next_event() -> Option<(Tracee, c_int)> {
    loop {
        let mut status = 0;
        // SAFETY: `status` is valid for writing.
        let id = unsafe { libc::waitpid(-1, &raw mut status, libc::__WALL | libc::__WNOTHREAD) };
        match super::check(id) {
            Ok(_) => return Some((Tracee(id), status)),
            Err(error) if error.kind() == std::io::ErrorKind::Interrupted => {}
            Err(_) => return None,
        }
    }
}

/// Returns true if a thread has left its stop, which only being killed can cause.
fn is_gone(tracee: Tracee) -> bool {
    tracee.system_call().is_err_and(|error| error.raw_os_error() == Some(libc::ESRCH))
}

fn would_dump(tracee: Tracee, signal: c_int) -> bool {
    let is_caught = || {
        let caught = u64::from_str_radix(&tracee.status("SigCgt").ok()?, 16).ok()?;
        Some(caught & (1 << (signal - 1)) != 0)
    };
    DUMPING_SIGNALS.contains(&signal) && is_caught() != Some(true)
}
