//! Introduces drift in the resources of a task, so that `engine test` can check that it is detected
//! and repaired.

use crate::agent::ModuleLookup;
use crate::registry;
use host::Host;
use host::files::{Content, DesiredPath, Entry, FileKind};
use protocol::ledger::{Resource, Task};
use protocol::outcome::ModuleError;
use protocol::value::{Map, Value};
use std::path::Path;

/// Modifies, stops or removes a task's resources, as far as the same task can restore them.
///
/// # Errors
/// Returns the host's errors.
pub(crate) fn inject(find: ModuleLookup, task: &Task, host: &mut Host) -> Result<(), ModuleError> {
    let module = find(&task.module).map_or(task.module.as_str(), |module| module.name);
    let traits = registry::traits(module);
    if task.args.is_none() {
        return Ok(());
    }
    if traits.manages_service {
        return stop_service(find, task, host);
    }
    if traits.manages_paths {
        let created = task.resources.iter().filter(|resource| resource.made && !resource.absent);
        return created
            .rev()
            .try_for_each(|resource| inject_path_drift(resource, traits.sets_whole_content, host));
    }
    remove_created_resources(find, task, host)
}

/// Runs a task again with the argument that removes what it has created, if its module has one.
/// Modules declare none if several tasks share their resources or cannot restore them exactly.
fn remove_created_resources(
    find: ModuleLookup,
    task: &Task,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let args = task.args.as_ref().map(Value::from_json).and_then(|args| args.as_map().cloned());
    let has_created = task.resources.iter().any(|resource| resource.made && !resource.absent);
    let Some((module, mut args)) = find(&task.module).zip(args).filter(|_| has_created) else {
        return Ok(());
    };
    let traits = registry::traits(module.name);
    let Some((argument, value)) = traits.removal_argument else { return Ok(()) };
    if traits.replacing_arguments.iter().any(|name| args.contains_key(*name)) {
        return Ok(());
    }
    args.insert(argument.into(), value.into());
    (module.converge)(&args, host).map(drop)
}

/// Stops a service that the task starts, and disables it if the task enables it.
fn stop_service(find: ModuleLookup, task: &Task, host: &mut Host) -> Result<(), ModuleError> {
    let args = task
        .args
        .as_ref()
        .map(Value::from_json)
        .and_then(|args| args.as_map().cloned())
        .unwrap_or_default();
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
    let Some(module) = find(&task.module).filter(|_| stop_args.len() > 1) else { return Ok(()) };
    (module.converge)(&stop_args, host).map(|_| ())
}

/// Introduces drift at a managed path: appends a line to a file if the task sets its whole
/// content; otherwise removes the file, link or empty directory.
fn inject_path_drift(
    resource: &Resource,
    sets_whole_content: bool,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let path = Path::new(&resource.name);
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
