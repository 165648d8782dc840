//! Adds entries to a requirements file, and keeps the rest of its text.

use super::{Kind, Origin, Requirement, default_files, parse, parse_argument};
use host::clients::http::{url_credentials, without_credentials};
use language::diagnostic::{Diagnostic, Result};
use language::files::file_read_error;
use language::source::Source;
use language::yaml::{self, Node};
use std::path::{Path, PathBuf};

/// A requirements file with new entries, which is not saved yet.
pub struct Addition {
    /// The file, which may not exist.
    pub path: PathBuf,
    /// What the new entries require.
    pub requirements: Vec<Requirement>,
    text: String,
}

impl Addition {
    /// Adds the packages that `arguments` name to `file`, or to the project's usual file. Those that
    /// are `listed` already are left out.
    ///
    /// # Errors
    /// An argument is invalid or contradicts an entry, or the file's layout has no place for it.
    pub fn new(
        kind: Kind,
        arguments: &[String],
        file: Option<&Path>,
        listed: &[Requirement],
    ) -> Result<Addition> {
        let path = file.map_or_else(|| default_file(kind), Path::to_path_buf);
        let mut text = String::new();
        if path.exists() {
            text =
                std::fs::read_to_string(&path).map_err(|error| file_read_error(&path, &error))?;
        }
        let mut addition = Addition { path, requirements: Vec::new(), text };
        for argument in arguments {
            let wanted = parse_argument(kind, argument)?;
            let is_same = |other: &&Requirement| {
                other.kind == kind && other.display_name() == wanted.display_name()
            };
            match listed.iter().chain(&addition.requirements).find(is_same) {
                None => addition.add(argument, &wanted)?,
                Some(other) if is_covered(&wanted, other) => {}
                Some(other) => {
                    let name = wanted.display_name();
                    let summary =
                        format!("`{name}` is already required, with another version or source");
                    let error = Diagnostic::input(summary).at(&other.place);
                    return Err(Box::new(error.hint("edit that entry, and run `engine install`")));
                }
            }
        }
        Ok(addition)
    }

    /// Writes the file, if it has new entries.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn save(&self) -> Result<()> {
        if self.requirements.is_empty() {
            return Ok(());
        }
        // An atomic write would replace a symlink.
        let path = self.path.canonicalize().unwrap_or_else(|_| self.path.clone());
        std::fs::create_dir_all(path.parent().unwrap_or(Path::new("")))
            .and_then(|()| language::files::write::write_public(&path, self.text.as_bytes()))
            .map_err(|error| {
                let path = self.path.display();
                Box::new(Diagnostic::input(format!("`{path}` cannot be written: {error}")))
            })
    }

    fn add(&mut self, argument: &str, wanted: &Requirement) -> Result<()> {
        // Over HTTP, a token often stands in place of the user.
        let url = argument.trim_start_matches("git+");
        if url_credentials(url).is_some()
            || url.starts_with("http") && without_credentials(url) != url
        {
            let error =
                Diagnostic::input("the URL contains credentials, which must not be committed");
            return Err(Box::new(error.hint("put them in `~/.netrc`")));
        }
        let read = |text: &str| parse(&self.path, text.into(), 0, &Default::default());
        let old_count = read(&self.text)?.len();
        let root = root_of(&self.path, &self.text);
        let text = with_entry(&self.text, root.as_ref(), wanted.kind, &fields(argument, wanted));
        // Flow style and aliases leave no place for a line.
        let all = read(&text).ok().filter(|all| all.len() == old_count + 1);
        let is_new = |it: &Requirement| it.kind == wanted.kind && is_covered(wanted, it);
        let Some(added) = all.and_then(|all| all.into_iter().rfind(is_new)) else {
            let (kind, path) = (wanted.kind.as_str(), self.path.display());
            let error =
                Diagnostic::input(format!("`{path}` has no list of {kind}s that can be extended"));
            return Err(Box::new(error.hint("add the entry by hand, and run `engine install`")));
        };
        self.text = text;
        self.requirements.push(added);
        Ok(())
    }
}

/// Returns true if `listed` has the source of `wanted`, and its version if it states one.
fn is_covered(wanted: &Requirement, listed: &Requirement) -> bool {
    let is_only_a_name = matches!(wanted.origin, Origin::Galaxy(None, _));
    (listed.origin == wanted.origin || is_only_a_name && listed.name == wanted.name)
        && (wanted.version.is_none() || wanted.version == listed.version)
}

fn root_of(path: &Path, text: &str) -> Option<Node> {
    yaml::parse(&Source::decode(path, text.into()).ok()?).ok()?.nodes.into_iter().next()
}

/// Chooses among the default files. A new file must not come first, since the first names the lock file.
fn default_file(kind: Kind) -> PathBuf {
    let directory = PathBuf::from(format!("{}s", kind.as_str()));
    let existing = default_files(Path::new(""));
    let can_list = |path: &&PathBuf| {
        let root = std::fs::read_to_string(path).ok().and_then(|text| root_of(path, &text));
        kind == Kind::Role || root.is_none_or(|root| root.as_list().is_none())
    };
    let own = existing.iter().find(|path| path.starts_with(&directory));
    match own.or_else(|| existing.iter().find(can_list)) {
        Some(path) => path.clone(),
        None if existing.is_empty() => "requirements.yml".into(),
        None => directory.join("requirements.yml"),
    }
}

