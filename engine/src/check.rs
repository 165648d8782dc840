//! Statically checks playbooks and roles without contacting any host, and reports all problems at
//! once with their locations.

mod before_2_19;
mod conditions;
mod conflicts;
mod files;
mod known_values;
mod roles;
mod search;
mod tasks;
mod variables;
mod walk;

use inventory::Inventory;
use language::diagnostic::Diagnostic;
use language::offline::{self, Cause, CauseKind};
use language::template::Templates;
use playbook::Loader;
use run::graph::check::has_template;
use std::collections::HashSet;
use std::path::{Path, PathBuf};
use variables::VariableUse;

/// How serious a finding is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Severity {
    /// The task or file will fail when it is reached.
    Error,
    /// Suspicious, but possibly intentional.
    Warning,
}

/// An error or a likely mistake.
#[derive(Debug, Clone)]
pub(crate) struct Finding {
    /// The severity of the finding.
    pub weight: Severity,
    /// The message and its location.
    pub diagnostic: Diagnostic,
}

/// The result of a check.
#[derive(Debug, Default)]
pub(crate) struct Report {
    /// Deduplicated findings, sorted by file and line.
    pub findings: Vec<Finding>,
    /// The number of files read.
    pub files: usize,
    /// The number of tasks checked.
    pub tasks: usize,
    /// Variables that are used but not defined, which the caller of the role or playbook must
    /// supply. Only filled if undefined variables cannot be reported as errors, such as without an
    /// inventory.
    pub wanted: Vec<String>,
}

impl Report {
    /// Returns the number of findings with this severity.
    pub(crate) fn count(&self, severity: Severity) -> usize {
        self.findings.iter().filter(|finding| finding.weight == severity).count()
    }
}

