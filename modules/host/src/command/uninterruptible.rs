//! Uninterruptible programs, which run to completion even if this process dies. Their standard
//! streams are in-memory files instead of pipes, because a broken pipe would kill them.

mod relay;

use super::follower::Follower;
use super::{
    ChildProcesses, Command, CommandContext, MAX_OUTPUT_BYTES, Output, RunningProgram,
    io_error_message, systemd_scope,
};
use crate::calls::{memory_file, open_pidfd, punch_hole, seal_against_growth};
use crate::selinux;
use crate::state_files::run_lock;
use protocol::outcome::{Failure, ModuleError};
use relay::OutputRelay;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{OFlags, fcntl_getfl, fcntl_setfl};
use std::fs::File;
use std::io::{self, Seek, Write};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::fs::FileExt;
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, ExitStatus, Stdio};
use std::time::{Duration, Instant};

/// How often output is drained, so that it does not fill memory.
const DRAIN_INTERVAL: Duration = Duration::from_secs(1);
/// The polling interval if there is no pidfd to signal the program's exit, as before Linux 5.3.
const EXIT_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The in-memory file that captures a program's stdout or stderr.
struct OutputFile {
    file: File,
    relay: Option<OutputRelay>,
    /// The number of bytes read.
    read_offset: u64,
    /// True if the bytes that were read have been freed by punching a hole.
    is_hole_punched: bool,
    captured: Vec<u8>,
    is_truncated: bool,
}

/// Returns the command's stdin: an in-memory file with its input, or `/dev/null` if it has none.
fn open_stdin(command: &Command) -> io::Result<Stdio> {
    let Some(bytes) = &command.stdin else { return Ok(Stdio::null()) };
    let mut file = memory_file()?;
    file.write_all(bytes)?;
    file.rewind()?;
    if selinux::is_enabled() { relay::input(file) } else { Ok(file.into()) }
}

impl OutputFile {
    fn new() -> io::Result<OutputFile> {
        let file = memory_file()?;
        // Scripts may reopen stderr by its path. Without append mode, the writers would overwrite
        // each other.
        fcntl_setfl(&file, fcntl_getfl(&file)? | OFlags::APPEND)?;
        Ok(OutputFile {
            file,
            relay: None,
            read_offset: 0,
            is_hole_punched: false,
            captured: Vec::new(),
            is_truncated: false,
        })
    }

    /// Returns a handle to the in-memory file, for use as the program's stdout or stderr.
    fn child_handle(&mut self) -> io::Result<Stdio> {
        let file = self.file.try_clone()?;
        if !selinux::is_enabled() {
            return Ok(file.into());
        }
        let (relay, pipe) = OutputRelay::start(file)?;
        self.relay = Some(relay);
        Ok(pipe)
    }

    /// Collects new output from the file, keeping at most `MAX_OUTPUT_BYTES` bytes in all, and
    /// frees the memory of what was read.
    fn drain(&mut self, buffer: &mut [u8]) {
        // Detect truncation, as caused by `>/dev/stderr`: the punched hole contains data again.
        let mut first = [0];
        let was_truncated = self.is_hole_punched
            && self.file.read_at(&mut first, 0).is_ok_and(|length| length == 1 && first != [0]);
        if was_truncated || self.file.metadata().is_ok_and(|meta| meta.len() < self.read_offset) {
            self.read_offset = 0;
        }
        let start_offset = self.read_offset;
        while let Ok(length @ 1..) = self.file.read_at(buffer, self.read_offset) {
            let bytes_to_keep = length.min(MAX_OUTPUT_BYTES - self.captured.len());
            self.captured.extend_from_slice(&buffer[..bytes_to_keep]);
            self.is_truncated |= bytes_to_keep < length;
            self.read_offset += length as u64;
        }
        if self.read_offset > start_offset {
            // If the hole cannot be punched, the memory is freed along with the file.
            self.is_hole_punched =
                punch_hole(&self.file, start_offset, self.read_offset - start_offset);
        }
    }

    /// Seals the file against growth, so that further writes by a leftover daemon fail.
    fn seal(&self) {
        seal_against_growth(&self.file);
    }
}

