//! Compares the declarations of one resource in two revisions.

use super::host::is_same_task;
use crate::declarations::{
    Attribute, Category, Declaration, Origin, UNREADABLE_VARIABLES_KIND, UNRECORDED_FACT,
};
use plan::{PlannedChange, PlannedField};
use protocol::change::{Action, Field};
use protocol::kind::{Kind, RECREATED_FIELD};
use protocol::value::{UNKNOWN_PLACEHOLDER, Value};
use protocol::withheld::NOT_SHOWN;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

const NOT_DECLARED: &str = "(not declared)";
/// Of a longer list, only the changed items are shown.
const MAX_INLINE_LIST_BYTES: usize = 60;

/// The attribute that says which user a task runs as. It is the same for most tasks, so it is shown
/// only if it changes.
pub(crate) const BECOME_USER: &str = "become_user";

/// A declaration with its position among those of its host.
pub(super) type Positioned = (usize, Rc<Declaration>);

/// How the new revision differs for one resource on one host.
pub(super) struct Difference {
    pub(super) position: usize,
    /// The declaration that the difference is attributed to.
    pub(super) declaration: Rc<Declaration>,
    pub(super) change: PlannedChange,
    pub(super) certainty: Certainty,
    /// The handlers that the change notifies, as play and number.
    pub(super) notifies: Vec<(usize, usize)>,
    /// True for a handler that every apply may trigger.
    pub(super) is_recurring: bool,
    /// True if it only follows from another difference, as a notified handler does.
    pub(super) is_triggered: bool,
    pub(super) is_added_or_removed: bool,
    /// True if a part of a value has changed that cannot be computed.
    pub(super) has_unknown_values: bool,
}

/// How certain a difference is.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) enum Certainty {
    Known,
    /// Something known differs, but its effect is unknown for this reason.
    Unknown(String),
    /// Nothing known differs. Many guesses can have one `cause`, such as a changed vault.
    Guess {
        reason: String,
        cause: String,
    },
    Failed(String),
}

impl Certainty {
    /// Returns a guess whose reason is also its cause.
    pub(super) fn guess(reason: &str) -> Certainty {
        Certainty::Guess { reason: reason.to_owned(), cause: reason.to_owned() }
    }

    pub(super) fn is_guess(&self) -> bool {
        matches!(self, Certainty::Guess { .. })
    }
}

impl Difference {
    /// Returns the difference that a declaration makes if it is new.
    pub(super) fn added(declaration: &Positioned) -> Difference {
        DeclarationGroup(vec![declaration.clone()]).difference(None)
    }

    /// Returns the run of an unchanged task that another difference triggers. Its arguments are no changes.
    pub(super) fn triggered(declaration: &Positioned) -> Difference {
        let mut difference = Difference { is_triggered: true, ..Difference::added(declaration) };
        let change = &mut difference.change;
        if declaration.1.resource.kind() == Kind::Unit
            && change.fields.iter().any(|field| field.name == "state")
        {
            change.fields.retain(|field| field.name == "state");
        } else if change.action == Action::Create {
            change.action = Action::Update;
            change.fields.clear();
        }
        difference
    }

    /// Returns the unknown effect of a declaration that is the same in both revisions.
    pub(super) fn unknown((position, declaration): &Positioned, reason: &str) -> Difference {
        Difference {
            position: *position,
            declaration: declaration.clone(),
            change: planned_change(Action::Update, declaration, Vec::new()),
            certainty: Certainty::Unknown(reason.to_owned()),
            notifies: notified_handlers(&declaration.origin).collect(),
            is_recurring: declaration.is_recurring,
            is_triggered: false,
            is_added_or_removed: false,
            has_unknown_values: false,
        }
    }

    /// Makes an unknown difference a guess if nothing known distinguishes it from its predecessor.
    pub(super) fn succeed(&mut self, old: &Rc<Declaration>) {
        self.is_added_or_removed = false;
        let [old, new] = [old, &self.declaration].map(|it| DeclarationGroup(vec![(0, it.clone())]));
        self.certainty = new.refine(self.certainty.clone(), &old);
    }
}

fn notified_handlers(origin: &Origin) -> impl Iterator<Item = (usize, usize)> {
    origin.notifies.iter().map(|number| (origin.play, *number))
}

