//! Local facts: a host's `*.fact` files, in JSON or INI format. Executable files are run and their
//! output is parsed.

use super::super::{Command, Host};
use formats::ini;
use protocol::outcome::ModuleError;
use protocol::value::{Map, Value};
use std::path::Path;

impl Host {
    /// Returns the `ansible_local` facts, keyed by file name without `.fact`. If a file cannot be
    /// loaded, its value is the error message.
    pub(super) fn local_facts(&mut self, directory: &Path) -> Result<Map, ModuleError> {
        let mut found = Map::default();
        // A directory that is missing or unreadable has no facts.
        let names = self.files().entry_names(directory).ok().flatten().unwrap_or_default();
        for file in names
            .iter()
            .map(|name| directory.join(name))
            .filter(|f| f.extension().is_some_and(|e| e == "fact"))
        {
            let name = file.file_stem().unwrap_or_default().to_string_lossy().into_owned();
            let value = self
                .planned_fact(&file)
                .unwrap_or_else(|| self.local_fact(&file))
                .unwrap_or_else(Value::from);
            found.insert(Value::str(name), value);
        }
        Ok(found)
    }

    /// Returns a fact file's value after the planned changes, or `None` if no earlier task changes
    /// anything. A script's output is unknown, because it may depend on any of them.
    fn planned_fact(&mut self, file: &Path) -> Option<Result<Value, String>> {
        if self.is_live() || self.overlay().is_pristine() {
            return None;
        }
        let is_script = self.files().stat_followed(file).ok().flatten()?.mode & 0o111 != 0;
        Some(match self.files().read(file) {
            Ok(Some(bytes)) if !is_script => parse_fact(&String::from_utf8_lossy(&bytes), file),
            _ => Ok(Value::unknown(format!("the local fact {}", file.display()))),
        })
    }

    /// Reads or runs a fact file and returns its value. The error is Ansible's message.
    fn local_fact(&mut self, file: &Path) -> Result<Value, String> {
        use std::os::unix::fs::PermissionsExt;
        let display_path = file.display();
        let metadata = std::fs::metadata(file).map_err(|e| {
            format!("Could not stat fact ({display_path}): {}", python_os_error(&e, file))
        })?;
        let text = match metadata.permissions().mode() & 0o111 {
            0 => super::read_or_empty(file),
            _ => match self.query(&Command::new([file.to_string_lossy()])) {
                Ok(output) if output.success() => output.stdout_text(),
                Ok(output) => {
                    return Err(format!(
                        "Failure executing fact script ({display_path}), rc: {}, err: {}",
                        output.code,
                        output.stderr_text()
                    ));
                }
                Err(_) => return Err(format!("Could not execute fact script ({display_path})")),
            },
        };
        parse_fact(&text, file)
    }
}

/// Parses the content or output of a fact file as JSON or INI. The error is Ansible's message.
fn parse_fact(text: &str, file: &Path) -> Result<Value, String> {
    let display_path = file.display();
    if let Ok(json) = serde_json::from_str::<serde_json::Value>(text) {
        return Ok(Value::from_json(&json));
    }
    let sections = Ini::parse(text).ok_or_else(|| {
        format!("error loading facts as JSON or ini - please check content: {display_path}")
    })?;
    sections.facts().map_err(|why| {
        format!("error loading facts as ini - please check content: {display_path} ({why})")
    })
}

/// Formats an OS error as Python does.
fn python_os_error(error: &std::io::Error, file: &Path) -> String {
    let message = error.to_string();
    let message = message.split(" (os error").next().unwrap_or_default();
    format!("[Errno {}] {message}: '{}'", error.raw_os_error().unwrap_or_default(), file.display())
}

/// INI sections and their entries, with lowercase keys. The first section is `[DEFAULT]`, which
/// applies to all others.
struct Ini(Vec<(String, Vec<(String, String)>)>);

