//! Installs a root-owned agent on hosts where users may not run programs from their own directories.

use super::Host;
use crate::startup::bootstrap::{self, SHARED_DIR};
use crate::startup::launcher::Launcher;
use language::diagnostic::{Diagnostic, Result};
use language::locks::lock;
use transport::Become;

impl Host {
    /// Installs the agent with the run's `become` settings. If the login user may not become root,
    /// returns `no_directory` with the reason.
    pub(super) async fn install_shared_agent(
        &self,
        launcher: &Launcher<'_>,
        user: Option<&Become>,
        no_directory: Diagnostic,
    ) -> Result<()> {
        let of_other_task = self.users().into_iter().flatten().next();
        let lookup = lock(&launcher.shared.become_lookup).clone();
        let Some(settings) = user.cloned().or(of_other_task).or_else(|| lookup?(self.name()))
        else {
            return Err(Box::new(no_directory));
        };
        let root = Become { user: "root".into(), ..settings };
        if let Err(error) =
            bootstrap::install_for_all_users(launcher, self.become_user(Some(&root))).await
        {
            let reason =
                format!("cannot install a root-owned agent in {SHARED_DIR}: {}", error.summary);
            return Err(Box::new(no_directory.note(reason)));
        }
        launcher.shared.emit_warning(format!(
            "{}: installed the agent in {SHARED_DIR} as root, because a user has no directory from which programs can run",
            self.name()
        ));
        Ok(())
    }
}
