//! Reads the cluster and user of a kubeconfig context. Unknown fields are rejected, because
//! ignoring them could select the wrong cluster or the wrong permissions.
//!
//! See <https://kubernetes.io/docs/reference/config-api/kubeconfig.v1/> for the format, and
//! <https://kubernetes.io/docs/concepts/configuration/organize-cluster-access-kubeconfig/#merging-kubeconfig-files>
//! for how several files are merged.

mod exec;

use super::{Cluster, Impersonation, base_request, set_bearer_token};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use host::Host;
use host::clients::http::{Pem, Request};
use protocol::outcome::{Failure, ModuleError};
use serde_json::{Value as Json, json};
use std::path::{Path, PathBuf};

const CONTEXT_FIELDS: &[&str] = &["cluster", "user", "namespace", "extensions"];
const CLUSTER_FIELDS: &[&str] = &[
    "server",
    "tls-server-name",
    "insecure-skip-tls-verify",
    "certificate-authority",
    "certificate-authority-data",
    "proxy-url",
    "disable-compression",
    "extensions",
    // Found in files from before Kubernetes 1.5, where it had only one meaningful value.
    "api-version",
];
const USER_FIELDS: &[&str] = &[
    "client-certificate",
    "client-certificate-data",
    "client-key",
    "client-key-data",
    "token",
    "tokenFile",
    "as",
    "as-uid",
    "as-groups",
    "as-user-extra",
    "username",
    "password",
    "auth-provider",
    "exec",
    "extensions",
];

/// One kubeconfig file, or several merged ones.
#[derive(Default)]
pub(crate) struct Kubeconfig {
    files: Vec<(Json, PathBuf)>,
}

/// A resolved context.
pub(crate) struct Context {
    cluster: Entry,
    user: Option<Entry>,
    namespace: Option<String>,
}

/// A named context, cluster or user. Its paths are relative to the directory of its file.
struct Entry {
    display_name: String,
    fields: Json,
    directory: PathBuf,
}

impl Kubeconfig {
    /// Adds a parsed kubeconfig file, with lower precedence than those added before. Its paths are
    /// relative to `directory`.
    pub(crate) fn add(&mut self, content: Json, directory: &Path) {
        self.files.push((content, directory.to_path_buf()));
    }

    /// Returns the context with this name, or the current context if `name` is `None`.
    pub(crate) fn context(&self, name: Option<&str>) -> Result<Context, ModuleError> {
        let current = || {
            self.files.iter().find_map(|(file, _)| {
                file["current-context"].as_str().filter(|name| !name.is_empty())
            })
        };
        let Some(name) = name.or_else(current) else {
            return Err(Failure::new("the kubeconfig has no current-context")
                .hint("set `context`")
                .into());
        };
        let context = self.entry("context", name, CONTEXT_FIELDS)?;
        let cluster = context.string_field("cluster")?.unwrap_or_default();
        Ok(Context {
            cluster: self.entry("cluster", &cluster, CLUSTER_FIELDS)?,
            user: context
                .string_field("user")?
                .map(|user| self.entry("user", &user, USER_FIELDS))
                .transpose()?,
            namespace: context.string_field("namespace")?,
        })
    }

    /// Returns the context, cluster or user (`section`) with this name from the first file that has
    /// it; later files do not add to it. Fails on fields not in `supported_fields`.
    fn entry(
        &self,
        section: &str,
        name: &str,
        supported_fields: &[&str],
    ) -> Result<Entry, ModuleError> {
        let display_name = format!("{section} {name:?}");
        for (file, directory) in &self.files {
            let mut found = file[format!("{section}s")]
                .as_array()
                .into_iter()
                .flatten()
                .filter(|entry| entry["name"] == name);
            let Some(entry) = found.next() else { continue };
            if found.next().is_some() {
                return Err(ModuleError::failed(format!(
                    "the kubeconfig has more than one {display_name}"
                )));
            }
            let fields = entry[section].clone();
            let unknown = fields
                .as_object()
                .into_iter()
                .flatten()
                .find(|(field, _)| !supported_fields.contains(&field.as_str()));
            if let Some((field, _)) = unknown {
                let failure = Failure::new(format!(
                    "the kubeconfig's {display_name} has a field `{field}`, which engine does not support"
                ));
                return Err(failure
                    .hint(format!("supported fields: {}", supported_fields.join(", ")))
                    .into());
            }
            return Ok(Entry { display_name, fields, directory: directory.clone() });
        }
        Err(ModuleError::failed(format!("the kubeconfig has no {section} named {name:?}")))
    }
}

