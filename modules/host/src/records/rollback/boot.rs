//! Extends the lockout guard across a reboot. A login test sees only the running sshd and firewall,
//! so their new settings may block logins only after the boot.
//!
//! A temporary systemd unit then restores those settings, unless a login has disarmed it. As with
//! every rollback that a host starts itself, keys, accounts and sudo rules stay as they are.

use super::evidence::Lockout;
use super::login_changes::{NETWORK_UNITS, SSH_SERVER_UNITS};
use super::restore_commands::{RollbackPhase, RollbackStep, rollback_script};
use super::{RollbackState, SCRIPT_FILE, STEPS_FILE, access, timer_directory};
use crate::command::quoted;
use crate::state_files::store;
use protocol::wire::BootGuardStep;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

const UNIT: &str = "/etc/systemd/system/engine-boot-guard.service";
const UNIT_LINK: &str = "/etc/systemd/system/multi-user.target.wants/engine-boot-guard.service";

/// Performs one step for the run whose lockout rollback has this ID.
///
/// # Errors
/// The host has settings to guard, and cannot guard them.
pub fn guard(run_id: &str, step: BootGuardStep) -> Result<RollbackState, String> {
    let id = format!("{run_id} boot");
    let (Some(backups), Some(directory)) = (timer_directory(run_id), timer_directory(&id)) else {
        return Ok(RollbackState::Disarmed);
    };
    let result = match step {
        BootGuardStep::KeepBackups => keep_backups(&backups, &directory),
        BootGuardStep::Arm(seconds) => arm(&directory, seconds),
        BootGuardStep::Disarm => {
            // The unit removes these itself if the host has booted.
            [UNIT_LINK, UNIT].iter().for_each(|path| drop(fs::remove_file(path)));
            Ok(super::timer_state(&id, true))
        }
    };
    result.map_err(|error| super::io_error_message(&error))
}

/// Returns the steps in a directory of backups that undo settings of sshd and the network.
fn boot_steps(backups: &Path) -> io::Result<Vec<RollbackStep>> {
    let mut steps: Vec<RollbackStep> =
        store::read(&backups.join(STEPS_FILE)).map_err(io::Error::other)?;
    steps.retain(|step| Lockout::ALL.iter().any(|lockout| lockout.may_be_caused_by(step)));
    Ok(steps)
}

/// Returns the kept copies, oldest first. A run has one for each login test.
fn copies(directory: &Path) -> Vec<PathBuf> {
    let paths = (0_u32..).map(|number| directory.join(format!("copy-{number}")));
    paths.take_while(|path| path.exists()).collect()
}

fn keep_backups(backups: &Path, directory: &Path) -> io::Result<RollbackState> {
    if !boot_steps(backups)?.is_empty() {
        store::create_directory(directory)?;
        let copy = directory.join(format!("copy-{}", copies(directory).len()));
        if !super::quiet("cp").arg("-a").args([backups, &copy]).status()?.success() {
            return Err(io::Error::other(format!("cannot copy {}", backups.display())));
        }
    }
    Ok(RollbackState::Disarmed)
}

fn arm(directory: &Path, seconds: u64) -> io::Result<RollbackState> {
    let (mut script, mut all_steps) = (String::new(), Vec::new());
    for copy in copies(directory).iter().rev() {
        let steps = boot_steps(copy)?;
        script += &rollback_script(&steps, copy);
        all_steps.extend(steps);
    }
    if all_steps.is_empty() {
        return Ok(RollbackState::Disarmed);
    }
    if !super::can_start_units() {
        return Err(io::Error::other("that needs root and systemd"));
    }
    fs::write(directory.join(SCRIPT_FILE), script + &reload_commands(&all_steps))?;
    fs::write(directory.join(STEPS_FILE), serde_json::to_vec(&all_steps)?)?;
    // With these markers, the login of any later apply disarms it too.
    access::mark_changed(directory)?;
    let (token, countdown) = (directory.join("armed-boot"), directory.join("countdown"));
    File::create(&token)?;
    fs::write(&countdown, super::countdown_script(directory, &token, seconds))?;
    fs::write(UNIT, unit_text(&countdown))?;
    Path::new(UNIT_LINK).parent().map(fs::create_dir_all).transpose()?;
    if !Path::new(UNIT_LINK).is_symlink() {
        std::os::unix::fs::symlink(UNIT, UNIT_LINK)?;
    }
    rustix::fs::sync();
    Ok(RollbackState::Armed)
}

/// Returns the shell commands that make services load the restored settings.
fn reload_commands(steps: &[RollbackStep]) -> String {
    let mut commands = String::new();
    // A unit that the run had only enabled is running since the boot.
    for step in steps.iter().filter(|step| step.phase == RollbackPhase::Service) {
        if Lockout::ConnectionCut.may_be_caused_by(step) {
            let unit = quoted(&step.resource.name);
            commands += &format!("systemctl -q is-enabled -- {unit} || systemctl stop -- {unit}\n");
        }
    }
    let services =
        [(Lockout::ConnectionCut, NETWORK_UNITS), (Lockout::SshServerDown, SSH_SERVER_UNITS)];
    for (lockout, units) in services {
        if steps.iter().any(|step| lockout.may_be_caused_by(step)) {
            commands += &format!(
                "for u in {}; do [ \"$(systemctl is-enabled \"$u\")\" = enabled ] || continue\n\
                 systemctl reset-failed \"$u\"; systemctl restart \"$u\"; done\n",
                units.join(" ")
            );
        }
    }
    commands
}

fn unit_text(countdown: &Path) -> String {
    let escaped = countdown.display().to_string().replace('\\', "\\\\").replace('"', "\\\"");
    let countdown = escaped.replace('%', "%%").replace('$', "$$");
    format!(
        "[Unit]\n\
         Description=Restore the SSH and network settings unless engine can log in\n\
         After=network-online.target ssh.service sshd.service systemd-user-sessions.service\n\
         [Service]\n\
         ExecStartPre=-/bin/rm -f {UNIT_LINK} {UNIT}\n\
         ExecStart=-/bin/sh \"{countdown}\"\n"
    )
}
