//! Compares how each program changes a host when it runs a whole playbook.

use crate::peer::{Tool, apply};
use crate::{Failure, IGNORED_PATHS};
use ::tests::Hosts;
use ::tests::host_state::HostState;
use ::tests::program::repository_root;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// Lists the playbooks whose names start with one of `wanted`, or all playbooks if it is empty.
pub(crate) fn list(wanted: &[String]) -> Result<Vec<PathBuf>, Failure> {
    let entries = std::fs::read_dir(repository_root().join("tests/differential"))?
        .flatten()
        .map(|entry| entry.path());
    let name = |path: &PathBuf| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    // The other files in the directory are data.
    let is_playbook = |path: &PathBuf| {
        name(path).starts_with(|c: char| c.is_ascii_digit()) && name(path).ends_with(".yaml")
    };
    let is_wanted = |path: &PathBuf| {
        wanted.is_empty() || wanted.iter().any(|start| name(path).starts_with(start.as_str()))
    };
    let mut found: Vec<PathBuf> =
        entries.filter(|path| is_playbook(path) && is_wanted(path)).collect();
    found.sort();
    Ok(found)
}

/// Describes how the hosts differ after a playbook. Empty if they ended up the same.
pub(crate) fn compare(hosts: &Hosts, playbook: &Path) -> Result<Vec<String>, Failure> {
    let before = [0, 1].map(|host| HostState::capture(hosts, host, &[]).without_timestamps());
    let ansible = apply(Tool::Ansible, hosts, playbook)?;
    let engine = apply(Tool::Engine, hosts, playbook)?;
    let after = [0, 1].map(|host| HostState::capture(hosts, host, &[]).without_timestamps());
    let [by_ansible, by_engine] = [0, 1].map(|host: usize| {
        let mut changes = before[host].changes(&after[host]);
        changes.retain(|line| !IGNORED_PATHS.iter().any(|ignored| line.contains(ignored)));
        changes
    });
    let mut lines: Vec<String> = by_ansible
        .iter()
        .filter(|line| !by_engine.contains(line))
        .map(|l| format!("  ansible-core: {l}"))
        .collect();
    lines.extend(
        by_engine
            .iter()
            .filter(|line| !by_ansible.contains(line))
            .map(|l| format!("  engine:       {l}")),
    );
    lines.extend(differing_file_contents(hosts, &lines));
    // A playbook that fails proves nothing, even if it fails with both programs.
    if !ansible.0 || !engine.0 {
        lines.push(format!(
            "  ansible-core {}, engine {}\n{}\n{}",
            status_word(ansible.0),
            status_word(engine.0),
            ansible.1,
            engine.1
        ));
    }
    Ok(lines)
}

fn status_word(success: bool) -> &'static str {
    if success { "succeeds" } else { "fails" }
}

/// Shows both versions of the files under `/srv` that differ between the hosts.
fn differing_file_contents(hosts: &Hosts, lines: &[String]) -> Vec<String> {
    let paths = lines.iter().filter_map(|line| Some(&line[line.find("/srv/")?..line.rfind(": ")?]));
    let paths: BTreeSet<&str> = paths.collect();
    let text = |path: &str, host| {
        std::fs::read(hosts.root(host).join(path.trim_start_matches('/'))).unwrap_or_default()
    };
    let differing = paths.into_iter().filter(|path| text(path, 0) != text(path, 1));
    differing
        .flat_map(|path| {
            let content = |host| String::from_utf8_lossy(&text(path, host)).into_owned();
            [
                format!("    {path} by ansible-core:\n{}", content(0)),
                format!("    {path} by engine:\n{}", content(1)),
            ]
        })
        .collect()
}
