//! Finds the roles whose tasks a diff can leave out: no change reaches them, and they do nothing but
//! declare resources. Whatever is in doubt is evaluated.

use super::index::{Index, Item};
use super::references::{self, Reference, entries};
use super::{FileNote, Revision, SurveyRequest, layout};
use contract::module::Foresight;
use language::yaml::Node;
use playbook::short_name;
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::path::{Path, PathBuf};

/// How the tasks of a role can affect other tasks, besides notifying handlers.
#[derive(Default)]
struct Influence {
    /// The variables that they register or set.
    variables: BTreeSet<String>,
    /// True if one of them inspects the host. A change before it may make its result stale.
    has_queries: bool,
}

/// Returns the directories of the idle roles, or `None` if the changes may reach any role.
pub(super) fn find<'a>(
    request: &'a SurveyRequest,
    index: &Index<'a>,
    notes: &BTreeMap<PathBuf, FileNote>,
) -> Option<BTreeSet<PathBuf>> {
    let mut changes = HashSet::from([Item::Named(Reference::AnyVariable)]);
    for path in &request.changed {
        let note = notes.get(path)?;
        if note.is_inventory || !note.role_updates.is_empty() {
            return None;
        } else if note.has_only_variables {
            changes.extend(note.variables.keys().map(|name| variable(name)));
            changes.extend(index.role_of(path).map(Item::Role));
        } else if !note.is_auxiliary {
            changes.insert(Item::File(path));
        }
    }
    let mut task_files: BTreeMap<&Path, BTreeSet<&Path>> = BTreeMap::new();
    for path in request.revisions.iter().flat_map(|revision| &revision.files) {
        if let Some(role) = index.role_of(path) {
            let is_tasks = path.starts_with(role.join("tasks")) && !layout::is_auxiliary(path);
            task_files.entry(role).or_default().extend(is_tasks.then_some(path.as_path()));
        }
    }
    let influence = |(role, files): (&&'a Path, &BTreeSet<&Path>)| {
        let is_changed = request.changed.iter().any(|path| path.starts_with(role));
        let revisions = &request.revisions[usize::from(!is_changed)..];
        (*role, influence_of(revisions, files))
    };
    let influences: BTreeMap<&Path, Option<Influence>> = task_files.iter().map(influence).collect();
    let callers: BTreeMap<&Path, HashSet<Item<'a>>> = (influences.keys())
        .map(|role| (*role, index.with_users([Item::Role(role)], |_| false)))
        .collect();
    // The variables that a reached role sets are changes too.
    loop {
        let reached = reached_roles(index, &changes)?;
        // A role may get changed values from the one that calls it.
        let is_reached =
            |role: &Path| reached.iter().any(|other| callers[role].contains(&Item::Role(other)));
        let count = changes.len();
        for (_, influence) in influences.iter().filter(|(role, _)| is_reached(role)) {
            changes.extend(influence.as_ref()?.variables.iter().map(|name| variable(name)));
        }
        if changes.len() == count {
            let is_idle = |(role, influence): &(&&Path, &Option<Influence>)| {
                let is_plain = |it: &Influence| it.variables.is_empty() && !it.has_queries;
                influence.as_ref().is_some_and(is_plain) && !is_reached(role)
            };
            return Some(influences.iter().filter(is_idle).map(|it| it.0.to_path_buf()).collect());
        }
    }
}

fn variable<'a>(name: &str) -> Item<'a> {
    Item::Named(Reference::Variable(name.to_owned()))
}

/// Returns the roles that use the `changes`, or `None` if anything else does that may affect any role.
fn reached_roles<'a>(index: &Index<'a>, changes: &HashSet<Item<'a>>) -> Option<Vec<&'a Path>> {
    let is_role_or_play = |item: &Item<'a>| matches!(item, Item::Role(_) | Item::Play(..));
    let mut roles = Vec::new();
    for item in index.with_users(changes.iter().cloned(), is_role_or_play) {
        match item {
            Item::Role(role) => roles.push(role),
            Item::Play(..) => return None,
            // Any role may notify a handler.
            Item::File(path) if path.starts_with(index.role_of(path)?.join("handlers")) => {
                return None;
            }
            Item::Named(Reference::Variable(name))
                if name.starts_with("ansible_") || name.starts_with("engine_") =>
            {
                return None;
            }
            _ => {}
        }
    }
    Some(roles)
}

/// Returns `None` if the tasks in these files may affect others in ways that their text does not show.
fn influence_of(revisions: &[Revision], files: &BTreeSet<&Path>) -> Option<Influence> {
    let mut influence = Influence::default();
    for (revision, path) in revisions.iter().flat_map(|it| files.iter().map(move |path| (it, path)))
    {
        if revision.root.join(path).symlink_metadata().is_ok() {
            influence.add_tasks(&references::parse(path, &revision.read(path)?)?)?;
        }
    }
    Some(influence)
}

impl Influence {
    fn add_tasks(&mut self, tasks: &Node) -> Option<()> {
        for task in tasks.as_list()? {
            for (key, value) in entries(task) {
                match key {
                    "block" | "rescue" | "always" => self.add_tasks(value)?,
                    "register" => self.add_variable(value.as_str()?)?,
                    "action" | "local_action" => return None,
                    _ if playbook::is_task_keyword(key) || key.starts_with("with_") => {}
                    _ => self.add_action(short_name(key), value)?,
                }
            }
        }
        Some(())
    }

    fn add_variable(&mut self, name: &str) -> Option<()> {
        (!name.contains('{')).then(|| _ = self.variables.insert(name.to_owned()))
    }

    fn add_action(&mut self, name: &str, arguments: &Node) -> Option<()> {
        match name {
            "template" | "debug" => {}
            // The role's other task files are examined too.
            "include_tasks" | "import_tasks" if !arguments.as_str()?.contains(['/', '{']) => {}
            "set_fact" => {
                for (variable, _) in arguments.as_map()? {
                    self.add_variable(variable.as_str()?)?;
                }
            }
            // Other tasks may read what it fetches.
            "fetch" => return None,
            _ => {
                let module = modules::registry::find(name).filter(|module| !module.tells_facts)?;
                self.has_queries |= module.foresight == Foresight::Reads;
            }
        }
        Some(())
    }
}
