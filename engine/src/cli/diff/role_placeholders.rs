//! Makes up a project for changed roles that no project evaluates: one host for each OS family, and a
//! playbook for each role.

use super::outcome::Outcome;
use super::survey::{Scope, Survey, Target};
use super::systems::System;
use super::workspace::{HEAD, Workspace};
use run::declarations::Snapshot;
use serde_json::json;
use std::collections::{BTreeMap, HashSet};
use std::io;
use std::path::{Path, PathBuf};

pub(super) const DIRECTORY: &str = ".placeholders";
const INVENTORY: &str = "hosts";
/// Ends the names of the hosts that run a role's test playbook.
const TEST_SUFFIX: &str = "-test";

/// The made-up hosts.
pub(super) struct Placeholders {
    pub(super) snapshot: Snapshot,
    /// The OS family or release that each host stands for.
    pub(super) families: BTreeMap<String, String>,
}

impl Placeholders {
    /// Adds a host in these groups for each system, and returns their names.
    fn add_hosts(&mut self, systems: &[System], suffix: &str, groups: &[String]) -> Vec<String> {
        let add_host = |system: &System| {
            let host = format!("{}{suffix}", system.host_name());
            if self.families.insert(host.clone(), system.label()).is_none() {
                self.snapshot.import_facts(host.clone(), &system.facts(), u64::MAX, &|_| false);
            }
            self.snapshot.import_host(host.clone(), INVENTORY, groups.to_vec());
            host
        };
        systems.iter().map(add_host).collect()
    }
}

/// Adds an inventory and playbooks to both revisions, and replaces the survey's scopes with one that
/// evaluates each changed role with its defaults, and with its test playbook.
pub(super) fn add(workspace: &mut Workspace<'_>, survey: &mut Survey) -> io::Result<Placeholders> {
    let mut placeholders = Placeholders { snapshot: Snapshot::empty(), families: BTreeMap::new() };
    let inventory = Path::new(DIRECTORY).join(INVENTORY);
    // A script is never run, so whatever variables a caller may set stay unknown.
    for tree in &mut workspace.trees {
        tree.add_file(&inventory, b"#!/bin/sh\n", DIRECTORY, true)?;
    }
    let mut targets = Vec::new();
    for (index, role) in survey.standalone_roles.iter().enumerate() {
        let names = role.aliases.iter().chain([&role.name]);
        workspace
            .request
            .own_roles
            .extend(names.map(|name| (name.clone(), role.directory.clone())));
        let is_test = |path: &PathBuf| role.test.as_ref().is_some_and(|(test, _)| test == path);
        let mut notes: Vec<_> = (survey.files.iter_mut())
            .filter(|(path, note)| {
                path.starts_with(&role.directory) && !note.is_auxiliary || is_test(path)
            })
            .collect();
        if notes.is_empty() {
            continue;
        }
        // A role that drops a system's file is meant to fail on that system.
        let changed = notes.iter().map(|(path, _)| path.as_path());
        let changed: Vec<&Path> =
            changed.filter(|path| workspace.trees[HEAD].root.join(path).exists()).collect();
        let systems = System::of(role, &changed);
        let playbook = Path::new(DIRECTORY).join(format!("role-{}.yml", index + 1));
        let content = json!([{"name": role.name, "hosts": "all", "roles": [{"role": role.name}]}]);
        for tree in
            workspace.trees.iter_mut().filter(|tree| tree.root.join(&role.directory).is_dir())
        {
            tree.add_file(&playbook, content.to_string().as_bytes(), DIRECTORY, false)?;
        }
        let mut own =
            vec![Target { playbook, hosts: Some(placeholders.add_hosts(&systems, "", &[])) }];
        if let Some((playbook, patterns)) = &role.test {
            let is_group = |name: &&String| {
                !matches!(name.as_str(), "all" | "localhost")
                    && name.chars().all(|c| c.is_alphanumeric() || c == '_')
            };
            let groups: Vec<String> = patterns.iter().filter(is_group).cloned().collect();
            if !groups.is_empty() || patterns.iter().any(|pattern| pattern == "all") {
                let hosts = Some(placeholders.add_hosts(&systems, TEST_SUFFIX, &groups));
                own.push(Target { playbook: playbook.clone(), hosts });
            }
        }
        for (_, note) in &mut notes {
            note.playbooks.extend(own.iter().map(|target| target.playbook.clone()));
        }
        targets.append(&mut own);
    }
    let sources = Some(vec![inventory.display().to_string()]);
    survey.scopes = vec![Scope {
        inventory: [sources.clone(), sources],
        targets: Some(targets),
        ..Scope::default()
    }];
    Ok(placeholders)
}

/// Removes the changes of a test playbook that the role's defaults make on the same system too.
pub(super) fn remove_repeats(outcome: &mut Outcome) {
    // A role's own play precedes its test.
    let mut seen = HashSet::new();
    let mut is_new = |host: &str, entry: String| match host.strip_suffix(TEST_SUFFIX) {
        Some(twin) => !seen.contains(&(twin.to_owned(), entry)),
        None => {
            seen.insert((host.to_owned(), entry));
            true
        }
    };
    let plan = &mut outcome.comparison.plan;
    for play in &mut plan.plays {
        for task in &mut play.tasks {
            task.hosts.sort_by_cached_key(|host, _| host.ends_with(TEST_SUFFIX));
            task.hosts.retain(|host, row| {
                is_new(host, json!([task.place, row.status, row.changes]).to_string())
            });
        }
        play.tasks.retain(|task| !task.hosts.is_empty());
    }
    for left in &mut plan.left {
        left.resources.retain(|resource| is_new(&left.host, resource.clone()));
    }
    plan.left.retain(|left| !left.resources.is_empty());
    for command in &mut outcome.review.removed_commands {
        command.hosts.retain(|host| is_new(host, command.description.clone()));
    }
}
