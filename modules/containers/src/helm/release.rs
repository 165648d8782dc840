//! The `helm` module: manages Helm releases on a Kubernetes cluster.

use super::{Helm, apply_change, chart, with_command_output};
use crate::arguments;
use crate::kubernetes::config::ConnectionArgs;
use contract::module;
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::path::PathBuf;

const KIND: &str = Kind::HelmRelease.name();

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["release_name", "release_namespace", "chart_ref"];
        @paths [chart_ref];
        /// Name of the release.
        release_name ["name"]: String,
        /// Namespace of the release.
        release_namespace ["namespace"]: String,
        /// Whether the release should be installed.
        release_state ["state"]: State = State::Present,
        /// Chart to install: `REPOSITORY/NAME`, a path on the host, or a URL.
        chart_ref: Option<String>,
        /// URL of the chart repository, if `chart_ref` is only a name.
        chart_repo_url: Option<String>,
        /// Version of the chart. Defaults to the latest.
        chart_version: Option<String>,
        /// Values for the chart.
        release_values ["values"]: Map = Map::default(),
        /// Paths of values files on the host. `release_values` takes precedence over them.
        values_files: Vec<String> = Vec::new(),
        /// Individual values, each with a `value` such as `phase=prod` and an optional
        /// `value_type`.
        set_values: Vec<Map> {
            /// Assignment in Helm's `NAME=VALUE` syntax.
            value: String,
            /// How to interpret the value: `raw`, `string`, `json` or `file`.
            value_type: Option<String>,
        } = Vec::new(),
        /// Create the namespace if it does not exist.
        create_namespace: bool = false,
        /// Discard the previous release's values when upgrading.
        reset_values: bool = true,
        /// Merge the task's values over those of the previous release. Requires
        /// `reset_values: false`.
        reuse_values: Option<bool>,
        /// Apply the chart's defaults, then the previous release's values, then the task's values.
        /// Requires `reset_values: false`.
        reset_then_reuse_values: bool = false,
        /// Wait until the release's resources are ready, or deleted.
        wait: bool = false,
        /// Maximum time to wait, such as `5m0s`.
        wait_timeout: Option<String>,
        /// Timeout for each Kubernetes operation, such as `5m0s`.
        timeout: Option<String>,
        /// Roll back a failed installation or upgrade.
        atomic: bool = false,
        /// Replace resources instead of patching them.
        force: bool = false,
        /// Reuse the name of an uninstalled release that is still in the history.
        replace: bool = false,
        /// Delete the release's history when uninstalling it.
        purge: bool = true,
        /// Maximum number of revisions to keep.
        history_max: Option<u64>,
        /// Do not run hooks.
        disable_hook: bool = false,
        /// Do not install custom resource definitions.
        skip_crds: bool = false,
        /// Do not validate values against the chart's schema.
        skip_schema_validation: bool = false,
        /// Adopt existing resources that do not belong to the release.
        take_ownership: bool = false,
        /// Program that post-processes the rendered manifests.
        post_renderer: Option<String>,
        /// Update the dependencies of a local chart first. The resulting changes are known only
        /// after apply.
        dependency_update ["dep_up"]: bool = false,
        /// Run `helm repo update` first.
        update_repo_cache: bool = false,
        /// Connect to registries over plain HTTP (insecure).
        plain_http: bool = false,
        /// Do not verify the TLS certificate of the chart's server (insecure).
        insecure_skip_tls_verify ["skip_tls_certs_check"]: bool = false,
        /// Path of the `helm` binary.
        binary_path: Option<PathBuf>,
        /// Path of a kubeconfig file on the host, or its content as a dictionary.
        kubeconfig ["kubeconfig_path"]: Option<Value>,
        /// Kubeconfig context to use.
        context ["kube_context"]: Option<String>,
        /// URL of the API server.
        host: Option<String>,
        /// Bearer token. It replaces the credentials in the kubeconfig.
        api_key: Option<String>,
        /// Path of the CA certificate for the API server.
        ca_cert ["ssl_ca_cert"]: Option<PathBuf>,
        /// Verify the API server's TLS certificate. Disabling this is insecure.
        validate_certs ["verify_ssl"]: bool = true,
    }
}

