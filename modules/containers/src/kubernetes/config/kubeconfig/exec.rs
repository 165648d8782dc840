//! Runs a kubeconfig's `exec` credential plugin; see
//! <https://kubernetes.io/docs/reference/access-authn-authz/authentication/#client-go-credential-plugins>.
//!
//! The plugin's stdout contains secrets, so it never appears in an error.

use super::Entry;
use crate::kubernetes::config::set_bearer_token;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use host::clients::http::Request;
use host::{Command, Host};
use protocol::outcome::{Failure, ModuleError};
use serde_json::{Value as Json, json};
use std::time::Duration;

const API_VERSIONS: [&str; 2] =
    ["client.authentication.k8s.io/v1", "client.authentication.k8s.io/v1beta1"];
/// The name of the cluster extension that is passed to the plugin as `spec.cluster.config`.
const CLUSTER_EXTENSION: &str = "client.authentication.k8s.io/exec";
/// Time limit for a plugin, which may be waiting for a browser login whose prompt the user cannot
/// see.
const PLUGIN_TIMEOUT: Duration = Duration::from_secs(120);

/// Runs the plugin of `user`, and adds the token or client certificate that it returns to `base`.
pub(super) fn run_credential_plugin(
    user: &Entry,
    cluster: &Entry,
    base: &mut Request,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let exec = Entry {
        display_name: format!("{}, `exec`", user.display_name),
        fields: user.fields["exec"].clone(),
        directory: user.directory.clone(),
    };
    let version =
        exec.string_field("apiVersion")?.filter(|version| API_VERSIONS.contains(&version.as_str()));
    let version = version
        .ok_or_else(|| exec.invalid_field_error("apiVersion", &API_VERSIONS.join(" or ")))?;
    if !matches!(
        exec.string_field("interactiveMode")?.as_deref(),
        None | Some("Never" | "IfAvailable")
    ) {
        return Err(exec.invalid_field_error(
            "interactiveMode",
            "Never or IfAvailable: a task has no terminal",
        ));
    }
    let name =
        exec.string_field("command")?.ok_or_else(|| exec.invalid_field_error("command", "set"))?;
    // A path is relative to the kubeconfig, whereas a bare name is searched for in `PATH`.
    let program = if name.contains('/') {
        exec.directory.join(&name).display().to_string()
    } else {
        name.clone()
    };
    if !host.has_program(&program) {
        let hint = exec.string_field("installHint")?;
        let hint = hint.as_deref().unwrap_or("install the kubeconfig's credential plugin");
        return Err(host.missing_program_error(&program, hint.trim()));
    }

    let mut input =
        json!({"apiVersion": version, "kind": "ExecCredential", "spec": {"interactive": false}});
    if exec.bool_field("provideClusterInfo")? {
        input["spec"]["cluster"] = cluster_info(cluster, base, host)?;
    }
    let mut environment = environment(&exec)?;
    environment.push(("KUBERNETES_EXEC_INFO".into(), input.to_string()));
    let argv = std::iter::once(program).chain(exec.string_list_field("args")?);
    let command = Command { environment, timeout: Some(PLUGIN_TIMEOUT), ..Command::new(argv) };
    let output = host.query_cached(&command)?;
    let credentials = if output.success() {
        add_credentials(&output.stdout, &version, base).map_err(str::to_string)
    } else {
        Err(format!("failed with exit code {}: {}", output.code, output.stderr_text().trim()))
    };
    // An earlier task may log in to the cloud, or create the cluster.
    credentials.map_err(|why| {
        host.defer_failure(Failure::new(format!("the credential plugin `{name}` {why}")))
    })
}

/// Returns the variables in `env`.
fn environment(exec: &Entry) -> Result<Vec<(String, String)>, ModuleError> {
    let pair = |item: &Json| {
        Some((item["name"].as_str()?.to_string(), item["value"].as_str()?.to_string()))
    };
    let pairs = match &exec.fields["env"] {
        Json::Null => Some(Vec::new()),
        Json::Array(items) => items.iter().map(pair).collect(),
        _ => None,
    };
    pairs.ok_or_else(|| {
        exec.invalid_field_error("env", "a list of items with the strings `name` and `value`")
    })
}

