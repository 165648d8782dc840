//! This program as the `/bin/sh` of a simulated outbound-only host. Only its connection to the bus is real.

use super::fake_ssh::STARTUP_OUTPUT;
use super::simulate_host;
use ::tests::Failure;
use std::io::Write;

/// Returns true if this process was started as a shell.
pub(crate) fn is_started() -> bool {
    std::env::args_os().next().is_some_and(|name| name == "sh")
}

/// Acts as the agent if the script starts one. Any other script succeeds at once.
pub(crate) fn run() -> Result<bool, Failure> {
    if std::env::args().any(|script| script.contains("ENGINE-AGENT")) {
        std::io::stdout().write_all(STARTUP_OUTPUT.as_bytes())?;
        let open = |number: u8| format!("/proc/self/fd/{number}");
        let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
        runtime.block_on(async {
            let pipes = tokio::net::unix::pipe::OpenOptions::new();
            let (input, output) = (pipes.open_receiver(open(0))?, pipes.open_sender(open(1))?);
            simulate_host(input, output, protocol::wire::VERSION.to_owned()).await
        })?;
    }
    Ok(true)
}
