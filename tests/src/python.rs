//! Programs from PyPI that engine is compared with.

use crate::Failure;
use crate::hosts::cache_dir;
use std::path::PathBuf;
use std::process::Command;

/// The release of Ansible that engine is compared with, along with its collections.
pub const ANSIBLE: [&str; 2] = ["ansible-core==2.21.5", "ansible==14.5.0"];

/// Returns the directory with Ansible's executables, installing them on first use.
///
/// # Errors
/// See [`ensure_venv`].
pub fn ansible_bin_dir() -> Result<PathBuf, Failure> {
    Ok(ensure_venv("ansible-14.5.0", &ANSIBLE)?.join("bin"))
}

/// Returns a cached virtual environment with these packages, creating it on first use.
///
/// # Errors
/// If there is no Python with `venv`, or PyPI does not have the packages for that version.
pub fn ensure_venv(name: &str, packages: &[&str]) -> Result<PathBuf, Failure> {
    let environment = cache_dir().join(name);
    let marker = environment.join("installed");
    if marker.exists() {
        return Ok(environment);
    }
    // Prefer the newest Python, because current versions of ansible-core need 3.12.
    let has_venv = |python: &&str| {
        Command::new(python)
            .args(["-c", "import venv"])
            .output()
            .is_ok_and(|output| output.status.success())
    };
    let python = ["python3.14", "python3.13", "python3.12", "python3"].into_iter().find(has_venv);
    let python = python.ok_or("no Python with the `venv` module was found")?;
    eprintln!("installing {} (first use only)", packages.join(" and "));
    let created =
        Command::new(python).args(["-m", "venv", "--clear"]).arg(&environment).status()?;
    let installed = Command::new(environment.join("bin/pip"))
        .args(["install", "-q"])
        .args(packages)
        .status()?;
    if !created.success() || !installed.success() {
        return Err(format!("{} cannot be installed from PyPI", packages.join(" and ")).into());
    }
    std::fs::write(marker, "")?;
    Ok(environment)
}
