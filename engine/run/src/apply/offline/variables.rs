//! The tasks of an offline run that set variables, or otherwise affect only the run itself.

use super::conditions::UnknownConditions;
use super::{add_declaration, reads, render_arguments_leniently, unknown_outcome, unloaded};
use crate::apply::action::include_vars;
use crate::apply::context::TaskContext;
use crate::apply::module::target::delegate_host;
use crate::apply::outcome::TaskOutcome;
use crate::apply::outcome::action_result::FactOwner;
use crate::apply::run::batch::instance::load_vars_files;
use crate::declarations::{Declaration, Snapshot, UNKNOWN_INCLUDE_KIND, UNRECORDED_FACT};
use crate::explain::MISSING_FACT;
use crate::vars::{HostScope, UncertainNames};
use language::confinement::{self, IdentityBuilder};
use language::locks::read;
use language::offline::{self, Cause, CauseKind};
use language::template::{Binding, Scope};
use language::yaml::Node;
use plan::event::{Changed, Status};
use playbook::controller_actions::{self, Trait};
use playbook::{Vars, short_name};
use protocol::model::text::{Gap, Text};
use protocol::value::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

/// Variables that a task may set, each with its origin as a clause.
type PossibleVariables = Vec<(UncertainNames, String)>;

/// Evaluates a task that changes no host. Returns `None` if it can run as in any plan.
pub(super) fn evaluate(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    conditions: &UnknownConditions,
    is_certain: bool,
) -> Option<TaskOutcome> {
    let module = short_name(&ctx.task.action.module);
    let needs_known_arguments = matches!(module, "include_vars" | "add_host" | "group_by");
    if is_certain && !needs_known_arguments {
        return None;
    }
    let (args, error) = render_arguments_leniently(ctx, scope);
    let is_known = args.values().all(|value| value.first_unknown().is_none());
    if is_certain && (is_known || error.is_some()) {
        return None;
    }
    let free_form = args.get("_raw_params").and_then(Value::as_str).unwrap_or_default();
    let mut may_set = Vec::new();
    match module {
        "set_fact" => may_set = possible_facts(ctx, scope, conditions, &args),
        "include_vars" => {
            may_set = possible_included_variables(ctx, scope, conditions, &args, is_known);
        }
        "add_host" | "group_by" => {
            record_possible_groups(ctx, scope, &args);
            declare_control_flow(ctx, scope, conditions, &args, "may change the inventory");
        }
        "meta" if free_form.starts_with("end_") => {
            declare_control_flow(ctx, scope, conditions, &args, "may skip the tasks after it");
        }
        _ => {}
    }
    // The next loop item may use them.
    let possibly_set_variables = ctx.mark_variables_unknown(may_set);
    let is_notifier = ctx.inherited.handler && ctx.task.changed_when.is_some();
    let changed = if is_notifier { Changed::Unknown } else { Changed::No };
    Some(TaskOutcome { possibly_set_variables, ..unknown_outcome(ctx, changed, 0) })
}

/// Records the groups that an `add_host` or `group_by` may fill. The task's host stands for the host
/// that `add_host` adds.
fn record_possible_groups(ctx: &TaskContext<'_>, scope: &HostScope, args: &Map) {
    for name in ["key", "parents", "groups", "groupname", "group"] {
        let Some(value) = args.get(name) else { continue };
        let partial = || {
            let (_, node) = ctx.task.action.args.iter().find(|(other, _)| other == name)?;
            ctx.run.templates.render_with_gaps(node, &scope.template_scope())
        };
        for item in value.as_list().unwrap_or(std::slice::from_ref(value)) {
            let names = item
                .as_str()
                .map(Text::literal)
                .or_else(partial)
                .unwrap_or_else(|| Text::gap(Gap::Unknown));
            names
                .split(',')
                .iter()
                .for_each(|group| ctx.run.fleet.add_possible_group(ctx.host, group.trim()));
        }
    }
}

/// Declares a task that decides which other tasks run.
fn declare_control_flow(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    conditions: &UnknownConditions,
    args: &Map,
    reason: &str,
) {
    let mut builder = IdentityBuilder::default();
    builder.add_value(&args.clone().into());
    let module = short_name(&ctx.task.action.module);
    add_declaration(
        ctx,
        scope,
        conditions,
        Declaration::opaque(module, String::new(), &builder.finish(), reason),
    );
}