/// Returns an entry's keys and values, in a form that `ansible-galaxy` reads too.
fn fields(argument: &str, wanted: &Requirement) -> Vec<(&'static str, String)> {
    let mut parts = argument.split(',').map(|part| part.trim().to_owned());
    let source = parts.next().unwrap_or_default();
    let mut fields = match (&wanted.origin, wanted.kind) {
        (Origin::Galaxy(_, name), Kind::Collection) => vec![("name", name.clone())],
        (Origin::Git(..), Kind::Collection) => vec![("name", source), ("type", "git".into())],
        (_, Kind::Collection) => vec![("name", argument.to_owned())],
        (_, Kind::Role) => {
            [("src", source)].into_iter().chain(parts.nth(1).map(|name| ("name", name))).collect()
        }
    };
    fields.extend(wanted.version.clone().map(|version| ("version", version)));
    fields
}

/// Returns the text with an entry at the end of the list for `kind`.
fn with_entry(text: &str, root: Option<&Node>, kind: Kind, fields: &[(&str, String)]) -> String {
    let line_ending = if text.contains("\r\n") { "\r\n" } else { "\n" };
    let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
    let key = format!("{}s", kind.as_str());
    let pairs = root.and_then(Node::as_map).unwrap_or_default();
    let line_of = |index: usize| pairs.get(index).map(|(key, _)| key.place().line as usize - 1);
    let position = pairs.iter().position(|(name, _)| name.as_str() == Some(&key));
    let is_plain_list = root.is_some_and(|root| root.as_list().is_some());
    let start = position.and_then(line_of).unwrap_or(if is_plain_list { 0 } else { lines.len() });
    let mut end = position.and_then(|index| line_of(index + 1)).unwrap_or(lines.len());
    if let Some(heading) = lines.get_mut(start).filter(|_| position.is_some()) {
        *heading = heading.replacen(": []", ":", 1);
    } else if !is_plain_list {
        lines.push(format!("{key}:"));
        end = lines.len();
    }
    // A comment above the next key belongs to that key.
    while end > start + 1 && matches!(lines[end - 1].chars().next(), None | Some('#')) {
        end -= 1;
    }
    let items = lines[start..end].iter().filter_map(|line| line.split_once("- "));
    let indentation = items.map(|(before, _)| before).find(|before| before.trim().is_empty());
    let indentation = indentation.unwrap_or(if is_plain_list { "" } else { "  " }).to_owned();
    let entry = fields.iter().enumerate().map(|(index, (name, value))| {
        let value = serde_yaml::to_string(value).unwrap_or_default();
        format!("{indentation}{} {name}: {}", if index == 0 { '-' } else { ' ' }, value.trim_end())
    });
    lines.splice(end..end, entry);
    lines.join(line_ending) + line_ending
}

#[cfg(test)]
mod tests {
    use super::*;

    fn add(before: &str, kind: Kind, argument: &str) -> Result<String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, before).unwrap();
        let listed = super::super::read(file.path())?.0;
        Addition::new(kind, &[argument.to_owned()], Some(file.path()), &listed)?.save()?;
        Ok(std::fs::read_to_string(&file).unwrap())
    }

    #[test]
    fn an_entry_is_added_in_the_style_of_the_file() {
        use Kind::{Collection, Role};
        for (before, kind, argument, after) in [
            ("", Collection, "a.b", "collections:\n  - name: a.b\n"),
            (
                "---\ncollections: []\n",
                Collection,
                "a.b:1.0",
                "---\ncollections:\n  - name: a.b\n    version: '1.0'\n",
            ),
            (
                "\u{feff}collections:\r\n- c.d # old\r\n\r\n# Roles\r\nroles:\r\n",
                Collection,
                "a.b",
                "\u{feff}collections:\r\n- c.d # old\r\n- name: a.b\r\n\r\n# Roles\r\nroles:\r\n",
            ),
            (
                "collections: [c.d]",
                Role,
                "a.b,v2",
                "collections: [c.d]\nroles:\n  - src: a.b\n    version: v2\n",
            ),
            (
                "- c.d\n",
                Role,
                "git+https://h/r.git,,web",
                "- c.d\n- src: git+https://h/r.git\n  name: web\n",
            ),
            ("collections:\n- a.b:2.0.0\n", Collection, "a.b", "collections:\n- a.b:2.0.0\n"),
        ] {
            assert_eq!(add(before, kind, argument).unwrap(), after);
        }
    }

    #[test]
    fn what_cannot_be_added_is_refused() {
        for (before, argument, message) in [
            ("collections: [c.d]\n", "a.b", "no list of collections"),
            ("- c.d\n", "a.b", "no list of collections"),
            ("collections:\n- a.b:2.0.0\n", "a.b:3.0.0", "another version"),
            ("", "git+https://me:secret@h/r.git", "credentials"),
            ("", "git+https://token@h/r.git", "credentials"),
        ] {
            let error = add(before, Kind::Collection, argument).unwrap_err();
            assert!(error.summary.contains(message), "{before:?}: {}", error.summary);
        }
    }
}
