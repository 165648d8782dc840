//! Withholds the text of private files from changes, unless the task itself declares that text. A
//! file is private unless every user of the host can read it. So is a file that a task with
//! `diff: false` has written.

use super::content::desired::is_displayed_digest;
use super::metadata::default_acl::grants_everyone;
use super::metadata::xattrs::{self, ACCESS_ACL};
use super::{Stat, system};
use crate::Host;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use protocol::change::{Change, Field};
use protocol::value::{Map, Value};
use protocol::withheld::{
    NOT_SHOWN, withhold_content, withhold_field, withhold_lines, withhold_strings,
};
use std::collections::HashSet;
use std::path::{Path, PathBuf};

const READ: u32 = 0o4;
const SEARCH: u32 = 0o1;

/// Where the text that a request writes comes from.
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

/// The latest result of `Host::is_reachable` in a traversal, whose files share their directory.
struct Reachability {
    directory: PathBuf,
    is_reachable: bool,
}

/// Returns true if every user has `permission`. The owner can always change the mode.
fn is_open(mode: u32, acl: Option<&[u8]>, permission: u32) -> bool {
    mode & mode >> 3 & permission != 0 && acl.is_none_or(|acl| grants_everyone(acl, permission))
}

/// Returns true if a file with this mode is private, wherever it is.
pub(crate) fn is_private_mode(mode: u32, acl: Option<&[u8]>) -> bool {
    !is_open(mode, acl, READ)
}

impl Host {
    /// Sets what the following changes may show. `hides_diff` is true for `diff: false`.
    pub fn set_text_source(&mut self, source: TextSource, hides_diff: bool) {
        self.memory.agent.set(Disclosure { source, hides_diff });
    }

    /// Keeps what the current module run writes out of reports, if it comes from a private file.
    pub fn inherit_privacy(&mut self, source: &Path) {
        if self.is_private_file(source) {
            self.set_text_source(TextSource::PrivateFile, self.hides_diff());
        }
    }

    /// Returns true if the current module run writes text from a private file.
    pub(crate) fn copies_private_text(&self) -> bool {
        let disclosure = self.memory.agent.get::<Disclosure>();
        disclosure.is_some_and(|disclosure| matches!(disclosure.source, TextSource::PrivateFile))
    }