/// Adds a variable's current value, which it keeps if the task does not run.
pub(super) fn add_current_value(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    name: &str,
    builder: &mut IdentityBuilder,
) {
    match scope.lookup(name) {
        Some(Binding::Value(value)) => builder.add_value(&value),
        Some(Binding::Source(node)) => {
            let value = ctx.run.templates.render_value(&node, &scope.template_scope());
            builder.add_value(&value.unwrap_or_else(|_| node.raw_value()));
        }
        Some(Binding::Scope(_) | Binding::Scopes(_)) => {}
        None => {
            let origin = scope.open(name).map(Value::unknown);
            builder.add_value(&origin.unwrap_or_default());
        }
    }
}

/// Returns a digest of all the task's variables, for content that may use any of them.
pub(super) fn all_variables_digest(ctx: &TaskContext<'_>, scope: &HostScope) -> Value {
    let mut builder = IdentityBuilder::default();
    for name in scope.names().iter().filter(|name| !crate::vars::MAGIC.contains(&name.as_str())) {
        builder.add_text(name);
        add_current_value(ctx, scope, name, &mut builder);
    }
    builder.finish().digest().into()
}

/// Returns the variables of a `set_fact` that may or may not run. Each is labelled with a digest of
/// the conditions and of its old and new value, so that revisions can be compared.
fn possible_facts(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    conditions: &UnknownConditions,
    args: &Map,
) -> PossibleVariables {
    let variable = |(name, value): (&Value, &Value)| {
        let mut builder = IdentityBuilder::default();
        conditions.add_to(&mut builder);
        builder.add_value(value);
        let Some(name) = name.as_str() else {
            return (UncertainNames::Any, builder.finish().label());
        };
        add_current_value(ctx, scope, name, &mut builder);
        let identity = builder.finish();
        let identity = if identity.causes().is_empty() {
            identity.described_as(&format!("`{name}`, which a task may set"))
        } else {
            identity
        };
        (UncertainNames::Set(name.to_owned()), identity.label())
    };
    args.iter().filter(|(name, _)| name.as_str() != Some("cacheable")).map(variable).collect()
}

/// Returns the variables that an `include_vars` may set. `is_known` is true if its arguments are
/// known.
fn possible_included_variables(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    conditions: &UnknownConditions,
    args: &Map,
    is_known: bool,
) -> PossibleVariables {
    let mut builder = IdentityBuilder::default();
    conditions.add_to(&mut builder);
    builder.add_value(&args.clone().into());
    let definitions = if is_known {
        include_vars::definitions(ctx, scope, args)
    } else {
        declare_control_flow(ctx, scope, conditions, args, "may set any variable");
        let action = &ctx.task.action;
        let file_argument = action.args.iter().find(|(name, _)| name == "file" || name == "dir");
        let name_node = file_argument.map(|(_, node)| node).or(action.free_form.as_ref());
        candidate_definitions(ctx, scope, name_node)
    };
    possible_variables_of(ctx, scope, &definitions, args.get("name"), builder)
}

/// Returns the variables that may get these definitions, or the `namespace` that they are loaded into.
fn possible_variables_of(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    definitions: &Vars,
    namespace: Option<&Value>,
    builder: IdentityBuilder,
) -> PossibleVariables {
    let identity = builder.finish();
    let mut by_name: BTreeMap<&str, Vec<&Node>> = BTreeMap::new();
    for (name, node) in definitions {
        if namespace.is_none() && offline::marker_identity(name, node).is_some() {
            ctx.run
                .fleet
                .add_included_vars(ctx.host, [(name.clone(), node.clone())].into_iter().collect());
        } else {
            by_name.entry(name).or_default().push(node);
        }
    }
    let variable = |name: &str, mut pending: Vec<String>| {
        let (mut builder, mut seen) = (IdentityBuilder::default(), BTreeSet::new());
        builder.add_identity(&identity);
        pending.push(name.to_owned());
        while let Some(name) = pending.pop() {
            if !seen.insert(name.clone()) {
                continue;
            }
            builder.add_text(&name);
            add_current_value(ctx, scope, &name, &mut builder);
            for node in by_name.get(name.as_str()).into_iter().flatten() {
                builder.add_text(
                    &node.place().source.path().file_name().unwrap_or_default().to_string_lossy(),
                );
                builder.add_value(&node.raw_value());
                pending.extend(reads::in_node(ctx, node, false).into_iter().map(|read| read.name));
            }
        }
        let identity = builder
            .finish()
            .described_as(&format!("`{name}` from a variables file that may be loaded"));
        Cause::new(CauseKind::DynamicName, "vars").record_for(identity.digest());
        (UncertainNames::Included(name.to_owned()), identity.label())
    };
    match namespace {
        Some(name) => {
            vec![variable(&name.to_string(), by_name.keys().map(ToString::to_string).collect())]
        }
        None => by_name.keys().map(|name| variable(name, Vec::new())).collect(),
    }
}

