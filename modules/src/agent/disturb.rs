//! Disturbs what a task manages, as a careless hand would: for `engine test`, which looks whether that is found and mended.

use crate::agent::Find;
use host::Host;
use host::files::{Content, Desired, Entry, FileKind};
use protocol::ledger::{Resource, Task};
use protocol::outcome::ModuleError;
use protocol::value::{Map, Value};
use std::path::Path;

/// Modules that give a file's whole content.
const WHOLE: [&str; 3] = ["copy", "get_url", "assemble"];
const SERVICES: [&str; 3] = ["systemd", "service", "sysvinit"];
/// What belongs to more than one task, or cannot come back as it was: it is left alone.
const SPARED: [&str; 3] = ["user", "group", "docker_network"];

/// Changes, stops or removes what a task manages, as far as the same task can mend it.
///
/// # Errors
/// Those of the host.
pub(crate) fn disturb(find: Find, task: &Task, host: &mut Host) -> Result<(), ModuleError> {
    let module = find(&task.module).map_or(task.module.as_str(), |module| module.name);
    if task.args.is_none() || SPARED.contains(&module) {
        return Ok(());
    }
    if SERVICES.contains(&module) {
        return stop(find, task, host);
    }
    if matches!(module, "copy" | "get_url" | "assemble" | "file") {
        let made = task.resources.iter().filter(|resource| resource.made && !resource.absent);
        return made.rev().try_for_each(|resource| touch(resource, WHOLE.contains(&module), host));
    }
    remove(find, task, host)
}

/// Runs a task again with the argument that removes what it has created, if its module has one.
fn remove(find: Find, task: &Task, host: &mut Host) -> Result<(), ModuleError> {
    let args = task.args.as_ref().map(Value::from_json).and_then(|args| args.as_map().cloned());
    let has_created = task.resources.iter().any(|resource| resource.made && !resource.absent);
    let Some((module, mut args)) = find(&task.module).zip(args).filter(|_| has_created) else { return Ok(()) };
    let (argument, value) = match module.name {
        // The line may have replaced another one.
        "lineinfile" if ["regexp", "search_string", "regex"].iter().any(|name| args.contains_key(*name)) => return Ok(()),
        "apt_repository" | "authorized_key" | "blockinfile" | "cron" | "deb822_repository" | "docker_container" | "firewall"
        | "htpasswd" | "iptables" | "known_hosts" | "lineinfile" | "systemd_unit" | "yum_repository" => ("state", "absent"),
        "firewalld" => ("state", "disabled"),
        "ufw" => ("delete", "true"),
        _ => return Ok(()),
    };
    args.insert(argument.into(), value.into());
    (module.converge)(&args, host).map(drop)
}

/// Stops a service that the task has running, and keeps it from starting with the system where that is declared.
fn stop(find: Find, task: &Task, host: &mut Host) -> Result<(), ModuleError> {
    let args = task.args.as_ref().map(Value::from_json).and_then(|args| args.as_map().cloned()).unwrap_or_default();
    let mut other: Map = args
        .iter()
        .filter(|(name, _)| matches!(name.as_str(), Some("name" | "service" | "scope")))
        .map(|(k, v)| (k.clone(), v.clone()))
        .collect();
    if args.get("state").and_then(Value::as_str) == Some("started") {
        other.insert("state".into(), "stopped".into());
    }
    if args.get("enabled").is_some_and(Value::truthy) {
        other.insert("enabled".into(), false.into());
    }
    let Some(module) = find(&task.module).filter(|_| other.len() > 1) else { return Ok(()) };
    (module.converge)(&other, host).map(|_| ())
}

/// Introduces drift at a managed path: appends a line to a file whose `whole` content the task gives; otherwise removes the file, link or
/// empty directory.
fn touch(resource: &Resource, whole: bool, host: &mut Host) -> Result<(), ModuleError> {
    let path = Path::new(&resource.name);
    let entry = match host.files().stat(path)?.map(|stat| stat.kind) {
        Some(FileKind::File) if whole => {
            let text = host.files().read(path)?.unwrap_or_default();
            Entry::File(Content::of([&text[..], b"disturbed\n"].concat()))
        }
        Some(FileKind::File | FileKind::Link) => Entry::Absent,
        Some(FileKind::Directory) if host.files().list(path)?.is_none_or(|names| names.is_empty()) => Entry::Absent,
        _ => return Ok(()),
    };
    host.files().converge(path, &Desired { entry: Some(entry), ..Desired::default() }).map(|_| ())
}
