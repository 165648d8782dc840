//! A task's rendered changes, by which hosts are grouped.
//!
//! The content of new files stays complete until the hosts are grouped. Otherwise files that differ
//! only in their folded lines would be shown as one.

use super::new_content::NewContent;
use crate::similar_messages::{HOSTNAME_PLACEHOLDER, replace_host_name};

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub(crate) struct Rendered {
    pub(crate) blocks: Vec<Block>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum Block {
    /// Escaped text in the report's format.
    Text(String),
    /// Not yet escaped.
    Content(NewContent),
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

    /// Returns a copy with `convert` applied to every string.
    pub(crate) fn map(&self, convert: impl Fn(&str) -> String) -> Rendered {
        let convert_block = |block: &Block| match block {
            Block::Text(text) => Block::Text(convert(text)),
            Block::Content(NewContent { path, lines }) => {
                Block::Content(NewContent { path: convert(path), lines: convert(lines) })
            }
        };
        Rendered { blocks: self.blocks.iter().map(convert_block).collect() }
    }

    /// Applies [`replace_host_name`] to all blocks together.
    pub(crate) fn replace_host_name(&self, host: &str) -> Option<Rendered> {
        if !self.contains(host) || self.contains(HOSTNAME_PLACEHOLDER) {
            return None;
        }
        Some(self.map(|text| replace_host_name(text, host).unwrap_or_else(|| text.to_owned())))
            .filter(|replaced| replaced != self)
    }

    fn contains(&self, part: &str) -> bool {
        self.blocks.iter().any(|block| match block {
            Block::Text(text) => text.contains(part),
            Block::Content(content) => content.lines.contains(part),
        })
    }
}

impl std::fmt::Write for Rendered {
    fn write_str(&mut self, text: &str) -> std::fmt::Result {
        self.push_str(text);
        Ok(())
    }
}
