//! The `docker_image` module: pulls, builds, loads and removes Docker images.

pub mod build;
mod builder;
pub mod pull;
pub mod remove;
pub mod tag;

pub use builder::build;

use super::{
    image_name, is_image_id, json_to_value, split_image_name, suboption, to_docker_string,
};
use crate::arguments;
use builder::build_or_load;
use contract::module;
use host::Host;
use host::clients::docker::{DockerRequest, Engine, url_encode};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use pull::{PullPolicy, ensure_pulled, find_image, parse_progress_stream, registry_auth_header};
use serde_json::Value as Json;
use std::path::PathBuf;
use std::time::Duration;

choices! { pub enum Source { Build = "build", Load = "load", Pull = "pull", Local = "local" } }
choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        /// Name of the image, with or without a tag. An ID is allowed for removal and with the
        /// sources `load` and `local`.
        name: String,
        /// Tag to use if `name` has none.
        tag: String = "latest".to_string(),
        /// Whether the image should exist.
        state: State = State::Present,
        /// How to obtain the image. Required for `state: present`.
        source: Option<Source>,
        /// Pull, build or load the image even if it already exists.
        force_source: bool = false,
        /// Force removal of the image with all its tags.
        force_absent: bool = false,
        /// Apply the tag in `repository` even if it belongs to another image.
        force_tag: bool = false,
        /// Additional name to tag the image with.
        repository: Option<String>,
        /// Push the image to its registry.
        push: bool = false,
        /// Path of a tar archive to save the image to.
        archive_path: Option<PathBuf>,
        /// Path of the tar archive to load, with `source: load`.
        load_path: Option<PathBuf>,
        /// Build settings for `source: build`, such as `path`, `dockerfile`, `args` and `target`.
        build: Option<Map> {
            /// Directory of the build context.
            path: std::path::PathBuf,
            /// Path of the Dockerfile, relative to `path`.
            dockerfile: Option<String>,
            /// Build arguments.
            args: Option<Map>,
            /// Images to use as cache sources.
            cache_from: Option<Vec<String>>,
            /// Resource limits for the build containers.
            container_limits: Option<Map> {
                /// Memory limit.
                memory: Option<Value>,
                /// Limit for memory plus swap. -1 means no limit.
                memswap: Option<Value>,
                /// Relative CPU weight.
                cpushares: Option<Value>,
                /// CPUs that the build may run on.
                cpusetcpus: Option<String>,
            },
            /// Additional `/etc/hosts` entries for the build, as a dictionary from hostname to
            /// address.
            etc_hosts: Option<Map>,
            /// Timeout for the build request, in seconds. Defaults to 1800.
            http_timeout: Option<i64>,
            /// Labels of the image.
            labels: Option<Map>,
            /// Network for the build containers.
            network: Option<String>,
            /// Build without the cache.
            nocache: Option<bool>,
            /// Target operating system and architecture.
            platform: Option<String>,
            /// Pull newer versions of the base images.
            pull: Option<bool>,
            /// Remove intermediate containers after the build.
            rm: Option<bool>,
            /// Size of `/dev/shm` in the build containers.
            shm_size: Option<String>,
            /// Build stage to stop at.
            target: Option<String>,
            /// Ignored. The Docker client's proxy settings are not passed to the build.
            use_config_proxy: Option<bool> => Ignored,
        },
        /// Pull settings for `source: pull`.
        pull: Option<Map> {
            /// Operating system and architecture, such as `linux/arm64`.
            platform: Option<String>,
        },
    } with docker connection
}

