//! The lines in each guest's `/etc/hosts` by which machines find each other.

use crate::error::output_of;
use crate::state::Instance;
use formats::shell::quoted;
use language::diagnostic::Result;
use std::collections::BTreeMap;
use std::net::Ipv4Addr;

pub(crate) const FILE: &str = "/etc/hosts";
/// Ends the lines that an update replaces. All other lines belong to the image or to a playbook.
const MARKER: &str = "# engine machine";
const SSH_OPTIONS: [&str; 3] = ["BatchMode=yes", "ConnectTimeout=60", "ServerAliveInterval=30"];

/// The private addresses of machines, by name.
pub(crate) type HostNames = BTreeMap<String, Ipv4Addr>;

pub(crate) fn lines(names: &HostNames) -> String {
    names.iter().map(|(name, address)| format!("{address} {name} {MARKER}\n")).collect()
}

/// Returns a shell script that atomically replaces the marked lines of `file`.
pub(crate) fn update_script(file: &str, names: &HostNames) -> String {
    let (new, file) = (quoted(&format!("{file}.engine")), quoted(file));
    // The copy has the file's mode and SELinux label. `awk` also ends an unterminated last line.
    format!(
        "cp -a {file} {new} && {{ awk '!/{MARKER}$/' {file} && printf %s {}; }} >{new} && mv {new} {file}",
        quoted(&lines(names))
    )
}

/// Gives a running machine these names, unless it already has them.
pub(crate) fn update(instance: &mut Instance, names: &HostNames) -> Result<()> {
    if instance.record.host_names.as_ref() == Some(names) {
        return Ok(());
    }
    let command = format!("sudo -n sh -c {}", quoted(&update_script(FILE, names)));
    output_of(instance.ssh_command(&SSH_OPTIONS).arg(command)).map_err(|error| {
        Box::new((*error).note(format!("while updating {FILE} on machine `{}`", instance.name())))
    })?;
    instance.record.host_names = Some(names.clone());
    instance.save()
}

/// Describes the difference between two sets of names for a plan.
pub(crate) fn describe_change(old: &HostNames, new: &HostNames) -> String {
    let only_in = |names: &HostNames, others: &HostNames, sign: char| -> Vec<String> {
        let differing = names.iter().filter(|(name, address)| others.get(*name) != Some(address));
        differing.map(|(name, address)| format!("{sign}{name} ({address})")).collect()
    };
    [only_in(old, new, '-'), only_in(new, old, '+')].concat().join(", ")
}
