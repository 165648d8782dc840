//! Connects a program to an in-memory file through a pipe.
//!
//! SELinux lets confined programs such as `setsebool` use inherited pipes, but replaces their other
//! files with `/dev/null`. A `cat` process copies the data, so the pipe outlives this process.

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use std::fs::File;
use std::io::{self, PipeReader};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

/// How long to wait for output if a daemon that the program started keeps the pipe open.
const DAEMON_TIMEOUT: Duration = Duration::from_secs(1);

/// Starts `cat`, and a thread that ends with it.
fn copy(from: Stdio, to: Stdio) -> io::Result<JoinHandle<()>> {
    let mut cat = Command::new("/bin/cat");
    cat.stdin(from).stdout(to).stderr(Stdio::null()).current_dir("/").process_group(0);
    let mut child: Child = cat.spawn()?;
    std::thread::Builder::new().spawn(move || drop(child.wait()))
}

/// Returns a pipe from which a program reads the content of `file`.
pub(super) fn input(file: File) -> io::Result<Stdio> {
    let (reader, writer) = io::pipe()?;
    copy(file.into(), writer.into())?;
    Ok(reader.into())
}

/// Copies a program's output to a file.
pub(super) struct OutputRelay {
    /// Only polled, to detect that all writers are gone.
    reader: PipeReader,
    copier: JoinHandle<()>,
}

impl OutputRelay {
    /// Returns the relay, and the pipe for the program.
    pub(super) fn start(file: File) -> io::Result<(OutputRelay, Stdio)> {
        let (reader, writer) = io::pipe()?;
        let copier = copy(reader.try_clone()?.into(), file.into())?;
        Ok((OutputRelay { reader, copier }, writer.into()))
    }

    /// Waits until the file has the output of a program that exited at `exited_at`.
    pub(super) fn finish(self, exited_at: Instant) {
        let timeout = DAEMON_TIMEOUT.saturating_sub(exited_at.elapsed());
        let timeout = Timespec {
            tv_sec: timeout.as_secs().cast_signed(),
            tv_nsec: timeout.subsec_nanos().into(),
        };
        let mut pipe = [PollFd::new(&self.reader, PollFlags::HUP)];
        if rustix::io::retry_on_intr(|| poll(&mut pipe, Some(&timeout))) == Ok(1) {
            // The thread cannot panic.
            let _ = self.copier.join();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn output_is_complete_even_if_a_daemon_keeps_the_pipe() {
        for script in ["head -c 300000", "head -c 300000; sleep 5 &"] {
            let file = tempfile::tempfile().unwrap();
            let (relay, pipe) = OutputRelay::start(file.try_clone().unwrap()).unwrap();
            let zeros = input(File::open("/dev/zero").unwrap()).unwrap();
            let status = Command::new("sh")
                .args(["-c", script])
                .stdin(zeros)
                .stdout(pipe)
                .stderr(Stdio::null())
                .status();
            assert!(status.unwrap().success());
            relay.finish(Instant::now());
            assert_eq!(file.metadata().unwrap().len(), 300_000, "{script}");
        }
    }
}
