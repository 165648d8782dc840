//! Manages test hosts for manual use: `up N`, `ssh N LINE`, `inventory` and `down`.

use clap::{Parser, Subcommand};
use std::process::{Command, ExitCode};
use tests::Hosts;
use tests::hosts::Kind;

/// Manage test hosts for manual testing.
#[derive(Parser)]
struct Cli {
    #[command(subcommand)]
    action: Action,
}

#[derive(Subcommand)]
enum Action {
    /// Boot hosts, leave them running and print their inventory
    Up {
        /// Number of hosts
        count: usize,
        /// Kind of host
        #[arg(long, value_enum, default_value_t)]
        kind: Kind,
        /// Debian packages to install on the hosts (comma-separated)
        #[arg(long, value_delimiter = ',')]
        packages: Vec<String>,
    },
    /// Open a shell on a host, or run a command on it
    Ssh {
        /// Index of the host, starting at 0
        host: usize,
        /// Command to run
        #[arg(trailing_var_arg = true)]
        line: Vec<String>,
    },
    /// Print the paths of the running hosts' inventories
    Inventory,
    /// Remove all hosts that `up` left running
    Down,
}

fn run(action: Action) -> Result<ExitCode, Box<dyn std::error::Error>> {
    match action {
        Action::Up { count, kind, packages } => {
            let packages: Vec<&str> = packages.iter().map(String::as_str).collect();
            let hosts = Hosts::start_kind(kind, count, &[&packages])?;
            print!("{}", hosts.inventory(kind.login()));
            let directory = hosts.keep()?;
            eprintln!("inventory file: {}", directory.join("inventory.yaml").display());
        }
        Action::Ssh { host, line } => {
            let directory = Hosts::kept_directories()?
                .into_iter()
                .next()
                .ok_or("there are no hosts: `hosts up N` boots some")?;
            let status = Command::new("ssh")
                .arg("-F")
                .arg(directory.join("ssh_config"))
                .arg(format!("node-{host}"))
                .args(line)
                .status()?;
            return Ok(status
                .code()
                .and_then(|c| u8::try_from(c).ok())
                .map_or(ExitCode::FAILURE, ExitCode::from));
        }
        Action::Inventory => {
            for directory in Hosts::kept_directories()? {
                println!("{}", directory.join("inventory.yaml").display());
            }
        }
        Action::Down => eprintln!("removed {} sets of hosts", Hosts::remove_kept()?),
    }
    Ok(ExitCode::SUCCESS)
}

fn main() -> ExitCode {
    match run(Cli::parse().action) {
        Ok(code) => code,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}