/// Returns the directories that a partly unknown file name may be in. `kind` is `vars` or `tasks`.
fn candidate_directories(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    kind: &str,
    name_node: Option<&Node>,
) -> Vec<PathBuf> {
    let partial_name = name_node
        .and_then(|node| ctx.run.templates.render_with_gaps(node, &scope.template_scope()));
    let known_prefix =
        partial_name.as_ref().and_then(|name| name.literal_prefix().rsplit_once('/'));
    let search_path = scope.search_path(kind).into_iter();
    let directories: BTreeSet<PathBuf> = match known_prefix {
        Some((directory, _)) => {
            search_path.map(|base| offline::relocate(base.join(directory))).collect()
        }
        None => search_path.filter(|directory| directory.ends_with(kind)).collect(),
    };
    directories.into_iter().filter(|path| confinement::may_read(path) && path.is_dir()).collect()
}

/// Returns the variables of the files that a partly unknown name may refer to.
fn candidate_definitions(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    name_node: Option<&Node>,
) -> Vars {
    let name = name_node
        .and_then(|node| ctx.run.templates.render_with_gaps(node, &scope.template_scope()));
    let file_name = name.and_then(|name| name.split('/').pop()).filter(Text::has_gaps);
    let directories = candidate_directories(ctx, scope, "vars", name_node);
    let patterns = directories.iter().flat_map(|base| ["*", "*/*"].map(|name| base.join(name)));
    let play_files = read(&ctx.batch.instance.files).get("").cloned().unwrap_or_default();
    let play_files: BTreeSet<_> =
        play_files.iter().map(|(_, node)| node.place().source.path()).collect();
    let is_candidate = |path: &PathBuf| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        // A role's `main.yml` and the play's other files are loaded in any case.
        path.file_stem().is_none_or(|stem| stem != "main")
            && !play_files.iter().any(|file| path.ends_with(file))
            && file_name.as_ref().is_none_or(|pattern| pattern.matches(&name))
            && path.is_file()
    };
    let files =
        patterns.flat_map(|pattern| language::template::glob(&pattern)).filter(is_candidate);
    // Other files, such as a README, may be in the same directory.
    let loader = &ctx.run.compiler.loader;
    let has_variables = |file: &PathBuf| matches!(loader.document(file), Ok(Some(document)) if document.as_map().is_some());
    let is_yaml = |file: &PathBuf| {
        file.extension().is_some_and(|extension| extension == "yml" || extension == "yaml")
    };
    files
        .filter(|file| is_yaml(file) || has_variables(file))
        .flat_map(|file| loader.load_variables(&file))
        .flatten()
        .collect()
}

