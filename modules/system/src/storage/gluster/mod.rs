//! Modules that manage the GlusterFS trusted pool and its volumes with the host's `gluster` CLI.

pub mod peer;
pub mod volume;

use host::{Command, Host, Output};
use protocol::outcome::{Failure, ModuleError};
use std::path::Path;

/// Builds a non-interactive `gluster` command.
pub(crate) fn gluster<'a>(arguments: impl IntoIterator<Item = &'a str>) -> Command {
    Command::new(["gluster", "--mode=script"].into_iter().chain(arguments))
}

/// Runs a read-only `gluster` command and returns its output. A missing program or unreachable
/// daemon is an error, or unknown in a plan that may still start it.
pub(crate) fn query(command: &Command, host: &mut Host) -> Result<Output, ModuleError> {
    let output = host.query(command).map_err(|error| match error {
        ModuleError::Failed(failure) => {
            host.defer_failure(failure.hint("install the package `glusterfs-server`"))
        }
        unknown => unknown,
    })?;
    let combined_output = format!("{}{}", output.stdout_text(), output.stderr_text());
    if combined_output.contains("Connection failed") {
        return Err(host.defer_failure(
            Failure::new(format!("gluster: {}", combined_output.trim()))
                .hint("is glusterd started?"),
        ));
    }
    Ok(output)
}

/// Reads the peers' hostnames (`subdir` is `peers`) or the volumes' names (`vols`) from
/// `/var/lib/glusterd`, for a plan that has yet to start the daemon.
pub(crate) fn read_names_from_disk(
    subdir: &str,
    host: &mut Host,
) -> Result<Vec<String>, ModuleError> {
    let dir = Path::new("/var/lib/glusterd").join(subdir);
    let names = host.files().list(&dir)?.unwrap_or_default();
    if subdir != "peers" {
        return Ok(names);
    }
    let mut found = Vec::new();
    for name in names {
        let text =
            String::from_utf8_lossy(&host.files().read(&dir.join(name))?.unwrap_or_default())
                .into_owned();
        found.extend(text.lines().filter_map(|line| {
            Some(line.strip_prefix("hostname")?.split_once('=')?.1.to_string())
        }));
    }
    Ok(found)
}

/// Runs a modifying `gluster` command for a change that is already recorded, and returns an error
/// if it fails. A plan runs nothing.
pub(crate) fn run_mutating(arguments: &[&str], host: &mut Host) -> Result<(), ModuleError> {
    let command = gluster(arguments.iter().copied());
    match host.run_mutating(&command)? {
        Some(output) => {
            output.require_success(&format!("`{}` failed", command.command_line())).map(|_| ())
        }
        None => Ok(()),
    }
}

/// Returns the trimmed content of every XML element `<name>` in the text, in order.
pub(crate) fn element_texts<'a>(text: &'a str, name: &str) -> Vec<&'a str> {
    let (open, close) = (format!("<{name}>"), format!("</{name}>"));
    let parts = text.split(open.as_str()).skip(1);
    parts
        .filter_map(|part| part.split_once(close.as_str()).map(|(inside, _)| inside.trim()))
        .collect()
}
