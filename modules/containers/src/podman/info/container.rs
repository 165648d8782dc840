//! The `podman_container_info` module: inspects Podman containers.

use crate::arguments;
use contract::module;
use host::Host;
use protocol::outcome::{ModuleError, Outcome};

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// Names of the containers. Defaults to all containers.
        name: Option<Vec<String>>,
        /// Name or path of the `podman` binary.
        executable: String = "podman".to_string(),
    }
}

module! {
    name: "podman_container_info", collection: "containers.podman", aliases: [], effects: World, foresight: Reads,
    doc: "Returns the Podman inspection data of containers. Containers that do not exist are \
          omitted.",
    examples: [r#"{}"#, r#"{"name": ["web"]}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    super::inspect_objects(&args.executable, "container", args.name.as_deref(), "containers", host)
}
