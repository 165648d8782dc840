//! The scope of one task on one host. Resolves variables by precedence level.

use super::expectations::is_expecting;
use super::{
    Context, ExpectedEffects, Fleet, HostVariables, Origin, PendingView, PlayHostLists,
    PlayInstance, RoleInstance, TaskResults, UncertainVariables, facts, last_definition, lock,
    magic, read,
};
use inventory::merge;
use language::template::{Binding, Scope, Scopes};
use language::yaml::Node;
use playbook::search;
use protocol::value::{Map, Value};
use std::collections::HashSet;
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};

/// The variables that a task on a host can use. It is cheap to clone and to pass to templates.
#[derive(Clone)]
pub struct HostScope(Arc<VariableSources>);

/// The sources of a scope's variables.
#[derive(Clone)]
pub struct VariableSources {
    /// The variables of the whole run.
    pub fleet: Arc<Fleet>,
    /// The host, or `None` for values that are evaluated once per play.
    pub host: Option<Arc<HostVariables>>,
    /// The play, or `None` for `hostvars` of other hosts.
    pub play: Option<Arc<PlayInstance>>,
    /// The play's hosts when the task started, or `None` to read the current ones.
    pub play_hosts: Option<PlayHostLists>,
    /// The task's inherited context, if this is a task scope.
    pub context: Option<Arc<Context>>,
    /// Local variables, such as loop variables. Only extra variables override them.
    pub locals: Arc<Map>,
    /// The running task's results, for its conditions and `register` expressions.
    pub results: Option<Arc<TaskResults>>,
    /// The module of the task.
    pub module: Option<Arc<str>>,
    /// The pending effects of earlier steps, or `None` if they have all finished.
    pub pending: Option<Arc<PendingView>>,
    /// True if facts must not override the user's variables. This applies to everything that
    /// controls where and as which user tasks run.
    pub as_told: bool,
    /// True if `no_log` hides the result of the task.
    pub hidden: bool,
    /// The secrets used by templates in this scope, so that they can be redacted from messages.
    pub secrets: Arc<Mutex<HashSet<Value>>>,
    /// True once a template in this scope has used the time or a random value.
    pub has_volatile_use: Arc<AtomicBool>,
}

impl std::ops::Deref for HostScope {
    type Target = VariableSources;
    fn deref(&self) -> &VariableSources {
        &self.0
    }
}

impl HostScope {
    /// The scope without a play or a host.
    pub(crate) fn of_run(fleet: &Arc<Fleet>) -> HostScope {
        HostScope(Arc::new(VariableSources {
            fleet: fleet.clone(),
            host: None,
            play: None,
            play_hosts: None,
            context: None,
            locals: Arc::default(),
            results: None,
            module: None,
            pending: None,
            as_told: false,
            hidden: false,
            secrets: Arc::default(),
            has_volatile_use: Arc::default(),
        }))
    }

    /// Returns a host's scope, as exposed by `hostvars[host]`.
    pub fn of_host(fleet: &Arc<Fleet>, host: &str) -> HostScope {
        HostScope::of_run(fleet).with(|levels| levels.host = Some(fleet.host_variables(host)))
    }

    fn with(mut self, change: impl FnOnce(&mut VariableSources)) -> HostScope {
        change(Arc::make_mut(&mut self.0));
        self
    }

    /// Adds a play.
    #[must_use]
    pub(crate) fn in_play(self, play: Arc<PlayInstance>) -> HostScope {
        self.with(|levels| levels.play = Some(play))
    }

    /// Fixes `ansible_play_hosts` and `ansible_play_batch` at their current values, so that a host
    /// that fails during a task does not change them for the retries and items of the others.
    #[must_use]
    pub(crate) fn with_frozen_play_hosts(self) -> HostScope {
        self.with(|levels| levels.play_hosts = levels.play.as_ref().map(|play| play.host_lists()))
    }

    /// Adds a task's inherited context.
    #[must_use]
    pub(crate) fn in_context(self, context: Arc<Context>) -> HostScope {
        self.with(|levels| levels.context = Some(context))
    }

