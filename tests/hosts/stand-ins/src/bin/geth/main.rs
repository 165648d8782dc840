//! A stand-in for GoQuorum's `geth` with Raft. It has the same
//! options, files, ports and JSON-RPC, with real keys, real elections and a real log of members and
//! blocks, replicated between real processes.
//!
//! It imitates 24.4.1, or with [`stand_ins::release`] the release `2.2.5`.
//!
//! Unlike the original, it has no virtual machine, accepts any string as a transaction, hashes
//! JSON, and uses its own JSON-lines protocol between nodes. As with Quorum's Raft, a block is
//! created only if there are transactions. Where Quorum would hang, on a wrong node list or a start
//! before `raft_addPeer`, this program exits with an explanation. Like Quorum, it keeps running with
//! ports that differ from its enode, and as a voter whose chain no longer grows if that was deleted.

mod datadir;
mod node;
mod raft;
mod replicated;
mod rpc;
mod wire;

use clap::{Args, Parser, Subcommand};
use std::path::PathBuf;
use std::process::ExitCode;

/// A fatal error.
#[derive(Debug, thiserror::Error)]
enum Error {
    #[error("{path}: {cause}")]
    Io { path: PathBuf, cause: std::io::Error },
    #[error("{path}: {cause}")]
    Json { path: PathBuf, cause: serde_json::Error },
    #[error("cannot listen on {address}: {cause}")]
    Listen { address: String, cause: std::io::Error },
    #[error("{0}")]
    Message(String),
}

#[derive(Parser)]
#[command(name = "geth", version, about = "A stand-in for GoQuorum's geth with Raft")]
struct Cli {
    /// Data directory of the node
    #[arg(long, global = true, default_value = ".")]
    datadir: PathBuf,
    #[command(flatten)]
    options: Options,
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Args)]
struct Options {
    /// Use Raft consensus
    #[arg(long)]
    raft: bool,
    /// Port for Raft traffic
    #[arg(long, default_value_t = 50400)]
    raftport: u16,
    /// Join an existing cluster with the Raft ID it assigned to this node
    #[arg(long)]
    raftjoinexisting: Option<u16>,
    /// Milliseconds between blocks
    #[arg(long, default_value_t = 50)]
    raftblocktime: u64,
    /// Port for peer connections
    #[arg(long, default_value_t = 30303)]
    port: u16,
    /// Serve JSON-RPC over HTTP
    #[arg(long, alias = "rpc")]
    http: bool,
    #[arg(long = "http.addr", alias = "rpcaddr", default_value = "127.0.0.1")]
    http_addr: String,
    #[arg(long = "http.port", alias = "rpcport", default_value_t = 8545)]
    http_port: u16,
    /// The JSON-RPC namespaces to serve
    #[arg(
        long = "http.api",
        alias = "rpcapi",
        value_delimiter = ',',
        default_value = "eth,net,web3"
    )]
    http_api: Vec<String>,
    /// Ignored; peer discovery is not implemented
    #[arg(long = "nodiscover")]
    _nodiscover: bool,
    /// Ignored; ports are never mapped
    #[arg(long = "nat")]
    _nat: Option<String>,
    /// Ignored; peer discovery is not implemented
    #[arg(long = "bootnodes")]
    _bootnodes: Option<String>,
    /// Ignored
    #[arg(long = "identity")]
    _identity: Option<String>,
    /// Ignored; the genesis block identifies the network
    #[arg(long = "networkid")]
    _networkid: Option<u64>,
    /// Ignored
    #[arg(long = "syncmode")]
    _syncmode: Option<String>,
}

#[derive(Subcommand)]
enum Command {
    /// Write the genesis block
    Init { genesis: PathBuf },
}

fn run(cli: &Cli) -> Result<(), Error> {
    let is_release_2_2_5 = stand_ins::release::imitates("2.2.5")
        .map_err(|cause| Error::Io { path: "/proc/self/exe".into(), cause })?;
    if let Some(flag) = std::env::args().find(|word| is_release_2_2_5 && word.starts_with("--http"))
    {
        return Err(Error::Message(format!("flag provided but not defined: {flag}")));
    }
    match &cli.command {
        Some(Command::Init { genesis }) => datadir::init(&cli.datadir, genesis)
            .map(|hash| println!("Successfully wrote genesis state, hash {hash}")),
        // 2.2.5 starts without a transaction manager and fails later; 2.4 to 21.1 refuse to start.
        None if is_release_2_2_5
            && std::env::var_os("PRIVATE_CONFIG").is_none_or(|path| path.is_empty()) =>
        {
            Err(Error::Message("PRIVATE_CONFIG is not set".into()))
        }
        None => node::run(&cli.datadir, &cli.options, is_release_2_2_5),
    }
}

fn main() -> ExitCode {
    match run(&Cli::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("Fatal: {error}");
            ExitCode::FAILURE
        }
    }
}
