//! Asks a program for its version, and compares it with the task's.

use super::Args;
use formats::python_regex::{Flags, Pattern};
use host::{Command, Host};
use protocol::outcome::ModuleError;
use std::path::Path;
use std::time::Duration;

/// A dotted version number with all its suffixes, such as `2.0.0-rc1` or `3.13.0b2`.
const DOTTED_VERSION: &str = r"(?<![\w.])[vV]?(\d+(?:\.\d+)+\w*(?:[-+.~]\w+)*)";
const TIMEOUT: Duration = Duration::from_secs(20);
/// The lowest exit code of a program that could not be loaded or was killed.
const CANNOT_EXECUTE: i32 = 126;

/// How a program's output relates to the task's `version`.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Reported {
    /// The program has that version.
    Wanted,
    /// The output has that version only after this one, so it may be a library's.
    Ambiguous(String),
    /// The program has this other version.
    Other(String),
    /// The program does not run or prints no version, for this reason.
    Nothing(String),
}

/// The task's `version`, and how to find it in a program's output.
pub(super) struct VersionCheck<'a> {
    pub(super) wanted: &'a str,
    arguments: &'a [String],
    /// Extracts the version.
    pattern: Pattern,
    /// Matches the wanted version as a whole word. `None` if the task has `version_regex`.
    whole_word: Option<Pattern>,
}

impl<'a> VersionCheck<'a> {
    /// Returns `None` if the task has no `version`.
    pub(super) fn of(args: &'a Args) -> Result<Option<VersionCheck<'a>>, ModuleError> {
        let Some(wanted) = args.version.as_deref() else { return Ok(None) };
        let compile = |regex: &str| {
            Pattern::new(regex, Flags { multiline: true, ..Flags::default() })
                .map_err(ModuleError::failed)
        };
        let escaped = fancy_regex::escape(without_v(wanted));
        let whole_word = compile(&format!(r"(?<![\w.])[vV]?{escaped}(?!\w|[-+.~]\w)"))?;
        Ok(Some(VersionCheck {
            wanted,
            arguments: &args.version_command,
            pattern: compile(args.version_regex.as_deref().unwrap_or(DOTTED_VERSION))?,
            whole_word: args.version_regex.is_none().then_some(whole_word),
        }))
    }

    /// Runs the program at `path`.
    pub(super) fn run(&self, host: &mut Host, path: &Path) -> Reported {
        // A bare name would be looked up in `PATH`.
        let program = Path::new(".").join(path).display().to_string();
        let argv = std::iter::once(&program).chain(self.arguments);
        match host.query(&Command { timeout: Some(TIMEOUT), ..Command::new(argv) }) {
            Ok(output) => {
                // A version in the program's path says nothing about the program.
                let name = path.file_name().unwrap_or_default().to_string_lossy();
                let text = output.stdout_text() + "\n" + &output.stderr_text();
                let text = text.replace(&program, &name);
                let reported = (output.code < CANNOT_EXECUTE).then(|| self.compare(&text));
                reported.flatten().unwrap_or_else(|| {
                    let first_line = text.trim().lines().next().unwrap_or_default();
                    let excerpt: String = first_line.chars().take(200).collect();
                    Reported::Nothing(format!("exit code {}, output {excerpt:?}", output.code))
                })
            }
            Err(ModuleError::Failed(failure)) => Reported::Nothing(failure.message),
            Err(ModuleError::Unknown(why)) => Reported::Nothing(why),
        }
    }

    /// Returns `None` if the output has no version.
    fn compare(&self, output: &str) -> Option<Reported> {
        let first = self
            .pattern
            .search(output)
            .and_then(|captures| captures.get(1).or_else(|| captures.get(0)))
            .map(|version| version.as_str().trim().to_string());
        let is_mentioned = self.whole_word.as_ref().is_some_and(|word| word.is_found_in(output));
        match first {
            Some(first) if without_v(&first) == without_v(self.wanted) => Some(Reported::Wanted),
            // A build number or a commit ID is not dotted, so it is never the first version.
            _ if is_mentioned && !self.pattern.is_found_in(self.wanted) => Some(Reported::Wanted),
            Some(first) if is_mentioned => Some(Reported::Ambiguous(first)),
            first => first.map(Reported::Other),
        }
    }
}

/// Removes the `v` of a version such as `v1.2`.
fn without_v(version: &str) -> &str {
    let number = version.strip_prefix(['v', 'V']);
    number.filter(|rest| rest.starts_with(|c: char| c.is_ascii_digit())).unwrap_or(version)
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::arguments::Arguments;
    use protocol::value::Value;

    #[test]
    fn only_the_exact_version_is_wanted() {
        let other = |version: &str| Some(Reported::Other(version.into()));
        for (wanted, output, expected) in [
            ("2.0.0", "chaind v2.0.0, built with go1.22.1", Some(Reported::Wanted)),
            ("v2.0.0", "This is chaind 2.0.0.", Some(Reported::Wanted)),
            ("2.0.0-rc1", "chaind 2.0.0-rc1", Some(Reported::Wanted)),
            ("1234", "chaind 2.0 build 1234", Some(Reported::Wanted)),
            ("2.0.0", "chaind 2.0.0-rc1", other("2.0.0-rc1")),
            ("2.0.0", "chaind 2.0.0rc1", other("2.0.0rc1")),
            ("2.0.0", "chaind 2.0.0+dirty", other("2.0.0+dirty")),
            ("2.0.0-rc1", "chaind 2.0.0-rc10", other("2.0.0-rc10")),
            ("2.0", "chaind 2.0.1", other("2.0.1")),
            ("2.0.0", "chaind 1.9.0 (SDK 2.0.0)", Some(Reported::Ambiguous("1.9.0".into()))),
            ("2.0.0", "usage: chaind", None),
        ] {
            let given = Value::map([("version", Value::str(wanted))]);
            let args = Args::parse("binary", given.as_map().unwrap()).unwrap();
            let check = VersionCheck::of(&args).unwrap().unwrap();
            assert_eq!(check.compare(output), expected, "{wanted} in {output}");
        }
    }
}
