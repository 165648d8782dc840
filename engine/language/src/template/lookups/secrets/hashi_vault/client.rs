//! Connects and logs in to Vault, with the options that all Vault lookups share.

use super::retries::Retries;
use crate::configuration::OptionOrigin::{Argument, Env, Ini, IniPath, Variable};
use crate::configuration::expand_path;
use crate::template::lookups::secrets::{cached_response, store_error};
use crate::template::lookups::settings::LookupOptions;
use crate::template::values::errors::template_error;
use minijinja::Error;
use protocol::arguments::FromValue;
use protocol::value::{Map, Value};
use services::Failure;
use services::vault::{Server, Session};
use std::time::Duration;

/// The collection's section in `ansible.cfg`.
const SECTION: &str = "hashi_vault_collection";

/// The shared options. Those for AWS and Azure belong to auth methods that the collection handles.
pub(super) const OPTIONS: &[&str] = &[
    "auth_method",
    "aws_access_key",
    "aws_access_key_id",
    "aws_iam_server_id",
    "aws_profile",
    "aws_secret_access_key",
    "aws_secret_key",
    "aws_security_token",
    "azure_client_id",
    "azure_client_secret",
    "azure_resource",
    "azure_tenant_id",
    "boto_profile",
    "ca_cert",
    "cacert",
    "cert_auth_private_key",
    "cert_auth_public_key",
    "jwt",
    "mount_point",
    "namespace",
    "password",
    "proxies",
    "region",
    "retries",
    "retry_action",
    "role_id",
    "secret_id",
    "timeout",
    "token",
    "token_file",
    "token_path",
    "token_validate",
    "url",
    "username",
    "validate_certs",
];

const AUTH_METHODS: [&str; 10] =
    ["token", "userpass", "ldap", "approle", "jwt", "cert", "none", "aws_iam", "azure", "gcp"];

/// Returns an option from the term or call, `ansible_hashi_vault_NAME`, `ANSIBLE_HASHI_VAULT_NAME`
/// or `ansible.cfg`. The environment variables of Vault's own tools, `fallbacks`, come last.
fn vault_option(
    settings: &LookupOptions<'_>,
    name: &str,
    fallbacks: &[&str],
) -> Result<Option<Value>, Error> {
    let variable = format!("ansible_hashi_vault_{name}");
    let env = variable.to_uppercase();
    let mut origins = match name {
        "url" => vec![
            Argument(name),
            Variable("ansible_hashi_vault_addr"),
            Variable(&variable),
            Env("ANSIBLE_HASHI_VAULT_ADDR"),
        ],
        "ca_cert" => vec![Argument(name), Argument("cacert"), Variable(&variable), Env(&env)],
        "validate_certs" => vec![Argument(name), Variable(&variable)],
        _ => vec![Argument(name), Variable(&variable), Env(&env)],
    };
    match name {
        "jwt" | "password" | "secret_id" | "token" | "username" | "validate_certs" => {}
        "cert_auth_private_key" | "cert_auth_public_key" => origins.push(IniPath(SECTION, name)),
        _ => origins.push(Ini(SECTION, name)),
    }
    let value = settings.value(&origins)?;
    let value = value.or_else(|| settings.environment.first_set(fallbacks).map(Value::str));
    Ok(value.filter(|value| value.as_str() != Some("")))
}

fn string_option(
    settings: &LookupOptions<'_>,
    name: &str,
    fallbacks: &[&str],
) -> Result<Option<String>, Error> {
    Ok(vault_option(settings, name, fallbacks)?.map(|value| value.to_string()))
}

/// Returns a Vault option converted to `T`, such as a boolean or an integer.
fn typed_option<T: FromValue>(
    settings: &LookupOptions<'_>,
    name: &str,
) -> Result<Option<T>, Error> {
    let value = vault_option(settings, name, &[])?.map(|value| T::from_value(&value));
    value.transpose().map_err(|problem| template_error(format!("the option `{name}` {problem}")))
}

/// Returns an option that must be one of `choices`. The first choice is the default.
fn choice_option(
    settings: &LookupOptions<'_>,
    name: &str,
    choices: &[&'static str],
) -> Result<&'static str, Error> {
    let supplied = string_option(settings, name, &[])?;
    let is_chosen = |choice: &&str| supplied.as_deref().is_none_or(|supplied| supplied == *choice);
    choices.iter().copied().find(is_chosen).ok_or_else(|| {
        template_error(format!("the option `{name}` must be one of {}", choices.join(", ")))
    })
}

