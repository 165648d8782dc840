//! A stand-in for Loom's closed-source `loom` program. It has the same commands, files and ports,
//! with real keys and connections but no chain.
//!
//! In addition, `GET /status` on the query port reports what tests need: the peers that this node
//! has reached, the number of validators in each genesis file, and the digest of both files.

mod config;
mod home;
mod http;
mod key;
mod peers;

use clap::{Parser, Subcommand};
use std::path::PathBuf;
use std::process::ExitCode;

/// A fatal error.
#[derive(Debug, thiserror::Error)]
enum Error {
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
    #[error("`{0}` is not a peer: tcp://ID@HOST:PORT is")]
    Peer(String),
    #[error("`{0}` is not an address: tcp://HOST:PORT is")]
    Address(String),
}

/// The commands that Loom's guide uses.
#[derive(Parser)]
#[command(
    name = "loom",
    version,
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
        /// Data directory of the node
        #[arg(long, default_value = ".")]
        home: PathBuf,
        /// Overwrite existing keys and genesis files
        #[arg(short, long)]
        force: bool,
    },
    /// Print this node's peer ID
    Nodekey {
        /// Data directory of the node
        #[arg(long, default_value = ".")]
        home: PathBuf,
    },
    /// Run the node
    Run {
        /// Data directory of the node
        #[arg(long, default_value = ".")]
        home: PathBuf,
        /// Peers to stay connected to, as `tcp://ID@HOST:PORT` (comma-separated)
        #[arg(long, value_delimiter = ',')]
        persistent_peers: Vec<String>,
        /// Same as `--persistent-peers`, in the positional form that old builds use
        #[arg(value_delimiter = ',', conflicts_with = "persistent_peers")]
        peers: Vec<String>,
    },
    /// Print the version
    Version,
}

fn run(command: Command) -> Result<(), Error> {
    match command {
        Command::Init { home, force } => home::init(&home, force),
        Command::Nodekey { home } => {
            println!("{}", home::node_key(&home)?.id());
            Ok(())
        }
        Command::Run { home, persistent_peers, peers } => {
            peers::run(&home, &[persistent_peers, peers].concat())
        }
        Command::Version => {
            println!("{}", env!("CARGO_PKG_VERSION"));
            Ok(())
        }
    }
}

fn main() -> ExitCode {
    match run(Cli::parse().command) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("Error: {error}");
            ExitCode::FAILURE
        }
    }
}
