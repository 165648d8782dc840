//! The `docker_image_pull` module, and the registry access that other modules share: digest checks,
//! pulls and credentials.

use crate::arguments;
use crate::docker::{image_name, is_image_id, json_to_value, split_image_name};
use base64::Engine as _;
use contract::module;
use host::Host;
use host::clients::docker::{DockerRequest, Engine, url_encode};
use host::overlay::creators::HostObject;
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use serde_json::{Value as Json, json};
use std::time::Duration;

choices! { pub enum When { Always = "always", NotPresent = "not_present" } }

arguments! {
    pub struct Args {
        /// Name of the image, including its registry and optionally a tag or digest.
        name: String,
        /// Tag to use if `name` has no tag or digest.
        tag: String = "latest".to_string(),
        /// Operating system and architecture, such as `linux/arm64`.
        platform: Option<String>,
        /// Whether to check the registry for a newer version of an image that already exists.
        pull: When = When::Always,
    } with docker connection
}

module! {
    name: "docker_image_pull", collection: "community.docker", aliases: [], effects: World,
    resources: |task| crate::docker::named_images(task, "{name}"),
    doc: "Pulls an image from a registry. The registry is queried first, so a plan shows whether \
          anything would be pulled.",
    examples: [r#"{"name": "nginx", "tag": "1.27"}"#, r#"{"name": "registry.example.org/app:2", "pull": "not_present"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if is_image_id(&args.name) {
        return Err(ModuleError::failed(format!("Cannot pull an image by ID: \"{}\"", args.name)));
    }
    let engine = args.engine(host)?;
    let (repository, tag) = split_image_name(&args.name);
    let name = image_name(repository, tag.unwrap_or(&args.tag));
    let policy = if args.pull == When::Always {
        PullPolicy::Always { assume_newer: false }
    } else {
        PullPolicy::Missing
    };
    let image = ensure_pulled(&name, args.platform.as_deref(), policy, &engine, host)?;
    let outcome = Outcome::new();
    Ok(match image {
        Some(image) => {
            outcome.with("image", json_to_value(&image)).with("actions", actions(host, &name))
        }
        None => outcome.with_unknown("image").with("actions", actions(host, &name)),
    })
}

/// Returns the return value `actions`: `Pulled image NAME` if the task changed anything, otherwise
/// an empty list.
fn actions(host: &Host, name: &str) -> Value {
    Value::list(host.has_changes().then(|| Value::from(format!("Pulled image {name}"))))
}

/// When to pull an image.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PullPolicy {
    /// Never pull. The image must exist locally.
    Never,
    /// Pull if the image is missing.
    Missing,
    /// Pull if the registry has a different image. With `assume_newer`, a plan that cannot query
    /// the registry predicts a pull.
    Always { assume_newer: bool },
}

/// Inspects an image by name or ID. Returns `None` if it does not exist, and JSON null if this plan
/// would pull or build it.
pub(crate) fn find_image(
    name: &str,
    engine: &Engine,
    host: &mut Host,
) -> Result<Option<Json>, ModuleError> {
    if let Some(planned_state) = host.planned_state("image", name) {
        return Ok(match planned_state {
            Value::Null => None,
            Value::Unknown(_) => Some(Json::Null),
            planned_state => Some(planned_state.to_json()),
        });
    }
    host.docker_get(
        engine,
        &format!("/images/{}/json", name.split('/').map(url_encode).collect::<Vec<_>>().join("/")),
    )
}

