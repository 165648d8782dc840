//! The `docker_image_info` module: inspects images.

use crate::arguments;
use crate::docker::image::pull::find_image;
use crate::docker::{image_name, is_image_id, json_to_value, split_image_name};
use contract::module;
use host::Host;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::Value;
use serde_json::Value as Json;

arguments! {
    pub struct Args {
        /// Names or IDs of the images. Defaults to all images.
        name: Option<Vec<String>>,
    } with docker connection
}

module! {
    name: "docker_image_info", collection: "community.docker", aliases: [], effects: World,
    foresight: Reads,
    doc: "Returns the Docker inspection data of images. Images that do not exist are omitted.",
    examples: [r#"{"name": ["nginx:1.27"]}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let engine = args.engine(host)?;
    let names: Vec<String> = match &args.name {
        Some(names) => names.iter().map(|name| with_default_tag(name)).collect(),
        None => {
            let all = host.docker_get(&engine, "/images/json")?.unwrap_or_default();
            all.as_array()
                .into_iter()
                .flatten()
                .filter_map(|image| Some(image["Id"].as_str()?.to_string()))
                .collect()
        }
    };
    let mut images = Vec::new();
    for name in names {
        match find_image(&name, &engine, host)? {
            Some(Json::Null) => images.push(Value::unknown(format!("the image {name}"))),
            Some(image) => images.push(json_to_value(&image)),
            None => {}
        }
    }
    Ok(Outcome::new().with("images", images))
}

/// Adds the tag `latest` to an image name that has none; IDs stay as they are.
fn with_default_tag(name: &str) -> String {
    let (repository, tag) = split_image_name(name);
    if is_image_id(name) {
        name.to_string()
    } else {
        image_name(repository, tag.unwrap_or("latest"))
    }
}
