//! Fetches Terraform and OpenTofu state. The `local`, `http` and `s3` backends are read directly;
//! others, and settings that only those programs support, are read by running Terraform or
//! OpenTofu.
//!
//! Source: <https://developer.hashicorp.com/terraform/language/backend>.

use super::{CacheKeyInputs, aws_ec2, terraform_cli};
use crate::options::Options;
use host::clients::http::{self, Request};
use language::diagnostic::{Diagnostic, Result};
use protocol::value::Value;
use services::{Environment, Failure};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// A backend's settings, by name.
type Config = BTreeMap<String, String>;

/// The workspace and backend of each project, and the backends' environment variables.
pub(super) const CACHE_KEY_INPUTS: CacheKeyInputs = CacheKeyInputs {
    env_prefixes: &["TF_", "AWS_", "ARM_", "GOOGLE_", "CONSUL_", "KUBE", "PG"],
    files: |options| {
        let mut files = (aws_ec2::CACHE_KEY_INPUTS.files)(options)?;
        files.extend(
            options
                .strings("backend_config_files")?
                .iter()
                .map(|file| options.environment.expand_path(file)),
        );
        for project in projects(options)? {
            let data = data_directory(&project, options);
            files.extend([data.join("environment"), data.join("terraform.tfstate"), project]);
        }
        Ok(files)
    },
};

/// The backends that are read directly, with the settings that are honoured or do not affect
/// reading.
const DIRECT_BACKENDS: [(&str, &str); 3] = [
    ("local", "path workspace_dir"),
    (
        "http",
        "address username password skip_cert_verification update_method lock_address lock_method unlock_address \
      unlock_method retry_max retry_wait_min retry_wait_max",
    ),
    (
        "s3",
        "bucket key region profile access_key secret_key token role_arn assume_role.role_arn endpoint endpoints.s3 \
      use_path_style force_path_style workspace_key_prefix acl encrypt kms_key_id max_retries use_lockfile dynamodb_table \
      dynamodb_endpoint endpoints.dynamodb skip_credentials_validation skip_metadata_api_check skip_region_validation \
      skip_requesting_account_id skip_s3_checksum",
    ),
];

/// Returns the backend or setting that only Terraform or OpenTofu can handle, as a noun phrase for
/// messages. Returns `None` if the state can be read directly.
fn feature_requiring_cli(kind: &str, config: &Config) -> Option<String> {
    let Some((_, supported)) = DIRECT_BACKENDS.iter().find(|(name, _)| *name == kind) else {
        return Some(format!("the backend `{kind}`"));
    };
    let is_supported = |name: &str| supported.split_whitespace().any(|known| known == name);
    config
        .keys()
        .find(|name| !is_supported(name))
        .map(|name| format!("the backend setting `{name}`"))
}

/// Fetches the state specified by `backend_type` and `backend_config`.
pub(super) fn fetch_state(options: &Options<'_>) -> Result<Value> {
    let kind =
        options
            .string(&["backend_type"])?
            .ok_or_else(|| {
                let error = Diagnostic::input("`backend_type` is required to locate the state")
                    .at(options.file.place());
                Box::new(error.hint(
                    "`local`, `http` and `s3` are read directly, without Terraform or OpenTofu",
                ))
            })?
            .to_lowercase();
    let settings = Value::from(options.dictionary("backend_config")?).reveal_deep();
    let mut config = Config::new();
    flatten_into("", &settings, &mut config);
    let (mut files, mut reason) = (Vec::new(), None);
    for file in options.strings("backend_config_files")? {
        let read_error = |e: std::io::Error| {
            options.service_error(
                Failure::new(format!("cannot read the backend's configuration {file}"))
                    .note(e.to_string()),
            )
        };
        let path =
            std::path::absolute(options.environment.expand_path(&file)).map_err(read_error)?;
        match parse_assignments(&formats::text::read(&path).map_err(read_error)?) {
            Some(assignments) => config.extend(assignments),
            None => reason = Some(format!("the syntax of {file}")),
        }
        files.push(path);
    }
    match feature_requiring_cli(&kind, &config).or(reason) {
        Some(reason) => {
            let text =
                terraform_cli::pull_from_backend(&kind, &settings, &files, &reason, options)?;
            parse_state(&text, &format!("the backend `{kind}`"), options)
        }
        None => {
            let workspace =
                options.environment.get("TF_WORKSPACE").filter(|name| *name != "default");
            fetch_directly(&kind, &config, Path::new(""), workspace, options)
        }
    }
}

