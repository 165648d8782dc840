//! Escapes the text in events for live reports.

use plan::event::{Event, TaskInfo, TaskResult};
use std::borrow::Cow;
use std::sync::Arc;
use terminal::escape::{escape_multiline, escape_single_line};

/// Returns a copy of the event with control characters escaped in its names and messages. Return
/// values are unchanged, since each format escapes them itself. So are diagnostics, which are
/// rendered with their source locations.
pub(crate) fn escape_event(event: &Event) -> Event {
    let mut event = event.clone();
    match &mut event {
        Event::PlayStarted { play, hosts, .. } => {
            escape_in_place(play, escape_single_line);
            hosts.iter_mut().for_each(|host| escape_in_place(host, escape_single_line));
        }
        Event::PruneStarted { hosts } => {
            hosts.iter_mut().for_each(|host| escape_in_place(host, escape_single_line))
        }
        Event::PlayEmpty { play, pattern } => {
            [play, pattern].into_iter().for_each(|text| escape_in_place(text, escape_single_line))
        }
        Event::TaskStarted { task, host } | Event::Retry { task, host, .. } => {
            escape_task(task, host)
        }
        Event::Meta { task, host, text } => {
            escape_task(task, host);
            escape_in_place(text, escape_multiline);
        }
        Event::ItemDone { task, host, result } | Event::TaskDone { task, host, result } => {
            escape_task(task, host);
            if !needs_no_escaping(result) {
                escape_result(Arc::make_mut(result));
            }
        }
        Event::Warning { text, .. } => escape_in_place(text, escape_multiline),
        Event::Message { host, text } => {
            escape_in_place(host, escape_single_line);
            escape_in_place(text, escape_multiline);
        }
    }
    event
}

/// Applies `escape` to `text` in place.
fn escape_in_place(text: &mut String, escape: fn(&str) -> Cow<'_, str>) {
    let escaped = match escape(text) {
        Cow::Owned(escaped) => escaped,
        Cow::Borrowed(_) => return,
    };
    *text = escaped;
}

/// Escapes control characters in the host's name and in the task's name, module and location.
fn escape_task(task: &mut Arc<TaskInfo>, host: &mut String) {
    escape_in_place(host, escape_single_line);
    if [&task.name, &task.module, &task.place]
        .into_iter()
        .any(|text| matches!(escape_single_line(text), Cow::Owned(_)))
    {
        let TaskInfo { name, role, module, place: location, .. } = Arc::make_mut(task);
        [name, module, location]
            .into_iter()
            .chain(role)
            .for_each(|text| escape_in_place(text, escape_single_line));
    }
}

/// Returns true if none of a result's names or messages need escaping. This avoids a copy: most
/// results need none, and some are large.
fn needs_no_escaping(result: &TaskResult) -> bool {
    let multiline_texts = result.message.iter().chain(&result.hint).chain(&result.warnings);
    let single_line_texts = result
        .delegate
        .iter()
        .chain(&result.item)
        .map(String::as_str)
        .chain(result.changes.iter().flat_map(|change| [change.kind.name(), &change.name]));
    multiline_texts.into_iter().all(|text| matches!(escape_multiline(text), Cow::Borrowed(_)))
        && single_line_texts
            .into_iter()
            .all(|text| matches!(escape_single_line(text), Cow::Borrowed(_)))
}

/// Escapes control characters in a result's messages, warnings, delegate, item label and names of
/// changes.
fn escape_result(result: &mut TaskResult) {
    result
        .message
        .iter_mut()
        .chain(&mut result.hint)
        .chain(&mut result.warnings)
        .for_each(|text| escape_in_place(text, escape_multiline));
    result
        .delegate
        .iter_mut()
        .chain(&mut result.item)
        .for_each(|text| escape_in_place(text, escape_single_line));
    for change in &mut result.changes {
        change.kind = escape_single_line(&change.kind).into_owned().into();
        escape_in_place(&mut change.name, escape_single_line);
    }
}
