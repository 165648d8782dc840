//! The AWS credential provider chain.
//!
//! Sources: <https://docs.aws.amazon.com/boto3/latest/guide/credentials.html> for the order,
//! <https://docs.aws.amazon.com/sdkref/latest/guide/standardized-credentials.html> for each
//! provider.

use super::{Client, Profiles, instance_metadata, query::Query, resolve_endpoint, single_sign_on};
use crate::{Environment, Failure, Result};
use serde_json::Value as Json;
use std::process::Command;

/// Limits role chaining through `source_profile`, which could otherwise loop forever.
const MAX_ROLE_CHAIN_DEPTH: usize = 10;

/// An access key, with its session token if the key is temporary.
#[derive(Clone)]
pub struct Credentials {
    /// The access key ID.
    pub access_key: String,
    /// The secret access key.
    pub secret_key: String,
    /// The session token.
    pub token: Option<String>,
    /// The source of the credentials, for error messages.
    pub source: String,
}

impl std::fmt::Debug for Credentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Credentials of {}", self.source)
    }
}

/// The authentication options that the user has set, such as in an inventory file.
#[derive(Clone, Default)]
pub struct CredentialOptions {
    /// The access key ID, secret access key and session token.
    pub key: Option<(String, String, Option<String>)>,
    /// The name of a profile in the AWS configuration files.
    pub profile: Option<String>,
    /// The ARN of a role to assume.
    pub role: Option<String>,
}

/// Resolves credentials from the environment and the AWS configuration files.
pub struct CredentialChain<'a> {
    /// The process environment.
    pub around: &'a Environment,
    /// The configuration files.
    pub profiles: Profiles,
    /// The region of the STS endpoint used to assume roles.
    pub region: String,
}

