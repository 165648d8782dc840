//! Makes a plan fail for changes that the apply would lack the privileges for. Files are checked in
//! `files/prediction/permissions.rs`.

use crate::{Command, Host};
use protocol::outcome::Failure;

pub(crate) const BECOME_HINT: &str = "permission denied: does it need `become: true`?";

/// An action that the current module run cannot perform as this user.
struct MissingPrivilege(String);

impl Host {
    /// Records in a plan that an action requires root. `action` returns a phrase that completes
    /// "cannot …".
    pub(crate) fn record_root_required(&mut self, action: impl FnOnce() -> String) {
        if !self.live
            && !rustix::process::geteuid().is_root()
            && self.memory.module_run.get::<MissingPrivilege>().is_none()
        {
            self.memory.module_run.set(MissingPrivilege(action()));
        }
    }

    /// Records in a plan that a system unit would be changed, which requires root or polkit
    /// authorisation.
    pub(crate) fn check_unit_privileges(&mut self, unit: &str) {
        if self.live || rustix::process::geteuid().is_root() {
            return;
        }
        if !self.has_program("pkcheck") {
            return self.record_root_required(|| format!("change the unit {unit}"));
        }
        let process = std::process::id().to_string();
        let check = Command::new([
            "pkcheck",
            "--action-id",
            "org.freedesktop.systemd1.manage-units",
            "--process",
            &process,
        ]);
        // Only warn: a rule may allow this specific unit, and only root can query polkit about
        // that.
        if !self.query_cached(&check).is_ok_and(|output| output.success()) {
            self.warn(format!("changing the unit {unit} will fail unless a polkit rule allows it: does it need `become: true`?"));
        }
    }

    /// Returns the failure that the apply of the current module run would have because it does not
    /// run as root.
    pub fn take_missing_privilege(&mut self) -> Option<Failure> {
        let MissingPrivilege(action) = self.memory.module_run.take::<MissingPrivilege>()?;
        Some(
            Failure::new(format!("cannot {action}: root privileges are required"))
                .hint(BECOME_HINT),
        )
    }
}
