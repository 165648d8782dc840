//! Lists the work that an interrupted run left unfinished.

use indexmap::IndexMap;
use plan::event::UnfinishedHost;
use std::fmt::Write;
use terminal::escape::escape_single_line;
use terminal::paint::Paint;

/// Renders the `Not done:` section, with one line per group of hosts that have the same tasks and
/// handlers left. Returns an empty string if nothing is left.
pub fn render(unfinished: &[UnfinishedHost], paint: Paint) -> String {
    let mut groups: IndexMap<String, Vec<&str>> = IndexMap::new();
    for entry in unfinished {
        groups.entry(remaining_work(entry)).or_default().push(&entry.host);
    }
    let mut out = String::new();
    if !groups.is_empty() {
        let _ = writeln!(out, "\n{}", paint.bold("Not done:"));
    }
    for (text, hosts) in &groups {
        let hosts = if hosts.len() > 8 {
            format!("{} and {} more", hosts[..7].join(", "), hosts.len() - 7)
        } else {
            hosts.join(", ")
        };
        let _ = writeln!(out, "  {}  {}", escape_single_line(&hosts), escape_single_line(text));
    }
    out
}

/// Describes what a host has left to run: its first remaining task and its pending handlers.
fn remaining_work(unfinished: &UnfinishedHost) -> String {
    let UnfinishedHost { tasks, first, handlers, .. } = unfinished;
    let tasks = match (tasks, first) {
        (_, None) => String::new(),
        (1, Some(first)) => format!("`{first}`"),
        (_, Some(first)) => format!("from `{first}` on"),
    };
    let handlers: Vec<String> = handlers.iter().map(|name| format!("`{name}`")).collect();
    let handlers = match handlers.len() {
        0 => String::new(),
        1 => format!("the handler {}", handlers[0]),
        _ => format!("the handlers {}", handlers.join(", ")),
    };
    [tasks, handlers].into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_with_the_same_remaining_tasks_are_grouped() {
        let unfinished =
            |host: &str, tasks, first: Option<&str>, handlers: &[&str]| UnfinishedHost {
                host: host.into(),
                tasks,
                first: first.map(str::to_owned),
                handlers: handlers.iter().map(ToString::to_string).collect(),
            };
        let all = [
            unfinished("a", 3, Some("Start"), &["Reload"]),
            unfinished("b", 3, Some("Start"), &["Reload"]),
            unfinished("c", 1, Some("Look"), &[]),
        ];
        let text = render(&all, Paint { colour: false });
        assert_eq!(
            text,
            "\nNot done:\n  a, b  from `Start` on; the handler `Reload`\n  c  `Look`\n"
        );
        assert_eq!(render(&[], Paint { colour: false }), "");
    }
}
