//! `role search`, `role info` and `role import`: query a Galaxy server and import roles into it.

use super::requirements::{ServerOptions, install_directories};
use crate::cli::exit::CommandResult;
use crate::cli::setup::config::Config;
use galaxy::api::Api;
use galaxy::api::roles::{ImportQuery, Search, import_id};
use galaxy::install::find_installed;
use galaxy::requirements::Kind;
use language::diagnostic::{Diagnostic, EXIT_DONE, EXIT_INPUT, Kind as ErrorKind};
use serde_json::Value as Json;
use std::fmt::Write;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use terminal::escape::{escape_multiline, escape_single_line};
use terminal::output::{eprint, print};

/// `ansible-galaxy role search`.
#[derive(Debug, clap::Args)]
pub(super) struct SearchRoles {
    /// Search terms
    #[arg(value_name = "TERM")]
    words: Vec<String>,
    /// Show only roles by this author
    #[arg(long, value_name = "NAME")]
    author: Option<String>,
    /// Show only roles for these platforms (comma-separated)
    #[arg(long, value_name = "NAMES")]
    platforms: Option<String>,
    /// Show only roles with these tags (comma-separated)
    #[arg(long, value_name = "TAGS")]
    galaxy_tags: Option<String>,
    #[command(flatten)]
    servers: ServerOptions,
}

/// `ansible-galaxy role info`.
#[derive(Debug, clap::Args)]
pub(super) struct Info {
    /// Roles to show
    #[arg(value_name = "ROLE", required = true)]
    names: Vec<String>,
    /// Show only details of the installed copy, without contacting a server
    #[arg(long)]
    offline: bool,
    /// Directory to search for roles, instead of the configured ones
    #[arg(short = 'p', long, value_name = "DIR")]
    roles_path: Option<PathBuf>,
    #[command(flatten)]
    servers: ServerOptions,
}

/// `ansible-galaxy role import`.
#[derive(Debug, clap::Args)]
pub(super) struct Import {
    /// GitHub user or organisation that owns the repository
    #[arg(value_name = "USER")]
    user: String,
    /// Name of the GitHub repository
    #[arg(value_name = "REPOSITORY")]
    repository: String,
    /// Exit without waiting for the import to finish
    #[arg(long)]
    no_wait: bool,
    /// Branch to import [default: the repository's default branch]
    #[arg(long, value_name = "NAME")]
    branch: Option<String>,
    /// Name to give the role [default: the repository's name]
    #[arg(long, value_name = "NAME")]
    role_name: Option<String>,
    /// Show the status of the last import instead of starting a new one
    #[arg(long)]
    status: bool,
    #[command(flatten)]
    servers: ServerOptions,
}

/// Returns the API client for the first configured Galaxy server. The others are only used for
/// installing.
pub(super) fn first_server(servers: &ServerOptions) -> Result<Arc<Api>, Vec<Diagnostic>> {
    let all = servers.clients(&Config::read())?;
    all.into_iter().next().ok_or_else(|| vec![Diagnostic::input("no galaxy server is configured")])
}

impl SearchRoles {
    pub(super) fn run(&self) -> CommandResult {
        let search = Search {
            words: self.words.clone(),
            author: self.author.clone(),
            platforms: self.platforms.clone(),
            tags: self.galaxy_tags.clone(),
        };
        if search.words.is_empty()
            && search.author.is_none()
            && search.platforms.is_none()
            && search.tags.is_none()
        {
            let message = "Invalid query. At least one search term, platform, galaxy tag or author must be provided.";
            return Err(vec![Diagnostic::new(ErrorKind::Usage, message)]);
        }
        let found = first_server(&self.servers)?.search_roles(&search)?;
        if found.is_empty() {
            eprint("[WARNING]: No roles match your search.\n");
            return Ok(EXIT_DONE);
        }
        let width = found.iter().map(|(name, _)| name.chars().count()).max().unwrap_or_default();
        let mut out = format!(
            "\nFound {} roles matching your search:\n\n {:width$} Description\n {:width$} -----------\n",
            found.len(),
            "Name",
            "----"
        );
        for (name, description) in &found {
            let _ = writeln!(
                out,
                " {:width$} {}",
                escape_single_line(name),
                escape_single_line(description)
            );
        }
        print(&out);
        Ok(EXIT_DONE)
    }
}

impl Info {
    pub(super) fn run(&self) -> CommandResult {
        let install_dirs = install_directories(&Config::read(), self.roles_path.clone(), None);
        for role_spec in &self.names {
            let name = role_spec.split(',').next().unwrap_or_default();
            let existing = install_dirs
                .roles
                .iter()
                .find_map(|directory| find_installed(Kind::Role, directory, name));
            let mut fields: Vec<(String, String)> = Vec::new();
            if !self.offline
                && let Some(Json::Object(role)) =
                    first_server(&self.servers)?.describe_role(name)?
            {
                let scalar_fields =
                    role.iter().filter(|(_, value)| !value.is_object() && !value.is_array());
                fields.extend(scalar_fields.map(|(key, value)| {
                    (key.clone(), value.as_str().map_or_else(|| value.to_string(), str::to_owned))
                }));
            }
            if let Some(existing) = &existing {
                fields.push((
                    "installed_version".into(),
                    existing.version.clone().unwrap_or_default(),
                ));
                fields.push(("path".into(), existing.path.display().to_string()));
            }
            if fields.is_empty() {
                print(&format!("- the role {} was not found\n", escape_single_line(name)));
                continue;
            }
            fields.sort();
            let rows: String = fields
                .iter()
                .map(|(key, value)| {
                    format!("\t{}: {}\n", escape_single_line(key), escape_single_line(value))
                })
                .collect();
            print(&format!("\nRole: {}\n{rows}", escape_single_line(name)));
        }
        Ok(EXIT_DONE)
    }
}

impl Import {
    pub(super) fn run(&self) -> CommandResult {
        let api = first_server(&self.servers)?;
        let imports = match self.status {
            true => api.imports(&ImportQuery::Of(&self.user, &self.repository))?,
            false => api.import_role(
                &self.user,
                &self.repository,
                self.branch.as_deref(),
                self.role_name.as_deref(),
            )?,
        };
        let number = imports
            .first()
            .and_then(import_id)
            .ok_or_else(|| vec![Diagnostic::input("the server did not return an import ID")])?;
        if !self.status {
            print(&format!("Successfully submitted import request {number}\n"));
        }
        if self.no_wait {
            return Ok(EXIT_DONE);
        }
        let mut printed_count = 0;
        loop {
            let import = api.import_by_id(number)?.into_iter().next().unwrap_or_default();
            let messages =
                import["summary_fields"]["task_messages"].as_array().cloned().unwrap_or_default();
            for message in messages.iter().skip(printed_count) {
                print(&format!(
                    "{}\n",
                    escape_multiline(message["message_text"].as_str().unwrap_or_default())
                ));
            }
            printed_count = printed_count.max(messages.len());
            match import["state"].as_str().map(str::to_uppercase).as_deref() {
                Some("SUCCESS" | "COMPLETED") => return Ok(EXIT_DONE),
                Some("FAILED" | "CANCELED") => return Ok(EXIT_INPUT),
                _ if self.status => return Ok(EXIT_DONE),
                _ => std::thread::sleep(Duration::from_secs(2)),
            }
        }
    }
}
