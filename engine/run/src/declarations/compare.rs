//! Compares the declarations of two revisions, and presents the result as a plan.

mod effects;
mod handlers;
mod host;
mod missing_roles;
mod resource;
mod settings;
mod variables;

use super::spool::Reader;
use super::{Category, Declaration, Origin};
pub use effects::{Effect, Effects};
use indexmap::{IndexMap, IndexSet};
use language::offline::UnevaluatedTask;
pub use missing_roles::MissingRole;
use plan::event::{Changed, Status};
use plan::review::{Entry, HostChange, HostChangeKind, SettingChange, VariableChange};
use plan::{Plan, PlannedChange, PlannedPlay, PlannedResult, PlannedTask, UndeclaredResources};
use protocol::change::{Action, PACKAGE_LISTS};
use protocol::model::resource::ResourceId;
use protocol::value::UNKNOWN_PLACEHOLDER;
pub(crate) use resource::{BECOME_USER, describe_unknown_inputs};
use resource::{Certainty, Difference};
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::fs::File;
use std::io;
use std::rc::Rc;

/// How a revision differs from its base.
#[derive(Debug, Default)]
pub struct Comparison {
    /// The differences as changes. What is no longer declared is listed in [`Plan::left`].
    pub plan: Plan,
    /// The changes to how tasks run.
    pub settings: Vec<SettingChange>,
    /// The changes to the definitions of variables.
    pub variables: Vec<VariableChange>,
    /// The commands that only the base revision runs.
    pub removed_commands: Vec<Entry>,
    /// The resources that only the base revision declares, under a condition that is unknown.
    pub conditional_removals: Vec<Entry>,
    /// Where the differences come from.
    pub effects: Effects,
    /// The templates and files that the tasks of either revision copy.
    pub sources: BTreeSet<String>,
    /// The digests of the unknown inputs on which the differences depend.
    pub unknown_inputs: BTreeSet<String>,
    /// The roles that are not installed, by name.
    pub missing_roles: BTreeMap<String, MissingRole>,
    /// True if both revisions call those roles with the same keywords, sources of variables and results.
    pub has_same_role_contexts: bool,
    /// True if a play of the base revision has a host that has left the inventory.
    has_removed_hosts: bool,
    /// The hosts for which an input has changed whose effects cannot be evaluated.
    pub(super) uncertain_hosts: HashSet<String>,
    /// The resources in [`Plan::left`], by host.
    pub(super) undeclared: Vec<(String, Vec<ResourceId>)>,
    /// The new or changed handlers that no difference triggers, as host and `file:line`.
    pub(super) untriggered_handlers: Vec<(String, String)>,
}

/// The differences that share a row in each host's results.
#[derive(PartialEq, Eq, Hash)]
struct TaskKey {
    play: usize,
    name: String,
    location: String,
    delegate: Option<String>,
    certainty: Certainty,
}

