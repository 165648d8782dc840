//! How a module declares which resources its arguments name, without a host.
//!
//! Names are built from patterns, in which `{name}` stands for an argument and `{name=default}` for
//! one that a task may omit. A list gives one resource per item. If an argument without a default
//! is missing, the pattern names nothing.

use super::{Part, ResourceId};
use crate::arguments::{self, Argument, Arguments, FromValue};
use crate::kind::Kind;
use crate::value::{Map, Value};

/// The function with which a module names the resources of a task.
pub type NameResources = fn(&TaskArguments) -> Resources<'_>;

/// A module's declaration of its resources.
#[derive(Debug, Clone, Copy)]
pub struct Naming(Option<NameResources>);

impl Naming {
    /// The declaration of a module whose arguments name no resource.
    pub const NONE: Naming = Naming(None);

    /// Wraps a module's function. The agent build, which is kept small, leaves it out.
    pub const fn new(function: NameResources) -> Naming {
        Naming(if cfg!(feature = "agent") { None } else { Some(function) })
    }

    /// Returns the resources that a task names.
    pub fn resources_of(self, task: &TaskArguments) -> Vec<NamedResource> {
        self.0.map(|function| function(task).list).unwrap_or_default()
    }
}

impl PartialEq for Naming {
    fn eq(&self, other: &Naming) -> bool {
        match (self.0, other.0) {
            (Some(ours), Some(theirs)) => std::ptr::fn_addr_eq(ours, theirs),
            (ours, theirs) => ours.is_none() && theirs.is_none(),
        }
    }
}

impl Eq for Naming {}

/// A task's arguments under their main names, with placeholder text for secret and unknown values.
#[derive(Debug)]
pub struct TaskArguments(Map);

/// What a task does to a resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    /// It creates the resource if that is missing.
    Ensure,
    /// It changes a resource that it neither creates nor removes.
    Update,
    /// It sets a part of the resource.
    Edit,
    /// It removes a part of the resource.
    RemovePart,
    /// It removes the resource.
    Remove,
    /// It runs something.
    Run,
}

/// When a task removes an existing resource and creates it again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Recreation {
    /// Never, as far as the arguments show.
    Never,
    /// If the resource lacks a value, item or entry of one of these arguments.
    ToSet(&'static [&'static str]),
    /// In every run.
    Always,
}

/// An argument that a name is built from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Source {
    /// The argument's name.
    pub argument: &'static str,
    /// The position of the item, if the argument is a list.
    pub index: Option<usize>,
}

/// A resource that a task's arguments name.
#[derive(Debug, Clone)]
pub struct NamedResource {
    /// The resource. A path that starts with `~` is below a home directory that only the host knows.
    pub id: ResourceId,
    /// What the task does to it.
    pub effect: Effect,
    /// When the task replaces it.
    pub recreation: Recreation,
    /// The arguments that its name is built from.
    pub sources: Vec<Source>,
    /// The arguments that the name of its part is built from.
    pub part_sources: Vec<Source>,
    /// True if the part is independent of the resource's other parts, so their order is irrelevant.
    pub is_independent_part: bool,
    /// The only arguments that concern it, if the task manages other resources too.
    pub only_arguments: Option<&'static [&'static str]>,
}

/// The resources that a task names.
#[derive(Debug)]
#[must_use]
pub struct Resources<'a> {
    task: &'a TaskArguments,
    list: Vec<NamedResource>,
}

impl TaskArguments {
    /// Wraps a task's arguments.
    pub fn new(arguments: Map) -> TaskArguments {
        TaskArguments(arguments)
    }

    /// Wraps the arguments of one of a module's examples, which may use aliases.
    pub fn from_example(declared: &[Argument], example: &Map) -> TaskArguments {
        let main_name = |argument: &Argument| {
            Some((Value::str(argument.name), arguments::find(example, argument)?.1.clone()))
        };
        TaskArguments(declared.iter().filter_map(main_name).collect())
    }

    /// Returns an argument, unless it is missing or null.
    pub fn get(&self, argument: &str) -> Option<&Value> {
        self.0.get(argument).filter(|value| !matches!(value, Value::Null))
    }

    /// Returns a string argument.
    pub fn text(&self, argument: &str) -> Option<&str> {
        self.get(argument)?.as_str()
    }

    /// Returns true if an argument has one of these values.
    pub fn is(&self, argument: &str, values: &[&str]) -> bool {
        self.text(argument).is_some_and(|text| values.contains(&text))
    }

    /// Returns true if a boolean argument is given and true.
    pub fn flag(&self, argument: &str) -> bool {
        self.get(argument).is_some_and(|value| bool::from_value(value) == Ok(true))
    }

    /// Parses the arguments, so that a module can compute a name with the code that its plan uses.
    /// Returns `None` if they are invalid, or a placeholder does not fit its argument's type.
    pub fn parse<A: Arguments>(&self) -> Option<A> {
        A::parse("", &self.0).ok()
    }

