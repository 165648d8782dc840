//! Resolves variables whose values are determined by the playbook alone. Anything that the
//! inventory, facts or earlier tasks can change is unknown.

use super::walk::{Checker, PlayScope, TaskScope};
use language::template::{Binding, Scope};
use language::yaml::{Data, Node};
use playbook::Task;
use protocol::value::Value;
use run::graph::check::has_template;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Filters and tests that are safe to run during a check: they are deterministic and have no side
/// effects.
const PURE_FILTERS: &str = "basename bool d default defined dict2items dirname first flatten int join last list lower regex_replace replace \
    splitext string ternary trim undefined unique upper";
const LOOKUP_FUNCTIONS: [&str; 3] = ["lookup", "query", "q"];

/// The maximum number of loop items to check. Each costs one render and one search per file name in
/// its task.
const MAX_LOOP_ITEMS: usize = 1000;

/// The variables needed to render a template without a host.
#[derive(Clone, Default)]
pub(super) struct KnownValues(HashMap<String, Binding>);

impl Scope for KnownValues {
    fn lookup(&self, name: &str) -> Option<Binding> {
        self.0.get(name).cloned()
    }

    fn names(&self) -> Vec<String> {
        self.0.keys().cloned().collect()
    }

    fn search_path(&self, _kind: &str) -> Vec<PathBuf> {
        Vec::new()
    }

    /// Returns false: no task runs during a check, so earlier steps never count as finished.
    fn is_over(&self) -> bool {
        false
    }

    fn may_execute(&self) -> bool {
        false
    }
}

/// The strings that a template renders to.
#[derive(Default)]
pub(super) struct ResolvedNames {
    pub(super) names: Vec<String>,
    /// True if `names` contains every possible value.
    pub(super) is_complete: bool,
}

