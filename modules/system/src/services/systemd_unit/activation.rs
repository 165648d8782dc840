//! Decides what starts a unit: the task, the boot, or a timer or socket.

use super::drop_ins::last_value;
use super::{Args, State, install_section};
use host::Host;
use host::files::{DesiredPath, Entry};
use host::services::systemd::{Scope, Unit};
use protocol::outcome::ModuleError;
use std::path::{Path, PathBuf};

/// The types of the units that start a service of the same name.
const ACTIVATORS: [&str; 3] = ["timer", "socket", "path"];

/// How a unit is meant to be started.
pub(super) struct Activation {
    /// True if a timer, socket or path unit starts it.
    is_activated: bool,
    /// True if it runs and ends, and something other than the task decides when.
    pub(super) is_job: bool,
    has_install_section: bool,
}

impl Activation {
    pub(super) fn of(
        args: &Args,
        name: &str,
        content: &str,
        file: &Path,
        unit: &Unit,
        host: &mut Host,
    ) -> Activation {
        let mut activators = Vec::new();
        for other in unit.property("TriggeredBy").split_whitespace() {
            let exists =
                host.units(args.scope.to_scope()).observe(other).is_ok_and(|it| it.exists());
            activators.extend(exists.then(|| PathBuf::from(other)));
        }
        // systemd lists only the units that it has loaded.
        for sibling in ACTIVATORS.map(|kind| file.with_extension(kind)) {
            if name.ends_with(".service")
                && matches!(host.files().stat_followed(&sibling), Ok(Some(_)))
            {
                activators.push(sibling);
            }
        }
        let has_install_section = !install_section(content).is_empty();
        let has_timer =
            activators.iter().any(|path| path.extension().is_some_and(|kind| kind == "timer"));
        let remains = last_value(content, "RemainAfterExit").is_some_and(super::startable::is_true);
        let ends = last_value(content, "Type") == Some("oneshot") && !remains;
        // The task for its timer usually comes later.
        let is_job =
            if has_timer { ends || !has_install_section } else { ends && !has_install_section };
        Activation { is_activated: !activators.is_empty(), is_job, has_install_section }
    }

    /// Makes a unit without `[Install]` start at boot or not, by the link that `systemctl enable` would
    /// make. Adding the section would change the file, and restart the unit. Returns true if a link changed.
    pub(super) fn converge_boot_link(
        &self,
        args: &Args,
        name: &str,
        file: &Path,
        host: &mut Host,
    ) -> Result<bool, ModuleError> {
        let link = boot_link(args.scope.to_scope(), name, host);
        let Some(link) = link.filter(|_| !self.has_install_section) else { return Ok(false) };
        if !args.enabled || self.is_activated || args.state() == State::Stopped {
            return remove_link(&link, host);
        }
        if self.is_job || file.starts_with("/run") {
            return Ok(false);
        }
        // The ledger does not record it, because `[Install]` may later need the same link.
        host.untracked(|host| {
            if matches!(host.files().stat(&link), Ok(Some(_))) {
                return Ok(false);
            }
            let directory = DesiredPath {
                entry: Some(Entry::Directory),
                follow: true,
                ..DesiredPath::default()
            };
            host.files().converge(link.parent().unwrap_or(&link), &directory)?;
            let entry = Some(Entry::Link(file.to_owned()));
            host.files().converge(&link, &DesiredPath { entry, ..DesiredPath::default() })
        })
    }
}

/// For a timer or socket, takes its service out of the boot sequence unless that has `[Install]`. The
/// service's own task could not know of a timer that comes later. Returns true if a link changed.
pub(super) fn take_over_service(
    args: &Args,
    name: &str,
    content: &str,
    file: &Path,
    host: &mut Host,
) -> Result<bool, ModuleError> {
    let Some((stem, _)) = name.rsplit_once('.').filter(|(_, kind)| ACTIVATORS.contains(kind))
    else {
        return Ok(false);
    };
    let named = last_value(content, "Unit").or(last_value(content, "Service"));
    let service = named.map_or_else(|| format!("{stem}.service"), str::to_owned);
    remove_boot_link(args.scope.to_scope(), &service, &file.with_file_name(&service), host)
}

/// Removes the link of a unit whose `file` has no `[Install]`. Undo can restore a link, but cannot enable such a unit.
pub(super) fn remove_boot_link(
    scope: Scope,
    name: &str,
    file: &Path,
    host: &mut Host,
) -> Result<bool, ModuleError> {
    let Ok(Some(text)) = host.files().read(file) else { return Ok(false) };
    match boot_link(scope, name, host) {
        Some(link) if install_section(&String::from_utf8_lossy(&text)).is_empty() => {
            remove_link(&link, host)
        }
        _ => Ok(false),
    }
}

fn remove_link(link: &Path, host: &mut Host) -> Result<bool, ModuleError> {
    if !matches!(host.files().stat(link), Ok(Some(_))) {
        return Ok(false);
    }
    let absent = DesiredPath { entry: Some(Entry::Absent), ..DesiredPath::default() };
    host.untracked(|host| host.files().converge(link, &absent))
}

/// Returns the link that starts a unit at boot, if its type has a usual target.
fn boot_link(scope: Scope, name: &str, host: &Host) -> Option<PathBuf> {
    let target = match name.rsplit_once('.')?.1 {
        "service" if scope == Scope::System => "multi-user",
        "service" => "default",
        "timer" => "timers",
        "socket" => "sockets",
        "path" => "paths",
        _ => return None,
    };
    Some(
        host.expand_home(super::default_directory(scope))
            .join(format!("{target}.target.wants/{name}")),
    )
}