module! {
    name: "helm", collection: "kubernetes.core", aliases: [], effects: World,
    traits: [controls_workloads],
    resources: |task| {
        task.resources(Kind::HelmRelease, "{release_namespace}/{release_name}")
            .removed_if(task.is("release_state", &["absent"]))
    },
    doc: "Manages Helm releases on a Kubernetes cluster with the host's `helm`. A release that \
          already has the requested chart version and values is left unchanged. Both are \
          determined by running Helm, in plans too.",
    examples: [
        r#"{"name": "web", "namespace": "shop", "chart_ref": "stable/nginx", "chart_version": "1.2.3", "values": {"replicas": 2}}"#,
        r#"{"name": "web", "namespace": "shop", "state": "absent", "wait": true}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.history_max.is_some() && args.replace {
        return Err(ModuleError::failed("parameters are mutually exclusive: history_max|replace"));
    }
    if args.release_state == State::Present && args.chart_ref.is_none() {
        return Err(ModuleError::failed(
            "release_state is present but all of the following are missing: chart_ref",
        ));
    }
    let helm = Helm::new(host, args.binary_path.as_ref())?
        .with_option("--namespace", Some(args.release_namespace.clone()));
    let cluster = ConnectionArgs {
        host: args.host.as_deref(),
        api_key: args.api_key.as_deref(),
        kubeconfig: args.kubeconfig.as_ref(),
        context: args.context.as_deref(),
        ca_cert: args.ca_cert.as_deref(),
        validate_certs: (!args.validate_certs).then_some(false),
        ..ConnectionArgs::default()
    };
    helm.with_cluster(&cluster, host, |host, helm| converge_release(args, host, helm))
}

/// Installs, upgrades or uninstalls the release as needed, and builds the return values.
fn converge_release(args: &Args, host: &mut Host, helm: &Helm) -> Result<Outcome, ModuleError> {
    if args.update_repo_cache {
        host.run_unrecorded(&[helm.command(["repo", "update"])])?;
    }
    let name = format!("{}/{}", args.release_namespace, args.release_name);
    let before = match host.planned_state(KIND, &name) {
        Some(planned) => planned,
        None => installed_state(args, host, helm)?,
    };
    if args.release_state == State::Absent {
        return uninstall(args, host, helm, &name, &before);
    }
    let after = desired_state(args, host, helm, &before)?;
    let mut command = install_command(args, helm, &before);
    let is_unchanged = |field: &str| before.get(field) == after.get(field);
    if is_unchanged("chart")
        && is_unchanged("values")
        && before.get("status") == Some(&Value::str("deployed"))
    {
        let status = status_return_value(args, host, helm)?;
        return Ok(with_command_output(Outcome::new().with("status", status), &command, None));
    }
    // Helm 4 applies objects on the server, and refuses to replace them that way.
    if command.argv.iter().any(|word| word == "--force") && !is_helm_3(host, helm)? {
        command.argv.push("--server-side=false".into());
    }
    let action = if matches!(before, Value::Null) { Action::Create } else { Action::Update };
    let mut change = Change::new(action, Kind::HelmRelease, name);
    for field in ["chart", "values", "status"] {
        let (old, new) = (
            before.get(field).cloned().unwrap_or_default(),
            after.get(field).cloned().unwrap_or_default(),
        );
        if old != new {
            change = if field == "values" {
                change.field(field, propagate_secrecy(args, old), propagate_secrecy(args, new))
            } else {
                change.field(field, old, new)
            };
        }
    }
    let output = apply_change(host, change, after, &command, "`helm` cannot install the release")?;
    let outcome = Outcome::new();
    let outcome = match output {
        Some(_) => outcome.with("status", status_return_value(args, host, helm)?),
        None => outcome.with_unknown("status"),
    };
    Ok(with_command_output(outcome, &command, output))
}

fn is_helm_3(host: &mut Host, helm: &Helm) -> Result<bool, ModuleError> {
    let output = host.query(&helm.command(["version", "--short"]))?;
    let version = output.require_success("`helm version` failed")?.stdout_text();
    Ok(version.trim_start_matches('v').starts_with("3."))
}

