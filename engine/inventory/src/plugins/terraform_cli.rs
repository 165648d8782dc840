//! Fetches state by running Terraform or OpenTofu.
//!
//! Source: <https://developer.hashicorp.com/terraform/language/syntax/json>.

use crate::options::Options;
use language::diagnostic::Result;
use protocol::value::Value;
use serde_json::json;
use services::Failure;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Returns the state of an initialised project. `reason` names the feature that requires Terraform
/// or OpenTofu, for the error if neither is installed.
pub(super) fn pull_from_project(
    project: &Path,
    reason: &str,
    options: &Options<'_>,
) -> Result<Vec<u8>> {
    run(
        Command::new(find_terraform(reason, options)?).args(["state", "pull"]).current_dir(project),
        options,
    )
}

/// Returns the state of a backend, by initialising a temporary project with these settings and
/// configuration files. `reason` is as for `pull_from_project`.
pub(super) fn pull_from_backend(
    kind: &str,
    settings: &Value,
    files: &[PathBuf],
    reason: &str,
    options: &Options<'_>,
) -> Result<Vec<u8>> {
    if kind == "cloud" && !files.is_empty() {
        let failure = Failure::new("`backend_config_files` does not apply to the backend `cloud`");
        return Err(options.service_error(failure.hint("move the settings to `backend_config`")));
    }
    let program = find_terraform(reason, options)?;
    let to_diagnostic = |e: std::io::Error| {
        options.service_error(
            Failure::new("cannot create a temporary Terraform project").note(e.to_string()),
        )
    };
    // The settings may be secret, so they are passed in a private directory instead of as
    // arguments.
    let project = tempfile::Builder::new()
        .permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700))
        .tempdir()
        .map_err(to_diagnostic)?;
    // JSON keeps the settings' types, and needs no distinction between blocks and attributes.
    let settings = settings.to_json();
    let block = if kind == "cloud" {
        json!({"cloud": settings})
    } else {
        json!({"backend": {kind: settings}})
    };
    std::fs::write(project.path().join("main.tf.json"), json!({"terraform": block}).to_string())
        .map_err(to_diagnostic)?;
    let command = |arguments: &[&str]| {
        let mut command = Command::new(&program);
        // `init` would overwrite the user's own data directory.
        command.args(arguments).current_dir(project.path()).env_remove("TF_DATA_DIR");
        command
    };
    let config_files = files.iter().map(|file| format!("-backend-config={}", file.display()));
    run(command(&["init", "-input=false", "-no-color"]).args(config_files), options)?;
    run(&mut command(&["state", "pull"]), options)
}

/// Returns the absolute path of `binary_path`, or else of `terraform` or `tofu` on `PATH`.
fn find_terraform(reason: &str, options: &Options<'_>) -> Result<PathBuf> {
    let environment = &options.environment;
    let names = options
        .string(&["binary_path"])?
        .map_or_else(|| vec!["terraform".to_owned(), "tofu".to_owned()], |name| vec![name]);
    let locate = |name: &String| {
        if name.contains('/') {
            return Some(environment.expand_path(name)).filter(|path| path.is_file());
        }
        std::env::split_paths(environment.get("PATH")?)
            .map(|directory| directory.join(name))
            .find(|path| path.is_file())
    };
    names.iter().find_map(locate).and_then(|path| std::path::absolute(path).ok()).ok_or_else(|| {
        let failure =
            Failure::new(format!("{reason} requires Terraform or OpenTofu, but neither was found"))
                .note(format!("looked for `{}`", names.join("` and `")));
        options.service_error(failure.hint("install one of them, or set `binary_path`"))
    })
}

/// Runs a command and returns its stdout.
fn run(command: &mut Command, options: &Options<'_>) -> Result<Vec<u8>> {
    let to_diagnostic = |why: String| {
        options.service_error(Failure::new("the Terraform state cannot be fetched").note(why))
    };
    let output = command.stdin(Stdio::null()).output().map_err(|e| to_diagnostic(e.to_string()))?;
    if !output.status.success() {
        return Err(to_diagnostic(String::from_utf8_lossy(&output.stderr).trim().to_owned()));
    }
    Ok(output.stdout)
}
