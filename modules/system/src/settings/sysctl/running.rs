//! Makes the running kernel match a sysctl file.

use super::kernel_value::is_in_effect;
use super::{Args, collapse_whitespace, parse_entry, to_dotted_name};
use host::files::edit::lines::Lines;
use host::{Command, Host};
use indexmap::IndexMap;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::ModuleError;
use protocol::value::Value;

const KIND: &str = Kind::Parameter.name();

/// The result of reading a parameter.
enum Reading {
    Value(String),
    /// A trigger such as `net.ipv4.route.flush`, which has no value to compare.
    WriteOnly,
    Failed(host::Output),
}

/// Sets the task's parameter to `wanted` and reloads the rest of `file`, as the arguments request.
pub(super) fn converge(
    host: &mut Host,
    args: &Args,
    wanted: Option<&str>,
    file: &Lines,
    file_changed: bool,
) -> Result<(), ModuleError> {
    let wanted = wanted.filter(|_| args.sysctl_set || args.reload);
    let outdated = match wanted {
        Some(value) => value_to_replace(host, args, value, file_changed)?,
        None => None,
    };
    if args.reload && (file_changed || outdated.is_some()) {
        reload_other_parameters(host, args, file)?;
    }
    match outdated.zip(wanted) {
        // The change to the file already shows the new value.
        Some((before, value)) => {
            set(host, &args.name, before, value, args.sysctl_set || !file_changed)
        }
        None => Ok(()),
    }
}

/// Returns the running value of the task's parameter if `wanted` has to be written.
fn value_to_replace(
    host: &mut Host,
    args: &Args,
    wanted: &str,
    file_changed: bool,
) -> Result<Option<Value>, ModuleError> {
    Ok(match read(host, &args.name)? {
        Reading::Value(current) => {
            (!is_in_effect(&to_dotted_name(&args.name), &current, wanted)).then(|| current.into())
        }
        Reading::WriteOnly => (file_changed || args.sysctl_set).then(|| Value::str("")),
        Reading::Failed(_) if args.ignoreerrors => None,
        Reading::Failed(output) => {
            match host.require_answer(output, &format!("cannot set {}", args.name)) {
                Err(failed @ ModuleError::Failed(_)) if !host.is_live() => return Err(failed),
                // An earlier task may provide the parameter, for example by loading a kernel module.
                Err(ModuleError::Unknown(why)) => Some(Value::unknown(why)),
                // In an apply, writing it reports the error.
                _ => Some(Value::str("")),
            }
        }
    })
}

fn planned_value(host: &mut Host, name: &str) -> Option<String> {
    host.planned_state(KIND, name).map(|value| value.to_string())
}

fn query<'a>(
    host: &mut Host,
    arguments: impl IntoIterator<Item = &'a str>,
) -> Result<host::Output, ModuleError> {
    if !host.has_program("sysctl") {
        return Err(host.missing_program_error("sysctl", "install `procps` or `procps-ng`"));
    }
    host.query(&Command::new(["sysctl"].into_iter().chain(arguments)))
}

fn read(host: &mut Host, name: &str) -> Result<Reading, ModuleError> {
    if let Some(value) = planned_value(host, name) {
        return Ok(Reading::Value(value));
    }
    let output = query(host, ["-n", "--", name])?;
    Ok(if !output.success() {
        Reading::Failed(output)
    } else if output.stdout.is_empty() && output.stderr.is_empty() {
        Reading::WriteOnly
    } else {
        Reading::Value(collapse_whitespace(&output.stdout_text()))
    })
}

/// Sets the file's other parameters that differ. Unlike `sysctl -p`, this shows each one in the
/// plan and lets undo restore it.
fn reload_other_parameters(host: &mut Host, args: &Args, file: &Lines) -> Result<(), ModuleError> {
    // The last line for a parameter wins.
    let mut entries: IndexMap<String, (&str, String)> = file
        .texts()
        .filter_map(parse_entry)
        .map(|(key, value)| (to_dotted_name(key.trim()), (key.trim(), collapse_whitespace(value))))
        .collect();
    entries.shift_remove(&to_dotted_name(&args.name));
    if entries.is_empty() {
        return Ok(());
    }
    let names = entries.values().map(|(key, _)| key.trim_start_matches('-'));
    // A parameter that cannot be read is missing from the output, and is reported below.
    let listing = query(host, ["-e", "--"].into_iter().chain(names))?.stdout_text();
    let running: IndexMap<String, String> = listing
        .lines()
        .filter_map(parse_entry)
        .map(|(name, value)| (to_dotted_name(name), collapse_whitespace(value)))
        .collect();
    for (dotted_name, (key, value)) in &entries {
        // A leading dash marks a line that may fail (sysctl.d(5)).
        let (name, may_fail) =
            (key.trim_start_matches('-'), key.starts_with('-') || args.ignoreerrors);
        match planned_value(host, name).or_else(|| running.get(dotted_name).cloned()) {
            Some(current) if is_in_effect(dotted_name, &current, value) => {}
            Some(current) => match set(host, name, current.into(), value, true) {
                Err(ModuleError::Failed(failure)) if may_fail => {
                    host.discard_last_change();
                    host.warn(failure.message);
                }
                result => result?,
            },
            None if may_fail => {}
            None => host.warn(format!(
                "{name} in {} is not reloaded: its running value cannot be read",
                args.sysctl_file
            )),
        }
    }
    Ok(())
}

/// Writes a parameter and reads it back. `record` reports the write as a change.
fn set(
    host: &mut Host,
    name: &str,
    before: Value,
    value: &str,
    record: bool,
) -> Result<(), ModuleError> {
    // Recorded here because `set_sysctl` cannot take an unknown previous value.
    if record {
        host.record_change(
            Change::new(Action::Update, Kind::Parameter, name).field("value", before, value),
        );
    }
    let Some(output) = host.set_sysctl(name, "", value, false)? else { return Ok(()) };
    let stderr = output.require_success(&format!("cannot set {name}"))?.stderr_text();
    if let Reading::Value(after) = read(host, name)?
        && !is_in_effect(&to_dotted_name(name), &after, value)
    {
        // Some versions of sysctl print an error and still exit with 0.
        if !stderr.is_empty() {
            return Err(ModuleError::failed(format!("cannot set {name}: {}", stderr.trim())));
        }
        host.warn(format!("the kernel adjusted {name} from {value} to {after}"));
    }
    Ok(())
}