impl Entry {
    /// Returns the error for a field that is not of the `wanted` form.
    fn invalid_field_error(&self, field: &str, wanted: &str) -> ModuleError {
        ModuleError::failed(format!(
            "the kubeconfig's {}: `{field}` must be {wanted}",
            self.display_name
        ))
    }

    fn string_field(&self, field: &str) -> Result<Option<String>, ModuleError> {
        match &self.fields[field] {
            Json::Null => Ok(None),
            Json::String(text) => Ok(Some(text.clone()).filter(|text| !text.is_empty())),
            _ => Err(self.invalid_field_error(field, "a string")),
        }
    }

    fn string_list_field(&self, field: &str) -> Result<Vec<String>, ModuleError> {
        let invalid_list = || self.invalid_field_error(field, "a list of strings");
        match &self.fields[field] {
            Json::Null => Ok(Vec::new()),
            Json::Array(all) => all
                .iter()
                .map(|item| item.as_str().map(str::to_string).ok_or_else(invalid_list))
                .collect(),
            _ => Err(invalid_list()),
        }
    }

    fn bool_field(&self, field: &str) -> Result<bool, ModuleError> {
        match &self.fields[field] {
            Json::Null => Ok(false),
            Json::Bool(flag) => Ok(*flag),
            // kubectl reads YAML 1.1, in which these strings are booleans.
            Json::String(word) if ["yes", "on"].contains(&word.to_lowercase().as_str()) => Ok(true),
            Json::String(word) if ["no", "off"].contains(&word.to_lowercase().as_str()) => {
                Ok(false)
            }
            _ => Err(self.invalid_field_error(field, "true or false")),
        }
    }

    fn path_field(&self, field: &str) -> Result<Option<PathBuf>, ModuleError> {
        Ok(self.string_field(field)?.map(|path| self.directory.join(path)))
    }

    /// Returns a field decoded from Base64, or `None` if it is unset.
    fn base64_field(&self, field: &str) -> Result<Option<Vec<u8>>, ModuleError> {
        let decoded = self
            .string_field(field)?
            .map(|text| STANDARD.decode(text.split_whitespace().collect::<String>()));
        decoded.transpose().map_err(|_| self.invalid_field_error(field, "valid Base64"))
    }
}

impl Context {
    /// Returns the context's cluster, without credentials.
    pub(crate) fn cluster(&self) -> Result<Cluster, ModuleError> {
        let Some(server) = self.cluster.string_field("server")? else {
            return Err(ModuleError::failed(format!(
                "the kubeconfig's {} has no `server`",
                self.cluster.display_name
            )));
        };
        let base = Request {
            validate_certs: !self.cluster.bool_field("insecure-skip-tls-verify")?,
            pem: Pem {
                authorities: self.cluster.base64_field("certificate-authority-data")?,
                client: None,
            },
            ca_path: self.cluster.path_field("certificate-authority")?,
            server_name: self.cluster.string_field("tls-server-name")?,
            proxy: self.cluster.string_field("proxy-url")?,
            ..base_request(&server)
        };
        Ok(Cluster {
            base,
            namespace: self.namespace.clone().unwrap_or_else(|| "default".into()),
            impersonation: Impersonation::default(),
        })
    }

