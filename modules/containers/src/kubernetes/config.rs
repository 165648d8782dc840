//! Resolves a task's cluster and credentials from its arguments, the environment, a kubeconfig or
//! the pod's service account.
//!
//! Each argument has an environment variable, named as in the kubernetes.core collection. All
//! credentials come from the first source that has any and are never mixed: a server that receives
//! both a token and a client certificate authenticates by the certificate.

mod kubeconfig;

use host::Host;
use host::clients::docker::url_encode;
use host::clients::http::{RedirectPolicy, Request, matches_no_proxy, parse_url};
pub(crate) use kubeconfig::standalone_kubeconfig;
use kubeconfig::{Context, Kubeconfig};
use protocol::outcome::{Failure, ModuleError};
use protocol::value::{Map, Value};
use serde_json::Value as Json;
use std::path::{Path, PathBuf};

/// The directory of a pod's service account credentials.
const SERVICE_ACCOUNT_DIR: &str = "/var/run/secrets/kubernetes.io/serviceaccount";

/// A task's connection arguments.
#[derive(Default)]
pub(crate) struct ConnectionArgs<'a> {
    pub(crate) host: Option<&'a str>,
    pub(crate) api_key: Option<&'a str>,
    pub(crate) kubeconfig: Option<&'a Value>,
    pub(crate) context: Option<&'a str>,
    pub(crate) username: Option<&'a str>,
    pub(crate) password: Option<&'a str>,
    pub(crate) client_cert: Option<&'a Path>,
    pub(crate) client_key: Option<&'a Path>,
    pub(crate) ca_cert: Option<&'a Path>,
    pub(crate) validate_certs: Option<bool>,
    pub(crate) proxy: Option<&'a str>,
    pub(crate) no_proxy: Option<&'a str>,
    pub(crate) proxy_headers: Option<&'a Map>,
    pub(crate) impersonate: (Option<&'a str>, &'a [String]),
}

/// An API server and the credentials for it.
pub(crate) struct Cluster {
    /// The template for every request. Its `url` is the server's.
    pub(crate) base: Request,
    /// The default namespace.
    pub(crate) namespace: String,
    /// The identity that every request impersonates.
    pub(crate) impersonation: Impersonation,
}

/// The credentials for an API server.
#[derive(Default)]
struct Credentials {
    token: Option<String>,
    basic_auth: Option<(String, String)>,
    certificate: Option<(PathBuf, Option<PathBuf>)>,
}

/// The identity to impersonate; see
/// <https://kubernetes.io/docs/reference/access-authn-authz/user-impersonation/>.
#[derive(Debug, Default, Clone, PartialEq)]
pub(crate) struct Impersonation {
    pub(crate) user: Option<String>,
    pub(crate) uid: Option<String>,
    pub(crate) groups: Vec<String>,
    pub(crate) extra: Vec<(String, String)>,
}

/// Returns the argument, else the environment variable `K8S_AUTH_<name>`. Empty values count as
/// unset.
fn argument_or_env(argument: Option<&str>, name: &str, host: &Host) -> Option<String> {
    let argument = argument.map(str::to_string).filter(|text| !text.is_empty());
    argument.or_else(|| k8s_auth_variable(name, host))
}

/// Returns the environment variable `K8S_AUTH_<name>`, unless it is empty.
fn k8s_auth_variable(name: &str, host: &Host) -> Option<String> {
    host.env_var(&format!("K8S_AUTH_{name}")).filter(|text| !text.is_empty())
}

