//! Azure authentication and endpoints.
//!
//! Sources:
//! <https://learn.microsoft.com/en-us/entra/identity-platform/v2-oauth2-client-creds-grant-flow>
//! for tokens,
//! <https://learn.microsoft.com/en-us/entra/identity/managed-identities-azure-resources/how-to-use-vm-token>
//! for managed identities,
//! <https://docs.ansible.com/ansible/latest/scenario_guides/guide_azure.html> for environment
//! variables and the credentials file.

use super::oauth;
use crate::{Api, Environment, Failure, Result, percent_encode};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use formats::python_ini;
use host::clients::http::{self, Request};
use ring::digest;
use serde_json::{Value as Json, json};
use std::collections::HashMap;
use std::process::Command;
use std::time::Duration;

/// The authentication options, each with its equivalent environment variables.
pub const AUTH_OPTIONS: [(&str, &[&str]); 13] = [
    ("subscription_id", &["AZURE_SUBSCRIPTION_ID"]),
    ("client_id", &["AZURE_CLIENT_ID"]),
    ("secret", &["AZURE_SECRET", "AZURE_CLIENT_SECRET"]),
    ("tenant", &["AZURE_TENANT", "AZURE_TENANT_ID"]),
    ("ad_user", &["AZURE_AD_USER"]),
    ("password", &["AZURE_PASSWORD"]),
    ("cloud_environment", &["AZURE_CLOUD_ENVIRONMENT"]),
    ("adfs_authority_url", &["AZURE_ADFS_AUTHORITY_URL"]),
    ("oidc_token", &["AZURE_FEDERATED_TOKEN"]),
    ("oidc_token_file_path", &["AZURE_FEDERATED_TOKEN_FILE"]),
    ("x509_certificate_path", &["AZURE_X509_CERTIFICATE_PATH"]),
    ("thumbprint", &["AZURE_THUMBPRINT"]),
    ("cert_validation_mode", &["AZURE_CERT_VALIDATION_MODE", "AZURE_CERT_VALIDATION"]),
];

/// The authentication options that the user has set, such as in an inventory file.
#[derive(Clone, Default)]
pub struct CredentialOptions {
    /// `auto`, `cli`, `credential_file`, `env` or `msi`.
    pub source: Option<String>,
    /// The profile to use from the credentials file.
    pub profile: Option<String>,
    /// Explicitly set options, keyed by the names in [`AUTH_OPTIONS`].
    pub fields: HashMap<&'static str, String>,
}

/// An Azure cloud's login endpoint, Resource Manager endpoint and Key Vault DNS suffix.
struct Cloud {
    login_url: String,
    resource_manager_url: String,
    key_vault_suffix: String,
}

/// How the access token is obtained.
#[derive(Debug, PartialEq, Eq)]
enum AuthMethod {
    ConfiguredCredentials,
    Cli,
    ManagedIdentity,
}

/// An Azure account and its credentials.
pub struct Account<'a> {
    fields: HashMap<&'static str, String>,
    auth_method: AuthMethod,
    /// The subscription that `az account set` selected, if the Azure CLI provides the login.
    active_subscription: Option<String>,
    cloud: Cloud,
    environment: &'a Environment,
}

/// Returns whether these fields are enough to log in.
fn has_credentials(fields: &HashMap<&'static str, String>) -> bool {
    let has = |name: &str| fields.contains_key(name);
    let has_secret = ["secret", "oidc_token", "oidc_token_file_path", "x509_certificate_path"]
        .into_iter()
        .any(has);
    has("client_id") && has("tenant") && has_secret || has("ad_user") && has("password")
}

