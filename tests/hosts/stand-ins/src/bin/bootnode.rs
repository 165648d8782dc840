//! A stand-in for geth's `bootnode`: generates node keys and prints the IDs used in enodes.

use clap::Parser;
use stand_ins::geth_key::Key;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::PathBuf;
use std::process::ExitCode;

/// The options that geth's guide uses.
#[derive(Parser)]
#[command(name = "bootnode", about = "A stand-in for geth's bootnode")]
struct Cli {
    /// Generate a node key and write it to this file
    #[arg(long, value_name = "FILE", required_unless_present = "nodekey")]
    genkey: Option<PathBuf>,
    /// Read the node key from this file
    #[arg(long, value_name = "FILE")]
    nodekey: Option<PathBuf>,
    /// Print the node ID for the key
    #[arg(long, requires = "nodekey")]
    writeaddress: bool,
}

fn run(cli: &Cli) -> Result<(), String> {
    let to_message = |e: std::io::Error| e.to_string();
    if let Some(path) = &cli.genkey {
        let key = Key::generate().map_err(to_message)?;
        let file = std::fs::OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(true)
            .mode(0o600)
            .open(path);
        return file
            .and_then(|mut f| f.write_all(key.private_hex().as_bytes()))
            .map_err(|e| format!("{}: {e}", path.display()));
    }
    let path = cli.nodekey.clone().unwrap_or_default();
    let text = std::fs::read_to_string(&path).map_err(|e| format!("{}: {e}", path.display()))?;
    let key = Key::parse(&text).ok_or_else(|| format!("{}: not a key", path.display()))?;
    println!("{}", key.id());
    Ok(())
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