/// Runs an uninterruptible command and captures its output. If `deadline` passes, fails but leaves
/// the program running.
pub(super) fn run(
    command: &Command,
    context: &CommandContext<'_>,
    deadline: Option<Instant>,
) -> Result<Output, ModuleError> {
    systemd_scope::enter();
    start(command, context)?.finish(command, context, deadline)
}

/// An uninterruptible program that has been started.
pub(super) struct StartedProgram {
    child: Child,
    /// The program's stdout and stderr.
    output_files: [OutputFile; 2],
    follower: Option<Follower>,
    started_at: Instant,
}

/// Starts an uninterruptible command and records it in the host's run lock, so that a later run
/// waits for it.
pub(super) fn start(
    command: &Command,
    context: &CommandContext<'_>,
) -> Result<StartedProgram, ModuleError> {
    let setup_error = |e: io::Error| {
        ModuleError::failed(format!(
            "cannot run `{}`: {}",
            command.command_line(),
            io_error_message(&e)
        ))
        .mark_not_started()
    };
    let mut output_files =
        [OutputFile::new().map_err(setup_error)?, OutputFile::new().map_err(setup_error)?];
    let files = [
        open_stdin(command).map_err(setup_error)?,
        output_files[0].child_handle().map_err(setup_error)?,
        output_files[1].child_handle().map_err(setup_error)?,
    ];
    let child =
        super::start(command, context, None, Some(files)).map_err(ModuleError::mark_not_started)?;
    run_lock::add_child_holder(child.id(), command.argv.first().map_or("", String::as_str));
    let follower = context.children.follower_for(command);
    Ok(StartedProgram { child, output_files, follower, started_at: Instant::now() })
}

impl StartedProgram {
    /// Waits for the program to exit and returns its output. If `deadline` passes, fails but leaves
    /// the program running.
    pub(super) fn finish(
        mut self,
        command: &Command,
        context: &CommandContext<'_>,
        deadline: Option<Instant>,
    ) -> Result<Output, ModuleError> {
        let wait_result = self.wait(deadline, None);
        context.children.unregister();
        let status = wait_result.map_err(|e| {
            ModuleError::failed(format!(
                "cannot wait for `{}`: {}",
                command.command_line(),
                io_error_message(&e)
            ))
        })?;
        let StartedProgram { mut child, output_files: [out, err], started_at, .. } = self;
        let id = child.id();
        let code = status.map_or(0, |status| {
            status.code().unwrap_or_else(|| 128 + status.signal().unwrap_or(0))
        });
        let output = Output {
            code,
            stdout: out.captured,
            stderr: err.captured,
            cut: out.is_truncated || err.is_truncated,
        };
        if status.is_some() {
            run_lock::remove_child_holder(id);
            return Ok(output);
        }
        std::thread::spawn(move || {
            let _ = child.wait();
            run_lock::remove_child_holder(id);
        });
        let elapsed_secs = started_at.elapsed().as_secs_f64();
        let failure = Failure::new(format!(
            "`{}` did not finish within the task's time limit of {elapsed_secs:.0} s",
            command.command_line()
        ));
        let failure =
            failure.hint("it keeps running on the host, because interrupting it could cause damage: a later apply waits for it");
        Err(failure
            .with("stdout", output.stdout_text())
            .with("stderr", output.stderr_text())
            .into())
    }

    /// Collects output until `pipe` is readable. Returns false if the program exits first.
    pub(super) fn await_input(&mut self, pipe: BorrowedFd<'_>) -> io::Result<bool> {
        Ok(self.wait(None, Some(pipe))?.is_none())
    }

    /// Registers the program as the running one again, after others have run while it waited.
    pub(super) fn register_as_running(&self, children: &ChildProcesses) {
        let group = i32::try_from(self.child.id()).ok().and_then(rustix::process::Pid::from_raw);
        *children.running() =
            group.map(|process_group| RunningProgram { process_group, is_uninterruptible: true });
    }

