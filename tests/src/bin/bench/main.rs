//! Times engine, ansible-core, Mitogen and pyinfra on the same work and the same fresh hosts, and
//! prints the ratios.

mod connections;
mod diff;
mod directories;
mod earlier_build;
mod explain;
mod fleet;
mod gaps;
mod hostvars;
mod install;
mod inventory;
mod machines;
mod packages;
mod pairs;
mod peers;
mod python_modules;
mod regressions;
mod report;
mod roles;
mod standard;
mod workloads;

use ::tests::Failure;
use clap::Parser;
use connections::{aliases, bus, first_contact, latency, other_users, round_trips, scale, workers};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

/// Benchmark engine against ansible-core, Mitogen and pyinfra on the same workloads.
#[derive(Parser)]
struct Cli {
    /// Number of hosts
    #[arg(long, default_value_t = 4)]
    hosts: usize,
    /// Number of rounds; the tools run alternately and the median is reported
    #[arg(long, default_value_t = 3, global = true)]
    rounds: usize,
    /// Also write the results to this file as JSON
    #[arg(long, value_name = "FILE", global = true)]
    json: Option<PathBuf>,
    /// Compare engine only with these tools, named as in the results table (comma-separated)
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    against: Vec<String>,
    #[command(subcommand)]
    benchmark: Option<Benchmark>,
}

/// Benchmarks other than the default playbook benchmark.
#[derive(clap::Subcommand)]
enum Benchmark {
    /// Time a copy to ten outbound-only hosts over a slow uplink, compared with SSH, and the first
    /// contact with many simulated ones
    Bus {
        /// Number of simulated hosts
        #[arg(long, default_value_t = 500)]
        hosts: usize,
    },
    /// Measure the first connection to a new host over a slow link, up to the first task
    Contact,
    /// Compare `engine diff` with a plan for as many simulated hosts
    Diff {
        /// Number of hosts
        #[arg(long, default_value_t = 1000)]
        hosts: usize,
        /// Number of tasks
        #[arg(long, default_value_t = 1000)]
        tasks: usize,
    },
    /// Compare with an earlier build of engine, on the standard tasks and a plan for 1,500 hosts
    Earlier {
        /// Binary of the earlier build
        program: PathBuf,
    },
    /// Time `engine explain` on a large inventory
    Explain {
        /// Number of hosts
        #[arg(long, default_value_t = 10_000)]
        hosts: usize,
    },
    /// Time each command and the commonest modules at two sizes, compared with ansible-core, and list
    /// the worst gap first
    Gaps(gaps::Options),
    /// Time a filter that receives all of `hostvars`, for 10 and 100 hosts
    Hostvars,
    /// Time loading a large inventory and half of it, compared with ansible-inventory
    Inventory {
        /// Number of hosts
        #[arg(long, default_value_t = 10_000)]
        hosts: usize,
        /// `ansible-inventory` executable to use instead of the installed one
        #[arg(long, value_name = "FILE")]
        program: Option<PathBuf>,
    },
    /// Copy directories of many small files to one host, to check that time and memory scale
    /// linearly
    Folders {
        /// Number of files in the largest directory
        #[arg(long, default_value_t = 200_000)]
        files: usize,
    },
    /// Time installing roles and collections from a local Galaxy server, compared with
    /// ansible-galaxy
    Install {
        /// Number of roles, and of collections
        #[arg(long, default_value_t = 15)]
        count: usize,
    },
    /// Count the standard tasks' round trips over a link with added latency, compared with Mitogen
    Link {
        /// Round-trip latency in milliseconds
        #[arg(long, default_value_t = 200)]
        delay: u64,
    },
    /// Time bulk workloads on one host (a file loop, a directory, a large file, skipped tasks,
    /// includes), compared with ansible-core and Mitogen
    Loads {
        /// Divide each workload's size by this number so that the other tools finish; 1 runs the
        /// full size
        #[arg(long, default_value_t = 10)]
        part: usize,
    },
    /// Time booting a virtual machine, compared with the same QEMU command and with `vagrant up`
    Machines,
    /// Time a plan for many aliases of a few hosts, compared with one `ssh host true` per alias
    Names {
        /// Number of aliases
        #[arg(long, default_value_t = 200)]
        names: usize,
    },
    /// Time planning and installing 20 new packages, in a loop and as separate tasks, compared with
    /// one `apt-get` call and ansible-core
    Packages,
    /// Time plans of 100 and 1,000 pairs of a `command` with `creates` and a `copy`
    Pairs,
    /// Time twenty tasks with Python modules from a collection on two configured hosts, compared
    /// with ansible-core, Mitogen and Volant
    PythonModules,
    /// Fail if instructions, peak memory or round trips exceed the recorded values by over 15%
    Regressions {
        /// Record the values instead
        #[arg(long)]
        record: bool,
    },
    /// Time planning and applying popular roles on an already configured host, compared with
    /// ansible-core and Mitogen
    Roles {
        /// Name prefixes of playbooks in `tests/roles`
        #[arg(required = true)]
        names: Vec<String>,
    },
    /// Time a plan of 100 tasks for many hosts, and for 1% of them
    Scale {
        /// Number of hosts
        #[arg(long, default_value_t = 10_000)]
        hosts: usize,
    },
    /// Count the round trips per task on three hosts, with the features that large projects use
    Trips {
        /// Round-trip latency in milliseconds
        #[arg(long, default_value_t = 100)]
        delay: u64,
        /// Number of tasks
        #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u16).range(2..))]
        tasks: u16,
    },
    /// Time root's commands that alternate with another user's tasks, compared with the same as root
    Users,
    /// Compare an apply over the message bus with one over SSH, and time a plan for many hosts
    /// behind workers
    Workers {
        /// Number of simulated hosts
        #[arg(long, default_value_t = 10_000)]
        hosts: usize,
        /// Number of workers; each needs four file descriptors per host, so the open file limit
        /// applies
        #[arg(long, default_value_t = 4)]
        workers: usize,
    },
    /// Simulate the hosts of the `scale` benchmark on a socket
    #[command(hide = true)]
    Fleet {
        socket: PathBuf,
        /// Simulate the hosts' SSH control masters
        #[arg(long)]
        logins: bool,
    },
    /// Relay an SSH connection as a ProxyCommand, delaying each chunk by HOLD microseconds
    #[command(hide = true)]
    Relay {
        host: String,
        port: u16,
        hold: u64,
        bits_per_second: Option<f64>,
        /// Append a line for each chunk to this file
        #[arg(long)]
        log: Option<PathBuf>,
    },
}