impl ConnectionArgs<'_> {
    /// Resolves the API server and its credentials from the task's arguments, then the environment,
    /// then the kubeconfig or the pod's service account.
    pub(crate) fn cluster(&self, host: &mut Host) -> Result<Cluster, ModuleError> {
        let address = argument_or_env(self.host, "HOST", host);
        let login = self.credentials(host)?;
        let context = self.load_context(address.is_some(), login.is_some(), host)?;
        let mut cluster = match (&context, &address) {
            (Some(context), _) => context.cluster()?,
            (None, Some(url)) => Cluster {
                base: base_request(url),
                namespace: "default".into(),
                impersonation: Impersonation::default(),
            },
            (None, None) => in_cluster_config(host)?,
        };
        let base = &mut cluster.base;
        if let Some(url) = address.filter(|url| *url != base.url) {
            // The kubeconfig's `tls-server-name` applies only to its own server.
            (base.url, base.server_name) = (url, None);
        }
        match (login, &context) {
            (Some(login), _) => login.apply_to(base),
            (None, Some(context)) => context.apply_credentials(base, host)?,
            (None, None) => {}
        }
        self.apply_tls_settings(base, host);
        self.apply_proxy_settings(base, host)?;
        cluster.impersonation = self.impersonation(
            context.map(|context| context.impersonation()).transpose()?.unwrap_or_default(),
            host,
        );
        base.headers.extend(cluster.impersonation.headers()?);
        base.url = base.url.trim_end_matches('/').to_string();
        Ok(cluster)
    }

    /// Returns the credentials that the task gives, else those in the environment; `None` if
    /// neither has any.
    fn credentials(&self, host: &Host) -> Result<Option<Credentials>, ModuleError> {
        let text = |given: Option<&str>| given.map(str::to_string).filter(|text| !text.is_empty());
        let path = |given: Option<&Path>| {
            given.map(Path::to_path_buf).filter(|path| !path.as_os_str().is_empty())
        };
        let password = argument_or_env(self.password, "PASSWORD", host);
        let key = path(self.client_key)
            .or_else(|| k8s_auth_variable("KEY_FILE", host).map(PathBuf::from));
        let build_login = |token: Option<String>,
                           user: Option<String>,
                           certificate: Option<PathBuf>| Credentials {
            token,
            basic_auth: user.map(|user| (user, password.clone().unwrap_or_default())),
            certificate: certificate.map(|certificate| (certificate, key.clone())),
        };
        let mut login =
            build_login(text(self.api_key), text(self.username), path(self.client_cert));
        if login.is_empty() {
            let user = k8s_auth_variable("USERNAME", host).filter(|_| password.is_some());
            login = build_login(
                k8s_auth_variable("API_KEY", host),
                user,
                k8s_auth_variable("CERT_FILE", host).map(PathBuf::from),
            );
        }
        for (lacks_counterpart, argument, counterpart) in [
            (text(self.password).is_some() && login.basic_auth.is_none(), "password", "username"),
            (
                path(self.client_key).is_some() && login.certificate.is_none(),
                "client_key",
                "client_cert",
            ),
        ] {
            if lacks_counterpart {
                return Err(ModuleError::failed(format!(
                    "k8s: `{argument}` needs `{counterpart}`"
                )));
            }
        }
        Ok(Some(login).filter(|login| !login.is_empty()))
    }

    /// Returns true if the task or environment sets what a kubeconfig and context alone would not
    /// convey to another program: credentials, impersonation, a proxy, or a server without a
    /// kubeconfig.
    pub(crate) fn needs_generated_kubeconfig(&self, host: &Host) -> Result<bool, ModuleError> {
        let names_kubeconfig = self.kubeconfig.is_some_and(Value::truthy)
            || argument_or_env(self.context, "CONTEXT", host).is_some()
            || k8s_auth_variable("KUBECONFIG", host).is_some()
            || host.env_var("KUBECONFIG").is_some_and(|paths| !paths.is_empty());
        let overrides_server =
            argument_or_env(self.host, "HOST", host).is_some() && !names_kubeconfig;
        let impersonates =
            self.impersonation(Impersonation::default(), host) != Impersonation::default();
        let has_proxy = argument_or_env(self.proxy, "PROXY", host).is_some()
            || argument_or_env(self.no_proxy, "NO_PROXY", host).is_some();
        Ok(overrides_server || impersonates || has_proxy || self.credentials(host)?.is_some())
    }

    /// Loads the kubeconfig and returns the context to use. Returns `None` if the task's URL or
    /// credentials make it unnecessary, or if none was requested and `~/.kube/config` is missing.
    fn load_context(
        &self,
        has_address: bool,
        has_login: bool,
        host: &mut Host,
    ) -> Result<Option<Context>, ModuleError> {
        let name = argument_or_env(self.context, "CONTEXT", host);
        let name = name.as_deref();
        let explicit_paths = match self.kubeconfig.map(Value::reveal) {
            Some(content @ Value::Map(_)) => {
                let mut config = Kubeconfig::default();
                config.add(content.reveal_deep().to_json(), Path::new("/"));
                return config.context(name).map(Some);
            }
            Some(Value::Str(path)) => Some(path.to_string()).filter(|path| !path.is_empty()),
            None | Some(Value::Null) => None,
            Some(_) => {
                return Err(ModuleError::failed(
                    "k8s: `kubeconfig` must be a path, or the content of a kubeconfig",
                ));
            }
        };
        if explicit_paths.is_none() && has_address && has_login {
            return Ok(None);
        }
        let paths_from_env =
            host.env_var_paths("K8S_AUTH_KUBECONFIG").or_else(|| host.env_var_paths("KUBECONFIG"));
        let is_explicit = explicit_paths.is_some() || paths_from_env.is_some() || name.is_some();
        if has_address && !is_explicit {
            return Ok(None);
        }
        let paths = match (explicit_paths, paths_from_env) {
            (Some(list), _) => kubeconfig_paths(&list, host)?,
            (None, Some(paths)) => paths,
            (None, None) => vec![host.expand_home("~/.kube/config")],
        };
        let mut config = Kubeconfig::default();
        let mut any_exists = false;
        for path in &paths {
            let Some(bytes) = host.files().read(path)? else { continue };
            let content = parse_yaml_documents(&String::from_utf8_lossy(&bytes))
                .map_err(|why| ModuleError::failed(format!("{}: {why}", path.display())))?;
            config.add(
                content.into_iter().next().unwrap_or_default(),
                path.parent().unwrap_or(Path::new("/")),
            );
            any_exists = true;
        }
        let path_list =
            paths.iter().map(|path| path.display().to_string()).collect::<Vec<_>>().join(", ");
        if !any_exists {
            let missing = || Failure::new(format!("there is no kubeconfig at {path_list}"));
            return if is_explicit { Err(host.defer_failure(missing())) } else { Ok(None) };
        }
        config.context(name).map(Some).map_err(|error| match error {
            ModuleError::Failed(mut failure) => {
                failure.message = format!("{path_list}: {}", failure.message);
                ModuleError::Failed(failure)
            }
            unknown => unknown,
        })
    }

    /// Applies `ca_cert` and `validate_certs`, or their environment variables, to the base request.
    fn apply_tls_settings(&self, base: &mut Request, host: &Host) {
        let authorities =
            self.ca_cert.map(Path::to_path_buf).filter(|path| !path.as_os_str().is_empty());
        if let Some(authorities) =
            authorities.or_else(|| k8s_auth_variable("SSL_CA_CERT", host).map(PathBuf::from))
        {
            (base.ca_path, base.pem.authorities) = (Some(authorities), None);
        }
        let validate = || {
            Some(!matches!(
                k8s_auth_variable("VERIFY_SSL", host)?.to_lowercase().as_str(),
                "0" | "n" | "no" | "f" | "false" | "off"
            ))
        };
        if let Some(validate) = self.validate_certs.or_else(validate) {
            base.validate_certs = validate;
        }
    }

    /// Applies `proxy` and `no_proxy` to the base request. Fails on credentials in `proxy_headers`.
    fn apply_proxy_settings(&self, base: &mut Request, host: &Host) -> Result<(), ModuleError> {
        let has_proxy_header = |name: &str| {
            let given =
                self.proxy_headers.and_then(|headers| headers.get(name)).is_some_and(Value::truthy);
            given
                || k8s_auth_variable(&format!("PROXY_HEADERS_{}", name.to_uppercase()), host)
                    .is_some()
        };
        if has_proxy_header("basic_auth") || has_proxy_header("proxy_basic_auth") {
            let failure = Failure::new("k8s: credentials in `proxy_headers` are not supported");
            return Err(failure
                .hint("put the credentials in the URL: `proxy: http://USER:PASSWORD@HOST:PORT`")
                .into());
        }
        if let Some(proxy) = argument_or_env(self.proxy, "PROXY", host) {
            base.proxy = Some(proxy);
        }
        if let Some(list) = argument_or_env(self.no_proxy, "NO_PROXY", host)
            && let Ok(url) = parse_url(&base.url)
            && let Some((server, port)) = url.host_str().zip(url.port_or_known_default())
            && matches_no_proxy(&list, server, port)
        {
            (base.proxy, base.use_proxy) = (None, false);
        }
        Ok(())
    }

    /// Returns the user and groups to impersonate: those of the task or environment, else the
    /// kubeconfig's (`fallback`).
    fn impersonation(&self, fallback: Impersonation, host: &Host) -> Impersonation {
        let (user, groups) = self.impersonate;
        let listed = || {
            k8s_auth_variable("IMPERSONATE_GROUPS", host)
                .map(|list| list.split(',').map(|name| name.trim().to_string()).collect())
        };
        let groups =
            Some(groups.to_vec()).filter(|groups: &Vec<String>| !groups.is_empty()).or_else(listed);
        match argument_or_env(user, "IMPERSONATE_USER", host) {
            Some(user) => Impersonation {
                user: Some(user),
                groups: groups.unwrap_or_default(),
                ..Impersonation::default()
            },
            None => Impersonation { groups: groups.unwrap_or(fallback.groups.clone()), ..fallback },
        }
    }
}

