//! `ansible-doc`: shows the documentation of modules, plugins and roles.

mod built_in;
mod catalog;
mod fragments;
mod markup;
mod page;
mod python;
mod roles;
mod snippet;

use super::EXIT_OPTIONS_ERROR;
use crate::cli::setup::config::Config;
use catalog::{Catalog, Entry, PLUGIN_TYPES};
use clap::Parser;
use language::diagnostic::{Diagnostic, EXIT_DONE};
pub(super) use python::string_constant;
use report::ansible::ansible_json;
use serde_json::{Map, Value as Json, json};
use std::fmt::Write;
use std::path::{Path, PathBuf};
use terminal::escape::{escape_multiline, escape_single_line};
use terminal::output::{eprint, print};

/// Show documentation for modules, plugins and roles, with the options of `ansible-doc`.
#[derive(Debug, Parser)]
#[command(name = "ansible-doc", version = super::version(), max_term_width = 100)]
pub(crate) struct DocProgram {
    /// Modules, plugins or roles to show; with `--list`, namespaces, collections or search terms to
    /// filter by
    #[arg(value_name = "NAME")]
    names: Vec<String>,
    /// Type of item to show or list
    #[arg(short = 't', long = "type", value_name = "TYPE", default_value = "module", value_parser = PLUGIN_TYPES)]
    kind: String,
    /// List the available items with a one-line summary of each
    #[arg(short = 'l', long)]
    list: bool,
    /// List the available items with their source files
    #[arg(short = 'F', long = "list_files", alias = "list-files", conflicts_with = "list")]
    files: bool,
    /// Print a usage snippet to paste into a playbook
    #[arg(short = 's', long)]
    snippet: bool,
    /// Print the output as JSON
    #[arg(short = 'j', long)]
    json: bool,
    /// Print the documentation of all plugins as JSON
    #[arg(long, hide = true)]
    metadata_dump: bool,
    /// Accepted for compatibility with Ansible; read errors are always included in the output
    #[arg(long, hide = true)]
    no_fail_on_errors: bool,
    /// Directories to search for roles, separated by colons (repeatable)
    #[arg(short = 'r', long = "roles-path", value_name = "DIRS")]
    roles: Vec<String>,
    /// Show only this entry point of a role
    #[arg(short = 'e', long, value_name = "NAME")]
    entry_point: Option<String>,
    /// Additional directories to search for modules, separated by colons (repeatable)
    #[arg(short = 'M', long = "module-path", value_name = "DIRS")]
    module_path: Vec<String>,
    /// Directory to treat as the playbook directory [default: the `playbook_dir` setting, or the
    /// current directory]
    #[arg(long, value_name = "DIR")]
    playbook_dir: Option<PathBuf>,
    /// Accepted for compatibility with Ansible; has no effect
    #[arg(short = 'v', long = "verbose", action = clap::ArgAction::Count)]
    verbose: u8,
}

/// Splits the colon-separated values of a repeatable option into directories.
fn split_directories(path_lists: &[String]) -> Vec<PathBuf> {
    path_lists.iter().flat_map(|text| std::env::split_paths(text).collect::<Vec<_>>()).collect()
}

impl DocProgram {
    pub(crate) fn run(&self) -> Result<u8, Vec<Diagnostic>> {
        let config = Config::read();
        let playbook_dir =
            crate::cli::setup::playbooks::playbook_directory(self.playbook_dir.as_deref());
        if self.kind == "role" && !self.metadata_dump {
            return Ok(self.print_roles(&roles::Roles::discover(
                &config,
                &split_directories(&self.roles),
                &playbook_dir,
            )));
        }
        let mut module_dirs = split_directories(&self.module_path);
        module_dirs.extend(config.paths("ANSIBLE_LIBRARY", "defaults", "library"));
        let catalog = Catalog { module_dirs, playbook_dir };
        if self.metadata_dump {
            return Ok(self.print_metadata_dump(&catalog));
        }
        if self.list || self.files {
            self.print_list(&catalog);
            return Ok(EXIT_DONE);
        }
        if self.names.is_empty() {
            return Ok(report_missing_name());
        }
        let mut found = Map::new();
        for name in &self.names {
            match catalog.find(&self.kind, name) {
                Some(entry) => {
                    _ = found.insert(name.clone(), catalog.documentation(&self.kind, &entry))
                }
                None => eprint(&format!("[WARNING]: {} was not found\n", escape_single_line(name))),
            }
        }
        if self.json {
            print(&ansible_json(&Json::Object(found)));
        } else if self.snippet {
            found.iter().for_each(|(name, documented)| {
                print(&snippet::render(&self.kind, name, documented))
            });
        } else {
            found
                .values()
                .for_each(|documented| print(&page::render_plugin(&self.kind, documented)));
        }
        Ok(EXIT_DONE)
    }