/// Compares the files that two [`Collector`](super::Collector)s have written, from their current
/// positions. `directories` holds the directory in which both revisions were evaluated, and the
/// directory to show instead. `is_broken` has a function for each revision, which returns true for a
/// playbook that it loads only in part. Resources that it lacks are then not reported as new, or as
/// no longer declared. Nor are those of the hosts that `host_changes` removes, because no apply can prune them, or those of the
/// `unevaluated` tasks that a new condition skips only on a guess.
///
/// # Errors
/// Fails if a file cannot be read.
pub fn compare(
    base: File,
    head: File,
    directories: (&str, &str),
    [is_base_broken, is_broken]: [&dyn Fn(&str) -> bool; 2],
    host_changes: &[HostChange],
    unevaluated: &[UnevaluatedTask],
) -> io::Result<Comparison> {
    let (mut base, mut head) = (Reader::open(base, directories)?, Reader::open(head, directories)?);
    let mut comparison = Comparison::default();
    let play = |(name, hosts): &(String, Vec<String>)| PlannedPlay {
        name: name.clone(),
        hosts: hosts.clone(),
        ..PlannedPlay::default()
    };
    let mut plays: Vec<PlannedPlay> = head.index.plays.iter().map(play).collect();
    let mut hosts: IndexSet<String> = plays.iter().flat_map(|play| play.hosts.clone()).collect();
    let current_host_count = hosts.len();
    hosts.extend(base.index.plays.iter().flat_map(|(_, hosts)| hosts.clone()));
    if hosts.len() > current_host_count || plays.is_empty() {
        let former_hosts = hosts.iter().skip(current_host_count).cloned().collect();
        plays.push(play(&("no longer in any play".to_owned(), former_hosts)));
    }
    let mut tasks: IndexMap<TaskKey, (usize, PlannedTask)> = IndexMap::new();
    let mut warnings = IndexSet::new();
    let mut settings = settings::SettingChanges::default();
    let mut removed_hosts: HashSet<&String> = HashSet::new();
    for change in host_changes {
        for host in &change.hosts {
            comparison.effects.insert(Effect::of_host(host, change.kind), [host.clone()].into());
            removed_hosts.extend((change.kind == HostChangeKind::Removed).then_some(host));
        }
    }
    for (number, host) in hosts.iter().enumerate() {
        let host::HostComparison { mut differences, mut removed, untriggered_handlers } =
            host::compare(host, &mut base, &mut head, is_base_broken)?;
        if host_changes.iter().any(|change| change.hosts.contains(host)) {
            host::excuse_inherited_failures(&mut differences, host, &mut base)?;
        }
        removed.retain(|old| !is_broken(&old.origin.playbook));
        for task in unevaluated.iter().filter(|task| task.hosts.contains(host)) {
            // Such a task is reported as unknown, unless it has other differences.
            if differences.iter().all(|other| other.declaration.origin.place != task.place) {
                removed.retain(|old| !has_new_condition(task, &old.origin));
            }
        }
        remove_repeats(&mut differences);
        let changed = differences.iter().chain(&untriggered_handlers);
        let indexes = [&base.index, &head.index];
        let changed = changed
            .filter(|difference| !difference.is_triggered)
            .map(|difference| Effect::of_difference(difference, indexes));
        let undeclared = removed.iter().map(|old| Effect {
            failure: None,
            is_added_or_removed: true,
            ..Effect::of(old, indexes)
        });
        // `add_host` and the implicit `localhost` need no inventory.
        let is_removed = number >= current_host_count && removed_hosts.contains(host);
        for mut effect in changed.chain(undeclared) {
            if is_removed {
                effect.description = Effect::of_host(host, HostChangeKind::Removed).description;
                effect.failure = None;
            }
            comparison.effects.entry(effect).or_default().insert(host.clone());
        }
        if is_removed {
            comparison.has_removed_hosts = true;
            continue;
        }
        settings.add_host(host, &mut base, &mut head, &mut comparison.effects)?;
        for handler in untriggered_handlers {
            warnings.insert(describe_untriggered_handler(&handler));
            comparison
                .untriggered_handlers
                .push((host.clone(), handler.declaration.origin.place.clone()));
        }
        for difference in differences {
            warnings.extend(describe_limit_to_new_hosts(&difference, &removed));
            if difference.declaration.category == Category::Opaque {
                comparison.uncertain_hosts.insert(host.clone());
            }
            if difference.certainty != Certainty::Known {
                let Declaration { unknown_inputs, conditions, .. } = &*difference.declaration;
                comparison.unknown_inputs.extend(unknown_inputs.keys().chain(conditions).cloned());
            }
            add_difference(&mut tasks, host, difference);
        }
        let leaves_nothing = |old: &Declaration| {
            old.action == Action::Run || old.resource.kind_name() == PACKAGE_LISTS
        };
        let commands = removed.extract_if(.., |old| leaves_nothing(old));
        comparison.removed_commands.extend(commands.map(|old| Entry {
            description: old.shown_resource().to_string(),
            condition: describe_condition(&old),
            hosts: vec![host.clone()],
        }));
        let mut resources = IndexSet::new();
        for old in &removed {
            let description = describe_removed(old);
            match describe_condition(old) {
                None => _ = resources.insert(description),
                condition => {
                    let hosts = vec![host.clone()];
                    comparison.conditional_removals.push(Entry { description, condition, hosts });
                }
            }
        }
        if !removed.is_empty() {
            let ids = removed.iter().map(|old| old.resource.clone()).collect();
            comparison.undeclared.push((host.clone(), ids));
        }
        if !resources.is_empty() {
            let resources = resources.into_iter().collect();
            comparison.plan.left.push(UndeclaredResources { host: host.clone(), resources });
        }
    }
    tasks.sort_by(|_, (a, _), _, (b, _)| a.cmp(b));
    for (key, (_, task)) in tasks {
        // An input that is no longer used belongs to a play of the base revision.
        let number = key.play.min(plays.len() - 1);
        plays[number].tasks.push(task);
    }
    comparison.plan.plays = plays;
    comparison.plan.warnings = warnings.into_iter().collect();
    comparison.settings = settings.finish();
    comparison.variables = variables::compare(&hosts, &base.index, &head.index);
    comparison.missing_roles = missing_roles::collect([&base.index, &head.index]);
    comparison.has_same_role_contexts =
        base.index.missing_role_calls == head.index.missing_role_calls;
    comparison.sources = &base.index.sources | &head.index.sources;
    Ok(comparison)
}