impl<'a> Account<'a> {
    /// Looks for credentials in the options, the environment and `~/.azure/credentials`, then falls
    /// back to the Azure CLI (`az`).
    ///
    /// # Errors
    /// No credentials are found, or the cloud is unknown.
    pub fn find(options: &CredentialOptions, environment: &'a Environment) -> Result<Account<'a>> {
        let source = options
            .source
            .as_deref()
            .or_else(|| environment.get("ANSIBLE_AZURE_AUTH_SOURCE"))
            .unwrap_or("auto");
        let from_environment = || -> HashMap<&'static str, String> {
            AUTH_OPTIONS
                .iter()
                .filter_map(|(name, variables)| {
                    Some((*name, environment.first_set(variables)?.to_owned()))
                })
                .collect()
        };
        let profile = options.profile.as_deref().or_else(|| environment.get("AZURE_PROFILE"));
        let from_file = || read_credentials_file(profile.unwrap_or("default"), environment);
        let has_explicit_identity =
            ["client_id", "ad_user"].into_iter().any(|name| options.fields.contains_key(name));
        let uses_profile = match source {
            "auto" => options.profile.is_some() || profile.is_some() && !has_explicit_identity,
            "env" => environment.get("AZURE_PROFILE").is_some(),
            _ => false,
        };
        let (mut fields, auth_method) = match source {
            // Falling back from a named profile would silently select another account.
            _ if uses_profile => (from_file(), AuthMethod::ConfiguredCredentials),
            "env" => (from_environment(), AuthMethod::ConfiguredCredentials),
            "credential_file" => (from_file(), AuthMethod::ConfiguredCredentials),
            "cli" => (from_environment(), AuthMethod::Cli),
            "msi" => (from_environment(), AuthMethod::ManagedIdentity),
            "auto" => {
                let sources = [options.fields.clone(), from_environment(), from_file()];
                // Credentials may be split across sources, such as the secret in the environment
                // and the rest in the file.
                let merged = sources
                    .iter()
                    .rev()
                    .flat_map(|fields| fields.iter().map(|(name, value)| (*name, value.clone())))
                    .collect();
                match sources.into_iter().find(has_credentials) {
                    Some(fields) => (fields, AuthMethod::ConfiguredCredentials),
                    None if has_explicit_identity || has_credentials(&merged) => {
                        (merged, AuthMethod::ConfiguredCredentials)
                    }
                    None => (merged, AuthMethod::Cli),
                }
            }
            other => {
                let failure =
                    Failure::new(format!("`{other}` is not a valid login method for Azure"));
                return Err(Box::new(
                    failure.hint("`auth_source` is auto, env, credential_file, cli or msi"),
                ));
            }
        };
        fields.extend(options.fields.clone());
        // These select the subscription and cloud, wherever the credentials come from.
        for (name, value) in from_environment() {
            if ["subscription_id", "cloud_environment", "cert_validation_mode"].contains(&name) {
                fields.entry(name).or_insert(value);
            }
        }
        if auth_method == AuthMethod::ConfiguredCredentials && !has_credentials(&fields) {
            let failure = Failure::new("there are no credentials for Azure")
                .note(format!("searched with `auth_source: {source}`"));
            let failure = match profile {
                Some(name) => {
                    failure.note(format!("the profile in ~/.azure/credentials is `{name}`"))
                }
                None => failure,
            };
            return Err(Box::new(
                failure.hint("set `client_id`, `secret` and `tenant`, or sign in with `az login`"),
            ));
        }
        let active = if auth_method == AuthMethod::Cli {
            run_cli(
                &["account", "show"],
                fields.get("subscription_id").map(String::as_str),
                environment,
            )?
        } else {
            Json::Null
        };
        let cloud_name = fields
            .get("cloud_environment")
            .map(String::as_str)
            .or(active["environmentName"].as_str());
        let cloud = cloud_endpoints(cloud_name.unwrap_or("AzureCloud"), environment)?;
        let active_subscription = active["id"].as_str().map(str::to_owned);
        Ok(Account { fields, auth_method, active_subscription, cloud, environment })
    }

    /// Returns a credential setting by its name in `AUTH_OPTIONS`.
    fn field(&self, name: &str) -> Option<&str> {
        self.fields.get(name).map(String::as_str)
    }

    /// Obtains an access token for the resource URL, by the account's login method.
    fn token(&self, resource: &str) -> Result<String> {
        match self.auth_method {
            AuthMethod::Cli => self.token_from_cli(resource),
            AuthMethod::ManagedIdentity => self.token_from_managed_identity(resource),
            AuthMethod::ConfiguredCredentials => self.token_from_credentials(resource),
        }
    }

