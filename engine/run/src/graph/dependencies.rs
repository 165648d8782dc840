//! Determines which steps read other hosts' variables, and which read controller files that other
//! hosts may have changed. It scans the identifiers in their templates and in the variables that
//! those templates use.
//!
//! Every identifier counts, so a step may wait for others unnecessarily. A dependency missed here,
//! for example in a variables file that is loaded later, is detected when it is read. See
//! [`crate::vars::PendingView`].

use super::Step;
use crate::vars::{CROSS_HOST_VARIABLES, Fleet, PlayInstance, RoleInstance};
use inventory::{LOCALHOST_NAMES, PlaybookVars, Var};
use language::locks::read;
use language::template::Binding;
use language::yaml::{Data, Node};
use playbook::controller_actions::{self, Trait};
use playbook::{Vars, search};
use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Identifiers that let a template read variables by computed name.
const DYNAMIC_VARIABLE_IDENTIFIERS: [&str; 2] = ["vars", "varnames"];

/// Identifiers that let a template read files.
const FILE_ACCESS_IDENTIFIERS: [&str; 14] = [
    "lookup",
    "query",
    "q",
    "fileglob",
    "file",
    "is_file",
    "directory",
    "is_dir",
    "exists",
    "link",
    "is_link",
    "link_exists",
    "mount",
    "same_file",
];

/// Loop lookups that read only variables.
const VARIABLE_ONLY_LOOKUPS: [&str; 10] = [
    "dict",
    "flattened",
    "indexed_items",
    "items",
    "list",
    "nested",
    "random_choice",
    "sequence",
    "subelements",
    "together",
];

/// What a step reads other than its own host.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ExternalReads {
    /// True if the step reads other hosts' variables.
    pub others: bool,
    /// True if the step reads files on the controller.
    pub files: bool,
}

/// An index of the identifiers used in the templates of variables and files.
#[derive(Debug, Default)]
pub struct Dependencies {
    /// The index shared by all plays.
    shared: Option<Arc<Dependencies>>,
    identifiers_by_variable: HashMap<String, HashSet<Box<str>>>,
    identifiers_by_file: HashMap<PathBuf, HashSet<Box<str>>>,
    /// True if any variable reads other hosts.
    reads_other_hosts: bool,
    /// True if some host may be the controller.
    pub here: bool,
    /// The hosts to which `here` is limited, because only their own variables cause it. Empty if it
    /// is not limited.
    controller_hosts: HashSet<String>,
}

impl Dependencies {
    /// Indexes the template identifiers in inventory and command-line variables, and records in
    /// `here` whether any host may be the controller.
    pub fn of(fleet: &Fleet) -> Dependencies {
        let mut index = Dependencies::default();
        let playbook_vars = read(&fleet.playbook_vars).clone();
        let inventory = read(&fleet.inventory);
        let groups = inventory.groups.values().flat_map(|group| [&group.vars, &group.files]);
        let PlaybookVars { groups: playbook_groups, hosts: playbook_hosts, .. } = &*playbook_vars;
        let own_vars = inventory
            .hosts
            .iter()
            .flat_map(|(name, host)| [(name, &host.vars), (name, &host.files)])
            .chain(playbook_hosts)
            .map(|(host, vars)| (Some(host), vars));
        // `group_by` may add any host to a group.
        let shared_vars = groups.chain(playbook_groups.values()).map(|vars| (None, vars));
        for (host, vars) in own_vars.chain(shared_vars) {
            for (name, var) in vars.iter() {
                if may_be_controller(name, || var.raw().to_string()) {
                    match host {
                        Some(host) => _ = index.controller_hosts.insert(host.clone()),
                        None => index.here = true,
                    }
                }
                if let Var::Source(node) = var {
                    index.index_identifiers(name, node);
                }
            }
        }
        for (name, binding) in &fleet.extra {
            if let Binding::Source(node) = binding {
                index.index_variable(name, node);
            }
        }
        if index.here {
            index.controller_hosts.clear();
        }
        index.here |= !index.controller_hosts.is_empty();
        index
    }

