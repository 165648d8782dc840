//! `amazon.aws.ssm_parameter` and `amazon.aws.secretsmanager_secret`: Systems Manager parameters
//! and Secrets Manager secrets.
//!
//! Sources:
//! <https://docs.aws.amazon.com/systems-manager/latest/APIReference/API_GetParameter.html>,
//! <https://docs.aws.amazon.com/secretsmanager/latest/apireference/API_GetSecretValue.html>.

use super::{Settings, cached_response, store_error};
use crate::template::lookups::Request;
use crate::template::values::errors::template_error;
use data_encoding::BASE64;
use minijinja::Error;
use protocol::byte_text;
use protocol::value::{Map, Value};
use serde_json::{Value as Json, json};
use services::aws::{Chain, Chosen, Client, endpoint};
use services::{Failure, Result as Asked};

/// An AWS service and the credentials used to call it.
struct AwsService<'a> {
    settings: Settings<'a>,
    /// The service name used to look up endpoint settings.
    name: &'static str,
    chosen: Chosen,
    region: String,
    url: Option<String>,
}

impl<'a> AwsService<'a> {
    fn new(request: &'a Request<'a>, name: &'static str) -> Result<AwsService<'a>, Error> {
        let settings = Settings::new(request);
        let text = |names: &[&str], environment: &[&str]| settings.text(names, &[], environment);
        let key = text(&["access_key", "aws_access_key_id", "aws_access_key"], &[])?;
        let secret = text(&["secret_key", "aws_secret_access_key", "aws_secret_key"], &[])?;
        let token = text(&["session_token", "aws_session_token", "aws_security_token"], &[])?;
        let profile = text(&["profile", "aws_profile", "boto_profile"], &[])?;
        let chosen = Chosen {
            key: key.zip(secret).map(|(key, secret)| (key, secret, token)),
            profile,
            role: None,
        };
        let chain = Chain::new(&settings.around, "");
        let of_profile = || chain.profiles.get(chain.profile(&chosen), "region").map(str::to_owned);
        let region = text(&["region", "aws_region"], &["AWS_REGION", "AWS_DEFAULT_REGION"])?.or_else(of_profile).ok_or_else(|| {
            let failure = Failure::new("the AWS region is not set").hint("set the option `region`, or AWS_REGION");
            let words = "plugin requires a region and none was found in configuration, environment variables or module parameters";
            store_error(failure, Some(format!("The lookup {words}")))
        })?;
        let url = text(&["endpoint_url", "aws_endpoint_url"], &["AWS_URL"])?;
        Ok(AwsService { settings, name, chosen, region, url })
    }

    /// Calls `ask` with an authenticated AWS client, and caches the response for the run under the
    /// key `question`.
    fn cached_request(
        &self,
        question: &str,
        ask: impl FnOnce(&Client<'_>) -> Asked<Value>,
    ) -> Result<super::Answer, Error> {
        let identity = format!(
            "{} {} {:?} {:?} {:?}",
            self.name, self.region, self.url, self.chosen.key, self.chosen.profile
        );
        cached_response(self.settings.request, &format!("{identity} {question}"), || {
            let chain = Chain::new(&self.settings.around, &self.region);
            let default_value = || {
                endpoint(
                    self.name,
                    &self.region,
                    chain.profile(&self.chosen),
                    &chain.profiles,
                    &self.settings.around,
                )
            };
            let client = Client {
                service: if self.name == "ssm" { "ssm" } else { "secretsmanager" },
                region: self.region.clone(),
                endpoint: self.url.clone().unwrap_or_else(default_value),
                credentials: chain.find(&self.chosen)?,
                around: &self.settings.around,
            };
            ask(&client).map(|value| (value, None))
        })
    }

    /// Applies `on_missing`, `on_denied` and `on_deleted` to a response. Returns `None` for a
    /// failure whose option is `skip` or `warn`; otherwise returns the value or an error.
    fn apply_error_options(
        &self,
        answer: super::Answer,
        what: &str,
    ) -> Result<Option<Value>, Error> {
        let failure = match answer {
            Ok(value) => return Ok(Some(value)),
            Err(failure) => failure,
        };
        let (option, ansible_message) = match failure.code.as_deref() {
            Some("ParameterNotFound" | "ResourceNotFoundException") => {
                ("on_missing", Some(format!("Failed to find {what} (ResourceNotFound)")))
            }
            Some("AccessDeniedException" | "AccessDenied") => {
                ("on_denied", Some(format!("Failed to access {what} (AccessDenied)")))
            }
            Some("InvalidRequestException")
                if failure
                    .notes
                    .iter()
                    .any(|note| note.contains("marked") && note.contains("delet")) =>
            {
                ("on_deleted", Some(format!("Failed to find {what} (marked for deletion)")))
            }
            _ => return Err(store_error(failure, None)),
        };
        match self.settings.text(&[option], &[], &[])?.as_deref() {
            Some("skip" | "warn") => Ok(None),
            None | Some("error") => Err(store_error(failure, ansible_message)),
            Some(other) => Err(template_error(format!(
                "the option `{option}` must be error, skip or warn, not {other}"
            ))),
        }
    }
}

/// Calls a paginated AWS action until there is no new `NextToken`, and returns the items in `field`
/// from all pages.
fn fetch_all_pages(
    client: &Client<'_>,
    action: &str,
    mut body: Json,
    field: &str,
) -> Asked<Vec<Json>> {
    let mut found = Vec::new();
    loop {
        let mut page = client.json(action, &body)?;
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
pub(super) fn parameters(request: &Request<'_>) -> Result<Vec<Value>, Error> {
    let store = AwsService::new(request, "ssm")?;
    let flag = |name: &str, default_value: bool| store.settings.flag(name, default_value);
    let (decrypt, by_path, recursive) =
        (flag("decrypt", true)?, flag("bypath", false)?, flag("recursive", false)?);
    let (short, drop) = (flag("shortnames", false)?, flag("droppath", false)?);
    if short && drop {
        return Err(template_error(
            "shortnames and droppath are mutually exclusive. They cannot both be set to true.",
        ));
    }
    let mut out = Vec::new();
    for term in request.texts() {
        if !by_path {
            let answer = store.cached_request(&format!("{term} {decrypt}"), |client| {
                let response = client.json(
                    "AmazonSSM.GetParameter",
                    &json!({"Name": term, "WithDecryption": decrypt}),
                )?;
                Ok(Value::from(string_field(&response["Parameter"], "Value")))
            })?;
            out.push(
                store
                    .apply_error_options(answer, &format!("SSM parameter {term}"))?
                    .unwrap_or_default(),
            );
            continue;
        }
        let answer =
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
                Ok(Value::map(found.iter().map(|one| {
                    (string_field(one, "Name"), Value::from(string_field(one, "Value")))
                })))
            })?;
        let Some(found) =
            store.apply_error_options(answer, &format!("SSM parameter path {term}"))?
        else {
            out.push(Value::Null);
            continue;
        };
        let renamed = |name: &Value| match (name.to_string(), short, drop) {
            (name, true, _) => name.rsplit('/').next().unwrap_or_default().to_owned(),
            (name, _, true) => name.strip_prefix(term.as_str()).unwrap_or(&name).to_owned(),
            (name, ..) => name,
        };
        let found: Map = found
            .as_map()
            .into_iter()
            .flatten()
            .map(|(name, value)| (Value::from(renamed(name)), value.clone()))
            .collect();
        out.push(found.into());
    }
    Ok(out)
}

/// Implements `secretsmanager_secret`: returns a secret, a value inside it (`nested`), or all
/// secrets under a path (`bypath`).
pub(super) fn secrets(request: &Request<'_>) -> Result<Vec<Value>, Error> {
    let store = AwsService::new(request, "secrets manager")?;
    let flag = |name: &str| store.settings.flag(name, false);
    let (by_path, nested, join) = (flag("bypath")?, flag("nested")?, flag("join")?);
    let version = |name: &str| store.settings.text(&[name], &[], &[]);
    let (id, stage) = (version("version_id")?, version("version_stage")?);
    let mut out = Vec::new();
    for term in request.texts() {
        if by_path {
            let answer = store.cached_request(&format!("below {term}"), |client| {
                let body = json!({"Filters": [{"Key": "name", "Values": [term]}]});
                let names =
                    fetch_all_pages(client, "secretsmanager.ListSecrets", body, "SecretList")?;
                let names: Vec<String> =
                    names.iter().map(|secret| string_field(secret, "Name")).collect();
                let found = services::side_by_side(&names, |name| {
                    get_secret_value(client, &json!({"SecretId": name}))
                })?;
                Ok(Value::map(names.into_iter().zip(found)))
            })?;
            out.extend(store.apply_error_options(answer, &format!("secret path {term}"))?);
            continue;
        }
        let (name, key_path) = if nested {
            term.split_once('.').unwrap_or((term.as_str(), ""))
        } else {
            (term.as_str(), "")
        };
        let mut body = json!({"SecretId": name});
        for (field, value) in [("VersionId", &id), ("VersionStage", &stage)] {
            if let Some(value) = value {
                body[field] = json!(value);
            }
        }
        let answer =
            store.cached_request(&body.to_string(), |client| get_secret_value(client, &body))?;
        let Some(found) = store.apply_error_options(answer, &format!("secret {term}"))? else {
            continue;
        };
        if key_path.is_empty() {
            out.push(found);
            continue;
        }
        let inside = Value::parse_json(&found.to_string())
            .map_err(|_| template_error(format!("the secret {name} does not contain JSON")))?;
        let value = key_path.split('.').try_fold(inside, |at, key| at.get(key).cloned());
        out.push(value.ok_or_else(|| {
            template_error(format!(
                "Successfully retrieved secret but there exists no key {key_path} in the secret"
            ))
        })?);
    }
    Ok(if join {
        vec![Value::from(out.iter().map(ToString::to_string).collect::<String>())]
    } else {
        out
    })
}

/// Calls `GetSecretValue` and returns the secret's string, or its binary value decoded as text.
fn get_secret_value(client: &Client<'_>, body: &Json) -> Asked<Value> {
    let response = client.json("secretsmanager.GetSecretValue", body)?;
    if let Some(text) = response.get("SecretString").and_then(Json::as_str) {
        return Ok(Value::str(text));
    }
    let bytes =
        BASE64.decode(string_field(&response, "SecretBinary").as_bytes()).unwrap_or_default();
    Ok(Value::from(byte_text::lossless(&bytes)))
}
