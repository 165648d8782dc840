//! Finds parts in the text of a file: lines, blocks, keys, cron jobs and settings.

use super::encoding::digest;
use crate::files::edit::crontabs::is_job_line;
use crate::files::edit::lines::strip_line_ending;
use formats::authorized_keys::Key;
use formats::key_document::{Document, Format, KeyPath};
use protocol::model::resource::FilePartKind;
use std::collections::HashMap;
use std::ops::Range;

/// A part of a file that a task declares.
#[derive(Debug, Clone)]
pub struct FilePart {
    pub(super) kind: FilePartKind,
    pub(super) key: String,
    /// The kind and name for reports.
    pub(super) label: (&'static str, String),
    /// The line that the task overwrites.
    pub(super) replaces: Option<String>,
}

/// The longest name of a part in reports, in characters.
const MAX_NAME_CHARS: usize = 60;

impl FilePart {
    /// Describes a part by the text that `kind` recognises it by. `noun` and `name` are shown to
    /// users.
    pub fn new(kind: FilePartKind, key: &str, noun: &'static str, name: &str) -> FilePart {
        FilePart { kind, key: key.to_owned(), label: (noun, name.to_owned()), replaces: None }
    }

    /// Describes one or more whole lines.
    pub fn lines(text: &str) -> FilePart {
        let lines: Vec<&str> = text.split_inclusive('\n').map(strip_line_ending).collect();
        FilePart::new(
            FilePartKind::Lines(lines.len().max(1)),
            &lines.join("\n"),
            "line",
            lines.first().copied().unwrap_or_default(),
        )
    }

    /// Describes a block by its marker lines.
    pub fn block(begin: &str, end: &str) -> FilePart {
        FilePart::new(FilePartKind::Block(digest(end)), begin, "block", begin)
    }

    /// Describes an option of an INI file or a variable of a crontab.
    pub fn setting(section: Option<&str>, name: &str) -> FilePart {
        let key = section.map_or_else(
            || name.trim().to_owned(),
            |section| format!("[{}]{}", section.trim(), name.trim()),
        );
        FilePart::new(FilePartKind::Setting, &key, "setting", &key)
    }

    /// Describes a key of a TOML or JSON file.
    pub fn key(format: Format, path: &KeyPath) -> FilePart {
        let kind =
            if format == Format::Toml { FilePartKind::TomlKey } else { FilePartKind::JsonKey };
        FilePart::new(kind, &path.to_string(), "key", &path.to_string())
    }

    /// Sets the line that this part overwrites, if any.
    #[must_use]
    pub fn replacing(self, line: Option<&str>) -> FilePart {
        FilePart { replaces: line.map(|line| strip_line_ending(line).to_owned()), ..self }
    }

    /// Returns true if `text` contains this part.
    pub(super) fn is_in(&self, text: &str) -> bool {
        if key_format(&self.kind).is_some() {
            return !PartIndex::new(text).find(&self.kind, &digest(&self.key)).is_empty();
        }
        let lines: Vec<&str> = text.split_inclusive('\n').collect();
        part_keys(&self.kind, &lines).any(|key| key.is_some_and(|key| key == self.key))
    }
}

/// Quotes a part's name, shortened if necessary.
pub(super) fn quoted(name: &str) -> String {
    let truncated: String =
        protocol::byte_text::escape_for_display(name).chars().take(MAX_NAME_CHARS).collect();
    format!("\"{truncated}{}\"", if name.chars().count() > MAX_NAME_CHARS { "…" } else { "" })
}

/// Returns, for each line, the key of the part of this kind that starts there.
fn part_keys<'t>(
    kind: &'t FilePartKind,
    lines: &'t [&'t str],
) -> impl Iterator<Item = Option<String>> + 't {
    let mut section = None;
    lines.iter().enumerate().map(move |(at, line)| {
        let line = strip_line_ending(line);
        let is_comment = line.trim_start().starts_with(['#', ';']);
        let name =
            || line.split('=').next().map(str::trim).filter(|name| !is_comment && !name.is_empty());
        match kind {
            FilePartKind::Lines(count) => Some(
                lines
                    .get(at..at + count)?
                    .iter()
                    .map(|line| strip_line_ending(line))
                    .collect::<Vec<_>>()
                    .join("\n"),
            ),
            FilePartKind::Block(_) => Some(line.to_owned()),
            FilePartKind::SshKey => Key::parse(line).filter(|_| !is_comment).map(|key| key.content),
            FilePartKind::CronJob => line.strip_prefix("#Ansible: ").map(str::to_owned),
            FilePartKind::Setting => match section_name(line) {
                Some(name) => {
                    section = Some(name);
                    None
                }
                None => name().map(|name| FilePart::setting(section, name).key),
            },
            FilePartKind::KernelParameter => {
                name().map(|name| name.trim_start_matches('-').replace('/', "."))
            }
            FilePartKind::Password => line.split_once(':').map(|(user, _)| user.to_owned()),
            FilePartKind::Section => section_name(line).map(str::to_owned),
            FilePartKind::TomlKey | FilePartKind::JsonKey => None,
        }
    })
}