fn uninstall(
    args: &Args,
    host: &mut Host,
    helm: &Helm,
    name: &str,
    before: &Value,
) -> Result<Outcome, ModuleError> {
    let has_only_history = before.get("status") == Some(&Value::str("uninstalled"));
    if matches!(before, Value::Null) || has_only_history && !args.purge {
        return Ok(Outcome::new());
    }
    let mut helm_args = vec!["uninstall".to_string(), args.release_name.clone()];
    helm_args.extend((!args.purge).then(|| "--keep-history".into()));
    helm_args.extend(args.disable_hook.then(|| "--no-hooks".into()));
    helm_args.extend(args.wait.then(|| "--wait".into()));
    helm_args.extend(
        args.wait_timeout
            .iter()
            .chain(&args.timeout)
            .take(1)
            .flat_map(|time| ["--timeout".into(), time.clone()]),
    );
    let command = helm.command(helm_args);
    let mut change = Change::new(Action::Delete, Kind::HelmRelease, name);
    change = change.field("chart", before.get("chart").cloned().unwrap_or_default(), Value::Null);
    let output =
        apply_change(host, change, Value::Null, &command, "`helm` cannot remove the release")?;
    Ok(with_command_output(Outcome::new(), &command, output))
}

/// Returns the release's entry in `helm list`, or `None` if there is none.
fn list_entry(args: &Args, host: &mut Host, helm: &Helm) -> Result<Option<Value>, ModuleError> {
    let filter = format!("^{}$", args.release_name.replace('.', "\\."));
    let states =
        ["--deployed", "--failed", "--pending", "--superseded", "--uninstalled", "--uninstalling"];
    let helm_args: Vec<&str> =
        ["list", "--output", "json", "--filter", &filter].into_iter().chain(states).collect();
    let found = helm.query_json(host, &helm_args)?;
    Ok(found.as_list().and_then(<[Value]>::last).cloned())
}

/// Returns the installed release's `chart`, `values` and `status`; null if there is no release.
fn installed_state(args: &Args, host: &mut Host, helm: &Helm) -> Result<Value, ModuleError> {
    let Some(release) = list_entry(args, host, helm)? else { return Ok(Value::Null) };
    let text = |field: &str| release.get(field).cloned().unwrap_or_default();
    let values = match text("status").as_str() {
        Some("uninstalled") => Value::Null,
        _ => helm.query_json(host, &["get", "values", &args.release_name, "--output", "json"])?,
    };
    Ok(Value::map([
        ("chart", text("chart")),
        ("values", values_or_empty(values)),
        ("status", text("status")),
    ]))
}

fn values_or_empty(values: Value) -> Value {
    if matches!(values, Value::Null) { Map::default().into() } else { values }
}

/// Builds the return value `status`: the release's entry in `helm list` with its values; null if
/// there is no release.
fn status_return_value(args: &Args, host: &mut Host, helm: &Helm) -> Result<Value, ModuleError> {
    let Some(release) = list_entry(args, host, helm)? else { return Ok(Value::Null) };
    let mut status = release.as_map().cloned().unwrap_or_default();
    let version = status.shift_remove("app_version").unwrap_or_default();
    status.insert(Value::str("appversion"), version);
    let values =
        helm.query_json(host, &["get", "values", &args.release_name, "--output", "json"])?;
    status.insert(Value::str("values"), propagate_secrecy(args, values_or_empty(values)));
    Ok(status.into())
}

/// Marks the release's values as secret if any value that the task gives is secret.
fn propagate_secrecy(args: &Args, values: Value) -> Value {
    let has_secret_input = args
        .set_values
        .iter()
        .chain([&args.release_values])
        .any(|map| Value::from(map.clone()).has_secret());
    if has_secret_input { values.into_secret() } else { values }
}

/// Returns the `chart`, `values` and `status` that the release should have.
/// Updates the chart's dependencies first if asked.
fn desired_state(
    args: &Args,
    host: &mut Host,
    helm: &Helm,
    before: &Value,
) -> Result<Value, ModuleError> {
    if args.dependency_update {
        let chart = args.chart_ref.clone().unwrap_or_default();
        let command = helm.command(["dependency", "update", chart.as_str()]);
        let Some(output) = host.run_mutating(&command)? else {
            return Err(ModuleError::Unknown(format!("what the chart {chart} depends on")));
        };
        output.require_success("cannot fetch the chart's dependencies")?;
    }
    let label = chart::label(host, helm, source_arguments(args))?;
    let mut values = match value_arguments(args) {
        options if options.is_empty() => Map::default().into(),
        options => chart::merged_values(host, helm, options, values_input(args))?,
    };
    if !args.reset_values && (args.reuse_values == Some(true) || args.reset_then_reuse_values) {
        values = merge_values(before.get("values").cloned().unwrap_or_default(), values);
    }
    Ok(Value::map([
        ("chart", Value::from(label)),
        ("values", values),
        ("status", Value::str("deployed")),
    ]))
}

