//! Plans, applies and reapplies unmodified third-party roles, and compares the result with
//! ansible-core's.

use crate::known::{KnownDifferences, Location};
use crate::peer::{Tool, apply, run};
use crate::{Failure, IGNORED_PATHS};
use ::tests::Hosts;
use ::tests::host_state::HostState;
use ::tests::roles::provide_packages;
use std::path::Path;

/// Paths that differ on every installation: keys, certificates, timestamps, caches and dpkg's
/// backups.
const VOLATILE_PATHS: [&str; 11] = [
    "var/lib/apt",
    "var/lib/dpkg/status-old",
    "var/lib/dpkg/diversions-old",
    "etc/ssl",
    "var/lib/systemd",
    "var/lib/ucf",
    "var/lib/redis/dump.rdb",
    "var/lib/mysql",
    "var/lib/postgresql",
    "root/.cache",
    "root/.ansible",
];

/// Describes the problems found with a role.
pub(crate) fn compare(
    hosts: &Hosts,
    playbook: &Path,
    known: &mut KnownDifferences,
) -> Result<Vec<String>, Failure> {
    hosts.reset()?;
    for host in [0, 1] {
        provide_packages(hosts, host)?;
    }
    let state = |host| HostState::capture(hosts, host, &VOLATILE_PATHS).without_timestamps();
    let before = [0, 1].map(state);
    let mut lines = Vec::new();
    let (ansible, output) = apply(Tool::Ansible, hosts, playbook)?;
    if !ansible {
        lines.push(format!("  ansible-core fails:\n{output}"));
    }
    let (_, ansible_rerun) = apply(Tool::Ansible, hosts, playbook)?;
    let untouched = HostState::capture(hosts, 1, &VOLATILE_PATHS);
    let planned = run(Tool::Engine, hosts, playbook, &["plan"])?;
    if planned.0 != Some(0) {
        lines.push(format!("  engine's plan fails:\n{}", planned.1));
    }
    lines.extend(
        untouched
            .difference(&HostState::capture(hosts, 1, &VOLATILE_PATHS))
            .iter()
            .map(|line| format!("  engine's plan touches {line}")),
    );
    let (engine, output) = apply(Tool::Engine, hosts, playbook)?;
    if !engine {
        lines.push(format!("  engine fails:\n{output}"));
    }
    // Some roles are not idempotent, so require no changes only if ansible-core's second run made
    // none.
    let (_, second_plan) = run(Tool::Engine, hosts, playbook, &["plan"])?;
    if !plans_nothing(&second_plan) && ansible_rerun.contains(" changed=0 ") {
        lines.push(format!("  engine would change something again:\n{second_plan}"));
    }
    let (_, second_apply) = apply(Tool::Engine, hosts, playbook)?;
    if !second_apply.contains(", no changes, ") && ansible_rerun.contains(" changed=0 ") {
        lines.push(format!("  engine changes something again:\n{second_apply}"));
    }
    let changes = [0, 1].map(|host: usize| {
        let mut changes = before[host].changes(&state(host));
        changes.retain(|line| {
            !IGNORED_PATHS.iter().any(|ignored| line.contains(ignored)) && !is_backup(line)
        });
        changes
    });
    let subtract = |these: &[String], those: &[String]| {
        these.iter().filter(|l| !those.contains(l)).cloned().collect::<Vec<_>>()
    };
    let module = format!("role {}", playbook.file_stem().unwrap_or_default().to_string_lossy());
    let mut unexplained = |line: &String| {
        let key = format!("after.{line}");
        !known.explains(&Location {
            table: &module,
            module: &module,
            case: 0,
            key: &key,
            failing: false,
            only: None,
            fails: None,
        })
    };
    let [theirs, ours] = [subtract(&changes[0], &changes[1]), subtract(&changes[1], &changes[0])];
    lines.extend(
        theirs
            .iter()
            .filter(|line| unexplained(line))
            .map(|line| format!("  ansible-core: {line}")),
    );
    lines.extend(
        ours.iter().filter(|line| unexplained(line)).map(|line| format!("  engine:       {line}")),
    );
    Ok(lines)
}

/// Whether a plan is empty, apart from entries that depend on commands that a plan does not run.
fn plans_nothing(output: &str) -> bool {
    let summary = output
        .lines()
        .find_map(|line| line.split_once("Plan: "))
        .map_or("", |(_, summary)| summary.trim_end_matches('.'));
    let mut parts = summary.split(", ").skip(1).peekable();
    parts.peek().is_some()
        && parts.all(|part| {
            part == "no changes"
                || part.ends_with(" known after apply")
                || part.ends_with(" to run")
        })
}

/// Whether the line refers to a timestamped backup file.
fn is_backup(line: &str) -> bool {
    line.split_once('@').is_some_and(|(_, time)| time.contains("~: "))
}

#[cfg(test)]
mod tests {
    use super::plans_nothing;

    #[test]
    fn changes_remaining_in_plans() {
        assert!(
            plans_nothing("    | Plan: 1 host, no changes.\n")
                && plans_nothing("    | Plan: 1 host, 3 known after apply.\n")
        );
        assert!(plans_nothing("Plan: 1 host, 1 to run."));
        for some in [
            "Plan: 1 host, 1 to change, 3 known after apply.",
            "Plan: 1 host, 1 failed.",
            "error",
            "Plan: 1 host",
        ] {
            assert!(!plans_nothing(some), "{some}");
        }
    }
}