/// Returns the configured `auth_method`.
pub(super) fn auth_method(settings: &LookupOptions<'_>) -> Result<&'static str, Error> {
    choice_option(settings, "auth_method", &AUTH_METHODS)
}

/// Returns a value as a dictionary, if it is one or is a string of JSON or of `key=value` pairs.
pub(super) fn parse_dictionary(value: &Value) -> Option<Map> {
    let Some(text) = value.as_str() else { return value.as_map().cloned() };
    if text.trim_start().starts_with('{') {
        return Value::parse_json(text).ok()?.as_map().cloned();
    }
    let pairs = text.split([',', ' ']).filter(|pair| !pair.is_empty());
    pairs
        .map(|pair| pair.split_once('=').map(|(key, item)| (Value::str(key), Value::str(item))))
        .collect()
}

/// Makes the proxies in the option `proxies` override those of the environment.
fn apply_proxies(settings: &mut LookupOptions<'_>) -> Result<(), Error> {
    let Some(value) = vault_option(settings, "proxies", &[])? else { return Ok(()) };
    let proxies = parse_dictionary(&value).unwrap_or_else(|| {
        ["http", "https"].into_iter().map(|scheme| (Value::str(scheme), value.clone())).collect()
    });
    for (scheme, proxy) in &proxies {
        let (scheme, proxy) = (scheme.to_string(), proxy.as_str().unwrap_or_default());
        // The HTTP client would bypass a proxy that it cannot parse.
        let is_http = proxy
            .split_once("://")
            .is_none_or(|(proxy_scheme, _)| matches!(proxy_scheme, "http" | "https"));
        let is_url =
            proxy.chars().all(|c| c.is_ascii_alphanumeric() || "-._~:/@[]%!$&'()*+,;=".contains(c));
        if !matches!(scheme.as_str(), "http" | "https") || !is_http || !is_url {
            return Err(template_error(
                "the option `proxies` supports only the URLs of HTTP proxies, for `http` and `https`",
            ));
        }
        for (name, value) in [(format!("{scheme}_proxy"), proxy), ("no_proxy".to_owned(), "")] {
            settings.environment.set(&name, value);
            settings.environment.set(&name.to_uppercase(), value);
        }
    }
    Ok(())
}

/// Reads the server's URL, namespace, TLS settings and timeout. `unchecked` disables certificate
/// verification.
fn server_from_options(settings: &LookupOptions<'_>) -> Result<Server, Error> {
    let url = string_option(settings, "url", &["VAULT_ADDR", "BAO_ADDR"])?.ok_or_else(|| {
        let failure = Failure::new("the Vault server URL is not set");
        store_error(
            failure.hint("set VAULT_ADDR, `ansible_hashi_vault_url` or the option `url`"),
            None,
        )
    })?;
    let skips_verification = || {
        settings.environment.flag("VAULT_SKIP_VERIFY")
            || settings.environment.flag("BAO_SKIP_VERIFY")
    };
    let path = |name: &str, fallbacks: &[&str]| {
        Ok::<_, Error>(string_option(settings, name, fallbacks)?.map(|path| expand_path(&path)))
    };
    let key = path("cert_auth_private_key", &[])?;
    Ok(Server {
        url,
        namespace: string_option(settings, "namespace", &["VAULT_NAMESPACE", "BAO_NAMESPACE"])?,
        ca: path("ca_cert", &["VAULT_CACERT", "BAO_CACERT"])?,
        unchecked: typed_option::<bool>(settings, "validate_certs")?
            .map_or_else(skips_verification, |validates| !validates),
        certificate: path("cert_auth_public_key", &[])?.map(|certificate| (certificate, key)),
        timeout: typed_option::<i64>(settings, "timeout")?
            .map(|seconds| Duration::from_secs(seconds.max(1).unsigned_abs())),
    })
}

/// A Vault server and the token for it.
pub(super) struct VaultClient<'a> {
    settings: LookupOptions<'a>,
    server: Server,
    retries: Retries,
    warn_on_retry: bool,
    token: Option<String>,
}