/// Merges `overrides` recursively into `base`, as Helm merges values.
fn merge_values(base: Value, overrides: Value) -> Value {
    let (Some(base_map), Some(override_map)) = (base.as_map(), overrides.as_map()) else {
        return overrides;
    };
    let mut all = base_map.clone();
    for (key, value) in override_map {
        let base_value = all.get(key).cloned().unwrap_or_default();
        all.insert(key.clone(), merge_values(base_value, value.clone()));
    }
    all.into()
}

/// Returns the `helm` arguments that select and download the chart.
fn source_arguments(args: &Args) -> Vec<String> {
    let mut helm_args: Vec<String> = args.chart_ref.iter().cloned().collect();
    let mut option = |name: &str, value: Option<&String>| {
        helm_args.extend(value.into_iter().flat_map(|v| [name.to_string(), v.clone()]))
    };
    option("--version", args.chart_version.as_ref());
    option("--repo", args.chart_repo_url.as_ref());
    helm_args.extend(args.plain_http.then(|| "--plain-http".into()));
    helm_args.extend(args.insecure_skip_tls_verify.then(|| "--insecure-skip-tls-verify".into()));
    helm_args
}

/// Returns the `helm` arguments that set values.
fn value_arguments(args: &Args) -> Vec<String> {
    let mut helm_args = Vec::new();
    let mut option = |name: &str, value: Option<&String>| {
        helm_args.extend(value.into_iter().flat_map(|v| [name.to_string(), v.clone()]))
    };
    args.values_files.iter().for_each(|file| option("--values", Some(file)));
    if !args.release_values.is_empty() {
        option("--values", Some(&"-".to_string()));
    }
    for entry in &args.set_values {
        let text = |name: &str| entry.get(name).map(ToString::to_string);
        let set_flag = match text("value_type").as_deref() {
            Some("string") => "--set-string",
            Some("json") => "--set-json",
            Some("file") => "--set-file",
            _ => "--set",
        };
        option(set_flag, text("value").as_ref());
    }
    helm_args
}

/// Returns `release_values` for Helm's stdin, as they may be secret.
fn values_input(args: &Args) -> Option<Vec<u8>> {
    let json = || Value::from(args.release_values.clone()).reveal_deep().to_json_text();
    (!args.release_values.is_empty()).then(|| json().into_bytes())
}

/// Builds the `helm install` command, or `helm upgrade --install` if the release exists and
/// `replace` is not set.
fn install_command(args: &Args, helm: &Helm, before: &Value) -> Command {
    let is_new = matches!(before, Value::Null) || args.replace;
    let start: &[&str] = if is_new { &["install"] } else { &["upgrade", "--install"] };
    let mut helm_args: Vec<String> = start.iter().map(|word| word.to_string()).collect();
    helm_args.push(args.release_name.clone());
    helm_args.extend(source_arguments(args));
    helm_args.extend(value_arguments(args));
    let reuse = !args.reset_values && args.reuse_values == Some(true);
    for (enabled, name) in [
        (args.skip_crds, "--skip-crds"),
        (args.skip_schema_validation, "--skip-schema-validation"),
        (args.create_namespace, "--create-namespace"),
        (args.replace, "--replace"),
        (args.wait, "--wait"),
        (args.atomic, "--atomic"),
        (!is_new && args.force, "--force"),
        (args.disable_hook, "--no-hooks"),
        (args.take_ownership, "--take-ownership"),
        (!is_new && args.reset_values, "--reset-values"),
        (!is_new && reuse, "--reuse-values"),
        (
            !is_new && !args.reset_values && !reuse && args.reset_then_reuse_values,
            "--reset-then-reuse-values",
        ),
    ] {
        helm_args.extend(enabled.then(|| name.to_string()));
    }
    let time = args.wait_timeout.as_ref().or(args.timeout.as_ref()).cloned();
    let history = args.history_max.filter(|_| !is_new).map(|count| count.to_string());
    for (name, value) in [
        ("--timeout", time),
        ("--history-max", history),
        ("--post-renderer", args.post_renderer.clone()),
    ] {
        helm_args.extend(value.into_iter().flat_map(|value| [name.to_string(), value]));
    }
    Command { stdin: values_input(args), ..helm.command(helm_args) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support;
    use contract::test_support::ModuleHarness;
    use protocol::arguments::Arguments;
    use serde_json::json;

    /// A fake `helm` that prints the output of Helm 3 and 4, and stores a single release in a file.
    const HELM: &str = r#"#!/bin/sh
here=$(dirname "$0")
case "$1 $2" in
  "list "*) if [ -e "$here/release" ]; then
      echo '[{"name":"web","namespace":"shop","revision":"1","updated":"now","status":"deployed","chart":"nginx-1.2","app_version":"9"}]'
    else echo '[]'; fi ;;
  "get values") cat "$here/release" ;;
  "uninstall web") rm "$here/release" ;;
  "show chart") printf 'name: nginx\nversion: "1.2"\n' ;;
  "template values") echo "values: $(cat)" ;;
  *" web"|"upgrade --install") cat >"$here/release" ;;
