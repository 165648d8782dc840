//! The `docker_image` module: pulls, builds, loads and removes Docker images.

pub mod build;
pub mod pull;
pub mod remove;
pub mod tag;

use super::{
    image_name, is_image_id, json_to_value, parse_bytes, split_image_name, suboption,
    to_docker_string, to_string_map,
};
use crate::arguments;
use contract::module;
use host::Host;
use host::clients::docker::{DockerRequest, Engine, url_encode};
use protocol::arguments::FromValue;
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use pull::{
    PullPolicy, ensure_pulled, find_image, parse_progress_stream, registry_auth_header,
    registry_config_header,
};
use serde_json::{Value as Json, json};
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

/// Builds an image, unless it exists and `force` is false. Returns its inspection data, if known
/// yet, and the build's log, if one ran.
pub fn build(
    name: &str,
    build: &Map,
    force: bool,
    engine: &Engine,
    host: &mut Host,
) -> Result<(Option<Json>, Option<String>), ModuleError> {
    let path = suboption(build, "path")
        .ok_or_else(|| Failure::new("missing required arguments: path found in build"))?;
    let directory = PathBuf::from_value(path)
        .map_err(|why| ModuleError::failed(format!("build.path {why}")))?;
    let query = build_query_string(build, name)?;
    let mut output = None;
    let image = build_or_load(name, force, engine, host, |host| {
        output = Some(run_build(&directory, &query, build, engine, host)?);
        Ok(())
    })?;
    Ok((image, output))
}

