//! Writes the sections of a text plan: headings, reasons, and the content of new files.

use super::{
    DETAIL_INDENT, HEADING_INDENT, LongFiles, Style, format_hosts, format_hosts_abbreviated,
    group_margin, paint_diff, task_comment, task_margin, write_prose,
};
use crate::plan::new_content::{NewContent, ShownContents};
use crate::plan::outline::{Group, Reason, Section, TaskLabel, TaskSummary, format_machines};
use crate::plan::rendered::Block;
use crate::plan::wrapping::WrappedLine;
use std::collections::HashSet;
use std::fmt::Write;
use terminal::escape::escape_single_line;

/// The number of lines that a folded file shows.
const FOLDED_LINES: usize = 5;

/// Writes sections, and remembers what they have shown.
pub(super) struct SectionWriter<'c> {
    style: Style,
    long_files: LongFiles,
    shown: ShownContents<'c>,
    /// The tasks that the current section has named as the cause of an unknown result.
    named_causes: HashSet<TaskLabel<'c>>,
    pub(super) has_folded: bool,
}

impl<'c> SectionWriter<'c> {
    pub(super) fn new(style: Style, long_files: LongFiles) -> SectionWriter<'c> {
        let (shown, named_causes) = Default::default();
        SectionWriter { style, long_files, shown, named_causes, has_folded: false }
    }

    /// Appends a section's title and its tasks, with a blank line after each group.
    pub(super) fn write(
        &mut self,
        out: &mut String,
        section: &Section<'_>,
        summaries: &[&'c TaskSummary<'c>],
    ) {
        let paint = self.style.paint;
        write_prose(
            out,
            &paint.bold(&format_machines(format_hosts(&section.hosts), section.delegate)),
        );
        let machines = format_machines(format_hosts_abbreviated(&section.hosts), section.delegate);
        self.named_causes.clear();
        for group in summaries.chunk_by(|a, b| a.group == b.group) {
            let heading = match group[0].group {
                Group::Play => None,
                Group::Role(role) => Some(format!("role {}", escape_single_line(role))),
                Group::Undeclared => Some("no longer declared:".to_owned()),
            };
            if let Some(heading) = heading {
                let _ = writeln!(out, "{:HEADING_INDENT$}{}", "", paint.bold(&heading));
            }
            for tasks in group.chunk_by(|a, b| a.unknown == b.unknown) {
                if let Some(reason) = tasks[0].unknown {
                    self.write_reason(out, reason, group_margin(tasks[0].group));
                }
                for summary in tasks.iter().copied() {
                    let margin = task_margin(summary) + DETAIL_INDENT;
                    for block in &summary.rendered.blocks {
                        match block {
                            Block::Text(text) => out.push_str(text),
                            Block::Content(content) => {
                                self.write_content(out, content, &machines, margin);
                            }
                        }
                    }
                }
            }
            out.push('\n');
        }
    }

    /// Appends the line above entries that are known only after apply.
    fn write_reason(&mut self, out: &mut String, reason: Reason<'c>, margin: usize) {
        let Style { paint, width, .. } = self.style;
        let colour = |text: &str| paint.cyan(text);
        let mut line =
            WrappedLine::new(margin, "known after apply", colour, margin + DETAIL_INDENT, width);
        if !reason.text.is_empty() {
            line.add_sentence(" ", &format!("({})", escape_single_line(reason.text)), colour);
        }
        if let Some(task) = reason.cause.filter(|task| self.named_causes.insert(*task)) {
            line.add_sentence("  ", &task_comment(task), |text| paint.dim(text));
        }
        out.push_str(&line.finish());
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
        let shown_count = if is_folded { FOLDED_LINES } else { usize::MAX };
        let lines: String = content.added_lines().take(shown_count).collect();
        out.push_str(&paint_diff(&lines, paint, margin));
        if is_folded {
            let note = format!("… {} more lines", content.line_count() - FOLDED_LINES);
            let _ = writeln!(out, "{:margin$}{}", "", paint.dim(&note));
            self.has_folded = true;
        }
    }
}