    /// Returns this scope for another host, without the task's context (its role, `vars` and
    /// keywords).
    #[must_use]
    pub(crate) fn for_other_host(&self, host: &str) -> HostScope {
        let host = Some(self.fleet.host_variables(host));
        self.clone().with(|levels| (levels.host, levels.context) = (host, None))
    }

    /// Returns this scope with its own copy of the host's variables, which no later task changes.
    pub(crate) fn detached(&self) -> HostScope {
        let host = self.host.as_ref().map(|host| Arc::new(host.copy()));
        self.clone().with(|levels| levels.host = host)
    }

    /// Sets variables in a [detached](Self::detached) scope, as `set_fact` does.
    pub(crate) fn assign(&self, values: &[(String, Value)]) {
        let Some(host) = &self.host else { return };
        let values = values.iter().map(|(name, value)| (Value::str(name), value.clone()));
        language::locks::write(&host.set).extend(values);
    }

    /// Adds local variables.
    #[must_use]
    pub(crate) fn with_locals(&self, locals: Map) -> HostScope {
        self.clone().with(|levels| Arc::make_mut(&mut levels.locals).extend(locals))
    }

    /// Exposes the running task's results, or hides them if `results` is `None`.
    #[must_use]
    pub(crate) fn with_results(&self, results: Option<Arc<TaskResults>>) -> HostScope {
        if self.0.results.is_none() && results.is_none() {
            self.clone()
        } else {
            self.clone().with(|levels| levels.results = results)
        }
    }

    /// Sets the task's module, which determines the directories searched for files.
    #[must_use]
    pub fn for_module(self, module: &str) -> HostScope {
        self.with(|levels| levels.module = Some(module.into()))
    }

    /// Returns the scope for values that control where and as which user tasks run. It has
    /// `as_told` set, so facts do not override the user's variables.
    #[must_use]
    pub(crate) fn for_connection(&self) -> HostScope {
        if self.0.as_told {
            self.clone()
        } else {
            self.clone().with(|levels| levels.as_told = true)
        }
    }

    /// Sets whether `no_log` applies.
    #[must_use]
    pub(crate) fn with_no_log(&self, no_log: bool) -> HostScope {
        if self.0.hidden == no_log {
            self.clone()
        } else {
            self.clone().with(|levels| levels.hidden = no_log)
        }
    }

    /// Sets the pending effects of earlier steps.
    #[must_use]
    pub(crate) fn with_pending(self, pending: Option<Arc<PendingView>>) -> HostScope {
        self.with(|levels| levels.pending = pending)
    }

    /// Adds one more unfinished step.
    #[must_use]
    pub(crate) fn with_pending_step(self, effects: Arc<ExpectedEffects>) -> HostScope {
        let pending =
            Some(Arc::new(PendingView::with_one_more_step(self.pending.as_deref(), effects)));
        self.with_pending(pending)
    }

    /// Returns the scope in the form that templates accept.
    pub(crate) fn template_scope(&self) -> Arc<dyn Scope> {
        self.0.clone()
    }
}

impl VariableSources {
    /// The host's name.
    pub fn host_name(&self) -> Option<&str> {
        self.host.as_ref().map(|host| &*host.name)
    }

    /// Returns the task's role and its parent roles.
    fn roles(&self) -> impl Iterator<Item = &Arc<RoleInstance>> {
        std::iter::successors(self.context.as_ref().and_then(|c| c.role.as_ref()), |role| {
            role.parent.as_ref()
        })
    }

    /// Calls `visit` for the task's role and its parents, then for the play's roles, last first,
    /// until it breaks.
    fn visit_roles(
        &self,
        visit: &mut dyn FnMut(&RoleInstance) -> ControlFlow<()>,
    ) -> ControlFlow<()> {
        self.roles().try_for_each(|role| visit(role))?;
        self.play
            .iter()
            .try_for_each(|play| read(&play.roles).iter().rev().try_for_each(|role| visit(role)))
    }

