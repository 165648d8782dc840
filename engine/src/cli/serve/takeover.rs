//! The job that resumes runs whose controllers have died.

use super::Server;
use language::diagnostic::{EXIT_DONE, EXIT_STALE, EXIT_UNREACHABLE};
use language::files::checkout::repository_root;
use language::files::project::{Project, head_commit};
use std::path::PathBuf;
use terminal::escape::escape_single_line;
use terminal::output::eprint;
use transport::bus::{AbandonedRun, Bus};

impl Server {
    /// Resumes this repository's runs whose controllers have died, one at a time. Returns the
    /// highest exit code, or `None` if there was no such run.
    pub(super) async fn take_over(&self, job: &str) -> Option<u8> {
        // Open a new connection for each poll, in case the previous one has broken.
        let bus = Bus::new(self.bus.clone()?);
        let abandoned_runs = match bus.abandoned_runs().await {
            Ok(abandoned_runs) => abandoned_runs,
            Err(error) => {
                eprint(&format!("{job}: {}\n", escape_single_line(&error.to_string())));
                return Some(EXIT_UNREACHABLE);
            }
        };
        let mut highest_exit_code = None;
        for mut run in abandoned_runs {
            if *self.shutdown_requested.borrow() {
                break;
            }
            highest_exit_code = highest_exit_code.max(self.resume_run(job, &mut run).await);
        }
        highest_exit_code
    }

    /// Claims one abandoned run, resumes it in a child process and returns the exit code, or
    /// `EXIT_STALE` if this clone is at a different commit. Returns `None` if the run belongs to
    /// another project or cannot be claimed.
    async fn resume_run(&self, job: &str, abandoned: &mut AbandonedRun) -> Option<u8> {
        let run = abandoned.record.clone();
        let base_directory =
            self.directory.canonicalize().unwrap_or_else(|_| self.directory.clone());
        let directory =
            repository_root(&base_directory).unwrap_or(&base_directory).join(&run.directory);
        let playbooks: Vec<PathBuf> =
            run.playbooks.iter().map(|playbook| directory.join(playbook)).collect();
        if Project::of(&playbooks).name != run.project {
            // Leave the run to a controller that has a clone of that repository.
            return None;
        }
        let (started_by, project) =
            (escape_single_line(&run.started_by), escape_single_line(&run.project));
        let local_commit = head_commit(&directory);
        if local_commit != run.commit {
            let short_commit = |commit: &Option<String>| {
                commit
                    .as_ref()
                    .map_or_else(|| "none".to_owned(), |commit| commit.chars().take(12).collect())
            };
            eprint(&format!(
                "{job}: cannot resume the run of {started_by} on {project} yet: the local repository is at commit {}, but the run needs {}\n",
                short_commit(&local_commit),
                short_commit(&run.commit)
            ));
            return Some(EXIT_STALE);
        }
        if !abandoned.claim().await {
            return None;
        }
        eprint(&format!("{job}: {started_by} is gone; resuming its run on {project} here\n"));
        let takeover_flags = ["--yes", "--take-over", &run.run].map(str::to_owned);
        let arguments: Vec<String> =
            without_bus_options(&run.arguments).into_iter().chain(takeover_flags).collect();
        let (code, _) = self.run_command_in(&directory, job, &arguments).await;
        if code == EXIT_DONE {
            abandoned.purge_record().await;
        }
        Some(code)
    }
}

/// Removes the other controller's bus URL, which may contain its password, and its key directory.
/// The child process receives this controller's own through the environment.
fn without_bus_options(arguments: &[String]) -> Vec<String> {
    let is_bus_option = |name: &str| matches!(name, "--bus" | "--bus-folder");
    let (mut kept, mut arguments) = (Vec::new(), arguments.iter());
    while let Some(argument) = arguments.next() {
        if is_bus_option(argument) {
            arguments.next();
        } else if !argument.split_once('=').is_some_and(|(name, _)| is_bus_option(name)) {
            kept.push(argument.clone());
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_other_controllers_login_is_not_reused() {
        let arguments =
            ["apply", "--bus", "nats://me:secret@bus", "--bus-folder=/keys", "-e", "a=b"];
        assert_eq!(without_bus_options(&arguments.map(str::to_owned)), ["apply", "-e", "a=b"]);
    }
}
