//! Moves the `Environment` of a task with secrets to a private file. `systemctl show` prints that setting
//! for every user, whatever the unit file's mode.

use host::Host;
use host::files::{Content, DesiredPath, Entry, Mode};
use protocol::outcome::{Failure, ModuleError};
use std::path::{Path, PathBuf};

const HEADER: &str = "# Written by engine's `systemd_unit` task.\n";

/// A unit's file, and the variables that were taken out of it.
pub(super) struct SecretEnvironment {
    pub(super) unit_text: String,
    /// In the format of an `EnvironmentFile`.
    variables: String,
}

impl SecretEnvironment {
    /// Splits a unit's `content`. All variables move, since any may be derived from a secret.
    pub(super) fn split(
        content: &str,
        file: &Path,
        host: &Host,
    ) -> Result<SecretEnvironment, ModuleError> {
        if !host.writes_secret() {
            return Ok(SecretEnvironment {
                unit_text: content.to_owned(),
                variables: String::new(),
            });
        }
        SecretEnvironment::extract(content, file, &|text| host.may_be_secret(text))
    }

    fn extract(
        content: &str,
        file: &Path,
        is_secret: &dyn Fn(&str) -> bool,
    ) -> Result<SecretEnvironment, ModuleError> {
        let (mut unit_text, mut variables) = (String::new(), String::new());
        let (mut section_start, mut insert_at) = (0, None);
        let mut lines = content.split_inclusive('\n');
        while let Some(first) = lines.next() {
            let mut line = first.to_owned();
            while line.trim_end().ends_with('\\')
                && let Some(next) = lines.next()
            {
                line.push_str(next);
            }
            let setting = line.split_once('=').filter(|(key, _)| key.trim() == "Environment");
            match setting.map(|(_, value)| parse_assignments(&value.replace("\\\n", " "))) {
                Some(Some(assignments)) if !assignments.is_empty() => {
                    variables.extend(
                        assignments.iter().map(|(name, value)| render_variable(name, value)),
                    );
                    insert_at.get_or_insert(section_start);
                    continue;
                }
                // An empty value resets the list.
                Some(Some(_)) => variables.clear(),
                Some(None) if is_secret(&line) => {
                    let failure = Failure::new(
                        "an `Environment` line with a secret has a `%` specifier or an escape, so it cannot be kept private",
                    );
                    return Err(failure
                        .hint("give the secret in a dictionary: `Environment: {NAME: …}`")
                        .into());
                }
                _ => {}
            }
            unit_text.push_str(&line);
            if line.trim_start().starts_with('[') {
                section_start = unit_text.len();
            }
        }
        // The first file has the lowest precedence, as `Environment` has.
        if let Some(at) = insert_at.filter(|_| !variables.is_empty()) {
            let path = path_for(file).display().to_string().replace('%', "%%");
            unit_text.insert_str(at, &format!("EnvironmentFile={path}\n"));
        }
        Ok(SecretEnvironment { unit_text, variables })
    }

    /// Writes the private file, or removes it if there are no variables. Returns true if it changed.
    pub(super) fn converge(&self, file: &Path, host: &mut Host) -> Result<bool, ModuleError> {
        if self.variables.is_empty() {
            return remove(file, host);
        }
        let desired = DesiredPath {
            entry: Some(Entry::File(Content::of(
                format!("{HEADER}{}", self.variables).into_bytes(),
            ))),
            mode: Some(Mode::Bits(0o600)),
            secret: true,
            ..DesiredPath::default()
        };
        host.files().converge(&path_for(file), &desired)
    }
}

/// Removes the private file of the unit at `file`, unless somebody else wrote it.
pub(super) fn remove(file: &Path, host: &mut Host) -> Result<bool, ModuleError> {
    let path = path_for(file);
    if !matches!(host.files().read(&path), Ok(Some(text)) if text.starts_with(HEADER.as_bytes())) {
        return Ok(false);
    }
    host.files()
        .converge(&path, &DesiredPath { entry: Some(Entry::Absent), ..DesiredPath::default() })
}

fn path_for(file: &Path) -> PathBuf {
    let mut path = file.as_os_str().to_owned();
    path.push(".env");
    path.into()
}

/// Parses the value of `Environment` as in systemd.syntax(7). Returns `None` if it has a specifier, which
/// only systemd can expand, or a rare escape.
fn parse_assignments(text: &str) -> Option<Vec<(String, String)>> {
    let (mut words, mut word, mut quote) = (Vec::new(), String::new(), None);
    let mut characters = text.chars();
    while let Some(character) = characters.next() {
        match character {
            '%' => word.push(characters.next().filter(|next| *next == '%')?),
            '\\' => word.push(match characters.next()? {
                literal @ ('\\' | '"' | '\'') => literal,
                'n' => '\n',
                't' => '\t',
                's' => ' ',
                'x' => {
                    let digits: String = characters.by_ref().take(2).collect();
                    char::from(u8::from_str_radix(&digits, 16).ok().filter(u8::is_ascii)?)
                }
                _ => return None,
            }),
            '"' | '\'' if quote.is_none() => quote = Some(character),
            _ if quote == Some(character) => quote = None,
            _ if quote.is_none() && character.is_ascii_whitespace() => {
                words.push(std::mem::take(&mut word))
            }
            _ => word.push(character),
        }
    }
    words.push(word);
    let assignment =
        |word: &String| word.split_once('=').map(|(name, value)| (name.into(), value.into()));
    words.iter().filter(|word| !word.is_empty()).map(assignment).collect()
}

/// Renders a line of an `EnvironmentFile`, as in systemd.exec(5).
fn render_variable(name: &str, value: &str) -> String {
    let mut line = format!("{name}=\"");
    for character in value.chars() {
        line.extend("\"\\`$".contains(character).then_some('\\'));
        line.push(character);
    }
    line + "\"\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    fn extract(content: &str) -> Result<(String, String), ModuleError> {
        let split = SecretEnvironment::extract(content, Path::new("/u/a.service"), &|text| {
            text.contains("heron")
        })?;
        Ok((split.unit_text, split.variables))
    }

    #[test]
    fn variables_move_to_the_first_environment_file() {
        let content = "[Service]\nEnvironmentFile=/x\nEnvironment=A=1 \\\n  'B=two $w' \"C=\\\"5%%\\x0a\"\nEnvironment=H=%h\n";
        let (unit, variables) = extract(content).unwrap();
        assert_eq!(
            unit,
            "[Service]\nEnvironmentFile=/u/a.service.env\nEnvironmentFile=/x\nEnvironment=H=%h\n"
        );
        assert_eq!(variables, "A=\"1\"\nB=\"two \\$w\"\nC=\"\\\"5%\n\"\n");
    }

    #[test]
    fn a_secret_never_stays_in_the_unit() {
        assert!(extract("[Service]\nEnvironment=A=%h/heron\n").is_err());
        let (unit, variables) = extract("[Service]\nEnvironment=A=heron\nEnvironment=\n").unwrap();
        assert_eq!((unit.as_str(), variables.as_str()), ("[Service]\nEnvironment=\n", ""));
    }
}
