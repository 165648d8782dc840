//! Installs a root-owned agent for become users, and for users who may not run programs from their
//! own directories.

use super::Host;
use super::lifetime::is_other_user;
use crate::startup::bootstrap::{self, AgentLocation, AgentProcess, SHARED_DIR};
use crate::startup::launcher::Launcher;
use language::diagnostic::{Diagnostic, Result};
use language::locks::lock;
use protocol::wire::RunIdentity;
use transport::{Become, StartError};

impl Host {
    /// Starts an agent. That of a become user stays out of the home, which may be a service's data.
    pub(super) async fn start_process(
        &self,
        launcher: &Launcher<'_>,
        user: Option<&Become>,
        claim: Option<&RunIdentity>,
    ) -> Result<AgentProcess, StartError> {
        let start = |location| bootstrap::start(location, launcher, user, claim);
        let Some(settings) = user.filter(|_| is_other_user(user)) else {
            return start(AgentLocation::Home).await;
        };
        // sudo reports a refused attempt as an incident, so root is used only if it is known to work.
        let root_agent = self.live_agents().into_iter().find(|agent| agent.user == "root");
        let root = Become { user: "root".into(), ..settings.clone() };
        if root_agent.is_some() || self.become_user(Some(&root)).is_none() {
            match start(AgentLocation::Existing).await {
                Err(StartError::NoDirectory(_)) => {}
                result => return result,
            }
            let root = root_agent.as_ref().and_then(|agent| agent.started_as.as_ref());
            if let Err(error) = bootstrap::install_for_all_users(launcher, root).await {
                tracing::debug!(
                    host = self.name(),
                    error = error.summary,
                    "cannot share the agent"
                );
            }
        }
        start(AgentLocation::HomeLast).await
    }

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
