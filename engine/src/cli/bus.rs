//! `engine worker`, `engine enroll` and `engine bus`: hosts that are reached over a message bus.

pub(super) mod enroll;

use super::exit::Done;
use super::setup::session::runtime;
use crate::error::EXIT_DONE;
use crate::report::output::print;
use crate::report::output::tell;
use crate::transport::bus::{BusAddress, BusFolder, Reach, WorkerOptions, checked_name, permissions, serve};
use std::path::PathBuf;

/// Reach hosts for controllers that use a message bus.
///
/// Connects outward to a NATS server, and logs in to hosts by ssh when a trusted controller asks for it: with the keys, the agent and the
/// configuration of ssh that are here. `engine apply --bus URL` then needs no way to these hosts.
#[derive(Debug, clap::Args)]
pub(super) struct Worker {
    #[command(flatten)]
    place: Place,
    /// The site whose hosts it reaches: those with this `engine_site`; without it, hosts that name none
    #[arg(long, value_name = "SITE")]
    site: Option<String>,
}

/// Where on the bus a machine is.
#[derive(Debug, clap::Args)]
pub(super) struct Place {
    /// The NATS server: `nats://bus.example.org:4222`; several of a cluster are separated by commas
    #[arg(long = "bus", value_name = "URL", env = "ENGINE_BUS", hide_env_values = true)]
    pub(super) servers: String,
    /// Folder with this machine's key and the controllers that it trusts
    #[arg(long = "bus-folder", value_name = "FOLDER", env = "ENGINE_BUS_FOLDER")]
    pub(super) folder: Option<PathBuf>,
    /// Its name on the bus, by which controllers know its key (this machine's host name unless set)
    #[arg(long, value_name = "NAME")]
    pub(super) name: Option<String>,
}

/// Set up trust between controllers and workers.
#[derive(Debug, clap::Args)]
pub(super) struct Bus {
    #[command(subcommand)]
    what: What,
}

#[derive(Debug, clap::Subcommand)]
enum What {
    /// Print the line by which others trust this machine; makes its key where there is none
    Key {
        /// Folder with the key
        #[arg(long = "bus-folder", value_name = "FOLDER", env = "ENGINE_BUS_FOLDER")]
        folder: Option<PathBuf>,
        /// The name in that line (this machine's host name unless set)
        #[arg(long, value_name = "NAME")]
        name: Option<String>,
    },
    /// Print what a NATS server has to allow controllers and workers, as its configuration has it
    Permissions,
}

impl Worker {
    pub(super) fn run(self) -> Done {
        work(self.place, Reach::Site(self.site))
    }
}

/// Runs a worker on the message bus, for the hosts that `reach` describes, until it is ended.
pub(super) fn work(place: Place, reach: Reach) -> Done {
    let address = BusAddress { servers: place.servers, folder: BusFolder::new(place.folder) };
    let name = place.name.unwrap_or_else(own_name);
    let ready = {
        let name = name.clone();
        move || tell(&format!("`{name}` waits for controllers\n"))
    };
    runtime()?.block_on(serve(WorkerOptions { address, name, reach }, ready)).map_err(|error| vec![*error])?;
    Ok(EXIT_DONE)
}

impl Bus {
    pub(super) fn run(self) -> Done {
        match self.what {
            What::Key { folder, name } => {
                let folder = BusFolder::new(folder);
                let key = folder.public_key().map_err(|error| vec![*error])?;
                let name = name.unwrap_or_else(own_name);
                print(&format!("{} {key}\n", checked_name(&name).map_err(|error| vec![*error])?));
                tell(
                    "This line belongs into the file `workers` of each controller, if this is a worker, and into `controllers` of each worker, if it is a controller.\n",
                );
                let [workers, controllers] = ["workers", "controllers"].map(|file| folder.file(file).display().to_string());
                tell(&format!("Here, these files are {workers} and {controllers}.\n"));
            }
            What::Permissions => print(permissions()),
        }
        Ok(EXIT_DONE)
    }
}

/// Returns this machine's host name.
fn own_name() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}
