//! Finds variables that are used but not defined anywhere.

use crate::error::Diagnostic;
use crate::inventory::Inventory;
use crate::playbook::{Role, Vars};
use crate::plugins::Kind;
use crate::source::Place;
use crate::template::{Templates, missing};
use crate::vars::MAGIC;
use crate::yaml::{Data, Node};
use std::collections::{BTreeMap, BTreeSet};

/// Names that are defined in every template.
const GIVEN: &[&str] = &[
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
    pub(super) place: Place,
    /// True if a condition decides whether it is used at all.
    pub(super) conditional: bool,
    /// The variable whose value contains this use. It only counts if that variable is used itself.
    within: Option<String>,
}

/// All variables, with where they are defined and used.
#[derive(Default)]
pub(super) struct VariableNames {
    defined: BTreeSet<String>,
    optional: BTreeSet<String>,
    declared: BTreeSet<String>,
    used: Vec<VariableUse>,
    required: Vec<(String, String, Place)>,
    called: BTreeMap<(Kind, String), Place>,
    /// Every template and expression that was read.
    pub(super) texts: Vec<(String, Place)>,
    /// True if something defines variables whose names are only known at run time.
    pub(super) open: bool,
    /// True while something under a condition is being read.
    pub(super) conditional: bool,
    /// The variable whose value is being read.
    within: Option<String>,
}

impl VariableNames {
    /// Adds a variable that something defines.
    pub(super) fn define(&mut self, name: &str) {
        self.defined.insert(name.to_owned());
    }

    /// Adds a variable that a role accepts.
    pub(super) fn declare(&mut self, name: &str) {
        self.declared.insert(name.to_owned());
    }

    /// Adds the keys of a dictionary as variables.
    pub(super) fn define_keys(&mut self, node: &Node) {
        let keys: Vec<&str> = node.as_map().into_iter().flatten().filter_map(|(key, _)| key.as_str()).collect();
        keys.into_iter().for_each(|key| self.define(key));
    }

    /// Adds all variables of hosts and groups.
    pub(super) fn of_inventory(&mut self, inventory: &Inventory) {
        let hosts = inventory.hosts.values().flat_map(|host| host.vars.keys().chain(host.files.keys()));
        let groups = inventory.groups.values().flat_map(|group| group.vars.keys().chain(group.files.keys()));
        self.defined.extend(hosts.chain(groups).cloned());
    }

    /// Adds a variable that a role requires. If it is not defined, that is reported where the role is used.
    pub(super) fn require(&mut self, name: &str, role: &Role, place: &Place) {
        self.required.push((name.to_owned(), role.name.clone(), place.clone()));
    }

    /// Required variables that nothing defines, with the role and where it is used.
    pub(super) fn missing(&self) -> impl Iterator<Item = &(String, String, Place)> {
        self.required.iter().filter(|(name, ..)| !self.defined.contains(name))
    }

    /// All defined names, for suggestions.
    pub(super) fn defined(&self) -> impl Iterator<Item = &str> {
        self.defined.iter().map(String::as_str)
    }

    /// Adds the variables that a template or expression reads. Syntax errors are reported elsewhere.
    pub(super) fn read(&mut self, text: &str, place: &Place, condition: bool, templates: &Templates) {
        let Ok(names) = templates.names(text, place, condition) else { return };
        self.texts.push((text.to_owned(), place.clone()));
        self.optional.extend(names.optional);
        names.called.into_iter().for_each(|(kind, name, ..)| self.call(kind, name, place.clone()));
        let (conditional, within) = (self.conditional, &self.within);
        let used = names.read.into_iter().map(|(name, ..)| {
            let conditional = conditional || names.conditional.contains(&name);
            VariableUse { name, place: place.clone(), conditional, within: within.clone() }
        });
        self.used.extend(used);
    }

