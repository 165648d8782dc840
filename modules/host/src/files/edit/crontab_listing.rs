//! Interprets a failure of `crontab -l`.

use crate::privileges::BECOME_HINT;
use crate::{Host, Output};
use protocol::outcome::ModuleError;

/// Parts of the messages for a missing crontab or user, in Vixie cron, cronie and BusyBox.
const MISSING_MESSAGES: [&str; 4] = ["no crontab", "No such file", "' unknown", "unknown user"];

impl Host {
    /// Fails unless the crontab does not exist. The exit code is the same if access is denied.
    pub(super) fn require_missing_crontab(&self, output: Output) -> Result<(), ModuleError> {
        self.require_answer_or_none(output, "cannot read the crontab", |output| {
            let stderr = output.stderr_text();
            output.code == 1
                && (stderr.is_empty()
                    || MISSING_MESSAGES.iter().any(|message| stderr.contains(message)))
        })
        .map(drop)
        .map_err(|error| match error {
            ModuleError::Failed(failure) if !rustix::process::geteuid().is_root() => {
                failure.hint(BECOME_HINT).into()
            }
            other => other,
        })
    }
}
