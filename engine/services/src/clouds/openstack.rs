//! OpenStack authentication and service discovery.
//!
//! Sources:
//! <https://docs.openstack.org/api-ref/identity/v3/#password-authentication-with-scoped-authorization>
//! for tokens, <https://docs.openstack.org/openstacksdk/latest/user/config/configuration.html> for
//! cloud configuration.

use crate::{Api, Environment, Failure, Result};
use serde_json::{Map, Value as Json, json};

/// An authenticated session with a cloud.
pub struct Session<'a> {
    token: String,
    catalog: Json,
    region: Option<String>,
    interface: String,
    /// The cloud's entry in `clouds.yaml`.
    cloud: Json,
    environment: &'a Environment,
}

fn string_field<'j>(json: &'j Json, name: &str) -> Option<&'j str> {
    json.get(name).and_then(Json::as_str).filter(|text| !text.is_empty())
}

/// The values of `auth_type` that are supported, without the prefix `v3`.
const AUTH_TYPES: [&str; 3] = ["password", "token", "applicationcredential"];

/// Returns a boolean setting, which is a string if it comes from the environment.
fn flag(cloud: &Json, name: &str) -> Option<bool> {
    cloud[name].as_bool().or_else(|| {
        string_field(cloud, name)
            .map(|text| matches!(text.to_ascii_lowercase().as_str(), "true" | "1" | "yes"))
    })
}

/// Returns an unauthenticated client with a cloud's TLS settings.
fn client<'a>(
    title: &'static str,
    root: &str,
    cloud: &Json,
    environment: &'a Environment,
) -> Api<'a> {
    let path = |name: &str| string_field(cloud, name).map(|path| environment.expand_path(path));
    Api {
        validate_certs: flag(cloud, "verify") != Some(false)
            && flag(cloud, "insecure") != Some(true),
        ca_path: path("cacert"),
        client_certificate: path("cert").map(|certificate| (certificate, path("key"))),
        ..Api::new(title, root, environment)
    }
}

/// Builds Keystone's reference to a user or project (`kind`): by id, or by name and domain.
/// `domain_prefixes` lists the prefixes of the domain settings to try.
fn keystone_reference(auth: &Json, kind: &str, domain_prefixes: &[&str]) -> Option<Json> {
    if let Some(id) = string_field(auth, &format!("{kind}_id")) {
        return Some(json!({"id": id}));
    }
    let name = string_field(auth, &format!("{kind}_name"))
        .or_else(|| string_field(auth, if kind == "user" { "username" } else { "tenant_name" }))?;
    let domain = domain_prefixes.iter().find_map(|prefix| {
        let id = string_field(auth, &format!("{prefix}domain_id")).map(|id| json!({"id": id}));
        id.or_else(|| {
            string_field(auth, &format!("{prefix}domain_name")).map(|name| json!({"name": name}))
        })
    });
    Some(json!({"name": name, "domain": domain.unwrap_or_else(|| json!({"id": "default"}))}))
}

/// Builds the body of a Keystone v3 token request from a cloud's `auth` settings.
fn token_request_body(auth: &Json) -> Result<Json> {
    let missing_error = |missing: &str| {
        Box::new(Failure::new(format!("this cloud's `auth` settings lack {missing}")))
    };
    let user = || {
        let user_by_id = string_field(auth, "user_id").map(|id| json!({"id": id}));
        user_by_id
            .or_else(|| keystone_reference(auth, "user", &["user_", ""]))
            .ok_or_else(|| missing_error("a `username`"))
    };
    let (method, credentials) = if let Some(secret) =
        string_field(auth, "application_credential_secret")
    {
        let credentials = match string_field(auth, "application_credential_id") {
            Some(id) => json!({"id": id, "secret": secret}),
            None => {
                json!({"name": string_field(auth, "application_credential_name"), "secret": secret, "user": user()?})
            }
        };
        ("application_credential", credentials)
    } else if let Some(token) = string_field(auth, "token") {
        ("token", json!({"id": token}))
    } else {
        let mut user = user()?;
        user["password"] =
            json!(string_field(auth, "password").ok_or_else(|| missing_error("a `password`"))?);
        ("password", json!({"user": user}))
    };
    let mut body = json!({"identity": {"methods": [method]}});
    body["identity"][method] = credentials;
    let project = string_field(auth, "project_id")
        .or_else(|| string_field(auth, "tenant_id"))
        .map(|id| json!({"id": id}));
    let project = project.or_else(|| keystone_reference(auth, "project", &["project_", ""]));
    // Application credentials are already scoped to the project they were created in.
    if method != "application_credential" {
        if let Some(project) = project {
            body["scope"] = json!({"project": project});
        } else if string_field(auth, "system_scope").is_some() {
            body["scope"] = json!({"system": {"all": true}});
        } else if let Some(name) = string_field(auth, "domain_name") {
            body["scope"] = json!({"domain": {"name": name}});
        }
    }
    Ok(json!({"auth": body}))
}