/// Returns the differences, and the old declarations that have no counterpart.
pub(super) fn compare(
    old: Vec<Positioned>,
    new: Vec<Positioned>,
) -> (Vec<Difference>, Vec<Rc<Declaration>>) {
    let mut old: Vec<Option<DeclarationGroup>> =
        group_declarations(old).into_iter().map(Some).collect();
    let (mut differences, mut last_match) = (Vec::new(), 0);
    let (mut matched, mut unmatched) = (Vec::new(), Vec::new());
    let mut new = group_declarations(new);
    // If several playbooks have a command or a missing role, the one that did not have it gets the change.
    if new.iter().all(|new| matches!(new.first().category, Category::Command | Category::Opaque)) {
        let playbooks: BTreeSet<&String> =
            old.iter().flatten().map(|old| &old.first().origin.playbook).collect();
        new.sort_by_key(|new| !playbooks.contains(&new.first().origin.playbook));
    }
    for new in new {
        let is_same =
            |old: &Option<DeclarationGroup>| old.as_ref().is_some_and(|old| old.is_same(&new));
        let Some(index) = old.iter().position(is_same) else {
            unmatched.push(new);
            continue;
        };
        old[index] = None;
        if index < last_match && matches!(new.first().category, Category::State | Category::Rule) {
            let reason = "the order of the tasks for this resource has changed";
            differences.push(Difference::unknown(&new.0[0], reason));
        }
        last_match = last_match.max(index);
        matched.push(new);
    }
    let mut old: Vec<DeclarationGroup> = old.into_iter().flatten().collect();
    for new in &unmatched {
        // Of equally similar declarations, the first is taken.
        let scores = old.iter().enumerate().rev();
        let scores = scores.filter_map(|(index, old)| Some((old.similarity(new)?, index)));
        let counterpart = scores.max_by_key(|(score, _)| *score).map(|(_, index)| index);
        differences.push(new.difference(counterpart.map(|index| old.remove(index)).as_ref()));
    }
    // A role that ran twice, and now runs once, still declares everything.
    old.retain(|old| match old.first().category {
        Category::Command => {
            !matched.iter().any(|new| old.is_same(new) && is_same_task(old.first(), new.first()))
        }
        Category::Opaque => matched.is_empty() && unmatched.is_empty(),
        _ => !matched.iter().any(|new| old.is_same(new)),
    });
    (differences, old.into_iter().map(|old| old.0[0].1.clone()).collect())
}

/// One declaration, or consecutive ones that could be a single task. Never empty.
struct DeclarationGroup(Vec<Positioned>);

/// Groups consecutive declarations that could have been written as a single task.
fn group_declarations(declarations: Vec<Positioned>) -> Vec<DeclarationGroup> {
    let mut combined: Vec<DeclarationGroup> = Vec::new();
    for declaration in declarations {
        match combined.last_mut().filter(|last| last.can_absorb(&declaration.1)) {
            Some(last) => last.0.push(declaration),
            None => combined.push(DeclarationGroup(vec![declaration])),
        }
    }
    combined
}

impl DeclarationGroup {
    fn first(&self) -> &Declaration {
        &self.0[0].1
    }

    fn attributes(&self) -> impl Iterator<Item = &Attribute> {
        self.0.iter().flat_map(|(_, part)| &part.attributes)
    }

    fn attribute(&self, name: &str) -> Option<&Attribute> {
        self.attributes().find(|attribute| attribute.name == name)
    }

    fn has_equal_attribute(&self, attribute: &Attribute) -> bool {
        self.attribute(&attribute.name).is_some_and(|existing| existing.has_same_value(attribute))
    }

    /// Returns true if the other declaration applies under the same conditions, with the same
    /// effect.
    fn has_same_conditions_and_effect(&self, other: &Declaration) -> bool {
        let first = self.first();
        (first.category, &first.key, &first.conditions)
            == (other.category, &other.key, &other.conditions)
            && (first.action == Action::Delete) == (other.action == Action::Delete)
            && first.error.is_some() == other.error.is_some()
    }

    /// Returns true if `next` can be merged into this group: it applies under the same conditions,
    /// and either contradicts none of its attributes or repeats the same handler.
    fn can_absorb(&self, next: &Declaration) -> bool {
        let agrees =
            |new: &Attribute| self.attribute(&new.name).is_none() || self.has_equal_attribute(new);
        // A handler is evaluated once for each flush.
        let is_repeated_handler =
            || next.origin.handler.is_some() && self.first().identity() == next.identity();
        self.has_same_conditions_and_effect(next)
            && (next.category == Category::State && next.attributes.iter().all(agrees)
                || is_repeated_handler())
    }