    /// Returns an index of the variables of a play and its roles, layered over the shared index
    /// `shared`.
    pub(crate) fn for_play(shared: Arc<Dependencies>, play: &PlayInstance) -> Dependencies {
        let may_be_controller = |host: &String| {
            shared.controller_hosts.contains(host) || LOCALHOST_NAMES.contains(&host.as_str())
        };
        let is_any_host = shared.here && shared.controller_hosts.is_empty();
        let may_include_controller = is_any_host || play.batch.iter().any(may_be_controller);
        let mut index = Dependencies {
            reads_other_hosts: shared.reads_other_hosts,
            here: may_include_controller,
            shared: Some(shared),
            ..Dependencies::default()
        };
        index.index_all(&play.vars);
        read(&play.files).values().for_each(|vars| index.index_all(vars));
        read(&play.roles).iter().for_each(|role| index.index_role(role));
        index
    }

    /// Indexes the task, block and role variables that are in scope for these steps.
    pub(crate) fn index_variables(&mut self, steps: &[Arc<Step>]) {
        let mut seen = HashSet::new();
        for context in steps.iter().map(|step| &step.context) {
            // A `connection` keyword may make a host the controller.
            self.here |= context.others.contains_key("connection");
            for vars in context
                .vars
                .iter()
                .chain(&context.params)
                .filter(|vars| seen.insert(Arc::as_ptr(vars).cast::<()>()))
            {
                self.index_all(vars);
            }
            for role in std::iter::successors(context.role.as_ref(), |role| role.parent.as_ref()) {
                if seen.insert(Arc::as_ptr(role).cast::<()>()) {
                    self.index_role(role);
                }
            }
        }
    }

    /// Indexes the variables, defaults and parameters of a role, and the variables of its
    /// dependencies.
    fn index_role(&mut self, role: &RoleInstance) {
        [&role.vars, &role.defaults, &role.params]
            .into_iter()
            .for_each(|vars| self.index_all(vars));
        read(&role.dependencies).iter().for_each(|role| self.index_all(&role.vars));
    }

    /// Indexes the template identifiers of each variable in `vars`.
    fn index_all(&mut self, vars: &Vars) {
        vars.iter().for_each(|(name, node)| self.index_variable(name, node));
    }

    /// Indexes one variable, and records whether it may make a host the controller.
    fn index_variable(&mut self, name: &str, node: &Node) {
        self.here |= may_be_controller(name, || node.raw_value().to_string());
        self.index_identifiers(name, node);
    }

    /// Records the template identifiers of one variable, and whether it reads other hosts.
    fn index_identifiers(&mut self, name: &str, node: &Node) {
        let mut identifiers = HashSet::new();
        collect_template_identifiers(node, &mut identifiers);
        if !identifiers.is_empty() {
            self.reads_other_hosts |=
                CROSS_HOST_VARIABLES.iter().any(|word| identifiers.contains(*word));
            self.identifiers_by_variable.entry(name.to_owned()).or_default().extend(identifiers);
        }
    }

