//! Captures the output of local programs, with size limits so that a runaway program cannot exhaust
//! memory.

use std::io::{self, Read, Write};
use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;

/// Maximum bytes that a program may write to stdout.
pub(crate) const MAX_STDOUT_BYTES: usize = 128 << 20;

/// Maximum bytes of stderr that are kept.
const MAX_STDERR_BYTES: usize = 1 << 20;

/// How long a program may run before a "still waiting" notice is printed.
const WAIT_NOTICE_DELAY: Duration = Duration::from_secs(10);

/// Runs a program and captures its output. `name` identifies the program in messages.
///
/// # Errors
/// The program cannot be started, or prints more than [`MAX_STDOUT_BYTES`] bytes.
pub fn capture(command: &mut Command, name: &str) -> io::Result<Output> {
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    wait_with_output(command.spawn()?, name)
}

/// Waits for a child process and returns its status, stdout and stderr. Prints a "still waiting"
/// notice after `WAIT_NOTICE_DELAY`, unless the child inherited stderr and may be prompting the
/// user.
///
/// # Errors
/// The child prints more than [`MAX_STDOUT_BYTES`] bytes, in which case it is killed.
pub fn wait_with_output(mut child: Child, name: &str) -> io::Result<Output> {
    let (stdout, stderr) = (child.stdout.take(), child.stderr.take());
    let captures_stderr = stderr.is_some();
    let (exit_sender, exit_receiver) = std::sync::mpsc::channel::<()>();
    std::thread::scope(|scope| {
        let stderr_bytes = scope.spawn(|| read_capped_stderr(stderr));
        scope.spawn(move || {
            if exit_receiver.recv_timeout(WAIT_NOTICE_DELAY)
                == Err(std::sync::mpsc::RecvTimeoutError::Timeout)
                && captures_stderr
            {
                let _ = writeln!(
                    io::stderr(),
                    "still waiting for `{name}`, started {} s ago; press Ctrl-C to stop it",
                    WAIT_NOTICE_DELAY.as_secs()
                );
            }
        });
        let mut stdout_bytes = Vec::new();
        let read_result = stdout.map_or(Ok(0), |stdout| {
            stdout.take(MAX_STDOUT_BYTES as u64 + 1).read_to_end(&mut stdout_bytes)
        });
        let exceeds_limit = stdout_bytes.len() > MAX_STDOUT_BYTES;
        if exceeds_limit || read_result.is_err() {
            // The child may already have exited because its stdout was closed.
            let _ = child.kill();
        }
        let status = child.wait();
        drop(exit_sender);
        let stderr_bytes = stderr_bytes.join().unwrap_or_default();
        read_result?;
        match exceeds_limit {
            true => Err(io::Error::other(format!(
                "it printed more than {} MiB",
                MAX_STDOUT_BYTES >> 20
            ))),
            false => Ok(Output { status: status?, stdout: stdout_bytes, stderr: stderr_bytes }),
        }
    })
}

/// Returns the first `MAX_STDERR_BYTES` bytes of a stream, and drains the rest so that the writer
/// does not block.
fn read_capped_stderr(stream: Option<impl Read>) -> Vec<u8> {
    let mut captured = Vec::new();
    if let Some(mut stream) = stream {
        let _ = stream.by_ref().take(MAX_STDERR_BYTES as u64).read_to_end(&mut captured);
        let _ = io::copy(&mut stream, &mut io::sink());
    }
    captured
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(line: &str) -> io::Result<Output> {
        capture(Command::new("sh").args(["-c", line]), line)
    }

    #[test]
    fn programs_are_read_to_their_end() {
        let output = shell("echo out; echo err >&2; exit 3").unwrap();
        assert_eq!(
            (output.stdout.as_slice(), output.stderr.as_slice(), output.status.code()),
            (&b"out\n"[..], &b"err\n"[..], Some(3))
        );
        let much = shell("head -c 3000000 /dev/zero >&2; echo done").unwrap();
        assert_eq!((much.stdout.as_slice(), much.stderr.len()), (&b"done\n"[..], MAX_STDERR_BYTES));
    }

    #[test]
    fn program_with_endless_output_is_killed() {
        assert!(shell("yes").unwrap_err().to_string().contains("128 MiB"));
        assert!(shell("yes & wait").unwrap_err().to_string().contains("128 MiB"));
    }
}
