//! Watches a program's output and exit together, so that everything it wrote before exiting is
//! captured, however busy the host is.

use super::follower::Follower;
use super::{ChildProcesses, MAX_OUTPUT_BYTES, TERMINATION_GRACE};
use crate::calls::open_pidfd;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{OFlags, fcntl_getfl, fcntl_setfl};
use rustix::process::Signal;
use std::fs::File;
use std::io::{self, PipeReader, Read};
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::process::{Child, ExitStatus};
use std::time::{Duration, Instant};

/// How long to wait for more output after the program exits. Later output is assumed to come from a
/// daemon.
const TRAILING_OUTPUT_TIMEOUT: Duration = Duration::from_millis(50);
/// The maximum number of consecutive reads from one stream before checking anything else.
const MAX_CONSECUTIVE_READS: usize = 16;

/// A program's stdout or stderr, with the output captured from it.
#[derive(Default)]
pub(super) struct Stream {
    pipe: Option<File>,
    pub(super) captured: Vec<u8>,
    /// True if the output was truncated.
    pub(super) is_truncated: bool,
}

impl Stream {
    /// Wraps a pipe and makes it non-blocking.
    fn of(pipe: Option<impl Into<OwnedFd>>) -> io::Result<Stream> {
        let file = pipe.map(|pipe| File::from(pipe.into()));
        if let Some(file) = &file {
            fcntl_setfl(file, fcntl_getfl(file)? | OFlags::NONBLOCK)?;
        }
        Ok(Stream { pipe: file, ..Stream::default() })
    }

    /// Reads what is available without blocking, keeping at most `MAX_OUTPUT_BYTES` bytes in all.
    fn read(&mut self, buffer: &mut [u8]) {
        for _ in 0..MAX_CONSECUTIVE_READS {
            let Some(pipe) = &mut self.pipe else { return };
            match pipe.read(buffer) {
                Ok(length @ 1..) => {
                    let bytes_to_keep = length.min(MAX_OUTPUT_BYTES - self.captured.len());
                    self.captured.extend_from_slice(&buffer[..bytes_to_keep]);
                    self.is_truncated |= bytes_to_keep < length;
                }
                Err(e) if e.kind() == io::ErrorKind::Interrupted => {}
                Err(e) if e.kind() == io::ErrorKind::WouldBlock => return,
                Ok(0) | Err(_) => self.pipe = None,
            }
        }
    }

    /// Hands the pipe to a background thread that discards further output, so that a daemon holding
    /// it does not stall.
    fn discard_in_background(&mut self) {
        if let Some(mut pipe) = self.pipe.take() {
            std::thread::spawn(move || {
                let set_blocking = fcntl_getfl(&pipe)
                    .and_then(|flags| fcntl_setfl(&pipe, flags - OFlags::NONBLOCK));
                set_blocking.is_ok().then(|| io::copy(&mut pipe, &mut io::sink()))
            });
        }
    }
}

/// A program's stdout and stderr.
pub(super) struct Streams {
    pub(super) out: Stream,
    pub(super) err: Stream,
    pub(super) follower: Option<Follower>,
    buffer: Vec<u8>,
}

impl Streams {
    /// Takes the stdout and stderr pipes of a child process.
    pub(super) fn of(child: &mut Child) -> io::Result<Streams> {
        Ok(Streams {
            out: Stream::of(child.stdout.take())?,
            err: Stream::of(child.stderr.take())?,
            follower: None,
            buffer: vec![0; 64 << 10],
        })
    }

    /// Takes the stdout and stderr pipes of a process that is not a child of this one.
    pub(super) fn from_pipes(out: PipeReader, err: PipeReader) -> io::Result<Streams> {
        Ok(Streams {
            out: Stream::of(Some(out))?,
            err: Stream::of(Some(err))?,
            follower: None,
            buffer: vec![0; 64 << 10],
        })
    }

