//! Finds tasks that undo each other: one writes a whole file, and a later one adds a line that the
//! first does not write. Both then change the file on every apply.

use super::search::search_directories;
use super::walk::{Checker, PlayScope, TaskScope};
use language::diagnostic::Diagnostic;
use language::source::Source;
use language::yaml::Node;
use playbook::walk::argument;
use playbook::{Task, short_name};
use protocol::arguments::FromValue;

/// A file whose entire content a task writes.
pub(super) struct WrittenFile {
    path: String,
    text: String,
    task: String,
}

impl Checker<'_> {
    /// Records the file that a task writes, and warns if a later task adds to it. Conditional tasks
    /// are skipped because they may target different hosts.
    pub(super) fn check_write_conflicts(
        &mut self,
        task: &Task,
        task_scope: &TaskScope,
        play_scope: &mut PlayScope,
    ) {
        let string_argument = |name: &str| argument(task, name).and_then(Node::as_str);
        let bool_argument = |name: &str, default: bool| {
            argument(task, name)
                .map_or(default, |node| bool::from_value(&node.raw_value()).unwrap_or(default))
        };
        let module = short_name(&task.action.module);
        if task_scope.conditional
            || task.looped.is_some()
            || task.keywords.get("delegate_to").is_some()
        {
            return;
        }
        match module {
            "copy" | "template" if bool_argument("force", true) => {
                let (Some(path), Some(text)) = (
                    string_argument("dest"),
                    written_content(task, module, task_scope, play_scope),
                ) else {
                    return;
                };
                let task = format!(
                    "{module} ({}:{})",
                    task.place.source.path().display(),
                    task.place.line
                );
                play_scope.written_files.retain(|other| other.path != path);
                play_scope.written_files.push(WrittenFile { path: path.to_owned(), text, task });
            }
            "lineinfile" | "blockinfile" if string_argument("state") != Some("absent") => {
                let Some((path, added_text)) = string_argument("path")
                    .or(string_argument("dest"))
                    .zip(string_argument("line").or(string_argument("block")))
                else {
                    return;
                };
                let Some(written) = play_scope.written_files.iter().find(|written| {
                    written.path == path && !written.text.contains(added_text.trim_end())
                }) else {
                    return;
                };
                let warning = Diagnostic::input(format!(
                    "this task and {} undo each other: {path} changes on every apply",
                    written.task
                ));
                let hint = "write the whole file in one task: move the text that this task adds into that task's content";
                self.warning(warning.at(&task.place).hint(hint));
            }
            _ => {}
        }
    }
}

/// Returns the content that a task writes, if it is available before the run.
fn written_content(
    task: &Task,
    module: &str,
    task_scope: &TaskScope,
    play_scope: &PlayScope,
) -> Option<String> {
    if let Some(text) = argument(task, "content") {
        return text.as_str().map(str::to_owned);
    }
    let name = argument(task, "src")?.as_str()?;
    let kind = if module == "copy" { "files" } else { "templates" };
    let path = search_directories(task_scope, play_scope, kind)
        .into_iter()
        .map(|directory| directory.join(name))
        .find(|path| path.is_file())?;
    Source::read(&path).ok().map(|source| source.text().to_owned())
}
