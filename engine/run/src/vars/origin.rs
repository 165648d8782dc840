//! The precedence level at which a scope finds a value. Scopes derive it while searching and store
//! nothing, so it costs ordinary runs no memory.

use super::{VariableSources, magic};
use language::template::Binding;
use std::ops::ControlFlow;

/// The part of a scope that holds a value, highest precedence first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Origin {
    Magic,
    ExtraVars,
    /// A loop variable, or another variable that exists for one task only.
    Local,
    IncludeParams,
    RoleParams,
    /// `set_fact` or `register`.
    SetFact,
    /// In a plan, a task that may or may not set the variable.
    Uncertain,
    IncludeVars,
    /// The `vars` of the task or of anything that encloses it.
    TaskVars,
    RoleVars,
    VarsFiles,
    VarsPrompt,
    PlayVars,
    Facts,
    /// The host's inventory layer with this index.
    Inventory(usize),
    RoleDefaults,
    /// The keyword, option or default behind a connection variable.
    ConnectionDefault,
}

impl Origin {
    /// Returns true if this level has a higher precedence than `other`.
    pub(super) fn overrides(self, other: Origin) -> bool {
        match (self, other) {
            (Origin::Inventory(layer), Origin::Inventory(other_layer)) => layer > other_layer,
            _ => self < other,
        }
    }
}

impl VariableSources {
    /// Returns every value that the scope has for `name`, highest precedence first, and the name
    /// under which they are defined. That name differs for an alias such as `ansible_ssh_host`.
    pub(crate) fn definitions<'a>(&self, name: &'a str) -> (&'a str, Vec<(Origin, Binding)>) {
        let is_defined = |name: &&str| self.lookup_by_precedence(name).is_some();
        let defined_name = std::iter::once(name)
            .chain(magic::connection_aliases(self, name))
            .find(is_defined)
            .unwrap_or(name);
        let mut found = Vec::new();
        found.extend(magic::lookup(self, name).map(|binding| (Origin::Magic, binding)));
        let _ = self.visit_levels(defined_name, &mut |origin, binding| {
            found.push((origin, binding));
            ControlFlow::Continue(())
        });
        found.extend(
            magic::connection_default(self, name)
                .map(|binding| (Origin::ConnectionDefault, binding)),
        );
        (defined_name, found)
    }
}
