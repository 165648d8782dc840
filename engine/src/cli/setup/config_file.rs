//! Finds and parses `ansible.cfg`. Ignoring a file always produces a warning, because without its
//! settings a run may select different hosts or none.

use formats::python_ini;
use language::diagnostic::Diagnostic;
use language::files::inputs;
use language::files::trust::is_world_writable;
use language::locks::lock;
use language::source::Source;
use protocol::home::expand_home;
use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use terminal::output::eprint;
use terminal::paint::Paint;

const FILE_NAME: &str = "ansible.cfg";

/// Returns the first that exists of `$ANSIBLE_CONFIG`, `./ansible.cfg`, `~/.ansible.cfg` and
/// `/etc/ansible/ansible.cfg`.
pub(super) fn find() -> Option<PathBuf> {
    let home = std::env::var_os("HOME").map(PathBuf::from);
    let fallbacks = [
        home.as_ref().map(|home| home.join(".ansible.cfg")),
        Some(PathBuf::from("/etc/ansible/ansible.cfg")),
    ];
    path_from_environment()
        .or_else(in_current_directory)
        .or_else(|| fallbacks.into_iter().flatten().find(|path| path.is_file()))
}

/// Returns the file that `ANSIBLE_CONFIG` specifies, directly or as the directory that contains
/// `ansible.cfg`. Warns and returns `None` if it does not exist.
fn path_from_environment() -> Option<PathBuf> {
    let named = expand_home(std::env::var_os("ANSIBLE_CONFIG").filter(|value| !value.is_empty())?);
    let path = if named.is_dir() { named.join(FILE_NAME) } else { named };
    if !path.exists() {
        warn_once(Diagnostic::input(format!(
            "ANSIBLE_CONFIG is ignored: `{}` does not exist",
            path.display()
        )));
        return None;
    }
    Some(path)
}

/// Returns `./ansible.cfg` if it exists, unless the directory is world-writable: any user could
/// have planted the file, and its settings can run programs.
fn in_current_directory() -> Option<PathBuf> {
    let path = Some(PathBuf::from(FILE_NAME)).filter(|path| path.is_file())?;
    if is_world_writable(Path::new(".")) {
        let warning = Diagnostic::input(
            "`ansible.cfg` is ignored because the current directory is world-writable",
        );
        warn_once(warning.hint("to use it, run `chmod o-w .` or set `ANSIBLE_CONFIG=ansible.cfg`"));
        return None;
    }
    Some(path)
}

/// Returns the settings in a file, by section and key.
pub(super) fn read(path: &Path) -> HashMap<(String, String), String> {
    let bytes = match inputs::read(path) {
        Ok(bytes) => bytes,
        Err(error) => {
            warn_once(
                Diagnostic::input(format!(
                    "`{}` is ignored because it cannot be read",
                    path.display()
                ))
                .note(error.to_string()),
            );
            return HashMap::new();
        }
    };
    // Decode lossily: a comment in another encoding should not invalidate all settings.
    let text = Source::decode(path, bytes.clone()).map_or_else(
        |_| String::from_utf8_lossy(&bytes).into_owned(),
        |source| source.text().to_owned(),
    );
    let values = parse(&text);
    if let Some(key) =
        values.keys().filter(|(section, _)| section.is_empty()).map(|(_, key)| key).min()
    {
        let warning = Diagnostic::input(format!(
            "`{key}` in `{}` is ignored because it is not in a section",
            path.display()
        ));
        warn_once(warning.hint("add a section header such as `[defaults]` above it"));
    }
    values
}

/// Prints a warning only once, although the configuration is read several times per command.
pub(super) fn warn_once(warning: Diagnostic) {
    static PRINTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    if lock(&PRINTED).insert(warning.summary.clone()) {
        eprint(&warning.render_warning(Paint::stderr().colour));
    }
}

/// Parses INI text into values by section and key.
fn parse(text: &str) -> HashMap<(String, String), String> {
    let mut values = python_ini::parse(text, &[';']);
    for ((section, key), value) in &mut values {
        // Ansible keeps such a comment in the value, which only free text can want.
        if key != "ansible_managed" && !section.starts_with("callback_") {
            *value = value.lines().map(without_hash_comment).collect::<Vec<_>>().join("\n");
        }
        *value = unquote(value.trim()).to_owned();
    }
    values
}

/// Removes a comment that starts with `#` after whitespace and outside of quotes.
fn without_hash_comment(line: &str) -> &str {
    let starts_comment = |before: &&str| {
        before.ends_with(char::is_whitespace)
            && ['"', '\''].iter().all(|quote| before.matches(*quote).count().is_multiple_of(2))
    };
    line.match_indices('#')
        .map(|(at, _)| &line[..at])
        .find(starts_comment)
        .map_or(line, str::trim_end)
}

/// Removes the quotes around a value. A list of quoted items is unchanged.
pub(super) fn unquote(value: &str) -> &str {
    let inside = |quote: char| {
        value.strip_prefix(quote)?.strip_suffix(quote).filter(|inner| !inner.contains(quote))
    };
    inside('"').or_else(|| inside('\'')).unwrap_or(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_around_a_whole_value_are_removed() {
        for (written, expected) in [
            ("'by \"x\"'", "by \"x\""),
            ("\"a\", \"b\"", "\"a\", \"b\""),
            ("\"", "\""),
            ("\"\"", ""),
        ] {
            let values = parse(&format!("[defaults]\nkey = {written}\n"));
            assert_eq!(values[&("defaults".to_owned(), "key".to_owned())], expected);
        }
    }

    #[test]
    fn keys_ignore_case_and_values_may_continue() {
        let values = parse("[defaults]\nINVENTORY =\n  web,\n  db\n");
        assert_eq!(values[&("defaults".to_owned(), "inventory".to_owned())], "web,\ndb");
    }

    #[test]
    fn reads_sections() {
        let values = parse(
            "# c\n[defaults]\nforks = 20 ; many\nroles_path=roles:../shared\n[privilege_escalation]\nbecome: yes\n",
        );
        let text =
            |s: &str, k: &str| values.get(&(s.to_string(), k.to_string())).map(String::as_str);
        assert_eq!(text("defaults", "forks"), Some("20"));
        assert_eq!(text("defaults", "roles_path"), Some("roles:../shared"));
        assert_eq!(text("privilege_escalation", "become"), Some("yes"));
    }

    #[test]
    fn a_hash_after_a_value_starts_a_comment() {
        let values = parse(
            "[defaults]\na = deploy # the user\nb = 'x # y'\nc = x#y\nansible_managed = x # y\n",
        );
        let found = ["a", "b", "c", "ansible_managed"]
            .map(|key| &*values[&("defaults".to_owned(), key.to_owned())]);
        assert_eq!(found, ["deploy", "x # y", "x#y", "x # y"]);
    }
}
