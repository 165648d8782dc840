//! The edges of a project: which entries are plays, which tasks a block holds, and which files and
//! roles they load. The compiler, `engine check` and the search of `engine diff` all follow these.
//! Names are returned as written, because each of them can resolve different variables.

use super::files::Files;
use super::keywords::Owner;
use super::reader::Reader;
use super::{Item, Task, short_name};
use language::yaml::Node;

/// What an include or an import loads.
pub enum Inclusion<'a> {
    /// The task file with this name.
    Tasks(&'a Node),
    /// The role with this name.
    Role(&'a Node),
}

/// Returns a task's argument as written.
pub fn argument<'t>(task: &'t Task, name: &str) -> Option<&'t Node> {
    task.action.args.iter().find(|(key, _)| key == name).map(|(_, node)| node)
}

/// Returns what a task includes or imports, if it names anything.
pub fn inclusion(task: &Task) -> Option<Inclusion<'_>> {
    match short_name(&task.action.module) {
        "include" | "include_tasks" | "import_tasks" => {
            argument(task, "file").or(task.action.free_form.as_ref()).map(Inclusion::Tasks)
        }
        "include_role" | "import_role" => {
            argument(task, "name").or(argument(task, "role")).map(Inclusion::Role)
        }
        _ => None,
    }
}

/// Returns these items and everything in their blocks, in source order.
pub fn items(list: &[Item]) -> impl Iterator<Item = &Item> {
    let mut pending: Vec<&Item> = list.iter().rev().collect();
    std::iter::from_fn(move || {
        let item = pending.pop()?;
        if let Item::Block(block) = item {
            pending.extend(block.body.iter().chain(&block.rescue).chain(&block.always).rev());
        }
        Some(item)
    })
}

/// Like [`items`], but returns only the tasks.
pub fn tasks(list: &[Item]) -> impl Iterator<Item = &Task> {
    items(list).filter_map(|item| if let Item::Task(task) = item { Some(&**task) } else { None })
}

/// Returns the file of an `import_playbook` entry.
pub fn imported_playbook(entry: &Node) -> Option<&Node> {
    ["import_playbook", "ansible.builtin.import_playbook", "ansible.legacy.import_playbook"]
        .iter()
        .find_map(|key| entry.get(key))
}

/// Returns true if an entry of a list belongs in a playbook, and not in a task file.
pub fn is_playbook_entry(entry: &Node) -> bool {
    entry.get("hosts").is_some() || imported_playbook(entry).is_some()
}

/// Returns the names of the roles that a play, a task, a block or a role's metadata loads. Parts
/// with errors load nothing.
pub fn role_names(entry: &Node) -> Vec<Node> {
    let files = Files::default();
    let mut reader = Reader::new(entry.place().source.path(), &files);
    let (roles, list) = if is_playbook_entry(entry) {
        let Some(play) = reader.parse_play(entry) else { return Vec::new() };
        (play.roles, [play.pre_tasks, play.tasks, play.post_tasks].concat())
    } else if let Some(dependencies) = entry.get("dependencies") {
        (reader.parse_role_uses(Some(dependencies)), Vec::new())
    } else {
        (Vec::new(), Vec::from_iter(reader.parse_item(entry, Owner::Task)))
    };
    let called = tasks(&list).filter_map(|task| match inclusion(task)? {
        Inclusion::Role(name) => Some(name.clone()),
        Inclusion::Tasks(_) => None,
    });
    roles.into_iter().map(|role| role.name).chain(called).collect()
}