    fn is_recurring(&self) -> bool {
        self.0.iter().any(|(_, part)| part.is_recurring)
    }

    /// Returns true if `other`, in the new revision, does nothing that this declaration does not.
    fn is_same(&self, other: &DeclarationGroup) -> bool {
        self.has_same_conditions_and_effect(other.first())
            && (self.is_recurring() || !other.is_recurring())
            && self.attributes().all(|attribute| other.has_equal_attribute(attribute))
            && other.attributes().all(|attribute| self.has_equal_attribute(attribute))
    }

    /// Makes an unknown change from `old` a guess if nothing known differs.
    fn refine(&self, certainty: Certainty, old: &DeclarationGroup) -> Certainty {
        let reason = match certainty {
            Certainty::Unknown(reason) if self.looks_like(old) => reason,
            _ => return certainty,
        };
        let is_new = |(digest, _): &(&String, &String)| old.causes().all(|(it, _)| it != *digest);
        // All variables of one file have one cause.
        let sources = self.causes().filter(is_new).map(|(_, description)| {
            description.rsplit_once("` from ").map_or(description.as_str(), |(_, source)| source)
        });
        let resource = &self.first().resource;
        let sources = match resource.kind_name() {
            UNREADABLE_VARIABLES_KIND => BTreeSet::from([resource.name.as_str()]),
            _ => sources.collect(),
        };
        match Vec::from_iter(sources).join(" and ") {
            // No unknown input has changed, so a value can differ only because of a known one.
            sources
                if sources.is_empty()
                    && !self.attributes().all(|it| old.has_equal_attribute(it)) =>
            {
                Certainty::Unknown(reason)
            }
            sources if sources.is_empty() => Certainty::guess(&reason),
            sources => Certainty::Guess { reason, cause: format!("{sources} may differ") },
        }
    }

    /// Returns true if this declaration differs from `old` at most in values that cannot be computed.
    fn looks_like(&self, old: &DeclarationGroup) -> bool {
        let (before, after) = (old.first(), self.first());
        let has_look_alike = |group: &DeclarationGroup, attribute: &Attribute| {
            group.attribute(&attribute.name).is_some_and(|other| {
                other.has_same_value(attribute)
                    || other.is_unknown
                        && attribute.is_unknown
                        && other.display_value == attribute.display_value
                        && other.with_expressions == attribute.with_expressions
            })
        };
        let (written, rewritten) = (&before.origin, &after.origin);
        (written.text_hash, written.template_hash, &written.when, &written.text)
            == (rewritten.text_hash, rewritten.template_hash, &rewritten.when, &rewritten.text)
            && (before.action, before.shown_resource()) == (after.action, after.shown_resource())
            && self.attributes().all(|attribute| has_look_alike(old, attribute))
            && old.attributes().all(|attribute| has_look_alike(self, attribute))
    }

    /// Returns how much `new` resembles this declaration, or `None` if it is not its successor.
    fn similarity(&self, new: &DeclarationGroup) -> Option<usize> {
        let (old_first, new_first) = (self.first(), new.first());
        let shared =
            new.attributes().filter(|new| new.name != BECOME_USER && self.has_equal_attribute(new));
        let score = shared.count() + usize::from(old_first.origin.task == new_first.origin.task);
        let is_same_module = || {
            playbook::short_name(&old_first.origin.module)
                == playbook::short_name(&new_first.origin.module)
        };
        let is_successor = old_first.category == new_first.category
            && old_first.key == new_first.key
            && (old_first.category != Category::Rule || is_same_module() && score > 0);
        is_successor.then_some(score)
    }

