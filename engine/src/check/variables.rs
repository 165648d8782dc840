//! Finds variables that are used but not defined anywhere.

use inventory::Inventory;
use language::diagnostic::Diagnostic;
use language::plugins::Kind;
use language::source::SourceLocation;
use language::template::{Templates, missing_plugin_error};
use language::yaml::{Data, Node};
use playbook::{Role, Vars};
use run::vars::MAGIC;
use std::collections::{BTreeMap, BTreeSet};

/// A filter or test that a template calls, but that is not available.
pub(super) struct MissingPlugin {
    pub(super) problem: Diagnostic,
    /// True if it belongs to a collection, or if a Python plugin file failed to load. The machine
    /// that runs the playbook may have the collection, or the libraries that the file needs.
    pub(super) may_work_elsewhere: bool,
}

/// Names that are defined in every template.
const BUILTIN_NAMES: &[&str] = &[
    "caller",
    "cycler",
    "dict",
    "environment",
    "false",
    "item",
    "joiner",
    "kwargs",
    "lipsum",
    "lookup",
    "loop",
    "namespace",
    "none",
    "None",
    "False",
    "True",
    "now",
    "omit",
    "q",
    "query",
    "range",
    "self",
    "super",
    "template_destpath",
    "template_fullpath",
    "template_host",
    "template_mtime",
    "template_path",
    "template_run_date",
    "template_uid",
    "true",
    "undef",
    "varargs",
];

/// One use of a variable.
#[derive(Debug, Clone)]
pub(super) struct VariableUse {
    pub(super) name: String,
    pub(super) location: SourceLocation,
    /// True if the use depends on a condition.
    pub(super) conditional: bool,
    /// The variable whose value contains this use. The use only matters if that variable is itself
    /// used.
    enclosing_variable: Option<String>,
}

/// The definitions and uses of all variables.
#[derive(Default)]
pub(super) struct VariableUsage {
    defined: BTreeSet<String>,
    optional: BTreeSet<String>,
    role_arguments: BTreeSet<String>,
    used: Vec<VariableUse>,
    required: Vec<(String, String, SourceLocation)>,
    plugin_calls: BTreeMap<(Kind, String), SourceLocation>,
    /// Every template and expression that was read.
    pub(super) template_texts: Vec<(String, SourceLocation)>,
    /// True if variables may be defined whose names are only known at run time.
    pub(super) has_dynamic_names: bool,
    /// True while reading something that depends on a condition.
    pub(super) conditional: bool,
    /// The variable whose value is being read.
    enclosing_variable: Option<String>,
}

impl VariableUsage {
    pub(super) fn use_count(&self) -> usize {
        self.used.len()
    }

    /// Drops the uses with these numbers, because they belong to plays that do not run.
    pub(super) fn forget_uses(&mut self, ranges: &[std::ops::Range<usize>]) {
        let mut numbers = 0..;
        self.used
            .retain(|_| numbers.next().is_some_and(|n| !ranges.iter().any(|it| it.contains(&n))));
    }

    /// Records a variable as defined.
    pub(super) fn define(&mut self, name: &str) {
        self.defined.insert(name.to_owned());
    }

    /// Records a variable that a role accepts as an argument.
    pub(super) fn declare_role_argument(&mut self, name: &str) {
        self.role_arguments.insert(name.to_owned());
    }

    /// Records the keys of a dictionary as defined variables.
    pub(super) fn define_keys(&mut self, node: &Node) {
        let keys: Vec<&str> =
            node.as_map().into_iter().flatten().filter_map(|(key, _)| key.as_str()).collect();
        keys.into_iter().for_each(|key| self.define(key));
    }

    /// Records all host and group variables as defined.
    pub(super) fn define_inventory_variables(&mut self, inventory: &Inventory) {
        let hosts =
            inventory.hosts.values().flat_map(|host| host.vars.keys().chain(host.files.keys()));
        let groups =
            inventory.groups.values().flat_map(|group| group.vars.keys().chain(group.files.keys()));
        self.defined.extend(hosts.chain(groups).cloned());
    }

    /// Records a variable that a role requires. If it is undefined, the error points to where the
    /// role is used.
    pub(super) fn require(&mut self, name: &str, role: &Role, location: &SourceLocation) {
        self.required.push((name.to_owned(), role.name.clone(), location.clone()));
    }

    /// Returns the required variables that are undefined, each with the role and the location of
    /// its use.
    pub(super) fn missing_required(
        &self,
    ) -> impl Iterator<Item = &(String, String, SourceLocation)> {
        self.required.iter().filter(|(name, ..)| !self.defined.contains(name))
    }

    /// All defined names, for suggestions.
    pub(super) fn defined(&self) -> impl Iterator<Item = &str> {
        self.defined.iter().map(String::as_str)
    }

    /// Records the variables that a template or expression reads. Syntax errors are reported
    /// elsewhere.
    pub(super) fn scan_text(
        &mut self,
        text: &str,
        location: &SourceLocation,
        is_condition: bool,
        templates: &Templates,
    ) {
        let Ok(names) = templates.variables_read(text, location, is_condition) else { return };
        self.template_texts.push((text.to_owned(), location.clone()));
        self.optional.extend(names.optional);
        names
            .called
            .into_iter()
            .for_each(|(kind, name, ..)| self.record_call(kind, name, location.clone()));
        let (conditional, enclosing_variable) = (self.conditional, &self.enclosing_variable);
        let uses = names.read.into_iter().map(|(name, ..)| {
            let conditional = conditional || names.conditional.contains(&name);
            VariableUse {
                name,
                location: location.clone(),
                conditional,
                enclosing_variable: enclosing_variable.clone(),
            }
        });
        self.used.extend(uses);
    }

