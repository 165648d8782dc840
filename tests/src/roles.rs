//! Popular roles and the packages that they install, as prepared by `tests/roles/take`.

use crate::program::repository_root;
use crate::{Failure, Hosts};
use std::path::PathBuf;
use std::process::Command;

/// The package directory on the hosts.
const PACKAGE_DIR: &str = "/opt/packages";

/// Lists the role playbooks whose names start with one of `wanted`, or all of them if it is empty.
pub fn playbooks(wanted: &[String]) -> Result<Vec<PathBuf>, Failure> {
    let entries = std::fs::read_dir(repository_root().join("tests/roles"))?
        .flatten()
        .map(|entry| entry.path());
    let mut found: Vec<PathBuf> =
        entries.filter(|path| path.extension().is_some_and(|ending| ending == "yaml")).collect();
    found.retain(|path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        wanted.is_empty() || wanted.iter().any(|start| name.starts_with(start.as_str()))
    });
    found.sort();
    Ok(found)
}

/// Copies the roles' packages to a host and makes them its only apt source.
pub fn provide_packages(hosts: &Hosts, host: usize) -> Result<(), Failure> {
    let packages = std::env::var_os("ENGINE_PACKAGES")
        .ok_or("set ENGINE_PACKAGES to a package directory created by `tests/roles/take`")?;
    let copied = Command::new("cp")
        .arg("-rT")
        .arg(packages)
        .arg(hosts.root(host).join(PACKAGE_DIR.trim_start_matches('/')))
        .status()?;
    if !copied.success() {
        return Err("the packages cannot be copied to the hosts".into());
    }
    let source = format!("deb [trusted=yes] file:{PACKAGE_DIR} ./");
    hosts.sh(host, &format!("rm -f /etc/apt/sources.list.d/*; echo '{source}' >/etc/apt/sources.list; apt-get -q update 2>&1"));
    Ok(())
}
