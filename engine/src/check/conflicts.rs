//! Finds tasks that undo each other: one writes a whole file, and a later one adds a line that the
//! first does not write. Both then change the file on every apply.

use super::tasks::argument;
use super::walk::{PlayScope, SearchPath, Walk, folders};
use language::diagnostic::Diagnostic;
use language::source::Source;
use language::yaml::Node;
use playbook::{Task, short_name};
use protocol::arguments::FromValue;

/// A file whose entire content a task writes.
pub(super) struct WrittenFile {
    path: String,
    text: String,
    task: String,
}

impl Walk<'_> {
    /// Records the file that a task writes, and warns if a later task adds to it. Conditional tasks
    /// are skipped because they may target different hosts.
    pub(super) fn contest(&mut self, task: &Task, ground: &SearchPath, stage: &mut PlayScope) {
        let word = |name: &str| argument(task, name).and_then(Node::as_str);
        let says = |name: &str, usual: bool| {
            argument(task, name)
                .map_or(usual, |node| bool::from_value(&node.raw()).unwrap_or(usual))
        };
        let module = short_name(&task.action.module);
        if ground.conditional
            || task.looped.is_some()
            || task.keywords.other("delegate_to").is_some()
        {
            return;
        }
        match module {
            "copy" | "template" if says("force", true) => {
                let (Some(path), Some(text)) = (word("dest"), written(task, module, ground, stage))
                else {
                    return;
                };
                let task = format!(
                    "{module} ({}:{})",
                    task.place.source.path().display(),
                    task.place.line
                );
                stage.written.retain(|other| other.path != path);
                stage.written.push(WrittenFile { path: path.to_owned(), text, task });
            }
            "lineinfile" | "blockinfile" if word("state") != Some("absent") => {
                let Some((path, added)) =
                    word("path").or(word("dest")).zip(word("line").or(word("block")))
                else {
                    return;
                };
                let Some(written) = stage.written.iter().find(|written| {
                    written.path == path && !written.text.contains(added.trim_end())
                }) else {
                    return;
                };
                let warning = Diagnostic::input(format!(
                    "this and {} undo each other: {path} changes at every apply",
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
fn written(task: &Task, module: &str, ground: &SearchPath, stage: &PlayScope) -> Option<String> {
    if let Some(text) = argument(task, "content") {
        return text.as_str().map(str::to_owned);
    }
    let name = argument(task, "src")?.as_str()?;
    let kind = if module == "copy" { "files" } else { "templates" };
    let path = folders(ground, stage, kind)
        .into_iter()
        .map(|folder| folder.join(name))
        .find(|path| path.is_file())?;
    Source::read(&path).ok().map(|source| source.text().to_owned())
}
