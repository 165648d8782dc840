//! Shared code for the modules that run the `helm` CLI.

mod chart;
pub mod release;
pub mod repository;

use crate::kubernetes::config::{ConnectionArgs, kubeconfig_paths, standalone_kubeconfig};
use host::{Command, Host, Output};
use protocol::change::Change;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::PathBuf;

/// Builds `helm` commands with the binary path and the cluster options.
#[derive(Debug, Clone, Default)]
pub(crate) struct Helm {
    program: String,
    options: Vec<String>,
    environment: Vec<(String, String)>,
}

impl Helm {
    pub(crate) fn new(host: &mut Host, program: Option<&PathBuf>) -> Result<Helm, ModuleError> {
        if program.is_none() && !host.has_program("helm") {
            return Err(host.missing_program_error(
                "helm",
                "install Helm, or set `binary_path` to its location",
            ));
        }
        Ok(Helm {
            program: program.map_or_else(|| "helm".to_string(), |path| path.display().to_string()),
            ..Helm::default()
        })
    }

    /// Adds a command-line option to every later `helm` call, if `value` is given.
    #[must_use]
    pub(crate) fn with_option(mut self, option: &str, value: Option<String>) -> Helm {
        self.options.extend(value.into_iter().flat_map(|value| [option.to_string(), value]));
        self
    }

    #[must_use]
    pub(crate) fn with_env(mut self, name: &str, value: Option<String>) -> Helm {
        self.environment.extend(value.map(|value| (name.to_string(), value)));
        self
    }

    /// Calls `work` with `helm` configured for this cluster. If the task sets more than a context,
    /// Helm gets a generated kubeconfig. Otherwise it would send a token together with the
    /// kubeconfig's client certificate, which takes precedence.
    pub(crate) fn with_cluster<T>(
        self,
        cluster: &ConnectionArgs<'_>,
        host: &mut Host,
        work: impl FnOnce(&mut Host, &Helm) -> Result<T, ModuleError>,
    ) -> Result<T, ModuleError> {
        if cluster.needs_generated_kubeconfig(host)? {
            let kubeconfig_text = standalone_kubeconfig(&cluster.cluster(host)?).to_string();
            return host.with_private_file(
                "kubeconfig",
                kubeconfig_text.as_bytes(),
                |host, path| {
                    // Clear the variables that would override the kubeconfig.
                    let cleared_variables = [
                        "KUBECONTEXT",
                        "KUBETOKEN",
                        "KUBEAPISERVER",
                        "KUBECAFILE",
                        "KUBEASUSER",
                        "KUBEASGROUPS",
                        "KUBETLS_SERVER_NAME",
                    ];
                    let helm = cleared_variables.iter().fold(self, |helm, name| {
                        helm.with_env(&format!("HELM_{name}"), Some(String::new()))
                    });
                    work(host, &helm.with_option("--kubeconfig", Some(path.display().to_string())))
                },
            );
        }
        let argument_or_env = |argument: Option<&str>, name: &str, host: &Host| {
            let argument = argument.map(str::to_string).filter(|text| !text.is_empty());
            argument
                .or_else(|| host.env_var(&format!("K8S_AUTH_{name}")))
                .filter(|text| !text.is_empty())
        };
        let ca_file = cluster.ca_cert.map(|path| path.display().to_string());
        let helm = self
            .with_option("--kube-context", argument_or_env(cluster.context, "CONTEXT", host))
            .with_option("--kube-apiserver", argument_or_env(cluster.host, "HOST", host))
            .with_option("--kube-ca-file", argument_or_env(ca_file.as_deref(), "SSL_CA_CERT", host))
            .with_env(
                "HELM_KUBEINSECURE_SKIP_TLS_VERIFY",
                (cluster.validate_certs == Some(false)).then(|| "true".to_string()),
            );
        if let Some(content @ Value::Map(_)) = cluster.kubeconfig.map(Value::reveal) {
            let text = content.reveal_deep().to_json_text();
            return host.with_private_file("kubeconfig", text.as_bytes(), |host, path| {
                work(host, &helm.with_option("--kubeconfig", Some(path.display().to_string())))
            });
        }
        let path = cluster
            .kubeconfig
            .map(|path| path.reveal().to_string())
            .filter(|path| !path.is_empty());
        let kubeconfig_from_env = || {
            host.env_var_paths("K8S_AUTH_KUBECONFIG").or_else(|| host.env_var_paths("KUBECONFIG"))
        };
        let paths = match path {
            Some(path) => kubeconfig_paths(&path, host)?,
            None => kubeconfig_from_env().unwrap_or_default(),
        };
        let paths: Vec<String> = paths.iter().map(|path| path.display().to_string()).collect();
        let helm = match paths.as_slice() {
            [] => helm,
            [path] => helm.with_option("--kubeconfig", Some(path.clone())),
            // `--kubeconfig` accepts only one file, but `KUBECONFIG` accepts several.
            paths => helm.with_env("KUBECONFIG", Some(paths.join(":"))),
        };
        work(host, &helm)
    }

    pub(crate) fn command<S: Into<String>>(
        &self,
        helm_args: impl IntoIterator<Item = S>,
    ) -> Command {
        let argv = std::iter::once(self.program.clone())
            .chain(helm_args.into_iter().map(Into::into))
            .chain(self.options.iter().cloned());
        Command { environment: self.environment.clone(), ..Command::new(argv) }
    }

    /// Runs a read-only `helm` command, in plans too, and parses its stdout as JSON.
    pub(crate) fn query_json(
        &self,
        host: &mut Host,
        helm_args: &[&str],
    ) -> Result<Value, ModuleError> {
        let output = host
            .query(&self.command(helm_args.iter().copied()))?
            .require_success(&format!("`helm {}` failed", helm_args[0]))?;
        let json: serde_json::Value = serde_json::from_slice(&output.stdout).map_err(|e| {
            Failure::new(format!("`helm {}` did not print valid JSON: {e}", helm_args[0]))
                .with("stdout", output.stdout_text())
        })?;
        Ok(Value::from_json(&json))
    }
}

/// Records a change and applies it by running `command`. Returns its output, or `None` in a plan,
/// which records the state `after` instead.
pub(crate) fn apply_change(
    host: &mut Host,
    change: Change,
    after: Value,
    command: &Command,
    error_context: &str,
) -> Result<Option<Output>, ModuleError> {
    let mut output = None;
    host.perform_change(change, after, |host| {
        output = host
            .run_mutating(command)?
            .map(|output| output.require_success(error_context))
            .transpose()?;
        Ok(())
    })?;
    Ok(output)
}

/// Adds the return values `command`, `stdout` and `stderr`; the last two are empty if nothing ran.
pub(crate) fn with_command_output(
    outcome: Outcome,
    command: &Command,
    output: Option<Output>,
) -> Outcome {
    let output = output.unwrap_or_default();
    outcome
        .with("command", command.command_line())
        .with("stdout", output.stdout_text())
        .with("stderr", output.stderr_text())
}
