//! Lookups of variables, environment variables and command output on the controller.

use super::{Lookup, LookupRequest};
use crate::diagnostic::{Diagnostic, Kind};
use crate::environment;
use crate::files::planned;
use crate::template::filters::text::patterns;
use crate::template::scope::volatile::are_volatile_values_constant;
use crate::template::values::convert::to_data;
use crate::template::values::errors::{self, from_diagnostic, template_error};
use crate::template::values::frame::record_volatile_use;
use crate::template::values::taint;
use formats::command_line::{candidate_names, is_volatile};
use minijinja::{Error, Value as JinjaValue};
use protocol::byte_text;
use protocol::value::Value;
use std::io::Write;
use std::os::unix::process::CommandExt;
use std::process::{Command, Output, Stdio};

pub(crate) const LOOKUPS: &[(&str, Lookup)] = &[
    ("vars", vars),
    ("varnames", varnames),
    ("env", |r| {
        let default_value =
            || Ok::<_, Error>(r.option("default")?.unwrap_or_else(|| Value::str("")));
        r.term_strings()
            .map(|name| {
                environment::record_read(&name).map_err(|error| from_diagnostic(*error))?;
                std::env::var(name).map_or_else(|_| default_value(), |found| Ok(Value::from(found)))
            })
            .collect()
    }),
    ("pipe", |r| {
        r.term_strings()
            .map(|c| run_shell_command(r, &c).map(|t| Value::str(t.trim_end())))
            .collect()
    }),
    ("lines", |r| {
        let mut out = Vec::new();
        for command in r.term_strings() {
            out.extend(run_shell_command(r, &command)?.lines().map(Value::str));
        }
        Ok(out)
    }),
    ("inventory_hostnames", inventory_hostnames),
];

fn vars(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let resolve_term = |term: &Value| {
        let Some(name) = term.as_str() else {
            return Err(template_error(format!(
                "Variable name must be 'str' not '{}'",
                term.python_type()
            )));
        };
        match (request.frame.lookup(name), request.options.keyword_arg("default")) {
            // A checked iterator yields the error of a variable that failed to render.
            (Some(found), _) => to_data(
                &JinjaValue::from(vec![found])
                    .try_iter()?
                    .checked()
                    .next()
                    .transpose()?
                    .unwrap_or_default(),
            ),
            (None, _)
                if let Some(cause) =
                    errors::last_failed_lookup().and_then(|miss| miss.cause_for(name)) =>
            {
                Err(from_diagnostic(cause))
            }
            (None, Some(_)) => Ok(request.option("default")?.unwrap_or_default()),
            (None, None) => {
                let error = Diagnostic::new(Kind::Undefined, format!("`{name}` is undefined"));
                let names = request.frame.names();
                let candidates = names.iter().map(String::as_str).filter(|n| *n != name);
                Err(from_diagnostic(
                    error
                        .with_ansible_message(format!("No variable named '{name}' was found."))
                        .suggest_similar(name, candidates),
                ))
            }
        }
    };
    request.terms.iter().map(resolve_term).collect()
}

fn varnames(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let mut names = request.frame.names();
    names.sort();
    let mut out = Vec::new();
    for term in &request.terms {
        let Some(term) = term.as_str() else {
            return Err(template_error(format!(
                "Invalid setting identifier, \"{term}\" is not a string, its a {}",
                term.python_type()
            )));
        };
        let pattern_error = |e: Error| {
            template_error(format!(
                "Unable to use \"{term}\" as a search parameter: {}",
                e.detail().unwrap_or_default()
            ))
        };
        let pattern = patterns::compile_pattern(term, false, false).map_err(pattern_error)?;
        out.extend(names.iter().filter(|n| pattern.is_match(n).unwrap_or(false)).map(Value::str));
    }
    Ok(out)
}

