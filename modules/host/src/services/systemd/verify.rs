//! Checks a unit file with `systemd-analyze verify` before it is installed.

use super::Units;
use crate::Command;
use crate::state_files::private_directory::PrivateDirectory;
use protocol::outcome::{Failure, ModuleError};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// A section that systemd does not have, appended to the checked copy. The verifier's exit code
/// does not cover ignored lines, so only its complaint about this section proves that it read the
/// whole file.
const END_MARKER: &str = "[EndOfVerifiedFile]";
const TIMEOUT: Duration = Duration::from_secs(60);
/// The syslog priority of a warning. Errors have lower numbers.
const WARNING_PRIORITY: u8 = 4;

/// The verifier's messages about one unit file.
#[derive(Debug, Default, PartialEq)]
struct Report {
    /// The settings that systemd would ignore, wholly or in part.
    ignored: Vec<String>,
    /// The reasons why systemd would not load the unit.
    refusals: Vec<String>,
    /// Remarks on settings that take effect, such as deprecated ones.
    advice: Vec<String>,
    /// True if the verifier reached the end of the file.
    is_complete: bool,
}

impl Units<'_> {
    /// Checks that this host's systemd accepts every line of `content`, which is meant for the unit
    /// file at `file`. Changes nothing, and also runs in plans. If `is_new`, the content differs
    /// from the installed file, and systemd's advice is reported as warnings.
    ///
    /// # Errors
    /// systemd would ignore a setting, or refuse to load the unit.
    pub fn verify_file(
        &mut self,
        name: &str,
        file: &Path,
        content: &str,
        is_new: bool,
    ) -> Result<(), ModuleError> {
        let mut report = self.run_verifier(name, content, &[])?;
        if !report.refusals.is_empty() {
            // A drop-in may supply what the file lacks.
            let drop_ins = self.drop_ins(name, file)?;
            if !drop_ins.is_empty() {
                report.refusals = self.run_verifier(name, content, &drop_ins)?.refusals;
            }
        }
        let problems = [report.ignored, report.refusals].concat();
        if !problems.is_empty() {
            let message = format!("systemd does not accept {name}:\n{}", problems.join("\n"));
            return Err(Failure::new(message)
                .hint("correct or remove these settings. Names are case-sensitive, and an older systemd lacks newer settings")
                .into());
        }
        if is_new {
            for advice in report.advice {
                self.host.warn(format!("{name}, {advice}"));
            }
            if !report.is_complete {
                tracing::debug!(unit = name, "`systemd-analyze verify` does not work on this host");
            }
        }
        Ok(())
    }

    /// Returns the file name and content of each of the unit's drop-ins.
    fn drop_ins(&mut self, name: &str, file: &Path) -> Result<Vec<(String, Vec<u8>)>, ModuleError> {
        let directory = file.with_file_name(format!("{name}.d"));
        let names = self.host.files().entry_names(&directory)?.unwrap_or_default();
        let unit = self.systemctl_show(name)?;
        let loaded = unit.property("DropInPaths").split_whitespace().map(PathBuf::from);
        let mut drop_ins = Vec::new();
        for path in loaded.chain(names.iter().map(|name| directory.join(name))) {
            if let Some(name) = path.file_name()
                && path.extension().is_some_and(|extension| extension == "conf")
                && let Some(content) = self.host.files().read(&path)?
            {
                drop_ins.push((name.to_string_lossy().into_owned(), content));
            }
        }
        Ok(drop_ins)
    }

    /// Runs the verifier on a private copy of the unit. It loads no other units, which makes it fast
    /// and its result independent of the order of tasks.
    fn run_verifier(
        &mut self,
        name: &str,
        content: &str,
        drop_ins: &[(String, Vec<u8>)],
    ) -> Result<Report, ModuleError> {
        // The verifier reads `a:b` as a file and its alias.
        let name = name.replace([':', '/'], "_");
        let directory = PrivateDirectory::new()?;
        let root = directory.path().display().to_string();
        let copy = directory.path().join(&name);
        let write_copies = || -> std::io::Result<()> {
            std::fs::write(&copy, format!("{content}\n{END_MARKER}\n"))?;
            let drop_in_directory = directory.path().join(format!("{name}.d"));
            std::fs::create_dir(&drop_in_directory)?;
            drop_ins
                .iter()
                .try_for_each(|(name, text)| std::fs::write(drop_in_directory.join(name), text))
        };
        write_copies().map_err(|e| ModuleError::failed(format!("cannot write to {root}: {e}")))?;
        let copy = copy.display().to_string();
        // Both managers parse units alike, but verifying as the system manager writes to `/run`.
        let mut command = Command::new(["systemd-analyze", "--user", "verify", "--man=no", &copy]);
        command.timeout = Some(TIMEOUT);
        command.environment = [
            ("XDG_RUNTIME_DIR", root.as_str()),
            ("SYSTEMD_UNIT_PATH", root.as_str()),
            ("SYSTEMD_LOG_TARGET", "console-prefixed"),
            ("SYSTEMD_LOG_LEVEL", "info"),
            ("SYSTEMD_LOG_COLOR", "0"),
            ("LC_ALL", "C"),
        ]
        .map(|(name, value)| (name.to_string(), value.to_string()))
        .into();
        match self.host.query(&command) {
            Ok(output) => Ok(Report::parse(&output.stderr_text(), &copy, &name, content)),
            Err(_) => {
                tracing::debug!(unit = name, "systemd-analyze cannot be run");
                Ok(Report::default())
            }
        }
    }
}