/// Parses a backend configuration file of `name = "value"` lines and comments. Returns `None` if it
/// contains anything else, such as blocks or escapes.
fn parse_assignments(text: &str) -> Option<Config> {
    let is_comment =
        |text: &str| text.is_empty() || text.starts_with('#') || text.starts_with("//");
    let mut config = Config::new();
    for line in text.lines().map(str::trim).filter(|line| !is_comment(line)) {
        let (name, value) = line.split_once('=')?;
        let value = value.trim_start();
        let (value, rest) = match value.strip_prefix('"') {
            Some(quoted) => {
                quoted.split_once('"').filter(|(value, _)| !value.contains(['\\', '{']))?
            }
            None => value
                .split_at(value.find(|c: char| !c.is_ascii_alphanumeric()).unwrap_or(value.len())),
        };
        if !is_comment(rest.trim()) {
            return None;
        }
        config.insert(name.trim().to_owned(), value.to_owned());
    }
    Some(config)
}

/// Flattens nested dictionaries into dotted keys that start with `prefix`: `endpoints: {s3: …}`
/// becomes `endpoints.s3`. Skips nulls.
fn flatten_into(prefix: &str, value: &Value, output: &mut Config) {
    for (name, value) in value.as_map().into_iter().flatten() {
        match value.as_map() {
            Some(_) => flatten_into(&format!("{prefix}{name}."), value, output),
            None if matches!(value, Value::Null) => {}
            None => {
                output.insert(format!("{prefix}{name}"), value.reveal().to_string());
            }
        }
    }
}

/// Returns the directories in `project_path`.
fn projects(options: &Options<'_>) -> Result<Vec<PathBuf>> {
    Ok(options
        .strings_or("project_path", &["."])?
        .iter()
        .map(|path| options.environment.expand_path(path))
        .collect())
}

/// Returns the directory in which `terraform init` records a project's backend and workspace.
fn data_directory(project: &Path, options: &Options<'_>) -> PathBuf {
    project.join(options.environment.get("TF_DATA_DIR").unwrap_or(".terraform"))
}

/// Fetches the states of the projects in `project_path`, or reads `state_file` if it is set.
pub(super) fn fetch_project_states(options: &Options<'_>) -> Result<Value> {
    let file = options.string(&["state_file"])?;
    let mut states = Vec::new();
    for project in projects(options)? {
        states.push(match &file {
            Some(file) => {
                read_state_file(&project.join(options.environment.expand_path(file)), options)?
            }
            None => project_state(&project, options)?,
        });
    }
    Ok(Value::list(states))
}

/// Fetches the state of a project's selected workspace.
fn project_state(project: &Path, options: &Options<'_>) -> Result<Value> {
    let data = data_directory(project, options);
    // Treating an unreadable file as missing would select the default workspace or a stale state.
    let read_error = |name: &str, why: String| {
        options.service_error(
            Failure::new(format!("cannot read {}", data.join(name).display())).note(why),
        )
    };
    let read_data_file = |name: &str| match formats::text::read(data.join(name)) {
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => Ok(None),
        text => text.map(Some).map_err(|e| read_error(name, e.to_string())),
    };
    let selected_workspace = read_data_file("environment")?;
    let workspace = options
        .environment
        .get("TF_WORKSPACE")
        .or(selected_workspace.as_deref().map(str::trim))
        .filter(|name| !["", "default"].contains(name));
    let backend_state = match read_data_file("terraform.tfstate")? {
        Some(text) => {
            Value::parse_json(&text).map_err(|e| read_error("terraform.tfstate", e.to_string()))?
        }
        None => Value::Null,
    };
    let kind = super::get_path(&backend_state, "backend.type")
        .map_or_else(|| "local".to_owned(), |kind| kind.to_string());
    let mut config = Config::new();
    flatten_into(
        "",
        &super::get_path(&backend_state, "backend.config").unwrap_or_default(),
        &mut config,
    );
    match feature_requiring_cli(&kind, &config) {
        Some(reason) => {
            let text = terraform_cli::pull_from_project(project, &reason, options)?;
            parse_state(&text, &format!("the backend `{kind}`"), options)
        }
        None => fetch_directly(&kind, &config, project, workspace, options),
    }
}

/// Reads and parses a Terraform state file.
fn read_state_file(path: &Path, options: &Options<'_>) -> Result<Value> {
    let text = std::fs::read(path).map_err(|e| {
        let failure =
            Failure::new(format!("cannot read the state {}", path.display())).note(e.to_string());
        options.service_error(
            failure.hint("apply the project first, or specify the path of its state file"),
        )
    })?;
    parse_state(&text, &path.display().to_string(), options)
}