impl<'a> CredentialChain<'a> {
    /// Reads the configuration files.
    pub fn new(environment: &'a Environment, region: &str) -> CredentialChain<'a> {
        CredentialChain {
            around: environment,
            profiles: Profiles::read(environment),
            region: region.to_owned(),
        }
    }

    /// Resolves credentials by the AWS provider chain, then assumes the chosen role if there is
    /// one.
    ///
    /// # Errors
    /// No credentials are found, or their source fails.
    pub fn resolve(&self, options: &CredentialOptions) -> Result<Credentials> {
        let found = self.base_credentials(options)?;
        match &options.role {
            Some(role) => self.assume_role(found, role, &[], self.profile(options)),
            None => Ok(found),
        }
    }

    /// Returns the profile to use: the chosen one, else `AWS_PROFILE` or `AWS_DEFAULT_PROFILE`,
    /// else `default`.
    pub fn profile<'b>(&'b self, options: &'b CredentialOptions) -> &'b str {
        options
            .profile
            .as_deref()
            .or_else(|| self.around.first_set(&["AWS_PROFILE", "AWS_DEFAULT_PROFILE"]))
            .unwrap_or("default")
    }

    /// Returns the first credentials found in the options, the environment's keys or web
    /// identity (unless a profile is chosen), the profile, or the container's or instance's role.
    fn base_credentials(&self, options: &CredentialOptions) -> Result<Credentials> {
        if let Some((access_key, secret_key, token)) = &options.key {
            let source = "the options".into();
            return Ok(Credentials {
                access_key: access_key.clone(),
                secret_key: secret_key.clone(),
                token: token.clone(),
                source,
            });
        }
        let profile = self.profile(options);
        if (options.profile.is_some() || profile != "default") && !self.profiles.has(profile) {
            let profile_names = self.profiles.names().join(", ");
            let failure = Failure::new(format!("the AWS profile `{profile}` is not configured"))
                .hint("`aws configure list-profiles` lists them");
            return Err(Box::new(if profile_names.is_empty() {
                failure
            } else {
                failure.note(format!("configured profiles: {profile_names}"))
            }));
        }
        // An explicitly chosen profile takes precedence over environment variables.
        let environment_credentials =
            || if options.profile.is_none() { self.environment_credentials() } else { None };
        if let Some(found) = environment_credentials() {
            return Ok(found);
        }
        // A profile's role takes precedence over a web identity, but its keys do not.
        if options.profile.is_none()
            && self.profiles.get(profile, "role_arn").is_none()
            && let (Some(file), Some(role)) =
                (self.around.get("AWS_WEB_IDENTITY_TOKEN_FILE"), self.around.get("AWS_ROLE_ARN"))
        {
            return self.assume_role_with_web_identity(
                file,
                role,
                self.around.get("AWS_ROLE_SESSION_NAME"),
                profile,
            );
        }
        if let Some(found) = self.profile_credentials(profile, MAX_ROLE_CHAIN_DEPTH)? {
            return Ok(found);
        }
        let found = match instance_metadata::container_role_credentials(self.around)? {
            Some(found) => Some(found),
            None => instance_metadata::instance_role_credentials(self.around)?,
        };
        found.ok_or_else(|| {
            let failure = Failure::new("there are no credentials for AWS").note(
                "looked for AWS_ACCESS_KEY_ID, in ~/.aws/credentials and ~/.aws/config, for a web identity, and for an instance or container role",
            );
            Box::new(failure.hint("set AWS_PROFILE, or run `aws configure`"))
        })
    }

    /// Returns the credentials in `AWS_ACCESS_KEY_ID` and its related environment variables, if
    /// they are set.
    fn environment_credentials(&self) -> Option<Credentials> {
        let environment = self.around;
        Some(Credentials {
            access_key: environment.get("AWS_ACCESS_KEY_ID")?.to_owned(),
            secret_key: environment.get("AWS_SECRET_ACCESS_KEY")?.to_owned(),
            token: environment
                .first_set(&["AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN"])
                .map(str::to_owned),
            source: "AWS_ACCESS_KEY_ID".into(),
        })
    }

    /// Resolves a profile's credentials by its role, single sign-on, keys or `credential_process`;
    /// `None` if it has none. `depth` limits chained roles.
    fn profile_credentials(&self, profile: &str, depth: usize) -> Result<Option<Credentials>> {
        let get = |key: &str| self.profiles.get(profile, key);
        if depth == 0 {
            return Err(Box::new(Failure::new(format!(
                "the profile `{profile}` has a circular chain of assumed roles"
            ))));
        }
        if let Some(role) = get("role_arn") {
            if let Some(file) = get("web_identity_token_file") {
                return self
                    .assume_role_with_web_identity(file, role, get("role_session_name"), profile)
                    .map(Some);
            }
            let source_credentials = self.source_credentials(profile, depth)?;
            let parameter =
                |key: &str, name: &'static str| get(key).map(|value| (name, value.to_owned()));
            let extra: Vec<(&str, String)> = [
                parameter("external_id", "ExternalId"),
                parameter("role_session_name", "RoleSessionName"),
                parameter("duration_seconds", "DurationSeconds"),
            ]
            .into_iter()
            .flatten()
            .collect();
            if get("mfa_serial").is_some() {
                let failure = Failure::new(format!("the profile `{profile}` requires an MFA code"));
                return Err(Box::new(failure.hint("assume the role first, and export its credentials as AWS_ACCESS_KEY_ID and the related variables")));
            }
            return self.assume_role(source_credentials, role, &extra, profile).map(Some);
        }
        if get("sso_account_id").is_some() {
            return single_sign_on::credentials(profile, &self.profiles, self.around).map(Some);
        }
        if let (Some(access_key), Some(secret_key)) =
            (get("aws_access_key_id"), get("aws_secret_access_key"))
        {
            return Ok(Some(Credentials {
                access_key: access_key.to_owned(),
                secret_key: secret_key.to_owned(),
                token: get("aws_session_token").map(str::to_owned),
                source: format!("the profile `{profile}`"),
            }));
        }
        // Continuing with the machine's role would silently select another account.
        if get("login_session").is_some() {
            let failure = Failure::new(format!(
                "`login_session` in the profile `{profile}` is not supported"
            ));
            return Err(Box::new(failure.hint(format!("use another profile with `credential_process = aws configure export-credentials --profile {profile}`"))));
        }
        get("credential_process").map(|line| self.run_credential_process(line, profile)).transpose()
    }

    /// Returns the credentials with which a profile's role is assumed, by its `source_profile` or
    /// `credential_source`.
    fn source_credentials(&self, profile: &str, depth: usize) -> Result<Credentials> {
        let missing_error = |source_name: &str| {
            Box::new(Failure::new(format!(
                "{source_name} has no credentials to assume the role of the profile `{profile}`"
            )))
        };
        if let Some(source) = self.profiles.get(profile, "source_profile") {
            // A profile that is its own source holds both the keys and the role.
            if source == profile {
                let key = |name: &str| self.profiles.get(profile, name).map(str::to_owned);
                let (access_key, secret_key) = key("aws_access_key_id")
                    .zip(key("aws_secret_access_key"))
                    .ok_or_else(|| missing_error("it"))?;
                let source = format!("the profile `{profile}`");
                return Ok(Credentials {
                    access_key,
                    secret_key,
                    token: key("aws_session_token"),
                    source,
                });
            }
            return self
                .profile_credentials(source, depth - 1)?
                .ok_or_else(|| missing_error(&format!("the profile `{source}`")));
        }
        match self.profiles.get(profile, "credential_source") {
            Some("Environment") => {
                self.environment_credentials().ok_or_else(|| missing_error("the environment"))
            }
            Some("EcsContainer") => instance_metadata::container_role_credentials(self.around)?
                .ok_or_else(|| missing_error("the container")),
            Some("Ec2InstanceMetadata") => {
                instance_metadata::instance_role_credentials(self.around)?
                    .ok_or_else(|| missing_error("the instance"))
            }
            _ => Err(Box::new(
                Failure::new(format!(
                    "the profile `{profile}` has no source credentials for its role"
                ))
                .hint("add `source_profile` or `credential_source` to it"),
            )),
        }
    }

    /// Runs a profile's `credential_process` in a shell and parses the credentials from its stdout.
    fn run_credential_process(&self, command_line: &str, profile: &str) -> Result<Credentials> {
        let process_error = |why: String| {
            Box::new(
                Failure::new(format!(
                    "the `credential_process` of the profile `{profile}` returned no credentials"
                ))
                .note(why),
            )
        };
        let output = Command::new("sh")
            .args(["-c", command_line])
            .output()
            .map_err(|e| process_error(e.to_string()))?;
        if !output.status.success() {
            return Err(process_error(String::from_utf8_lossy(&output.stderr).trim().to_owned()));
        }
        // The output may contain secrets, so keep it out of the error message.
        let process_json: Json = serde_json::from_slice(&output.stdout)
            .map_err(|e| process_error(format!("its output is not JSON: {e}")))?;
        credentials_from_json(
            &process_json,
            ["AccessKeyId", "SecretAccessKey", "SessionToken"],
            &format!("the `credential_process` of the profile `{profile}`"),
        )
        .ok_or_else(|| {
            process_error("AccessKeyId and SecretAccessKey are not in its output".into())
        })
    }

    fn security_token_service(&self, credentials: Credentials, profile: &str) -> Client<'_> {
        let endpoint = resolve_endpoint("sts", &self.region, profile, &self.profiles, self.around);
        Client {
            service: "sts",
            region: self.region.clone(),
            endpoint,
            credentials,
            around: self.around,
        }
    }

