//! The handlers of a batch, indexed by the names and topics that notify them.

use crate::graph::compile::Handler;
use crate::graph::{Step, StepKind};
use language::yaml::Node;
use playbook::short_name;
use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;

/// Renders the name of a handler. Returns `None` if it has none, or if the name cannot be rendered.
pub(crate) type RenderName<'a> = &'a dyn Fn(&Step) -> Option<String>;

#[derive(Default)]
pub(crate) struct HandlerTable {
    /// A handler's number is its index.
    entries: Vec<Entry>,
    /// The handler that runs last.
    last: Option<usize>,
    /// Numbers of handlers that are not in the indexes yet. Names are rendered when they are first
    /// needed.
    unindexed: Vec<usize>,
    /// Numbers of handlers whose names could not be rendered yet.
    unnamed: Vec<usize>,
    by_name: HashMap<String, Vec<usize>>,
    by_topic: HashMap<String, Vec<usize>>,
    by_definition: HashMap<Definition, usize>,
}

struct Entry {
    step: Arc<Step>,
    name: Option<String>,
    /// Consecutive handlers of one role or block form a group. A later group overrides an earlier
    /// one; within a group, the first wins.
    group: usize,
    /// The sort key for execution order.
    position: usize,
}

/// Identifies a handler across several includes of its role.
#[derive(PartialEq, Eq, Hash)]
struct Definition {
    file: PathBuf,
    line_and_column: (usize, usize),
    role: Option<usize>,
    /// The name may depend on the variables of the include, which makes a separate handler.
    name: Option<String>,
}

impl Definition {
    fn of(step: &Step, name: Option<String>) -> Option<Definition> {
        let task = step.task()?;
        let role = step.context.role.as_ref().map(|role| Arc::as_ptr(&role.role) as usize);
        Some(Definition {
            file: task.path.clone(),
            line_and_column: (task.place.line as usize, task.place.column as usize),
            role,
            name,
        })
    }
}

impl HandlerTable {
    /// Returns the handlers in no particular order.
    pub(crate) fn all(&self) -> impl Iterator<Item = &Arc<Step>> {
        self.entries.iter().map(|entry| &entry.step)
    }

    pub(crate) fn new(handlers: Vec<Handler>) -> HandlerTable {
        let mut table = HandlerTable::default();
        handlers.iter().for_each(|handler| table.push(&handler.step));
        table
    }

    /// Returns the handlers in the order in which they run.
    pub(crate) fn steps(&self) -> impl Iterator<Item = &Arc<Step>> {
        let mut entries: Vec<&Entry> = self.entries.iter().collect();
        entries.sort_by_key(|entry| entry.position);
        entries.into_iter().map(|entry| &entry.step)
    }

    /// Adds the handlers of an included role. If the role was included before, they replace the
    /// older ones, and move to the end.
    pub(crate) fn add_included(&mut self, handlers: Vec<Handler>, render_name: RenderName<'_>) {
        for Handler { step } in handlers {
            self.index_new_handlers(render_name);
            match Definition::of(&step, render_name(&step))
                .and_then(|definition| self.by_definition.get(&definition))
            {
                Some(&number) => {
                    let (group, position) = self.place_at_end(&step, number);
                    let entry = &mut self.entries[number];
                    (entry.step, entry.group, entry.position) =
                        (with_handler_number(&step, number), group, position);
                }
                None => self.push(&step),
            }
        }
    }

    /// Returns the handlers that a name notifies: the last one with that name, and all that listen
    /// to it. If several listeners have the same name, the last one wins.
    pub(crate) fn notified_by(&mut self, name: &str, render_name: RenderName<'_>) -> Vec<usize> {
        for number in std::mem::take(&mut self.unnamed) {
            self.index_name(number, render_name);
        }
        self.index_new_handlers(render_name);
        let first_of_last_group = |numbers: &[usize]| {
            numbers.iter().copied().max_by_key(|number| {
                (self.entries[*number].group, std::cmp::Reverse(self.entries[*number].position))
            })
        };
        let mut notified: Vec<usize> = self
            .by_name
            .get(name)
            .and_then(|numbers| first_of_last_group(numbers))
            .into_iter()
            .collect();
        let mut listeners: indexmap::IndexMap<Result<&str, usize>, Vec<usize>> =
            indexmap::IndexMap::new();
        for &number in self.by_topic.get(name).into_iter().flatten() {
            // Listeners without a name all run.
            listeners
                .entry(self.entries[number].name.as_deref().ok_or(number))
                .or_default()
                .push(number);
        }
        notified.extend(listeners.values().filter_map(|numbers| first_of_last_group(numbers)));
        notified
    }

    fn push(&mut self, step: &Step) {
        let number = self.entries.len();
        let (group, position) = self.place_at_end(step, number);
        self.unindexed.push(number);
        self.entries.push(Entry {
            step: with_handler_number(step, number),
            name: None,
            group,
            position,
        });
    }

    /// Makes the handler `number` the last one, and returns its group and position.
    fn place_at_end(&mut self, step: &Step, number: usize) -> (usize, usize) {
        let parent = |step: &Step| {
            (
                step.context.role.as_ref().map(Arc::as_ptr),
                step.context.sections.last().map(|section| section.block),
            )
        };
        let previous = self.last.replace(number).map(|last| &self.entries[last]);
        previous.map_or((0, 0), |previous| {
            (
                previous.group + usize::from(parent(&previous.step) != parent(step)),
                previous.position + 1,
            )
        })
    }

    /// Indexes the newly added handlers by name, definition and `listen` topic.
    fn index_new_handlers(&mut self, render_name: RenderName<'_>) {
        for number in std::mem::take(&mut self.unindexed) {
            self.index_name(number, render_name);
            let Entry { step, name, .. } = &self.entries[number];
            self.by_definition
                .extend(Definition::of(step, name.clone()).map(|definition| (definition, number)));
            let listen = step.task().and_then(|task| task.listen.as_ref());
            let topics =
                listen.map_or(&[][..], |node| node.as_list().unwrap_or(std::slice::from_ref(node)));
            for key in topics
                .iter()
                .filter_map(Node::as_str)
                .flat_map(|topic| with_role_prefixes(step, topic))
            {
                self.by_topic.entry(key).or_default().push(number);
            }
        }
    }

    /// Renders and indexes a handler's name. If rendering fails, queues it for another attempt.
    fn index_name(&mut self, number: usize, render_name: RenderName<'_>) {
        let entry = &mut self.entries[number];
        entry.name = render_name(&entry.step);
        match &entry.name {
            Some(name) => with_role_prefixes(&entry.step, name)
                .for_each(|key| self.by_name.entry(key).or_default().push(number)),
            None if entry.step.task().is_some_and(|task| task.name.is_some()) => {
                self.unnamed.push(number)
            }
            None => {}
        }
    }
}

fn with_handler_number(step: &Step, number: usize) -> Arc<Step> {
    let kind = step
        .task()
        .map_or_else(|| step.kind.clone(), |task| StepKind::Handler(task.clone(), number));
    Arc::new(Step { kind, ..step.clone() })
}

/// Returns `name`, and `role : name` with the full and the short name of the handler's role.
fn with_role_prefixes<'a>(step: &'a Step, name: &'a str) -> impl Iterator<Item = String> + 'a {
    let roles =
        step.context.role.iter().flat_map(|role| [role.name.as_str(), short_name(&role.name)]);
    std::iter::once(name.to_owned()).chain(roles.map(move |role| format!("{role} : {name}")))
}
