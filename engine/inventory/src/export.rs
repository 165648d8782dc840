//! Exports an inventory's hosts for other tools.

use super::Inventory;
use super::formats::constructed::host_scope;
use language::diagnostic::{Diagnostic, Result};
use language::template::{Scope, Templates};
use language::yaml::{Data, Node};
use protocol::value::Value;
use serde_json::{Map, Value as Json, json};
use std::fmt::Write;
use std::sync::Arc;

/// The tool that an inventory is exported for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Format {
    /// OpenSSH client configuration, to load with `Include`
    SshConfig,
    /// A `hosts` variable for Terraform or OpenTofu, to load with `-var-file`
    Terraform,
    /// Prometheus targets, to load with `file_sd_configs`
    Prometheus,
}

/// The connection details of a host.
struct Target {
    name: String,
    address: String,
    user: Option<String>,
    port: Option<i64>,
    private_key_file: Option<String>,
    groups: Vec<String>,
    /// The port of its Prometheus exporter.
    metrics_port: i64,
}

/// Connection types that do not use a network address.
const NON_NETWORK_CONNECTIONS: [&str; 2] = ["local", "docker"];

impl Inventory {
    /// Renders all hosts that are reached over a network in `format`, sorted by name. Also returns
    /// warnings about hosts that cannot be exported.
    pub fn export(self, format: Format) -> (String, Vec<Diagnostic>) {
        let inventory = Arc::new(self);
        let templates = Templates::with_vault(inventory.reading.vault.clone());
        let mut names: Vec<&String> = inventory.hosts.keys().collect();
        names.sort();
        let (mut targets, mut warnings) = (Vec::new(), Vec::new());
        for name in names {
            match Target::of(name, &inventory, &templates) {
                Ok(target) => targets.extend(target),
                Err(error) => warnings.push(error.note(format!("`{name}` is left out"))),
            }
        }
        let text = match format {
            Format::SshConfig => ssh_config(&targets, &mut warnings),
            Format::Terraform => pretty_json(
                &json!({ "hosts": targets.iter().map(terraform_entry).collect::<Map<_, _>>() }),
            ),
            Format::Prometheus => pretty_json(&targets.iter().map(prometheus_entry).collect()),
        };
        (text, warnings)
    }
}

fn pretty_json(json: &Json) -> String {
    format!("{json:#}\n")
}

impl Target {
    /// Reads a host's address, user, port and key from its variables. Returns `None` for a host
    /// with a local or Docker connection.
    fn of(name: &str, inventory: &Arc<Inventory>, templates: &Templates) -> Result<Option<Target>> {
        let scope = host_scope(inventory, name);
        let first_defined = |variables: &[&str]| {
            variables
                .iter()
                .find_map(|variable| rendered_variable(variable, templates, &scope).transpose())
                .transpose()
        };
        let text = |variables: &[&str]| {
            Ok::<_, Box<Diagnostic>>(first_defined(variables)?.map(|value| value.to_string()))
        };
        let number = |variables: &[&str]| {
            Ok::<_, Box<Diagnostic>>(text(variables)?.and_then(|text| text.parse().ok()))
        };
        let connection = text(&["ansible_connection"])?.unwrap_or_default();
        if NON_NETWORK_CONNECTIONS.iter().any(|kind| {
            connection.rsplit('.').next().is_some_and(|short_name| short_name.starts_with(kind))
        }) {
            return Ok(None);
        }
        Ok(Some(Target {
            name: name.to_owned(),
            address: text(&["ansible_ssh_host", "ansible_host"])?
                .unwrap_or_else(|| name.to_owned()),
            user: text(&["ansible_ssh_user", "ansible_user"])?,
            port: number(&["ansible_ssh_port", "ansible_port"])?,
            private_key_file: text(&["ansible_ssh_private_key_file", "ansible_private_key_file"])?,
            groups: inventory
                .groups_of(name)
                .into_iter()
                .filter(|group| group != "ungrouped")
                .collect(),
            metrics_port: number(&["prometheus_port"])?.unwrap_or(9100),
        }))
    }
}

/// Returns the rendered, unredacted value of a variable, or `None` if it is undefined, null or
/// empty.
fn rendered_variable(
    variable: &str,
    templates: &Templates,
    scope: &Arc<dyn Scope>,
) -> Result<Option<Value>> {
    if scope.lookup(variable).is_none() {
        return Ok(None);
    }
    let location = language::source::SourceLocation::synthetic(variable);
    let value = templates.render_value(
        &Node::new(location, Data::Str(format!("{{{{ {variable} }}}}").into())),
        scope,
    )?;
    Ok(Some(value.reveal().clone())
        .filter(|value| !matches!(value, Value::Null) && value.as_str() != Some("")))
}

