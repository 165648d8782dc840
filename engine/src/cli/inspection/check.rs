//! `engine check`: static checks that need no host.

mod exposed_secrets;

use crate::check::{Finding, Report, Severity, check};
use crate::cli::exit::CommandResult;
use crate::cli::setup::config::Config;
use crate::cli::setup::inventory::{inventory_sources, require_named_sources};
use crate::cli::setup::options::InventoryOptions;
use crate::cli::setup::playbooks::{default_playbook, resolve_playbooks};
use inventory::Inventory;
use language::diagnostic::{Diagnostic, EXIT_DONE, EXIT_INPUT};
use language::template::Templates;
use playbook::Loader;
use run::vars::parse_extra_vars;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use terminal::output::{print, print_json};
use terminal::paint::Paint;
use terminal::plural::pluralize;

/// Check playbooks and roles for errors, without connecting to hosts.
///
/// Checks syntax, modules and their arguments, and references to handlers, roles and files. If an
/// inventory is given, also reports undefined variables.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Check {
    /// Playbooks, task files or role directories to check [default: site.yaml]
    paths: Vec<PathBuf>,
    /// Extra variables to treat as defined: `name=value` pairs, inline YAML or JSON, or `@FILE`
    /// (repeatable)
    #[arg(short = 'e', long, value_name = "VARS")]
    extra_vars: Vec<String>,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    format: Format,
    #[command(flatten, next_help_heading = "Inventory and vault options")]
    hosts: InventoryOptions,
    #[command(flatten)]
    _login: IgnoredLoginOptions,
}

// A check connects to no host. These options are accepted so that a plan's command line can be used.
#[derive(Debug, clap::Args)]
struct IgnoredLoginOptions {
    #[arg(short = 'u', long = "user", hide = true)]
    _user: Option<String>,
    #[arg(short = 'b', long = "become", hide = true)]
    _becomes: bool,
    #[arg(long = "become-user", hide = true)]
    _become_user: Option<String>,
    #[arg(long = "become-method", hide = true)]
    _become_method: Option<String>,
    #[arg(short = 'k', long = "ask-pass", hide = true)]
    _asks_password: bool,
    #[arg(short = 'K', long = "ask-become-pass", hide = true)]
    _asks_become_password: bool,
    #[arg(long = "private-key", alias = "key-file", hide = true)]
    _private_key: Option<String>,
    #[arg(short = 'c', long = "connection", hide = true)]
    _connection: Option<String>,
}

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum Format {
    /// Human-readable text
    Text,
    /// JSON listing each finding with its path, line and column
    Json,
}

impl Check {
    pub(in crate::cli) fn run(&self) -> CommandResult {
        language::offline::enable();
        require_named_sources(&self.hosts)?;
        let config = Config::read();
        config.check_engine_section()?;
        let mut sources = inventory_sources(&self.hosts, &config);
        // A missing inventory is only a warning if it comes from the configuration, because a check
        // does not need one.
        let missing_sources = sources
            .extract_if(.., |source| self.hosts.inventory.is_empty() && !Path::new(source).exists())
            .collect::<Vec<_>>();
        let paths = if self.paths.is_empty() {
            vec![default_playbook(&sources)?]
        } else {
            resolve_playbooks(&self.paths)
        };
        if let Some(missing) = paths.iter().find(|path| !path.exists()) {
            return Err(vec![Diagnostic::input(format!("`{}` does not exist", missing.display()))]);
        }
        let vault = self.hosts.vault.open(&config)?;
        let inventory = if sources.is_empty() {
            None
        } else {
            Some(Inventory::read_deferring_var_errors(
                &sources,
                &config.inventory_read_options(&vault),
            )?)
        };
        if let Some(inventory) = &inventory {
            match &self.hosts.limit {
                Some(limit) => inventory.require_variables(&inventory.select(limit)?)?,
                None => inventory.require_all_variables()?,
            }
        }
        let mut extra_var_names = Vec::new();
        for option in &self.extra_vars {
            extra_var_names.extend(parse_extra_vars(option, &vault)?.into_keys());
        }
        let loader = Loader::new(config.paths("ANSIBLE_ROLES_PATH", "defaults", "roles_path"))
            .with_vault(vault.clone());
        let mut report = check(
            &paths,
            inventory.as_ref(),
            &extra_var_names,
            &loader,
            &Templates::with_vault(vault.clone()),
        );
        let exposed = exposed_secrets::warnings(&vault).into_iter();
        report
            .findings
            .extend(exposed.map(|diagnostic| Finding { weight: Severity::Warning, diagnostic }));
        for source in missing_sources {
            let diagnostic = Diagnostic::input(format!("the inventory `{source}` does not exist"))
                .note("`ansible.cfg` or ANSIBLE_INVENTORY names it");
            report.findings.insert(0, Finding { weight: Severity::Warning, diagnostic });
        }
        match self.format {
            Format::Text => print_report(&report),
            Format::Json => print_json(&as_json(&report)),
        }
        Ok(if report.count(Severity::Error) > 0 { EXIT_INPUT } else { EXIT_DONE })
    }
}

/// Prints the findings, the variables that the caller must define (`wanted`) and a summary line to
/// stdout.
fn print_report(report: &Report) {
    let colour = Paint::stdout().colour;
    for finding in &report.findings {
        print(&match finding.weight {
            Severity::Error => {
                language::diagnostic::render_all(std::slice::from_ref(&finding.diagnostic), colour)
            }
            Severity::Warning => finding.diagnostic.render_warning(colour),
        });
        print("\n");
    }
    if !report.wanted.is_empty() {
        let source = if language::offline::causes().is_empty() {
            "the caller"
        } else {
            "the caller or a file that was not checked"
        };
        print(&format!(
            "not defined here, so {source} must define: {}\n",
            report.wanted.join(", ")
        ));
    }
    let summary = match (report.count(Severity::Error), report.count(Severity::Warning)) {
        (0, 0) => "nothing wrong".to_owned(),
        (errors, warnings) => {
            format!("{}, {}", pluralize(errors, "error"), pluralize(warnings, "warning"))
        }
    };
    print(&format!(
        "{} in {}: {summary}\n",
        pluralize(report.tasks, "task"),
        pluralize(report.files, "file")
    ));
}

fn as_json(report: &Report) -> Value {
    let findings = report.findings.iter().map(|finding| {
        let Diagnostic { summary, place: location, notes, hints, .. } = &finding.diagnostic;
        let severity = if finding.weight == Severity::Error { "error" } else { "warning" };
        let path = location.as_ref().map(|location| location.source.path().display().to_string());
        let (line, column) = location.as_ref().map_or((0, 0), |location| (location.line, location.column));
        json!({"weight": severity, "path": path, "line": line, "column": column, "summary": summary, "notes": notes, "hints": hints})
    });
    json!({"version": 1, "findings": findings.collect::<Vec<_>>(), "wanted": report.wanted, "tasks": report.tasks, "files": report.files})
}
