//! Captures the state before a change as shell commands that restore it.

use crate::command::quoted;
use crate::records::ledger::removal_check::save_last_copy_commands;
use crate::{Command, Host};
use protocol::change::{Action, Change, Field};
use protocol::kind::{Kind, Mechanism};
use protocol::model::resource::ResourceId;
use protocol::outcome::ModuleError;
use serde::{Deserialize, Serialize};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// The phase in which a command runs. Paths come first, because later phases read them. Firewall
/// rules come last, because services load their own rules.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum RollbackPhase {
    Path,
    System,
    Service,
    Firewall,
}

/// One rollback step. Steps are stored on hosts as JSON, so the serialised keys cannot change.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct RollbackStep {
    /// The phase in which the step runs.
    #[serde(rename = "turn")]
    pub(super) phase: RollbackPhase,
    /// The shell command that undoes the change.
    #[serde(rename = "line")]
    pub(super) command: String,
    /// The resource that the command restores.
    #[serde(rename = "what", with = "protocol::model::resource::as_label")]
    pub(super) resource: ResourceId,
}

/// Returns true if a change can be rolled back. A command qualifies only with `reruns_command`,
/// because running it again applies the restored state.
pub(super) fn can_roll_back(change: &Change, reruns_command: bool) -> bool {
    match change.kind.get().mechanism() {
        Mechanism::Path
        | Mechanism::Systemd
        | Mechanism::InitScript
        | Mechanism::Sysctl
        | Mechanism::Mount
        | Mechanism::AnyFirewall
        | Mechanism::Iptables
        | Mechanism::Ufw
        | Mechanism::Firewalld => true,
        Mechanism::Command => reruns_command,
        Mechanism::User
        | Mechanism::Group
        | Mechanism::Crontab
        | Mechanism::Package
        | Mechanism::Module => false,
    }
}

/// Builds the rollback shell script: paths, system settings, services, then firewalls. Each group
/// is undone last change first, except services, which keep their order.
pub(super) fn rollback_script(steps: &[RollbackStep], directory: &Path) -> String {
    let directory = quoted(&directory.display().to_string());
    // Only these phases use backups in the directory. The others may contain users' own commands.
    let line = |step: &RollbackStep| {
        if matches!(step.phase, RollbackPhase::Path | RollbackPhase::Firewall) {
            substitute_directory(&step.command, &directory)
        } else {
            step.command.clone()
        }
    };
    let lines_of_phase =
        |phase: RollbackPhase| steps.iter().filter(move |step| step.phase == phase).map(line);
    let mut lines =
        ["#!/bin/sh", "# Restores the state from before a change that locked engine out."]
            .map(str::to_owned)
            .to_vec();
    lines.extend(lines_of_phase(RollbackPhase::Path).rev());
    lines.extend(lines_of_phase(RollbackPhase::System).rev());
    if Path::new("/run/systemd/system").is_dir() {
        lines.push("systemctl daemon-reload".to_owned());
    }
    lines.extend(lines_of_phase(RollbackPhase::Service));
    lines.extend(lines_of_phase(RollbackPhase::Firewall).rev());
    format!("{}\n", lines.join("\n"))
}

/// Replaces each `{directory}` in a shell command with `directory`, except inside quotes, which
/// contain users' file names.
fn substitute_directory(line: &str, directory: &str) -> String {
    let (mut filled, mut quote, mut is_escaped) = (String::new(), None, false);
    for character in line.chars() {
        match (quote, character) {
            _ if std::mem::take(&mut is_escaped) => {}
            (None | Some('"'), '\\') => is_escaped = true,
            (None, '\'' | '"') => quote = Some(character),
            (Some(open), _) if open == character => quote = None,
            _ => {}
        }
        filled.push(character);
        if let Some(before) = filled.strip_suffix("{folder}").filter(|_| quote.is_none()) {
            filled = format!("{before}{directory}");
        }
    }
    filled
}

impl Host {
    /// Backs up what a change replaces in `directory`, and appends its undo command to `steps`
    /// unless it is already there.
    pub(super) fn back_up_resource(
        &mut self,
        change: &Change,
        directory: &Path,
        steps: &mut Vec<RollbackStep>,
    ) -> Result<(), ModuleError> {
        let resource = ResourceId::of_change(change);
        if let Some(backend) = self.firewall_affected_by(change)?
            && let Some(command) = self.back_up_firewall(backend, directory, steps)?
        {
            steps.push(RollbackStep {
                phase: RollbackPhase::Firewall,
                command,
                resource: resource.clone(),
            });
        }
        let number = steps.len();
        let (phase, line) = match resource.kind().mechanism() {
            Mechanism::Path => {
                if steps.iter().any(|step| {
                    step.phase == RollbackPhase::Path && step.resource.name == change.name
                }) {
                    return Ok(());
                }
                let mut restore = self.back_up_path(change, directory, number)?;
                if let Some(source) =
                    self.last_copy_source().filter(|_| change.kind.get() == Kind::File)
                {
                    restore.insert_str(0, &save_last_copy_commands(&change.name, Some(source)));
                }
                // An immutable file cannot be replaced.
                let clear_immutable =
                    format!("chattr -ia -- {} 2>/dev/null; ", quoted(&change.name));
                (
                    RollbackPhase::Path,
                    Some(if field(change, "attributes").is_some() {
                        clear_immutable + &restore
                    } else {
                        restore
                    }),
                )
            }
            Mechanism::Systemd | Mechanism::InitScript => {
                (RollbackPhase::Service, undo_service_commands(change))
            }
            Mechanism::Command => (RollbackPhase::Service, Some(change.name.clone())),
            Mechanism::Sysctl => (RollbackPhase::System, undo_sysctl_command(change)),
            Mechanism::Mount => (RollbackPhase::System, undo_mount_command(change)),
            _ => return Ok(()),
        };
        if let Some(command) = line.filter(|line| !steps.iter().any(|step| step.command == *line)) {
            steps.push(RollbackStep { phase, command, resource });
        }
        Ok(())
    }

