//! Tells a task that a setting has switched off from one that is skipped because its work is done.
//! Only the first may leave resources that nobody wants.

use super::TaskContext;
use super::keywords::condition_source;
use crate::vars::HostScope;
use crate::vars::prediction::without_executing;
use language::locks::read;
use language::template::{Binding, Scope};
use language::yaml::{Data, Node};
use std::collections::HashSet;
use std::sync::atomic::Ordering;

/// These give access to anything, including results.
const OPEN_VARIABLES: [&str; 6] = ["ansible_facts", "hostvars", "vars", "lookup", "query", "q"];
/// These facts name the host, as the inventory does. No task's work changes them.
const HOST_NAME_FACTS: [&str; 3] = ["ansible_hostname", "ansible_fqdn", "ansible_nodename"];

/// Follows variables to their definitions.
struct StateSearch<'a> {
    ctx: &'a TaskContext<'a>,
    scope: &'a HostScope,
    seen: HashSet<String>,
    /// False to find only the results of tasks.
    counts_facts: bool,
}

impl StateSearch<'_> {
    /// Returns true if a value may depend on a task's result or on the state of a host.
    fn reads_state(&mut self, node: &Node, is_condition: bool) -> bool {
        match node.data() {
            Data::Str(text) if is_condition || text.contains('{') => {
                let templates = &self.ctx.run.templates;
                let Ok(references) = templates.variables_read(text, node.place(), is_condition)
                else {
                    return true;
                };
                references.read.iter().any(|(name, ..)| self.is_state(name))
            }
            Data::List(items) => items.iter().any(|item| self.reads_state(item, is_condition)),
            Data::Map(entries) => entries.iter().any(|(_, item)| self.reads_state(item, false)),
            _ => false,
        }
    }

    fn is_state(&mut self, name: &str) -> bool {
        if !self.seen.insert(name.to_owned()) || HOST_NAME_FACTS.contains(&name) {
            return false;
        }
        let (ctx, scope) = (self.ctx, self.scope);
        match (scope.lookup(name), &scope.host) {
            _ if OPEN_VARIABLES.contains(&name) => self.counts_facts || name != "ansible_facts",
            (Some(Binding::Source(node)), _) => self.reads_state(&node, false),
            (Some(_), Some(host)) if read(&host.set).contains_key(name) => {
                // Only a prune records settings, and a plan must equal its apply in this.
                !self.counts_facts
                    || !ctx.run.pruning.with_host(ctx.host, |state| state.settings.contains(name))
            }
            (Some(_), Some(host)) => {
                self.counts_facts
                    && read(&host.facts).contains_key(name.strip_prefix("ansible_").unwrap_or(name))
            }
            _ => false,
        }
    }
}

impl TaskContext<'_> {
    /// Returns true if the task's loop, one of `conditions` or one of `values` may depend on state.
    fn reads_state<'n>(
        &'n self,
        scope: &HostScope,
        mut conditions: impl Iterator<Item = &'n Node>,
        values: impl Iterator<Item = &'n Node>,
    ) -> bool {
        let mut search = StateSearch { ctx: self, scope, seen: HashSet::new(), counts_facts: true };
        let items = self.task.looped.iter().map(|task_loop| &task_loop.items);
        conditions.any(|node| search.reads_state(node, true))
            || values.chain(items).any(|node| search.reads_state(node, false))
    }

    /// Returns true if a task's result may decide whether this one runs, or for which items.
    pub(crate) fn depends_on_results(&self) -> bool {
        let mut search = StateSearch {
            ctx: self,
            scope: &self.scope,
            seen: HashSet::new(),
            counts_facts: false,
        };
        without_executing(|| {
            self.inherited.when.iter().any(|node| search.reads_state(node, true))
                || self.task.looped.iter().any(|it| search.reads_state(&it.items, false))
        })
    }

    /// In a prune, records whether the false `when` with this source depends only on settings.
    pub(super) fn classify_false_condition(&self, scope: &HostScope, source: Option<&str>) {
        if self.run.options.prune.is_none() || self.is_switched_off.load(Ordering::Relaxed) {
            return;
        }
        let conditions = self.inherited.when.iter();
        let conditions = conditions.filter(|node| source == Some(&condition_source(node)));
        let is_switch = !self.reads_state(scope, conditions, std::iter::empty());
        self.is_switched_off.store(is_switch, Ordering::Relaxed);
    }

    /// In a prune, records whether the variables that `set_fact` sets derive only from settings.
    pub(crate) fn classify_set_variables(&self, scope: &HostScope) {
        if self.run.options.prune.is_none() {
            return;
        }
        for (name, node) in &self.task.action.args {
            let is_state = self.reads_state(scope, self.inherited.when.iter(), [node].into_iter());
            self.run.pruning.with_host(self.host, |state| {
                if is_state {
                    state.settings.remove(name)
                } else {
                    state.settings.insert(name.clone())
                }
            });
        }
    }
}
