//! Times engine, ansible-core, mitogen and pyinfra at the same work on the same fresh hosts, and prints the ratios.

mod connections;
mod earlier;
mod fleet;
mod folders;
mod install;
mod inventory;
mod loads;
mod packages;
mod peers;
mod report;
mod roles;
mod usual;

use ::tests::Failure;
use clap::Parser;
use connections::{contact, link, names, scale, workers};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

/// Times engine, ansible-core, mitogen and pyinfra at the same work.
#[derive(Parser)]
struct Cli {
    /// How many hosts
    #[arg(long, default_value_t = 4)]
    hosts: usize,
    /// How often, by turns; the median of each counts
    #[arg(long, default_value_t = 3, global = true)]
    rounds: usize,
    /// Also write the figures into this file
    #[arg(long, value_name = "FILE", global = true)]
    json: Option<PathBuf>,
    /// Only these of the programs beside engine, as the table names them
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    against: Vec<String>,
    #[command(subcommand)]
    other: Option<Other>,
}

/// Something else than playbooks.
#[derive(clap::Subcommand)]
enum Other {
    /// Reach a fresh host over a slow link: what has to arrive before the first task runs
    Contact,
    /// Time the usual tasks and a plan for 1,500 hosts: against an earlier build of engine
    Earlier {
        /// That build
        program: PathBuf,
    },
    /// Read a large inventory, and half of it: against ansible-inventory
    Inventory {
        /// How many hosts
        #[arg(long, default_value_t = 10_000)]
        hosts: usize,
        /// Of ansible-inventory, instead of one that is installed
        #[arg(long, value_name = "FILE")]
        program: Option<PathBuf>,
    },
    /// Copy folders of very many small files to one host: whether time and memory grow no faster than the files
    Folders {
        /// How many files the largest one has
        #[arg(long, default_value_t = 200_000)]
        files: usize,
    },
    /// Install roles and collections from a Galaxy server on this machine: against ansible-galaxy
    Install {
        /// How many of each
        #[arg(long, default_value_t = 15)]
        count: usize,
    },
    /// Count the round trips of the usual tasks, over a link with a delay: against mitogen
    Link {
        /// The delay of a round trip, in milliseconds
        #[arg(long, default_value_t = 200)]
        delay: u64,
    },
    /// Do much of one kind on one host (files by a loop, a directory, a large file, skipped tasks, includes): against ansible-core and mitogen
    Loads {
        /// Only this part of the work, so that the peers come to an end; 1 for all of it
        #[arg(long, default_value_t = 10)]
        part: usize,
    },
    /// Plan for many names that all mean the same few hosts: against as many runs of `ssh host true`
    Names {
        /// How many names
        #[arg(long, default_value_t = 200)]
        names: usize,
    },
    /// Plan and install twenty new packages, by a loop and by a task each: against one `apt-get`, and ansible-core
    Packages,
    /// Plan and apply well-known roles on a host that has them already: against ansible-core and mitogen
    Roles {
        /// How the names of their playbooks in `tests/roles` begin
        #[arg(required = true)]
        names: Vec<String>,
    },
    /// Plan a hundred tasks for many hosts, and for a hundredth of them
    Scale {
        /// How many hosts
        #[arg(long, default_value_t = 10_000)]
        hosts: usize,
    },
    /// Apply over a bus what is applied over ssh, and plan for very many hosts behind workers
    Workers {
        /// How many hosts that only answer
        #[arg(long, default_value_t = 10_000)]
        hosts: usize,
        /// How many workers they are behind: each has four files open for a host, which systems limit
        #[arg(long, default_value_t = 4)]
        workers: usize,
    },
    /// Be the hosts that `scale` plans for, at a socket
    #[command(hide = true)]
    Fleet {
        socket: PathBuf,
        /// As the masters of `ssh` that lead to them
        #[arg(long)]
        logins: bool,
    },
    /// Carry a connection of ssh (ProxyCommand), and hold every piece for so many microseconds
    #[command(hide = true)]
    Relay { host: String, port: u16, hold: u64, bits_per_second: Option<f64> },
}

fn main() -> ExitCode {
    ::tests::verdict(run(&Cli::parse()))
}

/// Whether all goals were met.
fn run(cli: &Cli) -> Result<bool, Failure> {
    let rows = match &cli.other {
        None => usual::measure(cli.hosts, cli.rounds, &cli.against, &peers::installed()?),
        Some(Other::Contact) => contact::measure(cli.rounds),
        Some(Other::Earlier { program }) => earlier::measure(program, cli.rounds),
        Some(Other::Inventory { hosts, program }) => {
            let program = program.clone().map_or_else(|| peers::installed().map(|programs| programs.join("ansible-inventory")), Ok)?;
            inventory::measure(*hosts, &program, cli.rounds)
        }
        Some(Other::Folders { files }) => folders::measure(*files),
        Some(Other::Install { count }) => install::measure(*count, cli.rounds, &peers::installed()?.join("ansible-galaxy")),
        Some(Other::Link { delay }) => link::measure(cli.hosts, Duration::from_millis(*delay), cli.rounds, &peers::installed()?),
        Some(Other::Loads { part }) => loads::measure((*part).max(1), cli.rounds, &peers::installed()?),
        Some(Other::Names { names }) => names::measure(cli.hosts, *names, cli.rounds),
        Some(Other::Packages) => packages::measure(cli.rounds, &peers::installed()?),
        Some(Other::Roles { names }) => roles::measure(names, cli.rounds, &::tests::python::ansible()?),
        Some(Other::Scale { hosts }) => scale::measure(*hosts),
        Some(Other::Workers { hosts, workers }) => workers::measure(*hosts, *workers, cli.rounds),
        Some(Other::Fleet { socket, logins }) => {
            if *logins { fleet::logins::listen(socket) } else { fleet::listen(socket) }?;
            // Until it is killed.
            loop {
                std::thread::park();
            }
        }
        Some(Other::Relay { host, port, hold, bits_per_second }) => {
            return link::relay(host, *port, Duration::from_micros(*hold), *bits_per_second);
        }
    };
    report::tell(&rows?, cli.json.as_deref())
}