/// Pulls an image according to `policy` and returns its inspection data; `None` in a plan that
/// would pull it. Fails if the image is missing and may not be pulled.
pub(crate) fn ensure_pulled(
    name: &str,
    platform: Option<&str>,
    policy: PullPolicy,
    engine: &Engine,
    host: &mut Host,
) -> Result<Option<Json>, ModuleError> {
    let existing = find_image(name, engine, host)?;
    let never_pull = policy == PullPolicy::Never || is_image_id(name);
    let missing = || {
        Failure::new(format!(
            "Cannot find image with name {name}, and `pull` does not allow pulling it"
        ))
    };
    match &existing {
        Some(image)
            if image.is_null()
                || never_pull
                || policy == PullPolicy::Missing && matches_platform(image, platform) =>
        {
            return Ok(existing.filter(|i| !i.is_null()));
        }
        None if never_pull => {
            return Err(match host.pending_creator(HostObject::Other) {
                Some(why) => ModuleError::Unknown(format!("the image {name} ({why})")),
                None => missing().into(),
            });
        }
        _ => {}
    }
    let before = existing.as_ref().map(|image| image["Id"].clone()).unwrap_or_default();
    if let (Some(image), PullPolicy::Always { assume_newer }) = (&existing, policy) {
        match remote_digest(name, engine, host)? {
            // The local image is up to date.
            Some(digest) if has_digest(image, &digest) && matches_platform(image, platform) => {
                return Ok(existing);
            }
            Some(_) => {}
            None if !assume_newer && !host.is_live() => return Ok(existing),
            None if host.is_live() => {
                // Without a remote digest, only pulling reveals whether the image changed.
                let pulled = pull_image(name, platform, engine, host)?;
                if pulled["Id"] != before {
                    host.record_change(Change::new(Action::Update, Kind::Image, name).field(
                        "id",
                        json_to_value(&before),
                        json_to_value(&pulled["Id"]),
                    ));
                }
                return Ok(Some(pulled));
            }
            None => {}
        }
    }
    let action = if existing.is_some() { Action::Update } else { Action::Create };
    let change = Change::new(action, Kind::Image, name).field(
        "id",
        json_to_value(&before),
        Value::unknown(format!("the image {name}")),
    );
    let mut image = None;
    host.perform_change(change, Value::unknown(format!("the image {name}")), |host| {
        image = Some(pull_image(name, platform, engine, host)?);
        Ok(())
    })?;
    Ok(image)
}

/// Returns true if the image matches the platform. Fields that either side omits are ignored.
fn matches_platform(image: &Json, platform: Option<&str>) -> bool {
    let Some(platform) = platform else { return true };
    let normalize_arch = |arch: &str| match arch {
        "x86_64" | "x86-64" => "amd64".to_string(),
        "aarch64" => "arm64".to_string(),
        "armhf" => "arm".to_string(),
        other => other.to_string(),
    };
    let mut parts = platform.split('/');
    let (first, second) = (parts.next().unwrap_or_default(), parts.next());
    let field_matches = |key: &str, wanted: &str| {
        image[key].as_str().is_none_or(|existing| existing.is_empty() || existing == wanted)
    };
    match second {
        Some(arch) => {
            field_matches("Os", first)
                && field_matches("Architecture", &normalize_arch(arch))
                && parts.next().is_none_or(|v| field_matches("Variant", v))
        }
        None if ["linux", "windows"].contains(&first) => field_matches("Os", first),
        None => field_matches("Architecture", &normalize_arch(first)),
    }
}