/// In an offline run, declares an include that may load any file or role.
pub(crate) fn declare_unknown_include(ctx: &TaskContext<'_>) {
    super::preflight::note_unknown_include(ctx);
    let (scope, action) = (&ctx.scope, &ctx.task.action);
    let directories = if short_name(&action.module) == "include_role" {
        let sibling_roles_dir =
            ctx.inherited.role.as_ref().and_then(|role| role.role.path.parent());
        sibling_roles_dir
            .map(PathBuf::from)
            .into_iter()
            .chain([ctx.batch.instance.dir.join("roles")])
            .collect()
    } else if let Some(role) = &ctx.inherited.role {
        vec![role.role.path.clone()]
    } else {
        let file_argument =
            action.args.iter().find(|(name, _)| name == "file").map(|(_, node)| node);
        candidate_directories(ctx, scope, "tasks", file_argument.or(action.free_form.as_ref()))
    };
    let mut builder = IdentityBuilder::default();
    builder.add_value(&render_arguments_leniently(ctx, scope).0.into());
    if confinement::is_active() {
        let cause = Cause::new(CauseKind::DynamicName, "tasks");
        directories
            .iter()
            .for_each(|directory| language::template::doubt_files_below(directory, &cause));
        unloaded::doubt_variable_files(ctx, scope, &cause);
    }
    let reason = "what it includes is unknown";
    let declaration =
        Declaration::opaque(UNKNOWN_INCLUDE_KIND, String::new(), &builder.finish(), reason);
    add_declaration(ctx, scope, &UnknownConditions::of(ctx, scope, false), declaration);
}

/// Returns the facts that the snapshot has imported from a fact cache, if the task gathers the facts
/// of its own host. The cache may hold only a subset of them.
fn imported_facts(ctx: &TaskContext<'_>, scope: &HostScope) -> Option<Map> {
    let recorded =
        ctx.run.mode.collector()?.recorded_result(ctx.host, Snapshot::FACT_CACHE_QUERY)?;
    let module = short_name(&ctx.task.action.module);
    let gathers_facts =
        module == "setup" || controller_actions::has_trait(module, Trait::GathersFacts);
    if !gathers_facts || !matches!(delegate_host(ctx, scope), Ok(None)) {
        return None;
    }
    recorded.returns().get("ansible_facts")?.as_map().cloned()
}

/// Stores the facts in a task's outcome, or marks them as unknown. Then loads the `vars_files` whose
/// names depend on them.
pub(super) fn store_outcome_facts(ctx: &TaskContext<'_>, scope: &HostScope, outcome: &TaskOutcome) {
    let fleet = &ctx.run.fleet;
    if outcome.status == Status::Unknown {
        if let Some(facts) = imported_facts(ctx, scope) {
            fleet.add_facts(ctx.host, &facts);
        }
        let traits = modules::registry::traits(short_name(&ctx.task.action.module));
        let fact_variables =
            traits.fact_variables.iter().map(|name| UncertainNames::Set((*name).to_owned()));
        // `getent` names its variable after the database.
        let database = ctx.task.action.args.iter().find(|(name, _)| name == "database");
        let getent_variable =
            database.map(|(_, node)| UncertainNames::Set(format!("getent_{}", node.raw_value())));
        // `engine explain` gathers facts before the run, or takes them from the fact cache.
        let is_explaining = ctx.run.mode.inspector().is_some();
        let is_complete =
            is_explaining && ctx.task.own && fleet.host_variables(ctx.host).has_gathered_facts();
        let origin = if is_explaining { MISSING_FACT } else { UNRECORDED_FACT };
        for names in fact_variables
            .chain(getent_variable)
            .chain((!is_complete).then_some(UncertainNames::Facts))
        {
            fleet.add_uncertain_variables(ctx.host, names, origin.into());
        }
    } else if let Some(facts) =
        outcome.facts.as_ref().filter(|_| outcome.fact_owner == FactOwner::TaskHost)
    {
        fleet.add_facts(ctx.host, facts);
    }
    let play = &ctx.batch.instance;
    if let Err(error) = load_vars_files(ctx.run, play, Some(ctx.host)) {
        ctx.run.stop_with_error(*error);
    }
    let choices = play.play.vars_files.iter();
    for node in choices.flat_map(|node| node.as_list().unwrap_or(std::slice::from_ref(node))) {
        if let Ok(name) = ctx.run.templates.render_value(node, &scope.template_scope())
            && name.first_unknown().is_some()
        {
            let mut builder = IdentityBuilder::default();
            builder.add_value(&name);
            let definitions = candidate_definitions(ctx, scope, Some(node));
            ctx.mark_variables_unknown(possible_variables_of(
                ctx,
                scope,
                &definitions,
                None,
                builder,
            ));
        }
    }
}
