//! The `helm_repository` module: manages Helm chart repositories.

use super::{Helm, apply_change, with_command_output};
use crate::arguments;
use contract::module;
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::PathBuf;

const KIND: &str = Kind::HelmRepository.name();

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["repo_name", "repo_url"];
        /// Name of the repository.
        repo_name ["name"]: String,
        /// URL of the repository.
        repo_url ["url"]: Option<String>,
        /// Whether the repository should be configured.
        repo_state ["state"]: State = State::Present,
        /// User name for the repository.
        repo_username ["username"]: Option<String>,
        /// Password for the repository.
        repo_password ["password"]: Option<String>,
        /// Replace an existing repository that has the same name but another URL.
        force_update ["force"]: bool = false,
        /// Send the credentials to every server that the repository refers to. This exposes them to
        /// those servers.
        pass_credentials: bool = false,
        /// Do not verify the repository's TLS certificate (insecure).
        insecure_skip_tls_verify ["skip_tls_certs_check"]: bool = false,
        /// Path of the `helm` binary.
        binary_path: Option<PathBuf>,
        /// Ignored. This module does not contact a cluster.
        kubeconfig ["kubeconfig_path"]: Option<Value> => NoEffect,
        /// Ignored. This module does not contact a cluster.
        context ["kube_context"]: Option<String> => NoEffect,
        /// Ignored. This module does not contact a cluster.
        host: Option<String> => NoEffect,
        /// Ignored. This module does not contact a cluster.
        api_key: Option<String> => NoEffect,
        /// Ignored. This module does not contact a cluster.
        ca_cert ["ssl_ca_cert"]: Option<PathBuf> => NoEffect,
        /// Ignored. This module does not contact a cluster.
        validate_certs ["verify_ssl"]: bool = true => NoEffect,
    }
}

module! {
    name: "helm_repository", collection: "kubernetes.core", aliases: [], effects: World,
    resources: |task| {
        task.resources(Kind::HelmRepository, "{repo_name}")
            .removed_if(task.is("repo_state", &["absent"]))
    },
    doc: "Manages the Helm chart repositories of the user who runs the task.",
    examples: [
        r#"{"name": "ingress-nginx", "repo_url": "https://kubernetes.github.io/ingress-nginx"}"#,
        r#"{"name": "stable", "state": "absent"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let helm = Helm::new(host, args.binary_path.as_ref())?;
    let name = args.repo_name.as_str();
    let before = match host.planned_state(KIND, name) {
        Some(planned) => planned,
        None => repository_url(host, &helm, name)?,
    };
    let (change, command, after) = match (args.repo_state, &args.repo_url) {
        (State::Absent, _) if matches!(before, Value::Null) => return Ok(Outcome::new()),
        (State::Absent, _) => {
            let change = Change::new(Action::Delete, Kind::HelmRepository, name).field(
                "url",
                before,
                Value::Null,
            );
            (change, helm.command(["repo", "remove", name]), Value::Null)
        }
        (State::Present, None) => {
            return Err(ModuleError::failed(
                "repo_state is present but all of the following are missing: repo_url",
            ));
        }
        (State::Present, Some(url)) if before == Value::str(url) => return Ok(Outcome::new()),
        (State::Present, Some(url)) => {
            if !matches!(before, Value::Null) && !args.force_update {
                let message = format!(
                    "Repository already have a repository named {name}: {before}, not {url}"
                );
                return Err(Failure::new(message).hint("`force_update: true` replaces it").into());
            }
            let action =
                if matches!(before, Value::Null) { Action::Create } else { Action::Update };
            (
                Change::new(action, Kind::HelmRepository, name).field("url", before, url.as_str()),
                repo_add_command(args, &helm, url),
                Value::str(url),
            )
        }
    };
    let output = apply_change(host, change, after, &command, "`helm repo` failed")?;
    Ok(with_command_output(Outcome::new(), &command, output))
}

/// Returns the URL of the Helm repository with this name, or null.
fn repository_url(host: &mut Host, helm: &Helm, name: &str) -> Result<Value, ModuleError> {
    let output = host.query(&helm.command(["repo", "list", "--output", "json"]))?;
    let output = host.require_answer_or_none(output, "`helm repo list` failed", |output| {
        output.stderr_text().contains("no repositories")
    })?;
    let json: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
    let url = json
        .as_array()
        .into_iter()
        .flatten()
        .find(|entry| entry["name"] == name)
        .and_then(|entry| entry["url"].as_str());
    Ok(url.map_or(Value::Null, Value::str))
}

/// Builds the `helm repo add` command, with the password on stdin.
fn repo_add_command(args: &Args, helm: &Helm, url: &str) -> Command {
    let mut helm_args = vec!["repo", "add", args.repo_name.as_str(), url];
    helm_args.extend(args.repo_username.iter().flat_map(|user| ["--username", user.as_str()]));
    helm_args.extend(args.repo_password.as_ref().map(|_| "--password-stdin"));
    helm_args.extend(args.force_update.then_some("--force-update"));
    helm_args.extend(args.pass_credentials.then_some("--pass-credentials"));
    helm_args.extend(args.insecure_skip_tls_verify.then_some("--insecure-skip-tls-verify"));
    Command {
        stdin: args.repo_password.as_ref().map(|password| password.clone().into_bytes()),
        ..helm.command(helm_args)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    /// A fake `helm` that stores a single repository in a file.
    const HELM: &str = r#"#!/bin/sh
file=$(dirname "$0")/url
case "$2" in
  list) if [ -e "$file" ]; then echo "[{\"name\":\"a\",\"url\":\"$(cat "$file")\"}]"; else echo 'Error: no repositories to show' >&2; exit 1; fi ;;
  add) printf %s "$4" >"$file" ;;
  remove) rm "$file" ;;
esac
"#;

    #[test]
    fn another_url_needs_force() {
        let mut harness = ModuleHarness::new();
        harness.install_program("helm", HELM);
        let args = |url: &str, force: bool| json!({"name": "a", "url": url, "force": force, "binary_path": "/scratch/helm"});
        harness.assert_converges(&MODULE, args("https://a", false));
        assert!(
            harness
                .expect_failure(&MODULE, args("https://b", false))
                .contains("already have a repository named a")
        );
        harness.assert_converges(&MODULE, args("https://b", true));
        harness.assert_converges(
            &MODULE,
            json!({"name": "a", "state": "absent", "binary_path": "/scratch/helm"}),
        );
        assert_eq!(harness.read("url"), None);
    }

    #[test]
    fn repository_with_authentication() {
        let mut harness = ModuleHarness::new();
        harness.install_program(
            "helm",
            "#!/bin/sh\n[ \"$2\" = add ] && { echo \"$*\"; cat; } >\"$0.said\"\necho '[]'\n",
        );
        let args = json!({
            "name": "a", "url": "https://a", "username": "me", "password": "hidden", "pass_credentials": true, "insecure_skip_tls_verify": true,
            "binary_path": "/scratch/helm",
            // These are ignored, since no cluster is contacted.
            "kubeconfig": "/none", "context": "far", "host": "https://api", "api_key": "token", "ca_cert": "/ca", "validate_certs": false,
        });
        harness.apply(&MODULE, args);
        let output = "repo add a https://a --username me --password-stdin --pass-credentials --insecure-skip-tls-verify\nhidden";
        assert_eq!(harness.read("helm.said").as_deref(), Some(output));
    }
}
