//! `engine project`: renames or forgets a project in the hosts' ledgers.

use crate::cli::exit::CommandResult;
use crate::cli::setup::options::{ConnectionOptions, InventoryOptions};
use crate::cli::setup::session::{Session, runtime};
use language::diagnostic::{Diagnostic, EXIT_DONE, Kind};
use report::live::Live;
use std::sync::Arc;
use terminal::legible::line;
use terminal::output::print;

/// Rename or forget a project in the hosts' records.
///
/// Hosts record each managed resource under the name of the project that declared it;
/// `engine history` shows these names. These commands change only the records, not the resources.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Project {
    #[command(subcommand)]
    what: ProjectCommand,
}

#[derive(Debug, clap::Subcommand)]
enum ProjectCommand {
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
        at: HostOptions,
    },
    /// Delete a project's records; its resources stay on the hosts but are no longer managed
    Forget {
        /// Project name, as shown by `engine history`
        #[arg(value_name = "PROJECT")]
        project: String,
        #[command(flatten)]
        at: HostOptions,
    },
}

#[derive(Debug, clap::Args)]
struct HostOptions {
    #[command(flatten, next_help_heading = "Inventory and vault options")]
    hosts: InventoryOptions,
    #[command(flatten, next_help_heading = "Connection options")]
    connection: ConnectionOptions,
}

impl Project {
    pub(in crate::cli) fn run(&self) -> CommandResult {
        let (project, to, at) = match &self.what {
            ProjectCommand::Rename { project, to, at } => (project, Some(to.as_str()), at),
            ProjectCommand::Forget { project, at } => (project, None, at),
        };
        let session = Session::without_playbook(&at.hosts, &at.connection)?;
        let hosts = session.selected_hosts("all")?;
        let run = session.run(false, Arc::new(Live::new(session.verbosity, true)))?;
        let done = runtime()?.block_on(async {
            let done = run.rename_project(&hosts, project, to).await;
            run.remotes.close().await;
            done
        });
        let (mut errors, mut found_any) = (Vec::new(), false);
        for (host, count) in done {
            match count {
                Ok(0) => {}
                Ok(count) => {
                    found_any = true;
                    let what =
                        if count == 1 { "1 task".to_owned() } else { format!("{count} tasks") };
                    let done = to.map_or_else(
                        || "forgotten".to_owned(),
                        |to| format!("renamed to {}", line(to)),
                    );
                    print(&format!("{}: {what} of {}, {done}\n", line(&host), line(project)));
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
