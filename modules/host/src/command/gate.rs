//! A gate pauses an uninterruptible program before it changes anything. The program reports what it
//! is about to do, and waits for permission to continue.
//!
//! A hook in the program communicates over two pipes. It finds them among its parent's open files,
//! because apt closes all but the standard streams for its hooks. Stdin is not used, because any
//! other reader of it would block forever. If this process exits, the gate stays closed.

use super::uninterruptible::{self, StartedProgram};
use super::{Command, CommandContext, Output, io_error_message};
use protocol::outcome::ModuleError;
use rustix::io::{FdFlags, fcntl_dupfd_cloexec, fcntl_setfd};
use std::io::{self, PipeReader, PipeWriter, Read, Write};
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::path::Path;

/// The lowest file descriptor for the program's ends of the pipes. If a wrapper closes them, the
/// program is unlikely to reuse such high numbers.
const MIN_INHERITED_FD: i32 = 100;

/// Pauses a program until the agent approves its changes. A hook in the program reports them on one
/// pipe, and waits for approval on the other.
#[derive(Debug)]
pub(crate) struct ApprovalGate {
    report: PipeReader,
    approval: PipeWriter,
    /// The pipe ends that the program inherits: its hook writes to the first and reads from the
    /// second.
    inherited: [OwnedFd; 2],
}

/// The outcome of a program at its gate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum GateOutcome {
    /// The program exited before reaching the gate.
    NotReached,
    /// The program was stopped at the gate.
    Refused,
    /// The program was allowed to continue.
    Passed,
}

/// A program that is waiting at its gate, or has exited before reaching it.
pub(crate) struct PausedProgram {
    started: StartedProgram,
    approval: PipeWriter,
    /// The hook's report of what the program is about to do, or `None` if the program has exited.
    pub(crate) report: Option<String>,
}

impl ApprovalGate {
    /// Creates the pipes. Returns `None` if a hook would be unable to find them.
    pub(crate) fn new() -> Option<ApprovalGate> {
        Path::new("/proc/self/fd").is_dir().then_some(())?;
        let ((report, report_writer), (approval_reader, approval)) =
            (io::pipe().ok()?, io::pipe().ok()?);
        let inherited = [
            fcntl_dupfd_cloexec(report_writer, MIN_INHERITED_FD).ok()?,
            fcntl_dupfd_cloexec(approval_reader, MIN_INHERITED_FD).ok()?,
        ];
        Some(ApprovalGate { report, approval, inherited })
    }

    /// Returns the hook's shell command. It reports the output of `report_command`, which must
    /// contain no empty lines, and succeeds if the gate is opened.
    pub(crate) fn hook_script(&self, report_command: &str) -> String {
        let [report_writer, answer_reader] =
            self.inherited.each_ref().map(|end| format!("/proc/$PPID/fd/{}", end.as_raw_fd()));
        format!(
            "test -p {report_writer} && {{ {report_command} && echo; }} >{report_writer} && read -r answer <{answer_reader}"
        )
    }

    /// Starts the program and waits until it reaches the gate or exits.
    pub(crate) fn start(
        self,
        command: &Command,
        context: &CommandContext<'_>,
    ) -> Result<PausedProgram, ModuleError> {
        let ApprovalGate { mut report, approval, inherited } = self;
        let status_error = |e: io::Error| {
            ModuleError::failed(format!(
                "cannot read the status of `{}`: {}",
                command.command_line(),
                io_error_message(&e)
            ))
        };
        super::systemd_scope::enter();
        inherited
            .iter()
            .try_for_each(|end| fcntl_setfd(end, FdFlags::empty()))
            .map_err(|e| status_error(e.into()))?;
        let mut started = uninterruptible::start(command, context)?;
        drop(inherited);
        let received = read_report(&mut started, &mut report);
        context.children.unregister();
        let mut paused = PausedProgram { started, approval, report: None };
        match received {
            Ok(received) => paused.report = received,
            Err(e) => {
                return paused.finish(false, command, context).and_then(|_| Err(status_error(e)));
            }
        }
        Ok(paused)
    }
}