/// Checks playbooks, task files and role directories. With an inventory, undefined variables are
/// errors.
pub(crate) fn check(
    paths: &[PathBuf],
    inventory: Option<&Inventory>,
    extra_var_names: &[String],
    loader: &Loader,
    templates: &Templates,
) -> Report {
    let mut walker = walk::Checker::new(loader, templates);
    if let Some(inventory) = inventory {
        walker.variable_usage.define_inventory_variables(inventory);
        walker.conditions.record_inventory_types(inventory);
        run::rules::ineffective::first_mistake(inventory, None)
            .into_iter()
            .for_each(|it| walker.error(it));
        walker.warn_once(run::rules::ineffective::unknown_kind_warnings(inventory, None));
    }
    for name in extra_var_names {
        walker.variable_usage.define(name);
        walker.mark_set_at_run_time(name);
    }
    paths.iter().for_each(|path| walker.check_path(path));
    if let Some(inventory) = inventory {
        let has_no_host = |pattern: &language::yaml::Node| {
            pattern.as_str().is_some_and(|text| {
                !text.contains('{') && inventory.select(text).is_ok_and(|hosts| hosts.is_empty())
            })
        };
        let mut idle = std::mem::take(&mut walker.optional_imports);
        idle.retain(|(patterns, _)| !patterns.is_empty() && patterns.iter().all(has_no_host));
        walker.variable_usage.forget_uses(&Vec::from_iter(idle.into_iter().map(|(_, uses)| uses)));
    }
    let all_names_known = inventory.is_some() && !walker.variable_usage.has_dynamic_names;
    // Each of these may define any variable.
    let mut unreadable = offline::causes();
    let is_all_readable = unreadable.is_empty();
    let mut undefined_names: Vec<String> = Vec::new();
    for VariableUse { name, location, conditional, .. } in walker.variable_usage.undefined() {
        let fact = run::vars::fact_names::intended_variable(&name);
        let known_names = || walker.variable_usage.defined().chain(fact.as_deref());
        let is_misspelt = || offline::intended_name(&name, known_names()).is_some();
        if !(all_names_known && (is_all_readable || is_misspelt())) {
            undefined_names.push(name);
            continue;
        }
        let undefined = Diagnostic::input(format!("the variable `{name}` is not defined anywhere"))
            .at(&location);
        let mut undefined = undefined.suggest_similar(&name, known_names());
        if undefined.hints.is_empty() {
            undefined =
                undefined.hint("if you set it with `-e` when applying, pass the same `-e` here");
        }
        match conditional {
            true => walker.warning(undefined.note("it is used only under conditions")),
            false => walker.error(undefined),
        }
    }
    let missing: Vec<_> = walker
        .variable_usage
        .missing_required()
        .filter(|_| all_names_known && is_all_readable)
        .cloned()
        .collect();
    for (name, role, location) in missing {
        walker.error(
            Diagnostic::input(format!(
                "role `{role}` needs the variable `{name}`, which nothing defines"
            ))
            .at(&location),
        );
    }
    for plugin in walker.variable_usage.missing_plugins() {
        if plugin.may_work_elsewhere || walker.has_missing_role && plugin.problem.hints.is_empty() {
            walker.warning(plugin.problem)
        } else {
            walker.error(plugin.problem)
        }
    }
    if let Some(inventory) = inventory
        && inventory
            .hosts
            .values()
            .any(|host| host.vars.contains_key(inventory::PLACEHOLDER_SOURCE))
    {
        walker.adds_hosts = true;
        walker.warn_once(inventory.warnings.clone());
    }
    offline::mistakes().into_iter().for_each(|error| walker.error(error));
    unreadable.retain(|cause| cause.kind != CauseKind::Mistake);
    for (kind, names) in Cause::list_by_kind(&unreadable) {
        walker.warning(
            Diagnostic::input(format!("not checked: {} ({names})", kind.heading()))
                .hint(kind.remedy()),
        );
    }
    // Hosts and groups added by tasks are only known at run time.
    if let Some(inventory) =
        inventory.filter(|inventory| !inventory.hosts.is_empty() && !walker.adds_hosts)
    {
        for pattern in std::mem::take(&mut walker.host_patterns) {
            let parts = pattern.as_list().unwrap_or(std::slice::from_ref(&pattern));
            for part in parts.iter().filter(|part| !has_template(part)) {
                let unmatched = part
                    .as_str()
                    .map(|text| inventory.unmatched_pattern_warnings(text))
                    .unwrap_or_default();
                unmatched.into_iter().for_each(|warning| walker.warning(warning.at(part.place())));
            }
        }
    }
    undefined_names.sort();
    walker
        .templating_changes
        .warnings(&walker.variable_usage.template_texts)
        .into_iter()
        .for_each(|warning| walker.warning(warning));
    let condition_findings = walker.conditions.non_boolean_findings(templates);
    let mut findings = walker.findings;
    findings.extend(condition_findings);
    findings.extend(
        loader
            .take_warnings()
            .into_iter()
            .map(|diagnostic| Finding { weight: Severity::Warning, diagnostic }),
    );
    Report {
        findings: sort_and_dedup(findings),
        files: loader.file_digests().len(),
        tasks: walker.tasks.len(),
        wanted: undefined_names,
    }
}

/// Sorts findings by file, line and column, and removes duplicates.
fn sort_and_dedup(mut findings: Vec<Finding>) -> Vec<Finding> {
    let position = |finding: &Finding| {
        finding.diagnostic.place.as_ref().map(|p| (p.source.path().to_path_buf(), p.line, p.column))
    };
    findings.sort_by_key(|finding| (position(finding), finding.weight));
    let mut seen = HashSet::new();
    findings.retain(|finding| seen.insert((position(finding), finding.diagnostic.summary.clone())));
    findings
}

/// Returns true if `path` is a role directory.
fn is_role(path: &Path) -> bool {
    path.is_dir()
        && ["tasks", "meta", "defaults", "handlers"]
            .iter()
            .any(|directory| path.join(directory).is_dir())
}