    /// Adds the credentials of the context's user to the base request. Fails for `auth-provider`,
    /// which is not supported.
    pub(crate) fn apply_credentials(
        &self,
        base: &mut Request,
        host: &mut Host,
    ) -> Result<(), ModuleError> {
        let Some(user) = &self.user else { return Ok(()) };
        if !user.fields["auth-provider"].is_null() {
            return Err(Failure::new("the kubeconfig's user has an `auth-provider`, which engine does not support")
                .hint("use an `exec` credential plugin, or set `api_key` to a token, for example from `kubectl create token`")
                .into());
        }
        let token = user_token(user, host)?;
        let (name, password) = (user.string_field("username")?, user.string_field("password")?);
        if name.is_some() || password.is_some() {
            if token.is_some() {
                return Err(ModuleError::failed(format!(
                    "the kubeconfig's {} has both a token and a password: only one is allowed",
                    user.display_name
                )));
            }
            base.login = Some((name.unwrap_or_default(), password.unwrap_or_default()));
        }
        if let Some(token) = &token {
            set_bearer_token(base, token);
        }
        add_client_certificate(user, base, host)?;
        // As in kubectl, static credentials take precedence over a plugin.
        let has_credentials = token.is_some()
            || base.login.is_some()
            || base.client_certificate.is_some()
            || base.pem.client.is_some();
        if has_credentials || user.fields["exec"].is_null() {
            return Ok(());
        }
        exec::run_credential_plugin(user, &self.cluster, base, host)
    }

    /// Returns the impersonation settings (`as`, `as-groups` …) of the context's user.
    pub(crate) fn impersonation(&self) -> Result<Impersonation, ModuleError> {
        let Some(user) = &self.user else { return Ok(Impersonation::default()) };
        let mut extra = Vec::new();
        for name in
            user.fields["as-user-extra"].as_object().into_iter().flatten().map(|(name, _)| name)
        {
            let values = Entry {
                display_name: user.display_name.clone(),
                fields: user.fields["as-user-extra"].clone(),
                directory: PathBuf::new(),
            };
            extra.extend(
                values.string_list_field(name)?.into_iter().map(|value| (name.clone(), value)),
            );
        }
        if !user.fields["as-user-extra"].is_null() && !user.fields["as-user-extra"].is_object() {
            return Err(user.invalid_field_error("as-user-extra", "a dictionary of lists"));
        }
        Ok(Impersonation {
            user: user.string_field("as")?,
            uid: user.string_field("as-uid")?,
            groups: user.string_list_field("as-groups")?,
            extra,
        })
    }
}

/// Returns the user's token: that in `tokenFile`, else the inline `token`, which may have expired.
fn user_token(user: &Entry, host: &mut Host) -> Result<Option<String>, ModuleError> {
    let inline_token = user.string_field("token")?;
    let Some(path) = user.path_field("tokenFile")? else { return Ok(inline_token) };
    let file_token = host
        .files()
        .read(&path)?
        .map(|bytes| String::from_utf8_lossy(&bytes).trim().to_string())
        .filter(|token| !token.is_empty());
    match file_token.or(inline_token) {
        Some(token) => Ok(Some(token)),
        None => Err(host.defer_failure(Failure::new(format!(
            "the kubeconfig's {} has no token: none was found in {}",
            user.display_name,
            path.display()
        )))),
    }
}