/// Returns `spec.cluster` for a plugin with `provideClusterInfo`.
fn cluster_info(cluster: &Entry, base: &Request, host: &mut Host) -> Result<Json, ModuleError> {
    let mut info = json!({"server": base.url});
    let authorities = match (&base.pem.authorities, &base.ca_path) {
        (Some(pem), _) => Some(STANDARD.encode(pem)),
        (None, Some(path)) => host.files().read(path)?.map(|pem| STANDARD.encode(&pem[..])),
        (None, None) => None,
    };
    for (field, value) in [
        ("certificate-authority-data", authorities),
        ("tls-server-name", base.server_name.clone()),
        ("proxy-url", base.proxy.clone()),
    ] {
        if let Some(value) = value {
            info[field] = value.into();
        }
    }
    if !base.validate_certs {
        info["insecure-skip-tls-verify"] = true.into();
    }
    let mut extensions = cluster.fields["extensions"].as_array().into_iter().flatten();
    if let Some(entry) = extensions.find(|entry| entry["name"] == CLUSTER_EXTENSION) {
        info["config"] = entry["extension"].clone();
    }
    Ok(info)
}

/// Adds the credentials in a plugin's output to `base`, or returns what is wrong with the output.
fn add_credentials(stdout: &[u8], version: &str, base: &mut Request) -> Result<(), &'static str> {
    let Ok(response) = serde_json::from_slice::<Json>(stdout) else {
        return Err("did not print JSON");
    };
    if response["kind"] != "ExecCredential" || response["apiVersion"] != version {
        return Err("did not print an ExecCredential with the kubeconfig's `apiVersion`");
    }
    let field = |name: &str| response["status"][name].as_str().filter(|text| !text.is_empty());
    match (field("clientCertificateData"), field("clientKeyData")) {
        (Some(certificate), Some(key)) => {
            base.pem.client = Some((certificate.as_bytes().to_vec(), key.as_bytes().to_vec()));
        }
        (None, None) if field("token").is_some() => {}
        (None, None) => return Err("returned neither a token nor a client certificate"),
        _ => return Err("returned only one of a client certificate and its key"),
    }
    if let Some(token) = field("token") {
        set_bearer_token(base, token);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kubernetes::config::ConnectionArgs;
    use contract::test_support::ModuleHarness;
    use host::ModuleRun;
    use protocol::value::Value;

    /// Records its arguments and input beside itself, prints `$RESPONSE` and exits with `$CODE`.
    const PLUGIN: &str = "#!/bin/sh\nprintf %s \"$*\" >\"$0.args\"\nprintf %s \"$KUBERNETES_EXEC_INFO\" >\"$0.input\"\n\
        printf %s \"$RESPONSE\"\necho 'log in first' >&2\nexit \"$CODE\"\n";

    fn response(status: &Json) -> String {
        json!({"apiVersion": API_VERSIONS[0], "kind": "ExecCredential", "status": status})
            .to_string()
    }

    /// Returns a kubeconfig user whose plugin prints `response` and exits with `code`.
    fn user(response: &str, code: &str) -> Json {
        let env = json!([{"name": "RESPONSE", "value": response}, {"name": "CODE", "value": code}]);
        json!({"exec": {"apiVersion": API_VERSIONS[0], "command": "./bin/plugin", "args": ["get", "token"], "env": env}})
    }

    fn connect(harness: &mut ModuleHarness, user: &Json) -> Result<Request, String> {
        let extension = json!({"name": CLUSTER_EXTENSION, "extension": {"audience": "a"}});
        let cluster = json!({"server": "https://c", "certificate-authority": "ca", "extensions": [extension]});
        let config = json!({
            "current-context": "a", "contexts": [{"name": "a", "context": {"cluster": "c", "user": "u"}}],
            "clusters": [{"name": "c", "cluster": cluster}], "users": [{"name": "u", "user": user}],
        });
        harness.write("config", config.to_string());
        harness.write("ca", "CA");
        harness.install_program("bin/plugin", PLUGIN);
        let path = Value::str(harness.path("config").display().to_string());
        let environment = harness.environment.clone();
        harness.host.begin_module_run(ModuleRun::new(true, environment));
        match (ConnectionArgs { kubeconfig: Some(&path), ..ConnectionArgs::default() })
            .cluster(&mut harness.host)
        {
            Ok(cluster) => Ok(cluster.base),
            Err(ModuleError::Failed(failure)) => Err(failure.message),
            Err(ModuleError::Unknown(why)) => Err(why),
        }
    }

    fn input(harness: &ModuleHarness) -> Json {
        serde_json::from_str(&harness.read("bin/plugin.input").unwrap()).unwrap()
    }

    #[test]
    fn a_plugin_beside_the_kubeconfig_returns_a_token() {
        let mut harness = ModuleHarness::new();
        let base = connect(&mut harness, &user(&response(&json!({"token": "t0k"})), "0")).unwrap();
        assert_eq!(base.headers, [("Authorization".to_string(), "Bearer t0k".to_string())]);
        assert_eq!(harness.read("bin/plugin.args").unwrap(), "get token");
        assert_eq!(
            input(&harness),
            json!({"apiVersion": API_VERSIONS[0], "kind": "ExecCredential", "spec": {"interactive": false}})
        );
    }

    #[test]
    fn a_plugin_in_path_receives_the_cluster_and_returns_a_certificate() {
        let mut harness = ModuleHarness::new();
        let status = json!({"clientCertificateData": "A", "clientKeyData": "B"});
        let mut user = user(&response(&status), "0");
        user["exec"]["command"] = "plugin".into();
        user["exec"]["provideClusterInfo"] = true.into();
        let base = connect(&mut harness, &user).unwrap();
        assert_eq!(base.pem.client, Some((b"A".to_vec(), b"B".to_vec())));
        assert!(base.headers.is_empty());
        assert_eq!(
            input(&harness)["spec"]["cluster"],
            json!({"server": "https://c", "certificate-authority-data": "Q0E=", "config": {"audience": "a"}})
        );
    }

    #[test]
    fn a_static_token_takes_precedence() {
        let mut harness = ModuleHarness::new();
        let mut user = user("", "1");
        user["token"] = "static".into();
        assert_eq!(connect(&mut harness, &user).unwrap().headers[0].1, "Bearer static");
        assert_eq!(harness.read("bin/plugin.args"), None);
    }

    #[test]
    fn errors_do_not_contain_the_output() {
        let token = response(&json!({"token": "s3cret"}));
        for (output, code, expected) in [
            (token.clone(), "3", "exit code 3: log in first"),
            ("s3cret".to_string(), "0", "did not print JSON"),
            (token.replace("/v1", "/v1beta1"), "0", "`apiVersion`"),
            (response(&json!({"other": "s3cret"})), "0", "neither a token nor"),
            (response(&json!({"clientKeyData": "s3cret"})), "0", "only one of"),
        ] {
            let error = connect(&mut ModuleHarness::new(), &user(&output, code)).err().unwrap();
            assert!(error.contains(expected) && !error.contains("s3cret"), "{error}");
        }
    }

    #[test]
    fn an_unusable_plugin_is_not_run() {
        for (field, value, expected) in [
            ("apiVersion", "client.authentication.k8s.io/v1alpha1", "`apiVersion` must be"),
            ("interactiveMode", "Always", "no terminal"),
            ("command", "./missing", "Failed to find required executable"),
            ("env", "A=b", "`env` must be a list"),
        ] {
            let (mut harness, mut user) = (ModuleHarness::new(), user("", "0"));
            user["exec"][field] = value.into();
            let error = connect(&mut harness, &user).err().unwrap();
            assert!(error.contains(expected), "{error}");
            assert_eq!(harness.read("bin/plugin.args"), None);
        }
    }
}