/// Parses a Terraform state, which must be unencrypted and in format version 4. `location` names
/// its origin in errors.
fn parse_state(text: &[u8], location: &str, options: &Options<'_>) -> Result<Value> {
    let invalid_state_error = |why: String| {
        options.service_error(
            Failure::new(format!("{location} is not a Terraform or OpenTofu state")).note(why),
        )
    };
    let state = Value::parse_json(&String::from_utf8_lossy(text))
        .map_err(|e| invalid_state_error(e.to_string()))?;
    match state.get("version").and_then(Value::as_int) {
        Some(4) => Ok(state),
        Some(version) => Err(invalid_state_error(format!(
            "its version is {version}, but only version 4, which newer releases write, is supported"
        ))),
        // OpenTofu can encrypt the state.
        None if state.get("encrypted_data").is_some() => Err(invalid_state_error(
            "it is encrypted; write it out with `tofu state pull`, and read that file".into(),
        )),
        None => Err(invalid_state_error("it has no `version`".into())),
    }
}

/// Fetches the state from one of the `DIRECT_BACKENDS`. `workspace` is `None` for the default one,
/// and local paths are relative to `project`.
fn fetch_directly(
    kind: &str,
    config: &Config,
    project: &Path,
    workspace: Option<&str>,
    options: &Options<'_>,
) -> Result<Value> {
    match (kind, workspace) {
        ("http", None) => fetch_from_http(config, options),
        ("http", Some(name)) => Err(options.service_error(Failure::new(format!(
            "the workspace `{name}` is selected, but the backend `http` has no workspaces"
        )))),
        ("s3", _) => fetch_from_s3(config, workspace, options),
        _ => read_state_file(
            &project.join(options.environment.expand_path(&local_state_path(config, workspace))),
            options,
        ),
    }
}

/// Returns the state path of a `local` backend. `path` applies only to the default workspace.
fn local_state_path(config: &Config, workspace: Option<&str>) -> String {
    let get = |name: &str| config.get(name).map(String::as_str).filter(|value| !value.is_empty());
    match workspace {
        Some(name) => format!(
            "{}/{name}/terraform.tfstate",
            get("workspace_dir").unwrap_or("terraform.tfstate.d")
        ),
        None => get("path").unwrap_or("terraform.tfstate").to_owned(),
    }
}

/// Returns a backend's setting `name`, or else the environment variable `variable`.
fn setting_or_env<'a>(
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
        setting_or_env(
            config,
            name,
            &format!("TF_HTTP_{}", name.to_uppercase()),
            &options.environment,
        )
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
    let response = services::send_idempotent(&request, &options.environment, |_| false)
        .map_err(|failure| options.service_error(*failure))?;
    let location = http::without_credentials(address);
    match response.status.unwrap_or_default() {
        200 => parse_state(&response.body, &location, options),
        204 | 404 => Err(options.service_error(
            Failure::new(format!("there is no state at {location}"))
                .hint("apply the project first"),
        )),
        status => {
            let failure = Failure::new(format!(
                "{location} did not return the state: {status} {}",
                response.reason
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
    let required = |name: &str| {
        get(name).ok_or_else(|| {
            options.service_error(Failure::new(format!("the backend `s3` needs a `{name}`")))
        })
    };
    let (bucket, key) = (required("bucket")?, required("key")?);
    let region = get("region")
        .or_else(|| options.environment.first_set(&["AWS_REGION", "AWS_DEFAULT_REGION"]))
        .unwrap_or("us-east-1");
    let url = get("endpoints.s3")
        .or_else(|| get("endpoint"))
        .or_else(|| options.environment.first_set(&["AWS_ENDPOINT_URL_S3", "AWS_S3_ENDPOINT"]));
    let owned_setting = |name: &str| get(name).map(str::to_owned);
    let credential_options = services::aws::CredentialOptions {
        key: owned_setting("access_key")
            .zip(owned_setting("secret_key"))
            .map(|(key, secret)| (key, secret, owned_setting("token"))),
        profile: owned_setting("profile"),
        role: owned_setting("assume_role.role_arn").or_else(|| owned_setting("role_arn")),
    };
    let credentials = aws_ec2::credentials(&credential_options, region, None, options)?;
    let client = aws_ec2::client("s3", region, url, &credential_options, &credentials, options);
    let path_style = client.endpoint.starts_with("http://")
        || ["use_path_style", "force_path_style"]
            .iter()
            .any(|name| get(name) == Some("true") || get(name) == Some("True"));
    let key = match workspace {
        Some(name) => format!("{}/{name}/{key}", get("workspace_key_prefix").unwrap_or("env:")),
        None => key.to_owned(),
    };
    let object = client
        .get_object(bucket, &key, path_style)
        .map_err(|failure| options.service_error(*failure))?;
    let location = format!("s3://{bucket}/{key}");
    let object = object.ok_or_else(|| {
        options.service_error(
            Failure::new(format!("there is no state at {location}"))
                .hint("apply the project first, or check `key`"),
        )
    })?;
    parse_state(&object, &location, options)
}
