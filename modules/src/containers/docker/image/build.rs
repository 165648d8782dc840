//! Module `docker_image_build`: an image built from a folder of the host.

use crate::containers::docker::{image, image_name, image_parts, is_image_id, value};
use crate::{arguments, choices, module};
use host::Host;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::path::PathBuf;

choices! { pub enum Rebuild { Never = "never", Always = "always" } }

arguments! {
    pub struct Args {
        /// The image's name, with or without a tag.
        name: String,
        /// Its tag, unless the name has one.
        tag: String = "latest".to_string(),
        /// The folder that it is built from.
        path: PathBuf,
        /// The file with the instructions, from `path`.
        dockerfile: Option<String>,
        /// Images whose layers serve as a cache.
        cache_from: Option<Vec<String>>,
        /// Looks for newer images to build on.
        pull: bool = false,
        /// The network for its steps.
        network: Option<String>,
        /// Builds without the cache.
        nocache: bool = false,
        /// Names of hosts with their addresses for its steps.
        etc_hosts: Option<Map>,
        /// Variables of the build.
        args: Option<Map>,
        /// The stage to build.
        target: Option<String>,
        /// System and architecture; one of them.
        platform: Option<Vec<String>>,
        /// The size of /dev/shm for its steps.
        shm_size: Option<String>,
        /// Labels of the image.
        labels: Option<Map>,
        /// Whether an image that is there is built again.
        rebuild: Rebuild = Rebuild::Never,
        /// Refused: the engine takes secrets from its own client only.
        secrets: Option<Vec<Value>>,
        /// Refused: the image stays with the engine.
        outputs: Option<Vec<Value>>,
        /// Refused: it names an engine to the client only.
        cli_context: Option<String>,
        /// Accepted; no client is used.
        docker_cli: Option<PathBuf>,
    } with docker connection
}

module! {
    name: "docker_image_build", collection: "community.docker", aliases: [], effects: World,
    doc: "Builds an image from a folder of the host, over the engine's API: neither the client `docker` nor its buildx is needed, and what \
          only these can do is refused: `secrets`, `outputs` and several platforms.",
    examples: [
        r#"{"name": "app", "tag": "2", "path": "/srv/app", "args": {"RELEASE": "2"}}"#,
        r#"{"name": "app:2", "path": "/srv/app", "dockerfile": "Dockerfile.small", "rebuild": "always", "pull": true}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let by_command = "run `docker buildx build` as a command";
    let refused = [
        ("secrets", args.secrets.is_some(), by_command),
        ("outputs", args.outputs.is_some(), by_command),
        ("cli_context", args.cli_context.is_some(), "give `docker_host`"),
    ];
    if let Some((name, _, hint)) = refused.iter().find(|(_, given, _)| *given) {
        return Err(Failure::new(format!("`{name}` needs BuildKit's own client, which is not used here")).hint(*hint).into());
    }
    if args.platform.as_ref().is_some_and(|all| all.len() > 1) {
        return Err(Failure::new("the engine builds for one platform at a time").hint("one task for each `platform`").into());
    }
    if is_image_id(&args.name) {
        return Err(ModuleError::failed(format!("Image name must not be a digest: {:?}", args.name)));
    }
    let engine = args.engine(host)?;
    let (repository, tag) = image_parts(&args.name);
    let name = image_name(repository, tag.unwrap_or(&args.tag));
    let (image, output) = image::build(&name, &build(args), args.rebuild == Rebuild::Always, &engine, host)?;
    let outcome = match output {
        Some(text) => Outcome::new().with("stdout", text),
        None => Outcome::new(),
    };
    Ok(match image {
        Some(image) => outcome.with("image", value(&image)),
        None => outcome.with_unknown("image"),
    })
}

/// Converts the arguments to the `build` option of `docker_image`.
fn build(args: &Args) -> Map {
    let text = |text: &Option<String>| text.as_deref().map(Value::str);
    let map = |map: &Option<Map>| map.clone().map(Value::from);
    let pairs = [
        ("path", Some(Value::from(args.path.display().to_string()))),
        ("dockerfile", text(&args.dockerfile)),
        ("cache_from", args.cache_from.clone().map(Value::from)),
        ("pull", Some(args.pull.into())),
        ("network", text(&args.network)),
        ("nocache", Some(args.nocache.into())),
        ("etc_hosts", map(&args.etc_hosts)),
        ("args", map(&args.args)),
        ("target", text(&args.target)),
        ("platform", args.platform.as_ref().and_then(|all| all.first()).map(Value::str)),
        ("shm_size", text(&args.shm_size)),
        ("labels", map(&args.labels)),
    ];
    pairs.into_iter().filter_map(|(name, value)| Some((Value::str(name), value?))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::bench::{Bench, merged};
    use protocol::arguments::Arguments;
    use serde_json::{Value as Json, json};

    #[test]
    fn arguments_become_a_build() {
        let same = json!({"path": "/srv", "nocache": true, "args": {"X": 1}, "cache_from": ["a:1"], "etc_hosts": {"one": "10.0.0.1"},
            "labels": {"a": "b"}, "network": "none", "shm_size": "8M", "target": "first"});
        let with = |more: Json| merged(same.clone(), &more);
        let given = with(json!({"name": "a", "platform": ["linux/arm64"], "docker_cli": "/usr/bin/docker"}));
        let args = Args::parse("docker_image_build", Value::from_json(&given).as_map().unwrap()).unwrap();
        assert_eq!(Value::from(build(&args)).to_json(), with(json!({"pull": false, "platform": "linux/arm64"})));
    }

    #[test]
    fn what_only_the_client_can_do_is_refused() {
        let mut bench = Bench::new();
        for (more, message) in [
            (json!({"secrets": [{"id": "x"}]}), "`secrets` needs BuildKit's own client"),
            (json!({"outputs": [{"type": "tar"}]}), "`outputs` needs"),
            (json!({"cli_context": "other"}), "`cli_context` needs"),
            (json!({"platform": "linux/amd64,linux/arm64"}), "one platform at a time"),
        ] {
            let given = merged(json!({"name": "a", "path": "/srv"}), &more);
            let said = bench.failure(&MODULE, given);
            assert!(said.contains(message), "{said}");
        }
    }
}
