//! `amazon.aws.ssm_parameter` and `amazon.aws.secretsmanager_secret`: Systems Manager parameters
//! and Secrets Manager secrets.
//!
//! Sources:
//! <https://docs.aws.amazon.com/systems-manager/latest/APIReference/API_GetParameter.html>,
//! <https://docs.aws.amazon.com/secretsmanager/latest/apireference/API_GetSecretValue.html>.

use super::{StoreResponse, cached_response, store_error};
use crate::configuration::OptionOrigin::{Argument, Env};
use crate::template::lookups::LookupRequest;
use crate::template::lookups::settings::LookupOptions;
use crate::template::values::errors::template_error;
use base64::prelude::{BASE64_STANDARD, Engine};
use minijinja::Error;
use protocol::byte_text;
use protocol::value::{Map, Value};
use serde_json::{Value as Json, json};
use services::aws::{Client, CredentialChain, CredentialOptions, resolve_endpoint};
use services::{Failure, Result as ServiceResult};

const ACCESS_KEY: &[&str] = &["access_key", "aws_access_key_id", "aws_access_key"];
const SECRET_KEY: &[&str] = &["secret_key", "aws_secret_access_key", "aws_secret_key"];
const SESSION_TOKEN: &[&str] = &["session_token", "aws_session_token", "aws_security_token"];
const PROFILE: &[&str] = &["profile", "aws_profile", "boto_profile"];
const REGION: &[&str] = &["region", "aws_region"];
const ENDPOINT_URL: &[&str] = &["endpoint_url", "aws_endpoint_url"];

/// Returns the credentials that the options select. Each part of a key may come from an argument or
/// from the environment.
fn read_auth_options(settings: &LookupOptions<'_>) -> Result<CredentialOptions, Error> {
    if let Some(profile) = settings.argument(PROFILE)? {
        if settings.argument(ACCESS_KEY)?.is_some() || settings.argument(SECRET_KEY)?.is_some() {
            return Err(template_error("set `profile` or `access_key`, not both"));
        }
        return Ok(CredentialOptions { profile: Some(profile), ..CredentialOptions::default() });
    }
    let part = |names: &[&str], variables: &[&str]| {
        let arguments = names.iter().map(|name| Argument(name));
        settings
            .string(&arguments.chain(variables.iter().map(|name| Env(name))).collect::<Vec<_>>())
    };
    let key = part(ACCESS_KEY, &["AWS_ACCESS_KEY", "AWS_ACCESS_KEY_ID"])?;
    let secret = part(SECRET_KEY, &["AWS_SECRET_KEY", "AWS_SECRET_ACCESS_KEY"])?;
    let token = part(SESSION_TOKEN, &["AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN"])?;
    match (key, secret) {
        (Some(key), Some(secret)) => Ok(CredentialOptions {
            key: Some((key, secret, token)),
            ..CredentialOptions::default()
        }),
        (None, None) => Ok(CredentialOptions::default()),
        // Other credentials could belong to another account.
        _ => Err(template_error("set both `access_key` and `secret_key`, or neither")),
    }
}

/// An AWS service and the credentials used to call it.
struct AwsService<'a> {
    settings: LookupOptions<'a>,
    /// The service name used to look up endpoint settings.
    name: &'static str,
    auth_options: CredentialOptions,
    region: String,
    url: Option<String>,
}

