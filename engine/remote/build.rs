//! Embeds the agents in the directory `ENGINE_AGENTS`, if that is set, and identifies the agents'
//! sources.
//!
//! Without `ENGINE_AGENTS`, the program uses the `engine-agent` and `engine-core-agent` that Cargo
//! builds beside it.

use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256};
use std::error::Error;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The size in bytes above which the compressed full agent causes a warning.
const MAX_FULL_AGENT_BYTES: u64 = 6_000_000;
/// The same limit for the core agent, which the first task waits for.
const MAX_CORE_AGENT_BYTES: u64 = 3_500_000;

fn main() -> Result<(), Box<dyn Error>> {
    let out = PathBuf::from(std::env::var("OUT_DIR")?);
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rerun-if-env-changed=ENGINE_AGENTS");
    println!("cargo::rustc-env=ENGINE_AGENT_BUILD_ID={}", agent_build_id()?);
    let mut embedded = Vec::new();
    for (name, file) in prebuilt_agents()? {
        embedded.push(embed_agents(
            &name,
            &file,
            &file.with_file_name(format!("engine-core-agent-{name}")),
            &out,
        )?);
    }
    std::fs::write(out.join("agents.rs"), format!("&[{}]", embedded.join(", ")))?;
    Ok(())
}

/// Returns the version and a digest of the agents' sources. `cargo build --bin engine` leaves older
/// agents in place, and the program must not send those. A published crate has no workspace around
/// it; its version alone identifies the sources.
fn agent_build_id() -> Result<String, Box<dyn Error>> {
    let workspace = Path::new(&std::env::var("CARGO_MANIFEST_DIR")?).join("../..");
    let mut digest = Sha256::new();
    if workspace.join("modules/protocol").is_dir() {
        for source in agent_sources(&workspace)? {
            println!("cargo::rerun-if-changed={}", source.display());
            hash_contents(&source, &mut digest)?;
        }
    }
    Ok(format!(
        "{}-{}",
        std::env::var("CARGO_PKG_VERSION")?,
        HEXLOWER.encode(&digest.finalize()[..8])
    ))
}

/// Returns the lock file and the source directories of all crates under `modules/`.
fn agent_sources(workspace: &Path) -> std::io::Result<Vec<PathBuf>> {
    let mut sources = vec![workspace.join("Cargo.lock"), workspace.join("modules/src")];
    for entry in std::fs::read_dir(workspace.join("modules"))? {
        sources.push(entry?.path().join("src"));
    }
    sources.retain(|source| source.exists());
    sources.sort();
    Ok(sources)
}

fn hash_contents(path: &Path, digest: &mut Sha256) -> std::io::Result<()> {
    if path.is_file() {
        digest.update(std::fs::read(path)?);
    } else if path.is_dir() {
        let mut entries = std::fs::read_dir(path)?
            .map(|entry| Ok(entry?.path()))
            .collect::<std::io::Result<Vec<_>>>()?;
        entries.sort();
        entries.iter().try_for_each(|entry| hash_contents(entry, digest))?;
    }
    Ok(())
}

/// Returns the architecture and path of each agent in the directory `ENGINE_AGENTS`: files such as
/// `engine-agent-aarch64`.
fn prebuilt_agents() -> Result<Vec<(String, PathBuf)>, Box<dyn Error>> {
    let Some(directory) =
        std::env::var_os("ENGINE_AGENTS").filter(|directory| !directory.is_empty())
    else {
        return Ok(Vec::new());
    };
    println!("cargo::rerun-if-changed={}", directory.display());
    let mut found = Vec::new();
    for entry in std::fs::read_dir(&directory)
        .map_err(|e| format!("ENGINE_AGENTS names the directory `{}`: {e}", directory.display()))?
    {
        let path = entry?.path();
        if let Some(name) =
            path.file_name().and_then(|name| name.to_str()?.strip_prefix("engine-agent-"))
        {
            found.push((name.to_owned(), path.clone()));
        }
    }
    found.sort();
    Ok(found)
}