    /// Passes to `visit` the value from each level that defines `name`, highest precedence first,
    /// until it breaks.
    pub(super) fn visit_levels(&self, name: &str, visit: &mut LevelVisitor<'_>) -> ControlFlow<()> {
        self.visit_task_levels(name, visit)?;
        self.visit_uncertain_override(name, UncertainVariables::set_origin, visit, |visit| {
            self.visit_below_set_fact(name, visit)
        })?;
        self.visit_below_set_fact(name, visit)
    }

    /// Passes to `visit` the values of `name` in the precedence levels below `register` and
    /// `set_fact`, highest first.
    fn visit_below_set_fact(&self, name: &str, visit: &mut LevelVisitor<'_>) -> ControlFlow<()> {
        let visit_lower_levels = |visit: &mut LevelVisitor<'_>| {
            self.visit_included_levels(name, visit)?;
            self.visit_play_levels(name, visit)?;
            self.visit_host_and_defaults(name, visit)
        };
        self.visit_uncertain_override(
            name,
            UncertainVariables::included_origin,
            visit,
            visit_lower_levels,
        )?;
        visit_lower_levels(visit)
    }

    /// In a plan, passes an unknown value to `visit` if the lower levels define `name` and a task
    /// that may run would override it. `origin` looks up such a task.
    fn visit_uncertain_override(
        &self,
        name: &str,
        origin: for<'a> fn(&'a UncertainVariables, &str) -> Option<&'a String>,
        visit: &mut LevelVisitor<'_>,
        visit_lower_levels: impl FnOnce(&mut LevelVisitor<'_>) -> ControlFlow<()>,
    ) -> ControlFlow<()> {
        let origin = self.host.as_ref().and_then(|host| origin(&read(&host.open), name).cloned());
        match origin.filter(|_| first_value(visit_lower_levels).is_some()) {
            Some(origin) => visit(
                Origin::Uncertain,
                Binding::Value(Value::unknown(format!("{name}, {origin}"))),
            ),
            None => ControlFlow::Continue(()),
        }
    }

    /// Returns the value of `name` from the precedence levels above facts.
    pub(super) fn lookup_above_facts(&self, name: &str) -> Option<Binding> {
        first_value(|visit| {
            self.visit_task_levels(name, visit)?;
            self.visit_included_levels(name, visit)?;
            self.visit_play_levels(name, visit)
        })
    }

    /// Passes to `visit` the values of `name` in precedence levels 22 to 19: extra variables, loop
    /// variables, include and role parameters, `set_fact` and `register`.
    fn visit_task_levels(&self, name: &str, visit: &mut LevelVisitor<'_>) -> ControlFlow<()> {
        if let Some(binding) = self.fleet.extra.get(name) {
            visit(Origin::ExtraVars, binding.clone())?;
        }
        if let Some(value) = self.locals.get(name) {
            visit(Origin::Local, Binding::Value(value.clone()))?;
        }
        if let Some(binding) = self.results.as_ref().and_then(|results| results.binding(name)) {
            visit(Origin::Local, binding)?;
        }
        if let Some(context) = &self.context {
            if let Some(value) = context.locals.get(name) {
                visit(Origin::Local, Binding::Value(value.clone()))?;
            }
            visit_lists(
                context.params.iter().rev().map(AsRef::as_ref),
                name,
                Origin::IncludeParams,
                visit,
            )?;
        }
        for role in self.roles() {
            visit_lists([&role.params], name, Origin::RoleParams, visit)?;
        }
        if let Some(host) = &self.host {
            if let Some(pending_value) =
                self.pending.as_ref().and_then(|pending| pending.expected_variable(name))
            {
                visit(Origin::SetFact, pending_value)?;
            }
            if let Some(value) = read(&host.set).get(name) {
                visit(Origin::SetFact, Binding::Value(value.clone()))?;
            }
        }
        ControlFlow::Continue(())
    }

    /// Passes to `visit` the values of `name` in precedence levels 18 to 15: `include_vars`, then
    /// the `vars` of tasks, blocks and roles.
    fn visit_included_levels(&self, name: &str, visit: &mut LevelVisitor<'_>) -> ControlFlow<()> {
        if let Some(host) = &self.host
            && let Some(node) = read(&host.included).get(name)
        {
            visit(Origin::IncludeVars, Binding::Source(node.clone()))?;
        }
        if let Some(context) = &self.context {
            visit_lists(
                context.vars.iter().rev().map(AsRef::as_ref),
                name,
                Origin::TaskVars,
                visit,
            )?;
        }
        let mut is_first_role = true;
        self.visit_roles(&mut |role| {
            visit_node(role.vars.get(name), Origin::RoleVars, visit)?;
            match std::mem::take(&mut is_first_role) {
                true => read(&role.dependencies)
                    .iter()
                    .rev()
                    .try_for_each(|role| visit_node(role.vars.get(name), Origin::RoleVars, visit)),
                false => ControlFlow::Continue(()),
            }
        })
    }

    /// Passes to `visit` the values of `name` in precedence levels 14 to 12: the play's
    /// `vars_files`, `vars_prompt` and `vars`.
    fn visit_play_levels(&self, name: &str, visit: &mut LevelVisitor<'_>) -> ControlFlow<()> {
        let Some(play) = &self.play else { return ControlFlow::Continue(()) };
        let files = read(&play.files);
        let host_files = self.host_name().and_then(|host| files.get(host));
        visit_lists(host_files.into_iter().chain(files.get("")), name, Origin::VarsFiles, visit)?;
        if let Some(value) = play.prompted.get(name) {
            visit(Origin::VarsPrompt, Binding::Value(value.clone()))?;
        }
        visit_lists([&play.vars], name, Origin::PlayVars, visit)
    }

    /// Passes to `visit` the values of `name` in precedence levels 11 to 2: facts, inventory, role
    /// defaults. In a scope for connection settings (`as_told`), facts come last.
    fn visit_host_and_defaults(&self, name: &str, visit: &mut LevelVisitor<'_>) -> ControlFlow<()> {
        if !self.as_told {
            self.visit_facts(name, visit)?;
        }
        if let Some(host) = &self.host {
            for (index, layer) in self.fleet.inventory_layers(host).iter().enumerate().rev() {
                if let Some(var) = layer.get(name) {
                    visit(Origin::Inventory(index), var.binding())?;
                }
            }
        }
        self.visit_roles(&mut |role| {
            visit_node(role.defaults.get(name), Origin::RoleDefaults, visit)
        })?;
        if self.as_told { self.visit_facts(name, visit) } else { ControlFlow::Continue(()) }
    }

    /// Passes to `visit` the host's fact of this name (precedence level 11), after an unknown value
    /// if a pending step may report it.
    fn visit_facts(&self, name: &str, visit: &mut LevelVisitor<'_>) -> ControlFlow<()> {
        let Some(host) = &self.host else { return ControlFlow::Continue(()) };
        if let Some(pending_value) =
            self.pending.as_ref().and_then(|pending| pending.pending_fact(name))
        {
            visit(Origin::Facts, pending_value)?;
        }
        let fact = if !self.fleet.options.hides_facts {
            host.fact(name)
        } else if name == facts::LOCAL_FACTS {
            let has_all_facts = read(&host.open).facts_origin().is_none();
            host.fact(name).or_else(|| has_all_facts.then(|| Map::default().into()))
        } else {
            None
        };
        fact.map_or(ControlFlow::Continue(()), |value| visit(Origin::Facts, Binding::Value(value)))
    }

    /// Returns the value of `name` from the highest level that defines it, or the merged
    /// dictionaries.
    pub(super) fn lookup_by_precedence(&self, name: &str) -> Option<Binding> {
        if !self.fleet.options.merge {
            return first_value(|visit| self.visit_levels(name, visit));
        }
        let mut bindings: Vec<Binding> = Vec::new();
        let _ = self.visit_levels(name, &mut |_, binding| {
            let ends_merge = merge::stops_merging(&binding);
            if !ends_merge || bindings.is_empty() {
                bindings.push(binding);
            }
            if ends_merge { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        let mut ascending = bindings.into_iter().rev();
        let lowest = ascending.next()?;
        Some(ascending.fold(lowest, |lower, higher| merge::merge_bindings(&lower, higher)))
    }
}

/// Receives the value from one level, and breaks to stop the search.
type LevelVisitor<'a> = dyn FnMut(Origin, Binding) -> ControlFlow<()> + 'a;

/// Returns the first value that a search finds.
fn first_value(search: impl FnOnce(&mut LevelVisitor<'_>) -> ControlFlow<()>) -> Option<Binding> {
    let mut result = None;
    let _ = search(&mut |_, binding| {
        result = Some(binding);
        ControlFlow::Break(())
    });
    result
}

/// Passes to `visit` the value of `name` in each of the variable lists that defines it.
fn visit_lists<'a>(
    vars: impl IntoIterator<Item = &'a playbook::Vars>,
    name: &str,
    origin: Origin,
    visit: &mut LevelVisitor<'_>,
) -> ControlFlow<()> {
    vars.into_iter().try_for_each(|vars| visit_node(last_definition(vars, name), origin, visit))
}

/// Passes `node` to `visit` if it is `Some`, else continues the search.
fn visit_node(
    node: Option<&Node>,
    origin: Origin,
    visit: &mut LevelVisitor<'_>,
) -> ControlFlow<()> {
    node.map_or(ControlFlow::Continue(()), |node| visit(origin, Binding::Source(node.clone())))
}

impl Scope for VariableSources {
    fn lookup(&self, name: &str) -> Option<Binding> {
        // A task's own result hides the earlier value of the variable that it registers.
        let is_own_result = || self.results.as_ref().is_some_and(|own| own.binding(name).is_some());
        if let Some(prediction) = &self.fleet.prediction
            && !is_own_result()
        {
            prediction.record_read(self.host.as_ref().map(|host| &*host.name), name);
        }
        let defined = magic::lookup(self, name).or_else(|| self.lookup_by_precedence(name));
        defined
            .map(|binding| match binding {
                Binding::Value(value) if is_expecting() => Binding::Value(value.as_expected()),
                binding => binding,
            })
            .or_else(|| magic::lookup_connection_alias(self, name))
            .or_else(|| magic::connection_default(self, name))
    }

    fn names(&self) -> Vec<String> {
        // Unfinished steps may add names, so this invalidates a speculative evaluation.
        self.is_over();
        let mut names: Vec<String> = magic::NAMES.iter().map(|n| n.to_string()).collect();
        names.extend(self.fleet.extra.keys().cloned());
        names.extend(self.locals.keys().map(Value::to_string));
        let mut add_names =
            |vars: &playbook::Vars| names.extend(vars.iter().map(|(k, _)| k.clone()));
        if let Some(context) = &self.context {
            context.params.iter().chain(&context.vars).for_each(|v| add_names(v));
        }
        let _ = self.visit_roles(&mut |role| {
            [&role.params, &role.vars, &role.defaults].into_iter().for_each(&mut add_names);
            ControlFlow::Continue(())
        });
        if let Some(play) = &self.play {
            add_names(&play.vars);
            read(&play.files).values().for_each(add_names);
            names.extend(play.prompted.keys().map(Value::to_string));
        }
        if let Some(host) = &self.host {
            names.extend(read(&host.set).keys().map(Value::to_string));
            names.extend(read(&host.included).keys().cloned());
            if self.fleet.options.hides_facts {
                names.push(facts::LOCAL_FACTS.to_owned());
            } else {
                names.extend(
                    host.facts_by_reported_name()
                        .keys()
                        .map(Value::to_string)
                        .filter(|name| facts::becomes_variable(name)),
                );
            }
            names.extend(self.fleet.inventory_layers(host).iter().flat_map(|l| l.keys().cloned()));
        }
        names.sort();
        names.dedup();
        names
    }

    fn error(&self) -> Option<Box<language::diagnostic::Diagnostic>> {
        self.fleet.check_variable_files(self.host_name()?).err()
    }

    fn is_secret(&self, name: &str) -> bool {
        self.fleet.options.sensitive.iter().any(|secret| secret == name)
            || self.host.as_ref().is_some_and(|host| read(&host.no_log_variables).contains(name))
    }

    /// Returns true if the user wrote this string, so that it may be evaluated as code.
    fn is_written(&self, text: &str) -> bool {
        self.fleet.is_user_written(text, self.host.as_deref())
    }

    /// Records a secret that a template has used, so that it can be redacted from messages.
    fn hear(&self, secret: &Value) {
        lock(&self.secrets).insert(secret.clone());
    }

    fn record_volatile_use(&self) {
        self.has_volatile_use.store(true, std::sync::atomic::Ordering::Relaxed);
    }

    /// Returns what may have set an otherwise undefined variable, as a clause for messages.
    fn open(&self, name: &str) -> Option<String> {
        read(&self.host.as_ref()?.open).uncertain_origin(name).cloned()
    }

    /// Returns the variable's version number for the template cache, or `None` to prevent caching.
    fn age(&self, name: &str) -> Option<u64> {
        // A cached rendering would hide from the plan that the variable was read.
        let is_tracked =
            self.fleet.prediction.as_ref().is_some_and(|prediction| prediction.is_tracked(name));
        (!is_tracked).then(|| self.fleet.variable_version(name))
    }

    /// Returns true in a plan that predicts an apply, as opposed to an apply or `--check`.
    fn is_prediction(&self) -> bool {
        self.fleet.prediction.is_some()
    }

    fn is_predicted_result(&self, value: &Value) -> bool {
        let reports_change = value.get("changed").is_some_and(|it| *it != Value::Bool(false));
        // A command's result has the same keys in the plan as in the apply.
        self.is_prediction()
            && reports_change
            && value.get("failed").is_some()
            && ["rc", "results"].iter().all(|key| value.get(key).is_none())
    }

    fn may_cache(&self) -> bool {
        self.fleet.caches_templates && !is_expecting()
    }

    fn may_execute(&self) -> bool {
        self.fleet.executed_lookups.fetch_add(1, std::sync::atomic::Ordering::SeqCst);
        self.fleet.prediction.as_ref().is_none_or(|prediction| {
            !prediction.forbids_execution() && !super::prediction::must_not_execute()
        })
    }

    /// Returns true if the host's earlier steps have finished. Otherwise invalidates this
    /// speculative evaluation.
    fn is_over(&self) -> bool {
        self.pending.as_ref().is_none_or(|pending| pending.require_earlier_steps_finished())
    }

    fn module(&self) -> Option<&str> {
        self.module.as_deref()
    }

    fn search_path(&self, kind: &str) -> Vec<PathBuf> {
        if let Some(pending) = &self.pending {
            pending.record_controller_file_read();
        }
        let roles: Vec<_> = self.roles().collect();
        let dirs = self.context.as_ref().map(|c| c.dirs.as_slice()).unwrap_or_default();
        search::search_path(
            kind,
            roles.iter().map(|r| r.role.path.as_path()),
            dirs,
            self.play.as_ref().map(|p| p.dir.as_path()),
        )
    }
}

/// The `hostvars` variable.
pub(super) struct HostvarsScopes(pub(super) Arc<Fleet>);

impl Scopes for HostvarsScopes {
    fn scope(&self, name: &str) -> Option<Arc<dyn Scope>> {
        let exists = read(&self.0.inventory).hosts.contains_key(name)
            || matches!(name, "localhost" | "127.0.0.1" | "::1");
        exists.then(|| HostScope::of_host(&self.0, name).template_scope())
    }
    fn names(&self) -> Vec<String> {
        read(&self.0.inventory).hosts.keys().cloned().collect()
    }
}