    /// Collects output until the program exits, killing it after `deadline`, and then until its
    /// streams close, unless a daemon keeps them open. Returns the exit status and whether the
    /// program timed out.
    pub(super) fn capture_until_exit(
        &mut self,
        child: &mut Child,
        deadline: Option<Instant>,
        children: &ChildProcesses,
    ) -> io::Result<(ExitStatus, bool)> {
        let exit_fd = open_pidfd(child.id());
        self.capture_until_exit_with(
            exit_fd.as_ref().map(AsFd::as_fd),
            || child.try_wait(),
            deadline,
            children,
        )
    }

    /// Like `capture_until_exit`, for any process. `try_wait` returns its exit status once it has
    /// exited, and `exit_fd`, if there is one, then becomes readable.
    pub(super) fn capture_until_exit_with(
        &mut self,
        exit_fd: Option<BorrowedFd<'_>>,
        mut try_wait: impl FnMut() -> io::Result<Option<ExitStatus>>,
        deadline: Option<Instant>,
        children: &ChildProcesses,
    ) -> io::Result<(ExitStatus, bool)> {
        let mut poll_interval =
            if exit_fd.is_some() { Duration::from_secs(60) } else { Duration::from_micros(500) };
        let mut terminated_at: Option<Instant> = None;
        let status = loop {
            // Check for exit before reading, so that everything written before the exit is already
            // in the pipes.
            let status = try_wait()?;
            self.read();
            if let Some(status) = status {
                break status;
            }
            let next_signal_at = match terminated_at {
                None => deadline,
                Some(signalled_at) => Some(signalled_at + TERMINATION_GRACE),
            };
            let mut time_left = next_signal_at.map_or(poll_interval, |next| {
                next.saturating_duration_since(Instant::now()).min(poll_interval)
            });
            if let Some(follower) = &mut self.follower {
                follower.update([&self.out.captured, &self.err.captured]);
                time_left = time_left.min(follower.time_until_due());
            }
            self.wait(exit_fd, time_left)?;
            if exit_fd.is_none() {
                poll_interval = (poll_interval * 2).min(Duration::from_millis(20));
            }
            match terminated_at {
                None if deadline.is_some_and(|deadline| Instant::now() >= deadline) => {
                    terminated_at = Some(Instant::now());
                    children.signal(Signal::TERM);
                }
                Some(signalled_at) if signalled_at.elapsed() >= TERMINATION_GRACE => {
                    children.signal(Signal::KILL)
                }
                _ => {}
            }
        };
        if terminated_at.is_some() {
            children.signal(Signal::KILL);
        }
        let exited_at = Instant::now();
        while self.is_any_open()
            && exited_at.elapsed() < TERMINATION_GRACE
            && self.wait(None, TRAILING_OUTPUT_TIMEOUT)?
        {
            self.read();
        }
        if let Some(follower) = &mut self.follower {
            follower.finish([&self.out.captured, &self.err.captured]);
        }
        self.out.discard_in_background();
        self.err.discard_in_background();
        Ok((status, terminated_at.is_some()))
    }

    fn read(&mut self) {
        self.out.read(&mut self.buffer);
        self.err.read(&mut self.buffer);
    }

    fn is_any_open(&self) -> bool {
        self.out.pipe.is_some() || self.err.pipe.is_some()
    }

    /// Waits until there is output to read or the program exits. Returns false on timeout.
    fn wait(&self, exit_fd: Option<BorrowedFd<'_>>, timeout: Duration) -> io::Result<bool> {
        let streams = [&self.out, &self.err]
            .into_iter()
            .filter_map(|stream| stream.pipe.as_ref())
            .map(AsFd::as_fd);
        let mut poll_fds: Vec<PollFd<'_>> = streams
            .chain(exit_fd.as_ref().map(AsFd::as_fd))
            .map(|fd| PollFd::from_borrowed_fd(fd, PollFlags::IN))
            .collect();
        let timeout = Timespec {
            tv_sec: timeout.as_secs().cast_signed(),
            tv_nsec: timeout.subsec_nanos().into(),
        };
        match poll(&mut poll_fds, Some(&timeout)) {
            Ok(ready) => Ok(ready > 0),
            Err(rustix::io::Errno::INTR) => Ok(true),
            Err(e) => Err(e.into()),
        }
    }
}
