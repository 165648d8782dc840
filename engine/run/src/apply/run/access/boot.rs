//! Guards a reboot against sshd and network settings that take effect only at boot.

use super::super::Run;
use super::super::records::queries::Login;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::locks::lock;
use protocol::wire::{BootGuardStep, RollbackState};

/// How long a host waits for a login after it has booted.
const LOGIN_SECONDS: u64 = 90;

/// The logins over which a host has armed its rollback.
pub(crate) struct BootGuard(Vec<Login>);

impl BootGuard {
    /// Explains a host that has not returned, if it is going to roll back.
    pub(crate) fn timeout_hint(&self) -> Option<String> {
        (!self.0.is_empty()).then(|| {
            format!(
                "without a login, the host restores its SSH and network settings {LOGIN_SECONDS} s after it has booted"
            )
        })
    }
}

impl Run {
    /// Call it before a login test, whose success deletes the lockout guard's backups.
    pub(super) async fn keep_backups_for_boot(&self, logins: &[Login]) {
        for login in logins {
            let result = self.guard_boot(login, BootGuardStep::KeepBackups).await;
            let mut kept = lock(&self.access_changes.kept_for_boot);
            match result {
                Ok(_) if kept.contains(login) => {}
                Ok(_) => kept.push(login.clone()),
                Err(error) => self.warn_of_unguarded_boot(login, &error),
            }
        }
    }

    /// Makes a host roll back unless it gets a login after its next boot. The controller starts to try
    /// after `delay_seconds`.
    pub(crate) async fn arm_boot_guard(&self, host: &str, delay_seconds: u64) -> BootGuard {
        let logins: Vec<Login> = lock(&self.access_changes.kept_for_boot)
            .extract_if(.., |(connection, _)| connection.host == host)
            .collect();
        let mut armed = Vec::new();
        if !lock(&self.access_changes.lockout_allowed_hosts).contains(host) {
            let step = BootGuardStep::Arm(LOGIN_SECONDS.saturating_add(delay_seconds));
            for login in logins {
                match self.guard_boot(&login, step).await {
                    Ok(state) => armed.extend((state == RollbackState::Armed).then_some(login)),
                    Err(error) => self.warn_of_unguarded_boot(&login, &error),
                }
            }
        }
        BootGuard(armed)
    }

    /// Keeps the guarded changes.
    ///
    /// # Errors
    /// The host has rolled them back, or cannot be told not to. It is then halted.
    pub(crate) async fn disarm_boot_guard(&self, host: &str, guard: BootGuard) -> Result<()> {
        for login in guard.0 {
            let state = self.guard_boot(&login, BootGuardStep::Disarm).await;
            if let RollbackState::PutBack(restored) = state.inspect_err(|_| self.halt(host))? {
                self.halt(host);
                let summary = "the host refused all logins after the reboot, and has rolled back";
                let error = (restored.iter())
                    .fold(Diagnostic::new(Kind::Failed, summary), |error, it| {
                        error.note(format!("restored: {it}"))
                    });
                return Err(Box::new(error.hint("check that these settings allow the login user")));
            }
        }
        Ok(())
    }

    async fn guard_boot(
        &self,
        (connection, user): &Login,
        step: BootGuardStep,
    ) -> Result<RollbackState> {
        self.remotes.guard_boot(connection, user.as_ref(), &self.access_rollback_id(), step).await
    }

    fn warn_of_unguarded_boot(&self, (connection, _): &Login, error: &Diagnostic) {
        self.warn(Diagnostic::input(format!(
            "{}: a lockout that begins with a reboot cannot be rolled back: {}",
            connection.host, error.summary
        )));
    }
}
