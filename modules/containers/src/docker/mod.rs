//! Modules for Docker containers, images, networks, volumes and swarms, built on the Docker Engine
//! API.

pub mod compare;
pub mod compose;
pub mod container;
pub mod exec;
pub mod image;
pub mod info;
pub mod login;
pub mod network;
pub mod prune;
pub mod swarm;
pub mod volume;

use host::Host;
use host::clients::docker::Engine;
use protocol::kind::Kind;
use protocol::model::resource::naming::{Resources, TaskArguments};
use protocol::outcome::{Failure, ModuleError};
use protocol::value::{Map, Value};
use serde_json::Value as Json;
use std::path::PathBuf;
use std::time::Duration;

/// A task's arguments for connecting to the Docker daemon.
#[derive(Debug, Clone, Default)]
pub struct Connection {
    /// URL of the daemon.
    pub docker_host: Option<String>,
    /// Hostname to expect in the daemon's certificate.
    pub tls_hostname: Option<String>,
    /// Docker API version.
    pub api_version: Option<String>,
    /// API timeout, in seconds.
    pub timeout: Option<u64>,
    /// Path of the CA certificates to trust.
    pub ca_path: Option<PathBuf>,
    /// Path of the client certificate.
    pub client_cert: Option<PathBuf>,
    /// Path of the client certificate's private key.
    pub client_key: Option<PathBuf>,
    /// Use TLS without verifying the daemon's certificate (insecure).
    pub tls: Option<bool>,
    /// Use TLS and verify the daemon's certificate.
    pub validate_certs: Option<bool>,
}

impl Connection {
    /// Resolves the Docker daemon's address and TLS settings from the task, then the environment
    /// and the Docker context, as Docker's CLI does.
    pub fn engine(self, host: &Host) -> Result<Engine, ModuleError> {
        let env_flag = |name: &str| {
            host.env_var(name).is_some_and(|v| {
                !matches!(v.to_lowercase().as_str(), "" | "0" | "no" | "false" | "off")
            })
        };
        let non_empty_variable = |name: &str| host.env_var(name).filter(|v| !v.is_empty());
        let address = self.docker_host.or_else(|| non_empty_variable("DOCKER_HOST"));
        let has_explicit_address = address.is_some();
        let address = address.unwrap_or_else(|| "unix:///var/run/docker.sock".into());
        // As in Ansible, the path is absolute even with only two slashes, which Molecule relies on.
        let address = match address.trim_start_matches("http+").strip_prefix("unix://") {
            Some(path) => format!("unix:///{}", path.trim_start_matches('/')),
            None => address,
        };
        let cert_dir = non_empty_variable("DOCKER_CERT_PATH").map(PathBuf::from);
        let cert_file = |name: &str| cert_dir.as_ref().map(|f| f.join(name));
        let version = self
            .api_version
            .or_else(|| host.env_var("DOCKER_API_VERSION"))
            .filter(|v| v != "auto" && !v.is_empty());
        let timeout =
            self.timeout.or_else(|| host.env_var("DOCKER_TIMEOUT")?.parse().ok()).unwrap_or(60);
        let engine = Engine {
            version,
            timeout: Duration::from_secs(timeout),
            tls: self.tls.unwrap_or_else(|| env_flag("DOCKER_TLS")),
            validate_certs: self.validate_certs.unwrap_or_else(|| env_flag("DOCKER_TLS_VERIFY")),
            tls_hostname: self.tls_hostname.or_else(|| non_empty_variable("DOCKER_TLS_HOSTNAME")),
            ca_path: self.ca_path.or_else(|| cert_file("ca.pem")),
            client_certificate: self
                .client_cert
                .or_else(|| cert_file("cert.pem"))
                .map(|cert| (cert, self.client_key.or_else(|| cert_file("key.pem")))),
            address,
        };
        // An explicit address takes precedence over the context, as in the Docker CLI.
        if has_explicit_address { Ok(engine) } else { host.resolve_docker_context(engine) }
    }
}

/// Returns the minor version of the Docker API in use, e.g. 41 for `1.41`, on which the form of
/// some responses depends; 0 if unknown.
pub(crate) fn api_minor_version(engine: &Engine, host: &mut Host) -> Result<u32, ModuleError> {
    let version = match &engine.version {
        Some(version) => version.clone(),
        None => host.docker_get(engine, "/version")?.unwrap_or_default()["ApiVersion"]
            .as_str()
            .unwrap_or_default()
            .to_string(),
    };
    Ok(version.split_once('.').and_then(|(_, minor)| minor.parse().ok()).unwrap_or(0))
}

