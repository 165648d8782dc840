//! The `docker_image_build` module: builds an image from a directory on the host.

use crate::arguments;
use crate::docker::{image, image_name, is_image_id, json_to_value, split_image_name};
use contract::module;
use host::Host;
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::path::PathBuf;

choices! { pub enum Rebuild { Never = "never", Always = "always" } }

arguments! {
    pub struct Args {
        /// Name of the image, with or without a tag.
        name: String,
        /// Tag to use if `name` has none.
        tag: String = "latest".to_string(),
        /// Directory of the build context.
        path: PathBuf,
        /// Path of the Dockerfile, relative to `path`.
        dockerfile: Option<String>,
        /// Images to use as cache sources.
        cache_from: Option<Vec<String>>,
        /// Pull newer versions of the base images.
        pull: bool = false,
        /// Network for the build containers.
        network: Option<String>,
        /// Build without the cache.
        nocache: bool = false,
        /// Additional `/etc/hosts` entries for the build, as a dictionary from hostname to address.
        etc_hosts: Option<Map>,
        /// Build arguments.
        args: Option<Map>,
        /// Build stage to stop at.
        target: Option<String>,
        /// Target operating system and architecture. Only one platform is supported.
        platform: Option<Vec<String>>,
        /// Size of `/dev/shm` in the build containers.
        shm_size: Option<String>,
        /// Labels of the image.
        labels: Option<Map>,
        /// Whether to rebuild an image that already exists.
        rebuild: Rebuild = Rebuild::Never,
        /// Not supported: build secrets require the Docker CLI.
        secrets: Option<Vec<Value>> => Rejected,
        /// Not supported: the image is always stored in the Docker daemon.
        outputs: Option<Vec<Value>> => Rejected,
        /// Not supported: contexts are a feature of the Docker CLI. Use `docker_host`.
        cli_context: Option<String> => Rejected,
        /// Ignored. The Docker CLI is not used.
        docker_cli: Option<PathBuf> => NoEffect,
    } with docker connection
}

module! {
    name: "docker_image_build", collection: "community.docker", aliases: [], effects: World,
    resources: |task| crate::docker::named_images(task, "{name}"),
    doc: "Builds an image from a directory on the host through the Docker Engine API. Neither the \
          Docker CLI nor buildx is required, so the features that need them are rejected: \
          `secrets`, `outputs` and multi-platform builds.",
    examples: [
        r#"{"name": "app", "tag": "2", "path": "/srv/app", "args": {"RELEASE": "2"}}"#,
        r#"{"name": "app:2", "path": "/srv/app", "dockerfile": "Dockerfile.small", "rebuild": "always", "pull": true}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let buildx_hint = "run `docker buildx build` as a command";
    let unsupported_options = [
        ("secrets", args.secrets.is_some(), buildx_hint),
        ("outputs", args.outputs.is_some(), buildx_hint),
        ("cli_context", args.cli_context.is_some(), "set `docker_host` instead"),
    ];
    if let Some((name, _, hint)) = unsupported_options.iter().find(|(_, given, _)| *given) {
        return Err(Failure::new(format!(
            "`{name}` requires the BuildKit client, which this module does not use"
        ))
        .hint(*hint)
        .into());
    }
    if args.platform.as_ref().is_some_and(|all| all.len() > 1) {
        return Err(Failure::new("Docker builds for one platform at a time")
            .hint("use one task for each `platform`")
            .into());
    }
    if is_image_id(&args.name) {
        return Err(ModuleError::failed(format!(
            "Image name must not be a digest: {:?}",
            args.name
        )));
    }
    let engine = args.engine(host)?;
    let (repository, tag) = split_image_name(&args.name);
    let name = image_name(repository, tag.unwrap_or(&args.tag));
    let (image, output) =
        image::build(&name, &build_options(args), args.rebuild == Rebuild::Always, &engine, host)?;
    let outcome = match output {
        Some(text) => Outcome::new().with("stdout", text),
        None => Outcome::new(),
    };
    Ok(match image {
        Some(image) => outcome.with("image", json_to_value(&image)),
        None => outcome.with_unknown("image"),
    })
}

/// Converts the arguments to the `build` option of `docker_image`.
fn build_options(args: &Args) -> Map {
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
    use contract::test_support::{ModuleHarness, merge_arguments};
    use protocol::arguments::Arguments;
    use serde_json::{Value as Json, json};

    #[test]
    fn arguments_become_a_build() {
        let same = json!({"path": "/srv", "nocache": true, "args": {"X": 1}, "cache_from": ["a:1"], "etc_hosts": {"one": "10.0.0.1"},
            "labels": {"a": "b"}, "network": "none", "shm_size": "8M", "target": "first"});
        let with = |more: Json| merge_arguments(same.clone(), &more);
        let given = with(
            json!({"name": "a", "platform": ["linux/arm64"], "docker_cli": "/usr/bin/docker"}),
        );
        let args =
            Args::parse("docker_image_build", Value::from_json(&given).as_map().unwrap()).unwrap();
        assert_eq!(
            Value::from(build_options(&args)).to_json(),
            with(json!({"pull": false, "platform": "linux/arm64"}))
        );
    }

    #[test]
    fn client_only_features_are_refused() {
        let mut harness = ModuleHarness::new();
        for (more, message) in [
            (json!({"secrets": [{"id": "x"}]}), "`secrets` requires the BuildKit client"),
            (json!({"outputs": [{"type": "tar"}]}), "`outputs` requires the BuildKit client"),
            (json!({"cli_context": "other"}), "`cli_context` requires the BuildKit client"),
            (json!({"platform": "linux/amd64,linux/arm64"}), "one platform at a time"),
        ] {
            let given = merge_arguments(json!({"name": "a", "path": "/srv"}), &more);
            let output = harness.expect_failure(&MODULE, given);
            assert!(output.contains(message), "{output}");
        }
    }
}