fn has_digest(image: &Json, digest: &str) -> bool {
    image["RepoDigests"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(Json::as_str)
        .any(|known| known.ends_with(digest))
}

/// Returns the image's digest in its registry, or `None` if the registry cannot be queried.
fn remote_digest(
    name: &str,
    engine: &Engine,
    host: &mut Host,
) -> Result<Option<String>, ModuleError> {
    let path = format!(
        "/distribution/{}/json",
        name.split('/').map(url_encode).collect::<Vec<_>>().join("/")
    );
    let headers = registry_auth_header(split_image_name(name).0, host)?
        .map(|auth| ("X-Registry-Auth", auth))
        .into_iter()
        .collect();
    let response =
        host.docker_read(engine, &DockerRequest { headers, ..DockerRequest::new("GET", path) })?;
    let digest = response.json()["Descriptor"]["digest"].as_str().map(str::to_string);
    Ok(digest.filter(|_| response.status < 400))
}

/// Pulls an image and returns its inspection data.
fn pull_image(
    name: &str,
    platform: Option<&str>,
    engine: &Engine,
    host: &mut Host,
) -> Result<Json, ModuleError> {
    let (repository, tag) = split_image_name(name);
    let mut path = format!(
        "/images/create?fromImage={}&tag={}",
        url_encode(repository),
        url_encode(tag.unwrap_or("latest"))
    );
    if let Some(platform) = platform {
        path += &format!("&platform={}", url_encode(platform));
    }
    let headers = registry_auth_header(repository, host)?
        .map(|auth| ("X-Registry-Auth", auth))
        .into_iter()
        .collect();
    // A registry can take a long time to send the first byte.
    let request_timeout = Some(engine.timeout.max(Duration::from_secs(600)));
    let response = host
        .docker_modify(
            engine,
            &DockerRequest {
                headers,
                read_timeout: request_timeout,
                ..DockerRequest::new("POST", path)
            },
        )?
        .unwrap_or_default();
    let error_context = format!("Error pulling image {name}");
    parse_progress_stream(&response.require_success(&error_context)?.body, &error_context)?;
    find_image(name, engine, host)?.ok_or_else(|| {
        ModuleError::failed(format!("{error_context}: the image is still missing after the pull"))
    })
}

/// Parses Docker's progress stream of one JSON object per line. Fails, prefixing the message with
/// `error_context`, if a line reports an error.
pub(crate) fn parse_progress_stream(
    body: &[u8],
    error_context: &str,
) -> Result<Vec<Json>, ModuleError> {
    let text = String::from_utf8_lossy(body);
    let lines: Vec<Json> =
        text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
    let error = lines
        .iter()
        .find_map(|line| line["error"].as_str().or(line["errorDetail"]["message"].as_str()));
    match error {
        Some(error) => Err(ModuleError::failed(format!("{error_context}: {error}"))),
        None => Ok(lines),
    }
}

/// Returns the registry host in a repository's name, or Docker Hub's URL if it has none.
fn registry_of(repository: &str) -> &str {
    match repository.split_once('/') {
        Some((first, _)) if first.contains(['.', ':']) || first == "localhost" => first,
        _ => "https://index.docker.io/v1/",
    }
}

/// Returns the `X-Registry-Auth` header for the repository's registry, from the credentials that
/// `docker login` stored; `None` if there are none.
pub(crate) fn registry_auth_header(
    repository: &str,
    host: &mut Host,
) -> Result<Option<String>, ModuleError> {
    let registry = registry_of(repository);
    let config = read_docker_config(host)?;
    Ok(find_login(&config, registry, host)?
        .map(|login| base64_json(&auth_config(&login, registry))))
}

/// Returns the `X-Registry-Config` header with all of this user's logins, for builds, whose images
/// may come from any registry; `None` without any.
pub(crate) fn registry_config_header(host: &mut Host) -> Result<Option<String>, ModuleError> {
    let config = read_docker_config(host)?;
    let mut all = serde_json::Map::new();
    for registry in ["auths", "credHelpers"]
        .iter()
        .flat_map(|key| config[key].as_object().into_iter().flatten())
        .map(|(name, _)| name)
    {
        if let Some(login) = find_login(&config, registry, host)? {
            all.insert(registry.clone(), auth_config(&login, registry));
        }
    }
    Ok((!all.is_empty()).then(|| base64_json(&Json::Object(all))))
}

/// Reads the user's Docker `config.json`; null if it is missing or invalid.
fn read_docker_config(host: &mut Host) -> Result<Json, ModuleError> {
    let file = crate::docker::login::config_file(host, None);
    Ok(host
        .files()
        .read(&file)?
        .and_then(|content| serde_json::from_slice(&content).ok())
        .unwrap_or_default())
}

/// Returns the user name and password for a registry, from the configured credential helper or,
/// without one, from `config` itself.
fn find_login(
    config: &Json,
    registry: &str,
    host: &mut Host,
) -> Result<Option<(String, String)>, ModuleError> {
    match config["credHelpers"][registry].as_str().or(config["credsStore"].as_str()) {
        // Public images need no login, so a broken helper must not prevent the pull.
        Some(helper) => Ok(crate::docker::login::query_credential_helper(helper, registry, host)
            .unwrap_or_default()),
        None => Ok(crate::docker::login::stored_login(config, registry)),
    }
}

/// Converts a login to Docker's AuthConfig. The user name `<token>` is how credential helpers mark
/// an identity token in place of a password.
fn auth_config(login: &(String, String), registry: &str) -> Json {
    match login.0.as_str() {
        "<token>" => json!({"identitytoken": login.1, "serveraddress": registry}),
        user => json!({"username": user, "password": login.1, "serveraddress": registry}),
    }
}

/// Encodes JSON as URL-safe Base64, for Docker's authentication headers.
fn base64_json(json: &Json) -> String {
    base64::engine::general_purpose::URL_SAFE.encode(json.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;
    use host::ModuleRun;

    #[test]
    fn registries_of_images() {
        for (name, wanted) in [
            ("nginx", "https://index.docker.io/v1/"),
            ("library/nginx", "https://index.docker.io/v1/"),
            ("ghcr.io/a/b", "ghcr.io"),
            ("localhost/a", "localhost"),
            ("host:5000/a", "host:5000"),
        ] {
            assert_eq!(registry_of(name), wanted, "{name}");
        }
    }

    #[test]
    fn matching_platforms() {
        let image = json!({"Os": "linux", "Architecture": "arm64", "Variant": "v8"});
        for (platform, suit) in [
            ("linux/arm64", true),
            ("linux/aarch64/v8", true),
            ("linux/amd64", false),
            ("arm64", true),
            ("windows", false),
        ] {
            assert_eq!(matches_platform(&image, Some(platform)), suit, "{platform}");
        }
        assert!(has_digest(&json!({"RepoDigests": ["nginx@sha256:12"]}), "sha256:12"));
    }

    #[test]
    fn errors_while_pulling() {
        let lines = b"{\"status\":\"Pulling\"}\r\n{\"errorDetail\":{\"message\":\"no such\"},\"error\":\"no such\"}\r\n";
        assert!(
            matches!(parse_progress_stream(lines, "pulling"), Err(ModuleError::Failed(failure)) if failure.message == "pulling: no such")
        );
        assert_eq!(parse_progress_stream(b"{\"status\":\"ok\"}\n", "pulling").unwrap().len(), 1);
    }

    #[test]
    fn credentials_use_the_engine_format() {
        let mut harness = contract::test_support::ModuleHarness::new();
        let auth = |login: &str| base64::engine::general_purpose::STANDARD.encode(login);
        let config = json!({"auths": {"registry:5000": {"auth": auth("ci:secret")}, "https://index.docker.io/v1/": {"auth": auth("<token>:abc")}}});
        harness.write("config.json", config.to_string());
        let directory = harness.path("").display().to_string();
        harness
            .host
            .begin_module_run(ModuleRun::new(true, vec![("DOCKER_CONFIG".into(), directory)]));
        let read = |text: Option<String>| -> Json {
            let bytes = base64::engine::general_purpose::URL_SAFE
                .decode(text.expect("a login"))
                .expect("Base64");
            serde_json::from_slice(&bytes).expect("JSON")
        };
        let own = json!({"username": "ci", "password": "secret", "serveraddress": "registry:5000"});
        assert_eq!(
            read(registry_auth_header("registry:5000/app", &mut harness.host).unwrap()),
            own
        );
        let all = read(registry_config_header(&mut harness.host).unwrap());
        assert_eq!(
            (&all["registry:5000"], &all["https://index.docker.io/v1/"]["identitytoken"]),
            (&own, &json!("abc"))
        );
        assert!(registry_auth_header("ghcr.io/app", &mut harness.host).unwrap().is_none());
    }
}