    /// Records the variables that a template file reads, with their line numbers.
    pub(super) fn scan_template_file(
        &mut self,
        text: &str,
        start: &SourceLocation,
        templates: &Templates,
    ) {
        let Ok(names) = templates.variables_read(text, start, false) else { return };
        self.optional.extend(names.optional);
        for (kind, name, line, column) in names.called {
            let length = u32::try_from(name.chars().count()).unwrap_or(0);
            self.record_call(kind, name, SourceLocation { line, column, length, ..start.clone() });
        }
        for (name, line, column) in names.read {
            let length = u32::try_from(name.chars().count()).unwrap_or(0);
            let location = SourceLocation { line, column, length, ..start.clone() };
            self.template_texts.extend(start.source.line(line).map(|text| {
                (text.to_owned(), SourceLocation { column: 1, length: 0, ..location.clone() })
            }));
            let conditional = self.conditional || names.conditional.contains(&name);
            self.used.push(VariableUse { name, location, conditional, enclosing_variable: None });
        }
    }

    /// Records the first place where a filter or test is used.
    fn record_call(&mut self, kind: Kind, name: String, location: SourceLocation) {
        self.plugin_calls.entry((kind, name)).or_insert(location);
    }

    /// Returns each filter or test that does not exist or cannot be loaded, at its first use.
    pub(super) fn missing_plugins(&self) -> Vec<MissingPlugin> {
        self.plugin_calls
            .iter()
            .filter_map(|((kind, name), location)| {
                let problem = missing_plugin_error(*kind, name)?.at(location);
                let is_of_collection = name.contains('.')
                    || language::collections::bundled::has_moved_to_collection(kind.as_str(), name);
                let may_work_elsewhere =
                    is_of_collection || language::plugins::find(*kind, name, false).is_err();
                Some(MissingPlugin { problem, may_work_elsewhere })
            })
            .collect()
    }

    /// Records the variables read by the values of `vars`. These uses only matter if the enclosing
    /// variable is used.
    pub(super) fn scan_variables(&mut self, vars: &Vars, templates: &Templates) {
        for (name, value) in vars {
            self.enclosing_variable = Some(name.clone());
            self.scan_node(value, templates);
        }
        self.enclosing_variable = None;
    }

    /// Returns the variables that are used without a `default`, directly or through other
    /// variables.
    fn required_names(&self) -> BTreeSet<&str> {
        let mut required = BTreeSet::new();
        let mut uses_by_variable: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        let mut pending: Vec<&str> = Vec::new();
        for variable_use in &self.used {
            match &variable_use.enclosing_variable {
                // Connection variables are used by the run itself.
                Some(name) if !name.starts_with("ansible_") => {
                    uses_by_variable.entry(name).or_default().push(&variable_use.name)
                }
                _ => pending.push(&variable_use.name),
            }
        }
        while let Some(name) = pending.pop() {
            if !self.optional.contains(name) && required.insert(name) {
                pending.extend(uses_by_variable.get(name).into_iter().flatten());
            }
        }
        required
    }

    /// Records the variables read by all templates in a value.
    pub(super) fn scan_node(&mut self, node: &Node, templates: &Templates) {
        match node.data() {
            Data::Str(text) if text.contains("{{") || text.contains("{%") => {
                self.scan_text(text, node.place(), false, templates)
            }
            Data::List(items) => items.iter().for_each(|item| self.scan_node(item, templates)),
            Data::Map(pairs) => pairs.iter().for_each(|(key, value)| {
                self.scan_node(key, templates);
                self.scan_node(value, templates);
            }),
            _ => {}
        }
    }

    /// Records the variables read by an expression or a list of expressions.
    pub(super) fn scan_condition(&mut self, node: &Node, templates: &Templates) {
        match node.data() {
            Data::Str(text) => self.scan_text(text, node.place(), true, templates),
            Data::List(items) => items.iter().for_each(|item| self.scan_condition(item, templates)),
            _ => {}
        }
    }

    /// Returns the variables that are used but neither defined nor accepted by a role. Each is
    /// returned once, preferring an unconditional use.
    pub(super) fn undefined(&self) -> Vec<VariableUse> {
        let is_known = |name: &str| {
            self.defined.contains(name)
                || self.optional.contains(name)
                || self.role_arguments.contains(name)
                || MAGIC.contains(&name)
                || BUILTIN_NAMES.contains(&name)
                // Facts and connection variables.
                || name.starts_with("ansible_") && run::vars::fact_names::intended_variable(name).is_none()
        };
        let required = self.required_names();
        let mut use_by_name: BTreeMap<&str, &VariableUse> = BTreeMap::new();
        let is_relevant = |variable_use: &&VariableUse| {
            variable_use
                .enclosing_variable
                .as_deref()
                .is_none_or(|name| required.contains(name) || name.starts_with("ansible_"))
        };
        for variable_use in self
            .used
            .iter()
            .filter(|variable_use| !is_known(&variable_use.name))
            .filter(is_relevant)
        {
            let preferred = use_by_name.entry(&variable_use.name).or_insert(variable_use);
            if preferred.conditional && !variable_use.conditional {
                *preferred = variable_use;
            }
        }
        use_by_name.into_values().cloned().collect()
    }
}
