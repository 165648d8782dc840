//! `engine worker`, `engine enroll` and `engine bus`: commands for reaching hosts over a message
//! bus.

pub(super) mod enroll;

use super::exit::CommandResult;
use super::setup::runtime::runtime;
use language::diagnostic::EXIT_DONE;
use std::path::PathBuf;
use terminal::output::{eprint, print};
use transport::bus::{
    BusAddress, BusDirectory, ServedHosts, WorkerOptions, permissions, serve, trust_as_worker,
    validate_name,
};

/// Run a worker that connects to hosts on behalf of controllers.
///
/// The worker opens an outbound connection to a NATS server. When a trusted controller requests it,
/// the worker logs in to hosts using this machine's SSH keys, agent and configuration. A controller
/// that runs `engine apply --bus URL` therefore needs no direct network access to those hosts.
#[derive(Debug, clap::Args)]
pub(super) struct Worker {
    #[command(flatten)]
    options: BusOptions,
}

/// Options for connecting to the message bus.
#[derive(Debug, clap::Args)]
pub(super) struct BusOptions {
    /// NATS server URL, such as `nats://bus.example.org:4222`; separate the servers of a cluster
    /// with commas
    #[arg(long = "bus", value_name = "URL", env = "ENGINE_BUS", hide_env_values = true)]
    pub(super) servers: String,
    /// Directory containing this machine's bus key and its list of trusted controllers [default:
    /// ~/.config/engine/bus]
    #[arg(long = "bus-folder", value_name = "DIR", env = "ENGINE_BUS_FOLDER")]
    pub(super) folder: Option<PathBuf>,
    /// Name on the bus, which controllers use to look up this machine's key [default: this
    /// machine's hostname]
    #[arg(long, value_name = "NAME")]
    pub(super) name: Option<String>,
}

/// Set up keys and permissions for the message bus.
#[derive(Debug, clap::Args)]
pub(super) struct Bus {
    #[command(subcommand)]
    command: BusCommand,
}

#[derive(Debug, clap::Subcommand)]
enum BusCommand {
    /// Print this machine's name and public key for other machines' trust lists, generating a key
    /// if needed
    Key {
        /// Directory containing the key [default: ~/.config/engine/bus]
        #[arg(long = "bus-folder", value_name = "DIR", env = "ENGINE_BUS_FOLDER")]
        folder: Option<PathBuf>,
        /// Name to print with the key [default: this machine's hostname]
        #[arg(long, value_name = "NAME")]
        name: Option<String>,
    },
    /// Let a machine in this controller's `workers` file act as a worker. It is then sent its hosts'
    /// tasks and passwords
    Trust {
        /// The machine's name in that file
        name: String,
        /// Send it the hosts whose `engine_site` has this value (repeatable) [default: hosts without a site]
        #[arg(long = "site", value_name = "SITE")]
        sites: Vec<String>,
        /// Directory containing that file [default: ~/.config/engine/bus]
        #[arg(long = "bus-folder", value_name = "DIR", env = "ENGINE_BUS_FOLDER")]
        folder: Option<PathBuf>,
    },
    /// Check that an outbound-only host answers this controller
    Ping {
        /// The host's name in the `workers` file
        name: String,
        /// NATS server URL
        #[arg(long = "bus", value_name = "URL", env = "ENGINE_BUS", hide_env_values = true)]
        servers: String,
        /// Directory containing this controller's keys [default: ~/.config/engine/bus]
        #[arg(long = "bus-folder", value_name = "DIR", env = "ENGINE_BUS_FOLDER")]
        folder: Option<PathBuf>,
    },
    /// Print the permissions that controllers and workers need, as NATS server configuration
    Permissions,
}

impl Worker {
    pub(super) fn run(self) -> CommandResult {
        run_worker(self.options, ServedHosts::OverSsh)
    }
}

/// Runs a worker on the message bus for the hosts that `served_hosts` describes, until it is
/// terminated.
pub(super) fn run_worker(options: BusOptions, served_hosts: ServedHosts) -> CommandResult {
    let address =
        BusAddress { servers: options.servers, folder: BusDirectory::new(options.folder) };
    let name = options.name.unwrap_or_else(local_hostname);
    let on_ready = {
        let name = name.clone();
        move || eprint(&format!("`{name}` waits for controllers\n"))
    };
    runtime()?
        .block_on(serve(WorkerOptions { address, name, served_hosts }, on_ready))
        .map_err(|error| vec![*error])?;
    Ok(EXIT_DONE)
}

impl Bus {
    pub(super) fn run(self) -> CommandResult {
        match self.command {
            BusCommand::Key { folder: directory, name } => {
                let directory = BusDirectory::new(directory);
                let key = directory.public_key().map_err(|error| vec![*error])?;
                let name = name.unwrap_or_else(local_hostname);
                print(&format!("{} {key}\n", validate_name(&name).map_err(|error| vec![*error])?));
                eprint(
                    "If this machine is a worker, add this line to the `workers` file on each controller, and run `engine bus trust NAME` there. If it is a controller, add it to the `controllers` file on each worker.\n",
                );
                let [workers, controllers] = ["workers", "controllers"]
                    .map(|file| directory.file(file).display().to_string());
                eprint(&format!("On this machine, these files are {workers} and {controllers}.\n"));
            }
            BusCommand::Trust { name, sites, folder } => {
                trust_as_worker(&BusDirectory::new(folder), &name, &sites)
                    .map_err(|error| vec![*error])?;
                let hosts = if sites.is_empty() {
                    "hosts without a site".to_owned()
                } else {
                    sites.join(", ")
                };
                print(&format!("{name} is now a worker for {hosts}\n"));
            }
            BusCommand::Ping { name, servers, folder } => {
                let bus = transport::bus::Bus::new(BusAddress {
                    servers,
                    folder: BusDirectory::new(folder),
                });
                runtime()?.block_on(bus.ping(&name)).map_err(|error| vec![*error])?;
                print(&format!("{name} answers\n"));
            }
            BusCommand::Permissions => print(permissions()),
        }
        Ok(EXIT_DONE)
    }
}

/// Returns this machine's host name.
fn local_hostname() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}