    /// Adds the variables that the file of a template reads, each with its line.
    pub(super) fn read_file(&mut self, text: &str, start: &Place, templates: &Templates) {
        let Ok(names) = templates.names(text, start, false) else { return };
        self.optional.extend(names.optional);
        for (kind, name, line, column) in names.called {
            let length = u32::try_from(name.chars().count()).unwrap_or(0);
            self.call(kind, name, Place { line, column, length, ..start.clone() });
        }
        for (name, line, column) in names.read {
            let length = u32::try_from(name.chars().count()).unwrap_or(0);
            let place = Place { line, column, length, ..start.clone() };
            self.texts.extend(start.source.line(line).map(|text| (text.to_owned(), Place { column: 1, length: 0, ..place.clone() })));
            let conditional = self.conditional || names.conditional.contains(&name);
            self.used.push(VariableUse { name, place, conditional, within: None });
        }
    }

    /// Records the first place where a filter or test is used.
    fn call(&mut self, kind: Kind, name: String, place: Place) {
        self.called.entry((kind, name)).or_insert(place);
    }

    /// Returns a diagnostic for each filter or test that does not exist, at its first use.
    pub(super) fn not_there(&self) -> Vec<Diagnostic> {
        self.called.iter().filter_map(|((kind, name), place)| missing(*kind, name).map(|problem| problem.at(place))).collect()
    }

    /// Adds the variables that the values of variables read. They only count if the variable itself is used.
    pub(super) fn read_variables(&mut self, vars: &Vars, templates: &Templates) {
        for (name, value) in vars {
            self.within = Some(name.clone());
            self.read_node(value, templates);
        }
        self.within = None;
    }

    /// The variables that are used without a `default`, directly or in the values of others.
    fn needed(&self) -> BTreeSet<&str> {
        let mut needed = BTreeSet::new();
        let mut inside: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        let mut open: Vec<&str> = Vec::new();
        for used in &self.used {
            match &used.within {
                // The run itself uses the variables of connections.
                Some(name) if !name.starts_with("ansible_") => inside.entry(name).or_default().push(&used.name),
                _ => open.push(&used.name),
            }
        }
        while let Some(name) = open.pop() {
            if !self.optional.contains(name) && needed.insert(name) {
                open.extend(inside.get(name).into_iter().flatten());
            }
        }
        needed
    }

    /// Adds the variables that all templates in a value read.
    pub(super) fn read_node(&mut self, node: &Node, templates: &Templates) {
        match node.data() {
            Data::Str(text) if text.contains("{{") || text.contains("{%") => self.read(text, node.place(), false, templates),
            Data::List(items) => items.iter().for_each(|item| self.read_node(item, templates)),
            Data::Map(pairs) => pairs.iter().for_each(|(key, value)| {
                self.read_node(key, templates);
                self.read_node(value, templates);
            }),
            _ => {}
        }
    }

    /// Adds the variables that an expression, or a list of them, reads.
    pub(super) fn read_condition(&mut self, node: &Node, templates: &Templates) {
        match node.data() {
            Data::Str(text) => self.read(text, node.place(), true, templates),
            Data::List(items) => items.iter().for_each(|item| self.read_condition(item, templates)),
            _ => {}
        }
    }

    /// Variables that are used and neither defined nor accepted by a role. Each is reported once, preferably where it is surely used.
    pub(super) fn undefined(&self) -> Vec<VariableUse> {
        let known = |name: &str| {
            self.defined.contains(name)
                || self.optional.contains(name)
                || self.declared.contains(name)
                || MAGIC.contains(&name)
                || GIVEN.contains(&name)
                // Facts, and the variables of connections.
                || name.starts_with("ansible_")
        };
        let needed = self.needed();
        let mut first: BTreeMap<&str, &VariableUse> = BTreeMap::new();
        let asked_for =
            |used: &&VariableUse| used.within.as_deref().is_none_or(|name| needed.contains(name) || name.starts_with("ansible_"));
        for used in self.used.iter().filter(|used| !known(&used.name)).filter(asked_for) {
            let kept = first.entry(&used.name).or_insert(used);
            if kept.conditional && !used.conditional {
                *kept = used;
            }
        }
        first.into_values().cloned().collect()
    }
}