impl<'a> AwsService<'a> {
    /// Reads the options of a lookup. `specific_options` are those that the other AWS lookup lacks.
    fn new(
        request: &'a LookupRequest<'a>,
        name: &'static str,
        lookup: &str,
        specific_options: &[&str],
    ) -> Result<AwsService<'a>, Error> {
        let settings = LookupOptions::new(request);
        let shared: &[&str] = &["bypath", "on_missing", "on_denied"];
        settings.warn_unknown_options(
            lookup,
            &[
                ACCESS_KEY,
                SECRET_KEY,
                SESSION_TOKEN,
                PROFILE,
                REGION,
                ENDPOINT_URL,
                shared,
                specific_options,
            ],
        );
        let text = |names: &[&str], variables: &[&str]| {
            let in_environment = || settings.environment.first_set(variables).map(str::to_owned);
            Ok::<_, Error>(settings.argument(names)?.or_else(in_environment))
        };
        let auth_options = read_auth_options(&settings)?;
        let chain = CredentialChain::new(&settings.environment, "");
        let profile_region =
            || chain.profiles.get(chain.profile(&auth_options), "region").map(str::to_owned);
        let region = text(REGION, &["AWS_REGION", "AWS_DEFAULT_REGION"])?.or_else(profile_region).ok_or_else(|| {
            let failure = Failure::new("the AWS region is not set").hint("set the option `region`, or AWS_REGION");
            let ansible_message = "plugin requires a region and none was found in configuration, environment variables or module parameters";
            store_error(failure, Some(format!("The lookup {ansible_message}")))
        })?;
        let url = text(ENDPOINT_URL, &["AWS_URL"])?;
        Ok(AwsService { settings, name, auth_options, region, url })
    }

    /// Calls `send` with an authenticated AWS client, and caches the response for the run under the
    /// key `cache_key`.
    fn cached_request(
        &self,
        cache_key: &str,
        send: impl FnOnce(&Client<'_>) -> ServiceResult<Value>,
    ) -> Result<StoreResponse, Error> {
        let identity = format!(
            "{} {} {:?} {:?} {:?}",
            self.name, self.region, self.url, self.auth_options.key, self.auth_options.profile
        );
        cached_response(self.settings.request, &format!("{identity} {cache_key}"), || {
            let chain = CredentialChain::new(&self.settings.environment, &self.region);
            let default_endpoint = || {
                resolve_endpoint(
                    self.name,
                    &self.region,
                    chain.profile(&self.auth_options),
                    &chain.profiles,
                    &self.settings.environment,
                )
            };
            let client = Client {
                service: if self.name == "ssm" { "ssm" } else { "secretsmanager" },
                region: self.region.clone(),
                endpoint: self.url.clone().unwrap_or_else(default_endpoint),
                credentials: chain.resolve(&self.auth_options)?,
                around: &self.settings.environment,
            };
            send(&client).map(|value| (value, None))
        })
    }

    /// Applies `on_missing`, `on_denied` and `on_deleted` to a response. Returns `None` for a
    /// failure whose option is `skip` or `warn`; otherwise returns the value or an error.
    fn apply_error_options(
        &self,
        outcome: StoreResponse,
        subject: &str,
    ) -> Result<Option<Value>, Error> {
        let failure = match outcome {
            Ok(value) => return Ok(Some(value)),
            Err(failure) => failure,
        };
        let Some((option, problem)) = error_option_for(&failure) else {
            return Err(store_error(failure, None));
        };
        if self.should_skip(option, format!("skipped {subject}: {}", failure.summary))? {
            return Ok(None);
        }
        let verb = if option == "on_denied" { "access" } else { "find" };
        Err(store_error(failure, Some(format!("Failed to {verb} {subject} ({problem})"))))
    }

    /// Returns true if an option such as `on_missing` is `skip` or `warn`, and warns if it should.
    fn should_skip(&self, option: &str, warning: String) -> Result<bool, Error> {
        let action = self.settings.choice(&[Argument(option)], &["error", "skip", "warn"])?;
        if action == "warn" {
            self.settings.warn(warning);
        }
        Ok(action != "error")
    }
}

/// Returns the option that decides whether a failure is an error, and Ansible's term for the
/// failure.
fn error_option_for(failure: &Failure) -> Option<(&'static str, &'static str)> {
    // A pending deletion has no code of its own.
    let is_deleted = |note: &String| note.contains("marked") && note.contains("delet");
    match failure.code.as_deref()? {
        "ParameterNotFound" | "ResourceNotFoundException" => {
            Some(("on_missing", "ResourceNotFound"))
        }
        "AccessDeniedException" | "AccessDenied" => Some(("on_denied", "AccessDenied")),
        "InvalidRequestException" if failure.notes.iter().any(is_deleted) => {
            Some(("on_deleted", "marked for deletion"))
        }
        _ => None,
    }
}

