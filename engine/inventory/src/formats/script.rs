//! Inventories that a program prints as JSON: executable scripts called with `--list`, and
//! Ansible's inventory plugins.

use crate::builder::InventoryBuilder;
use crate::{Var, host_names};
use indexmap::IndexSet;
use language::diagnostic::{Diagnostic, Result};
use language::source::SourceLocation;
use playbook::library;
use protocol::value::{Map, Value};
use std::path::Path;
use std::process::{Command, Stdio};

/// Runs an inventory script and parses its output.
///
/// # Errors
/// Fails if the script cannot be run, fails, or prints invalid output. The error includes its
/// stderr.
pub(crate) fn read(path: &Path, builder: &mut InventoryBuilder) -> Result<()> {
    if language::confinement::is_active() {
        return super::substitute_hosts::read(path, builder);
    }
    // A bare file name would be looked up in `PATH`.
    let program = path.canonicalize().unwrap_or_else(|_| path.to_owned());
    load_script_output(path, &|args| run(path, Command::new(&program).args(args)), builder)
}

/// Runs the inventory plugin named in a file, using an installed ansible-core. Returns `None` if
/// ansible-core is not installed.
pub(crate) fn run_ansible_plugin(
    path: &Path,
    builder: &mut InventoryBuilder,
) -> Option<Result<()>> {
    let python = &library::ansible_installation()?.python;
    let run_script = |args: &[&str]| {
        run(
            path,
            language::python::module_command(python, "ansible")
                .args(["inventory", "--export", "-i"])
                .arg(path)
                .args(args),
        )
    };
    Some(load_script_output(path, &run_script, builder))
}

/// Adds the groups and hosts that `run_script` returns for `--list`. Calls `--host` for each host's
/// variables unless the output contains `_meta.hostvars`.
fn load_script_output(
    path: &Path,
    run_script: &dyn Fn(&[&str]) -> Result<Value>,
    builder: &mut InventoryBuilder,
) -> Result<()> {
    let output = run_script(&["--list"])?;
    let location = SourceLocation::synthetic(&path.display().to_string());
    let Some(groups) = output.as_map() else {
        return Err(Box::new(
            Diagnostic::input("an inventory script must print a JSON dictionary").at(&location),
        ));
    };
    for (name, body) in groups {
        let name = name.to_string();
        if name != "_meta" {
            add_group(&name, body, &location, builder)?;
        }
    }
    match output.get("_meta").and_then(|m| m.get("hostvars")) {
        Some(hostvars) => {
            for (host, vars) in hostvars.as_map().into_iter().flatten() {
                // Variables of a host that is in no group are ignored.
                set_host_variables(&host.to_string(), vars, builder);
            }
        }
        // Query only the hosts that this script listed, because it may not recognise others.
        None => {
            for host in distinct_hosts(groups) {
                match run_script(&["--host", &host]) {
                    Ok(vars) => set_host_variables(&host, &vars, builder),
                    // Only warn, so that the other hosts keep their variables.
                    Err(error) => builder
                        .warn(error.note(format!("`{host}` gets no variables from this script"))),
                }
            }
        }
    }
    Ok(())
}

/// Returns the distinct hosts in the script's output.
fn distinct_hosts(groups: &Map) -> IndexSet<String> {
    let group_hosts = |body: &Value| {
        body.as_list().or_else(|| body.get("hosts")?.as_list()).unwrap_or_default().to_vec()
    };
    groups
        .iter()
        .filter(|(name, _)| name.as_str() != Some("_meta"))
        .flat_map(|(_, body)| group_hosts(body))
        .map(|host| host.to_string())
        .collect()
}

/// Sets the entries of the dictionary `vars` as host variables that are never rendered.
fn set_host_variables(host: &str, vars: &Value, builder: &mut InventoryBuilder) {
    for (key, value) in vars.as_map().into_iter().flatten() {
        language::outside::record_variable(&key.to_string(), value.clone());
        builder.set_host_var(host, &key.to_string(), Var::Data(value.clone()));
    }
}