/// Returns true if `task` is the task of `old`, with another condition.
fn has_new_condition(task: &UnevaluatedTask, old: &Origin) -> bool {
    // Tasks without a name share their module's, so only the line tells them apart.
    let is_named = !old.task.ends_with(&old.module);
    task.name == old.task
        && (is_named || task.place == old.place)
        && task.text.get("when").is_some_and(|when| Some(when) != old.when.as_ref())
}

/// Removes the differences that an earlier playbook makes on the same host, with the same task, and
/// the further calls of a missing role whose inputs change alike.
fn remove_repeats(differences: &mut Vec<Difference>) {
    let mut roles = HashSet::new();
    differences.retain(|Difference { change, certainty, .. }| {
        let fields = change.fields.iter().map(|field| {
            (
                field.name.clone(),
                field.before.to_string(),
                field.after.to_string(),
                field.diff.clone(),
            )
        });
        change.kind != plan::review::MISSING_ROLE_KIND
            || roles.insert((change.name.clone(), certainty.clone(), fields.collect::<Vec<_>>()))
    });
    let mut first_playbooks = HashMap::new();
    differences.retain(|Difference { declaration, certainty, .. }| {
        let (origin, digest) = (&declaration.origin, declaration.identity().digest().to_owned());
        let first = first_playbooks.entry((origin.task.clone(), digest, certainty.clone()));
        *first.or_insert_with(|| origin.playbook.clone()) == origin.playbook
    });
}

/// Adds a host's difference to the planned task that it belongs to, creating that task if needed.
fn add_difference(
    tasks: &mut IndexMap<TaskKey, (usize, PlannedTask)>,
    host: &str,
    difference: Difference,
) {
    let Difference { position, declaration, change, certainty, .. } = difference;
    let (origin, delegate) = (&declaration.origin, &declaration.resource.machine);
    let row = PlannedResult { delegate: delegate.clone(), ..empty_row(&certainty) };
    let (name, location) = (origin.task.clone(), origin.place.clone());
    let key = TaskKey { play: origin.play, name, location, delegate: delegate.clone(), certainty };
    let (_, task) = tasks.entry(key).or_insert_with(|| {
        let task = empty_task(&origin.task, &origin.module, &origin.place);
        (
            position,
            PlannedTask { role: origin.role.clone(), handler: origin.handler.is_some(), ..task },
        )
    });
    let row = task.hosts.entry(host.to_owned()).or_insert(row);
    if !row.failed && (declaration.category != Category::Failure || !change.fields.is_empty()) {
        row.changes.push(change);
    }
}

fn empty_task(name: &str, module: &str, location: &str) -> PlannedTask {
    PlannedTask {
        name: name.to_owned(),
        role: None,
        module: module.to_owned(),
        place: location.to_owned(),
        path: "".into(),
        handler: false,
        register: None,
        hosts: IndexMap::new(),
    }
}

fn empty_row(verdict: &Certainty) -> PlannedResult {
    let (status, changed, reason) = match verdict {
        Certainty::Known => (Status::Ok, Changed::Yes, None),
        Certainty::Unknown(reason) | Certainty::Guess { reason, .. } => {
            (Status::Unknown, Changed::Unknown, Some(reason.clone()))
        }
        Certainty::Failed(reason) => (Status::Failed, Changed::No, Some(reason.clone())),
    };
    let failed = status == Status::Failed;
    let guess =
        if let Certainty::Guess { cause, .. } = verdict { Some(cause.clone()) } else { None };
    PlannedResult { status, changed, failed, reason, guess, delegate: None, changes: Vec::new() }
}

/// Returns the unknown condition under which a task of the base revision runs.
fn describe_condition(old: &Declaration) -> Option<String> {
    // An opaque input has its own identity among its conditions.
    let is_conditional = old.conditions.len() > usize::from(old.category == Category::Opaque);
    let reason = old.unknown_reason.as_ref().filter(|_| is_conditional)?;
    Some(match old.origin.when.as_ref().filter(|when| !when.is_empty()) {
        Some(when) => format!("only if `{when}`"),
        None => format!("its task {reason}"),
    })
}

/// Returns the warning for an edit to a task that acts only where its result is missing.
fn describe_limit_to_new_hosts(
    difference: &Difference,
    removed: &[Rc<Declaration>],
) -> Option<String> {
    let Declaration { origin, .. } = &*difference.declaration;
    let argument = origin.creation_only_by.as_ref()?;
    let replaces_command = |old: &Rc<Declaration>| {
        old.action == Action::Run
            && old.origin.task == origin.task
            && old.origin.place == origin.place
    };
    let is_edit = !difference.is_added_or_removed || removed.iter().any(replaces_command);
    let fields = &difference.change.fields;
    let is_ignored = argument == "creates" || fields.iter().any(|field| field.name == "content");
    (is_edit && is_ignored && !difference.is_triggered).then(|| {
        format!(
            "existing hosts do not get the edit to the task at `{}`, because it has `{argument}`",
            origin.place
        )
    })
}