    /// Prints the plugins of the chosen type with their summaries or files, filtered by the given
    /// namespaces, collections and search words.
    fn print_list(&self, catalog: &Catalog) {
        let mut all = catalog.all(&self.kind);
        let is_namespace =
            |word: &String| all.keys().any(|name| catalog::is_in_namespace(name, word));
        let (namespaces, words): (Vec<&String>, Vec<&String>) =
            self.names.iter().partition(|word| is_namespace(word));
        all.retain(|name, _| {
            namespaces.is_empty()
                || namespaces.iter().any(|namespace| catalog::is_in_namespace(name, namespace))
        });
        let mut summaries: Vec<(String, String)> = all
            .into_iter()
            .filter_map(|(name, entry)| {
                let text =
                    if self.files { entry.file() } else { catalog.summary(&self.kind, &entry)? };
                Some((name, text))
            })
            .collect();
        let contains_word =
            |text: &str, word: &str| text.to_lowercase().contains(&word.to_lowercase());
        summaries.retain(|(name, text)| {
            words.iter().all(|word| contains_word(name, word) || contains_word(text, word))
        });
        if self.json {
            let all: Map<String, Json> =
                summaries.into_iter().map(|(name, text)| (name, text.into())).collect();
            return print(&ansible_json(&Json::Object(all)));
        }
        let width =
            summaries.iter().map(|(name, _)| name.chars().count()).max().unwrap_or_default();
        let rows = summaries.iter().fold(String::new(), |mut out, (name, text)| {
            let _ = writeln!(
                out,
                "{:width$} {}",
                escape_single_line(name),
                escape_single_line(&markup::strip_markup(text))
            );
            out
        });
        print(&rows);
    }

    /// Prints the list or the documentation of roles, for `--type role`, and returns the exit code.
    fn print_roles(&self, roles: &roles::Roles) -> u8 {
        if self.list || self.files {
            let all = roles.summaries(&self.names);
            print(&if self.json { ansible_json(&all) } else { roles::format_list(&all) });
            return EXIT_DONE;
        }
        if self.names.is_empty() {
            return report_missing_name();
        }
        let mut found = Map::new();
        for name in &self.names {
            // A role without argument specs has no documentation and is treated as missing.
            match roles.documentation(name, self.entry_point.as_deref()) {
                Some(documented) => _ = found.insert(name.clone(), documented),
                None => eprint(&format!(
                    "[WARNING]: the role {} was not found, or has no argument specs\n",
                    escape_single_line(name)
                )),
            }
        }
        if self.json {
            print(&ansible_json(&Json::Object(found)));
        } else {
            found.iter().for_each(|(name, documented)| print(&page::render_role(name, documented)));
        }
        EXIT_DONE
    }

    /// Prints the documentation of all plugins by type as JSON, for `--metadata-dump`, and returns
    /// the exit code.
    fn print_metadata_dump(&self, catalog: &Catalog) -> u8 {
        let mut all = Map::new();
        for kind in PLUGIN_TYPES.iter().filter(|kind| !matches!(**kind, "role" | "keyword")) {
            let entries = catalog.all(kind).into_iter();
            let selected = entries.filter(|(name, _)| {
                self.names.is_empty()
                    || self.names.iter().any(|namespace| catalog::is_in_namespace(name, namespace))
            });
            let kind_docs: Map<String, Json> =
                selected.map(|(name, entry)| (name, catalog.documentation(kind, &entry))).collect();
            all.insert((*kind).to_owned(), Json::Object(kind_docs));
        }
        print(&ansible_json(&json!({ "all": all })));
        EXIT_DONE
    }
}

/// Returns the options documented in a plugin file.
pub(super) fn plugin_options(path: &Path) -> Json {
    let catalog = Catalog { module_dirs: Vec::new(), playbook_dir: PathBuf::new() };
    let entry = Entry::Files(String::new(), vec![path.to_path_buf()]);
    catalog.documentation("callback", &entry)["doc"]["options"].clone()
}

/// Prints the error for a missing name and returns its exit code.
fn report_missing_name() -> u8 {
    eprint("[ERROR]: Missing name(s), incorrect options passed for detailed documentation.\n");
    EXIT_OPTIONS_ERROR
}

/// Converts a string or list of strings to paragraphs without markup.
fn paragraphs(value: &Json) -> Vec<String> {
    let text = |value: &Json| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    match value {
        Json::Null => Vec::new(),
        Json::Array(items) => items
            .iter()
            .map(|item| escape_multiline(&markup::strip_markup(&text(item))).into_owned())
            .collect(),
        single => vec![escape_multiline(&markup::strip_markup(&text(single))).into_owned()],
    }
}