    /// Requests an OAuth token with the configured client assertion, client secret, or user and
    /// password.
    fn token_from_credentials(&self, resource: &str) -> Result<String> {
        let tenant = self.field("tenant").unwrap_or("organizations");
        let authority =
            self.field("adfs_authority_url").unwrap_or(&self.cloud.login_url).trim_end_matches('/');
        // An authority with a path already names its tenant.
        let url =
            if self.field("adfs_authority_url").is_some() && authority.matches('/').count() > 2 {
                format!("{authority}/oauth2/v2.0/token")
            } else {
                format!("{authority}/{tenant}/oauth2/v2.0/token")
            };
        let scope = format!("{resource}/.default");
        // Default to Microsoft's own public client ID, which is allowed to use the password grant.
        let client = self.field("client_id").unwrap_or("04b07795-8ddb-461a-bbee-02f9e1bf7b46");
        let mut fields = vec![("client_id", client), ("scope", scope.as_str())];
        let assertion = self.client_assertion(client, &url)?;
        match (&assertion, self.field("secret"), self.field("ad_user")) {
            (Some(assertion), ..) => fields.extend([
                ("grant_type", "client_credentials"),
                ("client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"),
                ("client_assertion", assertion),
            ]),
            (None, Some(secret), None) => {
                fields.extend([("grant_type", "client_credentials"), ("client_secret", secret)])
            }
            (None, _, user) => fields.extend([
                ("grant_type", "password"),
                ("username", user.unwrap_or_default()),
                ("password", self.field("password").unwrap_or_default()),
            ]),
        }
        oauth::request_token("Azure", &url, &fields, self.environment)
    }

    /// Returns the client assertion: a federated OIDC token, or a JWT signed with the certificate's
    /// key; `None` if neither is configured.
    fn client_assertion(&self, client: &str, url: &str) -> Result<Option<String>> {
        let read = |path: &str| {
            let path = self.environment.expand_path(path);
            formats::text::read(&path).map_err(|e| {
                Box::new(
                    Failure::new(format!("cannot read {}", path.display())).note(e.to_string()),
                )
            })
        };
        if let Some(token) = self.field("oidc_token") {
            return Ok(Some(token.to_owned()));
        }
        if let Some(path) = self.field("oidc_token_file_path") {
            return Ok(Some(read(path)?.trim().to_owned()));
        }
        let Some(path) = self.field("x509_certificate_path") else { return Ok(None) };
        let pem = read(path)?;
        let certificate = oauth::decode_pem_block(&pem, "CERTIFICATE").ok_or_else(|| {
            Box::new(
                Failure::new(format!("{path} contains no certificate"))
                    .hint("the certificate must follow the private key, in PEM format"),
            )
        })?;
        let thumbprint = digest::digest(&digest::SHA1_FOR_LEGACY_USE_ONLY, &certificate);
        // The JWT ID (`jti`) must differ for each request.
        let id = format!("{:?}", std::time::SystemTime::now());
        let claims =
            json!({"iss": client, "sub": client, "aud": url, "jti": URL_SAFE_NO_PAD.encode(id)});
        oauth::signed_jwt(json!({"x5t": URL_SAFE_NO_PAD.encode(thumbprint)}), claims, &pem)
            .map(Some)
    }

    /// Obtains an access token from the Azure CLI, for the user signed in with `az login`.
    fn token_from_cli(&self, resource: &str) -> Result<String> {
        let arguments = ["account", "get-access-token", "--resource", resource];
        let token_json = run_cli(&arguments, self.field("subscription_id"), self.environment)?;
        token_json["accessToken"]
            .as_str()
            .map(str::to_owned)
            .ok_or_else(|| Box::new(Failure::new("`az` returned no token")))
    }

    /// Obtains an access token for the machine's managed identity from its metadata service.
    fn token_from_managed_identity(&self, resource: &str) -> Result<String> {
        let identity_endpoint =
            self.environment.get("IDENTITY_ENDPOINT").zip(self.environment.get("IDENTITY_HEADER"));
        let root = self
            .environment
            .get("AZURE_POD_IDENTITY_AUTHORITY_HOST")
            .unwrap_or("http://169.254.169.254")
            .trim_end_matches('/');
        let (endpoint, version, header) = match identity_endpoint {
            Some((endpoint, secret)) => {
                (endpoint.to_owned(), "2019-08-01", ("X-IDENTITY-HEADER", secret))
            }
            None => (
                format!("{root}/metadata/identity/oauth2/token"),
                "2018-02-01",
                ("Metadata", "true"),
            ),
        };
        let client_id_query = self
            .field("client_id")
            .map_or_else(String::new, |id| format!("&client_id={}", percent_encode(id)));
        let url = format!(
            "{endpoint}?api-version={version}&resource={}{client_id_query}",
            percent_encode(resource)
        );
        let headers = vec![(header.0.to_owned(), header.1.to_owned())];
        let request = Request {
            headers,
            use_proxy: false,
            timeout: Duration::from_secs(5),
            ..Request::get(&url)
        };
        let missing_error = |why: String| {
            let failure = Failure::new("this machine has no Azure managed identity").note(why);
            Box::new(failure.hint("assign it a managed identity, and set `client_id` if it has several; elsewhere, use another `auth_source`"))
        };
        let response =
            http::send_request(&request).map_err(|error| missing_error(error.to_string()))?;
        let token_json = crate::parse_json_body(&response).unwrap_or_default();
        let text = |name: &str| token_json.get(name).and_then(Json::as_str).map(str::to_owned);
        text("access_token").ok_or_else(|| {
            missing_error(text("error_description").unwrap_or_else(|| response.reason.clone()))
        })
    }

