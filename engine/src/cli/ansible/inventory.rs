//! `ansible-inventory`: prints hosts, groups and variables as JSON, YAML or a tree.

use crate::cli::setup::inventory::read_inventory_with_extra_vars;
use crate::cli::setup::options::InventoryOptions;
use crate::cli::setup::playbooks::playbook_directory;
use clap::Parser;
use inventory::{Inventory, LOCALHOST_NAMES, View};
use language::diagnostic::Diagnostic;
use protocol::value::Value;
use serde_json::{Value as Json, json};
use std::collections::HashSet;
use std::path::PathBuf;
use terminal::output::{eprint, print, print_yaml};

/// Show an inventory, with the options of `ansible-inventory`.
///
/// Exactly one of `--list`, `--host` and `--graph` is required.
#[derive(Debug, Parser)]
#[command(name = "ansible-inventory", version = super::version(), max_term_width = 100)]
pub(crate) struct InventoryProgram {
    #[command(flatten)]
    hosts: InventoryOptions,
    /// Print all hosts and groups, in the JSON format of inventory scripts
    #[arg(long)]
    list: bool,
    /// Print one host's variables
    #[arg(long, value_name = "HOST")]
    host: Option<String>,
    /// Print the groups as a tree
    #[arg(long)]
    graph: bool,
    /// Group at the root of the `--graph` tree [default: all]
    #[arg(value_name = "GROUP")]
    group: Option<String>,
    /// Print YAML instead of JSON
    #[arg(short = 'y', long = "yaml")]
    yaml: bool,
    /// Include variables in the `--graph` tree
    #[arg(long)]
    vars: bool,
    /// Show variables on the group or host that defines them, instead of merging them for each host
    #[arg(long)]
    export: bool,
    /// Write to this file instead of stdout
    #[arg(long = "output", value_name = "FILE")]
    output: Option<PathBuf>,
    /// Extra variables for inventory plugins: `name=value` pairs, inline YAML or JSON, or `@FILE`
    /// (repeatable)
    #[arg(short = 'e', long = "extra-vars", value_name = "VARS")]
    extra_vars: Vec<String>,
    /// Directory to treat as the playbook directory [default: the `playbook_dir` setting, or the
    /// current directory]
    #[arg(long, value_name = "DIR")]
    playbook_dir: Option<PathBuf>,
    /// Accepted for compatibility with Ansible; has no effect
    #[arg(long)]
    flush_cache: bool,
    /// Accepted for compatibility with Ansible; has no effect
    #[arg(short = 'v', long = "verbose", action = clap::ArgAction::Count)]
    verbose: u8,
}

impl InventoryProgram {
    pub(crate) fn run(&self) -> Result<u8, Vec<Diagnostic>> {
        let actions =
            [self.list, self.host.is_some(), self.graph].into_iter().filter(|a| *a).count();
        if actions != 1 {
            let text = match actions {
                0 => {
                    "No action selected, at least one of --host, --graph or --list needs to be specified."
                }
                _ => {
                    "Conflicting options used, only one of --host, --graph or --list can be used at the same time."
                }
            };
            return Ok(report_option_error(text));
        }
        let options = InventoryOptions { lenient: true, ..self.hosts.clone() };
        let inventory = read_inventory_with_extra_vars(&options, &self.extra_vars)?
            .with_playbook_dir(&playbook_directory(self.playbook_dir.as_deref()))?;
        inventory.warnings.iter().for_each(|warning| eprint(&format!("[WARNING]: {warning}\n")));
        let hosts = match self.hosts.limit.as_deref().filter(|limit| !limit.is_empty()) {
            Some(limit) => Some(inventory.select(limit)?.into_iter().collect::<HashSet<String>>()),
            None => None,
        };
        match &self.host {
            Some(host) => inventory.require_variables([host])?,
            None if self.graph && !self.vars => {}
            None if self.graph || self.export => inventory.require_all_variables()?,
            None => {
                inventory.require_variables(inventory.hosts.keys().filter(|host| {
                    hosts.as_ref().is_none_or(|selected| selected.contains(*host))
                }))?
            }
        }
        let view = View { hosts, export: self.export };
        let text = match &self.host {
            Some(host) => match self.host_variables(&inventory, host)? {
                Some(text) => text,
                None => {
                    return Ok(report_option_error(
                        "You must pass a single valid host to --host parameter",
                    ));
                }
            },
            None if self.graph => {
                let group = self.group.as_deref().unwrap_or("all");
                let tree = inventory.to_graph(group, self.vars, &view);
                if tree.is_empty() {
                    return Ok(report_option_error(
                        "Pattern must be valid group name when using --graph",
                    ));
                }
                tree
            }
            None if self.yaml => language::template::to_yaml(&inventory.to_nested_view(&view)),
            None => {
                let mut list = inventory.to_json_view(&view);
                list["_meta"]["profile"] = json!("inventory_legacy");
                to_pretty_json(&list)
            }
        };
        match &self.output {
            Some(path) => {
                language::files::write::write_public(path, text.as_bytes()).map_err(|e| {
                    vec![
                        Diagnostic::input(format!(
                            "Unable to write to destination file ({})",
                            path.display()
                        ))
                        .note(e.to_string()),
                    ]
                })?;
            }
            None if self.yaml => print_yaml(&text),
            None => print(&text),
        }
        Ok(0)
    }

    /// Returns a host's variables as JSON or YAML. Warns and returns `None` if the host is neither
    /// in the inventory nor localhost.
    fn host_variables(
        &self,
        inventory: &Inventory,
        host: &str,
    ) -> Result<Option<String>, Vec<Diagnostic>> {
        if !inventory.hosts.contains_key(host) && !LOCALHOST_NAMES.contains(&host) {
            eprint(&format!(
                "[WARNING]: Could not match supplied host pattern, ignoring: {host}\n"
            ));
            return Ok(None);
        }
        let variables = inventory.raw_variables(host, None);
        let variables = if variables.truthy() {
            variables
        } else {
            Value::from(protocol::value::Map::default())
        };
        Ok(Some(if self.yaml {
            language::template::to_yaml(&variables)
        } else {
            to_pretty_json(&variables.to_json())
        }))
    }
}

/// Prints an error about the options to stderr, and returns its exit code.
fn report_option_error(text: &str) -> u8 {
    eprint(&format!("[ERROR]: {text}\n"));
    super::EXIT_OPTIONS_ERROR
}

/// Formats JSON with sorted keys, four-space indentation and a trailing newline.
fn to_pretty_json(json: &Json) -> String {
    let mut out = Vec::new();
    let formatter = serde_json::ser::PrettyFormatter::with_indent(b"    ");
    let mut serializer = serde_json::Serializer::with_formatter(&mut out, formatter);
    // Writing into memory cannot fail.
    let _ = serde::Serialize::serialize(&sort_keys(json), &mut serializer);
    format!("{}\n", terminal::escape::escape_json(&String::from_utf8_lossy(&out)))
}

/// Returns the JSON with the keys of all objects sorted, at any depth.
fn sort_keys(json: &Json) -> Json {
    match json {
        Json::Object(map) => {
            let mut entries: Vec<(&String, &Json)> = map.iter().collect();
            entries.sort_by_key(|(name, _)| name.as_str());
            entries.into_iter().map(|(name, value)| (name.clone(), sort_keys(value))).collect()
        }
        Json::Array(items) => items.iter().map(sort_keys).collect(),
        other => other.clone(),
    }
}