impl Checker<'_> {
    /// Renders a file or role name, once for each item if `task` has a loop.
    pub(super) fn resolve_names(
        &self,
        node: &Node,
        task: Option<&Task>,
        task_scope: &TaskScope,
        play_scope: &PlayScope,
    ) -> ResolvedNames {
        if !has_template(node) {
            return ResolvedNames {
                names: node.as_str().map(str::to_owned).into_iter().collect(),
                is_complete: true,
            };
        }
        if !self.is_pure(node) {
            return ResolvedNames::default();
        }
        let variables = self.known_values(node, task_scope, play_scope);
        let items = task.and_then(|task| {
            Some((loop_variable(task), self.loop_items(task, task_scope, play_scope)?))
        });
        let scopes = match items {
            None => vec![variables],
            Some((variable, items)) => {
                items.into_iter().map(|item| variables.clone().with(variable, item)).collect()
            }
        };
        let values: Vec<Option<String>> = scopes
            .into_iter()
            .map(|scope| self.render(node, scope)?.as_str().map(str::to_owned))
            .collect();
        let is_complete = values.iter().all(Option::is_some);
        ResolvedNames {
            names: values
                .into_iter()
                .flatten()
                .collect::<indexmap::IndexSet<_>>()
                .into_iter()
                .collect(),
            is_complete,
        }
    }

    /// Returns the items of `loop`, `with_list`, `with_items` or `with_dict`, if they are known.
    fn loop_items(
        &self,
        task: &Task,
        task_scope: &TaskScope,
        play_scope: &PlayScope,
    ) -> Option<Vec<Value>> {
        let task_loop = task.looped.as_ref().filter(|task_loop| self.is_pure(&task_loop.items))?;
        let value = self.render(
            &task_loop.items,
            self.known_values(&task_loop.items, task_scope, play_scope),
        )?;
        let items: Vec<Value> = match task_loop.lookup.as_deref() {
            None | Some("list") => value.as_list()?.to_vec(),
            Some("items") => value
                .as_list()?
                .iter()
                .flat_map(|item| item.as_list().unwrap_or(std::slice::from_ref(item)))
                .cloned()
                .collect(),
            Some("dict") => value
                .as_map()?
                .iter()
                .map(|(key, value)| Value::map([("key", key.clone()), ("value", value.clone())]))
                .collect(),
            Some(_) => return None,
        };
        (items.len() <= MAX_LOOP_ITEMS).then_some(items)
    }

    /// Renders a node without a host. Returns `None` for secrets, which findings must not quote,
    /// and for errors, which other checks or the run report.
    fn render(&self, node: &Node, variables: KnownValues) -> Option<Value> {
        let scope: Arc<dyn Scope> = Arc::new(variables);
        self.templates.render_value(node, &scope).ok().filter(|value| !value.has_secret())
    }

    /// Returns the variables needed to render `node`. Those that the playbook alone does not
    /// determine have unknown values.
    fn known_values(
        &self,
        node: &Node,
        task_scope: &TaskScope,
        play_scope: &PlayScope,
    ) -> KnownValues {
        let definitions = self.definitions_used_by(node, task_scope, play_scope);
        // Other variables are unknown rather than undefined, so that `default` does not replace
        // them.
        let read =
            definitions.values().chain([node]).flat_map(|node| self.variables_read(node, false));
        let mut variables = KnownValues(
            read.map(|name| (name.clone(), Binding::Value(Value::unknown(name)))).collect(),
        );
        variables.0.extend(
            definitions
                .into_iter()
                .filter(|(_, node)| self.is_pure(node))
                .map(|(name, node)| (name, Binding::Source(node))),
        );
        if !play_scope.is_standalone_role {
            variables = variables
                .with("playbook_dir", absolute(&play_scope.dir).display().to_string().into());
        }
        match &task_scope.role {
            Some(role) => {
                variables.with("role_path", absolute(&role.path).display().to_string().into())
            }
            None => variables,
        }
    }

    /// Returns the known definitions of the variables that `node` reads, directly or transitively.
    pub(super) fn definitions_used_by(
        &self,
        node: &Node,
        task_scope: &TaskScope,
        play_scope: &PlayScope,
    ) -> BTreeMap<String, Node> {
        let (mut found, mut pending) = (BTreeMap::new(), vec![node.clone()]);
        while let Some(node) = pending.pop() {
            for name in self.variables_read(&node, false) {
                if let Some(definition) = self
                    .effective_definition(&name, task_scope, play_scope)
                    .filter(|_| !found.contains_key(&name))
                {
                    found.insert(name, definition.clone());
                    pending.push(definition.clone());
                }
            }
        }
        found
    }

    /// Returns the definition of a variable if no other can take precedence.
    fn effective_definition<'n>(
        &self,
        name: &str,
        task_scope: &'n TaskScope,
        play_scope: &'n PlayScope,
    ) -> Option<&'n Node> {
        if self.set_at_run_time.contains(name) {
            return None;
        }
        let mut scoped_definitions = task_scope
            .variables
            .iter()
            .filter_map(|vars| vars.iter().rev().find(|(defined_name, _)| defined_name == name));
        match (scoped_definitions.next(), scoped_definitions.next()) {
            (None, _) => play_scope.variables.get(name),
            (Some((_, node)), None) => Some(node),
            // Parameters of an outer include override inner `vars`, but outer `vars` do not.
            (Some(_), Some(_)) => None,
        }
    }

    /// Returns the variables read by the templates in a node, or by its expressions if
    /// `is_condition` is true.
    pub(super) fn variables_read(&self, node: &Node, is_condition: bool) -> BTreeSet<String> {
        let texts =
            string_nodes(node).into_iter().filter(|text| is_condition || has_template(text));
        let parsed = texts.filter_map(|text| {
            self.templates.variables_read(text.as_str()?, text.place(), is_condition).ok()
        });
        parsed.flat_map(|names| names.read).map(|(name, ..)| name).collect()
    }

    /// Returns true if rendering the node runs no lookups, plugins, loops or includes.
    fn is_pure(&self, node: &Node) -> bool {
        string_nodes(node).into_iter().filter(|text| has_template(text)).all(|node| {
            let text = node.as_str().unwrap_or_default();
            let Ok(names) = self.templates.variables_read(text, node.place(), false) else {
                return false;
            };
            !text.contains("{%")
                && names.called.iter().all(|(_, name, ..)| {
                    PURE_FILTERS.split_whitespace().any(|pure_filter| pure_filter == name)
                })
                && !names.read.iter().any(|(name, ..)| LOOKUP_FUNCTIONS.contains(&name.as_str()))
        })
    }
}

impl KnownValues {
    fn with(mut self, name: &str, value: Value) -> KnownValues {
        self.0.insert(name.to_owned(), Binding::Value(value));
        self
    }
}

pub(super) fn loop_variable(task: &Task) -> &str {
    task.loop_control
        .as_ref()
        .and_then(|control| control.get("loop_var"))
        .and_then(Node::as_str)
        .unwrap_or("item")
}

/// Returns the strings in a node, at any depth.
pub(super) fn string_nodes(node: &Node) -> Vec<&Node> {
    match node.data() {
        Data::Str(_) => vec![node],
        Data::List(items) => items.iter().flat_map(string_nodes).collect(),
        Data::Map(pairs) => {
            pairs.iter().flat_map(|(key, value)| [key, value]).flat_map(string_nodes).collect()
        }
        _ => Vec::new(),
    }
}

/// Returns an absolute path; the empty path is the current directory.
pub(super) fn absolute(path: &Path) -> PathBuf {
    std::path::absolute(Path::new(".").join(path)).unwrap_or_else(|_| path.to_path_buf())
}
