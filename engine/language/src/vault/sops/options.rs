//! The options that the lookup and the vars plugin of `community.sops` share.

use crate::configuration::{self, OptionOrigin};
use protocol::arguments::FromValue;
use protocol::value::Value;
use services::Environment;
use std::path::PathBuf;

/// The collection's section in `ansible.cfg`.
pub(super) const SECTION: &str = "community.sops";

/// What kind of value an option has, which decides how `ansible.cfg` sets it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Text,
    Path,
    /// It cannot be set in `ansible.cfg`.
    Credential,
}

/// Options, and the environment variables through which SOPS receives them.
const ENVIRONMENT_OPTIONS: [(&str, &str, Kind); 11] = [
    ("age_key", "SOPS_AGE_KEY", Kind::Credential),
    ("age_keyfile", "SOPS_AGE_KEY_FILE", Kind::Path),
    ("age_key_cmd", "SOPS_AGE_KEY_CMD", Kind::Text),
    ("age_ssh_private_keyfile", "SOPS_AGE_SSH_PRIVATE_KEY_FILE", Kind::Path),
    ("age_ssh_private_key_cmd", "SOPS_AGE_SSH_PRIVATE_KEY_CMD", Kind::Text),
    ("aws_profile", "AWS_PROFILE", Kind::Text),
    ("aws_access_key_id", "AWS_ACCESS_KEY_ID", Kind::Text),
    ("aws_secret_access_key", "AWS_SECRET_ACCESS_KEY", Kind::Credential),
    ("aws_session_token", "AWS_SESSION_TOKEN", Kind::Text),
    ("gcp_oauth_access_token", "GOOGLE_OAUTH_ACCESS_TOKEN", Kind::Credential),
    ("gcp_kms_client_type", "SOPS_GCP_KMS_CLIENT_TYPE", Kind::Text),
];

/// How to find the keys of a file, and how to run `sops`.
pub(crate) struct Options {
    /// The process environment with the options added.
    pub(super) environment: Environment,
    /// The program to run instead of `sops` on `PATH`.
    pub(super) program: Option<PathBuf>,
    /// Arguments for `sops` that the built-in decryption has no equivalent for.
    pub(super) arguments: Vec<String>,
    /// The name of an option that is set and that only `sops` can honour.
    pub(super) needs_program: Option<&'static str>,
}

impl Options {
    /// Returns the names of all options.
    pub(crate) fn names() -> Vec<&'static str> {
        let program_options =
            ["sops_binary", "config_path", "enable_local_keyservice", "keyservice"];
        ENVIRONMENT_OPTIONS.iter().map(|(name, ..)| *name).chain(program_options).collect()
    }

    /// Reads the options with `get`, which returns the value from the first origin that is set.
    /// `invalid` turns a message into an error.
    pub(crate) fn read<E>(
        get: impl Fn(&[OptionOrigin<'_>]) -> Result<Option<Value>, E>,
        invalid: impl Fn(String) -> E,
    ) -> Result<Options, E> {
        let value = |name: &str, kind: Kind| {
            let key = name.strip_prefix("sops_").unwrap_or(name);
            let (variable, env) =
                (format!("sops_{key}"), format!("ANSIBLE_SOPS_{}", key.to_uppercase()));
            let mut origins = vec![OptionOrigin::Argument(name), OptionOrigin::Variable(&variable)];
            if name == "aws_session_token" {
                origins.push(OptionOrigin::Variable("sops_session_token"));
            }
            origins.push(OptionOrigin::Env(&env));
            match kind {
                Kind::Text => origins.push(OptionOrigin::Ini(SECTION, key)),
                Kind::Path => origins.push(OptionOrigin::IniPath(SECTION, key)),
                Kind::Credential => {}
            }
            get(&origins)
        };
        let path = |value: Value| configuration::expand_path(&value.to_string());
        let mut environment = Environment::of_process();
        for (name, variable, kind) in ENVIRONMENT_OPTIONS {
            match value(name, kind)? {
                Some(found) if kind == Kind::Path => {
                    environment.set(variable, &path(found).to_string_lossy())
                }
                Some(found) => environment.set(variable, &found.to_string()),
                None => {}
            }
        }
        // A bare name is searched for on `PATH`, not beside `ansible.cfg`.
        let is_path = OptionOrigin::Ini(SECTION, "binary")
            .configured_value()
            .is_some_and(|it| it.contains('/'));
        let program =
            value("sops_binary", if is_path { Kind::Path } else { Kind::Text })?.map(path);
        let mut needs_program = program.as_ref().map(|_| "sops_binary");
        let mut arguments = Vec::new();
        if let Some(file) = value("config_path", Kind::Path)?.map(path) {
            arguments.extend(["--config".to_owned(), file.display().to_string()]);
            needs_program = Some("config_path");
        }
        if let Some(enabled) = value("enable_local_keyservice", Kind::Text)?
            && !bool::from_value(&enabled).map_err(|problem| {
                invalid(format!("the option `enable_local_keyservice` {problem}"))
            })?
        {
            arguments.push("--enable-local-keyservice=false".to_owned());
            needs_program = Some("enable_local_keyservice");
        }
        let addresses: Vec<String> = match value("keyservice", Kind::Text)? {
            Some(Value::List(items)) => items.iter().map(ToString::to_string).collect(),
            Some(text) => configuration::split_list(&text.to_string()),
            None => Vec::new(),
        };
        for address in addresses {
            arguments.extend(["--keyservice".to_owned(), address]);
            needs_program = Some("keyservice");
        }
        Ok(Options { environment, program, arguments, needs_program })
    }
}
