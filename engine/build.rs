//! Finds the commit for `engine --version`, and links the programs statically on Linux.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The number of a commit ID's digits that `--version` shows.
const COMMIT_DIGITS: usize = 12;

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=build.rs");
    let mut version = std::env::var("CARGO_PKG_VERSION")?;
    // A new commit recompiles this package, which development builds should not wait for.
    let is_optimised = std::env::var("OPT_LEVEL")? != "0";
    if let Some(commit) = archived_commit().or_else(|| is_optimised.then(checked_out_commit)?) {
        version += &format!(" ({commit:.COMMIT_DIGITS$})");
    }
    println!("cargo::rustc-env=ENGINE_BUILD_VERSION={version}");
    if std::env::var("CARGO_CFG_TARGET_OS")? == "linux" && !is_static() {
        link_statically(&PathBuf::from(std::env::var("OUT_DIR")?))?;
    }
    Ok(())
}

/// Returns the commit that a source archive or a published crate was made from.
fn archived_commit() -> Option<String> {
    println!("cargo::rerun-if-changed=archived-commit");
    let text = std::fs::read_to_string("archived-commit").ok()?;
    let commit = text.trim();
    let is_commit = !commit.is_empty() && commit.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_commit.then(|| commit.to_owned())
}

/// Returns the workspace's commit, and makes Cargo run this script again when that changes.
fn checked_out_commit() -> Option<String> {
    let commit = git(&["rev-parse", "--verify", "HEAD"])?;
    let git_path = |name: &str| git(&["rev-parse", "--git-path", name]).map(PathBuf::from);
    let mut watched = vec![git_path("HEAD")?, git_path("reftable")?];
    watched.push(Path::new(&git(&["rev-parse", "--git-common-dir"])?).join("reftable"));
    if let Some(branch) = git(&["symbolic-ref", "--quiet", "HEAD"]) {
        // A packed branch has no file until its next commit.
        watched.push(git_path(&branch)?.ancestors().find(|path| path.exists())?.to_owned());
    }
    // Cargo would treat a missing path as changed in every build.
    for path in watched.iter().filter(|path| path.exists()) {
        println!("cargo::rerun-if-changed={}", path.display());
    }
    Some(commit)
}

/// Returns git's output, or `None` if git is not installed or the workspace is not a clone.
fn git(arguments: &[&str]) -> Option<String> {
    // Without `--git-dir`, git would find another project's repository around a copy of the sources.
    let output = Command::new("git").arg("--git-dir=../.git").args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

/// Returns true if `crt-static` is enabled, as it is by the repository's `.cargo/config.toml`.
fn is_static() -> bool {
    std::env::var("CARGO_CFG_TARGET_FEATURE")
        .is_ok_and(|features| features.split(',').any(|feature| feature == "crt-static"))
}

/// Links statically without `crt-static`, because `cargo install --git` ignores the repository's
/// Cargo configuration. rustc asks the linker for the shared system libraries, so this puts a
/// directory with only static ones first in the search path.
fn link_statically(out: &Path) -> Result<(), Box<dyn Error>> {
    if std::env::var("CARGO_CFG_TARGET_ENV")? != "gnu"
        || std::env::var("HOST")? != std::env::var("TARGET")?
    {
        return Ok(());
    }
    let directory = out.join("static");
    std::fs::create_dir_all(&directory)?;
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
        // For a library that it cannot find, the compiler prints the bare name.
        if !found.contains('/') {
            println!(
                "cargo::warning=lib{library}.a was not found, so the program will need this version of the C library or a newer one; install glibc-static"
            );
            return Ok(());
        }
        std::fs::write(directory.join(format!("lib{name}.a")), format!("INPUT({found})"))?;
    }
    println!("cargo::rustc-link-arg-bins=-L{}", directory.display());
    println!("cargo::rustc-link-arg-bins=-static-pie");
    Ok(())
}
