//! The registry of all modules, and the agent that runs them on a host. The modules themselves are
//! in the crates below this directory.
#![cfg_attr(
    test,
    expect(
        clippy::disallowed_methods,
        reason = "tests inspect the real system, not only the test host"
    )
)]

pub mod agent;
pub mod registry;
#[cfg(test)]
mod tests;
