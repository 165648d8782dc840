//! Fetches Terraform and OpenTofu state. The `local`, `http` and `s3` backends are read directly;
//! others are read by running Terraform or OpenTofu.
//!
//! Source: <https://developer.hashicorp.com/terraform/language/backend>.

use super::aws_ec2::connection_of;
use crate::options::Options;
use host::clients::http::{self, Request};
use language::diagnostic::{Diagnostic, Result};
use protocol::value::Value;
use services::{Environment, Failure};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

/// A backend's settings, by name.
type Config = BTreeMap<String, String>;

/// Fetches the state specified by `backend_type` and `backend_config`.
pub(super) fn state(options: &Options<'_>) -> Result<Value> {
    let kind = options.text(&["backend_type"])?.ok_or_else(|| {
        let error = Diagnostic::input("`backend_type` is required to locate the state")
            .at(options.file.place());
        Box::new(
            error.hint("`local`, `http` and `s3` are read directly, without Terraform or OpenTofu"),
        )
    })?;
    let mut config = Config::new();
    for file in options.texts("backend_config_files")? {
        let path = options.environment.path(&file);
        let text = std::fs::read_to_string(&path).map_err(|e| {
            options.service_error(
                Failure::new(format!("cannot read the backend's configuration {}", path.display()))
                    .note(e.to_string()),
            )
        })?;
        config.extend(text.lines().filter_map(parse_assignment));
    }
    let given = options.value(&["backend_config"])?.unwrap_or_default();
    flatten_into("", &given, &mut config);
    let program = options.text(&["binary_path"])?;
    fetch_state(&kind, &config, program.as_deref(), options)
}

/// Parses a `name = "value"` line of a backend configuration file. Returns `None` for comments and
/// other lines.
fn parse_assignment(line: &str) -> Option<(String, String)> {
    let (name, value) =
        line.split_once('=').filter(|(name, _)| !name.trim_start().starts_with(['#', '/']))?;
    Some((name.trim().to_owned(), value.trim().trim_matches('"').to_owned()))
}

/// Flattens nested dictionaries into dotted keys that start with `before`: `endpoints: {s3: …}`
/// becomes `endpoints.s3`. Skips nulls.
fn flatten_into(before: &str, value: &Value, into: &mut Config) {
    for (name, value) in value.as_map().into_iter().flatten() {
        match value.as_map() {
            Some(_) => flatten_into(&format!("{before}{name}."), value, into),
            None if matches!(value, Value::Null) => {}
            None => {
                into.insert(format!("{before}{name}"), value.reveal().to_string());
            }
        }
    }
}

/// Fetches the states of the projects in `project_path`, or reads `state_file` if it is set.
pub(super) fn project(options: &Options<'_>) -> Result<Value> {
    let program = options.text(&["binary_path"])?;
    let folders = match options.texts("project_path")? {
        folders if folders.is_empty() => vec![".".to_owned()],
        folders => folders,
    };
    let file = options.text(&["state_file"])?;
    let mut states = Vec::new();
    for folder in folders.iter().map(|folder| options.environment.path(folder)) {
        let in_project = |name: &str| folder.join(options.environment.path(name));
        if let Some(file) = &file {
            states.push(read(&in_project(file), options)?);
            continue;
        }
        // `terraform init` records the backend configuration in this file.
        let known = std::fs::read_to_string(folder.join(".terraform/terraform.tfstate"))
            .ok()
            .and_then(|text| Value::parse_json(&text).ok());
        match known
            .as_ref()
            .and_then(|known| known.get("backend"))
            .filter(|backend| backend.truthy())
        {
            Some(backend) => {
                let mut config = Config::new();
                flatten_into("", backend.get("config").unwrap_or(&Value::Null), &mut config);
                let kind = backend.get("type").map(ToString::to_string).unwrap_or_default();
                if kind == "local" {
                    config.insert(
                        "path".into(),
                        in_project(&local_state(&config, options)).display().to_string(),
                    );
                }
                states.push(fetch_state(&kind, &config, program.as_deref(), options)?);
            }
            None => states.push(read(&in_project("terraform.tfstate"), options)?),
        }
    }
    Ok(Value::list(states))
}

/// Reads and parses a Terraform state file.
fn read(path: &Path, options: &Options<'_>) -> Result<Value> {
    let text = std::fs::read(path).map_err(|e| {
        let failure =
            Failure::new(format!("cannot read the state {}", path.display())).note(e.to_string());
        options.service_error(failure.hint("apply the project first, or name its state"))
    })?;
    parse_state(&text, &path.display().to_string(), options)
}

