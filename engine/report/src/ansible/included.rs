//! Collects included files and roles, to print them once all hosts have finished the step.

use indexmap::IndexMap;
use plan::event::{Status, TaskInfo, TaskResult};
use playbook::short_name;
use protocol::value::Value;
use terminal::escape::escape_single_line;

/// A step ID, the included file, and the loop item.
type Inclusion = (u32, String, String);

/// The hosts that included each file, held until the next event.
#[derive(Default)]
pub(super) struct IncludedFiles(IndexMap<Inclusion, Vec<String>>);

impl IncludedFiles {
    /// Records the files that a result included.
    pub(super) fn add(&mut self, task: &TaskInfo, host: &str, result: &TaskResult) {
        for file in result.value.get("include").and_then(Value::as_list).unwrap_or_default() {
            let item = file
                .get("item")
                .filter(|i| !matches!(i, Value::Null))
                .map(|i| format!(" => (item={})", escape_single_line(&i.to_string())));
            let name = file
                .get("file")
                .map(|file| escape_single_line(&file.to_string()).into_owned())
                .unwrap_or_default();
            self.0
                .entry((task.id, name, item.unwrap_or_default()))
                .or_default()
                .push(host.to_string());
        }
    }

    /// Drains the collected includes, returning each file with its `included: … for <hosts>` line.
    pub(super) fn take(&mut self) -> Vec<(String, String)> {
        let format_inclusion = |((_, file, item), hosts): (Inclusion, Vec<String>)| {
            let text = format!("included: {file} for {}{item}", hosts.join(", "));
            (file, text)
        };
        std::mem::take(&mut self.0).into_iter().map(format_inclusion).collect()
    }
}

/// Returns true if a result lists included files.
pub(super) fn has_included_files(task: &TaskInfo, result: &TaskResult) -> bool {
    matches!(short_name(&task.module), "include_tasks" | "include_role" | "include")
        && result.status == Status::Ok
}
