//! `engine inventory`: hosts, groups and their variables.

use crate::cli::exit::CommandResult;
use crate::cli::setup::inventory::read_inventory;
use crate::cli::setup::options::InventoryOptions;
use crate::cli::setup::playbooks::playbook_directory;
use inventory::{Format, View};
use language::diagnostic::{Diagnostic, EXIT_DONE};
use std::path::PathBuf;
use terminal::output::{eprint, print, print_json};

/// Show the inventory's hosts, groups and variables.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Show {
    /// Print the whole inventory as JSON (the default)
    #[arg(long, conflicts_with_all = ["host", "graph"])]
    list: bool,
    /// Print one host's variables as JSON
    #[arg(long, value_name = "HOST", conflicts_with = "graph")]
    host: Option<String>,
    /// Print the groups as a tree
    #[arg(long)]
    graph: bool,
    /// Export the hosts in another tool's format
    #[arg(long, value_enum, conflicts_with_all = ["list", "host", "graph"])]
    format: Option<Format>,
    /// Also load `group_vars` and `host_vars` from this directory [default: the `playbook_dir`
    /// setting, or the current directory]
    #[arg(long, value_name = "DIR")]
    playbook_dir: Option<PathBuf>,
    #[command(flatten, next_help_heading = "Inventory and vault options")]
    hosts: InventoryOptions,
}

impl Show {
    pub(in crate::cli) fn run(&self) -> CommandResult {
        let inventory = read_inventory(&self.hosts)?
            .with_playbook_dir(&playbook_directory(self.playbook_dir.as_deref()))?;
        match &self.host {
            _ if self.format.is_some() => inventory.require_all_variables()?,
            _ if self.graph => {}
            Some(host) => inventory.require_variables([host])?,
            None => inventory.require_variables(inventory.hosts.keys())?,
        }
        for warning in &inventory.warnings {
            eprint(&warning.render_warning(terminal::paint::Paint::stderr().colour));
        }
        if let Some(format) = self.format {
            let (text, warnings) = inventory.export(format);
            for warning in warnings {
                eprint(&warning.render_warning(terminal::paint::Paint::stderr().colour));
            }
            print(&text);
            return Ok(EXIT_DONE);
        }
        if self.graph {
            print(&inventory.to_graph("all", false, &View::default()));
            return Ok(EXIT_DONE);
        }
        let json = match &self.host {
            Some(host) => {
                if !inventory.hosts.contains_key(host.as_str()) {
                    let error = Diagnostic::input(format!("the inventory has no host `{host}`"));
                    return Err(vec![
                        error.suggest_similar(host, inventory.hosts.keys().map(String::as_str)),
                    ]);
                }
                inventory.raw_variables(host, None).to_json()
            }
            None => inventory.to_json_list(),
        };
        print_json(&json);
        Ok(EXIT_DONE)
    }
}