    /// Names no resource.
    pub fn nothing(&self) -> Resources<'_> {
        Resources { task: self, list: Vec::new() }
    }

    /// Names resources by a pattern. They are removed if `state` is `absent`.
    pub fn resources(&self, kind: Kind, pattern: &'static str) -> Resources<'_> {
        let named = |(name, sources)| NamedResource {
            sources,
            ..self.resource(ResourceId::new(kind, name))
        };
        Resources { task: self, list: self.expand(pattern).into_iter().map(named).collect() }
    }

    /// Names resources that the module has computed. They are removed if `state` is `absent`.
    pub fn computed(&self, ids: impl IntoIterator<Item = ResourceId>) -> Resources<'_> {
        Resources { task: self, list: ids.into_iter().map(|id| self.resource(id)).collect() }
    }

    fn resource(&self, id: ResourceId) -> NamedResource {
        let effect = match id.kind() {
            kind if kind.is_event() => Effect::Run,
            _ if self.is("state", &["absent"]) => Effect::Remove,
            _ => Effect::Ensure,
        };
        NamedResource {
            id,
            effect,
            recreation: Recreation::Never,
            sources: Vec::new(),
            part_sources: Vec::new(),
            is_independent_part: false,
            only_arguments: None,
        }
    }

    /// Returns the texts that a pattern stands for, each with the arguments that it is built from.
    fn expand(&self, pattern: &'static str) -> Vec<(String, Vec<Source>)> {
        let Some((literal, (placeholder, rest))) =
            pattern.split_once('{').and_then(|(head, tail)| Some((head, tail.split_once('}')?)))
        else {
            return vec![(pattern.to_owned(), Vec::new())];
        };
        let (argument, default) =
            placeholder.split_once('=').map_or((placeholder, None), |(a, d)| (a, Some(d)));
        let item = |value: &Value, index| (value.to_string(), Some(Source { argument, index }));
        let items: Vec<(String, Option<Source>)> = match self.get(argument) {
            Some(Value::List(items)) => {
                items.iter().enumerate().map(|(index, value)| item(value, Some(index))).collect()
            }
            Some(value) => vec![item(value, None)],
            None => default.map(|text| (text.to_owned(), None)).into_iter().collect(),
        };
        let endings = self.expand(rest);
        let mut texts = Vec::new();
        for (text, source) in &items {
            for (ending, sources) in &endings {
                let sources = source.iter().chain(sources).copied().collect();
                texts.push((format!("{literal}{text}{ending}"), sources));
            }
        }
        texts
    }
}

impl Resources<'_> {
    fn each(mut self, change: impl FnMut(&mut NamedResource)) -> Self {
        self.list.iter_mut().for_each(change);
        self
    }

    /// Adds more resources.
    pub fn and(mut self, other: Self) -> Self {
        self.list.extend(other.list);
        self
    }

    /// Falls back to other resources if there are none.
    pub fn or(self, other: Self) -> Self {
        if self.list.is_empty() { other } else { self }
    }

    /// Keeps the resources only if `condition` is true.
    pub fn only_if(self, condition: bool) -> Self {
        if condition { self } else { self.task.nothing() }
    }

    /// Decides whether they are removed, regardless of `state`.
    pub fn removed_if(self, condition: bool) -> Self {
        self.each(|named| named.effect = if condition { Effect::Remove } else { Effect::Ensure })
    }

    /// Declares that they are neither created nor removed.
    pub fn updated(self) -> Self {
        self.each(|named| named.effect = Effect::Update)
    }

    /// Declares that the task changes only a part of each, which `state: absent` removes.
    pub fn edited(self) -> Self {
        let removes = self.task.is("state", &["absent"]);
        self.each(|named| named.effect = if removes { Effect::RemovePart } else { Effect::Edit })
    }

    /// Like `edited`, and names the part if no earlier call has and the pattern's arguments are
    /// given.
    pub fn part(self, noun: &str, pattern: &'static str) -> Self {
        let names = self.task.expand(pattern);
        self.edited().each(|named| {
            if let ([(name, sources)], None) = (names.as_slice(), &named.id.part) {
                named.id.part = Some(Part::new(noun, name.clone()));
                named.part_sources.clone_from(sources);
            }
        })
    }

    /// Like `part`, for an entry that does not depend on the other parts or on its position.
    pub fn entry(self, noun: &str, pattern: &'static str) -> Self {
        self.part(noun, pattern).each(|named| named.is_independent_part = true)
    }

    /// Converts the names to the form that a plan shows.
    pub fn renamed(self, rename: impl Fn(&str) -> String) -> Self {
        self.each(|named| named.id.name = rename(&named.id.name))
    }

    /// Converts the names of the parts. `None` leaves a part unnamed.
    pub fn part_renamed(self, rename: impl Fn(&str) -> Option<String>) -> Self {
        self.each(|named| {
            let part = named.id.part.take();
            named.id.part = part.and_then(|part| Some(Part { name: rename(&part.name)?, ..part }));
        })
    }

    /// Declares that the resources are replaced if they lack a setting of these arguments.
    pub fn recreated_to_set(self, arguments: &'static [&'static str]) -> Self {
        self.each(|named| named.recreation = Recreation::ToSet(arguments))
    }

    /// Declares that the resources are replaced in every run, if `condition` is true.
    pub fn recreated_if(self, condition: bool) -> Self {
        if condition { self.each(|named| named.recreation = Recreation::Always) } else { self }
    }

    /// Declares that only these arguments concern the resources.
    pub fn described_by(self, arguments: &'static [&'static str]) -> Self {
        self.each(|named| named.only_arguments = Some(arguments))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn patterns_expand_lists_and_defaults() {
        let arguments = Value::from_json(&json!({"name": ["ann", "bob"], "port": 80}));
        let task = TaskArguments::new(arguments.as_map().unwrap().clone());
        let names = |pattern| -> Vec<String> {
            let resources = task.resources(Kind::User, pattern).list;
            resources.into_iter().map(|named| named.id.name).collect()
        };
        assert_eq!(names("{name}@{host=localhost}"), ["ann@localhost", "bob@localhost"]);
        assert_eq!(names("{port=22}/tcp"), ["80/tcp"]);
        assert_eq!(names("{name} in {group}"), [""; 0]);
    }
}
