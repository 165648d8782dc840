//! Hosts that have the agent before their first run. An unoptimised agent is so large that sending
//! it would be a third of a usual test's work.

use crate::program::set_shared_environment;
use std::path::PathBuf;

/// Returns the files that install the agent, if `.ci/run` has prepared them in
/// `$ENGINE_TEST_AGENT`, and makes `engine` use that agent.
pub(super) fn select() -> Option<PathBuf> {
    let directory = PathBuf::from(std::env::var_os("ENGINE_TEST_AGENT")?);
    // There is no core agent in it, which `engine` would compress just in case.
    set_shared_environment(vec![("ENGINE_AGENTS".into(), directory.clone().into())]);
    Some(directory.join("host"))
}
