//! Turns a task's changes on one host into the entries of a text plan.

use crate::plan::outline::{self, Entry};
use crate::plan::rendered::{Block, Line, Rendered, Sign};
use crate::plan::resource::{self, ResourceLine};
use plan::{PlannedChange, PlannedResult, PlannedTask};
use protocol::change::Action;
use protocol::kind::Kind;
use std::fmt::Write;
use terminal::escape::{escape_multiline, escape_single_line};

/// Renders a task's failure and changes on one host. Details are not indented yet.
pub(super) fn render_task(task: &PlannedTask, row: &PlannedResult, shows_all: bool) -> Rendered {
    let mut out = Rendered::default();
    let module_line = |sign| Block::Line(Line::new(sign, escape_single_line(&task.module).into()));
    // For an ignored or rescued failure, the changes made before it follow below.
    if row.failed || row.is_tolerated_failure() && row.reason.is_some() {
        out.blocks.push(module_line(if row.failed {
            Sign::Failure
        } else {
            Sign::ToleratedFailure
        }));
        out.push_str(&escape_multiline(row.reason.as_deref().unwrap_or_default()));
    }
    if row.failed {
        return out;
    }
    if row.is_unknown() && row.changes.is_empty() {
        out.blocks.push(module_line(Sign::Task));
    }
    let mut lines = Vec::new();
    for entry in outline::display_entries(&row.changes, shows_all) {
        if !matches!(entry, Entry::Change(_)) {
            lines.drain(..).for_each(|line| push_resource(&mut out, line));
        }
        match entry {
            Entry::Change(change) => resource::add_change(&mut lines, change, shows_all),
            Entry::Packages(action, packages, dependency_count) => {
                out.blocks.push(Block::Line(package_line(action, &packages, dependency_count)));
            }
            Entry::More(rest) => _ = writeln!(out, "{}", escape_single_line(&rest)),
        }
    }
    lines.into_iter().for_each(|line| push_resource(&mut out, line));
    // If only a module's arguments are known, the task's name says what they are for.
    if let ([change], Some(Block::Line(line))) = (&row.changes[..], out.blocks.first_mut())
        && row.is_unknown()
        && line.sign == Sign::Change(Action::Run)
        && change.resource_kind() != Kind::Command
    {
        line.sign = Sign::Task;
    }
    out
}

/// Returns the line of the packages that are installed or changed together.
fn package_line(action: Action, packages: &[&PlannedChange], dependency_count: usize) -> Line {
    let mut line = Line::new(Sign::Change(action), "package".to_owned());
    for (at, package) in packages.iter().enumerate() {
        let separator = if at == 0 { " " } else { ", " };
        line.add(separator, escape_single_line(&outline::format_package(package)));
    }
    if let Some(note) = outline::dependency_note(dependency_count) {
        line.add(", ", note);
    }
    line
}

/// Appends a resource's line with names and short attributes, and below it its script, long
/// attributes and diff.
fn push_resource(out: &mut Rendered, resource: ResourceLine<'_>) {
    let ResourceLine { action, is_destructive, kind, names, script, is_tentative, attributes } =
        resource;
    let (first, other_names) = names.split_first().unwrap_or((&"", &[]));
    let sign = if is_destructive { Sign::Destruction(action) } else { Sign::Change(action) };
    let mut line = Line::new(sign, escape_single_line(format!("{kind} {first}").trim_end()).into());
    for name in other_names {
        line.add(", ", escape_single_line(name.trim_end()));
    }
    line.is_tentative = is_tentative;
    for (at, attribute) in attributes.short.into_iter().enumerate() {
        line.add(if at == 0 { "  " } else { ", " }, attribute);
    }
    out.blocks.push(Block::Line(line));
    let script = escape_multiline(script.unwrap_or_default());
    for text in script.split_terminator('\n').chain(attributes.long.iter().map(String::as_str)) {
        let _ = writeln!(out, "{text}");
    }
    if !attributes.diff_lines.is_empty() {
        out.blocks.push(Block::Diff(attributes.diff_lines));
    }
    out.push_content(attributes.new_content);
}
