//! The `docker_image_tag` module: adds tags to a Docker image.

use crate::arguments;
use crate::docker::{image, image_name, is_image_id, json_to_value, split_image_name};
use contract::module;
use host::Host;
use protocol::choices;
use protocol::outcome::{ModuleError, Outcome};

choices! { pub enum Existing { Overwrite = "overwrite", Keep = "keep" } }

arguments! {
    pub struct Args {
        /// Name or ID of the image.
        name: String,
        /// Tag to use if `name` has none.
        tag: String = "latest".to_string(),
        /// Names to add. Those without a tag use `tag`.
        repository: Vec<String>,
        /// What to do if one of the names already belongs to another image.
        existing_images: Existing = Existing::Overwrite,
    } with docker connection
}

module! {
    name: "docker_image_tag", collection: "community.docker", aliases: [], effects: World,
    resources: |task| crate::docker::named_images(task, "{repository}"),
    doc: "Tags an existing image with additional names.",
    examples: [r#"{"name": "app:2", "repository": ["registry.example.org/app:2", "app:stable"]}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let engine = args.engine(host)?;
    let (repository, tag) = split_image_name(&args.name);
    let name = if is_image_id(&args.name) {
        args.name.clone()
    } else {
        image_name(repository, tag.unwrap_or(&args.tag))
    };
    let with_tag = |new_name: &String| {
        let (base, tag) = split_image_name(new_name);
        image_name(base, tag.unwrap_or(&args.tag))
    };
    let new_names: Vec<String> = args.repository.iter().map(with_tag).collect();
    let (image, tagged) = image::tag_all(
        &name,
        &new_names,
        args.existing_images == Existing::Overwrite,
        &engine,
        host,
    )?;
    let outcome = Outcome::new().with("tagged_images", tagged);
    Ok(match image {
        Some(image) => outcome.with("image", json_to_value(&image)),
        None => outcome.with_unknown("image"),
    })
}
