//! Programs from PyPI.

use crate::hosts::cache_dir;
use crate::{Failure, conda};
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The release of Ansible that engine is compared with, along with its collections.
pub const ANSIBLE: [&str; 2] = ["ansible-core==2.22.0", "ansible==15.0.0"];

/// Returns the directory with Ansible's executables, installing them on first use.
///
/// # Errors
/// See [`ensure_venv`].
pub fn ansible_bin_dir() -> Result<PathBuf, Failure> {
    Ok(ensure_ansible_venv("ansible-15.0.0", &ANSIBLE)?.join("bin"))
}

/// Returns a cached virtual environment with these packages, creating it on first use.
///
/// # Errors
/// If there is no Python with `venv`, or PyPI does not have the packages for that version.
pub fn ensure_venv(name: &str, packages: &[&str]) -> Result<PathBuf, Failure> {
    ensure_venv_with(Path::new("python3"), name, packages)
}

/// Like [`ensure_venv`], with a Python that current versions of ansible-core support. Debian 12's
/// is too old, and the latest is too new.
///
/// # Errors
/// If Python or the packages cannot be installed.
pub fn ensure_ansible_venv(name: &str, packages: &[&str]) -> Result<PathBuf, Failure> {
    let programs = conda::ensure_installed("python-3.13", &["python=3.13"])?;
    ensure_venv_with(&programs.join("python3"), name, packages)
}

fn ensure_venv_with(python: &Path, name: &str, packages: &[&str]) -> Result<PathBuf, Failure> {
    std::fs::create_dir_all(cache_dir())?;
    let lock = File::create(cache_dir().join(format!("{name}.lock")))?;
    lock.lock()?;
    let environment = cache_dir().join(name);
    let marker = environment.join("installed");
    if marker.exists() {
        return Ok(environment);
    }
    eprintln!("installing {} (first use only)", packages.join(" and "));
    let created =
        Command::new(python).args(["-m", "venv", "--clear"]).arg(&environment).status()?;
    let installed = Command::new(environment.join("bin/pip"))
        .args(["install", "-q", "--no-compile"])
        .args(packages)
        .status()?;
    if !created.success() || !installed.success() {
        return Err(format!("{} cannot be installed from PyPI", packages.join(" and ")).into());
    }
    // Without bytecode, as under PYTHONDONTWRITEBYTECODE, Ansible would be slower than it is for its
    // users. Its loader does not read the bytecode of collections. Files that do not compile, such
    // as templates, are never imported.
    Command::new(environment.join("bin/python"))
        .args(["-m", "compileall", "-qq", "-x", "ansible_collections"])
        .arg(environment.join("lib"))
        .status()?;
    std::fs::write(marker, "")?;
    Ok(environment)
}