/// Calls a paginated AWS action until there is no new `NextToken`, and returns the items in `field`
/// from all pages.
fn fetch_all_pages(
    client: &Client<'_>,
    action: &str,
    mut body: Json,
    field: &str,
) -> ServiceResult<Vec<Json>> {
    let mut found = Vec::new();
    loop {
        let mut page = client.call_json(action, &body)?;
        found.extend(
            page.get_mut(field)
                .and_then(Json::as_array_mut)
                .map(std::mem::take)
                .unwrap_or_default(),
        );
        match page.get_mut("NextToken").map(Json::take).filter(Json::is_string) {
            Some(next) if body.get("NextToken") != Some(&next) => body["NextToken"] = next,
            _ => return Ok(found),
        }
    }
}

fn string_field(json: &Json, name: &str) -> String {
    json.get(name).and_then(Json::as_str).unwrap_or_default().to_owned()
}

/// Implements `ssm_parameter`: returns a parameter, or with `bypath` all parameters under a path.
pub(super) fn ssm_parameter_lookup(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let store = AwsService::new(
        request,
        "ssm",
        "ssm_parameter",
        &["decrypt", "recursive", "shortnames", "droppath"],
    )?;
    let flag = |name: &str, default_value: bool| store.settings.flag(name, default_value);
    let (decrypt, by_path, recursive) =
        (flag("decrypt", true)?, flag("bypath", false)?, flag("recursive", false)?);
    let (short_names, drop_path) = (flag("shortnames", false)?, flag("droppath", false)?);
    if short_names && drop_path {
        return Err(template_error(
            "shortnames and droppath are mutually exclusive. They cannot both be set to true.",
        ));
    }
    let mut out = Vec::new();
    for term in request.term_strings() {
        if !by_path {
            let outcome = store.cached_request(&format!("{term} {decrypt}"), |client| {
                let response = client.call_json(
                    "AmazonSSM.GetParameter",
                    &json!({"Name": term, "WithDecryption": decrypt}),
                )?;
                Ok(Value::from(string_field(&response["Parameter"], "Value")))
            })?;
            out.push(
                store
                    .apply_error_options(outcome, &format!("SSM parameter {term}"))?
                    .unwrap_or_default(),
            );
            continue;
        }
        let outcome =
            store.cached_request(&format!("{term} {decrypt} below {recursive}"), |client| {
                let body = json!({"Path": term, "Recursive": recursive, "WithDecryption": decrypt});
                let found =
                    fetch_all_pages(client, "AmazonSSM.GetParametersByPath", body, "Parameters")?;
                if found.is_empty() {
                    return Err(Box::new(
                        Failure::new(format!("there is no parameter below {term}"))
                            .code("ParameterNotFound"),
                    ));
                }
                Ok(Value::map(found.iter().map(|parameter| {
                    (string_field(parameter, "Name"), Value::from(string_field(parameter, "Value")))
                })))
            })?;
        let Some(found) =
            store.apply_error_options(outcome, &format!("SSM parameter path {term}"))?
        else {
            out.push(Map::default().into());
            continue;
        };
        let rename = |name: &Value| match (name.to_string(), short_names, drop_path) {
            (name, true, _) => name.rsplit('/').next().unwrap_or_default().to_owned(),
            (name, _, true) => name.replace(term.as_str(), ""),
            (name, ..) => name,
        };
        let found: Map = found
            .as_map()
            .into_iter()
            .flatten()
            .map(|(name, value)| (Value::from(rename(name)), value.clone()))
            .collect();
        out.push(found.into());
    }
    Ok(out)
}

