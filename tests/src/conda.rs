//! Programs from conda-forge that Debian lacks, or has only in old versions.

use crate::Failure;
use crate::hosts::cache_dir;
use std::fs::File;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::process::Command;

/// Returns the `bin` directory of a cached environment with these packages, creating it on first
/// use.
///
/// # Errors
/// If micromamba is not installed, or cannot install the packages.
pub fn ensure_installed(name: &str, packages: &[&str]) -> Result<PathBuf, Failure> {
    std::fs::create_dir_all(cache_dir())?;
    let lock = File::create(cache_dir().join(format!("{name}.lock")))?;
    lock.lock()?;
    let environment = cache_dir().join(name);
    let marker = environment.join("installed");
    if marker.exists() {
        return Ok(environment.join("bin"));
    }
    if environment.exists() {
        std::fs::remove_dir_all(&environment)?;
    }
    let list = packages.join(" and ");
    eprintln!("installing {list} (first use only)");
    let created = Command::new("micromamba")
        .args(["create", "--yes", "--quiet", "--override-channels", "--channel", "conda-forge"])
        .arg("--prefix")
        .arg(&environment)
        .args(packages)
        .status();
    match created {
        Err(error) if error.kind() == ErrorKind::NotFound => Err(format!(
            "this test installs {list} from conda-forge, but `micromamba` is not on PATH"
        )
        .into()),
        Err(error) => Err(format!("cannot run micromamba: {error}").into()),
        Ok(status) if !status.success() => Err(format!("micromamba cannot install {list}").into()),
        Ok(_) => {
            std::fs::write(marker, "")?;
            Ok(environment.join("bin"))
        }
    }
}