/// Parses a size such as `512M` into bytes. The units `B`, `K`, `M`, `G`, `T` and `P` are powers
/// of 1024. `option` is for the error message.
pub(crate) fn parse_bytes(option: &str, text: &str) -> Result<i64, ModuleError> {
    let invalid_size = || {
        ModuleError::failed(format!(
            "Failed to convert {option} to bytes: {text:?} is not a size such as 512M"
        ))
    };
    let upper = text.trim().to_uppercase();
    let digits = upper.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let unit = upper[digits.len()..].trim_end_matches('B').trim_end_matches('I');
    let power = if unit.is_empty() {
        0
    } else {
        "KMGTP".find(unit).filter(|_| unit.len() == 1).ok_or_else(invalid_size)? as i32 + 1
    };
    let number: f64 = digits.trim().parse().map_err(|_| invalid_size())?;
    Ok((number * 1024f64.powi(power)) as i64)
}

/// Returns the first 12 characters of an ID, without `sha256:`, as Docker's CLI shows it.
pub(crate) fn short_id(id: &str) -> &str {
    let id = id.trim_start_matches("sha256:");
    id.get(..12).unwrap_or(id)
}

/// Parses a duration such as `1m30s` into nanoseconds.
pub(crate) fn parse_duration_nanos(option: &str, text: &str) -> Result<i64, ModuleError> {
    let invalid_duration = || {
        ModuleError::failed(format!(
            "Invalid time format in {option}: {text:?} is not a time such as 1m30s"
        ))
    };
    let (mut total, mut rest) = (0i64, text.trim());
    if rest.is_empty() {
        return Err(invalid_duration());
    }
    while !rest.is_empty() {
        let end =
            rest.find(|c: char| !c.is_ascii_digit() && c != '.').ok_or_else(invalid_duration)?;
        let number: f64 = rest[..end].parse().map_err(|_| invalid_duration())?;
        let suffix = rest[end..]
            .find(|c: char| c.is_ascii_digit())
            .map_or(&rest[end..], |n| &rest[end..end + n]);
        let nanos_per_unit = match suffix {
            "us" => 1e3,
            "ms" => 1e6,
            "s" => 1e9,
            "m" => 60e9,
            "h" => 3600e9,
            _ => return Err(invalid_duration()),
        };
        total += (number * nanos_per_unit) as i64;
        rest = &rest[end + suffix.len()..];
    }
    Ok(total)
}

/// Converts a value to a string for Docker, revealing secrets: booleans become `true` or `false`,
/// null becomes empty.
pub(crate) fn to_docker_string(value: &Value) -> String {
    match value.reveal() {
        Value::Bool(b) => if *b { "true" } else { "false" }.to_string(),
        Value::Null => String::new(),
        other => other.to_string(),
    }
}

/// Returns `env` as pairs of name and value. Fails on values that are not strings, as Ansible does,
/// since YAML may have misread them.
pub(crate) fn env_pairs(env: &Map) -> Result<Vec<(String, String)>, ModuleError> {
    let pairs = env.iter().map(|(name, value)| match value.reveal() {
        Value::Str(text) => Ok((name.to_string(), text.to_string())),
        _ => Err(Failure::new(format!(
            "Non-string value found for env option. Ambiguous env options must be wrapped in quotes to avoid them being interpreted. Key: {name}"
        ))
        .hint("quote the value")
        .into()),
    });
    pairs.collect()
}

/// Converts a dictionary to a JSON object whose values are all strings.
pub(crate) fn to_string_map(map: &Map) -> Json {
    Json::Object(
        map.iter().map(|(k, v)| (k.to_string(), Json::String(to_docker_string(v)))).collect(),
    )
}

/// Returns a suboption of a task's dictionary, or `None` if it is missing or null.
pub(crate) fn suboption<'a>(map: &'a Map, name: &str) -> Option<&'a Value> {
    map.get(name).filter(|v| !matches!(v.reveal(), Value::Null))
}

/// Returns the JSON at a dotted path such as `Config.Image`, or null if there is none.
pub(crate) fn json_at<'a>(json: &'a Json, path: &str) -> &'a Json {
    path.split('.').try_fold(json, |json, name| json.get(name)).unwrap_or(&Json::Null)
}

/// Converts JSON to a value.
pub(crate) fn json_to_value(json: &Json) -> Value {
    Value::from_json(json)
}

/// Converts JSON to a value, marking the fields with these names as secret in nested objects too
/// (not within arrays).
pub(crate) fn with_secret_fields(json: &Json, names: &[&str]) -> Value {
    match json {
        Json::Object(map) => Value::map(map.iter().map(|(key, inner)| {
            let converted = with_secret_fields(inner, names);
            (
                key,
                if names.contains(&key.as_str()) && !inner.is_null() {
                    converted.into_secret()
                } else {
                    converted
                },
            )
        })),
        other => json_to_value(other),
    }
}