/// Returns the warning for a new or changed handler that no change triggers.
fn describe_untriggered_handler(handler: &Difference) -> String {
    let (origin, change) = (&handler.declaration.origin, &handler.change);
    let resource = format!("{} {}", change.kind, change.name.lines().next().unwrap_or_default());
    format!(
        "the handler `{}` at `{}` is new or has changed, but no change triggers it now; it affects `{}`",
        origin.task,
        origin.place,
        resource.trim_end()
    )
}

/// Describes something that is no longer declared. An edit or a removal is named as such, so that
/// it is not mistaken for the whole resource.
fn describe_removed(old: &Declaration) -> String {
    let resource = &old.shown_resource();
    let is_nameless =
        resource.name.is_empty() || old.has_unknown_name && resource.name == UNKNOWN_PLACEHOLDER;
    let description = if is_nameless && resource.part.is_none() {
        format!("{} of the task `{}`", resource.kind_name(), old.origin.task)
    } else if old.is_partial && resource.part.is_none() {
        format!("{} in {resource}", playbook::short_name(&old.origin.module))
    } else {
        resource.to_string()
    };
    let is_removal = old.action == Action::Delete || old.removes_part && resource.part.is_some();
    if is_removal { format!("removal of {description}") } else { description }
}

impl Comparison {
    /// Reports for all hosts that something has changed whose effects cannot be evaluated, such as a
    /// Python plugin. `kind` is a noun, and `name` is usually a path.
    pub fn add_unknown(&mut self, kind: &str, name: &str, reason: &str) {
        let change = PlannedChange {
            action: Action::Update,
            kind: kind.to_owned(),
            name: name.to_owned(),
            fields: Vec::new(),
            needed: false,
            brought_by: None,
            is_private: false,
        };
        let row = PlannedResult { changes: vec![change], ..empty_row(&Certainty::guess(reason)) };
        let hosts: Vec<String> = self.plan.hosts().into_iter().map(str::to_owned).collect();
        let mut task = empty_task("project files", kind, name);
        task.hosts = hosts.iter().map(|host| (host.clone(), row.clone())).collect();
        self.uncertain_hosts.extend(hosts);
        if let Some(play) = self.plan.plays.last_mut() {
            play.tasks.push(task);
        }
    }

    /// Reports a changed task that was skipped on a guess, and may therefore run on its hosts.
    /// `old` is the same task in the base revision.
    pub fn add_unevaluated_task(&mut self, new: &UnevaluatedTask, old: Option<&UnevaluatedTask>) {
        let UnevaluatedTask { name, place: location, hosts, cause, .. } = new;
        let reason = format!("may run, depending on {cause}");
        let fields = resource::written_fields(old.map(|old| &old.text), &new.text);
        let has_unknown_values = fields.is_empty();
        // The text of a task with `no_log` is empty, although it may have been edited.
        let is_guess = has_unknown_values && !new.text.is_empty();
        let mut row = empty_row(&if is_guess {
            Certainty::guess(&reason)
        } else {
            Certainty::Unknown(reason)
        });
        if !fields.is_empty() {
            let action = if old.is_some() { Action::Update } else { Action::Run };
            row.changes.push(PlannedChange {
                action,
                kind: new.module.clone(),
                name: String::new(),
                fields,
                needed: false,
                brought_by: None,
                is_private: false,
            });
        }
        let mut task = empty_task(name, "task", location);
        task.hosts = hosts.iter().map(|host| (host.clone(), row.clone())).collect();
        let origin = Origin { place: location.to_owned(), ..Origin::default() };
        let failure = Some(format!("the task `{name}` was skipped on a guess"));
        let effect = Effect {
            description: format!("task {name}"),
            failure,
            has_unknown_values,
            is_task_changed: true,
            is_hidden: new.text.is_empty(),
            ..Effect::at(&origin)
        };
        self.effects.insert(effect, hosts.clone());
        self.uncertain_hosts.extend(hosts.iter().cloned());
        if let Some(play) = self.plan.plays.last_mut() {
            play.tasks.push(task);
        }
    }

    /// Returns true if the revisions differ, or may differ, in anything that they declare.
    pub fn has_differences(&self) -> bool {
        self.plan.totals().has_work()
            || self.has_removed_hosts
            || !self.undeclared.is_empty()
            || !self.removed_commands.is_empty()
            // These two alter nothing in a full apply of this revision.
            || self.settings.iter().any(|setting| !matches!(&*setting.name, "tags" | "notify"))
            || !self.untriggered_handlers.is_empty()
    }
}