    /// Describes how this declaration differs from its predecessor, if it has one.
    fn difference(&self, old: Option<&DeclarationGroup>) -> Difference {
        let first = self.first();
        let is_removal = first.action == Action::Delete;
        let kind =
            old.filter(|_| is_removal).map(|old| old.first().resource.kind_name().to_owned());
        let certainty = match (self.certainty(old), old) {
            (certainty, Some(old)) => self.refine(certainty, old),
            // Nothing is known about the variables of a new source.
            (Certainty::Unknown(reason), None)
                if first.resource.kind_name() == UNREADABLE_VARIABLES_KIND =>
            {
                Certainty::Guess { reason, cause: format!("{} may differ", first.resource.name) }
            }
            (certainty, None) => certainty,
        };
        let home = self.removed_home(old);
        // The attributes of a resource that was absent, or becomes so, are not worth comparing.
        let old = old.filter(|old| (old.first().action == Action::Delete) == is_removal);
        let is_changed = |attribute: &&Attribute| match old {
            Some(old) => !old.has_equal_attribute(attribute),
            None => attribute.name != BECOME_USER,
        };
        let mut names: Vec<&str> = Vec::new();
        let dropped = old
            .into_iter()
            .flat_map(DeclarationGroup::attributes)
            .filter(|old| !self.has_equal_attribute(old));
        for attribute in self.attributes().filter(is_changed).chain(dropped) {
            if !names.contains(&attribute.name.as_str()) {
                names.push(&attribute.name);
            }
        }
        let describe = |name: &&str| {
            let before = old.map(|old| old.attribute(name));
            attribute_field(name, before, self.attribute(name))
        };
        let mut fields: Vec<PlannedField> = names.iter().map(describe).collect();
        if first.action != Action::Run && first.category != Category::Opaque {
            fields.iter_mut().filter(|field| field.name != "content").for_each(add_name_to_diff);
        }
        let has_unknown_values =
            old.is_some_and(|old| self.has_hidden_change(old) || self.has_more_gaps(old));
        if first.category == Category::Failure {
            fields = written_fields(old.map(|old| &old.first().origin.text), &first.origin.text);
        } else if let Some(old) =
            old.filter(|old| has_unknown_values && !old.first().origin.text.is_empty())
        {
            fields.extend(written_fields(Some(&old.first().origin.text), &first.origin.text));
        }
        if let Some(home) = home {
            fields.retain(|field| field.name != "home" && field.name != "remove");
            fields.push(planned_field("home", home.into(), Value::Null));
        }
        if let Some(old) = old {
            describe_succession(old.first(), first, &mut fields);
        }
        let causes_change = |part: &&Positioned| {
            old.is_none() || part.1.attributes.iter().any(|attribute| is_changed(&attribute))
        };
        let mut parts: Vec<&Positioned> = self.0.iter().filter(causes_change).collect();
        // A task that runs again in a later play finds nothing left to change.
        let mut seen = BTreeSet::new();
        parts.retain(|(_, part)| {
            seen.insert((part.origin.place.clone(), part.identity().digest().to_owned()))
        });
        if parts.is_empty() {
            parts.push(&self.0[0]);
        }
        let is_update = old.is_some() && first.action == Action::Create;
        let action = if is_update { Action::Update } else { first.action };
        let mut change = planned_change(action, first, fields);
        change.kind = kind.unwrap_or(change.kind);
        if first.category == Category::Failure {
            change.kind = playbook::short_name(&first.origin.module).to_owned();
        }
        Difference {
            position: parts[0].0,
            declaration: parts[0].1.clone(),
            change,
            certainty,
            notifies: parts.iter().flat_map(|(_, part)| notified_handlers(&part.origin)).collect(),
            is_recurring: self.is_recurring(),
            is_triggered: false,
            is_added_or_removed: old.is_none(),
            has_unknown_values,
        }
    }

    /// Returns the home directory that is removed together with a user, as `~NAME` unless a revision
    /// declares its path.
    fn removed_home(&self, old: Option<&DeclarationGroup>) -> Option<String> {
        let user = self.first();
        let removes_home =
            self.attribute("remove").is_some_and(|remove| &*remove.display_value != "false");
        if user.resource.kind() != Kind::User || user.action != Action::Delete || !removes_home {
            return None;
        }
        let home = old.and_then(|old| old.attribute("home")).or(self.attribute("home"));
        Some(home.map_or_else(
            || format!("~{}", user.resource.name),
            |home| home.display_value.to_string(),
        ))
    }

    fn causes(&self) -> impl Iterator<Item = (&String, &String)> {
        self.0.iter().flat_map(|(_, part)| &part.unknown_inputs)
    }

    /// Returns true if an attribute differs from `old` only in a part that is unknown.
    fn has_hidden_change(&self, old: &DeclarationGroup) -> bool {
        let is_hidden = |new: &Attribute, old: &Attribute| {
            (new.is_unknown || old.is_unknown)
                && (new.display_value == old.display_value
                    || new.is_wholly_unknown
                    || old.is_wholly_unknown)
        };
        self.attributes().any(|new| {
            old.attribute(&new.name)
                .is_some_and(|old| !old.has_same_value(new) && is_hidden(new, old))
        })
    }

