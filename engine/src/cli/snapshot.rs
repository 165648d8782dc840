//! `engine snapshot`: builds a fact snapshot from what Ansible has recorded.

mod fact_cache;
mod inventory_list;
mod secrets;

use super::exit::CommandResult;
use super::setup::config::Config;
use super::setup::options::VaultOptions;
use inventory_list::InventoryList;
use language::diagnostic::{Diagnostic, EXIT_DONE};
use run::declarations::Snapshot;
use secrets::ProjectSecrets;
use std::collections::HashSet;
use std::path::{Path, PathBuf};
use terminal::escape::escape_single_line;
use terminal::output::eprint;
use terminal::paint::Paint;

/// Examples that `--help` prints after the options.
const EXAMPLES: &str = "\
Examples:
  engine snapshot --out snapshot.json      Use the fact cache that ansible.cfg configures
  ansible-inventory -i aws_ec2.yml --list > /tmp/aws.json
  engine snapshot --out snapshot.json --inventory-list aws_ec2.yml=/tmp/aws.json";

/// Build a fact snapshot for `engine diff` from Ansible's cache.
///
/// Contacts no host. The snapshot has host names, groups and the facts that `setup` gathers, but no
/// variables. Run this command in the project's directory with the vault password, so that it can
/// also leave out any fact that contains an encrypted value.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct BuildSnapshot {
    /// File to write
    #[arg(short = 'o', long, value_name = "FILE")]
    out: PathBuf,
    /// Directory of a `jsonfile` fact cache [default: the configured cache]
    #[arg(long, value_name = "DIR")]
    fact_cache: Option<PathBuf>,
    /// A dynamic inventory, and a file with the output of `ansible-inventory -i SOURCE --list`
    /// (repeatable)
    #[arg(long, value_name = "SOURCE=FILE", value_parser = InventoryList::parse)]
    inventory_list: Vec<InventoryList>,
    #[command(flatten, next_help_heading = "Vault options")]
    vault: VaultOptions,
}

impl BuildSnapshot {
    pub(super) fn run(&self) -> CommandResult {
        let config = Config::read();
        let cache_directory = self.fact_cache.clone().or_else(|| Some(config.fact_cache()?.folder));
        if cache_directory.is_none() && self.inventory_list.is_empty() {
            let error = Diagnostic::input("no `jsonfile` fact cache is configured")
                .note("`ansible.cfg` must set both `fact_caching` and `fact_caching_connection`");
            return Err(vec![
                error.hint("pass `--fact-cache DIR` or `--inventory-list SOURCE=FILE`"),
            ]);
        }
        let mut snapshot = Snapshot::empty();
        let mut source_names = HashSet::new();
        for list in &self.inventory_list {
            let name = &list.source_name;
            if !source_names.insert(name) {
                let error =
                    Diagnostic::input(format!("two inventories have the file name `{name}`"));
                return Err(vec![error.hint("build one snapshot for each environment")]);
            }
            for (host, groups) in list.groups_by_host()? {
                snapshot.import_host(host, name, groups);
            }
        }
        if let Some(directory) = cache_directory {
            let prefix =
                config.text("ANSIBLE_CACHE_PLUGIN_PREFIX", "defaults", "fact_caching_prefix");
            let hosts = fact_cache::read(&directory, &prefix.unwrap_or_default())?;
            let vault = self.vault.open(&config)?;
            let secrets =
                ProjectSecrets::find(Path::new("."), &directory, &vault).map_err(|e| vec![*e])?;
            for (host, cached) in hosts {
                snapshot.import_facts(host, &cached.facts, cached.gathered_at_seconds, &|text| {
                    secrets.occur_in(text)
                });
            }
        }
        snapshot.write(&self.out)?;
        eprint(&format!("Recorded {}.\n", escape_single_line(&snapshot.summary())));
        Ok(EXIT_DONE)
    }
}

fn warn(warning: &Diagnostic) {
    eprint(&warning.render_warning(Paint::stderr().colour));
}
