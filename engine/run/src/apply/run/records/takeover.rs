//! Controller failover: the record of an active run that is kept on the bus, and how another
//! controller takes the run over.

use crate::apply::run::Run;
use indexmap::IndexSet;
use language::diagnostic::{Diagnostic, Kind};
use language::files::checkout::repository;
use language::files::project;
use std::path::PathBuf;
use transport::bus::RunRecord;

impl Run {
    /// Stores the data that another controller needs to take over this apply on the message bus, if
    /// the bus has peers. If the run depends on interactive input, warns instead.
    pub(crate) async fn publish_takeover_data(&self, playbooks: &[PathBuf]) {
        let Some(bus) = self
            .remotes
            .bus()
            .filter(|bus| self.live && self.settings.project.is_some() && bus.has_peers())
        else {
            return;
        };
        let warning_text = "if this machine fails, no standby controller will resume this run";
        let Some(command) = &self.more.command else { return };
        if !command.is_whole || self.settings.prompts.were_answered() {
            return self.warn(
                Diagnostic::input(warning_text)
                    .note("the run uses answers to prompts, which never leave this machine"),
            );
        }
        let root = repository(&command.folder).unwrap_or(&command.folder);
        let record = RunRecord {
            run: self.journal_run_id().to_owned(),
            by: remote::user_at_machine(),
            project: project::Project::of(playbooks).name,
            commit: project::commit(&command.folder),
            folder: command.folder.strip_prefix(root).map(PathBuf::from).unwrap_or_default(),
            playbooks: playbooks.to_vec(),
            arguments: command.arguments.clone(),
        };
        match bus.keep(record).await {
            Ok(kept) => *self.records.heartbeat.lock().await = kept,
            Err(error) => self.warn(error.note(warning_text)),
        }
    }

    /// Removes this run's record from the message bus so that no other controller takes it over.
    /// Used when the run has finished or the user has stopped it.
    pub async fn forget_on_bus(&self) {
        if let Some(kept) = self.records.heartbeat.lock().await.take() {
            kept.forget().await;
        }
    }

    /// Resumes the run with this ID, whose controller has died.
    ///
    /// # Errors
    /// Returns an error of kind `Applied` if no host records the run as interrupted, because it had
    /// changed nothing yet or has finished. If some hosts could not be queried, returns their
    /// errors instead.
    pub(crate) async fn take_over(
        &self,
        run: &str,
        hosts: &IndexSet<String>,
    ) -> Result<(), Vec<Diagnostic>> {
        let project = self.settings.project.clone().unwrap_or_default();
        let found = futures::future::join_all(
            hosts.iter().map(|host| self.interrupted_runs(host, &project)),
        )
        .await;
        if !found.iter().flatten().flatten().any(|known| known == run) {
            let query_errors: Vec<Diagnostic> =
                found.into_iter().filter_map(Result::err).map(|error| *error).collect();
            let nothing = || {
                Diagnostic::new(
                    Kind::Applied,
                    format!("no host has a record of the run {run}, or the run is complete"),
                )
            };
            return Err(if query_errors.is_empty() { vec![nothing()] } else { query_errors });
        }
        self.resume_run(run.to_owned(), project, hosts.iter().zip(&found));
        Ok(())
    }
}
