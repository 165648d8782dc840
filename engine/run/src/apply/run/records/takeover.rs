//! Controller failover: the record of an active run that is kept on the message bus, and how
//! another controller takes the run over.

use super::takeover_inputs;
use crate::apply::run::Run;
use indexmap::IndexSet;
use language::diagnostic::{Diagnostic, Kind};
use language::files::checkout::repository_root;
use language::files::project;
use std::path::PathBuf;
use std::sync::Arc;
use transport::ConnectionKind;
use transport::bus::{RunInputs, RunRecord};

impl Run {
    /// Stores the data that another controller needs to take over this apply on the message bus, if
    /// the bus has peers. If the run depends on interactive input, warns instead.
    pub(crate) async fn publish_takeover_data(self: &Arc<Self>, playbooks: &[PathBuf]) {
        let Some(bus) = self.remotes.bus().filter(|bus| {
            self.mode.is_apply()
                && self.options.project.is_some()
                && !self.options.needs_ledger
                && bus.has_peers()
        }) else {
            return;
        };
        let warning_text = "if this machine fails, no standby controller will resume this run";
        let Some(command) = &self.options.command_line else { return };
        if !command.is_whole || self.options.prompts.were_answered() {
            return self.warn(
                Diagnostic::input(warning_text)
                    .note("the run uses answers to prompts, which never leave this machine"),
            );
        }
        // If this run is itself a takeover, pass on the first controller's inputs, not its own.
        let inputs = match self.records.original_inputs.get() {
            Some(original) => original.clone(),
            None => match self.playbook_hosts(playbooks) {
                Ok(hosts) => self.takeover_inputs(&hosts),
                Err(errors) => {
                    let notes = errors.into_iter().map(|error| error.summary);
                    return self
                        .warn(notes.fold(Diagnostic::input(warning_text), Diagnostic::note));
                }
            },
        };
        let root = repository_root(&command.folder).unwrap_or(&command.folder);
        let record = RunRecord {
            run: self.journal_run_id().to_owned(),
            started_by: remote::user_at_machine(),
            project: project::Project::of(playbooks).name,
            commit: project::head_commit(&command.folder),
            directory: command.folder.strip_prefix(root).map(PathBuf::from).unwrap_or_default(),
            playbooks: playbooks.to_vec(),
            arguments: command.arguments.clone(),
            inputs: Some(inputs),
        };
        match bus.register_run(record).await {
            Ok(heartbeat) => *self.records.heartbeat.lock().await = heartbeat,
            Err(error) => self.warn(error.note(warning_text)),
        }
    }

    /// Returns digests of what this run depends on.
    fn takeover_inputs(&self, hosts: &IndexSet<String>) -> RunInputs {
        let describe = |host: &String| {
            // The host's first task reports a connection that cannot be resolved.
            let Ok((connection, _)) = self.connection_and_user(host) else { return host.clone() };
            match connection.kind {
                // Key files and other options may differ between controllers.
                ConnectionKind::Ssh(ssh) | ConnectionKind::SshClient(_, ssh) => {
                    format!("{host} {} {:?} {:?}", ssh.address, ssh.port, ssh.user)
                }
                kind => format!("{host} {kind:?}"),
            }
        };
        takeover_inputs::collect(&hosts.iter().map(describe).collect())
    }

    /// Checks that this controller has the inputs that the run `run` was started with, and stops
    /// this run if a template later reads an environment variable that differs. Returns false if
    /// the message bus has no record of the inputs.
    async fn require_original_inputs(
        self: &Arc<Self>,
        run: &str,
        hosts: &IndexSet<String>,
    ) -> Result<bool, Box<Diagnostic>> {
        let Some(bus) = self.remotes.bus() else { return Ok(false) };
        let Some(original) = bus.find_run(run).await?.and_then(|record| record.inputs) else {
            return Ok(false);
        };
        let changed = takeover_inputs::compare(&original, &self.takeover_inputs(hosts))?;
        let this_run = Arc::downgrade(self);
        language::environment::forbid(changed, move |error| {
            if let Some(run) = this_run.upgrade().filter(|run| !run.is_stopped()) {
                run.stop_with_error(error);
            }
        })?;
        self.records.original_inputs.get_or_init(|| original);
        Ok(true)
    }

    /// Removes this run's record from the message bus so that no other controller takes it over.
    /// Used when the run has finished or the user has stopped it.
    pub async fn remove_takeover_record(&self) {
        if let Some(heartbeat) = self.records.heartbeat.lock().await.take() {
            heartbeat.unregister().await;
        }
    }

    /// Resumes the run with this ID, whose controller has died.
    ///
    /// # Errors
    /// Returns an error of kind `Applied` if no host records the run as interrupted, because it had
    /// changed nothing yet or has finished. If some hosts could not be queried, returns their
    /// errors instead. The kind is `Stale` if this controller's inputs differ from the run's.
    pub(crate) async fn take_over(
        self: &Arc<Self>,
        run: &str,
        hosts: &IndexSet<String>,
    ) -> Result<(), Vec<Diagnostic>> {
        let has_inputs = self.require_original_inputs(run, hosts).await.map_err(|e| vec![*e])?;
        let project = self.options.project.clone().unwrap_or_default();
        let runs_by_host = futures::future::join_all(
            hosts.iter().map(|host| self.interrupted_runs(host, &project)),
        )
        .await;
        if !runs_by_host.iter().flatten().flatten().any(|interrupted| interrupted == run) {
            let query_errors: Vec<Diagnostic> =
                runs_by_host.into_iter().filter_map(Result::err).map(|error| *error).collect();
            let no_record_error = || {
                Diagnostic::new(
                    Kind::Applied,
                    format!("no host has a record of the run {run}, or the run is complete"),
                )
            };
            return Err(if query_errors.is_empty() {
                vec![no_record_error()]
            } else {
                query_errors
            });
        }
        if !has_inputs {
            let summary = format!("the message bus has no record of the inputs of the run {run}");
            let error = Diagnostic::new(Kind::Stale, summary)
                .hint("both controllers need the same version of `engine`")
                .hint("to finish the run, use `engine apply --resume` with its original inputs");
            return Err(vec![error]);
        }
        self.resume_run(run.to_owned(), project, hosts.iter().zip(&runs_by_host));
        Ok(())
    }
}
