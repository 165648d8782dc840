//! Finds a release's chart version and values without rendering the chart, whose templates may need
//! the cluster.

use super::Helm;
use flate2::{Compression, write::GzEncoder};
use host::{Command, Host};
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::path::Path;

/// The key under which the chart of `values_chart` prints its values.
const VALUES_KEY: &str = "values: ";

/// Returns `NAME-VERSION`, as `helm list` shows it. `source` has the arguments that select the chart.
pub(super) fn label(
    host: &mut Host,
    helm: &Helm,
    source: Vec<String>,
) -> Result<String, ModuleError> {
    #[derive(serde::Deserialize)]
    struct Metadata {
        name: String,
        version: String,
    }
    // Use a temporary cache, so that a plan keeps no download.
    let output = host.with_private_file("chart", b"", |host, path| {
        let cache = path.parent().unwrap_or(Path::new("/tmp")).display().to_string();
        let helm = helm.clone().with_env("HELM_CONTENT_CACHE", Some(cache));
        host.query(&helm.command(["show".into(), "chart".into()].into_iter().chain(source)))
    })?;
    let output = output.require_success("`helm` cannot read the chart")?;
    let Metadata { name, version } = serde_yaml::from_slice(&output.stdout).map_err(|error| {
        ModuleError::failed(format!("`helm show chart` did not print a chart's metadata: {error}"))
    })?;
    Ok(format!("{name}-{version}"))
}

/// Returns the values that Helm makes of `options`, such as `--values` and `--set`, and of `stdin`.
/// Helm itself merges them, for a chart that only prints them, so its syntax and types apply.
pub(super) fn merged_values(
    host: &mut Host,
    helm: &Helm,
    options: Vec<String>,
    stdin: Option<Vec<u8>>,
) -> Result<Value, ModuleError> {
    let chart = values_chart()
        .map_err(|error| ModuleError::failed(format!("cannot pack a chart: {error}")))?;
    let output = host.with_private_file("values.tgz", &chart, |host, path| {
        let start = ["template".into(), "values".into(), path.display().to_string()];
        host.query(&Command { stdin, ..helm.command(start.into_iter().chain(options)) })
    })?;
    let text = output.require_success("`helm` cannot read the values")?.stdout_text();
    let json = text.lines().find_map(|line| line.strip_prefix(VALUES_KEY)).unwrap_or_default();
    let json = serde_json::from_str(json).map_err(|error| {
        ModuleError::failed(format!("`helm template` did not print the values: {error}"))
    })?;
    Ok(Value::from_json(&json))
}

fn values_chart() -> std::io::Result<Vec<u8>> {
    let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::none()));
    for (path, text) in [
        ("values/Chart.yaml", "apiVersion: v2\nname: values\nversion: 1.0.0\n".to_owned()),
        ("values/templates/values.yaml", format!("{VALUES_KEY}{{{{ toJson .Values }}}}\n")),
    ] {
        let mut header = tar::Header::new_gnu();
        header.set_mode(0o644);
        header.set_size(text.len() as u64);
        archive.append_data(&mut header, path, text.as_bytes())?;
    }
    archive.into_inner()?.finish()
}
