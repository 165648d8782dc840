//! Checks playbooks and roles without any host, and reports all mistakes at once, each with its place.

mod before_2_19;
mod conditions;
mod conflicts;
mod files;
mod known_values;
mod roles;
mod tasks;
mod variables;
mod walk;

use crate::error::Diagnostic;
use crate::graph::check::has_template;
use crate::inventory::Inventory;
use crate::playbook::Loader;
use crate::template::Templates;
use std::collections::HashSet;
use std::path::{Path, PathBuf};
use variables::VariableUse;

// The earlier name of this type, for programs that use it.
pub use self::Severity as Weight;

/// How serious a finding is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// The task or file will fail when it is reached.
    Error,
    /// It may be intended.
    Warning,
}

/// A mistake, or what looks like one.
#[derive(Debug, Clone)]
pub struct Finding {
    /// How serious it is.
    pub weight: Severity,
    /// What and where it is.
    pub diagnostic: Diagnostic,
}

/// What a check has found.
#[derive(Debug, Default)]
pub struct Report {
    /// Findings in the order of files and lines, each once.
    pub findings: Vec<Finding>,
    /// How many files were read.
    pub files: usize,
    /// How many tasks were looked at.
    pub tasks: usize,
    /// Variables that are used but not defined: whoever uses the role or playbook has to give them. Only without an inventory.
    pub wanted: Vec<String>,
}

impl Report {
    /// How many findings are this serious.
    pub fn count(&self, weight: Severity) -> usize {
        self.findings.iter().filter(|finding| finding.weight == weight).count()
    }
}

/// Checks playbooks, files of tasks, and folders of roles. With an inventory, variables that nothing defines are errors.
pub fn check(paths: &[PathBuf], inventory: Option<&Inventory>, extra: &[String], loader: &Loader, templates: &Templates) -> Report {
    let mut survey = walk::Walk::new(loader, templates);
    if let Some(inventory) = inventory {
        survey.names.of_inventory(inventory);
        survey.conditions.learn_inventory(inventory);
    }
    for name in extra {
        survey.names.define(name);
        survey.set_by_run(name);
    }
    paths.iter().for_each(|path| survey.path(path));
    let closed = inventory.is_some() && !survey.names.open;
    let mut wanted: Vec<String> = Vec::new();
    for VariableUse { name, place, conditional, .. } in survey.names.undefined() {
        if !closed {
            wanted.push(name);
            continue;
        }
        let found = Diagnostic::input(format!("the variable `{name}` is not defined anywhere")).at(&place);
        let mut found = found.nearest(&name, survey.names.defined());
        if found.hints.is_empty() {
            found = found.hint("if a run gets it by `-e`, give it here, too");
        }
        match conditional {
            true => survey.warning(found.note("it is used only under conditions")),
            false => survey.error(found),
        }
    }
    let missing: Vec<_> = survey.names.missing().filter(|_| closed).cloned().collect();
    for (name, role, place) in missing {
        survey.error(Diagnostic::input(format!("role `{role}` needs the variable `{name}`, which nothing defines")).at(&place));
    }
    // What belongs to a collection may be installed where the playbook runs.
    for problem in survey.names.not_there() {
        let elsewhere = problem.summary.split('`').nth(1).is_some_and(|name| name.contains('.'));
        if elsewhere { survey.warning(problem) } else { survey.error(problem) }
    }
    // What a task adds, nobody knows before.
    if let Some(inventory) = inventory.filter(|inventory| !inventory.hosts.is_empty() && !survey.adds_hosts) {
        for pattern in std::mem::take(&mut survey.patterns) {
            let parts = pattern.as_list().unwrap_or(std::slice::from_ref(&pattern));
            for part in parts.iter().filter(|part| !has_template(part)) {
                let unmatched = part.as_str().map(|text| inventory.warnings_for(text)).unwrap_or_default();
                unmatched.into_iter().for_each(|warning| survey.warning(warning.at(part.place())));
            }
        }
    }
    wanted.sort();
    survey.changed_meanings.warnings(&survey.names.texts).into_iter().for_each(|warning| survey.warning(warning));
    let refused = survey.conditions.refused(templates);
    let mut findings = survey.findings;
    findings.extend(refused);
    findings.extend(loader.warnings().into_iter().map(|diagnostic| Finding { weight: Severity::Warning, diagnostic }));
    Report { findings: in_order(findings), files: loader.files().len(), tasks: survey.tasks.len(), wanted }
}

/// Each finding once, by file, line and column.
fn in_order(mut findings: Vec<Finding>) -> Vec<Finding> {
    let spot = |finding: &Finding| finding.diagnostic.place.as_ref().map(|p| (p.source.path().to_path_buf(), p.line, p.column));
    findings.sort_by_key(|finding| (spot(finding), finding.weight));
    let mut seen = HashSet::new();
    findings.retain(|finding| seen.insert((spot(finding), finding.diagnostic.summary.clone())));
    findings
}

/// Returns true if a folder is that of a role.
fn is_role(path: &Path) -> bool {
    path.is_dir() && ["tasks", "meta", "defaults", "handlers"].iter().any(|folder| path.join(folder).is_dir())
}
