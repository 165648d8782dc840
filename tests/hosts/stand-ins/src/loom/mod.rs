//! A stand-in for Loom's `loom` program. It has the same commands, files and ports, with real keys
//! and connections, but its blocks are only numbers. It imitates a build of 2018, or with [`crate::release`] the
//! release `2021`.
//!
//! In addition, `GET /status` on any HTTP port reports what tests need: the peers that this node
//! has reached, the number of validators in each genesis file, and the digest of both files.

mod chain;
mod config;
mod genesis;
mod home;
mod http;
mod key;
mod peers;

use clap::{Parser, Subcommand};
use config::Build;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

/// A fatal error.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    #[error("{path}: {cause}")]
    Io { path: PathBuf, cause: std::io::Error },
    #[error("{path}: {cause}")]
    Json { path: PathBuf, cause: serde_json::Error },
    #[error("{path}: {cause}")]
    Yaml { path: PathBuf, cause: serde_yaml::Error },
    #[error("{path}: {cause}")]
    Content { path: PathBuf, cause: String },
    #[error("{0} exists already: this node is initialized")]
    Initialized(PathBuf),
    #[error("cannot listen on {address}: {cause}")]
    Listen { address: String, cause: std::io::Error },
    #[error("`{0}` is not a peer: expected tcp://ID@HOST:PORT")]
    Peer(String),
    #[error("`{0}` is not an address: expected tcp://HOST:PORT")]
    Address(String),
}

/// The commands that Loom's guide uses.
#[derive(Parser)]
#[command(
    name = "loom",
    about = "A stand-in for Loom DAppChain's node",
    disable_help_subcommand = true
)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Generate this node's keys and both genesis files
    Init {
        /// Delete the blocks, and overwrite existing keys and genesis files
        #[arg(short, long)]
        force: bool,
    },
    /// Print this node's peer ID
    Nodekey,
    /// Delete the blocks, but keep the keys and genesis files
    Reset,
    /// Run the node
    Run {
        /// Peers to stay connected to, as `tcp://ID@HOST:PORT` (comma-separated)
        #[arg(long, value_delimiter = ',')]
        persistent_peers: Vec<String>,
        /// Same as `--persistent-peers`, in the positional form of the 2018 build; the 2021 build ignores it
        #[arg(value_delimiter = ',', conflicts_with = "persistent_peers")]
        peers: Vec<String>,
    },
    /// Print the version
    Version,
}

fn run(command: Command, version: &'static str) -> Result<(), Error> {
    let home = Path::new(".");
    let is_recent = crate::release::imitates("2021")
        .map_err(|cause| Error::Io { path: "/proc/self/exe".into(), cause })?;
    let build = if is_recent { Build::Of2021 } else { Build::Of2018 };
    match command {
        Command::Init { force } => {
            home::init(home, force)?;
            home::init_tendermint(home, build)
        }
        Command::Nodekey => {
            println!("{}", home::node_key(home)?.id());
            Ok(())
        }
        Command::Reset => home::reset(home),
        Command::Run { persistent_peers, peers } => {
            let positional = if is_recent { Vec::new() } else { peers };
            peers::run(home, build, version, &[persistent_peers, positional].concat())
        }
        Command::Version => {
            println!("{version}");
            Ok(())
        }
    }
}

/// Runs the command line as the program of this `version`.
pub fn main(version: &'static str) -> ExitCode {
    match run(Cli::parse().command, version) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("Error: {error}");
            ExitCode::FAILURE
        }
    }
}