    /// Collects output until the program exits, and returns its exit status. Returns `None` if
    /// `deadline` passes or `pipe` becomes readable first.
    fn wait(
        &mut self,
        deadline: Option<Instant>,
        pipe: Option<BorrowedFd<'_>>,
    ) -> io::Result<Option<ExitStatus>> {
        let mut buffer = vec![0; 64 << 10];
        let exit_fd = open_pidfd(self.child.id());
        let tick = if exit_fd.is_some() { DRAIN_INTERVAL } else { EXIT_POLL_INTERVAL };
        loop {
            let status = self.child.try_wait()?;
            if status.is_some() {
                let exited_at = Instant::now();
                let relays = self.output_files.iter_mut().filter_map(|output| output.relay.take());
                relays.for_each(|relay| relay.finish(exited_at));
            }
            self.output_files.iter_mut().for_each(|output_file| output_file.drain(&mut buffer));
            if let Some(follower) = &mut self.follower {
                let captured = self.output_files.each_ref().map(|file| &file.captured[..]);
                if status.is_some() { follower.finish(captured) } else { follower.update(captured) }
            }
            if status.is_some() {
                self.output_files.iter().for_each(OutputFile::seal);
                return Ok(status);
            }
            let time_left =
                deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
            if time_left.is_some_and(|time_left| time_left.is_zero()) {
                return Ok(None);
            }
            let timeout = time_left.map_or(tick, |time_left| time_left.min(tick));
            let timeout = Timespec {
                tv_sec: timeout.as_secs().cast_signed(),
                tv_nsec: timeout.subsec_nanos().into(),
            };
            let watched = pipe.into_iter().chain(exit_fd.as_ref().map(AsFd::as_fd));
            let mut watched: Vec<PollFd<'_>> =
                watched.map(|file| PollFd::from_borrowed_fd(file, PollFlags::IN)).collect();
            match poll(&mut watched, Some(&timeout)) {
                Ok(_) if pipe.is_some() && !watched[0].revents().is_empty() => return Ok(None),
                Ok(_) | Err(rustix::io::Errno::INTR) => {}
                Err(e) => return Err(e.into()),
            }
        }
    }
}

impl ChildProcesses {
    /// Unregisters the running program without killing it.
    pub(super) fn unregister(&self) {
        *self.running() = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;

    fn run_script(
        script: &str,
        limit: Option<Duration>,
        children: &ChildProcesses,
    ) -> Result<Output, ModuleError> {
        let command = Command {
            stdin: Some(b"in".to_vec()),
            timeout: limit,
            ..Command::new(["sh", "-c", script]).uninterruptible()
        };
        super::super::run(&command, &CommandContext { environment: &[], deadline: None, children })
    }

    #[test]
    fn output_is_captured() {
        for (script, code, stdout, stderr) in [
            ("cat; echo b >&2; exit 3", 3, "in", "b\n"),
            ("echo a; (sleep 60) & echo b", 0, "a\nb\n", ""),
            ("echo a >&2; sleep 1.2; echo b >/dev/stderr; echo c >&2", 0, "", "a\nb\nc\n"),
            ("kill -9 $$", 137, "", ""),
        ] {
            let output = run_script(script, None, &ChildProcesses::default()).expect("runs");
            assert_eq!(
                (output.code, output.stdout_text().as_str(), output.stderr_text().as_str()),
                (code, stdout, stderr),
                "{script}"
            );
        }
        let much = run_script(
            "head -c 67108870 /dev/zero; sleep 1.5; echo",
            None,
            &ChildProcesses::default(),
        )
        .expect("runs");
        assert_eq!((much.stdout.len(), much.cut), (MAX_OUTPUT_BYTES, true));
    }

    #[test]
    fn cannot_be_interrupted() {
        let directory = tempfile::tempdir().expect("a directory");
        let file = directory.path().join("done");
        let script = format!("sleep 0.6; touch {}", file.display());
        let children = Arc::new(ChildProcesses::default());
        let other = Arc::clone(&children);
        let ender = std::thread::spawn(move || {
            std::thread::sleep(Duration::from_millis(200));
            other.shut_down()
        });
        assert!(
            run_script(&script, None, &children).expect("its result").success() && file.exists()
        );
        assert!(ender.join().expect("no panic"), "who ends all else has to wait");

        std::fs::remove_file(&file).expect("there");
        let late =
            run_script(&script, Some(Duration::from_millis(100)), &ChildProcesses::default());
        assert!(
            matches!(late, Err(ModuleError::Failed(failure)) if failure.message.contains("did not finish within"))
        );
        assert!(!file.exists());
        std::thread::sleep(Duration::from_millis(900));
        assert!(file.exists(), "it went on");
    }
}