/// Renders the targets as `Host` blocks for an SSH configuration. Skips, with a warning, targets
/// with special characters, such as wildcards that would also match other hosts.
fn ssh_config(targets: &[Target], warnings: &mut Vec<Diagnostic>) -> String {
    let mut out = String::new();
    for target in targets {
        let port = target.port.map(|port| port.to_string());
        let lines = [
            ("HostName", Some(&target.address)),
            ("User", target.user.as_ref()),
            ("Port", port.as_ref()),
            ("IdentityFile", target.private_key_file.as_ref()),
        ];
        let values: Vec<&String> = std::iter::once(&target.name)
            .chain(lines.iter().filter_map(|(_, value)| *value))
            .collect();
        let is_pattern = target.name.contains(['*', '?', '!', ',']);
        if is_pattern
            || values
                .iter()
                .any(|word| word.chars().any(|c| c.is_control() || matches!(c, '"' | '\\')))
        {
            let warning = Diagnostic::input(format!(
                "`{}` cannot be written to an ssh configuration",
                target.name.escape_debug()
            ));
            warnings.push(warning.note(
                "it is left out: it contains characters that are special in an ssh configuration",
            ));
            continue;
        }
        // Writing to a `String` cannot fail.
        let _ = writeln!(out, "Host {}", quote_ssh_value(&target.name));
        for (keyword, value) in
            lines.iter().filter_map(|(keyword, value)| Some((keyword, (*value)?)))
        {
            // `ssh` expands `%` tokens in these options.
            let value = if matches!(*keyword, "HostName" | "IdentityFile") {
                value.replace('%', "%%")
            } else {
                value.clone()
            };
            let _ = writeln!(out, "  {keyword} {}", quote_ssh_value(&value));
        }
    }
    out
}

/// Quotes an SSH configuration value if it contains a space, `#` or `=`.
fn quote_ssh_value(word: &str) -> String {
    if word.contains([' ', '#', '=']) { format!("\"{word}\"") } else { word.to_owned() }
}

/// Returns a target's name and JSON object for the Terraform variable `hosts`.
fn terraform_entry(target: &Target) -> (String, Json) {
    let attributes = json!({"address": target.address, "user": target.user, "port": target.port, "groups": target.groups});
    (target.name.clone(), attributes)
}

/// Returns a target as an entry for Prometheus's `file_sd_configs`. Source:
/// <https://prometheus.io/docs/prometheus/latest/configuration/configuration/#file_sd_config>.
fn prometheus_entry(target: &Target) -> Json {
    let address = if target.address.contains(':') {
        format!("[{}]", target.address)
    } else {
        target.address.clone()
    };
    // Surround every group with commas, as Prometheus does for Consul tags, so that `.*,web,.*`
    // matches a whole name.
    let groups = format!(",{},", target.groups.join(","));
    json!({"targets": [format!("{address}:{}", target.metrics_port)], "labels": {"instance": target.name, "groups": groups}})
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exports_hosts_for_other_programs() {
        let directory = tempfile::tempdir().unwrap();
        let text = "all:\n  vars: {ip: 10.0.0.9}\n  hosts:\n    me: {ansible_connection: local}\n    'w*': {}\nweb:\n  hosts:\n    \
                    a 1: {ansible_host: '{{ ip }}', ansible_user: ann, ansible_port: 2222, prometheus_port: 9}\n    b: {ansible_host: 'fe80::1'}\n";
        let path = directory.path().join("hosts.yaml");
        std::fs::write(&path, text).unwrap();
        let exported =
            |format| Inventory::read(&[path.display().to_string()]).unwrap().export(format);
        let (text, warnings) = exported(Format::SshConfig);
        assert_eq!(
            text,
            "Host \"a 1\"\n  HostName 10.0.0.9\n  User ann\n  Port 2222\nHost b\n  HostName fe80::1\n"
        );
        assert!(warnings[0].summary.contains("`w*`"), "{warnings:?}");
        let hosts: Json = serde_json::from_str(&exported(Format::Terraform).0).unwrap();
        assert_eq!(
            hosts["hosts"]["a 1"],
            json!({"address": "10.0.0.9", "user": "ann", "port": 2222, "groups": ["web"]})
        );
        let targets: Json = serde_json::from_str(&exported(Format::Prometheus).0).unwrap();
        assert_eq!(
            targets[0],
            json!({"targets": ["10.0.0.9:9"], "labels": {"instance": "a 1", "groups": ",web,"}})
        );
        assert_eq!(targets[1]["targets"], json!(["[fe80::1]:9100"]));
    }
}
