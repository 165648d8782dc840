//! `engine project`: renames or forgets a project in the hosts' ledgers.

use super::options::{RecordOptions, new_reading_run};
use crate::cli::exit::CommandResult;
use crate::cli::setup::runtime::runtime;
use language::diagnostic::{Diagnostic, EXIT_DONE, Kind};
use report::live::ProgressDisplay;
use std::sync::Arc;
use terminal::escape::escape_single_line;
use terminal::output::print;
use terminal::plural::pluralize;

/// Adopt or settle resources, or rename or forget a project.
///
/// Hosts record each managed resource under the name of the project that declared it;
/// `engine history` shows these names. These commands change only the records, not the resources.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Project {
    #[command(subcommand)]
    command: ProjectCommand,
}

#[derive(Debug, clap::Subcommand)]
enum ProjectCommand {
    Adopt(super::adopt::Adopt),
    Settle(super::adopt::Settle),
    /// Move a project's records to a new name
    Rename {
        /// Project name, as shown by `engine history`
        #[arg(value_name = "OLD")]
        project: String,
        /// New name: the value you pass to `--project`, or the name that `engine history` shows for
        /// a later run
        #[arg(value_name = "NEW")]
        to: String,
        #[command(flatten)]
        host_options: RecordOptions,
    },
    /// Delete a project's records; its resources stay on the hosts but are no longer managed
    Forget {
        /// Project name, as shown by `engine history`
        #[arg(value_name = "PROJECT")]
        project: String,
        #[command(flatten)]
        host_options: RecordOptions,
    },
}

impl Project {
    pub(in crate::cli) fn run(&self) -> CommandResult {
        let (project, new_name, host_options) = match &self.command {
            ProjectCommand::Adopt(adopt) => return adopt.run(),
            ProjectCommand::Settle(settle) => return settle.run(),
            ProjectCommand::Rename { project, to: new_name, host_options } => {
                (project, Some(new_name.as_str()), host_options)
            }
            ProjectCommand::Forget { project, host_options } => (project, None, host_options),
        };
        let session = host_options.open_session()?;
        let hosts = session.selected_hosts("all")?;
        let run =
            new_reading_run(&session, Arc::new(ProgressDisplay::new(session.verbosity, true)))?;
        let results = runtime()?.block_on(async {
            let results = run.rename_project(&hosts, project, new_name).await;
            run.remotes.close().await;
            results
        });
        let (mut errors, mut found_any) = (Vec::new(), false);
        for (host, count) in results {
            match count {
                Ok(0) => {}
                Ok(count) => {
                    found_any = true;
                    let task_count = pluralize(count, "task");
                    let outcome = new_name.map_or_else(
                        || "forgotten".to_owned(),
                        |new_name| format!("renamed to {}", escape_single_line(new_name)),
                    );
                    print(&format!(
                        "{}: {task_count} of {}, {outcome}\n",
                        escape_single_line(&host),
                        escape_single_line(project)
                    ));
                }
                Err(error) => errors.push(*error),
            }
        }
        if !errors.is_empty() {
            return Err(errors);
        }
        if !found_any {
            let error = Diagnostic::new(
                Kind::Input,
                format!("no host has a record of the project {project}"),
            );
            return Err(vec![error.hint(
                "run `engine history` to see project names; add `-K` if becoming root requires a password",
            )]);
        }
        Ok(EXIT_DONE)
    }
}