impl Credentials {
    fn is_empty(&self) -> bool {
        self.token.is_none() && self.basic_auth.is_none() && self.certificate.is_none()
    }

    /// Puts these credentials into the base request, replacing any that it has.
    fn apply_to(self, base: &mut Request) {
        base.headers.retain(|(name, _)| name != "Authorization");
        base.pem.client = None;
        (base.login, base.client_certificate) = (self.basic_auth, self.certificate);
        if let Some(token) = self.token {
            set_bearer_token(base, &token);
        }
    }
}

impl Impersonation {
    /// Returns the `Impersonate-*` headers. Fails if anything is impersonated without a user.
    fn headers(&self) -> Result<Vec<(String, String)>, ModuleError> {
        if self.user.is_none() && *self != Impersonation::default() {
            let failure =
                Failure::new("k8s: impersonating groups also requires a user to impersonate");
            return Err(failure.hint("set `impersonate_user`, or `as` in the kubeconfig").into());
        }
        let header = |name: &str, value: &String| (format!("Impersonate-{name}"), value.clone());
        let mut all: Vec<_> = self.user.iter().map(|user| header("User", user)).collect();
        all.extend(self.uid.iter().map(|uid| header("Uid", uid)));
        all.extend(self.groups.iter().map(|group| header("Group", group)));
        all.extend(
            self.extra
                .iter()
                .map(|(name, value)| header(&format!("Extra-{}", url_encode(name)), value)),
        );
        Ok(all)
    }
}

