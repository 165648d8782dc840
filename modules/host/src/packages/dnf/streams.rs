//! Enables and resets the module streams that a task names, as in `@nodejs:22`. A stream can change
//! without any package, and `dnf remove` leaves it enabled.

use super::{DnfOptions, dnf_command};
use crate::Host;
use crate::packages::{PackageManager, PackageState, Packages};
use crate::system::settings::Setting;
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::path::Path;

const KIND: &str = "module stream";
const FIELD: &str = "stream";

/// A change of a module's enabled stream. Null means that none is enabled.
pub(super) struct StreamChange {
    module: String,
    before: Value,
    after: Value,
}

/// Splits `@NAME[:STREAM[:VERSION]][/PROFILE]` into the name and the stream. A name without a
/// stream may also be a package group.
fn parse_spec(spec: &str) -> Option<(&str, Option<&str>)> {
    let spec = spec.strip_prefix('@').filter(|spec| !spec.contains([' ', '*', '?', '[']))?;
    let mut parts = spec.split('/').next()?.split(':');
    let name = parts.next().filter(|name| !name.starts_with('-'))?;
    Some((name, parts.next().filter(|stream| !stream.is_empty())))
}

fn enabled_stream(module: &str, options: &DnfOptions) -> Result<Value, ModuleError> {
    let root = Path::new(options.root.as_deref().unwrap_or("/"));
    let path = root.join(format!("etc/dnf/modules.d/{module}.module"));
    let text = match std::fs::read_to_string(&path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Value::Null),
        result => result.map_err(|error| {
            ModuleError::failed(format!("cannot read {}: {error}", path.display()))
        })?,
    };
    let value_of = |key: &str| {
        let mut pairs = text.lines().filter_map(|line| line.split_once('='));
        pairs.find(|(name, _)| name.trim() == key).map(|(_, value)| value.trim())
    };
    let stream = value_of("stream").filter(|_| value_of("state") == Some("enabled"));
    Ok(stream.map_or(Value::Null, Value::str))
}

/// Returns the options with which dnf replaces an enabled stream, if one of `changes` does so.
pub(super) fn allow_switches(changes: &[StreamChange], options: &DnfOptions) -> DnfOptions {
    let mut options = options.clone();
    if changes.iter().any(|change| change.before != Value::Null && change.after != Value::Null) {
        options.flags.push("--setopt=module_stream_switch=True".to_owned());
    }
    options
}

impl Packages<'_> {
    /// Returns the streams that have to change. Call it before the transaction, which enables them.
    pub(super) fn pending_streams(
        &mut self,
        names: &[String],
        wanted: PackageState,
        options: &DnfOptions,
    ) -> Result<Vec<StreamChange>, ModuleError> {
        let mut changes: Vec<StreamChange> = Vec::new();
        if options.only_upgrade || options.download.is_some() {
            return Ok(changes);
        }
        for (module, stream) in names.iter().filter_map(|name| parse_spec(name)) {
            let setting = Setting { kind: KIND, name: module, field: FIELD };
            let before =
                self.host.read_setting(setting, |_: &mut Host| enabled_stream(module, options))?;
            let after = match (wanted, stream) {
                (PackageState::Absent, _) if stream.is_none() || stream == before.as_str() => {
                    Value::Null
                }
                (PackageState::Present | PackageState::Latest, Some(stream)) => {
                    self.host.declare_resource(KIND, module, false);
                    Value::str(stream)
                }
                _ => continue,
            };
            if before != after && changes.iter().all(|change| change.module != module) {
                changes.push(StreamChange { module: module.to_owned(), before, after });
            }
        }
        Ok(changes)
    }

    /// Makes a change, and returns its line for the module's `results`.
    pub(super) fn change_stream(
        &mut self,
        change: StreamChange,
        options: &DnfOptions,
    ) -> Result<String, ModuleError> {
        let StreamChange { module, before, after } = change;
        let (verb, spec, result) = match after.as_str() {
            Some(stream) => ("enable", format!("{module}:{stream}"), format!("{stream} installed")),
            None => ("reset", module.clone(), format!("{before} removed")),
        };
        let line = format!("Module {module}:{result}.");
        let context = format!("dnf cannot {verb} the module {spec}");
        let args = [verb.to_owned(), spec];
        let command = dnf_command(PackageManager::Dnf, "module", &args, options, &["-y"]);
        self.host.converge_batch((KIND, FIELD), &[(module, before, after)], &command, &context)?;
        Ok(line)
    }
}
