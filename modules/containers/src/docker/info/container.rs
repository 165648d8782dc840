//! The `docker_container_info` module: inspects a container.

use crate::arguments;
use contract::module;
use host::Host;
use protocol::outcome::{ModuleError, Outcome};

arguments! {
    pub struct Args {
        /// Name or ID of the container.
        name: String,
    } with docker connection
}

module! {
    name: "docker_container_info", collection: "community.docker", aliases: [], effects: World,
    foresight: Reads,
    doc: "Returns whether a container exists, and its Docker inspection data.",
    examples: [r#"{"name": "data"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let engine = args.engine(host)?;
    super::inspect_object("container", "containers", &args.name, "/json", &engine, host)
}