impl Report {
    /// Sorts the verifier's log for the copy of `content` at `path`. The log has no error codes. A
    /// warning about a line therefore counts as a rejection unless it is recognisably advice.
    fn parse(log: &str, path: &str, name: &str, content: &str) -> Report {
        let lines: Vec<&str> = content.lines().collect();
        let mut report = Report::default();
        for (priority, entry) in log.lines().map(split_priority) {
            let is_warning = priority <= WARNING_PRIORITY;
            if let Some((number, message)) = split_location(entry, path) {
                // The blank line before the marker ends a last line that has a backslash.
                if number > lines.len() + 1 {
                    report.is_complete = true;
                    continue;
                }
                // What follows a colon is a piece of the value, and may be a piece of a secret.
                let message = message.split_once(": ").map_or(message, |(reason, _)| reason);
                let text = match setting_at(&lines, number) {
                    Some(setting) => format!("line {number} ({setting}): {message}"),
                    None => format!("line {number}: {message}"),
                };
                let words = message.to_lowercase();
                let is_ignored = words.contains("ignor");
                // systemd keeps an unknown escape sequence as it is written.
                if words.contains("unknown escape") || !is_ignored && words.contains("please") {
                    report.advice.push(text);
                } else if (is_ignored || is_warning) && !report.ignored.contains(&text) {
                    report.ignored.push(text);
                }
            } else if let Some(message) = entry.strip_prefix(name).filter(|_| is_warning) {
                let message = message.trim_start_matches([':', ' ']);
                if message.ends_with("Refusing.") {
                    report.refusals.push(message.to_string());
                } else if message.ends_with("Ignoring.") {
                    report.ignored.push(message.to_string());
                }
            }
        }
        report
    }
}

/// Splits a log entry such as `<28>text` into its priority, without the facility, and its text.
fn split_priority(entry: &str) -> (u8, &str) {
    let prefixed = entry.strip_prefix('<').and_then(|rest| rest.split_once('>'));
    prefixed
        .and_then(|(number, text)| Some((number.parse::<u8>().ok()? % 8, text)))
        .unwrap_or((WARNING_PRIORITY, entry))
}

/// Splits `PATH:LINE: text`, or the older `[PATH:LINE] text`, into the line number and the text.
fn split_location<'a>(entry: &'a str, path: &str) -> Option<(usize, &'a str)> {
    let rest = entry.trim_start_matches('[').strip_prefix(path)?.strip_prefix(':')?;
    let (number, text) = rest.split_once([':', ']'])?;
    Some((number.parse().ok()?, text.trim()))
}

/// Returns the name of the setting that includes the line with this number.
fn setting_at<'a>(lines: &[&'a str], number: usize) -> Option<&'a str> {
    let earlier = lines.get(..number.checked_sub(1)?)?;
    let continued = earlier.iter().rev().take_while(|line| line.ends_with('\\')).count();
    lines.get(earlier.len() - continued)?.split_once('=').map(|(name, _)| name.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONTENT: &str = "[Service]\nuser=app\nEnvironment=A=1 \\\n  half secret\nMemoryLimit=1G\nUser=nobody\nExecStart=/bin/x \\d\n";

    fn parse(log: &str) -> Report {
        Report::parse(log, "/t/a.service", "a.service", CONTENT)
    }

    #[test]
    fn ignored_lines_are_told_from_advice_and_show_no_values() {
        let report = parse(
            "<28>/t/a.service:2: Unknown key 'user' in section [Service], ignoring.\n\
             <28>/t/a.service:4: Invalid environment assignment, ignoring: half\n\
             <28>/t/a.service:4: Invalid environment assignment, ignoring: secret\n\
             <28>/t/a.service:5: Unit uses MemoryLimit=; please use MemoryMax= instead.\n\
             <29>/t/a.service:6: Special user nobody configured, this is not safe!\n\
             <28>/t/a.service:7: Ignoring unknown escape sequences: \"\\d\"\n\
             <28>/t/a.service:9: Unknown section 'EndOfVerifiedFile'. Ignoring.\n\
             <27>a.service: Failed to create a.service/start: Unit basic.target not found.\n\
             <27>a.service: Service has more than one ExecStart= setting. Refusing.\n",
        );
        assert_eq!(
            report.ignored,
            [
                "line 2 (user): Unknown key 'user' in section [Service], ignoring.",
                "line 4 (Environment): Invalid environment assignment, ignoring"
            ]
        );
        assert_eq!(report.refusals, ["Service has more than one ExecStart= setting. Refusing."]);
        assert_eq!((report.advice.len(), report.is_complete), (2, true));
    }

    #[test]
    fn older_wording_is_a_rejection_too() {
        let report = parse("[/t/a.service:2] Unknown lvalue 'user' in section 'Service'\n");
        assert_eq!(report.ignored, ["line 2 (user): Unknown lvalue 'user' in section 'Service'"]);
    }

    #[test]
    fn a_verifier_that_cannot_start_has_checked_nothing() {
        assert_eq!(parse("<27>Failed to initialize manager: No medium found\n"), Report::default());
    }
}
