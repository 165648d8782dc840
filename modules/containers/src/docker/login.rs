//! The `docker_login` module: manages registry credentials in the same place as the Docker CLI.

use crate::arguments;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use contract::module;
use host::clients::docker::DockerRequest;
use host::files::{Content, DesiredPath, Entry, Mode};
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use serde_json::{Value as Json, json};
use std::path::{Path, PathBuf};

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @paths [config_path];
        /// URL of the registry.
        registry_url ["registry", "url"]: String = "https://index.docker.io/v1/".to_string(),
        /// User name for the registry.
        username: Option<String>,
        /// Password or access token.
        password: Option<String>,
        /// Log in again even if the same credentials are already stored.
        reauthorize ["reauth"]: bool = false,
        /// Path of the Docker client configuration file.
        config_path ["dockercfg_path"]: Option<String>,
        /// Whether the user should be logged in.
        state: State = State::Present,
    } with docker connection
}

module! {
    name: "docker_login", collection: "community.docker", aliases: [], effects: World,
    resources: |task| {
        task.resources(Kind::File, "{config_path=~/.docker/config.json}")
            .entry("login", "to {registry_url=https://index.docker.io/v1/}")
    },
    doc: "Logs in to a registry. The credentials are stored in the Docker client configuration, \
          readable only by its owner, or in the credential helper that it names. Credentials that \
          are already stored are not verified again unless `reauthorize` is set.",
    examples: [
        r#"{"registry_url": "registry.example.org", "username": "ci", "password": "secret"}"#,
        r#"{"registry_url": "registry.example.org", "state": "absent"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let file = config_file(host, args.config_path.as_deref());
    let content = host.files().read(&file)?;
    let config: Json = match &content {
        Some(bytes) if !bytes.iter().all(u8::is_ascii_whitespace) => serde_json::from_slice(bytes)
            .map_err(|e| Failure::new(format!("{} is not JSON: {e}", file.display())))?,
        _ => json!({}),
    };
    let registry = args.registry_url.as_str();
    let helper = config["credHelpers"][registry]
        .as_str()
        .or(config["credsStore"].as_str())
        .map(str::to_string);
    let existing_login = match &helper {
        Some(helper) if args.state == State::Absent => {
            query_credential_helper(helper, registry, host)?
        }
        // A login that cannot be read is stored again.
        Some(helper) => query_credential_helper(helper, registry, host).unwrap_or_default(),
        None => stored_login(&config, registry),
    };
    if args.state == State::Absent {
        if existing_login.is_some() {
            store_or_erase_login(None, registry, helper.as_deref(), &config, &file, host)?;
        }
        return Ok(Outcome::new().with("login_result", Value::map::<&str>([])));
    }
    let (Some(user), Some(password)) = (&args.username, &args.password) else {
        return Err(ModuleError::failed(
            "state is present but all of the following are missing: username, password",
        ));
    };
    let login = (user.clone(), password.clone());
    if existing_login.as_ref() == Some(&login) && !args.reauthorize {
        let result = Value::map([
            ("username", Value::str(user)),
            ("serveraddress", Value::str(registry)),
            ("email", Value::Null),
        ]);
        return Ok(Outcome::new().with("login_result", result));
    }
    let engine = args.engine(host)?;
    let body =
        json!({"username": user, "password": password, "serveraddress": registry, "email": ""});
    let response = host.docker_modify(&engine, &DockerRequest::post("/auth", &body))?;
    let result = response
        .map(|a| a.require_success(&format!("Logging into {registry} for user {user} failed")))
        .transpose()?;
    if existing_login.as_ref() != Some(&login) {
        store_or_erase_login(Some(&login), registry, helper.as_deref(), &config, &file, host)?;
    }
    let outcome = Outcome::new();
    Ok(match result {
        Some(response) => outcome.with("login_result", super::json_to_value(&response.json())),
        None => outcome.with_unknown("login_result"),
    })
}

/// Stores a registry login, or erases it if `login` is `None`: through the credential helper if
/// there is one, otherwise in the configuration file.
fn store_or_erase_login(
    login: Option<&(String, String)>,
    registry: &str,
    helper: Option<&str>,
    config: &Json,
    file: &Path,
    host: &mut Host,
) -> Result<(), ModuleError> {
    if let Some(helper) = helper {
        let (verb, stdin) = match login {
            Some((user, password)) => (
                "store",
                json!({"ServerURL": registry, "Username": user, "Secret": password}).to_string(),
            ),
            None => ("erase", registry.to_string()),
        };
        let action = if login.is_some() { Action::Update } else { Action::Delete };
        let change = Change::new(action, Kind::Login, registry).field(
            "user",
            Value::Null,
            login.map(|(user, _)| user.clone()),
        );
        let command = Command {
            stdin: Some(stdin.into_bytes()),
            ..Command::new([format!("docker-credential-{helper}"), verb.to_string()])
        };
        return host.perform_change(change, Value::Null, |host| host.run_unrecorded(&[command]));
    }
    let mut after = config.clone();
    if !after["auths"].is_object() {
        after["auths"] = json!({});
    }
    match (login, after["auths"].as_object_mut()) {
        (Some((user, password)), Some(auths)) => {
            auths.insert(
                registry.to_string(),
                json!({"auth": STANDARD.encode(format!("{user}:{password}"))}),
            );
        }
        (None, Some(auths)) => {
            auths.shift_remove(registry);
        }
        _ => {}
    }
    if let Some(directory) = file.parent() {
        let desired = DesiredPath {
            entry: Some(Entry::Directory),
            mode: Some(Mode::Bits(0o700)),
            ..DesiredPath::default()
        };
        if host.files().stat_followed(directory)?.is_none() {
            host.files().converge(directory, &desired)?;
        }
    }
    let text = serde_json::to_string_pretty(&after).unwrap_or_default() + "\n";
    let entry = Some(Entry::File(Content::of(text.into_bytes())));
    host.files().converge(
        file,
        &DesiredPath { entry, mode: Some(Mode::Bits(0o600)), ..DesiredPath::default() },
    )?;
    Ok(())
}

/// Returns the path of Docker's client configuration: `explicit_path`, else
/// `$DOCKER_CONFIG/config.json`, else `~/.docker/config.json`.
pub(crate) fn config_file(host: &Host, explicit_path: Option<&str>) -> PathBuf {
    let path_from_env = || {
        host.env_var("DOCKER_CONFIG")
            .filter(|v| !v.is_empty())
            .map(|directory| Path::new(&directory).join("config.json"))
    };
    match explicit_path {
        Some(path) => host.expand_home(path),
        None => path_from_env().unwrap_or_else(|| host.expand_home("~/.docker/config.json")),
    }
}

/// Returns the user name and password stored for a registry under `auths` in Docker's
/// configuration.
pub(crate) fn stored_login(config: &Json, registry: &str) -> Option<(String, String)> {
    let normalize_registry = |name: &str| {
        name.trim_start_matches("https://")
            .trim_start_matches("http://")
            .trim_end_matches('/')
            .to_string()
    };
    let auths = config["auths"].as_object()?;
    let found = auths.get(registry).or_else(|| {
        auths
            .iter()
            .find(|(name, _)| normalize_registry(name) == normalize_registry(registry))
            .map(|(_, entry)| entry)
    })?;
    let decoded = STANDARD.decode(found["auth"].as_str()?).ok()?;
    let text = String::from_utf8(decoded).ok()?;
    text.split_once(':').map(|(user, password)| (user.to_string(), password.to_string()))
}

/// Returns the user name and password that a credential helper has for a registry.
pub(crate) fn query_credential_helper(
    helper: &str,
    registry: &str,
    host: &mut Host,
) -> Result<Option<(String, String)>, ModuleError> {
    let program = format!("docker-credential-{helper}");
    if helper.contains('/') || !host.has_program(&program) {
        return Ok(None);
    }
    let command = Command {
        stdin: Some(registry.as_bytes().to_vec()),
        ..Command::new([program.as_str(), "get"])
    };
    let output = host.query(&command)?;
    let output = host.require_answer_or_none(
        output,
        &format!("{program} cannot read the login"),
        |output| (output.stdout_text() + &output.stderr_text()).contains("credentials not found"),
    )?;
    let helper_output: Json = serde_json::from_slice(&output.stdout).unwrap_or_default();
    let part = |key: &str| helper_output[key].as_str().map(str::to_string);
    Ok(part("Username").zip(part("Secret")).filter(|_| output.success()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_logins() {
        let config = json!({"auths": {"https://index.docker.io/v1/": {"auth": STANDARD.encode("me:pass:word")}, "ghcr.io": {}}});
        let me = Some(("me".to_string(), "pass:word".to_string()));
        assert_eq!(stored_login(&config, "https://index.docker.io/v1/"), me);
        assert_eq!(stored_login(&config, "index.docker.io/v1"), me);
        assert_eq!(stored_login(&config, "ghcr.io"), None);
        assert_eq!(stored_login(&json!({}), "ghcr.io"), None);
    }
}