    /// Backs up the path of a change as `directory/number` where a copy is needed, and returns the
    /// shell command that restores it, or removes it if it is new.
    fn back_up_path(
        &mut self,
        change: &Change,
        directory: &Path,
        number: usize,
    ) -> Result<String, ModuleError> {
        let name = quoted(&change.name);
        let Ok(stat) = fs::symlink_metadata(&change.name) else {
            return Ok(if change.kind.get() == Kind::Directory {
                format!("rmdir -- {name}")
            } else {
                format!("rm -f -- {name}")
            });
        };
        if stat.is_dir() && change.action != Action::Delete {
            return Ok(format!(
                "chown {}:{} -- {name}; chmod {:o} -- {name}{}",
                stat.uid(),
                stat.gid(),
                stat.mode() & 0o7777,
                restore_label(read_label(Path::new(&change.name)).as_deref(), &name)
            ));
        }
        // Writes follow the link, so it is the target that changes.
        let real = fs::canonicalize(&change.name)
            .ok()
            .filter(|_| stat.is_symlink() && change.kind.get() == Kind::File);
        let (from, name) = real.map_or_else(
            || (change.name.clone(), name),
            |real| (real.display().to_string(), quoted(&real.display().to_string())),
        );
        let copy = directory.join(number.to_string()).display().to_string();
        self.query(&Command::new(["cp", "-a", "--", &from, &copy]))?
            .require_success(&format!("cannot back up {from}"))?;
        if stat.is_dir() {
            return Ok(format!("[ -e {name} ] || cp -a -- {{folder}}/{number} {name}"));
        }
        // Restore atomically, through a temporary copy next to the file.
        let temporary_path = quoted(&format!("{from}.engine"));
        Ok(format!(
            "cp -a -- {{folder}}/{number} {temporary_path} && mv -f -- {temporary_path} {name}"
        ))
    }
}

/// Returns the SELinux context of a path or its link's target, if SELinux is enabled.
pub(super) fn read_label(path: &Path) -> Option<String> {
    if !crate::selinux::is_enabled() {
        return None;
    }
    crate::files::metadata::xattrs::read_label(&path.canonicalize().ok()?)
}

/// Returns the suffix of a shell command that restores an SELinux context. It cannot fail, because
/// some file systems have no labels.
pub(super) fn restore_label(label: Option<&str>, quoted_path: &str) -> String {
    label.map_or_else(String::new, |label| {
        format!(" && (chcon -- {} {quoted_path} || :)", quoted(label))
    })
}

fn field<'a>(change: &'a Change, name: &str) -> Option<&'a Field> {
    change.fields.iter().find(|field| field.name == name)
}

/// Returns the `sysctl` command that restores a kernel parameter's previous value.
fn undo_sysctl_command(change: &Change) -> Option<String> {
    field(change, "value")
        .map(|value| format!("sysctl -w {}", quoted(&format!("{}={}", change.name, value.before))))
}

/// Returns the shell commands that revert a change of a service's masked, enabled and running
/// state; `None` if there is nothing to revert.
fn undo_service_commands(change: &Change) -> Option<String> {
    let name = quoted(&change.name);
    let is_unit = change.kind.get() == Kind::Unit;
    let service_command = |verb: &str| {
        if is_unit {
            format!("systemctl {verb} -- {name}")
        } else {
            format!("service {name} {verb}")
        }
    };
    let flag = |name: &str, on: &str, off: &str| {
        field(change, name)
            .filter(|_| is_unit)
            .map(|f| service_command(if f.before.truthy() { on } else { off }))
    };
    let state_command = field(change, "state").map(|state| match state.after.as_str() {
        Some("started") => service_command("stop"),
        Some("stopped") => service_command("start"),
        _ => service_command("restart"),
    });
    let lines: Vec<String> =
        [flag("masked", "mask", "unmask"), flag("enabled", "enable", "disable"), state_command]
            .into_iter()
            .flatten()
            .collect();
    Some(lines.join("; ")).filter(|line| !line.is_empty())
}

/// Returns the shell command that reverts this change of a mount; `None` if its state does not
/// change.
fn undo_mount_command(change: &Change) -> Option<String> {
    let (name, state) = (quoted(&change.name), field(change, "state")?);
    Some(match (state.before.as_str(), state.after.as_str()) {
        (Some("unmounted"), _) => format!("umount -- {name}"),
        (_, Some("remounted")) => format!("mount -o remount -- {name}"),
        _ => format!("mount -- {name}"),
    })
}
