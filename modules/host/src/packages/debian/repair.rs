//! Recovers from an interrupted package manager, for example after a power failure, before any
//! other package operation.

use crate::Command;
use crate::calls::io_error_message;
use crate::packages::apt::{DPKG_STATUS_FILE, untranslated_locale};
use crate::packages::{PACKAGE_KIND, PackageManager, Packages};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use rustix::process::{Flock, FlockType, fcntl_getlk};
use std::fs::{self, File};
use std::io::ErrorKind;
use std::path::Path;
use std::time::Duration;

/// dpkg's journal. It contains numbered files while dpkg runs, or after it was interrupted. apt-get
/// then refuses to run.
pub(in crate::packages) const DPKG_JOURNAL_DIR: &str = "/var/lib/dpkg/updates";
const DPKG_LOCK: &str = "/var/lib/dpkg/lock";
/// pacman's lock file, which remains if pacman is killed.
const PACMAN_LOCK: &str = "/var/lib/pacman/db.lck";

const POLICY_RC_D: &str = "/usr/sbin/policy-rc.d";
/// The marker that identifies our `policy-rc.d`.
const POLICY_MARKER: &str = "# Of engine, for the time of one installation.";

/// Returns a shell script that runs the program `"$@"` while `policy-rc.d` exits with `$0`, so that
/// services do not start.
pub(in crate::packages) fn policy_rc_d_wrapper_script() -> String {
    format!(
        r#"p={POLICY_RC_D}; grep -qs '^{POLICY_MARKER}' "$p" || [ ! -e "$p" ] || mv -f "$p" "$p.engine" || exit; printf '#!/bin/sh\n{POLICY_MARKER}\nexit %s\n' "$0" >"$p" && chmod 755 "$p" || exit; "$@"; s=$?; if [ -e "$p.engine" ]; then mv -f "$p.engine" "$p"; else rm -f "$p"; fi; exit $s"#
    )
}

/// Returns the text of dpkg's journal, oldest entry first; empty unless dpkg is running or was
/// interrupted.
pub(in crate::packages) fn read_dpkg_journal() -> String {
    let names =
        fs::read_dir(DPKG_JOURNAL_DIR).into_iter().flatten().flatten().map(|entry| entry.path());
    let is_number = |path: &std::path::PathBuf| {
        path.file_name().is_some_and(|name| name.as_encoded_bytes().iter().all(u8::is_ascii_digit))
    };
    let mut names: Vec<_> = names.filter(is_number).collect();
    names.sort();
    let texts = names.iter().filter_map(|path| fs::read(path).ok());
    texts.map(|text| String::from_utf8_lossy(&text).into_owned()).collect::<Vec<_>>().join("\n\n")
}

/// Returns true if another process holds dpkg's lock.
fn is_dpkg_locked() -> bool {
    let write_lock = Flock::from(FlockType::WriteLock);
    File::open(DPKG_LOCK).is_ok_and(|lock| matches!(fcntl_getlk(&lock, &write_lock), Ok(Some(_))))
}

