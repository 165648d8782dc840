//! `community.hashi_vault`: HashiCorp Vault and OpenBao secrets.
//!
//! Source:
//! <https://docs.ansible.com/ansible/latest/collections/community/hashi_vault/docsite/lookup_guide.html>.

use super::{Settings, cached_response, delegate_to_collection, store_error};
use crate::template::lookups::Request;
use crate::template::values::errors::template_error;
use minijinja::Error;
use protocol::value::Value;
use services::Failure;
use services::vault::{Server, Session};
use std::path::PathBuf;
use std::time::Duration;

/// Returns an option from the term or call. Falls back to `ansible_hashi_vault_NAME`,
/// `ANSIBLE_HASHI_VAULT_NAME`, then the environment variables in `own`, which Vault's own tools
/// use.
fn option(settings: &Settings<'_>, names: &[&str], own: &[&str]) -> Result<Option<String>, Error> {
    let name = names.first().copied().unwrap_or_default();
    let (variable, upper) = (
        format!("ansible_hashi_vault_{name}"),
        format!("ANSIBLE_HASHI_VAULT_{}", name.to_uppercase()),
    );
    let environment: Vec<&str> =
        std::iter::once(upper.as_str()).chain(own.iter().copied()).collect();
    settings.text(names, &[&variable], &environment)
}

/// Authentication methods that only the Python collection supports.
const DELEGATED_AUTH_METHODS: [&str; 3] = ["aws_iam", "azure", "gcp"];

/// Returns a description of the configured `auth_method` if only the Python collection supports it
/// (`DELEGATED_AUTH_METHODS`), else `None`.
fn delegated_auth_method(request: &Request<'_>) -> Result<Option<String>, Error> {
    let of_term = request.texts().find_map(|term| {
        term.split_whitespace()
            .find_map(|word| word.strip_prefix("auth_method=").map(str::to_owned))
    });
    let method = match of_term {
        Some(method) => Some(method),
        None => option(&Settings::new(request), &["auth_method"], &[])?,
    };
    Ok(method
        .filter(|method| DELEGATED_AUTH_METHODS.contains(&method.as_str()))
        .map(|method| format!("the login `{method}`")))
}

/// A Vault server and the settings for authenticating to it.
struct VaultClient<'a> {
    settings: Settings<'a>,
    server: Server,
    /// The cache key that identifies this server and login.
    cache_key: String,
}