/// Adds the user's client certificate and key, each inline or in a file, to the base request.
fn add_client_certificate(
    user: &Entry,
    base: &mut Request,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let (certificate, key) =
        (user.base64_field("client-certificate-data")?, user.base64_field("client-key-data")?);
    let (certificate_path, key_path) =
        (user.path_field("client-certificate")?, user.path_field("client-key")?);
    if certificate.is_none() && certificate_path.is_none() {
        let has_key = key.is_some() || key_path.is_some();
        return if has_key {
            Err(user.invalid_field_error("client-key", "accompanied by a `client-certificate`"))
        } else {
            Ok(())
        };
    }
    let mut read_file = |path: PathBuf| match host.files().read(&path)? {
        Some(bytes) => Ok(bytes.to_vec()),
        None => Err(host.defer_failure(Failure::new(format!(
            "the kubeconfig's {}: there is no {}",
            user.display_name,
            path.display()
        )))),
    };
    match (certificate, key, certificate_path, key_path) {
        (None, None, Some(certificate), key) => base.client_certificate = Some((certificate, key)),
        (certificate, key, certificate_path, key_path) => {
            let certificate = certificate.map_or_else(
                || certificate_path.map(&mut read_file).transpose(),
                |data| Ok(Some(data)),
            )?;
            let key = key
                .map_or_else(|| key_path.map(&mut read_file).transpose(), |data| Ok(Some(data)))?;
            // Without a separate key, the certificate file must contain it.
            let key = key.or_else(|| certificate.clone());
            base.pem.client = certificate.zip(key);
        }
    }
    Ok(())
}

/// Builds a kubeconfig with only this cluster and its credentials, for programs that read one.
pub(crate) fn standalone_kubeconfig(cluster: &Cluster) -> Json {
    let Cluster { base, namespace, impersonation } = cluster;
    let path = |path: &PathBuf| {
        std::path::absolute(path).unwrap_or_else(|_| path.clone()).display().to_string()
    };
    let mut cluster_entry = json!({"server": base.url});
    let mut user = json!({});
    let set_field = |object: &mut Json, name: &str, value: Option<String>| {
        if let Some(value) = value {
            object[name] = value.into();
        }
    };
    if base.validate_certs {
        set_field(&mut cluster_entry, "certificate-authority", base.ca_path.as_ref().map(path));
        set_field(
            &mut cluster_entry,
            "certificate-authority-data",
            base.pem.authorities.as_ref().map(|pem| STANDARD.encode(pem)),
        );
    } else {
        cluster_entry["insecure-skip-tls-verify"] = true.into();
    }
    set_field(&mut cluster_entry, "tls-server-name", base.server_name.clone());
    set_field(&mut cluster_entry, "proxy-url", base.proxy.clone());
    let token = base.headers.iter().find_map(|(name, value)| {
        value.strip_prefix("Bearer ").filter(|_| name == "Authorization")
    });
    set_field(&mut user, "token", token.map(str::to_string));
    set_field(&mut user, "username", base.login.as_ref().map(|(name, _)| name.clone()));
    set_field(&mut user, "password", base.login.as_ref().map(|(_, password)| password.clone()));
    let certificate = base.client_certificate.as_ref();
    set_field(
        &mut user,
        "client-certificate",
        certificate.map(|(certificate, _)| path(certificate)),
    );
    set_field(
        &mut user,
        "client-key",
        certificate.map(|(certificate, key)| path(key.as_ref().unwrap_or(certificate))),
    );
    set_field(
        &mut user,
        "client-certificate-data",
        base.pem.client.as_ref().map(|(certificate, _)| STANDARD.encode(certificate)),
    );
    set_field(
        &mut user,
        "client-key-data",
        base.pem.client.as_ref().map(|(_, key)| STANDARD.encode(key)),
    );
    set_field(&mut user, "as", impersonation.user.clone());
    set_field(&mut user, "as-uid", impersonation.uid.clone());
    if !impersonation.groups.is_empty() {
        user["as-groups"] = json!(impersonation.groups);
    }
    for (name, value) in &impersonation.extra {
        let mut values = user["as-user-extra"][name].as_array().cloned().unwrap_or_default();
        values.push(value.as_str().into());
        user["as-user-extra"][name] = values.into();
    }
    let context = json!({"cluster": "engine", "user": "engine", "namespace": namespace});
    json!({
        "apiVersion": "v1", "kind": "Config", "current-context": "engine", "contexts": [{"name": "engine", "context": context}],
        "clusters": [{"name": "engine", "cluster": cluster_entry}], "users": [{"name": "engine", "user": user}],
    })
}