impl<'a> VaultClient<'a> {
    /// Reads the options and obtains a token, logging in at most once per run or lease.
    pub(super) fn log_in(mut settings: LookupOptions<'a>) -> Result<VaultClient<'a>, Error> {
        apply_proxies(&mut settings)?;
        let mut client = VaultClient {
            server: server_from_options(&settings)?,
            retries: Retries::parse(vault_option(&settings, "retries", &[])?)?,
            warn_on_retry: choice_option(&settings, "retry_action", &["warn", "ignore"])? == "warn",
            token: None,
            settings,
        };
        match auth_method(&client.settings)? {
            "none" => {}
            "token" => {
                client.token = Some(client.configured_token()?);
                if typed_option::<bool>(&client.settings, "token_validate")? == Some(true) {
                    client.validate_token()?;
                }
            }
            method => client.token = Some(client.token_from_login(method)?),
        }
        Ok(client)
    }

    /// Returns the token from the options, or from the file that `vault login` writes.
    fn configured_token(&self) -> Result<String, Error> {
        if let Some(token) = string_option(&self.settings, "token", &["VAULT_TOKEN", "BAO_TOKEN"])?
        {
            return Ok(token);
        }
        let directory = string_option(&self.settings, "token_path", &[])?;
        let name = string_option(&self.settings, "token_file", &[])?;
        let path = expand_path(directory.as_deref().unwrap_or("~/"))
            .join(name.as_deref().unwrap_or(".vault-token"));
        let problem = match std::fs::read_to_string(&path) {
            Ok(token) if !token.trim().is_empty() => return Ok(token.trim().to_owned()),
            Ok(_) => "it is empty".to_owned(),
            Err(error) => error.to_string(),
        };
        let failure =
            Failure::new("no Vault token was found").note(format!("{}: {problem}", path.display()));
        Err(store_error(failure.hint("log in with `vault login`, or set VAULT_TOKEN"), None))
    }

    fn validate_token(&self) -> Result<(), Error> {
        let invalid = || Some("Invalid Vault Token Specified.".to_owned());
        match self.fetch("auth/token/lookup-self")? {
            Ok(Value::Null) => {
                Err(store_error(Failure::new("the Vault token is invalid"), invalid()))
            }
            Ok(_) => Ok(()),
            Err(failure) => {
                let ansible_message =
                    invalid().filter(|_| matches!(failure.status, Some(400 | 403)));
                Err(store_error(failure, ansible_message))
            }
        }
    }

    fn token_from_login(&self, method: &str) -> Result<String, Error> {
        let optional = |name: &str| string_option(&self.settings, name, &[]);
        let required = |name: &str| {
            optional(name)?.ok_or_else(|| {
                template_error(format!("the Vault auth method `{method}` needs `{name}`"))
            })
        };
        let mount = optional("mount_point")?;
        let mut path = format!("{}/login", mount.as_deref().unwrap_or(method).trim_matches('/'));
        let mut fields: Vec<(&str, String)> = Vec::new();
        match method {
            "approle" => {
                fields.push(("role_id", required("role_id")?));
                fields.extend(optional("secret_id")?.map(|id| ("secret_id", id)));
            }
            "jwt" => fields.extend([("role", required("role_id")?), ("jwt", required("jwt")?)]),
            "cert" => fields.extend(optional("role_id")?.map(|name| ("name", name))),
            _ => {
                path = format!("{path}/{}", required("username")?);
                fields.push(("password", required("password")?));
            }
        }
        let cache_key = format!("login {} {path} {fields:?}", self.cache_key_prefix());
        let response = cached_response(self.settings.request, &cache_key, || {
            let path = super::encode_name(&path);
            let (token, time_to_live) =
                self.with_retries("POST", |session| session.log_in(&path, &fields))?;
            Ok((Value::from(token), time_to_live))
        })?;
        response.map(|token| token.to_string()).map_err(|failure| store_error(failure, None))
    }

    /// Returns the part of a cache key that identifies the server and the credentials.
    fn cache_key_prefix(&self) -> String {
        let Server { url, namespace, ca, unchecked, certificate, timeout: _ } = &self.server;
        let proxies = ["http_proxy", "https_proxy"].map(|name| self.settings.environment.get(name));
        format!(
            "{url} {namespace:?} {ca:?} {unchecked} {certificate:?} {proxies:?} {:?}",
            self.token
        )
    }

    fn with_retries<T>(
        &self,
        method: &str,
        send: impl Fn(&Session<'_>) -> services::Result<T>,
    ) -> services::Result<T> {
        let session = Session {
            server: &self.server,
            token: self.token.as_deref(),
            around: &self.settings.environment,
        };
        self.retries.run(
            method,
            || send(&session),
            |failure| {
                if self.warn_on_retry {
                    self.settings.warn(format!("retrying a request to Vault: {}", failure.summary));
                }
            },
        )
    }

    /// Returns Vault's whole response for an encoded path, cached for the run or its lease. It is
    /// null if the path does not exist.
    fn fetch(&self, path: &str) -> Result<Result<Value, Failure>, Error> {
        cached_response(
            self.settings.request,
            &format!("vault {} {path}", self.cache_key_prefix()),
            || {
                let response = self.with_retries("GET", |session| session.read(path))?;
                // A dynamic secret is valid only for the duration of its lease.
                let time_to_live = response
                    .as_ref()
                    .filter(|response| {
                        response["lease_id"].as_str().is_some_and(|id| !id.is_empty())
                    })
                    .and_then(|response| response["lease_duration"].as_u64())
                    .map(|seconds| Duration::from_secs(seconds * 9 / 10));
                Ok((
                    response.map_or(Value::Null, |response| Value::from_json(&response)),
                    time_to_live,
                ))
            },
        )
    }

    /// Returns Vault's whole response for an encoded path, or `None` if the path does not exist.
    pub(super) fn read(&self, path: &str) -> Result<Option<Value>, Error> {
        match self.fetch(&path.replace("//", "/"))? {
            Ok(Value::Null) => Ok(None),
            Ok(response) => Ok(Some(response)),
            Err(failure) => {
                let ansible_message = (failure.status == Some(403))
                    .then(|| format!("Forbidden: Permission Denied to secret '{path}'."));
                Err(store_error(failure, ansible_message))
            }
        }
    }
}
