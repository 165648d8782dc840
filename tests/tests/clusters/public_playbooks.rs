//! Loom's public playbooks, unmodified, which may not be included in this repository. They are
//! cloned from GitHub, or from the repository that `ENGINE_LOOM_PLAYBOOKS` names.

use serde_json::Value;
use std::process::Command;
use tests::program::{agents, binary_path};
use tests::{Hosts, poll_until};

const REPOSITORY: &str = "https://github.com/loomnetwork/loom-playbooks";
const COMMIT: &str = "19382cedf0311049b7097f0c2bfa390cc2a2c6ff";
/// The host that runs `engine`, because the playbooks have tasks for their controller.
const CONTROLLER: usize = 4;

/// Sets only addresses and keys in the inventory.
fn with_addresses(inventory: &str, hosts: &Hosts) -> String {
    let mut lines: Vec<String> = Vec::new();
    let mut index = 0;
    for line in inventory.lines() {
        let indent = &line[..line.len() - line.trim_start().len()];
        if line.trim_start().starts_with("ansible_host:") {
            lines.push(format!("{indent}ansible_host: {}", hosts.address(index)));
        } else if line.trim_start().starts_with("private_ip:") {
            lines.push(format!("{indent}private_ip: {}", hosts.address(index)));
            index += 1;
        } else if line.trim_start().starts_with("ansible_ssh_common_args:") {
            lines.push(format!("{indent}ansible_user: ubuntu"));
        } else {
            lines.push(line.to_owned());
        }
    }
    lines.join("\n") + "\n"
}

#[test]
#[ignore = "needs test hosts and a repository from GitHub"]
fn loom_playbooks_run_unmodified() {
    let source = std::env::var("ENGINE_LOOM_PLAYBOOKS").unwrap_or_else(|_| REPOSITORY.to_owned());
    let hosts = Hosts::for_test(5, &[]);
    let root = hosts.root(CONTROLLER);
    let work = root.join("root/playbooks");
    let run = |command: &mut Command| assert!(command.status().unwrap().success(), "{command:?}");
    run(Command::new("git").args(["clone", "-q", &source]).arg(&work));
    run(Command::new("git").args(["checkout", "-q", COMMIT]).current_dir(&work));
    run(Command::new("cp").arg(binary_path("engine")).args(agents()).arg(root.join("usr/bin")));
    run(Command::new("cp").args([hosts.key(), hosts.known_hosts(), root.join("root/.ssh")]));
    let inventory = std::fs::read_to_string(work.join("inventory.yml")).unwrap();
    std::fs::write(work.join("inventory.yml"), with_addresses(&inventory, &hosts)).unwrap();
    // The playbooks' first task downloads the binary unless it exists.
    std::fs::copy(binary_path("loom"), root.join("root/loom")).unwrap();
    hosts.sh(CONTROLLER, "cp loom /tmp/loom-test");
    hosts.sh(
        CONTROLLER,
        "cd playbooks && engine apply --yes -i inventory.yml loom-playbook.yml -e loom_build=test",
    );
    for index in 0..4 {
        let status = poll_until(|| {
            let output = hosts.run(index, "curl -sS --max-time 5 http://127.0.0.1:9999/status");
            let status: Value = serde_json::from_slice(&output.unwrap().stdout).ok()?;
            (status["peers"].as_array()?.len() == 3).then_some(status)
        });
        assert_eq!(status.expect("three peers")["validators"], 4);
    }
}
