//! Packages a compiled binary as a tar archive with an install script, .deb, .rpm, wheel, container
//! image and Homebrew formula. The output is reproducible for a given binary and timestamp.

mod archive;
mod contents;
mod deb;
mod formula;
mod image;
mod install_script;
mod redhat;
mod sbom;
mod target;
mod version;
mod wheel;

use clap::Parser;
use contents::Contents;
use sha2::{Digest, Sha256};
use std::error::Error;
use std::path::{Path, PathBuf};
use target::Target;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

const VERSION: &str = env!("CARGO_PKG_VERSION");
const SUMMARY: &str = "Plans and applies Ansible playbooks without Python";
const DESCRIPTION: &str = "Shows what would change on Linux hosts, and applies the reviewed plan.";
const LICENCE: &str = env!("CARGO_PKG_LICENSE");

/// Build release packages from a compiled `engine` binary.
#[derive(Parser)]
struct Options {
    /// Binary to package, built for the target
    #[arg(long)]
    program: PathBuf,
    /// Rust target triple of the binary
    #[arg(long)]
    target: String,
    /// Binary of the same version that runs on this machine, used to generate man pages and
    /// completions [default: the `--program` binary]
    #[arg(long)]
    speaker: Option<PathBuf>,
    /// Unix timestamp for all files in the packages
    #[arg(long, env = "SOURCE_DATE_EPOCH")]
    date: u32,
    /// URL of the repository that will publish the packages; without it, there is no Homebrew formula
    #[arg(long, value_parser = parse_url)]
    address: Option<String>,
    /// Tar archive of the container image's base file system, which should include ssh
    #[arg(long)]
    base: Option<PathBuf>,
    /// Output directory
    #[arg(long)]
    into: PathBuf,
}

/// Accepts only URLs that are safe to publish, and to quote in shell and Ruby code.
fn parse_url(text: &str) -> std::result::Result<String, &'static str> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-._~:/%+".contains(c);
    if (text.starts_with("https://") || text.starts_with("http://")) && text.chars().all(is_plain) {
        Ok(text.trim_end_matches('/').to_owned())
    } else {
        Err("expected an HTTP or HTTPS URL without a login, query or special characters")
    }
}

/// Builds every package for one target. `options.speaker` is a build of `engine` that runs on this
/// machine.
fn main() -> Result<()> {
    let options = Options::parse();
    let target = Target::of(&options.target)?;
    std::fs::create_dir_all(&options.into)?;
    let contents = Contents::gather(
        &options.program,
        options.speaker.as_deref().unwrap_or(&options.program),
        options.date,
    )?;
    let name = format!("engine-{VERSION}-{}", options.target);
    let mut packages = vec![(format!("{name}.tar.gz"), archive::build(&name, &contents)?)];
    if let Some(linux) = &target.linux {
        packages.push((
            format!("engine_{VERSION}_{}.deb", linux.debian),
            deb::build(linux.debian, &contents)?,
        ));
        packages.push((
            format!("engine-{VERSION}-1.{}.rpm", linux.redhat),
            redhat::build(linux.redhat, &contents)?,
        ));
        let base = options.base.as_deref().map(std::fs::read).transpose()?;
        packages.push((
            format!("engine-{VERSION}-{}.oci.tar", linux.container),
            image::build(linux.container, base, &contents)?,
        ));
    }
    packages.push((wheel::file_name(target.wheel)?, wheel::build(target.wheel, &contents)?));
    packages.push((format!("{name}.cdx.json"), sbom::build(&options.target, options.date)?));
    packages.push(("install.sh".into(), install_script::build(options.address.as_deref()).into()));
    for (name, bytes) in packages {
        std::fs::write(options.into.join(name), bytes)?;
    }
    if let Some(url) = &options.address {
        formula::write(&options.into, url)?;
    }
    write_checksums(&options.into)
}

/// Writes the checksums of all packages in `directory`, in sha256sum(1) format.
fn write_checksums(directory: &Path) -> Result<()> {
    const SUMS: &str = "SHA256SUMS";
    let mut lines = Vec::new();
    for entry in std::fs::read_dir(directory)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if name != SUMS && entry.file_type()?.is_file() {
            lines.push((format!("{}  {name}\n", sha256_hex(&std::fs::read(entry.path())?)), name));
        }
    }
    lines.sort_by(|a, b| a.1.cmp(&b.1));
    Ok(std::fs::write(
        directory.join(SUMS),
        lines.into_iter().map(|(line, _)| line).collect::<String>(),
    )?)
}

/// SHA-256 in hex.
fn sha256_hex(bytes: &[u8]) -> String {
    Sha256::digest(bytes).iter().map(|byte| format!("{byte:02x}")).collect()
}
