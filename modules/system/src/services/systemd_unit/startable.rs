//! Checks that a running service could start again, before a restart stops it. `settings` is the
//! text of the unit file and its drop-ins.

use super::drop_ins::{assignments, last_value};
use host::Host;
use host::services::systemd::{Scope, Unit};
use protocol::outcome::{Failure, ModuleError};
use std::path::Path;

/// Prefixes of the settings that give a service its own view of the file system.
const NAMESPACE_SETTINGS: [&str; 4] = ["Root", "Bind", "Extension", "MountImages"];

/// In an apply, fails if the program in `ExecStart` does not exist.
pub(super) fn require_program(
    name: &str,
    settings: &str,
    unit: &Unit,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let program = last_value(settings, "ExecStart").and_then(|line| line.split_whitespace().next());
    if let Some(program) = program.filter(|program| program.starts_with('/') && is_literal(program))
        && host.is_live()
        && is_checked(settings, unit)
        && !may_provide_file(settings, program)
        && host.files().stat_followed(Path::new(program))?.is_none()
    {
        let hint = "correct `ExecStart`, or install the program in an earlier task";
        return Err(missing(program, name).hint(hint).into());
    }
    Ok(())
}

/// Fails if the service's user or one of its groups does not exist.
pub(super) fn require_accounts(
    name: &str,
    settings: &str,
    unit: &Unit,
    scope: Scope,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let is_dynamic = last_value(settings, "DynamicUser").is_some_and(is_true);
    // Other commands already run under the account.
    let may_create_account = assignments(settings).any(|(key, value)| {
        let mut prefix = value.chars().take_while(|character| "@-:+!".contains(*character));
        key == "PermissionsStartOnly" || key == "ExecStartPre" && prefix.any(|c| "+!".contains(c))
    });
    if scope != Scope::System || is_dynamic || may_create_account || !is_checked(settings, unit) {
        return Ok(());
    }
    for (setting, kind) in [("User", "user"), ("Group", "group"), ("SupplementaryGroups", "group")]
    {
        let accounts = last_value(settings, setting).into_iter().flat_map(str::split_whitespace);
        for account in accounts.filter(|account| is_literal(account)) {
            let mut lookup = host.account_lookup();
            // In a plan, these allow for an account that an earlier task may create.
            let id = match kind {
                "user" => lookup.require_uid(account),
                _ => lookup.require_gid(account),
            };
            if matches!(id, Err(ModuleError::Failed(_))) {
                let hint = format!("correct `{setting}`, or create the {kind} in an earlier task");
                return Err(missing(&format!("the {kind} {account}"), name).hint(hint).into());
            }
        }
    }
    Ok(())
}

/// Fails if an `EnvironmentFile` that is not optional does not exist.
pub(super) fn require_environment_files(
    name: &str,
    settings: &str,
    unit: &Unit,
    host: &mut Host,
) -> Result<(), ModuleError> {
    if !is_checked(settings, unit) {
        return Ok(());
    }
    let files = assignments(settings).filter(|(key, _)| *key == "EnvironmentFile");
    let files: Vec<&str> = files.map(|(_, file)| file).collect();
    // An empty value resets the list, and a `-` makes a file optional.
    for file in files.into_iter().rev().take_while(|file| !file.is_empty()) {
        if file.starts_with('/')
            && is_literal(file)
            && !may_provide_file(settings, file)
            && matches!(host.files().stat_followed(Path::new(file)), Ok(None))
        {
            let hint = "restore the file, or make it optional with a `-` before its path";
            return Err(host.defer_failure(missing(file, name).hint(hint)));
        }
    }
    Ok(())
}

fn missing(what: &str, name: &str) -> Failure {
    Failure::new(format!("{what} does not exist, so the running {name} is left as it is"))
}

/// Returns true if the service is running, and sees the host's files and accounts.
fn is_checked(settings: &str, unit: &Unit) -> bool {
    let has_namespace = assignments(settings)
        .any(|(key, _)| NAMESPACE_SETTINGS.iter().any(|setting| key.starts_with(setting)));
    unit.property("SubState") == "running" && !has_namespace
}

/// Returns true if starting the service may create or mount a file that is missing now.
fn may_provide_file(settings: &str, file: &str) -> bool {
    let may_contain = |mount: &str| !is_literal(mount) || Path::new(file).starts_with(mount);
    assignments(settings).any(|(key, value)| {
        key == "ExecStartPre"
            || key == "RequiresMountsFor" && value.split_whitespace().any(may_contain)
    })
}

/// Returns false if systemd may expand or unquote the word.
fn is_literal(word: &str) -> bool {
    !word.contains(['%', '\\', '"', '\'', '*', '?', '['])
}

/// Parses a boolean setting.
pub(super) fn is_true(value: &str) -> bool {
    !["", "0", "no", "n", "false", "f", "off"].contains(&value.to_lowercase().as_str())
}
