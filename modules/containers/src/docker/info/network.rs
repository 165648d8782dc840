//! The `docker_network_info` module: inspects a network.

use crate::arguments;
use contract::module;
use host::Host;
use protocol::outcome::{ModuleError, Outcome};

arguments! {
    pub struct Args {
        /// Name or ID of the network.
        name: String,
    } with docker connection
}

module! {
    name: "docker_network_info", collection: "community.docker", aliases: [], effects: World,
    foresight: Reads,
    doc: "Returns whether a network exists, and its Docker inspection data.",
    examples: [r#"{"name": "data"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let engine = args.engine(host)?;
    super::inspect_object("network", "networks", &args.name, "", &engine, host)
}