impl Ini {
    /// Parses INI text. Returns `None` if a line is neither a section, an entry within one, nor the
    /// continuation of an entry.
    fn parse(text: &str) -> Option<Ini> {
        let mut sections: Vec<(String, Vec<(String, String)>)> =
            vec![("DEFAULT".into(), Vec::new())];
        let mut current = None;
        for line in ini::lines(text) {
            let entries: Option<&mut Vec<(String, String)>> =
                current.and_then(|at: usize| sections.get_mut(at)).map(|(_, e)| e);
            if let Some((_, value)) =
                entries.and_then(|e| e.last_mut()).filter(|_| line.is_indented)
            {
                value.push('\n');
                value.push_str(line.text);
            } else if let Some(name) = line.section() {
                let existing_index = sections.iter().position(|(n, _)| n == name);
                current = Some(existing_index.unwrap_or(sections.len()));
                if existing_index.is_none() {
                    sections.push((name.to_owned(), Vec::new()));
                }
            } else {
                let (key, value) = line.entry(&['=', ':'], &[])?;
                let (_, entries) = sections.get_mut(current?)?;
                entries.push((key.to_lowercase(), value.to_owned()));
            }
        }
        Some(Ini(sections))
    }

    /// Returns every section, merged with the defaults and with `%(name)s` expanded. Fails on
    /// invalid interpolation.
    fn facts(&self) -> Result<Value, String> {
        let defaults = self.0.first().map(|(_, entries)| entries.clone()).unwrap_or_default();
        let mut facts = Map::default();
        for (name, section_entries) in self.0.iter().skip(1) {
            let mut merged: indexmap::IndexMap<String, String> = defaults.iter().cloned().collect();
            merged.extend(section_entries.iter().cloned());
            let mut entries = Map::default();
            for (key, value) in &merged {
                entries.insert(Value::str(key), interpolate(value, &merged, 0)?.into());
            }
            facts.insert(Value::str(name), entries.into());
        }
        Ok(facts.into())
    }
}

/// Expands `%(name)s` and `%%` in an INI value as Python's `configparser` does, at most ten levels
/// deep.
fn interpolate(
    value: &str,
    entries: &indexmap::IndexMap<String, String>,
    depth: usize,
) -> Result<String, String> {
    let (mut out, mut rest) = (String::new(), value);
    while let Some((head, tail)) = rest.split_once('%') {
        out.push_str(head);
        if let Some(after) = tail.strip_prefix('%') {
            out.push('%');
            rest = after;
            continue;
        }
        let Some((name, after)) = tail.strip_prefix('(').and_then(|t| t.split_once(")s")) else {
            return Err(match tail.starts_with('(') {
                true => format!("bad interpolation variable reference '%{tail}'"),
                false => format!("'%' must be followed by '%' or '(', found: '%{tail}'"),
            });
        };
        let found = entries.get(&name.to_lowercase()).filter(|_| depth < 10);
        let found = found.ok_or_else(|| format!("Bad value substitution: `{name}`"))?;
        out.push_str(&interpolate(found, entries, depth + 1)?);
        rest = after;
    }
    out.push_str(rest);
    Ok(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ini_as_python_reads_it() {
        let facts = |text: &str| Ini::parse(text).map(|ini| ini.facts().map(|v| v.to_string()));
        let good = |text: &str, wanted: &str| {
            assert_eq!(facts(text), Some(Ok(wanted.to_owned())), "{text}")
        };
        good("# x\n[General]\nAbc = 1\nb: c d\n", "{'General': {'abc': '1', 'b': 'c d'}}");
        good(
            "[DEFAULT]\nq=1\n[s]\nK : v\n  cont\nE=\n; c\n",
            "{'s': {'q': '1', 'k': 'v\\ncont', 'e': ''}}",
        );
        good("[a]\nx=1\ny=%(x)s 5%%\n", "{'a': {'x': '1', 'y': '1 5%'}}");
        good("", "{}");
        assert_eq!(facts("nonsense"), None);
        assert_eq!(facts("x = 1\n"), None);
        assert!(
            facts("[bad fact]\nvalue = this is a % bad % fact\n")
                .unwrap()
                .unwrap_err()
                .contains("found: '% bad % fact'")
        );
    }
}