    /// Returns what a step may read other than its own host.
    pub(crate) fn external_reads(&mut self, step: &Step, play: &PlayInstance) -> ExternalReads {
        let Some(task) = step.task() else { return ExternalReads::default() };
        let mut identifiers = HashSet::new();
        let expressions = step
            .context
            .when
            .iter()
            .chain(&task.until)
            .chain(&task.changed_when)
            .chain(&task.failed_when);
        expressions
            .chain(&task.loop_control)
            .for_each(|node| collect_expression_identifiers(node, &mut identifiers));
        let action = &task.action;
        // `assert` and `debug` accept conditions and variable names without braces.
        match step.module() {
            "assert" | "debug" => action
                .args
                .iter()
                .for_each(|(_, node)| collect_expression_identifiers(node, &mut identifiers)),
            _ => action
                .args
                .iter()
                .for_each(|(_, node)| collect_template_identifiers(node, &mut identifiers)),
        }
        let keywords =
            step.context.others.values().flatten().chain(&step.context.notify).chain(&task.notify);
        let templates = keywords
            .chain(&action.free_form)
            .chain(&action.templates)
            .chain(&task.name)
            .chain(task.looped.iter().map(|l| &l.items));
        templates.for_each(|node| collect_template_identifiers(node, &mut identifiers));
        if step.module() == "template" {
            self.collect_file_identifiers(step, play, &mut identifiers);
        }
        let lookup_name = task.looped.as_ref().and_then(|task_loop| task_loop.lookup.as_deref());
        let lookup_may_read_files = lookup_name.is_some_and(|lookup| {
            !VARIABLE_ONLY_LOOKUPS.contains(&lookup.rsplit('.').next().unwrap_or(lookup))
        });
        let reads = self.resolve_external_reads(identifiers);
        // Arguments in a template or in free form may name `founders` too.
        let may_ask_founders = step.module() == "genesis"
            && action
                .args
                .iter()
                .all(|(name, _)| !["parts", "src", "state", "url"].contains(&name.as_str()));
        ExternalReads {
            others: reads.others
                || may_ask_founders
                || action.args.iter().any(|(name, _)| name == "founders"),
            files: reads.files
                || lookup_may_read_files
                || modules::registry::traits(step.module()).reads_controller_files
                || controller_actions::has_trait(step.module(), Trait::ReadsControllerFiles),
        }
    }

    /// Adds to `words` the template identifiers in the file that a `template` step renders. If the
    /// file name is itself a template, uses all files in `templates` directories.
    fn collect_file_identifiers(
        &mut self,
        step: &Step,
        play: &PlayInstance,
        words: &mut HashSet<Box<str>>,
    ) {
        let source =
            step.task().and_then(|task| task.action.args.iter().find(|(name, _)| name == "src"));
        let source = source.and_then(|(_, node)| node.as_str()).unwrap_or("{{ }}");
        let role = std::iter::successors(step.context.role.as_ref(), |role| role.parent.as_ref())
            .map(|role| role.role.path.as_path());
        let directories =
            search::search_path("templates", role, &step.context.dirs, Some(&play.dir));
        let files = match source.contains("{{") {
            true => directories
                .iter()
                .filter(|directory| directory.ends_with("templates"))
                .flat_map(|directory| files_below(directory))
                .collect(),
            false => directories
                .iter()
                .map(|directory| directory.join(source))
                .find(|file| file.is_file())
                .into_iter()
                .collect::<Vec<_>>(),
        };
        for file in files {
            let file_words = self.identifiers_by_file.entry(file.clone()).or_insert_with(|| {
                let mut words = HashSet::new();
                // An unreadable file is reported where it is used.
                collect_identifiers_in_braces(
                    &std::fs::read_to_string(&file).unwrap_or_default(),
                    &mut words,
                );
                words
            });
            words.extend(file_words.iter().cloned());
        }
    }

    /// Returns whether these identifiers read other hosts or controller files, directly or through
    /// the variables that they name.
    fn resolve_external_reads(&self, identifiers: HashSet<Box<str>>) -> ExternalReads {
        let (mut reads, mut seen) = (ExternalReads::default(), HashSet::new());
        let mut pending: Vec<&str> = identifiers.iter().map(|word| &**word).collect();
        while let Some(word) = pending.pop().filter(|_| !reads.others) {
            reads.others = CROSS_HOST_VARIABLES.contains(&word)
                || self.reads_other_hosts && DYNAMIC_VARIABLE_IDENTIFIERS.contains(&word);
            reads.files |= FILE_ACCESS_IDENTIFIERS.contains(&word)
                || DYNAMIC_VARIABLE_IDENTIFIERS.contains(&word);
            if seen.insert(word) {
                let shared = self
                    .shared
                    .iter()
                    .filter_map(|shared| shared.identifiers_by_variable.get(word));
                pending.extend(
                    self.identifiers_by_variable
                        .get(word)
                        .into_iter()
                        .chain(shared)
                        .flatten()
                        .map(|word| &**word),
                );
            }
        }
        reads
    }
}