/// Runs a shell command on the controller, in the playbook's directory, and returns its stdout.
/// Fails on a non-zero exit code.
fn run_shell_command(request: &LookupRequest<'_>, command: &str) -> Result<String, Error> {
    environment::record_references(command).map_err(|error| from_diagnostic(*error))?;
    let mut shell = Command::new("/bin/sh");
    shell.arg("-c").arg(command);
    // The last search directory is the playbook's. An empty path means the working directory, so no
    // change is needed.
    let directory = request.frame.search_path("files").pop().filter(|f| f.is_dir());
    if request.frame.is_prediction() {
        let base_dir = directory.clone().unwrap_or_default();
        if let Some(word) = candidate_names(command)
            .find(|word| *word != "/" && planned::is_affected(&base_dir.join(word)))
        {
            return Err(taint::unknown_error(&format!("{word}, which an earlier task changes")));
        }
    }
    if is_volatile(command) {
        record_volatile_use(&format!(
            "the output of `{}`",
            candidate_names(command).next().unwrap_or_default()
        ));
    }
    if are_volatile_values_constant() {
        let output = is_volatile(command).then(String::new);
        return output.ok_or_else(|| taint::unknown_error("the output of a command"));
    }
    if let Some(directory) = directory {
        shell.current_dir(directory);
    }
    let output = run_with_watchdog(&mut shell, command)
        .map_err(|e| template_error(format!("cannot run `{command}`: {e}")))?;
    if !output.status.success() {
        let stderr = String::from_utf8_lossy(&output.stderr);
        return Err(template_error(format!(
            "lookup_plugin.pipe({command}) returned {}: {}",
            output.status.code().map_or_else(|| output.status.to_string(), |c| c.to_string()),
            stderr.trim_end()
        )));
    }
    let text = byte_text::decode_lossless(&output.stdout);
    if request.frame.engine().vault().is_secret_output(&text) {
        taint::mark_secret();
    }
    Ok(text)
}

/// A watchdog script that kills a process and its descendants if stdin closes before a line
/// arrives.
const WATCHDOG_SCRIPT: &str = r#"end() {
  for found in $(grep -ls "^PPid:[[:space:]]$1\$" /proc/[0-9]*/status); do found=${found#/proc/}; end "${found%/status}"; done
  kill -9 "$1"
}
read -r _ || end "$0""#;

/// Runs a command and returns its output. A watchdog shell kills it and its descendants if this
/// program exits first, however it exits.
fn run_with_watchdog(command: &mut Command, name: &str) -> std::io::Result<Output> {
    let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    let mut watchdog = Command::new("/bin/sh");
    watchdog.args(["-c", WATCHDOG_SCRIPT, &child.id().to_string()]).process_group(0);
    let mut watchdog =
        watchdog.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
    let output = crate::files::output::wait_with_output(child, name);
    if let Some(mut input) = watchdog.stdin.take() {
        input.write_all(b"done\n")?;
    }
    watchdog.wait()?;
    output
}

/// Implements `inventory_hostnames`: matches host patterns, including `:!` and `:&`, against the
/// `groups` variable.
fn inventory_hostnames(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let groups =
        request.frame.lookup("groups").map(|g| to_data(&g)).transpose()?.unwrap_or_default();
    let all_hosts: Vec<Value> =
        groups.get("all").and_then(Value::as_list).unwrap_or_default().to_vec();
    let members = |name: &str| -> Vec<Value> {
        match groups.get(name).and_then(Value::as_list) {
            Some(members) => members.to_vec(),
            None if name.contains(['*', '?', '[']) => {
                hosts_matching_glob(name, &groups, &all_hosts)
            }
            None => all_hosts.iter().filter(|h| h.as_str() == Some(name)).cloned().collect(),
        }
    };
    let mut out: Vec<Value> = Vec::new();
    for term in request
        .term_strings()
        .flat_map(|t| t.split([':', ',']).map(|p| p.trim().to_owned()).collect::<Vec<_>>())
    {
        if let Some(name) = term.strip_prefix('!') {
            let excluded = members(name);
            out.retain(|h| !excluded.contains(h));
        } else if let Some(name) = term.strip_prefix('&') {
            let required = members(name);
            out.retain(|h| required.contains(h));
        } else {
            let added: Vec<Value> =
                members(&term).into_iter().filter(|h| !out.contains(h)).collect();
            out.extend(added);
        }
    }
    Ok(out)
}

/// Returns the hosts whose name or group matches a glob pattern.
fn hosts_matching_glob(pattern: &str, groups: &Value, all_hosts: &[Value]) -> Vec<Value> {
    let is_match = |name: &Value| protocol::wildcard::matches(pattern, &name.to_string());
    let matching_groups = groups.as_map().into_iter().flatten().filter(|(name, _)| is_match(name));
    let members: Vec<Value> =
        matching_groups.flat_map(|(_, m)| m.as_list().unwrap_or_default().to_vec()).collect();
    all_hosts.iter().filter(|h| is_match(h) || members.contains(h)).cloned().collect()
}
