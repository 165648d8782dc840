//! Lays out the sections of a text plan: headings, colours, line breaks, and the content of new
//! files.

use super::{
    DETAIL_INDENT, HEADING_INDENT, LongFiles, Style, format_hosts, format_hosts_abbreviated,
    paint_diff, write_prose,
};
use crate::plan::new_content::{NewContent, ShownContents};
use crate::plan::outline::{Group, Reason, Section, TaskLabel, TaskSummary, format_machines};
use crate::plan::rendered::{Block, Line, Sign};
use crate::plan::wrapping::WrappedLine;
use protocol::change::Action;
use std::collections::HashSet;
use std::fmt::Write;
use terminal::escape::escape_single_line;
use terminal::paint::Paint;

/// The number of lines that a folded file shows.
const FOLDED_LINES: usize = 5;

/// Writes sections, and remembers what they have shown.
pub(super) struct SectionWriter<'c> {
    style: Style,
    long_files: LongFiles,
    shown: ShownContents<'c>,
    /// The tasks that the current section has named as the cause of an unknown result.
    named_causes: HashSet<TaskLabel<'c>>,
    /// The option that shows all lines.
    unfold_option: &'static str,
    has_explained_alternatives: bool,
}

impl<'c> SectionWriter<'c> {
    pub(super) fn new(style: Style, long_files: LongFiles, is_diff: bool) -> SectionWriter<'c> {
        SectionWriter {
            style,
            long_files,
            shown: ShownContents::default(),
            named_causes: HashSet::new(),
            unfold_option: if is_diff { "--diff" } else { "-v" },
            has_explained_alternatives: false,
        }
    }

    /// Appends a section's title and its tasks, followed by a blank line.
    pub(super) fn write(
        &mut self,
        out: &mut String,
        section: &Section<'_>,
        summaries: &[&'c TaskSummary<'c>],
    ) {
        let paint = self.style.paint;
        let mut title =
            paint.bold(&format_machines(format_hosts(&section.hosts), section.delegate));
        if !self.has_explained_alternatives && summaries.iter().any(|it| it.has_alternatives) {
            self.has_explained_alternatives = true;
            title += &paint.dim("  (‹a|b› lists each host's value)");
        }
        write_prose(out, &title);
        let machines = format_machines(format_hosts_abbreviated(&section.hosts), section.delegate);
        self.named_causes.clear();
        for group in summaries.chunk_by(|a, b| a.group == b.group) {
            let heading = match group[0].group {
                Group::Play => None,
                Group::Role(role) => Some(format!("role {}", escape_single_line(role))),
                Group::Undeclared => Some("no longer declared:".to_owned()),
            };
            let margin = if heading.is_some() { 2 * HEADING_INDENT } else { HEADING_INDENT };
            if let Some(heading) = heading {
                let _ = writeln!(out, "{:HEADING_INDENT$}{}", "", paint.bold(&heading));
            }
            for tasks in group.chunk_by(|a, b| a.unknown == b.unknown) {
                let mut margin = margin;
                if let Some(reason) = &tasks[0].unknown {
                    self.write_reason(out, reason, margin);
                    margin += HEADING_INDENT;
                }
                tasks.iter().for_each(|summary| self.write_task(out, summary, &machines, margin));
            }
        }
        out.push('\n');
    }

    /// Appends the line above entries that are known only after apply.
    fn write_reason(&mut self, out: &mut String, reason: &Reason<'c>, margin: usize) {
        let Style { paint, width, all } = self.style;
        let colour = |text: &str| paint.cyan(text);
        let mut line =
            WrappedLine::new(margin, "known after apply", colour, margin + DETAIL_INDENT, width);
        if !reason.text.is_empty() {
            line.add_words(" ", &format!("({})", escape_single_line(&reason.text)), colour);
        }
        if let Some(task) = reason.cause.filter(|task| self.named_causes.insert(*task)) {
            add_task_comment(&mut line, task, all, paint);
        }
        out.push_str(&line.finish());
    }

    fn write_task(
        &mut self,
        out: &mut String,
        summary: &'c TaskSummary<'c>,
        machines: &str,
        margin: usize,
    ) {
        let (paint, indent) = (self.style.paint, margin + DETAIL_INDENT);
        let (mut task, mut last_sign) = (Some(summary.task), None);
        for block in &summary.rendered.blocks {
            match block {
                Block::Line(line) => {
                    last_sign = Some(line.sign);
                    let is_unknown = summary.unknown.is_some() || line.is_tentative;
                    let mut wrapped = self.lay_out(line, is_unknown, margin);
                    if let Some(task) = task.take() {
                        // Without an option that shows more, the location is never left out.
                        let needs_location = self.long_files == LongFiles::Complete
                            || !matches!(line.sign, Sign::Change(_));
                        add_task_comment(&mut wrapped, task, needs_location, paint);
                    }
                    out.push_str(&wrapped.finish());
                }
                Block::Text(text) => {
                    for text in text.split_terminator('\n') {
                        match last_sign {
                            Some(sign @ (Sign::Failure | Sign::ToleratedFailure)) => {
                                let text = colour_of(sign)(paint, text);
                                write_prose(out, &format!("{:indent$}{text}", ""));
                            }
                            _ => _ = writeln!(out, "{:indent$}{text}", ""),
                        }
                    }
                }
                Block::Diff(lines) => out.push_str(&paint_diff(lines, paint, indent)),
                Block::Content(content) => self.write_content(out, content, machines, indent),
            }
        }
    }

    /// Lays out an entry's line. If its result is known only after apply, `?` precedes the sign, or
    /// replaces `!`.
    fn lay_out(&self, line: &Line, is_unknown: bool, margin: usize) -> WrappedLine {
        let (paint, colour) = (self.style.paint, colour_of(line.sign));
        let sign = match line.sign {
            Sign::Failure | Sign::ToleratedFailure => "x",
            Sign::Task => "?",
            Sign::Change(action) | Sign::Destruction(action) => match action {
                Action::Create => "+",
                Action::Update => "~",
                Action::Delete => "-",
                Action::Run if is_unknown => "?",
                Action::Run => "!",
            },
        };
        let sign =
            if is_unknown && !matches!(sign, "?" | "x") { &format!("? {sign}") } else { sign };
        let indent = margin + DETAIL_INDENT;
        let mut wrapped =
            WrappedLine::new(margin, sign, |sign| colour(paint, sign), indent, self.style.width);
        let is_destruction = matches!(line.sign, Sign::Destruction(_));
        for (separator, item) in &line.items {
            wrapped.add_item(separator, item, |text| {
                if is_destruction { paint.red(text) } else { text.to_owned() }
            });
        }
        wrapped
    }

    /// Appends the content of a new file on `machines`, or a reference to an earlier file.
    fn write_content(
        &mut self,
        out: &mut String,
        content: &'c NewContent,
        machines: &str,
        margin: usize,
    ) {
        let Style { paint, width, all } = self.style;
        if let Some(original) = self.shown.find_or_add(content, machines) {
            let mut file = original.path.to_owned();
            file.extend(original.machines.map(|names| format!(" on {names}")));
            let mut line = WrappedLine::new(margin, "", str::to_owned, margin, width);
            line.add_sentence("", &escape_single_line(&content.refer_to(&file)), str::to_owned);
            return out.push_str(&line.finish());
        }
        if all {
            return out.push_str(&paint_diff(&content.lines, paint, margin));
        }
        let is_folded = self.long_files == LongFiles::Folded && content.is_long();
        let lines: String = if is_folded {
            content.excerpt(FOLDED_LINES).concat()
        } else {
            content.added_lines().collect()
        };
        out.push_str(&paint_diff(&lines, paint, margin));
        if is_folded {
            let (count, option) =
                (content.line_count() - lines.lines().count(), self.unfold_option);
            let note = format!("… {count} more lines, which {option} shows");
            let _ = writeln!(out, "{:margin$}{}", "", paint.dim(&note));
        }
    }
}

fn colour_of(sign: Sign) -> fn(Paint, &str) -> String {
    match sign {
        Sign::Change(Action::Create) => Paint::green,
        Sign::Change(Action::Update) | Sign::ToleratedFailure => Paint::yellow,
        Sign::Change(Action::Delete) | Sign::Destruction(_) | Sign::Failure => Paint::red,
        Sign::Change(Action::Run) | Sign::Task => Paint::cyan,
    }
}

/// Appends `# <task> (<file:line>)`, on the next line if necessary. Unless it `needs_location`, the
/// name alone is added if that saves a line.
fn add_task_comment(
    line: &mut WrappedLine,
    task: TaskLabel<'_>,
    needs_location: bool,
    paint: Paint,
) {
    let name = format!("# {}", escape_single_line(task.name));
    let complete = format!("{name} ({})", escape_single_line(task.location));
    let has_room_only_for_name = !line.has_room_for(&complete) && line.has_room_for(&name);
    let comment = if has_room_only_for_name && !needs_location { name } else { complete };
    line.add_sentence("  ", &comment, |text| paint.dim(text));
}
