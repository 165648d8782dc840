//! `role setup` and `role delete`: manage a Galaxy server's repository integrations and roles.

use super::requirements::ServerOptions;
use super::search::first_server;
use crate::cli::exit::CommandResult;
use language::diagnostic::{Diagnostic, EXIT_DONE, Kind as ErrorKind};
use std::fmt::Write;
use terminal::escape::escape_single_line;
use terminal::output::print;

/// `ansible-galaxy role setup`.
#[derive(Debug, clap::Args)]
pub(super) struct Setup {
    /// Service that notifies the server of builds: `github` or `travis`
    #[arg(value_name = "SOURCE")]
    source: Option<String>,
    /// GitHub user or organisation that owns the repository
    #[arg(value_name = "USER")]
    user: Option<String>,
    /// Name of the GitHub repository
    #[arg(value_name = "REPOSITORY")]
    repository: Option<String>,
    /// Secret that the service authenticates with
    #[arg(value_name = "SECRET")]
    secret: Option<String>,
    /// List the existing integrations
    #[arg(long)]
    list: bool,
    /// Remove the integration with this ID, as shown by `--list`
    #[arg(long, value_name = "NUMBER")]
    remove: Option<u64>,
    /// Accepted for compatibility with Ansible; has no effect
    #[arg(short = 'p', long, value_name = "DIR", hide = true)]
    roles_path: Option<std::path::PathBuf>,
    #[command(flatten)]
    servers: ServerOptions,
}

/// `ansible-galaxy role delete`.
#[derive(Debug, clap::Args)]
pub(super) struct Delete {
    /// GitHub user or organisation that owns the repository
    #[arg(value_name = "USER")]
    user: String,
    /// Name of the GitHub repository
    #[arg(value_name = "REPOSITORY")]
    repository: String,
    #[command(flatten)]
    servers: ServerOptions,
}

impl Setup {
    pub(super) fn run(&self) -> CommandResult {
        let api = first_server(&self.servers)?;
        if self.list {
            let integrations = api.integrations()?;
            if integrations.is_empty() {
                print("No integrations found.\n");
                return Ok(EXIT_DONE);
            }
            let mut out =
                "\nID         Source     Repo\n---------- ---------- ----------\n".to_owned();
            for integration in &integrations {
                let text = |name: &str| {
                    integration[name].as_str().map_or_else(
                        || integration[name].to_string(),
                        |text| escape_single_line(text).into_owned(),
                    )
                };
                let _ = writeln!(
                    out,
                    "{:<10} {:<10} {}/{}",
                    text("id"),
                    text("source"),
                    text("github_user"),
                    text("github_repo")
                );
            }
            print(&out);
        } else if let Some(number) = self.remove {
            api.remove_integration(number)?;
            print("Secret removed. Integrations using this secret will not longer work.\n");
        } else {
            let (Some(source), Some(user), Some(repository), Some(secret)) =
                (&self.source, &self.user, &self.repository, &self.secret)
            else {
                let error = Diagnostic::new(
                    ErrorKind::Usage,
                    "`setup` needs a source, a user, a repository and a secret",
                );
                return Err(vec![error.hint(
                    "use `--list` to show the integrations, or `--remove NUMBER` to remove one",
                )]);
            };
            api.add_integration(source, user, repository, secret)?;
            print(&format!(
                "Added integration for {} {}/{}\n",
                escape_single_line(source),
                escape_single_line(user),
                escape_single_line(repository)
            ));
        }
        Ok(EXIT_DONE)
    }
}

impl Delete {
    pub(super) fn run(&self) -> CommandResult {
        let removed = first_server(&self.servers)?.remove_role(&self.user, &self.repository)?;
        if removed.is_empty() {
            let error = Diagnostic::input(format!(
                "the server has no role from the repository {}/{}",
                self.user, self.repository
            ));
            return Err(vec![
                error.hint("to remove an installed role, run `ansible-galaxy role remove NAME`"),
            ]);
        }
        let names: String = removed
            .iter()
            .map(|name| format!("Removed role {}\n", escape_single_line(name)))
            .collect();
        print(&names);
        Ok(EXIT_DONE)
    }
}
