//! Stops a host before its first change if `creates` or `removes` would skip a command that an earlier
//! apply has begun and not finished.

use super::queries::{Login, parse_answer};
use crate::apply::run::Run;
use crate::apply::run::connection_options::Target;
use crate::graph::Step;
use crate::graph::compile::include_search::IncludeSearch;
use crate::vars::PlayInstance;
use data_encoding::HEXLOWER;
use futures::FutureExt;
use host::ledger::{Query, SkippedCommands};
use language::diagnostic::{Diagnostic, Kind, Result};
use language::locks::lock;
use language::yaml::Data;
use playbook::Task;
use protocol::wire::Permission;
use sha2::{Digest, Sha256};
use std::collections::HashSet;
use std::sync::{Arc, Mutex};

/// The arguments by which a task counts as done.
pub(crate) const MARKER_ARGUMENTS: [&str; 2] = ["creates", "removes"];

/// The run's tasks that may have a marker, and the ledgers that have none of them as unfinished.
#[derive(Default)]
pub(crate) struct GuardedTasks {
    /// The steps with a marker, and the includes.
    steps: Mutex<Vec<(Arc<Step>, Arc<PlayInstance>)>>,
    /// Each host, the machine that its task runs on, and the `become` user.
    checked: Mutex<HashSet<(String, String, Option<String>)>>,
}

/// Returns the digest of a task's `creates` and `removes` as written, if it has any.
pub(crate) fn marker_digest(task: &Task) -> Option<String> {
    let markers = task.action.args.iter().filter(|(name, _)| MARKER_ARGUMENTS.contains(&&**name));
    let text: String =
        markers.map(|(name, node)| format!("{name} {}\n", node.raw_value().redacted())).collect();
    (!text.is_empty()).then(|| HEXLOWER.encode(&Sha256::digest(text)[..6]))
}

/// Returns true if only the controller knows whether a guarded task has succeeded. The items of a loop
/// are judged by their exit codes, because one that fails does not undo the others.
pub(crate) fn awaits_verdict(task: &Task) -> bool {
    let condition = task.failed_when.as_ref();
    condition.is_some_and(|node| !matches!(node.data(), Data::Bool(false)))
        && task.looped.is_none()
        && marker_digest(task).is_some()
}

impl GuardedTasks {
    /// Adds the steps of a play, before the run starts.
    pub(crate) fn add_play(&self, play: &Arc<PlayInstance>, steps: &[Arc<Step>]) {
        let may_be_guarded = |step: &&Arc<Step>| {
            step.is_include() || step.task().is_some_and(|task| marker_digest(task).is_some())
        };
        let steps = steps.iter().filter(may_be_guarded);
        lock(&self.steps).extend(steps.map(|step| (step.clone(), play.clone())));
    }
}

impl Run {
    /// Fails and halts a host if the run would skip one of its unfinished commands. Only the first
    /// call for each user asks the host.
    pub(crate) async fn require_finished_commands(
        &self,
        host: &str,
        target: &Target,
    ) -> Result<()> {
        let tasks = &self.records.guarded_tasks;
        if self.options.project.is_none() || lock(&tasks.steps).is_empty() {
            return Ok(());
        }
        let user = target.user.as_ref().map(|user| user.user.clone());
        let key = (host.to_owned(), target.connection.host.clone(), user);
        if !lock(&tasks.checked).contains(&key) {
            self.check_commands(host, target).boxed().await?;
            lock(&tasks.checked).insert(key);
        }
        Ok(())
    }

    async fn check_commands(&self, host: &str, target: &Target) -> Result<()> {
        let login = (target.connection.clone(), target.user.clone());
        let SkippedCommands { mut commands, root_has_tasks } =
            self.skipped_commands(&login).await?;
        if root_has_tasks && self.plays_may_become(host) {
            let root = self.login_as(&target.connection, "root")?;
            // If root cannot be asked now, its own first task asks again.
            match self.skipped_commands(&root).await {
                Ok(of_root) => commands.extend(of_root.commands),
                Err(error) => tracing::debug!(host, error = error.summary, "root was not asked"),
            }
        }
        commands.retain(|(task, _)| {
            task.attempt.host == host
                && Some(&task.attempt.project) == self.options.project.as_ref()
        });
        if commands.is_empty() {
            return Ok(());
        }
        let markers = self.marker_digests(host);
        let is_in_run = |(task, _): &(host::ledger::UnfinishedTask, String)| {
            markers.contains(&task.attempt.definition)
        };
        let Some((task, repeat_hint)) = commands.into_iter().find(is_in_run) else { return Ok(()) };
        self.halt(host);
        let settle = self.settle_command(self.options.project.as_deref(), &[task.label()]);
        let machine = transport::quote(&target.connection.host);
        let hint = format!(
            "{repeat_hint}; to accept it as it is, run `{settle} --limit {machine} --keep`"
        );
        Err(Box::new(Diagnostic::new(Kind::Failed, task.describe()).hint(hint)))
    }

    /// Asks one user's agent. The caller may hold a permit for forks, so this takes none.
    async fn skipped_commands(&self, (connection, user): &Login) -> Result<SkippedCommands> {
        let request = self.ledger_request(&Query::SkippedCommands, Permission::ReadOnly);
        let response = self.remotes.run_request(connection, user.as_ref(), request).await?;
        parse_answer(&connection.host, &response)
    }

    /// Returns the marker digests of the tasks that a host may run.
    fn marker_digests(&self, host: &str) -> HashSet<String> {
        let mut search = IncludeSearch::new(&self.compiler.loader);
        let steps = lock(&self.records.guarded_tasks.steps);
        let mut digests = HashSet::new();
        for (step, play) in steps.iter().filter(|(_, play)| play.batch.iter().any(|it| it == host))
        {
            if let Some(task) = step.task() {
                digests.extend(marker_digest(task));
                search.search_task(task, &step.context, play);
            }
        }
        digests.extend(search.tasks.iter().filter_map(|task| marker_digest(task)));
        digests
    }
}