/// Parses a Terraform state, which must be unencrypted and in format version 4. `place` names its
/// origin in errors.
fn parse_state(text: &[u8], place: &str, options: &Options<'_>) -> Result<Value> {
    let failed = |why: String| {
        options.service_error(
            Failure::new(format!("{place} is not a Terraform or OpenTofu state")).note(why),
        )
    };
    let state =
        Value::parse_json(&String::from_utf8_lossy(text)).map_err(|e| failed(e.to_string()))?;
    match state.get("version").and_then(Value::as_int) {
        Some(4) => Ok(state),
        Some(version) => Err(failed(format!(
            "its version is {version}, but only version 4, which newer releases write, is supported"
        ))),
        // OpenTofu can encrypt the state.
        None if state.get("encrypted_data").is_some() => {
            Err(failed("it is encrypted; set `binary_path` and another `backend_type`".into()))
        }
        None => Err(failed("it has no `version`".into())),
    }
}

/// Fetches the state from a backend of this type: `local`, `http` and `s3` directly, others by
/// running Terraform or OpenTofu.
fn fetch_state(
    kind: &str,
    config: &Config,
    program: Option<&str>,
    options: &Options<'_>,
) -> Result<Value> {
    match kind {
        "local" => read(&options.environment.path(&local_state(config, options)), options),
        "http" => fetch_from_http(config, options),
        "s3" => fetch_from_s3(config, workspace(options), options),
        _ => fetch_with_cli(kind, config, program, options),
    }
}

/// Returns the workspace that the environment selects, unless it is the default one.
fn workspace<'a>(options: &'a Options<'_>) -> Option<&'a str> {
    options.environment.get("TF_WORKSPACE").filter(|name| *name != "default")
}

/// Returns the state path of a `local` backend, relative to the project directory.
fn local_state(config: &Config, options: &Options<'_>) -> String {
    let get = |name: &str| config.get(name).map(String::as_str).filter(|value| !value.is_empty());
    match (get("path"), workspace(options)) {
        (Some(path), _) => path.to_owned(),
        (None, Some(name)) => format!(
            "{}/{name}/terraform.tfstate",
            get("workspace_dir").unwrap_or("terraform.tfstate.d")
        ),
        (None, None) => "terraform.tfstate".into(),
    }
}

/// Returns a backend's setting `name`, or else the environment variable `variable`.
fn option<'a>(
    config: &'a Config,
    name: &str,
    variable: &str,
    environment: &'a Environment,
) -> Option<&'a str> {
    config
        .get(name)
        .map(String::as_str)
        .filter(|value| !value.is_empty())
        .or_else(|| environment.get(variable))
}

/// Downloads and parses the state from an `http` backend.
fn fetch_from_http(config: &Config, options: &Options<'_>) -> Result<Value> {
    let get = |name: &str| {
        option(config, name, &format!("TF_HTTP_{}", name.to_uppercase()), &options.environment)
    };
    let address = get("address").ok_or_else(|| {
        options.service_error(Failure::new("the backend `http` needs an `address`"))
    })?;
    let request = Request {
        login: get("username")
            .map(|user| (user.to_owned(), get("password").unwrap_or_default().to_owned())),
        validate_certs: !get("skip_cert_verification")
            .is_some_and(|flag| flag.eq_ignore_ascii_case("true")),
        ..Request::get(address)
    };
    let answer = services::ask(&request, &options.environment, |_| false)
        .map_err(|failure| options.service_error(*failure))?;
    let place = http::without_password(address);
    match answer.status.unwrap_or_default() {
        200 => parse_state(&answer.body, &place, options),
        204 | 404 => Err(options.service_error(
            Failure::new(format!("there is no state at {place}")).hint("apply the project first"),
        )),
        status => {
            let failure = Failure::new(format!(
                "{place} did not return the state: {status} {}",
                answer.reason
            ));
            Err(options.service_error(if matches!(status, 401 | 403) {
                failure.hint("check `username` and `password`")
            } else {
                failure
            }))
        }
    }
}

