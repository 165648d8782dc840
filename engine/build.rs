//! Embeds the agents in the directory `ENGINE_AGENTS`, if that is set, identifies the agents'
//! sources, and links the program statically.
//!
//! Without `ENGINE_AGENTS`, the program uses the `engine-agent` and `engine-core-agent` that Cargo
//! builds beside it.

use sha2::{Digest, Sha256};
use std::error::Error;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// How large the full agent may be on its way to a host, bytes.
const AGENT_LIMIT: u64 = 4 << 20;
/// The same of the core agent, which the first task waits for.
const CORE_LIMIT: u64 = 2 << 20;

fn main() -> Result<(), Box<dyn Error>> {
    let out = PathBuf::from(std::env::var("OUT_DIR")?);
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rerun-if-env-changed=ENGINE_AGENTS");
    let linux = std::env::var("CARGO_CFG_TARGET_OS")? == "linux";
    if linux && !is_static() {
        link_statically(&out)?;
    }
    println!("cargo::rustc-env=ENGINE_AGENT_BUILD_ID={}", agent_build_id()?);
    let mut carried = Vec::new();
    for (name, file) in prebuilt_agents()? {
        carried.push(carry_both(
            &name,
            &file,
            &file.with_file_name(format!("engine-core-agent-{name}")),
            &out,
        )?);
    }
    std::fs::write(out.join("agents.rs"), format!("&[{}]", carried.join(", ")))?;
    Ok(())
}

/// Returns the version and a digest of the agents' sources. `cargo build --bin engine` leaves older
/// agents in place, and the program must not send those. A published crate has no workspace around
/// it; its version alone identifies the sources.
fn agent_build_id() -> Result<String, Box<dyn Error>> {
    let workspace = Path::new(&std::env::var("CARGO_MANIFEST_DIR")?).join("..");
    let mut digest = Sha256::new();
    if workspace.join("modules/protocol").is_dir() {
        for source in ["Cargo.lock", "modules/src", "modules/host/src", "modules/protocol/src"]
            .map(|source| workspace.join(source))
        {
            println!("cargo::rerun-if-changed={}", source.display());
            hash_contents(&source, &mut digest)?;
        }
    }
    Ok(format!("{}-{:.16x}", std::env::var("CARGO_PKG_VERSION")?, digest.finalize()))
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

/// Returns the architecture and path of each agent in the folder `ENGINE_AGENTS`: files such as
/// `engine-agent-aarch64`.
fn prebuilt_agents() -> Result<Vec<(String, PathBuf)>, Box<dyn Error>> {
    let Some(folder) = std::env::var_os("ENGINE_AGENTS").filter(|folder| !folder.is_empty()) else {
        return Ok(Vec::new());
    };
    println!("cargo::rerun-if-changed={}", folder.display());
    let mut found = Vec::new();
    for entry in std::fs::read_dir(&folder)
        .map_err(|e| format!("ENGINE_AGENTS names the folder `{}`: {e}", folder.display()))?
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

/// Returns true if the compiler was told to link the C library into the program, as the settings of
/// the repository do.
fn is_static() -> bool {
    std::env::var("CARGO_CFG_TARGET_FEATURE")
        .is_ok_and(|features| features.split(',').any(|feature| feature == "crt-static"))
}

/// Has the program linked statically though the compiler was not told to: `cargo install --git`
/// reads no settings of the repository. The compiler names the C library and its kin as shared
/// ones, so a folder is put before the linker's own in which there are only static ones.
fn link_statically(out: &Path) -> Result<(), Box<dyn Error>> {
    if std::env::var("CARGO_CFG_TARGET_ENV")? != "gnu"
        || std::env::var("HOST")? != std::env::var("TARGET")?
    {
        return Ok(());
    }
    let folder = out.join("static");
    std::fs::create_dir_all(&folder)?;
    for (name, library) in [
        ("c", "c"),
        ("m", "m"),
        ("rt", "rt"),
        ("pthread", "pthread"),
        ("util", "util"),
        ("dl", "dl"),
        ("gcc_s", "gcc_eh"),
    ] {
        let found =
            Command::new("cc").arg(format!("-print-file-name=lib{library}.a")).output()?.stdout;
        let found = String::from_utf8(found)?.trim().to_owned();
        // The compiler returns the bare name of what it does not find.
        if !found.contains('/') {
            println!(
                "cargo::warning=there is no lib{library}.a here, so the program runs only where the C library is as new: install glibc-static"
            );
            return Ok(());
        }
        std::fs::write(folder.join(format!("lib{name}.a")), format!("INPUT({found})"))?;
    }
    println!("cargo::rustc-link-arg-bins=-L{}", folder.display());
    println!("cargo::rustc-link-arg-bins=-static-pie");
    Ok(())
}

/// Returns those of `--offline`, `--locked` and `--frozen` that the outer cargo was given, for the
/// inner one. They are read from its command line, since cargo does not tell build scripts.
fn inherited_cargo_flags() -> Vec<String> {
    let line = std::fs::read(format!("/proc/{}/cmdline", std::os::unix::process::parent_id()))
        .unwrap_or_default();
    let words =
        line.split(|byte| *byte == 0).map(|word| String::from_utf8_lossy(word).into_owned());
    words
        .take_while(|word| word != "--")
        .filter(|word| matches!(word.as_str(), "--offline" | "--locked" | "--frozen"))
        .collect()
}

/// Compresses a full agent, and its core agent if that file exists. Returns the Rust expression
/// that embeds them in `remote/startup/executable.rs`.
fn carry_both(
    machine: &str,
    full: &Path,
    core: &Path,
    out: &Path,
) -> Result<String, Box<dyn Error>> {
    let core = match core.is_file() {
        true => format!(
            "Some(&Carried {{ {}, core: None }})",
            carry(machine, ("core", CORE_LIMIT), core, out)?
        ),
        false => "None".to_owned(),
    };
    Ok(format!("Carried {{ {}, core: {core} }}", carry(machine, ("full", AGENT_LIMIT), full, out)?))
}

/// Compresses an agent, warns if it exceeds `limit` bytes, and returns the Rust source of its
/// `Carried` fields: machine, hash, size and both archives.
fn carry(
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
            "cargo::warning=the {kind} agent for {machine} takes {packed} bytes on its way to each host, more than the {limit} that it may take"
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
    let packer = Path::new(&std::env::var("CARGO_MANIFEST_DIR")?).join("packer");
    println!("cargo::rerun-if-changed={}", packer.display());
    let folder = out.join("packer");
    let mut run = Command::new(std::env::var("CARGO")?);
    run.args(["run", "--quiet", "--release", "--target", &std::env::var("HOST")?])
        .args(inherited_cargo_flags());
    run.arg("--manifest-path")
        .arg(packer.join("Cargo.toml"))
        .arg("--target-dir")
        .arg(&folder)
        .env("CARGO_BUILD_BUILD_DIR", &folder);
    run.args(["--", machine]).arg(agent).args(forms);
    // Flags may be for the other machine.
    for given in ["CARGO_ENCODED_RUSTFLAGS", "RUSTFLAGS", "RUSTC_WORKSPACE_WRAPPER"] {
        run.env_remove(given);
    }
    if !run.stdin(Stdio::null()).stdout(Stdio::null()).status()?.success() {
        return Err("the agent cannot be packed: the reason stands above".into());
    }
    Ok(())
}