    /// Calls STS `AssumeRole` with `source_credentials` and the parameters in `extra`, and returns
    /// the role's credentials.
    fn assume_role(
        &self,
        source_credentials: Credentials,
        role: &str,
        extra: &[(&str, String)],
        profile: &str,
    ) -> Result<Credentials> {
        let client = self.security_token_service(source_credentials, profile);
        let mut query = Query::new("AssumeRole", "2011-06-15").with("RoleArn", role);
        if !extra.iter().any(|(name, _)| *name == "RoleSessionName") {
            query = query.with("RoleSessionName", "engine");
        }
        self.request_role_credentials(
            &client,
            extra.iter().fold(query, |query, (name, value)| query.with(*name, value)),
            role,
        )
    }

    fn assume_role_with_web_identity(
        &self,
        file: &str,
        role: &str,
        session: Option<&str>,
        profile: &str,
    ) -> Result<Credentials> {
        let path = self.around.expand_path(file);
        let token = std::fs::read_to_string(&path).map_err(|e| {
            Box::new(
                Failure::new(format!("cannot read the web identity token {}", path.display()))
                    .note(e.to_string()),
            )
        })?;
        let anonymous = Credentials {
            access_key: String::new(),
            secret_key: String::new(),
            token: None,
            source: format!("{}", path.display()),
        };
        let client = self.security_token_service(anonymous, profile);
        let query = Query::new("AssumeRoleWithWebIdentity", "2011-06-15")
            .with("RoleArn", role)
            .with("WebIdentityToken", token.trim());
        self.request_role_credentials(
            &client,
            query.with("RoleSessionName", session.unwrap_or("engine")),
            role,
        )
    }

    /// Sends an STS query that assumes a role, and returns the temporary credentials in its
    /// response.
    fn request_role_credentials(
        &self,
        client: &Client<'_>,
        query: Query,
        role: &str,
    ) -> Result<Credentials> {
        let response = client
            .send_query(&query)
            .map_err(|failure| Box::new(failure.note(format!("while assuming the role {role}"))))?;
        let text =
            |name: &str| response.text_at(&[&query.result_element_name(), "Credentials", name]);
        let missing_error = || {
            Box::new(Failure::new(format!(
                "the response for the role {role} contains no credentials"
            )))
        };
        Ok(Credentials {
            access_key: text("AccessKeyId").ok_or_else(missing_error)?,
            secret_key: text("SecretAccessKey").ok_or_else(missing_error)?,
            token: text("SessionToken"),
            source: format!("the role {role}"),
        })
    }
}

/// Reads credentials from JSON whose fields for access key, secret key and token are `names`;
/// `None` if a key is missing.
pub(super) fn credentials_from_json(
    json: &Json,
    names: [&str; 3],
    source: &str,
) -> Option<Credentials> {
    let text = |name: &str| json.get(name).and_then(Json::as_str).map(str::to_owned);
    let [access_key, secret_key, token] = names;
    Some(Credentials {
        access_key: text(access_key)?,
        secret_key: text(secret_key)?,
        token: text(token),
        source: source.to_owned(),
    })
}