fn main() -> ExitCode {
    if fleet::fake_shell::is_started() {
        return ::tests::exit_code(fleet::fake_shell::run());
    }
    ::tests::exit_code(run(&Cli::parse()))
}

/// Runs the selected benchmark and returns whether all goals were met.
fn run(cli: &Cli) -> Result<bool, Failure> {
    let rows = match &cli.benchmark {
        None => standard::measure(cli.hosts, cli.rounds, &cli.against, &peers::ensure_installed()?),
        Some(Benchmark::Bus { hosts }) => bus::measure(*hosts, cli.rounds),
        Some(Benchmark::Users) => other_users::measure(cli.rounds),
        Some(Benchmark::Contact) => first_contact::measure(cli.rounds),
        Some(Benchmark::Diff { hosts, tasks }) => diff::measure(*hosts, *tasks),
        Some(Benchmark::Earlier { program }) => earlier_build::measure(program, cli.rounds),
        Some(Benchmark::Inventory { hosts, program }) => {
            let program = program.clone().map_or_else(
                || peers::ensure_installed().map(|programs| programs.join("ansible-inventory")),
                Ok,
            )?;
            inventory::measure(*hosts, &program, cli.rounds)
        }
        Some(Benchmark::Explain { hosts }) => explain::measure(*hosts, cli.rounds),
        Some(Benchmark::Folders { files }) => directories::measure(*files),
        Some(Benchmark::Gaps(options)) => gaps::measure(options, &peers::ensure_installed()?),
        Some(Benchmark::Hostvars) => hostvars::measure(cli.rounds),
        Some(Benchmark::Install { count }) => {
            install::measure(*count, cli.rounds, &peers::ensure_installed()?.join("ansible-galaxy"))
        }
        Some(Benchmark::Link { delay }) => latency::measure(
            cli.hosts,
            Duration::from_millis(*delay),
            cli.rounds,
            &peers::ensure_installed()?,
        ),
        Some(Benchmark::Loads { part }) => {
            workloads::measure((*part).max(1), cli.rounds, &peers::ensure_installed()?)
        }
        Some(Benchmark::Machines) => machines::measure(cli.rounds),
        Some(Benchmark::Names { names }) => aliases::measure(cli.hosts, *names, cli.rounds),
        Some(Benchmark::Packages) => packages::measure(cli.rounds, &peers::ensure_installed()?),
        Some(Benchmark::Pairs) => pairs::measure(cli.rounds),
        Some(Benchmark::PythonModules) => {
            let bin_dir = peers::ensure_installed_with_collections()?;
            python_modules::measure(cli.rounds, &cli.against, &bin_dir)
        }
        Some(Benchmark::Regressions { record: true }) => regressions::record(),
        Some(Benchmark::Regressions { record: false }) => regressions::check(),
        Some(Benchmark::Roles { names }) => {
            roles::measure(names, cli.rounds, &peers::ensure_installed_with_collections()?)
        }
        Some(Benchmark::Scale { hosts }) => scale::measure(*hosts),
        Some(Benchmark::Trips { delay, tasks }) => {
            round_trips::measure(usize::from(*tasks), Duration::from_millis(*delay))
        }
        Some(Benchmark::Workers { hosts, workers }) => {
            workers::measure(*hosts, *workers, cli.rounds)
        }
        Some(Benchmark::Fleet { socket, logins }) => {
            if *logins { fleet::fake_ssh::listen(socket) } else { fleet::listen(socket) }?;
            // Serve until killed.
            loop {
                std::thread::park();
            }
        }
        Some(Benchmark::Relay { host, port, hold, bits_per_second, log }) => {
            let delay = Duration::from_micros(*hold);
            return latency::relay(host, *port, delay, *bits_per_second, log.as_deref());
        }
    };
    report::print_results(&rows?, cli.json.as_deref())
}