fn section_name(line: &str) -> Option<&str> {
    Some(line.trim_start_matches('\u{feff}').trim().strip_prefix('[')?.split_once(']')?.0.trim())
}

/// Returns the format of the file if the part is a key, which need not have lines of its own.
pub(super) fn key_format(kind: &FilePartKind) -> Option<Format> {
    match kind {
        FilePartKind::TomlKey => Some(Format::Toml),
        FilePartKind::JsonKey => Some(Format::Json),
        _ => None,
    }
}

/// Where a part is in its file.
#[derive(Debug, PartialEq)]
pub(super) enum Location {
    /// The ranges of its lines, in order.
    Lines(Vec<Range<usize>>),
    /// The path of its key.
    Key(Option<KeyPath>),
}

impl Location {
    /// Returns true if the part is missing.
    pub(super) fn is_empty(&self) -> bool {
        match self {
            Location::Lines(ranges) => ranges.is_empty(),
            Location::Key(path) => path.is_none(),
        }
    }

    pub(super) fn into_lines(self) -> Vec<Range<usize>> {
        match self {
            Location::Lines(ranges) => ranges,
            Location::Key(_) => Vec::new(),
        }
    }
}

/// The text of a file, indexed so that many parts can be found in it.
pub(super) struct PartIndex {
    lines: Vec<String>,
    /// For each kind, the lines at which parts start, by the digest of their key.
    starts: HashMap<FilePartKind, HashMap<String, Vec<usize>>>,
    /// The parsed file with its paths by their digests, once a key has been looked for.
    document: Option<(Document, HashMap<String, KeyPath>)>,
}

impl PartIndex {
    pub(super) fn new(text: &str) -> PartIndex {
        PartIndex {
            lines: text.split_inclusive('\n').map(str::to_owned).collect(),
            starts: HashMap::new(),
            document: None,
        }
    }

    /// Returns the indexes of the lines at which a part starts. `key` is the digest of its key.
    fn start_lines(&mut self, kind: &FilePartKind, key: &str) -> Vec<usize> {
        // Markers are whole lines, so that all blocks can share one index.
        let kind =
            if matches!(kind, FilePartKind::Block(_)) { &FilePartKind::Lines(1) } else { kind };
        let index = self.starts.entry(kind.clone()).or_insert_with(|| {
            let lines: Vec<&str> = self.lines.iter().map(String::as_str).collect();
            let mut index: HashMap<String, Vec<usize>> = HashMap::new();
            for (at, key) in
                part_keys(kind, &lines).enumerate().filter_map(|(at, key)| Some((at, key?)))
            {
                index.entry(digest(key)).or_default().push(at);
            }
            index
        });
        index.get(key).cloned().unwrap_or_default()
    }

    /// Locates a part by the digest of its key. A file that cannot be parsed has no keys.
    pub(super) fn find(&mut self, kind: &FilePartKind, key: &str) -> Location {
        let Some(format) = key_format(kind) else {
            return Location::Lines(self.find_lines(kind, key));
        };
        if self.document.is_none()
            && let Ok(document) = Document::parse(format, &self.to_text())
        {
            let paths =
                document.paths().into_iter().map(|path| (digest(path.to_string()), path)).collect();
            self.document = Some((document, paths));
        }
        Location::Key(self.document.as_ref().and_then(|(_, paths)| paths.get(key).cloned()))
    }

    /// Returns the line ranges of a part, in order. Among identical lines or blocks, only the last
    /// is returned, as in the modules that manage them.
    fn find_lines(&mut self, kind: &FilePartKind, key: &str) -> Vec<Range<usize>> {
        let starts = self.start_lines(kind, key);
        match kind {
            FilePartKind::Lines(count) => {
                starts.last().map(|at| *at..at + count).into_iter().collect()
            }
            FilePartKind::Block(end) => {
                let ends = self.start_lines(kind, end);
                let block =
                    |start: &usize| ends.iter().find(|end| *end > start).map(|end| *start..end + 1);
                starts.iter().rev().find_map(block).into_iter().collect()
            }
            FilePartKind::CronJob => {
                let has_job =
                    |at: usize| self.lines.get(at + 1).is_some_and(|next| is_job_line(next));
                starts.into_iter().map(|at| at..at + 1 + usize::from(has_job(at))).collect()
            }
            FilePartKind::Section => {
                let length = |at: usize| {
                    self.lines[at + 1..]
                        .iter()
                        .take_while(|line| section_name(line).is_none())
                        .count()
                };
                starts.into_iter().map(|at| at..at + 1 + length(at)).collect()
            }
            _ => starts.into_iter().map(|at| at..at + 1).collect(),
        }
    }