/// Runs `work` to build or load an image if it is missing or `force` is set, and records any
/// change. Returns its inspection data, or `None` if that is known only after apply.
fn build_or_load(
    name: &str,
    force: bool,
    engine: &Engine,
    host: &mut Host,
    work: impl FnOnce(&mut Host) -> Result<(), ModuleError>,
) -> Result<Option<Json>, ModuleError> {
    let existing = find_image(name, engine, host)?;
    if let Some(image) = existing.as_ref().filter(|image| !force || image.is_null()) {
        return Ok(Some(image.clone()).filter(|image| !image.is_null()));
    }
    let before = existing.map(|image| image["Id"].clone()).unwrap_or_default();
    if !before.is_null() && host.is_unchanged_by_plan("image", name) {
        // A rebuild or reload may produce the same image.
        if host.run_if_live(work)? {
            let after = find_image(name, engine, host)?.unwrap_or_default();
            if after["Id"] != before {
                host.record_change(Change::new(Action::Update, "image", name).field(
                    "id",
                    json_to_value(&before),
                    json_to_value(&after["Id"]),
                ));
            }
            return Ok(Some(after));
        }
        host.record_unpredictable(Change::new(
            Action::Run,
            "command",
            format!("make the image {name} again"),
        ));
        return Ok(None);
    }
    let unknown = Value::unknown(format!("the image {name}"));
    let change = Change::new(Action::Create, "image", name).field(
        "id",
        json_to_value(&before),
        unknown.clone(),
    );
    host.perform_change(change, unknown, work)?;
    Ok(if host.is_unchanged_by_plan("image", name) {
        find_image(name, engine, host)?
    } else {
        None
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
    let content = host.files().read(path)?.ok_or_else(|| {
        Failure::new(format!(
            "Error opening image archive {}: there is no such file",
            path.display()
        ))
    })?;
    let call = DockerRequest {
        body: Some((content, "application/x-tar")),
        patience: Some(Duration::from_secs(600)),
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

/// Builds the URL query string of `POST /build` from the option `build` and the image's name.
fn build_query_string(build: &Map, name: &str) -> Result<String, ModuleError> {
    let bool_option = |key: &str, default: bool| {
        suboption(build, key)
            .map_or(Ok(default), bool::from_value)
            .map_err(|why| ModuleError::failed(format!("build.{key} {why}")))
    };
    let mut query = vec![("t".to_string(), name.to_string())];
    query.push(("rm".into(), bool_option("rm", true)?.to_string()));
    query.push(("nocache".into(), bool_option("nocache", false)?.to_string()));
    if bool_option("pull", false)? {
        query.push(("pull".into(), "1".into()));
    }
    for (key, name) in [
        ("dockerfile", "dockerfile"),
        ("network", "networkmode"),
        ("target", "target"),
        ("platform", "platform"),
    ] {
        query
            .extend(suboption(build, key).map(|given| (name.to_string(), to_docker_string(given))));
    }
    for (key, name) in [("args", "buildargs"), ("labels", "labels")] {
        query.extend(
            suboption(build, key)
                .and_then(Value::as_map)
                .map(|map| (name.to_string(), to_string_map(map).to_string())),
        );
    }
    if let Some(from) = suboption(build, "cache_from").and_then(Value::as_list) {
        query.push((
            "cachefrom".into(),
            json!(from.iter().map(to_docker_string).collect::<Vec<_>>()).to_string(),
        ));
    }
    if let Some(hosts) = suboption(build, "etc_hosts").and_then(Value::as_map) {
        query.extend(
            hosts.iter().map(|(name, ip)| {
                ("extrahosts".into(), format!("{name}:{}", to_docker_string(ip)))
            }),
        );
    }
    if let Some(size) = suboption(build, "shm_size") {
        query.push((
            "shmsize".into(),
            parse_bytes("shm_size", &to_docker_string(size))?.to_string(),
        ));
    }
    if let Some(limits) = suboption(build, "container_limits").and_then(Value::as_map) {
        for (key, value) in limits.iter().filter(|(_, v)| !matches!(v, Value::Null)) {
            let (key, limit) = (key.to_string(), to_docker_string(value));
            let limit = match key.as_str() {
                "memswap" if matches!(limit.as_str(), "unlimited" | "-1") => "-1".into(),
                "memory" | "memswap" => parse_bytes(&key, &limit)?.to_string(),
                _ => limit,
            };
            query.push((key, limit));
        }
    }
    Ok(query
        .iter()
        .map(|(key, value)| format!("{key}={}", url_encode(value)))
        .collect::<Vec<_>>()
        .join("&"))
}

/// Sends `directory` to Docker as the build context and builds the image. Returns the build's log.
fn run_build(
    directory: &std::path::Path,
    query: &str,
    build: &Map,
    engine: &Engine,
    host: &mut Host,
) -> Result<String, ModuleError> {
    let dockerfile =
        suboption(build, "dockerfile").map_or_else(|| "Dockerfile".to_string(), to_docker_string);
    let context = host.pack_build_context(directory, &dockerfile)?;
    let request_timeout = suboption(build, "http_timeout")
        .and_then(Value::as_int)
        .and_then(|s| u64::try_from(s).ok())
        .map(Duration::from_secs);
    let request_timeout = Some(request_timeout.unwrap_or(Duration::from_secs(1800)));
    let headers = registry_config_header(host)?
        .map(|logins| ("X-Registry-Config", logins))
        .into_iter()
        .collect();
    let call = DockerRequest {
        body: Some((context, "application/x-tar")),
        patience: request_timeout,
        headers,
        ..DockerRequest::new("POST", format!("/build?{query}"))
    };
    let response = host.docker_modify(engine, &call)?.unwrap_or_default();
    let error_context = "Error building the image";
    let response = response.require_success(error_context)?;
    let lines = parse_progress_stream(&response.body, error_context)?;
    Ok(lines.iter().filter_map(|line| line["stream"].as_str()).collect())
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
    if let (Some(id), Some(existing_archive)) = (&id, host.files().read(path)?) {
        let (ids, names) = archive_contents(&existing_archive);
        if ids.iter().any(|other| other == id.trim_start_matches("sha256:"))
            && names.iter().any(|other| other == name)
        {
            return Ok(());
        }
    }
    let change = Change::new(Action::Update, "file", display_path.as_str()).field(
        "image",
        Value::Null,
        Value::from(name),
    );
    host.perform_change(change, Value::Null, |host| {
        let call = DockerRequest {
            patience: Some(Duration::from_secs(600)),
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
        "image",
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
        patience: Some(Duration::from_secs(600)),
        ..DockerRequest::new(
            "POST",
            format!(
                "/images/{}/push?tag={}",
                escape_image_name(base),
                url_encode(tag.unwrap_or("latest"))
            ),
        )
    };
    let change = Change::new(Action::Run, "command", format!("push the image {name}"));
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
    let change = Change::new(Action::Delete, "image", name).field(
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
    fn build_requests() {
        let of = |json: Json| {
            build_query_string(Value::from_json(&json).as_map().unwrap(), "app:1").map_err(|_| ())
        };
        assert_eq!(of(json!({"path": "/x"})).unwrap(), "t=app%3A1&rm=true&nocache=false");
        assert_eq!(
            of(json!({"path": "/x", "args": {"A": 1}, "container_limits": {"memory": "1M"}, "pull": "yes"})).unwrap(),
            "t=app%3A1&rm=true&nocache=false&pull=1&buildargs=%7B%22A%22%3A%221%22%7D&memory=1048576"
        );
        let hosts =
            of(json!({"path": "/x", "etc_hosts": {"one": "10.0.0.1", "two": "10.0.0.2"}})).unwrap();
        assert!(hosts.ends_with("&extrahosts=one%3A10.0.0.1&extrahosts=two%3A10.0.0.2"), "{hosts}");
    }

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