    /// Returns true if the current module run writes whole files, which keep nothing of their old text.
    pub(crate) fn declares_whole_text(&self) -> bool {
        let disclosure = self.memory.agent.get::<Disclosure>();
        disclosure.is_some_and(|disclosure| matches!(disclosure.source, TextSource::Task))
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
    pub fn is_private_file(&mut self, path: &Path) -> bool {
        let Ok(resolved) = self.files().resolve_symlinks(path) else { return true };
        !self.is_open_to_everyone(&resolved, READ) || self.is_private_path(&resolved)
    }

    /// Like `is_private_file`, but a file in the `project` directory is not private merely because the
    /// whole project is. A playbook can publish such a file with a lookup too.
    pub(crate) fn is_private_beyond(&mut self, path: &Path, project: Option<&Path>) -> bool {
        let Some(project) = project.filter(|project| path.starts_with(project)) else {
            return self.is_private_file(path);
        };
        let mut directories = path.ancestors().skip(1).take_while(|above| *above != project);
        !self.is_open_to_everyone(path, READ)
            || self.has_hidden_diff(path)
            || !directories.all(|above| self.is_open_to_everyone(above, SEARCH))
    }

    /// Returns true if a file at this path is private whatever its own mode.
    pub(crate) fn is_private_path(&mut self, resolved: &Path) -> bool {
        self.has_hidden_diff(resolved) || !resolved.parent().is_none_or(|it| self.is_reachable(it))
    }

    /// Returns true if every user can search a directory and those above it.
    fn is_reachable(&mut self, directory: &Path) -> bool {
        if let Some(Some(last)) = self.traversal_lookups::<Option<Reachability>>()
            && last.directory.as_os_str() == directory.as_os_str()
        {
            return last.is_reachable;
        }
        let is_reachable = directory.ancestors().all(|it| self.is_open_to_everyone(it, SEARCH));
        if let Some(last) = self.traversal_lookups() {
            *last = Some(Reachability { directory: directory.to_owned(), is_reachable });
        }
        is_reachable
    }

    /// Returns true if every user has `permission` for a path, if it exists. That must hold on the
    /// disk as well as after the planned changes, because a plan is published before it is applied.
    fn is_open_to_everyone(&mut self, resolved: &Path, permission: u32) -> bool {
        let acl = xattrs::read(resolved, ACCESS_ACL);
        let allows =
            |stat: Option<Stat>| stat.is_none_or(|it| is_open(it.mode, acl.as_deref(), permission));
        system::stat(resolved).is_ok_and(allows)
            && self.files().stat_resolved(resolved).is_ok_and(allows)
    }

    /// Withholds the host's text from the diff that an external module reports, unless the diff is
    /// that of a public file at `path`.
    pub fn withhold_reported_text(&mut self, change: &mut Change, path: Option<&Path>) {
        let is_private = path.is_none_or(|path| !path.is_file() || self.is_private_file(path));
        self.withhold_private_text(change, is_private);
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

fn withhold_replaced_lines(field: &mut Field) {
    let Some(before) = plain_text(&field.before) else { return };
    let kept: HashSet<&str> = field.after.as_str().unwrap_or_default().split('\n').collect();
    let show = |line: &str| if kept.contains(line) { line.into() } else { show_removed_line(line) };
    field.before = withhold_lines(before, show);
}

/// Withholds a removed line, except for an SSH public key: a reviewer must see whose access ends.
/// The key's options may contain a secret.
fn show_removed_line(line: &str) -> String {
    let words: Vec<&str> = line.split(' ').collect();
    let is_key = |pair: &[&str]| {
        // A key's data begins with the length and the name of its type.
        let data = STANDARD.decode(pair[1]).unwrap_or_default();
        let name = data.strip_prefix(&(pair[0].len() as u32).to_be_bytes());
        !pair[0].is_empty() && name.is_some_and(|name| name.starts_with(pair[0].as_bytes()))
    };
    match words.windows(2).position(is_key) {
        Some(0) => line.to_owned(),
        Some(start) => format!("{NOT_SHOWN} {}", words[start..].join(" ")),
        None => NOT_SHOWN.to_owned(),
    }
}

fn withhold_undeclared(field: &mut Field, args: &Map) {
    let declared = args.values().map(Value::to_string).collect::<Vec<_>>().join("\n");
    let (Some(before), Some(after)) = (plain_text(&field.before), plain_text(&field.after)) else {
        // Without both texts, old lines cannot be distinguished from new ones.
        if matches!(field.before, Value::Str(_)) {
            withhold_field(field);
        } else if matches!(field.before, Value::Map(_) | Value::List(_)) {
            field.before = withhold_strings(&field.before, &declared);
            field.after = withhold_strings(&field.after, &declared);
        }
        return;
    };
    let [old, new] = [before, after].map(|text| text.split('\n').collect::<HashSet<_>>());
    // A rewritten line may keep parts of the line that it replaces.
    let old_words: HashSet<&str> = old.difference(&new).flat_map(|line| words(line)).collect();
    // A regular expression can also copy text from other lines, and join it with declared text.
    let has_pattern = args.keys().any(|name| matches!(name.as_str(), Some("regexp" | "regex")));
    let is_private =
        |word: &str| (has_pattern || old_words.contains(word)) && !declared.contains(word);
    let show = |line: &str| {
        if declared.contains(line.trim()) {
            line.to_owned()
        } else if old.contains(line) && new.contains(line) {
            NOT_SHOWN.to_owned()
        } else if old.contains(line) {
            show_removed_line(line)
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