/// Downloads and parses the state of a workspace from an `s3` backend.
fn fetch_from_s3(config: &Config, workspace: Option<&str>, options: &Options<'_>) -> Result<Value> {
    let get = |name: &str| config.get(name).map(String::as_str).filter(|value| !value.is_empty());
    let needed = |name: &str| {
        get(name).ok_or_else(|| {
            options.service_error(Failure::new(format!("the backend `s3` needs a `{name}`")))
        })
    };
    let (bucket, key) = (needed("bucket")?, needed("key")?);
    let region = get("region")
        .or_else(|| options.environment.first(&["AWS_REGION", "AWS_DEFAULT_REGION"]))
        .unwrap_or("us-east-1");
    let url = get("endpoints.s3")
        .or_else(|| get("endpoint"))
        .or_else(|| options.environment.first(&["AWS_ENDPOINT_URL_S3", "AWS_S3_ENDPOINT"]));
    let named = |name: &str| get(name).map(str::to_owned);
    let chosen = services::aws::Chosen {
        key: named("access_key")
            .zip(named("secret_key"))
            .map(|(key, secret)| (key, secret, named("token"))),
        profile: named("profile"),
        role: named("assume_role.role_arn").or_else(|| named("role_arn")),
    };
    let client = connection_of("s3", region, url, &chosen, options)?;
    let by_path = client.endpoint.starts_with("http://")
        || ["use_path_style", "force_path_style"]
            .iter()
            .any(|name| get(name) == Some("true") || get(name) == Some("True"));
    let key = match workspace {
        Some(name) => format!("{}/{name}/{key}", get("workspace_key_prefix").unwrap_or("env:")),
        None => key.to_owned(),
    };
    let found =
        client.object(bucket, &key, by_path).map_err(|failure| options.service_error(*failure))?;
    let place = format!("s3://{bucket}/{key}");
    let found = found.ok_or_else(|| {
        options.service_error(
            Failure::new(format!("there is no state at {place}"))
                .hint("apply the project first, or check `key`"),
        )
    })?;
    parse_state(&found, &place, options)
}

/// Fetches the state by running `init` and `state pull` in a temporary directory, with `program` or
/// else `terraform` or `tofu`.
fn fetch_with_cli(
    kind: &str,
    config: &Config,
    program: Option<&str>,
    options: &Options<'_>,
) -> Result<Value> {
    let failed = |why: String| {
        let failure =
            Failure::new(format!("the state of the backend `{kind}` cannot be fetched")).note(why);
        options.service_error(failure.hint("`local`, `http` and `s3` are read directly; for other backends, set `binary_path` to Terraform or OpenTofu"))
    };
    if !kind.chars().all(|c| c.is_ascii_alphanumeric() || c == '_') {
        return Err(failed("that is not a valid name for a backend".into()));
    }
    let folder = tempfile::tempdir().map_err(|e| failed(e.to_string()))?;
    let main = if kind == "cloud" {
        "terraform {\n  cloud {}\n}\n".into()
    } else {
        format!("terraform {{\n  backend \"{kind}\" {{}}\n}}\n")
    };
    std::fs::write(folder.path().join("main.tf"), main).map_err(|e| failed(e.to_string()))?;
    // Pass the settings in a file: they may be secret, and other users can see command-line
    // arguments.
    let lines: String = config
        .iter()
        .map(|(name, value)| format!("{name} = {}\n", serde_json::Value::from(value.as_str())))
        .collect();
    let config_file = folder.path().join("told.hcl");
    std::fs::write(&config_file, lines).map_err(|e| failed(e.to_string()))?;
    let names = program.map_or_else(|| vec!["terraform", "tofu"], |program| vec![program]);
    let found = names.into_iter().find_map(|name| {
        Command::new(options.environment.path(name))
            .arg("version")
            .output()
            .ok()
            .map(|_| PathBuf::from(name))
    });
    let program =
        found.ok_or_else(|| failed("neither `terraform` nor `tofu` is installed".into()))?;
    let run = |args: &[&str]| {
        let output = Command::new(options.environment.path(&program.to_string_lossy()))
            .args(args)
            .current_dir(folder.path())
            .output();
        let output = output.map_err(|e| failed(e.to_string()))?;
        match output.status.success() {
            true => Ok(output.stdout),
            false => Err(failed(String::from_utf8_lossy(&output.stderr).trim().to_owned())),
        }
    };
    run(&[
        "init",
        "-input=false",
        "-no-color",
        &format!("-backend-config={}", config_file.display()),
    ])?;
    let text = run(&["state", "pull"])?;
    parse_state(&text, &format!("the backend `{kind}`"), options)
}