/// Splits a `kubeconfig` argument into paths at colons, expanding `~`, unless a file of the whole
/// name exists.
pub(crate) fn kubeconfig_paths(list: &str, host: &mut Host) -> Result<Vec<PathBuf>, ModuleError> {
    let expanded = host.expand_home(list);
    if !list.contains(':') || host.files().stat_followed(&expanded)?.is_some() {
        return Ok(vec![expanded]);
    }
    Ok(list.split(':').filter(|path| !path.is_empty()).map(|path| host.expand_home(path)).collect())
}

/// Returns a base GET request for an API server, without credentials and following no redirects.
pub(super) fn base_request(url: &str) -> Request {
    Request { agent: "engine".into(), redirects: RedirectPolicy::None, ..Request::get(url) }
}

/// Sets the request's `Authorization` header to this bearer token.
pub(super) fn set_bearer_token(base: &mut Request, token: &str) {
    base.headers.retain(|(name, _)| name != "Authorization");
    base.headers.push(("Authorization".into(), format!("Bearer {}", token.trim())));
}

/// Returns the in-cluster connection from the pod's service account. Fails if the host is not a
/// pod.
fn in_cluster_config(host: &mut Host) -> Result<Cluster, ModuleError> {
    let account = Path::new(SERVICE_ACCOUNT_DIR);
    let address =
        host.env_var("KUBERNETES_SERVICE_HOST").zip(host.env_var("KUBERNETES_SERVICE_PORT"));
    let token = host.files().read(&account.join("token"))?;
    let (Some((name, port)), Some(token)) = (address, token) else {
        let failure = Failure::new(
            "k8s: no cluster: there is no ~/.kube/config, and the host is not a pod in a cluster",
        )
        .hint("set `kubeconfig` (a file on the host), or `host` with `api_key` or `client_cert`");
        return Err(host.defer_failure(failure));
    };
    let name = if name.contains(':') { format!("[{name}]") } else { name };
    let mut base = base_request(&format!("https://{name}:{port}"));
    set_bearer_token(&mut base, &String::from_utf8_lossy(&token));
    base.ca_path = Some(account.join("ca.crt"));
    let namespace = host.files().read(&account.join("namespace"))?;
    let namespace = namespace
        .map(|bytes| String::from_utf8_lossy(&bytes).trim().to_string())
        .filter(|n| !n.is_empty());
    Ok(Cluster {
        base,
        namespace: namespace.unwrap_or_else(|| "default".into()),
        impersonation: Impersonation::default(),
    })
}