/// Adds one group of a script's JSON output, with its hosts, children and variables.
fn add_group(
    name: &str,
    body: &Value,
    location: &SourceLocation,
    builder: &mut InventoryBuilder,
) -> Result<()> {
    builder.ensure_group(name);
    let malformed_error = |problem: &str| {
        Box::new(
            Diagnostic::input(format!("{problem} of group `{name}` in the script's output"))
                .at(location),
        )
    };
    if let Some(hosts) = body.as_list() {
        return hosts.iter().try_for_each(|host| add_host(host, name, location, builder));
    }
    let map = body
        .as_map()
        .ok_or_else(|| malformed_error("expected a list of hosts or a dictionary as the value"))?;
    let sections = ["hosts", "vars", "children"];
    if !map.is_empty() && !sections.iter().any(|s| map.contains_key(*s)) {
        // The legacy form: a single host with its variables.
        add_host(&Value::str(name), name, location, builder)?;
        set_host_variables(name, body, builder);
        return Ok(());
    }
    for host in list(map, "hosts").ok_or_else(|| malformed_error("`hosts` is not a list"))? {
        add_host(host, name, location, builder)?;
    }
    for child in list(map, "children").ok_or_else(|| malformed_error("`children` is not a list"))? {
        builder.add_child(name, &child.to_string(), location);
    }
    for (key, value) in map.get("vars").and_then(Value::as_map).into_iter().flatten() {
        language::outside::record_variable(&key.to_string(), value.clone());
        builder.set_group_var(name, &key.to_string(), Var::Data(value.clone()));
    }
    Ok(())
}

/// Returns the list under `key`, which is empty if the key is missing or null. Returns `None` for
/// any other type.
fn list<'a>(map: &'a Map, key: &str) -> Option<&'a [Value]> {
    match map.get(key) {
        None | Some(Value::Null) => Some(&[]),
        Some(value) => value.as_list(),
    }
}

fn add_host(
    host: &Value,
    group: &str,
    location: &SourceLocation,
    builder: &mut InventoryBuilder,
) -> Result<()> {
    let name = host.to_string();
    if let Some(why) = host_names::invalid_name_reason(&name) {
        return Err(Box::new(
            Diagnostic::input(format!("`{}` is not a valid host name", name.escape_debug()))
                .at(location)
                .label(why),
        ));
    }
    builder.add_host(&name, group);
    Ok(())
}

/// Runs the command of the inventory script `path` and parses its stdout as JSON.
fn run(path: &Path, command: &mut Command) -> Result<Value> {
    let args: Vec<_> = command.get_args().map(|word| word.to_string_lossy().into_owned()).collect();
    let command_line = format!("{} {}", path.display(), args.join(" "));
    let script_error = |summary: String| {
        Diagnostic::input(summary).at(&SourceLocation::synthetic(&path.display().to_string()))
    };
    let output = language::files::output::capture(command.stdin(Stdio::null()), &command_line)
        .map_err(|e| {
            Box::new(match e.kind() {
                std::io::ErrorKind::Other => {
                    script_error(format!("the inventory script cannot be used: {e}"))
                }
                _ => script_error("the inventory script cannot be run".into())
                    .note(e.to_string())
                    .hint("check the interpreter in its first line"),
            })
        })?;
    let stderr_text = String::from_utf8_lossy(&output.stderr);
    let with_stderr = |error: Diagnostic| {
        if stderr_text.trim().is_empty() {
            error
        } else {
            error.note(format!("its output: {}", last_lines(&stderr_text)))
        }
    };
    if !output.status.success() {
        return Err(Box::new(with_stderr(
            script_error(format!("the inventory script failed: `{command_line}`"))
                .note(output.status.to_string()),
        )));
    }
    match serde_json::from_slice::<serde_json::Value>(&output.stdout) {
        Ok(json) => Ok(Value::from_json(&json)),
        Err(e) => {
            let start: String = String::from_utf8_lossy(&output.stdout).chars().take(200).collect();
            let error =
                script_error(format!("the inventory script printed no JSON: `{command_line}`"))
                    .note(e.to_string());
            Err(Box::new(with_stderr(error.note(format!("its output starts with: {start:?}")))))
        }
    }
}

fn last_lines(text: &str) -> String {
    let lines: Vec<&str> = text.trim_end().lines().collect();
    lines[lines.len().saturating_sub(10)..].join("\n")
}
