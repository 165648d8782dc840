//! Links the programs statically on Linux.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::process::Command;

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=build.rs");
    if std::env::var("CARGO_CFG_TARGET_OS")? == "linux" && !is_static() {
        link_statically(&PathBuf::from(std::env::var("OUT_DIR")?))?;
    }
    Ok(())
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