/// Parses YAML into its documents, skipping empty ones.
pub(crate) fn parse_yaml_documents(text: &str) -> Result<Vec<Json>, String> {
    use serde::Deserialize;
    let documents = serde_yaml::Deserializer::from_str(text)
        .map(|document| Json::deserialize(document).map_err(|e| e.to_string()));
    documents.filter(|document| !matches!(document, Ok(Json::Null))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use host::ModuleRun;

    const CONFIG: &str = "apiVersion: v1\nkind: Config\ncurrent-context: a\ncontexts:\n- {name: a, context: {cluster: c, user: u, namespace: n}}\n\
        - {name: b, context: {cluster: c, user: x}}\n- {name: m, context: {cluster: c, user: missing}}\nclusters:\n\
        - {name: c, cluster: {server: 'https://c:6443/', certificate-authority-data: Q0E=}}\nusers:\n- {name: u, user: {token: t0k}}\n\
        - {name: x, user: {exec: {command: aws}}}\n- {name: k, user: {client-certificate-data: QQ==, client-key-data: Qg==}}\n";

    fn said(error: ModuleError) -> String {
        match error {
            ModuleError::Failed(failure) => failure.message,
            ModuleError::Unknown(why) => why,
        }
    }

    fn given(text: &str, context: Option<&str>) -> Result<Cluster, String> {
        let mut harness = ModuleHarness::new();
        harness.write("config", text);
        let path = Value::str(harness.path("config").display().to_string());
        harness.host.begin_module_run(ModuleRun::new(true, Vec::new()));
        ConnectionArgs { kubeconfig: Some(&path), context, ..ConnectionArgs::default() }
            .cluster(&mut harness.host)
            .map_err(said)
    }

    #[test]
    fn kubeconfigs() {
        let cluster = given(CONFIG, None).ok().unwrap();
        assert_eq!(
            (cluster.base.url.as_str(), cluster.namespace.as_str()),
            ("https://c:6443", "n")
        );
        assert_eq!(cluster.base.headers, [("Authorization".to_string(), "Bearer t0k".to_string())]);
        assert_eq!(cluster.base.pem.authorities.as_deref(), Some(&b"CA"[..]));
        let cluster = given(&CONFIG.replace("user: u,", "user: k,"), None).ok().unwrap();
        assert_eq!(cluster.base.pem.client, Some((b"A".to_vec(), b"B".to_vec())));
        let refused = |context| given(CONFIG, Some(context)).err().unwrap();
        assert!(refused("b").contains("`exec`: `apiVersion` must be"), "{}", refused("b"));
        assert!(refused("m").contains("no user named \"missing\""), "{}", refused("m"));
        assert!(refused("z").contains("no context named \"z\""), "{}", refused("z"));
        let broken = given("a: [", None).err().unwrap();
        assert!(broken.contains("/config: "), "{broken}");
        assert!(
            given(&CONFIG.replace("Q0E=", "'%%'"), None).err().unwrap().contains("valid Base64")
        );
    }

    #[test]
    fn all_context_settings_apply() {
        let user = |fields: &str| given(&CONFIG.replace("{token: t0k}", fields), None);
        let cluster =
            |fields: &str| given(&CONFIG.replace("server:", &format!("{fields}, server:")), None);
        let acts = user("{token: t, as: ann, as-uid: '7', as-groups: [ops, dev], as-user-extra: {a.b/c: [x, y]}}").ok().unwrap();
        let reported: Vec<String> =
            acts.base.headers.iter().map(|(name, value)| format!("{name}={value}")).collect();
        assert_eq!(
            reported.join(" "),
            "Authorization=Bearer t Impersonate-User=ann Impersonate-Uid=7 Impersonate-Group=ops Impersonate-Group=dev \
             Impersonate-Extra-a.b%2Fc=x Impersonate-Extra-a.b%2Fc=y"
        );
        let led = cluster(
            "tls-server-name: inner, proxy-url: 'http://p:1', insecure-skip-tls-verify: yes",
        )
        .ok()
        .unwrap()
        .base;
        assert_eq!(
            (led.server_name.as_deref(), led.proxy.as_deref(), led.validate_certs),
            (Some("inner"), Some("http://p:1"), false)
        );
        for (fields, why) in [
            ("{token: 12}", "`token` must be a string"),
            ("{token: t, as-groups: ops}", "`as-groups` must be a list"),
            ("{token: t, as-groups: [ops]}", "also requires a user to impersonate"),
            ("{token: t, asGroups: [ops]}", "`asGroups`, which engine does not support"),
            ("{token: t, username: ann}", "only one is allowed"),
            ("{tokenFile: none}", "none was found in /"),
            ("{client-key-data: Qg==}", "accompanied by"),
            ("{client-certificate-data: QQ==, client-key: none}", "there is no /"),
        ] {
            let refused = user(fields).err().unwrap_or_else(|| panic!("{fields} is taken"));
            assert!(refused.contains(why), "{refused}");
        }
        assert!(cluster("proxyURL: x").err().unwrap().contains("`proxyURL`"));
        let twice = CONFIG.replace("users:\n", "users:\n- {name: u, user: {token: other}}\n");
        assert!(given(&twice, None).err().unwrap().contains("more than one user \"u\""));
    }

    /// Returns the URL, credentials and impersonated identity that a task resolves to with these
    /// environment variables.
    fn reached(variables: &[(&str, &str)], task: ConnectionArgs<'static>) -> String {
        let mut harness = ModuleHarness::new();
        let home = harness.path("").display().to_string();
        harness.write("one", CONFIG);
        let other = CONFIG
            .replace("https://c:", "https://other:")
            .replace("t0k", "t1k")
            .replace("name: b,", "name: second,");
        harness.write(
            "folder/two",
            other
                .replace("name: c,", "name: c2,")
                .replace("cluster: c,", "cluster: c2,")
                .replace("user: x", "user: u"),
        );
        harness.write(
            ".kube/config",
            CONFIG
                .replace("{token: t0k}", "{client-certificate: admin.crt}")
                .replace("https://c:", "https://home:"),
        );
        let mut environment =
            vec![("HOME".to_string(), home.clone()), ("KUBECONFIG".into(), String::new())];
        environment.extend(
            variables
                .iter()
                .map(|(name, value)| ((*name).to_string(), value.replace("/scratch/", &home))),
        );
        harness.host.begin_module_run(ModuleRun::new(true, environment));
        let cluster = match task.cluster(&mut harness.host) {
            Ok(cluster) => cluster,
            Err(error) => return said(error).replace(&home, "/scratch/"),
        };
        let base = cluster.base;
        let headers = base.headers.iter().map(|(_, value)| value.clone());
        let certificate = base
            .client_certificate
            .map(|(path, _)| path.display().to_string().replace(&home, "/scratch/"));
        std::iter::once(base.url).chain(headers).chain(certificate).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn selects_the_named_cluster_and_user() {
        let several = ("KUBECONFIG", "/scratch/one:/scratch/none:/scratch/folder/two");
        for (variables, expected) in [
            (&[][..], "https://home:6443 /scratch/.kube/admin.crt"),
            (&[several], "https://c:6443 Bearer t0k"),
            // A user is taken from the first file that defines it.
            (&[several, ("K8S_AUTH_CONTEXT", "second")], "https://other:6443 Bearer t0k"),
            (
                &[
                    ("K8S_AUTH_KUBECONFIG", "/scratch/folder/two:/scratch/one"),
                    ("K8S_AUTH_CONTEXT", "b"),
                ],
                "user \"x\", `exec`: `apiVersion` must be",
            ),
            (
                &[("KUBECONFIG", "/scratch/none:/scratch/nothing")],
                "there is no kubeconfig at /scratch/none, /scratch/nothing",
            ),
            (
                &[("K8S_AUTH_HOST", "https://far/"), ("K8S_AUTH_API_KEY", "own")],
                "https://far Bearer own",
            ),
            (
                &[("K8S_AUTH_HOST", "https://far/"), ("K8S_AUTH_API_KEY", "own"), several],
                "https://far Bearer own",
            ),
            (&[("K8S_AUTH_HOST", "https://far/")], "https://far"),
            (&[("K8S_AUTH_API_KEY", "own")], "https://home:6443 Bearer own"),
            (
                &[
                    ("K8S_AUTH_IMPERSONATE_USER", "ann"),
                    ("K8S_AUTH_IMPERSONATE_GROUPS", "ops, dev"),
                    several,
                ],
                "https://c:6443 Bearer t0k ann ops dev",
            ),
        ] {
            let reached = reached(variables, ConnectionArgs::default());
            assert!(
                reached == expected || !expected.starts_with("https") && reached.contains(expected),
                "{variables:?}: {reached}"
            );
        }
        let own_login = || ConnectionArgs {
            host: Some("https://far"),
            api_key: Some("own"),
            ..ConnectionArgs::default()
        };
        assert_eq!(reached(&[several], own_login()), "https://far Bearer own");
        let administrators =
            [("K8S_AUTH_CERT_FILE", "/admin.crt"), ("K8S_AUTH_KEY_FILE", "/admin.key")];
        assert_eq!(
            reached(&administrators, own_login()),
            "https://far Bearer own",
            "a task's login is not mixed with another"
        );
        assert_eq!(
            reached(
                &administrators,
                ConnectionArgs { context: Some("a"), ..ConnectionArgs::default() }
            ),
            "https://home:6443 /admin.crt"
        );
        assert!(
            reached(
                &[],
                ConnectionArgs { client_key: Some(Path::new("/k")), ..ConnectionArgs::default() }
            )
            .contains("needs `client_cert`")
        );
    }

    #[test]
    fn several_documents() {
        assert_eq!(
            parse_yaml_documents("a: 1\n---\n---\nb: yes\n").unwrap(),
            [serde_json::json!({"a": 1}), serde_json::json!({"b": "yes"})]
        );
    }
}
