//! The `docker_volume_info` module: inspects a volume.

use crate::arguments;
use contract::module;
use host::Host;
use protocol::outcome::{ModuleError, Outcome};

arguments! {
    pub struct Args {
        /// Name of the volume.
        name ["volume_name"]: String,
    } with docker connection
}

module! {
    name: "docker_volume_info", collection: "community.docker", aliases: [], effects: World,
    foresight: Reads,
    doc: "Returns whether a volume exists, and its Docker inspection data.",
    examples: [r#"{"name": "data"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let engine = args.engine(host)?;
    super::inspect_object("volume", "volumes", &args.name, "", &engine, host)
}
