//! Withholds the text of private files from changes, unless the task itself declares that text. A
//! file is private if only its owner can read or reach it, or if a task with `diff: false` has
//! written it.

use crate::Host;
use crate::files::content::desired::is_displayed_digest;
use protocol::change::{Change, Field};
use protocol::unstable::withheld::{NOT_SHOWN, withhold_content, withhold_field};
use protocol::value::{Map, Value};
use std::collections::HashSet;
use std::path::{Path, PathBuf};

const GROUP_OR_OTHERS_READ: u32 = 0o044;
const GROUP_OR_OTHERS_SEARCH: u32 = 0o011;
const STICKY: u32 = 0o1000;

/// Where the text that a request writes comes from.
#[doc(hidden)]
pub enum TextSource {
    /// The task declares whole files.
    Task,
    /// The task edits files, and declares only the text in these arguments.
    Arguments(Map),
    /// Records on the host, such as undo data.
    Records,
    /// A private file on the host.
    PrivateFile,
}

/// What the changes of the current request may show.
struct Disclosure {
    source: TextSource,
    hides_diff: bool,
}

/// The project's directory, if this host is the controller.
struct ProjectDirectory(PathBuf);

pub(crate) fn is_owner_only(mode: u32) -> bool {
    mode & GROUP_OR_OTHERS_READ == 0
}

impl Host {
    /// Sets what the following changes may show. `hides_diff` is true for `diff: false`.
    #[doc(hidden)]
    pub fn set_text_source(&mut self, source: TextSource, hides_diff: bool) {
        self.memory.agent.set(Disclosure { source, hides_diff });
    }

    /// Records that this host is the controller, with the project in `directory`.
    #[doc(hidden)]
    pub fn set_project_directory(&mut self, directory: &Path) {
        self.memory.agent.set(ProjectDirectory(directory.to_owned()));
    }

    /// Returns true if the current changes belong to a task with `diff: false`.
    pub(crate) fn hides_diff(&self) -> bool {
        self.memory.agent.get::<Disclosure>().is_some_and(|disclosure| disclosure.hides_diff)
    }

    /// Returns true if the current task edits parts of files instead of declaring whole files.
    pub(crate) fn edits_files(&self) -> bool {
        let disclosure = self.memory.agent.get::<Disclosure>();
        disclosure.is_some_and(|disclosure| matches!(disclosure.source, TextSource::Arguments(_)))
    }

    /// Returns true if a file is private. So is one that cannot be examined.
    pub(crate) fn is_private_file(&mut self, path: &Path) -> bool {
        let Ok(resolved) = self.files().resolve_symlinks(path) else { return true };
        let Ok(stat) = self.files().stat_resolved(&resolved) else { return true };
        stat.is_some_and(|stat| is_owner_only(stat.mode)) || self.is_private_path(&resolved)
    }

    /// Returns true if a file at this path is private whatever its own mode.
    pub(crate) fn is_private_path(&mut self, resolved: &Path) -> bool {
        self.has_hidden_diff(resolved) || self.is_in_private_directory(resolved)
    }

    /// Returns true if only its owner can enter one of the directories above a path.
    ///
    /// That mode says nothing about a directory directly in `/tmp`, where it is the default, or
    /// about one that contains the project, whose files reports quote anyway.
    fn is_in_private_directory(&mut self, resolved: &Path) -> bool {
        let project = self.memory.agent.get::<ProjectDirectory>().map(|project| project.0.clone());
        let contains_project =
            |directory| project.as_ref().is_some_and(|project| project.starts_with(directory));
        let mut is_child_private = false;
        for directory in resolved.ancestors().skip(1) {
            let Ok(stat) = self.files().stat_resolved(directory) else { return true };
            let Some(stat) = stat else { continue };
            if is_child_private && stat.mode & STICKY == 0 {
                return true;
            }
            is_child_private =
                stat.mode & GROUP_OR_OTHERS_SEARCH == 0 && !contains_project(directory);
        }
        false
    }

    /// Withholds the content that a change to a file or crontab must not show.
    pub(crate) fn withhold_private_text(&self, change: &mut Change, is_private: bool) {
        let Some(disclosure) = self.memory.agent.get::<Disclosure>() else { return };
        if disclosure.hides_diff {
            return withhold_content(change);
        }
        for field in change.fields.iter_mut().filter(|field| field.name == "content") {
            match &disclosure.source {
                TextSource::PrivateFile => withhold_field(field),
                _ if !is_private => {}
                TextSource::Records => withhold_field(field),
                TextSource::Task => withhold_replaced_lines(field),
                TextSource::Arguments(args) => withhold_undeclared(field, args),
            }
        }
    }
}

fn plain_text(value: &Value) -> Option<&str> {
    value.as_str().filter(|text| !value.has_secret() && !is_displayed_digest(text))
}

/// Withholds a text behind the form that `show` gives its lines, unless that hides nothing.
fn withhold_lines(text: &str, show: impl Fn(&str) -> String) -> Value {
    let show = |line: &str| if line.trim().is_empty() { line.to_owned() } else { show(line) };
    let shown = text.split('\n').map(show).collect::<Vec<_>>().join("\n");
    if shown == text { text.into() } else { Value::str(text).withheld(Some(shown)) }
}

fn withhold_replaced_lines(field: &mut Field) {
    let Some(before) = plain_text(&field.before) else { return };
    let kept: HashSet<&str> = field.after.as_str().unwrap_or_default().split('\n').collect();
    field.before =
        withhold_lines(before, |line| if kept.contains(line) { line } else { NOT_SHOWN }.into());
}

fn withhold_undeclared(field: &mut Field, args: &Map) {
    let (Some(before), Some(after)) = (plain_text(&field.before), plain_text(&field.after)) else {
        // Without both texts, old lines cannot be distinguished from new ones.
        if matches!(field.before, Value::Str(_)) {
            withhold_field(field);
        }
        return;
    };
    let declared = args.values().map(Value::to_string).collect::<Vec<_>>().join("\n");
    let [old, new] = [before, after].map(|text| text.split('\n').collect::<HashSet<_>>());
    // A rewritten line may keep parts of the line that it replaces.
    let old_words: HashSet<&str> = old.difference(&new).flat_map(|line| words(line)).collect();
    let is_private = |word: &str| old_words.contains(word) && !declared.contains(word);
    let show = |line: &str| {
        if declared.contains(line.trim()) {
            line.to_owned()
        } else if old.contains(line) {
            NOT_SHOWN.to_owned()
        } else {
            let parts = line.split(' ');
            let parts =
                parts.map(|part| if words(part).any(is_private) { NOT_SHOWN } else { part });
            parts.collect::<Vec<_>>().join(" ")
        }
    };
    (field.before, field.after) = (withhold_lines(before, show), withhold_lines(after, show));
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric())
}