/// Returns true if a variable may make a host the controller.
fn may_be_controller(name: &str, value: impl Fn() -> String) -> bool {
    match name {
        "ansible_connection" => !value().ends_with("ssh"),
        "ansible_host" | "ansible_ssh_host" => LOCALHOST_NAMES.contains(&value().as_str()),
        _ => false,
    }
}

/// Adds to `words` the identifiers inside all templates of a value, recursively.
fn collect_template_identifiers(node: &Node, words: &mut HashSet<Box<str>>) {
    match node.data() {
        Data::Str(text) => collect_identifiers_in_braces(text, words),
        Data::List(items) => {
            items.iter().for_each(|item| collect_template_identifiers(item, words))
        }
        Data::Map(pairs) => pairs.iter().for_each(|(key, value)| {
            collect_template_identifiers(key, words);
            collect_template_identifiers(value, words);
        }),
        _ => {}
    }
}

/// Adds to `words` the identifiers of a value whose strings are bare Jinja expressions,
/// recursively.
fn collect_expression_identifiers(node: &Node, words: &mut HashSet<Box<str>>) {
    match node.data() {
        Data::Str(text) => collect_identifiers(text, words),
        Data::List(items) => {
            items.iter().for_each(|item| collect_expression_identifiers(item, words))
        }
        Data::Map(pairs) => {
            pairs.iter().for_each(|(_, value)| collect_expression_identifiers(value, words))
        }
        _ => {}
    }
}

/// Adds to `words` the identifiers inside the `{{ }}` and `{% %}` of a string.
fn collect_identifiers_in_braces(text: &str, words: &mut HashSet<Box<str>>) {
    let mut rest = text;
    while let Some(start) = rest.find("{{").into_iter().chain(rest.find("{%")).min() {
        let expression = &rest[start + 2..];
        let end = expression
            .find("}}")
            .into_iter()
            .chain(expression.find("%}"))
            .min()
            .unwrap_or(expression.len());
        collect_identifiers(&expression[..end], words);
        rest = &expression[end..];
    }
}

/// Adds every identifier in `text` to `words`.
fn collect_identifiers(text: &str, words: &mut HashSet<Box<str>>) {
    let parts = text.split(|c: char| !(c.is_alphanumeric() || c == '_'));
    for word in parts.filter(|word| word.starts_with(|c: char| !c.is_ascii_digit())) {
        if !words.contains(word) {
            words.insert(word.into());
        }
    }
}

fn files_below(directory: &Path) -> Vec<PathBuf> {
    let entries =
        std::fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path());
    entries.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &str) -> Vec<String> {
        let mut words = HashSet::new();
        collect_identifiers_in_braces(text, &mut words);
        let mut words: Vec<String> = words.into_iter().map(String::from).collect();
        words.sort();
        words
    }

    #[test]
    fn words_are_extracted_from_braces() {
        assert_eq!(
            words("include hostvars {{ a.b['c'] | d(1) }} x {% for h in groups %}{{ h }}"),
            ["a", "b", "c", "d", "for", "groups", "h", "in"]
        );
        assert!(words("no template").is_empty());
    }

    #[test]
    fn variables_are_followed_transitively() {
        let mut index = Dependencies::default();
        index.identifiers_by_variable.insert("peers".into(), ["all".into()].into());
        index
            .identifiers_by_variable
            .insert("all".into(), ["hostvars".into(), "peers".into()].into());
        index.identifiers_by_variable.insert("own".into(), ["port".into()].into());
        let resolve_needs = |index: &Dependencies, words: &[&str]| {
            index.resolve_external_reads(words.iter().map(|word| Box::from(*word)).collect())
        };
        assert!(resolve_needs(&index, &["peers"]).others);
        assert_eq!(resolve_needs(&index, &["own"]), ExternalReads::default());
        assert_eq!(
            resolve_needs(&index, &["own", "lookup"]),
            ExternalReads { others: false, files: true }
        );
        assert!(!resolve_needs(&index, &["vars"]).others);
        index.reads_other_hosts = true;
        assert!(resolve_needs(&index, &["vars"]).others);
    }
}