/// Splits an image name into its repository and its tag or digest.
pub(crate) fn split_image_name(name: &str) -> (&str, Option<&str>) {
    if let Some((repository, digest)) = name.split_once('@') {
        return (repository, Some(digest));
    }
    match name.rsplit_once(':') {
        Some((repository, tag)) if !tag.contains('/') => (repository, Some(tag)),
        _ => (name, None),
    }
}

/// Joins a repository with a tag (after `:`) or a digest (after `@`).
pub(crate) fn image_name(repository: &str, tag: &str) -> String {
    format!("{repository}{}{tag}", if tag.contains(':') { '@' } else { ':' })
}

/// Names the images in a task's arguments, each with the task's `tag` unless it has its own.
pub(crate) fn named_images<'a>(task: &'a TaskArguments, pattern: &'static str) -> Resources<'a> {
    task.resources(Kind::Image, pattern).renamed(|name| {
        if is_image_id(name) {
            return name.to_owned();
        }
        let (repository, tag) = split_image_name(name);
        let default_tag = task.get("tag").map_or_else(|| "latest".to_owned(), Value::to_string);
        image_name(repository, tag.unwrap_or(&default_tag))
    })
}

/// Returns true if the name is a full image ID.
pub(crate) fn is_image_id(name: &str) -> bool {
    let hex = |text: &str| text.len() == 64 && text.chars().all(|c| c.is_ascii_hexdigit());
    name.strip_prefix("sha256:").map_or_else(|| hex(name), hex)
}

#[cfg(test)]
mod tests {
    use super::*;
    use host::ModuleRun;

    #[test]
    fn sizes_and_durations() {
        for (text, size) in [
            ("512", 512),
            ("1K", 1024),
            ("1kb", 1024),
            ("1.5G", 1_610_612_736),
            ("4MiB", 4 << 20),
            ("0", 0),
        ] {
            assert_eq!(parse_bytes("memory", text).unwrap(), size, "{text}");
        }
        assert!(parse_bytes("memory", "much").is_err() && parse_bytes("memory", "1X").is_err());
        for (text, time) in [
            ("1m30s", 90_000_000_000),
            ("5h", 18_000_000_000_000),
            ("10ms", 10_000_000),
            ("7us", 7000),
        ] {
            assert_eq!(parse_duration_nanos("interval", text).unwrap(), time, "{text}");
        }
        assert!(
            parse_duration_nanos("interval", "30").is_err()
                && parse_duration_nanos("interval", "").is_err()
        );
    }

    #[test]
    fn engine_is_selected_by_context_name() {
        let mut harness = contract::test_support::ModuleHarness::new();
        let id = formats::digest::hex("sha256", b"far").unwrap();
        harness.write(
            &format!("contexts/meta/{id}/meta.json"),
            r#"{"Name": "far", "Endpoints": {"docker": {"Host": "tcp://far:2376"}}}"#,
        );
        harness.write(&format!("contexts/tls/{id}/docker/ca.pem"), "");
        let config = harness.path("").display().to_string();
        let mut engine = |context: &str, address: &str| {
            let environment = [
                ("DOCKER_CONFIG", config.as_str()),
                ("DOCKER_CONTEXT", context),
                ("DOCKER_HOST", address),
            ];
            harness.host.begin_module_run(ModuleRun::new(
                true,
                environment.map(|(name, value)| (name.to_string(), value.to_string())).to_vec(),
            ));
            Connection::default()
                .engine(&harness.host)
                .map(|engine| (engine.address, engine.validate_certs))
        };
        assert_eq!(engine("far", "").unwrap(), ("tcp://far:2376".to_string(), true));
        assert_eq!(engine("far", "tcp://near:1").unwrap(), ("tcp://near:1".to_string(), false));
        assert_eq!(engine("", "unix://run/d.sock").unwrap().0, "unix:///run/d.sock");
        assert_eq!(engine("", "http+unix://run/d.sock").unwrap().0, "unix:///run/d.sock");
        assert_eq!(engine("default", "").unwrap().0, "unix:///var/run/docker.sock");
        assert!(
            matches!(engine("gone", ""), Err(ModuleError::Failed(failure)) if failure.message.contains("\"gone\""))
        );
    }

    #[test]
    fn names_of_images() {
        for (name, repository, tag) in [
            ("nginx", "nginx", None),
            ("nginx:1", "nginx", Some("1")),
            ("localhost:5000/a/b", "localhost:5000/a/b", None),
            ("localhost:5000/a:2", "localhost:5000/a", Some("2")),
            ("a@sha256:12", "a", Some("sha256:12")),
        ] {
            assert_eq!(split_image_name(name), (repository, tag), "{name}");
        }
        assert_eq!(image_name("a", "sha256:12"), "a@sha256:12");
        assert!(is_image_id(&format!("sha256:{}", "ab".repeat(32))) && !is_image_id("nginx"));
    }
}
