//! Introduces drift in the resources of a task, so that `engine test` can check that it is detected
//! and repaired.

use crate::agent::ModuleLookup;
use crate::registry;
use contract::module::Module;
use host::Host;
use host::files::{Content, DesiredPath, Entry, FileKind};
use protocol::outcome::ModuleError;
use protocol::value::{Map, Value};
use protocol::wire::Request;
use std::path::Path;

/// Modifies, stops or removes a task's resources, as far as the same task can restore them. `task` has
/// its module and arguments, and `created` the names of the resources that it has created.
///
/// # Errors
/// Returns the host's errors.
pub(crate) fn inject(
    find: ModuleLookup,
    task: &Request,
    created: &[String],
    host: &mut Host,
) -> Result<(), ModuleError> {
    let Some(module) = find(&task.module) else { return Ok(()) };
    let traits = registry::traits(module.name);
    if traits.manages_service {
        return stop_service(module, &task.args, host);
    }
    if traits.manages_paths {
        return created.iter().rev().try_for_each(|path| {
            inject_path_drift(Path::new(path), traits.sets_whole_content, host)
        });
    }
    if created.is_empty() {
        Ok(())
    } else {
        remove_created_resources(module, task.args.clone(), host)
    }
}

/// Runs a task again with the argument that removes what it has created, if its module has one.
/// Modules declare none if several tasks share their resources or cannot restore them exactly.
fn remove_created_resources(
    module: &Module,
    mut args: Map,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let traits = registry::traits(module.name);
    let Some((argument, value)) = traits.removal_argument else { return Ok(()) };
    if traits.replacing_arguments.iter().any(|name| args.contains_key(*name)) {
        return Ok(());
    }
    args.insert(argument.into(), value.into());
    (module.converge)(&args, host).map(drop)
}

/// Stops a service that the task starts, and disables it if the task enables it.
fn stop_service(module: &Module, args: &Map, host: &mut Host) -> Result<(), ModuleError> {
    let mut stop_args: Map = args
        .iter()
        .filter(|(name, _)| matches!(name.as_str(), Some("name" | "service" | "scope")))
        .map(|(k, v)| (k.clone(), v.clone()))
        .collect();
    if args.get("state").and_then(Value::as_str) == Some("started") {
        stop_args.insert("state".into(), "stopped".into());
    }
    if args.get("enabled").is_some_and(Value::truthy) {
        stop_args.insert("enabled".into(), false.into());
    }
    if stop_args.len() <= 1 {
        return Ok(());
    }
    (module.converge)(&stop_args, host).map(|_| ())
}

/// Introduces drift at a managed path: appends a line to a file if the task sets its whole
/// content; otherwise removes the file, link or empty directory.
fn inject_path_drift(
    path: &Path,
    sets_whole_content: bool,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let entry = match host.files().stat(path)?.map(|stat| stat.kind) {
        Some(FileKind::File) if sets_whole_content => {
            let text = host.files().read(path)?.unwrap_or_default();
            Entry::File(Content::of([&text[..], b"disturbed\n"].concat()))
        }
        Some(FileKind::File | FileKind::Link) => Entry::Absent,
        Some(FileKind::Directory)
            if host.files().list(path)?.is_none_or(|names| names.is_empty()) =>
        {
            Entry::Absent
        }
        _ => return Ok(()),
    };
    host.files()
        .converge(path, &DesiredPath { entry: Some(entry), ..DesiredPath::default() })
        .map(|_| ())
}
