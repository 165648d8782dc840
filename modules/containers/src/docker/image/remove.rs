//! The `docker_image_remove` module: removes Docker images.

use crate::arguments;
use crate::docker::{image, image_name, is_image_id, split_image_name};
use contract::module;
use host::Host;
use protocol::outcome::{ModuleError, Outcome};

arguments! {
    pub struct Args {
        /// Name or ID of the image.
        name: String,
        /// Tag to use if `name` has none.
        tag: String = "latest".to_string(),
        /// Force removal of the image with all its tags.
        force: bool = false,
        /// Also remove untagged parent images.
        prune: bool = true,
    } with docker connection
}

module! {
    name: "docker_image_remove", collection: "community.docker", aliases: [], effects: World,
    resources: |task| crate::docker::named_images(task, "{name}").removed_if(true),
    doc: "Removes an image or one of its tags.",
    examples: [r#"{"name": "app:1"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let engine = args.engine(host)?;
    let (repository, tag) = split_image_name(&args.name);
    let name = if is_image_id(&args.name) {
        args.name.clone()
    } else {
        image_name(repository, tag.unwrap_or(&args.tag))
    };
    let removed = image::remove(&name, args.force, args.prune, &engine, host)?;
    Ok(Outcome::new()
        .with("image", removed.image)
        .with("actions", removed.actions)
        .with("untagged", removed.untagged)
        .with("deleted", removed.deleted))
}
