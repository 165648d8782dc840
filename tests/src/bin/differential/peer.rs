//! The two programs being compared, each with its own host: engine, and ansible-core with its
//! collections.

use crate::Failure;
use ::tests::hosts::Kind;
use ::tests::program::{binary_path, repository_root};
use host::command::quoted;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use tests::{Hosts, python};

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
        "target ansible_host={} ansible_user={} ansible_ssh_private_key_file={} ansible_ssh_common_args='-o UserKnownHostsFile={}' fetched={}\n",
        hosts.address(host),
        hosts.kind().login(),
        key.display(),
        known_hosts.display(),
        hosts.directory().join(format!("fetched-{host}")).display()
    );
    std::fs::write(&path, text)?;
    Ok(path)
}

/// Returns the option that makes tasks run as root on this kind of host.
fn become_option(hosts: &Hosts) -> Option<&'static str> {
    (hosts.kind().login() != "root").then_some("--become")
}

/// Returns a shell command that plans a playbook on ansible-core's host. It prints the plan unless
/// the plan is empty.
pub(crate) fn plan_on_ansible_host(hosts: &Hosts, playbook: &Path) -> Result<String, Failure> {
    let [engine, inventory, playbook] =
        [binary_path("engine"), inventory(hosts, Tool::Ansible.host())?, playbook.to_owned()]
            .map(|path| quoted(&path.to_string_lossy()));
    let option = become_option(hosts).unwrap_or_default();
    Ok(format!(
        r#"plan=$({engine} plan --detailed-exitcode {option} -i {inventory} {playbook} 2>&1) || printf 'exit %s\n%s' $? "$plan""#
    ))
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
    command.arg("-i").arg(inventory).arg(playbook).args(become_option(hosts));
    // Pipelining leaves sudo without the terminal that `requiretty` demands.
    let pipelining = if hosts.kind() == Kind::Hardened { "False" } else { "True" };
    command
        .current_dir(repository_root().join("tests/differential"))
        .env("HOME", home)
        .stdin(Stdio::null());
    command
        .env("ANSIBLE_PIPELINING", pipelining)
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