impl<'a> VaultClient<'a> {
    fn new(settings: Settings<'a>) -> Result<VaultClient<'a>, Error> {
        let url = settings.text(
            &["url"],
            &["ansible_hashi_vault_url", "ansible_hashi_vault_addr"],
            &["ANSIBLE_HASHI_VAULT_ADDR", "VAULT_ADDR", "BAO_ADDR"],
        )?;
        let url = url.ok_or_else(|| {
            store_error(
                Failure::new("the Vault server URL is not set")
                    .hint("set VAULT_ADDR, `ansible_hashi_vault_url` or the option `url`"),
                None,
            )
        })?;
        let unchecked = match settings.text(
            &["validate_certs"],
            &["ansible_hashi_vault_validate_certs"],
            &[],
        )? {
            Some(text) => matches!(text.to_lowercase().as_str(), "false" | "no" | "0" | "off"),
            None => {
                settings.around.flag("VAULT_SKIP_VERIFY") || settings.around.flag("BAO_SKIP_VERIFY")
            }
        };
        let path = |names: &[&str], own: &[&str]| {
            Ok::<_, Error>(option(&settings, names, own)?.map(|path| settings.around.path(&path)))
        };
        let certificate = path(&["cert_auth_public_key"], &[])?;
        let server = Server {
            url,
            namespace: option(&settings, &["namespace"], &["VAULT_NAMESPACE", "BAO_NAMESPACE"])?,
            ca: path(&["ca_cert", "cacert"], &["VAULT_CACERT", "BAO_CACERT"])?,
            unchecked,
            certificate: certificate
                .map(|file| Ok::<_, Error>((file, path(&["cert_auth_private_key"], &[])?)))
                .transpose()?,
            timeout: option(&settings, &["timeout"], &[])?
                .and_then(|text| text.parse().ok())
                .map(Duration::from_secs),
        };
        let cache_key = format!("{} {:?}", server.url, server.namespace);
        Ok(VaultClient { settings, server, cache_key })
    }

    /// Returns the Vault token for the configured `auth_method`, logging in at most once per run or
    /// lease. Returns `None` for the method `none`.
    fn token(&mut self) -> Result<Option<String>, Error> {
        let method =
            option(&self.settings, &["auth_method"], &[])?.unwrap_or_else(|| "token".into());
        let own = |name: &str| option(&self.settings, &[name], &[]);
        let needed = |name: &str| {
            own(name)?.ok_or_else(|| {
                template_error(format!("the Vault auth method `{method}` needs `{name}`"))
            })
        };
        let mut fields: Vec<(&str, String)> = Vec::new();
        let mut user = None;
        match method.as_str() {
            "none" => return Ok(None),
            "token" => {
                let token = option(&self.settings, &["token"], &["VAULT_TOKEN", "BAO_TOKEN"])?
                    .or_else(|| self.token_file());
                let token = token.ok_or_else(|| {
                    store_error(
                        Failure::new("no Vault token was found")
                            .hint("log in with `vault login`, or set VAULT_TOKEN"),
                        None,
                    )
                })?;
                self.cache_key += &token;
                return Ok(Some(token));
            }
            "userpass" | "ldap" => {
                user = Some(needed("username")?);
                fields.push(("password", needed("password")?));
            }
            "approle" => {
                fields.push(("role_id", needed("role_id")?));
                fields.extend(own("secret_id")?.map(|id| ("secret_id", id)));
            }
            "jwt" => {
                fields.push(("role", needed("role_id")?));
                fields.push(("jwt", needed("jwt")?));
            }
            "cert" => fields.extend(own("role_id")?.map(|name| ("name", name))),
            _ => {
                let known = "token, userpass, ldap, approle, jwt, cert or none";
                return Err(template_error(format!(
                    "the Vault auth method `{method}` is not supported; use {known}"
                )));
            }
        }
        let mount = own("mount_point")?;
        self.cache_key += &format!(" {method} {mount:?} {user:?} {fields:?}");
        let path = [mount.as_deref().unwrap_or(&method).trim_matches('/'), "login"]
            .into_iter()
            .chain(user.as_deref())
            .collect::<Vec<_>>();
        let answer =
            cached_response(self.settings.request, &format!("login {}", self.cache_key), || {
                let session =
                    Session { server: &self.server, token: None, around: &self.settings.around };
                let (token, time_to_live) = session.log_in(&path.join("/"), &fields)?;
                Ok((Value::from(token), time_to_live))
            })?;
        answer.map(|token| Some(token.to_string())).map_err(|failure| store_error(failure, None))
    }

    /// Returns the token in the file that `vault login` writes, by default `~/.vault-token`.
    fn token_file(&self) -> Option<String> {
        let text = |name: &str, default: &str| {
            option(&self.settings, &[name], &[])
                .ok()
                .flatten()
                .unwrap_or_else(|| default.to_owned())
        };
        let path: PathBuf = self
            .settings
            .around
            .path(&text("token_path", "~/"))
            .join(text("token_file", ".vault-token"));
        std::fs::read_to_string(path)
            .ok()
            .map(|token| token.trim().to_owned())
            .filter(|token| !token.is_empty())
    }

    /// Returns Vault's whole response for a path, cached for the run or its lease; `None` if the
    /// path does not exist.
    fn read(&self, path: &str, token: Option<&str>) -> Result<Option<Value>, Error> {
        let answer = cached_response(
            self.settings.request,
            &format!("vault {} {path}", self.cache_key),
            || {
                let response =
                    Session { server: &self.server, token, around: &self.settings.around }
                        .read(path)?;
                // A dynamic secret is valid only for the duration of its lease.
                let lease = response.as_ref().filter(|response| {
                    response["lease_id"].as_str().is_some_and(|id| !id.is_empty())
                });
                let time_to_live = lease
                    .and_then(|response| response["lease_duration"].as_u64())
                    .map(|seconds| Duration::from_secs(seconds * 9 / 10));
                Ok((
                    response.map_or(Value::Null, |response| Value::from_json(&response)),
                    time_to_live,
                ))
            },
        )?;
        match answer {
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

/// Returns the error for a path that does not exist in Vault. `ansible_message` is Ansible's wording of it.
fn missing_path_error(path: &str, ansible_message: String) -> Error {
    let failure = Failure::new(format!("Vault has no secret at `{path}`"));
    store_error(
        failure.hint(
            "KV version 2 paths have `data` after the engine's name, as in `secret/data/hello`",
        ),
        Some(ansible_message),
    )
}

/// Implements the `hashi_vault` lookup, whose terms look like `secret/data/hello:field token=…`.
pub(super) fn hashi_vault_lookup(request: &Request<'_>) -> Result<Vec<Value>, Error> {
    if let Some(login) = delegated_auth_method(request)? {
        return delegate_to_collection(request, "community.hashi_vault.hashi_vault", &login);
    }
    let mut out = Vec::new();
    for term in request.texts() {
        let mut settings = Settings::new(request);
        for (number, word) in term.split_whitespace().enumerate() {
            match word.split_once('=') {
                Some((name, value)) => settings.term.insert(name.to_owned(), value.to_owned()),
                None if number == 0 => settings.term.insert("secret".into(), word.to_owned()),
                None => {
                    return Err(template_error(format!(
                        "hashi_vault lookup plugin needs key=value pairs, but received {word}"
                    )));
                }
            };
        }
        let secret = settings
            .text(&["secret"], &[], &[])?
            .ok_or_else(|| template_error("the lookup `hashi_vault` needs the path of a secret"))?;
        let (path, field) = secret
            .split_once(':')
            .map_or((secret.as_str(), None), |(path, field)| (path, Some(field)));
        let format =
            settings.text(&["return_format", "as"], &[], &[])?.unwrap_or_else(|| "dict".into());
        let mut client = VaultClient::new(settings)?;
        let token = client.token()?;
        let response = client.read(path, token.as_deref())?;
        let response = response.ok_or_else(|| {
            missing_path_error(path, format!("The secret '{path}' doesn't seem to exist."))
        })?;
        if format == "raw" {
            out.push(response);
            continue;
        }
        let data = response.get("data").cloned().unwrap_or_default();
        // KV version 2 wraps the secret together with metadata.
        let inner = data
            .get("data")
            .filter(|inner| inner.as_map().is_some() && data.get("metadata").is_some())
            .cloned();
        let data = inner.unwrap_or(data);
        match (field, format.as_str()) {
            (Some(field), _) => {
                let words = || {
                    template_error(format!(
                        "The secret {path} does not contain the field '{field}'. for hashi_vault lookup"
                    ))
                };
                out.push(data.get(field).cloned().ok_or_else(words)?);
            }
            (None, "values") => {
                out.extend(data.as_map().into_iter().flat_map(|pairs| pairs.values().cloned()))
            }
            _ => out.push(data),
        }
    }
    Ok(out)
}

/// Reads each term's path for the lookup `name`, and converts each response with `shape`.
fn read_terms(
    name: &str,
    request: &Request<'_>,
    path: impl Fn(&str) -> String,
    shape: impl Fn(&str, Option<Value>) -> Result<Value, Error>,
) -> Result<Vec<Value>, Error> {
    if let Some(login) = delegated_auth_method(request)? {
        return delegate_to_collection(request, name, &login);
    }
    let mut client = VaultClient::new(Settings::new(request))?;
    let token = client.token()?;
    request.texts().map(|term| shape(&term, client.read(&path(&term), token.as_deref())?)).collect()
}

/// Implements the `vault_read` lookup: returns Vault's whole response for each path.
pub(super) fn read(request: &Request<'_>) -> Result<Vec<Value>, Error> {
    let found = |path: &str, response: Option<Value>| {
        response.ok_or_else(|| {
            missing_path_error(path, format!("The path '{path}' doesn't seem to exist."))
        })
    };
    read_terms("community.hashi_vault.vault_read", request, str::to_owned, found)
}

/// Implements the `vault_list` lookup: returns Vault's whole response to listing each path.
pub(super) fn list(request: &Request<'_>) -> Result<Vec<Value>, Error> {
    let found = |path: &str, response: Option<Value>| {
        response.ok_or_else(|| {
            missing_path_error(path, format!("The path '{path}' doesn't seem to exist."))
        })
    };
    read_terms(
        "community.hashi_vault.vault_list",
        request,
        |path| format!("{path}?list=true"),
        found,
    )
}

/// Returns the `engine_mount_point` option without surrounding slashes, or `default` if it is not
/// set.
fn engine_mount_point(request: &Request<'_>, default: &str) -> Result<String, Error> {
    let given = option(&Settings::new(request), &["engine_mount_point"], &[])?;
    Ok(given.as_deref().unwrap_or(default).trim_matches('/').to_owned())
}

/// Implements `vault_kv1_get`: reads a KV version 1 secret.
pub(super) fn kv1_get(request: &Request<'_>) -> Result<Vec<Value>, Error> {
    let engine = engine_mount_point(request, "kv")?;
    read_terms(
        "community.hashi_vault.vault_kv1_get",
        request,
        |term| format!("{engine}/{term}"),
        |term, response| {
            let response = response.ok_or_else(|| {
                missing_path_error(
                    &format!("{engine}/{term}"),
                    format!("Invalid or missing path ['{engine}/{term}']. Check the path."),
                )
            })?;
            let data = response.get("data").cloned().unwrap_or_default();
            let about = response
                .as_map()
                .into_iter()
                .flatten()
                .filter(|(name, _)| name.as_str() != Some("data"));
            let about: protocol::value::Map =
                about.map(|(name, value)| (name.clone(), value.clone())).collect();
            Ok(Value::map([
                ("raw", response.clone()),
                ("data", data.clone()),
                ("secret", data),
                ("metadata", about.into()),
            ]))
        },
    )
}

/// Implements `vault_kv2_get`: reads a KV version 2 secret, at `version` or else the latest
/// version.
pub(super) fn kv2_get(request: &Request<'_>) -> Result<Vec<Value>, Error> {
    let engine = engine_mount_point(request, "secret")?;
    let version =
        request.text("version")?.filter(|version| !matches!(version.as_str(), "" | "None"));
    let query = version.as_ref().map_or_else(String::new, |version| format!("?version={version}"));
    read_terms(
        "community.hashi_vault.vault_kv2_get",
        request,
        |term| format!("{engine}/data/{term}{query}"),
        |term, response| {
            let part = |name: &str| {
                response.as_ref().and_then(|response| response.get("data")?.get(name)).cloned()
            };
            // A deleted version still has metadata.
            let secret = part("data").filter(|secret| !matches!(secret, Value::Null)).ok_or_else(|| {
                let version = version.as_deref().unwrap_or("latest");
                let words =
                    format!("Invalid or missing path ['{term}'] with secret version '{version}'. Check the path or secret version.");
                missing_path_error(&format!("{engine}/data/{term}"), words)
            })?;
            let raw = response.clone().unwrap_or_default();
            let data = raw.get("data").cloned().unwrap_or_default();
            Ok(Value::map([
                ("raw", raw),
                ("data", data),
                ("secret", secret),
                ("metadata", part("metadata").unwrap_or_default()),
            ]))
        },
    )
}