/// Returns those of `--offline`, `--locked` and `--frozen` that the outer cargo was given, for the
/// inner one. They are read from its command line, since cargo does not pass them to build scripts.
fn inherited_cargo_flags() -> Vec<String> {
    let line = std::fs::read(format!("/proc/{}/cmdline", std::os::unix::process::parent_id()))
        .unwrap_or_default();
    let args = line.split(|byte| *byte == 0).map(|word| String::from_utf8_lossy(word).into_owned());
    args.take_while(|word| word != "--")
        .filter(|word| matches!(word.as_str(), "--offline" | "--locked" | "--frozen"))
        .collect()
}

/// Compresses a full agent, and its core agent if that file exists. Returns the Rust expression
/// that embeds them in `src/startup/executable.rs`.
fn embed_agents(
    machine: &str,
    full: &Path,
    core: &Path,
    out: &Path,
) -> Result<String, Box<dyn Error>> {
    let core = match core.is_file() {
        true => format!(
            "Some(&EmbeddedAgent {{ {}, core: None }})",
            compress_agent(machine, ("core", MAX_CORE_AGENT_BYTES), core, out)?
        ),
        false => "None".to_owned(),
    };
    Ok(format!(
        "EmbeddedAgent {{ {}, core: {core} }}",
        compress_agent(machine, ("full", MAX_FULL_AGENT_BYTES), full, out)?
    ))
}

/// Compresses an agent, warns if it exceeds `limit` bytes, and returns the Rust source of its
/// `EmbeddedAgent` fields: machine, hash, size and both archives.
fn compress_agent(
    machine: &str,
    (kind, limit): (&str, u64),
    agent: &Path,
    out: &Path,
) -> Result<String, Box<dyn Error>> {
    let bytes = std::fs::read(agent)?;
    let [zstd, xz] = ["zst", "xz"].map(|form| out.join(format!("{machine}-{kind}.{form}")));
    pack(machine, agent, [&zstd, &xz], out)?;
    let packed = std::fs::metadata(&zstd)?.len();
    if packed > limit {
        println!(
            "cargo::warning=the {kind} agent for {machine} is {packed} bytes compressed, above the limit of {limit}"
        );
    }
    let hash: String = Sha256::digest(&bytes).iter().map(|byte| format!("{byte:02x}")).collect();
    let size = bytes.len();
    Ok(format!(
        "machine: {machine:?}, hash: {hash:?}, size: {size}, zstd: include_bytes!({zstd:?}), xz: include_bytes!({xz:?})"
    ))
}

/// Runs `engine-packer` to compress an agent to the zstd and xz files in `forms`. The packer runs
/// on the build host, whatever the target is.
fn pack(machine: &str, agent: &Path, forms: [&Path; 2], out: &Path) -> Result<(), Box<dyn Error>> {
    let packer = Path::new(&std::env::var("CARGO_MANIFEST_DIR")?).join("../packer");
    println!("cargo::rerun-if-changed={}", packer.display());
    let directory = out.join("packer");
    let mut run = Command::new(std::env::var("CARGO")?);
    run.args(["run", "--quiet", "--release", "--target", &std::env::var("HOST")?])
        .args(inherited_cargo_flags());
    run.arg("--manifest-path")
        .arg(packer.join("Cargo.toml"))
        .arg("--target-dir")
        .arg(&directory)
        .env("CARGO_BUILD_BUILD_DIR", &directory);
    run.args(["--", machine]).arg(agent).args(forms);
    // These flags may be meant for the cross-compilation target.
    for variable in ["CARGO_ENCODED_RUSTFLAGS", "RUSTFLAGS", "RUSTC_WORKSPACE_WRAPPER"] {
        run.env_remove(variable);
    }
    if !run.stdin(Stdio::null()).stdout(Stdio::null()).status()?.success() {
        return Err("cannot compress the agent; see the error above".into());
    }
    Ok(())
}
