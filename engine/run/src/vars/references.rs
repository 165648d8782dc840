//! Finds the variables that a task reads, also through the definitions of other variables.

use super::HostScope;
use language::template::{Binding, Templates};
use language::yaml::{Data, Node};
use std::collections::HashSet;

/// The names through which a template can read a variable that it names only in a string or an attribute.
const INDIRECT_NAMES: [&str; 5] = ["hostvars", "lookup", "q", "query", "vars"];

/// Returns the words of an expression, which include the variables that it reads.
pub(crate) fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty())
}

/// Collects the names of variables, without rendering anything.
pub(crate) struct References<'a> {
    templates: &'a Templates,
    scope: HostScope,
    names: HashSet<String>,
    /// The words of all expressions that have been read.
    words: HashSet<String>,
    /// True if any of those words may name a variable.
    is_indirect: bool,
}

impl<'a> References<'a> {
    pub(crate) fn new(templates: &'a Templates, scope: &HostScope) -> References<'a> {
        References {
            templates,
            // A lookup would otherwise count as a read of an unfinished step's result.
            scope: scope.clone().with_pending(None),
            names: HashSet::new(),
            words: HashSet::new(),
            is_indirect: false,
        }
    }

    /// Adds what a value with templates reads.
    pub(crate) fn add_value(&mut self, node: &Node) {
        self.add_node(node, false);
    }

    /// Adds what a condition, or a list of conditions, reads.
    pub(crate) fn add_condition(&mut self, node: &Node) {
        self.add_node(node, true);
    }

    /// Adds a variable, and what its definition reads.
    pub(crate) fn add_variable(&mut self, name: &str) {
        self.is_indirect |= INDIRECT_NAMES.contains(&name);
        if self.names.insert(name.to_owned())
            && let Some(Binding::Source(definition)) = self.scope.lookup_by_precedence(name)
        {
            self.add_value(&definition);
        }
    }

    /// Returns the names of all variables that may be read.
    pub(crate) fn into_names(mut self) -> HashSet<String> {
        while self.is_indirect && !self.words.is_empty() {
            for word in std::mem::take(&mut self.words) {
                self.add_variable(&word);
            }
        }
        self.names
    }

    fn add_node(&mut self, node: &Node, is_condition: bool) {
        match node.data() {
            Data::List(items) => items.iter().for_each(|item| self.add_node(item, is_condition)),
            Data::Str(text) => self.add_text(text, node, is_condition),
            _ => {
                for (key, value) in node.as_map().unwrap_or_default() {
                    self.add_value(key);
                    self.add_value(value);
                }
            }
        }
    }

    fn add_text(&mut self, text: &str, node: &Node, is_condition: bool) {
        let is_template = text.contains("{{") || text.contains("{%");
        let code = match text.split_once('{').and_then(|(_, rest)| rest.rsplit_once('}')) {
            Some((code, _)) if is_template && !is_condition => code,
            _ if is_condition => text,
            _ => return,
        };
        self.words.extend(words(code).map(str::to_owned));
        match self.templates.variables_read(text, node.place(), !is_template) {
            Ok(references) => references.read.iter().for_each(|(name, ..)| self.add_variable(name)),
            // The task reports the error if it renders this text.
            Err(_) => self.is_indirect = true,
        }
    }
}
