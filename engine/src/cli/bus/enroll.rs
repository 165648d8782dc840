//! `engine enroll`: sets up hosts to connect directly to a message bus.

use super::local_hostname;
use crate::cli::apply::Apply;
use crate::cli::exit::CommandResult;
use crate::cli::setup::options::{ConnectionOptions, InventoryOptions, PlaybookOptions};
use language::diagnostic::{Diagnostic, Kind};
use language::files::write;
use serde_json::json;
use std::path::PathBuf;
use transport::bus::{BusDirectory, split_login};

const PLAYBOOK: &str = include_str!("enroll.yaml");

/// Install an agent that connects hosts directly to a message bus.
///
/// Uses the existing connection to install the `engine` binary, a key and a systemd service on each
/// host. After that, set `ansible_connection: bus` to reach the hosts; they no longer need sshd or
/// an open port.
///
/// Shows the planned changes and asks for confirmation first, unless `--yes` is given or there is
/// no terminal.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Enroll {
    /// Host pattern, such as `web` or `web:&production`
    #[arg(value_name = "PATTERN")]
    pattern: String,
    /// NATS server URL for the hosts to connect to, such as `nats://bus.example.org:4222`
    #[arg(long = "to", value_name = "URL")]
    servers: String,
    /// `engine` binary to install, for hosts with a different CPU architecture [default: the
    /// running binary]
    #[arg(long, value_name = "FILE", requires = "architecture")]
    program: Option<PathBuf>,
    /// CPU architecture of that binary, as printed by `uname -m`
    #[arg(long, value_name = "NAME")]
    architecture: Option<String>,
    /// Skip the confirmation prompt
    #[arg(short = 'y', long)]
    yes: bool,
    #[command(flatten, next_help_heading = "Inventory and vault options")]
    hosts: InventoryOptions,
    #[command(flatten, next_help_heading = "Connection options")]
    connection: ConnectionOptions,
}

impl Enroll {
    pub(in crate::cli) fn run(self) -> CommandResult {
        // The URLs become part of a systemd unit, in which these characters are special.
        let is_special = |c: char| c.is_whitespace() || c.is_control() || "%$\"'\\{".contains(c);
        let Some((servers, login)) =
            split_login(&self.servers).filter(|(urls, _)| !urls.contains(is_special))
        else {
            // The value is not shown, because it may contain a password.
            let error = Diagnostic::input("`--to` is not a valid NATS server URL").hint(
                "write it as `nats://bus.example.org:4222`, and percent-encode special characters in a password",
            );
            return Err(vec![error]);
        };
        let system_error = |what: &str, e: std::io::Error| {
            vec![Diagnostic::new(Kind::System, what.to_owned()).note(e.to_string())]
        };
        let directory = BusDirectory::new(self.connection.bus_folder.clone());
        let key = directory.public_key().map_err(|error| vec![*error])?;
        let executable = std::env::current_exe()
            .map_err(|e| system_error("cannot find the path of this executable", e))?;
        let temp_dir = tempfile::tempdir()
            .map_err(|e| system_error("cannot create a temporary directory", e))?;
        let playbook = temp_dir.path().join("enroll.yaml");
        std::fs::write(&playbook, PLAYBOOK)
            .map_err(|e| system_error("cannot write the enrolment playbook", e))?;
        // As a variable, the login would be rendered as a template.
        let login_file = temp_dir.path().join("login");
        if let Some(login) = &login {
            write::write_private(&login_file, login.as_bytes())
                .map_err(|e| system_error("cannot write the message bus credentials", e))?;
        }
        // The hosts' login is the controller's too, unless it has one of its own.
        let has_own_login = ["login", "nkey", "credentials", "client.pem"]
            .iter()
            .any(|name| directory.file(name).exists());
        let own_url = self.connection.bus.as_ref().unwrap_or(if has_own_login {
            &servers
        } else {
            &self.servers
        });
        let url_file = temp_dir.path().join("url");
        write::write_private(&url_file, own_url.as_bytes())
            .map_err(|e| system_error("cannot write the message bus credentials", e))?;
        let variables = json!({
            "controller_folder": std::path::absolute(directory.path()).unwrap_or_else(|_| directory.path().into()),
            "controller_program": executable,
            "url_file": url_file,
            "architecture": self.architecture.as_deref().unwrap_or(std::env::consts::ARCH),
            "controller": format!("{} {key}", local_hostname()),
            "enrolled_hosts": self.pattern,
            "login_file": login.is_some().then_some(login_file),
            "own_program": self.program.as_ref().unwrap_or(&executable),
            "servers": servers,
            "workers": directory.file("workers"),
        });
        // Without `--limit`, the pattern is also the limit, so that it must match a host.
        let limit = self.hosts.limit.clone().unwrap_or(self.pattern);
        let playbook = PlaybookOptions {
            playbooks: vec![playbook],
            extra_vars: vec![variables.to_string()],
            project: Some("engine enroll".into()),
            ..PlaybookOptions::default()
        };
        Apply::for_playbooks(
            playbook,
            InventoryOptions { limit: Some(limit), ..self.hosts },
            self.connection,
            self.yes,
        )
        .run()
    }
}