module! {
    name: "docker_image", collection: "community.docker", aliases: [], effects: World,
    resources: |task| {
        let copy = crate::docker::named_images(task, "{repository}");
        crate::docker::named_images(task, "{name}")
            .and(copy.only_if(!task.is("state", &["absent"])).described_by(&["name", "tag"]))
    },
    doc: "Manages Docker images. An image can be pulled, built from a directory on the host, \
          loaded from an archive or required to exist locally. The module can also tag, push, \
          save and remove it.",
    examples: [
        r#"{"name": "nginx:1.27", "source": "pull"}"#,
        r#"{"name": "app", "tag": "2", "source": "build", "build": {"path": "/srv/app", "args": {"RELEASE": "2"}}}"#,
        r#"{"name": "old", "state": "absent", "force_absent": true}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let engine = args.engine(host)?;
    let (repository, tag) = split_image_name(&args.name);
    let name = if is_image_id(&args.name) {
        args.name.clone()
    } else {
        image_name(repository, tag.unwrap_or(&args.tag))
    };
    if args.state == State::Absent {
        return remove(&name, args.force_absent, true, &engine, host).map(|removed| {
            Outcome::new().with("image", removed.image).with("actions", removed.actions)
        });
    }
    let Some(source) = args.source else {
        return Err(ModuleError::failed(
            "state is present but all of the following are missing: source",
        ));
    };
    let mut output = None;
    let mut image = match source {
        Source::Local => {
            ensure_pulled(&name, None, PullPolicy::Never, &engine, host).map_err(|error| {
                match error {
                    ModuleError::Failed(_) => {
                        ModuleError::failed(format!("Cannot find the image {name} locally."))
                    }
                    unknown => unknown,
                }
            })?
        }
        Source::Pull => {
            let platform =
                args.pull.as_ref().and_then(|map| suboption(map, "platform")).map(to_docker_string);
            let policy = if args.force_source {
                PullPolicy::Always { assume_newer: true }
            } else {
                PullPolicy::Missing
            };
            ensure_pulled(&name, platform.as_deref(), policy, &engine, host)?
        }
        Source::Load => {
            let path = args.load_path.as_ref().ok_or_else(|| {
                Failure::new("source is load but all of the following are missing: load_path")
            })?;
            build_or_load(&name, args.force_source, &engine, host, |host| {
                load(path, &name, &engine, host)
            })?
        }
        Source::Build => {
            let build = args.build.as_ref().ok_or_else(|| {
                Failure::new("source is build but all of the following are missing: build")
            })?;
            let (image, build_log) = self::build(&name, build, args.force_source, &engine, host)?;
            output = build_log;
            image
        }
    };
    if let Some(path) = &args.archive_path {
        save_archive(&name, path, image.as_ref(), &engine, host)?;
    }
    let mut push_name = name.clone();
    if let Some(repository) = &args.repository {
        let (base, tag) = split_image_name(repository);
        push_name = image_name(base, tag.unwrap_or(&args.tag));
        tag_as(&name, image.as_ref(), &push_name, args.force_tag, &engine, host)?;
    }
    if args.push {
        push(&push_name, &engine, host)?;
    }
    // Inspect the image again: it may be new, or have gained a tag or digest.
    if (image.is_none() || args.repository.is_some() || args.push)
        && host.is_unchanged_by_plan("image", &name)
    {
        image = find_image(&name, &engine, host)?;
    }
    let outcome = Outcome::new().with("actions", Value::list([]));
    let outcome = match output {
        Some(text) => outcome.with("stdout", text),
        None => outcome,
    };
    Ok(match image {
        Some(image) => outcome.with("image", json_to_value(&image)),
        None => outcome.with_unknown("image"),
    })
}

/// Loads a tar archive on the host into Docker. Fails if the image `name` does not exist
/// afterwards.
fn load(
    path: &std::path::Path,
    name: &str,
    engine: &Engine,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let content = host.files().read_large(path)?.ok_or_else(|| {
        Failure::new(format!(
            "Error opening image archive {}: there is no such file",
            path.display()
        ))
    })?;
    let call = DockerRequest {
        body: Some((content, "application/x-tar")),
        read_timeout: Some(Duration::from_secs(600)),
        ..DockerRequest::new("POST", "/images/load?quiet=1")
    };
    let error_context = format!("Error loading image {name}");
    let response =
        host.docker_modify(engine, &call)?.unwrap_or_default().require_success(&error_context)?;
    let lines = parse_progress_stream(&response.body, &error_context)?;
    let output: String = lines.iter().filter_map(|line| line["stream"].as_str()).collect();
    if host.docker_get(engine, &format!("/images/{}/json", escape_image_name(name)))?.is_none() {
        return Err(Failure::new(format!(
            "The archive did not contain image '{name}'. Instead, found: {}",
            output.trim()
        ))
        .with("stdout", output)
        .into());
    }
    Ok(())
}

/// Percent-encodes an image name for a URL path of the API, keeping its slashes.
pub(crate) fn escape_image_name(name: &str) -> String {
    name.split('/').map(url_encode).collect::<Vec<_>>().join("/")
}

/// Saves an image as a tar archive that Docker can load, unless the file already contains this
/// image under this name.
fn save_archive(
    name: &str,
    path: &std::path::Path,
    image: Option<&Json>,
    engine: &Engine,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let display_path = path.display().to_string();
    let id = image.and_then(|i| i["Id"].as_str()).map(str::to_string);
    if let (Some(id), Some(existing_archive)) = (&id, host.files().read_large(path)?) {
        let (ids, names) = archive_contents(&existing_archive);
        if ids.iter().any(|other| other == id.trim_start_matches("sha256:"))
            && names.iter().any(|other| other == name)
        {
            return Ok(());
        }
    }
    let change = Change::new(Action::Update, Kind::File, display_path.as_str()).field(
        "image",
        Value::Null,
        Value::from(name),
    );
    host.perform_change(change, Value::Null, |host| {
        let call = DockerRequest {
            read_timeout: Some(Duration::from_secs(600)),
            ..DockerRequest::new("GET", format!("/images/{}/get", escape_image_name(name)))
        };
        let content = host
            .docker_read(engine, &call)?
            .require_success(&format!("Error getting image {name}"))?
            .body;
        host.files().write_unrecorded(path, &content)
    })
}

/// Returns the IDs (without `sha256:`) and the tags of the images in a tar archive. With
/// containerd's image store the IDs are the digests in the index; otherwise those of the
/// configurations.
fn archive_contents(content: &[u8]) -> (Vec<String>, Vec<String>) {
    let mut archive = tar::Archive::new(content);
    let (mut ids, mut names) = (Vec::new(), Vec::new());
    for mut entry in archive.entries().into_iter().flatten().flatten() {
        let Some(name) = entry.path().ok().and_then(|path| path.to_str().map(str::to_string))
        else {
            continue;
        };
        if name != "manifest.json" && name != "index.json" {
            continue;
        }
        let mut text = String::new();
        if std::io::Read::read_to_string(&mut entry, &mut text).is_err() {
            break;
        }
        let metadata: Json = serde_json::from_str(&text).unwrap_or_default();
        let list = |json: &Json| json.as_array().cloned().unwrap_or_default();
        let bare_id = |id: &str| {
            id.trim_end_matches(".json").rsplit(['/', ':']).next().unwrap_or_default().to_string()
        };
        ids.extend(
            list(&metadata["manifests"])
                .iter()
                .filter_map(|manifest| Some(bare_id(manifest["digest"].as_str()?))),
        );
        for image in list(&metadata) {
            ids.extend(image["Config"].as_str().map(bare_id));
            names.extend(
                list(&image["RepoTags"]).iter().filter_map(|tag| tag.as_str().map(str::to_string)),
            );
        }
    }
    (ids, names)
}

/// Tags the image `name` as `new_name`. If that tag belongs to another image, it is moved only with
/// `force`.
fn tag_as(
    name: &str,
    image: Option<&Json>,
    new_name: &str,
    force: bool,
    engine: &Engine,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let existing = find_image(new_name, engine, host)?;
    let is_already_tagged = match (&existing, image) {
        (Some(existing), Some(image)) => existing["Id"] == image["Id"],
        (Some(existing), None) => existing.is_null(),
        (None, _) => false,
    };
    if is_already_tagged || existing.is_some() && !force {
        return Ok(());
    }
    let before = existing.map(|t| t["Id"].clone()).unwrap_or_default();
    let after = image
        .map_or_else(|| Value::unknown(format!("the image {name}")), |i| json_to_value(&i["Id"]));
    let planned_state = image.map_or_else(|| after.clone(), json_to_value);
    let change = Change::new(
        if before.is_null() { Action::Create } else { Action::Update },
        Kind::Image,
        new_name,
    )
    .field("id", json_to_value(&before), after);
    let (base, tag) = split_image_name(new_name);
    let call = DockerRequest::new(
        "POST",
        format!(
            "/images/{}/tag?repo={}&tag={}&force=1",
            escape_image_name(name),
            url_encode(base),
            url_encode(tag.unwrap_or("latest"))
        ),
    );
    host.perform_change(change, planned_state, |host| {
        let response = host.docker_modify(engine, &call)?;
        response
            .map(|a| a.require_success(&format!("Error: failed to tag image {new_name}")))
            .transpose()
            .map(|_| ())
    })
}

/// Pushes an image to its registry, recording a change if a layer was uploaded. A plan cannot
/// predict that, so it always shows the push.
fn push(name: &str, engine: &Engine, host: &mut Host) -> Result<(), ModuleError> {
    let (base, tag) = split_image_name(name);
    let auth = registry_auth_header(base, host)?.unwrap_or_else(|| "e30=".into());
    let call = DockerRequest {
        headers: vec![("X-Registry-Auth", auth)],
        read_timeout: Some(Duration::from_secs(600)),
        ..DockerRequest::new(
            "POST",
            format!(
                "/images/{}/push?tag={}",
                escape_image_name(base),
                url_encode(tag.unwrap_or("latest"))
            ),
        )
    };
    let change = Change::new(Action::Run, Kind::Command, format!("push the image {name}"));
    let Some(response) = host.docker_modify(engine, &call)? else {
        host.record_unpredictable(change);
        return Ok(());
    };
    let error_context = format!("Error pushing image {name}");
    let lines =
        parse_progress_stream(&response.require_success(&error_context)?.body, &error_context)?;
    if lines.iter().any(|line| line["status"] == "Pushed") {
        host.record_unpredictable(change);
    }
    Ok(())
}

/// The result of removing an image.
pub struct RemovedImage {
    pub(super) image: Value,
    pub(super) actions: Value,
    pub(super) untagged: Vec<String>,
    pub(super) deleted: Vec<String>,
}

/// Removes an image by name or ID, if it exists; `prune` removes its untagged parents too. Returns
/// what was, or in a plan would be, untagged and deleted.
pub fn remove(
    name: &str,
    force: bool,
    prune: bool,
    engine: &Engine,
    host: &mut Host,
) -> Result<RemovedImage, ModuleError> {
    let mut removed = RemovedImage {
        image: Value::map::<&str>([]),
        actions: Value::list([]),
        untagged: Vec::new(),
        deleted: Vec::new(),
    };
    let Some(image) = find_image(name, engine, host)? else { return Ok(removed) };
    removed.image = json_to_value(&image);
    removed.actions = Value::list([Value::from(format!("Removed image {name}"))]);
    let names = |key: &str| {
        image[key]
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(Json::as_str)
            .map(str::to_string)
            .collect::<Vec<_>>()
    };
    if !host.is_live() && !force && names("RepoTags").len() <= 1 {
        require_unused(name, &image, engine, host)?;
    }
    let change = Change::new(Action::Delete, Kind::Image, name).field(
        "id",
        json_to_value(&image["Id"]),
        Value::Null,
    );
    let path = format!("/images/{}?force={force}&noprune={}", escape_image_name(name), !prune);
    let mut response = None;
    host.perform_change(change, Value::Null, |host| {
        let call = DockerRequest::new("DELETE", path);
        response = host
            .docker_modify(engine, &call)?
            .map(|a| a.require_success(&format!("Error removing image {name}")))
            .transpose()?;
        Ok(())
    })?;
    match response {
        Some(response) => {
            let response_json = response.json();
            let reported = |key: &str| {
                response_json
                    .as_array()
                    .into_iter()
                    .flatten()
                    .filter_map(|l| Some(l[key].as_str()?.to_string()))
                    .collect()
            };
            (removed.untagged, removed.deleted) = (reported("Untagged"), reported("Deleted"));
        }
        None if force || names("RepoTags").len() <= 1 => {
            removed.untagged = names("RepoTags");
            removed.deleted = image["Id"].as_str().map(str::to_string).into_iter().collect();
        }
        None => removed.untagged = vec![name.to_string()],
    }
    Ok(removed)
}

/// Fails a plan, as Docker would fail the apply, if a container that the plan has not touched uses
/// the image whose last tag is to be removed.
fn require_unused(
    name: &str,
    image: &Json,
    engine: &Engine,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let planned = host.planned_resources("container");
    let listed = host.docker_get(engine, "/containers/json?all=1")?.unwrap_or_default();
    let containers_using_image = listed
        .as_array()
        .into_iter()
        .flatten()
        .filter(|container| container["ImageID"] == image["Id"]);
    let names = containers_using_image
        .filter_map(|container| container["Names"][0].as_str())
        .map(|name| name.trim_start_matches('/'));
    match names.into_iter().find(|name| !planned.iter().any(|(other, _)| other == name)) {
        Some(container) => {
            let failure = Failure::new(format!(
                "Error removing image {name}: the container {container} uses it"
            ));
            Err(host.defer_failure(failure.hint("remove the container first")))
        }
        None => Ok(()),
    }
}

/// Gives a local image further tags, for `docker_image_tag`. Returns the image and the tags that
/// changed.
pub(super) fn tag_all(
    name: &str,
    new_names: &[String],
    force: bool,
    engine: &Engine,
    host: &mut Host,
) -> Result<(Option<Json>, Vec<String>), ModuleError> {
    let image =
        ensure_pulled(name, None, PullPolicy::Never, engine, host).map_err(
            |error| match error {
                ModuleError::Failed(_) => ModuleError::failed(format!("Cannot find image {name}")),
                unknown => unknown,
            },
        )?;
    let mut tagged = Vec::new();
    for new_name in new_names {
        let count = host.changes().len();
        tag_as(name, image.as_ref(), new_name, force, engine, host)?;
        tagged.extend((host.changes().len() > count).then(|| new_name.clone()));
    }
    Ok((image, tagged))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_archive_contents() {
        let manifest = r#"[{"Config":"blobs/sha256/abc","RepoTags":["app:1"]},{"Config":"def.json","RepoTags":null}]"#;
        let tar = contract::test_support::tarball(&[
            ("other", "x", 0o644),
            ("manifest.json", manifest, 0o644),
        ]);
        assert_eq!(
            archive_contents(&tar),
            (vec!["abc".into(), "def".into()], vec!["app:1".into()])
        );
        let index = r#"{"schemaVersion":2,"manifests":[{"digest":"sha256:123"}]}"#;
        let tar = contract::test_support::tarball(&[
            ("index.json", index, 0o644),
            ("manifest.json", manifest, 0o644),
        ]);
        assert_eq!(archive_contents(&tar).0, ["123", "abc", "def"]);
        assert_eq!(archive_contents(b"no archive"), (vec![], vec![]));
    }
}