    /// Returns true if an unknown part has been added to an attribute, or has replaced a known one.
    fn has_more_gaps(&self, old: &DeclarationGroup) -> bool {
        let gaps = |value: &Attribute| value.display_value.matches(UNKNOWN_PLACEHOLDER).count();
        self.attributes().any(|new| {
            new.is_unknown && old.attribute(&new.name).is_some_and(|old| gaps(old) < gaps(new))
        })
    }

    /// Decides whether the change from `old` is known, unknown or a failure.
    fn certainty(&self, old: Option<&DeclarationGroup>) -> Certainty {
        let (new, before) = (self.first(), old.map(DeclarationGroup::first));
        if let Some(error) = &new.error {
            let is_certain =
                new.unknown_reason.is_none() && before.is_none_or(|old| old.error.is_none());
            return if is_certain {
                Certainty::Failed(error.clone())
            } else {
                Certainty::Unknown(format!("cannot be evaluated: {error}"))
            };
        }
        let has_changed = |(digest, description): &(&String, &String)| {
            let old_causes = || old.into_iter().flat_map(DeclarationGroup::causes);
            old_causes().all(|(other, _)| other != *digest)
                && old_causes().any(|(_, other)| other == *description)
        };
        let changed = describe_unknown_inputs(self.causes().filter(has_changed));
        if !changed.is_empty() {
            return Certainty::Unknown(format!("depends on {changed}, which has changed"));
        }
        if let Some(unknown_reason) = &new.unknown_reason {
            return Certainty::Unknown(unknown_reason.clone());
        }
        let Some(old) = old else { return Certainty::Known };
        let has_hidden_change = self.has_hidden_change(old);
        if has_hidden_change && old.first().error.is_some() {
            return Certainty::Unknown(
                "the task no longer fails, and the old value is unknown".into(),
            );
        }
        if has_hidden_change {
            return Certainty::Unknown(format!(
                "depends on {}",
                describe_unknown_inputs(self.causes().chain(old.causes()))
            ));
        }
        match &old.first().unknown_reason {
            Some(unknown_reason) => {
                Certainty::Unknown(format!("in the base revision, the task {unknown_reason}"))
            }
            None => Certainty::Known,
        }
    }
}

/// Adds to the changed `fields` what they do not show by themselves: which part of the resource
/// they concern, and whether the resource is replaced.
fn describe_succession(old: &Declaration, new: &Declaration, fields: &mut Vec<PlannedField>) {
    if let (Some(before), Some(after)) = (&old.origin.when, &new.origin.when)
        && before != after
        && old.conditions != new.conditions
        && new.category != Category::Failure
    {
        let value = |text: &str| Value::str(if text.is_empty() { "(always)" } else { text });
        fields.push(planned_field("when", value(before), value(after)));
    }
    let shows_part = fields.iter().any(|field| new.part_attributes.contains(&field.name));
    if let Some(part) = new.resource.part.as_ref().filter(|_| !shows_part) {
        fields.insert(0, planned_field(&part.noun, Value::Null, Value::str(&part.name)));
    }
    if old.action != Action::Create || new.action != Action::Create {
        return;
    }
    if new.fixed_settings.iter().any(|setting| !old.fixed_settings.contains(setting)) {
        fields.push(planned_field(RECREATED_FIELD, false.into(), true.into()));
    }
    // Tasks that write a file need no `state`.
    if (old.resource.kind(), new.resource.kind()) == (Kind::File, Kind::Link)
        && let Some(state) = fields.iter_mut().find(|field| field.name == "state")
    {
        state.before = Kind::File.name().into();
    }
}

/// Joins the descriptions of unknown inputs.
pub(crate) fn describe_unknown_inputs<'a>(
    causes: impl Iterator<Item = (&'a String, &'a String)>,
) -> String {
    const MAX_LISTED_CAUSES: usize = 3;
    let mut descriptions: BTreeSet<&str> = causes.map(|(_, text)| text.as_str()).collect();
    let facts: Vec<&str> = descriptions
        .iter()
        .copied()
        .filter_map(|text| text.strip_suffix(UNRECORDED_FACT)?.strip_suffix(", "))
        .collect();
    let all_facts = format!("facts that no snapshot records: {}", facts.join(", "));
    if facts.len() > 1 {
        descriptions.retain(|text| !text.ends_with(UNRECORDED_FACT));
        descriptions.insert(&all_facts);
    }
    let mut shown: Vec<&str> = descriptions.iter().copied().take(MAX_LISTED_CAUSES).collect();
    shown.extend((descriptions.len() > MAX_LISTED_CAUSES).then_some("more"));
    shown.join(" and ")
}