    /// Returns an authenticated client for Azure Resource Manager.
    ///
    /// # Errors
    /// The credentials are rejected.
    pub fn resource_manager_client(&self) -> Result<Api<'a>> {
        let token = self.token(&self.cloud.resource_manager_url)?;
        let validate_certs = self.field("cert_validation_mode") != Some("ignore");
        Ok(Api {
            validate_certs,
            ..Api::new("Azure", self.cloud.resource_manager_url.as_str(), self.environment)
                .with_bearer_token(&token)
        })
    }

    /// Returns an authenticated client for the key vault at this URL.
    ///
    /// # Errors
    /// The credentials are rejected.
    pub fn key_vault_client(&self, url: &str) -> Result<Api<'a>> {
        Ok(Api::new("the key vault", url.trim_end_matches('/'), self.environment)
            .with_bearer_token(&self.token(&format!("https://{}", self.cloud.key_vault_suffix))?))
    }

    /// Returns the configured subscription ID, else the Azure CLI's active one, else the only one
    /// that this account can list.
    ///
    /// # Errors
    /// The listing fails, or does not contain exactly one subscription.
    pub fn subscription(&self, manager: &Api<'_>) -> Result<String> {
        if let Some(id) = self.field("subscription_id").or(self.active_subscription.as_deref()) {
            return Ok(id.to_owned());
        }
        let subscriptions =
            manager.collect_pages("/subscriptions?api-version=2022-12-01", "value", |page| {
                page["nextLink"].as_str().filter(|link| !link.is_empty()).map(str::to_owned)
            })?;
        let ids: Vec<&str> =
            subscriptions.iter().filter_map(|entry| entry["subscriptionId"].as_str()).collect();
        let failure = match ids[..] {
            [id] => return Ok(id.to_owned()),
            [] => Failure::new("this account has access to no Azure subscription"),
            _ => Failure::new("this account has access to several Azure subscriptions")
                .note(ids.join(", ")),
        };
        Err(Box::new(failure.hint("set `subscription_id`")))
    }
}

/// Runs the Azure CLI, for `subscription` or else the active one, and parses its output.
fn run_cli(
    arguments: &[&str],
    subscription: Option<&str>,
    environment: &Environment,
) -> Result<Json> {
    let mut command = Command::new("az");
    command.args(arguments).args(["--output", "json"]).envs(environment.pairs());
    command.args(subscription.into_iter().flat_map(|id| ["--subscription", id]));
    let missing_error = |why: String| {
        let failure = Failure::new("there are no credentials for Azure").note(why);
        Box::new(failure.hint("sign in with `az login`, or set AZURE_CLIENT_ID, AZURE_SECRET, AZURE_TENANT and AZURE_SUBSCRIPTION_ID"))
    };
    let output = command.output().map_err(|e| missing_error(format!("cannot start `az`: {e}")))?;
    if !output.status.success() {
        return Err(missing_error(String::from_utf8_lossy(&output.stderr).trim().to_owned()));
    }
    serde_json::from_slice(&output.stdout)
        .map_err(|e| missing_error(format!("the output of `az` is not JSON: {e}")))
}

/// Reads a profile's settings from the INI file `~/.azure/credentials`; empty if either is missing.
fn read_credentials_file(
    profile: &str,
    environment: &Environment,
) -> HashMap<&'static str, String> {
    let text =
        formats::text::read(environment.expand_path("~/.azure/credentials")).unwrap_or_default();
    let mut values = python_ini::parse(&text, &[]);
    let fields = AUTH_OPTIONS.iter().map(|(field, _)| *field);
    fields
        .filter_map(|field| Some((field, values.remove(&(profile.to_owned(), field.to_owned()))?)))
        .collect()
}

