//! Support for end-to-end tests: real test hosts, snapshots of host state, and the programs under
//! test.

pub mod checkout;
mod clusters;
pub mod conda;
pub mod host_state;
pub mod hosts;
pub mod inventories;
pub mod program;
pub mod python;
pub mod readme;
pub mod roles;
pub mod sandbox;
mod shard;
pub mod system;
pub mod tasks;

pub use clusters::{bus, ethereum, kubernetes};
pub use hosts::Hosts;
pub use program::{Program, Run};
pub use shard::Shard;
pub use stand_ins::{http, links};
pub use system::System;

/// Polls `probe` until it returns `Some`, for up to a minute, because machines may be busy.
pub fn poll_until<T>(probe: impl FnMut() -> Option<T>) -> Option<T> {
    poll_for(std::time::Duration::from_secs(60), probe)
}

/// Polls `probe` until it returns `Some`, or until the timeout.
pub fn poll_for<T>(
    timeout: std::time::Duration,
    mut probe: impl FnMut() -> Option<T>,
) -> Option<T> {
    let deadline = std::time::Instant::now() + timeout;
    loop {
        let result = probe();
        if result.is_some() || std::time::Instant::now() > deadline {
            return result;
        }
        std::thread::sleep(std::time::Duration::from_millis(200));
    }
}

/// An error that prevents one of this crate's tools from reaching a verdict.
pub type Failure = Box<dyn std::error::Error>;

/// Converts a tool's result to an exit code: 0 if the check passed, 2 if it failed, and 1 on an
/// error, which is printed.
pub fn exit_code(result: Result<bool, Failure>) -> std::process::ExitCode {
    match result {
        Ok(true) => std::process::ExitCode::SUCCESS,
        Ok(false) => std::process::ExitCode::from(2),
        Err(error) => {
            eprintln!("error: {error}");
            std::process::ExitCode::FAILURE
        }
    }
}
