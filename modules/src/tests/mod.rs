//! Tests of the module contract, and tests that involve several modules.

mod expected;
mod failed_queries;
mod laws;
mod motd;
mod option_names;
mod permitted;
mod removal;
mod resources;
mod symlinks;
mod text_edits;
mod traits;
mod untrusted_input;

use contract::test_support::ModuleHarness;
use protocol::change::Change;
use protocol::wire::{Mode, Permission, ProcessSettings, Request, Status};

/// Plans a task through the agent, which keeps its effects for later tasks. Returns the failure
/// message on error.
fn plan_with_agent(
    harness: &mut ModuleHarness,
    module: &str,
    args: serde_json::Value,
) -> Result<Vec<Change>, String> {
    let (args, environment) = (harness.arguments(&args), harness.environment.clone());
    let request = Request {
        process: ProcessSettings { environment, ..ProcessSettings::default() },
        ..Request::for_module(0, module, args, Mode::PLAN, Permission::ReadOnly)
    };
    let response = crate::agent::work::plan_request(&mut harness.host, request);
    match response.status {
        Status::Failed(failure) => Err(failure.message),
        _ => Ok(response.changes),
    }
}

/// The README's example module must be identical to `motd.rs`, which is compiled and tested.
#[test]
fn the_readme_has_the_example_as_it_is() {
    assert!(
        include_str!("../../README.md")
            .contains(&format!("```rust\n{}```\n", include_str!("motd.rs")))
    );
}
