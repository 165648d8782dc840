//! The `podman_image_info` module: inspects Podman images.

use crate::arguments;
use contract::module;
use host::Host;
use protocol::outcome::{ModuleError, Outcome};

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// Names of the images. Defaults to all images.
        name: Option<Vec<String>>,
        /// Name or path of the `podman` binary.
        executable: String = "podman".to_string(),
    }
}

module! {
    name: "podman_image_info", collection: "containers.podman", aliases: [], effects: World, foresight: Reads,
    doc: "Returns the Podman inspection data of images. Images that do not exist are omitted.",
    examples: [r#"{"name": "docker.io/library/nginx"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    super::inspect_objects(&args.executable, "image", args.name.as_deref(), "images", host)
}