    /// Returns the text of a part, without line endings and trailing blank lines. Both change when
    /// another part is added after it. The text of a key is its path and its value, as a JSON array.
    pub(super) fn text_of(&self, location: &Location) -> String {
        let ranges = match location {
            Location::Lines(ranges) => ranges,
            Location::Key(path) => {
                let value = self
                    .document
                    .as_ref()
                    .zip(path.as_ref())
                    .and_then(|((it, _), path)| it.get(path));
                return serde_json::json!([path, value]).to_string();
            }
        };
        let lines: Vec<&str> = ranges
            .iter()
            .flat_map(|range| &self.lines[range.clone()])
            .map(|line| strip_line_ending(line))
            .collect();
        lines.join("\n").trim_end_matches('\n').to_owned()
    }

    /// Returns the whole text with a managed line, block or setting removed, or replaced by `text`.
    /// If it is missing, the replacement is appended.
    pub(super) fn with_part(&self, location: &Location, text: Option<&str>) -> String {
        let ranges = match location {
            Location::Lines(ranges) => ranges,
            Location::Key(path) => {
                return self.with_key(path.as_ref(), text).unwrap_or_else(|| self.to_text());
            }
        };
        let mut lines = self.lines.clone();
        for range in ranges.iter().rev() {
            lines.drain(range.clone());
        }
        if let Some(text) = text {
            let at = ranges.first().map_or(lines.len(), |range| range.start);
            let separator = if at > 0 && !lines[at - 1].ends_with('\n') { "\n" } else { "" };
            lines.insert(at, format!("{separator}{text}\n"));
        }
        lines.concat()
    }

    /// Like `with_part`, for a key. Returns `None` if the file's structure does not allow the edit.
    fn with_key(&self, path: Option<&KeyPath>, text: Option<&str>) -> Option<String> {
        let mut document = self.document.as_ref()?.0.clone();
        match text {
            Some(text) => {
                let (path, value): (KeyPath, serde_json::Value) =
                    serde_json::from_str(text).ok()?;
                document.put(&path, Some(&value)).ok()?;
            }
            None => document.put(path?, None).ok()?,
        }
        Some(document.to_text())
    }

    pub(super) fn to_text(&self) -> String {
        self.lines.concat()
    }

    /// Returns true if only blank lines and the headers of empty sections are left.
    pub(super) fn is_empty(&self) -> bool {
        self.lines.iter().all(|line| {
            line.trim().is_empty() || section_name(line).is_some() && line.trim_end().ends_with(']')
        })
    }
}

/// Returns true if two entries for one SSH key differ at most in their comments, which sshd ignores.
pub(super) fn is_same_grant(recorded: &str, current: &str) -> bool {
    let options_and_type =
        |line: &str| Some(line.split_once(&Key::parse(line)?.content)?.0.to_owned());
    let recorded = options_and_type(recorded.trim_end());
    recorded.is_some() && current.lines().all(|line| options_and_type(line) == recorded)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_is_removed_without_its_neighbours() {
        let key = |data| FilePart::new(FilePartKind::SshKey, data, "", "");
        for (part, before, after) in [
            (FilePart::lines("a"), "a\r\nab\r\na\r\n", "a\r\nab\r\n"),
            (FilePart::lines("a\nb\n"), "a\nc\na\nb", "a\nc\n"),
            (FilePart::block("<", ">"), "x\n<\n1\n>\n>\n", "x\n>\n"),
            (
                key("BBB"),
                "# ssh-rsa BBB\nno-pty ssh-rsa BBB b\nssh-rsa AAA BBB\n",
                "# ssh-rsa BBB\nssh-rsa AAA BBB\n",
            ),
            (
                FilePart::new(FilePartKind::CronJob, "a", "", ""),
                "#Ansible: a\n@daily a\n#Ansible: ab\n@daily b\n",
                "#Ansible: ab\n@daily b\n",
            ),
            (
                FilePart::setting(Some("b"), "x"),
                "x=0\n[a]\nx=1\n[b]\n;x=2\nx = 3\n",
                "x=0\n[a]\nx=1\n[b]\n;x=2\n",
            ),
            (FilePart::setting(None, "x"), "x=0\n[a]\nx=1\n", "[a]\nx=1\n"),
            (
                FilePart::new(FilePartKind::KernelParameter, "vm.a", "", ""),
                "vm/a = 1\nvm.ab=2\n",
                "vm.ab=2\n",
            ),
            (FilePart::new(FilePartKind::Password, "ann", "", ""), "ann:x\nanne:y\n", "anne:y\n"),
            (
                FilePart::new(FilePartKind::Section, "a", "", ""),
                "[a]\nx=1\n\n[b]\ny=2\n",
                "[b]\ny=2\n",
            ),
        ] {
            assert!(part.is_in(before), "{part:?}");
            let mut index = PartIndex::new(before);
            let ranges = index.find(&part.kind, &digest(&part.key));
            assert_eq!(index.with_part(&ranges, None), after, "{part:?}");
        }
    }

    #[test]
    fn a_block_without_its_end_marker_is_not_found() {
        let part = FilePart::block("<", ">");
        assert!(
            PartIndex::new(">\n<\nrest of the file\n")
                .find(&part.kind, &digest(&part.key))
                .is_empty()
        );
    }
}