fn planned_change(
    action: Action,
    declaration: &Declaration,
    fields: Vec<PlannedField>,
) -> PlannedChange {
    let (kind, name) = (
        declaration.resource.kind_name().to_owned(),
        declaration.shown_name.as_ref().unwrap_or(&declaration.resource.name).clone(),
    );
    let mode = declaration.attributes.iter().find(|attribute| attribute.name == "mode");
    let is_private = declaration.resource.kind() == Kind::Crontab
        || mode.is_some_and(|mode| !plan::hidden_values::is_open_mode(&mode.display_value));
    PlannedChange { action, kind, name, fields, needed: false, brought_by: None, is_private }
}

/// Names an attribute in the header of its diff, which would otherwise read like a file's content.
fn add_name_to_diff(field: &mut PlannedField) {
    if let Some(diff) = &mut field.diff {
        *diff = diff.replacen("@@\n", &format!("@@ {}\n", field.name.escape_debug()), 1);
    }
}

/// Describes a changed attribute. `before` is `None` if the whole resource is new.
fn attribute_field(
    name: &str,
    before: Option<Option<&Attribute>>,
    after: Option<&Attribute>,
) -> PlannedField {
    // The revisions share most of their text, so `diff: false` in either applies to both.
    let is_withheld =
        before.flatten().into_iter().chain(after).any(|attribute| attribute.is_withheld);
    let is_long_list = before.flatten().zip(after).is_some_and(|(old, new)| {
        !old.items.is_empty()
            && !new.items.is_empty()
            && old.items != new.items
            && old.display_value.len().max(new.display_value.len()) > MAX_INLINE_LIST_BYTES
    });
    let has_lines = !is_withheld
        && before
            .flatten()
            .into_iter()
            .chain(after)
            .any(|attribute| attribute.display_value.ends_with('\n'));
    let shown = |attribute: Option<&Attribute>| match attribute {
        Some(_) if is_withheld => NOT_SHOWN.into(),
        Some(list) if is_long_list => {
            list.items.iter().flat_map(|item| [item.trim_end(), "\n"]).collect::<String>().into()
        }
        Some(attribute) => Value::Str(
            attribute.with_expressions.as_ref().unwrap_or(&attribute.display_value).clone().into(),
        ),
        None if has_lines => format!("{NOT_DECLARED}\n").into(),
        None => NOT_DECLARED.into(),
    };
    let (mut before, mut after) = (before.map_or(Value::Null, shown), shown(after));
    if before == after {
        // The change is in a part that is hidden, so a diff of the lines would be empty.
        if before.as_str().is_some_and(|text| text.contains('\n')) {
            before = NOT_SHOWN.into();
        }
        after = plan::HIDDEN_CHANGE.into();
    }
    planned_field(name, before, after)
}

/// Returns a field with both values, or with their diff if they have several lines.
pub(super) fn planned_field(name: &str, before: Value, after: Value) -> PlannedField {
    let field = Field { name: name.to_owned(), before, after, partial: None };
    let diff = plan::field_diff(&field);
    let (before, after) =
        if diff.is_some() { (Value::Null, Value::Null) } else { (field.before, field.after) };
    PlannedField { name: field.name, before, after, diff, partial: None, seal: None }
}

/// Describes how the text of a task has changed. An empty text may not be shown.
pub(super) fn written_fields(
    old: Option<&BTreeMap<String, String>>,
    new: &BTreeMap<String, String>,
) -> Vec<PlannedField> {
    if new.is_empty() || old.is_some_and(BTreeMap::is_empty) {
        return Vec::new();
    }
    let names: BTreeSet<&String> = old.into_iter().chain([new]).flat_map(BTreeMap::keys).collect();
    let field = |name: &String| {
        let [before, after] = [old, Some(new)]
            .map(|text| text.and_then(|text| text.get(name)).map_or(Value::Null, Value::str));
        (before != after).then(|| planned_field(name, before, after))
    };
    names.into_iter().filter_map(field).collect()
}