/// Implements `secretsmanager_secret`: returns a secret, a value inside it (`nested`), or all
/// secrets under a path (`bypath`).
pub(super) fn secretsmanager_lookup(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let store = AwsService::new(
        request,
        "secrets manager",
        "secretsmanager_secret",
        &["nested", "join", "on_deleted", "version_id", "version_stage"],
    )?;
    let flag = |name: &str| store.settings.flag(name, false);
    let (by_path, nested, join) = (flag("bypath")?, flag("nested")?, flag("join")?);
    if by_path {
        return request.term_strings().map(|path| secrets_below(&store, &path)).collect();
    }
    let version = |name: &str| store.settings.argument(&[name]);
    let (id, stage) = (version("version_id")?, version("version_stage")?);
    let mut out = Vec::new();
    for term in request.term_strings() {
        let (name, key_path) = match term.split_once('.') {
            _ if !nested => (term.as_str(), ""),
            Some(parts) => parts,
            None => {
                return Err(template_error("with `nested`, a term must look like `secret.key`"));
            }
        };
        let mut body = json!({"SecretId": name});
        for (field, value) in [("VersionId", &id), ("VersionStage", &stage)] {
            if let Some(value) = value {
                body[field] = json!(value);
            }
        }
        let outcome =
            store.cached_request(&body.to_string(), |client| get_secret_value(client, &body))?;
        let Some(found) = store.apply_error_options(outcome, &format!("secret {term}"))? else {
            continue;
        };
        let found =
            if nested { nested_value(&store, name, &found, key_path)? } else { Some(found) };
        out.extend(found.filter(Value::truthy));
    }
    Ok(if join {
        vec![Value::from(out.iter().map(ToString::to_string).collect::<String>())]
    } else {
        out
    })
}

/// Returns the value at a dotted path inside a JSON secret, as a string. Returns `None` if it is
/// missing and `on_missing` allows that.
fn nested_value(
    store: &AwsService<'_>,
    name: &str,
    secret: &Value,
    key_path: &str,
) -> Result<Option<Value>, Error> {
    let root = Value::parse_json(&secret.to_string())
        .map_err(|_| template_error(format!("the secret {name} does not contain JSON")))?;
    match key_path.split('.').try_fold(&root, |parent, key| parent.get(key)) {
        Some(value) => Ok(Some(Value::from(value.to_string()))),
        None if store.should_skip(
            "on_missing",
            format!("skipped {key_path}: the secret {name} has no such key"),
        )? =>
        {
            Ok(None)
        }
        None => Err(template_error(format!(
            "Successfully retrieved secret but there exists no key {key_path} in the secret"
        ))),
    }
}

/// Returns the secrets whose names start with `path`, by name. One that is skipped is null.
fn secrets_below(store: &AwsService<'_>, path: &str) -> Result<Value, Error> {
    let outcome = store.cached_request(&format!("below {path}"), |client| {
        let body = json!({"Filters": [{"Key": "name", "Values": [path]}]});
        let listed = fetch_all_pages(client, "secretsmanager.ListSecrets", body, "SecretList")?;
        let names: Vec<String> = listed.iter().map(|secret| string_field(secret, "Name")).collect();
        let values = services::map_parallel(&names, |name| {
            match get_secret_value(client, &json!({"SecretId": name})) {
                Err(failure) if error_option_for(&failure).is_some() => Ok(Value::Null),
                result => result,
            }
        })?;
        Ok(Value::map(names.into_iter().zip(values)))
    })?;
    let found = outcome.map_err(|failure| store_error(failure, None))?;
    let mut secrets = found.as_map().cloned().unwrap_or_default();
    // Failures are not cached, so ask again to apply the options of this call to them.
    for (name, value) in secrets.iter_mut().filter(|(_, value)| matches!(value, Value::Null)) {
        let body = json!({"SecretId": name.to_string()});
        let outcome =
            store.cached_request(&body.to_string(), |client| get_secret_value(client, &body))?;
        *value = store.apply_error_options(outcome, &format!("secret {name}"))?.unwrap_or_default();
    }
    Ok(secrets.into())
}

/// Calls `GetSecretValue` and returns the secret's string, or its binary value decoded as text.
fn get_secret_value(client: &Client<'_>, body: &Json) -> ServiceResult<Value> {
    let response = client.call_json("secretsmanager.GetSecretValue", body)?;
    if let Some(text) = response.get("SecretString").and_then(Json::as_str) {
        return Ok(Value::str(text));
    }
    let bytes = BASE64_STANDARD
        .decode(string_field(&response, "SecretBinary").as_bytes())
        .map_err(|e| Failure::new("the binary secret is not valid Base64").note(e.to_string()))?;
    Ok(Value::from(byte_text::decode_lossless(&bytes)))
}
