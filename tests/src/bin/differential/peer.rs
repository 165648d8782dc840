//! The two programs being compared, each with its own host: engine, and ansible-core with its
//! collections.

use crate::Failure;
use ::tests::Hosts;
use ::tests::program::{binary_path, repository_root};
use ::tests::python;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The program that runs a playbook.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tool {
    Ansible,
    Engine,
}

impl Tool {
    /// The index of the program's host.
    pub(crate) fn host(self) -> usize {
        match self {
            Tool::Ansible => 0,
            Tool::Engine => 1,
        }
    }
}

/// Writes an inventory for one host. Both hosts are named `target`, so that playbooks cannot
/// distinguish them.
fn inventory(hosts: &Hosts, host: usize) -> Result<PathBuf, Failure> {
    let path = hosts.directory().join(format!("target-{host}.ini"));
    let (key, known_hosts) = (hosts.key(), hosts.known_hosts());
    let text = format!(
        "target ansible_host={} ansible_user=root ansible_ssh_private_key_file={} ansible_ssh_common_args='-o UserKnownHostsFile={}' fetched={}\n",
        hosts.address(host),
        key.display(),
        known_hosts.display(),
        hosts.directory().join(format!("fetched-{host}")).display()
    );
    std::fs::write(&path, text)?;
    Ok(path)
}

/// Applies a playbook and returns whether it succeeded, and the tail of the output.
pub(crate) fn apply(tool: Tool, hosts: &Hosts, playbook: &Path) -> Result<(bool, String), Failure> {
    let (code, output) = run(tool, hosts, playbook, &["apply", "--yes"])?;
    Ok((code == Some(0), output))
}

/// Runs a playbook and returns the exit code and the tail of the output. `engine_args` is engine's
/// subcommand and options; Ansible ignores it.
pub(crate) fn run(
    tool: Tool,
    hosts: &Hosts,
    playbook: &Path,
    engine_args: &[&str],
) -> Result<(Option<i32>, String), Failure> {
    let home = hosts.directory().join("home");
    std::fs::create_dir_all(&home)?;
    let inventory = inventory(hosts, tool.host())?;
    let mut command = match tool {
        Tool::Ansible => Command::new(python::ansible_bin_dir()?.join("ansible-playbook")),
        Tool::Engine => Command::new(binary_path("engine")),
    };
    if tool == Tool::Engine {
        command.args(engine_args);
    }
    command.arg("-i").arg(inventory).arg(playbook);
    command
        .current_dir(repository_root().join("tests/differential"))
        .env("HOME", home)
        .stdin(Stdio::null());
    command
        .env("ANSIBLE_PIPELINING", "True")
        .env("ANSIBLE_PYTHON_INTERPRETER", "/usr/bin/python3")
        .env("ANSIBLE_NOCOLOR", "1");
    if let Some(roles) = std::env::var_os("ENGINE_ROLES") {
        command.env("ANSIBLE_ROLES_PATH", roles);
    }
    let output = command.output()?;
    let printed = String::from_utf8_lossy(&output.stdout).into_owned()
        + &String::from_utf8_lossy(&output.stderr);
    let tail: Vec<&str> = printed.lines().rev().take(25).collect();
    Ok((
        output.status.code(),
        tail.into_iter().rev().map(|line| format!("    | {line}\n")).collect(),
    ))
}