impl Packages<'_> {
    /// Finishes an interrupted dpkg run with `dpkg --configure -a`, and restores `policy-rc.d`. An
    /// apply waits up to `lock_timeout` seconds for dpkg's lock, and does nothing if it is still
    /// held.
    pub(in crate::packages) fn repair_dpkg(
        &mut self,
        dpkg_options: &[String],
        lock_timeout: u64,
    ) -> Result<(), ModuleError> {
        const REPAIR_COMMAND: &str = "dpkg --configure -a";
        if !Path::new(DPKG_STATUS_FILE).exists() {
            return Ok(());
        }
        let mut waited = 0;
        while is_dpkg_locked() {
            // A plan never waits. apt-get will report which process holds the lock.
            if !self.host.is_live() || waited >= lock_timeout {
                return Ok(());
            }
            self.host.sleep(Duration::from_secs(1))?;
            waited += 1;
        }
        self.restore_policy_rc_d()?;
        if read_dpkg_journal().is_empty()
            || self.host.planned_state("command", REPAIR_COMMAND).is_some()
        {
            return Ok(());
        }
        let unfinished = self.dpkg_database()?.unfinished.clone();
        let names: Vec<&str> = unfinished.iter().map(|(name, _)| name.as_str()).collect();
        let package_list =
            if names.is_empty() { String::new() } else { format!(": {}", names.join(", ")) };
        self.host.warn(format!(
            "an installation was interrupted on this host{package_list}; `{REPAIR_COMMAND}` completes it first"
        ));
        self.host.record_change(Change::new(Action::Run, Kind::Command, REPAIR_COMMAND));
        if !self.host.is_live() {
            let overlay = self.host.overlay();
            overlay.set_state("command", REPAIR_COMMAND, Value::Bool(true));
            unfinished.iter().for_each(|(name, version)| {
                overlay.set_state(PACKAGE_KIND, name, version.as_str().into())
            });
        }
        let options = dpkg_options.iter().map(|option| format!("--{option}"));
        let argv = std::iter::once("dpkg".to_string())
            .chain(options)
            .chain(["--configure".into(), "-a".into()]);
        let mut environment = untranslated_locale();
        environment.push(("DEBIAN_FRONTEND".into(), "noninteractive".into()));
        let result = self
            .host
            .run_mutating(&Command { environment, ..Command::new(argv).uninterruptible() })?;
        if let Some(output) = result.filter(|output| !output.success()) {
            // If this blocks the task, the task itself will fail.
            self.host.warn(format!(
                "`{REPAIR_COMMAND}` did not complete the interrupted installation: {}",
                crate::packages::failure::dpkg_failure_messages(&output).join("\n")
            ));
        }
        Ok(())
    }

    /// Removes the temporary `policy-rc.d` that an interrupted installation left, and restores the
    /// original, if any. Does nothing in a plan.
    fn restore_policy_rc_d(&mut self) -> Result<(), ModuleError> {
        let is_ours = fs::read_to_string(POLICY_RC_D)
            .is_ok_and(|text| text.lines().any(|line| line == POLICY_MARKER));
        if !is_ours || !self.host.is_live() {
            return Ok(());
        }
        let backup_path = format!("{POLICY_RC_D}.engine");
        let result = if Path::new(&backup_path).exists() {
            fs::rename(&backup_path, POLICY_RC_D)
        } else {
            fs::remove_file(POLICY_RC_D)
        };
        result.map_err(|e| {
            ModuleError::failed(format!(
                "cannot restore {POLICY_RC_D}, which an interrupted installation left: {}",
                io_error_message(&e)
            ))
        })
    }

    /// Removes the stale lock file of a pacman that was killed. Does nothing for other managers.
    pub(in crate::packages) fn remove_stale_pacman_lock(
        &mut self,
        manager: PackageManager,
    ) -> Result<(), ModuleError> {
        if manager != PackageManager::Pacman
            || !Path::new(PACMAN_LOCK).exists()
            || is_process_running("pacman")
        {
            return Ok(());
        }
        if self.host.planned_state("file", PACMAN_LOCK).is_some() {
            return Ok(());
        }
        self.host.warn(format!(
            "pacman was interrupted on this host: its lock {PACMAN_LOCK} is stale and is removed first"
        ));
        self.host.record_change(Change::new(
            Action::Run,
            Kind::Command,
            format!("rm {PACMAN_LOCK}"),
        ));
        if !self.host.is_live() {
            self.host.overlay().set_state("file", PACMAN_LOCK, Value::Null);
            return Ok(());
        }
        match fs::remove_file(PACMAN_LOCK) {
            Err(e) if e.kind() != ErrorKind::NotFound => {
                Err(Failure::new(format!("cannot remove {PACMAN_LOCK}: {}", io_error_message(&e)))
                    .hint("does it need `become: true`?")
                    .into())
            }
            _ => Ok(()),
        }
    }
}

/// Returns true if a process with this name is running.
fn is_process_running(name: &str) -> bool {
    let all = fs::read_dir("/proc").into_iter().flatten().flatten();
    all.filter_map(|entry| fs::read_to_string(entry.path().join("comm")).ok())
        .any(|comm| comm.trim_end() == name)
}

#[cfg(test)]
mod tests {
    use super::policy_rc_d_wrapper_script;
    use crate::test_support::TestHost;

    #[test]
    fn services_do_not_start_during_repair_and_the_policy_is_restored() {
        let mut harness = TestHost::new();
        let policy = harness.path("policy-rc.d").display().to_string();
        let script = policy_rc_d_wrapper_script().replace(super::POLICY_RC_D, &policy);
        let mut run = |program: &str| {
            let argv = ["sh", "-c", &script, "101", "sh", "-c", program];
            harness.host.query(&crate::Command::new(argv)).expect("an answer").code
        };
        assert_eq!(run(&format!("{policy}; [ $? = 101 ] && exit 7")), 7);
        assert!(!std::path::Path::new(&policy).exists());
        std::fs::write(&policy, "#!/bin/sh\nexit 3\n").unwrap();
        assert_eq!(run(&format!("sh {policy}")), 101);
        assert_eq!(std::fs::read_to_string(&policy).unwrap(), "#!/bin/sh\nexit 3\n");
    }
}
