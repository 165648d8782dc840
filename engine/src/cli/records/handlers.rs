//! `engine handlers`: lists or discards the handlers that earlier applies left pending.

use crate::cli::exit::CommandResult;
use crate::cli::setup::options::TextOrJson;
use crate::cli::setup::options::{ConnectionOptions, InventoryOptions};
use crate::cli::setup::runtime::runtime;
use crate::cli::setup::session::Session;
use indexmap::IndexSet;
use language::diagnostic::{Diagnostic, EXIT_DONE};
use report::live::ProgressDisplay;
use run::apply::StoredHandlers;
use std::collections::HashSet;
use std::sync::Arc;
use terminal::escape::escape_single_line;
use terminal::output::{print, print_json};

/// List or discard pending handlers.
///
/// A handler is pending if an apply notified it, but ended before the handler had succeeded. The
/// project's next apply runs it after the task that notified it.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Handlers {
    #[command(subcommand)]
    command: HandlersCommand,
}

#[derive(Debug, clap::Subcommand)]
enum HandlersCommand {
    /// List the pending handlers of each host
    List(CommonOptions),
    /// Discard pending handlers without running them; services may keep their old configuration
    Discard {
        /// Handler name or topic, as shown by `engine handlers list`; can be repeated
        #[arg(long, value_name = "NAME", required_unless_present = "all")]
        handler: Vec<String>,
        /// Discard all pending handlers of the selected hosts
        #[arg(long, conflicts_with = "handler")]
        all: bool,
        #[command(flatten)]
        options: CommonOptions,
    },
}

#[derive(Debug, clap::Args)]
struct CommonOptions {
    /// Host pattern, such as `web` or `web:&production`
    #[arg(value_name = "PATTERN", default_value = "all")]
    pattern: String,
    /// Select only the handlers of this project, as shown by `engine handlers list`
    #[arg(long, value_name = "NAME")]
    project: Option<String>,
    #[command(flatten)]
    format: TextOrJson,
    #[command(flatten, next_help_heading = "Inventory and vault options")]
    hosts: InventoryOptions,
    #[command(flatten, next_help_heading = "Connection options")]
    connection: ConnectionOptions,
}

/// A pending handler in the output.
#[derive(PartialEq, Eq, Hash)]
struct Row<'a> {
    host: &'a str,
    user: &'a str,
    play: &'a str,
    handler: &'a str,
    task: Option<&'a str>,
    project: Option<&'a str>,
}

impl Handlers {
    pub(in crate::cli) fn run(&self) -> CommandResult {
        let (options, names, selects_all) = match &self.command {
            HandlersCommand::List(options) => (options, &[][..], true),
            HandlersCommand::Discard { handler, all, options } => (options, &handler[..], *all),
        };
        let discards = matches!(self.command, HandlersCommand::Discard { .. });
        let session = Session::without_playbook(&options.hosts, &options.connection)?;
        let hosts = session.require_selected_hosts(&options.pattern)?;
        let selected: HashSet<&String> = hosts.iter().collect();
        let run =
            session.new_run(false, Arc::new(ProgressDisplay::new(session.verbosity, true)))?;
        let process = async |stored: language::diagnostic::Result<StoredHandlers>| {
            let mut stored = stored?;
            stored.notifications.retain(|entry| {
                let project = entry.owner.as_ref().map(|owner| &owner.project);
                selected.contains(&entry.pending.host)
                    && (options.project.is_none() || options.project.as_ref() == project)
                    && (selects_all || names.contains(&entry.pending.handler))
            });
            if discards && !stored.notifications.is_empty() {
                run.discard_handlers(&stored).await?;
            }
            Ok::<_, Box<Diagnostic>>(stored)
        };
        let (mut found, mut errors) = (Vec::new(), Vec::new());
        runtime()?.block_on(async {
            for stored in run.read_pending_handlers(&hosts).await {
                match process(stored).await {
                    Ok(stored) => found.push(stored),
                    Err(error) => errors.push(*error),
                }
            }
            run.remotes.close().await;
        });
        // Inventory hosts on one machine share a file, and several runs may leave the same handler.
        let rows: IndexSet<Row<'_>> = found.iter().flat_map(rows_of).collect();
        if errors.is_empty() {
            let unmatched =
                names.iter().filter(|name| rows.iter().all(|row| row.handler != name.as_str()));
            errors.extend(unmatched.map(|name| {
                Diagnostic::input(format!("no handler called `{name}` is pending on these hosts"))
                    .hint("run `engine handlers list` to see the names")
            }));
        }
        if options.format.is_json() {
            print_json(&rows.iter().map(Row::to_json).collect::<serde_json::Value>());
        } else if rows.is_empty() && errors.is_empty() {
            print("No handlers are pending.\n");
        } else {
            let state = if discards { "discarded" } else { "pending" };
            rows.iter().for_each(|row| print(&row.to_line(state)));
        }
        if errors.is_empty() { Ok(EXIT_DONE) } else { Err(errors) }
    }
}

fn rows_of(stored: &StoredHandlers) -> impl Iterator<Item = Row<'_>> {
    stored.notifications.iter().map(|entry| Row {
        host: &entry.pending.host,
        user: &stored.user,
        play: &entry.pending.play,
        handler: &entry.pending.handler,
        task: entry.notifier.as_ref().map(|notifier| notifier.task.as_str()),
        project: entry.owner.as_ref().map(|owner| owner.project.as_str()),
    })
}

impl Row<'_> {
    fn to_json(&self) -> serde_json::Value {
        let Row { host, user, play, handler, task, project } = self;
        serde_json::json!({"host": host, "user": user, "play": play, "handler": handler, "task": task, "project": project})
    }

    fn to_line(&self, state: &str) -> String {
        let Row { host, play, handler, task, project, .. } = self;
        let task = task.map(|task| format!(" by `{task}`")).unwrap_or_default();
        let project = project.map(|project| format!(" of {project}")).unwrap_or_default();
        let line = format!(
            "{host}: `{handler}` is {state} (notified{task} in the play `{play}`{project})"
        );
        format!("{}\n", escape_single_line(&line))
    }
}