esac
"#;

    #[test]
    fn installs_upgrades_and_removes() {
        let mut harness = ModuleHarness::new();
        harness.install_program("helm", HELM);
        let args = |replicas: u8| json!({"name": "web", "namespace": "shop", "chart_ref": "stable/nginx", "values": {"replicas": replicas}, "binary_path": "/scratch/helm"});
        let (outcome, changes) = harness.assert_converges(&MODULE, args(1));
        assert_eq!(
            (changes.len(), harness.read("release").as_deref()),
            (1, Some(r#"{"replicas":1}"#))
        );
        assert_eq!(
            outcome.returns.get("status").and_then(|s| s.get("appversion")),
            Some(&Value::str("9"))
        );
        let (_, changes) = harness.assert_converges(&MODULE, args(2));
        assert_eq!(
            changes[0].fields.iter().map(|field| field.name.as_str()).collect::<Vec<_>>(),
            ["values"]
        );
        harness.assert_converges(&MODULE, json!({"name": "web", "namespace": "shop", "state": "absent", "binary_path": "/scratch/helm"}));
        assert_eq!(harness.read("release"), None);
    }

    #[test]
    fn installs_and_upgrades_use_the_task_options() {
        let mut harness = ModuleHarness::new();
        harness.install_program("helm", HELM);
        let mut line = |more: serde_json::Value, before: &Value| {
            let given = test_support::merge_arguments(
                json!({"name": "web", "namespace": "shop", "chart_ref": "nginx"}),
                &more,
            );
            let args = Args::parse("helm", Value::from_json(&given).as_map().unwrap()).unwrap();
            install_command(
                &args,
                &Helm::new(&mut harness.host, Some(&"helm".into())).unwrap(),
                before,
            )
            .argv
            .join(" ")
        };
        let there = Value::map([("status", Value::str("deployed"))]);
        let safe = json!({"atomic": true, "wait": true, "wait_timeout": "7m", "force": true, "history_max": 3});
        assert_eq!(
            line(safe.clone(), &Value::Null),
            "helm install web nginx --wait --atomic --timeout 7m"
        );
        assert_eq!(
            line(safe, &there),
            "helm upgrade --install web nginx --wait --atomic --force --reset-values --timeout 7m --history-max 3"
        );
        let chart = json!({
            "chart_repo_url": "https://charts", "values_files": ["/a", "/b"], "skip_crds": true, "skip_schema_validation": true,
            "plain_http": true, "insecure_skip_tls_verify": true, "create_namespace": true, "disable_hook": true, "take_ownership": true,
            "timeout": "5m", "post_renderer": "/render", "replace": true,
            "set_values": [{"value": "a=1"}, {"value": "b=1", "value_type": "string"}, {"value": "c={}", "value_type": "json"}, {"value": "d=/d", "value_type": "file"}],
        });
        assert_eq!(
            line(chart, &there),
            "helm install web nginx --repo https://charts --plain-http --insecure-skip-tls-verify --values /a --values /b --set a=1 --set-string b=1 --set-json c={} --set-file d=/d \
             --skip-crds --skip-schema-validation --create-namespace --replace --no-hooks \
             --take-ownership --timeout 5m --post-renderer /render"
        );
        for (given, flag) in [
            (json!({"reuse_values": true}), " --reset-values"),
            (json!({"reset_values": false}), ""),
            (json!({"reset_values": false, "reuse_values": true}), " --reuse-values"),
            (
                json!({"reset_values": false, "reset_then_reuse_values": true}),
                " --reset-then-reuse-values",
            ),
        ] {
            assert_eq!(line(given, &there), format!("helm upgrade --install web nginx{flag}"));
        }
    }

    #[test]
    fn helm_receives_the_cluster_options() {
        let mut harness = ModuleHarness::new();
        // Log the mutating commands, with the settings passed in the environment.
        let notes = "case \"$*\" in show*|template*|list*|get*) ;; *) echo \"$HELM_KUBETOKEN $HELM_KUBEINSECURE_SKIP_TLS_VERIFY $*\" >>\"$0.said\" ;; esac\n";
        harness.install_program("helm", HELM.replacen("case", &format!("{notes}case"), 1));
        let mut output = |more: serde_json::Value| {
            let given = test_support::merge_arguments(
                json!({"name": "web", "namespace": "shop", "binary_path": "/scratch/helm"}),
                &more,
            );
            harness.write("helm.said", "");
            harness.apply(&MODULE, given);
            harness.read("helm.said").unwrap()
        };
        let cluster = json!({
            "chart_ref": "nginx", "values": {"a": 1}, "host": "https://api", "ca_cert": "/ca", "context": "far",
            "kubeconfig": "/config", "validate_certs": false, "dependency_update": true, "update_repo_cache": true,
        });
        let location = "--namespace shop --kube-context far --kube-apiserver https://api --kube-ca-file /ca --kubeconfig /config";
        assert_eq!(
            output(cluster),
            format!(
                " true repo update {location}\n true dependency update nginx {location}\n true install web nginx --values - {location}\n"
            )
        );
        let gone =
            json!({"state": "absent", "purge": false, "disable_hook": true, "timeout": "5m"});
        assert_eq!(
            output(gone),
            "  uninstall web --keep-history --no-hooks --timeout 5m --namespace shop\n"
        );
    }

    #[test]
    fn a_token_is_the_only_login() {
        let mut harness = ModuleHarness::new();
        let notes = "case \"$*\" in show*|template*|list*|get*) ;; *) for last; do :; done; cat \"$last\" >\"$0.config\" ;; esac\n";
        harness.install_program("helm", HELM.replacen("case", &format!("{notes}case"), 1));
        harness.write(
            "config",
            "{contexts: [{name: far, context: {cluster: c, user: admin}}], clusters: [{name: c, cluster: {server: 'https://c', \
             certificate-authority: ca.crt}}], users: [{name: admin, user: {client-certificate: a.crt, client-key: a.key}}]}",
        );
        harness.environment.push(("K8S_AUTH_CONTEXT".into(), "far".into()));
        let args = json!({"name": "web", "namespace": "shop", "chart_ref": "nginx", "values": {"a": 1}, "binary_path": "/scratch/helm",
            "kubeconfig": "/scratch/config", "api_key": "own"});
        harness.apply(&MODULE, args);
        let config: serde_json::Value =
            serde_json::from_str(&harness.read("helm.config").unwrap()).unwrap();
        assert_eq!(config["users"][0]["user"], json!({"token": "own"}));
        let authority = harness.path("ca.crt").display().to_string();
        assert_eq!(
            config["clusters"][0]["cluster"],
            json!({"server": "https://c", "certificate-authority": authority})
        );
    }

    #[test]
    fn values_are_merged_map_by_map() {
        let value = |json: serde_json::Value| Value::from_json(&json);
        let all = merge_values(
            value(json!({"a": {"b": 1, "c": 2}, "d": [1]})),
            value(json!({"a": {"b": 3}, "d": [2]})),
        );
        assert_eq!(all, value(json!({"a": {"b": 3, "c": 2}, "d": [2]})));
    }
}
