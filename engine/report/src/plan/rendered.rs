//! A task's rendered changes, by which hosts are grouped.
//!
//! Colours, line breaks and folding are added after the hosts are grouped. Otherwise a longer host
//! name would set a host apart, and files that differ only in their folded lines would look the same.

use super::new_content::NewContent;
use protocol::change::Action;

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub(crate) struct Rendered {
    pub(crate) blocks: Vec<Block>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum Block {
    /// Escaped text in the report's format.
    Text(String),
    /// The first line of an entry in a text plan.
    Line(Line),
    /// The lines of a diff in a text plan, not yet escaped.
    Diff(String),
    /// Not yet escaped.
    Content(NewContent),
}

/// A sign, and the escaped items that follow it, each with the separator before it.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Line {
    pub(crate) sign: Sign,
    /// True if the change may not happen, although its task runs.
    pub(crate) is_tentative: bool,
    pub(crate) items: Vec<(&'static str, String)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Sign {
    Change(Action),
    /// A change that removes or replaces its resource.
    Destruction(Action),
    /// A task without a resource, whose result is known only after apply.
    Task,
    Failure,
    ToleratedFailure,
}

impl Line {
    pub(crate) fn new(sign: Sign, subject: String) -> Line {
        Line { sign, is_tentative: false, items: vec![(" ", subject)] }
    }

    pub(crate) fn add(&mut self, separator: &'static str, item: impl Into<String>) {
        self.items.push((separator, item.into()));
    }
}

impl Rendered {
    pub(crate) fn push_str(&mut self, text: &str) {
        match self.blocks.last_mut() {
            Some(Block::Text(last)) => last.push_str(text),
            _ if text.is_empty() => {}
            _ => self.blocks.push(Block::Text(text.to_owned())),
        }
    }

    pub(crate) fn push_content(&mut self, content: Option<NewContent>) {
        self.blocks.extend(content.map(Block::Content));
    }

    /// Returns a copy with `convert` applied to every string, in order.
    pub(crate) fn map(&self, mut convert: impl FnMut(&str) -> String) -> Rendered {
        let convert_block = |block: &Block| match block {
            Block::Text(text) => Block::Text(convert(text)),
            Block::Diff(text) => Block::Diff(convert(text)),
            Block::Line(line) => {
                let items = line.items.iter().map(|(separator, item)| (*separator, convert(item)));
                Block::Line(Line { items: items.collect(), ..*line })
            }
            Block::Content(NewContent { path, lines }) => {
                Block::Content(NewContent { path: convert(path), lines: convert(lines) })
            }
        };
        Rendered { blocks: self.blocks.iter().map(convert_block).collect() }
    }

    pub(crate) fn contains(&self, part: &str) -> bool {
        self.blocks.iter().any(|block| match block {
            Block::Text(text) | Block::Diff(text) => text.contains(part),
            Block::Line(line) => line.items.iter().any(|(_, item)| item.contains(part)),
            Block::Content(content) => content.lines.contains(part),
        })
    }

    /// Returns the signs of the lines of a text plan.
    pub(crate) fn signs(&self) -> impl Iterator<Item = Sign> {
        self.blocks.iter().filter_map(|block| match block {
            Block::Line(line) => Some(line.sign),
            _ => None,
        })
    }
}

impl std::fmt::Write for Rendered {
    fn write_str(&mut self, text: &str) -> std::fmt::Result {
        self.push_str(text);
        Ok(())
    }
}
