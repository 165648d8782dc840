//! A long-lived program that forks a process for each job. Jobs are treated like other programs:
//! each has its own session, its output is captured, and a timeout or a lost connection kills it.
//!
//! The server's stdin is a Unix socket, and it exits when that socket closes. For each job:
//!
//! 1. The agent sends one byte with three descriptors: a socket for the job, its stdout and its
//!    stderr. It then writes the job to that socket, as one line.
//! 2. The forked process starts a session and replies with its PID.
//! 3. The agent sends one byte, without which the process exits. A job therefore never starts
//!    unless it can be killed, and it can be run another way after any earlier error.
//! 4. The server replies with the process's wait status.
//!
//! Numbers are 32-bit big-endian integers.

use super::streams::Streams;
use super::{
    Command, CommandContext, Output, RunningProgram, detach_session, into_output, program_path,
    set_environment,
};
use protocol::outcome::ModuleError;
use rustix::net::{SendAncillaryBuffer, SendAncillaryMessage, SendFlags, sendmsg};
use rustix::process::{Pid, Signal};
use std::io::{self, IoSlice, PipeReader, Read, Write};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Child, ExitStatus, Stdio};
use std::time::{Duration, Instant};

/// How long a server may take to start or to fork.
const REPLY_TIMEOUT: Duration = Duration::from_secs(30);

/// A running server. It is killed on drop.
pub(crate) struct ForkServer {
    process: Child,
    control: UnixStream,
}

/// A forked process that waits for permission to run its job.
pub(crate) struct ForkedJob {
    pid: Pid,
    socket: UnixStream,
    stdout: PipeReader,
    stderr: PipeReader,
}

impl ForkServer {
    /// Starts a server with the environment that any program of the task would have.
    pub(crate) fn start(command: &Command, context: &CommandContext<'_>) -> io::Result<ForkServer> {
        let (program, arguments) = command.argv.split_first().ok_or(io::ErrorKind::InvalidInput)?;
        let (control, servers_end) = UnixStream::pair()?;
        set_timeouts(&control, context)?;
        let mut process = std::process::Command::new(program_path(command, context, program));
        process.arg0(program).args(arguments).stdin(OwnedFd::from(servers_end));
        // A runtime configures its streams at startup according to their file type. Jobs write to
        // pipes, so the server must start with pipes too.
        process.stdout(Stdio::piped()).stderr(Stdio::piped());
        set_environment(&mut process, command, context);
        // The server must outlive a killed agent briefly, in order to kill the running job.
        detach_session(&mut process, None, false);
        let mut process = process.spawn()?;
        drop((process.stdout.take(), process.stderr.take()));
        Ok(ForkServer { process, control })
    }

    /// Returns the socket that is the server's stdin, to set the server up before its first job.
    pub(crate) fn control(&self) -> &UnixStream {
        &self.control
    }

    /// Forks a process for a job, which is described by a line without its newline. The job has not
    /// started when this returns.
    pub(crate) fn fork(&self, job: &str, context: &CommandContext<'_>) -> io::Result<ForkedJob> {
        let (mut socket, jobs_end) = UnixStream::pair()?;
        set_timeouts(&socket, context)?;
        let ((stdout, stdout_writer), (stderr, stderr_writer)) = (io::pipe()?, io::pipe()?);
        {
            let descriptors = [jobs_end.as_fd(), stdout_writer.as_fd(), stderr_writer.as_fd()];
            let mut control_buffer = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(3))];
            let mut attached = SendAncillaryBuffer::new(&mut control_buffer);
            attached.push(SendAncillaryMessage::ScmRights(&descriptors));
            sendmsg(&self.control, &[IoSlice::new(&[0])], &mut attached, SendFlags::empty())?;
        }
        drop((jobs_end, stdout_writer, stderr_writer));
        socket.write_all(format!("{job}\n").as_bytes())?;
        let pid = Some(read_i32(&socket)?).filter(|pid| *pid > 1).and_then(Pid::from_raw);
        Ok(ForkedJob { pid: pid.ok_or(io::ErrorKind::InvalidData)?, socket, stdout, stderr })
    }
}

impl Drop for ForkServer {
    fn drop(&mut self) {
        // Both calls fail only if the server has already exited.
        let _ = self.process.kill().and_then(|()| self.process.wait());
    }
}

impl ForkedJob {
    /// Runs the job and captures its output. `name` identifies the job in error messages. Fails if
    /// it times out, if the connection ends, or if the server dies. A non-zero exit code is not an
    /// error.
    pub(crate) fn run(
        self,
        name: &str,
        context: &CommandContext<'_>,
    ) -> Result<Output, ModuleError> {
        let ForkedJob { pid, socket, stdout, stderr } = self;
        let (started, children) = (Instant::now(), context.children);
        {
            // With this lock, `ChildProcesses::shut_down` either sees the job or prevents it from
            // starting.
            let mut running = children.running();
            if children.is_shutting_down() {
                return Err(ModuleError::failed(format!(
                    "`{name}` was not run because the connection to this host ended"
                )));
            }
            *running = Some(RunningProgram { process_group: pid, is_uninterruptible: false });
        }
        let wait_result = Streams::from_pipes(stdout, stderr).and_then(|mut streams| {
            (&socket).write_all(&[0])?;
            socket.set_nonblocking(true)?;
            // The server writes the status with one call, so it is never read in part.
            let try_wait = || match read_i32(&socket) {
                Ok(status) => Ok(Some(ExitStatus::from_raw(status))),
                Err(e) if e.kind() == io::ErrorKind::WouldBlock => Ok(None),
                Err(_) => Err(io::Error::other("the process that started it has been killed")),
            };
            let wait_result = streams.capture_until_exit_with(
                Some(socket.as_fd()),
                try_wait,
                context.deadline,
                children,
            )?;
            Ok((wait_result, streams))
        });
        if wait_result.is_err() {
            children.signal(Signal::KILL);
        }
        *children.running() = None;
        if wait_result.is_err() {
            // At shutdown, the server may be signalled before the agent.
            children.wait_for_shutdown();
        }
        into_output(&Command::new([name]), context, started, wait_result)
    }
}

/// Limits how long a read or write blocks, to the task's deadline at most.
fn set_timeouts(socket: &UnixStream, context: &CommandContext<'_>) -> io::Result<()> {
    let time_left =
        context.deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
    let timeout = time_left.unwrap_or(REPLY_TIMEOUT).clamp(Duration::from_millis(1), REPLY_TIMEOUT);
    socket.set_read_timeout(Some(timeout))?;
    socket.set_write_timeout(Some(timeout))
}

fn read_i32(mut socket: &UnixStream) -> io::Result<i32> {
    let mut bytes = [0; 4];
    socket.read_exact(&mut bytes)?;
    Ok(i32::from_be_bytes(bytes))
}