impl<'a> Session<'a> {
    /// Logs in to a cloud using its entry in `clouds.yaml`.
    ///
    /// # Errors
    /// The entry is incomplete, the cloud is unreachable, or the login is rejected.
    pub fn open(
        name: &str,
        cloud: &Json,
        region: Option<&str>,
        environment: &'a Environment,
    ) -> Result<Session<'a>> {
        let auth = cloud.get("auth").cloned().unwrap_or_else(|| Json::Object(Map::new()));
        if let Some(kind) = string_field(cloud, "auth_type")
            .filter(|kind| !AUTH_TYPES.contains(&kind.trim_start_matches("v3")))
        {
            let failure = Failure::new(format!(
                "the `auth_type` {kind} of the cloud `{name}` is not supported"
            ));
            return Err(Box::new(
                failure.hint("use a password, a token or an application credential"),
            ));
        }
        let url = string_field(&auth, "auth_url").ok_or_else(|| {
            Box::new(Failure::new(format!("the cloud `{name}` has no `auth_url`")))
        })?;
        let url = url.trim_end_matches('/');
        let root = if url.ends_with("/v3") {
            url.to_owned()
        } else {
            format!("{}/v3", url.trim_end_matches("/v2.0"))
        };
        let api = client("OpenStack", &root, cloud, environment);
        let response = api.send(
            "POST",
            "/auth/tokens",
            Some(("application/json", token_request_body(&auth)?.to_string())),
        );
        let response = response.map_err(|failure| match failure.status {
            Some(401) => Box::new(
                failure
                    .note(format!("the cloud is `{name}`"))
                    .hint("check its entry in `clouds.yaml`"),
            ),
            _ => failure,
        })?;
        let token = response.header("x-subject-token").ok_or_else(|| {
            Box::new(Failure::new(format!("the cloud `{name}` returned no token")))
        })?;
        let catalog = crate::parse_json_body(&response)?
            .pointer_mut("/token/catalog")
            .map(Json::take)
            .unwrap_or_default();
        let interface = string_field(cloud, "interface")
            .or_else(|| string_field(cloud, "endpoint_type"))
            .unwrap_or("public")
            .trim_end_matches("URL")
            .to_owned();
        Ok(Session {
            token,
            catalog,
            region: region.map(str::to_owned),
            interface,
            cloud: cloud.clone(),
            environment,
        })
    }

    /// Returns an authenticated client for the catalogue's service of one of the types `kinds`, in
    /// the session's region and interface.
    ///
    /// # Errors
    /// The cloud has no such service in this region.
    pub fn service(&self, title: &'static str, kinds: &[&str]) -> Result<Api<'a>> {
        let services = self.catalog.as_array().into_iter().flatten();
        let endpoints = services
            .filter(|entry| string_field(entry, "type").is_some_and(|kind| kinds.contains(&kind)));
        let is_match = |entry: &&Json| {
            let is_in_region = self.region.as_deref().is_none_or(|region| {
                string_field(entry, "region_id").or_else(|| string_field(entry, "region"))
                    == Some(region)
            });
            is_in_region && string_field(entry, "interface") == Some(self.interface.as_str())
        };
        let found = endpoints
            .filter_map(|entry| entry.get("endpoints")?.as_array())
            .flatten()
            .find(is_match)
            .and_then(|entry| string_field(entry, "url"));
        let configured = kinds.iter().find_map(|kind| {
            string_field(&self.cloud, &format!("{}_endpoint_override", kind.replace('-', "_")))
        });
        let found = configured.or(found).ok_or_else(|| {
            let region_suffix = self
                .region
                .as_deref()
                .map_or_else(String::new, |region| format!(" in the region `{region}`"));
            Box::new(Failure::new(format!(
                "the cloud has no service `{}`{region_suffix}",
                kinds.first().copied().unwrap_or_default()
            )))
        })?;
        let headers = vec![("X-Auth-Token".to_owned(), self.token.clone())];
        Ok(Api { headers, ..client(title, found, &self.cloud, self.environment) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_authentication_methods() {
        let output = |auth: Json| token_request_body(&auth).unwrap()["auth"].take();
        let password = output(
            json!({"username": "u", "password": "p", "project_name": "q", "user_domain_name": "D", "project_domain_id": "e"}),
        );
        assert_eq!(
            password["identity"]["password"]["user"],
            json!({"name": "u", "domain": {"name": "D"}, "password": "p"})
        );
        assert_eq!(password["scope"], json!({"project": {"name": "q", "domain": {"id": "e"}}}));
        let application = output(
            json!({"application_credential_id": "i", "application_credential_secret": "s", "project_id": "x"}),
        );
        assert_eq!(
            application["identity"]["application_credential"],
            json!({"id": "i", "secret": "s"})
        );
        assert!(application.get("scope").is_none());
        assert_eq!(
            token_request_body(&json!({"username": "u"})).unwrap_err().summary,
            "this cloud's `auth` settings lack a `password`"
        );
    }
}