/// Reads the hook's report, which ends with an empty line. Returns `None` if the program exits
/// first.
fn read_report(started: &mut StartedProgram, pipe: &mut PipeReader) -> io::Result<Option<String>> {
    let (mut received, mut buffer) = (Vec::new(), [0; 4096]);
    while received != b"\n" && !received.ends_with(b"\n\n") {
        if !started.await_input(pipe.as_fd())? {
            return Ok(None);
        }
        match pipe.read(&mut buffer) {
            Ok(0) => return Ok(None),
            Ok(length) => received.extend_from_slice(&buffer[..length]),
            Err(e) if e.kind() == io::ErrorKind::Interrupted => {}
            Err(e) => return Err(e),
        }
    }
    Ok(Some(String::from_utf8_lossy(&received).into_owned()))
}

impl PausedProgram {
    /// Opens the gate if `is_approved` is true and refuses otherwise, then waits for the program to
    /// exit.
    pub(crate) fn finish(
        self,
        is_approved: bool,
        command: &Command,
        context: &CommandContext<'_>,
    ) -> Result<(GateOutcome, Output), ModuleError> {
        let PausedProgram { started, mut approval, report } = self;
        // Register the program before opening the gate, so that `ChildProcesses::shut_down` either
        // waits for it or keeps the gate closed.
        started.register_as_running(context.children);
        let is_shutting_down = context.children.is_shutting_down();
        let has_passed = is_approved && !is_shutting_down && approval.write_all(b"\n").is_ok();
        drop(approval);
        let output = started.finish(command, context, None)?;
        match report {
            Some(_) if has_passed => Ok((GateOutcome::Passed, output)),
            _ if is_shutting_down => {
                Err(ModuleError::failed("the connection to this host has ended"))
            }
            Some(_) => Ok((GateOutcome::Refused, output)),
            None => Ok((GateOutcome::NotReached, output)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::ChildProcesses;

    /// Runs `program`, in which `$0` is the hook, and lets `opens` decide at the gate. Returns the
    /// hook's report, the outcome and the output.
    fn run_gated(
        program: &str,
        report_command: &str,
        opens: impl FnOnce(&ChildProcesses) -> bool,
    ) -> Option<(Option<String>, GateOutcome, String)> {
        let (gate, children) = (ApprovalGate::new().expect("pipes"), ChildProcesses::default());
        let context = CommandContext { environment: &[], deadline: None, children: &children };
        let command = Command::new(["sh", "-c", program, &gate.hook_script(report_command)])
            .uninterruptible();
        let waiting = gate.start(&command, &context).expect("starts");
        let report = waiting.report.clone();
        let (passage, output) = waiting.finish(opens(&children), &command, &context).ok()?;
        Some((report, passage, output.stdout_text()))
    }

    const PROGRAM: &str = r#"cat; echo before; sh -c "$0" && echo after; true"#;

    #[test]
    fn program_continues_only_if_the_gate_opens() {
        let report = Some("1\n2\n\n".to_string());
        assert_eq!(
            run_gated(PROGRAM, "seq 2", |_| true),
            Some((report.clone(), GateOutcome::Passed, "before\nafter\n".into()))
        );
        assert_eq!(
            run_gated(PROGRAM, "seq 2", |_| false),
            Some((report, GateOutcome::Refused, "before\n".into()))
        );
        assert_eq!(
            run_gated(PROGRAM, "true", |_| true),
            Some((Some("\n".into()), GateOutcome::Passed, "before\nafter\n".into()))
        );
        let (much, ..) = run_gated(PROGRAM, "seq 100000", |_| true).expect("ends");
        assert_eq!(
            much.map(|report| report.lines().count()),
            Some(100_001),
            "more than a pipe holds"
        );
    }

    #[test]
    fn a_program_may_end_before_the_gate() {
        assert_eq!(
            run_gated(PROGRAM, "false", |_| true),
            Some((None, GateOutcome::NotReached, "before\n".into()))
        );
        let leaves_a_daemon = "sleep 5 & echo early";
        assert_eq!(
            run_gated(leaves_a_daemon, "true", |_| true),
            Some((None, GateOutcome::NotReached, "early\n".into()))
        );
    }

    #[test]
    fn the_gate_stays_shut_once_the_connection_has_ended() {
        let directory = tempfile::tempdir().expect("a directory");
        let file = directory.path().join("done");
        let program = format!(r#"sh -c "$0" && touch {}"#, file.display());
        assert_eq!(run_gated(&program, "seq 2", |children| !children.shut_down()), None);
        assert!(!file.exists());
    }
}