/// Returns the endpoints of an Azure cloud by its name, or fetches them from its metadata if `name`
/// is a URL.
fn cloud_endpoints(name: &str, environment: &Environment) -> Result<Cloud> {
    let make_cloud = |login: &str, manager: &str, vaults: &str| {
        let login_url = environment
            .get("AZURE_AUTHORITY_HOST")
            .unwrap_or(login)
            .trim_end_matches('/')
            .to_owned();
        Ok(Cloud {
            login_url,
            resource_manager_url: manager.into(),
            key_vault_suffix: vaults.into(),
        })
    };
    match name {
        "AzureCloud" => make_cloud(
            "https://login.microsoftonline.com",
            "https://management.azure.com",
            "vault.azure.net",
        ),
        "AzureChinaCloud" => make_cloud(
            "https://login.chinacloudapi.cn",
            "https://management.chinacloudapi.cn",
            "vault.azure.cn",
        ),
        "AzureUSGovernment" => make_cloud(
            "https://login.microsoftonline.us",
            "https://management.usgovcloudapi.net",
            "vault.usgovcloudapi.net",
        ),
        url if url.starts_with("http") => {
            let root = url.trim_end_matches('/');
            let metadata_json = Api::new("the cloud", root, environment)
                .get("/metadata/endpoints?api-version=2022-09-01")?;
            let metadata_json = metadata_json
                .as_array()
                .and_then(|clouds| clouds.first())
                .unwrap_or(&metadata_json);
            let text = |json_pointer: &str| {
                metadata_json
                    .pointer(json_pointer)
                    .and_then(Json::as_str)
                    .map(|text| text.trim_end_matches('/'))
            };
            let login = text("/authentication/loginEndpoint").ok_or_else(|| {
                Box::new(Failure::new(format!("{root} returned no cloud metadata")))
            })?;
            make_cloud(
                login,
                text("/resourceManager").unwrap_or(root),
                text("/suffixes/keyVaultDns").unwrap_or("vault.azure.net").trim_start_matches('.'),
            )
        }
        other => {
            let failure = Failure::new(format!("unknown Azure cloud `{other}`"));
            Err(Box::new(failure.hint(
                "`cloud_environment` is AzureCloud, AzureChinaCloud, AzureUSGovernment, or a URL",
            )))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_support::serve;

    #[test]
    fn credentials_come_from_options_variables_and_the_machine() {
        let (url, asked) =
            serve(|target, body| match target.split('?').next().unwrap_or_default() {
                "/metadata/identity/oauth2/token" => {
                    (200, r#"{"access_token": "of the machine"}"#.into())
                }
                "/t/oauth2/v2.0/token" if body.contains("client_secret=s") => {
                    (200, r#"{"access_token": "of the client"}"#.into())
                }
                _ => (
                    401,
                    r#"{"error": "invalid_client", "error_description": "AADSTS7000215"}"#.into(),
                ),
            });
        let mut environment = Environment::of([
            ("AZURE_POD_IDENTITY_AUTHORITY_HOST", url.as_str()),
            ("AZURE_AUTHORITY_HOST", &url),
            ("HOME", "/nowhere"),
        ]);
        let machine =
            CredentialOptions { source: Some("msi".into()), ..CredentialOptions::default() };
        assert_eq!(
            Account::find(&machine, &environment).unwrap().token("r").as_deref(),
            Ok("of the machine")
        );
        let client = |secret: &str| {
            let fields = HashMap::from([
                ("client_id", "c".to_owned()),
                ("tenant", "t".into()),
                ("secret", secret.into()),
            ]);
            CredentialOptions { fields, ..CredentialOptions::default() }
        };
        assert_eq!(
            Account::find(&client("s"), &environment).unwrap().token("r").as_deref(),
            Ok("of the client")
        );
        assert!(
            asked
                .lock()
                .unwrap()
                .iter()
                .any(|asked| asked.contains("scope=r%2F.default&grant_type=client_credentials"))
        );
        let refused = Account::find(&client("x"), &environment).unwrap().token("r").unwrap_err();
        assert_eq!(
            (refused.summary.as_str(), refused.notes[0].as_str()),
            ("Azure returned no token: invalid_client", "AADSTS7000215")
        );
        let of_environment =
            CredentialOptions { source: Some("env".into()), ..CredentialOptions::default() };
        assert_eq!(
            Account::find(&of_environment, &environment).err().unwrap().summary,
            "there are no credentials for Azure"
        );
        for (name, value) in
            [("AZURE_CLIENT_ID", "c"), ("AZURE_SECRET", "s"), ("AZURE_TENANT", "t")]
        {
            environment.set(name, value);
        }
        assert_eq!(
            Account::find(&of_environment, &environment).unwrap().token("r").as_deref(),
            Ok("of the client")
        );
    }
}
